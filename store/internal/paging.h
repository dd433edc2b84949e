/* paging.h: says whether and where the scan of a directory continues. The
 * caller sends each request itself, since it decides when to read the next page
 * and how to cancel it. */
#ifndef KV_PAGING_H
#define KV_PAGING_H

#include "store/store.h"

static inline bool paging_has_next(const struct store_page *page)
{
	return page->more && page->n > 0;
}

/* Returns store_scan.after for the page that follows `page`, or for the first
 * page if `page` is NULL. The key points into `page`. */
static inline struct slice paging_after(const struct store_page *page)
{
	if (page == NULL) {
		return (struct slice){0};
	}
	PRE(page->n > 0);
	return page->pairs[page->n - 1].key;
}

/* Like paging_after(), for a caller that frees the page first. Resets `arena`
 * and copies the key into it. */
static inline struct slice paging_copy_after(const struct store_page *page,
					     struct arena *arena)
{
	arena_reset(arena);
	return slice_dup(arena, paging_after(page));
}

#endif /* KV_PAGING_H */
