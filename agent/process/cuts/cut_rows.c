/* cut_rows.c: the agent's copy of the cut rows, which describe switches. The
 * keepers of agent/cutover change them.
 *
 *   state file --agent_load_cuts--> a->cuts
 *        a route of the configuration that is cut: agent_add opens nothing
 *        its way back: agent_add_ways_back puts it into the configuration
 *        any route between the same stores: the cut row counts as a mark
 */
#include <inttypes.h>

#include "agent/process/agent_int.h"

/* ---- looking up ---- */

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
	const struct agent_cut *cut;

	if (dash == NULL) {
		return name;
	}
	cut = find_cut_row(a, slice_of(name, (size_t)(dash - name)));
	if (cut == NULL || !state_cut_runs_back(&cut->row)) {
		return name;
	}
	return strcmp(cut->back, name) == 0 ? cut->name : name;
}

bool agent_is_way_back(struct agent *a, const char *name)
{
	return agent_base_name(a, name) != name;
}

bool agent_may_add_way_back(struct agent *a, const char *name)
{
	const char *dash = strrchr(name, '-');
	const struct agent_route *base;
	struct route_status st;
	char *base_name;

	if (dash == NULL || strcmp(dash, "-back") != 0) {
		return false;
	}
	base_name = kv_asprintf("%.*s", (int)(dash - name), name);
	base = agent_find(a, base_name);
	kv_free(base_name);
	if (base == NULL) {
		return false;
	}
	agent_status(base, &st);
	return st.phase <= ROUTE_PROBING || agent_is_way_back(a, name);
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

/* ---- a cut row as a mark ---- */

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

/* ---- adding and freeing ---- */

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

void agent_set_former_of(struct agent_cut *cut, const char *route)
{
	char *copy = kv_strdup(route);

	kv_free(cut->former_of);
	cut->row.former_of = cut->former_of = copy;
}

struct agent_cut *agent_copy_to_former(struct agent *a,
				       const struct agent_cut *cut)
{
	char *name = kv_asprintf("%s as of generation %" PRIu64, cut->name,
				 agent_cut_mark(cut).generation);
	struct agent_cut *copy = agent_need_cut(a, name);

	PRE(cut->row.stores != NULL && copy != cut);
	kv_free(name);
	kv_free((char *)copy->row.stores);
	copy->row = cut->row;
	copy->row.name = copy->name;
	copy->row.stores = kv_strdup(cut->row.stores);
	agent_set_former_of(
	    copy, state_cut_is_former(&cut->row) ? cut->former_of : cut->name);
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
		kv_free(cut->former_of);
		kv_free(cut);
	}
}
