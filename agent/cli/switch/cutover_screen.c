/* cutover_screen.c: a planned cutover as text. It names the stores,
 * because "source" and "target" swap their meanings with --back. */
#include "agent/cli/switch/cutover_screen.h"

#include <inttypes.h>

#include "agent/cli/summary.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cutover/cutover_advice.h"
#include "conf/suggest.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"

/* A shorter wait needs no explanation. */
#define SILENT_MS 1000
/* The time between two lines about writes. */
#define CHANGING_MS 5000

void screen_print_looking(struct cutover_screen *s, struct out *o,
			  const json_t *c, uint64_t now_ms)
{
	if (s->look_ms == 0) {
		s->look_ms = now_ms;
	}
	if (now_ms - s->look_ms < SILENT_MS) {
		return;
	}
	if (json_flag_of(c, "awaits_route")) {
		if (!s->has_explained_route) {
			out_text(o, "Waiting for route %s to catch up.\n",
				 json_text_of(c, "from"));
		}
		s->has_explained_route = true;
	} else if (!s->has_explained_look) {
		out_text(o, "Reading both stores; the applications can keep "
			    "running.\n");
		s->has_explained_look = true;
	}
}

/* Ends a line that says what was done. */
static void print_equal(struct out *o, const struct cli_args *args,
			const json_t *c)
{
	char keys[SUMMARY_MAX];

	if (args->n_args > 1) {
		out_text(o, " (route %s)", json_text_of(c, "route"));
	}
	out_text(o, ": %s equal.\n",
		 summary_count(keys, sizeof keys,
			       json_number_of(c, "equal_keys"), "key is",
			       "keys are"));
}

static void print_rights(struct out *o, const json_t *c)
{
	const json_t *may_write = json_object_get(c, "may_write");

	/* Without a reason, the cutover has ended before that test. */
	if (json_is_null(may_write) &&
	    json_text_of(c, "may_write_reason")[0] != '\0') {
		out_text(o,
			 "  Could not check whether route %s will have "
			 "write access: %s\n",
			 json_text_of(c, "to"),
			 json_text_of(c, "may_write_reason"));
	}
}

void screen_print_looked(struct out *o, const struct cli_args *args,
			 const json_t *c)
{
	if (json_flag_of(c, "compared")) {
		out_text(o, "Comparing %s with %s", result_old_store(c),
			 result_new_store(c));
		print_equal(o, args, c);
	}
	print_rights(o, c);
	result_print_findings(o, args, c);
	result_print_old_only(o, c, "  ");
	if (args->dry_run) {
		result_print_restart(o, args, c, "  At the switch: ");
	}
}

void screen_print_freeze(struct out *o, const struct cli_args *args,
			 const char *store)
{
	char quiet[DURATION_TEXT_MAX];

	out_text(o, "%s for %s without writes to %s.\n",
		 args->freeze == NULL ? "Stop the writers now. Waiting"
				      : "Running --freeze, then waiting",
		 duration_text(args->quiet_ms, quiet), store);
}

void screen_print_changing(struct cutover_screen *s, struct out *o,
			   const json_t *c, uint64_t now_ms)
{
	const json_t *keys =
	    json_object_get(json_object_get(c, "changing"), "keys");
	const json_t *latest = json_array_get(keys, json_array_size(keys) - 1);
	char key[SLICE_PRINT_MAX];
	struct arena arena = {0};

	if (latest == NULL || !json_flag_of(c, "frozen") ||
	    !result_has(c, "step", "freeze")) {
		return;
	}
	if (s->changing_ms == 0) {
		s->changing_ms = now_ms + SILENT_MS;
	}
	(void)slice_print(json_get_key(latest, "key", &arena), key, sizeof key);
	arena_free(&arena);
	if (now_ms >= s->changing_ms && strcmp(key, s->changing) != 0) {
		out_text(o, "  Still changing: %s\n", key);
		memcpy(s->changing, key, sizeof key);
		s->changing_ms = now_ms + CHANGING_MS;
	}
}

void screen_print_different(struct out *o, const json_t *c)
{
	const json_t *entry;
	struct arena arena;
	size_t i;

	arena_init(&arena);
	json_array_foreach(
	    json_object_get(json_object_get(c, "different"), "keys"), i, entry)
	{
		out_text(o, "%s ", json_text_of(entry, "kind"));
		out_key(o, json_get_key(entry, "key", &arena));
		out_text(o, "\n");
	}
	arena_free(&arena);
}

/* Parents whose next sequential name may exist already. */
static void print_behind(struct out *o, const json_t *c)
{
	const json_t *behind = json_object_get(c, "counters_behind");
	uint64_t n = json_number_of(behind, "count");

	if (n > 0) {
		out_text(
		    o, "%" PRIu64 " %s of sequential names could not be raised",
		    n, n == 1 ? "counter" : "counters");
		result_print_keys(o, behind);
		out_text(o, ": new sequential names there may already exist\n");
	}
}

void screen_print_switched(struct out *o, const struct cli_args *args,
			   const json_t *c)
{
	out_text(o, "Switched");
	print_equal(o, args, c);
	print_behind(o, c);
	result_print_unmarked(o, args, c);
	result_print_restart(o, args, c, "");
	if (json_is_null(json_object_get(c, "primary"))) {
		out_text(o,
			 "Nothing is mirrored until route %s is in the "
			 "configuration again.\n",
			 json_text_of(c, "route"));
	} else if (json_flag_of(c, "still_cut") && args->back) {
		out_text(o,
			 "Remove `cut: yes` from route %s, or it will not "
			 "start the next time.\n",
			 json_text_of(c, "route"));
	}
	/* Scripts wait for this line. */
	out_text(o, "Start the applications on %s\n",
		 result_has(c, "primary", "") ? result_new_store(c)
					      : json_text_of(c, "primary"));
}

static void print_command(struct out *o, const struct cli_args *args,
			  const char *label, const char *option)
{
	out_text(o, "  %-12s kvmirror cutover", label);
	for (size_t i = 0; i < args->n_args; i++) {
		out_text(o, " %s", LONG_ROUTE_WORD(args->args[i]));
	}
	out_text(o, " %s%s\n", option, suggest_switch_options());
}

void screen_print_next(struct out *o, const struct cli_args *args)
{
	if (args->dry_run && args->freeze == NULL) {
		out_text(o, "Nothing blocks the switch. Replace --dry-run "
			    "with " FREEZE_ADVICE ".\n");
	} else if (args->dry_run) {
		out_text(o, "Nothing blocks the switch. Repeat the command "
			    "without --dry-run.\n");
	} else if (!args->back) {
		print_command(o, args, "Go back:", "--back");
		out_text(o, "  %-12s with " FREEZE_ADVICE "\n", "");
		print_command(o, args, "Make final:", "--finish");
	}
}
