/* health.c: is a route well? Everything that shows a route's health shows what
 * this file makes of its status. There is no I/O and no clock here. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/context/keys/session.h"
#include "agent/route/health.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/rules/no_keys.h"
#include "store/base/roster.h"

/* What should pass by itself needs a person when it has lasted so long. */
#define PATIENCE_MS (10ULL * 60 * 1000)
/* A pause without an end has probably been forgotten after this time. */
#define FORGOTTEN_MS (2ULL * 3600 * 1000)
/* A loss of most keys, or of newer values, is shown for so long. */
#define LOSS_SHOWN_MS (3600ULL * 1000)

const char *health_level_name(enum health_level level)
{
	static const char *const names[] = {"fine", "degraded", "needs_person"};

	PRE((size_t)level < KV_COUNT(names));
	return names[level];
}

bool health_shows_loss(uint64_t lost_ms, uint64_t now_ms)
{
	return lost_ms != 0 && now_ms < lost_ms + LOSS_SHOWN_MS;
}

/* Notes a finding if it applies and is worse than those before it. */
KV_PRINTF(5, 6)
static void find(struct route_health *h, bool applies, enum health_level level,
		 uint64_t since_ms, const char *fmt, ...)
{
	va_list args;

	if (!applies || level <= h->level) {
		return;
	}
	h->level = level;
	h->since_ms = since_ms;
	va_start(args, fmt);
	(void)vsnprintf(h->reason, sizeof h->reason, fmt, args);
	va_end(args);
}

static enum health_level by_age(uint64_t since_ms, uint64_t now_ms,
				uint64_t limit_ms)
{
	return since_ms != 0 && since_ms + limit_ms <= now_ms
		   ? HEALTH_NEEDS_PERSON
		   : HEALTH_DEGRADED;
}

enum health_level health_of_trouble(const struct kv_err *err, uint64_t since_ms,
				    uint64_t now_ms)
{
	if (kv_status_class(err->status) == KV_CLASS_FATAL) {
		return HEALTH_NEEDS_PERSON;
	}
	return by_age(since_ms, now_ms, PATIENCE_MS);
}

/* For "%" PRIu64 " key%s". */
#define KEYS(n) (n), (n) == 1 ? "" : "s"

static const char *error_of(const struct route_status *s, bool is_in_outage)
{
	if (s->error.text[0] != '\0') {
		return s->error.text;
	}
	return is_in_outage ? s->outage.error.text : "see the log";
}

/* What stops the route, or keeps it behind. A cause comes before the lag that
 * follows from it. */
static void find_stops(const struct route_status *s, uint64_t now_ms,
		       struct route_health *h)
{
	bool out = s->outage.since_ms != 0 && s->outage.ended_ms == 0;
	uint64_t since = out ? s->outage.since_ms : s->phase_since_ms;
	uint64_t fresh = now_ms - KV_MIN(s->lag_ms, now_ms);
	const char *error = error_of(s, out);

	find(h, s->stopped, HEALTH_NEEDS_PERSON, s->phase_since_ms,
	     "no agent is running");
	find(h, s->phase == ROUTE_FAILED || s->exit_status != KV_OK,
	     HEALTH_NEEDS_PERSON, since, "%s", error);
	find(h, s->held != NULL || s->phase == ROUTE_HELD, HEALTH_NEEDS_PERSON,
	     s->phase == ROUTE_HELD ? s->phase_since_ms : 0, "%s",
	     s->held != NULL ? s->held : "deletes are held");
	if (s->paused) {
		find(h, true,
		     s->paused_until_ms != 0
			 ? HEALTH_DEGRADED
			 : by_age(s->paused_since_ms, now_ms, FORGOTTEN_MS),
		     s->paused_since_ms, HEALTH_PAUSED);
		return; /* it lags on purpose */
	}
	find(h, out || s->phase == ROUTE_BACKOFF,
	     s->seeded && s->lag_ms >= PATIENCE_MS
		 ? HEALTH_NEEDS_PERSON
		 : by_age(since, now_ms, PATIENCE_MS),
	     since, "%s", error);
	find(h, s->refused > 0, by_age(fresh, now_ms, PATIENCE_MS), fresh,
	     "the target has refused %" PRIu64 " key%s", KEYS(s->refused));
	if (!s->seeded && s->counters.reconciles == 0) {
		find(h, true, HEALTH_DEGRADED, fresh,
		     "the first copy has not finished");
		return;
	}
	find(h, s->lag_ms > HEALTH_BEHIND_MS,
	     by_age(fresh, now_ms, PATIENCE_MS), fresh,
	     "the target is far behind the source");
}

static void find_differences(const struct verify_status *v,
			     struct route_health *h)
{
	uint64_t differ = state_count_differences(v->n);

	find(h, differ > 0 && differ == v->n[STATE_NEWER], HEALTH_NEEDS_PERSON,
	     0,
	     "the target has a newer value than the source for %" PRIu64
	     " key%s",
	     KEYS(differ));
	find(h, differ > 0, HEALTH_NEEDS_PERSON, 0,
	     "verify found differences in %" PRIu64 " key%s", KEYS(differ));
	find(h, v->doubts_target, HEALTH_DEGRADED, 0,
	     "the target may lack data, and is being compared and repaired");
}

/* What the target lacks although the route works. */
static void find_gaps(const struct route_status *s, uint64_t now_ms,
		      struct route_health *h)
{
	uint64_t rollback_ms = s->replaced.rollback_ms;

	find(h, s->is_target_doubted, HEALTH_NEEDS_PERSON, 0,
	     "the target went back or was replaced; the other route of the "
	     "pair waits for your decision");
	find(h, health_shows_loss(s->lost_ms, now_ms), HEALTH_DEGRADED,
	     s->lost_ms,
	     "more than half of the keys were deleted within ten minutes");
	find(h, health_shows_loss(rollback_ms, now_ms), HEALTH_DEGRADED,
	     rollback_ms,
	     "the source went back or was replaced; the target's previous "
	     "values were saved and replaced");
	find_differences(&s->verify, h);
	find(h, s->quarantine > 0, HEALTH_DEGRADED, 0,
	     "%" PRIu64 " key%s in quarantine", KEYS(s->quarantine));
	find(h, s->unlisted != NULL, HEALTH_DEGRADED, 0, "%s", s->unlisted);
	find(h, s->checks_listed, HEALTH_DEGRADED, 0,
	     "keys that could not be copied are being tried again");
	find(h, s->verify.checks_revealed, HEALTH_DEGRADED, 0,
	     "keys that the source had hidden are still being checked");
	find(h, s->conflicts_open > s->overridden, HEALTH_DEGRADED, 0,
	     "the target keeps its own version of %" PRIu64 " key%s",
	     KEYS(s->conflicts_open - s->overridden));
	find(h, s->left_out > 0, HEALTH_DEGRADED, 0,
	     "the source's URI leaves out %" PRIu64 " key%s",
	     KEYS(s->left_out));
	find(h, s->is_space_low, HEALTH_DEGRADED, 0, "%s", s->space);
	find(h, s->verify.is_overdue, HEALTH_DEGRADED, 0,
	     "the comparison of both stores is overdue; see the log, and "
	     "check `max_bytes`");
}

static void find_abandoned_source(const struct route_status *s,
				  struct route_health *h)
{
	if (s->source_primary == NULL) {
		return;
	}
	if (s->may_be_rehearsal) {
		find(h, true, HEALTH_NEEDS_PERSON, s->source_abandoned_ms,
		     "the source has handed over to %s; if this is a "
		     "rehearsal, leave the route as it is; otherwise change it "
		     "to read the keys below %s from there, and release it if "
		     "it then stops",
		     s->source_primary, s->source_tree);
	} else {
		find(h, true, HEALTH_NEEDS_PERSON, s->source_abandoned_ms,
		     "the source has handed over to %s, and its keys below %s "
		     "are no longer kept "
		     "up to date; change the route to read these keys from "
		     "there, and release it if it then stops",
		     s->source_primary, s->source_tree);
	}
}

static void find_stray_servers(const struct route_status *s,
			       struct route_health *h)
{
	static const char *const sides[] = {"source", "target"};

	for (size_t i = 0; i < KV_COUNT(sides); i++) {
		if (s->stray_servers[i] != NULL) {
			find(h, true, HEALTH_NEEDS_PERSON,
			     s->stray_servers[i]->since_ms, "at the %s, %s",
			     sides[i], s->stray_servers[i]->text);
		}
	}
}

static bool is_source_down(const struct route_status *s)
{
	bool is_in_outage = s->outage.since_ms != 0 && s->outage.ended_ms == 0;
	const struct kv_err *err = is_in_outage ? &s->outage.error : &s->error;

	return err->text[0] != '\0' && (err->tags & KV_TAG_SOURCE) != 0 &&
	       !kv_err_has(err, KV_TAG_CLIENT_REFUSED) &&
	       kv_status_class(err->status) != KV_CLASS_FATAL;
}

enum wait_reason route_wait_reason(const struct route_status *s)
{
	if (s->held_for != WAIT_NONE) {
		return s->held_for;
	}
	if (s->paused) {
		return WAIT_PAUSED;
	}
	if (is_source_down(s)) {
		bool may_be_lost = s->keys > 0 && !s->is_source_partly_down;

		return may_be_lost ? WAIT_SOURCE_DOWN : WAIT_NONE;
	}
	if (s->verify.n[STATE_NEWER] > 0) {
		return WAIT_TARGET_IS_NEWER;
	}
	return state_count_differences(s->verify.n) > 0 ? WAIT_KEYS_DIFFER
							: WAIT_NONE;
}

const char *route_no_keys_warning(const struct route_status *s)
{
	if (s->counters.reconciles == 0 || s->phase == ROUTE_CUT ||
	    has_had_keys(&s->counters, s->keys + s->quarantine)) {
		return NULL;
	}
	return s->foreign > 0 ? ONLY_TARGET_KEYS_WARNING : NO_KEYS_WARNING;
}

struct route_health route_health(const struct route_status *s, uint64_t now_ms)
{
	struct route_health h = {.level = HEALTH_FINE};

	if (s->phase == ROUTE_CUT) {
		find(&h, s->awaits_rejoin, HEALTH_NEEDS_PERSON,
		     s->phase_since_ms,
		     "%s: nothing is mirrored until the old store rejoins",
		     s->is_stopped_by_edit ? wait_summary(WAIT_REVERSE_STOPPED)
					   : "the route has failed over");
		find(&h, s->client_changes > 0, HEALTH_NEEDS_PERSON, 0,
		     "other clients have changed %" PRIu64
		     " key%s at the old store",
		     KEYS(s->client_changes));
	} else if (s->phase != ROUTE_STANDBY) {
		find(&h, s->is_session_overfull, HEALTH_NEEDS_PERSON, 0,
		     SESSION_OVERFULL);
		find_stops(s, now_ms, &h);
		find_abandoned_source(s, &h);
		find_gaps(s, now_ms, &h);
	}
	if (s->phase != ROUTE_CUT) {
		find_stray_servers(s, &h);
	}
	/* What has no time of its own began when the level was first seen. */
	if (h.since_ms == 0) {
		h.since_ms =
		    s->health.level == h.level && s->health.since_ms != 0
			? s->health.since_ms
			: now_ms;
	}
	return h;
}
