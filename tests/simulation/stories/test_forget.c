/* test_forget.c: --forget says what it will cost, and undoes a switch for good.
 */
#include "story.h"

#include "store/base/log.h"

#define FORGET "cutover app --forget"
#define HOUR ((int64_t)3600 * 1000)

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
	    "to be overwritten at west:1: 1 key, such as /b\n  "
	    "only at west:1, and to be deleted if the route has written "
	    "them: 1 key, such as /new\n");
	expect_no_change();
	run(host_a, FORGET, 0,
	    "-saved-app-*-replaced.sqlite\nRoute app copies");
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

/* A comparison for new settings alone would spare the rehearsal's value. */
static void forget_overwrites_after_a_change_of_settings(void **state KV_UNUSED)
{
	rehearse(HA APP);
	reload(host_a, HA APP_WITH("leases: skip"));
	kill_agent(host_a);
	run(host_a, FORGET, 0, "");
	start_agent(host_a);
	AWAIT(has(west, "/app/b", "1"));
	assert_int_equal(count_keys(disk, "/b", "rehearsal"), 1);
}

static void a_dry_run_needs_no_agent(void **state KV_UNUSED)
{
	rehearse(APP);
	kill_agent(host_a);
	run(host_a, FORGET " --dry-run", 0, "overwritten at west:1: 1 key");
	start_agent(host_a);
	expect_no_change();
}

static void the_preview_follows_the_settings(void **state KV_UNUSED)
{
	rehearse(APP_WITH("delete: all, keep_replaced: off"));
	run(host_a, FORGET " --dry-run", 0,
	    "to be deleted at west:1: 1 key, such as /new\n  "
	    "warning: these values are not saved");
}

static void equal_stores_cost_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, FORGET, 0, "no value at west:1 will be overwritten");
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
	    "Route cfg copies its source");
	mirrors_from(host_a, "app", east);
	mirrors_from(host_a, "cfg", east);
}

/* ---- commands for the saved values ---- */

static unsigned saved_files, commands;

static void count_commands(void *ctx, const char *line, size_t n)
{
	static const char saved[] = "values are saved",
			  sync[] = "kvmirror sync";

	saved_files += memmem(line, n, saved, strlen(saved)) != NULL;
	commands += memmem(line, n, sync, strlen(sync)) != NULL;
	trace_log(ctx, line, n);
}

static void only_later_conflicts_get_a_command(void **state KV_UNUSED)
{
	rehearse(APP);
	kill_agent(host_a);
	run(host_a, FORGET, 0, "");
	pass_time(48 * HOUR);
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_commands, NULL);
	start_agent(host_a);
	AWAIT(saved_files == 1);
	run(host_a, "wait app", 0, "");
	assert_int_equal(commands, 0);

	put(west, "/app/a", "client");
	put(east, "/app/a", "2");
	AWAIT(commands == 1);
}

/* ---- a drill that cuts the agent off from the source ---- */

static void fail_over_without_source(void)
{
	take_down(east);
	pass_time(30 * SECONDS);
	run(host_a, "failover app", 0, "is now primary");
	repair(east);
}

static void expect_delete_after_forget(void)
{
	erase(east, "/app/b");
	run(host_a, FORGET, 0, "");
	AWAIT(has(west, "/app/b", NULL));
	assert_int_equal(count_keys(disk, "/b", "1"), 1);
}

static void wipe_east(void)
{
	fake_restore(east, 0, true);
	put(east, "/app/a", "default");
}

static void expect_hold_after_forget(void)
{
	run(host_a, FORGET, 0, "");
	pass_time(60 * SECONDS);
	run(host_a, "status app --json", 0, PHASE("HELD"));
	assert_true(has(west, "/app/b", "1"));
}

static void a_retrying_route_keeps_its_ledger(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fail_over_without_source();
	expect_delete_after_forget();
}

static void so_does_one_with_ha(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	fail_over_without_source();
	expect_delete_after_forget();
}

static void so_does_a_stopped_one(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	fail_over_without_source();
	start_agent(host_a);
	expect_delete_after_forget();
}

static void so_does_one_that_finds_the_mark_at_its_start(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	run(host_b, "failover app --force", 0, "");
	start_agent(host_a);
	AWAIT(primary_of(host_a, "app") == west);
	expect_delete_after_forget();
}

static void a_source_that_was_wiped_meanwhile_is_held(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fail_over_without_source();
	wipe_east();
	expect_hold_after_forget();
	assert_true(has(west, "/app/a", "1"));
}

static void is_held_again(const char *conf)
{
	struct process *list;

	begin_mirror(conf);
	wipe_east();
	pass_time(60 * SECONDS);
	run(host_a, "failover app", 0, "is now primary");
	run(host_a, "status app --json -c", 0, "\"held\":null");
	run(host_a, "status app --json -c", 0, "\"doubt\":null");
	list = start(host_a, "status app --list held -c");
	ends(list, 0, "");
	assert_null(strstr(list->output, "/b"));
	expect_hold_after_forget();
}

static void a_doubt_returns_with_forget(void **state KV_UNUSED)
{
	is_held_again(APP);
	assert_true(has(west, "/app/a", "1"));
}

static void held_deletes_return_with_forget(void **state KV_UNUSED)
{
	is_held_again(APP);
}

/* ---- the mark of a killed command arrives after --forget ---- */

/* The command runs without an agent, on a host whose clock is ahead by so much.
 */
static void forget_outranks(const char *command, int64_t ahead_ms,
			    const char *way)
{
	/* A write that replaces a mark fails once --forget has deleted that. */
	size_t late_marks = count_marks(west, "") == 0 ? 1 : 0;
	struct process *p;

	west->kind.caps.write_timeout_ms = 120 * SECONDS;
	host_b->clock_ahead_ms = ahead_ms;
	p = start(host_b, command);
	await_point("cutover.switch");
	lose_mark_write(west, FATE_LATER);
	process_kill(p);
	run(host_a, FORGET, 0, "is primary again");
	assert_int_equal(count_marks(west, way), 0);
	pass_time(120 * SECONDS);
	assert_int_equal(count_marks(west, way), late_marks);
	mirrors_from(host_a, "app", east);
	erase(east, "/app/b");
	AWAIT(has(west, "/app/b", NULL));
}

static void a_late_failover_is_void(void **state KV_UNUSED)
{
	begin_mirror(APP);
	forget_outranks("failover app --force", 0, "waiting");
}

static void a_late_failover_is_void_with_ha(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	forget_outranks("failover app --force", 0, "waiting");
}

static void so_is_one_after_a_switch_back(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	forget_outranks("failover app --force", 0, "waiting");
}

/* Both commands then derive their generation from the same notice. */
static void so_is_one_while_the_clocks_are_behind(void **state KV_UNUSED)
{
	begin_mirror(APP);
	host_b->clock_ahead_ms = HOUR;
	run(host_b, "failover app --force", 0, "");
	run(host_b, FORGET, 0, "");
	forget_outranks("failover app --force", 0, "waiting");
}

static void a_late_rejoin_is_void_with_ha(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "failover app --force", 0, "");
	forget_outranks("failover app --rejoin", HOUR, "running");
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
	    STORY(forget_overwrites_after_a_change_of_settings),
	    STORY(a_dry_run_needs_no_agent),
	    STORY(the_preview_follows_the_settings),
	    STORY(equal_stores_cost_nothing),
	    STORY(no_route_is_forgotten_unless_all_can_be),
	    STORY(only_later_conflicts_get_a_command),
	    STORY(a_retrying_route_keeps_its_ledger),
	    STORY(so_does_one_with_ha),
	    STORY(so_does_a_stopped_one),
	    STORY(so_does_one_that_finds_the_mark_at_its_start),
	    STORY(a_source_that_was_wiped_meanwhile_is_held),
	    STORY(a_doubt_returns_with_forget),
	    STORY(held_deletes_return_with_forget),
	    STORY(a_late_failover_is_void),
	    STORY(a_late_failover_is_void_with_ha),
	    STORY(so_is_one_after_a_switch_back),
	    STORY(so_is_one_while_the_clocks_are_behind),
	    STORY(a_late_rejoin_is_void_with_ha),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
