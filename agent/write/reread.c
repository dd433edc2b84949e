/* reread.c: keys that a route reads again although its stream brings no
 * change of them. */
#include "agent/write/reread.h"

#include "agent/rules/filter.h"
#include "agent/write/apply/decision_log.h"

struct batch_item *reread_add(struct batch *b, struct slice key,
			      struct slice source_key, unsigned asked)
{
	struct batch_item *it = batch_item(b, key, source_key, NULL);

	it->step = ITEM_READ;
	it->asked = KV_MAX(it->asked, asked);
	/* The row is looked up before both stores are read. */
	it->look_again = true;
	it->why = DELETE_FOUND;
	return it;
}

struct batch_item *reread_add_seen(const struct route_env *env, struct batch *b,
				   struct slice source_key,
				   const struct store_pair *pair)
{
	struct content content = content_none();
	struct batch_item *it;
	struct env_key mapped;

	env_map_and_check(env->conf, env->mapping, env->source, env->target,
			  source_key, content, &b->arena, &mapped);
	if (mapped.refused == NULL) {
		return reread_add(b, mapped.key, source_key, 0);
	}
	/* The target cannot even be asked for this name. As for a change of
	 * such a key, only its entry in the quarantine comes or goes. */
	it = batch_item(b, mapped.item, source_key, NULL);
	it->step = ITEM_DONE;
	if (pair != NULL && !filter_skips(env->conf, pair->leased)) {
		content.unreadable = pair->unreadable;
		env_map_and_check(env->conf, env->mapping, env->source,
				  env->target, source_key, content, &b->arena,
				  &mapped);
		it->listed = LISTED_QUARANTINED;
		it->refused = mapped.refused;
		it->cause = mapped.cause;
		it->source_index = pair->index;
	}
	decision_log_item(env, it, REASON_NO_NAME);
	return it;
}

struct batch *reread_make_room(struct route_env *env, struct batch *b)
{
	if (b != NULL && b->n < env->pace.batch_ops) {
		return b;
	}
	reread_hand_over(env, b);
	return batch_new(sched_now(env->sched));
}

uint64_t reread_hand_over(struct route_env *env, struct batch *b)
{
	if (b == NULL) {
		return 0;
	}
	b->reread_id = ++env->last_reread_id;
	if (env->pair.rests) {
		batch_free(b); /* the state still knows its keys */
	} else {
		list_push_back(&env->rereads, &b->link);
		sched_post(env->sched, env->watch.task);
	}
	return env->last_reread_id;
}

bool reread_is_pending(struct route_env *env, uint64_t passed)
{
	return !list_empty(&env->rereads) ||
	       unreported_due(&env->unreported, passed) != NULL;
}

struct batch *reread_next(struct route_env *env, uint64_t passed)
{
	struct list *first = list_pop_front(&env->rereads);
	struct unreported_key *k;
	struct batch *b;

	if (first != NULL) {
		return kv_container_of(first, struct batch, link);
	}
	if (!reread_is_pending(env, passed)) {
		return NULL;
	}
	b = batch_new(sched_now(env->sched));
	while (b->n < env->pace.batch_ops &&
	       (k = unreported_due(&env->unreported, passed)) != NULL) {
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
