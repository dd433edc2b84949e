/* unchecked.c: remembers the intents of writes that no read could check. */
#include "agent/write/apply/unchecked.h"

#include "agent/write/apply/open_writes.h"

/* A value of env->open.unchecked.keys. */
struct unchecked_key {
	const struct state_intent *intents;
	size_t n; /* 0: they are checked */
};
_Static_assert(sizeof(struct unchecked_key) <= KEY_TABLE_VALUE_MAX,
	       "too large");

bool unchecked_has(const struct route_env *env, struct slice key)
{
	const struct unchecked_key *entry =
	    key_table_find(&env->open.unchecked.keys, key);

	return entry != NULL && entry->n > 0;
}

void unchecked_recall(const struct route_env *env, struct batch *b,
		      struct batch_item *it)
{
	const struct unchecked_key *entry;

	if (it->tries.n_intents > 0 || !unchecked_has(env, it->key)) {
		return;
	}
	entry = key_table_find(&env->open.unchecked.keys, it->key);
	tries_recall(b, it, entry->intents, entry->n);
}

bool unchecked_is_new(const struct batch_item *it)
{
	return it->step == ITEM_DONE && it->listed == LISTED_QUARANTINED &&
	       it->tries.check == TRIES_UNCHECKED && it->tries.n_intents > 0;
}

static void remember(struct env_unchecked *all, const struct batch_item *it)
{
	struct unchecked_key *entry = key_table_add(&all->keys, it->key);

	all->n_keys += entry->n == 0 ? 1 : 0;
	entry->n = it->tries.n_intents;
	entry->intents = arena_memdup(&all->arena, it->tries.intents,
				      entry->n * sizeof *entry->intents);
}

static void forget(struct env_unchecked *all, struct slice key)
{
	struct unchecked_key *entry = key_table_add(&all->keys, key);

	entry->n = 0;
	all->n_keys--;
}

static bool is_checked(const struct batch_item *it)
{
	return it->step == ITEM_DONE && it->relevance == ITEM_RELEVANT &&
	       it->tries.check == TRIES_CHECKED;
}

void unchecked_note_saved(struct route_env *env, const struct batch *b,
			  int64_t id)
{
	struct env_unchecked *all = &env->open.unchecked;

	if (id != 0) {
		env_open_intent_add(env, id, OPEN_UNTIL_RELEASED);
	} else if (all->n_keys == 0) {
		return;
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (unchecked_is_new(it)) {
			remember(all, it);
		} else if (is_checked(it) && unchecked_has(env, it->key)) {
			forget(all, it->key);
		}
	}
	if (all->n_keys == 0) {
		env_open_intents_release(env);
		unchecked_clear(env);
	}
}

void unchecked_clear(struct route_env *env)
{
	struct env_unchecked *all = &env->open.unchecked;

	env_open_intents_disown(env);
	key_table_clear(&all->keys);
	arena_free(&all->arena);
	*all = (struct env_unchecked){0};
}
