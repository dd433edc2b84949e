/* test_strict.c: with `rollback: strict`, a route without a ledger waits before
 * it copies over other data. */
#include <stdio.h>

#include "story.h"

#define STRICT APP_WITH("rollback: strict")
#define WAITS "no ledger to show which store is newer"

/* The source is restored from a backup, and the agent's disk is gone. The
 * target has a newer /app/a and an additional /app/new, and lacks /app/b. */
static void lose_site(void)
{
	uint64_t backup = east->index;

	erase(east, "/app/b");
	put(east, "/app/new", "1");
	put(east, "/app/a", "newer");
	AWAIT(has(west, "/app/a", "newer") && has(west, "/app/b", NULL));
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore(east, backup, false);
}

static void expect_wait(struct machine *m)
{
	pass_time(400 * SECONDS); /* it has compared again by then */
	run(m, "status", 0, WAITS);
	assert_true(has(west, "/app/a", "newer"));
}

static void begin_doubt(void)
{
	begin_mirror(STRICT);
	lose_site();
	start_agent(host_a);
	expect_wait(host_a);
}

static void restart(struct machine *m)
{
	kill_agent(m);
	start_agent(m);
}

static void release(struct machine *m)
{
	struct process *p = start(m, "status");
	char hold[32], command[96];

	ends(p, 0, "--hold ");
	assert_int_equal(
	    sscanf(strstr(p->output, "--hold "), "--hold %31s", hold), 1);
	(void)snprintf(command, sizeof command, "ctl release app --hold %s",
		       hold);
	run(m, command, 0, "");
}

/* ---- what waits ---- */

static void an_old_rehearsal_exempts_no_new_agent(void **state KV_UNUSED)
{
	begin_mirror(STRICT);
	run(host_a, "failover app --force", 0, "");
	run(host_a, "cutover app --forget", 0, "");
	pass_time(60 * SECONDS);
	lose_site();
	start_agent(host_a);
	expect_wait(host_a);
	restart(host_a);
	expect_wait(host_a);
	assert_true(has(west, "/app/b", NULL));
}

static void a_key_that_the_source_lacks_is_enough(void **state KV_UNUSED)
{
	begin_mirror(STRICT);
	kill_agent(host_a);
	lose_state(host_a);
	erase(east, "/app/c");
	put(east, "/app/0", "comes before all keys of the target");
	start_agent(host_a);
	pass_time(60 * SECONDS);
	run(host_a, "status", 0, "has 1 that the source lacks");
	reload(host_a, APP_WITH("rollback: strict, exclude: [/c]"));
	mirrors_from(host_a, "app", east);
}

static void a_new_agent_doubts_a_reverse_route(void **state KV_UNUSED)
{
	begin_mirror(STRICT);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	kill_agent(host_a);
	put(west, "/app/a", "default");
	start_agent(host_b);
	pass_time(60 * SECONDS);
	run(host_b, "status", 0, WAITS);
	assert_true(has(east, "/app/a", "1"));
}

static void a_rollback_during_the_first_copy_waits(void **state KV_UNUSED)
{
	uint64_t backup;

	put(east, "/app/a", "1");
	put_many(east, "/app/more", 200);
	backup = east->index;
	put(east, "/app/a", "newer");
	machine_write_conf(host_a,
			   APP_WITH("rollback: strict, max_writes: 10"));
	start_agent(host_a);
	AWAIT(has(west, "/app/more00020", "1"));
	fake_restore(east, backup, false);
	put_many(east, "/elsewhere/", 10); /* the index catches up */
	pass_time(400 * SECONDS);
	run(host_a, "status", 0, "went back or was replaced");
	assert_true(has(west, "/app/a", "newer"));
}

static void an_interrupted_first_copy_continues(void **state KV_UNUSED)
{
	begin_mirror(APP);
	put_many(east, "/cfg/more", 200);
	reload(host_a, APP ROUTE("cfg", ", rollback: strict, max_writes: 10"));
	AWAIT(has(west, "/cfg/more00020", "1"));
	kill_agent(host_a);
	assert_true(has(west, "/cfg/more00199", NULL));
	put(east, "/cfg/a", "2");
	start_agent(host_a);
	AWAIT(has(west, "/cfg/a", "2") && has(west, "/cfg/more00199", "1"));
	assert_int_equal(count_keys(disk, "/a", "1"), 0);
}

static void a_pair_does_not_wait(void **state KV_UNUSED)
{
	put(west, "/app/theirs", "1");
	begin_mirror(APP_WITH(
	    "rollback: strict, prefer: source") "- {name: reverse, source: "
						"'fake://west:1/app', target: "
						"'fake://east:1/app', "
						"rollback: strict}\n");
	AWAIT(has(east, "/app/theirs", "1"));
}

static void a_shared_target_does_not_wait(void **state KV_UNUSED)
{
	put(west, "/app/theirs", "1");
	put(east, "/cfg/own", "1");
	begin_mirror(STRICT "- {name: cfg, source: 'fake://east:1/cfg', "
			    "target: 'fake://west:1/app', rollback: strict}\n");
	AWAIT(has(west, "/app/own", "1"));
}

/* ---- how the doubt ends ---- */

static void a_release_ends_it_but_no_refill(void **state KV_UNUSED)
{
	begin_doubt();
	run(host_a, "refill app", 1, "has no ledger");
	release(host_a);
	AWAIT(has(west, "/app/a", "1"));
	assert_int_equal(count_keys(disk, "/a", "newer"), 1);
	assert_true(has(west, "/app/new", "1"));
}

static void equality_ends_it(void **state KV_UNUSED)
{
	begin_doubt();
	put(east, "/app/a", "newer");
	expect_wait(host_a);
	put(east, "/app/new", "1");
	pass_time(400 * SECONDS);
	mirrors_from(host_a, "app", east);
}

static void follow_ends_it_but_not_hold(void **state KV_UNUSED)
{
	begin_doubt();
	reload(host_a, APP_WITH("rollback: hold"));
	expect_wait(host_a);
	reload(host_a, APP_THAT_FOLLOWS);
	AWAIT(has(west, "/app/a", "1"));
}

static void a_failover_says_what_is_missing(void **state KV_UNUSED)
{
	begin_doubt();
	run(host_a, "status", 0, "which lacks 1 of the source's keys");
	kill_agent(host_a);
	run(host_a, "failover app", 0, "it lacks 1 of the old store's keys");
	start_agent(host_a);
	pass_time(60 * SECONDS);
	run(host_a, "failover app --rejoin", 0, "");
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --back", 0, "");
	mirrors_from(host_a, "app", east);
}

/* ---- a person has chosen the primary ---- */

static void forget_ends_it(void **state KV_UNUSED)
{
	begin_doubt();
	run(host_a, "failover app", 0, "");
	run(host_a, "cutover app --forget", 0, "");
	restart(host_a);
	AWAIT(has(west, "/app/a", "1"));
}

/* The state of host_b knows the failover, but not how it has ended. */
static void end_failover_elsewhere(const char *command)
{
	begin_mirror(STRICT);
	run(host_a, "failover app --force", 0, "");
	start_agent(host_b);
	pass_time(60 * SECONDS);
	kill_agent(host_b);
	run(host_a, command, 0, "");
	kill_agent(host_a);
}

static void a_known_switch_is_forgotten(void **state KV_UNUSED)
{
	end_failover_elsewhere("cutover app --forget");
	put(east, "/app/a", "2");
	start_agent(host_b);
	AWAIT(has(west, "/app/a", "2"));
}

static void a_known_switch_is_rejoined(void **state KV_UNUSED)
{
	end_failover_elsewhere("failover app --rejoin");
	put(west, "/app/a", "2");
	start_agent(host_b);
	AWAIT(has(east, "/app/a", "2"));
}

static void it_outlasts_a_take_over(void **state KV_UNUSED)
{
	begin_doubt();
	reload(host_a, HA STRICT);
	expect_wait(host_a);
	kill_agent(host_a);
	lose_state(host_a);
	start_agent(host_a);
	expect_wait(host_a);
	run(host_a, "failover app", 0, "it lacks 1 of the old store's keys");
	run(host_a, "cutover app --forget", 0, "");
	AWAIT(has(west, "/app/a", "1"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(an_old_rehearsal_exempts_no_new_agent),
	    STORY(a_key_that_the_source_lacks_is_enough),
	    STORY(a_new_agent_doubts_a_reverse_route),
	    STORY(a_rollback_during_the_first_copy_waits),
	    STORY(an_interrupted_first_copy_continues),
	    STORY(a_pair_does_not_wait),
	    STORY(a_shared_target_does_not_wait),
	    STORY(a_release_ends_it_but_no_refill),
	    STORY(equality_ends_it),
	    STORY(follow_ends_it_but_not_hold),
	    STORY(a_failover_says_what_is_missing),
	    STORY(forget_ends_it),
	    STORY(a_known_switch_is_forgotten),
	    STORY(a_known_switch_is_rejoined),
	    STORY(it_outlasts_a_take_over),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
