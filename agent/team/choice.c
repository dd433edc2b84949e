/* choice.c: may this agent lead a route, and should it keep a lock that has
 * come to it? */
#include <stdio.h>

#include "agent/team/team_int.h"

#define PASS_AGAIN_MS (4ULL * LEAD_PASS_MS)
/* How long an agent leaves the lock alone that it has released for another. */
#define HEAD_START_MS 2000
/* How long it holds a lock while it has not compared its stores. */
#define UNCHECKED_MS 5000
/* After it has waited for other agents in vain, it has this long to get the
 * lock. Consul delays a lock by 15 s. */
#define WAIT_COUNTS_MS 30000

/* ---- how agents differ ---- */

/* This agent's entry as the others can read it, or NULL. */
static const struct card_entry *stored_entry(const struct seat *s)
{
	const struct card *own = board_view(s->table->board).own;
	const struct card_entry *e =
	    own == NULL ? NULL : card_find(own, &s->entry);

	return e != NULL && e->source == s->entry.source ? e : NULL;
}

/* Is it a route that this agent has, too, from another source to another
 * target? Its entry shows up here if the names of both targets lead to one
 * store. ROUTE-back must not wait for ROUTE then: only a leader can report that
 * fault. */
static bool is_own_route_elsewhere(const struct seat *s,
				   const struct card_entry *e)
{
	struct list *tables = &s->table->team->tables;

	if (e->address == s->entry.address) {
		return false;
	}
	for (struct list *l = tables->next; l != tables; l = l->next) {
		const struct table *table =
		    kv_container_of(l, struct table, link);

		for (size_t i = 0; table != s->table && i < table->n; i++) {
			const struct seat *own = table->seats[i];

			if (own->route != NULL &&
			    card_entry_cmp(&own->entry, e) == 0 &&
			    own->entry.address != s->entry.address) {
				return true;
			}
		}
	}
	return false;
}

/* The twin of this route that has been on the card the longest, or NULL. */
static const struct card_entry *find_twin(const struct seat *s,
					  const struct card *card)
{
	const struct card_entry *eldest = NULL;
	size_t n;
	const struct card_entry *entries =
	    card_find_tree(card, s->entry.tree, &n);

	for (size_t i = 0; i < n; i++) {
		if (card_are_twins(&s->entry, &entries[i]) &&
		    !is_own_route_elsewhere(s, &entries[i]) &&
		    (eldest == NULL || entries[i].since < eldest->since)) {
			eldest = &entries[i];
		}
	}
	return eldest;
}

static enum seat_difference difference_from(const struct seat *s,
					    const struct card *card)
{
	const struct card_entry *e = card_find(card, &s->entry);

	if (find_twin(s, card) != NULL) {
		return SEAT_OTHER_NAME;
	}
	if (e == NULL) {
		return SEAT_SAME;
	}
	if ((e->state == CARD_OTHER_STORES &&
	     state_shows_stores(s->entry.state)) ||
	    (s->entry.state == CARD_OTHER_STORES &&
	     state_shows_stores(e->state))) {
		return SEAT_OTHER_STORES;
	}
	return e->settings == s->entry.settings ? SEAT_SAME
						: SEAT_OTHER_SETTINGS;
}

size_t seat_differences(const struct seat *s, struct seat_peer *out, size_t cap)
{
	struct board_view view = board_view(s->table->board);
	size_t n = 0;

	for (size_t i = 0; i < view.n && n < cap; i++) {
		const struct card *card = &view.cards[i];

		out[n] =
		    (struct seat_peer){card->name, difference_from(s, card)};
		if (card->agent != s->table->team->id &&
		    out[n].difference != SEAT_SAME) {
			n++;
		}
	}
	return n;
}

static const char *twin_on_cards(const struct seat *s)
{
	struct board_view view = board_view(s->table->board);

	for (size_t i = 0; i < view.n; i++) {
		const struct card *card = &view.cards[i];

		if (card->agent != s->table->team->id &&
		    find_twin(s, card) != NULL) {
			return card->name;
		}
	}
	return NULL;
}

const char *seat_twin(const struct seat *s)
{
	return seat_now(s) < s->twin_until_ms ? s->twin : twin_on_cards(s);
}

/* Twins have different locks, so only the name that came first may lead. Each
 * agent writes its card before it reads the others, so the later one knows. */
static enum seat_difference bar_of(const struct seat *s,
				   const struct card *card)
{
	const struct card_entry *twin = find_twin(s, card);
	const struct card_entry *namesake = card_find(card, &s->entry);

	if (twin != NULL) {
		const struct card_entry *own = stored_entry(s);

		if (own == NULL || twin->since < own->since) {
			return SEAT_OTHER_NAME;
		}
	}
	if (namesake != NULL && state_shows_stores(namesake->state) &&
	    !state_shows_stores(s->entry.state)) {
		return SEAT_OTHER_STORES;
	}
	return SEAT_SAME;
}

static struct seat_peer barred_by_cards(const struct seat *s)
{
	struct board_view view = board_view(s->table->board);
	struct seat_peer by = {"", SEAT_SAME};

	for (size_t i = 0; i < view.n; i++) {
		const struct card *card = &view.cards[i];
		enum seat_difference bar = bar_of(s, card);

		if (card->agent != s->table->team->id && bar > by.difference) {
			by = (struct seat_peer){card->name, bar};
		}
	}
	return by;
}

bool choice_awaits_twin(const struct seat *s)
{
	return s->awaited.difference == SEAT_OTHER_NAME &&
	       seat_now(s) < s->awaited.until_ms;
}

static bool awaits_stores(const struct seat *s)
{
	return s->entry.state == CARD_OTHER_STORES &&
	       seat_now(s) < s->awaited.until_ms;
}

static uint64_t hash_of_last_leader(const struct seat *s)
{
	const struct lead *lead = s->table->team->p.hooks->lead(s->route);

	return lead == NULL ? 0
			    : card_hash(slice_str(lead_status(lead).leader));
}

static void await(struct seat *s, struct seat_peer peer, uint64_t ms)
{
	(void)snprintf(s->awaited.name, sizeof s->awaited.name, "%s",
		       peer.name);
	s->awaited.difference = peer.difference;
	s->awaited.until_ms = seat_now(s) + ms;
	s->awaited.last_leader = hash_of_last_leader(s);
}

/* What keeps this agent even from a lock that is free. */
static struct seat_peer find_bar(const struct seat *s)
{
	struct seat_peer by = barred_by_cards(s);

	if (by.difference == SEAT_SAME &&
	    (choice_awaits_twin(s) || awaits_stores(s))) {
		return (struct seat_peer){s->awaited.name,
					  s->awaited.difference};
	}
	return by;
}

/* The lock's holder has the journal's stores, whether or not it has a card. */
struct seat_peer seat_barred_by(const struct seat *s)
{
	struct seat_peer by = find_bar(s);

	if (by.difference == SEAT_SAME && s->entry.state == CARD_OTHER_STORES) {
		by.difference = SEAT_OTHER_STORES;
	}
	return by;
}

uint64_t seat_barred_since(const struct seat *s)
{
	return s->barred_since_ms;
}

const char *seat_working_leader(const struct seat *s)
{
	struct board_view view = board_view(s->table->board);

	for (size_t i = 0; i < view.n && view.own != NULL && !view.is_failing;
	     i++) {
		const struct card *card = &view.cards[i];
		const struct card_entry *e = card_find(card, &s->entry);

		if (card != view.own && e != NULL && e->state == CARD_LEADS) {
			return card->name;
		}
	}
	return NULL;
}

/* ---- the choice ---- */

/* A refusal may be over, such as that of a full store, so it must be newer than
 * the lock. */
static bool has_read_cards(const struct seat *s)
{
	struct board_view view = board_view(s->table->board);

	if (!s->census.is_taken) {
		return false;
	}
	return stored_entry(s) != NULL ||
	       (view.is_refused && view.refused_ms >= s->locked_ms);
}

static bool belongs_here(const struct seat *s)
{
	const struct team *t = s->table->team;
	struct spread_route *route = &t->routes[s->census.place];

	if (s->entry.offered_to != 0) {
		return false;
	}
	if (s->census.offered_to != 0) {
		return s->census.offered_to == t->id;
	}
	route->able &= ~spread_set_of(ME);
	if (state_is_able(s->entry.state)) {
		route->able |= spread_set_of(ME);
	}
	return spread_takes(t->routes, t->n, s->census.place, ME,
			    t->priorities);
}

static bool has_just_waited(const struct seat *s)
{
	return s->awaited.until_ms != 0 &&
	       s->awaited.last_leader == hash_of_last_leader(s) &&
	       seat_now(s) < s->awaited.until_ms + WAIT_COUNTS_MS;
}

/* The cards may be out of date, and the better agent dead. So a lock is passed
 * on only once, and kept when it comes back. */
static enum lead_choice choose(struct seat *s, bool was_seized)
{
	if (!has_read_cards(s) && !choice_awaits_twin(s)) {
		board_refresh(s->table->board);
		return LEAD_UNDECIDED;
	}
	/* An agent with the journal's stores may be starting, or have no card.
	 */
	if (s->entry.state == CARD_OTHER_STORES && !has_just_waited(s)) {
		await(s, (struct seat_peer){"", SEAT_OTHER_STORES},
		      s->table->ttl_ms);
	}
	if (find_bar(s).difference != SEAT_SAME) {
		board_refresh(s->table->board);
		return LEAD_ABSTAIN;
	}
	if (s->entry.state == CARD_UNCHECKED) {
		return seat_now(s) - s->locked_ms < UNCHECKED_MS
			   ? LEAD_UNDECIDED
			   : LEAD_PASS;
	}
	if (was_seized || belongs_here(s)) {
		return LEAD_KEEP;
	}
	if (seat_now(s) < s->passes_after_ms) {
		return LEAD_KEEP;
	}
	s->passes_after_ms = seat_now(s) + PASS_AGAIN_MS;
	return LEAD_PASS;
}

enum lead_choice seat_choose(struct seat *s, bool was_seized)
{
	seat_look(s);
	if (s->choice != LEAD_UNDECIDED) {
		s->locked_ms = seat_now(s);
	}
	s->choice = choose(s, was_seized);
	if (s->choice == LEAD_KEEP && s->entry.offered_to != 0) {
		offer_has_returned(s);
	}
	if (s->choice == LEAD_KEEP) {
		s->table->team->routes[s->census.place].holder = ME;
	}
	return s->choice;
}

/* ---- in each round ---- */

/* The agent with the journal's stores may only be restarting, or cut off. While
 * this one is cut off itself, it still has that agent's card. And an outage
 * that has cost this agent its card may have done the same to an earlier name.
 */
static void note_awaited(struct seat *s)
{
	struct seat_peer by = barred_by_cards(s);
	bool has_card = board_view(s->table->board).own != NULL;

	if (stored_entry(s) != NULL) {
		s->has_later_name = by.difference == SEAT_OTHER_NAME;
	}
	if (by.difference == SEAT_OTHER_STORES) {
		await(s, by, 2ULL * s->table->ttl_ms);
	} else if (by.difference == SEAT_OTHER_NAME && s->has_later_name &&
		   !has_card) {
		await(s, by, 2ULL * s->table->ttl_ms);
	}
}

/* After an outage, a later name stays off its card: see choice_awaits_twin().
 */
static void note_twin(struct seat *s)
{
	const char *twin = twin_on_cards(s);

	if (twin != NULL && board_view(s->table->board).own == NULL) {
		(void)snprintf(s->twin, sizeof s->twin, "%s", twin);
		s->twin_until_ms = seat_now(s) + 3ULL * s->table->ttl_ms;
	}
}

static void note_bar(struct seat *s, bool is_barred)
{
	if (!is_barred) {
		s->barred_since_ms = 0;
	} else if (s->barred_since_ms == 0) {
		s->barred_since_ms = sched_wall(s->table->team->p.sched);
		s->table->team->p.hooks->barred(s->route);
	}
}

static bool is_meant_for_another(const struct seat *s)
{
	if (s->offer.released_ms != 0) {
		return seat_now(s) - s->offer.released_ms < HEAD_START_MS;
	}
	return s->census.offered_to != 0 &&
	       s->census.offered_to != s->table->team->id;
}

bool seat_stand_aside(struct seat *s)
{
	struct lead *lead = s->table->team->p.hooks->lead(s->route);

	if (lead == NULL || !is_meant_for_another(s) || !lead_abstain(lead)) {
		return false;
	}
	s->choice = LEAD_ABSTAIN;
	return true;
}

static bool may_choose_again(const struct seat *s, bool is_barred)
{
	if (s->choice == LEAD_UNDECIDED) {
		return has_read_cards(s);
	}
	return s->choice == LEAD_ABSTAIN && !is_barred;
}

void choice_review(struct seat *s)
{
	const struct team *t = s->table->team;
	struct lead *lead = t->p.hooks->lead(s->route);
	struct seat_peer by = find_bar(s);
	bool is_barred = by.difference != SEAT_SAME;
	bool is_offered = s->census.offered_to == t->id;

	note_awaited(s);
	note_twin(s);
	note_bar(s, is_barred);
	if (lead == NULL) {
		return;
	}
	if (is_barred && state_leads(s->entry.state)) {
		t->p.hooks->step_down(
		    s->route, "another name for the same stores came first",
		    by.name);
		return;
	}
	if (!seat_stand_aside(s) && may_choose_again(s, is_barred)) {
		if (s->choice == LEAD_ABSTAIN) {
			s->choice = LEAD_PASS;
		}
		lead_reconsider(lead);
	}
	if (is_offered && !s->has_prefetched) {
		lead_prefetch(lead);
	}
	s->has_prefetched = is_offered;
}
