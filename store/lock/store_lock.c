/* store_lock.c: gets and releases locks. store_hold.c keeps them alive.
 *
 *   store_lock --> ops->lock --we have it--> store_hold.c --> store_unlock
 *                   ^     |
 *                   |     another holder has it
 *                   |     v
 *                   `-- watch the directory of the lock's keys until something
 *                       changes there, or a timer fires
 *
 * The timer covers a watch that has fallen silent. If the holder's key is
 * known, it polls that key, which takes one request for all waits of the store.
 *
 * Backends with ops->lock_waits wait themselves. `wait_ms` limits both ways of
 * waiting.
 */
#include "store/base/point.h"
#include "store/calls/store_impl.h"
#include "store/internal/holder.h"
#include "store/internal/poll.h"

#define TTL_DEFAULT 15000
#define TTL_LEAST 1000
/* How long to wait before the next try: if the directory cannot be watched, and
 * if it is watched (the watch should report the change much earlier). */
#define TRY_AGAIN_MS 1000
#define TRY_ANYWAY_MS 10000

int store_lock_taken(struct store_lock_req *req, struct slice who)
{
	char key[SLICE_PRINT_MAX], name[SLICE_PRINT_MAX];

	(void)slice_print(req->key, key, sizeof key);
	if (who.n == 0) {
		return kv_fail_tagged(&req->err, KV_CANNOT_LOCK,
				      KV_TAG_NAMES_KEY,
				      "lock %s: another client holds it", key);
	}
	return kv_fail_tagged(&req->err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
			      "lock %s: another client holds it (%s)", key,
			      slice_print(who, name, sizeof name));
}

int store_lock_occupied(struct store_lock_req *req)
{
	char key[SLICE_PRINT_MAX];

	return kv_fail_tagged(
	    &req->err, KV_KEY_EXISTS, KV_TAG_NAMES_KEY,
	    "lock %s: the key contains data, which the lock's value "
	    "would replace: delete it, or lock another key",
	    slice_print(req->key, key, sizeof key));
}

/* ---- one try ------------------------------------------------------------- */

static int check_lock(struct store *st, struct store_lock_req *req,
		      const char *call)
{
	int rv;

	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	if (st->ops->lock == NULL && store_is_past(st)) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "%s: a view of the past is read-only", call);
	}
	if (st->ops->lock == NULL) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "%s: backend %s has no locks", call,
			       st->ops->name);
	}
	rv = store_accepts(st, &req->err);
	return rv == KV_OK ? check_key(st, req->key, &req->err) : rv;
}

/* Call this just before the caller is notified that it has the lock. Sets its
 * callbacks `lost` and `kept`, and calls `kept`. False: the lock is lost
 * already. */
static bool connect_holder(struct store *st, const struct store_lock_req *req)
{
	struct store_hold *h = store_hold_find(st, req->key);

	if (h == NULL || h->token != req->token) {
		return false;
	}
	if (st->closing != STORE_OPEN) {
		return true; /* closing the store releases it */
	}
	h->lost = req->lost;
	h->kept = req->kept;
	h->lost_ctx = req->lost_ctx;
	if (h->kept != NULL) {
		h->kept(h->lost_ctx, h->deadline.due_ms);
	}
	return true;
}

static int try_lock(struct store *st, struct store_lock_req *req);

static void deliver_lock(struct store_req *r)
{
	struct store_lock_req *req =
	    kv_container_of(r, struct store_lock_req, req);

	ERGO(req->err.status == KV_OK, req->token != 0);
	sched_timer_stop(&req->limit);
	if (req->late && !req->try_only && req->err.status == KV_CANCELED &&
	    r->store->closing == STORE_OPEN) {
		/* The last try says whether another holds it. */
		kv_err_clear(&req->err);
		req->try_only = true;
		if (try_lock(r->store, req) == KV_OK) {
			return;
		}
	}
	if (req->late) {
		req->try_only = false; /* as the caller had set it */
	}
	if (req->err.status == KV_OK && !connect_holder(r->store, req)) {
		(void)store_lock_taken(req, slice_of(NULL, 0));
	} else if (req->err.status == KV_OK) {
		POINT("lock.taken");
	}
	name_key(r->store, "lock", req->key, &req->err);
	req->cb(req);
}

static int try_lock(struct store *st, struct store_lock_req *req)
{
	int rv;

	req_begin(st, &req->req, STORE_REQ_LOCK, deliver_lock);
	rv = st->ops->lock(st, req);
	return req_submitted(&req->req, rv, &req->err);
}

/* ---- waiting ------------------------------------------------------------- */

/* A store_lock() that waits until the lock is free. */
struct lock_wait {
	struct store_lock_req *outer; /* the user's request */
	struct store *st;
	struct store_lock_req one; /* one try */
	struct arena arena;
	struct slice dir;	   /* the directory of the lock's keys */
	struct store_watch *watch; /* watches it */
	struct store_next next;
	uint64_t watched_to; /* the index of its last batch */
	struct sched_timer timer;
	/* The key that made the last try fail, or an empty one. */
	struct slice holder;
	uint64_t holder_index;
	struct store_scan poll; /* reads it */
	bool polling;		/* `poll` is under way */
	bool trying;		/* `one` is under way */
	bool pulling;		/* `next` is under way */
	bool again; /* something has changed since the last try began */
	bool over;  /* outer->err is set; the wait ends as soon as nothing is
		       under way */
};

static void wait_step(struct lock_wait *w);

static void forget_holder(struct lock_wait *w)
{
	kv_free((void *)w->holder.p);
	w->holder = slice_of(NULL, 0);
}

/* Without memory the holder stays unknown, and the timer tries the lock. */
void store_lock_note_holder(struct store_lock_req *req, struct slice name,
			    uint64_t index)
{
	struct lock_wait *w = req->wait;
	uint8_t *key;

	if (w == NULL) {
		return;
	}
	PRE(w->holder.n == 0);
	key = kv_malloc(w->dir.n + 1 + name.n);
	if (key != NULL) {
		memcpy(key, w->dir.p, w->dir.n);
		key[w->dir.n] = '/';
		memcpy(key + w->dir.n + 1, name.p, name.n);
		w->holder = slice_of(key, w->dir.n + 1 + name.n);
		w->holder_index = index;
	}
}

/* Ends the wait and calls back, unless something is still under way. Then the
 * callback of that calls this again. */
static void wait_end(struct lock_wait *w)
{
	struct store_lock_req *req = w->outer;

	store_cancel(&w->poll.req);
	if (w->trying || w->pulling || w->polling) {
		return;
	}
	if (req->err.status == KV_OK && !connect_holder(w->st, req)) {
		/* The lock was lost again while the watch was being closed. */
		if (w->st->closing == STORE_OPEN && !req->req.canceled &&
		    !req->late) {
			w->over = false;
			w->again = true;
			wait_step(w);
			return;
		}
		if (req->late && !req->req.canceled) {
			(void)store_lock_taken(req, slice_of(NULL, 0));
		} else {
			(void)kv_fail(&req->err, KV_CANCELED, "lock: canceled");
		}
	}
	if (w->watch != NULL) {
		store_watch_close(w->watch);
	}
	sched_timer_stop(&w->timer);
	sched_timer_stop(&req->limit);
	req->wait = NULL;
	forget_holder(w);
	arena_free(&w->arena);
	kv_free(w);
	req_finish(&req->req);
	req->cb(req);
}

/* The result is known: stops the watch, and ends the wait. */
static void wait_over(struct lock_wait *w)
{
	struct store_watch *watch = w->watch;

	w->over = true;
	if (w->pulling && watch != NULL) {
		w->watch = NULL;
		store_watch_close(watch); /* next_done follows */
	}
	wait_end(w);
}

static void try_done(struct store_lock_req *one)
{
	struct lock_wait *w = one->data;

	w->trying = false;
	if (one->err.status == KV_CANNOT_LOCK && w->over) {
		wait_over(w); /* the user has canceled */
		return;
	}
	if (one->err.status == KV_CANNOT_LOCK && !w->outer->late) {
		wait_step(w);
		return;
	}
	w->outer->err = one->err;
	w->outer->token = one->token;
	wait_over(w);
}

static void wait_try(struct lock_wait *w)
{
	struct store_lock_req *one = &w->one;

	PRE(!w->trying && !w->polling);
	forget_holder(w);
	w->again = false;
	memset(one, 0, sizeof *one);
	one->key = w->outer->key;
	one->value = w->outer->value;
	one->at_key = w->outer->at_key;
	one->fenced = w->outer->fenced;
	one->ttl_ms = w->outer->ttl_ms;
	one->try_only = true;
	one->cb = try_done;
	one->data = w;
	one->wait = w;
	w->trying = true;
	if (try_lock(w->st, one) != KV_OK) {
		w->trying = false;
		w->outer->err = one->err;
		wait_over(w);
	}
}

static void start_timer(struct lock_wait *w)
{
	/* With at_key, the key itself may be in the way, and is not watched. */
	bool watched = w->pulling && !w->outer->at_key;

	sched_timer_start(w->st->sched, &w->timer,
			  watched
			      ? store_poll_delay(w->st->sched, TRY_ANYWAY_MS)
			      : TRY_AGAIN_MS);
}

static void wait_watch(struct lock_wait *w);

/* A later index counts even without changes: a watch that compares listings
 * misses a holder that came and went. */
static bool has_news(const struct lock_wait *w, const struct store_batch *b)
{
	return b->init || b->n > 0 || b->index != w->watched_to;
}

static void next_done(struct store_next *next)
{
	struct lock_wait *w = next->data;
	bool ended = next->err.status != KV_OK;
	bool is_news = !ended && has_news(w, next->batch);

	w->pulling = false;
	if (is_news) {
		w->watched_to = next->batch->index;
	}
	store_batch_free(next->batch);
	if (ended && w->watch != NULL) {
		store_watch_close(w->watch);
		w->watch = NULL;
	}
	if (w->over) {
		wait_end(w);
	} else if (ended) {
		start_timer(w); /* then try again, and open another watch */
	} else if (is_news) {
		w->again = true;
		wait_step(w);
	} else {
		wait_watch(w);
	}
}

static void wait_watch(struct lock_wait *w)
{
	struct store_watch_params p = {.dir = w->dir};

	if (w->watch == NULL) {
		w->watch = store_watch_open(w->st, &p);
	}
	if (w->watch == NULL || w->pulling) {
		return;
	}
	memset(&w->next, 0, sizeof w->next);
	w->next.cb = next_done;
	w->next.data = w;
	w->pulling = true;
	if (store_watch_next(w->watch, &w->next) != KV_OK) {
		w->pulling = false;
		store_watch_close(w->watch);
		w->watch = NULL;
	}
}

/* Tries again if something has changed since the last try. Else waits for a
 * change. */
static void wait_step(struct lock_wait *w)
{
	if (w->trying || w->over) {
		return;
	}
	if (w->polling) {
		store_cancel(&w->poll.req); /* poll_done tries again */
		return;
	}
	if (w->again) {
		wait_try(w);
		return;
	}
	wait_watch(w);
	start_timer(w);
}

static bool shows_holder(const struct lock_wait *w,
			 const struct store_page *page)
{
	return page != NULL && page->n == 1 &&
	       page->pairs[0].index == w->holder_index;
}

static void poll_done(struct store_scan *poll)
{
	struct lock_wait *w = poll->data;

	w->polling = false;
	w->again = w->again || !shows_holder(w, poll->page);
	if (poll->page == NULL && poll->err.status != KV_CANCELED && !w->over) {
		/* A try would take as long again to find this error. */
		w->outer->err = poll->err;
		w->over = true;
	}
	store_page_free(poll->page);
	if (w->over) {
		wait_over(w);
	} else {
		wait_step(w);
	}
}

/* False: only a try can show whether the lock is still taken. */
static bool poll_holder(struct lock_wait *w)
{
	if (w->holder.n == 0 || w->trying || w->polling) {
		return false;
	}
	w->poll = (struct store_scan){
	    .keys = &w->holder, .n_keys = 1, .cb = poll_done, .data = w};
	w->polling = store_poll(w->st, &w->poll) == KV_OK;
	return w->polling;
}

static void wait_fire(struct sched_timer *t)
{
	struct lock_wait *w = kv_container_of(t, struct lock_wait, timer);

	if (w->over) {
		wait_end(w);
	} else if (!poll_holder(w)) {
		w->again = true;
		wait_step(w);
	}
}

void lock_wait_cancel(struct store_req *r)
{
	struct store_lock_req *req =
	    kv_container_of(r, struct store_lock_req, req);
	struct lock_wait *w = req->wait;

	if (w->over) {
		return; /* the result is known, and may be the lock */
	}
	(void)kv_fail(&req->err, KV_CANCELED, "lock: canceled");
	w->over = true;
	if (w->trying) {
		store_cancel(&w->one.req); /* try_done ends the wait */
		return;
	}
	if (w->pulling) {
		wait_over(w);
		return;
	}
	/* The callback must not come from inside store_cancel(). */
	sched_timer_start(w->st->sched, &w->timer, 0);
}

static int wait_begin(struct store *st, struct store_lock_req *req)
{
	struct lock_wait *w = kv_calloc(1, sizeof *w);

	if (w == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY, "lock: no memory");
	}
	w->outer = req;
	w->st = st;
	w->dir = store_lock_dir(st, &w->arena, req->key);
	if (w->dir.p == NULL) {
		kv_free(w);
		return kv_fail(&req->err, KV_NO_MEMORY, "lock: no memory");
	}
	w->timer.fire = wait_fire;
	req->wait = w;
	req_begin(st, &req->req, STORE_REQ_LOCK_WAIT, NULL);
	/* The first try starts on a later turn of the loop, so that its errors
	 * reach the callback like those of later ones. */
	sched_timer_start(st->sched, &w->timer, 0);
	return req_submitted(&req->req, KV_OK, &req->err);
}

/* The time to wait is over: the result of one more try, or of the one that is
 * under way, is that of the request. */
static void limit_fire(struct sched_timer *t)
{
	struct store_lock_req *req =
	    kv_container_of(t, struct store_lock_req, limit);
	struct lock_wait *w = req->wait;

	if (req->req.canceled) {
		return;
	}
	req->late = true;
	if (w == NULL) {
		store_cancel(&req->req); /* deliver_lock makes the last try */
	} else if (!w->trying) {
		w->again = true;
		wait_step(w);
	}
}

/* ---- the calls ----------------------------------------------------------- */

int store_lock(struct store *st, struct store_lock_req *req)
{
	char text[SLICE_PRINT_MAX];
	int rv = check_lock(st, req, "lock");

	req->token = 0;
	req->wait = NULL;
	req->late = false;
	req->limit = (struct sched_timer){.fire = limit_fire};
	if (rv == KV_OK && req->at_key && req->seize) {
		rv = kv_fail(&req->err, KV_BAD_ARGUMENT,
			     "lock: at_key cannot be combined with seize");
	}
	if (rv == KV_OK && req->at_key) {
		rv = store_is_prefix_key(req->key)
			 ? kv_fail(&req->err, KV_INVALID_KEY,
				   "lock: at_key needs a key below the prefix")
			 : store_check(st, req->key, req->value.n, &req->err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	req->ttl_ms =
	    req->ttl_ms == 0 ? TTL_DEFAULT : KV_MAX(req->ttl_ms, TTL_LEAST);
	if (store_hold_find(st, req->key) != NULL) {
		return kv_fail_tagged(&req->err, KV_CANNOT_LOCK,
				      KV_TAG_NAMES_KEY,
				      "lock %s: this store holds it already",
				      slice_print(req->key, text, sizeof text));
	}
	if (req->try_only || req->seize) {
		return try_lock(st, req);
	}
	rv = st->ops->lock_waits ? try_lock(st, req) : wait_begin(st, req);
	if (rv == KV_OK && req->wait_ms != 0) {
		sched_timer_start(st->sched, &req->limit, req->wait_ms);
	}
	return rv;
}

static void free_unlocked(struct store_lock_req *req)
{
	store_hold_free(req->hold);
	req->hold = NULL;
}

static void deliver_unlock(struct store_req *r)
{
	struct store_lock_req *req =
	    kv_container_of(r, struct store_lock_req, req);

	free_unlocked(req);
	req->cb(req);
}

int store_unlock(struct store *st, struct store_lock_req *req)
{
	char text[SLICE_PRINT_MAX];
	struct store_hold *h;
	int rv = check_lock(st, req, "unlock");

	if (rv != KV_OK) {
		return rv;
	}
	h = store_hold_find(st, req->key);
	if (h == NULL || h->ending || h->token != req->token) {
		return kv_fail(&req->err, KV_KEY_NOT_FOUND,
			       "unlock %s: this store does not hold it with "
			       "that token",
			       slice_print(req->key, text, sizeof text));
	}
	POINT("lock.release");
	store_hold_mute(h);
	h->ending = true;
	req->hold = h;
	req_begin(st, &req->req, STORE_REQ_LOCK, deliver_unlock);
	rv = req_submitted(&req->req, st->ops->unlock(st, req), &req->err);
	if (rv != KV_OK) {
		free_unlocked(req);
	}
	return rv;
}
