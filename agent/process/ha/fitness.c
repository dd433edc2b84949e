/* fitness.c: checks whether this agent could lead a route with `ha`. */
#include <stdio.h>

#include "agent/process/ha/fitness_int.h"
#include "agent/route/health.h"
#include "conf/suggest.h"

static bool is_checked(const struct agent_route *r)
{
	const struct agent_params *p = &r->agent->p;
	bool runs_once = !p->follow || p->dry_run || r->pass.ended != NULL;

	return r->conf.ha_ttl_ms != 0 && !r->cut && !p->idle && !runs_once;
}

static bool leads(const struct agent_route *r)
{
	return r->fitness_judge != NULL &&
	       fitness_judge_leads(r->fitness_judge);
}

/* ---- the findings ---- */

static void add_finding(struct fitness *out, const struct fitness_finding *f)
{
	if (f->trouble.status == KV_OK) {
		return;
	}
	out->is_known = true;
	if (out->trouble.status == KV_OK || f->since_ms < out->since_ms) {
		out->trouble = f->trouble;
		out->since_ms = f->since_ms;
		out->unnoticed_ms = f->unnoticed_ms;
	}
}

static void add_stores(struct fitness *out, const struct agent_route *r)
{
	const struct fitness_finding *f;

	if (leads(r)) {
		out->stores = FITNESS_STORES_SAME;
		return;
	}
	if (r->fitness_judge == NULL) {
		return;
	}
	f = fitness_judge_finding(r->fitness_judge);
	if (f->trouble.status != KV_OK) {
		out->stores = FITNESS_STORES_OTHER;
		out->stores_reason = f->trouble.text;
		out->stores_since_ms = f->since_ms;
	} else if (f->is_known) {
		out->stores = FITNESS_STORES_SAME;
		out->has_other_filters =
		    fitness_judge_has_other_filters(r->fitness_judge);
	}
}

static struct fitness fitness_of_unopened(const struct agent_route *r)
{
	uint64_t wall = sched_wall(r->agent->p.sched);
	uint64_t age = sched_now(r->agent->p.sched) - r->added_ms;

	return (struct fitness){.is_known = r->error.status != KV_OK,
				.trouble = r->error,
				.since_ms = wall - KV_MIN(age, wall)};
}

struct fitness agent_fitness(const struct agent_route *r)
{
	const struct fitness_finding *source, *disk;
	struct fitness out = {0};

	if (!is_checked(r)) {
		return out;
	}
	if (r->fitness_tree == NULL) {
		return fitness_of_unopened(r);
	}
	source = fitness_tree_finding(r->fitness_tree);
	disk = fitness_disk_finding(r->agent);
	out.is_known = source->is_known && disk->is_known;
	add_finding(&out, source);
	add_finding(&out, disk);
	add_stores(&out, r);
	out.has_lost_source = fitness_tree_is_lost(r->fitness_tree);
	(void)snprintf(out.source_identity, sizeof out.source_identity, "%s",
		       fitness_tree_identity(r->fitness_tree));
	return out;
}

struct route_health agent_standby_health(const struct agent_route *r)
{
	struct route_health h = {.level = HEALTH_FINE};
	struct fitness f;

	if (!is_checked(r) || leads(r)) {
		return h;
	}
	f = agent_fitness(r);
	if (agent_waits_for_twin_since(r) != 0 &&
	    agent_check_bar(r, &f.trouble) != KV_OK) {
		h.since_ms = agent_waits_for_twin_since(r);
	} else if (f.trouble.status != KV_OK) {
		(void)kv_wrap(&f.trouble, "this agent could not take over");
		h.since_ms = f.since_ms;
	} else if (f.stores == FITNESS_STORES_OTHER) {
		(void)kv_fail(&f.trouble, KV_CANNOT_LOCK, "%s",
			      f.stores_reason);
		h.since_ms = f.stores_since_ms;
	} else if (r->seat != NULL && seat_failed_since(r->seat) != 0) {
		(void)kv_fail(
		    &f.trouble, KV_NOT_REACHABLE,
		    "the route failed while this agent led it, but "
		    "not at the next one; remove the cause that this "
		    "agent's log names, and run kvmirror ctl reload%s",
		    suggest_options());
		h.since_ms = seat_failed_since(r->seat);
	} else {
		return h;
	}
	h.level = health_of_trouble(&f.trouble, h.since_ms,
				    sched_wall(r->agent->p.sched));
	memcpy(h.reason, f.trouble.text, sizeof h.reason);
	return h;
}

const struct store *fitness_source_alias(const struct agent_route *r)
{
	if (r->fitness_judge == NULL) {
		return NULL;
	}
	return fitness_judge_alias(r->fitness_judge);
}

struct route_health agent_starting_health(const struct agent_route *r,
					  enum route_phase phase)
{
	struct route_health h = {.level = HEALTH_FINE};
	struct fitness f;

	if (agent_role(r) != AGENT_LEADER || phase >= ROUTE_FOLLOWING) {
		return h;
	}
	f = agent_fitness(r);
	if (f.trouble.status != KV_OK) {
		h.level = HEALTH_DEGRADED;
		h.since_ms = f.since_ms;
		memcpy(h.reason, f.trouble.text, sizeof h.reason);
	}
	return h;
}

const char *fitness_doubt_stores(struct agent_route *r, const char *stores)
{
	if (r->fitness_judge == NULL) {
		return NULL;
	}
	return fitness_judge_doubt(r->fitness_judge, stores);
}

/* ---- the life of a route ---- */

void fitness_open(struct agent_route *r)
{
	PRE(r->route != NULL && r->fitness_tree == NULL);
	if (is_checked(r)) {
		r->fitness_tree = fitness_tree_get(r);
		fitness_disk_get(r->agent, r->conf.ha_ttl_ms);
	}
}

void fitness_start(struct agent_route *r, struct lead *lead)
{
	if (r->fitness_tree != NULL && r->fitness_judge == NULL) {
		r->fitness_judge = fitness_judge_open(r, lead);
	}
}

void fitness_stop(struct agent_route *r)
{
	if (r->fitness_judge != NULL) {
		fitness_judge_close(r->fitness_judge);
		r->fitness_judge = NULL;
	}
}

void fitness_close(struct agent_route *r)
{
	PRE(r->fitness_judge == NULL);
	if (r->fitness_tree != NULL) {
		fitness_tree_put(r->fitness_tree);
		fitness_disk_put(r->agent);
		r->fitness_tree = NULL;
	}
}
