/* etcd_limit.c: finds out the server's limits. --max-txn-ops is learned from
 * refusals. For --max-request-bytes (store_want_limits()), a read announces a
 * huge message and does not send it. The server refuses it with "received
 * message larger than max (N vs. LIMIT)". */
#include <stdlib.h>

#include "store/base/log.h"
#include "store/etcd/client/etcd_impl.h"
#include "store/etcd/client/grpc_frame.h"

/* etcd lets gRPC accept so much more than --max-request-bytes. */
#define GRPC_ALLOWANCE ((size_t)512 * 1024)
/* `etcd grpc-proxy` names this, which says nothing about the server. */
#define GRPC_DEFAULT_LIMIT ((size_t)4 * 1024 * 1024)
/* A guarded put may name its key three times. PUT_OVERHEAD is room for the
 * repetitions of a usual name, and for the server's own header. */
#define KEY_COPIES 3
#define PUT_OVERHEAD ((size_t)256)

void etcd_lower_max_ops(struct etcd *e, size_t refused)
{
	struct store_caps *caps = &e->st->caps;
	size_t most = refused > ETCD_MAX_OPS ? ETCD_MAX_OPS : refused / 2;

	PRE(most > 0);
	if (e->txn_ops > ETCD_MAX_OPS) {
		LOG_WARN("etcd: the server allows fewer operations than option "
			 "max_txn_ops specifies",
			 LOG_S("store", e->st->uri->shown));
	}
	e->txn_ops = KV_MIN(e->txn_ops, (uint64_t)most);
	caps->max_ops = KV_MIN(caps->max_ops, (uint32_t)most);
	etcd_loose_limit(e);
}

bool etcd_needs_limit(const struct etcd *e)
{
	return e->st->wants_limits && !e->has_limit;
}

bool etcd_ask_limit(struct etcd *e, struct etcd_call *call,
		    void (*done)(struct etcd_call *call))
{
	*call = (struct etcd_call){.path = "/etcdserverpb.KV/Range",
				   .frame = kv_malloc(GRPC_PREFIX),
				   .frame_n = GRPC_PREFIX,
				   .stale_ok = true,
				   .done = done};
	if (call->frame == NULL) {
		return false;
	}
	/* Above every limit, so that no server makes room for the message. */
	grpc_put_prefix(call->frame, UINT32_MAX);
	etcd_call_start(e->client, call);
	return true;
}

static void set_limit(struct etcd *e, size_t request)
{
	struct store_caps *caps = &e->st->caps;
	size_t overhead = PUT_OVERHEAD + KEY_COPIES * e->keys.prefix.n;
	size_t room = request > overhead ? request - overhead : 1;

	caps->max_value = KV_MIN(caps->max_value, room);
	caps->max_bytes = KV_MIN(caps->max_bytes, room);
	caps->max_alone = KV_MIN(caps->max_alone, room);
	e->has_limit = true;
}

void etcd_take_limit(struct etcd *e, struct etcd_call *call)
{
	static const char before[] = " vs. ";
	const char *at = strstr(call->err.text, before);

	if (call->err.status == KV_TOO_LARGE && at != NULL) {
		size_t limit = strtoul(at + strlen(before), NULL, 10);

		if (limit > GRPC_ALLOWANCE && limit != GRPC_DEFAULT_LIMIT) {
			set_limit(e, limit - GRPC_ALLOWANCE);
		}
	}
	kv_free(call->reply);
	*call = (struct etcd_call){0};
}

void etcd_assume_default_limit(struct etcd *e)
{
	if (etcd_needs_limit(e)) {
		set_limit(e, ETCD_MAX_REQUEST);
	}
}
