/* lag_proof.c: what a standby can prove about a route's lag, for `status`.
 *
 *   lag_proof_renew --> a turn --> a round --> behind: a second round
 */
#include "agent/process/ha/lag_proof.h"

#include "agent/process/agent_int.h"
#include "agent/process/ha/leader_progress.h"

/* The pause after a request's rounds is this much, and PAUSE_FACTOR times as
 * long as they took: a round may have to list a large tree. */
#define PAUSE_MS 2000
#define PAUSE_FACTOR 3
/* A change that the first round finds may be on its way to the target. */
#define SECOND_ROUND_MS 300
/* Nobody waits for a request that is older. */
#define AWAITED_MS 3000

struct lag_prover {
	struct agent_route *r;
	struct turn turn;
	struct sched_timer second_round;
	bool is_second;
	uint64_t asked_ms, began_ms;
	uint64_t next_ms; /* of the next request */
};

static uint64_t now_ms(const struct lag_prover *p)
{
	return sched_now(p->r->agent->p.sched);
}

static bool is_busy(const struct lag_prover *p)
{
	return p->turn.at != TURN_NONE || sched_timer_running(&p->second_round);
}

static void round_ended(struct agent_route *r)
{
	struct lag_prover *p = r->lag_prover;
	struct lag_proof proof;

	turns_give_back(&r->agent->proofs, &p->turn);
	leader_progress_result(r, &proof);
	if (proof.is_behind && !p->is_second) {
		p->is_second = true;
		sched_timer_start(r->agent->p.sched, &p->second_round,
				  SECOND_ROUND_MS);
	}
	p->next_ms =
	    now_ms(p) + PAUSE_MS + PAUSE_FACTOR * (now_ms(p) - p->began_ms);
}

static void begin_round(struct turn *turn)
{
	struct lag_prover *p = kv_container_of(turn, struct lag_prover, turn);

	p->began_ms = now_ms(p);
	leader_progress_look(p->r, p->is_second);
}

static void await_turn(struct lag_prover *p)
{
	if (turns_take(&p->r->agent->proofs, &p->turn)) {
		begin_round(&p->turn);
	}
}

static void second_round_fired(struct sched_timer *t)
{
	await_turn(kv_container_of(t, struct lag_prover, second_round));
}

static void close_prover(struct agent_route *r)
{
	struct lag_prover *p = r->lag_prover;

	turns_give_back(&r->agent->proofs, &p->turn);
	sched_timer_stop(&p->second_round);
	kv_free(p);
	r->lag_prover = NULL;
}

static const struct leader_progress_looker looker = {.looked = round_ended,
						     .closed = close_prover};

void lag_proof_renew(struct agent_route *r)
{
	struct lag_prover *p = r->lag_prover;

	PRE(agent_role(r) == AGENT_STANDBY && !r->removed);
	if (r->route == NULL) {
		return;
	}
	if (p == NULL) {
		p = r->lag_prover = kv_calloc(1, sizeof *p);
		p->r = r;
		p->turn.begin = begin_round;
		p->second_round.fire = second_round_fired;
		leader_progress_add_looker(r, &looker);
	}
	if (!is_busy(p) && now_ms(p) >= p->next_ms) {
		p->asked_ms = now_ms(p);
		p->is_second = false;
		await_turn(p);
	}
}

bool lag_proof_is_awaited(const struct agent_route *r)
{
	const struct lag_prover *p = r->lag_prover;

	return p != NULL && is_busy(p) && now_ms(p) - p->asked_ms < AWAITED_MS;
}
