/* keeper_excludes.c: chooses the excludes that a mark or notice lists
 * (agent/rules/switch/excludes.h).
 *
 * Only a new switch takes them from the route's settings. The cut row does not
 * have them, so every later write takes them from a mark or notice of the same
 * switch. If the keeper has seen neither, the mark covers the whole prefix.
 * The list shrinks only while the route or its reverse route copies.
 */
#include "agent/cutover/keeper/keeper_int.h"

void keeper_save_excludes(struct keeper *k, uint64_t generation,
			  struct excludes list)
{
	struct keeper_excludes *x = &k->excludes;

	arena_free(&x->of_saved);
	x->generation = generation;
	x->saved = excludes_copy(list, &x->of_saved);
}

void keeper_free_excludes(struct keeper *k)
{
	arena_free(&k->excludes.of_saved);
	arena_free(&k->excludes.of_request);
	arena_free(&k->excludes.of_round);
}

/* A rejoin and --finish raise the generation, but keep the time. */
static bool records_switch(const struct mark *m, const struct state_cut *row)
{
	if (!m->there) {
		return false;
	}
	return m->generation == row->generation ||
	       (row->cut_ms != 0 && m->time_ms == row->cut_ms);
}

void keeper_learn_excludes(struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	enum mark_side side = row->back ? MARK_SOURCE : MARK_TARGET;
	const struct mark_findings *primary = &k->side[side].read.found;
	const struct mark_findings *old = &k->side[mark_other(side)].read.found;
	/* The mark is a stranger's if the old store has a new address. */
	const struct mark *records[] = {&primary->mark, &primary->stranger,
					&old->notice};

	for (size_t i = 0; i < KV_COUNT(records); i++) {
		if (records_switch(records[i], row)) {
			keeper_save_excludes(k, row->generation,
					     records[i]->excludes);
			return;
		}
	}
}

static struct excludes still_excluded(struct keeper *k, struct excludes list)
{
	return excludes_remaining(list, &k->stores.conf, &k->excludes.of_round);
}

struct excludes keeper_kept_excludes(struct keeper *k, struct excludes list)
{
	if (keeper_may_shrink_list(k)) {
		return still_excluded(k, list);
	}
	return excludes_copy(list, &k->excludes.of_round);
}

struct excludes keeper_saved_excludes(struct keeper *k)
{
	if (k->excludes.generation != k->cut->row.generation) {
		return (struct excludes){0};
	}
	return keeper_kept_excludes(k, k->excludes.saved);
}

bool keeper_has_lost_exclude(const struct agent_route *r)
{
	const struct agent_cut *cut =
	    agent_find_cut_row(r->agent, r->conf.name);
	struct arena arena = {0};
	struct excludes list;
	bool is_whole;

	if (cut == NULL || cut->keeper == NULL ||
	    cut->keeper->excludes.generation != cut->row.generation) {
		return false;
	}
	list = cut->keeper->excludes.saved;
	is_whole =
	    excludes_eq(excludes_remaining(list, &r->conf, &arena), list);
	arena_free(&arena);
	return !is_whole;
}

/* A rejoin, --finish or a repeated failover names the primary again. */
static bool is_primary_already(const struct state_cut *row, enum mark_side side)
{
	if (side == MARK_SOURCE) {
		return row->back;
	}
	return row->cut_ms != 0 && !row->back;
}

/* A subtree may have moved to the target with an earlier switch, and stayed
 * there at the switch back. Unless it has got a mark of its own, only the mark
 * that is about to be replaced protects it, so the new one must cover it too.
 */
static struct excludes list_for_new_switch(struct keeper *k)
{
	const struct mark_findings *found = &k->side[MARK_TARGET].read.found;
	struct arena *arena = &k->excludes.of_round;
	struct excludes list = excludes_of_switch(&k->stores.conf, arena);
	struct excludes never_moved = still_excluded(k, found->mark.excludes);
	struct excludes stayed;

	if (k->ask->side != MARK_TARGET || !found->mark.there ||
	    found->has_inner_mark) {
		return list;
	}
	stayed = excludes_without(still_excluded(k, found->notice.excludes),
				  never_moved, arena);
	return excludes_with(excludes_without(list, stayed, arena), never_moved,
			     arena);
}

void keeper_choose_excludes(struct keeper *k)
{
	struct keeper_excludes *x = &k->excludes;
	struct excludes list;

	if (is_primary_already(&k->cut->row, k->ask->side)) {
		list = keeper_saved_excludes(k);
		/* A rejoin has copied with these filters. */
		if (k->ask->mark.way == MARK_RUNNING) {
			list = still_excluded(k, list);
		}
	} else {
		list = list_for_new_switch(k);
	}
	/* The request may be carried out in a later round. */
	arena_free(&x->of_request);
	k->ask->mark.excludes = excludes_copy(list, &x->of_request);
}
