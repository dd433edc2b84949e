/* test_spread.c: which agent should lead each route. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/spread.h"

#define ROUTES_MAX 200
#define AGENTS_MAX 8

struct plan {
	struct spread_route routes[ROUTES_MAX];
	size_t n;
	int32_t priorities[SPREAD_AGENTS];
};

static uint64_t first_agents(int n)
{
	return spread_set_of(n) - 1;
}

static void add(struct plan *p, size_t n, uint64_t able, int holder)
{
	for (size_t i = 0; i < n; i++) {
		p->routes[p->n++] =
		    (struct spread_route){.able = able, .holder = holder};
	}
}

static size_t load_of(const struct plan *p, int agent)
{
	size_t n = 0;

	for (size_t i = 0; i < p->n; i++) {
		n += p->routes[i].holder == agent;
	}
	return n;
}

/* Lets one agent give its routes away. Returns how many. */
static size_t shed(struct plan *p, int agent)
{
	size_t moves = 0;

	for (size_t i = 0; i < p->n; i++) {
		p->routes[i].is_movable = p->routes[i].holder == agent;
	}
	spread(p->routes, p->n, p->priorities);
	for (size_t i = 0; i < p->n; i++) {
		if (p->routes[i].to != SPREAD_NOBODY) {
			assert_int_not_equal(p->routes[i].to, agent);
			p->routes[i].holder = p->routes[i].to;
			moves++;
		}
	}
	return moves;
}

static void a_small_surplus_stays(void **state KV_UNUSED)
{
	static const struct {
		size_t mine, theirs, moves;
	} cases[] = {{2, 0, 0},	 {3, 0, 1},  {3, 1, 0},	  {4, 0, 2},
		     {12, 8, 0}, {13, 7, 3}, {60, 40, 0}, {61, 39, 11}};

	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		struct plan p = {0};

		add(&p, cases[i].mine, first_agents(2), 0);
		add(&p, cases[i].theirs, first_agents(2), 1);
		assert_int_equal(shed(&p, 0), cases[i].moves);
	}
}

static void only_the_highest_priority_leads(void **state KV_UNUSED)
{
	struct plan p = {.priorities = {0, 5, 5, -1}};

	add(&p, 4, first_agents(4), 0);
	add(&p, 9, spread_set_of(0) | spread_set_of(3), 0);
	assert_int_equal(shed(&p, 0), 4);
	assert_int_equal(load_of(&p, 1), 2);
	assert_int_equal(load_of(&p, 2), 2);
}

static void routes_that_only_one_has_do_not_count(void **state KV_UNUSED)
{
	struct plan p = {0};

	add(&p, 5, first_agents(2), 0);
	add(&p, 50, spread_set_of(0), 0);
	add(&p, 5, first_agents(2), 1);
	assert_int_equal(shed(&p, 0), 0);
}

static void others_move_in_place_of_busy_routes(void **state KV_UNUSED)
{
	struct plan p = {0};

	add(&p, 6, first_agents(2), 0);
	p.routes[4].is_movable = p.routes[5].is_movable = true;
	spread(p.routes, p.n, p.priorities);
	for (size_t i = 0; i < p.n; i++) {
		assert_int_equal(p.routes[i].to, i >= 4 ? 1 : SPREAD_NOBODY);
	}
}

static void a_lock_is_taken_up_to_the_share(void **state KV_UNUSED)
{
	struct plan p = {0};

	add(&p, 3, first_agents(3), 2); /* which has died */
	add(&p, 3, first_agents(3), 0);
	add(&p, 2, first_agents(3), 1);
	assert_true(spread_takes(p.routes, p.n, 0, 0, p.priorities));
	p.routes[0].holder = 0;
	assert_false(spread_takes(p.routes, p.n, 1, 0, p.priorities));
	assert_true(spread_takes(p.routes, p.n, 1, 1, p.priorities));

	/* An agent that is not able takes it only if nobody is. */
	assert_false(spread_takes(p.routes, p.n, 1, 3, p.priorities));
	p.routes[1].able = spread_set_of(2);
	assert_true(spread_takes(p.routes, p.n, 1, 3, p.priorities));
}

static size_t draw(uint64_t *seed, size_t n)
{
	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	return (size_t)(*seed >> 33) % n;
}

static void any_start_ends_within_the_bound(void **state KV_UNUSED)
{
	uint64_t seed = 1;

	for (unsigned round = 0; round < 500; round++) {
		int agents = 1 + (int)draw(&seed, AGENTS_MAX);
		size_t n = draw(&seed, ROUTES_MAX);
		size_t holders = 1 + draw(&seed, (size_t)agents);
		struct plan p = {0};

		while (p.n < n) {
			add(&p, 1, first_agents(agents),
			    (int)draw(&seed, holders));
		}
		for (int a = 0; a < agents; a++) {
			(void)shed(&p, a);
		}
		for (int a = 0; a < agents; a++) {
			double share = (double)n / agents;

			assert_true((double)load_of(&p, a) <=
				    KV_MAX(1.2 * share, share + 1) + 1e-9);
			assert_int_equal(shed(&p, a), 0);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_small_surplus_stays),
	    cmocka_unit_test(only_the_highest_priority_leads),
	    cmocka_unit_test(routes_that_only_one_has_do_not_count),
	    cmocka_unit_test(others_move_in_place_of_busy_routes),
	    cmocka_unit_test(a_lock_is_taken_up_to_the_share),
	    cmocka_unit_test(any_start_ends_within_the_bound),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
