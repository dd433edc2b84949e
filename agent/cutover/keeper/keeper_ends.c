/* keeper_ends.c: the stage ENDS. If both addresses lead to one store
 * (agent/write/ends/ends.h), a notice or a restored mark would land in the
 * wrong store, and a cutover or a rejoin would compare a tree with itself. */
#include "agent/cutover/keeper/keeper_int.h"

static const struct store_origin *origin_of(const struct keeper *k,
					    enum mark_side side)
{
	return &k->side[side].read.origin;
}

static bool needs_two_ends(const struct keeper *k)
{
	enum direction_action action = k->decision.action;

	if (k->ask != NULL) {
		return k->ask->needs_two_ends && action == ACTION_TRY;
	}
	return action == ACTION_NOTIFY || action == ACTION_RESTORE;
}

static bool both_have_answered(const struct keeper *k)
{
	return origin_of(k, MARK_SOURCE)->epoch != 0 &&
	       origin_of(k, MARK_TARGET)->epoch != 0;
}

static bool may_probe(const struct keeper *k)
{
	if (k->ask == NULL || !k->ask->is_dry_run) {
		return true;
	}
	return keeper_has_ha(k) || marks_have_cut_row(&k->stores.at.marks);
}

static void looked_cb(struct ends_look *l)
{
	struct keeper *k = kv_container_of(l, struct keeper, ends);

	(void)scope_end(&k->writing);
}

static void cancel_look(void *look)
{
	ends_look_cancel(look);
}

void keeper_begin_ends(struct keeper *k)
{
	struct marks *m = &k->stores.at.marks;

	k->ends = (struct ends_look){
	    .marks = m, .may_probe = may_probe(k), .cb = looked_cb};
	if (!needs_two_ends(k) || !both_have_answered(k)) {
		return;
	}
	ends_connected(m, origin_of(k, MARK_SOURCE), origin_of(k, MARK_TARGET),
		       0);
	if (ends_look_is_due(m, k->ends.may_probe)) {
		scope_begin(&k->scope, &k->writing, cancel_look, &k->ends);
		ends_look_start(&k->ends);
	}
}

bool keeper_has_one_end(const struct keeper *k)
{
	return needs_two_ends(k) && both_have_answered(k) &&
	       ends_verdict(&k->stores.at.marks) == TREES_ONE;
}
