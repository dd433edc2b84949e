/* missed.c: does the source have a change of a key that the route lacks? */
#include "agent/upkeep/rights/missed.h"

#include "agent/rules/filter.h"
#include "agent/rules/identity/row_compare.h"

struct sighting sighting_of(const struct conf_route *conf,
			    const struct store_pair *pair, uint64_t at)
{
	if (pair == NULL) {
		return (struct sighting){SEEN_ABSENT, at};
	}
	if (filter_skips(conf, pair->leased)) {
		return (struct sighting){SEEN_ABSENT, KV_MAX(at, pair->index)};
	}
	return (struct sighting){pair->unreadable ? SEEN_HIDDEN : SEEN_READABLE,
				 pair->index};
}

/* Does the row stay as it is, whatever happens at the source? Then its index
 * says nothing. */
static bool ignores_source(const struct conf_route *conf,
			   const struct state_row *row)
{
	if (state_row_is_yielded(row)) {
		return conf->conflict == CONF_TARGET_WINS &&
		       row->kind != STATE_ROW_OVERRIDDEN;
	}
	if (row->kind == STATE_ROW_LEFT) {
		return row->source_index == 0; /* it is left to a reconcile */
	}
	return row->kind == STATE_ROW_REVIVED;
}

static bool lacks_delete(const struct conf_route *conf,
			 const struct state_row *row, uint64_t absent_at)
{
	if (row->kind == STATE_ROW_NONE || row->kind == STATE_ROW_GONE) {
		return false;
	}
	if (state_row_is_stale(row) &&
	    conf->delete_policy == CONF_DELETE_NEVER) {
		return false;
	}
	return row->source_index <= absent_at;
}

static bool missed_by_row(const struct conf_route *conf, struct sighting seen,
			  const struct state_row *row)
{
	if (ignores_source(conf, row)) {
		return false;
	}
	if (seen.as == SEEN_ABSENT) {
		return lacks_delete(conf, row, seen.index);
	}
	/* A stale row may have the index of a change that the target lacks. */
	return seen.as == SEEN_HIDDEN || row->kind == STATE_ROW_NONE ||
	       state_row_is_stale(row) || seen.index > row->source_index;
}

/* A directory gets a new index from each child that comes or goes. In a pair,
 * the reverse route may have left it behind, and then it is not copied. */
static bool directory_needs_no_copy(const struct route_env *env,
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

bool missed_in_listing(const struct route_env *env,
		       const struct merge_item *item)
{
	static const struct state_row no_row;

	if (item->outside || item->may_exist || item->source_key.n == 0 ||
	    directory_needs_no_copy(env, item)) {
		return false;
	}
	return missed_by_row(
	    env->conf, sighting_of(env->conf, item->source, item->source_at),
	    item->row != NULL ? item->row : &no_row);
}

bool missed_acl(const struct route_env *env, const struct merge_item *item)
{
	return store_copies_acls(env->target) && !item->outside &&
	       acl_may_have_changed(item->row, item->source, item->target);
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

bool missed_in_state(const struct conf_route *conf, struct sighting seen,
		     const struct missed_state *state)
{
	if (state->is_held && seen.as == SEEN_ABSENT) {
		return false;
	}
	if (state->quarantined != NULL &&
	    is_explained(state->quarantined, seen)) {
		return false;
	}
	return missed_by_row(conf, seen, &state->row);
}
