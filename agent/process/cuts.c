/* cuts.c: the agent's copy of the cut rows, which describe switches. The
 * keepers of agent/cutover change them.
 *
 *   state file --agent_load_cuts--> a->cuts
 *        a route of the configuration that is cut: agent_add opens nothing
 *        its way back: agent_add_ways_back puts it into the configuration
 *        any route between the same stores: the cut row counts as a mark
 */
#include <inttypes.h>
#include <stdio.h>

#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"
#include "agent/route/fingerprint.h"
#include "state/summary.h"
#include "store/base/log.h"

struct agent_cut *agent_next_cut(struct agent *a, const struct agent_cut *cut)
{
	struct list *next = cut == NULL ? a->cuts.next : cut->link.next;

	return next == &a->cuts ? NULL
				: kv_container_of(next, struct agent_cut, link);
}

static struct agent_cut *find_cut_row(struct agent *a, struct slice name)
{
	struct list *list = bucket_of(&a->cut_names, name);

	for (struct list *l = list->next; l != list; l = l->next) {
		struct agent_cut *cut =
		    kv_container_of(l, struct agent_cut, by_name);

		if (slice_eq(slice_str(cut->name), name)) {
			return cut;
		}
	}
	return NULL;
}

struct agent_cut *agent_find_cut_row(struct agent *a, const char *name)
{
	return find_cut_row(a, slice_str(name));
}

struct agent_cut *agent_find_cut(struct agent *a, const char *name)
{
	struct agent_cut *cut = agent_find_cut_row(a, name);

	return cut != NULL && cut->row.cut_ms != 0 ? cut : NULL;
}

const char *agent_base_name(struct agent *a, const char *name)
{
	const char *dash = strrchr(name, '-');
	const struct agent_cut *cut =
	    dash == NULL
		? NULL
		: find_cut_row(a, slice_of(name, (size_t)(dash - name)));

	return cut != NULL && state_cut_runs_back(&cut->row) &&
		       strcmp(cut->back, name) == 0
		   ? cut->name
		   : name;
}

bool agent_is_way_back(struct agent *a, const char *name)
{
	return agent_base_name(a, name) != name;
}

struct agent_route *agent_way_back(const struct agent_route *r)
{
	const struct agent_cut *cut = agent_find_cut(r->agent, r->conf.name);

	return cut != NULL && state_cut_runs_back(&cut->row)
		   ? agent_find(r->agent, cut->back)
		   : NULL;
}

struct agent_route *agent_find_running(struct agent *a, const char *name)
{
	struct agent_route *r = name == NULL ? NULL : agent_find(a, name);

	return r != NULL && agent_way_back(r) != NULL ? agent_way_back(r) : r;
}

/* A failover would have given the cut row a new generation. */
bool agent_cut_is_stopped_by_edit(const struct agent_cut *cut)
{
	return cut->row.waiting && cut->running_generation != 0 &&
	       cut->row.generation == cut->running_generation;
}

static enum way_back_state way_of(const struct state_cut *row)
{
	if (state_cut_is_forgotten(row)) {
		return MARK_FORGOTTEN;
	}
	if (row->finished_ms != 0) {
		return MARK_FINISHED;
	}
	return row->waiting ? MARK_WAITING : MARK_RUNNING;
}

struct mark agent_row_mark(const struct state_cut *row)
{
	uint64_t time_ms = row->cut_ms != 0 ? row->cut_ms : row->generation;

	return (struct mark){.there = time_ms != 0,
			     .generation = row->generation,
			     .time_ms = time_ms,
			     .index = row->source_index,
			     .way = way_of(row),
			     .by = "a record in the state file"};
}

struct mark agent_cut_mark(const struct agent_cut *cut)
{
	struct mark mark = agent_row_mark(&cut->row);

	mark.there = mark.there && !cut->forgotten;
	return mark;
}

int agent_check_cut(struct agent *a, const struct conf_route *conf,
		    struct kv_err *err)
{
	if (conf->cut == CONF_CUT_NO || agent_find_cut(a, conf->name) != NULL) {
		return KV_OK;
	}
	return kv_fail(err, KV_DENIED,
		       "nothing is written: the configuration says 'cut: yes', "
		       "but the state file has no record of a cutover. If you "
		       "switched back with --back, remove that line. If the "
		       "state file was lost, stop kvmirror and restore the "
		       "file, or remove the line and swap source and target");
}

bool agent_has_reverse(const struct agent_route *r, const struct store *source,
		       const struct store *target)
{
	struct tree_walk w = trees_walk(&r->end, TREE_READERS);
	struct agent_route *o;

	while ((o = agent_next_near(&w)) != NULL) {
		if (o != r && !o->cut &&
		    !agent_is_way_back(r->agent, o->conf.name) &&
		    store_is_named(source, o->conf.target) &&
		    store_is_named(target, o->conf.source)) {
			return true;
		}
	}
	return false;
}

/* ---- cut rows as marks ---- */

static int open_marks(struct marks *m, enum mark_side side, struct kv_err *err)
{
	struct agent *a = kv_container_of(m, struct agent_marks, marks)->agent;
	char *uri = marks_uri(m->tree[side], m->meta);
	int status = sources_get(&a->sources, a->p.registry, a->p.sched, uri, 0,
				 &m->store[side], err);

	kv_free(uri);
	return status;
}

static const struct store *find_alias(const struct marks *m,
				      enum mark_side side)
{
	struct agent *a = kv_container_of(m, struct agent_marks, marks)->agent;
	const struct agent_route *r = agent_find_running(a, m->route);

	if (r == NULL || r->source == NULL ||
	    !store_same_tree(r->source, m->tree[side])) {
		return NULL;
	}
	return fitness_source_alias(r);
}

void agent_marks_init(struct agent_marks *at, struct agent *a,
		      const struct conf_route *conf, const struct store *source,
		      const struct store *target)
{
	*at = (struct agent_marks){
	    .agent = a,
	    .marks = {.route = agent_base_name(a, conf->name),
		      .meta = conf->meta_prefix,
		      .conf = conf,
		      .sched = a->p.sched,
		      .polls = &a->mark_polls,
		      .all_dirs = &a->mark_dirs,
		      .tree = {source, target},
		      .open = open_marks,
		      .find_alias = find_alias}};
}

void agent_marks_close(struct agent_marks *at)
{
	marks_release(&at->marks);
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		if (at->marks.store[side] != NULL) {
			sources_put(&at->agent->sources, at->marks.store[side],
				    NULL, NULL);
		}
	}
	*at = (struct agent_marks){0};
}

enum cut_row_fit {
	FIT_NONE,
	FIT_SURE,
	FIT_IF_MOVED /* a store has a new address; see marks.proof */
};

/* `turned`: the route runs in the direction of the cut row's way back. */
static enum cut_row_fit fit_one_way(const struct agent_cut *cut,
				    const struct conf_route *conf,
				    const struct marks *m, bool turned)
{
	bool is_own = strcmp(conf->name, turned ? cut->back : cut->name) == 0;
	enum cut_row_fit fit = FIT_NONE;
	char *stores, *filters;
	struct slice saved;

	if (cut->row.stores == NULL) {
		return is_own ? FIT_SURE : FIT_NONE;
	}
	saved = slice_str(cut->row.stores);
	route_fingerprint(conf, m->tree[turned], m->tree[!turned], &stores,
			  &filters);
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
	if (cut->row.stores != NULL &&
	    fingerprint_is_apart(cut->row.stores, m->tree[MARK_SOURCE])) {
		return FIT_NONE;
	}
	for (int turned = 0; agent_cut_mark(cut).there && turned <= 1;
	     turned++) {
		enum cut_row_fit fit = fit_one_way(cut, conf, m, turned == 1);

		if (fit != FIT_NONE) {
			*side = cut->row.back == (turned == 0) ? MARK_SOURCE
							       : MARK_TARGET;
			return fit;
		}
	}
	return FIT_NONE;
}

bool agent_cut_matches(const struct agent_cut *cut,
		       const struct conf_route *conf, const struct marks *m,
		       enum mark_side *side)
{
	return fit_of(cut, conf, m, side) != FIT_NONE;
}

/* Is the cut row `m` of `cut` to be preferred to `best`? Cut rows of schema 8
 * all have generation 0. */
static bool is_better(const struct agent_marks *at, const struct agent_cut *cut,
		      const struct mark *m, const struct mark *best)
{
	if (m->generation != best->generation) {
		return m->generation > best->generation;
	}
	if (m->time_ms != best->time_ms) {
		return m->time_ms > best->time_ms;
	}
	return strcmp(cut->name, at->marks.route) == 0;
}

static bool is_former(const struct agent_cut *cut)
{
	return strstr(cut->name, STATE_CUT_FORMER) != NULL;
}

/* Was it the cut row of a route of this name, before a store was changed? */
static bool is_former_of(const struct agent_cut *cut, const char *name)
{
	size_t n = strlen(name);

	return strncmp(cut->name, name, n) == 0 &&
	       strncmp(cut->name + n, STATE_CUT_FORMER,
		       strlen(STATE_CUT_FORMER)) == 0;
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

void agent_marks_update(struct agent_marks *at, const struct conf_route *conf)
{
	const struct agent_cut *best = NULL;
	enum mark_side side, primary = MARK_TARGET;
	struct mark newest = {0};
	bool needs_proof = false;

	PRE(at->agent != NULL);
	for (struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(at->agent, cut)) != NULL;) {
		struct mark m = agent_cut_mark(cut);
		enum cut_row_fit fit = fit_of(cut, conf, &at->marks, &side);

		needs_proof = needs_proof || fit == FIT_IF_MOVED;
		if (fit != FIT_NONE && is_better(at, cut, &m, &newest)) {
			best = cut;
			newest = m;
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

void agent_replace_cut_row(struct agent *a, struct agent_cut *cut,
			   const struct state_cut *row)
{
	char *old_stores = (char *)cut->row.stores;

	cut->row = *row;
	cut->row.discard = "";
	cut->row.with = NULL;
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

/* ---- loading ---- */

struct agent_cut *agent_need_cut(struct agent *a, const char *name)
{
	struct agent_cut *cut = agent_find_cut_row(a, name);

	if (cut != NULL) {
		return cut;
	}
	cut = kv_calloc(1, sizeof *cut);
	list_init(&cut->link);
	list_push_back(&a->cuts, &cut->link);
	list_init(&cut->by_name);
	list_push_back(bucket_of(&a->cut_names, slice_str(name)),
		       &cut->by_name);
	cut->name = kv_strdup(name);
	cut->back = kv_asprintf("%s-back", name);
	cut->row = (struct state_cut){.name = cut->name, .discard = ""};
	return cut;
}

struct agent_cut *agent_copy_to_former(struct agent *a,
				       const struct agent_cut *cut)
{
	char *name = kv_asprintf("%s" STATE_CUT_FORMER "%" PRIu64, cut->name,
				 agent_cut_mark(cut).generation);
	struct agent_cut *copy = agent_need_cut(a, name);

	PRE(cut->row.stores != NULL && copy != cut);
	kv_free(name);
	kv_free((char *)copy->row.stores);
	copy->row = cut->row;
	copy->row.name = copy->name;
	copy->row.stores = kv_strdup(cut->row.stores);
	return copy;
}

void agent_clear_cuts(struct agent *a)
{
	struct agent_cut *cut;

	while ((cut = agent_next_cut(a, NULL)) != NULL) {
		list_remove(&cut->link);
		list_remove(&cut->by_name);
		kv_free((char *)cut->row.stores);
		kv_free(cut->name);
		kv_free(cut->back);
		kv_free(cut);
	}
}

/* A cut row of schema 8 does not name its stores, but the route's ledger does.
 */
static const char *stores_of_ledger(struct agent *a, const char *name,
				    struct arena *arena)
{
	struct state_summary *route;
	int status = state_summary_of(a->state, name, arena, &route, NULL);

	/* Damage stops its own route. The stores were read. */
	return (status == KV_OK || status == KV_BROKEN) && route != NULL
		   ? route->stores
		   : "";
}

/* Takes over a row of the state. */
static int load_cut(struct agent *a, const struct state_cut *row,
		    struct arena *arena, struct kv_err *err)
{
	const char *stores = row->stores;
	struct agent_cut *cut;
	int status = KV_OK;

	if (row->discard[0] != '\0' && (a->p.state_flags & STATE_READ) == 0) {
		agent_need_cut(a, row->name)->was_interrupted = true;
		status = state_cut_discard(a->state, row->name, "",
					   row->discard, err);
		status =
		    status == KV_OK ? state_cut_sweep(a->state, err) : status;
	}
	if (status != KV_OK || (row->cut_ms == 0 && row->generation == 0)) {
		return status;
	}
	stores =
	    stores[0] == '\0' ? stores_of_ledger(a, row->name, arena) : stores;
	cut = agent_need_cut(a, row->name);
	cut->row = *row;
	cut->row.name = cut->name;
	cut->row.discard = "";
	cut->row.stores = stores[0] == '\0' ? NULL : kv_strdup(stores);
	return KV_OK;
}

int agent_load_cuts(struct agent *a, struct kv_err *err)
{
	struct state_cut *rows;
	struct arena arena;
	size_t n;
	int status;

	arena_init(&arena);
	status = state_cuts_load(a->state, &arena, &rows, &n, err);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		status = load_cut(a, &rows[i], &arena, err);
	}
	arena_free(&arena);
	return status;
}

int agent_add_ways_back(struct agent *a, struct conf *conf, struct kv_err *err)
{
	int status = KV_OK;

	for (struct agent_cut *cut = NULL;
	     status == KV_OK && (cut = agent_next_cut(a, cut)) != NULL;) {
		bool configured = conf_find_route(conf, cut->name) != NULL;

		if (state_cut_runs_back(&cut->row) && configured) {
			status = conf_add_way_back(conf, cut->name, err);
		} else if (state_cut_runs_back(&cut->row) && !is_former(cut)) {
			LOG_WARN(
			    "the reverse route is not running: its original "
			    "route is no longer in the configuration",
			    LOG_S("route", cut->name));
		} else if (cut->row.finished_ms != 0 && configured) {
			LOG_WARN("the cutover of this route is finished: "
				 "remove the route from the configuration",
				 LOG_S("route", cut->name));
		}
	}
	return status;
}
