/* primary_int.h: the inside of a keeper.
 *
 *   primary.c         READ and WRITE, and the requests
 *   primary_places.c  SAVE and PLACES
 *   primary_group.c   pending marks
 */
#ifndef KV_PRIMARY_INT_H
#define KV_PRIMARY_INT_H

#include "agent/cutover/primary.h"
#include "agent/process/agent_int.h"

struct keeper {
	struct agent *agent;
	struct agent_cut *cut;
	struct sched_timer timer;
	bool busy;  /* a round is under way */
	bool again; /* its reads are canceled, or are out of date */
	bool stopped;
	struct list asks;
	struct primary_ask *ask; /* the one that this round serves, or NULL */

	/* The route as the configuration had it when the round began. */
	struct conf_route conf;
	struct store *named[2];
	struct agent_marks at;
	char *stores; /* see fingerprint.h */

	struct mark_read reads[2];
	enum mark_side needed; /* the round cannot do without this side */
	struct mark_write write;
	uint64_t highest; /* of all generations seen */

	bool settled;		   /* a round has ended */
	bool asked[2], answers[2]; /* by side, at its last read */
	bool old_is_back;	   /* after a failover; the log has said so */
	char unmarked[KV_ERR_TEXT_MAX];
	uint64_t denied_ms; /* the last denied write of the mark; 0: none */

	bool undecided;	     /* the last round has found a pending mark */
	uint64_t verdict_of; /* the generation that `switched` is about */
	bool switched;
	struct primary_ask inquiry; /* to the keeper of the first route */
	bool inquiring;
	bool led_first; /* this agent led that route when the inquiry began */

	/* SAVE and PLACES */
	struct agent_job job;
	struct state_cut next;
	uint64_t reconcile_ms; /* an order for the route that runs afterwards */
	bool marked;	       /* `next` is in a store already */
	struct kv_err err;
	unsigned closing; /* routes that must end before the others start */
};

/* ---- primary.c ---- */

/* Ends a round, and answers its request with `err`. The next one begins after
 * the usual time, or at once if a request waits. */
void keeper_end(struct keeper *k, const struct kv_err *err);
void keeper_wake(struct agent_cut *cut, struct agent *a);
/* Goes on with the round by k->write, whose `what` and `mark` are set. */
void keeper_write(struct keeper *k, enum mark_side side);

/* ---- primary_group.c ---- */

/* If the newest mark is pending, spends the round on it and returns true. */
bool keeper_resolve(struct keeper *k);
/* Answers PRIMARY_INQUIRE, and ends the round. */
void keeper_answer_inquiry(struct keeper *k);

/* ---- primary_places.c ---- */

/* Makes the ledger that a cutover has prepared survive a restart, then calls
 * `done`. The result is in k->err. */
void keeper_prepare(struct keeper *k, void (*done)(struct agent_job *job));
/* Drops the ledger of ROUTE-back, which must not run, then calls `done`. */
void keeper_drop_back(struct keeper *k, void (*done)(struct agent_job *job));
/* Saves that `side` is primary, lets the routes change places, and ends the
 * round. `mark` NULL: there was never a switch. */
void keeper_take(struct keeper *k, enum mark_side side,
		 const struct mark *mark);

#endif /* KV_PRIMARY_INT_H */
