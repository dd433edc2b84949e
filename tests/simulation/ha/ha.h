/* ha.h: `sim --ha`: two or three real agents take turns to run one route.
 *
 *   ha_agent.c  starts, stops and kills an agent
 *   ha_wrap.c   stands between an agent and its state file, lead and route
 *   ha_run.c    what befalls the agents, and the end of a run
 *   ha_check.c  who leads, and what must hold when that changes
 *
 * Each agent has its own scheduler, memory and state, so that it can be frozen
 * or killed alone. sim->agent and sim->state show the one that leads, if any:
 * the other actors and checks see one agent that crashes and comes back.
 */
#ifndef HA_H
#define HA_H

#include "../route/sim.h"
#include "agent/process/agent.h"

#define HA_AGENTS 3

struct ha_agent {
	struct sim *sim;
	char name[2];
	struct sim_sched sched;
	struct sim_mem mem;
	struct state_copy file, older;
	/* It is also CLOSING while it replaces a route that has lost the lead.
	 */
	enum life life;
	bool exits; /* it was told to stop */
	struct store_registry registry;
	struct agent *agent;
	struct agent_load load;
	struct state *state;	   /* while the agent has it open */
	struct route *route;	   /* from its start until it has closed */
	void (*closed)(void *ctx); /* the agent's callback of route_close() */
	void *closed_ctx;
	struct lead_read read;
	bool reads; /* `read` is under way */
	uint64_t frozen_until_ms;
	bool knows_all;	  /* it led last, and has kept its state */
	bool knows_pause; /* ... or had loaded the pause, see ha_damage() */
};

enum ha_setting {
	HA_OFF,	  /* the first agent runs alone */
	HA_FIRST, /* switched on; the others wait for the first base */
	HA_ON,
	HA_ENDING /* switched off; the first agent has yet to end the journal */
};

struct ha {
	struct ha_agent agents[HA_AGENTS];
	size_t n;
	struct store_ops ops;
	uint32_t ttl_ms;
	char dir[64]; /* of the journal */
	enum ha_setting setting;
	bool switches, damages, freezes; /* what may happen in this run */
	bool only_loads;		 /* a leader does not start its route */
	struct ha_agent *leader;
	struct ha_agent *asked; /* it owes the person an answer */
	/* checks */
	unsigned clients, holder, term; /* see sim_sched.client */
	unsigned unfenced;		/* the last client without `ha` */
	uint64_t lock;			/* the lease of the last one */
	uint32_t era;			/* of the target */
	bool damaged;			/* the journal may lack something */
	bool repairs;			/* a base was begun since */
	bool pause_at_risk;		/* the pause is from before that */
	bool pause_is_lost;		/* ... and the new holder lacks it */
	uint64_t hold, hold_ms;		/* the leader's, and since when */
	uint64_t journal_writes;
};

/* ha_agent.c */
/* The code that runs from now on, and what it allocates, belongs to this agent.
 * NULL: to none. */
void ha_enter(struct sim *sim, struct ha_agent *a);
void ha_start(struct ha_agent *a);
void ha_stop(struct ha_agent *a);
void ha_kill(struct ha_agent *a);
/* Call this after each step of the agent: it may have ended. */
void ha_reap(struct ha_agent *a);
/* NULL: the agent has not added it yet, or is not up. */
struct agent_route *ha_route_of(const struct ha_agent *a);

/* ha_wrap.c */
void ha_wrap_set(struct ha_agent *a);
struct store_ops ha_store_ops(const struct sim *sim);
/* The target sees the agent as another client from now on. Each lead is a
 * client of its own, so that the checks can tell the terms of an agent apart.
 */
void ha_new_client(struct ha_agent *a);

/* ha_run.c, for sim_run.c */
void ha_init(struct sim *sim);
void ha_step(struct sim *sim);
void ha_storm(struct sim *sim);
/* Ends the faults and times a take-over. An agent leads afterwards. */
void ha_rest(struct sim *sim);
/* Stops all agents. sim->state is then what a new one loads. */
void ha_finish(struct sim *sim);
void ha_free(struct sim *sim);

/* ha_check.c */
void ha_applied(struct fake_world *w, struct fake_key *key,
		const struct store_op *op, void *ctx);
/* The agent starts a->route. */
void ha_route_starts(struct ha_agent *a);
/* Call this whenever an agent may have changed. */
void ha_look(struct sim *sim);
/* The agent must know of a pause that was answered. */
void ha_check_pause(const struct ha_agent *a);
/* The journal was wiped, or has gone back. */
void ha_damage(struct sim *sim);
/* In the calm: the journal has no gap, and is not much larger than a base. */
void ha_check_journal(struct sim *sim);

#endif /* HA_H */
