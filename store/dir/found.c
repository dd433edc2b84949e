/* found.c: turns the files of a walk into keys, and finds those that two files
 * give. */
#include "store/dir/found.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/base/log.h"

struct found_key {
	struct slice key; /* the stored one */
	struct found_file *file;
	const struct document_pair *pair; /* NULL: it is the whole file */
	bool is_unreadable;
};

static const char *copy_text(struct found *found, const char *text)
{
	return arena_memdup(&found->arena, text, strlen(text) + 1);
}

static bool add_key(struct found *found, struct found_key key)
{
	if (!kv_grow((void **)&found->keys, &found->cap, found->n + 1,
		     sizeof key)) {
		return false;
	}
	found->keys[found->n++] = key;
	return true;
}

static bool add_pair(struct found *found, struct found_file *file,
		     const struct document_pair *pair, struct slice scope)
{
	size_t n = file->top.n + pair->key.n;
	uint8_t *bytes = arena_alloc(&found->arena, n);
	struct found_key key = {
	    .key = slice_of(bytes, n), .file = file, .pair = pair};

	if (bytes == NULL) {
		return false;
	}
	memcpy(bytes, file->top.p, file->top.n);
	if (pair->key.n > 0) {
		memcpy(bytes + file->top.n, pair->key.p, pair->key.n);
	}
	return !slice_within(key.key, scope) || add_key(found, key);
}

/* Warns once for each content of the file. */
static void warn_of_document(const struct found_file *file, struct slice scope)
{
	struct slice tree = slice_str("");

	if (file->expanded->has_warned) {
		return;
	}
	if (scope.n > file->top.n) {
		tree = slice_of(scope.p + file->top.n, scope.n - file->top.n);
	}
	document_warn(&file->expanded->document, file->path, tree);
	file->expanded->has_warned = true;
}

bool found_add(struct found *found, struct found_file file, struct slice scope)
{
	struct found_file *copy =
	    arena_memdup(&found->arena, &file, sizeof file);
	struct found_file **list =
	    file.is_excluded ? &found->excluded : &found->files;
	bool ok = true;

	if (copy == NULL) {
		return false;
	}
	copy->top = slice_dup(&found->arena, file.top);
	copy->path = copy_text(found, file.path);
	if (copy->top.p == NULL || copy->path == NULL) {
		return false;
	}
	copy->next = *list;
	*list = copy;
	if (file.why != NULL) {
		copy->why = copy_text(found, file.why);
		return copy->why != NULL;
	}
	if (file.is_excluded) {
		return true;
	}
	if (file.expanded == NULL) {
		return add_key(
		    found, (struct found_key){.key = copy->top, .file = copy});
	}
	warn_of_document(&file, scope);
	for (size_t i = 0; ok && i < file.expanded->document.n; i++) {
		ok = add_pair(found, copy, &file.expanded->document.pairs[i],
			      scope);
	}
	return ok;
}

void found_free(struct found *found)
{
	arena_free(&found->arena);
	kv_free(found->keys);
	*found = (struct found){0};
}

/* ---- two files with one key ---- */

/* Of equal keys, an unreadable one is first. The paths make messages
 * repeatable. */
static int by_key(const void *a, const void *b)
{
	const struct found_key *x = a, *y = b;
	int order = slice_cmp(x->key, y->key);

	if (order != 0) {
		return order;
	}
	if (x->is_unreadable != y->is_unreadable) {
		return x->is_unreadable ? -1 : 1;
	}
	return strcmp(x->file->path, y->file->path);
}

static void sort(struct found *found)
{
	if (found->n > 1) {
		qsort(found->keys, found->n, sizeof *found->keys, by_key);
	}
}

static bool blame(struct found *found, const struct found_key *k,
		  const struct found_key *other)
{
	char key[SLICE_PRINT_MAX], path[SLICE_PRINT_MAX], line[32] = "";
	char why[3 * SLICE_PRINT_MAX];

	if (k->file->why != NULL) {
		return true;
	}
	if (k->pair != NULL) {
		(void)snprintf(line, sizeof line, "line %u: ", k->pair->line);
	}
	(void)snprintf(
	    why, sizeof why,
	    "%sthe key %s also comes from %s; keep only one of the two", line,
	    slice_print(k->key, key, sizeof key),
	    slice_print(slice_str(other->file->path), path, sizeof path));
	k->file->why = copy_text(found, why);
	return k->file->why != NULL;
}

/* False: memory is out. */
static bool find_clashes(struct found *found)
{
	sort(found);
	for (size_t i = 1; i < found->n; i++) {
		const struct found_key *a = &found->keys[i - 1],
				       *b = &found->keys[i];
		/* readdir() may return a file twice while it is replaced. */
		bool clash = slice_eq(a->key, b->key) &&
			     strcmp(a->file->path, b->file->path) != 0;

		if (clash && !(blame(found, a, b) && blame(found, b, a))) {
			return false;
		}
	}
	for (struct found_file *file = found->files; file != NULL;
	     file = file->next) {
		if (file->expanded != NULL) {
			file->expanded->clashes = file->why != NULL;
		}
	}
	return true;
}

/* ---- the listing ---- */

void found_log_unread(const struct store *st, const char *path, const char *why)
{
	size_t part = folder_part(path, strlen(path));

	LOG_WARN_ONCE("file is not read", LOG_S("store", st->uri->shown),
		      LOG_B("folder", slice_of(path, part == 0 ? 0 : part - 1)),
		      LOG_B("file", slice_str(path + part)),
		      LOG_S("reason", why));
}

static int fail_at_prefix(const struct found_file *file, const struct folder *f,
			  struct kv_err *err)
{
	const struct extension *x =
	    shape_extension_of(&f->shape, slice_str(file->path));
	char path[SLICE_PRINT_MAX];

	(void)kv_fail(err, KV_DENIED, "dir: cannot read %s/%s: %s", f->path,
		      slice_print(slice_str(file->path), path, sizeof path),
		      file->why);
	if (x != NULL && x->expands) {
		err->status = KV_BROKEN;
		err->tags |= KV_TAG_DOCUMENT;
	}
	if (file->does_not_parse) {
		err->tags |= KV_TAG_SYNTAX;
	}
	return err->status;
}

/* Adds one key for each file that is not used. */
static int add_unreadable(struct found *found, const struct store *st,
			  const struct folder *f, struct kv_err *err)
{
	for (struct found_file *file = found->files; file != NULL;
	     file = file->next) {
		struct found_key key = {
		    .key = file->top, .file = file, .is_unreadable = true};

		if (file->why == NULL) {
			continue;
		}
		if (file->top.n <= st->uri->prefix_n) {
			return fail_at_prefix(file, f, err);
		}
		found_log_unread(st, file->path, file->why);
		if (!add_key(found, key)) {
			return folder_fail(f, "list", "", ENOMEM, err);
		}
	}
	return KV_OK;
}

static bool deliver_key(const struct found_key *k, const struct store *st,
			struct relist_listing *out)
{
	struct slice key = store_relative_key(st, k->key);
	char path[SLICE_PRINT_MAX], why[KV_ERR_TEXT_MAX];

	PRE(key.n > 0);
	if (k->is_unreadable) {
		(void)snprintf(
		    why, sizeof why, "%s: %s",
		    slice_print(slice_str(k->file->path), path, sizeof path),
		    k->file->why);
		return relist_add_unreadable(
		    out, key,
		    (struct relist_unreadable){
			.why = why,
			.hides_keys = k->file->may_have_keys_below});
	}
	if (k->file->why != NULL) {
		return true;
	}
	if (k->pair != NULL) {
		return relist_add(out, key,
				  read_expanded_version(k->pair->value));
	}
	return relist_add(out, key, k->file->version);
}

int found_deliver(struct found *found, const struct store *st,
		  const struct folder *f, struct relist_listing *out,
		  struct kv_err *err)
{
	bool can_clash = f->shape.n_extensions > 0;
	size_t n_readable = found->n;
	int rv;

	if (can_clash && !find_clashes(found)) {
		return folder_fail(f, "list", "", ENOMEM, err);
	}
	rv = add_unreadable(found, st, f, err);
	if (found->n > n_readable) {
		sort(found);
	}
	for (size_t i = 0; rv == KV_OK && i < found->n; i++) {
		const struct found_key *k = &found->keys[i];
		bool is_first = i == 0 || !slice_eq(k->key, k[-1].key);

		if (is_first && !deliver_key(k, st, out)) {
			rv = folder_fail(f, "list", "", ENOMEM, err);
		}
	}
	return rv;
}
