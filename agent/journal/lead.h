/* lead.h: decides which of several agents runs a route, by a lock in the
 * route's target. The agent that gets the lock loads the journal (journal.h)
 * into its state file, and only then starts the route.
 *
 *   ASKING --> STANDBY --> LOADING --> LEADER --> LOST
 *       `------------------^     `--> OFF
 *
 * A lead serves one term at most. After LOST, close the route, its target and
 * the lead, and open all three again. Call everything on the loop thread.
 */
#ifndef KV_LEAD_H
#define KV_LEAD_H

#include "agent/journal/bulletin.h"
#include "agent/journal/journal.h"
#include "state/summary.h"

enum lead_role {
	LEAD_ASKING,  /* it is not known whether another agent has the lock */
	LEAD_STANDBY, /* another agent has it */
	LEAD_LOADING, /* this one has it, and reads the journal */
	LEAD_LEADER,  /* start the route; its target is fenced */
	LEAD_LOST,
	LEAD_OFF /* see LEAD_END: start the route without a journal */
};

enum lead_mode {
	LEAD_WAIT, /* for the lock, for as long as it takes */
	/* Take the lock from its holder, and replace the journal with what the
	 * state file has. For a pass that makes a new ledger. */
	LEAD_REPLACE,
	/* `ha` was switched off: load the journal one last time, delete it, and
	 * release the lock. */
	LEAD_END
};

#define LEAD_PASS_MS 1000

/* What to do with a lock that has come to this agent. */
enum lead_choice {
	LEAD_KEEP,
	LEAD_UNDECIDED, /* hold it, and ask again after lead_reconsider() */
	LEAD_PASS,   /* release it, and leave it to others for LEAD_PASS_MS */
	LEAD_ABSTAIN /* release it, and stand by until lead_reconsider() */
};

/* Everything that it points to is borrowed until the lead is closed. */
struct lead_params {
	struct journal_place place;
	struct store *target; /* the route's; fenced when the lead is taken */
	const char *me;	      /* names this agent to the others */
	uint32_t ttl_ms;
	enum lead_mode mode;
	/* See state_replay. */
	state_compare_stores compare_stores;
	/* The role or the error has changed. Do not close the lead in here. */
	void (*changed)(void *ctx);
	/* The target has lost records of this term. May be NULL. */
	void (*lost_records)(void *ctx);
	/* Asked before the journal is loaded. NULL: the lock is kept. */
	enum lead_choice (*choose)(void *ctx, bool was_seized);
	/* Would `choose` give up even a lock that was seized? May be NULL. */
	bool (*is_barred)(void *ctx);
	void *ctx;
};

/* A standby takes the lead to share what its file knows beyond the journal. */
struct lead_sharing {
	uint64_t at_ms;	  /* the next attempt; 0: it knows no more */
	uint64_t wait_ms; /* after the last attempt that got the lock */
	bool had_lock;	  /* since the last read */
};

struct lead_status {
	enum lead_role role;
	const char *leader; /* "": not known */
	/* Why the lock or the journal is out of reach, and since when by the
	 * wall clock. The lead keeps trying. */
	struct kv_err error;
	uint64_t error_since_ms;
	uint64_t reads; /* how often the journal has been read into the file */
};

struct lead;

/* The lead does nothing before lead_start(). */
struct lead *lead_open(const struct lead_params *p) KV_MUSTCHECK;
void lead_start(struct lead *l);
/* Call this when the route is closed. A leader writes the rest of its journal
 * and releases the lock. `closed` is called later. */
void lead_close(struct lead *l, void (*closed)(void *ctx), void *ctx);

/* For route_params.journal. */
struct journal *lead_journal(struct lead *l);
/* Valid until the loop turns. */
struct lead_status lead_status(const struct lead *l);

/* The key and the token of a leader's lock, for a write that depends on it at
 * marks_uri(). The key is valid until the lead is closed. */
struct slice lead_lock(const struct lead *l, uint64_t *token);

/* Takes the lock from the agent that holds it, which becomes a standby. If that
 * fails, lead_status() has the error, and the lead waits as before. */
void lead_seize(struct lead *l);
/* The same, but reads the leader's bulletin first, and leaves the lock alone if
 * that has a command. */
void lead_ask(struct lead *l);
/* Has lead_ask() just found such a command? True only once for each. */
bool lead_take_refusal(struct lead *l);

/* Sets a leader's bulletin, which is written soon if it has changed. */
void lead_post(struct lead *l, const struct bulletin *b);
/* Has the bulletin's command been in the target for so long that no lead_ask()
 * can still take the lock? */
bool lead_has_announced(const struct lead *l);
/* At a standby, the leader's bulletin as of the last lead_read(). */
const struct bulletin *lead_bulletin(const struct lead *l);
/* NULL, unless that read has kept the state file, as the journal is missing or
 * older. Then the phase that `head` shows, or "". */
const char *lead_unloaded_phase(const struct lead *l);

/* Does this agent lead, and did it begin with a pause that the journal lacked?
 */
bool lead_has_brought_pause(const struct lead *l);

/* Stops competing for the lock until lead_reconsider(). False: it is too late,
 * or the lock is being seized. */
bool lead_abstain(struct lead *l);
/* The answer of `choose` may have changed. */
void lead_reconsider(struct lead *l);
/* Has a standby read the journal now, so that a take-over is quick. */
void lead_prefetch(struct lead *l);

/* The attempts that have failed so far, for the lead that replaces this one. */
struct lead_sharing lead_sharing(const struct lead *l);
void lead_continue_sharing(struct lead *l, struct lead_sharing sharing);

struct lead_read {
	void (*done)(struct lead_read *q); /* [in] called once, later */
	struct kv_err err;
	struct list link; /* private */
};

/* Brings the state file up to date with the journal as it is now, without
 * taking the lead. This includes the status that the leader saved last. A
 * leader's file is always up to date. */
void lead_read(struct lead *l, struct lead_read *q);

#endif /* KV_LEAD_H */
