/* scan.c: reads values on the worker, and answers scans from the table. */
#include "store/internal/page_dropped.h"
#include "store/internal/page_nodes.h"
#include "store/relist/relist_int.h"

#define PAGE_BYTES ((size_t)4 << 20)
/* The next page of a scan uses the same listing if it is asked for so soon. */
#define PAGE_GAP_MS 10000

/* ---- reading values ---- */

void relist_free_read(struct read *rd)
{
	list_remove(&rd->wait.link);
	store_page_free(rd->page);
	kv_free(rd);
}

static struct store_scan *scan_of(const struct read *rd)
{
	PRE(rd->req != NULL);
	return kv_container_of(rd->req, struct store_scan, req);
}

/* Ends a scan, with its page if `err` is NULL. */
static void end_read(struct read *rd, const struct kv_err *err)
{
	struct store_scan *req = scan_of(rd);

	if (err != NULL) {
		req->err = *err;
	} else {
		rd->page->origin = rd->r->origin;
		rd->page->unbroken = req->since == rd->r->origin.run;
		req->page = rd->page;
		rd->page = NULL;
	}
	req->req.impl = NULL;
	relist_free_read(rd);
	store_done(&req->req);
}

/* Reads the pairs that are not known to be gone or unreadable, and cuts the
 * page where it is full. */
static void read_work(struct worker_job *job)
{
	struct read *rd = kv_container_of(job, struct read, job);
	const struct relist *r = rd->r;
	struct store_page *page = rd->page;
	size_t bytes = 0;
	int rv = r->be.begin_reads == NULL ? KV_OK
					   : r->be.begin_reads(r->st, &rd->err);

	for (size_t i = 0; rv == KV_OK && i < page->n; i++) {
		struct store_pair *p = &page->pairs[i];

		if (!p->gone && !p->unreadable) {
			p->version = (struct store_version){0};
			rv = r->be.read(r->st, p, rd->names_only, &page->arena,
					&rd->err);
			p->gone = rv == KV_KEY_NOT_FOUND;
			rv = p->gone ? KV_OK : rv;
		}
		bytes += p->key.n + p->value.n;
		if (i > 0 && bytes > rd->max_bytes) {
			page->n = i;
			page->more = true;
		}
	}
	if (rv == KV_OK) {
		kv_err_clear(&rd->err);
	}
	rd->err.status = rv;
}

struct read *relist_new_read(struct relist *r, struct store_req *req,
			     void (*done)(struct worker_job *job))
{
	struct read *rd = kv_malloc(sizeof *rd);
	struct store_page *page = store_page_new();

	if (rd == NULL || page == NULL) {
		kv_free(rd);
		store_page_free(page);
		return NULL;
	}
	*rd = (struct read){.job = {.work = read_work, .done = done},
			    .r = r,
			    .req = req,
			    .page = page,
			    .max_bytes = PAGE_BYTES};
	list_init(&rd->wait.link);
	return rd;
}

struct store_pair *relist_add_pair(struct read *rd, struct slice key)
{
	return store_page_add(rd->page, &rd->cap, key, slice_of(NULL, 0));
}

int relist_learn(struct read *rd)
{
	struct relist *r = rd->r;
	struct entries seen = {0};

	for (size_t i = 0; rd->err.status == KV_OK && i < rd->page->n; i++) {
		const struct store_pair *p = &rd->page->pairs[i];
		struct relist_entry *e = entries_find(&r->table, p->key);
		bool same = p->gone ? e == NULL || e->gone || is_unreadable(e)
				    : e != NULL && store_version_eq(e->version,
								    p->version);

		if (p->unreadable && e != NULL) {
			e->was_refused = true;
		}
		/* A watch marks its deletes as `bare`: they were not read. */
		if (!same && !p->unreadable && !p->bare &&
		    !entries_add(&seen, p->key, p->version, p->gone)) {
			(void)no_memory(&rd->err);
		}
	}
	if (!relist_enter_keys(r, &seen)) {
		return no_memory(&rd->err);
	}
	for (size_t i = 0; i < rd->page->n; i++) {
		struct store_pair *p = &rd->page->pairs[i];
		const struct relist_entry *e = entries_find(&r->table, p->key);

		p->index = e == NULL || e->gone ? 0 : e->index;
	}
	return rd->err.status;
}

/* ---- scans ---- */

static void serve_scan(struct read *rd);

static int note_dropped_flags(struct read *rd)
{
	for (size_t i = 0; i < rd->page->n; i++) {
		struct store_pair *p = &rd->page->pairs[i];
		struct store_dropped dropped = {.key = p->key,
						.attr = STORE_ATTR_FLAGS,
						.leased = p->leased};

		if (!drops_flags(rd->r, p)) {
			continue;
		}
		p->attrs = slice_of(NULL, 0);
		if (!store_page_drop(rd->page, dropped)) {
			return no_memory(&rd->err);
		}
	}
	return KV_OK;
}

static void scan_done(struct worker_job *job)
{
	struct read *rd = kv_container_of(job, struct read, job);
	struct store_page *page = rd->page;
	size_t n = 0;

	if (rd->req == NULL) {
		relist_free_read(rd);
		return;
	}
	if (relist_learn(rd) != KV_OK || note_dropped_flags(rd) != KV_OK) {
		end_read(rd, &rd->err);
		return;
	}
	for (size_t i = 0; i < page->n; i++) {
		if (!page->pairs[i].gone) {
			page->pairs[n++] = page->pairs[i];
		}
	}
	page->n = n;
	if (scan_of(rd)->keys != NULL) {
		page->at = rd->r->origin.index;
	}
	if (n == 0 && page->more) {
		serve_scan(rd); /* all of these are gone by now */
	} else {
		end_read(rd, NULL);
	}
}

/* False: memory is out. */
static bool add_entry(struct read *rd, const struct relist_entry *e)
{
	struct store_pair *p = relist_add_pair(rd, key_of(e));
	struct store_node closed = {.key = key_of(e), .is_closed = true};

	if (p == NULL) {
		return false;
	}
	p->index = e->index;
	p->version = e->version;
	p->unreadable = is_unreadable(e);
	return !e->hides_keys || store_page_add_node(rd->page, closed);
}

/* About how many keys are below `dir`, from entry `first` on, which is one of
 * them. Recently deleted keys count too. */
static size_t count_below(const struct entries *t, size_t first,
			  struct slice dir)
{
	size_t from = first, to = t->n;

	while (from < to) {
		size_t middle = from + (to - from) / 2;

		if (slice_below(key_of(t->at[middle]), dir)) {
			from = middle + 1;
		} else {
			to = middle;
		}
	}
	return from - first;
}

/* Takes the page of a directory from the table. */
static void serve_scan(struct read *rd)
{
	struct relist *r = rd->r;
	const struct entries *t = &r->table;
	const struct store_scan *req = scan_of(rd);
	struct store_page *page = rd->page;
	size_t limit = req->limit == 0 ? PAGE_KEYS : req->limit, bytes = 0;
	size_t i = entries_seek(t->at, t->n,
				slice_cmp(req->after, req->dir) > 0 ? req->after
								    : req->dir);

	PRE(req->keys == NULL && page->n == 0);
	list_remove(&rd->wait.link);
	r->paged_ms = sched_now(r->st->sched);
	page->at = r->origin.index;
	page->more = false;
	page->left = 0;
	for (; !req->origin_only && i < t->n &&
	       slice_starts(key_of(t->at[i]), req->dir);
	     i++) {
		const struct relist_entry *e = t->at[i];
		struct slice key = key_of(e);

		if (e->gone || slice_eq(key, req->after) ||
		    store_is_prefix_key(key) || !slice_below(key, req->dir)) {
			continue;
		}
		bytes += key.n;
		if (page->n == limit ||
		    (page->n > 0 && bytes > rd->max_bytes)) {
			page->more = true;
			page->left =
			    req->count ? count_below(t, i, req->dir) : 0;
			break;
		}
		if (!add_entry(rd, e)) {
			(void)no_memory(&rd->err);
			end_read(rd, &rd->err);
			return;
		}
	}
	if (req->names_only || page->n == 0) {
		end_read(rd, NULL);
	} else {
		worker_submit(r->worker, &rd->job);
	}
}

static void scan_listed(struct waiter *w, const struct kv_err *err)
{
	struct read *rd = kv_container_of(w, struct read, wait);

	if (err->status != KV_OK) {
		end_read(rd, err);
	} else {
		serve_scan(rd);
	}
}

/* Would the backend have reported any change since the latest listing began? */
static bool is_current(const struct relist *r)
{
	if (list_empty(&r->watches) || r->dirty || r->is_unsure) {
		return false;
	}
	return r->listing.busy || r->listing.err.status == KV_OK;
}

/* May a later page come from the listing of the page before it? */
static bool has_listing_for(const struct relist *r, struct slice dir)
{
	bool has_dir = r->scope.n > 0 ? slice_eq(dir, r->scope) : r->floor != 0;

	return has_dir && sched_now(r->st->sched) - r->paged_ms < PAGE_GAP_MS;
}

int relist_scan(struct store *st, struct store_scan *req)
{
	struct relist *r = *(struct relist **)st->impl;
	struct read *rd = relist_new_read(r, &req->req, scan_done);

	for (size_t i = 0; rd != NULL && i < req->n_keys; i++) {
		if (relist_add_pair(rd, req->keys[i]) == NULL) {
			relist_free_read(rd);
			rd = NULL;
		}
	}
	if (rd == NULL) {
		return no_memory(&req->err);
	}
	req->req.impl = rd;
	rd->wait.listed = scan_listed;
	rd->names_only = req->names_only;
	if (req->keys != NULL) {
		rd->max_bytes = SIZE_MAX;
		worker_submit(r->worker, &rd->job);
		return KV_OK;
	}
	rd->max_bytes = req->max_bytes == 0 ? PAGE_BYTES : req->max_bytes;
	rd->wait.dir = req->dir;
	if (req->after.n > 0 && has_listing_for(r, req->dir)) {
		rd->wait.listing = r->ended;
	} else if (!req->origin_only) {
		rd->wait.listing = relist_ask_all(r);
	} else if (is_current(r)) {
		rd->wait.listing = KV_MAX(r->asked, r->begun);
	} else {
		rd->wait.listing = relist_ask(r);
	}
	if (rd->wait.listing <= r->ended) {
		serve_scan(rd);
	} else {
		list_push_back(&r->scans, &rd->wait.link);
		relist_plan(r);
	}
	return KV_OK;
}
