/* test_moved_primary.c: after a switch, the primary is restored from a snapshot
 * at a new address. The way back treats it as it would at the old address. */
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

static void it_waits_after_a_rejoin(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	restore_with_loss(west->index);
	reload_says(NEW, KEPT);
	expect_doubt_and_refill(host_a);
}

static void it_waits_with_an_earlier_cutovers_mark(void **state KV_UNUSED)
{
	uint64_t snapshot;

	cut_over(OLD);
	snapshot = west->index;
	run(host_a, "cutover app --back", 0, "");
	run(host_a, "cutover app", 0, "");
	restore_with_loss(snapshot);
	reload_says(NEW, KEPT);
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

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(it_waits_after_a_reload),
	    STORY(it_waits_after_a_kill_at_any_time),
	    STORY(it_waits_after_a_rejoin),
	    STORY(it_waits_with_an_earlier_cutovers_mark),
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
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
