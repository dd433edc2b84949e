/* many_screen.c: one line for each route, and then what they have in common. */
#include "agent/cli/switch/many_screen.h"

#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/many_warnings.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

/* In a command, the place of the routes' names. */
#define NAMES "ROUTES"

size_t many_count(const json_t *routes, const char *result)
{
	size_t n = 0;

	for (size_t i = 0; i < json_array_size(routes); i++) {
		if (result_has(json_array_get(routes, i), "result", result)) {
			n++;
		}
	}
	return n;
}

/* A dry run of a named route succeeds even then. */
static bool lacks_force(const struct cli_args *args, const json_t *c)
{
	return json_flag_of(c, "needs_force") && !args->force;
}

static const char *verb_of(const struct cli_args *args)
{
	if (args->rejoin) {
		return args->dry_run ? "would rejoin" : "rejoined";
	}
	return args->dry_run ? "would fail over" : "failed over";
}

/* ---- a route's line ---- */

static void print_success(struct out *o, const struct cli_args *args,
			  const json_t *c)
{
	bool was_done_before = !result_has(c, "reason", "");

	if (args->rejoin) {
		out_text(o, "%s",
			 was_done_before ? json_text_of(c, "reason")
					 : verb_of(args));
		return;
	}
	out_text(o, "%s to %s",
		 was_done_before ? "already failed over" : verb_of(args),
		 json_text_of(c, "primary"));
	failover_print_keys(o, c);
	if (result_count(c, "missing") > 0) {
		out_text(o, "; it is incomplete");
	}
	/* Such a route may have nothing to do with the lost site. */
	if (json_flag_of(c, "source_answers") && !args->force &&
	    !was_done_before) {
		out_text(o, "; it was held, and %s still answers",
			 result_old_store(c));
	}
}

static void print_need_of_force(struct out *o, const struct cli_args *args,
				const json_t *c)
{
	if (result_has(c, "damage", "")) {
		out_text(o, "would need --force: the %s still answers",
			 args->back ? "target" : "source");
	} else {
		out_text(o, "would need --force: the %s %s",
			 args->back ? "source" : "target",
			 json_text_of(c, "damage"));
	}
}

static const char *failure_of(const json_t *c)
{
	if (json_flag_of(c, "outcome_unknown")) {
		return "result unknown";
	}
	if (result_has(c, "result", "skipped")) {
		return "skipped";
	}
	return result_has(c, "result", "failed") ? "error" : "refused";
}

void many_print_line(struct out *o, const struct cli_args *args,
		     const json_t *c)
{
	out_text(o, "%s: ", json_text_of(c, "route"));
	if (!failover_has_succeeded(c)) {
		char *reason = kv_strdup(json_text_of(c, "reason"));

		out_blank_controls(reason);
		out_text(o, "%s: %s", failure_of(c), reason);
		kv_free(reason);
	} else if (lacks_force(args, c)) {
		print_need_of_force(o, args, c);
	} else {
		print_success(o, args, c);
	}
	out_text(o, "\n");
}

/* ---- the next step ---- */

/* Prints the command as often as it takes to name all routes. */
static void print_command(struct out *o, const char *command,
			  const json_t *routes)
{
	const char *place = strstr(command, " " NAMES);
	size_t n = json_array_size(routes);

	PRE(place != NULL);
	for (size_t first = 0; first < n; first += CLI_ARGS_MAX) {
		out_text(o, "      %.*s", (int)(place - command), command);
		for (size_t i = first; i < n && i < first + CLI_ARGS_MAX; i++) {
			out_text(o, " %s",
				 LONG_ROUTE_WORD(json_text_of(
				     json_array_get(routes, i), "route")));
		}
		out_text(o, "%s\n", place + strlen(" " NAMES));
	}
}

/* Routes with overlapping sources cannot rejoin in one command. */
static void print_rivals(struct out *o, const struct cli_args *args,
			 const char *command, const json_t *rivals)
{
	if (json_array_size(rivals) > 1 && !args->back) {
		out_text(o, "      # Of routes whose sources overlap, only one "
			    "can rejoin:\n");
	}
	for (size_t i = 0; i < json_array_size(rivals); i++) {
		json_t *one = json_pack("[O]", json_array_get(rivals, i));

		print_command(o, command, one);
		json_decref(one);
	}
}

/* Prints no command that would be refused. */
static void print_rejoins(struct out *o, const struct cli_args *args,
			  const char *command, const json_t *routes)
{
	json_t *together = json_array(), *rivals = json_array(), *c;
	size_t i;

	json_array_foreach(routes, i, c)
	{
		if (!result_has(c, "rejoin_obstacle", "")) {
			out_text(o, "      # A rejoin of %s is refused %s.\n",
				 json_text_of(c, "route"),
				 json_text_of(c, "rejoin_obstacle"));
		} else if (!result_has(c, "rival", "")) {
			(void)json_array_append(rivals, c);
		} else {
			(void)json_array_append(together, c);
		}
	}
	print_command(o, command, together);
	print_rivals(o, args, command, rivals);
	json_decref(together);
	json_decref(rivals);
}

/* The member's text if all routes have the same. */
static const char *common_text(const json_t *routes, const char *member,
			       const char *otherwise)
{
	const char *first = json_text_of(json_array_get(routes, 0), member);

	for (size_t i = 1; i < json_array_size(routes); i++) {
		if (!result_has(json_array_get(routes, i), member, first)) {
			return otherwise;
		}
	}
	return first;
}

static bool may_be_rehearsal(const struct cli_args *args, const json_t *routes)
{
	for (size_t i = 0; i < json_array_size(routes); i++) {
		if (!json_flag_of(json_array_get(routes, i),
				  "source_answers")) {
			return false;
		}
	}
	return args->force;
}

static void print_ways_out(struct out *o, const struct cli_args *args,
			   const json_t *routes)
{
	const char *old = common_text(routes, "other_name", "the old store");
	const char *primary =
	    common_text(routes, "primary_name", "the new primary");
	bool is_forced = may_be_rehearsal(args, routes);
	struct situation s = {.reason =
				  wait_after_failover(args->back, is_forced),
			      .route = NAMES,
			      .source = args->back ? primary : old,
			      .target = args->back ? old : primary};
	const struct way *ways[WAYS_MAX];
	size_t n = ways_out(&s, ways);

	out_text(o, "%s the applications away from %s, and start them on %s.\n",
		 is_forced ? "Unless this is a rehearsal, keep" : "Keep", old,
		 primary);
	for (size_t i = 0; i < n; i++) {
		char *heading = way_heading(ways[i], &s);
		char *command = way_expand(ways[i]->steps[0].text, &s);

		out_text(o, "  %s:\n", heading);
		if (strcmp(ways[i]->name, "rejoin") == 0) {
			print_rejoins(o, args, command, routes);
		} else {
			print_command(o, command, routes);
		}
		kv_free(heading);
		kv_free(command);
	}
}

/* Prints `kvmirror VERB ROUTES FLAGS`, unless there are no routes. */
static void print_step(struct out *o, const char *heading, const char *verb,
		       const char *flags, const json_t *routes)
{
	char *command;

	if (json_array_size(routes) == 0) {
		return;
	}
	command = kv_asprintf("kvmirror %s " NAMES " %s%s", verb, flags,
			      suggest_switch_options());
	out_text(o, "%s:\n", heading);
	print_command(o, command, routes);
	kv_free(command);
}

typedef bool (*route_test)(const struct cli_args *args, const json_t *c);

static json_t *routes_where(const struct cli_args *args, const json_t *routes,
			    route_test test)
{
	json_t *found = json_array(), *c;
	size_t i;

	json_array_foreach(routes, i, c)
	{
		if (test(args, c)) {
			(void)json_array_append(found, c);
		}
	}
	return found;
}

static bool is_switched(const struct cli_args *args, const json_t *c)
{
	return failover_has_succeeded(c) && !lacks_force(args, c);
}

/* Its applications have no store now, although the exit code may be 0. */
static bool is_stranded(const struct cli_args *args KV_UNUSED, const json_t *c)
{
	return result_has(c, "result", "skipped") &&
	       !result_has(c, "damage", "");
}

static bool runs_back(const struct cli_args *args KV_UNUSED, const json_t *c)
{
	return result_has(c, "from", json_text_of(c, "route"));
}

static void print_next(struct out *o, const struct cli_args *args,
		       const json_t *switched)
{
	if (args->dry_run) {
		out_text(o, "To %s, repeat the command without --dry-run.\n",
			 args->rejoin ? "rejoin" : "fail over");
	} else if (args->rejoin) {
		json_t *reversed = routes_where(args, switched, runs_back);

		print_step(o, "To fail back, run this with " FREEZE_ADVICE,
			   "cutover", "--back", reversed);
		json_decref(reversed);
	} else {
		print_ways_out(o, args, switched);
	}
}

void many_print_end(struct out *o, const struct cli_args *args,
		    const json_t *routes)
{
	json_t *switched = routes_where(args, routes, is_switched);
	json_t *stranded = routes_where(args, routes, is_stranded);
	size_t n = json_array_size(switched), all = json_array_size(routes);

	out_text(o, "%zu of %zu %s %s.", n, all, plural(all, "route", "routes"),
		 verb_of(args));
	if (n > 0 && !args->dry_run && !args->rejoin) {
		out_text(o, " %s nothing.",
			 plural(n, "It mirrors", "They mirror"));
	}
	out_text(o, "\n");
	many_print_warnings(o, args, switched);
	if (n > 0) {
		print_next(o, args, switched);
	}
	print_step(o, "To fail over the skipped routes that lack data anyway",
		   "failover", args->back ? "--back --force" : "--force",
		   stranded);
	if (many_count(routes, "failed") > 0) {
		out_text(o, "After an error or an unknown result, repeat the "
			    "command, which is safe.\n");
	}
	json_decref(switched);
	json_decref(stranded);
}
