/* survey.h: finds out whether the servers of a URI are one store, and keeps all
 * connections of the process to those that are the store that a route knows.
 *
 *   ends of routes --> survey --> roster (store/base/roster.h) --> backends
 *
 * There is one survey for each list of several servers. It is the judge of that
 * list's roster, and runs a round before a backend makes a new connection, and
 * every few seconds while the servers are in use:
 *
 *   1. recall what a route knows of the store (reference.c)
 *   2. ask each server about that (probe.c)
 *   3. compare the answers (rules/identity/agreement.c)
 *
 * A URI with one server has no survey.
 */
#ifndef KV_SURVEY_H
#define KV_SURVEY_H

#include "conf/conf.h"
#include "state/state.h"
#include "store/base/worker.h"
#include "store/internal/member.h"

enum survey_side { SURVEY_SOURCE, SURVEY_TARGET, SURVEY_SIDES };

static inline const char *survey_side_name(enum survey_side side)
{
	return side == SURVEY_SOURCE ? "source" : "target";
}

/* What surveys need of their process. What it points to must outlive all
 * surveys. */
struct survey_home {
	const struct store_registry *registry;
	struct sched *sched;
	/* Points to the state, which is NULL if there is none. */
	struct state *const *state;
	struct worker *worker; /* the state's; NULL: it is read on the loop */
};

struct survey;

/* A route's interest in the servers at one of its ends. All members are
 * private. */
struct survey_end {
	struct list link;
	struct survey *survey; /* NULL: that end has no list of servers */
	const struct conf_route *conf;
	enum survey_side side;
};

struct survey_ends {
	struct survey_end at[SURVEY_SIDES];
};

/* Call this before any store of the route is used. It contacts no server yet.
 * `conf` is borrowed until survey_leave(). */
void survey_join(struct survey_ends *ends, const struct survey_home *home,
		 const struct conf_route *conf);
/* Also allowed if `ends` is all zero. */
void survey_leave(struct survey_ends *ends);

/* The roster of that end, or NULL. */
struct roster *survey_roster(const struct survey_ends *ends,
			     enum survey_side side);
/* Begins the first round at both ends, so that their waits overlap. */
void survey_prepare(const struct survey_ends *ends);

#endif /* KV_SURVEY_H */
