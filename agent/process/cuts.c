/* cuts.c: routes that were cut over (see cutover.h), as the agent knows them.
 *
 *   state file --agent_load_cuts--> a->cuts
 *        a route of the configuration that is there: agent_add opens nothing
 *        its way back: agent_add_ways_back puts it into the configuration
 *
 * A state file that is lost, or restored from an older backup, knows of no
 * cutover: the route would write what its old source has over the changes of
 * the applications. `cut: yes` in the configuration prevents that.
 */
#include "agent/process/agent_int.h"
#include "agent/route/fingerprint.h"
#include "store/base/log.h"

struct agent_cut *agent_find_cut(struct agent *a, const char *name)
{
	for (struct list *l = a->cuts.next; l != &a->cuts; l = l->next) {
		struct agent_cut *cut =
		    kv_container_of(l, struct agent_cut, link);

		if (strcmp(cut->name, name) == 0) {
			return cut;
		}
	}
	return NULL;
}

/* The cutover whose way back has this name; NULL: none. */
static struct agent_cut *find_way_back(struct agent *a, const char *name)
{
	for (struct list *l = a->cuts.next; l != &a->cuts; l = l->next) {
		struct agent_cut *cut =
		    kv_container_of(l, struct agent_cut, link);

		if (cut->finished_ms == 0 && strcmp(cut->back, name) == 0) {
			return cut;
		}
	}
	return NULL;
}

bool agent_is_way_back(struct agent *a, const char *name)
{
	return find_way_back(a, name) != NULL;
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

int agent_note_stores(struct agent_cut *cut, const struct agent_route *r,
		      struct kv_err *err)
{
	char *filters;
	/* As the way back names them. */
	int status = route_fingerprint(&r->conf, r->target, r->source,
				       &cut->stores, &filters, err);

	kv_free(filters);
	return status;
}

/* While the way back is open, its ledger knows the stores. That of the route
 * goes when a --back is aborted. */
static int load_stores(struct agent *a, struct arena *arena, struct kv_err *err)
{
	struct state_summary *routes = NULL;
	size_t n = 0;
	int status = a->cuts.next == &a->cuts
			 ? KV_OK
			 : state_summaries(a->state, arena, &routes, &n, err);

	if (status == KV_BROKEN) {
		/* Damage stops its own route. The names were read. */
		kv_err_clear(err);
		status = KV_OK;
	}
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct agent_cut *cut = find_way_back(a, routes[i].name);

		if (cut != NULL) {
			cut->stores = kv_strdup(routes[i].stores);
			status = cut->stores != NULL
				     ? KV_OK
				     : kv_fail(err, KV_NO_MEMORY,
					       "no memory for routes");
		}
	}
	return status;
}

int agent_check_renamed(const struct agent_route *r, struct kv_err *err)
{
	struct agent *a = r->agent;
	struct agent_cut now = {0};
	int status =
	    a->cuts.next == &a->cuts ? KV_OK : agent_note_stores(&now, r, err);

	for (struct list *l = a->cuts.next; status == KV_OK && l != &a->cuts;
	     l = l->next) {
		const struct agent_cut *cut =
		    kv_container_of(l, struct agent_cut, link);

		if (cut->finished_ms == 0 && cut->stores != NULL &&
		    strcmp(cut->name, r->conf.name) != 0 &&
		    fingerprint_same(slice_str(cut->stores),
				     slice_str(now.stores))) {
			status = kv_fail(
			    err, KV_DENIED,
			    "nothing is written: route %s was cut over between "
			    "these stores, and applications write to the "
			    "target; restore the old name, source and target "
			    "of %s. Any other route needs its own prefix",
			    cut->name, cut->name);
		}
	}
	kv_free(now.stores);
	return status;
}

void agent_drop_cut(struct agent_cut *cut)
{
	kv_free(cut->stores);
	list_remove(&cut->link);
	kv_free(cut->name);
	kv_free(cut->back);
	kv_free(cut);
}

struct agent_cut *agent_new_cut(const char *name)
{
	struct agent_cut *cut = kv_calloc(1, sizeof *cut);

	if (cut == NULL) {
		return NULL;
	}
	list_init(&cut->link);
	cut->name = kv_strdup(name);
	cut->back = kv_asprintf("%s-back", name);
	if (cut->name == NULL || cut->back == NULL) {
		agent_drop_cut(cut);
		return NULL;
	}
	return cut;
}

void agent_clear_cuts(struct agent *a)
{
	struct list *l;

	while ((l = list_first(&a->cuts)) != NULL) {
		agent_drop_cut(kv_container_of(l, struct agent_cut, link));
	}
}

/* Takes over a row of the state. */
static int load_cut(struct agent *a, struct state_cut *row, struct kv_err *err)
{
	struct agent_cut *cut;
	int status = KV_OK;

	if (row->discard[0] != '\0') {
		const char *name = row->discard;

		row->discard = "";
		status = state_cut_save(a->state, row, name, err);
	}
	if (status != KV_OK || row->cut_ms == 0) {
		return status;
	}
	cut = agent_new_cut(row->name);
	if (cut == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for routes");
	}
	list_push_back(&a->cuts, &cut->link);
	cut->cut_ms = row->cut_ms;
	cut->finished_ms = row->finished_ms;
	cut->source_index = row->source_index;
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
		status = load_cut(a, &rows[i], err);
	}
	if (status == KV_OK) {
		status = load_stores(a, &arena, err);
	}
	arena_free(&arena);
	return status == KV_OK ? state_cut_sweep(a->state, err) : status;
}

static void warn_finished(const struct conf_route *r)
{
	if (r != NULL && r->cut == CONF_CUT_NO) {
		LOG_WARN("the cutover of this route is finished: remove the "
			 "route from the configuration. With a different state "
			 "file it would write again",
			 LOG_S("route", r->name));
	}
}

int agent_add_ways_back(struct agent *a, struct conf *conf, struct kv_err *err)
{
	int status = KV_OK;

	for (struct list *l = a->cuts.next; status == KV_OK && l != &a->cuts;
	     l = l->next) {
		const struct agent_cut *cut =
		    kv_container_of(l, struct agent_cut, link);

		if (cut->finished_ms == 0 &&
		    conf_find_route(conf, cut->name) == NULL) {
			LOG_WARN(
			    "the reverse route is not running: its original "
			    "route is no longer in the configuration",
			    LOG_S("route", cut->name));
		} else if (cut->finished_ms == 0) {
			status = conf_add_way_back(conf, cut->name, err);
		} else {
			warn_finished(conf_find_route(conf, cut->name));
		}
	}
	return status;
}
