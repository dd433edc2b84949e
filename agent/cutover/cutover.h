/* cutover.h: moves the writers from a route's source to its target, or back.
 *
 *   LOOK     Checks that the route may be cut over, and what will differ at the
 *            target (rules/findings.h). This includes a preview of VERIFY.
 *   FREEZE   Waits until the writers have stopped.
 *   DRAIN    Waits until the target has everything. Between two ZooKeepers,
 *            that includes the counters of sequential names.
 *   VERIFY   Compares both sides. The same pass builds the ledger of the
 *            reverse route (agent/read/switch/adopt.h).
 *   SWITCH   When nothing has changed for `quiet_ms`, writes the primary mark
 *            to the target (keeper.h). The route is cut, and the reverse route
 *            starts.
 *
 * The route is called ROUTE, the other one ROUTE-back. The way back (`back`) is
 * the same with the two exchanged: afterwards ROUTE runs again, and ROUTE-back
 * is gone. `finish` ends ROUTE-back; then there is no way back.
 *
 * Several routes take these steps side by side, and switch together or not at
 * all; see cutover_group.c.
 *
 * A failover, a rejoin and --forget are kinds of a cutover with fewer steps;
 * cutover_plan.c lists the stages of each.
 *
 * After an abort, a cancel or a crash before the mark is written, the route
 * keeps following. The agent runs the cutover; no client has to wait for it.
 */
#ifndef KV_CUTOVER_H
#define KV_CUTOVER_H

#include "agent/cutover/keeper/keeper.h"
#include "agent/rules/findings.h"

/* For agent_params.hooks. */
extern const struct agent_hooks cutover_hooks;

enum cutover_step {
	CUTOVER_LOOK,
	CUTOVER_FREEZE,
	CUTOVER_DRAIN,
	CUTOVER_VERIFY,
	CUTOVER_SWITCH,
	CUTOVER_STEPS
};

enum cutover_end {
	CUTOVER_RUNS,
	CUTOVER_LOOKED,	 /* a dry run has found no problem */
	CUTOVER_DONE,	 /* the switch is saved */
	CUTOVER_ABORTED, /* the route goes on as before; `reason` says why */
	CUTOVER_FAILED	 /* the same, because of an error */
};

enum cutover_kind {
	CUTOVER_PLANNED,
	CUTOVER_FAILOVER,
	CUTOVER_REJOIN,
	CUTOVER_FORGET
};

#define CUTOVER_GROUP_MAX 64

/* How long a failover, --finish and --forget wait for the lead. They must also
 * work while the store that has the lock is dead. */
#define CUTOVER_LEAD_MS 5000

struct cutover_order {
	enum cutover_kind kind;
	/* Of --forget: the user has typed `failover`, and not `cutover`. */
	bool is_named_failover;
	bool force; /* fail over or rejoin although that may lose data */
	/* Of `failover --all`: skip the route if it would need `force`. */
	bool is_for_all;
	/* Another route of the same command whose source overlaps, or "". */
	char rival[128];
	/* Of a rejoin: the file for the old store's keys, or NULL. */
	const char *save;
	/* The client looks for that file once it is complete, and the rejoin
	 * waits for cutover_file_seen. */
	bool checks_file;
	bool back;
	bool dry_run; /* end after LOOK */
	/* The client stops the writers with its --freeze command once FREEZE
	 * has begun. The quiet period counts from cutover_frozen. */
	bool freezes;
	/* Go on despite findings that block. Each side keeps its version of a
	 * key that differs. */
	bool accept;
	/* Switch even if the new primary denies the mark. */
	bool without_mark;
	uint64_t quiet_ms;
	uint64_t timeout_ms; /* of FREEZE and DRAIN together */
};

/* Some keys, and how many there are in all. */
#define CUTOVER_LISTED 20
struct cutover_keys {
	struct slice key[CUTOVER_LISTED]; /* each allocated */
	const char *kind[CUTOVER_LISTED]; /* or NULL */
	size_t listed;
	uint64_t n;
};

/* May the route that runs afterwards write to the old store? LOOK tests that
 * with a write whose guards fail. */
enum cutover_rights { CUTOVER_NOT_TRIED, CUTOVER_MAY_WRITE, CUTOVER_DENIED };

/* What the store that a failover makes primary really has. */
struct failover_count {
	bool is_done;
	uint64_t keys; /* that the route's filter lets through */
	/* Of the ledger's keys, except those on leases. */
	uint64_t expected;
	struct cutover_keys missing, changed;
	/* Keys that the route has left alone since a cutover or a conflict. */
	struct cutover_keys left_alone;
	/* Leased copies that the failover deletes, and how many of them are
	 * data, which it saves first. */
	struct cutover_keys expiring;
	uint64_t expiring_data;
	struct cutover_keys expired; /* data that is gone already */
	/* The ledger has told cutover_status.old_only. */
	bool knows_old_only;
	char unread[KV_ERR_TEXT_MAX]; /* why it is not done, or "" */
	char
	    refusal[KV_ERR_TEXT_MAX]; /* the store's answer to a write, or "" */
};

/* What the state file knows of that store. */
struct failover_facts {
	bool known; /* it has a ledger of the route */
	bool is_in_doubt;
	bool source_went_back;	/* and the route is held for that reason */
	bool hold_has_saved;	/* see state_hold.saved */
	bool doubts_first_copy; /* and has counted `lacks` */
	uint64_t lacks;		/* keys of the old store */
	/* The store has all that the old one had up to here; 0: unknown. */
	uint64_t index, ms;
	struct cutover_keys held, quarantined;
	char counters_behind[KV_ERR_TEXT_MAX]; /* a warning, or "" */
};

/* What decides the fate of the keys that differ, after --forget. */
struct forget_facts {
	bool is_known; /* both stores were compared */
	enum conf_conflict conflict;
	enum conf_delete deletes;
	char *saved_files; /* a pattern; NULL: no value is saved */
};

struct cutover_status {
	const char *name;  /* ROUTE */
	const char *names; /* the routes that switch together, for a shell */
	const char *from;  /* the route that is cut: ROUTE, or ROUTE-back */
	const char *to;	   /* the one that runs after it */
	char *labels[2]; /* of ROUTE's stores, by agent_side: see store_label */
	struct cutover_order order;
	enum cutover_step step;
	enum cutover_end end;
	char reason[KV_ERR_TEXT_MAX];
	bool is_skipped; /* it was aborted because --all does not take it */
	bool by_peer;	 /* the reason is that of another route of the group */
	/* Another process may be switching the route, and may have caused the
	 * abort. */
	bool is_contested;
	/* It has failed, but its mark may have been written, or may still be.
	 */
	bool is_unsure;
	uint64_t began_ms; /* wall clock */
	uint64_t took_ms[CUTOVER_STEPS];
	uint64_t index;	  /* the source's, after the quiet period */
	bool is_compared; /* the next two are known */
	uint64_t equal;	  /* keys that both sides have */
	uint64_t left;	  /* keys that only the target has */
	/* How long the writers were stopped, counted from the last change. */
	uint64_t stood_ms;
	bool lacks_notice; /* after --forget: it was denied at the source */
	bool cut_by_other; /* after --forget: by the mark of another route */
	bool still_cut;	   /* after `back`: the configuration says `cut: yes` */
	bool is_frozen; /* FREEZE: cutover_frozen was called, or need not be */
	bool awaits_route; /* LOOK: the route `from` does not follow yet */
	enum cutover_rights rights;
	char rights_reason[KV_ERR_TEXT_MAX]; /* unless CUTOVER_MAY_WRITE */
	struct cutover_keys clients; /* at the source, on leases or sessions */
	struct cutover_keys staying; /* ... and in the way of the switch */
	bool awaits_leases;	     /* VERIFY waits for those to end */
	uint64_t lease_left_ms;	     /* of the listed ones; 0: unknown */
	/* ZooKeeper's parents of sequential names whose counters are too far
	 * behind at the target: new names there may exist already. */
	struct cutover_keys behind;
	struct cutover_keys changing; /* since FREEZE began, the latest */
	struct cutover_keys different;
	/* With `back`, or in a failover: the keys that only the store that
	 * takes over has. */
	struct cutover_keys old_only;
	struct finding found[FINDING_KINDS];
	char unmarked[KV_ERR_TEXT_MAX]; /* why no mark can be used, or "" */
	bool old_answers;		/* in LOOK */
	bool needs_force;		/* because the old store is alive */
	/* Why the old store is alive but cannot be read, or "". */
	char old_refusal[KV_ERR_TEXT_MAX];
	/* Why the new primary's contents need --force, or "". */
	char damage[KV_ERR_TEXT_MAX];
	/* Which servers are not one store with the others, or "". */
	char stray_servers[KV_ERR_TEXT_MAX];
	bool was_primary; /* before the failover */
	bool was_mirror;  /* likewise: a route led to that store */
	struct failover_facts facts;
	struct failover_count count;
	char *saved_file; /* of a rejoin, or NULL */
	bool is_saved;	  /* the file is complete */
	uint64_t saved;	  /* keys in it */
	bool is_seen;	  /* the client has found it */
	/* What a rejoin does to the old store, or --forget at most to the
	 * target. */
	struct cutover_keys overwritten, deleted;
	uint64_t created; /* keys, by a rejoin */
	struct forget_facts forget;
};

/* May applications still be using the old store, even if we cannot? */
static inline bool cutover_old_is_alive(const struct cutover_status *st)
{
	return st->old_answers || st->old_refusal[0] != '\0';
}

/* Can the two routes write the same key? */
bool cutover_routes_share_keys(const struct store_registry *registry,
			       const struct conf_route *route,
			       const struct conf_route *other);
/* Can another route of the configuration write keys of this one's target? */
bool cutover_target_is_shared(const struct agent_route *r);
/* Can one that is not cut? Then the route cannot be cut over. */
bool cutover_is_refused_for_sharing(const struct agent_route *r);
/* What --finish says of such routes, as a new string. NULL: there are none. */
char *cutover_warning_at_finish(const struct agent_route *r);

/* Would the configuration let the route rejoin after a failover? Ask
 * cutover_target_is_shared() first. */
int cutover_check_rejoin(const struct agent_route *r,
			 struct kv_err *err) KV_MUSTCHECK;

/* Is it ROUTE's source that is primary afterwards? */
bool cutover_leads_to_source(const struct cutover_status *st);
/* What messages call the store that is primary afterwards, and the other. */
const char *cutover_new_label(const struct cutover_status *st);
const char *cutover_old_label(const struct cutover_status *st);

/* Begins a cutover of the `n` routes, which switch together. Only a planned
 * cutover takes more than one. If the same order is under way already, does
 * nothing.
 * KV_REFUSED: the routes are not in the right state; err says why.
 * KV_CANNOT_LOCK: see agent_ask_for_lead. */
int agent_cutover(struct agent_route *const *routes, size_t n,
		  const struct cutover_order *o,
		  struct kv_err *err) KV_MUSTCHECK;
/* The writers have been stopped, see cutover_order.freezes. */
void cutover_frozen(struct agent *a, const char *name);
/* The client has looked for the saved file, see cutover_order.checks_file. `id`
 * is the path_file_id of what it has found. */
void cutover_file_seen(struct agent *a, const char *name, const char *id);
/* The client of the route's cutover is still there. One that has set `freezes`
 * must keep saying so until the writers are stopped, or the cutover is aborted.
 */
void cutover_heartbeat(struct agent *a, const char *name);
/* The routes of a group form a ring. Returns the one after `name`, which is
 * `name` itself if it is in no group. */
const char *cutover_next_peer(struct agent *a, const char *name);

/* What other clients have changed at the old store, see old_store.h. */
struct old_store_status {
	struct cutover_keys changed;
	uint64_t overwritten;		 /* of these, by ROUTE-back */
	char unchecked[KV_ERR_TEXT_MAX]; /* why there may be more, or "" */
};

/* Checks both stores, and ends ROUTE-back. `done` is called once, later;
 * err->status KV_OK: it is saved. */
struct cutover_finish {
	void (*done)(struct cutover_finish *f);
	/* Finish although `old` is not clean, or the primary lacks keys. */
	bool accept;
	bool dry_run;
	uint64_t waited_ms; /* since the first call, see agent_ask_for_lead */
	struct kv_err err;  /* result */
	struct old_store_status old; /* result, valid during `done` */
};
int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err) KV_MUSTCHECK;

/* The last cutover of the route since the agent began; NULL: there was none.
 * Valid until the loop turns. */
const struct cutover_status *cutover_status(struct agent *a, const char *name);
/* That of the next route, or with NULL of the first. NULL: no more. */
const struct cutover_status *
cutover_next_status(struct agent *a, const struct cutover_status *st);
/* The error of a store that this cutover is retrying, or NULL. */
const char *cutover_retrying(struct agent *a, const char *name);

/* Has the agent's start found proof that the last agent died in a cutover of
 * the route, and before it had sent the mark? */
bool cutover_died_unsent(struct agent *a, const char *name);

/* The route's cutover, failover or rejoin that is in progress, or NULL. A dry
 * run does not count. */
const struct cutover_status *cutover_in_progress(struct agent *a,
						 const char *name);

/* "look", "freeze", ...; "running", "looked", "done", "aborted", "failed". */
const char *cutover_step_name(enum cutover_step step);
const char *cutover_end_name(enum cutover_end end);
/* "cutover", "failover", "rejoin", "forget". */
const char *cutover_kind_name(enum cutover_kind kind);
/* The same for the log, where a dry run must not look like a switch. */
const char *cutover_log_name(const struct cutover_order *o);

#endif /* KV_CUTOVER_H */
