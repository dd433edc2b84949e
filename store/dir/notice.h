/* notice.h: calls relist_moved() when something in the folder may have changed.
 *
 * inotify reports changes in each folder that a listing has passed. What it
 * cannot report is checked four times a second: whether the path leads to
 * another folder now, whether git's own files have changed, and whether it is
 * time to list a folder that inotify does not cover.
 */
#ifndef KV_DIR_NOTICE_H
#define KV_DIR_NOTICE_H

#include <uv.h>

#include "store/dir/events.h"
#include "store/relist/extras.h"

/* Fill it with zeros, and set the first five members. */
struct dir_notice {
	struct sched *sched;
	struct worker *worker;
	struct relist *relist;
	const struct folder *folder;
	struct dir_events *events; /* for the worker */

	bool on;
	int fd; /* of inotify, or -1 */
	uv_poll_t poll;
	struct sched_timer timer;
	struct worker_job check;
	bool is_checking;
	bool moved; /* the result of `check` */
	void (*closed)(struct dir_notice *n);

	/* About the latest whole listing; for the worker only. */
	struct stat listed; /* the folder */
	uint64_t began_ms, ended_ms;
	bool has_asked; /* for the next one */
};

/* Call this before the first watch. Later calls do nothing. */
void dir_notice_start(struct dir_notice *n);
/* Ends it, and then calls `closed`. Close the worker afterwards, and when that
 * has ended, call dir_notice_free(). */
void dir_notice_close(struct dir_notice *n,
		      void (*closed)(struct dir_notice *n));
void dir_notice_free(struct dir_notice *n);

/* On the worker: a whole listing begins, and has ended. */
void dir_notice_begin(struct dir_notice *n);
void dir_notice_end(struct dir_notice *n);
/* On the worker: do the events show all changes since the last listing? */
bool dir_notice_knows_changes(const struct dir_notice *n);

#endif /* KV_DIR_NOTICE_H */
