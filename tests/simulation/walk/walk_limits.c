/* walk_limits.c: the limits of the guarantees after a restore that keeps the
 * store's identity (deploy/docs/reference/undetected.md). Each excuses single
 * keys.
 *
 * One limit needs no code: an application that rewrites a key gives up its
 * earlier values, also those that a restore has taken from the primary. */
#include "walk.h"

/* The last revision with that value from before a restore, or NULL. */
static const struct fake_rev *lost_rev(const struct fake_key *k, size_t value)
{
	for (size_t i = k == NULL ? 0 : k->n; i > 0; i--) {
		const struct fake_rev *r = &k->revs[i - 1];

		if (r->era < fake_now(k)->era && value_number(r) == value) {
			return r;
		}
	}
	return NULL;
}

/* The revision that the mirror's other value is a copy of, if a restore has
 * taken it from `source`. NULL otherwise, and if the key is missing there. */
static const struct fake_rev *lost_original(const struct walk *w,
					    const struct walk_tree *t,
					    size_t key, enum site_world source)
{
	const struct fake_rev *now = tree_rev(w, t, key, source);
	const struct fake_rev *copy = tree_rev(w, t, key, other_side(source));

	if (now == NULL || copy == NULL || copy->writer != FAKE_AGENT ||
	    value_number(now) == value_number(copy)) {
		return NULL;
	}
	return lost_rev(tree_key(w, t, key, source), value_number(copy));
}

bool key_went_back(const struct walk *w, const struct walk_tree *t, size_t key,
		   enum site_world source)
{
	const struct fake_rev *lost = lost_original(w, t, key, source);

	return lost != NULL && tree_rev(w, t, key, source)->index < lost->index;
}

static size_t count_witnesses(const struct walk *w, const struct walk_tree *t,
			      enum site_world source)
{
	size_t n = 0;

	for (size_t key = 0; key < w->n_keys; key++) {
		/* Only a key in the ledger can show a restore. */
		if (copy_why_unknown(w, &t->keys[key]) == EXCUSE_NONE) {
			n += key_went_back(w, t, key, source);
		}
	}
	return n;
}

/* Without a gap, a restore that has lost only new keys looks like their
 * deletion. */
static bool looks_deleted(const struct value *v, size_t new_value)
{
	return new_value == 0 && v->is_lost_unseen;
}

/* A second restore has brought back an earlier history, in which an application
 * wrote the key at a higher index. */
static bool looks_rewritten(const struct fake_key *k, size_t value,
			    size_t new_value)
{
	const struct fake_rev *lost = lost_rev(k, value);
	const struct fake_rev *restored = lost_rev(k, new_value);

	if (new_value == 0 || lost == NULL || restored == NULL) {
		return false;
	}
	return restored->era != lost->era && restored->index > lost->index;
}

enum excuse limits_excuse_loss(const struct walk *w, size_t value,
			       size_t new_value, enum site_world source)
{
	const struct value *v = &w->values[value];
	const struct fake_key *k = tree_key(w, v->tree, v->key, source);

	if (count_witnesses(w, v->tree, source) > 0) {
		return EXCUSE_NONE;
	}
	if (looks_deleted(v, new_value)) {
		return EXCUSE_LOOKS_DELETED;
	}
	if (looks_rewritten(k, value, new_value)) {
		return EXCUSE_LOOKS_REWRITTEN;
	}
	return EXCUSE_NONE;
}

/* At a mirror, such a second restore looks like the writes of a client. */
static void note_newer_copies(const struct walk *w, struct walk_tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		const struct fake_rev *now =
		    tree_rev(w, t, key, tree_mirror(t));

		if (now != NULL && now[-1].present &&
		    now->index > now[-1].index) {
			key_note_unnoticed(w, &t->keys[key],
					   EXCUSE_MIRROR_LOOKS_EDITED);
		}
	}
}

/* Has a restore given the key the value that the node's restored ledger still
 * has for it? With `ha`, the journal replaces that ledger. */
static bool matches_old_ledger(const struct walk_node *n,
			       const struct walk_tree *t, size_t key)
{
	const struct walk *w = n->w;
	enum site_world mirror = tree_mirror(t);
	const struct fake_rev *now = tree_rev(w, t, key, t->primary);
	const struct fake_key *copy = tree_key(w, t, key, mirror);
	bool has_old_row =
	    n->restored.state.n > 0 && !w->has_ha &&
	    t->keys[key].unknown[n - w->nodes] == EXCUSE_STATE_LOST;

	if (!has_old_row || copy == NULL || now == NULL || !now->start) {
		return false;
	}
	if (n->restored.stores[t->primary].era < w->identity_era[t->primary]) {
		return false; /* the new identity shows the restore */
	}
	return value_number(now) ==
	       value_number(fake_then(copy, n->restored.stores[mirror]));
}

/* The route sees no change of such a key, and its own later copy looks like a
 * client's write. */
static void note_old_rows(const struct walk_node *n, struct walk_tree *t)
{
	for (size_t key = 0; key < n->w->n_keys; key++) {
		if (matches_old_ledger(n, t, key) &&
		    key_differs(n->w, t, key)) {
			key_note_unnoticed(n->w, &t->keys[key],
					   EXCUSE_STATE_AS_OLD);
		}
	}
}

void limits_note_old_state(const struct walk_node *n)
{
	for (size_t i = 0; i < n->w->n_trees; i++) {
		note_old_rows(n, &n->w->trees[i]);
	}
}

static bool is_clients_write(const struct fake_rev *r)
{
	return r->writer == FAKE_FOREIGN && !r->start;
}

/* Did the mirror have that value, and have only clients changed it since? */
static bool clients_have_replaced(const struct fake_key *copy, size_t value)
{
	for (size_t i = copy->n - 1; i > 0 && is_clients_write(&copy->revs[i]);
	     i--) {
		if (value_number(&copy->revs[i - 1]) == value) {
			return true;
		}
	}
	return false;
}

/* An application's write ends the excuse for a client's edit of the copy. If a
 * restore undoes that write before a route has copied it, the edit stays. */
static void note_undone_writes(const struct walk *w, struct walk_tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		const struct fake_rev *now = tree_rev(w, t, key, t->primary);
		const struct fake_key *copy =
		    tree_key(w, t, key, tree_mirror(t));
		size_t value = value_number(now);

		if (now == NULL || copy == NULL ||
		    value == value_number(now - 1)) {
			continue;
		}
		if (clients_have_replaced(copy, value)) {
			key_note_unnoticed(w, &t->keys[key],
					   EXCUSE_DRIFT_AGAIN);
			t->keys[key].has_drifted = true;
		}
	}
}

void limits_note_restore(struct walk *w, enum site_world side)
{
	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		if (side == t->primary) {
			note_undone_writes(w, t);
			for (size_t i = 0; i < w->n_nodes; i++) {
				note_old_rows(&w->nodes[i], t);
			}
		} else {
			note_newer_copies(w, t);
		}
	}
}
