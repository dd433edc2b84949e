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
			t->keys[key].unnoticed = EXCUSE_MIRROR_LOOKS_EDITED;
		}
	}
}

static bool is_revived(const struct walk *w, const struct walk_tree *t,
		       size_t key)
{
	const struct fake_rev *now = tree_rev(w, t, key, t->primary);

	return now != NULL && !now[-1].present;
}

/* A route that resumes from etcd samples its list of deletes, and always reads
 * the newest one. With `ha`, a new leader's list lacks the deletes since the
 * journal's last summary. */
static bool sample_shows_restore(const struct walk *w,
				 const struct walk_tree *t)
{
	size_t key = t->last_delete.key;

	return t->last_delete.has_happened && !w->has_ha &&
	       is_revived(w, t, key) &&
	       tree_rev(w, t, key, tree_mirror(t)) == NULL;
}

static void note_revived_keys(const struct walk *w, struct walk_tree *t)
{
	if (!w->site.worlds[t->primary].kind.at || sample_shows_restore(w, t)) {
		return;
	}
	for (size_t key = 0; key < w->n_keys; key++) {
		if (is_revived(w, t, key)) {
			t->keys[key].unnoticed = EXCUSE_NOT_IN_SAMPLE;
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
			t->keys[key].unnoticed = EXCUSE_STATE_AS_OLD;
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
			t->keys[key].unnoticed = EXCUSE_DRIFT_AGAIN;
			t->keys[key].has_drifted = true;
		}
	}
}

void limits_note_restore(struct walk *w, enum site_world side)
{
	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		if (side == t->primary) {
			note_revived_keys(w, t);
			note_undone_writes(w, t);
			for (size_t i = 0; i < w->n_nodes; i++) {
				note_old_rows(&w->nodes[i], t);
			}
		} else {
			note_newer_copies(w, t);
		}
	}
}

/* A listing has no values, so a key looks unchanged if an application has
 * rewritten it at the very index of the value that the restore took. */
void limits_note_put(const struct walk *w, struct walk_tree *t, size_t key)
{
	const struct fake_rev *lost = lost_original(w, t, key, t->primary);

	if (lost != NULL && lost->era >= w->identity_era[t->primary] &&
	    tree_rev(w, t, key, t->primary)->index == lost->index) {
		t->keys[key].unnoticed = EXCUSE_REUSED_INDEX;
	}
}

/* ---- a restored mirror whose index has caught up ---- */

/* Has a restore taken the mirror's copy of a value that the primary keeps? */
static bool has_lost_copy(const struct walk *w, const struct walk_tree *t,
			  size_t key)
{
	const struct fake_key *copy = tree_key(w, t, key, tree_mirror(t));

	if (copy == NULL || !fake_now(copy)->start) {
		return false;
	}
	return t->keys[key].has_drifted && key_differs(w, t, key) &&
	       tree_rev(w, t, key, t->primary) != NULL;
}

/* If a mirror has lost just one key, a client may have deleted it. */
static void note_single_loss(const struct walk *w, struct walk_tree *t)
{
	size_t n_lost = 0, last = 0;

	for (size_t key = 0; key < w->n_keys; key++) {
		if (has_lost_copy(w, t, key)) {
			n_lost++;
			last = key;
		}
	}
	if (n_lost == 1 && tree_rev(w, t, last, tree_mirror(t)) == NULL) {
		t->keys[last].unnoticed = EXCUSE_SINGLE_LOSS;
	}
}

/* Has a restore removed the copy, with neither the mirror's identity nor its
 * index left to show that? */
static bool is_removed_unseen(const struct walk *w, const struct walk_tree *t,
			      size_t key)
{
	enum site_world mirror = tree_mirror(t);

	if (!has_lost_copy(w, t, key) || tree_rev(w, t, key, mirror) != NULL) {
		return false;
	}
	return w->recent.former_index[mirror] == 0 &&
	       fake_now(tree_key(w, t, key, mirror))[-1].era >=
		   w->identity_era[mirror];
}

/* If a client puts one of two lost keys, it may have deleted the other. */
void limits_note_stray_put(const struct walk *w, struct walk_tree *t,
			   size_t key)
{
	size_t n_others = 0, other = 0;

	for (size_t i = 0; i < w->n_keys; i++) {
		if (i != key && t->keys[i].has_drifted &&
		    key_differs(w, t, i)) {
			n_others++;
			other = i;
		}
	}
	if (n_others == 1 && has_lost_copy(w, t, key) &&
	    is_removed_unseen(w, t, other)) {
		t->keys[other].unnoticed = EXCUSE_LOSS_BESIDE_EDIT;
	}
}

/* The comparison after a change of settings leaves clients' changes alone, and
 * its own writes then make the mirror look intact. */
static void note_losses_at_new_settings(const struct walk *w,
					struct walk_tree *t)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		if (has_lost_copy(w, t, key)) {
			t->keys[key].unnoticed = EXCUSE_NEW_SETTINGS;
		}
	}
}

static void note_caught_up(struct walk *w, enum site_world side)
{
	for (struct walk_tree *t = w->trees; t < w->trees + w->n_trees; t++) {
		if (side != tree_mirror(t)) {
			continue;
		}
		if (w->recent.has_new_settings) {
			note_losses_at_new_settings(w, t);
		}
		note_single_loss(w, t);
	}
}

/* A lower index shows a restore only until other writes have raised it. After a
 * long calm, every agent has had the chance to see it, and to compare. */
void limits_follow_recent(struct walk *w)
{
	bool has_recent = w->recent.has_new_settings;

	for (enum site_world side = SITE_EAST; side <= SITE_WEST; side++) {
		uint64_t *former = &w->recent.former_index[side];

		if (*former != 0 && w->site.worlds[side].index >= *former) {
			*former = 0;
			note_caught_up(w, side);
		}
		has_recent = has_recent || *former != 0;
	}
	if (has_recent && walk_is_settled(w)) {
		w->recent = (struct recent_faults){0};
	}
}
