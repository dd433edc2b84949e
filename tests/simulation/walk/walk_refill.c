/* walk_refill.c: check 8. The operator refills a primary that has lost data,
 * and the agent or the command is often killed meanwhile. */
#include "walk.h"

#define KILLS_MAX 2
/* For an agent to restart and take the lead, and for late writes to land. */
#define RESTART_MS 60000

void refill_check_write(struct walk *w, const struct walk_tree *t, size_t key,
			size_t value)
{
	size_t copy = value_number(tree_rev(w, t, key, tree_mirror(t)));

	if (value != copy) {
		walk_fail(w, 8,
			  "the refill writes /%s/%c = v%zu, but the mirror has "
			  "v%zu",
			  t->name, (char)('a' + key), value, copy);
	}
}

void refill_kill(struct walk_node *n)
{
	struct process *command = n->w->commands[0].process;

	n->w->counts->refills_killed++;
	if (!process_has_ended(command) && walk_one_in(n->w, 4)) {
		process_kill(command);
	} else {
		node_kill(n);
	}
}

static int type_refill(struct walk_node *n, struct walk_tree *t, bool dry_run)
{
	struct command c = {.verb = VERB_REFILL,
			    .node = n,
			    .trees = {t},
			    .n_trees = 1,
			    .dry_run = dry_run,
			    .of_way_back = t->primary == SITE_WEST};
	const struct process *p = command_start(n->w, &c);

	commands_await(n->w);
	return p->code;
}

static void type_refill_and_kill(struct walk_node *n, struct walk_tree *t)
{
	struct walk *w = n->w;

	w->trap = (struct trap){.node = n, .point = "refill.", .kills = true};
	w->trap.points = 1 + (unsigned)walk_pick(w, 5);
	w->trap.steps = (unsigned)walk_pick(w, walk_one_in(w, 2) ? 3 : 30);
	(void)type_refill(n, t, false);
	w->trap.node = NULL;
	walk_wait(w, RESTART_MS);
}

static bool follows(struct walk_node *n, const struct walk_tree *t)
{
	struct view views[WALK_TREES];

	status_look(n, views);
	return strcmp(views[t - n->w->trees].phase, "FOLLOWING") == 0;
}

bool refill_try(struct walk_node *n, struct walk_tree *t)
{
	struct walk *w = n->w;
	bool is_done = false;

	if (type_refill(n, t, true) != 0) {
		return false;
	}
	w->writes_left = 0;
	sim_event_stop(&w->next_write);
	t->is_being_refilled = true;
	for (size_t i = walk_pick(w, KILLS_MAX + 1); i > 0 && !is_done; i--) {
		type_refill_and_kill(n, t);
		is_done = follows(n, t);
	}
	if (!is_done) {
		is_done = type_refill(n, t, false) == 0;
	}
	t->is_being_refilled = false;
	if (is_done) {
		t->primary_is_wiped = false;
		w->counts->refills++;
	}
	return is_done;
}

void refill_note_values(const struct walk *w, const struct walk_tree *t,
			enum site_world side, size_t *values)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		values[key] = value_number(tree_rev(w, t, key, side));
	}
}

void refill_run(struct walk_node *n, struct walk_tree *t, const size_t *lost)
{
	struct walk *w = n->w;
	size_t copies[WALK_KEYS] = {0}, restored[WALK_KEYS] = {0};

	refill_note_values(w, t, tree_mirror(t), copies);
	refill_note_values(w, t, t->primary, restored);
	if (!refill_try(n, t)) {
		walk_fail(w, 8, "the refill of %s has failed", t->name);
	}
	for (size_t key = 0; key < w->n_keys; key++) {
		size_t value = value_number(tree_rev(w, t, key, t->primary));
		bool is_foreign = copies[key] != lost[key];

		if (is_foreign && value != restored[key]) {
			walk_fail(
			    w, 8,
			    "the refill has touched the foreign key /%s/%c",
			    t->name, (char)('a' + key));
		}
		if (!is_foreign &&
		    (value != lost[key] || key_differs(w, t, key))) {
			walk_fail(
			    w, 8,
			    "after the refill, /%s/%c is not v%zu in both "
			    "stores",
			    t->name, (char)('a' + key), copies[key]);
		}
	}
}
