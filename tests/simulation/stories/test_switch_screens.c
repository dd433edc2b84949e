/* test_switch_screens.c: what the commands that switch tell a person. */
#include "story.h"

static const char *on_screen(const char *command, int code, const char *text)
{
	struct process *p = start(host_a, command);

	p->has_terminal = true;
	ends(p, code, text);
	return p->output;
}

static void a_cutover_names_the_stores(void **state KV_UNUSED)
{
	begin_mirror(APP);
	on_screen("cutover app --dry-run", 0,
		  "Replace --dry-run with --freeze 'COMMAND'");
	on_screen("cutover app --dry-run --freeze true", 0,
		  "Repeat the command without --dry-run.");
	on_screen(
	    "cutover app", 0,
	    "Comparing east:1 with west:1: 3 keys are equal.\n"
	    "Stop the writers now. Waiting for 5s without writes to east:1.\n"
	    "Switched: 3 keys are equal.\n"
	    "Start the applications on fake://west:1/app\n"
	    "  Go back:     kvmirror cutover app --back");
	on_screen("cutover app --back", 0,
		  "without writes to west:1.\n"
		  "Switched: 3 keys are equal.\n"
		  "Start the applications on fake://east:1/app\n");
	/* A pipe gets the same words. */
	run(host_a, "cutover app", 0,
	    "Switched: 3 keys are equal.\n"
	    "Start the applications on fake://west:1/app\n"
	    "  Go back:     kvmirror cutover app --back");
	on_screen("cutover app --finish", 0,
		  "Finished. Remove route app, or stop the agent if it is the "
		  "last.\n");
}

static void a_group_goes_back_together(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	on_screen("cutover app cfg", 0,
		  "Switched (route cfg): 3 keys are equal.\n"
		  "Start the applications on fake://west:1/cfg\n"
		  "  Go back:     kvmirror cutover app cfg --back");
}

static void a_writer_is_named_with_its_store(void **state KV_UNUSED)
{
	struct process *p;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	p = start(host_a, "cutover app --back --timeout 10s");
	p->has_terminal = true;
	for (unsigned i = 0; i < 100 && !process_has_ended(p); i++) {
		put(west, "/app/counter", i % 2 == 0 ? "even" : "odd");
		pass_time(SECONDS / 2);
	}
	ends(p, 1,
	     "  Still changing: /counter\nkvmirror: cutover aborted: west:1 is "
	     "still changing");
}

static void a_key_gets_one_warning(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put(west, "/app/theirs", "1");
	run(host_a, "cutover app", 0,
	    "1 foreign key exists only at west:1, such as /theirs: the "
	    "applications will see");
	put(east, "/app/late", "1");
	on_screen("cutover app --back --dry-run", 0,
		  "  1 foreign key exists only at west:1, such as /theirs: the "
		  "applications will no longer see such keys\n"
		  "  1 key that only east:1 has becomes live");
}

static void a_failover_begins_with_its_result(void **state KV_UNUSED)
{
	const char *screen;

	begin_mirror(APP);
	screen = on_screen("failover app --force", 0,
			   " UTC. Nothing is mirrored.\neast:1 still answers.");
	assert_ptr_equal(
	    strstr(screen, "west:1 is now primary, with 3 keys as of "),
	    screen);
	assert_non_null(strstr(screen, "kvmirror failover app --forget"));
	assert_non_null(strstr(screen, "kvmirror failover app --rejoin"));
	screen =
	    on_screen("cutover app --forget", 0, "east:1 is primary again.\n");
	assert_null(strstr(screen, "bring back"));
}

static void only_a_rejoin_offers_saved_values(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/b", "2");
	run(host_a, "cutover app --forget", 0, "Z-replaced.sqlite\n");
	run(host_a, "failover app --force", 0, "");
	put(east, "/app/b", "3");
	run(host_a, "failover app --rejoin", 0, ".sqlite fake://west:1/app ");
}

static void fails_back_at_once(struct machine *m)
{
	for (unsigned round = 0; round < 2; round++) {
		run(host_a, "failover app --force", 0, "");
		run(host_a, "failover app --rejoin", 0, "");
		run(m, "cutover app --back", 0, "Switched");
	}
	mirrors_from(host_a, "app", east);
}

static void a_switch_back_can_follow_a_rejoin(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fails_back_at_once(host_a);
}

static void it_can_with_ha_at_either_agent(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	fails_back_at_once(host_a);
	fails_back_at_once(host_b);
}

static void the_wait_for_a_route_has_a_limit(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	lose_state(host_a);
	put_many(east, "/app/k", 30);
	machine_write_conf(host_a, APP_WITH("max_writes: 1"));
	start_agent(host_a);
	pass_time(SECONDS);
	on_screen("cutover app --timeout 5s", 1,
		  "Waiting for route app to catch up.\nkvmirror: cutover "
		  "aborted: route app must follow first");
	run(host_a, "cutover app", 0, "33 keys are equal");
}

static void a_full_target_is_no_reason_to_fail_over(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(west, FAKE_WRITES, "/app", KV_NO_SPACE);
	put_many(east, "/app/k", 10);
	pass_time(5 * SECONDS);
	run(host_a, "cutover app", 1, "target: west: the write has failed\n");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_cutover_names_the_stores),
	    STORY(a_group_goes_back_together),
	    STORY(a_writer_is_named_with_its_store),
	    STORY(a_key_gets_one_warning),
	    STORY(a_failover_begins_with_its_result),
	    STORY(only_a_rejoin_offers_saved_values),
	    STORY(a_switch_back_can_follow_a_rejoin),
	    STORY(it_can_with_ha_at_either_agent),
	    STORY(the_wait_for_a_route_has_a_limit),
	    STORY(a_full_target_is_no_reason_to_fail_over),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
