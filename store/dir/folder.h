/* folder.h: opens what is inside the store's folder, and nothing else.
 *
 * The folder's own path may lead through links. It is resolved anew for each
 * job, so that it can be swapped. Everything below it is opened from its
 * descriptor, one name at a time, with O_NOFOLLOW. Paths here are relative to
 * the folder and have no links; "" is the folder itself.
 *
 * These functions block: call them on the worker.
 */
#ifndef KV_DIR_FOLDER_H
#define KV_DIR_FOLDER_H

#include <sys/stat.h>

#include "store/base/status.h"
#include "store/dir/excluded.h"

struct busy;
struct ignored;

struct folder {
	char *path;  /* absolute; may lead through links */
	mode_t mode; /* of the files that we write */
	bool create; /* it is a target: create it, and tidy it up */
	struct shape shape;
	struct excluded excluded;
	struct busy *busy;
	struct ignored *ignored;
	/* The URI has `mode`, so it also applies to files that we replace. */
	bool mode_is_given;
	/* Set by folder_enter(): */
	int fd;		     /* or -1 */
	char real[PATH_MAX]; /* `path` without links, and with a '/' at the end
			      */
};

/* Opens the folder that the path leads to now. It stays open until the next
 * call, or folder_leave(). KV_NOT_REACHABLE: it is missing. */
int folder_enter(struct folder *f, struct kv_err *err) KV_MUSTCHECK;
void folder_leave(struct folder *f);
/* Has the path stopped leading to the folder that is open? */
bool folder_swapped(const struct folder *f);

/* Does this errno value prove that a name is absent? Any other error says
 * nothing about the name. */
bool folder_is_absent(int errnum);
/* Sets *type to the file type of a name, or to 0 if it is absent. A link is not
 * followed. False: it is not known; see errno. */
bool folder_type_of(int at, const char *name, mode_t *type) KV_MUSTCHECK;

/* Like openat() for a folder that is not a link. */
int folder_open_at(int at, const char *name);
/* Opens the folder that the first n bytes of `path` name, with or without a '/'
 * at the end. -1: see errno. */
int folder_open(const struct folder *f, const char *path, size_t n);

/* The length of what comes before the last name in the first n bytes of a path:
 * 0, or up to and including a '/'. */
size_t folder_part(const char *path, size_t n);

/* Creates a folder, marks it as ours, and opens it. -1: see errno. */
int folder_make(const struct folder *f, int at, const char *name);
/* Removes a folder if it is ours and empty. If the name is then free, the value
 * beside it takes the name back. `emptied`: we have just deleted from it, which
 * is enough where folders cannot be marked. True: something has changed. */
bool folder_prune(int at, const char *name, bool emptied);
/* Renames a file unless `to` exists. -1: see errno. */
int folder_rename_new(int from_at, const char *from, int to_at, const char *to);

/* Keeps other kvmirror processes from writing. False: one has been writing for
 * all of wait_ms. */
bool folder_lock(const struct folder *f, unsigned wait_ms);
void folder_unlock(const struct folder *f);

/* Sets err from an errno value, and returns its status. */
int folder_fail(const struct folder *f, const char *what, const char *path,
		int errnum, struct kv_err *err);

#endif /* KV_DIR_FOLDER_H */
