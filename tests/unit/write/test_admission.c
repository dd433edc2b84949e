/* test_admission.c: the order in which two routes get the keys of a target. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/write/apply/apply.h"
#include "agent/write/shared.h"
#include "tests/simulation/sim_sched.h"

/* The inner route's tree is /in of the outer one's. */
enum { OUTER, INNER };

struct world {
	struct sim_sched sched;
	struct sched_task step;
	struct route_env routes[2];
	struct shared_other others[2];
	struct apply applies[4];
	size_t n;
};

static void do_nothing(struct sched_task *task KV_UNUSED)
{
}

static void ask_again(struct sched_task *task)
{
	struct apply *a = kv_container_of(task, struct apply, task);
	bool is_granted = admission_enter(a);

	assert_int_equal(is_granted, a->admission.is_granted);
}

static int set_up(void **state)
{
	struct world *w = test_calloc(1, sizeof *w);

	sim_sched_init(&w->sched, 1);
	w->step.run = do_nothing;
	w->others[OUTER].cut = w->others[INNER].add = slice_str("/in");
	for (size_t i = 0; i < 2; i++) {
		struct route_env *env = &w->routes[i];

		env->sched = &w->sched.base;
		env->admission.route_step = &w->step;
		list_init(&env->admission.applies);
		w->others[i].env = &w->routes[1 - i];
		env->shared.others = &w->others[i];
		env->shared.n_others = 1;
	}
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	for (size_t i = 0; i < w->n; i++) {
		batch_free(w->applies[i].batch);
	}
	test_free(w);
	return 0;
}

static struct apply *ask(struct world *w, size_t route, const char *key,
			 struct apply *before)
{
	struct apply *a = &w->applies[w->n++];

	apply_init(a, &w->routes[route], NULL, NULL);
	a->task.run = ask_again;
	a->before = before;
	a->batch = batch_new(w->sched.now_ms++);
	(void)batch_item(a->batch, slice_str(key), slice_str(key), NULL);
	ask_again(&a->task);
	return a;
}

static void leave(struct world *w, struct apply *a)
{
	admission_leave(a);
	batch_free(a->batch);
	a->batch = NULL;
	while (sim_sched_step(&w->sched)) {
	}
}

static void only_the_same_key_waits(void **state)
{
	struct world *w = *state;
	struct apply *first = ask(w, INNER, "/k", NULL);
	struct apply *same;

	assert_true(ask(w, OUTER, "/k", NULL)->admission.is_granted);
	assert_false(admission_blocks_others(&w->routes[INNER]));
	same = ask(w, OUTER, "/in/k", NULL);
	assert_false(same->admission.is_granted);
	assert_true(admission_blocks_others(&w->routes[INNER]));
	leave(w, first);
	assert_true(same->admission.is_granted);
}

static void a_busy_route_does_not_keep_a_key(void **state)
{
	struct world *w = *state;
	struct apply *first = ask(w, OUTER, "/in/k", NULL);
	struct apply *rival = ask(w, INNER, "/k", NULL);
	struct apply *second = ask(w, OUTER, "/in/k", first);

	leave(w, first);
	assert_true(rival->admission.is_granted);
	assert_false(second->admission.is_granted);
	leave(w, rival);
	assert_true(second->admission.is_granted);
}

static void batches_of_a_route_keep_their_order(void **state)
{
	struct world *w = *state;
	struct apply *rival = ask(w, INNER, "/k", NULL);
	struct apply *first = ask(w, OUTER, "/in/k", NULL);
	struct apply *second = ask(w, OUTER, "/free", first);

	assert_false(second->admission.is_granted);
	leave(w, rival);
	assert_true(first->admission.is_granted);
	assert_true(second->admission.is_granted);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(only_the_same_key_waits),
	    TEST(a_busy_route_does_not_keep_a_key),
	    TEST(batches_of_a_route_keep_their_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
