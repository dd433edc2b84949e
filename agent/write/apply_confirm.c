/* apply_confirm.c: the step CONFIRM of a batch. A list of the source lacks
 * these keys. That alone does not prove that they were deleted: the list may be
 * an older one, or leave out keys that the token may not read. Therefore each
 * key is read by name.
 *
 *   keys --> scan(source, names) --+--> absent: deletes.h decides
 *                                  +--> there: READ
 *                                  `--> may not be read: quarantine
 *
 * A scan takes only so many names. Several are under way at once, as a distant
 * source would otherwise confirm only some hundred deletes a second.
 */
#include <stdlib.h>

#include "agent/write/apply_int.h"

/* The keys of one scan if the source sets no limit, and the scans that are
 * under way together. */
#define CONFIRM_KEYS 1024
#define CONFIRM_SCANS 16

const struct store_pair *apply_find_pair(const struct store_page *page,
					 size_t *pos, struct slice key)
{
	while (*pos < page->n && slice_cmp(page->pairs[*pos].key, key) < 0) {
		(*pos)++;
	}
	if (*pos < page->n && slice_eq(page->pairs[*pos].key, key)) {
		return &page->pairs[*pos];
	}
	return NULL;
}

void apply_judge_absent(struct apply *a, struct batch_item *it)
{
	switch (delete_judge(a->env, it->why, true)) {
	case DELETE_GO:
		apply_write_by_row(it);
		break;
	case DELETE_HOLD:
		it->hold = HOLD_ADD;
		apply_keep_by_row(it);
		break;
	case DELETE_KEEP:
	default:
		apply_item_done(it);
		break;
	}
}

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
		apply_judge_absent(a, it);
	} else if (pair->unreadable) {
		it->read_index = pair->index;
		it->refused = ENV_HIDDEN_KEPT;
		it->content.unreadable = true;
		apply_quarantine_by_row(it);
	} else {
		it->step = ITEM_READ;
	}
}

static void judge_answers(struct apply *a, const struct store_scan *req)
{
	const size_t *items = a->read_items[APPLY_SOURCE] +
			      (req->keys - a->read_keys[APPLY_SOURCE]);
	size_t pos = 0;

	for (size_t i = 0; i < req->n_keys; i++) {
		judge_answer(a, &a->batch->items[items[i]],
			     apply_find_pair(req->page, &pos, req->keys[i]),
			     req->page->at);
	}
}

/* All scans have ended. Keys whose scan has failed are still to be confirmed.
 */
static void end_scans(struct apply *a)
{
	a->request = REQUEST_NONE;
	for (size_t i = 0; i < a->n_confirms && !a->aborting; i++) {
		if (a->confirms[i].err.status != KV_OK) {
			apply_trouble(a, &a->confirms[i].err);
			return;
		}
	}
	env_adapt_deletes(a->env, sched_now(a->env->sched) - a->confirm_ms);
	apply_step(a);
}

static void confirm_cb(struct store_scan *req)
{
	struct apply *a = req->data;

	req->data = NULL; /* it has ended */
	if (req->err.status == KV_OK &&
	    req->page->origin.epoch != a->env->source_epoch) {
		(void)kv_fail(
		    &req->err, KV_NOT_REACHABLE,
		    "the source was connected again, and is checked first");
	}
	if (req->err.status == KV_OK && !a->aborting) {
		judge_answers(a, req);
	}
	store_page_free(req->page);
	req->page = NULL;
	if (--a->reads_pending == 0) {
		end_scans(a);
	}
}

struct wanted {
	struct slice key;
	size_t item;
};

static int by_key(const void *x, const void *y)
{
	const struct wanted *a = x;
	const struct wanted *b = y;

	return slice_cmp(a->key, b->key);
}

/* Fills a->confirms with the next keys, sorted. False: no memory. */
static bool prepare_scans(struct apply *a)
{
	uint32_t most = store_capabilities(a->env->source)->max_ops;
	size_t each = most == 0 ? CONFIRM_KEYS : most;
	size_t cap = KV_MIN(a->batch->n, CONFIRM_SCANS * each);
	struct wanted *wanted;
	struct slice *keys;
	size_t *items;
	size_t n = 0;

	arena_reset(&a->scratch);
	wanted = arena_alloc(&a->scratch, cap * sizeof *wanted);
	keys = arena_alloc(&a->scratch, cap * sizeof *keys);
	items = arena_alloc(&a->scratch, cap * sizeof *items);
	a->confirms =
	    arena_alloc(&a->scratch, (cap / each + 1) * sizeof *a->confirms);
	if (wanted == NULL || keys == NULL || items == NULL ||
	    a->confirms == NULL) {
		return false;
	}
	for (size_t i = 0; i < a->batch->n && n < cap; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_CONFIRM && it->source_key.n == 0) {
			apply_judge_absent(a,
					   it); /* no source key maps to it */
		} else if (it->step == ITEM_CONFIRM) {
			wanted[n++] = (struct wanted){it->source_key, i};
		}
	}
	if (n > 0) {
		qsort(wanted, n, sizeof *wanted, by_key);
	}
	for (size_t i = 0; i < n; i++) {
		keys[i] = wanted[i].key;
		items[i] = wanted[i].item;
	}
	a->read_keys[APPLY_SOURCE] = keys;
	a->read_items[APPLY_SOURCE] = items;
	a->n_confirms = 0;
	for (size_t at = 0; at < n; at += each) {
		a->confirms[a->n_confirms++] =
		    (struct store_scan){.keys = keys + at,
					.n_keys = KV_MIN(each, n - at),
					.names_only = true,
					.cb = confirm_cb,
					.data = a};
	}
	return true;
}

void apply_confirm_start(struct apply *a)
{
	if (!prepare_scans(a)) {
		apply_trouble_memory(a);
		return;
	}
	if (a->n_confirms == 0) {
		apply_step_later(a);
		return;
	}
	a->request = REQUEST_CONFIRM;
	a->confirm_ms = sched_now(a->env->sched);
	a->reads_pending = 0;
	for (size_t i = 0; i < a->n_confirms; i++) {
		if (store_scan(a->env->source, &a->confirms[i]) == KV_OK) {
			a->reads_pending++;
		} else {
			a->confirms[i].data = NULL;
		}
	}
	if (a->reads_pending == 0) {
		end_scans(a);
	}
}

void apply_confirm_cancel(struct apply *a)
{
	for (size_t i = 0; i < a->n_confirms; i++) {
		if (a->confirms[i].data != NULL) {
			store_cancel(&a->confirms[i].req);
		}
	}
}
