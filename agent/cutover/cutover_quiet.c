/* cutover_quiet.c: the stages that wait for the source. They wait until its
 * writers have stopped, and until the route has copied what they wrote. */
#include "agent/cutover/cutover_int.h"
#include "store/base/point.h"
#include "store/base/text/duration.h"

/* A client that runs --freeze must poll the status at least this often. */
#define GONE_MS 30000
/* To keep the writers' pause short, DRAIN and VERIFY begin after 1/EARLY of
 * the quiet period. SWITCH waits for all of it. */
#define EARLY 5
/* In LOOK no writer waits yet, so a short --timeout need not apply. */
#define CATCH_UP_MS ((uint64_t)30000)
/* A source that has failed is not asked again at once. */
#define ASK_AGAIN_MS 100
/* How long the target may take to accept the announcement. */
#define ANNOUNCE_MS 30000

/* ---- the source's index ---- */

static void index_cb(struct store_scan *scan)
{
	struct cutover *c = kv_container_of(scan, struct cutover, index.scan);
	bool goes_on = scope_end(&c->index.reading);

	if (scan->page == NULL) {
		c->index.not_before_ms = cutover_now(c) + ASK_AGAIN_MS;
		return;
	}
	c->st.index = scan->page->origin.index;
	store_page_free(scan->page);
	if (goes_on) {
		c->index.is_known = true;
		route_want(c->live->route, c->st.index);
	}
}

static void cancel_scan(void *scan)
{
	store_cancel(&((struct store_scan *)scan)->req);
}

/* Asks the source for its index, unless that is known or under way. After an
 * error, a later check asks again. */
static void ask_index(struct cutover *c)
{
	struct cutover_index *index = &c->index;

	if (index->is_known || scope_is_pending(&index->reading) ||
	    cutover_now(c) < index->not_before_ms) {
		return;
	}
	index->scan = (struct store_scan){.names_only = true,
					  .limit = 1,
					  .origin_only = true,
					  .cb = index_cb};
	if (store_scan(c->source, &index->scan) == KV_OK) {
		scope_begin(&c->scope, &index->reading, cancel_scan,
			    &index->scan);
	}
}

void cutover_begin_catch_up(struct cutover *c)
{
	c->index.is_known = false;
}

enum cutover_result cutover_check_catch_up(struct cutover *c)
{
	uint64_t limit_ms = KV_MAX(c->st.order.timeout_ms, CATCH_UP_MS);

	if (c->index.is_known &&
	    route_has_passed(c->live->route, c->st.index) &&
	    route_has_tried_contested(c->live->route, c->stage_ms)) {
		return CUTOVER_PROCEED;
	}
	if (cutover_now(c) - c->stage_ms >= limit_ms) {
		return cutover_abort_late(c);
	}
	ask_index(c);
	return CUTOVER_WAIT;
}

/* ---- FREEZE ---- */

static void on_heard(void *ctx, struct slice key)
{
	struct cutover *c = ctx;
	struct cutover_keys *k = &c->st.changing;

	c->quiet.heard = true;
	c->quiet.heard_ms = c->quiet.changed_ms = cutover_now(c);
	/* List the keys that changed last, each of them once. */
	cutover_unlist_key(k, key);
	if (k->listed == CUTOVER_LISTED) {
		cutover_unlist_key(k, k->key[0]);
	}
	cutover_add_key(k, key, NULL);
}

void cutover_frozen(struct agent *a, const char *name)
{
	for (struct cutover *c = cutover_named(a, name);
	     c != NULL && !c->st.is_frozen; c = c->group.peer) {
		c->st.is_frozen = true;
		if (c->quiet.freeze_ms != 0) { /* else FREEZE sets both */
			c->quiet.freeze_ms = c->quiet.heard_ms = cutover_now(c);
		}
	}
}

void cutover_heartbeat(struct agent *a, const char *name)
{
	struct cutover *c = cutover_named(a, name), *o = c;

	if (c == NULL) {
		return;
	}
	do {
		o->quiet.client_ms = cutover_now(o);
	} while ((o = o->group.peer) != c);
}

enum cutover_result cutover_await_announcement(struct cutover *c)
{
	const struct lead *lead = agent_lead(c->live);

	if (lead == NULL || lead_has_announced(lead)) {
		return CUTOVER_PROCEED;
	}
	if (cutover_now(c) - c->stage_ms < ANNOUNCE_MS) {
		return CUTOVER_WAIT;
	}
	return cutover_abort(c, CUTOVER_FAILED,
			     "cannot announce the cutover to the other agents: "
			     "the target of route %s takes no writes below its "
			     "meta_prefix; `kvmirror status%s` may show why",
			     c->live->conf.name, c->options);
}

void cutover_begin_freeze(struct cutover *c)
{
	struct cutover_quiet *q = &c->quiet;

	q->heard_ms = KV_MAX(q->heard_ms, q->freeze_ms);
	if (q->freeze_ms == 0) {
		q->freeze_ms = q->heard_ms = q->client_ms = cutover_now(c);
		route_hear(c->live->route, on_heard, c);
		route_env_of(c->live->route)->watch.expiring = &c->carried;
	}
}

/* The client's --freeze command is still running. */
static enum cutover_result await_client(struct cutover *c)
{
	uint64_t now = cutover_now(c);
	char time[DURATION_TEXT_MAX];

	if (now - c->quiet.client_ms > GONE_MS) {
		return cutover_abort(c, CUTOVER_ABORTED,
				     "the command that was to stop the "
				     "writers has gone away");
	}
	if (now - c->quiet.freeze_ms >= c->st.order.timeout_ms) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the --freeze command has not finished after %s "
		    "(--timeout)",
		    duration_text(c->st.order.timeout_ms, time));
	}
	return CUTOVER_WAIT;
}

static uint64_t quiet_for_ms(const struct cutover *c)
{
	return cutover_now(c) - c->quiet.heard_ms;
}

enum cutover_result cutover_check_freeze(struct cutover *c)
{
	if (!c->st.is_frozen) {
		return await_client(c);
	}
	if (POINT_FAILS("cutover.freeze")) {
		return cutover_abort(
		    c, CUTOVER_FAILED,
		    "the source changed during the quiet period");
	}
	if (quiet_for_ms(c) >= c->st.order.quiet_ms / EARLY) {
		return CUTOVER_PROCEED;
	}
	return cutover_is_late(c) ? cutover_abort_late(c) : CUTOVER_WAIT;
}

/* ---- DRAIN ---- */

/* A delete that waits for the fuse is not in the target yet. After the switch,
 * its key would be live again. A write that lands after the switch could revive
 * a key that an application has deleted by then. */
static bool has_everything(const struct cutover *c)
{
	struct route_status st;

	if (!c->index.is_known || !route_has(c->live->route, c->st.index)) {
		return false;
	}
	agent_status(c->live, &st);
	return st.held_keys == 0 && !route_write_may_land(c->live->route);
}

/* Proceeds when the target has everything, and repeats if the source changes.
 */
static enum cutover_result await_target(struct cutover *c)
{
	if (c->quiet.heard) {
		return CUTOVER_REPEAT;
	}
	if (POINT_FAILS("cutover.drain")) {
		return cutover_abort(c, CUTOVER_FAILED,
				     "the source does not answer");
	}
	/* The client that contested a key may have stopped with the writers. */
	if (route_has_tried_contested(c->live->route, c->quiet.heard_ms) &&
	    has_everything(c)) {
		return CUTOVER_PROCEED;
	}
	if (cutover_is_late(c)) {
		return cutover_abort_late(c);
	}
	ask_index(c);
	return CUTOVER_WAIT;
}

void cutover_begin_drain(struct cutover *c)
{
	c->index.is_known = false;
	c->quiet.heard = false;
	/* Raising the counters may have begun before the last change. */
	cutover_reset_counters(c);
	if (c->live->route != NULL) {
		route_audit_parents(c->live->route);
	}
}

/* All of these must hold at the same time. */
enum cutover_result cutover_check_drain(struct cutover *c)
{
	enum cutover_result result = await_target(c);

	if (result == CUTOVER_PROCEED) {
		result = cutover_check_counters(c);
	}
	if (result == CUTOVER_PROCEED &&
	    !route_has_audited_parents(c->live->route)) {
		result =
		    cutover_is_late(c) ? cutover_abort_late(c) : CUTOVER_WAIT;
	}
	if (result == CUTOVER_PROCEED) {
		result = cutover_check_findings(c);
	}
	return result;
}

/* ---- SWITCH ---- */

/* Verified, and silent for long enough. */
static bool is_silent(const struct cutover *c)
{
	return c->st.step == CUTOVER_SWITCH && !c->quiet.heard &&
	       quiet_for_ms(c) >= c->st.order.quiet_ms;
}

void cutover_begin_silence(struct cutover *c)
{
	c->index.is_known = false;
}

/* Waiting for the others is no delay of the route's own. Afterwards the
 * source's index has to be read again. */
static void await_others(struct cutover *c)
{
	uint64_t now = cutover_now(c);

	c->st.took_ms[CUTOVER_SWITCH] += now - c->step_ms;
	c->step_ms = now;
	c->index.is_known = false;
}

enum cutover_result cutover_check_silence(struct cutover *c)
{
	enum cutover_result result;

	if (c->committed) {
		return CUTOVER_PROCEED; /* by another route of the group */
	}
	if (c->quiet.heard) {
		return CUTOVER_REPEAT;
	}
	if (cutover_servers_disagree(c)) {
		return cutover_refuse_servers(c);
	}
	if (!cutover_all(c, is_silent)) {
		if (is_silent(c)) {
			await_others(c);
		}
		return CUTOVER_WAIT;
	}
	result = await_target(c);
	if (result != CUTOVER_PROCEED) {
		return result;
	}
	if (!cutover_all(c, has_everything)) {
		return CUTOVER_WAIT;
	}
	cutover_commit_group(c);
	return CUTOVER_PROCEED;
}
