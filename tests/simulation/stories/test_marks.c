/* test_marks.c: the write of the primary mark is the switch, whatever becomes
 * of its answer, of the state file or of the lead. */
#include "story.h"

/* Returns when the cutover is about to write its mark. */
static struct process *cut_over_until_mark(void)
{
	struct process *cutover = start(host_a, "cutover app");

	await_point("cutover.switch");
	return cutover;
}

/* ---- a write without an answer ---- */

static void
a_mark_that_may_be_written_outlasts_an_outage(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_DONE);
	take_down(west);
	pass_time(30 * SECONDS);
	repair(west);
	ends(cutover, 0, "");
	mirrors_from(host_a, "app", west);
}

static void a_mark_that_may_be_written_outlasts_a_reload(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_DONE);
	reload(host_a, CFG);
	ends(cutover, 0,
	     "until route app is in the configuration again.\n"
	     "Start the applications on west:1\n");
	reload(host_a, APP);
	mirrors_from(host_a, "app", west);
}

static void a_leader_recognizes_its_mark_after_a_reload(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_DONE);
	reload(host_a, HA CFG);
	ends(cutover, 0, "Switched");
	reload(host_a, HA APP);
	mirrors_from(host_a, "app", west);
}

static void
a_removed_route_does_not_replace_a_newer_mark(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_NEVER);
	machine_cut_link(host_a, SITE_WEST, SITE_FOREVER);
	reload(host_a, "routes:\n- {name: cfg, source: 'fake://east:1/cfg', "
		       "target: 'fake://east:1/copy'}\n");
	run(host_b, "failover app --force", 0, "is now primary");
	machine_cut_link(host_a, SITE_WEST, 0);
	ends(cutover, 3, "keep the writers stopped");
	assert_int_equal(count_marks(west, "waiting"), 1);
}

static void a_cutover_that_succeeds_is_not_contested(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app --json", 0, "\"contested\":false");
}

static void a_leader_that_loses_the_route_writes_no_mark(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_NEVER);
	reload(host_a, HA CFG);
	ends(cutover, 3, "");
	assert_int_equal(count_marks(west, ""), 0);
}

static void
a_mark_that_may_be_written_outlasts_a_full_state_file(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	west->kind.caps.write_timeout_ms = 6 * SECONDS;
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_LATER);
	fill_state(host_a);
	ends(cutover, 0, "");
	repair_state(host_a);
	mirrors_from(host_a, "app", west);
}

static void
a_mark_that_is_surely_not_written_is_given_up(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	refuse(west, FAKE_WRITES, MARKS, KV_TIMED_OUT);
	ends(cutover, 3, "start the writers again");
	repair(west);
	mirrors_from(host_a, "app", east);
}

/* ---- a full state file ---- */

static void
no_mark_is_written_if_the_new_ledger_cannot_be_kept(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.verified");
	pass_time(1 * SECONDS);
	fill_state(host_a);
	ends(cutover, 3, "no space for state file");
	assert_int_equal(count_marks(west, ""), 0);
	repair_state(host_a);
	mirrors_from(host_a, "app", east);
}

static void a_written_mark_counts_without_its_cut_row(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	fill_state(host_a);
	ends(cutover, 0, "");
	kill_agent(host_a);
	repair_state(host_a);
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
}

/* ---- marks that are denied ---- */

static void switches_without_mark(enum fake_access denied, const char *warning)
{
	begin_mirror(APP);
	refuse(west, denied, MARKS, KV_DENIED);
	run(host_a, "cutover app --dry-run", 1, warning);
	run(host_a, "cutover app --accept-differences", 1, "--without-mark");
	mirrors_from(host_a, "app", east);
	run(host_a, "cutover app --without-mark", 0, warning);
	assert_int_equal(count_marks(west, ""), 0);
	kill_agent(host_a);
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
	run(host_a, "status", 0, warning);
	repair(west);
	AWAIT(count_marks(west, "running") == 1);
}

static void
the_cut_row_replaces_a_mark_that_may_not_be_written(void **state KV_UNUSED)
{
	switches_without_mark(FAKE_WRITES, "cannot be written");
}

static void
the_cut_row_replaces_a_mark_that_may_not_be_read(void **state KV_UNUSED)
{
	switches_without_mark(FAKE_READS, "cannot be read");
}

static void a_switch_back_needs_its_mark_too(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "wait app-back", 0, "");
	refuse(east, FAKE_WRITES, MARKS, KV_DENIED);
	run(host_a, "cutover app --back", 1,
	    "cannot be written at fake://east");
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --back --without-mark", 0, "");
	mirrors_from(host_a, "app", east);
}

static void
a_right_that_is_revoked_late_stops_the_switch(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	ends(cutover, 3, "--without-mark");
	mirrors_from(host_a, "app", east);
}

static void there_is_no_switch_without_mark_and_cut_row(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	cutover = start(host_a, "cutover app --without-mark");
	await_point("cutover.switch");
	fill_state(host_a);
	ends(cutover, 3, "no space for state file");
	repair_state(host_a);
	mirrors_from(host_a, "app", east);
}

static void a_failover_without_any_record_needs_an_agent(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(east);
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	run(host_b, "failover app", 1, "add `cut: yes`");
	machine_write_conf(host_b, APP_WITH("cut: yes"));
	start_agent(host_b);
	run(host_b, "failover app --force", 0, "only the state file knows");
}

static void the_state_file_records_it_without_an_agent(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	run(host_a, "failover app --force", 0, "from this state file alone");
	put(west, "/app/a", "primary");
	put(east, "/app/a", "stray");
	start_agent(host_a);
	pass_time(60 * SECONDS);
	assert_true(has(west, "/app/a", "primary"));
}

/* ---- --forget ---- */

static void forget_fails_if_the_mark_cannot_be_deleted(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	run(host_a, "cutover app --forget", 3, "");
	mirrors_from(host_a, "app", west);
}

/* Otherwise the old name's cut row would bring the mark back. */
static void forget_covers_the_cut_row_of_an_earlier_name(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	machine_write_conf(
	    host_a, "routes:\n- {name: renamed, source: 'fake://east:1/app', "
		    "target: 'fake://west:1/app'}\n");
	start_agent(host_a);
	pass_time(5 * SECONDS);
	run(host_a, "cutover renamed --forget", 0, "");
	pass_time(5 * SECONDS);
	kill_agent(host_a);
	machine_write_conf(host_a, APP);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
	assert_int_equal(count_marks(west, ""), 0);
}

/* ---- a switch that is made elsewhere ---- */

static void a_paused_route_follows_a_failover(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	pass_time(60 * SECONDS);
	run(host_b, "failover app --force", 0, "");
	pass_time(30 * SECONDS);
	assert_ptr_equal(primary_of(host_a, "app"), west);
}

static void a_pause_outlasts_a_cutover_elsewhere(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_b, "cutover app", 0, "");
	kill_agent(host_b);
	AWAIT(primary_of(host_a, "app") == west);
	put(west, "/app/a", "2");
	pass_time(30 * SECONDS);
	assert_true(has(east, "/app/a", "1"));
	run(host_a, "ctl resume app-back", 0, "");
	AWAIT(has(east, "/app/a", "2"));
	run(host_a, "wait app-back", 0, "");
	run(host_a, "cutover app --back", 0, "");
	mirrors_from(host_a, "app", east);
}

static void a_pause_outlasts_a_rejoin_elsewhere(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	run(host_b, "failover app --force", 0, "");
	AWAIT(primary_of(host_a, "app") == west);
	start_agent(host_b);
	run(host_b, "failover app --rejoin", 0, "");
	kill_agent(host_b);
	put(west, "/app/a", "2");
	pass_time(30 * SECONDS);
	assert_true(has(east, "/app/a", "1"));
	run(host_a, "ctl resume app-back", 0, "");
	AWAIT(has(east, "/app/a", "2"));
}

static void a_route_that_starts_paused_finds_the_mark(void **state KV_UNUSED)
{
	struct slice backup;

	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	backup = machine_copy_state(host_a);
	run(host_a, "failover app --force", 0, "");
	kill_agent(host_a);
	host_a->state = backup;
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_ptr_equal(primary_of(host_a, "app"), west);
}

static void
a_cutover_does_not_replace_the_mark_of_a_failover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	agent_on(host_a)->frozen_until_ms = story_now() + 5 * SECONDS;
	run(host_b, "failover app --force", 0, "");
	ends(cutover, 3, "keep the writers stopped");
	assert_int_equal(count_marks(west, "waiting"), 1);
}

static void
marks_that_cannot_be_read_are_not_taken_for_absent(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	put(east, "/app/stray", "1");
	refuse(west, FAKE_READS, MARKS, KV_TIMED_OUT);
	start_agent(host_b);
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/stray", NULL));
	repair(west);
	AWAIT(primary_of(host_b, "app") == west);
}

/* ---- with `ha` ---- */

static void
an_agent_that_has_lost_the_lead_writes_no_mark(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	start_agent(host_b);
	cutover = cut_over_until_mark();
	stall(west, FAKE_WRITES, MARKS);
	AWAIT(refusals(west) > 0);
	agent_on(host_a)->frozen_until_ms = story_now() + 20 * SECONDS;
	repair(west);
	mirrors_from(host_b, "app", east);
	ends(cutover, 1, "lost the lead");
	assert_int_equal(count_marks(west, ""), 0);
}

/* The first write lands after the next read, and the second one finds that the
 * lead is lost. */
static void
a_mark_that_landed_before_the_lead_was_lost_counts(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	west->kind.caps.write_timeout_ms = 6 * SECONDS;
	cutover = cut_over_until_mark();
	lose_mark_write(west, FATE_LATER);
	stall(west, FAKE_WRITES, MARKS);
	AWAIT(count_marks(west, "running") == 1);
	fake_lease_end(fake_lease_find(west, west->lock_lease));
	repair(west);
	ends(cutover, 0, "");
	mirrors_from(host_a, "app", west);
}

static void
a_cutover_needs_room_for_the_journal_at_the_old_store(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	refuse(east, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	run(host_a, "cutover app", 1, "keeps its journal below");
	mirrors_from(host_a, "app", east);
}

/* Returns when the cutover has asked the old store for the way back's lock. */
static struct process *cut_over_until_lock(void)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.sessions");
	return cutover;
}

static void
the_trial_of_the_lock_outlasts_a_short_outage(void **state KV_UNUSED)
{
	struct process *cutover = cut_over_until_lock();

	take_down(east);
	pass_time(5 * SECONDS);
	repair(east);
	ends(cutover, 0, "");
	mirrors_from(host_a, "app", west);
}

static void the_trial_of_the_lock_gives_up(void **state KV_UNUSED)
{
	struct process *cutover = cut_over_until_lock();

	take_down(east);
	ends(cutover, 3, "app-back needs a lock");
	repair(east);
	mirrors_from(host_a, "app", east);
}

static void the_trial_of_the_lock_can_be_canceled(void **state KV_UNUSED)
{
	struct process *cutover = cut_over_until_lock();

	take_down(east);
	run(host_a, "ctl cancel app", 0, "");
	ends(cutover, 1, "cancel");
}

static void an_aborted_trial_releases_its_lock(void **state KV_UNUSED)
{
	struct process *cutover = cut_over_until_lock();

	AWAIT(count_keys(east, "/ha/app-back", "") == 1);
	reload(host_a, HA CFG);
	ends(cutover, 1, "");
	assert_int_equal(count_keys(east, "/ha/app-back", ""), 0);
}

static void forget_with_ha_needs_the_target_too(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "");
	take_down(west);
	run(host_a, "cutover app --forget", 3, "both stores must answer");
	assert_int_equal(count_marks(east, ""), 0);
}

static void
a_cutover_that_loses_the_lead_to_a_failover_says_so(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	start_agent(host_b);
	cutover = start(host_a, "cutover app --quiet 30s");
	await_point("cutover.verified");
	run(host_b, "failover app --force", 0, "is now primary");
	ends(cutover, 3, "another command has switched the route");
}

static void forget_with_ha_needs_one_notice(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	run(host_a, "failover app --force", 0, "is now primary");
	refuse(east, FAKE_WRITES, "/.kvmirror/notices", KV_DENIED);
	refuse(west, FAKE_WRITES, "/.kvmirror/notices", KV_DENIED);
	run(host_a, "cutover app --forget", 1, "grant access");
	AWAIT(count_marks(west, "") == 1);
	assert_ptr_equal(primary_of(host_a, "app"), west);
	repair(west);
	run(host_a, "cutover app --forget", 0, "is primary again");
	AWAIT(primary_of(host_b, "app") == east);
	mirrors_from(host_b, "app", east);
	assert_int_equal(count_marks(east, "") + count_marks(west, ""), 0);
}

static void a_cancel_that_comes_too_late_fails(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = cut_over_until_mark();
	stall(west, FAKE_WRITES, MARKS);
	run(host_a, "ctl cancel app", 3, "too late");
	repair(west);
	ends(cutover, 0, "Switched");
}

static void
a_new_agent_reads_the_source_while_the_target_is_down(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	take_down(west);
	run(host_a, "failover app --back", 0, "");
	kill_agent(host_a);
	start_agent(host_b);
	pass_time(60 * SECONDS);
	run(host_b, "status", 0, "--rejoin");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_mark_that_may_be_written_outlasts_an_outage),
	    STORY(a_mark_that_may_be_written_outlasts_a_reload),
	    STORY(a_leader_recognizes_its_mark_after_a_reload),
	    STORY(a_removed_route_does_not_replace_a_newer_mark),
	    STORY(a_cutover_that_succeeds_is_not_contested),
	    STORY(a_leader_that_loses_the_route_writes_no_mark),
	    STORY(a_mark_that_may_be_written_outlasts_a_full_state_file),
	    STORY(a_mark_that_is_surely_not_written_is_given_up),
	    STORY(no_mark_is_written_if_the_new_ledger_cannot_be_kept),
	    STORY(a_written_mark_counts_without_its_cut_row),
	    STORY(the_cut_row_replaces_a_mark_that_may_not_be_written),
	    STORY(the_cut_row_replaces_a_mark_that_may_not_be_read),
	    STORY(a_switch_back_needs_its_mark_too),
	    STORY(a_right_that_is_revoked_late_stops_the_switch),
	    STORY(there_is_no_switch_without_mark_and_cut_row),
	    STORY(a_failover_without_any_record_needs_an_agent),
	    STORY(the_state_file_records_it_without_an_agent),
	    STORY(forget_fails_if_the_mark_cannot_be_deleted),
	    STORY(forget_covers_the_cut_row_of_an_earlier_name),
	    STORY(a_paused_route_follows_a_failover),
	    STORY(a_pause_outlasts_a_cutover_elsewhere),
	    STORY(a_pause_outlasts_a_rejoin_elsewhere),
	    STORY(a_route_that_starts_paused_finds_the_mark),
	    STORY(a_cutover_does_not_replace_the_mark_of_a_failover),
	    STORY(marks_that_cannot_be_read_are_not_taken_for_absent),
	    STORY(an_agent_that_has_lost_the_lead_writes_no_mark),
	    STORY(a_mark_that_landed_before_the_lead_was_lost_counts),
	    STORY(a_cutover_needs_room_for_the_journal_at_the_old_store),
	    STORY(the_trial_of_the_lock_outlasts_a_short_outage),
	    STORY(the_trial_of_the_lock_gives_up),
	    STORY(the_trial_of_the_lock_can_be_canceled),
	    STORY(an_aborted_trial_releases_its_lock),
	    STORY(forget_with_ha_needs_the_target_too),
	    STORY(a_cutover_that_loses_the_lead_to_a_failover_says_so),
	    STORY(forget_with_ha_needs_one_notice),
	    STORY(a_cancel_that_comes_too_late_fails),
	    STORY(a_new_agent_reads_the_source_while_the_target_is_down),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
