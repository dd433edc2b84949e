/* test_group.c: of several routes, either all switch or none. The mark of app
 * decides, after cfg has got a pending one. */
#include "state/summary.h"
#include "story.h"

/* The marks of this cfg can be refused apart from those of app. */
#define OWN_CFG ROUTE("cfg", ", meta_prefix: /.kvmirror/cfg")
#define APP_AND_OWN_CFG APP OWN_CFG
#define CFG_MARKS "/.kvmirror/cfg/primary"

static void all_mirror_from(struct machine *m, struct fake_world *w)
{
	mirrors_from(m, "app", w);
	mirrors_from(m, "cfg", w);
	AWAIT(count_keys(west, "/primary/", "pending") == 0);
}

static struct process *cut_over_until(const char *point)
{
	struct process *cutover = start(host_a, "cutover app cfg");

	await_point(point);
	return cutover;
}

/* ---- the command fails ---- */

static void a_difference_in_one_route_aborts_all(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	put(west, "/cfg/b", "damaged");
	run(host_a, "cutover app cfg", 1, "1 key differs");
	all_mirror_from(host_a, east);
}

static void
none_switches_if_a_pending_mark_cannot_be_written(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_OWN_CFG);
	cutover = cut_over_until("cutover.pledge");
	refuse(west, FAKE_WRITES, CFG_MARKS, KV_TIMED_OUT);
	ends(cutover, 3, "");
	all_mirror_from(host_a, east);
}

static void
none_switches_if_the_deciding_mark_cannot_be_written(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_OWN_CFG);
	cutover = cut_over_until("cutover.pledged");
	refuse(west, FAKE_WRITES, MARKS, KV_TIMED_OUT);
	ends(cutover, 3, "");
	pass_time(1 * SECONDS);
	assert_int_equal(count_keys(west, CFG_MARKS, ""), 0);
	all_mirror_from(host_a, east);
}

static void none_switches_if_a_source_changes_meanwhile(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_CFG);
	cutover = cut_over_until("cutover.pledge");
	stall(west, FAKE_WRITES, MARKS);
	put(east, "/app/b", "late");
	pass_time(1 * SECONDS);
	repair(west);
	ends(cutover, 1, "changed just before the switch");
	all_mirror_from(host_a, east);
}

static void
none_switches_if_a_route_is_reloaded_meanwhile(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_CFG);
	cutover = cut_over_until("cutover.pledge");
	stall(west, FAKE_WRITES, MARKS);
	reload(host_a, APP_WITH("delete: never") ROUTE("cfg", ""));
	pass_time(1 * SECONDS);
	repair(west);
	ends(cutover, 1, "changed just before the switch");
	all_mirror_from(host_a, east);
}

/* ---- it succeeds all the same ---- */

static void
all_switch_if_a_pending_mark_cannot_be_replaced(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_OWN_CFG);
	cutover = cut_over_until("cutover.marked");
	refuse(west, FAKE_WRITES, CFG_MARKS, KV_TIMED_OUT);
	ends(cutover, 0, "not written yet");
	assert_ptr_equal(primary_of(host_a, "cfg"), west);
	repair(west);
	all_mirror_from(host_a, west);
}

/* The keeper of cfg reads its own pending mark while db holds the group up. */
static void a_pending_mark_stays_while_the_command_runs(void **state KV_UNUSED)
{
	struct process *cutover;

	put(east, "/db/a", "1");
	begin_mirror(APP_AND_OWN_CFG ROUTE("db", ""));
	run(host_a, "cutover app cfg db", 0, "");
	cutover = start(host_a, "cutover app cfg db --back");
	await_point("cutover.pledged");
	stall(east, FAKE_WRITES, MARKS);
	pass_time(20 * SECONDS);
	assert_int_equal(count_keys(east, CFG_MARKS, "pending"), 1);
	repair(east);
	ends(cutover, 0, "");
	all_mirror_from(host_a, east);
}

/* Otherwise the mark of app would switch it alone. */
static void a_route_that_may_not_write_its_mark_decides(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_OWN_CFG);
	refuse(west, FAKE_WRITES, CFG_MARKS, KV_DENIED);
	run(host_a, "cutover app cfg", 1,
	    "accept that risk with --without-mark");
	assert_int_equal(count_marks(west, ""), 0);
	(void)start(host_a, "cutover app cfg --without-mark");
	AWAIT(count_marks(west, "") == 1);
	kill_agent(host_a);
	start_agent(host_a);
	all_mirror_from(host_a, east);
	run(host_a, "cutover app cfg --without-mark", 0, "cannot be written");
	all_mirror_from(host_a, west);
}

static void
all_switch_if_two_routes_may_not_write_their_marks(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	refuse(west, FAKE_WRITES, MARKS, KV_DENIED);
	(void)start(host_a, "cutover app cfg --without-mark");
	await_point("cutover.switched");
	kill_agent(host_a);
	start_agent(host_a);
	all_mirror_from(host_a, west);
}

/* A route in BACKOFF would also stop listening to its source. */
static void its_own_pending_mark_does_not_stop_a_route(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(APP_AND_OWN_CFG);
	cutover = cut_over_until("cutover.pledge");
	stall(west, FAKE_WRITES, MARKS);
	pass_time(4 * SECONDS);
	assert_int_equal(count_keys(west, CFG_MARKS, "pending"), 1);
	run(host_a, "status cfg --json", 0, "\"FOLLOWING\"");
	repair(west);
	ends(cutover, 0, "");
	all_mirror_from(host_a, west);
}

/* ---- its cost ---- */

#define FOUR APP_AND_CFG ROUTE("db", "") ROUTE("web", "")

static void begin_four(void)
{
	put(east, "/db/a", "1");
	put(east, "/web/a", "1");
	begin_mirror(FOUR);
}

static void all_routes_pledge_at_the_same_time(void **state KV_UNUSED)
{
	struct process *cutover;

	put(east, "/db/a", "1");
	begin_mirror(APP_AND_OWN_CFG ROUTE("db", ""));
	cutover = start(host_a, "cutover app cfg db");
	await_point("cutover.pledge");
	stall(west, FAKE_WRITES, CFG_MARKS);
	pass_time(1 * SECONDS);
	assert_int_equal(count_keys(west, MARKS, "pending"), 1);
	assert_int_equal(count_keys(west, MARKS, "running"), 0);
	repair(west);
	ends(cutover, 0, "");
}

static void only_the_deciding_mark_lists_the_group(void **state KV_UNUSED)
{
	begin_four();
	run(host_a, "cutover app cfg db web", 0, "");
	assert_int_equal(count_marks(west, "running"), 4);
	assert_int_equal(count_keys(west, MARKS, "\"group\""), 1);
}

static void a_repeated_command_speaks_of_all_routes(void **state KV_UNUSED)
{
	begin_four();
	run(host_a, "cutover app cfg", 0, "");
	run(host_a, "cutover app cfg", 1, "all 2 routes were already cut over");
	run(host_a, "cutover app db", 1, "route app was already cut over");
	run(host_a, "cutover app cfg --back", 0, "");
	run(host_a, "cutover app cfg --back", 1, "none of these 2 routes");
}

static void forget_waits_once_for_other_agents(void **state KV_UNUSED)
{
	uint64_t began_ms;

	begin_four();
	run(host_a, "cutover app cfg db web", 0, "");
	began_ms = story_now();
	run(host_a, "cutover app cfg db web --forget", 0, "");
	assert_in_range(story_now() - began_ms, 2 * SECONDS, 4 * SECONDS);
}

static unsigned idle_reads_of_marks(void)
{
	pass_time(20 * SECONDS);
	refuse(west, FAKE_READS, MARKS, KV_OK);
	pass_time(120 * SECONDS);
	return refusals(west);
}

static void switched_routes_share_their_reads(void **state KV_UNUSED)
{
	unsigned of_four;

	begin_four();
	run(host_a, "cutover app cfg", 0, "");
	run(host_a, "cutover db web", 0, "");
	of_four = idle_reads_of_marks();
	reload(host_a, APP);
	assert_in_range(of_four, 1, 2 * idle_reads_of_marks());
}

/* ---- the agent is killed ---- */

static void
a_stray_key_is_copied_although_the_agent_is_killed(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app cfg", 0, "");
	put(east, "/cfg/stray", "1");
	(void)start(host_a, "cutover app cfg --back");
	await_point("cutover.switched");
	kill_agent(host_a);
	start_agent(host_a);
	AWAIT(has(west, "/cfg/stray", "1"));
}

static bool has_ledger(const struct machine *m, const char *route)
{
	struct state_summary *summary = NULL;
	struct arena arena = {0};
	bool is_found = state_summary_of(m->holder->held, route, &arena,
					 &summary, NULL) == KV_OK &&
			summary != NULL;

	arena_free(&arena);
	return is_found;
}

/* After a later switch, cfg-back would take it for the truth. */
static void the_ledger_of_a_withdrawn_switch_is_dropped(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	(void)cut_over_until("cutover.pledged");
	assert_true(has_ledger(host_a, "cfg-back"));
	kill_agent(host_a);
	start_agent(host_a);
	all_mirror_from(host_a, east);
	assert_false(has_ledger(host_a, "cfg-back"));
}

static void the_ledger_of_an_unwritten_pledge_is_dropped(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	(void)cut_over_until("cutover.pledge");
	refuse(west, FAKE_WRITES, MARKS, KV_TIMED_OUT);
	pass_time(1 * SECONDS);
	kill_agent(host_a);
	repair(west);
	start_agent(host_a);
	all_mirror_from(host_a, east);
	assert_false(has_ledger(host_a, "cfg-back"));
}

/* The next agent must not withdraw the mark of cfg while that of app may land.
 */
static void all_switch_if_the_deciding_mark_lands_late(void **state KV_UNUSED)
{
	west->kind.caps.write_timeout_ms = 20 * SECONDS;
	begin_mirror(APP_AND_CFG);
	(void)cut_over_until("cutover.pledged");
	lose_mark_write(west, FATE_LATER);
	kill_agent(host_a);
	start_agent(host_a);
	AWAIT(count_marks(west, "running") > 0);
	all_mirror_from(host_a, west);
}

/* ---- its state file is lost, too ---- */

static void lose_agent_at(const char *point)
{
	(void)cut_over_until(point);
	kill_agent(host_a);
	lose_state(host_a);
}

static void
a_pending_mark_is_withdrawn_before_the_decision(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	lose_agent_at("cutover.pledged");
	start_agent(host_a);
	all_mirror_from(host_a, east);
}

static void
a_pending_mark_is_completed_after_the_decision(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	lose_agent_at("cutover.marked");
	start_agent(host_a);
	all_mirror_from(host_a, west);
}

/* --finish gives the deciding mark another generation. */
static void a_pending_mark_is_completed_after_a_finish(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	lose_agent_at("cutover.marked");
	machine_write_conf(host_a, APP);
	start_agent(host_a);
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --finish --accept-differences", 0, "");
	reload(host_a, APP_AND_CFG);
	mirrors_from(host_a, "cfg", west);
}

static void expect_cfg_to_wait(void)
{
	put(east, "/cfg/b", "stray");
	pass_time(30 * SECONDS);
	assert_true(has(west, "/cfg/b", "1"));
	assert_int_equal(count_keys(west, CFG_MARKS, "pending"), 1);
}

static void
a_pending_mark_waits_for_the_store_that_decides(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_OWN_CFG);
	lose_agent_at("cutover.marked");
	refuse(west, FAKE_READS, MARKS, KV_TIMED_OUT);
	start_agent(host_a);
	expect_cfg_to_wait();
	repair(west);
	all_mirror_from(host_a, west);
}

static void
a_pending_mark_waits_for_the_route_that_decides(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_OWN_CFG);
	lose_agent_at("cutover.marked");
	machine_write_conf(host_a, "routes:\n" OWN_CFG);
	start_agent(host_a);
	expect_cfg_to_wait();
	reload(host_a, APP_AND_OWN_CFG);
	all_mirror_from(host_a, west);
}

/* ---- with `ha` ---- */

static void the_next_leader_withdraws_a_pending_mark(void **state KV_UNUSED)
{
	begin_mirror(HA APP_AND_CFG);
	start_agent(host_b);
	lose_agent_at("cutover.pledged");
	all_mirror_from(host_b, east);
}

/* The leader of app does not have cfg, and so never looks at its mark. */
static void the_leader_of_a_pending_route_takes_the_lead_of_the_first(
    void **state KV_UNUSED)
{
	begin_mirror(HA APP_AND_CFG);
	lose_agent_at("cutover.pledged");
	machine_write_conf(host_a, HA APP);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
	start_agent(host_b);
	all_mirror_from(host_b, east);
}

/* The mark of app has landed, but the agent has no route left to follow it. */
static void an_unanswered_decision_outlasts_a_reload(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP_AND_CFG);
	cutover = cut_over_until("cutover.pledged");
	lose_mark_write(west, FATE_DONE);
	reload(host_a, HA CFG);
	ends(cutover, 0, "applications on fake://west:1/cfg");
	pass_time(10 * SECONDS);
	reload(host_a, HA APP_AND_CFG);
	all_mirror_from(host_a, west);
}

static void
a_standby_leaves_the_pending_mark_of_the_leader_alone(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP_AND_CFG);
	run(host_a, "cutover app cfg", 0, "");
	start_agent(host_b);
	pass_time(10 * SECONDS);
	cutover = start(host_a, "cutover app cfg --back");
	await_point("cutover.pledged");
	agent_on(host_a)->frozen_until_ms = story_now() + 4 * SECONDS;
	pass_time(4 * SECONDS);
	assert_int_equal(count_marks(east, "pending"), 1);
	ends(cutover, 0, "");
	all_mirror_from(host_a, east);
}

/* The route is in BACKOFF before and after it finds the mark. */
static void a_pending_mark_is_decided_after_a_start_without_its_store(
    void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	lose_agent_at("cutover.marked");
	take_down(west);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	repair(west);
	all_mirror_from(host_a, west);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_difference_in_one_route_aborts_all),
	    STORY(none_switches_if_a_pending_mark_cannot_be_written),
	    STORY(none_switches_if_the_deciding_mark_cannot_be_written),
	    STORY(none_switches_if_a_source_changes_meanwhile),
	    STORY(none_switches_if_a_route_is_reloaded_meanwhile),
	    STORY(all_switch_if_a_pending_mark_cannot_be_replaced),
	    STORY(a_pending_mark_stays_while_the_command_runs),
	    STORY(a_route_that_may_not_write_its_mark_decides),
	    STORY(all_switch_if_two_routes_may_not_write_their_marks),
	    STORY(its_own_pending_mark_does_not_stop_a_route),
	    STORY(all_routes_pledge_at_the_same_time),
	    STORY(only_the_deciding_mark_lists_the_group),
	    STORY(a_repeated_command_speaks_of_all_routes),
	    STORY(forget_waits_once_for_other_agents),
	    STORY(switched_routes_share_their_reads),
	    STORY(a_stray_key_is_copied_although_the_agent_is_killed),
	    STORY(the_ledger_of_a_withdrawn_switch_is_dropped),
	    STORY(the_ledger_of_an_unwritten_pledge_is_dropped),
	    STORY(all_switch_if_the_deciding_mark_lands_late),
	    STORY(a_pending_mark_is_withdrawn_before_the_decision),
	    STORY(a_pending_mark_is_completed_after_the_decision),
	    STORY(a_pending_mark_is_completed_after_a_finish),
	    STORY(a_pending_mark_waits_for_the_store_that_decides),
	    STORY(a_pending_mark_waits_for_the_route_that_decides),
	    STORY(the_next_leader_withdraws_a_pending_mark),
	    STORY(the_leader_of_a_pending_route_takes_the_lead_of_the_first),
	    STORY(an_unanswered_decision_outlasts_a_reload),
	    STORY(a_standby_leaves_the_pending_mark_of_the_leader_alone),
	    STORY(a_pending_mark_is_decided_after_a_start_without_its_store),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
