/* missed.h: does the source have a change of a key that the route lacks? It may
 * still be on its way; the caller has to rule that out. These functions are
 * pure. */
#ifndef KV_UPKEEP_MISSED_H
#define KV_UPKEEP_MISSED_H

#include "agent/context/env.h"
#include "agent/read/merge/merge.h"

/* What a read has shown of a key of the source. */
struct sighting {
	enum { SEEN_ABSENT, SEEN_READABLE, SEEN_HIDDEN } as;
	uint64_t index; /* of its last change, or as of which it was absent */
};

/* `pair` NULL: the source lacked the key at the index `at`. */
struct sighting sighting_of(const struct conf_route *conf,
			    const struct store_pair *pair, uint64_t at);

/* For a key of a listing, by its row alone. */
bool missed_in_listing(const struct route_env *env,
		       const struct merge_item *item);

/* Likewise: may the key need another ACL? No watch reports that. */
bool missed_acl(const struct route_env *env, const struct merge_item *item);

/* What the state has of the key. */
struct missed_state {
	struct state_row row;
	const struct state_quarantined *quarantined; /* or NULL */
	bool is_held;
};

/* The same by the row and the lists. */
bool missed_in_state(const struct conf_route *conf, struct sighting seen,
		     const struct missed_state *state);

#endif /* KV_UPKEEP_MISSED_H */
