/* walk_drills.c: check 6. With `ha`, a walk may end with a drill on a mirror
 * that follows: the operator pauses it during a fault, an agent without a state
 * file wins the election, or the leader dies after a client has reused a key.
 */
#include "walk.h"

#include <stdio.h>

#include "agent/journal/journal.h"
#include "state/summary.h"

#define SETTLE_MS 90000
#define ARRIVAL_MS 600000

struct drill {
	struct walk *w;
	struct walk_tree *tree;
	struct walk_node *first, *second;
	bool is_way_back;
};

static struct fake_world *mirror_of(const struct drill *d)
{
	return &d->w->site.worlds[tree_mirror(d->tree)];
}

static size_t copy_of_first_key(const struct drill *d)
{
	return value_number(tree_rev(d->w, d->tree, 0, tree_mirror(d->tree)));
}

static void await_mirror(const struct drill *d, const char *after)
{
	struct walk *w = d->w;

	for (uint64_t ms = 0; ms < ARRIVAL_MS && !run_failed(); ms += 1000) {
		struct verdict v = tree_compare(
		    w, d->tree, (struct comparison){.is_full = true});

		if (walk_accepts(w, &v)) {
			return;
		}
		walk_wait(w, 1000);
	}
	walk_fail(w, 6, "the mirror of %s differs after %s", d->tree->name,
		  after);
}

static const struct process *ctl(const struct drill *d, struct walk_node *n,
				 enum verb verb)
{
	struct command c = {.verb = verb,
			    .node = n,
			    .trees = {d->tree},
			    .n_trees = 1,
			    .of_way_back = d->is_way_back};
	const struct process *p = command_start(d->w, &c);

	commands_await(d->w);
	return p;
}

static void pause_at(const struct drill *d, struct walk_node *n)
{
	const struct process *p = ctl(d, n, VERB_PAUSE);

	if (p->code != 0 && strstr(p->output, "paused at this agent") == NULL) {
		walk_fail(d->w, 6, "the pause has failed: %s", p->output);
	}
}

static void end_agent(struct walk_node *n)
{
	n->wants_agent = false;
	node_kill(n);
}

/* The fuse rightly holds the delete of a source's last key. */
static bool has_other_keys(const struct drill *d)
{
	for (size_t key = 1; key < d->w->n_keys; key++) {
		if (value_number(
			tree_rev(d->w, d->tree, key, d->tree->primary)) != 0) {
			return true;
		}
	}
	return false;
}

static void pause_during_outage(const struct drill *d)
{
	struct walk *w = d->w;

	fault_outage(w, tree_mirror(d->tree), SITE_FOREVER);
	walk_wait(w, walk_pick(w, 30000));
	pause_at(d, d->first);
	pause_at(d, d->second);
	if (walk_one_in(w, 2)) {
		node_kill(d->first);
	}
	apps_write(w, d->tree, 0, walk_one_in(w, 2) && has_other_keys(d));
	walk_wait(w, walk_pick(w, 30000));
	faults_heal(w);
}

/* Only the second agent's state file keeps the pause. */
static void pause_before_restore(const struct drill *d)
{
	struct walk *w = d->w;
	uint64_t backup = mirror_of(d)->index;

	pause_at(d, walk_one_in(w, 2) ? d->first : d->second);
	walk_wait(w, SETTLE_MS);
	end_agent(d->second);
	end_agent(d->first);
	fault_lose_state(d->first);
	trace("the mirror goes back to before the pause");
	fake_restore(mirror_of(d), backup, false);
	marks_refresh(w, tree_mirror(d->tree));
	node_start(d->first, 0);
	node_start(d->second, walk_pick(w, 60000));
	walk_wait(w, 2 * (uint64_t)SETTLE_MS);
	apps_write(w, d->tree, 0, false);
}

static void drill_pause(const struct drill *d)
{
	struct walk *w = d->w;
	size_t copy = copy_of_first_key(d);

	if (walk_one_in(w, 2)) {
		pause_during_outage(d);
	} else {
		pause_before_restore(d);
	}
	walk_wait(w, SETTLE_MS);
	if (copy_of_first_key(d) != copy) {
		walk_fail(w, 6, "%s was written during a pause", d->tree->name);
	}
	(void)ctl(d, walk_one_in(w, 2) ? d->first : d->second, VERB_RESUME);
	node_kill(d->second);
	await_mirror(d, "a resume");
	w->counts->pause_drills++;
}

static void delete_journals(struct fake_world *world)
{
	trace("%s: the journals are deleted", world->name);
	fake_begin(world);
	for (size_t i = 0; i < world->n_keys; i++) {
		struct slice key = world->keys[i]->key;

		if (slice_starts(key, slice_str("/.kvmirror/ha/"))) {
			fake_delete(world, key, FAKE_FOREIGN);
		}
	}
	fake_end(world);
}

/* Has the node's file writes that it knows only from the leader's notes? */
static bool awaits_segment(const struct drill *d, const struct walk_node *n)
{
	const struct process *agent = n->machine->holder;
	char route[WALK_WORD], name[2 * WALK_WORD];
	struct state_summary *s = NULL;
	struct arena arena = {0};
	bool awaits = false;

	(void)snprintf(name, sizeof name, "%s%s",
		       node_route_name(n, d->tree, route),
		       d->is_way_back ? "-back" : "");
	if (agent != NULL &&
	    state_summary_of(agent->held, name, &arena, &s, NULL) == KV_OK) {
		awaits = s != NULL && s->intents > 0;
	}
	arena_free(&arena);
	return awaits;
}

static enum excuse excuse_held(const struct view *v)
{
	return v->hold[0] == '\0' ? EXCUSE_NONE : EXCUSE_DELETE_HELD;
}

static void drill_empty_agent(const struct drill *d)
{
	struct walk *w = d->w;
	struct view views[WALK_TREES];

	/* A standby's ledger ends at the last segment that it has read.
	 * `status` makes it read the journal. */
	if (awaits_segment(d, d->second)) {
		trace("the operator waits for the next segment");
		walk_wait(w, JOURNAL_SEGMENT_LATEST_MS);
		status_look(d->second, views);
	}
	end_agent(d->second);
	end_agent(d->first);
	fault_lose_state(d->first);
	delete_journals(mirror_of(d));
	apps_write(w, d->tree, 0, true);
	node_start(d->first, 0);
	node_start(d->second, walk_pick(w, 60000));
	walk_wait(w, 2 * (uint64_t)SETTLE_MS);
	/* The delete is inferred, so the fuse may hold it. */
	status_look(d->second, views);
	if (copy_of_first_key(d) != 0 &&
	    !walk_excuses(w, excuse_held(&views[d->tree - w->trees]))) {
		walk_fail(w, 6, "an agent without a ledger has lost a delete");
	}
	w->counts->ledger_drills++;
}

static bool deletes_all(const struct walk_node *n)
{
	return strstr(n->setup.settings, "delete: all") != NULL;
}

/* The first changes use up the segments that the route has paid for, so that
 * the delete has only its note. */
static void drill_reused_key(const struct drill *d)
{
	struct walk *w = d->w;
	size_t theirs;

	for (unsigned i = 0; i < 10; i++) {
		apps_write(w, d->tree, 0, i == 9);
		walk_wait(w, 2000);
	}
	walk_wait(w, SETTLE_MS);
	if (copy_of_first_key(d) != 0) {
		struct view views[WALK_TREES];

		status_look(d->second, views);
		if (!walk_excuses(w, excuse_held(&views[d->tree - w->trees]))) {
			walk_fail(w, 6, "a delete is neither copied nor held");
		}
		return;
	}
	apps_put_stray(w, d->tree, 0);
	theirs = copy_of_first_key(d);
	node_kill(d->first);
	node_kill(d->second);
	node_start(walk_one_in(w, 2) ? d->first : d->second, 0);
	walk_wait(w, 2 * (uint64_t)SETTLE_MS);
	if (copy_of_first_key(d) != theirs) {
		walk_fail(w, 6, "a take-over has deleted a foreign key");
	}
	w->counts->reuse_drills++;
}

/* Does the node's agent show a route that follows, and that it could lead? */
static bool is_ready(struct drill *d, struct walk_node *n)
{
	struct view views[WALK_TREES];
	const struct view *v = &views[d->tree - d->w->trees];

	status_look(n, views);
	d->is_way_back = v->is_way_back;
	return v->is_known && v->is_fine && !v->is_paused &&
	       v->way == WAY_RUNNING && v->primary == d->tree->primary;
}

void drills_run(struct walk *w)
{
	struct drill d = {.w = w,
			  .tree = &w->trees[0],
			  .first = &w->nodes[0],
			  .second = &w->nodes[1]};

	if (!w->has_ha || w->n_nodes < 2 || tree_is_waived(d.tree) ||
	    d.tree->primary_is_wiped) {
		return;
	}
	trace("the operator prepares a drill");
	for (size_t i = 2; i < w->n_nodes; i++) {
		end_agent(&w->nodes[i]);
	}
	node_start(d.first, 0);
	node_start(d.second, 0);
	apps_write(w, d.tree, 0, false);
	walk_wait(w, SETTLE_MS);
	if (!is_ready(&d, d.first) || !is_ready(&d, d.second) ||
	    w->writes_left > 0 || !tree_is_mirrored(w, d.tree)) {
		return;
	}
	if (walk_one_in(w, 3)) {
		drill_empty_agent(&d);
	} else if (!deletes_all(d.first) && !deletes_all(d.second) &&
		   walk_one_in(w, 3)) {
		drill_reused_key(&d);
	} else {
		drill_pause(&d);
	}
}
