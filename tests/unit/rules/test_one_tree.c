/* test_one_tree.c: whether the two ends of a route are one tree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/identity/one_tree.h"

#define CONNECTED 10
#define PAIR(at, version_a, text)     \
	{.index = (at),               \
	 .version = {(version_a), 0}, \
	 .value = {(const uint8_t *)(text), 1}}

static const struct store_pair old = PAIR(10, 1, "a");
static const struct store_pair fresh = PAIR(11, 2, "b");
static const struct store_pair later = PAIR(12, 3, "c");
static const struct store_pair other_value = PAIR(11, 2, "x");
static const struct store_pair other_index = PAIR(12, 2, "b");
static const struct store_pair other_version = PAIR(11, 1, "b");
static const struct store_pair hidden = {.index = 11, .unreadable = true};

/* The readings are of the source, the target, the source and the target. */
static const struct {
	const char *what;
	struct one_tree_reading readings[ONE_TREE_READINGS];
	enum one_tree expected;
} rows[] = {
    {"a snapshot",
     {{10, &old}, {10, &old}, {10, &old}, {10, &old}},
     TREES_ALIKE},
    {"indexes that rise together",
     {{11, &old}, {12, &old}, {13, &old}, {14, &old}},
     TREES_ALIKE},
    {"a key that is gone at both",
     {{12, NULL}, {12, NULL}, {12, NULL}, {12, NULL}},
     TREES_ALIKE},
    {"a key that comes and goes",
     {{10, NULL}, {11, &fresh}, {12, NULL}, {12, NULL}},
     TREES_ALIKE},
    {"a key that changes between all readings",
     {{10, &old}, {11, &fresh}, {12, &later}, {13, NULL}},
     TREES_ALIKE},
    {"one end hides the key",
     {{11, &fresh}, {11, &hidden}, {11, &fresh}, {11, &hidden}},
     TREES_ALIKE},
    {"both ends hide it",
     {{11, &hidden}, {11, &hidden}, {11, &hidden}, {11, &hidden}},
     TREES_ALIKE},
    {"a new write at both",
     {{11, &fresh}, {11, &fresh}, {11, &fresh}, {11, &fresh}},
     TREES_ONE},
    {"a new write between two others",
     {{10, &old}, {11, &fresh}, {11, &fresh}, {12, &later}},
     TREES_ONE},
    {"the target is behind",
     {{11, &old}, {10, &old}, {11, &old}, {11, &old}},
     TREES_TWO},
    {"the target is ahead, despite an equal write",
     {{11, &fresh}, {12, &fresh}, {11, &fresh}, {12, &fresh}},
     TREES_TWO},
    {"the target lacks a change",
     {{11, &fresh}, {11, &old}, {11, &fresh}, {11, &old}},
     TREES_TWO},
    {"the target lacks a key",
     {{11, &fresh}, {11, NULL}, {11, &fresh}, {11, NULL}},
     TREES_TWO},
    {"the target lacks a delete",
     {{11, NULL}, {11, &old}, {11, NULL}, {11, &old}},
     TREES_TWO},
    {"another value with the same version",
     {{11, &fresh}, {11, &other_value}, {11, &fresh}, {11, &other_value}},
     TREES_TWO},
    {"the same value at another index",
     {{12, &fresh}, {12, &other_index}, {12, &fresh}, {12, &other_index}},
     TREES_TWO},
    {"the same value with another version",
     {{11, &fresh}, {11, &other_version}, {11, &fresh}, {11, &other_version}},
     TREES_TWO},
};

static void test_readings(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		if (one_tree_judge(rows[i].readings, ONE_TREE_READINGS,
				   CONNECTED) != rows[i].expected) {
			fail_msg("wrong verdict: %s", rows[i].what);
		}
	}
}

static void test_identities(void **state KV_UNUSED)
{
	assert_true(one_tree_identities_differ("cdf8", "19e3"));
	assert_true(one_tree_identities_differ("consul east", "consul west"));
	assert_false(one_tree_identities_differ("cdf8", "cdf8"));
	assert_false(one_tree_identities_differ("", "cdf8"));
	assert_false(one_tree_identities_differ("consul east", "consul"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_readings),
					   cmocka_unit_test(test_identities)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
