/* walk_operator.c: what the operator does in one turn. Most commands fit the
 * situation, so that a walk gets far. The others are typed at random. */
#include <stdio.h>

#include "walk.h"

/* A cutover reaches about this many points on its way. */
#define POINTS_MAX 10

static struct walk_node *any_node(struct walk *w)
{
	return &w->nodes[walk_pick(w, w->n_nodes)];
}

/* A machine on which an agent runs, if there is one. */
static struct walk_node *usual_node(struct walk *w)
{
	size_t first = walk_pick(w, w->n_nodes);

	for (size_t i = 0; i < w->n_nodes; i++) {
		struct walk_node *n = &w->nodes[(first + i) % w->n_nodes];

		if (node_has_agent(n)) {
			return n;
		}
	}
	return &w->nodes[first];
}

static struct command plain_command(struct walk *w, enum verb verb)
{
	struct command c = {.verb = verb, .n_trees = 1};

	c.node = walk_one_in(w, 8) ? any_node(w) : usual_node(w);
	c.trees[0] = &w->trees[walk_pick(w, w->n_trees)];
	return c;
}

static void maybe_add_second_route(struct walk *w, struct command *c)
{
	if (w->n_trees > 1 && !w->renames && !walk_one_in(w, 3)) {
		c->trees[1] = &w->trees[c->trees[0] == &w->trees[0] ? 1 : 0];
		c->n_trees = 2;
	}
}

static bool takes_way_back(enum verb verb)
{
	return verb == VERB_PAUSE || verb == VERB_RESUME ||
	       verb == VERB_RECONCILE;
}

static bool takes_dry_run(enum verb verb)
{
	return verb <= VERB_FINISH; /* the others are those of `ctl` */
}

static struct command random_command(struct walk *w)
{
	static const enum verb verbs[] = {
	    VERB_CUTOVER, VERB_CUTOVER, VERB_FAILOVER,	VERB_FAILOVER,
	    VERB_REJOIN,  VERB_FINISH,	VERB_FORGET,	VERB_PAUSE,
	    VERB_RESUME,  VERB_CANCEL,	VERB_RECONCILE, VERB_RELOAD};
	struct command c =
	    plain_command(w, verbs[walk_pick(w, KV_COUNT(verbs))]);

	if (c.verb == VERB_CUTOVER || c.verb == VERB_FAILOVER) {
		c.back = walk_one_in(w, 2);
	}
	if (takes_dry_run(c.verb)) {
		c.dry_run = walk_one_in(w, 5);
	}
	if (c.verb == VERB_CUTOVER) {
		maybe_add_second_route(w, &c);
	}
	c.force = (c.verb == VERB_FAILOVER || c.verb == VERB_REJOIN) &&
		  walk_one_in(w, 2);
	c.accept = (c.verb == VERB_CUTOVER || c.verb == VERB_FINISH) &&
		   walk_one_in(w, 5);
	c.of_way_back =
	    takes_way_back(c.verb) && c.trees[0]->primary == SITE_WEST;
	return c;
}

/* The primary dies, perhaps with an agent, or the operator forces the failover.
 */
static void prepare_failover(struct walk *w, struct command *c)
{
	const struct walk_tree *t = c->trees[0];

	c->verb = VERB_FAILOVER;
	c->force = walk_one_in(w, 3);
	if (!c->force) {
		fault_outage(w, t->primary, SITE_FOREVER);
	}
	if (walk_one_in(w, 4)) {
		c->node->wants_agent = false;
		node_kill(c->node);
	}
	if (walk_one_in(w, 2)) {
		c->node = any_node(w);
	}
	walk_wait(w, walk_pick(w, walk_one_in(w, 2) ? 100 : 5000));
	if (c->force && walk_one_in(w, 2)) {
		fault_freeze_others(c->node);
	}
}

static struct command fitting_command(struct walk *w)
{
	struct command c = plain_command(w, VERB_CUTOVER);
	const struct walk_tree *t = c.trees[0];
	bool has_moved = t->primary == SITE_WEST;

	if (has_moved && walk_one_in(w, 6)) {
		c.verb = walk_one_in(w, 3) ? VERB_FINISH : VERB_FORGET;
	} else if (tree_mark(t).way == WAY_WAITING) {
		faults_heal(w);
		c.verb = VERB_REJOIN;
	} else if (walk_one_in(w, 2)) {
		c.back = has_moved;
		prepare_failover(w, &c);
	} else {
		c.back = has_moved;
		maybe_add_second_route(w, &c);
	}
	return c;
}

/* Half of the traps wait for the few moments around the write of a mark. Each
 * number is drawn in a statement of its own, so that the order is fixed. */
static void set_trap(struct walk *w, const struct command *c)
{
	static const size_t most_steps[] = {1, 4, 20, 200};
	struct trap *trap = &w->trap;

	*trap = (struct trap){.node = c->node, .point = ""};
	if (c->n_trees > 1 && walk_one_in(w, 3)) {
		/* One route has switched, and the other has yet to. */
		trap->point = "cutover.marked";
		trap->points = 1;
		trap->strikes_hard = true;
	} else if (walk_one_in(w, 2)) {
		trap->point = "mark.sent";
		trap->points = 1 + (unsigned)walk_pick(w, 2 * c->n_trees - 1);
		trap->steps = (unsigned)walk_pick(w, 4);
		trap->strikes_hard = walk_one_in(w, 2);
	} else {
		trap->points = (unsigned)walk_pick(w, POINTS_MAX);
		trap->steps =
		    (unsigned)walk_pick(w, most_steps[walk_pick(w, 4)]);
		trap->fails_point = walk_one_in(w, 10);
	}
}

static void type_command(struct walk *w, struct command c)
{
	if (walk_pick(w, 100) < w->fault_percent + 20) {
		set_trap(w, &c);
	}
	command_run(w, &c);
	w->trap.node = NULL;
	if (c.verb == VERB_FAILOVER && tree_has_unaware_agent(w, c.trees[0]) &&
	    walk_one_in(w, 2)) {
		apps_stray(w);
		apps_straddle(w, c.trees[0]);
	}
	if (c.verb == VERB_FORGET && walk_one_in(w, 2)) {
		fault_restore(w, tree_mirror(c.trees[0]));
	}
	if (walk_one_in(w, 2)) {
		apps_wake(w);
	}
}

void operator_interfere(struct walk *w)
{
	struct command c = random_command(w);

	if (command_start(w, &c) != NULL) {
		w->counts->commands_meanwhile++;
	}
}

/* Without `ha`, a second agent is usually started only if none runs. */
static void start_agent(struct walk *w)
{
	struct walk_node *n = any_node(w);
	bool is_needed = !node_has_agent(usual_node(w));

	if (!n->wants_agent && (w->has_ha || is_needed || walk_one_in(w, 3))) {
		node_start(n, 0);
	}
}

/* Brings up to date what the walk knows without any command. */
static void look_around(struct walk *w)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		struct walk_tree *t = &w->trees[i];

		if (!t->primary_is_wiped && tree_is_mirrored(w, t)) {
			t->mirror_is_damaged = false;
		}
	}
	if (walk_one_in(w, 3)) {
		node_keep_backup(usual_node(w));
	}
}

bool walk_is_undecided(const struct walk *w)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		if (w->trees[i].is_undecided) {
			return true;
		}
	}
	return false;
}

static void act(struct walk *w)
{
	size_t dice = walk_pick(w, 100);

	if (dice < 48) {
		type_command(w, fitting_command(w));
	} else if (dice < 66) {
		type_command(w, random_command(w));
	} else if (dice < 80) {
		status_follow_advice(usual_node(w));
	} else if (dice < 85) {
		status_wait(usual_node(w));
	} else if (dice < 90) {
		start_agent(w);
	} else if (dice < 96) {
		faults_heal(w);
	} else {
		status_watch(w);
	}
}

void operator_take_turn(struct walk *w)
{
	look_around(w);
	if (!walk_one_in(w, 4)) {
		apps_wake(w);
	}
	if (walk_is_undecided(w) && walk_one_in(w, 2)) {
		runbook_decide(w);
	} else if (walk_pick(w, 100) < w->fault_percent) {
		fault_strike(usual_node(w));
	} else if (!node_has_agent(usual_node(w)) && walk_one_in(w, 2)) {
		start_agent(w);
	} else {
		act(w);
	}
	walk_wait(w, walk_pick(w, walk_one_in(w, 3) ? 200 : 6000));
}
