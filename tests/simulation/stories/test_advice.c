/* test_advice.c: a refusal names the command that fits the present state, and
 * that command is accepted. */
#include <stdio.h>

#include "story.h"

struct refused {
	const char *command;
	int code;
};

/* Each of the commands must name `advice`. The last one is NULL. */
static void all_name(const struct refused *commands, const char *advice)
{
	char text[128];

	(void)snprintf(text, sizeof text, "kvmirror %s", advice);
	for (; commands->command != NULL; commands++) {
		struct process *p = start(host_a, commands->command);

		ends(p, commands->code, text);
		/* No option is missing from it. */
		assert_false(strncmp(strstr(p->output, text) + strlen(text),
				     " --", strlen(" --")) == 0);
	}
}

static void follow(const struct refused *commands, const char *advice)
{
	all_name(commands, advice);
	run(host_a, advice, 0, "");
}

static void expect_advice_for_a_route_that_runs(void)
{
	static const struct refused too_early[] = {{"failover app", 1},
						   {NULL, 0}};
	static const struct refused wrong_side[] = {{"failover app --back", 1},
						    {NULL, 0}};

	all_name(wrong_side, "failover app");
	follow(too_early, "cutover app");
}

static void before_any_switch(void **state KV_UNUSED)
{
	static const struct refused commands[] = {{"failover app --rejoin", 1},
						  {"cutover app --back", 1},
						  {"cutover app --finish", 1},
						  {NULL, 0}};

	begin_mirror(APP);
	all_name(commands, "cutover app");
	expect_advice_for_a_route_that_runs();
}

static void after_a_switch_back(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	run(host_a, "cutover app --back", 0, "");
	mirrors_from(host_a, "app", east);
	run(host_a, "cutover app --back", 1, "east:1, is primary\n");
	expect_advice_for_a_route_that_runs();
}

static void cut_over(void)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
}

static void after_a_cutover(void **state KV_UNUSED)
{
	static const struct refused commands[] = {
	    {"cutover app", 1},
	    {"cutover app-back", 2},
	    {"cutover app-back --back", 2},
	    {"failover app --back", 1},
	    {"ctl pause app", 3},
	    {"ctl reconcile app", 3},
	    {NULL, 0}};

	cut_over();
	run(host_a, "ctl pause app", 3, "the reverse route app-back");
	run(host_a, "wait app", 3, "the reverse route app-back");
	follow(commands, "cutover app --back");
}

static void after_a_cutover_to_a_store_that_dies(void **state KV_UNUSED)
{
	static const struct refused repeated[] = {{"failover app", 1},
						  {NULL, 0}};
	static const struct refused commands[] = {{"failover app-back", 2},
						  {"cutover app --finish", 1},
						  {"cutover app --back", 1},
						  {NULL, 0}};

	cut_over();
	all_name(repeated, "failover app --back");
	take_down(west);
	pass_time(5 * SECONDS);
	follow(commands, "failover app --back");
}

static void when_the_reverse_route_is_named(void **state KV_UNUSED)
{
	static const struct refused forget[] = {
	    {"cutover app-back --forget", 2}, {NULL, 0}};
	static const struct refused end_rehearsal[] = {
	    {"failover app-back --forget", 2}, {NULL, 0}};
	static const struct refused finish[] = {
	    {"cutover app-back --finish", 2}, {NULL, 0}};

	cut_over();
	all_name(forget, "cutover app --forget");
	all_name(end_rehearsal, "failover app --forget");
	kill_agent(host_a);
	all_name(end_rehearsal, "failover app --forget");
	start_agent(host_a);
	follow(finish, "cutover app --finish");
}

static void after_a_failover(void **state KV_UNUSED)
{
	static const struct refused commands[] = {{"cutover app", 1},
						  {"cutover app --back", 1},
						  {"ctl resume app", 3},
						  {"wait app", 3},
						  {NULL, 0}};

	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "");
	run(host_a, "failover app --back", 1, "kvmirror status app");
	all_name(commands, "failover app --forget");
	follow(commands, "failover app --rejoin");
}

static void after_a_failover_back(void **state KV_UNUSED)
{
	static const struct refused commands[] = {{"cutover app", 1},
						  {"cutover app --back", 1},
						  {"cutover app --finish", 1},
						  {"ctl resume app", 3},
						  {NULL, 0}};

	cut_over();
	run(host_a, "failover app --back --force", 0, "");
	run(host_a, "failover app", 1, "kvmirror status app");
	follow(commands, "failover app --rejoin");
}

static void after_finish(void **state KV_UNUSED)
{
	static const struct refused commands[] = {{"cutover app", 1},
						  {"cutover app --back", 1},
						  {"failover app", 1},
						  {"failover app --back", 1},
						  {"failover app --rejoin", 1},
						  {"ctl resume app", 3},
						  {NULL, 0}};

	cut_over();
	run(host_a, "cutover app --finish", 0, "");
	follow(commands, "failover app --back --force");
}

static void while_the_route_is_busy_or_paused(void **state KV_UNUSED)
{
	static const struct refused cutover[] = {{"cutover app", 1}, {NULL, 0}};

	begin_mirror(APP);
	run(host_a, "ctl pause app", 0, "");
	follow(cutover, "ctl resume app");
	stall(west, FAKE_READS, "/app");
	run(host_a, "ctl reconcile app", 0, "");
	pass_time(5 * SECONDS);
	all_name(cutover, "wait app");
	repair(west);
	run(host_a, "wait app", 0, "");
	run(host_a, "cutover app", 0, "");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(before_any_switch),
	    STORY(after_a_switch_back),
	    STORY(after_a_cutover),
	    STORY(after_a_cutover_to_a_store_that_dies),
	    STORY(when_the_reverse_route_is_named),
	    STORY(after_a_failover),
	    STORY(after_a_failover_back),
	    STORY(after_finish),
	    STORY(while_the_route_is_busy_or_paused),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
