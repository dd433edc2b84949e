/* mark_format.h: a primary mark as JSON; see marks.h. Version 1:
 *
 *   {"version":1, "prefix":"/app/", "generation":1798268298673,
 *    "time_ms":1798268298673, "index":161, "way_back":"running",
 *    "by":"cutover app on host1",
 *    "from":{"backend":"etcd", "servers":["e1:2379"], "prefix":"/app/",
 *            "identity":"cdf818194e3a8c32"}}
 *
 * `from` has "path" instead of "servers" for a file, and Consul's "dc",
 * "namespace" and "partition" where they are set. A prefix is what all stored
 * keys begin with. Prefixes and paths are percent-encoded. A later version may
 * add members; these keep their meaning.
 *
 * The marks of a cutover of several routes have "group": an array of the other
 * new trees, each like `from`, with its "route" and its own "from". A mark with
 * "way_back":"pending" has "first", the name of a route.
 */
#ifndef KV_MARK_FORMAT_H
#define KV_MARK_FORMAT_H

#include "agent/write/marks.h"

/* The mark for `side` as text, for kv_free. *id names its pair of trees. */
char *mark_format(const struct marks *m, enum mark_side side,
		  const struct mark *mark, uint64_t *id) KV_MUSTCHECK;

/* Makes the text for mark.group: the trees of `group`, which may be NULL, and
 * those of one more route. For kv_free. */
char *mark_add_to_group(const char *group, const char *route,
			const struct store *old,
			const struct store *primary) KV_MUSTCHECK;

/* Sets mark->first to the name of a route, or to its hash if the name is long
 * or not ASCII. */
void mark_set_first(struct mark *mark, const char *route);

/* Reads a value that was found at `side`. out->there: it is a mark, and says
 * that `side` has taken over from the other one. */
void mark_parse(const struct marks *m, enum mark_side side, struct slice value,
		struct mark *out);

/* Percent-encodes all but letters, digits and "/._-:". For kv_free. */
char *mark_escape(struct slice bytes) KV_MUSTCHECK;

#endif /* KV_MARK_FORMAT_H */
