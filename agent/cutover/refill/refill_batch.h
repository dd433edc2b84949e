/* refill_batch.h: what the files that work on a refill's batches share. */
#ifndef KV_REFILL_BATCH_H
#define KV_REFILL_BATCH_H

#include "agent/context/named.h"
#include "agent/cutover/refill/refill_int.h"
#include "store/internal/leases.h"

enum key_step { KEY_READ, KEY_DECIDE, KEY_SAVE, KEY_WRITE, KEY_DONE };

struct refill_entry {
	struct slice key, source_key;
	struct refill_key facts;
	enum refill_verdict verdict;
	struct slice attrs; /* to write */
	enum key_step step;
	bool may_be_last_child; /* of a znode: the ledger has no other */
	unsigned tries;		/* whose guard has failed */
};

struct refill_batch {
	struct list link; /* in refill_writer.batches */
	struct refill *refill;
	struct arena arena;
	struct refill_entry entries[SAVING_KEYS];
	size_t n, bytes;
	bool has_lists; /* the job has looked the keys up */
	struct scope_job job;
	struct kv_err err;

	struct scope_work busy; /* with one of these */
	struct named read;
	struct saving saving;
	struct budget_turn turn;
	struct store_leases grant; /* before the write */
	struct store_write write;

	struct budget *budget; /* that `turn` waits for */
	struct store_op ops[SAVING_KEYS];
	struct refill_entry *written[SAVING_KEYS]; /* by `ops` */
	size_t write_bytes;
	size_t most_ops;
};

static inline bool refill_deletes(const struct refill_entry *e)
{
	return e->verdict == REFILL_DELETE_REVIVED ||
	       e->verdict == REFILL_DELETE_EXTRA;
}

/* ---- refill_count.c: both make the key KEY_DONE ---- */

/* Counts a verdict that is carried out, or that needs no write. */
void refill_count(struct refill *f, struct refill_entry *e);
void refill_refuse(struct refill *f, struct refill_entry *e, const char *why);

/* ---- refill_write.c: each takes keys of that step to their next one ---- */

void refill_begin_save(struct refill_batch *b);
void refill_begin_write(struct refill_batch *b);
void refill_pretend_write(struct refill_batch *b);

#endif /* KV_REFILL_BATCH_H */
