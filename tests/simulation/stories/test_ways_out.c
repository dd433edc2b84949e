/* test_ways_out.c: goes through the table of ways out. Each story brings one
 * situation about, pastes one way from `status`, lets two minutes pass, and
 * checks both stores. */
#include <stdio.h>

#include "agent/report/json.h"
#include "agent/rules/advice/ways_out.h"
#include "story.h"

#define KEY "/app/a"
#define FEEDER                                              \
	"- {name: in, source: 'fake://west:1/in', target: " \
	"'fake://east:1/app'}\n"

/* ---- situations ---- */

static void put_and_mirror(const char *value)
{
	put(east, KEY, value);
	run(host_a, "wait app", 0, "");
}

static void lose_source(void)
{
	begin_mirror(APP);
	take_down(east);
}

static void pause_route(void)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	put(east, KEY, "east");
}

static void wipe_source(void)
{
	begin_mirror(APP_THAT_FOLLOWS);
	fake_restore(east, 0, true);
}

/* The route has yet to copy a change of /app/b. */
static void wipe_source_and_lag(void)
{
	wipe_source();
	pass_time(60 * SECONDS);
	run(host_a, "ctl pause app", 0, "");
	put(east, "/app/b", "newer");
}

/* An application rewrites /app/b, its heartbeat, after the restore. */
static void go_back(void)
{
	uint64_t backup = east->index;

	put(east, "/app/added", "1");
	put_and_mirror("newer");
	fake_restore(east, backup, false);
	put(east, "/app/b", "beat");
}

static void restore_source(void)
{
	begin_mirror(APP);
	go_back();
}

static void wipe_fed_source(void)
{
	begin_mirror(APP_THAT_FOLLOWS FEEDER);
	fake_restore(east, 0, true);
}

static void restore_fed_source(void)
{
	begin_mirror(APP FEEDER);
	go_back();
}

static void restore_source_and_pause(void)
{
	restore_source();
	pass_time(60 * SECONDS);
	run(host_a, "ctl pause app", 0, "");
}

static void restore_source_of_team(void)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	go_back();
}

/* The leader saves the newer value, and holds the delete of /app/added. */
static void follow_restore_in_team(void)
{
	begin_mirror(HA APP_THAT_FOLLOWS);
	start_agent(host_b);
	go_back();
}

static void cut_over(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "cutover app", 0, "");
	run(host_a, "wait app-back", 0, "");
}

static void restore_new_primary(void)
{
	uint64_t backup;

	cut_over(APP);
	backup = west->index;
	put(west, KEY, "newer");
	run(host_a, "wait app-back", 0, "");
	fake_restore(west, backup, false);
}

static void restore_after_switch_back(void)
{
	cut_over(APP);
	run(host_a, "cutover app --back", 0, "");
	go_back();
}

static void wipe_source_of_two_routes(void)
{
	begin_mirror(APP "- {name: dr, source: 'fake://east:1/app', target: "
			 "'fake://west:1/dr', rollback: hold}\n");
	run(host_a, "wait dr", 0, "");
	fake_restore(east, 0, true);
	pass_time(60 * SECONDS);
}

static void refill_by_other_route(void)
{
	wipe_source_of_two_routes();
	run(host_a, "ctl pause dr", 0, "");
	put(east, KEY, "1");
	put(east, "/app/b", "1");
	put(east, "/app/c", "1");
	run(host_a, "ctl resume dr", 0, "");
	run(host_a, "wait dr", 0, "");
	put(east, KEY, "newer");
}

static void rejoin_by_other_route(void)
{
	wipe_source_of_two_routes();
	run(host_a, "failover dr", 0, "");
	put(west, "/dr/a", "newer");
	run(host_a, "failover dr --rejoin", 0, "");
}

/* Another route moves its applications into the wiped source. */
static void switch_into_source(const char *conf, const char *key)
{
	fake_restore(east, 0, true);
	pass_time(60 * SECONDS);
	put(west, key, "newer");
	reload(host_a, conf);
	run(host_a, "wait in", 0, "");
	run(host_a, "cutover in", 0, "");
}

static void fill_by_switch(void)
{
	begin_mirror(APP);
	switch_into_source(APP FEEDER, "/in/a");
}

static void fill_by_switch_while_deletes_are_held(void)
{
	begin_mirror(APP_THAT_FOLLOWS);
	switch_into_source(APP_THAT_FOLLOWS FEEDER, "/in/b");
}

static void fill_by_switch_in_team(void)
{
	begin_mirror(HA APP);
	switch_into_source(HA APP FEEDER, "/in/a");
	machine_write_conf(host_b, HA APP FEEDER);
	start_agent(host_b);
}

static void restore_long_after_switch(void)
{
	put(west, "/in/own", "1");
	begin_mirror(APP FEEDER);
	run(host_a, "wait in", 0, "");
	run(host_a, "cutover in", 0, "");
	pass_time(60 * SECONDS);
	go_back();
}

static void write_to_old_store(void)
{
	cut_over(APP);
	put(east, KEY, "east");
}

static void lose_agent(void)
{
	begin_mirror(APP);
	kill_agent(host_a);
	put(east, KEY, "east");
}

static void empty_new_primary(void)
{
	infer_deletes(west);
	cut_over(APP);
	erase(west, KEY);
	erase(west, "/app/b");
	erase(west, "/app/c");
}

static void restore_target(void)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = west->index;
	erase(east, KEY);
	put(east, "/app/b", "2");
	run(host_a, "wait app", 0, "");
	fake_restore(west, backup, false);
}

static void write_both(void)
{
	put(west, KEY, "west");
	put(east, KEY, "east");
}

static void fail_over(void)
{
	begin_mirror(APP);
	take_down(east);
	run(host_a, "failover app", 0, "--forget");
	repair(east);
	write_both();
}

static void rehearse(void)
{
	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "--forget");
	write_both();
}

static void rehearse_and_stop_agent(void)
{
	rehearse();
	kill_agent(host_a);
}

static void lose_site(void)
{
	lose_source();
	kill_agent(host_a);
}

static void rehearse_and_lose_agent(void)
{
	rehearse_and_stop_agent();
	lose_state(host_a);
	start_agent(host_a);
}

static void rehearse_and_restore_target(void)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = west->index;
	run(host_a, "failover app --force", 0, "");
	fake_restore(west, backup, false);
	write_both();
	AWAIT(count_marks(west, "waiting") == 1);
}

static void fail_back(void)
{
	cut_over(APP);
	run(host_a, "failover app --back --force", 0, "");
	write_both();
}

static void fail_back_from_shared_target(void)
{
	begin_mirror(APP "- {name: inner, source: 'fake://east:1/cfg', "
			 "target: 'fake://west:1/app/in'}\n");
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --back --force", 0, "");
	write_both();
}

static void move_primary_to_old_backup(void)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = west->index;
	run(host_a, "cutover app", 0, "");
	put(west, KEY, "newer");
	run(host_a, "wait app-back", 0, "");
	kill_agent(host_a);
	fake_restore(west, backup, true);
	machine_write_conf(
	    host_a, "routes:\n- {name: app, source: 'fake://east:1/app', "
		    "target: 'fake://west:2/app'}\n");
	start_agent(host_a);
}

static void replace_scratch_target(void)
{
	cut_over(APP);
	kill_agent(host_a);
	fake_restore(west, 0, true);
	machine_write_conf(
	    host_a, "routes:\n- {name: app, source: 'fake://east:1/app', "
		    "target: 'fake://west:2/app', rollback: hold}\n");
	start_agent(host_a);
}

static void change_escape(void)
{
	cut_over(APP);
	reload(host_a, APP_WITH("escape: percent"));
	pass_time(5 * SECONDS);
	write_both();
}

static void rename_old_store(void)
{
	begin_mirror(APP);
	take_down(east);
	run(host_a, "failover app", 0, "");
	kill_agent(host_a);
	lose_state(host_a);
	repair(east);
	fake_restore(east, east->index, true);
	write_both();
	machine_write_conf(
	    host_a, "routes:\n- {name: app, source: 'fake://east:2/app', "
		    "target: 'fake://west:1/app'}\n");
	start_agent(host_a);
}

static void stop_at_conflict(void)
{
	begin_mirror(APP_WITH("conflict: stop"));
	write_both();
}

static void edit_copy(void)
{
	begin_mirror(APP);
	put(west, KEY, "west");
}

static void edit_copy_of_fed_source(void)
{
	begin_mirror(APP FEEDER);
	put(west, KEY, "west");
}

static void keep_deleting(void)
{
	begin_mirror(APP);
	for (unsigned i = 0; i < 3; i++) {
		erase(west, KEY);
		AWAIT(has(west, KEY, "1"));
	}
	erase(west, KEY);
}

static void lose_ledger(void)
{
	begin_mirror(APP);
	kill_agent(host_a);
	lose_state(host_a);
	erase(east, KEY);
	start_agent(host_a);
}

/* ---- what the operator does where a step is no command ---- */

static void set_target_wins(void)
{
	machine_write_conf(host_a, APP_WITH("conflict: target-wins"));
}

static void set_delete_owned(void)
{
	machine_write_conf(host_a, APP_WITH("delete: owned"));
}

static void delete_at_east(void)
{
	erase(east, KEY);
}

static void copy_to_east(void)
{
	put(east, KEY, "west");
}

static void copy_to_west(void)
{
	put(west, KEY, "east");
}

static void put_back_east(void)
{
	put(east, KEY, "1");
}

static void put_back_all(void)
{
	put(east, KEY, "1");
	put(east, "/app/b", "1");
	put(east, "/app/c", "1");
}

static void put_back_newer(void)
{
	put_back_all();
	put(east, KEY, "newer");
	put(east, "/app/added", "1");
}

/* ---- the stories ---- */

static struct trial {
	enum wait_reason reason;
	enum wait_reason reason_after;
	const char *way;
	size_t place; /* among the ways that are shown */
	void (*bring_about)(void);
	const char *at_east, *at_west; /* KEY in the end; NULL: absent */
	void (*by_hand)(void);
} trials[] = {
    /* clang-format off */
	{WAIT_NO_AGENT, WAIT_NONE, "start", 0, lose_agent, "east", "east", NULL},
	{WAIT_NO_AGENT, WAIT_NO_AGENT, "preview", 1, lose_site, "1", "1", NULL},
	{WAIT_OLD_STORE_CHANGED, WAIT_NONE, "move", 0, write_to_old_store, "east", "east", copy_to_west},
	{WAIT_SOURCE_DOWN, WAIT_SOURCE_DOWN, "preview", 0, lose_source, "1", "1", NULL},
	{WAIT_PAUSED, WAIT_NONE, "resume", 0, pause_route, "east", "east", NULL},

	{WAIT_DELETES_HELD, WAIT_DELETES_HELD, "other_agent", 0, follow_restore_in_team, "1", "1", NULL},
	{WAIT_DELETES_HELD, WAIT_FAILED_OVER, "failover", 0, wipe_source, NULL, "1", NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "refill", 1, wipe_source, "1", "1", NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "refill", 1, wipe_source_and_lag, "1", "1", NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "release", 2, wipe_source, NULL, NULL, NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "refill", 1, empty_new_primary, "1", "1", NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "release", 0, fill_by_switch_while_deletes_are_held, NULL, NULL, NULL},
	{WAIT_DELETES_HELD, WAIT_NONE, "repair", 1, wipe_fed_source, "1", "1", put_back_all},

	{WAIT_TARGET_WENT_BACK, WAIT_NONE, "keep", 0, restore_target, "1", "1", put_back_east},
	{WAIT_TARGET_WENT_BACK, WAIT_NONE, "release", 1, restore_target, NULL, NULL, NULL},

	{WAIT_SOURCE_WENT_BACK, WAIT_FAILED_OVER, "failover", 0, restore_source, "1", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refill", 1, restore_source, "newer", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "release", 2, restore_source, "1", "1", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_FAILED_OVER, "failover", 0, restore_source_and_pause, "1", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refill", 1, restore_source_and_pause, "newer", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "release", 2, restore_source_and_pause, "1", "1", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refill", 1, restore_source_of_team, "newer", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_FAILED_BACK, "failover", 0, restore_new_primary, "newer", "1", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refill", 1, restore_new_primary, "newer", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refill", 1, restore_after_switch_back, "newer", "newer", NULL},
	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "repair", 1, restore_fed_source, "newer", "newer", put_back_newer},

	{WAIT_SOURCE_WENT_BACK, WAIT_NONE, "refilled", 0, refill_by_other_route, "newer", "newer", NULL},
	{WAIT_SOURCE_REJOINED, WAIT_NONE, "release", 0, rejoin_by_other_route, "newer", "newer", NULL},
	{WAIT_SOURCE_REJOINED, WAIT_NONE, "release", 0, fill_by_switch, "newer", "newer", NULL},
	{WAIT_SOURCE_REJOINED, WAIT_NONE, "release", 0, fill_by_switch_in_team, "newer", "newer", NULL},
	{WAIT_SOURCE_REJOINED, WAIT_NONE, "refill", 1, fill_by_switch, "1", "1", NULL},
	{WAIT_MAYBE_OLD_STORE, WAIT_NONE, "rejoin", 0, rename_old_store, "west", "west", NULL},
	{WAIT_MAYBE_OLD_STORE, WAIT_NONE, "release", 1, rename_old_store, "east", "east", NULL},
	{WAIT_MAYBE_OLD_STORE, WAIT_FAILED_BACK, "failover", 2, move_primary_to_old_backup, "newer", "1", NULL},
	{WAIT_MAYBE_OLD_STORE, WAIT_NONE, "forget", 3, replace_scratch_target, "1", "1", NULL},

	{WAIT_CONFLICT, WAIT_NONE, "target_wins", 0, stop_at_conflict, "east", "west", set_target_wins},
	{WAIT_CONFLICT, WAIT_NONE, "take_target", 1, stop_at_conflict, "west", "west", copy_to_east},
	{WAIT_CONFLICT, WAIT_NONE, "take_source", 2, stop_at_conflict, "east", "east", copy_to_west},

	{WAIT_KEYS_DIFFER, WAIT_KEYS_DIFFER, "list", 0, keep_deleting, "1", NULL, NULL},
	{WAIT_KEYS_DIFFER, WAIT_NONE, "take_target", 1, keep_deleting, NULL, NULL, delete_at_east},
	{WAIT_KEYS_DIFFER, WAIT_NONE, "reconcile", 2, keep_deleting, "1", "1", NULL},

	{WAIT_TARGET_IS_NEWER, WAIT_TARGET_IS_NEWER, "list", 0, edit_copy, "1", "west", NULL},
	{WAIT_TARGET_IS_NEWER, WAIT_NONE, "refill", 1, edit_copy, "west", "west", NULL},
	{WAIT_TARGET_IS_NEWER, WAIT_NONE, "take_target", 1, edit_copy_of_fed_source, "west", "west", copy_to_east},
	{WAIT_TARGET_IS_NEWER, WAIT_NONE, "reconcile", 2, edit_copy, "1", "1", NULL},

	{WAIT_LEDGER_LOST, WAIT_LEDGER_LOST, "list", 0, lose_ledger, NULL, "1", NULL},
	{WAIT_LEDGER_LOST, WAIT_NONE, "keep", 1, lose_ledger, NULL, "1", set_delete_owned},
	{WAIT_LEDGER_LOST, WAIT_NONE, "release", 2, lose_ledger, NULL, NULL, NULL},

	{WAIT_FAILED_OVER, WAIT_FORCED_FAILOVER, "start", 0, rehearse_and_stop_agent, "east", "west", NULL},
	{WAIT_FAILED_OVER, WAIT_NONE, "rejoin", 0, fail_over, "west", "west", NULL},
	{WAIT_FAILED_OVER, WAIT_NONE, "forget", 1, fail_over, "east", "east", NULL},
	{WAIT_FORCED_FAILOVER, WAIT_NONE, "forget", 0, rehearse, "east", "east", NULL},
	{WAIT_FORCED_FAILOVER, WAIT_NONE, "forget", 0, rehearse_and_lose_agent, "east", "east", NULL},
	{WAIT_FORCED_FAILOVER, WAIT_NONE, "forget", 0, rehearse_and_restore_target, "east", "east", NULL},
	{WAIT_FORCED_FAILOVER, WAIT_NONE, "rejoin", 1, rehearse, "west", "west", NULL},
	{WAIT_FAILED_BACK, WAIT_NONE, "rejoin", 0, fail_back, "east", "east", NULL},
	{WAIT_FAILED_BACK, WAIT_NONE, "forget", 0, fail_back_from_shared_target, "east", "east", NULL},
	{WAIT_FAILED_BACK, WAIT_FAILED_OVER, "failover", 1, fail_back, "east", "west", NULL},
	{WAIT_REVERSE_STOPPED, WAIT_NONE, "rejoin", 0, change_escape, "west", "west", NULL},
	{WAIT_REVERSE_STOPPED, WAIT_FAILED_BACK, "failover", 1, change_escape, "east", "west", NULL},
    /* clang-format on */
};

/* At the standby, if there is one. */
static struct machine *operator_host(void)
{
	return agent_on(host_b) != NULL ? host_b : host_a;
}

/* Without an agent, it reads the state file. */
static struct process *start_status(const char *options)
{
	return site_spawn(operator_host(), "status %s%s", options,
			  process_has_ended(agent_on(host_a)) ? " -c" : "");
}

/* The status of the route that waits, or NULL. */
static json_t *find_waiting_route(void)
{
	struct process *p = start_status("--json");
	json_t *status, *route, *found = NULL;
	size_t i;

	ends(p, 0, "\"advice\"");
	status = json_loads(p->output, 0, NULL);
	json_array_foreach(json_object_get(status, "routes"), i, route)
	{
		if (json_is_object(json_object_get(route, "advice"))) {
			assert_null(found);
			found = json_incref(route);
		}
	}
	json_decref(status);
	return found;
}

static void expect_reason(const json_t *route, enum wait_reason reason)
{
	assert_string_equal(
	    json_text_of(json_object_get(route, "advice"), "reason"),
	    reason == WAIT_NONE ? "" : wait_reason_name(reason));
}

/* The site adds the options that select the agent. */
static void paste(const char *command)
{
	char line[256], *options;

	(void)snprintf(line, sizeof line, "%s", command + strlen("kvmirror "));
	options = strstr(line, " --admin ");
	if (options != NULL) {
		*options = '\0';
	}
	options = strstr(line, " -c ");
	if (options != NULL) {
		*options = '\0';
	}
	if (strncmp(line, "run", strlen("run")) == 0) {
		start_agent(operator_host());
	} else {
		run(operator_host(), line, 0, "");
	}
}

static void take_steps(const struct trial *t, const json_t *steps)
{
	struct process *screen = start_status("");

	for (size_t i = 0; i < json_array_size(steps); i++) {
		const char *command =
		    json_text_of(json_array_get(steps, i), "command");

		ends(screen, 0, command);
		if (command[0] != '\0') {
			paste(command);
		} else if (t->by_hand != NULL) {
			t->by_hand();
		}
	}
}

/* A store must change exactly if the way says that it overwrites it. */
static void expect_true_effect(const struct trial *t, const json_t *route,
			       const json_t *way)
{
	const char *uri = json_text_of(route, json_text_of(way, "overwrites"));
	const char *heading = json_text_of(way, "text");

	assert_int_equal(strstr(uri, "east") == NULL,
			 has(east, KEY, t->at_east));
	assert_int_equal(strstr(uri, "west") == NULL,
			 has(west, KEY, t->at_west));
	assert_int_equal(strstr(uri, "east") == NULL,
			 strstr(heading, "(overwrites east") == NULL);
	assert_int_equal(strstr(uri, "west") == NULL,
			 strstr(heading, "(overwrites west") == NULL);
}

static void take_way(void **state)
{
	const struct trial *t = *state;
	json_t *route, *ways, *way;

	t->bring_about();
	pass_time(60 * SECONDS);
	route = find_waiting_route();
	expect_reason(route, t->reason);
	ways = json_object_get(json_object_get(route, "advice"), "ways");
	way = json_array_get(ways, t->place);
	assert_string_equal(json_text_of(way, "name"), t->way);
	expect_true_effect(t, route, way);
	take_steps(t, json_object_get(way, "steps"));
	json_decref(route);

	pass_time(120 * SECONDS);
	assert_true(has(east, KEY, t->at_east));
	assert_true(has(west, KEY, t->at_west));
	route = find_waiting_route();
	expect_reason(route, t->reason_after);
	json_decref(route);
	if (t->reason_after == WAIT_NONE) {
		run(host_a,
		    primary_of(host_a, "app") == west ? "wait app-back"
						      : "wait app",
		    0, "");
	}
}

/* A tired operator pastes the commands, and overlooks the comments. */
static void skipping_a_step_keeps_the_chosen_values(void **state KV_UNUSED)
{
	json_t *route, *ways;
	char *way;

	edit_copy_of_fed_source();
	pass_time(60 * SECONDS);
	route = find_waiting_route();
	ways = json_object_get(json_object_get(route, "advice"), "ways");
	way = json_dumps(json_array_get(ways, 1), 0);
	assert_non_null(strstr(way, "take_target"));
	assert_null(strstr(way, "reconcile"));
	kv_free(way);
	json_decref(route);
}

static void a_pair_is_not_in_sync_with_a_wiped_store(void **state KV_UNUSED)
{
	begin_mirror(APP "- {name: back, source: 'fake://west:1/app', "
			 "target: 'fake://east:1/app', rollback: hold}\n");
	run(host_a, "wait back", 0, "");
	fake_restore(east, 0, true);
	pass_time(60 * SECONDS);
	run(host_a, "status back", 0, "needs you");
	run(host_a, "wait back --timeout 5s", 1, "the target went back");
}

static void expect_wipe_to_stop_rejoin(struct machine *m)
{
	run(m, "failover app --rejoin", 1,
	    "lacks most of the old store's keys");
	assert_true(has(east, KEY, "east"));
}

static void defaults_do_not_hide_a_wiped_primary(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 20);
	fail_over();
	fake_restore(west, 0, true);
	put(west, KEY, "default");
	pass_time(60 * SECONDS);
	expect_wipe_to_stop_rejoin(host_a);
	kill_agent(host_a);
	expect_wipe_to_stop_rejoin(host_b);
	start_agent(host_a);
	expect_wipe_to_stop_rejoin(host_a);
}

static void a_wiped_primary_is_found_without_an_agent(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 20);
	fail_over();
	kill_agent(host_a);
	fake_restore(west, 0, true);
	put(west, KEY, "default");
	expect_wipe_to_stop_rejoin(host_a);
}

static void an_older_mark_does_not_hide_a_restore(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	backup = west->index;
	put_many(east, "/app/k", 20);
	mirrors_from(host_a, "app", east);
	run(host_a, "failover app --force", 0, "");
	kill_agent(host_a);
	fake_restore(west, backup, false);
	run(host_a, "failover app --rejoin", 1,
	    "lacks most of the old store's keys");
}

static void the_ways_admit_earlier_deletes(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(APP);
	erase(east, KEY);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, KEY, NULL));
	erase(east, "/app/b");
	erase(east, "/app/c");
	pass_time(60 * SECONDS);
	run(host_a, "status app", 0, "are gone from both stores");
	run(host_a, "refill app --dry-run", 0, "are gone from both stores");
	run(host_a, "refill app", 0, "are gone from both stores");
}

static void and_deletes_during_the_hold(void **state KV_UNUSED)
{
	infer_deletes(east);
	put_many(east, "/app/k", 60);
	begin_mirror(APP);
	for (unsigned i = 0; i < 60; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/k%05u", i);
		erase(east, key);
	}
	pass_time(60 * SECONDS);
	erase(east, KEY);
	run(host_a, "wait app", 1, "the deletes are held");
	assert_true(has(west, KEY, NULL));
	run(host_a, "refill app --dry-run", 0, "are gone from both stores");
}

static void a_refill_warns_that_it_undoes_a_switch(void **state KV_UNUSED)
{
	fill_by_switch();
	pass_time(10 * SECONDS);
	run(host_a, "refill app --dry-run", 0,
	    "A switch has filled the source");
}

static void no_way_is_offered_before_the_marks_are_read(void **state KV_UNUSED)
{
	fill_by_switch();
	kill_agent(host_a);
	stall(east, FAKE_READS, "");
	start_agent(host_a);
	pass_time(1 * SECONDS);
	run(host_a, "status app --json", 0, "\"ways\":[]");
	take_down(east);
	pass_time(60 * SECONDS);
	run(host_a, "status app", 0, "Skip this remedy if");
	repair(east);
	pass_time(60 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_rejoined\"");
}

/* The release allows only the deletes that the route has counted. */
static void later_deletes_keep_the_release_first(void **state KV_UNUSED)
{
	json_t *route, *ways;

	put(west, "/in/b", "1");
	fill_by_switch();
	pass_time(600 * SECONDS);
	route = find_waiting_route();
	ways = json_object_get(json_object_get(route, "advice"), "ways");
	erase(east, KEY);
	paste(json_text_of(
	    json_array_get(json_object_get(json_array_get(ways, 0), "steps"),
			   3),
	    "command"));
	json_decref(route);
	pass_time(60 * SECONDS);
	route = find_waiting_route();
	expect_reason(route, WAIT_DELETES_HELD);
	ways = json_object_get(json_object_get(route, "advice"), "ways");
	assert_string_equal(json_text_of(json_array_get(ways, 0), "name"),
			    "release");
	json_decref(route);
}

static void a_switch_does_not_explain_an_empty_source(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	switch_into_source(APP FEEDER, "/in/other");
	erase(east, "/app/other");
	run(host_a, "ctl resume app", 0, "");
	pass_time(60 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_went_back\"");
	run(host_a, "status app", 0, "Skip this remedy if");
	/* A queue may have turned over completely. */
	put(east, "/app/job", "1");
	pass_time(600 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_rejoined\"");
}

/* A route that only holds deletes makes no count that is worth waiting for. */
static void held_deletes_of_all_keys_have_a_way_out(void **state KV_UNUSED)
{
	begin_mirror(APP_THAT_FOLLOWS);
	switch_into_source(APP_THAT_FOLLOWS FEEDER, "/in/other");
	erase(east, "/app/other");
	pass_time(600 * SECONDS);
	run(host_a, "status app --json", 0, "\"deletes_held\"");
	run(host_a, "status app", 0, "Skip this remedy if");
}

#define STANDBY_OF(store)                                           \
	APP "- {name: dr, source: 'fake://" store "/app', target: " \
	    "'fake://west:1/dr', rollback: hold}\n"
/* Their first copies take all turns. */
#define SLOW_ROUTES        \
	ROUTE("slow1", "") \
	ROUTE("slow2", "") ROUTE("slow3", "") ROUTE("slow4", "")

/* The route has found the old store empty, and is then pointed at the primary,
 * which has lost nothing. As both have one identity, the hold stays. */
static void no_way_rests_on_a_count_of_the_old_store(void **state KV_UNUSED)
{
	memcpy(west->identity, east->identity, sizeof west->identity);
	begin_mirror(STANDBY_OF("east:1"));
	run(host_a, "wait dr", 0, "");
	run(host_a, "failover app --force", 0, "");
	fake_restore(east, 0, false);
	pass_time(60 * SECONDS);
	put(west, KEY, "newer");
	kill_agent(host_a);
	machine_write_conf(host_a, STANDBY_OF("west:1") SLOW_ROUTES);
	put(east, "/slow1/a", "1");
	put(east, "/slow2/a", "1");
	put(east, "/slow3/a", "1");
	put(east, "/slow4/a", "1");
	stall(west, FAKE_WRITES, "/slow");
	start_agent(host_a);
	pass_time(1 * SECONDS);
	run(host_a, "status dr --json", 0, "\"ways\":[]");
	/* A paused route will not count, so the user has to decide. */
	run(host_a, "ctl pause dr", 0, "");
	run(host_a, "status dr", 0, "Skip this remedy if");
	run(host_a, "ctl resume dr", 0, "");
	repair(west);
	pass_time(60 * SECONDS);
	run(host_a, "status dr --json", 0, "\"source_rejoined\"");
}

static void an_old_switch_is_only_asked_about(void **state KV_UNUSED)
{
	restore_long_after_switch();
	pass_time(60 * SECONDS);
	run(host_a, "status app --json", 0, "\"source_went_back\"");
	run(host_a, "status app", 0, "Skip this remedy if");
	run(host_a, "status app", 0, "differs because of a switch or a rejoin");
}

static bool has_trial(enum wait_reason reason, const char *way)
{
	for (size_t i = 0; i < KV_COUNT(trials); i++) {
		if (trials[i].reason == reason &&
		    strcmp(trials[i].way, way) == 0) {
			return true;
		}
	}
	return false;
}

static void expect_trials_of(enum wait_reason reason)
{
	struct situation s = {.reason = reason};
	const struct way *ways[WAYS_MAX], *checked[WAYS_MAX] = {0};
	size_t total = 0;

	/* A way depends on few facts, so a spread sample meets each of them. */
	for (unsigned sample = 0; sample < 100000; sample++) {
		size_t n;

		s.facts = (sample * 2654435761U >> 5) & ALL_FACTS;
		n = ways_out(&s, ways);
		for (size_t i = 0; i < n; i++) {
			if (ways[i] == checked[i]) {
				continue;
			}
			checked[i] = ways[i];
			if (!has_trial(reason, ways[i]->name)) {
				fail_msg("no story takes the way %s out of %s",
					 ways[i]->name,
					 wait_reason_name(reason));
			}
		}
		total += n;
	}
	assert_true(total > 0);
}

static void every_way_has_a_story(void **state KV_UNUSED)
{
#define X(NAME, name) expect_trials_of(WAIT_##NAME);
	WAIT_REASON_MAP(X)
#undef X
}

int main(int argc, char **argv)
{
	static char names[KV_COUNT(trials)][64];
	const struct CMUnitTest fixed[] = {
	    STORY(defaults_do_not_hide_a_wiped_primary),
	    STORY(a_wiped_primary_is_found_without_an_agent),
	    STORY(an_older_mark_does_not_hide_a_restore),
	    STORY(the_ways_admit_earlier_deletes),
	    STORY(and_deletes_during_the_hold),
	    STORY(a_refill_warns_that_it_undoes_a_switch),
	    STORY(no_way_is_offered_before_the_marks_are_read),
	    STORY(later_deletes_keep_the_release_first),
	    STORY(a_switch_does_not_explain_an_empty_source),
	    STORY(held_deletes_of_all_keys_have_a_way_out),
	    STORY(no_way_rests_on_a_count_of_the_old_store),
	    STORY(an_old_switch_is_only_asked_about),
	    STORY(a_pair_is_not_in_sync_with_a_wiped_store),
	    STORY(skipping_a_step_keeps_the_chosen_values),
	    cmocka_unit_test(every_way_has_a_story)};
	struct CMUnitTest stories[KV_COUNT(fixed) + KV_COUNT(trials)];

	memcpy(stories, fixed, sizeof fixed);
	for (size_t i = 0; i < KV_COUNT(trials); i++) {
		(void)snprintf(names[i], sizeof names[i], "%zu_%s_%s", i,
			       wait_reason_name(trials[i].reason),
			       trials[i].way);
		stories[KV_COUNT(fixed) + i] = (struct CMUnitTest){
		    names[i], take_way, story_open, story_close, &trials[i]};
	}
	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
