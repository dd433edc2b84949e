/* failover.c: the stages of a failover and of --forget. Neither needs a running
 * route, or changes the applications' keys. */
#include <stdio.h>

#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"
#include "agent/rules/switch/doubt.h"
#include "agent/upkeep/parents/counters.h"
#include "state/summary.h"
#include "store/base/text/shell_word.h"

static const struct state_cut *cut_row_of(const struct cutover *c)
{
	return &agent_find_cut_row(c->agent, c->name)->row;
}

/* With `ha`, takes the lead of the route that the switch ends. That stops its
 * writes everywhere, and brings its state up to date. */
static enum cutover_result await_lead(struct cutover *c, struct agent_route *r)
{
	const struct cutover_order *o = &c->st.order;
	struct kv_err err = {0};
	int status;

	if (r == NULL || cutover_now(c) - c->stage_ms >= CUTOVER_LEAD_MS) {
		return CUTOVER_PROCEED;
	}
	if (o->kind == CUTOVER_FAILOVER && !o->force &&
	    agent_check_fit(r, &err) != KV_OK) {
		return cutover_fail(c, &err);
	}
	if (o->kind == CUTOVER_FAILOVER && !o->dry_run) {
		status = agent_seize_lead(r, &err);
	} else {
		status = agent_ask_for_lead(r, false, &err);
	}
	if (status == KV_REFUSED) {
		return cutover_fail(c, &err);
	}
	return status == KV_CANNOT_LOCK ? CUTOVER_WAIT : CUTOVER_PROCEED;
}

/* ---- is the failover allowed? ---- */

/* The store is primary already, but its counters may still be behind. */
static enum cutover_result repeat_failover(struct cutover *c)
{
	(void)snprintf(c->st.reason, sizeof c->st.reason,
		       "route %s has failed over already", c->name);
	c->failover.repeats = true;
	return CUTOVER_PROCEED;
}

/* The marks are read, and the cut row is up to date. */
static enum cutover_result check_direction(struct cutover *c)
{
	bool back = c->st.order.back;
	struct primary_status now;
	bool has_switched = primary_status_of(cut_row_of(c), &now);
	/* Until the first switch, the source is. */
	bool is_primary = has_switched ? now.side == cutover_side(c) : back;

	/* The other store may have taken over since, under another name. */
	if (rejoin_is_in_doubt(c, mark_other(cutover_side(c)))) {
		is_primary = false;
	}
	if (has_switched && is_primary && now.way == MARK_WAITING) {
		return repeat_failover(c);
	}
	if (now.way == MARK_FINISHED && !(back && c->st.order.force)) {
		struct kv_err err = {0};

		(void)cutover_refuse(c->agent, c->name, CUTOVER_FINISHED, &err);
		return cutover_fail(c, &err);
	}
	/* A store that does not answer may have a newer mark, which only a new
	 * switch outranks. */
	if (is_primary && c->st.old_answers) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s of route %s is primary already; if it is "
		    "dead, run kvmirror failover %s%s%s",
		    back ? "source" : "target", c->name, ROUTE_WORD(c->name),
		    back ? "" : " --back", c->options);
	}
	if (now.way == MARK_WAITING && !c->st.order.force) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s has not rejoined since the last failover, and "
		    "lacks all changes since then; `kvmirror status %s%s` "
		    "shows how to mirror again, and --force makes it primary "
		    "anyway",
		    back ? "source" : "target", ROUTE_WORD(c->name),
		    c->options);
	}
	c->st.was_primary = is_primary;
	c->st.was_mirror = back ? state_cut_runs_back(cut_row_of(c))
				: cut_row_of(c)->cut_ms == 0;
	return CUTOVER_PROCEED;
}

enum cutover_result failover_check_cut_row(struct cutover *c)
{
	enum cutover_result result = check_direction(c);

	/* --all skips what needs --force. Trouble with the lead is a refusal.
	 */
	c->st.is_skipped =
	    c->st.order.is_for_all && c->ending == CUTOVER_ABORTED;
	if (result != CUTOVER_PROCEED || c->failover.repeats) {
		return result;
	}
	return await_lead(c, agent_find(c->agent, c->st.from));
}

enum cutover_result failover_check_force(struct cutover *c)
{
	if (c->st.order.force) {
		return CUTOVER_PROCEED;
	}
	if (c->st.damage[0] != '\0') {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s %s; use --force to make it primary anyway",
		    c->st.order.back ? "source" : "target", c->st.damage);
	}
	if (c->st.needs_force && !c->st.old_answers) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s still answers, so a failover needs --force: %s",
		    c->st.order.back ? "target" : "source", c->st.old_refusal);
	}
	/* A cutover would begin with a first copy, over newer values. */
	if (c->st.needs_force && !c->st.facts.known && c->agent->p.idle) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s still answers: no state file shows whether it has "
		    "lost data; if it has, use --force before you start an "
		    "agent; if it is intact, start one and run `kvmirror "
		    "cutover %s%s%s`",
		    c->st.order.back ? "target" : "source", ROUTE_WORD(c->name),
		    c->st.order.back ? " --back" : "", c->options);
	}
	if (c->st.needs_force) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the %s still answers: `kvmirror cutover %s%s%s` switches "
		    "without losing a change; use --force to fail over anyway",
		    c->st.order.back ? "target" : "source", ROUTE_WORD(c->name),
		    c->st.order.back ? " --back" : "", c->options);
	}
	return CUTOVER_PROCEED;
}

static enum cutover_result refuse_rival(struct cutover *c)
{
	const char *name = c->st.order.rival;
	const struct agent_route *r = agent_find(c->agent, c->name);
	const struct agent_route *rival = agent_find(c->agent, name);
	enum source_sharing sharing = SHARING_RIVAL;

	if (r != NULL && rival != NULL) {
		sharing = route_relation_of(r, rival).sharing;
	}
	if (sharing == SHARING_TWIN) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "route %s has the same source and target, so neither can "
		    "rejoin until you merge them; `kvmirror failover %s%s` "
		    "switches both",
		    name, ROUTE_WORD(c->name), c->options);
	}
	if (sharing == SHARING_SPLIT) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "route %s reads other keys of the same prefix, so only one "
		    "can rejoin at a time; fail over each by itself: kvmirror "
		    "failover %s%s",
		    name, ROUTE_WORD(c->name), c->options);
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "its source overlaps that of route %s, which would make "
	    "two primaries; name only one of them",
	    name);
}

enum cutover_result failover_check_rival(struct cutover *c)
{
	const struct cutover_order *o = &c->st.order;
	const char *other = c->keeper.ask.other_primary;

	if (o->force || c->failover.repeats || c->st.was_primary) {
		return CUTOVER_PROCEED;
	}
	if (o->is_for_all && other[0] != '\0') {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the old store has already handed over to %s, so this "
		    "would make two primaries",
		    other);
	}
	/* Routes that return to one source make one primary. */
	if (o->rival[0] != '\0' && !o->back) {
		return refuse_rival(c);
	}
	return CUTOVER_PROCEED;
}

/* ---- what the state knows of the new primary ---- */

/* These entries of the quarantine are no keys. */
static int list_counters(struct state *st, const struct state_summary *s,
			 struct arena *arena, struct failover_facts *f,
			 struct kv_err *err)
{
	struct state_quarantined *rows;
	size_t n;
	int status = state_quarantine_by_cause(
	    st, s->route, STATE_CAUSE_COUNTER, arena, &rows, &n, err);

	if (status == KV_OK && n > 0) {
		char *text = counters_describe_behind(
		    n, listing_parent_of(rows->key), rows->source_index);

		(void)snprintf(f->counters_behind, sizeof f->counters_behind,
			       "%s", text);
		kv_free(text);
		f->quarantined.n -= KV_MIN(n, f->quarantined.n);
	}
	return status;
}

static int list_facts(struct state *st, const struct state_summary *s,
		      struct arena *arena, struct failover_facts *f,
		      struct kv_err *err)
{
	struct state_quarantined *quarantined;
	struct state_held *held;
	size_t n;
	int status = state_held_page(st, s->route, slice_str(""),
				     CUTOVER_LISTED, arena, &held, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		cutover_add_key(&f->held, held[i].key, NULL);
	}
	if (status == KV_OK) {
		status = state_quarantine_page(st, s->route, slice_str(""),
					       CUTOVER_LISTED, arena,
					       &quarantined, &n, err);
	}
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (quarantined[i].cause != STATE_CAUSE_COUNTER) {
			cutover_add_key(&f->quarantined, quarantined[i].key,
					NULL);
		}
	}
	f->held.n = s->held;
	f->quarantined.n = s->quarantine;
	return status == KV_OK ? list_counters(st, s, arena, f, err) : status;
}

/* A damaged state must not prevent a failover: then less is known. */
static void facts_work(void *ctx)
{
	struct cutover *c = ctx;
	struct failover_facts *f = &c->failover.facts;
	struct state *st = c->agent->state;
	struct state_summary *s = NULL;
	struct arena arena = {0};

	if (state_summary_of(st, c->st.from, &arena, &s, NULL) == KV_OK &&
	    s != NULL && list_facts(st, s, &arena, f, NULL) == KV_OK) {
		const struct state_checkpoint *cp = &s->checkpoint;

		c->failover.ledger = s->route;
		c->failover.is_seeded = s->checkpoint.index != 0;
		c->failover.saved.dropped = cp->dropped;
		c->failover.saved.left_out = s->live.left_out;
		memcpy(c->failover.saved.left_out_text, s->live.left_out_text,
		       sizeof s->live.left_out_text);
		f->known = true;
		f->is_in_doubt = cp->doubt.cause != STATE_DOUBT_NONE;
		f->source_went_back = doubt_is_of_source(&cp->doubt) ||
				      (s->held > 0 && cp->hold.replaced != 0);
		f->doubts_first_copy =
		    doubt_is_of_first_copy(cp) && cp->doubt.hold != 0;
		f->lacks = cp->doubt.target_lacks;
		f->hold_has_saved = s->held > 0 && cp->hold.saved > 0;
		/* The index of such a source says nothing about the keys that
		 * are held. */
		f->index = f->source_went_back ? 0 : cp->index;
		f->ms =
		    s->live.wall_ms - KV_MIN(s->live.lag_ms, s->live.wall_ms);
	}
	arena_free(&arena);
}

/* A store that has yet to rejoin mirrors nothing. Any ledger of it was kept for
 * --forget, or is what an interrupted rejoin has left in the journal. Nor does
 * a ledger describe a store that applications have written to since. */
static bool promotes_mirror(const struct cutover *c)
{
	return !c->st.was_primary && !cut_row_of(c)->waiting &&
	       cut_row_of(c)->finished_ms == 0;
}

void failover_begin_facts(struct cutover *c)
{
	if (!c->failover.repeats && promotes_mirror(c)) {
		failover_note_primary(c);
		cutover_begin_job(c, facts_work);
	}
}

enum cutover_result failover_check_facts(struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	struct failover_facts *f = &c->st.facts;
	struct route_status now = {0};
	bool is_held;

	if (c->failover.repeats) {
		c->failover.is_forced =
		    cutover_wait_reason(c->agent, c->name) ==
		    WAIT_FORCED_FAILOVER;
		return CUTOVER_PROCEED;
	}
	*f = c->failover.facts;
	c->failover.facts = (struct failover_facts){0};
	/* A route that runs is further than the state file says. */
	if (live != NULL && agent_state_number(live) != 0) {
		agent_status(live, &now);
		f->index = f->index == 0 ? 0 : KV_MAX(f->index, now.applied);
		f->ms = sched_wall(agent_sched(c->agent)) - now.lag_ms;
	}
	if (f->index == 0) {
		f->ms = 0;
	}
	c->st.index = f->index;
	is_held = f->held.n > 0 || f->is_in_doubt || now.phase == ROUTE_HELD;
	c->st.needs_force = cutover_old_is_alive(&c->st) && !is_held;
	c->failover.is_forced = c->st.needs_force && promotes_mirror(c);
	return CUTOVER_PROCEED;
}

/* ---- the switch ---- */

/* An old store that does not answer may have a newer mark. A repeated failover
 * settles that with a new generation. */
static bool needs_mark(const struct cutover *c)
{
	return !c->failover.repeats || !c->st.old_answers;
}

void failover_begin_switch(struct cutover *c)
{
	struct mark mark = {.way = MARK_WAITING,
			    .index = c->st.index,
			    .is_forced = c->failover.is_forced};

	if (!needs_mark(c)) {
		return;
	}
	if (c->failover.repeats) {
		struct mark before = agent_row_mark(cut_row_of(c));

		mark.time_ms = before.time_ms;
		mark.index = before.index;
	}
	cutover_commit(c, &mark);
	cutover_send(c);
}

enum cutover_result failover_check_switch(struct cutover *c)
{
	return needs_mark(c) ? cutover_take_switch(c) : CUTOVER_PROCEED;
}

/* ---- forget ---- */

enum cutover_result forget_await_lead(struct cutover *c)
{
	return await_lead(c, agent_find_running(c->agent, c->name));
}

void forget_begin_switch(struct cutover *c)
{
	cutover_commit(c, NULL);
	cutover_send(c);
}
