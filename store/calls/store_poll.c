/* store_poll.c: answers several polls with one scan; see poll.h.
 *
 *   store_poll --> joins a round that is still open, or opens one
 *   GATHER_MS later: one scan of all keys --> a page for each poll
 */
#include <stdlib.h>

#include "store/calls/store_impl.h"
#include "store/internal/poll.h"

/* Long enough for the tasks that timers of the same moment have posted. */
#define GATHER_MS 1
#define ROUND_KEYS 128U

/* It is the req.impl of each of its polls. */
struct poll_round {
	struct store *st;
	struct sched_timer gather; /* runs while the round is open */
	struct store_scan *polls[ROUND_KEYS];
	size_t n_polls;
	/* Copies, because a poll may be canceled before the scan ends. */
	struct slice keys[ROUND_KEYS];
	struct arena arena;
	struct store_scan scan;
};

static int no_memory(struct store_scan *req)
{
	return kv_fail(&req->err, KV_NO_MEMORY, "poll: no memory");
}

static void free_round(struct poll_round *r)
{
	sched_timer_stop(&r->gather);
	store_page_free(r->scan.page);
	arena_free(&r->arena);
	kv_free(r);
}

/* ---- the answer ---- */

static bool asks_for(const struct store_scan *req, struct slice key)
{
	return bsearch(&key, req->keys, req->n_keys, sizeof key, slice_order) !=
	       NULL;
}

static bool copy_pair(struct store_page *page, size_t *cap,
		      struct store_pair pair)
{
	struct store_pair *copy =
	    store_page_add(page, cap, pair.key, pair.value);

	if (copy == NULL) {
		return false;
	}
	pair.key = copy->key;
	pair.value = copy->value;
	*copy = pair;
	return store_attrs_set(&page->arena, &copy->attrs, pair.attrs);
}

/* The part of `all` that the poll has asked for. NULL: memory is out. */
static struct store_page *page_for(const struct store_scan *req,
				   const struct store_page *all)
{
	struct store_page *page = store_page_new();
	size_t cap = 0;

	if (page == NULL) {
		return NULL;
	}
	page->at = all->at;
	page->origin = all->origin;
	for (size_t i = 0; i < all->n; i++) {
		if (asks_for(req, all->pairs[i].key) &&
		    !copy_pair(page, &cap, all->pairs[i])) {
			store_page_free(page);
			return NULL;
		}
	}
	return page;
}

static void answer_poll(struct store_scan *req, const struct store_scan *scan)
{
	req->err = scan->err;
	if (scan->page != NULL) {
		req->page = page_for(req, scan->page);
		if (req->page == NULL) {
			(void)no_memory(req);
		}
	}
	store_done(&req->req);
}

static void scan_ended(struct store_scan *scan)
{
	struct poll_round *r = scan->data;

	for (size_t i = 0; i < r->n_polls; i++) {
		answer_poll(r->polls[i], scan);
	}
	free_round(r);
}

static void deliver_poll(struct store_req *r)
{
	struct store_scan *req = kv_container_of(r, struct store_scan, req);

	req->cb(req);
}

/* ---- the round ---- */

/* Sorts the keys, and returns how many remain without duplicates. */
static size_t sort_distinct(struct slice *keys, size_t n)
{
	size_t kept = 0;

	qsort(keys, n, sizeof *keys, slice_order);
	for (size_t i = 0; i < n; i++) {
		if (kept == 0 || !slice_eq(keys[kept - 1], keys[i])) {
			keys[kept++] = keys[i];
		}
	}
	return kept;
}

static void begin_scan(struct sched_timer *t)
{
	struct poll_round *r = kv_container_of(t, struct poll_round, gather);

	r->scan.n_keys = sort_distinct(r->keys, r->scan.n_keys);
	if (store_scan(r->st, &r->scan) != KV_OK) {
		scan_ended(&r->scan);
	}
}

static bool may_join(const struct poll_round *r, const struct store_scan *req)
{
	uint32_t most = store_capabilities(r->st)->max_ops;

	if (!IN(1, most, ROUND_KEYS)) {
		most = ROUND_KEYS;
	}
	return sched_timer_running(&r->gather) &&
	       r->scan.names_only == req->names_only &&
	       r->scan.n_keys + req->n_keys <= most;
}

/* The polls of an open round are among the newest requests. */
static struct poll_round *find_round(struct store *st,
				     const struct store_scan *req)
{
	const struct list *all = &st->outstanding;

	for (struct list *l = all->prev; l != all; l = l->prev) {
		struct store_req *other =
		    kv_container_of(l, struct store_req, link);

		if (other->kind == STORE_REQ_POLL &&
		    other->state == REQ_OUTSTANDING &&
		    may_join(other->impl, req)) {
			return other->impl;
		}
	}
	return NULL;
}

static struct poll_round *open_round(struct store *st, bool names_only)
{
	struct poll_round *r = kv_calloc(1, sizeof *r);

	if (r != NULL) {
		r->st = st;
		r->scan = (struct store_scan){.keys = r->keys,
					      .names_only = names_only,
					      .cb = scan_ended,
					      .data = r};
		r->gather.fire = begin_scan;
		sched_timer_start(st->sched, &r->gather, GATHER_MS);
	}
	return r;
}

static void end_if_unused(struct poll_round *r)
{
	if (r->n_polls > 0) {
		return;
	}
	if (sched_timer_running(&r->gather)) {
		free_round(r);
	} else {
		store_cancel(&r->scan.req);
	}
}

static int join_round(struct store *st, struct store_scan *req)
{
	struct poll_round *r = find_round(st, req);

	if (r == NULL) {
		r = open_round(st, req->names_only);
	}
	if (r == NULL) {
		return no_memory(req);
	}
	for (size_t i = 0; i < req->n_keys; i++) {
		struct slice key = slice_dup(&r->arena, req->keys[i]);

		if (key.p == NULL) {
			end_if_unused(r);
			return no_memory(req);
		}
		r->keys[r->scan.n_keys++] = key;
	}
	r->polls[r->n_polls++] = req;
	req->req.impl = r;
	return KV_OK;
}

/* ---- the calls ---- */

int store_poll(struct store *st, struct store_scan *req)
{
	PRE(req->cb != NULL && req->n_keys > 0);
	if (req->n_keys > ROUND_KEYS) {
		return store_scan(st, req);
	}
	kv_err_clear(&req->err);
	req->page = NULL;
	/* An invalid poll must not fail the others of its round. */
	if (store_accepts(st, &req->err) != KV_OK ||
	    check_scan(st, req, &req->err) != KV_OK) {
		return req->err.status;
	}
	req_begin(st, &req->req, STORE_REQ_POLL, deliver_poll);
	return req_submitted(&req->req, join_round(st, req), &req->err);
}

void poll_cancel(struct store_req *req)
{
	struct store_scan *poll = kv_container_of(req, struct store_scan, req);
	struct poll_round *r = req->impl;
	size_t i = 0;

	while (r->polls[i] != poll) {
		i++;
	}
	r->polls[i] = r->polls[--r->n_polls];
	(void)kv_fail(&poll->err, KV_CANCELED, "poll: canceled");
	store_done(req);
	end_if_unused(r);
}
