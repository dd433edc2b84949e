/* filter.h: which keys a route carries. The patterns of `include` and `exclude`
 * are compared with the source's key, byte by byte:
 *
 *   ?   one byte, not '/'        *   any bytes within a segment
 *   **  any bytes, '/' too       [a-z] [!a-z]  one byte of a set, not '/'
 *   \x  the byte x
 *
 * An `include` must match the whole key. Without one, every key is included. An
 * `exclude` also covers everything below a path that it matches, and wins over
 * an `include`; see also glob_is_name(). The pattern `/a/` followed by two
 * stars matches everything below /a, but not /a itself. */
#ifndef KV_FILTER_H
#define KV_FILTER_H

#include "conf/conf.h"
#include "conf/glob.h"
#include "store/base/slice.h"

/* Does the key match the pattern? The time is bounded by a power of the
 * lengths, never exponential. False for a pattern with a syntax error. */
bool glob_match(const char *glob, struct slice key);

/* Does a pattern of `exclude` match the key, or a path above it? Without
 * wildcards, its final slash is ignored. One that ends in a segment of stars
 * and a slash covers only the keys that it matches. */
bool glob_excludes(const char *glob, struct slice key);
/* The same, but it must match the key itself. */
bool glob_excludes_exactly(const char *glob, struct slice key);

/* The pattern that matches the keys below the matches of an `exclude`, for
 * kv_free. NULL: it covers only its matches. */
char *glob_below(const char *glob) KV_MUSTCHECK;

/* A printable pattern that matches these bytes, for kv_free. An unprintable
 * byte becomes a `?`. */
char *glob_of_bytes(struct slice bytes) KV_MUSTCHECK;

/* If so, it also matches whatever begins with a key that it matches. */
bool glob_ends_in_stars(const char *glob);

/* The pattern that matches the keys below an `include` without wildcards, but
 * not its own key. For kv_free. */
char *glob_only_below(const char *glob) KV_MUSTCHECK;

/* Does the route carry this key of the source? */
bool filter_pass(const struct conf_route *route, struct slice source_key);

/* Does one of its `exclude` patterns cover the key? */
bool filter_excludes(const struct conf_route *route, struct slice source_key);

/* If the key is left out only because it is below a path that an `exclude`
 * matches, returns that pattern. Otherwise NULL. */
const char *filter_exclude_above(const struct conf_route *route,
				 struct slice source_key);

/* If the key is neither included nor excluded, and an `include` without
 * wildcards names a path above it, returns that pattern. Otherwise NULL. Such a
 * key is listed, like one that has no name at the target. */
const char *filter_include_above(const struct conf_route *route,
				 struct slice source_key);

/* Does the route carry the key, or list it for that reason? */
static inline bool filter_notices(const struct conf_route *route,
				  struct slice source_key)
{
	return filter_pass(route, source_key) ||
	       filter_include_above(route, source_key) != NULL;
}

/* May an `include` match keys below this one, and no `exclude` name it?
 */
bool filter_wants_below(const struct conf_route *route,
			struct slice source_key);

/* Is it one of kvmirror's own keys, which no route carries? */
bool filter_is_meta(const struct conf_route *route, struct slice source_key);

/* Is it certain that the route carries no key that begins with these bytes? An
 * `exclude` that covers them proves it, or an `include` of which each pattern
 * begins with other bytes. */
bool filter_leaves_out_below(const struct conf_route *route,
			     struct slice begin);
/* The same, but where the bytes end in '/', the key without that '/' must be
 * left out, too. */
bool filter_leaves_out(const struct conf_route *route, struct slice begin);
/* Is it certain that the route carries no key that the pattern matches? */
bool filter_leaves_out_matches(const struct conf_route *route,
			       const char *glob);

/* Is the key a parent that the route is meant to fill, such as a queue? Not if
 * it merely lies on the way from a wildcard of an `include` to a name. */
bool filter_selects_children(const struct conf_route *route,
			     struct slice source_key);

/* Is this key of the source treated as if it did not exist? Yes for a leased
 * key with `leases: skip`. Only the source reports leases then; it is opened
 * with STORE_LEASES. */
static inline bool filter_skips(const struct conf_route *route, bool leased)
{
	return leased && route->leases == CONF_LEASES_SKIP;
}

#endif /* KV_FILTER_H */
