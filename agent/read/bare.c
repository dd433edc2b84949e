/* bare.c: decides about keys that a scan read without their values. */
#include "agent/read/bare.h"

/* A key on another client's lease is compared without that lease. The row's
 * hash cannot be used for that, on either side. */
static bool is_others_at_target(const struct merge_item *item)
{
	return item->target != NULL && item->target->other_lease;
}

static bool source_is_as_saved(const struct merge_item *item)
{
	return merge_has_row(item, STATE_ROW_OWNED) &&
	       !item->source->unreadable && !is_others_at_target(item) &&
	       item->source->index == item->row->source_index;
}

static bool target_is_as_saved(const struct merge_item *item)
{
	return merge_is_mirrored(item) && !is_others_at_target(item) &&
	       item->target->version.a == item->row->version_a &&
	       item->target->version.b == item->row->version_b;
}

/* See bare.h. A key that cannot be copied needs no value. */
bool bare_fill(const struct merge_item *item, struct reconcile_in *in)
{
	if (item->source != NULL && item->source_is_bare &&
	    item->refused == NULL) {
		if (!source_is_as_saved(item)) {
			return false;
		}
		in->source.hash = item->row->hash;
	}
	if (item->target == NULL || !item->target_is_bare ||
	    item->target->unreadable) {
		return true;
	}
	if (target_is_as_saved(item)) {
		in->target.hash = item->row->hash;
		if (item->row->leased && !in->target.leased) {
			/* A listing of names may lack the lease. */
			in->target.leased = true;
			in->target.lease.ttl_s = item->row->lease.ttl_s;
			in->target.lease.id =
			    in->source.present ? item->row->lease.id : 0;
		}
		return true;
	}
	/* A key that only the target has, and that the source never had, is
	 * foreign whatever its value is. */
	return item->source == NULL && !reconcile_row_is_at_both(item->row);
}

bool bare_is_enough(const struct merge_item *item,
		    const struct reconcile_out *out)
{
	return out->verdict != RECONCILE_PUT || !item->source_is_bare;
}
