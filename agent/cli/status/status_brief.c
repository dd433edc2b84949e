/* status_brief.c: one route of `status` as text.
 *
 *   app: in sync, 213 keys, 0.8 s behind
 *     zk://zk1:2181/app -> etcd://etcd1:2379/app
 *
 * Any further line is about something that does not apply to every route.
 */
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/rules/advice/store_label.h"
#include "conf/suggest.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

#define DAY_MS (24ULL * 3600 * 1000)

static const json_t *overview_of(const struct status_brief *b)
{
	return json_object_get(b->route, "overview");
}

static bool is_state(const struct status_brief *b, const char *state)
{
	return strcmp(word(overview_of(b), "state"), state) == 0;
}

/* The route that does the copying. */
static const json_t *active_of(const struct status_brief *b)
{
	return b->reverse != NULL ? b->reverse : b->route;
}

static uint64_t count_differences(const json_t *verify)
{
	return number(verify, "missing") + number(verify, "extra") +
	       number(verify, "changed");
}

/* Has the last verification ended, and found nothing worth a line? */
static bool is_verified(const json_t *r)
{
	const json_t *v = json_object_get(r, "verify");
	uint64_t unequal = count_differences(v) + number(r, "left_out") +
			   number(r, "left_alone") + number(r, "yielded") +
			   number(r, "quarantine");

	return number(v, "ended_ms") != 0 && unequal == 0 &&
	       status_awaited_verify(v) == NULL;
}

/* ---- parts of a line ---- */

/* "03:24:13 UTC", with the date unless it is today. */
static void print_time(struct out *o, const struct status_brief *b,
		       const char *before, uint64_t ms)
{
	char when[TIME_TEXT_MAX];
	int date = (int)strcspn(time_text(ms, when), "T");

	if (ms == 0 || when[date] == '\0') {
		return;
	}
	out_text(o, "%s", before);
	if (ms / DAY_MS != b->now_ms / DAY_MS) {
		out_text(o, "%.*s ", date, when);
	}
	out_text(o, "%.8s UTC", when + date + 1);
}

static void print_keys(struct out *o, uint64_t n)
{
	char keys[SUMMARY_MAX];

	out_text(o, "%s", summary_count(keys, sizeof keys, n, "key", "keys"));
}

static void print_keys_and_lag(struct out *o, const struct status_brief *b)
{
	const json_t *r = active_of(b);
	char lag[DURATION_TEXT_MAX];

	print_keys(o, number(r, "keys"));
	out_text(o, ", %s behind",
		 duration_about(lag, sizeof lag, number(r, "lag_ms")));
	if (is_verified(r) &&
	    !json_flag_of(json_object_get(r, "verify"), "outdated")) {
		print_time(o, b,
			   number(r, "foreign") == 0 ? ", verified equal at "
						     : ", verified at ",
			   number(json_object_get(r, "verify"), "ended_ms"));
	}
}

/* Names a store by its first server, if that tells it from the other one. */
static void print_store(struct out *o, const char *uri, const char *other)
{
	char *label = store_label(uri, other);

	print_blanked(o, label);
	kv_free(label);
}

/* Continues the word "switched". */
static void print_switch(struct out *o, const struct status_brief *b)
{
	const json_t *primary = json_object_get(b->route, "primary");
	bool to_source = strcmp(word(primary, "side"), "source") == 0;
	const char *new_store = word(b->route, to_source ? "source" : "target");
	const char *old_store = word(b->route, to_source ? "target" : "source");

	if (json_is_object(primary)) {
		out_text(o, " to ");
		print_store(o, new_store, old_store);
		print_time(o, b, " at ", number(primary, "since_ms"));
	}
	if (strcmp(word(primary, "way_back"), "finished") == 0) {
		out_text(o, "; the switch is final, and nothing is mirrored");
	} else if (b->reverse != NULL && is_state(b, "switched")) {
		out_text(o, "; changes are copied back to ");
		print_store(o, old_store, new_store);
		out_text(o, " (");
		print_keys_and_lag(o, b);
		out_text(o, ")");
	} else if (b->reverse != NULL) {
		out_text(o, "; the reverse route is %s",
			 word(b->reverse, "name"));
	} else if (is_state(b, "switched")) {
		out_text(o, "; nothing is mirrored");
	}
}

/* ---- the first line ---- */

static void print_state(struct out *o, const struct status_brief *b)
{
	const json_t *r = active_of(b);
	uint64_t since_ms = number(overview_of(b), "since_ms");
	char lasted[DURATION_TEXT_MAX];

	if (is_state(b, "in_sync")) {
		out_text(o, "in sync, ");
		print_keys_and_lag(o, b);
	} else if (is_state(b, "switched")) {
		out_text(o, "switched");
		print_switch(o, b);
	} else if (is_state(b, "retrying") && since_ms != 0) {
		out_text(
		    o, "retrying for %s",
		    duration_about(lasted, sizeof lasted,
				   b->now_ms - KV_MIN(since_ms, b->now_ms)));
	} else if (is_state(b, "paused")) {
		out_text(o, "paused");
		print_time(o, b, " since ", since_ms);
		print_time(o, b, ", until ",
			   number(json_object_get(r, "paused"), "until_ms"));
	} else if (is_state(b, "done")) {
		out_text(o, "done, ");
		print_keys(o, number(r, "keys"));
		print_time(o, b, ", as of ", number(r, "updated_ms"));
	} else if (is_state(b, "removed")) {
		out_text(o, "no longer configured");
	} else if (is_state(b, "needs_you")) {
		out_text(o, "needs you");
	} else {
		out_text(o, "%s", word(overview_of(b), "state"));
	}
}

void status_print_headline(struct out *o, const struct status_brief *b)
{
	const json_t *warnings = json_object_get(overview_of(b), "warnings");
	const char *reason = text(overview_of(b), "reason");
	size_t n = json_array_size(warnings);

	out_text(o, "%s: ", word(b->route, "name"));
	print_state(o, b);
	if (reason != NULL) {
		out_text(o, ": ");
		print_blanked(o, reason);
	} else if (n > 0) {
		out_text(o, ", with %zu %s", n,
			 plural(n, "warning", "warnings"));
	}
	out_text(o, "\n");
	for (size_t i = 0; i < n; i++) {
		out_text(o, "  Warning: ");
		print_blanked(o,
			      json_string_value(json_array_get(warnings, i)));
		out_text(o, "\n");
	}
}

/* ---- the lines below it ---- */

/* The arrow shows the direction in which changes are copied. */
static void print_stores(struct out *o, const json_t *r)
{
	if (is_phase(r, "CUT")) {
		print_line(o, "  ", "Primary", json_object_get(r, "primary"),
			   "store");
	} else if (text(r, "source") != NULL) {
		out_text(o, "  ");
		print_blanked(o, word(r, "source"));
		out_text(o, " -> ");
		print_blanked(o, word(r, "target"));
		out_text(o, "\n");
	}
}

static void print_leader(struct out *o, const json_t *r)
{
	if (!is_standby(r)) {
		return;
	}
	out_text(o, "  This agent is a standby; the leader is ");
	print_blanked(o, leader_of(r));
	out_text(o, ".\n");
}

static bool is_in_target_outage(const json_t *r)
{
	const json_t *outage = json_object_get(r, "outage");

	return strcmp(word(outage, "side"), "target") == 0 &&
	       number(outage, "ended_ms") == 0;
}

static bool is_behind(const struct status_brief *b)
{
	if (is_state(b, "copying")) {
		return is_phase(active_of(b), "FOLLOWING");
	}
	return is_state(b, "needs_you") || is_state(b, "retrying") ||
	       is_state(b, "paused");
}

static void print_old_store(struct out *o, const json_t *r)
{
	const json_t *answers =
	    json_object_get(json_object_get(r, "primary"), "old_store_answers");
	const json_t *old = json_object_get(r, "old_store");

	if (awaits_rejoin(r) && json_is_boolean(answers)) {
		out_text(o, "  The old store %s.\n",
			 json_is_true(answers) ? "answers" : "is down");
	}
	if (has_changed_old_store(r)) {
		out_text(o, "  The new store lacks these changes. Find the "
			    "application, and move it there.\n");
		status_print_old_keys(o, old);
	}
	if (number(old, "overwritten") > 0) {
		out_text(
		    o,
		    "  The reverse route has saved and overwritten %" PRIu64
		    " of them.\n",
		    number(old, "overwritten"));
	}
}

/* What the target is worth while the route is in trouble. */
static void print_target(struct out *o, const struct status_brief *b)
{
	const json_t *r = active_of(b);
	uint64_t lag_ms = number(r, "lag_ms");
	bool is_held = text(r, "hold") != NULL;
	bool is_in_doubt = json_is_object(json_object_get(r, "doubt"));
	/* A standby, or a file without an agent, gives the lag as of now. */
	uint64_t taken_ms = is_phase(r, "STOPPED") || is_standby(r)
				? b->now_ms
				: number(r, "updated_ms");

	/* A target that fails may have lost its keys. */
	if (is_phase(r, "CUT") || number(r, "keys") == 0 ||
	    strcmp(word(r, "error_side"), "target") == 0 ||
	    is_in_target_outage(r) ||
	    count_differences(json_object_get(r, "verify")) > 0) {
		return;
	}
	out_text(o, "  The target %s ", is_held ? "still has" : "has");
	print_keys(o, number(r, "keys"));
	if (!is_held && !json_flag_of(r, "seeded")) {
		out_text(o, ", but the full copy has not finished");
	} else if (lag_ms > 0 && (!is_held || is_in_doubt)) {
		print_time(o, b, ", as of ",
			   taken_ms - KV_MIN(lag_ms, taken_ms));
	}
	out_text(o, ".\n");
}

/* Ends a line with the arguments that show a list of `r`. */
static void print_list_option(struct out *o, const struct status_brief *b,
			      const json_t *r, const char *list)
{
	if (r == b->reverse) {
		out_text(o, " (status %s --list %s)\n",
			 LONG_ROUTE_WORD(word(r, "name")), list);
	} else {
		out_text(o, " (--list %s)\n", list);
	}
}

static void print_lists(struct out *o, const struct status_brief *b,
			const json_t *r)
{
	uint64_t saved = status_saved_values(r);
	bool has_verified = json_is_object(json_object_get(r, "verify"));
	char count[SUMMARY_MAX];

	if (number(r, "quarantine") > 0 && !is_phase(r, "CUT")) {
		out_text(o, "  ");
		print_keys(o, number(r, "quarantine"));
		out_text(o, " could not be copied");
		print_list_option(o, b, r, "quarantine");
	}
	if (number(r, "foreign") > 0 && (has_verified || b->is_verbose) &&
	    !is_phase(r, "CUT")) {
		out_text(o, "  %s only at the target",
			 summary_count(count, sizeof count,
				       number(r, "foreign"), "key exists",
				       "keys exist"));
		print_list_option(o, b, r, "foreign");
	}
	if (saved > 0) {
		out_text(o, "  %s saved",
			 summary_count(count, sizeof count, saved,
				       "old value is", "old values are"));
		print_list_option(o, b, r, "replaced");
	}
	if (b->is_verbose) {
		status_print_replaced(o, r);
	} else {
		status_print_rollback(o, r);
	}
}

static void print_work(struct out *o, const struct status_brief *b,
		       const json_t *r)
{
	const json_t *command = json_object_get(r, "command");
	const json_t *progress = json_object_get(r, "progress");

	if (strcmp(word(command, "name"), "cutover") == 0) {
		status_print_cutover(o, r);
	} else {
		print_line(o, "  ", "In progress", command, "name");
	}
	if (is_phase(r, "CUT")) {
		print_old_store(o, r);
		return;
	}
	status_print_progress(o, progress);
	if (json_is_object(progress) || b->is_verbose) {
		status_print_limits(o, r);
	}
	if (!is_verified(r) || b->is_verbose) {
		status_print_verify(o, r);
	}
}

static void print_repairs(struct out *o, const struct status_brief *b,
			  const json_t *r)
{
	const json_t *repaired =
	    json_object_get(json_object_get(r, "verify"), "repaired");

	if (b->now_ms < number(repaired, "time_ms") + DAY_MS || b->is_verbose) {
		status_print_repairs(o, r);
	}
}

/* This is no advice, because the route may stay as it is. */
static void print_switch_back(struct out *o, const struct status_brief *b)
{
	if (b->reverse != NULL && is_state(b, "switched")) {
		out_text(o,
			 "  To switch back: kvmirror cutover %s --back%s\n"
			 "    with " FREEZE_ADVICE "\n",
			 LONG_ROUTE_WORD(word(b->route, "name")),
			 suggest_switch_options());
	}
}

void status_print_explanation(struct out *o, const struct status_brief *b)
{
	const json_t *routes[] = {b->route, b->reverse};

	if (is_phase(b->route, "CUT") && !is_state(b, "switched")) {
		out_text(o, "  Switched");
		print_switch(o, b);
		out_text(o, ".\n");
	}
	print_stores(o, active_of(b));
	print_leader(o, active_of(b));
	if (is_behind(b) && !has_changed_old_store(b->route)) {
		print_target(o, b);
	}
	for (size_t i = 0; i < KV_COUNT(routes) && routes[i] != NULL; i++) {
		if (b->is_verbose) {
			status_print_details(o, routes[i]);
		}
		print_work(o, b, routes[i]);
		print_repairs(o, b, routes[i]);
		print_lists(o, b, routes[i]);
		status_print_advice(o, json_object_get(routes[i], "advice"));
	}
	print_switch_back(o, b);
}
