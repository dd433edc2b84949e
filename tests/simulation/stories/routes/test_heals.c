/* test_heals.c: the rounds repair what the ledger proves, and ask about the
 * rest. test_loss.c has the losses at the target. */
#include <stdio.h>

#include "../story.h"

#define MINUTE (60 * SECONDS)

static void a_loss_among_1000_keys_lasts_two_minutes(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 1000);
	begin_mirror(APP_WITH("verify: {every: 24h}"));
	pass_time(10 * SECONDS);
	erase(west, "/app/k00500");
	pass_time(2 * MINUTE);
	assert_true(has(west, "/app/k00500", "1"));
	run(host_a, "status", 0, "repaired 1 key");
}

static void repairs_that_recur_are_counted(void **state KV_UNUSED)
{
	begin_mirror(APP);
	for (unsigned i = 0; i < 4; i++) {
		erase(west, "/app/b");
		pass_time(5 * MINUTE);
		assert_true(has(west, "/app/b", "1"));
	}
	run(host_a, "status --json", 0, "\"keys\":1,\"times\":4");
}

static void wait_includes_the_round_after_a_gap(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 1000);
	begin_mirror(APP);
	kill_agent(host_a);
	erase(west, "/app/k00500");
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/k00500", "1"));
}

static void a_paused_route_repairs_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	erase(west, "/app/b");
	pass_time(5 * MINUTE);
	assert_true(has(west, "/app/b", NULL));
	run(host_a, "ctl resume app", 0, "");
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/b", "1"));
}

/* The source's index is ahead again when the agent returns. */
static void a_restored_etcd_overtakes_the_position(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	put_many(east, "/other", 20);
	pass_time(2 * MINUTE);
	kill_agent(host_a);
	fake_restore(east, backup, false);
	put(east, "/app/missed", "1");
	put_many(east, "/other", 40);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/missed", "1"));
}

static void a_few_deletes_are_no_wipe(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 100);
	begin_mirror(APP_WITH("drift: keep"));
	erase(west, "/app/k00020");
	erase(west, "/app/k00030");
	erase(west, "/app/k00040");
	erase(west, "/app/k00050");
	pass_time(2 * MINUTE);
	assert_int_equal(count_keys(west, "/app/k", ""), 96);
}

static void a_standby_waits_for_the_leaders_round(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 100);
	begin_mirror(HA APP);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	erase(west, "/app/k00050");
	stall(west, FAKE_WRITES, "/app/k00050");
	fake_cut(east);
	pass_time(5 * SECONDS);
	run(host_b, "wait app --timeout 3s", 1, "still comparing");
	repair(west);
	run(host_b, "wait app", 0, "");
	assert_true(has(west, "/app/k00050", "1"));
}

/* ---- newer values at the target ---- */

static void edit_copy(const char *conf)
{
	begin_mirror(conf);
	put(west, "/app/b", "newer");
	pass_time(2 * MINUTE);
}

static void a_newer_value_outlasts_a_gap(void **state KV_UNUSED)
{
	edit_copy(APP);
	kill_agent(host_a);
	put_many(east, "/other", 3);
	fake_compact(east, east->index);
	start_agent(host_a);
	run(host_a, "wait app", 1, "keys differ");
	run(host_a, "status --json", 0, "\"target_is_newer\"");
	assert_true(has(west, "/app/b", "newer"));
}

/* So it looks after the source and the state file were restored together, if
 * the newest keys were in a queue. */
static void lose_newest_keys_and_edit(void)
{
	char key[32];

	put(east, "/app/z", "1");
	begin_mirror(APP);
	put_many(east, "/app/job", 20);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	for (unsigned i = 0; i < 20; i++) {
		(void)snprintf(key, sizeof key, "/app/job%05u", i);
		erase(west, key);
	}
	put(west, "/app/z", "newer");
}

static void starts_and_spares_edit(void)
{
	start_agent(host_a);
	run(host_a, "wait app", 1, "keys differ");
	assert_true(has(west, "/app/z", "newer"));
	assert_int_equal(count_keys(west, "/app/job", ""), 20);
}

static void missing_keys_do_not_disprove_it(void **state KV_UNUSED)
{
	lose_newest_keys_and_edit();
	starts_and_spares_edit();
}

static void nor_does_a_kill_during_their_repair(void **state KV_UNUSED)
{
	lose_newest_keys_and_edit();
	stall(west, FAKE_WRITES, "/app/job");
	start_agent(host_a);
	pass_time(5 * SECONDS);
	kill_agent(host_a);
	repair(west);
	starts_and_spares_edit();
}

static void a_refill_takes_only_newer_values(void **state KV_UNUSED)
{
	edit_copy(APP);
	put(west, "/app/theirs", "1");
	run(host_a, "refill app", 0, "");
	run(host_a, "wait app", 0, "");
	assert_true(has(east, "/app/b", "newer"));
	assert_true(has(east, "/app/theirs", NULL));
}

static void repair_saves_and_overwrites_it(void **state KV_UNUSED)
{
	edit_copy(APP_WITH("verify: {repair: yes}"));
	assert_true(has(west, "/app/b", "1"));
	assert_int_equal(count_keys(disk, "/b", "newer"), 1);
}

static void kept_drift_calls_nobody(void **state KV_UNUSED)
{
	edit_copy(APP_WITH("drift: keep"));
	run(host_a, "wait app", 0, "");
	run(host_a, "status --json", 0, "\"advice\":null");
	assert_true(has(west, "/app/b", "newer"));
}

/* ---- a lost ledger ---- */

static void lose_ledger(const char *conf)
{
	begin_mirror(APP);
	kill_agent(host_a);
	lose_state(host_a);
	erase(east, "/app/a");
	machine_write_conf(host_a, conf);
	start_agent(host_a);
}

static void a_lost_ledger_holds_only_deletes(void **state KV_UNUSED)
{
	lose_ledger(APP);
	run(host_a, "wait app", 1, "an earlier copy");
	kill_agent(host_a);
	start_agent(host_a);
	put(east, "/app/new", "1");
	erase(east, "/app/b");
	AWAIT(has(west, "/app/new", "1") && has(west, "/app/b", NULL));
	pass_time(5 * MINUTE);
	run(host_a, "wait app", 1, "an earlier copy");
	assert_true(has(west, "/app/a", "1"));
}

static void delete_all_answers_beforehand(void **state KV_UNUSED)
{
	lose_ledger(APP_WITH("delete: all"));
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", NULL));
}

static void delete_owned_answers_beforehand(void **state KV_UNUSED)
{
	lose_ledger(APP_WITH("delete: owned"));
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
}

static void a_few_common_names_are_no_copy(void **state KV_UNUSED)
{
	put(west, "/app/a", "1");
	put(west, "/app/theirs", "1");
	begin_mirror(APP);
	run(host_a, "wait app", 0, "");
}

/* A value that ends in ^ is leased, and the character before names the lease.
 */
static void a_renewed_lease_keeps_no_deleted_lock(void **state KV_UNUSED)
{
	east->kind.caps.leases = west->kind.caps.leases = true;
	west->kind.caps.named_leases = true;
	put(east, "/app/lock-a", "1^");
	put(east, "/app/lock-b", "1^");
	put(east, "/app/lock-c", "1^");
	put(east, "/app/token-a", "L^");
	put(east, "/app/token-b", "L^");
	begin_mirror(APP);
	kill_agent(host_a);
	lose_state(host_a);
	erase(east, "/app/lock-a");
	erase(east, "/app/lock-c");
	erase(east, "/app/token-a");
	start_agent(host_a);
	pass_time(2 * MINUTE);
	run(host_a, "wait app", 0, "");
	assert_int_equal(count_keys(west, "/app/lock-", ""), 1);
	assert_true(has(west, "/app/lock-b", "1^"));
	assert_true(has(west, "/app/token-a", "L^"));
}

/* The journal's checkpoint is from before the delete, and its tombstone has an
 * index that the restored source soon passes again. */
static void a_tombstone_hides_no_restored_key(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(HA APP);
	pass_time(MINUTE);
	backup = east->index;
	erase(east, "/app/a");
	AWAIT(has(west, "/app/a", NULL));
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore(east, backup, false);
	put(east, "/other/1", "1");
	put(east, "/other/2", "1");

	start_agent(host_a);
	pass_time(20 * SECONDS);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_loss_among_1000_keys_lasts_two_minutes),
	    STORY(repairs_that_recur_are_counted),
	    STORY(a_tombstone_hides_no_restored_key),
	    STORY(wait_includes_the_round_after_a_gap),
	    STORY(a_paused_route_repairs_nothing),
	    STORY(a_restored_etcd_overtakes_the_position),
	    STORY(a_few_deletes_are_no_wipe),
	    STORY(a_standby_waits_for_the_leaders_round),
	    STORY(a_newer_value_outlasts_a_gap),
	    STORY(missing_keys_do_not_disprove_it),
	    STORY(nor_does_a_kill_during_their_repair),
	    STORY(a_refill_takes_only_newer_values),
	    STORY(repair_saves_and_overwrites_it),
	    STORY(kept_drift_calls_nobody),
	    STORY(a_lost_ledger_holds_only_deletes),
	    STORY(delete_all_answers_beforehand),
	    STORY(delete_owned_answers_beforehand),
	    STORY(a_few_common_names_are_no_copy),
	    STORY(a_renewed_lease_keeps_no_deleted_lock),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
