/* test_delete_never.c: `rollback: hold` also holds a route that deletes
 * nothing, if its source has lost keys. */
#include <stdio.h>

#include "story_team.h"

#define LINK(name, source, target)                             \
	"- {name: " name ", source: 'fake://" source "/app', " \
	"target: 'fake://" target "/app', rollback: hold, delete: never}\n"
#define KEEPS "routes:\n" LINK("app", "east:1", "west:1")
#define MOVED "routes:\n" LINK("app", "east:2", "west:1")
#define PAIR KEEPS LINK("back", "west:1", "east:1")
#define LACKS_TWO "the source lacks 2 mirrored keys"
#define PATIENCE_MS (900 * SECONDS)

/* The source has a and b. The target has kept c, too. */
static void begin_with_kept_copy(const char *conf)
{
	begin_mirror(conf);
	erase(east, "/app/c");
	pass_time(10 * SECONDS);
}

static void wipe_source(void)
{
	fake_restore(east, 0, true);
	await_text(host_a, LACKS_TWO, PATIENCE_MS);
}

static void refill_undoes_defaults(struct machine *m)
{
	put(east, "/app/a", "default");
	await_text(m, "lacks 1 mirrored key, and the route would overwrite 1",
		   PATIENCE_MS);
	assert_true(has(west, "/app/a", "1"));
	run(m, "refill app", 0, "2 keys written");
	run(m, "wait app", 0, "");
	pass_time(10 * SECONDS);
	assert_true(has(east, "/app/a", "1") && has(east, "/app/b", "1"));
	assert_true(has(east, "/app/c", NULL) && has(west, "/app/c", "1"));
}

static void release_deletes_nothing(void)
{
	const char *shown = strstr(status_at(host_a), "--hold ");
	char id[32];

	PRE(shown != NULL);
	assert_int_equal(sscanf(shown, "--hold %31s", id), 1);
	ends(site_spawn(host_a, "ctl release app --hold %s", id), 0, "");
	put(east, "/app/d", "new");
	AWAIT(has(west, "/app/d", "new"));
	pass_time(PATIENCE_MS);
	run(host_a, "status app --json", 0, PHASE("FOLLOWING"));
	assert_int_equal(count_keys(west, "/app/", "1"), 3);
}

/* ---- the route waits ---- */

static void a_wiped_source_is_refilled(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	wipe_source();
	run(host_a, "status app --json", 0, "\"overwrites\":0,\"deletes\":0");
	refill_undoes_defaults(host_a);
}

static void begin_gap_with_many_keys(void)
{
	infer_deletes(east);
	begin_with_kept_copy(KEEPS);
	put_many(east, "/app/job", 40);
	put_many(east, "/app/beat", 12);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
}

static void a_wipe_leaves_no_proof(void **state KV_UNUSED)
{
	begin_gap_with_many_keys();
	fake_restore(east, 0, false);
	for (int i = 0; i < 200; i++) {
		put(east, "/elsewhere", "busy");
	}
	put(east, "/app/a", "default");
	put_many(east, "/app/beat", 12);
	start_agent(host_a);
	await_text(host_a, "lacks 41 mirrored keys", PATIENCE_MS);
	run(host_a, "refill app", 0, "42 keys written");
	assert_true(has(east, "/app/a", "1") && has(east, "/app/c", NULL));
}

static void consume_jobs_during_gap(void)
{
	char name[32];

	begin_gap_with_many_keys();
	for (int i = 0; i < 40; i++) {
		(void)snprintf(name, sizeof name, "/app/job%05d", i);
		erase(east, name);
	}
	put_many(east, "/app/beat", 12);
}

static void but_a_drained_queue_is_no_wipe(void **state KV_UNUSED)
{
	consume_jobs_during_gap();
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
}

static void nor_is_a_tree_that_has_turned_over(void **state KV_UNUSED)
{
	consume_jobs_during_gap();
	erase(east, "/app/a");
	erase(east, "/app/b");
	put_many(east, "/app/next", 30);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
}

static void a_restore_loses_only_a_new_key(void **state KV_UNUSED)
{
	uint64_t backup;

	infer_deletes(east);
	begin_with_kept_copy(KEEPS);
	backup = east->index;
	put(east, "/app/d", "new");
	run(host_a, "wait app", 0, "");
	fake_restore(east, backup, false);
	await_text(host_a, "lacks 1 mirrored key", PATIENCE_MS);
	run(host_a, "refill app", 0, "1 key written");
	assert_true(has(east, "/app/d", "new"));
}

static void a_source_is_rebuilt_at_a_new_address(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	east->first_port = 2;
	fake_cut(east);
	fake_restore(east, 0, true);
	reload(host_a, MOVED);
	await_text(host_a, LACKS_TWO, PATIENCE_MS);
	refill_undoes_defaults(host_a);
}

static void the_doubt_outlasts_a_restart(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	wipe_source();
	kill_agent(host_a);
	take_down(east);
	start_agent(host_a);
	pass_time(10 * SECONDS);
	assert_false(says(host_a, "overwrite 0 keys"));
	repair(east);
	await_text(host_a, LACKS_TWO, PATIENCE_MS);
	refill_undoes_defaults(host_a);
}

static void the_doubt_outlasts_a_take_over(void **state KV_UNUSED)
{
	begin_with_kept_copy(HA KEEPS);
	wipe_source();
	kill_agent(host_a);
	start_agent(host_b);
	await_text(host_b, LEADS, PATIENCE_MS);
	await_text(host_b, LACKS_TWO, PATIENCE_MS);
	refill_undoes_defaults(host_b);
}

static void a_pair_is_refilled(void **state KV_UNUSED)
{
	begin_with_kept_copy(PAIR);
	wipe_source();
	refill_undoes_defaults(host_a);
}

/* ---- other ways out ---- */

static void a_release_keeps_the_copies(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	wipe_source();
	release_deletes_nothing();
}

static void a_released_pair_keeps_the_copies(void **state KV_UNUSED)
{
	begin_with_kept_copy(PAIR);
	wipe_source();
	release_deletes_nothing();
}

static void a_failover_needs_no_force(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	wipe_source();
	run(host_a, "failover app", 0, "");
}

static void the_doubt_ends_when_the_keys_return(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	wipe_source();
	put(east, "/app/a", "1");
	put(east, "/app/b", "1");
	await_in_phase(host_a, "FOLLOWING", PATIENCE_MS);
}

/* ---- the route does not wait ---- */

static void earlier_deletes_are_no_loss(void **state KV_UNUSED)
{
	begin_with_kept_copy(KEEPS);
	fake_restore(east, east->index, true);
	put(east, "/app/d", "new");
	AWAIT(has(west, "/app/d", "new"));
}

static void deletes_during_a_stop_are_no_loss(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_with_kept_copy(KEEPS);
	stop_agent(host_a);
	erase(east, "/app/a");
	erase(east, "/app/b");
	start_agent(host_a);
	put(east, "/app/d", "new");
	AWAIT(has(west, "/app/d", "new"));
}

static void a_pair_keeps_a_copy_that_a_client_changes(void **state KV_UNUSED)
{
	begin_with_kept_copy(PAIR);
	put(west, "/app/c", "theirs");
	pass_time(10 * SECONDS);
	run(host_a, "ctl reconcile app", 0, "");
	pass_time(PATIENCE_MS);
	assert_true(has(east, "/app/c", NULL) && has(west, "/app/c", "theirs"));
	put(east, "/app/c", "again");
	AWAIT(has(west, "/app/c", "again"));
	assert_int_equal(count_keys(disk, "", "theirs"), 1);
}

static void a_pair_copies_a_kept_key_after_a_wipe(void **state KV_UNUSED)
{
	put_many(east, "/other/k",
		 100); /* the old history has higher indexes */
	begin_with_kept_copy(PAIR);
	put(west, "/app/c", "theirs");
	pass_time(10 * SECONDS);
	wipe_source();
	run(host_a, "refill app", 0, "2 keys written");
	pass_time(10 * SECONDS);
	put(east, "/app/c", "again");
	AWAIT(has(west, "/app/c", "again"));
	assert_int_equal(count_keys(disk, "", "theirs"), 1);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_wiped_source_is_refilled),
	    STORY(a_wipe_leaves_no_proof),
	    STORY(but_a_drained_queue_is_no_wipe),
	    STORY(nor_is_a_tree_that_has_turned_over),
	    STORY(a_restore_loses_only_a_new_key),
	    STORY(a_source_is_rebuilt_at_a_new_address),
	    STORY(the_doubt_outlasts_a_restart),
	    STORY(the_doubt_outlasts_a_take_over),
	    STORY(a_pair_is_refilled),
	    STORY(a_release_keeps_the_copies),
	    STORY(a_released_pair_keeps_the_copies),
	    STORY(a_failover_needs_no_force),
	    STORY(the_doubt_ends_when_the_keys_return),
	    STORY(earlier_deletes_are_no_loss),
	    STORY(deletes_during_a_stop_are_no_loss),
	    STORY(a_pair_keeps_a_copy_that_a_client_changes),
	    STORY(a_pair_copies_a_kept_key_after_a_wipe),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
