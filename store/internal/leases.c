/* leases.c: the parts of leases.h that all backends share. */
#include "store/internal/leases.h"

#include <stdlib.h>

#include "store/calls/store_impl.h"

int store_named_lease_order(const void *a, const void *b)
{
	const struct store_named_lease *x = a, *y = b;

	return (x->id > y->id) - (x->id < y->id);
}

size_t store_distinct_leases(struct store_named_lease *leases, size_t n)
{
	size_t kept = 0;

	qsort(leases, n, sizeof *leases, store_named_lease_order);
	for (size_t i = 0; i < n; i++) {
		if (kept == 0 || leases[i].id != leases[kept - 1].id) {
			leases[kept++] = leases[i];
		}
	}
	return kept;
}

static void deliver(struct store_req *r)
{
	struct store_leases *req = kv_container_of(r, struct store_leases, req);

	req->cb(req);
}

int store_leases(struct store *st, struct store_leases *req)
{
	PRE(req->cb != NULL && req->n > 0 && st->caps.named_leases);
	kv_err_clear(&req->err);
	if (store_accepts(st, &req->err) != KV_OK) {
		return req->err.status;
	}
	qsort(req->leases, req->n, sizeof *req->leases,
	      store_named_lease_order);
	req_begin(st, &req->req, STORE_REQ_LEASES, deliver);
	return req_submitted(&req->req, st->ops->leases(st, req), &req->err);
}

bool store_lists_leases(const struct store *st)
{
	return store_tells_leases(st) &&
	       (st->flags & STORE_MIRRORS_LEASES) == 0;
}

static const struct store_ops *backend_of(const struct store_registry *r,
					  const char *uri)
{
	const struct store_ops *ops = NULL;
	struct uri *u;

	if (uri_parse(uri, &u, NULL) == KV_OK) {
		ops = registry_find(r, u->scheme);
		uri_free(u);
	}
	return ops;
}

struct store_lease_support store_lease_support(const struct store_registry *r,
					       const char *source,
					       const char *target)
{
	const struct store_ops *from = backend_of(r, source);
	const struct store_ops *to = backend_of(r, target);
	struct store_lease_support support = {};

	if (from != NULL) {
		support.source_shows = from->has_leases || from->shows_leases;
	}
	if (to != NULL) {
		support.target_holds = to->lease != NULL || to->shows_leases;
	}
	return support;
}
