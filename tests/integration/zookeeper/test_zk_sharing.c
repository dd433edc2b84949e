/* test_zk_sharing.c: many stores at one ensemble: one session for reading, one
 * for writing, and writes in turn. */
#include <stdlib.h>
#include <unistd.h>

#include "tests/fixtures/sockets.h"
#include "tests/lib/integration/test_zk_calls.h"

#define V slice_str("v")

static struct zk_server *shared;

static unsigned connections(void)
{
	return sockets_to(getpid(), zk_server_port(shared, 0));
}

static struct store *store_at(struct zw *w, unsigned i)
{
	char uri[256];
	struct kv_err err = {0};
	struct store *st;

	(void)snprintf(uri, sizeof uri, "zk://%s/t/s%u?reader=%s",
		       zk_server_endpoints(shared), i, w->reader);
	if (store_open(&w->e.registry, w->e.loop.sched, uri, 0, &st, &err) !=
	    KV_OK) {
		fprintf(stderr, "%s: %s\n", uri, err.text);
		abort();
	}
	return st;
}

/* A put that is under way. */
struct flight {
	struct store_write req;
	struct store_op op;
	char key[32];
	bool done;
	unsigned *count; /* of those that are done; may be NULL */
};

static void landed(struct store_write *req)
{
	struct flight *f = req->data;

	f->done = true;
	if (f->count != NULL) {
		(*f->count)++;
	}
}

static void take_off(struct store *st, struct flight *f, unsigned i)
{
	(void)snprintf(f->key, sizeof f->key, "/k%u", i);
	f->op = (struct store_op){
	    .kind = STORE_OP_PUT, .key = slice_str(f->key), .value = V};
	f->req = (struct store_write){
	    .ops = &f->op, .n_ops = 1, .cb = landed, .data = f};
	CHECK(store_write(st, &f->req) == KV_OK);
}

static void all_write_over_one_handle(const char *reader)
{
	enum { N = 20, EACH = 5 };
	static struct flight f[N][EACH];
	struct store *st[N];
	struct zw w;
	unsigned i, k;

	memset(f, 0, sizeof f);
	zw_open(&w, shared, reader);
	for (i = 0; i < N; i++) {
		st[i] = store_at(&w, i);
		for (k = 0; k < EACH; k++) {
			take_off(st[i], &f[i][k], k);
		}
	}
	for (i = 0; i < N; i++) {
		for (k = 0; k < EACH; k++) {
			test_loop_until(&w.e.loop, &f[i][k].done);
			CHECK_STATUS(f[i][k].req.err, KV_OK);
		}
	}
	/* The hand has one of its own. */
	CHECK(connections() == 3);
	/* Half of them go with writes under way; the others do not notice. */
	memset(f, 0, sizeof f);
	for (i = 0; i < N; i++) {
		for (k = 0; k < EACH; k++) {
			take_off(st[i], &f[i][k], k);
		}
	}
	for (i = 0; i < N; i += 2) {
		ew_shut(&w.e, st[i]);
	}
	for (i = 0; i < N; i++) {
		for (k = 0; k < EACH; k++) {
			test_loop_until(&w.e.loop, &f[i][k].done);
			if (i % 2 != 0) {
				CHECK_STATUS(f[i][k].req.err, KV_OK);
			}
		}
	}
	for (i = 1; i < N; i += 2) {
		ew_shut(&w.e, st[i]);
	}
	CHECK(connections() == 1);
	zw_close(&w);
}

static void writes_share_a_handle(void **state)
{
	(void)state;
	all_write_over_one_handle("fast");
	all_write_over_one_handle("general");
}

/* One store has hundreds of writes to make; another one's is not the last. */
static void stores_take_turns(void **state)
{
	enum { MANY = 600 };
	static struct flight many[MANY];
	struct flight one = {.done = false};
	struct store *busy, *st;
	struct zw w;
	unsigned n = 0, i;

	(void)state;
	zw_open(&w, shared, "fast");
	busy = store_at(&w, 1);
	st = store_at(&w, 2);
	CHECK_STATUS(ew_put(&w.e, busy, "/first", V), KV_OK);
	CHECK_STATUS(ew_put(&w.e, st, "/first", V), KV_OK);
	for (i = 0; i < MANY; i++) {
		many[i].count = &n;
		take_off(busy, &many[i], i);
	}
	take_off(st, &one, 0);
	test_loop_until(&w.e.loop, &one.done);
	CHECK_STATUS(one.req.err, KV_OK);
	CHECK(n < MANY / 4);
	for (i = 0; i < MANY; i++) {
		test_loop_until(&w.e.loop, &many[i].done);
		CHECK_STATUS(many[i].req.err, KV_OK);
	}
	ew_shut(&w.e, st);
	ew_shut(&w.e, busy);
	zw_close(&w);
}

/* ---- watches --------------------------------------------------------------*/

static unsigned watches(void)
{
	char *text = zk_server_ask(shared, 0, "wchs");
	const char *n = strstr(text, "Total watches:");
	unsigned count = n == NULL ? 0 : (unsigned)atoi(n + 14);

	free(text);
	return count;
}

static struct store_watch *watch_at(struct zw *w, struct store *st)
{
	struct store_watch *wa =
	    store_watch_open(st, &(struct store_watch_params){.after = 0});
	struct kv_err err = {0};
	struct store_batch *b;

	CHECK(wa != NULL);
	b = ew_next(&w->e, wa, 0, &err);
	CHECK(b != NULL && b->init);
	store_batch_free(b);
	return wa;
}

static void await_watches(struct zw *w, struct store *st, unsigned n)
{
	while (watches() != n) {
		/* The server is asked; so what was sent before it is there. */
		CHECK_STATUS(ew_put(&w->e, st, "/turn", V), KV_OK);
	}
}

/* The session lives as long as any store; a watch only as long as somebody
 * looks at that place. */
static void watches_that_nobody_needs_go(void **state)
{
	struct store *st[3];
	struct store_watch *wa[3], *again;
	struct zw w;
	unsigned before, i;

	(void)state;
	zw_open(&w, shared, "fast");
	before = watches();
	for (i = 0; i < 3; i++) {
		st[i] = store_at(&w, i / 2); /* two at one place */
		wa[i] = watch_at(&w, st[i]);
	}
	await_watches(&w, st[2], before + 2);
	store_watch_close(wa[0]);
	CHECK_STATUS(ew_put(&w.e, st[2], "/x", V), KV_OK);
	CHECK(watches() == before + 2); /* the other one still looks */
	store_watch_close(wa[1]);
	await_watches(&w, st[2], before + 1);
	/* Closed and opened at once. */
	store_watch_close(wa[2]);
	again = watch_at(&w, st[2]);
	await_watches(&w, st[2], before + 1);
	store_watch_close(again);
	await_watches(&w, st[2], before);
	for (i = 0; i < 3; i++) {
		ew_shut(&w.e, st[i]);
	}
	zw_close(&w);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(writes_share_a_handle),
	    cmocka_unit_test(stores_take_turns),
	    cmocka_unit_test(watches_that_nobody_needs_go),
	};
	int failed;

	if (zk_server_missing(false) != NULL) {
		fprintf(stderr, "SKIP: %s\n", zk_server_missing(false));
		return 77;
	}
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	shared = zk_server_start(&(struct zk_options){.nodes = 1});
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	zk_server_free(shared);
	return failed;
}
