/* superseded.c: decides whether a write may destroy a value without saving
 * it. */
#include "agent/rules/superseded.h"

#include "agent/rules/lease.h"

/* A reconcile takes the index from rows of an earlier history. */
static bool is_of_this_history(struct superseded_route route, uint64_t index)
{
	return index != 0 || route.has_no_history;
}

/* Is the copy still at the target only because of `delete: never`? */
static bool is_kept(struct superseded_route route, const struct state_row *row)
{
	return route.never_deletes && row->kind == STATE_ROW_STALE;
}

/* Does the row describe a copy from this history, which no hold protects? */
static bool is_plain_copy(struct superseded_route route,
			  const struct state_row *row, bool is_delete)
{
	/* A file that was unreadable for a while has a new value. */
	bool is_new_file =
	    state_row_is_stale(row) && route.has_no_history && !is_delete;

	if (route.was_in_doubt ||
	    !is_of_this_history(route, row->source_index)) {
		return false;
	}
	return row->kind == STATE_ROW_OWNED || is_kept(route, row) ||
	       is_new_file;
}

/* Does a put create the key of this row again? */
static bool recreates(struct superseded_route route,
		      const struct state_row *row, uint64_t created)
{
	if (route.has_no_history || row->leased) {
		return false;
	}
	return is_kept(route, row) || created > row->source_index;
}

bool superseded_by_change(struct superseded_route route,
			  const struct state_row *row,
			  struct superseded_change change)
{
	if (!is_plain_copy(route, row, change.is_delete)) {
		return false;
	}
	return change.is_delete || change.repeats_value ||
	       !recreates(route, row, change.created);
}

/* The row that describes the target's value. An open put that has arrived there
 * is newer than the ledger. */
static struct state_row row_of_copy(const struct reconcile_in *in)
{
	struct state_row row = {.kind = STATE_ROW_NONE};

	if (state_row_is_ours(in->row)) {
		row = *in->row;
	}
	for (size_t i = 0; i < in->n_intents; i++) {
		const struct state_intent *put = &in->intents[i];

		if (!put->is_delete && put->source_index > row.source_index &&
		    kv_hash_eq(&put->hash, &in->target.hash)) {
			row = (struct state_row){.kind = STATE_ROW_OWNED,
						 .source_index =
						     put->source_index,
						 .leased = put->leased};
		}
	}
	return row;
}

/* Has the source created the key again since the route copied it? */
static bool is_recreated(struct superseded_route route,
			 const struct reconcile_in *in)
{
	struct state_row row = row_of_copy(in);

	return in->source.present && row.kind != STATE_ROW_NONE &&
	       recreates(route, &row, in->source_created);
}

bool superseded_ends_copy(struct superseded_route route,
			  const struct reconcile_in *in,
			  const struct reconcile_out *out)
{
	if (!in->target.present || out->conflict ||
	    row_of_copy(in).kind == STATE_ROW_NONE) {
		return false;
	}
	if (out->verdict == RECONCILE_DELETE) {
		return in->obstacle != OBSTACLE_SKIPPED ||
		       in->source_created > row_of_copy(in).source_index;
	}
	return out->verdict == RECONCILE_PUT && is_recreated(route, in);
}

static bool is_value_of_row(const struct reconcile_in *in)
{
	const struct state_row *row = in->row;
	struct store_version version = {row->version_a, row->version_b};

	if (kv_hash_eq(&row->hash, &in->target.hash)) {
		return true;
	}
	/* The hash of a leased key depends on the setting `leases`. */
	return row->leased && !reconcile_has_new_target(in) &&
	       store_version_eq(in->target.version, version);
}

/* The check of the history knows only the ledger's rows. It misses a source
 * that went back no further than to the change before an open write. */
static bool has_changed_since(struct superseded_route route,
			      const struct reconcile_in *in, uint64_t index)
{
	return route.has_no_history || (index != 0 && in->source.index > index);
}

/* A key that differs without a later index has not been changed by a client. */
static bool is_newer_than_row(struct superseded_route route,
			      const struct reconcile_in *in)
{
	return !in->source.present ||
	       has_changed_since(route, in, in->row->source_index);
}

static bool is_value_of_intent(struct superseded_route route,
			       const struct reconcile_in *in)
{
	for (size_t i = 0; i < in->n_intents; i++) {
		const struct state_intent *intent = &in->intents[i];

		if (!intent->is_delete &&
		    kv_hash_eq(&intent->hash, &in->target.hash) &&
		    has_changed_since(route, in, intent->source_index)) {
			return true;
		}
	}
	return false;
}

/* After a change of the filters, an open put may be from before its key was
 * excluded, when the value stopped being ours. */
static bool may_be_excluded(struct superseded_route route,
			    const struct reconcile_in *in)
{
	return in->is_settings_pass && !route.replaces_replay;
}

static bool may_have_gone_back(struct superseded_route route,
			       const struct reconcile_in *in)
{
	if (in->pair != PAIR_NONE && reconcile_has_new_store(in)) {
		return true;
	}
	return reconcile_doubts_source(in) && !route.has_no_history;
}

/* Is the value the route's own, and has the source moved on from it? */
static bool is_outdated_copy(struct superseded_route route,
			     const struct reconcile_in *in,
			     const struct reconcile_out *out)
{
	PRE(in->target.present);
	if (out->conflict || route.was_in_doubt ||
	    may_have_gone_back(route, in)) {
		return false;
	}
	if (share_was_other_routes(in->share)) {
		return in->share == SHARE_GIVEN_UP;
	}
	if (in->row != NULL &&
	    is_plain_copy(route, in->row, !in->source.present) &&
	    is_value_of_row(in) && is_newer_than_row(route, in)) {
		return true;
	}
	/* A held value is saved even if an open put happens to equal it. */
	if (state_row_is_stale(in->row) && is_value_of_row(in)) {
		return false;
	}
	return !may_be_excluded(route, in) && is_value_of_intent(route, in);
}

/* Does the value only equal the route's copy or its open put? Sources that
 * share a target often have equal values, so another route may have written it.
 * Only the row's version shows that none has. */
static bool may_be_other_routes(struct superseded_route route,
				const struct reconcile_in *in)
{
	if (!route.shares_target) {
		return false;
	}
	if (state_row_is_ours(in->row) && is_value_of_row(in)) {
		struct store_version ours = {in->row->version_a,
					     in->row->version_b};

		return !store_version_eq(in->target.version, ours);
	}
	return reconcile_shows_open_put(in);
}

bool superseded(struct superseded_route route, const struct reconcile_in *in,
		const struct reconcile_out *out)
{
	return is_outdated_copy(route, in, out) && !is_recreated(route, in) &&
	       !may_be_other_routes(route, in);
}

/* Can the stale row be that of a held delete? Not if the source has had the key
 * since the row's index, and has changed it. */
static bool may_be_held(struct superseded_route route,
			const struct reconcile_in *in)
{
	uint64_t index = in->row->source_index;
	bool has_lived_on =
	    IN(1, in->source_created, index) && in->source.index > index;

	return !route.holds_nothing && !has_lived_on;
}

/* Is the value the route's own, and does nothing suggest that the source has
 * lost it? Only the proof is missing: the source's history is doubted, or the
 * key's later changes were quarantined. */
static bool is_probably_outdated(struct superseded_route route,
				 const struct reconcile_in *in,
				 const struct reconcile_out *out)
{
	const struct state_row *row = in->row;

	if (reconcile_has_new_store(in) || out->conflict ||
	    route.was_in_doubt) {
		return false;
	}
	if (!state_row_is_ours(row) || !is_value_of_row(in)) {
		return reconcile_doubts_source(in) &&
		       !may_be_excluded(route, in) && !route.shares_target &&
		       reconcile_shows_open_put(in);
	}
	if (reconcile_doubts_source(in) &&
	    (row->kind == STATE_ROW_OWNED || is_kept(route, row))) {
		return true;
	}
	/* A scan in doubt has taken the index from the row of a missing key. */
	if (reconcile_doubts_source(in) && row->source_index == 0) {
		return route.holds_nothing && !may_be_other_routes(route, in);
	}
	return row->kind == STATE_ROW_STALE && !may_be_held(route, in) &&
	       is_of_this_history(route, row->source_index) &&
	       !may_be_other_routes(route, in);
}

/* Our copy of a short leased key that is gone: nobody should bring a dead lock
 * back.
 */
static bool is_ended_lease(const struct reconcile_in *in)
{
	if (in->source.present || in->row == NULL) {
		return false;
	}
	return in->row->kind == STATE_ROW_OWNED && in->row->leased &&
	       lease_is_short(in->row->lease) && is_value_of_row(in);
}

enum save_need superseded_save_need(struct superseded_route route,
				    const struct reconcile_in *in,
				    const struct reconcile_out *out,
				    bool may_be_lost)
{
	if (superseded(route, in, out)) {
		return may_be_lost ? SAVE_ROUTINE : SAVE_NOT;
	}
	if (is_outdated_copy(route, in, out) ||
	    is_probably_outdated(route, in, out) || is_ended_lease(in)) {
		return SAVE_ROUTINE;
	}
	return SAVE_REQUIRED;
}
