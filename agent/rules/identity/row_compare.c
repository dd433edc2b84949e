/* row_compare.c: compares a row of the ledger with the key that a store has. */
#include "agent/rules/identity/row_compare.h"

#include "agent/rules/content.h"

static bool is_witness(enum row_side side, const struct state_row *row)
{
	if (row == NULL || row->kind == STATE_ROW_REVIVED) {
		return false;
	}
	if (side != ROW_AT_SOURCE) {
		return state_row_is_ours(row);
	}
	/* The row of a quarantined key or a held delete may have the index of a
	 * listing. A row of an earlier history has none. */
	return row->kind == STATE_ROW_OWNED && row->source_index != 0;
}

static enum row_finding compare_numbers(uint64_t saved, uint64_t found)
{
	if (found == saved) {
		return ROW_SAME;
	}
	return found < saved ? ROW_OLDER : ROW_NEWER;
}

static enum row_finding compare_indexes(const struct state_row *row,
					const struct store_pair *pair)
{
	enum row_finding finding =
	    compare_numbers(row->source_index, pair->index);

	/* In the row's history, the change at its index was a put. */
	return pair->gone && finding == ROW_SAME ? ROW_OLDER : finding;
}

/* A znode that is created again has a later czxid, and its data version starts
 * over. The versions of other stores have only the part `a`. */
static enum row_finding compare_versions(const struct state_row *row,
					 struct store_version found)
{
	if (found.b != row->version_b) {
		return compare_numbers(row->version_b, found.b);
	}
	return compare_numbers(row->version_a, found.a);
}

enum row_finding row_compare(enum row_side side, const struct state_row *row,
			     const struct store_pair *pair)
{
	enum row_finding finding;

	if (!is_witness(side, row)) {
		return ROW_UNKNOWN;
	}
	if (pair == NULL) {
		return ROW_MISSING;
	}
	if (pair->unreadable) {
		return ROW_UNKNOWN;
	}
	if (side == ROW_AT_SOURCE) {
		return compare_indexes(row, pair);
	}
	finding = compare_versions(row, pair->version);
	return side == ROW_AT_FOLDER && finding == ROW_OLDER ? ROW_NEWER
							     : finding;
}

bool row_has_content(const struct state_row *row, const struct store_pair *pair)
{
	struct content content = content_of_pair(pair);
	struct kv_hash hash;

	content.leased = row->leased;
	hash = content_hash(content);
	return !pair->unreadable && kv_hash_eq(&hash, &row->hash);
}

bool row_index_is_reused(const struct state_row *row,
			 const struct store_pair *source,
			 const struct store_pair *target)
{
	if (source == NULL || target == NULL ||
	    row_compare(ROW_AT_SOURCE, row, source) != ROW_SAME) {
		return false;
	}
	return !slice_eq(source->value, target->value) &&
	       row_has_content(row, target);
}

bool change_is_covered(const struct store_pair *pair, uint64_t checkpoint)
{
	/* A new ACL, which no watch reports, can make a directory a key or give
	 * it another index. The value at the prefix is outside the tree. */
	if (pair->unreadable || pair->directory ||
	    slice_eq(pair->key, slice_str(STORE_PREFIX_KEY))) {
		return false;
	}
	return pair->index <= checkpoint;
}
