/* commit.h: saves all results of a batch in one transaction. */
#ifndef KV_STATE_COMMIT_H
#define KV_STATE_COMMIT_H

#include "state/ledger/ledger.h"
#include "state/ledger/stakes.h"
#include "state/lists.h"

/* Writes of a key that surely were not carried out: those of the intents that
 * were saved with this batch id or a later one. */
struct state_undone {
	struct slice key;
	int64_t from;
};

/* Everything that a finished batch, or a step of a reconcile, changes. All of
 * it is one transaction. Fill a zeroed struct in: what stays NULL or 0 is not
 * changed. */
struct state_commit {
	int64_t route;
	/* Put into the ledger; rows of kind STATE_ROW_NONE are removed from it.
	 */
	const struct state_row *rows;
	size_t n_rows;
	/* With `ha`: notes at the target stand for all `rows` (records.h). */
	bool rows_are_noted;
	/* Rows of the reverse route, likewise: what the same writes mean for
	 * it. */
	int64_t reverse;
	const struct state_row *reverse_rows;
	size_t n_reverse_rows;
	/* Keys that the reverse route has to read again. They become an intent
	 * of that route with `to_reread`, whose id is stored in *reread_id (0:
	 * none). */
	const struct slice *rereads;
	size_t n_rereads;
	int64_t *reread_id;
	/* The routes that write the same tree; NULL: there are none. */
	const struct state_others *others;
	const struct state_shared *shared;
	size_t n_shared;
	uint64_t wall_ms; /* now, for the intents that the commit adds */
	const int64_t *close_intents; /* ids of batches */
	size_t n_close_intents;
	/* Intents of single keys that end, although others of their batches
	 * stay open. In the order of the keys. */
	const struct state_undone *undone;
	size_t n_undone;
	/* What stays open of the intents that are closed. It is saved as a new
	 * batch; *keep_id is its id (keep_id may be NULL). */
	const struct state_intent *keep_intents;
	size_t n_keep_intents;
	int64_t *keep_id;
	/* Added to the conflict list, which keeps the newest
	 * STATE_CONFLICTS_MAX of a route. */
	const struct state_conflict *conflicts;
	size_t n_conflicts;
	/* Added to the list of deletes, which keeps the newest
	 * STATE_DELETED_MAX of a route. */
	const struct state_deleted *deleted;
	size_t n_deleted;
	const struct state_quarantined *quarantine; /* added, or replaced */
	size_t n_quarantine;
	const struct slice *unquarantine; /* removed, if there */
	size_t n_unquarantine;
	const struct slice *foreign; /* added, if not there */
	size_t n_foreign;
	const struct slice *unforeign; /* removed, if there */
	size_t n_unforeign;
	const struct state_held *hold; /* added, if not there */
	size_t n_hold;
	const struct slice *unhold; /* removed, if there */
	size_t n_unhold;
	/* Empty the list first. A reconcile fills it anew; what is added again
	 * counts as having waited all the time. */
	bool clear_held;
	bool end_held;	       /* the reconcile is over: what is added is new */
	bool clear_foreign;    /* likewise */
	bool clear_quarantine; /* likewise */
	/* Removes the rows of kind STATE_ROW_GONE with source_index <= this. */
	uint64_t purge_tombstones;
	const struct state_checkpoint *checkpoint; /* saved */
};
#define STATE_CONFLICTS_MAX 100000
#define STATE_DELETED_MAX 10000

int state_commit(struct state *st, const struct state_commit *c,
		 struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_COMMIT_H */
