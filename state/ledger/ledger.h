/* ledger.h: what a route has written to the target, and is about to write.
 *
 * The ledger has a row for each key. The row says whether the target's value is
 * ours, and has the version that guards the next write. An intent announces a
 * write, so that we can recognize its value after a crash:
 *
 *   state_begin()    reads the rows of a batch of keys, and saves its intents
 *   (the route writes the batch to the target)
 *   state_commit()   saves the new rows, and closes the intents (commit.h)
 */
#ifndef KV_STATE_LEDGER_H
#define KV_STATE_LEDGER_H

#include "state/state.h"

/* ---- rows */

/* The numbers are saved. */
enum state_row_kind {
	/* The base kinds. */

	STATE_ROW_NONE = 0,  /* there is no row; a commit removes it */
	STATE_ROW_OWNED = 1, /* we wrote the value, or found it equal */
	/* A tombstone: the source deleted the key at source_index. It keeps a
	 * repeated older change from bringing the key back. */
	STATE_ROW_GONE = 2,
	/* The key is left alone: the target won a conflict, and both sides are
	 * not equal yet. */
	STATE_ROW_YIELDED = 3,
	/* The key is ours, but the target has an older value, because a later
	 * change could not be copied: it was too large, a delete under
	 * `--delete never`, or a delete that waits for a person. */
	STATE_ROW_STALE = 4,
	/* Both sides were allowed to differ at a cutover. The key is left alone
	 * until the source changes it. `hash` is of the source's value. With a
	 * `source_index` of 0, the next reconcile copies the key. */
	STATE_ROW_LEFT = 5,

	/* Special cases of YIELDED and STALE. None of them has a version. */

	/* Yielded to an earlier route that writes the same tree. */
	STATE_ROW_OVERRIDDEN = 6,
	/* Stale, and taken from another ledger of the same route, as when
	 * agents with `ha` merge their state files. It has no source_index. The
	 * key is ours only if `hash` is the state_claim_hash() of what the
	 * target has now. */
	STATE_ROW_CLAIM = 7,
	/* Stale in both routes of a two-way pair: a restore has brought a
	 * deleted key back at one store, and it waits for a person.
	 * `revived_index` and `hash` are the key's at that store. */
	STATE_ROW_REVIVED = 8
};
#define STATE_ROW_KINDS (STATE_ROW_REVIVED + 1)

struct state_row {
	struct slice key; /* the target's key, relative */
	enum state_row_kind kind;
	/* The key was put with a lease. When it is missing, the lease may have
	 * ended. */
	bool leased;
	/* Only if the row is ours: the ID of the copy's lease, and the TTL of
	 * the original's (agent/rules/lease.h). The ID is 0 once the original
	 * is gone, so that the lease is not renewed for this key. */
	struct key_lease lease;
	/* Index of the source's change that the target shows. More than 63 bits
	 * are refused with KV_BAD_ARGUMENT. */
	uint64_t source_index;
	/* The target's struct store_version; both are 0 if there is none. No
	 * readable key has that version, so such a row matches none. */
	uint64_t version_a;
	uint64_t version_b;
	/* Of the value at the target, except in LEFT, CLAIM and REVIVED rows:
	 * see those kinds. */
	struct kv_hash hash;
	uint64_t revived_index; /* only for REVIVED */
	struct state_acl acl;	/* only if the route copies ACLs */
};

/* Most rules treat a special case like its base kind, so they call these four
 * functions instead of reading `kind`. A NULL row counts as NONE. */
static inline enum state_row_kind
state_row_base_kind(const struct state_row *row)
{
	if (row == NULL) {
		return STATE_ROW_NONE;
	}
	switch (row->kind) {
	case STATE_ROW_OVERRIDDEN:
		return STATE_ROW_YIELDED;
	case STATE_ROW_CLAIM:
	case STATE_ROW_REVIVED:
		return STATE_ROW_STALE;
	default:
		return row->kind;
	}
}

static inline bool state_row_is_yielded(const struct state_row *row)
{
	return state_row_base_kind(row) == STATE_ROW_YIELDED;
}

static inline bool state_row_is_stale(const struct state_row *row)
{
	return state_row_base_kind(row) == STATE_ROW_STALE;
}

/* Does the row say that the target has a value of ours? */
static inline bool state_row_is_ours(const struct state_row *row)
{
	return state_row_base_kind(row) == STATE_ROW_OWNED ||
	       state_row_is_stale(row);
}

/* Use these setters, because a change can affect the row's kind. A CLAIM that
 * gets an index or a version becomes STALE. */

/* Does nothing if the row has this base kind already. For example, an
 * OVERRIDDEN row that is set to YIELDED stays OVERRIDDEN. */
void state_row_set_base_kind(struct state_row *row, enum state_row_kind kind);
void state_row_set_index(struct state_row *row, uint64_t source_index);
/* These two are for a target that was replaced. An OVERRIDDEN or REVIVED row,
 * which describes the old target, gets its base kind. */
void state_row_set_version(struct state_row *row, uint64_t a, uint64_t b);
void state_row_forget_version(struct state_row *row);

/* Combines the hash of a value with its version. */
struct kv_hash state_claim_hash(struct kv_hash value, uint64_t version_a,
				uint64_t version_b);

/* ---- reading the ledger */

/* Reads up to `limit` rows of all kinds whose keys sort after `after` (empty:
 * from the start), in bytewise order. Rows and keys are in the arena.
 * *n < limit: there are no more. A walk from the start also counts the rows.
 * When some are missing, its last page returns KV_BROKEN. Commits between two
 * pages are allowed. */
int state_ledger_page(struct state *st, int64_t route, struct slice after,
		      size_t limit, struct arena *arena,
		      struct state_row **rows, size_t *n,
		      struct kv_err *err) KV_MUSTCHECK;

/* Reads the rows of `keys`, which may be in any order: rows[i] is that of
 * keys[i], with kind STATE_ROW_NONE where there is none. */
int state_ledger_get(struct state *st, int64_t route, const struct slice *keys,
		     size_t n, struct state_row *rows,
		     struct kv_err *err) KV_MUSTCHECK;

/* Reads up to n OWNED rows with the greatest source_index, the greatest first.
 * Their versions show whether the stores still have the same history. It is
 * fast for n up to some 30, as each commit keeps a list of them. Otherwise, and
 * when deletes have emptied that list, it reads the whole ledger. */
int state_ledger_newest(struct state *st, int64_t route, size_t n,
			struct arena *arena, struct state_row **rows,
			size_t *found, struct kv_err *err) KV_MUSTCHECK;

/* Reads the newest OWNED row that is not leased; *row is NULL if there is none.
 * It reads the whole ledger. */
int state_ledger_newest_unleased(struct state *st, int64_t route,
				 struct arena *arena, struct state_row **row,
				 struct kv_err *err) KV_MUSTCHECK;

/* Reads a sample of old and new OWNED rows, to check that a store still has the
 * same history. The newest rows alone may prove nothing, because their keys may
 * be rewritten all the time. The sample has about four rows for each doubling
 * of the distance from the source index `newest`, the newest first. This reads
 * the whole ledger. */
int state_ledger_ages(struct state *st, int64_t route, uint64_t newest,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err) KV_MUSTCHECK;

/* Reads the first n OWNED rows in the order of their keys, and then the last n
 * in reverse order. A short ledger gives some rows twice. */
int state_ledger_ends(struct state *st, int64_t route, size_t n,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err) KV_MUSTCHECK;

/* Counts the rows that are ours or yielded. */
int state_ledger_count(struct state *st, int64_t route, uint64_t *n,
		       struct kv_err *err) KV_MUSTCHECK;

/* ---- intents */

/* What a batch is about to do to one key. */
struct state_intent {
	struct slice key;
	bool is_delete;
	uint64_t source_index;
	struct kv_hash hash; /* of the new value; all zeros for a delete */
	/* The put is guarded by the version of an existing key, so it cannot
	 * create the key. When this is false, the put may be guarded by
	 * absence. */
	bool versioned;
	bool leased; /* as in state_row */
	/* No write is under way, but the key has to be read again, because
	 * another route has left it to this one (state_commit.rereads,
	 * state_shared). source_index is 0. `hash` is of the value that the
	 * other route left at the target, or all zeros. */
	bool to_reread;
	uint64_t left_a, left_b; /* with it: that value's version, or zeros */
	/* With `to_reread`: the other route has excluded the key, so the value
	 * that it left is not superseded. */
	bool is_excluded;
	/* At a standby: a note in the journal proves that the write was done.
	 */
	bool is_done;
	/* For state_begin: NULL, or one of its `rows`. `versioned` is then
	 * derived from that row, once it was read. */
	const struct state_row *by_row;
};

/* Use this instead of reading `versioned`, which is not valid while `by_row` is
 * set. The put is then versioned if that row is ours. */
bool state_intent_is_versioned(const struct state_intent *intent);

/* Begins a batch, in one transaction: reads the rows of `keys` like
 * state_ledger_get, and saves the intents. *intent_id is the id of the batch,
 * or 0 when n_intents is 0. */
int state_begin(struct state *st, int64_t route, const struct slice *keys,
		size_t n, struct state_row *rows,
		const struct state_intent *intents, size_t n_intents,
		uint64_t wall_ms, int64_t *intent_id,
		struct kv_err *err) KV_MUSTCHECK;

/* Loads all open intents of a route, those of the oldest batch first. ids[i] is
 * the batch of intents[i]. All of it is in the arena. */
int state_intents_load(struct state *st, int64_t route, struct arena *arena,
		       struct state_intent **intents, int64_t **ids, size_t *n,
		       struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_LEDGER_H */
