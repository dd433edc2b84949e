/* consul_write.c: writes a batch of guarded operations as one /v1/txn.
 *
 *   [check of the deletes] --> [who holds what is put] --> transaction
 *                                           done <-- [index] <--'
 *
 * Deletes: Consul does not say whether a deleted key existed, and a guarded
 * delete of a missing key succeeds. So keys to be deleted are checked: in the
 * transaction if it has room for that, else a trip before it. After such a
 * trip, an unguarded delete of a missing key is left out, with
 * KV_KEY_NOT_FOUND. A guarded one becomes a check that fails as it should. A
 * key that disappears between the check and the transaction is deleted either
 * way.
 *
 * Puts: when leases are tracked, the sessions that hold the keys are read
 * first. consul_txn_build.c turns the operations into those of the transaction.
 * A put that is larger than a transaction may be goes another way:
 * consul_put_large.c.
 *
 * Index: the answer has the transaction's index only if a put has changed a
 * key. Otherwise deletes get the store's index, which is read afterwards; it is
 * the write's or a later one. */
#include "store/consul/write/consul_write.h"

#include "store/internal/subtree.h"

static void free_write(struct consul_writing *w)
{
	http_cancel(&w->call);
	http_call_reset(&w->call);
	fetch_cancel(&w->fetch);
	search_free(w->search);
	arena_free(&w->arena);
	kv_free(w);
}

void consul_write_end(struct consul_writing *w)
{
	struct store_write *req = w->req;

	free_write(w);
	store_done(&req->req);
}

void consul_write_fail(struct consul_writing *w, const struct kv_err *why)
{
	struct store_write *req = w->req;
	int status = why->status;

	req->err = *why;
	store_set_statuses(req, status == KV_UNKNOWN_OUTCOME
				    ? KV_UNKNOWN_OUTCOME
				    : KV_CANCELED);
	if (req->n_ops == 1 && kv_status_class(status) == KV_CLASS_KEY) {
		req->ops[0].status = status;
	}
	consul_write_end(w);
}

/* ---- the end ------------------------------------------------------------- */

void consul_write_succeed(struct consul_writing *w)
{
	struct store_write *req = w->req;

	consul_origin(w->c, w->index, w->epoch, &req->origin);
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].status == KV_OK && req->ops[i].index == 0) {
			req->ops[i].index = w->index;
		}
	}
	consul_write_end(w);
}

/* Everything was done. When the index cannot be read, only the index is
 * missing, but the write has to end with an error. */
static void on_index(struct http_call *call)
{
	struct consul_writing *w = call->ctx;

	if (http_check(call, true) == KV_OK) {
		w->index = call->head.index;
		consul_write_succeed(w);
	} else if (w->n_sent == 0) {
		consul_write_fail(w, &call->err);
	} else {
		(void)kv_fail(&call->err, KV_UNKNOWN_OUTCOME,
			      "consul: the keys were deleted, but the store's "
			      "index could not be read");
		consul_write_fail(w, &call->err);
	}
}

static void read_index(struct consul_writing *w)
{
	struct slice subject = {0};

	if (w->req->n_ops > 0) {
		subject = w->req->ops[0].key;
	}
	http_call_reset(&w->call);
	consul_index_path(w->c, &w->call, subject, CONSUL_CONSISTENT);
	w->call.mutates = false;
	w->call.need_epoch = 0;
	w->call.done = on_index;
	http_start(w->c->http, &w->call);
}

/* ---- the answer ---------------------------------------------------------- */

/* The status of an operation that failed. */
static int status_of(const struct store_op *op, const struct txn_error *e)
{
	switch (e->trouble) {
	case TXN_HELD:
		/* another session holds it since it was checked */
		return KV_KEY_MODIFIED;
	case TXN_MISSING:
		return op->kind == STORE_OP_DELETE ? KV_KEY_NOT_FOUND
						   : KV_KEY_MODIFIED;
	case TXN_OTHER:
		return op->guard == STORE_GUARD_ABSENT ? KV_KEY_EXISTS
						       : KV_KEY_MODIFIED;
	case TXN_DENIED:
		return KV_DENIED;
	default:
		return KV_BROKEN;
	}
}

static void fail_lock_lost(struct consul_writing *w, const struct txn_error *e)
{
	char text[SLICE_PRINT_MAX];

	store_lock_missed(w->req);
	if (e->trouble == TXN_DENIED) {
		(void)kv_fail_tagged(&w->req->err, KV_DENIED, KV_TAG_RIGHTS,
				     "consul: cannot check the lock: %s",
				     slice_print(e->text, text, sizeof text));
	}
	consul_write_end(w);
}

/* The lease's session has ended, and its keys are deleted. The write ends
 * first, because the lease's owner may close the store when it is notified. */
static void fail_lease_gone(struct consul_writing *w)
{
	struct store *st = w->c->st;
	uint64_t id = w->lease;
	struct store_hold *h;
	struct kv_err err;

	(void)kv_fail(&err, KV_CANNOT_LOCK,
		      "consul: the session of the leased keys has ended");
	w->req->err = err;
	store_set_statuses(w->req, KV_CANCELED);
	consul_write_end(w);
	h = store_hold_by_id(st, id);
	if (h != NULL) {
		store_hold_lost(h, &err);
	}
}

/* The key's last holder lost it moments ago, and may not know that yet: for
 * that time Consul gives it to nobody. */
static void fail_delayed(struct consul_writing *w, const struct txn_error *e)
{
	char text[SLICE_PRINT_MAX];

	store_set_statuses(w->req, KV_CANCELED);
	(void)kv_fail(&w->req->err, KV_TIMED_OUT, "consul: %s",
		      slice_print(e->text, text, sizeof text));
	consul_write_end(w);
}

static void take_errors(struct consul_writing *w, const struct txn_answer *in)
{
	struct store_write *req = w->req;
	char text[SLICE_PRINT_MAX];
	int status = KV_BROKEN;

	store_set_statuses(req, KV_CANCELED);
	for (size_t i = 0; i < in->n_errors; i++) {
		const struct txn_error *e = &in->errors[i];
		struct store_op *op;

		if (e->op >= w->n_sent) {
			continue;
		}
		if (w->sent[e->op].op == CONSUL_LOCK_CHECK) {
			fail_lock_lost(w, e);
			return;
		}
		if (w->sent[e->op].op == CONSUL_NOTE) {
			store_note_refused(
			    req,
			    e->trouble == TXN_DENIED ? KV_DENIED : KV_BROKEN,
			    slice_print(e->text, text, sizeof text));
			consul_write_end(w);
			return;
		}
		if (e->trouble == TXN_NO_SESSION && w->lease != 0) {
			fail_lease_gone(w);
			return;
		}
		if (e->trouble == TXN_DELAYED) {
			fail_delayed(w, e);
			return;
		}
		op = &req->ops[w->sent[e->op].op];
		op->status = status_of(op, e);
		if (i == 0 || status == KV_BROKEN) {
			status = op->status;
			(void)kv_fail_tagged(
			    &req->err, status,
			    status == KV_DENIED ? KV_TAG_RIGHTS : 0,
			    "consul: %s",
			    slice_print(e->text, text, sizeof text));
		}
	}
	if (req->err.status == KV_OK) {
		(void)kv_fail(&req->err, KV_BROKEN,
			      "consul: a transaction failed and does not say "
			      "why");
	}
	consul_write_end(w);
}

/* Takes a put's version from the last of its entries. */
static void take_entry(struct consul_writing *w, size_t op,
		       const struct txn_entry *e)
{
	struct store_op *o = &w->req->ops[op];

	if (o->kind != STORE_OP_PUT) {
		return;
	}
	if (e == NULL || !slice_eq(e->key, w->items[op].key)) {
		o->status = KV_UNKNOWN_OUTCOME;
		(void)kv_fail(&w->req->err, KV_UNKNOWN_OUTCOME,
			      "consul: a transaction's answer does not name a "
			      "key that it wrote");
		return;
	}
	o->version.a = e->index;
	o->index = e->index;
	w->index = KV_MAX(w->index, e->index);
}

/* Has a put surely got the transaction's index? A key that had the value
 * already keeps its old one, and only a guard shows whether it did. */
static bool has_new_index(const struct store_write *req)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		const struct store_op *op = &req->ops[i];

		if (op->kind != STORE_OP_PUT || op->guard == STORE_GUARD_NONE) {
			continue;
		}
		if (op->guard == STORE_GUARD_ABSENT ||
		    op->version.a != op->expect.a) {
			return true;
		}
	}
	return req->note_key.n > 0; /* each write has a different note */
}

/* The answer has an entry for each operation with `entry`, in their order. */
static void take_entries(struct consul_writing *w, const struct txn_answer *in)
{
	size_t k = 0;

	for (size_t i = 0; i < w->n_sent; i++) {
		const struct consul_sent *s = &w->sent[i];

		if (s->op < w->req->n_ops) {
			w->req->ops[s->op].status = KV_OK;
		}
	}
	for (size_t i = 0; i < w->n_sent; i++) {
		const struct consul_sent *s = &w->sent[i];

		if (!s->entry) {
			continue;
		}
		if (s->op < w->req->n_ops) {
			take_entry(w, s->op,
				   k < in->n_entries ? &in->entries[k] : NULL);
		} else if (s->op == CONSUL_NOTE && k < in->n_entries) {
			w->index = KV_MAX(w->index, in->entries[k].index);
		}
		k++;
	}
	if (w->index == 0 || (w->n_deletes > 0 && !has_new_index(w->req))) {
		read_index(w);
	} else {
		consul_write_succeed(w);
	}
}

static void take_answer(struct consul_writing *w)
{
	struct http_call *call = &w->call;
	struct txn_answer in;
	struct kv_err err = {0};
	int rv = txn_parse(&w->arena, slice_of(call->reply.p, call->reply.n),
			   &in, &err);

	w->epoch = call->epoch;
	if (rv != KV_OK) {
		err.status = KV_UNKNOWN_OUTCOME;
		consul_write_fail(w, &err);
	} else if (in.n_errors > 0) {
		take_errors(w, &in);
	} else {
		take_entries(w, &in);
	}
}

/* The server or a proxy takes less than option txn_max_bytes says. The limit
 * follows from what was sent, because several writes may be refused at the same
 * time. */
static void lower_max_bytes(struct consul_writing *w)
{
	struct store *st = w->c->st;
	size_t decoded = w->call.body_bytes / 4 * 3;

	/* With a fence, max_bytes also limits a single value, so a guess would
	 * refuse values that fit. */
	if (st->fence == NULL) {
		st->caps.max_bytes = KV_MIN(st->caps.max_bytes, decoded / 2);
	}
}

/* 413: nothing was done. */
static void fail_too_large(struct consul_writing *w)
{
	const struct http_call *call = &w->call;
	enum http_excess excess = http_excess_of(call);

	if (excess == HTTP_EXCESS_OPS) {
		consul_set_ops(w->c, CONSUL_OPS_OLD);
	} else if (excess == HTTP_EXCESS_BYTES && w->req->n_ops > 1) {
		lower_max_bytes(w);
	}
	consul_write_fail(w, &call->err);
}

static void on_txn(struct http_call *call)
{
	struct consul_writing *w = call->ctx;

	if (call->err.status == KV_OK &&
	    (call->code == 200 || call->code == 409)) {
		take_answer(w);
	} else if (http_is_refused(call) && w->req->n_ops > 0) {
		consul_write_refused(w);
	} else if (http_check(call, false) == KV_TOO_LARGE) {
		fail_too_large(w);
	} else {
		consul_blame_write(w, &call->err);
		consul_write_fail(w, &call->err);
	}
}

/* ---- the transaction ----------------------------------------------------- */

static void fail_too_many(struct consul_writing *w)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_TOO_LARGE,
		      "consul: the write needs %zu operations, including those "
		      "for sessions, and a transaction allows %u",
		      w->n_sent, w->c->txn_ops);
	consul_write_fail(w, &err);
}

static void send_txn(struct consul_writing *w)
{
	struct store_write *req = w->req;
	struct kv_err err;

	if (w->leased_puts && w->c->st->lease == NULL) {
		fail_lease_gone(w);
		return;
	}
	if (consul_check_withheld(w, &err) != KV_OK) {
		consul_write_fail(w, &err);
		return;
	}
	consul_compose(w);
	if (w->n_sent == 0) {
		buf_free(&w->call.body);
		read_index(w);
		return;
	}
	if (w->n_sent > w->c->txn_ops && req->n_ops > 1) {
		buf_free(&w->call.body);
		fail_too_many(w);
		return;
	}
	if (w->call.body.n > w->c->max_request && req->n_ops == 1) {
		consul_put_large(w);
		return;
	}
	consul_txn_path(w->c, &w->call.path, CONSUL_WRITE);
	w->call.mutates = true;
	w->call.need_epoch = req->epoch;
	w->call.done = on_txn;
	http_start(w->c->http, &w->call);
}

/* ---- who holds what is put ----------------------------------------------- */

static void on_holders(struct fetch *f)
{
	struct consul_writing *w =
	    kv_container_of(f, struct consul_writing, fetch);
	size_t k = 0;

	if (f->err.status != KV_OK) {
		consul_write_fail(w, &f->err);
		return;
	}
	for (size_t i = 0; i < w->req->n_ops; i++) {
		if (consul_needs_holder(w->c, &w->req->ops[i])) {
			struct slice key = w->items[i].key;

			w->items[i] = w->holders[k++];
			w->items[i].key = key;
		}
	}
	send_txn(w);
}

static void read_holders(struct consul_writing *w)
{
	const struct store_write *req = w->req;
	size_t k = 0;

	for (size_t i = 0; i < req->n_ops; i++) {
		if (consul_needs_holder(w->c, &req->ops[i])) {
			w->holders[k] = w->items[i];
			w->holders[k++].expect = req->ops[i].expect.a;
		}
	}
	if (k == 0) {
		send_txn(w);
		return;
	}
	w->fetch = (struct fetch){.consul = w->c,
				  .items = w->holders,
				  .n = k,
				  .kind = FETCH_HOLDER,
				  .how = CONSUL_CONSISTENT,
				  .leases = consul_tracks_leases(w->c),
				  .arena = &w->arena,
				  .done = on_holders};
	fetch_start(&w->fetch);
}

static void on_deletes(struct fetch *f)
{
	struct consul_writing *w =
	    kv_container_of(f, struct consul_writing, fetch);

	w->epoch = f->epoch;
	if (f->err.status != KV_OK) {
		consul_write_fail(w, &f->err);
	} else {
		read_holders(w);
	}
}

/* ---- the beginning ------------------------------------------------------- */

/* Consul's names have no slash at the start. False: memory was out. */
static bool set_name(struct slice *name, struct slice stored)
{
	if (stored.p != NULL) {
		*name = slice_of(stored.p + 1, stored.n - 1);
	}
	return stored.p != NULL;
}

static bool prepare_ops(struct consul_writing *w)
{
	const struct store_write *req = w->req;
	size_t n = req->n_ops;

	w->items = arena_alloc(&w->arena, n * sizeof *w->items);
	w->deletes = arena_alloc(&w->arena, n * sizeof *w->deletes);
	w->holders = arena_alloc(&w->arena, n * sizeof *w->holders);
	w->sent =
	    arena_alloc(&w->arena, (n * CONSUL_OPS_EACH + 2) * sizeof *w->sent);
	if (w->items == NULL || w->deletes == NULL || w->holders == NULL ||
	    w->sent == NULL) {
		return false;
	}
	if (req->lock.key.n > 0 &&
	    !set_name(&w->lock_key, store_record_key(req, &w->arena))) {
		return false;
	}
	if (req->note_key.n > 0 &&
	    !set_name(&w->note_key, store_note_key(req, &w->arena))) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		w->items[i] = (struct consul_item){
		    .key =
			req->subtree != NULL
			    ? consul_stored_dir(w->c, &w->arena,
						req->subtree->dir)
			    : consul_stored(w->c, &w->arena, req->ops[i].key)};
		if (w->items[i].key.p == NULL) {
			return false;
		}
		if (req->ops[i].kind == STORE_OP_DELETE) {
			w->deletes[w->n_deletes++] = w->items[i];
		} else {
			w->leased_puts |= req->ops[i].leased;
		}
	}
	return true;
}

static int check_attrs(const struct store_write *req, struct kv_err *err)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		size_t n = req->ops[i].attrs.n;

		if (n != 0 && n != 8) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "consul: attrs of %zu bytes are not valid Flags",
			    n);
		}
	}
	return KV_OK;
}

int consul_write(struct store *st, struct store_write *req)
{
	struct consul *c = consul_of(st);
	struct consul_writing *w;
	int rv = check_attrs(req, &req->err);

	if (rv != KV_OK) {
		return rv;
	}
	w = kv_calloc(1, sizeof *w);
	if (w == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a write");
	}
	w->c = c;
	w->req = req;
	w->call.ctx = w;
	if (!prepare_ops(w)) {
		arena_free(&w->arena);
		kv_free(w);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a write");
	}
	req->req.impl = w;
	consul_maybe_find_ops(c);
	if (req->epoch != 0 && req->epoch != c->http->epoch) {
		(void)kv_fail(&req->err, KV_NOT_REACHABLE,
			      "consul: " STORE_EPOCH_OVER);
		consul_write_end(w);
		return KV_OK;
	}
	w->fetch.consul = c;
	w->checks_inside = w->n_deletes > 0 && consul_can_check_inside(w);
	if (w->n_deletes > 0 && !w->checks_inside && req->subtree == NULL) {
		w->fetch = (struct fetch){.consul = c,
					  .items = w->deletes,
					  .n = w->n_deletes,
					  .kind = FETCH_CHECK,
					  .how = CONSUL_CONSISTENT,
					  .done = on_deletes};
		fetch_start(&w->fetch);
	} else {
		read_holders(w);
	}
	return KV_OK;
}

void consul_write_cancel(struct store_write *req)
{
	struct consul_writing *w = req->req.impl;
	/* Or all deletes were done, and only the index is missing. */
	bool sent = w->call.sent || (w->n_sent > 0 && !w->call.mutates);

	(void)kv_fail(&req->err, sent ? KV_UNKNOWN_OUTCOME : KV_CANCELED,
		      "consul: the write was canceled%s",
		      sent ? " after it was sent" : "");
	store_set_statuses(req, req->err.status);
	free_write(w);
	store_done(&req->req);
}
