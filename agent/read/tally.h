/* tally.h: counts the keys in the pages of a scan, and how many there are in
 * all. */
#ifndef KV_TALLY_H
#define KV_TALLY_H

#include "store/store.h"

struct scan_tally {
	uint64_t came;
	uint64_t total; /* about; 0: not known */
};

static inline void tally_add(struct scan_tally *t,
			     const struct store_page *page)
{
	t->came += page->n;
	if (!page->more) {
		t->total = t->came;
	} else if (page->left > 0) {
		t->total = t->came + page->left;
	}
}

#endif /* KV_TALLY_H */
