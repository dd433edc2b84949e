/* store_watch.c: the watches that users open.
 *
 *   store_watch_open --> store_watch_next --> own feed or hub --> callback
 *                              ^                                     |
 *                              `----- when the user wants more ------'
 *   store_watch_close: frees the watch; if a request waits, cancels it, calls
 *                      back, and frees the watch then
 *
 * hub.h describes feeds and hubs.
 */
#include "store/watch/hub.h"

struct store_watch *store_watch_open(struct store *st,
				     const struct store_watch_params *p)
{
	const struct store_watch like = {
	    .store = st, .dir = check_strip_dir(p->dir), .key = p->key};
	struct subscriber *sub;

	PRE(st->closing == STORE_OPEN);
	sub = kv_calloc(1, sizeof *sub + like.dir.n + like.key.n);
	if (sub == NULL) {
		return NULL;
	}
	sub->feed = feed_new(&like, p->after, p->known);
	if (sub->feed == NULL) {
		kv_free(sub);
		return NULL;
	}
	sub->feed->sub = sub;
	watch_copy_names(&sub->w, (uint8_t *)(sub + 1), &like);
	sub->w.after = p->after;
	sub->w.known = p->known;
	sub->asked = p->asked;
	sub->confirmed = p->confirmed;
	sub->asked_ctx = p->asked_ctx;
	list_init(&sub->link);
	list_init(&sub->w.link);
	list_push_back(&st->watches, &sub->w.link);
	if (sub->asked != NULL && !silence_start(st)) {
		watch_free(&sub->w);
		return NULL;
	}
	return &sub->w;
}

void watch_free(struct store_watch *w)
{
	struct subscriber *sub = subscriber_of(w);

	PRE(w->next == NULL);
	list_remove(&w->link);
	if (sub->hub != NULL) {
		hub_leave(sub);
	}
	if (sub->feed != NULL) {
		PRE(!sub->feed->pulling);
		feed_release(sub->feed);
	}
	kv_free(sub);
}

/* ---- answers ------------------------------------------------------------- */

void subscriber_note(struct subscriber *sub, const struct store_batch *b)
{
	sub->opened = true;
	sub->settled = b->settled;
	sub->position = KV_MAX(sub->position, b->index);
	sub->origin = b->origin;
}

/* The watch was closed after the result had come. The user must get
 * KV_CANCELED, and another watch can read the same changes again. */
static void drop_result(struct store_next *req)
{
	if (req->err.status == KV_OK) {
		store_batch_free(req->batch);
		req->batch = NULL;
		(void)kv_fail(&req->err, KV_CANCELED,
			      "watch: closed while it waited");
	}
}

/* Ends the watch's request with the result in `req`, and calls the user back.
 */
static void call_back(struct store_watch *w, struct store_next *req)
{
	/* Unless the watch is closing, the callback may free it. */
	bool closing = w->closing;

	PRE((req->err.status == KV_OK) == (req->batch != NULL));
	PRE(w->next == req);
	w->next = NULL;
	if (closing) {
		drop_result(req);
	}
	name_key(w->store, "key", w->key.n > 0 ? w->key : w->dir, &req->err);
	w->ended = req->err.status != KV_OK;
	req->cb(req);
	if (closing) {
		watch_free(w);
	}
}

static void deliver_next(struct store_req *r)
{
	call_back(r->watch, kv_container_of(r, struct store_next, req));
}

/* A feed was opened to continue a watch. Its first batch must have the same
 * epoch as the user's last batch, and the same identity unless a client can
 * change that by recreating the prefix's node. Else the history may have
 * changed in between. */
static int check_resumed(const struct subscriber *sub,
			 const struct store_batch *b, struct kv_err *err)
{
	bool is_other_store =
	    !sub->w.store->caps.hierarchical &&
	    strcmp(b->origin.identity, sub->origin.identity) != 0;

	if (is_other_store || b->origin.epoch != sub->origin.epoch) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "watch: the connection was lost after the watch "
			       "had fallen behind");
	}
	return KV_OK;
}

/* Handles the first batch of a feed that continues a watch. True: the user's
 * request now waits for the second one. False: req->err says why not. */
static bool resume_feed(struct subscriber *sub, struct store_batch *b)
{
	struct store_next *req = sub->w.next;

	PRE(b->init);
	sub->resuming = false;
	if (check_resumed(sub, b, &req->err) == KV_OK) {
		if (sub->w.closing || req->req.canceled) {
			(void)kv_fail(&req->err, KV_CANCELED,
				      "watch: canceled");
		} else {
			(void)!feed_pull(sub->feed, req->want, &req->err);
		}
	}
	store_batch_free(b);
	return req->err.status == KV_OK;
}

void subscriber_on_answer(struct subscriber *sub)
{
	struct store_next *req = sub->w.next;
	struct store_batch *b = feed_take(sub->feed);

	PRE(req != NULL && req->err.status == KV_OK);
	if (b != NULL && sub->resuming && resume_feed(sub, b)) {
		return;
	}
	if (b == NULL) {
		req->err = sub->feed->next.err;
	} else if (req->err.status == KV_OK) {
		req->batch = b;
		subscriber_note(sub, b);
	}
	req_finish(&req->req);
	call_back(&sub->w, req);
}

/* ---- pulls --------------------------------------------------------------- */

static int check_next(const struct store_watch *w, struct kv_err *err)
{
	int rv = store_accepts(w->store, err);

	if (rv != KV_OK) {
		return rv;
	}
	if (w->ended) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "watch: it ended with an error; open another");
	}
	return w->key.n > 0 ? check_key(w->store, w->key, err)
			    : check_dir(w->dir, err);
}

/* Requests the next batch from the subscriber's own feed. If a hub has removed
 * the subscriber, opens a feed that continues from its position. */
static int pull_own(struct subscriber *sub, struct store_next *req)
{
	if (sub->feed == NULL) {
		sub->feed = feed_new(&sub->w, sub->position, NULL);
		if (sub->feed == NULL) {
			return kv_fail(&req->err, KV_NO_MEMORY,
				       "watch: no memory to continue");
		}
		sub->feed->sub = sub;
		sub->resuming = true;
	}
	return feed_pull(sub->feed, req->want, &req->err);
}

static int pull_next(struct subscriber *sub, struct store_next *req)
{
	bool left = false;
	int rv;

	hub_regroup(sub, req->want);
	if (sub->err.status != KV_OK) {
		req->err = sub->err;
		store_done(&req->req);
		return KV_OK;
	}
	if (sub->hub != NULL) {
		rv = hub_pull(sub, &left, &req->err);
		if (!left) {
			return rv;
		}
	}
	return pull_own(sub, req);
}

int store_watch_next(struct store_watch *w, struct store_next *req)
{
	int rv;

	PRE(req->cb != NULL);
	PRE(!w->closing && w->next == NULL);
	kv_err_clear(&req->err);
	req->batch = NULL;
	req->stalled = false;
	rv = check_next(w, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	req_begin(w->store, &req->req, STORE_REQ_WATCH, deliver_next);
	req->req.watch = w;
	w->next = req;
	rv = pull_next(subscriber_of(w), req);
	if (rv != KV_OK) {
		w->next = NULL;
	}
	return req_submitted(&req->req, rv, &req->err);
}

/* `want` was raised while the request waits for a hub: handles it as if the
 * request came only now. */
static void raise_want_in_hub(struct subscriber *sub, struct store_next *req)
{
	struct kv_err err;
	bool left = false;

	if (hub_pull(sub, &left, &err) != KV_OK || !left) {
		return; /* the request still waits, or has been answered */
	}
	if (pull_own(sub, req) != KV_OK) {
		store_done(&req->req);
	}
}

void store_watch_want(struct store_watch *w, uint64_t want)
{
	struct subscriber *sub = subscriber_of(w);
	struct store_next *req = w->next;

	if (req == NULL || req->want >= want || w->closing ||
	    req->req.canceled) {
		return;
	}
	req->want = want;
	if (sub->hub != NULL && sub->waiting) {
		raise_want_in_hub(sub, req);
	} else if (sub->feed != NULL && sub->feed->pulling) {
		feed_set_want(sub->feed, want);
	}
}

/* ---- ends ---------------------------------------------------------------- */

void watch_cancel(struct store_req *r)
{
	struct subscriber *sub = subscriber_of(r->watch);
	struct store_next *req = sub->w.next;

	PRE(&req->req == r);
	if (sub->feed != NULL) {
		store_cancel(&sub->feed->next.req);
		return;
	}
	PRE(sub->waiting);
	sub->waiting = false;
	(void)kv_fail(&req->err, KV_CANCELED, "watch: canceled");
	store_done(r);
}

void store_watch_close(struct store_watch *w)
{
	PRE(!w->closing);
	if (w->next == NULL) {
		watch_free(w);
		return;
	}
	w->closing = true;
	store_cancel(&w->next->req);
}
