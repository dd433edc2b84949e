/* group.c: lets the worker run several jobs in one transaction. */
#include "state/state_int.h"

static void begin_group(struct worker_group *g)
{
	state_group_begin(kv_container_of(g, struct state, group));
}

static bool end_group(struct worker_group *g)
{
	struct state *st = kv_container_of(g, struct state, group);

	return state_group_end(st, NULL) == KV_OK;
}

void group_init(struct state *st)
{
	st->group.begin = begin_group;
	st->group.end = end_group;
	list_init(&st->recorded);
}

struct worker_group *state_group(struct state *st)
{
	return &st->group;
}
