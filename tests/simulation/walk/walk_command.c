/* walk_command.c: types a command, and acts on its exit code as the manual
 * says:
 *
 *   0        the applications go to the store that the command has named
 *   1 or 2   nothing has changed
 *   3        the outcome is unknown, unless the message says otherwise; the
 *            applications wait until `status` shows the direction
 */
#include "walk.h"

#define QUIET "1s"
#define TIMEOUT "20s"

bool command_switches(const struct command *c)
{
	return !c->dry_run &&
	       (c->verb == VERB_CUTOVER || c->verb == VERB_FAILOVER ||
		c->verb == VERB_FORGET);
}

static bool names_tree(const struct command *c, const struct walk_tree *t)
{
	return c->trees[0] == t || (c->n_trees > 1 && c->trees[1] == t);
}

const struct command *command_on(const struct walk *w,
				 const struct walk_tree *t, enum verb verb)
{
	for (size_t i = 0; i < WALK_COMMANDS; i++) {
		const struct command *c = &w->commands[i];

		if (c->process != NULL && c->verb == verb && !c->dry_run &&
		    names_tree(c, t)) {
			return c;
		}
	}
	return NULL;
}

bool tree_is_switching(const struct walk *w, const struct walk_tree *t)
{
	return command_on(w, t, VERB_CUTOVER) != NULL ||
	       command_on(w, t, VERB_FAILOVER) != NULL ||
	       command_on(w, t, VERB_FORGET) != NULL;
}

/* ---- typing it ---- */

static const char *option(bool is_given, const char *text)
{
	return is_given ? text : "";
}

static struct process *spawn_ctl(const struct command *c, const char *word,
				 const char *route)
{
	return site_spawn(c->node->machine, "ctl %s %s%s%s%s", word, route,
			  option(c->of_way_back, "-back"),
			  option(c->hold[0] != '\0', " --hold "), c->hold);
}

static struct process *spawn(const struct command *c, bool freezes)
{
	static const char *const ctl_words[] = {[VERB_PAUSE] = "pause",
						[VERB_RESUME] = "resume",
						[VERB_RELEASE] = "release",
						[VERB_RECONCILE] = "reconcile",
						[VERB_CANCEL] = "cancel"};
	struct machine *m = c->node->machine;
	const char *back = option(c->back, " --back");
	const char *dry_run = option(c->dry_run, " --dry-run");
	const char *force = option(c->force, " --force");
	const char *accept = option(c->accept, " --accept-differences");
	char route[WALK_WORD], second[WALK_WORD] = "";

	(void)node_route_name(c->node, c->trees[0], route);
	if (c->n_trees > 1) {
		(void)node_route_name(c->node, c->trees[1], second);
	}
	switch (c->verb) {
	case VERB_CUTOVER:
		return site_spawn(m,
				  "cutover %s %s%s%s%s%s --quiet " QUIET
				  " --timeout " TIMEOUT,
				  route, second, back, dry_run, accept,
				  option(freezes, " --freeze stop"));
	case VERB_FAILOVER:
		return site_spawn(m, "failover -v %s%s%s%s", route, back,
				  dry_run, force);
	case VERB_REJOIN:
		return site_spawn(m, "failover %s --rejoin%s%s", route, dry_run,
				  force);
	case VERB_REFILL:
		return site_spawn(m, "refill %s%s%s", route,
				  option(c->of_way_back, "-back"), dry_run);
	case VERB_FINISH:
		return site_spawn(m, "cutover %s --finish%s%s", route, dry_run,
				  accept);
	case VERB_FORGET:
		return site_spawn(m, "cutover %s --forget%s", route, dry_run);
	case VERB_RELOAD:
		return site_spawn(m, "ctl reload");
	default:
		return spawn_ctl(c, ctl_words[c->verb], route);
	}
}

static void stop_writers(const struct command *c)
{
	for (size_t i = 0; i < c->n_trees; i++) {
		c->trees[i]->writers_stopped = true;
		if (!walk_one_in(c->node->w, 5)) {
			apps_end_sessions(c->node->w, c->trees[i]);
		}
	}
}

bool command_freeze(void *ctx, const char *text KV_UNUSED)
{
	struct walk *w = ctx;

	if (walk_one_in(w, 2)) {
		return false;
	}
	for (size_t i = 0; i < WALK_COMMANDS; i++) {
		if (w->commands[i].process != NULL &&
		    w->commands[i].process == site_current()) {
			trace("--freeze has stopped the writers");
			stop_writers(&w->commands[i]);
		}
	}
	return true;
}

/* Does the command write or delete marks? */
static bool changes_marks(const struct command *c)
{
	return command_switches(c) || (!c->dry_run && (c->verb == VERB_REJOIN ||
						       c->verb == VERB_FINISH));
}

/* Of two switches at once, the exit codes cannot tell which came last. */
static void note_overlap(struct command *c, struct command *other)
{
	if (other->process != NULL && changes_marks(c) &&
	    changes_marks(other)) {
		c->overlaps = true;
		other->overlaps = true;
		stop_writers(c);
		stop_writers(other);
	}
}

static bool overrules(const struct command *c)
{
	return c->verb == VERB_PAUSE ||
	       (c->verb == VERB_FAILOVER && !c->dry_run);
}

static bool have_one_known_primary(const struct walk *w)
{
	const struct walk_tree *t = w->trees;

	if (walk_is_undecided(w) || tree_is_waived(&t[0]) ||
	    tree_is_waived(&t[1])) {
		return false;
	}
	return t[0].primary == t[1].primary;
}

static void note_start(struct walk *w, const struct command *c)
{
	struct walk_tree *t = c->trees[0];

	w->counts->commands++;
	w->has_switched = w->has_switched || changes_marks(c);
	if (command_switches(c)) {
		w->switched_together =
		    c->n_trees > 1 && !c->overlaps && have_one_known_primary(w);
	}
	if (c->verb == VERB_REJOIN && !c->dry_run) {
		copies_note_new_ledger(c->node, t);
	}
	if (c->verb == VERB_FINISH && !c->dry_run) {
		t->may_be_finished = true;
	}
}

struct process *command_start(struct walk *w, const struct command *typed)
{
	size_t slot = w->commands[0].process == NULL ? 0 : 1;
	struct command *c = &w->commands[slot];
	/* Otherwise they are stopped before the command. */
	bool writers_go_on = typed->verb != VERB_FORGET && !walk_one_in(w, 3);

	if (c->process != NULL) {
		return NULL;
	}
	*c = *typed;
	note_overlap(c, &w->commands[1 - slot]);
	if (w->commands[1 - slot].process != NULL) {
		c->is_overruled = overrules(&w->commands[1 - slot]);
		w->commands[1 - slot].is_overruled |= overrules(c);
	}
	if (command_switches(c) && !writers_go_on) {
		stop_writers(c);
	}
	note_start(w, c);
	c->is_behind = c->verb == VERB_FAILOVER &&
		       node_is_behind(c->node, c->trees[0],
				      c->back ? SITE_EAST : SITE_WEST);
	c->lacks_state =
	    c->node->machine->holder == NULL && c->node->machine->state.n == 0;
	c->process = spawn(c, writers_go_on && !c->dry_run);
	return c->process;
}

void commands_await(struct walk *w)
{
	for (size_t i = 0; i < WALK_COMMANDS && !run_failed();) {
		if (w->commands[i].process == NULL) {
			i++;
		} else {
			walk_await(w, w->commands[i].process);
			commands_reap(w);
			i = 0;
		}
	}
}

void command_run(struct walk *w, const struct command *c)
{
	(void)command_start(w, c);
	commands_await(w);
}

/* ---- its result ---- */

void tree_set_primary(struct walk *w, struct walk_tree *t, enum site_world side,
		      bool was_failover)
{
	const struct fake_world *old = &w->site.worlds[other_side(side)];

	t->told_generation = t->newest.generation;
	if (side == t->primary) {
		t->last.was_failover = t->last.was_failover || was_failover;
		return;
	}
	trace("the applications of %s move to %s", t->name,
	      w->site.worlds[side].name);
	t->primary = side;
	t->last = (struct told_switch){.was_failover = was_failover,
				       .time_ms = walk_now(w),
				       .first_value = w->n_values,
				       .old_store = {old->era, old->index}};
	t->mirror_is_damaged = t->primary_is_wiped;
	t->primary_is_wiped = false;
	t->waiver = EXCUSE_NONE;
	for (size_t key = 0; key < w->n_keys; key++) {
		t->keys[key].changed_ms = walk_now(w);
		t->keys[key].has_drifted = false;
		t->keys[key].left_alone = 0;
	}
}

static bool have_same_addresses(const struct walk *w)
{
	const struct setup *first = &w->nodes[0].setup;

	for (size_t i = 1; i < w->n_nodes; i++) {
		if (memcmp(w->nodes[i].setup.ports, first->ports,
			   sizeof first->ports) != 0) {
			return false;
		}
	}
	return true;
}

static void take_switch(struct walk *w, const struct command *c,
			struct walk_tree *t)
{
	enum site_world side =
	    c->back || c->verb == VERB_FORGET ? SITE_EAST : SITE_WEST;
	bool is_sure = !t->is_undecided && !c->overlaps && !c->saw_restore;

	/* The records of a new switch have the addresses of this moment. */
	if (is_sure && side != t->primary && have_same_addresses(w)) {
		t->has_new_address[SITE_EAST] = false;
		t->has_new_address[SITE_WEST] = false;
		t->had_alias = false;
	}
	if (c->verb == VERB_CUTOVER) {
		check_cutover(w, c, t);
		copies_note_compared(w, t, c->process->started_ms);
		copies_note_adopted(c->node, t, c->process->started_ms);
		copies_note_new_ledger(c->node, t);
		tree_set_primary(w, t, side, false);
		copies_note_left_alone(w, t, EXCUSE_OLD_STORE_ONLY);
	} else if (c->verb == VERB_FAILOVER) {
		check_failover(w, c, t, side);
		tree_set_primary(w, t, side, true);
	} else {
		tree_set_primary(w, t, side, true);
		copies_lose_ledgers(w, t, EXCUSE_FORGOTTEN);
	}
	/* A group's later routes may have only a pending mark so far. */
	if (is_sure && c->n_trees > 1 && t->newest.primary != side) {
		t->newest.generation++;
		t->newest.primary = side;
		t->newest.way = WAY_RUNNING;
	}
	if (c->is_behind) {
		tree_waive(w, t, EXCUSE_WAIVED_CLOCK);
	}
	check_traces(w); /* a fault may have struck while the command ran */
}

/* The exit code is also 0 if there was nothing to do. */
static void take_rejoin(const struct walk *w, const struct command *c)
{
	const struct process *p = c->process;

	if (c->lacks_state && p->ran_loop && !w->has_ha) {
		copies_lose_ledger(c->node, c->trees[0], EXCUSE_REJOIN_ALONE);
	}
	if (strstr(p->output, "is now a mirror of") != NULL) {
		copies_note_rejoin(c->node, c->trees[0], p->started_ms);
	}
}

static void count_success(struct walk_counts *n, const struct command *c)
{
	n->cutovers += c->verb == VERB_CUTOVER;
	n->cutovers_back += c->verb == VERB_CUTOVER && c->back;
	n->group_cutovers += c->n_trees > 1;
	n->failovers += c->verb == VERB_FAILOVER;
	n->failovers_alone += c->verb == VERB_FAILOVER && c->process->ran_loop;
	n->rejoins += c->verb == VERB_REJOIN;
	n->finishes += c->verb == VERB_FINISH;
	n->forgets += c->verb == VERB_FORGET;
	n->pauses += c->verb == VERB_PAUSE;
	n->releases += c->verb == VERB_RELEASE;
	n->reloads += c->verb == VERB_RELOAD;
}

static bool outcome_is_unknown(const struct command *c)
{
	const struct process *p = c->process;

	if (c->overlaps) {
		return true;
	}
	if (p->code < 3 || !(p->has_posted || p->ran_loop)) {
		return false;
	}
	return strstr(p->output, "start the writers again") == NULL;
}

/* Only a fault, a pause or a failover takes the lead from a cutover that has
 * stopped the writers. */
static enum excuse excuse_lost_lead(const struct walk *w,
				    const struct command *c)
{
	for (size_t i = 0; i < c->n_trees; i++) {
		if (c->is_overruled || c->trees[i]->has_local_pause) {
			return EXCUSE_LEAD_OVERRULED;
		}
	}
	if (walk_calm_since(w) >= c->process->started_ms) {
		return EXCUSE_LEAD_LOST_IN_FAULT;
	}
	return EXCUSE_NONE;
}

static void check_lead_kept(struct walk *w, const struct command *c)
{
	const struct process *p = c->process;

	if (strstr(p->output, "without writes to") != NULL &&
	    strstr(p->output, "has lost the lead") != NULL &&
	    !walk_excuses(w, excuse_lost_lead(w, c))) {
		walk_fail(w, 5, "the cutover of %s has lost its lead in a calm",
			  c->trees[0]->name);
	}
}

static void take_result(struct walk *w, struct command *c)
{
	int code = c->process->code;

	check_lead_kept(w, c);
	if (c->verb == VERB_PAUSE &&
	    strstr(c->process->output, "paused only at this agent") != NULL) {
		c->trees[0]->has_local_pause = true;
	} else if (c->verb == VERB_RESUME && code == 0) {
		c->trees[0]->has_local_pause = false;
	}
	w->counts->commands_refused += code == 1;
	w->counts->commands_failed += code == 3;
	if (code == 0 && !c->dry_run) {
		count_success(w->counts, c);
	}
	if (c->verb == VERB_REJOIN && !c->dry_run) {
		take_rejoin(w, c);
	}
	for (size_t i = 0; command_switches(c) && i < c->n_trees; i++) {
		struct walk_tree *t = c->trees[i];

		if (code == 0) {
			take_switch(w, c, t);
		}
		if (outcome_is_unknown(c)) {
			trace("the primary of %s is unknown", t->name);
			w->counts->outcomes_unknown++;
			t->is_undecided = true;
		}
	}
	if (changes_marks(c)) {
		w->trouble_ms = walk_now(w);
	}
}

void commands_reap(struct walk *w)
{
	for (size_t i = 0; i < WALK_COMMANDS; i++) {
		struct command *c = &w->commands[i];

		if (c->process == NULL || !process_has_ended(c->process)) {
			continue;
		}
		take_result(w, c);
		c->process = NULL;
		for (size_t k = 0; k < c->n_trees; k++) {
			if (!tree_is_switching(w, c->trees[k])) {
				c->trees[k]->writers_stopped = false;
			}
		}
	}
}
