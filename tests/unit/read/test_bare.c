/* test_bare.c: when the ledger's row can stand for a value that a scan left
 * out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/read/bare.h"

/* The source's key was read without its value, the target's key with it. The
 * source has not changed since the ledger's row was saved. */
static bool fill(struct store_pair *target, struct reconcile_in *in)
{
	static const struct store_pair source = {.index = 5};
	static struct state_row row = {
	    .kind = STATE_ROW_OWNED, .source_index = 5, .version_a = 8};
	struct merge_item item = {.source = &source,
				  .source_is_bare = true,
				  .target = target,
				  .row = &row};

	row.hash = kv_hash(slice_str("value"));
	*in = (struct reconcile_in){.source.present = true};
	return bare_fill(&item, in);
}

static void test_row_stands_for_an_unchanged_value(void **state)
{
	struct store_pair target = {.value = slice_str("value")};
	struct kv_hash hash = kv_hash(slice_str("value"));
	struct reconcile_in in;

	(void)state;
	assert_true(fill(&target, &in));
	assert_true(kv_hash_eq(&in.source.hash, &hash));
}

/* Another client has replaced our key by one on its own lease. Only the values
 * tell whether it has registered the same data or other data. */
static void test_key_of_another_client_needs_the_value(void **state)
{
	struct store_pair target = {.value = slice_str("value"),
				    .other_lease = true};
	struct reconcile_in in;

	(void)state;
	assert_false(fill(&target, &in));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_row_stands_for_an_unchanged_value),
	    cmocka_unit_test(test_key_of_another_client_needs_the_value),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
