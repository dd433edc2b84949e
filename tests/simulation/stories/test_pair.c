/* test_pair.c: deleted keys of a pair must not return, after a restore of one
 * store or after a kill. East is preferred. */
#include <stdio.h>

#include "agent/report/json.h"
#include "state/commit.h"
#include "story.h"

#define MINUTE (60 * SECONDS)
#define PAIR(settings)                                         \
	APP_WITH(settings)                                     \
	"- {name: back, source: 'fake://west:1/app', target: " \
	"'fake://east:1/app', " settings "}\n"
#define HOLDS PAIR("rollback: hold")
#define FOLLOWS PAIR("rollback: follow, max_delete: 100%")

enum { APP_ROUTE, BACK_ROUTE };

struct shown {
	char reason[32], hold[32];
	uint64_t reconciles;
};

static struct shown look(size_t at)
{
	struct process *p = start(host_a, "status --json");
	struct shown s = {0};
	json_t *status, *route;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	route = json_array_get(json_object_get(status, "routes"), at);
	(void)snprintf(
	    s.reason, sizeof s.reason, "%s",
	    json_text_of(json_object_get(route, "advice"), "reason"));
	(void)snprintf(s.hold, sizeof s.hold, "%s",
		       json_text_of(route, "hold"));
	s.reconciles =
	    json_number_of(json_object_get(route, "counters"), "reconciles");
	json_decref(status);
	return s;
}

static void settle(void)
{
	pass_time(10 * SECONDS);
	run(host_a, "wait app", 0, "");
	run(host_a, "wait back", 0, "");
}

static void release(void)
{
	struct shown s = look(APP_ROUTE);
	char command[96];

	(void)snprintf(command, sizeof command, "ctl release app --hold %s",
		       s.hold);
	run(host_a, command, 0, "");
	settle();
}

static bool both_have(const char *key, const char *value)
{
	return has(east, key, value) && has(west, key, value);
}

/* Returns a backup of west, after which each store has deleted one key. */
static uint64_t delete_after_backup(const char *conf)
{
	uint64_t backup;

	begin_mirror(conf);
	settle();
	backup = west->index;
	erase(east, "/app/a");
	erase(west, "/app/b");
	put(east, "/app/c", "newer");
	settle();
	return backup;
}

static void restore_west(uint64_t backup)
{
	fake_restore(west, backup, false);
	put(west, "/app/new", "new");
}

static void both_keys_wait(void)
{
	struct shown s;

	pass_time(MINUTE);
	assert_true(has(east, "/app/a", NULL) && has(west, "/app/a", "1"));
	assert_true(has(east, "/app/b", NULL) && has(west, "/app/b", "1"));
	assert_true(both_have("/app/c", "newer"));
	s = look(APP_ROUTE);
	assert_string_equal(s.reason, "target_went_back");
}

static void deleted_keys_wait_for_a_release(void **state KV_UNUSED)
{
	restore_west(delete_after_backup(FOLLOWS));
	both_keys_wait();
	assert_true(both_have("/app/new", "new"));
	run(host_a, "status --key /a", 0, "only the restored store");
	kill_agent(host_a);
	start_agent(host_a);
	both_keys_wait();
	run(host_a, "ctl reconcile back", 0, "");
	run(host_a, "ctl reconcile app", 0, "");
	both_keys_wait();
	release();
	assert_true(both_have("/app/a", NULL) && both_have("/app/b", NULL));
	assert_int_equal(count_keys(disk, "/b", "1"), 1);
}

static void a_write_at_either_store_keeps_a_key(void **state KV_UNUSED)
{
	restore_west(delete_after_backup(HOLDS));
	both_keys_wait();
	put(east, "/app/a", "kept");
	put(west, "/app/b", "1");
	settle();
	assert_true(both_have("/app/a", "kept") && both_have("/app/b", "1"));
}

static void changes_during_a_stop_end_the_wait(void **state KV_UNUSED)
{
	infer_deletes(east);
	infer_deletes(west);
	restore_west(delete_after_backup(HOLDS));
	both_keys_wait();
	kill_agent(host_a);
	erase(west, "/app/a");
	put(west, "/app/b", "again");
	start_agent(host_a);
	settle();
	assert_true(both_have("/app/a", NULL) && both_have("/app/b", "again"));
}

static void a_release_spares_a_key_written_again(void **state KV_UNUSED)
{
	restore_west(delete_after_backup(HOLDS));
	both_keys_wait();
	run(host_a, "ctl pause back --for 5s", 0, "");
	put(west, "/app/b", "again");
	release();
	assert_true(both_have("/app/a", NULL) && both_have("/app/b", "again"));
}

static void an_old_value_is_no_change(void **state KV_UNUSED)
{
	uint64_t backup = delete_after_backup(HOLDS);

	run(host_a, "ctl pause app", 0, "");
	restore_west(backup);
	pass_time(MINUTE);
	run(host_a, "ctl reconcile back", 0, "");
	pass_time(MINUTE);
	assert_true(has(east, "/app/c", "newer") &&
		    has(east, "/app/new", "new"));
	run(host_a, "ctl resume app", 0, "");
	both_keys_wait();
}

/* The delete of /app/c joins the hold, while west has an older version of it.
 */
static void a_held_key_proves_a_restore_once(void **state KV_UNUSED)
{
	uint64_t backup = delete_after_backup(HOLDS);

	restore_west(backup);
	both_keys_wait();
	kill_agent(host_a);
	erase(east, "/app/c");
	fake_restore(west, backup, false);
	start_agent(host_a);
	pass_time(MINUTE);
	release();
	assert_true(both_have("/app/a", NULL) && both_have("/app/c", NULL));
}

static void restore_with_full_list(const char *conf)
{
	uint64_t backup = delete_after_backup(conf);

	put_many(east, "/app/job", STATE_DELETED_MAX);
	settle();
	fake_begin(east);
	for (unsigned i = 0; i < STATE_DELETED_MAX; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/job%05u", i);
		fake_delete(east, slice_str(key), FAKE_OWNER);
	}
	fake_end(east);
	settle();
	restore_west(backup);
}

static void all_keys_wait_if_a_list_is_full(void **state KV_UNUSED)
{
	restore_with_full_list(HOLDS);
	both_keys_wait();
	assert_true(has(east, "/app/new", NULL));
	put(west, "/app/later", "later");
	AWAIT(has(east, "/app/later", "later"));
}

static void without_hold_only_listed_keys_wait(void **state KV_UNUSED)
{
	restore_with_full_list(FOLLOWS);
	pass_time(MINUTE);
	assert_true(both_have("/app/new", "new") && has(east, "/app/b", NULL));
}

static void a_busy_pair_in_doubt_compares_once(void **state KV_UNUSED)
{
	struct shown before, after;
	uint64_t backup;

	begin_mirror(HOLDS);
	backup = east->index;
	put(west, "/app/a", "newer");
	settle();
	fake_restore(east, backup, false);
	pass_time(10 * SECONDS);
	before = look(BACK_ROUTE);
	for (unsigned i = 0; i < 20; i++) {
		put(west, "/app/a", i % 2 == 0 ? "tick" : "tock");
		pass_time(5 * SECONDS);
	}
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(MINUTE);
	assert_int_equal(look(BACK_ROUTE).reconciles, before.reconciles);
	after = look(APP_ROUTE);
	assert_string_equal(after.reason, "source_went_back");
	assert_true(has(east, "/app/a", "1") && has(west, "/app/a", "tock"));
	release();
	assert_true(both_have("/app/a", "1"));
}

static void waiting_keys_do_not_hide_an_empty_source(void **state KV_UNUSED)
{
	infer_deletes(east);
	infer_deletes(west);
	fake_restore(west, delete_after_backup(HOLDS), false);
	pass_time(10 * SECONDS);
	run(host_a, "wait app", 1, "the deletes are held");
	assert_string_equal(look(APP_ROUTE).reason, "target_went_back");
	erase(east, "/app/c");
	pass_time(MINUTE);
	assert_true(has(west, "/app/c", "newer"));
}

static void kill_at(const char *point)
{
	await_point(point);
	kill_agent(host_a);
}

/* Leaves route `back` with intents for the delete of /a at west and for a new
 * key. They stay open while that put may land. */
static void kill_with_open_delete(bool is_echo)
{
	east->kind.caps.write_timeout_ms = 10 * SECONDS;
	begin_mirror(FOLLOWS);
	settle();
	if (is_echo) {
		erase(east, "/app/a");
		kill_at("apply.saved");
	} else {
		kill_agent(host_a);
		put(west, "/app/c", "in a batch of its own");
		erase(west, "/app/a");
	}
	put(west, "/app/new", "1");
	start_agent(host_a);
	if (!is_echo) {
		await_point("apply.intent_saved");
	}
	kill_at("apply.intent_saved");
}

/* The checkpoint of `back` passes that delete. Then route `app` is killed
 * between a put of /a and its save, and a client deletes the key again. */
static void expect_later_delete_to_last(void)
{
	put(west, "/app/b", "2");
	AWAIT(both_have("/app/b", "2") && both_have("/app/a", NULL));
	pass_time(1 * SECONDS);

	put(east, "/app/a", "brief");
	AWAIT(has(west, "/app/a", "brief"));
	kill_agent(host_a);
	erase(east, "/app/a");
	start_agent(host_a);
	pass_time(MINUTE);
	assert_true(both_have("/app/a", NULL));
}

static void an_old_echo_does_not_undo_a_delete(void **state KV_UNUSED)
{
	kill_with_open_delete(true);
	start_agent(host_a);
	expect_later_delete_to_last();
}

static void nor_does_an_old_delete_of_its_own(void **state KV_UNUSED)
{
	kill_with_open_delete(false);
	start_agent(host_a);
	expect_later_delete_to_last();
}

static void nor_does_one_that_is_recovered_twice(void **state KV_UNUSED)
{
	kill_with_open_delete(true);
	start_agent(host_a);
	pass_time(2 * SECONDS);
	put(west, "/app/c", "2");
	pass_time(2 * SECONDS);
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(2 * SECONDS);
	expect_later_delete_to_last();
}

static void nor_does_one_before_a_comparison(void **state KV_UNUSED)
{
	kill_with_open_delete(true);
	start_agent(host_a);
	run(host_a, "ctl reconcile back", 0, "");
	expect_later_delete_to_last();
}

static void nor_does_one_whose_answer_was_lost(void **state KV_UNUSED)
{
	east->kind.caps.write_timeout_ms = 10 * SECONDS;
	begin_mirror(FOLLOWS);
	settle();
	kill_agent(host_a);
	put(west, "/app/c", "in a batch of its own");
	erase(west, "/app/a");
	put(west, "/app/new", "1");
	start_agent(host_a);
	AWAIT(has(east, "/app/c", "in a batch of its own"));
	east->fate = FATE_DONE;
	refuse(east, FAKE_WRITES, "/app/", KV_UNKNOWN_OUTCOME);
	AWAIT(has(east, "/app/a", NULL) && has(east, "/app/new", "1"));
	repair(east);
	pass_time(2 * SECONDS);
	expect_later_delete_to_last();
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(deleted_keys_wait_for_a_release),
	    STORY(waiting_keys_do_not_hide_an_empty_source),
	    STORY(a_write_at_either_store_keeps_a_key),
	    STORY(changes_during_a_stop_end_the_wait),
	    STORY(a_release_spares_a_key_written_again),
	    STORY(an_old_value_is_no_change),
	    STORY(a_held_key_proves_a_restore_once),
	    STORY(all_keys_wait_if_a_list_is_full),
	    STORY(without_hold_only_listed_keys_wait),
	    STORY(a_busy_pair_in_doubt_compares_once),
	    STORY(an_old_echo_does_not_undo_a_delete),
	    STORY(nor_does_an_old_delete_of_its_own),
	    STORY(nor_does_one_that_is_recovered_twice),
	    STORY(nor_does_one_before_a_comparison),
	    STORY(nor_does_one_whose_answer_was_lost),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
