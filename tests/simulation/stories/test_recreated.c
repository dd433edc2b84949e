/* test_recreated.c: a key that was created again does not supersede its copy,
 * on whichever path its new value reaches the route. */
#include <stdio.h>

#include "story_team.h"

#define NEVER APP_WITH("delete: never")
#define SYNC "sync fake://east:1/app fake://west:1/app --state "

static int like_etcd(void **state)
{
	return story_open(state);
}

static int like_consul(void **state)
{
	int status = story_open(state);

	infer_deletes(east);
	return status;
}

static int like_zookeeper(void **state)
{
	int status = like_consul(state);

	east->kind.czxid = true;
	return status;
}

static int like_sqlite(void **state)
{
	int status = story_open(state);

	east->kind.caps.leases = false;
	return status;
}

/* The template for new backends has leases, but no creation indexes. */
static int like_template(void **state)
{
	int status = story_open(state);

	east->kind.lacks_promises = true;
	return status;
}

#define FROM(kind, f) {#f "_" #kind, f, like_##kind, story_close, NULL}
#define FROM_SERVERS(f) FROM(etcd, f), FROM(consul, f), FROM(zookeeper, f)

static void recreate(const char *key, const char *value)
{
	erase(east, key);
	put(east, key, value);
}

/* /app/a is lost, and /app/b is merely edited. */
static void lose_one_and_edit_one(void)
{
	recreate("/app/a", "default");
	put(east, "/app/b", "edited");
}

static void expect_only_the_lost_value(void)
{
	AWAIT(has(west, "/app/a", "default") && has(west, "/app/b", "edited"));
	assert_int_equal(count_keys(deleted, "/a~", "1"), 1);
	assert_int_equal(count_keys(deleted, "", ""), 1);
	assert_int_equal(count_keys(disk, "", ""), 0);
}

/* ---- delete: never ---- */

static void a_kept_copy_is_saved(void **state KV_UNUSED)
{
	begin_mirror(NEVER);
	erase(east, "/app/a");
	run(host_a, "wait app", 0, "");
	put(east, "/app/a", "default");
	put(east, "/app/b", "edited");
	expect_only_the_lost_value();
}

static void a_delete_and_a_put_meet(void **state KV_UNUSED)
{
	begin_mirror(NEVER);
	lose_one_and_edit_one();
	expect_only_the_lost_value();
}

static void a_kill_comes_before_the_save(void **state KV_UNUSED)
{
	begin_mirror(NEVER);
	lose_one_and_edit_one();
	await_point("apply.intent_saved");
	kill_agent(host_a);
	start_agent(host_a);
	expect_only_the_lost_value();
}

static void a_full_disk_stops_nothing(void **state KV_UNUSED)
{
	char value[16];

	begin_mirror(NEVER);
	fake_restore(east, east->index - 1, true);
	mirrors_from(host_a, "app", east);
	refuse(deleted, FAKE_WRITES, "", KV_NO_SPACE);
	for (int i = 0; i < 10; i++) {
		(void)snprintf(value, sizeof value, "v%d", i);
		erase(east, "/app/a");
		pass_time(i % 2 == 0 ? 0 : 5 * SECONDS);
		put(east, "/app/a", value);
		AWAIT(has(west, "/app/a", value));
	}
	assert_true(refusals(deleted) >= 10);
	run(host_a, "status app --json", 0, "\"level\":\"fine\"");
}

static void edits_locks_and_equal_values_cost_no_read(void **state KV_UNUSED)
{
	begin_mirror(NEVER);
	put(east, "/app/lock", "first^");
	run(host_a, "wait app", 0, "");
	stall(west, FAKE_READS, "/app/");
	recreate("/app/lock", "second^");
	recreate("/app/a", "1");
	put(east, "/app/b", "edited");
	AWAIT(has(west, "/app/b", "edited"));
	assert_int_equal(count_keys(west, "/app/lock", "second"), 1);
	assert_int_equal(count_keys(deleted, "", ""), 0);
	repair(west);
}

/* ---- gaps ---- */

static void the_route_watches_it(void **state KV_UNUSED)
{
	begin_mirror(APP);
	pass_time(10 * SECONDS);
	lose_one_and_edit_one();
	expect_only_the_lost_value();
}

static void the_route_is_paused(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	lose_one_and_edit_one();
	fake_compact(east, east->index);
	run(host_a, "ctl resume app", 0, "");
	expect_only_the_lost_value();
}

static void it_returns_while_the_route_resumes(void **state KV_UNUSED)
{
	char real[32];

	begin_mirror(APP);
	for (unsigned delay_ms = 0; delay_ms < 50; delay_ms++) {
		struct process *resume;

		(void)snprintf(real, sizeof real, "real-%u.", delay_ms);
		put(east, "/app/a", real);
		run(host_a, "wait app", 0, "");
		run(host_a, "ctl pause app", 0, "");
		erase(east, "/app/a");
		resume = start(host_a, "ctl resume app");
		pass_time(delay_ms);
		put(east, "/app/a", "default");
		ends(resume, 0, "");
		AWAIT(has(west, "/app/a", "default"));
		assert_int_equal(count_keys(deleted, "", real), 1);
	}
}

static void begin_slow_comparison(void)
{
	begin_mirror(APP_WITH("max_writes: 100"));
	run(host_a, "ctl pause app", 0, "");
	put_many(east, "/app/0", 12000);
	erase(east, "/app/a");
}

static void resume_until_it_compares(void)
{
	fake_compact(east, east->index);
	run(host_a, "ctl resume app", 0, "");
	await_point("seed.saved");
}

static void an_edit_overtakes_the_comparison(void **state KV_UNUSED)
{
	begin_slow_comparison();
	put(east, "/app/a", "empty");
	resume_until_it_compares();
	put(east, "/app/a", "default");
	put(east, "/app/b", "edited");
	expect_only_the_lost_value();
}

static void it_returns_behind_the_comparison(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("max_writes: 10"));
	run(host_a, "ctl pause app", 0, "");
	put_many(east, "/app/k", 300);
	erase(east, "/app/a");
	resume_until_it_compares();
	put(east, "/app/a", "default");
	put(east, "/app/b", "edited");
	expect_only_the_lost_value();
}

/* ---- jobs ---- */

static void run_job(int code, const char *text)
{
	ends(site_spawn(host_a, SYNC "%s", host_a->state_path), code, text);
}

static void begin_job(void)
{
	put(east, "/app/a", "1");
	put(east, "/app/b", "1");
	put_many(east, "/app/k", 80);
	put(east, "/app/z", "1");
	run_job(0, "");
}

static void a_job_finds_one_key(void **state KV_UNUSED)
{
	begin_job();
	lose_one_and_edit_one();
	run_job(0, "");
	expect_only_the_lost_value();
}

static void lose_most_keys(void)
{
	char key[32];

	for (int i = 0; i < 70; i++) {
		(void)snprintf(key, sizeof key, "/app/k%05d", i);
		erase(east, key);
	}
}

/* Without creation indexes, only the loss around it shows what happened. */
static void a_job_saves_it_after_a_loss(void **state KV_UNUSED)
{
	begin_job();
	lose_most_keys();
	recreate("/app/a", "default");
	run_job(1, "");
	assert_true(has(west, "/app/a", "default"));
	assert_int_equal(count_keys(deleted, "/a~", "1"), 1);
}

/* The scan comes to /app/a before it knows how many keys are missing. */
static void a_job_offers_it_back_with_a_hold(void **state KV_UNUSED)
{
	begin_job();
	lose_most_keys();
	lose_one_and_edit_one();
	put(east, "/app/k00000", "locked^");
	run_job(1, "");
	assert_int_equal(count_keys(disk, ".sqlite/a", "1"), 1);
	/* Only a following route replaces the copy of what is now a lock. */
	assert_int_equal(count_keys(disk, "", ""), 1);
	machine_write_conf(
	    host_a, "routes:\n- {name: sync, source: 'fake://east:1/app', "
		    "target: 'fake://west:1/app'}\n");
	start_agent(host_a);
	await_in_phase(host_a, "HELD", 60 * SECONDS);
	run(host_a, "status --json", 0, "\"hold_saved\":2,");
}

static uint64_t count_listed_pages_of_job(void)
{
	const struct fake_counts *c = east->counts;
	uint64_t before = c->scans - c->scans_of_keys;

	run_job(0, "");
	return c->scans - c->scans_of_keys - before;
}

static void a_job_lists_a_changed_source_once(void **state KV_UNUSED)
{
	uint64_t unchanged;

	put_many(east, "/app/many", 5000);
	begin_job();
	unchanged = count_listed_pages_of_job();
	lose_one_and_edit_one();
	put_many(east, "/app/k", 80); /* the newest keys, like heartbeats */
	erase(east, "/app/z");
	assert_in_range(count_listed_pages_of_job(), 1, unchanged + 2);
}

/* The watch reports a delete, and the route's own read finds the key again. The
 * next delete leaves the tree as the watch last saw it. */
static void delete_behind_a_silent_watch(void)
{
	east->kind.silent = true;
	east->kind.caps.asks_by_name = false;
	begin_mirror(APP);
	stall(east, FAKE_READS, "/app/c");
	erase(east, "/app/c");
	AWAIT(refusals(east) > 0);
	stall(east, FAKE_WATCHES, "");
	put(east, "/app/c", "2");
	AWAIT(has(west, "/app/c", "2"));
	pass_time(1 * SECONDS);
	erase(east, "/app/c");
	repair(east);
}

static void its_next_delete_is_copied_soon(void **state KV_UNUSED)
{
	delete_behind_a_silent_watch();
	pass_time(10 * SECONDS);
	assert_true(has(west, "/app/c", NULL));
}

static void wait_covers_its_next_delete(void **state KV_UNUSED)
{
	delete_behind_a_silent_watch();
	stall(east, FAKE_READS, "/app/c");
	pass_time(5 * SECONDS); /* the watch confirms its silence */
	run(host_a, "wait app --timeout 3s", 1, "");
	repair(east);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/c", NULL));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    FROM_SERVERS(a_kept_copy_is_saved),
	    FROM(sqlite, a_kept_copy_is_saved),
	    FROM_SERVERS(a_delete_and_a_put_meet),
	    FROM(sqlite, a_delete_and_a_put_meet),
	    FROM_SERVERS(a_kill_comes_before_the_save),
	    FROM_SERVERS(a_full_disk_stops_nothing),
	    FROM_SERVERS(edits_locks_and_equal_values_cost_no_read),
	    FROM_SERVERS(the_route_watches_it),
	    FROM_SERVERS(the_route_is_paused),
	    FROM(consul, it_returns_while_the_route_resumes),
	    FROM(zookeeper, it_returns_while_the_route_resumes),
	    FROM(etcd, an_edit_overtakes_the_comparison),
	    FROM(etcd, it_returns_behind_the_comparison),
	    FROM_SERVERS(a_job_finds_one_key),
	    FROM(sqlite, a_job_saves_it_after_a_loss),
	    FROM(template, a_job_saves_it_after_a_loss),
	    FROM_SERVERS(a_job_offers_it_back_with_a_hold),
	    FROM(etcd, a_job_lists_a_changed_source_once),
	    FROM(consul, its_next_delete_is_copied_soon),
	    FROM(zookeeper, its_next_delete_is_copied_soon),
	    FROM(consul, wait_covers_its_next_delete),
	    FROM(zookeeper, wait_covers_its_next_delete),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
