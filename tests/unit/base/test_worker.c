/* test_worker.c: jobs in order, done() on the loop, close after the last; with
 * a thread, and inline where the scheduler has no libuv loop. Clean under
 * TSan. */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "store/base/mem.h"
#include "store/base/status.h"
#include "store/base/worker.h"
#include "tests/lib/loop.h"
#include "tests/lib/sweep.h"

#define JOBS 500

struct bench {
	struct worker *worker;
	pthread_t loop_thread;
	int worked; /* the thread's */
	int done;
	bool threaded;
	bool closed;
	bool close_in_done;
};

struct job {
	struct worker_job base;
	struct bench *bench;
	int number;
	bool off_loop;
};

static void note_closed(void *ctx)
{
	((struct bench *)ctx)->closed = true;
}

static void job_work(struct worker_job *base)
{
	struct job *job = kv_container_of(base, struct job, base);

	assert_int_equal(job->bench->worked, job->number);
	job->bench->worked++;
	job->off_loop = !pthread_equal(pthread_self(), job->bench->loop_thread);
}

static void job_done(struct worker_job *base)
{
	struct job *job = kv_container_of(base, struct job, base);
	struct bench *b = job->bench;

	assert_true(pthread_equal(pthread_self(), b->loop_thread));
	assert_int_equal(b->done, job->number);
	assert_int_equal(job->off_loop, b->threaded);
	assert_false(b->closed);
	b->done++;
	if (b->close_in_done && b->done == 1) {
		worker_close(b->worker, note_closed, b);
	}
}

static void submit_all(struct bench *b, struct job *jobs, int n)
{
	int i;

	for (i = 0; i < n; i++) {
		memset(&jobs[i], 0xa5,
		       sizeof jobs[i].base); /* no init needed */
		jobs[i].base.work = job_work;
		jobs[i].base.done = job_done;
		jobs[i].bench = b;
		jobs[i].number = i;
		worker_submit(b->worker, &jobs[i].base);
	}
}

/* ---- with a thread ------------------------------------------------------- */

static void a_thread_runs_jobs_in_order(void **state KV_UNUSED)
{
	static struct job jobs[JOBS];
	struct bench b = {.loop_thread = pthread_self(), .threaded = true};
	struct test_loop l;

	sweep_begin();
	test_loop_open(&l);
	b.worker = worker_open(l.sched, "a-name-that-is-too-long");
	assert_non_null(b.worker);
	submit_all(&b, jobs, JOBS);
	assert_int_equal(b.done, 0);
	worker_close(b.worker, note_closed, &b);
	assert_false(b.closed);
	test_loop_until(&l, &b.closed);
	assert_int_equal(b.done, JOBS);
	test_loop_close(&l);
	sweep_end();
}

static void a_thread_closes_inside_done(void **state KV_UNUSED)
{
	static struct job jobs[10];
	struct bench b = {.loop_thread = pthread_self(),
			  .threaded = true,
			  .close_in_done = true};
	struct test_loop l;

	test_loop_open(&l);
	b.worker = worker_open(l.sched, "test");
	submit_all(&b, jobs, 10);
	test_loop_until(&l, &b.closed);
	assert_int_equal(b.done, 10);
	test_loop_close(&l);
}

static void an_idle_thread_closes(void **state KV_UNUSED)
{
	struct bench b = {0};
	struct test_loop l;

	test_loop_open(&l);
	b.worker = worker_open(l.sched, "test");
	worker_close(b.worker, note_closed, &b);
	test_loop_until(&l, &b.closed);
	b.worker = worker_open(l.sched, "test");
	worker_close(b.worker, NULL, NULL);
	test_loop_close(&l);
}

static int sweep_threaded(void *ctx KV_UNUSED)
{
	struct bench b = {.loop_thread = pthread_self(), .threaded = true};
	struct job job = {.number = 0};
	struct test_loop l;
	int rv = KV_NO_MEMORY;

	test_loop_open(&l);
	if (l.sched != NULL) {
		b.worker = worker_open(l.sched, "test");
	}
	if (b.worker != NULL) {
		rv = KV_OK;
		submit_all(&b, &job, 1);
		worker_close(b.worker, note_closed, &b);
		test_loop_until(&l, &b.closed);
	}
	test_loop_close(&l);
	return rv;
}

static void out_of_memory_anywhere(void **state KV_UNUSED)
{
	assert_int_equal(sweep_run(sweep_threaded, NULL), 3);
}

/* ---- exclusive jobs ------------------------------------------------------ */

struct shared_count {
	int inside;
	int n; /* no thread guards it: that is up to the workers */
};

struct lonely {
	struct worker_job base;
	struct shared_count *count;
};

static void lonely_work(struct worker_job *base)
{
	struct shared_count *c =
	    kv_container_of(base, struct lonely, base)->count;

	assert_int_equal(c->inside++, 0);
	c->n++;
	sched_yield();
	c->inside--;
}

static void lonely_done(struct worker_job *base KV_UNUSED)
{
}

static void exclusive_jobs_run_one_at_a_time(void **state KV_UNUSED)
{
	static struct lonely jobs[2][JOBS];
	struct bench b[2] = {{0}, {0}};
	struct shared_count count = {0};
	struct test_loop l;

	test_loop_open(&l);
	b[0].worker = worker_open(l.sched, "one");
	b[1].worker = worker_open(l.sched, "two");
	for (int i = 0; i < 2 * JOBS; i++) {
		struct lonely *job = &jobs[i % 2][i / 2];

		job->base.work = lonely_work;
		job->base.done = lonely_done;
		job->count = &count;
		worker_submit_exclusive(b[i % 2].worker, &job->base);
	}
	for (int i = 0; i < 2; i++) {
		worker_close(b[i].worker, note_closed, &b[i]);
		test_loop_until(&l, &b[i].closed);
	}
	assert_int_equal(count.n, 2 * JOBS);
	test_loop_close(&l);
}

/* ---- without ------------------------------------------------------------- */

/* The smallest scheduler: a list of tasks, run one at a time by the test. */
struct tiny {
	struct sched base;
	struct list tasks;
};

static void tiny_post(struct sched *s, struct sched_task *task)
{
	list_push_back(&kv_container_of(s, struct tiny, base)->tasks,
		       &task->link);
}

static void tiny_unpost(struct sched *s KV_UNUSED, struct sched_task *task)
{
	list_remove(&task->link);
}

static uv_loop_t *tiny_uv(struct sched *s KV_UNUSED)
{
	return NULL;
}

static const struct sched_ops tiny_ops = {
    .post = tiny_post,
    .unpost = tiny_unpost,
    .uv = tiny_uv,
};

static bool tiny_turn(struct tiny *t)
{
	struct list *l = list_first(&t->tasks);

	if (l == NULL) {
		return false;
	}
	sched_task_run(kv_container_of(l, struct sched_task, link));
	return true;
}

static void inline_runs_jobs_in_order(void **state KV_UNUSED)
{
	struct job jobs[5];
	struct bench b = {.loop_thread = pthread_self()};
	struct tiny t = {.base.ops = &tiny_ops};

	sweep_begin();
	list_init(&t.tasks);
	b.worker = worker_open(&t.base, "test");
	submit_all(&b, jobs, 5);
	assert_int_equal(b.worked, 0);
	assert_true(tiny_turn(&t));
	assert_int_equal(b.worked, 1);
	assert_int_equal(b.done, 0); /* another turn's */
	while (tiny_turn(&t)) {
	}
	assert_int_equal(b.done, 5);
	assert_false(b.closed);
	worker_close(b.worker, note_closed, &b);
	assert_false(b.closed);
	while (tiny_turn(&t)) {
	}
	assert_true(b.closed);
	sweep_end();
}

static void inline_closes_after_the_last(void **state KV_UNUSED)
{
	struct job jobs[5];
	struct bench b = {.loop_thread = pthread_self()};
	struct tiny t = {.base.ops = &tiny_ops};

	list_init(&t.tasks);
	b.worker = worker_open(&t.base, "test");
	submit_all(&b, jobs, 5);
	worker_close(b.worker, note_closed, &b);
	while (tiny_turn(&t)) {
	}
	assert_int_equal(b.done, 5);
	assert_true(b.closed);

	memset(&b, 0, sizeof b);
	b.loop_thread = pthread_self();
	b.close_in_done = true;
	b.worker = worker_open(&t.base, "test");
	submit_all(&b, jobs, 5);
	while (tiny_turn(&t)) {
	}
	assert_int_equal(b.done, 5);
	assert_true(b.closed);
}

struct quick {
	struct worker_job base;
	struct quick_world *world;
	int number;
	bool off_loop;
};

struct quick_world {
	struct test_loop loop;
	struct worker *worker;
	pthread_t loop_thread;
	int worked; /* in turn: by whoever runs the jobs */
	int done;
	bool in_submit;
	bool closed;
};

static void quick_work(struct worker_job *base)
{
	struct quick *q = kv_container_of(base, struct quick, base);

	assert_int_equal(q->world->worked, q->number);
	q->world->worked++;
	q->off_loop = !pthread_equal(pthread_self(), q->world->loop_thread);
}

static void quick_done(struct worker_job *base)
{
	struct quick *q = kv_container_of(base, struct quick, base);

	assert_false(q->world->in_submit);
	assert_int_equal(q->world->done, q->number);
	q->world->done++;
}

static void quick_closed(void *ctx)
{
	((struct quick_world *)ctx)->closed = true;
}

/* Bit n of `pattern`: job n is a quick one. All are worked and done in the
 * order submitted; the worker closes after the last, also right behind it. */
static void run_quick_pattern(unsigned pattern, int n)
{
	struct quick_world w = {.loop_thread = pthread_self()};
	struct quick jobs[16];
	bool on_loop = true;

	memset(jobs, 0, sizeof jobs);
	test_loop_open(&w.loop);
	w.worker = worker_open(w.loop.sched, "quick");
	assert_non_null(w.worker);
	for (int i = 0; i < n; i++) {
		jobs[i].world = &w;
		jobs[i].number = i;
		jobs[i].base.work = quick_work;
		jobs[i].base.done = quick_done;
		w.in_submit = true;
		if ((pattern & (1U << i)) != 0) {
			worker_submit_quick(w.worker, &jobs[i].base, NULL);
		} else {
			worker_submit(w.worker, &jobs[i].base);
		}
		w.in_submit = false;
	}
	worker_close(w.worker, quick_closed, &w);
	test_loop_until(&w.loop, &w.closed);
	assert_int_equal(w.done, n);
	for (int i = 0; i < n; i++) {
		/* Those before the first job of the thread find it waiting. */
		on_loop = on_loop && (pattern & (1U << i)) != 0;
		assert_int_equal(jobs[i].off_loop, !on_loop);
	}
	test_loop_close(&w.loop);
}

static void quick_jobs_keep_the_order(void **state)
{
	(void)state;
	for (unsigned pattern = 0; pattern < 32; pattern++) {
		run_quick_pattern(pattern, 5);
	}
	run_quick_pattern(1, 1);
	run_quick_pattern(0xaaaa, 16);
}

/* ---- patient jobs -------------------------------------------------------- */

struct patient_world {
	struct quick_world w;
	int want;
	bool all;
};

static void patient_done(struct worker_job *base)
{
	struct quick *q = kv_container_of(base, struct quick, base);
	struct patient_world *p =
	    kv_container_of(q->world, struct patient_world, w);

	quick_done(base);
	p->all = p->w.done == p->want;
}

/* Bit n of `pattern`: job n is patient. All are worked and done in their order,
 * whether others follow or not. */
static void run_patient_pattern(unsigned pattern, int n)
{
	struct patient_world p = {.w.loop_thread = pthread_self(), .want = n};
	struct quick jobs[16];

	memset(jobs, 0xa5, sizeof jobs);
	test_loop_open(&p.w.loop);
	p.w.worker = worker_open(p.w.loop.sched, "patient");
	assert_non_null(p.w.worker);
	for (int i = 0; i < n; i++) {
		jobs[i].world = &p.w;
		jobs[i].number = i;
		jobs[i].base.work = quick_work;
		jobs[i].base.done = patient_done;
		if ((pattern & (1U << i)) != 0) {
			worker_submit_patient(p.w.worker, &jobs[i].base, NULL);
		} else {
			worker_submit(p.w.worker, &jobs[i].base);
		}
	}
	test_loop_until(&p.w.loop, &p.all);
	worker_close(p.w.worker, quick_closed, &p.w);
	test_loop_until(&p.w.loop, &p.w.closed);
	test_loop_close(&p.w.loop);
}

static void patient_jobs_do_not_wait_for_ever(void **state)
{
	(void)state;
	run_patient_pattern(1, 1);
	run_patient_pattern(0xffff, 16);
	for (unsigned pattern = 0; pattern < 16; pattern++) {
		run_patient_pattern(pattern, 4);
	}
}

/* ---- groups -------------------------------------------------------------- */

/* Jobs write a letter when they work, and the capital one when they are done;
 * groups write brackets. */
struct choir {
	struct worker_group group;
	char song[128];
	size_t n;
	bool fails; /* the groups do */
};

struct singer {
	struct worker_job base;
	struct choir *choir;
	char letter;
};

static void sing(struct choir *c, char letter)
{
	assert_true(c->n + 1 < sizeof c->song);
	c->song[c->n++] = letter;
}

static void singer_work(struct worker_job *base)
{
	struct singer *s = kv_container_of(base, struct singer, base);

	sing(s->choir, s->letter);
}

static void singer_done(struct worker_job *base)
{
	struct singer *s = kv_container_of(base, struct singer, base);

	sing(s->choir, (char)(s->letter - 'a' + 'A'));
}

static void choir_begin(struct worker_group *g)
{
	sing(kv_container_of(g, struct choir, group), '(');
}

static bool choir_end(struct worker_group *g)
{
	struct choir *c = kv_container_of(g, struct choir, group);

	sing(c, ')');
	return !c->fails;
}

/* Submits a job for each letter, 'x' and later ones without a group. */
static void expect_song(const char *letters, bool fails, const char *song)
{
	struct choir c = {.group = {choir_begin, choir_end}, .fails = fails};
	struct tiny t = {.base.ops = &tiny_ops};
	struct singer singers[20];
	struct worker *w;

	list_init(&t.tasks);
	w = worker_open(&t.base, "test");
	for (size_t i = 0; letters[i] != '\0'; i++) {
		struct singer *s = &singers[i];

		s->choir = &c;
		s->letter = letters[i];
		s->base.work = singer_work;
		s->base.done = singer_done;
		if (letters[i] >= 'x') {
			worker_submit(w, &s->base);
		} else {
			worker_submit_grouped(w, &s->base, &c.group);
		}
	}
	while (c.n < strlen(song) && tiny_turn(&t)) {
	}
	assert_string_equal(c.song, song);
	worker_close(w, NULL, NULL);
	while (tiny_turn(&t)) {
	}
	assert_string_equal(c.song, song);
}

static void jobs_of_a_group_run_together(void **state KV_UNUSED)
{
	expect_song("a", false, "aA");
	expect_song("abc", false, "(abc)ABC");
	expect_song("x", false, "xX");
	/* One of its own ends the group. */
	expect_song("abxc", false, "(ab)xAcBXC");
	/* Nothing counted: each works again, by itself. */
	expect_song("abc", true, "(abc)abcABC");
	/* The first one does not wait for ever. */
	expect_song("abcdefghijklmnopqr", false,
		    "(abcdefghijklmnop)qArBCDEFGHIJKLMNOPQR");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_thread_runs_jobs_in_order),
	    cmocka_unit_test(a_thread_closes_inside_done),
	    cmocka_unit_test(an_idle_thread_closes),
	    cmocka_unit_test(quick_jobs_keep_the_order),
	    cmocka_unit_test(patient_jobs_do_not_wait_for_ever),
	    cmocka_unit_test(out_of_memory_anywhere),
	    cmocka_unit_test(exclusive_jobs_run_one_at_a_time),
	    cmocka_unit_test(inline_runs_jobs_in_order),
	    cmocka_unit_test(inline_closes_after_the_last),
	    cmocka_unit_test(jobs_of_a_group_run_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
