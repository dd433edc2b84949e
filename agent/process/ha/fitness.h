/* fitness.h: could this agent do the work of a route with `ha`, and does it
 * have the stores of the route's journal? Leaders and standbys check alike, and
 * write to no store for it.
 *
 *   fitness.c         puts the findings of a route together
 *   fitness_source.c  the source answers, and may be read
 *   fitness_disk.c    the state file can be written
 *   fitness_stores.c  the stores are those of the journal
 */
#ifndef KV_FITNESS_H
#define KV_FITNESS_H

#include "agent/process/agent.h"

struct lead;

enum fitness_stores {
	FITNESS_STORES_UNKNOWN,
	FITNESS_STORES_SAME,
	FITNESS_STORES_OTHER
};

struct fitness {
	bool is_known; /* the first check has ended */
	/* Why this agent could not do the work; KV_OK: it could. */
	struct kv_err trouble;
	uint64_t since_ms; /* of the trouble, by the wall clock */
	/* For how long a silent source had not answered by then. Less than a
	 * TTL. */
	uint64_t unnoticed_ms;
	/* The source has answered this process before, but now fails its check,
	 * or is overdue. */
	bool has_lost_source;
	/* UNKNOWN until the journal has been read and judged. SAME at a leader,
	 * and if there is no journal or it names no stores yet. OTHER: the
	 * agent cannot show that they are the same. */
	enum fitness_stores stores;
	/* With OTHER: why, and what to do. Valid until the loop turns. */
	const char *stores_reason;
	uint64_t stores_since_ms;
	/* With SAME at a standby: the journal has other filters or policies. */
	bool has_other_filters;
	/* As the source last reported it for this route's tree; "": it has
	 * none, or that is not known. */
	char source_identity[STORE_IDENTITY_MAX];
};

/* Makes no request. All zeros for a route that is not checked: one without
 * `ha`, one that is cut or runs once, a pass, or a dry run. */
struct fitness agent_fitness(const struct agent_route *r);

/* What a standby has found against itself. HEALTH_FINE: nothing, or it is no
 * standby. */
struct route_health agent_standby_health(const struct agent_route *r);

/* The source at the address that a journal has named, if that is another one
 * and the agent has recognized the store; otherwise NULL. It is not open. */
const struct store *fitness_source_alias(const struct agent_route *r);

/* The same of a leader whose route has not met that trouble itself yet. */
struct route_health agent_starting_health(const struct agent_route *r,
					  enum route_phase phase);

/* ---- for the life of a route ---- */

/* Joins the checks that routes share. The route must be open. */
void fitness_open(struct agent_route *r);
/* Begins to compare the stores. `lead` is the route's. */
void fitness_start(struct agent_route *r, struct lead *lead);
/* Ends the comparison; call it before the route or its lead is closed. */
void fitness_stop(struct agent_route *r);
/* Call this just before the source is given back. A route that has replaced
 * this one by then keeps the results of the shared checks. */
void fitness_close(struct agent_route *r);

/* Is the route known to have these stores, which its journal names (see
 * route/identity/fingerprint.h)? NULL: it is. Otherwise why not, until the loop
 * turns. */
const char *fitness_doubt_stores(struct agent_route *r, const char *stores);

#endif /* KV_FITNESS_H */
