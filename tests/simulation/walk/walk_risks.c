/* walk_risks.c: the kinds of event that expose known faults of kvmirror. They
 * happen only with `--with NAME`. This table is the one list of them. When a
 * fault is fixed, remove its row, and the conditions that name it. */
#include <stdio.h>

#include "walk.h"

static const struct {
	const char *name;
	const char *event;
} risks[RISKS] = {
    [RISK_FORGOTTEN_MARK] =
	{"forgotten-mark",
	 "a backup of a store brings back a mark after --forget"},
    [RISK_FORGOTTEN_RECORD] =
	{"forgotten-record",
	 "a record outlives --forget, in a backup or on another machine"},
    [RISK_NEW_ADDRESS] = {"new-address",
			  "a store gets another address after a switch, or "
			  "on one machine only"},
    [RISK_SLOW_CLOCK] = {"slow-clock",
			 "a switch on a machine whose clock is behind a mark"},
    [RISK_DAMAGED_TARGET] =
	{"damaged-target",
	 "a failover to a store that has lost data, or a wait for it"},
    [RISK_LATE_CHANGE] = {"late-change",
			  "the old store changes before every agent has "
			  "noticed the switch"},
    [RISK_LATE_MARK] = {"late-mark",
			"a mark arrives after the agent that sent it has died"},
    [RISK_LOST_MARK] = {"lost-mark",
			"the primary loses its mark while a state file lacks "
			"the record"},
    [RISK_LAST_COPY] =
	{"last-copy", "--rejoin or --finish gives up the only copy of a value"},
    [RISK_AFTER_FINISH] =
	{"after-finish",
	 "a failover on a machine that does not know of --finish"},
    [RISK_STALE_FINISH] =
	{"stale-finish", "--finish at an agent that has missed a switch back"},
    [RISK_UNNOTICED_RESTORE] =
	{"unnoticed-restore",
	 "a mirror is restored, and its index goes on or soon catches up"},
};

static bool allowed[RISKS];

static bool allow(struct slice name)
{
	bool is_known = false;

	for (size_t i = 0; i < RISKS; i++) {
		if (slice_eq(name, slice_str("all")) ||
		    slice_eq(name, slice_str(risks[i].name))) {
			allowed[i] = true;
			is_known = true;
		}
	}
	return is_known;
}

bool risks_allow(const char *names)
{
	do {
		size_t n = strcspn(names, ",");

		if (!allow(slice_of(names, n))) {
			for (size_t i = 0; i < RISKS; i++) {
				(void)fprintf(stderr, "%-18s %s\n",
					      risks[i].name, risks[i].event);
			}
			return false;
		}
		names += n;
	} while (*names++ == ',');
	return true;
}

bool risk_take(struct walk *w, enum risk risk)
{
	if (allowed[risk] && !w->risks_taken[risk]) {
		w->risks_taken[risk] = true;
		trace("risk: %s", risks[risk].event);
	}
	return allowed[risk];
}

const char *risks_taken(const struct walk *w)
{
	static char text[RISKS * WALK_WORD];
	int at = 0;

	text[0] = '\0';
	for (size_t i = 0; i < RISKS; i++) {
		if (w->risks_taken[i]) {
			at += snprintf(text + at, sizeof text - (size_t)at,
				       at == 0 ? "; after %s" : ", %s",
				       risks[i].name);
		}
	}
	return text;
}

/* True if the event is not of that kind, or the kind is allowed. */
static bool passes(struct walk *w, bool applies, enum risk risk)
{
	return !applies || risk_take(w, risk);
}

/* ---- commands ---- */

/* Could another machine know of the switch, now or by the end of --forget? */
static bool others_remember(const struct walk *w, const struct command *c,
			    const struct tree *t)
{
	for (size_t i = 0; !w->has_ha && i < w->n_nodes; i++) {
		const struct node *n = &w->nodes[i];

		if (n != c->node && (n->wants_agent || node_has_agent(n) ||
				     node_record(n, t).generation != 0)) {
			return true;
		}
	}
	return false;
}

static bool is_behind_marks(const struct command *c, const struct tree *t)
{
	return machine_wall_ms(c->node->machine) <=
	       KV_MAX(t->written[SITE_EAST], t->written[SITE_WEST]);
}

/* While the primary is down, only a state file records --finish. */
static bool may_be_finished(const struct walk *w, const struct tree *t)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		if (node_record(&w->nodes[i], t).way == WAY_FINISHED) {
			return true;
		}
	}
	return tree_mark(t).way == WAY_FINISHED ||
	       command_on(w, t, VERB_FINISH) != NULL;
}

static bool may_be_stale(const struct walk *w, const struct command *c,
			 const struct tree *t)
{
	return t->is_undecided || tree_is_switching(w, t) ||
	       node_record(c->node, t).primary != t->primary;
}

static bool risks_of_forget(struct walk *w, const struct command *c,
			    const struct tree *t)
{
	return passes(w, others_remember(w, c, t), RISK_FORGOTTEN_RECORD);
}

bool risks_of_command(struct walk *w, const struct command *c)
{
	const struct tree *t = c->trees[0];

	if (c->dry_run) {
		return true;
	}
	switch (c->verb) {
	case VERB_FAILOVER:
		return passes(w, is_behind_marks(c, t), RISK_SLOW_CLOCK) &&
		       passes(w, t->mirror_is_damaged, RISK_DAMAGED_TARGET) &&
		       passes(w, may_be_finished(w, t), RISK_AFTER_FINISH);
	case VERB_FINISH:
		return passes(w, is_behind_marks(c, t), RISK_SLOW_CLOCK) &&
		       passes(w, t->primary_is_wiped, RISK_LAST_COPY) &&
		       passes(w, may_be_stale(w, c, t), RISK_STALE_FINISH);
	case VERB_REJOIN:
		return passes(w, tree_has_unaware_agent(w, t),
			      RISK_LATE_CHANGE);
	case VERB_FORGET:
		return risks_of_forget(w, c, t);
	default:
		return true;
	}
}

/* ---- checks ---- */

bool risks_excuse_mirror(struct walk *w, const struct tree *t)
{
	return t->mirror_is_damaged && t->damage_may_be_hidden &&
	       !risk_take(w, RISK_UNNOTICED_RESTORE);
}

/* ---- faults ---- */

static bool all_have_record(const struct walk *w, const struct tree *t)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		if (node_record(&w->nodes[i], t).generation <
		    t->written[t->primary]) {
			return false;
		}
	}
	return true;
}

static bool risks_at_primary(struct walk *w, const struct tree *t)
{
	return passes(w, may_be_finished(w, t) || t->is_rejoining,
		      RISK_LAST_COPY) &&
	       passes(w, !all_have_record(w, t), RISK_LOST_MARK);
}

static bool risks_at_mirror(struct walk *w, const struct tree *t,
			    struct fake_moment to)
{
	bool revives_mark = t->was_forgotten &&
			    mark_at(w, t, tree_mirror(t), to).generation != 0;

	return passes(w, revives_mark, RISK_FORGOTTEN_MARK) &&
	       passes(w, tree_has_unaware_agent(w, t), RISK_LATE_CHANGE);
}

bool risks_of_restore(struct walk *w, enum site_world side,
		      struct fake_moment to)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		const struct tree *t = &w->trees[i];
		/* Either store may be the primary by now. */
		bool is_open = t->is_undecided || tree_is_switching(w, t);

		if (!passes(w, is_open, RISK_LOST_MARK)) {
			return false;
		}
		if (side == t->primary ? !risks_at_primary(w, t)
				       : !risks_at_mirror(w, t, to)) {
			return false;
		}
	}
	return true;
}

bool risks_of_state(struct node *n, struct slice state)
{
	struct walk *w = n->w;

	for (size_t i = 0; i < w->n_trees; i++) {
		const struct tree *t = &w->trees[i];
		bool revives_record =
		    t->was_forgotten && record_in(state, t).generation != 0;

		if (!passes(w, revives_record, RISK_FORGOTTEN_RECORD) ||
		    !passes(w, tree_lacks_mark(t), RISK_LOST_MARK)) {
			return false;
		}
	}
	return true;
}
