/* agent_team.c: gives each route with `ha` a seat in the agent's team
 * (agent/team/team.h), and tells the team what the route does. */
#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"
#include "store/base/log.h"

/* ---- what the team asks ---- */

static enum card_state state_of_standby(const struct agent_route *r,
					const struct fitness *fit)
{
	if (fit->stores == FITNESS_STORES_UNKNOWN) {
		return CARD_UNCHECKED;
	}
	if (fit->stores == FITNESS_STORES_OTHER) {
		return CARD_OTHER_STORES;
	}
	if (!fit->is_known || fit->trouble.status != KV_OK) {
		return CARD_UNFIT;
	}
	return lead_status(agent_lead(r)).error.status == KV_OK ? CARD_READY
								: CARD_UNFIT;
}

static bool has_trouble(const struct route_status *st)
{
	if (st->phase == ROUTE_BACKOFF || st->phase == ROUTE_FAILED) {
		return true;
	}
	/* An outage ends with a change that is copied, and these copy none. */
	if (st->paused || wait_is_doubt(st->held_for) ||
	    st->held_for == WAIT_CONFLICT || st->awaits_turn) {
		return false;
	}
	return st->outage.since_ms != 0 && st->outage.ended_ms == 0 &&
	       st->outage.course != OUTAGE_RECOVERS;
}

static bool is_steady(const struct route_status *st)
{
	if (st->phase == ROUTE_PAUSED) {
		return true;
	}
	return st->command == NULL &&
	       (st->phase == ROUTE_FOLLOWING || st->phase == ROUTE_HELD);
}

/* A paused route has no work to do, and its pause may not be in the journal. */
static void look_at_leader(const struct agent_route *r,
			   struct seat_facts *facts)
{
	struct route_status st;
	bool is_unfit;

	agent_status(r, &st);
	is_unfit = facts->fails_checks || has_trouble(&st);
	facts->state = is_unfit ? CARD_LEADS_UNFIT : CARD_LEADS;
	facts->is_steady = !is_unfit && is_steady(&st);
	facts->must_stay = agent_is_switching(r) || (is_unfit && st.paused);
}

static struct lead *lead_hook(void *route)
{
	const struct agent_route *r = route;

	return r == NULL || r->removed ? NULL : agent_lead(r);
}

static struct seat_facts look_hook(void *route)
{
	const struct agent_route *r = route;
	struct seat_facts facts = {.state = CARD_UNCHECKED};
	struct fitness fit;

	if (r != NULL && r->cut) {
		facts.state = CARD_CUT;
	}
	if (lead_hook(route) == NULL) {
		return facts;
	}
	fit = agent_fitness(r);
	facts.fails_checks = fit.trouble.status != KV_OK;
	facts.unnoticed_ms = fit.unnoticed_ms;
	if (fit.source_identity[0] != '\0') {
		facts.identity = card_hash(slice_str(fit.source_identity));
	}
	if (agent_role(r) == AGENT_LEADER) {
		look_at_leader(r, &facts);
	} else {
		facts.state = state_of_standby(r, &fit);
	}
	return facts;
}

static void step_down_hook(void *route, const char *why,
			   const char *other_agent)
{
	struct agent_route *r = route;

	LOG_INFO("stepping down", LOG_S("route", r->conf.name),
		 LOG_S("why", why), LOG_S("for", other_agent));
	agent_reopen(r);
}

static void barred_hook(void *route)
{
	struct agent_route *r = route;

	if (lead_hook(route) != NULL && !r->agent->stopping) {
		r->agent->p.hooks->check_marks(r);
	}
}

static void emptied_cb(void *ctx)
{
	agent_maybe_finish(ctx);
}

/* ---- seats ---- */

void agent_take_seat(struct agent_route *r)
{
	static const struct team_hooks hooks = {look_hook, lead_hook,
						step_down_hook, barred_hook};
	struct agent *a = r->agent;
	bool stands_by = a->p.follow && !a->p.dry_run && !a->p.idle;
	char name[CARD_NAME_MAX];

	if (r->conf.ha_ttl_ms == 0 || !stands_by) {
		return;
	}
	if (a->team == NULL) {
		agent_own_name(name, sizeof name);
		a->team =
		    team_open(&(struct team_params){.registry = a->p.registry,
						    .sched = a->p.sched,
						    .name = name,
						    .hooks = &hooks,
						    .emptied = emptied_cb,
						    .ctx = a});
	}
	r->seat = seat_take(a->team, &r->conf, r);
}
