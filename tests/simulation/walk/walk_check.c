/* walk_check.c: checks 1 and 2, at each write of kvmirror, and what the
 * commands that switch claim about the new primary. */
#include <stdarg.h>
#include <stdlib.h>

#include "walk.h"

#define SHOWN(s) (int)(s).n, (const char *)(s).p

void walk_fail(struct walk *w, int check, const char *fmt, ...)
{
	char text[512];
	va_list args;

	if (w->checks_only_values && check != 2) {
		return;
	}
	va_start(args, fmt);
	(void)vsnprintf(text, sizeof text, fmt, args);
	va_end(args);
	text[strcspn(text, "\n")] = '\0';
	run_fail("check %d: %s", check, text);
}

bool walk_excuses(struct walk *w, enum excuse why)
{
	if (why == EXCUSE_NONE) {
		return false;
	}
	w->counts->excused[why - 1]++;
	return true;
}

/* ---- each write ---- */

/* So long after a switch, a write that was under way may still land. */
#define LATE_MS 60000

/* One write of kvmirror to a key of a tree. */
struct write {
	enum site_world side;
	struct walk_tree *tree;
	size_t key;
	const struct fake_key *stored;
	const struct fake_rev *before;
	size_t old_value, new_value; /* 0: absent */
};

/* Did an application delete a value that the route had copied? The route's
 * guard shows that. Other keys are created with the guard "absent", which
 * cannot show that an application has created and deleted them meanwhile. */
static bool revives_copy(const struct write *x)
{
	const struct fake_rev *deleted = x->before - 1;

	return !x->before->present && x->before->writer == FAKE_OWNER &&
	       deleted->writer == FAKE_AGENT;
}

/* A failover does not wait for the old direction's last write, nor does any
 * command for that of a second agent. A change that the old store had by then
 * may still arrive, where no application has written since. */
static bool is_late_change(const struct walk *w, const struct write *x)
{
	const struct walk_tree *t = x->tree;
	const struct fake_key *old = tree_key(w, t, x->key, tree_mirror(t));
	bool has_waited = !t->last.was_failover &&
			  !tree_had_two_writers(t, t->last.time_ms, LATE_MS);

	if (has_waited || walk_now(w) > t->last.time_ms + LATE_MS ||
	    x->old_value >= t->last.first_value) {
		return false;
	}
	if (x->new_value == 0) {
		return old != NULL &&
		       value_number(fake_then(old, t->last.old_store)) !=
			   x->old_value;
	}
	return x->new_value < t->last.first_value && !revives_copy(x);
}

/* The operator has yet to hear of a switch that has happened. */
static bool is_handing_over(const struct walk *w, const struct walk_tree *t)
{
	const struct command *cutover = command_on(w, t, VERB_CUTOVER);

	if (!tree_is_switching(w, t) || !t->writers_stopped) {
		return false;
	}
	if (cutover != NULL && cutover->overlaps) {
		return true; /* it may have switched there and back */
	}
	return tree_mark(t).primary != t->primary ||
	       command_on(w, t, VERB_FORGET) != NULL;
}

static enum excuse excuse_write(const struct walk *w, const struct write *x)
{
	if (is_handing_over(w, x->tree)) {
		return EXCUSE_HANDING_OVER;
	}
	if (is_late_change(w, x)) {
		return EXCUSE_LATE_CHANGE;
	}
	return tree_waiver(x->tree);
}

static void check_primary(struct walk *w, const struct write *x)
{
	if (walk_excuses(w, excuse_write(w, x))) {
		return;
	}
	if (x->new_value == 0) {
		walk_fail(w, 1, "%.*s = v%zu is deleted at the primary",
			  SHOWN(x->stored->key), x->old_value);
	} else {
		walk_fail(w, 1, "%.*s = v%zu is written at the primary",
			  SHOWN(x->stored->key), x->new_value);
	}
}

static enum excuse excuse_loss(const struct walk *w, const struct write *x)
{
	if (w->values[x->old_value].looks_superseded) {
		return EXCUSE_LOOKS_SUPERSEDED;
	}
	return limits_excuse_loss(w, x->old_value, x->new_value,
				  other_side(x->side));
}

static void check_not_lost(struct walk *w, const struct write *x)
{
	if (x->old_value == 0 || !w->values[x->old_value].is_owed) {
		return;
	}
	if (value_is_saved(w, x->old_value)) {
		w->counts->values_saved++;
		return;
	}
	if (value_exists(w, x->old_value)) {
		return;
	}
	if (walk_excuses(w, excuse_loss(w, x))) {
		w->values[x->old_value].is_owed = false;
	} else {
		walk_fail(w, 2, "the only copy of %.*s = v%zu is destroyed",
			  SHOWN(x->stored->key), x->old_value);
	}
}

static const struct walk_node *node_of(const struct walk *w, unsigned pid)
{
	PRE(pid > 0 && pid <= w->site.last_pid);
	return &w->nodes[w->site.machine_of[pid] - w->site.machines];
}

/* Copies of leased keys are outside the guarantee for the primary. */
static void count_session_write(struct walk *w, struct slice key,
				enum site_world side)
{
	struct slice name = slice_of(key.p + 1, key.n - 1);

	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		if (side == t->primary &&
		    slice_starts(name, slice_str(t->name))) {
			(void)walk_excuses(w, EXCUSE_SESSION_KEY);
		}
	}
}

void check_each_write(struct fake_world *world, struct fake_key *key,
		      const struct store_op *op, void *ctx)
{
	struct walk *w = ctx;
	enum site_world side = (enum site_world)(world - w->site.worlds);
	struct write x = {.side = side, .stored = key};

	if (key == NULL || (fake_is_meta(key->key) && !is_mark_key(key->key))) {
		return;
	}
	trace("%s %llu: process %u %s %.*s %.*s%s", world->name,
	      (unsigned long long)world->index, world->sender,
	      op->kind == STORE_OP_PUT ? "puts" : "deletes", SHOWN(key->key),
	      SHOWN(op->kind == STORE_OP_PUT ? op->value : slice_str("")),
	      world->late ? ", late" : "");
	if (is_mark_key(key->key)) {
		marks_refresh(w, side);
		w->trouble_ms = walk_now(w);
		return;
	}
	if (is_session_key(key->key)) {
		count_session_write(w, key->key, side);
		return;
	}
	x.tree = tree_of_key(w, key->key, &x.key);
	if (x.tree == NULL) {
		walk_fail(w, 1, "%.*s is nobody's key", SHOWN(key->key));
		return;
	}
	x.before = &key->revs[key->n - 2];
	x.old_value = value_number(x.before);
	x.new_value = value_number(fake_now(key));
	if (x.new_value == x.old_value) {
		return;
	}
	x.tree->keys[x.key].changed_ms = walk_now(w);
	w->values[x.new_value].has_been_at[side] = true;
	if (side == x.tree->primary && x.tree->is_being_refilled) {
		refill_check_write(w, x.tree, x.key, x.new_value);
	} else if (side == x.tree->primary) {
		check_primary(w, &x);
	} else {
		copy_note_written(node_of(w, world->sender), x.tree, x.key);
	}
	check_not_lost(w, &x);
}

/* ---- switches ---- */

/* Why may the new primary differ from what the command has seen or said? */
static enum excuse excuse_command(const struct command *c,
				  const struct walk_tree *t)
{
	if (c->accept) {
		return EXCUSE_ACCEPTED;
	}
	if (c->overlaps) {
		return EXCUSE_COMMANDS_OVERLAP;
	}
	if (c->saw_restore) {
		return EXCUSE_RESTORE_IN_COMMAND;
	}
	return tree_waiver(t);
}

void check_cutover(struct walk *w, const struct command *c,
		   const struct walk_tree *t)
{
	struct comparison how = {.is_full = true,
				 .allows_kept = w->kept_copies_ms >
						c->process->started_ms};
	struct verdict v = tree_compare(w, t, how);

	if (!walk_accepts(w, &v) && !walk_excuses(w, excuse_command(c, t))) {
		walk_fail(w, 3,
			  "cutover has succeeded, but /%s/%c differs at the "
			  "new primary",
			  t->name, v.letter);
	}
}

/* Has the store at `side` what the other one had at that moment, or what has
 * replaced it? The command has reported `n_named` keys as exceptions. */
static bool is_complete(struct walk *w, const struct walk_tree *t,
			enum site_world side, struct fake_moment moment,
			uint64_t n_named)
{
	struct verdict v = {.is_accepted = true};

	for (size_t key = 0; key < w->n_keys; key++) {
		const struct fake_key *old =
		    tree_key(w, t, key, other_side(side));
		size_t had =
		    old == NULL ? 0 : value_number(fake_then(old, moment));
		size_t has = value_number(tree_rev(w, t, key, side));

		if (!w->values[had].is_owed || has >= had) {
			continue;
		}
		if (n_named > 0) {
			n_named--;
			verdict_add(&v, key, EXCUSE_NAMED_BY_FAILOVER);
		} else {
			verdict_add(&v, key, t->keys[key].unnoticed);
		}
	}
	return walk_accepts(w, &v);
}

/* An index may have been used in several eras. One of them must bear it out. */
static bool is_true_claim(struct walk *w, const struct walk_tree *t,
			  enum site_world side, uint64_t index,
			  uint64_t n_named)
{
	const struct fake_world *old = &w->site.worlds[other_side(side)];

	for (uint32_t era = 0; era <= old->era; era++) {
		if (is_complete(w, t, side, (struct fake_moment){era, index},
				n_named)) {
			return true;
		}
	}
	return false;
}

static uint64_t count_named_keys(const char *output)
{
	static const char label[] = "so missing or out of date: ";
	const char *at = strstr(output, label);

	return at == NULL ? 0 : strtoull(at + strlen(label), NULL, 10);
}

void check_failover(struct walk *w, const struct command *c,
		    const struct walk_tree *t, enum site_world side)
{
	static const char claim[] = "is complete up to index ";
	const char *at = strstr(c->process->output, claim);
	uint64_t index;

	if (at == NULL) {
		return;
	}
	index = strtoull(at + strlen(claim), NULL, 10);
	w->counts->claims_checked++;
	if (!is_true_claim(w, t, side, index,
			   count_named_keys(c->process->output)) &&
	    !walk_excuses(w, excuse_command(c, t))) {
		walk_fail(w, 3,
			  "failover calls the new primary of %s complete up to "
			  "index %llu, and it is not",
			  t->name, (unsigned long long)index);
	}
}

void check_traces(struct walk *w)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		struct walk_tree *t = &w->trees[i];

		if (!tree_is_waived(t) && !tree_has_trace(w, t)) {
			trace("no trace of the last switch of %s is left",
			      t->name);
			tree_waive(w, t, EXCUSE_WAIVED_NO_TRACE);
		}
	}
}
