/* env_life.h: the events that concern all parts of a route's env. */
#ifndef KV_ENV_LIFE_H
#define KV_ENV_LIFE_H

#include "agent/context/env.h"

/* Sets up the parts of a zeroed env whose first members are filled in.
 * `most_ops`: no batch may have more keys; 0: the target's limits decide. */
void env_init(struct route_env *env, uint32_t most_ops);
/* Frees what the env holds. Nobody may wait for one of its budgets. */
void env_clear(struct route_env *env);

/* The route has loaded this checkpoint and these counts from the state. */
void env_loaded(struct route_env *env, const struct state_checkpoint *cp,
		const struct state_list_counts *counts);
/* A reconcile has ended; see position_reconciled() for the arguments. */
void env_reconciled(struct route_env *env, uint64_t index, bool exact,
		    uint64_t run);

#endif /* KV_ENV_LIFE_H */
