/* record_code.h: the format of bases, segments and notes. It is stored in
 * users' targets: a change after a release needs a new STATE_RECORD_FORMAT, and
 * a reader for the old one in upgrade/. */
#ifndef KV_STATE_RECORD_CODE_H
#define KV_STATE_RECORD_CODE_H

#include "state/record/coder.h"
#include "state/record/records.h"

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

struct record_verify {
	bool has_part;
	struct state_verified part;
	struct state_verify saved;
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
		struct route_row route; /* without id and name */
		struct state_commit commit;
		bool released; /* see held_set_released() */
		struct record_verify verify;
		struct record_head head;
	};
};

/* What state_note() makes. */
struct record_note {
	bool is_conclusive;
	struct state_intent *intents;
	size_t n;
};

/* For reading, the entry or note must be zeroed. */
void code_entry(struct coder *c, struct record_entry *e);
void code_note(struct coder *c, struct record_note *x);

/* The parts that format 1 has, too. */
void code_intents(struct coder *c, struct state_intent **intents, size_t *n);
void code_commit(struct coder *c, struct state_commit *x, code_element *row,
		 code_element *deleted, code_element *quarantined);
void code_verified(struct coder *c, struct record_verify *x);

#endif /* KV_STATE_RECORD_CODE_H */
