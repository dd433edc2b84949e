/* test_ha_pause.c: with `ha`, a pause works without the target, and lasts until
 * somebody ends it. */
#include <signal.h>
#include <stdio.h>

#include "../story.h"
#include "state/record/records.h"
#include "store/base/log.h"

#define HOUR (3600 * SECONDS)
#define TTL (10 * SECONDS)
#define UNSHARED "or stop those agents"
#define KEEP HA APP_WITH("leases: keep, lease_ttl: 30s")

/* host_a leads, and host_b has read the journal. */
static void begin_pair(const char *conf)
{
	begin_mirror(conf);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
}

static void stop_agent(struct machine *m)
{
	process_signal(agent_on(m), SIGTERM);
	AWAIT(process_has_ended(agent_on(m)));
}

static void lose_target(void)
{
	take_down(west);
	pass_time(2 * TTL);
}

static void stays_paused(struct machine *m)
{
	pass_time(3 * TTL);
	erase(east, "/app/b");
	pass_time(3 * TTL);
	assert_true(has(west, "/app/b", "1"));
	run(m, "status", 0, "paused since");
}

static void stays_running(void)
{
	pass_time(3 * TTL);
	put(east, "/app/new", "1");
	AWAIT(has(west, "/app/new", "1"));
}

static void a_pause_at_each_agent_saves_the_copy(void **state KV_UNUSED)
{
	uint64_t began_ms;

	begin_pair(HA APP_AND_CFG);
	lose_target();
	erase(east, "/app/a");
	began_ms = story_now();
	run(host_a, "ctl pause app", 3, UNSHARED);
	run(host_a, "ctl pause cfg", 3, UNSHARED);
	run(host_b, "ctl pause app", 3, UNSHARED);
	run(host_b, "ctl pause cfg", 3, UNSHARED);
	assert_in_range(story_now() - began_ms, 0, SECONDS);
	kill_agent(host_a);
	start_agent(host_a);
	repair(west);
	stays_paused(host_b);
	assert_true(has(west, "/app/a", "1"));
	run(host_b, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/a", NULL));
}

static void a_leader_pauses_at_a_full_target(void **state KV_UNUSED)
{
	uint64_t began_ms;

	begin_pair(HA APP);
	refuse(west, FAKE_WRITES, "/", KV_NO_SPACE);
	erase(east, "/app/a");
	pass_time(2 * SECONDS);
	began_ms = story_now();
	run(host_a, "ctl pause app", 3, UNSHARED);
	assert_in_range(story_now() - began_ms, 0, SECONDS);
	repair(west);
	stays_paused(host_b);
	assert_true(has(west, "/app/a", "1"));
}

static void a_pause_does_not_need_an_answer(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	west->silence_ms = 60 * SECONDS;
	take_down(west);
	run(host_b, "ctl pause app", 3, UNSHARED);
	run(host_a, "ctl pause app", 3, UNSHARED);
	erase(east, "/app/a");
	repair(west);
	pass_time(west->silence_ms);
	stays_paused(host_a);
	assert_true(has(west, "/app/a", "1"));
}

/* Only host_b gets the pause, and host_a goes on leading. */
static void pause_cut_off_standby(const char *command)
{
	machine_cut_link(host_b, SITE_WEST, story_now() + 2 * TTL);
	pass_time(TTL);
	run(host_b, command, 3, UNSHARED);
}

static void a_standby_shares_its_pause(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	pause_cut_off_standby("ctl pause app");
	stays_paused(host_a);
	kill_agent(host_b);
	stays_paused(host_a);
}

static void a_slow_clock_does_not_lose_a_pause(void **state KV_UNUSED)
{
	host_b->clock_ahead_ms = -(int64_t)HOUR;
	begin_pair(HA APP);
	run(host_a, "ctl pause app", 0, "PAUSED");
	run(host_a, "ctl resume app", 0, "");
	run(host_b, "wait app", 0, "");
	pause_cut_off_standby("ctl pause app");
	kill_agent(host_b);
	put(east, "/app/a", "2");
	AWAIT(has(west, "/app/a", "2"));
	start_agent(host_b);
	stays_paused(host_a);
}

static void a_fast_clock_does_not_undo_a_resume(void **state KV_UNUSED)
{
	host_a->clock_ahead_ms = HOUR;
	begin_pair(HA APP);
	run(host_a, "ctl pause app", 0, "PAUSED");
	kill_agent(host_a);
	run(host_b, "ctl resume app", 0, "");
	start_agent(host_a);
	stays_running();
}

static void a_resume_ends_a_pause_that_it_never_saw(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	pause_cut_off_standby("ctl pause app");
	kill_agent(host_b);
	pass_time(SECONDS);
	run(host_a, "ctl resume app", 0, "");
	start_agent(host_b);
	stays_running();
}

static void an_unshared_pause_ends_on_time(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	pause_cut_off_standby("ctl pause app --for 5m");
	stays_paused(host_a);
	AWAIT(has(west, "/app/b", NULL));
}

static void a_pause_outlasts_a_shorter_one(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	run(host_a, "ctl pause app --for 1m", 0, "PAUSED");
	pause_cut_off_standby("ctl pause app");
	kill_agent(host_b);
	pass_time(60 * SECONDS);
	start_agent(host_b);
	stays_paused(host_a);
}

/* Both agents are down, and only host_b's file has the pause. */
static void restore_before_pause(void)
{
	uint64_t backup;

	begin_pair(HA APP);
	backup = west->index;
	run(host_a, "ctl pause app", 0, "PAUSED");
	run(host_b, "status", 0, "paused since");
	kill_agent(host_a);
	kill_agent(host_b);
	lose_state(host_a);
	fake_restore(west, backup, false);
	pass_time(2 * TTL);
}

static void a_newcomer_waits_for_the_pause(void **state KV_UNUSED)
{
	restore_before_pause();
	erase(east, "/app/a");
	start_agent(host_a);
	pass_time(SECONDS);
	start_agent(host_b);
	stays_paused(host_a);
	assert_true(has(west, "/app/a", "1"));
}

static void a_pause_survives_the_start_of_ha(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "PAUSED");
	stop_agent(host_a);
	put(east, "/app/a", "2");
	machine_write_conf(host_a, HA APP);
	machine_write_conf(host_b, HA APP);
	start_agent(host_b);
	pass_time(SECONDS);
	start_agent(host_a);
	stays_paused(host_b);
	assert_true(has(west, "/app/a", "1"));
}

static void a_late_agent_brings_the_pause_back(void **state KV_UNUSED)
{
	restore_before_pause();
	start_agent(host_a);
	stays_running();
	start_agent(host_b);
	stays_paused(host_a);
}

/* The new leader's term is lower than that of the pause. */
static void the_pause_survives_a_slow_newcomer(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_pair(HA APP);
	backup = west->index;
	pass_time(TTL);
	run(host_b, "ctl pause app", 0, "PAUSED");
	kill_agent(host_a);
	stop_agent(host_b);
	lose_state(host_a);
	fake_restore(west, backup, false);
	host_a->clock_ahead_ms = -(int64_t)HOUR;
	start_agent(host_a);
	stays_running();
	start_agent(host_b);
	stays_paused(host_a);
}

static void begin_with_leased_key(void)
{
	east->kind.caps.leases = west->kind.caps.leases = true;
	put(east, "/app/leased", "1^"); /* see FAKE_LEASED */
	begin_pair(KEEP);
	assert_true(has(west, "/app/leased", "1^"));
}

static void leased_copies_survive_a_hand_over(void **state KV_UNUSED)
{
	begin_with_leased_key();
	run(host_a, "ctl pause app", 0, "PAUSED");
	stop_agent(host_a);
	stays_paused(host_b);
	assert_true(has(west, "/app/leased", "1^"));
}

static void leased_copies_survive_a_pause_at_a_standby(void **state KV_UNUSED)
{
	begin_with_leased_key();
	run(host_b, "ctl pause app", 0, "PAUSED");
	stays_paused(host_b);
	assert_true(has(west, "/app/leased", "1^"));
}

static void leased_copies_do_not_need_the_source(void **state KV_UNUSED)
{
	begin_with_leased_key();
	run(host_a, "ctl pause app", 0, "PAUSED");
	take_down(east);
	kill_agent(host_a);
	pass_time(10 * TTL);
	assert_true(has(west, "/app/leased", "1^"));
}

/* The standby reads notes without a segment, at an incomplete checkpoint. */
static void leased_copies_survive_a_pause_in_a_reconcile(void **state KV_UNUSED)
{
	begin_with_leased_key();
	for (unsigned i = 0; i < 10; i++) { /* uses up the saved segments */
		put(east, "/app/a", i % 2 == 0 ? "x" : "y");
		pass_time(SECONDS);
	}
	run(host_a, "ctl pause app", 0, "PAUSED");
	put_many(east, "/app/n", 6000);
	run(host_a, "ctl reconcile app", 0, "");
	run(host_a, "ctl limit app --max-writes 100", 0, "");
	run(host_a, "ctl resume app", 0, "");
	pass_time(5 * SECONDS);
	run(host_b, "status", 0, "");
	run(host_b, "ctl pause app", 0, "PAUSED");
	pass_time(10 * TTL);
	assert_true(has(west, "/app/leased", "1^"));
}

/* ---- agents that take the lead to share a pause ---- */

static unsigned terms;

static void count_term(void *ctx, const char *line, size_t n)
{
	static const char text[] = "\"msg\":\"leading\"";

	if (memmem(line, n, text, sizeof text - 1) != NULL) {
		terms++;
	}
	trace_log(ctx, line, n);
}

static unsigned terms_within(uint64_t ms)
{
	terms = 0;
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_term, NULL);
	pass_time(ms);
	return terms;
}

/* The locks and the cards can still be written. */
static void refuse_pieces(void)
{
	static const char name[] = "/log/s";
	static char prefix[128];

	for (size_t i = 0; i < west->n_keys; i++) {
		struct slice key = west->keys[i]->key;
		const uint8_t *at = memmem(key.p, key.n, name, sizeof name - 1);

		if (at != NULL) {
			(void)snprintf(prefix, sizeof prefix, "%.*s%s",
				       (int)(at - key.p), (const char *)key.p,
				       name);
		}
	}
	refuse(west, FAKE_WRITES, prefix, KV_NO_SPACE);
}

static bool has_unshared_pause(struct machine *m)
{
	struct state_stamp stamp;
	struct kv_err err = {0};

	assert_int_equal(
	    state_stamp_load(agent_on(m)->held, "app", &stamp, &err), KV_OK);
	return stamp.unshared_pause;
}

/* The leader saves the stamp of the resume's segment only after the pause. */
static void a_pause_is_unshared_until_its_own_segment(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	pass_time(TTL);
	run(host_a, "ctl resume app", 0, "");
	refuse_pieces();
	run(host_a, "ctl pause app", 3, UNSHARED);
	pass_time(TTL);
	assert_true(has_unshared_pause(host_a));
	repair(west);
	AWAIT(!has_unshared_pause(host_a));
}

static void two_pauses_take_turns_ever_more_slowly(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	refuse_pieces();
	run(host_a, "ctl pause app", 3, UNSHARED);
	run(host_b, "ctl pause app", 3, UNSHARED);
	assert_in_range(terms_within(30 * TTL), 1, 15);
	assert_in_range(terms_within(30 * TTL), 0, 3);
	repair(west);
	stays_paused(host_a);
}

/* The base has many small pieces, and takes about two TTLs. */
static void two_pauses_let_a_slow_base_finish(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_pair(HA APP);
	backup = west->index;
	put_many(east, "/app/k", 4000);
	run(host_a, "wait app", 0, "");
	run(host_a, "ctl pause app", 0, "PAUSED");
	run(host_b, "status", 0, "paused since");
	kill_agent(host_a);
	kill_agent(host_b);
	fake_restore(west, backup, false);
	west->kind.caps.max_value = 1000;
	west->kind.latency = 200;
	start_agent(host_a);
	start_agent(host_b);
	assert_in_range(terms_within(60 * TTL), 1, 12);
	assert_int_equal(terms_within(200 * TTL), 0);
	assert_int_equal(count_keys(west, "/head", "\"paused\":true"), 1);
}

/* host_b has another source, so it may not lead while host_a is alive. */
static void pause_barred_standby(void)
{
	begin_mirror(HA APP);
	machine_write_conf(host_b, HA "routes:\n- {name: app, "
				      "source: 'fake://east:1/cfg', "
				      "target: 'fake://west:1/app'}\n");
	start_agent(host_b);
	pass_time(2 * TTL);
	run(host_b, "ctl pause app", 3, "is paused only at this agent");
}

static void a_barred_pause_leaves_the_leader_alone(void **state KV_UNUSED)
{
	struct process *cutover;

	pause_barred_standby();
	assert_int_equal(terms_within(6 * TTL), 0);
	cutover = start(host_a, "cutover app --quiet 60s");
	pass_time(TTL);
	run(host_b, "ctl resume app", 3, "same stores");
	ends(cutover, 0, "");
}

static void let_barred_standby_lead(void)
{
	stop_agent(host_b);
	machine_write_conf(host_b, HA APP);
	start_agent(host_b);
	pass_time(TTL);
	kill_agent(host_a);
}

static void a_barred_pause_counts_when_the_bar_ends(void **state KV_UNUSED)
{
	pause_barred_standby();
	let_barred_standby_lead();
	stays_paused(host_b);
}

static void a_resume_ends_a_barred_pause(void **state KV_UNUSED)
{
	pause_barred_standby();
	run(host_b, "ctl resume app", 3, "has no pause of its own");
	let_barred_standby_lead();
	stays_running();
}

static void a_barred_resume_spares_the_leader_s_pause(void **state KV_UNUSED)
{
	pause_barred_standby();
	run(host_a, "ctl pause app --for 1h", 0, "PAUSED");
	pass_time(TTL);
	run(host_b, "ctl pause app", 3, "is paused only at this agent");
	run(host_b, "ctl resume app", 3, "has no pause of its own");
	let_barred_standby_lead();
	stays_paused(host_b);
}

static void a_pause_that_is_not_saved_says_so(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	fill_state(host_b);
	run(host_b, "ctl pause app", 3, "route app is NOT paused");
	run(host_b, "ctl pause app", 3, "run it at another agent");
	repair_state(host_b);
	stays_running();
}

/* ---- a switch that has not seen the pause ---- */

#define OTHER_ADDRESSES                                           \
	HA "routes:\n- {name: app, source: 'fake://east:2/app', " \
	   "target: 'fake://west:2/app'}\n"

static void cut_over_past_a_pause(const char *conf_of_b)
{
	begin_mirror(HA APP);
	machine_write_conf(host_b, conf_of_b);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	machine_cut_link(host_b, SITE_WEST, story_now() + 6 * TTL);
	pass_time(TTL);
	run(host_b, "ctl pause app", 3, UNSHARED);
	run(host_a, "cutover app", 0, "");
	pass_time(8 * TTL);
}

static void pause_passes_to_the_way_back(const char *conf_of_b)
{
	cut_over_past_a_pause(conf_of_b);
	run(host_b, "status --json", 0, PHASE("CUT"));
	put(west, "/app/a", "2");
	pass_time(TTL);
	run(host_a, "status app-back", 0, "paused since");
	stop_agent(host_a);
	pass_time(3 * TTL);
	assert_true(has(east, "/app/a", "1"));
	run(host_b, "ctl resume app-back", 0, "");
	AWAIT(has(east, "/app/a", "2"));
}

static void an_unshared_pause_follows_a_cutover(void **state KV_UNUSED)
{
	pause_passes_to_the_way_back(HA APP);
}

static void a_pause_follows_with_other_addresses(void **state KV_UNUSED)
{
	pause_passes_to_the_way_back(OTHER_ADDRESSES);
}

static void a_pause_that_has_moved_does_not_return(void **state KV_UNUSED)
{
	cut_over_past_a_pause(OTHER_ADDRESSES);
	run(host_a, "ctl resume app-back", 0, "");
	run(host_a, "wait app-back", 0, "");
	run(host_a, "cutover app --back", 0, "");
	stays_running();
	stop_agent(host_a);
	put(east, "/app/a", "2");
	AWAIT(has(west, "/app/a", "2"));
}

static void an_ended_pause_does_not_follow_a_cutover(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	run(host_b, "ctl pause app", 0, "PAUSED");
	pass_time(TTL);
	kill_agent(host_b);
	pass_time(2 * TTL);
	run(host_a, "ctl resume app", 0, "");
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app", 0, "");
	start_agent(host_b);
	pass_time(3 * TTL);
	mirrors_from(host_b, "app", west);
}

static void a_failover_overrules_a_shared_pause(void **state KV_UNUSED)
{
	begin_pair(HA APP);
	run(host_a, "ctl pause app", 0, "PAUSED");
	run(host_b, "status", 0, "paused since");
	run(host_a, "failover app --force", 0, "");
	pass_time(3 * TTL);
	run(host_a, "failover app --rejoin", 0, "");
	pass_time(3 * TTL);
	mirrors_from(host_b, "app", west);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_pause_at_each_agent_saves_the_copy),
	    STORY(a_leader_pauses_at_a_full_target),
	    STORY(a_pause_does_not_need_an_answer),
	    STORY(a_standby_shares_its_pause),
	    STORY(a_slow_clock_does_not_lose_a_pause),
	    STORY(a_fast_clock_does_not_undo_a_resume),
	    STORY(a_resume_ends_a_pause_that_it_never_saw),
	    STORY(an_unshared_pause_ends_on_time),
	    STORY(a_pause_outlasts_a_shorter_one),
	    STORY(a_newcomer_waits_for_the_pause),
	    STORY(a_pause_survives_the_start_of_ha),
	    STORY(a_late_agent_brings_the_pause_back),
	    STORY(the_pause_survives_a_slow_newcomer),
	    STORY(leased_copies_survive_a_hand_over),
	    STORY(leased_copies_survive_a_pause_at_a_standby),
	    STORY(leased_copies_do_not_need_the_source),
	    STORY(leased_copies_survive_a_pause_in_a_reconcile),
	    STORY(a_pause_is_unshared_until_its_own_segment),
	    STORY(two_pauses_take_turns_ever_more_slowly),
	    STORY(two_pauses_let_a_slow_base_finish),
	    STORY(a_barred_pause_leaves_the_leader_alone),
	    STORY(a_barred_pause_counts_when_the_bar_ends),
	    STORY(a_resume_ends_a_barred_pause),
	    STORY(a_barred_resume_spares_the_leader_s_pause),
	    STORY(a_pause_that_is_not_saved_says_so),
	    STORY(an_unshared_pause_follows_a_cutover),
	    STORY(a_pause_follows_with_other_addresses),
	    STORY(a_pause_that_has_moved_does_not_return),
	    STORY(an_ended_pause_does_not_follow_a_cutover),
	    STORY(a_failover_overrules_a_shared_pause),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
