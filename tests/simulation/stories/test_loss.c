/* test_loss.c: a target that has lost data is compared in full within a minute,
 * and `wait` does not succeed before that. Unless a story says otherwise, the
 * target keeps its identity and its connections, and its index goes on. */
#include <stdio.h>

#include "agent/report/json.h"
#include "story.h"

#define MINUTE (60 * SECONDS)
#define WAIT "wait app --timeout 5s"

static bool is_mirrored(const char *value)
{
	return count_keys(west, "/app/", value) ==
	       count_keys(east, "/app/", value);
}

static uint64_t reconciles(void)
{
	struct process *p = start(host_a, "status --json");
	json_t *status, *route;
	uint64_t n;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	route = json_array_get(json_object_get(status, "routes"), 0);
	n = json_number_of(json_object_get(route, "counters"), "reconciles");
	json_decref(status);
	return n;
}

/* Each key is copied in a write of its own. */
static void copy(const char *key, const char *value)
{
	put(east, key, value);
	AWAIT(has(west, key, value));
}

static void copy_many(const char *prefix, unsigned n, const char *value)
{
	char key[32];

	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "%s%03u", prefix, i);
		copy(key, value);
	}
}

/* A mirror of 23 keys that was found intact. Returns the target's index. */
static uint64_t begin_checked(const char *conf)
{
	begin_mirror(conf);
	copy_many("/app/k", 20, "1");
	pass_time(2 * MINUTE);
	assert_int_equal(reconciles(), 1);
	return west->index;
}

static void delete_below(const char *prefix)
{
	fake_begin(west);
	for (size_t i = 0; i < west->n_keys; i++) {
		if (slice_starts(west->keys[i]->key, slice_str(prefix))) {
			fake_delete(west, west->keys[i]->key, FAKE_FOREIGN);
		}
	}
	fake_end(west);
}

/* ---- restores ---- */

static void heartbeats_do_not_hide_a_loss(void **state KV_UNUSED)
{
	(void)begin_checked(APP);
	run(host_a, WAIT, 0, "");
	delete_below("/app/");
	fake_begin(east);
	for (unsigned i = 10; i < 20; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/k%03u", i);
		fake_put(east, slice_str(key), slice_str("2"), FAKE_OWNER);
	}
	fake_end(east);
	pass_time(3 * SECONDS);
	assert_true(is_mirrored(""));
}

/* They rewrite every key that the quick check reads. */
static void nor_do_heartbeats_at_both_ends(void **state KV_UNUSED)
{
	put_many(east, "/app/m", 100);
	begin_checked(APP);
	copy_many("/app/A", 12, "1");
	copy_many("/app/z", 12, "1");
	run(host_a, WAIT, 0, "");
	delete_below("/app/");
	fake_begin(east);
	for (unsigned i = 0; i < 24; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/%c%03u",
			       i < 12 ? 'A' : 'z', i % 12);
		fake_put(east, slice_str(key), slice_str("2"), FAKE_OWNER);
	}
	fake_end(east);
	AWAIT(has(west, "/app/z011", "2"));
	run(host_a, WAIT, 0, "");
	assert_true(is_mirrored(""));
}

/* Only one lost key is left for the quick check to find. */
static void rewritten_keys_count_as_lost(void **state KV_UNUSED)
{
	uint64_t backup = begin_checked(APP);

	copy("/app/quiet", "1");
	copy("/app/busy", "1");
	fake_rewind(west, backup);
	copy_many("/app/new", 20, "1");
	copy("/app/busy", "2");
	pass_time(MINUTE);
	assert_true(has(west, "/app/quiet", "1"));
}

/* The same after a switch, where the other lost key is met by a delete. */
static void deleted_keys_count_as_lost(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_checked(APP);
	run(host_a, "cutover app", 0, "");
	pass_time(2 * MINUTE);
	backup = east->index;
	put(west, "/app/quiet", "1");
	put(west, "/app/job", "1");
	AWAIT(has(east, "/app/job", "1"));
	fake_rewind(east, backup);
	erase(west, "/app/job");
	put_many(west, "/app/new", 20);
	AWAIT(has(east, "/app/new00019", "1"));
	run(host_a, "wait app-back", 0, "");
	assert_true(has(east, "/app/quiet", "1"));
}

/* A guard with the ledger's version would let the delete through. */
static void a_reused_version_is_not_our_copy(void **state KV_UNUSED)
{
	uint64_t backup = begin_checked(APP);

	copy("/app/a", "copied");
	pass_time(MINUTE);
	kill_agent(host_a);
	fake_restore(west, backup, false);
	put(west, "/app/a", "theirs");
	erase(east, "/app/a");
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
	assert_int_equal(count_keys(disk, "/a", "theirs"), 1);
}

static void an_idle_route_notices_a_restore(void **state KV_UNUSED)
{
	uint64_t backup = begin_checked(APP);

	copy("/app/k010", "2");
	pass_time(2 * MINUTE);
	fake_rewind(west, backup);
	pass_time(MINUTE);
	assert_true(has(west, "/app/k010", "2"));
	pass_time(10 * MINUTE);
	assert_int_equal(reconciles(), 2);
}

/* All that the ledger calls newest was written after the restore. */
static void a_busy_route_notices_a_restore(void **state KV_UNUSED)
{
	uint64_t backup = begin_checked(APP);

	run(host_a, WAIT, 0, "");
	copy_many("/app/j", 30, "2");
	fake_rewind(west, backup);
	copy_many("/app/n", 200, "3");
	run(host_a, WAIT, 0, "");
	assert_true(is_mirrored("2"));
}

/* The lost change is neither among the newest keys, nor at either end. */
static void restore_before_new_keys(bool is_checked, unsigned new_keys)
{
	uint64_t backup = begin_checked(APP);

	run(host_a, WAIT, 0, "");
	copy("/app/k010", "2");
	if (is_checked) {
		run(host_a, WAIT, 0, "");
	}
	fake_rewind(west, backup);
	copy_many("/app/n", new_keys, "3");
	run(host_a, WAIT, 0, "");
	assert_true(has(west, "/app/k010", "2"));
}

static void the_last_checks_keys_show_a_restore(void **state KV_UNUSED)
{
	restore_before_new_keys(true, 200);
}

static void so_do_the_keys_since_then(void **state KV_UNUSED)
{
	restore_before_new_keys(false, 20);
}

static void a_restore_that_undoes_only_a_delete(void **state KV_UNUSED)
{
	uint64_t backup = begin_checked(APP_WITH("max_delete: 100%"));

	erase(east, "/app/k010");
	AWAIT(has(west, "/app/k010", NULL));
	pass_time(2 * MINUTE);
	fake_rewind(west, backup);
	pass_time(MINUTE);
	run(host_a, "status --list held", 0, "/k010");
}

/* The restored keys have higher versions than the ledger's. */
static void a_backup_from_before_a_wipe(void **state KV_UNUSED)
{
	struct fake_moment backup;

	begin_checked(APP);
	copy_many("/app/k", 20, "2");
	backup = (struct fake_moment){west->era, west->index};
	kill_agent(host_a);
	put_many(east, "/app/k", 1);
	fake_restore(west, 0, false);
	start_agent(host_a);
	AWAIT(is_mirrored(""));
	copy_many("/app/k", 5, "3");
	assert_true(west->index < backup.index);
	fake_restore_moment(west, backup, false);
	pass_time(MINUTE);
	assert_true(is_mirrored("3"));
}

/* As `cp -r` or an import does it: all keys are written again. */
static void an_old_export_is_imported(void **state KV_UNUSED)
{
	begin_mirror(APP);
	copy("/app/b", "2");
	kill_agent(host_a);
	put(west, "/app/a", "1");
	put(west, "/app/b", "1");
	put(west, "/app/c", "1");
	start_agent(host_a);
	run(host_a, "wait app --timeout 30s", 0, "");
	assert_true(has(west, "/app/b", "2"));
}

/* ---- wipes ---- */

/* The policy is for single keys. It does not leave a standby empty. */
static void a_deleted_tree_is_refilled(void **state KV_UNUSED)
{
	begin_checked(APP_WITH("conflict: target-wins"));
	delete_below("/app/");
	copy_many("/app/n", 10, "2");
	pass_time(MINUTE);
	assert_true(is_mirrored(""));
}

static void a_restart_does_not_hide_a_wipe(void **state KV_UNUSED)
{
	begin_checked(APP);
	run(host_a, WAIT, 0, "");
	delete_below("/app/");
	copy_many("/app/n", 10, "2");
	kill_agent(host_a);
	start_agent(host_a);
	run(host_a, "wait app --timeout 30s", 0, "");
	assert_true(is_mirrored(""));
}

static void a_mirror_of_one_key_is_refilled(void **state KV_UNUSED)
{
	begin_mirror(APP);
	erase(east, "/app/b");
	erase(east, "/app/c");
	AWAIT(is_mirrored(""));
	for (int i = 0; i < 5; i++) {
		delete_below("/app/");
		run(host_a, WAIT, 0, "");
		assert_true(has(west, "/app/a", "1"));
		pass_time(MINUTE);
	}
}

static void wait_fails_until_the_repair(void **state KV_UNUSED)
{
	begin_checked(APP);
	delete_below("/app/");
	stall(west, FAKE_WRITES, "/app");
	run(host_a, WAIT, 1, "");
	repair(west);
	run(host_a, "wait app", 0, "");
	assert_true(is_mirrored(""));
}

static void a_standby_waits_for_the_repair(void **state KV_UNUSED)
{
	begin_checked(HA APP);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_a, WAIT, 0, "");
	delete_below("/app/");
	run(host_b, WAIT, 1, "keys at the target are missing");
	run(host_b, "wait app", 0, "");
	assert_true(is_mirrored(""));
}

/* ---- what is no loss ---- */

static void a_clients_few_edits_are_no_loss(void **state KV_UNUSED)
{
	begin_checked(APP);
	put(west, "/app/k019", "theirs");
	run(host_a, WAIT, 1, "keys differ");
	erase(west, "/app/k019");
	run(host_a, WAIT, 0, "");
	assert_true(has(west, "/app/k019", "1"));
	put(west, "/app/k018", "theirs");
	pass_time(5 * MINUTE);
	assert_int_equal(reconciles(), 1);
}

static void nor_are_many_edits_of_two_keys(void **state KV_UNUSED)
{
	begin_checked(APP);
	for (int i = 0; i < 10; i++) {
		copy("/app/k019", i % 2 == 0 ? "even" : "odd");
		put(west, "/app/k019", "theirs");
		copy("/app/k018", i % 2 == 0 ? "even" : "odd");
		put(west, "/app/k018", "theirs");
	}
	pass_time(5 * MINUTE);
	assert_int_equal(reconciles(), 1);
}

static void nor_are_changes_of_older_keys(void **state KV_UNUSED)
{
	begin_checked(APP);
	put(west, "/app/a", "theirs");
	erase(west, "/app/b");
	erase(west, "/app/k018");
	pass_time(5 * MINUTE);
	assert_int_equal(reconciles(), 1);
}

static void nor_are_deletes_at_both_stores(void **state KV_UNUSED)
{
	char key[32];

	begin_checked(APP);
	for (unsigned i = 10; i < 20; i++) {
		(void)snprintf(key, sizeof key, "/app/job%u", i);
		copy(key, "1");
		erase(west, key);
		run(host_a, WAIT, 0, ""); /* between the two deletes */
		erase(east, key);
	}
	assert_int_equal(reconciles(), 1);
}

static void nor_are_equal_values(void **state KV_UNUSED)
{
	begin_checked(APP);
	put(west, "/app/k018", "1");
	put(west, "/app/k019", "1");
	pass_time(5 * MINUTE);
	assert_int_equal(reconciles(), 1);
}

/* The route changes and deletes the newest keys while they are read. */
static void nor_are_the_routes_own_writes(void **state KV_UNUSED)
{
	begin_checked(APP_WITH("max_delete: 100%"));
	west->kind.latency = 40;
	for (int round = 0; round < 20; round++) {
		struct process *p = start(host_a, "wait app");

		for (int i = 0; !process_has_ended(p); i++) {
			put(east, "/app/x", i % 2 == 0 ? "even" : "odd");
			put(east, "/app/y", i % 2 == 0 ? "even" : "odd");
			pass_time(15);
		}
		ends(p, 0, "");
	}
	assert_int_equal(reconciles(), 1);
}

static void a_possible_loss_follows_the_policy(void **state KV_UNUSED)
{
	begin_checked(APP_WITH("drift: keep"));
	put(west, "/app/k017", "theirs");
	put(west, "/app/k018", "theirs");
	erase(west, "/app/k019");
	pass_time(10 * MINUTE);
	run(host_a, WAIT, 0, "");
	assert_true(has(west, "/app/k018", "theirs"));
	assert_true(has(west, "/app/k019", NULL));
}

static void a_persistent_client_causes_few_comparisons(void **state KV_UNUSED)
{
	begin_checked(APP);
	for (int i = 0; i < 10; i++) {
		put(west, "/app/k017", "theirs");
		put(west, "/app/k018", "theirs");
		put(west, "/app/k019", "theirs");
		pass_time(MINUTE);
	}
	assert_int_equal(reconciles(), 1);
	run(host_a, WAIT, 1, "keys differ");
	assert_true(has(west, "/app/k019", "theirs"));
}

static void repairs_that_do_not_last_need_a_person(void **state KV_UNUSED)
{
	begin_checked(APP);
	for (unsigned i = 0; i < 3; i++) {
		erase(west, "/app/k010");
		AWAIT(has(west, "/app/k010", "1"));
	}
	erase(west, "/app/k010");
	pass_time(2 * MINUTE);
	run(host_a, "status", 0, "needs you");
	run(host_a, WAIT, 1, "keys differ");
	run(host_a, "ctl reconcile app", 0, "");
	run(host_a, WAIT, 0, "");
	assert_true(has(west, "/app/k010", "1"));
}

/* The scan has found /app/a equal, but has not saved that yet. */
static void a_wipe_before_the_first_row_is_noticed(void **state KV_UNUSED)
{
	uint64_t index;

	put(east, "/app/a", "1");
	put(west, "/app/a", "1");
	put(east, "/app/b", "1");
	machine_write_conf(host_a, APP);
	refuse(west, FAKE_WRITES, "/app/", KV_NOT_REACHABLE);
	start_agent(host_a);
	AWAIT(refusals(west) > 0);
	index = west->index;
	fake_restore(west, 0, false);
	while (west->index < index) {
		put(west, "/other", "1");
	}
	repair(west);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
}

/* ---- a folder that is neither first, last nor new ---- */

static void delete_middle_folder(const char *conf)
{
	begin_mirror(conf);
	put_many(east, "/app/d/", 5);
	put_many(east, "/app/folder/", 60);
	copy_many("/app/k", 20, "1");
	pass_time(2 * MINUTE);
	delete_below("/app/folder/");
}

static void a_deleted_folder_is_refilled(void **state KV_UNUSED)
{
	delete_middle_folder(APP_WITH("verify: {every: 24h}"));
	pass_time(MINUTE);
	assert_true(is_mirrored(""));
	run(host_a, "status", 0, "repaired 60 keys");
	assert_int_equal(reconciles(), 1);
}

static void a_folder_may_stay_deleted(void **state KV_UNUSED)
{
	delete_middle_folder(APP_WITH("drift: keep"));
	pass_time(5 * MINUTE);
	run(host_a, WAIT, 0, "");
	assert_int_equal(count_keys(west, "/app/folder/", ""), 0);
	assert_int_equal(reconciles(), 1);
}

static void a_pair_copies_the_folders_deletion(void **state KV_UNUSED)
{
	uint64_t before;

	delete_middle_folder(APP "- {name: back, source: 'fake://west:1/app', "
				 "target: 'fake://east:1/app'}\n");
	before = reconciles();
	pass_time(5 * MINUTE);
	assert_int_equal(count_keys(east, "/app/folder/", ""), 0);
	assert_int_equal(reconciles(), before);
}

static void two_deletes_in_a_tiny_mirror_are_no_loss(void **state KV_UNUSED)
{
	begin_mirror(APP);
	copy("/app/d", "1");
	pass_time(2 * MINUTE);
	erase(west, "/app/b");
	erase(west, "/app/c");
	pass_time(5 * MINUTE);
	assert_int_equal(reconciles(), 1);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(heartbeats_do_not_hide_a_loss),
	    STORY(nor_do_heartbeats_at_both_ends),
	    STORY(rewritten_keys_count_as_lost),
	    STORY(deleted_keys_count_as_lost),
	    STORY(a_wipe_before_the_first_row_is_noticed),
	    STORY(a_reused_version_is_not_our_copy),
	    STORY(an_idle_route_notices_a_restore),
	    STORY(a_busy_route_notices_a_restore),
	    STORY(the_last_checks_keys_show_a_restore),
	    STORY(so_do_the_keys_since_then),
	    STORY(a_restore_that_undoes_only_a_delete),
	    STORY(a_backup_from_before_a_wipe),
	    STORY(an_old_export_is_imported),
	    STORY(a_deleted_tree_is_refilled),
	    STORY(a_restart_does_not_hide_a_wipe),
	    STORY(a_mirror_of_one_key_is_refilled),
	    STORY(wait_fails_until_the_repair),
	    STORY(a_standby_waits_for_the_repair),
	    STORY(a_clients_few_edits_are_no_loss),
	    STORY(nor_are_many_edits_of_two_keys),
	    STORY(nor_are_changes_of_older_keys),
	    STORY(nor_are_deletes_at_both_stores),
	    STORY(nor_are_equal_values),
	    STORY(nor_are_the_routes_own_writes),
	    STORY(a_possible_loss_follows_the_policy),
	    STORY(a_persistent_client_causes_few_comparisons),
	    STORY(repairs_that_do_not_last_need_a_person),
	    STORY(a_deleted_folder_is_refilled),
	    STORY(a_folder_may_stay_deleted),
	    STORY(a_pair_copies_the_folders_deletion),
	    STORY(two_deletes_in_a_tiny_mirror_are_no_loss),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
