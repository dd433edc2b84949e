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
		parent_set_add(&set, &reports[i]);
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

static void a_burst_loses_no_parent(void **state KV_UNUSED)
{
	struct parent_set set = {0};
	char name[16];

	for (unsigned i = 1; i <= 100000; i++) {
		(void)snprintf(name, sizeof name, "/%u", i);
		parent_set_add(&set, &(struct store_parent){
					 .key = slice_str(name), .counter = i});
	}
	assert_int_equal(set.list.n, 100000);
	assert_int_equal(parent_set_find(&set, slice_str("/99999"))->counter,
			 99999);
	assert_null(parent_set_find(&set, slice_str("/0")));
	parent_set_clear(&set);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_parent_keeps_the_most_that_is_known),
	    cmocka_unit_test(a_burst_loses_no_parent)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
