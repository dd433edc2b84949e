/* sameness.c: decides whether the store at a new address is the one in the
 * ledger. */
#include "agent/rules/identity/sameness.h"

const char *sameness_name(enum sameness s)
{
	static const char *const names[] = {[SAMENESS_UNKNOWN] = "unknown",
					    [SAMENESS_SAME] = "same",
					    [SAMENESS_NEW] = "new",
					    [SAMENESS_REBUILT] = "new"};

	PRE((size_t)s < KV_COUNT(names));
	return names[s];
}

void sameness_note(struct sameness_evidence *e, enum row_finding finding,
		   const struct state_row *row, const struct store_pair *pair)
{
	bool is_equal, is_znode;

	e->asked++;
	if (pair == NULL || pair->gone) {
		return;
	}
	e->found++;
	is_equal = row_has_content(row, pair);
	is_znode = pair->version.b != 0; /* its ACL changes without a version */
	if (e->is_folder) {
		e->matches += is_equal ? 1 : 0;
	} else if (finding == ROW_SAME && is_equal) {
		e->matches++;
	} else if (finding == ROW_OLDER || (finding == ROW_SAME && !is_znode)) {
		e->contradictions++;
	}
}

static bool is_ruled_out(const struct sameness_evidence *e)
{
	return e->identity != HISTORY_SAME || e->went_back ||
	       e->contradictions > 0;
}

bool sameness_lacks_only_a_match(const struct sameness_evidence *e)
{
	if (e->is_folder || is_ruled_out(e) || e->identity_is_unique) {
		return false;
	}
	return e->asked > 0 && e->matches == 0;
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

bool sameness_is_disproven(const struct sameness_evidence *e)
{
	bool has_proof = is_ruled_out(e) || e->found == 0;

	return has_proof && sameness_judge(e) == SAMENESS_NEW;
}
