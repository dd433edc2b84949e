/* former_filters.h: which keys a reverse route has left out until now.
 *
 * An application whose tree was excluded at the switch still uses the old
 * store, and the primary has at most an outdated copy of that tree. If the
 * filters get wider, perhaps only because an older file has come back, that
 * copy must not replace the application's values. The next comparison gives
 * such keys a row of kind LEFT, so this is needed only until it has ended. The
 * state file keeps the former filters for so long. */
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
};

/* Returns a new element of `confs` to fill in. */
struct conf_route *former_filters_add(struct former_filters *f);

/* Call it whenever a comparison begins. A later change of the source is copied,
 * whether or not the scan has reached its key. */
void former_filters_begin(struct route_env *env, uint64_t source_index);

/* Was this value of the source left out? PRE: the ledger has no copy of it.
 * `has_new_store`: one of the stores was replaced, or went back. */
bool former_filters_left_out(const struct route_env *env,
			     const struct store_pair *source,
			     bool has_new_store);

void former_filters_clear(struct former_filters *f);

#endif /* KV_FORMER_FILTERS_H */
