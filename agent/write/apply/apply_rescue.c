/* apply_rescue.c: the steps RESCUE and FETCH of a batch. A write that would
 * destroy a value that is not superseded waits until that value is on the disk.
 * Its guard names the version that was saved, so it can destroy no other.
 *
 *   items with `rescue` ---> replaced_save() --+--> saved: WRITE
 *                                              `--> not saved: quarantine
 *
 * A routine save goes to the log of deleted values, and its write goes ahead
 * even if it fails. A deleted copy that has to go to a file goes there first,
 * and then to the log.
 *
 * FETCH reads the copies that are about to be deleted, for that log. Unlike
 * READ, it decides nothing, so it need not wait for earlier batches. A copy
 * that is not the ledger's is left to the delete's guard, which will fail.
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/decide.h"
#include "agent/write/history.h"
#include "agent/write/replaced/to_log.h"

/* A file cannot hold much longer keys. Such a key gets a request of its own, so
 * that it fails alone. */
#define LONG_KEY 60000

/* ---- RESCUE ---- */

static bool has_old_value(const struct batch_item *it)
{
	if (it->rescue == SAVE_NOT || batch_item_needs_fetch(it)) {
		return false;
	}
	return it->step == ITEM_WRITE || it->shared.left == LEFT_SUPERSEDED;
}

static bool waits_for_rescue(const struct batch_item *it)
{
	return it->last_put != NULL || has_old_value(it);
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
	if (it->last_put != NULL || it->rescue == SAVE_ROUTINE) {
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

static void note_saved(struct apply *a, struct batch_item *it)
{
	bool needs_log = it->rescue != SAVE_ROUTINE && it->ends_copy &&
			 !it->replaces_leased && decide_has_log(a->env);

	if (it->last_put != NULL) {
		it->last_put = NULL;
	} else if (a->rescue.err.status != KV_OK) {
		it->rescue = SAVE_NOT;
		leave_unwritten(a, it);
	} else {
		it->rescue = needs_log ? SAVE_ROUTINE : SAVE_NOT;
	}
}

static void rescued_cb(struct replaced_request *q)
{
	struct apply *a = kv_container_of(q, struct apply, rescue);

	for (size_t i = 0; i < q->n; i++) {
		note_saved(a, &a->batch->items[a->op_items[i]]);
	}
	if (!apply_rescue_needed(a)) {
		arena_free(&a->batch->replaced);
	}
	a->request = REQUEST_NONE;
	apply_step_later(a);
}

/* The item's next value to save. */
static struct saved_pair pair_of(const struct batch_item *it)
{
	struct saved_pair pair = {.key = it->key, .source_key = it->source_key};
	bool is_lock =
	    it->replaces_leased && lease_is_short(it->replaced_lease);

	if (it->last_put != NULL) {
		pair.value = it->last_put->value;
		pair.attrs = it->last_put->attrs;
		pair.is_deleted = pair.is_from_source = true;
		return pair;
	}
	pair.value = it->replaced;
	pair.attrs = it->replaced_attrs;
	pair.leased = it->replaces_leased;
	pair.lease = it->replaced_lease;
	pair.is_deleted = it->ends_copy && !is_lock;
	return pair;
}

/* How much of a request's SAVING_BYTES the pair takes. */
static size_t weight_of(const struct saved_pair *pair)
{
	return pair->key.n > LONG_KEY
		   ? SAVING_BYTES + 1
		   : pair->key.n + pair->value.n + pair->attrs.n;
}

/* Otherwise the source may have lost the key, and nobody expects its delete. */
static bool is_plainly_reported(const struct route_env *env,
				const struct batch_item *it)
{
	bool is_told = it->is_delete
			   ? !delete_is_inferred(it->why)
			   : store_capabilities(env->source)->told_deletes;

	return is_told && it->reported_ms != 0 && !it->may_be_lost &&
	       !history_saves_all(env);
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
		struct saved_pair pair;

		if (!waits_for_rescue(it)) {
			continue;
		}
		pair = pair_of(it);
		if (q->n == 0) {
			q->occasion = occasion_of(a->env, it);
		} else if (q->occasion != occasion_of(a->env, it)) {
			continue;
		} else if (bytes + weight_of(&pair) > SAVING_BYTES) {
			break;
		}
		bytes += weight_of(&pair);
		if (it->shared.is_override && !it->conflict) {
			q->overrides++;
		}
		a->op_items[q->n] = i;
		q->syncs = q->syncs || !is_plainly_reported(a->env, it);
		pairs[q->n++] = pair;
	}
	a->request = REQUEST_RESCUE;
	replaced_save(a->env->disk.replaced, q);
}

/* ---- FETCH ---- */

bool apply_fetch_needed(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		if (batch_item_needs_fetch(&a->batch->items[i])) {
			return true;
		}
	}
	return false;
}

static void take_copy(struct apply *a, struct batch_item *it,
		      const struct store_pair *copy)
{
	it->rescue = SAVE_NOT;
	if (copy != NULL && copy->unreadable) {
		to_log_skip(a->env, 1,
			    "the target does not let a copy be read");
	} else if (copy != NULL &&
		   store_version_eq(copy->version, it->expect)) {
		decide_rescue(a->batch, it, SAVE_ROUTINE, copy);
	}
}

/* The deletes only wait for an error that would stop them, too. */
static bool may_pass(const struct kv_err *err)
{
	enum kv_class class = kv_status_class(err->status);

	return class == KV_CLASS_RETRY || class == KV_CLASS_RESYNC ||
	       err->status == KV_DENIED;
}

static void take_copies(struct apply *a, const struct named *read)
{
	for (size_t i = 0; i < read->n_keys; i++) {
		struct batch_item *it = batch_find(a->batch, read->keys[i]);

		take_copy(a, it,
			  read->page == NULL ? NULL
					     : named_find(read, it->key));
	}
	if (read->page == NULL) {
		to_log_skip(a->env, read->n_keys, read->err.text);
	} else {
		apply_learn_size(a);
	}
}

static void fetched_cb(struct named *read)
{
	struct apply *a = read->data;
	bool has_trouble = read->page == NULL && may_pass(&read->err);

	a->request = REQUEST_NONE;
	if (!has_trouble && !apply_is_aborting(a)) {
		take_copies(a, read);
	}
	named_free(read);
	if (has_trouble) {
		blame_store(&read->err, COUNT_TARGET);
		apply_trouble(a, &read->err);
	} else {
		apply_step(a);
	}
}

void apply_fetch_start(struct apply *a)
{
	struct named *read = &a->read[APPLY_TARGET];
	size_t usual = a->env->pace.value_size;
	size_t each = apply_keys_in_scan(a->env);
	size_t most = usual == 0 ? each
				 : KV_MIN(APPLY_READ_SCANS * each,
					  APPLY_READ_BYTES / usual + 1);

	*read = (struct named){.store = a->env->target,
			       .each = each,
			       .with_acls = true,
			       .epoch = &a->env->history.target_epoch,
			       .side = "target",
			       .cb = fetched_cb,
			       .data = a};
	for (size_t i = 0; i < a->batch->n && read->n_keys < most; i++) {
		if (batch_item_needs_fetch(&a->batch->items[i])) {
			named_add(read, a->batch->items[i].key);
		}
	}
	a->request = REQUEST_FETCH;
	apply_advanced(a);
	named_start(read);
}
