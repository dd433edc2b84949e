/* agent_marks.c: gives a route access to the primary marks of its two stores,
 * through the agent's shared connections. */
#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"

static int open_marks(struct marks *m, enum mark_side side, struct kv_err *err)
{
	struct agent *a = kv_container_of(m, struct agent_marks, marks)->agent;
	char *uri = marks_uri(m->tree[side], m->meta);
	int status = sources_get(&a->sources, a->p.registry, a->p.sched, uri,
				 STORE_FOR_RECORDS, &m->store[side], err);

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
