/* raisers.h: gives all routes of an agent to one ZooKeeper ensemble the same
 * budget of steps, and the same turns (store/internal/raising.h). A budget is
 * renewed after a day. */
#ifndef KV_UPKEEP_RAISERS_H
#define KV_UPKEEP_RAISERS_H

#include "agent/context/budget.h"
#include "store/internal/raising.h"
#include "store/store.h"

/* A zero-filled one is empty. */
struct raisers {
	struct ensemble *first;
};

/* The limits for one request. */
struct raising {
	struct store_raising limits;
	const struct conf_route *conf;
	struct budget *keys; /* NULL, or the route's max_writes */
	struct budget own;   /* for the time in which that has no limit */
	struct store_raiser trial;
};

/* For the gaps that a comparison has found. `keys` may be NULL. */
struct store_raising *raising_for_gaps(struct raising *r, struct raisers *all,
				       const struct conf_route *conf,
				       struct store *target,
				       struct budget *keys);
/* For the steps that a watch has seen. Only `keys` limits them. */
struct store_raising *raising_for_steps(struct raising *r, struct raisers *all,
					struct store *target,
					struct budget *keys);
/* Makes it a dry run's, which leaves the budget as it is. */
void raising_pretend(struct raising *r);

/* Why a counter stays so many steps behind, and what to do, as a new string.
 * `refused` is the server's error, or NULL. */
char *raising_explain(uint64_t steps, const char *refused) KV_MUSTCHECK;

/* No request may be under way. */
void raisers_clear(struct raisers *all);

#endif /* KV_UPKEEP_RAISERS_H */
