/* test_sqlite_disk.c: the disk under the embedded store is full or broken at
 * each single write, sync or truncation of a batch:
 *
 *   - what is reported as done survives a power cut;
 *   - what is reported as not done is not there;
 *   - the next try works, and a watch gets the batch once, as a whole.
 */
#include "tests/lib/disk.h"
#include "tests/lib/no_sync.h"
#include "tests/unit/sqlite/test_sqlite_world.h"

#define BEFORE "/a=1 /b=1"
#define AFTER "/a=2 /c=3"

struct batch {
	struct store_op ops[4];
	struct store_write req;
};

/* A batch of guarded operations, by the versions that are there now. A large
 * value fills the log, so that SQLite copies it into the file after the
 * commit. */
static int write_batch(struct world *w, struct batch *b, const uint64_t at[2],
		       struct slice large)
{
	memset(b, 0, sizeof *b);
	b->ops[0] = op_put("/a", "2");
	b->ops[0].guard = STORE_GUARD_VERSION;
	b->ops[0].expect.a = at[0];
	b->ops[1] = op_delete("/b");
	b->ops[1].guard = STORE_GUARD_VERSION;
	b->ops[1].expect.a = at[1];
	b->ops[2] = op_put("/c", "3");
	b->ops[2].guard = STORE_GUARD_ABSENT;
	b->ops[3] = op_put("/large", "");
	b->ops[3].value = large;
	b->req.ops = b->ops;
	b->req.n_ops = large.n > 0 ? 4 : 3;
	return world_write(w, &b->req);
}

/* Keys of one byte and their values, as a plain connection reads them. */
static void read_plain(const char *path, char text[64])
{
	sqlite3 *h = plain_open(path);
	sqlite3_stmt *s;

	text[0] = '\0';
	assert_int_equal(
	    sqlite3_prepare_v2(h,
			       "SELECT group_concat(key || '=' || value, ' ') "
			       "FROM (SELECT * FROM kv WHERE length(key) = 2 "
			       "ORDER BY key)",
			       -1, &s, NULL),
	    SQLITE_OK);
	assert_int_equal(sqlite3_step(s), SQLITE_ROW);
	(void)snprintf(text, 64, "%s", (const char *)sqlite3_column_text(s, 0));
	(void)sqlite3_finalize(s);
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
}

/* What the next one reads when the process ends now or, with `synced`, when the
 * plug is pulled. */
static void read_after_end(const struct world *w, bool synced, char text[64])
{
	char from[128], to[128];

	for (int i = 0; i < 2; i++) {
		const char *suffix = i == 0 ? "" : "-wal";

		(void)snprintf(from, sizeof from, "%s%s%s", w->path, suffix,
			       synced ? ".synced" : "");
		(void)snprintf(to, sizeof to, "%s/cut.db%s", w->dir, suffix);
		(void)unlink(to);
		if (access(from, F_OK) == 0) {
			disk_copy(from, to);
		}
	}
	(void)snprintf(to, sizeof to, "%s/cut.db", w->dir);
	read_plain(to, text);
}

/* An error of the disk may end the watch: then another one from where it was.
 * Not `whole`: what is large comes in parts. */
static void expect_batch(struct world *w, struct puller *p, uint64_t after,
			 bool whole)
{
	char text[256];

	puller_ask(p, 0);
	if (puller_wait(w, p) != KV_OK) {
		assert_int_equal(w->err.status, KV_NOT_REACHABLE);
		puller_close(w, p);
		puller_start(w, p, "", after);
		(void)puller_next(w, p);
	}
	(void)batch_text(p->batch, text, sizeof text);
	assert_true(strncmp(text, "/a=2 -/b /c=3", 13) == 0);
	assert_true(p->batch->partial == !whole);
}

/* After a write that failed with `status`: nothing, or where nobody could know
 * it, all; then the same once more. */
static void try_again(struct world *w, const uint64_t at[2], int status,
		      struct slice large)
{
	struct batch b;
	char text[64];

	if (status != KV_UNKNOWN_OUTCOME) {
		read_after_end(w, false, text);
		assert_string_equal(text, BEFORE);
	} else {
		/* The store opens its file again, and SQLite may then find the
		 * commit in the log. Only after that is the outcome known. */
		(void)world_tree(w, "", text, sizeof text);
	}
	read_plain(w->path, text);
	if (status != KV_UNKNOWN_OUTCOME || strcmp(text, AFTER) != 0) {
		assert_string_equal(text, BEFORE);
		if (write_batch(w, &b, at, large) != KV_OK) {
			fail_msg("the next try: %s", w->err.text);
		}
	}
}

/* One write that meets the fault at its operation number `at`; its status. */
static int meet(struct disk *d, enum disk_fault fault, long at,
		struct slice large)
{
	struct world w;
	struct puller p;
	struct batch b;
	uint64_t versions[2];
	char text[64];
	int status;

	world_set_up(&w);
	d->keep_synced = true;
	world_open(&w, "");
	versions[0] = world_put(&w, "/a", "1");
	versions[1] = world_put(&w, "/b", "1");
	puller_start(&w, &p, "", versions[1]);
	disk_arm(d, fault, at);
	status = write_batch(&w, &b, versions, large);
	disk_disarm(d);
	for (size_t i = 0; i < b.req.n_ops; i++) {
		/* A full disk is no key's fault. */
		assert_int_equal(b.ops[i].status,
				 status == KV_NO_SPACE ? KV_CANCELED : status);
	}
	if (status == KV_OK) {
		read_after_end(&w, true, text);
		assert_string_equal(text, AFTER);
	} else {
		assert_non_null(strstr(w.err.text, w.path));
		try_again(&w, versions, status, large);
	}
	read_plain(w.path, text);
	assert_string_equal(text, AFTER);
	expect_batch(&w, &p, versions[1], large.n == 0);
	puller_close(&w, &p);
	world_tear_down(&w);
	return status;
}

/* At each operation until none is left to fail. */
static void fail_everywhere(enum disk_fault fault, int want)
{
	struct disk d;
	unsigned failed = 0;

	disk_insert(&d);
	d.hit = true;
	for (long at = 0; d.hit; at++) {
		int status = meet(&d, fault, at, slice_of(NULL, 0));

		if (status != KV_OK) {
			assert_true(d.hit);
			assert_true(status == want ||
				    status == KV_UNKNOWN_OUTCOME);
			failed++;
		}
	}
	assert_true(failed > 3);
	disk_remove(&d);
}

static void no_space_at_each_write(void **state)
{
	(void)state;
	fail_everywhere(DISK_FULL, KV_NO_SPACE);
}

static void no_space_from_each_write_on(void **state)
{
	(void)state;
	fail_everywhere(DISK_FULL_ON, KV_NO_SPACE);
}

static void device_error_at_each_write(void **state)
{
	(void)state;
	fail_everywhere(DISK_ERROR, KV_NOT_REACHABLE);
}

/* The log is copied into the file after the commit: what fails there takes
 * nothing back. */
static void errors_while_the_log_is_copied(void **state)
{
	static uint8_t large[5 << 20];
	static const enum disk_fault faults[] = {DISK_FULL, DISK_FULL_ON,
						 DISK_ERROR};
	struct slice value = slice_of(large, sizeof large);
	struct disk d;
	long all;

	(void)state;
	memset(large, 'v', sizeof large);
	disk_insert(&d);
	assert_int_equal(meet(&d, DISK_FINE, 0, value), KV_OK);
	all = d.n;
	/* Each page of the value is written twice: into the log, the file. */
	assert_true(all > 2 * (long)(sizeof large / 4096));
	for (size_t i = 0; i < KV_COUNT(faults); i++) {
		for (long back = 1; back < all / 2 - 10; back = back * 3 + 1) {
			assert_int_equal(meet(&d, faults[i], all - back, value),
					 KV_OK);
			assert_true(d.hit);
		}
	}
	disk_remove(&d);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_space_at_each_write),
	    cmocka_unit_test(no_space_from_each_write_on),
	    cmocka_unit_test(device_error_at_each_write),
	    cmocka_unit_test(errors_while_the_log_is_copied),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
