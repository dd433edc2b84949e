/* mark_scan.h: reads all of a store's primary marks, or all of its notices. */
#ifndef KV_MARK_SCAN_H
#define KV_MARK_SCAN_H

#include "agent/rules/switch/mark.h"

/* Zero it, and set the members marked [in]. */
struct mark_scan {
	struct store *store; /* [in] opened with marks_uri() */
	const char
	    *meta; /* [in] meta_prefix, or NULL; used only at the start */
	enum mark_kind kind; /* [in] */
	/* [in] Called for each key that may be read. */
	void (*each)(struct mark_scan *s, const struct store_pair *pair);
	void (*cb)(struct mark_scan *s); /* [in] */
	void *data;			 /* [in] */
	struct kv_err err;		 /* KV_DENIED is no error here */
	bool denied;			 /* some or all keys may not be read */
	bool busy;
	struct store_origin origin; /* of the last page */

	/* private */
	bool canceled;
	char dir[MARK_KEY_MAX];
	struct store_scan scan;
	struct store_page *last;
};

/* False: `cb` is not called, and `err` says why. */
bool mark_scan_start(struct mark_scan *s) KV_MUSTCHECK;
void mark_scan_cancel(struct mark_scan *s);

/* The meta prefix that the setting stands for. */
const char *mark_meta(const char *setting);
/* Its last segment, with the slash. Keys of the marks' store begin so. */
const char *mark_meta_leaf(const char *setting);
/* The directory of one kind, below the meta prefix. */
const char *mark_directory(enum mark_kind kind);

#endif /* KV_MARK_SCAN_H */
