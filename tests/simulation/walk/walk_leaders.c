/* walk_leaders.c: with `ha`, the right agent leads. Part of check 4. */
#include "walk.h"

/* A leader that cannot work has handed over after this time: six `ttl`. */
#define HAND_OVER_MS 60000

static enum site_world source_of(const struct view *v)
{
	return v->is_way_back ? SITE_WEST : SITE_EAST;
}

static bool reaches(const struct walk_node *n, enum site_world side,
		    uint64_t since_ms)
{
	return n->machine->links_cut_until_ms[side] <= since_ms &&
	       n->w->site.worlds[side].outage_until_ms <= since_ms;
}

/* Has its agent run, and reached the route's target, all that time? */
static bool was_present(const struct walk_node *n, const struct view *v,
			uint64_t since_ms)
{
	if (!v->is_known || !node_has_agent(n)) {
		return false;
	}
	return KV_MAX(n->agent->started_ms, n->agent->frozen_until_ms) <=
		   since_ms &&
	       reaches(n, other_side(source_of(v)), since_ms);
}

static bool could_work(const struct walk_node *n, const struct view *v,
		       uint64_t since_ms)
{
	return reaches(n, source_of(v), since_ms) &&
	       n->machine->disk_full_until_ms <= since_ms;
}

static bool is_stuck_leader(const struct walk_node *n, const struct view *v)
{
	uint64_t until_ms = KV_MAX(n->machine->links_cut_until_ms[source_of(v)],
				   n->machine->disk_full_until_ms);

	return v->is_leader && !v->is_paused && until_ms > walk_now(n->w);
}

static void check_pair(struct walk_node *a, const struct view *of_a,
		       const struct walk_node *b, const struct view *of_b)
{
	struct walk *w = a->w;
	uint64_t since_ms = walk_now(w) - HAND_OVER_MS;

	if (!was_present(a, of_a, since_ms) ||
	    !was_present(b, of_b, since_ms) ||
	    of_a->is_way_back != of_b->is_way_back) {
		return;
	}
	w->counts->leaders_checked++;
	if (of_a->is_leader && of_b->is_leader) {
		walk_fail(w, 4, "%s and %s both lead", a->machine->name,
			  b->machine->name);
	}
	if (is_stuck_leader(a, of_a) && of_b->is_standby && !of_b->is_unfit &&
	    could_work(b, of_b, since_ms)) {
		walk_fail(w, 4, "%s cannot work, but does not hand over to %s",
			  a->machine->name, b->machine->name);
	}
}

void leaders_check(struct walk *w, struct view views[SITE_MACHINES][WALK_TREES])
{
	uint64_t since_ms = KV_MAX(w->trouble_ms, w->members.stray_until_ms);

	if (walk_now(w) < HAND_OVER_MS ||
	    walk_now(w) - HAND_OVER_MS < since_ms) {
		return;
	}
	for (size_t a = 0; a < w->n_nodes; a++) {
		for (size_t b = 0; b < w->n_nodes; b++) {
			for (size_t k = 0; k < w->n_trees && a != b; k++) {
				check_pair(&w->nodes[a], &views[a][k],
					   &w->nodes[b], &views[b][k]);
			}
		}
	}
}
