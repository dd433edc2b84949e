/* status_text.c: a route of `kvmirror status` as text. The same object is the
 * result with --json. */
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/context/text/size_text.h"
#include "conf/suggest.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

void status_print_left_out(struct out *o, const json_t *r)
{
	print_line(o, "  ", "warning", r, "left_out_reason");
}

static void print_counts(struct out *o, const json_t *r)
{
	const json_t *c = json_object_get(r, "counters");

	out_text(o,
		 "  keys %" PRIu64 ", conflicts %" PRIu64
		 ", quarantine %" PRIu64 ", foreign %" PRIu64 "\n",
		 number(r, "keys"), number(r, "conflicts"),
		 number(r, "quarantine"), number(r, "foreign"));
	if (number(r, "leased") > 0) {
		out_text(o, "  leased %" PRIu64 "\n", number(r, "leased"));
	}
	out_text(o,
		 "  puts %" PRIu64 ", deletes %" PRIu64 ", adopted %" PRIu64
		 ", repaired %" PRIu64 "\n",
		 number(c, "puts"), number(c, "deletes"), number(c, "adopted"),
		 number(c, "repaired"));
	print_line(o, "  ", "warning", r, "attrs_dropped_reason");
	status_print_left_out(o, r);
	print_line(o, "  ", "warning", r, "no_keys_reason");
	print_line(o, "  ", "warning", r, "space_reason");
	if (number(r, "held_keys") > 0) {
		out_text(o, "  pending deletes %" PRIu64 "\n",
			 number(r, "held_keys"));
	}
}

void status_print_progress(struct out *o, const json_t *p)
{
	struct copy_progress copy = {.keys = number(p, "keys"),
				     .bytes = number(p, "bytes"),
				     .total = number(p, "total"),
				     .keys_per_s = number(p, "keys_per_s"),
				     .left_s = number(p, "left_s")};
	char line[SUMMARY_MAX];

	if (json_is_object(p)) {
		summary_progress(&copy, line, sizeof(line));
		out_text(o, "  copying: %s\n", line);
	}
}

/* The line to type when keys cannot be carried. */
static void print_quarantine(struct out *o, const json_t *r)
{
	if (number(r, "quarantine") == 0 || is_phase(r, "UNCONFIGURED")) {
		return;
	}
	out_text(o,
		 "  to see the keys in quarantine: kvmirror status %s --list "
		 "quarantine%s\n",
		 LONG_ROUTE_WORD(word(r, "name")), suggest_options());
}

/* What the old store of a failover is doing. */
static const char *old_store_state(const json_t *r)
{
	const json_t *answers =
	    json_object_get(json_object_get(r, "primary"), "old_store_answers");

	if (strcmp(word(json_object_get(r, "command"), "name"), "rejoin") ==
	    0) {
		return "is rejoining: keep applications away from it";
	}
	if (json_is_boolean(answers)) {
		return json_is_true(answers) ? "is back" : "is down";
	}
	return "has not been checked";
}

#define OLD_KEYS_MAX 5

void status_print_old_keys(struct out *o, const json_t *old)
{
	const json_t *keys = json_object_get(old, "keys");
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < json_array_size(keys) && i < OLD_KEYS_MAX; i++) {
		const json_t *entry = json_array_get(keys, i);

		out_text(o, "    %s ", word(entry, "kind"));
		out_key(o, json_get_key(entry, "key", &arena));
		out_text(o, "\n");
	}
	arena_free(&arena);
}

/* What other clients have changed at the old store since a cutover. */
static void print_old_store(struct out *o, const json_t *old)
{
	char count[SUMMARY_MAX];

	if (number(old, "changed") > 0) {
		out_text(o,
			 "  warning: other clients have changed %s at the old "
			 "store since the cutover\n",
			 summary_count(count, sizeof count,
				       number(old, "changed"), "key", "keys"));
	}
	status_print_old_keys(o, old);
	if (number(old, "overwritten") > 0) {
		out_text(o,
			 "  the reverse route has overwritten %" PRIu64
			 " of them\n",
			 number(old, "overwritten"));
	}
	print_line(o, "  ", "the old store could not be checked for changes",
		   old, "unchecked");
}

/* A cutover may have outlived the command that started it. */
void status_print_cutover(struct out *o, const json_t *r)
{
	const json_t *command = json_object_get(r, "command");
	char when[TIME_TEXT_MAX];

	if (strcmp(word(command, "name"), "cutover") != 0) {
		return;
	}
	out_text(o, "  a cutover is in progress since %s",
		 time_text(number(command, "since_ms"), when));
	if (text(command, "agent") != NULL) {
		out_text(o, " at agent %s; to cancel it, run there: ",
			 text(command, "agent"));
	} else {
		out_text(o, "; to cancel it: ");
	}
	out_text(o, "kvmirror ctl cancel %s%s\n",
		 LONG_ROUTE_WORD(word(r, "name")), suggest_options());
}

/* Which store is primary, if the route has ever switched. */
static void print_primary(struct out *o, const json_t *r)
{
	const json_t *p = json_object_get(r, "primary");
	char when[TIME_TEXT_MAX];

	if (json_is_object(p)) {
		out_text(o, "  primary: the %s, since %s\n", word(p, "side"),
			 time_text(number(p, "since_ms"), when));
	}
	if (awaits_rejoin(r)) {
		if (!is_stopped_by_edit(r)) {
			out_text(o, "  the route has failed over: nothing is "
				    "mirrored\n");
			out_text(o, "  the old store %s\n", old_store_state(r));
		}
		status_print_advice(o, json_object_get(r, "advice"));
	} else if (is_phase(r, "CUT")) {
		out_text(o, "  the route was cut over and no longer writes\n");
		print_old_store(o, json_object_get(r, "old_store"));
	}
	print_line(o, "  ", "warning: only the state file records the switch",
		   p, "unmarked");
	if (text(p, "unmarked") != NULL && is_phase(r, "CUT")) {
		out_text(o, "  in case that file is lost, keep `cut: yes` in "
			    "the route's configuration\n");
	}
}

const char *status_shown_phase(const json_t *r)
{
	return json_flag_of(r, "done") ? "DONE" : word(r, "phase");
}

void status_print_phase(struct out *o, const json_t *r)
{
	uint64_t until = strcmp(word(r, "phase"), "PAUSED") == 0
			     ? number(json_object_get(r, "paused"), "until_ms")
			     : 0;
	char when[TIME_TEXT_MAX];

	if (is_phase(r, "CUT")) {
		out_text(o, "%s: CUT since %s\n", word(r, "name"),
			 time_text(number(r, "phase_since_ms"), when));
		return;
	}
	out_text(o, "%s: %s%s%s\n", word(r, "name"), status_shown_phase(r),
		 until == 0 ? "" : " until ",
		 until == 0 ? "" : time_text(until, when));
}

/* A pause that the phase does not show, as no agent runs with the file, or a
 * standby does. */
static void print_pause(struct out *o, const json_t *r)
{
	const json_t *paused = json_object_get(r, "paused");
	uint64_t until = number(paused, "until_ms");
	char when[TIME_TEXT_MAX];

	if (!json_is_object(paused) ||
	    strcmp(word(r, "phase"), "PAUSED") == 0) {
		return;
	}
	out_text(o, "  paused since %s, even across restarts",
		 time_text(number(paused, "since_ms"), when));
	if (until != 0) {
		out_text(o, ", until %s", time_text(until, when));
	}
	out_text(o, "\n");
}

const json_t *status_awaited_verify(const json_t *verify)
{
	const json_t *running = json_object_get(verify, "running");
	bool is_regular = strcmp(word(running, "kind"), "regular") == 0;

	return json_is_object(running) && !is_regular ? running : NULL;
}

void status_print_repairs(struct out *o, const json_t *r)
{
	const json_t *repaired =
	    json_object_get(json_object_get(r, "verify"), "repaired");
	char when[TIME_TEXT_MAX], keys[SUMMARY_MAX];

	if (!json_is_object(repaired)) {
		return;
	}
	out_text(o, "  verify: repaired %s at %s",
		 summary_count(keys, sizeof keys, number(repaired, "keys"),
			       "key", "keys"),
		 time_text(number(repaired, "time_ms"), when));
	if (number(repaired, "times") > 1) {
		out_text(
		    o,
		    ", and %" PRIu64 " %s before; does another client "
		    "write to the target?",
		    number(repaired, "times") - 1,
		    plural(number(repaired, "times") - 1, "time", "times"));
	}
	out_text(o, "\n");
}

static void print_verify_progress(struct out *o, const json_t *running)
{
	uint64_t compared = number(running, "keys");
	uint64_t total = number(running, "total");
	char keys[SUMMARY_MAX];

	out_text(o, "%s, ",
		 json_flag_of(running, "awaits_turn") ? "waiting for its turn"
						      : "running");
	if (compared == 0) {
		out_text(o, "no result yet");
		return;
	}
	out_text(o, "%s",
		 summary_count(keys, sizeof keys, compared, "key", "keys"));
	if (total > 0) {
		out_text(o, " of about %" PRIu64, total);
	}
	out_text(o, " compared so far");
}

/* What verify has found, and how far it is. Keys whose own value the target
 * keeps, because of `conflict` or `drift`, do not count as differences. */
void status_print_verify(struct out *o, const json_t *r)
{
	const json_t *v = json_object_get(r, "verify");
	uint64_t yielded = number(r, "yielded");
	const json_t *running = status_awaited_verify(v), *entry;
	uint64_t differ =
	    number(v, "missing") + number(v, "extra") + number(v, "changed");
	uint64_t left_out = number(r, "left_out");
	uint64_t left_alone = number(r, "left_alone");
	char when[TIME_TEXT_MAX], keys[SUMMARY_MAX];
	size_t i;

	if (running == NULL && number(v, "ended_ms") + differ == 0) {
		return;
	}
	out_text(o, "  verify: ");
	if (json_is_object(running)) {
		print_verify_progress(o, running);
		if (differ == 0 && number(v, "ended_ms") == 0) {
			out_text(o, "\n");
			return;
		}
		out_text(o, "; ");
	}
	if (number(v, "ended_ms") != 0) {
		out_text(o, "%s%s compared as of %s%s, ",
			 json_is_object(running) ? "previous run: " : "",
			 summary_count(keys, sizeof keys, number(v, "keys"),
				       "key", "keys"),
			 time_text(number(v, "ended_ms"), when),
			 differ == 0 && json_flag_of(v, "outdated")
			     ? " (outdated)"
			     : "");
	}
	if (left_out > 0) {
		out_text(o, "%" PRIu64 " left out by the source's URI, ",
			 left_out);
	}
	if (left_alone > 0) {
		out_text(o, "%" PRIu64 " left unequal at the cutover, ",
			 left_alone);
	}
	if (differ == 0) {
		out_text(o, "no %sdifferences",
			 left_out + left_alone > 0 ? "other " : "");
		if (yielded > 0) {
			out_text(o, " except for %s that the target keeps",
				 summary_count(keys, sizeof keys, yielded,
					       "key", "keys"));
		}
		out_text(o, "\n");
		return;
	}
	out_text(o,
		 "%" PRIu64 " missing, %" PRIu64 " extra, %" PRIu64
		 " changed at the target\n",
		 number(v, "missing"), number(v, "extra"),
		 number(v, "changed"));
	json_array_foreach(json_object_get(v, "first"), i, entry)
	{
		out_text(o, "    %s ", word(entry, "kind"));
		print_key_of(o, entry);
		out_text(o, "\n");
	}
	if (differ > i) {
		out_text(o, "    and %" PRIu64 " more: --list differences\n",
			 differ - i);
	}
}

void status_print_limits(struct out *o, const json_t *r)
{
	const json_t *limits = json_object_get(r, "limits");
	uint64_t writes = number(limits, "max_writes");
	uint64_t bytes = number(limits, "max_bytes");
	char text[SUMMARY_MAX];

	if (writes == 0 && bytes == 0) {
		return;
	}
	out_text(o, "  limits per second: ");
	if (writes > 0) {
		out_text(
		    o, "%s%s",
		    summary_count(text, sizeof text, writes, "key", "keys"),
		    bytes > 0 ? ", " : "");
	}
	if (bytes > 0) {
		out_text(o, "%s", size_text(text, sizeof text, bytes));
	}
	out_text(o, "%s\n",
		 strcmp(word(limits, "limit"), "all") == 0
		     ? ""
		     : ", during full comparisons");
}

/* "850 ms", or "2 h 5 min": a lag of a minute and more is for people. */
static const char *lag_text(uint64_t ms, char buf[32])
{
	if (ms < 60000) {
		(void)snprintf(buf, 32, "%" PRIu64 " ms", ms);
	} else {
		(void)duration_about(buf, 32, ms);
	}
	return buf;
}

static void print_stray_servers(struct out *o, const json_t *r)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(r, "stray_servers"), i, entry)
	{
		if (text(entry, "server") != NULL) {
			out_text(o, "  stray server at the %s: %s\n",
				 word(entry, "side"), word(entry, "server"));
		}
	}
}

/* Does the line "held" give the same reason as the health? */
static bool is_explained_by_hold(const json_t *r, const json_t *health)
{
	return text(r, "held") != NULL && !is_phase(r, "CUT") &&
	       strcmp(word(r, "held"), word(health, "reason")) == 0;
}

static void print_health(struct out *o, const json_t *r)
{
	const json_t *h = json_object_get(r, "health");
	char when[TIME_TEXT_MAX], label[64];

	(void)snprintf(label, sizeof label, "%s since %s",
		       strcmp(word(h, "level"), "degraded") == 0
			   ? "degraded"
			   : "needs a person",
		       time_text(number(h, "since_ms"), when));
	if (is_explained_by_hold(r, h)) {
		out_text(o, "  %s: the route is held (see below)\n", label);
	} else {
		print_line(o, "  ", label, h, "reason");
	}
}

static void print_differences(struct out *o, const json_t *r)
{
	const json_t *list =
	    json_object_get(json_object_get(r, "ha"), "differences");

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *entry = json_array_get(list, i);

		out_text(o, "  agent %s differs in the route's %s\n",
			 word(entry, "agent"), word(entry, "in"));
	}
}

/* Unless the health has said it. */
static void print_unfit(struct out *o, const json_t *r)
{
	const json_t *ha = json_object_get(r, "ha");

	if (strcmp(word(ha, "unfit"),
		   word(json_object_get(r, "health"), "reason")) != 0) {
		print_line(o, "  ", "also", ha, "unfit");
	}
}

/* An outage that goes on shows in the health. */
static void print_outage(struct out *o, const json_t *outage)
{
	uint64_t since = number(outage, "since_ms");
	uint64_t ended = number(outage, "ended_ms");
	char when[TIME_TEXT_MAX], lasted[DURATION_TEXT_MAX], label[96];

	if (ended != 0) {
		(void)snprintf(label, sizeof label, "last outage at %s, for %s",
			       time_text(since, when),
			       duration_about(lasted, sizeof lasted,
					      ended - KV_MIN(since, ended)));
		print_line(o, "  ", label, outage, "error");
	}
}

void status_print_leader(struct out *o, const json_t *r)
{
	const json_t *ha = json_object_get(r, "ha");
	const char *leader = text(ha, "leader");

	if (!json_is_object(ha)) {
		return;
	}
	if (strcmp(word(ha, "role"), "leader") == 0) {
		out_text(o, "  leader: this agent (%s)\n", word(ha, "leader"));
	} else if (strcmp(word(r, "phase"), "STANDBY") != 0) {
		out_text(o, "  leader: unknown\n");
	} else {
		out_text(o,
			 "  leader: %s, whose journal shows the route as %s\n",
			 leader == NULL ? "another agent" : leader,
			 text(ha, "phase") == NULL ? "not started"
						   : text(ha, "phase"));
	}
}

/* A source that went back makes the route start over, but a hold leaves the
 * target as it was. */
static bool has_full_copy(const json_t *r)
{
	const json_t *doubt = json_object_get(r, "doubt");

	if (json_object_get(doubt, "target_lacks") != NULL) {
		return false; /* the first copy is in doubt */
	}
	return json_flag_of(r, "seeded") ||
	       strcmp(word(doubt, "cause"), "rollback") == 0;
}

/* A single pass that did not finish has saved none. */
static bool has_lag(const json_t *r)
{
	return number(r, "lag_ms") > 0 || !is_phase(r, "STOPPED");
}

void status_print_route(struct out *o, const json_t *r)
{
	char lag[32];

	status_print_phase(o, r);
	status_print_leader(o, r);
	print_line(o, "  ", "these figures may be out of date",
		   json_object_get(r, "ha"), "error");
	print_health(o, r);
	print_unfit(o, r);
	print_differences(o, r);
	print_stray_servers(o, r);
	print_line(o, "  ", "source", r, "source");
	print_line(o, "  ", "target", r, "target");
	status_print_cutover(o, r);
	print_primary(o, r);
	if (is_phase(r, "CUT")) {
		status_print_replaced(o, r);
		return;
	}
	out_text(o,
		 "  seen %" PRIu64 ", applied %" PRIu64 ", saved %" PRIu64
		 ", lag %s%s\n",
		 number(r, "seen"), number(r, "applied"), number(r, "saved"),
		 has_lag(r) ? lag_text(number(r, "lag_ms"), lag) : "unknown",
		 has_full_copy(r) ? "" : ", full copy not finished");
	print_pause(o, r);
	status_print_limits(o, r);
	status_print_progress(o, json_object_get(r, "progress"));
	print_counts(o, r);
	print_quarantine(o, r);
	status_print_replaced(o, r);
	status_print_verify(o, r);
	status_print_repairs(o, r);
	print_line(o, "  ", "held", r, "held");
	print_line(o, "  ", "last error", r, "error");
	status_print_advice(o, json_object_get(r, "advice"));
	print_outage(o, json_object_get(r, "outage"));
	print_line(o, "  ", "state", r, "state");
}
