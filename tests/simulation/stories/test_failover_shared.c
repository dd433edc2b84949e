/* test_failover_shared.c: a failover, a rejoin and --forget at a target that
 * other routes write too, or from a source that they use. */
#include "story.h"

#define INNER                                                   \
	"- {name: inner, source: 'fake://east:1/cfg', target: " \
	"'fake://west:1/app/in'}\n"

static void nested_targets_that_are_kept_apart_rejoin(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("exclude: [/in, '/in/**']") INNER);
	run(host_a, "wait inner", 0, "");
	take_down(east);
	run(host_a, "failover app", 0, "primary, with 3 keys");
	run(host_a, "failover inner", 0, "primary, with 3 keys");
	repair(east);
	run(host_a, "failover app --rejoin", 0, "saved 0 keys");
	run(host_a, "failover inner --rejoin", 0, "saved 0 keys");
	put(west, "/app/in/a", "2");
	AWAIT(has(east, "/cfg/a", "2"));
	mirrors_from(host_a, "app", west);
	assert_int_equal(count_keys(east, "/app/in", ""), 0);
}

static void nested_targets_that_overlap_do_not_rejoin(void **state KV_UNUSED)
{
	begin_mirror(APP INNER);
	take_down(east);
	run(host_a, "failover app", 0, "");
	repair(east);
	run(host_a, "failover app --rejoin", 2, "shares its target");
}

static void expect_no_shared_target(const char *command)
{
	struct process *p = start(host_a, command);

	ends(p, 0, "\"findings\"");
	assert_null(strstr(p->output, "shared_target"));
}

static void routes_that_keep_writing_are_named(void **state KV_UNUSED)
{
	begin_mirror(APP INNER);
	run(host_a, "wait inner", 0, "");
	take_down(east);
	run(host_a, "failover app --dry-run", 0, "'inner' will keep writing");
	run(host_a, "failover app --json", 0, "\"shared_target\"");
	/* The route that has failed over writes no more. */
	expect_no_shared_target("failover inner --json");
}

#define DEFAULTS                                                   \
	"- {name: defaults, source: 'fake://east:1/cfg', target: " \
	"'fake://west:1/app'}\n"

static void begin_with_defaults(void)
{
	put(east, "/cfg/own", "1");
	put_many(east, "/cfg/many", 50);
	begin_mirror(APP_WITH("max_delete: 0") DEFAULTS);
	put(east, "/app/a", "team");
	put(east, "/cfg/a", "default");
	run(host_a, "wait app", 0, "");
	run(host_a, "wait defaults", 0, "");
}

static void a_paused_route_is_not_named(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "ctl pause defaults --for 1h", 0, "");
	run(host_a, "failover app --force --dry-run", 0, "will keep writing");
	run(host_a, "ctl pause defaults", 0, "");
	expect_no_shared_target("failover app --force --json");
}

static void a_failover_keeps_the_values_that_override(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "will keep writing");
	run(host_a, "status app", 0, "refused until you remove the other");
	put(east, "/cfg/own", "2");
	AWAIT(has(west, "/app/own", "2"));
	pass_time(10 * SECONDS);
	assert_true(has(west, "/app/a", "team"));
	kill_agent(host_a);
	start_agent(host_a);
	put(east, "/cfg/own", "3");
	AWAIT(has(west, "/app/own", "3"));
	pass_time(10 * SECONDS);
	assert_true(has(west, "/app/a", "team"));
}

static void a_finish_names_the_routes_that_remain(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "That is refused until");
	run(host_a, "cutover app --finish", 0, "'defaults' can replace");
}

static void an_override_that_ends_in_a_rehearsal_goes(void **state KV_UNUSED)
{
	begin_with_defaults();
	reload(host_a, APP DEFAULTS);
	run(host_a, "wait app", 0, "");
	run(host_a, "failover app --force", 0, "");
	erase(east, "/app/a");
	put(west, "/app/own", "rehearsal");
	run(host_a, "cutover app --forget", 0, "");
	AWAIT(has(west, "/app/a", "default"));
	AWAIT(has(west, "/app/own", "1"));
}

static void forget_without_an_agent_repairs_all_keys(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/own", "rehearsal");
	kill_agent(host_a);
	run(host_a, "cutover app --forget", 0, "");
	start_agent(host_a);
	AWAIT(has(west, "/app/own", "1"));
	assert_true(has(west, "/app/a", "team"));
}

static void a_rehearsal_without_an_agent_is_repaired(void **state KV_UNUSED)
{
	begin_with_defaults();
	kill_agent(host_a);
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/own", "rehearsal");
	run(host_a, "cutover app --forget", 0, "");
	start_agent(host_a);
	AWAIT(has(west, "/app/own", "1"));
	assert_true(has(west, "/app/a", "team"));
}

static void a_rehearsal_on_another_host_is_repaired(void **state KV_UNUSED)
{
	begin_with_defaults();
	kill_agent(host_a);
	run(host_b, "failover app --force", 0, "");
	put(west, "/app/own", "rehearsal");
	run(host_b, "cutover app --forget", 0, "");
	start_agent(host_a);
	AWAIT(has(west, "/app/own", "1"));
	assert_true(has(west, "/app/a", "team"));
}

static void a_paused_route_repairs_a_rehearsal_later(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "ctl pause defaults", 0, "");
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/own", "rehearsal");
	run(host_a, "cutover app --forget", 0, "");
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	start_agent(host_a);
	run(host_a, "ctl resume defaults", 0, "");
	AWAIT(has(west, "/app/own", "1"));
}

static void a_repeated_forget_leaves_no_order_behind(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "");
	for (int i = 0; i < 2; i++) {
		run(host_a, "cutover app --forget", 0, "");
		pass_time(30 * SECONDS);
	}
	run(host_a, "failover app --force", 0, "");
	kill_agent(host_a);
	start_agent(host_a);
	run(host_a, "wait defaults", 0, "");
	assert_true(has(west, "/app/a", "team"));
}

static void a_forget_names_the_routes_that_compare(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "");
	run(host_a, "cutover app --forget --dry-run", 0,
	    "Route 'defaults' will also compare");
}

static void a_refill_leaves_out_other_routes_keys(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_with_defaults();
	erase(east, "/app/b");
	pass_time(10 * SECONDS);
	run(host_a, "status app", 0, "kvmirror refill app");
	run(host_a, "refill app", 0, "1 key written");
	assert_true(has(east, "/app/b", "1"));
	assert_true(has(east, "/app/own", NULL));
}

static void routes_that_are_kept_apart_are_not_named(void **state KV_UNUSED)
{
	begin_mirror(APP_WITH("exclude: [/in, '/in/**']") INNER);
	take_down(east);
	expect_no_shared_target("failover app --json");
}

#define OTHER(source, target)                                                  \
	"- {name: other, source: 'fake://" source "', target: 'fake://" target \
	"'}\n"

static void all_suggests_only_rejoins_that_work(void **state KV_UNUSED)
{
	put(east, "/x/a", "1");
	begin_mirror(APP DEFAULTS OTHER("east:1/x", "west:1/x"));
	run(host_a, "wait defaults", 0, "");
	run(host_a, "wait other", 0, "");
	take_down(east);
	run(host_a, "failover --all", 0, "kvmirror failover other --rejoin");
	kill_agent(host_a);
	run(host_a, "failover --all", 0, "A rejoin of app is refused until");
	repair(east);
	run(host_a, "failover other --rejoin", 0, "");
}

static void a_route_into_the_old_store_forbids_a_rejoin(void **state KV_UNUSED)
{
	const char *why = "route other writes to the source of route app";

	begin_mirror(APP OTHER("west:1/x", "east:1/app/x"));
	take_down(east);
	run(host_a, "failover --all", 0, why);
	run(host_a, "status app", 0, why);
	repair(east);
	run(host_a, "failover app --rejoin", 2, why);
}

static void routes_of_one_source_get_a_rejoin_each(void **state KV_UNUSED)
{
	begin_mirror(APP OTHER("east:1/app", "west:1/x"));
	run(host_a, "wait other", 0, "");
	take_down(east);
	run(host_a, "failover app other --force", 0,
	    "only one can rejoin:\n      kvmirror failover app --rejoin");
	repair(east);
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "failover other --rejoin", 2, "writes to the source");
}

static void a_shared_target_does_not_rejoin(void **state KV_UNUSED)
{
	begin_with_defaults();
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app --rejoin", 2, "would delete their keys");
	run(host_a, "cutover app --forget", 0, "");
	mirrors_from(host_a, "app", east);
	assert_true(has(west, "/app/own", "1"));
}

/* The state file says that the target rejoins, and the marks that the source
 * does. */
static void a_rejoin_that_turns_is_checked_again(void **state KV_UNUSED)
{
	begin_mirror(APP OTHER("west:1/x", "east:1/app/x"));
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --back --force", 0, "");
	kill_agent(host_a);
	run(host_b, "failover app --force", 0, "");
	run(host_a, "failover app --rejoin", 3, "writes to the source");
}

/* ---- warnings of other routes ---- */

#define ONLY_B(target)                                                         \
	"- {name: other, source: 'fake://east:1/app', target: 'fake://" target \
	"', include: [/b]}\n"

/* The command succeeds, and prints `text`, but not `untruth`. */
static void expect_truth(const char *command, const char *text,
			 const char *untruth)
{
	struct process *p = start(host_a, command);

	ends(p, 0, text);
	if (strstr(p->output, untruth) != NULL) {
		fail_msg("did not expect \"%s\" in:\n%s", untruth, p->output);
	}
}

static void begin_with_other(const char *conf)
{
	begin_mirror(conf);
	run(host_a, "wait other", 0, "");
}

static void routes_of_the_same_trees_rejoin_when_merged(void **state KV_UNUSED)
{
	const char *merge = "merge the routes";

	begin_with_other(APP_WITH("include: [/a, /c]") ONLY_B("west:1/app"));
	expect_truth("failover app other --force --dry-run", merge,
		     "primaries");
	take_down(east);
	run(host_a, "failover --all", 1, "switches both");
	expect_truth("failover app --dry-run", merge, "will keep writing");
	expect_truth("failover app", "also switches route 'other'",
		     "reads the old store");
	put(west, "/app/b", "2");
	repair(east);
	run(host_a, "status app", 0, merge);
	run(host_a, "failover app --rejoin", 2, merge);
	run(host_a, "failover app other --rejoin", 1, merge);
	reload(host_a, APP_WITH("include: [/a, /b, /c]"));
	run(host_a, "failover app --rejoin", 0, "");
	assert_true(has(east, "/app/b", "2"));
}

static void routes_that_split_a_source_rejoin_in_turn(void **state KV_UNUSED)
{
	const char *in_turn = "can rejoin at a time";

	begin_with_other(APP_WITH("include: ['/a*', /c]") ONLY_B("west:1/x"));
	run(host_a, "failover app other --dry-run", 1, in_turn);
	expect_truth("failover app --dry-run", in_turn, "reads the old store");
	expect_truth("failover app other --force", in_turn, "primaries");
	put(west, "/x/b", "2");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "failover other --rejoin", 2, "switch route app back");
	run(host_a, "cutover app --back", 0, "");
	run(host_a, "failover other --rejoin", 0, "");
	assert_true(has(east, "/app/b", "2"));
}

static void a_route_into_the_old_store_is_named(void **state KV_UNUSED)
{
	const char *text = "'other' writes to the old store";

	begin_with_other(APP OTHER("west:1/x", "east:1/app/x"));
	take_down(east);
	run(host_a, "failover app --dry-run", 0, text);
	run(host_a, "failover app --dry-run --json", 0, "\"no_rejoin\"");
	kill_agent(host_a);
	run(host_a, "failover --all", 0, text);
}

static void two_standbys_make_two_primaries(void **state KV_UNUSED)
{
	const char *text = "route 'other' too makes two primaries";

	begin_with_other(APP_AND_CFG OTHER("east:1/app", "west:1/x"));
	run(host_a, "failover app other --force --dry-run", 0, text);
	expect_truth("failover app cfg --force --dry-run",
		     "reads the old store", "primaries");
	expect_truth("failover app other --force", text, "reads the old store");
	put(west, "/app/a", "2");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "failover other --rejoin", 2, "failover other --forget");
	run(host_a, "failover other --forget", 0, "");
	AWAIT(has(west, "/x/a", "2"));
}

static void both_links_of_a_chain_rejoin(void **state KV_UNUSED)
{
	const char *text = "this chain has two primaries";

	begin_with_other(APP OTHER("west:1/app", "stray:1/app"));
	expect_truth("failover app --force --dry-run", "", "primaries");
	expect_truth("failover app other --force --dry-run", text, "writes to");
	run(host_a, "failover other --force", 0, "");
	run(host_a, "failover app --force", 0, text);
	run(host_a, "failover other --rejoin", 1,
	    "taken over, the source from fake://east:1/app");
	run(host_a, "failover other --rejoin", 1, "beginning with route app");
	run(host_a, "failover other --force", 0, "");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_a, "failover other --rejoin", 0, "");
}

static void a_route_in_an_excluded_tree_is_not_named(void **state KV_UNUSED)
{
	put(east, "/app/in/a", "1");
	begin_with_other(APP_WITH("exclude: [/in, '/in/**']")
			     OTHER("east:1/app/in", "west:1/app/in"));
	expect_truth("failover app --dry-run", "", "other");
	expect_truth("failover other --dry-run", "", "rejoin");
	expect_truth("failover app other --force", "", "primaries");
	expect_truth("status app", "--rejoin", "refused");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(nested_targets_that_are_kept_apart_rejoin),
	    STORY(nested_targets_that_overlap_do_not_rejoin),
	    STORY(routes_that_keep_writing_are_named),
	    STORY(a_paused_route_is_not_named),
	    STORY(a_failover_keeps_the_values_that_override),
	    STORY(a_finish_names_the_routes_that_remain),
	    STORY(an_override_that_ends_in_a_rehearsal_goes),
	    STORY(forget_without_an_agent_repairs_all_keys),
	    STORY(a_rehearsal_without_an_agent_is_repaired),
	    STORY(a_rehearsal_on_another_host_is_repaired),
	    STORY(a_paused_route_repairs_a_rehearsal_later),
	    STORY(a_repeated_forget_leaves_no_order_behind),
	    STORY(a_forget_names_the_routes_that_compare),
	    STORY(a_refill_leaves_out_other_routes_keys),
	    STORY(routes_that_are_kept_apart_are_not_named),
	    STORY(all_suggests_only_rejoins_that_work),
	    STORY(a_route_into_the_old_store_forbids_a_rejoin),
	    STORY(routes_of_one_source_get_a_rejoin_each),
	    STORY(a_shared_target_does_not_rejoin),
	    STORY(a_rejoin_that_turns_is_checked_again),
	    STORY(routes_of_the_same_trees_rejoin_when_merged),
	    STORY(routes_that_split_a_source_rejoin_in_turn),
	    STORY(a_route_into_the_old_store_is_named),
	    STORY(two_standbys_make_two_primaries),
	    STORY(both_links_of_a_chain_rejoin),
	    STORY(a_route_in_an_excluded_tree_is_not_named),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
