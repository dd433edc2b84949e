/* test_route_ha_pause.c: a command for a route with `ha` is answered only when
 * the next leader would know of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/journal/lead.h"
#include "store/base/log.h"
#include "tests/simulation/lab.h"

#define DIR "/.kvmirror/ha/route"

static bool answered;

static void pause_done(struct route_command *c)
{
	assert_int_equal(c->err.status, KV_OK);
	answered = true;
}

static void lead_changed(void *ctx KV_UNUSED)
{
}

/* Opens the route and its lead, and waits for the lock. */
static struct route *take_lead(struct lab *l)
{
	struct harness *h = &l->harness;
	struct harness_route *r = &h->routes[0];
	struct lead_params p = {
	    .me = "A", .ttl_ms = 5000, .changed = lead_changed};
	struct store *meta = NULL;
	struct lead *lead;

	l->conf.ha_ttl_ms = p.ttl_ms;
	l->target.kind.hides_meta = true;
	l->target.kind.caps.max_key = 256;
	l->target.kind.caps.max_value = 1024;
	assert_true(harness_start(h));
	assert_true(harness_open_store(h, "fake://source:1", 0, &r->source));
	assert_true(harness_open_store(h, "fake://target:1/a", 0, &r->target));
	assert_true(harness_open_store(h, "fake://target:1", 0, &meta));
	p.target = r->target;
	p.place = (struct journal_place){.sched = &l->sched.base,
					 .worker = h->worker,
					 .state = h->state,
					 .route = l->name,
					 .store = meta,
					 .dir = DIR};
	lead = lead_open(&p);
	assert_true(harness_open_route(
	    h, 0,
	    (struct route_params){.conf = &l->conf,
				  .follow = true,
				  .journal = lead_journal(lead)}));
	lead_start(lead);
	for (unsigned i = 0; lead_status(lead).role != LEAD_LEADER; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	return r->route;
}

static bool journal_says_paused(const struct lab *l)
{
	const struct fake_rev *head =
	    lab_now(&l->target, slice_str(DIR "/head"));
	struct slice paused = slice_str("\"paused\":true");

	return head != NULL &&
	       memmem(head->value.p, head->value.n, paused.p, paused.n) != NULL;
}

/* The state has no row for a new route until the route has loaded, and without
 * the row the journal has nothing to copy. Here the load is slow to begin. */
static void a_pause_of_a_new_route_reaches_the_journal(void **state KV_UNUSED)
{
	static struct lab l;
	struct route_command pause = {.order = ROUTE_ORDER_PAUSE,
				      .done = pause_done};
	struct route *route;

	lab_init(&l, &(struct lab_kind){.told = true, .atomic = true});
	route = take_lead(&l);
	route_await(route, "other");
	route_start(route);
	route_command(route, &pause);
	for (unsigned i = 0; !answered; i++) {
		assert_true(i < LAB_STEPS_MAX);
		if (i == 50) {
			route_await(route, NULL);
		}
		lab_step(&l);
	}
	assert_true(journal_says_paused(&l));
	lab_crash(&l);
	harness_free(&l.harness);
	kv_mem_set_hooks(NULL);
	region_free(&l.region);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_pause_of_a_new_route_reaches_the_journal)};

	log_set_level(LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
