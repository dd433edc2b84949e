/* failure.c: a route can fail for a cause that no check finds, such as a target
 * that denies its writes. The agent that has handed it over for that is not
 * offered it again for a while, so that the lead does not wander. */
#include "agent/team/team_int.h"

#define FIRST_TTLS 4
#define HOUR_MS (3600ULL * 1000)
#define DAY_MS (24 * HOUR_MS)

void failure_note(struct seat *s)
{
	struct seat_failure *f = &s->failure;

	f->at_ms = seat_now(s);
	f->wall_ms = sched_wall(s->table->team->p.sched);
	f->is_general = false;
}

static uint64_t duration_ms(const struct seat *s)
{
	if (!s->census.works_elsewhere) {
		return HOUR_MS;
	}
	if (s->failure.is_repeated && !s->failure.is_general) {
		return DAY_MS;
	}
	return (uint64_t)FIRST_TTLS * s->table->ttl_ms;
}

bool failure_lasts(struct seat *s)
{
	struct seat_failure *f = &s->failure;
	bool has_recovered = s->facts.state == CARD_LEADS && s->facts.is_steady;

	if (f->at_ms == 0) {
		return false;
	}
	f->is_general = f->is_general || s->census.fails_elsewhere;
	if (has_recovered || seat_now(s) - f->at_ms >= duration_ms(s)) {
		*f = (struct seat_failure){.is_repeated = !f->is_general};
	}
	return f->at_ms != 0;
}

uint64_t seat_failed_since(const struct seat *s)
{
	bool is_own = s->entry.state == CARD_FAILED && !s->failure.is_general;

	return is_own ? s->failure.wall_ms : 0;
}

void seat_forgive(struct seat *s)
{
	if (s != NULL) {
		s->failure = (struct seat_failure){0};
	}
}
