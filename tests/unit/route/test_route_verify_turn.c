/* test_route_verify_turn.c: how long the turn of a verify lasts while another
 * waits.
 */
#include "tests/unit/route/test_route_world.h"

struct contest {
	struct sim_sched sched;
	struct verify_turns all;
	struct verify_turn turn;
	bool has_expired;
};

static void expired_cb(void *ctx)
{
	((struct contest *)ctx)->has_expired = true;
}

/* Takes a turn in which the first progress comes after so many seconds; 0:
 * never. Returns its length in seconds. */
static uint64_t time_turn(struct contest *c, uint64_t progress_s)
{
	struct turn other = {0};
	uint64_t began_ms = c->sched.now_ms;

	assert_true(verify_turn_take(&c->turn, VERIFY_REGULAR, false));
	assert_false(turns_take(&c->all.queues[VERIFY_REGULAR], &other));
	if (progress_s > 0) {
		c->sched.now_ms += progress_s * 1000;
		verify_turn_note_progress(&c->turn, false);
	}
	c->has_expired = false;
	while (!c->has_expired) {
		assert_true(sim_sched_step(&c->sched));
	}
	turns_give_back(&c->all.queues[VERIFY_REGULAR], &other);
	verify_turn_give_back(&c->turn);
	return (c->sched.now_ms - began_ms) / 1000;
}

static void a_turn_grows_until_it_is_of_use(void **state KV_UNUSED)
{
	struct contest c = {0};
	struct sched_task owner = {0};
	struct scope scope;

	sim_sched_init(&c.sched, 1);
	scope_init(&scope, &c.sched.base, &owner);
	turns_init(&c.all.queues[VERIFY_REGULAR], &c.sched.base, 1);
	c.turn = (struct verify_turn){
	    .all = &c.all, .scope = &scope, .expired = expired_cb, .ctx = &c};

	assert_int_equal(time_turn(&c, 1), 30);
	assert_int_equal(time_turn(&c, 0), 30);
	assert_int_equal(time_turn(&c, 50), 60);
	assert_int_equal(time_turn(&c, 50), 120);
	assert_int_equal(time_turn(&c, 50), 120);
	for (unsigned i = 0; i < 10; i++) {
		assert_in_range(time_turn(&c, 0), 120, 64 * 60);
	}
	verify_turn_note_progress(&c.turn, true);
	assert_int_equal(time_turn(&c, 1), 30);
	turns_clear(&c.all.queues[VERIFY_REGULAR]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_turn_grows_until_it_is_of_use),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
