/* agent_role.c: answers whether this agent leads a route with `ha`, and what
 * keeps it from leading. */
#include "agent/process/agent_int.h"

struct lead *agent_lead(const struct agent_route *r)
{
	return r->lead == NULL || lead_status(r->lead->lead).role == LEAD_OFF
		   ? NULL
		   : r->lead->lead;
}

enum agent_role agent_role(const struct agent_route *r)
{
	const struct lead *lead = agent_lead(r);

	if (r->conf.ha_ttl_ms == 0 || r->cut) {
		return AGENT_ALONE;
	}
	return lead != NULL && lead_status(lead).role == LEAD_LEADER
		   ? AGENT_LEADER
		   : AGENT_STANDBY;
}

const char *agent_role_name(enum agent_role role)
{
	static const char *const names[] = {"", "leader", "standby"};

	return names[role];
}

const char *agent_leader(const struct agent_route *r)
{
	struct lead_status s = {0};

	if (agent_lead(r) != NULL) {
		s = lead_status(agent_lead(r));
	}
	return s.role == LEAD_LEADER ||
		       (s.role == LEAD_STANDBY && s.error.status == KV_OK)
		   ? s.leader
		   : "";
}

int agent_check_bar(const struct agent_route *r, struct kv_err *err)
{
	struct seat_peer by = {"", SEAT_SAME};

	if (r->seat != NULL && !agent_leads(r)) {
		by = seat_barred_by(r->seat);
	}
	if (by.difference == SEAT_OTHER_NAME) {
		return kv_fail(
		    err, KV_CANNOT_LOCK,
		    "agent %s has a route of another name with the "
		    "same source and target, so this one waits until "
		    "that is gone; give the route one name at all "
		    "agents",
		    by.name);
	}
	if (by.difference == SEAT_OTHER_STORES && by.name[0] == '\0') {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "it has not shown that it has the same stores "
			       "as the route's last leader");
	}
	if (by.difference == SEAT_OTHER_STORES) {
		return kv_fail(
		    err, KV_CANNOT_LOCK,
		    "it has not shown that it has the same stores as "
		    "agent %s",
		    by.name);
	}
	return KV_OK;
}

uint64_t agent_waits_for_twin_since(const struct agent_route *r)
{
	if (r->seat == NULL || seat_barred_since(r->seat) == 0 ||
	    seat_barred_by(r->seat).difference != SEAT_OTHER_NAME) {
		return 0;
	}
	return seat_barred_since(r->seat);
}

size_t agent_differences(const struct agent_route *r, struct seat_peer *out,
			 size_t cap)
{
	return r->seat == NULL ? 0 : seat_differences(r->seat, out, cap);
}
