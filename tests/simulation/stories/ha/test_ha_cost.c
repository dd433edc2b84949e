/* test_ha_cost.c: what the journal of `ha` costs the target, and what standbys
 * and new leaders make of changes that have no segment yet. */
#include <stdio.h>

#include "../story.h"
#include "agent/journal/journal.h"

#define MINUTES (60 * SECONDS)
#define KEYS 50
/* What etcd stores for each revision of a key, beside the key and its value. */
#define PUT_BYTES 50
#define DELETE_BYTES 36

struct cost {
	uint64_t revisions, bytes;
};

/* What west has stored since its transaction number `first`. Without `ha`, it
 * would have stored only `data`. */
static void count_cost(size_t first, struct cost *all, struct cost *data)
{
	*all = *data = (struct cost){0};
	for (size_t t = first; t < west->n_txs; t++) {
		const struct fake_tx *tx = &west->txs[t];
		uint64_t data_bytes = 0;

		for (size_t i = 0; i < tx->n; i++) {
			const struct fake_key *key = tx->events[i].key;
			const struct fake_rev *rev =
			    &key->revs[tx->events[i].rev];
			uint64_t bytes =
			    key->key.n + (rev->present
					      ? rev->value.n + PUT_BYTES
					      : DELETE_BYTES);

			all->bytes += bytes;
			data_bytes += fake_is_meta(key->key) ? 0 : bytes;
		}
		all->revisions++;
		data->revisions += data_bytes > 0 ? 1 : 0;
		data->bytes += data_bytes;
	}
}

/* Puts 100 bytes at one of KEYS keys. */
static void change(const char *prefix, unsigned number)
{
	char key[32], value[101];

	(void)snprintf(key, sizeof key, "%s/key%03u", prefix, number % KEYS);
	(void)snprintf(value, sizeof value, "%0100u", number);
	put(east, key, value);
}

static void expect_low_cost(unsigned changes, uint64_t every_ms)
{
	size_t first = west->n_txs;
	struct cost all, data;

	for (unsigned i = 0; i < changes; i++) {
		change("/app", i);
		pass_time(every_ms);
	}
	count_cost(first, &all, &data);
	print_message("revisions: %.2f times; bytes: %.2f times\n",
		      (double)all.revisions / (double)data.revisions,
		      (double)all.bytes / (double)data.bytes);
	assert_in_range(all.revisions, changes / 10, data.revisions * 12 / 10);
	assert_in_range(all.bytes, data.bytes, data.bytes * 35 / 10);
}

static size_t count_pieces(void)
{
	return count_keys(west, "/log/s", "");
}

/* ---- the cost ---- */

/* The route `cfg` has no changes, but the index of its source moves. */
static void a_change_a_minute_is_cheap(void **state KV_UNUSED)
{
	begin_mirror("ha: {ttl: 60s}\n" APP_AND_CFG);
	expect_low_cost(600, 1 * MINUTES);
}

static void a_change_a_second_is_cheap(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	expect_low_cost(6000, 1 * SECONDS);
	/* That includes a base, which has replaced the earlier pieces. */
	assert_in_range(count_pieces(), 1, 6000 / 32 / 2);
}

static void a_hundred_changes_a_second_are_cheap(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	expect_low_cost(3000, 10);
}

static void an_idle_route_costs_nothing(void **state KV_UNUSED)
{
	size_t before;

	begin_mirror("ha: {ttl: 60s}\n" APP);
	pass_time(1 * MINUTES);
	before = west->n_txs;
	pass_time(2 * JOURNAL_SEGMENT_LATEST_MS);
	assert_int_equal(west->n_txs, before);
}

/* ---- changes without a segment ---- */

/* Changes keys until one of them has caused a segment, and has used up what the
 * route's writes have paid for. The next 30 changes get none. */
static void use_up_segments(void)
{
	unsigned without = 0;

	for (unsigned i = 0;; i++) {
		size_t pieces = count_pieces();

		change("/app", i);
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
	use_up_segments();
}

/* The leader copies a new key, a change and the deletes of most keys. */
static void copy_without_segment(void)
{
	size_t pieces = count_pieces();
	char key[32];

	put(east, "/app/new", "1");
	put(east, "/app/a", "2");
	fake_begin(east);
	for (unsigned i = 0; i < KEYS; i++) {
		(void)snprintf(key, sizeof key, "/app/key%03u", i);
		fake_delete(east, slice_str(key), FAKE_OWNER);
	}
	fake_end(east);
	AWAIT(count_keys(west, "/app/key", "") == 0);
	pass_time(20 * SECONDS);
	assert_int_equal(count_pieces(), pieces);
}

static void compact_source(void)
{
	fake_compact(east, east->index);
}

static void a_segment_follows_within_its_time(void **state KV_UNUSED)
{
	size_t pieces;

	begin_with_standby("ha: {ttl: 60s}\n" APP);
	pieces = count_pieces();
	copy_without_segment();
	pass_time(JOURNAL_SEGMENT_LATEST_MS - 20 * SECONDS);
	assert_int_equal(count_pieces(), pieces + 1);
}

static void news_is_written_at_once(void **state KV_UNUSED)
{
	begin_with_standby(HA APP_WITH("conflict: target-wins"));
	put(west, "/app/theirs", "1");
	put(east, "/app/theirs", "2");
	pass_time(1 * SECONDS);
	run(host_b, "status app --list conflicts", 0, "/theirs");
}

static void a_standby_sees_that_they_are_copied(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	copy_without_segment();
	run(host_b, "wait app --timeout 3s", 0, "");
	run(host_b, "diff --owned", 0, "");
	compact_source();
	run(host_b, "wait app --timeout 3s", 0, "");
}

static void a_standby_is_fine_without_a_segment(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	copy_without_segment();
	pass_time(20 * MINUTES);
	run(host_b, "status --json", 0, "\"level\":\"fine\"");
	compact_source();
	for (unsigned i = 0; i < 2; i++) {
		change("/app", i);
		pass_time(2 * MINUTES);
		run(host_b, "status --json", 0, "\"level\":\"fine\"");
	}
}

static void expect_standby_to_wait(void)
{
	run(host_b, "wait app --timeout 3s", 1, "has not copied");
	compact_source();
	run(host_b, "wait app --timeout 3s", 1, "has not copied");
}

static void a_standby_waits_for_a_put(void **state KV_UNUSED)
{
	begin_with_standby("ha: {ttl: 60s}\n" APP);
	copy_without_segment();
	kill_agent(host_a);
	put(east, "/app/a", "3");
	expect_standby_to_wait();
}

static void a_standby_waits_for_a_delete(void **state KV_UNUSED)
{
	begin_with_standby("ha: {ttl: 60s}\n" APP);
	kill_agent(host_a);
	erase(east, "/app/b");
	expect_standby_to_wait();
}

/* Neither the source nor the journal's ledger has the key. */
static void a_standby_waits_for_the_delete_of_a_new_key(void **state KV_UNUSED)
{
	begin_with_standby("ha: {ttl: 60s}\n" APP);
	copy_without_segment();
	kill_agent(host_a);
	erase(east, "/app/new");
	expect_standby_to_wait();
}

/* The source has compacted its history, and has deleted the newest keys of the
 * journal's ledger. Neither means that it was restored. */
static void a_new_leader_owns_what_the_notes_name(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	copy_without_segment();
	run(host_b, "status --json", 0, PHASE("STANDBY"));
	kill_agent(host_a);
	erase(east, "/app/new");
	put(east, "/app/b", "3");
	compact_source();
	AWAIT(has(west, "/app/new", NULL) && has(west, "/app/b", "3"));
	run(host_b, "status --json", 0, "\"conflicts\":0");
}

/* The source goes back to a moment after the last segment. */
static void a_new_leader_notices_a_restored_source(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_with_standby(HA APP);
	backup = east->index;
	copy_without_segment();
	kill_agent(host_a);
	fake_restore(east, backup, false);
	pass_time(1 * MINUTES);
	assert_true(has(west, "/app/a", "2") && has(west, "/app/new", "1"));
}

static void so_it_does_after_deletes_alone(void **state KV_UNUSED)
{
	uint64_t backup;

	begin_with_standby(HA APP);
	backup = east->index;
	erase(east, "/app/b");
	erase(east, "/app/c");
	AWAIT(has(west, "/app/c", NULL));
	kill_agent(host_a);
	fake_restore(east, backup, false);
	put(east, "/app/a", "2");
	pass_time(1 * MINUTES);
	assert_true(has(west, "/app/a", "1"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_change_a_minute_is_cheap),
	    STORY(a_change_a_second_is_cheap),
	    STORY(a_hundred_changes_a_second_are_cheap),
	    STORY(an_idle_route_costs_nothing),
	    STORY(a_segment_follows_within_its_time),
	    STORY(news_is_written_at_once),
	    STORY(a_standby_sees_that_they_are_copied),
	    STORY(a_standby_is_fine_without_a_segment),
	    STORY(a_standby_waits_for_a_put),
	    STORY(a_standby_waits_for_a_delete),
	    STORY(a_standby_waits_for_the_delete_of_a_new_key),
	    STORY(a_new_leader_owns_what_the_notes_name),
	    STORY(a_new_leader_notices_a_restored_source),
	    STORY(so_it_does_after_deletes_alone),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
