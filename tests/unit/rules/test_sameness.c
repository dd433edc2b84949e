/* test_sameness.c: which store is at a new address. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/identity/sameness.h"

static const struct {
	const char *what;
	struct sameness_evidence evidence;
	enum sameness expected;
} rows[] = {
    {"a key matches", {.asked = 9, .matches = 1}, SAMENESS_SAME},
    {"no key matches", {.asked = 9}, SAMENESS_NEW},
    {"the ledger is empty", {.asked = 0}, SAMENESS_SAME},
    {"a unique identity",
     {.identity_is_unique = true, .asked = 9},
     SAMENESS_SAME},
    {"another identity",
     {.identity = HISTORY_REPLACED, .asked = 9, .matches = 9},
     SAMENESS_NEW},
    {"no identity any more",
     {.identity = HISTORY_DOUBTED, .asked = 9, .matches = 9},
     SAMENESS_NEW},
    {"the index went back",
     {.went_back = true, .asked = 9, .matches = 9},
     SAMENESS_NEW},
    {"a key went back",
     {.asked = 9, .matches = 8, .contradictions = 1},
     SAMENESS_NEW},
    {"a moved folder",
     {.is_folder = true, .has_left_old_path = true, .asked = 8, .matches = 4},
     SAMENESS_SAME},
    {"a folder with other files",
     {.is_folder = true, .has_left_old_path = true, .asked = 8, .matches = 3},
     SAMENESS_NEW},
    {"a copy of a folder",
     {.is_folder = true, .asked = 8, .matches = 8},
     SAMENESS_NEW},
};

static void test_table(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		if (sameness_judge(&rows[i].evidence) != rows[i].expected) {
			fail_msg("wrong verdict: %s", rows[i].what);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
