/* ha.h: `sim --ha`: two or three agents take turns to run one route.
 *
 *   ha_agent.c  an agent: its lead and its route; start, stop, kill
 *   ha_run.c    what befalls the agents, and the end of a run
 *   ha_check.c  who leads, and what must hold when that changes
 *
 * Each agent has its own scheduler, memory and state, so that it can be frozen
 * or killed alone. sim->agent and sim->state show the one that leads, if any:
 * the other actors and checks see one agent that crashes and comes back.
 */
#ifndef HA_H
#define HA_H

#include "agent/journal/lead.h"
#include "sim.h"

#define HA_AGENTS 3

/* A copy of a state file. Without bytes there is no file. */
struct ha_file {
	uint8_t *bytes;
	size_t n;
};

struct ha_agent {
	struct sim *sim;
	char name[2];
	struct sim_sched sched;
	struct sim_mem mem;
	struct sim_agent parts;
	struct store *meta;
	struct lead *lead;
	struct state *state; /* while it runs */
	struct ha_file file, older;
	struct lead_read read;
	bool reads;   /* `read` is under way */
	bool started; /* its route */
	bool exits;   /* when it has closed; else it opens everything again */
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
	uint64_t hold, hold_ms;		/* the leader's, and since when */
	uint64_t journal_writes;
};

/* ha_agent.c */
/* What is allocated from now on belongs to this agent. NULL: to none. */
void ha_enter(struct sim *sim, struct ha_agent *a);
void ha_start(struct ha_agent *a);
void ha_stop(struct ha_agent *a);
void ha_kill(struct ha_agent *a);
/* After each step of the agent: does what its lead asks for. */
void ha_react(struct ha_agent *a);
void ha_save(struct ha_agent *a, struct ha_file *to);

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
/* Call this whenever an agent may have changed. */
void ha_look(struct sim *sim);
/* The agent must know of a pause that was answered. */
void ha_check_pause(const struct ha_agent *a);
/* The journal was wiped, or has gone back. */
void ha_damage(struct sim *sim);
/* In the calm: the journal has no gap, and is not much larger than a base. */
void ha_check_journal(struct sim *sim);

#endif /* HA_H */
