/* mark_listing.c: brings the copy of a directory of marks up to date.
 *
 *   is the copy still current? --yes--> cb
 *        `--no, or there is none--> scan all pages --> cb
 */
#include "agent/write/marks/mark_listing.h"

#include "agent/write/marks/mark_format.h"
#include "store/internal/paging.h"

/* Only a scan shows a change of rights; see revalidate.h. */
#define RESCAN_MS 600000

static uint64_t now_ms(const struct mark_listing *l)
{
	return sched_now(store_sched(l->store));
}

void mark_listing_clear(struct mark_listing *l)
{
	PRE(l->request == NULL);
	arena_free(&l->arena);
	kv_free(l->marks);
	l->marks = NULL;
	l->n = l->cap = 0;
	l->known = (struct store_listing){0};
}

/* ---- the scan ---- */

static void add_pair(struct mark_listing *l, const struct store_pair *pair)
{
	struct stored_mark *m;

	if (l->n == l->cap) {
		l->cap = 2 * l->cap + 4;
		l->marks = kv_realloc(l->marks, l->cap * sizeof *l->marks);
	}
	m = &l->marks[l->n++];
	*m = (struct stored_mark){.key = slice_dup(&l->arena, pair->key),
				  .value = slice_dup(&l->arena, pair->value),
				  .version = pair->version};
	mark_summarize(m, l->kind, &l->arena);
	l->known.newest = KV_MAX(l->known.newest, pair->index);
}

static void take_page(struct mark_listing *l, const struct store_page *page)
{
	l->origin = page->origin;
	l->known.at = KV_MIN(l->known.at, page->at);
	l->known.epoch = KV_MIN(l->known.epoch, page->origin.epoch);
	for (size_t i = 0; i < page->n; i++) {
		if (page->pairs[i].unreadable) {
			l->denied = true;
		} else {
			add_pair(l, &page->pairs[i]);
		}
	}
}

static void end_scan(struct mark_listing *l)
{
	if (l->err.status == KV_OK && !l->denied && l->n > 0) {
		struct slice *keys =
		    arena_alloc(&l->arena, l->n * sizeof *keys);

		for (size_t i = 0; i < l->n; i++) {
			keys[i] = l->marks[i].key;
		}
		l->known.keys = keys;
		l->known.n = l->n;
	}
	l->cb(l);
}

static void read_page(struct mark_listing *l, struct slice after);

static void page_cb(struct store_scan *scan)
{
	struct mark_listing *l =
	    kv_container_of(scan, struct mark_listing, scan);
	struct slice after = {0};

	l->request = NULL;
	if (scan->err.status == KV_DENIED) {
		l->denied = true;
	} else if (scan->page == NULL) {
		l->err = scan->err;
	} else {
		take_page(l, scan->page);
		if (paging_has_next(scan->page)) {
			after = slice_dup(&l->arena, paging_after(scan->page));
		}
		store_page_free(scan->page);
	}
	if (after.n > 0) {
		read_page(l, after);
	} else {
		end_scan(l);
	}
}

static void read_page(struct mark_listing *l, struct slice after)
{
	l->scan = (struct store_scan){
	    .dir = slice_str(l->dir), .after = after, .cb = page_cb};
	if (l->canceled) {
		(void)kv_fail(&l->err, KV_CANCELED, "canceled");
		end_scan(l);
	} else if (store_scan(l->store, &l->scan) == KV_OK) {
		l->request = &l->scan.req;
	} else {
		l->err = l->scan.err;
		end_scan(l);
	}
}

static void begin_scan(struct mark_listing *l)
{
	mark_listing_clear(l);
	l->known = (struct store_listing){
	    .dir = slice_str(l->dir), .at = UINT64_MAX, .epoch = UINT64_MAX};
	l->scanned_ms = now_ms(l);
	read_page(l, slice_of(NULL, 0));
}

/* ---- the refresh ---- */

static void revalidated_cb(struct store_revalidate *req)
{
	struct mark_listing *l =
	    kv_container_of(req, struct mark_listing, revalidate);
	int status = req->err.status;

	l->request = NULL;
	if (req->is_current) {
		l->origin = req->origin;
		l->cb(l);
	} else if (status == KV_NOT_REACHABLE || status == KV_TIMED_OUT) {
		/* A scan would only wait as long again. */
		mark_listing_clear(l);
		l->err = req->err;
		l->cb(l);
	} else {
		begin_scan(l);
	}
}

void mark_listing_refresh(struct mark_listing *l)
{
	bool has_copy = l->known.n > 0 && now_ms(l) - l->scanned_ms < RESCAN_MS;

	PRE(l->request == NULL);
	kv_err_clear(&l->err);
	l->denied = l->canceled = false;
	l->origin = (struct store_origin){0};
	l->revalidate = (struct store_revalidate){.listing = &l->known,
						  .cb = revalidated_cb};
	if (has_copy && store_revalidate(l->store, &l->revalidate) == KV_OK) {
		l->request = &l->revalidate.req;
	} else {
		begin_scan(l);
	}
}

void mark_listing_cancel(struct mark_listing *l)
{
	if (l->request != NULL) {
		l->canceled = true;
		store_cancel(l->request);
	}
}
