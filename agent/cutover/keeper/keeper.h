/* keeper.h: which store of a route is primary. Each route that has had a
 * switch gets a keeper, which keeps three things in agreement: the marks and
 * notices in the stores (agent/write/marks/marks.h), the cut row in the state
 * file, and which of ROUTE and ROUTE-back runs.
 *
 *   READ the marks --> a newer one was found ----------------> SAVE --> routes
 *                  |-> a switch was requested --> WRITE its mark --^
 *                  `-> the cut row's mark or notice is missing --> WRITE it
 *
 * Every switch takes this path, whether it was requested here or another
 * process has made it. Only an agent with a configuration file has keepers.
 */
#ifndef KV_KEEPER_H
#define KV_KEEPER_H

#include "agent/process/agent.h"

struct primary_status {
	enum mark_side side; /* of ROUTE, not of ROUTE-back */
	enum way_back_state way;
	uint64_t since_ms;
	uint64_t generation;
	/* Why the primary store has no readable mark, so that only the state
	 * file records the switch. NULL: it has one, or that is not known yet.
	 */
	const char *unmarked;
	bool old_asked;	  /* the agent has probed the other store */
	bool old_answers; /* ... and it answered the last time */
	bool is_forced;	  /* see struct mark */
	bool is_stopped_by_edit;
};

/* False: the route has had no switch, or is a ROUTE-back. Valid until the loop
 * turns. */
bool agent_primary(const struct agent_route *r, struct primary_status *out);

/* Has the route failed over, so that nothing is mirrored until a rejoin? */
static inline bool agent_awaits_rejoin(const struct agent_route *r)
{
	struct primary_status st;

	return agent_primary(r, &st) && st.way == MARK_WAITING;
}

/* The reason for which such a route waits. */
static inline enum wait_reason
primary_wait_reason(const struct primary_status *st)
{
	if (st->is_stopped_by_edit) {
		return WAIT_REVERSE_STOPPED;
	}
	return wait_after_failover(st->side == MARK_SOURCE, st->is_forced);
}

/* Was the route cut over, so that ROUTE-back runs in its place? */
static inline bool agent_runs_back(const struct agent_route *r)
{
	struct primary_status st;

	return agent_primary(r, &st) && st.side == MARK_TARGET &&
	       st.way == MARK_RUNNING;
}

/* As agent_primary, from a cut row of the state file alone. False: it records
 * no switch. */
bool primary_status_of(const struct state_cut *row, struct primary_status *out);

/* Has the route's direction been checked against the marks since the start? */
bool agent_knows_direction(const struct agent_route *r);

/* A request to a keeper. Zero it and set the members marked [in]. Except for
 * FORGET, the keeper first follows a newer mark, if it finds one. */
struct keeper_ask {
	enum keeper_ask_kind what; /* [in] */
	enum mark_side side;	   /* [in] */
	/* [in] for SWITCH: way, index, and time_ms (0: now). */
	struct mark mark;
	const char *command; /* [in] for SWITCH, such as "failover" */
	/* [in] The route that runs afterwards must compare both stores. */
	bool reconciles;
	/* [in] for the first SWITCH of a group: the `cut_row`s of the
	 * others. */
	const struct state_cut *with;
	/* [in] for the others: the switch has happened, whatever fails now. */
	bool decided;
	/* [in] Fail if the side denies the mark. */
	bool needs_mark;
	/* [in] for LOOK: with `ha`, fail unless the other side takes a journal.
	 */
	bool tries_old;
	/* [in] for LOOK: fail if both addresses lead to one store. A dry run of
	 * a first switch writes no probe to find that out. */
	bool needs_two_ends;
	bool is_dry_run;
	/* [in] for LOOK: a stranger's mark at the side becomes the route's own
	 * cut row, so that the other store can rejoin. */
	bool adopts;
	/* [in] or NULL. Unless `decided`, the mark is written only while this
	 * lock of a lead is held, so that a take-over ends the cutover. */
	const char *lock;
	uint64_t token;
	/* [in] Called once, later. It must not call the keeper. */
	void (*done)(struct keeper_ask *q);

	/* After an error of SWITCH, the direction is not the requested one.
	 * KV_REFUSED: somebody else has switched the route. */
	struct kv_err err;
	char
	    retrying[KV_ERR_TEXT_MAX]; /* until `done`: the last error, or "" */
	bool old_answers;	       /* LOOK */
	/* LOOK: why the old store is alive but cannot be read, or "". */
	char old_refusal[KV_ERR_TEXT_MAX];
	/* LOOK: the side has no mark for the route, or has it only because
	 * an agent has written it again. */
	bool has_lost_mark;
	/* LOOK: the generation of each side's mark_findings.stranger; 0: none.
	 */
	uint64_t stranger[2];
	char stranger_from[2][HANDOVER_TEXT]; /* its mark.from, or "" */
	/* LOOK: the old store has handed over to this one already, or "". */
	char other_primary[HANDOVER_TEXT];
	char unmarked[KV_ERR_TEXT_MAX]; /* why no mark can be used, or "" */
	struct state_cut cut_row; /* PLEDGE: as it will be after the switch */
	bool lacks_notice;	  /* FORGET: it was denied at the source */
	bool stays_cut;		  /* FORGET: by the mark of overlapping trees */
	bool switched; /* INQUIRE: the switch of `mark` has happened */
	uint32_t write_timeout_ms; /* INQUIRE: of the store at `side` */
	bool unsure;		   /* SWITCH: its mark may have been written */
	bool is_overtaken; /* SWITCH: by a switch that was made elsewhere */
	uint64_t began_ms; /* when it was asked */

	/* private */
	struct list link;
	bool lost_lock;
};

/* After an error, `done` is not called. KV_CANCELED: the agent is stopping.
 * KV_BAD_ARGUMENT: see agent_check_frozen. */
int keeper_ask(struct agent *a, const char *name, struct keeper_ask *q,
	       struct kv_err *err) KV_MUSTCHECK;
/* While one store of a route answers, the other gets this long. */
#define KEEPER_SILENT_MS 5000
/* Does this LOOK wait for its side, while the other one has answered? */
bool keeper_has_heard_only_old(struct agent *a, const char *name,
			       const struct keeper_ask *q);
/* Takes back a LOOK that has not been answered. */
void keeper_abandon(struct agent *a, const char *name, struct keeper_ask *q);

/* A generation above all that the route's keeper has seen. */
uint64_t keeper_next_generation_of(struct agent *a, const char *name);
/* The switch of this generation is off: removes the route's pending mark. */
void keeper_withdraw(struct agent *a, const char *name, uint64_t generation);

/* Does the route's mark list a subtree that its filters no longer leave out?
 * The keeper must have read the marks. */
bool keeper_has_lost_exclude(const struct agent_route *r);

/* Makes the route's keeper read the marks soon. */
void keeper_read_marks(struct agent_route *r);
/* The same, but only in the agent of `run`. */
void keeper_wake_route(struct agent_route *r);
/* Is a keeper in a round, or about to begin one? */
bool keeper_any_is_busy(struct agent *a);

/* ---- for hooks.c ---- */

void keeper_stop_all(struct agent *a);
void keeper_free_all(struct agent *a);

#endif /* KV_KEEPER_H */
