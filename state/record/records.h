/* records.h: a route's state as bytes, from which another state file can be
 * made. With `ha` they are kept in the target (agent/journal/README.md).
 *
 *   recorder --> base, segment, segment ... --> state_replay()
 *
 * A base has the whole state of the route, and a segment has the changes since
 * the one before it.
 */
#ifndef KV_STATE_RECORDS_H
#define KV_STATE_RECORDS_H

#include "state/ledger/ledger.h"
#include "state/summary.h"

/* The format of the segments and notes that are made. Earlier ones are read. */
#define STATE_RECORD_FORMAT 2

/* ---- stamps */

/* A position in a journal. Each leader has a higher term than those before. */
struct state_position {
	uint64_t term, seq;
};

static inline int state_position_cmp(struct state_position a,
				     struct state_position b)
{
	return a.term != b.term ? (a.term > b.term) - (a.term < b.term)
				: (a.seq > b.seq) - (a.seq < b.seq);
}

/* How a route's rows in this file relate to its journal. */
struct state_stamp {
	uint64_t journal;	  /* its first term; 0: there is no stamp */
	struct state_position at; /* the file has seen it up to here */
	bool exact;		  /* ... and has not changed since */
	bool led;		  /* a leader has worked with this file last */
	/* The file has a pause, or claims (ledger.h), that the journal lacks.
	 */
	bool unshared_pause, unshared_claims;
};

int state_stamp_load(struct state *st, const char *name, struct state_stamp *s,
		     struct kv_err *err) KV_MUSTCHECK;
int state_stamp_save(struct state *st, const char *name,
		     const struct state_stamp *s,
		     struct kv_err *err) KV_MUSTCHECK;
/* The names of all routes that have a stamp, in the arena. */
int state_stamped(struct state *st, struct arena *arena, struct slice **names,
		  size_t *n, struct kv_err *err) KV_MUSTCHECK;

/* ---- recording */

struct state_recorder;

/* Begins to record the route's changes; `name` is borrowed. Unless it
 * `continues` what was just replayed, the first segment is a base. Also after
 * an error, *out has to be stopped before the state is closed. */
int state_record(struct state *st, const char *name, bool continues,
		 struct state_recorder **out, struct kv_err *err) KV_MUSTCHECK;
void state_record_stop(struct state *st, struct state_recorder *r);

/* What must have changed for a segment to be taken. It then has all changes.
 *
 * Routine is what a write with a conclusive note changes: rows, intents and
 * counters. News is everything else but the route's position. */
enum state_take {
	STATE_TAKE_NEWS, /* or so much routine that it fills a piece */
	STATE_TAKE_ROUTINE,
	STATE_TAKE_ALL,
	STATE_TAKE_BASE
};

struct state_segment {
	uint8_t *p; /* for kv_free; NULL: there is nothing to take */
	size_t n;
	bool base;
	bool news;     /* see enum state_take */
	bool changed;  /* anything has, even if nothing was taken */
	uint64_t rows; /* of the ledger and the lists */
	char phase[sizeof((struct state_live){0}).phase];
	bool paused;
	uint64_t serial; /* see state_orders */
};

/* Takes what has changed since the last call. That is a base if the route has
 * other settings or a new ledger, or if too many changes have piled up. */
int state_record_take(struct state *st, struct state_recorder *r,
		      enum state_take what, uint64_t wall_ms,
		      struct state_segment *out,
		      struct kv_err *err) KV_MUSTCHECK;

/* The intents of one write as bytes in the arena. Any thread may call it.
 *
 * A note `is_conclusive` if its existence proves that all its operations were
 * done, and if it tells their rows: agent/write/note.c. */
struct slice state_note(const struct state_intent *intents, size_t n,
			bool is_conclusive, struct arena *arena);

/* ---- replaying */

/* A segment or a note as the target has it. */
struct state_found {
	struct slice bytes;
	unsigned format;	       /* at most STATE_RECORD_FORMAT */
	uint64_t version_a, version_b; /* of a note's own key */
};

struct state_replay {
	const char *name;
	/* They begin with a base, or continue where the file's exact stamp is.
	 */
	const struct state_found *segments;
	size_t n_segments;
	/* They become open intents, unless the file has these already. */
	const struct state_found *notes;
	size_t n_notes;
	/* For a take-over: conclusive notes become rows instead. The file is
	 * then not exact, and a recorder that continues has these rows. */
	bool settles;
	/* The file's lease stays if the journal names none, and the file's
	 * checkpoint is complete. */
	bool keeps_lease;
	bool has_gap; /* segments are missing: the route must reconcile */
	struct state_stamp stamp; /* is saved, with what is unshared */
	uint64_t wall_ms;

	/* The journal does not go on from what the file has seen. The file's
	 * rows for keys that the journal lacks then become claims. */
	bool is_unrelated;
	/* NULL: no two ledgers are about the same stores. */
	state_compare_stores compare_stores;
	uint64_t *dropped_keys; /* set to the size of a ledger of others */
};

/* Replays all of it, or nothing. KV_BROKEN: a record is not understood. */
int state_replay(struct state *st, const struct state_replay *r,
		 struct kv_err *err) KV_MUSTCHECK;

/* ---- inheriting */

struct state_inherit {
	struct state *file; /* another state file, which is only read */
	const struct state_summary *from; /* a route in it */
	struct state_fingerprint route;	  /* the heir; added if it is new */
	state_compare_stores compare_stores;
};

/* Gives a route claims (ledger.h) to the keys that only the other ledger has,
 * and makes it reconcile. If the source of that ledger was another one or was
 * in doubt, *is_trusted is false, and nothing is claimed. */
int state_inherit(struct state *st, const struct state_inherit *in,
		  bool *is_trusted, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_RECORDS_H */
