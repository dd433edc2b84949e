/* consul_write_refused.c: ends a write whose transaction the server has refused
 * as a whole. The operations whose names are to blame get KV_INVALID_KEY.
 *
 * No part of the write is done here. The caller sends the other operations
 * again, so they keep their order, their guards and the fence. */
#include "store/consul/write/consul_write.h"

#include "store/internal/refused.h"

static void on_searched(struct name_search *s)
{
	struct consul_writing *w = s->ctx;
	struct store_write *req = w->req;

	if (s->err.status != KV_OK) {
		consul_write_fail(w, &s->err);
		return;
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		req->ops[i].status =
		    s->suspects[i].refused ? KV_INVALID_KEY : KV_CANCELED;
	}
	(void)kv_fail_tagged(&req->err, KV_INVALID_KEY, KV_TAG_REMEDY,
			     STORE_REFUSED_REASON);
	consul_write_end(w);
}

void consul_write_refused(struct consul_writing *w)
{
	const struct store_write *req = w->req;
	struct name_search *s = search_new(w->c, req->n_ops);
	struct kv_err err;

	if (s == NULL) {
		(void)kv_fail(&err, KV_NO_MEMORY,
			      "consul: no memory for a write");
		consul_write_fail(w, &err);
		return;
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		bool is_put = req->ops[i].kind == STORE_OP_PUT;

		s->suspects[s->n++] =
		    (struct suspect){.verb = is_put ? "cas" : "delete-cas",
				     .key = w->items[i].key};
	}
	if (w->lock_key.n > 0) {
		s->fence = consul_lock_check_of(w);
	}
	s->how = CONSUL_WRITE;
	s->done = on_searched;
	s->ctx = w;
	w->search = s;
	w->call.sent = false; /* a cancel leaves no doubt about the outcome */
	search_start(s, &w->call);
}
