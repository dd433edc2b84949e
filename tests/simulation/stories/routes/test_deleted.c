/* test_deleted.c: which values a route gives to the log of deleted values. */
#include "../story.h"

static void catch_up(void)
{
	run(host_a, "wait app", 0, "");
}

static size_t logged(void)
{
	return count_keys(deleted, "/", "");
}

static void a_reported_delete_is_logged(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put(east, "/app/a", "2");
	catch_up();
	erase(east, "/app/a");
	catch_up();
	assert_int_equal(count_keys(deleted, "/a~", "2"), 1);
	assert_int_equal(logged(), 1);
	assert_int_equal(count_keys(disk, "/", ""), 0);
}

static void a_delete_and_a_put_meet_in_one_batch(void **state KV_UNUSED)
{
	begin_mirror(APP);
	erase(east, "/app/a");
	put(east, "/app/a", "default");
	catch_up();
	erase(east, "/app/a");
	catch_up();
	assert_int_equal(count_keys(deleted, "/a~", "1"), 1);
	assert_int_equal(logged(), 1);
}

static void recreate_with_lease(void)
{
	erase(east, "/app/a");
	put(east, "/app/a", "L^");
	catch_up();
	assert_int_equal(count_keys(deleted, "/a~", "1"), 1);
}

static void the_new_key_may_have_a_lease(void **state KV_UNUSED)
{
	begin_mirror(APP);
	recreate_with_lease();
}

static void even_if_the_route_skips_leases(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("leases: skip"));
	recreate_with_lease();
	put(east, "/app/b", "L^"); /* which nobody has deleted */
	AWAIT(has(west, "/app/b", NULL));
	assert_int_equal(logged(), 1);
}

static void only_an_inferred_delete_awaits_the_disk(void **state KV_UNUSED)
{
	begin_mirror(APP);
	erase(east, "/app/a");
	catch_up();
	assert_int_equal(count_keys(deleted, "/a~synced", ""), 0);
	kill_agent(host_a);
	erase(east, "/app/b");
	put(east, "/cfg/a", "2");
	fake_compact(east, east->index);
	start_agent(host_a);
	catch_up();
	assert_int_equal(count_keys(deleted, "/b~synced", ""), 1);
}

/* The target never gets these values. */
static void the_last_values_of_a_gap_are_logged(void **state KV_UNUSED)
{
	begin_mirror(APP);
	kill_agent(host_a);
	put(east, "/app/a", "last");
	put(east, "/app/new", "only");
	erase(east, "/app/a");
	erase(east, "/app/new");
	start_agent(host_a);
	catch_up();
	assert_int_equal(count_keys(deleted, "/a~", "last"), 1);
	assert_int_equal(count_keys(deleted, "/new~", "only"), 1);
}

static void create_job(void)
{
	put(east, "/app/job", "work");
	catch_up();
}

static void finish_job(size_t n_logged)
{
	erase(east, "/app/job");
	catch_up();
	assert_int_equal(logged(), n_logged);
}

static void a_young_key_is_not_logged(void **state KV_UNUSED)
{
	begin_mirror(APP);
	create_job();
	pass_time(55 * SECONDS);
	finish_job(0);
	put(east, "/app/job", "work");
	finish_job(0);
}

static void an_update_does_not_keep_it_young(void **state KV_UNUSED)
{
	begin_mirror(APP);
	create_job();
	pass_time(40 * SECONDS);
	put(east, "/app/job", "taken");
	pass_time(25 * SECONDS);
	finish_job(1);
}

static void nor_does_it_stay_young_across_a_gap(void **state KV_UNUSED)
{
	begin_mirror(APP);
	create_job();
	run(host_a, "ctl pause app", 0, "");
	pass_time(SECONDS);
	run(host_a, "ctl resume app", 0, "");
	catch_up();
	finish_job(1);
}

/* A restore may have removed the key. */
static void an_inferred_delete_is_always_logged(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP);
	create_job();
	finish_job(1);
}

static void a_release_fills_a_file_and_the_log(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP);
	fake_begin(east);
	fake_delete(east, slice_str("/app/a"), FAKE_OWNER);
	fake_delete(east, slice_str("/app/b"), FAKE_OWNER);
	fake_delete(east, slice_str("/app/c"), FAKE_OWNER);
	fake_end(east);
	run(host_a, "wait app", 1, "held");
	reload(host_a, APP_WITH("max_delete: 100%"));
	AWAIT(count_keys(west, "/app/", "") == 0);
	assert_int_equal(logged(), 3);
}

static void a_clients_edit_goes_only_to_a_file(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put(west, "/app/a", "theirs");
	erase(east, "/app/a");
	catch_up();
	assert_int_equal(count_keys(disk, "/a", "theirs"), 1);
	assert_int_equal(logged(), 0);
}

static void a_leased_key_is_not_logged(void **state KV_UNUSED)
{
	put(east, "/app/job", "L^");
	begin_mirror(APP);
	finish_job(0);
}

static void nor_is_anything_for_a_history(void **state KV_UNUSED)
{
	west->kind.keeps_history = true;
	put(east, "/app/job", "work");
	begin_mirror(APP);
	finish_job(0);
}

static void nor_with_keep_replaced_off(void **state KV_UNUSED)
{
	put(east, "/app/job", "work");
	begin_mirror(APP_WITH("keep_replaced: off"));
	finish_job(0);
}

static void a_transaction_stays_whole(void **state KV_UNUSED)
{
	uint64_t before;

	begin_mirror(APP);
	before = west->index;
	fake_begin(east);
	fake_put(east, slice_str("/app/moved"), slice_str("1"), FAKE_OWNER);
	fake_delete(east, slice_str("/app/a"), FAKE_OWNER);
	fake_end(east);
	catch_up();
	assert_int_equal(west->index, before + 1);
	assert_int_equal(logged(), 1);
}

static void a_route_without_deletes_reads_nothing(void **state KV_UNUSED)
{
	begin_mirror(APP);
	create_job();
	refuse(west, FAKE_READS, "/app/", KV_BROKEN);
	put(east, "/app/a", "2");
	erase(east, "/app/job");
	AWAIT(has(west, "/app/a", "2") && has(west, "/app/job", NULL));
	assert_int_equal(refusals(west), 0);
}

static void a_failed_read_holds_up_no_delete(void **state KV_UNUSED)
{
	begin_mirror(APP);
	refuse(west, FAKE_READS, "/app/a", KV_BROKEN);
	erase(east, "/app/a");
	AWAIT(has(west, "/app/a", NULL));
	run(host_a, "status --json", 0, "\"skipped\":1");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_reported_delete_is_logged),
	    STORY(a_delete_and_a_put_meet_in_one_batch),
	    STORY(the_new_key_may_have_a_lease),
	    STORY(even_if_the_route_skips_leases),
	    STORY(only_an_inferred_delete_awaits_the_disk),
	    STORY(the_last_values_of_a_gap_are_logged),
	    STORY(a_young_key_is_not_logged),
	    STORY(an_update_does_not_keep_it_young),
	    STORY(nor_does_it_stay_young_across_a_gap),
	    STORY(an_inferred_delete_is_always_logged),
	    STORY(a_release_fills_a_file_and_the_log),
	    STORY(a_clients_edit_goes_only_to_a_file),
	    STORY(a_leased_key_is_not_logged),
	    STORY(nor_is_anything_for_a_history),
	    STORY(nor_with_keep_replaced_off),
	    STORY(a_transaction_stays_whole),
	    STORY(a_route_without_deletes_reads_nothing),
	    STORY(a_failed_read_holds_up_no_delete),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
