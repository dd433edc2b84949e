/* test_parent_set.c: counters are merged by key, within a bounded size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#include "agent/context/keys/parent_set.h"

static void a_parent_keeps_the_most_that_is_known(void **state KV_UNUSED)
{
	const struct slice key = slice_str("/q"), acl = slice_str("an ACL");
	const struct store_parent reports[] = {
	    {.key = key, .counter = 9, .index = 1, .hides_acl = true},
	    {.key = key,
	     .counter = 2,
	     .index = 3,
	     .is_directory = true,
	     .hides_acl = true},
	    {.key = key,
	     .counter = 5,
	     .index = 2,
	     .is_needed = true,
	     .attrs = acl}};
	struct parent_set set = {0};
	struct store_parents list;

	for (size_t i = 0; i < KV_COUNT(reports); i++) {
		assert_true(parent_set_add(&set, &reports[i]));
	}
	list = parent_set_take(&set);
	assert_int_equal(set.list.n, 0);
	assert_int_equal(list.n, 1);
	assert_int_equal(list.items->counter, 9);
	assert_int_equal(list.items->index, 3);
	assert_true(list.items->is_directory && list.items->is_needed);
	assert_false(list.items->hides_acl);
	assert_true(slice_eq(list.items->attrs, acl));
	store_parents_free(&list);
}

/* Adds 100,000 parents with names of that length, and returns how many fit. */
static size_t fill(int length)
{
	struct parent_set set = {0};
	struct store_parent parent = {.counter = 1};
	char name[1024];
	size_t n = 0;

	for (unsigned i = 0; i < 100000; i++) {
		(void)snprintf(name, sizeof name, "/%0*u", length - 1, i);
		parent.key = slice_str(name);
		n += parent_set_add(&set, &parent) ? 1 : 0;
	}
	assert_int_equal(set.list.n, n);

	/* A parent that it has can still be raised. */
	parent = set.list.items[0];
	parent.counter = 2;
	assert_true(parent_set_add(&set, &parent));
	assert_int_equal(set.list.items[0].counter, 2);
	parent_set_clear(&set);
	return n;
}

static void a_burst_does_not_grow_it_without_bound(void **state KV_UNUSED)
{
	assert_int_equal(fill(16), PARENT_SET_MAX);
	assert_int_equal(fill(512), PARENT_SET_BYTES / 512);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_parent_keeps_the_most_that_is_known),
	    cmocka_unit_test(a_burst_does_not_grow_it_without_bound)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
