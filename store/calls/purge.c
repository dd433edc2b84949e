/* purge.c: the recursive delete: a key and everything below it.
 *
 *   scan a page of names --> delete them in batches, the last name first
 *        ^                          |
 *        `--- there are more -------+--> delete the key itself --> callback
 *
 * The last name is deleted first because in a tree of nodes a child must be
 * deleted before its parent. The deletes have no guard: a key that does not
 * exist any more is no error, and a key that was written meanwhile is deleted
 * too.
 *
 * If the server can delete a whole directory (subtree.h), the first page has
 * the names that fit into one write, and counts the others. If there are any,
 * the server deletes the directory. Of more than it should delete at once, the
 * first ones are deleted page by page. If the server refuses, as it does unless
 * the user may write all names there, the keys are deleted by name.
 */
#include "store/calls/store_impl.h"

#include "store/base/text/shown.h"
#include "store/internal/packing.h"
#include "store/internal/paging.h"
#include "store/internal/subtree.h"
#include "store/mirror.h"

struct purge {
	struct store_page *page;
	size_t left; /* the first `left` keys of the page are not deleted yet */
	struct store_op *ops;
	size_t cap;
	bool avoids_loose; /* the server has refused a loose write */
	bool uses_subtree;
	uint64_t unlisted; /* keys after the page; UINT64_MAX: not known */
	struct store_subtree subtree;
	bool self; /* the key itself is not deleted yet */
};

static void finish_delete(struct store_single *req)
{
	struct purge *p = req->req.impl;
	char text[SLICE_PRINT_MAX];

	if (req->err.status == KV_OK && req->deleted == 0) {
		(void)kv_fail(&req->err, KV_KEY_NOT_FOUND,
			      "there is nothing at %s or below",
			      slice_print(req->key, text, sizeof text));
	} else {
		name_key(req->req.store, "key", req->key, &req->err);
	}
	store_page_free(p->page);
	kv_free(p->ops);
	kv_free(p);
	single_finish(req);
}

static int next_request(struct store_single *req);

/* Continues with the next request, or ends after an error. */
static void continue_delete(struct store_single *req)
{
	if (req->err.status == KV_OK && req->req.canceled) {
		(void)kv_fail(&req->err, KV_CANCELED,
			      "delete: canceled after %llu %s",
			      (unsigned long long)req->deleted,
			      plural(req->deleted, "key", "keys"));
	}
	if (req->err.status != KV_OK || next_request(req) != KV_OK) {
		finish_delete(req);
	}
}

static void count_unlisted(struct purge *p, const struct store_page *next)
{
	if (p->page == NULL) {
		p->unlisted = next->left > 0 ? next->left : UINT64_MAX;
	} else if (p->unlisted != UINT64_MAX) {
		p->unlisted -= KV_MIN(p->unlisted, (uint64_t)next->n);
	}
}

static void scan_done(struct store_scan *scan)
{
	struct store_single *req = scan->data;
	struct purge *p = req->req.impl;

	req->err = scan->err;
	if (scan->page != NULL) {
		count_unlisted(p, scan->page);
		/* The scan has ended, so scan->after, which points into the old
		 * page, is not needed any more. */
		store_page_free(p->page);
		p->page = scan->page;
		p->left = p->page->n;
		req->origin = p->page->origin;
		scan->page = NULL;
	}
	continue_delete(req);
}

/* Puts the keys of a write back if it was refused for its size, and the next
 * one will be smaller. A refusal may have lowered max_ops. */
static bool takes_back(struct store_single *req,
		       const struct store_write *write)
{
	struct purge *p = req->req.impl;
	size_t most = store_capabilities(req->req.store)->max_ops;

	if (write->err.status != KV_TOO_LARGE || most == 0 ||
	    write->n_ops <= most) {
		return false;
	}
	p->avoids_loose = true;
	p->left += write->n_ops;
	return true;
}

static void write_done(struct store_write *write)
{
	struct store_single *req = write->data;
	size_t i;

	if (takes_back(req, write)) {
		continue_delete(req);
		return;
	}
	for (i = 0; i < write->n_ops; i++) {
		req->deleted += write->ops[i].status == KV_OK;
	}
	req->err = write->err;
	if (write->err.status == KV_OK) {
		req->origin = write->origin;
	}
	continue_delete(req);
}

static void subtree_done(struct store_write *write)
{
	struct store_single *req = write->data;
	struct purge *p = req->req.impl;
	int status = write->err.status;

	if (status == KV_OK) {
		req->deleted += p->subtree.keys;
		req->origin = write->origin;
		p->left = 0;
		p->page->more = p->subtree.last.n > 0;
	} else if (status == KV_UNKNOWN_OUTCOME ||
		   kv_status_class(status) == KV_CLASS_RETRY) {
		req->err = write->err;
	} else {
		/* The next scan begins anew, with a page of the usual size. */
		p->uses_subtree = false;
		store_page_free(p->page);
		p->page = NULL;
	}
	continue_delete(req);
}

static int scan_page(struct store_single *req)
{
	struct purge *p = req->req.impl;
	struct store_scan *scan = &req->scan;
	int rv;

	memset(scan, 0, sizeof *scan);
	scan->dir = req->key;
	scan->after = paging_after(p->page);
	scan->names_only = true;
	if (p->uses_subtree && p->page == NULL) {
		scan->limit = store_capabilities(req->req.store)->max_ops;
		scan->count = true;
	}
	scan->cb = scan_done;
	scan->data = req;
	rv = store_scan(req->req.store, scan);
	if (rv != KV_OK) {
		req->err = scan->err;
	}
	return rv;
}

static int write_ops(struct store_single *req, size_t n)
{
	struct purge *p = req->req.impl;
	struct store_write *write = &req->write;
	int rv;

	memset(write, 0, sizeof *write);
	write->ops = p->ops;
	write->n_ops = n;
	write->loose = n > store_capabilities(req->req.store)->max_ops;
	write->cb = write_done;
	write->data = req;
	rv = store_write(req->req.store, write);
	if (rv != KV_OK && takes_back(req, write)) {
		return next_request(req);
	}
	if (rv != KV_OK) {
		req->err = write->err;
	}
	return rv;
}

static int add_op(struct store_single *req, size_t n, struct slice key)
{
	struct purge *p = req->req.impl;
	void *items = p->ops;

	if (!kv_grow(&items, &p->cap, n + 1, sizeof *p->ops)) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "delete: out of memory");
	}
	p->ops = items;
	memset(&p->ops[n], 0, sizeof p->ops[n]);
	p->ops[n].kind = STORE_OP_DELETE;
	p->ops[n].guard = STORE_GUARD_NONE;
	p->ops[n].key = key;
	p->ops[n].purge_from = req->key.n;
	return KV_OK;
}

/* Deletes as many keys as fit in a write, at least one. If a single one is too
 * large, store_write() returns the error. */
static int delete_some(struct store_single *req)
{
	const struct store_caps *caps = store_capabilities(req->req.store);
	struct purge *p = req->req.impl;
	size_t most = p->avoids_loose ? caps->max_ops
				      : KV_MAX(caps->max_ops, caps->max_loose);
	size_t n = 0, bytes = 0;
	struct slice key;
	int rv;

	while (p->left > 0) {
		bool too_many, too_large;

		key = p->page->pairs[p->left - 1].key;
		bytes += key.n;
		too_many = most > 0 && n == most;
		too_large = caps->max_bytes > 0 && bytes > caps->max_bytes;
		too_large =
		    too_large || !store_may_pack(req->req.store, n + 1, bytes);
		if (n > 0 && (too_many || too_large)) {
			break;
		}
		rv = add_op(req, n, key);
		if (rv != KV_OK) {
			return rv;
		}
		n++;
		p->left--;
	}
	return write_ops(req, n);
}

/* Deletes the page's keys, and all others unless they are too many. */
static int delete_subtree(struct store_single *req)
{
	struct store *st = req->req.store;
	struct purge *p = req->req.impl;
	struct slice last = paging_after(p->page);

	if (add_op(req, 0, last) != KV_OK) {
		return req->err.status;
	}
	p->subtree = (struct store_subtree){.dir = check_strip_dir(req->key),
					    .keys = p->page->n};
	if (p->unlisted > st->ops->most_in_subtree) {
		p->subtree.last = last;
	} else {
		p->subtree.keys += p->unlisted;
	}
	req->write = (struct store_write){.ops = p->ops,
					  .n_ops = 1,
					  .subtree = &p->subtree,
					  .cb = subtree_done,
					  .data = req};
	if (store_write(st, &req->write) == KV_OK) {
		return KV_OK;
	}
	p->uses_subtree = false;
	return delete_some(req);
}

static int delete_self(struct store_single *req)
{
	struct purge *p = req->req.impl;
	int rv = add_op(req, 0, req->key);

	p->self = false;
	return rv == KV_OK ? write_ops(req, 1) : rv;
}

/* Starts the next request. Not KV_OK: there is nothing left to do, or it failed
 * and req->err is set. */
static int next_request(struct store_single *req)
{
	struct purge *p = req->req.impl;

	if (p->page == NULL) {
		return scan_page(req);
	}
	if (p->left > 0 && p->page->more && p->uses_subtree) {
		return delete_subtree(req);
	}
	if (p->left > 0) {
		return delete_some(req);
	}
	if (p->page->more) {
		return scan_page(req);
	}
	if (p->self) {
		return delete_self(req);
	}
	return KV_KEY_NOT_FOUND; /* everything is deleted */
}

/* Call this after prepare() in store_single.c. */
int purge_start(struct store *st, struct store_single *req)
{
	/* "/" is the whole tree, also where no key has that name. The empty key
	 * is refused: it is more often a mistake than a wish. */
	bool all = req->key.n == 1 && req->key.p[0] == '/';
	int rv = all ? KV_OK : check_key(st, req->key, &req->err);
	struct purge *p;

	if (rv != KV_OK) {
		return rv;
	}
	p = kv_calloc(1, sizeof *p);
	if (p == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "delete: out of memory");
	}
	/* A key that ends with '/' is among the names that the scan returns. */
	p->self = req->key.p[req->key.n - 1] != '/';
	/* The prefix's own value is among the names, but outside the range. */
	p->uses_subtree = st->ops->most_in_subtree > 0 && st->fence == NULL &&
			  !(all && store_carries_prefix_value(st));
	req_begin(st, &req->req, STORE_REQ_SINGLE, NULL);
	req->req.impl = p;
	rv = next_request(req);
	if (rv != KV_OK) {
		kv_free(p);
	}
	return req_submitted(&req->req, rv, &req->err);
}
