/* test_etcd_history.c: store_history() on a real etcd 3.4: its pages and its
 * end, closing at any moment, and failing allocations. test_etcd_past.sh has
 * the commands. */
#include "store/history.h"
#include "tests/lib/integration/test_etcd_world.h"
#include "tests/lib/sweep.h"

struct listing {
	struct store_history req;
	bool done;
	size_t events;
};

static void page_cb(struct store_history *req)
{
	struct listing *l = req->data;

	for (size_t i = 0; req->err.status == KV_OK && i < req->n; i++) {
		CHECK(req->events[i].revision >= req->after);
		req->after = req->events[i].revision;
		l->events++;
	}
	l->done = true;
}

static bool start_page(struct store *st, struct listing *l)
{
	l->done = false;
	l->req.cb = page_cb;
	l->req.data = l;
	return store_history(st, &l->req) == KV_OK;
}

static int list_all(struct ew *w, struct store *st, struct listing *l)
{
	do {
		if (start_page(st, l)) {
			test_loop_until(&w->loop, &l->done);
		}
	} while (l->req.err.status == KV_OK && l->req.more);
	return l->req.err.status;
}

/* A key comes and goes so often. */
static void churn(struct ew *w, const char *prefix, unsigned times)
{
	struct store *st = ew_store(w, "etcd", prefix);

	for (unsigned i = 0; i < times; i++) {
		CHECK(ew_put(w, st, "/job", slice_str("1")).status == KV_OK);
		CHECK(ew_delete(w, st, "/job").status == KV_OK);
	}
	ew_shut(w, st);
}

/* The server pauses after each 1,000 revisions, when the tree is as empty as at
 * the end. */
static void a_long_replay_is_listed_to_its_end(void **state)
{
	struct listing l = {.req.limit = 333};
	struct store *st;
	struct ew w;

	(void)state;
	ew_open(&w, &(struct etcd_options){0});
	churn(&w, "/t", 4000);
	churn(&w, "/other", 1);
	st = ew_store(&w, "etcd", "/t");
	CHECK(list_all(&w, st, &l) == KV_OK);
	assert_int_equal(l.events, 8000);
	ew_shut(&w, st);
	ew_close(&w);
}

/* `tail` follows the endpoints. False: the page had come before. */
static bool close_after_turns(struct ew *w, const char *tail, unsigned turns)
{
	struct store *st = ew_store(w, "etcd", tail);
	struct listing l = {0};
	bool was_waiting;

	CHECK(start_page(st, &l));
	for (unsigned i = 0; i < turns && !l.done; i++) {
		(void)uv_run(&w->loop.uv, UV_RUN_ONCE);
	}
	was_waiting = !l.done;
	ew_shut(w, st);
	CHECK(l.done);
	return was_waiting;
}

static void the_store_may_close_at_any_moment(void **state)
{
	static const char *const tails[] = {"/t", "/t?at=r4"};
	struct ew w;

	(void)state;
	ew_open(&w, &(struct etcd_options){0});
	churn(&w, "/t", 3);
	for (size_t i = 0; i < KV_COUNT(tails); i++) {
		unsigned turns = 0;

		while (close_after_turns(&w, tails[i], turns)) {
			turns++;
		}
		CHECK(turns > 3);
	}
	ew_close(&w);
}

/* Any error counts as the failed allocation: a connection that lacks memory is
 * reported as lost. */
static int list_with_failures(void *uri)
{
	struct listing l = {.req.limit = 2};
	struct store *st = NULL;
	struct kv_err err;
	struct ew w = {0};
	int rv = KV_NO_MEMORY;

	test_loop_open(&w.loop);
	if (w.loop.sched != NULL &&
	    store_register(&w.registry, &store_etcd_ops, NULL) == KV_OK &&
	    ew_try_store(&w, &st, &err, uri) == KV_OK) {
		rv = list_all(&w, st, &l);
		ew_shut(&w, st);
	}
	ew_close(&w);
	CHECK(rv != KV_OK || l.events == 3);
	return rv == KV_OK ? KV_OK : KV_NO_MEMORY;
}

static void any_allocation_may_fail(void **state)
{
	struct etcd_server *server;
	char uri[256];
	struct ew w;

	(void)state;
	ew_open(&w, &(struct etcd_options){0});
	churn(&w, "/t", 2);
	server = w.server;
	w.server = NULL;
	ew_close(&w);
	(void)snprintf(uri, sizeof uri, "etcd://%s/t?at=r4",
		       etcd_server_endpoints(server));
	CHECK(sweep_run(list_with_failures, uri) > 50);
	etcd_server_free(server);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_long_replay_is_listed_to_its_end),
	    cmocka_unit_test(the_store_may_close_at_any_moment),
	    cmocka_unit_test(any_allocation_may_fail),
	};

	if (!etcd_server_available()) {
		fprintf(stderr, "SKIP: no etcd and etcdctl to start\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
