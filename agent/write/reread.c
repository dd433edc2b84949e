/* reread.c: keys that a route reads again although its stream brings no
 * change of them. */
#include "agent/write/reread.h"

void reread_add(struct batch *b, struct slice key, struct slice source_key,
		unsigned asked)
{
	struct batch_item *it = batch_item(b, key, source_key, NULL);

	it->step = ITEM_READ;
	it->asked = KV_MAX(it->asked, asked);
	/* The row is looked up before both stores are read. */
	it->look_again = true;
	it->why = DELETE_FOUND;
}

void reread_hand_over(struct route_env *env, struct batch *b)
{
	if (env->pair.rests) {
		batch_free(b); /* the state still knows its keys */
		return;
	}
	list_push_back(&env->rereads, &b->link);
	sched_post(env->sched, env->watch.task);
}

bool reread_is_pending(struct route_env *env)
{
	return !list_empty(&env->rereads) ||
	       unreported_due(&env->unreported, env->pos.reached) != NULL;
}

struct batch *reread_next(struct route_env *env)
{
	struct list *first = list_pop_front(&env->rereads);
	struct unreported_key *k;
	struct batch *b;

	if (first != NULL) {
		return kv_container_of(first, struct batch, link);
	}
	if (!reread_is_pending(env)) {
		return NULL;
	}
	b = batch_new(sched_now(env->sched));
	while (b->n < env->pace.batch_ops &&
	       (k = unreported_due(&env->unreported, env->pos.reached)) !=
		   NULL) {
		reread_add(b, k->key, k->source_key, 0);
		unreported_drop(&env->unreported, k);
	}
	return b;
}

void reread_clear(struct route_env *env)
{
	struct list *l;

	while ((l = list_pop_front(&env->rereads)) != NULL) {
		batch_free(kv_container_of(l, struct batch, link));
	}
}
