/* page_dropped.h: how a backend fills store_page.dropped. */
#ifndef KV_PAGE_DROPPED_H
#define KV_PAGE_DROPPED_H

#include "store/store.h"

/* Appends a copy of the entry to the page's list. False: memory is out. */
static inline bool store_page_drop(struct store_page *page,
				   struct store_dropped entry)
{
	struct store_dropped *d = arena_alloc(&page->arena, sizeof *d);

	entry.key = slice_dup(&page->arena, entry.key);
	entry.next = NULL;
	if (d == NULL || entry.key.p == NULL) {
		return false;
	}
	*d = entry;
	*(page->dropped == NULL ? &page->dropped : &page->dropped_last->next) =
	    d;
	page->dropped_last = d;
	return true;
}

#endif /* KV_PAGE_DROPPED_H */
