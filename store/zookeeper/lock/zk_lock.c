/* zk_lock.c: locks. A lock is an ephemeral sequential znode below the key, the
 * contender. It belongs to a ZooKeeper session that only this lock uses.
 * With at_key, the key itself takes the contender's place (zk_contender.h).
 *
 *   lock    TAKING --the lowest--> OURS     taken by another one (try_only),
 *             |                     |       canceled, refused: RELEASING, then
 *             |                     |       the answer
 *   renew     |                     |--> sync; the first one also sets a watch
 *             |                     |    that reports the contender's delete
 *   unlock    `------RELEASING <----'
 *                        `--> ENDED: the session is closed
 *
 * When the connection is lost, zk_lasting.c makes another one for the same
 * session, and the stage begins again. When the session expires, TAKING fails,
 * a lock that is OURS is lost, and RELEASING is done.
 *
 * The token of a lock is the czxid of its contender. Each holder creates its
 * own znode, in the order of the queue, so tokens grow. zk_fence.c finds the
 * contender by the token.
 *
 * A renewal includes a sync, which goes to the leader. Pings would not prove
 * that the lock is still ours: a server that is cut off from the leader answers
 * them, while the session may have expired.
 */
#include "store/zookeeper/lock/zk_lock.h"

#include <stdio.h>

#include "store/base/log.h"

/* How long a release may take when nobody waits for it, or the request was
 * canceled. The lock's session is closed then, which deletes the contender. */
#define GIVE_MS 2000
/* Bytes of a create besides path and value. */
#define OVERHEAD ((size_t)256)

enum { RENEW_SYNC, RENEW_STAT };

static void renew(struct zk_locking *k);

/* ---- ends ---------------------------------------------------------------- */

static void maybe_closed(struct zk *zk)
{
	struct zk_locks *locks = &zk->locks;
	void (*closed)(void *ctx) = locks->closed;

	if (closed != NULL && list_empty(&locks->all)) {
		locks->closed = NULL;
		sched_timer_stop(&locks->end);
		closed(locks->ctx);
	}
}

static void free_locking(struct zk_locking *k)
{
	list_remove(&k->link);
	arena_free(&k->scratch);
	arena_free(&k->arena);
	kv_free(k->calls);
	kv_free(k);
}

static void answer_request(struct zk_locking *k)
{
	struct store_lock_req *req = k->req;

	k->req = NULL;
	if (req != NULL) {
		req->err = k->result;
		store_done(&req->req);
	}
}

void zk_lock_end(struct zk_locking *k)
{
	PRE(k->stage != ZK_LOCK_ENDED);
	k->stage = ZK_LOCK_ENDED;
	sched_timer_stop(&k->deadline);
	zk_lock_forget(k);
	zk_lasting_session_close(&k->session, true);
	answer_request(k);
}

/* Begins to release the lock, which may take `ms`. Without a connection, it
 * waits for one.
 */
static void begin_release(struct zk_locking *k, uint64_t ms)
{
	k->stage = ZK_LOCK_RELEASING;
	k->waiting = false;
	k->tries = 0;
	zk_lock_forget(k);
	sched_timer_start(k->session.sched, &k->deadline, ms);
	if (k->session.up) {
		zk_lock_release(k);
	}
}

void zk_lock_refuse(struct zk_locking *k)
{
	if (k->stage == ZK_LOCK_OURS) {
		return; /* a renewal has failed; the next one may succeed */
	}
	if (k->stage == ZK_LOCK_TAKING && k->sent) {
		begin_release(k, GIVE_MS);
	} else {
		zk_lock_end(k);
	}
}

void zk_lock_fail(struct zk_locking *k, int error, struct slice path)
{
	char text[32];

	(void)zk_fail(&k->result, error, path);
	(void)kv_fail_tagged(&k->result, k->result.status, k->result.tags,
			     "zookeeper: %s",
			     zk_error_text(error, text, sizeof text));
	zk_lock_refuse(k);
}

void zk_lock_acquired(struct zk_locking *k)
{
	struct store_lock_req *req = k->req;
	struct store_hold *h;

	req->token = k->token;
	h = store_lock_add(k->zk->st, req, NULL, k->session.granted_ms,
			   k->queue_read_ms);
	if (h == NULL) {
		(void)kv_fail(&k->result, KV_NO_MEMORY,
			      "zookeeper: no memory for a lock");
		zk_lock_refuse(k);
		return;
	}
	(void)snprintf(h->session, sizeof h->session, "%s", k->mine);
	k->lock_id = h->id;
	k->stage = ZK_LOCK_OURS;
	sched_timer_stop(&k->deadline);
	answer_request(k);
	if (k->fired) {
		renew(k);
	}
}

/* The lock is lost. store_hold_lost comes last, because it calls the holder,
 * who may do anything. */
static void lose_lock(struct zk_locking *k, const char *why)
{
	struct store_hold *h = store_hold_by_id(k->zk->st, k->lock_id);
	char key[SLICE_PRINT_MAX];
	struct kv_err err;

	zk_lock_end(k);
	if (h != NULL) {
		(void)kv_fail_tagged(&err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
				     "zookeeper: lock %s: %s",
				     slice_print(h->key, key, sizeof key), why);
		store_hold_lost(h, &err);
	}
}

/* ---- the clock ----------------------------------------------------------- */

/* The lock was not taken in time. The outcome is unknown when our contender may
 * exist and may be the lowest. When it was seen behind another one, we
 * certainly do not have the lock. */
static void expire_taking(struct zk_locking *k)
{
	char key[SLICE_PRINT_MAX];
	bool unknown = k->sent && k->before[0] == '\0';

	slice_print(k->req->key, key, sizeof key);
	if (unknown) {
		(void)kv_fail_tagged(
		    &k->result, KV_UNKNOWN_OUTCOME, KV_TAG_NAMES_KEY,
		    "zookeeper: lock %s: it was requested, and no "
		    "answer came in time",
		    key);
	} else if (k->session.up || k->conn_err.status == KV_OK) {
		(void)kv_fail_tagged(&k->result, KV_TIMED_OUT, KV_TAG_NAMES_KEY,
				     "zookeeper: lock %s: no answer in time",
				     key);
	} else {
		k->result = k->conn_err;
	}
	zk_lock_end(k);
}

static void expire_releasing(struct zk_locking *k)
{
	if (k->result.status == KV_CANCELED && k->sent) {
		k->result.status = KV_UNKNOWN_OUTCOME;
	} else if (k->result.status == KV_OK && !k->session.up &&
		   k->conn_err.status != KV_OK) {
		k->result = k->conn_err;
	} else if (k->result.status == KV_OK) {
		(void)kv_fail(&k->result, KV_TIMED_OUT,
			      "zookeeper: unlock: no answer in time");
	}
	zk_lock_end(k);
}

static void deadline_fire(struct sched_timer *t)
{
	struct zk_locking *k = kv_container_of(t, struct zk_locking, deadline);

	if (k->stage == ZK_LOCK_TAKING) {
		expire_taking(k);
	} else {
		expire_releasing(k);
	}
}

/* ---- renewals ------------------------------------------------------------ */

static void renewed(struct zk_locking *k)
{
	struct store_hold *h = store_hold_by_id(k->zk->st, k->lock_id);
	const struct zk_lock_call *c = &k->calls[RENEW_STAT];

	if (c->error == ZK_NO_NODE ||
	    (c->error == ZK_OK && (uint64_t)c->stat.czxid != k->token)) {
		lose_lock(k, "another client deleted its znode");
		return;
	}
	k->is_watched = c->error == ZK_OK;
	if (c->error == ZK_OK && h != NULL) {
		store_hold_renewed(h, k->asked_ms);
	}
	if (k->fired) {
		renew(k);
	}
}

/* The server sends a watch's event before any later answer. So our znode still
 * exists if the sync was answered first. */
static void synced(struct zk_locking *k)
{
	struct store_hold *h = store_hold_by_id(k->zk->st, k->lock_id);

	if (k->fired || k->calls[RENEW_SYNC].error != ZK_OK) {
		k->is_watched = false;
		renew(k);
	} else if (h != NULL) {
		store_hold_renewed(h, k->asked_ms);
	}
}

static void renew(struct zk_locking *k)
{
	bool needs_stat = !k->is_watched || k->fired;

	if (!k->session.up || k->pending > 0) {
		return;
	}
	k->fired = false;
	k->is_watched = !needs_stat;
	zk_lock_begin(k, needs_stat ? renewed : synced);
	zk_lock_add_path(k, ZK_OP_SYNC, k->parent);
	if (needs_stat) {
		zk_lock_add_read(k, ZK_OP_EXISTS,
				 zk_lock_path(k, slice_str(k->mine)), true);
	}
	zk_lock_send(k);
}

/* ---- the session's events ------------------------------------------------ */

static void up_cb(void *ctx)
{
	struct zk_locking *k = ctx;

	switch (k->stage) {
	case ZK_LOCK_TAKING:
		sched_timer_start(k->session.sched, &k->deadline,
				  k->zk->session->servers.timeout_ms);
		zk_lock_read_queue(k);
		break;
	case ZK_LOCK_OURS:
		k->is_watched = false; /* watches end with their connection */
		renew(k);
		break;
	case ZK_LOCK_RELEASING:
		zk_lock_release(k);
		break;
	case ZK_LOCK_ENDED:
		break;
	}
}

void zk_lock_down(struct zk_locking *k)
{
	zk_lock_forget(k);
	if (k->stage != ZK_LOCK_TAKING) {
		return;
	}
	if (k->conn_err.status == KV_DENIED) {
		k->result = k->conn_err;
		zk_lock_end(k);
	} else if (k->waiting) {
		/* Try to reconnect for as long as our contender exists. */
		k->waiting = false;
		sched_timer_start(k->session.sched, &k->deadline,
				  k->session.granted_ms);
	}
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	struct zk_locking *k = ctx;

	k->conn_err = *why;
	if (why->status == KV_NOT_REACHABLE || why->status == KV_HISTORY_LOST) {
		k->conn_err.status = KV_NOT_REACHABLE;
		(void)kv_wrap(&k->conn_err, "zookeeper");
	}
	zk_lock_down(k);
}

static void gone_cb(void *ctx, const struct kv_err *why)
{
	struct zk_locking *k = ctx;

	LOG_DEBUG("zookeeper: a lock's session has ended",
		  LOG_S("reason", why->text));
	switch (k->stage) {
	case ZK_LOCK_TAKING:
		(void)kv_fail(&k->result, KV_NOT_REACHABLE,
			      "zookeeper: lock: the session expired while it "
			      "waited for the lock");
		zk_lock_end(k);
		break;
	case ZK_LOCK_OURS:
		lose_lock(k, "its session has expired");
		break;
	case ZK_LOCK_RELEASING:
		if (k->unlocking && !k->deleting && k->result.status == KV_OK) {
			(void)kv_fail(
			    &k->result, KV_KEY_NOT_FOUND,
			    "zookeeper: unlock: the lock was lost, as "
			    "its session has expired");
		}
		zk_lock_end(k);
		break;
	case ZK_LOCK_ENDED:
		break;
	}
}

static void event_cb(void *ctx, enum zk_event_type type KV_UNUSED,
		     struct slice path KV_UNUSED)
{
	struct zk_locking *k = ctx;

	k->fired = true;
	/* Only one watch is set at a time: on the contender before ours while
	 * we wait, on our own while we have the lock. */
	if (k->stage == ZK_LOCK_OURS) {
		renew(k);
	} else if (k->stage == ZK_LOCK_TAKING && k->waiting) {
		k->waiting = false;
		sched_timer_start(k->session.sched, &k->deadline,
				  k->zk->session->servers.timeout_ms);
		zk_lock_read_queue(k);
	}
}

static void closed_cb(void *ctx)
{
	struct zk_locking *k = ctx;
	struct zk *zk = k->zk;

	free_locking(k);
	maybe_closed(zk);
}

static const struct zk_lasting_session_events session_events = {
    .up = up_cb,
    .down = down_cb,
    .gone = gone_cb,
    .event = event_cb,
    .closed = closed_cb};

/* ---- the calls ----------------------------------------------------------- */

/* NULL: no memory. */
static struct zk_locking *locking_new(struct zk *zk, struct slice key)
{
	struct zk_locking *k = kv_calloc(1, sizeof *k);
	struct sched *s = zk->st->sched;
	size_t depth;

	if (k == NULL) {
		return NULL;
	}
	k->zk = zk;
	k->deadline.fire = deadline_fire;
	list_init(&k->link);
	k->parent = zk_path(zk->st, &k->arena, key);
	if (k->parent.p == NULL) {
		goto no_memory;
	}
	depth = zk_lock_depth(k);
	k->cap_calls = depth + 3;
	k->calls = kv_calloc(k->cap_calls, sizeof *k->calls);
	k->versions = arena_alloc(&k->arena, depth * sizeof *k->versions);
	if (k->calls == NULL || k->versions == NULL) {
		goto no_memory;
	}
	zk_contender_stem(k->stem, sched_random(s), sched_random(s));
	return k;
no_memory:
	free_locking(k);
	return NULL;
}

int zk_lock(struct store *st, struct store_lock_req *req)
{
	struct zk *zk = zk_of(st);
	struct zk_locking *k;
	size_t size =
	    2 * (st->uri->prefix_n + req->key.n) + req->value.n + OVERHEAD;

	if (size > zk->session->packet) {
		return kv_fail(&req->err, KV_TOO_LARGE,
			       "zookeeper: a lock of %zu bytes is over the "
			       "limit of %zu (option jute_maxbuffer)",
			       size, zk->session->packet);
	}
	k = locking_new(zk, req->key);
	if (k == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "zookeeper: no memory for a lock");
	}
	k->req = req;
	k->at_key = req->at_key;
	req->req.impl = k;
	zk_lasting_session_init(&k->session, zk->session, &session_events, k);
	k->session.session_ms =
	    req->fenced ? KV_MAX(req->ttl_ms, 2000U) - 1000 : req->ttl_ms;
	list_push_back(&zk->locks.all, &k->link);
	sched_timer_start(st->sched, &k->deadline,
			  zk->session->servers.timeout_ms);
	zk_lasting_session_open(&k->session);
	return KV_OK;
}

static struct zk_locking *find_lock(struct zk *zk, uint64_t id)
{
	struct list *all = &zk->locks.all;

	for (struct list *l = all->next; l != all; l = l->next) {
		struct zk_locking *k =
		    kv_container_of(l, struct zk_locking, link);

		if (k->stage == ZK_LOCK_OURS && k->lock_id == id) {
			return k;
		}
	}
	return NULL;
}

int zk_unlock(struct store *st, struct store_lock_req *req)
{
	struct zk *zk = zk_of(st);
	struct zk_locking *k = find_lock(zk, req->hold->id);

	PRE(k != NULL);
	k->req = req;
	k->unlocking = true;
	req->req.impl = k;
	begin_release(k, zk->session->servers.timeout_ms);
	return KV_OK;
}

/* When a renewal fails, another one follows later. store_hold.c decides when
 * the lock is overdue. */
void zk_renew(struct store *st, struct store_hold *held)
{
	struct zk_locking *k = find_lock(zk_of(st), held->id);

	if (held == st->lease) {
		zk_lease_renew(zk_of(st));
		return;
	}
	PRE(k != NULL);
	renew(k);
}

/* The lock was not renewed in time. The session may still exist if only this
 * process was too slow, so the contender is deleted. */
void zk_overdue(struct store *st, struct store_hold *held)
{
	struct zk_locking *k = find_lock(zk_of(st), held->id);

	if (held == st->lease) {
		zk_lease_overdue(zk_of(st));
		return;
	}
	PRE(k != NULL);
	begin_release(k, GIVE_MS);
}

/* Canceling a lock request deletes its contender, so that others need not wait
 * for it. A canceled unlock continues without the caller. */
void zk_lock_cancel(struct store_lock_req *req)
{
	struct zk_locking *k = req->req.impl;

	if (k->stage == ZK_LOCK_RELEASING && !k->unlocking) {
		return; /* the request fails soon, for another reason */
	}
	(void)kv_fail(&k->result, KV_CANCELED, "zookeeper: lock canceled");
	if (k->unlocking) {
		k->result.status = KV_UNKNOWN_OUTCOME;
		answer_request(k);
		sched_timer_start(k->session.sched, &k->deadline, GIVE_MS);
	} else if (k->sent) {
		begin_release(k, GIVE_MS);
	} else {
		zk_lock_end(k);
	}
}

/* ---- the end ------------------------------------------------------------- */

static void end_fire(struct sched_timer *t)
{
	struct zk *zk = kv_container_of(t, struct zk, locks.end);
	struct list *all = &zk->locks.all;

	for (struct list *l = all->next; l != all; l = l->next) {
		struct zk_locking *k =
		    kv_container_of(l, struct zk_locking, link);

		if (k->stage != ZK_LOCK_ENDED) {
			zk_lock_end(k);
		}
	}
}

void zk_locks_init(struct zk *zk)
{
	list_init(&zk->locks.all);
	zk->locks.end.fire = end_fire;
}

void zk_locks_close(struct zk *zk, void (*closed)(void *ctx), void *ctx)
{
	struct list *all = &zk->locks.all;

	if (list_empty(all)) {
		closed(ctx);
		return;
	}
	zk->locks.closed = closed;
	zk->locks.ctx = ctx;
	sched_timer_start(zk->st->sched, &zk->locks.end, GIVE_MS);
	for (struct list *l = all->next; l != all; l = l->next) {
		struct zk_locking *k =
		    kv_container_of(l, struct zk_locking, link);

		if (k->stage == ZK_LOCK_OURS) {
			begin_release(k, GIVE_MS);
		}
	}
}
