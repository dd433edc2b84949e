/* worker.c: runs jobs in order, on a thread or, without a libuv loop, as tasks.
 *
 *   thread:  submit --> queue --> thread: work --> mailbox --> loop: done
 *   tasks:   submit --> queue --> work_task: work --> done_task: done
 *
 * To close, the thread finishes its queue, sends the item `last` after the last
 * job, and ends. When the loop gets `last`, it joins the thread.
 */
#include "store/base/worker.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

#include "store/base/mailbox.h"
#include "store/base/mem.h"

struct worker {
	struct sched *sched;
	/* With a thread, these two are protected by `lock`. */
	struct list queue; /* jobs whose `work` has not begun */
	bool stop;
	bool gathers; /* the thread waits for more jobs, see gather_jobs() */
	/* Only for the loop thread. */
	bool closing;
	/* Jobs that were given to the thread, and have not come back. */
	size_t on_thread;
	void (*closed)(void *ctx);
	void *closed_ctx;

	/* with a thread */
	struct mailbox *mailbox; /* NULL: no thread */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	struct list last;

	/* without a thread */
	struct list finished; /* jobs whose `done` is due */
	struct sched_task work_task;
	struct sched_task done_task;
	bool alone; /* the last turn ran no group */
};

/* Held while an exclusive job of any worker runs. */
static pthread_mutex_t exclusive = PTHREAD_MUTEX_INITIALIZER;

static struct worker_job *job_of(struct list *l)
{
	return kv_container_of(l, struct worker_job, link);
}

/* ---- groups -------------------------------------------------------------- */

/* So many jobs run together at most: the first one has to wait for the last. */
#define GROUP_JOBS 16
/* Patient jobs wait so long for others. */
#define GATHER_MS 10

/* Moves the first job of the queue to `jobs`, with those behind it that can run
 * in its group: `most` jobs at most. */
static void take_jobs(struct list *queue, struct list *jobs, size_t most)
{
	struct list *l = list_first(queue);
	struct worker_group *group = l == NULL ? NULL : job_of(l)->group;
	size_t n = 0;

	while (l != NULL) {
		bool joins_group =
		    n < most && group != NULL && job_of(l)->group == group;

		if (n > 0 && !joins_group) {
			break;
		}
		list_remove(l);
		list_push_back(jobs, l);
		n++;
		l = list_first(queue);
	}
}

static void run_job(struct worker_job *job)
{
	bool alone = job->exclusive;

	if (alone) {
		(void)pthread_mutex_lock(&exclusive);
	}
	job->work(job);
	if (alone) {
		(void)pthread_mutex_unlock(&exclusive);
	}
}

static void run_each(struct list *jobs)
{
	for (struct list *l = jobs->next; l != jobs; l = l->next) {
		run_job(job_of(l));
	}
}

static void run_jobs(struct list *jobs)
{
	struct worker_group *group = job_of(list_first(jobs))->group;

	if (jobs->next != jobs->prev) {
		group->begin(group);
		run_each(jobs);
		if (group->end(group)) {
			return;
		}
	}
	run_each(jobs);
}

/* ---- with a thread ------------------------------------------------------- */

/* Do all jobs of the queue have time to wait for others? */
static bool can_gather(const struct list *queue)
{
	size_t n = 0;

	for (struct list *l = queue->next; l != queue; l = l->next) {
		n++;
		if (n == GROUP_JOBS || !job_of(l)->patient) {
			return false;
		}
	}
	return n > 0;
}

/* Waits for more jobs: until GATHER_MS are over, or one comes that is not
 * patient. The caller holds the lock. */
static void gather_jobs(struct worker *w)
{
	struct timespec until;

	(void)clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += GATHER_MS * 1000000L;
	until.tv_sec += until.tv_nsec / 1000000000L;
	until.tv_nsec %= 1000000000L;
	w->gathers = true;
	while (w->gathers && !w->stop &&
	       pthread_cond_timedwait(&w->wake, &w->lock, &until) == 0) {
	}
	w->gathers = false;
}

/* Waits for the next jobs. False: the worker is closing, and the queue is
 * empty. */
static bool wait_for_jobs(struct worker *w, struct list *jobs)
{
	(void)pthread_mutex_lock(&w->lock);
	while (list_empty(&w->queue) && !w->stop) {
		(void)pthread_cond_wait(&w->wake, &w->lock);
	}
	if (can_gather(&w->queue)) {
		gather_jobs(w);
	}
	take_jobs(&w->queue, jobs, GROUP_JOBS);
	(void)pthread_mutex_unlock(&w->lock);
	return !list_empty(jobs);
}

static void *thread_main(void *arg)
{
	struct worker *w = arg;
	struct list jobs;
	struct list *l;

	list_init(&jobs);
	while (wait_for_jobs(w, &jobs)) {
		run_jobs(&jobs);
		while ((l = list_pop_front(&jobs)) != NULL) {
			mailbox_send(w->mailbox, l);
		}
	}
	mailbox_send(w->mailbox, &w->last);
	return NULL;
}

static void free_worker(void *ctx)
{
	struct worker *w = ctx;
	void (*closed)(void *ctx) = w->closed;
	void *closed_ctx = w->closed_ctx;

	sched_unpost(&w->done_task);
	if (w->mailbox != NULL) {
		(void)pthread_cond_destroy(&w->wake);
		(void)pthread_mutex_destroy(&w->lock);
	}
	kv_free(w);
	if (closed != NULL) {
		closed(closed_ctx);
	}
}

/* Calls `done` of the jobs whose `work` ran on the loop thread
 * (worker_submit_quick). */
static void finish_quick(struct worker *w)
{
	struct list now;
	struct list *l;

	/* Jobs that a `done` submits are for a later turn of the loop. */
	list_init(&now);
	list_splice_back(&now, &w->finished);
	while ((l = list_pop_front(&now)) != NULL) {
		job_of(l)->done(job_of(l));
	}
}

static void receive(void *ctx, struct list *item)
{
	struct worker *w = ctx;

	/* These jobs were submitted before the one that has come now. */
	finish_quick(w);
	if (item == &w->last) {
		(void)pthread_join(w->thread, NULL);
		mailbox_close(w->mailbox, free_worker);
		return;
	}
	w->on_thread--;
	job_of(item)->done(job_of(item));
}

/* Starts the thread with all signals blocked, so that the loop thread gets
 * them. */
static int start_thread(struct worker *w)
{
	sigset_t all, before;
	int rv;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	rv = pthread_create(&w->thread, NULL, thread_main, w);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rv;
}

/* Sets the name that tools like ps and top show. Errors do no harm. */
static void name_thread(struct worker *w, const char *name)
{
	char short_name[16];

	(void)snprintf(short_name, sizeof short_name, "%.15s", name);
	(void)pthread_setname_np(w->thread, short_name);
}

/* Its times are those of a clock that nobody sets. */
static int init_wake(pthread_cond_t *wake)
{
	pthread_condattr_t attr;
	int rv = pthread_condattr_init(&attr);

	if (rv == 0) {
		(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
		rv = pthread_cond_init(wake, &attr);
		(void)pthread_condattr_destroy(&attr);
	}
	return rv;
}

static void mailbox_gone(void *ctx)
{
	kv_free(ctx);
}

/* Returns w, or frees it and returns NULL. */
static struct worker *open_thread(struct worker *w, const char *name)
{
	if (pthread_mutex_init(&w->lock, NULL) != 0) {
		goto err_alloc;
	}
	if (init_wake(&w->wake) != 0) {
		goto err_lock;
	}
	w->mailbox = mailbox_open(sched_uv(w->sched), receive, w);
	if (w->mailbox == NULL) {
		goto err_cond;
	}
	if (start_thread(w) != 0) {
		goto err_mailbox;
	}
	name_thread(w, name);
	return w;

err_mailbox:
	/* The mailbox is freed on a later turn of the loop, and w with it. */
	(void)pthread_cond_destroy(&w->wake);
	(void)pthread_mutex_destroy(&w->lock);
	mailbox_close(w->mailbox, mailbox_gone);
	return NULL;
err_cond:
	(void)pthread_cond_destroy(&w->wake);
err_lock:
	(void)pthread_mutex_destroy(&w->lock);
err_alloc:
	kv_free(w);
	return NULL;
}

/* ---- without a thread ---------------------------------------------------- */

static void maybe_post(struct worker *w)
{
	if (!list_empty(&w->queue)) {
		sched_post(w->sched, &w->work_task);
	}
	if (!list_empty(&w->finished)) {
		sched_post(w->sched, &w->done_task);
	}
	/* done_task calls `closed` when all jobs are finished. */
	if (w->closing && list_empty(&w->queue)) {
		sched_post(w->sched, &w->done_task);
	}
}

static void work_next(struct sched_task *task)
{
	struct worker *w = kv_container_of(task, struct worker, work_task);
	struct list jobs;

	list_init(&jobs);
	/* With a thread, jobs come together or not, as it happens. Here every
	 * second turn runs one alone, so that the simulation meets both. */
	w->alone = !w->alone;
	take_jobs(&w->queue, &jobs, w->alone ? 1 : GROUP_JOBS);
	if (!list_empty(&jobs)) {
		run_jobs(&jobs);
		list_splice_back(&w->finished, &jobs);
	}
	maybe_post(w);
}

static void done_one(struct sched_task *task)
{
	struct worker *w = kv_container_of(task, struct worker, done_task);
	struct list *l;

	if (w->mailbox != NULL) {
		finish_quick(w);
		return;
	}
	l = list_pop_front(&w->finished);
	if (l != NULL) {
		job_of(l)->done(job_of(l));
	} else if (w->closing && list_empty(&w->queue)) {
		PRE(!sched_posted(&w->work_task));
		free_worker(w);
		return;
	}
	maybe_post(w);
}

/* ---- both ---------------------------------------------------------------- */

struct worker *worker_open(struct sched *s, const char *name)
{
	struct worker *w = kv_calloc(1, sizeof *w);

	if (w == NULL) {
		return NULL;
	}
	w->sched = s;
	list_init(&w->queue);
	list_init(&w->last);
	list_init(&w->finished);
	w->work_task.run = work_next;
	w->alone = true;
	w->done_task.run = done_one;
	return sched_uv(s) == NULL ? w : open_thread(w, name);
}

static void submit(struct worker *w, struct worker_job *job,
		   struct worker_group *group)
{
	PRE(!w->closing);
	PRE(job->work != NULL && job->done != NULL);
	list_init(&job->link);
	job->group = group;
	if (w->mailbox == NULL) {
		list_push_back(&w->queue, &job->link);
		maybe_post(w);
		return;
	}
	w->on_thread++;
	(void)pthread_mutex_lock(&w->lock);
	list_push_back(&w->queue, &job->link);
	if (!w->gathers || !can_gather(&w->queue)) {
		w->gathers = false;
		(void)pthread_cond_signal(&w->wake);
	}
	(void)pthread_mutex_unlock(&w->lock);
}

void worker_submit(struct worker *w, struct worker_job *job)
{
	job->exclusive = job->patient = false;
	submit(w, job, NULL);
}

void worker_submit_exclusive(struct worker *w, struct worker_job *job)
{
	job->exclusive = true;
	job->patient = false;
	submit(w, job, NULL);
}

void worker_submit_grouped(struct worker *w, struct worker_job *job,
			   struct worker_group *group)
{
	job->exclusive = job->patient = false;
	submit(w, job, group);
}

void worker_submit_patient(struct worker *w, struct worker_job *job,
			   struct worker_group *group)
{
	job->exclusive = false;
	job->patient = true;
	submit(w, job, group);
}

void worker_submit_quick(struct worker *w, struct worker_job *job,
			 struct worker_group *group)
{
	if (w->mailbox == NULL || w->on_thread > 0) {
		worker_submit_grouped(w, job, group);
		return;
	}
	/* The thread has no job and only waits, so this thread may use the same
	 * data. Quick jobs whose `done` is due have done their work. */
	PRE(!w->closing);
	PRE(job->work != NULL && job->done != NULL);
	list_init(&job->link);
	job->work(job);
	list_push_back(&w->finished, &job->link);
	sched_post(w->sched, &w->done_task);
}

void worker_close(struct worker *w, void (*closed)(void *ctx), void *ctx)
{
	PRE(!w->closing);
	w->closing = true;
	w->closed = closed;
	w->closed_ctx = ctx;
	if (w->mailbox == NULL) {
		maybe_post(w);
		return;
	}
	(void)pthread_mutex_lock(&w->lock);
	w->stop = true;
	(void)pthread_cond_signal(&w->wake);
	(void)pthread_mutex_unlock(&w->lock);
}
