/* status_advice.c: prints the ways out of a route that waits. */
#include "agent/cli/status/status_members.h"

/* A sentence is a shell comment, so that the steps can be pasted together. */
static void print_step(struct out *o, const json_t *step)
{
	if (text(step, "command") != NULL) {
		out_text(o, "      %s\n", text(step, "command"));
	} else {
		out_text(o, "      # %s\n", word(step, "text"));
	}
}

static void print_way(struct out *o, const json_t *way)
{
	const json_t *steps = json_object_get(way, "steps");

	out_text(o, "  %s:\n", word(way, "text"));
	for (size_t i = 0; i < json_array_size(steps); i++) {
		print_step(o, json_array_get(steps, i));
	}
}

void status_print_advice(struct out *o, const json_t *advice)
{
	const json_t *ways = json_object_get(advice, "ways");

	for (size_t i = 0; i < json_array_size(ways); i++) {
		print_way(o, json_array_get(ways, i));
	}
}
