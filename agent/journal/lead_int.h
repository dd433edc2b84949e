/* lead_int.h: the inside of a lead, shared by lead.c and its two parts. */
#ifndef KV_LEAD_INT_H
#define KV_LEAD_INT_H

#include "agent/journal/lead.h"
#include "agent/journal/writer.h"

enum lock_call { NO_CALL, CALL_LOCK, CALL_UNLOCK };

enum task {
	NO_TASK,
	TASK_HEAD,   /* reads `head` */
	TASK_READ,   /* brings the state file up to date */
	TASK_LOAD,   /* the same for a take-over, with the notes */
	TASK_PEEK,   /* looks whether the target has any key */
	TASK_SWEEP,  /* deletes the journal */
	TASK_UNSTAMP /* deletes the state file's stamp */
};

/* What TASK_HEAD reads, in the order of the keys. */
enum { KEY_BULLETIN, KEY_HEAD, HEAD_KEYS };

/* How a leader writes its bulletin. */
struct lead_posting {
	bool is_due;
	bool has_begun;		 /* until the step has seen the result */
	bool has_new_command;	 /* since the last write began */
	unsigned command_writes; /* how often the command was written */
	uint64_t beat;
	struct scope_timer timer;
	struct scope_work work;
	struct store_write write;
	struct store_op op;
	char *value;
};

/* See lead_ask(). */
struct lead_asking {
	bool is_wanted; /* of the next TASK_HEAD */
	bool is_served; /* by the one under way */
	uint64_t refused_until_ms;
	struct store_version version; /* of the bulletin's key */
	uint64_t changed_ms;	      /* when that version was first seen */
};

struct lead {
	struct lead_params p;
	bool started;
	enum lead_role role;
	char leader[128];
	struct journal journal;
	struct arena keys;

	/* ---- what is under way */
	struct sched_task step;
	struct scope run;  /* canceled by lead_close() */
	struct scope life; /* the unlock and the close's timer outlast that */
	/* These two stay set until the step has seen the result. */
	enum lock_call call;
	enum task task;
	struct scope_work call_work, task_work, journal_work;
	struct scope_timer retry;
	struct backoff backoff;

	/* ---- the lock */
	struct journal_lock lock; /* token 0: it is not held */
	uint64_t called_ms;	  /* when the lock was last asked for */
	struct store_lock_req req;
	bool is_interrupted; /* the wait for the lock was canceled on purpose */
	bool seizes, waited, yielded;
	enum lead_choice choice;  /* about the lock that it has, or had last */
	uint64_t doubts_until_ms; /* see may_be_restored() */
	bool releases;		  /* the lock is to be given up */
	struct kv_err lock_err;
	bool lock_is_lost;
	struct kv_err lost_why;

	/* ---- reading `head`, then the journal */
	struct scope_timer poll;
	uint64_t poll_ms;
	bool poll_fired, head_due;
	struct slice head_keys[HEAD_KEYS];
	struct store_scan head;
	struct store_version head_read; /* when the journal was last read */
	char head_phase[BULLETIN_WORD];
	bool has_kept_file; /* the last read has not loaded the journal */
	struct reader reader;
	uint64_t reads_done;
	struct kv_err read_err;
	struct list reads, serving; /* of struct lead_read */

	/* ---- the bulletin: a leader's own, or the last one that was read */
	struct bulletin bulletin;
	struct lead_posting posting;
	struct lead_asking asking;

	bool had_no_ledger; /* the file, before the journal filled it */
	struct lead_sharing sharing;

	/* ---- LEAD_END */
	struct sweep sweep;
	struct worker_job unstamp;
	struct kv_err unstamp_err;
	bool ended;

	/* ---- the owner */
	struct lead_status told; /* what it knows */
	struct scope_timer close_timer;
	bool close_is_overdue;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static inline bool lead_is_closing(const struct lead *l)
{
	return l->run.canceled;
}

static inline void lead_wake(void *ctx)
{
	struct lead *l = ctx;

	scope_wake(&l->run);
}

static inline void lead_retry_later(struct lead *l)
{
	scope_timer_start(
	    &l->run, &l->retry,
	    backoff_next(&l->backoff, sched_random(l->p.place.sched)),
	    lead_wake, l);
}

static inline void lead_set_role(struct lead *l, enum lead_role role)
{
	if (l->role != LEAD_LOST) {
		l->role = role;
	}
}

/* ---- lead_lock.c ---- */

/* Begins `call`, which may be NO_CALL. */
void lead_begin_call(struct lead *l, enum lock_call call);
/* Takes the result of the call that has ended. */
void lead_conclude_call(struct lead *l);
void lead_cancel_call(void *ctx);
/* Asks the owner what to do with the lock. */
void lead_choose(struct lead *l);
/* Lets another agent have the lock, and does not ask for it for a while. */
void lead_step_aside(struct lead *l);
/* Sets `close_is_overdue` if a close has to wait for too long. */
void lead_start_close_timer(struct lead *l);

/* ---- lead_bulletin.c ---- */

/* For the step: writes a leader's bulletin when that is due. */
void lead_keep_bulletin(struct lead *l);
/* A standby has read the bulletin, or with NULL has found none. `term` is that
 * of `head`. */
void lead_note_bulletin(struct lead *l, const struct store_pair *pair,
			uint64_t term);
/* That read began after lead_ask(). */
void lead_answer_ask(struct lead *l);

/* ---- lead_tasks.c ---- */

/* Begins `task`, which may be NO_TASK. */
void lead_begin_task(struct lead *l, enum task task);
/* Takes the result of the task that has ended, and begins its successor. */
void lead_conclude_task(struct lead *l);
/* Answers and removes each struct lead_read of the list. */
void lead_answer_all(struct list *reads, const struct kv_err *err);

#endif /* KV_LEAD_INT_H */
