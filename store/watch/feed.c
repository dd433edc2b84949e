/* feed.c: watches at the backend; see hub.h.
 *
 *   feed_pull --> ops->changes --store_done--> its owner: a subscriber, a hub
 *                                         `--> no owner left: frees the feed
 */
#include "store/internal/shared_watch.h"
#include "store/watch/hub.h"

void watch_copy_names(struct store_watch *w, uint8_t *bytes,
		      const struct store_watch *like)
{
	w->store = like->store;
	w->dir = slice_of(bytes, like->dir.n);
	w->key = slice_of(bytes + like->dir.n, like->key.n);
	if (like->dir.n > 0) {
		memcpy(bytes, like->dir.p, like->dir.n);
	}
	if (like->key.n > 0) {
		memcpy(bytes + like->dir.n, like->key.p, like->key.n);
	}
}

struct feed *feed_new(const struct store_watch *like, uint64_t after,
		      struct store_known *known)
{
	/* The bytes of dir and key follow the struct. */
	struct feed *f = kv_calloc(1, sizeof *f + like->dir.n + like->key.n);

	if (f == NULL) {
		return NULL;
	}
	f->w.impl = kv_calloc(1, like->store->ops->watch_size);
	if (f->w.impl == NULL) {
		kv_free(f);
		return NULL;
	}
	watch_copy_names(&f->w, (uint8_t *)(f + 1), like);
	f->w.after = after;
	f->w.known = known;
	list_init(&f->w.link);
	return f;
}

static void feed_free(struct feed *f)
{
	PRE(!f->pulling);
	f->w.store->ops->unwatch(&f->w);
	kv_free(f->w.impl);
	kv_free(f);
}

/* Attrs and leases may only be in a batch if the store was opened for them, and
 * never with a delete. */
static void assert_batch(const struct store *st, const struct store_batch *b)
{
	for (size_t i = 0; b != NULL && i < b->n; i++) {
		ERGO(b->changes[i].attrs.n > 0,
		     (st->flags & STORE_ATTRS) != 0 &&
			 b->changes[i].action != STORE_DELETE);
		ERGO(b->changes[i].leased,
		     (st->flags & STORE_LEASES) != 0 &&
			 b->changes[i].action != STORE_DELETE);
	}
	(void)st;
}

static void deliver_answer(struct store_req *r)
{
	struct feed *f = kv_container_of(r, struct feed, next.req);

	PRE((f->next.err.status == KV_OK) == (f->next.batch != NULL));
	PRE(f->sub == NULL || f->hub == NULL);
	assert_batch(f->w.store, f->next.batch);
	f->pulling = false;
	f->w.confirm = 0;
	if (f->permit == PERMIT_AWAITED) {
		f->permit = PERMIT_NONE;
	}
	if (f->next.batch != NULL && !f->next.batch->partial) {
		f->reached = KV_MAX(f->reached, f->next.batch->index);
	}
	if (f->sub != NULL) {
		subscriber_on_answer(f->sub);
	} else if (f->hub != NULL) {
		hub_on_answer(f->hub);
	} else {
		store_batch_free(f->next.batch);
		feed_free(f);
	}
}

int feed_pull(struct feed *f, uint64_t want, struct kv_err *err)
{
	struct store *st = f->w.store;
	int rv;

	PRE(!f->pulling);
	memset(&f->next, 0, sizeof f->next);
	f->next.want = want;
	req_begin(st, &f->next.req, STORE_REQ_NEXT, deliver_answer);
	f->next.req.watch = &f->w;
	rv = st->ops->changes(&f->w, &f->next);
	f->pulling = rv == KV_OK;
	rv = req_submitted(&f->next.req, rv, &f->next.err);
	if (rv != KV_OK) {
		*err = f->next.err;
	}
	return rv;
}

void feed_set_want(struct feed *f, uint64_t want)
{
	const struct store_ops *ops = f->w.store->ops;

	PRE(f->pulling);
	f->next.want = want;
	if (ops->wanted != NULL) {
		ops->wanted(&f->w);
	}
}

bool watch_is_shared(struct store_watch *w)
{
	return kv_container_of(w, struct feed, w)->hub != NULL;
}

struct store_batch *feed_take(struct feed *f)
{
	struct store_batch *b = f->next.batch;

	f->next.batch = NULL;
	if (b != NULL && feeds_tell_deletes(f->w.store)) {
		b->settled = !b->partial;
	}
	return b;
}

void feed_release(struct feed *f)
{
	f->sub = NULL;
	f->hub = NULL;
	if (f->pulling) {
		store_cancel(&f->next.req);
	} else {
		feed_free(f);
	}
}
