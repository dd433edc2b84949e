/* key_check.c: checks whether the leader has copied the current values of
 * some keys. */
#include "agent/process/ha/key_check.h"

#include <stdlib.h>

#include "agent/rules/content.h"
#include "agent/rules/filter.h"

/* Values may be large, so at most this many are read at once. */
#define READ_MAX 128
/* A leader saves a segment long before it has copied so many keys. */
#define CHANGED_MAX 100000

void key_check_clear(struct key_check *k)
{
	PRE(!scope_is_pending(&k->work));
	named_free(&k->source);
	named_free(&k->target);
	arena_free(&k->arena);
	kv_free(k->keys);
	k->keys = NULL;
	k->n = k->cap = k->from = k->to = 0;
}

static void finish(struct key_check *k, bool is_copied)
{
	k->is_copied = is_copied;
	key_check_clear(k);
	if (!k->scope->canceled) {
		k->done(k->ctx);
	}
}

void key_check_add(struct key_check *k, struct slice key)
{
	struct key_check_key added = {.target = slice_dup(&k->arena, key)};

	if (mapping_to_source(k->env->mapping, added.target, &k->arena,
			      &added.source, NULL) == KV_OK &&
	    filter_pass(k->env->conf, added.source)) {
		mem_grow((void **)&k->keys, &k->cap, k->n + 1, sizeof *k->keys);
		k->keys[k->n++] = added;
	}
}

/* ---- comparing ---- */

static bool is_absent(const struct conf_route *conf,
		      const struct store_pair *source)
{
	return source == NULL || filter_skips(conf, source->leased);
}

/* Is this change of the key, or a later one, the source's last? */
static bool is_last_change(const struct key_check *k, uint64_t index,
			   const struct kv_hash *hash,
			   const struct store_pair *source)
{
	struct kv_hash now;

	if (!store_capabilities(k->env->source)->local_indexes) {
		return index >= source->index;
	}
	now = content_hash(content_of_pair(source));
	return kv_hash_eq(hash, &now);
}

/* A target that still has the row's version has lost the write since. */
static bool is_undone(const struct state_row *row,
		      const struct store_pair *target)
{
	struct store_version before = {row->version_a, row->version_b};

	if (row->kind == STATE_ROW_OVERRIDDEN ||
	    row->kind == STATE_ROW_REVIVED) {
		return false;
	}
	return target != NULL && store_version_eq(target->version, before);
}

/* Does the journal show that the leader has dealt with the key as it is at the
 * source? `source` NULL: it is absent. */
static bool is_dealt_with(const struct key_check *k,
			  const struct key_check_key *key,
			  const struct store_pair *source,
			  const struct store_pair *target)
{
	const struct state_intent *in = key->newest;
	const struct state_row *row = &key->row;

	if (in != NULL && (!in->is_done || is_undone(row, target))) {
		return false;
	}
	if (in != NULL && source == NULL) {
		return in->is_delete;
	}
	if (in != NULL) {
		return !in->is_delete &&
		       is_last_change(k, in->source_index, &in->hash, source);
	}
	if (state_row_is_yielded(row) &&
	    k->env->conf->conflict == CONF_TARGET_WINS) {
		return true; /* whatever the source does */
	}
	if (source == NULL) {
		return row->kind == STATE_ROW_GONE;
	}
	return (row->kind == STATE_ROW_OWNED || state_row_is_yielded(row)) &&
	       is_last_change(k, row->source_index, &row->hash, source);
}

static bool is_key_copied(const struct key_check *k,
			  const struct key_check_key *key)
{
	const struct conf_route *conf = k->env->conf;
	const struct store_pair *source = named_find(&k->source, key->source);
	const struct store_pair *target = named_find(&k->target, key->target);

	if (is_absent(conf, source)) {
		return target == NULL || target->directory ||
		       conf->delete_policy == CONF_DELETE_NEVER ||
		       is_dealt_with(k, key, NULL, target);
	}
	if (is_dealt_with(k, key, source, target)) {
		return true;
	}
	return target != NULL &&
	       content_eq(content_of_pair(source), content_of_pair(target));
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void start_read(struct key_check *k, struct named *read)
{
	scope_begin(k->scope, &k->work, cancel_read, read);
	named_start(read);
}

/* False: the check has finished. */
static bool end_read(struct key_check *k, const struct named *read)
{
	k->err = read->err;
	if (!scope_end(&k->work) || k->err.status != KV_OK) {
		finish(k, false);
		return false;
	}
	return true;
}

static void read_next_keys(struct key_check *k);

static void target_cb(struct named *read)
{
	struct key_check *k = read->data;

	if (!end_read(k, read)) {
		return;
	}
	for (size_t i = k->from; i < k->to; i++) {
		if (!is_key_copied(k, &k->keys[i])) {
			finish(k, false);
			return;
		}
	}
	read_next_keys(k);
}

static void source_cb(struct named *read)
{
	struct key_check *k = read->data;

	if (end_read(k, read)) {
		start_read(k, &k->target);
	}
}

static void read_next_keys(struct key_check *k)
{
	if (k->to == k->n) {
		finish(k, true);
		return;
	}
	k->from = k->to;
	k->to = KV_MIN(k->n, k->from + READ_MAX);
	named_free(&k->source);
	named_free(&k->target);
	k->source =
	    (struct named){.store = k->env->source, .cb = source_cb, .data = k};
	k->target =
	    (struct named){.store = k->env->target, .cb = target_cb, .data = k};
	for (size_t i = k->from; i < k->to; i++) {
		named_add(&k->source, k->keys[i].source);
		named_add(&k->target, k->keys[i].target);
	}
	start_read(k, &k->source);
}

static int by_target(const void *x, const void *y)
{
	const struct key_check_key *a = x;
	const struct key_check_key *b = y;

	return slice_cmp(a->target, b->target);
}

static void drop_duplicates(struct key_check *k)
{
	size_t n = 0;

	if (k->n > 0) {
		qsort(k->keys, k->n, sizeof *k->keys, by_target);
	}
	for (size_t i = 0; i < k->n; i++) {
		if (n == 0 || by_target(&k->keys[n - 1], &k->keys[i]) != 0) {
			k->keys[n++] = k->keys[i];
		}
	}
	k->n = n;
}

static bool is_newer(const struct state_intent *a, const struct state_intent *b)
{
	if (b == NULL || a->source_index > b->source_index) {
		return true;
	}
	return a->source_index == b->source_index && a->is_done;
}

/* Runs on the worker. */
static void ledger_work(void *ctx)
{
	struct key_check *k = ctx;
	const struct route_env *env = k->env;
	struct state_intent *intents = NULL;
	int64_t *ids;
	size_t n = 0;

	k->err.status = state_intents_load(env->state, env->route, &k->arena,
					   &intents, &ids, &n, &k->err);
	for (size_t i = 0; i < n; i++) {
		struct key_check_key wanted = {.target = intents[i].key};
		struct key_check_key *key =
		    bsearch(&wanted, k->keys, k->n, sizeof *key, by_target);

		if (key != NULL && is_newer(&intents[i], key->newest)) {
			key->newest = &intents[i];
		}
	}
	for (size_t i = 0; i < k->n && k->err.status == KV_OK; i++) {
		k->err.status =
		    state_ledger_get(env->state, env->route, &k->keys[i].target,
				     1, &k->keys[i].row, &k->err);
	}
}

static void ledger_done(void *ctx)
{
	struct key_check *k = ctx;

	if (k->scope->canceled || k->err.status != KV_OK) {
		finish(k, false);
	} else {
		read_next_keys(k);
	}
}

void key_check_start(struct key_check *k)
{
	PRE(!scope_is_pending(&k->work) && k->to == 0);
	kv_err_clear(&k->err);
	drop_duplicates(k);
	if (k->n == 0) {
		finish(k, true);
		return;
	}
	scope_submit(k->scope, &k->job, k->env->worker, ledger_work,
		     ledger_done, k);
}

/* ---- finding the changed keys ---- */

static void merge_closed(void *ctx)
{
	struct key_check *k = ctx;

	if (!scope_end(&k->work) || k->err.status != KV_OK ||
	    k->n >= CHANGED_MAX) {
		finish(k, false);
	} else {
		key_check_start(k);
	}
}

static void close_merge(void *ctx)
{
	struct key_check *k = ctx;
	struct merge *merge = k->merge;

	k->merge = NULL;
	if (merge != NULL) {
		merge_close(merge, merge_closed, k);
	}
}

static bool has_changed(const struct key_check *k,
			const struct merge_item *item)
{
	if (item->source != NULL) {
		return item->source->index > k->since;
	}
	return !item->may_exist && merge_has_row(item, STATE_ROW_OWNED);
}

static bool merge_item(void *ctx, const struct merge_item *item)
{
	struct key_check *k = ctx;

	if (k->n < CHANGED_MAX && has_changed(k, item)) {
		key_check_add(k, item->key);
	}
	return true;
}

static void merge_ended(void *ctx, const struct kv_err *err)
{
	struct key_check *k = ctx;

	k->err = *err;
	close_merge(k);
}

void key_check_changed(struct key_check *k, uint64_t since)
{
	const struct route_env *env = k->env;

	k->since = since;
	k->merge = merge_open(&(struct merge_params){.sched = k->scope->sched,
						     .source = env->source,
						     .target = env->target,
						     .conf = env->conf,
						     .mapping = env->mapping,
						     .worker = env->worker,
						     .state = env->state,
						     .route = env->route,
						     .source_now = true,
						     .skip_values = true,
						     .item = merge_item,
						     .end = merge_ended,
						     .ctx = k});
	scope_begin(k->scope, &k->work, close_merge, k);
	merge_start(k->merge);
}
