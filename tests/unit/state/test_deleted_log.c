/* test_deleted_log.c: the log of deleted values keeps to its limits, and knows
 * what it lacks. */
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "state/deleted_log/deleted_log.h"
#include "tests/unit/state/test_state_world.h"

#define MIB (UINT64_C(1) << 20)
#define SECOND UINT64_C(1000)
#define KEEP_MS (1000 * SECOND)
#define TOGETHER 50

static struct world w;
static struct deleted_log *the_log;
static struct state_logged last;
static uint64_t disk_bytes;

static uint64_t size_of(const char *suffix)
{
	char *path = kv_asprintf("%s%s", deleted_log_path(the_log), suffix);
	struct stat s = {};

	(void)stat(path, &s);
	kv_free(path);
	return (uint64_t)s.st_size;
}

static uint64_t used_bytes(void)
{
	return size_of("") + size_of("-wal");
}

/* The log is alone on a disk of `disk_bytes`. */
int statvfs(const char *restrict file KV_UNUSED, struct statvfs *restrict buf)
{
	*buf = (struct statvfs){.f_frsize = 1,
				.f_bavail = disk_bytes - used_bytes()};
	return 0;
}

static int begin(void **state KV_UNUSED)
{
	world_set_up(&w);
	the_log = deleted_log_new(w.path);
	last = (struct state_logged){};
	disk_bytes = 100000 * MIB;
	return 0;
}

static int end(void **state KV_UNUSED)
{
	deleted_log_free(the_log);
	world_tear_down(&w);
	return 0;
}

static int append_all(const struct deleted_value *values, size_t n,
		      uint64_t time_ms)
{
	struct deleted_append a = {.route = "app",
				   .keep_ms = KEEP_MS,
				   .before = last,
				   .now = {last.serial + 1, time_ms},
				   .values = values,
				   .n = n};

	last = a.now;
	return deleted_log_append(the_log, &a, &w.err);
}

static void append(const char *key, const char *value, uint64_t time_ms)
{
	struct deleted_value v = {.key = slice_str(key),
				  .value = slice_str(value),
				  .is_deleted = true};

	OK(&w, append_all(&v, 1, time_ms));
}

/* Appends TOGETHER values of 1,000 bytes. */
static int append_large(uint64_t time_ms)
{
	static const char bytes[1000];
	struct deleted_value values[TOGETHER];

	for (size_t i = 0; i < TOGETHER; i++) {
		values[i] = (struct deleted_value){
		    .key = slice_str("/some/large/key"),
		    .value = slice_of(bytes, sizeof bytes)};
	}
	return append_all(values, TOGETHER, time_ms);
}

static int add_value(void *ctx, const struct deleted_value *v,
		     bool is_of_reverse KV_UNUSED, struct kv_err *err KV_UNUSED)
{
	char *text = ctx;
	size_t n = strlen(text);

	(void)snprintf(text + n, 100 - n, "%.*s ", (int)v->value.n,
		       (const char *)v->value.p);
	return KV_OK;
}

static void expect_values(const char *tree, uint64_t since_ms, const char *want)
{
	struct deleted_query q = {
	    .route = "app", .tree = slice_str(tree), .since_ms = since_ms};
	char text[100] = "";

	OK(&w, deleted_log_read(the_log, &q, true, add_value, text, &w.err));
	assert_string_equal(text, want);
}

static uint64_t lacks_until(void)
{
	uint64_t ms = 0;

	OK(&w, deleted_log_lacks_until(the_log, "app", last, &ms, &w.err));
	return ms;
}

static void a_query_selects_a_tree_and_a_time(void **state KV_UNUSED)
{
	expect_values("", 0, "");
	assert_int_equal(used_bytes(), 0);
	append("/item/b", "1", 10);
	append("/item", "2", 20);
	append("/items", "3", 30);
	append("/item.x", "4", 40);
	append("/item/a", "5", 50);
	expect_values("/item", 0, "1 2 5 ");
	expect_values("/item", 20, "2 5 ");
	expect_values("", 21, "3 4 5 ");
	assert_int_equal(lacks_until(), 0);
}

static void ten_quiet_seconds_end_a_burst(void **state KV_UNUSED)
{
	struct deleted_query q = {.route = "app", .tree = slice_str("/t")};
	struct deleted_burst found[2];
	size_t n = 0;

	append("/t/old", "", 1 * SECOND);
	append("/t/a", "", 20 * SECOND);
	append("/t/b", "", 29 * SECOND);
	append("/t/a", "", 38 * SECOND);
	append("/other", "", 43 * SECOND);
	append("/t/c", "", 48 * SECOND);
	OK(&w, deleted_log_bursts(the_log, &q, found, 2, &n, &w.err));
	assert_int_equal(n, 2);
	assert_int_equal(found[0].first_ms, 48 * SECOND);
	assert_int_equal(found[1].first_ms, 20 * SECOND);
	assert_int_equal(found[1].keys, 2);
}

static void a_surge_among_steady_deletes_begins_one(void **state KV_UNUSED)
{
	struct deleted_query q = {.route = "app", .tree = slice_str("/t")};
	struct deleted_burst found[3];
	size_t n = 0;

	for (uint64_t second = 2; second <= 40; second += 2) {
		append("/t/job", "", second * SECOND);
	}
	append("/t/first", "", 41 * SECOND + 999);
	for (uint64_t i = 0; i < 10; i++) {
		append("/t/lost", "", 42 * SECOND + i);
	}
	append("/t/job", "", 44 * SECOND);
	OK(&w, deleted_log_bursts(the_log, &q, found, 3, &n, &w.err));
	assert_int_equal(n, 2);
	assert_int_equal(found[0].first_ms, 41 * SECOND + 999);
	assert_int_equal(found[1].first_ms, 2 * SECOND);
}

static bool file_has(const char *suffix, const char *text)
{
	static char bytes[MIB];
	char *path = kv_asprintf("%s%s", deleted_log_path(the_log), suffix);
	FILE *f = fopen(path, "rb");
	size_t n;

	assert_non_null(f);
	n = fread(bytes, 1, sizeof bytes, f);
	(void)fclose(f);
	kv_free(path);
	return memmem(bytes, n, text, strlen(text)) != NULL;
}

static void expired_values_leave_the_disk(void **state KV_UNUSED)
{
	append("/a", "the-secret", 1 * SECOND);
	for (uint64_t i = 0; i < 10; i++) {
		OK(&w, append_large(2 * SECOND));
	}
	append("/b", "newer", 3 * SECOND);
	OK(&w, deleted_log_prune(the_log, KEEP_MS + 2 * SECOND, &w.err));
	expect_values("", 0, "newer ");
	assert_int_equal(lacks_until(), 2 * SECOND);
	assert_false(file_has("", "the-secret") ||
		     file_has("-wal", "the-secret"));
	assert_true(used_bytes() < MIB / 8);

	OK(&w, deleted_log_set_keep(the_log, "app", SECOND, &w.err));
	OK(&w, deleted_log_prune(the_log, 4 * SECOND, &w.err));
	expect_values("", 0, "");
}

static void a_value_takes_about_its_size(void **state KV_UNUSED)
{
	for (uint64_t i = 1; i <= 100; i++) {
		OK(&w, append_large(i));
	}
	deleted_log_free(the_log);
	the_log = deleted_log_new(w.path);
	assert_true(used_bytes() / (UINT64_C(100) * TOGETHER) < 1250);
}

static void it_takes_a_quarter_of_the_disk(void **state KV_UNUSED)
{
	disk_bytes = 16 * MIB;
	append("/a", "oldest", 1);
	for (uint64_t i = 2; i <= 300; i++) {
		OK(&w, append_large(i));
		assert_true(used_bytes() <= disk_bytes / 4);
	}
	assert_true(used_bytes() > disk_bytes / 8);
	assert_in_range(lacks_until(), 200, 280);
	expect_values("/a", 0, "");
}

static void a_failed_append_is_missed(void **state KV_UNUSED)
{
	append("/a", "1", 10);
	disk_bytes = used_bytes();
	FAILS(&w, KV_NO_SPACE, append_large(20));
	assert_int_equal(lacks_until(), 20);
	disk_bytes = 1000 * MIB;
	append("/b", "2", 30);
	assert_int_equal(lacks_until(), 20);
	expect_values("", 0, "1 2 ");
}

static void an_older_checkpoint_misses_nothing(void **state KV_UNUSED)
{
	append("/a", "1", 10);
	append("/b", "2", 20);
	last = (struct state_logged){1, 10};
	append("/b", "2", 30);
	assert_int_equal(lacks_until(), 0);
}

static void a_removed_file_is_begun_again(void **state KV_UNUSED)
{
	append("/a", "1", 10);
	assert_int_equal(unlink(deleted_log_path(the_log)), 0);
	append("/b", "2", 20);
	expect_values("", 0, "2 ");
	assert_int_equal(lacks_until(), 10);
}

static void so_is_a_damaged_one(void **state KV_UNUSED)
{
	FILE *f = fopen(deleted_log_path(the_log), "w");

	assert_non_null(f);
	assert_true(fprintf(f, "%500s", "no database") > 0);
	assert_int_equal(fclose(f), 0);
	append("/b", "2", 20);
	expect_values("", 0, "2 ");
}

static void a_newer_format_is_left_alone(void **state KV_UNUSED)
{
	append("/a", "1", 10);
	deleted_log_free(the_log);
	the_log = deleted_log_new(w.path);
	world_sql(deleted_log_path(the_log), "PRAGMA user_version = 2");
	FAILS(&w, KV_BROKEN, append_large(20));
	world_sql(deleted_log_path(the_log), "PRAGMA user_version = 1");
	expect_values("", 0, "1 ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_query_selects_a_tree_and_a_time),
	    TEST(ten_quiet_seconds_end_a_burst),
	    TEST(a_surge_among_steady_deletes_begins_one),
	    TEST(expired_values_leave_the_disk),
	    TEST(a_value_takes_about_its_size),
	    TEST(it_takes_a_quarter_of_the_disk),
	    TEST(a_failed_append_is_missed),
	    TEST(an_older_checkpoint_misses_nothing),
	    TEST(a_removed_file_is_begun_again),
	    TEST(so_is_a_damaged_one),
	    TEST(a_newer_format_is_left_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
