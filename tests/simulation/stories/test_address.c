/* test_address.c: a store is known by what it is, not by its address. */
#include <signal.h>

#include "story.h"

#include "state/orders.h"

#define BETWEEN(source, target, settings)                          \
	"routes:\n- {name: app, source: 'fake://" source "/app', " \
	"target: 'fake://" target "/app'" settings "}\n"
#define SOURCE_MOVED BETWEEN("east:2", "west:1", "")
#define TARGET_MOVED BETWEEN("east:1", "west:2", "")
#define BOTH_MOVED BETWEEN("east:2", "west:2", "")
#define FOLLOWING ", rollback: follow"
#define NOTHING ((struct fake_moment){0})

static void reload_says(const char *conf, const char *text)
{
	machine_write_conf(host_a, conf);
	run(host_a, "ctl reload", 0, text);
}

/* The store stops answering at its old address, and loses a key meanwhile. */
static void move(struct fake_world *moved, struct fake_world *primary)
{
	moved->first_port = 2;
	fake_cut(moved);
	erase(primary, "/app/b");
	pass_time(5 * SECONDS);
}

/* Only a route with its ledger deletes the key. */
static void expect_ledger(const struct fake_world *mirror)
{
	AWAIT(has(mirror, "/app/b", NULL));
}

static void expect_new_ledger(void)
{
	mirrors_from(host_a, "app", east);
	assert_true(has(west, "/app/b", "1"));
}

/* ---- the same store ---- */

static void a_source_keeps_its_ledger(void **state KV_UNUSED)
{
	begin_mirror(APP);
	move(east, east);
	reload_says(SOURCE_MOVED, "the source is the same store");
	expect_ledger(west);
}

static void a_target_keeps_its_ledger(void **state KV_UNUSED)
{
	begin_mirror(APP);
	move(west, east);
	reload_says(TARGET_MOVED, "the target is the same store");
	expect_ledger(west);
	assert_int_equal(count_keys(disk, "", ""), 0);
}

static void both_may_move_while_no_agent_runs(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	move(east, east);
	machine_write_conf(host_a, BOTH_MOVED);
	start_agent(host_a);
	expect_ledger(west);
}

static void
the_past_shows_a_store_whose_keys_all_changed(void **state KV_UNUSED)
{
	begin_mirror(APP);
	move(east, east);
	put(east, "/app/a", "2");
	put(east, "/app/c", "2");
	reload_says(SOURCE_MOVED, "the source is the same store");
	expect_ledger(west);
}

static void a_silent_address_costs_no_ledger(void **state KV_UNUSED)
{
	begin_mirror(APP);
	take_down(east);
	erase(east, "/app/b");
	reload_says(SOURCE_MOVED, "not identified yet");
	run(host_a, "status", 0, "The target has 3 keys");
	reload_says(APP, "the source is the same store");
	repair(east);
	expect_ledger(west);
}

static void held_deletes_stay_held(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP_WITH("max_delete: 0"));
	erase(east, "/app/b");
	pass_time(30 * SECONDS);
	reload_says(BETWEEN("east:2", "west:2", ", max_delete: 0"),
		    "the ledger is kept");
	pass_time(30 * SECONDS);
	run(host_a, "status --json", 0, PHASE("HELD"));
	assert_true(has(west, "/app/b", "1"));
}

static void a_move_is_no_rollback(void **state KV_UNUSED)
{
	begin_mirror(APP);
	move(east, east);
	reload(host_a, BETWEEN("east:2", "west:1", ", rollback: hold"));
	expect_ledger(west);
}

static void a_standby_may_have_another_address(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	pass_time(5 * SECONDS);
	kill_agent(host_a);
	erase(east, "/app/b");
	machine_write_conf(host_b, HA BOTH_MOVED);
	start_agent(host_b);
	expect_ledger(west);
}

#define PAIR(east)                                                          \
	"routes:\n"                                                         \
	"- {name: app, source: 'fake://" east                               \
	"/app', target: 'fake://west:1/app'}\n"                             \
	"- {name: back, source: 'fake://west:1/app', target: 'fake://" east \
	"/app'}\n"

static void a_pair_keeps_both_ledgers(void **state KV_UNUSED)
{
	begin_mirror(PAIR("east:1"));
	pass_time(5 * SECONDS);
	move(east, east);
	erase(west, "/app/c");
	reload_says(PAIR("east:2"), "back: the target is the same store");
	AWAIT(has(east, "/app/c", NULL) && has(west, "/app/b", NULL));
	pass_time(30 * SECONDS);
	assert_int_equal(count_keys(east, "/app/", ""), 1);
	assert_int_equal(count_keys(west, "/app/", ""), 1);
}

/* ---- another store ---- */

static void another_identity_is_a_new_store(void **state KV_UNUSED)
{
	begin_mirror(APP_THAT_FOLLOWS);
	move(east, east);
	fake_restore(east, east->index, true);
	reload_says(BETWEEN("east:2", "west:1", FOLLOWING),
		    "the source is a new store");
	expect_new_ledger();
}

/* It has the identity and the versions of the old one, but other values. */
static void a_store_that_was_set_up_alike_is_new(void **state KV_UNUSED)
{
	begin_mirror(APP_THAT_FOLLOWS);
	move(east, east);
	fake_restore_moment(east, NOTHING, false);
	put(east, "/app/a", "other");
	put(east, "/app/x", "other");
	put(east, "/app/c", "other");
	for (unsigned i = 0; i < 10; i++) {
		put(east, "/cfg/a", "other");
	}
	reload_says(BETWEEN("east:2", "west:1", FOLLOWING),
		    "the source is a new store");
	expect_new_ledger();
}

static void another_prefix_is_a_new_store(void **state KV_UNUSED)
{
	begin_mirror(APP);
	reload_says("routes:\n- {name: app, source: 'fake://east:1/app', "
		    "target: 'fake://west:1/other'}\n",
		    "the target is a new store");
}

/* ---- after a cutover ---- */

static void cut_over(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "cutover app", 0, "");
	pass_time(5 * SECONDS);
}

static void expect_way_back(void)
{
	expect_ledger(east);
	run(host_a, "wait app-back", 0, "");
	run(host_a, "cutover app --back", 0, "");
	mirrors_from(host_a, "app", east);
}

static void the_way_back_follows_a_moved_primary(void **state KV_UNUSED)
{
	cut_over(APP);
	move(west, west);
	reload_says(TARGET_MOVED, "app-back: the source is the same store");
	expect_way_back();
}

static void the_way_back_follows_a_moved_old_store(void **state KV_UNUSED)
{
	cut_over(APP);
	move(east, west);
	reload_says(SOURCE_MOVED, "app-back: the target is the same store");
	expect_way_back();
}

static void expect_in_cut_row(const char *address)
{
	struct state *st = agent_on(host_a)->held;
	struct arena arena = {0};
	struct state_cut *rows;
	size_t n;

	assert_int_equal(state_cuts_load(st, &arena, &rows, &n, NULL), KV_OK);
	assert_int_equal(n, 1);
	assert_non_null(strstr(rows[0].stores, address));
	arena_free(&arena);
}

static void restart_briefly(const char *conf)
{
	kill_agent(host_a);
	machine_write_conf(host_a, conf);
	start_agent(host_a);
	pass_time(3 * SECONDS);
}

/* The proof comes while the keeper is still reading the slow old store. Its
 * periodic round could record one of the two moves in time, but not both. */
static void a_proof_is_recorded_at_once(void **state KV_UNUSED)
{
	cut_over(APP);
	east->kind.latency = 200;
	restart_briefly(TARGET_MOVED);
	expect_in_cut_row("west:2");
	restart_briefly(APP);
	expect_in_cut_row("west:1");
}

static void it_does_so_with_ha(void **state KV_UNUSED)
{
	cut_over(HA APP);
	kill_agent(host_a);
	move(east, west);
	machine_write_conf(host_a, HA BOTH_MOVED);
	start_agent(host_a);
	expect_way_back();
}

static void a_new_old_store_waits_for_a_rejoin(void **state KV_UNUSED)
{
	cut_over(APP);
	move(east, west);
	fake_restore_moment(east, NOTHING, false);
	reload_says(SOURCE_MOVED, "app-back: the target is a new store");
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "failover app --rejoin");
	assert_int_equal(count_keys(east, "/app/", ""), 0);
}

/* It may rename the old store's keys, which only a rejoin previews. */
static void another_escape_waits_for_a_rejoin(void **state KV_UNUSED)
{
	cut_over(APP);
	reload_says(APP_WITH("escape: percent"),
		    "failover app --rejoin --dry-run");
	erase(west, "/app/b");
	restart_briefly(APP_WITH("escape: percent"));
	run(host_a, "status", 0, "escape has stopped the reverse route");
	run(host_a, "wait app", 3, "an edit has stopped its reverse route");
	run(host_a, "failover app --rejoin --dry-run", 0, "");
	assert_true(has(east, "/app/b", "1"));
	run(host_a, "failover app --rejoin", 0, "");
	expect_way_back();
}

static void another_tree_as_target_needs_no_rejoin(void **state KV_UNUSED)
{
	cut_over(APP);
	reload_says("routes:\n- {name: app, source: 'fake://east:1/app', "
		    "target: 'fake://west:1/other'}\n",
		    "app: warning: it starts a new ledger");
}

static void an_unproven_primary_gets_no_mark(void **state KV_UNUSED)
{
	cut_over(APP_THAT_FOLLOWS);
	run(host_a, "ctl pause app-back", 0, "");
	fake_restore_moment(west, NOTHING, true);
	kill_agent(host_a);
	machine_write_conf(host_a, BETWEEN("east:1", "west:2", FOLLOWING));
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_int_equal(count_marks(west, ""), 0);
	run(host_a, "ctl resume app-back", 0, "");
	mirrors_from(host_a, "app", east);
}

/* ---- a backup at a new address ---- */

/* Its index has caught up, and no key has a lower one than the ledger knows. */
static void move_to_backup(const char *before, const char *after)
{
	uint64_t backup;

	east->kind.at = false;
	begin_mirror(before);
	backup = east->index;
	put(east, "/app/new", "only");
	put(east, "/app/a", "newer");
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	fake_restore(east, backup, false);
	for (unsigned i = 0; i < 10; i++) {
		put(east, "/app/a", "other");
	}
	machine_write_conf(host_a, after);
	start_agent(host_a);
	pass_time(120 * SECONDS);
}

static void a_possible_backup_has_its_values_saved(void **state KV_UNUSED)
{
	move_to_backup(APP, SOURCE_MOVED);
	assert_true(has(west, "/app/new", NULL));
	assert_int_equal(count_keys(deleted, "/a", "newer"), 1);
}

static void a_possible_backup_causes_no_doubt(void **state KV_UNUSED)
{
	move_to_backup(APP, BETWEEN("east:2", "west:1", ", rollback: hold"));
	mirrors_from(host_a, "app", east);
	assert_int_equal(count_keys(deleted, "/a", "newer"), 1);
	assert_int_equal(count_keys(deleted, "/new", "only"), 1);
}

/* No key of the sample shows the restore. */
static void a_moved_source_is_compared_in_full(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	erase(east, "/app/a");
	AWAIT(has(west, "/app/a", NULL));
	pass_time(5 * SECONDS);
	kill_agent(host_a);
	fake_restore(east, backup, false);
	put(east, "/cfg/a", "the index catches up");
	machine_write_conf(host_a, SOURCE_MOVED);
	start_agent(host_a);
	AWAIT(has(west, "/app/a", "1"));
}

static void the_past_shows_that_it_is_none(void **state KV_UNUSED)
{
	begin_mirror(APP);
	move(east, east);
	erase(east, "/app/c");
	reload(host_a, BETWEEN("east:2", "west:1", ", rollback: hold"));
	expect_ledger(west);
}

/* Its backup has the mark of an earlier cutover. Only the old store's notice
 * has the failover, under the previous address. */
static void a_moved_primary_with_an_old_mark_rejoins(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	backup = west->index;
	take_down(east);
	run(host_a, "failover app --force", 0, "");
	repair(east);
	pass_time(120 * SECONDS);
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore(west, backup, false);
	machine_write_conf(host_a, TARGET_MOVED);
	start_agent(host_a);
	pass_time(60 * SECONDS);
	run(host_a, "failover app --rejoin", 0, "is now a mirror");
	mirrors_from(host_a, "app", west);
}

/* Only host_a knows of the last failover, whose primary is rebuilt elsewhere.
 */
static void a_rejoin_never_reverses_what_status_shows(void **state KV_UNUSED)
{
	static const char moved[] =
	    "routes:\n- {name: app, source: 'fake://east:1/app', "
	    "target: 'fake://west:2/app'}\n";

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "Switched");
	kill_agent(host_a);
	start_agent(host_b);
	pass_time(10 * SECONDS);
	run(host_b, "failover app --back --force", 0, "");
	kill_agent(host_b);
	run(host_a, "failover app --force", 0, "");
	fake_restore(west, 0, true);
	put(west, "/app/a", "default");
	machine_write_conf(host_a, moved);
	machine_write_conf(host_b, moved);
	start_agent(host_b);
	pass_time(60 * SECONDS);
	kill_agent(host_b);
	start_agent(host_a);
	pass_time(60 * SECONDS);
	assert_ptr_equal(primary_of(host_a, "app"), east);
	run(host_a, "failover app --rejoin", 1, "both stores have taken over");
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(west, "/app/a", "1"));
	mirrors_from(host_a, "app", east);
}

/* The second reload has to wait until the first has closed the route. The site
 * fails a process that exits with memory left. */
static void two_edits_in_quick_succession(void **state KV_UNUSED)
{
	struct process *agent;

	begin_mirror(APP);
	agent = agent_on(host_a);
	stall(west, FAKE_WRITES, "/app");
	put(east, "/app/a", "2");
	AWAIT(refusals(west) > 0);
	reload(host_a, APP_WITH("delete: never"));
	pass_time(100);
	reload(host_a, APP_AND_CFG);
	pass_time(100);
	repair(west);
	mirrors_from(host_a, "cfg", east);
	process_signal(agent, SIGTERM);
	ends(agent, 0, "");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_source_keeps_its_ledger),
	    STORY(a_rejoin_never_reverses_what_status_shows),
	    STORY(a_target_keeps_its_ledger),
	    STORY(both_may_move_while_no_agent_runs),
	    STORY(the_past_shows_a_store_whose_keys_all_changed),
	    STORY(a_silent_address_costs_no_ledger),
	    STORY(held_deletes_stay_held),
	    STORY(a_move_is_no_rollback),
	    STORY(a_standby_may_have_another_address),
	    STORY(a_pair_keeps_both_ledgers),
	    STORY(a_moved_primary_with_an_old_mark_rejoins),
	    STORY(another_identity_is_a_new_store),
	    STORY(a_store_that_was_set_up_alike_is_new),
	    STORY(another_prefix_is_a_new_store),
	    STORY(the_way_back_follows_a_moved_primary),
	    STORY(the_way_back_follows_a_moved_old_store),
	    STORY(a_proof_is_recorded_at_once),
	    STORY(it_does_so_with_ha),
	    STORY(a_new_old_store_waits_for_a_rejoin),
	    STORY(another_escape_waits_for_a_rejoin),
	    STORY(another_tree_as_target_needs_no_rejoin),
	    STORY(an_unproven_primary_gets_no_mark),
	    STORY(a_possible_backup_has_its_values_saved),
	    STORY(a_possible_backup_causes_no_doubt),
	    STORY(a_moved_source_is_compared_in_full),
	    STORY(the_past_shows_that_it_is_none),
	    STORY(two_edits_in_quick_succession),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
