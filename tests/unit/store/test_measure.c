/* test_measure.c: which requests of a store are measured, and how. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/internal/measure.h"
#include "tests/lib/loop.h"
#include "tests/lib/mem_store.h"

struct world {
	struct test_loop loop;
	struct store_registry registry;
	struct store *st;
	struct store_measure measure;
};

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};

	test_loop_open(&w->loop);
	assert_int_equal(store_register(&w->registry, &mem_ops, &err), KV_OK);
	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, "mem:a", 0, &w->st, &err),
	    KV_OK);
	store_set_measure(w->st, &w->measure);
	*state = w;
	return 0;
}

static void set_flag(void *ctx)
{
	*(bool *)ctx = true;
}

static int teardown(void **state)
{
	struct world *w = *state;
	bool closed = false;

	store_close(w->st, set_flag, &closed);
	test_loop_until(&w->loop, &closed);
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
	free(w);
	return 0;
}

static uint64_t count(const struct world *w, enum measure_call call)
{
	uint64_t n = 0;

	for (size_t i = 0; i < MEASURE_BUCKETS; i++) {
		n += w->measure.calls[call].buckets[i];
	}
	return n;
}

static void single_cb(struct store_single *req)
{
	*(bool *)req->data = true;
}

static void call(struct world *w,
		 int (*fn)(struct store *st, struct store_single *req))
{
	bool done = false;
	struct store_single req = {.key = slice_str("/a"),
				   .value = slice_str("1"),
				   .cb = single_cb,
				   .data = &done};

	assert_int_equal(fn(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	store_page_free(req.page);
}

static void scan_cb(struct store_scan *req)
{
	store_page_free(req->page);
	*(bool *)req->data = true;
}

static void scan(struct world *w)
{
	bool done = false;
	struct store_scan req = {.cb = scan_cb, .data = &done};

	assert_int_equal(store_scan(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
}

static void test_calls(void **state)
{
	struct world *w = *state;

	call(w, store_put);
	assert_int_equal(count(w, MEASURE_WRITE), 1);
	assert_int_equal(count(w, MEASURE_READ), 0);
	call(w, store_get);
	assert_int_equal(count(w, MEASURE_READ), 1);
	assert_int_equal(count(w, MEASURE_SCAN), 0);
	scan(w);
	scan(w);
	assert_int_equal(count(w, MEASURE_SCAN), 2);
	assert_int_equal(count(w, MEASURE_READ), 1);
	assert_int_equal(count(w, MEASURE_WRITE), 1);
}

/* What the user has canceled says nothing about the server. */
static void test_canceled(void **state)
{
	struct world *w = *state;
	bool done = false;
	struct store_scan req = {.cb = scan_cb, .data = &done};

	mem_of(w->st)->mode = MEM_HOLD;
	assert_int_equal(store_scan(w->st, &req), KV_OK);
	store_cancel(&req.req);
	test_loop_until(&w->loop, &done);
	assert_int_equal(count(w, MEASURE_SCAN), 0);
	mem_of(w->st)->mode = MEM_INLINE;
}

static void next_cb(struct store_next *req)
{
	store_batch_free(req->batch);
	*(bool *)req->data = true;
}

/* Only the first answer of a watch: the others wait for changes. */
static void test_watch(void **state)
{
	struct world *w = *state;
	struct store_watch_params p = {0};
	struct store_watch *watch = store_watch_open(w->st, &p);

	assert_non_null(watch);
	for (unsigned i = 0; i < 2; i++) {
		bool done = false;
		struct store_next next = {.cb = next_cb, .data = &done};

		assert_int_equal(store_watch_next(watch, &next), KV_OK);
		if (i > 0) {
			call(w, store_put);
		}
		test_loop_until(&w->loop, &done);
		assert_int_equal(count(w, MEASURE_WATCH), 1);
	}
	store_watch_close(watch);
}

static void test_reconnects(void **state)
{
	struct world *w = *state;

	scan(w);
	scan(w);
	assert_int_equal(w->measure.reconnects, 0);
	mem_of(w->st)->reconnects = 3;
	scan(w);
	scan(w);
	assert_int_equal(w->measure.reconnects, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_calls, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_canceled, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_watch, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_reconnects, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
