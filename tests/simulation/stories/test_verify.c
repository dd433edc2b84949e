/* test_verify.c: `ctl verify --wait` passes only what it has compared. */
#include "story.h"

#define VERIFY "ctl verify app --wait"
/* A comparison takes longer than the command's --timeout. */
#define SLOW APP_WITH("verify: {rate: 1}")
#define ONE_DIFFERS "changed /a\napp: compared 43 keys; 1 differs.\n"

/* Leaves a clean result, which no later command may take for its own. */
static void begin_verified(const char *conf)
{
	put_many(east, "/app/k", 40);
	begin_mirror(conf);
	run(host_a, VERIFY, 0, "app: compared 43 keys; no differences.\n");
}

static struct process *start_with_difference(struct machine *m)
{
	struct process *p;

	put(west, "/app/a", "theirs");
	p = start(m, VERIFY);
	pass_time(15 * SECONDS);
	assert_false(process_has_ended(p));
	return p;
}

static void an_earlier_comparison_does_not_count(void **state KV_UNUSED)
{
	begin_verified(SLOW);
	run(host_a, "ctl verify app", 0,
	    "app: FOLLOWING\nVerification started");
	pass_time(15 * SECONDS);
	ends(start_with_difference(host_a), 1, ONE_DIFFERS);
}

static void a_restart_is_awaited(void **state KV_UNUSED)
{
	struct process *p;

	begin_verified(SLOW);
	p = start_with_difference(host_a);
	kill_agent(host_a);
	pass_time(5 * SECONDS);
	start_agent(host_a);
	ends(p, 1, ONE_DIFFERS);
}

static void a_standby_gives_a_new_result(void **state KV_UNUSED)
{
	begin_verified(HA SLOW);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_a, "ctl verify app", 0, "");
	pass_time(15 * SECONDS);
	ends(start_with_difference(host_b), 1, ONE_DIFFERS);
}

static void two_agents_are_asked_at_once(void **state KV_UNUSED)
{
	struct process *p;

	begin_verified(HA SLOW);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_a, "ctl verify app", 0, "");
	pass_time(5 * SECONDS);
	p = start_with_difference(host_a);
	run(host_b, VERIFY, 1, ONE_DIFFERS);
	ends(p, 1, ONE_DIFFERS);
}

static void an_unfinished_comparison_fails(void **state KV_UNUSED)
{
	struct process *p;

	begin_verified(SLOW);
	run(host_a, "ctl verify other --wait", 2, "'other'");
	p = start_with_difference(host_a);
	run(host_a, "ctl cancel app", 0, "");
	ends(p, 3, "app was not verified: the comparison was canceled");

	p = start_with_difference(host_a);
	run(host_a, "ctl pause app", 0, "");
	ends(p, 3, "the route is paused");
	run(host_a, "ctl resume app", 0, "");

	take_down(east);
	run(host_a, VERIFY, 3, "no progress for 30");
	kill_agent(host_a);
	run(host_a, VERIFY, 3, "no agent");
}

static void held_deletes_are_differences(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_verified(APP_WITH("max_delete: 1"));
	erase(east, "/app/a");
	erase(east, "/app/b");
	erase(east, "/app/c");
	run(host_a, "wait app", 1, "the deletes are held");
	run(host_a, VERIFY, 1,
	    "keys missing at the source, with the delete held");
}

static void revived_keys_count_once(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_verified(APP);
	backup = west->index;
	erase(east, "/app/a");
	erase(east, "/app/b");
	put(east, "/app/c", "newer");
	run(host_a, "wait app", 0, "");
	fake_restore(west, backup, false);
	AWAIT(has(west, "/app/c", "newer"));
	pass_time(5 * SECONDS);
	run(host_a, VERIFY, 1, "; 2 differ.\n  including 2 keys missing");
	put(west, "/app/c", "theirs");
	run(host_a, VERIFY, 1, "; 3 differ.\n");
}

static void a_route_in_doubt_is_not_verified(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_verified(APP);
	backup = east->index;
	put(east, "/app/a", "newer");
	run(host_a, "wait app", 0, "");
	fake_restore(east, backup, false);
	run(host_a, VERIFY, 3, "the route waits for your decision");
}

#define OUTDATED "Z (outdated), no differences"
#define CURRENT "Z, no differences"

static void roll_back_verified(const char *conf)
{
	uint64_t backup;

	begin_verified(conf);
	backup = east->index;
	put(east, "/app/a", "newer");
	run(host_a, "wait app", 0, "");
	run(host_a, "status app -v", 0, CURRENT);
	fake_restore(east, backup, false);
	pass_time(30 * SECONDS);
}

static void a_doubt_outdates_the_result(void **state KV_UNUSED)
{
	roll_back_verified(APP);
	run(host_a, "status app -v", 0, OUTDATED);
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(10 * SECONDS);
	run(host_a, "refill app", 0, "");
	run(host_a, "wait app", 0, "");
	run(host_a, "status app -v", 0, OUTDATED);
	run(host_a, VERIFY, 0, "");
	run(host_a, "status app -v", 0, CURRENT);
}

static void a_takeover_renews_the_result(void **state KV_UNUSED)
{
	roll_back_verified(HA APP);
	run(host_a, "refill app", 0, "");
	start_agent(host_b);
	pass_time(30 * SECONDS);
	kill_agent(host_a);
	pass_time(30 * SECONDS);
	run(host_b, "status app -v", 0, CURRENT);
}

static void held_deletes_outdate_the_result(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_verified(APP_WITH("max_delete: 0"));
	erase(east, "/app/a");
	pass_time(10 * SECONDS);
	run(host_a, "status app -v", 0, OUTDATED);
	run(host_a, VERIFY, 1, "");
	run(host_a, "refill app", 0, "");
	run(host_a, "status app -v", 0, OUTDATED);
	run(host_a, VERIFY, 0, "");
	run(host_a, "status app -v", 0, CURRENT);
}

static void a_wiped_target_outdates_the_result(void **state KV_UNUSED)
{
	begin_verified(APP);
	fake_restore(west, 0, false);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
	run(host_a, "status app -v", 0, OUTDATED);
	run(host_a, VERIFY, 0, "");
	run(host_a, "status app -v", 0, CURRENT);
}

static void find_difference(const char *conf)
{
	begin_verified(conf);
	put(west, "/app/a", "theirs");
	run(host_a, VERIFY, 1, ONE_DIFFERS);
}

static void a_repair_outdates_the_result(void **state KV_UNUSED)
{
	find_difference(APP);
	run(host_a, "ctl reconcile app", 0, "");
	AWAIT(has(west, "/app/a", "1"));
	pass_time(5 * SECONDS);
	run(host_a, "status app -v", 0, OUTDATED);
	kill_agent(host_a);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	run(host_a, "status app -v", 0, CURRENT);
}

static void half_a_comparison_outdates_the_result(void **state KV_UNUSED)
{
	find_difference(SLOW);
	put(east, "/app/a", "repaired");
	run(host_a, "ctl verify app", 0, "");
	pass_time(15 * SECONDS);
	run(host_a, "status app -v", 0, OUTDATED);
	pass_time(60 * SECONDS);
	run(host_a, "status app -v", 0, CURRENT);
}

static void a_switched_route_names_its_reverse(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "ctl verify app", 3, "the reverse route app-back");
	run(host_a, VERIFY, 3, "the reverse route app-back");
	run(host_a, "ctl verify --wait", 2, "name one, such as app-back");
	run(host_a, "ctl verify app-back --wait", 0, "no differences");
	run(host_a, "cutover app --finish", 0, "");
	run(host_a, VERIFY, 3, "remove it from the configuration");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(an_earlier_comparison_does_not_count),
	    STORY(a_restart_is_awaited),
	    STORY(a_standby_gives_a_new_result),
	    STORY(two_agents_are_asked_at_once),
	    STORY(an_unfinished_comparison_fails),
	    STORY(held_deletes_are_differences),
	    STORY(revived_keys_count_once),
	    STORY(a_route_in_doubt_is_not_verified),
	    STORY(a_doubt_outdates_the_result),
	    STORY(a_takeover_renews_the_result),
	    STORY(held_deletes_outdate_the_result),
	    STORY(a_repair_outdates_the_result),
	    STORY(half_a_comparison_outdates_the_result),
	    STORY(a_switched_route_names_its_reverse),
	    STORY(a_wiped_target_outdates_the_result),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
