/* excluded_files.h: applies `exclude` to the names of a folder's stripped and
 * expanded files. The files that git ignores count as excluded too.
 *
 * The source does not list the keys of such files (store/internal/files.h), so
 * nothing can copy them. The functions here keep them from counting as deleted.
 */
#ifndef KV_EXCLUDED_FILES_H
#define KV_EXCLUDED_FILES_H

#include "agent/rules/findings.h"
#include "agent/rules/pattern_use.h"
#include "store/base/slice_map.h"
#include "store/internal/files.h"

/* Can the route exclude files of this source? */
bool excluded_files_apply(const struct conf_route *conf,
			  const struct store *source);
/* Call this before the source is read. No other route may use the store. */
void excluded_files_hide(const struct conf_route *conf, struct store *source);

/* Does the change only show that its key has moved into an excluded file? */
bool excluded_files_took(const struct store *source,
			 const struct store_change *c);

/* Notes which patterns have matched a file, and counts those files' keys in
 * `excluded`. Those that only git leaves out are counted in `ignored`. */
void excluded_files_count(const struct store *source,
			  struct pattern_use *patterns,
			  struct finding *excluded, struct finding *ignored);

/* The target's keys that belong to excluded files. Zero-fill it before use. */
struct excluded_copies {
	struct slice_map by_file;
};

void excluded_copies_add(struct excluded_copies *c, const char *file,
			 struct slice key);
void excluded_copies_warn(const struct excluded_copies *c,
			  const struct conf_route *conf);
void excluded_copies_free(struct excluded_copies *c);

#endif /* KV_EXCLUDED_FILES_H */
