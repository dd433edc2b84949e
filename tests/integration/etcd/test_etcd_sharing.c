/* test_etcd_sharing.c: many stores at one etcd: how many connections there are,
 * and that a watch which nobody reads holds up none of the others. */
#include <unistd.h>

#include "tests/fixtures/sockets.h"
#include "tests/lib/integration/test_etcd_world.h"

static unsigned connections(const struct ew *w)
{
	return sockets_to(getpid(), etcd_server_port(w->server, 0));
}

static void same_uris_share_a_connection(void **state)
{
	static const char *const tails[] = {"/a", "/b", "/a",
					    "/c?timeout_ms=10000"};
	struct ew w;
	struct store *st[4], *own;
	struct store_watch *wa[8];
	uint64_t index;
	size_t i;

	(void)state;
	ew_open(&w, &(struct etcd_options){.nodes = 1});
	for (i = 0; i < 4; i++) {
		st[i] = ew_store(&w, "etcd", tails[i]);
		CHECK_STATUS(ew_put(&w, st[i], "/x", slice_str("1")), KV_OK);
	}
	CHECK(connections(&w) == 1);
	for (i = 0; i < 8; i++) {
		wa[i] = ew_watch_now(&w, st[i % 4], "", 0, &index);
	}
	CHECK(connections(&w) == 2);
	/* Another option, another client. */
	own = ew_store(&w, "etcd", "/a?timeout_ms=9999");
	CHECK_STATUS(ew_put(&w, own, "/x", slice_str("1")), KV_OK);
	CHECK(connections(&w) == 3);
	ew_shut(&w, own);
	CHECK(connections(&w) == 2);
	for (i = 0; i < 8; i++) {
		store_watch_close(wa[i]);
	}
	for (i = 0; i < 4; i++) {
		ew_shut(&w, st[i]);
		CHECK(connections(&w) == (i < 3 ? 1 : 0));
	}
	ew_close(&w);
}

/* 250 watches: three connections carry them, and each is told of its own. */
static void many_watches_need_few_connections(void **state)
{
	enum { N = 250 };
	static struct store_watch *wa[N];
	struct ew w;
	struct store *st;
	struct store_batch *b;
	struct kv_err err;
	char name[32];
	uint64_t index;
	size_t i;

	(void)state;
	ew_open(&w, &(struct etcd_options){.nodes = 1});
	st = ew_store(&w, "etcd", "/many");
	for (i = 0; i < N; i++) {
		(void)snprintf(name, sizeof name, "/d%zu", i);
		wa[i] = ew_watch_now(&w, st, name, 0, &index);
	}
	CHECK(connections(&w) == 4);
	for (i = 0; i < N; i++) {
		(void)snprintf(name, sizeof name, "/d%zu/k", i);
		CHECK_STATUS(ew_put(&w, st, name, slice_str(name)), KV_OK);
	}
	for (i = 0; i < N; i++) {
		(void)snprintf(name, sizeof name, "/d%zu/k", i);
		b = ew_next(&w, wa[i], 0, &err);
		CHECK_STATUS(err, KV_OK);
		CHECK(b->n == 1);
		CHECK(slice_eq(b->changes[0].key, slice_str(name)));
		store_batch_free(b);
		store_watch_close(wa[i]);
	}
	ew_shut(&w, st);
	ew_close(&w);
}

/* Twelve watches that nobody pulls, on one connection with one that is pulled:
 * together they hold back more than the connection's window. */
static void who_does_not_read_starves_nobody(void **state)
{
	enum { STALLED = 12, MB = 1024 * 1024, WRITES = 24, LIVE = 20 };
	struct ew w;
	struct store *st, *busy;
	struct store_watch *wa[STALLED], *live;
	struct store_batch *b;
	struct kv_err err;
	uint64_t index, last = 0;
	struct slice big;
	char *bytes = malloc(MB);
	size_t i, n;

	(void)state;
	CHECK(bytes != NULL);
	memset(bytes, 'b', MB);
	big = slice_of(bytes, MB);
	ew_open(&w, &(struct etcd_options){.nodes = 1});
	busy = ew_store(&w, "etcd", "/busy");
	st = ew_store(&w, "etcd", "/live");
	for (i = 0; i < STALLED; i++) {
		wa[i] = ew_watch_now(&w, busy, "", 0, &index);
	}
	live = ew_watch_now(&w, st, "", 0, &index);
	CHECK(connections(&w) == 2);
	for (i = 0; i < WRITES; i++) {
		CHECK_STATUS(ew_put(&w, busy, "/x", big), KV_OK);
	}
	for (i = 0; i < LIVE; i++) {
		CHECK_STATUS(ew_put(&w, st, "/y", slice_str("1")), KV_OK);
		for (n = 0; n == 0;) {
			b = ew_next(&w, live, 0, &err);
			CHECK_STATUS(err, KV_OK);
			n = b->n;
			store_batch_free(b);
		}
	}
	/* The stalled ones have missed nothing. */
	last = 0;
	for (n = 0; n < WRITES;) {
		b = ew_next(&w, wa[STALLED - 1], 0, &err);
		CHECK_STATUS(err, KV_OK);
		for (i = 0; i < b->n; i++) {
			CHECK(b->changes[i].index > last);
			last = b->changes[i].index;
			n++;
		}
		store_batch_free(b);
	}
	for (i = 0; i < STALLED; i++) {
		store_watch_close(wa[i]);
	}
	store_watch_close(live);
	ew_shut(&w, st);
	ew_shut(&w, busy);
	ew_close(&w);
	free(bytes);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(same_uris_share_a_connection),
	    cmocka_unit_test(many_watches_need_few_connections),
	    cmocka_unit_test(who_does_not_read_starves_nobody),
	};

	if (!etcd_server_available()) {
		fprintf(stderr, "SKIP: no etcd and etcdctl to start\n");
		return 77;
	}
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
