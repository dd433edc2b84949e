/* failover_all.c: the stages by which `failover --all` skips a route that would
 * need --force. It finds that out early, so that a healthy route keeps its
 * leader, and its target is not read. A named route passes them all. */
#include "agent/cutover/cutover_int.h"
#include "state/summary.h"
#include "store/base/text/shell_word.h"

/* How long the new store is retried while the old one answers. */
#define RETRY_MS 1500

static const char *old_side(const struct cutover *c)
{
	return c->st.order.back ? "target" : "source";
}

static const char *new_side(const struct cutover *c)
{
	return c->st.order.back ? "source" : "target";
}

static enum cutover_result skip(struct cutover *c, const char *side,
				const char *why)
{
	c->st.is_skipped = true;
	return cutover_abort(c, CUTOVER_ABORTED, "the %s %s", side, why);
}

static bool is_held_here(const struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->st.from);
	struct route_status st;

	if (r == NULL) {
		return false;
	}
	agent_status(r, &st);
	return st.phase == ROUTE_HELD;
}

/* ---- the marks ---- */

/* A route that leads into the lost site has lost only its mirror, unless it has
 * switched to that site. */
static enum cutover_result skip_inbound(struct cutover *c, const char *error)
{
	struct primary_status now;
	bool has_switched = primary_status_of(
	    &agent_find_cut_row(c->agent, c->name)->row, &now);

	c->st.old_answers = true;
	c->st.is_skipped = true;
	if (has_switched && now.side == MARK_TARGET && !c->st.order.back) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "its target is primary, and does not answer; if it is "
		    "lost, run kvmirror failover %s --back%s",
		    ROUTE_WORD(c->name), c->options);
	}
	return cutover_abort(c, CUTOVER_ABORTED, "the %s still answers; %s",
			     old_side(c), error);
}

/* Why only the old store answers, or NULL. */
static const char *why_inbound(const struct cutover *c)
{
	const struct keeper_ask *q = &c->keeper.ask;
	uint64_t waited_ms = cutover_now(c) - c->stage_ms;

	if (waited_ms >= KEEPER_SILENT_MS &&
	    keeper_has_heard_only_old(c->agent, c->name, q)) {
		return c->st.order.back ? "the source does not"
					: "the target does not";
	}
	if (!q->old_answers) {
		return NULL;
	}
	if (q->err.status != KV_OK) {
		return q->err.text;
	}
	if (q->retrying[0] != '\0' && waited_ms >= RETRY_MS) {
		return q->retrying;
	}
	return NULL;
}

enum cutover_result failover_all_check_marks(struct cutover *c)
{
	const char *why = c->st.order.is_for_all ? why_inbound(c) : NULL;

	if (why != NULL && !is_held_here(c)) {
		return skip_inbound(c, why);
	}
	return scope_is_empty(&c->scope) ? cutover_check_marks(c)
					 : CUTOVER_WAIT;
}

/* Do the applications use the new store already, other than by a failover? The
 * advice for a rehearsal would undo such a switch. A failover is not skipped,
 * so that the command can be repeated. */
static bool has_nothing_to_move(const struct cutover *c)
{
	struct primary_status now;

	if (!primary_status_of(&agent_find_cut_row(c->agent, c->name)->row,
			       &now)) {
		return c->st.order.back;
	}
	return now.side == cutover_side(c) && now.way != MARK_WAITING;
}

enum cutover_result failover_all_check_primary(struct cutover *c)
{
	if (c->st.order.is_for_all && has_nothing_to_move(c)) {
		return skip(c, new_side(c), "is primary already");
	}
	return CUTOVER_PROCEED;
}

/* ---- a route that another agent leads ---- */

static void journal_work(void *ctx)
{
	struct cutover *c = ctx;
	struct state_summary *s = NULL;
	struct arena arena = {0};

	if (state_summary_of(c->agent->state, c->st.from, &arena, &s, NULL) ==
		KV_OK &&
	    s != NULL) {
		c->all.runs_elsewhere =
		    s->held == 0 &&
		    s->checkpoint.doubt.cause == STATE_DOUBT_NONE &&
		    strcmp(s->live.phase, route_phase_name(ROUTE_HELD)) != 0;
	}
	arena_free(&arena);
}

static void journal_cb(struct lead_read *q)
{
	struct cutover_all *all = kv_container_of(q, struct cutover_all, read);

	all->has_journal = q->err.status == KV_OK;
	(void)scope_end(&all->reading);
}

/* If the old store answers, only a held route fails over. The journal shows a
 * hold without a change of leader. */
void failover_all_begin_journal(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->st.from);

	if (!c->st.order.is_for_all || !cutover_old_is_alive(&c->st)) {
		return;
	}
	if (r == NULL || agent_lead(r) == NULL || agent_leads(r)) {
		return;
	}
	c->all.read.done = journal_cb;
	scope_begin(&c->scope, &c->all.reading, NULL, NULL);
	lead_read(agent_lead(r), &c->all.read);
}

enum cutover_result failover_all_check_journal(struct cutover *c)
{
	if (c->all.has_journal) {
		c->all.has_journal = false;
		cutover_begin_job(c, journal_work);
		return CUTOVER_WAIT;
	}
	if (c->all.runs_elsewhere) {
		return skip(c, old_side(c), "still answers");
	}
	return CUTOVER_PROCEED;
}

/* ---- what a single failover refuses ---- */

enum cutover_result failover_all_check_force(struct cutover *c)
{
	if (!c->st.order.is_for_all) {
		return CUTOVER_PROCEED;
	}
	if (c->st.needs_force) {
		return skip(c, old_side(c), "still answers");
	}
	if (c->st.damage[0] == '\0') {
		return CUTOVER_PROCEED;
	}
	if (!c->st.count.is_done) { /* another attempt may succeed */
		return cutover_abort(c, CUTOVER_FAILED, "the %s %s",
				     new_side(c), c->st.damage);
	}
	return skip(c, new_side(c), c->st.damage);
}
