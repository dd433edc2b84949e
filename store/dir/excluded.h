/* excluded.h: keeps track of the stripped and expanded files that a pattern
 * excludes, and of what git ignores. It implements store/internal/files.h.
 *
 * Such a file is still parsed: with app.yml beside an excluded app.json, only
 * the content shows which keys below /app are excluded. An ignored folder
 * is not listed, because it may be huge. */
#ifndef KV_DIR_EXCLUDED_H
#define KV_DIR_EXCLUDED_H

#include "store/base/slice_map.h"
#include "store/dir/shape.h"
#include "store/internal/files.h"

struct folder;
struct found_file;
struct unwritten;

struct excluded {
	const struct store *st;
	const struct folder *f; /* the loop uses only its path and shape */
	struct store_globs patterns;
	struct arena arena; /* for the patterns */
	/* Both map a file's stored key, with its extension, to its keys. */
	struct slice_map listed;    /* for listings, on the worker */
	struct slice_map published; /* a copy for the loop */
	bool has_news;		    /* the copy is out of date */
};

void excluded_init(struct excluded *x, const struct store *st,
		   const struct folder *f);
void excluded_free(struct excluded *x);

/* The calls of files.h. */
bool excluded_set_globs(struct excluded *x,
			struct store_globs patterns) KV_MUSTCHECK;
enum store_exclusion excluded_find(const struct excluded *x,
				   struct unwritten *unwritten,
				   struct slice key,
				   enum store_which_files which,
				   char path[SLICE_PRINT_MAX]);
void excluded_visit(const struct excluded *x,
		    struct store_files_visitor visitor);

/* Is the file excluded that has this stored key and extension? */
bool excluded_matches(const struct excluded *x, struct slice top,
		      const struct extension *extension);

/* Replaces the files at and below the stored keys `parts`, or all of them if
 * that is NULL, with the list `files`. False: memory is out. */
bool excluded_update(struct excluded *x, const struct slice_map *parts,
		     const struct found_file *files) KV_MUSTCHECK;

/* Call this on the loop, between two listings. False: memory is out. */
bool excluded_publish(struct excluded *x) KV_MUSTCHECK;

#endif /* KV_DIR_EXCLUDED_H */
