/* walk_risks.c: the kinds of event that expose known faults of kvmirror. They
 * happen only with `--with NAME`. This table is the one list of them. When a
 * fault is fixed, remove its row, and the conditions that name it. */
#include <stdio.h>

#include "walk.h"

static const struct {
	const char *name;
	const char *event;
} risks[RISKS] = {
    [RISK_UNNOTICED_RESTORE] =
	{"unnoticed-restore",
	 "a store is restored, and its index goes on or soon catches up"},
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

bool risks_excuse_mirror(struct walk *w, const struct tree *t)
{
	bool has_caught_up =
	    tree_has_reused_index(w, t) || tree_lacks_reused_index(w, t);

	return has_caught_up && !risk_take(w, RISK_UNNOTICED_RESTORE);
}
