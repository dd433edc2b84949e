/* etcd_lease.c: the lease of a store, to which leased keys are bound, and what
 * it has in common with the leases of locks: calls, renewing, closing.
 *
 *   store_lease with an id     LeaseKeepAlive. If the lease exists, it is taken
 *                              over; else as without an id
 *   store_lease without an id  LeaseGrant
 *   renewing                   LeaseKeepAlive, one message on its own stream
 *   store_lease_end            LeaseRevoke: the server deletes the keys
 *
 * LeaseKeepAlive also answers whether the lease exists. If its time is over,
 * the server answers only after it has deleted the keys. So a later read does
 * not see them any more.
 *
 * The id is the lease's number in hex, as etcdctl prints it.
 */
#include "store/etcd/lock/etcd_lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* How long closing a store waits until its locks are released. If it does not
 * succeed, they end when their time is over. */
#define CLOSE_MS 2000

/* ---- calls --------------------------------------------------------------- */

struct lease_call *lease_call_new(struct etcd *e, struct store_req *req,
				  struct kv_err *err)
{
	struct lease_call *c = kv_malloc(sizeof *c);

	if (c != NULL) {
		*c = (struct lease_call){
		    .e = e, .client = e->client, .req = req, .err = err};
		list_init(&c->link);
		if (req == NULL) {
			list_push_back(&e->leases, &c->link);
		}
	}
	return c;
}

void lease_call_free(struct lease_call *c)
{
	struct etcd *e;

	if (c == NULL) {
		return;
	}
	e = c->e;
	list_remove(&c->link);
	kv_free(c->call.reply);
	arena_free(&c->arena);
	kv_free(c);
	/* The store may be closing, and waiting for this call. */
	if (sched_timer_running(&e->leases_end) && list_empty(&e->leases)) {
		sched_timer_stop(&e->leases_end);
		etcd_leases_closed(e);
	}
}

void lease_call_end(struct lease_call *c)
{
	struct store_req *req = c->req;

	lease_call_free(c);
	store_done(req);
}

void lease_call_cancel(struct lease_call *c, const char *what)
{
	/* A lease that was granted after all has no keys and does no harm. */
	bool matters = c->call.mutates && strcmp(c->call.path, ETCD_GRANT) != 0;

	etcd_call_cancel(&c->call);
	(void)kv_fail(
	    c->err, matters && c->call.sent ? KV_UNKNOWN_OUTCOME : KV_CANCELED,
	    "etcd: %s canceled", what);
}

bool lease_call_send(struct lease_call *c, const char *path,
		     const ProtobufCMessage *m, bool mutates,
		     lease_done_cb done)
{
	kv_free(c->call.reply);
	c->sent_ms = sched_now(c->client->sched);
	return etcd_call_send(c->client, &c->call, path, m, mutates, done);
}

bool lease_call_grant(struct lease_call *c, uint32_t ttl_ms, lease_done_cb done)
{
	Etcdserverpb__LeaseGrantRequest m =
	    ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	m.ttl = ((int64_t)ttl_ms + 999) / 1000;
	return lease_call_send(c, ETCD_GRANT, &m.base, true, done);
}

bool lease_call_take_grant(struct lease_call *c)
{
	Etcdserverpb__LeaseGrantResponse *m;

	if (etcd_reply(&c->call,
		       &etcdserverpb__lease_grant_response__descriptor,
		       &c->arena, &m, c->err) != KV_OK) {
		/* If the server has created a lease after all, it has no keys
		 * and does no harm. */
		if (c->err->status == KV_UNKNOWN_OUTCOME) {
			c->err->status = KV_NOT_REACHABLE;
		}
		return false;
	}
	if (m->id == 0 || m->ttl <= 0 || m->ttl > UINT32_MAX / 1000) {
		(void)kv_fail(
		    c->err, KV_BROKEN,
		    "etcd: a lease was granted without an ID or a TTL%s%s",
		    m->error[0] == '\0' ? "" : ": ", m->error);
		return false;
	}
	c->lease = m->id;
	c->ttl_ms = (uint32_t)(m->ttl * 1000);
	return true;
}

bool lease_call_revoke(struct lease_call *c, int64_t lease, lease_done_cb done)
{
	Etcdserverpb__LeaseRevokeRequest m =
	    ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	m.id = lease;
	return lease_call_send(c, ETCD_REVOKE, &m.base, true, done);
}

static bool keep_alive(struct lease_call *c, lease_done_cb done)
{
	Etcdserverpb__LeaseKeepAliveRequest m =
	    ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;

	m.id = c->lease;
	return lease_call_send(c, ETCD_KEEP_ALIVE, &m.base, false, done);
}

static void free_cb(struct etcd_call *call)
{
	lease_call_free(lease_call_of(call));
}

void etcd_revoke(struct etcd *e, int64_t lease)
{
	struct lease_call *c = lease_call_new(e, NULL, NULL);

	if (c != NULL && !lease_call_revoke(c, lease, free_cb)) {
		lease_call_free(c);
	}
}

/* ---- the store's lease --------------------------------------------------- */

static int no_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "etcd: no memory for a lease");
}

/* The lease exists: gives it to the store, and fills in the request. */
static void have_lease(struct lease_call *c, bool fresh)
{
	struct store_lease_req *req =
	    kv_container_of(c->req, struct store_lease_req, req);
	struct store_hold *h =
	    store_lease_add(c->e->st, req, c->ttl_ms, c->sent_ms);

	if (h == NULL) {
		(void)no_memory(c->err);
		return;
	}
	h->lease = (uint64_t)c->lease;
	req->fresh = fresh;
	(void)snprintf(req->id, sizeof req->id, "%" PRIx64, h->lease);
}

static void granted(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);

	if (lease_call_take_grant(c)) {
		have_lease(c, true);
	}
	lease_call_end(c);
}

static void attached(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);
	const struct store_lease_req *req =
	    kv_container_of(c->req, struct store_lease_req, req);
	Etcdserverpb__LeaseKeepAliveResponse *m;

	if (etcd_reply(call,
		       &etcdserverpb__lease_keep_alive_response__descriptor,
		       &c->arena, &m, c->err) != KV_OK) {
		lease_call_end(c);
	} else if (m->ttl > 0 && m->ttl <= UINT32_MAX / 1000) {
		c->ttl_ms = (uint32_t)(m->ttl * 1000);
		have_lease(c, false);
		lease_call_end(c);
	} else if (!lease_call_grant(c, req->ttl_ms, granted)) {
		(void)no_memory(c->err);
		lease_call_end(c);
	}
}

/* 0: this is not the id of an etcd lease. */
static int64_t parse_id(const char *id)
{
	char *rest;
	uint64_t n = strtoull(id, &rest, 16);

	return *rest == '\0' && n <= INT64_MAX ? (int64_t)n : 0;
}

int etcd_lease(struct store *st, struct store_lease_req *req)
{
	int64_t lease = parse_id(req->id);
	struct lease_call *c =
	    lease_call_new(etcd_of(st), &req->req, &req->err);

	if (c == NULL) {
		return no_memory(&req->err);
	}
	c->lease = lease;
	if (lease != 0 ? !keep_alive(c, attached)
		       : !lease_call_grant(c, req->ttl_ms, granted)) {
		lease_call_free(c);
		return no_memory(&req->err);
	}
	req->req.impl = c;
	return KV_OK;
}

static void revoked(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);

	/* If the lease had ended already, that is a success. */
	if (call->err.status != KV_KEY_NOT_FOUND) {
		*c->err = call->err;
	}
	lease_call_end(c);
}

int etcd_lease_end(struct store *st, struct store_lease_req *req)
{
	struct lease_call *c =
	    lease_call_new(etcd_of(st), &req->req, &req->err);

	if (c == NULL ||
	    !lease_call_revoke(c, (int64_t)st->lease->lease, revoked)) {
		lease_call_free(c);
		return no_memory(&req->err);
	}
	req->req.impl = c;
	return KV_OK;
}

void etcd_lease_cancel(struct store_lease_req *req)
{
	lease_call_cancel(req->req.impl, "lease");
	lease_call_end(req->req.impl);
}

/* ---- renewing ------------------------------------------------------------ */

static void renewed(struct etcd_call *call)
{
	struct lease_call *c = lease_call_of(call);
	struct store_hold *h = store_hold_by_id(c->e->st, c->hold_id);
	Etcdserverpb__LeaseKeepAliveResponse *m;
	char key[SLICE_PRINT_MAX];
	struct kv_err err;

	if (h != NULL &&
	    etcd_reply(call,
		       &etcdserverpb__lease_keep_alive_response__descriptor,
		       &c->arena, &m, NULL) == KV_OK) {
		if (m->ttl > 0) {
			store_hold_renewed(h, c->sent_ms);
		} else if (c->client == c->e->client) {
			(void)kv_fail(&err, KV_CANNOT_LOCK,
				      "etcd: %s%s: its lease has expired",
				      h->key.n == 0 ? "leased keys" : "lock ",
				      slice_print(h->key, key, sizeof key));
			store_hold_lost(h, &err);
		}
	}
	lease_call_free(c);
}

static void renew_at(struct etcd *e, struct etcd_client *client,
		     const struct store_hold *held)
{
	struct lease_call *c = lease_call_new(e, NULL, NULL);

	if (c == NULL) {
		return;
	}
	c->client = client;
	c->hold_id = held->id;
	c->lease = (int64_t)held->lease;
	if (!keep_alive(c, renewed)) {
		lease_call_free(c);
	}
}

/* For locks and for the store's lease. Errors are ignored: store_hold.c tries
 * again, and decides when the hold is lost.
 *
 * The store's client leaves a member that hangs only after timeout_ms, which
 * may be longer than the lease lasts. Leaving it sooner would break off writes
 * that are merely slow. So a late renewal also goes to every member, on
 * connections of its own. These have not waited for the roster, so their answer
 * that a lease is gone does not count. */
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

		if (member != NULL &&
		    roster_standing(st->roster, i) != ROSTER_SHUNNED) {
			renew_at(e, member, held);
		}
	}
}

void etcd_overdue(struct store *st, struct store_hold *held)
{
	if (held->key.n > 0) {
		etcd_revoke(etcd_of(st), (int64_t)held->lease);
	}
}

/* ---- closing the store --------------------------------------------------- */

static void close_fire(struct sched_timer *t)
{
	struct etcd *e = kv_container_of(t, struct etcd, leases_end);
	struct list *l;

	while ((l = list_first(&e->leases)) != NULL) {
		struct lease_call *c =
		    kv_container_of(l, struct lease_call, link);

		etcd_call_cancel(&c->call);
		lease_call_free(c);
	}
	etcd_leases_closed(e);
}

void etcd_leases_init(struct etcd *e)
{
	list_init(&e->leases);
	e->leases_end.fire = close_fire;
}

void etcd_leases_close(struct etcd *e)
{
	struct list *held = &e->st->holds;

	for (struct list *l = held->next; l != held; l = l->next) {
		struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);

		etcd_revoke(e, (int64_t)h->lease);
	}
	if (list_empty(&e->leases)) {
		etcd_leases_closed(e);
		return;
	}
	sched_timer_start(e->client->sched, &e->leases_end, CLOSE_MS);
}
