/* read.h: finds out what a name in the folder is, and reads files. A link is
 * followed only to another place in the folder. For the worker. */
#ifndef KV_DIR_READ_H
#define KV_DIR_READ_H

#include "store/dir/folder.h"
#include "store/store.h"

#define READ_MAX_VALUE ((size_t)64 << 20)

/* A name in the folder; if it is a link, what that leads to. */
struct entry {
	enum {
		ENTRY_MISSING,
		ENTRY_FILE,
		ENTRY_FOLDER,
		ENTRY_UNREADABLE, /* it stays so until somebody changes it */
		ENTRY_FAILED	  /* by an error that may pass */
	} kind;
	int errnum;	 /* ENTRY_FAILED */
	const char *why; /* ENTRY_UNREADABLE */
	struct stat sb;
	bool is_link;
	bool behind_link; /* it is, or is in, a folder that a link leads to */
	char path[PATH_MAX];
};

/* Looks at `name` in an open folder. On entry, e->path is that folder's path,
 * and e->behind_link is set as it was for that folder. */
void entry_look(const struct folder *f, int at, const char *name,
		struct entry *e);
/* Opens an ENTRY_FOLDER. `at` is as for entry_look(). -1: e->kind says why. */
int entry_open(const struct folder *f, int at, struct entry *e);
/* Reads an ENTRY_FILE into the arena, and updates e->sb. False: e->kind says
 * why not. */
bool entry_read(const struct folder *f, int at, struct entry *e,
		struct arena *a, struct slice *value);

/* A file's version is made of its modification time and its content. So it
 * changes with every edit, whatever the clock says, and outlasts a rename. */
struct store_version read_version(const struct stat *sb, struct slice value);

/* Reads the key with this path: see relist_backend.read. */
int read_key(struct folder *f, const char *path, struct store_pair *pair,
	     struct arena *a, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_DIR_READ_H */
