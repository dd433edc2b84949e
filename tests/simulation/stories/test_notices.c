/* test_notices.c: the direction outlasts backups, clocks, damaged marks and
 * changed configurations, and the old direction stops at once. */
#include <stdio.h>

#include "story.h"

#define NOTICES "/.kvmirror/notices"
#define HOUR (3600 * SECONDS)

#define APP_BETWEEN(source, target) \
	"routes:\n- {name: app, source: '" source "', target: '" target "'}\n"
#define MOVED APP_BETWEEN("fake://east:2/app", "fake://west:1/app")
#define INNER                                                 \
	"- {name: inner, source: 'fake://east:1/app/inner', " \
	"target: 'fake://west:1/app/inner'}\n"

static struct fake_moment back_up(const struct fake_world *w)
{
	return (struct fake_moment){w->era, w->index};
}

static void restart_without_state(struct machine *m)
{
	kill_agent(m);
	lose_state(m);
	start_agent(m);
}

/* ---- notices ---- */

static void without_a_switch_the_stores_get_no_key(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app --forget --dry-run", 0, "");
	run(host_b, "failover app --dry-run", 0, "");
	mirrors_from(host_a, "app", east);
	assert_int_equal(count_keys(east, "/.kvmirror", ""), 0);
	assert_int_equal(count_keys(west, "/.kvmirror", ""), 0);
}

static void a_notice_outlasts_the_mark_and_the_cut_row(void **state KV_UNUSED)
{
	struct fake_moment before;

	begin_mirror(APP);
	before = back_up(west);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	fake_restore_moment(west, before, false);
	put(west, "/app/a", "2");
	start_agent(host_b);
	mirrors_from(host_b, "app", west);
	assert_true(has(west, "/app/a", "2"));
	assert_int_equal(count_marks(west, "running"), 1);
}

static void a_dead_store_gets_its_notice_when_it_returns(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(east);
	run(host_a, "failover app", 0, "");
	repair(east);
	AWAIT(count_keys(east, NOTICES, "waiting") == 1);
	run(host_a, "failover app --rejoin", 0, "");
	AWAIT(count_keys(east, NOTICES, "running") == 1);
	run(host_a, "cutover app --finish", 0, "");
	AWAIT(count_keys(east, NOTICES, "finished") == 1);
}

static void a_command_without_an_agent_writes_a_notice(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	run(host_b, "failover app --force", 0, "");
	assert_int_equal(count_keys(east, NOTICES, "waiting"), 1);
}

static void a_notice_that_is_denied_stops_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(east, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	pass_time(60 * SECONDS);
	assert_int_equal(refusals(east), 1);
	run(host_a, "cutover app --forget", 0,
	    "has refused to record the switch");
	mirrors_from(host_a, "app", east);
}

static void a_source_without_an_answer_may_have_a_notice(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	put(east, "/app/a", "2");
	refuse(east, FAKE_READS, NOTICES, KV_TIMED_OUT);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/a", "1"));
	refuse(east, FAKE_READS, NOTICES, KV_DENIED);
	AWAIT(has(west, "/app/a", "2"));
}

static void a_slow_clock_does_not_lose_a_failover(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	kill_agent(host_a);
	take_down(east);
	host_b->clock_ahead_ms = -(int64_t)HOUR;
	run(host_b, "failover app", 0, "");
	repair(east);
	start_agent(host_a);
	AWAIT(primary_of(host_a, "app") == west);
}

/* No notice helps here, so the agent must have recorded the source's mark. */
/* The failover reads neither of the two generations that they have added. */
static void a_slow_clock_outranks_a_rejoin_and_a_finish(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "");
	AWAIT(count_keys(east, NOTICES, "waiting") == 1);
	refuse(east, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "cutover app --finish", 0, "");
	kill_agent(host_a);
	take_down(west);
	host_b->clock_ahead_ms = -(int64_t)HOUR;
	run(host_b, "failover app --back --force", 0, "");
	repair(west);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_ptr_equal(primary_of(host_a, "app"), east);
}

/* The last failover reads neither the one before it nor its rejoin, and gets
 * the generation of that rejoin. */
static void a_failover_wins_a_tie_with_a_rejoin(void **state KV_UNUSED)
{
	/* All later generations are counted from that of this cutover. */
	host_a->clock_ahead_ms = (int64_t)HOUR;
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	host_a->clock_ahead_ms = 0;
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --back", 0, "");
	run(host_a, "cutover app", 0, "");
	refuse(west, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	kill_agent(host_a);
	take_down(east);
	run(host_b, "failover app", 0, "");
	put(west, "/app/a", "2");
	repair(east);
	repair(west);
	start_agent(host_a);
	AWAIT(primary_of(host_a, "app") == west);
	assert_true(has(east, "/app/a", "1"));
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(east, "/app/a", "2"));
	mirrors_from(host_a, "app", west);
}

static void an_outage_changes_no_direction(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(west, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	restart_without_state(host_a);
	mirrors_from(host_a, "app", east);
	pass_time(5 * SECONDS);
	take_down(east);
	pass_time(150 * SECONDS);
	assert_ptr_equal(primary_of(host_a, "app"), east);
}

/* ---- --forget ---- */

static void a_forgotten_mark_does_not_return(void **state KV_UNUSED)
{
	struct fake_moment rehearsal;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	rehearsal = back_up(west);
	run(host_a, "cutover app --forget", 0, "");
	assert_int_equal(count_marks(west, ""), 0);
	put(east, "/app/a", "production");
	kill_agent(host_a);
	fake_restore_moment(west, rehearsal, false);
	start_agent(host_b);
	mirrors_from(host_b, "app", east);
	AWAIT(has(west, "/app/a", "production"));
	AWAIT(count_keys(west, NOTICES, "forgotten") == 1);
	run(host_b, "wait app", 0, "");
	run(host_b, "cutover app", 0, "");
	mirrors_from(host_b, "app", west);
}

static void nor_does_it_at_another_address(void **state KV_UNUSED)
{
	struct fake_moment rehearsal;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	rehearsal = back_up(west);
	run(host_a, "cutover app --forget", 0, "");
	kill_agent(host_a);
	fake_restore_moment(west, rehearsal, true);
	machine_write_conf(
	    host_b, APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
	start_agent(host_b);
	mirrors_from(host_b, "app", east);
}

static void forget_undoes_no_switch_to_another_store(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(east, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	repair(east);
	put(west, "/app/a", "production");
	put(east, NOTICES "/other",
	    "{\"version\":1,\"prefix\":\"/app/\",\"generation\":1900000000000,"
	    "\"way_back\":\"forgotten\",\"undone_ms\":1,\"other\":{\"backend\":"
	    "\"fake\",\"prefix\":\"/app/\",\"servers\":[\"north:1\"]}}");
	start_agent(host_b);
	pass_time(30 * SECONDS);
	run(host_b, "status", 0, "failover app --rejoin");
	assert_true(has(west, "/app/a", "production"));
	assert_true(has(east, "/app/a", "1"));
}

static void forget_refuses_what_it_does_not_understand(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	put(west, NOTICES "/x", "{");
	run(host_a, "cutover app --forget", 1, "?prefix=/' " NOTICES "/x");
	assert_int_equal(count_marks(west, "running"), 1);
}

static void forget_ends_the_way_back_elsewhere(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_b, "cutover app --forget", 0, "");
	put(west, "/app/a", "stray");
	erase(west, "/app/b");
	mirrors_from(host_a, "app", east);
	assert_true(has(east, "/app/a", "1") && has(east, "/app/b", "1"));
	assert_int_equal(count_marks(west, ""), 0);
}

/* Fails over the tree /app/inner, which lies within that of the route app. */
static void fail_over_inner_tree(void)
{
	put(east, "/app/inner/a", "1");
	put(west, "/app/inner/a", "2");
	machine_write_conf(host_b, "routes:\n" INNER);
	run(host_b, "failover inner --force", 0, "");
}

static void forget_leaves_the_marks_of_other_routes(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	fail_over_inner_tree();
	run(host_a, "cutover app --forget", 0, "still writes nothing");
	assert_int_equal(count_marks(west, ""), 1);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "exclude its tree");
	assert_true(has(west, "/app/inner/a", "2"));
}

static void a_mark_of_an_excluded_tree_cuts_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("exclude: ['/inner/**']"));
	fail_over_inner_tree();
	pass_time(90 * SECONDS);
	mirrors_from(host_a, "app", east);
}

/* ---- what is not understood ---- */

static void a_damaged_mark_cuts_until_it_is_deleted(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put(west, MARKS "/x", "{\"version\":1,\"prefix\":");
	pass_time(5 * SECONDS);
	put(east, "/app/a", "2");
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/a", "1"));
	run(host_a, "status", 0,
	    "kvmirror store delete 'fake://west:1?prefix=/' " MARKS "/x");
	run(host_b, "failover app --force", 1, "kvmirror store delete");
	erase(west, MARKS "/x");
	AWAIT(has(west, "/app/a", "2"));
}

static void the_key_that_tests_a_right_is_no_mark(void **state KV_UNUSED)
{
	put(west, MARKS "/0000000000000000", "");
	begin_mirror(APP);
	mirrors_from(host_a, "app", east);
}

/* ---- a cut row belongs to two trees ---- */

static void a_replaced_old_store_waits_for_a_rejoin(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	put(west, "/app/a", "2");
	put(east, "/rebuilt/a", "1");
	reload(host_a,
	       APP_BETWEEN("fake://east:1/rebuilt", "fake://west:1/app"));
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "failover app --rejoin");
	assert_true(has(west, "/app/a", "2") && has(east, "/rebuilt/a", "1"));
	run(host_a, "failover app --rejoin", 0, "");
	put(west, "/app/b", "2");
	AWAIT(has(east, "/rebuilt/a", "2") && has(east, "/rebuilt/b", "2"));
}

static void a_route_with_other_stores_is_a_new_one(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	refuse(east, FAKE_WRITES, NOTICES, KV_DENIED);
	run(host_a, "cutover app --without-mark", 0, "");
	put(west, "/cfg/only", "1");
	reload(host_a, APP_BETWEEN("fake://east:1/cfg", "fake://west:1/cfg"));
	AWAIT(has(west, "/cfg/a", "1"));
	assert_true(has(east, "/cfg/only", NULL));
	/* The cut row still counts for its own trees. */
	kill_agent(host_a);
	machine_write_conf(host_a, APP);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "--rejoin");
	run(host_a, "failover app --rejoin", 0, "");
	mirrors_from(host_a, "app", west);
}

static void the_way_back_follows_a_primary_that_moves(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	put(east, "/app/stray", "1");
	reload(host_a, APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
	pass_time(5 * SECONDS);
	mirrors_from(host_a, "app", west);
	assert_true(has(west, "/app/stray", NULL));
}

/* Afterwards the target is empty, and has a new address. */
static void replace_primary(void)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	fake_restore_moment(west, (struct fake_moment){0}, true);
	machine_write_conf(
	    host_a, APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
}

static void a_primary_that_moves_without_its_mark_waits(void **state KV_UNUSED)
{
	replace_primary();
	put(west, "/app/a", "production");
	start_agent(host_a);
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "may be that store at a new address");
	run(host_a, "failover app --rejoin", 0, "");
	mirrors_from(host_a, "app", west);
	assert_true(has(east, "/app/a", "production"));
}

static void expect_no_write(struct machine *m)
{
	uint64_t keys = count_keys(west, "/app/", "");

	start_agent(m);
	pass_time(30 * SECONDS);
	run(m, "status", 0, "--rejoin");
	assert_int_equal(count_keys(west, "/app/", ""), keys);
}

static void so_does_one_that_only_lacks_keys(void **state KV_UNUSED)
{
	replace_primary();
	put(west, "/app/a", "1");
	expect_no_write(host_a);
}

static void rename_and_move(const char *source, const char *target)
{
	char conf[128];

	replace_primary();
	put(west, "/app/a", "production");
	fake_restore_moment(east, (struct fake_moment){0}, true);
	put(east, "/app/old", "1");
	(void)snprintf(conf, sizeof conf,
		       "routes:\n- {name: dr, source: 'fake://%s/app', "
		       "target: 'fake://%s/app'}\n",
		       source, target);
	machine_write_conf(host_a, conf);
	expect_no_write(host_a);
	run(host_a, "failover dr --rejoin", 0, "");
	assert_true(has(east, "/app/a", "production"));
}

static void so_does_a_renamed_route_with_a_moved_target(void **state KV_UNUSED)
{
	rename_and_move("east:1", "west:2");
}

static void so_does_a_renamed_route_with_a_moved_source(void **state KV_UNUSED)
{
	rename_and_move("east:2", "west:1");
}

static void so_does_a_leader_without_the_cut_row(void **state KV_UNUSED)
{
	replace_primary();
	put(west, "/app/a", "production");
	machine_write_conf(
	    host_a, HA APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
	machine_write_conf(
	    host_b, HA APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
	expect_no_write(host_a);
	kill_agent(host_a);
	expect_no_write(host_b);
	run(host_b, "failover app --rejoin", 0, "");
	mirrors_from(host_b, "app", west);
	assert_true(has(east, "/app/a", "production"));
}

static void a_second_forget_protects_like_the_first(void **state KV_UNUSED)
{
	struct fake_moment rehearsal;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	rehearsal = back_up(west);
	run(host_a, "cutover app --forget", 0, "");
	run(host_a, "cutover app --forget", 0, "");
	kill_agent(host_a);
	fake_restore_moment(west, rehearsal, true);
	machine_write_conf(
	    host_a, APP_BETWEEN("fake://east:1/app", "fake://west:2/app"));
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
}

static void an_empty_target_is_a_new_one(void **state KV_UNUSED)
{
	replace_primary();
	machine_write_conf(
	    host_a, "routes:\n- {name: app, source: 'fake://east:1/app', "
		    "target: 'fake://west:2/app', rollback: follow}\n");
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
	run(host_a, "failover app --back", 1, "primary already");
}

/* The old store has a new identity and address, and the cut row is lost. */
static void lose_sight_of_old_store(const char *conf)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	put(west, "/app/a", "2");
	fake_restore_moment(east, (struct fake_moment){0}, true);
	put(east, "/app/a", "1");
	machine_write_conf(host_b, conf);
}

static void rejoins_from_doubt(const char *conf)
{
	lose_sight_of_old_store(conf);
	start_agent(host_b);
	pass_time(20 * SECONDS);
	run(host_b, "failover app --rejoin --dry-run", 0, "");
	run(host_b, "status --json", 0, PHASE("HELD"));
	run(host_b, "failover app --rejoin", 0, "is now a mirror");
	mirrors_from(host_b, "app", west);
	assert_true(has(east, "/app/a", "2") && has(west, "/app/a", "2"));
	assert_int_equal(count_keys(disk, "/a", "1"), 1);
}

static void a_route_in_doubt_can_rejoin(void **state KV_UNUSED)
{
	rejoins_from_doubt(MOVED);
}

static void a_route_in_doubt_can_rejoin_with_ha(void **state KV_UNUSED)
{
	rejoins_from_doubt(HA MOVED);
}

static void a_route_in_doubt_can_fail_back(void **state KV_UNUSED)
{
	lose_sight_of_old_store(MOVED);
	erase(west, "/app/a");
	erase(west, "/app/b");
	erase(west, "/app/c");
	start_agent(host_b);
	pass_time(20 * SECONDS);
	run(host_b, "failover app --rejoin", 1, "failover app --back --force");
	run(host_b, "failover app --back --force", 0, "");
	run(host_b, "failover app --rejoin", 0, "");
	mirrors_from(host_b, "app", east);
}

static void forget_ends_a_doubt(const char *conf)
{
	lose_sight_of_old_store(conf);
	start_agent(host_b);
	pass_time(20 * SECONDS);
	run(host_b, "cutover app --forget", 0, "");
	mirrors_from(host_b, "app", east);
	assert_int_equal(count_keys(disk, "/a", "2"), 1);
}

static void forget_ends_a_doubt_without_ha(void **state KV_UNUSED)
{
	forget_ends_a_doubt(MOVED);
}

static void forget_ends_a_doubt_with_ha(void **state KV_UNUSED)
{
	forget_ends_a_doubt(HA MOVED);
}

/* The other agent has recognized the old store by its identity. */
static void a_mark_is_known_by_its_key(void **state KV_UNUSED)
{
	begin_mirror(APP);
	machine_write_conf(host_b, MOVED);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_a, "failover app --force", 0, "");
	kill_agent(host_a);
	pass_time(5 * SECONDS);
	run(host_b, "failover app --rejoin", 0, "");
	kill_agent(host_b);
	assert_int_equal(count_marks(west, ""), 1);
	assert_int_equal(count_marks(west, "east:2"), 1);
	fake_restore_moment(east, (struct fake_moment){0}, true);
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
}

static void a_cut_row_follows_the_members_of_a_cluster(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	reload(host_a,
	       APP_BETWEEN("fake://east:1,east:2/app", "fake://west:1/app"));
	mirrors_from(host_a, "app", west);
	reload(host_a, APP_BETWEEN("fake://east:2/app", "fake://west:1/app"));
	pass_time(5 * SECONDS);
	mirrors_from(host_a, "app", west);
}

/* ---- the old direction stops at once ---- */

static void clear_old_store(void)
{
	erase(east, "/app/a");
	put(east, "/app/b", "2");
}

static void assert_primary_is_untouched(void)
{
	AWAIT(primary_of(host_a, "app") == west);
	assert_true(has(west, "/app/a", "1") && has(west, "/app/b", "1"));
}

static void no_change_follows_a_failover_elsewhere(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_b, "failover app --force", 0, "");
	clear_old_store();
	assert_primary_is_untouched();
}

static void no_change_follows_while_the_poll_fails(void **state KV_UNUSED)
{
	struct process *failover;

	begin_mirror(APP);
	failover = start(host_b, "failover app --force");
	AWAIT(count_marks(west, "waiting") == 1);
	refuse(west, FAKE_READS, MARKS, KV_TIMED_OUT);
	ends(failover, 0, "");
	clear_old_store();
	pass_time(5 * SECONDS);
	repair(west);
	assert_primary_is_untouched();
}

static void no_change_follows_from_a_frozen_agent(void **state KV_UNUSED)
{
	begin_mirror(APP);
	agent_on(host_a)->frozen_until_ms = story_now() + 4 * SECONDS;
	run(host_b, "failover app --force", 0, "");
	clear_old_store();
	pass_time(5 * SECONDS);
	assert_primary_is_untouched();
}

static void no_change_follows_a_cutover_elsewhere(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	cutover = start(host_b, "cutover app");
	AWAIT(count_marks(west, "running") == 1);
	stall(west, FAKE_READS, MARKS);
	ends(cutover, 0, "");
	clear_old_store();
	pass_time(5 * SECONDS);
	repair(west);
	assert_primary_is_untouched();
}

/* Returns while the old agent's look at the marks is still fresh. */
static struct process *fail_over_until_mark(void)
{
	struct process *failover;

	begin_mirror(APP);
	pass_time(5 * SECONDS);
	failover = start(host_b, "failover app --force");
	AWAIT(count_marks(west, "waiting") == 1);
	return failover;
}

static void an_early_write_at_the_primary_is_safe(void **state KV_UNUSED)
{
	struct process *failover = fail_over_until_mark();

	put(west, "/app/a", "early");
	put(east, "/app/a", "late");
	ends(failover, 0, "");
	assert_true(has(west, "/app/a", "early"));
}

static void an_equal_early_write_is_not_adopted(void **state KV_UNUSED)
{
	struct process *failover = fail_over_until_mark();

	put(west, "/app/a", "early");
	put(east, "/app/a", "early");
	pass_time(100);
	put(east, "/app/a", "late");
	ends(failover, 0, "");
	assert_true(has(west, "/app/a", "early"));
}

/* Only a route's own check reads the notices, and not the poll. */
static void an_ordinary_change_needs_no_look(void **state KV_UNUSED)
{
	begin_mirror(APP);
	pass_time(5 * SECONDS);
	refuse(west, FAKE_READS, NOTICES, KV_OK);
	for (unsigned i = 0; i < 10; i++) {
		pass_time(3100);
		mirrors_from(host_a, "app", east);
	}
	assert_int_equal(refusals(west), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(without_a_switch_the_stores_get_no_key),
	    STORY(a_notice_outlasts_the_mark_and_the_cut_row),
	    STORY(a_dead_store_gets_its_notice_when_it_returns),
	    STORY(a_command_without_an_agent_writes_a_notice),
	    STORY(a_notice_that_is_denied_stops_nothing),
	    STORY(a_source_without_an_answer_may_have_a_notice),
	    STORY(a_slow_clock_does_not_lose_a_failover),
	    STORY(a_slow_clock_outranks_a_rejoin_and_a_finish),
	    STORY(a_failover_wins_a_tie_with_a_rejoin),
	    STORY(an_outage_changes_no_direction),
	    STORY(a_forgotten_mark_does_not_return),
	    STORY(nor_does_it_at_another_address),
	    STORY(forget_undoes_no_switch_to_another_store),
	    STORY(forget_refuses_what_it_does_not_understand),
	    STORY(forget_ends_the_way_back_elsewhere),
	    STORY(forget_leaves_the_marks_of_other_routes),
	    STORY(a_mark_of_an_excluded_tree_cuts_nothing),
	    STORY(a_damaged_mark_cuts_until_it_is_deleted),
	    STORY(the_key_that_tests_a_right_is_no_mark),
	    STORY(a_replaced_old_store_waits_for_a_rejoin),
	    STORY(a_route_with_other_stores_is_a_new_one),
	    STORY(the_way_back_follows_a_primary_that_moves),
	    STORY(a_primary_that_moves_without_its_mark_waits),
	    STORY(so_does_one_that_only_lacks_keys),
	    STORY(so_does_a_renamed_route_with_a_moved_target),
	    STORY(so_does_a_renamed_route_with_a_moved_source),
	    STORY(so_does_a_leader_without_the_cut_row),
	    STORY(a_second_forget_protects_like_the_first),
	    STORY(an_empty_target_is_a_new_one),
	    STORY(a_route_in_doubt_can_rejoin),
	    STORY(a_route_in_doubt_can_rejoin_with_ha),
	    STORY(a_route_in_doubt_can_fail_back),
	    STORY(forget_ends_a_doubt_without_ha),
	    STORY(forget_ends_a_doubt_with_ha),
	    STORY(a_mark_is_known_by_its_key),
	    STORY(a_cut_row_follows_the_members_of_a_cluster),
	    STORY(no_change_follows_a_failover_elsewhere),
	    STORY(no_change_follows_while_the_poll_fails),
	    STORY(no_change_follows_from_a_frozen_agent),
	    STORY(no_change_follows_a_cutover_elsewhere),
	    STORY(an_early_write_at_the_primary_is_safe),
	    STORY(an_equal_early_write_is_not_adopted),
	    STORY(an_ordinary_change_needs_no_look),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
