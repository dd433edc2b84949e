/* emptiness.c: tells from a scan's keys whether the source counts as empty. */
#include "agent/read/prefix/emptiness.h"

static bool may_be_new_parent(const struct merge_item *item)
{
	if (item->source_is_bare || item->source->unreadable ||
	    item->source->value.n > 0) {
		return false;
	}
	return !merge_is_mirrored(item) ||
	       item->source_created > item->row->source_index;
}

/* Its children show whether there is data. The scan omits excluded ones. */
static bool is_recreated_directory(const struct merge_item *item)
{
	return item->source->directory && merge_is_mirrored(item) &&
	       may_be_new_parent(item);
}

static void note_parent(struct emptiness *e, struct slice parent)
{
	struct kv_hash hash = kv_hash(parent);

	for (size_t i = 0; i < e->n_childless; i++) {
		if (kv_hash_eq(&e->childless[i], &hash)) {
			e->childless[i] = e->childless[--e->n_childless];
			e->has_parent = true;
			return;
		}
	}
}

static void note_skipped(struct emptiness *e, const struct merge_item *item)
{
	e->has_data = merge_is_mirrored(item);
	for (size_t n = 1; n < item->key.n && e->n_childless > 0; n++) {
		if (item->key.p[n] == '/') {
			note_parent(e, slice_of(item->key.p, n));
		}
	}
}

void emptiness_note(struct emptiness *e, const struct merge_item *item)
{
	if (e->has_data || (item->source == NULL && !item->skipped)) {
		return;
	}
	if (slice_eq(item->key, slice_str(STORE_PREFIX_KEY))) {
		e->has_parent = !item->skipped;
	} else if (item->skipped) {
		note_skipped(e, item);
	} else if (is_recreated_directory(item)) {
		e->has_parent = true;
	} else if (may_be_new_parent(item) &&
		   e->n_childless < EMPTINESS_PARENTS) {
		e->childless[e->n_childless++] = kv_hash(item->key);
	} else {
		e->has_data = true;
	}
}
