/* old_backend.c: a program with a backend of its own. test_released_backend.sh
 * compiles both against a release's headers, and links today's library. */
#include <assert.h>
#include <uv.h>

#include "tests/lib/mem_store.h"

static uv_loop_t loop;
static bool has_ended;

static void single_cb(struct store_single *req KV_UNUSED)
{
	has_ended = true;
}

static void scan_cb(struct store_scan *req KV_UNUSED)
{
	has_ended = true;
}

static void next_cb(struct store_next *req KV_UNUSED)
{
	has_ended = true;
}

static void lock_cb(struct store_lock_req *req KV_UNUSED)
{
	has_ended = true;
}

static void closed_cb(void *ctx KV_UNUSED)
{
	has_ended = true;
}

static void succeeds(int status, const struct kv_err *result)
{
	assert(status == KV_OK);
	while (!has_ended) {
		(void)uv_run(&loop, UV_RUN_ONCE);
	}
	has_ended = false;
	assert(result->status == KV_OK);
}

static void write_and_read(struct store *st)
{
	struct store_single put = {
	    .key = slice_str("/k"), .value = slice_str("v"), .cb = single_cb};
	struct store_scan scan = {.cb = scan_cb};

	succeeds(store_put(st, &put), &put.err);
	succeeds(store_get_tree(st, &scan), &scan.err);
	assert(scan.page->n == 1 &&
	       slice_eq(scan.page->pairs[0].value, put.value));
	store_page_free(scan.page);
	store_single_free(&put);
}

static void watch(struct store *st)
{
	struct store_watch_params params = {.after = mem_of(st)->rev};
	struct store_next next = {.cb = next_cb};
	struct store_watch *w = store_watch_open(st, &params);

	assert(w != NULL);
	succeeds(store_watch_next(w, &next), &next.err);
	store_batch_free(next.batch);
	mem_delete(st, "/k");
	succeeds(store_watch_next(w, &next), &next.err);
	assert(next.batch->n == 1 &&
	       next.batch->changes[0].action == STORE_DELETE);
	store_batch_free(next.batch);
	store_watch_close(w);
}

static void lock(struct store *st)
{
	struct store_lock_req req = {
	    .key = slice_str("/lock"), .ttl_ms = 60000, .cb = lock_cb};

	succeeds(store_lock(st, &req), &req.err);
	succeeds(store_unlock(st, &req), &req.err);
}

int main(void)
{
	/* The sanitizer notices a read past the end of this copy. */
	struct store_ops *ops = kv_memdup(&mem_ops, sizeof mem_ops);
	struct store_registry registry = {0};
	struct kv_err err = {0};
	struct sched *sched;
	struct store *st = NULL;

	(void)uv_loop_init(&loop);
	sched = sched_uv_open(&loop);
	if (store_register(&registry, ops, &err) != KV_OK ||
	    store_open(&registry, sched, "mem:a", 0, &st, &err) != KV_OK) {
		return 1;
	}
	write_and_read(st);
	watch(st);
	lock(st);
	store_close(st, closed_cb, NULL);
	succeeds(KV_OK, &err);
	store_registry_free(&registry);
	kv_free(ops);
	sched_uv_close(sched);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}
