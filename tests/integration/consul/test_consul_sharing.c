/* test_consul_sharing.c: many stores and watches at one Consul: how many
 * connections there are, where each watch that waits needs one; and that they
 * take turns where there are more than may wait. */
#include <unistd.h>

#include "store/consul/client/consul_impl.h"
#include "store/consul/consul.h"
#include "tests/fixtures/consul_server.h"
#include "tests/fixtures/sockets.h"
#include "tests/lib/integration/test_etcd_world.h"

#define V slice_str("v")

struct cw {
	struct ew e;
	struct consul_server *server;
};

static void cw_open(struct cw *w)
{
	memset(w, 0, sizeof *w);
	(void)signal(SIGPIPE, SIG_IGN);
	test_loop_open(&w->e.loop);
	CHECK(store_register(&w->e.registry, &store_consul_ops, NULL) == KV_OK);
	w->server = consul_server_start(&(struct consul_options){0});
}

static void cw_close(struct cw *w)
{
	ew_close(&w->e);
	consul_server_free(w->server);
}

static struct store *store_at(struct cw *w, size_t i)
{
	char uri[256];
	struct kv_err err = {0};
	struct store *st;

	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d/t/s%zu",
		       consul_server_port(w->server), i);
	if (store_open(&w->e.registry, w->e.loop.sched, uri, 0, &st, &err) !=
	    KV_OK) {
		fprintf(stderr, "%s: %s\n", uri, err.text);
		abort();
	}
	return st;
}

struct pull {
	struct store_next req;
	bool done;
};

static void pulled(struct store_next *req)
{
	((struct pull *)req->data)->done = true;
}

static void start_pull(struct store_watch *wa, struct pull *p)
{
	memset(p, 0, sizeof *p);
	p->req.cb = pulled;
	p->req.data = p;
	CHECK(store_watch_next(wa, &p->req) == KV_OK);
}

static unsigned connections(const struct cw *w)
{
	return sockets_to(getpid(), consul_server_port(w->server));
}

/* `n` stores that each wait for a change; then each gets one. */
static void each_is_told(size_t n, unsigned most)
{
	struct store **st = calloc(n, sizeof(struct store *));
	struct store_watch **wa = calloc(n, sizeof(struct store_watch *));
	struct pull *pulls = calloc(n, sizeof *pulls);
	struct cw w;
	uint64_t index;
	size_t i;

	CHECK(st != NULL && wa != NULL && pulls != NULL);
	cw_open(&w);
	for (i = 0; i < n; i++) {
		st[i] = store_at(&w, i);
		CHECK_STATUS(ew_put(&w.e, st[i], "/first", V), KV_OK);
		wa[i] = ew_watch_now(&w.e, st[i], "", 0, &index);
		start_pull(wa[i], &pulls[i]);
	}
	for (i = 0; i < n; i++) {
		CHECK_STATUS(ew_put(&w.e, st[i], "/second", V), KV_OK);
		CHECK(i % 30 != 0 || connections(&w) <= most);
	}
	for (i = 0; i < n; i++) {
		bool told = false;

		while (!told) {
			struct store_batch *b;

			test_loop_until(&w.e.loop, &pulls[i].done);
			CHECK_STATUS(pulls[i].req.err, KV_OK);
			b = pulls[i].req.batch;
			told = b->n > 0 && slice_eq(b->changes[b->n - 1].key,
						    slice_str("/second"));
			store_batch_free(b);
			if (!told) {
				start_pull(wa[i], &pulls[i]);
			}
		}
	}
	CHECK(connections(&w) <= most);
	for (i = 0; i < n; i++) {
		store_watch_close(wa[i]);
		ew_shut(&w.e, st[i]);
	}
	CHECK(connections(&w) == 0);
	cw_close(&w);
	free(st);
	free(wa);
	free(pulls);
}

static void few_need_one_each(void **state)
{
	(void)state;
	each_is_told(20, 20 + 32);
}

/* More than may wait: none is forgotten, and the limit that servers have when
 * nobody told them otherwise (200 connections) is kept. */
static void many_take_turns(void **state)
{
	(void)state;
	each_is_told(180, 150 + 16);
}

/* Opens a watch at each store, and closes it while it waits. The server keeps
 * those calls, but must have room left for another client. */
static void abandon_watches(struct cw *w, struct store **st, size_t n)
{
	struct store_watch **wa = calloc(n, sizeof(struct store_watch *));
	struct pull *pulls = calloc(n, sizeof *pulls);
	uint64_t index;

	CHECK(wa != NULL && pulls != NULL);
	for (size_t i = 0; i < n; i++) {
		wa[i] = ew_watch_now(&w->e, st[i], "", 0, &index);
		start_pull(wa[i], &pulls[i]);
	}
	CHECK_STATUS(ew_get(&w->e, st[0], "/none"), KV_KEY_NOT_FOUND);
	assert_int_equal(
	    consul_server_call(w->server, "GET", "/v1/kv/none", NULL, NULL),
	    404);
	for (size_t i = 0; i < n; i++) {
		store_watch_close(wa[i]);
		test_loop_until(&w->e.loop, &pulls[i].done);
		store_batch_free(pulls[i].req.batch);
	}
	free(wa);
	free(pulls);
}

/* Routes restart in a process that has run for long; then the process does. */
static void abandoned_waits_count(void **state)
{
	enum { N = 120 };
	struct store *st[N];
	struct cw w;

	(void)state;
	cw_open(&w);
	for (int process = 0; process < 2; process++) {
		for (size_t i = 0; i < N; i++) {
			st[i] = store_at(&w, i);
		}
		if (process == 0) {
			consul_of(st[0])->http->opened_ms -=
			    (uint64_t)2 * HTTP_WAIT_LONG_MS;
		}
		for (int round = 0; round < 3; round++) {
			abandon_watches(&w, st, N);
		}
		for (size_t i = 0; i < N; i++) {
			ew_shut(&w.e, st[i]);
		}
	}
	cw_close(&w);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(few_need_one_each),
	    cmocka_unit_test(many_take_turns),
	    cmocka_unit_test(abandoned_waits_count),
	};

	if (consul_server_program() == NULL) {
		fprintf(stderr, "SKIP: no consul\n");
		return 77;
	}
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
