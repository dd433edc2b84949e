/* one_tree.c: decides whether the two ends of a route are one tree. */
#include "agent/rules/identity/one_tree.h"

/* One may say less than the other: it is empty while a prefix is missing, and
 * names Consul's datacenter only if the URI does. */
bool one_tree_identities_differ(const char *a, const char *b)
{
	return !slice_starts(slice_str(a), slice_str(b)) &&
	       !slice_starts(slice_str(b), slice_str(a));
}

static bool is_unreadable(const struct store_pair *pair)
{
	return pair != NULL && pair->unreadable;
}

static bool is_same_write(const struct store_pair *a,
			  const struct store_pair *b)
{
	if (a == NULL || b == NULL || a->unreadable || b->unreadable) {
		return false;
	}
	return a->index == b->index &&
	       store_version_eq(a->version, b->version) &&
	       slice_eq(a->value, b->value);
}

bool one_tree_shares_write(const struct store_pair *a,
			   const struct store_pair *b, uint64_t new_after)
{
	return is_same_write(a, b) && a->index > new_after;
}

/* One end had the same write before and after the other end was read, and the
 * other end lacked it. A key that was absent twice may have existed in between.
 */
static bool lacks_persistent_write(const struct one_tree_reading r[3])
{
	return is_same_write(r[0].pair, r[2].pair) &&
	       !is_unreadable(r[1].pair) &&
	       !is_same_write(r[0].pair, r[1].pair);
}

enum one_tree one_tree_judge(const struct one_tree_reading *readings, size_t n,
			     uint64_t new_after)
{
	enum one_tree verdict = TREES_ALIKE;

	for (size_t i = 1; i < n; i++) {
		/* The index of one store never falls. */
		if (readings[i].index < readings[i - 1].index) {
			return TREES_TWO;
		}
		if (i >= 2 && lacks_persistent_write(&readings[i - 2])) {
			return TREES_TWO;
		}
		if (one_tree_shares_write(readings[i - 1].pair,
					  readings[i].pair, new_after)) {
			verdict = TREES_ONE;
		}
	}
	return verdict;
}
