/* test_hand_over.c: a key at a shared target passes to the next route. */
#include "../story.h"

#define SHARER(name, settings)                                  \
	"- {name: " name ", source: 'fake://east:1/" name "', " \
	"target: 'fake://west:1/app'" settings "}\n"
#define THREE_ROUTES(first, second) \
	"routes:\n" SHARER("app", first) SHARER("cfg", second) SHARER("low", "")

/* The second route gets the key during a comparison for its own new filter,
 * which repairs no drift. It must not pass the key on to the third route. */
static void a_new_filter_does_not_skip_the_next_route(void **state KV_UNUSED)
{
	put(east, "/low/own", "1");
	begin_mirror(THREE_ROUTES("", ""));
	put(east, "/cfg/a", "second");
	put(east, "/low/a", "third");
	run(host_a, "wait cfg", 0, "");
	run(host_a, "wait low", 0, "");
	put(west, "/app/a", "client");

	run(host_a, "ctl pause cfg", 0, "");
	run(host_a, "ctl pause low", 0, "");
	reload(host_a, THREE_ROUTES(", exclude: [/a]", ", exclude: [/b]"));
	run(host_a, "wait app", 0, "");

	/* The route reads the key during the comparison, and again afterwards.
	 * The crash comes before it can act on the second read. */
	refuse(west, FAKE_READS, "/app/a", KV_OK); /* it only counts */
	(void)start(host_a, "ctl resume cfg");
	AWAIT(refusals(west) == 2);
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(10 * SECONDS);
	run(host_a, "ctl resume low", 0, "");
	pass_time(10 * SECONDS);
	assert_true(has(west, "/app/a", "second"));
}

/* The route puts the value at /k, or deletes that key if it is NULL. It is
 * paused before it can check the outcome. */
static void lose_write_and_pause(const char *route, const char *value,
				 enum fake_fate fate)
{
	char text[32];

	west->fate = fate;
	refuse(west, FAKE_WRITES, "/app/k", KV_UNKNOWN_OUTCOME);
	(void)snprintf(text, sizeof text, "/%s/k", route);
	if (value != NULL) {
		put(east, text, value);
	} else {
		erase(east, text);
	}
	AWAIT(refusals(west) > 0);
	refuse(west, FAKE_READS, "/app/k", KV_NOT_REACHABLE);
	(void)snprintf(text, sizeof text, "ctl pause %s", route);
	run(host_a, text, 0, "");
	repair(west);
}

/* Neither put gets an answer, and only the first route's is carried out. */
static void an_equal_open_put_does_not_supersede_a_value(void **state KV_UNUSED)
{
	put(east, "/low/own", "1");
	begin_mirror(THREE_ROUTES("", ""));
	run(host_a, "wait cfg", 0, "");
	run(host_a, "wait low", 0, "");
	lose_write_and_pause("cfg", "same", FATE_NEVER);
	lose_write_and_pause("app", "same", FATE_DONE);
	assert_true(has(west, "/app/k", "same"));

	put(east, "/cfg/k", "newer");
	run(host_a, "ctl resume cfg", 0, "");
	AWAIT(has(west, "/app/k", "newer"));
	assert_int_equal(count_keys(deleted, "/k", "same"), 1);
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/k", "same"));
}

/* The second route repeats its delete, and meets the first route's value. */
static void a_repeated_delete_saves_an_equal_value(void **state KV_UNUSED)
{
	put(east, "/low/own", "1");
	begin_mirror(THREE_ROUTES("", ""));
	put(east, "/cfg/k", "same");
	run(host_a, "wait cfg", 0, "");
	run(host_a, "wait low", 0, "");
	lose_write_and_pause("cfg", NULL, FATE_DONE);
	lose_write_and_pause("app", "same", FATE_DONE);
	assert_true(has(west, "/app/k", "same"));

	run(host_a, "ctl resume cfg", 0, "");
	AWAIT(has(west, "/app/k", NULL));
	assert_int_equal(count_keys(deleted, "/k", "same"), 1);
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/k", "same"));
}

/* The second route's put is over, but its intent stays for a while. */
static void an_intent_that_is_over_claims_no_value(void **state KV_UNUSED)
{
	put(east, "/low/own", "1");
	begin_mirror(THREE_ROUTES("", ""));
	run(host_a, "wait cfg", 0, "");
	run(host_a, "wait low", 0, "");
	lose_write_and_pause("cfg", "same", FATE_NEVER);
	erase(east, "/cfg/k");
	run(host_a, "ctl resume cfg", 0, "");
	run(host_a, "wait cfg", 0, "");
	run(host_a, "ctl pause cfg", 0, "");
	lose_write_and_pause("app", "same", FATE_DONE);
	kill_agent(host_a);
	erase(east, "/app/k");
	start_agent(host_a);
	pass_time(10 * SECONDS);
	run(host_a, "ctl resume app", 0, "");
	run(host_a, "ctl resume cfg", 0, "");
	AWAIT(has(west, "/app/k", NULL));
}

/* The routes change places while a put of the first is open, so the other one
 * keeps its row. The put's lease ends before either has read the key. */
static void
an_expired_copy_is_no_conflict_after_a_reorder(void **state KV_UNUSED)
{
	put(east, "/cfg/k", "plain");
	begin_mirror("routes:\n" SHARER("app", ", conflict: stop")
			 SHARER("cfg", ", conflict: stop"));
	run(host_a, "wait cfg", 0, "");
	run(host_a, "ctl pause cfg", 0, "");
	lose_write_and_pause("app", "lock^", FATE_DONE);
	reload(host_a, "routes:\n" SHARER("cfg", ", conflict: stop")
			   SHARER("app", ", conflict: stop"));
	fake_lease_end(west->leases);
	assert_true(has(west, "/app/k", NULL));

	run(host_a, "ctl resume app", 0, "");
	pass_time(60 * SECONDS);
	run(host_a, "ctl resume cfg", 0, "");
	AWAIT(has(west, "/app/k", "plain"));
}

/* A route ignores its source's changes while a client has the key. */
static void an_overridden_row_shows_no_missed_change(void **state KV_UNUSED)
{
	put(east, "/cfg/k", "1");
	begin_mirror("routes:\n" SHARER("app", "")
			 SHARER("cfg", ", conflict: target-wins"));
	run(host_a, "wait cfg", 0, "");
	put(west, "/app/k", "client");
	put(east, "/cfg/k", "2");
	run(host_a, "wait cfg", 0, "");
	put(east, "/cfg/k", "3");
	run(host_a, "wait cfg", 0, "");
	put(east, "/app/k", "first");
	AWAIT(has(west, "/app/k", "first"));

	pass_time(120 * SECONDS);
	run(host_a, "status cfg --json", 0, "\"repaired\":null");
}

/* A comparison that continues after a kill spares edits of the target. */
static void a_paused_routes_open_put_is_no_drift(void **state KV_UNUSED)
{
	put(east, "/cfg/k", "second");
	begin_mirror("routes:\n" SHARER("app", "") SHARER("cfg", ""));
	run(host_a, "wait cfg", 0, "");
	lose_write_and_pause("app", "first", FATE_DONE);
	refuse(west, FAKE_READS, "/app/k", KV_NOT_REACHABLE);
	reload(host_a, "routes:\n" SHARER("cfg", "") SHARER("app", ""));
	pass_time(SECONDS);
	kill_agent(host_a);
	repair(west);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/k", "second"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_new_filter_does_not_skip_the_next_route),
	    STORY(an_equal_open_put_does_not_supersede_a_value),
	    STORY(a_repeated_delete_saves_an_equal_value),
	    STORY(an_intent_that_is_over_claims_no_value),
	    STORY(an_expired_copy_is_no_conflict_after_a_reorder),
	    STORY(an_overridden_row_shows_no_missed_change),
	    STORY(a_paused_routes_open_put_is_no_drift),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
