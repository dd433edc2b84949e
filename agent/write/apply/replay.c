/* replay.c: leaves the values of recovered keys to the watch. */
#include "agent/write/apply/replay.h"

#include "agent/write/apply/decide.h"

bool replay_has_history(const struct route_env *env)
{
	return store_capabilities(env->source)->told_deletes &&
	       env_has_current_indexes(env) && !env->pair.active;
}

/* A stale row belongs to a key that waits in a list, which has retries of its
 * own. The tree's watch reports no change of the prefix's value. */
static bool is_replayed(const struct batch_item *it)
{
	bool is_plain = it->row.kind == STATE_ROW_NONE ||
			it->row.kind == STATE_ROW_GONE ||
			it->row.kind == STATE_ROW_OWNED;

	return it->step == ITEM_READ && is_plain &&
	       !slice_eq(it->key, slice_str(STORE_PREFIX_KEY));
}

void replay_expect(struct route_env *env, struct batch *b)
{
	for (size_t i = 0; replay_has_history(env) && i < b->n; i++) {
		struct batch_item *it = &b->items[i];

		it->awaits_replay = is_replayed(it);
		if (it->awaits_replay) {
			env->open.replay_to =
			    KV_MAX(env->open.replay_to, it->source_index);
		}
	}
	env_widen_batches(env, b->n);
}

/* The newest open delete that may explain why the target lacks the key, or
 * `index`. A delete without a copy was never sent. A leased put may have been
 * done and have expired, so no older value may follow it. */
static uint64_t absent_since(const struct batch_item *it, uint64_t index)
{
	bool has_copy = state_row_is_ours(&it->row);

	for (size_t i = 0; i < it->tries.n_intents; i++) {
		const struct state_intent *in = &it->tries.intents[i];

		if (!in->is_delete) {
			has_copy = true;
			if (in->leased && in->source_index > index) {
				index = in->source_index - 1;
			}
		} else if (has_copy) {
			index = KV_MAX(index, in->source_index);
		}
	}
	return index;
}

bool replay_knows_target(const struct batch_item *it,
			 const struct reconcile_in *in, uint64_t *index)
{
	const struct tries *t = &it->tries;
	bool is_known = false;

	*index = it->row.source_index;
	if (!in->target.present) {
		*index = absent_since(it, *index);
		return !state_row_is_ours(&it->row) ||
		       intents_have_delete(t->intents, t->n_intents);
	}
	if (decide_target_is_as_saved(in)) {
		return true;
	}
	for (size_t i = 0; i < t->n_intents; i++) {
		if (!t->intents[i].is_delete &&
		    kv_hash_eq(&t->intents[i].hash, &in->target.hash)) {
			*index = KV_MAX(*index, t->intents[i].source_index);
			is_known = true;
		}
	}
	return is_known;
}

/* Has the source a change that the target lacks, and that the watch has yet to
 * report? A read does not show when a key was deleted, but the intent does. */
static bool is_still_to_come(const struct route_env *env,
			     const struct batch_item *it,
			     const struct reconcile_in *in, uint64_t copied)
{
	if (!in->source.present && in->obstacle != OBSTACLE_SKIPPED) {
		return it->source_index > env->pos.reached;
	}
	return in->source.index > KV_MAX(copied, env->pos.reached);
}

/* Has an open write brought a later change than the one that the replay has
 * reached? Its batches need not end where those of the last run did. */
static bool is_overtaken(const struct route_env *env,
			 const struct reconcile_in *in, uint64_t copied)
{
	return in->maybe_done && in->target.present &&
	       !decide_target_is_as_saved(in) && copied > in->source.index &&
	       replay_has_history(env);
}

bool replay_takes(const struct route_env *env, struct batch_item *it,
		  const struct reconcile_in *in)
{
	bool is_unclear = in->source.unreadable || in->target.unreadable ||
			  in->target.other_lease || in->share != SHARE_NONE;
	uint64_t copied;

	if (is_unclear || !replay_knows_target(it, in, &copied)) {
		return false;
	}
	if (it->awaits_replay ? !is_still_to_come(env, it, in, copied)
			      : !is_overtaken(env, in, copied)) {
		return false;
	}
	it->reason = "the watch will report the key's next change";
	it->refused = NULL;
	it->hold = HOLD_KEEP;
	it->conflict_target = in->target;
	it->read_index = copied;
	it->read_absent = false;
	if (in->target.present && !decide_target_is_as_saved(in)) {
		batch_item_set_row(it, STATE_ROW_OWNED, copied, &in->target);
	} else if (!in->target.present && copied > it->row.source_index) {
		batch_item_set_row(it, STATE_ROW_GONE, copied, NULL);
	}
	return true;
}

static bool has_later_intent(const struct batch_item *it)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		if (it->tries.intents[i].source_index > it->read_index) {
			return true;
		}
	}
	return false;
}

/* The guards of the writes up to the target's value no longer hold. Of the
 * others, even a put of the same value matters: it fails the replay's guard. */
uint64_t replay_waits_until(const struct route_env *env,
			    const struct batch_item *it,
			    const struct reconcile_in *in)
{
	if (in->target.present) {
		return it->tries.earlier == WRITES_OPEN && has_later_intent(it)
			   ? env->open.lands_until_ms
			   : 0;
	}
	return tries_land_until(env, it, &in->target);
}
