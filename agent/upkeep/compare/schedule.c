/* schedule.c: when a route's next round is due, and whether it reads values. */
#include "agent/upkeep/compare/schedule.h"

/* Regular rounds are so far apart. Within these bounds, they read at most so
 * many bytes a second on average. */
#define INTERVAL_MIN_MS UINT64_C(50000)
#define INTERVAL_MAX_MS (UINT64_C(24) * 3600 * 1000)
#define ROUTE_RATE 10000
#define AGENT_RATE 200000
/* After a round at full speed, the next one waits so many times as long. */
#define REST 9
#define PATIENCE_MS (UINT64_C(10) * 60 * 1000)

static void set_demand(struct schedule *s, uint64_t demand)
{
	if (s->all != NULL) {
		s->all->demand = s->all->demand - s->demand + demand;
	}
	s->demand = demand;
}

void schedule_call_for_source(struct schedule *s, uint64_t now_ms)
{
	if (!schedule_is_called(s)) {
		s->called_ms = now_ms;
	}
	s->calls++;
}

void schedule_call(struct schedule *s, uint64_t now_ms, bool after_gap)
{
	schedule_call_for_source(s, now_ms);
	s->target_call = s->calls;
	s->owes_values = s->owes_values || after_gap;
}

static void note_answer(struct schedule *s, const struct schedule_round *round,
			uint64_t now_ms)
{
	s->answered = round->calls;
	s->covered_ms = round->began_ms;
	s->called_ms = now_ms;
	s->is_awaited = false;
	if (round->has_values && !schedule_is_called(s)) {
		s->owes_values = false;
	}
}

void schedule_note_round(struct schedule *s, const struct schedule_round *round,
			 uint64_t now_ms)
{
	uint64_t by_budget = round->wire_bytes * 1000 / ROUTE_RATE;

	if (round->answers) {
		note_answer(s, round, now_ms);
	}
	if (round->is_fast) {
		s->rests_until_ms = now_ms + REST * (now_ms - round->began_ms);
	}
	if (round->omits_target) {
		s->repeats_soon = s->repeats_soon || round->repeats_soon;
		return;
	}
	s->ended_ms = now_ms;
	s->repeats_soon = round->repeats_soon;
	s->interval_ms =
	    KV_MIN(KV_MAX(by_budget, INTERVAL_MIN_MS), INTERVAL_MAX_MS);
	set_demand(s, round->wire_bytes * 1000 / s->interval_ms);
	if (round->has_values) {
		s->values_ms = now_ms;
		s->values_affordable_ms =
		    now_ms + 2 * round->bytes * 1000 / ROUTE_RATE;
	}
}

void schedule_clear(struct schedule *s)
{
	set_demand(s, 0);
}

uint64_t schedule_interval_ms(const struct schedule *s)
{
	uint64_t every = s->conf->verify_every_ms;
	uint64_t ms = KV_MAX(s->interval_ms, INTERVAL_MIN_MS);

	if (s->all != NULL && s->all->demand > AGENT_RATE) {
		ms = KV_MIN(ms * s->all->demand / AGENT_RATE, INTERVAL_MAX_MS);
	}
	return every == 0 ? ms : KV_MIN(ms, every);
}

uint64_t schedule_due_ms(const struct schedule *s)
{
	uint64_t interval = schedule_interval_ms(s);
	uint64_t due =
	    s->ended_ms +
	    (s->repeats_soon ? KV_MIN(interval, INTERVAL_MIN_MS) : interval);

	if (!schedule_is_called(s)) {
		return due;
	}
	return s->is_awaited ? 0 : KV_MIN(due, s->rests_until_ms);
}

/* After repeated gaps, the values wait until the budget allows them. */
bool schedule_wants_values(const struct schedule *s, uint64_t now_ms)
{
	uint64_t every = s->conf->verify_every_ms;

	if (every != 0 && now_ms >= s->values_ms + every) {
		return true;
	}
	return s->owes_values && now_ms >= s->values_affordable_ms;
}

bool schedule_is_overdue(const struct schedule *s, uint64_t keys,
			 uint64_t now_ms)
{
	uint64_t interval = schedule_interval_ms(s);
	uint64_t since =
	    schedule_is_called(s) ? s->called_ms : s->ended_ms + interval;

	return now_ms > since + KV_MAX(interval, PATIENCE_MS) +
			    keys * 1000 / schedule_rate(s);
}

uint64_t schedule_rate(const struct schedule *s)
{
	return s->conf->verify_rate == 0 ? CONF_VERIFY_RATE
					 : s->conf->verify_rate;
}
