/* zk_table.c: a hash table of znodes, each with a pointer to its parent; see
 * zk_table.h. */
#include "store/zookeeper/watch/zk_table.h"

#include <xxhash.h>

/* Is this the node's path? Compares the segments from the last to the first. */
static bool is_at(const struct zk_table_node *n, struct slice path)
{
	while (n != NULL && path.n >= n->name_n &&
	       memcmp(path.p + path.n - n->name_n, n->name, n->name_n) == 0) {
		path.n -= n->name_n;
		n = n->parent;
		if (n == NULL) {
			return path.n == 0;
		}
		if (n->parent == NULL && n->name_n == 1) {
			return path.n == 0; /* below "/" */
		}
	}
	return false;
}

void zk_table_free(struct zk_table *t)
{
	struct zk_table_node *n;
	size_t i;

	for (i = 0; i < t->n_buckets; i++) {
		while ((n = t->buckets[i]) != NULL) {
			t->buckets[i] = n->chain;
			kv_free(n);
		}
	}
	kv_free(t->buckets);
	*t = (struct zk_table){0};
}

struct zk_table_node *zk_table_find(const struct zk_table *t, struct slice path)
{
	uint32_t hash = (uint32_t)XXH3_64bits(path.p, path.n);
	struct zk_table_node *n;

	if (t->n_buckets == 0) {
		return NULL;
	}
	n = t->buckets[hash & (t->n_buckets - 1)];
	while (n != NULL && (n->hash != hash || !is_at(n, path))) {
		n = n->chain;
	}
	return n;
}

/* Doubles the buckets. Without memory for that, the chains become longer.
 * False: there are no buckets at all. */
static bool grow(struct zk_table *t)
{
	size_t n = t->n_buckets == 0 ? 64 : t->n_buckets * 2;
	struct zk_table_node **fresh =
	    kv_calloc(n, sizeof(struct zk_table_node *));
	size_t i;

	if (fresh == NULL) {
		return t->n_buckets > 0;
	}
	for (i = 0; i < t->n_buckets; i++) {
		struct zk_table_node *node;

		while ((node = t->buckets[i]) != NULL) {
			t->buckets[i] = node->chain;
			node->chain = fresh[node->hash & (n - 1)];
			fresh[node->hash & (n - 1)] = node;
		}
	}
	kv_free(t->buckets);
	t->buckets = fresh;
	t->n_buckets = n;
	return true;
}

/* The part of the path behind that of the parent: "/name". The whole path for
 * the root. */
static struct slice last_segment(const struct zk_table_node *parent,
				 struct slice path)
{
	size_t n = path.n;

	if (parent == NULL) {
		return path;
	}
	do {
		n--;
	} while (n > 0 && path.p[n] != '/');
	return slice_of(path.p + n, path.n - n);
}

static struct zk_table_node *
add(struct zk_table *t, struct zk_table_node *parent, struct slice path)
{
	struct slice name = last_segment(parent, path);
	struct zk_table_node **bucket;
	struct zk_table_node *n;

	if (t->n >= t->n_buckets && !grow(t)) {
		return NULL;
	}
	n = kv_malloc(sizeof *n + name.n);
	if (n == NULL) {
		return NULL;
	}
	memset(n, 0, sizeof *n);
	memcpy(n->name, name.p, name.n);
	n->name_n = (uint32_t)name.n;
	n->hash = (uint32_t)XXH3_64bits(path.p, path.n);
	n->unread = true;
	n->parent = parent;
	if (parent != NULL) {
		parent->below++;
	}
	bucket = &t->buckets[n->hash & (t->n_buckets - 1)];
	n->chain = *bucket;
	*bucket = n;
	t->n++;
	return n;
}

struct slice zk_table_above(struct slice path)
{
	size_t n = path.n;

	while (n > 1 && path.p[n - 1] != '/') {
		n--;
	}
	return slice_of(path.p, n > 1 ? n - 1 : 1);
}

struct zk_table_node *zk_table_reach(struct zk_table *t, struct slice root,
				     struct slice path)
{
	struct zk_table_node *n = zk_table_find(t, path);
	struct zk_table_node *parent = NULL;

	if (n != NULL) {
		return n;
	}
	if (!slice_eq(path, root)) {
		parent = zk_table_reach(t, root, zk_table_above(path));
		if (parent == NULL) {
			return NULL;
		}
	}
	return add(t, parent, path);
}

void zk_table_arm(struct zk_table_node *n, bool armed)
{
	if (n->parent != NULL) {
		n->parent->armed_below += armed;
		n->parent->armed_below -= n->armed;
	}
	n->armed = armed;
}

bool zk_table_armed(const struct zk_table *t, const struct zk_table_node *dir,
		    bool (*one)(void *ctx, struct slice name), void *ctx)
{
	const struct zk_table_node *n;
	size_t i;

	for (i = 0; i < t->n_buckets; i++) {
		for (n = t->buckets[i]; n != NULL; n = n->chain) {
			if (n->armed && n->parent == dir &&
			    !one(ctx, slice_of(n->name + 1, n->name_n - 1))) {
				return false;
			}
		}
	}
	return true;
}

static void remove_node(struct zk_table *t, struct zk_table_node *n)
{
	struct zk_table_node **p = &t->buckets[n->hash & (t->n_buckets - 1)];

	while (*p != n) {
		p = &(*p)->chain;
	}
	*p = n->chain;
	t->n--;
	if (n->parent != NULL) {
		n->parent->below--;
	}
	kv_free(n);
}

void zk_table_forget(struct zk_table *t, struct zk_table_node *n)
{
	n->index = 0;
	zk_table_arm(n, false);
	n->is_key = n->is_null = n->was_gone = n->unreadable = false;
	n->unread = true;
	while (n != NULL && n->below == 0 && !n->is_key && !n->armed) {
		struct zk_table_node *parent = n->parent;

		remove_node(t, n);
		n = parent;
	}
}
