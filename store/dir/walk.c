/* walk.c: descends through the folders, and decides what each name gives. */
#include "store/dir/walk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "store/dir/busy.h"
#include "store/dir/ignored.h"

struct walk_version {
	uint64_t stamp; /* see read_stamp() */
	struct store_version version;
};

/* An open folder of the walk. */
struct level {
	int fd;
	char *path;
	bool behind_link;
	size_t key_n; /* the length of its stored key */
	unsigned depth;
};

/* ---- versions ------------------------------------------------------------ */

static int by_stamp(const void *a, const void *b)
{
	const struct walk_version *x = a, *y = b;

	return (x->stamp > y->stamp) - (x->stamp < y->stamp);
}

static const struct walk_version *find_version(const struct walk_versions *all,
					       uint64_t stamp)
{
	struct walk_version file = {.stamp = stamp};

	return all->n == 0
		   ? NULL
		   : bsearch(&file, all->files, all->n, sizeof file, by_stamp);
}

bool walk_has_read(const struct walk_versions *all, uint64_t stamp)
{
	return find_version(all, stamp) != NULL;
}

/* The version of the file w->e. If it is all zeros, w->e says why. */
static struct store_version version_of(struct dir_walk *w, int at)
{
	struct walk_version file = {.stamp = read_stamp(&w->e.sb)};
	const struct walk_version *known =
	    find_version(w->versions, file.stamp);
	struct slice value;

	if (known != NULL) {
		file = *known;
	} else if (entry_read(w->f, at, &w->e, &w->value, &value)) {
		file.stamp = read_stamp(&w->e.sb);
		file.version =
		    read_version(&w->e.sb, shape_value(&w->f->shape, value));
	}
	arena_reset(&w->value);
	/* If memory is out, the file is just read again. */
	if (w->is_whole && w->e.kind == ENTRY_FILE &&
	    !read_is_recent(&w->e.sb, &w->began) &&
	    kv_grow((void **)&w->seen.files, &w->seen.cap, w->seen.n + 1,
		    sizeof file)) {
		w->seen.files[w->seen.n++] = file;
	}
	return file.version;
}

/* ---- one name ------------------------------------------------------------ */

static const char *path_in(struct dir_walk *w, const struct level *in,
			   const char *name)
{
	(void)snprintf(w->shown, sizeof w->shown, "%s%s%s", in->path,
		       in->path[0] == '\0' ? "" : "/", name);
	return w->shown;
}

static int no_memory(const struct dir_walk *w)
{
	return folder_fail(w->f, "list", "", ENOMEM, w->err);
}

/* Is the stored key wanted, or on the way to the wanted ones? */
static bool is_relevant(const struct dir_walk *w, struct slice key)
{
	return slice_within(key, w->scope) || slice_below(w->scope, key);
}

/* Does the walk try the names that could be in this folder, instead of listing
 * it? */
static bool tries_names(const struct dir_walk *w, const struct level *in)
{
	return !w->is_whole && in->key_n < w->scope.n;
}

static void look(struct dir_walk *w, const struct level *in, const char *name)
{
	memcpy(w->e.path, in->path, strlen(in->path) + 1);
	w->e.behind_link = in->behind_link;
	w->e.is_ignored = false;
	ignored_look(w->f, in->fd, name, &w->e);
}

/* Removes a temporary file, or prunes a folder, unless somebody is writing. */
static void tidy(struct dir_walk *w, const struct level *in, const char *name)
{
	if (!w->f->create || in->behind_link || !folder_lock(w->f, 0)) {
		return;
	}
	if (slice_starts(slice_str(name), slice_str(NAME_TEMPORARY))) {
		w->disturbed |= unlinkat(in->fd, name, 0) == 0;
	} else {
		w->disturbed |= folder_prune(in->fd, name, false);
	}
	folder_unlock(w->f);
}

/* Is NAME%value the file of its key? Not if NAME is. */
static bool is_beside(struct dir_walk *w, const struct level *in,
		      const char *name)
{
	char plain[NAME_MAX + 1] = "";

	memcpy(plain, name, strlen(name) - strlen(NAME_BESIDE));
	look(w, in, plain);
	if (w->e.kind == ENTRY_MISSING) {
		tidy(w, in, plain);
	} else if (w->e.kind == ENTRY_FILE &&
		   faccessat(in->fd, name, F_OK, 0) == 0) {
		found_log_unread(w->st, path_in(w, in, name),
				 "the file without " NAME_BESIDE
				 " has its key");
	}
	return w->e.kind != ENTRY_FILE && w->e.kind != ENTRY_UNREADABLE;
}

/* Adds w->e, which is a file, unreadable or ignored, if it is relevant. */
static int add(struct dir_walk *w, const struct level *in, const char *name,
	       struct found_file file)
{
	PRE(w->e.kind == ENTRY_FILE || w->e.kind == ENTRY_UNREADABLE ||
	    file.is_folder);
	if (!is_relevant(w, file.top)) {
		return KV_OK;
	}
	file.path = path_in(w, in, name);
	file.why = w->e.kind == ENTRY_UNREADABLE ? w->e.why : NULL;
	file.does_not_parse = file.why != NULL && w->e.does_not_parse;
	file.is_excluded =
	    file.extension != NULL &&
	    excluded_matches(&w->f->excluded, file.top, file.extension);
	file.is_ignored = w->e.is_ignored && !file.is_excluded;
	file.is_excluded |= file.is_ignored;
	return found_add(&w->found, file, w->scope) ? KV_OK : no_memory(w);
}

/* Adds w->e under each key that it may have: a file loses its extension, and a
 * folder does not. */
static int add_unreadable(struct dir_walk *w, const struct level *in,
			  const char *name, struct slice key)
{
	const struct extension *x = shape_extension_of(&w->f->shape, key);
	int rv = KV_OK;

	if (x == NULL || entry_may_be_folder(&w->e)) {
		rv = add(w, in, name,
			 (struct found_file){.top = key,
					     .may_have_keys_below =
						 S_ISDIR(w->e.sb.st_mode)});
	}
	if (rv == KV_OK && x != NULL && entry_may_be_file(&w->e)) {
		rv = add(
		    w, in, name,
		    (struct found_file){.top = shape_stem(&w->f->shape, key),
					.extension = x,
					.may_have_keys_below = x->expands});
	}
	return rv;
}

/* Adds the keys of the file w->e. If it cannot be read, w->e says why. */
static int list_file(struct dir_walk *w, const struct level *in,
		     const char *name, struct slice key)
{
	const struct extension *x = shape_extension_of(&w->f->shape, key);
	struct found_file file = {.top = shape_stem(&w->f->shape, key),
				  .extension = x};
	bool expands = x != NULL && x->expands;
	struct dir_entry *e = &w->e;

	if (expands ? !is_relevant(w, file.top)
		    : !slice_within(file.top, w->scope)) {
		return KV_OK;
	}
	if (e->is_link && w->events != NULL) {
		dir_events_watch(w->events, w->f, e->path,
				 folder_part(e->path, strlen(e->path)));
	}
	w->met_hard_link |= e->sb.st_nlink > 1 && !e->is_ignored;
	if (expands) {
		file.may_have_keys_below = true;
		file.expanded =
		    expanded_read(w->expanded, w->f, in->fd, e, file.top, x);
	} else if (!e->is_ignored) {
		file.version = version_of(w, in->fd);
	}
	return e->kind == ENTRY_FILE ? add(w, in, name, file) : KV_OK;
}

static int walk_folder(struct dir_walk *w, struct level *in, bool *empty);

/* Lists the entry w->e, which has this name and stored key. */
/* NOLINTNEXTLINE(misc-no-recursion): at most NAME_DEPTH_MAX deep */
static int list_entry(struct dir_walk *w, const struct level *in,
		      const char *name, struct slice key)
{
	struct dir_entry *e = &w->e;
	int fd, rv = KV_OK;

	if (e->is_link && w->events != NULL &&
	    slice_map_put(w->links, key, 0) == NULL) {
		return no_memory(w);
	}
	if (e->is_ignored && e->kind == ENTRY_FOLDER) {
		return add(w, in, name,
			   (struct found_file){.top = key, .is_folder = true});
	}
	if (e->kind == ENTRY_FOLDER && is_relevant(w, key) &&
	    (fd = entry_open(w->f, in->fd, e)) >= 0) {
		struct level below = {fd, kv_strdup(e->path), e->behind_link,
				      key.n, in->depth + 1};
		bool empty = false;

		rv = walk_folder(w, &below, &empty);
		if (rv == KV_OK && empty) {
			tidy(w, in, name);
		}
		return rv;
	}
	if (e->kind == ENTRY_FILE) {
		rv = list_file(w, in, name, key);
	}
	if (e->kind == ENTRY_FAILED) {
		return folder_fail(w->f, "read", e->path, e->errnum, w->err);
	}
	if (e->kind == ENTRY_UNREADABLE) {
		return add_unreadable(w, in, name, key);
	}
	w->disturbed |= e->kind == ENTRY_MISSING;
	return rv;
}

static int pass_left_out(struct dir_walk *w, const struct level *in,
			 const char *name)
{
	if (slice_starts(slice_str(name), slice_str(NAME_TEMPORARY))) {
		tidy(w, in, name);
	}
	if (strcmp(name, ".git") == 0 &&
	    !busy_add_repository(w->f->busy, w->f, in->path)) {
		return no_memory(w);
	}
	return KV_OK;
}

/* The prefix itself may lead through hidden names. */
static bool is_skipped(const struct dir_walk *w, const struct level *in,
		       const char *name)
{
	return w->f->shape.skips_hidden && name[0] == '.' &&
	       in->key_n >= w->st->uri->prefix_n;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int list_name(struct dir_walk *w, const struct level *in,
		     const char *name)
{
	size_t n = 0;
	enum name_kind kind = name_to_segment(name, w->key + in->key_n + 1, &n);
	struct slice key = slice_of(w->key, in->key_n + 1 + n);

	w->key[in->key_n] = '/';
	if (kind == NAME_IS_LEFT_OUT || is_skipped(w, in, name)) {
		return pass_left_out(w, in, name);
	}
	if (!is_relevant(w, key) &&
	    !is_relevant(w, shape_stem(&w->f->shape, key))) {
		return KV_OK;
	}
	if (kind == NAME_IS_BESIDE && !is_beside(w, in, name)) {
		return KV_OK;
	}
	look(w, in, name);
	entry_refuse(&w->e, name_exceeds_limits(in->depth + 1, key.n));
	return list_entry(w, in, name, key);
}

/* ---- folders ------------------------------------------------------------- */

/* Which version a mounted ConfigMap shows; "" in any other folder. */
static void read_data_link(int fd, char to[64])
{
	ssize_t n = readlinkat(fd, "..data", to, 63);

	to[KV_MAX(n, 0)] = '\0';
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int list_if_present(struct dir_walk *w, const struct level *in,
			   const char *name)
{
	mode_t type;

	if (folder_type_of(in->fd, name, &type) && type == 0) {
		return KV_OK;
	}
	return list_name(w, in, name);
}

/* Lists the next segment of the scope with an extension, which may be NULL. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int try_name(struct dir_walk *w, const struct level *in,
		    const struct extension *x)
{
	char name[NAME_MAX + sizeof NAME_BESIDE];
	int rv;

	if (!shape_file_name(name_segment_after(w->scope, in->key_n), x,
			     name)) {
		return KV_OK;
	}
	rv = list_if_present(w, in, name);
	memcpy(name + strlen(name), NAME_BESIDE, sizeof NAME_BESIDE);
	return rv == KV_OK ? list_if_present(w, in, name) : rv;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int try_names(struct dir_walk *w, const struct level *in)
{
	const struct shape *shape = &w->f->shape;
	int rv = list_if_present(w, in, ".git");
	char name[NAME_MAX + 1];

	if (rv == KV_OK &&
	    name_is_invalid(name_segment_after(w->scope, in->key_n), name)) {
		rv = list_if_present(w, in, name);
	}
	for (size_t i = 0; rv == KV_OK && i < shape->n_extensions; i++) {
		if (shape->extensions[i].text[0] != '\0') {
			rv = try_name(w, in, &shape->extensions[i]);
		}
	}
	return rv == KV_OK ? try_name(w, in, NULL) : rv;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int list_names(struct dir_walk *w, const struct level *in, DIR *dir,
		      bool *empty)
{
	int rv = KV_OK;

	*empty = true;
	while (rv == KV_OK) {
		const struct dirent *d;

		errno = 0;
		d = readdir(dir);
		if (d == NULL && errno != 0) {
			return folder_fail(w->f, "list", in->path, errno,
					   w->err);
		}
		if (d == NULL) {
			break;
		}
		if (strcmp(d->d_name, ".") != 0 &&
		    strcmp(d->d_name, "..") != 0) {
			*empty = false;
			rv = list_name(w, in, d->d_name);
		}
	}
	return rv;
}

/* Takes over in->fd and in->path. Sets *empty if it lists the folder. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int walk_folder(struct dir_walk *w, struct level *in, bool *empty)
{
	DIR *dir = in->path == NULL ? NULL : fdopendir(in->fd);
	char before[64], after[64];
	int rv;

	if (dir == NULL) {
		(void)close(in->fd);
		kv_free(in->path);
		return no_memory(w);
	}
	if (w->events != NULL) {
		dir_events_watch(w->events, w->f, in->path, strlen(in->path));
	}
	read_data_link(in->fd, before);
	rv = tries_names(w, in) ? try_names(w, in)
				: list_names(w, in, dir, empty);
	read_data_link(in->fd, after);
	w->swapped |= strcmp(before, after) != 0;
	(void)closedir(dir);
	kv_free(in->path);
	return rv;
}

static int walk_from_top(struct dir_walk *w)
{
	struct level top = {.fd = folder_open(w->f, "", 0)};
	bool empty;
	int rv;

	if (top.fd < 0) {
		return folder_fail(w->f, "list", "", errno, w->err);
	}
	(void)clock_gettime(CLOCK_REALTIME, &w->began);
	top.path = kv_strdup("");
	rv = walk_folder(w, &top, &empty);
	arena_free(&w->value);
	return rv;
}

int walk_all(struct dir_walk *w)
{
	int rv;

	w->is_whole = true;
	w->scope = slice_of(w->st->uri->prefix, w->st->uri->prefix_n);
	rv = walk_from_top(w);
	if (w->seen.n > 0) {
		qsort(w->seen.files, w->seen.n, sizeof *w->seen.files,
		      by_stamp);
	}
	kv_free(w->versions->files);
	*w->versions = w->seen;
	w->seen = (struct walk_versions){0};
	return rv;
}

int walk_part(struct dir_walk *w, struct slice top)
{
	PRE(top.n > w->st->uri->prefix_n);
	w->is_whole = false;
	w->scope = top;
	return walk_from_top(w);
}
