/* Which of several agents leads a route: spreading, priorities, leaders that
 * cannot work, and agents that differ. */
#include <signal.h>
#include <stdio.h>

#include "store/base/log.h"
#include "story.h"

#define TTL (10 * SECONDS)
#define ROUTES_MAX 32
#define HA_WITH(more) "ha: {ttl: 10s, " more "}\n"
#define SHOP                                                    \
	"routes:\n- {name: shop, source: 'fake://east:1/app', " \
	"target: 'fake://west:1/app'}\n"
#define LEADS "leader: this agent"

static struct machine *host_c(void)
{
	return &host_a->site->machines[2];
}

static const char *status_at(struct machine *m)
{
	struct process *p = start(m, "status");

	AWAIT(process_has_ended(p));
	return p->output;
}

static bool says(struct machine *m, const char *text)
{
	return strstr(status_at(m), text) != NULL;
}

static void await_text(struct machine *m, const char *text, uint64_t limit_ms)
{
	uint64_t until_ms = story_now() + limit_ms;

	while (!says(m, text)) {
		if (story_now() > until_ms) {
			fail_msg("no '%s' in: %s", text, status_at(m));
		}
		pass_time(SECONDS / 2);
	}
}

static void start_with(struct machine *m, const char *conf)
{
	machine_write_conf(m, conf);
	start_agent(m);
}

static void stop_agent(struct machine *m)
{
	struct process *p = agent_on(m);

	process_signal(p, SIGTERM);
	AWAIT(process_has_ended(p));
	assert_int_equal(p->code, 0);
}

static void begin_with_standby(const char *conf, const char *standby_conf)
{
	begin_mirror(conf);
	start_with(host_b, standby_conf);
	await_text(host_b, "STANDBY", TTL);
	pass_time(TTL);
}

/* ---- how often an agent has begun to lead a route ---- */

static unsigned terms;

static void count_term(void *ctx, const char *line, size_t n)
{
	static const char text[] = "\"msg\":\"leading\"";

	terms += memmem(line, n, text, sizeof text - 1) != NULL;
	trace_log(ctx, line, n);
}

static void count_terms_from_now(void)
{
	terms = 0;
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_term, NULL);
}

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

static unsigned led_by(struct machine *m)
{
	unsigned n = 0;

	for (const char *p = status_at(m); (p = strstr(p, LEADS)) != NULL;
	     p++) {
		n++;
	}
	return n;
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
	assert_true(says(host_b, "needs a person"));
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
	begin_with_standby(HA APP_WITH("rollback: hold"),
			   HA APP_WITH("rollback: hold"));
	count_terms_from_now();
	take_down(east);
	pass_time(SECONDS);
	fake_restore(east, 0, true);
	repair(east);
	await_text(host_a, "HELD", TTL);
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
	assert_true(says(host_b, "PROBING"));
	assert_true(says(host_b, "degraded"));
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

/* ---- agents that differ ---- */

static void renamed_route_waits_for_the_old_name(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	assert_true(says(host_b, "has a route of another name"));
	assert_true(says(host_a, "differs in the route's name"));
	run(host_b, "ctl reconcile shop", 3, "another name");
	assert_false(says(host_b, LEADS));
	mirrors_from(host_a, "app", east);

	kill_agent(host_a);
	start_agent(host_a);
	await_text(host_b, LEADS, 3 * TTL);
	assert_true(says(host_a, "has a route of another name"));
	put(east, "/app/a", "2");
	AWAIT(has(west, "/app/a", "2"));
	assert_false(says(host_a, LEADS));
}

static void two_names_that_start_together(void **state KV_UNUSED)
{
	put(east, "/app/a", "1");
	count_terms_from_now();
	start_with(host_a, HA APP);
	start_with(host_b, HA SHOP);
	pass_time(4 * TTL);
	assert_true(has(west, "/app/a", "1"));
	assert_int_equal(terms, 1);
}

static void a_frozen_leader_keeps_its_name(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	agent_on(host_a)->frozen_until_ms = SITE_FOREVER;
	count_terms_from_now();
	AWAIT(terms > 0);
	assert_int_equal(count_keys(west, "/lock/", "a/"), 0);
}

static void a_leader_that_loses_its_card_gives_way(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	for (size_t i = 0; i < west->n_keys; i++) {
		const struct fake_rev *now = fake_now(west->keys[i]);

		if (now->present && memmem(now->value.p, now->value.n,
					   "\"name\":\"a/", 10) != NULL) {
			fake_lease_end(fake_lease_find(west, now->lease));
		}
	}
	pass_time(2 * TTL);
	assert_true(says(host_b, LEADS));
	assert_false(says(host_a, LEADS));
}

static void a_past_refusal_lets_no_second_name_lead(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	machine_write_conf(host_b, HA SHOP);
	refuse(west, FAKE_READS, "/.kvmirror/ha/agents", KV_NO_SPACE);
	count_terms_from_now();
	start_agent(host_b);
	pass_time(SECONDS);
	repair(west);
	pass_time(2 * TTL);
	assert_int_equal(terms, 0);
}

static void a_barred_agent_is_offered_nothing(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	count_terms_from_now();
	start_with(host_c(), HA_WITH("priority: 1") APP);
	pass_time(10 * TTL);
	assert_int_equal(terms, 0);
}

static void other_sources_may_share_a_target(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_with(host_b, HA "routes:\n- {name: shop, source: "
			      "'fake://east:1/cfg', target: "
			      "'fake://west:1/app', include: ['/d']}\n");
	await_text(host_b, LEADS, TTL);
}

#define APP_FROM_CFG                                           \
	"routes:\n- {name: app, source: 'fake://east:1/cfg', " \
	"target: 'fake://west:1/app'}\n"

static void other_stores_lead_only_when_alone(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA_WITH("priority: 1") APP_FROM_CFG);
	put(east, "/cfg/d", "1");
	assert_true(says(host_a, "differs in the route's stores"));
	run(host_b, "ctl reconcile app", 3, "same stores");

	/* The leader is unfit, and then loses its lock, but is alive. */
	start_with(host_c(), HA APP);
	machine_cut_link(host_c(), SITE_EAST, SITE_FOREVER);
	pass_time(2 * TTL);
	stop_agent(host_a);
	pass_time(6 * TTL);
	assert_true(says(host_c(), LEADS));
	assert_true(has(west, "/app/d", NULL));

	stop_agent(host_c());
	await_text(host_b, LEADS, 3 * TTL);
	AWAIT(has(west, "/app/d", "1"));
}

static void other_stores_sit_out_an_outage_and_a_restart(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_FROM_CFG);
	put(east, "/cfg/d", "1");
	machine_cut_link(host_b, SITE_WEST, story_now() + 5 * TTL);
	machine_cut_link(host_a, SITE_WEST, story_now() + 6 * TTL);
	pass_time(10 * TTL);
	assert_true(says(host_a, LEADS));

	stop_agent(host_a);
	pass_time(TTL);
	start_agent(host_a);
	pass_time(4 * TTL);
	assert_true(says(host_a, LEADS));
	assert_true(has(west, "/app/d", NULL));
}

/* ---- cards that cannot be kept ---- */

static void agents_work_without_cards(void **state KV_UNUSED)
{
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/agents", KV_DENIED);
	begin_with_standby(HA APP, HA APP);
	stop_agent(host_a);
	mirrors_from(host_b, "app", east);
}

static void damaged_cards_are_ignored(void **state KV_UNUSED)
{
	put(west, "/.kvmirror/ha/agents/readme", "hello");
	put(west, "/.kvmirror/ha/agents/0a", "{");
	put(west, "/.kvmirror/ha/agents/0b",
	    "{\"version\":1,\"agent\":\"0b\",\"name\":\"x\",\"priority\":0,"
	    "\"edition\":1,\"states\":\"r\",\"offers\":{}}");
	begin_with_standby(HA APP, HA_WITH("priority: 1") APP);
	await_text(host_b, LEADS, 2 * TTL);
}

static void cards_return_after_a_wipe(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	fake_restore(west, 0, true);
	pass_time(6 * TTL);
	assert_int_equal(count_keys(west, "/ha/agents/", ""), 2);
	assert_int_equal(led_by(host_a) + led_by(host_b), 1);
	assert_true(has(west, "/app/a", "1"));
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
	    STORY(an_unfit_standby_leaves_the_lead_alone),
	    STORY(a_paused_route_fails_over_at_a_standby),
	    STORY(an_unfit_agent_is_not_fine_as_the_leader),
	    STORY(a_restart_skips_the_unfit_standby),
	    STORY(renamed_route_waits_for_the_old_name),
	    STORY(two_names_that_start_together),
	    STORY(a_frozen_leader_keeps_its_name),
	    STORY(a_leader_that_loses_its_card_gives_way),
	    STORY(a_past_refusal_lets_no_second_name_lead),
	    STORY(a_barred_agent_is_offered_nothing),
	    STORY(other_sources_may_share_a_target),
	    STORY(other_stores_lead_only_when_alone),
	    STORY(other_stores_sit_out_an_outage_and_a_restart),
	    STORY(agents_work_without_cards),
	    STORY(damaged_cards_are_ignored),
	    STORY(cards_return_after_a_wipe),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
