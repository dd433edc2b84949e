/* agent_status.c: the status of a running agent, from memory. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/cutover/old_store.h"
#include "agent/cutover/refill/refill.h"
#include "agent/process/ha/fitness.h"
#include "agent/process/ha/leader_progress.h"
#include "agent/report/advice.h"
#include "agent/report/build_info.h"
#include "agent/report/mass_delete.h"
#include "agent/report/overview.h"
#include "agent/report/report_int.h"

#define DIFFERENCES_MAX 16

/* Completes the object of a standby with what its journal has. */
static void add_leader(json_t *route, json_t *saved, bool failing)
{
	static const char *const own[] = {
	    "phase",   "phase_since_ms", "source",	  "target",
	    "primary", "old_store",	 "state",	  "limits",
	    "ha",      "stray_servers",	 "holds_rollback"};
	static const char *const trouble[] = {
	    "health", "lag_ms", "error", "error_side", "error_ms", "outage"};
	json_t *ha = json_object_get(route, "ha");
	json_t *theirs = json_object_get(saved, "ha");

	(void)json_object_set(ha, "error", json_object_get(theirs, "error"));
	if (!failing) {
		(void)json_object_set(ha, "phase",
				      json_object_get(theirs, "phase"));
	}
	for (size_t i = 0; i < KV_COUNT(own); i++) {
		(void)json_object_del(saved, own[i]);
	}
	for (size_t i = 0; failing && i < KV_COUNT(trouble); i++) {
		(void)json_object_del(saved, trouble[i]);
	}
	/* The journal knows nothing of the servers. */
	if (json_array_size(json_object_get(route, "stray_servers")) > 0) {
		(void)json_object_del(saved, "health");
	}
	if (json_is_object(json_object_get(route, "command"))) {
		(void)json_object_del(saved, "command");
	}
	(void)json_object_update_existing(route, saved);
}

/* The journal counts the saved values of all agents. A standby has the files
 * from the times when it led. */
static void add_own_files(json_t *route, struct report_status *s)
{
	const json_t *all = json_object_get(route, "replaced");

	s->route.replaced = (struct state_replaced){
	    .values = json_number_of(all, "values"),
	    .file_ms = json_number_of(all, "file_ms"),
	    .file_values = json_number_of(all, "file_values"),
	    .rollback_ms = json_number_of(all, "rollback_ms"),
	    .rollback_from_ms = json_number_of(all, "rollback_from_ms")};
	s->route.forgotten = json_number_of(all, "forgotten_ms");
	s->route.hold_began_ms = json_number_of(route, "hold_began_ms");
	status_json_replaced(route, s);
}

/* What a standby has found against itself wins over a better health of the
 * leader. */
static void add_own_health(json_t *route, const struct agent_route *r)
{
	struct route_health own = agent_standby_health(r);
	json_t *health = json_object_get(route, "health");
	bool leader_is_worse =
	    strcmp(json_text_of(health, "level"),
		   health_level_name(HEALTH_NEEDS_PERSON)) == 0 &&
	    own.level != HEALTH_NEEDS_PERSON;

	if (own.level == HEALTH_FINE) {
		return;
	}
	json_add_text(json_object_get(route, "ha"), "unfit", own.reason);
	if (!leader_is_worse) {
		json_add_text(health, "level", health_level_name(own.level));
		json_add_text(health, "reason", own.reason);
		json_add_uint(health, "since_ms", own.since_ms);
	}
}

void report_fill_view(const struct agent_route *r, struct report_view *view)
{
	const char *phase = lead_unloaded_phase(agent_lead(r));

	view->is_unloaded = phase != NULL;
	(void)snprintf(view->phase, sizeof view->phase, "%s",
		       phase == NULL ? "" : phase);
	view->bulletin = *lead_bulletin(agent_lead(r));
	leader_progress_result(r, &view->proof);
	view->standby_for_ms = agent_age_ms(r);
	view->may_be_rehearsal = agent_handover_is_forced(r);
}

/* A switch and the old store belong to ROUTE, also while it is ROUTE-back that
 * has a leader. */
static void add_bulletin(struct agent *a, const struct agent_route *r,
			 const struct report_process *p,
			 struct report_status *s)
{
	struct route_status *st = &s->route;
	const struct agent_route *running = agent_find_running(a, st->name);
	const char *name = running == NULL ? "" : agent_conf(running)->name;
	const struct bulletin *b;

	if (json_object_get(p->leaders, name) == NULL || agent_leads(running) ||
	    agent_lead(running) == NULL || agent_is_way_back(a, st->name)) {
		return;
	}
	b = lead_bulletin(agent_lead(running));
	if (bulletin_has_command(b)) {
		st->command = b->command;
		st->command_since_ms = b->command_since_ms;
		s->command_agent = lead_status(agent_lead(running)).leader;
	}
	if (running != r) {
		st->client_changes = b->client_changes;
		st->health = route_health(st, sched_wall(agent_sched(a)));
	}
}

static void add_differences(json_t *route, const struct agent_route *r)
{
	static const char *const kinds[] = {[SEAT_OTHER_SETTINGS] = "settings",
					    [SEAT_OTHER_STORES] = "stores",
					    [SEAT_OTHER_NAME] = "name"};
	json_t *list =
	    json_object_get(json_object_get(route, "ha"), "differences");
	struct seat_peer peers[DIFFERENCES_MAX];
	size_t n = agent_differences(r, peers, KV_COUNT(peers));

	for (size_t i = 0; list != NULL && i < n; i++) {
		json_t *entry = json_object();

		json_add_text(entry, "agent", peers[i].name);
		json_add_text(entry, "in", kinds[peers[i].difference]);
		(void)json_array_append_new(list, entry);
	}
}

json_t *report_route(struct agent *a, const struct agent_route *r,
		     const struct report_process *p)
{
	const struct cutover_status *now =
	    cutover_in_progress(a, agent_conf(r)->name);
	struct agent_switch refill = refill_find(r);
	struct primary_status primary;
	struct route_counts counts;
	json_t *route,
	    *saved = json_object_get(p->leaders, agent_conf(r)->name);
	struct report_status s = {
	    .source = agent_uri(r, AGENT_SOURCE),
	    .target = agent_uri(r, AGENT_TARGET),
	    .stores = bring_back_of(agent_registry(a), agent_conf(r)),
	    .updated_ms = sched_wall(agent_sched(a)),
	    .state = p->state,
	    .limits = agent_conf(r),
	    .old_store = old_store_status(r)};

	agent_status(r, &s.route);
	s.phase = route_phase_name(s.route.phase);
	s.ha.role = agent_role(r);
	s.ha.leader = agent_leader(r);
	s.ha.phase = s.ha.role == AGENT_LEADER ? s.phase : NULL;
	s.primary = agent_primary(r, &primary) ? &primary : NULL;
	add_bulletin(a, r, p, &s);
	if (now != NULL) { /* `ctl cancel` ends this one first */
		s.route.command = cutover_kind_name(now->order.kind);
		s.route.command_since_ms = now->began_ms;
		s.command_agent = NULL;
	} else if (refill.is_announced) {
		s.route.command = refill.command;
		s.route.command_since_ms = refill.since_ms;
	}
	if (s.route.error.text[0] != '\0') {
		agent_counts(r, &counts);
		s.error_ms = counts.error_ms;
	}
	route = status_json(&s);
	if (saved != NULL && s.ha.role == AGENT_STANDBY) {
		add_leader(route, saved, s.route.phase != ROUTE_STANDBY);
		add_own_files(route, &s);
	}
	add_own_health(route, r);
	add_differences(route, r);
	advice_from_agent(route, r);
	mass_delete_advise(route, r, &s.route);
	return route;
}

json_t *report_agent(struct agent *a, const struct report_process *p)
{
	struct agent_route *r = NULL;
	json_t *object = json_object(), *routes;
	char whole[PATH_MAX];

	json_add_text(object, "version", build_version());
	json_add_uint(object, "pid", (uint64_t)getpid());
	json_add_uint(object, "started_ms", p->started_ms);
	json_add_uint(object, "now_ms", sched_wall(agent_sched(a)));
	json_add_text(object, "state", p->state);
	/* For commands that are typed in another directory. */
	json_add_text(object, "state_absolute",
		      p->state == NULL || realpath(p->state, whole) == NULL
			  ? p->state
			  : whole);
	json_add_text(object, "config", p->config);
	json_add_text(object, "config_error", p->config_error);
	routes = json_add_array(object, "routes");
	while ((r = agent_next(a, r)) != NULL) {
		json_array_append_new(routes, report_route(a, r, p));
	}
	overview_add_all(routes);
	return object;
}
