/* relist.c: see relist.h.
 *
 * The table is the store as far as its users are concerned: whatever a listing,
 * a read or a write shows goes through merge(), which gives out the indexes.
 * All three run on one worker, so their results arrive in the order in which
 * they were seen. */
#include <stdlib.h>

#include "store/relist/relist_int.h"

#define PAGE_BYTES ((size_t)4 << 20)
/* The next page of a scan uses the same listing if it is asked for so soon. */
#define PAGE_GAP_MS 10000
/* Deletes that every open watch has returned are dropped above this number. */
#define KEPT_DELETES 1000

/* ---- the table ---- */

/* The position of the first of n entries that is not before `key`. */
static size_t seek(struct entry *const *at, size_t n, struct slice key)
{
	size_t low = 0;

	while (low < n) {
		size_t mid = low + (n - low) / 2;

		if (slice_cmp(key_of(at[mid]), key) < 0) {
			low = mid + 1;
		} else {
			n = mid;
		}
	}
	return low;
}

struct entry *relist_find(const struct relist_listing *l, struct slice key)
{
	size_t i = seek(l->at, l->n, key);

	return i < l->n && slice_eq(key_of(l->at[i]), key) ? l->at[i] : NULL;
}

bool relist_is_below_unreadable(const struct relist_listing *l,
				struct slice key)
{
	while (key.n-- > 1) {
		const struct entry *e =
		    key.p[key.n] == '/' ? relist_find(l, key) : NULL;

		if (e != NULL && is_unreadable(e)) {
			return true;
		}
	}
	return false;
}

static bool add(struct relist_listing *l, struct slice key,
		struct store_version version, bool gone)
{
	struct entry *e;

	if (!kv_grow((void **)&l->at, &l->cap, l->n + 1, sizeof(void *)) ||
	    (e = kv_malloc(sizeof *e + key.n)) == NULL) {
		return false;
	}
	*e = (struct entry){.n = (uint32_t)key.n, .gone = gone};
	e->version = gone ? e->version : version;
	memcpy(e->key, key.p, key.n);
	l->at[l->n++] = e;
	return true;
}

bool relist_add(struct relist_listing *l, struct slice key,
		struct store_version version)
{
	return add(l, key, version, false);
}

static void clear(struct relist_listing *l)
{
	for (size_t i = 0; i < l->n; i++) {
		kv_free(l->at[i]);
	}
	kv_free((void *)l->at);
	*l = (struct relist_listing){0};
}

static int by_key(const void *a, const void *b)
{
	return slice_cmp(key_of(*(struct entry *const *)a),
			 key_of(*(struct entry *const *)b));
}

/* Sorts, and drops duplicates. */
static void sort(struct relist_listing *l)
{
	size_t n = 1;

	if (l->n < 2) {
		return;
	}
	qsort((void *)l->at, l->n, sizeof(void *), by_key);
	for (size_t i = 1; i < l->n; i++) {
		if (slice_eq(key_of(l->at[i]), key_of(l->at[n - 1]))) {
			kv_free(l->at[i]);
		} else {
			l->at[n++] = l->at[i];
		}
	}
	l->n = n;
}

static uint64_t next_index(const struct relist *r)
{
	return KV_MAX(r->origin.index + 1, sched_wall(r->st->sched) * 1000);
}

static void update(struct relist *r, struct entry *e,
		   struct store_version version, bool gone, uint64_t index)
{
	if (e->gone != gone || !store_version_eq(e->version, version)) {
		e->version = version;
		e->gone = gone;
		e->index = r->origin.index = index;
	}
}

/* Enters what was seen into the table, and clears `seen`, which is sorted.
 * `whole`: it is a listing, so other keys are gone. False: memory is out, and
 * the table is as it was. */
static bool merge(struct relist *r, struct relist_listing *seen, bool whole)
{
	struct relist_listing *t = &r->table;
	uint64_t index = next_index(r);
	size_t fresh = 0, end = t->n;

	if (!kv_grow((void **)&t->at, &t->cap, t->n + seen->n + 1,
		     sizeof(void *))) {
		clear(seen);
		return false;
	}
	for (size_t i = 0; whole && i < t->n; i++) {
		struct entry *e = t->at[i];

		if (!e->gone && relist_find(seen, key_of(e)) == NULL) {
			update(r, e, (struct store_version){0},
			       !relist_is_below_unreadable(seen, key_of(e)),
			       index);
		}
	}
	for (size_t i = 0; i < seen->n; i++) {
		struct entry *e = seen->at[i], *old = relist_find(t, key_of(e));

		if (old == NULL && !e->gone) {
			e->index = r->origin.index = index;
			seen->at[fresh++] = e;
			continue;
		}
		if (old != NULL) {
			update(r, old, e->version, e->gone, index);
		}
		kv_free(e);
	}
	/* New keys go in from the back, so that each old one moves once. */
	for (t->n += fresh; fresh > 0; fresh--) {
		size_t i = seek(t->at, end, key_of(seen->at[fresh - 1]));

		memmove((void *)(t->at + i + fresh), (void *)(t->at + i),
			(end - i) * sizeof(void *));
		t->at[i + fresh - 1] = seen->at[fresh - 1];
		end = i;
	}
	seen->n = 0;
	clear(seen);
	if (!whole && r->origin.index == index && !list_empty(&r->watches)) {
		relist_moved(r); /* watches only look after a listing */
	}
	return true;
}

static void drop_old_deletes(struct relist *r)
{
	struct relist_listing *t = &r->table;
	uint64_t upto = r->listed;
	size_t old = 0, n = 0;

	for (struct list *l = r->watches.next; l != &r->watches; l = l->next) {
		upto = KV_MIN(upto,
			      kv_container_of(l, struct waiter, link)->index);
	}
	for (size_t i = 0; i < t->n; i++) {
		old += t->at[i]->gone && t->at[i]->index <= upto;
	}
	if (old <= KEPT_DELETES) {
		return;
	}
	for (size_t i = 0; i < t->n; i++) {
		if (t->at[i]->gone && t->at[i]->index <= upto) {
			r->floor = KV_MAX(r->floor, t->at[i]->index);
			kv_free(t->at[i]);
		} else {
			t->at[n++] = t->at[i];
		}
	}
	t->n = n;
}

void relist_wrote(struct relist *r, struct store_write *req)
{
	struct relist_listing seen = {0};
	uint64_t before = r->origin.index;
	bool ok = true;

	for (size_t i = 0; ok && i < req->n_ops; i++) {
		const struct store_op *op = &req->ops[i];

		ok = op->status != KV_OK || add(&seen, op->key, op->version,
						op->kind == STORE_OP_DELETE);
	}
	sort(&seen);
	if (!merge(r, &seen, false) || !ok) {
		relist_moved(r); /* the next listing finds the rest */
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].status != KV_OK) {
			continue;
		}
		if (r->origin.index == before) { /* the table lacked the keys */
			r->origin.index = next_index(r);
		}
		req->ops[i].index = r->origin.index;
	}
	req->origin = r->origin;
}

/* ---- listings ---- */

void relist_plan(struct relist *r)
{
	struct sched *sched = r->st->sched;
	uint64_t now = sched_now(sched);
	uint64_t due = r->dirty ? KV_MIN(r->quiet_ms, r->overdue_ms) : now;
	bool watched = !list_empty(&r->watches);

	sched_timer_stop(&r->timer);
	if (r->listing.busy || (!watched && list_empty(&r->scans))) {
		return;
	}
	if (!r->dirty && r->asked <= r->ended) {
		if (r->be.rescan_ms > 0) {
			sched_timer_start(sched, &r->timer, r->be.rescan_ms);
		}
	} else if (due > now) {
		sched_timer_start(sched, &r->timer, due - now);
	} else {
		r->begun++;
		r->dirty = false;
		r->listing.busy = true;
		r->listing.watched = watched;
		r->listing.wanted = r->wanted;
		worker_submit(r->worker, &r->listing.job);
	}
}

uint64_t relist_ask(struct relist *r)
{
	return r->asked = r->begun + 1;
}

static void on_timer(struct sched_timer *timer)
{
	struct relist *r = kv_container_of(timer, struct relist, timer);

	(void)relist_ask(r);
	relist_plan(r);
}

void relist_moved(struct relist *r)
{
	uint64_t now = sched_now(r->st->sched);

	r->dirty = true;
	r->quiet_ms = now + r->be.quiet_ms;
	if (r->overdue_ms == 0) {
		r->overdue_ms = now + r->be.patience_ms;
	}
	relist_plan(r);
}

static void list_work(struct worker_job *job)
{
	struct relist *r = kv_container_of(job, struct relist, listing.job);
	struct listing_job *j = &r->listing;

	kv_err_clear(&j->err);
	j->err.status = r->be.list(r->st, &j->found, j->watched, &j->err);
	sort(&j->found);
}

static void wake(struct relist *r, struct list *waiters)
{
	for (struct list *l = waiters->next, *next; l != waiters; l = next) {
		struct waiter *w = kv_container_of(l, struct waiter, link);

		next = l->next;
		if (w->listing <= r->ended) {
			w->listed(w, &r->listing.err);
		}
	}
}

static void list_done(struct worker_job *job)
{
	struct relist *r = kv_container_of(job, struct relist, listing.job);
	struct listing_job *j = &r->listing;
	uint64_t now = sched_now(r->st->sched);

	if (r->dirty && now < r->overdue_ms) { /* it may show half a change */
		clear(&j->found);
		j->busy = false;
		relist_plan(r);
		return;
	}
	r->overdue_ms = r->dirty ? now + r->be.patience_ms : 0;
	r->ended = r->begun;
	if (j->err.status != KV_OK) {
		clear(&j->found);
	} else if (!merge(r, &j->found, true)) {
		(void)no_memory(&j->err);
	} else {
		drop_old_deletes(r);
		r->listed = r->origin.index =
		    KV_MAX(r->origin.index, j->wanted);
		r->floor = r->floor == 0 ? r->listed : r->floor;
	}
	wake(r, &r->scans);
	wake(r, &r->watches);
	j->busy = false;
	relist_plan(r);
}

/* ---- reading values ---- */

void relist_free_read(struct read *rd)
{
	list_remove(&rd->wait.link);
	store_page_free(rd->page);
	kv_free(rd);
}

static struct store_scan *scan_of(const struct read *rd)
{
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
	struct relist_listing seen = {0};

	for (size_t i = 0; rd->err.status == KV_OK && i < rd->page->n; i++) {
		const struct store_pair *p = &rd->page->pairs[i];
		const struct entry *e = relist_find(&r->table, p->key);
		bool same = p->gone ? e == NULL || e->gone || is_unreadable(e)
				    : e != NULL && store_version_eq(e->version,
								    p->version);

		/* A watch marks its deletes as `bare`: they were not read. */
		if (!same && !p->unreadable && !p->bare &&
		    !add(&seen, p->key, p->version, p->gone)) {
			(void)no_memory(&rd->err);
		}
	}
	sort(&seen);
	if (!merge(r, &seen, false)) {
		return no_memory(&rd->err);
	}
	for (size_t i = 0; i < rd->page->n; i++) {
		struct store_pair *p = &rd->page->pairs[i];
		const struct entry *e = relist_find(&r->table, p->key);

		p->index = e == NULL || e->gone ? 0 : e->index;
	}
	return rd->err.status;
}

/* ---- scans ---- */

static void serve_scan(struct read *rd);

static void scan_done(struct worker_job *job)
{
	struct read *rd = kv_container_of(job, struct read, job);
	struct store_page *page = rd->page;
	size_t n = 0;

	if (rd->req == NULL) {
		relist_free_read(rd);
		return;
	}
	if (relist_learn(rd) != KV_OK) {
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

/* Takes the page of a directory from the table. */
static void serve_scan(struct read *rd)
{
	struct relist *r = rd->r;
	const struct relist_listing *t = &r->table;
	const struct store_scan *req = scan_of(rd);
	struct store_page *page = rd->page;
	size_t limit = req->limit == 0 ? PAGE_KEYS : req->limit, bytes = 0;
	size_t i =
	    seek(t->at, t->n,
		 slice_cmp(req->after, req->dir) > 0 ? req->after : req->dir);

	list_remove(&rd->wait.link);
	r->paged_ms = sched_now(r->st->sched);
	page->at = r->origin.index;
	page->more = false;
	page->left = 0;
	for (; !req->origin_only && i < t->n && (req->count || !page->more) &&
	       slice_starts(key_of(t->at[i]), req->dir);
	     i++) {
		const struct entry *e = t->at[i];
		struct slice key = key_of(e);
		struct store_pair *p;

		if (e->gone || slice_eq(key, req->after) ||
		    store_is_prefix_key(key) || !slice_below(key, req->dir)) {
			continue;
		}
		bytes += key.n;
		if (page->n == limit ||
		    (page->n > 0 && bytes > rd->max_bytes)) {
			page->more = true;
			page->left += req->count;
			continue;
		}
		if ((p = relist_add_pair(rd, key)) == NULL) {
			(void)no_memory(&rd->err);
			end_read(rd, &rd->err);
			return;
		}
		p->index = e->index;
		p->version = e->version;
		p->unreadable = is_unreadable(e);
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
	if (req->after.n > 0 && r->floor != 0 &&
	    sched_now(st->sched) - r->paged_ms < PAGE_GAP_MS) {
		rd->wait.listing = r->ended;
	} else if (req->origin_only && !list_empty(&r->watches) && !r->dirty &&
		   (r->listing.busy || r->listing.err.status == KV_OK)) {
		/* The backend would have reported a change. */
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

struct relist *relist_open(struct store *st, struct worker *worker,
			   const struct relist_backend *backend)
{
	struct relist *r = kv_malloc(sizeof *r);

	if (r == NULL) {
		return NULL;
	}
	*r = (struct relist){
	    .st = st,
	    .worker = worker,
	    .be = *backend,
	    .origin = {.epoch = 1, .run = sched_random(st->sched) >> 2 | 1},
	    .timer.fire = on_timer,
	    .listing.job = {.work = list_work, .done = list_done}};
	r->origin.index = next_index(r);
	memcpy(r->origin.identity, backend->identity, STORE_IDENTITY_MAX);
	list_init(&r->scans);
	list_init(&r->watches);
	st->caps.told_deletes = st->caps.resumable = false;
	st->caps.sorted_keys = st->caps.names_tell_versions = true;
	st->caps.watch_reads_all = st->caps.local_indexes = true;
	st->caps.scan_page = PAGE_KEYS;
	return r;
}

void relist_free(struct relist *r)
{
	if (r != NULL) {
		sched_timer_stop(&r->timer);
		clear(&r->table);
		kv_free(r);
	}
}
