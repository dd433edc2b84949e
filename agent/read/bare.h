/* bare.h: decides about keys that a scan read without their values.
 *
 *   scan: key, version --\
 *                         --> bare_fill --> reconcile()
 *   ledger: row ---------/           `--> not enough: read the key again
 *
 * If a store still has the version that the ledger names, it still has the
 * value whose hash the ledger names. Two stores that are equal can then be
 * compared by their names alone. This holds only while both stores have the
 * history that the ledger was made with; the caller checks that. */
#ifndef KV_BARE_H
#define KV_BARE_H

#include "agent/read/merge/merge.h"
#include "agent/rules/reconcile.h"

/* Fills in the hashes of the sides that were read without values, from the
 * ledger's row. False: the decision needs a value that is not known, so the key
 * must be read again. */
bool bare_fill(const struct merge_item *item, struct reconcile_in *in);

/* Can the verdict be carried out without reading the key again? A put needs the
 * source's value. */
bool bare_is_enough(const struct merge_item *item,
		    const struct reconcile_out *out);

#endif /* KV_BARE_H */
