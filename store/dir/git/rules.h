/* rules.h: the patterns of one .gitignore or exclude file, as libgit2 parses
 * and matches them. For the worker.
 *
 * libgit2 is not asked about the working copy as a whole, because its answers
 * differ from git's. It lets a negation take a file out of an ignored folder,
 * drops a negation of another file's pattern, follows a .gitignore that is a
 * link, and takes a link to a folder for a folder. */
#ifndef KV_DIR_RULES_H
#define KV_DIR_RULES_H

#include "store/base/slice.h"

struct git_repository;

/* All zeros: no patterns. */
struct ignore_rules {
	/* libgit2 only answers yes or no. So the patterns are held twice, after
	 * a first one that matches everything. */
	struct git_repository *else_kept;
	struct git_repository *else_ignored; /* NULL without a negation */
	bool folds_case;
	char *why_unknown; /* the file cannot be read; or NULL */
};

enum ignore_verdict {
	IGNORE_NO_MATCH,
	IGNORE_YES,
	IGNORE_NO,	/* the last pattern that matches is a negation */
	IGNORE_UNKNOWN, /* see why_unknown */
	IGNORE_NO_MEMORY
};

/* These two fill in rules that have no patterns yet; set folds_case first.
 * False: memory is out. */
bool ignore_rules_parse(struct ignore_rules *r, struct slice text) KV_MUSTCHECK;
bool ignore_rules_set_unknown(struct ignore_rules *r, const char *path,
			      const char *why) KV_MUSTCHECK;

/* `path` is relative to the folder that the patterns apply to. A folder's path
 * has a '/' at the end. The folders above it are not considered. */
enum ignore_verdict ignore_rules_match(const struct ignore_rules *r,
				       const char *path);

void ignore_rules_free(struct ignore_rules *r);

#endif /* KV_DIR_RULES_H */
