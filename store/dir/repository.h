/* repository.h: what a repository says about its working copy: which files it
 * tracks, and which patterns apply besides those of .gitignore files. For the
 * worker.
 *
 * A repository of any owner is read. Nothing in it is run or written, and its
 * settings can only leave files out. */
#ifndef KV_DIR_REPOSITORY_H
#define KV_DIR_REPOSITORY_H

#include "store/base/slice_map.h"
#include "store/dir/folder.h"
#include "store/dir/git/rules.h"

struct git_index;

struct repository {
	const char *top; /* of the working copy, with a '/' at the end */
	struct ignore_rules exclude; /* info/exclude */
	struct ignore_rules global;  /* core.excludesFile */
	/* private */
	struct repositories *all;
	struct git_repository *git;
	struct git_index *index; /* read when it is first needed */
	bool folds_case;
	bool is_sparse;
	bool has_unreadable_index;
};

/* The repositories that are open. Fill it with zeros, and set `folder`. */
struct repositories {
	const struct folder *folder;
	/* private */
	struct slice_map by_top;
	struct slice_map stamps; /* of the files that were read, by path */
	bool has_library;
};

/* Opens the repository of the working copy at `top`, unless it is open. Here
 * and below, the error names the option that does without git. */
int repositories_get(struct repositories *all, const char *top,
		     struct repository **out, struct kv_err *err) KV_MUSTCHECK;
/* Has a file changed that was read from a repository, or from above the store's
 * folder? */
bool repositories_have_changed(const struct repositories *all);
/* They may be opened again. */
void repositories_close(struct repositories *all);

/* Reads the .gitignore of a folder in the working copy, into rules that are all
 * zeros. `folder` is absolute, with a '/' at the end. */
int repository_read_rules(struct repository *r, const char *folder,
			  struct ignore_rules *rules,
			  struct kv_err *err) KV_MUSTCHECK;
/* Does git track the file at this absolute path? With a '/' at its end: that
 * submodule, or any file in that folder? */
int repository_tracks(struct repository *r, const char *path, bool *tracks,
		      struct kv_err *err) KV_MUSTCHECK;

/* The same for a file, but false if the index cannot be read. */
bool repository_surely_tracks(struct repository *r, const char *path);

/* Why is the file or folder at this absolute path not what any commit has, so
 * that it must not be copied? NULL: it may be, or the index cannot be read. */
const char *repository_why_unfinished(struct repository *r, const char *path);

/* Sets err to the refusal of this working copy, and returns its status. */
int repository_refuse(const struct repository *r, const char *why,
		      struct kv_err *err);

#endif /* KV_DIR_REPOSITORY_H */
