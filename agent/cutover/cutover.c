/* cutover.c: see cutover.h. Every event ends in step(), which starts whatever
 * can be done next; a timer calls it, too.
 *
 *   LOOK -> FREEZE -> DRAIN -> VERIFY -> SWITCH -> done
 *             ^         |        |         |
 *             `---------+--------+---------'  the source has changed again
 */
#include "agent/cutover/cutover_int.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/route/route_lease.h"
#include "store/base/duration.h"
#include "store/base/log.h"
#include "store/base/point.h"

/* How often to check whether the source is quiet and the target has caught up.
 */
#define TICK_MS 20
/* A client that runs --freeze must poll the status at least this often. */
#define GONE_MS 30000
/* To keep the writers' pause short, DRAIN and VERIFY begin after 1/EARLY of
 * the quiet period. SWITCH waits for all of it. */
#define EARLY 5
/* DRAIN gets this long, even if the last change came just in time. */
#define GRACE_MS ((uint64_t)5000)

void cutover_set_direction(struct cutover *c, bool back)
{
	c->st.order.back = back;
	c->st.from = back ? c->back : c->name;
	c->st.to = back ? c->name : c->back;
}

enum mark_side cutover_side(const struct cutover *c)
{
	return c->st.order.back ? MARK_SOURCE : MARK_TARGET;
}

/* ---- the end ---- */

/* Is a callback still to come? */
static bool is_busy(const struct cutover *c)
{
	return c->scanning || c->pass != NULL || c->job_busy || c->asking;
}

void cutover_answer_cancel(struct cutover *c)
{
	struct agent_command *command = c->cancel;

	c->cancel = NULL;
	if (command != NULL) {
		command->done(command);
	}
}

void cutover_leave_source(struct cutover *c)
{
	if (c->source != NULL && !c->scanning) {
		sources_put(&c->agent->sources, c->source, NULL, NULL);
		c->source = NULL;
	}
}

void cutover_cancel_reads(struct cutover *c)
{
	if (c->scanning) {
		store_cancel(&c->scan.req);
		store_cancel(&c->trial.req);
		left_out_cancel(&c->left_out);
	}
}

void cutover_close_rescue(struct cutover *c)
{
	c->adopt->rescue = NULL;
	rescue_close(c->rescue);
	c->rescue = NULL;
}

static void cutover_end(struct cutover *c)
{
	c->st.end = c->ending;
	cutover_leave_source(c);
	cutover_close_rescue(c);
	cutover_answer_cancel(c);
}

void cutover_succeed(struct cutover *c, enum cutover_end how)
{
	c->ending = how;
	cutover_end(c);
}

static void discarded(struct cutover *c)
{
	if (c->err.status != KV_OK) {
		LOG_WARN("the ledger of an aborted cutover is not removed "
			 "until the next start",
			 LOG_S("route", c->name), LOG_S("reason", c->err.text));
	}
	cutover_end(c);
}

/* Ends an aborted cutover when everything that it began has ended. */
static void maybe_end(struct cutover *c)
{
	if (is_busy(c) || c->st.end != CUTOVER_RUNS) {
		return;
	}
	if (c->prepared != NULL) {
		cutover_discard(c, discarded);
	} else {
		cutover_end(c);
	}
}

void cutover_abort(struct cutover *c, enum cutover_end how, const char *fmt,
		   ...)
{
	va_list args;

	if (c->ending != CUTOVER_RUNS || c->stopped) {
		return;
	}
	va_start(args, fmt);
	(void)vsnprintf(c->st.reason, sizeof c->st.reason, fmt, args);
	va_end(args);
	LOG_WARN(c->st.order.kind == CUTOVER_PLANNED
		     ? "cutover aborted, the route keeps running"
		     : "not switched",
		 LOG_S("route", c->name),
		 LOG_S("step", cutover_step_name(c->st.step)),
		 LOG_S("reason", c->st.reason));
	c->ending = how;
	sched_timer_stop(&c->timer);
	cutover_stop_hearing(c);
	cutover_leave_raise(c);
	if (c->asking) {
		primary_abandon(c->agent, c->name, &c->ask);
		c->asking = false;
	}
	cutover_cancel_reads(c);
	cutover_stop_pass(c);
	if (!c->st.by_peer) {
		cutover_abort_peers(c);
	}
	cutover_step_later(c);
}

void cutover_fail(struct cutover *c, const struct kv_err *err)
{
	cutover_abort(c,
		      err->status == KV_KEY_MODIFIED ? CUTOVER_ABORTED
						     : CUTOVER_FAILED,
		      "%s", err->text);
}

/* ---- the source ---- */

static void step(struct cutover *c);

static void timer_fire(struct sched_timer *t)
{
	step(kv_container_of(t, struct cutover, timer));
}

void cutover_step_later(struct cutover *c)
{
	if (!c->stopped) {
		c->timer.fire = timer_fire;
		sched_timer_start(agent_sched(c->agent), &c->timer, 0);
	}
}

void cutover_stop_hearing(struct cutover *c)
{
	if (c->live != NULL && c->live->route != NULL) {
		route_hear(c->live->route, NULL, NULL);
		route_env_of(c->live->route)->watch.hears_all = false;
	}
}

static void on_heard(void *ctx, struct slice key)
{
	struct cutover *c = ctx;
	struct cutover_keys *k = &c->st.changing;

	c->heard = true;
	c->heard_ms = c->changed_ms = cutover_now(c);
	/* List the keys that changed last, each of them once. */
	cutover_unlist_key(k, key);
	if (k->listed == CUTOVER_LISTED) {
		cutover_unlist_key(k, k->key[0]);
	}
	cutover_add_key(k, key, NULL);
}

static void index_cb(struct store_scan *scan)
{
	struct cutover *c = kv_container_of(scan, struct cutover, scan);

	c->scanning = false;
	if (c->stopped) {
		cutover_leave_source(c);
	}
	if (scan->page != NULL) {
		c->st.index = scan->page->origin.index;
		store_page_free(scan->page);
		if (c->live != NULL && c->live->route != NULL) {
			c->drained = true;
			route_want(c->live->route, c->st.index);
		}
	}
	cutover_step_later(c);
}

void cutover_ask_index(struct cutover *c)
{
	if (c->drained || c->scanning) {
		return;
	}
	c->scan = (struct store_scan){.names_only = true,
				      .limit = 1,
				      .origin_only = true,
				      .cb = index_cb};
	c->scanning = store_scan(c->source, &c->scan) == KV_OK;
}

/* ---- steps ---- */

static bool is_ready(const struct cutover *c)
{
	return c->is_ready;
}

void cutover_begin_step(struct cutover *c, enum cutover_step next)
{
	uint64_t now = cutover_now(c);

	/* No writer stops before all routes of a group have passed LOOK. */
	c->is_ready = true;
	if (!cutover_all(c, is_ready)) {
		sched_timer_start(agent_sched(c->agent), &c->timer, TICK_MS);
		return;
	}
	c->st.took_ms[c->st.step] += now - c->step_ms;
	c->st.step = next;
	c->step_ms = now;
	c->drained = false;
	LOG_INFO(cutover_kind_name(c->st.order.kind), LOG_S("route", c->name),
		 LOG_S("step", cutover_step_name(next)));
	if (next == CUTOVER_FREEZE) {
		c->heard_ms = KV_MAX(c->heard_ms, c->freeze_ms);
		if (c->freeze_ms == 0) {
			c->freeze_ms = c->heard_ms = c->asked_ms = now;
			route_hear(c->live->route, on_heard, c);
		}
	} else if (next == CUTOVER_DRAIN) {
		c->heard = false;
		/* Raising the counters may have begun before the last change.
		 */
		cutover_leave_raise(c);
		c->raised = false;
	}
	cutover_step_later(c);
}

bool cutover_is_late(const struct cutover *c)
{
	uint64_t timeout = c->st.order.timeout_ms;
	uint64_t end = c->freeze_ms + timeout, now = cutover_now(c);

	switch (c->st.step) {
	case CUTOVER_FREEZE:
		return c->changed_ms >= end;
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

void cutover_abort_late(struct cutover *c)
{
	char keys[256], time[DURATION_TEXT_MAX];
	bool writes = c->st.changing.n > 0 &&
		      cutover_now(c) - c->heard_ms < c->st.order.quiet_ms;
	struct route_status st;

	agent_status(c->live, &st);
	(void)duration_text(c->st.order.timeout_ms, time);
	if (st.phase != ROUTE_FOLLOWING) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "timed out after %s: route %s is %s%s%s", time,
			      c->live->conf.name, route_phase_name(st.phase),
			      st.error.text[0] == '\0' ? "" : ": ",
			      st.error.text);
	} else if (c->st.staying.n > 0 && c->st.step == CUTOVER_VERIFY) {
		cutover_abort(c, CUTOVER_ABORTED, "%.500s",
			      c->st.found[FINDING_LEASES].text);
	} else if (c->st.step == CUTOVER_FREEZE || writes) {
		cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the source is still changing after %s: a client "
		    "writes %s; stop that client too, and try again",
		    time,
		    cutover_name_keys(&c->st.changing, keys, sizeof keys));
	} else {
		cutover_abort(
		    c, CUTOVER_ABORTED,
		    "after %s the target has not caught up with the source",
		    time);
	}
}

static void step_freeze(struct cutover *c)
{
	uint64_t now = cutover_now(c);
	char time[DURATION_TEXT_MAX];

	if (!c->st.is_frozen) {
		if (now - c->asked_ms > GONE_MS) {
			cutover_abort(c, CUTOVER_ABORTED,
				      "the command that was to stop the "
				      "writers has gone away");
		} else if (now - c->freeze_ms >= c->st.order.timeout_ms) {
			cutover_abort(
			    c, CUTOVER_ABORTED,
			    "the --freeze command has not finished "
			    "after %s (--timeout)",
			    duration_text(c->st.order.timeout_ms, time));
		}
	} else if (POINT_FAILS("cutover.freeze")) {
		cutover_abort(c, CUTOVER_FAILED,
			      "the source changed during the quiet period");
	} else if (now - c->heard_ms >= c->st.order.quiet_ms / EARLY) {
		cutover_begin_step(c, CUTOVER_DRAIN);
	} else if (cutover_is_late(c)) {
		cutover_abort_late(c);
	}
}

/* Waits until the target has everything. True: it has. */
static bool is_drained(struct cutover *c)
{
	if (c->heard) {
		cutover_begin_step(c, CUTOVER_FREEZE);
	} else if (POINT_FAILS("cutover.drain")) {
		cutover_abort(c, CUTOVER_FAILED, "the source does not answer");
	} else if (c->drained && route_has(c->live->route, c->st.index)) {
		return true;
	} else if (cutover_is_late(c)) {
		cutover_abort_late(c);
	} else {
		cutover_ask_index(c);
	}
	return false;
}

/* ---- one step after the other ---- */

/* Verified, and silent for long enough. */
static bool is_silent(const struct cutover *c)
{
	return c->st.step == CUTOVER_SWITCH && !c->heard &&
	       cutover_now(c) - c->heard_ms >= c->st.order.quiet_ms;
}

static bool has_everything(const struct cutover *c)
{
	return c->drained && !c->scanning &&
	       route_has(c->live->route, c->st.index);
}

static void step_switch(struct cutover *c)
{
	if (c->heard || cutover_all(c, is_silent)) {
		if (is_drained(c) && cutover_all(c, has_everything)) {
			cutover_switch_all(c);
		}
	} else if (is_silent(c)) {
		/* It waits for the others. That is no delay of its own, and
		 * afterwards the source's index has to be read again. */
		c->st.took_ms[CUTOVER_SWITCH] += cutover_now(c) - c->step_ms;
		c->step_ms = cutover_now(c);
		c->drained = false;
	}
}

static void look_at_route(struct cutover *c)
{
	struct route_status st;

	agent_status(c->live, &st);
	if (st.paused) {
		cutover_abort(c, CUTOVER_ABORTED, "route %s was paused",
			      c->live->conf.name);
	}
}

static void step(struct cutover *c)
{
	if (c->stopped || c->agent->stopping) {
		return;
	}
	if (c->ending == CUTOVER_RUNS && c->live != NULL &&
	    (c->st.step != CUTOVER_LOOK ||
	     c->st.order.kind == CUTOVER_PLANNED)) {
		look_at_route(c);
	}
	if (c->ending != CUTOVER_RUNS) {
		maybe_end(c);
		return;
	}
	if (c->job_busy || c->pass != NULL || c->asking) {
		return; /* its callback goes on */
	}
	if (!c->asked && (c->st.order.kind != CUTOVER_FORGET || c->has_ha)) {
		cutover_ask(c);
		return;
	}
	if (c->st.order.kind != CUTOVER_PLANNED) {
		failover_step(c);
		return;
	}
	PRE(c->live != NULL);
	switch (c->st.step) {
	case CUTOVER_LOOK:
		if (c->is_ready) {
			cutover_begin_step(c, CUTOVER_FREEZE);
		} else {
			cutover_preview(c);
		}
		break;
	case CUTOVER_FREEZE:
		step_freeze(c);
		break;
	case CUTOVER_DRAIN:
		if (is_drained(c) && cutover_has_raised(c) &&
		    !cutover_is_blocked(c)) {
			cutover_begin_step(c, CUTOVER_VERIFY);
		}
		break;
	case CUTOVER_VERIFY:
		cutover_compare(c);
		return;
	case CUTOVER_SWITCH:
		step_switch(c);
		break;
	case CUTOVER_STEPS:
	default:
		return;
	}
	if (c->ending == CUTOVER_RUNS && !sched_timer_running(&c->timer)) {
		c->timer.fire = timer_fire;
		sched_timer_start(agent_sched(c->agent), &c->timer, TICK_MS);
	}
}
