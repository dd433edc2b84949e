/* inventory.c: keeps the largest parts of a tree in sorted lists. */
#include "agent/rules/inventory.h"

/* Of equal rows, a directory comes before what is in it. */
static bool outranks(const struct inventory_row *row, struct slice key,
		     uint64_t rank, uint64_t detail)
{
	if (rank != row->rank) {
		return rank > row->rank;
	}
	if (detail != row->detail) {
		return detail > row->detail;
	}
	return slice_cmp(key, slice_of(row->key, row->length)) < 0;
}

static size_t find_place(const struct inventory_rows *l, struct slice key,
			 uint64_t rank, uint64_t detail)
{
	size_t low = 0, high = l->n;

	/* Most keys rank below the whole list. */
	if (l->n == 0 || !outranks(l->rows[l->n - 1], key, rank, detail)) {
		return l->n;
	}
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (outranks(l->rows[middle], key, rank, detail)) {
			high = middle;
		} else {
			low = middle + 1;
		}
	}
	return low;
}

void inventory_add(struct inventory *inv, enum inventory_list list,
		   struct slice key, uint64_t rank, uint64_t detail)
{
	struct inventory_rows *l = &inv->lists[list];
	size_t most =
	    list < INVENTORY_VALUES ? INVENTORY_DIRECTORIES : INVENTORY_KEYS;
	struct inventory_row *row;
	size_t at = find_place(l, key, rank, detail);

	l->total++;
	if (at == most) {
		return;
	}
	if (l->n == most) {
		kv_free(l->rows[--l->n]);
	}
	row = kv_malloc(sizeof *row + key.n);
	*row = (struct inventory_row){
	    .rank = rank, .detail = detail, .length = key.n};
	memcpy(row->key, key.p, key.n);
	mem_grow((void **)&l->rows, &l->cap, l->n + 1, sizeof row);
	memmove(&l->rows[at + 1], &l->rows[at], (l->n - at) * sizeof row);
	l->rows[at] = row;
	l->n++;
}

void inventory_add_node(struct inventory *inv, struct slice path,
			const struct outline_node *node)
{
	bool is_shown = node->depth <= inv->depth && node->children > 0;
	/* A leased key counts for the deepest directory that is shown. */
	uint64_t leased =
	    node->depth == inv->depth ? node->leased : node->leased_children;

	inv->sequential += node->sequential;
	if (node->depth == 0) {
		inv->keys = node->keys;
		inv->bytes = node->bytes;
		inv->leased = node->leased;
	} else if (is_shown && node->keys > 0) {
		inventory_add(inv, INVENTORY_SUBTREES, path, node->bytes,
			      node->keys);
	}
	if (is_shown && leased > 0) {
		inventory_add(inv, INVENTORY_LEASES, path, leased, 0);
	}
	if (node->children > 0) {
		inventory_add(inv, INVENTORY_CHILDREN, path, node->children, 0);
	}
	if (outline_is_numbering(node)) {
		inventory_add(inv, INVENTORY_COUNTERS, path, node->counter,
			      node->sequential);
	}
}

void inventory_free(struct inventory *inv)
{
	for (size_t list = 0; list < INVENTORY_LISTS; list++) {
		for (size_t i = 0; i < inv->lists[list].n; i++) {
			kv_free(inv->lists[list].rows[i]);
		}
		kv_free(inv->lists[list].rows);
	}
}
