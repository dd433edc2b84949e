/* test_state_rows.c: the special kinds of ledger rows. The file and the journal
 * keep them, and a change of a row keeps its kind right. */
#include "state/ledger/leased.h"
#include "state/record/record_code.h"
#include "tests/unit/state/test_state_world.h"

#define KEY(letter) {(const uint8_t *)"/" letter, 2}

enum { CLAIM, OVERRIDDEN, REVIVED, STALE, YIELDED, LEASED, ROWS };

static const struct state_row rows[ROWS] = {
    {.key = KEY("c"), .kind = STATE_ROW_CLAIM, .leased = true},
    {.key = KEY("o"), .kind = STATE_ROW_OVERRIDDEN, .source_index = 7},
    {.key = KEY("r"), .kind = STATE_ROW_REVIVED, .revived_index = 9},
    {.key = KEY("s"), .kind = STATE_ROW_STALE, .version_a = 3},
    {.key = KEY("y"), .kind = STATE_ROW_YIELDED, .source_index = 7},
    {.key = KEY("z"),
     .kind = STATE_ROW_CLAIM,
     .leased = true,
     .lease = {5, 60}}};

static void expect_rows(const struct state_row *got, size_t n)
{
	assert_int_equal(n, ROWS);
	for (size_t i = 0; i < n; i++) {
		assert_true(world_row_eq(&got[i], &rows[i]));
		assert_int_equal(got[i].leased, rows[i].leased);
		assert_true(key_lease_eq(got[i].lease, rows[i].lease));
	}
}

static void the_file_keeps_its_format(void **state KV_UNUSED)
{
	static const char query[] =
	    "SELECT printf('%d %d %d %d %d', kind, source_index, version_a,"
	    " revived_index, sum) FROM ledger ORDER BY key";
	static const char *const stored[ROWS] = {
	    "7 0 0 0 245582104",  "6 7 0 0 2471339007", "8 0 0 9 4288187318",
	    "4 0 3 0 3574351184", "3 7 0 0 1241729000", "7 0 0 0 3888266000",
	};
	struct state_row *got;
	struct world w;
	sqlite3_stmt *q;
	sqlite3 *db;
	size_t n;

	world_begin(&w);
	world_put(&w, rows, ROWS);
	world_close(&w);
	assert_int_equal(sqlite3_open(w.path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_prepare_v2(db, query, -1, &q, NULL),
			 SQLITE_OK);
	for (size_t i = 0; i < ROWS; i++) {
		assert_int_equal(sqlite3_step(q), SQLITE_ROW);
		assert_string_equal((const char *)sqlite3_column_text(q, 0),
				    stored[i]);
	}
	assert_int_equal(sqlite3_finalize(q), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);

	world_open(&w);
	OK(&w, state_ledger_page(w.st, w.route, slice_str(""), ROWS + 1,
				 &w.arena, &got, &n, &w.err));
	expect_rows(got, n);
	world_tear_down(&w);
}

static void the_journal_keeps_its_format(void **state KV_UNUSED)
{
	/* Each row: key, kind, index, both parts of the version, hash, whether
	 * it is leased (if so, with the ID and TTL), the index of a revived
	 * key, and whether an ACL's record follows. */
	/* clang-format off */
	static const char stored[] =
	    "\1\6" /* a commit with six rows */
	    "\0\2/c" "\7" "\0" "\0"   "\0"   "\0" "\1\0\0" "\0"
	    "\1\1o"  "\6" "\7" "\0"   "\0"   "\0" "\0" "\0"
	    "\1\1r"  "\10" "\0" "\0"  "\0"   "\0" "\0" "\11" "\0"
	    "\1\1s"  "\4" "\0" "\3"   "\0"   "\0" "\0" "\0"
	    "\1\1y"  "\3" "\7" "\0"   "\0"   "\0" "\0" "\0"
	    "\1\1z"  "\7" "\0" "\0"   "\0"   "\0" "\1\5\74" "\0"
	    "\0\0\0\0\0\0\0\0\0\0\0\0\0"; /* and nothing else */
	/* clang-format on */
	struct record_entry entry = {.kind = RECORD_COMMIT,
				     .commit = {.rows = rows, .n_rows = ROWS}};
	struct arena arena = {0};
	struct coder writer = {0};
	struct coder reader = {
	    .arena = &arena,
	    .in = {.p = (const uint8_t *)stored, .n = sizeof stored - 1}};

	code_entry(&writer, &entry);
	assert_int_equal(writer.out.n, sizeof stored - 1);
	assert_memory_equal(writer.out.p, stored, writer.out.n);
	kv_free(writer.out.p);

	memset(&entry, 0, sizeof entry);
	code_entry(&reader, &entry);
	assert_false(reader.in.bad);
	expect_rows(entry.commit.rows, entry.commit.n_rows);
	arena_free(&arena);
}

static void special_rows_count_as_their_base_kind(void **state KV_UNUSED)
{
	struct state_list_counts counts;
	struct state_row *got;
	struct world w;
	size_t n;

	world_begin(&w);
	world_put(&w, rows, ROWS);
	OK(&w, state_count_lists(w.st, w.route, &counts, &w.err));
	assert_int_equal(counts.keys, ROWS);
	assert_int_equal(counts.yielded, 2);
	assert_int_equal(counts.overridden, 1);
	OK(&w, state_leased_page(w.st, w.route, slice_str(""), ROWS, &w.arena,
				 &got, &n, &w.err));
	assert_int_equal(n, 2);
	assert_int_equal(got[0].kind, STATE_ROW_CLAIM);
	world_tear_down(&w);
}

static void only_a_row_without_numbers_stays_a_claim(void **state KV_UNUSED)
{
	struct state_row row = rows[STALE];

	state_row_forget_version(&row);
	state_row_set_index(&row, 0);
	assert_int_equal(row.kind, STATE_ROW_STALE);

	row = rows[CLAIM];
	state_row_forget_version(&row);
	assert_int_equal(row.kind, STATE_ROW_CLAIM);
	state_row_set_index(&row, 4);
	assert_int_equal(row.kind, STATE_ROW_STALE);

	row = rows[CLAIM];
	state_row_set_version(&row, 1, 2);
	assert_int_equal(row.kind, STATE_ROW_STALE);
}

static void a_special_kind_outlasts_a_new_index(void **state KV_UNUSED)
{
	struct state_row row = rows[OVERRIDDEN];

	state_row_set_base_kind(&row, STATE_ROW_YIELDED);
	state_row_set_index(&row, 0);
	assert_int_equal(row.kind, STATE_ROW_OVERRIDDEN);

	row = rows[REVIVED];
	state_row_set_base_kind(&row, STATE_ROW_STALE);
	state_row_set_index(&row, 4);
	assert_int_equal(row.kind, STATE_ROW_REVIVED);
	state_row_forget_version(&row);
	assert_int_equal(row.kind, STATE_ROW_STALE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_file_keeps_its_format),
	    cmocka_unit_test(the_journal_keeps_its_format),
	    cmocka_unit_test(special_rows_count_as_their_base_kind),
	    cmocka_unit_test(only_a_row_without_numbers_stays_a_claim),
	    cmocka_unit_test(a_special_kind_outlasts_a_new_index),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
