/* consul_ops.c: how many operations a transaction takes. That depends on the
 * server's version. To find out, a store sends a read-only transaction with one
 * operation more than an old server accepts. The token needs no rights for it,
 * because the server counts the operations first. */
#include "store/consul/client/consul_impl.h"

#include "store/internal/leases.h"

bool consul_tracks_leases(const struct consul *c)
{
	return store_lists_leases(c->st) || c->st->lease != NULL;
}

void consul_set_ops(struct consul *c, uint32_t ops)
{
	c->txn_ops = ops;
	c->st->caps.max_ops = consul_tracks_leases(c) ? ops / 2 : ops;
}

static void on_ops_found(struct http_call *call)
{
	struct consul *c = call->ctx;

	if (call->err.status == KV_OK && call->code == 409) {
		consul_set_ops(c, CONSUL_OPS_NEW);
	}
	/* Without an answer the next request asks again. */
	c->ops_asked = call->err.status == KV_OK && call->code < 500;
	http_call_reset(call);
}

void consul_maybe_find_ops(struct consul *c)
{
	struct http_call *call = &c->ops_call;
	struct arena scratch = {0};
	struct txn_op op = {
	    .verb = "check-index", .has_index = true, .index = TXN_NO_INDEX};

	if (c->ops_asked || http_going(call)) {
		return;
	}
	op.key = consul_stored(c, &scratch, slice_str("/kvmirror"));
	if (op.key.p == NULL) {
		return;
	}
	c->ops_asked = true;
	txn_begin(&call->body);
	for (size_t i = 0; i < CONSUL_OPS_OLD + 1; i++) {
		txn_add(&call->body, &op);
	}
	txn_end(&call->body);
	arena_free(&scratch);
	consul_txn_path(c, &call->path, CONSUL_STALE);
	call->done = on_ops_found;
	call->ctx = c;
	http_start(c->http, call);
}
