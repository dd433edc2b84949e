/* kvfile_read.c: reads pages of keys, and the changes after a revision.
 *
 *   scan     goes through the index kv_bytes, which has the order of the keys;
 *            takes values from kv and revisions from kv_log
 *   changes  goes through kv_log, which has the order of the revisions; takes
 *            values from kv. If a key is missing there, it was deleted
 *
 * kv_log has only the latest change of each key. So the changes up to some
 * revision in the middle are not a state that the file ever had. Only at the
 * latest revision the user has the same state as the file. The changes up to
 * there are called a unit, and are reported as one transaction.
 *
 * A unit is returned in pages. Each is read in a transaction of its own, so
 * that other programs do not wait while the user works. No change is missed, as
 * a key that changes again moves to the end of the log. The unit ends with the
 * page that reaches the latest revision. If other programs write faster than we
 * read, it might never end. Therefore it ends after MAX_PAGES in any case. Its
 * index is correct then, but the user's state is a mixture.
 */
#include "store/sqlite/kvfile_sql.h"

#define PAGE_KEYS 1024
#define PAGE_BYTES ((size_t)1 << 20)
#define MAX_PAGES 1024
#define SCAN_BYTES ((size_t)4 << 20)

static int no_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "no memory for a page of keys");
}

static int add_attrs(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
		     struct slice *out, struct kv_err *err)
{
	int rc = kvfile_get_attrs(f, row, a, out);

	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading attributes", err);
}

static int add_lease(struct kvfile *f, sqlite3_stmt *row, bool *leased,
		     struct key_lease *lease, struct kv_err *err)
{
	int rc = kvfile_get_lease(f, row, leased, lease);

	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading a lease", err);
}

/* Adds what the row of a put has beside its value. */
static int complete_put(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
			struct store_change *put, struct kv_err *err)
{
	int rv = add_lease(f, row, &put->leased, &put->lease, err);

	return rv == KV_OK ? add_attrs(f, row, a, &put->attrs, err) : rv;
}

/* ---- scan ---------------------------------------------------------------- */

/* The stored form of a key or directory, with one more byte at the end. */
static struct slice stored_plus(const struct store *st, struct arena *a,
				struct slice key, uint8_t last)
{
	struct slice stored = store_stored_key(st, a, key);
	uint8_t *p = stored.p == NULL ? NULL : arena_alloc(a, stored.n + 1);

	if (p == NULL) {
		return slice_of(NULL, 0);
	}
	memcpy(p, stored.p, stored.n);
	p[stored.n] = last;
	return slice_of(p, stored.n + 1);
}

/* The range of a scan: from `dir/`, or from the first key after `after`, up to
 * `dir0`. ('0' is the character after '/'.) */
static bool scan_range(const struct store *st, const struct store_scan *req,
		       struct arena *a, struct kvfile_range *r)
{
	struct slice behind;

	r->low = stored_plus(st, a, req->dir, '/');
	r->high = stored_plus(st, a, req->dir, '/' + 1);
	if (r->low.p == NULL || r->high.p == NULL) {
		return false;
	}
	if (req->after.n == 0) {
		return true;
	}
	behind = stored_plus(st, a, req->after, 0);
	if (behind.p == NULL) {
		return false;
	}
	if (slice_cmp(behind, r->low) > 0) {
		r->low = behind;
	}
	return true;
}

/* Adds a row to the page under the name `key`, unless that is empty. Its
 * columns are key, revision and, if `value`, the value. */
static int add_pair(struct kvfile *f, struct slice key, sqlite3_stmt *s,
		    bool value, struct store_page *page, size_t *cap,
		    struct kv_err *err)
{
	struct store_pair *pair;
	int rv;

	if (sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return no_memory(err);
	}
	if (key.n == 0) {
		return KV_OK;
	}
	pair = store_page_add(page, cap, key,
			      value ? stmt_column(s, 2) : slice_of(NULL, 0));
	if (pair == NULL || sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return no_memory(err);
	}
	pair->index = (uint64_t)sqlite3_column_int64(s, 1);
	pair->version.a = pair->index;
	rv = add_lease(f, s, &pair->leased, &pair->lease, err);
	return rv == KV_OK && value
		   ? add_attrs(f, s, &page->arena, &pair->attrs, err)
		   : rv;
}

static bool page_full(const struct store_page *page, uint32_t limit,
		      size_t max_bytes, sqlite3_stmt *s, bool value)
{
	size_t next = (size_t)sqlite3_column_bytes(s, 0);

	if (page->n == 0) {
		return false;
	}
	if (value) {
		next += (size_t)sqlite3_column_bytes(s, 2);
	}
	return page->n >= limit || page->arena.total + next > max_bytes;
}

/* Counts the keys of a range; `whole`: of the file. */
static int count_range(struct kvfile *f, const struct kvfile_range *r,
		       bool whole, uint64_t *n, struct kv_err *err)
{
	struct query q = query_of(f, whole ? KVFILE_COUNT_ALL : KVFILE_COUNT);

	if (f->view.on) {
		sqlite3_stmt *s;
		int rc = kvfile_rows(f, r, false);

		while (rc == SQLITE_OK &&
		       (rc = kvfile_next_row(f, &s)) == SQLITE_ROW) {
			++*n;
			rc = SQLITE_OK;
		}
		return rc == SQLITE_DONE
			   ? KV_OK
			   : kvfile_fail(f, rc, "counting keys", err);
	}
	if (!whole) {
		query_bind_bytes(&q, 1, r->low);
		query_bind_bytes(&q, 2, r->high);
	}
	if (!query_need_row(&q)) {
		return kvfile_fail(f, q.rc, "counting keys", err);
	}
	*n = query_uint(&q, 0);
	return KV_OK;
}

/* Fills in page->left. Only the first page of a scan has it: to count at each
 * one would take too long. */
static int count_rest(struct kvfile *f, const struct store *st,
		      struct store_scan *req, const struct kvfile_range *r,
		      struct store_page *page)
{
	bool whole = st->uri->prefix_n == 0 && req->dir.n == 0;
	uint64_t n = 0;
	int rv;

	if (!req->count || req->after.n > 0) {
		return KV_OK;
	}
	rv = count_range(f, r, whole, &n, &req->err);
	page->left = n > page->n ? n - page->n : 0;
	return rv;
}

static int scan_rows(struct kvfile *f, const struct store *st,
		     struct store_scan *req, struct store_page *page)
{
	bool value = !req->names_only;
	sqlite3_stmt *s;
	uint32_t limit = req->limit != 0 ? req->limit : st->caps.scan_page;
	size_t max = req->max_bytes != 0 ? req->max_bytes : SCAN_BYTES;
	struct kvfile_range r;
	size_t cap = 0;
	int rc;

	if (!scan_range(st, req, &page->arena, &r)) {
		return no_memory(&req->err);
	}
	rc = kvfile_rows(f, &r, value);
	while (rc == SQLITE_OK && (rc = kvfile_next_row(f, &s)) == SQLITE_ROW) {
		if (page_full(page, limit, max, s, value)) {
			page->more = true;
			return count_rest(f, st, req, &r, page);
		}
		rc = add_pair(f, store_relative_key(st, stmt_column(s, 0)), s,
			      value, page, &cap, &req->err);
		if (rc != KV_OK) {
			return rc;
		}
		rc = SQLITE_OK;
	}
	return rc == SQLITE_DONE
		   ? KV_OK
		   : kvfile_fail(f, rc, "reading keys", &req->err);
}

/* For store_scan.with_gone: adds a deleted key, if kv_log still has its delete.
 */
static int add_gone(struct kvfile *f, struct slice key, struct slice stored,
		    struct store_page *page, size_t *cap, struct kv_err *err)
{
	struct query q = query_of(f, KVFILE_GONE);
	int rc;

	query_bind_bytes(&q, 1, stored);
	if (query_step(&q)) {
		struct store_pair *pair =
		    store_page_add(page, cap, key, slice_of(NULL, 0));

		if (pair == NULL) {
			return no_memory(err);
		}
		pair->gone = true;
		pair->index = query_uint(&q, 0);
	}
	rc = query_close(&q);
	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading the log", err);
}

static int scan_keys(struct kvfile *f, const struct store *st,
		     struct store_scan *req, struct store_page *page)
{
	sqlite3_stmt *s;
	size_t cap = 0;

	for (size_t i = 0; i < req->n_keys; i++) {
		struct slice stored =
		    store_stored_key(st, &page->arena, req->keys[i]);
		int rv = KV_OK;
		int rc;

		if (stored.p == NULL) {
			return no_memory(&req->err);
		}
		rc = kvfile_find(f, stored, &s);
		if (rc != SQLITE_OK) {
			return kvfile_fail(f, rc, "reading a key", &req->err);
		}
		if (s != NULL) {
			rv = add_pair(f, req->keys[i], s, !req->names_only,
				      page, &cap, &req->err);
		} else if (req->with_gone && !f->view.on) {
			rv = add_gone(f, req->keys[i], stored, page, &cap,
				      &req->err);
		}
		if (rv != KV_OK) {
			return rv;
		}
	}
	return KV_OK;
}

/* Adds the number of names in a range to page->total. The first name of all is
 * added to the page. */
static int count_rows(struct kvfile *f, struct slice low, struct slice high,
		      struct store_page *page, struct kv_err *err)
{
	sqlite3_stmt *s;
	size_t cap = 0;
	int rc = kvfile_rows(f, &(struct kvfile_range){low, high}, false);

	while (rc == SQLITE_OK && (rc = kvfile_next_row(f, &s)) == SQLITE_ROW) {
		if (page->total++ == 0 &&
		    store_page_add(page, &cap, stmt_column(s, 0),
				   slice_of(NULL, 0)) == NULL) {
			return no_memory(err);
		}
		rc = SQLITE_OK;
	}
	return rc == SQLITE_DONE ? KV_OK
				 : kvfile_fail(f, rc, "reading keys", err);
}

/* Finds names that lack a '/': see store_scan.unslashed. */
static int scan_unslashed(struct kvfile *f, const struct store *st,
			  struct store_page *page, struct kv_err *err)
{
	uint8_t last[64];
	struct slice low =
	    stored_plus(st, &page->arena, slice_of(NULL, 0), '/');
	struct slice high =
	    stored_plus(st, &page->arena, slice_of(NULL, 0), '/' + 1);
	int rv;

	memset(last, 0xff, sizeof last);
	if (low.p == NULL || high.p == NULL) {
		return no_memory(err);
	}
	if (st->uri->prefix_n > 0) {
		return count_rows(f, slice_of(low.p + 1, low.n - 1),
				  slice_of(high.p + 1, high.n - 1), page, err);
	}
	rv = count_rows(f, slice_str(""), low, page, err);
	return rv == KV_OK
		   ? count_rows(f, high, slice_of(last, sizeof last), page, err)
		   : rv;
}

int kvfile_scan(struct kvfile *f, const struct store *st,
		struct store_scan *req)
{
	struct store_page *page = store_page_new();
	struct kvfile_head head;
	int rv;

	if (page == NULL) {
		return no_memory(&req->err);
	}
	rv = kvfile_begin_read(f, KVFILE_READ, &head, &req->err);
	if (rv != KV_OK) {
		goto err_begin;
	}
	if (req->unslashed) {
		rv = scan_unslashed(f, st, page, &req->err);
	} else if (req->keys != NULL) {
		rv = scan_keys(f, st, req, page);
	} else {
		rv = scan_rows(f, st, req, page);
	}
	kvfile_end(f);
	if (rv != KV_OK) {
		goto err_begin;
	}
	kvfile_origin(f, &head, &page->origin);
	page->at = head.index;
	req->page = page;
	return KV_OK;

err_begin:
	assert(rv != KV_OK);
	store_page_free(page);
	return rv;
}

/* ---- changes ------------------------------------------------------------- */

/* Sets err to KV_HISTORY_LOST, with the reason. */
static int fail_lost(const struct kvfile *f, const struct kvfile_head *head,
		     uint64_t after, struct kv_err *err)
{
	if (f->view.on) {
		return kv_fail(
		    err, KV_HISTORY_LOST,
		    "%s: changes after revision %llu were requested, but with "
		    "the option at it shows only revision %llu",
		    f->path, (unsigned long long)after,
		    (unsigned long long)head->index);
	}
	if (after > head->index) {
		return kv_fail(
		    err, KV_HISTORY_LOST,
		    "%s: its newest revision is %llu, but changes after %llu "
		    "were requested: an older file was restored",
		    f->path, (unsigned long long)head->index,
		    (unsigned long long)after);
	}
	return kv_fail(
	    err, KV_HISTORY_LOST,
	    "%s: changes after revision %llu were requested, but deletes up to "
	    "%llu were trimmed from the log (option log)",
	    f->path, (unsigned long long)after,
	    (unsigned long long)head->floor);
}

static bool is_lost(const struct kvfile_head *head, uint64_t after)
{
	return after > head->index || after < head->floor;
}

static struct slice watched_name(const struct store *st,
				 const struct kvfile_cursor *c,
				 struct slice stored)
{
	return c->is_prefix_key ? slice_str(STORE_PREFIX_KEY)
				: store_relative_key(st, stored);
}

/* Adds a row to the batch under the name `key`, unless that is empty. Its
 * columns are key, revision, value, and whether the key is missing in kv. */
static int add_change(struct kvfile *f, struct slice key, sqlite3_stmt *s,
		      struct store_batch *batch, size_t *cap,
		      struct kv_err *err)
{
	bool gone = sqlite3_column_int(s, 3) != 0;
	struct store_change *c;

	if (sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return no_memory(err);
	}
	if (key.n == 0) {
		return KV_OK;
	}
	c = store_batch_add(batch, cap, key,
			    gone ? slice_of(NULL, 0) : stmt_column(s, 2));
	if (c == NULL || sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return no_memory(err);
	}
	c->action = gone ? STORE_DELETE : STORE_SET;
	c->index = (uint64_t)sqlite3_column_int64(s, 1);
	c->version.a = gone ? 0 : c->index;
	return gone ? KV_OK : complete_put(f, s, &batch->arena, c, err);
}

static size_t size_with_row(const struct store_batch *b, sqlite3_stmt *s)
{
	return b->arena.total + (size_t)sqlite3_column_bytes(s, 0) +
	       (size_t)sqlite3_column_bytes(s, 2);
}

static bool batch_full(const struct store_batch *b, sqlite3_stmt *s)
{
	return b->n >= PAGE_KEYS ||
	       (b->n > 0 && size_with_row(b, s) > PAGE_BYTES);
}

/* Fills the batch with the changes after the cursor. Sets *more if there are
 * more of them. */
static int change_rows(struct kvfile *f, const struct store *st,
		       struct kvfile_cursor *c, struct store_batch *b,
		       bool *more, struct kv_err *err)
{
	struct query q = query_of(f, KVFILE_CHANGES);
	size_t cap = 0;

	query_bind_bytes(&q, 1, c->range.low);
	query_bind_bytes(&q, 2, c->range.high);
	query_bind_uint(&q, 3, c->position);
	while (query_step(&q)) {
		int status;

		if (batch_full(b, q.s)) {
			*more = true;
			return KV_OK;
		}
		if (size_with_row(b, q.s) > c->room) {
			c->lacks_room = true;
			return KV_OK;
		}
		status = add_change(f, watched_name(st, c, stmt_column(q.s, 0)),
				    q.s, b, &cap, err);
		if (status != KV_OK) {
			return status;
		}
	}
	return q.rc == SQLITE_OK ? KV_OK
				 : kvfile_fail(f, q.rc, "reading changes", err);
}

/* Moves the cursor to the end of a page, and sets index and `partial` of the
 * batch. */
static void advance_cursor(struct kvfile_cursor *c,
			   const struct kvfile_head *head, bool more,
			   struct store_batch *b)
{
	bool open = more && ++c->pages < MAX_PAGES;

	c->position = more ? b->changes[b->n - 1].index : head->index;
	if (!open) {
		c->unit = c->position;
		c->pages = 0;
		if (b->n > 0) {
			b->changes[b->n - 1].tx_end = true;
		}
	}
	b->partial = open;
	b->index = c->unit;
}

/* For a watch of one key: adds its present pair to the first batch, as a GET.
 */
static int add_present(struct kvfile *f, const struct store *st,
		       struct kvfile_cursor *c, const struct kvfile_head *head,
		       struct store_batch *b, struct kv_err *err)
{
	sqlite3_stmt *s;
	struct slice key = slice_of(c->range.low.p, c->range.low.n);
	size_t cap = 0;
	struct store_change *change;
	int rc = kvfile_find(f, key, &s);

	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading a key", err);
	}
	if (s == NULL) {
		return KV_OK;
	}
	change = store_batch_add(b, &cap, watched_name(st, c, key),
				 stmt_column(s, 2));
	if (change == NULL || sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return no_memory(err);
	}
	change->action = STORE_GET;
	change->index = (uint64_t)sqlite3_column_int64(s, 1);
	change->version.a = change->index;
	change->tx_end = true;
	/* Changes up to here are contained in it. */
	c->position = c->unit = head->index;
	return complete_put(f, s, &b->arena, change, err);
}

static int first_answer(struct kvfile *f, const struct store *st,
			struct kvfile_cursor *c, const struct kvfile_head *head,
			struct store_batch *b, struct kv_err *err)
{
	int rv;

	if (c->after != 0 && is_lost(head, c->after)) {
		return fail_lost(f, head, c->after, err);
	}
	c->position = c->unit = c->after != 0 ? c->after : head->index;
	c->epoch = f->epoch;
	b->init = true;
	if (c->one_key) {
		rv = add_present(f, st, c, head, b, err);
		if (rv != KV_OK) {
			return rv;
		}
	}
	c->started = true;
	b->index = c->unit;
	return KV_OK;
}

/* Fills a batch after the first one. *idle: there is nothing to return. */
static int next_answer(struct kvfile *f, const struct store *st,
		       struct kvfile_cursor *c, const struct kvfile_head *head,
		       uint64_t want, struct store_batch *b, bool *idle,
		       struct kv_err *err)
{
	bool more = false;
	int rv;

	if (f->epoch != c->epoch) {
		return kv_fail_tagged(err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
				      "%s: " KVFILE_REPLACED, f->path);
	}
	if (is_lost(head, c->position)) {
		return fail_lost(f, head, c->position, err);
	}
	if (head->index == c->position) {
		*idle = want == 0 || want > c->position;
		b->index = c->position;
		return KV_OK;
	}
	rv = change_rows(f, st, c, b, &more, err);
	*idle = c->lacks_room;
	if (rv != KV_OK || *idle) {
		return rv;
	}
	advance_cursor(c, head, more, b);
	return KV_OK;
}

int kvfile_changes(struct kvfile *f, const struct store *st,
		   struct kvfile_cursor *c, uint64_t want,
		   struct store_batch **out, struct kv_err *err)
{
	struct store_batch *b = store_batch_new();
	struct kvfile_head head;
	bool idle = false;
	int rv;

	*out = NULL;
	if (b == NULL) {
		return no_memory(err);
	}
	rv = kvfile_begin_read(f, KVFILE_READ_ONLY, &head, err);
	if (rv != KV_OK) {
		goto done;
	}
	rv = c->started ? next_answer(f, st, c, &head, want, b, &idle, err)
			: first_answer(f, st, c, &head, b, err);
	kvfile_end(f);
	if (rv == KV_OK && !idle) {
		kvfile_origin(f, &head, &b->origin);
		*out = b;
		return KV_OK;
	}
done:
	store_batch_free(b);
	return rv;
}
