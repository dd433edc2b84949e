/* cutover_int.h: the inside of a cutover.
 *
 *   cutover.c           the steps, one after the other
 *   cutover_orders.c    the beginning, a cancel, the end of the agent
 *   cutover_status.c    what is reported
 *   cutover_look.c      who is still at the source, and may we write there?
 *   cutover_preview.c   the parts of LOOK, one after the other
 *   cutover_findings.c  what will not be the same, and whether it blocks
 *   cutover_counters.c  ZooKeeper's counters of sequential names
 *   cutover_verify.c    the comparison of both sides
 *   cutover_judge.c     which of its differences count
 *   cutover_switch.c    the ledger that is made, and the request to switch
 *   cutover_group.c     several routes that switch together
 *   cutover_finish.c    the end of the way back
 *   failover.c          the steps of a failover and of a rejoin
 */
#ifndef KV_CUTOVER_INT_H
#define KV_CUTOVER_INT_H

#include "agent/cutover/cutover.h"
#include "agent/process/agent_int.h"
#include "agent/read/adopt.h"
#include "agent/upkeep/left_out.h"
#include "agent/write/env.h"
#include "agent/write/key_table.h"

/* It outlives a cutover that is aborted, as raising may take long. */
struct cutover_raise {
	struct route_raise raise;
	struct cutover *cutover; /* NULL: nobody waits any more */
};

/* How long a failover, --finish and --forget wait for the lead. They must also
 * work while the store that has the lock is dead. */
#define CUTOVER_LEAD_MS 5000

/* How many keys of a page go into the write that tests our rights. */
#define CUTOVER_TRIED 8

/* The part of LOOK that comes next, once the source has been read. */
enum cutover_preview {
	PREVIEW_LEFT_OUT,
	PREVIEW_LEASES,
	PREVIEW_COUNTERS,
	PREVIEW_BEFORE,
	PREVIEW_AFTER,
	PREVIEW_DISCARD,
	PREVIEW_END
};

/* What the judgement of a comparison has found. */
struct cutover_judged {
	struct cutover_keys different;
	struct finding unmirrored, foreign, stale, expired;
	struct reread restore; /* the expired keys */
};

struct cutover {
	struct list link; /* in agent.cutovers */
	struct agent *agent;
	struct cutover_status st;
	char *name, *back, *names;
	/* The routes that switch together form a ring. A single one is its own
	 * peer. */
	struct cutover *peer;
	char *group; /* see mark.group */
	bool has_ha;
	bool is_first;	    /* in the command */
	bool is_ready;	    /* it has passed LOOK */
	uint64_t pledged;   /* the generation of its pending mark, or 0 */
	char *save;	    /* see cutover_order */
	char *lock;	    /* see primary_ask */
	uint64_t lead_ms;   /* since when it waits for the lead, or 0 */
	char *preview_name; /* of the preview's ledger */
	/* The one that a planned cutover cuts, or ROUTE in a rejoin. NULL: it
	 * was removed, or none is needed. */
	struct agent_route *live;

	struct primary_ask ask;
	bool asking; /* `ask` is under way */
	bool asked;  /* LOOK has read the marks */

	/* The source, for the cutover's own requests. */
	struct store *source;
	struct store_scan scan;
	struct store_write trial; /* its `data` is the page with the keys */
	struct store_op tried[CUTOVER_TRIED];
	bool scanning;	      /* `scan` or `trial` is under way */
	bool more;	      /* LOOK: there are more pages */
	uint64_t source_keys; /* that the filter lets through */
	struct left_out left_out;
	struct state_dropped dropped;
	uint64_t
	    lease_left_ms;  /* of the clients that were listed; 0: unknown */
	struct arena after; /* holds scan.after */

	struct sched_timer timer;
	uint64_t step_ms;   /* sched_now() when the step began */
	uint64_t freeze_ms; /* when FREEZE began first */
	uint64_t heard_ms; /* when the source last changed, or could begin to */
	uint64_t changed_ms;  /* when it really changed last; 0: never */
	bool heard;	      /* ... since DRAIN began */
	uint64_t asked_ms;    /* when somebody last asked for the status */
	bool drained;	      /* st.index is known, and the watch wants it */
	const char *prepared; /* a ledger that an abort drops, or NULL */

	struct cutover_raise *raise; /* counters are being raised; or NULL */
	bool raised;		     /* that is done, in this step */
	bool gives_up; /* clients have stayed beyond the timeout */
	bool looked;   /* the clients at the source are known */

	enum cutover_preview preview;
	uint64_t preview_ms;	 /* when that part began */
	struct key_table moving; /* keys that changed during the preview */

	bool no_ttl;	     /* the old store is known to have no TTL znodes */
	bool expires;	     /* for the job: the target is the old ZooKeeper */
	bool compares_again; /* the judgement wants another comparison */
	uint64_t unheard;    /* 1 + env->watch.unheard at the last judgement */

	struct adopt *adopt;
	struct agent_route *pass;
	void (*when_passed)(struct cutover *c);
	uint64_t pass_index; /* of its target */
	uint64_t new_index;  /* of its source */
	struct rescue *rescue;

	struct agent_job job;
	bool job_busy;
	void (*job_work)(struct cutover *c, struct state *st);
	void (*job_done)(struct cutover *c);
	struct kv_err err;
	/* For the job: the numbers of both ledgers, and how the route that runs
	 * maps keys. */
	int64_t live_number, next_number;
	enum mapping_mode mapping;
	struct cutover_judged judged; /* its result */
	void (*when_judged)(struct cutover *c);
	struct failover_facts facts; /* the result of another job */
	enum cutover_step after_prepare;
	const char *discarded;

	enum cutover_end ending; /* becomes st.end when nothing is pending */
	struct agent_command *cancel; /* answered at the end */
	bool stopped;		      /* the agent ends */
};

/* ---- cutover_status.c ---- */

uint64_t cutover_now(const struct cutover *c);
/* The cutover after `c`, or with NULL the first one. NULL: no more. */
struct cutover *cutover_next(struct agent *a, const struct cutover *c);
/* The last cutover of the route, or NULL. */
struct cutover *cutover_named(struct agent *a, const char *name);
void cutover_add_key(struct cutover_keys *k, struct slice key,
		     const char *kind);
/* Takes the key off the list, if it is there. k->n stays. */
void cutover_unlist_key(struct cutover_keys *k, struct slice key);
void cutover_clear_keys(struct cutover_keys *k);
/* The last three keys of the list, as "/a, /b". */
const char *cutover_name_keys(const struct cutover_keys *k, char *text,
			      size_t cap);

/* ---- cutover_orders.c ---- */

/* The route is being removed: a cutover of it ends. */
void cutover_lose(struct agent_route *r);
/* Cancels the route's cutover, and answers the command when that has ended.
 * False: none is running. */
bool cutover_cancel(struct agent_route *r, struct agent_command *c);
/* The agent stops: no cutover takes another step. */
void cutover_stop_all(struct agent *a);
void cutover_free_all(struct agent *a);

/* ---- cutover.c ---- */

/* Answers the command that has canceled the cutover, if there is one. */
void cutover_answer_cancel(struct cutover *c);
/* Ends the cutover as `how`. Nothing may be under way. */
void cutover_succeed(struct cutover *c, enum cutover_end how);
/* Sets which routes st.from and st.to are. */
void cutover_set_direction(struct cutover *c, bool back);
/* The side of ROUTE that is primary afterwards. */
enum mark_side cutover_side(const struct cutover *c);
void cutover_close_rescue(struct cutover *c);
/* The route reports its changes to this cutover no more. */
void cutover_stop_hearing(struct cutover *c);
/* Gives c->source back, unless a request is under way there. */
void cutover_leave_source(struct cutover *c);

/* Cancels the requests at c->source. */
void cutover_cancel_reads(struct cutover *c);
/* Asks the source for its index, unless `drained` is set or that is under way.
 */
void cutover_ask_index(struct cutover *c);

/* Ends the cutover, and the route keeps running. The text is for the user. */
void cutover_abort(struct cutover *c, enum cutover_end end, const char *fmt,
		   ...) KV_PRINTF(3, 4);
/* The same for an error. KV_KEY_MODIFIED is a refusal, not a failure. */
void cutover_fail(struct cutover *c, const struct kv_err *err);
/* Schedules the next step. */
void cutover_step_later(struct cutover *c);
void cutover_begin_step(struct cutover *c, enum cutover_step step);
/* Has the timeout passed? The comparison of both sides does not count. */
bool cutover_is_late(const struct cutover *c);
/* Aborts, and says what has taken too long. */
void cutover_abort_late(struct cutover *c);

/* ---- cutover_look.c ---- */

/* May the route be cut over? KV_KEY_MODIFIED: not now; KV_BAD_ARGUMENT: not as
 * it is configured. err is for the user. */
int cutover_check(struct cutover *c, struct kv_err *err) KV_MUSTCHECK;
/* Then, for a planned cutover: is c->live healthy? */
int cutover_check_live(const struct cutover *c,
		       struct kv_err *err) KV_MUSTCHECK;
/* Reads the source, tests our rights there, and sets `looked`. */
void cutover_look(struct cutover *c);
/* A request at the source has ended. True: so has the cutover. */
bool cutover_read_ended(struct cutover *c);
/* Finds out how long the leases of these keys have left, notes the finding, and
 * continues with the next step. */
void cutover_look_at_leases(struct cutover *c, const struct cutover_keys *k);
/* The configuration of the route that runs afterwards. */
int cutover_next_conf(const struct cutover *c, struct conf_route *out,
		      struct kv_err *err) KV_MUSTCHECK;

/* ---- cutover_preview.c ---- */

/* Does what can be done next in LOOK. Ends a dry run, or begins FREEZE. */
void cutover_preview(struct cutover *c);

/* ---- cutover_findings.c ---- */

/* Sets the number and the text of a finding. */
void cutover_find(struct cutover *c, enum finding_kind kind, uint64_t n,
		  const char *fmt, ...) KV_PRINTF(4, 5);
/* These write the texts of the findings about the source, about its clients,
 * and from a comparison.
 */
void cutover_describe_source(struct cutover *c);
void cutover_describe_leases(struct cutover *c, const struct cutover_keys *k);
void cutover_describe_compared(struct cutover *c);
/* Aborts the cutover if a finding blocks it. */
bool cutover_is_blocked(struct cutover *c);

/* ---- cutover_counters.c ---- */

/* Raises the target's counters. True: they are raised, or there are none. Most
 * of the work is done in LOOK, while the writers still write. */
bool cutover_has_raised(struct cutover *c);
/* Does not wait any more until the counters are raised. */
void cutover_leave_raise(struct cutover *c);

/* ---- cutover_verify.c ---- */

/* Compares both sides. In VERIFY, begins the step that follows from the result.
 */
void cutover_compare(struct cutover *c);
/* Runs the route `conf` once, and calls `done` unless that fails. `adopts`: it
 * only makes its ledger, with c->adopt. Takes over `conf`. */
void cutover_run_pass(struct cutover *c, struct conf_route *conf, bool adopts,
		      void (*done)(struct cutover *c));
/* Lists the keys of clients that the pass has found. */
void cutover_take_clients(struct cutover *c, struct cutover_keys *out);
/* Ends the pass early, if there is one. */
void cutover_stop_pass(struct cutover *c);

/* ---- cutover_judge.c ---- */

/* Sorts the keys that differ into findings. */
void cutover_judge(struct cutover *c, void (*done)(struct cutover *c));

/* ---- cutover_switch.c ---- */

/* Runs `work` on the state's worker, then `done` unless the agent ends. */
void cutover_job(struct cutover *c,
		 void (*work)(struct cutover *c, struct state *st),
		 void (*done)(struct cutover *c));
/* Has the keeper read the marks, and sets `asked`. */
void cutover_ask(struct cutover *c);
/* Drops any old ledger of the route that runs afterwards, and then
 * begins the step `next`. LOOK: for the
 * ledger of the preview. */
void cutover_prepare(struct cutover *c, enum cutover_step next);
/* Drops the ledger that was begun. */
void cutover_discard(struct cutover *c, void (*done)(struct cutover *c));
/* Has the keeper switch, with the way, index and time of `mark`; NULL: forget.
 * Nothing can abort the cutover any more. */
void cutover_switch_to(struct cutover *c, const struct mark *mark);

/* The parts of cutover_switch_to: fills in c->ask, and sends it. */
void cutover_plan_switch(struct cutover *c, const struct mark *mark);
void cutover_send_ask(struct cutover *c);
/* The keeper has answered that request. */
void cutover_switched(struct primary_ask *q);

/* ---- cutover_group.c ---- */

/* Is it true of every route of the group, c included? */
bool cutover_all(const struct cutover *c, bool (*is)(const struct cutover *c));
/* c has been aborted: so are the others. */
void cutover_abort_peers(struct cutover *c);
/* All routes are silent and verified: switches them. */
void cutover_switch_all(struct cutover *c);

/* ---- failover.c ---- */

void failover_step(struct cutover *c);

#endif /* KV_CUTOVER_INT_H */
