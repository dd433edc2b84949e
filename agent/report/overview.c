/* overview.c: decides the state in which people see a route. */
#include "agent/report/overview.h"

#include "agent/route/health.h"

enum shown_state {
	COPYING,
	IN_SYNC,
	RETRYING,
	PAUSED,
	SWITCHED,
	NEEDS_YOU,
	DONE,
	REMOVED
};

static const char *const state_names[] = {
    [COPYING] = "copying", [IN_SYNC] = "in_sync",   [RETRYING] = "retrying",
    [PAUSED] = "paused",   [SWITCHED] = "switched", [NEEDS_YOU] = "needs_you",
    [DONE] = "done",	   [REMOVED] = "removed"};

/* ---- the members of a status ---- */

static const char *text_in(const json_t *r, const char *part, const char *name)
{
	return json_text_of(json_object_get(r, part), name);
}

static uint64_t since_of(const json_t *r, const char *part)
{
	return json_number_of(json_object_get(r, part), "since_ms");
}

/* At a standby, the leader's phase counts. */
static bool has_phase(const json_t *r, const char *phase)
{
	const char *leaders = text_in(r, "ha", "phase");

	return strcmp(leaders[0] != '\0' ? leaders : json_text_of(r, "phase"),
		      phase) == 0;
}

static bool has_health(const json_t *r, enum health_level level)
{
	return strcmp(text_in(r, "health", "level"),
		      health_level_name(level)) == 0;
}

static bool is_paused(const json_t *r)
{
	return has_phase(r, "PAUSED") ||
	       json_is_object(json_object_get(r, "paused"));
}

static bool is_stopping(const json_t *r)
{
	return has_phase(r, "DRAINING") || has_phase(r, "CLOSED") ||
	       has_phase(r, "DONE");
}

static bool is_in_outage(const json_t *r)
{
	return since_of(r, "outage") != 0 &&
	       json_number_of(json_object_get(r, "outage"), "ended_ms") == 0;
}

static bool is_first_copy(const json_t *r)
{
	return !json_flag_of(r, "seeded") &&
	       json_number_of(json_object_get(r, "counters"), "reconciles") ==
		   0;
}

static bool should_run_back(const json_t *r)
{
	return has_phase(r, "CUT") &&
	       strcmp(text_in(r, "primary", "way_back"), "running") == 0 &&
	       strcmp(text_in(r, "primary", "side"), "target") == 0;
}

/* ---- texts ---- */

static bool is_source_wiped(const json_t *r)
{
	const json_t *doubt = json_object_get(r, "doubt");
	uint64_t keys = json_number_of(r, "keys");

	return strcmp(json_text_of(doubt, "cause"), "rollback") == 0 &&
	       keys > 0 && json_number_of(doubt, "overwrites") == 0 &&
	       json_number_of(doubt, "deletes") == keys;
}

static const char *held_text(const json_t *r)
{
	const char *held = json_text_of(r, "held");

	if (held[0] != '\0' && is_source_wiped(r)) {
		return "the source has lost all mirrored keys";
	}
	return held;
}

/* After a failover, only the advice names the store that is primary. */
static const char *health_text(const json_t *r)
{
	const char *summary = text_in(r, "advice", "summary");
	const char *reason = text_in(r, "health", "reason");

	if (strcmp(text_in(r, "primary", "way_back"), "waiting") == 0 &&
	    summary[0] != '\0') {
		return summary;
	}
	return strcmp(reason, json_text_of(r, "held")) == 0 ? held_text(r)
							    : reason;
}

/* ---- the state ---- */

static enum shown_state state_of(const json_t *r)
{
	if (has_phase(r, "UNCONFIGURED")) {
		return REMOVED;
	}
	if (has_health(r, HEALTH_NEEDS_PERSON)) {
		return NEEDS_YOU;
	}
	if (has_phase(r, "CUT")) {
		return SWITCHED;
	}
	if (json_flag_of(r, "done")) {
		return DONE;
	}
	if (is_paused(r) || is_stopping(r)) {
		return PAUSED;
	}
	if (has_phase(r, "BACKOFF") || is_in_outage(r) ||
	    json_number_of(r, "refused") > 0) {
		return RETRYING;
	}
	if (has_phase(r, "FOLLOWING") &&
	    json_number_of(r, "lag_ms") <= HEALTH_BEHIND_MS) {
		return IN_SYNC;
	}
	return COPYING;
}

static uint64_t state_since_ms(const json_t *r, enum shown_state state)
{
	if (state == NEEDS_YOU || state == RETRYING) {
		return since_of(r, "health");
	}
	if (state == PAUSED) {
		return since_of(r, "paused");
	}
	return json_number_of(r, "phase_since_ms");
}

static const char *copying_reason(const json_t *r)
{
	if (has_phase(r, "FOLLOWING")) {
		return health_text(r);
	}
	if (json_text_of(r, "error")[0] != '\0') {
		return json_text_of(r, "error"); /* what the route waits for */
	}
	if (is_first_copy(r)) {
		return health_text(r);
	}
	return has_phase(r, "RECONCILING") ? "comparing all keys"
					   : "checking both stores";
}

/* "": the state needs no explanation. */
static const char *reason_of(const json_t *r, enum shown_state state)
{
	if (state == NEEDS_YOU || state == RETRYING) {
		return health_text(r);
	}
	if (state == COPYING) {
		return copying_reason(r);
	}
	if (state == PAUSED && is_stopping(r)) {
		return "the route is stopping";
	}
	return "";
}

/* ---- warnings ---- */

static bool has_said(const json_t *overview, const char *text)
{
	const json_t *warning;
	size_t i;

	json_array_foreach(json_object_get(overview, "warnings"), i, warning)
	{
		if (strstr(json_string_value(warning), text) != NULL) {
			return true;
		}
	}
	return strstr(json_text_of(overview, "reason"), text) != NULL;
}

/* Adds a warning, unless `text` is empty or would be repeated. */
static void add_warning(json_t *overview, const char *label, const char *text)
{
	if (!has_said(overview, text)) {
		json_array_append_new(json_object_get(overview, "warnings"),
				      json_sprintf("%s%s", label, text));
	}
}

static void add_dropped_warning(json_t *overview, const json_t *r,
				const char *label)
{
	add_warning(overview, label, json_text_of(r, "attrs_dropped_reason"));
}

static void add_agent_warnings(json_t *overview, const json_t *ha)
{
	const json_t *entry;
	size_t i;

	add_warning(overview, "these figures may be out of date: ",
		    json_text_of(ha, "error"));
	add_warning(overview, "", json_text_of(ha, "unfit"));
	json_array_foreach(json_object_get(ha, "differences"), i, entry)
	{
		char *text = kv_asprintf("agent %s differs in the route's %s",
					 json_text_of(entry, "agent"),
					 json_text_of(entry, "in"));

		add_warning(overview, "", text);
		kv_free(text);
	}
}

static void add_switch_warnings(json_t *overview, const json_t *r)
{
	const char *unmarked = text_in(r, "primary", "unmarked");

	add_warning(overview,
		    "only the state file records the switch: ", unmarked);
	if (unmarked[0] != '\0' && has_phase(r, "CUT")) {
		add_warning(overview, "",
			    "in case that file is lost, keep `cut: yes` in the "
			    "route's configuration");
	}
}

static void add_warnings(json_t *overview, const json_t *r, const char *label)
{
	static const char *const members[] = {
	    "error", "no_keys_reason", "left_out_reason", "space_reason"};
	const char *health = health_text(r);

	if (strcmp(health, HEALTH_PAUSED) != 0) {
		add_warning(overview, label, health);
	}
	add_agent_warnings(overview, json_object_get(r, "ha"));
	add_switch_warnings(overview, r);
	if (has_phase(r, "CUT")) {
		return; /* the rest dates from before the switch */
	}
	if (is_paused(r) &&
	    strcmp(json_text_of(overview, "state"), state_names[PAUSED]) != 0) {
		add_warning(overview, label, HEALTH_PAUSED);
	}
	add_warning(overview, label, held_text(r));
	for (size_t i = 0; i < KV_COUNT(members); i++) {
		add_warning(overview, label, json_text_of(r, members[i]));
	}
	add_dropped_warning(overview, r, label);
}

/* ---- the member ---- */

/* Takes the state from `r`. `label` goes before its reason. */
static void set_state(json_t *overview, const json_t *r, const char *label)
{
	enum shown_state state = state_of(r);
	uint64_t since_ms = state_since_ms(r, state);
	const char *reason = reason_of(r, state);

	json_add_text(overview, "state", state_names[state]);
	json_object_set_new(overview, "since_ms",
			    since_ms == 0 ? json_null()
					  : json_integer((json_int_t)since_ms));
	json_object_set_new(overview, "reason",
			    reason[0] == '\0'
				? json_null()
				: json_sprintf("%s%s", label, reason));
}

static const char *level_of(const json_t *overview, const json_t *r)
{
	enum shown_state state = state_of(r);

	if (state == NEEDS_YOU) {
		return "needs_you";
	}
	if (state == PAUSED || state == RETRYING ||
	    has_health(r, HEALTH_DEGRADED) ||
	    json_array_size(json_object_get(overview, "warnings")) > 0) {
		return "warning";
	}
	return "fine";
}

/* A switched route is only as well as its reverse route. */
static void add_reverse(json_t *overview, const json_t *route,
			const json_t *reverse)
{
	const char *name = json_text_of(reverse, "name");
	char *label = kv_asprintf("reverse route %s: ", name);
	bool is_switched = state_of(route) == SWITCHED;

	json_add_text(overview, "reverse", name);
	if (is_switched && state_of(reverse) != IN_SYNC) {
		set_state(overview, reverse, label);
	}
	add_warnings(overview, reverse, label);
	/* A standby leaves that check to the leader. */
	if (strcmp(text_in(reverse, "ha", "role"), "standby") != 0) {
		add_warning(overview,
			    "the old store could not be checked for changes: ",
			    text_in(route, "old_store", "unchecked"));
	}
	if (is_switched) {
		json_add_text(overview, "level", level_of(overview, reverse));
	}
	kv_free(label);
}

char *overview_reverse_name(const json_t *route)
{
	if (!should_run_back(route)) {
		return NULL;
	}
	return kv_asprintf("%s-back", json_text_of(route, "name"));
}

void overview_add(json_t *route, const json_t *reverse)
{
	json_t *overview = json_add_object(route, "overview");
	bool runs_back = reverse != NULL && state_of(reverse) != REMOVED;

	set_state(overview, route, "");
	(void)json_add_array(overview, "warnings");
	json_add_text(overview, "reverse", NULL);
	if (state_of(route) != REMOVED) {
		add_warnings(overview, route, "");
	}
	if (should_run_back(route) && !runs_back) {
		add_warning(overview, "", "the reverse route is not running");
	}
	json_add_text(overview, "level", level_of(overview, route));
	if (runs_back) {
		add_reverse(overview, route, reverse);
	}
}

void overview_add_all(const json_t *routes)
{
	json_t *by_name = json_object(), *route;
	size_t i;

	json_array_foreach(routes, i, route)
	{
		json_object_set(by_name, json_text_of(route, "name"), route);
	}
	json_array_foreach(routes, i, route)
	{
		char *name = overview_reverse_name(route);

		overview_add(route, name == NULL
					? NULL
					: json_object_get(by_name, name));
		kv_free(name);
	}
	json_decref(by_name);
}

void overview_add_problem(json_t *route, bool needs_person, const char *text)
{
	json_t *overview = json_object_get(route, "overview");

	if (state_of(route) == REMOVED) {
		return;
	}
	if (needs_person &&
	    strcmp(json_text_of(overview, "level"), "needs_you") != 0) {
		json_add_text(overview, "state", state_names[NEEDS_YOU]);
		json_add_text(overview, "level", "needs_you");
		json_add_text(overview, "since_ms", NULL);
		json_add_text(overview, "reason", text);
		return;
	}
	add_warning(overview, "", text);
	if (strcmp(json_text_of(overview, "level"), "fine") == 0) {
		json_add_text(overview, "level", "warning");
	}
}
