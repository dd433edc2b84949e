/* What `status` shows at a standby: no better than it can prove. */
#include <signal.h>
#include <stdio.h>

#include "../story.h"
#include "agent/report/json.h"

/* So long that a leader in trouble keeps its lock during a story. */
#define SLOW_HA "ha: {ttl: 300s}\n"
#define MINUTES (60 * SECONDS)
#define UNCOPIED "the leader has not copied the latest changes"

struct shown {
	char level[16], reason[KV_ERR_TEXT_MAX], phase[16];
	uint64_t lag_ms;
};

static struct shown show(struct machine *m, const char *route)
{
	char command[64];
	struct process *p;
	struct shown s;
	const json_t *r, *health;
	json_t *status;

	(void)snprintf(command, sizeof command, "status --json %s", route);
	p = start(m, command);
	AWAIT(process_has_ended(p));
	status = json_loads(p->output, JSON_DISABLE_EOF_CHECK, NULL);
	r = json_array_get(json_object_get(status, "routes"), 0);
	health = json_object_get(r, "health");
	assert_true(json_is_integer(json_object_get(r, "lag_ms")));
	s.lag_ms = json_number_of(r, "lag_ms");
	(void)snprintf(s.level, sizeof s.level, "%s",
		       json_text_of(health, "level"));
	(void)snprintf(s.reason, sizeof s.reason, "%s",
		       json_text_of(health, "reason"));
	(void)snprintf(s.phase, sizeof s.phase, "%s",
		       json_text_of(json_object_get(r, "ha"), "phase"));
	json_decref(status);
	return s;
}

static void expect_fine(void)
{
	struct shown s = show(host_b, "app");

	assert_string_equal(s.reason, "");
	assert_string_equal(s.level, "fine");
	assert_string_equal(s.phase, "FOLLOWING");
	assert_in_range(s.lag_ms, 0, 10 * SECONDS);
}

static struct shown expect(const char *route, const char *level,
			   const char *reason)
{
	struct shown s = show(host_b, route);

	if (strcmp(s.level, level) != 0 || strstr(s.reason, reason) == NULL) {
		fail_msg("health should be %s (%s), but is %s (%s)", level,
			 reason, s.level, s.reason);
	}
	return s;
}

static void begin_with_standby(const char *conf)
{
	begin_mirror(conf);
	start_agent(host_b);
	pass_time(5 * SECONDS);
}

/* Changes a key that the leader cannot copy. */
static void expect_to_fall_behind(const char *reason)
{
	put(east, "/app/a", "2");
	pass_time(48 * SECONDS);
	assert_true(has(west, "/app/a", "1"));
	assert_in_range(expect("app", "degraded", reason).lag_ms, 48 * SECONDS,
			70 * SECONDS);
}

static void an_idle_route_is_fine_without_a_write(void **state KV_UNUSED)
{
	uint64_t index;

	begin_with_standby(HA APP);
	pass_time(2 * MINUTES);
	index = west->index;
	pass_time(20 * MINUTES);
	expect_fine();
	assert_int_equal(west->index, index);
}

static void changes_of_other_keys_are_no_lag(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	for (unsigned i = 0; i < 5; i++) {
		pass_time(2 * MINUTES);
		put(east, "/cfg/a", "2");
		expect_fine();
	}
}

static void a_route_with_few_changes_is_fine(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	for (unsigned i = 0; i < 6; i++) {
		pass_time(2 * MINUTES);
		put(east, "/app/a", i % 2 == 0 ? "even" : "odd");
		expect_fine();
	}
}

static void a_full_target_is_not_fine(void **state KV_UNUSED)
{
	begin_with_standby(SLOW_HA APP);
	refuse(west, FAKE_WRITES, "/", KV_NO_SPACE);
	expect_to_fall_behind(UNCOPIED);
	pass_time(10 * MINUTES);
	assert_string_equal(show(host_b, "app").level, "needs_person");
}

static void a_frozen_leader_is_not_fine(void **state KV_UNUSED)
{
	begin_with_standby(SLOW_HA APP);
	agent_on(host_a)->frozen_until_ms = story_now() + 60 * SECONDS;
	expect_to_fall_behind(UNCOPIED);
	pass_time(30 * SECONDS);
	expect_fine();
}

static void a_leader_with_a_full_disk_is_not_fine(void **state KV_UNUSED)
{
	begin_with_standby(SLOW_HA APP);
	fill_state(host_a);
	expect_to_fall_behind("");
}

static void a_leader_without_its_source_is_not_fine(void **state KV_UNUSED)
{
	begin_with_standby(SLOW_HA APP);
	machine_cut_link(host_a, SITE_EAST, SITE_FOREVER);
	expect_to_fall_behind("");
}

static void a_clock_that_is_ahead_hides_no_lag(void **state KV_UNUSED)
{
	host_a->clock_ahead_ms = 60 * MINUTES;
	begin_with_standby(SLOW_HA APP);
	expect_fine();
	agent_on(host_a)->frozen_until_ms = story_now() + 60 * SECONDS;
	expect_to_fall_behind(UNCOPIED);
}

/* An unknown lag may be none at all, so it calls for nobody. */
static void a_source_that_does_not_answer_proves_nothing(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	pass_time(20 * MINUTES);
	stall(east, FAKE_READS, "/");
	assert_true(expect("app", "degraded", "may be up to").lag_ms >=
		    20 * MINUTES);
}

static void a_state_file_proves_nothing(void **state KV_UNUSED)
{
	struct listener *listener;
	struct shown s;

	begin_with_standby(HA APP);
	pass_time(20 * MINUTES);
	listener = host_b->listener;
	host_b->listener = NULL;
	s = expect("app -c", "degraded", "state file cannot tell");
	host_b->listener = listener;
	assert_true(s.lag_ms >= 20 * MINUTES);
}

static void the_second_status_asks_no_store_for_proof(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	pass_time(2 * MINUTES);
	put(east, "/cfg/a", "2");
	expect_fine();
	refuse(east, FAKE_READS, "/", KV_OK);
	expect_fine();
	assert_int_equal(refusals(east), 0);
}

static void a_cutover_is_shown_with_its_agent(void **state KV_UNUSED)
{
	static const char *const commands[] = {
	    "cutover app --quiet 30s", "cutover app --back --quiet 30s"};

	begin_with_standby(HA APP);
	for (size_t i = 0; i < KV_COUNT(commands); i++) {
		struct process *cutover = start(host_a, commands[i]);

		await_point("cutover.verified");
		run(host_b, "status app", 0, "a cutover is in progress since");
		run(host_b, "status", 0,
		    " at agent a/1; to cancel it, run there");
		ends(cutover, 0, "");
		pass_time(10 * SECONDS);
		run(host_b, "status app --json", 0, "\"command\":null");
	}
}

#define BACKUP                                           \
	"- {name: backup, source: 'fake://east:1/app', " \
	"target: 'fake://west:1/backup'}\n"

static void a_source_that_has_handed_over_is_shown(void **state KV_UNUSED)
{
	begin_with_standby(HA APP BACKUP);
	run(host_a, "failover app --force", 0, "");
	run(host_a, "ctl resume backup", 0, "");
	pass_time(70 * SECONDS);
	(void)expect("backup", "needs_person", "the source has handed over");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "ctl resume backup", 0, "");
	pass_time(70 * SECONDS);
	(void)expect("backup", "fine", "");
}

static void writes_to_the_old_store_are_shown(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	run(host_a, "cutover app", 0, "");
	pass_time(10 * SECONDS);
	run(host_a, "ctl resume app-back", 0, "");
	(void)expect("app", "fine", "");
	put(east, "/app/stray", "1");
	pass_time(70 * SECONDS);
	(void)expect("app", "needs_person", "changed 1 key at the old store");
}

/* The comparison before the switch leaves the journal of the way back, and the
 * agent that has taken its lock then cannot write to it. */
static void a_leader_that_has_stopped_is_not_fine(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(HA APP);
	cutover = start(host_a, "cutover app");
	await_point("cutover.switch");
	stall(east, FAKE_WRITES, "/.kvmirror/ha/");
	AWAIT(process_has_ended(cutover) || refusals(east) > 0);
	start_agent(host_b);
	pass_time(2 * SECONDS);
	assert_string_equal(
	    expect("app-back", "degraded", "the last leader has stopped").phase,
	    "CLOSED");
}

static void stop_agent(struct machine *m)
{
	process_signal(agent_on(m), SIGTERM);
	AWAIT(process_has_ended(agent_on(m)));
}

/* The lost term stays the highest one, because of the clock. */
static void a_file_that_is_ahead_follows_the_leader(void **state KV_UNUSED)
{
	uint64_t index;

	host_b->clock_ahead_ms = 60 * MINUTES;
	begin_with_standby(HA APP);
	stop_agent(host_b);
	stop_agent(host_a);
	index = west->index;
	start_agent(host_b);
	mirrors_from(host_b, "app", east);
	stop_agent(host_b);
	fake_restore(west, index, false);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
	start_agent(host_b);
	pass_time(1 * MINUTES);
	assert_string_equal(expect("app", "fine", "").phase, "FOLLOWING");
}

static void wait_notices_a_restore_at_the_same_index(void **state KV_UNUSED)
{
	uint64_t checkpoint;

	begin_with_standby(SLOW_HA APP);
	checkpoint = east->index;
	kill_agent(host_a);
	fake_restore(east, 0, false);
	put(east, "/app/c", "default");
	while (east->index < checkpoint) {
		put(east, "/other", "1");
	}
	run(host_b, "wait app --timeout 5s", 1, "replaced or restored");
}

/* The first app-back of host_a waits for a request until the second one runs.
 */
static void a_late_end_of_a_lost_lead_changes_no_status(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	run(host_a, "cutover app", 0, "Switched");
	start_agent(host_b);
	pass_time(5 * SECONDS);
	west->silence_ms = 25 * SECONDS;
	west->ignores_cancels = true;
	take_down(west);
	pass_time(300);
	repair(west);
	run(host_b, "cutover app --forget", 0, "");
	pass_time(3 * SECONDS);
	run(host_a, "cutover app --quiet 1s", 0, "Switched");
	for (int i = 0; i < 20; i++) {
		pass_time(3 * SECONDS);
		assert_string_equal(show(host_b, "app-back").phase,
				    "FOLLOWING");
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(an_idle_route_is_fine_without_a_write),
	    STORY(a_late_end_of_a_lost_lead_changes_no_status),
	    STORY(wait_notices_a_restore_at_the_same_index),
	    STORY(changes_of_other_keys_are_no_lag),
	    STORY(a_route_with_few_changes_is_fine),
	    STORY(a_full_target_is_not_fine),
	    STORY(a_frozen_leader_is_not_fine),
	    STORY(a_leader_with_a_full_disk_is_not_fine),
	    STORY(a_leader_without_its_source_is_not_fine),
	    STORY(a_clock_that_is_ahead_hides_no_lag),
	    STORY(a_source_that_does_not_answer_proves_nothing),
	    STORY(a_state_file_proves_nothing),
	    STORY(the_second_status_asks_no_store_for_proof),
	    STORY(a_cutover_is_shown_with_its_agent),
	    STORY(a_source_that_has_handed_over_is_shown),
	    STORY(writes_to_the_old_store_are_shown),
	    STORY(a_leader_that_has_stopped_is_not_fine),
	    STORY(a_file_that_is_ahead_follows_the_leader),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
