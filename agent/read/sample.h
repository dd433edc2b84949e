/* sample.h: reads the keys of some ledger rows at one store, and compares each
 * with its row. All keys are read at the same time, also if they are wanted as
 * of different indexes.
 *
 *   sample_add ... --> sample_read --> cb --> sample_free
 *                           ^---------'
 */
#ifndef KV_SAMPLE_H
#define KV_SAMPLE_H

#include "agent/context/named.h"
#include "agent/rules/mapping.h"

/* Which state of the store an answer shows. */
enum sample_view {
	SAMPLE_PRESENT,	 /* also if the store cannot read its past */
	SAMPLE_PAST,	 /* as of sample_key.at */
	SAMPLE_COMPACTED /* none: the store no longer has that index */
};

struct sample_key {
	struct state_row row;
	struct slice name; /* in this store */

	/* The caller may change these before each read. */
	uint64_t at; /* the index to read it at; 0: the present */
	bool with_value;
	bool is_skipped; /* it is not read, and its finding is ROW_UNKNOWN */

	/* Results, valid until the next read. */
	enum sample_view view;
	enum row_finding finding;
	enum row_finding previous;     /* the finding of the read before */
	const struct store_pair *pair; /* or NULL */
	/* The index at which the key was created, in this read and in the one
	 * before. 0: it is missing, or the store does not record that. */
	uint64_t created, previous_created;
	/* It was read with its value, and has the row's version but other
	 * content: a store that went back gives out the same versions again. */
	bool has_reused_version;
};

/* The caller sets the first members, and zeroes the rest. */
struct sample {
	struct store *store;
	enum row_side side;
	enum mapping_mode mapping; /* for ROW_AT_SOURCE */
	const uint64_t *epoch;	   /* as in struct named */
	uint64_t since;		   /* as in struct store_scan */
	void (*cb)(struct sample *s);
	void *data;

	struct sample_key *keys; /* in the order in which they were added */
	size_t n;

	/* Results. The last two come from a read of the present. */
	struct kv_err err;
	struct store_origin origin;
	bool unbroken; /* as in struct store_page */

	/* private */
	size_t cap;
	struct arena arena;
	struct named *reads;
	size_t n_reads;
	size_t pending;
};

/* Adds the rows, except for keys that the sample has already, or that have no
 * name in the store. The bytes of the keys are borrowed. */
void sample_add(struct sample *s, const struct state_row *rows, size_t n);
/* `cb` is called once, perhaps before this function returns. Even a sample
 * without keys asks the store, for `origin`. */
void sample_read(struct sample *s);
/* Frees what was read, and keeps the findings. */
void sample_drop_pairs(struct sample *s);
/* `cb` is still called. */
void sample_cancel(struct sample *s);
/* How many keys have this finding. */
size_t sample_count(const struct sample *s, enum row_finding finding);
/* No read may be under way. */
void sample_free(struct sample *s);

#endif /* KV_SAMPLE_H */
