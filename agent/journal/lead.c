/* lead.c: decides which of several agents runs a route, by a lock in the
 * route's target. A lead has at most one call for the lock under way, and
 * beside it at most one task:
 *
 *   without the lock:  HEAD --> READ, if the head has changed
 *   with the lock:     LOAD --> the term begins
 *                        +----> PEEK, without file and journal
 *                        `----> SWEEP --> UNSTAMP, with LEAD_END
 *
 * A callback records that its work has ended, and wakes step(). That looks at
 * the results, and begins what next_call() and next_task() name.
 */
#include "agent/journal/lead_int.h"
#include "store/base/log.h"
#include "store/internal/poll.h"

#define RETRY_MAX_MS 1000
/* How long a lock in a restored target can outlast its TTL. */
#define RESTORED_LOCK_MS 20000

/* ---- what comes next ---- */

static bool waits_for_lock(const struct lead *l)
{
	return l->role == LEAD_ASKING || l->role == LEAD_STANDBY;
}

static bool wants_lock(const struct lead *l)
{
	return l->started && l->choice != LEAD_ABSTAIN &&
	       !scope_timer_running(&l->retry);
}

/* A read that a standby has begun must end before the lock can be released. */
static bool must_choose(const struct lead *l)
{
	return l->role == LEAD_LOADING && l->choice == LEAD_UNDECIDED &&
	       l->task == NO_TASK && !lead_is_closing(l);
}

static enum lock_call next_call(const struct lead *l)
{
	if (lead_is_closing(l)) {
		bool is_unused = l->lock.token != 0 && scope_is_empty(&l->run);

		return is_unused ? CALL_UNLOCK : NO_CALL;
	}
	if (l->role == LEAD_LOADING && l->releases) {
		return CALL_UNLOCK;
	}
	if (waits_for_lock(l) && wants_lock(l)) {
		return CALL_LOCK;
	}
	return NO_CALL;
}

static enum task next_task(const struct lead *l)
{
	if (lead_is_closing(l) || l->releases) {
		return NO_TASK;
	}
	if (l->role == LEAD_LOADING && l->choice == LEAD_KEEP &&
	    !scope_timer_running(&l->retry)) {
		return TASK_LOAD;
	}
	if (waits_for_lock(l) && (l->head_due || !list_empty(&l->reads))) {
		return TASK_HEAD;
	}
	/* The choice may depend on such a read. */
	if (must_choose(l) && !list_empty(&l->reads)) {
		return TASK_HEAD;
	}
	return NO_TASK;
}

/* ---- the step ---- */

static void lose(struct lead *l, const struct kv_err *why)
{
	if (l->role != LEAD_LOST && !lead_is_closing(l)) {
		LOG_WARN("the lead is lost", LOG_S("route", l->p.place.route),
			 LOG_S("reason", why->text));
	}
	lead_set_role(l, LEAD_LOST);
	journal_lose(&l->journal);
}

struct lead_status lead_status(const struct lead *l)
{
	struct lead_status s = {.role = l->role, .leader = l->leader};
	const char *what = "cannot get the lock";

	s.reads = l->reads_done;
	s.error = l->lock_err;
	if (s.error.status == KV_OK) {
		s.error = l->read_err;
		what = "cannot read the journal";
	}
	if (s.error.status == KV_OK) {
		s.error = l->journal.err;
		what = "cannot write the journal";
	}
	if (s.error.status != KV_OK) {
		(void)kv_wrap(&s.error, "ha: %s in the target's meta_prefix",
			      what);
		s.error_since_ms = l->told.error_since_ms != 0
				       ? l->told.error_since_ms
				       : sched_wall(l->p.place.sched);
	}
	return s;
}

static void tell_owner(struct lead *l)
{
	struct lead_status was = l->told;

	l->told = lead_status(l);
	if (was.error.status != KV_OK) {
		l->doubts_until_ms = sched_now(l->p.place.sched) + l->p.ttl_ms +
				     RESTORED_LOCK_MS;
	}
	if (l->journal.has_lost_records && l->p.lost_records != NULL) {
		l->journal.has_lost_records = false;
		l->p.lost_records(l->p.ctx);
	}
	if (l->told.role != was.role ||
	    strcmp(l->told.error.text, was.error.text) != 0) {
		l->p.changed(l->p.ctx);
	}
}

/* The order matters: a lock is lost after it was taken, and no term begins with
 * a lock that is lost. */
static void take_results(struct lead *l)
{
	if (l->call != NO_CALL && !scope_is_pending(&l->call_work)) {
		lead_conclude_call(l);
	}
	if (l->lock_is_lost) {
		lose(l, &l->lost_why);
	} else if (l->journal.stage == JOURNAL_LOST && !lead_is_closing(l)) {
		lose(l, &l->journal.err);
	}
	if (l->task != NO_TASK && !scope_is_pending(&l->task_work)) {
		lead_conclude_task(l);
	}
}

static void poll_timer_fired(void *ctx)
{
	struct lead *l = ctx;

	l->poll_fired = true;
	lead_wake(l);
}

/* After the first quick polls, all routes poll together and share a request. */
static uint64_t poll_delay(const struct lead *l)
{
	if (l->poll_ms < l->p.ttl_ms / 3) {
		return l->poll_ms;
	}
	return store_poll_delay(l->p.place.sched, l->poll_ms);
}

/* At each poll a standby reads `head`, and a leader looks after its journal. */
static void keep_polling(struct lead *l)
{
	if (l->poll_fired) {
		l->poll_fired = false;
		l->head_due = l->role == LEAD_STANDBY;
		journal_check(&l->journal);
		journal_touch(&l->journal);
	}
	if (!scope_timer_running(&l->poll) && l->role <= LEAD_LEADER) {
		l->poll_ms = KV_MIN(2 * l->poll_ms, l->p.ttl_ms / 3);
		scope_timer_start(&l->run, &l->poll, poll_delay(l),
				  poll_timer_fired, l);
	}
}

/* The close has waited long enough for the journal, or for the unlock. */
static void stop_waiting(struct lead *l)
{
	l->close_is_overdue = false;
	journal_lose(&l->journal);
	lead_cancel_call(l);
}

static void check_invariants(const struct lead *l)
{
	bool needs_lock = l->role == LEAD_LOADING || l->role == LEAD_LEADER;

	if (l->role != LEAD_LOST) {
		POST((l->lock.token != 0) == needs_lock);
	}
	if (l->releases || l->task >= TASK_LOAD) {
		POST(l->role == LEAD_LOADING || l->role == LEAD_LOST);
	}
	if (l->journal.stage == JOURNAL_OPEN) {
		POST(l->role == LEAD_LEADER && l->task == NO_TASK);
	}
	POST(list_empty(&l->serving) || l->task != NO_TASK);
}

static void finish_close(struct lead *l)
{
	void (*closed)(void *ctx) = l->closed;
	void *ctx = l->closed_ctx;
	struct kv_err err;

	PRE(l->lock.token == 0 && l->call == NO_CALL && l->task == NO_TASK);
	(void)kv_fail(&err, KV_CANCELED, "the route is closed");
	lead_answer_all(&l->reads, &err);
	scope_cancel(&l->life);
	sched_unpost(&l->step);
	arena_free(&l->keys);
	kv_free(l);
	closed(ctx);
}

static void step(struct sched_task *task)
{
	struct lead *l = kv_container_of(task, struct lead, step);

	take_results(l);
	keep_polling(l);
	lead_keep_bulletin(l);
	if (l->close_is_overdue) {
		stop_waiting(l);
	}
	if (must_choose(l)) {
		lead_choose(l);
	}
	if (l->call == NO_CALL) {
		lead_begin_call(l, next_call(l));
	}
	if (l->task == NO_TASK) {
		lead_begin_task(l, next_task(l));
	}
	check_invariants(l);
	if (!lead_is_closing(l)) {
		if (l->role >= LEAD_LEADER) {
			lead_answer_all(&l->reads, &(struct kv_err){0});
		}
		tell_owner(l);
	} else if (l->call == NO_CALL && scope_is_empty(&l->run)) {
		finish_close(l);
	}
}

/* ---- the journal, as work of the scope `run` ---- */

static void close_journal(void *ctx)
{
	journal_close(ctx);
}

static bool is_journal_in_use(const void *ctx)
{
	const struct journal *j = ctx;

	return j->stage != JOURNAL_CLOSED;
}

/* ---- for the owner ---- */

struct lead *lead_open(const struct lead_params *p)
{
	struct lead *l = kv_calloc(1, sizeof *l);

	l->p = *p;
	l->step.run = step;
	scope_init(&l->run, p->place.sched, &l->step);
	scope_init(&l->life, p->place.sched, &l->step);
	l->backoff.max_ms = RETRY_MAX_MS;
	l->poll_ms = p->ttl_ms;
	l->lock.key = journal_key(p->place.dir, "lock", &l->keys);
	l->head_keys[KEY_HEAD] = journal_key(p->place.dir, "head", &l->keys);
	l->head_keys[KEY_BULLETIN] =
	    journal_key(p->place.dir, BULLETIN_KEY, &l->keys);
	list_init(&l->reads);
	list_init(&l->serving);
	journal_init(&l->journal, &l->p.place, p->me, &l->step);
	scope_attach(&l->run, &l->journal_work, close_journal,
		     is_journal_in_use, &l->journal);
	return l;
}

void lead_start(struct lead *l)
{
	l->started = true;
	lead_wake(l);
}

void lead_close(struct lead *l, void (*closed)(void *ctx), void *ctx)
{
	PRE(!lead_is_closing(l));
	l->closed = closed;
	l->closed_ctx = ctx;
	scope_cancel(&l->run);
	lead_start_close_timer(l);
}

struct journal *lead_journal(struct lead *l)
{
	return &l->journal;
}

struct slice lead_lock(const struct lead *l, uint64_t *token)
{
	*token = l->lock.token;
	return l->lock.key;
}

void lead_seize(struct lead *l)
{
	if (!waits_for_lock(l) || l->seizes) {
		return;
	}
	l->seizes = true;
	l->is_interrupted = true;
	lead_reconsider(l);
	/* If this fails, the next read finds a pause that was just saved. */
	l->head_read = (struct store_version){0};
	scope_timer_stop(&l->retry);
	lead_cancel_call(l);
	lead_wake(l);
}

void lead_reconsider(struct lead *l)
{
	if (l->choice == LEAD_ABSTAIN) {
		l->choice = LEAD_PASS;
	}
	lead_wake(l);
}

void lead_prefetch(struct lead *l)
{
	l->head_read = (struct store_version){0};
	l->head_due = true;
	lead_wake(l);
}

void lead_read(struct lead *l, struct lead_read *q)
{
	list_init(&q->link);
	list_push_back(&l->reads, &q->link);
	lead_wake(l);
}
