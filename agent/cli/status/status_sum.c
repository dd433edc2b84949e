/* status_sum.c: the lines of `kvmirror status` that sum up all routes. */
#include "agent/cli/status/status_members.h"

/* The most routes that are named. */
#define NAMES_MAX 20

/* "200 routes: 198 FOLLOWING, 2 HELD" */
static void print_phases(struct out *o, const json_t *routes)
{
	json_t *counts = json_object(), *n;
	const char *comma = "", *phase;
	const json_t *r;
	size_t i;

	json_array_foreach(routes, i, r)
	{
		phase = status_shown_phase(r);
		json_add_uint(counts, phase, number(counts, phase) + 1);
	}
	out_text(o, "%zu routes:", json_array_size(routes));
	json_object_foreach(counts, phase, n)
	{
		out_text(o, "%s %" PRIu64 " %s", comma, number(counts, phase),
			 phase);
		comma = ",";
	}
	out_text(o, "\n");
	json_decref(counts);
}

static const char *trouble_of(const json_t *r)
{
	const char *level = word(json_object_get(r, "health"), "level");

	if (is_phase(r, "FOLLOWING")) {
		return strcmp(level, "degraded") == 0 ? "degraded"
						      : "needs a person";
	}
	if (awaits_rejoin(r)) {
		return is_stopped_by_edit(r) ? "reverse route stopped"
					     : "failed over";
	}
	if (is_phase(r, "CUT")) {
		return has_changed_old_store(r) ? "old store changed"
						: "reverse route stopped";
	}
	return phase_of(r);
}

/* "needs attention: app (HELD), db (degraded)". A route that does
 * not run is left out: its phase is counted in the line before. */
static void print_sick(struct out *o, const json_t *routes)
{
	static const char *const levels[] = {"needs_person", "degraded"};
	const json_t *r;
	size_t i, n = 0;

	/* Two passes for each level: paused routes come last. */
	for (size_t k = 0; k < 2 * KV_COUNT(levels); k++) {
		json_array_foreach(routes, i, r)
		{
			const json_t *h = json_object_get(r, "health");

			if (strcmp(word(h, "level"), levels[k / 2]) != 0 ||
			    is_phase(r, "PAUSED") != (k % 2 == 1) ||
			    is_phase(r, "STOPPED") || n++ >= NAMES_MAX) {
				continue;
			}
			out_text(o, "%s%s (%s)",
				 n == 1 ? "needs attention: " : ", ",
				 word(r, "name"), trouble_of(r));
		}
	}
	if (n > NAMES_MAX) {
		out_text(o, " and %zu more", n - NAMES_MAX);
	}
	if (n > 0) {
		out_text(o, "\n");
	}
}

void status_print_sum(struct out *o, const json_t *result)
{
	const json_t *routes = json_object_get(result, "routes");

	if (json_array_size(routes) > 1) {
		print_phases(o, routes);
		print_sick(o, routes);
	}
}
