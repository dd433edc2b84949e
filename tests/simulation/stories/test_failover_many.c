/* test_failover_many.c: several routes fail over with one command, and each has
 * a result of its own. */
#include <signal.h>
#include <stdio.h>

#include "agent/report/json.h"
#include "story_team.h"

#define BETWEEN(name, source, target) \
	"- {name: " name ", source: '" source "', target: '" target "'}\n"
#define BACKUP BETWEEN("backup", "fake://east:1/app", "sqlite:backup.db")
#define COPY BETWEEN("copy", "fake://east:1/app", "fake://west:1/copy")
#define INBOUND BETWEEN("in", "fake://west:1/in", "fake://east:1/in")
#define LOCAL BETWEEN("local", "fake://west:1/x", "fake://west:1/y")
#define SITE_ROUTES 8U

static const char *output;

static void type(struct machine *m, const char *command, int code)
{
	struct process *p = start(m, command);

	p->has_terminal = true;
	ends(p, code, "");
	output = p->output;
}

static void shows_once(const char *text)
{
	const char *at = strstr(output, text);

	if (at == NULL || strstr(at + 1, text) != NULL) {
		fail_msg("expected \"%s\" once in:\n%s", text, output);
	}
}

static void lose_east(const char *conf)
{
	put(west, "/in/a", "1");
	put(west, "/x/a", "1");
	begin_mirror(conf);
	pass_time(2 * SECONDS);
	take_down(east);
}

/* ---- names ---- */

static void one_refusal_does_not_stop_the_others(void **state KV_UNUSED)
{
	lose_east(APP_AND_CFG LOCAL INBOUND);
	type(host_a, "failover local app --dry-run", 0);
	shows_once("local: would need --force: the source still answers\n");
	type(host_a, "failover local app", 1);
	shows_once("local: refused: the source still answers");
	shows_once("app: failed over to fake://west:1/app, with 3 keys as of");
	type(host_a, "failover local etcd://u:secret@h cfg", 2);
	assert_null(strstr(output, "secret"));
	assert_int_equal(count_marks(west, "waiting"), 2);
	type(host_a, "failover in local typo app", 3);
	shows_once("in: error: ");
	shows_once("typo: refused: no route named 'typo'");
	shows_once("app: already failed over");
}

static void force_and_rejoin_need_names(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "failover", 2, "name the routes, or use --all");
	run(host_a, "failover --all --force", 2, "need the names");
	run(host_a, "failover --all --rejoin", 2, "need the names");
	run(host_a, "failover --all app", 2, "not both");
	run(host_a, "failover app app", 2, "named twice");
	run(host_a, "failover app cfg --rejoin --save f", 2, "single route");
	run(host_a, "failover --all", 1, "0 of 2 routes failed over.\n");
	run(host_a, "failover --all --dry-run", 1, "0 of 2 routes would");
	assert_int_equal(count_marks(west, ""), 0);

	type(host_a, "failover app cfg --force", 0);
	shows_once("kvmirror failover app cfg --rejoin");
	shows_once("kvmirror failover app cfg --forget");
	put(east, "/cfg/b", "uncopied");
	type(host_a, "failover app cfg --rejoin", 0);
	shows_once("saved 1 key of the old store");
	shows_once("kvmirror cutover app cfg --back");
	assert_int_equal(count_keys(disk, "/b", "uncopied"), 1);
	mirrors_from(host_a, "app", west);
	mirrors_from(host_a, "cfg", west);
}

/* ---- --all ---- */

static void expect_all_to_choose(struct machine *m)
{
	type(m, "failover --all --dry-run", 0);
	shows_once("2 of 6 routes would fail over.\n");
	assert_int_equal(count_marks(west, ""), 0);
	for (int round = 0; round < 2; round++) {
		type(m, "failover --all", 0);
		shows_once("backup: skipped: it is a backup\n");
		shows_once("local: skipped: the source still answers\n");
		shows_once("in: skipped: the source still answers; ");
		shows_once("empty: skipped: the target is empty\n");
		shows_once("kvmirror failover empty --force");
		shows_once("2 of 6 routes failed over.");
		shows_once("--rejoin");
		assert_int_equal(count_marks(west, "waiting"), 2);
	}
}

static void all_lists_the_routes_that_it_skips(void **state KV_UNUSED)
{
	lose_east(APP_AND_CFG BACKUP LOCAL INBOUND ROUTE("empty", ""));
	expect_all_to_choose(host_a);
}

static void all_needs_no_agent_or_state_file(void **state KV_UNUSED)
{
	lose_east(APP_AND_CFG BACKUP LOCAL INBOUND ROUTE("empty", ""));
	kill_agent(host_a);
	type(host_b, "failover --all --dry-run", 0);
	shows_once("no state file knows the route");
	expect_all_to_choose(host_b);
	shows_once("no agent answered");
}

static void overlapping_sources_are_refused(void **state KV_UNUSED)
{
	lose_east(APP_AND_CFG COPY);
	type(host_a, "failover --all", 1);
	shows_once("app: refused: its source overlaps that of route copy");
	shows_once("copy: refused: its source overlaps that of route app");
	run(host_a, "failover app copy", 1, "0 of 2 routes");
	assert_int_equal(count_marks(west, ""), 1);
	run(host_a, "failover app cfg", 0, "");
	type(host_a, "failover --all", 1);
	shows_once("app: already failed over");
	shows_once("copy: refused: ");
	assert_int_equal(count_marks(west, ""), 2);
	run(host_a, "failover app copy --force", 0, "");
	repair(east);
	run(host_a, "failover app copy --rejoin", 1, "0 of 2 routes");
}

static void back_takes_only_switched_routes(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	take_down(west);
	run(host_b, "failover --all --back --dry-run", 0, "1 of 2 routes");
	for (int round = 0; round < 2; round++) {
		type(host_a, "failover --all --back", 0);
		shows_once("failed over to fake://east:1/app");
		shows_once("cfg: skipped: the source is primary already\n");
		assert_int_equal(count_marks(east, ""), 1);
	}
}

static void a_lost_primary_needs_back(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app", 0, "");
	take_down(west);
	type(host_a, "failover --all", 1);
	shows_once("if it is lost, run kvmirror failover app --back");
	shows_once("cfg: skipped: the source still answers");
}

static void an_unread_target_is_an_error(void **state KV_UNUSED)
{
	lose_east(APP_AND_CFG);
	refuse(west, FAKE_READS, "/cfg", KV_TIMED_OUT);
	type(host_a, "failover --all", 3);
	shows_once("cfg: error: the target cannot be read");
	repair(west);
	run(host_a, "failover --all", 0, "2 of 2 routes failed over");
}

static void missing_keys_are_named(void **state KV_UNUSED)
{
	json_t *result, *cfg;

	lose_east(APP_AND_CFG);
	erase(west, "/cfg/b");
	type(host_a, "failover --all --dry-run --json", 0);
	result = json_loads(output, 0, NULL);
	cfg = json_array_get(json_object_get(result, "routes"), 1);
	assert_string_equal(json_text_of(result, "result"), "looked");
	assert_int_equal(json_number_of(cfg, "found_keys"), 2);
	json_decref(result);
	type(host_a, "failover --all", 0);
	shows_once("/cfg, with 2 keys; it is incomplete\n");
	shows_once("For cfg:\n  copied to it, but missing: 1 key, such as /b");
}

static void a_killed_agent_leaves_unknown_results(void **state KV_UNUSED)
{
	struct process *p;

	lose_east(APP_AND_CFG);
	p = start(host_a, "failover --all");
	await_point("cutover.marked");
	kill_agent(host_a);
	ends(p, 3, "cfg: result unknown: the agent no longer answers");
	run(host_a, "failover --all", 0, "2 of 2 routes failed over");
	assert_int_equal(count_marks(west, "waiting"), 2);
}

static void ctrl_c_cancels_the_routes_that_wait(void **state KV_UNUSED)
{
	struct process *p;

	lose_east(APP_AND_CFG);
	stall(west, FAKE_READS, "/cfg");
	p = start(host_a, "failover --all");
	await_point("cutover.marked");
	p->is_interrupted = true;
	ends(p, 1, "cfg: refused: it was canceled\n1 of 2 routes failed over");
	repair(west);
	pass_time(60 * SECONDS);
	assert_int_equal(count_marks(west, ""), 1);
	run(host_a, "failover --all", 0, "2 of 2 routes failed over");
}

static void a_signal_ends_the_command_without_an_agent(void **state KV_UNUSED)
{
	struct process *p;

	lose_east(APP_AND_CFG);
	kill_agent(host_a);
	stall(west, FAKE_READS, "/cfg");
	p = start(host_a, "failover --all");
	await_point("cutover.marked");
	process_signal(p, SIGTERM);
	ends(p, 3, "cfg: result unknown: interrupted");
	repair(west);
	run(host_a, "failover --all", 0, "2 of 2 routes failed over");
}

/* ---- ha ---- */

static void a_standby_takes_only_held_routes(void **state KV_UNUSED)
{
	const char *conf = HA APP ROUTE("cfg", ", max_delete: 1");

	infer_deletes(east);
	begin_with_standby(conf, conf);
	erase(east, "/cfg/a");
	erase(east, "/cfg/b");
	erase(east, "/cfg/c");
	await_in_phase(host_a, "HELD", 6 * TTL);
	pass_time(SECONDS);
	type(host_b, "failover --all", 0);
	shows_once("app: skipped: the source still answers\n");
	shows_once("cfg: failed over");
	shows_once("held deletes");
	shows_once("; it was held, and east");
	run(host_a, "status app -v", 0, LEADS);
}

/* ---- time ---- */

static void begin_site(void)
{
	char conf[2048] = HA APP, key[32];

	for (unsigned i = 0; i < SITE_ROUTES; i++) {
		size_t n = strlen(conf);

		(void)snprintf(conf + n, sizeof conf - n, ROUTE("r%u", ""), i,
			       i, i);
		(void)snprintf(key, sizeof key, "/r%u/a", i);
		put(east, key, "1");
	}
	begin_mirror(conf);
	start_agent(host_b);
	pass_time(TTL);
}

static void expect_waits_to_be_shared(struct machine *m)
{
	uint64_t began_ms = story_now(), one_ms;

	run(m, "failover app", 0, "");
	one_ms = story_now() - began_ms;
	began_ms = story_now();
	type(m, "failover --all", 0);
	assert_in_range(story_now() - began_ms, 2 * SECONDS, 2 * one_ms);
	assert_int_equal(count_marks(west, "waiting"), SITE_ROUTES + 1);
	shows_once("r7: failed over to fake://west:1/r7, with 1 key as of");
}

static void routes_of_two_leaders_share_the_waits(void **state KV_UNUSED)
{
	begin_site();
	run(host_b, "ctl reconcile r1", 0, ""); /* moves its lead */
	take_down(east);
	expect_waits_to_be_shared(host_b);
}

static void routes_of_a_dead_leader_share_the_waits(void **state KV_UNUSED)
{
	begin_site();
	kill_agent(host_a);
	stall(east, FAKE_READS, "/");
	expect_waits_to_be_shared(host_b);
}

static void routes_without_an_agent_share_the_waits(void **state KV_UNUSED)
{
	begin_site();
	kill_agent(host_a);
	kill_agent(host_b);
	lose_state(host_b);
	stall(east, FAKE_READS, "/");
	expect_waits_to_be_shared(host_b);
}

static void a_route_into_a_silent_site_adds_no_wait(void **state KV_UNUSED)
{
	uint64_t began_ms, one_ms;

	put(west, "/in/a", "1");
	begin_mirror(APP_AND_CFG INBOUND);
	stall(east, FAKE_READS, "/");
	began_ms = story_now();
	run(host_a, "failover app", 0, "");
	one_ms = story_now() - began_ms;
	began_ms = story_now();
	type(host_a, "failover --all", 0);
	assert_in_range(story_now() - began_ms, 0, one_ms + SECONDS);
	shows_once("cfg: failed over");
	shows_once("in: skipped: the source still answers; ");
}

static void all_leaves_a_cutover_alone(void **state KV_UNUSED)
{
	begin_mirror(APP_AND_CFG);
	run(host_a, "cutover app", 0, "");
	take_down(east);
	type(host_a, "failover --all", 0);
	shows_once("app: skipped: the target is primary already");
	shows_once("kvmirror failover cfg --forget");
	repair(east);
	mirrors_from(host_a, "app", west);
}

/* The source can answer only once the agent runs again. */
static void a_stalled_agent_takes_no_source_for_dead(void **state KV_UNUSED)
{
	struct process *p;

	begin_mirror(APP_AND_CFG);
	for (uint64_t ms = 6 * SECONDS; ms <= 24 * SECONDS; ms *= 2) {
		stall(east, FAKE_READS, "");
		p = start(host_a, "failover --all");
		pass_time(1 * SECONDS);
		agent_on(host_a)->frozen_until_ms = story_now() + ms;
		pass_time(ms + 1 * SECONDS);
		repair(east);
		ends(p, 1, "0 of 2 routes failed over");
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(one_refusal_does_not_stop_the_others),
	    STORY(all_leaves_a_cutover_alone),
	    STORY(force_and_rejoin_need_names),
	    STORY(all_lists_the_routes_that_it_skips),
	    STORY(all_needs_no_agent_or_state_file),
	    STORY(overlapping_sources_are_refused),
	    STORY(back_takes_only_switched_routes),
	    STORY(a_lost_primary_needs_back),
	    STORY(an_unread_target_is_an_error),
	    STORY(missing_keys_are_named),
	    STORY(a_killed_agent_leaves_unknown_results),
	    STORY(ctrl_c_cancels_the_routes_that_wait),
	    STORY(a_signal_ends_the_command_without_an_agent),
	    STORY(a_standby_takes_only_held_routes),
	    STORY(a_route_into_a_silent_site_adds_no_wait),
	    STORY(routes_of_two_leaders_share_the_waits),
	    STORY(routes_of_a_dead_leader_share_the_waits),
	    STORY(routes_without_an_agent_share_the_waits),
	    STORY(a_stalled_agent_takes_no_source_for_dead),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
