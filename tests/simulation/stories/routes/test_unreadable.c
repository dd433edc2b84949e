/* test_unreadable.c: a store is restored while ZooKeeper does not let the route
 * read /app/team. The rows below that key must not keep the numbers of the
 * history that has ended. */
#include <stdio.h>

#include "../story_team.h"

#define MINUTE (60 * SECONDS)
#define LOST 100

/* Returns the index of a backup that lacks the LOST keys. */
static uint64_t mirror_team(const char *conf)
{
	uint64_t backup;

	infer_deletes(east);
	east->kind.caps.resumable = east->kind.caps.denies_keys = true;
	east->kind.czxid = east->kind.runs = east->kind.only_newer = true;
	put(east, "/app/team", "top");
	put(east, "/app/team/edited", "older");
	begin_mirror(conf);
	backup = east->index;
	put_many(east, "/app/team/n", LOST);
	put(east, "/app/team/edited", "newer");
	put(east, "/app/a", "2");
	run(host_a, "wait app", 0, "");
	return backup;
}

static void hide_team(void)
{
	east->hidden = slice_str("/app/team");
}

static void show_team(void)
{
	east->hidden = slice_str("");
}

static void restore_source(uint64_t backup)
{
	fake_restore(east, backup, false);
	hide_team();
	AWAIT(has(west, "/app/a", "1"));
	pass_time(MINUTE);
}

/* The new history passes the indexes of the old one. */
static void write_elsewhere(void)
{
	for (unsigned i = 0; i < 2 * LOST; i++) {
		put(east, "/cfg/a", "traffic");
	}
}

static void release_deletes(struct machine *m)
{
	const char *shown = strstr(status_at(m), "--hold ");
	char id[32];

	PRE(shown != NULL);
	assert_int_equal(sscanf(shown, "--hold %31s", id), 1);
	ends(site_spawn(m, "ctl release app --hold %s", id), 0, "");
}

static void expect_held_and_then_saved(struct machine *m)
{
	await_in_phase(m, "HELD", 5 * MINUTE);
	pass_time(MINUTE);
	assert_int_equal(count_keys(west, "/app/team/n", ""), LOST);
	release_deletes(m);
	AWAIT(count_keys(west, "/app/team/n", "") == 0);
	assert_int_equal(count_keys(disk, "/team/n", "1"), LOST);
}

static void lost_keys_wait_after_a_restart(void **state KV_UNUSED)
{
	restore_source(mirror_team(APP_THAT_FOLLOWS));
	stop_agent(host_a);
	write_elsewhere();
	put(east, "/app/b", "2");
	show_team();
	start_agent(host_a);
	expect_held_and_then_saved(host_a);
}

static void lost_keys_wait_after_a_take_over(void **state KV_UNUSED)
{
	restore_source(mirror_team(HA APP_THAT_FOLLOWS));
	kill_agent(host_a);
	write_elsewhere();
	put(east, "/app/b", "2");
	show_team();
	start_agent(host_b);
	expect_held_and_then_saved(host_b);
}

static void lost_keys_wait_when_the_right_returns(void **state KV_UNUSED)
{
	restore_source(mirror_team(APP_THAT_FOLLOWS));
	show_team();
	expect_held_and_then_saved(host_a);
}

static void an_undone_edit_is_saved(void **state KV_UNUSED)
{
	restore_source(mirror_team(APP_THAT_FOLLOWS));
	write_elsewhere();
	put(east, "/app/team/edited", "rewritten");
	show_team();
	pass_time(2 * MINUTE);
	assert_true(has(west, "/app/team/edited", "rewritten"));
	assert_int_equal(count_keys(disk, "/team/edited", "newer"), 1);
}

static void a_restored_target_gets_the_keys_later(void **state KV_UNUSED)
{
	uint64_t backup;

	(void)mirror_team(APP);
	backup = west->index;
	put(east, "/app/team/edited", "newest");
	put(east, "/app/team/added", "1");
	put(east, "/app/a", "3");
	run(host_a, "wait app", 0, "");
	hide_team();
	fake_restore(west, backup, false);
	AWAIT(has(west, "/app/a", "3"));
	pass_time(5 * MINUTE);
	run(host_a, "status --json", 0, "\"reconciles\":2,");
	show_team();
	pass_time(2 * MINUTE);
	assert_true(has(west, "/app/team/edited", "newest"));
	assert_true(has(west, "/app/team/added", "1"));
}

/* The rows lose both their indexes and their versions. */
static void copies_stay_ours_if_both_are_restored(void **state KV_UNUSED)
{
	uint64_t source_backup = mirror_team(APP_THAT_FOLLOWS),
		 target_backup = west->index;

	put(east, "/app/a", "3");
	run(host_a, "wait app", 0, "");
	stop_agent(host_a);
	fake_restore(east, source_backup, false);
	fake_restore(west, target_backup, false);
	hide_team();
	start_agent(host_a);
	AWAIT(has(west, "/app/a", "1"));
	pass_time(MINUTE);
	show_team();
	expect_held_and_then_saved(host_a);
	run(host_a, "status --json", 0, "\"foreign\":0,");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(lost_keys_wait_after_a_restart),
	    STORY(lost_keys_wait_after_a_take_over),
	    STORY(lost_keys_wait_when_the_right_returns),
	    STORY(an_undone_edit_is_saved),
	    STORY(a_restored_target_gets_the_keys_later),
	    STORY(copies_stay_ours_if_both_are_restored),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
