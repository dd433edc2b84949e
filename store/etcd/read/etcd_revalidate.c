/* etcd_revalidate.c: store_revalidate(), with one Range request.
 *
 * It asks for the names that are at least as new as the listing's newest key.
 * The answer also counts all keys of the range. If none is newer, nothing was
 * written; if there are as many as before, nothing was deleted either. */
#include "store/etcd/client/etcd_impl.h"
#include "store/internal/revalidate.h"

struct revalidation {
	struct etcd_call call;
	struct store_revalidate *req;
};

static void end_revalidation(struct revalidation *v)
{
	store_done(&v->req->req);
	kv_free(v);
}

static bool matches(const struct store_listing *l,
		    const Etcdserverpb__RangeResponse *m)
{
	uint64_t newest = 0;

	for (size_t i = 0; i < m->n_kvs; i++) {
		newest = KV_MAX(newest, (uint64_t)m->kvs[i]->mod_revision);
	}
	return !m->more && newest == l->newest && (uint64_t)m->count == l->n;
}

static void answered_cb(struct etcd_call *c)
{
	struct revalidation *v = kv_container_of(c, struct revalidation, call);
	struct store_revalidate *req = v->req;
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};

	if (etcd_range_reply(c, &arena, &m, &req->err) == KV_OK) {
		req->is_current = matches(req->listing, m);
		etcd_origin(etcd_of(req->req.store), m->header, c->epoch,
			    &req->origin);
	}
	arena_free(&arena);
	kv_free(c->reply);
	end_revalidation(v);
}

/* False: memory is out. */
static bool send_range(struct etcd *e, struct revalidation *v)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	const struct store_listing *l = v->req->listing;
	struct arena names = {0};
	struct etcd_range range;
	bool is_sent = false;

	if (etcd_keys_range(&e->keys, &names, l->dir, slice_of(NULL, 0),
			    &range)) {
		m.key = etcd_bytes(range.start);
		m.range_end = etcd_bytes(range.end);
		m.keys_only = true;
		m.min_mod_revision = (int64_t)l->newest;
		is_sent = etcd_call_send(e->client, &v->call,
					 "/etcdserverpb.KV/Range", &m.base,
					 false, answered_cb);
	}
	arena_free(&names);
	return is_sent;
}

int etcd_revalidate(struct store *st, struct store_revalidate *req)
{
	struct revalidation *v = kv_calloc(1, sizeof *v);

	if (v != NULL) {
		v->req = req;
		req->req.impl = v;
	}
	if (v == NULL || !send_range(etcd_of(st), v)) {
		kv_free(v);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a read");
	}
	return KV_OK;
}

void etcd_revalidate_cancel(struct store_req *req)
{
	struct revalidation *v = req->impl;

	etcd_call_cancel(&v->call);
	(void)kv_fail(&v->req->err, KV_CANCELED, "etcd: read canceled");
	end_revalidation(v);
}
