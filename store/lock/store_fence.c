/* store_fence.c: writes that are done only while a lock is held
 * (store_write.lock_key and lock_token, or all writes after store_fence()).
 *
 * A held lock is a key in the lock's directory, and the token is the version of
 * that key. This file finds the key and passes it on as req->record. The
 * backend then makes the write depend on it.
 *
 *   store_fence(), or a
 *   lock of this store object ------------------------> ops->write
 *   any other --> scan the directory --token found----> ops->write
 *                                    `--not found-----> KV_CANNOT_LOCK
 */
#include "store/calls/store_impl.h"
#include "store/internal/paging.h"

struct fence {
	struct store_write *write;
	struct store_scan scan;
	struct arena arena;
};

struct store_hold *store_hold_find(const struct store *st, struct slice key)
{
	for (struct list *l = st->holds.next; l != &st->holds; l = l->next) {
		struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);

		if (slice_eq(h->key, key)) {
			return h;
		}
	}
	return NULL;
}

struct slice store_lock_dir(const struct store *st, struct arena *a,
			    struct slice key)
{
	size_t n = strlen(st->ops->lock_dir);
	uint8_t *p = arena_alloc(a, key.n + n);

	if (p == NULL) {
		return slice_of(NULL, 0);
	}
	memcpy(p, key.p, key.n);
	memcpy(p + key.n, st->ops->lock_dir, n);
	return slice_of(p, key.n + n);
}

void store_lock_missed(struct store_write *req)
{
	char key[SLICE_PRINT_MAX];

	store_set_statuses(req, KV_CANCELED);
	(void)kv_fail_tagged(
	    &req->err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
	    "lock %s is not held with token %llu (any more): nothing "
	    "was written",
	    slice_print(req->lock.key, key, sizeof key),
	    (unsigned long long)req->lock.token);
}

void store_note_refused(struct store_write *req, int status, const char *why)
{
	const struct store *st = req->req.store;
	char tree[SLICE_PRINT_MAX], key[SLICE_PRINT_MAX];
	/* Each attempt has another key, but should report the same error. */
	struct slice dir = req->note_key;
	struct kv_err err; /* `why` may be the text of req->err */

	store_set_statuses(req, KV_CANCELED);
	while (dir.n > 0 && dir.p[dir.n - 1] != '/') {
		dir.n--;
	}
	(void)kv_fail(
	    &err, status, "%s: cannot write a note in %s%s: %s", st->ops->name,
	    slice_print(check_strip_dir(st->fence->tree), tree, sizeof tree),
	    slice_print(dir, key, sizeof key), why);
	req->err = err;
}

/* The stored form of a key in the tree whose stored keys begin with `tree`. */
static struct slice in_tree(struct arena *a, struct slice tree,
			    struct slice key)
{
	size_t n = tree.n + key.n - 1;
	uint8_t *p = arena_alloc(a, n + 1);

	if (p != NULL) {
		memcpy(p, tree.p, tree.n);
		memcpy(p + tree.n, key.p + 1, key.n - 1);
		p[n] = '\0';
	}
	return slice_of(p, n);
}

/* The stored form of a lock's key or contender key, with a NUL behind it. */
static struct slice stored_lock(const struct store *st, struct arena *a,
				struct slice key)
{
	size_t n;
	char *tree = store_tree_prefix(st, &n);
	struct slice out = {0};

	if (tree != NULL && store_is_prefix_key(key)) {
		out = in_tree(a, check_strip_dir(slice_of(tree, n)), key);
	} else if (tree != NULL) {
		out = in_tree(a, slice_of(tree, n), key);
	}
	kv_free(tree);
	return out;
}

struct slice store_record_key(const struct store_write *req, struct arena *a)
{
	const struct store *st = req->req.store;

	if (st->fence != NULL) {
		return in_tree(a, st->fence->record, slice_str("/"));
	}
	return stored_lock(st, a,
			   req->record.n > 0 ? req->record : req->lock.key);
}

struct slice store_note_key(const struct store_write *req, struct arena *a)
{
	return in_tree(a, req->req.store->fence->tree, req->note_key);
}

/* Copies `s` to *at, with a NUL behind it, and moves *at past them. */
static struct slice append(uint8_t **at, struct slice s)
{
	uint8_t *p = memcpy(*at, s.p, s.n);

	*at += s.n + 1;
	return slice_of(p, s.n);
}

int store_fence(struct store *st, const struct store *locks, struct slice key,
		uint64_t token, struct kv_err *err)
{
	const struct store_hold *h = store_hold_find(locks, key);
	char text[SLICE_PRINT_MAX], *tree;
	struct store_fence *f = NULL;
	struct arena arena = {0};
	struct slice record;
	size_t n;

	if (st->fence != NULL || st->ops != locks->ops) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "fence: the store has one already, or the lock "
			       "is in another kind of store");
	}
	if (h == NULL || h->ending || h->token != token) {
		return kv_fail_tagged(
		    err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
		    "fence: lock %s is not held with token %llu",
		    slice_print(key, text, sizeof text),
		    (unsigned long long)token);
	}
	record = stored_lock(locks, &arena, h->record.n > 0 ? h->record : key);
	tree = store_tree_prefix(locks, &n);
	if (record.p != NULL && tree != NULL) {
		f = kv_calloc(1, sizeof *f + key.n + record.n + n + 3);
	}
	if (f != NULL) {
		uint8_t *at = (uint8_t *)(f + 1);

		f->lock = (struct store_write_lock){append(&at, key), token};
		f->record = append(&at, record);
		f->tree = append(&at, slice_of(tree, n));
		memcpy(f->session, h->session, sizeof f->session);
		st->fence = f;
	}
	kv_free(tree);
	arena_free(&arena);
	return f != NULL ? KV_OK
			 : kv_fail(err, KV_NO_MEMORY, "fence: out of memory");
}

static void fence_free(struct fence *f)
{
	store_page_free(f->scan.page);
	arena_free(&f->arena);
	kv_free(f);
}

/* Finds the key whose version is the token. The directory may have other keys,
 * for example if a mirror has copied the locks of another store. */
static const struct store_pair *find_token(const struct store_page *page,
					   uint64_t token)
{
	for (size_t i = 0; i < page->n; i++) {
		if (page->pairs[i].version.a == token) {
			return &page->pairs[i];
		}
	}
	return NULL;
}

/* Gives the write to the backend as if the user had just made it. */
static void write_with_contender(struct store_write *req, struct slice record)
{
	struct store *st = req->req.store;

	req->req.kind = STORE_REQ_WRITE;
	req->req.impl = NULL;
	req->record = record;
	if (st->ops->write(st, req) != KV_OK) {
		store_done(&req->req);
	}
}

/* Reads the directory after the last key of the page; the status is in
 * f->scan.err. */
static int read_on(struct fence *f)
{
	struct store_page *page = f->scan.page;
	struct slice dir = f->scan.dir;
	struct slice after = slice_dup(&f->arena, paging_after(page));
	store_scan_cb cb = f->scan.cb;

	store_page_free(page);
	f->scan = (struct store_scan){
	    .dir = dir, .after = after, .cb = cb, .data = f};
	if (after.p == NULL) {
		return kv_fail(&f->scan.err, KV_NO_MEMORY, "write: no memory");
	}
	return store_scan(f->write->req.store, &f->scan);
}

static void scanned(struct store_scan *scan)
{
	struct fence *f = scan->data;
	struct store_write *req = f->write;
	const struct store_pair *found = NULL;

	if (scan->err.status != KV_OK) {
		req->err = scan->err;
	} else if (req->req.canceled) {
		(void)kv_fail(&req->err, KV_CANCELED, "write: canceled");
	} else {
		found = find_token(scan->page, req->lock_token);
		if (found == NULL && paging_has_next(scan->page)) {
			if (read_on(f) == KV_OK) {
				return;
			}
			req->err = f->scan.err;
		} else if (found == NULL) {
			store_lock_missed(req);
		}
	}
	if (found != NULL) {
		write_with_contender(req, found->key);
	} else {
		store_done(&req->req);
	}
	fence_free(f);
}

/* Starts to read the lock's directory. */
static int find_contender(struct store *st, struct store_write *req)
{
	struct fence *f = kv_calloc(1, sizeof *f);
	int rv = KV_NO_MEMORY;

	if (f != NULL) {
		f->write = req;
		f->scan.dir = store_lock_dir(st, &f->arena, req->lock_key);
		f->scan.cb = scanned;
		f->scan.data = f;
	}
	if (f == NULL || f->scan.dir.p == NULL) {
		(void)kv_fail(&req->err, rv, "write: no memory");
	} else {
		rv = store_scan(st, &f->scan);
		if (rv != KV_OK) {
			req->err = f->scan.err;
		}
	}
	if (rv != KV_OK) {
		if (f != NULL) {
			fence_free(f);
		}
		return rv;
	}
	req->req.kind = STORE_REQ_FENCE;
	req->req.impl = f;
	return KV_OK;
}

int fence_write(struct store *st, struct store_write *req)
{
	const struct store_hold *own = store_hold_find(st, req->lock_key);

	if (own == NULL || own->token != req->lock_token) {
		return find_contender(st, req);
	}
	req->record = own->record;
	return st->ops->write(st, req);
}

void fence_cancel(struct store_req *r)
{
	struct fence *f = r->impl;

	store_cancel(&f->scan.req);
}
