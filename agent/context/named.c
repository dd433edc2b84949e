/* named.c: reads keys by name. */
#include "agent/context/named.h"

#include <stdlib.h>

#include "store/internal/page_nodes.h"

/* The keys of one scan if the store sets no limit. */
#define SCAN_KEYS 1024

void named_add(struct named *n, struct slice key)
{
	void *keys = n->keys;

	if (key.n > 0) {
		mem_grow(&keys, &n->cap, n->n_keys + 1, sizeof *n->keys);
		n->keys = keys;
		n->keys[n->n_keys++] = key;
	}
}

/* All scans have ended: sets `err` or `page`. */
static void join_pages(struct named *n)
{
	struct store_page *whole = &n->whole;

	whole->pairs =
	    arena_alloc(&whole->arena, n->n_keys * sizeof *whole->pairs);
	for (size_t i = 0; i < n->n_scans; i++) {
		const struct store_page *page = n->scans[i].page;

		if (n->scans[i].err.status != KV_OK) {
			n->err = n->scans[i].err;
			return;
		}
		if (n->epoch != NULL && page->origin.epoch != *n->epoch) {
			(void)kv_fail(
			    &n->err, KV_NOT_REACHABLE,
			    "the %s was reconnected, and must be checked first",
			    n->side);
			return;
		}
		for (size_t k = 0; n->n_keys > 0 && k < page->n; k++) {
			whole->pairs[whole->n++] = page->pairs[k];
		}
		whole->at = i == 0 ? page->at : KV_MIN(whole->at, page->at);
		whole->unbroken = (i == 0 || whole->unbroken) && page->unbroken;
		whole->origin = page->origin;
	}
	n->page = whole;
}

static void scan_cb(struct store_scan *req)
{
	struct named *n = req->data;

	if (--n->pending == 0) {
		join_pages(n);
		n->cb(n);
	}
}

void named_start(struct named *n)
{
	size_t each =
	    n->each > 0 ? n->each : store_capabilities(n->store)->max_ops;
	size_t count;

	PRE(n->n_scans == 0);
	each = each > 0 ? each : SCAN_KEYS;
	if (n->n_keys > 0) {
		qsort(n->keys, n->n_keys, sizeof *n->keys, slice_order);
		count = (n->n_keys + each - 1) / each;
	} else {
		count = n->needs_origin ? 1 : 0;
	}
	n->scans = kv_calloc(count + 1, sizeof *n->scans);
	while (n->n_scans < count) {
		size_t first = n->n_scans * each;
		struct store_scan *req = &n->scans[n->n_scans++];

		*req = (struct store_scan){.names_only = n->names_only,
					   .with_gone = n->with_gone,
					   .with_acls = n->with_acls,
					   .at = n->at,
					   .since = n->since,
					   .cb = scan_cb,
					   .data = n};
		if (n->n_keys > 0) {
			req->keys = n->keys + first;
			req->n_keys = KV_MIN(each, n->n_keys - first);
		} else {
			req->limit = 1;
		}
		if (store_scan(n->store, req) != KV_OK) {
			break;
		}
		n->pending++;
	}
	if (n->pending == 0) {
		join_pages(n);
		n->cb(n);
	}
}

bool named_is_busy(const struct named *n)
{
	return n->pending > 0;
}

void named_cancel(struct named *n)
{
	for (size_t i = 0; i < n->n_scans; i++) {
		store_cancel(&n->scans[i].req);
	}
}

bool named_has(const struct named *n, struct slice key)
{
	return n->n_keys > 0 && bsearch(&key, n->keys, n->n_keys, sizeof key,
					slice_order) != NULL;
}

static int compare_with_pair(const void *key, const void *pair)
{
	return slice_order(key, &((const struct store_pair *)pair)->key);
}

const struct store_pair *named_find(const struct named *n, struct slice key)
{
	return bsearch(&key, n->page->pairs, n->page->n, sizeof *n->page->pairs,
		       compare_with_pair);
}

bool named_is_released(const struct named *n, struct slice key)
{
	const struct store_pair *pair = named_find(n, key);

	return pair != NULL && pair->is_released;
}

uint64_t named_created(const struct named *n, struct slice key)
{
	const struct store_pair *pair = named_find(n, key);

	return pair != NULL ? store_pair_created(pair) : 0;
}

/* See store_node.other_index. */
static const struct store_node *node_of(const struct named *n, struct slice key)
{
	for (size_t i = 0; i < n->n_scans; i++) {
		for (const struct store_node *node = n->scans[i].page->nodes;
		     node != NULL; node = node->next) {
			if (slice_eq(node->key, key)) {
				return node;
			}
		}
	}
	return NULL;
}

static uint64_t other_index_of(const struct named *n, struct slice key)
{
	const struct store_node *node = node_of(n, key);

	return node == NULL ? 0 : node->other_index;
}

enum row_finding named_compare(const struct named *n, struct slice key,
			       enum row_side side, const struct state_row *row)
{
	enum row_finding finding = row_compare(side, row, named_find(n, key));

	if (finding == ROW_OLDER && side == ROW_AT_SOURCE &&
	    other_index_of(n, key) >= row->source_index) {
		return ROW_UNKNOWN;
	}
	return finding;
}

void named_free(struct named *n)
{
	PRE(n->pending == 0);
	for (size_t i = 0; i < n->n_scans; i++) {
		store_page_free(n->scans[i].page);
	}
	arena_free(&n->whole.arena);
	kv_free(n->scans);
	kv_free(n->keys);
	*n = (struct named){.err = n->err};
}
