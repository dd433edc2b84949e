/* zk_attrs.c: encodes and decodes null data and ACLs; see zk_attrs.h. */
#include "store/zookeeper/client/zk_attrs.h"

#include <stdlib.h>

enum { HAS_NULL = 1, HAS_ACL = 2 };

/* perms, two lengths */
#define ACL_LEAST 12

static int compare(const void *a, const void *b)
{
	const struct zk_acl *x = a, *y = b;
	int c = slice_cmp(x->scheme, y->scheme);

	if (c == 0) {
		c = slice_cmp(x->id, y->id);
	}
	return c != 0 ? c : (x->perms > y->perms) - (x->perms < y->perms);
}

static bool is_open(const struct zk_acl *acl)
{
	return acl->perms == ZK_PERM_ALL &&
	       slice_eq(acl->scheme, slice_str("world")) &&
	       slice_eq(acl->id, slice_str("anyone"));
}

bool zk_acl_is_custom(const struct zk_acl *acls, size_t n)
{
	size_t i;

	for (i = 0; i < n && is_open(&acls[i]); i++) {
	}
	return i < n;
}

bool zk_acl_bytes_are_custom(struct slice acl)
{
	struct jute_in in = {.p = acl.p, .n = acl.n};
	size_t n = acl.n == 0 ? 0 : jute_get_count(&in, ZK_ACL_LEAST);
	struct zk_acl one;
	bool own = false;

	while (n-- > 0 && !own) {
		zk_get_acl(&in, &one);
		own = !is_open(&one);
	}
	return own;
}

bool zk_acl_has(const struct zk_attrs *acl, const struct zk_acl *entry)
{
	for (size_t i = 0; i < acl->n; i++) {
		if (compare(&acl->acls[i], entry) == 0) {
			return true;
		}
	}
	return false;
}

static bool is_same_login(const struct zk_acl *a, const struct zk_acl *b)
{
	return slice_eq(a->scheme, b->scheme) && slice_eq(a->id, b->id);
}

bool zk_acl_names(const struct zk_attrs *acl, const struct zk_acl *entry)
{
	for (size_t i = 0; i < acl->n; i++) {
		if (is_same_login(&acl->acls[i], entry)) {
			return true;
		}
	}
	return false;
}

int32_t zk_acl_of(const struct zk_attrs *acl, const struct zk_acl *entry)
{
	int32_t perms = acl->n == 0 ? ZK_PERM_ALL : 0;

	for (size_t i = 0; i < acl->n; i++) {
		const struct zk_acl *e = &acl->acls[i];

		if (is_same_login(e, entry) ||
		    slice_eq(e->scheme, slice_str("world"))) {
			perms |= e->perms;
		}
	}
	return perms;
}

int32_t zk_acl_of_everybody(const struct zk_attrs *acl)
{
	return zk_acl_of(acl, &(struct zk_acl){.scheme = slice_str("world"),
					       .id = slice_str("anyone")});
}

bool zk_acl_is_hidden(const struct zk_attrs *acl)
{
	for (size_t i = 0; i < acl->n; i++) {
		if (zk_acl_is_masked(&acl->acls[i])) {
			return true;
		}
	}
	return false;
}

/* Sorts the entries and removes duplicates. The open ACL becomes an empty one.
 */
static void make_canonical(struct zk_attrs *attrs)
{
	size_t i, n = 0;

	if (attrs->n > 1) {
		qsort(attrs->acls, attrs->n, sizeof *attrs->acls, compare);
	}
	for (i = 0; i < attrs->n; i++) {
		if (n == 0 || compare(&attrs->acls[n - 1], &attrs->acls[i])) {
			attrs->acls[n++] = attrs->acls[i];
		}
	}
	attrs->n = n == 1 && is_open(&attrs->acls[0]) ? 0 : n;
}

struct slice zk_attrs_null(void)
{
	static const uint8_t flags[] = {0, 0, 0, HAS_NULL};

	return slice_of(flags, sizeof flags);
}

int zk_attrs_encode(struct arena *a, struct zk_attrs *attrs, struct slice *out)
{
	struct jute_out o = {0};
	size_t i;

	make_canonical(attrs);
	*out = slice_of(NULL, 0);
	if (!attrs->null && attrs->n == 0) {
		return KV_OK;
	}
	/* The flags are an integer, as everything is in jute. */
	jute_put_int(&o, (attrs->null ? HAS_NULL : 0) |
			     (attrs->n > 0 ? HAS_ACL : 0));
	if (attrs->n > 0) {
		jute_put_int(&o, (int32_t)attrs->n);
	}
	for (i = 0; i < attrs->n; i++) {
		jute_put_int(&o, attrs->acls[i].perms);
		jute_put_bytes(&o, attrs->acls[i].scheme);
		jute_put_bytes(&o, attrs->acls[i].id);
	}
	if (!o.failed) {
		*out = slice_dup(a, slice_of(o.p, o.n));
	}
	jute_out_free(&o);
	return out->p != NULL ? KV_OK : KV_NO_MEMORY;
}

static int decode_acls(struct arena *a, struct jute_in *in,
		       struct zk_attrs *out)
{
	size_t i, n = jute_get_count(in, ACL_LEAST);

	if (in->failed || n == 0) {
		return KV_BAD_ARGUMENT;
	}
	out->acls = arena_alloc(a, n * sizeof *out->acls);
	if (out->acls == NULL) {
		return KV_NO_MEMORY;
	}
	for (i = 0; i < n; i++) {
		out->acls[i].perms = jute_get_int(in);
		out->acls[i].scheme = jute_get_bytes(in, NULL);
		out->acls[i].id = jute_get_bytes(in, NULL);
	}
	out->n = n;
	return KV_OK;
}

int zk_attrs_decode(struct arena *a, struct slice bytes, struct zk_attrs *out,
		    struct kv_err *err)
{
	struct jute_in in = {.p = bytes.p, .n = bytes.n};
	int rv = KV_OK;
	int32_t flags;

	*out = (struct zk_attrs){0};
	if (bytes.n == 0) {
		return KV_OK;
	}
	flags = jute_get_int(&in);
	if (flags <= 0 || flags > (HAS_NULL | HAS_ACL)) {
		rv = KV_BAD_ARGUMENT;
	} else if ((flags & HAS_ACL) != 0) {
		rv = decode_acls(a, &in, out);
	}
	out->null = (flags & HAS_NULL) != 0;
	if (rv == KV_OK && (in.failed || in.n > 0)) {
		rv = KV_BAD_ARGUMENT;
	}
	if (rv != KV_OK) {
		return kv_fail(err, rv,
			       rv == KV_NO_MEMORY
				   ? "zookeeper: no memory for attrs"
				   : "zookeeper: attrs are not understood");
	}
	return KV_OK;
}
