/* named.c: see named.h. */
#include "agent/write/named.h"

/* All scans have ended: sets `err` or `page`. */
static void join_pages(struct named *n)
{
	struct store_page *whole = &n->whole;

	for (size_t i = 0; i < n->n_scans; i++) {
		const struct store_page *page = n->scans[i].page;

		if (n->scans[i].err.status != KV_OK) {
			n->err = n->scans[i].err;
			return;
		}
		if (page->origin.epoch != *n->epoch) {
			(void)kv_fail(
			    &n->err, KV_NOT_REACHABLE,
			    "the %s was reconnected, and must be checked first",
			    n->side);
			return;
		}
		for (size_t k = 0; k < page->n; k++) {
			whole->pairs[whole->n++] = page->pairs[k];
		}
		whole->at = i == 0 ? page->at : KV_MIN(whole->at, page->at);
		whole->origin = page->origin;
	}
	n->page = whole;
}

static void scan_cb(struct store_scan *req)
{
	struct named *n = req->data;

	req->data = NULL;
	if (--n->pending == 0) {
		join_pages(n);
		n->cb(n);
	}
}

bool named_start(struct named *n, struct store *st, struct arena *arena)
{
	PRE(n->n_keys > 0 && n->each > 0);
	n->scans =
	    arena_alloc(arena, (n->n_keys / n->each + 1) * sizeof *n->scans);
	n->whole.pairs = arena_alloc(arena, n->n_keys * sizeof *n->whole.pairs);
	if (n->scans == NULL || n->whole.pairs == NULL) {
		(void)kv_fail(&n->err, KV_NO_MEMORY, "no memory to read keys");
		return false;
	}
	for (size_t at = 0; at < n->n_keys; at += n->each) {
		struct store_scan *req = &n->scans[n->n_scans++];

		*req = (struct store_scan){.keys = n->keys + at,
					   .n_keys =
					       KV_MIN(n->each, n->n_keys - at),
					   .names_only = n->names_only,
					   .cb = scan_cb,
					   .data = n};
		if (store_scan(st, req) != KV_OK) {
			req->data = NULL;
			break;
		}
		n->pending++;
	}
	if (n->pending == 0) {
		join_pages(n);
	}
	return n->pending > 0;
}

void named_cancel(struct named *n)
{
	for (size_t i = 0; i < n->n_scans; i++) {
		if (n->scans[i].data != NULL) {
			store_cancel(&n->scans[i].req);
		}
	}
}

void named_free(struct named *n)
{
	PRE(n->pending == 0);
	for (size_t i = 0; i < n->n_scans; i++) {
		store_page_free(n->scans[i].page);
	}
	n->n_scans = 0;
	n->page = NULL;
}
