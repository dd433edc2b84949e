/* apply_confirm.c: the step CONFIRM of a batch. A list of the source lacks
 * these keys. That alone does not prove that they were deleted: the list may be
 * an older one, or leave out keys that the token may not read. Therefore each
 * key is read by name, unless the watch has just done that (by_row.c).
 *
 *   keys --> scan(source, names) --+--> absent: deletes.h decides
 *                                  +--> there: READ
 *                                  `--> may not be read: quarantine
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/by_row.h"

/* The keys of one scan if the source sets no limit, and the scans that are
 * under way together. */
#define CONFIRM_KEYS 1024
#define CONFIRM_SCANS 16

/* The source was read by name, at index `at`. If it has the key after all, both
 * stores are read next. pair NULL: the source lacks the key. */
static void judge_answer(struct apply *a, struct batch_item *it,
			 const struct store_pair *pair, uint64_t at)
{
	if (pair == NULL) {
		/* The watch may still report older changes of the key. They
		 * must not bring it back, so the row gets the index of this
		 * answer. */
		it->source_index = KV_MAX(it->source_index, at);
		it->reason = delete_why_text(it->why);
		by_row_judge_absent(a->env, it);
	} else if (pair->unreadable) {
		it->read_index = pair->index;
		it->refused = env_why_hidden(a->env->source, pair->key,
					     ENV_HIDDEN_KEPT, &a->batch->arena);
		it->cause = STATE_CAUSE_SOURCE_HIDDEN;
		it->content.unreadable = true;
		by_row_quarantine(a->env, it);
	} else {
		it->step = ITEM_READ;
		it->reason = "the source has the key after all";
	}
	decision_log_item(a->env, it, it->reason);
}

static void judge_answers(struct apply *a, const struct named *read)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_CONFIRM &&
		    named_has(read, it->source_key)) {
			judge_answer(a, it, named_find(read, it->source_key),
				     read->page->at);
		}
	}
}

static void confirm_cb(struct named *read)
{
	struct apply *a = read->data;

	a->request = REQUEST_NONE;
	if (read->err.status == KV_OK && !apply_is_aborting(a)) {
		env_adapt_reads(a->env, sched_now(a->env->sched) - a->read_ms);
		judge_answers(a, read);
	}
	named_free(read);
	if (read->err.status != KV_OK && !apply_is_aborting(a)) {
		blame_store(&read->err, COUNT_SOURCE);
		apply_trouble(a, &read->err);
	} else {
		apply_step(a);
	}
}

void apply_confirm_start(struct apply *a)
{
	uint32_t most = store_capabilities(a->env->source)->max_ops;
	struct named *read = &a->read[APPLY_SOURCE];

	*read = (struct named){.store = a->env->source,
			       .each = most == 0 ? CONFIRM_KEYS : most,
			       .epoch = &a->env->history.source_epoch,
			       .side = "source",
			       .names_only = true,
			       .cb = confirm_cb,
			       .data = a};
	for (size_t i = 0;
	     i < a->batch->n && read->n_keys < CONFIRM_SCANS * read->each;
	     i++) {
		struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_CONFIRM && it->source_key.n == 0) {
			it->reason = "no key of the source maps to this name";
			by_row_judge_absent(a->env, it);
			decision_log_item(a->env, it, it->reason);
		} else if (it->step == ITEM_CONFIRM) {
			named_add(read, it->source_key);
		}
	}
	if (read->n_keys == 0) {
		apply_step_later(a);
		return;
	}
	a->request = REQUEST_CONFIRM;
	a->read_ms = sched_now(a->env->sched);
	named_start(read);
}
