/* store_single.c: the calls for one key. Each is made of a scan or write of one
 * key.
 *
 *   get, exists            -> scan of one named key
 *   put, delete, atomic_*  -> write of one op
 *   delete, recursive      -> purge.c
 */
#include "store/calls/store_impl.h"
#include "store/internal/refused.h"

void store_single_free(struct store_single *req)
{
	PRE(req->req.state == REQ_IDLE);
	store_page_free(req->page);
	req->page = NULL;
	memset(&req->pair, 0, sizeof req->pair);
}

void single_cancel(struct store_req *r)
{
	struct store_single *req = kv_container_of(r, struct store_single, req);

	store_cancel(&req->scan.req);
	store_cancel(&req->write.req);
}

void single_finish(struct store_single *req)
{
	req_finish(&req->req);
	req->cb(req);
}

/* Clears the results of an earlier use of the request, and checks that the
 * store is open. */
static int prepare(struct store *st, struct store_single *req)
{
	PRE(req->cb != NULL);
	store_single_free(req);
	kv_err_clear(&req->err);
	req->found = false;
	req->deleted = 0;
	memset(&req->origin, 0, sizeof req->origin);
	memset(&req->scan, 0, sizeof req->scan);
	memset(&req->write, 0, sizeof req->write);
	memset(&req->op, 0, sizeof req->op);
	return store_accepts(st, &req->err);
}

static int fail_missing(struct store_single *req)
{
	char text[SLICE_PRINT_MAX];

	return kv_fail_tagged(&req->err, KV_KEY_NOT_FOUND, KV_TAG_NAMES_KEY,
			      "key %s not found",
			      slice_print(req->key, text, sizeof text));
}

static int fail_unreadable(struct store_single *req)
{
	char text[SLICE_PRINT_MAX];

	if (store_has_refused_name(req->req.store, req->key)) {
		return kv_fail_tagged(
		    &req->err, KV_DENIED, KV_TAG_NAMES_KEY | KV_TAG_REMEDY,
		    "key %s cannot be read: " STORE_REFUSED_REASON,
		    slice_print(req->key, text, sizeof text));
	}
	if (store_hiding_keys(req->req.store) != NULL) {
		return kv_fail_tagged(&req->err, KV_DENIED,
				      KV_TAG_NAMES_KEY | KV_TAG_REMEDY,
				      "key %s cannot be read from its file; "
				      "list the keys to see why",
				      slice_print(req->key, text, sizeof text));
	}

	return kv_fail_tagged(
	    &req->err, KV_DENIED, KV_TAG_NAMES_KEY,
	    "key %s may not be read: use credentials with read permission",
	    slice_print(req->key, text, sizeof text));
}

/* ---- reading ------------------------------------------------------------- */

static void take_page(struct store_single *req)
{
	req->err = req->scan.err;
	name_key(req->req.store, "key", req->key, &req->err);
	req->page = req->scan.page;
	req->scan.page = NULL;
	if (req->page == NULL) {
		return;
	}
	req->origin = req->page->origin;
	req->found = req->page->n == 1;
	if (req->found) {
		req->pair = req->page->pairs[0];
	}
}

static void get_done(struct store_scan *scan)
{
	struct store_single *req = scan->data;

	take_page(req);
	if (req->err.status == KV_OK && !req->found) {
		(void)fail_missing(req);
	} else if (req->err.status == KV_OK && req->pair.unreadable) {
		(void)fail_unreadable(req);
	}
	single_finish(req);
}

static void exists_done(struct store_scan *scan)
{
	struct store_single *req = scan->data;

	take_page(req);
	if (req->found && req->pair.unreadable && req->pair.index == 0) {
		(void)fail_unreadable(req);
		req->found = false;
	}
	single_finish(req);
}

static int start_read(struct store *st, struct store_single *req,
		      bool names_only, store_scan_cb cb)
{
	int rv = prepare(st, req);

	if (rv != KV_OK) {
		return rv;
	}
	req->scan.keys = &req->key;
	req->scan.n_keys = 1;
	req->scan.names_only = names_only;
	req->scan.cb = cb;
	req->scan.data = req;
	req_begin(st, &req->req, STORE_REQ_SINGLE, NULL);
	rv = store_scan(st, &req->scan);
	if (rv != KV_OK) { /* else a thread may be writing there */
		req->err = req->scan.err;
	}
	return req_submitted(&req->req, rv, &req->err);
}

int store_get(struct store *st, struct store_single *req)
{
	return start_read(st, req, false, get_done);
}

int store_exists(struct store *st, struct store_single *req)
{
	return start_read(st, req, true, exists_done);
}

/* ---- writing ------------------------------------------------------------- */

/* The status of the call. If a guarded key does not exist any more,
 * atomic_delete returns KV_KEY_NOT_FOUND, but atomic_put KV_KEY_MODIFIED. */
static int outcome_of(const struct store_single *req)
{
	int status =
	    req->err.status == KV_OK ? req->op.status : req->err.status;

	if (status == KV_KEY_NOT_FOUND && req->op.kind == STORE_OP_PUT) {
		return KV_KEY_MODIFIED;
	}
	return status;
}

static void write_done(struct store_write *write)
{
	struct store_single *req = write->data;
	char text[SLICE_PRINT_MAX];
	int status;

	req->err = write->err;
	req->origin = write->origin;
	status = outcome_of(req);
	(void)slice_print(req->key, text, sizeof text);
	if (status == KV_KEY_NOT_FOUND) {
		(void)fail_missing(req);
	} else if (status == KV_KEY_EXISTS) {
		(void)kv_fail_tagged(&req->err, status, KV_TAG_NAMES_KEY,
				     "key %s exists already", text);
	} else if (status == KV_KEY_MODIFIED) {
		(void)kv_fail_tagged(&req->err, status, KV_TAG_NAMES_KEY,
				     "key %s has changed since it was read",
				     text);
	} else if (status != req->err.status) {
		(void)kv_fail_tagged(&req->err, status, KV_TAG_NAMES_KEY,
				     "key %s: %s", text,
				     kv_status_text(status));
	} else if (status == KV_OK && req->op.kind == STORE_OP_PUT) {
		req->pair.key = req->key;
		req->pair.index = req->op.index;
		req->pair.version = req->op.version;
	} else if (status == KV_OK) {
		req->deleted = 1;
	} else {
		name_key(req->req.store, "key", req->key, &req->err);
	}
	single_finish(req);
}

static int start_write(struct store *st, struct store_single *req,
		       enum store_op_kind kind, enum store_guard guard)
{
	struct store_version expect = {0};
	int rv;

	/* `previous` may point to req->pair, which prepare() clears. */
	if (guard == STORE_GUARD_VERSION) {
		expect = req->previous->version;
	}
	rv = prepare(st, req);
	if (rv != KV_OK) {
		return rv;
	}
	req->op.kind = kind;
	req->op.guard = guard;
	req->op.key = req->key;
	if (kind == STORE_OP_PUT) {
		req->op.value = req->value;
		req->op.attrs = req->attrs;
		req->op.leased = req->leased;
	}
	req->op.expect = expect;
	req->write.ops = &req->op;
	req->write.n_ops = 1;
	req->write.lock_key = req->lock_key;
	req->write.lock_token = req->lock_token;
	req->write.cb = write_done;
	req->write.data = req;
	req_begin(st, &req->req, STORE_REQ_SINGLE, NULL);
	rv = store_write(st, &req->write);
	if (rv != KV_OK) { /* else a thread may be writing there */
		req->err = req->write.err;
	}
	return req_submitted(&req->req, rv, &req->err);
}

int store_put(struct store *st, struct store_single *req)
{
	return start_write(st, req, STORE_OP_PUT, STORE_GUARD_NONE);
}

int store_delete(struct store *st, struct store_single *req)
{
	int rv;

	if (!req->recursive) {
		return start_write(st, req, STORE_OP_DELETE, STORE_GUARD_NONE);
	}
	rv = prepare(st, req);
	return rv == KV_OK ? purge_start(st, req) : rv;
}

int store_atomic_put(struct store *st, struct store_single *req)
{
	return start_write(st, req, STORE_OP_PUT,
			   req->previous == NULL ? STORE_GUARD_ABSENT
						 : STORE_GUARD_VERSION);
}

int store_atomic_delete(struct store *st, struct store_single *req)
{
	if (req->previous == NULL) {
		return kv_fail(&req->err, KV_PREVIOUS_NOT_SPECIFIED,
			       "atomic_delete: give the pair as last read");
	}
	return start_write(st, req, STORE_OP_DELETE, STORE_GUARD_VERSION);
}
