/* busy.h: waits until other programs have finished changing a source: until a
 * file is closed, and until git has released its index. For the worker. */
#ifndef KV_DIR_BUSY_H
#define KV_DIR_BUSY_H

#include <stdatomic.h>

#include "store/dir/events.h"

/* Fill it with zeros, and set the first three members. */
struct busy {
	uint32_t wait_ms; /* the longest wait of a job; 0: check nothing */
	uint32_t quiet_ms;
	struct dir_events *events;

	atomic_bool is_closing; /* ends a wait; any thread may set it */
	bool has_waited;	/* cleared by the user */
	uint64_t deadline_ms;	/* 0 until the job first waits */
	struct slice_map locks; /* the paths at which git would lock an index */
	/* The files that have outlasted a wait. Later jobs do not wait for them
	 * again. */
	struct slice_map overdue;
};

void busy_begin_job(struct busy *b);
/* After a wait, gives the other program the quiet time to begin its next step.
 */
void busy_await_next_step(struct busy *b);
/* Waits until nobody has the file open for writing. False: somebody still has.
 */
bool busy_await_file(struct busy *b, int fd, const char *path,
		     const struct stat *sb);

/* Notes that the folder at `path` has a .git. False: memory is out. */
bool busy_add_repository(struct busy *b, const struct folder *f,
			 const char *path) KV_MUSTCHECK;
/* Forgets those, before a listing finds them again. */
void busy_forget_repositories(struct busy *b);
/* Waits until git is at work neither in those, nor in the repository that
 * contains the folder. KV_NOT_REACHABLE: it still is. */
int busy_await_git(struct busy *b, const struct folder *f,
		   struct kv_err *err) KV_MUSTCHECK;

void busy_free(struct busy *b);

#endif /* KV_DIR_BUSY_H */
