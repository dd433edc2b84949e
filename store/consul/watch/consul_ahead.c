/* consul_ahead.c: reads the values of a large change by their prefixes, before
 * a round checks its keys.
 *
 *   names that are all new, or probably all changed --> runs with one prefix
 *      --> `?recurse` for each --> cw->ahead --> checks, batches
 *
 * By name, a trip of the line brings some 2,000 keys, and each key needs two:
 * its check and its value. By prefix, a trip brings megabytes.
 *
 * Nothing depends on these reads. A key that they do not bring, for whatever
 * reason, is checked and read by its name.
 */
#include "store/consul/watch/consul_watch.h"

/* No more requests start when the values take so much memory. */
#define AHEAD_BYTES ((size_t)16 << 20)
/* The size that one answer should have, and that it may have. */
#define RUN_BYTES ((size_t)512 * 1024)
#define RUN_BYTES_MAX (4 * RUN_BYTES)
/* Fewer names fit into one transaction. */
#define RUN_LEAST 64

static void on_run(struct http_call *call);

static bool is_wanted(const struct consul_watch *cw, size_t pos)
{
	const struct watch_ahead *a = &cw->ahead;

	return (cw->todo[pos] & a->todo) != 0 && a->items[pos] == NULL;
}

/* Finds the next run of wanted names. False: there is none. */
static bool next_run(struct consul_watch *cw, struct probe_range *r)
{
	struct watch_ahead *a = &cw->ahead;

	while (a->at < a->end) {
		size_t each = names_at(&cw->fresh, a->at).n + WATCH_PAIR_BYTES +
			      cw->c->pair_size / 3 * 4;
		size_t most = KV_MAX(RUN_BYTES / each, (size_t)1);

		a->wanted_to = KV_MAX(a->wanted_to, a->at);
		while (a->wanted_to < a->end && is_wanted(cw, a->wanted_to)) {
			a->wanted_to++;
		}
		most = KV_MIN(most, a->wanted_to - a->at);
		r->from = a->at;
		a->at += most < RUN_LEAST ? KV_MAX(most, (size_t)1)
					  : names_run(&cw->fresh, a->at, most,
						      cw->prefix.n, &r->common);
		r->to = a->at;
		if (r->to - r->from >= RUN_LEAST) {
			return true;
		}
	}
	return false;
}

static void start_lane(struct probe_lane *lane)
{
	struct consul_watch *cw = lane->cw;
	struct probe_range *r = &lane->range;

	while (!cw->ahead.full && next_run(cw, r)) {
		struct slice prefix = names_at(&cw->fresh, r->from);

		prefix.n = r->common;
		lane->call = (struct http_call){.values = true,
						.max_reply = RUN_BYTES_MAX,
						.done = on_run,
						.ctx = lane};
		if (consul_tree_path(cw->c, &lane->call.path, prefix,
				     CONSUL_CONSISTENT)) {
			cw->probing++;
			http_start(cw->c->http, &lane->call);
			return;
		}
	}
}

/* Keeps the pairs that belong to the run; both are sorted. False: the answer is
 * of no use. */
static bool take_run(struct probe_lane *lane)
{
	struct consul_watch *cw = lane->cw;
	struct watch_ahead *a = &cw->ahead;
	struct http_call *call = &lane->call;
	size_t pos = lane->range.from;
	struct kv_err err = {0};
	struct txn_answer in;

	if (http_check(call, true) != KV_OK || call->code != 200 ||
	    call->epoch != cw->epoch ||
	    txn_parse_pairs(&a->arena, slice_of(call->reply.p, call->reply.n),
			    &in, &err) != KV_OK) {
		return false;
	}
	for (size_t k = 0; k < in.n_entries && pos < lane->range.to;) {
		int cmp =
		    slice_cmp(in.entries[k].key, names_at(&cw->fresh, pos));

		if (cmp == 0) {
			a->items[pos] = &in.entries[k];
		}
		k += cmp <= 0;
		pos += cmp >= 0;
	}
	return true;
}

static void on_run(struct http_call *call)
{
	struct probe_lane *lane = call->ctx;
	struct consul_watch *cw = lane->cw;
	struct watch_ahead *a = &cw->ahead;

	cw->probing--;
	cw->began_bytes += call->bytes; /* what has changed earns no pause */
	a->full = a->full || !take_run(lane) || a->arena.total >= AHEAD_BYTES;
	http_call_reset(call);
	*call = (struct http_call){0};
	start_lane(lane);
	if (cw->probing == 0) {
		ahead_done(cw);
	}
}

void ahead_start(struct consul_watch *cw, uint8_t todo, size_t from, size_t to)
{
	struct watch_ahead *a = &cw->ahead;

	PRE(cw->probing == 0);
	if (a->items == NULL && !a->full) {
		a->items = kv_calloc(cw->fresh.n, sizeof *a->items);
		a->full = a->items == NULL;
	}
	a->todo = todo;
	a->at = a->wanted_to = from;
	a->end = to;
	for (size_t i = 0; i < PROBE_LANES; i++) {
		cw->lanes[i].cw = cw;
		start_lane(&cw->lanes[i]);
	}
	if (cw->probing == 0) {
		ahead_done(cw);
	}
}

void ahead_fill(struct consul_watch *cw, size_t pos, struct consul_item *it)
{
	const struct txn_entry **items = cw->ahead.items;

	if (items != NULL && items[pos] != NULL &&
	    !fetch_needs_name(cw->c, it->key)) {
		fetch_take(cw->c, it, items[pos]);
	}
}

void ahead_clear(struct consul_watch *cw)
{
	kv_free(cw->ahead.items);
	arena_free(&cw->ahead.arena);
	cw->ahead = (struct watch_ahead){0};
}
