/* keeper_group.c: how several routes switch together, although their marks are
 * in different stores.
 *
 *   1  PLEDGE  each route but the first gets a pending mark
 *   2  SWITCH  the first route gets its mark: that is the switch of all. One
 *              transaction of the state file then records it for all
 *   3  SWITCH  the other routes replace their pending marks
 *
 * cutover_group.c orders these steps. If the agent is killed, a pending mark
 * keeps its route from running in either direction, even without the state
 * file. The route's keeper then asks the keeper of the first route whether step
 * 2 has happened, and completes or removes the mark. A "no" is final only when
 * a mark that the killed agent may have sent can no longer land.
 *
 * A route that may not write its mark relies on the state file alone. It is
 * therefore made the first: its cut row, and with it all others, is the switch.
 *
 * With `ha`, another agent may be between steps 1 and 2. Both depend on its
 * leads, so only the agent that has taken these may remove a pending mark.
 */
#include "agent/cutover/cutover.h"
#include "agent/cutover/keeper/keeper_int.h"
#include "agent/write/marks/mark_format.h"

static void take_verdict(struct keeper *k, uint64_t generation, bool switched)
{
	k->group.verdict = (struct direction_verdict){generation, switched};
	k->group.undecided = true; /* until a round has carried it out */
	keeper_wake(k);
}

void keeper_withdraw(struct agent *a, const char *name, uint64_t generation)
{
	take_verdict(agent_find_cut_row(a, name)->keeper, generation, false);
}

/* The route that a pending mark names. NULL: the agent does not have it. */
static const char *find_first(struct agent *a, const struct mark *pending)
{
	struct mark own;

	for (struct agent_route *r = NULL; (r = agent_next(a, r)) != NULL;) {
		mark_set_first(&own, r->conf.name);
		if (strcmp(own.first, pending->first) == 0) {
			return r->conf.name;
		}
	}
	return NULL;
}

static void inquired_cb(struct keeper_ask *q)
{
	struct keeper *k = kv_container_of(q, struct keeper, group.inquiry);

	k->group.state = INQUIRY_ANSWERED;
	scope_wake(&k->scope);
}

/* Notes since when no other agent can have sent the first route's mark. */
static void note_lead(struct keeper *k, const char *first)
{
	struct keeper_group *g = &k->group;
	bool led_at_last_inquiry =
	    g->leads_first &&
	    g->inquiry.mark.generation == k->decision.mark->generation;

	if (!led_at_last_inquiry) {
		g->leads_since_ms = keeper_now(k);
	}
	g->leads_first = agent_leads(agent_find_running(k->agent, first));
}

/* The inquiry outlasts the round, so that requests need not wait for it. It is
 * answered at the latest when the agent stops. */
void keeper_inquire(struct keeper *k)
{
	struct keeper_group *g = &k->group;
	const char *first = find_first(k->agent, k->decision.mark);
	struct kv_err err = {0};

	if (g->state != INQUIRY_NONE || first == NULL) {
		return;
	}
	if (cutover_in_progress(k->agent, first) != NULL) {
		return; /* step 2 may be yet to come */
	}
	note_lead(k, first);
	g->inquiry = (struct keeper_ask){.what = PRIMARY_INQUIRE,
					 .side = k->decision.side,
					 .mark = *k->decision.mark,
					 .done = inquired_cb};
	if (keeper_ask(k->agent, first, &g->inquiry, &err) == KV_OK) {
		g->state = INQUIRY_SENT;
	}
}

/* Takes the lead of the first route, so that a later inquiry is final. */
static void ask_for_first(struct keeper *k)
{
	struct keeper_ask *q = &k->group.inquiry;
	struct agent_route *own = agent_find_running(k->agent, k->cut->name);
	struct agent_route *first =
	    agent_find_running(k->agent, find_first(k->agent, &q->mark));

	if (own != NULL && first != NULL && agent_leads(own)) {
		(void)!agent_ask_for_lead_with_any_settings(first, false,
							    &q->err);
	}
}

void keeper_take_inquiry(struct keeper *k)
{
	struct keeper_group *g = &k->group;
	const struct keeper_ask *q = &g->inquiry;

	if (g->state != INQUIRY_ANSWERED) {
		return;
	}
	g->state = INQUIRY_NONE;
	if (q->err.status != KV_OK) {
		return;
	}
	if (q->switched) {
		take_verdict(k, q->mark.generation, true);
	} else if (!g->leads_first) {
		ask_for_first(k);
	} else if (q->began_ms - g->leads_since_ms >= q->write_timeout_ms) {
		take_verdict(k, q->mark.generation, false);
	}
}

bool keeper_has_stale_ledger(const struct keeper *k)
{
	PRE(k->decision.action == ACTION_WITHDRAW);
	/* A cutover of this process drops its own ledger. */
	return k->decision.side == MARK_TARGET &&
	       cutover_status(k->agent, k->cut->name) == NULL &&
	       agent_find(k->agent, k->cut->back) == NULL;
}
