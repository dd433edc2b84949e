/* notice.h: calls relist_moved() when something in the folder may have changed.
 *
 * inotify reports changes in each folder that a listing has passed. What it
 * cannot report is checked four times a second: whether the path leads to
 * another folder now, and whether it is time to list a folder that inotify does
 * not cover.
 */
#ifndef KV_DIR_NOTICE_H
#define KV_DIR_NOTICE_H

#include <uv.h>

#include "store/dir/folder.h"
#include "store/relist.h"

/* Fill it with zeros, and set the first four members. */
struct dir_notice {
	struct sched *sched;
	struct worker *worker;
	struct relist *relist;
	const struct folder *folder;

	bool on;
	int fd; /* of inotify, or -1 */
	uv_poll_t poll;
	struct sched_timer timer;
	struct worker_job check;
	bool moved; /* the result of `check` */
	void (*closed)(struct dir_notice *n);

	/* About the latest listing; for the worker only. */
	struct stat listed; /* the folder */
	uint64_t began_ms, ended_ms;
	bool deaf; /* inotify does not cover all of it */
};

/* Call this before the first watch. Later calls do nothing. */
void dir_notice_start(struct dir_notice *n);
/* Ends it, and then calls `closed`. Close the worker afterwards, and when that
 * has ended, call dir_notice_free(). */
void dir_notice_close(struct dir_notice *n,
		      void (*closed)(struct dir_notice *n));
void dir_notice_free(struct dir_notice *n);

/* For a listing, on the worker: it begins, is about to read the folder that the
 * first `length` bytes of `path` name, and has ended. */
void dir_notice_begin(struct dir_notice *n);
void dir_notice_add(struct dir_notice *n, const char *path, size_t length);
void dir_notice_end(struct dir_notice *n);

#endif /* KV_DIR_NOTICE_H */
