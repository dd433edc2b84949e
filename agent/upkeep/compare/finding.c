/* finding.c: compares what both stores have of a key with its ledger row. */
#include "agent/upkeep/compare/finding.h"

#include "agent/write/containers.h"
#include "store/internal/directories.h"

/* ---- the view ---- */

static struct sighting sighting_of(const struct store_pair *pair, uint64_t at)
{
	if (pair == NULL) {
		return (struct sighting){SEEN_ABSENT, at};
	}
	return (struct sighting){pair->unreadable ? SEEN_HIDDEN : SEEN_READABLE,
				 pair->index};
}

/* A directory gets a new index from each child that comes or goes. In a pair,
 * the reverse route may have left it behind, and then it is not copied. */
static bool is_same_directory(const struct route_env *env,
			      const struct merge_item *item)
{
	if (item->source == NULL || !item->source->directory) {
		return false;
	}
	if (merge_has_row(item, STATE_ROW_OWNED)) {
		return row_has_content(item->row, item->source);
	}
	return env->pair.active && !merge_is_mirrored(item);
}

static void compare_values(const struct route_env *env,
			   const struct merge_item *item, struct key_view *view)
{
	struct content source = content_of_pair(item->source);
	bool is_equal;

	source.leased = item->target->leased;
	is_equal = content_eq(source, content_of_pair(item->target));
	if (!is_equal) {
		struct kv_hash hash = content_hash(source);

		is_equal = content_stands_in(env->target, item->target, &hash);
		view->has_row_value = merge_is_mirrored(item) &&
				      row_has_content(item->row, item->target);
	}
	view->values = is_equal ? VALUES_EQUAL : VALUES_DIFFER;
}

struct key_view key_view_of(const struct route_env *env,
			    const struct merge_item *item, bool has_target)
{
	struct key_view view = {
	    .source = sighting_of(item->source, item->source_at),
	    .target = sighting_of(item->target, item->target_at),
	    .has_target = has_target,
	    .is_same_directory = is_same_directory(env, item),
	    .is_apart = mapping_is_nameless(item->item_key) ||
			slice_eq(item->key, slice_str(STORE_PREFIX_KEY))};
	bool has_values = !item->source_is_bare && !item->target_is_bare;

	if (has_values && view.source.as == SEEN_READABLE &&
	    view.target.as == SEEN_READABLE) {
		compare_values(env, item, &view);
	}
	if (!has_target || !merge_is_mirrored(item)) {
		return view;
	}
	view.source_has_row_value = view.source.as == SEEN_READABLE &&
				    !item->source_is_bare &&
				    row_has_content(item->row, item->source);
	view.copy =
	    row_compare(row_side_of_target(store_capabilities(env->target)),
			item->row, item->target);
	if (view.copy != ROW_SAME) {
		view.is_made_parent = item->target != NULL &&
				      item->target->directory &&
				      store_is_made_parent(item->target);
		view.may_be_container =
		    containers_predates(containers_cut_index(env), item->row) &&
		    containers_was_empty(env, item->row);
	}
	return view;
}

static bool is_unchanged(struct sighting before, struct sighting now)
{
	return before.as == now.as &&
	       (now.as != SEEN_READABLE || before.index == now.index);
}

bool key_view_is_calm(const struct key_view *before, const struct key_view *now)
{
	/* A client that keeps rewriting the copy must not hide its edit. */
	bool stays_newer = before->copy == ROW_NEWER && now->copy == ROW_NEWER;

	if (!now->is_same_directory &&
	    !is_unchanged(before->source, now->source)) {
		return false;
	}
	return before->has_target &&
	       (stays_newer || is_unchanged(before->target, now->target));
}

/* ---- the source ---- */

/* Does the row stay as it is, whatever happens at the source? Then its index
 * says nothing. */
static bool ignores_source(const struct conf_route *conf,
			   const struct state_row *row, struct sighting seen)
{
	if (state_row_is_yielded(row)) {
		return conf->conflict == CONF_TARGET_WINS &&
		       seen.as != SEEN_HIDDEN &&
		       row->kind != STATE_ROW_OVERRIDDEN;
	}
	if (row->kind == STATE_ROW_LEFT) {
		return row->source_index == 0; /* it is left to a reconcile */
	}
	return row->kind == STATE_ROW_REVIVED;
}

static bool lacks_delete(const struct conf_route *conf,
			 const struct key_state *state, uint64_t absent_at)
{
	const struct state_row *row = &state->row;

	if (state->is_held || row->kind == STATE_ROW_NONE ||
	    row->kind == STATE_ROW_GONE) {
		return false;
	}
	if (state_row_is_stale(row) &&
	    conf->delete_policy == CONF_DELETE_NEVER) {
		return false;
	}
	return row->source_index <= absent_at;
}

/* A key that waits for rights or for room is retried in any case. One that does
 * not fit the target waits for its next change. */
static bool is_explained(const struct state_quarantined *entry,
			 struct sighting seen)
{
	if (!state_is_unfit(entry->cause)) {
		return true;
	}
	if (entry->class == STATE_CLASS_NAME) {
		return seen.as != SEEN_ABSENT;
	}
	return seen.as == SEEN_READABLE && seen.index <= entry->source_index;
}

/* Does the state lack what the source has? */
static bool lacks_source(const struct conf_route *conf,
			 const struct key_view *view,
			 const struct key_state *state)
{
	const struct state_row *row = &state->row;
	struct sighting seen = view->source;

	if (view->is_same_directory || ignores_source(conf, row, seen) ||
	    (state->quarantined != NULL &&
	     is_explained(state->quarantined, seen))) {
		return false;
	}
	if (seen.as == SEEN_ABSENT) {
		return lacks_delete(conf, state, seen.index);
	}
	/* A restore can undo the delete that a tombstone is for. */
	if (row->kind == STATE_ROW_NONE || row->kind == STATE_ROW_GONE) {
		return true;
	}
	/* A stale row may have the index of a change that the target lacks. */
	return seen.as == SEEN_HIDDEN || state_row_is_stale(row) ||
	       seen.index > row->source_index;
}

static bool stores_agree(const struct key_view *view)
{
	if (view->source.as == SEEN_ABSENT) {
		return view->has_target && view->target.as == SEEN_ABSENT;
	}
	return view->values == VALUES_EQUAL;
}

static enum key_finding judge_source(const struct key_view *view,
				     const struct state_row *row)
{
	bool is_change = view->source.as == SEEN_READABLE &&
			 view->source.index > row->source_index &&
			 !view->source_has_row_value;

	/* A yielded row has no copy to delete. */
	if (view->source.as == SEEN_ABSENT) {
		is_change = !state_row_is_yielded(row);
	}
	/* The row may have yielded to a client under target-wins, and so kept
	 * an old index, before another route took the key. */
	if (row->kind == STATE_ROW_OVERRIDDEN) {
		is_change = false;
	}
	if (!is_change || view->is_apart || stores_agree(view)) {
		return FINDING_UPKEEP;
	}
	return FINDING_MISSED;
}

/* ---- the target ---- */

static enum key_finding judge_loss(const struct key_view *view,
				   const struct state_row *row)
{
	if (view->may_be_container) {
		return FINDING_NONE;
	}
	/* A copy that has expired is written again, and is nobody's fault. */
	return row->leased ? FINDING_UPKEEP : FINDING_LOST;
}

/* The target has the row's version. */
static enum key_finding judge_same_version(const struct key_view *view)
{
	if (view->values != VALUES_DIFFER) {
		return FINDING_NONE;
	}
	/* A restored store gives out the same versions again. */
	return view->has_row_value ? FINDING_MISSED : FINDING_LOST;
}

static enum key_finding judge_target(const struct key_view *view,
				     const struct state_row *row)
{
	switch (view->copy) {
	case ROW_SAME:
		return judge_same_version(view);
	case ROW_MISSING:
		return judge_loss(view, row);
	case ROW_OLDER:
		return FINDING_OLDER;
	case ROW_NEWER:
		if (view->values == VALUES_EQUAL || view->has_row_value) {
			return FINDING_UPKEEP;
		}
		/* The copy of a child has brought a lost znode back. */
		return view->is_made_parent ? judge_loss(view, row)
					    : FINDING_NEWER;
	case ROW_UNKNOWN:
	default:
		return FINDING_UPKEEP; /* it is hidden, and not yet listed */
	}
}

enum key_finding finding_of(const struct conf_route *conf,
			    const struct key_view *view,
			    const struct key_state *state)
{
	if (lacks_source(conf, view, state)) {
		return judge_source(view, &state->row);
	}
	if (!view->has_target || view->source.as != SEEN_READABLE ||
	    state->row.kind != STATE_ROW_OWNED || state->quarantined != NULL) {
		return FINDING_NONE;
	}
	return judge_target(view, &state->row);
}

enum state_difference_kind finding_kind(enum key_finding finding,
					const struct key_view *view)
{
	if (finding == FINDING_NEWER) {
		return STATE_NEWER;
	}
	if (view->source.as == SEEN_ABSENT) {
		return STATE_EXTRA;
	}
	return view->target.as == SEEN_ABSENT ? STATE_MISSING : STATE_CHANGED;
}
