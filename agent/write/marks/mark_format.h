/* mark_format.h: primary marks and notices as JSON; see marks.h. A mark of
 * version 1:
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
 * "exclude" is an optional array of the route's patterns, relative to "prefix".
 * Their subtrees have not switched; see agent/rules/switch/excludes.h.
 *
 * "filters" is optional, too. Its arrays "with" and "without" are the route's
 * `include` and `exclude` at the switch. They never change; see mark_filters.h.
 *
 * The mark that decides a cutover of several routes has "group": an array of
 * the other new trees, each like `from`, with its "route" and its own "from".
 * It is for people; no version reads it. A mark with "way_back":"pending" has
 * "first", the name of a route.
 *
 * A notice has "other" in place of "from": the tree that has taken over. With
 * "way_back":"forgotten", neither of the two trees has, and "undone_ms" may be
 * the "time_ms" of the switch that was forgotten.
 */
#ifndef KV_MARK_FORMAT_H
#define KV_MARK_FORMAT_H

#include "agent/write/marks/marks.h"

/* The mark or notice for `side` as text, for kv_free. */
char *mark_format(const struct marks *m, enum mark_side side,
		  const struct mark *mark) KV_MUSTCHECK;
/* The ID in its key. Two agents that switch the same route get the same. */
uint64_t mark_id(const struct marks *m, enum mark_side side);

/* Makes the text for mark.group: the trees of `group`, which may be NULL, and
 * those of one more route. For kv_free. */
char *mark_add_to_group(const char *group, const char *route,
			const struct store *old,
			const struct store *primary) KV_MUSTCHECK;

/* Sets mark->first to the name of a route, or to its hash if the name is long
 * or not ASCII. */
void mark_set_first(struct mark *mark, const char *route);

/* What a stored mark or notice has to do with a route. */
enum mark_relation {
	MARK_UNRELATED,
	MARK_EXACT, /* it names the route's two trees */
	MARK_NEAR,  /* a mark that names trees which overlap them */
	/* A mark of an overlapping tree, or a notice of --forget of the same
	 * one. Its other store has the backend of the route's other store and
	 * such a prefix too, but another name. */
	MARK_STRANGER,
	/* A notice that the route's tree has handed over to a third one. */
	MARK_HANDED_OVER,
	MARK_NOT_UNDERSTOOD /* and it may be about the route's trees */
};

/* Reads a value that was found at `side`. `out` is all zero if the value is not
 * understood. */
enum mark_relation mark_parse(const struct marks *m, enum mark_side side,
			      enum mark_kind kind, struct slice value,
			      struct mark *out);

/* Sets the prefix and the generation from the value. */
void mark_summarize(struct stored_mark *m, enum mark_kind kind,
		    struct arena *arena);

/* The "prefix" of a tree, for kv_free. */
char *mark_prefix(const struct store *tree) KV_MUSTCHECK;
/* route_trees_overlap() for two such prefixes of one store, each with the
 * settings of its route or NULL. */
bool mark_trees_overlap(const struct conf_route *a, const char *a_prefix,
			const struct conf_route *b, const char *b_prefix);

#endif /* KV_MARK_FORMAT_H */
