/* refill_key.c: decides what a refill does to one key of the source. */
#include "agent/cutover/refill/refill_key.h"

#include "agent/rules/content.h"
#include "agent/rules/lease.h"

static bool is_leased(const struct store_pair *pair)
{
	return pair != NULL && (pair->leased || pair->other_lease);
}

static bool has_live_row(const struct refill_key *k)
{
	return k->row.kind != STATE_ROW_NONE && k->row.kind != STATE_ROW_GONE;
}

/* Does the ledger say that the target should have the source's last value? */
static bool is_owned(const struct refill_policy *p, const struct refill_key *k)
{
	if (k->row.kind == STATE_ROW_REVIVED) {
		return false;
	}
	if (k->row.kind == STATE_ROW_CLAIM) {
		return !p->keeps_deleted;
	}
	return k->row.kind == STATE_ROW_OWNED ||
	       (state_row_is_stale(&k->row) && k->is_held);
}

static bool target_matches_row(const struct refill_key *k)
{
	struct kv_hash hash = content_hash(content_of_pair(k->target));

	if (k->row.kind == STATE_ROW_CLAIM) {
		hash = state_claim_hash(hash, k->target->version.a,
					k->target->version.b);
	}
	return kv_hash_eq(&hash, &k->row.hash);
}

/* The source has the key, and the target lacks it without having lost it. */
static enum refill_verdict decide_extra(const struct refill_policy *p,
					const struct refill_key *k,
					bool is_revived)
{
	if (is_leased(k->source) || k->source->unreadable ||
	    k->source->hidden || k->is_parent) {
		return REFILL_IGNORE;
	}
	/* The route may never have seen such a directory as a key. */
	if (k->source->directory && k->is_emptied) {
		return REFILL_DELETE_REVIVED;
	}
	if (k->source->directory && p->loses_directories) {
		return REFILL_KEEP;
	}
	if (is_revived) {
		return REFILL_DELETE_REVIVED;
	}
	return p->deletes_all ? REFILL_DELETE_EXTRA : REFILL_KEEP;
}

static enum refill_verdict decide_without_copy(const struct refill_policy *p,
					       const struct refill_key *k)
{
	bool is_deleted = k->shows_open_write ||
			  (p->trusts_target && k->row.kind == STATE_ROW_OWNED);

	if (has_live_row(k) && !is_deleted) {
		if (k->row.leased) {
			return REFILL_LEFT_LEASED;
		}
		return is_owned(p, k) ? REFILL_LEFT_CHANGED
				      : REFILL_LEFT_UNOWNED;
	}
	if (k->source == NULL) {
		return REFILL_IGNORE;
	}
	return decide_extra(p, k, is_deleted || k->was_deleted);
}

/* The target's value is not our copy. */
static enum refill_verdict decide_unowned(const struct refill_policy *p,
					  const struct refill_key *k)
{
	if (k->source != NULL || state_row_is_yielded(&k->row)) {
		return REFILL_LEFT_UNOWNED;
	}
	if (!has_live_row(k) && !p->shares_target) {
		return REFILL_LEFT_FOREIGN;
	}
	/* A held key keeps the route waiting, so the result must name it. */
	return k->is_held ? REFILL_LEFT_UNOWNED : REFILL_IGNORE;
}

/* Does a lease prevent the write? Our copy of data gets its lease back. */
static bool is_barred_by_lease(const struct refill_policy *p,
			       const struct refill_key *k)
{
	struct store_version version = {k->row.version_a, k->row.version_b};

	if (k->is_skipped || is_leased(k->source)) {
		return true;
	}
	if (p->grants_leases && k->target->leased &&
	    store_version_eq(k->target->version, version)) {
		return lease_is_short(k->row.lease) ||
		       k->row.lease.ttl_s == KEY_LEASE_UNKNOWN;
	}
	return k->row.leased || is_leased(k->target);
}

/* The target has the key, and the source lacks it or differs. */
static enum refill_verdict decide_copy(const struct refill_policy *p,
				       const struct refill_key *k)
{
	/* Unless the source has that key too, the pair's other route copies it.
	 */
	bool is_new_in_pair =
	    p->trusts_target && !has_live_row(k) && k->source != NULL;

	if (!is_owned(p, k) && !k->shows_open_write && !is_new_in_pair) {
		return decide_unowned(p, k);
	}
	if (is_barred_by_lease(p, k)) {
		return REFILL_LEFT_LEASED;
	}
	if (k->may_exist || k->target->unreadable) {
		return REFILL_UNREADABLE;
	}
	if (k->source != NULL && k->source->unreadable) {
		return REFILL_UNREADABLE;
	}
	if (p->trusts_target || p->only_newer || k->shows_open_write ||
	    target_matches_row(k)) {
		return REFILL_WRITE;
	}
	return REFILL_LEFT_CHANGED;
}

/* A change of the source since the key was listed is newer still. */
static bool is_still_newer(const struct refill_key *k)
{
	return k->is_newer && k->source != NULL && k->target != NULL &&
	       k->source->index == k->row.source_index;
}

enum refill_verdict refill_decide(const struct refill_policy *p,
				  const struct refill_key *k)
{
	if (k->source != NULL && k->target != NULL && !k->lacks_acl &&
	    content_eq(content_of_pair(k->source),
		       content_of_pair(k->target))) {
		return REFILL_EQUAL;
	}
	if (p->only_held && (k->source != NULL || !k->is_held)) {
		return REFILL_IGNORE;
	}
	if (p->only_newer && !is_still_newer(k)) {
		return REFILL_IGNORE;
	}
	if (k->is_quarantined) {
		return REFILL_LEFT_QUARANTINED;
	}
	return k->target == NULL ? decide_without_copy(p, k)
				 : decide_copy(p, k);
}
