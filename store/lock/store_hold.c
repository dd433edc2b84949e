/* store_hold.c: keeps the locks and the lease of a store alive, and notices
 * when one is lost. Both are called holds here.
 *
 *   store_lock_add, store_lease_add --> renew, renew, ... --> unlock, close
 *
 * A hold is lost if
 *   - nothing has confirmed it for ttl_ms,
 *   - the server says that it does not exist any more (store_hold_lost), or
 *   - somebody deletes or overwrites the key of a lock (store_guard.c).
 *
 * ttl_ms counts from the moment when the confirmed request was sent, not from
 * its answer. The server started to count later, so it cannot end the hold
 * before us.
 */
#include "store/calls/store_impl.h"

void store_hold_mute(struct store_hold *h)
{
	h->lost = NULL;
	h->kept = NULL;
	sched_timer_stop(&h->renew);
	sched_timer_stop(&h->deadline);
	if (h->guard != NULL) {
		guard_stop(h->guard);
		h->guard = NULL;
	}
}

void store_hold_free(struct store_hold *h)
{
	store_hold_mute(h);
	list_remove(&h->link);
	if (h->store->lease == h) {
		h->store->lease = NULL;
	}
	kv_free(h);
}

/* How many ms of the hold's time remain, if it was confirmed by a request sent
 * at `sent_ms`. */
static uint64_t left(const struct store_hold *h, uint64_t sent_ms)
{
	uint64_t gone = sched_now(h->store->sched) - sent_ms;

	return gone < h->ttl_ms ? h->ttl_ms - gone : 0;
}

/* Renews a hold. The next renewal comes after a sixth of the ttl; if the server
 * confirms this one, store_hold_renewed() makes that a third. So after a short
 * outage there are more attempts before the time is over. */
static void renew_fire(struct sched_timer *t)
{
	struct store_hold *h = kv_container_of(t, struct store_hold, renew);

	sched_timer_start(h->store->sched, &h->renew, h->ttl_ms / 6);
	h->store->ops->renew(h->store, h);
}

static void deadline_fire(struct sched_timer *t)
{
	struct store_hold *h = kv_container_of(t, struct store_hold, deadline);
	char key[SLICE_PRINT_MAX];
	struct kv_err err;

	if (h->key.n == 0) {
		(void)kv_fail(&err, KV_CANNOT_LOCK,
			      "lease: not confirmed for %u ms: its keys may be "
			      "gone",
			      h->ttl_ms);
	} else {
		(void)kv_fail_tagged(
		    &err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
		    "lock %s: not confirmed for %u ms: another "
		    "holder may have it",
		    slice_print(h->key, key, sizeof key), h->ttl_ms);
	}
	if (h->store->ops->overdue != NULL) {
		h->store->ops->overdue(h->store, h);
	}
	store_hold_lost(h, &err);
}

struct store_hold *store_hold_new(struct store *st, struct slice key,
				  size_t more, uint32_t ttl_ms,
				  uint64_t sent_ms)
{
	struct store_hold *h = kv_calloc(1, sizeof *h + key.n + more);
	uint8_t *bytes = (uint8_t *)(h + 1);

	PRE(ttl_ms > 0);
	if (h == NULL) {
		return NULL;
	}
	if (key.n > 0) {
		memcpy(bytes, key.p, key.n);
	}
	h->store = st;
	h->key = slice_of(bytes, key.n);
	h->id = ++st->hold_ids;
	h->ttl_ms = ttl_ms;
	h->renew.fire = renew_fire;
	h->deadline.fire = deadline_fire;
	list_init(&h->link);
	if (st->closing == STORE_OPEN) {
		sched_timer_start(st->sched, &h->renew, ttl_ms / 3);
		sched_timer_start(st->sched, &h->deadline, left(h, sent_ms));
	} /* else ops->close releases it */
	return h;
}

/* Makes the stored name of a lock, KEY lock_dir '/' name. The bytes of the key
 * already follow the struct; the others are appended. */
static void set_contender(struct store_hold *h, const char *dir,
			  const char *name)
{
	uint8_t *p = (uint8_t *)(h + 1);
	size_t n = h->key.n, dir_n = strlen(dir), name_n = strlen(name);

	memcpy(p + n, dir, dir_n);
	p[n + dir_n] = '/';
	memcpy(p + n + dir_n + 1, name, name_n);
	h->record = slice_of(p, n + dir_n + 1 + name_n);
}

struct store_hold *store_lock_add(struct store *st,
				  const struct store_lock_req *req,
				  const char *name, uint32_t ttl_ms,
				  uint64_t sent_ms)
{
	const char *dir = st->ops->lock_dir;
	size_t more = name == NULL ? 0 : strlen(dir) + 1 + strlen(name);
	struct store_hold *h =
	    store_hold_new(st, req->key, more, ttl_ms, sent_ms);

	PRE((name == NULL) == (dir == NULL));
	PRE(req->token != 0 && req->key.n > 0);
	if (h == NULL) {
		return NULL;
	}
	h->token = req->token;
	h->at_key = req->at_key;
	if (name != NULL) {
		set_contender(h, dir, name);
	}
	if (name != NULL && st->closing == STORE_OPEN) {
		h->guard = guard_start(h);
		if (h->guard == NULL) {
			store_hold_free(h);
			return NULL;
		}
	}
	list_push_back(&st->holds, &h->link);
	return h;
}

/* The next renewal comes just before a third of the ttl has passed since the
 * last one was sent. ZooKeeper's connection would send a ping at that time.
 * A server that answers late gets a pause all the same. */
static uint64_t until_renewal(const struct store_hold *h, uint64_t sent_ms)
{
	uint64_t due_ms = sent_ms + h->ttl_ms / 3 - 1;
	uint64_t now = sched_now(h->store->sched);

	return KV_MAX(due_ms, now + h->ttl_ms / 6) - now;
}

void store_hold_renewed(struct store_hold *h, uint64_t sent_ms)
{
	/* The answer of a server that hung may come after newer ones. */
	if (!sched_timer_running(&h->deadline) ||
	    sent_ms + h->ttl_ms < h->deadline.due_ms) {
		return;
	}
	sched_timer_start(h->store->sched, &h->renew,
			  until_renewal(h, sent_ms));
	sched_timer_start(h->store->sched, &h->deadline, left(h, sent_ms));
	if (h->kept != NULL) {
		h->kept(h->lost_ctx, h->deadline.due_ms);
	}
}

void store_hold_lost(struct store_hold *h, const struct kv_err *why)
{
	void (*lost)(void *, const struct kv_err *) = h->lost;
	void *ctx = h->lost_ctx;
	struct kv_err err = *why;

	store_hold_free(h);
	if (lost != NULL) {
		lost(ctx, &err);
	}
}

struct store_hold *store_hold_by_id(struct store *st, uint64_t id)
{
	struct store_hold *lease = st->lease;

	if (lease != NULL && lease->id == id && !lease->ending) {
		return lease;
	}
	for (struct list *l = st->holds.next; l != &st->holds; l = l->next) {
		struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);

		if (h->id == id && !h->ending) {
			return h;
		}
	}
	return NULL;
}
