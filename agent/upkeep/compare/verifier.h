/* verifier.h: the comparison that always runs beside a following route. It
 * compares source, ledger and target, round after round, and repairs what the
 * ledger can prove.
 *
 *   RESTS --> LISTS, part by part --> REPAIRS --> SAVES the result --> RESTS
 *   schedule.h    round.h             repairs.h   verify_state.h
 *
 * A round is one of three kinds, each with its own queue (turns/verify_turn.h):
 *
 *   regular    at `verify.rate`, and with values only where they are needed
 *   fast       after a gap or a suspicion; `wait` succeeds only afterwards
 *   requested  by `ctl verify`: at that rate, with all values. It only lists,
 *              unless `repair` is on, and it continues after a restart.
 *
 * A reconcile counts as a round. Each route of a pair lists only its source, so
 * together they read both stores once.
 *
 * verifier.c begins and ends rounds, and verifier_round.c takes one through its
 * stages. */
#ifndef KV_UPKEEP_VERIFIER_H
#define KV_UPKEEP_VERIFIER_H

#include "agent/rules/backoff.h"
#include "agent/upkeep/compare/repairs.h"
#include "agent/upkeep/compare/schedule.h"
#include "agent/upkeep/compare/verify_state.h"
#include "agent/upkeep/left_out_watch.h"
#include "agent/upkeep/rights/hidden.h"
#include "agent/upkeep/status/lag.h"

enum verifier_stage {
	VERIFIER_RESTS,
	VERIFIER_LISTS,
	VERIFIER_REPAIRS,
	VERIFIER_SAVES,
	VERIFIER_RECONCILES, /* it saves that a reconcile will repair keys */
	VERIFIER_DROPS	     /* the round is given up, and has yet to stop */
};

/* The connections and the credentials. A change of these is a gap. */
struct verifier_links {
	uint64_t source_epoch, target_epoch;
	unsigned logins;
};

struct verifier {
	struct upkeep *u;
	const struct lag *lag;
	struct left_out_watch *left_out;
	struct hidden_keys *hidden;
	struct filter_log *filters; /* of the last listing */

	struct schedule schedule;
	struct verify_state state;
	struct verifier_links links;
	uint64_t intact_at; /* see round_params */
	/* Why the route is not fine until this call is answered. */
	bool doubts_target, checks_revealed;
	uint64_t doubted_call;
	bool awaits_end_of_hold; /* to repair what is listed */
	/* What the state has yet to get. */
	bool cancels, forgets, is_outdated;
	uint64_t n_logged; /* differences, after the last round */

	/* The round, or the reconcile. */
	enum verifier_stage stage;
	enum verify_queue kind;
	struct round round;
	struct repairs repairs;
	struct schedule_round done;
	uint64_t began_wall_ms;
	uint64_t target_index; /* when a round began, or a reconcile ended */
	bool has_taken_part;
	uint64_t part_ms;  /* when the part began */
	uint64_t saved_ms; /* when a part was last saved */
	struct arena listed_arena;
	struct slice listed_to; /* the saved list is up to date up to here */
	struct state_difference *differences; /* of the part */
	size_t n_differences, cap_differences;

	struct verify_turn slot;
	bool is_in_turn; /* the round has listed in this one */
	struct scope_work work;
	struct backoff backoff;
	uint64_t next_ms; /* nothing goes on before */
	struct scope_timer timer;
	uint64_t wake_ms; /* of the timer */
};

/* The caller has set the first five members. `turns` may be NULL. */
void verifier_init(struct verifier *v, struct verify_turns *turns);
void verifier_clear(struct verifier *v);
/* Makes it one half of a pair. NULL: the other route is gone. */
void verifier_set_peer(struct verifier *v, struct verifier *peer);

/* ---- what the route reports ---- */

void verifier_reconcile_begins(struct verifier *v);
/* `read`: what its scan has read. */
void verifier_reconciled(struct verifier *v, const struct merge_progress *read);
/* The route follows again without having reconciled. */
void verifier_resumed(struct verifier *v);
/* Starts whatever is due. Call it at every step of the route. */
void verifier_step(struct verifier *v);
/* Call this when something was saved, or the watch is up to date. */
void verifier_moved(struct verifier *v);
/* Ends a requested round for good. */
void verifier_cancel(struct verifier *v);
/* The last result no longer shows that the stores are equal. */
void verifier_outdate(struct verifier *v);
/* The same for a route that is held, and so may not follow again for a long
 * time. Call it only in a stage that ends by being canceled. */
void verifier_note_hold(struct verifier *v);

/* ---- asking for a round ---- */

/* Calls for a fast round that need not list the target. */
void verifier_call_for_source(struct verifier *v);
/* Calls for a fast round, because the target seems to have lost data. */
void verifier_doubt_target(struct verifier *v);
/* Has a fast round yet to end? */
bool verifier_is_called(const struct verifier *v);
/* A command waits for that round, so it need not rest first. */
void verifier_hurry(struct verifier *v);
/* For `wait`: is nothing left to check that has happened before `when_ms`? If
 * not, the round is hurried. */
bool verifier_has_as_of(struct verifier *v, uint64_t when_ms);

void verifier_status(const struct verifier *v, struct verify_status *out);

#endif /* KV_UPKEEP_VERIFIER_H */
