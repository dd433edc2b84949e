/* etcd_history.c: lists the changes since the last compaction (history.h).
 *
 *   first page --> find the span --> open a watch at its oldest revision
 *   each page  --> the watch's next batch, up to the span's newest revision
 *
 * The watch stays open between pages. A server that is asked for a new one
 * reads all later revisions again, and one revision may be too large for a
 * page. */
#include <inttypes.h>

#include "store/base/log.h"
#include "store/etcd/read/etcd_span.h"

#define PAGE_EVENTS 4096
/* A server holds its writers back while it reads so many, for about 0.1 s. */
#define MANY_REVISIONS 50000

struct etcd_history {
	struct etcd *e;
	struct store_history *req; /* NULL between pages */
	struct etcd_span span;
	struct store_watch *watch; /* NULL: no listing is under way */
	struct store_next next;
	struct store_batch *batch; /* NULL, or the one that pages come from */
	size_t taken;		   /* of its changes */
	uint64_t last;		   /* the revision of the last event */
	struct arena names;
	struct slice key; /* in `names` */
};

static void next_page(struct etcd_history *h);

static void end_listing(struct etcd_history *h)
{
	if (h->watch != NULL) {
		store_watch_close(h->watch);
		h->watch = NULL;
	}
	store_batch_free(h->batch);
	h->batch = NULL;
}

static void end_page(struct etcd_history *h)
{
	struct store_history *req = h->req;

	h->req = NULL;
	req->oldest.revision = h->span.found.oldest;
	if (req->err.status != KV_OK || !req->more) {
		end_listing(h);
	}
	store_done(&req->req);
}

static void fail_page(struct etcd_history *h, const struct kv_err *err)
{
	h->req->err = *err;
	end_page(h);
}

static void fail_memory(struct etcd_history *h)
{
	(void)kv_fail(&h->req->err, KV_NO_MEMORY,
		      "etcd: no memory for the history");
	end_page(h);
}

/* The last revision to list. */
static uint64_t end_of(const struct etcd_history *h)
{
	return h->e->at != 0 ? h->e->at : h->span.found.newest;
}

/* False: memory is out. */
static bool add_event(struct store_history *req, const struct store_change *c)
{
	struct store_event *e = &req->events[req->n++];

	*e = (struct store_event){.key = slice_dup(&req->arena, c->key),
				  .deleted = c->action == STORE_DELETE,
				  .revision = c->index,
				  .write = c->index};
	if (req->names_only || c->value.n == 0) {
		return e->key.p != NULL;
	}
	e->value = slice_dup(&req->arena, c->value);
	return e->key.p != NULL && e->value.p != NULL;
}

/* How many of the batch's changes are still to be listed. The first batch of a
 * watch of one key has its value, which is no change. */
static size_t changes_left(const struct etcd_history *h)
{
	size_t n = h->batch->init ? 0 : h->batch->n;

	while (n > h->taken && h->batch->changes[n - 1].index > end_of(h)) {
		n--;
	}
	return n - h->taken;
}

/* A page ends within a revision only if it has no other. */
static size_t page_size(const struct etcd_history *h, size_t left)
{
	const struct store_change *c = &h->batch->changes[h->taken];
	size_t limit = h->req->limit == 0 ? PAGE_EVENTS : h->req->limit;
	size_t n = limit;

	while (n > 0 && n < left && c[n - 1].index == c[limit].index) {
		n--;
	}
	return KV_MIN(n > 0 ? n : limit, left);
}

/* Fills the page from the batch. False: memory is out. */
static bool take_changes(struct etcd_history *h)
{
	struct store_history *req = h->req;
	size_t left = changes_left(h);
	size_t n = left == 0 ? 0 : page_size(h, left);

	req->events = arena_alloc(&req->arena, (n + 1) * sizeof *req->events);
	if (req->events == NULL) {
		return false;
	}
	while (req->n < n) {
		const struct store_change *c = &h->batch->changes[h->taken++];

		h->last = c->index;
		if (!add_event(req, c)) {
			return false;
		}
	}
	req->more = n < left || h->batch->index < end_of(h);
	return true;
}

static void batch_cb(struct store_next *next)
{
	struct etcd_history *h = next->data;

	if (next->err.status != KV_OK) {
		fail_page(h, &next->err);
		return;
	}
	h->batch = next->batch;
	h->taken = 0;
	if (h->watch == NULL) { /* canceled after the batch had come */
		(void)kv_fail(&h->req->err, KV_CANCELED, "etcd: canceled");
		end_page(h);
	} else {
		next_page(h);
	}
}

static void next_page(struct etcd_history *h)
{
	if (h->batch != NULL &&
	    (changes_left(h) > 0 || h->batch->index >= end_of(h))) {
		if (take_changes(h)) {
			end_page(h);
		} else {
			fail_memory(h);
		}
		return;
	}
	store_batch_free(h->batch);
	h->batch = NULL;
	h->next =
	    (struct store_next){.want = end_of(h), .cb = batch_cb, .data = h};
	if (store_watch_next(h->watch, &h->next) != KV_OK) {
		fail_page(h, &h->next.err);
	}
}

static int check_span(const struct etcd_history *h, struct kv_err *err)
{
	const struct past_span *span = &h->span.found;

	if (h->e->at != 0 &&
	    past_check_revision(span, h->e->at, err) != KV_OK) {
		return kv_wrap(err, "etcd");
	}
	if (h->req->after != 0 && h->req->after < span->oldest) {
		return kv_fail(err, KV_HISTORY_LOST,
			       "etcd: the changes up to revision %" PRIu64
			       " have been compacted",
			       span->oldest);
	}
	return KV_OK;
}

static void span_cb(struct etcd_span *s)
{
	struct etcd_history *h = s->data;
	struct store_watch_params p = {
	    .key = h->key, .after = KV_MAX(h->req->after, s->found.oldest)};

	if (s->err.status != KV_OK || check_span(h, &s->err) != KV_OK) {
		fail_page(h, &s->err);
		return;
	}
	if (p.after >= end_of(h)) {
		end_page(h);
		return;
	}
	if (s->found.newest - p.after > MANY_REVISIONS) {
		LOG_WARN(
		    "etcd pauses its writers whenever it replays so many "
		    "revisions; to spare it, list the history of a snapshot",
		    LOG_U("revisions", s->found.newest - p.after));
	}
	h->last = p.after;
	h->watch = store_watch_open(h->e->st, &p);
	if (h->watch == NULL) {
		fail_memory(h);
	} else {
		next_page(h);
	}
}

static bool continues(const struct etcd_history *h,
		      const struct store_history *req)
{
	return h->watch != NULL && req->after == h->last &&
	       slice_eq(req->key, h->key);
}

/* False: memory is out. */
static bool start_listing(struct etcd_history *h, struct slice key)
{
	end_listing(h);
	arena_reset(&h->names);
	h->key = slice_dup(&h->names, key);
	return h->key.p != NULL && etcd_span_start(&h->span, h->e, span_cb, h);
}

int etcd_history(struct store *st, struct store_history *req)
{
	struct etcd *e = etcd_of(st);
	struct etcd_history *h;

	if (e->history == NULL) {
		e->history = kv_calloc(1, sizeof *e->history);
	}
	h = e->history;
	if (h == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for the history");
	}
	if (h->req != NULL) {
		return kv_fail(
		    &req->err, KV_BAD_ARGUMENT,
		    "etcd: another page of the history is being read");
	}
	h->e = e;
	h->req = req;
	if (continues(h, req)) {
		next_page(h);
	} else if (!start_listing(h, req->key)) {
		fail_memory(h);
	}
	return KV_OK;
}

void etcd_history_cancel(struct etcd *e)
{
	struct etcd_history *h = e->history;

	if (etcd_span_cancel(&h->span)) {
		(void)kv_fail(&h->req->err, KV_CANCELED, "etcd: canceled");
		end_page(h);
	} else {
		end_listing(h); /* batch_cb() ends the page */
	}
}

void etcd_history_free(struct etcd *e)
{
	if (e->history != NULL) {
		store_batch_free(e->history->batch);
		arena_free(&e->history->names);
		kv_free(e->history);
		e->history = NULL;
	}
}
