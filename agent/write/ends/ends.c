/* ends.c: keeps what is known about whether a route's ends are one tree. */
#include "agent/write/ends/ends.h"

#include "agent/rules/filter.h"
#include "agent/write/marks/marks.h"

enum one_tree ends_verdict(const struct marks *m)
{
	return m == NULL ? TREES_TWO : m->ends.verdict;
}

int ends_refuse(const struct marks *m, struct kv_err *err)
{
	/* Otherwise the repair makes the route overwrite their values. */
	bool needs_switch = m->route[0] != '\0' && !marks_have_cut_row(m);

	return kv_fail_tagged(
	    err, KV_BAD_ARGUMENT, KV_TAG_REMEDY,
	    "nothing is written: %.100s and %.100s lead to the same store, so "
	    "the route would mirror a tree onto itself; give each store an "
	    "address that does not move, or point the name back%s",
	    store_uri(m->tree[MARK_SOURCE])->shown,
	    store_uri(m->tree[MARK_TARGET])->shown,
	    needs_switch ? "; if the applications have moved to the target, "
			   "first make it primary with a forced failover"
			 : "");
}

/* Would the route read its own writes if both addresses led to one store? Two
 * paths of one file, and equal addresses, are route_check()'s business. */
static bool could_overlap(const struct marks *m, bool *is_nested)
{
	const struct store *source = m->tree[MARK_SOURCE];
	const struct store *target = m->tree[MARK_TARGET];
	size_t n = 0;
	char *inner;
	bool overlaps;

	if (strcmp(store_backend(source), store_backend(target)) != 0 ||
	    store_uri(source)->path != NULL) {
		return false;
	}
	inner = store_inner_tree(source, target, &n);
	overlaps = inner != NULL;
	*is_nested = overlaps && n > 1;
	if (*is_nested && m->conf != NULL) {
		overlaps = !filter_leaves_out(m->conf, slice_of(inner, n));
	}
	kv_free(inner);
	return overlaps;
}

static void forget_looks(struct ends *e)
{
	e->serial++;
	e->has_probed = false;
	e->has_tried = false;
}

static void start_over(struct marks *m, const struct store_origin *source,
		       const struct store_origin *target)
{
	struct ends *e = &m->ends;

	e->epochs[MARK_SOURCE] = source->epoch;
	e->epochs[MARK_TARGET] = target->epoch;
	forget_looks(e);
	e->new_after = KV_MAX(source->index, target->index);
	e->could_overlap = could_overlap(m, &e->is_nested);
	if (!e->could_overlap) {
		e->verdict = TREES_TWO;
	} else if (e->verdict == TREES_TWO) {
		e->verdict = TREES_ALIKE;
	}
}

/* ZooKeeper's identity is that of the prefix's znode. */
static bool may_compare_identities(const struct marks *m)
{
	return !m->ends.is_nested ||
	       !store_capabilities(m->store[MARK_TARGET])->hierarchical;
}

void ends_connected(struct marks *m, const struct store_origin *source,
		    const struct store_origin *target, uint64_t later_index)
{
	struct ends *e = &m->ends;

	if (e->epochs[MARK_SOURCE] != source->epoch ||
	    e->epochs[MARK_TARGET] != target->epoch) {
		start_over(m, source, target);
	}
	e->has_two_identities =
	    may_compare_identities(m) &&
	    one_tree_identities_differ(source->identity, target->identity);
	if (e->has_two_identities) {
		e->verdict = TREES_TWO;
	}
	if (later_index != 0 &&
	    later_index < KV_MAX(source->index, target->index)) {
		e->verdict = TREES_TWO;
	}
}

void ends_question(struct marks *m, uint64_t index)
{
	if (m != NULL && m->ends.could_overlap &&
	    m->ends.verdict == TREES_TWO) {
		m->ends.verdict = TREES_ALIKE;
		forget_looks(&m->ends);
		ends_discount(m, index);
	}
}

void ends_discount(struct marks *m, uint64_t index)
{
	if (m != NULL) {
		m->ends.new_after = KV_MAX(m->ends.new_after, index);
	}
}

struct slice ends_stored_key(const struct store *tree, struct slice key,
			     struct arena *arena)
{
	size_t n = 0;
	char *prefix, *stored;

	if (!slice_starts(key, slice_str("/"))) {
		return slice_str("");
	}
	prefix = store_tree_prefix(tree, &n);
	stored = arena_alloc(arena, n + key.n);
	memcpy(stored, prefix, n);
	memcpy(stored + n, key.p + 1, key.n - 1);
	kv_free(prefix);
	return slice_of(stored, n + key.n - 1);
}

void ends_keep_key(struct ends *e, struct slice stored)
{
	e->key_n = stored.n <= sizeof e->key ? stored.n : 0;
	memcpy(e->key, stored.p, e->key_n);
}

static void keep_target_key(struct marks *m, struct slice key)
{
	struct arena arena = {0};

	ends_keep_key(&m->ends,
		      ends_stored_key(m->tree[MARK_TARGET], key, &arena));
	arena_free(&arena);
}

void ends_saw_key(struct marks *m, const struct store_pair *source,
		  const struct store_pair *target)
{
	if (ends_verdict(m) != TREES_ALIKE || m->ends.is_nested ||
	    m->ends.has_tried) {
		return;
	}
	if (m->ends.has_two_identities) {
		return; /* only a look can show that this has changed */
	}
	/* An empty value may be one that a scan has left out. */
	if (one_tree_shares_write(source, target, m->ends.new_after) &&
	    source->value.n > 0) {
		m->ends.verdict = TREES_ONE;
		keep_target_key(m, target->key);
	}
}

void ends_share(const struct marks *m, struct marks *reverse)
{
	PRE(m->ends.verdict == TREES_ONE);
	reverse->ends.verdict = TREES_ONE;
	ends_keep_key(&reverse->ends, slice_of(m->ends.key, m->ends.key_n));
}

void ends_note_trial(struct marks *m, struct slice key, uint64_t index)
{
	m->ends.has_tried = true;
	m->ends.tried_index = index;
	m->ends.tried_ms = sched_now(m->sched);
	keep_target_key(m, key);
}
