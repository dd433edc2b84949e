/* test_left_behind.c: a route whose source another route has switched away from
 * keeps copying, but needs a person. */
#include "story.h"

#define FROM(name, source, target)                   \
	"- {name: " name ", source: 'fake://" source \
	"', target: 'fake://" target "'}\n"
#define BACKUP FROM("backup", "east:1/app", "west:1/backup")
#define HANDED_OVER "the source has handed over to fake://west:1/app"
#define READS "'backup' reads the old store"
#define LEAVE_IT "if this is a rehearsal, leave"

static bool says(struct machine *m, const char *command, const char *text)
{
	struct process *p = start(m, command);

	AWAIT(process_has_ended(p));
	return strstr(p->output, text) != NULL;
}

static bool is_left_behind(struct machine *m)
{
	pass_time(70 * SECONDS);
	return says(m, "status", HANDED_OVER);
}

static void it_is_named_and_needs_a_person_after_finish(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP ROUTE("cfg", ""));
	run(host_a, "cutover app", 0, READS);
	assert_false(is_left_behind(host_a));
	run(host_a, "cutover app --finish", 0, READS);
	run(host_a, "status", 0, "needs you");
	run(host_a, "status --json", 0,
	    "\"source_primary\":{\"store\":\"fake://west:1/app");
	assert_false(says(host_a, "status cfg", "handed over"));

	put(east, "/app/a", "late");
	AWAIT(has(west, "/backup/a", "late"));
	reload(host_a, APP FROM("backup", "west:1/app", "west:1/backup"));
	assert_false(is_left_behind(host_a));
}

static void a_rejoin_keeps_the_source_up_to_date(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	run(host_a, "failover app --force", 0, READS);
	assert_true(is_left_behind(host_a));
	run(host_a, "failover app --rejoin", 0, "");
	assert_false(is_left_behind(host_a));
}

static void another_agent_learns_it_from_the_notice(void **state KV_UNUSED)
{
	begin_mirror(APP);
	machine_write_conf(host_b,
			   "routes:\n" FROM("all", "east:1/", "west:1/all"));
	start_agent(host_b);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	assert_true(is_left_behind(host_b));
	run(host_a, "failover app --back --force", 0, "");
	assert_false(is_left_behind(host_b));
}

static void a_rehearsal_may_leave_it_as_it_is(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	machine_write_conf(host_b,
			   "routes:\n" FROM("all", "east:1/", "west:1/all"));
	start_agent(host_b);
	run(host_a, "failover app --force --dry-run", 0, LEAVE_IT);
	run(host_a, "failover app --force", 0, LEAVE_IT);
	run(host_a, "status backup", 0, LEAVE_IT);
	assert_true(is_left_behind(host_b));
	run(host_b, "status", 0, LEAVE_IT);

	run(host_a, "failover app --rejoin", 0, "");
	assert_false(says(host_a, "cutover app --finish", LEAVE_IT));
	assert_true(is_left_behind(host_b));
	assert_false(says(host_a, "status", LEAVE_IT));
	assert_false(says(host_b, "status", LEAVE_IT));
}

static void a_standby_knows_of_the_rehearsal(void **state KV_UNUSED)
{
	begin_mirror("ha: true\n" APP BACKUP);
	start_agent(host_b);
	run(host_a, "failover app --force", 0, "");
	assert_true(is_left_behind(host_b));
	run(host_b, "status backup", 0, LEAVE_IT);
}

static void a_dead_source_is_no_rehearsal(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	take_down(east);
	assert_false(says(host_a, "failover app --force", LEAVE_IT));
	repair(east);
	assert_true(is_left_behind(host_a));
	assert_false(says(host_a, "status", LEAVE_IT));
}

static void the_cut_row_is_enough(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	refuse(east, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	run(host_a, "failover app --force", 0, "");
	assert_true(is_left_behind(host_a));
	run(host_a, "status backup", 0, LEAVE_IT);
	repair(east);
	run(host_a, "cutover app --forget", 0, "");
	assert_false(is_left_behind(host_a));
}

static void a_route_that_leaves_the_tree_out_is_fine(void **state KV_UNUSED)
{
	begin_mirror(APP "- {name: backup, source: 'fake://east:1/', target: "
			 "'fake://west:1/all', exclude: ['/app/**']}\n");
	assert_false(says(host_a, "failover app --force", READS));
	assert_false(is_left_behind(host_a));
}

static void an_old_store_may_become_a_mirror(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	reload(host_a,
	       "routes:\n" BACKUP FROM("mirror", "west:1/app", "east:1/app"));
	assert_false(is_left_behind(host_a));
}

static void without_route_and_notice_nothing_is_left(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	refuse(east, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	run(host_a, "failover app --force", 0, "");
	reload(host_a, "routes:\n" BACKUP);
	assert_false(is_left_behind(host_a));
}

static void a_second_failover_warns(void **state KV_UNUSED)
{
	begin_mirror(APP BACKUP);
	take_down(east);
	assert_false(says(host_a, "failover app", "two primaries"));
	run(host_a, "failover backup --dry-run", 0, "two primaries");
	kill_agent(host_a);
	run(host_a, "failover backup", 0, "two primaries");
}

/* The name of a finished route is used for other stores. */
static void a_name_is_not_a_route(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	reload(host_a, "routes:\n" FROM("app", "west:1/app", "west:1/next"));
	AWAIT(has(west, "/next/a", "1"));
	assert_false(says(host_a, "status", "generation"));
	assert_false(is_left_behind(host_a));
}

static void the_old_store_may_become_the_target(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	reload(host_a, "routes:\n" FROM("app", "west:1/app", "east:1/app"));
	put(west, "/app/a", "2");
	AWAIT(has(east, "/app/a", "2"));
	run(host_a, "wait app", 0, "");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(it_is_named_and_needs_a_person_after_finish),
	    STORY(a_rejoin_keeps_the_source_up_to_date),
	    STORY(another_agent_learns_it_from_the_notice),
	    STORY(a_rehearsal_may_leave_it_as_it_is),
	    STORY(a_standby_knows_of_the_rehearsal),
	    STORY(a_dead_source_is_no_rehearsal),
	    STORY(the_cut_row_is_enough),
	    STORY(a_route_that_leaves_the_tree_out_is_fine),
	    STORY(an_old_store_may_become_a_mirror),
	    STORY(without_route_and_notice_nothing_is_left),
	    STORY(a_second_failover_warns),
	    STORY(a_name_is_not_a_route),
	    STORY(the_old_store_may_become_the_target),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
