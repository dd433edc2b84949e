/* harness.h: what a process gives to its routes: a state, its worker, and fake
 * stores. sim, duo, gather and the lab run real routes in it. They choose each
 * route's parameters and the order of all steps, which agent/process would not
 * let them.
 *
 *   DOWN --harness_start--> UP --harness_close--> CLOSING --harness_exit-->
 * DOWN
 *                            `-------harness_crash---`------------------> DOWN
 *
 * Only the state outlives the process. Errors fail the run (trace.h).
 */
#ifndef HARNESS_H
#define HARNESS_H

#include "agent/route/route.h"
#include "fake_store.h"
#include "state_copy.h"

#define HARNESS_ROUTES 3

enum life { LIFE_DOWN, LIFE_UP, LIFE_CLOSING };

struct harness_route {
	struct harness *harness;
	struct store *source, *target;
	struct route *route; /* NULL: it is not open */
};

struct harness {
	struct sim_sched *sched;
	struct sim_mem *mem;
	struct store_ops ops; /* may be changed while it is down */
	/* May be NULL. The last route has closed, and the stores are next. */
	void (*routes_closed)(void *ctx);
	void *ctx;

	struct state *state; /* also open while the process is down */
	enum life life;
	struct store_registry registry;
	struct worker *worker;
	struct harness_route routes[HARNESS_ROUTES];
	unsigned closing; /* stores and workers that have not closed yet */
};

/* The process is down, and has no state. */
void harness_init(struct harness *h, struct sim_sched *sched,
		  struct sim_mem *mem);
/* Gives a process that is down another state. */
void harness_load_state(struct harness *h, struct slice bytes);

/* The process is up, and has no routes. These three return false if the run has
 * failed. */
bool harness_start(struct harness *h);
/* `out` is the source or the target of one of h->routes. */
bool harness_open_store(struct harness *h, const char *uri, unsigned flags,
			struct store **out);
/* Opens route `i`, whose stores are open. Fills in the scheduler, the worker,
 * the state and the stores of `params`. The caller starts the route. */
bool harness_open_route(struct harness *h, size_t i,
			struct route_params params);
/* Closes route `i` alone. Its stores stay open for harness_open_route(). */
void harness_close_route(struct harness *h, size_t i, uint64_t drain_ms);

/* kill -9. Writes that were sent may still land. */
void harness_crash(struct harness *h);

/* Closes the routes, and then the stores and the worker. */
void harness_close(struct harness *h, uint64_t drain_ms);
bool harness_has_closed(const struct harness *h);
/* Ends a process that has closed, and checks that nothing of it is left. */
void harness_exit(struct harness *h);
/* The same, but does not keep the state. */
void harness_exit_for_good(struct harness *h);

/* Call this at the end of a run, in whatever condition the process is. */
void harness_free(struct harness *h);

/* Fails the run if a process that has exited left memory, tasks or timers. */
void check_nothing_left(const struct sim_sched *sched,
			const struct sim_mem *mem);

#endif /* HARNESS_H */
