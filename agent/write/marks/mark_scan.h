/* mark_scan.h: reads all of a store's primary marks, or all of its notices.
 *
 * The routes of a process share these reads. A scan is answered by the next
 * request that is sent, never by one that is under way, so it sees every mark
 * that was written before it began. Time periodic scans with
 * store_poll_delay(), so that they coincide. */
#ifndef KV_MARK_SCAN_H
#define KV_MARK_SCAN_H

#include "agent/rules/switch/mark.h"

/* The directory of one kind in one store. */
struct mark_dir;

/* Finds it in the process's list `all`, or adds it. `store` was opened with
 * marks_uri(); keep it open until mark_dir_put(). `meta` may be NULL. */
struct mark_dir *mark_dir_get(struct list *all, struct store *store,
			      const char *meta, enum mark_kind kind);
/* The caller's scans must have ended. NULL is allowed. */
void mark_dir_put(struct mark_dir *d);

/* A key of such a directory. */
struct stored_mark {
	struct slice key, value;
	struct store_version version;
	/* From the value, so that routes of other trees need not parse it. They
	 * are empty and 0 if it is not understood. */
	struct slice prefix;
	uint64_t generation;
};

/* Zero it, and set the members marked [in]. */
struct mark_scan {
	struct mark_dir *dir; /* [in] */
	/* [in] Called for each key that may be read. */
	void (*each)(struct mark_scan *s, const struct stored_mark *stored);
	void (*cb)(struct mark_scan *s); /* [in] always called, later */
	void *data;			 /* [in] */
	enum mark_kind kind;		 /* of `dir` */
	struct kv_err err;		 /* KV_DENIED is no error here */
	bool denied;			 /* some or all keys may not be read */
	bool busy;
	struct store_origin origin; /* of the last answer */

	/* private */
	struct list link;
	struct sched_task canceled;
};

void mark_scan_start(struct mark_scan *s);
void mark_scan_cancel(struct mark_scan *s);

/* The meta prefix that the setting stands for. */
const char *mark_meta(const char *setting);
/* Its last segment, with the slash. Keys of the marks' store begin so. */
const char *mark_meta_leaf(const char *setting);
/* The directory of one kind, below the meta prefix. */
const char *mark_directory(enum mark_kind kind);

#endif /* KV_MARK_SCAN_H */
