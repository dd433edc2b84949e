/* offer.c: gives routes to other agents.
 *
 *   offered --> shown on the card --half a TTL--> released --> taken
 *      `--------------`--> withdrawn                 `--> returned
 *
 * All standbys compete for a free lock. The pause lets them read the offer, so
 * that the others hold back, and the chosen one reads the journal ahead.
 */
#include "agent/team/team_int.h"

/* Moves that compete for the stores take longer, so only this many are under
 * way at once. */
#define MOVES_AT_ONCE 4
/* The routes of an unfit leader stand still anyway. */
#define RESCUES_AT_ONCE 32
/* A move that has not ended by then does not hold up others. */
#define MOVE_MAX_MS 1000
/* The longest pause after offers that nobody has taken. */
#define PAUSE_MAX_MS (3600ULL * 1000)
#define DOUBLINGS_MAX 12U

static uint64_t doubled(const struct seat *s, unsigned times)
{
	return KV_MIN((uint64_t)s->table->ttl_ms
			  << KV_MIN(times, DOUBLINGS_MAX),
		      PAUSE_MAX_MS);
}

static void end_offer(struct seat *s)
{
	s->entry.offered_to = 0;
	s->offer = (struct seat_offer){0};
}

void offer_has_returned(struct seat *s)
{
	end_offer(s);
	s->offers_after_ms = seat_now(s) + doubled(s, s->returns++);
}

/* ---- who could have a route ---- */

static bool is_unfit(const struct seat *s)
{
	return s->entry.state == CARD_LEADS_UNFIT;
}

/* A working leader gives way only to agents with its own settings. */
static uint64_t candidates(const struct seat *s, uint64_t able)
{
	if (!is_unfit(s)) {
		return able & s->census.alike;
	}
	return s->facts.fails_checks ? able | s->census.failed : able;
}

static bool may_give_away(const struct seat *s)
{
	if (s->facts.must_stay || board_view(s->table->board).is_failing) {
		return false;
	}
	return is_unfit(s) || s->facts.is_steady;
}

/* With the pause of the offer, an unfit leader waits for two TTLs, which
 * include the time to notice a silent source. The others' checks have time to
 * find the same trouble. */
static bool has_been_unfit_long(struct seat *s, uint64_t others)
{
	uint64_t now = seat_now(s);

	if (!is_unfit(s) || others == 0) {
		s->unfit_since_ms = 0;
		return false;
	}
	if (s->unfit_since_ms == 0) {
		s->unfit_since_ms = now;
	}
	return now - s->unfit_since_ms + s->facts.unnoticed_ms >=
	       s->table->ttl_ms * 3 / 2;
}

/* Changes whenever an agent becomes able or unable to run any route. */
static uint64_t sum_of_abilities(const struct team *t)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < t->n; i++) {
		for (int a = 0; a < t->n_agents; a++) {
			if ((t->routes[i].able & spread_set_of(a)) != 0) {
				sum += t->agents[a];
			}
		}
	}
	return sum;
}

/* Agents join one by one, and get ready route by route. To wait until that is
 * over saves moves, but a route that flaps must not hold up the others. */
static bool is_time_to_rebalance(struct team *t)
{
	uint64_t now = sched_now(t->p.sched);
	uint64_t sum = sum_of_abilities(t);

	if (sum != t->abilities) {
		t->abilities = sum;
		t->changed_ms = now;
	}
	if (now - t->changed_ms < t->ttl_ms / 2 &&
	    now - t->rebalanced_ms < 2ULL * t->ttl_ms) {
		return false;
	}
	t->rebalanced_ms = now;
	return true;
}

/* ---- an offer that stands ---- */

static bool still_stands(const struct seat *s, uint64_t able)
{
	int to = census_number(s->table->team, s->entry.offered_to);

	return (able & spread_set_of(to)) != 0 && may_give_away(s) &&
	       s->offer.is_for_unfitness == is_unfit(s);
}

static bool is_shown(const struct seat *s)
{
	const struct card *own = board_view(s->table->board).own;
	const struct card_entry *e =
	    own == NULL ? NULL : card_find(own, &s->entry);

	return e != NULL && e->offered_to == s->entry.offered_to;
}

/* After the release, the offer stays on the card until the route has a leader.
 */
static void follow_offer(struct seat *s, const struct spread_route *route)
{
	uint64_t now = seat_now(s);

	if (s->offer.released_ms == 0) {
		if (!still_stands(s, route->able)) {
			end_offer(s);
		} else if (s->offer.shown_ms == 0 && is_shown(s)) {
			s->offer.shown_ms = now;
		}
	} else if (route->holder != SPREAD_NOBODY && route->holder != ME) {
		s->returns = 0;
		end_offer(s);
	} else if (now - s->offer.released_ms >= 2ULL * s->table->ttl_ms) {
		end_offer(s);
	}
}

static bool is_due(const struct seat *s)
{
	return s->offer.shown_ms != 0 && s->offer.released_ms == 0 &&
	       seat_now(s) - s->offer.shown_ms >= s->table->ttl_ms / 2;
}

static const char *name_of(const struct seat *s, uint64_t agent)
{
	struct board_view view = board_view(s->table->board);

	for (size_t i = 0; i < view.n; i++) {
		if (view.cards[i].agent == agent) {
			return view.cards[i].name;
		}
	}
	return "";
}

static void release(struct seat *s)
{
	s->offer.released_ms = seat_now(s);
	if (is_unfit(s) && !s->has_failed_checks) {
		failure_note(s);
	}
	s->table->team->p.hooks->step_down(s->route,
					   is_unfit(s)
					       ? "this agent cannot do the work"
					       : "priority, or too many routes",
					   name_of(s, s->entry.offered_to));
}

/* To become a standby again takes about as long as the next leader needs. */
static bool is_moving(const struct seat *s)
{
	return s->offer.released_ms != 0 && s->facts.state == CARD_UNCHECKED &&
	       seat_now(s) - s->offer.released_ms < MOVE_MAX_MS;
}

static void release_some(struct team *t)
{
	size_t moving = 0;

	for (size_t i = 0; i < t->n; i++) {
		moving += is_moving(t->seats[i]);
	}
	for (size_t i = 0; i < t->n; i++) {
		struct seat *s = t->seats[i];
		size_t most = is_unfit(s) ? RESCUES_AT_ONCE : MOVES_AT_ONCE;

		if (is_due(s) && moving < most) {
			release(s);
			moving++;
		}
	}
}

/* ---- the round ---- */

/* Turns the census of a route into the question for spread(). */
static struct spread_route
review_seat(struct seat *s, struct spread_route route, bool may_rebalance)
{
	uint64_t offered_to;
	bool is_ripe;

	s->has_failed_checks =
	    is_unfit(s) && (s->has_failed_checks || s->facts.fails_checks);
	route.able = candidates(s, route.able);
	is_ripe = has_been_unfit_long(s, route.able) ||
		  (may_rebalance && !is_unfit(s));
	if (s->entry.offered_to != 0) {
		follow_offer(s, &route);
	}
	offered_to = s->entry.offered_to != 0 ? s->entry.offered_to
					      : s->census.offered_to;
	if (offered_to != 0) {
		route.holder = census_number(s->table->team, offered_to);
	} else if (state_leads(s->entry.state)) {
		route.is_movable = is_ripe && may_give_away(s) &&
				   seat_now(s) >= s->offers_after_ms;
	}
	return route;
}

void offer_review(struct team *t)
{
	struct spread_route *routes = kv_calloc(t->n + 1, sizeof *routes);
	bool may_rebalance = is_time_to_rebalance(t);

	for (size_t i = 0; i < t->n; i++) {
		routes[i] =
		    review_seat(t->seats[i], t->routes[i], may_rebalance);
	}
	spread(routes, t->n, t->priorities);
	for (size_t i = 0; i < t->n; i++) {
		struct seat *s = t->seats[i];

		if (routes[i].to != SPREAD_NOBODY && routes[i].to != ME) {
			s->entry.offered_to = t->agents[routes[i].to];
			s->offer.is_for_unfitness = is_unfit(s);
		}
	}
	kv_free(routes);
	release_some(t);
}
