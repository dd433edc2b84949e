/* test_ha_ledger.c: a journal and a state file that know different keys. */
#include <stdlib.h>

#include "../story.h"

#define TTL (10 * SECONDS)

static void switch_ha_on(const char *conf)
{
	machine_write_conf(host_a, conf);
	machine_write_conf(host_b, conf);
}

/* host_b starts without a file, and leads with a ledger that lacks /app/a. */
static void let_empty_agent_win(void)
{
	erase(east, "/app/a");
	start_agent(host_b);
	pass_time(TTL);
	put(east, "/app/of_b", "1");
	AWAIT(has(west, "/app/of_b", "1"));
	assert_true(has(west, "/app/a", "1"));
}

static void run_without_ha(void)
{
	begin_mirror(APP);
	kill_agent(host_a);
	switch_ha_on(HA APP);
}

static void delete_journal(void)
{
	fake_begin(west);
	for (size_t i = 0; i < west->n_keys; i++) {
		if (fake_is_meta(west->keys[i]->key)) {
			fake_delete(west, west->keys[i]->key, FAKE_FOREIGN);
		}
	}
	fake_end(west);
}

/* The journal has the keys of both ledgers. */
static void both_ledgers_count(void)
{
	AWAIT(has(west, "/app/a", NULL));
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	erase(east, "/app/of_b");
	AWAIT(has(west, "/app/of_b", NULL));
	run(host_b, "wait app", 0, "");
	run(host_b, "diff app", 0, "");
}

static void a_late_ledger_brings_its_deletes(void **state KV_UNUSED)
{
	run_without_ha();
	let_empty_agent_win();
	start_agent(host_a);
	both_ledgers_count();
	assert_int_equal(count_keys(disk, "/a", "1"), 1);
}

static void claims_survive_a_restart(void **state KV_UNUSED)
{
	run_without_ha();
	let_empty_agent_win();
	start_agent(host_a);
	run(host_a, "status --json", 0, PHASE("STANDBY"));
	kill_agent(host_a);
	assert_true(has(west, "/app/a", "1"));
	put(east, "/app/c", "2");
	AWAIT(has(west, "/app/c", "2"));
	start_agent(host_a);
	both_ledgers_count();
}

static void a_ledger_survives_a_backup_without_journal(void **state KV_UNUSED)
{
	uint64_t backup;

	run_without_ha();
	backup = west->index;
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	fake_restore(west, backup, false);
	let_empty_agent_win();
	start_agent(host_a);
	both_ledgers_count();
}

/* The file has seen a higher index of the target than the journal has. */
static void a_file_without_ha_survives_a_restore(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = west->index;
	for (unsigned i = 0; i < 50; i++) {
		put(west, "/other", "1");
	}
	put(east, "/app/late", "1");
	run(host_a, "wait app", 0, "");
	pass_time(TTL);
	kill_agent(host_a);
	switch_ha_on(HA APP);
	fake_restore(west, backup, false);
	let_empty_agent_win();
	start_agent(host_a);
	both_ledgers_count();
}

/* host_b's older file makes a new journal, which skips host_a's position. */
static void a_ledger_survives_an_older_one(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	kill_agent(host_b);
	put(east, "/app/late", "1");
	run(host_a, "ctl reconcile app", 0, "");
	run(host_a, "wait app", 0, "");
	pass_time(TTL);
	kill_agent(host_a);
	delete_journal();
	erase(east, "/app/late");
	fake_compact(east, east->index);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	assert_true(has(west, "/app/late", "1"));
	start_agent(host_a);
	AWAIT(has(west, "/app/late", NULL));
}

static void a_claim_spares_what_others_wrote(void **state KV_UNUSED)
{
	run_without_ha();
	erase(east, "/app/b");
	erase(east, "/app/c");
	put(west, "/app/b", "theirs");
	put(west, "/app/c", "1");
	let_empty_agent_win();
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/b", "theirs"));
	assert_true(has(west, "/app/c", "1"));
}

static void a_ledger_of_another_source_claims_nothing(void **state KV_UNUSED)
{
	run_without_ha();
	put(east, "/new/b", "1");
	switch_ha_on(HA "routes:\n- {name: app, source: 'fake://east:1/new', "
			"target: 'fake://west:1/app', delete: owned}\n");
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	start_agent(host_a);
	pass_time(3 * TTL);
	run(host_a, "status --json", 0, PHASE("STANDBY"));
	kill_agent(host_b);
	pass_time(3 * TTL);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "1"));
}

static void an_outdated_file_changes_nothing(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	kill_agent(host_a);
	erase(east, "/app/a");
	AWAIT(has(west, "/app/a", NULL));
	put(west, "/app/a", "1");
	run(host_b, "ctl reconcile app", 0, "");
	pass_time(TTL);
	start_agent(host_a);
	pass_time(3 * TTL);
	run(host_a, "status --json", 0, PHASE("STANDBY"));
	assert_true(has(west, "/app/a", "1"));
}

static void a_first_start_does_not_wait(void **state KV_UNUSED)
{
	uint64_t began_ms = story_now();

	begin_mirror(HA APP);
	assert_in_range(story_now() - began_ms, 0, 2 * SECONDS);
}

/* host_a holds the deletes of /app/k*, which are too few for the fuse unless it
 * knows that the source went back. host_b then leads without that ledger. */
static void hold_and_let_empty_agent_win(const char *conf, const char *ha_conf)
{
	uint64_t backup;

	begin_mirror(conf);
	put_many(east, "/app/old", 20);
	backup = east->index;
	put_many(east, "/app/k", 30);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	fake_restore(east, backup, false);
	start_agent(host_a);
	pass_time(3 * TTL);
	assert_int_equal(count_keys(west, "/app/k", ""), 30);
	kill_agent(host_a);
	switch_ha_on(ha_conf);
	start_agent(host_b);
	run(host_b, "wait app", 1, "an earlier copy");
	start_agent(host_a);
}

static void claims_keep_their_hold(void **state KV_UNUSED)
{
	hold_and_let_empty_agent_win(APP_THAT_FOLLOWS, HA APP_THAT_FOLLOWS);
	run(host_a, "status --json", 0, PHASE("STANDBY"));
	run(host_b, "ctl verify app", 0, ""); /* a head without the hold */
	pass_time(6 * TTL);
	assert_int_equal(count_keys(west, "/app/k", ""), 30);
	kill_agent(host_a);
	pass_time(3 * TTL);
	assert_int_equal(count_keys(west, "/app/k", ""), 30);
	erase(east, "/app/a");
	AWAIT(has(west, "/app/a", NULL));
	run(host_b, "status", 0, "30 of 53 mirrored keys are absent");
}

static void a_ledger_in_doubt_claims_nothing(void **state KV_UNUSED)
{
	hold_and_let_empty_agent_win(APP, HA APP_THAT_FOLLOWS);
	pass_time(6 * TTL);
	run(host_a, "status --json", 0, PHASE("STANDBY"));
	assert_int_equal(count_keys(west, "/app/k", ""), 30);
}

/* Only host_a's file can tell that the source went back. */
static void claims_reveal_a_restored_source(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_mirror(APP);
	backup = east->index;
	for (unsigned i = 0; i < 20; i++) {
		put(east, "/app/late", "1");
	}
	run(host_a, "wait app", 0, "");
	pass_time(TTL);
	kill_agent(host_a);
	fake_restore(east, backup, false);
	switch_ha_on(HA APP);
	start_agent(host_b);
	run(host_b, "wait app", 1, "an earlier copy");
	start_agent(host_a);
	pass_time(6 * TTL);
	assert_true(has(west, "/app/late", "1"));
	run(host_a, "status", 0, "the source went back");
}

/* As with Consul, only the keys can show that two addresses are one store. */
static void run_without_identity(void)
{
	infer_deletes(east);
	east->identity[0] = '\0';
	run_without_ha();
	machine_write_conf(
	    host_b, HA "routes:\n- {name: app, source: 'fake://east:2/app', "
		       "target: 'fake://west:1/app'}\n");
}

static void a_late_ledger_may_have_another_address(void **state KV_UNUSED)
{
	run_without_identity();
	let_empty_agent_win();
	start_agent(host_a);
	AWAIT(has(west, "/app/a", NULL));
}

static void ledgers_without_a_common_version_stay_apart(void **state KV_UNUSED)
{
	run_without_identity();
	put(east, "/app/b", "2");
	put(east, "/app/c", "2");
	let_empty_agent_win();
	start_agent(host_a);
	pass_time(10 * TTL);
	assert_true(has(west, "/app/a", "1"));
}

/* ---- a failover after a gap in the journal ---- */

#define COMPLETE " keys as of "
#define UNKNOWN "It is unknown how complete"

/* The pause writes a segment that lists the key. */
static void put_and_record(const char *key)
{
	put(east, key, "1");
	pass_time(TTL);
	run(host_a, "ctl pause app", 0, "");
	run(host_a, "ctl resume app", 0, "");
	pass_time(TTL);
}

/* Deletes the keys and journal records written between two indexes. */
static void lose_writes(uint64_t after, uint64_t until)
{
	fake_begin(west);
	for (size_t i = 0; i < west->n_keys; i++) {
		struct fake_key *k = west->keys[i];

		if (fake_now(k)->present &&
		    IN(after + 1, fake_now(k)->index, until)) {
			fake_delete(west, k->key, FAKE_FOREIGN);
		}
	}
	fake_end(west);
}

/* The source and the leader die. The target loses /app/x together with the
 * segment that lists it. */
static void make_gap(void)
{
	uint64_t after, until;

	begin_mirror(HA APP);
	put_many(east, "/app/m", 1000); /* so that no new base is due soon */
	put_and_record("/app/w");
	after = west->index;
	put_and_record("/app/x");
	until = west->index;
	put_and_record("/app/y");
	kill_agent(host_a);
	take_down(east);
	lose_writes(after, until);
	assert_true(has(west, "/app/x", NULL));
	pass_time(3 * TTL);
}

static void let_lead(struct machine *m)
{
	start_agent(m);
	pass_time(3 * TTL);
}

static void a_gap_leaves_completeness_unknown(void **state KV_UNUSED)
{
	make_gap();
	run(host_b, "failover app", 0, UNKNOWN);
}

static void a_new_leader_remembers_a_gap(void **state KV_UNUSED)
{
	make_gap();
	let_lead(host_b);
	run(host_b, "failover app", 0, UNKNOWN);
}

static void a_gap_outlasts_two_changes_of_leader(void **state KV_UNUSED)
{
	make_gap();
	let_lead(host_b);
	kill_agent(host_b);
	lose_state(host_a);
	let_lead(host_a);
	run(host_a, "failover app", 0, UNKNOWN);
}

static void a_reconcile_makes_up_for_a_gap(void **state KV_UNUSED)
{
	make_gap();
	let_lead(host_b);
	repair(east);
	AWAIT(has(west, "/app/x", "1"));
	run(host_b, "wait app", 0, "");
	take_down(east);
	run(host_b, "failover app", 0, COMPLETE);
}

static void a_gap_does_not_hide_a_rollback(void **state KV_UNUSED)
{
	make_gap();
	let_lead(host_b);
	fake_restore(east, east->index - 1, false);
	repair(east);
	pass_time(12 * TTL);
	assert_true(has(west, "/app/y", "1"));
	run(host_b, "status", 0, "the source went back");
}

static void a_take_over_without_a_gap_stays_complete(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	pass_time(TTL);
	kill_agent(host_a);
	take_down(east);
	let_lead(host_b);
	run(host_b, "failover app", 0, COMPLETE);
}

/* A restore loses the term of host_b. The next term has a lower number, because
 * the clock of host_a is behind. */
static void
a_standby_follows_a_term_with_an_earlier_clock(void **state KV_UNUSED)
{
	uint64_t backup;

	host_b->clock_ahead_ms = 3600 * SECONDS;
	begin_mirror(HA APP);
	pass_time(TTL);
	backup = west->index;
	kill_agent(host_a);
	start_agent(host_b);
	put(east, "/app/of_b", "1");
	AWAIT(has(west, "/app/of_b", "1"));
	pass_time(TTL);
	kill_agent(host_b);
	fake_rewind(west, backup);
	start_agent(host_a);
	put(east, "/app/of_a", "1");
	AWAIT(has(west, "/app/of_a", "1"));
	start_agent(host_b);
	pass_time(6 * TTL);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	erase(east, "/app/of_a");
	fake_compact(east, east->index);
	AWAIT(has(west, "/app/of_a", NULL));
}

static uint64_t newest_term(void)
{
	uint64_t newest = 0;

	for (size_t i = 0; i < west->n_keys; i++) {
		const struct fake_key *k = west->keys[i];
		const char *log = memmem(k->key.p, k->key.n, "/log/", 5);

		/* The term follows a letter, and ends with a hyphen. */
		if (log != NULL && fake_now(k)->present) {
			newest = KV_MAX(newest, strtoull(log + 6, NULL, 16));
		}
	}
	return newest;
}

/* host_a's clock is behind the last term both times that it takes the lead. */
static void a_lost_term_is_not_repeated(void **state KV_UNUSED)
{
	uint64_t backup, lost;

	host_b->clock_ahead_ms = 3600 * SECONDS;
	begin_mirror(HA APP);
	kill_agent(host_a);
	start_agent(host_b);
	mirrors_from(host_b, "app", east);
	start_agent(host_a);
	pass_time(6 * TTL);
	backup = west->index;
	run(host_a, "ctl pause app", 0, "");
	pass_time(6 * TTL);
	lost = newest_term();
	kill_agent(host_b);
	kill_agent(host_a);
	lose_state(host_a);
	fake_restore(west, backup, false);
	start_agent(host_a);
	pass_time(6 * TTL);
	assert_int_not_equal(newest_term(), lost);
	start_agent(host_b);
	pass_time(12 * TTL);
	put(east, "/app/late", "1");
	pass_time(6 * TTL);
	assert_true(has(west, "/app/late", NULL));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_late_ledger_brings_its_deletes),
	    STORY(claims_survive_a_restart),
	    STORY(a_standby_follows_a_term_with_an_earlier_clock),
	    STORY(a_lost_term_is_not_repeated),
	    STORY(a_ledger_survives_a_backup_without_journal),
	    STORY(a_file_without_ha_survives_a_restore),
	    STORY(a_ledger_survives_an_older_one),
	    STORY(a_claim_spares_what_others_wrote),
	    STORY(a_ledger_of_another_source_claims_nothing),
	    STORY(an_outdated_file_changes_nothing),
	    STORY(a_first_start_does_not_wait),
	    STORY(claims_keep_their_hold),
	    STORY(a_ledger_in_doubt_claims_nothing),
	    STORY(claims_reveal_a_restored_source),
	    STORY(a_late_ledger_may_have_another_address),
	    STORY(ledgers_without_a_common_version_stay_apart),
	    STORY(a_gap_leaves_completeness_unknown),
	    STORY(a_new_leader_remembers_a_gap),
	    STORY(a_gap_outlasts_two_changes_of_leader),
	    STORY(a_reconcile_makes_up_for_a_gap),
	    STORY(a_gap_does_not_hide_a_rollback),
	    STORY(a_take_over_without_a_gap_stays_complete),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
