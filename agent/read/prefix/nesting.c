/* nesting.c: warns of a dump or a view that lands below its own prefix. */
#include "agent/read/prefix/nesting.h"

#include "agent/read/prefix/slashes.h"
#include "agent/rules/coverage.h"
#include "agent/rules/filter.h"
#include "store/base/log.h"
#include "store/history.h"

static bool may_nest_by_mistake(const struct route_env *env)
{
	const struct uri *u = store_uri(env->source);

	if (u->prefix_given && u->prefix_n == 0) {
		return false; /* prefix=/ nests on purpose */
	}
	if (env->disk.covered != NULL && env->disk.covered->n > 0) {
		return false; /* a backup knows its place: restore_place.h */
	}
	return store_is_past(env->source) ||
	       strcmp(store_backend(env->source), "file") == 0;
}

/* The part of the target's prefix that the source's lacks, such as "app/".
 * It is empty unless the target's prefix is below the source's. */
static struct slice missing_part(const char *from, const char *to)
{
	from += strspn(from, "/");
	to += strspn(to, "/");
	return slice_str(
	    strncmp(to, from, strlen(from)) == 0 ? to + strlen(from) : "");
}

static void warn(const struct route_env *env, const char *to, struct slice rest)
{
	char name[SLICE_PRINT_MAX];
	char *example =
	    kv_asprintf("%s%s", to, slice_print(rest, name, sizeof name));

	LOG_WARN("keys land below their own prefix; give the source's URI the "
		 "target's prefix, or prefix=/ to nest them on purpose",
		 LOG_S("route", env->conf->name), LOG_S("example", example));
	kv_free(example);
}

bool nesting_warn(const struct route_env *env, const struct store_page *page)
{
	bool nests = false;
	struct slice part;
	char *from, *to;

	if (!may_nest_by_mistake(env)) {
		return false;
	}
	from = slashes_name_start(env->source);
	to = slashes_name_start(env->target);
	part = missing_part(from, to);
	for (size_t i = 0; part.n > 0 && i < page->n && !nests; i++) {
		struct slice key = page->pairs[i].key;
		struct slice rest =
		    key.n > 0 ? slice_of(key.p + 1, key.n - 1) : key;

		nests = slice_starts(rest, part) && filter_pass(env->conf, key);
		if (nests) {
			warn(env, to, rest);
		}
	}
	kv_free(from);
	kv_free(to);
	return nests;
}
