/* test_store_poll.c: polls of the same moment share a scan. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/internal/poll.h"
#include "tests/lib/loop.h"
#include "tests/lib/mem_store.h"

static struct test_loop loop;
static struct store_registry registry;
static struct store *st;

struct poll {
	struct store_scan req;
	struct slice key;
	bool done;
};

static void set_flag(void *flag)
{
	*(bool *)flag = true;
}

static int set_up(void **state KV_UNUSED)
{
	struct kv_err err = {0};

	test_loop_open(&loop);
	registry = (struct store_registry){0};
	assert_int_equal(store_register(&registry, &mem_ops, &err), KV_OK);
	assert_int_equal(
	    store_open(&registry, loop.sched, "mem:a", 0, &st, &err), KV_OK);
	mem_put(st, "/a", "1");
	mem_put(st, "/b", "2");
	return 0;
}

static int tear_down(void **state KV_UNUSED)
{
	bool closed = false;

	store_close(st, set_flag, &closed);
	test_loop_until(&loop, &closed);
	test_loop_close(&loop);
	store_registry_free(&registry);
	return 0;
}

static void polled(struct store_scan *req)
{
	set_flag(req->data);
}

static void begin(struct poll *p, const char *key)
{
	*p = (struct poll){.key = slice_str(key)};
	p->req = (struct store_scan){
	    .keys = &p->key, .n_keys = 1, .cb = polled, .data = &p->done};
	assert_int_equal(store_poll(st, &p->req), KV_OK);
}

static void expect_status(struct poll *p, int status)
{
	test_loop_until(&loop, &p->done);
	assert_int_equal(p->req.err.status, status);
}

/* NULL: the key is absent. */
static void expect_read(struct poll *p, const char *value)
{
	expect_status(p, KV_OK);
	assert_int_equal(p->req.page->n, value != NULL);
	if (value != NULL) {
		assert_true(
		    slice_eq(p->req.page->pairs[0].value, slice_str(value)));
	}
	store_page_free(p->req.page);
}

static void hold_the_scan(void)
{
	mem_of(st)->mode = MEM_HOLD;
	while (mem_of(st)->scans == 0) {
		(void)uv_run(&loop.uv, UV_RUN_ONCE);
	}
	mem_of(st)->mode = MEM_INLINE;
}

static void each_gets_its_own_keys(void **state KV_UNUSED)
{
	struct poll p[4];

	st->caps.max_ops = 3;
	begin(&p[0], "/b");
	begin(&p[1], "/a");
	begin(&p[2], "/b");
	begin(&p[3], "/none");
	expect_read(&p[0], "2");
	expect_read(&p[1], "1");
	expect_read(&p[2], "2");
	expect_read(&p[3], NULL);
	assert_int_equal(mem_of(st)->scans, 2);
}

static void a_scan_under_way_is_too_old(void **state KV_UNUSED)
{
	struct poll early, late;

	begin(&early, "/a");
	hold_the_scan();
	mem_put(st, "/a", "3");
	begin(&late, "/a");
	expect_read(&late, "3");
	store_cancel(&early.req.req);
	expect_status(&early, KV_CANCELED);
	assert_int_equal(mem_of(st)->cancels, 1);
}

static void a_canceled_poll_leaves_the_others(void **state KV_UNUSED)
{
	struct poll p[2];

	begin(&p[0], "/a");
	begin(&p[1], "/b");
	hold_the_scan();
	store_cancel(&p[0].req.req);
	expect_status(&p[0], KV_CANCELED);
	mem_release(st);
	expect_read(&p[1], "2");
}

static void an_error_reaches_all(void **state KV_UNUSED)
{
	struct poll p[2];

	begin(&p[0], "/a");
	begin(&p[1], "/b");
	mem_of(st)->refuse = KV_NOT_REACHABLE;
	expect_status(&p[0], KV_NOT_REACHABLE);
	expect_status(&p[1], KV_NOT_REACHABLE);
}

static void closing_ends_an_open_round(void **state)
{
	struct poll p;

	begin(&p, "/a");
	(void)tear_down(state);
	assert_int_equal(p.req.err.status, KV_CANCELED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(each_gets_its_own_keys),
	    TEST(a_scan_under_way_is_too_old),
	    TEST(a_canceled_poll_leaves_the_others),
	    TEST(an_error_reaches_all),
	    cmocka_unit_test_setup(closing_ends_an_open_round, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
