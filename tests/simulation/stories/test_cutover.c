/* test_cutover.c: a cutover switches only if the target has everything. */
#include "story.h"

/* The cutover has ended without a trace. */
static void expect_no_switch(void)
{
	repair(east);
	repair(west);
	repair_state(host_a);
	assert_int_equal(count_marks(west, ""), 0);
	mirrors_from(host_a, "app", east);
}

/* ---- the comparison ---- */

static void a_difference_after_1000_harmless_ones_blocks(void **state KV_UNUSED)
{
	put(east, "/app/z", "1");
	put_many(west, "/app/foreign", 1001);
	begin_mirror(APP);
	put(west, "/app/z", "damaged");
	run(host_a, "cutover app", 1, "1 key differs");
	expect_no_switch();
}

static void
a_missing_key_after_1000_harmless_ones_blocks(void **state KV_UNUSED)
{
	put(east, "/app/z", "1");
	put_many(west, "/app/foreign", 1001);
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	erase(east, "/app/z");
	run(host_a, "cutover app --back", 1, "1 key differs");
	assert_ptr_equal(primary_of(host_a, "app"), west);
}

static void
a_difference_that_arises_after_the_preview_blocks(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.freeze");
	put(west, "/app/b", "damaged");
	ends(cutover, 1, "1 key differs");
	expect_no_switch();
}

static void a_failed_comparison_does_not_count_as_passed(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.drain");
	refuse(west, FAKE_READS, "/app", KV_DENIED);
	ends(cutover, 3, "cannot compare source and target");
	expect_no_switch();
}

static void differences_that_cannot_be_judged_block(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.freeze");
	put(west, "/app/b", "damaged");
	damage_state(host_a, "quarantine");
	ends(cutover, 3, "state file");
	expect_no_switch();
}

static void a_source_that_cannot_be_listed_blocks(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(east, FAKE_READS, "/app", KV_TIMED_OUT);
	run(host_a, "cutover app", 3, "cannot read east:1");
	expect_no_switch();
}

static void
a_full_state_file_ends_the_cutover_before_writers_stop(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fill_state(host_a);
	run(host_a, "cutover app", 3, "no space for state file");
	expect_no_switch();
}

/* ---- routes that cannot be reversed ---- */

static void a_route_that_writes_to_the_source_blocks(void **state KV_UNUSED)
{
	begin_mirror(APP "- {name: feed, source: 'fake://east:1/cfg', "
			 "target: 'fake://east:1/app/cfg'}\n");
	run(host_a, "cutover app", 2, "route feed writes to the source");
	expect_no_switch();
}

static void a_read_only_source_blocks(void **state KV_UNUSED)
{
	east->kind.caps.read_only = true;
	begin_mirror(APP);
	run(host_a, "cutover app", 2, "is read-only");
	expect_no_switch();
}

static void the_way_back_has_no_way_back_of_its_own(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app-back", 2, "kvmirror cutover app --back");
	mirrors_from(host_a, "app", west);
}

/* ---- the test of the permission to write back ---- */

static void an_old_store_that_denies_writes_blocks(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(east, FAKE_WRITES, "/app", KV_DENIED);
	run(host_a, "cutover app", 1, "may not write to");
	expect_no_switch();
}

/* Only in a store like ZooKeeper can the test succeed. */
static void
keys_that_the_test_has_brought_back_are_reported(void **state KV_UNUSED)
{
	struct process *cutover;

	east->kind.caps.hierarchical = true;
	begin_mirror(APP);
	stall(east, FAKE_WRITES, "/app");
	cutover = start(host_a, "cutover app");
	AWAIT(refusals(east) > 0);
	erase(east, "/app/b");
	erase(east, "/app/c");
	repair(east);
	ends(cutover, 1, "repeat the delete");
	expect_no_switch();
}

/* ---- writers that have not stopped ---- */

static void a_write_after_the_comparison_is_copied_first(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.verified");
	pass_time(1 * SECONDS);
	stall(east, FAKE_WATCHES, "/app");
	put(east, "/app/b", "late");
	pass_time(10 * SECONDS);
	assert_int_equal(count_marks(west, ""), 0);
	repair(east);
	ends(cutover, 0, "");
	assert_true(has(west, "/app/b", "late"));
	mirrors_from(host_a, "app", west);
}

static void a_freeze_command_that_hangs_is_no_freeze(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app --freeze hang --timeout 10s", 1,
	    "has not finished");
	expect_no_switch();
}

static void a_freeze_command_that_is_killed_is_no_freeze(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app --freeze hang --timeout 1h");
	pass_time(5 * SECONDS);
	process_kill(cutover);
	pass_time(40 * SECONDS);
	expect_no_switch();
	run(host_a, "cutover app", 0, "");
}

/* ---- a route that cannot catch up ---- */

static void
deletes_that_are_held_after_the_first_step_block(void **state KV_UNUSED)
{
	struct process *cutover;

	infer_deletes(east);
	begin_mirror(APP_WITH("max_delete: 1"));
	cutover = start(host_a, "cutover app");
	await_point("cutover.freeze");
	erase(east, "/app/a");
	erase(east, "/app/b");
	ends(cutover, 1, "aborted: route app is HELD");
	assert_int_equal(count_marks(west, ""), 0);
}

/* The write would revive the key at the new primary. */
static void a_write_that_may_still_land_is_awaited(void **state KV_UNUSED)
{
	west->kind.caps.write_timeout_ms = 40 * SECONDS;
	begin_mirror(APP);
	west->fate = FATE_LATER;
	refuse(west, FAKE_WRITES, "/app/new", KV_UNKNOWN_OUTCOME);
	put(east, "/app/new", "1");
	AWAIT(refusals(west) > 0);
	repair(west);
	AWAIT(has(west, "/app/new", "1"));
	run(host_a, "cutover app --timeout 6s", 1, "may still change it");
	run(host_a, "cutover app", 0, "");
	erase(west, "/app/new");
	pass_time(40 * SECONDS);
	assert_true(has(west, "/app/new", NULL));
}

static void a_target_that_takes_no_writes_blocks(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover =
	    start(host_a, "cutover app --timeout 10s --accept-differences");
	await_point("cutover.freeze");
	stall(west, FAKE_WRITES, "/app");
	put(east, "/app/b", "late");
	ends(cutover, 1, "after 10s");
	expect_no_switch();
}

static void
a_route_that_lags_does_not_get_past_the_preview(void **state KV_UNUSED)
{
	begin_mirror(APP);
	stall(west, FAKE_WRITES, "/app");
	put(east, "/app/b", "late");
	run(host_a, "cutover app --dry-run", 1, "has not caught up");
	pass_time(10 * SECONDS);
	run(host_a, "cutover app", 1, "behind");
	expect_no_switch();
}

static void a_source_that_refuses_at_once_is_not_flooded(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.freeze");
	refuse(east, FAKE_READS, "/app", KV_NOT_REACHABLE);
	AWAIT(refusals(east) > 0);
	pass_time(2 * SECONDS);
	assert_in_range(refusals(east), 2, 40);
	repair(east);
	ends(cutover, 0, "");
}

static void a_pause_aborts_the_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.verified");
	run(host_a, "ctl pause app", 0, "");
	ends(cutover, 1, "was paused");
	run(host_a, "ctl resume app", 0, "");
	expect_no_switch();
}

static void
a_reload_that_changes_the_route_aborts_the_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.verified");
	reload(host_a, APP_WITH("delete: never"));
	ends(cutover, 1, "removed or changed");
	expect_no_switch();
}

/* ---- a key that a stray client has added to the old store ---- */

static void a_switch_back_copies_a_stray_key(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	put(east, "/app/stray", "1");
	run(host_a, "cutover app --back", 0, "");
	AWAIT(has(west, "/app/stray", "1"));
}

static void the_next_leader_copies_a_stray_key(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "");
	put(east, "/app/stray", "1");
	(void)start(host_a, "cutover app --back");
	await_point("cutover.marked");
	kill_agent(host_a);
	start_agent(host_b);
	AWAIT(has(west, "/app/stray", "1"));
}

static void the_test_of_rights_revives_no_key(void **state KV_UNUSED)
{
	struct process *dry_run;

	begin_mirror(APP);
	stall(east, FAKE_WRITES, "/app");
	dry_run = start(host_a, "cutover app --dry-run --json");
	AWAIT(refusals(east) > 0);
	erase(east, "/app/b");
	erase(east, "/app/c");
	repair(east);
	ends(dry_run, 0, "\"may_write\":true");
	assert_true(has(east, "/app/b", NULL));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(the_test_of_rights_revives_no_key),
	    STORY(a_difference_after_1000_harmless_ones_blocks),
	    STORY(a_missing_key_after_1000_harmless_ones_blocks),
	    STORY(a_difference_that_arises_after_the_preview_blocks),
	    STORY(a_failed_comparison_does_not_count_as_passed),
	    STORY(differences_that_cannot_be_judged_block),
	    STORY(a_source_that_cannot_be_listed_blocks),
	    STORY(a_full_state_file_ends_the_cutover_before_writers_stop),
	    STORY(a_route_that_writes_to_the_source_blocks),
	    STORY(a_read_only_source_blocks),
	    STORY(the_way_back_has_no_way_back_of_its_own),
	    STORY(an_old_store_that_denies_writes_blocks),
	    STORY(keys_that_the_test_has_brought_back_are_reported),
	    STORY(a_write_after_the_comparison_is_copied_first),
	    STORY(a_freeze_command_that_hangs_is_no_freeze),
	    STORY(a_freeze_command_that_is_killed_is_no_freeze),
	    STORY(deletes_that_are_held_after_the_first_step_block),
	    STORY(a_write_that_may_still_land_is_awaited),
	    STORY(a_target_that_takes_no_writes_blocks),
	    STORY(a_route_that_lags_does_not_get_past_the_preview),
	    STORY(a_source_that_refuses_at_once_is_not_flooded),
	    STORY(a_pause_aborts_the_cutover),
	    STORY(a_reload_that_changes_the_route_aborts_the_cutover),
	    STORY(a_switch_back_copies_a_stray_key),
	    STORY(the_next_leader_copies_a_stray_key),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
