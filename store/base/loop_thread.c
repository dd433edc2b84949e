/* loop_thread.c: an event loop on a thread of its own, and calls into it
 * that wait for their end. The mailbox keeps the loop running; when it is
 * closed, the loop ends as soon as everything else on it has ended. */
#include "store/base/loop_thread.h"

#include <signal.h>
#include <uv.h>

#include "store/base/mailbox.h"
#include "store/base/mem.h"

struct loop_thread {
	uv_loop_t loop;
	struct sched *sched;
	struct mailbox *mailbox;
	uv_thread_t thread;
	struct loop_call last; /* closes the mailbox */
};

static void receive(void *ctx, struct list *item)
{
	struct loop_call *call = kv_container_of(item, struct loop_call, link);

	(void)ctx;
	call->begin(call);
}

static void run(void *arg)
{
	struct loop_thread *t = arg;

	(void)uv_run(&t->loop, UV_RUN_DEFAULT);
}

static void free_loop(struct loop_thread *t)
{
	int left;

	if (t->sched != NULL) {
		sched_uv_close(t->sched);
	}
	(void)uv_run(&t->loop, UV_RUN_DEFAULT);
	left = uv_loop_close(&t->loop);
	POST(left == 0);
	kv_free(t);
}

static int start_thread(struct loop_thread *t)
{
	sigset_t all, before;
	int rv;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	rv = uv_thread_create(&t->thread, run, t);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rv;
}

struct loop_thread *loop_thread_open(void)
{
	struct loop_thread *t = kv_calloc(1, sizeof *t);

	if (t == NULL || uv_loop_init(&t->loop) != 0) {
		kv_free(t);
		return NULL;
	}
	t->sched = sched_uv_open(&t->loop);
	t->mailbox =
	    t->sched == NULL ? NULL : mailbox_open(&t->loop, receive, t);
	if (t->mailbox != NULL && start_thread(t) == 0) {
		return t;
	}
	if (t->mailbox != NULL) {
		mailbox_close(t->mailbox, NULL);
	}
	free_loop(t);
	return NULL;
}

struct sched *loop_thread_sched(struct loop_thread *t)
{
	return t->sched;
}

void loop_thread_call(struct loop_thread *t, struct loop_call *call)
{
	uv_sem_t done;
	int rv = uv_sem_init(&done, 0);

	PRE(rv == 0);
	call->done = &done;
	mailbox_send(t->mailbox, &call->link);
	uv_sem_wait(&done);
	uv_sem_destroy(&done);
}

void loop_call_end(struct loop_call *call)
{
	uv_sem_post(call->done);
}

static void begin_last(struct loop_call *call)
{
	struct loop_thread *t = kv_container_of(call, struct loop_thread, last);

	mailbox_close(t->mailbox, NULL);
}

void loop_thread_close(struct loop_thread *t)
{
	int rv;

	t->last.begin = begin_last;
	mailbox_send(t->mailbox, &t->last.link);
	rv = uv_thread_join(&t->thread);
	POST(rv == 0);
	free_loop(t);
}
