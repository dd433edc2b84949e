/* refill_int.h: the inside of a refill.
 *
 *   refill_check.c   may the route be refilled?
 *   refill_orders.c  begins and cancels refills
 *   refill_step.c    the table of stages, and the step function
 *   refill_look.c    opens the stores, and reads the state
 *   refill_scan.c    walks through both stores, and fills batches
 *   refill_key.c     decides about one key
 *   refill_acl.c     decides which ACL a znode gets back
 *   refill_batch.c   takes the keys of a batch through their steps
 *   refill_write.c   saves and writes them
 *   refill_count.c   lists them in the result
 *   refill_follow.c  lets the route follow again
 *
 * All work is in one scope. A callback records its result, and wakes the step
 * function. The refill has its own connections, so it can outlive its route. */
#ifndef KV_REFILL_INT_H
#define KV_REFILL_INT_H

#include "agent/cutover/cutover_keys.h"
#include "agent/cutover/refill/refill.h"
#include "agent/cutover/refill/refill_key.h"
#include "agent/process/agent_int.h"
#include "agent/read/merge/merge.h"
#include "agent/upkeep/backup/restore.h"

struct refill_batch;

/* refill_look.c: what the state knows, apart from the ledger. */
struct refill_known {
	struct arena arena;
	struct key_table deleted;
	uint64_t deletes_since_ms;
	struct state_intent *intents; /* in the order of their keys */
	size_t n_intents;
	struct state_list_counts counts;
	uint64_t saved; /* values in st.saved_file */
	struct kv_err err;
};

/* refill_scan.c */
struct refill_scan {
	struct merge *merge; /* NULL: none is open, or it is being closed */
	struct scope_work merging;
	bool is_paused;
	struct refill_batch *filling; /* or NULL */
	uint64_t written_before;      /* by attempts that an error has ended */
	bool has_numbered_key;
	bool needs_round;  /* another one of deletes */
	bool only_emptied; /* this is such a round */
	uint64_t stranded; /* left out as changed, and missing at the source */
};

/* refill_batch.c: what the batches share. */
struct refill_writer {
	struct list batches;
	size_t n_batches;
	struct budget keys, bytes; /* max_writes and max_bytes */
	bool is_saving;		   /* they take turns with the file */
	bool has_tried;		   /* a dry run has tested our rights */
	struct kv_err refusal;	   /* of the first key in st.failed */
};

/* refill_acl.c */
struct refill_acls {
	struct store_acl_rules rules;
	struct state_acl record;      /* of the prefix */
	struct store_parents parents; /* of the request */
	struct store_backup req;
};

/* refill_follow.c */
struct refill_follow {
	struct route_command release;
	uint64_t moved_ms; /* when the route last made progress */
	uint64_t held_keys;
};

struct refill {
	struct list link; /* in agent.refills */
	struct agent *agent;
	struct agent_route
	    *live; /* NULL: it was removed, or the refill is over */
	struct refill_status st;

	/* Copied from the route when the refill begins. */
	struct conf_route conf;
	struct refill_policy policy;
	enum mapping_mode mapping;
	int64_t ledger, reverse_ledger; /* the second is 0 outside a pair */
	uint64_t hold;			/* its ID */
	uint64_t known_foreign;		/* keys that the route has listed */
	bool has_znodes;		/* at the source */
	bool holds_revived;		/* its held deletes are no loss */

	struct store *source, *target;
	struct store *file; /* for replaced values, or NULL */
	/* Of the source. An attempt uses only this connection, because the
	 * store behind another one may have been restored again. */
	struct store_origin origin;

	size_t stage;
	bool has_begun; /* the stage's `begin` was called */
	unsigned retries;
	struct sched_task step;
	struct scope scope; /* canceled by an error, and at the end */
	struct scope_timer tick;
	struct scope_job job;
	struct journal_wait journal_wait;
	struct scope_work asking;
	struct scope_work closing; /* of `source` or `file` */
	struct store_scan ask;
	struct agent_command *cancel; /* answered at the end */

	/* The znodes whose last child it may have deleted. The value is a bool:
	 * a later round has deleted the znode itself. */
	struct key_table emptied;
	struct refill_known known;
	struct restore restore;
	struct refill_acls acls;
	struct refill_scan scan;
	struct refill_writer writer;
	struct refill_follow follow;
};

/* Ends the attempt; the step function does the rest. KV_REFUSED is final, and
 * overrides an error that would be retried. */
static inline void refill_fail(struct refill *f, const struct kv_err *err)
{
	if (!f->scope.canceled || err->status == KV_REFUSED) {
		f->st.err = *err;
	}
	if (!f->scope.canceled) {
		journal_leave(&f->journal_wait);
		scope_cancel(&f->scope);
	}
}

static inline void refill_fail_at_source(struct refill *f, struct kv_err err)
{
	blame_store(&err, COUNT_SOURCE);
	refill_fail(f, &err);
}

/* Counters and directories come after the last key, when the route would find
 * nothing to wait for. See doubt_begin_refill(). */
static inline bool refill_saves_beginning(const struct refill *f)
{
	return f->has_znodes && !f->st.order.dry_run;
}

/* Has the route raised the counters of another ZooKeeper? */
static inline bool refill_keeps_counters(const struct refill *f)
{
	return f->has_znodes && !store_keeps_backups(f->target) &&
	       counters_are_kept(&f->conf, f->source, f->target);
}

/* Empty for a key at the top. */
static inline struct slice refill_parent_of(struct slice key)
{
	while (key.n > 0 && key.p[key.n - 1] != '/') {
		key.n--;
	}
	return slice_of(key.p, key.n > 0 ? key.n - 1 : 0);
}

/* ---- refill_check.c ---- */

/* Does the route wait for a reason that this order ends? Errors as for
 * agent_refill. */
int refill_check_order(const struct agent_route *r,
		       const struct refill_order *o,
		       struct kv_err *err) KV_MUSTCHECK;

/* ---- refill_step.c ---- */

void refill_start(struct refill *f);

/* ---- refill_look.c ---- */

int refill_open_stores(struct refill *f, struct kv_err *err) KV_MUSTCHECK;
void refill_close_stores(struct refill *f);
/* Sets f->origin. If it is set already, the connection must be the same. */
void refill_ask_source(struct refill *f);
void refill_load(struct refill *f);
void refill_unload(struct refill *f);
/* For struct refill_key. `key` is the target's, and `target` may be NULL. */
bool refill_was_deleted(const struct refill *f, struct slice key);
bool refill_shows_open_write(const struct refill *f, struct slice key,
			     const struct store_pair *target);

/* ---- refill_acl.c ---- */

/* Call this when the stores are open. */
void refill_limit_acls(struct refill *f);
/* The target's attrs, with the ACL that the source had. */
struct slice refill_attrs(const struct refill_key *k, struct arena *arena);
/* Both stores have the znode. Must the source's get that ACL back? */
bool refill_restores_acl(const struct refill *f, const struct refill_key *k);
/* Gives the prefix and a backup's parents their ACLs back, if the source has
 * older ones. It adds a protected prefix to the parents that are restored. */
void refill_restore_parent_acls(struct refill *f);

/* ---- refill_scan.c ---- */

void refill_begin_deletes(struct refill *f);
void refill_begin_writes(struct refill *f);
/* Lets the batches and the merge go on. True: all keys are done. */
bool refill_step_scan(struct refill *f);
bool refill_step_deletes(struct refill *f);

/* ---- refill_batch.c ---- */

/* The batch belongs to f->writer. */
struct refill_batch *refill_batch_new(struct refill *f);
/* Copies a key into the batch. False: it is full now. */
bool refill_batch_add(struct refill_batch *b, const struct merge_item *item);
void refill_batch_start(struct refill_batch *b);
/* Takes the next step of each batch, and frees those that are done. */
void refill_step_batches(struct refill *f);
void refill_free_batches(struct refill *f);

/* ---- refill_follow.c ---- */

void refill_release(struct refill *f);
/* True: the route follows, or is paused. */
bool refill_await_route(struct refill *f);
/* Has the source's other routes check whether they still need to wait. */
void refill_wake_others(struct refill *f);
bool refill_await_others(struct refill *f);

#endif /* KV_REFILL_INT_H */
