/* Servers of one URI that are not one store. */
#include "story.h"

#define EAST "fake://east:1,east-b:1,east-c:1"
#define WEST "fake://west:1,west-b:1,west-c:1"
#define LISTED(name, source, target)                         \
	"- {name: " name ", source: '" source "/" name "', " \
	"target: '" target "/" name "'}\n"
#define MEMBERS "routes:\n" LISTED("app", EAST, WEST)
#define TWO_AT_WEST "routes:\n" LISTED("app", EAST, "fake://west:1,west-b:1")

static struct fake_world *stray_world(void)
{
	return &host_a->site->worlds[SITE_STRAY];
}

/* The first server, which clients prefer, comes back as a store of its own. */
static void split_off(struct fake_world *w)
{
	fake_set_member(w, 0, (struct fake_member){.stray = stray_world()});
}

static void rejoin_server(struct fake_world *w)
{
	fake_set_member(w, 0, (struct fake_member){0});
}

static void set_others_down(struct fake_world *w, bool is_down)
{
	fake_set_member(w, 1, (struct fake_member){.is_down = is_down});
	fake_set_member(w, 2, (struct fake_member){.is_down = is_down});
}

static bool status_has(struct machine *m, const char *text)
{
	struct process *p = start(m, "status -v");

	AWAIT(process_has_ended(p));
	return strstr(p->output, text) != NULL;
}

static void await_status(struct machine *m, const char *text, bool is_wanted)
{
	for (unsigned tries = 0; status_has(m, text) != is_wanted; tries++) {
		if (tries == 30) {
			fail_msg("waited in vain for status: %s", text);
		}
		pass_time(SECONDS);
	}
}

static void assert_untouched(void)
{
	assert_int_equal(stray_world()->n_keys, 0);
}

static void restart_agent(void)
{
	kill_agent(host_a);
	start_agent(host_a);
}

/* ---- a route that knows its store ---- */

static void stray_target_is_named_and_left_alone(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	split_off(west);
	mirrors_from(host_a, "app", east);
	assert_true(status_has(host_a, "Stray server at the target: west:1\n"));
	assert_true(status_has(host_a, "needs you"));
	restart_agent();
	mirrors_from(host_a, "app", east);
	run(host_a, "wait app", 0, "");
	run(host_a, "diff app", 0, "");
	run(host_a, "cutover app", 1, "at the target, stray server west:1");
	assert_untouched();

	rejoin_server(west);
	await_status(host_a, "needs you", false);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
}

static void unused_stray_is_found(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	fake_set_member(west, 2, (struct fake_member){.stray = stray_world()});
	await_status(host_a, "Stray server at the target: west-c:1", true);
	reload(host_a, TWO_AT_WEST);
	await_status(host_a, "needs you", false);
}

static void cutover_asks_the_servers_itself(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	fake_set_member(west, 2, (struct fake_member){.stray = stray_world()});
	run(host_a, "cutover app --dry-run", 1, "stray server west-c:1");
}

static void stray_during_cutover_stops_it(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_mirror(MEMBERS);
	cutover = start(host_a, "cutover app --quiet 20s");
	pass_time(5 * SECONDS);
	fake_set_member(west, 2, (struct fake_member){.stray = stray_world()});
	ends(cutover, 1, "stray server west-c:1");
	mirrors_from(host_a, "app", east);
}

/* It has the same identity, the same names, and a larger index. Only the
 * versions of the keys tell the two servers apart. */
static void source_that_was_set_up_alike(void **state KV_UNUSED)
{
	struct fake_world *stray = stray_world();

	begin_mirror("routes:\n" LISTED("app", "fake://east:1,east-b:1", WEST));
	memcpy(stray->identity, east->identity, sizeof stray->identity);
	for (unsigned i = 0; i < 20; i++) {
		put(stray, "/app/a", "wrong");
		put(stray, "/app/b", "wrong");
		put(stray, "/app/c", "wrong");
	}
	kill_agent(host_a);
	split_off(east);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
	assert_true(has(west, "/app/a", "1"));
	assert_true(status_has(host_a, "Stray server at the source: east:1\n"));
}

static void stray_alone_is_no_replacement(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	kill_agent(host_a);
	split_off(west);
	set_others_down(west, true);
	start_agent(host_a);
	await_status(host_a, "west-b:1, west-c:1 cannot be asked", true);
	pass_time(120 * SECONDS);
	assert_untouched();
	set_others_down(west, false);
	mirrors_from(host_a, "app", east);
}

static void known_stray_outlasts_the_other_server(void **state KV_UNUSED)
{
	begin_mirror(TWO_AT_WEST);
	split_off(west);
	mirrors_from(host_a, "app", east);
	set_others_down(west, true);
	put(east, "/app/a", "2");
	pass_time(120 * SECONDS);
	assert_untouched();
}

/* Its versions are above the ledger's, as if a client had written the keys. */
static void give_stray_a_copy_of_west(void)
{
	struct fake_world *stray = stray_world();

	memcpy(stray->identity, west->identity, sizeof west->identity);
	for (unsigned i = 0; i < 10; i++) {
		put(stray, "/app/a", "1");
		put(stray, "/app/b", "1");
		put(stray, "/app/c", "1");
	}
}

/* The server has left its cluster with all data, so nothing but the state file
 * shows that it is a stray. */
static void known_stray_outlasts_a_restart(void **state KV_UNUSED)
{
	struct fake_world *stray = stray_world();

	begin_mirror(MEMBERS);
	give_stray_a_copy_of_west();
	split_off(west);
	await_status(host_a, "Stray server at the target: west:1\n", true);
	kill_agent(host_a);
	set_others_down(west, true);
	put(east, "/app/a", "2");
	start_agent(host_a);
	await_status(host_a, "west-b:1, west-c:1 cannot be asked", true);
	pass_time(120 * SECONDS);
	assert_true(has(stray, "/app/a", "1"));
	run(host_a, "diff app", 3, "stray server west:1");

	/* Once it has rejoined, it is as good as the others. */
	set_others_down(west, false);
	rejoin_server(west);
	mirrors_from(host_a, "app", east);
	await_status(host_a, "Stray server at the target", false);
	kill_agent(host_a);
	set_others_down(west, true);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
}

static void servers_change_roles_unseen(void **state KV_UNUSED)
{
	begin_mirror(TWO_AT_WEST);
	split_off(west);
	await_status(host_a, "Stray server at the target: west:1\n", true);
	kill_agent(host_a);
	rejoin_server(west);
	give_stray_a_copy_of_west();
	fake_set_member(west, 1, (struct fake_member){.stray = stray_world()});
	put(east, "/app/a", "2");
	start_agent(host_a);
	await_status(host_a, "west:1 against west-b:1", true);
	assert_false(status_has(host_a, "Stray server at the target"));
	pass_time(60 * SECONDS);
	assert_true(has(stray_world(), "/app/a", "1"));
}

/* The advice for repaired servers that cannot be compared with the others. */
static void another_list_has_no_known_strays(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	split_off(west);
	await_status(host_a, "Stray server at the target: west:1\n", true);
	set_others_down(west, true);
	rejoin_server(west);
	await_status(host_a, "replaced or repaired, list only", true);
	kill_agent(host_a);
	machine_write_conf(host_a, TWO_AT_WEST);
	start_agent(host_a);
	mirrors_from(host_a, "app", east);
}

/* The stray has the keys as they were when the survey last read the ledger. */
static void outdated_copy_is_not_preferred(void **state KV_UNUSED)
{
	static const char *const keys[] = {"/app/a", "/app/b", "/app/c"};
	struct fake_world *stray = stray_world();

	begin_mirror("routes:\n" LISTED("app", "fake://east:1,east-b:1", WEST));
	memcpy(stray->identity, east->identity, sizeof east->identity);
	set_others_down(east, true);
	pass_time(12 * SECONDS);
	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		put(stray, keys[i], "1");
		put(east, keys[i], "2");
	}
	for (unsigned i = 0; i < 30; i++) {
		put(stray, "/cfg/a", "1");
	}
	AWAIT(has(west, "/app/c", "2"));
	pass_time(2 * SECONDS);
	fake_set_member(east, 1, (struct fake_member){.stray = stray});
	await_status(host_a, "Stray server at the source: east-b:1\n", true);
	mirrors_from(host_a, "app", east);
}

static void replacement_of_the_store_is_followed(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	fake_set_member(west, 2, (struct fake_member){.is_down = true});
	fake_restore(west, 0, true);
	mirrors_from(host_a, "app", east);
	AWAIT(has(west, "/app/a", "1"));
	assert_false(status_has(host_a, "stray"));
}

static void replacement_waits_for_agreement(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	split_off(west);
	mirrors_from(host_a, "app", east);
	run(host_a, "wait app", 0, "");
	/* As if a person had emptied the prefix, which the route takes for a
	 * replaced store. */
	kill_agent(host_a);
	erase(west, "/app/a");
	erase(west, "/app/b");
	erase(west, "/app/c");
	erase(west, "/app/probe1");
	start_agent(host_a);
	await_status(host_a, "nothing is copied until the servers agree", true);
	assert_true(has(west, "/app/a", NULL));
	rejoin_server(west);
	AWAIT(has(west, "/app/a", "1"));
}

static void failover_warns(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	kill_agent(host_a);
	split_off(west);
	take_down(east);
	run(host_a, "failover app", 0,
	    "warning: at the target, stray server west:1");
	assert_int_equal(count_marks(west, ""), 1);
	assert_untouched();
}

/* The command has no connection to the old store whose loss it would notice. */
static void stray_does_not_keep_a_dead_source_alive(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	pass_time(10 * SECONDS);
	kill_agent(host_a);
	split_off(east);
	east->silence_ms = 30 * SECONDS;
	set_others_down(east, true);
	run(host_a, "failover app", 0, "is now primary");
}

static void notice_is_not_written_to_a_new_stray(void **state KV_UNUSED)
{
	struct process *failover;

	begin_mirror(MEMBERS);
	kill_agent(host_a);
	failover = start(host_a, "failover app --force");
	await_point("cutover.marked");
	split_off(east);
	ends(failover, 0, "");
	assert_untouched();
}

/* The standby has no ledger. The journal shows it which servers are right. */
static void standby_takes_over_beside_a_stray(void **state KV_UNUSED)
{
	begin_mirror(HA TWO_AT_WEST);
	split_off(west);
	start_agent(host_b);
	await_status(host_b, "Stray server at the target: west:1\n", true);
	kill_agent(host_a);
	mirrors_from(host_b, "app", east);
	assert_untouched();
}

/* ---- a new route ---- */

static void new_route_waits_for_agreement(void **state KV_UNUSED)
{
	put(east, "/app/a", "1");
	split_off(west);
	machine_write_conf(host_a, HA MEMBERS);
	start_agent(host_a);
	await_status(host_a, "west:1 against west-b:1, west-c:1", true);
	pass_time(60 * SECONDS);
	assert_int_equal(west->n_keys, 0);
	assert_untouched();
	rejoin_server(west);
	AWAIT(has(west, "/app/a", "1"));
}

static void new_route_waits_beside_an_old_one(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	split_off(west);
	reload(host_a, MEMBERS LISTED("cfg", EAST, WEST));
	mirrors_from(host_a, "app", east);
	pass_time(60 * SECONDS);
	assert_true(has(west, "/cfg/a", NULL));
	rejoin_server(west);
	AWAIT(has(west, "/cfg/a", "1"));
}

static void silent_servers_delay_a_start_briefly(void **state KV_UNUSED)
{
	uint64_t began_ms = story_now();

	put(east, "/app/a", "1");
	east->silence_ms = west->silence_ms = 30 * SECONDS;
	fake_set_member(east, 0, (struct fake_member){.is_down = true});
	fake_set_member(west, 0, (struct fake_member){.is_down = true});
	machine_write_conf(host_a, HA MEMBERS);
	start_agent(host_a);
	AWAIT(has(west, "/app/a", "1"));
	assert_in_range(story_now() - began_ms, 0, 2 * SECONDS);
	assert_false(status_has(host_a, "stray"));
}

/* Each server sees other versions of the keys, as it is asked at another time.
 */
static void busy_store_raises_no_alarm(void **state KV_UNUSED)
{
	east->kind.latency = west->kind.latency = 50;
	begin_mirror(MEMBERS);
	for (unsigned i = 0; i < 3000; i++) {
		put(east, "/app/a", i % 2 == 0 ? "2" : "3");
		pass_time(20);
		if (i % 100 == 0) {
			assert_false(status_has(host_a, "stray"));
		}
	}
	run(host_a, "cutover app", 0, "");
}

static unsigned questions;

/* Its first two answers have another identity. */
static int stop_lagging(struct fake_world *w, enum fake_access access KV_UNUSED,
			struct slice key KV_UNUSED)
{
	if (++questions == 3) {
		memcpy(w->identity, west->identity, sizeof w->identity);
	}
	return KV_OK;
}

static void member_that_catches_up_is_no_stray(void **state KV_UNUSED)
{
	struct fake_world *member = stray_world();

	questions = 0;
	member->screen = stop_lagging;
	fake_set_member(west, 2, (struct fake_member){.stray = member});
	machine_write_conf(host_a, MEMBERS);
	start_agent(host_a);
	pass_time(SECONDS);
	assert_true(questions >= 3);
	assert_false(status_has(host_a, "not one store"));
}

/* The ledger has changed since the survey last read it. */
static void stray_is_found_beside_a_queue(void **state KV_UNUSED)
{
	begin_mirror(TWO_AT_WEST);
	pass_time(6 * SECONDS);
	erase(east, "/app/a");
	erase(east, "/app/b");
	erase(east, "/app/c");
	mirrors_from(host_a, "app", east);
	fake_set_member(west, 1, (struct fake_member){.stray = stray_world()});
	await_status(host_a, "Stray server at the target: west-b:1", true);
	mirrors_from(host_a, "app", east);
}

/* ---- a single address ---- */

static void identity_that_comes_back_is_trouble(void **state KV_UNUSED)
{
	struct fake_world *stray = stray_world();

	begin_mirror(APP);
	split_off(west);
	AWAIT(has(stray, "/app/c", "1"));
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	put(east, "/app/a", "2");
	rejoin_server(west);
	start_agent(host_a);
	for (unsigned i = 0; i < 5; i++) {
		await_status(host_a, "changes back and forth", true);
		pass_time(12 * SECONDS);
		split_off(west);
		pass_time(12 * SECONDS);
		rejoin_server(west);
	}
	assert_true(has(west, "/app/a", "1") && has(stray, "/app/a", "1"));
	AWAIT(has(west, "/app/a", "2"));
	await_status(host_a, "degraded", false);
}

static void series_of_new_stores_is_followed(void **state KV_UNUSED)
{
	begin_mirror(APP);
	for (unsigned i = 0; i < 3; i++) {
		uint64_t began_ms = story_now();

		fake_restore(west, 0, true);
		mirrors_from(host_a, "app", east);
		run(host_a, "wait app", 0, "");
		assert_in_range(story_now() - began_ms, 0, 10 * SECONDS);
	}
}

/* ---- routes that share a list of servers ---- */

static void one_route_cannot_stall_another(void **state KV_UNUSED)
{
	static const char *const trees[] = {"/app", "/cfg"};
	static const char *const others[] = {"cfg", "app"};

	begin_mirror(MEMBERS LISTED("cfg", EAST, WEST));
	for (size_t i = 0; i < KV_COUNT(trees); i++) {
		pass_time(70 * SECONDS);
		refuse(west, FAKE_READS, trees[i], KV_NOT_REACHABLE);
		fake_cut(west);
		mirrors_from(host_a, others[i], east);
		repair(west);
	}
}

/* The newest keys are gone, as in a queue, and only the stray has one. */
static void a_minority_does_not_overrule_the_others(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	put_many(east, "/app/q", 10);
	run(host_a, "wait app", 0, "");
	kill_agent(host_a);
	memcpy(stray_world()->identity, east->identity, sizeof east->identity);
	for (unsigned i = 0; i < 60; i++) {
		put_many(stray_world(), "/app/q", 10);
	}
	put(stray_world(), "/app/a", "wrong");
	for (char key[] = "/app/q00000"; key[10] <= '9'; key[10]++) {
		erase(east, key);
	}
	split_off(east);
	start_agent(host_a);
	pass_time(120 * SECONDS);
	assert_true(has(west, "/app/a", "1"));
	assert_true(status_has(host_a, "(east:1 against"));
}

/* The stray has the route's keys, with their versions. */
static void
a_known_stray_stays_one_while_others_are_down(void **state KV_UNUSED)
{
	begin_mirror(MEMBERS);
	memcpy(stray_world()->identity, east->identity, sizeof east->identity);
	put(stray_world(), "/app/a", "1");
	put(stray_world(), "/app/b", "1");
	put(stray_world(), "/app/c", "1");
	put(stray_world(), "/app/wrong", "1");
	for (unsigned i = 0; i < 10; i++) {
		put(stray_world(), "/cfg/a", "1");
	}
	split_off(east);
	await_status(host_a, "Stray server at the source: east:1", true);
	set_others_down(east, true);
	pass_time(60 * SECONDS);
	fake_set_member(east, 1, (struct fake_member){0});
	mirrors_from(host_a, "app", east);
	assert_true(has(west, "/app/wrong", NULL));
}

/* ---- a server that does not name its cluster ---- */

static void hide_cluster_at_west(void)
{
	west->identity[0] = stray_world()->identity[0] = '\0';
	fake_set_member(west, 0, (struct fake_member){.hides_cluster = true});
}

static void silent_server_is_no_stray(void **state KV_UNUSED)
{
	hide_cluster_at_west();
	begin_mirror(MEMBERS);
	run(host_a, "cutover app", 0, "");
}

/* The new route's tree is empty everywhere, so the first server fits both. */
static void silent_server_hides_no_stray(void **state KV_UNUSED)
{
	hide_cluster_at_west();
	begin_mirror(APP);
	fake_set_member(west, 2, (struct fake_member){.stray = stray_world()});
	reload(host_a, APP LISTED("new", EAST, WEST));
	await_status(host_a, "not one store (west-c:1 against", true);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(stray_target_is_named_and_left_alone),
	    STORY(unused_stray_is_found),
	    STORY(cutover_asks_the_servers_itself),
	    STORY(stray_during_cutover_stops_it),
	    STORY(source_that_was_set_up_alike),
	    STORY(stray_alone_is_no_replacement),
	    STORY(known_stray_outlasts_the_other_server),
	    STORY(known_stray_outlasts_a_restart),
	    STORY(servers_change_roles_unseen),
	    STORY(another_list_has_no_known_strays),
	    STORY(outdated_copy_is_not_preferred),
	    STORY(silent_server_is_no_stray),
	    STORY(silent_server_hides_no_stray),
	    STORY(replacement_of_the_store_is_followed),
	    STORY(replacement_waits_for_agreement),
	    STORY(failover_warns),
	    STORY(stray_does_not_keep_a_dead_source_alive),
	    STORY(notice_is_not_written_to_a_new_stray),
	    STORY(standby_takes_over_beside_a_stray),
	    STORY(new_route_waits_for_agreement),
	    STORY(new_route_waits_beside_an_old_one),
	    STORY(silent_servers_delay_a_start_briefly),
	    STORY(busy_store_raises_no_alarm),
	    STORY(member_that_catches_up_is_no_stray),
	    STORY(stray_is_found_beside_a_queue),
	    STORY(identity_that_comes_back_is_trouble),
	    STORY(series_of_new_stores_is_followed),
	    STORY(one_route_cannot_stall_another),
	    STORY(a_minority_does_not_overrule_the_others),
	    STORY(a_known_stray_stays_one_while_others_are_down),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
