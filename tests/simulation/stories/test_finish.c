/* test_finish.c: --finish is the last chance to notice a client that still
 * writes to the old store. */
#include "story.h"

#define FINISH "cutover app --finish"

static void cut_over(void)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	pass_time(5 * SECONDS);
}

static void expect_way_back(void)
{
	repair(east);
	repair_state(host_a);
	assert_int_equal(count_marks(west, "finished"), 0);
	mirrors_from(host_a, "app", west);
}

/* ---- what other clients have written ---- */

static void a_write_that_the_watch_has_missed_is_found(void **state KV_UNUSED)
{
	cut_over();
	fake_deafen(east);
	put(east, "/app/b", "stray");
	run(host_a, FINISH, 1, "changed 1 key");
	expect_way_back();
}

static void
a_write_that_the_way_back_has_overwritten_is_found(void **state KV_UNUSED)
{
	cut_over();
	put(east, "/app/b", "stray");
	put(west, "/app/b", "2");
	AWAIT(has(east, "/app/b", "2"));
	run(host_a, FINISH, 1, "changed 1 key");
	expect_way_back();
}

static void
more_writes_than_the_queue_holds_are_all_found(void **state KV_UNUSED)
{
	cut_over();
	fake_deafen(east);
	put_many(east, "/app/stray", 5000);
	run(host_a, FINISH, 1, "changed 5000 keys");
}

/* The scan that is under way has passed the key already. */
static void
only_a_scan_that_begins_after_the_command_counts(void **state KV_UNUSED)
{
	struct process *first, *second;

	cut_over();
	put(east, "/app/c", "stray");
	stall(east, FAKE_READS, "/app/c");
	first = start(host_a, FINISH);
	pass_time(1 * SECONDS);
	fake_deafen(east);
	put(east, "/app/b", "stray");
	second = start(host_a, FINISH);
	pass_time(1 * SECONDS);
	repair(east);
	ends(first, 1, "other clients have changed");
	ends(second, 1, "changed 2 keys");
}

static void the_watch_resumes_after_an_outage(void **state KV_UNUSED)
{
	cut_over();
	take_down(east);
	pass_time(5 * SECONDS);
	put(east, "/app/b", "stray");
	repair(east);
	pass_time(40 * SECONDS);
	run(host_a, "status", 0, "changed /b");
}

/* ---- an old store that cannot be checked ---- */

static void an_old_store_that_cannot_be_listed_blocks(void **state KV_UNUSED)
{
	cut_over();
	refuse(east, FAKE_READS, "/app", KV_DENIED);
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void a_key_that_cannot_be_read_blocks(void **state KV_UNUSED)
{
	cut_over();
	refuse(east, FAKE_READS, "/app/b", KV_TIMED_OUT);
	put(east, "/app/b", "stray");
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void an_old_store_that_hangs_blocks(void **state KV_UNUSED)
{
	cut_over();
	stall(east, FAKE_READS, "/app");
	run(host_a, FINISH, 1, "it does not answer");
	expect_way_back();
}

static void a_state_file_that_cannot_be_read_blocks(void **state KV_UNUSED)
{
	cut_over();
	damage_state(host_a, "conflict");
	run(host_a, FINISH, 1, "could not be checked");
	expect_way_back();
}

static void a_way_back_that_is_stopped_meanwhile_blocks(void **state KV_UNUSED)
{
	struct process *finish;

	cut_over();
	stall(east, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(east) > 0);
	reload(host_a, APP_WITH("max_delete: 5"));
	ends(finish, 1, "the reverse route was stopped");
	expect_way_back();
}

/* ---- other commands ---- */

static void a_switch_back_that_begins_meanwhile_blocks(void **state KV_UNUSED)
{
	struct process *finish, *back;

	cut_over();
	stall(east, FAKE_READS, "/app");
	finish = start(host_a, FINISH);
	AWAIT(refusals(east) > 0);
	back = start(host_a, "cutover app --back");
	pass_time(1 * SECONDS);
	repair(east);
	ends(finish, 1, "is being switched back");
	ends(back, 0, "");
	mirrors_from(host_a, "app", east);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_write_that_the_watch_has_missed_is_found),
	    STORY(a_write_that_the_way_back_has_overwritten_is_found),
	    STORY(more_writes_than_the_queue_holds_are_all_found),
	    STORY(only_a_scan_that_begins_after_the_command_counts),
	    STORY(the_watch_resumes_after_an_outage),
	    STORY(an_old_store_that_cannot_be_listed_blocks),
	    STORY(a_key_that_cannot_be_read_blocks),
	    STORY(an_old_store_that_hangs_blocks),
	    STORY(a_state_file_that_cannot_be_read_blocks),
	    STORY(a_way_back_that_is_stopped_meanwhile_blocks),
	    STORY(a_switch_back_that_begins_meanwhile_blocks),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
