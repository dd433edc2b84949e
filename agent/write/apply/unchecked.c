/* unchecked.c: remembers the intents of writes that no read could check. */
#include "agent/write/apply/unchecked.h"

#include "agent/write/apply/decision_log.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/reread.h"

/* Further deletes that wait are judged again when they are retried. */
#define DELETES_MAX 50000

/* A value of env->open.unchecked.keys. */
struct unchecked_key {
	const struct state_intent *intents;
	uint16_t n;	     /* 0: they are checked */
	bool is_waiting;     /* the key is in quarantine for its delete */
	enum delete_why why; /* of the key's delete, if that was allowed */
};
static_assert(sizeof(struct unchecked_key) <= KEY_TABLE_VALUE_MAX, "too large");

static const struct unchecked_key *find(const struct route_env *env,
					struct slice key)
{
	const struct unchecked_key *entry =
	    key_table_find(&env->open.unchecked.keys, key);

	return entry != NULL && entry->n > 0 ? entry : NULL;
}

bool unchecked_has(const struct route_env *env, struct slice key)
{
	return find(env, key) != NULL;
}

bool unchecked_is_unsent(const struct state_intent *intent)
{
	return intent->is_delete && !intent->versioned;
}

static bool is_allowed(enum delete_why why)
{
	return why != DELETE_NOT && why != DELETE_DOUBTED &&
	       why != DELETE_FOUND;
}

static bool is_waiting_delete(const struct batch_item *it)
{
	bool is_absent = it->read_index != 0 ? it->read_absent : it->is_delete;
	bool waits_for_target = it->listed == LISTED_QUARANTINED &&
				it->cause != STATE_CAUSE_SOURCE_HIDDEN;

	return it->step == ITEM_DONE && waits_for_target && is_absent &&
	       is_allowed(it->why) && state_row_is_ours(&it->row);
}

bool unchecked_repeats_delete(const struct route_env *env,
			      const struct batch_item *it)
{
	const struct unchecked_key *entry = find(env, it->key);

	if (entry == NULL || !entry->is_waiting) {
		return false;
	}
	return it->is_delete && !it->released && it->tries.n_intents == 0 &&
	       it->row.kind == STATE_ROW_STALE;
}

static bool has_only_unsent_deletes(const struct tries *t)
{
	for (size_t i = 0; i < t->n_intents; i++) {
		if (!unchecked_is_unsent(&t->intents[i])) {
			return false;
		}
	}
	return t->n_intents > 0;
}

bool unchecked_carry_over(const struct route_env *env, struct batch_item *it)
{
	bool has_copy = it->row.kind == STATE_ROW_STALE &&
			it->relevance == ITEM_RELEVANT &&
			!env_has_replaced_store(env) && env->adopt == NULL;

	if (!has_copy || !is_allowed(it->why) || it->tries.open_puts > 0) {
		return false;
	}
	if (!has_only_unsent_deletes(&it->tries)) {
		return false;
	}
	tries_carry_over(it);
	it->relevance = ITEM_REPEATED;
	it->look_again = false;
	batch_item_done(it);
	decision_log_item(env, it, "the delete already waits in quarantine");
	return true;
}

/* A delete of an earlier run may still be on its way. That matters only if the
 * source has the key again. */
static bool may_still_delete(const struct route_env *env,
			     const struct unchecked_key *entry)
{
	return entry->intents[0].is_delete && entry->intents[0].versioned &&
	       sched_now(env->sched) < env->open.lands_until_ms;
}

void unchecked_recall(const struct route_env *env, struct batch *b,
		      struct batch_item *it, bool source_has_key)
{
	const struct unchecked_key *entry = find(env, it->key);

	if (entry == NULL) {
		return;
	}
	if (it->tries.n_intents == 0) {
		tries_recall(b, it, entry->intents, entry->n,
			     source_has_key && may_still_delete(env, entry));
	}
	if (it->why == DELETE_FOUND && is_allowed(entry->why)) {
		it->why = entry->why;
		it->may_be_lost = delete_is_inferred(it->why);
	}
}

static uint64_t newest_index(const struct unchecked_key *entry)
{
	uint64_t index = 0;

	for (size_t i = 0; i < entry->n; i++) {
		index = KV_MAX(index, entry->intents[i].source_index);
	}
	return index;
}

void unchecked_note_delete(const struct route_env *env, struct batch *b,
			   struct batch_item *it)
{
	const struct unchecked_key *entry;

	if (!is_waiting_delete(it)) {
		return;
	}
	entry = find(env, it->key);
	if (entry != NULL && is_allowed(entry->why)) {
		/* A newer row would mean that the saved intent is over. */
		state_row_set_index(&it->row, KV_MIN(it->row.source_index,
						     newest_index(entry)));
		tries_leave_unchecked(it, TRIES_RECALLED);
		return;
	}
	if (env->open.unchecked.n_added >= DELETES_MAX) {
		return;
	}
	if (!intents_have_delete(it->tries.intents, it->tries.n_intents)) {
		tries_add_intent(
		    b, it,
		    &(struct state_intent){.is_delete = true,
					   .source_index = it->source_index});
	}
	tries_unguard_deletes(it);
	tries_leave_unchecked(it, TRIES_UNCHECKED);
}

bool unchecked_is_new(const struct batch_item *it)
{
	if (it->tries.check == TRIES_CARRIED_OVER) {
		return true;
	}
	return it->step == ITEM_DONE && it->listed == LISTED_QUARANTINED &&
	       it->tries.check == TRIES_UNCHECKED && it->tries.n_intents > 0;
}

/* The intents of a doubted source have lost their indexes. */
void unchecked_keep_open(struct batch_item *it)
{
	if (unchecked_is_new(it)) {
		tries_raise_indexes(it, it->row.source_index);
	}
}

static void remember(struct route_env *env, const struct batch_item *it)
{
	struct env_unchecked *all = &env->open.unchecked;
	struct unchecked_key *entry = key_table_add(&all->keys, it->key);

	all->n_keys += entry->n == 0 ? 1 : 0;
	all->n_added++;
	entry->n = (uint16_t)KV_MIN(it->tries.n_intents, (size_t)UINT16_MAX);
	if (it->tries.check == TRIES_CARRIED_OVER) {
		/* A reconcile has emptied the quarantine. */
		entry->is_waiting = !env->pos.cp.hold.reconciling;
		entry->why = it->why;
	} else {
		entry->is_waiting = is_waiting_delete(it);
		entry->why = entry->is_waiting ? it->why : DELETE_NOT;
	}
	entry->intents = arena_memdup(&all->arena, it->tries.intents,
				      entry->n * sizeof *entry->intents);
}

/* A later item of a remembered key is done. */
static void update(struct env_unchecked *all, const struct batch_item *it)
{
	struct unchecked_key *entry = key_table_add(&all->keys, it->key);

	entry->is_waiting = is_waiting_delete(it) && is_allowed(entry->why);
	if (it->tries.check == TRIES_CHECKED) {
		entry->n = 0;
		all->n_keys--;
	}
}

static bool is_decided(const struct batch_item *it)
{
	return it->step == ITEM_DONE && it->relevance == ITEM_RELEVANT;
}

/* All keys are checked. Their intents end with one more read of the last. */
static void end_intents(struct route_env *env, const struct batch_item *last)
{
	struct batch *b = batch_new(sched_now(env->sched));

	for (size_t i = 0; i < env->open.n_intents; i++) {
		if (env->open.intents[i].until_ms == OPEN_UNTIL_CHECKED) {
			batch_add_intent_id(b, env->open.intents[i].id);
		}
	}
	unchecked_clear(env);
	reread_add(b, last->key, last->source_key, 0);
	reread_hand_over(env, b);
}

void unchecked_note_saved(struct route_env *env, const struct batch *b,
			  int64_t id)
{
	struct env_unchecked *all = &env->open.unchecked;
	const struct batch_item *last = NULL;

	if (id != 0) {
		env_open_intent_add(env, id, OPEN_UNTIL_CHECKED);
	} else if (all->n_keys == 0) {
		return;
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (unchecked_is_new(it)) {
			remember(env, it);
		} else if (is_decided(it) && unchecked_has(env, it->key)) {
			update(all, it);
			last = it;
		}
	}
	if (last != NULL && all->n_keys == 0) {
		end_intents(env, last);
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
