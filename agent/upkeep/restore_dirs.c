/* restore_dirs.c: matches a backup's parents with the keys and filters of a
 * restore. */
#include "agent/upkeep/restore_dirs.h"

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

static void add_if_unsaved(struct restore_dirs *d, struct slice dir)
{
	struct store_parent parent = {.key = dir, .is_optional = true};
	const struct store_parent *above;

	if (store_parents_find(d->saved, dir) != NULL) {
		return;
	}
	above = find_above(d->saved, dir);
	if (above != NULL) {
		parent.attrs = above->attrs;
	}
	(void)!store_parents_add(&d->unsaved, parent);
}

static void move_to_key(struct restore_dirs *d, struct slice key)
{
	size_t i = 0;

	mem_grow((void **)&d->last, &d->cap_last, key.n, sizeof *d->last);
	while (i < KV_MIN(key.n, d->n_last) && d->last[i].byte == key.p[i]) {
		i++;
	}
	for (; i < key.n; i++) {
		d->last[i] = (struct restore_dirs_byte){.byte = key.p[i]};
	}
	d->last[key.n - 1].is_seen = true;
	d->n_last = key.n;
}

void restore_dirs_add_key(struct restore_dirs *d, struct slice key)
{
	PRE(key.n > 0);
	note_restored(d->saved, key);
	if (!d->with_acls) {
		return;
	}
	move_to_key(d, key);
	for (size_t n = 2; n < key.n; n++) {
		if (key.p[n] == '/' && !d->last[n - 1].is_seen) {
			d->last[n - 1].is_seen = true;
			add_if_unsaved(d, slice_of(key.p, n));
		}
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
	kv_free(d->last);
}
