/* reverse.c: coordinates the two routes of a pair. */
#include "agent/write/reverse.h"

#include "agent/write/apply/unchecked.h"
#include "agent/write/reread.h"

/* The applies in the list try again whether they are admitted. */
static void wake_blocked(struct list *blocked)
{
	struct list *l;

	while ((l = list_pop_front(blocked)) != NULL) {
		struct apply *a =
		    kv_container_of(l, struct apply, admission.waiter);

		sched_post(a->env->sched, &a->task);
	}
}

void reverse_link(struct route_env *a, struct route_env *b, bool prefer_a)
{
	struct route_env *both[2] = {a, b};

	PRE(a != b && a->pair.reverse == NULL && b->pair.reverse == NULL);
	for (size_t i = 0; i < KV_COUNT(both); i++) {
		both[i]->pair.reverse = both[1 - i];
		both[i]->pair.active = true;
	}
	a->pair.prefer_source = prefer_a;
	b->pair.prefer_source = !prefer_a;
}

void reverse_unlink(struct route_env *env)
{
	struct route_env *other = env->pair.reverse;

	if (other == NULL) {
		return;
	}
	env->pair.reverse_route = other->route;
	other->pair.reverse_route = env->route;
	other->pair.reverse_all_open = !env->pair.recovered;
	key_table_clear(&other->pair.reverse_open_keys);
	other->pair.reverse_open_keys = env->pair.open_keys;
	env->pair.open_keys = (struct key_table){0};
	env->pair.reverse = NULL;
	other->pair.reverse = NULL;
	wake_blocked(&env->pair.blocked);
	wake_blocked(&other->pair.blocked);
}

void reverse_begin_load(struct route_env *env)
{
	env->pair.recovered = false;
	env->pair.rests = false;
	env->pair.active = env->pair.reverse != NULL;
	key_table_clear(&env->pair.reverse_open_keys);
	env->pair.reverse_all_open = false;
	reread_clear(env);
}

void reverse_loaded(struct route_env *env)
{
	if (env->pair.reverse != NULL) {
		wake_blocked(&env->pair.reverse->pair.blocked);
	}
}

void reverse_recovered(struct route_env *env)
{
	env->pair.recovered = true;
	key_table_clear(&env->pair.open_keys);
	reverse_loaded(env);
}

void reverse_rests(struct route_env *env, const struct state_intent *intents,
		   size_t n)
{
	key_table_clear(&env->pair.open_keys);
	for (size_t i = 0; env->pair.reverse != NULL && i < n; i++) {
		if (!intents[i].to_reread &&
		    !unchecked_is_unsent(&intents[i])) {
			key_table_add(&env->pair.open_keys, intents[i].key);
		}
	}
	env->pair.rests = true;
	env->pair.recovered = true;
	reverse_loaded(env);
}

/* ---- batches ------------------------------------------------------------ */

/* Is a key of the batch among the keys with open intents of the reverse route?
 * `all`: every key is. */
static bool has_open_key(const struct batch *mine, const struct key_table *open,
			 bool all)
{
	for (size_t i = 0; (all || open->n > 0) && i < mine->n; i++) {
		struct slice key = mine->items[i].source_key;

		if (key.n > 0 && (all || key_table_has(open, key))) {
			return true;
		}
	}
	return false;
}

bool reverse_reserves(const struct apply *a)
{
	const struct env_pair *pair = &a->env->pair;
	const struct route_env *reverse = pair->reverse;

	if (reverse != NULL && reverse->route == 0) {
		return true; /* its rows cannot be saved yet */
	}
	if (a->role == ROLE_SETTLES) {
		return false;
	}
	if (reverse == NULL) {
		return has_open_key(a->batch, &pair->reverse_open_keys,
				    pair->reverse_all_open);
	}
	return !reverse->pair.recovered ||
	       has_open_key(a->batch, &reverse->pair.open_keys, false);
}

void reverse_begin_batch(struct apply *a)
{
	const struct route_env *reverse = a->env->pair.reverse;

	a->reverse_checked_to = reverse == NULL ? 0 : reverse->pos.checked_to;
}

void reverse_end_batch(struct apply *a)
{
	const struct batch *b = a->batch;

	for (size_t i = 0; b->n_intent_ids > 0 && i < b->n; i++) {
		if (b->items[i].relevance != ITEM_BLANK) {
			key_table_add(&a->env->pair.open_keys, b->items[i].key);
		}
	}
}

bool reverse_is_stuck(const struct route_env *env)
{
	return env->pair.reverse == NULL && !list_empty(&env->pair.blocked);
}

bool reverse_waits_for_paused(const struct route_env *env)
{
	return env->pair.reverse != NULL && env->pair.reverse->pair.rests &&
	       !list_empty(&env->pair.blocked);
}

bool reverse_doubts_target(const struct route_env *env)
{
	const struct route_env *reverse = env->pair.reverse;

	return reverse != NULL && reverse->pos.cp.doubt.hold != 0 &&
	       doubt_is_of_source(&reverse->pos.cp.doubt);
}

bool reverse_has_contested(const struct route_env *env, struct slice key)
{
	return env->pair.reverse != NULL &&
	       contested_has(&env->pair.reverse->contested, key);
}

void reverse_hand_over(struct route_env *env, struct batch *b)
{
	if (env->pair.reverse == NULL) {
		batch_free(b);
	} else {
		reread_hand_over(env->pair.reverse, b);
	}
}

/* ---- rows --------------------------------------------------------------- */

int64_t reverse_route(const struct route_env *env)
{
	if (!env->pair.active) {
		return 0;
	}
	return env->pair.reverse != NULL ? env->pair.reverse->route
					 : env->pair.reverse_route;
}

bool reverse_needs_tombstones(const struct route_env *env)
{
	return env->pair.active &&
	       (env->open.n_intents > 0 || admission_is_settling(env));
}

bool reverse_row(const struct route_env *env, const struct batch_item *it,
		 struct state_row *out)
{
	if (!env->pair.active || it->source_key.n == 0) {
		return false;
	}
	*out = it->row;
	out->key = it->source_key;
	if (out->kind == STATE_ROW_REVIVED) {
		return true;
	}
	out->source_index = it->target_index;
	if (it->row.kind == STATE_ROW_GONE && it->target_index == 0) {
		/* The target lacked the key at that index. */
		out->source_index = it->target_at;
	}
	if (out->source_index == 0) {
		return false; /* what the target has is not known */
	}
	out->version_a = it->source_version.a;
	out->version_b = it->source_version.b;
	out->acl = acl_reverse(it->row.acl);
	if (it->row.kind == STATE_ROW_OWNED) {
		return true;
	}
	if (it->row.kind == STATE_ROW_GONE && env->pair.reverse != NULL &&
	    out->source_index <= env->pair.reverse->pos.cp.index &&
	    !reverse_needs_tombstones(env->pair.reverse)) {
		/* The echo was reported already: no tombstone is needed. */
		out->kind = STATE_ROW_NONE;
		return true;
	}
	return it->row.kind == STATE_ROW_GONE;
}

/* The index of the key's last change at the source; 0: the source lacks the
 * key. If the source does not let it be read, its row has an older index. */
static uint64_t changed_at(const struct batch_item *it)
{
	if (state_row_is_stale(&it->row) && it->listed == LISTED_QUARANTINED &&
	    !it->read_absent) {
		return KV_MAX(it->row.source_index, it->read_index);
	}
	return it->row.kind == STATE_ROW_OWNED ? it->row.source_index : 0;
}

/* Was a hidden key read without a report of the watch? It is retried in any
 * case, until it is readable or gone. Its index may be that of the read, which
 * the watch would never catch up with. */
static bool is_retried(const struct route_env *env, const struct batch_item *it)
{
	return it->reported_ms == 0 && it->listed == LISTED_QUARANTINED &&
	       it->cause == STATE_CAUSE_SOURCE_HIDDEN &&
	       env_rights_hide(env, it->source_key);
}

static bool came_without_watch(const struct apply *a,
			       const struct batch_item *it)
{
	/* The watch goes on while a key waits in the park, so it may have
	 * passed what was read there. */
	if (a->role == ROLE_SETTLES && it->read_index != 0) {
		return true;
	}
	return it->why == DELETE_FOUND || it->why == DELETE_GIVEN ||
	       share_was_other_routes(it->shared.share);
}

void reverse_note_unreported(const struct apply *a, const struct batch_item *it)
{
	struct route_env *env = a->env;
	struct route_env *reverse = env->pair.reverse;
	struct state_row row;

	if (it->source_key.n == 0 || is_retried(env, it)) {
		return;
	}
	/* The key was read at a later state than the watch has reached; or it
	 * was not among the keys that the watch was given. A change that the
	 * watch has reported needs no read, although `reached` is behind it if
	 * its transaction goes on in the next batch. */
	if (env->watch.relists && changed_at(it) > env->pos.reached &&
	    (it->reported_ms == 0 || it->read_index != 0)) {
		unreported_add(&env->unreported, it->key, it->source_key,
			       changed_at(it));
	} else if (env->watch.relists && it->row.kind == STATE_ROW_OWNED &&
		   came_without_watch(a, it)) {
		unreported_add(&env->unreported, it->key, it->source_key,
			       it->read_index);
	}
	if (reverse != NULL && reverse->watch.relists &&
	    reverse_row(env, it, &row) && row.kind == STATE_ROW_OWNED) {
		unreported_add(&reverse->unreported, it->source_key, it->key,
			       row.source_index);
		sched_post(reverse->sched, reverse->watch.task);
	}
}

bool reverse_must_reread(const struct apply *a, const struct batch_item *it)
{
	const struct route_env *reverse = a->env->pair.reverse;
	uint64_t checked_to = a->reverse_checked_to;
	struct state_row row;

	if (reverse != NULL) {
		checked_to = KV_MAX(checked_to, reverse->pos.scanned_from);
	}
	return it->has_row && it->target_at < checked_to &&
	       reverse_row(a->env, it, &row);
}
