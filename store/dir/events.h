/* events.h: what inotify has reported since the last listing. For the worker.
 * Paths are as in folder.h. */
#ifndef KV_DIR_EVENTS_H
#define KV_DIR_EVENTS_H

#include "store/base/slice_map.h"
#include "store/dir/folder.h"

/* Fill it with zeros, and set `fd` to -1. */
struct dir_events {
	int fd; /* of inotify, or -1 */
	/* The paths that have changed, unless `has_gaps` is set. */
	struct slice_map touched;
	bool has_gaps;
	bool
	    has_news; /* something has changed; cleared by whoever reports it */
	bool is_deaf; /* inotify does not cover the whole folder */

	struct slice_map folders; /* by watch descriptor */
	struct slice_map
	    writers;	     /* the paths that were opened and not closed */
	uint64_t generation; /* counts the whole listings */
};

/* Takes the events that are waiting. */
void dir_events_read(struct dir_events *ev);
/* Was this file created or written to, and not closed since? */
bool dir_events_show_writer(struct dir_events *ev, const char *path,
			    const struct stat *sb);

/* A listing is about to read the folder that the first `length` bytes of `path`
 * name. */
void dir_events_watch(struct dir_events *ev, const struct folder *f,
		      const char *path, size_t length);
/* These enclose a whole listing. The second stops watching the folders that it
 * has not passed. */
void dir_events_begin(struct dir_events *ev, const struct folder *f);
void dir_events_end(struct dir_events *ev);

/* Does not close `fd`. */
void dir_events_free(struct dir_events *ev);

#endif /* KV_DIR_EVENTS_H */
