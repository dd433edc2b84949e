/* slashes.c: compares the stored prefixes of a route; see slashes.h. */
#include "agent/read/prefix/slashes.h"

#include <stdio.h>

#include "agent/rules/slips.h"

static const char *raw_prefix(const struct store *st)
{
	return uri_option(store_uri(st), "raw_prefix");
}

char *slashes_start_of(const struct uri *u)
{
	const char *raw = uri_option(u, "raw_prefix");

	return raw != NULL ? kv_strdup(raw) : kv_asprintf("%s/", u->prefix);
}

static bool is_etcd(const struct store *st)
{
	return strcmp(store_backend(st), "etcd") == 0;
}

static bool ends_with_slash(const struct store *st)
{
	const char *raw = raw_prefix(st);

	return raw == NULL || (raw[0] != '\0' && raw[strlen(raw) - 1] == '/');
}

bool slashes_differ(const struct store *source, const struct store *target,
		    char *text, size_t cap)
{
	/* A file with a raw_prefix is etcd's export. */
	bool has_etcd_names = is_etcd(source) || raw_prefix(source) != NULL;
	const char *rest = ends_with_slash(source) ? "x" : "/x";
	char *from = slashes_start_of(store_uri(source)),
	     *to = slashes_start_of(store_uri(target));
	bool differ = has_etcd_names && is_etcd(target) &&
		      strcmp(from, to) != 0 &&
		      slice_eq(pattern_base(store_uri(source)),
			       pattern_base(store_uri(target)));

	if (differ) {
		(void)snprintf(
		    text, cap,
		    "every key is renamed, so that %.150s%s becomes %.150s%s: "
		    "to keep the names, give both URIs the same raw_prefix",
		    from, rest, to, rest);
	}
	kv_free(from);
	kv_free(to);
	return differ;
}

bool slashes_are_doubled(const struct store *source, const struct store *target,
			 struct slice key)
{
	return key.n > 1 && key.p[1] == '/' && !ends_with_slash(source) &&
	       ends_with_slash(target);
}
