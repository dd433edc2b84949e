/* ignored.c: applies git's patterns from the top of the working copy downwards,
 * in git's order of precedence. */
#include "store/dir/ignored.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/dir/git/dot_git.h"

#define PATH_BYTES (2 * PATH_MAX + 2)

/* What applies to the names in a folder. */
struct scope {
	struct repository *repository; /* NULL: nothing is ignored */
	const struct scope *above;     /* NULL at the top of the working copy */
	size_t path_n;		       /* with its '/' */
	struct ignore_rules rules;     /* of its .gitignore */
	/* A pattern ignores it or a folder above, which no negation undoes. */
	bool is_matched;
	bool is_ignored; /* and nothing in it is tracked */
};

static bool has_failed(const struct ignored *ig)
{
	return ig->failure.status != KV_OK;
}

static void run_out_of_memory(struct ignored *ig)
{
	(void)folder_fail(ig->f, "list", "", ENOMEM, &ig->failure);
}

/* `folder` has a '/' at the end. */
static bool is_own_or_above(const struct ignored *ig, const char *folder)
{
	return slice_starts(slice_str(ig->own), slice_str(folder));
}

/* ---- one name ---- */

struct match {
	enum ignore_verdict verdict;
	const struct ignore_rules *rules; /* that have decided */
};

static void try_rules(struct match *m, const struct ignore_rules *rules,
		      const char *path)
{
	if (m->verdict == IGNORE_NO_MATCH) {
		m->verdict = ignore_rules_match(rules, path);
		m->rules = rules;
	}
}

/* Here and below, `path` is absolute, and a folder's has a '/' at the end. `in`
 * is the folder that has the name. */
static struct match match_name(const struct scope *in, const char *path)
{
	const struct repository *r = in->repository;
	struct match m = {in->is_matched ? IGNORE_YES : IGNORE_NO_MATCH, NULL};

	if (r == NULL) {
		return m;
	}
	for (const struct scope *s = in; s != NULL; s = s->above) {
		try_rules(&m, &s->rules, path + s->path_n);
	}
	try_rules(&m, &r->exclude, path + strlen(r->top));
	try_rules(&m, &r->global, path + strlen(r->top));
	return m;
}

/* Is the name ignored, after this match? Patterns that cannot be read matter
 * only for what is not tracked. */
static bool judge(struct ignored *ig, const struct scope *in, const char *path,
		  struct match m)
{
	bool is_tracked;

	if (m.verdict == IGNORE_NO_MATCH || m.verdict == IGNORE_NO) {
		return false;
	}
	if (m.verdict == IGNORE_NO_MEMORY) {
		run_out_of_memory(ig);
		return true;
	}
	if (repository_tracks(in->repository, path, &is_tracked,
			      &ig->failure) != KV_OK) {
		return true;
	}
	if (m.verdict == IGNORE_UNKNOWN && !is_tracked) {
		(void)repository_refuse(in->repository, m.rules->why_unknown,
					&ig->failure);
	}
	return !is_tracked;
}

/* ---- folders ---- */

static void inherit(struct ignored *ig, struct scope *s, const char *path)
{
	struct match m = match_name(s->above, path);

	if (m.verdict == IGNORE_YES && is_own_or_above(ig, path)) {
		return;
	}
	s->repository = s->above->repository;
	s->is_matched = m.verdict == IGNORE_YES;
	s->is_ignored = s->above->is_ignored || judge(ig, s->above, path, m);
}

static const struct scope *scope_of(struct ignored *ig, const char *path,
				    size_t n);

/* NOLINTNEXTLINE(misc-no-recursion): once for each folder in the path */
static void fill_scope(struct ignored *ig, struct scope *s, const char *path)
{
	/* What encloses the store's own working copy is never opened. */
	bool is_outermost = s->path_n == 1 ||
			    (is_own_or_above(ig, path) && dot_git_is_in(path));

	if (!is_outermost) {
		s->above = scope_of(ig, path, folder_part(path, s->path_n - 1));
		if (s->above == NULL) {
			return;
		}
		inherit(ig, s, path);
	}
	if (s->is_ignored || has_failed(ig)) {
		return;
	}
	if (dot_git_is_in(path)) {
		s->above = NULL;
		s->is_matched = false;
		if (repositories_get(&ig->repositories, path, &s->repository,
				     &ig->failure) != KV_OK) {
			return;
		}
	}
	if (s->repository != NULL && !s->is_matched) {
		(void)!repository_read_rules(s->repository, path, &s->rules,
					     &ig->failure);
	}
}

/* The scope of the folder that the first n bytes of `path` name. NULL: the job
 * has failed. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static const struct scope *scope_of(struct ignored *ig, const char *path,
				    size_t n)
{
	struct scope *s = slice_map_get(&ig->folders, slice_of(path, n));
	char *folder;

	if (s != NULL || has_failed(ig)) {
		return has_failed(ig) ? NULL : s;
	}
	s = slice_map_put(&ig->folders, slice_of(path, n), sizeof *s + n + 1);
	if (s == NULL) {
		run_out_of_memory(ig);
		return NULL;
	}
	folder = memcpy(s + 1, path, n);
	s->path_n = n;
	fill_scope(ig, s, folder);
	return has_failed(ig) ? NULL : s;
}

static bool is_ignored(struct ignored *ig, const char *path)
{
	size_t n = strlen(path), part = folder_part(path, n);
	const struct scope *s = scope_of(ig, path, part);

	if (s == NULL || s->is_ignored) {
		return true;
	}
	if (part == n || s->repository == NULL) {
		return false;
	}
	/* Most files are tracked, and the index is faster than patterns. */
	return !repository_surely_tracks(s->repository, path) &&
	       judge(ig, s, path, match_name(s, path));
}

/* ---- jobs ---- */

static void write_path(const struct folder *f, const struct dir_entry *e,
		       char path[PATH_BYTES])
{
	char *end = stpcpy(stpcpy(path, f->real), e->path);

	if (S_ISDIR(e->sb.st_mode)) {
		memcpy(end, "/", 2);
	}
}

/* Conflict markers would be published, and the keys of a missing submodule
 * would be deleted. */
static void refuse_unfinished(struct ignored *ig, struct dir_entry *e)
{
	char path[PATH_BYTES];
	const char *end = stpcpy(stpcpy(path, ig->f->real), e->path);
	const struct scope *in =
	    scope_of(ig, path, folder_part(path, (size_t)(end - path)));

	if (in != NULL && in->repository != NULL) {
		entry_refuse(e,
			     repository_why_unfinished(in->repository, path));
	}
}

void ignored_look(const struct folder *f, int at, const char *name,
		  struct dir_entry *e)
{
	struct ignored *ig = f->ignored;
	size_t folder_n = strlen(e->path);
	char link[PATH_BYTES + NAME_MAX + sizeof NAME_BESIDE], path[PATH_BYTES];
	char *end;

	if (ig->f == NULL) {
		entry_look(f, at, name, e);
		return;
	}
	end = stpcpy(stpcpy(link, f->real), e->path);
	(void)stpcpy(stpcpy(end, folder_n > 0 ? "/" : ""), name);
	entry_look(f, at, name, e);
	if (e->kind == ENTRY_MISSING || e->kind == ENTRY_FAILED) {
		e->is_ignored = false;
		return;
	}
	if (e->is_ignored || e->sb.st_mode == 0) {
		return;
	}
	if (e->is_link && e->kind == ENTRY_UNREADABLE) {
		e->is_ignored = is_ignored(ig, link);
		return;
	}
	write_path(f, e, path);
	if (!is_own_or_above(ig, path) || e->kind == ENTRY_FILE) {
		e->is_ignored = (e->is_link && is_ignored(ig, link)) ||
				is_ignored(ig, path);
		if (!e->is_ignored) {
			refuse_unfinished(ig, e);
		}
	}
}

bool ignored_has_path(struct ignored *ig, const char *below)
{
	char path[PATH_BYTES];

	(void)stpcpy(stpcpy(path, ig->f->real), below);
	return is_ignored(ig, path);
}

static void forget_folders(struct ignored *ig)
{
	for (size_t i = 0; i < ig->folders.n; i++) {
		struct scope *s = ig->folders.items[i]->value;

		ignore_rules_free(&s->rules);
	}
	slice_map_clear(&ig->folders);
}

/* The prefix may lead through a link, or into an expanded file. */
static void find_own_folder(struct ignored *ig)
{
	char below[PATH_MAX] = "", path[2 * PATH_MAX];

	if (ig->prefix.n == 0 || !name_of_key(ig->prefix, below)) {
		(void)stpcpy(ig->own, ig->f->real);
		return;
	}
	(void)stpcpy(stpcpy(path, ig->f->real), below);
	if (realpath(path, ig->own) == NULL) {
		(void)stpcpy(ig->own, path);
	}
	memcpy(ig->own + strlen(ig->own), "/", 2);
}

void ignored_begin(struct ignored *ig, bool is_whole_walk)
{
	if (ig->f == NULL) {
		return;
	}
	forget_folders(ig);
	if (is_whole_walk || has_failed(ig) ||
	    repositories_have_changed(&ig->repositories)) {
		repositories_close(&ig->repositories);
		ig->missed_change = !is_whole_walk;
	}
	kv_err_clear(&ig->failure);
	find_own_folder(ig);
}

int ignored_failure(const struct ignored *ig, struct kv_err *err)
{
	if (has_failed(ig)) {
		*err = ig->failure;
	}
	return ig->failure.status;
}

bool ignored_has_changed(const struct ignored *ig)
{
	return ig->missed_change ||
	       repositories_have_changed(&ig->repositories);
}

void ignored_init(struct ignored *ig, const struct folder *f,
		  struct slice prefix)
{
	*ig = (struct ignored){
	    .f = f, .prefix = prefix, .repositories.folder = f};
}

void ignored_free(struct ignored *ig)
{
	forget_folders(ig);
	repositories_close(&ig->repositories);
}
