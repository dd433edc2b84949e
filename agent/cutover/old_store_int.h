/* old_store_int.h: shared by old_store.c and old_store_judge.c. */
#ifndef KV_OLD_STORE_INT_H
#define KV_OLD_STORE_INT_H

#include "agent/context/named.h"
#include "agent/cutover/cutover_keys.h"
#include "agent/cutover/old_store.h"
#include "agent/process/agent_int.h"
#include "agent/read/merge/merge.h"
#include "agent/rules/reconcile.h"
#include "store/base/scope.h"

#define CHUNK 64	/* keys that are read together */
#define QUEUE_FULL 4096 /* the watch and the scan pause at this length */
#define RETRY_MS 15000	/* the longest wait after an error */

struct queue {
	struct arena arena;
	struct slice *keys;
	size_t n, cap;
};

/* The part of a round that is being judged. Its keys are read at the store
 * first, then in the ledger. */
struct chunk {
	enum { CHUNK_NONE, CHUNK_READS_STORE, CHUNK_READS_LEDGER } stage;
	size_t pos, n;	   /* in `round` */
	bool moved[CHUNK]; /* ROUTE-back has saved the key's row meanwhile */
	struct named read;
	struct scope_work reading;
	struct scope_job job;
	/* The job's results. */
	struct arena arena;
	struct state_row rows[CHUNK];
	struct state_intent *intents;
	struct state_conflict *conflicts;
	int64_t *seqs;
	size_t n_intents, n_conflicts;
	struct kv_err err;
};

struct old_store {
	struct agent_route *back;
	struct route_env *env; /* of `back` */
	int64_t route;	       /* its number in the state; 0: not known yet */
	struct store *store, *empty;

	struct sched_task step;
	struct scope scope; /* canceled by old_store_close */
	struct scope_timer timer, silence;
	struct backoff backoff;
	uint64_t retry_ms, round_ms; /* the next retry, and the next round */

	struct store_watch *watch;
	struct store_next next;
	struct scope_work pulling;

	bool rescan;
	struct merge *merge; /* NULL: there is none, or it is being closed */
	struct scope_work scanning; /* until the merge is closed */
	struct turn turn;	    /* likewise */
	bool merge_paused;
	/* LAST_ROUND judges what the scan has queued last. */
	enum { FAILED, SCANNING, SCANNED, LAST_ROUND, COMPLETE } stage;
	uint64_t scans;	   /* how many have begun */
	struct list looks; /* struct old_store_look, the oldest first */

	struct queue queue, round;
	bool in_round;
	struct chunk chunk;
	int64_t seq; /* of the last conflict that was counted */

	struct key_table counted;
	struct old_store_status found, shown;

	void (*closed)(void *ctx);
};

static inline void old_store_wake(void *ctx)
{
	struct old_store *w = ctx;

	scope_wake(&w->scope);
}

/* ---- old_store_judge.c ---- */

/* Has a mirrored znode vanished, and returned as the parent of a new copy? */
bool old_store_is_returned_parent(const struct reconcile_in *in);
/* Queues `key` for the next round. */
void old_store_enqueue(struct old_store *w, struct slice key);
/* ROUTE-back has saved the ledger's row of `key`. */
void old_store_row_saved_cb(void *ctx, struct slice key);

/* The three steps of a chunk. The first two wake the step when they end. */
void old_store_begin_chunk(struct old_store *w);
void old_store_read_ledger(struct old_store *w);
void old_store_judge_chunk(struct old_store *w);

#endif /* KV_OLD_STORE_INT_H */
