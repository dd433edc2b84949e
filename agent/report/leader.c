/* leader.c: what a standby shows of a route. The status in its state file is
 * the leader's, but may be of any age. So the lag is an upper bound, and the
 * health is no better than that bound allows. */
#include <stdarg.h>
#include <stdio.h>

#include "agent/report/report_int.h"
#include "store/base/text/duration.h"

/* A route is not fine if its lag may be larger than this. */
#define UNKNOWN_MS 60000
/* The same if work is known to be waiting. A working leader reports a lag of
 * 10 s by itself. */
#define SILENT_MS 15000

/* The target has what the source had so long ago, or later. */
static uint64_t bound_lag(const struct report_view *v,
			  const struct state_live *saved, uint64_t now_ms)
{
	uint64_t age = now_ms - KV_MIN(saved->wall_ms, now_ms), lag;

	/* The leader's clock may be ahead. */
	if (v->proof.saved_ms == saved->wall_ms) {
		age = KV_MAX(age, v->proof.known_for_ms);
	}
	lag = saved->wall_ms == 0 ? v->standby_for_ms : saved->lag_ms + age;
	return v->proof.is_proven ? KV_MIN(lag, v->proof.age_ms) : lag;
}

static void add_bulletin(struct route_status *st, const struct bulletin *b)
{
	if (b->source_primary[0] != '\0') {
		st->source_primary = b->source_primary;
		st->source_tree = b->source_tree;
		st->source_abandoned_ms = b->source_abandoned_ms;
	}
	if (b->left_out > 0) {
		st->left_out = b->left_out;
		memcpy(st->left_out_text, b->left_out_text,
		       sizeof st->left_out_text);
	}
	st->lost_ms = b->lost_ms;
	st->verify.doubts_target = b->target_may_lack;
}

static void KV_PRINTF(3, 4)
    degrade(struct route_health *h, uint64_t since_ms, const char *fmt, ...)
{
	va_list args;

	if (h->level != HEALTH_FINE) {
		return;
	}
	h->level = HEALTH_DEGRADED;
	h->since_ms = since_ms;
	va_start(args, fmt);
	(void)vsnprintf(h->reason, sizeof h->reason, fmt, args);
	va_end(args);
}

static void doubt_lag(struct route_status *st, const struct lag_proof *proof,
		      uint64_t now_ms)
{
	char lag[DURATION_TEXT_MAX];

	if (st->lag_ms <= (proof->is_behind ? SILENT_MS : UNKNOWN_MS)) {
		return;
	}
	degrade(&st->health, now_ms - KV_MIN(st->lag_ms, now_ms),
		"the target may be up to %s behind: %s",
		duration_about(lag, sizeof lag, st->lag_ms),
		proof->why[0] != '\0'
		    ? proof->why
		    : "this agent has not compared it with the source yet");
}

static bool has_stopped(const char *phase)
{
	return strcmp(phase, route_phase_name(ROUTE_DRAINING)) == 0 ||
	       strcmp(phase, route_phase_name(ROUTE_CLOSED)) == 0 ||
	       strcmp(phase, route_phase_name(ROUTE_DONE)) == 0;
}

void report_as_standby(struct report_status *s, const struct state_live *saved,
		       const struct report_view *v, uint64_t now_ms)
{
	struct route_status *st = &s->route;
	uint64_t bound = bound_lag(v, saved, now_ms);
	bool is_behind = v->proof.is_behind && !v->is_unloaded;

	add_bulletin(st, &v->bulletin);
	st->may_be_rehearsal = v->may_be_rehearsal;
	/* A lag that is only unknown does not call for a person. */
	st->lag_ms = is_behind ? bound : KV_MIN(st->lag_ms, bound);
	st->health = report_health(s, now_ms);
	st->lag_ms = bound;
	s->phase = route_phase_name(ROUTE_STANDBY);
	s->ha.role = AGENT_STANDBY;
	s->ha.phase = v->is_unloaded ? v->phase : saved->phase;
	if (v->unread.status != KV_OK) {
		s->ha.error = v->unread.text;
		degrade(&st->health, now_ms, "%s", v->unread.text);
	}
	if (v->is_unloaded) {
		degrade(&st->health, now_ms,
			"the journal is missing, or older than this agent's "
			"state file; these figures are not the leader's");
	}
	if (has_stopped(s->ha.phase)) {
		degrade(&st->health, saved->wall_ms,
			"the last leader has stopped, and the next one has not "
			"reported yet");
	}
	doubt_lag(st, &v->proof, now_ms);
}
