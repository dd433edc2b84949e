/* test_finish.c: --finish is the last chance to notice a client that still
 * writes to the old store, and never gives up the only copy. */
#include <signal.h>

#include "story.h"

#define FINISH "cutover app --finish"

static void cut_over(void)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	pass_time(5 * SECONDS);
}

static void expect_way_back(void)
{
	repair(east);
	repair_state(host_a);
	assert_int_equal(count_marks(west, "finished"), 0);
	mirrors_from(host_a, "app", west);
}

/* ---- what other clients have written ---- */

static void a_write_that_the_watch_has_missed_is_found(void **state KV_UNUSED)
{
	cut_over();
	fake_deafen(east);
	put(east, "/app/b", "stray");
	run(host_a, FINISH, 1, "changed 1 key");
	expect_way_back();
}

static void
a_write_that_the_way_back_has_overwritten_is_found(void **state KV_UNUSED)
{
	cut_over();
	put(east, "/app/b", "stray");
	put(west, "/app/b", "2");
	AWAIT(has(east, "/app/b", "2"));
	run(host_a, FINISH, 1, "changed 1 key");
	expect_way_back();
}

static void
more_writes_than_the_queue_holds_are_all_found(void **state KV_UNUSED)
{
	cut_over();
	fake_deafen(east);
	put_many(east, "/app/stray", 5000);
	run(host_a, FINISH, 1, "changed 5000 keys");
}

/* The scan that is under way has passed the key already. */
static void
only_a_scan_that_begins_after_the_command_counts(void **state KV_UNUSED)
{
	struct process *first, *second;

	cut_over();
	put(east, "/app/c", "stray");
	stall(east, FAKE_READS, "/app/c");
	first = start(host_a, FINISH);
	pass_time(1 * SECONDS);
	fake_deafen(east);
	put(east, "/app/b", "stray");
	second = start(host_a, FINISH);
	pass_time(1 * SECONDS);
	repair(east);
	ends(first, 1, "other clients have changed");
	ends(second, 1, "changed 2 keys");
}

static void the_watch_resumes_after_an_outage(void **state KV_UNUSED)
{
	cut_over();
	take_down(east);
	pass_time(5 * SECONDS);
	put(east, "/app/b", "stray");
	repair(east);
	pass_time(40 * SECONDS);
	run(host_a, "status", 0, "changed /b");
}

/* ---- an old store that cannot be checked ---- */

static void an_old_store_that_cannot_be_listed_blocks(void **state KV_UNUSED)
{
	cut_over();
	refuse(east, FAKE_READS, "/app", KV_DENIED);
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void a_key_that_cannot_be_read_blocks(void **state KV_UNUSED)
{
	cut_over();
	refuse(east, FAKE_READS, "/app/b", KV_TIMED_OUT);
	put(east, "/app/b", "stray");
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void an_old_store_that_hangs_blocks(void **state KV_UNUSED)
{
	cut_over();
	stall(east, FAKE_READS, "/app");
	run(host_a, FINISH, 1, "it does not answer");
	expect_way_back();
}

static void a_state_file_that_cannot_be_read_blocks(void **state KV_UNUSED)
{
	cut_over();
	damage_state(host_a, "conflict");
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void a_way_back_that_is_stopped_meanwhile_blocks(void **state KV_UNUSED)
{
	struct process *finish;

	cut_over();
	stall(east, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(east) > 0);
	reload(host_a, APP_WITH("max_delete: 5"));
	ends(finish, 1, "the reverse route was stopped");
	expect_way_back();
}

/* ---- other commands ---- */

static void a_switch_back_that_begins_meanwhile_blocks(void **state KV_UNUSED)
{
	struct process *finish, *back;

	cut_over();
	stall(east, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(east) > 0);
	back = start(host_a, "cutover app --back");
	pass_time(1 * SECONDS);
	repair(east);
	ends(finish, 1, "is busy with the command 'cutover'");
	ends(back, 0, "");
	mirrors_from(host_a, "app", east);
}

/* ---- a primary that may have lost its data ---- */

#define ANYWAY FINISH " --accept-differences"

static void empty_west(void)
{
	erase(west, "/app/a");
	erase(west, "/app/b");
	erase(west, "/app/c");
}

static void a_dead_primary_blocks(void **state KV_UNUSED)
{
	cut_over();
	take_down(west);
	run(host_a, ANYWAY, 1, "failover app --back");
	run(host_a, "failover app --back", 0, "is now primary");
}

static void a_primary_that_dies_during_the_scan_blocks(void **state KV_UNUSED)
{
	struct process *finish;

	cut_over();
	stall(east, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(east) > 0);
	take_down(west);
	repair(east);
	ends(finish, 1, "the primary cannot be read");
	repair(west);
	expect_way_back();
}

static void
a_held_way_back_blocks_unless_the_old_store_is_dead(void **state KV_UNUSED)
{
	infer_deletes(west);
	begin_mirror(APP_WITH("max_delete: 1"));
	put(east, "/app/d", "1");
	run(host_a, "cutover app", 0, "");
	erase(west, "/app/a");
	erase(west, "/app/b");
	pass_time(30 * SECONDS);
	run(host_a, FINISH, 1, "route app-back is HELD");
	run(host_a, ANYWAY, 1, "route app-back is HELD");
	take_down(east);
	run(host_a, ANYWAY, 0, "Finished");
}

static void a_wipe_that_the_way_back_has_missed_blocks(void **state KV_UNUSED)
{
	cut_over();
	run(host_a, "ctl pause app-back", 0, "");
	empty_west();
	run(host_a, FINISH, 1, "the primary has 1 key");
	run(host_a, ANYWAY, 0, "Finished");
}

static void an_empty_primary_blocks_after_a_failover(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(east);
	run(host_a, "failover app", 0, "");
	run(host_a, FINISH " --dry-run", 0, "can be finished");
	empty_west();
	run(host_a, FINISH, 1, "the primary has 0 keys");
}

static void every_page_of_the_primary_counts(void **state KV_UNUSED)
{
	put_many(east, "/app/many", 2500);
	cut_over();
	run(host_a, FINISH, 0, "Finished");
}

static void an_agent_can_stop_while_it_counts(void **state KV_UNUSED)
{
	struct process *finish;

	cut_over();
	run(host_a, "ctl pause app-back", 0, "");
	stall(west, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(west) > 0);
	process_signal(agent_on(host_a), SIGTERM);
	ends(agent_on(host_a), 0, "");
	ends(finish, 3, "");
	assert_int_equal(count_marks(west, "finished"), 0);
}

/* ---- a switch back that the agent has missed ---- */

static void fail_back_elsewhere(void)
{
	cut_over();
	agent_on(host_a)->frozen_until_ms = story_now() + 10 * SECONDS;
	take_down(west);
	run(host_b, "failover app --back", 0, "is now primary");
}

static void a_missed_switch_back_blocks(void **state KV_UNUSED)
{
	fail_back_elsewhere();
	repair(west);
	run(host_a, ANYWAY, 1, "failover app --rejoin");
	assert_int_equal(count_marks(west, "finished"), 0);
}

static void a_switch_back_that_cannot_be_read_still_wins(void **state KV_UNUSED)
{
	fail_back_elsewhere();
	take_down(east);
	repair(west);
	run(host_a, ANYWAY, 0, "Finished");
	kill_agent(host_a);
	repair(east);
	start_agent(host_b);
	pass_time(30 * SECONDS);
	run(host_b, "failover app --rejoin", 0, "is now a mirror");
	mirrors_from(host_b, "app", east);
}

/* ---- dry runs, and several routes ---- */

static void a_dry_run_finishes_nothing(void **state KV_UNUSED)
{
	cut_over();
	run(host_a, FINISH " --dry-run", 0, "can be finished");
	run(host_a, FINISH " --dry-run --json", 0, "\"result\":\"looked\"");
	put(east, "/app/b", "stray");
	run(host_a, FINISH " --dry-run", 1, "changed 1 key");
	expect_way_back();
}

static void no_route_is_finished_unless_all_can_be(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app cfg", 0, "");
	put(east, "/cfg/b", "stray");
	run(host_a, "cutover app cfg --finish", 1, "route 'cfg': not finished");
	run(host_a, "cutover app typo --finish", 2, "no route was changed");
	expect_way_back();
	run(host_a, "cutover app cfg --finish --accept-differences", 0,
	    "Remove route cfg");
	assert_int_equal(count_marks(west, "finished"), 2);
}

static void stray_keys_are_no_sign_of_a_wiped_primary(void **state KV_UNUSED)
{
	cut_over();
	put_many(east, "/app/stray", 5);
	run(host_a, "ctl reconcile app-back", 0, "");
	pass_time(30 * SECONDS);
	run(host_a, FINISH, 1, "changed 5 keys");
}

static void a_way_back_without_a_ledger_needs_a_key(void **state KV_UNUSED)
{
	struct process *p;

	cut_over();
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore_moment(west, (struct fake_moment){0}, true);
	start_agent(host_a);
	do {
		pass_time(1);
		p = start(host_a, FINISH);
		AWAIT(process_has_ended(p));
	} while (strstr(p->output, "was not cut over") != NULL);
	ends(p, 1, "seems to have been wiped");
}

#define SOURCE_IS_PRIMARY "; its source, east:1, is primary"

static void a_repeated_switch_back_names_the_primary(void **state KV_UNUSED)
{
	cut_over();
	run(host_a, "cutover app --back", 0, "");
	pass_time(5 * SECONDS);
	run(host_a, "cutover app --back", 1, SOURCE_IS_PRIMARY "\n");
	run(host_a, FINISH, 1, SOURCE_IS_PRIMARY "\n");
	kill_agent(host_a);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app --back", 1, SOURCE_IS_PRIMARY "\n");
	kill_agent(host_a);
	lose_state(host_a);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app --back", 1, SOURCE_IS_PRIMARY "\n");
}

static void an_unread_switch_is_not_denied(void **state KV_UNUSED)
{
	cut_over();
	kill_agent(host_a);
	lose_state(host_a);
	take_down(east);
	take_down(west);
	start_agent(host_a);
	pass_time(5 * SECONDS);
	run(host_a, "cutover app --back", 1,
	    "unless the stores record a later switch");
}

static void a_limit_reaches_the_way_back(void **state KV_UNUSED)
{
	cut_over();
	run(host_a, "ctl limit app --max-writes 5", 0, "");
	run(host_a, "status app-back --json", 0, "\"max_writes\":5,");
	run(host_a, FINISH, 0, "");
	run(host_a, "ctl limit app --max-writes 6", 0, "");
}

static void a_cut_route_explains_only_the_past(void **state KV_UNUSED)
{
	cut_over();
	run(host_a, "status app --key /b", 0, "route app-back instead");
	run(host_a, "status app-back --key /b", 0, "/b: mirrored");
	run(host_a, FINISH, 0, "");
	kill_agent(host_a);
	run(host_a, "status app --key /b -c", 0, "copies nothing");
}

/* The swapped route leaves a second cut row of the same switch behind. */
static void a_swap_after_finish_can_be_undone(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	reload(host_a, HA "routes:\n- {name: app, source: 'fake://west:1/app', "
			  "target: 'fake://east:1/app'}\n");
	put(west, "/app/a", "2");
	AWAIT(has(east, "/app/a", "2"));
	pass_time(30 * SECONDS);

	reload(host_a, HA APP);
	put(east, "/app/b", "stray");
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/b", "1"));
	run(host_a, "cutover app --forget", 0, "is primary again");
	mirrors_from(host_a, "app", east);
}

/* Under its new name, the route has never run, and so has no ledger. */
static void a_route_without_ledger_explains_a_key(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "");
	reload(host_a, HA "routes:\n- {name: new, source: 'fake://east:1/app', "
			  "target: 'fake://west:1/app'}\n");
	pass_time(30 * SECONDS);
	run(host_a, "status new --key /a", 0,
	    "name the reverse route new-back");
	run(host_a, "status new --list quarantine", 0, "");
	run(host_a, "status new --list conflicts", 0, "");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_write_that_the_watch_has_missed_is_found),
	    STORY(stray_keys_are_no_sign_of_a_wiped_primary),
	    STORY(a_way_back_without_a_ledger_needs_a_key),
	    STORY(a_write_that_the_way_back_has_overwritten_is_found),
	    STORY(more_writes_than_the_queue_holds_are_all_found),
	    STORY(only_a_scan_that_begins_after_the_command_counts),
	    STORY(the_watch_resumes_after_an_outage),
	    STORY(an_old_store_that_cannot_be_listed_blocks),
	    STORY(a_key_that_cannot_be_read_blocks),
	    STORY(an_old_store_that_hangs_blocks),
	    STORY(a_state_file_that_cannot_be_read_blocks),
	    STORY(a_way_back_that_is_stopped_meanwhile_blocks),
	    STORY(a_switch_back_that_begins_meanwhile_blocks),
	    STORY(a_dead_primary_blocks),
	    STORY(a_primary_that_dies_during_the_scan_blocks),
	    STORY(a_held_way_back_blocks_unless_the_old_store_is_dead),
	    STORY(a_wipe_that_the_way_back_has_missed_blocks),
	    STORY(an_empty_primary_blocks_after_a_failover),
	    STORY(every_page_of_the_primary_counts),
	    STORY(an_agent_can_stop_while_it_counts),
	    STORY(a_missed_switch_back_blocks),
	    STORY(a_switch_back_that_cannot_be_read_still_wins),
	    STORY(a_dry_run_finishes_nothing),
	    STORY(no_route_is_finished_unless_all_can_be),
	    STORY(a_repeated_switch_back_names_the_primary),
	    STORY(an_unread_switch_is_not_denied),
	    STORY(a_limit_reaches_the_way_back),
	    STORY(a_cut_route_explains_only_the_past),
	    STORY(a_swap_after_finish_can_be_undone),
	    STORY(a_route_without_ledger_explains_a_key),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
