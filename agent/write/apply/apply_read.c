/* apply_read.c: the step READ of a batch. Keys that the ledger's row cannot
 * decide are read by name at both stores at once. Then apply_decide.c decides
 * them. The source is left out for items with `reads_target_only`.
 *
 *   keys --+--> scan(source, keys) --+--> apply_decide() --> next step
 *          `--> scan(target, keys) --'
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/history.h"

/* While the usual size of a value is not known, so many keys are read at once:
 * their values are in memory together. */
#define FIRST_KEYS 32

static void free_pages(struct apply *a)
{
	named_free(&a->read[APPLY_SOURCE]);
	named_free(&a->read[APPLY_TARGET]);
}

/* Sets *err if a read has failed. */
static void check_reads(const struct apply *a, struct kv_err *err)
{
	for (int side = APPLY_SOURCE; side <= APPLY_TARGET; side++) {
		if (a->read[side].err.status != KV_OK) {
			*err = a->read[side].err;
			blame_store(err, side == APPLY_SOURCE ? COUNT_SOURCE
							      : COUNT_TARGET);
			return;
		}
	}
}

void apply_learn_size(struct apply *a)
{
	size_t usual = 0;

	for (int side = APPLY_SOURCE; side <= APPLY_TARGET; side++) {
		const struct store_page *page = a->read[side].page;
		size_t size = 0;

		for (size_t i = 0; page != NULL && i < page->n; i++) {
			size += content_size(content_of_pair(&page->pairs[i]));
		}
		if (page != NULL && page->n > 0) {
			usual = KV_MAX(size / page->n + 1, usual);
		}
	}
	env_adapt_value_size(a->env, usual);
}

/* Sets *err if a key proves that the source went back. The rows were loaded
 * before this read began, so it cannot be stale. */
static void check_witnesses(const struct apply *a, struct kv_err *err)
{
	const struct named *source = &a->read[APPLY_SOURCE];
	const struct named *target = &a->read[APPLY_TARGET];

	for (size_t i = 0; i < target->n_keys; i++) {
		const struct batch_item *it =
		    batch_find(a->batch, target->keys[i]);

		if (named_compare(source, it->source_key, ROW_AT_SOURCE,
				  &it->row) == ROW_OLDER ||
		    row_index_is_reused(&it->row,
					named_find(source, it->source_key),
					named_find(target, it->key))) {
			history_fail_went_back(it->source_key, err);
			return;
		}
	}
}

/* READ has ended: decides the keys, or reports the error. */
static void end_reads(struct apply *a, struct kv_err *err)
{
	const struct named *source = &a->read[APPLY_SOURCE];

	a->request = REQUEST_NONE;
	apply_learn_size(a);
	if (a->dropped != NULL && source->page != NULL) {
		for (size_t i = 0; i < source->n_scans; i++) {
			dropped_note_page(a->dropped, source->scans[i].page,
					  false);
		}
	}
	if (err->status == KV_OK && !apply_is_aborting(a) &&
	    env_has_witnesses(a->env)) {
		check_witnesses(a, err);
	}
	if (err->status == KV_OK && !apply_is_aborting(a)) {
		env_adapt_reads(a->env, sched_now(a->env->sched) - a->read_ms);
		apply_decide(a);
	}
	free_pages(a);
	if (!apply_is_aborting(a) && err->status != KV_OK) {
		apply_trouble(a, err);
	} else {
		apply_step(a);
	}
}

static void read_cb(struct named *read)
{
	struct apply *a = read->data;

	PRE(a->reads_pending > 0);
	a->reads_pending--;
	if (a->reads_pending == 0) {
		struct kv_err err = {0};

		check_reads(a, &err);
		end_reads(a, &err);
	}
}

size_t apply_keys_in_scan(const struct route_env *env)
{
	size_t n = env->pace.value_size == 0 ? FIRST_KEYS : APPLY_READ_KEYS;

	n = KV_MIN(n, store_capabilities(env->source)->max_ops);
	n = KV_MIN(n, store_capabilities(env->target)->max_ops);
	return KV_MAX(n, 1);
}

/* Chooses the keys to read. A key that no source key maps to is read at the
 * target only. */
static void read_prepare(struct apply *a)
{
	size_t usual = a->env->pace.value_size;
	size_t each = apply_keys_in_scan(a->env);
	struct named *source = &a->read[APPLY_SOURCE];
	struct named *target = &a->read[APPLY_TARGET];
	size_t bytes = 0;
	size_t most;

	most = usual > 0 && a->env->pace.slow_reads ? APPLY_READ_SCANS * each
						    : each;
	arena_reset(&a->scratch);
	*source = (struct named){.store = a->env->source,
				 .each = each,
				 .with_acls = true,
				 .epoch = &a->env->history.source_epoch,
				 .side = "source",
				 .cb = read_cb,
				 .data = a};
	*target = (struct named){.store = a->env->target,
				 .each = each,
				 .with_acls = true,
				 .epoch = &a->env->history.target_epoch,
				 .side = "target",
				 .cb = read_cb,
				 .data = a};
	for (size_t i = 0; i < a->batch->n && target->n_keys < most &&
			   bytes < APPLY_READ_BYTES;
	     i++) {
		struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_READ) {
			bytes += KV_MAX(content_size(it->content), usual);
			named_add(target, it->key);
			if (!it->reads_target_only) {
				named_add(source, it->source_key);
			}
			tries_read_begins(a->env, it);
		}
	}
	POST(target->n_keys > 0);
}

void apply_read_start(struct apply *a)
{
	read_prepare(a);
	a->request = REQUEST_READ;
	a->read_ms = sched_now(a->env->sched);
	a->reads_pending = 2;
	named_start(&a->read[APPLY_SOURCE]);
	named_start(&a->read[APPLY_TARGET]);
}

void apply_cancel_reads(struct apply *a)
{
	named_cancel(&a->read[APPLY_SOURCE]);
	named_cancel(&a->read[APPLY_TARGET]);
}
