/* test_catch_up.c: after a long outage of its target, a route compares both
 * stores instead of replaying the source's history, with the same result. */
#include <stdio.h>

#include "../story_team.h"
#include "agent/report/json.h"

#define RESUME_MAX 200
#define OLD_KEYS 300
#define STRICT "rollback: hold, max_delete: 1"

/* Of the first route. */
static uint64_t reconciles(void)
{
	struct process *p = start(host_a, "status --json");
	json_t *status, *route;
	uint64_t n;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	route = json_array_get(json_object_get(status, "routes"), 0);
	n = json_number_of(json_object_get(route, "counters"), "reconciles");
	json_decref(status);
	return n;
}

static void begin(const char *conf)
{
	east->kind.caps.resume_max = RESUME_MAX;
	west->kind.caps.resume_max = RESUME_MAX;
	east->kind.caps.max_ops = 16;
	west->kind.caps.max_ops = 16;
	put_many(east, "/app/old", OLD_KEYS);
	begin_mirror(conf);
}

/* Each delete is a revision. They are more than a route's batches can take. */
static void erase_old_keys(struct fake_world *w)
{
	char key[32];

	for (unsigned i = 0; i < OLD_KEYS; i++) {
		(void)snprintf(key, sizeof key, "/app/old%05u", i);
		erase(w, key);
		pass_time(10);
	}
}

static void change_other_tree(struct fake_world *w)
{
	for (unsigned i = 0; i < 2 * RESUME_MAX; i++) {
		put(w, "/other", "1");
	}
}

static void pass_night(struct fake_world *source)
{
	erase_old_keys(source);
	pass_time(30 * SECONDS);
	change_other_tree(source);
}

static void have_long_outage(void)
{
	take_down(west);
	pass_night(east);
	repair(west);
}

static void expect_recovery(uint64_t comparisons)
{
	AWAIT(count_keys(west, "/app/old", "") == 0);
	run(host_a, "wait app", 0, "");
	assert_int_equal(reconciles(), 1 + comparisons);
}

static void expect_hold(void)
{
	await_text(host_a, "ctl release", 120 * SECONDS);
	pass_time(60 * SECONDS);
	assert_true(count_keys(west, "/app/old", "") > OLD_KEYS / 2);
}

/* The name of a routine file has a date, but no time. */
static void expect_routine_saves(void)
{
	assert_true(count_keys(deleted, "/old", "1") > OLD_KEYS / 2);
	assert_int_equal(count_keys(disk, "", ""), 0);
}

/* ---- it recovers without a person ---- */

static void deletes_are_saved_and_pass(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	have_long_outage();
	expect_recovery(1);
	expect_routine_saves();

	/* They have not used up the hour's limit. */
	kill_agent(host_a);
	erase(east, "/app/a");
	put(east, "/other", "1");
	fake_compact(east, east->index);
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
}

static void the_tree_is_emptied(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	have_long_outage();
	erase(east, "/app/a");
	erase(east, "/app/b");
	erase(east, "/app/c");
	expect_recovery(1);
	assert_int_equal(count_keys(west, "/app/", ""), 0);
}

static void a_write_gets_no_answer(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	west->fate = FATE_DONE;
	refuse(west, FAKE_WRITES, "/app/a", KV_UNKNOWN_OUTCOME);
	put(east, "/app/a", "2");
	AWAIT(has(west, "/app/a", "2"));
	have_long_outage();
	put(east, "/app/a", "3");
	expect_recovery(1);
	expect_routine_saves();
	assert_true(has(west, "/app/a", "3"));
}

static void the_target_only_refuses_writes(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	refuse(west, FAKE_WRITES, "/app", KV_NOT_REACHABLE);
	pass_night(east);
	for (int i = 0; i < 3; i++) {
		pass_time(30 * SECONDS);
		change_other_tree(east);
	}
	repair(west);
	expect_recovery(1);
}

static void have_two_outages(void)
{
	have_long_outage();
	AWAIT(count_keys(west, "/app/old", "") < 2 * OLD_KEYS / 3);
	take_down(west);
	pass_time(60 * SECONDS);
	repair(west);
}

static void interrupt_comparison(const char *conf)
{
	begin(conf);
	have_two_outages();
}

static void another_outage_interrupts_it(void **state KV_UNUSED)
{
	interrupt_comparison(APP_WITH(STRICT));
	expect_recovery(1);
}

static void a_kill_interrupts_it(void **state KV_UNUSED)
{
	interrupt_comparison(APP_WITH(STRICT));
	kill_agent(host_a);
	start_agent(host_a);
	expect_recovery(1);
}

static void the_leader_loses_its_lock_twice(void **state KV_UNUSED)
{
	interrupt_comparison(HA APP_WITH(STRICT));
	expect_recovery(1);
	expect_routine_saves();
}

/* The interrupted comparison has emptied the quarantine, so the key's stale row
 * looks like a delete from before the outage. */
static void a_key_is_in_quarantine(void **state KV_UNUSED)
{
	char large[401] = {0};

	west->kind.caps.max_value = sizeof large - 2;
	memset(large, 'x', sizeof large - 1);
	begin(HA APP_WITH(STRICT));
	put(east, "/app/z", "1");
	AWAIT(has(west, "/app/z", "1"));
	put(east, "/app/z", large);
	await_text(host_a, "1 key could not be copied", 60 * SECONDS);
	have_two_outages();
	AWAIT(count_keys(west, "/app/old", "") == 0);
	assert_true(has(west, "/app/z", "1"));
}

/* Four routes compare at once. The next four get their turns during the second
 * outage, and give them up before they have begun. */
static void routes_give_up_their_turns(void **state KV_UNUSED)
{
	char conf[2000] = APP_WITH(STRICT);

	for (int i = 0; i < 9; i++) {
		size_t n = strlen(conf);

		(void)snprintf(conf + n, sizeof conf - n,
			       "- {name: r%d, source: 'fake://east:1/app', "
			       "target: 'fake://west:1/r%d', " STRICT "}\n",
			       i, i);
	}
	begin(conf);
	pass_time(10 * SECONDS);
	have_long_outage();
	stall(west, FAKE_WRITES, "/");
	pass_time(20 * SECONDS);
	take_down(west);
	pass_time(120 * SECONDS);
	repair(west);
	AWAIT(count_keys(west, "/old", "") == 0);
}

static void an_edit_at_the_target_stays(void **state KV_UNUSED)
{
	begin(APP_WITH("conflict: stop"));
	put(west, "/app/b", "edited");
	have_long_outage();
	AWAIT(count_keys(west, "/app/old", "") == 0);
	run(host_a, "wait app", 1, "keys differ");
	assert_int_equal(reconciles(), 2);
	assert_true(has(west, "/app/b", "edited"));
}

static void foreign_keys_stay(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT ", delete: all"));
	erase(east, "/app/a");
	run(host_a, "wait app", 0, "");
	put(west, "/app/a", "foreign");
	put_many(west, "/app/foreign", 2);
	have_long_outage();
	expect_recovery(1);
	assert_int_equal(count_keys(west, "/app/foreign", ""), 2);
	assert_true(has(west, "/app/a", "foreign"));
}

static void a_standby_catches_up(void **state KV_UNUSED)
{
	begin(HA APP_WITH(STRICT));
	start_agent(host_b);
	pass_time(TTL);
	have_long_outage();
	kill_agent(host_a);
	AWAIT(count_keys(west, "/app/old", "") == 0);
	expect_routine_saves();
}

/* As when the link between two sites is down, and each has an agent. */
static void a_standby_leads_during_the_outage(void **state KV_UNUSED)
{
	begin(HA APP_WITH(STRICT));
	start_agent(host_b);
	pass_time(TTL);
	take_down(east);
	kill_agent(host_a);
	pass_time(3 * TTL);
	pass_night(east);
	repair(east);
	AWAIT(count_keys(west, "/app/old", "") == 0);
	expect_routine_saves();
}

/* The lock expires before the standby's checks have given up on the source. */
static void the_source_falls_silent(void **state KV_UNUSED)
{
	begin(HA APP_WITH(STRICT));
	start_agent(host_b);
	pass_time(TTL);
	kill_agent(host_a);
	pass_time(TTL / 4);
	stall(east, FAKE_READS, "/");
	await_text(host_b, LEADS, 3 * TTL);
	take_down(east);
	pass_night(east);
	repair(east);
	AWAIT(count_keys(west, "/app/old", "") == 0);
}

static void a_new_agent_continues_it(void **state KV_UNUSED)
{
	interrupt_comparison(HA APP_WITH(STRICT));
	kill_agent(host_a);
	start_agent(host_b);
	AWAIT(count_keys(west, "/app/old", "") == 0);
}

static void in_a_pair(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT) "- {name: back, source: 'fake://west:1/app', "
			       "target: 'fake://east:1/app', " STRICT "}\n");
	have_long_outage();
	put(west, "/app/b", "edited");
	expect_recovery(1);
	AWAIT(has(east, "/app/b", "edited"));
	assert_int_equal(count_keys(east, "/app/old", ""), 0);
}

static void at_a_shared_target(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT) "- {name: cfg, source: 'fake://east:1/cfg', "
			       "target: 'fake://west:1/app'}\n");
	put(east, "/cfg/a", "default");
	have_long_outage();
	erase(east, "/app/a");
	expect_recovery(1);
	AWAIT(has(west, "/app/a", "default"));
}

static void on_a_reverse_route(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	put(east, "/app/b", "overlooked client");
	take_down(east);
	pass_night(west);
	repair(east);
	AWAIT(count_keys(east, "/app/old", "") == 0);
	expect_routine_saves();
	assert_true(has(east, "/app/b", "overlooked client"));
}

/* ---- what the fuse still holds ---- */

static void a_compacted_history_proves_nothing(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	have_long_outage();
	fake_compact(east, east->index);
	fake_cut(east);
	expect_hold();
}

static void held_deletes_stay_held(void **state)
{
	a_compacted_history_proves_nothing(state);
	kill_agent(host_a);
	change_other_tree(east);
	start_agent(host_a);
	expect_hold();
	assert_int_equal(reconciles(), 3);
}

static void change_both_stores(void)
{
	erase(west, "/app/b");
	pass_night(east);
}

static void expect_ordinary_comparison(void)
{
	expect_hold();
	assert_true(has(west, "/app/b", "1"));
}

static void stop_overnight(const char *conf)
{
	begin(conf);
	stop_agent(host_a);
	change_both_stores();
	start_agent(host_a);
}

static void a_stop_is_no_outage(void **state KV_UNUSED)
{
	stop_overnight(APP_WITH(STRICT));
	expect_ordinary_comparison();
}

static void a_stop_of_all_agents_is_no_outage(void **state KV_UNUSED)
{
	stop_overnight(HA APP_WITH(STRICT));
	expect_ordinary_comparison();
}

static void a_pause_is_no_outage(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	run(host_a, "ctl pause app", 0, "");
	change_both_stores();
	run(host_a, "ctl resume app", 0, "");
	expect_ordinary_comparison();
}

static void foreign_keys_go_after_a_stop(void **state KV_UNUSED)
{
	stop_overnight(APP_WITH("delete: all, max_delete: 1000"));
	put(west, "/app/foreign", "1");
	expect_recovery(1);
	assert_true(has(west, "/app/foreign", NULL));
}

/* The second start finds the new filter in the state already. */
static void interrupt_change_of_filter(void)
{
	put(east, "/app/a", "2");
	refuse(west, FAKE_WRITES, "/app", KV_NOT_REACHABLE);
	start_with(host_a, APP_WITH(STRICT ", exclude: [/c]"));
	AWAIT(refusals(west) > 0);
	kill_agent(host_a);
	repair(west);
	start_agent(host_a);
}

static void a_new_filter_is_no_outage(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	stop_agent(host_a);
	pass_night(east);
	interrupt_change_of_filter();
	expect_hold();
}

static void a_new_filter_ends_the_exception(void **state KV_UNUSED)
{
	interrupt_comparison(APP_WITH(STRICT));
	kill_agent(host_a);
	interrupt_change_of_filter();
	await_text(host_a, "ctl release", 120 * SECONDS);
}

static void a_compaction_ends_the_exception(void **state KV_UNUSED)
{
	interrupt_comparison(APP_WITH(STRICT));
	kill_agent(host_a);
	fake_compact(east, east->index);
	start_agent(host_a);
	await_text(host_a, "ctl release", 120 * SECONDS);
}

static void a_compaction_during_the_scan_ends_it(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	have_long_outage();
	east->kind.latency = 2 * SECONDS;
	await_in_phase(host_a, "RECONCILING", 120 * SECONDS);
	take_down(east);
	east->kind.latency = 2;
	fake_compact(east, east->index);
	pass_time(10 * SECONDS);
	repair(east);
	await_text(host_a, "ctl release", 120 * SECONDS);
}

static void a_pause_ends_the_exception(void **state KV_UNUSED)
{
	interrupt_comparison(APP_WITH(STRICT));
	take_down(west);
	run(host_a, "ctl pause app", 0, "");
	repair(west);
	pass_time(60 * SECONDS);
	run(host_a, "ctl resume app", 0, "");
	await_text(host_a, "ctl release", 120 * SECONDS);
}

static void a_start_before_the_target_is_no_outage(void **state KV_UNUSED)
{
	stop_overnight(HA APP_WITH(STRICT));
	take_down(west);
	pass_time(20 * SECONDS);
	repair(west);
	expect_ordinary_comparison();
}

static void a_start_before_the_source_is_no_outage(void **state KV_UNUSED)
{
	stop_overnight(HA APP_WITH(STRICT));
	take_down(east);
	start_agent(host_b);
	pass_time(3 * TTL);
	kill_agent(host_a);
	pass_time(3 * TTL);
	repair(east);
	await_text(host_b, "ctl release", 120 * SECONDS);
}

static void a_new_leader_keeps_a_hold(void **state KV_UNUSED)
{
	stop_overnight(HA APP_WITH(STRICT));
	expect_hold();
	take_down(west);
	pass_time(60 * SECONDS);
	change_other_tree(east);
	repair(west);
	expect_hold();
}

/* ---- no comparison ---- */

static void new_deletes_do_not_join_a_hold(void **state KV_UNUSED)
{
	begin(APP_WITH(STRICT));
	kill_agent(host_a);
	erase(east, "/app/a");
	erase(east, "/app/b");
	put(east, "/other", "1");
	fake_compact(east, east->index);
	start_agent(host_a);
	expect_hold();
	have_long_outage();
	AWAIT(count_keys(west, "/app/old", "") == 0);
	assert_true(has(west, "/app/a", "1"));
}

static void the_watch_has_what_was_compacted(void **state KV_UNUSED)
{
	east->kind.watch_buffers = true;
	begin(APP_WITH(STRICT));
	have_long_outage();
	fake_compact(east, east->index);
	expect_recovery(0);
}

static void a_history_gets_every_change(void **state KV_UNUSED)
{
	west->kind.keeps_history = true;
	begin(APP);
	have_long_outage();
	expect_recovery(0);
}

static void expect_last_values(const char *conf)
{
	begin(conf);
	take_down(west);
	put_many(east, "/app/new", 2000);
	pass_time(30 * SECONDS);
	put(east, "/app/a", "last");
	pass_night(east);
	erase(east, "/app/a");
	repair(west);
	AWAIT(has(west, "/app/a", "last"));
	run(host_a, "wait app", 0, "");
	assert_int_equal(reconciles(), 1);
}

static void kept_copies_get_their_last_values(void **state KV_UNUSED)
{
	expect_last_values(APP_WITH("delete: never"));
}

static void they_also_do_with_ha(void **state KV_UNUSED)
{
	expect_last_values(HA APP_WITH("delete: never"));
}

/* The leader loses its lock, and continues from the journal. */
static void other_trees_were_busy_before_it(void **state KV_UNUSED)
{
	begin(HA APP);
	for (int i = 0; i < 3; i++) {
		/* The first move of a term gets a segment in any case. */
		for (int burst = 0; burst < 3; burst++) {
			change_other_tree(east);
			pass_time(30 * SECONDS);
		}
		take_down(west);
		pass_time(2 * TTL);
		repair(west);
		await_text(host_a, LEADS, 60 * SECONDS);
		run(host_a, "wait app", 0, "");
	}
	assert_int_equal(reconciles(), 1);
}

static void the_journal_rests_with_the_source(void **state KV_UNUSED)
{
	uint64_t index;

	begin(HA APP);
	change_other_tree(east);
	pass_time(60 * SECONDS);
	index = west->index;
	for (unsigned i = 0; i < RESUME_MAX / 4; i++) {
		put(east, "/other", "1");
		pass_time(10 * SECONDS);
	}
	assert_int_equal(west->index, index);
}

static void only_other_trees_are_busy(void **state KV_UNUSED)
{
	begin(APP);
	take_down(west);
	put(east, "/app/a", "2");
	pass_time(30 * SECONDS);
	change_other_tree(east);
	repair(west);
	AWAIT(has(west, "/app/a", "2"));
	run(host_a, "wait app", 0, "");
	assert_int_equal(reconciles(), 1);
}

static void a_slow_target_has_a_short_outage(void **state KV_UNUSED)
{
	begin(APP);
	west->kind.latency = 3 * SECONDS;
	put_many(east, "/app/new", 2000);
	erase_old_keys(east);
	change_other_tree(east);
	pass_time(10 * SECONDS);
	take_down(west);
	pass_time(10 * SECONDS);
	repair(west);
	assert_true(count_keys(west, "/app/old", "") > OLD_KEYS / 2);
	west->kind.latency = 2;
	expect_recovery(0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(deletes_are_saved_and_pass),
	    STORY(the_tree_is_emptied),
	    STORY(a_write_gets_no_answer),
	    STORY(the_target_only_refuses_writes),
	    STORY(another_outage_interrupts_it),
	    STORY(a_kill_interrupts_it),
	    STORY(the_leader_loses_its_lock_twice),
	    STORY(a_key_is_in_quarantine),
	    STORY(routes_give_up_their_turns),
	    STORY(an_edit_at_the_target_stays),
	    STORY(foreign_keys_stay),
	    STORY(a_standby_catches_up),
	    STORY(a_standby_leads_during_the_outage),
	    STORY(the_source_falls_silent),
	    STORY(a_new_agent_continues_it),
	    STORY(in_a_pair),
	    STORY(at_a_shared_target),
	    STORY(on_a_reverse_route),
	    STORY(a_compacted_history_proves_nothing),
	    STORY(held_deletes_stay_held),
	    STORY(a_stop_is_no_outage),
	    STORY(a_stop_of_all_agents_is_no_outage),
	    STORY(a_pause_is_no_outage),
	    STORY(foreign_keys_go_after_a_stop),
	    STORY(a_new_filter_is_no_outage),
	    STORY(a_new_filter_ends_the_exception),
	    STORY(a_compaction_ends_the_exception),
	    STORY(a_compaction_during_the_scan_ends_it),
	    STORY(a_pause_ends_the_exception),
	    STORY(a_start_before_the_target_is_no_outage),
	    STORY(a_start_before_the_source_is_no_outage),
	    STORY(a_new_leader_keeps_a_hold),
	    STORY(new_deletes_do_not_join_a_hold),
	    STORY(the_watch_has_what_was_compacted),
	    STORY(a_history_gets_every_change),
	    STORY(kept_copies_get_their_last_values),
	    STORY(they_also_do_with_ha),
	    STORY(other_trees_were_busy_before_it),
	    STORY(the_journal_rests_with_the_source),
	    STORY(only_other_trees_are_busy),
	    STORY(a_slow_target_has_a_short_outage),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
