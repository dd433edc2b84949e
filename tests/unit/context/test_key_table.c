/* test_key_table.c: a table of keys against what was put in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#include "agent/context/key_table.h"

#define KEYS 5000

static struct slice name_of(unsigned i, char buf[16])
{
	(void)snprintf(buf, 16, "/k%u", i);
	return slice_str(buf);
}

static void test_finds_what_it_has(void **state)
{
	struct key_table t = {0};
	char buf[16];

	(void)state;
	assert_null(key_table_find(&t, slice_str("/k0")));
	for (unsigned i = 0; i < 2 * KEYS; i++) {
		uint64_t *e = key_table_add(&t, name_of(i % KEYS, buf));

		assert_non_null(e);
		*e += i;
	}
	assert_int_equal(t.n, KEYS);
	for (unsigned i = 0; i < KEYS; i++) {
		const uint64_t *e = key_table_find(&t, name_of(i, buf));

		assert_non_null(e);
		assert_int_equal(*e, 2 * i + KEYS);
	}
	assert_null(key_table_find(&t, name_of(KEYS, buf)));
	key_table_clear(&t);
	assert_null(key_table_find(&t, slice_str("/k0")));
}

static bool is_recent(const void *e, const void *since)
{
	return *(const uint64_t *)e + 10 > *(const uint64_t *)since;
}

/* Entries that nobody needs do not make it grow. */
static void test_drops_what_is_over(void **state)
{
	struct key_table t = {0};
	char buf[16];

	(void)state;
	for (uint64_t i = 1; i <= KEYS; i++) {
		uint64_t *e = key_table_add_pruning(
		    &t, name_of((unsigned)i, buf), is_recent, &i);

		assert_non_null(e);
		*e = i;
	}
	assert_true(t.cap <= 64);
	assert_non_null(key_table_find(&t, name_of(KEYS - 5, buf)));
	key_table_clear(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_finds_what_it_has),
	    cmocka_unit_test(test_drops_what_is_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
