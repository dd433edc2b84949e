/* cut_load.c: reads the cut rows from the state file, and applies them to a
 * configuration that is being loaded. */
#include "agent/process/agent_int.h"
#include "agent/process/cuts/clashes.h"
#include "store/base/log.h"

/* ---- the state file ---- */

/* Takes over a row of the state. */
static int load_cut(struct agent *a, const struct state_cut *row,
		    struct kv_err *err)
{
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
	cut = agent_need_cut(a, row->name);
	cut->row = *row;
	cut->row.name = cut->name;
	cut->row.discard = "";
	cut->row.stores =
	    row->stores[0] == '\0' ? NULL : kv_strdup(row->stores);
	agent_set_former_of(cut, row->former_of);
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
	arena_free(&arena);
	return status;
}

/* ---- the configuration ---- */

struct clash *agent_find_clashes(struct agent *a, const struct conf *conf)
{
	struct state_cut *rows = NULL;
	struct clash *list;
	size_t n = 0, cap = 0;

	for (struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(a, cut)) != NULL;) {
		if (cut->row.cut_ms != 0) {
			mem_grow((void **)&rows, &cap, n + 1, sizeof *rows);
			rows[n++] = cut->row;
		}
	}
	list = clashes_find(a->p.registry, conf, rows, n);
	kv_free(rows);
	return list;
}

void agent_note_clashes(struct agent *a, const struct conf *conf)
{
	PRE(a->clashes == NULL && list_empty(&a->routes));
	a->clashes = agent_find_clashes(a, conf);
}

void agent_exchange_clashes(struct agent *a, struct clash **list)
{
	struct clash *noted = a->clashes;

	a->clashes = *list;
	*list = noted;
}

/* A clash ends with its reverse route, as after --finish. */
static bool still_holds(struct agent *a, const struct clash *c)
{
	return state_cut_runs_back(&agent_find_cut_row(a, c->switched)->row);
}

int agent_check_frozen(struct agent *a, const char *name, struct kv_err *err)
{
	const char *base = agent_base_name(a, name);

	for (const struct clash *c = a->clashes; c != NULL; c = c->next) {
		if (c->freezes_switch && strcmp(c->switched, base) == 0 &&
		    still_holds(a, c)) {
			return kv_fail(err, KV_BAD_ARGUMENT, "%s", c->err.text);
		}
	}
	return KV_OK;
}

int agent_check_clash(struct agent *a, const char *name, struct kv_err *err)
{
	for (const struct clash *c = a->clashes; c != NULL; c = c->next) {
		if (strcmp(c->stopped, name) == 0 && still_holds(a, c)) {
			return kv_fail(err, KV_BAD_ARGUMENT, "%s", c->err.text);
		}
	}
	return agent_check_frozen(a, name, err);
}

int agent_check_cut(struct agent *a, const struct conf_route *conf,
		    struct kv_err *err)
{
	if (agent_check_clash(a, conf->name, err) != KV_OK) {
		return KV_BAD_ARGUMENT;
	}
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

void agent_add_ways_back(struct agent *a, struct conf *conf)
{
	for (struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(a, cut)) != NULL;) {
		bool configured = conf_find_route(conf, cut->name) != NULL;

		if (state_cut_runs_back(&cut->row) && configured) {
			/* A name that is taken is reported as a clash. */
			int status = conf_add_way_back(conf, cut->name, NULL);

			POST(status == KV_OK || status == KV_BAD_ARGUMENT);
		} else if (state_cut_runs_back(&cut->row) &&
			   !state_cut_is_former(&cut->row)) {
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
}
