/* former_filters.h: which keys a reverse route has left out until now.
 *
 * An application whose tree was excluded at the switch still uses the old
 * store, and the primary has at most an outdated copy of that tree. If the
 * filters get wider, perhaps only because an older file has come back, that
 * copy must not replace the application's values. The next comparison gives
 * such keys a row of kind LEFT, so this is needed only until it has ended. */
#ifndef KV_FORMER_FILTERS_H
#define KV_FORMER_FILTERS_H

#include "conf/conf.h"
#include "store/store.h"

/* All zero: no key was left out. */
struct former_filters {
	/* Only its `include` and `exclude` are set. */
	struct conf_route conf;
	/* The source's index when the comparison began; 0: it has not. A later
	 * change is copied, whether or not the scan has reached its key. */
	uint64_t widened_at;
	/* The state keeps only the newest filters, so the former ones are lost
	 * if the comparison is interrupted. This is then the index that the
	 * route had reached, and otherwise 0. A key that is older, and yet has
	 * no row, was left out. */
	uint64_t passed_index;
	bool is_loaded; /* it outlasts former_filters_clear() */
};

/* Call it whenever a comparison begins. */
void former_filters_begin(struct former_filters *f, uint64_t source_index);

/* Was this value of the source left out? PRE: the ledger has no copy of it.
 * `has_new_store`: one of the stores was replaced, or went back. */
bool former_filters_left_out(const struct former_filters *f,
			     const struct store_pair *source,
			     bool has_new_store);

void former_filters_clear(struct former_filters *f);

#endif /* KV_FORMER_FILTERS_H */
