/* team.h: the agents that run the same routes with `ha`. They never connect to
 * each other, but each one keeps a card in the target (board.h). From the cards
 * an agent decides whether it keeps a lock that it gets, and which routes it
 * offers to others. README.md in this folder has the rules.
 *
 * A route takes part through its seat, which outlasts the closing and opening
 * of the route at a change of leader.
 */
#ifndef KV_TEAM_H
#define KV_TEAM_H

#include "agent/journal/lead.h"
#include "agent/team/card.h"
#include "conf/conf.h"

/* What the agent knows of a route by itself. */
struct seat_facts {
	/* Never CARD_FAILED. CARD_UNCHECKED does not undo an earlier check. */
	enum card_state state;
	bool fails_checks;     /* of the source or the state file */
	uint64_t unnoticed_ms; /* how long it took to find that */
	bool is_steady;	       /* it leads, and compares nothing */
	bool must_stay;	       /* even if this agent is unfit */
	uint64_t identity;     /* see card_entry */
};

/* Each gets the seat's `route`, or NULL if that has left. */
struct team_hooks {
	struct seat_facts (*look)(void *route);
	/* Its lead; NULL: it has none now. */
	struct lead *(*lead)(void *route);
	/* Closes the route, and opens it again as a standby. The texts are for
	 * the log. */
	void (*step_down)(void *route, const char *why,
			  const char *other_agent);
	/* It no longer competes for its lock, so nothing shows it a switch. */
	void (*barred)(void *route);
};

struct team_params {
	const struct store_registry *registry;
	struct sched *sched;
	const char *name; /* of this agent; it is copied */
	const struct team_hooks *hooks;
	/* Called when the last seat and its board have gone. */
	void (*emptied)(void *ctx);
	void *ctx;
};

struct team;
struct seat;

struct team *team_open(const struct team_params *p) KV_MUSTCHECK;
bool team_is_empty(const struct team *t);
/* It must be empty. NULL is allowed. */
void team_free(struct team *t);
/* What `look` would say may have changed. */
void team_wake(struct team *t);

/* NULL: a URI of the route is wrong. A seat follows the route that has taken it
 * last. The two functions after this one accept NULL. */
struct seat *seat_take(struct team *t, const struct conf_route *conf,
		       void *route);
/* Takes over the settings that change while a route runs. */
void seat_update(struct seat *s, const struct conf_route *conf);
void seat_leave(struct seat *s, const void *route);

/* For lead_params.choose. */
enum lead_choice seat_choose(struct seat *s, bool was_seized);

/* Keeps the route's lead from competing for a lock that is offered to another
 * agent. False: there is no need. */
bool seat_stand_aside(struct seat *s);

enum seat_difference {
	SEAT_SAME,
	SEAT_OTHER_SETTINGS,
	SEAT_OTHER_STORES,
	SEAT_OTHER_NAME /* for the same stores */
};

/* How another agent differs from this one in a route. Valid until the loop
 * turns. */
struct seat_peer {
	const char *name;
	enum seat_difference difference;
};

/* The agent because of which this one must not take the lead; or SEAT_SAME. Its
 * name is "" if no card shows it. */
struct seat_peer seat_barred_by(const struct seat *s);
/* Since when that has been so, by the wall clock; or 0. */
uint64_t seat_barred_since(const struct seat *s);
/* The name of another agent that leads the route and works; NULL: the cards
 * show none, or may be out of date. Valid until the loop turns. */
const char *seat_working_leader(const struct seat *s);
/* When this agent handed the route over because it failed only here, by the
 * wall clock. 0: that is not held against it. */
uint64_t seat_failed_since(const struct seat *s);
/* The cause may have been removed. NULL is allowed. */
void seat_forgive(struct seat *s);
/* An agent that has the route under another name, or NULL. Valid until the loop
 * turns. */
const char *seat_twin(const struct seat *s);
/* Lists up to `cap` agents that differ, and returns their number. */
size_t seat_differences(const struct seat *s, struct seat_peer *out,
			size_t cap);

#endif /* KV_TEAM_H */
