/* store_tree.c: get_tree and list. Unlike a scan, these also read the key `dir`
 * itself. Only the first page needs this:
 *
 *   get_tree  reads the key dir, scans below it, and returns both in one page
 *   list      scans below dir; if it finds nothing, checks whether the key dir
 *             exists
 *
 * Further pages, and those of the whole tree, are plain scans. With
 * STORE_PREFIX_VALUE, the first page of a scan of the whole tree is made as for
 * get_tree, with STORE_PREFIX_KEY instead of dir.
 */
#include "store/calls/store_impl.h"
#include "store/internal/page_dropped.h"

#define PAGE_BYTES ((size_t)4 * 1024 * 1024)

/* One call, while it is under way. */
struct tree {
	struct store_scan *req; /* the user's request */
	struct store_scan scan; /* the request to the backend */
	struct slice dir;
	struct slice self_key;	 /* dir, or STORE_PREFIX_KEY */
	struct store_page *self; /* the page with that key, or an empty one */
};

static int fail_missing(const struct tree *t, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	return kv_fail(err, KV_KEY_NOT_FOUND, "there is nothing at %s",
		       slice_print(t->dir, text, sizeof text));
}

/* Ends the call. req->err is set, and with KV_OK also req->page. */
static void finish_tree(struct tree *t)
{
	struct store_scan *req = t->req;

	PRE((req->err.status == KV_OK) == (req->page != NULL));
	store_page_free(t->self);
	kv_free(t);
	req_finish(&req->req);
	req->cb(req);
}

void tree_cancel(struct store_req *r)
{
	struct tree *t = r->impl;

	store_cancel(&t->scan.req);
}

/* Starts to read the key itself (`self`), or a page of what is below dir. */
static int start_scan(struct tree *t, bool self, store_scan_cb cb)
{
	struct store_scan *req = t->req;
	size_t taken = t->self == NULL ? 0 : t->self->n;
	int rv;

	memset(&t->scan, 0, sizeof t->scan);
	if (self) {
		t->scan.keys = &t->self_key;
		t->scan.n_keys = 1;
	} else {
		t->scan.dir = t->dir;
		t->scan.limit =
		    req->limit == 0 ? 0 : req->limit - (uint32_t)taken;
		t->scan.max_bytes = req->max_bytes;
		t->scan.since = req->since;
		t->scan.spare_values = req->spare_values;
	}
	t->scan.at = req->at;
	t->scan.names_only = req->names_only;
	t->scan.local = req->local;
	t->scan.with_acls = req->with_acls;
	t->scan.cb = cb;
	t->scan.data = t;
	rv = scan_plain(req->req.store, &t->scan);
	if (rv != KV_OK) {
		req->err = t->scan.err;
	}
	return rv;
}

/* Starts the second read, unless the user has canceled. */
static void next_scan(struct tree *t, bool self, store_scan_cb cb)
{
	if (t->req->req.canceled) {
		(void)kv_fail(&t->req->err, KV_CANCELED, "scan: canceled");
		finish_tree(t);
	} else if (start_scan(t, self, cb) != KV_OK) {
		finish_tree(t);
	}
}

/* Starts a call with its first read. */
static int start_tree(struct store *st, struct store_scan *req, bool self,
		      store_scan_cb cb)
{
	struct tree *t;
	int rv;

	t = kv_calloc(1, sizeof *t);
	if (t == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY, "scan: out of memory");
	}
	t->req = req;
	t->dir = check_strip_dir(req->dir);
	t->self_key = t->dir.n == 0 ? slice_str(STORE_PREFIX_KEY) : t->dir;
	req_begin(st, &req->req, STORE_REQ_TREE, NULL);
	req->req.impl = t;
	rv = start_scan(t, self, cb);
	if (rv != KV_OK) {
		kv_free(t);
	}
	return req_submitted(&req->req, rv, &req->err);
}

static int prepare(struct store *st, struct store_scan *req)
{
	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	req->page = NULL;
	if (req->keys != NULL) {
		return kv_fail(&req->err, KV_BAD_ARGUMENT,
			       "get_tree and list take a directory, not keys");
	}
	return store_accepts(st, &req->err);
}

static bool is_plain(const struct store_scan *req)
{
	return check_strip_dir(req->dir).n == 0 || req->after.n > 0;
}

/* ---- get_tree ------------------------------------------------------------ */

/* Inserts the pair of the key itself at the start of the page. */
static int put_first(struct store_page *page, const struct store_page *self)
{
	struct store_pair *pairs =
	    arena_alloc(&page->arena, (page->n + 1) * sizeof *pairs);

	if (pairs == NULL) {
		return KV_NO_MEMORY;
	}
	pairs[0] = self->pairs[0];
	pairs[0].key = slice_dup(&page->arena, self->pairs[0].key);
	pairs[0].value = slice_dup(&page->arena, self->pairs[0].value);
	if (pairs[0].key.p == NULL || pairs[0].value.p == NULL ||
	    !store_attrs_set(&page->arena, &pairs[0].attrs,
			     self->pairs[0].attrs)) {
		return KV_NO_MEMORY;
	}
	if (self->dropped != NULL && !store_page_drop(page, *self->dropped)) {
		return KV_NO_MEMORY;
	}
	if (page->n > 0) {
		memcpy(pairs + 1, page->pairs, page->n * sizeof *pairs);
	}
	page->pairs = pairs;
	page->n++;
	return KV_OK;
}

/* Makes one page of both reads. The page is as old as the older one. */
static int join_pages(struct tree *t, struct store_page *page,
		      struct kv_err *err)
{
	page->at = KV_MIN(page->at, t->self->at);
	if (t->self->n > 0) {
		return put_first(page, t->self) == KV_OK
			   ? KV_OK
			   : kv_fail(err, KV_NO_MEMORY,
				     "get_tree: out of memory");
	}
	return page->n > 0 || t->dir.n == 0 ? KV_OK : fail_missing(t, err);
}

static void below_done(struct store_scan *scan)
{
	struct tree *t = scan->data;
	struct store_page *page = scan->page;

	t->req->err = scan->err;
	if (page != NULL && join_pages(t, page, &t->req->err) != KV_OK) {
		store_page_free(page);
		page = NULL;
	}
	t->req->page = page;
	finish_tree(t);
}

/* Does the pair of the key itself fill the page? */
static bool is_full(const struct tree *t)
{
	size_t max = t->req->max_bytes == 0 ? PAGE_BYTES : t->req->max_bytes;

	return t->self->n > 0 &&
	       (t->req->limit == 1 || t->self->pairs[0].value.n >= max);
}

static void self_done(struct store_scan *scan)
{
	struct tree *t = scan->data;

	t->req->err = scan->err;
	t->self = scan->page;
	if (scan->page == NULL) {
		finish_tree(t);
	} else if (is_full(t)) {
		t->self->more = true;
		t->req->page = t->self;
		t->self = NULL;
		finish_tree(t);
	} else {
		next_scan(t, false, below_done);
	}
}

int store_get_tree(struct store *st, struct store_scan *req)
{
	int rv = prepare(st, req);

	if (rv != KV_OK) {
		return rv;
	}
	return is_plain(req) ? store_scan(st, req)
			     : start_tree(st, req, true, self_done);
}

int scan_with_prefix(struct store *st, struct store_scan *req)
{
	return start_tree(st, req, true, self_done);
}

/* ---- list ---------------------------------------------------------------- */

static void is_key_done(struct store_scan *scan)
{
	struct tree *t = scan->data;

	t->req->err = scan->err;
	if (scan->page != NULL && scan->page->n == 0) {
		(void)fail_missing(t, &t->req->err);
		store_page_free(scan->page);
	} else if (scan->page != NULL) {
		scan->page->n = 0; /* a key without children: an empty list */
		t->req->page = scan->page;
	}
	finish_tree(t);
}

static void names_done(struct store_scan *scan)
{
	struct tree *t = scan->data;

	t->req->err = scan->err;
	if (scan->page != NULL && scan->page->n == 0) {
		store_page_free(scan->page);
		scan->page = NULL;
		next_scan(t, true, is_key_done);
		return;
	}
	t->req->page = scan->page;
	finish_tree(t);
}

int store_list(struct store *st, struct store_scan *req)
{
	int rv = prepare(st, req);

	if (rv != KV_OK) {
		return rv;
	}
	req->names_only = true;
	return is_plain(req) ? store_scan(st, req)
			     : start_tree(st, req, false, names_done);
}
