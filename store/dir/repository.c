/* repository.c: reads a repository's settings and index with libgit2. */
#include "store/dir/repository.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <git2.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/dir/git/dot_git.h"
#include "store/dir/read.h"

/* ---- errors ---- */

int repository_refuse(const struct repository *r, const char *why,
		      struct kv_err *err)
{
	char top[SLICE_PRINT_MAX];

	return kv_fail_tagged(
	    err, KV_BROKEN, KV_TAG_DOCUMENT | KV_TAG_REMEDY,
	    "dir: cannot tell which files git ignores in %s (%s); make the "
	    "repository readable, or add the option ignored=copy to the "
	    "source's URI to copy ignored files too",
	    slice_print(slice_str(r->top), top, sizeof top), why);
}

static int fail_in_library(const struct repository *r, struct kv_err *err)
{
	const git_error *last = git_error_last();

	return repository_refuse(
	    r, last == NULL ? "libgit2 has failed" : last->message, err);
}

static int no_memory(const struct repositories *all, struct kv_err *err)
{
	return folder_fail(all->folder, "list", "", ENOMEM, err);
}

/* ---- noticing changes ---- */

static uint64_t stamp_of(const char *path)
{
	struct stat sb;

	return stat(path, &sb) == 0 ? read_stamp(&sb) : 0;
}

/* Call this before the file is read. False: memory is out. */
static bool note_file(struct repositories *all, const char *path)
{
	uint64_t *stamp;

	if (slice_map_get(&all->stamps, slice_str(path)) != NULL) {
		return true;
	}
	stamp = slice_map_put(&all->stamps, slice_str(path), sizeof *stamp);
	if (stamp != NULL) {
		*stamp = stamp_of(path);
	}
	return stamp != NULL;
}

bool repositories_have_changed(const struct repositories *all)
{
	for (size_t i = 0; i < all->stamps.n; i++) {
		const struct slice_map_item *item = all->stamps.items[i];
		const uint64_t *stamp = item->value;

		if (*stamp != stamp_of((const char *)item->key.p)) {
			return true;
		}
	}
	return false;
}

/* ---- files with patterns ---- */

/* Reads it like a key's file, so that it is never seen half written. */
static bool read_regular_file(struct ignore_rules *r, const struct folder *f,
			      int at, const char *path)
{
	bool is_inside = slice_starts(slice_str(path), slice_str(f->real));
	struct dir_entry e = {.kind = ENTRY_FILE};
	struct arena arena = {0};
	struct slice text;
	bool ok = true;

	(void)snprintf(e.path, sizeof e.path, "%s",
		       is_inside ? path + strlen(f->real) : path);
	if (entry_read(f, at, &e, &arena, &text)) {
		ok = ignore_rules_parse(r, text);
	} else if (e.kind == ENTRY_UNREADABLE) {
		ok = ignore_rules_set_unknown(r, path, e.why);
	} else if (e.kind == ENTRY_FAILED) {
		ok = ignore_rules_set_unknown(r, path, strerror(e.errnum));
	}
	arena_free(&arena);
	return ok;
}

/* `path` is absolute. A link, or anything but a file, has no patterns. False:
 * memory is out. */
static bool read_rules(struct ignore_rules *r, const struct folder *f,
		       const char *path)
{
	char folder[PATH_MAX];
	mode_t type;
	bool ok;
	int at;

	if (!folder_type_of(AT_FDCWD, path, &type)) {
		return ignore_rules_set_unknown(r, path, strerror(errno));
	}
	if (type != S_IFREG) {
		return true;
	}
	(void)snprintf(folder, sizeof folder, "%.*s",
		       (int)folder_part(path, strlen(path)), path);
	at = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (at < 0) {
		return folder_is_absent(errno) ||
		       ignore_rules_set_unknown(r, path, strerror(errno));
	}
	ok = read_regular_file(r, f, at, path);
	(void)close(at);
	return ok;
}

/* ---- settings ---- */

static const char *join(char path[DOT_GIT_PATH_MAX], const char *start,
			const char *end)
{
	(void)snprintf(path, DOT_GIT_PATH_MAX, "%s%s", start, end);
	return path;
}

static bool is_set(git_config *config, const char *name)
{
	int value = 0;

	return git_config_get_bool(&value, config, name) == 0 && value != 0;
}

/* `path` may be NULL, and the file may be missing. */
static bool add_settings(const struct repository *r, git_config *config,
			 const char *path, git_config_level_t level)
{
	return path == NULL || access(path, R_OK) != 0 ||
	       git_config_add_file_ondisk(config, path, level, r->git, 1) == 0;
}

/* Adds the files that git reads, and libgit2 1.5 does not. */
static bool complete_settings(const struct repository *r, git_config *config)
{
	char path[DOT_GIT_PATH_MAX];

	(void)join(path, git_repository_path(r->git), "config.worktree");
	return add_settings(r, config, getenv("GIT_CONFIG_SYSTEM"),
			    GIT_CONFIG_LEVEL_SYSTEM) &&
	       add_settings(r, config, getenv("GIT_CONFIG_GLOBAL"),
			    GIT_CONFIG_LEVEL_GLOBAL) &&
	       (!is_set(config, "extensions.worktreeConfig") ||
		add_settings(r, config, path, GIT_CONFIG_LEVEL_APP));
}

/* Writes the path of the user's own exclude file, or "". */
static void find_global_file(const struct repository *r, git_config *config,
			     char path[DOT_GIT_PATH_MAX])
{
	const char *xdg = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
	git_buf named = {0};

	path[0] = '\0';
	if (git_config_get_path(&named, config, "core.excludesFile") == 0) {
		if (named.size > 0) {
			(void)join(path, named.ptr[0] == '/' ? "" : r->top,
				   named.ptr);
		}
	} else if (xdg != NULL && xdg[0] != '\0') {
		(void)join(path, xdg, "/git/ignore");
	} else if (home != NULL) {
		(void)join(path, home, "/.config/git/ignore");
	}
	git_buf_dispose(&named);
}

/* Unlike a .gitignore, it may be a link. False: memory is out. */
static bool read_exclude_file(struct repository *r, const char *path,
			      struct ignore_rules *rules)
{
	char real[PATH_MAX];

	rules->folds_case = r->folds_case;
	return note_file(r->all, path) &&
	       read_rules(rules, r->all->folder,
			  realpath(path, real) != NULL ? real : path);
}

static bool read_exclude_files(struct repository *r, git_config *config)
{
	char path[DOT_GIT_PATH_MAX];

	(void)join(path, git_repository_commondir(r->git), "info/exclude");
	if (!read_exclude_file(r, path, &r->exclude)) {
		return false;
	}
	find_global_file(r, config, path);
	/* A service often inherits a home that is closed to it. */
	if (access(path, R_OK) != 0) {
		return note_file(r->all, path);
	}
	return read_exclude_file(r, path, &r->global);
}

static int read_settings(struct repository *r, struct kv_err *err)
{
	char path[DOT_GIT_PATH_MAX];
	git_config *config = NULL;
	int rv = KV_OK;

	if (!note_file(r->all, join(path, git_repository_commondir(r->git),
				    "config"))) {
		return no_memory(r->all, err);
	}
	if (git_repository_config(&config, r->git) != 0 ||
	    !complete_settings(r, config)) {
		rv = fail_in_library(r, err);
	} else {
		r->folds_case = is_set(config, "core.ignoreCase");
		r->is_sparse = is_set(config, "core.sparseCheckout");
		if (!read_exclude_files(r, config)) {
			rv = no_memory(r->all, err);
		}
	}
	git_config_free(config);
	return rv;
}

/* ---- opening and closing ---- */

static int open_repository(struct repository *r, struct kv_err *err)
{
	char path[DOT_GIT_PATH_MAX];

	/* This takes milliseconds, so it waits for the first repository. It is
	 * never undone, because other threads may have state in the library. */
	if (!r->all->has_library && git_libgit2_init() < 0) {
		return fail_in_library(r, err);
	}
	r->all->has_library = true;
	/* As a bare one, it opens whoever owns it, and wherever its settings
	 * say that the working copy is. */
	dot_git_folder(r->top, path);
	if (git_repository_open_bare(&r->git, path) != 0) {
		return fail_in_library(r, err);
	}
	return read_settings(r, err);
}

static void close_repository(struct repository *r)
{
	ignore_rules_free(&r->exclude);
	ignore_rules_free(&r->global);
	git_index_free(r->index);
	git_repository_free(r->git);
}

int repositories_get(struct repositories *all, const char *top,
		     struct repository **out, struct kv_err *err)
{
	struct repository *r = slice_map_get(&all->by_top, slice_str(top));
	size_t size = strlen(top) + 1;

	if (r == NULL) {
		r = slice_map_put(&all->by_top, slice_str(top),
				  sizeof *r + size);
		if (r == NULL) {
			return no_memory(all, err);
		}
		r->top = memcpy(r + 1, top, size);
		r->all = all;
		if (open_repository(r, err) != KV_OK) {
			close_repository(r);
			slice_map_remove(&all->by_top, slice_str(top));
			return err->status;
		}
	}
	*out = r;
	return KV_OK;
}

void repositories_close(struct repositories *all)
{
	for (size_t i = 0; i < all->by_top.n; i++) {
		close_repository(all->by_top.items[i]->value);
	}
	slice_map_clear(&all->by_top);
	slice_map_clear(&all->stamps);
}

/* ---- the index ---- */

static int need_index(struct repository *r, struct kv_err *err)
{
	char path[DOT_GIT_PATH_MAX];

	if (r->index != NULL) {
		return KV_OK;
	}
	if (!note_file(r->all,
		       join(path, git_repository_path(r->git), "index"))) {
		return no_memory(r->all, err);
	}
	if (git_repository_index(&r->index, r->git) != 0) {
		return fail_in_library(r, err);
	}
	return KV_OK;
}

int repository_tracks(struct repository *r, const char *path, bool *tracks,
		      struct kv_err *err)
{
	char name[DOT_GIT_PATH_MAX];
	size_t n = strlen(join(name, path + strlen(r->top), ""));

	if (need_index(r, err) != KV_OK) {
		return err->status;
	}
	*tracks = false;
	if (name[n - 1] == '/') {
		*tracks = git_index_find_prefix(NULL, r->index, name) == 0;
		name[n - 1] = '\0';
	}
	*tracks = *tracks || git_index_find(NULL, r->index, name) == 0;
	return KV_OK;
}

static bool is_empty_folder(const char *path)
{
	DIR *dir = opendir(path);
	const struct dirent *d;

	if (dir == NULL) {
		return false;
	}
	do {
		d = readdir(dir);
	} while (d != NULL &&
		 (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0));
	(void)closedir(dir);
	return d == NULL;
}

/* NULL: there is none, or the index cannot be read. */
static const git_index_entry *find_entry(struct repository *r, const char *path)
{
	struct kv_err unused = {0};
	size_t at;

	if (r->has_unreadable_index || need_index(r, &unused) != KV_OK) {
		r->has_unreadable_index = true;
		return NULL;
	}
	if (git_index_find(&at, r->index, path + strlen(r->top)) != 0) {
		return NULL;
	}
	return git_index_get_byindex(r->index, at);
}

bool repository_surely_tracks(struct repository *r, const char *path)
{
	return find_entry(r, path) != NULL;
}

const char *repository_why_unfinished(struct repository *r, const char *path)
{
	const git_index_entry *entry = find_entry(r, path);

	if (entry == NULL) {
		return NULL;
	}
	if (git_index_entry_is_conflict(entry)) {
		return "it has a merge conflict; resolve that, and run git add";
	}
	if (entry->mode == GIT_FILEMODE_COMMIT && is_empty_folder(path)) {
		return "the submodule is not checked out; run git submodule "
		       "update --init --recursive, or exclude it";
	}
	return NULL;
}

/* A .gitignore applies even if a sparse checkout leaves it out. */
static int read_rules_from_index(struct repository *r, const char *path,
				 struct ignore_rules *rules, struct kv_err *err)
{
	const git_index_entry *entry;
	git_blob *blob = NULL;
	bool ok;

	if (need_index(r, err) != KV_OK) {
		return err->status;
	}
	entry = git_index_get_bypath(r->index, path + strlen(r->top), 0);
	if (entry == NULL ||
	    (entry->flags_extended & GIT_INDEX_ENTRY_SKIP_WORKTREE) == 0) {
		return KV_OK;
	}
	if (git_blob_lookup(&blob, r->git, &entry->id) == 0) {
		ok = ignore_rules_parse(
		    rules, slice_of(git_blob_rawcontent(blob),
				    (size_t)git_blob_rawsize(blob)));
	} else {
		ok = ignore_rules_set_unknown(rules, path,
					      "git has not fetched it");
	}
	git_blob_free(blob);
	return ok ? KV_OK : no_memory(r->all, err);
}

int repository_read_rules(struct repository *r, const char *folder,
			  struct ignore_rules *rules, struct kv_err *err)
{
	const struct folder *f = r->all->folder;
	/* inotify reports the changes inside the store's folder. */
	bool is_above = strlen(folder) < strlen(f->real);
	char path[DOT_GIT_PATH_MAX];

	(void)join(path, folder, ".gitignore");
	rules->folds_case = r->folds_case;
	if (is_above && !note_file(r->all, path)) {
		return no_memory(r->all, err);
	}
	if (r->is_sparse && access(path, F_OK) != 0 && errno == ENOENT) {
		return read_rules_from_index(r, path, rules, err);
	}
	return read_rules(rules, f, path) ? KV_OK : no_memory(r->all, err);
}
