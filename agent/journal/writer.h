/* writer.h: the inside of a journal (journal.h), for its lead. */
#ifndef KV_WRITER_H
#define KV_WRITER_H

#include "agent/journal/reader.h"
#include "agent/journal/sweep.h"
#include "agent/rules/backoff.h"
#include "store/base/scope.h"

#define PIECE_FIXED 128 /* what a piece needs beside its bytes */

/* What a writer does, one at a time. A sweep and a check run beside it. */
enum journal_task {
	JOURNAL_NO_TASK,
	JOURNAL_TAKE,  /* takes the next segment from the state file */
	JOURNAL_WRITE, /* writes its next piece */
	JOURNAL_STOP   /* stops recording, and saves the stamp */
};

struct journal {
	const struct journal_place *place;
	const char *me;
	struct sched_task *owner; /* posted when `stage` or `err` changes */
	enum {
		JOURNAL_IDLE,
		JOURNAL_OPEN,
		JOURNAL_ENDS, /* it writes its last segment */
		JOURNAL_LOST, /* it writes nothing more */
		JOURNAL_CLOSED
	} stage;
	bool closes;	   /* journal_close() was called */
	bool was_loaded;   /* see journal_found.loaded */
	struct kv_err err; /* of the last attempt to write it */
	struct journal_lock lock;

	/* ---- what is under way; canceled from JOURNAL_LOST on */
	struct sched_task step;
	struct scope scope;
	enum journal_task task; /* until the step has seen its result */
	struct scope_work task_work;

	/* ---- what the target has */
	struct journal_tip tip;
	struct state_position
	    base;	/* the first piece of this term's last one */
	char *head;	/* its value; NULL: not known */
	uint64_t index; /* the target's, at the last piece */
	uint64_t term;
	uint64_t pieces, notes; /* how many were numbered in this term */
	uint64_t unswept;	/* notes since the last sweep */

	/* ---- when the next segment is taken */
	struct scope_timer soon, latest, retry;
	struct backoff backoff;
	bool due, needs_base;
	bool has_lost_records; /* until the lead has reported it */
	struct journal_pace {
		uint64_t rows;	 /* see state_segment */
		uint64_t credit; /* writes that have not paid for a segment */
		uint64_t all_after_ms; /* from when any change is worth one */
		/* The checkpoint in the state file, and in the last segment. */
		uint64_t position, written_position;
		uint64_t resume_max;
		size_t piece_bytes; /* 0, or less than the target has refused */
	} pace;
	uint64_t syncs, synced; /* calls of journal_sync(); those done */
	struct list waits;

	/* ---- the segment under way */
	struct journal_job {
		struct worker_job job;
		struct state_recorder *recorder;
		bool continues;
		struct state_stamp stamp, saved_stamp;
		bool has_written;	 /* a segment of this term */
		uint64_t written_serial; /* see state_segment */
		enum state_take what;
		uint64_t wall_ms, syncs, notes, position;
		struct state_segment segment;
		struct kv_err err;
	} job;
	size_t sent;	    /* the segment's bytes that the target has */
	struct piece piece; /* the next one; bytes.n == 0: none is made */
	struct store_op ops[2];
	struct store_write write;
	struct arena arena;

	struct sweep sweep;
	struct scope_work sweep_work;
	bool needs_sweep;
	struct journal_check {
		struct store_scan scan;
		struct arena arena;
		struct state_position at; /* the first piece to ask for */
		struct scope_work work;
		bool due;
		bool begun; /* until the step has seen its result */
	} check;
};

/* `j` is zeroed. All arguments are borrowed. */
void journal_init(struct journal *j, const struct journal_place *place,
		  const char *me, struct sched_task *owner);
/* Begins a term, after a reader that took over. */
void journal_open(struct journal *j, struct journal_lock lock,
		  const struct journal_found *found);
/* Looks whether the recent segments are still there. A target that was restored
 * may keep the lock, but lacks the end of the journal. */
void journal_check(struct journal *j);
/* Gives up all that is not written yet. */
void journal_lose(struct journal *j);
/* Writes the rest, unless it is lost. It may be freed in JOURNAL_CLOSED. */
void journal_close(struct journal *j);

/* Does somebody wait for a segment that is not written yet? */
static inline bool journal_is_awaited(const struct journal *j)
{
	return j->syncs > j->synced;
}

/* ---- writer_pace.c, for the writer ---- */

/* The most bytes of a segment that go into one piece. */
size_t journal_piece_bytes(const struct journal *j);
/* The target has refused j->piece as too large: leaves its second half to the
 * next piece. False: it is so small that its size cannot be the reason. */
bool journal_halve_piece(struct journal *j) KV_MUSTCHECK;
/* A term begins; the route sends a write; a segment has been written. */
void journal_pace_open(struct journal *j);
void journal_pace_write(struct journal *j);
void journal_pace_segment(struct journal *j, const struct state_segment *s);
enum state_take journal_what_to_take(const struct journal *j);

/* ---- writer_check.c, for the writer's step ---- */

void journal_begin_check(struct journal *j);
/* Takes the result of a check that has ended. False: pieces are missing. */
bool journal_conclude_check(struct journal *j) KV_MUSTCHECK;

#endif /* KV_WRITER_H */
