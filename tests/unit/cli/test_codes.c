/* test_codes.c: errors carry codes, which do not depend on their texts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/cli/errors.h"
#include "agent/context/counts.h"

static void a_path_does_not_classify_an_error(void **state KV_UNUSED)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_DENIED, "source: certificates.db");
	assert_string_equal(count_side_name(&err), "agent");
	blame_store(&err, COUNT_TARGET);
	(void)kv_wrap(&err, "route app");
	cli_advise(&err);
	assert_non_null(strstr(err.text, "check the credentials"));
	assert_string_equal(count_side_name(&err), "target");
	(void)kv_fail(&err, KV_DENIED, "another error");
	assert_int_equal(err.tags, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_path_does_not_classify_an_error),
	};

	return cmocka_run_group_tests_name("codes", tests, NULL, NULL);
}
