/* trees.c: an index of the sources and targets of routes. A trie over the
 * keys of store_index_keys(), with a node for each byte. The keys that match
 * one are above and below its node. */
#include "agent/process/trees.h"

#include <stdlib.h>

struct tree_node {
	struct tree_node *parent, *child, *sibling;
	struct list keys[2][2]; /* by tree_use, and by whether they are weak */
	size_t users;		/* keys at this node or below it */
	uint8_t byte;
};

struct tree_key {
	struct list link;
	struct tree_key *next; /* of the same route */
	struct tree_node *node;
	struct pair_end *end;
	enum tree_use use;
	bool weak;
};

/* The pointer to the child for `byte`, or the NULL after the last child. */
static struct tree_node **slot_of(struct trees *t, struct tree_node *parent,
				  uint8_t byte)
{
	struct tree_node **slot = parent == NULL ? &t->root : &parent->child;

	while (*slot != NULL && (*slot)->byte != byte) {
		slot = &(*slot)->sibling;
	}
	return slot;
}

static void drop_keys(struct trees *t, struct tree_key *key)
{
	for (struct tree_key *next; key != NULL; key = next) {
		list_remove(&key->link);
		for (struct tree_node *n = key->node, *up; n != NULL; n = up) {
			up = n->parent;
			if (--n->users == 0) {
				*slot_of(t, up, n->byte) = n->sibling;
				kv_free(n);
			}
		}
		next = key->next;
		kv_free(key);
	}
}

struct adding {
	struct trees *trees;
	struct pair_end *end;
	enum tree_use use;
	struct tree_key *keys;
};

static bool add_key(void *ctx, struct slice bytes, bool weak)
{
	struct adding *a = ctx;
	struct tree_key *key = kv_malloc(sizeof *key);

	PRE(bytes.n > 0);
	*key = (struct tree_key){
	    .next = a->keys, .end = a->end, .use = a->use, .weak = weak};
	list_init(&key->link);
	a->keys = key;
	for (size_t i = 0; i < bytes.n; i++) {
		struct tree_node **slot =
		    slot_of(a->trees, key->node, bytes.p[i]);

		if (*slot == NULL) {
			*slot = kv_malloc(sizeof **slot);
			**slot = (struct tree_node){.parent = key->node,
						    .byte = bytes.p[i]};
			for (size_t k = 0; k < 4; k++) {
				list_init(&(*slot)->keys[k / 2][k % 2]);
			}
		}
		key->node = *slot;
		key->node->users++;
	}
	list_push_back(&key->node->keys[a->use][weak], &key->link);
	return true;
}

void trees_add(struct trees *t, const struct store_registry *registry,
	       struct pair_end *end)
{
	struct adding a = {.trees = t, .end = end, .use = TREE_READERS};

	(void)!store_index_keys(registry, end->conf->source, add_key, &a);
	a.use = TREE_WRITERS;
	(void)!store_index_keys(registry, end->conf->target, add_key, &a);
	drop_keys(t, end->keys);
	end->keys = a.keys;
	end->order = end->order != 0 ? end->order : ++t->n_added;
}

void trees_remove(struct trees *t, struct pair_end *end)
{
	drop_keys(t, end->keys);
	end->keys = NULL;
}

/* ---- searching ---- */

struct tree_walk trees_walk(const struct pair_end *end, enum tree_use use)
{
	return (struct tree_walk){.use = use, .key = end->keys};
}

/* The key's own node, then all below it, then all above it. */
static struct tree_node *next_node(struct tree_walk *w)
{
	struct tree_node *n = w->node;

	if (n == NULL) {
		w->above = false;
		return w->key->node;
	}
	if (w->above || n->child != NULL) {
		return w->above ? n->parent : n->child;
	}
	while (n != w->key->node && n->sibling == NULL) {
		n = n->parent;
	}
	w->above = n == w->key->node;
	return w->above ? n->parent : n->sibling;
}

struct pair_end *trees_next(struct tree_walk *w)
{
	/* The keys of the target come first in a route's chain. */
	while (w->key != NULL && w->key->use == TREE_WRITERS) {
		if (w->node != NULL &&
		    w->at->next != &w->node->keys[w->use][w->weak]) {
			w->at = w->at->next;
			return kv_container_of(w->at, struct tree_key, link)
			    ->end;
		}
		w->weak = w->node != NULL && !w->weak && !w->key->weak;
		if (!w->weak) {
			w->node = next_node(w);
		}
		if (w->node != NULL) {
			w->at = &w->node->keys[w->use][w->weak];
		} else {
			w->key = w->key->next;
		}
	}
	return NULL;
}

static int by_order(const void *x, const void *y)
{
	const struct pair_end *const *a = x, *const *b = y;

	return ((*a)->order > (*b)->order) - ((*a)->order < (*b)->order);
}

void trees_list(const struct pair_end *end, enum tree_use use,
		struct pair_ends *list)
{
	struct tree_walk w = trees_walk(end, use);
	size_t first = list->n, n = first;

	for (struct pair_end *e; (e = trees_next(&w)) != NULL;) {
		mem_grow((void **)&list->at, &list->cap, n + 1,
			 sizeof *list->at);
		list->at[n++] = e;
	}
	if (n > first) {
		qsort(list->at + first, n - first, sizeof *list->at, by_order);
	}
	for (size_t i = first; i < n; i++) {
		if (i == first || list->at[i] != list->at[list->n - 1]) {
			list->at[list->n++] = list->at[i];
		}
	}
}
