/* walk_compare.c: compares a mirror with its primary. Each key that differs
 * needs an excuse of its own. */
#include "walk.h"

static bool is_in_service(const struct walk_node *n)
{
	return n->wants_agent || node_has_agent(n);
}

static bool has_setting(const struct walk *w, const char *setting)
{
	for (const struct walk_node *n = w->nodes; n < w->nodes + w->n_nodes;
	     n++) {
		if (is_in_service(n) &&
		    strstr(n->setup.settings, setting) != NULL) {
			return true;
		}
	}
	return false;
}

/* With `ha`, the journal replaces a state file, unless it was restored too. */
static bool has_journal(const struct walk *w)
{
	return w->has_ha && w->site.worlds[SITE_EAST].era == 0 &&
	       w->site.worlds[SITE_WEST].era == 0;
}

enum excuse copy_why_unknown(const struct walk *w, const struct tree_key *k)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		enum excuse why = k->unknown[i];

		if (why == EXCUSE_STATE_LOST && has_journal(w)) {
			continue;
		}
		if (why != EXCUSE_NONE && is_in_service(&w->nodes[i])) {
			return why;
		}
	}
	return EXCUSE_NONE;
}

/* Why may the mirror have a key that the primary lacks? */
static enum excuse excuse_extra(const struct walk *w, const struct tree_key *k,
				struct comparison how)
{
	if (k->is_delete_due) {
		return EXCUSE_NONE;
	}
	if (how.allows_kept || has_setting(w, "delete: never")) {
		return EXCUSE_DELETE_NEVER;
	}
	if (how.allows_held) {
		return EXCUSE_DELETE_HELD;
	}
	return copy_why_unknown(w, k);
}

/* Why may the mirror lack that value of the primary? */
static enum excuse excuse_lack(const struct walk *w, const struct tree_key *k,
			       size_t value, struct comparison how)
{
	bool may_conflict =
	    k->has_drifted || copy_why_unknown(w, k) != EXCUSE_NONE;

	if (value == k->left_alone) {
		return EXCUSE_LEFT_ALONE;
	}
	if (!how.is_full && may_conflict &&
	    has_setting(w, "conflict: target-wins")) {
		return EXCUSE_TARGET_WINS;
	}
	if (!how.is_full && k->has_drifted && has_setting(w, "drift: keep")) {
		return EXCUSE_DRIFT_KEPT;
	}
	return EXCUSE_NONE;
}

void key_note_unnoticed(const struct walk *w, struct tree_key *k,
			enum excuse why)
{
	k->unnoticed = why;
	k->unnoticed_ms = walk_now(w);
}

static bool may_be_unnoticed(const struct tree_key *k, struct comparison how)
{
	return k->unnoticed != EXCUSE_NONE &&
	       (!how.has_compared || k->unnoticed_ms >= how.before_ms);
}

static enum excuse key_excuse(const struct walk *w, const struct tree_key *k,
			      size_t value, struct comparison how)
{
	enum excuse why = value == 0 ? excuse_extra(w, k, how)
				     : excuse_lack(w, k, value, how);

	if (why != EXCUSE_NONE || how.is_full) {
		return why;
	}
	if (may_be_unnoticed(k, how)) {
		return k->unnoticed;
	}
	return k->had_two_agents ? EXCUSE_TWO_AGENTS : EXCUSE_NONE;
}

bool key_differs(const struct walk *w, const struct walk_tree *t, size_t key)
{
	return value_number(tree_rev(w, t, key, SITE_EAST)) !=
	       value_number(tree_rev(w, t, key, SITE_WEST));
}

struct verdict tree_compare(const struct walk *w, const struct walk_tree *t,
			    struct comparison how)
{
	struct verdict v = {.is_accepted = true};

	for (size_t key = 0; key < w->n_keys && v.is_accepted; key++) {
		const struct tree_key *k = &t->keys[key];
		size_t value = value_number(tree_rev(w, t, key, t->primary));
		bool is_recent =
		    how.before_ms != 0 && k->changed_ms >= how.before_ms;

		if (!is_recent && key_differs(w, t, key)) {
			verdict_add(&v, key, key_excuse(w, k, value, how));
		}
	}
	return v;
}

bool tree_is_mirrored(const struct walk *w, const struct walk_tree *t)
{
	return tree_compare(w, t, (struct comparison){.is_full = true})
	    .is_accepted;
}

void verdict_add(struct verdict *v, size_t key, enum excuse why)
{
	v->excuses[key] = why;
	if (why == EXCUSE_NONE) {
		v->is_accepted = false;
		v->letter = (char)('a' + key);
	}
}

bool walk_accepts(struct walk *w, const struct verdict *v)
{
	for (size_t key = 0; key < w->n_keys && v->is_accepted; key++) {
		(void)walk_excuses(w, v->excuses[key]);
	}
	return v->is_accepted;
}
