/* keeper_excludes.c: chooses the excludes that a mark or notice lists
 * (agent/rules/switch/excludes.h).
 *
 * Only a new switch takes them from the route's settings. The cut row does not
 * have them, so every later write takes them from a mark or notice of the same
 * switch. If the keeper has seen neither, the mark covers the whole prefix.
 */
#include "agent/cutover/keeper/keeper_int.h"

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
			k->excludes = (struct keeper_excludes){
			    row->generation, records[i]->excludes};
			return;
		}
	}
}

struct excludes keeper_saved_excludes(const struct keeper *k)
{
	if (k->excludes.generation != k->cut->row.generation) {
		return (struct excludes){0};
	}
	return k->excludes.set;
}

/* A rejoin, --finish or a repeated failover names the primary again. */
static bool is_primary_already(const struct state_cut *row, enum mark_side side)
{
	if (side == MARK_SOURCE) {
		return row->back;
	}
	return row->cut_ms != 0 && !row->back;
}

void keeper_choose_excludes(struct keeper *k)
{
	struct keeper_ask *q = k->ask;

	if (is_primary_already(&k->cut->row, q->side)) {
		q->mark.excludes = keeper_saved_excludes(k);
	} else {
		q->mark.excludes = excludes_of_switch(&k->stores.conf);
	}
}
