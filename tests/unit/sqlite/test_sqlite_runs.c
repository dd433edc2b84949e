/* test_sqlite_runs.c: a write into a gap may insert many keys with one
 * statement. Each test makes the same write with and without that hint, in two
 * files, and nobody may see a difference. */
#include "store/internal/backup.h"
#include "tests/unit/sqlite/test_sqlite_world.h"

#define KEYS 100 /* three runs, and four single keys */

struct story {
	const char *options;
	unsigned flags;
	const char *sql; /* another program runs it while the store is open */
	void (*change)(struct store_op *ops);
	int status;
	int runs;
};

struct outcome {
	int status;
	int runs;
	struct store_op ops[KEYS];
	char rows[16 * 1024];
};

static int runs_seen;

static int on_statement(unsigned event, void *ctx, void *statement, void *text)
{
	(void)event;
	(void)ctx;
	(void)statement;
	runs_seen += strstr(text, "(?, ?), (?, ?)") != NULL;
	return 0;
}

static int on_connection(sqlite3 *h)
{
	return sqlite3_trace_v2(h, SQLITE_TRACE_STMT, on_statement, NULL);
}

static int append_row(void *ctx, int n, char **values, char **names)
{
	struct outcome *o = ctx;

	(void)names;
	for (int i = 0; i < n; i++) {
		size_t used = strlen(o->rows);
		size_t room = sizeof o->rows - used;

		assert_true((size_t)snprintf(o->rows + used, room, "%s ",
					     values[i]) < room);
	}
	return 0;
}

static void play(const struct story *story, bool in_gap, struct outcome *o)
{
	static char keys[KEYS][16];
	struct store_write req = {
	    .ops = o->ops, .n_ops = KEYS, .in_gap = in_gap};
	struct world w;
	sqlite3 *h;

	memset(o, 0, sizeof *o);
	for (int i = 0; i < KEYS; i++) {
		(void)snprintf(keys[i], sizeof keys[i], "/k%02d", i);
		o->ops[i] = op_put(keys[i], keys[i] + 2);
		o->ops[i].guard = STORE_GUARD_ABSENT;
	}
	if (story->change != NULL) {
		story->change(o->ops);
	}
	world_set_up(&w);
	assert_int_equal(
	    world_try_open(&w, story->options != NULL ? story->options : "",
			   STORE_CREATE | story->flags),
	    KV_OK);
	(void)world_put(&w, "/first", "1");
	h = plain_open(w.path);
	plain_exec(h, "CREATE TABLE audit(entry)");
	plain_exec(h, story->sql != NULL ? story->sql : "");

	runs_seen = 0;
	o->status = world_write(&w, &req);
	o->runs = runs_seen;
	assert_int_equal(
	    sqlite3_exec(h,
			 "SELECT quote(key), quote(value) FROM kv;"
			 "SELECT revision, hex(key), gone FROM kv_log;"
			 "SELECT seq FROM sqlite_sequence;"
			 "SELECT entry FROM audit",
			 append_row, o, NULL),
	    SQLITE_OK);
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

static void expect_no_difference(struct story story)
{
	static struct outcome single, hinted;

	play(&story, false, &single);
	play(&story, true, &hinted);
	assert_int_equal(single.status, story.status);
	assert_int_equal(hinted.status, story.status);
	assert_int_equal(single.runs, 0);
	assert_int_equal(hinted.runs, story.runs);
	assert_string_equal(hinted.rows, single.rows);
	for (size_t i = 0; i < KEYS; i++) {
		assert_int_equal(hinted.ops[i].status, single.ops[i].status);
		assert_int_equal(hinted.ops[i].index, single.ops[i].index);
		assert_int_equal(hinted.ops[i].version.a,
				 single.ops[i].version.a);
	}
}

static void new_keys_are_inserted_in_runs(void **state)
{
	(void)state;
	expect_no_difference((struct story){.runs = 3});
	expect_no_difference(
	    (struct story){.options = "?prefix=/p", .runs = 3});
	expect_no_difference((struct story){
	    .sql = "INSERT INTO kv VALUES('/k05', ''), ('/k00', '');"
		   "DELETE FROM kv; DELETE FROM sqlite_sequence",
	    .runs = 3});
	expect_no_difference((struct story){
	    .sql = "ALTER TABLE kv ADD COLUMN owner DEFAULT 'me'", .runs = 3});
}

static void a_racing_writer_fails_only_its_own_key(void **state)
{
	static const char *const races[] = {
	    "INSERT INTO kv VALUES('/k32', 'theirs')",
	    "INSERT INTO kv VALUES('/k40', 'theirs')",
	    "INSERT INTO kv VALUES('/k63', 'theirs')",
	    "INSERT INTO kv VALUES(CAST('/k40' AS BLOB), 'theirs')"};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(races); i++) {
		expect_no_difference((struct story){
		    .sql = races[i], .status = KV_KEY_EXISTS, .runs = 1});
	}
	expect_no_difference((struct story){
	    .sql = "INSERT INTO kv VALUES('/k40-x', 'theirs')", .runs = 2});
}

#define TRIGGER(when, body) "CREATE TRIGGER mine " when " BEGIN " body "; END"

static void triggers_of_a_user_get_single_inserts(void **state)
{
	(void)state;
	expect_no_difference((struct story){
	    .sql = TRIGGER("AFTER INSERT ON kv",
			   "INSERT INTO audit SELECT count(*) FROM kv")});
	expect_no_difference((struct story){
	    .sql = TRIGGER("BEFORE INSERT ON kv WHEN NEW.key = '/k07'",
			   "SELECT RAISE(IGNORE)"),
	    .status = KV_DENIED});
	expect_no_difference((struct story){
	    .sql = TRIGGER("AFTER INSERT ON kv WHEN NEW.key = '/k07'",
			   "UPDATE kv SET value = 'x' WHERE key = '/first'")});
	expect_no_difference((struct story){
	    .sql = TRIGGER("AFTER INSERT ON kv WHEN NEW.key = '/k07'",
			   "INSERT INTO kv VALUES('/k09', 'theirs')"),
	    .status = KV_KEY_EXISTS});
}

static void a_history_gets_single_inserts(void **state)
{
	(void)state;
	expect_no_difference((struct story){.options = "?history=1h"});
}

static void add_flags(struct store_op *ops)
{
	static const uint64_t flags = 7;

	ops[40].attrs = slice_of(&flags, sizeof flags);
}

static void runs_end_at_the_first_attribute(void **state)
{
	(void)state;
	expect_no_difference(
	    (struct story){.flags = STORE_ATTRS | STORE_KEEPS_FLAGS,
			   .change = add_flags,
			   .runs = 1});
}

static void use_binary_data(struct store_op *ops)
{
	ops[5].key = slice_of("/k05\xff", 5);
	ops[6].value = slice_of("a\0b", 3);
	ops[7].value = slice_of(NULL, 0);
}

static void break_the_order(struct store_op *ops)
{
	ops[5].key = slice_str("/first");
}

static void drop_a_guard(struct store_op *ops)
{
	ops[5].guard = STORE_GUARD_NONE;
}

static void delete_a_key(struct store_op *ops)
{
	ops[5] = op_delete("/k05");
}

static void only_ascending_creates_form_a_run(void **state)
{
	(void)state;
	expect_no_difference(
	    (struct story){.change = use_binary_data, .runs = 3});
	expect_no_difference(
	    (struct story){.change = break_the_order, .status = KV_KEY_EXISTS});
	expect_no_difference((struct story){.change = drop_a_guard, .runs = 2});
	expect_no_difference((struct story){.change = delete_a_key, .runs = 2});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(new_keys_are_inserted_in_runs),
	    cmocka_unit_test(a_racing_writer_fails_only_its_own_key),
	    cmocka_unit_test(triggers_of_a_user_get_single_inserts),
	    cmocka_unit_test(a_history_gets_single_inserts),
	    cmocka_unit_test(runs_end_at_the_first_attribute),
	    cmocka_unit_test(only_ascending_creates_form_a_run),
	};

	(void)sqlite3_auto_extension((void (*)(void))on_connection);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
