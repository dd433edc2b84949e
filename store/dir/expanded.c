/* expanded.c: parses a file again only if its text has changed. */
#include "store/dir/expanded.h"

#include <errno.h>
#include <time.h>

#define NAME_BYTES (PATH_MAX + SHAPE_EXTENSION_BYTES + 2)

static struct slice name_of(struct slice top, const struct extension *extension,
			    uint8_t name[NAME_BYTES])
{
	PRE(IN(1, top.n, PATH_MAX));
	memcpy(name, top.p, top.n);
	memcpy(name + top.n, extension->text, sizeof extension->text);
	return slice_of(name, top.n + strlen(extension->text));
}

static void clear(struct expanded_file *file)
{
	document_free(&file->document);
	kv_free(file->why);
	*file = (struct expanded_file){.clashes = file->clashes};
}

/* False: memory is out. */
static bool parse(struct expanded_file *file, enum document_format format,
		  enum document_lists lists, struct slice text)
{
	struct kv_hash hash = kv_hash(text);
	struct kv_err err = {0};
	int rv;

	if (kv_hash_eq(&hash, &file->hash)) {
		return true;
	}
	clear(file);
	rv = document_parse(format, lists, DOCUMENT_NAMES_RELATIVE, text,
			    &file->document, &err);
	if (rv == KV_BAD_ARGUMENT) {
		file->why = kv_strdup(err.text);
	}
	if (rv != KV_OK && file->why == NULL) {
		return false;
	}
	file->hash = hash;
	return true;
}

static void fail_for_memory(struct dir_entry *e)
{
	e->kind = ENTRY_FAILED;
	e->errnum = ENOMEM;
}

static void refresh(struct expanded_file *file, const struct folder *f, int at,
		    struct dir_entry *e, enum document_format format)
{
	struct arena arena = {0};
	struct timespec began;
	struct slice text;

	(void)clock_gettime(CLOCK_REALTIME, &began);
	file->stamp = 0;
	if (entry_read(f, at, e, &arena, &text)) {
		if (!parse(file, format, f->shape.lists, text)) {
			fail_for_memory(e);
		} else if (!read_is_recent(&e->sb, &began)) {
			file->stamp = read_stamp(&e->sb);
		}
	}
	arena_free(&arena);
}

void expanded_begin(struct expanded *x)
{
	x->pass++;
}

struct expanded_file *expanded_read(struct expanded *x, const struct folder *f,
				    int at, struct dir_entry *e,
				    struct slice top,
				    const struct extension *extension)
{
	uint8_t name[NAME_BYTES];
	struct expanded_file *file = slice_map_put(
	    &x->files, name_of(top, extension, name), sizeof *file);

	PRE(x->pass > 0 && e->kind == ENTRY_FILE && extension->expands);
	if (file == NULL) {
		fail_for_memory(e);
		return NULL;
	}
	if (file->pass != x->pass && file->stamp != read_stamp(&e->sb)) {
		refresh(file, f, at, e, extension->format);
		file->refusal = e->kind == ENTRY_UNREADABLE ? e->why : NULL;
	}
	if (e->kind == ENTRY_MISSING || e->kind == ENTRY_FAILED) {
		return NULL;
	}
	file->pass = x->pass;
	if (file->refusal != NULL || file->why != NULL) {
		e->kind = ENTRY_UNREADABLE;
		e->why = file->refusal != NULL ? file->refusal : file->why;
		e->does_not_parse = file->refusal == NULL;
		return NULL;
	}
	return file;
}

bool expanded_has(const struct expanded *x, const struct shape *shape,
		  struct slice top)
{
	uint8_t name[NAME_BYTES];

	for (size_t i = 0; i < shape->n_extensions; i++) {
		if (slice_map_get(&x->files, name_of(top, &shape->extensions[i],
						     name)) != NULL) {
			return true;
		}
	}
	return false;
}

void expanded_sweep(struct expanded *x)
{
	for (size_t i = x->files.n; i-- > 0;) {
		const struct slice_map_item *item = x->files.items[i];
		struct expanded_file *file = item->value;

		if (file->pass != x->pass) {
			clear(file);
			slice_map_remove(&x->files, item->key);
		}
	}
}

void expanded_free(struct expanded *x)
{
	for (size_t i = 0; i < x->files.n; i++) {
		clear(x->files.items[i]->value);
	}
	slice_map_clear(&x->files);
}
