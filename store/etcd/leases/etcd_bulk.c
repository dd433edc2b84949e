/* etcd_bulk.c: grants, renews, revokes or looks up many leases at once.
 *
 * Renewals go out on streams, which take any number of leases. The other
 * actions need a call for each lease, so many calls are under way together. */
#include "store/etcd/leases/etcd_bulk.h"

#include <stdlib.h>

/* Calls that are under way together. The server commits their grants in
 * groups. */
#define NEAR_CALLS 128
#define FAR_CALLS 1024
/* If it took this long to connect, the server is far away. */
#define FAR_OPEN_MS 20
/* A member renews the leases of one stream in turn, and a follower has to ask
 * the leader for each. */
#define STREAMS 8
#define STREAM_LEASES 512
/* The most bytes of a LeaseKeepAliveRequest: its prefix, a tag and an ID. */
#define RENEWAL_BYTES (GRPC_PREFIX + 11)

/* For store_named_lease.left_s: the renewal has no answer yet. */
#define UNANSWERED UINT32_MAX

struct etcd_bulk_call {
	struct etcd_call call;
	struct etcd_bulk *bulk;
	struct store_named_lease *leases; /* those of this call */
	size_t n;			  /* 0: it is idle */
	size_t unanswered;		  /* only for renewals */
};

static struct etcd_bulk_call *call_of(struct etcd_call *call)
{
	return kv_container_of(call, struct etcd_bulk_call, call);
}

static uint32_t seconds_of(int64_t ttl)
{
	return ttl <= 0 ? 0
			: (uint32_t)KV_MIN(ttl, (int64_t)KEY_LEASE_UNKNOWN - 1);
}

void etcd_bulk_cancel(struct etcd_bulk *b)
{
	for (size_t i = 0; b->calls != NULL && i < b->n_calls; i++) {
		if (b->calls[i].n > 0) {
			etcd_call_cancel(&b->calls[i].call);
		}
	}
	kv_free(b->calls);
	b->calls = NULL;
}

/* ---- answers ---- */

static bool take_renewal(struct etcd_call *call)
{
	struct etcd_bulk_call *c = call_of(call);
	Etcdserverpb__LeaseKeepAliveResponse *m;
	struct arena arena = {};

	if (etcd_unpack(&etcdserverpb__lease_keep_alive_response__descriptor,
			&arena, call->reply, call->reply_n, &m,
			NULL) == KV_OK) {
		/* `etcd grpc-proxy` answers in any order. */
		struct store_named_lease key = {.id = (uint64_t)m->id};
		struct store_named_lease *lease = bsearch(
		    &key, c->leases, c->n, sizeof key, store_named_lease_order);

		if (lease != NULL && lease->left_s == UNANSWERED) {
			lease->ttl_s = lease->left_s = seconds_of(m->ttl);
			c->unanswered--;
		}
	}
	arena_free(&arena);
	return c->unanswered == 0;
}

static int take_lookup(struct etcd_bulk_call *c)
{
	struct etcd_bulk *b = c->bulk;
	Etcdserverpb__LeaseTimeToLiveResponse *m;
	struct arena arena = {};
	int rv = etcd_reply(
	    &c->call, &etcdserverpb__lease_time_to_live_response__descriptor,
	    &arena, &m, &b->err);

	if (rv == KV_OK) {
		c->leases->ttl_s = seconds_of(m->grantedttl);
		/* The server rounds down, and says -1 if the lease is gone. */
		c->leases->left_s = m->ttl < 0 ? 0 : seconds_of(m->ttl) + 1;
		b->revision = KV_MIN(
		    b->revision,
		    m->header == NULL ? 0 : (uint64_t)m->header->revision);
	}
	arena_free(&arena);
	return rv;
}

/* The answer of a server that has nothing to do. */
static int harmless_error(enum store_leases_action action)
{
	return action == STORE_GRANT_LEASES ? KV_KEY_EXISTS : KV_KEY_NOT_FOUND;
}

static int take_answer(struct etcd_bulk_call *c)
{
	struct etcd_bulk *b = c->bulk;
	int status = c->call.err.status;

	if (b->action != STORE_RENEW_LEASES &&
	    status == harmless_error(b->action)) {
		return KV_OK;
	}
	if (status != KV_OK) {
		b->err = c->call.err;
		return status;
	}
	if (c->unanswered > 0) {
		return kv_fail(&b->err, KV_NOT_REACHABLE,
			       "etcd: the server has not renewed all leases");
	}
	if (b->action == STORE_GRANT_LEASES) {
		c->leases->is_new = true;
	}
	return b->action == STORE_LOOK_UP_LEASES ? take_lookup(c) : KV_OK;
}

/* ---- requests ---- */

static uint8_t *pack_renewals(struct etcd_bulk_call *c, size_t *size)
{
	uint8_t *frame = kv_malloc(c->n * RENEWAL_BYTES);

	*size = 0;
	for (size_t i = 0; frame != NULL && i < c->n; i++) {
		Etcdserverpb__LeaseKeepAliveRequest m =
		    ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
		size_t n;

		m.id = (int64_t)c->leases[i].id;
		n = protobuf_c_message_pack(&m.base,
					    frame + *size + GRPC_PREFIX);
		grpc_put_prefix(frame + *size, n);
		*size += GRPC_PREFIX + n;
		c->leases[i].left_s = UNANSWERED;
	}
	return frame;
}

static void pack_request(struct etcd_bulk_call *c)
{
	Etcdserverpb__LeaseGrantRequest grant =
	    ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Etcdserverpb__LeaseRevokeRequest revoke =
	    ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	Etcdserverpb__LeaseTimeToLiveRequest lookup =
	    ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
	struct etcd_call *call = &c->call;

	grant.id = revoke.id = lookup.id = (int64_t)c->leases->id;
	switch (c->bulk->action) {
	case STORE_GRANT_LEASES:
		grant.ttl = c->leases->ttl_s;
		c->leases->is_new = false;
		call->path = ETCD_GRANT;
		call->frame = etcd_pack(&grant.base, &call->frame_n);
		break;
	case STORE_RENEW_LEASES:
		c->unanswered = c->n;
		call->path = ETCD_KEEP_ALIVE;
		call->answered = take_renewal;
		call->frame = pack_renewals(c, &call->frame_n);
		break;
	case STORE_REVOKE_LEASES:
		call->path = ETCD_REVOKE;
		call->frame = etcd_pack(&revoke.base, &call->frame_n);
		break;
	case STORE_LOOK_UP_LEASES:
		c->leases->ttl_s = c->leases->left_s = 0;
		call->path = "/etcdserverpb.Lease/LeaseTimeToLive";
		call->frame = etcd_pack(&lookup.base, &call->frame_n);
		break;
	}
}

static size_t leases_per_call(const struct etcd_bulk *b)
{
	return b->action == STORE_RENEW_LEASES ? STREAM_LEASES : 1;
}

static void call_done(struct etcd_call *call);

/* Sends the next leases, if there are any. No call counts as a write, because
 * each may be repeated. False: memory is out. */
static bool send_next(struct etcd_bulk *b, struct etcd_bulk_call *c)
{
	*c = (struct etcd_bulk_call){
	    .call.done = call_done,
	    .bulk = b,
	    .leases = &b->leases[b->next],
	    .n = KV_MIN(b->n - b->next, leases_per_call(b))};
	if (c->n == 0) {
		return true;
	}
	pack_request(c);
	if (c->call.frame == NULL) {
		c->n = 0;
		return false;
	}
	b->next += c->n;
	etcd_call_start(b->e->client, &c->call);
	return true;
}

static void call_done(struct etcd_call *call)
{
	struct etcd_bulk_call *c = call_of(call);
	struct etcd_bulk *b = c->bulk;
	int rv = take_answer(c);

	kv_free(call->reply);
	b->unanswered -= c->n;
	c->n = 0;
	if (rv == KV_OK && !send_next(b, c)) {
		rv = kv_fail(&b->err, KV_NO_MEMORY,
			     "etcd: no memory for a lease");
	}
	if (rv != KV_OK || b->unanswered == 0) {
		etcd_bulk_cancel(b);
		b->done(b);
	}
}

static size_t most_calls(const struct etcd_bulk *b)
{
	if (b->action == STORE_RENEW_LEASES) {
		return STREAMS;
	}
	return b->e->client->opened_in_ms >= FAR_OPEN_MS ? FAR_CALLS
							 : NEAR_CALLS;
}

bool etcd_bulk_start(struct etcd_bulk *b)
{
	PRE(b->n > 0 && !etcd_bulk_is_busy(b));
	kv_err_clear(&b->err);
	b->revision = UINT64_MAX;
	b->next = 0;
	b->unanswered = b->n;
	b->n_calls = KV_MIN(b->n, most_calls(b));
	b->calls = kv_calloc(b->n_calls, sizeof *b->calls);
	for (size_t i = 0; b->calls != NULL && i < b->n_calls; i++) {
		if (!send_next(b, &b->calls[i])) {
			etcd_bulk_cancel(b);
		}
	}
	return etcd_bulk_is_busy(b);
}

/* ---- store_leases() ---- */

struct request {
	struct etcd_bulk bulk;
	struct store_leases *req;
};

static void end_request(struct etcd_bulk *b)
{
	struct request *r = kv_container_of(b, struct request, bulk);
	struct store_leases *req = r->req;

	req->err = b->err;
	kv_free(r);
	store_done(&req->req);
}

int etcd_leases(struct store *st, struct store_leases *req)
{
	struct request *r = kv_malloc(sizeof *r);

	if (r != NULL) {
		*r = (struct request){.bulk = {.e = etcd_of(st),
					       .action = req->action,
					       .leases = req->leases,
					       .n = req->n,
					       .done = end_request},
				      .req = req};
		req->req.impl = r;
	}
	if (r == NULL || !etcd_bulk_start(&r->bulk)) {
		kv_free(r);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a lease");
	}
	return KV_OK;
}

void etcd_leases_cancel(struct store_req *req)
{
	struct request *r = req->impl;

	etcd_bulk_cancel(&r->bulk);
	(void)kv_fail(&r->bulk.err, KV_CANCELED, "etcd: lease canceled");
	end_request(&r->bulk);
}
