/* test_moved_primary.c: after a switch, the primary is restored from a snapshot
 * at a new address. The way back treats it as it would at the old address. */
#include "store/base/log.h"
#include "story_team.h"

#define BETWEEN(east, west, rollback)                            \
	"routes:\n- {name: app, source: 'fake://" east "/app', " \
	"target: 'fake://" west "/app', rollback: " rollback "}\n"
#define OLD BETWEEN("east:1", "west:1", "hold")
#define NEW BETWEEN("east:1", "west:2", "hold")
#define KEPT "app-back: the source is a new store; the ledger is kept"
#define PATIENCE_MS (900 * SECONDS)

static void await_copy(void)
{
	run(host_a, "wait app-back", 0, "");
	pass_time(5 * SECONDS);
}

static void cut_over(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "cutover app", 0, "");
	await_copy();
}

static void restore_elsewhere(uint64_t snapshot)
{
	west->first_port = 2;
	fake_cut(west);
	fake_restore(west, snapshot, true);
}

/* The primary loses an update, a new key and a delete. */
static void restore_with_loss(uint64_t snapshot)
{
	put(west, "/app/a", "newer");
	put(west, "/app/new", "only");
	erase(west, "/app/b");
	await_copy();
	restore_elsewhere(snapshot);
}

static void reload_says(const char *conf, const char *text)
{
	machine_write_conf(host_a, conf);
	run(host_a, "ctl reload", 0, text);
}

static void expect_no_client_changes(struct machine *m)
{
	pass_time(30 * SECONDS);
	assert_false(says(m, "other clients"));
	run(m, "cutover app --finish", 0, "");
}

static void expect_doubt_and_refill(struct machine *m)
{
	await_text(m, "would overwrite 1 key and delete 1", PATIENCE_MS);
	run(m, "wait app-back --timeout 30s", 1, "");
	assert_true(has(east, "/app/a", "newer"));
	assert_true(has(east, "/app/b", NULL));

	run(m, "refill app-back", 0, "");
	assert_true(has(west, "/app/a", "newer"));
	assert_true(has(west, "/app/new", "only"));
	mirrors_from(m, "app", west);
	expect_no_client_changes(m);
}

/* ---- the snapshot has lost changes ---- */

static void it_waits_after_a_reload(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	reload_says(NEW, KEPT);
	expect_doubt_and_refill(host_a);
	assert_true(has(west, "/app/b", NULL));
}

static void it_waits_after_a_kill_at_any_time(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	for (uint64_t ms = 0; ms < 100; ms++) {
		kill_agent(host_a);
		start_with(host_a, NEW);
		pass_time(ms);
	}
	expect_doubt_and_refill(host_a);
}

static void it_waits_with_the_mark_of_the_failover(void **state KV_UNUSED)
{
	uint64_t snapshot;

	begin_mirror(OLD);
	run(host_a, "failover app --force", 0, "");
	snapshot = west->index;
	run(host_a, "failover app --rejoin", 0, "");
	restore_with_loss(snapshot);
	reload_says(NEW, KEPT);
	expect_doubt_and_refill(host_a);
}

static void it_waits_after_a_failed_read_of_the_mark(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	refuse(west, FAKE_READS, MARKS, KV_NOT_REACHABLE);
	reload_says(NEW, "not identified yet");
	repair(west);
	expect_doubt_and_refill(host_a);
}

static void it_waits_after_a_stop_during_that_read(void **state KV_UNUSED)
{
	uint64_t stopped_ms;

	cut_over(OLD);
	restore_with_loss(west->index);
	stop_agent(host_a);
	stall(west, FAKE_READS, MARKS);
	start_with(host_a, NEW);
	pass_time(1 * SECONDS);
	stopped_ms = story_now();
	stop_agent(host_a);
	assert_in_range(story_now() - stopped_ms, 0, 1 * SECONDS);
	repair(west);
	start_agent(host_a);
	expect_doubt_and_refill(host_a);
}

static void it_waits_if_both_stores_have_moved(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	reload_says(BETWEEN("east:2", "west:2", "hold"), KEPT);
	expect_doubt_and_refill(host_a);
}

static void it_waits_after_a_take_over(void **state KV_UNUSED)
{
	begin_with_standby(HA OLD, HA OLD);
	run(host_a, "cutover app", 0, "");
	restore_with_loss(west->index);
	reload(host_b, HA NEW);
	kill_agent(host_a);
	expect_doubt_and_refill(host_b);
}

static void it_waits_with_only_the_journal(void **state KV_UNUSED)
{
	cut_over(HA OLD);
	restore_with_loss(west->index);
	kill_agent(host_a);
	start_with(host_b, HA NEW);
	expect_doubt_and_refill(host_b);
}

static void rollback_follow_saves_what_it_replaces(void **state KV_UNUSED)
{
	cut_over(APP);
	restore_with_loss(west->index);
	reload_says(BETWEEN("east:1", "west:2", "follow"), KEPT);
	AWAIT(has(east, "/app/a", "1"));
	assert_int_equal(count_keys(disk, "/a", "newer"), 1);
	assert_true(has(east, "/app/new", "only") ||
		    count_keys(disk, "/new", "only") == 1);
}

/* ---- nothing is lost ---- */

static void a_complete_snapshot_is_followed(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_elsewhere(west->index);
	reload_says(NEW, KEPT);
	mirrors_from(host_a, "app", west);
}

static void its_own_copies_are_no_client_changes(void **state KV_UNUSED)
{
	cut_over(APP);
	put(west, "/app/a", "2");
	await_copy();
	restore_elsewhere(west->index);
	put(west, "/app/a", "3");
	reload(host_a, BETWEEN("east:1", "west:2", "follow"));
	AWAIT(has(east, "/app/a", "3"));
	expect_no_client_changes(host_a);
}

/* Like Consul, it cannot show its past, and no sampled key is unchanged. */
static void the_mark_identifies_a_busy_primary(void **state KV_UNUSED)
{
	west->kind.at = false;
	cut_over(OLD);
	kill_agent(host_a);
	put(west, "/app/a", "2");
	erase(west, "/app/b");
	put(west, "/app/c", "2");
	start_with(host_a, NEW);
	AWAIT(has(east, "/app/a", "2") && has(east, "/app/b", NULL));
	expect_no_client_changes(host_a);
}

/* ---- the snapshot is older than the switch ---- */

static void expect_no_way_back(uint64_t snapshot)
{
	run(host_a, "cutover app", 0, "");
	put(west, "/app/a", "newer");
	await_copy();
	restore_elsewhere(snapshot);
	reload(host_a, NEW);
	pass_time(60 * SECONDS);
	assert_true(has(east, "/app/a", "newer"));
	assert_true(says(host_a, "failover app --rejoin"));
}

static void a_snapshot_without_a_mark_is_not_copied(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	expect_no_way_back(west->index);
}

static void nor_is_one_that_has_switched_back(void **state KV_UNUSED)
{
	cut_over(OLD);
	run(host_a, "cutover app --back", 0, "");
	pass_time(30 * SECONDS);
	expect_no_way_back(west->index);
}

static void nor_is_one_from_a_rehearsal(void **state KV_UNUSED)
{
	uint64_t snapshot;

	begin_mirror(OLD);
	run(host_a, "failover app --force", 0, "");
	snapshot = west->index;
	run(host_a, "cutover app --forget", 0, "");
	run(host_a, "wait app", 0, "");
	expect_no_way_back(snapshot);
}

static void nor_is_one_from_an_earlier_cutover(void **state KV_UNUSED)
{
	uint64_t snapshot;

	cut_over(OLD);
	snapshot = west->index;
	run(host_a, "cutover app --back", 0, "");
	expect_no_way_back(snapshot);
}

/* ---- the ledger is gone when the mark is found ---- */

static void expect_stop_and_return(void)
{
	await_text(host_a, "has stopped the reverse route", PATIENCE_MS);
	assert_false(says(host_a, "--forget"));
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(west, "/app/a", "newer"));
	assert_true(has(west, "/app/b", NULL));
	mirrors_from(host_a, "app", east);
}

static void edit_and_then_restore(const char *before, const char *after)
{
	struct fake_moment snapshot;

	cut_over(before);
	snapshot = (struct fake_moment){west->era, west->index};
	restore_with_loss(0);
	reload(host_a, after);
	pass_time(60 * SECONDS);
	fake_restore_moment(west, snapshot, true);
}

static void it_stops_if_the_restore_comes_last(void **state KV_UNUSED)
{
	edit_and_then_restore(OLD, NEW);
	expect_stop_and_return();
}

static void it_does_so_with_ha(void **state KV_UNUSED)
{
	edit_and_then_restore(HA OLD, HA NEW);
	expect_stop_and_return();
}

static void rollback_follow_does_not_stop(void **state KV_UNUSED)
{
	edit_and_then_restore(APP, BETWEEN("east:1", "west:2", "follow"));
	mirrors_from(host_a, "app", west);
	assert_true(count_keys(disk, "/a", "newer") > 0);
}

static void it_stops_if_the_edit_is_taken_back(void **state KV_UNUSED)
{
	struct fake_moment snapshot;

	cut_over(OLD);
	snapshot = (struct fake_moment){west->era, west->index};
	restore_with_loss(0);
	reload(host_a, NEW);
	await_in_phase(host_a, "HELD", PATIENCE_MS);
	kill_agent(host_a);
	fake_restore_moment(west, snapshot, true);
	west->first_port = 1;
	start_with(host_a, OLD);
	expect_stop_and_return();
}

static void it_stops_if_the_rights_come_last(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	refuse(west, FAKE_READS, MARKS, KV_DENIED);
	reload(host_a, NEW);
	pass_time(60 * SECONDS);
	repair(west);
	expect_stop_and_return();
}

static void it_stops_if_escape_changes_too(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_with_loss(west->index);
	reload(host_a, BETWEEN("east:1", "west:2", "hold, escape: percent"));
	expect_stop_and_return();
}

/* ---- the primary is rebuilt empty ---- */

static void an_empty_primary_does_not_undo_the_switch(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_elsewhere(0);
	reload_says(NEW, "the reverse route has stopped");
	await_text(host_a, "is empty or outdated", PATIENCE_MS);
	run(host_a, "wait app --timeout 30s", 1, "");
	assert_int_equal(count_keys(west, "/app/", ""), 0);
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
}

/* The former switch must not stop a later one that was made elsewhere. */
static void a_later_cutover_is_followed(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_elsewhere(0);
	reload(host_a, NEW);
	pass_time(60 * SECONDS);
	stop_agent(host_a);
	start_with(host_b, NEW);
	run(host_b, "wait app", 0, "");
	run(host_b, "cutover app", 0, "");
	stop_agent(host_b);
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
}

static unsigned damage_reports, new_ledgers;

static void count_reports(void *ctx, const char *line, size_t n)
{
	damage_reports += memmem(line, n, "damaged", strlen("damaged")) != NULL;
	new_ledgers +=
	    memmem(line, n, "new ledger", strlen("new ledger")) != NULL;
	trace_log(ctx, line, n);
}

/* The check of the old store is repeated until the ledger is dropped. The
 * reverse route stays open while the marks are being read. */
static int prolong_check(struct fake_world *w KV_UNUSED,
			 enum fake_access access KV_UNUSED, struct slice key)
{
	if (slice_starts(key, slice_str(MARKS))) {
		return FAKE_STALLS;
	}
	return new_ledgers == 0 && slice_starts(key, slice_str("/app"))
		   ? KV_NOT_REACHABLE
		   : KV_OK;
}

static void a_dropped_ledger_is_no_damage(void **state KV_UNUSED)
{
	cut_over(OLD);
	restore_elsewhere(0);
	take_down(west);
	east->screen = prolong_check;
	reload(host_a, NEW);
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_reports, NULL);
	pass_time(1 * SECONDS);
	repair(west);
	AWAIT(new_ledgers > 0);
	pass_time(10 * SECONDS);
	repair(east);
	await_in_phase(host_a, "HELD", PATIENCE_MS);
	assert_int_equal(damage_reports, 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(it_waits_after_a_reload),
	    STORY(it_waits_after_a_kill_at_any_time),
	    STORY(it_waits_with_the_mark_of_the_failover),
	    STORY(it_waits_after_a_failed_read_of_the_mark),
	    STORY(it_waits_after_a_stop_during_that_read),
	    STORY(it_waits_if_both_stores_have_moved),
	    STORY(it_waits_after_a_take_over),
	    STORY(it_waits_with_only_the_journal),
	    STORY(rollback_follow_saves_what_it_replaces),
	    STORY(a_complete_snapshot_is_followed),
	    STORY(its_own_copies_are_no_client_changes),
	    STORY(the_mark_identifies_a_busy_primary),
	    STORY(a_snapshot_without_a_mark_is_not_copied),
	    STORY(nor_is_one_that_has_switched_back),
	    STORY(nor_is_one_from_a_rehearsal),
	    STORY(nor_is_one_from_an_earlier_cutover),
	    STORY(it_stops_if_the_restore_comes_last),
	    STORY(it_does_so_with_ha),
	    STORY(rollback_follow_does_not_stop),
	    STORY(it_stops_if_the_edit_is_taken_back),
	    STORY(it_stops_if_the_rights_come_last),
	    STORY(it_stops_if_escape_changes_too),
	    STORY(an_empty_primary_does_not_undo_the_switch),
	    STORY(a_later_cutover_is_followed),
	    STORY(a_dropped_ledger_is_no_damage),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
