/* ctl_show.c: says what a command has done to a route. Scripts read the route's
 * phase. A person would take that for the command's result, although the work
 * has only begun, so a terminal gets a sentence instead. */
#include "agent/cli/ctl/ctl_show.h"

#include "agent/cli/ctl/ctl_verify.h"
#include "agent/cli/status/status_members.h"

static bool is_paused(const json_t *route)
{
	return json_is_object(json_object_get(route, "paused"));
}

static bool has_open_write(const json_t *route)
{
	return json_flag_of(json_object_get(route, "paused"),
			    "outcome_unknown");
}

static void say_verify(struct out *o, const json_t *route)
{
	const char *obstacle = ctl_verify_obstacle(route);

	if (obstacle != NULL) {
		out_text(o, "Verification cannot start yet: %s %s.\n",
			 word(route, "name"), obstacle);
	} else if (is_phase(route, "FOLLOWING") || is_phase(route, "HELD")) {
		out_text(
		    o, "Verification started; status will show the result.\n");
	} else {
		out_text(o,
			 "Verification will start when %s is in sync; status "
			 "will show the result.\n",
			 word(route, "name"));
	}
}

static void say_resume(struct out *o, const json_t *before, const json_t *route)
{
	const char *name = word(route, "name");

	if (before == NULL || is_paused(before)) {
		out_text(o, "%s is no longer paused.\n", name);
	} else if (is_phase(route, "HELD")) {
		out_text(o, "%s is not paused; it waits for your decision.\n",
			 name);
		status_print_advice(o, json_object_get(route, "advice"));
	} else {
		out_text(o, "%s is not paused.\n", name);
	}
}

static void say_accepted(struct out *o, const char *what, const json_t *route)
{
	if (is_paused(route)) {
		out_text(o,
			 "%s accepted; it takes effect when you resume %s.\n",
			 what, word(route, "name"));
	} else {
		out_text(o, "%s accepted; status will show the result.\n",
			 what);
	}
}

static void say_on_terminal(struct out *o, const char *command,
			    const json_t *before, const json_t *route)
{
	if (strcmp(command, "resume") == 0) {
		say_resume(o, before, route);
	} else if (strcmp(command, "release") == 0) {
		say_accepted(o, "Release", route);
	} else if (strcmp(command, "reconcile") == 0) {
		say_accepted(o, "Reconcile", route);
	} else if (strcmp(command, "verify") != 0) {
		status_print_phase(o, route);
	}
}

void ctl_show(struct out *o, const char *command, const json_t *before,
	      const json_t *route)
{
	if (o->terminal && !is_phase(route, "CUT")) {
		say_on_terminal(o, command, before, route);
	} else {
		status_print_phase(o, route);
	}
	if (strcmp(command, "verify") == 0) {
		say_verify(o, route);
	}
	if (strcmp(command, "pause") == 0 && has_open_write(route)) {
		out_text(o, "The outcome of a write is unknown: the target did "
			    "not answer it. A proxy could still deliver it.\n");
	}
	status_print_limits(o, route);
	status_print_left_out(o, route);
}
