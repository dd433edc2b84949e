/* test_row_compare.c: what a stored key shows, compared with its ledger row. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/content.h"
#include "agent/rules/identity/row_compare.h"

/* The row has the source index 50, and the target's version {5, 20}. */
/* clang-format off */
static const struct {
	const char *what;
	enum row_side side;
	enum state_row_kind kind;
	struct store_pair pair;
	enum row_finding expected;
} table[] = {
    {"unchanged",       ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 50}, ROW_SAME},
    {"changed",         ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 51}, ROW_NEWER},
    {"restored",        ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 49}, ROW_OLDER},
    {"deleted since",   ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 51, .gone = true}, ROW_NEWER},
    {"deleted instead", ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 50, .gone = true}, ROW_OLDER},
    {"unreadable",      ROW_AT_SOURCE, STATE_ROW_OWNED,   {.index = 49, .unreadable = true}, ROW_UNKNOWN},
    {"held",            ROW_AT_SOURCE, STATE_ROW_STALE,   {.index = 49}, ROW_UNKNOWN},
    {"yielded",         ROW_AT_SOURCE, STATE_ROW_YIELDED, {.index = 49}, ROW_UNKNOWN},
    {"left alone",      ROW_AT_SOURCE, STATE_ROW_LEFT,    {.index = 49}, ROW_UNKNOWN},
    {"a tombstone",     ROW_AT_SOURCE, STATE_ROW_GONE,    {.index = 49}, ROW_UNKNOWN},

    {"as written",      ROW_AT_TARGET, STATE_ROW_OWNED,   {.version = {5, 20}}, ROW_SAME},
    {"rewritten",       ROW_AT_TARGET, STATE_ROW_OWNED,   {.version = {6, 20}}, ROW_NEWER},
    {"an older write",  ROW_AT_TARGET, STATE_ROW_OWNED,   {.version = {4, 20}}, ROW_OLDER},
    {"created again",   ROW_AT_TARGET, STATE_ROW_OWNED,   {.version = {1, 21}}, ROW_NEWER},
    {"an older czxid",  ROW_AT_TARGET, STATE_ROW_OWNED,   {.version = {9, 19}}, ROW_OLDER},
    {"a held copy",     ROW_AT_TARGET, STATE_ROW_STALE,   {.version = {4, 20}}, ROW_OLDER},
    {"not our copy",    ROW_AT_TARGET, STATE_ROW_YIELDED, {.version = {4, 20}}, ROW_UNKNOWN},
    {"a hidden copy",   ROW_AT_TARGET, STATE_ROW_OWNED,   {.unreadable = true}, ROW_UNKNOWN},

    {"the same file",   ROW_AT_FOLDER, STATE_ROW_OWNED,   {.version = {5, 20}}, ROW_SAME},
    {"a backdated file", ROW_AT_FOLDER, STATE_ROW_OWNED,  {.version = {4, 20}}, ROW_NEWER},
};
/* clang-format on */

static struct state_row row_of(enum state_row_kind kind)
{
	return (struct state_row){.kind = kind,
				  .source_index = 50,
				  .version_a = 5,
				  .version_b = 20,
				  .hash = kv_hash(slice_str("copied"))};
}

static void test_table(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		struct state_row row = row_of(table[i].kind);

		if (row_compare(table[i].side, &row, &table[i].pair) !=
		    table[i].expected) {
			fail_msg("wrong finding: %s", table[i].what);
		}
	}
}

static void only_a_witness_can_be_missing(void **state KV_UNUSED)
{
	struct state_row row = row_of(STATE_ROW_OWNED);

	assert_int_equal(row_compare(ROW_AT_SOURCE, &row, NULL), ROW_MISSING);
	row.source_index = 0;
	assert_int_equal(row_compare(ROW_AT_SOURCE, &row, NULL), ROW_UNKNOWN);
	assert_int_equal(row_compare(ROW_AT_TARGET, &row, NULL), ROW_MISSING);
}

static void only_another_value_shows_a_reused_index(void **state KV_UNUSED)
{
	struct state_row row = row_of(STATE_ROW_OWNED);
	struct store_pair target = {.value = slice_str("copied")};
	struct store_pair source = {.index = 50,
				    .value = target.value,
				    .attrs = slice_str("a new ACL"),
				    .leased = true};

	assert_false(row_index_is_reused(&row, &source, &target));
	source.value = slice_str("other");
	assert_true(row_index_is_reused(&row, &source, &target));
	source.index++;
	assert_false(row_index_is_reused(&row, &source, &target));
	source.index--;
	target.value = slice_str("a client's");
	assert_false(row_index_is_reused(&row, &source, &target));
}

static void the_setting_leases_changes_no_content(void **state KV_UNUSED)
{
	struct state_row row = row_of(STATE_ROW_OWNED);
	struct store_pair pair = {.value = slice_str("copied"), .leased = true};

	assert_true(row_has_content(&row, &pair));
	row.hash = content_hash(content_of_pair(&pair));
	row.leased = true;
	pair.leased = false;
	assert_true(row_has_content(&row, &pair));
}

static void a_watch_reports_no_directory(void **state KV_UNUSED)
{
	struct store_pair pair = {.key = slice_str("/a"), .index = 50};

	assert_true(change_is_covered(&pair, 50));
	assert_false(change_is_covered(&pair, 49));
	pair.directory = true;
	assert_false(change_is_covered(&pair, 50));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_table),
	    cmocka_unit_test(only_a_witness_can_be_missing),
	    cmocka_unit_test(only_another_value_shows_a_reused_index),
	    cmocka_unit_test(the_setting_leases_changes_no_content),
	    cmocka_unit_test(a_watch_reports_no_directory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
