/* walk_risks.c: the kinds of event that expose known faults of kvmirror. They
 * happen only with `--with NAME`. This table is the one list of them. When a
 * fault is fixed, remove its row, and the conditions that name it. */
#include <stdio.h>

#include "walk.h"

static const struct {
	const char *name;
	const char *event;
} risks[RISKS] = {
    [RISK_NEW_ADDRESS] = {"new-address",
			  "a store gets another address after a switch, or "
			  "on one machine only"},
    [RISK_DAMAGED_TARGET] =
	{"damaged-target",
	 "a failover to a store that has lost data, or a wait for it"},
    [RISK_LATE_MARK] = {"late-mark",
			"a mark arrives after the agent that sent it has died"},
    [RISK_LAST_COPY] =
	{"last-copy", "--rejoin or --finish gives up the only copy of a value"},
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

bool risks_of_command(struct walk *w, const struct command *c)
{
	const struct tree *t = c->trees[0];

	if (c->dry_run) {
		return true;
	}
	switch (c->verb) {
	case VERB_FAILOVER:
		return passes(w, t->mirror_is_damaged, RISK_DAMAGED_TARGET);
	case VERB_FINISH:
		return passes(w, t->primary_is_wiped, RISK_LAST_COPY) &&
		       passes(w, may_be_stale(w, c, t), RISK_STALE_FINISH);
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

bool risks_of_restore(struct walk *w, enum site_world side)
{
	for (size_t i = 0; i < w->n_trees; i++) {
		const struct tree *t = &w->trees[i];
		bool is_last_copy = side == t->primary &&
				    (may_be_finished(w, t) || t->is_rejoining);

		if (!passes(w, is_last_copy, RISK_LAST_COPY)) {
			return false;
		}
	}
	return true;
}
