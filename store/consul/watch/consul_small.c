/* consul_small.c: the watch of a small tree waits for its pairs, not its names.
 *
 *   `?recurse`, waited for --> `fresh` and `ahead` --> checks of what changed
 *              `--(too long, or a garbled name)--> a round with names
 *
 * The pairs show which keys have changed, so the others need no check. Those
 * that have changed still do: the query keeps the rights that it began with, so
 * it can bring a value that was written after the token had lost them.
 *
 * Consul cannot limit an answer, or tell its size beforehand. So the size is
 * estimated from the values that the store read last. These may not be
 * typical, so whenever a tree begins to seem small, the watch first reads a
 * sample from all over it. */
#include "store/consul/watch/consul_watch.h"

/* With more keys, or more bytes after compression, it costs less to list the
 * names and find the sections that changed. */
#define SMALL_KEYS 1024
#define SMALL_PACKED_BYTES ((uint64_t)32 * 1024)
/* More bytes of values will hardly compress to that size. */
#define SMALL_VALUE_BYTES (4 * SMALL_PACKED_BYTES)
/* A longer answer is not read to its end. */
#define ANSWER_BYTES ((size_t)512 * 1024)
/* With Consul's default limit for a value, a sample has at most 8 MiB. */
#define SAMPLE_KEYS ((size_t)16)
/* A tree that was not watched for so long may have grown to any size. */
#define UNWATCHED_MS 5000

/* The answer arrives without a permit, and is copied when it is parsed. */
size_t small_answer_limit(const struct consul_watch *cw)
{
	return KV_MIN(ANSWER_BYTES, watch_allowance(cw->w) / 2);
}

static void note_unfit(struct consul_watch *cw)
{
	cw->unfit_keys = KV_MAX(cw->known.n, cw->fresh.n);
	cw->unfit_since_ms = sched_now(cw->c->st->sched);
	cw->sampled = false;
}

/* A tree is tried again when half of its keys are gone, or after a much later
 * round. Time alone is not enough: a quiet tree would be read for nothing. */
static bool is_still_unfit(const struct consul_watch *cw)
{
	if (cw->unfit_keys == 0 || cw->known.n <= cw->unfit_keys / 2) {
		return false;
	}
	return cw->ended_ms <= cw->unfit_since_ms + cw->c->unfit_ms;
}

static bool has_few_keys(const struct consul_watch *cw)
{
	return cw->known.n > 0 && cw->known.n <= SMALL_KEYS;
}

static bool has_small_values(const struct consul_watch *cw)
{
	const struct consul *c = cw->c;
	size_t each = WATCH_PAIR_BYTES + c->pair_size / 3 * 4;

	PRE(cw->known.n > 0);
	if (c->pair_size == 0) {
		return false; /* no value has been read yet */
	}
	return each <= small_answer_limit(cw) / cw->known.n &&
	       c->pair_size <= SMALL_VALUE_BYTES / cw->known.n;
}

bool small_is_likely(const struct consul_watch *cw)
{
	uint64_t seen_ms = KV_MAX(cw->listed_ms, cw->checked_ms);

	if (cw->one_key || consul_url_part(cw->prefix, true) < cw->prefix.n) {
		return false; /* the answer would have other keys, too */
	}
	if (sched_now(cw->c->st->sched) - seen_ms > UNWATCHED_MS) {
		return false;
	}
	return !is_still_unfit(cw) && has_few_keys(cw) && has_small_values(cw);
}

/* Only the sizes matter, and fetch_take() has noted them. */
static void on_sample(struct fetch *f)
{
	struct consul_watch *cw =
	    kv_container_of(f, struct consul_watch, fetch);

	arena_free(&cw->values);
	if (f->err.status != KV_OK && !f->too_long) {
		watch_fail(cw, &f->err);
		return;
	}
	if (f->too_long || !has_small_values(cw)) {
		note_unfit(cw);
	} else {
		cw->sampled = true;
	}
	watch_round_start(cw, watch_take_want(cw));
}

static void start_sample(struct consul_watch *cw)
{
	PRE(cw->plan_at == cw->plan_n && cw->known.n > SAMPLE_KEYS);
	kv_free(cw->items);
	cw->items = kv_calloc(SAMPLE_KEYS, sizeof *cw->items);
	if (cw->items == NULL) {
		watch_fail_memory(cw);
		return;
	}
	for (size_t i = 0; i < SAMPLE_KEYS; i++) {
		size_t pos = i * (cw->known.n - 1) / (SAMPLE_KEYS - 1);

		cw->items[i].key = names_at(&cw->known, pos);
	}
	cw->fetch = (struct fetch){.consul = cw->c,
				   .items = cw->items,
				   .n = SAMPLE_KEYS,
				   .kind = FETCH_GET,
				   .how = CONSUL_CONSISTENT,
				   .max_reply = small_answer_limit(cw),
				   .arena = &cw->values,
				   .done = on_sample};
	fetch_start(&cw->fetch);
}

bool small_maybe_sample(struct consul_watch *cw)
{
	if (!small_is_likely(cw)) {
		cw->sampled = false;
		return false;
	}
	if (cw->sampled || cw->known.n <= SAMPLE_KEYS) {
		return false;
	}
	start_sample(cw);
	return true;
}

/* Would a list of names have the same name in the next position? */
static bool is_next_name(const struct consul_watch *cw, struct slice key)
{
	const struct consul_names *x = &cw->fresh;

	if (key.n == 0 || !slice_starts(key, cw->prefix) ||
	    fetch_needs_name(cw->c, key)) {
		return false;
	}
	return x->n == 0 || slice_cmp(names_at(x, x->n - 1), key) < 0;
}

static bool take_pairs(struct consul_watch *cw, struct slice body)
{
	struct watch_ahead *a = &cw->ahead;
	struct kv_err err = {0};
	struct txn_answer in;

	PRE(a->items == NULL && cw->fresh.n == 0);
	if (txn_parse_pairs(&a->arena, body, &in, &err) != KV_OK) {
		return false;
	}
	a->full = true;
	a->items = kv_calloc(KV_MAX(in.n_entries, 1), sizeof *a->items);
	if (a->items == NULL) {
		return false;
	}
	for (size_t i = 0; i < in.n_entries; i++) {
		struct slice key = in.entries[i].key;

		if (!is_next_name(cw, key) || !names_add(&cw->fresh, key, 0)) {
			return false;
		}
		a->items[i] = &in.entries[i];
	}
	return true;
}

bool small_take_answer(struct consul_watch *cw, const struct http_call *call)
{
	bool ok = !call->too_long;

	PRE(cw->lists_pairs);
	if (ok && call->err.status == KV_OK && call->code == 200) {
		ok = take_pairs(cw, slice_of(call->reply.p, call->reply.n));
	}
	if (!ok || call->bytes > SMALL_PACKED_BYTES) {
		note_unfit(cw);
	}
	return ok;
}

bool small_is_unchanged(const struct consul_watch *cw, size_t pos)
{
	uint64_t known = cw->fresh.names[pos].index;
	uint64_t listed;

	PRE(cw->lists_pairs && cw->ahead.items != NULL);
	listed = cw->ahead.items[pos]->index;
	if ((cw->todo[pos] & TODO_CREATED) != 0 || listed > cw->found_to) {
		return false;
	}
	return known == 0 || known == listed;
}
