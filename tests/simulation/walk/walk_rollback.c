/* walk_rollback.c: check 7. The primary of a mirror that follows goes back to a
 * recent backup, and keeps its identity. Random faults seldom line up so. */
#include "walk.h"

#define CHANGES_MAX 8
#define COPY_MS 3000
/* For an agent to start, take the lead and compare both stores. */
#define RECOVER_MS 40000

enum gap { GAP_NONE, GAP_PAUSE, GAP_STOP, GAP_KILL, GAPS };

static void ctl(struct walk_node *n, struct walk_tree *t, enum verb verb)
{
	command_run(n->w,
		    &(struct command){.verb = verb,
				      .node = n,
				      .trees = {t},
				      .n_trees = 1,
				      .of_way_back = t->primary == SITE_WEST});
}

static void hold_at_rollback(struct walk *w)
{
	w->trouble_ms = walk_now(w);
	for (size_t i = 0; i < w->n_nodes; i++) {
		w->nodes[i].setup.settings = ", rollback: hold";
		node_reload(&w->nodes[i]);
	}
}

static void change_keys(struct walk *w, struct walk_tree *t)
{
	for (size_t n = 1 + walk_pick(w, CHANGES_MAX); n > 0; n--) {
		size_t key = walk_pick(w, w->n_keys - w->n_heartbeats);

		apps_write(w, t, key, walk_one_in(w, 4));
	}
	for (size_t n = 1 + walk_pick(w, 3); n > 0; n--) {
		apps_beat(w, t->primary);
		walk_wait(w, COPY_MS);
	}
}

static void begin_gap(struct walk_node *n, struct walk_tree *t, enum gap gap)
{
	if (gap == GAP_PAUSE) {
		ctl(n, t, VERB_PAUSE);
	} else if (gap == GAP_STOP) {
		node_stop(n);
		walk_await(n->w, n->agent);
	} else if (gap == GAP_KILL) {
		node_kill(n);
	}
}

/* A key that proves the rollback, or WALK_KEYS. */
static size_t find_witness(const struct walk *w, const struct walk_tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		if (key_went_back(w, t, key, t->primary)) {
			return key;
		}
	}
	return WALK_KEYS;
}

/* The route can detect the restore, so not even the copies of keys that were
 * rewritten since are superseded. */
static void owe_lost_values(struct walk *w, const struct walk_tree *t,
			    size_t first_lost)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		size_t copy = value_number(tree_rev(w, t, key, tree_mirror(t)));

		if (copy >= first_lost) {
			w->values[copy].is_owed = true;
		}
	}
}

static void check_held(struct walk_node *n, const struct walk_tree *t,
		       size_t witness)
{
	struct walk *w = n->w;
	struct view views[WALK_TREES];

	w->counts->rollbacks_held++;
	status_look(n, views);
	if (strcmp(views[t - w->trees].phase, "HELD") != 0 ||
	    !key_went_back(w, t, witness, t->primary)) {
		walk_fail(w, 7, "/%s/%c went back, but the route does not wait",
			  t->name, (char)('a' + witness));
	}
}

static bool is_mirrored(struct walk_node *n, const struct walk_tree *t)
{
	struct walk *w = n->w;
	struct view views[WALK_TREES];
	const struct view *v = &views[t - w->trees];

	if (tree_is_waived(t) || w->writes_left > 0) {
		return false;
	}
	status_look(n, views);
	return v->is_fine && v->way == WAY_RUNNING && tree_is_mirrored(w, t);
}

void rollback_run(struct walk *w)
{
	struct walk_tree *t = &w->trees[walk_pick(w, w->n_trees)];
	const struct fake_world *primary = &w->site.worlds[t->primary];
	struct walk_node *n = runbook_ensure_agent(w);
	enum gap gap = (enum gap)walk_pick(w, GAPS);
	bool holds = walk_one_in(w, 2);
	struct fake_moment backup;
	size_t first_lost, witness, lost[WALK_KEYS] = {0};

	trace("the operator prepares a rollback of %s", t->name);
	if (holds) {
		hold_at_rollback(w);
	}
	change_keys(w, t);
	backup = (struct fake_moment){primary->era, primary->index};
	first_lost = w->n_values;
	change_keys(w, t);
	if (!is_mirrored(n, t)) {
		return;
	}
	refill_note_values(w, t, t->primary, lost);
	begin_gap(n, t, gap);
	fault_restore_to(w, t->primary, backup, false);
	witness = find_witness(w, t);
	if (witness != WALK_KEYS) {
		owe_lost_values(w, t, first_lost);
	}
	if (gap == GAP_PAUSE) {
		ctl(n, t, VERB_RESUME);
	}
	walk_wait(w, RECOVER_MS);
	if (holds && witness != WALK_KEYS) {
		check_held(n, t, witness);
		if (!run_failed() && !walk_one_in(w, 4)) {
			refill_run(n, t, lost);
		}
	}
	status_wait(n);
	if (!run_failed()) {
		runbook_recover(w);
	}
}
