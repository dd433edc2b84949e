/* made_persistent.c: warns of keys that will stay at the target for ever. */
#include "agent/read/made_persistent.h"

#include <inttypes.h>
#include <stdio.h>

/* Was the key copied to the target, or is it copied now? */
static bool is_copied(const struct reconcile_out *out)
{
	return out->verdict == RECONCILE_PUT ||
	       out->verdict == RECONCILE_ADOPT ||
	       (out->verdict == RECONCILE_NOTHING &&
		out->row_kind == STATE_ROW_OWNED);
}

void made_persistent_note(struct made_persistent *l,
			  const struct conf_route *conf,
			  const struct merge_item *item,
			  const struct reconcile_out *out)
{
	if (conf->leases != CONF_LEASES_DROP || item->source == NULL ||
	    !item->source->other_lease || !is_copied(out)) {
		return;
	}
	if (l->n++ == 0) {
		(void)slice_print(item->source_key, l->key, sizeof l->key);
	}
}

void made_persistent_text(const struct made_persistent *l,
			  const struct conf_route *conf, char *text, size_t cap)
{
	bool one = l->n == 1;

	PRE(l->n > 0);
	(void)snprintf(
	    text, cap,
	    "%" PRIu64 " %s attached to a lease or session at the source, for "
	    "example %s: %s makes %s at the target",
	    l->n, one ? "key is" : "keys are", l->key,
	    conf_is_from_file(conf) ? "`leases: drop`" : "--leases drop",
	    one ? "it a persistent key" : "them persistent keys");
}
