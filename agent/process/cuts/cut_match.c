/* cut_match.c: finds the cut rows that are about a route's two stores. Such a
 * row counts as a primary mark, whichever route has made the switch. */
#include <stdio.h>

#include "agent/process/agent_int.h"
#include "agent/route/identity/fingerprint.h"

/* ---- one cut row ---- */

enum cut_row_fit {
	FIT_NONE,
	FIT_SURE,
	FIT_IF_MOVED /* a store has a new address; see marks.proof */
};

/* Was the cut row made for a route from `source` to `target`? Only the route
 * that is named `owner` can claim it without having exactly its stores. */
static enum cut_row_fit fit_one_way(const struct agent_cut *cut,
				    const struct conf_route *conf,
				    const char *owner,
				    const struct store *source,
				    const struct store *target)
{
	bool is_own = strcmp(conf->name, owner) == 0;
	enum cut_row_fit fit = FIT_NONE;
	char *stores, *filters;
	struct slice saved;

	if (cut->row.stores == NULL) {
		return is_own ? FIT_SURE : FIT_NONE;
	}
	saved = slice_str(cut->row.stores);
	route_fingerprint(conf, source, target, &stores, &filters);
	if (fingerprint_same(saved, slice_str(stores))) {
		fit = FIT_SURE;
	} else if (is_own && state_cut_runs_back(&cut->row) &&
		   fingerprint_same_trees(saved, slice_str(stores))) {
		fit = FIT_IF_MOVED;
	}
	kv_free(stores);
	kv_free(filters);
	return fit;
}

/* Sets *side like agent_cut_matches. */
static enum cut_row_fit fit_of(const struct agent_cut *cut,
			       const struct conf_route *conf,
			       const struct marks *m, enum mark_side *side)
{
	const struct store *source = m->tree[MARK_SOURCE];
	const struct store *target = m->tree[MARK_TARGET];
	enum mark_side primary = cut->row.back ? MARK_SOURCE : MARK_TARGET;
	enum cut_row_fit fit;

	if (cut->row.stores != NULL &&
	    fingerprint_is_apart(cut->row.stores, source)) {
		return FIT_NONE;
	}
	if (!agent_cut_mark(cut).there) {
		return FIT_NONE;
	}
	/* The row's own direction comes first, even if it gives FIT_IF_MOVED
	 * and the other one FIT_SURE. The stores may have exchanged their
	 * addresses, and the route would then write in the old direction. */
	fit = fit_one_way(cut, conf, cut->name, source, target);
	if (fit != FIT_NONE) {
		*side = primary;
		return fit;
	}
	/* The direction of its way back. */
	fit = fit_one_way(cut, conf, cut->back, target, source);
	if (fit != FIT_NONE) {
		*side = mark_other(primary);
	}
	return fit;
}

bool agent_cut_matches(const struct agent_cut *cut,
		       const struct conf_route *conf, const struct marks *m,
		       enum mark_side *side)
{
	return fit_of(cut, conf, m, side) != FIT_NONE;
}

/* ---- cut rows from before a store was changed ---- */

/* Was it the cut row of a route of this name, before a store was changed? */
static bool is_former_of(const struct agent_cut *cut, const char *name)
{
	return state_cut_is_former(&cut->row) &&
	       strcmp(cut->former_of, name) == 0;
}

/* May it be a cut row of this route, from before a store got a new address? The
 * route may have been renamed in the same edit. `stores`: its fingerprint. */
static bool may_be_of_route(struct agent *a, const struct agent_cut *cut,
			    const char *name, struct slice stores)
{
	struct slice saved;

	if (cut->row.stores == NULL || agent_find(a, cut->name) != NULL) {
		return false;
	}
	saved = slice_str(cut->row.stores);
	if (is_former_of(cut, name)) {
		return fingerprint_same_side(saved, stores, "source");
	}
	return fingerprint_one_has_moved(saved, stores);
}

static bool makes_target_primary(const struct state_cut *row)
{
	return row->cut_ms != 0 && !row->back && row->finished_ms == 0;
}

/* Sets m->from to the cut row's source, unless that is the route's. */
static void name_other_source(const struct agent_cut *cut, const char *stores,
			      struct mark *m)
{
	char *uri;

	if (fingerprint_same_side(slice_str(cut->row.stores), slice_str(stores),
				  "source")) {
		return;
	}
	uri = fingerprint_uri(cut->row.stores, "source");
	(void)snprintf(m->from, sizeof m->from, "%s", uri);
	kv_free(uri);
}

/* Sets marks.former, if the newest such cut row makes the target primary. */
static void find_former(struct agent_marks *at, const struct conf_route *conf)
{
	const struct agent_cut *newest = NULL;
	char *stores, *filters;
	struct mark former;

	route_fingerprint(conf, at->marks.tree[MARK_SOURCE],
			  at->marks.tree[MARK_TARGET], &stores, &filters);
	for (const struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(at->agent, cut)) != NULL;) {
		bool is_newer = newest == NULL ||
				cut->row.generation >= newest->row.generation;

		if (is_newer && may_be_of_route(at->agent, cut, conf->name,
						slice_str(stores))) {
			newest = cut;
		}
	}
	if (newest != NULL && makes_target_primary(&newest->row)) {
		former = agent_cut_mark(newest);
		former.is_of_other_route = !is_former_of(newest, conf->name);
		name_other_source(newest, stores, &former);
		marks_note_former(&at->marks, &former);
	}
	kv_free(stores);
	kv_free(filters);
}

/* ---- the best cut row of each route ---- */

/* Is `cut` to be preferred to `best`, which may be NULL? Rows of one generation
 * record the same switch. The route's own must win then, or its keeper would
 * follow that switch again and again. But switches without a mark all have
 * generation 0, and only their time tells them apart. */
static bool is_better(const struct agent_marks *at, const struct agent_cut *cut,
		      const struct agent_cut *best)
{
	bool is_own = strcmp(cut->name, at->marks.route) == 0;
	struct mark m = agent_cut_mark(cut), other;

	if (best == NULL) {
		return true;
	}
	other = agent_cut_mark(best);
	if (m.generation != other.generation) {
		return m.generation > other.generation;
	}
	if (m.generation != 0 &&
	    (is_own || strcmp(best->name, at->marks.route) == 0)) {
		return is_own;
	}
	if (m.time_ms != other.time_ms) {
		return m.time_ms > other.time_ms;
	}
	return is_own;
}

void agent_marks_update(struct agent_marks *at, const struct conf_route *conf)
{
	const struct agent_cut *best = NULL;
	enum mark_side side, primary = MARK_TARGET;
	struct mark newest = {0};
	bool needs_proof = false;

	PRE(at->agent != NULL);
	for (struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(at->agent, cut)) != NULL;) {
		enum cut_row_fit fit = fit_of(cut, conf, &at->marks, &side);

		needs_proof = needs_proof || fit == FIT_IF_MOVED;
		if (fit != FIT_NONE && is_better(at, cut, best)) {
			best = cut;
			newest = agent_cut_mark(cut);
			primary = side;
		}
	}
	at->best_cut = best;
	at->marks.cut_row_needs_proof = needs_proof;
	at->marks.cut_row[primary] = newest;
	at->marks.cut_row[mark_other(primary)] = (struct mark){0};
	if (agent_next_cut(at->agent, NULL) != NULL) {
		find_former(at, conf);
		agent_find_handover(at, conf);
	}
}

/* `stores`: of the cut row. Without them, it goes by the route's name. */
static bool may_concern(const struct agent_cut *cut, const char *stores,
			const struct agent_route *r)
{
	if (stores == NULL) {
		return strcmp(r->conf.name, cut->name) == 0 ||
		       strcmp(r->conf.name, cut->back) == 0;
	}
	return !fingerprint_is_apart(stores, r->at.marks.tree[MARK_SOURCE]);
}

void agent_update_handovers(const struct agent_route *added)
{
	struct agent *a = added->agent;
	const struct agent_cut *cut = agent_find_cut_row(a, added->conf.name);

	if (cut == NULL || cut->row.stores == NULL) {
		return;
	}
	for (struct agent_route *r = NULL; (r = agent_next(a, r)) != NULL;) {
		if (r->at.agent != NULL &&
		    may_concern(cut, cut->row.stores, r)) {
			agent_find_handover(&r->at, &r->conf);
		}
	}
}

void agent_replace_cut_row(struct agent *a, struct agent_cut *cut,
			   const struct state_cut *row)
{
	char *old_stores = (char *)cut->row.stores;

	cut->row = *row;
	cut->row.discard = "";
	cut->row.with = NULL;
	cut->row.former_of = cut->former_of;
	cut->row.stores = row->stores == NULL ? NULL : kv_strdup(row->stores);
	cut->forgotten = false;
	for (struct agent_route *r = NULL; (r = agent_next(a, r)) != NULL;) {
		if (r->at.agent == NULL) {
			continue;
		}
		if (may_concern(cut, old_stores, r) ||
		    may_concern(cut, cut->row.stores, r)) {
			agent_marks_update(&r->at, &r->conf);
		}
	}
	kv_free(old_stores);
}
