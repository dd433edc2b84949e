/* schedule.h: when a route's next round is due, and whether it reads values.
 *
 * Regular rounds are as far apart as the budgets of the route and of the agent
 * demand. A gap or a suspicion calls for a round at full speed, which follows
 * the previous such round after a rest. There is no I/O and no clock here.
 * Times are those of sched_now(). */
#ifndef KV_UPKEEP_SCHEDULE_H
#define KV_UPKEEP_SCHEDULE_H

#include "agent/upkeep/turns/verify_turn.h"
#include "conf/conf.h"

/* Fill it with zeros, and set the first two members. */
struct schedule {
	const struct conf_route *conf;
	struct verify_turns *all; /* or NULL */

	/* The last round or reconcile. */
	uint64_t ended_ms;
	uint64_t covered_ms;  /* when the last one began that has repaired */
	uint64_t interval_ms; /* by the route's own budget */
	uint64_t demand;      /* its share of all->demand */
	bool repeats_soon;
	uint64_t rests_until_ms;

	/* A round answers the calls that were made before it began. */
	uint64_t calls, answered;
	uint64_t target_call; /* the last one that concerns the target */
	uint64_t called_ms;   /* of the first unanswered one */
	bool is_awaited;      /* by a command */

	bool owes_values;
	uint64_t values_ms; /* when a round has last read them */
	uint64_t values_affordable_ms;
};

/* What a round or a reconcile has done. */
struct schedule_round {
	uint64_t calls; /* schedule.calls when it began */
	uint64_t began_ms;
	bool is_fast, has_values;
	bool omits_target; /* so it does not replace a regular round */
	bool answers; /* it has seen all keys, and has repaired what it may */
	bool repeats_soon;
	uint64_t bytes, wire_bytes; /* see merge_progress */
};

/* Calls for a round at full speed. After a gap, an index may have been given
 * out twice, so the values have to be compared. */
void schedule_call(struct schedule *s, uint64_t now_ms, bool after_gap);
/* The same for a round that need not list the target. */
void schedule_call_for_source(struct schedule *s, uint64_t now_ms);
void schedule_note_round(struct schedule *s, const struct schedule_round *round,
			 uint64_t now_ms);
void schedule_clear(struct schedule *s);

static inline bool schedule_is_called(const struct schedule *s)
{
	return s->calls > s->answered;
}

/* The time from the end of one regular round to the start of the next. */
uint64_t schedule_interval_ms(const struct schedule *s);
uint64_t schedule_due_ms(const struct schedule *s);
bool schedule_wants_values(const struct schedule *s, uint64_t now_ms);
/* Should a round over so many keys have ended long ago? */
bool schedule_is_overdue(const struct schedule *s, uint64_t keys,
			 uint64_t now_ms);
/* The keys a second of a round that is not at full speed. */
uint64_t schedule_rate(const struct schedule *s);

#endif /* KV_UPKEEP_SCHEDULE_H */
