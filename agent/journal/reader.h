/* reader.h: brings a state file up to date with a route's journal.
 *
 *   the file's stamp --> the records after it, or all of them --> state_replay
 *
 * The notes that no segment covers become open intents, or at a take-over rows,
 * if they are conclusive. The file is left alone if it is newer than the
 * journal: there is no journal yet, or the target was wiped or restored.
 * Otherwise it keeps what it knows beyond the journal, and its stamp says so.
 */
#ifndef KV_READER_H
#define KV_READER_H

#include "agent/journal/piece.h"

/* What a reader has found. */
struct journal_found {
	struct journal_tip tip;
	uint64_t term;	  /* the highest one that journal or file know of */
	uint64_t notes;	  /* how many there are */
	bool loaded;	  /* false: the file is newer */
	bool has_gap;	  /* records are missing or damaged */
	bool has_journal; /* with a complete base */
	bool had_ledger;  /* the file, before */
	bool was_paused;  /* likewise */
	struct state_stamp stamp; /* of the file, afterwards */
};

struct reader_work;

/* Zero it and set the members marked [in]. */
struct reader {
	const struct journal_place *place; /* [in] */
	bool takes_over;		   /* [in] the caller has the lock */
	bool keeps_file;		   /* [in] the file counts as newer */
	/* [in] See state_replay. */
	state_compare_stores compare_stores;
	void (*done)(struct reader *r); /* [in] called once, later */

	struct kv_err err;
	struct journal_found found;
	struct reader_work *work; /* NULL: it is not running */
};

void reader_start(struct reader *r);
/* Asks for an early end, if it is running. */
void reader_cancel(struct reader *r);

#endif /* KV_READER_H */
