/* lasting.h: warns of keys that will stay at the target for ever.
 *
 * A key on a lease or session disappears when that ends. A single pass (without
 * --follow) copies it as a normal key, and nobody deletes the copy later. These
 * keys are counted, and a warning is printed at the end.
 *
 *   each key of the scan --> lasting_note --> at the end: lasting_text
 *
 * With Consul, every key that a session holds is counted, because it is not
 * checked whether the end of the session deletes its keys. */
#ifndef KV_LASTING_H
#define KV_LASTING_H

#include "agent/read/merge/merge.h"
#include "agent/rules/reconcile.h"

struct lasting {
	uint64_t n;
	char key[SLICE_PRINT_MAX]; /* the source's name of the first */
};

/* Counts the key if the target gets a persistent copy of it. */
void lasting_note(struct lasting *l, const struct conf_route *conf,
		  const struct merge_item *item,
		  const struct reconcile_out *out);

/* Writes the warning: how many keys, one example, and what to do. l->n must not
 * be 0. */
void lasting_text(const struct lasting *l, char *text, size_t cap);

#endif /* KV_LASTING_H */
