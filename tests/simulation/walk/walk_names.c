/* walk_names.c: the mirror's name is pointed at the primary for a while, so
 * that both ends of every route are one tree. Checks 1 and 3 apply meanwhile,
 * and check 5 afterwards. */
#include "walk.h"

#define ROUNDS_MAX 5
#define BURST 12

static void point_name(struct walk *w, enum site_world name, enum site_world at)
{
	struct fake_world *worlds = w->site.worlds;
	struct fake_member member = {.stray = at == name ? NULL : &worlds[at]};

	trace("the name %s leads to %s", worlds[name].name, worlds[at].name);
	for (size_t i = 0; i < FAKE_MEMBERS; i++) {
		fake_set_member(&worlds[name], i, member);
	}
	w->trouble_ms = walk_now(w);
}

/* Is one store the primary of all trees, and do the checks apply to them? */
static bool has_one_primary(const struct walk *w)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		const struct walk_tree *t = &w->trees[i];

		if (t->primary != w->trees[0].primary || tree_is_waived(t) ||
		    t->is_undecided || t->primary_is_wiped) {
			return false;
		}
	}
	return true;
}

/* A key changes faster than a route can read it at both ends. */
static void write_burst(struct walk *w, struct walk_tree *t)
{
	size_t key = walk_pick(w, w->n_keys);

	for (unsigned i = 0; i < BURST; i++) {
		apps_write(w, t, key, walk_one_in(w, 3));
		walk_wait(w, walk_pick(w, 40));
	}
}

static void disturb(struct walk *w, struct walk_tree *t)
{
	struct walk_node *n = &w->nodes[walk_pick(w, w->n_nodes)];
	struct command c = {.node = n, .trees = {t}, .n_trees = 1};
	enum site_world primary = t->primary;

	if (walk_one_in(w, 3)) {
		node_kill(n);
		return;
	}
	if (walk_one_in(w, 2)) {
		c.verb = VERB_RECONCILE;
		c.of_way_back = primary == SITE_WEST;
	} else {
		c.verb = VERB_CUTOVER;
		c.back = primary == SITE_WEST;
	}
	command_run(w, &c);
	if (t->primary != primary) {
		walk_fail(w, 3, "%s was cut over to itself", t->name);
	}
}

/* A route without a probe needs a change that is made after it has connected.
 */
static void check_wait(struct walk *w)
{
	walk_wait(w, WALK_SETTLE_MS);
	for (size_t i = 0; i < w->n_trees; i++) {
		apps_write(w, &w->trees[i], 0, false);
	}
	walk_wait(w, 1000);
	status_wait(&w->nodes[walk_pick(w, w->n_nodes)]);
}

void names_repoint(struct walk *w)
{
	struct walk_tree *t = &w->trees[walk_pick(w, w->n_trees)];
	enum site_world mirror = tree_mirror(t);

	if (!has_one_primary(w)) {
		return;
	}
	w->counts->names_repointed++;
	point_name(w, mirror, t->primary);
	for (size_t n = 1 + walk_pick(w, ROUNDS_MAX); n > 0 && !run_failed();
	     n--) {
		walk_wait(w, walk_pick(w, 10000));
		if (walk_one_in(w, 2)) {
			disturb(w, t);
		}
		write_burst(w, t);
	}
	check_wait(w);
	point_name(w, mirror, mirror);
	/* Until the proof, a route takes the primary for a new target, and
	 * forgets the keys that are deleted there. */
	for (size_t i = 0; i < w->n_trees; i++) {
		copies_lose_ledgers(w, &w->trees[i], EXCUSE_ONTO_ITSELF);
	}
	if (!run_failed()) {
		runbook_recover(w);
	}
}
