/* restore_dirs.c: matches a backup's parents with the keys and filters of a
 * restore. */
#include "agent/upkeep/backup/restore_dirs.h"

#include "agent/rules/filter.h"

/* The nearest parent above the key that the list has, or NULL. */
static struct store_parent *find_above(const struct store_parents *list,
				       struct slice key)
{
	struct store_parent *found = NULL;

	while (found == NULL && key.n > 1) {
		key.n--;
		if (key.n == 1 || key.p[key.n] == '/') {
			found = store_parents_find(list, key);
		}
	}
	return found;
}

/* The parents above a restored znode come back with it. */
static void note_restored(const struct store_parents *list, struct slice key)
{
	struct store_parent *above = find_above(list, key);

	while (above != NULL && above->is_gone) {
		above->is_gone = false;
		above = find_above(list, above->key);
	}
}

struct restore_znode {
	struct slice path, acl;
	uint8_t *bytes; /* of both */
};

static void push(struct restore_dirs *d, struct slice path, struct slice acl)
{
	uint8_t *bytes = kv_malloc(path.n + acl.n);

	memcpy(bytes, path.p, path.n);
	if (acl.n > 0) {
		memcpy(bytes + path.n, acl.p, acl.n);
	}
	mem_grow((void **)&d->stack, &d->cap, d->depth + 1, sizeof *d->stack);
	d->stack[d->depth++] = (struct restore_znode){
	    slice_of(bytes, path.n), slice_of(bytes + path.n, acl.n), bytes};
}

static void pop(struct restore_dirs *d)
{
	kv_free(d->stack[--d->depth].bytes);
}

static struct slice acl_above(const struct restore_dirs *d, struct slice dir)
{
	for (size_t i = d->depth; i > 0; i--) {
		const struct restore_znode *znode = &d->stack[i - 1];

		if (znode->path.n == 1 || slice_below(dir, znode->path)) {
			return znode->acl;
		}
	}
	return slice_of(NULL, 0);
}

static void push_directory(struct restore_dirs *d, struct slice dir)
{
	const struct store_parent *saved = store_parents_find(d->saved, dir);
	struct store_parent guess = {
	    .key = dir, .attrs = acl_above(d, dir), .is_optional = true};

	if (saved == NULL && (dir.n > 1 || d->needs_root)) {
		(void)!store_parents_add(&d->unsaved, guess);
	}
	push(d, dir, saved != NULL ? saved->attrs : guess.attrs);
}

void restore_dirs_add_key(struct restore_dirs *d, struct slice key,
			  struct slice acl)
{
	struct store_parent *saved;

	PRE(key.n > 0 && key.p[0] == '/');
	note_restored(d->saved, key);
	if (!d->with_acls) {
		return;
	}
	if (d->depth == 0) {
		push_directory(d, slice_str("/"));
	}
	while (!slice_starts(key, d->stack[d->depth - 1].path)) {
		pop(d);
	}
	for (size_t n = d->stack[d->depth - 1].path.n + 1; n < key.n; n++) {
		if (key.p[n] == '/') {
			push_directory(d, slice_of(key.p, n));
		}
	}
	push(d, key, acl);
	saved = store_parents_find(d->saved, key);
	if (saved != NULL && saved->is_optional) {
		saved->attrs.n = 0; /* it is of a later moment than the key's */
	}
}

enum selection {
	SELECTED,   /* the filters pass the parent, or all that is below it */
	ON_THE_WAY, /* they may pass something below it */
	LEFT_OUT
};

static enum selection selection_of(const struct conf_route *conf,
				   struct slice key)
{
	uint8_t *bytes = kv_malloc(key.n + 1);
	struct slice below = slice_of(bytes, key.n == 1 ? 1 : key.n + 1);
	enum selection selection = ON_THE_WAY;

	memcpy(bytes, key.p, key.n);
	bytes[key.n] = '/';
	if (filter_pass(conf, key) || filter_pass(conf, below)) {
		selection = SELECTED;
	} else if (filter_leaves_out_below(conf, below)) {
		selection = LEFT_OUT;
	}
	kv_free(bytes);
	return filter_is_meta(conf, key) ? LEFT_OUT : selection;
}

static void count_directory(struct restore_paths *paths, struct slice key)
{
	if (paths->n++ == 0) {
		(void)slice_print(key, paths->example, sizeof paths->example);
	}
}

/* Goes backwards, so that children come before their parents. */
static void count_saved(const struct store_parents *list,
			const struct conf_route *conf,
			struct restore_result *result)
{
	for (size_t i = list->n; i > 0; i--) {
		const struct store_parent *parent = &list->items[i - 1];

		if (!parent->is_directory || parent->is_optional ||
		    parent->key.n == 1) {
			continue;
		}
		if (selection_of(conf, parent->key) == SELECTED) {
			result->matches++;
			note_restored(list, parent->key);
		} else if (parent->is_gone && conf->n_include > 0) {
			count_directory(&result->unselected, parent->key);
		}
	}
}

static void keep_selected(struct restore_dirs *d, const struct conf_route *conf)
{
	struct store_parents *list = d->saved;
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		struct store_parent parent = list->items[i];
		enum selection selection = selection_of(conf, parent.key);

		if (selection == ON_THE_WAY) {
			parent.is_optional = true;
		}
		if (!d->with_acls) {
			parent.attrs.n = 0;
		}
		if (selection != LEFT_OUT) {
			list->items[n++] = parent;
		}
	}
	list->n = n;
}

void restore_dirs_finish(struct restore_dirs *d, const struct conf_route *conf,
			 struct restore_result *result)
{
	count_saved(d->saved, conf, result);
	keep_selected(d, conf);
	for (size_t i = 0; i < d->unsaved.n; i++) {
		count_directory(&result->unsaved, d->unsaved.items[i].key);
		(void)!store_parents_add(d->saved, d->unsaved.items[i]);
	}
	store_parents_sort(d->saved);
	store_parents_free(&d->unsaved);
	while (d->depth > 0) {
		pop(d);
	}
	kv_free(d->stack);
}
