/* sched_uv.c: the scheduler of the program, on a libuv loop.
 *
 * Each turn of the loop:
 *   uv_timer  fires the timers that are due
 *   uv_idle   runs the tasks
 *   poll      handles sockets and mailboxes
 *   uv_check  runs the tasks that these have posted
 *
 * So what a socket has received goes through all its tasks without another
 * poll, which is a system call. The idle handle is only active while there are
 * tasks. It keeps the loop running and the poll from waiting. All timers are in
 * sorted lists, and use a single uv_timer.
 */
#include "store/base/sched.h"

#include <sys/random.h>
#include <time.h>
#include <uv.h>

#include "store/base/mem.h"

/* Tasks may post tasks, and these others: so many rounds run before sockets and
 * timers get their turn. */
#define ROUNDS 8
/* Timers are spread over so many lists, so that each list stays short. */
#define LANES 1024

struct sched_uv {
	struct sched base;
	uv_loop_t *loop;
	uv_idle_t idle;
	uv_check_t check;
	uv_timer_t timer;
	struct list tasks;
	struct list timers[LANES]; /* by due_ms % LANES; sorted by due_ms */
	/* A tournament: first[LANES + i] is the first timer of list i, first[i]
	 * the earlier one of first[2 * i] and first[2 * i + 1]. NULL: none. */
	struct sched_timer *first[2 * LANES];
	unsigned open_handles;
};

static struct sched_uv *self_of(struct sched *s)
{
	return kv_container_of(s, struct sched_uv, base);
}

static uint64_t now_ms(struct sched *s KV_UNUSED)
{
	return uv_hrtime() / 1000000;
}

static uint64_t wall_ms(struct sched *s KV_UNUSED)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

static uint64_t random_bits(struct sched *s KV_UNUSED)
{
	uint64_t x = 0;

	/* The numbers protect no secret. So the program can go on
	 * without real randomness. */
	if (getrandom(&x, sizeof x, 0) != (ssize_t)sizeof x) {
		x = uv_hrtime() * UINT64_C(0x9e3779b97f4a7c15);
	}
	return x;
}

static struct sched_timer *first_timer(struct sched_uv *u)
{
	return u->first[1];
}

/* Call this after `t` was added to its list or removed from it. */
static void update_first(struct sched_uv *u, const struct sched_timer *t)
{
	size_t i = LANES + t->due_ms % LANES;
	struct list *l = list_first(&u->timers[i - LANES]);

	u->first[i] =
	    l == NULL ? NULL : kv_container_of(l, struct sched_timer, link);
	for (; i > 1; i /= 2) {
		struct sched_timer *a = u->first[i], *b = u->first[i ^ 1];

		u->first[i / 2] =
		    a == NULL || (b != NULL && b->due_ms < a->due_ms) ? b : a;
	}
}

static void run_tasks(struct sched_uv *u)
{
	struct list now, *l;

	for (int i = 0; i < ROUNDS && !list_empty(&u->tasks); i++) {
		/* Move the tasks to another list first. Tasks that they post
		 * then run in the next round. */
		list_init(&now);
		list_splice_back(&now, &u->tasks);
		while ((l = list_first(&now)) != NULL) {
			sched_task_run(
			    kv_container_of(l, struct sched_task, link));
		}
	}
	if (list_empty(&u->tasks)) {
		(void)uv_idle_stop(&u->idle);
	}
}

static void before_poll(uv_idle_t *handle)
{
	run_tasks(handle->data);
}

static void after_poll(uv_check_t *handle)
{
	run_tasks(handle->data);
}

static void arm(struct sched_uv *u);

static void fire_timers(uv_timer_t *handle)
{
	struct sched_uv *u = handle->data;
	uint64_t now = now_ms(&u->base);
	struct sched_timer *t;
	struct list due, *l;

	list_init(&due);
	while ((t = first_timer(u)) != NULL && t->due_ms <= now) {
		list_remove(&t->link);
		update_first(u, t);
		list_push_back(&due, &t->link);
	}
	while ((l = list_first(&due)) != NULL) {
		sched_timer_fire(kv_container_of(l, struct sched_timer, link));
	}
	arm(u);
}

static void arm(struct sched_uv *u)
{
	struct sched_timer *t = first_timer(u);
	uint64_t now = now_ms(&u->base);

	if (t == NULL) {
		(void)uv_timer_stop(&u->timer);
		return;
	}
	uv_update_time(u->loop);
	(void)uv_timer_start(&u->timer, fire_timers,
			     t->due_ms > now ? t->due_ms - now : 0, 0);
}

static void post(struct sched *s, struct sched_task *task)
{
	struct sched_uv *u = self_of(s);

	list_push_back(&u->tasks, &task->link);
	(void)uv_idle_start(&u->idle, before_poll);
}

static void unpost(struct sched *s, struct sched_task *task)
{
	struct sched_uv *u = self_of(s);

	list_remove(&task->link);
	if (list_empty(&u->tasks)) {
		(void)uv_idle_stop(&u->idle);
	}
}

static void timer_start(struct sched *s, struct sched_timer *t)
{
	struct sched_uv *u = self_of(s);
	struct list *lane = &u->timers[t->due_ms % LANES];
	struct list *at = lane->prev;

	/* Search from the end, as most timers are due after the existing ones.
	 */
	while (at != lane &&
	       kv_container_of(at, struct sched_timer, link)->due_ms >
		   t->due_ms) {
		at = at->prev;
	}
	list_push_front(at, &t->link);
	update_first(u, t);
	if (first_timer(u) == t) {
		arm(u);
	}
}

static void timer_stop(struct sched *s, struct sched_timer *t)
{
	struct sched_uv *u = self_of(s);
	bool was_first = first_timer(u) == t;

	list_remove(&t->link);
	update_first(u, t);
	if (was_first) {
		arm(u);
	}
}

static uv_loop_t *loop_of(struct sched *s)
{
	return self_of(s)->loop;
}

static const struct sched_ops sched_uv_ops = {
    .now_ms = now_ms,
    .wall_ms = wall_ms,
    .random = random_bits,
    .post = post,
    .unpost = unpost,
    .timer_start = timer_start,
    .timer_stop = timer_stop,
    .uv = loop_of,
};

struct sched *sched_uv_open(uv_loop_t *loop)
{
	struct sched_uv *u = kv_calloc(1, sizeof *u);

	if (u == NULL) {
		return NULL;
	}
	u->base.ops = &sched_uv_ops;
	u->loop = loop;
	list_init(&u->tasks);
	for (size_t i = 0; i < LANES; i++) {
		list_init(&u->timers[i]);
	}
	/* None of these calls can fail. */
	(void)uv_idle_init(loop, &u->idle);
	(void)uv_check_init(loop, &u->check);
	(void)uv_timer_init(loop, &u->timer);
	u->idle.data = u;
	u->check.data = u;
	u->timer.data = u;
	u->open_handles = 3;
	(void)uv_check_start(&u->check, after_poll);
	uv_unref((uv_handle_t *)&u->check); /* the loop may end without it */
	return &u->base;
}

static void handle_closed(uv_handle_t *handle)
{
	struct sched_uv *u = handle->data;

	PRE(u->open_handles > 0);
	u->open_handles--;
	if (u->open_handles == 0) {
		kv_free(u);
	}
}

void sched_uv_close(struct sched *s)
{
	struct sched_uv *u = self_of(s);

	PRE(list_empty(&u->tasks));
	PRE(first_timer(u) == NULL);
	uv_close((uv_handle_t *)&u->idle, handle_closed);
	uv_close((uv_handle_t *)&u->check, handle_closed);
	uv_close((uv_handle_t *)&u->timer, handle_closed);
}
