/* sameness.h: is the store at a new address the one that a ledger was made
 * with? Pure.
 *
 * Neither its identity nor the versions of its keys are enough alone: etcd
 * clusters that were set up and filled alike have both in common. So a key
 * counts only if it has the ledger's version and its value, too.
 *
 *   another identity, or an index or a key that went back    a new store
 *   a key as the ledger has it                               the same
 *   an identity that no other store can have                 the same
 *   none of these                                            a new store
 *
 * A folder has no identity, and a copy of it has equal files. It is the same if
 * it is no longer at its old path, and at least half of its keys are unchanged.
 */
#ifndef KV_SAMENESS_H
#define KV_SAMENESS_H

#include "agent/rules/identity/identity.h"
#include "agent/rules/identity/row_compare.h"

/* What has become of one of a route's stores in the configuration. */
enum sameness {
	SAMENESS_UNCHANGED,
	SAMENESS_UNKNOWN, /* it has a new address, which has yet to answer */
	SAMENESS_SAME,
	SAMENESS_NEW,
	SAMENESS_REBUILT /* a new store that takes the old one's ledger over */
};

/* "unknown", "same" or "new"; NULL for SAMENESS_UNCHANGED. */
const char *sameness_name(enum sameness s);

/* `both` is by enum mark_side. */
static inline bool sameness_of_either(const enum sameness both[2],
				      enum sameness s)
{
	return both[0] == s || both[1] == s;
}

struct sameness_evidence {
	enum history identity;
	bool identity_is_unique;
	bool went_back; /* its index is lower than it has been */
	bool is_folder;
	bool has_left_old_path; /* of a folder */
	/* Keys of the ledger. */
	size_t asked;
	size_t found;
	size_t matches;
	size_t contradictions;
};

/* Counts one key of the ledger. `pair` is NULL if the store lacks it. */
void sameness_note(struct sameness_evidence *e, enum row_finding finding,
		   const struct state_row *row, const struct store_pair *pair);

/* Would one matching key turn SAMENESS_NEW into SAMENESS_SAME? */
bool sameness_lacks_only_a_match(const struct sameness_evidence *e);
/* SAMENESS_SAME or SAMENESS_NEW. */
enum sameness sameness_judge(const struct sameness_evidence *e);
/* Is it the same by more than a lack of evidence? An empty ledger fits any
 * store, which is enough only to decide whether to keep that ledger. */
bool sameness_is_proven(const struct sameness_evidence *e);
/* Is it a new store by more than a lack of evidence? A busy store without an
 * identity may have changed every key of the sample. */
bool sameness_is_disproven(const struct sameness_evidence *e);

#endif /* KV_SAMENESS_H */
