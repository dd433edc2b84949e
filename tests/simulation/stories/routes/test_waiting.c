/* test_waiting.c: changes wait for a target that is down, while the source is
 * restored or only restarted. */
#include <stdio.h>

#include "../story.h"
#include "store/base/log.h"

#define DELETES 100

/* Returns the index of a backup that has all that the target has. The source's
 * last write is the route's, so the route can resume from there. */
static uint64_t mirror_until_target_fails(void)
{
	begin_mirror(APP);
	put(east, "/app/c", "1");
	run(host_a, "wait app", 0, "");
	pass_time(10 * SECONDS);
	take_down(west);
	return east->index;
}

/* The route reads the changes so far. Then the source loses them. */
static void restore(uint64_t backup)
{
	pass_time(10 * SECONDS);
	fake_restore(east, backup, false);
}

static void pass_old_index(void)
{
	for (unsigned i = 0; i < 20; i++) {
		put(east, "/other", "1");
	}
}

static void catches_up_without_comparing(void)
{
	repair(west);
	pass_time(60 * SECONDS);
	run(host_a, "wait app", 0, "");
	run(host_a, "status --json", 0, "\"fine\"");
	run(host_a, "status --json", 0, "\"reconciles\":1,");
}

/* The target must never have had the values "bad". */
static void undo_puts_and_delete(void (*go_back)(uint64_t backup))
{
	uint64_t backup = mirror_until_target_fails();
	uint64_t index = west->index;

	put(east, "/app/a", "bad");
	put(east, "/app/b", "bad");
	erase(east, "/app/c");
	go_back(backup);
	put(east, "/app/new", "good");
	pass_old_index();
	catches_up_without_comparing();
	assert_int_equal(count_keys(west, "/app/", "1"), 3);
	assert_true(has(west, "/app/new", "good"));
	assert_int_equal(west->index, index + 1);
}

static void undone_changes_are_not_copied(void **state KV_UNUSED)
{
	undo_puts_and_delete(restore);
}

static void nor_from_consul(void **state KV_UNUSED)
{
	infer_deletes(east);
	undo_puts_and_delete(restore);
}

static void nor_from_zookeeper(void **state KV_UNUSED)
{
	infer_deletes(east);
	east->kind.caps.resumable = east->kind.runs = true;
	undo_puts_and_delete(restore);
}

static void a_corrected_value_gets_the_same_index(void **state KV_UNUSED)
{
	uint64_t backup = mirror_until_target_fails();

	put(east, "/app/a", "1");
	pass_time(SECONDS); /* the write of this one is open */
	put(east, "/app/b", "bad");
	restore(backup);
	put(east, "/app/a", "1");
	put(east, "/app/b", "good");
	catches_up_without_comparing();
	assert_true(has(west, "/app/b", "good"));
}

static void only_the_past_shows_an_undone_heartbeat(void **state KV_UNUSED)
{
	uint64_t backup = mirror_until_target_fails();

	put(east, "/app/a", "beat");
	restore(backup);
	put(east, "/app/new", "good");
	put(east, "/app/a", "beat");
	catches_up_without_comparing();
	assert_true(has(west, "/app/new", "good"));
}

static void or_the_undone_delete_of_a_rewritten_key(void **state KV_UNUSED)
{
	uint64_t backup = mirror_until_target_fails();

	erase(east, "/app/a");
	restore(backup);
	put(east, "/app/new", "good");
	put(east, "/app/a", "2");
	catches_up_without_comparing();
	assert_true(has(west, "/app/new", "good") && has(west, "/app/a", "2"));
}

static void or_a_job_that_neither_history_has_kept(void **state KV_UNUSED)
{
	uint64_t backup = mirror_until_target_fails();

	put(east, "/app/job", "1");
	pass_time(SECONDS);
	erase(east, "/app/job");
	restore(backup);
	put(east, "/app/new", "good");
	pass_old_index();
	catches_up_without_comparing();
	assert_true(has(west, "/app/new", "good"));
}

static void a_compacted_restore_is_compared(void **state KV_UNUSED)
{
	uint64_t backup = mirror_until_target_fails();

	put(east, "/app/a", "1");
	pass_time(SECONDS);
	put(east, "/app/b", "bad");
	restore(backup);
	put(east, "/app/a", "1");
	put(east, "/app/new", "good");
	fake_compact(east, east->index);
	repair(west);
	AWAIT(has(west, "/app/new", "good"));
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/b", "1"));
}

/* Writes to another tree move the checkpoint beyond the backup, whose index is
 * returned. Then the target fails. */
static uint64_t move_checkpoint_past_backup(void)
{
	uint64_t backup;

	put_many(east, "/app/k", DELETES);
	put_many(east, "/app/staying", 2 * DELETES);
	begin_mirror(APP);
	backup = east->index;
	pass_old_index();
	run(host_a, "wait app", 0, "");
	pass_time(60 * SECONDS);
	take_down(west);
	return backup;
}

/* After the restore, a key of the route gets an index before the checkpoint. */
static void restore_to_before_checkpoint(void)
{
	uint64_t backup = move_checkpoint_past_backup();

	put(east, "/app/a", "bad");
	restore(backup);
	put(east, "/app/new", "good");
	pass_old_index();
	pass_old_index();
}

static void catches_up_with_new_key(void)
{
	repair(west);
	pass_time(60 * SECONDS);
	run(host_a, "wait app", 0, "");
	run(host_a, "status --json", 0, "\"fine\"");
	assert_true(has(west, "/app/new", "good") && has(west, "/app/a", "1"));
}

static void a_write_before_the_checkpoint_is_found(void **state KV_UNUSED)
{
	restore_to_before_checkpoint();
	catches_up_with_new_key();
}

static void also_in_consul(void **state KV_UNUSED)
{
	infer_deletes(east);
	restore_to_before_checkpoint();
	catches_up_with_new_key();
}

static void also_in_zookeeper(void **state KV_UNUSED)
{
	infer_deletes(east);
	east->kind.caps.resumable = east->kind.runs = true;
	restore_to_before_checkpoint();
	catches_up_with_new_key();
}

/* No change waits. The only sign is gone by the time the target returns. */
static void a_lower_index_is_remembered(void **state KV_UNUSED)
{
	restore(move_checkpoint_past_backup());
	pass_time(30 * SECONDS);
	put(east, "/app/new", "good");
	pass_old_index();
	pass_old_index();
	catches_up_with_new_key();
}

static void erase_many(void)
{
	for (unsigned i = 0; i < DELETES; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/k%05u", i);
		erase(east, key);
	}
}

/* As the replay would, the comparison applies them without a release. */
static void later_deletes_are_not_held(void **state KV_UNUSED)
{
	restore_to_before_checkpoint();
	erase_many();
	catches_up_with_new_key();
	assert_int_equal(count_keys(west, "/app/k", ""), 0);
}

static unsigned starts;

static void count_start(void *ctx, const char *line, size_t n)
{
	static const char text[] = "\"to\":\"LOADING\"";

	starts += memmem(line, n, text, strlen(text)) != NULL;
	trace_log(ctx, line, n);
}

static void delete_while_target_is_down(const char *conf)
{
	put_many(east, "/app/k", DELETES);
	put_many(east, "/app/staying", 2 * DELETES);
	begin_mirror(conf);
	take_down(west);
	erase_many();
	put(east, "/app/a", "2");
	pass_time(10 * SECONDS);
}

/* A route that started over would depend on the source's history, and the fuse
 * might hold the deletes. Later writes of the same keys are no sign either. */
static void keep_deletes_across_a_restart(const char *conf)
{
	delete_while_target_is_down(conf);
	starts = 0;
	log_set_level(LOG_LEVEL_DEBUG);
	log_set_sink(count_start, NULL);
	fake_cut(east);
	erase(east, "/app/a");
	put(east, "/app/k00099", "again");
	catches_up_without_comparing();
	assert_int_equal(count_keys(west, "/app/k", ""), 1);
	assert_true(has(west, "/app/a", NULL));
	assert_int_equal(starts, 0);
}

static void a_restart_keeps_waiting_deletes(void **state KV_UNUSED)
{
	keep_deletes_across_a_restart(APP);
}

static void so_does_one_of_consul(void **state KV_UNUSED)
{
	infer_deletes(east);
	keep_deletes_across_a_restart(APP_WITH("max_delete: 200"));
}

static void and_one_of_zookeeper(void **state KV_UNUSED)
{
	infer_deletes(east);
	east->kind.caps.resumable = east->kind.runs = true;
	keep_deletes_across_a_restart(APP_WITH("max_delete: 200"));
}

/* The route must then compare both stores, but it loses no delete. */
static void a_compaction_loses_no_waiting_delete(void **state KV_UNUSED)
{
	delete_while_target_is_down(APP_WITH("max_delete: 200"));
	fake_cut(east);
	pass_old_index();
	fake_compact(east, east->index);
	repair(west);
	AWAIT(count_keys(west, "/app/k", "") == 0);
	run(host_a, "wait app", 0, "");
	run(host_a, "status --json", 0, "\"fine\"");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(undone_changes_are_not_copied),
	    STORY(nor_from_consul),
	    STORY(nor_from_zookeeper),
	    STORY(a_corrected_value_gets_the_same_index),
	    STORY(only_the_past_shows_an_undone_heartbeat),
	    STORY(or_the_undone_delete_of_a_rewritten_key),
	    STORY(or_a_job_that_neither_history_has_kept),
	    STORY(a_compacted_restore_is_compared),
	    STORY(a_write_before_the_checkpoint_is_found),
	    STORY(also_in_consul),
	    STORY(also_in_zookeeper),
	    STORY(a_lower_index_is_remembered),
	    STORY(later_deletes_are_not_held),
	    STORY(a_restart_keeps_waiting_deletes),
	    STORY(so_does_one_of_consul),
	    STORY(and_one_of_zookeeper),
	    STORY(a_compaction_loses_no_waiting_delete),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
