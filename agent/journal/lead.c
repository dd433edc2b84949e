/* lead.c: see lead.h. A lead has at most one call for the lock under way, and
 * beside it at most one task:
 *
 *   without the lock:  HEAD --> READ, if the head has changed
 *   with the lock:     LOAD --> the term begins
 *                        `----> SWEEP --> UNSTAMP, with LEAD_END
 *
 * A callback records that its work has ended, and wakes step(). That looks at
 * the results, and begins what next_call() and next_task() name.
 */
#include "agent/journal/lead.h"

#include <jansson.h>
#include <stdio.h>

#include "agent/journal/writer.h"
#include "store/base/log.h"

#define RETRY_MAX_MS 1000
/* The first look at `head` comes this soon, as a new leader may not have
 * written it yet. The interval doubles up to a third of the TTL. */
#define POLL_FIRST_MS 200
/* How long an agent lets another one go first. */
#define YIELD_MS 3000
/* How long a lock in a restored target can outlast its TTL. */
#define RESTORED_LOCK_MS 20000
/* How long a close waits for the journal, and again for the unlock. */
#define CLOSE_MS 1500

enum call { NO_CALL, CALL_LOCK, CALL_UNLOCK };

enum task {
	NO_TASK,
	TASK_HEAD,   /* reads `head` */
	TASK_READ,   /* brings the state file up to date */
	TASK_LOAD,   /* the same for a take-over, with the notes */
	TASK_SWEEP,  /* deletes the journal */
	TASK_UNSTAMP /* deletes the state file's stamp */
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
	enum call call;
	enum task task;
	struct scope_work call_work, task_work, journal_work;
	struct scope_timer retry;
	struct backoff backoff;

	/* ---- the lock */
	struct journal_lock lock; /* token 0: it is not held */
	struct store_lock_req req;
	bool seizes, waited, yielded;
	uint64_t doubts_until_ms; /* see may_be_restored() */
	bool releases;		  /* the lock is to be given up */
	struct kv_err lock_err;
	bool lock_is_lost;
	struct kv_err lost_why;

	/* ---- reading `head`, then the journal */
	struct scope_timer poll;
	uint64_t poll_ms;
	bool poll_fired, head_due;
	struct slice head_key;
	struct store_scan head;
	struct store_version head_read; /* when the journal was last read */
	struct reader reader;
	struct kv_err read_err;
	struct list reads, serving; /* of struct lead_read */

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

static bool is_closing(const struct lead *l)
{
	return l->run.canceled;
}

static void wake(void *ctx)
{
	struct lead *l = ctx;

	scope_wake(&l->run);
}

static void retry_later(struct lead *l)
{
	scope_timer_start(
	    &l->run, &l->retry,
	    backoff_next(&l->backoff, sched_random(l->p.place.sched)), wake, l);
}

static void set_role(struct lead *l, enum lead_role role)
{
	if (l->role != LEAD_LOST) {
		l->role = role;
	}
}

/* ---- the lock ---- */

static void lose(struct lead *l, const struct kv_err *why)
{
	if (l->role != LEAD_LOST && !is_closing(l)) {
		LOG_WARN("the lead is lost", LOG_S("route", l->p.place.route),
			 LOG_S("reason", why->text));
	}
	set_role(l, LEAD_LOST);
	journal_lose(&l->journal);
}

static void lock_lost(void *ctx, const struct kv_err *why)
{
	struct lead *l = ctx;

	l->lock_is_lost = true;
	l->lost_why = *why;
	wake(l);
}

static void call_ended(struct store_lock_req *req)
{
	struct lead *l = req->data;

	(void)scope_end(&l->call_work);
}

static void cancel_call(void *ctx)
{
	struct lead *l = ctx;

	store_cancel(&l->req.req);
}

/* The first try does not wait: its answer shows whether another agent leads. */
static void begin_lock(struct lead *l)
{
	bool seize = l->seizes || l->p.mode == LEAD_REPLACE;

	PRE(l->lock.token == 0 && !is_closing(l));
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
	scope_begin(&l->run, &l->call_work, cancel_call, l);
	if (store_lock(l->p.place.store, &l->req) != KV_OK) {
		call_ended(&l->req);
	}
}

static void conclude_lock(struct lead *l)
{
	const struct store_lock_req *req = &l->req;
	int status = req->err.status;

	if (status == KV_OK) {
		kv_err_clear(&l->lock_err);
		l->lock.token = req->token;
		l->seizes = false;
		set_role(l, LEAD_LOADING);
	} else if (status == KV_CANNOT_LOCK && req->try_only) {
		kv_err_clear(&l->lock_err);
		l->waited = true;
		l->head_due = true;
		l->poll_ms = POLL_FIRST_MS;
		set_role(l, LEAD_STANDBY);
	} else if (status == KV_CANCELED && l->seizes) {
		/* lead_seize() has ended the wait: the next call seizes. */
	} else {
		l->lock_err = req->err;
		l->seizes = l->seizes && !req->seize;
		set_role(l, LEAD_ASKING);
		retry_later(l);
	}
}

static void close_timer_fired(void *ctx)
{
	struct lead *l = ctx;

	l->close_is_overdue = true;
	wake(l);
}

static void start_close_timer(struct lead *l)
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
	if (is_closing(l)) {
		start_close_timer(l);
	}
	l->req = (struct store_lock_req){.key = l->lock.key,
					 .token = l->lock.token,
					 .cb = call_ended,
					 .data = l};
	scope_begin(&l->life, &l->call_work, cancel_call, l);
	if (store_unlock(l->p.place.store, &l->req) != KV_OK) {
		call_ended(&l->req);
	}
}

/* After an error the lock expires by itself. */
static void conclude_unlock(struct lead *l)
{
	l->releases = false;
	l->lock.token = 0;
	set_role(l, l->ended ? LEAD_OFF : LEAD_ASKING);
}

/* Lets another agent have the lock, and does not ask for it for a while. */
static void step_aside(struct lead *l)
{
	l->releases = true;
	scope_timer_start(&l->run, &l->retry, YIELD_MS, wake, l);
}

/* ---- TASK_HEAD and TASK_READ ---- */

static void answer_all(struct list *reads, const struct kv_err *err)
{
	struct list *first;

	while ((first = list_pop_front(reads)) != NULL) {
		struct lead_read *q =
		    kv_container_of(first, struct lead_read, link);

		q->err = *err;
		q->done(q);
	}
}

/* A read answers only those who had asked before it began. */
static void serve_reads(struct lead *l)
{
	l->head_due = false;
	list_splice_back(&l->serving, &l->reads);
}

static void end_read(struct lead *l, const struct kv_err *err)
{
	l->read_err = *err;
	if (err->status != KV_OK) {
		l->head_read = (struct store_version){0};
	}
	answer_all(&l->serving, err);
}

static void head_ended(struct store_scan *scan)
{
	struct lead *l = scan->data;

	(void)scope_end(&l->task_work);
}

static void begin_head(struct lead *l)
{
	serve_reads(l);
	l->head = (struct store_scan){
	    .keys = &l->head_key, .n_keys = 1, .cb = head_ended, .data = l};
	if (store_scan(l->p.place.store, &l->head) != KV_OK) {
		head_ended(&l->head);
	}
}

static void cancel_head(void *ctx)
{
	struct lead *l = ctx;

	store_cancel(&l->head.req);
}

static void note_head(struct lead *l, const struct store_pair *pair)
{
	json_t *head =
	    json_loadb((const char *)pair->value.p, pair->value.n, 0, NULL);
	const char *name = json_string_value(json_object_get(head, "leader"));

	(void)snprintf(l->leader, sizeof l->leader, "%s",
		       name == NULL ? "" : name);
	json_decref(head);
	l->head_read = pair->version;
}

static enum task conclude_head(struct lead *l)
{
	const struct store_scan *scan = &l->head;
	struct store_version was = l->head_read;
	bool is_wanted;

	if (scan->page != NULL && scan->page->n > 0) {
		note_head(l, &scan->page->pairs[0]);
	}
	store_page_free(scan->page);
	is_wanted =
	    !store_version_eq(was, l->head_read) || !list_empty(&l->serving);
	if (is_wanted && scan->err.status == KV_OK && !is_closing(l)) {
		return TASK_READ;
	}
	end_read(l, &scan->err);
	return NO_TASK;
}

static void reader_ended(struct reader *r)
{
	struct lead *l = kv_container_of(r, struct lead, reader);

	(void)scope_end(&l->task_work);
}

static void begin_read(struct lead *l)
{
	l->reader = (struct reader){.place = &l->p.place,
				    .takes_over = l->task == TASK_LOAD,
				    .keeps_file = l->p.mode == LEAD_REPLACE,
				    .done = reader_ended};
	reader_start(&l->reader);
}

static void cancel_read(void *ctx)
{
	struct lead *l = ctx;

	reader_cancel(&l->reader);
}

static enum task conclude_read(struct lead *l)
{
	end_read(l, &l->reader.err);
	return NO_TASK;
}

/* ---- TASK_LOAD ---- */

static void begin_load(struct lead *l)
{
	PRE(l->role == LEAD_LOADING && !l->releases);
	serve_reads(l);
	begin_read(l);
}

static void begin_term(struct lead *l, const struct journal_found *found)
{
	const char *route = l->p.place.route;

	if (store_fence(l->p.target, l->p.place.store, l->lock.key,
			l->lock.token, &l->read_err) != KV_OK) {
		step_aside(l);
		return;
	}
	if (found->has_gap && l->p.mode == LEAD_WAIT) {
		LOG_WARN("records of the journal are missing or damaged",
			 LOG_S("route", route));
	}
	LOG_INFO("leading", LOG_S("route", route),
		 LOG_S("state", found->loaded ? "from the journal"
					      : "from the state file"));
	journal_open(&l->journal, l->lock, found);
	(void)snprintf(l->leader, sizeof l->leader, "%s", l->p.me);
	set_role(l, LEAD_LEADER);
}

/* A target that was just out of reach may be back from a backup, which a
 * standby cannot tell if it had not read the end of the journal yet. */
static bool may_be_restored(const struct lead *l)
{
	return sched_now(l->p.place.sched) < l->doubts_until_ms &&
	       !l->req.seize && strcmp(l->leader, l->p.me) != 0;
}

/* The journal is gone, or may have gone back. If the last leader is alive, its
 * state file is the better one, so a former standby lets it go first, once. */
static bool must_yield(const struct lead *l, const struct journal_found *found)
{
	if (!l->waited || l->yielded || found->stamp.led) {
		return false;
	}
	return !found->loaded || may_be_restored(l);
}

/* Would this agent fail in the same way if it tried again? */
static bool is_persistent(int status)
{
	return kv_status_class(status) == KV_CLASS_FATAL ||
	       status == KV_NO_SPACE;
}

static enum task conclude_load(struct lead *l)
{
	const struct reader *r = &l->reader;

	end_read(l, &r->err);
	if (l->role != LEAD_LOADING || is_closing(l)) {
		return NO_TASK;
	}
	if (is_persistent(r->err.status)) {
		step_aside(l); /* another agent may be able to load it */
	} else if (r->err.status != KV_OK) {
		retry_later(l);
	} else if (l->p.mode == LEAD_END) {
		return TASK_SWEEP;
	} else if (must_yield(l, &r->found)) {
		l->yielded = true;
		step_aside(l);
	} else {
		begin_term(l, &r->found);
	}
	return NO_TASK;
}

/* ---- TASK_SWEEP and TASK_UNSTAMP ---- */

static void sweep_ended(struct sweep *s)
{
	struct lead *l = kv_container_of(s, struct lead, sweep);

	(void)scope_end(&l->task_work);
}

static void begin_sweep(struct lead *l)
{
	/* The state file has all that the journal has. */
	PRE(l->p.mode == LEAD_END && l->read_err.status == KV_OK);
	l->sweep = (struct sweep){.place = &l->p.place,
				  .lock = l->lock,
				  .all = true,
				  .done = sweep_ended};
	sweep_start(&l->sweep);
}

/* The stamp goes last: as long as it is there, each start tries again. A
 * journal that stays behind would mislead the agents when `ha` is switched on
 * again. */
static enum task conclude_sweep(struct lead *l)
{
	const struct kv_err *err = &l->sweep.err;

	if (err->status == KV_OK) {
		LOG_INFO("ha is off: the journal is deleted",
			 LOG_S("route", l->p.place.route));
		return TASK_UNSTAMP;
	}
	if (is_persistent(err->status) ||
	    kv_status_class(err->status) == KV_CLASS_KEY) {
		LOG_WARN("ha is off, but the journal could not be deleted",
			 LOG_S("route", l->p.place.route),
			 LOG_S("reason", err->text));
		return TASK_UNSTAMP;
	}
	retry_later(l);
	return NO_TASK;
}

static void unstamp_work(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	l->unstamp_err.status =
	    state_stamp_save(l->p.place.state, l->p.place.route,
			     &(struct state_stamp){0}, &l->unstamp_err);
}

static void unstamp_ended(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	(void)scope_end(&l->task_work);
}

static void begin_unstamp(struct lead *l)
{
	kv_err_clear(&l->unstamp_err);
	l->unstamp =
	    (struct worker_job){.work = unstamp_work, .done = unstamp_ended};
	worker_submit(l->p.place.worker, &l->unstamp);
}

static enum task conclude_unstamp(struct lead *l)
{
	l->read_err = l->unstamp_err;
	l->ended = l->unstamp_err.status == KV_OK;
	step_aside(l);
	return NO_TASK;
}

/* ---- what comes next ---- */

/* A close lets a sweep finish, as half a journal looks like a damaged one. */
/* clang-format off */
static const struct {
	void (*begin)(struct lead *l);
	void (*cancel)(void *ctx);
	enum task (*conclude)(struct lead *l); /* names the task that follows */
} tasks[] = {
    [TASK_HEAD]    = {begin_head,    cancel_head, conclude_head},
    [TASK_READ]    = {begin_read,    cancel_read, conclude_read},
    [TASK_LOAD]    = {begin_load,    cancel_read, conclude_load},
    [TASK_SWEEP]   = {begin_sweep,   NULL,        conclude_sweep},
    [TASK_UNSTAMP] = {begin_unstamp, NULL,        conclude_unstamp},
};
/* clang-format on */

static bool waits_for_lock(const struct lead *l)
{
	return l->role == LEAD_ASKING || l->role == LEAD_STANDBY;
}

static enum call next_call(const struct lead *l)
{
	if (is_closing(l)) {
		bool is_unused = l->lock.token != 0 && scope_is_empty(&l->run);

		return is_unused ? CALL_UNLOCK : NO_CALL;
	}
	if (l->role == LEAD_LOADING && l->releases) {
		return CALL_UNLOCK;
	}
	if (waits_for_lock(l) && l->started &&
	    !scope_timer_running(&l->retry)) {
		return CALL_LOCK;
	}
	return NO_CALL;
}

static enum task next_task(const struct lead *l)
{
	if (is_closing(l) || l->releases) {
		return NO_TASK;
	}
	if (l->role == LEAD_LOADING && !scope_timer_running(&l->retry)) {
		return TASK_LOAD;
	}
	if (waits_for_lock(l) && (l->head_due || !list_empty(&l->reads))) {
		return TASK_HEAD;
	}
	return NO_TASK;
}

static void begin_call(struct lead *l, enum call call)
{
	PRE(l->call == NO_CALL);
	l->call = call;
	if (call == CALL_LOCK) {
		begin_lock(l);
	} else if (call == CALL_UNLOCK) {
		begin_unlock(l);
	}
}

static void begin_task(struct lead *l, enum task task)
{
	PRE(!scope_is_pending(&l->task_work));
	l->task = task;
	if (task != NO_TASK) {
		scope_begin(&l->run, &l->task_work, tasks[task].cancel, l);
		tasks[task].begin(l);
	}
}

/* ---- the step ---- */

struct lead_status lead_status(const struct lead *l)
{
	struct lead_status s = {.role = l->role, .leader = l->leader};
	const char *what = "cannot get the lock";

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
		if (l->call == CALL_LOCK) {
			conclude_lock(l);
		} else {
			conclude_unlock(l);
		}
		l->call = NO_CALL;
	}
	if (l->lock_is_lost) {
		lose(l, &l->lost_why);
	} else if (l->journal.stage == JOURNAL_LOST && !is_closing(l)) {
		lose(l, &l->journal.err);
	}
	if (l->task != NO_TASK && !scope_is_pending(&l->task_work)) {
		begin_task(l, tasks[l->task].conclude(l));
	}
}

static void poll_timer_fired(void *ctx)
{
	struct lead *l = ctx;

	l->poll_fired = true;
	wake(l);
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
		scope_timer_start(&l->run, &l->poll, l->poll_ms,
				  poll_timer_fired, l);
	}
}

/* The close has waited long enough for the journal, or for the unlock. */
static void stop_waiting(struct lead *l)
{
	l->close_is_overdue = false;
	journal_lose(&l->journal);
	cancel_call(l);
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
	answer_all(&l->reads, &err);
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
	if (l->close_is_overdue) {
		stop_waiting(l);
	}
	if (l->call == NO_CALL) {
		begin_call(l, next_call(l));
	}
	if (l->task == NO_TASK) {
		begin_task(l, next_task(l));
	}
	check_invariants(l);
	if (!is_closing(l)) {
		if (l->role >= LEAD_LEADER) {
			answer_all(&l->reads, &(struct kv_err){0});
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
	l->head_key = journal_key(p->place.dir, "head", &l->keys);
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
	wake(l);
}

void lead_close(struct lead *l, void (*closed)(void *ctx), void *ctx)
{
	PRE(!is_closing(l));
	l->closed = closed;
	l->closed_ctx = ctx;
	scope_cancel(&l->run);
	start_close_timer(l);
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
	scope_timer_stop(&l->retry);
	cancel_call(l);
	wake(l);
}

void lead_read(struct lead *l, struct lead_read *q)
{
	list_init(&q->link);
	list_push_back(&l->reads, &q->link);
	wake(l);
}
