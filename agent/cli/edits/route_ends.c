/* route_ends.c: names the stores of a route or of a saved ledger. */
#include "agent/cli/edits/route_ends.h"

#include "agent/route/identity/fingerprint.h"
#include "store/base/text/host.h"

bool route_ends_of_conf(struct route_ends *e,
			const struct store_registry *registry,
			const struct conf_route *conf)
{
	*e = (struct route_ends){0};
	if (store_name(registry, conf->source, &e->source, NULL) != KV_OK ||
	    store_name(registry, conf->target, &e->target, NULL) != KV_OK) {
		route_ends_free(e);
		return false;
	}
	route_fingerprint(conf, e->source, e->target, &e->stores, &e->filters);
	return true;
}

static struct store *name_side(const struct store_registry *registry,
			       const char *stores, const char *side)
{
	char *uri = fingerprint_uri(stores, side);
	struct store *st = NULL;

	if (uri != NULL && store_name(registry, uri, &st, NULL) != KV_OK) {
		st = NULL;
	}
	kv_free(uri);
	return st;
}

void route_ends_of_ledger(struct route_ends *e,
			  const struct store_registry *registry,
			  const char *stores, const char *filters)
{
	e->stores = kv_strdup(stores);
	e->filters = kv_strdup(filters);
	e->source = name_side(registry, stores, "source");
	e->target = name_side(registry, stores, "target");
}

void route_ends_free(struct route_ends *e)
{
	store_forget(e->source);
	store_forget(e->target);
	kv_free(e->stores);
	kv_free(e->filters);
	*e = (struct route_ends){0};
}

static bool overlap(const struct store *a, const struct store *b)
{
	return a != NULL && b != NULL && store_overlap(a, b);
}

/* TLS often has a port of its own, so this compares only the first hosts. The
 * stores are of one backend, or NULL. */
static bool has_switched_tls(const struct store *a, const struct store *b)
{
	struct host_port x, y;

	if (a == NULL || b == NULL ||
	    strcmp(store_uri(a)->scheme, store_uri(b)->scheme) == 0) {
		return false;
	}
	x = host_split(slice_str(store_uri(a)->endpoints[0]));
	y = host_split(slice_str(store_uri(b)->endpoints[0]));
	return x.port.n > 0 && y.port.n > 0 && host_eq(x.host, y.host);
}

/* Do they list the same server first, whatever their options? */
static bool share_server(const struct store *a, const struct store *b)
{
	if (a == NULL || b == NULL || store_uri(a)->path != NULL) {
		return false;
	}
	return has_switched_tls(a, b) ||
	       strcmp(store_uri(a)->endpoints[0], store_uri(b)->endpoints[0]) ==
		   0;
}

/* Are these the same trees, of which at most one has moved? */
static bool may_have_moved(const struct route_ends *now,
			   const struct route_ends *earlier)
{
	struct slice ours = slice_str(now->stores);
	struct slice theirs = slice_str(earlier->stores);

	if (!fingerprint_same_trees(theirs, ours)) {
		return false;
	}
	if (fingerprint_same_side(theirs, ours, "target") ||
	    share_server(now->target, earlier->target)) {
		return true;
	}
	/* Other servers may be the same store. Another path is another backup.
	 */
	if (store_uri(now->target)->path != NULL) {
		return false;
	}
	return fingerprint_same_side(theirs, ours, "source") ||
	       share_server(now->source, earlier->source);
}

bool route_ends_take_over(const struct route_ends *now,
			  const struct route_ends *earlier)
{
	if (may_have_moved(now, earlier)) {
		return true;
	}
	/* The prefixes may be spelled differently, as with raw_prefix. */
	return overlap(now->source, earlier->source) &&
	       overlap(now->target, earlier->target);
}

bool route_ends_read_other_path(const struct route_ends *now,
				const struct route_ends *earlier)
{
	return store_uri(now->source)->path != NULL &&
	       !overlap(now->source, earlier->source);
}

bool route_ends_are_related(const struct route_ends *a,
			    const struct route_ends *b)
{
	return overlap(a->target, b->target) ||
	       (overlap(a->source, b->target) && overlap(a->target, b->source));
}

bool route_ends_differ_in_tls(const struct route_ends *now,
			      const struct route_ends *earlier)
{
	bool at_source = has_switched_tls(now->source, earlier->source);
	bool at_target = has_switched_tls(now->target, earlier->target);

	if (at_source) {
		return at_target || overlap(now->target, earlier->target);
	}
	return at_target && overlap(now->source, earlier->source);
}
