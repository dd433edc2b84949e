/* ignored.h: finds out which names in the folder git ignores and does not
 * track, as `git ls-files --others --ignored --exclude-standard` lists them.
 * For the worker.
 *
 * Each name belongs to the nearest working copy above it, so a submodule has
 * its own patterns. If the folder with the store's keys is itself ignored, its
 * working copy has no say in it.
 *
 * .gitignore files are read anew in each job. So a value is read under patterns
 * that are newer than the listing that found its file. */
#ifndef KV_DIR_IGNORED_H
#define KV_DIR_IGNORED_H

#include "store/dir/read.h"
#include "store/dir/repository.h"

/* All zeros: nothing is ignored. */
struct ignored {
	const struct folder *f;
	struct slice prefix;
	struct repositories repositories;
	bool missed_change; /* they were reopened since the last whole walk */
	/* For one job: */
	char own[2 * PATH_MAX];	  /* the folder with the store's keys */
	struct slice_map folders; /* by absolute path */
	struct kv_err failure;
};

void ignored_init(struct ignored *ig, const struct folder *f,
		  struct slice prefix);
void ignored_free(struct ignored *ig);

/* Begins a walk or a series of reads, after folder_enter(). */
void ignored_begin(struct ignored *ig, bool is_whole_walk);
/* Like entry_look(), but also sets e->is_ignored. On entry, that is set as it
 * was for the folder. A link is also ignored if what it leads to is. A file
 * with a merge conflict, and a submodule that is not checked out, are
 * unreadable. */
void ignored_look(const struct folder *f, int at, const char *name,
		  struct dir_entry *e);
/* Is a file with this path in the folder ignored? It need not exist. */
bool ignored_has_path(struct ignored *ig, const char *below);
/* Returns the job's error, if git could not be asked. Since then, every name
 * has counted as ignored. */
int ignored_failure(const struct ignored *ig, struct kv_err *err) KV_MUSTCHECK;

/* May other names be ignored than in the last whole walk, without an event from
 * inotify? */
bool ignored_has_changed(const struct ignored *ig);

#endif /* KV_DIR_IGNORED_H */
