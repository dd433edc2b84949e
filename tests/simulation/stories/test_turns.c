/* test_turns.c: the verifies, previews and rejoins of many routes take turns.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "story.h"

#define AT_ONCE 4
#define FOUR(settings)                                          \
	"routes:\n" ROUTE("r0", settings) ROUTE("r1", settings) \
	    ROUTE("r2", settings) ROUTE("r3", settings)
/* Gives the routes r0 to r3 these settings, and `app` its own. */
#define FIVE(settings, app) FOUR(settings) ROUTE("app", app)
#define SLOW ", verify: {rate: 1}"
#define WAITS "verify: waiting for its turn"
#define APP_IS_EQUAL "app: compared 3 keys; no differences.\n"

static bool prints(const char *command, const char *text)
{
	struct process *p = start(host_a, command);

	AWAIT(process_has_ended(p));
	return strstr(p->output, text) != NULL;
}

static bool is_verified(const char *route)
{
	char command[32];

	(void)snprintf(command, sizeof command, "status %s --json", route);
	return prints(command, "\"running\":null");
}

/* Starts "BEFORE rN AFTER" for r0 to r3. */
static void start_four(const char *before, const char *after,
		       struct process *p[AT_ONCE])
{
	for (unsigned i = 0; i < AT_ONCE; i++) {
		p[i] = site_spawn(host_a, "%s r%u %s", before, i, after);
	}
}

static void run_four(const char *before, const char *after)
{
	struct process *p[AT_ONCE];

	start_four(before, after, p);
	for (unsigned i = 0; i < AT_ONCE; i++) {
		ends(p[i], 0, "");
	}
}

static void fill(unsigned keys)
{
	put_many(east, "/r0/k", keys);
	put_many(east, "/r1/k", keys);
	put_many(east, "/r2/k", keys);
	put_many(east, "/r3/k", keys);
}

static void begin_five(const char *conf, unsigned keys)
{
	fill(keys);
	begin_mirror(conf);
	pass_time(2 * SECONDS);
}

static void change_to(const char *conf)
{
	reload(host_a, conf);
	pass_time(SECONDS);
}

static void stop_agent(void)
{
	process_signal(agent_on(host_a), SIGTERM);
	ends(agent_on(host_a), 0, "");
}

/* ---- verify ---- */

static void ask_five(void)
{
	run_four("ctl verify", "");
	run(host_a, "ctl verify app", 0, "");
	pass_time(SECONDS);
	run(host_a, "status app", 0, WAITS);
}

static void begin_with_app_waiting(void)
{
	begin_five(FIVE(SLOW, ""), 60);
	ask_five();
}

static void slow_verifies_make_way_and_continue(void **state KV_UNUSED)
{
	begin_five(FIVE(SLOW, ""), 60);
	put(west, "/r0/k00010", "theirs");
	put(west, "/r0/k00050", "theirs");
	ask_five();
	pass_time(30 * SECONDS);
	assert_true(is_verified("app"));
	assert_false(is_verified("r0"));
	pass_time(35 * SECONDS);
	assert_true(is_verified("r0"));
	assert_true(
	    prints("status r0 --json",
		   "\"keys\":60,\"missing\":0,\"extra\":0,\"changed\":2"));
}

static void an_interrupted_round_drops_old_findings(void **state KV_UNUSED)
{
	begin_five(FIVE(SLOW, ""), 60);
	put(west, "/r0/k00027", "theirs");
	run(host_a, "ctl verify r0 --wait", 1, "changed /k00027");
	put(east, "/r0/k00027", "2");
	ask_five();
	pass_time(65 * SECONDS);
	assert_true(prints("status r0 --json", "\"changed\":0"));
}

static void verifies_without_answers_make_way(void **state KV_UNUSED)
{
	begin_five(FIVE("", ""), 3);
	stall(west, FAKE_READS, "/r");
	ask_five();
	pass_time(30 * SECONDS);
	assert_true(is_verified("app"));
}

static void a_paused_route_makes_way(void **state KV_UNUSED)
{
	begin_with_app_waiting();
	run(host_a, "ctl pause r0", 0, "");
	pass_time(SECONDS);
	assert_true(is_verified("app"));
}

static void a_turn_that_cannot_be_used_is_passed_on(void **state KV_UNUSED)
{
	begin_with_app_waiting();
	run(host_a, "ctl pause app", 0, "");
	assert_false(prints("status app", WAITS));
	run(host_a, "ctl pause r0", 0, "");
	pass_time(SECONDS);
	run(host_a, "ctl resume r0", 0, "");
	pass_time(2 * SECONDS);
	run(host_a, "status r0", 0, "verify: running");
}

static void regular_rounds_delay_no_command(void **state KV_UNUSED)
{
	uint64_t began_ms;

	begin_five(FIVE(SLOW, ""), 60);
	pass_time(55 * SECONDS);
	assert_false(is_verified("r3"));
	began_ms = story_now();
	put(west, "/app/a", "theirs");
	run(host_a, "ctl reconcile app", 0, "");
	AWAIT(has(west, "/app/a", "1"));
	run(host_a, "ctl verify app --wait", 0, APP_IS_EQUAL);
	run(host_a, "cutover app --quiet 1s", 0, "");
	assert_in_range(story_now() - began_ms, 0, 15 * SECONDS);
}

static void the_wait_for_a_turn_is_no_timeout(void **state KV_UNUSED)
{
	struct process *p;

	begin_five(FIVE(", verify: {rate: 1}", ""), 60);
	run_four("ctl verify", "");
	p = start(host_a, "ctl verify app --wait --timeout 3s");
	pass_time(10 * SECONDS);
	run(host_a, "status app", 0, WAITS);
	ends(p, 0, APP_IS_EQUAL);
}

static void a_waiting_verify_is_canceled(void **state KV_UNUSED)
{
	begin_with_app_waiting();
	run(host_a, "ctl cancel app", 0, "");
	pass_time(35 * SECONDS);
	assert_false(prints("status app", "verify:"));
}

static void a_waiting_verify_ends_with_its_route(void **state KV_UNUSED)
{
	begin_with_app_waiting();
	change_to(FOUR(SLOW));
	change_to(FIVE(SLOW, ""));
	run(host_a, "status app", 0, WAITS);
	stop_agent();
}

static void a_waiting_verify_follows_the_lead(void **state KV_UNUSED)
{
	begin_five(HA FIVE(SLOW, ""), 60);
	ask_five();
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
	run(host_b, "ctl verify app --wait", 0, APP_IS_EQUAL);
	stop_agent();
}

/* ---- switches ---- */

static void a_group_is_larger_than_the_limit(void **state KV_UNUSED)
{
	begin_five(FIVE("", ""), 3);
	run(host_a, "cutover r0 r1 r2 r3 app", 0, "");
	mirrors_from(host_a, "app", west);
}

/* Four commands take all turns and get no answer, so the one for `app` waits.
 */
static struct process *start_fifth(const char *command, const char *options)
{
	struct process *four[AT_ONCE], *p;

	stall(east, FAKE_READS, "/r");
	start_four(command, options, four);
	pass_time(SECONDS);
	p = site_spawn(host_a, "%s app %s", command, options);
	pass_time(3 * SECONDS);
	assert_false(process_has_ended(p));
	return p;
}

static void previews_take_turns(void **state KV_UNUSED)
{
	struct process *p;

	begin_five(FIVE("", ""), 3);
	p = start_fifth("cutover", "--dry-run");
	repair(east);
	ends(p, 0, "");
}

static void a_waiting_preview_ends_with_the_agent(void **state KV_UNUSED)
{
	begin_five(FIVE("", ""), 3);
	(void)start_fifth("cutover", "--dry-run");
	stop_agent();
}

static struct process *start_fifth_rejoin(void)
{
	begin_five(FIVE("", ""), 3);
	run(host_a, "failover r0 r1 r2 r3 app --force", 0, "");
	return start_fifth("failover", "--rejoin");
}

static void rejoins_take_turns(void **state KV_UNUSED)
{
	struct process *p = start_fifth_rejoin();

	repair(east);
	ends(p, 0, "");
	mirrors_from(host_a, "app", west);
}

static void a_waiting_rejoin_loses_its_route(void **state KV_UNUSED)
{
	struct process *p = start_fifth_rejoin();

	change_to(FOUR(""));
	repair(east);
	pass_time(60 * SECONDS);
	assert_true(process_has_ended(p));
	assert_int_not_equal(p->code, 0);
	stop_agent();
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(slow_verifies_make_way_and_continue),
	    STORY(an_interrupted_round_drops_old_findings),
	    STORY(verifies_without_answers_make_way),
	    STORY(a_paused_route_makes_way),
	    STORY(a_turn_that_cannot_be_used_is_passed_on),
	    STORY(regular_rounds_delay_no_command),
	    STORY(the_wait_for_a_turn_is_no_timeout),
	    STORY(a_waiting_verify_is_canceled),
	    STORY(a_waiting_verify_ends_with_its_route),
	    STORY(a_waiting_verify_follows_the_lead),
	    STORY(a_group_is_larger_than_the_limit),
	    STORY(previews_take_turns),
	    STORY(a_waiting_preview_ends_with_the_agent),
	    STORY(rejoins_take_turns),
	    STORY(a_waiting_rejoin_loses_its_route),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
