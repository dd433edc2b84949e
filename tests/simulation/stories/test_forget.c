/* test_forget.c: --forget says what it will cost before it changes anything. */
#include "story.h"

#define FORGET "cutover app --forget"

/* Afterwards the target has another value of /app/b, and /app/new. */
static void rehearse(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/b", "rehearsal");
	put(west, "/app/new", "rehearsal");
}

static void expect_no_change(void)
{
	pass_time(30 * SECONDS);
	assert_int_equal(count_marks(west, "waiting"), 1);
	assert_int_equal(count_marks(east, ""), 0);
	assert_int_equal(count_keys(west, "/app/", "rehearsal"), 2);
}

static void shows_the_cost(const char *conf)
{
	rehearse(conf);
	run(host_a, FORGET " --dry-run", 0,
	    "to be overwritten at the target: 1 key, such as /b\n"
	    "only at the target, and to be deleted if the route has written "
	    "them: 1 key, such as /new\n");
	expect_no_change();
	run(host_a, FORGET, 0, "-saved-app-*-replaced.sqlite\nforgotten");
	AWAIT(has(west, "/app/b", "1"));
	assert_int_equal(count_keys(disk, "/b", "rehearsal"), 1);
}

static void forget_shows_what_will_be_replaced(void **state KV_UNUSED)
{
	shows_the_cost(APP);
}

static void forget_overwrites_despite_drift_keep(void **state KV_UNUSED)
{
	shows_the_cost(APP_WITH("drift: keep"));
}

static void forget_with_ha_overwrites_despite_drift_keep(void **state KV_UNUSED)
{
	shows_the_cost(HA APP_WITH("drift: keep"));
}

static void drift_is_kept_again_afterwards(void **state KV_UNUSED)
{
	shows_the_cost(APP_WITH("drift: keep"));
	run(host_a, "wait app", 0, "");
	put(west, "/app/b", "client");
	run(host_a, "ctl reconcile app", 0, "");
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/b", "client"));
}

static void catches_up(const char *conf)
{
	put(east, "/app/heartbeat", "1");
	put(east, "/app/job", "1");
	begin_mirror(conf);
	run(host_a, "failover app --force", 0, "");
	put(east, "/app/heartbeat", "2");
	erase(west, "/app/job");
	erase(east, "/app/b");
	run(host_a, FORGET, 0, "");
	AWAIT(has(west, "/app/heartbeat", "2"));
	AWAIT(has(west, "/app/job", "1"));
	AWAIT(!has(west, "/app/b", "1"));
}

static void an_old_copy_does_not_stop_the_route(void **state KV_UNUSED)
{
	catches_up(APP_WITH("conflict: stop"));
}

static void an_old_copy_does_not_win(void **state KV_UNUSED)
{
	catches_up(APP_WITH("conflict: target-wins, drift: keep"));
}

static void a_clients_value_still_wins(void **state KV_UNUSED)
{
	rehearse(APP_WITH("conflict: target-wins"));
	run(host_a, FORGET, 0, "subject to the route's conflict policy");
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/b", "rehearsal"));
}

static void forget_with_ha_shows_it_too(void **state KV_UNUSED)
{
	shows_the_cost(HA APP);
}

static void deletes_during_a_rehearsal_are_copied(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/new", "rehearsal");
	erase(east, "/app/b");
	run(host_a, FORGET, 0, "");
	AWAIT(!has(west, "/app/b", "1"));
	assert_true(has(west, "/app/new", "rehearsal"));
}

static void a_dry_run_needs_no_agent(void **state KV_UNUSED)
{
	rehearse(APP);
	kill_agent(host_a);
	run(host_a, FORGET " --dry-run", 0, "overwritten at the target: 1 key");
	start_agent(host_a);
	expect_no_change();
}

static void the_preview_follows_the_settings(void **state KV_UNUSED)
{
	rehearse(APP_WITH("delete: all, keep_replaced: off"));
	run(host_a, FORGET " --dry-run", 0,
	    "to be deleted at the target: 1 key, such as /new\n"
	    "warning: these values are not saved");
}

static void equal_stores_cost_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, FORGET, 0, "no value at the target will be overwritten");
}

static void no_route_is_forgotten_unless_all_can_be(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app cfg", 0, "");
	refuse(east, FAKE_READS, "/cfg", KV_DENIED);
	run(host_a, "cutover app cfg --forget", 3, "no route was changed");
	mirrors_from(host_a, "app", west);
	repair(east);
	run(host_a, "cutover app cfg --forget", 0,
	    "route cfg copies its source");
	mirrors_from(host_a, "app", east);
	mirrors_from(host_a, "cfg", east);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(forget_shows_what_will_be_replaced),
	    STORY(forget_with_ha_shows_it_too),
	    STORY(deletes_during_a_rehearsal_are_copied),
	    STORY(forget_overwrites_despite_drift_keep),
	    STORY(forget_with_ha_overwrites_despite_drift_keep),
	    STORY(drift_is_kept_again_afterwards),
	    STORY(an_old_copy_does_not_stop_the_route),
	    STORY(an_old_copy_does_not_win),
	    STORY(a_clients_value_still_wins),
	    STORY(a_dry_run_needs_no_agent),
	    STORY(the_preview_follows_the_settings),
	    STORY(equal_stores_cost_nothing),
	    STORY(no_route_is_forgotten_unless_all_can_be),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
