/* test_refill.c: `kvmirror refill`. */
#include <signal.h>

#include "story.h"

#define OTHER(name, source, target)                        \
	"- {name: " name ", source: 'fake://" source "', " \
	"target: 'fake://" target "', rollback: hold}\n"
#define PAIR APP OTHER("back", "west:1/app", "east:1/app")
#define LOCKED "holder^" /* see FAKE_LEASED */
#define NOTICE_MS (60 * SECONDS)

/* Since the backup, a was changed, b deleted, and d added. */
static uint64_t change_after_backup(struct fake_world *w)
{
	uint64_t backup = w->index;

	put(w, "/app/a", "newer");
	erase(w, "/app/b");
	put(w, "/app/d", "added");
	pass_time(10 * SECONDS);
	return backup;
}

static void go_back(struct fake_world *w, uint64_t backup)
{
	fake_restore(w, backup, backup == 0);
	pass_time(NOTICE_MS);
}

static void restore_source(const char *conf)
{
	begin_mirror(conf);
	go_back(east, change_after_backup(east));
}

static void expect_both(const char *key, const char *value)
{
	assert_true(has(east, key, value));
	assert_true(has(west, key, value));
}

static void expect_newest(void)
{
	pass_time(NOTICE_MS);
	expect_both("/app/a", "newer");
	expect_both("/app/b", NULL);
	expect_both("/app/c", "1");
	expect_both("/app/d", "added");
}

static void expect_doubt(void)
{
	pass_time(600 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_went_back\"");
	assert_true(has(west, "/app/a", "newer"));
	assert_true(has(west, "/app/b", NULL));
}

static void expect_refusal(const char *command, const char *text)
{
	uint64_t index = east->index + west->index;

	run(host_a, command, 1, text);
	assert_int_equal(east->index + west->index, index);
}

/* ---- a source that went back ---- */

static void a_restored_source_gets_the_newest_keys(void **state KV_UNUSED)
{
	restore_source(APP);
	put(east, "/app/new", "order");
	run(host_a, "refill app", 0,
	    "2 keys written, 1 deleted, 1 equal.\n"
	    "  Deleted again: 1 key (/b)\n"
	    "  Kept, only at the source: 1 key (/new)\n");
	run(host_a, "status app --json", 0, PHASE("FOLLOWING"));
	expect_newest();
	expect_both("/app/new", "order");
	assert_int_equal(count_keys(disk, "-refill-", "1"), 2);
	assert_int_equal(count_keys(east, ".kvmirror", ""), 0);
	run(host_a, "status app --json", 0, "\"level\":\"fine\"");
}

static void a_dry_run_changes_nothing(void **state KV_UNUSED)
{
	uint64_t index;

	restore_source(APP);
	index = east->index;
	run(host_a, "refill app --dry-run", 0,
	    "To delete again: 1 key (/b)\n    If you restored the source");
	assert_int_equal(east->index, index);
	assert_int_equal(count_keys(disk, "", ""), 0);
	expect_doubt();
}

static void delete_all_spares_what_is_not_mirrored(void **state KV_UNUSED)
{
	restore_source(APP_WITH("exclude: [/local]"));
	put(east, "/app/new", "order");
	put(east, "/app/local", "1");
	erase(west, "/app/c");
	run(host_a, "refill app --delete owned", 2, "expected all");
	run(host_a, "refill app --delete all", 0, "/c: changed at the target");
	expect_newest();
	expect_both("/app/new", NULL);
	assert_true(has(east, "/app/local", "1"));
	assert_int_equal(count_keys(disk, "/new", "order"), 1);
}

static void only_our_copies_come_back(void **state KV_UNUSED)
{
	restore_source(APP);
	put(west, "/app/foreign", "theirs");
	put(west, "/app/c", "edited");
	run(host_a, "refill app", 0, "(/c: changed at the target)");
	expect_newest();
	assert_true(has(east, "/app/foreign", NULL));
	assert_int_equal(count_keys(disk, "/c", "edited"), 1);
}

static void an_older_ledger_loses_no_key(void **state KV_UNUSED)
{
	struct process *p;

	begin_mirror(APP);
	pass_time(10 * SECONDS);
	kill_agent(host_a);
	start_agent(host_b);
	pass_time(10 * SECONDS);
	(void)change_after_backup(east);
	kill_agent(host_b);
	fake_restore(east, 0, true);
	start_agent(host_a);
	pass_time(NOTICE_MS);
	run(host_a, "refill app --dry-run", 0, "fail over instead");
	p = start(host_a, "refill app");
	ends(p, 1, "only at the target: 1 key (/d)");
	ends(p, 1, "does not know 3 changes");
	expect_doubt();
	put(east, "/app/a", "newer");
	run(host_a, "refill app", 0, "Deal with the warnings");
	expect_both("/app/a", "newer");
}

static void a_key_on_a_lease_is_not_touched(void **state KV_UNUSED)
{
	restore_source(APP);
	put(east, "/app/c", LOCKED);
	put(east, "/app/lock", LOCKED);
	run(host_a, "refill app --delete all", 0, "on a lease: 1 key (/c)");
	assert_true(has(east, "/app/c", LOCKED));
	assert_true(has(east, "/app/lock", LOCKED));
}

static void a_key_that_was_only_locked_is_not_revived(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP_WITH("leases: skip"));
	backup = change_after_backup(east);
	put(east, "/app/c", LOCKED);
	AWAIT(has(west, "/app/c", NULL));
	pass_time(10 * SECONDS);
	go_back(east, backup);
	run(host_a, "refill app", 0, "only at the source: 1 key (/c)");
	expect_newest();
}

static void keys_that_the_target_has_kept_stay_deleted(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("delete: never"));
	erase(east, "/app/c");
	go_back(east, change_after_backup(east));
	run(host_a, "refill app", 0, "2 keys written");
	assert_true(has(east, "/app/c", NULL));
}

static void a_quarantined_key_is_not_touched(void **state KV_UNUSED)
{
	static char large[3000];

	memset(large, 'x', sizeof large - 1);
	west->kind.caps.max_value = 2000;
	begin_mirror(APP);
	put(east, "/app/c", large);
	put(east, "/app/large", large);
	go_back(east, change_after_backup(east));
	run(host_a, "refill app --delete all", 0, "/large: quarantined");
	assert_true(has(east, "/app/c", large));
	assert_true(has(east, "/app/large", large));
}

static void an_unanswered_copy_comes_back(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put(east, "/app/last", "order");
	AWAIT(has(west, "/app/last", "order"));
	kill_agent(host_a);
	fake_restore(east, 0, true);
	start_agent(host_a);
	pass_time(NOTICE_MS);
	run(host_a, "refill app", 0, "4 keys written");
	expect_both("/app/last", "order");
}

static void forgotten_deletes_are_admitted(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = change_after_backup(east);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	go_back(east, backup);
	run(host_a, "refill app --dry-run", 0, "are unknown");
}

/* ---- while it runs ---- */

static void a_live_write_stays(void **state KV_UNUSED)
{
	struct process *p;

	restore_source(APP);
	stall(east, FAKE_WRITES, "/app/a");
	p = start(host_a, "refill app");
	AWAIT(refusals(east) > 0);
	put(east, "/app/a", "live");
	repair(east);
	ends(p, 0, "changed by a client meanwhile: 1 key (/a)");
	expect_both("/app/a", "live");
	expect_both("/app/d", "added");
	assert_int_equal(count_keys(disk, "/a", "newer"), 1);
}

static void the_doubt_lasts_until_its_end(void **state KV_UNUSED)
{
	struct process *p;

	restore_source(APP);
	stall(east, FAKE_WRITES, "/app/a");
	p = start(host_a, "refill app");
	AWAIT(refusals(east) > 0);
	put(east, "/app/a", "newer");
	put(east, "/app/d", "added");
	run(host_a, "ctl pause app", 0, "");
	run(host_a, "ctl resume app", 0, "");
	pass_time(3 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_went_back\"");
	repair(east);
	ends(p, 0, "in sync");
}

static void a_failed_delete_keeps_the_doubt(void **state KV_UNUSED)
{
	restore_source(APP);
	refuse(east, FAKE_WRITES, "/app/b", KV_DENIED);
	run(host_a, "refill app", 1, "incomplete");
	expect_doubt();
	repair(east);
	run(host_a, "refill app", 0, "");
	expect_newest();
}

static void a_dry_run_tests_the_right_to_write(void **state KV_UNUSED)
{
	restore_source(APP);
	refuse(east, FAKE_WRITES, "/app/", KV_DENIED);
	run(host_a, "refill app --dry-run", 1, "the dry run has failed");
}

static void nothing_is_replaced_unsaved(void **state KV_UNUSED)
{
	restore_source(APP);
	refuse(disk, FAKE_WRITES, "", KV_NO_SPACE);
	expect_refusal("refill app", "cannot save");
}

static void a_kill_keeps_the_doubt(void **state KV_UNUSED)
{
	struct process *p;

	restore_source(APP);
	p = start(host_a, "refill app");
	await_point("refill.written");
	kill_agent(host_a);
	ends(p, 3, "unknown");
	start_agent(host_a);
	expect_doubt();
	run(host_a, "refill app", 0, "2 keys written, 0 deleted");
	expect_newest();
}

static struct process *start_slow_refill(const char *conf)
{
	struct process *p;

	put_many(east, "/app/k", 100);
	begin_mirror(conf);
	(void)change_after_backup(east);
	go_back(east, 0);
	run(host_a, "ctl limit app --max-writes 2", 0, "");
	p = start(host_a, "refill app");
	pass_time(8 * SECONDS);
	return p;
}

static void ctrl_c_cancels_it(void **state KV_UNUSED)
{
	struct process *p = start_slow_refill(APP);

	run(host_a, "status app --json", 0, "\"command\":{\"name\":\"refill\"");
	run(host_a, "ctl release app --hold 1", 3, "is in progress");
	p->is_interrupted = true;
	ends(p, 1, "it was canceled");
	ends(p, 1, "Refilling: ");
	expect_doubt();
	run(host_a, "refill app", 0, "");
	assert_int_equal(count_keys(east, "/app/k", ""), 100);
}

static void the_agent_stops_during_it(void **state KV_UNUSED)
{
	(void)start_slow_refill(APP);
	process_signal(agent_on(host_a), SIGTERM);
	ends(agent_on(host_a), 0, "");
	assert_true(count_keys(east, "/app/k", "") < 100);
}

static void a_failover_ends_it(void **state KV_UNUSED)
{
	struct process *p = start_slow_refill(APP);

	run(host_a, "failover app", 0, "");
	ends(p, 1, "the route has switched");
}

static void a_standby_leaves_it_the_lead(void **state KV_UNUSED)
{
	struct process *p = start_slow_refill(HA APP);

	start_agent(host_b);
	run(host_b, "refill app", 1, "busy with the command 'refill'");
	ends(p, 0, "in sync");
}

static void a_second_wipe_makes_it_begin_again(void **state KV_UNUSED)
{
	struct process *p = start_slow_refill(APP);

	fake_restore(east, 0, true);
	ends(p, 0, "in sync");
	expect_newest();
}

static void its_release_covers_no_second_restore(void **state KV_UNUSED)
{
	uint64_t restored;

	restore_source(APP);
	restored = east->index;
	run(host_a, "ctl pause app", 0, "");
	run(host_a, "refill app", 0, "still paused");
	fake_restore(east, restored, false);
	run(host_a, "ctl resume app", 0, "");
	expect_doubt();
}

/* ---- held deletes ---- */

static void only_held_keys_are_created(void **state KV_UNUSED)
{
	begin_mirror(APP_THAT_FOLLOWS);
	go_back(east, 0);
	run(host_a, "ctl pause app", 0, "");
	put(east, "/app/a", "live");
	expect_refusal("refill app --delete all", "does not apply");
	run(host_a, "refill app", 0, "2 keys written");
	run(host_a, "ctl resume app", 0, "");
	run(host_a, "wait app", 0, "");
	expect_both("/app/a", "live");
	expect_both("/app/b", "1");
}

static void a_key_that_is_left_out_stays_held(void **state KV_UNUSED)
{
	begin_mirror(APP);
	go_back(east, 0);
	put(west, "/app/c", "edited");
	run(host_a, "refill app", 1, "still lacks keys");
	expect_both("/app/a", "1");
	assert_true(has(west, "/app/c", "edited"));
}

static void a_held_foreign_key_is_named(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH(
	    "rollback: follow, delete: all") "- {name: other, source: "
					     "'fake://east:1/other', "
					     "target: 'fake://west:1/app'}\n");
	put(west, "/app/foreign", "theirs");
	go_back(east, 0);
	run(host_a, "refill app --dry-run", 0, "/foreign: not copied");
	run(host_a, "refill app --dry-run", 0, "The route keeps waiting");
	run(host_a, "refill app", 1, "still lacks keys");
	expect_both("/app/a", "1");
}

/* ---- other kinds of routes ---- */

static void a_reverse_route_refills_the_primary(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	go_back(west, change_after_backup(west));
	expect_refusal("refill app", "name the reverse route app-back");
	run(host_a, "refill app-back", 0, "");
	expect_newest();
	mirrors_from(host_a, "app", west);
}

static void a_new_leader_knows_the_deletes(void **state KV_UNUSED)
{
	restore_source(HA APP);
	kill_agent(host_a);
	start_agent(host_b);
	run(host_b, "refill app", 0, "");
	expect_newest();
}

static void a_new_leader_waits_for_the_counters(void **state KV_UNUSED)
{
	east->kind.caps.hierarchical = true;
	restore_source(HA APP);
	(void)start(host_a, "refill app");
	await_point("refill.complete");
	kill_agent(host_a);
	start_agent(host_b);
	pass_time(600 * SECONDS);
	run(host_b, "status app", 0, "its refill has not finished");
	run(host_b, "refill app", 0, "0 keys written");
	expect_newest();
}

static void a_pair_keeps_the_changes_of_both_stores(void **state KV_UNUSED)
{
	uint64_t backup;

	put(east, "/app/e", "1");
	put(east, "/app/f", "1");
	put(east, "/app/g", "1");
	begin_mirror(PAIR);
	backup = change_after_backup(east);
	erase(west, "/app/e");
	pass_time(10 * SECONDS);
	go_back(east, backup);
	erase(west, "/app/f");
	put(west, "/app/g", "west");
	put(west, "/app/h", "west");
	pass_time(10 * SECONDS);
	run(host_a, "refill app", 0, "");
	expect_newest();
	expect_both("/app/e", NULL);
	expect_both("/app/f", NULL);
	expect_both("/app/g", "west");
	expect_both("/app/h", "west");
	run(host_a, "wait back", 0, "");
}

#define HUB(settings)                                              \
	APP_WITH(settings)                                         \
	"- {name: to-third, source: 'fake://east:1/app', "         \
	"target: 'fake://west:1/third', rollback: hold, " settings \
	"}\n" TO_HUB
#define TO_HUB                                    \
	OTHER("back", "west:1/app", "east:1/app") \
	OTHER("from-third", "west:1/third", "east:1/app")

static void a_hub_is_refilled_by_its_pairs(void **state KV_UNUSED)
{
	begin_mirror(HUB("prefer: source"));
	(void)change_after_backup(east);
	go_back(east, 0);
	run(host_a, "refill app", 1, "`prefer` its other store");
	reload(host_a, HUB("prefer: target"));
	pass_time(NOTICE_MS);
	expect_newest();
	assert_true(has(west, "/third/a", "newer"));
	run(host_a, "wait to-third", 0, "");
}

static void a_pair_keeps_a_key_that_was_recreated(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(PAIR);
	backup = change_after_backup(east);
	take_down(east);
	pass_time(10 * SECONDS);
	put(west, "/app/b", "again");
	fake_restore(east, backup, false);
	repair(east);
	pass_time(NOTICE_MS);
	run(host_a, "refill app", 0, "");
	pass_time(NOTICE_MS);
	expect_both("/app/b", "again");
}

static void other_routes_follow_or_are_named(void **state KV_UNUSED)
{
	begin_mirror(APP OTHER("dr", "east:1/app", "west:1/dr")
			 OTHER("cfg", "east:1/cfg", "west:1/cfg"));
	pass_time(NOTICE_MS);
	go_back(east, 0);
	pass_time(3600 * SECONDS);
	run(host_a, "refill app --json", 0, "\"waiting\":[\"cfg\"]");
}

static void a_heartbeat_does_not_hide_the_refill(void **state KV_UNUSED)
{
	struct process *p;

	restore_source(APP OTHER("dr", "east:1/app", "west:1/dr"));
	p = start(host_a, "refill app");
	await_point("refill.complete");
	put(east, "/app/c", "beat");
	ends(p, 0, "dr still waits");
	p = start(host_a, "status dr");
	ends(p, 0, "If you have already refilled");
	assert_null(strstr(p->output, "kvmirror refill"));
	run(host_a, "refill dr --dry-run", 0,
	    "has refilled these keys already");
}

static void the_middle_of_a_chain_is_refused(void **state KV_UNUSED)
{
	struct process *status;

	begin_mirror(APP OTHER("next", "west:1/app", "east:1/end"));
	run(host_a, "wait next", 0, "");
	run(host_a, "ctl pause app", 0, "");
	go_back(west, 0);
	expect_refusal("refill next", "route app writes to the source");
	status = start(host_a, "status next");
	ends(status, 0, "needs you");
	assert_null(strstr(status->output, "refill"));
}

static void other_reasons_are_refused(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	expect_refusal("refill app", "is not held");
	expect_refusal("refill app --dry-run", "prints the undelete command");
	run(host_a, "refill other", 2, "");
	backup = west->index;
	(void)change_after_backup(east);
	go_back(west, backup);
	run(host_a, "status app --json", 0, "target_went_back");
	expect_refusal("refill app", "is not held");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_restored_source_gets_the_newest_keys),
	    STORY(a_dry_run_changes_nothing),
	    STORY(delete_all_spares_what_is_not_mirrored),
	    STORY(only_our_copies_come_back),
	    STORY(an_older_ledger_loses_no_key),
	    STORY(a_key_on_a_lease_is_not_touched),
	    STORY(a_key_that_was_only_locked_is_not_revived),
	    STORY(keys_that_the_target_has_kept_stay_deleted),
	    STORY(a_quarantined_key_is_not_touched),
	    STORY(an_unanswered_copy_comes_back),
	    STORY(forgotten_deletes_are_admitted),
	    STORY(a_live_write_stays),
	    STORY(the_doubt_lasts_until_its_end),
	    STORY(a_failed_delete_keeps_the_doubt),
	    STORY(a_dry_run_tests_the_right_to_write),
	    STORY(nothing_is_replaced_unsaved),
	    STORY(a_kill_keeps_the_doubt),
	    STORY(ctrl_c_cancels_it),
	    STORY(the_agent_stops_during_it),
	    STORY(a_failover_ends_it),
	    STORY(a_standby_leaves_it_the_lead),
	    STORY(a_second_wipe_makes_it_begin_again),
	    STORY(its_release_covers_no_second_restore),
	    STORY(only_held_keys_are_created),
	    STORY(a_key_that_is_left_out_stays_held),
	    STORY(a_held_foreign_key_is_named),
	    STORY(a_reverse_route_refills_the_primary),
	    STORY(a_new_leader_knows_the_deletes),
	    STORY(a_new_leader_waits_for_the_counters),
	    STORY(a_pair_keeps_the_changes_of_both_stores),
	    STORY(a_hub_is_refilled_by_its_pairs),
	    STORY(a_pair_keeps_a_key_that_was_recreated),
	    STORY(other_routes_follow_or_are_named),
	    STORY(a_heartbeat_does_not_hide_the_refill),
	    STORY(the_middle_of_a_chain_is_refused),
	    STORY(other_reasons_are_refused),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
