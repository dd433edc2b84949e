/* consul_put_large.c: puts one key whose value is too large for a transaction.
 * /v1/kv takes larger ones: it needs no base64, and only the limit of values
 * counts, not that of requests.
 *
 *   PUT /v1/kv/KEY?cas=INDEX --> "true" --> [read] --> done, with its version
 *
 * The answer does not tell the key's new index, so the key is read. Its index
 * is the put's only when it still has what was put. Otherwise somebody has
 * changed it in between, and the outcome is unknown: the version of another's
 * value must never be taken for ours. */
#include "store/consul/write/consul_write.h"

/* Why only a transaction can do the put; NULL: it can be sent by itself. */
static const char *why_not(const struct consul_writing *w)
{
	if (w->lock_key.n > 0) {
		return "it relies on a lock";
	}
	if (w->n_sent > 1) {
		return "it changes the lease of the key";
	}
	return consul_has_path(w->items[0].key)
		   ? NULL
		   : "the key cannot be written in a URL";
}

static void refuse(struct consul_writing *w, const char *why)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_TOO_LARGE,
		      "consul: a put of %zu bytes is too large for a "
		      "transaction (%zu), and cannot be sent without one: %s",
		      w->req->ops[0].value.n, w->c->max_request, why);
	consul_write_fail(w, &err);
}

/* ---- its version --------------------------------------------------------- */

static bool is_ours(const struct consul_writing *w,
		    const struct consul_item *it)
{
	struct txn_op put = consul_put_of(w, 0);

	return it->state == ITEM_HERE && slice_eq(it->value, put.value) &&
	       it->flags == put.flags && !it->leased;
}

static void on_read(struct fetch *f)
{
	struct consul_writing *w =
	    kv_container_of(f, struct consul_writing, fetch);
	const struct consul_item *it = &w->holders[0];
	struct store_op *op = &w->req->ops[0];
	struct kv_err err;

	if (f->err.status != KV_OK || !is_ours(w, it)) {
		(void)kv_fail(&err, KV_UNKNOWN_OUTCOME,
			      "consul: the key was put, but %s",
			      f->err.status != KV_OK
				  ? "its index could not be read"
				  : "it was changed before its index was read");
		consul_write_fail(w, &err);
		return;
	}
	op->status = KV_OK;
	op->version.a = it->index;
	w->index = it->index;
	consul_write_succeed(w);
}

static void read_version(struct consul_writing *w)
{
	w->holders[0] = (struct consul_item){.key = w->items[0].key};
	w->fetch = (struct fetch){.consul = w->c,
				  .items = w->holders,
				  .n = 1,
				  .kind = FETCH_GET,
				  .how = CONSUL_CONSISTENT,
				  .leases = consul_tracks_leases(w->c),
				  .arena = &w->arena,
				  .done = on_read};
	fetch_start(&w->fetch);
}

/* ---- the put ------------------------------------------------------------- */

static void on_plain_name(struct http_call *call)
{
	struct consul_writing *w = call->ctx;

	if (http_lacks_rights(call) || http_check(call, false) == KV_OK) {
		refuse(w, "that server refuses its name in a URL");
	} else {
		consul_write_fail(w, &call->err);
	}
}

/* The key is to blame only if the server accepts a similar put. That one writes
 * nothing, because no key has its index. */
static void try_plain_name(struct consul_writing *w)
{
	struct txn_op put = {.key = consul_plain_name(w->c, &w->arena),
			     .has_index = true,
			     .index = TXN_NO_INDEX};

	http_call_reset(&w->call);
	if (put.key.p == NULL) {
		w->call.path.failed = true;
	} else if (consul_url_part(put.key, true) < put.key.n) {
		/* The prefix may be what the server refuses. */
		put.key = slice_str("kvmirror-no-such-key");
	}
	buf_str(&w->call.body, "-");
	consul_put_path(w->c, &w->call.path, &put);
	w->call.mutates = false;
	w->call.done = on_plain_name;
	http_start(w->c->http, &w->call);
}

static void on_put(struct http_call *call)
{
	struct consul_writing *w = call->ctx;
	struct slice reply = slice_of(call->reply.p, call->reply.n);

	w->epoch = call->epoch;
	if (http_is_refused(call)) {
		try_plain_name(w);
	} else if (http_check(call, false) != KV_OK) {
		consul_blame_write(w, &call->err);
		consul_write_fail(w, &call->err);
	} else if (slice_starts(reply, slice_str("true"))) {
		read_version(w);
	} else {
		bool answered = slice_starts(reply, slice_str("false"));
		bool absent = w->req->ops[0].guard == STORE_GUARD_ABSENT;
		int refusal = absent ? KV_KEY_EXISTS : KV_KEY_MODIFIED;

		(void)kv_fail(
		    &call->err, answered ? refusal : KV_UNKNOWN_OUTCOME,
		    "consul: %s",
		    answered ? "the key has changed"
			     : "the answer to a put is not understood");
		consul_write_fail(w, &call->err);
	}
}

void consul_put_large(struct consul_writing *w)
{
	struct txn_op put = consul_put_of(w, 0);
	const char *why = why_not(w);

	buf_free(&w->call.body);
	if (why != NULL) {
		refuse(w, why);
		return;
	}
	buf_add(&w->call.body, put.value.p, put.value.n);
	consul_put_path(w->c, &w->call.path, &put);
	w->call.mutates = true;
	w->call.need_epoch = w->req->epoch;
	w->call.done = on_put;
	http_start(w->c->http, &w->call);
}
