/* duo_era.c: one of the two stores loses its data, or is restored to an older
 * state, and goes on from there.
 *
 * Nobody could tell a store that went back, and was written to until its index
 * was past what it had been: so as long as not every route has asked it, it
 * gets another identity as soon as its index alone does not tell.
 */
#include <stdio.h>
#include <stdlib.h>

#include "../fake_impl.h"
#include "agent/route/route_int.h"
#include "agent/rules/identity/identity.h"
#include "duo.h"

/* The greatest index of that side that a route has saved. What one route of a
 * pair knows, the other knows, too. */
static uint64_t known_index(const struct duo *d, size_t side)
{
	struct state_summary *routes;
	struct kv_err err = {0};
	uint64_t known = 0;
	size_t n = 0;
	struct arena a;

	arena_init(&a);
	if (d->harness.state == NULL ||
	    state_summaries(d->harness.state, &a, &routes, &n, &err) != KV_OK) {
		n = 0;
	}
	for (size_t i = 0; i < n; i++) {
		const struct state_checkpoint *cp = &routes[i].checkpoint;
		bool is_source =
		    strcmp(routes[i].name, d->conf[side].name) == 0;

		/* Else it has an index of an earlier era. */
		if ((is_source ? cp->source : cp->target).history ==
		    HISTORY_SAME) {
			known = KV_MAX(known, is_source ? cp->source_index
							: cp->target_index);
		}
	}
	arena_free(&a);
	return known;
}

/* Have both routes asked the store since its era began, and saved what they
 * found? */
static bool was_probed(const struct duo *d, size_t side)
{
	for (size_t i = 0; i < 2; i++) {
		const struct route *r = duo_route(d, i);
		const struct fake_store *fs;

		if (d->harness.life != LIFE_UP || r == NULL ||
		    r->run.canceled || r->stage <= STAGE_PREPARE) {
			return false;
		}
		fs = (i == side ? d->harness.routes[i].source
				: d->harness.routes[i].target)
			 ->impl;
		if (fs->epoch != (i == side ? r->env.history.source_epoch
					    : r->env.history.target_epoch)) {
			return false;
		}
	}
	return true;
}

void duo_keep_evidence(struct duo *d)
{
	for (size_t i = 0; i < 2; i++) {
		struct fake_world *w = &d->worlds[i];

		if (!w->era_unseen) {
			continue;
		}
		if (was_probed(d, i)) {
			w->era_unseen = false;
		} else if (w->index >= known_index(d, i)) {
			w->era_unseen = false;
			(void)snprintf(w->identity, sizeof w->identity, "%s-%u",
				       w->name, w->era + 1);
			fake_cut(w);
		}
	}
}

void duo_restore(struct duo *d, size_t side, uint64_t index)
{
	struct fake_world *w = &d->worlds[side];

	fake_restore(w, index, false);
	w->era_unseen = true;
	d->counts->eras++;
	duo_revived_restored(d, side);
	d->was_restored[side] = true;
	/* An older state could not tell the two histories apart. */
	state_copy_clear(&d->old_state);
	duo_keep_evidence(d);
}

void duo_new_era(struct duo *d)
{
	size_t side = (size_t)sim_below(&d->era_rand, 2);
	const struct fake_world *w = &d->worlds[side];
	uint64_t to = sim_chance(&d->era_rand, 1, 3)
			  ? 0
			  : sim_range(&d->era_rand, w->born, w->index);

	duo_restore(d, side, to);
}
