/* node.c: builds the tree of a YAML or JSON text. See reader.h. */
#include <stdlib.h>

#include "store/document/reader.h"

struct member {
	struct doc_node *node;
	size_t position;
};

struct doc_node *doc_copy(struct doc_reader *r, const struct doc_node *n)
{
	struct doc_node *copy;

	r->node_bytes += DOC_ITEM_BYTES + n->text.n;
	if (!doc_fits(r, r->node_bytes)) {
		return NULL;
	}
	copy = arena_memdup(&r->nodes, n, sizeof *n);
	if (copy == NULL) {
		doc_no_memory(r);
		return NULL;
	}
	copy->next = NULL;
	return copy;
}

struct doc_node *doc_scalar(struct doc_reader *r, enum doc_kind kind,
			    struct slice text)
{
	struct doc_node n = {.kind = kind,
			     .text = text,
			     .line = r->line,
			     .size = (uint32_t)(DOC_ITEM_BYTES + text.n)};

	return doc_copy(r, &n);
}

void doc_check_depth(struct doc_reader *r, unsigned levels)
{
	if (levels > DOC_DEPTH_MAX) {
		doc_refuse(r, "nested more than %d levels deep", DOC_DEPTH_MAX);
	}
}

struct doc_node *doc_begin(struct doc_reader *r, enum doc_kind kind,
			   unsigned depth)
{
	struct doc_node n = {
	    .kind = kind, .line = r->line, .size = DOC_ITEM_BYTES};

	doc_check_depth(r, depth + 1);
	return doc_copy(r, &n);
}

static int by_name(const void *a, const void *b)
{
	const struct member *x = a, *y = b;
	int order = slice_cmp(x->node->name, y->node->name);

	if (order != 0) {
		return order;
	}
	return (x->position > y->position) - (x->position < y->position);
}

/* Of the members with one name, the first wins. The others must be merged ones.
 */
static void find_overridden(struct doc_reader *r, struct doc_node *map)
{
	struct member *members = NULL;
	size_t n = 0, cap = 0;

	for (struct doc_node *m = map->first; m != NULL; m = m->next) {
		if (!kv_grow((void **)&members, &cap, n + 1, sizeof *members)) {
			doc_no_memory(r);
			break;
		}
		members[n] = (struct member){m, n};
		n++;
	}
	if (n > 1) {
		qsort(members, n, sizeof *members, by_name);
	}
	for (size_t i = 1; i < n && doc_ok(r); i++) {
		const struct doc_node *before = members[i - 1].node;
		struct doc_node *m = members[i].node;

		m->overridden = slice_eq(before->name, m->name);
		if (m->overridden && !m->merged) {
			doc_refuse_duplicate(r, m->name, before->line, m->line);
		}
	}
	kv_free(members);
}

struct doc_node *doc_close(struct doc_reader *r, struct doc_node *n)
{
	struct doc_node **link = &n->first;

	if (n->kind == DOC_MAP && doc_ok(r)) {
		find_overridden(r, n);
	}
	n->height = 1;
	while (*link != NULL) {
		struct doc_node *child = *link;

		if (child->overridden) {
			*link = child->next;
			continue;
		}
		n->size += child->size + (uint32_t)child->name.n;
		n->height = (uint8_t)KV_MAX(n->height, child->height + 1);
		link = &child->next;
	}
	return doc_ok(r) ? n : NULL;
}

void doc_forget_nodes(struct doc_reader *r)
{
	arena_reset(&r->nodes);
	r->node_bytes = 0;
}
