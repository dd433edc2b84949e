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

/* ---- each write ---- */

/* So long after a switch, a write that was under way may still land. */
#define LATE_MS 60000

/* One write of kvmirror to a key of a tree. */
struct write {
	enum site_world side;
	struct tree *tree;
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
	const struct tree *t = x->tree;
	const struct fake_key *old = tree_key(w, t, x->key, tree_mirror(t));
	bool has_waited = !t->last.was_failover && !w->had_two_writers;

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
static bool is_handing_over(const struct walk *w, const struct tree *t)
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

static void check_primary(struct walk *w, const struct write *x)
{
	const struct tree *t = x->tree;

	if (t->is_undecided || t->is_waived || is_handing_over(w, t)) {
		return;
	}
	if (is_late_change(w, x)) {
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

static void check_not_lost(struct walk *w, const struct write *x)
{
	if (x->old_value == 0 || !w->values[x->old_value].is_owed) {
		return;
	}
	if (value_is_saved(w, x->old_value)) {
		w->counts->values_saved++;
	} else if (limits_excuse_loss(w, x->old_value, x->new_value,
				      other_side(x->side))) {
		values_write_off(w);
	} else if (!value_exists(w, x->old_value)) {
		walk_fail(w, 2, "the only copy of %.*s = v%zu is destroyed",
			  SHOWN(x->stored->key), x->old_value);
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
	if (side == x.tree->primary) {
		check_primary(w, &x);
	}
	check_not_lost(w, &x);
}

/* ---- switches ---- */

/* A key that only one store has may be foreign to the route: it was deleted at
 * the source, or the source lost it, while no ledger knew it, and a switch may
 * have followed. */
static bool may_be_leftover(const struct walk *w, const struct tree *t,
			    size_t value)
{
	if (!t->may_have_leftovers && !w->had_odd_settings) {
		return false;
	}
	return value == 0 || !w->values[value].is_owed ||
	       w->values[value].is_orphan;
}

size_t tree_first_difference(const struct walk *w, const struct tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		size_t value = value_number(tree_rev(w, t, key, t->primary));
		size_t copy = value_number(tree_rev(w, t, key, tree_mirror(t)));

		if (value != copy && !may_be_leftover(w, t, value)) {
			return key;
		}
	}
	return WALK_KEYS;
}

void check_cutover(struct walk *w, const struct tree *t)
{
	size_t key = tree_first_difference(w, t);

	if (key != WALK_KEYS && !t->is_waived) {
		walk_fail(w, 3,
			  "cutover has succeeded, but /%s/%c differs at the "
			  "new primary",
			  t->name, (char)('a' + key));
	}
}

/* Has the store at `side` what the other one had at that moment, or what has
 * replaced it? */
static bool is_complete(const struct walk *w, const struct tree *t,
			enum site_world side, struct fake_moment moment)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		const struct fake_key *old =
		    tree_key(w, t, key, other_side(side));
		size_t had =
		    old == NULL ? 0 : value_number(fake_then(old, moment));
		size_t has = value_number(tree_rev(w, t, key, side));

		if (had != 0 && w->values[had].is_owed && has < had &&
		    !w->values[had].is_orphan && !t->keys[key].has_stray) {
			return false;
		}
	}
	return true;
}

/* An index may have been used in several eras. One of them must bear it out. */
static bool is_true_claim(const struct walk *w, const struct tree *t,
			  enum site_world side, uint64_t index)
{
	const struct fake_world *old = &w->site.worlds[other_side(side)];

	for (uint32_t era = 0; era <= old->era; era++) {
		if (is_complete(w, t, side, (struct fake_moment){era, index})) {
			return true;
		}
	}
	return false;
}

void check_failover(struct walk *w, const struct tree *t, enum site_world side,
		    const char *output)
{
	static const char claim[] = "is complete up to index ";
	const char *at = strstr(output, claim);
	uint64_t index;

	if (at == NULL || w->had_odd_settings || t->is_waived) {
		return;
	}
	if (strstr(output, "left alone since") != NULL) {
		return; /* it has named the exceptions */
	}
	index = strtoull(at + strlen(claim), NULL, 10);
	w->counts->claims_checked++;
	if (!is_true_claim(w, t, side, index)) {
		walk_fail(w, 3,
			  "failover calls the new primary of %s complete up to "
			  "index %llu, and it is not",
			  t->name, (unsigned long long)index);
	}
}

void check_traces(struct walk *w)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		struct tree *t = &w->trees[i];

		if (!t->is_waived && !tree_has_trace(w, t)) {
			trace("no trace of the last switch of %s is left",
			      t->name);
			tree_waive(w, t);
		}
	}
}
