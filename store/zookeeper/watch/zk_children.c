/* zk_children.c: compares a list of a directory's children with the table of
 * znodes, for the general way of watching.
 *
 *   in the list, without watches ----> a todo that sets them
 *   in the table with watches, but not in the list --> a todo: it may be gone
 */
#include <stdlib.h>

#include "store/zookeeper/watch/zk_general.h"

/* The path of a child, in the scratch arena. p == NULL: no memory, and the
 * watch has ended. */
static struct slice child_path(struct zk_watch *zw, const struct zk_todo *dir,
			       struct slice name)
{
	struct slice at = dir->fetch.path;
	size_t base = at.n == 1 ? 0 : at.n;
	uint8_t *p;

	arena_reset(&zw->scratch);
	p = arena_alloc(&zw->scratch, base + 1 + name.n);
	if (p == NULL) {
		zk_watch_no_memory(zw);
		return slice_of(NULL, 0);
	}
	memcpy(p, at.p, base);
	p[base] = '/';
	memcpy(p + base + 1, name.p, name.n);
	return slice_of(p, base + 1 + name.n);
}

/* Handles a name in a list: a child without watches gets a todo that sets them.
 * *armed counts the children that have watches. An unreadable child is always
 * read again, as it may have been replaced without an event. */
static bool handle_name(struct zk_watch *zw, struct zk_todo *dir,
			struct slice name, size_t *armed)
{
	struct slice path = child_path(zw, dir, name);
	const struct zk_table_node *n;
	bool watched;

	if (path.p == NULL) {
		return false;
	}
	n = zk_table_find(&zw->general->table, path);
	*armed += n != NULL && n->armed;
	watched = n != NULL && n->armed && !n->unreadable;
	return zk_watch_key(zw, path).n == 0 || watched ||
	       zk_general_add_unarmed(zw, dir, path);
}

struct listed {
	struct zk_todo *dir;
	struct slice *names; /* ascending */
	size_t n;
};

static bool add_if_unlisted(void *ctx, struct slice name)
{
	const struct listed *l = ctx;
	struct zk_watch *zw = l->dir->owner;
	struct slice path;

	if (bsearch(&name, l->names, l->n, sizeof name, slice_order)) {
		return true;
	}
	path = child_path(zw, l->dir, name);
	return path.p != NULL && zk_general_add_unarmed(zw, l->dir, path);
}

/* More children of the directory are armed than the list contains, so some are
 * gone. Servers send no event for the delete of a znode that may not be read.
 * This adds todos for the armed children that are not in the list. (Some of
 * them may just be waiting for their own event.) */
static bool find_silent_deletes(struct zk_watch *zw, struct zk_todo *dir,
				const struct zk_table_node *node,
				const struct zk_reply *list)
{
	struct jute_in in = {.p = list->raw.p, .n = list->raw.n};
	struct listed l = {.dir = dir, .n = list->n_names};
	size_t i;
	bool ok;

	l.names = kv_calloc(l.n + 1, sizeof *l.names);
	if (l.names == NULL) {
		zk_watch_no_memory(zw);
		return false;
	}
	for (i = 0; i < l.n; i++) {
		l.names[i] = jute_get_bytes(&in, NULL);
	}
	qsort(l.names, l.n, sizeof *l.names, slice_order);
	ok = zk_table_armed(&zw->general->table, node, add_if_unlisted, &l);
	kv_free(l.names);
	return ok;
}

bool zk_children_compare(struct zk_watch *zw, struct zk_todo *dir,
			 const struct zk_reply *list)
{
	struct jute_in in = {.p = list->raw.p, .n = list->raw.n};
	size_t armed = 0, n = list->n_names;
	const struct zk_table_node *node;

	while (n-- > 0) {
		if (!handle_name(zw, dir, jute_get_bytes(&in, NULL), &armed)) {
			return false;
		}
	}
	node = zk_table_find(&zw->general->table, dir->fetch.path);
	return node == NULL || node->armed_below <= armed ||
	       find_silent_deletes(zw, dir, node, list);
}
