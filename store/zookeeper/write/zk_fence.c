/* zk_fence.c: makes a write fail when the lock that it relies on
 * (store_write.lock) is not held any more. The contender is known if the store
 * holds the lock or has a fence. Otherwise it is looked up:
 *
 *   sync, children of the lock's key --> the lowest contender --> its Stat
 *     |-- its czxid is the token: the multi begins with a check that this
 *     |   znode exists
 *     |-- it is not ephemeral, so it is no real contender: look at the next one
 *     `-- another czxid, or no contender: KV_CANNOT_LOCK
 *
 * The name of a contender is never used again, and the lowest one stays the
 * lowest as long as it exists. The next writes therefore need no look-up. The
 * check and the changes are one transaction, so nobody else can take the lock
 * in between.
 *
 * A lock's key without children may be a lock with at_key. Its Stat is read for
 * each write, and the multi checks its witness (zk_contender.h).
 */
#include "store/zookeeper/write/zk_write.h"

#include <zookeeper/zookeeper.h>

#include "store/zookeeper/tree/zk_contender.h"

/* Size of a check without its path: header, length, version. */
#define CHECK_BYTES ((size_t)9 + 4 + 4)

/* Has an earlier write found the contender of this lock and token? */
static bool fence_is_known(const struct zk_writer *w,
			   const struct zk_writing *x)
{
	struct slice fence = slice_str(w->fence);

	return fence.n > x->lock.n && w->fence_token == x->req->lock.token &&
	       slice_below(fence, x->lock);
}

/* Copies the path of the contender into the plan. False: no memory. */
static bool set_fence(struct zk_writing *x, struct slice path)
{
	char *text = arena_alloc(&x->arena, path.n + 1);

	if (text == NULL) {
		return false;
	}
	memcpy(text, path.p, path.n);
	text[path.n] = '\0';
	x->plan.fence.path = slice_of(text, path.n);
	return true;
}

/* The name of the lock's contender ("" with at_key), or NULL. */
static const char *known_contender(const struct store *st,
				   const struct store_write_lock *lock)
{
	if (st->fence != NULL) {
		return st->fence->session;
	}
	for (struct list *l = st->holds.next; l != &st->holds; l = l->next) {
		const struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);

		if (h->token == lock->token && slice_eq(h->key, lock->key)) {
			return h->session;
		}
	}
	return NULL;
}

bool zk_fence_begin(struct zk_writing *x)
{
	const struct store_write *req = x->req;
	const char *contender;

	if (req->lock.key.n == 0) {
		return true;
	}
	x->lock = store_record_key(req, &x->arena);
	if (x->lock.p == NULL) {
		return false;
	}
	contender = known_contender(x->w->zk->st, &req->lock);
	if (contender != NULL) {
		x->plan.fence.path = zk_contender_fence(
		    &x->arena, x->lock, contender, req->lock.token);
		return x->plan.fence.path.p != NULL;
	}
	return !fence_is_known(x->w, x) || set_fence(x, slice_str(x->w->fence));
}

size_t zk_fence_bound(const struct zk_writing *x)
{
	return x->lock.n == 0 ? 0
			      : CHECK_BYTES + x->lock.n + 1 + ZK_CONTENDER_MAX;
}

bool zk_fence_is_due(const struct zk_writing *x)
{
	return x->lock.n > 0 && x->plan.fence.path.n == 0;
}

void zk_fence_end_over(struct zk_writing *x)
{
	zk_origin(x->w->zk, &x->req->origin);
	store_lock_missed(x->req);
	zk_writing_end(x);
}

/* ---- answers ------------------------------------------------------------- */

static void no_memory(struct zk_writing *x)
{
	(void)kv_fail(&x->err, KV_NO_MEMORY,
		      "zookeeper: no memory for a write");
}

static void sync_done(struct zk_lib *c)
{
	struct zk_writing *x = c->data;

	(void)zk_writing_read_ended(x, c, x->lock);
	if (x->pending == 0) {
		zk_writing_reads_done(x);
	}
}

/* Sets x->holder to the path of a contender, with a NUL behind it. */
static void set_holder(struct zk_writing *x, struct slice name)
{
	char *text = arena_alloc(&x->arena, x->lock.n + 1 + name.n + 1);

	if (text == NULL) {
		no_memory(x);
		return;
	}
	memcpy(text, x->lock.p, x->lock.n);
	text[x->lock.n] = '/';
	memcpy(text + x->lock.n + 1, name.p, name.n);
	text[x->lock.n + 1 + name.n] = '\0';
	x->holder = slice_of(text, x->lock.n + 1 + name.n);
}

static void children_done(struct zk_lib *c)
{
	struct zk_writing *x = c->data;
	struct slice lowest;

	if (zk_writing_read_ended(x, c, x->lock)) {
		lowest = zk_contenders_lowest(c->names, c->n_names, x->passed);
		if (lowest.n > 0) {
			set_holder(x, lowest);
		} else if (c->rc == ZOK && c->n_names == 0) {
			x->holder = x->lock;
		} else {
			x->lock_over = true;
		}
	}
	if (x->pending == 0) {
		zk_writing_reads_done(x);
	}
}

/* Keeps the contender for the next writes. */
static void remember(struct zk_writing *x)
{
	struct zk_writer *w = x->w;

	kv_free(w->fence);
	w->fence = kv_memdup(x->holder.p, x->holder.n);
	w->fence_token = x->req->lock.token;
}

static void holder_done(struct zk_lib *c)
{
	struct zk_writing *x = c->data;

	if (!zk_writing_read_ended(x, c, x->holder)) {
		;
	} else if (x->holder.n == x->lock.n) {
		x->lock_over = c->rc != ZOK || c->stat.ephemeral_owner == 0 ||
			       (uint64_t)c->stat.czxid != x->req->lock.token;
		if (!x->lock_over) {
			x->plan.fence.path = zk_contender_witness(
			    &x->arena, x->lock, x->req->lock.token);
		}
		if (!x->lock_over && x->plan.fence.path.p == NULL) {
			no_memory(x);
		}
	} else if (c->rc == ZOK &&
		   (uint64_t)c->stat.czxid == x->req->lock.token) {
		remember(x);
		if (!set_fence(x, x->holder)) {
			no_memory(x);
		}
	} else if (c->rc == ZOK && c->stat.ephemeral_owner == 0) {
		x->passed = slice_of(x->holder.p + x->lock.n + 1,
				     x->holder.n - x->lock.n - 1);
	} else if (c->rc == ZOK) {
		x->lock_over = true;
	}
	x->holder = slice_of(NULL, 0); /* if needed, it is looked up again */
	if (x->pending == 0) {
		zk_writing_reads_done(x);
	}
}

/* ---- requests ------------------------------------------------------------ */

void zk_fence_step(struct zk_writing *x)
{
	bool ok;

	if (x->lock_over) {
		zk_fence_end_over(x);
		return;
	}
	x->phase = ZK_WRITE_READING;
	if (x->holder.n > 0) {
		ok = zk_writing_start(x, ZK_LIB_EXISTS, x->holder, holder_done,
				      NULL);
	} else {
		ok = zk_writing_start(x, ZK_LIB_SYNC, x->lock, sync_done,
				      NULL) &&
		     zk_writing_start(x, ZK_LIB_CHILDREN, x->lock,
				      children_done, NULL);
	}
	if (!ok) {
		zk_writing_forget_calls(x);
		zk_writing_end_no_memory(x);
	}
}
