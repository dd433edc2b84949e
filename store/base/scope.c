/* scope.c: owns pending work: jobs of a worker, requests, and timers. */
#include "store/base/scope.h"

void scope_init(struct scope *s, struct sched *sched, struct sched_task *owner)
{
	*s = (struct scope){.sched = sched, .owner = owner};
	list_init(&s->work);
	list_init(&s->timers);
}

void scope_wake(struct scope *s)
{
	sched_post(s->sched, s->owner);
}

void scope_cancel(struct scope *s)
{
	struct list *l, *next;

	s->canceled = true;
	for (l = s->timers.next; l != &s->timers; l = l->next) {
		scope_timer_stop(kv_container_of(l, struct scope_timer, link));
	}
	for (l = s->work.next; l != &s->work; l = next) {
		struct scope_work *w =
		    kv_container_of(l, struct scope_work, link);

		next = l->next;
		if (w->cancel != NULL) {
			w->cancel(w->ctx);
		}
	}
	scope_wake(s);
}

bool scope_is_empty(const struct scope *s)
{
	for (struct list *l = s->work.next; l != &s->work; l = l->next) {
		const struct scope_work *w =
		    kv_container_of(l, struct scope_work, link);

		if (w->is_busy == NULL || w->is_busy(w->ctx)) {
			return false;
		}
	}
	return true;
}

void scope_reopen(struct scope *s)
{
	PRE(s->canceled && scope_is_empty(s));
	s->canceled = false;
}

void scope_attach(struct scope *s, struct scope_work *w,
		  void (*cancel)(void *ctx), bool (*is_busy)(const void *ctx),
		  void *ctx)
{
	PRE(!scope_is_pending(w));
	*w = (struct scope_work){
	    .scope = s, .cancel = cancel, .is_busy = is_busy, .ctx = ctx};
	list_init(&w->link);
	list_push_back(&s->work, &w->link);
}

void scope_begin(struct scope *s, struct scope_work *w,
		 void (*cancel)(void *ctx), void *ctx)
{
	scope_attach(s, w, cancel, NULL, ctx);
}

bool scope_end(struct scope_work *w)
{
	struct scope *s = w->scope;

	list_remove(&w->link);
	w->scope = NULL;
	scope_wake(s);
	return !s->canceled;
}

static void job_work(struct worker_job *job)
{
	struct scope_job *j = kv_container_of(job, struct scope_job, job);

	j->work(j->pending.ctx);
}

static void job_done(struct worker_job *job)
{
	struct scope_job *j = kv_container_of(job, struct scope_job, job);

	(void)scope_end(&j->pending);
	j->done(j->pending.ctx);
}

void scope_submit(struct scope *s, struct scope_job *j, struct worker *worker,
		  void (*work)(void *ctx), void (*done)(void *ctx), void *ctx)
{
	scope_begin(s, &j->pending, NULL, ctx);
	j->work = work;
	j->done = done;
	j->job.work = job_work;
	j->job.done = job_done;
	worker_submit(worker, &j->job);
}

static void timer_fire(struct sched_timer *timer)
{
	struct scope_timer *t =
	    kv_container_of(timer, struct scope_timer, timer);

	t->fire(t->ctx);
}

void scope_timer_start(struct scope *s, struct scope_timer *t,
		       uint64_t delay_ms, void (*fire)(void *ctx), void *ctx)
{
	if (s->canceled) {
		return;
	}
	if (t->fire == NULL) {
		list_init(&t->link);
		list_push_back(&s->timers, &t->link);
	}
	t->fire = fire;
	t->ctx = ctx;
	t->timer.fire = timer_fire;
	sched_timer_start(s->sched, &t->timer, delay_ms);
}
