/* apply_fetch.c: the step FETCH of a batch. It reads the copies that are about
 * to be deleted, for the log of deleted values.
 *
 * Unlike READ, it decides nothing, so it need not wait for earlier batches. A
 * copy that is not the ledger's is left to the delete's guard, which will fail.
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/decide.h"
#include "agent/write/replaced/to_log.h"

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
