/* test_route_share.c: two routes with the same target are told of each other.
 */
#include "agent/write/shared.h"
#include "tests/unit/route/test_route_world.h"

/* The other route of the world: the same stores, another name. */
struct other {
	struct conf_route conf;
	struct store *from, *to;
	struct route *route;
	unsigned closing;
};

static void open_other(struct world *w, struct other *o)
{
	static char name[] = "other";
	struct route_params p = {.sched = &w->sched.base,
				 .worker = w->worker,
				 .state = w->state,
				 .conf = &o->conf,
				 .follow = true};
	struct kv_err err = {0};

	o->conf = w->conf;
	o->conf.name = name;
	assert_int_equal(store_open(&w->registry, &w->sched.base,
				    "fake://source:1", 0, &o->from, &err),
			 KV_OK);
	assert_int_equal(store_open(&w->registry, &w->sched.base,
				    "fake://target:1", 0, &o->to, &err),
			 KV_OK);
	p.source = o->from;
	p.target = o->to;
	assert_int_equal(route_open(&p, &o->route, &err), KV_OK);
}

static void other_part_closed(void *ctx)
{
	((struct other *)ctx)->closing--;
}

static void other_closed(void *ctx)
{
	struct other *o = ctx;

	o->closing = 2;
	store_close(o->from, other_part_closed, o);
	store_close(o->to, other_part_closed, o);
}

static void close_other(struct world *w, struct other *o)
{
	o->closing = 3;
	route_close(o->route, 0, other_closed, o);
	for (unsigned i = 0; i < STEPS_MAX && o->closing > 0; i++) {
		step(w);
	}
	assert_int_equal(o->closing, 0);
}

/* Tells both routes; the first of them has the higher rank. */
static void tell(struct route *first, struct route *second)
{
	struct route *both[2] = {first, second};
	struct route_sharing all[2] = {{.n = 1}, {.n = 1}};

	for (size_t i = 0; i < 2; i++) {
		all[i].route = both[i];
		all[i].others = kv_calloc(1, sizeof *all[i].others);
		all[i].n_before = i;
		if (all[i].others != NULL) {
			all[i].others->env = route_env_of(both[1 - i]);
			all[i].others->name = both[1 - i]->p.conf->name;
		}
	}
	route_share(all, 2);
	assert_int_equal(first->env.shared.n_others, 1);
	assert_int_equal(first->env.shared.n_before, 0);
	assert_int_equal(second->env.shared.n_before, 1);
}

static void both_know_their_rank(void **state)
{
	struct world *w = world_init();
	struct other o = {.route = NULL};

	(void)state;
	start(w);
	settle(w);
	open_other(w, &o);
	tell(w->route, o.route);
	tell(o.route, w->route);
	close_other(w, &o);
	assert_null(w->route->env.shared.others[0].env);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(both_know_their_rank),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
