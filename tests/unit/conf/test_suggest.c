/* test_suggest.c: the options that a suggested `diff` gets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "conf/suggest.h"
#include "store/base/base.h"

static void expect_options(struct suggest_agent agent, const char *options)
{
	suggest_set(&agent);
	assert_string_equal(suggest_config_options(), options);
}

static void diff_gets_only_files(void **state KV_UNUSED)
{
	expect_options((struct suggest_agent){.conf = "a", .state = "s"},
		       " -c a --state s");
	expect_options((struct suggest_agent){.conf = "a", .token_file = "t"},
		       " -c a");
	expect_options((struct suggest_agent){.conf = "a", .admin = "unix:u"},
		       " -c a");
	expect_options((struct suggest_agent){.state = "s"}, " -c FILE");
}

static void a_path_is_no_option(void **state KV_UNUSED)
{
	expect_options(
	    (struct suggest_agent){.conf = "a", .state = "s --token-file t"},
	    " -c a --state 's --token-file t'");
}

static void a_client_without_files_gets_the_agents(void **state KV_UNUSED)
{
	const struct suggest_agent agent = {.conf = "/a"};

	suggest_for_client((struct suggest_client){" -c b", true});
	expect_options(agent, " -c b");
	suggest_for_client((struct suggest_client){" --admin unix:u", false});
	expect_options(agent, " -c /a");
	suggest_for_client((struct suggest_client){0});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(diff_gets_only_files),
	    cmocka_unit_test(a_path_is_no_option),
	    cmocka_unit_test(a_client_without_files_gets_the_agents)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
