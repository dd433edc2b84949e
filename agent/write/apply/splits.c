/* splits.c: notices and counts the transactions that are split. */
#include "agent/write/apply/splits.h"

#include "agent/rules/ownership.h"

bool splits_sees_transactions(const struct route_env *env)
{
	const struct store_caps *caps = store_capabilities(env->source);

	return caps->told_deletes || caps->local_indexes;
}

void splits_count(struct apply *a, const char *why)
{
	a->batch->is_split = true;
	env_count_split(a->env, why);
}

static bool is_still_whole(const struct apply *a)
{
	return !a->batch->is_split && splits_sees_transactions(a->env);
}

static bool is_joint(const struct batch_item *it)
{
	return it->joint_index != 0;
}

/* ---- keys that are handed over ------------------------------------------- */

/* Does the value of a deleted key stay for the next route to replace? */
static bool is_handed_over(const struct batch_item *it)
{
	return !it->wrote && it->shared.left == LEFT_SUPERSEDED &&
	       it->row.kind == STATE_ROW_GONE;
}

/* The routes that get the keys do not know that these belong together. */
void splits_check_hand_overs(struct apply *a)
{
	size_t n = 0;

	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		n += is_joint(it) && is_handed_over(it) ? 1 : 0;
	}
	if (n > 1 && is_still_whole(a)) {
		splits_count(a, "keys pass to another route");
	}
}

/* ---- a key that stays behind --------------------------------------------- */

/* Should the target have the item's change, but is not known to have it? */
static bool is_missing(const struct route_env *env, const struct batch_item *it)
{
	const struct state_row *row = &it->row;

	if (it->step != ITEM_DONE || it->relevance == ITEM_BLANK) {
		return true;
	}
	/* The key is absent until the next route has put its value. */
	if (it->wrote && it->is_delete) {
		return ownership_next(it->shared.stakes, false) != 0;
	}
	if (it->wrote || it->relevance != ITEM_RELEVANT ||
	    row->kind == STATE_ROW_OVERRIDDEN) {
		return false;
	}
	if (it->listed == LISTED_QUARANTINED || is_handed_over(it)) {
		return true;
	}
	if (it->is_delete) {
		return env->conf->delete_policy != CONF_DELETE_NEVER &&
		       (state_row_is_ours(row) || state_row_is_yielded(row));
	}
	return !state_row_is_ours(row) || !kv_hash_eq(&row->hash, &it->hash);
}

void splits_check_write(struct apply *a)
{
	const struct batch *b = a->batch;
	size_t done = 0;
	size_t unknown = 0;
	size_t missing = 0;

	for (size_t i = 0; i < a->write.n_ops; i++) {
		int status = a->ops[i].status;

		if (is_joint(&b->items[a->op_items[i]])) {
			done += status == KV_OK ? 1 : 0;
			unknown += status == KV_UNKNOWN_OUTCOME ? 1 : 0;
		}
	}
	if (done + unknown == 0 || !is_still_whole(a)) {
		return;
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		missing += is_joint(it) && is_missing(a->env, it) ? 1 : 0;
	}
	/* Operations without an answer are done together, or not at all. */
	if (missing > unknown) {
		splits_count(a, "a key could not be written with the others");
	} else if (done + unknown > 1 &&
		   !store_capabilities(a->env->target)->atomic) {
		splits_count(a, "the target has no transactions");
	}
}

/* ---- a key that goes ahead ----------------------------------------------- */

static void note_ahead(struct route_env *env, uint64_t index)
{
	env->watch.read_ahead_to = KV_MAX(env->watch.read_ahead_to, index);
}

/* A read does not show whether other keys changed with this one. Only the
 * watch does, when it gets there. */
void splits_note_read(struct route_env *env, const struct batch_item *it,
		      const struct reconcile_in *in)
{
	/* The tree's watch reports no change of the prefix's value. */
	bool is_watched = !slice_eq(it->key, slice_str(STORE_PREFIX_KEY));

	if (is_watched && in->source.index > it->source_index &&
	    in->share != SHARE_OUTRANKED) {
		note_ahead(env, in->source.index);
	}
}

/* In a pair, the losing change drops out of the reverse route's transaction. */
void splits_note_conflict(struct route_env *env, const struct batch_item *it)
{
	if (it->conflict && env->pair.reverse != NULL) {
		note_ahead(env->pair.reverse, it->conflict_target.index);
	}
}

/* The row alone proves nothing: it also has the change already if that is an
 * echo in a pair, or is reported again after a restart. */
void splits_check_change(struct apply *a, const struct batch_item *it)
{
	bool row_has_change = it->row.kind != STATE_ROW_NONE &&
			      it->row.kind != STATE_ROW_OVERRIDDEN &&
			      it->row.source_index >= it->joint_index;

	if (is_joint(it) && it->joint_index <= a->env->watch.read_ahead_to &&
	    row_has_change && is_still_whole(a)) {
		splits_count(a, "a key was copied ahead of its transaction");
	}
}
