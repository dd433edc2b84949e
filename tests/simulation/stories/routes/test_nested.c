/* test_nested.c: a route whose tree another route excludes. A switch of the
 * outer route moves exactly the keys that this route had at that moment. */
#include "../story_team.h"

#define EXCLUDE "exclude: [/in, '/in/**']"
#define OUTER APP_WITH(EXCLUDE)
#define INNER ROUTE("app/in", "")
#define BACKUP                                                   \
	"- {name: backup, source: 'fake://east:1/app', target: " \
	"'fake://west:1/backup'}\n"
#define NOTICES "/.kvmirror/notices"
#define LISTED "\"exclude\":[\"/in\",\"/in/**\"]"

static void begin_nested(const char *conf)
{
	put(east, "/app/in/a", "1");
	begin_mirror(conf);
	AWAIT(has(west, "/app/in/a", "1"));
}

static void restart_with(const char *conf)
{
	stop_agent(host_a);
	start_with(host_a, conf);
}

static bool is_left_behind(void)
{
	pass_time(70 * SECONDS);
	return says(host_a, "has handed over");
}

static void assert_inner_goes_on(void)
{
	assert_false(is_left_behind());
	mirrors_from(host_a, "app/in", east);
}

/* A new agent with only the inner route must not overwrite west. */
static void assert_inner_is_protected(void)
{
	put(west, "/app/in/a", "new");
	put(east, "/app/in/a", "old");
	start_with(host_b, "routes:\n" INNER);
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/in/a", "new"));
	assert_true(says(host_b, "it covers this tree too"));
	stop_agent(host_b);
}

/* ---- the list lasts ---- */

static void the_inner_route_outlasts_each_step(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "failover app --force", 0, "");
	restart_with("routes:\n" INNER ROUTE("app", ", " EXCLUDE));
	assert_inner_goes_on();
	run(host_a, "failover app --rejoin", 0, "");
	assert_inner_goes_on();
	run(host_a, "cutover app --finish", 0, "");
	assert_inner_goes_on();
	restart_with("routes:\n" INNER);
	assert_inner_goes_on();
	take_down(east);
	run(host_a, "failover --all", 0, "failed over");
}

static void a_late_notice_has_the_list(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	take_down(east);
	kill_agent(host_a);
	run(host_b, "failover app", 0, "");
	repair(east);
	start_agent(host_a);
	AWAIT(count_keys(east, NOTICES, LISTED) == 1);
	assert_inner_goes_on();
}

static void
a_notice_gets_the_list_when_the_mark_can_be_read(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	take_down(east);
	run(host_a, "failover app", 0, "");
	kill_agent(host_a);
	repair(east);
	take_down(west);
	start_agent(host_a);
	AWAIT(count_keys(east, NOTICES, "") == 1);
	repair(west);
	AWAIT(count_keys(east, NOTICES, LISTED) == 1);
	assert_inner_goes_on();
}

static void a_late_mark_has_the_list_of_the_notice(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	refuse(west, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	run(host_a, "cutover app --without-mark", 0, "");
	AWAIT(count_keys(east, NOTICES, LISTED) == 1);
	kill_agent(host_a);
	repair(west);
	start_with(host_a,
		   APP_WITH("exclude: ['/later/**', /in, '/in/**']") INNER);
	AWAIT(count_keys(west, MARKS, LISTED) == 1);
	assert_inner_goes_on();
}

static void an_include_does_not_replace_the_exclude(void **state KV_UNUSED)
{
	begin_nested(APP_WITH("include: [/a, /b, /c]") INNER);
	run(host_a, "cutover app/in --dry-run", 0, "");
	run(host_a, "failover app --dry-run", 0, "app/in stops unless");
	run(host_a, "cutover app", 1, "would stop route app/in");
	reload(host_a, APP_WITH("include: [/a, /b, /c], " EXCLUDE) INNER);
	run(host_a, "cutover app", 0, "");
	assert_inner_goes_on();
}

/* ---- it never grows ---- */

static void a_later_exclude_stays_protected(void **state KV_UNUSED)
{
	begin_nested(APP);
	take_down(east);
	run(host_a, "failover app", 0, "");
	reload(host_a, OUTER);
	run(host_a, "failover app", 0, "");
	repair(east);
	assert_inner_is_protected();
	run(host_a, "failover app --rejoin", 0, "");
	assert_inner_is_protected();
	run(host_a, "cutover app --finish", 0, "");
	assert_inner_is_protected();
	assert_int_equal(count_keys(east, NOTICES, "exclude"), 0);
}

static void
a_subtree_can_stay_when_the_rest_switches_back(void **state KV_UNUSED)
{
	begin_nested(APP);
	run(host_a, "cutover app", 0, "");
	reload(host_a, OUTER);
	run(host_a, "cutover app --back", 0, "");
	assert_inner_is_protected();
	reload(host_a, OUTER INNER);
	await_text(host_a, "kvmirror failover app/in --force", 30 * SECONDS);
	run(host_a, "failover app/in --force", 0, "");
	run(host_a, "failover app/in --rejoin", 0, "");
	mirrors_from(host_a, "app/in", west);
	mirrors_from(host_a, "app", east);
	assert_true(has(east, "/app/in/a", "new"));
	run(host_a, "cutover app/in --back", 0, "");
	run(host_a, "cutover app", 0, "");
	assert_inner_goes_on();
}

/* ---- it shrinks ---- */

static void a_removed_exclude_leaves_the_mark_for_good(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "cutover app", 0, "");
	reload(host_a, APP);
	pass_time(1 * SECONDS);
	assert_int_equal(count_keys(west, MARKS, "exclude"), 0);
	assert_int_equal(count_keys(east, NOTICES, "exclude"), 0);
	assert_int_equal(count_keys(west, MARKS, "cutover app"), 1);
	reload(host_a, OUTER);
	run(host_a, "cutover app --finish", 0, "");
	assert_inner_is_protected();
}

static void a_dry_run_leaves_the_list_alone(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "cutover app", 0, "");
	stop_agent(host_a);
	machine_write_conf(host_a, APP);
	run(host_a, "cutover app --forget --dry-run", 0, "");
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
}

/* The outer route's switch back is the newest, but it did not move /in. */
static void
a_removed_exclude_does_not_undo_the_inner_switch(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "cutover app/in", 0, "");
	run(host_a, "cutover app/in --finish", 0, "");
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	put(west, "/app/in/a", "new");
	reload(host_a, APP);
	await_text(host_a, "exclude its tree", 30 * SECONDS);
	pass_time(60 * SECONDS);
	restart_with(APP);
	pass_time(60 * SECONDS);
	assert_true(has(west, "/app/in/a", "new"));
	reload(host_a, OUTER);
	mirrors_from(host_a, "app", east);
}

static void routes_that_have_both_switched_can_merge(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "cutover app app/in", 0, "");
	reload(host_a, APP);
	pass_time(SECONDS); /* until the wider filters apply */
	put(west, "/app/in/a", "new");
	AWAIT(has(east, "/app/in/a", "new"));
	run(host_a, "cutover app --back", 0, "");
	put(east, "/app/in/a", "back");
	AWAIT(has(west, "/app/in/a", "back"));
}

static void an_exclude_may_be_widened_and_narrowed(void **state KV_UNUSED)
{
	begin_nested(APP_WITH("exclude: ['/in**']") INNER);
	run(host_a, "failover app --force", 0, "");
	reload(host_a, APP_WITH("exclude: ['/i**']") INNER);
	run(host_a, "failover app --rejoin", 0, "");
	assert_inner_goes_on();
	assert_int_equal(count_keys(west, MARKS, "[\"/in**\"]"), 1);
	run(host_a, "cutover app --back", 0, "");
	run(host_a, "cutover app", 0, "");
	assert_inner_goes_on();
	reload(host_a, OUTER INNER);
	assert_inner_goes_on();
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
}

static void a_start_with_a_refused_file_keeps_the_list(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "cutover app", 0, "");
	restart_with(APP INNER);
	start_with(host_b, APP INNER);
	pass_time(60 * SECONDS);
	stop_agent(host_b);
	reload(host_a, OUTER INNER);
	assert_inner_goes_on();
}

static void
a_subtree_that_stayed_outlasts_the_next_cutover(void **state KV_UNUSED)
{
	begin_nested(APP);
	run(host_a, "cutover app", 0, "");
	reload(host_a, OUTER);
	run(host_a, "cutover app --back", 0, "");
	run(host_a, "cutover app", 0, "");
	assert_inner_is_protected();
}

#define OLDER_AGENT "update or stop that agent"

static void begin_with_older_standby(void)
{
	begin_nested(HA OUTER INNER);
	start_with(host_b, HA APP);
	await_text(host_a, "differs in the route's settings", 30 * SECONDS);
}

static void a_standby_with_an_older_file_keeps_the_list(void **state KV_UNUSED)
{
	begin_with_older_standby();
	run(host_a, "cutover app", 1, OLDER_AGENT);
	stop_agent(host_b);
	pass_time(5 * SECONDS);
	run(host_a, "cutover app", 0, "");
	start_agent(host_b);
	assert_inner_goes_on();
	stop_agent(host_b);
	reload(host_a, HA APP);
	pass_time(2 * SECONDS);
	assert_int_equal(count_keys(west, MARKS, "exclude"), 0);
}

static void an_older_file_blocks_a_rejoin(void **state KV_UNUSED)
{
	begin_with_older_standby();
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --rejoin --dry-run", 1, OLDER_AGENT);
	run(host_a, "failover app --rejoin --force", 1, OLDER_AGENT);
	run(host_a, "failover app app/in --rejoin", 1, OLDER_AGENT);
	restart_with(HA OUTER INNER);
	run(host_a, "failover app --rejoin --dry-run", 1, OLDER_AGENT);
	reload(host_b, HA OUTER INNER);
	pass_time(TTL);
	run(host_a, "failover app --rejoin", 0, "");
	stop_agent(host_a);
	put(east, "/app/in/a", "new");
	put(west, "/app/a", "new");
	AWAIT(has(west, "/app/in/a", "new") && has(east, "/app/a", "new"));
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
}

static void an_older_file_blocks_a_rejoin_of_the_target(void **state KV_UNUSED)
{
	begin_nested(HA OUTER INNER);
	run(host_a, "cutover app", 0, "");
	start_with(host_b, HA APP);
	await_text(host_a, "differs in the route's settings", 30 * SECONDS);
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 1, OLDER_AGENT);
}

/* That agent does not know the inner route, but the mark lists its tree. */
static void the_agent_with_the_older_file_cannot_rejoin(void **state KV_UNUSED)
{
	begin_with_older_standby();
	run(host_a, "failover app --force", 0, "");
	run(host_b, "failover app --rejoin", 1, "the same configuration");
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
}

static void an_older_file_that_starts_during_a_rejoin(void **state KV_UNUSED)
{
	struct process *rejoin;

	begin_nested(HA OUTER INNER);
	run(host_a, "failover app --force", 0, "");
	rejoin = start(host_a, "failover app --rejoin");
	await_point("rejoin.previewed");
	stall(east, FAKE_READS, "/app");
	start_with(host_b, HA APP);
	pass_time(TTL / 2);
	repair(east);
	ends(rejoin, 1, OLDER_AGENT);
}

static void other_settings_alone_do_not_block_a_rejoin(void **state KV_UNUSED)
{
	begin_with_standby(HA OUTER, HA APP_WITH(EXCLUDE ", max_writes: 500"));
	await_text(host_a, "differs in the route's settings", 30 * SECONDS);
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
}

/* No agent leads a route that copies nothing. */
static void assert_older_file_keeps_the_list(void)
{
	start_with(host_b, HA APP);
	pass_time(70 * SECONDS);
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
	assert_int_equal(count_keys(east, NOTICES, LISTED), 1);
}

static void an_older_file_keeps_the_list_after_finish(void **state KV_UNUSED)
{
	begin_nested(HA OUTER INNER);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	assert_older_file_keeps_the_list();
	assert_inner_goes_on();
}

/* The agent with that file repeats the failover, and writes the late notice. */
static void
an_older_file_keeps_the_list_after_a_failover(void **state KV_UNUSED)
{
	begin_nested(HA OUTER INNER);
	take_down(east);
	run(host_a, "failover app", 0, "");
	stop_agent(host_a);
	machine_write_conf(host_b, HA APP);
	run(host_b, "failover app", 0, "");
	repair(east);
	assert_older_file_keeps_the_list();
	start_agent(host_a);
	assert_inner_goes_on();
}

static void a_removed_exclude_leaves_at_the_rejoin(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER);
	run(host_a, "failover app --force", 0, "");
	reload(host_a, APP);
	pass_time(70 * SECONDS);
	assert_int_equal(count_keys(west, MARKS, LISTED), 1);
	stop_agent(host_a);
	run(host_a, "failover app --rejoin", 0, "");
	assert_int_equal(count_keys(east, NOTICES, "exclude"), 0);
	assert_inner_is_protected();
}

/* ---- a backup of both trees ---- */

static void
the_inner_way_back_does_not_keep_up_the_outer_tree(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER BACKUP);
	run(host_a, "cutover app/in", 0, "Route 'backup' reads");
	assert_false(is_left_behind());
	run(host_a, "failover app --force", 0, "Route 'backup' reads");
	assert_true(is_left_behind());
}

static void
the_outer_way_back_does_not_keep_up_the_inner_tree(void **state KV_UNUSED)
{
	begin_nested(OUTER INNER BACKUP);
	run(host_a, "cutover app", 0, "Route 'backup' reads");
	run(host_a, "failover app/in --force", 0, "Route 'backup' reads");
	assert_true(is_left_behind());
}

/* The backup opens before the route whose cut row concerns it. */
static void the_order_of_the_routes_does_not_matter(void **state KV_UNUSED)
{
	begin_nested(APP);
	refuse(east, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	run(host_a, "failover app --force", 0, "");
	restart_with(
	    "routes:\n- {name: backup, source: 'fake://east:1/app/in', target: "
	    "'fake://west:1/backup'}\n" ROUTE("app", ""));
	assert_true(is_left_behind());
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(the_inner_route_outlasts_each_step),
	    STORY(a_late_notice_has_the_list),
	    STORY(a_notice_gets_the_list_when_the_mark_can_be_read),
	    STORY(a_late_mark_has_the_list_of_the_notice),
	    STORY(an_include_does_not_replace_the_exclude),
	    STORY(a_later_exclude_stays_protected),
	    STORY(a_subtree_can_stay_when_the_rest_switches_back),
	    STORY(a_removed_exclude_leaves_the_mark_for_good),
	    STORY(a_dry_run_leaves_the_list_alone),
	    STORY(a_removed_exclude_does_not_undo_the_inner_switch),
	    STORY(routes_that_have_both_switched_can_merge),
	    STORY(an_exclude_may_be_widened_and_narrowed),
	    STORY(a_start_with_a_refused_file_keeps_the_list),
	    STORY(a_subtree_that_stayed_outlasts_the_next_cutover),
	    STORY(a_standby_with_an_older_file_keeps_the_list),
	    STORY(an_older_file_blocks_a_rejoin),
	    STORY(an_older_file_blocks_a_rejoin_of_the_target),
	    STORY(the_agent_with_the_older_file_cannot_rejoin),
	    STORY(an_older_file_that_starts_during_a_rejoin),
	    STORY(other_settings_alone_do_not_block_a_rejoin),
	    STORY(an_older_file_keeps_the_list_after_finish),
	    STORY(an_older_file_keeps_the_list_after_a_failover),
	    STORY(a_removed_exclude_leaves_at_the_rejoin),
	    STORY(the_inner_way_back_does_not_keep_up_the_outer_tree),
	    STORY(the_outer_way_back_does_not_keep_up_the_inner_tree),
	    STORY(the_order_of_the_routes_does_not_matter),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
