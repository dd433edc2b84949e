/* test_mark_scan.c: scans share their requests and a copy of the marks, yet
 * each sees every mark that was written before it began. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/write/marks/mark_scan.h"
#include "store/internal/revalidate.h"
#include "tests/lib/loop.h"
#include "tests/lib/mem_store.h"

#define MARKS "/.kvmirror/primary"

static struct test_loop loop;
static struct store_registry registry;
static struct store_ops ops;
static struct store *st;
static struct list dirs;
static struct mark_dir *dir;
static int revalidation_status;

struct reader {
	struct mark_scan scan;
	unsigned n_marks;
	bool done;
};

/* Like a real store, it notices no change in an index that has gone back. */
static int revalidate(struct store *store, struct store_revalidate *req)
{
	const struct mem_impl *m = mem_of(store);

	req->is_current = m->rev <= req->listing->at;
	req->origin.index = m->rev;
	req->origin.epoch = 1 + m->reconnects;
	if (revalidation_status != KV_OK) {
		(void)kv_fail(&req->err, revalidation_status, "it has failed");
	}
	store_done(&req->req);
	return KV_OK;
}

static int set_up(void **state KV_UNUSED)
{
	struct kv_err err = {0};

	test_loop_open(&loop);
	registry = (struct store_registry){0};

	revalidation_status = KV_OK;
	ops = mem_ops;
	ops.revalidate = revalidate;
	assert_int_equal(store_register(&registry, &ops, &err), KV_OK);
	assert_int_equal(
	    store_open(&registry, loop.sched, "mem:a", 0, &st, &err), KV_OK);
	mem_put(st, MARKS "/a", "1");
	list_init(&dirs);
	dir = mark_dir_get(&dirs, st, NULL, MARK_PRIMARY);
	return 0;
}

static void set_flag(void *flag)
{
	*(bool *)flag = true;
}

static int tear_down(void **state KV_UNUSED)
{
	bool closed = false;

	mark_dir_put(dir);
	store_close(st, set_flag, &closed);
	test_loop_until(&loop, &closed);
	test_loop_close(&loop);
	store_registry_free(&registry);
	return 0;
}

static void count_mark(struct mark_scan *s,
		       const struct stored_mark *mark KV_UNUSED)
{
	kv_container_of(s, struct reader, scan)->n_marks++;
}

static void scanned_cb(struct mark_scan *s)
{
	kv_container_of(s, struct reader, scan)->done = true;
}

static void begin(struct reader *r)
{
	*r = (struct reader){
	    .scan = {.dir = dir, .each = count_mark, .cb = scanned_cb}};
	mark_scan_start(&r->scan);
}

static void expect_end(struct reader *r, int status, unsigned n_marks)
{
	test_loop_until(&loop, &r->done);
	assert_int_equal(r->scan.err.status, status);
	assert_int_equal(r->n_marks, n_marks);
}

/* Returns how often the store has listed the marks for it. */
static unsigned expect_read(int status, unsigned n_marks)
{
	unsigned before = mem_of(st)->scans;
	struct reader r;

	begin(&r);
	expect_end(&r, status, n_marks);
	return mem_of(st)->scans - before;
}

static void hold_the_request(void)
{
	mem_of(st)->mode = MEM_HOLD;
	while (mem_of(st)->scans == 0) {
		(void)uv_run(&loop.uv, UV_RUN_ONCE);
	}
	mem_of(st)->mode = MEM_INLINE;
}

static void a_request_under_way_is_too_old(void **state KV_UNUSED)
{
	struct reader early, late;

	begin(&early);
	hold_the_request();
	mem_put(st, MARKS "/b", "1");
	begin(&late);
	mem_release(st);
	expect_end(&early, KV_OK, 1);
	expect_end(&late, KV_OK, 2);
}

static void the_copy_serves_until_a_mark_changes(void **state KV_UNUSED)
{
	assert_int_equal(expect_read(KV_OK, 1), 1);
	assert_int_equal(expect_read(KV_OK, 1), 0);
	mem_put(st, MARKS "/b", "1");
	assert_int_equal(expect_read(KV_OK, 2), 1);
}

static void a_restore_outdates_the_copy(void **state KV_UNUSED)
{
	mem_put(st, "/other", "1");
	assert_int_equal(expect_read(KV_OK, 1), 1);
	mem_of(st)->rev--;
	assert_int_equal(expect_read(KV_OK, 1), 1);
}

static void the_copy_does_not_hide_an_error(void **state KV_UNUSED)
{
	assert_int_equal(expect_read(KV_OK, 1), 1);
	revalidation_status = KV_DENIED;
	assert_int_equal(expect_read(KV_OK, 1), 1);
	revalidation_status = KV_TIMED_OUT;
	assert_int_equal(expect_read(KV_TIMED_OUT, 0), 0);
}

static void a_canceled_scan_leaves_the_others(void **state KV_UNUSED)
{
	struct reader r[2];

	begin(&r[0]);
	begin(&r[1]);
	hold_the_request();
	mark_scan_cancel(&r[0].scan);
	mark_scan_cancel(&r[0].scan);
	expect_end(&r[0], KV_CANCELED, 0);
	mem_release(st);
	expect_end(&r[1], KV_OK, 1);
	assert_int_equal(mem_of(st)->scans, 1);
}

static void a_request_may_outlive_its_last_user(void **state KV_UNUSED)
{
	struct reader r;

	mem_of(st)->deaf = true;
	begin(&r);
	hold_the_request();
	mark_scan_cancel(&r.scan);
	expect_end(&r, KV_CANCELED, 0);
	mark_dir_put(dir);
	dir = NULL;
	mem_release(st);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_request_under_way_is_too_old),
	    TEST(the_copy_serves_until_a_mark_changes),
	    TEST(a_restore_outdates_the_copy),
	    TEST(the_copy_does_not_hide_an_error),
	    TEST(a_canceled_scan_leaves_the_others),
	    TEST(a_request_may_outlive_its_last_user),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
