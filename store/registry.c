/* registry.c: the backends that a program knows, and their URI schemes. */
#include <stdio.h>
#include <stdlib.h>

#include "store/base/options.h"
#include "store/base/share.h"
#include "store/base/text/decimal.h"
#include "store/base/text/host.h"
#include "store/base/text/shown.h"
#include "store/calls/store_impl.h"

static bool has_scheme(const struct store_ops *ops, const char *scheme)
{
	const char *const *s;

	for (s = ops->schemes; *s != NULL; s++) {
		if (strcmp(*s, scheme) == 0) {
			return true;
		}
	}
	return false;
}

const struct store_ops *registry_find(const struct store_registry *r,
				      const char *scheme)
{
	size_t i;

	for (i = 0; i < r->n; i++) {
		if (has_scheme(r->ops[i], scheme)) {
			return r->ops[i];
		}
	}
	return NULL;
}

/* Checks that the URIs do not give an option different values. */
static int same_option(const struct store_ops *ops, const struct uri *a,
		       const struct uri *b, const char *name,
		       struct kv_err *err)
{
	char *x = NULL, *y = NULL;
	int rv =
	    option_text(ops->options, a->options, a->n_options, name, &x, err);

	if (rv == KV_OK) {
		rv = option_text(ops->options, b->options, b->n_options, name,
				 &y, err);
	}
	if (rv == KV_OK && x != NULL && y != NULL && strcmp(x, y) != 0) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "%s: option %s is not the same at both ends; "
			     "remove it from one URI",
			     ops->name, name);
	}
	kv_free(x);
	kv_free(y);
	return rv;
}

static int pair_flag(const struct store_registry *r, const struct uri *a,
		     const struct uri *b, unsigned *flag, struct kv_err *err)
{
	const struct store_ops *ops = registry_find(r, a->scheme);
	const char *const *name;
	int rv = KV_OK;

	if (ops == NULL || ops != registry_find(r, b->scheme) ||
	    !ops->has_attrs) {
		return KV_OK;
	}
	for (name = ops->attrs_options;
	     name != NULL && *name != NULL && rv == KV_OK; name++) {
		rv = same_option(ops, a, b, *name, err);
	}
	*flag = rv == KV_OK ? STORE_ATTRS : 0;
	return rv;
}

int store_attrs_flag(const struct store_registry *r, const char *uri_a,
		     const char *uri_b, unsigned *flag, struct kv_err *err)
{
	struct uri *a, *b;
	int rv = uri_parse(uri_a, &a, err);

	*flag = 0;
	if (rv != KV_OK) {
		return rv;
	}
	rv = uri_parse(uri_b, &b, err);
	if (rv == KV_OK) {
		rv = pair_flag(r, a, b, flag, err);
		uri_free(b);
	}
	uri_free(a);
	return rv;
}

static int leases_of(const struct store_registry *r, const char *text,
		     bool target, struct kv_err *err)
{
	const struct store_ops *ops;
	struct uri *u;
	int rv = uri_parse(text, &u, err);

	if (rv != KV_OK) {
		return rv;
	}
	ops = registry_find(r, u->scheme);
	if (ops == NULL || !ops->has_leases || (target && ops->lease == NULL)) {
		rv = kv_fail(err, KV_BAD_ARGUMENT, "the %s (%s) %s",
			     target ? "target" : "source",
			     ops == NULL ? u->scheme : ops->name,
			     target ? "cannot attach keys to a lease"
				    : "does not report which keys are leased");
	}
	uri_free(u);
	return rv;
}

int store_leases_check(const struct store_registry *r, const char *source,
		       const char *target, struct kv_err *err)
{
	int rv = leases_of(r, source, false, err);

	return rv == KV_OK ? leases_of(r, target, true, err) : rv;
}

/* Writes all schemes to buf, separated by commas, and returns it. */
static char *list_schemes(const struct store_registry *r, char *buf, size_t cap)
{
	const char *const *s;
	size_t i, n = 0;
	int got;

	PRE(cap > 0);
	buf[0] = '\0';
	for (i = 0; i < r->n; i++) {
		for (s = r->ops[i]->schemes; *s != NULL; s++) {
			got = snprintf(buf + n, cap - n, "%s%s",
				       n == 0 ? "" : ", ", *s);
			if (got < 0 || (size_t)got >= cap - n) {
				return buf; /* cut */
			}
			n += (size_t)got;
		}
	}
	return buf;
}

/* The scheme of the store that usually listens on this port, or NULL. */
static const char *scheme_of_port(uint64_t port, bool tls)
{
	switch (port) {
	case 2379:
		return tls ? "etcds" : "etcd";
	case 2181:
	case 2281:
		return tls || port == 2281 ? "zks" : "zk";
	case 8500:
	case 8501:
		return tls || port == 8501 ? "consuls" : "consul";
	default:
		return NULL;
	}
}

/* The port of the first server, or 0. */
static uint64_t first_port(const struct uri *u)
{
	/* HOST:PORT is parsed as the scheme HOST with the path PORT. */
	struct slice port = u->n_endpoints == 0
				? slice_of(u->path, strcspn(u->path, ",/"))
				: host_split(slice_str(u->endpoints[0])).port;
	uint64_t number;

	return decimal_parse(port, &number) ? number : 0;
}

/* The scheme of the backend that "zookeeper", "etcdv3" or "consol" means, or
 * NULL. */
static const char *similar_scheme(const struct store_registry *r,
				  const char *typed)
{
	for (size_t i = 0; i < r->n; i++) {
		const struct store_ops *ops = r->ops[i];
		bool wants_tls =
		    typed[strlen(typed) - 1] == 's' && ops->schemes[1] != NULL;

		if (strncmp(typed, ops->name, strlen(ops->name)) == 0 ||
		    shown_typos(typed, ops->name) != SIZE_MAX) {
			return ops->schemes[wants_tls ? 1 : 0];
		}
	}
	return NULL;
}

int registry_refuse(const struct store_registry *r, const struct uri *u,
		    struct kv_err *err)
{
	/* In a URI with an '@', what looks like the scheme may be a user's
	 * name: do not repeat it. */
	bool shown = strchr(u->text, '@') == NULL;
	bool tls = strcmp(u->scheme, "https") == 0;
	const char *usual = scheme_of_port(first_port(u), tls);
	const char *similar = similar_scheme(r, u->scheme);
	char schemes[256];

	if (u->n_endpoints == 0 && first_port(u) != 0) {
		return kv_fail(err, KV_BACKEND_NOT_SUPPORTED,
			       "put %s:// before the address",
			       usual != NULL ? usual
					     : "zk://, etcd:// or consul");
	}
	if (tls || strcmp(u->scheme, "http") == 0) {
		const char *either =
		    tls ? "etcds:// or consuls" : "etcd:// or consul";

		return kv_fail(err, KV_BACKEND_NOT_SUPPORTED,
			       "write %s:// instead of %s://",
			       usual != NULL ? usual : either, u->scheme);
	}
	if (similar != NULL) {
		return kv_fail(err, KV_BACKEND_NOT_SUPPORTED,
			       "unknown scheme; write %s:%s", similar,
			       u->n_endpoints > 0 ? "//" : "PATH");
	}
	return kv_fail(
	    err, KV_BACKEND_NOT_SUPPORTED,
	    "no backend for the scheme%s%.40s; supported schemes: %s",
	    shown ? " " : "", shown ? u->scheme : "",
	    list_schemes(r, schemes, sizeof schemes));
}

int store_register(struct store_registry *r, const struct store_ops *ops,
		   struct kv_err *err)
{
	const char *const *s;
	void *items = r->ops;

	PRE(ops->open != NULL && ops->scan != NULL && ops->changes != NULL);
	PRE(ops->unwatch != NULL && ops->write != NULL);
	PRE(ops->cancel != NULL && ops->close != NULL);
	PRE((ops->lock == NULL) == (ops->unlock == NULL));
	PRE((ops->lease == NULL) == (ops->lease_end == NULL));
	PRE((ops->lock == NULL && ops->lease == NULL) == (ops->renew == NULL));
	for (s = ops->schemes; *s != NULL; s++) {
		const struct store_ops *other = registry_find(r, *s);

		if (other != NULL) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "backend %s: scheme %s is taken by "
				       "backend %s",
				       ops->name, *s, other->name);
		}
	}
	if (r->shares == NULL) {
		r->shares = share_table_new();
	}
	if (r->shares == NULL ||
	    !kv_grow(&items, &r->cap, r->n + 1, sizeof(struct store_ops *))) {
		if (r->n == 0) {
			store_registry_free(r);
		}
		return kv_fail(err, KV_NO_MEMORY, "backend %s: out of memory",
			       ops->name);
	}
	r->ops = items;
	r->ops[r->n++] = ops;
	return KV_OK;
}

void store_registry_free(struct store_registry *r)
{
	kv_free(r->ops);
	if (r->shares != NULL) {
		share_table_drop(r->shares);
	}
	memset(r, 0, sizeof *r);
}
