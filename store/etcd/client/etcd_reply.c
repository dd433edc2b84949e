/* etcd_reply.c: decodes the answers of calls, and checks their headers. */
#include "store/etcd/client/etcd_impl.h"

#include <inttypes.h>
#include <stdio.h>

void etcd_origin(const struct etcd *e, const Etcdserverpb__ResponseHeader *h,
		 uint64_t epoch, struct store_origin *out)
{
	(void)snprintf(out->identity, sizeof out->identity, "%" PRIx64,
		       h->cluster_id);
	out->index = (uint64_t)h->revision;
	out->epoch = epoch;
	if (epoch != 0) {
		e->client->seen = (struct etcd_position){epoch, out->index};
	}
}

int etcd_check_header(const Etcdserverpb__ResponseHeader *h, struct kv_err *err)
{
	/* kine ignores the end of a range, and its versions and databases
	 * differ in where a page begins: a scan would skip keys unnoticed. */
	if (h != NULL && h->cluster_id == 0) {
		return kv_fail(err, KV_BACKEND_NOT_SUPPORTED,
			       "etcd: the answer has no cluster ID: %s",
			       ETCD_KINE_ADVICE);
	}
	if (h == NULL || h->revision <= 0) {
		return kv_fail(err, KV_BROKEN,
			       "etcd: an answer has no revision");
	}
	return KV_OK;
}

int etcd_reply(const struct etcd_call *c,
	       const ProtobufCMessageDescriptor *type, struct arena *a,
	       void *out, struct kv_err *err)
{
	if (c->err.status != KV_OK && err != NULL) {
		*err = c->err;
	}
	return c->err.status != KV_OK
		   ? c->err.status
		   : etcd_unpack(type, a, c->reply, c->reply_n, out, err);
}

int etcd_range_reply(const struct etcd_call *c, struct arena *a,
		     Etcdserverpb__RangeResponse **m, struct kv_err *err)
{
	int rv =
	    etcd_reply(c, &etcdserverpb__range_response__descriptor, a, m, err);

	return rv != KV_OK ? rv : etcd_check_header((*m)->header, err);
}

int etcd_txn_reply(const struct etcd_call *c, struct arena *a,
		   Etcdserverpb__TxnResponse **m, struct kv_err *err)
{
	int rv =
	    etcd_reply(c, &etcdserverpb__txn_response__descriptor, a, m, err);

	return rv != KV_OK ? rv : etcd_check_header((*m)->header, err);
}
