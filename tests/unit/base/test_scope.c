/* test_scope.c: a scope cancels its work, knows when it has ended, and wakes
 * its owner. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "store/base/scope.h"
#include "tests/lib/loop.h"

struct owner {
	struct test_loop loop;
	struct scope scope;
	struct sched_task task;
	bool woken, canceled, busy, worked, done, fired;
};

static void wake(struct sched_task *task)
{
	kv_container_of(task, struct owner, task)->woken = true;
}

static void open_owner(struct owner *o)
{
	*o = (struct owner){.task.run = wake};
	test_loop_open(&o->loop);
	scope_init(&o->scope, o->loop.sched, &o->task);
}

static void set(void *flag)
{
	*(bool *)flag = true;
}

static bool is_set(const void *flag)
{
	return *(const bool *)flag;
}

static void work_is_pending_until_it_ends(void **state)
{
	struct scope_work request = {0}, machine = {0};
	struct owner o;

	(void)state;
	open_owner(&o);
	scope_attach(&o.scope, &machine, NULL, is_set, &o.busy);
	scope_begin(&o.scope, &request, set, &o.canceled);
	assert_true(scope_end(&request));
	test_loop_until(&o.loop, &o.woken);
	assert_true(scope_is_empty(&o.scope));

	scope_begin(&o.scope, &request, set, &o.canceled);
	scope_cancel(&o.scope);
	assert_true(o.canceled);
	assert_false(scope_is_empty(&o.scope));
	assert_false(scope_end(&request));
	o.busy = true;
	assert_false(scope_is_empty(&o.scope));
	o.busy = false;
	assert_true(scope_is_empty(&o.scope));
	test_loop_close(&o.loop);
}

static void a_canceled_scope_runs_no_timer(void **state)
{
	struct scope_timer timer = {0};
	struct owner o;

	(void)state;
	open_owner(&o);
	scope_timer_start(&o.scope, &timer, 0, set, &o.fired);
	scope_cancel(&o.scope);
	assert_false(scope_timer_running(&timer));
	scope_timer_start(&o.scope, &timer, 0, set, &o.fired);
	assert_false(scope_timer_running(&timer));
	scope_reopen(&o.scope);
	scope_timer_start(&o.scope, &timer, 0, set, &o.fired);
	test_loop_until(&o.loop, &o.fired);
	test_loop_close(&o.loop);
}

static void work(void *ctx)
{
	((struct owner *)ctx)->worked = true;
}

static void done(void *ctx)
{
	struct owner *o = ctx;

	assert_true(o->worked && scope_is_empty(&o->scope));
	o->done = true;
}

static void a_job_outlasts_a_cancel(void **state)
{
	struct scope_job job = {0};
	struct worker *worker;
	struct owner o;

	(void)state;
	open_owner(&o);
	worker = worker_open(o.loop.sched, "test");
	scope_submit(&o.scope, &job, worker, work, done, &o);
	scope_cancel(&o.scope);
	assert_false(scope_is_empty(&o.scope));
	test_loop_until(&o.loop, &o.done);
	worker_close(worker, NULL, NULL);
	test_loop_close(&o.loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(work_is_pending_until_it_ends),
	    cmocka_unit_test(a_canceled_scope_runs_no_timer),
	    cmocka_unit_test(a_job_outlasts_a_cancel),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
