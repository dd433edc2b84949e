/* Agents that have other names or other stores for a route, and their cards. */
#include "../story_team.h"

#define SHOP                                                    \
	"routes:\n- {name: shop, source: 'fake://east:1/app', " \
	"target: 'fake://west:1/app'}\n"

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

static void other_stores_do_not_win_a_joint_start(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_FROM_CFG);
	put(east, "/cfg/a", "wrong");
	stop_agent(host_b);
	stop_agent(host_a);
	start_agent(host_b);
	pass_time(TTL / 2);
	start_agent(host_a);
	pass_time(6 * TTL);
	assert_true(says(host_a, LEADS));
	assert_true(has(west, "/app/a", "1"));
}

static void a_single_agent_may_change_its_source(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	put(east, "/cfg/d", "1");
	stop_agent(host_a);
	start_with(host_a, HA APP_FROM_CFG);
	await_text(host_a, LEADS, TTL + 2 * SECONDS);
	AWAIT(has(west, "/app/d", "1"));
}

/* An agent of an older version has no card either. */
static void other_stores_respect_a_leader_without_card(void **state KV_UNUSED)
{
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/agents", KV_DENIED);
	begin_with_standby(HA APP, HA APP_FROM_CFG);
	put(east, "/cfg/a", "wrong");
	count_terms_from_now();
	run(host_b, "ctl reconcile app", 3, "same stores");
	assert_int_equal(terms, 0);

	for (unsigned i = 0; i < 2; i++) {
		stop_agent(host_a);
		pass_time(TTL / 2);
		start_agent(host_a);
		pass_time(2 * TTL);
	}
	assert_true(has(west, "/app/a", "1"));
}

static void a_new_name_sits_out_an_outage(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	run(host_a, "ctl pause app", 3, "another name");
	put(east, "/app/a", "bad");
	machine_cut_link(host_b, SITE_WEST, story_now() + 3 * TTL);
	machine_cut_link(host_a, SITE_WEST, story_now() + 4 * TTL);
	pass_time(10 * TTL);
	assert_true(says(host_a, LEADS));
	assert_true(has(west, "/app/a", "1"));

	stop_agent(host_a);
	await_text(host_b, LEADS, TTL);
}

static void other_filters_prove_no_lag(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_WITH("exclude: ['/a']"));
	agent_on(host_a)->frozen_until_ms = story_now() + 6 * SECONDS;
	put(east, "/app/a", "2");
	run(host_b, "wait app --timeout 3s", 1, "other filters");
}

static void a_shorter_ttl_leaves_a_cutover_alone(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby("ha: {ttl: 60s}\n" APP, HA APP);
	cutover = start(host_a, "cutover app --quiet 60s");
	await_text(host_b, "cutover", TTL);
	pass_time(TTL + TTL / 2);
	run(host_b, "ctl verify app", 3, "is busy");
	ends(cutover, 0, "");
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

static void a_card_that_changes_during_a_wipe_is_whole(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	pass_time(TTL);
	stall(west, FAKE_WRITES, "/.kvmirror/ha/agents");
	reload(host_a, HA_WITH("priority: 1") APP);
	AWAIT(refusals(west) > 0);
	fake_rewind(west, west->born);
	repair(west);
	pass_time(2 * TTL);
	start_with(host_b, HA SHOP);
	pass_time(2 * TTL);
	assert_int_equal(led_by(host_a) + led_by(host_b), 1);
}

/* ---- commands ---- */

static void a_waiting_name_learns_of_a_failover(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	pass_time(TTL);
	run(host_a, "failover app --force", 0, "");
	pass_time(70 * SECONDS);
	assert_ptr_equal(primary_of(host_b, "shop"), west);
}

/* Without cards, as beside an older version. */
static void a_dry_run_applies_no_other_settings(void **state KV_UNUSED)
{
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/agents", KV_DENIED);
	put(west, "/app/theirs", "1");
	begin_with_standby(HA APP, HA APP_WITH("delete: all"));
	run(host_b, "cutover app --dry-run", 1, "other filters or policies");
	run(host_b, "ctl verify app", 3, "run the command there");
	pass_time(TTL);
	assert_true(has(west, "/app/theirs", "1"));
	run(host_b, "ctl pause app", 0, "");
}

static void another_limit_does_not_refuse_commands(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA APP_WITH("max_writes: 5"));
	run(host_b, "ctl verify app", 0, "");
}

static void a_pause_of_both_names_outlasts_the_first(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	run(host_a, "ctl pause app", 3, "pause it there too");
	run(host_b, "ctl pause shop", 3, "paused only at this agent");
	put(east, "/app/a", "bad");
	stop_agent(host_a);
	await_text(host_b, LEADS, 3 * TTL);
	pass_time(TTL);
	assert_true(has(west, "/app/a", "1"));
}

static void a_pause_after_an_outage_knows_the_other_name(void **state KV_UNUSED)
{
	begin_with_standby(HA APP, HA SHOP);
	machine_cut_link(host_a, SITE_WEST, story_now() + 3 * TTL);
	machine_cut_link(host_b, SITE_WEST, story_now() + 3 * TTL);
	pass_time(4 * TTL);
	run(host_a, "ctl pause app", 3, "another name");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(renamed_route_waits_for_the_old_name),
	    STORY(two_names_that_start_together),
	    STORY(a_frozen_leader_keeps_its_name),
	    STORY(a_leader_that_loses_its_card_gives_way),
	    STORY(a_past_refusal_lets_no_second_name_lead),
	    STORY(a_barred_agent_is_offered_nothing),
	    STORY(other_sources_may_share_a_target),
	    STORY(other_stores_lead_only_when_alone),
	    STORY(other_stores_sit_out_an_outage_and_a_restart),
	    STORY(other_stores_do_not_win_a_joint_start),
	    STORY(a_single_agent_may_change_its_source),
	    STORY(other_stores_respect_a_leader_without_card),
	    STORY(a_new_name_sits_out_an_outage),
	    STORY(other_filters_prove_no_lag),
	    STORY(a_shorter_ttl_leaves_a_cutover_alone),
	    STORY(agents_work_without_cards),
	    STORY(damaged_cards_are_ignored),
	    STORY(cards_return_after_a_wipe),
	    STORY(a_card_that_changes_during_a_wipe_is_whole),
	    STORY(a_waiting_name_learns_of_a_failover),
	    STORY(a_dry_run_applies_no_other_settings),
	    STORY(another_limit_does_not_refuse_commands),
	    STORY(a_pause_of_both_names_outlasts_the_first),
	    STORY(a_pause_after_an_outage_knows_the_other_name),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
