/* finding.h: compares what both stores have of a key with its ledger row. The
 * row shows which of them has moved. A change may still be on its way; the
 * caller has to rule that out (suspects.h). These functions are pure. */
#ifndef KV_UPKEEP_FINDING_H
#define KV_UPKEEP_FINDING_H

#include "agent/context/env.h"
#include "agent/read/merge/merge.h"
#include "agent/rules/identity/row_compare.h"

enum key_finding {
	FINDING_NONE,
	/* No value has to change, but the row, a list or an ACL. */
	FINDING_UPKEEP,
	FINDING_MISSED, /* the source has a change that it never reported */
	FINDING_LOST,	/* the target lacks the copy */
	FINDING_OLDER,	/* it has an earlier version, so it went back */
	FINDING_NEWER,	/* only the target's value has changed */
	FINDING_REVIVED /* a deleted copy is back; see read/foreign.h */
};

/* What a read has shown of a key in one store. */
struct sighting {
	enum { SEEN_ABSENT, SEEN_READABLE, SEEN_HIDDEN } as;
	uint64_t index; /* of its last change, or as of which it was absent */
};

/* What a listing or a read by name has shown of both stores. */
struct key_view {
	struct sighting source, target;
	bool has_target;       /* otherwise only the source was read */
	enum row_finding copy; /* the target's version against the row's */
	enum { VALUES_UNKNOWN, VALUES_EQUAL, VALUES_DIFFER } values;
	bool has_row_value; /* at the target; only with `values` */
	/* Clients may have changed the source's key, and changed it back. */
	bool source_has_row_value;
	/* The source's directory has a new index, but needs no copy. */
	bool is_same_directory;
	bool is_made_parent;   /* at the target: see store_is_made_parent() */
	bool may_be_container; /* so the target may have removed it */
	/* It is the value at the prefix, or has no name at the target. The
	 * stream's position says nothing about such a key. */
	bool is_apart;
};

struct key_view key_view_of(const struct route_env *env,
			    const struct merge_item *item, bool has_target);
/* Has neither store changed the key between the two? */
bool key_view_is_calm(const struct key_view *before,
		      const struct key_view *now);

/* What the state has of the key. A listing knows only the row. */
struct key_state {
	struct state_row row;
	const struct state_quarantined *quarantined; /* or NULL */
	bool is_held;
};

/* Where both stores have the key, only a view with values gives the last word.
 */
enum key_finding finding_of(const struct conf_route *conf,
			    const struct key_view *view,
			    const struct key_state *state);

/* How the list of differences names the finding. */
enum state_difference_kind finding_kind(enum key_finding finding,
					const struct key_view *view);

#endif /* KV_UPKEEP_FINDING_H */
