/* sqlite_lock.c: locks in a file, for programs on one machine. Each call is a
 * job for the store's worker thread.
 *
 *   lock    kvfile_lock. If another holder has the lock, waits until its time
 *           is over or the file changes, then tries again
 *   unlock  kvfile_unlock
 *   renew   kvfile_renew --> store_hold_renewed or store_hold_lost
 *
 * When another program has changed the file, kvfile_check() finds out whether
 * our locks are still held.
 */
#include <stdatomic.h>

#include "store/sqlite/sqlite_impl.h"

/* The pause before our locks are checked, so that this is not done too often
 * while other programs keep writing. */
#define CHECK_MS 100

/* A job about a lock. `req` is the user's request, or NULL if there is none. */
struct lock_job {
	struct worker_job work;
	struct sqlite_store *backend;
	struct store_lock_req *req;
	struct kvfile_lock_row row;
	struct arena arena;
	uint64_t held; /* for renew and check: id of the hold */
	uint64_t sent_ms;
	struct kv_err err;
	/* For a lock that the user waits for. */
	struct list link;
	struct sched_timer again;
	atomic_bool canceled;
};

static struct lock_job *lock_job_of(struct worker_job *work)
{
	return kv_container_of(work, struct lock_job, work);
}

static void lock_job_free(struct lock_job *job)
{
	arena_free(&job->arena);
	kv_free(job);
}

static void set_time(struct lock_job *job)
{
	struct sched *s = job->backend->store->sched;

	job->row.now_ms = sched_wall(s);
	job->sent_ms = sched_now(s);
}

/* A new job. NULL: memory is out. */
static struct lock_job *lock_job_new(struct store *st, struct slice key,
				     uint64_t token, uint32_t ttl_ms)
{
	struct lock_job *job = kv_calloc(1, sizeof *job);

	if (job == NULL) {
		return NULL;
	}
	job->backend = st->impl;
	atomic_init(&job->canceled, false);
	list_init(&job->link);
	job->row.key = store_stored_key(st, &job->arena, key);
	job->row.token = token;
	job->row.ttl_ms = ttl_ms;
	job->row.arena = &job->arena;
	set_time(job);
	if (job->row.key.p == NULL) {
		lock_job_free(job);
		return NULL;
	}
	return job;
}

static int lock_submit(struct lock_job *job, struct store_lock_req *req,
		       void (*work)(struct worker_job *),
		       void (*done)(struct worker_job *))
{
	if (job == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY, "no memory for a lock");
	}
	job->req = req;
	job->work.work = work;
	job->work.done = done;
	worker_submit(job->backend->worker, &job->work);
	return KV_OK;
}

/* ---- locking ------------------------------------------------------------- */

static void work_lock(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);

	kv_err_clear(&job->err);
	job->backend->file.canceled = &job->canceled;
	job->err.status =
	    kvfile_lock(&job->backend->file, &job->row, &job->err);
	job->backend->file.canceled = NULL;
}

static void end_lock(struct lock_job *job)
{
	struct store_req *req = &job->req->req;

	lock_job_free(job);
	store_done(req);
}

static void start_wait(struct lock_job *job)
{
	uint64_t now = sched_wall(job->backend->store->sched);
	uint64_t until = job->row.until_ms;

	list_push_back(&job->backend->lockers, &job->link);
	sched_timer_start(job->backend->store->sched, &job->again,
			  until > now ? until - now : 1);
}

static void try_again(struct lock_job *job)
{
	sched_timer_stop(&job->again);
	list_remove(&job->link);
	list_init(&job->link);
	set_time(job);
	worker_submit(job->backend->worker, &job->work);
}

static void again_fire(struct sched_timer *t)
{
	try_again(kv_container_of(t, struct lock_job, again));
}

static void done_lock(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);
	struct store_lock_req *req = job->req;

	if (job->err.status == KV_OK) {
		req->token = job->row.token;
		sqlite_wake_all(job->backend); /* at_key writes a key */
		if (store_lock_add(job->backend->store, req, NULL, req->ttl_ms,
				   job->sent_ms) == NULL) {
			/* The lock stays in the file until its time is over. */
			(void)kv_fail(&req->err, KV_NO_MEMORY,
				      "no memory for a lock");
		}
	} else if (job->err.status == KV_KEY_EXISTS) {
		(void)store_lock_occupied(req);
	} else if (job->err.status != KV_CANNOT_LOCK) {
		req->err = job->err;
	} else if (atomic_load(&job->canceled)) {
		(void)kv_fail(&req->err, KV_CANCELED, "lock: canceled");
	} else if (req->try_only) {
		(void)store_lock_taken(req, job->row.holder);
	} else {
		start_wait(job);
		return;
	}
	end_lock(job);
}

int sqlite_lock(struct store *st, struct store_lock_req *req)
{
	struct lock_job *job;
	int rv = sqlite_notice_locks(st->impl, &req->err);

	if (rv != KV_OK) {
		return rv;
	}
	job = lock_job_new(st, req->key, 0, req->ttl_ms);
	if (job != NULL) {
		job->row.value = req->value;
		job->row.at_key = req->at_key;
		job->row.seize = req->seize;
		job->again.fire = again_fire;
		req->req.impl = job;
	}
	return lock_submit(job, req, work_lock, done_lock);
}

void sqlite_lock_cancel(struct store_lock_req *req)
{
	struct lock_job *job = req->req.impl;

	if (job == NULL) {
		return; /* an unlock, which ends soon */
	}
	atomic_store(&job->canceled, true);
	if (!list_empty(&job->link)) {
		sched_timer_stop(&job->again);
		list_remove(&job->link);
		(void)kv_fail(&req->err, KV_CANCELED, "lock: canceled");
		end_lock(job);
	}
}

/* ---- unlocking ----------------------------------------------------------- */

static void work_unlock(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);

	(void)!kvfile_unlock(&job->backend->file, &job->row, &job->err);
}

/* Wakes watches and those who wait for a lock, as kvfile_check_changed() does
 * not notice the writes of our own connection. */
static void done_unlock(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);
	struct store_lock_req *req = job->req;

	sqlite_wake_all(job->backend);
	sqlite_wake_lockers(job->backend);
	if (req != NULL) {
		req->err = job->err;
		store_done(&req->req);
	}
	lock_job_free(job);
}

int sqlite_unlock(struct store *st, struct store_lock_req *req)
{
	return lock_submit(
	    lock_job_new(st, req->hold->key, req->hold->token, 0), req,
	    work_unlock, done_unlock);
}

void sqlite_unlock_all(struct store *st)
{
	for (struct list *l = st->holds.next; l != &st->holds; l = l->next) {
		struct store_hold *h =
		    kv_container_of(l, struct store_hold, link);
		struct lock_job *job = lock_job_new(st, h->key, h->token, 0);

		if (job != NULL) {
			(void)!lock_submit(job, NULL, work_unlock, done_unlock);
		}
	}
}

/* ---- renewing ------------------------------------------------------------ */

static void work_renew(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);

	(void)!kvfile_renew(&job->backend->file, &job->row, &job->err);
}

static void work_check(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);

	(void)!kvfile_check(&job->backend->file, &job->row, &job->err);
}

/* A renewal or check has ended. Other errors are ignored: store_hold.c tries
 * again, and decides when the lock is lost. */
static void done_keep(struct worker_job *work)
{
	struct lock_job *job = lock_job_of(work);
	struct store_hold *h = store_hold_by_id(job->backend->store, job->held);

	if (h != NULL && job->err.status == KV_OK && work->work == work_renew) {
		store_hold_renewed(h, job->sent_ms);
	} else if (h != NULL && job->err.status == KV_CANNOT_LOCK) {
		store_hold_lost(h, &job->err);
	}
	lock_job_free(job);
}

static void submit_keep(struct store *st, const struct store_hold *h,
			void (*work)(struct worker_job *))
{
	struct lock_job *job = lock_job_new(st, h->key, h->token, h->ttl_ms);

	if (job != NULL) {
		job->held = h->id;
		(void)!lock_submit(job, NULL, work, done_keep);
	}
}

void sqlite_renew(struct store *st, struct store_hold *h)
{
	submit_keep(st, h, work_renew);
}

static void check_fire(struct sched_timer *t)
{
	struct sqlite_store *b = kv_container_of(t, struct sqlite_store, check);

	for (struct list *l = b->store->holds.next; l != &b->store->holds;
	     l = l->next) {
		submit_keep(b->store,
			    kv_container_of(l, struct store_hold, link),
			    work_check);
	}
}

/* ---- the file has changed ------------------------------------------------ */

void sqlite_wake_lockers(struct sqlite_store *b)
{
	struct list *l;

	while ((l = list_first(&b->lockers)) != NULL) {
		try_again(kv_container_of(l, struct lock_job, link));
	}
}

void sqlite_check_locks(struct sqlite_store *b)
{
	sqlite_wake_lockers(b);
	if (b->locks && !list_empty(&b->store->holds) &&
	    !sched_timer_running(&b->check)) {
		b->check.fire = check_fire;
		sched_timer_start(b->store->sched, &b->check, CHECK_MS);
	}
}
