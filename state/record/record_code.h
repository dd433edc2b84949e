/* record_code.h: the format of bases, segments and notes. It is stored in
 * users' targets: a change needs a new JOURNAL_VERSION, and this version must
 * stay readable.
 *
 * Each function both writes and reads, so the two directions cannot disagree.
 */
#ifndef KV_STATE_RECORD_CODE_H
#define KV_STATE_RECORD_CODE_H

#include "state/record/records.h"
#include "state/state_int.h"

/* Zeroed, it writes. With `arena` it reads `in`, and stops at in.bad. */
struct coder {
	struct pack out; /* for kv_free */
	size_t cap;
	struct arena *arena;
	struct unpack in;
	struct slice key; /* the last one of the entry */
};

/* What is small enough to be in every segment as a whole. */
struct record_head {
	uint64_t wall_ms;
	struct state_checkpoint cp;
	struct state_orders orders;
	struct state_lease lease;
	uint64_t hold; /* see struct row_tally */
	struct state_live live;
	struct state_intent *intents;
	size_t n_intents;
};

/* A segment is a series of entries that ends with a HEAD. In a base, the first
 * one is a ROUTE. The numbers are stored. */
struct record_entry {
	enum {
		RECORD_ROUTE,
		RECORD_COMMIT, /* without intents and checkpoint */
		RECORD_RELEASE,
		RECORD_VERIFY,
		RECORD_HEAD
	} kind;
	union {
		struct state_fingerprint route; /* without the name */
		struct state_commit commit;
		bool released; /* see held_set_released() */
		struct {
			bool has_part;
			struct state_verified part;
			struct state_verify saved;
		} verify;
		struct record_head head;
	};
};

/* For reading, the entry must be zeroed. */
void code_entry(struct coder *c, struct record_entry *e);
/* Reads what state_note() has made. The intents of a conclusive note are done.
 */
void code_read_note(struct coder *c, struct state_intent **intents, size_t *n);

#endif /* KV_STATE_RECORD_CODE_H */
