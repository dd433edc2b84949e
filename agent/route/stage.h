/* stage.h: the stages of a route, and which one follows which. */
/* clang-format off */
/*
 * The first start of a plain mirror (WATCH only if the source reports deletes):
 *
 *   WAIT -> LOAD -> CHECK -> PREPARE -> RECOVER -> WATCH -> SEED -> QUIET -> BACKLOG -> FINISH -> FOLLOW
 *
 * A restart that resumes at the checkpoint:
 *
 *   WAIT -> LOAD -> CHECK -> RECOVER -> FOLLOW
 *
 * With the special cases (ACCESS only with a login or a ZooKeeper target):
 *
 *   WAIT -> LOAD -+-> PAUSED -> WAIT
 *                 +-> LEASE -> PAUSED or CHECK              (it has a session)
 *                 +-> RECOGNIZE -> WAIT                     (a new address)
 *                 `-> CHECK -+-> TURN -> CHECK
 *                            +-> COUNT -> DOUBT -> HELD    (it is in doubt)
 *                            +-> DOUBT -> WAIT             (after an upgrade)
 *                            +-> AUDIT -> ACCESS
 *                            `-> ACCESS -+-> RECOVER -> FOLLOW  (it resumes)
 *                                        `-> PREPARE -> RECOVER -> WATCH -> SEED
 *
 *   SEED -> CATCHUP -> QUIET -> BACKLOG -> FINISH -+-> FOLLOW
 *                                                  +-> RENEW ---------------.
 *                                                  +-> BACKUP --------------+
 *                                                  +-> RESTORE -------------+
 *                                                  `-> PARENTS -> COUNTERS -+-> RELEASE -> DONE
 *
 *   any stage, canceled -> WAIT, HELD or DONE
 */
/* clang-format on */
#ifndef KV_STAGE_H
#define KV_STAGE_H

/* Code compares stages with < and >, so a new stage must go into the right
 * range:
 *
 *   IDLE to TURN         the route starts, waits or is paused
 *   AUDIT to FOLLOW      it has passed CHECK; from RECOVER on it writes
 *   PREPARE to COUNTERS  within that range: a reconcile, except for its RECOVER
 *   HELD and DONE        it has stopped
 *
 * A one-shot is a route that ends after one reconcile. */
enum route_stage {
	STAGE_IDLE,	 /* the route has not been started */
	STAGE_PAUSED,	 /* by a person */
	STAGE_WAIT,	 /* after an error, or for the other route of a pair */
	STAGE_LOAD,	 /* reads the state */
	STAGE_RECOGNIZE, /* asks a store at a new address which one it is */
	STAGE_LEASE,	 /* attaches to its session at the target */
	STAGE_CHECK,	 /* checks the history of both stores */
	STAGE_TURN,	 /* waits while other routes reconcile */
	STAGE_AUDIT,	 /* is any source key older than its ledger row? */
	STAGE_ACCESS,	 /* could everybody read the copies? */
	STAGE_COUNT,	 /* in doubt: counts what a reconcile would destroy */
	STAGE_DOUBT,	 /* saves the doubt, or that there is none */
	STAGE_RECOVER,	 /* settles writes that an earlier run left open */
	STAGE_PREPARE, /* a reconcile begins: empties the lists in the state */
	STAGE_WATCH,   /* opens the watch before the first page is read */
	STAGE_SEED,    /* scans both stores and writes the differences */
	STAGE_CATCHUP, /* one-shot: the watch reads up to the end of the scan */
	STAGE_QUIET, /* the watch pauses; what it has read enters the backlog */
	STAGE_BACKLOG, /* applies the deletes and the changes during the scan */
	STAGE_FINISH,  /* saves the checkpoint of the reconcile */
	STAGE_RENEW,   /* one-shot: renews the leases of its copies */
	STAGE_BACKUP,  /* one-shot: saves its manifest in the target file */
	STAGE_RESTORE, /* one-shot: restores the parents of a ZooKeeper */
	STAGE_PARENTS, /* one-shot: gives the parents their ACLs */
	STAGE_COUNTERS, /* one-shot: raises the counters of sequential names */
	STAGE_RELEASE,	/* one-shot: checks once whether held deletes may go */
	STAGE_FOLLOW,	/* copies each change of the source to the target */
	STAGE_HELD, /* a doubt, or a conflict under `stop`: nothing is copied */
	STAGE_DONE,
	STAGE_NONE /* as a result of next_stage: no stage begins */
};

/* How far the work of a stage is. */
enum stage_work { WORK_RUNS, WORK_DONE, WORK_FAILED };

/* Everything that next_stage depends on. */
struct stage_facts {
	enum route_stage stage;
	enum stage_work work;
	bool trouble; /* an error has stopped the route */
	/* All work was canceled. When it has ended (`idle`), `after` begins. */
	bool canceled, idle;
	enum route_stage after;
	bool waits;  /* for a delay, or for the other route of a pair */
	bool paused; /* by a person */

	/* The kind of route. */
	bool follows, dry_run;
	bool adopts;	      /* only makes a ledger: read/switch/adopt.h */
	bool reports_deletes; /* else the source's watch compares lists */
	bool keeps_counters;
	bool writes_backup;
	bool restores_parents;
	bool checks_access;
	bool guards_parents;

	bool owes_renewals;

	/* The results of LOAD. */
	bool has_new_address;
	bool needs_lease;

	/* The results of CHECK. */
	bool must_save_replacement; /* LOAD has yet to save that a store was
				       replaced */
	bool is_in_doubt;
	/* The checkpoint does not record yet which primary marks the route
	 * accepts, as after an upgrade. DOUBT or PREPARE saves that. */
	bool accepts_marks;
	bool needs_audit;
	bool reconciles;
	bool awaits_turn;

	/* The source's watch. */
	bool watches;	/* one was opened */
	bool caught_up; /* it has read up to the end of the scan */
	bool quiet;	/* no change is on its way into or out of the backlog */
};

/* The stage that begins now. That may be the present one again. */
enum route_stage next_stage(const struct stage_facts *f);

#endif /* KV_STAGE_H */
