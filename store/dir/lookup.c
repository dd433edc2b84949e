/* lookup.c: goes along the segments of a key, and looks at each file that could
 * give it.
 *
 * With strip=txt and expand=json, /a/b can come from a.json, a/b, a/b.txt or
 * a/b.json. The answer must agree with a listing: see found.h. */
#include "store/dir/lookup.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "store/dir/ignored.h"

struct lookup {
	const struct folder *f;
	struct expanded *expanded;
	const struct walk_versions *versions;
	struct lookup_place *place;
	struct slice key; /* the stored one */
	size_t prefix_n;
	struct arena *arena;

	/* The segment that is being looked at, and the folder for it. */
	struct slice segment;
	size_t end;	/* of the segment in `key` */
	unsigned depth; /* 1 for the first segment */
	int at;
	struct dir_entry folder;

	unsigned
	    n_files; /* that give the key, or are in its place and unreadable */
	bool has_value;
	/* Something unreadable is above it, or an excluded file has it. */
	bool is_hidden;
	struct slice value;
	struct store_version version;
	struct dir_entry e; /* ENTRY_FAILED ends the lookup */
};

static bool is_last(const struct lookup *l)
{
	return l->end == l->key.n;
}

static void look(struct lookup *l, const char *name)
{
	if (l->f->shape.skips_hidden && name[0] == '.' &&
	    l->end > l->prefix_n) {
		l->e.kind = ENTRY_MISSING;
		return;
	}
	memcpy(l->e.path, l->folder.path, strlen(l->folder.path) + 1);
	l->e.behind_link = l->folder.behind_link;
	l->e.is_ignored = l->folder.is_ignored;
	ignored_look(l->f, l->at, name, &l->e);
	entry_refuse(&l->e, name_exceeds_limits(l->depth, l->end));
}

/* Looks at the file of this name, or the one beside its folder. */
static void look_for_file(struct lookup *l, const char *name)
{
	char beside[NAME_MAX + sizeof NAME_BESIDE];

	look(l, name);
	if (l->e.kind == ENTRY_MISSING || l->e.kind == ENTRY_FOLDER) {
		(void)snprintf(beside, sizeof beside, "%s%s", name,
			       NAME_BESIDE);
		look(l, beside);
	}
}

static void note_unreadable(struct lookup *l)
{
	if (is_last(l) && !l->e.is_ignored) {
		l->n_files++;
	} else {
		l->is_hidden = true;
	}
}

static void read_plain(struct lookup *l)
{
	uint64_t stamp = read_stamp(&l->e.sb);
	struct slice content;

	if (walk_has_read(l->versions, stamp)) {
		l->e.complete_stamp = stamp;
	}
	if (entry_read(l->f, l->at, &l->e, l->arena, &content)) {
		l->n_files++;
		l->has_value = true;
		l->value = shape_value(&l->f->shape, content);
		l->version = read_version(&l->e.sb, l->value);
	}
}

static void read_expanded(struct lookup *l, const struct extension *x)
{
	const struct expanded_file *file = expanded_read(
	    l->expanded, l->f, l->at, &l->e, slice_of(l->key.p, l->end), x);
	const struct document_pair *pair;

	if (file == NULL) {
		return;
	}
	pair = document_find(&file->document,
			     slice_of(l->key.p + l->end, l->key.n - l->end));
	if (file->clashes) {
		note_unreadable(l);
	}
	if (pair == NULL) {
		return;
	}
	l->n_files++;
	l->has_value = !file->clashes;
	l->value = slice_dup(l->arena, pair->value);
	l->version = read_expanded_version(pair->value);
	if (l->value.p == NULL) {
		l->e.kind = ENTRY_FAILED;
		l->e.errnum = ENOMEM;
	}
}

/* May the excluded file l->e have the key? Such a key is not reported as
 * missing, because that would confirm its delete. */
static bool is_in_excluded(struct lookup *l, const struct extension *x)
{
	struct slice rest = slice_of(l->key.p + l->end, l->key.n - l->end);
	const struct expanded_file *file = NULL;

	if (l->e.kind == ENTRY_FILE && x->expands) {
		file = expanded_read(l->expanded, l->f, l->at, &l->e,
				     slice_of(l->key.p, l->end), x);
	}
	if (file != NULL) {
		return document_find(&file->document, rest) != NULL;
	}
	if (l->e.kind == ENTRY_UNREADABLE) {
		return entry_may_be_file(&l->e);
	}
	return l->e.kind == ENTRY_FILE;
}

/* Tries the segment with an extension. */
static void try_extension(struct lookup *l, const struct extension *x)
{
	char name[NAME_MAX + 1];

	if (!shape_can_have(&l->f->shape, l->segment, x) ||
	    !shape_file_name(l->segment, x, name)) {
		return;
	}
	look_for_file(l, name);
	if (l->e.is_ignored ||
	    excluded_matches(&l->f->excluded, slice_of(l->key.p, l->end), x)) {
		l->is_hidden |= is_in_excluded(l, x);
		return;
	}
	if (l->e.kind == ENTRY_FILE && x->expands) {
		read_expanded(l, x);
	} else if (l->e.kind == ENTRY_FILE) {
		read_plain(l);
	}
	if (l->e.kind == ENTRY_UNREADABLE && entry_may_be_file(&l->e)) {
		note_unreadable(l);
	}
}

/* Tries the last segment as it is. A file that loses its extension does not
 * have this key. */
static void try_own_name(struct lookup *l, const char *name)
{
	bool keeps_name = shape_extension_of(&l->f->shape, l->segment) == NULL;

	look_for_file(l, name);
	if (l->e.kind == ENTRY_FILE && keeps_name && l->e.is_ignored) {
		l->is_hidden = true;
	} else if (l->e.kind == ENTRY_FILE && keeps_name) {
		read_plain(l);
	}
	if (l->e.kind == ENTRY_UNREADABLE &&
	    (keeps_name || entry_may_be_folder(&l->e))) {
		note_unreadable(l);
	}
}

/* Returns the open folder for the next segment, or -1. */
static int try_segment(struct lookup *l)
{
	const struct shape *shape = &l->f->shape;
	char name[NAME_MAX + 1];
	int fd = -1;

	if (name_is_invalid(l->segment, name)) {
		look(l, name);
		if (l->e.kind == ENTRY_UNREADABLE) {
			note_unreadable(l);
		}
	}
	for (size_t i = 0; i < shape->n_extensions && l->end < PATH_MAX; i++) {
		if (is_last(l) || shape->extensions[i].expands) {
			try_extension(l, &shape->extensions[i]);
		}
		if (l->e.kind == ENTRY_FAILED) {
			return -1;
		}
	}
	if (!name_of_segment(l->segment, name)) {
		return -1;
	}
	if (is_last(l)) {
		try_own_name(l, name);
		return -1;
	}
	look(l, name);
	if (l->e.kind == ENTRY_FOLDER) {
		fd = entry_open(l->f, l->at, &l->e);
		l->folder = l->e;
	}
	if (l->e.kind == ENTRY_UNREADABLE) {
		note_unreadable(l);
	}
	return fd;
}

void lookup_leave(struct lookup_place *place)
{
	if (place->is_open) {
		(void)close(place->fd);
	}
	place->is_open = false;
}

/* An expanded file above a folder may have any of the keys in it. */
static bool has_expanded_files(const struct shape *shape)
{
	for (size_t i = 0; i < shape->n_extensions; i++) {
		if (shape->extensions[i].expands) {
			return true;
		}
	}
	return false;
}

static bool is_at_place(const struct lookup *l)
{
	return l->place->is_open && l->at == l->place->fd;
}

/* Keeps the folder of the last segment, unless anything above it matters. */
static void keep_place(struct lookup *l)
{
	struct lookup_place *place = l->place;
	size_t n = l->end - 1 - l->segment.n;

	if (l->at == l->f->fd || is_at_place(l) || l->is_hidden ||
	    n > sizeof place->key || has_expanded_files(&l->f->shape)) {
		return;
	}
	lookup_leave(place);
	place->is_open = true;
	place->fd = l->at;
	place->folder = l->folder;
	place->depth = l->depth - 1;
	place->key_n = n;
	memcpy(place->key, l->key.p, n);
}

static void skip_to_place(struct lookup *l)
{
	const struct lookup_place *place = l->place;

	if (place->is_open &&
	    slice_below(l->key, slice_of(place->key, place->key_n))) {
		l->at = place->fd;
		l->end = place->key_n;
		l->depth = place->depth;
		l->folder = place->folder;
	}
}

static void find(struct lookup *l)
{
	l->at = l->f->fd;
	l->end = 0;
	l->depth = 0;
	l->folder.path[0] = '\0';
	l->folder.behind_link = l->folder.is_ignored = false;
	l->e.kind = ENTRY_MISSING;
	l->n_files = 0;
	l->has_value = l->is_hidden = false;
	skip_to_place(l);
	while (l->at >= 0) {
		int below;

		l->segment = name_segment_after(l->key, l->end);
		l->end += 1 + l->segment.n;
		l->depth++;
		if (is_last(l)) {
			keep_place(l);
		}
		below = try_segment(l);
		if (l->at != l->f->fd && !is_at_place(l)) {
			(void)close(l->at);
		}
		l->at = below;
	}
}

static bool is_found(const struct lookup *l)
{
	return l->e.kind != ENTRY_FAILED && l->n_files == 1 && l->has_value;
}

int lookup_key(const struct store *st, struct folder *f,
	       struct list_memory *memory, struct lookup_place *place,
	       struct store_pair *pair, struct arena *a, struct kv_err *err)
{
	struct lookup l = {.f = f,
			   .expanded = &memory->expanded,
			   .versions = &memory->versions,
			   .place = place,
			   .key = store_stored_key(st, a, pair->key),
			   .prefix_n = st->uri->prefix_n,
			   .arena = a};

	if (l.key.p == NULL) {
		return folder_fail(f, "read", "", ENOMEM, err);
	}
	/* Look twice before a key counts as missing: it may just be getting its
	 * other name, or be in a version that was swapped out and removed. */
	find(&l);
	if (!is_found(&l) && folder_swapped(f)) {
		if (folder_enter(f, err) != KV_OK) {
			return err->status;
		}
		expanded_begin(l.expanded);
		ignored_begin(f->ignored, false);
	}
	if (!is_found(&l)) {
		lookup_leave(place);
		find(&l);
	}
	if (is_found(&l)) {
		pair->value = l.value;
		pair->version = l.version;
		return KV_OK;
	}
	if (l.e.kind == ENTRY_FAILED) {
		return folder_fail(f, "read", l.e.path, l.e.errnum, err);
	}
	pair->unreadable = l.n_files > 0 || l.is_hidden;
	return pair->unreadable ? KV_OK : KV_KEY_NOT_FOUND;
}
