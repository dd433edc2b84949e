/* census.c: gathers what the cards say about each route of this agent. */
#include "agent/team/team_int.h"

int census_number(const struct team *t, uint64_t agent)
{
	for (int a = 0; a < t->n_agents; a++) {
		if (t->agents[a] == agent) {
			return a;
		}
	}
	return SPREAD_NOBODY;
}

/* SPREAD_NOBODY: there are too many agents to count this one. */
static int enroll(struct team *t, uint64_t agent, int32_t priority)
{
	int number = census_number(t, agent);

	if (number == SPREAD_NOBODY && t->n_agents < SPREAD_AGENTS) {
		number = t->n_agents++;
		t->agents[number] = agent;
		t->priorities[number] = priority;
	}
	return number;
}

static void count_entry(struct seat *s, const struct card_entry *e, int agent,
			struct spread_route *route)
{
	uint64_t set = spread_set_of(agent);

	if (state_is_able(e->state)) {
		route->able |= set;
	}
	/* If two cards claim the lead, one that offers it is the older. */
	if (state_leads(e->state) && route->holder != ME &&
	    (route->holder == SPREAD_NOBODY || e->offered_to == 0)) {
		route->holder = agent;
	}
	if (e->state == CARD_FAILED) {
		s->census.failed |= set;
	}
	if (e->settings == s->entry.settings) {
		s->census.alike |= set;
	}
}

/* A lock that this agent has just decided to keep is not on its card yet. */
static bool is_loading(const struct seat *s)
{
	const struct lead *lead = s->table->team->p.hooks->lead(s->route);

	return s->choice == LEAD_KEEP && lead != NULL &&
	       lead_status(lead).role == LEAD_LOADING;
}

/* Its card has not noticed that, so the agent may well be dead. */
static bool has_lost_to_me(const struct seat *s, const struct card_entry *e)
{
	return state_leads(s->entry.state) && state_leads(e->state) &&
	       e->offered_to == 0;
}

/* Returns the agents for which has_lost_to_me() holds. */
static uint64_t count_seat(struct team *t, struct seat *s,
			   struct spread_route *route)
{
	struct board_view view = board_view(s->table->board);
	uint64_t silent = 0;

	count_entry(s, &s->entry, ME, route);
	if (is_loading(s)) {
		route->holder = ME;
	}
	for (size_t i = 0; i < view.n; i++) {
		const struct card *card = &view.cards[i];
		const struct card_entry *e = card_find(card, &s->entry);
		int agent;

		if (e == NULL || card->agent == t->id) {
			continue;
		}
		agent = enroll(t, card->agent, card->priority);
		count_entry(s, e, agent, route);
		if (has_lost_to_me(s, e)) {
			silent |= spread_set_of(agent);
		}
		s->census.works_elsewhere |= e->state == CARD_LEADS;
		s->census.fails_elsewhere |= e->state == CARD_LEADS_UNFIT;
		if (e->offered_to != 0) {
			s->census.offered_to = e->offered_to;
		}
	}
	if (route->holder != SPREAD_NOBODY &&
	    t->agents[route->holder] == s->census.offered_to) {
		s->census.offered_to = 0; /* it has been taken */
	}
	return silent;
}

void census_take(struct team *t)
{
	uint64_t silent = 0;

	t->n_agents = 0;
	(void)enroll(t, t->id, t->priority);
	mem_grow((void **)&t->routes, &t->routes_cap, t->n + 1,
		 sizeof *t->routes);
	for (size_t i = 0; i < t->n; i++) {
		t->seats[i]->census =
		    (struct seat_census){.is_taken = true, .place = i};
		t->routes[i] = (struct spread_route){.holder = SPREAD_NOBODY};
		silent |= count_seat(t, t->seats[i], &t->routes[i]);
	}
	for (size_t i = 0; i < t->n; i++) {
		t->routes[i].able &= ~silent;
	}
}
