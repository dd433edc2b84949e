/* cutover_end.c: records how a cutover ends, and knows when it is too late. */
#include <stdarg.h>
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "store/base/log.h"
#include "store/base/text/duration.h"
#include "store/base/text/err_text.h"

/* DRAIN gets this long, even if the last change came just in time. */
#define GRACE_MS ((uint64_t)5000)

void cutover_stop_hearing(struct cutover *c)
{
	if (c->live != NULL && c->live->route != NULL) {
		route_hear(c->live->route, NULL, NULL);
		route_env_of(c->live->route)->watch.hears_all = false;
		route_env_of(c->live->route)->watch.expiring = NULL;
	}
}

enum cutover_result cutover_succeed(struct cutover *c)
{
	PRE(c->ending == CUTOVER_RUNS && scope_is_empty(&c->scope));
	PRE(c->ledger.prepared == NULL);
	c->ending = c->st.order.dry_run ? CUTOVER_LOOKED : CUTOVER_DONE;
	scope_cancel(&c->scope);
	return CUTOVER_OVER;
}

bool cutover_is_abortable(const struct cutover *c)
{
	return !c->committed && !c->scope.canceled;
}

static void KV_PRINTF(2, 3) set_reason(struct cutover *c, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	err_text_format(c->st.reason, fmt, args);
	va_end(args);
}

static const char *abort_message(const struct cutover_order *o)
{
	if (o->dry_run) {
		return "dry run aborted";
	}
	return o->kind == CUTOVER_PLANNED
		   ? "cutover aborted, the route keeps running"
		   : "not switched";
}

/* Aborts this one route, for st.reason. */
static void abort_route(struct cutover *c, enum cutover_end how)
{
	PRE(c->ending == CUTOVER_RUNS);
	PRE(how == CUTOVER_ABORTED || how == CUTOVER_FAILED);
	LOG_WARN(abort_message(&c->st.order), LOG_S("route", c->name),
		 LOG_S("step", cutover_step_name(c->st.step)),
		 LOG_S("reason", c->st.reason));
	c->ending = how;
	cutover_stop_hearing(c);
	scope_cancel(&c->scope);
}

static void abort_peers(struct cutover *c)
{
	for (struct cutover *o = c->group.peer; o != c; o = o->group.peer) {
		if (cutover_is_abortable(o)) {
			o->st.by_peer = true;
			set_reason(o, "route %s: %s", c->name, c->st.reason);
			abort_route(o, CUTOVER_ABORTED);
		}
	}
}

enum cutover_result cutover_abort(struct cutover *c, enum cutover_end how,
				  const char *fmt, ...)
{
	va_list args;

	if (!cutover_is_abortable(c)) {
		return CUTOVER_OVER;
	}
	va_start(args, fmt);
	err_text_format(c->st.reason, fmt, args);
	va_end(args);
	abort_route(c, how);
	/* A dry run goes on, to list the problems of all routes. */
	if (!c->st.order.dry_run) {
		abort_peers(c);
	}
	return CUTOVER_OVER;
}

enum cutover_result cutover_fail(struct cutover *c, const struct kv_err *err)
{
	bool is_refusal = err->status == KV_REFUSED;

	return cutover_abort(c, is_refusal ? CUTOVER_ABORTED : CUTOVER_FAILED,
			     "%s", err->text);
}

/* ---- the timeout ---- */

bool cutover_is_late(const struct cutover *c)
{
	uint64_t timeout = c->st.order.timeout_ms;
	uint64_t end = c->quiet.freeze_ms + timeout, now = cutover_now(c);

	switch (c->st.step) {
	case CUTOVER_FREEZE:
		return c->quiet.changed_ms >= end;
	case CUTOVER_DRAIN:
		return now >= end &&
		       now - c->step_ms >= KV_MIN(timeout, GRACE_MS);
	case CUTOVER_VERIFY:
		return c->step_ms >= end;
	case CUTOVER_LOOK:
	case CUTOVER_SWITCH:
	case CUTOVER_STEPS:
	default:
		return now - c->step_ms >= timeout;
	}
}

enum cutover_result cutover_abort_late(struct cutover *c)
{
	char keys[256], time[DURATION_TEXT_MAX];
	bool writes = c->st.changing.n > 0 &&
		      cutover_now(c) - c->quiet.heard_ms < c->st.order.quiet_ms;
	struct route_status st;

	agent_status(c->live, &st);
	(void)duration_text(c->st.order.timeout_ms, time);
	if (st.phase != ROUTE_FOLLOWING) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "timed out after %s: route %s is %s%s%s", time,
		    c->live->conf.name, route_phase_name(st.phase),
		    st.error.text[0] == '\0' ? "" : ": ", st.error.text);
	}
	if (c->st.staying.n > 0 && c->st.step == CUTOVER_VERIFY) {
		return cutover_abort(c, CUTOVER_ABORTED, "%.500s",
				     c->st.found[FINDING_LEASES].text);
	}
	if (c->st.step == CUTOVER_FREEZE || writes) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "%s is still changing after %s: a client "
		    "writes %s; stop that client too, and try again",
		    cutover_old_label(&c->st), time,
		    cutover_name_keys(&c->st.changing, keys, sizeof keys));
	}
	if (c->live->route != NULL && route_write_may_land(c->live->route)) {
		return cutover_abort(c, CUTOVER_ABORTED,
				     "after %s a write that %s has not "
				     "answered may still change it; try again",
				     time, cutover_new_label(&c->st));
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED, "after %s %s has not caught up with %s", time,
	    cutover_new_label(&c->st), cutover_old_label(&c->st));
}
