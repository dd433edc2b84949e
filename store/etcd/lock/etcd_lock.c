/* etcd_lock.c: locks. Each time a lock is taken, a lease is created, and a key
 * that is bound to it:
 *
 *   /app/l                the key that the lock is named after. With at_key,
 *                         step 3 also creates it, bound to the same lease
 *   /app/l/_lock/<lease>  stands for the held lock. Only a key that is bound to
 *                         the lease in its name counts
 *
 *   lock    1. Read _lock/. If such a key exists, another holder has the lock.
 *           2. LeaseGrant creates the lease.
 *           3. A Txn writes the key, if nothing below _lock/ has changed since
 *             the read. Else it returns what is there: back to 1.
 *   seize   LeaseGrant, then a Txn that writes the key and deletes all others
 *           below _lock/
 *   renew   LeaseKeepAlive, in etcd_lease.c
 *   unlock  LeaseRevoke, which also deletes the key
 *
 * The token is the revision at which the key was written. So tokens grow, and a
 * write can be made to depend on the lock. If somebody overwrites the key, it
 * is not bound to the lease any more, and the lock is lost. `etcdctl lock
 * /app/l/_lock` takes the same lock.
 */
#include "store/etcd/lock/etcd_lease.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/internal/holder.h"

#define RANGE "/etcdserverpb.KV/Range"
#define TXN "/etcdserverpb.KV/Txn"
/* How often to try if others keep writing below _lock/ without holding the
 * lock. */
#define TRIES 20
/* A lease's id in hex. */
#define NAME_MAX_BYTES 17

static struct store_lock_req *req_of(const struct lease_call *c)
{
	return kv_container_of(c->req, struct store_lock_req, req);
}

/* ---- locking ------------------------------------------------------------- */

/* Ends the request, whose error is set. After an error, also ends the lease
 * that was created for the lock. */
static void lock_end(struct lease_call *c)
{
	if (c->err->status != KV_OK && c->lease != 0) {
		etcd_revoke(c->e, c->lease);
	}
	lease_call_end(c);
}

static void lock_memory(struct lease_call *c)
{
	(void)kv_fail(c->err, KV_NO_MEMORY, "etcd: no memory for a lock");
	lock_end(c);
}

static void name_contender(int64_t lease, char out[NAME_MAX_BYTES])
{
	(void)snprintf(out, NAME_MAX_BYTES, "%" PRIx64, (uint64_t)lease);
}

/* Does this key stand for a held lock: is it bound to the lease in its name? */
static bool is_contender(const struct lease_call *c,
			 const Etcdserverpb__KeyValue *kv)
{
	char name[NAME_MAX_BYTES];
	size_t dir = c->dir.start.n;

	if (kv->lease == 0 || kv->key.len < dir) {
		return false;
	}
	name_contender(kv->lease, name);
	return slice_eq(slice_of(kv->key.data + dir, kv->key.len - dir),
			slice_str(name));
}

/* `m` has the keys below _lock/ at `revision`. Is the lock free? False: another
 * holder has it, or this was the last try. The request has then ended. */
static bool is_free(struct lease_call *c, const Etcdserverpb__RangeResponse *m,
		    int64_t revision)
{
	struct store_lock_req *req = req_of(c);
	char key[SLICE_PRINT_MAX];

	c->seen = revision;
	for (size_t i = 0; i < m->n_kvs; i++) {
		const Etcdserverpb__KeyValue *kv = m->kvs[i];

		if (is_contender(c, kv)) {
			size_t dir = c->dir.start.n;

			store_lock_note_holder(
			    req,
			    slice_of(kv->key.data + dir, kv->key.len - dir),
			    (uint64_t)kv->mod_revision);
			(void)store_lock_taken(
			    req, slice_of(kv->value.data, kv->value.len));
			lock_end(c);
			return false;
		}
	}
	if (++c->tries > TRIES) {
		(void)kv_fail_tagged(
		    &req->err, KV_TIMED_OUT, KV_TAG_NAMES_KEY,
		    "etcd: lock %s: other clients write below its "
		    "key faster than the lock can be acquired",
		    slice_print(req->key, key, sizeof key));
		lock_end(c);
		return false;
	}
	return true;
}

static void lock_acquired(struct lease_call *c, uint64_t revision)
{
	char name[NAME_MAX_BYTES];
	struct store_hold *h;

	name_contender(c->lease, name);
	req_of(c)->token = revision;
	h = store_lock_add(c->e->st, req_of(c), name, c->ttl_ms, c->sent_ms);
	if (h == NULL) {
		lock_memory(c);
		return;
	}
	h->lease = (uint64_t)c->lease;
	lock_end(c);
}

/* With at_key: `m` has the key that the lock is named after, if it exists.
 * False: it does, and the request has ended. A key with a lease counts as a
 * holder's: it may belong to a broken lock whose lease is about to end. */
static bool is_absent(struct lease_call *c,
		      const Etcdserverpb__RangeResponse *m)
{
	if (m->n_kvs == 0) {
		return true;
	}
	if (m->kvs[0]->lease != 0) {
		(void)store_lock_taken(
		    req_of(c),
		    slice_of(m->kvs[0]->value.data, m->kvs[0]->value.len));
	} else {
		(void)store_lock_occupied(req_of(c));
	}
	lock_end(c);
	return false;
}

static bool has_ranges(const Etcdserverpb__TxnResponse *m, size_t n)
{
	for (size_t i = 0; i < m->n_responses; i++) {
		if (m->responses[i]->response_case !=
		    ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
			return false;
		}
	}
	return m->n_responses == n;
}

static void start_put(struct lease_call *c);

static void lock_put(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);
	struct store_lock_req *req = req_of(c);
	Etcdserverpb__TxnResponse *m;

	if (etcd_txn_reply(call, &c->arena, &m, c->err) != KV_OK) {
		lock_end(c);
	} else if (m->succeeded) {
		lock_acquired(c, (uint64_t)m->header->revision);
	} else if (!has_ranges(m, req->at_key ? 2 : 1)) {
		(void)kv_fail(&req->err, KV_BROKEN,
			      "etcd: an answer does not match its request");
		lock_end(c);
	} else if (is_free(c, m->responses[0]->response_range,
			   m->header->revision) &&
		   (!req->at_key ||
		    is_absent(c, m->responses[1]->response_range))) {
		start_put(c);
	}
}

/* The stored key that will stand for the lock, with a NUL behind it. p is NULL
 * if memory is out. */
static struct slice contender_key(struct lease_call *c)
{
	char name[NAME_MAX_BYTES];
	size_t n = c->dir.start.n;
	uint8_t *p = arena_alloc(&c->arena, n + sizeof name);

	name_contender(c->lease, name);
	if (p != NULL) {
		memcpy(p, c->dir.start.p, n);
		memcpy(p + n, name, strlen(name) + 1);
	}
	return slice_of(p, n + strlen(name));
}

/* One part of the Txn: if no key of a range has changed after a revision, puts
 * the holder's value at a key. Else reads the range. */
struct guarded_put {
	Etcdserverpb__Compare compare;
	Etcdserverpb__RequestOp op, look;
	Etcdserverpb__PutRequest put;
	Etcdserverpb__RangeRequest range;
};

static void set_guarded_put(struct guarded_put *p, const struct lease_call *c,
			    struct etcd_range range, int64_t revision,
			    struct slice key)
{
	*p = (struct guarded_put){.compare = ETCDSERVERPB__COMPARE__INIT,
				  .op = ETCDSERVERPB__REQUEST_OP__INIT,
				  .look = ETCDSERVERPB__REQUEST_OP__INIT,
				  .put = ETCDSERVERPB__PUT_REQUEST__INIT,
				  .range = ETCDSERVERPB__RANGE_REQUEST__INIT};
	p->compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS;
	p->compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
	p->compare.target_union_case =
	    ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
	p->compare.mod_revision = revision + 1;
	p->compare.key = p->range.key = etcd_bytes(range.start);
	p->compare.range_end = p->range.range_end = etcd_bytes(range.end);
	p->put.key = etcd_bytes(key);
	p->put.value = etcd_bytes(req_of(c)->value);
	p->put.lease = c->lease;
	p->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	p->op.request_put = &p->put;
	p->look.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	p->look.request_range = &p->range;
}

/* Deletes a range. */
struct sweep {
	Etcdserverpb__RequestOp op;
	Etcdserverpb__DeleteRangeRequest del;
};

static void set_sweep(struct sweep *p, struct slice start, struct slice end)
{
	*p = (struct sweep){.op = ETCDSERVERPB__REQUEST_OP__INIT,
			    .del = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT};
	p->del.key = etcd_bytes(start);
	p->del.range_end = etcd_bytes(end);
	p->op.request_case =
	    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	p->op.request_delete_range = &p->del;
}

static void start_put(struct lease_call *c)
{
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	struct guarded_put hold, value;
	Etcdserverpb__Compare *compares[] = {&hold.compare, &value.compare};
	Etcdserverpb__RequestOp *ops[] = {&hold.op, &value.op};
	Etcdserverpb__RequestOp *looks[] = {&hold.look, &value.look};
	struct sweep before, after;
	Etcdserverpb__RequestOp *seize[] = {&hold.op, &before.op, &after.op};
	struct slice key = contender_key(c);
	struct slice at =
	    etcd_keys_store(&c->e->keys, &c->arena, req_of(c)->key);

	set_guarded_put(&hold, c, c->dir, c->seen, key);
	/* Only a missing key has the revision 0. */
	set_guarded_put(&value, c, (struct etcd_range){.start = at}, 0, at);
	m.n_compare = m.n_success = m.n_failure = req_of(c)->at_key ? 2 : 1;
	m.compare = compares;
	m.success = ops;
	m.failure = looks;
	if (req_of(c)->seize) {
		/* A server refuses to put and delete the same key. */
		set_sweep(&before, c->dir.start, key);
		set_sweep(&after, slice_of(key.p, key.n + 1), c->dir.end);
		m.n_compare = m.n_failure = 0;
		m.n_success = KV_COUNT(seize);
		m.success = seize;
	}
	if (key.p == NULL || at.p == NULL ||
	    !lease_call_send(c, TXN, &m.base, true, lock_put)) {
		lock_memory(c);
	}
}

static void lock_granted(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);

	if (lease_call_take_grant(c)) {
		start_put(c);
	} else {
		lock_end(c);
	}
}

static void dir_read(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);
	Etcdserverpb__RangeResponse *m;

	if (etcd_range_reply(call, &c->arena, &m, c->err) != KV_OK) {
		lock_end(c);
	} else if (is_free(c, m, m->header->revision) &&
		   !lease_call_grant(c, req_of(c)->ttl_ms, lock_granted)) {
		lock_memory(c);
	}
}

int etcd_lock(struct store *st, struct store_lock_req *req)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct lease_call *c =
	    lease_call_new(etcd_of(st), &req->req, &req->err);
	bool well = c != NULL;

	if (well) {
		struct slice dir = store_lock_dir(st, &c->arena, req->key);

		well = dir.p != NULL &&
		       etcd_keys_range(&c->e->keys, &c->arena, dir,
				       slice_of(NULL, 0), &c->dir);
	}
	if (well) {
		m.key = etcd_bytes(c->dir.start);
		m.range_end = etcd_bytes(c->dir.end);
		well =
		    req->seize
			? lease_call_grant(c, req->ttl_ms, lock_granted)
			: lease_call_send(c, RANGE, &m.base, false, dir_read);
	}
	if (!well) {
		lease_call_free(c);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a lock");
	}
	req->req.impl = c;
	return KV_OK;
}

/* ---- unlocking ----------------------------------------------------------- */

static void unlocked(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);

	*c->err = call->err;
	lease_call_end(c);
}

int etcd_unlock(struct store *st, struct store_lock_req *req)
{
	struct lease_call *c =
	    lease_call_new(etcd_of(st), &req->req, &req->err);

	if (c == NULL ||
	    !lease_call_revoke(c, (int64_t)req->hold->lease, unlocked)) {
		lease_call_free(c);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory to unlock");
	}
	req->req.impl = c;
	return KV_OK;
}

void etcd_lock_cancel(struct store_lock_req *req)
{
	struct lease_call *c = req->req.impl;

	lease_call_cancel(c, "lock");
	lock_end(c);
}
