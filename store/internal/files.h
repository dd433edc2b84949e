/* files.h: excludes whole files from a folder: by patterns if it has `strip` or
 * `expand`, and those that git ignores if it is opened with STORE_AS_SOURCE.
 *
 * The key /secrets/db/password does not show that it comes from secrets.yml, so
 * only the store can apply a pattern to that name. Scans and watches then leave
 * out the file's keys, and a read by name finds them unreadable. */
#ifndef KV_STORE_FILES_H
#define KV_STORE_FILES_H

#include "store/store.h"

struct store_globs {
	char *const *globs;
	size_t n;
	/* Called on any thread. `path` is relative to the store's prefix, as in
	 * /a/b.yml. If the prefix leads into the file, it is ../b.yml. */
	bool (*match)(const char *glob, struct slice path);
};

enum store_which_files {
	STORE_FILES_LISTED, /* those of the last listing */
	/* Also missing files that could have the key. A pattern such as *.json
	 * does not count for them, because any key could be in such a file. */
	STORE_FILES_POSSIBLE,
	STORE_FILES_IGNORABLE /* also such files that git would ignore */
};

enum store_exclusion {
	STORE_NOT_EXCLUDED,
	STORE_EXCLUDED_BY_PATTERN, /* whether or not git ignores the file */
	STORE_EXCLUDED_BY_GIT
};

struct store_files_visitor {
	void (*glob)(void *ctx, const char *glob); /* one that matches a file */
	/* An ignored folder is one key, with a slash at the end. */
	void (*key)(void *ctx, struct slice key, enum store_exclusion by);
	void *ctx;
};

/* Is it a folder to whose files patterns apply? This also works on an object
 * from store_name(). */
bool store_drops_extensions(const struct store *st);

/* Call it once, before the first request. The patterns are copied. False:
 * memory is out. */
bool store_exclude_files(struct store *st,
			 struct store_globs globs) KV_MUSTCHECK;

/* Does the key belong to an excluded file? Then this prints the file's path. */
enum store_exclusion store_find_excluded_file(const struct store *st,
					      struct slice key,
					      enum store_which_files which,
					      char path[SLICE_PRINT_MAX]);

/* Reports the patterns and the keys of the last listing's excluded files. */
void store_visit_excluded_files(const struct store *st,
				struct store_files_visitor visitor);

#endif /* KV_STORE_FILES_H */
