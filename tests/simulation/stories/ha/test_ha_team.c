/* Which of several agents leads a route: spreading, priorities, and leaders
 * that cannot work. */
#include <stdio.h>

#include "../story_team.h"

#define ROUTES_MAX 32

/* ---- spreading ---- */

static const char *many_routes(const char *top, unsigned n,
			       const char *settings)
{
	static char text[ROUTES_MAX * 128];
	size_t used = (size_t)snprintf(text, sizeof text, "%sroutes:\n", top);

	for (unsigned i = 0; i < n; i++) {
		used +=
		    (size_t)snprintf(text + used, sizeof text - used,
				     "- {name: r%u, source: 'fake://east:1/"
				     "r%u', target: 'fake://west:1/r%u'%s}\n",
				     i, i, i, settings);
	}
	return text;
}

static void begin_many(unsigned n)
{
	start_with(host_a, many_routes(HA, n, ""));
	pass_time(2 * TTL);
	assert_int_equal(led_by(host_a), n);
	count_terms_from_now();
}

static void each_new_agent_gets_its_share(void **state KV_UNUSED)
{
	begin_many(18);
	start_with(host_b, many_routes(HA, 18, ""));
	pass_time(2 * TTL);
	assert_int_equal(led_by(host_b), 9);
	assert_int_equal(terms, 9);

	start_with(host_c(), many_routes(HA, 18, ""));
	pass_time(2 * TTL);
	assert_int_equal(led_by(host_a), 6);
	assert_int_equal(led_by(host_b), 6);
	assert_int_equal(led_by(host_c()), 6);
	pass_time(10 * TTL);
	assert_int_equal(terms, 9 + 6);
}

static void begin_three_with_six_each(void)
{
	begin_many(18);
	start_with(host_b, many_routes(HA, 18, ""));
	start_with(host_c(), many_routes(HA, 18, ""));
	pass_time(4 * TTL);
	assert_int_equal(led_by(host_a), 6);
	assert_int_equal(led_by(host_b), 6);
	count_terms_from_now();
}

static void routes_of_a_dead_agent_move_once(void **state KV_UNUSED)
{
	begin_three_with_six_each();
	kill_agent(host_a);
	pass_time(TTL + 2 * SECONDS);
	assert_int_equal(led_by(host_b), 9);
	assert_int_equal(led_by(host_c()), 9);
	pass_time(6 * TTL);
	assert_int_equal(terms, 6);
}

static void rolling_restart_ends_evenly(void **state KV_UNUSED)
{
	struct machine *hosts[] = {host_a, host_b, host_c()};

	begin_three_with_six_each();
	for (size_t i = 0; i < KV_COUNT(hosts); i++) {
		stop_agent(hosts[i]);
		start_agent(hosts[i]);
		pass_time(3 * SECONDS);
	}
	pass_time(4 * TTL - 3 * SECONDS);
	for (size_t i = 0; i < KV_COUNT(hosts); i++) {
		assert_in_range(led_by(hosts[i]), 4, 7);
	}
}

static void idle_agents_write_nothing(void **state KV_UNUSED)
{
	uint64_t index;

	begin_three_with_six_each();
	pass_time(12 * TTL);
	index = west->index;
	pass_time(12 * TTL);
	assert_int_equal(west->index, index);
}

static void a_stopped_agent_leaves_no_card(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	assert_int_equal(count_keys(west, "/ha/agents/", ""), 2);
	stop_agent(host_b);
	assert_int_equal(count_keys(west, "/ha/agents/", ""), 1);
	assert_int_equal(count_keys(west, "/ha/routes/", ""), 1);
}

static void other_settings_get_routes_only_by_take_over(void **state KV_UNUSED)
{
	begin_many(8);
	start_with(host_b, many_routes(HA, 8, ", conflict: stop"));
	pass_time(6 * TTL);
	assert_int_equal(terms, 0);
	assert_true(says(host_a, "differs in the route's settings"));
	assert_true(says(host_b, "differs in the route's settings"));

	/* It competes for the locks that host_a releases. */
	start_with(host_c(), many_routes(HA, 8, ""));
	pass_time(4 * TTL);
	assert_int_equal(led_by(host_c()), 4);
	assert_int_equal(terms, 4);

	kill_agent(host_a);
	kill_agent(host_c());
	pass_time(2 * TTL);
	assert_int_equal(led_by(host_b), 8);
}

static void an_offer_to_a_dead_agent_returns(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_WITH("conflict: stop"));
	start_with(host_c(), HA_WITH("priority: 1") APP);
	AWAIT(count_keys(west, "/ha/agents/", "\"offers\":{\"") > 0);
	count_terms_from_now();
	kill_agent(host_c());
	pass_time(TTL / 2 + 6 * SECONDS);
	assert_true(says(host_a, LEADS));
	pass_time(6 * TTL);
	assert_int_equal(terms, 1);
	mirrors_from(host_a, "app", east);
}

/* ---- priority ---- */

static void the_nearer_site_leads_when_it_can(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA_WITH("priority: 1") APP);
	await_text(host_b, LEADS, 2 * TTL);
	start_with(host_c(), HA_WITH("priority: 1") APP);
	pass_time(TTL);

	count_terms_from_now();
	stop_agent(host_b);
	await_text(host_c(), LEADS, SECONDS);
	pass_time(4 * TTL);
	assert_int_equal(terms, 1);

	machine_cut_link(host_c(), SITE_EAST, SITE_FOREVER);
	await_text(host_a, LEADS, 4 * TTL);
	mirrors_from(host_a, "app", east);
}

static void priority_changes_with_a_reload(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	count_terms_from_now();
	reload(host_a, HA_WITH("priority: -1") APP);
	await_text(host_b, LEADS, 2 * TTL);
	assert_int_equal(terms, 1);
}

static void no_route_moves_during_a_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = start(host_a, "cutover app --quiet 60s");
	pass_time(2 * SECONDS);
	start_with(host_b, HA_WITH("priority: 1") APP);
	ends(cutover, 0, "");
	mirrors_from(host_b, "app", west);
}

static void no_route_moves_during_a_full_comparison(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 60);
	start_with(host_a, HA APP_WITH("max_writes: 1"));
	pass_time(SECONDS);
	count_terms_from_now();
	start_with(host_b, HA_WITH("priority: 1") APP_WITH("max_writes: 1"));
	AWAIT(terms > 0);
	assert_true(has(west, "/app/k00059", "1"));
}

static void no_route_moves_during_a_verify(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 60);
	begin_mirror(HA APP_WITH("verify: {rate: 1}"));
	run(host_a, "ctl verify app", 0, "");
	start_with(host_b,
		   HA_WITH("priority: 1") APP_WITH("verify: {rate: 1}"));
	pass_time(4 * TTL);
	assert_true(says(host_a, LEADS));
	await_text(host_b, LEADS, 20 * TTL);
}

/* ---- a leader that cannot work ---- */

static void leader_without_source_hands_over(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_WITH("conflict: stop"));
	machine_cut_link(host_a, SITE_EAST, SITE_FOREVER);
	pass_time(3 * TTL / 2);
	assert_true(says(host_a, LEADS));
	await_text(host_b, LEADS, 2 * TTL);
	mirrors_from(host_b, "app", east);
}

static void leader_with_full_disk_hands_over(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	fill_state(host_a);
	put(east, "/app/a", "2");
	await_text(host_b, LEADS, 3 * TTL);
	AWAIT(has(west, "/app/a", "2"));
}

static void lead_stays_if_the_source_is_down_for_all(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	count_terms_from_now();
	take_down(east);
	pass_time(30 * TTL);
	assert_int_equal(terms, 0);
}

/* No check of a standby finds that the target refuses the route's writes. */
static void each_agent_tries_a_failing_route_once(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	refuse(west, FAKE_WRITES, "/app", KV_DENIED);
	put(east, "/app/a", "2");
	await_text(host_b, LEADS, 4 * TTL);
	for (unsigned i = 0; i < 30; i++) {
		pass_time(TTL);
		assert_true(says(host_b, LEADS));
	}
}

/* The target denies the route's writes for as long as host_b leads. */
static void fail_at_host_b(const char *value)
{
	await_text(host_b, LEADS, 8 * TTL);
	refuse(west, FAKE_WRITES, "/app", KV_DENIED);
	put(east, "/app/a", value);
	count_terms_from_now();
	AWAIT(terms > 0);
	repair(west);
	await_text(host_b, "failed while this agent led it", TTL);
}

static void an_agent_that_fails_alone_gets_two_tries(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA_WITH("priority: 1") APP);
	fail_at_host_b("2");
	fail_at_host_b("3");
	count_terms_from_now();
	pass_time(90 * TTL);
	assert_int_equal(terms, 0);
	assert_true(says(host_b, "needs you"));
	run(host_b, "ctl reload", 0, "");
	await_text(host_b, LEADS, 2 * TTL);
}

/* The route needs longer to recover than the check does. */
static void an_outage_is_not_held_against_a_leader(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	take_down(east);
	pass_time(3 * TTL);
	repair(east);
	refuse(west, FAKE_WRITES, "/app", KV_TIMED_OUT);
	put(east, "/app/a", "2");
	count_terms_from_now();
	AWAIT(terms > 0);
	repair(west);
	pass_time(TTL);
	assert_true(says(host_b, LEADS));
	assert_false(says(host_a, "failed while this agent led it"));
}

static void a_route_in_doubt_has_not_failed(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	count_terms_from_now();
	take_down(east);
	pass_time(SECONDS);
	fake_restore(east, 0, true);
	repair(east);
	await_in_phase(host_a, "HELD", TTL);
	pass_time(6 * TTL);
	assert_int_equal(terms, 0);
}

static void a_paused_leader_needs_no_source(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	run(host_a, "ctl pause app", 0, "");
	count_terms_from_now();
	machine_cut_link(host_a, SITE_EAST, SITE_FOREVER);
	pass_time(6 * TTL);
	assert_int_equal(terms, 0);
	run(host_a, "ctl resume app", 0, "");
	await_text(host_b, LEADS, 3 * TTL);
}

/* An outage ends with a change that is copied, but this route copies none. */
static void a_leader_that_a_conflict_has_stopped_stays(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("conflict: stop"),
			   HA APP_WITH("conflict: stop"));
	count_terms_from_now();
	put(west, "/app/z", "west");
	put(east, "/app/z", "east");
	await_in_phase(host_a, "HELD", TTL);
	pass_time(24 * TTL); /* by now it rarely checks again */
	erase(west, "/app/z");
	refuse(west, FAKE_WRITES, "/app/z", KV_NOT_REACHABLE);
	AWAIT(refusals(west) > 2);
	put(west, "/app/z", "west");
	repair(west);
	pass_time(6 * TTL);
	assert_int_equal(terms, 0);
}

static void an_unfit_standby_leaves_the_lead_alone(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	machine_cut_link(host_b, SITE_EAST, SITE_FOREVER);
	pass_time(3 * TTL);
	count_terms_from_now();
	run(host_b, "cutover app --dry-run", 1, "works at agent a/");
	run(host_b, "failover app --dry-run", 1, "works at agent a/");
	run(host_b, "failover app", 1, "works at agent a/");
	assert_int_equal(terms, 0);
	run(host_b, "failover app --force", 0, "");
}

static void a_paused_route_fails_over_at_a_standby(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	run(host_a, "ctl pause app", 0, "");
	take_down(east);
	pass_time(3 * TTL);
	run(host_b, "failover app", 0, "");
}

static void an_unfit_agent_is_not_fine_as_the_leader(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	stall(east, FAKE_READS, "");
	pass_time(3 * TTL);
	stop_agent(host_a);
	await_text(host_b, LEADS, TTL);
	await_in_phase(host_b, "PROBING", 0);
	assert_true(says(host_b, "Warning: ") || says(host_b, "copying: "));
}

static void a_restart_skips_the_unfit_standby(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	start_with(host_c(), HA APP);
	machine_cut_link(host_b, SITE_EAST, SITE_FOREVER);
	pass_time(2 * TTL);
	count_terms_from_now();
	stop_agent(host_a);
	await_text(host_c(), LEADS, SECONDS);
	pass_time(TTL);
	assert_int_equal(terms, 1);
}

static void routes_that_await_their_turn_stay(void **state KV_UNUSED)
{
	enum { ROUTES = 12 };
	char prefix[32];

	start_with(host_a, many_routes(HA_WITH("priority: 1"), ROUTES,
				       ", max_writes: 1"));
	pass_time(TTL);
	start_with(host_b, many_routes(HA, ROUTES, ", max_writes: 1"));
	pass_time(2 * TTL);
	count_terms_from_now();
	take_down(east);
	pass_time(2 * SECONDS);
	for (unsigned i = 0; i < ROUTES; i++) {
		(void)snprintf(prefix, sizeof prefix, "/r%u/k", i);
		put_many(east, prefix, 60);
	}
	fake_compact(east, east->index);
	repair(east);
	pass_time(4 * TTL);
	assert_int_equal(terms, 0);
}

static void a_slow_comparison_after_an_outage_stays(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 20000);
	begin_with_standby(HA APP, HA APP);
	count_terms_from_now();
	take_down(east);
	pass_time(2 * SECONDS);
	put(east, "/app/z", "1");
	put(east, "/app/z", "2");
	fake_compact(east, east->index);
	east->kind.latency = 2500;
	repair(east);
	pass_time(5 * TTL);
	assert_int_equal(terms, 0);
}

static void lead_stays_if_the_source_is_silent_for_all(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP);
	count_terms_from_now();
	stall(east, FAKE_READS, "");
	pass_time(30 * TTL);
	assert_int_equal(terms, 0);
}

static void an_agent_leads_as_soon_as_the_target_is_up(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	for (unsigned i = 0; i < 8; i++) {
		stop_agent(host_a);
		take_down(west);
		start_agent(host_a);
		pass_time(TTL + i * SECONDS / 8);
		repair(west);
		await_text(host_a, LEADS, 4 * SECONDS);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(each_new_agent_gets_its_share),
	    STORY(routes_of_a_dead_agent_move_once),
	    STORY(rolling_restart_ends_evenly),
	    STORY(idle_agents_write_nothing),
	    STORY(a_stopped_agent_leaves_no_card),
	    STORY(other_settings_get_routes_only_by_take_over),
	    STORY(an_offer_to_a_dead_agent_returns),
	    STORY(the_nearer_site_leads_when_it_can),
	    STORY(priority_changes_with_a_reload),
	    STORY(no_route_moves_during_a_cutover),
	    STORY(no_route_moves_during_a_full_comparison),
	    STORY(no_route_moves_during_a_verify),
	    STORY(leader_without_source_hands_over),
	    STORY(leader_with_full_disk_hands_over),
	    STORY(lead_stays_if_the_source_is_down_for_all),
	    STORY(each_agent_tries_a_failing_route_once),
	    STORY(an_agent_that_fails_alone_gets_two_tries),
	    STORY(an_outage_is_not_held_against_a_leader),
	    STORY(a_route_in_doubt_has_not_failed),
	    STORY(a_paused_leader_needs_no_source),
	    STORY(a_leader_that_a_conflict_has_stopped_stays),
	    STORY(an_unfit_standby_leaves_the_lead_alone),
	    STORY(a_paused_route_fails_over_at_a_standby),
	    STORY(an_unfit_agent_is_not_fine_as_the_leader),
	    STORY(a_restart_skips_the_unfit_standby),
	    STORY(routes_that_await_their_turn_stay),
	    STORY(a_slow_comparison_after_an_outage_stays),
	    STORY(lead_stays_if_the_source_is_silent_for_all),
	    STORY(an_agent_leads_as_soon_as_the_target_is_up),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
