/* lead.c: see lead.h. A callback records what has happened, and posts the step.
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

struct lead {
	struct lead_params p;
	struct sched_task step;
	bool started;
	enum lead_role role;
	char leader[128];
	struct journal journal;
	struct arena keys;

	/* ---- the lock */
	struct journal_lock lock; /* token 0: it is not held */
	struct store_lock_req req;
	bool asking; /* `req` is under way */
	bool seizes, waited, yielded;
	uint64_t doubts_until_ms; /* see may_be_restored() */
	bool releases;		  /* the lock is to be given up */
	struct kv_err lock_err;
	struct sched_timer retry;
	struct backoff backoff;

	/* ---- reading `head`, then the journal */
	struct sched_timer poll;
	uint64_t poll_ms;
	bool poll_due, reading;
	struct slice head_key;
	struct store_scan head;
	struct store_version head_read; /* when the journal was last read */
	struct reader reader;
	struct kv_err read_err;
	struct list reads, serving; /* of struct lead_read */

	struct sweep sweep; /* LEAD_END */
	struct worker_job unstamp;
	bool ending, ended;

	struct lead_status told; /* what the owner knows */
	bool closing;
	struct sched_timer close_timer;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static void wake(struct lead *l)
{
	sched_post(l->p.place.sched, &l->step);
}

static void retry_later(struct lead *l)
{
	sched_timer_start(
	    l->p.place.sched, &l->retry,
	    backoff_next(&l->backoff, sched_random(l->p.place.sched)));
}

static void set_role(struct lead *l, enum lead_role role)
{
	if (l->role != LEAD_LOST) {
		l->role = role;
	}
	wake(l);
}

/* ---- the lock ---- */

static void lose(struct lead *l, const struct kv_err *why)
{
	if (l->role != LEAD_LOST && !l->closing) {
		LOG_WARN("the lead is lost", LOG_S("route", l->p.place.route),
			 LOG_S("reason", why->text));
	}
	set_role(l, LEAD_LOST);
	journal_lose(&l->journal);
}

static void lost_cb(void *ctx, const struct kv_err *why)
{
	lose(ctx, why);
}

static void locked_cb(struct store_lock_req *req)
{
	struct lead *l = req->data;
	bool taken = req->err.status == KV_CANNOT_LOCK && req->try_only;

	l->asking = false;
	wake(l);
	if (req->err.status == KV_OK || taken) {
		kv_err_clear(&l->lock_err);
		l->lock.token = taken ? 0 : req->token;
		l->waited = l->waited || taken;
		l->seizes = l->seizes && taken;
		set_role(l, taken ? LEAD_STANDBY : LEAD_LOADING);
	} else if (req->err.status != KV_CANCELED || !l->seizes) {
		l->lock_err = req->err;
		l->seizes = l->seizes && !req->seize;
		set_role(l, LEAD_ASKING);
		retry_later(l);
	}
	if (taken) {
		l->poll_due = true;
		l->poll_ms = POLL_FIRST_MS;
	}
}

/* The first try does not wait: its answer shows whether another agent leads. */
static void ask_for_lock(struct lead *l)
{
	bool seize = l->seizes || l->p.mode == LEAD_REPLACE;

	l->req = (struct store_lock_req){.key = l->lock.key,
					 .value = slice_str(l->p.me),
					 .ttl_ms = l->p.ttl_ms,
					 .try_only =
					     l->role == LEAD_ASKING && !seize,
					 .seize = seize,
					 .fenced = true,
					 .lost = lost_cb,
					 .lost_ctx = l,
					 .cb = locked_cb,
					 .data = l};
	l->asking = true;
	if (store_lock(l->p.place.store, &l->req) != KV_OK) {
		locked_cb(&l->req);
	}
}

/* After an error the lock expires by itself. */
static void unlocked_cb(struct store_lock_req *req)
{
	struct lead *l = req->data;

	l->asking = l->releases = false;
	l->lock.token = 0;
	set_role(l, l->ended ? LEAD_OFF : LEAD_ASKING);
}

static void unlock(struct lead *l)
{
	l->req = (struct store_lock_req){.key = l->lock.key,
					 .token = l->lock.token,
					 .cb = unlocked_cb,
					 .data = l};
	l->asking = true;
	if (store_unlock(l->p.place.store, &l->req) != KV_OK) {
		unlocked_cb(&l->req);
	}
}

/* Lets another agent have the lock, and does not ask for it for a while. */
static void step_aside(struct lead *l)
{
	l->releases = true;
	sched_timer_start(l->p.place.sched, &l->retry, YIELD_MS);
}

/* ---- LEAD_END ---- */

static void unstamp_work(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	kv_err_clear(&l->sweep.err);
	l->sweep.err.status =
	    state_stamp_save(l->p.place.state, l->p.place.route,
			     &(struct state_stamp){0}, &l->sweep.err);
}

static void unstamp_done(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	l->read_err = l->sweep.err;
	l->ending = false;
	l->ended = l->read_err.status == KV_OK;
	step_aside(l);
	wake(l);
}

/* The stamp goes last: as long as it is there, each start tries again. A
 * journal that stays behind would mislead the agents when `ha` is switched on
 * again. */
static void swept(struct sweep *s)
{
	struct lead *l = kv_container_of(s, struct lead, sweep);
	int status = s->err.status;

	if (status == KV_OK) {
		LOG_INFO("ha is off: the journal is deleted",
			 LOG_S("route", l->p.place.route));
	} else if (kv_status_class(status) == KV_CLASS_FATAL ||
		   kv_status_class(status) == KV_CLASS_KEY ||
		   status == KV_NO_SPACE) {
		LOG_WARN("ha is off, but the journal could not be deleted",
			 LOG_S("route", l->p.place.route),
			 LOG_S("reason", s->err.text));
	} else {
		l->ending = false;
		retry_later(l);
		wake(l);
		return;
	}
	l->unstamp =
	    (struct worker_job){.work = unstamp_work, .done = unstamp_done};
	worker_submit(l->p.place.worker, &l->unstamp);
}

/* ---- taking over ---- */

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

static void take_over(struct lead *l)
{
	const struct journal_found *found = &l->reader.found;
	int status = l->read_err.status;

	if (kv_status_class(status) == KV_CLASS_FATAL ||
	    status == KV_NO_SPACE) {
		step_aside(l); /* another agent may be able to load it */
	} else if (status != KV_OK) {
		retry_later(l);
	} else if (l->p.mode == LEAD_END) {
		l->ending = true;
		l->sweep = (struct sweep){.place = &l->p.place,
					  .lock = l->lock,
					  .all = true,
					  .done = swept};
		sweep_start(&l->sweep);
	} else if (l->waited && !l->yielded && !found->stamp.led &&
		   (!found->loaded || may_be_restored(l))) {
		/* The journal is gone, or may have gone back. If the last
		 * leader is alive, its state file is the better one. */
		l->yielded = true;
		step_aside(l);
	} else {
		begin_term(l, found);
	}
}

/* ---- reading ---- */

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

static void end_read(struct lead *l, const struct kv_err *err)
{
	l->reading = false;
	l->read_err = *err;
	if (err->status != KV_OK) {
		l->head_read = (struct store_version){0};
	}
	answer_all(&l->serving, err);
	wake(l);
}

static void journal_read(struct reader *r)
{
	struct lead *l = kv_container_of(r, struct lead, reader);

	end_read(l, &r->err);
	if (r->takes_over && l->role == LEAD_LOADING && !l->closing) {
		take_over(l);
	}
}

static void read_journal(struct lead *l, bool takes_over)
{
	l->reader = (struct reader){.place = &l->p.place,
				    .takes_over = takes_over,
				    .keeps_file = l->p.mode == LEAD_REPLACE,
				    .done = journal_read};
	reader_start(&l->reader);
}

static void head_read(struct store_scan *scan)
{
	struct lead *l = scan->data;
	struct store_version was = l->head_read;

	if (scan->page != NULL && scan->page->n > 0) {
		const struct store_pair *pair = scan->page->pairs;
		json_t *head = json_loadb((const char *)pair->value.p,
					  pair->value.n, 0, NULL);
		const char *name =
		    json_string_value(json_object_get(head, "leader"));

		(void)snprintf(l->leader, sizeof l->leader, "%s",
			       name == NULL ? "" : name);
		json_decref(head);
		l->head_read = pair->version;
	}
	store_page_free(scan->page);
	if (scan->err.status != KV_OK || l->closing ||
	    (store_version_eq(was, l->head_read) && list_empty(&l->serving))) {
		end_read(l, &scan->err);
	} else {
		read_journal(l, false);
	}
}

static void start_read(struct lead *l)
{
	l->reading = true;
	l->poll_due = false;
	list_splice_back(&l->serving, &l->reads);
	if (l->role == LEAD_LOADING) {
		read_journal(l, true);
		return;
	}
	l->head = (struct store_scan){
	    .keys = &l->head_key, .n_keys = 1, .cb = head_read, .data = l};
	if (store_scan(l->p.place.store, &l->head) != KV_OK) {
		head_read(&l->head);
	}
}

static void poll_fire(struct sched_timer *t)
{
	struct lead *l = kv_container_of(t, struct lead, poll);

	l->poll_due = l->role == LEAD_STANDBY;
	journal_check(&l->journal);
	journal_touch(&l->journal);
	wake(l);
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

static void work(struct lead *l)
{
	bool free = !l->asking && !l->ending && !sched_timer_running(&l->retry);

	if (l->journal.stage == JOURNAL_LOST && l->role != LEAD_LOST) {
		lose(l, &l->journal.err);
	}
	if (l->role >= LEAD_LEADER) {
		answer_all(&l->reads, &(struct kv_err){0});
	} else if (l->releases) {
		if (!l->asking) {
			unlock(l);
		}
	} else if (l->role == LEAD_LOADING) {
		if (free && !l->reading) {
			start_read(l);
		}
	} else {
		if (free && l->started) {
			ask_for_lock(l);
		}
		if (!l->reading && (l->poll_due || !list_empty(&l->reads))) {
			start_read(l);
		}
	}
	if (!sched_timer_running(&l->poll) && l->role <= LEAD_LEADER) {
		l->poll_ms = KV_MIN(2 * l->poll_ms, l->p.ttl_ms / 3);
		sched_timer_start(l->p.place.sched, &l->poll, l->poll_ms);
	}
}

static void close_step(struct lead *l)
{
	void (*closed)(void *ctx) = l->closed;
	void *ctx = l->closed_ctx;
	struct kv_err err;

	if (l->journal.stage != JOURNAL_CLOSED || l->asking || l->reading ||
	    l->ending) {
		return;
	}
	if (l->lock.token != 0) {
		sched_timer_start(l->p.place.sched, &l->close_timer, CLOSE_MS);
		unlock(l);
		return;
	}
	(void)kv_fail(&err, KV_CANCELED, "the route is closed");
	answer_all(&l->reads, &err);
	sched_timer_stop(&l->retry);
	sched_timer_stop(&l->poll);
	sched_timer_stop(&l->close_timer);
	sched_unpost(&l->step);
	arena_free(&l->keys);
	kv_free(l);
	closed(ctx);
}

static void step_run(struct sched_task *task)
{
	struct lead *l = kv_container_of(task, struct lead, step);

	if (l->closing) {
		close_step(l);
	} else {
		work(l);
		tell_owner(l);
	}
}

static void retry_fire(struct sched_timer *t)
{
	wake(kv_container_of(t, struct lead, retry));
}

static void close_fire(struct sched_timer *t)
{
	struct lead *l = kv_container_of(t, struct lead, close_timer);

	journal_lose(&l->journal);
	store_cancel(&l->req.req);
}

/* ---- for the owner ---- */

struct lead *lead_open(const struct lead_params *p)
{
	struct lead *l = kv_calloc(1, sizeof *l);

	l->p = *p;
	l->step.run = step_run;
	l->retry.fire = retry_fire;
	l->poll.fire = poll_fire;
	l->close_timer.fire = close_fire;
	l->backoff.max_ms = RETRY_MAX_MS;
	l->poll_ms = p->ttl_ms;
	l->lock.key = journal_key(p->place.dir, "lock", &l->keys);
	l->head_key = journal_key(p->place.dir, "head", &l->keys);
	list_init(&l->reads);
	list_init(&l->serving);
	journal_init(&l->journal, &l->p.place, p->me, &l->step);
	return l;
}

void lead_start(struct lead *l)
{
	l->started = true;
	wake(l);
}

void lead_close(struct lead *l, void (*closed)(void *ctx), void *ctx)
{
	l->closing = true;
	l->closed = closed;
	l->closed_ctx = ctx;
	if (l->lock.token == 0) {
		store_cancel(&l->req.req);
	}
	store_cancel(&l->head.req);
	reader_cancel(&l->reader);
	journal_close(&l->journal);
	sched_timer_start(l->p.place.sched, &l->close_timer, CLOSE_MS);
	wake(l);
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
	if (l->role > LEAD_STANDBY || l->seizes) {
		return;
	}
	l->seizes = true;
	sched_timer_stop(&l->retry);
	store_cancel(&l->req.req);
	wake(l);
}

void lead_read(struct lead *l, struct lead_read *q)
{
	list_init(&q->link);
	list_push_back(&l->reads, &q->link);
	wake(l);
}
