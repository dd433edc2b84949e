/* old_store_judge.c: reads a chunk of queued keys at the old store and in the
 * ledger, and counts those that another client has changed. */
#include "agent/cutover/old_store_int.h"
#include "agent/write/apply/decide.h"
#include "agent/write/client_change.h"
#include "state/commit.h"

/* The values of old_store.counted. OVERWRITTEN is final. */
enum counted_as { NOT_COUNTED, PRESENT, OVERWRITTEN };

static bool is_counted(const void *value, const void *ctx KV_UNUSED)
{
	const enum counted_as *as = value;

	return as != NULL && *as != NOT_COUNTED;
}

static void count(struct old_store *w, struct slice key, enum counted_as how,
		  const char *kind)
{
	struct cutover_keys *k = &w->found.changed;
	const enum counted_as *was = key_table_find(&w->counted, key);
	enum counted_as *as;

	if (is_counted(was, NULL) ? *was == OVERWRITTEN : how == NOT_COUNTED) {
		return;
	}
	as = key_table_add_pruning(&w->counted, key, is_counted, NULL);
	cutover_unlist_key(k, key);
	k->n -= *as != NOT_COUNTED ? 1 : 0;
	*as = how;
	w->found.overwritten += how == OVERWRITTEN ? 1 : 0;
	if (how != NOT_COUNTED) {
		cutover_add_key(k, key, kind);
	}
}

/* A scheduled job reports such a key once, or it would fail for good. */
static bool counts_as_overwritten(const struct old_store *w,
				  const struct state_conflict *c)
{
	uint64_t age_ms = agent_age_ms(w->back);
	bool is_earlier = c->wall_ms + age_ms < sched_wall(w->env->sched);

	if (w->back->conf.is_file_pass && is_earlier) {
		return false;
	}
	return strcmp(c->decision, STATE_SOURCE_WINS) == 0;
}

static void push(struct queue *q, struct slice key)
{
	mem_grow((void **)&q->keys, &q->cap, q->n + 1, sizeof *q->keys);
	q->keys[q->n++] = slice_dup(&q->arena, key);
}

void old_store_enqueue(struct old_store *w, struct slice key)
{
	push(&w->queue, key);
	if (w->queue.n == 1 || w->queue.n == QUEUE_FULL) {
		old_store_wake(w);
	}
}

/* A saved row can settle a client change without any event at the old store:
 * the primary may have been given the same value. */
void old_store_row_saved_cb(void *ctx, struct slice key)
{
	struct old_store *w = ctx;
	struct chunk *c = &w->chunk;

	for (size_t i = 0; c->stage != CHUNK_NONE && i < c->n; i++) {
		if (slice_eq(w->round.keys[c->pos + i], key)) {
			c->moved[i] = true;
		}
	}
	if (is_counted(key_table_find(&w->counted, key), NULL)) {
		old_store_enqueue(w, key);
	}
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void read_cb(struct named *req)
{
	struct chunk *c = req->data;

	(void)scope_end(&c->reading);
}

/* An empty chunk reads only the conflict list. */
void old_store_begin_chunk(struct old_store *w)
{
	struct chunk *c = &w->chunk;

	PRE(c->stage == CHUNK_NONE && c->pos <= w->round.n);
	c->stage = CHUNK_READS_STORE;
	c->n = KV_MIN(w->round.n - c->pos, (size_t)CHUNK);
	memset(c->moved, 0, sizeof c->moved);
	c->read = (struct named){.store = w->store, .cb = read_cb, .data = c};
	for (size_t i = 0; i < c->n; i++) {
		named_add(&c->read, w->round.keys[c->pos + i]);
	}
	scope_begin(&w->scope, &c->reading, cancel_read, &c->read);
	named_start(&c->read);
}

static void ledger_work(void *ctx)
{
	struct old_store *w = ctx;
	struct chunk *c = &w->chunk;
	struct state *st = w->env->state;
	int64_t *ids;
	int status = KV_OK;

	kv_err_clear(&c->err);
	if (c->n > 0) {
		status = state_ledger_get(st, w->route, w->round.keys + c->pos,
					  c->n, c->rows, &c->err);
	}
	if (status == KV_OK) {
		status =
		    state_intents_load(st, w->route, &c->arena, &c->intents,
				       &ids, &c->n_intents, &c->err);
	}
	if (status == KV_OK) {
		status = state_conflict_page(
		    st, w->route, w->seq, STATE_CONFLICTS_MAX, &c->arena,
		    &c->conflicts, &c->seqs, &c->n_conflicts, &c->err);
	}
	c->err.status = status;
}

void old_store_read_ledger(struct old_store *w)
{
	struct chunk *c = &w->chunk;

	c->stage = CHUNK_READS_LEDGER;
	scope_submit(&w->scope, &c->job, w->env->worker, ledger_work,
		     old_store_wake, w);
}

/* Fills `in` for a key of the chunk, and returns its client_change_kind(). */
static const char *compare_with_row(const struct old_store *w, size_t i,
				    struct reconcile_in *in)
{
	const struct chunk *c = &w->chunk;
	struct slice key = w->round.keys[c->pos + i];
	struct decide_read read = {.target = named_find(&c->read, key),
				   .row = &c->rows[i]};

	decide_input(w->env, &read, in);
	in->target.released = named_is_released(&c->read, key);
	return client_change_kind(w->env, &in->target, in->row);
}

bool old_store_is_returned_parent(const struct reconcile_in *in)
{
	return in->target.present &&
	       client_change_lacks_copy(&in->target, in->row);
}

/* A returned parent has null data, and the primary's znode may have empty data.
 * This happens only between two ZooKeepers, where a key keeps its name. The
 * stream rereads each key of `unreported`, whether or not it was deleted. */
static void copy_again(struct old_store *w, struct slice key)
{
	unreported_add(&w->env->unreported, key, key, 0);
	sched_post(w->env->sched, w->env->watch.task);
}

/* The ledger was read after the store. A write of ROUTE-back that the store has
 * shown is therefore in the key's row or in an intent, unless a later write has
 * replaced the row. */
static void judge(struct old_store *w, size_t i)
{
	const struct chunk *c = &w->chunk;
	struct slice key = w->round.keys[c->pos + i];
	struct reconcile_in in;
	const char *kind = compare_with_row(w, i, &in);

	if (kind == NULL && old_store_is_returned_parent(&in)) {
		copy_again(w, key);
	}
	for (size_t k = 0; kind != NULL && k < c->n_intents; k++) {
		const struct state_intent *it = &c->intents[k];

		if (slice_eq(it->key, key) &&
		    it->is_delete != in.target.present &&
		    (it->is_delete || kv_hash_eq(&it->hash, &in.target.hash))) {
			kind = NULL;
		}
	}
	if (kind != NULL && c->moved[i]) {
		old_store_enqueue(w, key);
	} else {
		count(w, key, kind == NULL ? NOT_COUNTED : PRESENT, kind);
	}
}

void old_store_judge_chunk(struct old_store *w)
{
	const struct chunk *c = &w->chunk;

	for (size_t i = 0; i < c->n; i++) {
		judge(w, i);
	}
	for (size_t i = 0; i < c->n_conflicts; i++) {
		w->seq = c->seqs[i];
		if (counts_as_overwritten(w, &c->conflicts[i])) {
			count(w, c->conflicts[i].key, OVERWRITTEN,
			      "overwritten");
		}
	}
}
