/* test_contest.c: commands, teams and pairs beside a client that keeps
 * rewriting /app/a at west. */
#include <stdio.h>

#include "story.h"

#define PAIR                                                       \
	APP "- {name: back, source: 'fake://west:1/app', target: " \
	    "'fake://east:1/app'}\n"
#define CONTESTED "another client keeps changing"

/* `value` NULL: east deletes the key. */
static void contest(const char *conf, const char *value)
{
	begin_mirror(conf);
	pass_time(5 * SECONDS);
	fake_contest_begin(west, slice_str("/app/a"), 300);
	if (value != NULL) {
		put(east, "/app/a", value);
	} else {
		erase(east, "/app/a");
	}
	pass_time(30 * SECONDS);
	run(host_a, "status app --list quarantine", 0, CONTESTED);
}

static void wait_tries_the_key_first(void **state KV_UNUSED)
{
	contest(APP, "2");
	run(host_a, "wait app", 0, "");
	fake_contest_end(west);
	run(host_a, "wait app", 0, "");
	assert_true(has(west, "/app/a", "2"));
}

static void so_does_a_cutover(void **state KV_UNUSED)
{
	contest(APP, "2");
	run(host_a, "cutover app", 1, "1 in quarantine");
	fake_contest_end(west);
	run(host_a, "cutover app", 0, "");
	assert_true(has(west, "/app/a", "2"));
}

static void also_after_the_freeze(void **state KV_UNUSED)
{
	struct process *p;

	contest(APP, "2");
	p = start(host_a, "cutover app --accept-differences --quiet 100ms");
	await_point("cutover.freeze");
	fake_contest_end(west);
	ends(p, 0, "");
	assert_true(has(west, "/app/a", "2"));
}

#define CROWD 50U
static unsigned writes;

/* Before each write arrives, the next of many clients renews its key. */
static int renew_next(struct fake_world *w, enum fake_access access,
		      struct slice key KV_UNUSED)
{
	char name[32];

	if (access == FAKE_WRITES) {
		(void)snprintf(name, sizeof name, "/app/beat%05u",
			       writes++ % CROWD);
		put(w, name, "renewed");
	}
	return KV_OK;
}

static void slow_heartbeats_step_aside_together(void **state KV_UNUSED)
{
	char name[32];

	begin_mirror(APP);
	put_many(west, "/app/beat", CROWD);
	west->screen = renew_next;
	fake_begin(east);
	for (unsigned i = 0; i < CROWD; i++) {
		(void)snprintf(name, sizeof name, "/app/beat%05u", i);
		fake_put(east, slice_str(name), slice_str("east"), FAKE_OWNER);
	}
	fake_end(east);
	AWAIT(writes > 0);
	put(east, "/app/b", "2");
	AWAIT(has(west, "/app/b", "2"));
	assert_in_range(writes, 1, 8);
	west->screen = NULL;
	pass_time(10 * SECONDS);
	run(host_a, "status app --json", 0, "\"quarantine\":0");
	assert_int_equal(count_keys(west, "/app/beat", "east"), CROWD);
}

static void a_new_leader_goes_on_trying(void **state KV_UNUSED)
{
	contest(HA APP, "2");
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	kill_agent(host_a);
	put(east, "/app/b", "2");
	AWAIT(has(west, "/app/b", "2"));
	run(host_b, "status app --list quarantine", 0, CONTESTED);
	fake_contest_end(west);
	pass_time(5 * SECONDS);
	assert_true(has(west, "/app/a", "2"));
}

static void a_pair_keeps_the_preferred_value(void **state KV_UNUSED)
{
	contest(PAIR, "2");
	kill_agent(host_a);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	assert_true(has(east, "/app/a", "2"));
	fake_contest_end(west);
	pass_time(5 * SECONDS);
	assert_true(has(east, "/app/a", "2") && has(west, "/app/a", "2"));
}

static void or_saves_it_if_the_preference_changes(void **state KV_UNUSED)
{
	contest(PAIR, "never copied");
	reload(host_a, APP "- {name: back, source: 'fake://west:1/app', "
			   "target: 'fake://east:1/app', prefer: source}\n");
	AWAIT(!has(east, "/app/a", "never copied"));
	assert_int_equal(count_keys(disk, "", "never copied"), 1);
}

/* The route back has passed over the client's last put. */
static void an_undone_change_lets_the_client_win(void **state KV_UNUSED)
{
	contest(PAIR, "2");
	run(host_a, "ctl pause app", 0, "");
	fake_contest_end(west);
	put(west, "/app/a", "last");
	put(east, "/app/a", "1");
	pass_time(5 * SECONDS);
	fake_compact(east, east->index);
	run(host_a, "ctl resume app", 0, "");
	run(host_a, "ctl reconcile app", 0, "");
	AWAIT(has(east, "/app/a", "last"));
}

static void a_paused_delete_stops_nothing(void **state KV_UNUSED)
{
	contest(PAIR, NULL);
	run(host_a, "ctl pause app", 0, "");
	pass_time(5 * SECONDS);
	put(west, "/app/b", "2");
	AWAIT(has(east, "/app/b", "2"));
	fake_contest_end(west);
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/a", NULL));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(wait_tries_the_key_first),
	    STORY(so_does_a_cutover),
	    STORY(also_after_the_freeze),
	    STORY(slow_heartbeats_step_aside_together),
	    STORY(a_new_leader_goes_on_trying),
	    STORY(a_pair_keeps_the_preferred_value),
	    STORY(or_saves_it_if_the_preference_changes),
	    STORY(an_undone_change_lets_the_client_win),
	    STORY(a_paused_delete_stops_nothing),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
