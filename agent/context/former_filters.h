/* former_filters.h: which keys a route has left out until now, after a switch.
 *
 * An application whose tree was excluded at the switch still uses the route's
 * target, and the source has at most an outdated copy of that tree. If the
 * filters get wider, perhaps only because an older file has come back, that
 * copy must not replace the application's values. The next comparison gives
 * such keys a row of kind LEFT, so this is needed only until it has ended. The
 * state file keeps the former filters for so long, and the primary mark keeps
 * those of the switch (agent/write/marks/mark_filters.h). */
#ifndef KV_FORMER_FILTERS_H
#define KV_FORMER_FILTERS_H

#include "conf/conf.h"
#include "store/store.h"

struct route_env;

/* The filters since the last comparison ended. All zero: no key was left out.
 */
struct former_filters {
	struct conf_route *confs; /* only `include` and `exclude` are set */
	size_t n, cap;
	uint64_t resumed_at; /* the checkpoint's index at the start */
	bool is_first;	     /* no comparison has ended with this ledger */
};

/* Returns a new element of `confs` to fill in. */
struct conf_route *former_filters_add(struct former_filters *f);

/* Call it whenever a comparison begins. A later change of the source is copied,
 * whether or not the scan has reached its key. */
void former_filters_begin(struct route_env *env, uint64_t source_index);

struct key_past {
	bool has_stayed; /* see marks_key_has_stayed() */
	bool has_copy;	 /* in the ledger */
	/* The ledger has missed both switches, as the route had another name.
	 */
	bool copy_predates_switch;
};

/* Was this value of the source left out? `has_new_store`: one of the stores was
 * replaced, or went back. */
bool former_filters_left_out(const struct route_env *env,
			     const struct store_pair *source,
			     struct key_past past, bool has_new_store);

void former_filters_clear(struct former_filters *f);

#endif /* KV_FORMER_FILTERS_H */
