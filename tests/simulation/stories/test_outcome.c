/* test_outcome.c: exit code 1 means that the route has not switched, and will
 * not. */
#include "story.h"

/* Returns when the command's mark is on its way, and will arrive later. */
static struct process *send_late_mark(struct machine *m, const char *command)
{
	struct process *p;

	west->kind.caps.write_timeout_ms = 20 * SECONDS;
	p = start(m, command);
	await_point("cutover.switch");
	lose_mark_write(west, FATE_LATER);
	return p;
}

/* ---- the agent dies ---- */

static void dies_with_a_mark_on_its_way(const char *conf)
{
	struct process *cutover;

	begin_mirror(conf);
	cutover = send_late_mark(host_a, "cutover app");
	kill_agent(host_a);
	start_agent(host_a);
	ends(cutover, 3, "the primary mark may still arrive");
	assert_null(strstr(cutover->output, "start the writers"));
}

static void the_mark_of_a_dead_agent_may_arrive(void **state KV_UNUSED)
{
	dies_with_a_mark_on_its_way(APP);
	AWAIT(primary_of(host_a, "app") == west);
}

static void an_agent_that_dies_earlier_has_sent_nothing(void **state KV_UNUSED)
{
	static const char *const points[] = {"cutover.look", "cutover.freeze",
					     "cutover.verified"};

	begin_mirror(APP);
	for (size_t i = 0; i < KV_COUNT(points); i++) {
		struct process *cutover = start(host_a, "cutover app");

		await_point(points[i]);
		kill_agent(host_a);
		start_agent(host_a);
		ends(cutover, 1, "the agent was restarted");
		mirrors_from(host_a, "app", east);
	}
}

static void a_lost_state_file_proves_nothing(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.verified");
	kill_agent(host_a);
	lose_state(host_a);
	start_agent(host_a);
	ends(cutover, 3, "repeat the command");
	run(host_a, "cutover app", 0, "Switched");
}

/* ---- a second write of the mark is denied ---- */

static void
a_failover_without_an_agent_may_have_switched(void **state KV_UNUSED)
{
	struct process *failover;

	begin_mirror(APP);
	take_down(east);
	failover = send_late_mark(host_b, "failover app");
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	ends(failover, 3, "the result of the failover is unknown");
}

static void
a_cutover_that_records_nothing_may_have_switched(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = send_late_mark(host_a, "cutover app");
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	fill_state(host_a);
	ends(cutover, 3, "the primary mark may still arrive");
	assert_null(strstr(cutover->output, "start the writers"));
}

/* ---- another command ---- */

static void a_standby_that_cannot_look_knows_no_result(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	start_agent(host_b);
	cutover = start(host_a, "cutover app --quiet 30s");
	await_point("cutover.verified");
	stall(west, FAKE_READS, MARKS);
	run(host_b, "ctl pause app", 0, "");
	ends(cutover, 3, "keep the writers stopped");
}

static void an_agent_that_leads_again_knows_the_result(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = start(host_a, "cutover app --quiet 30s");
	await_point("cutover.freeze");
	pass_time(1 * SECONDS);
	fake_lease_end(fake_lease_find(west, west->lock_lease));
	ends(cutover, 1, "start the writers again");
	mirrors_from(host_a, "app", east);
}

static void a_failover_that_is_overtaken_is_no_refusal(void **state KV_UNUSED)
{
	struct process *first;

	begin_mirror(APP);
	take_down(east);
	first = start(host_a, "failover app");
	await_point("cutover.switch");
	agent_on(host_a)->frozen_until_ms = story_now() + 8 * SECONDS;
	pass_time(1 * SECONDS);
	run(host_b, "failover app", 0, "is now primary");
	ends(first, 3, "switched meanwhile");
}

/* The agent wakes too late to read the marks again. */
static void
a_mark_that_is_in_the_way_is_no_reason_to_go_back(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.switch");
	agent_on(host_a)->frozen_until_ms = story_now() + 15 * SECONDS;
	run(host_b, "failover app --force", 0, "is now primary");
	ends(cutover, 3, "keep the writers stopped");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(the_mark_of_a_dead_agent_may_arrive),
	    STORY(an_agent_that_dies_earlier_has_sent_nothing),
	    STORY(a_lost_state_file_proves_nothing),
	    STORY(a_failover_without_an_agent_may_have_switched),
	    STORY(a_cutover_that_records_nothing_may_have_switched),
	    STORY(a_standby_that_cannot_look_knows_no_result),
	    STORY(an_agent_that_leads_again_knows_the_result),
	    STORY(a_failover_that_is_overtaken_is_no_refusal),
	    STORY(a_mark_that_is_in_the_way_is_no_reason_to_go_back),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
