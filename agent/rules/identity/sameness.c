/* sameness.c: decides whether the store at a new address is the one in the
 * ledger. */
#include "agent/rules/identity/sameness.h"

#include "agent/rules/content.h"

const char *sameness_name(enum sameness s)
{
	static const char *const names[] = {NULL, "unknown", "same", "new"};

	PRE((size_t)s < KV_COUNT(names));
	return names[s];
}

static bool has_value(const struct store_pair *pair,
		      const struct state_row *row)
{
	struct kv_hash hash = content_hash(content_of_pair(pair));

	return kv_hash_eq(&hash, &row->hash);
}

/* `version` and `known` are the key's, in the store and in the ledger. True: it
 * matches. */
static bool note_key(struct sameness_evidence *e, bool is_equal,
		     uint64_t version, uint64_t known)
{
	if (is_equal && (e->is_folder || version == known)) {
		e->matches++;
		return true;
	}
	if (!e->is_folder && version <= known) {
		e->contradictions++;
	}
	return false;
}

void sameness_note_source(struct sameness_evidence *e,
			  const struct state_row *row,
			  const struct store_pair *pair)
{
	/* The other rows do not describe the source's value. */
	if (row->kind != STATE_ROW_OWNED) {
		return;
	}
	e->asked++;
	if (pair == NULL) {
		e->newest_missing =
		    KV_MAX(e->newest_missing, row->source_index);
	} else if (!pair->unreadable &&
		   note_key(e, has_value(pair, row), pair->index,
			    row->source_index)) {
		e->newest_match = KV_MAX(e->newest_match, row->source_index);
	}
}

void sameness_note_target(struct sameness_evidence *e,
			  const struct state_row *row,
			  const struct store_pair *pair)
{
	e->asked++;
	if (pair == NULL || pair->unreadable) {
		return;
	}
	/* Otherwise the key was deleted and created again. */
	if (e->is_folder || pair->version.b == row->version_b) {
		(void)note_key(e, has_value(pair, row), pair->version.a,
			       row->version_a);
	}
}

static bool is_ruled_out(const struct sameness_evidence *e)
{
	return e->identity != IDENTITY_SAME || e->went_back ||
	       e->contradictions > 0;
}

bool sameness_lacks_only_a_match(const struct sameness_evidence *e)
{
	if (e->is_folder || is_ruled_out(e) || e->identity_is_unique) {
		return false;
	}
	return e->asked > 0 && e->matches == 0;
}

bool sameness_may_be_backup(const struct sameness_evidence *e)
{
	return !e->is_folder && !is_ruled_out(e) &&
	       e->newest_missing > e->newest_match;
}

enum sameness sameness_judge(const struct sameness_evidence *e)
{
	bool is_same;

	if (e->is_folder) {
		is_same = e->has_left_old_path && 2 * e->matches >= e->asked;
	} else {
		is_same = !is_ruled_out(e) && !sameness_lacks_only_a_match(e);
	}
	return is_same ? SAMENESS_SAME : SAMENESS_NEW;
}

bool sameness_is_proven(const struct sameness_evidence *e)
{
	bool has_proof =
	    e->matches > 0 || (e->identity_is_unique && !e->is_folder);

	return has_proof && sameness_judge(e) == SAMENESS_SAME;
}
