/* walk_copies.c: what each machine's ledger must know of the mirror's keys. It
 * follows from what has happened, and never from a state file: a route that
 * loses a row by mistake must not be excused by that. */
#include "walk.h"

/* A write that was sent with a former ledger may land so much later. */
#define IN_FLIGHT_MS 3500

/* With `ha`, the agents of one route share its journal. */
static bool share_ledger(const struct walk_node *a, const struct walk_node *b,
			 const struct walk_tree *t)
{
	const struct walk *w = a->w;
	size_t tree = (size_t)(t - w->trees);

	if (a == b) {
		return true;
	}
	return w->has_ha && a->setup.names[tree] == b->setup.names[tree] &&
	       memcmp(a->setup.ports, b->setup.ports, sizeof a->setup.ports) ==
		   0;
}

/* ---- an excuse begins ---- */

void copy_note_unknown(struct walk_tree *t, size_t key, enum excuse why)
{
	for (size_t i = 0; i < SITE_MACHINES; i++) {
		t->keys[key].unknown[i] = why;
	}
}

void copies_lose_ledger(const struct walk_node *n, struct walk_tree *t,
			enum excuse why)
{
	const struct walk *w = n->w;

	t->ledger_lost_ms = walk_now(w);
	for (size_t key = 0; key < w->n_keys; key++) {
		enum excuse *unknown = &t->keys[key].unknown[n - w->nodes];

		/* Keep an earlier reason, unless a journal can void it. */
		if (*unknown == EXCUSE_NONE || *unknown == EXCUSE_STATE_LOST) {
			*unknown = why;
		}
	}
}

void copies_lose_ledgers(struct walk *w, struct walk_tree *t, enum excuse why)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		copies_lose_ledger(&w->nodes[i], t, why);
	}
}

void copies_note_left_alone(struct walk *w, struct walk_tree *t,
			    enum excuse why)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		if (key_differs(w, t, key)) {
			t->keys[key].left_alone =
			    value_number(tree_rev(w, t, key, t->primary));
			copy_note_unknown(t, key, why);
		}
	}
}

static void hide_from_others(const struct walk_node *n, struct walk_tree *t,
			     size_t key)
{
	const struct walk *w = n->w;

	for (size_t i = 0; i < w->n_nodes; i++) {
		if (!share_ledger(n, &w->nodes[i], t)) {
			t->keys[key].unknown[i] = EXCUSE_OTHER_LEDGER;
		}
	}
}

/* ---- it ends ---- */

static void note_known(const struct walk_node *n, struct walk_tree *t,
		       size_t key)
{
	const struct walk *w = n->w;

	for (size_t i = 0; i < w->n_nodes; i++) {
		if (share_ledger(n, &w->nodes[i], t)) {
			t->keys[key].unknown[i] = EXCUSE_NONE;
		}
	}
}

void copy_note_written(const struct walk_node *n, struct walk_tree *t,
		       size_t key)
{
	t->keys[key].unnoticed = EXCUSE_NONE;
	t->keys[key].has_drifted = false;
	t->keys[key].left_alone = 0;
	t->keys[key].had_two_agents =
	    !n->w->has_ha &&
	    tree_had_two_writers(t, walk_now(n->w), IN_FLIGHT_MS);
	hide_from_others(n, t, key);
	if (t->ledger_lost_ms == 0 ||
	    walk_now(n->w) > t->ledger_lost_ms + IN_FLIGHT_MS) {
		note_known(n, t, key);
	}
}

void copy_note_deleted(const struct walk_node *n, struct walk_tree *t,
		       size_t key)
{
	struct tree_key *k = &t->keys[key];

	k->is_delete_due = k->unknown[n - n->w->nodes] == EXCUSE_NONE &&
			   strstr(n->setup.settings, "delete: never") == NULL;
}

/* A route that was already following has no reason to look at a key that a
 * second agent has made equal. */
static bool may_be_overlooked(const struct walk_node *n,
			      const struct tree_key *k)
{
	return k->had_two_agents &&
	       k->unknown[n - n->w->nodes] == EXCUSE_OTHER_LEDGER;
}

void copies_note_adopted(const struct walk_node *n, struct walk_tree *t,
			 uint64_t since_ms)
{
	if (t->ledger_lost_ms >= since_ms) {
		return;
	}
	for (size_t key = 0; key < n->w->n_keys; key++) {
		const struct tree_key *k = &t->keys[key];

		if (k->changed_ms < since_ms && !key_differs(n->w, t, key) &&
		    !may_be_overlooked(n, k)) {
			note_known(n, t, key);
			t->keys[key].unnoticed = EXCUSE_NONE;
		}
	}
}

void copies_note_compared(struct walk *w, struct walk_tree *t,
			  uint64_t since_ms)
{
	for (size_t key = 0; key < w->n_keys; key++) {
		if (t->keys[key].changed_ms < since_ms) {
			t->keys[key].unnoticed = EXCUSE_NONE;
			t->keys[key].had_two_agents = false;
		}
	}
}

void copies_note_new_ledger(const struct walk_node *n, struct walk_tree *t)
{
	for (size_t key = 0; key < n->w->n_keys; key++) {
		hide_from_others(n, t, key);
	}
}

void copies_note_rejoin(const struct walk_node *n, struct walk_tree *t,
			uint64_t since_ms)
{
	copies_note_compared(n->w, t, since_ms);
	for (size_t key = 0; key < n->w->n_keys; key++) {
		struct tree_key *k = &t->keys[key];

		k->left_alone = 0;
		if (KV_MAX(k->changed_ms, t->ledger_lost_ms) < since_ms) {
			note_known(n, t, key);
		}
	}
}
