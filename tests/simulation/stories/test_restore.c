/* test_restore.c: a restored source is noticed, although its index is ahead
 * again and its newest keys are heartbeats. */
#include <stdio.h>

#include "store/base/log.h"
#include "story.h"

#define HEARTBEATS 12

static void like_zookeeper(void)
{
	infer_deletes(east);
	east->kind.caps.resumable = true;
	east->kind.runs = true;
}

/* Each round is one transaction with constant values, so after a restore the
 * heartbeats pass through the very same states again. */
static void beat(unsigned rounds)
{
	for (unsigned round = 0; round < rounds; round++) {
		fake_begin(east);
		for (unsigned i = 0; i < HEARTBEATS; i++) {
			char key[32];

			(void)snprintf(key, sizeof key, "/app/0-node%02u", i);
			fake_put(east, slice_str(key), slice_str("up"),
				 FAKE_OWNER);
		}
		fake_end(east);
	}
}

static void settle(void)
{
	run(host_a, "wait app", 0, "");
	pass_time(10 * SECONDS);
}

/* Returns the index of a backup that lacks the changes of /app/b and /app/new.
 */
static uint64_t mirror_beyond_backup(const char *conf)
{
	uint64_t backup;

	begin_mirror(conf);
	beat(1);
	backup = east->index;
	put(east, "/app/new", "newer");
	put(east, "/app/b", "newer");
	beat(20);
	settle();
	return backup;
}

static void restore(uint64_t backup)
{
	unsigned lost = (unsigned)(east->index - backup);

	fake_restore(east, backup, false);
	beat(lost + 5);
}

/* The target must stay as it is at this call. */
static void holds(void)
{
	uint64_t index = west->index;

	pass_time(60 * SECONDS);
	run(host_a, "status", 0, "went back or was replaced");
	assert_int_equal(west->index, index);
}

static void etcd_shows_it_in_older_keys(void **state KV_UNUSED)
{
	restore(mirror_beyond_backup(APP));
	holds();
}

static void etcd_shows_a_lost_key_in_its_past(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	put(east, "/app/new", "newer");
	beat(20);
	settle();
	restore(backup);
	holds();
}

static void a_compacted_etcd_is_listed_first(void **state KV_UNUSED)
{
	uint64_t backup = mirror_beyond_backup(APP);

	kill_agent(host_a);
	restore(backup);
	put(east, "/app/a", "rewritten");
	put_many(east, "/app/a-", 2000); /* a scan writes before it gets to b */
	fake_compact(east, east->index);
	start_agent(host_a);
	holds();
}

static void zookeeper_is_listed_after_a_restart(void **state KV_UNUSED)
{
	like_zookeeper();
	restore(mirror_beyond_backup(APP));
	holds();
}

/* Like Consul's, its watch cannot resume. But it looks only for newer keys. */
static void an_unknown_backend_is_listed_too(void **state KV_UNUSED)
{
	infer_deletes(east);
	east->kind.only_newer = east->kind.lacks_promises = true;
	restore(mirror_beyond_backup(APP));
	holds();
}

static void consul_is_restored_without_a_gap(void **state KV_UNUSED)
{
	infer_deletes(east);
	fake_rewind(east, mirror_beyond_backup(APP));
	beat(1);
	holds();
}

static void the_verdict_outlasts_its_witness(void **state KV_UNUSED)
{
	like_zookeeper();
	restore(mirror_beyond_backup(APP));
	holds();
	kill_agent(host_a);
	put(east, "/app/b", "rewritten");
	start_agent(host_a);
	holds();
}

static void a_route_that_follows_saves_and_copies(void **state KV_UNUSED)
{
	like_zookeeper();
	restore(mirror_beyond_backup(APP_THAT_FOLLOWS));
	AWAIT(has(west, "/app/b", "1") && has(west, "/app/new", NULL));
	assert_int_equal(count_keys(disk, "", "newer"), 2);
	mirrors_from(host_a, "app", east);
}

/* In the new history, `key` is written at the index of the lost change, and the
 * newest keys are as they were. */
static void hide_restore(const char *key, bool has_gap)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	put(east, "/app/b", "newer");
	put(east, "/app/c", "2");
	beat(40);
	settle();
	if (has_gap) {
		fake_restore(east, backup, false);
	} else {
		fake_rewind(east, backup);
	}
	put(east, key, "other");
	put(east, "/app/c", "2");
	beat(45);
}

static void the_listing_after_a_gap_finds_it(void **state KV_UNUSED)
{
	hide_restore("/cfg/a", true);
	holds();
}

static void a_round_finds_it_without_a_gap(void **state KV_UNUSED)
{
	hide_restore("/cfg/a", false);
	pass_time(60 * SECONDS);
	holds();
}

static void a_reconcile_finds_it_too(void **state KV_UNUSED)
{
	hide_restore("/cfg/a", false);
	run(host_a, "ctl reconcile app", 0, "");
	pass_time(10 * SECONDS);
	holds();
}

static void another_value_at_an_index_is_proof(void **state KV_UNUSED)
{
	hide_restore("/app/b", true);
	pass_time(10 * SECONDS);
	holds();
}

/* `prefer` names the winner from the view of the route that reads east. */
#define PAIR(prefer)                                           \
	APP_WITH("prefer: " prefer)                            \
	"- {name: back, source: 'fake://west:1/app', target: " \
	"'fake://east:1/app', rollback: hold}\n"

static void restore_east_of_pair(const char *conf)
{
	uint64_t backup = mirror_beyond_backup(conf);

	kill_agent(host_a);
	restore(backup);
	put(east, "/app/a", "after the restore");
	start_agent(host_a);
}

static void a_pair_holds_if_its_winner_is_restored(void **state KV_UNUSED)
{
	restore_east_of_pair(PAIR("source"));
	holds();
}

static void a_pair_refills_its_restored_loser(void **state KV_UNUSED)
{
	restore_east_of_pair(PAIR("target"));
	AWAIT(has(east, "/app/b", "newer") && has(east, "/app/new", "newer"));
	settle();
	assert_int_equal(count_keys(west, "/app", "newer"), 2);
	assert_int_equal(count_keys(disk, "", "after the restore"), 1);
}

/* The check of the newest keys leaves out one with an open write. */
static void a_read_by_name_finds_it(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	put(east, "/app/b", "newer");
	beat(20);
	settle();
	refuse(west, FAKE_WRITES, "/app", KV_NOT_REACHABLE);
	put(east, "/app/b", "newest");
	AWAIT(refusals(west) > 0);
	kill_agent(host_a);
	restore(backup);
	repair(west);
	start_agent(host_a);
	holds();
}

/* Its new index is between its row's and the checkpoint. */
static void a_change_that_no_watch_reports_is_copied(void **state KV_UNUSED)
{
	like_zookeeper();
	fake_restore(east, mirror_beyond_backup(APP), false);
	beat(5);
	put(east, "/app/b", "default");
	beat(40);
	AWAIT(has(west, "/app/b", "default") && has(west, "/app/new", NULL));
	assert_int_equal(count_keys(deleted, "", "newer"), 2);
}

/* Their rows have the index of the listing that lacked them. */
static void held_keys_return_with_their_old_indexes(void **state KV_UNUSED)
{
	uint64_t backup;

	like_zookeeper();
	east->kind.runs = false;
	begin_mirror(APP_WITH("max_delete: 1"));
	backup = east->index;
	erase(east, "/app/a");
	erase(east, "/app/b");
	pass_time(30 * SECONDS);
	run(host_a, "status --json", 0, PHASE("HELD"));
	restore(backup);
	pass_time(60 * SECONDS);
	run(host_a, "status --json", 0, PHASE("FOLLOWING"));
	assert_true(has(west, "/app/a", "1") && has(west, "/app/b", "1"));
}

/* After the restore, a producer gets the number of a lost job again. */
static void a_revived_job_makes_the_route_save(void **state KV_UNUSED)
{
	uint64_t backup;

	like_zookeeper();
	put(east, "/app/job0", "done");
	begin_mirror(APP);
	backup = east->index;
	put(east, "/app/job1", "lost");
	erase(east, "/app/job0");
	settle();
	restore(backup);
	put(east, "/app/job1", "next");
	AWAIT(has(west, "/app/job1", "next"));
	assert_int_equal(count_keys(deleted, "/job1", "lost"), 1);
}

/* The backup's indexes are higher than those of the wiped store. */
static void a_write_between_wipe_and_restore_is_saved(void **state KV_UNUSED)
{
	struct fake_moment backup;

	infer_deletes(east);
	beat(20);
	begin_mirror(APP_THAT_FOLLOWS);
	backup = (struct fake_moment){east->era, east->index};
	fake_restore(east, 0, false);
	put(east, "/app/a", "between");
	AWAIT(has(west, "/app/a", "between"));
	pass_time(10 * SECONDS);
	fake_restore_moment(east, backup, false);
	AWAIT(has(west, "/app/a", "1"));
	assert_int_equal(count_keys(deleted, "/a", "between"), 1);
}

static void a_gap_may_end_at_the_checkpoint(void **state KV_UNUSED)
{
	uint64_t backup;

	like_zookeeper();
	begin_mirror(APP);
	backup = east->index;
	put(east, "/app/new", "newer");
	settle();
	fake_restore(east, backup, false);
	put(east, "/cfg/a", "2");
	AWAIT(has(west, "/app/new", NULL));
	assert_int_equal(count_keys(deleted, "/new", "newer"), 1);
}

static void a_routine_save_stops_nothing(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP);
	kill_agent(host_a);
	erase(east, "/app/a");
	refuse(deleted, FAKE_WRITES, "", KV_BROKEN);
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
	assert_true(refusals(deleted) > 0);
	settle();
	run(host_a, "status --json", 0, "\"fine\"");
}

/* A held delete would wait until its value can be saved. */
static void quarantined_keys_hold_no_delete(void **state KV_UNUSED)
{
	infer_deletes(east);
	west->kind.caps.max_value = 4;
	put(east, "/app/big1", "too large");
	put(east, "/app/big2", "too large");
	begin_mirror(APP_WITH("max_delete: 1"));
	run(host_a, "status --json", 0, "\"quarantine\":2,");
	kill_agent(host_a);
	erase(east, "/app/big1");
	erase(east, "/app/big2");
	erase(east, "/app/a");
	refuse(deleted, FAKE_WRITES, "", KV_BROKEN);
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
	assert_true(refusals(deleted) > 0);
	settle();
	run(host_a, "status --json", 0, "\"fine\"");
}

/* Only keys outside the route make the index pass the checkpoint again. */
static void restore_quietly(uint64_t backup)
{
	uint64_t reached = east->index;

	fake_restore(east, backup, false);
	while (east->index < reached + 5) {
		put(east, "/other", "1");
	}
	settle();
}

static void delete_and_restore(bool deletes_all)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	erase(east, "/app/a");
	erase(east, "/app/b");
	if (deletes_all) {
		erase(east, "/app/c");
	}
	settle();
	assert_true(has(west, "/app/a", NULL));
	restore_quietly(backup);
	assert_int_equal(count_keys(west, "/app/", "1"), 3);
}

static void a_restore_of_etcd_has_lost_only_deletes(void **state KV_UNUSED)
{
	delete_and_restore(false);
}

static void use_locks(unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/lock/%u", i);
		put(east, key, "holder");
		settle();
		erase(east, key);
		settle();
	}
}

static unsigned reconciles;

static void count_reconcile(void *ctx, const char *line, size_t n)
{
	static const char text[] = "\"msg\":\"reconcile\"";

	reconciles += memmem(line, n, text, strlen(text)) != NULL;
	trace_log(ctx, line, n);
}

static void resumes_at_a_restart(void)
{
	kill_agent(host_a);
	reconciles = 0;
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_reconcile, NULL);
	start_agent(host_a);
	settle();
	assert_int_equal(reconciles, 0);
}

/* The newest keys are locks, which are gone in both histories. */
static void later_locks_do_not_hide_a_lost_delete(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	erase(east, "/app/a");
	use_locks(4);
	restore_quietly(backup);
	assert_true(has(west, "/app/a", "1"));
	use_locks(1);
	resumes_at_a_restart();
}

static void a_restore_that_was_handled_is_no_sign(void **state KV_UNUSED)
{
	delete_and_restore(false);
	resumes_at_a_restart();
	reload(host_a, APP_WITH("exclude: [/a]"));
	settle();
	resumes_at_a_restart();
}

static void ordinary_deletes_are_no_sign(void **state KV_UNUSED)
{
	east->kind.caps.leases = true;
	begin_mirror(APP_WITH("leases: skip"));
	use_locks(3);
	put(east, "/app/a", "leased^");
	settle();
	assert_true(has(west, "/app/a", NULL));
	resumes_at_a_restart();
}

static void an_emptied_etcd_is_restored(void **state KV_UNUSED)
{
	delete_and_restore(true);
}

static void an_emptied_zookeeper_is_restored(void **state KV_UNUSED)
{
	like_zookeeper();
	east->kind.only_newer = true;
	delete_and_restore(true);
}

static void a_locked_key_with_a_kept_copy_is_no_sign(void **state KV_UNUSED)
{
	infer_deletes(east);
	east->kind.caps.leases = true;
	begin_mirror(APP_WITH("leases: skip, delete: never"));
	put(east, "/app/a", "locked^");
	put(east, "/app/b", "later");
	settle();
	run(host_a, "ctl reconcile app", 0, "");
	settle();
	assert_true(has(west, "/app/a", "1"));
	run(host_a, "status --json", 0, "\"reconciles\":2,");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(etcd_shows_it_in_older_keys),
	    STORY(etcd_shows_a_lost_key_in_its_past),
	    STORY(a_compacted_etcd_is_listed_first),
	    STORY(zookeeper_is_listed_after_a_restart),
	    STORY(an_unknown_backend_is_listed_too),
	    STORY(consul_is_restored_without_a_gap),
	    STORY(the_verdict_outlasts_its_witness),
	    STORY(a_route_that_follows_saves_and_copies),
	    STORY(the_listing_after_a_gap_finds_it),
	    STORY(a_round_finds_it_without_a_gap),
	    STORY(a_reconcile_finds_it_too),
	    STORY(another_value_at_an_index_is_proof),
	    STORY(a_pair_holds_if_its_winner_is_restored),
	    STORY(a_pair_refills_its_restored_loser),
	    STORY(a_read_by_name_finds_it),
	    STORY(a_change_that_no_watch_reports_is_copied),
	    STORY(held_keys_return_with_their_old_indexes),
	    STORY(a_revived_job_makes_the_route_save),
	    STORY(a_write_between_wipe_and_restore_is_saved),
	    STORY(a_gap_may_end_at_the_checkpoint),
	    STORY(a_routine_save_stops_nothing),
	    STORY(quarantined_keys_hold_no_delete),
	    STORY(a_restore_of_etcd_has_lost_only_deletes),
	    STORY(a_locked_key_with_a_kept_copy_is_no_sign),
	    STORY(later_locks_do_not_hide_a_lost_delete),
	    STORY(a_restore_that_was_handled_is_no_sign),
	    STORY(ordinary_deletes_are_no_sign),
	    STORY(an_emptied_etcd_is_restored),
	    STORY(an_emptied_zookeeper_is_restored),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
