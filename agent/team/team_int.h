/* team_int.h: the inside of a team, shared by team.c (seats, and the round),
 * census.c (what the cards say), choice.c (may this agent lead?), offer.c
 * (giving routes away) and failure.c (routes that failed here). */
#ifndef KV_TEAM_INT_H
#define KV_TEAM_INT_H

#include "agent/rules/spread.h"
#include "agent/team/board.h"
#include "agent/team/team.h"

/* What the cards say of a seat's route. The sets are those of spread.h. */
struct seat_census {
	bool is_taken;	      /* false: the seat is newer than the last round */
	size_t place;	      /* in team.routes */
	uint64_t alike;	      /* agents with the same settings */
	uint64_t failed;      /* agents in CARD_FAILED */
	bool works_elsewhere; /* another agent is in CARD_LEADS */
	bool fails_elsewhere; /* ... in CARD_LEADS_UNFIT */
	uint64_t offered_to;  /* by another agent; an ID, or 0 */
};

/* All times are those of sched_now(). */
struct seat_offer {
	bool is_for_unfitness;
	uint64_t shown_ms;    /* when the stored card first had it, or 0 */
	uint64_t released_ms; /* when the route was closed, or 0 */
};

/* The route has failed under this agent's lead, although its checks passed. */
struct seat_failure {
	uint64_t
	    at_ms; /* of the last hand-over; 0: it is not held against it */
	uint64_t wall_ms; /* the same by the wall clock */
	bool is_general;  /* the next leader has failed as well */
	bool is_repeated; /* an earlier one was this agent's own */
};

/* An agent that bars this one for a while, although its card may be gone. */
struct seat_awaited {
	char name[CARD_NAME_MAX]; /* "": not known */
	enum seat_difference difference;
	uint64_t until_ms;
	uint64_t last_leader; /* hash of its name, when the wait began */
};

struct seat {
	struct table *table;
	void *route;  /* or NULL */
	size_t users; /* also counts routes that are closing */
	struct card_entry entry;
	uint64_t views; /* hash of the URIs' options that choose keys */
	struct seat_facts facts;
	struct seat_census census;

	/* ---- choice.c */
	enum lead_choice choice; /* the last one */
	uint64_t locked_ms;	 /* when the lock last came */
	uint64_t passes_after_ms;
	struct seat_awaited awaited;
	/* An agent with another name, whose entry an outage may have removed.
	 */
	char twin[CARD_NAME_MAX];
	uint64_t twin_until_ms;
	bool has_later_name; /* than a twin, when it last had a card */
	uint64_t barred_since_ms;
	bool has_prefetched;

	/* ---- offer.c */
	struct seat_offer offer; /* if entry.offered_to is set */
	uint64_t unfit_since_ms; /* while another agent was ready; or 0 */
	/* Since it became unfit. The route's next attempt may come much later
	 * than the next check. */
	bool has_failed_checks;
	unsigned returns; /* offers in a row that nobody has taken */
	uint64_t offers_after_ms;

	/* ---- failure.c */
	struct seat_failure failure;
};

/* A board, and the seats of the routes that have their locks beside it. */
struct table {
	struct list link;
	struct team *team;
	char *uri, *dir;
	uint32_t ttl_ms;
	struct board *board;
	bool is_closing;
	struct seat **seats; /* in the order of card_entry_cmp() */
	size_t n, cap;
};

struct team {
	struct team_params p;
	uint64_t id;
	char name[CARD_NAME_MAX];
	int32_t priority;
	uint32_t ttl_ms;
	struct list tables;
	struct sched_task round;
	struct sched_timer timer;
	uint64_t rests_until_ms; /* no round runs before */

	/* ---- offer.c */
	uint64_t abilities, changed_ms,
	    rebalanced_ms; /* see is_time_to_rebalance() */

	/* ---- the census of the last round. This agent has the number ME. */
	uint64_t agents[SPREAD_AGENTS];
	int32_t priorities[SPREAD_AGENTS];
	int n_agents;
	struct seat **seats;
	struct spread_route *routes; /* one for each of `seats` */
	size_t n, seats_cap, routes_cap;
};

#define ME 0

static inline uint64_t seat_now(const struct seat *s)
{
	return sched_now(s->table->team->p.sched);
}

static inline bool state_leads(enum card_state state)
{
	return state == CARD_LEADS || state == CARD_LEADS_UNFIT;
}

static inline bool state_shows_stores(enum card_state state)
{
	return state != CARD_UNCHECKED && state != CARD_OTHER_STORES;
}

static inline bool state_is_able(enum card_state state)
{
	return state == CARD_LEADS || state == CARD_READY;
}

/* ---- team.c ---- */

/* Brings s->facts and s->entry up to date. */
void seat_look(struct seat *s);

/* ---- census.c ---- */

void census_take(struct team *t);
/* The number of an agent that has one of the routes, or SPREAD_NOBODY. */
int census_number(const struct team *t, uint64_t agent);

/* ---- choice.c ---- */

/* Lets a lead that waits choose again, and stops one that is barred. */
void choice_review(struct seat *s);
/* Does the seat wait for an earlier name to return after an outage? Its entry
 * stays off the card meanwhile, so that it remains the later one. */
bool choice_awaits_twin(const struct seat *s);

/* ---- offer.c ---- */

/* Makes, withdraws and carries out offers. */
void offer_review(struct team *t);
/* The lock has come back, although the route was released for another agent. */
void offer_has_returned(struct seat *s);

/* ---- failure.c ---- */

void failure_note(struct seat *s);
/* Does the seat count as CARD_FAILED, if it is otherwise ready? */
bool failure_lasts(struct seat *s);

#endif /* KV_TEAM_INT_H */
