/* lists.h: the lists of a route: conflicts, quarantined keys, foreign keys,
 * held deletes, past deletes, and the differences that `verify` has found. */
#ifndef KV_STATE_LISTS_H
#define KV_STATE_LISTS_H

#include "state/ledger/ledger.h"
#include "state/orders.h"

/* ---- entries; state_commit() adds and removes them */

/* What kind of reason keeps a key in quarantine. The numbers are saved. */
enum state_class {
	STATE_CLASS_OTHER,
	STATE_CLASS_SIZE,	/* it is too large for the target */
	STATE_CLASS_NAME,	/* the target or a filter rejects its name */
	STATE_CLASS_UNREADABLE, /* a store does not let it be read */
	STATE_CLASS_DENIED,	/* the target does not let it be written */
	STATE_CLASS_ACL,	/* its ACL cannot be copied */
	/* It is no key, but the ACL or the counter of a parent znode. A
	 * reconcile does not empty the list of these. */
	STATE_CLASS_PARENT,
	STATE_CLASS_LEASE, /* its copy could not expire */
	STATE_CLASSES
};

/* Why a key is in quarantine, which decides when it is tried again. The numbers
 * are saved. */
enum state_cause {
	STATE_CAUSE_UNFIT = 0,	       /* its name or its size */
	STATE_CAUSE_SOURCE_HIDDEN = 1, /* the source does not let it be read */
	STATE_CAUSE_TARGET_HIDDEN = 2,
	STATE_CAUSE_NO_ROOM = 3,   /* at the target */
	STATE_CAUSE_NO_RIGHT = 4,  /* to write it at the target */
	STATE_CAUSE_UNSAVED = 5,   /* the target's value cannot be saved */
	STATE_CAUSE_CONTESTED = 6, /* another client keeps changing it there */
	/* The route leaves it out, but the target has it
	 * (agent/read/stranded.h). */
	STATE_CAUSE_STRANDED = 7,
	/* An `include` names a key above it, but no pattern covers it. */
	STATE_CAUSE_OMITTED = 8,
	STATE_CAUSE_ACL = 9, /* the copy cannot get the original's ACL */
	/* In a pair, both stores have given out this sequential name. */
	STATE_CAUSE_SAME_NUMBER = 10,
	/* These two are of STATE_CLASS_PARENT. A counter's `source_index` is
	 * the number that it has at the source. */
	STATE_CAUSE_PARENT_ACL = 11,
	STATE_CAUSE_COUNTER = 12,
	STATE_CAUSE_LEASE = 13, /* see agent/rules/lease.h */
	STATE_CAUSES
};

/* Does the key stay in quarantine for as long as the source has it as it is? */
static inline bool state_is_unfit(enum state_cause cause)
{
	return cause == STATE_CAUSE_UNFIT || cause == STATE_CAUSE_OMITTED;
}

/* The codes of decisions. They are saved, and are values in JSON, so they never
 * change. */
#define STATE_SOURCE_WINS "source wins"
#define STATE_TARGET_WINS "target wins"
#define STATE_STOPPED "stopped"

struct state_conflict {
	struct slice key;
	uint64_t wall_ms;
	bool has_source, has_target;
	struct kv_hash source_hash, target_hash;
	uint64_t source_index;
	const char *decision;
};

struct state_quarantined {
	struct slice key; /* the source's key, relative */
	const char *reason;
	enum state_cause cause;
	enum state_class class;
	uint64_t source_index;
	uint64_t wall_ms;
	bool stale; /* the target still holds an older value of it */
};

/* A delete that waits for a person. The source lacks the key without having
 * reported a delete, and too many keys went missing like that at once. */
struct state_held {
	struct slice key;      /* the target's */
	uint64_t source_index; /* the source lacked the key at this index */
	uint64_t wall_ms;
	/* The key is not in the ledger: `--delete all` would delete it. */
	bool foreign;
	/* For a commit: the source has had the key again, so an earlier release
	 * does not cover this delete. */
	bool has_returned;
};

/* What a delete at the target says about the source. The numbers are saved. */
enum state_deletion {
	STATE_DELETION_INFERRED, /* the source lacked the key */
	STATE_DELETION_REPORTED, /* it has reported the delete */
	/* Nothing: the key has got a lease that the route skips, or another
	 * route has given it up. */
	STATE_DELETION_OF_COPY,
	STATE_DELETIONS
};

#define STATE_DELETE_REPORTED "reported by the source"

/* The copy that a delete has removed. All zeros: it is not known, or was
 * leased. */
struct state_removed {
	uint64_t version_a, version_b;
	struct kv_hash hash;
};

static inline struct state_removed state_removed_of(const struct state_row *row)
{
	if (!state_row_is_ours(row) || row->leased) {
		return (struct state_removed){};
	}
	return (struct state_removed){row->version_a, row->version_b,
				      row->hash};
}

/* A key that was deleted at the target. */
struct state_deleted {
	struct slice key;
	uint64_t wall_ms; /* when */
	uint64_t source_index;
	const char *why; /* for a person: "reported by the source" */
	enum state_deletion kind;
	struct state_removed copy;
};

/* ---- reading and releasing them */

/* How many entries the lists of a route have. */
struct state_list_counts {
	uint64_t quarantine; /* keys, so without STATE_CLASS_PARENT */
	uint64_t classes[STATE_CLASSES]; /* all its entries by their class */
	uint64_t foreign;
	uint64_t yielded;    /* ledger rows that are yielded */
	uint64_t overridden; /* of them, those of kind OVERRIDDEN */
	uint64_t left;	     /* ledger rows of kind LEFT */
	uint64_t stale;	     /* ledger rows that are stale */
	uint64_t held;	     /* deletes that wait for a person */
	/* Their id: it grows whenever a delete is added that did not wait
	 * before. A reconcile that finds the same deletes again leaves it as it
	 * was. 0: none wait. */
	uint64_t hold;
	uint64_t keys; /* as state_ledger_count */
	/* One of them, and not a yielded one, is the value at the prefix. */
	bool has_prefix_value;
};
int state_count_lists(struct state *st, int64_t route,
		      struct state_list_counts *counts,
		      struct kv_err *err) KV_MUSTCHECK;

/* Pages of the lists. `after` is the last key of the page before; for conflicts
 * it is the last number. *n < limit: there are no more. */
int state_quarantine_page(struct state *st, int64_t route, struct slice after,
			  size_t limit, struct arena *arena,
			  struct state_quarantined **rows, size_t *n,
			  struct kv_err *err) KV_MUSTCHECK;
/* All entries with that cause. It passes over the whole list. */
int state_quarantine_by_cause(struct state *st, int64_t route,
			      enum state_cause cause, struct arena *arena,
			      struct state_quarantined **rows, size_t *n,
			      struct kv_err *err) KV_MUSTCHECK;
/* Is the source's key quarantined? */
int state_quarantine_has(struct state *st, int64_t route, struct slice key,
			 bool *has, struct kv_err *err) KV_MUSTCHECK;
/* Reads the entry of a quarantined key; *row is NULL when it is not
 * quarantined. */
int state_quarantine_get(struct state *st, int64_t route, struct slice key,
			 struct arena *arena, struct state_quarantined **row,
			 struct kv_err *err) KV_MUSTCHECK;
/* Whether a key is quarantined or its delete is held. */
struct state_listed {
	struct slice key, source_key;	       /* [in] */
	struct state_quarantined *quarantined; /* or NULL */
	bool is_held;
};
/* Fills in `n` of those, in one transaction. */
int state_listed_get(struct state *st, int64_t route, struct state_listed *keys,
		     size_t n, struct arena *arena,
		     struct kv_err *err) KV_MUSTCHECK;
int state_foreign_page(struct state *st, int64_t route, struct slice after,
		       size_t limit, struct arena *arena, struct slice **keys,
		       size_t *n, struct kv_err *err) KV_MUSTCHECK;
/* Is the target's key in the list of foreign keys? */
int state_foreign_has(struct state *st, int64_t route, struct slice key,
		      bool *has, struct kv_err *err) KV_MUSTCHECK;
/* Does the delete of the key wait for a person? */
int state_held_has(struct state *st, int64_t route, struct slice key, bool *has,
		   struct kv_err *err) KV_MUSTCHECK;
/* How many of the waiting deletes are of foreign keys. */
int state_held_foreign(struct state *st, int64_t route, uint64_t *n,
		       struct kv_err *err) KV_MUSTCHECK;
/* Releases the deletes that have waited since their ID was `hold`:
 * state_released_page() reads them from then on. KV_REFUSED: the ID is not
 * known or covers none, or a reconcile is counting them; nothing is changed.
 * Saves orders->release_ms = wall_ms with it; `o` is what is saved then. */
int state_held_release(struct state *st, int64_t route, const char *name,
		       uint64_t hold, uint64_t wall_ms, struct state_orders *o,
		       struct kv_err *err) KV_MUSTCHECK;
/* Takes that back for the deletes that still wait. */
int state_held_keep(struct state *st, int64_t route, const char *name,
		    struct state_orders *o, struct kv_err *err) KV_MUSTCHECK;
/* Reads the first of the released deletes that still wait. */
int state_released_page(struct state *st, int64_t route, size_t limit,
			struct arena *arena, struct state_held **rows,
			size_t *n, struct kv_err *err) KV_MUSTCHECK;
int state_held_page(struct state *st, int64_t route, struct slice after,
		    size_t limit, struct arena *arena, struct state_held **rows,
		    size_t *n, struct kv_err *err) KV_MUSTCHECK;
/* The newest delete of a key that is still listed; `found`: there is one. Its
 * text is in the arena. */
int state_deleted_get(struct state *st, int64_t route, struct slice key,
		      struct arena *arena, struct state_deleted *out,
		      bool *found, struct kv_err *err) KV_MUSTCHECK;
/* The whole list of deletes, the oldest first. */
int state_deleted_all(struct state *st, int64_t route, struct arena *arena,
		      struct state_deleted **rows, size_t *n,
		      struct kv_err *err) KV_MUSTCHECK;
/* The keys in the list of deletes, except those that are listed as foreign. */
int state_deleted_keys(struct state *st, int64_t route, struct arena *arena,
		       struct slice **keys, size_t *n,
		       struct kv_err *err) KV_MUSTCHECK;
/* Is the list of deletes full, so that it may have forgotten older ones? */
int state_deleted_is_full(struct state *st, int64_t route, bool *is_full,
			  struct kv_err *err) KV_MUSTCHECK;
int state_conflict_page(struct state *st, int64_t route, int64_t after_seq,
			size_t limit, struct arena *arena,
			struct state_conflict **rows, int64_t **seqs, size_t *n,
			struct kv_err *err) KV_MUSTCHECK;

/* ---- comparisons of both stores (verify) */

enum state_difference_kind {
	STATE_MISSING, /* the target lacks the key */
	STATE_EXTRA,   /* the source lacks it */
	STATE_CHANGED, /* the values differ */
	STATE_NEWER,   /* likewise, and only the target's has changed */
	STATE_DIFFERENCES
};

static inline uint64_t
state_count_differences(const uint64_t n[STATE_DIFFERENCES])
{
	return n[STATE_MISSING] + n[STATE_EXTRA] + n[STATE_CHANGED] +
	       n[STATE_NEWER];
}

struct state_repairs {
	uint64_t last_ms; /* when a comparison has last repaired keys; or 0 */
	uint64_t keys;	  /* how many */
	/* The repairs since the last day without one. */
	uint64_t n;
};

/* How far a comparison is, and what is known. A comparison goes through both
 * stores in the order of the target's keys. */
struct state_verify {
	/* Of the requested one that is under way; 0: none is. */
	uint64_t began_ms;
	/* It goes on behind this key; empty: at the start. */
	struct slice place;
	uint64_t keys; /* compared so far */
	/* Of the last complete one. */
	uint64_t ended_ms;
	uint64_t ended_keys;
	/* Since then, the route was held, a store has lost data, the list of
	 * differences was revised, or a comparison was canceled. */
	bool is_outdated;
	struct state_repairs repairs;
	/* How many differences are listed, by their kind. */
	uint64_t n[STATE_DIFFERENCES];
};

struct state_difference {
	struct slice key; /* the target's */
	enum state_difference_kind kind;
	uint64_t wall_ms; /* when it was found */
};

/* Loads what was saved; all zeros: nothing. `place` is in the arena. */
int state_verify_load(struct state *st, int64_t route, struct arena *arena,
		      struct state_verify *v, struct kv_err *err) KV_MUSTCHECK;

/* The keys behind `after` up to `upto` were compared; `upto` empty: up to the
 * last one. What was listed of them gives way to what was found. */
struct state_verified {
	struct slice after, upto;
	const struct state_difference *found;
	size_t n;
	bool is_routine; /* only the time is new, which no journal needs */
};
/* Saves *v, and in the same transaction what a part of the keys has shown.
 * `part` NULL: no key was compared. Updates v->n. */
int state_verify_save(struct state *st, int64_t route,
		      const struct state_verified *part, struct state_verify *v,
		      struct kv_err *err) KV_MUSTCHECK;
/* Is the key in the list? Then *d says how. */
int state_difference_get(struct state *st, int64_t route, struct slice key,
			 struct state_difference *d, bool *has,
			 struct kv_err *err) KV_MUSTCHECK;
/* A page of the list, as state_quarantine_page. */
int state_difference_page(struct state *st, int64_t route, struct slice after,
			  size_t limit, struct arena *arena,
			  struct state_difference **rows, size_t *n,
			  struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_LISTS_H */
