/* test_doubt.c: a route in doubt writes nothing until a person releases it. */
#include <stdio.h>

#include "agent/report/json.h"
#include "story.h"

/* The route, with another address for its source. */
#define RENAMED                                                \
	"routes:\n- {name: app, source: 'fake://east:2/app', " \
	"target: 'fake://west:1/app'}\n"
/* A held route has been checked again several times by then. */
#define LONG_MS (900 * SECONDS)

/* What `status` shows of the first route. */
struct shown {
	char phase[32], health[32], cause[32], hold[32];
	uint64_t overwrites, deletes;
};

static void copy(char to[32], const json_t *object, const char *name)
{
	(void)snprintf(to, 32, "%s", json_text_of(object, name));
}

static struct shown look(struct machine *m)
{
	struct process *p = start(m, "status --json");
	struct shown s = {0};
	json_t *status, *route, *doubt;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	route = json_array_get(json_object_get(status, "routes"), 0);
	doubt = json_object_get(route, "doubt");
	copy(s.phase, route, "phase");
	copy(s.hold, route, "hold");
	copy(s.health, json_object_get(route, "health"), "level");
	copy(s.cause, doubt, "cause");
	s.overwrites = json_number_of(doubt, "overwrites");
	s.deletes = json_number_of(doubt, "deletes");
	json_decref(status);
	return s;
}

static struct shown await_phase(struct machine *m, const char *phase)
{
	uint64_t since_ms = story_now();
	struct shown s = look(m);

	while (strcmp(s.phase, phase) != 0) {
		story_step(since_ms, phase);
		pass_time(SECONDS);
		s = look(m);
	}
	return s;
}

static struct shown await_doubt(struct machine *m, const char *cause,
				uint64_t overwrites, uint64_t deletes)
{
	struct shown s = await_phase(m, "HELD");

	assert_string_equal(s.cause, cause);
	assert_string_equal(s.health, "needs_person");
	assert_int_equal(s.overwrites, overwrites);
	assert_int_equal(s.deletes, deletes);
	return s;
}

static void release(struct machine *m, const struct shown *s, int code)
{
	char command[96];

	(void)snprintf(command, sizeof command, "ctl release app --hold %s",
		       s->hold);
	run(m, command, code, code == 0 ? "" : "nothing is released");
}

/* ---- a source that went back ---- */

/* After the backup, /app/a gets the value "newer", and ten keys are added. */
static uint64_t mirror_beyond_backup(const char *conf)
{
	uint64_t backup;

	begin_mirror(conf);
	backup = east->index;
	put_many(east, "/app/more", 10);
	put(east, "/app/a", "newer");
	AWAIT(has(west, "/app/a", "newer"));
	return backup;
}

static struct shown go_back(const char *conf)
{
	fake_restore(east, mirror_beyond_backup(conf), false);
	return await_doubt(host_a, "rollback", 1, 10);
}

static void a_rollback_waits_for_a_release(void **state KV_UNUSED)
{
	struct shown s = go_back(APP);
	uint64_t index = west->index;

	put(east, "/app/fresh", "1");
	pass_time(LONG_MS);
	run(host_a, "status", 0, "would overwrite 1 key and delete 10");
	run(host_a, "cutover app", 1, "HELD");
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(LONG_MS);
	assert_int_equal(west->index, index);

	release(host_a, &s, 0);
	await_phase(host_a, "FOLLOWING");
	assert_true(has(west, "/app/a", "1") && has(west, "/app/fresh", "1"));
	assert_int_equal(count_keys(west, "/app/more", ""), 0);
	assert_int_equal(count_keys(disk, "/a", "newer"), 1);
	assert_int_equal(count_keys(disk, "/more", ""), 10);
	release(host_a, &s, 3);
}

static void a_release_accepts_only_what_was_shown(void **state KV_UNUSED)
{
	struct shown first = go_back(APP), second;

	erase(east, "/app/b");
	pass_time(LONG_MS);
	second = await_doubt(host_a, "rollback", 1, 11);
	release(host_a, &first, 3);

	/* The source goes back again before the release is carried out. */
	run(host_a, "ctl pause app", 0, "");
	release(host_a, &second, 0);
	fake_restore(east, 0, true);
	run(host_a, "ctl resume app", 0, "");
	await_doubt(host_a, "rollback", 0, 13);
}

static void further_deletes_meet_the_limit(void **state KV_UNUSED)
{
	struct shown s = go_back(APP);

	run(host_a, "ctl pause app", 0, "");
	release(host_a, &s, 0);
	erase(east, "/app/b");
	run(host_a, "ctl resume app", 0, "");
	s = await_phase(host_a, "HELD");
	assert_string_equal(s.cause, "");
	assert_true(has(west, "/app/a", "1") && has(west, "/app/b", "1"));
}

static void each_rollback_needs_its_release(void **state KV_UNUSED)
{
	struct shown s = go_back(APP);
	uint64_t backup = east->index;

	release(host_a, &s, 0);
	put(east, "/app/b", "newer");
	AWAIT(has(west, "/app/b", "newer"));
	await_phase(host_a, "FOLLOWING");
	fake_restore(east, backup, false);
	await_doubt(host_a, "rollback", 1, 0);
}

static void a_refilled_source_ends_the_doubt(void **state KV_UNUSED)
{
	go_back(APP);
	put_many(east, "/app/more", 10);
	put(east, "/app/a", "newer");
	mirrors_from(host_a, "app", east);
	assert_int_equal(disk->n_keys, 0);
}

static void another_setting_ends_the_doubt(void **state KV_UNUSED)
{
	go_back(APP);
	reload(host_a, APP_WITH("rollback: follow, max_delete: 100%"));
	await_phase(host_a, "FOLLOWING");
	assert_true(has(west, "/app/a", "1"));
	assert_string_equal(look(host_a).cause, "");
}

static void a_failover_needs_no_force(void **state KV_UNUSED)
{
	go_back(APP);
	run(host_a, "failover app", 0, "is now primary");
	run(host_a, "failover app --rejoin", 0, "is now a mirror");
	assert_true(has(east, "/app/a", "newer"));
	mirrors_from(host_a, "app", west);
}

static void nor_does_it_without_an_agent(void **state KV_UNUSED)
{
	go_back(APP);
	kill_agent(host_a);
	run(host_a, "failover app", 0, "is now primary");
}

static void the_journal_has_the_doubt_and_its_release(void **state KV_UNUSED)
{
	struct shown s = go_back(HA APP);

	start_agent(host_b);
	kill_agent(host_a);
	pass_time(LONG_MS);
	assert_string_equal(await_doubt(host_b, "rollback", 1, 10).hold,
			    s.hold);

	run(host_b, "ctl pause app", 0, "");
	release(host_b, &s, 0);
	kill_agent(host_b);
	lose_state(host_a);
	start_agent(host_a);
	pass_time(60 * SECONDS);
	assert_true(has(west, "/app/a", "newer"));
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/a", "1"));
}

/* ---- a source that may be the old store ---- */

/* The old store is rebuilt from a backup at a new address, and the state file
 * is lost. Only the mark at the target is left. */
static struct shown rebuild_old_store(void)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	run(host_a, "cutover app", 0, "Switched");
	put(west, "/app/a", "newer");
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore(east, backup, true);
	put(east, "/app/fresh", "1");
	machine_write_conf(host_a, RENAMED);
	start_agent(host_a);
	return await_doubt(host_a, "mark", 1, 0);
}

static void a_similar_mark_waits_for_a_release(void **state KV_UNUSED)
{
	struct shown s = rebuild_old_store();
	struct process *status;
	const char *rejoin;

	pass_time(LONG_MS);
	assert_true(has(west, "/app/a", "newer") &&
		    has(west, "/app/fresh", NULL));
	status = start(host_a, "status");
	ends(status, 0, "kvmirror failover app --rejoin");
	rejoin = strstr(status->output, "--rejoin");
	assert_non_null(strstr(rejoin, "is not the old store"));
	assert_non_null(strstr(rejoin, "kvmirror ctl release app --hold"));

	release(host_a, &s, 0);
	await_phase(host_a, "FOLLOWING");
	assert_true(has(west, "/app/a", "1"));
	assert_int_equal(count_keys(disk, "/a", "newer"), 1);
	run(host_a, "failover app --rejoin", 1, "does not wait");
	kill_agent(host_a);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
}

/* West never hears of the failover back. Then both stores move. */
static void choose_between_two_marks(const char *failover,
				     struct fake_world *primary)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "Switched");
	take_down(west);
	run(host_a, "failover app --back --force", 0, "");
	kill_agent(host_a);
	lose_state(host_a);
	repair(west);
	fake_restore(east, east->index, true);
	fake_restore(west, west->index, true);
	put(primary, "/app/a", "newer");
	machine_write_conf(
	    host_a, "routes:\n- {name: app, source: 'fake://east:2/app', "
		    "target: 'fake://west:2/app'}\n");
	start_agent(host_a);
	await_phase(host_a, "HELD");
	run(host_a, "failover app --rejoin", 1, "both stores have taken over");
	run(host_a, failover, 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(east, "/app/a", "newer") &&
		    has(west, "/app/a", "newer"));
	mirrors_from(host_a, "app", primary);
}

static void of_two_marks_the_target_is_chosen(void **state KV_UNUSED)
{
	choose_between_two_marks("failover app --force", west);
}

static void of_two_marks_the_source_is_chosen(void **state KV_UNUSED)
{
	choose_between_two_marks("failover app --force --back", east);
}

/* The standby site knows the source by another address, and cannot reach it. */
static void fail_over_elsewhere(void)
{
	begin_mirror(APP);
	machine_write_conf(host_b, RENAMED);
	machine_cut_link(host_b, SITE_EAST, SITE_FOREVER);
	run(host_b, "failover app", 0, "is now primary");
}

static void an_idle_route_finds_the_mark(void **state KV_UNUSED)
{
	struct shown s;

	fail_over_elsewhere();
	await_doubt(host_a, "mark", 0, 0);
	erase(east, "/app/b");
	pass_time(LONG_MS);
	s = await_doubt(host_a, "mark", 0, 1);

	/* Even kvmirror's own copy may be production data by now. */
	release(host_a, &s, 0);
	AWAIT(has(west, "/app/b", NULL));
	assert_int_equal(count_keys(disk, "/b", "1"), 1);
}

#define SYNC \
	"sync fake://east:1/app fake://west:1/app --state /nonexistent/a.db"

static void a_dry_run_lists_each_key_once(void **state KV_UNUSED)
{
	fail_over_elsewhere();
	kill_agent(host_a);
	put_many(east, "/app/k", 3000);
	for (unsigned i = 0; i < 5; i++) {
		run(host_a, SYNC " --dry-run", 1, "3,000 keys to copy");
	}
}

static void the_option_accepts_no_later_mark(void **state KV_UNUSED)
{
	put(east, "/app/a", "1");
	start(host_a, SYNC " --follow --not-old-store");
	AWAIT(has(west, "/app/a", "1"));
	machine_write_conf(host_b, RENAMED);
	machine_cut_link(host_b, SITE_EAST, SITE_FOREVER);
	run(host_b, "failover app", 0, "is now primary");
	put(east, "/app/a", "stray");
	pass_time(LONG_MS);
	assert_true(has(west, "/app/a", "1"));
}

/* ---- --forget ---- */

static void forget_with(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "failover app --force", 0, "is now primary");
	put(east, "/app/a", "stray");
	run(host_a, "cutover app --forget", 0, "");
	AWAIT(has(west, "/app/a", "stray"));
	assert_int_equal(count_keys(disk, "/a", "1"), 1);

	await_phase(host_a, "FOLLOWING");
	put(east, "/app/b", "2");
	AWAIT(has(west, "/app/b", "2"));
	assert_int_equal(count_keys(disk, "/b", ""), 0);
}

static void forget_saves_the_routes_own_copies(void **state KV_UNUSED)
{
	forget_with(APP);
}

static void forget_saves_them_with_ha(void **state KV_UNUSED)
{
	forget_with(HA APP);
}

/* ---- a shared target ---- */

#define FIRST                                                   \
	"- {name: first, source: 'fake://east:1/cfg', target: " \
	"'fake://west:1/app'}\n"

/* The index of a yielded key must be one of the source's new history. */
static void a_yielded_key_survives_a_rollback(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP_THAT_FOLLOWS);
	reload(host_a, "routes:\n" FIRST ROUTE("app", ", rollback: follow"));
	pass_time(30 * SECONDS);
	backup = east->index;
	for (unsigned i = 0; i < 10; i++) {
		put(east, "/app/a", "lost");
	}
	pass_time(30 * SECONDS);
	fake_restore(east, backup, true);
	put(east, "/app/a", "2");
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/a", "1"));
	reload(host_a, APP_THAT_FOLLOWS);
	pass_time(30 * SECONDS);
	put(east, "/app/a", "3");
	AWAIT(has(west, "/app/a", "3"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_rollback_waits_for_a_release),
	    STORY(a_release_accepts_only_what_was_shown),
	    STORY(further_deletes_meet_the_limit),
	    STORY(each_rollback_needs_its_release),
	    STORY(a_refilled_source_ends_the_doubt),
	    STORY(another_setting_ends_the_doubt),
	    STORY(a_failover_needs_no_force),
	    STORY(nor_does_it_without_an_agent),
	    STORY(the_journal_has_the_doubt_and_its_release),
	    STORY(a_similar_mark_waits_for_a_release),
	    STORY(of_two_marks_the_target_is_chosen),
	    STORY(of_two_marks_the_source_is_chosen),
	    STORY(an_idle_route_finds_the_mark),
	    STORY(a_dry_run_lists_each_key_once),
	    STORY(the_option_accepts_no_later_mark),
	    STORY(forget_saves_the_routes_own_copies),
	    STORY(forget_saves_them_with_ha),
	    STORY(a_yielded_key_survives_a_rollback),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
