/* read.h: finds out what a name in the folder is, and reads files. A link is
 * followed only to another place in the folder. For the worker. */
#ifndef KV_DIR_READ_H
#define KV_DIR_READ_H

#include "store/dir/folder.h"
#include "store/store.h"

#define READ_MAX_VALUE ((size_t)64 << 20)

/* A name in the folder; if it is a link, what that leads to. */
struct dir_entry {
	enum {
		ENTRY_MISSING,
		ENTRY_FILE,
		ENTRY_FOLDER,
		ENTRY_UNREADABLE, /* it stays so until somebody changes it */
		ENTRY_FAILED	  /* by an error that may pass */
	} kind;
	int errnum;	     /* ENTRY_FAILED */
	const char *why;     /* ENTRY_UNREADABLE */
	bool does_not_parse; /* likewise: `why` is about the content */
	struct stat sb;
	bool is_link;
	bool behind_link; /* it is, or is in, a folder that a link leads to */
	bool is_ignored;  /* see ignored_look() */
	/* 0, or a read_stamp() at which the file was complete. While it has
	 * that one, a writer has changed nothing. */
	uint64_t complete_stamp;
	char path[PATH_MAX];
};

/* Looks at `name` in an open folder. On entry, e->path is that folder's path,
 * and e->behind_link is set as it was for that folder. */
void entry_look(const struct folder *f, int at, const char *name,
		struct dir_entry *e);
/* Makes a file or a folder ENTRY_UNREADABLE, unless `why` is NULL. */
void entry_refuse(struct dir_entry *e, const char *why);
/* Both are true for a link that leads nowhere. */
bool entry_may_be_file(const struct dir_entry *e);
bool entry_may_be_folder(const struct dir_entry *e);
/* Opens an ENTRY_FOLDER. `at` is as for entry_look(). -1: e->kind says why. */
int entry_open(const struct folder *f, int at, struct dir_entry *e);
/* Reads an ENTRY_FILE into the arena, and updates e->sb. False: e->kind says
 * why not. */
bool entry_read(const struct folder *f, int at, struct dir_entry *e,
		struct arena *a, struct slice *value);

/* A file's version is made of its modification time and its content. So it
 * changes with every edit, whatever the clock says, and outlasts a rename. */
struct store_version read_version(const struct stat *sb, struct slice value);

/* The version of a key inside an expanded file depends on its value alone. */
struct store_version read_expanded_version(struct slice value);
/* The part of a version that comes from the content. */
uint64_t read_digest(struct store_version version);

/* A number that changes when the file does. Nobody can set ctime back. */
uint64_t read_stamp(const struct stat *sb);
/* The time since its last change. */
int64_t read_age_ms(const struct stat *sb, const struct timespec *now);
/* Could the file still be edited within the same tick of its timestamps? Then
 * its stamp proves nothing. */
bool read_is_recent(const struct stat *sb, const struct timespec *now);

#endif /* KV_DIR_READ_H */
