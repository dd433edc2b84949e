/* apply_rescue.c: the step RESCUE of a batch. A write that would destroy a
 * value that is not superseded waits until that value is on the disk. Its guard
 * names the version that was saved, so it can destroy no other.
 *
 *   items with `rescue` ---> replaced_save() --+--> saved: WRITE
 *                                              `--> not saved: quarantine
 */
#include "agent/write/apply/apply_int.h"

/* A file cannot hold much longer keys. Such a key gets a request of its own, so
 * that it fails alone. */
#define LONG_KEY 60000

static bool waits_for_rescue(const struct batch_item *it)
{
	return it->rescue != SAVE_NOT &&
	       (it->step == ITEM_WRITE || it->shared.left == LEFT_SUPERSEDED);
}

bool apply_rescue_needed(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		if (waits_for_rescue(&a->batch->items[i])) {
			return true;
		}
	}
	return false;
}

/* An application may write its defaults to a source that has lost its keys. */
static bool returns_during_hold(const struct route_env *env,
				const struct batch_item *it)
{
	const struct state_hold *hold = &env->pos.cp.hold;
	/* A reconcile makes the list of held deletes anew. */
	bool is_held = hold->reconciling ? hold->cause != STATE_HOLD_NONE
					 : env->lists.held > 0;

	if (!is_held || env_source_went_back(env)) {
		return false;
	}
	return !it->is_delete && !it->conflict;
}

static enum replaced_occasion occasion_of(const struct route_env *env,
					  const struct batch_item *it)
{
	if (it->rescue == SAVE_ROUTINE) {
		return REPLACED_ROUTINE;
	}
	if (it->rescue == SAVE_LOST || returns_during_hold(env, it)) {
		return REPLACED_RETURNED;
	}
	if (!env->follows || env->pos.cp.hold.reconciling) {
		return REPLACED_PASS;
	}
	return it->released ? REPLACED_RELEASE : REPLACED_STREAM;
}

static void leave_unwritten(struct apply *a, struct batch_item *it)
{
	env_count_unsaved(a->env, &a->rescue.err);
	it->conflict = false; /* it is decided when the key is tried again */
	apply_refuse(a, it, STATE_CAUSE_UNSAVED, a->rescue.err.text);
}

static void rescued_cb(struct replaced_request *q)
{
	struct apply *a = kv_container_of(q, struct apply, rescue);

	for (size_t i = 0; i < q->n; i++) {
		struct batch_item *it = &a->batch->items[a->op_items[i]];

		it->rescue = SAVE_NOT;
		if (q->err.status != KV_OK) {
			leave_unwritten(a, it);
		}
	}
	if (!apply_rescue_needed(a)) {
		arena_free(&a->batch->replaced);
	}
	a->request = REQUEST_NONE;
	apply_step_later(a);
}

/* How much of a request's SAVING_BYTES the item takes. */
static size_t weight_of(const struct batch_item *it)
{
	return it->key.n > LONG_KEY
		   ? SAVING_BYTES + 1
		   : it->key.n + it->replaced.n + it->replaced_attrs.n;
}

void apply_rescue_start(struct apply *a)
{
	const struct batch *b = a->batch;
	struct replaced_request *q = &a->rescue;
	size_t most = KV_MIN(b->n, (size_t)SAVING_KEYS);
	struct saved_pair *pairs;
	size_t bytes = 0;

	arena_reset(&a->scratch);
	pairs = arena_alloc(&a->scratch, most * sizeof *pairs);
	a->op_items = arena_alloc(&a->scratch, most * sizeof *a->op_items);
	*q = (struct replaced_request){.pairs = pairs, .done = rescued_cb};
	for (size_t i = 0; i < b->n && q->n < most; i++) {
		const struct batch_item *it = &b->items[i];

		if (!waits_for_rescue(it)) {
			continue;
		}
		if (q->n == 0) {
			q->occasion = occasion_of(a->env, it);
		} else if (q->occasion != occasion_of(a->env, it)) {
			continue;
		} else if (bytes + weight_of(it) > SAVING_BYTES) {
			break;
		}
		bytes += weight_of(it);
		if (it->shared.is_override && !it->conflict) {
			q->overrides++;
		}
		a->op_items[q->n] = i;
		pairs[q->n++] =
		    (struct saved_pair){.key = it->key,
					.value = it->replaced,
					.attrs = it->replaced_attrs,
					.leased = it->replaces_leased,
					.lease = it->replaced_lease};
	}
	a->request = REQUEST_RESCUE;
	replaced_save(a->env->disk.replaced, q);
}
