/* test_failover.c: a failover needs little, and a rejoin overwrites nothing
 * that it has not saved. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "story.h"

/* The old store returns with a value of /app/b that was never copied. */
static void fail_over(const char *conf)
{
	begin_mirror(conf);
	take_down(east);
	put(east, "/app/b", "uncopied");
	run(host_a, "failover app", 0, "");
	repair(east);
}

static bool is_saved(const char *value)
{
	return count_keys(disk, "/b", value) == 1;
}

/* After a rejoin that has failed, the old store is as it was, and the next
 * attempt succeeds. */
static void expect_second_rejoin_to_save(const char *value)
{
	assert_true(has(east, "/app/b", value));
	repair(east);
	repair(west);
	repair(disk);
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(is_saved(value));
	assert_true(has(east, "/app/b", "1"));
	mirrors_from(host_a, "app", west);
}

/* ---- failover ---- */

static const char *too_large(void)
{
	static char value[2000];

	return memset(value, 'x', sizeof value - 1);
}

static void a_store_that_has_not_rejoined_needs_force(void **state KV_UNUSED)
{
	fail_over(APP);
	take_down(west);
	run(host_a, "failover app --back", 1, "has not rejoined");
	assert_int_equal(count_marks(east, ""), 0);
	run(host_a, "failover app --back --force", 0,
	    "nothing was being mirrored to it");
	assert_ptr_equal(primary_of(host_a, "app"), east);
}

static void
the_old_store_of_a_finished_cutover_needs_force(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	take_down(west);
	run(host_a, "failover app --back", 1, "is finished");
	run(host_a, "failover app --back --force --dry-run", 0,
	    "nothing was being mirrored to it");
	assert_int_equal(count_marks(east, ""), 0);
	run(host_a, "failover app --back --force", 0, "is now primary");
	put(east, "/app/b", "2");
	repair(west);
	run(host_a, "failover app --rejoin", 0, "is now a mirror");
	assert_true(has(west, "/app/b", "2"));
	mirrors_from(host_a, "app", east);
}

static void
a_full_state_file_does_not_prevent_a_failover(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(east);
	fill_state(host_a);
	run(host_a, "failover app", 0, "");
	assert_int_equal(count_marks(west, "waiting"), 1);
	assert_ptr_equal(primary_of(host_a, "app"), west);
}

static void a_failover_lists_the_deletes_that_were_held(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP_WITH("max_delete: 1"));
	erase(east, "/app/a");
	erase(east, "/app/b");
	pass_time(10 * SECONDS);
	run(host_a, "failover app --dry-run", 0, "/b");
	damage_state(host_a, "held");
	run(host_a, "failover app", 0, "");
	assert_true(has(west, "/app/b", "1"));
}

static void a_failover_lists_the_keys_that_are_missing_or_will_expire(
    void **state KV_UNUSED)
{
	west->kind.caps.max_value = 1000;
	put(east, "/app/leased", "1^"); /* see FAKE_LEASED */
	put(east, "/app/large", too_large());
	begin_mirror(APP_WITH("leases: keep"));
	take_down(east);
	run(host_a, "failover app --dry-run", 0, "/leased");
	run(host_a, "failover app --dry-run", 0, "/large");
}

/* ---- what the target really has ---- */

static void empty_west(void)
{
	erase(west, "/app/a");
	erase(west, "/app/b");
	erase(west, "/app/c");
}

/* Nothing repairs the target afterwards. */
static void lose_source(void)
{
	begin_mirror(APP);
	take_down(east);
}

static void a_target_that_lacks_most_keys_needs_force(void **state KV_UNUSED)
{
	lose_source();
	run(host_a, "failover app --dry-run -v", 0, "is complete up to");
	erase(west, "/app/a");
	run(host_a, "failover app --dry-run", 0,
	    "with 2 keys.\n  It is incomplete.\n  "
	    "copied to it, but missing: 1 key, such as /a\n");
	erase(west, "/app/b");
	run(host_a, "failover app --dry-run", 0, "failover app --force");
	run(host_a, "failover app", 1, "lacks 2 of the 3 keys");
	assert_int_equal(count_marks(west, ""), 0);
	run(host_a, "failover app --force", 0, "is incomplete");
}

static void an_empty_target_needs_force_without_a_ledger(void **state KV_UNUSED)
{
	lose_source();
	kill_agent(host_a);
	empty_west();
	run(host_b, "failover app", 1, "the target is empty");
	run(host_b, "failover app --force", 0, "primary, with 0 keys");
}

static void a_target_with_other_values_is_not_complete(void **state KV_UNUSED)
{
	lose_source();
	put(west, "/app/b", "older");
	run(host_a, "failover app", 0, "unknown how complete");
}

static void every_page_of_the_target_is_compared(void **state KV_UNUSED)
{
	put_many(east, "/app/many", 1200);
	lose_source();
	run(host_a, "failover app --dry-run -v", 0, "is complete up to");
	erase(west, "/app/many00600");
	erase(west, "/app/many01199");
	run(host_a, "failover app", 0,
	    "1,201 keys. Nothing is mirrored.\n  It is incomplete.\n  copied "
	    "to it, but missing: 2 "
	    "keys");
}

static void a_target_that_cannot_be_read_needs_force(void **state KV_UNUSED)
{
	lose_source();
	stall(west, FAKE_READS, "/app");
	run(host_a, "failover app", 1, "the target cannot be read");
	run(host_a, "failover app --force", 0, "unknown how complete");
}

static void a_target_that_refuses_writes_is_reported(void **state KV_UNUSED)
{
	lose_source();
	refuse(west, FAKE_WRITES, "/app", KV_DENIED);
	run(host_a, "failover app", 0, "it refuses kvmirror's writes");
}

/* ---- rejoin ---- */

static void a_dry_run_shows_what_a_rejoin_replaces(void **state KV_UNUSED)
{
	fail_over(APP);
	put(east, "/app/d", "uncopied");
	run(host_a, "failover app --rejoin --dry-run", 0,
	    "overwritten at east:1: 1 key, such as /b\n  "
	    "to be saved and deleted at east:1: 1 key, such as /d\n");
	assert_true(has(east, "/app/d", "uncopied"));
	assert_int_equal(count_keys(disk, "", ""), 0);
	expect_second_rejoin_to_save("uncopied");
}

static void a_rejoin_to_an_empty_primary_needs_force(void **state KV_UNUSED)
{
	fail_over(APP);
	empty_west();
	run(host_a, "failover app --rejoin --dry-run", 1,
	    "the primary is empty");
	run(host_a, "failover app --rejoin", 1, "failover app --back --force");
	assert_int_equal(count_keys(east, "/app/", ""), 3);
	run(host_a, "failover app --back --force --dry-run", 0,
	    "primary, with 3 keys");
	run(host_a, "failover app --rejoin --force", 0, "saved 3 keys");
	assert_int_equal(count_keys(east, "/app/", ""), 0);
}

static void a_rejoin_to_an_unrelated_primary_needs_force(void **state KV_UNUSED)
{
	fail_over(APP);
	empty_west();
	put(west, "/app/new", "1");
	put_many(east, "/app/old", 6);
	run(host_a, "failover app --rejoin --dry-run", 0, "9 keys");
	put(east, "/app/tenth", "1");
	run(host_a, "failover app --rejoin", 1,
	    "has none of the old store's keys");
	put(west, "/app/a", "2");
	run(host_a, "failover app --rejoin", 0, "saved 10 keys");
}

/* The simulated disk has no file that the command could find. */
static void
a_file_that_the_command_cannot_see_stops_the_rejoin(void **state KV_UNUSED)
{
	fail_over(APP);
	run(host_a, "failover app --rejoin --save /nonexistent/saved.db", 1,
	    "cannot see the file");
	assert_true(has(east, "/app/b", "uncopied"));
	run(host_a, "failover app --rejoin", 0, "is now a mirror");
}

static void a_rejoin_stops_if_nobody_looks_for_the_file(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	stall(disk, FAKE_WRITES, "");
	rejoin =
	    start(host_a, "failover app --rejoin --save /nonexistent/saved.db");
	AWAIT(refusals(disk) > 0);
	process_kill(rejoin);
	repair(disk);
	pass_time(60 * SECONDS);
	assert_true(has(east, "/app/b", "uncopied"));
	run(host_a, "failover app --rejoin", 0, "is now a mirror");
}

static void
a_write_after_the_saving_pass_is_not_overwritten(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	rejoin = start(host_a, "failover app --rejoin");
	await_point("rejoin.saved");
	put(east, "/app/b", "stray");
	ends(rejoin, 3, "cannot make the old store equal");
	expect_second_rejoin_to_save("stray");
	assert_true(is_saved("uncopied"));
}

static void a_failover_names_what_the_target_has_won(void **state KV_UNUSED)
{
	put(west, "/app/b", "theirs");
	begin_mirror(APP_WITH("conflict: target-wins"));
	run(host_a, "failover app --force", 0,
	    "so missing or out of date: 1 key, such as /b");
}

/* Each machine reads only one store, and both clocks are behind. */
static void a_failover_back_outranks_an_unseen_finish(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	refuse(east, FAKE_WRITES, "/.kvmirror/notices", KV_DENIED);
	run(host_a, "cutover app --finish", 0, "");
	kill_agent(host_a);
	take_down(west);
	host_b->clock_ahead_ms = -3600 * (int64_t)SECONDS;
	run(host_b, "failover app --back", 0, "");
	repair(west);
	start_agent(host_b);
	run(host_b, "failover app --rejoin", 0, "");
	mirrors_from(host_b, "app", east);
}

/* The saving pass has left out the values that both stores had. */
static void a_rejoin_stops_if_the_primary_goes_back(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	rejoin = start(host_a, "failover app --rejoin");
	await_point("rejoin.saved");
	fake_restore_moment(west, (struct fake_moment){0}, true);
	ends(rejoin, 3, "may have gone back");
	assert_true(has(east, "/app/a", "1"));
}

/* Heartbeats hide the restore, so the key that it has lost looks deleted. */
static void lose_key_during_rejoin(bool has_agent)
{
	struct fake_moment backup;
	struct process *rejoin;

	infer_deletes(west);
	begin_mirror(APP);
	backup = (struct fake_moment){west->era, west->index};
	put(east, "/app/new", "only copy");
	pass_time(SECONDS);
	put_many(east, "/app/beat", 20);
	pass_time(SECONDS);
	take_down(east);
	put(east, "/app/late", "uncopied");
	run(host_a, "failover app", 0, "");
	if (!has_agent) {
		kill_agent(host_a);
	}
	repair(east);
	rejoin = start(host_a, "failover app --rejoin");
	await_point("rejoin.saved");
	fake_restore_moment(west, backup, false);
	west->index += 1000; /* other trees are busy */
	put_many(west, "/app/beat", 20);
	ends(rejoin, 0, "saved 1 key");
	assert_true(has(east, "/app/new", NULL));
	assert_int_equal(count_keys(deleted, "/new", "only copy"), 1);
	assert_int_equal(count_keys(disk, "/late", "uncopied"), 1);
}

static void a_rejoin_saves_a_key_that_goes_missing(void **state KV_UNUSED)
{
	lose_key_during_rejoin(true);
}

static void a_rejoin_without_an_agent_saves_it_too(void **state KV_UNUSED)
{
	lose_key_during_rejoin(false);
}

static void
a_failed_saving_pass_does_not_count_as_passed(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	refuse(west, FAKE_READS, "/app", KV_DENIED);
	rejoin = start(host_a, "failover app --rejoin");
	ends(rejoin, 3, "cannot compare source and target");
	expect_second_rejoin_to_save("uncopied");
}

static void a_file_that_is_full_stops_the_rejoin(void **state KV_UNUSED)
{
	fail_over(APP);
	refuse(disk, FAKE_WRITES, "", KV_NO_SPACE);
	run(host_a, "failover app --rejoin", 3, "cannot save");
	expect_second_rejoin_to_save("uncopied");
}

static void a_file_that_cannot_be_read_stops_the_rejoin(void **state KV_UNUSED)
{
	fail_over(APP);
	refuse(disk, FAKE_READS, "", KV_BROKEN);
	run(host_a, "failover app --rejoin", 3, "cannot save");
	expect_second_rejoin_to_save("uncopied");
}

static void a_file_that_refuses_at_once_stops_the_rejoin(void **state KV_UNUSED)
{
	fail_over(APP);
	disk->faults.refused = 1000;
	run(host_a, "failover app --rejoin", 3, "cannot save");
	disk->faults.refused = 0;
	expect_second_rejoin_to_save("uncopied");
}

static void
nothing_is_overwritten_until_the_file_is_complete(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	stall(disk, FAKE_WRITES, "");
	rejoin = start(host_a, "failover app --rejoin");
	pass_time(10 * SECONDS);
	assert_true(has(east, "/app/b", "uncopied"));
	repair(disk);
	ends(rejoin, 0, "");
	assert_true(is_saved("uncopied"));
}

static void a_slow_file_gets_every_key_first(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	put_many(east, "/app/stray", 1100);
	stall(disk, FAKE_WRITES, "");
	rejoin = start(host_a, "failover app --rejoin");
	pass_time(10 * SECONDS);
	assert_int_equal(count_keys(east, "/app/stray", ""), 1100);
	repair(disk);
	ends(rejoin, 0, "");
	assert_int_equal(count_keys(disk, "/stray", ""), 1100);
	assert_int_equal(count_keys(east, "/app/stray", ""), 0);
}

static void the_store_of_a_route_is_no_place_to_save(void **state KV_UNUSED)
{
	fail_over(APP "- {name: backup, source: 'fake://west:1/cfg', "
		      "target: 'sqlite:/nonexistent/backup.db'}\n");
	run(host_a, "failover app --rejoin --save /nonexistent/backup.db", 3,
	    "is a store of route backup");
	expect_second_rejoin_to_save("uncopied");
}

/* This file is a real one, and only its time counts. */
static void
a_file_from_before_the_failover_is_no_place_to_save(void **state KV_UNUSED)
{
	const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
	FILE *file = tmpfile();
	char command[64];

	assert_non_null(file);
	assert_int_equal(write(fileno(file), "x", 1), 1);
	assert_int_equal(futimens(fileno(file), long_ago), 0);
	(void)snprintf(command, sizeof command,
		       "failover app --rejoin --save /dev/fd/%d", fileno(file));
	fail_over(APP);
	run(host_a, command, 3, "is older than the failover");
	(void)fclose(file);
	expect_second_rejoin_to_save("uncopied");
}

static void
an_old_store_that_denies_writes_does_not_rejoin(void **state KV_UNUSED)
{
	fail_over(APP);
	refuse(east, FAKE_WRITES, "/app", KV_DENIED);
	run(host_a, "failover app --rejoin", 1, "may not write to");
	expect_second_rejoin_to_save("uncopied");
}

static void a_route_that_is_removed_does_not_rejoin(void **state KV_UNUSED)
{
	struct process *rejoin;

	fail_over(APP);
	stall(disk, FAKE_WRITES, "");
	rejoin = start(host_a, "failover app --rejoin");
	AWAIT(refusals(disk) > 0);
	reload(host_a, CFG);
	pass_time(1 * SECONDS);
	repair(disk);
	ends(rejoin, 1, "was removed or changed");
	reload(host_a, APP);
	pass_time(1 * SECONDS);
	expect_second_rejoin_to_save("uncopied");
}

/* The agent's cut row says that west is primary. */
static void a_rejoin_follows_a_newer_failover(void **state KV_UNUSED)
{
	fail_over(APP);
	agent_on(host_a)->frozen_until_ms = story_now() + 5 * SECONDS;
	run(host_b, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(east, "/app/b", "uncopied"));
	mirrors_from(host_a, "app", east);
}

/* ---- what a command claims ---- */

static void
a_command_does_not_report_the_result_of_the_next_one(void **state KV_UNUSED)
{
	struct process *failover;

	begin_mirror(APP);
	take_down(east);
	failover = start(host_a, "failover app");
	await_point("cutover.switch");
	failover->frozen_until_ms = SITE_FOREVER;
	AWAIT(primary_of(host_a, "app") == west);
	pass_time(1 * SECONDS);
	run(host_a, "failover app --rejoin", 1, "does not answer yet");
	failover->frozen_until_ms = 0;
	ends(failover, 3, "the result is unknown");
}

static void
a_switch_whose_route_has_been_renamed_exits_with_3(void **state KV_UNUSED)
{
	struct process *failover;

	begin_mirror(APP);
	failover = start(host_a, "failover app --force");
	await_point("cutover.marked");
	kill_agent(host_a);
	machine_write_conf(host_a, CFG);
	start_agent(host_a);
	ends(failover, 3, "may still be running");
}

/* The saving pass leaves a journal with a checkpoint in the old store. */
static void
a_store_is_not_complete_after_an_interrupted_rejoin(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "failover app --force", 0, "is now primary");
	put(west, "/app/b", "new");
	(void)start(host_a, "failover app --rejoin");
	await_point("rejoin.saved");
	kill_agent(host_a);
	run(host_b, "failover app --back --force", 0, "unknown how complete");
}

/* ---- keys that only the old store has ---- */

/* The new way back cannot know that it has to delete /app/b. */
static void delete_while_the_state_is_lost(void)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	lose_state(host_a);
	erase(west, "/app/b");
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
	run(host_a, "wait app-back", 0, "");
}

#define REVIVES_B                                                          \
	"1 key that only east:1 has becomes live, even if it was deleted " \
	"at west:1: /b\n"

static void
a_cutover_back_names_the_keys_that_it_revives(void **state KV_UNUSED)
{
	delete_while_the_state_is_lost();
	run(host_a, "cutover app --back --dry-run", 0, REVIVES_B);
	run(host_a, "cutover app --back", 0, REVIVES_B "Stop the writers");
}

static void
a_failover_back_names_the_keys_that_it_revives(void **state KV_UNUSED)
{
	delete_while_the_state_is_lost();
	take_down(west);
	run(host_a, "failover app --back --dry-run", 0, REVIVES_B);
	kill_agent(host_a);
	run(host_b, "failover app --back", 0,
	    "it is unknown which keys only east:1 has");
}

static void
a_switch_back_of_equal_stores_revives_nothing(void **state KV_UNUSED)
{
	static const char none[] = "\"old_only\":{\"count\":0";

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	erase(west, "/app/b");
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --back --dry-run --json", 0, none);
	run(host_a, "failover app --back --dry-run --json", 0, none);
}

static void a_failover_names_the_keys_that_came_back(void **state KV_UNUSED)
{
	static const char revives[] =
	    "1 key that only west:1 has becomes live, even if it was deleted "
	    "at east:1: /b\n";

	begin_mirror(APP);
	erase(east, "/app/b");
	run(host_a, "wait app", 0, "");
	take_down(east);
	run(host_a, "failover app --dry-run --json", 0,
	    "\"old_only\":{\"count\":0");
	put(west, "/app/b", "1");
	run(host_a, "failover --all --dry-run", 0, revives);
	run(host_a, "failover app", 0, revives);
}

static void a_failover_names_the_copies_that_were_kept(void **state KV_UNUSED)
{
	west->kind.caps.max_value = 1000;
	begin_mirror(APP_WITH("delete: never"));
	erase(east, "/app/b");
	put(east, "/app/c", too_large()); /* outdated, but not deleted */
	pass_time(10 * SECONDS);
	take_down(east);
	run(host_a, "failover app", 0,
	    "becomes live, even if it was deleted at east:1: /b\n");
}

/* ---- wait ---- */

static void the_dead_target_of_a_quiet_source_lags(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(west);
	pass_time(180 * SECONDS);
	run(host_a, "wait app --lag 60s --timeout 1s", 1, "behind");
	repair(west);
	run(host_a, "wait app --lag 5s --timeout 2m", 0, "");
}

static void wait_notices_a_target_that_was_wiped(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fake_restore_moment(west, (struct fake_moment){0}, true);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
}

static void
a_failover_back_names_the_keys_that_were_never_copied(void **state KV_UNUSED)
{
	put(west, "/app/foreign", "1");
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	take_down(west);
	run(host_a, "failover app --back", 0,
	    "so missing or out of date: 1 key, such as /foreign");
}

static void a_failover_to_the_primary_says_so(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(west);
	run(host_a, "failover app --back", 0, "to have been primary already");
}

static void a_limit_slows_the_rejoin(void **state KV_UNUSED)
{
	uint64_t began_ms;

	fail_over(APP);
	put_many(west, "/app/new", 100);
	run(host_a, "ctl limit app --max-writes 5", 0, "");
	began_ms = story_now();
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(story_now() - began_ms > 15 * SECONDS);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_store_that_has_not_rejoined_needs_force),
	    STORY(the_old_store_of_a_finished_cutover_needs_force),
	    STORY(a_full_state_file_does_not_prevent_a_failover),
	    STORY(a_failover_lists_the_deletes_that_were_held),
	    STORY(a_failover_lists_the_keys_that_are_missing_or_will_expire),
	    STORY(a_target_that_lacks_most_keys_needs_force),
	    STORY(an_empty_target_needs_force_without_a_ledger),
	    STORY(a_target_with_other_values_is_not_complete),
	    STORY(every_page_of_the_target_is_compared),
	    STORY(a_target_that_cannot_be_read_needs_force),
	    STORY(a_target_that_refuses_writes_is_reported),
	    STORY(a_dry_run_shows_what_a_rejoin_replaces),
	    STORY(a_rejoin_to_an_empty_primary_needs_force),
	    STORY(a_rejoin_to_an_unrelated_primary_needs_force),
	    STORY(a_file_that_the_command_cannot_see_stops_the_rejoin),
	    STORY(a_rejoin_stops_if_nobody_looks_for_the_file),
	    STORY(a_write_after_the_saving_pass_is_not_overwritten),
	    STORY(a_failover_names_what_the_target_has_won),
	    STORY(a_failover_back_outranks_an_unseen_finish),
	    STORY(a_rejoin_stops_if_the_primary_goes_back),
	    STORY(a_rejoin_saves_a_key_that_goes_missing),
	    STORY(a_rejoin_without_an_agent_saves_it_too),
	    STORY(a_failed_saving_pass_does_not_count_as_passed),
	    STORY(a_file_that_is_full_stops_the_rejoin),
	    STORY(a_file_that_cannot_be_read_stops_the_rejoin),
	    STORY(a_file_that_refuses_at_once_stops_the_rejoin),
	    STORY(nothing_is_overwritten_until_the_file_is_complete),
	    STORY(a_slow_file_gets_every_key_first),
	    STORY(the_store_of_a_route_is_no_place_to_save),
	    STORY(a_file_from_before_the_failover_is_no_place_to_save),
	    STORY(an_old_store_that_denies_writes_does_not_rejoin),
	    STORY(a_route_that_is_removed_does_not_rejoin),
	    STORY(a_rejoin_follows_a_newer_failover),
	    STORY(a_command_does_not_report_the_result_of_the_next_one),
	    STORY(a_switch_whose_route_has_been_renamed_exits_with_3),
	    STORY(a_store_is_not_complete_after_an_interrupted_rejoin),
	    STORY(a_cutover_back_names_the_keys_that_it_revives),
	    STORY(a_failover_back_names_the_keys_that_it_revives),
	    STORY(a_switch_back_of_equal_stores_revives_nothing),
	    STORY(a_failover_names_the_keys_that_came_back),
	    STORY(a_failover_names_the_copies_that_were_kept),
	    STORY(the_dead_target_of_a_quiet_source_lags),
	    STORY(wait_notices_a_target_that_was_wiped),
	    STORY(a_failover_back_names_the_keys_that_were_never_copied),
	    STORY(a_failover_to_the_primary_says_so),
	    STORY(a_limit_slows_the_rejoin),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
