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
 *   renew   LeaseKeepAlive, one message on a stream of its own; if that is not
 *           confirmed in time, at all members
 *   unlock  LeaseRevoke, which also deletes the key
 *
 * The token is the revision at which the key was written. So tokens grow, and a
 * write can be made to depend on the lock. If somebody overwrites the key, it
 * is not bound to the lease any more, and the lock is lost. `etcdctl lock
 * /app/l/_lock` takes the same lock.
 */
#include "store/etcd/etcd_impl.h"

#include <inttypes.h>
#include <stdio.h>

#define GRANT "/etcdserverpb.Lease/LeaseGrant"
#define REVOKE "/etcdserverpb.Lease/LeaseRevoke"
#define KEEP_ALIVE "/etcdserverpb.Lease/LeaseKeepAlive"
#define RANGE "/etcdserverpb.KV/Range"
#define TXN "/etcdserverpb.KV/Txn"
/* How long closing a store waits until its locks are released. If it does not
 * succeed, they end when their time is over. */
#define CLOSE_MS 2000
/* How often to try if others keep writing below _lock/ without holding the
 * lock. */
#define TRIES 20
/* A lease's id in hex. */
#define NAME_MAX_BYTES 17

/* A call about a lease. `req` is the request that waits for it. If it is NULL,
 * none does, and the call is in the list e->leases. */
struct lease_call {
	struct list link;
	struct etcd_call call;
	struct etcd *e;
	struct etcd_client *client;
	struct store_lock_req *req;
	int64_t lease;
	uint32_t ttl_ms; /* as granted */
	uint64_t sent_ms;
	uint64_t held; /* renew: id of the hold */
	/* lock: the range of _lock/, and the revision at which the lock was
	 * free */
	struct etcd_range dir;
	int64_t seen;
	unsigned tries;
	struct arena arena;
};

static void maybe_closed(struct etcd *e)
{
	if (sched_timer_running(&e->leases_end) && list_empty(&e->leases)) {
		sched_timer_stop(&e->leases_end);
		etcd_lock_closed(e);
	}
}

static void call_free(struct lease_call *c)
{
	struct etcd *e = c->e;

	list_remove(&c->link);
	kv_free(c->call.reply);
	arena_free(&c->arena);
	kv_free(c);
	maybe_closed(e);
}

static struct lease_call *call_new(struct etcd *e, struct store_lock_req *req)
{
	struct lease_call *c = kv_calloc(1, sizeof *c);

	if (c != NULL) {
		c->e = e;
		c->client = e->client;
		c->req = req;
		list_init(&c->link);
		if (req == NULL) {
			list_push_back(&e->leases, &c->link);
		}
	}
	return c;
}

/* Sends a request. False: memory is out. */
static bool call_start(struct lease_call *c, const char *path,
		       const ProtobufCMessage *m, bool mutates,
		       void (*done)(struct etcd_call *call))
{
	struct etcd_call *call = &c->call;

	kv_free(call->reply);
	memset(call, 0, sizeof *call);
	call->path = path;
	call->frame = etcd_pack(m, &call->frame_n);
	call->mutates = mutates;
	call->done = done;
	if (call->frame == NULL) {
		return false;
	}
	c->sent_ms = sched_now(c->e->client->sched);
	etcd_call_start(c->client, call);
	return true;
}

/* ---- ending a lease ------------------------------------------------------ */

static void revoked_alone(struct etcd_call *call)
{
	call_free(kv_container_of(call, struct lease_call, call));
}

/* Ends a lease without waiting for the answer. If that fails, the lease ends
 * when its time is over. */
static void revoke_alone(struct etcd *e, int64_t lease)
{
	Etcdserverpb__LeaseRevokeRequest m =
	    ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	struct lease_call *c = call_new(e, NULL);

	m.id = lease;
	if (c != NULL && !call_start(c, REVOKE, &m.base, true, revoked_alone)) {
		call_free(c);
	}
}

/* ---- locking ------------------------------------------------------------- */

/* Ends the request. req->err is set. After an error, also ends the lease that
 * was created for the lock. */
static void lock_end(struct lease_call *c)
{
	struct store_lock_req *req = c->req;
	struct etcd *e = c->e;

	if (req->err.status != KV_OK && c->lease != 0) {
		revoke_alone(e, c->lease);
	}
	call_free(c);
	store_done(&req->req);
}

static void lock_memory(struct lease_call *c)
{
	(void)kv_fail(&c->req->err, KV_NO_MEMORY, "etcd: no memory for a lock");
	lock_end(c);
}

static void name_hold(int64_t lease, char out[NAME_MAX_BYTES])
{
	(void)snprintf(out, NAME_MAX_BYTES, "%" PRIx64, (uint64_t)lease);
}

/* Does this key stand for a held lock: is it bound to the lease in its name? */
static bool is_hold(const struct lease_call *c,
		    const Etcdserverpb__KeyValue *kv)
{
	char name[NAME_MAX_BYTES];
	size_t dir = c->dir.start.n;

	if (kv->lease == 0 || kv->key.len < dir) {
		return false;
	}
	name_hold(kv->lease, name);
	return slice_eq(slice_of(kv->key.data + dir, kv->key.len - dir),
			slice_str(name));
}

/* `m` has the keys below _lock/ at `revision`. Is the lock free? False: another
 * holder has it, or this was the last try. The request has then ended. */
static bool is_free(struct lease_call *c, const Etcdserverpb__RangeResponse *m,
		    int64_t revision)
{
	struct store_lock_req *req = c->req;
	char key[SLICE_PRINT_MAX];

	c->seen = revision;
	for (size_t i = 0; i < m->n_kvs; i++) {
		const Etcdserverpb__KeyValue *kv = m->kvs[i];

		if (is_hold(c, kv)) {
			(void)store_lock_taken(
			    req, slice_of(kv->value.data, kv->value.len));
			lock_end(c);
			return false;
		}
	}
	if (++c->tries > TRIES) {
		(void)kv_fail(&req->err, KV_TIMED_OUT,
			      "etcd: lock %s: other clients write below its "
			      "key faster than the lock can be acquired",
			      slice_print(req->key, key, sizeof key));
		lock_end(c);
		return false;
	}
	return true;
}

static void lock_held(struct lease_call *c, uint64_t revision)
{
	char name[NAME_MAX_BYTES];
	struct store_hold *h;

	name_hold(c->lease, name);
	c->req->token = revision;
	h = store_lock_add(c->e->st, c->req, name, c->ttl_ms, c->sent_ms);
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
		(void)store_lock_taken(c->req, slice_of(m->kvs[0]->value.data,
							m->kvs[0]->value.len));
	} else {
		(void)store_lock_occupied(c->req);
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
	struct lease_call *c = kv_container_of(call, struct lease_call, call);
	struct store_lock_req *req = c->req;
	Etcdserverpb__TxnResponse *m;

	req->err = call->err;
	if (call->err.status != KV_OK ||
	    etcd_unpack(&etcdserverpb__txn_response__descriptor, &c->arena,
			call->reply, call->reply_n, &m, &req->err) != KV_OK ||
	    etcd_check_header(m->header, &req->err) != KV_OK) {
		lock_end(c);
	} else if (m->succeeded) {
		lock_held(c, (uint64_t)m->header->revision);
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

static void set_range(const struct lease_call *c, Etcdserverpb__RangeRequest *m)
{
	m->key = etcd_bytes(c->dir.start);
	m->range_end = etcd_bytes(c->dir.end);
}

/* The stored key that will stand for the lock. p is NULL if memory is out. */
static struct slice hold_key(struct lease_call *c)
{
	char name[NAME_MAX_BYTES];
	size_t n = c->dir.start.n;
	uint8_t *p = arena_alloc(&c->arena, n + sizeof name);

	name_hold(c->lease, name);
	if (p != NULL) {
		memcpy(p, c->dir.start.p, n);
		memcpy(p + n, name, strlen(name));
	}
	return slice_of(p, n + strlen(name));
}

/* One part of the Txn: if no key of a range has changed after a revision, puts
 * the holder's value at a key. Else reads the range. */
struct claim {
	Etcdserverpb__Compare compare;
	Etcdserverpb__RequestOp op, look;
	Etcdserverpb__PutRequest put;
	Etcdserverpb__RangeRequest range;
};

static void set_claim(struct claim *p, const struct lease_call *c,
		      struct etcd_range range, int64_t revision,
		      struct slice key)
{
	*p = (struct claim){.compare = ETCDSERVERPB__COMPARE__INIT,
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
	p->put.value = etcd_bytes(c->req->value);
	p->put.lease = c->lease;
	p->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	p->op.request_put = &p->put;
	p->look.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	p->look.request_range = &p->range;
}

static void start_put(struct lease_call *c)
{
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	struct claim hold, value;
	Etcdserverpb__Compare *compares[] = {&hold.compare, &value.compare};
	Etcdserverpb__RequestOp *ops[] = {&hold.op, &value.op};
	Etcdserverpb__RequestOp *looks[] = {&hold.look, &value.look};
	struct slice key = hold_key(c);
	struct slice at = etcd_keys_store(&c->e->keys, &c->arena, c->req->key);

	set_claim(&hold, c, c->dir, c->seen, key);
	/* Only a missing key has the revision 0. */
	set_claim(&value, c, (struct etcd_range){.start = at}, 0, at);
	m.n_compare = m.n_success = m.n_failure = c->req->at_key ? 2 : 1;
	m.compare = compares;
	m.success = ops;
	m.failure = looks;
	if (key.p == NULL || at.p == NULL ||
	    !call_start(c, TXN, &m.base, true, lock_put)) {
		lock_memory(c);
	}
}

int etcd_check_grant(const Etcdserverpb__LeaseGrantResponse *m,
		     struct kv_err *err)
{
	if (m->id == 0 || m->ttl <= 0 || m->ttl > UINT32_MAX / 1000) {
		return kv_fail(
		    err, KV_BROKEN,
		    "etcd: a lease was granted without an ID or a TTL%s%s",
		    m->error[0] == '\0' ? "" : ": ", m->error);
	}
	return KV_OK;
}

static void lock_granted(struct etcd_call *call)
{
	struct lease_call *c = kv_container_of(call, struct lease_call, call);
	struct store_lock_req *req = c->req;
	Etcdserverpb__LeaseGrantResponse *m;

	req->err = call->err;
	/* If the server has created a lease after all, it has no keys and does
	 * no harm. */
	if (req->err.status == KV_UNKNOWN_OUTCOME) {
		req->err.status = KV_NOT_REACHABLE;
	}
	if (call->err.status != KV_OK ||
	    etcd_unpack(&etcdserverpb__lease_grant_response__descriptor,
			&c->arena, call->reply, call->reply_n, &m,
			&req->err) != KV_OK) {
		lock_end(c);
		return;
	}
	if (etcd_check_grant(m, &req->err) != KV_OK) {
		lock_end(c);
		return;
	}
	c->lease = m->id;
	c->ttl_ms = (uint32_t)(m->ttl * 1000);
	start_put(c);
}

static void dir_read(struct etcd_call *call)
{
	struct lease_call *c = kv_container_of(call, struct lease_call, call);
	Etcdserverpb__LeaseGrantRequest grant =
	    ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	struct store_lock_req *req = c->req;
	Etcdserverpb__RangeResponse *m;

	req->err = call->err;
	if (call->err.status != KV_OK ||
	    etcd_unpack(&etcdserverpb__range_response__descriptor, &c->arena,
			call->reply, call->reply_n, &m, &req->err) != KV_OK ||
	    etcd_check_header(m->header, &req->err) != KV_OK) {
		lock_end(c);
		return;
	}
	grant.ttl = ((int64_t)req->ttl_ms + 999) / 1000;
	if (is_free(c, m, m->header->revision) &&
	    !call_start(c, GRANT, &grant.base, true, lock_granted)) {
		lock_memory(c);
	}
}

int etcd_lock(struct store *st, struct store_lock_req *req)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct lease_call *c = call_new(etcd_of(st), req);
	bool well = c != NULL;

	if (well) {
		struct slice dir = store_lock_dir(st, &c->arena, req->key);

		well = dir.p != NULL &&
		       etcd_keys_range(&c->e->keys, &c->arena, dir,
				       slice_of(NULL, 0), &c->dir);
	}
	if (well) {
		set_range(c, &m);
		well = call_start(c, RANGE, &m.base, false, dir_read);
	}
	if (!well) {
		if (c != NULL) {
			call_free(c);
		}
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a lock");
	}
	req->req.impl = c;
	return KV_OK;
}

/* ---- unlocking ----------------------------------------------------------- */

static void unlocked(struct etcd_call *call)
{
	struct lease_call *c = kv_container_of(call, struct lease_call, call);
	struct store_lock_req *req = c->req;

	req->err = call->err;
	call_free(c);
	store_done(&req->req);
}

int etcd_unlock(struct store *st, struct store_lock_req *req)
{
	Etcdserverpb__LeaseRevokeRequest m =
	    ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	struct lease_call *c = call_new(etcd_of(st), req);

	m.id = (int64_t)req->hold->lease;
	if (c == NULL || !call_start(c, REVOKE, &m.base, true, unlocked)) {
		if (c != NULL) {
			call_free(c);
		}
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory to unlock");
	}
	req->req.impl = c;
	return KV_OK;
}

void etcd_lock_cancel(struct store_lock_req *req)
{
	struct lease_call *c = req->req.impl;

	etcd_call_cancel(&c->call);
	c->call.reply = NULL;
	(void)kv_fail(&req->err,
		      c->call.sent && (strcmp(c->call.path, TXN) == 0 ||
				       strcmp(c->call.path, REVOKE) == 0)
			  ? KV_UNKNOWN_OUTCOME
			  : KV_CANCELED,
		      "etcd: lock canceled");
	lock_end(c);
}

/* ---- keeping ------------------------------------------------------------- */

static void renewed(struct etcd_call *call)
{
	struct lease_call *c = kv_container_of(call, struct lease_call, call);
	struct store_hold *h = store_hold_by_id(c->e->st, c->held);
	Etcdserverpb__LeaseKeepAliveResponse *m;
	char key[SLICE_PRINT_MAX];
	struct kv_err err = call->err;

	if (h != NULL && err.status == KV_OK &&
	    etcd_unpack(&etcdserverpb__lease_keep_alive_response__descriptor,
			&c->arena, call->reply, call->reply_n, &m,
			&err) == KV_OK) {
		if (m->ttl > 0) {
			store_hold_renewed(h, c->sent_ms);
		} else {
			(void)kv_fail(&err, KV_CANNOT_LOCK,
				      "etcd: %s%s: its lease has expired",
				      h->key.n == 0 ? "leased keys" : "lock ",
				      slice_print(h->key, key, sizeof key));
			store_hold_lost(h, &err);
		}
	}
	call_free(c);
}

static void renew_at(struct etcd *e, struct etcd_client *client,
		     const struct store_hold *held)
{
	Etcdserverpb__LeaseKeepAliveRequest m =
	    ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	struct lease_call *c = call_new(e, NULL);

	if (c == NULL) {
		return;
	}
	c->client = client;
	c->held = held->id;
	m.id = (int64_t)held->lease;
	if (!call_start(c, KEEP_ALIVE, &m.base, false, renewed)) {
		call_free(c);
	}
}

/* For locks and for the store's lease. Errors are ignored: store_hold.c tries
 * again, and decides when the hold is lost.
 *
 * The store's client leaves a member that hangs only after timeout_ms, which
 * may be longer than the lease lasts. Leaving it sooner would break off writes
 * that are merely slow. So a late renewal also goes to every member, on
 * connections of its own. */
void etcd_renew(struct store *st, struct store_hold *held)
{
	struct etcd *e = etcd_of(st);
	size_t n = e->client->servers.n;
	/* The first attempt has 8/12 of the time left, the second 6/12. */
	bool late = held->deadline.due_ms <
		    sched_now(st->sched) + (uint64_t)held->ttl_ms * 7 / 12;

	renew_at(e, e->client, held);
	for (size_t i = 0; n > 1 && late && i < n; i++) {
		struct etcd_client *member = etcd_member(e, i);

		if (member != NULL) {
			renew_at(e, member, held);
		}
	}
}

void etcd_overdue(struct store *st, struct store_hold *held)
{
	if (held->key.n > 0) {
		revoke_alone(etcd_of(st), (int64_t)held->lease);
	}
}

/* ---- closing the store --------------------------------------------------- */

static void close_fire(struct sched_timer *t)
{
	struct etcd *e = kv_container_of(t, struct etcd, leases_end);
	struct list *l;

	while ((l = list_pop_front(&e->leases)) != NULL) {
		struct lease_call *c =
		    kv_container_of(l, struct lease_call, link);

		etcd_call_cancel(&c->call);
		c->call.reply = NULL;
		list_init(&c->link);
		arena_free(&c->arena);
		kv_free(c);
	}
	etcd_lock_closed(e);
}

void etcd_lock_init(struct etcd *e)
{
	list_init(&e->leases);
	e->leases_end.fire = close_fire;
}

void etcd_lock_close(struct etcd *e)
{
	struct list *held = &e->st->holds;

	for (struct list *l = held->next; l != held; l = l->next) {
		struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);

		revoke_alone(e, (int64_t)h->lease);
	}
	if (list_empty(&e->leases)) {
		etcd_lock_closed(e);
		return;
	}
	sched_timer_start(e->client->sched, &e->leases_end, CLOSE_MS);
}
