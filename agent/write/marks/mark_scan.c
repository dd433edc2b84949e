/* mark_scan.c: pages through one directory of marks or notices. */
#include "agent/write/marks/mark_scan.h"

#include <stdio.h>

#include "store/extra/paging.h"

const char *mark_meta(const char *setting)
{
	return setting == NULL ? CONF_META_DEFAULT : setting;
}

const char *mark_meta_leaf(const char *setting)
{
	return strrchr(mark_meta(setting), '/');
}

const char *mark_directory(enum mark_kind kind)
{
	return kind == MARK_PRIMARY ? "primary" : "notices";
}

static void take_page(struct mark_scan *s, const struct store_page *page)
{
	s->origin = page->origin;
	for (size_t i = 0; i < page->n; i++) {
		if (page->pairs[i].unreadable) {
			s->denied = true;
		} else {
			s->each(s, &page->pairs[i]);
		}
	}
}

static bool read_page(struct mark_scan *s, struct slice after);

static void page_cb(struct store_scan *scan)
{
	struct mark_scan *s = scan->data;
	struct store_page *page = scan->page;

	store_page_free(s->last);
	s->last = page; /* the next scan borrows its last key */
	s->busy = false;
	if (scan->err.status == KV_DENIED) {
		s->denied = true;
	} else if (page == NULL) {
		s->err = scan->err;
	} else {
		bool more = paging_has_next(page);

		take_page(s, page);
		if (more && s->canceled) {
			(void)kv_fail(&s->err, KV_CANCELED, "canceled");
		} else if (more && read_page(s, paging_after(page))) {
			return;
		}
	}
	store_page_free(s->last);
	s->last = NULL;
	s->cb(s);
}

static bool read_page(struct mark_scan *s, struct slice after)
{
	s->scan = (struct store_scan){
	    .dir = slice_str(s->dir), .after = after, .cb = page_cb, .data = s};
	s->busy = store_scan(s->store, &s->scan) == KV_OK;
	if (!s->busy) {
		s->err = s->scan.err;
	}
	return s->busy;
}

bool mark_scan_start(struct mark_scan *s)
{
	(void)snprintf(s->dir, sizeof s->dir, "%s/%s", mark_meta_leaf(s->meta),
		       mark_directory(s->kind));
	return read_page(s, slice_of(NULL, 0));
}

void mark_scan_cancel(struct mark_scan *s)
{
	if (s->busy) {
		s->canceled = true;
		store_cancel(&s->scan.req);
	}
}
