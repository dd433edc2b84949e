/* lead_lock.c: the calls that take and release the lock of a lead. */
#include "agent/journal/lead_int.h"

/* The first look at `head` comes this soon, as a new leader may not have
 * written it yet. The interval doubles up to a third of the TTL. */
#define POLL_FIRST_MS 200
/* How long an agent lets another one go first. */
#define YIELD_MS 3000
/* How long a close waits for the journal, and again for the unlock. */
#define CLOSE_MS 1500

static void lock_lost(void *ctx, const struct kv_err *why)
{
	struct lead *l = ctx;

	l->lock_is_lost = true;
	l->lost_why = *why;
	lead_wake(l);
}

static void call_ended(struct store_lock_req *req)
{
	struct lead *l = req->data;

	(void)scope_end(&l->call_work);
}

void lead_cancel_call(void *ctx)
{
	struct lead *l = ctx;

	store_cancel(&l->req.req);
}

/* The first try does not wait: its answer shows whether another agent leads. */
static void begin_lock(struct lead *l)
{
	bool seize = l->seizes || l->p.mode == LEAD_REPLACE;

	PRE(l->lock.token == 0 && !lead_is_closing(l));
	l->is_interrupted = false;
	l->called_ms = sched_now(l->p.place.sched);
	l->req = (struct store_lock_req){.key = l->lock.key,
					 .value = slice_str(l->p.me),
					 .ttl_ms = l->p.ttl_ms,
					 .try_only =
					     l->role == LEAD_ASKING && !seize,
					 .seize = seize,
					 .fenced = true,
					 .lost = lock_lost,
					 .lost_ctx = l,
					 .cb = call_ended,
					 .data = l};
	scope_begin(&l->run, &l->call_work, lead_cancel_call, l);
	if (store_lock(l->p.place.store, &l->req) != KV_OK) {
		call_ended(&l->req);
	}
}

static void stand_by(struct lead *l)
{
	l->head_due = true;
	l->poll_ms = POLL_FIRST_MS;
	lead_set_role(l, LEAD_STANDBY);
}

bool lead_abstain(struct lead *l)
{
	if (l->role > LEAD_STANDBY || l->seizes) {
		return false;
	}
	if (l->choice != LEAD_ABSTAIN) {
		l->choice = LEAD_ABSTAIN;
		l->waited = true;
		l->is_interrupted = true;
		kv_err_clear(&l->lock_err);
		lead_cancel_call(l);
		stand_by(l);
		lead_wake(l);
	}
	return true;
}

/* After it has passed a lock on, an agent waits for it without a first try. */
static bool has_queued(const struct lead *l)
{
	return l->role == LEAD_STANDBY &&
	       sched_now(l->p.place.sched) - l->called_ms >= YIELD_MS;
}

static void conclude_lock(struct lead *l)
{
	const struct store_lock_req *req = &l->req;
	int status = req->err.status;

	if (status == KV_OK) {
		kv_err_clear(&l->lock_err);
		l->lock.token = req->token;
		l->waited = l->waited || has_queued(l);
		l->seizes = false;
		l->sharing.had_lock = l->sharing.at_ms != 0;
		l->choice = LEAD_UNDECIDED;
		lead_set_role(l, LEAD_LOADING);
	} else if (status == KV_CANNOT_LOCK && req->try_only) {
		kv_err_clear(&l->lock_err);
		l->waited = true;
		stand_by(l);
	} else if (status == KV_CANCELED && l->is_interrupted) {
		/* The step finds what comes instead. */
	} else {
		l->lock_err = req->err;
		l->seizes = l->seizes && !req->seize;
		lead_reconsider(l);
		lead_set_role(l, LEAD_ASKING);
		lead_retry_later(l);
	}
}

static void close_timer_fired(void *ctx)
{
	struct lead *l = ctx;

	l->close_is_overdue = true;
	lead_wake(l);
}

void lead_start_close_timer(struct lead *l)
{
	scope_timer_start(&l->life, &l->close_timer, CLOSE_MS,
			  close_timer_fired, l);
}

static void begin_unlock(struct lead *l)
{
	/* Nothing that depends on the lock is under way. */
	PRE(l->lock.token != 0 && l->task == NO_TASK);
	PRE(l->journal.stage == JOURNAL_IDLE ||
	    l->journal.stage == JOURNAL_CLOSED);
	if (lead_is_closing(l)) {
		lead_start_close_timer(l);
	}
	l->req = (struct store_lock_req){.key = l->lock.key,
					 .token = l->lock.token,
					 .cb = call_ended,
					 .data = l};
	scope_begin(&l->life, &l->call_work, lead_cancel_call, l);
	if (store_unlock(l->p.place.store, &l->req) != KV_OK) {
		call_ended(&l->req);
	}
}

/* After an error the lock expires by itself. */
static void conclude_unlock(struct lead *l)
{
	l->releases = false;
	l->lock.token = 0;
	if (l->choice != LEAD_KEEP) {
		stand_by(l);
	} else {
		lead_set_role(l, l->ended ? LEAD_OFF : LEAD_ASKING);
	}
}

void lead_choose(struct lead *l)
{
	PRE(l->role == LEAD_LOADING && l->choice == LEAD_UNDECIDED);
	l->choice = LEAD_KEEP;
	if (l->p.choose != NULL) {
		l->choice = l->p.choose(l->p.ctx, l->req.seize);
	}
	l->releases = l->choice == LEAD_PASS || l->choice == LEAD_ABSTAIN;
	if (l->choice == LEAD_PASS) {
		scope_timer_start(&l->run, &l->retry, LEAD_PASS_MS, lead_wake,
				  l);
	}
}

void lead_step_aside(struct lead *l)
{
	l->releases = true;
	scope_timer_start(&l->run, &l->retry, YIELD_MS, lead_wake, l);
}

void lead_begin_call(struct lead *l, enum lock_call call)
{
	PRE(l->call == NO_CALL);
	l->call = call;
	if (call == CALL_LOCK) {
		begin_lock(l);
	} else if (call == CALL_UNLOCK) {
		begin_unlock(l);
	}
}

void lead_conclude_call(struct lead *l)
{
	if (l->call == CALL_LOCK) {
		conclude_lock(l);
	} else {
		conclude_unlock(l);
	}
	l->call = NO_CALL;
}
