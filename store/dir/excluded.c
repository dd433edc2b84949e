/* excluded.c: matches the names of files, and finds the excluded file of a key.
 */
#include "store/dir/excluded.h"

#include <errno.h>
#include <stdio.h>

#include "store/dir/found.h"
#include "store/dir/unwritten.h"

#define NAME_BYTES (PATH_MAX + NAME_MAX + SHAPE_EXTENSION_BYTES + sizeof "..")

struct excluded_file {
	struct slice_map keys; /* the stored ones */
	size_t top_n;	       /* of its name without the extension */
	bool is_unreadable;    /* it may have any key below its name */
	bool is_ignored;       /* no pattern matches it */
	bool is_folder;
};

/* ---- names ---- */

static struct slice join(struct slice start, struct slice end,
			 uint8_t bytes[NAME_BYTES])
{
	PRE(start.n + end.n <= NAME_BYTES);
	memcpy(bytes, start.p, start.n);
	memcpy(bytes + start.n, end.p, end.n);
	return slice_of(bytes, start.n + end.n);
}

/* `extension` may be NULL. */
static struct slice name_with(struct slice top,
			      const struct extension *extension,
			      uint8_t bytes[NAME_BYTES])
{
	return join(top, slice_str(extension == NULL ? "" : extension->text),
		    bytes);
}

/* Turns a file's stored name into what store_globs.match expects. */
static struct slice path_of(const struct excluded *x, struct slice name,
			    uint8_t bytes[NAME_BYTES])
{
	const struct uri *u = x->st->uri;
	size_t slash = folder_part((const char *)name.p, name.n) - 1;

	if (slash >= u->prefix_n) {
		return slice_of(name.p + u->prefix_n, name.n - u->prefix_n);
	}
	return join(slice_str(".."), slice_of(name.p + slash, name.n - slash),
		    bytes);
}

/* Patterns begin below the URI's prefix. But one that spells out a file's
 * extension may well include the prefix, and ignoring it would publish that
 * file. */
static bool may_be_full_path(const char *glob, struct slice name)
{
	const char *extension = strrchr(glob, '.');
	size_t n = extension == NULL ? 0 : strlen(extension);

	return n > 0 && n <= name.n &&
	       memcmp(name.p + name.n - n, extension, n) == 0;
}

static bool matches_file(const struct excluded *x, const char *glob,
			 struct slice name)
{
	uint8_t bytes[NAME_BYTES];

	if (may_be_full_path(glob, name) && x->patterns.match(glob, name)) {
		return true;
	}
	return x->patterns.match(glob, path_of(x, name, bytes));
}

bool excluded_matches(const struct excluded *x, struct slice top,
		      const struct extension *extension)
{
	uint8_t bytes[NAME_BYTES];
	struct slice name = name_with(top, extension, bytes);

	for (size_t i = 0; i < x->patterns.n; i++) {
		if (matches_file(x, x->patterns.globs[i], name)) {
			return true;
		}
	}
	return false;
}

/* Does a pattern match the file, but not every file with its extension? */
static bool is_singled_out(const struct excluded *x, struct slice name,
			   const struct extension *extension)
{
	uint8_t bytes[NAME_BYTES];
	struct slice any_file =
	    join(slice_str("/\1\1"), slice_str(extension->text), bytes);

	for (size_t i = 0; i < x->patterns.n; i++) {
		const char *glob = x->patterns.globs[i];

		if (matches_file(x, glob, name) &&
		    !x->patterns.match(glob, any_file)) {
			return true;
		}
	}
	return false;
}

/* ---- listings ---- */

static void clear_files(struct slice_map *files)
{
	for (size_t i = 0; i < files->n; i++) {
		struct excluded_file *file = files->items[i]->value;

		slice_map_clear(&file->keys);
	}
	slice_map_clear(files);
}

static bool is_in_parts(const struct slice_map *parts, struct slice top)
{
	for (size_t n = 1; n < top.n; n++) {
		if (top.p[n] == '/' &&
		    slice_map_get(parts, slice_of(top.p, n)) != NULL) {
			return true;
		}
	}
	return slice_map_get(parts, top) != NULL;
}

static bool add_key(struct excluded_file *file, struct slice top,
		    struct slice rest)
{
	uint8_t *key = kv_malloc(top.n + rest.n);
	bool ok;

	if (key == NULL) {
		return false;
	}
	memcpy(key, top.p, top.n);
	if (rest.n > 0) {
		memcpy(key + top.n, rest.p, rest.n);
	}
	ok = slice_map_put(&file->keys, slice_of(key, top.n + rest.n), 0) !=
	     NULL;
	kv_free(key);
	return ok;
}

static bool add_file(struct excluded *x, const struct found_file *found)
{
	uint8_t bytes[NAME_BYTES];
	struct slice name = name_with(found->top, found->extension, bytes);
	struct excluded_file *file =
	    slice_map_put(&x->listed, name, sizeof *file);
	bool ok = true;

	if (file == NULL) {
		return false;
	}
	file->top_n = found->top.n;
	file->is_unreadable = found->why != NULL;
	file->is_ignored = found->is_ignored;
	file->is_folder = found->is_folder;
	if (found->is_folder) {
		return add_key(file, found->top, slice_str("/"));
	}
	if (found->expanded == NULL) {
		return add_key(file, found->top, slice_of(NULL, 0));
	}
	for (size_t i = 0; ok && i < found->expanded->document.n; i++) {
		ok = add_key(file, found->top,
			     found->expanded->document.pairs[i].key);
	}
	return ok;
}

bool excluded_update(struct excluded *x, const struct slice_map *parts,
		     const struct found_file *files)
{
	for (size_t i = x->listed.n; i-- > 0;) {
		struct slice name = x->listed.items[i]->key;
		struct excluded_file *file = x->listed.items[i]->value;

		if (parts == NULL ||
		    is_in_parts(parts, slice_of(name.p, file->top_n))) {
			x->has_news = true;
			slice_map_clear(&file->keys);
			slice_map_remove(&x->listed, name);
		}
	}
	for (; files != NULL; files = files->next) {
		x->has_news = true;
		if (!add_file(x, files)) {
			return false;
		}
	}
	return true;
}

static bool copy_file(struct slice_map *files,
		      const struct slice_map_item *item)
{
	const struct excluded_file *from = item->value;
	struct excluded_file *to = slice_map_put(files, item->key, sizeof *to);

	if (to == NULL) {
		return false;
	}
	*to = *from;
	to->keys = (struct slice_map){0};
	for (size_t i = 0; i < from->keys.n; i++) {
		if (slice_map_put(&to->keys, from->keys.items[i]->key, 0) ==
		    NULL) {
			return false;
		}
	}
	return true;
}

bool excluded_publish(struct excluded *x)
{
	struct slice_map copy = {0};

	if (!x->has_news) {
		return true;
	}
	for (size_t i = 0; i < x->listed.n; i++) {
		if (!copy_file(&copy, x->listed.items[i])) {
			clear_files(&copy);
			return false;
		}
	}
	clear_files(&x->published);
	x->published = copy;
	x->has_news = false;
	return true;
}

/* ---- the calls of files.h ---- */

bool excluded_set_globs(struct excluded *x, struct store_globs patterns)
{
	char **globs =
	    (char **)arena_alloc(&x->arena, (patterns.n + 1) * sizeof *globs);

	PRE(x->patterns.n == 0);
	if (globs == NULL) {
		return false;
	}
	for (size_t i = 0; i < patterns.n; i++) {
		globs[i] = arena_memdup(&x->arena, patterns.globs[i],
					strlen(patterns.globs[i]) + 1);
		if (globs[i] == NULL) {
			return false;
		}
	}
	x->patterns = patterns;
	x->patterns.globs = globs;
	return true;
}

struct search {
	const struct excluded *x;
	struct unwritten *unwritten;
	struct slice key; /* the stored one */
	enum store_which_files which;
	bool is_in_ignored_folder;
	bool is_in_file; /* an expanded one that exists */
	char *path;	 /* gets the file that is found */
	enum store_exclusion found;
};

/* Is a file with this stored name there, unless that cannot be known? The loop
 * looks at the folder only for a key that the source's listing lacks. */
static bool may_exist(const struct excluded *x, struct slice name)
{
	char below[PATH_MAX], path[2 * PATH_MAX + sizeof NAME_BESIDE];
	struct stat sb;

	if (!name_of_key(name, below)) {
		return false;
	}
	(void)snprintf(path, sizeof path, "%s/%s", x->f->path, below);
	if (lstat(path, &sb) == 0 && !S_ISDIR(sb.st_mode)) {
		return true;
	}
	(void)snprintf(path, sizeof path, "%s/%s%s", x->f->path, below,
		       NAME_BESIDE);
	return lstat(path, &sb) == 0 || !folder_is_absent(errno);
}

/* Would git ignore the file, but not every file beside it with its extension?
 */
static bool is_ignored_by_name(const struct search *s, struct slice name,
			       const struct extension *extension)
{
	uint8_t start[NAME_BYTES], bytes[NAME_BYTES];
	struct slice folder =
	    slice_of(name.p, folder_part((const char *)name.p, name.n));

	if (!unwritten_is_ignored(s->unwritten, name)) {
		return false;
	}
	return extension == NULL ||
	       !unwritten_is_ignored(
		   s->unwritten, name_with(join(folder, slice_str("\1"), start),
					   extension, bytes));
}

static enum store_exclusion exclusion_in(const struct search *s,
					 struct slice top, struct slice name,
					 const struct extension *extension)
{
	const struct excluded_file *file =
	    slice_map_get(&s->x->published, name);
	bool may_have_key =
	    top.n == s->key.n || (extension != NULL && extension->expands);

	if (s->which == STORE_FILES_IGNORABLE) {
		return may_have_key && !s->is_in_file &&
			       is_ignored_by_name(s, name, extension)
			   ? STORE_EXCLUDED_BY_GIT
			   : STORE_NOT_EXCLUDED;
	}
	if (s->which == STORE_FILES_POSSIBLE) {
		bool is_possible = may_have_key && extension != NULL &&
				   store_relative_key(s->x->st, name).n > 0 &&
				   is_singled_out(s->x, name, extension);

		return is_possible ? STORE_EXCLUDED_BY_PATTERN
				   : STORE_NOT_EXCLUDED;
	}
	if (s->is_in_ignored_folder && may_have_key &&
	    shape_extension_of(&s->x->f->shape, name) == extension &&
	    may_exist(s->x, name)) {
		return extension != NULL &&
			       excluded_matches(s->x, top, extension)
			   ? STORE_EXCLUDED_BY_PATTERN
			   : STORE_EXCLUDED_BY_GIT;
	}
	if (file == NULL || file->is_folder || file->top_n != top.n) {
		return STORE_NOT_EXCLUDED;
	}
	/* Without an extension, what cannot be read may be a folder. */
	if (file->is_unreadable ? may_have_key || extension == NULL
				: slice_map_get(&file->keys, s->key) != NULL) {
		return file->is_ignored ? STORE_EXCLUDED_BY_GIT
					: STORE_EXCLUDED_BY_PATTERN;
	}
	return STORE_NOT_EXCLUDED;
}

/* `extension` may be NULL. A pattern wins over git. */
static void try_file(struct search *s, struct slice top,
		     const struct extension *extension)
{
	uint8_t bytes[NAME_BYTES];
	struct slice name = name_with(top, extension, bytes);
	enum store_exclusion found;

	if (s->found == STORE_EXCLUDED_BY_PATTERN) {
		return;
	}
	found = exclusion_in(s, top, name, extension);
	if (found != STORE_NOT_EXCLUDED) {
		s->found = found;
		(void)slice_print(slice_of(name.p + 1, name.n - 1), s->path,
				  SLICE_PRINT_MAX);
	}
}

static bool has_expanded_file(const struct excluded *x, struct slice top)
{
	const struct shape *shape = &x->f->shape;
	uint8_t bytes[NAME_BYTES];

	for (size_t i = 0; i < shape->n_extensions; i++) {
		const struct extension *e = &shape->extensions[i];

		if (e->expands && shape_can_have(shape, top, e) &&
		    may_exist(x, name_with(top, e, bytes))) {
			return true;
		}
	}
	return false;
}

/* Tries the files whose name without the extension is `top`. */
static void search_at(struct search *s, struct slice top)
{
	const struct shape *shape = &s->x->f->shape;
	const struct excluded_file *folder =
	    slice_map_get(&s->x->published, top);

	for (size_t i = 0; i < shape->n_extensions; i++) {
		if (shape_can_have(shape, top, &shape->extensions[i])) {
			try_file(s, top, &shape->extensions[i]);
		}
	}
	try_file(s, top, NULL);
	s->is_in_ignored_folder |= folder != NULL && folder->is_folder;
	/* The setting log.level of app.yml is no file below the ignored
	 * app/log. */
	if (s->which == STORE_FILES_IGNORABLE && has_expanded_file(s->x, top)) {
		s->is_in_file = true;
	}
}

static void search(struct search *s, enum store_which_files which)
{
	s->which = which;
	for (size_t n = 1; n <= s->key.n && n < PATH_MAX; n++) {
		if (n == s->key.n || s->key.p[n] == '/') {
			search_at(s, slice_of(s->key.p, n));
		}
	}
}

enum store_exclusion excluded_find(const struct excluded *x,
				   struct unwritten *unwritten,
				   struct slice key,
				   enum store_which_files which,
				   char path[SLICE_PRINT_MAX])
{
	struct search s = {.x = x, .unwritten = unwritten, .path = path};
	struct arena arena = {0};

	path[0] = '\0';
	if (x->patterns.n == 0 && x->published.n == 0 &&
	    which != STORE_FILES_IGNORABLE) {
		return STORE_NOT_EXCLUDED;
	}
	s.key = store_stored_key(x->st, &arena, key);
	if (s.key.p == NULL) {
		/* Out of memory: this answer deletes nothing. */
		return STORE_EXCLUDED_BY_PATTERN;
	}
	search(&s, STORE_FILES_LISTED);
	if (s.found == STORE_NOT_EXCLUDED && which >= STORE_FILES_POSSIBLE) {
		search(&s, STORE_FILES_POSSIBLE);
	}
	if (s.found == STORE_NOT_EXCLUDED && which == STORE_FILES_IGNORABLE) {
		search(&s, STORE_FILES_IGNORABLE);
	}
	arena_free(&arena);
	return s.found;
}

void excluded_visit(const struct excluded *x,
		    struct store_files_visitor visitor)
{
	for (size_t i = 0; i < x->published.n; i++) {
		const struct slice_map_item *item = x->published.items[i];
		const struct excluded_file *file = item->value;

		for (size_t g = 0; g < x->patterns.n; g++) {
			if (matches_file(x, x->patterns.globs[g], item->key)) {
				visitor.glob(visitor.ctx, x->patterns.globs[g]);
			}
		}
		for (size_t k = 0; k < file->keys.n; k++) {
			struct slice key =
			    store_relative_key(x->st, file->keys.items[k]->key);

			if (key.n > 0) {
				visitor.key(visitor.ctx, key,
					    file->is_ignored
						? STORE_EXCLUDED_BY_GIT
						: STORE_EXCLUDED_BY_PATTERN);
			}
		}
	}
}

void excluded_init(struct excluded *x, const struct store *st,
		   const struct folder *f)
{
	*x = (struct excluded){.st = st, .f = f};
}

void excluded_free(struct excluded *x)
{
	clear_files(&x->listed);
	clear_files(&x->published);
	arena_free(&x->arena);
}
