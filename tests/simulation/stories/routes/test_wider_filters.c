/* test_wider_filters.c: a tree is excluded at the switch, and its application
 * stays on the old store. Then a file without that exclude comes back. */
#include "../story_team.h"

#define EXCLUDE "exclude: ['/in/**']"
#define LIVE "/app/in/live"
#define MANY 3000
/* The primary has a new address. */
#define MOVED(conflict)                                        \
	"routes:\n- {name: app, source: 'fake://east:1/app', " \
	"target: 'fake://west:2/app', conflict: " conflict "}\n"

/* west keeps the copies that were made before the exclude. */
static void switch_without_tree(const char *whole, const char *narrow)
{
	put(east, LIVE, "outdated");
	put(east, "/app/in/deleted", "outdated");
	begin_mirror(whole);
	reload(host_a, narrow);
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app", 0, "");
	put(east, LIVE, "live");
	erase(east, "/app/in/deleted");
}

static void expect_kept(struct machine *m)
{
	AWAIT(has(east, "/app/in/deleted", "outdated"));
	mirrors_from(m, "app", west);
	run(m, "wait app-back", 0, "");
	assert_true(has(east, LIVE, "live"));
	run(m, "status app-back --list conflicts", 0, "/in/live");
}

static void the_value_stays_until_it_changes(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	reload(host_a, APP);
	expect_kept(host_a);
	run(host_a, "ctl reconcile app-back", 0, "");
	stop_agent(host_a);
	start_with(host_a, APP);
	expect_kept(host_a);
	run(host_a, "cutover app --back", 1, "/in/live");
	put(west, LIVE, "moved");
	AWAIT(has(east, LIVE, "moved"));
}

static void an_include_is_removed(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH("include: ['/*']"));
	reload(host_a, APP);
	expect_kept(host_a);
}

static void the_file_has_other_policies_too(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH("drift: keep, " EXCLUDE));
	reload(host_a, APP);
	expect_kept(host_a);
}

static void a_scheduled_job_gets_the_file(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	stop_agent(host_a);
	machine_write_conf(host_a, APP);
	ends(site_spawn(host_a, "sync -c %s", host_a->conf_path), 1,
	     "/in/live");
	assert_true(has(east, "/app/in/deleted", "outdated"));
	assert_true(has(east, LIVE, "live"));
}

static void a_standby_has_the_file(void **state KV_UNUSED)
{
	switch_without_tree(HA APP, HA APP_WITH(EXCLUDE));
	start_with(host_b, HA APP);
	kill_agent(host_a);
	expect_kept(host_b);
}

/* The comparison has many keys to create before it reaches the live one. */
static void begin_slow_comparison(const char *whole, const char *narrow)
{
	switch_without_tree(whole, narrow);
	put_many(west, "/app/in/b", MANY);
	pass_time(30 * SECONDS);
	reload(host_a, whole);
	AWAIT(count_keys(east, "/app/in/b", "") > 0);
}

static void the_comparison_is_interrupted(void **state KV_UNUSED)
{
	begin_slow_comparison(APP, APP_WITH(EXCLUDE));
	kill_agent(host_a);
	assert_true(has(east, "/app/in/deleted", NULL));
	start_with(host_a, APP);
	expect_kept(host_a);
}

/* No key proves the primary's history, so the route gives up its position. */
static void a_doubting_comparison_is_interrupted(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	stop_agent(host_a);
	put_many(west, "/app/in/b", MANY);
	erase(west, "/app/a");
	erase(west, "/app/b");
	erase(west, "/app/c");
	fake_compact(west, west->index);
	machine_write_conf(host_a, APP);
	start_agent(host_a);
	AWAIT(count_keys(east, "/app/in/b", "") > MANY / 3);
	kill_agent(host_a);
	assert_true(has(east, "/app/in/deleted", NULL));
	start_with(host_a, APP);
	expect_kept(host_a);
}

static void another_agent_ends_the_comparison(void **state KV_UNUSED)
{
	begin_slow_comparison(HA APP, HA APP_WITH(EXCLUDE));
	kill_agent(host_a);
	assert_true(has(east, "/app/in/deleted", NULL));
	start_with(host_b, HA APP);
	expect_kept(host_b);
}

static void a_change_during_the_comparison_is_copied(void **state KV_UNUSED)
{
	begin_slow_comparison(APP, APP_WITH(EXCLUDE));
	put(west, LIVE, "moved");
	AWAIT(has(east, LIVE, "moved"));
}

/* Clients of both stores create a key that the filters have always passed. */
static void other_keys_are_overwritten(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	stop_agent(host_a);
	put(east, "/app/both", "overlooked");
	put(west, "/app/both", "primary");
	start_with(host_a, APP);
	expect_kept(host_a);
	assert_true(has(east, "/app/both", "primary"));
}

/* The former filters are saved, so a change at the primary counts from the
 * beginning of the first comparison, and not of the one that repeats it. */
static void a_change_after_an_interruption_is_copied(void **state KV_UNUSED)
{
	begin_slow_comparison(APP, APP_WITH(EXCLUDE));
	kill_agent(host_a);
	put(west, LIVE, "moved");
	start_with(host_a, APP);
	AWAIT(has(east, LIVE, "moved"));
}

static void interrupt_comparison(void)
{
	size_t copied = count_keys(east, "/app/in/b", "");

	AWAIT(count_keys(east, "/app/in/b", "") > copied);
	kill_agent(host_a);
	assert_true(has(east, "/app/in/deleted", NULL));
}

/* The second edit comes before the comparison for the first one has ended. */
static void the_filters_change_twice(void **state KV_UNUSED)
{
	begin_slow_comparison(APP, APP_WITH(EXCLUDE));
	kill_agent(host_a);
	put_many(west, "/app/in/b2", 4 * MANY);
	put(east, "/app/zz", "overlooked");
	put(west, "/app/zz", "primary");
	machine_write_conf(host_a, APP_WITH("exclude: ['/other']"));
	start_agent(host_a);
	interrupt_comparison();
	start_agent(host_a);
	expect_kept(host_a);
	assert_true(has(east, "/app/zz", "primary"));
}

/* The primary's copy changes while the first edit still excludes it. */
static void a_second_tree_is_added_later(void **state KV_UNUSED)
{
	begin_slow_comparison(APP_WITH("exclude: ['/out/**']"),
			      APP_WITH("exclude: ['/in/**', '/out/**']"));
	kill_agent(host_a);
	put(east, "/app/out/live", "live");
	put(west, "/app/out/live", "outdated");
	start_with(host_a, APP);
	expect_kept(host_a);
	assert_true(has(east, "/app/out/live", "live"));
}

/* An index of the new history says nothing about when the key has changed. */
static void the_primary_is_replaced_meanwhile(void **state KV_UNUSED)
{
	begin_slow_comparison(APP, APP_WITH(EXCLUDE));
	kill_agent(host_a);
	fake_restore(west, west->index, true);
	put(west, LIVE, "outdated too");
	start_with(host_a, APP);
	expect_kept(host_a);
}

/* The reverse route has no ledger, so a key without a row was not left out. */
static void an_unfinished_first_copy_left_nothing_out(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("conflict: stop"));
	run(host_a, "cutover app", 0, "");
	stop_agent(host_a);
	lose_state(host_a);
	put(west, "/app/a", "2");
	start_agent(host_a);
	pass_time(30 * SECONDS);
	run(host_a, "status", 0, "conflict at key /a");
	stop_agent(host_a);
	machine_write_conf(host_a, MOVED("stop"));
	start_agent(host_a);
	pass_time(30 * SECONDS);
	stop_agent(host_a);
	machine_write_conf(host_a, MOVED("source-wins"));
	start_agent(host_a);
	AWAIT(has(east, "/app/a", "2"));
}

/* ---- the filters of the switch, from its mark ---- */

#define SHOP(settings)                                          \
	"routes:\n- {name: shop, source: 'fake://east:1/app', " \
	"target: 'fake://west:1/app', " settings "}\n"

/* The route has another name while it switches. */
static void the_older_file_has_another_name(void **state KV_UNUSED)
{
	put(east, LIVE, "outdated");
	put(east, "/app/in/deleted", "outdated");
	begin_mirror(APP);
	reload(host_a, SHOP("include: ['/*']"));
	run(host_a, "wait shop", 0, "");
	run(host_a, "cutover shop", 0, "");
	put(east, LIVE, "live");
	erase(east, "/app/in/deleted");
	stop_agent(host_a);
	start_with(host_a, APP);
	expect_kept(host_a);
}

static void the_state_file_is_lost_too(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	stop_agent(host_a);
	lose_state(host_a);
	start_with(host_a, APP);
	expect_kept(host_a);
}

/* The tree moves with the others, and stays when they go back. */
static void go_back_without_tree(const char *narrow, const char *route)
{
	char command[64];

	put(east, LIVE, "outdated");
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	reload(host_a, narrow);
	(void)snprintf(command, sizeof command, "wait %s-back", route);
	run(host_a, command, 0, "");
	(void)snprintf(command, sizeof command, "cutover %s --back", route);
	run(host_a, command, 0, "");
	put(west, LIVE, "live");
}

static void expect_kept_at_target(void)
{
	mirrors_from(host_a, "app", east);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, LIVE, "live"));
	run(host_a, "status app --list conflicts", 0, "/in/live");
	run(host_a, "ctl reconcile app", 0, "");
	run(host_a, "wait app", 0, "");
	assert_true(has(west, LIVE, "live"));
	put(east, LIVE, "moved");
	AWAIT(has(west, LIVE, "moved"));
}

static void a_tree_stays_at_the_switch_back(void **state KV_UNUSED)
{
	go_back_without_tree(APP_WITH("include: ['/*']"), "app");
	reload(host_a, APP);
	expect_kept_at_target();
}

static void the_others_switch_twice(const char *narrow)
{
	go_back_without_tree(narrow, "app");
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	reload(host_a, APP);
	expect_kept_at_target();
}

static void an_excluded_tree_stays_twice(void **state KV_UNUSED)
{
	the_others_switch_twice(APP_WITH(EXCLUDE));
}

static void a_tree_outside_the_include_stays_twice(void **state KV_UNUSED)
{
	the_others_switch_twice(APP_WITH("include: ['/*']"));
}

static void another_name_has_switched_back(void **state KV_UNUSED)
{
	go_back_without_tree(SHOP(EXCLUDE), "shop");
	stop_agent(host_a);
	start_with(host_a, APP);
	expect_kept_at_target();
}

/* The old ledger still has the tree's rows, from before both switches. */
static void another_name_has_made_both_switches(void **state KV_UNUSED)
{
	put(east, LIVE, "outdated");
	begin_mirror(APP);
	reload(host_a, SHOP("drift: repair"));
	run(host_a, "wait shop", 0, "");
	run(host_a, "cutover shop", 0, "");
	put(west, LIVE, "copied back");
	AWAIT(has(east, LIVE, "copied back"));
	reload(host_a, SHOP(EXCLUDE));
	run(host_a, "wait shop-back", 0, "");
	run(host_a, "cutover shop --back", 0, "");
	put(west, LIVE, "live");
	stop_agent(host_a);
	start_with(host_a, APP);
	expect_kept_at_target();
}

/* Both switches leave the tree out, so its application has never moved. */
static void a_tree_that_never_moved_is_copied(void **state KV_UNUSED)
{
	switch_without_tree(APP, APP_WITH(EXCLUDE));
	run(host_a, "cutover app --back", 0, "");
	reload(host_a, APP);
	AWAIT(has(west, LIVE, "live"));
}

static void a_tree_that_moved_back_is_copied(void **state KV_UNUSED)
{
	go_back_without_tree(APP, "app");
	reload(host_a, APP_WITH(EXCLUDE));
	run(host_a, "wait app", 0, "");
	put(east, LIVE, "newer");
	reload(host_a, APP);
	AWAIT(has(west, LIVE, "newer"));
}

static void a_key_that_is_mirrored_again_is_repaired(void **state KV_UNUSED)
{
	put(east, "/app/in/equal", "1");
	go_back_without_tree(APP_WITH(EXCLUDE), "app");
	reload(host_a, APP);
	run(host_a, "wait app", 0, "");
	put(west, "/app/in/equal", "edited");
	run(host_a, "ctl reconcile app", 0, "");
	AWAIT(has(west, "/app/in/equal", "1"));
}

/* The manual's way to copy such a tree on purpose. */
static void a_plain_sync_copies_the_tree(void **state KV_UNUSED)
{
	go_back_without_tree(APP_WITH(EXCLUDE), "app");
	ends(site_spawn(host_b,
			"sync fake://east:1/app fake://west:1/app "
			"--include /in/** --state %s",
			host_b->state_path),
	     0, "");
	assert_true(has(west, LIVE, "outdated"));
}

/* 1.1 wrote no "filters". */
static void an_older_mark_has_only_its_excludes(void **state KV_UNUSED)
{
	go_back_without_tree(APP_WITH(EXCLUDE), "app");
	stop_agent(host_a);
	for (size_t i = 0; i < east->n_keys; i++) {
		const struct fake_key *k = east->keys[i];
		struct slice value = fake_now(k)->value;

		if (slice_starts(k->key, slice_str(MARKS)) && value.n > 0) {
			char *text = kv_asprintf("%.*s", (int)value.n,
						 (const char *)value.p);
			char *member = strstr(text, ",\"filters\":");

			assert_non_null(member);
			memcpy(member, "}", 2);
			fake_begin(east);
			fake_put(east, k->key, slice_str(text), FAKE_OWNER);
			fake_end(east);
			kv_free(text);
		}
	}
	start_with(host_a, APP);
	expect_kept_at_target();
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(the_value_stays_until_it_changes),
	    STORY(an_include_is_removed),
	    STORY(the_file_has_other_policies_too),
	    STORY(a_scheduled_job_gets_the_file),
	    STORY(a_standby_has_the_file),
	    STORY(the_comparison_is_interrupted),
	    STORY(a_doubting_comparison_is_interrupted),
	    STORY(another_agent_ends_the_comparison),
	    STORY(a_change_during_the_comparison_is_copied),
	    STORY(other_keys_are_overwritten),
	    STORY(a_change_after_an_interruption_is_copied),
	    STORY(the_filters_change_twice),
	    STORY(a_second_tree_is_added_later),
	    STORY(the_primary_is_replaced_meanwhile),
	    STORY(an_unfinished_first_copy_left_nothing_out),
	    STORY(the_older_file_has_another_name),
	    STORY(the_state_file_is_lost_too),
	    STORY(a_tree_stays_at_the_switch_back),
	    STORY(an_excluded_tree_stays_twice),
	    STORY(a_tree_outside_the_include_stays_twice),
	    STORY(another_name_has_switched_back),
	    STORY(another_name_has_made_both_switches),
	    STORY(a_tree_that_never_moved_is_copied),
	    STORY(a_tree_that_moved_back_is_copied),
	    STORY(a_key_that_is_mirrored_again_is_repaired),
	    STORY(a_plain_sync_copies_the_tree),
	    STORY(an_older_mark_has_only_its_excludes),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
