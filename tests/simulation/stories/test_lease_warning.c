/* test_lease_warning.c: a route that does not set `leases` warns of locks. */
#include "story_team.h"

#define LOCKED "holder^" /* see FAKE_LEASED */
#define WARNING "warning: leased keys such as /lock "

static void take_lock(void)
{
	put(east, "/app/lock", LOCKED);
	run(host_a, "wait app", 0, "");
}

static void a_lock_is_named_until_the_route_chooses(void **state KV_UNUSED)
{
	begin_mirror(APP);
	assert_false(says(host_a, "leased keys"));
	take_lock();
	erase(east, "/app/lock");
	run(host_a, "wait app", 0, "");
	assert_true(says(host_a, WARNING));
	machine_write_conf(host_a, APP_WITH("leases: drop"));
	run(host_a, "ctl reload", 0, "");
	assert_false(says(host_a, WARNING));
}

static void a_new_leader_finds_it_again(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	take_lock();
	put_many(east, "/app/later", 100);
	run(host_a, "wait app", 0, "");
	stop_agent(host_a);
	await_text(host_b, WARNING, 6 * TTL);
}

static void the_way_back_takes_the_choice_too(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	put(west, "/app/lock", LOCKED);
	await_text(host_a, WARNING, TTL);
	machine_write_conf(host_a, APP_WITH("leases: drop"));
	run(host_a, "ctl reload", 0, "");
	assert_false(says(host_a, WARNING));
}

static void an_excluded_lock_does_not_count(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("exclude: [/lock]"));
	take_lock();
	assert_false(says(host_a, WARNING));
}

static void a_pair_has_no_choice(void **state KV_UNUSED)
{
	begin_mirror(APP "- {name: back, source: 'fake://west:1/app', "
			 "target: 'fake://east:1/app'}\n");
	take_lock();
	assert_false(says(host_a, WARNING));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_lock_is_named_until_the_route_chooses),
	    STORY(a_new_leader_finds_it_again),
	    STORY(the_way_back_takes_the_choice_too),
	    STORY(an_excluded_lock_does_not_count),
	    STORY(a_pair_has_no_choice),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
