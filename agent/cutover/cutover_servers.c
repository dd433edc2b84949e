/* cutover_servers.c: are the servers of each store one store? Applications
 * that are sent to a list with a stray server lose what they write there. So a
 * cutover does not switch then. A failover must, and warns. */
#include <stdio.h>

#include "agent/cutover/cutover_int.h"

static struct roster *roster_of(const struct cutover *c, enum survey_side side)
{
	const struct agent_route *r = agent_find(c->agent, c->name);

	return r == NULL ? NULL : survey_roster(&r->surveys, side);
}

/* The new primary matters more. */
bool cutover_servers_disagree(struct cutover *c)
{
	bool back = c->st.order.back;
	const enum survey_side sides[] = {back ? SURVEY_SOURCE : SURVEY_TARGET,
					  back ? SURVEY_TARGET : SURVEY_SOURCE};

	for (size_t i = 0; i < KV_COUNT(sides); i++) {
		const char *complaint =
		    roster_complaint(roster_of(c, sides[i]));

		if (complaint != NULL) {
			(void)snprintf(c->st.stray_servers,
				       sizeof c->st.stray_servers,
				       "at the %s, %.480s",
				       survey_side_name(sides[i]), complaint);
			return true;
		}
	}
	return false;
}

void cutover_begin_survey(struct cutover *c)
{
	for (enum survey_side side = 0; side < SURVEY_SIDES; side++) {
		(void)roster_ask(roster_of(c, side));
	}
}

enum cutover_result cutover_check_survey(struct cutover *c)
{
	if (roster_is_asked(roster_of(c, SURVEY_SOURCE)) ||
	    roster_is_asked(roster_of(c, SURVEY_TARGET))) {
		return CUTOVER_WAIT;
	}
	return cutover_servers_disagree(c) ? cutover_refuse_servers(c)
					   : CUTOVER_PROCEED;
}

enum cutover_result cutover_refuse_servers(struct cutover *c)
{
	return cutover_abort(c, CUTOVER_ABORTED,
			     "the servers of route %s must agree first: %s",
			     c->name, c->st.stray_servers);
}

enum cutover_result failover_note_servers(struct cutover *c)
{
	(void)cutover_servers_disagree(c);
	return CUTOVER_PROCEED;
}
