/* agent_status.c: the routes of an agent, and what each of them does. */
#include <stdio.h>

#include "agent/process/agent_int.h"
#include "agent/route/login_hint.h"

#include "agent/context/env.h"
#include "agent/process/ha/fitness.h"

struct agent_route *agent_next(struct agent *a, struct agent_route *r)
{
	struct list *next = r == NULL ? a->routes.next : r->link.next;

	return next == &a->routes
		   ? NULL
		   : kv_container_of(next, struct agent_route, link);
}

struct agent_route *agent_find(struct agent *a, const char *name)
{
	struct list *list = bucket_of(&a->names, slice_str(name));

	for (struct list *l = list->next; l != list; l = l->next) {
		struct agent_route *r =
		    kv_container_of(l, struct agent_route, by_name);

		if (strcmp(r->conf.name, name) == 0) {
			return r;
		}
	}
	return NULL;
}

bool agent_is_barred_by_switch(const struct agent_route *r)
{
	return r->refused || r->at.marks.cut ||
	       r->at.marks.proof == SAMENESS_NEW;
}

bool agent_can_wait_out(int status)
{
	return status != KV_BAD_ARGUMENT &&
	       status != KV_BACKEND_NOT_SUPPORTED &&
	       status != KV_CALL_NOT_SUPPORTED;
}

const struct kv_err *agent_open_error(const struct agent_route *r)
{
	return r->route == NULL && r->error.status != KV_OK ? &r->error : NULL;
}

bool agent_is_stuck(const struct agent_route *r)
{
	return agent_open_error(r) != NULL &&
	       !agent_can_wait_out(r->error.status);
}

enum sameness agent_proof(const struct agent_route *back)
{
	return back->at.marks.proof;
}

void agent_set_proof(struct agent_route *back, enum sameness proof)
{
	back->at.marks.proof = proof;
}

uint64_t agent_age_ms(const struct agent_route *r)
{
	return sched_now(r->agent->p.sched) - r->added_ms;
}

const struct conf_route *agent_conf(const struct agent_route *r)
{
	return &r->conf;
}

/* Corrects the status of a route that has a lead. The route itself knows
 * nothing of the lock, and stays in INIT until this agent has it. */
static void add_lead(const struct agent_route *r, uint64_t wall,
		     struct route_status *out)
{
	struct lead_status lead = lead_status(agent_lead(r));
	uint64_t since = KV_MIN(lead.error_since_ms, wall);

	if (lead.error.status != KV_OK) {
		if (out->phase == ROUTE_FAILED ||
		    out->phase >= ROUTE_DRAINING) {
			return;
		}
		login_hint_add_restart(&lead.error, r->conf.target);
		blame_store(&lead.error, COUNT_TARGET);
		if (out->phase == ROUTE_INIT) {
			out->lag_ms = wall - since;
			route_orders_status(&r->orders, wall, out);
		}
		if (out->outage.since_ms == 0 || out->outage.ended_ms != 0) {
			out->outage = (struct route_outage){
			    .since_ms = since, .error = lead.error};
		}
		out->phase =
		    kv_status_class(lead.error.status) == KV_CLASS_FATAL
			? ROUTE_FAILED
			: ROUTE_BACKOFF;
		out->phase_since_ms = out->outage.since_ms;
		out->error = lead.error;
	} else if (lead.role == LEAD_STANDBY) {
		uint64_t age = agent_age_ms(r);

		*out = (struct route_status){.name = out->name,
					     .phase = ROUTE_STANDBY,
					     .phase_since_ms =
						 wall - KV_MIN(age, wall)};
		out->health.since_ms = out->phase_since_ms;
	} else if (out->phase == ROUTE_INIT) {
		out->health = (struct route_health){
		    HEALTH_DEGRADED, out->health.since_ms,
		    "waiting for the lock and the journal in the target"};
		return;
	}
	out->health = route_health(out, wall);
}

static void fill_unopened(const struct agent_route *r, uint64_t wall,
			  struct route_status *out)
{
	bool has_failed = r->refused || agent_is_stuck(r);

	*out = (struct route_status){.name = r->conf.name,
				     .phase = has_failed ? ROUTE_FAILED
							 : ROUTE_BACKOFF,
				     .lag_ms = agent_age_ms(r),
				     .error = r->error};
	out->phase_since_ms = wall - KV_MIN(out->lag_ms, wall);
	route_orders_status(&r->orders, wall, out);
	out->health = route_health(out, wall);
}

static void fill_status(const struct agent_route *r, struct route_status *out)
{
	uint64_t wall = sched_wall(r->agent->p.sched);

	if (r->route != NULL) {
		route_status(r->route, out);
		agent_add_handover(r, out);
		if (agent_lead(r) != NULL) {
			add_lead(r, wall, out);
		}
		return;
	}
	if (r->cut) {
		const struct agent_cut *record =
		    agent_find_cut_row(r->agent, r->conf.name);
		const struct state_cut *cut = &record->row;
		const struct agent_route *back = agent_way_back(r);

		*out = (struct route_status){.name = r->conf.name,
					     .phase = ROUTE_CUT,
					     .phase_since_ms = cut->cut_ms,
					     .source_index = cut->source_index,
					     .seen = cut->source_index,
					     .applied = cut->source_index,
					     .saved = cut->source_index};
		if (cut->waiting) { /* the old store falls behind */
			out->lag_ms = wall - KV_MIN(cut->cut_ms, wall);
		}
		out->awaits_rejoin = cut->waiting;
		out->is_stopped_by_edit = agent_cut_is_stopped_by_edit(record);
		out->client_changes = back == NULL ? 0 : back->client_changes;
		out->health.since_ms = cut->cut_ms;
		out->health = route_health(out, wall);
		if (back != NULL && agent_open_error(back) != NULL) {
			struct route_status of_back;

			fill_unopened(back, wall, &of_back);
			out->health = of_back.health;
		}
		return;
	}
	fill_unopened(r, wall, out);
}

void agent_status(const struct agent_route *r, struct route_status *out)
{
	struct route_health own = agent_standby_health(r);

	fill_status(r, out);
	out->is_source_partly_down =
	    roster_is_partly_down(survey_roster(&r->surveys, SURVEY_SOURCE));
	for (enum survey_side side = 0; side < SURVEY_SIDES; side++) {
		const struct roster *roster = survey_roster(&r->surveys, side);

		if (roster_complaint(roster) != NULL) {
			out->stray_servers[side] = &roster->verdict;
			out->health =
			    route_health(out, sched_wall(r->agent->p.sched));
		}
	}
	if (own.level == HEALTH_FINE) {
		own = agent_starting_health(r, out->phase);
	}
	if (own.level > out->health.level) {
		out->health = own;
	}
}

const char *agent_uri(const struct agent_route *r, enum agent_side side)
{
	return r->uris[side];
}

const struct store *agent_source(const struct agent_route *r)
{
	return r->route == NULL ? NULL : r->source;
}

bool agent_store_differs(const struct agent_route *a,
			 const struct agent_route *b, enum agent_side side)
{
	if (a->route == NULL || b->route == NULL) {
		return false;
	}
	return !route_has_same_store(
	    a->route, b->route, side == AGENT_SOURCE ? "source" : "target");
}

int64_t agent_state_number(const struct agent_route *r)
{
	return r->route == NULL ? 0 : route_env_of(r->route)->route;
}

void agent_counts(const struct agent_route *r, struct route_counts *out)
{
	*out = (struct route_counts){0};
	if (r->route != NULL) {
		route_counts(r->route, out);
	}
	for (size_t i = 0; i < COUNT_ERRORS; i++) {
		out->errors[i] += r->failures.errors[i];
	}
	for (size_t i = 0; i < COUNT_SIDES; i++) {
		out->sides[i] += r->failures.sides[i];
	}
	out->error_ms = KV_MAX(out->error_ms, r->failures.error_ms);
}

/* ---- switches that are under way ---- */

static struct agent_switch find_switch(const struct agent_route *r)
{
	return r->agent->p.hooks->find_switch(
	    r->agent, agent_base_name(r->agent, r->conf.name));
}

bool agent_is_switching(const struct agent_route *r)
{
	const struct agent_route *back = agent_way_back(r);
	const struct agent_route *running = back != NULL ? back : r;

	return sched_now(r->agent->p.sched) < running->asks_until_ms ||
	       find_switch(r).command != NULL;
}

/* ---- a leader's bulletin ---- */

static void add_findings(struct bulletin *b, const struct route_status *st)
{
	if (st->source_primary != NULL) {
		(void)snprintf(b->source_primary, sizeof b->source_primary,
			       "%s", st->source_primary);
		(void)snprintf(b->source_tree, sizeof b->source_tree, "%s",
			       st->source_tree);
		b->source_abandoned_ms = st->source_abandoned_ms;
	}
	if (st->left_out > 0) {
		b->left_out = st->left_out;
		memcpy(b->left_out_text, st->left_out_text,
		       sizeof b->left_out_text);
	}
	b->source_fill = st->source_fill;
	b->lost_ms = st->lost_ms;
	b->target_may_lack = st->verify.doubts_target;
	b->is_comparing = st->verify.is_called;
}

/* `st` is the route's status. */
static void post_bulletin(struct agent_route *r, const struct route_status *st)
{
	struct bulletin b = {.client_changes = r->client_changes};
	struct agent_switch now;

	if (agent_role(r) != AGENT_LEADER) {
		return;
	}
	now = find_switch(r);
	if (now.is_announced) {
		(void)snprintf(b.command, sizeof b.command, "%s", now.command);
		b.command_since_ms = now.since_ms;
	}
	add_findings(&b, st);
	lead_post(agent_lead(r), &b);
}

void agent_announce(struct agent *a, const char *name)
{
	struct agent_route *r = agent_find_running(a, name);
	struct route_status st;

	if (r != NULL && agent_role(r) == AGENT_LEADER) {
		agent_status(r, &st);
		post_bulletin(r, &st);
	}
}

/* ---- samples ---- */

static void add_sample(struct agent_route *r, const struct route_status *st)
{
	if (r->recent.last.now_ms == 0) {
		r->recent.last.now_ms = r->added_ms;
	}
	recent_add(&r->recent, (struct recent_sample){
				   .now_ms = sched_now(r->agent->p.sched),
				   .written = st->written,
				   .lag_ms = st->lag_ms});
}

const struct recent *agent_recent(struct agent_route *r)
{
	struct route_status st;

	agent_status(r, &st);
	add_sample(r, &st);
	return &r->recent;
}

void agent_sample_all(struct sched_timer *timer)
{
	struct agent *a = kv_container_of(timer, struct agent, sample_timer);
	struct agent_route *r = NULL;
	size_t n = 0;

	for (; (r = agent_next(a, r)) != NULL; n++) {
		struct route_status st;

		agent_status(r, &st);
		add_sample(r, &st);
		post_bulletin(r, &st);
	}
	/* Many routes are sampled less often, to save CPU. */
	sched_timer_start(a->p.sched, timer, n > 1000 ? 5000 : 1000);
}

void agent_log_status(const struct agent_route *r)
{
	struct route_status st;

	agent_status(r, &st);
	LOG_INFO(
	    "status", LOG_S("route", r->conf.name),
	    LOG_S("phase", route_phase_name(st.phase)), LOG_U("seen", st.seen),
	    LOG_U("applied", st.applied), LOG_U("saved", st.saved),
	    LOG_U("lag_ms", st.lag_ms), LOG_U("written", st.written),
	    LOG_U("conflicts", st.counters.conflicts),
	    LOG_U("quarantine", st.quarantine), LOG_U("foreign", st.foreign),
	    LOG_S("held", st.held == NULL ? "" : st.held),
	    LOG_S("error", st.error.text),
	    LOG_S("role", agent_role_name(agent_role(r))),
	    LOG_S("leader", agent_leader(r)));
}
