/* test_ha_notes.c: a take-over and a standby treat the changes that have only
 * notes as if their segment had been written. */
#include <stdio.h>

#include "../story.h"

#define TTL (10 * SECONDS)
#define LATER (120 * SECONDS)

static size_t count_pieces(void)
{
	return count_keys(west, "/log/s", "");
}

/* Afterwards, the next 30 changes get no segment. */
static void use_up_segments(void)
{
	unsigned without = 0;
	char value[16];

	for (unsigned i = 0;; i++) {
		size_t pieces = count_pieces();

		(void)snprintf(value, sizeof value, "%u", i);
		put(east, "/app/tick", value);
		pass_time(1 * SECONDS);
		if (count_pieces() == pieces) {
			without++;
		} else if (without > 0) {
			return;
		}
	}
}

static void begin_with_standby(const char *conf)
{
	begin_mirror(conf);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	use_up_segments();
}

static void take_over(void)
{
	kill_agent(host_a);
	pass_time(4 * TTL);
}

/* ---- a client writes at the target, long after a copy ---- */

static void edit_copies(void)
{
	size_t pieces = count_pieces();

	erase(east, "/app/a");
	erase(east, "/app/b");
	put(east, "/app/c", "2");
	put(east, "/app/new", "2");
	pass_time(LATER);
	assert_int_equal(count_pieces(), pieces);
	put(west, "/app/a", "theirs");
	put(west, "/app/b", "1");
	put(west, "/app/c", "theirs");
	erase(west, "/app/new");
}

static void expect_edits_to_stay(struct machine *leader)
{
	put(east, "/app/tick", "last");
	AWAIT(has(west, "/app/tick", "last"));
	pass_time(TTL);
	assert_true(has(west, "/app/a", "theirs"));
	assert_true(has(west, "/app/b", "1"));
	assert_true(has(west, "/app/c", "theirs"));
	assert_true(has(west, "/app/new", NULL));
	run(leader, "status --json", 0, "\"conflicts\":0");
}

static void edits_outlast_a_crash(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("drift: keep"));
	edit_copies();
	take_over();
	expect_edits_to_stay(host_b);
}

/* The loss of /new starts a reconcile, which meets the edit of /c first. */
static void the_next_leader_stops_at_a_loss(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("conflict: stop"));
	edit_copies();
	take_over();
	run(host_b, "status", 0, "conflict at key /c");
	assert_true(has(west, "/app/new", NULL));
	assert_true(has(west, "/app/a", "theirs"));
	assert_true(has(west, "/app/c", "theirs"));
}

static void edits_outlast_a_restart(void **state KV_UNUSED)
{
	begin_mirror(HA APP_WITH("drift: keep"));
	use_up_segments();
	edit_copies();
	kill_agent(host_a);
	start_agent(host_a);
	expect_edits_to_stay(host_a);
}

static void edits_outlast_a_command_at_a_standby(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("drift: keep"));
	edit_copies();
	run(host_b, "ctl limit app --max-writes 1000", 0, "");
	expect_edits_to_stay(host_b);
}

/* ---- the rows that notes stand for ---- */

/* The second leader's first segment covers the notes. */
static void a_third_leader_has_the_rows(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	put(east, "/app/new", "1");
	AWAIT(has(west, "/app/new", "1"));
	take_over();
	kill_agent(host_b);
	lose_state(host_a);
	erase(east, "/app/new");
	start_agent(host_a);
	AWAIT(has(west, "/app/new", NULL));
}

static void expect_exact_versions(void)
{
	uint64_t failed;

	begin_with_standby(HA APP);
	for (unsigned i = 0; i < 2; i++) {
		put(east, "/app/a", i == 0 ? "2" : "3");
		put(east, "/app/new", i == 0 ? "2" : "3");
		pass_time(1 * SECONDS);
	}
	if (west->kind.keeps_equal) {
		put(east, "/app/b", "1");
		pass_time(1 * SECONDS);
	}
	take_over();
	failed = west->guards_failed;
	put(east, "/app/a", "4");
	put(east, "/app/b", "4");
	put(east, "/app/new", "4");
	AWAIT(has(west, "/app/new", "4"));
	assert_int_equal(west->guards_failed, failed);
	run(host_b, "status --json", 0, "\"reconciles\":1");
}

static void versions_are_those_of_etcd(void **state KV_UNUSED)
{
	expect_exact_versions();
}

static void versions_are_those_of_consul(void **state KV_UNUSED)
{
	west->kind.keeps_equal = true;
	expect_exact_versions();
}

static void versions_are_those_of_zookeeper(void **state KV_UNUSED)
{
	west->kind.czxid = true;
	expect_exact_versions();
}

/* ---- what no note can replace ---- */

/* The write has its note, although the guard of one key has failed. */
static void a_write_that_landed_in_part_is_finished(void **state KV_UNUSED)
{
	west->kind.caps.max_ops = 8;
	west->kind.caps.max_loose = 64;
	begin_with_standby(HA APP);
	put(west, "/app/k00003", "theirs");
	put_many(east, "/app/k", 20);
	AWAIT(has(west, "/app/k00019", "1"));
	assert_true(has(west, "/app/k00003", "theirs"));
	take_over();
	assert_true(has(west, "/app/k00003", "1"));
}

static void an_adopted_key_stays_mirrored(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	put(west, "/app/both", "1");
	put(east, "/app/both", "1");
	pass_time(LATER);
	kill_agent(host_a);
	erase(east, "/app/both");
	AWAIT(has(west, "/app/both", NULL));
}

static void erase_many(unsigned from, unsigned n)
{
	char key[32];

	fake_begin(east);
	for (unsigned i = from; i < from + n; i++) {
		(void)snprintf(key, sizeof key, "/app/k%05u", i);
		fake_delete(east, slice_str(key), FAKE_OWNER);
	}
	fake_end(east);
}

static void the_fuse_remembers_inferred_deletes(void **state KV_UNUSED)
{
	infer_deletes(east);
	put_many(east, "/app/k", 20);
	begin_with_standby(HA APP_WITH("max_delete: 3"));
	erase_many(0, 2);
	AWAIT(count_keys(west, "/app/k", "") == 18);
	take_over();
	erase_many(2, 2);
	pass_time(LATER);
	assert_int_equal(count_keys(west, "/app/k", ""), 18);
}

/* A put of an agent without `ha` may land late, so its intent is still open
 * when the key's delete is saved. */
static void an_outdated_intent_causes_no_comparison(void **state KV_UNUSED)
{
	west->kind.caps.write_timeout_ms = 7 * SECONDS;
	begin_mirror(APP);
	put(east, "/app/new", "1");
	AWAIT(has(west, "/app/new", "1"));
	kill_agent(host_a);
	erase(east, "/app/new");
	machine_write_conf(host_a, HA APP);
	machine_write_conf(host_b, HA APP);
	start_agent(host_a);
	AWAIT(has(west, "/app/new", NULL));
	start_agent(host_b);
	pass_time(SECONDS);
	take_over();
	run(host_b, "status --json", 0, "\"reconciles\":1,");
}

/* ---- a standby ---- */

static void expect_content_standby(void)
{
	run(host_b, "wait app --timeout 3s", 0, "");
	run(host_b, "status --json", 0, "\"level\":\"fine\"");
}

static void a_standby_accepts_edited_copies(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("drift: keep"));
	edit_copies();
	expect_content_standby();
	kill_agent(host_a);
	put(east, "/app/c", "3");
	run(host_b, "wait app --timeout 3s", 1, "has not copied");
}

static void a_standby_accepts_that_the_target_wins(void **state KV_UNUSED)
{
	put(west, "/app/z", "theirs");
	put(east, "/app/z", "1");
	begin_with_standby(HA APP_WITH("conflict: target-wins"));
	put(east, "/app/z", "2");
	pass_time(LATER);
	run(host_b, "wait app --timeout 3s", 0, "");
}

/* ---- a restore that takes away only the last write ---- */

static void copy_a_key_and_restore(void)
{
	uint64_t backup;

	pass_time(TTL);
	backup = west->index;
	put(east, "/app/new", "1");
	pass_time(2 * SECONDS);
	run(host_b, "wait app", 0, "");
	fake_restore(west, backup, false);
}

static void a_lost_note_proves_nothing(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	copy_a_key_and_restore();
	pass_time(SECONDS);
	run(host_b, "wait app", 0, "");
	assert_true(has(west, "/app/new", "1"));
}

static void a_lost_segment_leads_to_a_comparison(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	copy_a_key_and_restore();
	pass_time(TTL);
	assert_true(has(west, "/app/new", "1"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(edits_outlast_a_crash),
	    STORY(the_next_leader_stops_at_a_loss),
	    STORY(edits_outlast_a_restart),
	    STORY(edits_outlast_a_command_at_a_standby),
	    STORY(a_third_leader_has_the_rows),
	    STORY(versions_are_those_of_etcd),
	    STORY(versions_are_those_of_consul),
	    STORY(versions_are_those_of_zookeeper),
	    STORY(a_write_that_landed_in_part_is_finished),
	    STORY(an_adopted_key_stays_mirrored),
	    STORY(the_fuse_remembers_inferred_deletes),
	    STORY(an_outdated_intent_causes_no_comparison),
	    STORY(a_standby_accepts_edited_copies),
	    STORY(a_standby_accepts_that_the_target_wins),
	    STORY(a_lost_note_proves_nothing),
	    STORY(a_lost_segment_leads_to_a_comparison),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
