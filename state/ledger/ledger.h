/* ledger.h: what a route has written to the target, what it is about to write,
 * and what other routes have written to the same tree. */
#ifndef KV_STATE_LEDGER_H
#define KV_STATE_LEDGER_H

#include "state/state.h"

/* ---- the ledger */

enum state_row_kind {
	STATE_ROW_NONE = 0,  /* in results only: there is no row */
	STATE_ROW_OWNED = 1, /* we wrote or adopted the key */
	STATE_ROW_GONE = 2,  /* the source deleted the key at source_index */
	/* The key is left alone: the target won a conflict, and both sides are
	 * not equal yet; or another route owns the key. */
	STATE_ROW_YIELDED = 3,
	/* The key is ours, but the target has an older value, because a later
	 * change could not be copied: it was too large, a delete under
	 * `--delete never`, or a delete that waits for a person. */
	STATE_ROW_STALE = 4,
	/* Both sides were allowed to differ when the route took over from the
	 * route of the other direction (state_cut). The key is left alone until
	 * the source changes it. `hash` is of the source's value. With a
	 * `source_index` of 0, the next reconcile copies the key. */
	STATE_ROW_LEFT = 5
};

struct state_row {
	struct slice key; /* the target's key, relative */
	enum state_row_kind kind;
	/* Index of the source's change that the target shows. More than 63 bits
	 * are refused with KV_BAD_ARGUMENT. */
	uint64_t source_index;
	uint64_t version_a; /* the target's version */
	uint64_t version_b;
	struct kv_hash hash; /* of the value at the target */
	/* The key was put with a lease. When it is missing, the lease may have
	 * ended. */
	bool leased;
};

/* A claim is a row from another ledger of the same route, whose indexes mean
 * nothing in this one. The key is ours if the target still has the version and
 * the value that the other ledger names, and is unknown otherwise. */
static inline bool state_row_is_claim(const struct state_row *row)
{
	return row->kind == STATE_ROW_STALE && row->source_index == 0 &&
	       row->version_a == 0 && row->version_b == 0;
}

/* The row of a key that is yielded to an earlier route at a shared target, and
 * not to a client. It has a version that no store gives out. */
static inline struct state_row state_row_overridden(struct slice key,
						    uint64_t source_index)
{
	return (struct state_row){.key = key,
				  .kind = STATE_ROW_YIELDED,
				  .source_index = source_index,
				  .version_b = INT64_MAX};
}

static inline bool state_row_is_overridden(const struct state_row *row)
{
	return row->kind == STATE_ROW_YIELDED && row->version_a == 0 &&
	       row->version_b == INT64_MAX;
}

/* The row that both routes of a pair have for a key which a restore has brought
 * back at one store, and which waits for a person. `index` and `hash` are the
 * key's at that store. No store gives out the row's version. */
static inline struct state_row
state_row_revived(struct slice key, uint64_t index, struct kv_hash hash)
{
	return (struct state_row){.key = key,
				  .kind = STATE_ROW_STALE,
				  .version_a = index,
				  .version_b = INT64_MAX,
				  .hash = hash};
}

/* `row` may be NULL. */
static inline bool state_row_is_revived(const struct state_row *row)
{
	return row != NULL && row->kind == STATE_ROW_STALE &&
	       row->version_b == INT64_MAX;
}

/* The hash of a claim, which covers the version as well. */
struct kv_hash state_claim_hash(struct kv_hash value, uint64_t version_a,
				uint64_t version_b);

/* Reads up to `limit` rows of all kinds behind the key `after` (empty: from the
 * start), in bytewise order of their keys. Rows and keys are in the arena. *n <
 * limit: there are no more. A walk from the start also counts the rows. When
 * some are missing, its last page returns KV_BROKEN. Commits between two pages
 * are allowed. */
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

/* Reads OWNED rows of all ages, the newest first: about four for each doubling
 * of their distance from the source index `newest`. However many keys are
 * rewritten all the time, some of these rows are from just before them. This
 * passes over the whole ledger. */
int state_ledger_ages(struct state *st, int64_t route, uint64_t newest,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err) KV_MUSTCHECK;

/* Reads the first n OWNED rows in the order of their keys, and then the last n
 * in reverse order. A short ledger gives some rows twice. */
int state_ledger_ends(struct state *st, int64_t route, size_t n,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err) KV_MUSTCHECK;

/* Reads all leased rows that are OWNED or STALE. */
int state_ledger_leased(struct state *st, int64_t route, struct arena *arena,
			struct state_row **rows, size_t *n,
			struct kv_err *err) KV_MUSTCHECK;

/* Counts the OWNED, YIELDED and STALE rows. */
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

/* ---- routes that write the same tree */

/* Another route, and how to name one of this route's keys in it: remove `cut`
 * from the key's beginning (a key that is not below `cut` does not exist
 * there), or put `add` before it. */
struct state_other {
	int64_t route;
	struct slice cut, add;
};

/* The other routes in the order of the configuration. The first `before` of
 * them come before this route, `self`. */
struct state_others {
	const struct state_other *list;
	size_t n;
	size_t before;
	int64_t self;
};

/* Translates a key of this route. The result is empty when the other route has
 * no such key. */
struct slice state_other_key(const struct state_other *o, struct slice key,
			     struct arena *arena);

/* A route's place in the configuration, seen from the route that asks. */
enum stake_rank { RANK_EARLIER, RANK_SELF, RANK_LATER };

enum stake_kind {
	STAKE_OWNS,   /* its row is OWNED or STALE */
	STAKE_WAITS,  /* its row is YIELDED: it would write the key */
	STAKE_HANDED, /* it was handed the key, and has yet to read it */
	STAKE_PUTS,   /* it has an open intent to put the key */
	STAKE_DELETES /* it has an open intent to delete the key */
};

/* A row or an open intent that one route has for a key. */
struct state_stake {
	int64_t route;
	enum stake_rank rank;
	enum stake_kind kind;
	struct kv_hash hash; /* of the value that it owns, was left, or puts */
	bool is_stale;	     /* OWNS: its source may lack that value */
	bool is_excluded;    /* HANDED: see state_intent */
	bool is_overridden;  /* WAITS: for a route, not a client */
	int64_t intent_id;   /* 0 for a row */
};

static inline bool stake_is_open_write(const struct state_stake *s)
{
	return s->kind == STAKE_PUTS || s->kind == STAKE_DELETES;
}

/* All stakes in one key, in the order of their routes. */
struct state_stakes {
	struct state_stake *at;
	size_t n;
};

/* Reads the stakes of all routes, also those of o->self: stakes[i] are those in
 * keys[i]. They are in the arena. */
int state_stakes(struct state *st, const struct state_others *o,
		 const struct slice *keys, size_t n, struct arena *arena,
		 struct state_stakes *stakes, struct kv_err *err) KV_MUSTCHECK;

/* A key that a commit settles at a shared target. Any hand-over of the key to
 * the committing route ends. */
struct state_shared {
	struct slice key;
	bool owns; /* the route owns the key, so later routes yield it */
	/* The route that is handed the key, or 0. It gets an intent
	 * with `to_reread`, the hash `left` and `is_excluded`. */
	int64_t next;
	struct kv_hash left;
	bool is_excluded;
};

#endif /* KV_STATE_LEDGER_H */
