/* walk_runbook.c: what a careful operator does once the trouble is over, by the
 * manual alone. Check 5 is that this leads to a mirror that follows. */
#include <stdio.h>

#include "walk.h"

#define ROUNDS 8
#define ROUND_MS 8000
#define COPY_MS 2000

/* ---- which store is primary? ---- */

struct walk_node *runbook_ensure_agent(struct walk *w)
{
	struct walk_node *n = &w->nodes[walk_pick(w, w->n_nodes)];

	for (size_t i = 0; i < w->n_nodes; i++) {
		if (w->nodes[i].wants_agent) {
			return &w->nodes[i];
		}
	}
	node_start(n, 0);
	return n;
}

/* A mark that is written meanwhile starts the wait again. */
static void await_settled(struct walk *w)
{
	uint64_t limit_ms = walk_now(w) + 10 * (uint64_t)WALK_SETTLE_MS;

	faults_heal(w);
	while (!run_failed() &&
	       walk_now(w) < walk_calm_since(w) + WALK_SETTLE_MS) {
		walk_wait(w, walk_calm_since(w) + WALK_SETTLE_MS - walk_now(w));
		if (walk_now(w) > limit_ms) {
			walk_fail(w, 5, "the marks keep changing");
		}
	}
}

static void look_everywhere(struct walk *w)
{
	struct view views[WALK_TREES];

	for (size_t i = 0; i < w->n_nodes; i++) {
		if (node_has_agent(&w->nodes[i])) {
			status_look(&w->nodes[i], views);
		}
	}
}

/* The operator goes by what `status` shows. */
static void take_primary(struct walk *w, struct walk_tree *t,
			 enum site_world side)
{
	/* A backup may bring back a switch that was lost. A paused route with
	 * other addresses learns of one only when it runs. */
	bool may_not_know = tree_is_waived(t) || tree_has_new_address(t);
	bool stays_waived = may_not_know && t->newest.primary != side;
	enum excuse waiver =
	    tree_is_waived(t) ? t->waiver : EXCUSE_WAIVED_ADDRESS;
	bool may_have_switched =
	    side != t->primary || t->newest.generation != t->told_generation;

	tree_set_primary(w, t, side, false);
	if (may_have_switched) {
		copies_lose_ledgers(w, t, EXCUSE_UNSEEN_SWITCH);
		copies_note_left_alone(w, t, EXCUSE_UNSEEN_SWITCH);
	}
	t->waiver = stays_waived ? waiver : EXCUSE_NONE;
	check_traces(w); /* only this machine may know of the switch */
}

void runbook_decide(struct walk *w)
{
	struct walk_node *n = runbook_ensure_agent(w);
	struct view views[WALK_TREES];
	enum excuse waiver =
	    w->trees[tree_is_waived(&w->trees[0]) ? 0 : 1].waiver;

	trace("the operator waits until status shows the direction");
	await_settled(w);
	status_look(n, views);
	for (size_t i = 0; i < w->n_trees && !run_failed(); i++) {
		struct walk_tree *t = &w->trees[i];

		if (!views[i].is_known) {
			walk_fail(w, 5, "status does not show %s", t->name);
		} else if (t->is_undecided || tree_is_waived(t)) {
			take_primary(w, t, views[i].primary);
			t->is_undecided = false;
		}
	}
	if (w->switched_together &&
	    w->trees[0].primary != w->trees[1].primary &&
	    !walk_excuses(w, waiver)) {
		walk_fail(w, 3,
			  "a cutover of two routes has switched only one");
	}
	look_everywhere(w);
}

/* ---- back to a mirror that follows ---- */

/* All agents get the same configuration, with no drawn settings. Without
 * `ha`, only one of them goes on. */
static void tidy_up(struct walk *w, struct walk_node *first)
{
	struct setup setup = first->setup;

	setup.settings = "";
	for (size_t i = 0; i < w->n_trees; i++) {
		apps_end_sessions(w, &w->trees[i]);
	}
	for (enum site_world side = SITE_EAST; side <= SITE_WEST; side++) {
		w->site.worlds[side].faults = (struct fake_faults){0};
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		struct walk_node *n = &w->nodes[i];

		if (n != first && !w->has_ha) {
			n->wants_agent = false;
			node_stop(n);
		} else if (memcmp(&n->setup, &setup,
				  offsetof(struct setup, settings)) != 0 ||
			   n->setup.settings[0] != '\0') {
			node_set_up(n, setup);
			node_stop(n);
		}
	}
}

/* Do keys differ, and only such as the route cannot notice? With any other
 * difference, a reconcile would hide that the route has dropped a change. */
static bool needs_reconcile(struct walk *w, const struct walk_tree *t)
{
	struct verdict v = tree_compare(w, t, (struct comparison){0});

	return !tree_is_mirrored(w, t) && walk_accepts(w, &v);
}

static bool is_equal(const struct walk *w, const struct walk_tree *t)
{
	struct verdict v =
	    tree_compare(w, t, (struct comparison){.is_full = true});

	if (!v.is_accepted) {
		trace("the mirror differs in /%s/%c", t->name, v.letter);
	}
	return v.is_accepted;
}

/* A new value and a delete must arrive, too. They are made only once the stores
 * are equal, as they could replace a change that was dropped. */
static bool follows(struct walk_node *n, struct walk_tree *t,
		    const struct view *v)
{
	struct walk *w = n->w;
	uint64_t since_ms = walk_now(w);
	struct verdict verdict;
	size_t key;

	if (strcmp(v->phase, "FOLLOWING") != 0 || t->is_undecided ||
	    t->primary_is_wiped || !is_equal(w, t)) {
		return false;
	}
	key = walk_pick(w, w->n_keys);
	apps_write(w, t, key, false);
	walk_wait(w, COPY_MS);
	if (!is_equal(w, t)) {
		return false;
	}
	copies_note_adopted(n, t, since_ms);
	key = (key + 1) % w->n_keys;
	apps_write(w, t, key, true);
	copy_note_deleted(n, t, key);
	walk_wait(w, COPY_MS);
	verdict = tree_compare(w, t, (struct comparison){.is_full = true});
	return walk_accepts(w, &verdict);
}

/* By the manual, a rejoin may need --force if the primary is empty, or lacks at
 * least 10 and more than 75% of the old store's keys. */
static bool primary_looks_wiped(const struct walk *w, const struct walk_tree *t)
{
	enum site_world old = other_side(t->primary);
	size_t at_primary = 0, at_old = 0, missing = 0;

	for (size_t key = 0; key < w->n_keys; key++) {
		bool primary_has =
		    value_number(tree_rev(w, t, key, t->primary)) != 0;
		bool old_has = value_number(tree_rev(w, t, key, old)) != 0;

		at_primary += primary_has;
		at_old += old_has;
		missing += old_has && !primary_has;
	}
	return at_primary == 0 || (missing >= 10 && 4 * missing > 3 * at_old);
}

/* The command that the manual gives for what `status` shows. False: none. */
static bool find_remedy(struct walk *w, const struct view *v, struct command *c)
{
	const struct walk_tree *t = c->trees[0];
	/* If the applications never moved, a release ends a doubt. */
	bool has_switched = v->way == WAY_WAITING ||
			    (v->is_in_doubt && v->primary == t->primary);

	if (has_switched && !t->primary_is_wiped) {
		c->verb = VERB_REJOIN;
		c->force = primary_looks_wiped(w, t);
	} else if (t->primary_is_wiped) {
		c->verb = VERB_FAILOVER;
		c->back = t->primary == SITE_WEST;
		c->force = v->hold[0] == '\0' || v->is_in_doubt ||
			   t->mirror_is_damaged;
	} else if (v->is_paused) {
		c->verb = VERB_RESUME;
	} else if (v->hold[0] != '\0') {
		c->verb = VERB_RELEASE;
		(void)snprintf(c->hold, sizeof c->hold, "%s", v->hold);
	} else if (needs_reconcile(w, t)) {
		c->verb = VERB_RECONCILE;
	} else {
		return false;
	}
	return true;
}

/* The node whose agent leads the tree's route, or else `n`. */
static struct walk_node *find_leader(struct walk_node *n,
				     const struct walk_tree *t)
{
	struct walk *w = n->w;
	struct view views[WALK_TREES];
	const struct view *v = &views[t - w->trees];

	for (size_t i = 0; i < w->n_nodes; i++) {
		if (node_has_agent(&w->nodes[i])) {
			status_look(&w->nodes[i], views);
			if (v->is_known && !v->is_standby) {
				return &w->nodes[i];
			}
		}
	}
	return n;
}

/* If a standby says that it lacks the leader's figures, the operator goes to
 * the leader. Returns the node whose view `v` is then. */
static struct walk_node *find_figures(struct walk_node *n,
				      const struct walk_tree *t, struct view *v)
{
	struct view views[WALK_TREES];

	if (strstr(v->trouble, "not the leader's") != NULL) {
		n = find_leader(n, t);
		status_look(n, views);
		*v = views[t - n->w->trees];
	}
	return n;
}

/* If the command is refused, the operator does what the refusal says. */
static void run_remedy(struct walk *w, struct command *c)
{
	const struct process *p = command_start(w, c);

	commands_await(w);
	if (p == NULL) {
		return;
	}
	if (strstr(p->output, "run the command there") != NULL) {
		c->node = find_leader(c->node, c->trees[0]);
		command_run(w, c);
	} else if (strstr(p->output, "both stores have taken over") != NULL) {
		c->verb = VERB_FAILOVER;
		c->back = c->trees[0]->primary == SITE_EAST;
		c->force = true;
		command_run(w, c);
	} else if (c->trees[0]->two_writers_ms != 0 &&
		   strstr(p->output, "that were copied to it; use --force") !=
		       NULL) {
		c->force = true; /* the other agent has deleted those copies */
		command_run(w, c);
	}
}

/* One round for one tree. True: nothing is left to do. */
static bool recover(struct walk_node *n, struct walk_tree *t,
		    const struct view *v)
{
	struct walk *w = n->w;
	struct command c = {.node = n,
			    .trees = {t},
			    .n_trees = 1,
			    .of_way_back = v->is_way_back};

	if (!v->is_known) {
		return false;
	}
	if (tree_is_waived(t) && v->primary != t->primary) {
		take_primary(w, t, v->primary);
	}
	if (t->may_be_finished && v->way == WAY_FINISHED &&
	    !t->primary_is_wiped) {
		/* The operator has given up the mirror. */
		return walk_excuses(w, EXCUSE_FINISHED);
	}
	if (follows(n, t, v)) {
		w->counts->mirrors_following++;
		return true;
	}
	if (v->hold[0] != '\0' && !v->is_paused && walk_one_in(w, 3) &&
	    refill_try(n, t)) {
		return false;
	}
	if (!find_remedy(w, v, &c)) {
		return false;
	}
	/* A standby that may not lead refuses commands, and says so. */
	if (strstr(v->trouble, "(at the leader)") != NULL ||
	    strstr(v->trouble, "this agent cannot show") != NULL) {
		c.node = find_leader(n, t);
	}
	run_remedy(w, &c);
	return false;
}

void runbook_recover(struct walk *w)
{
	struct view views[WALK_TREES] = {{0}};
	bool is_done[WALK_TREES] = {false};
	size_t left = w->n_trees;
	struct walk_node *n;

	runbook_decide(w);
	n = runbook_ensure_agent(w);
	trace("the operator tidies up");
	tidy_up(w, n);
	for (unsigned round = 0; round < ROUNDS && left > 0 && !run_failed();
	     round++) {
		walk_wait(w, (round + 1) * (uint64_t)ROUND_MS);
		if (walk_is_undecided(w)) {
			runbook_decide(w);
		}
		status_look(n, views);
		for (size_t i = 0; i < w->n_trees; i++) {
			struct walk_tree *t = &w->trees[i];

			if (!is_done[i] &&
			    recover(find_figures(n, t, &views[i]), t,
				    &views[i])) {
				is_done[i] = true;
				left--;
			}
		}
	}
	for (size_t i = 0; i < w->n_trees; i++) {
		if (!is_done[i]) {
			walk_fail(
			    w, 5, "the mirror of %s does not follow: %s %s",
			    w->trees[i].name, views[i].phase, views[i].trouble);
		}
	}
}
