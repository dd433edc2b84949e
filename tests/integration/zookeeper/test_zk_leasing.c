/* test_zk_leasing.c: leased keys on real servers: ephemeral znodes of others
 * that a resume finds, and a lease of the store's own while servers die. What
 * all backends promise is asked by the conformance suite.
 */
#include "tests/lib/integration/test_zk_calls.h"

static struct zk_server *server;

/* ---- telling ------------------------------------------------------------- */

struct known {
	struct store_known base;
	struct test_loop *loop;
	struct sched_task task;
	void (*page)(void *ctx, int status, struct store_page *page);
	void *ctx;
	bool empty;
};

/* Two keys, as a mirror has them in its books. */
static void known_answer(struct sched_task *task)
{
	struct known *k = kv_container_of(task, struct known, task);
	struct store_page *page = store_page_new();
	size_t cap = 0;

	CHECK(page != NULL);
	if (!k->empty) {
		CHECK(store_page_add(page, &cap, slice_str("/e"),
				     slice_of(NULL, 0)) != NULL);
		CHECK(store_page_add(page, &cap, slice_str("/p"),
				     slice_of(NULL, 0)) != NULL);
	}
	k->page(k->ctx, KV_OK, page);
}

static void known_next(struct store_known *base, struct slice after,
		       void (*page)(void *ctx, int status,
				    struct store_page *page),
		       void *ctx)
{
	struct known *k = kv_container_of(base, struct known, base);

	k->page = page;
	k->ctx = ctx;
	k->empty = after.n > 0;
	k->task.run = known_answer;
	sched_post(k->loop->sched, &k->task);
}

/* Pulls until each of the two was told; is it leased? */
static void expect_told(struct zw *w, struct store_watch *wa, bool e, bool p)
{
	bool seen_e = false, seen_p = false;

	while (!seen_e || !seen_p) {
		struct kv_err err;
		struct store_batch *b = ew_next(&w->e, wa, 0, &err);

		CHECK_STATUS(err, KV_OK);
		for (size_t i = 0; i < b->n; i++) {
			const struct store_change *c = &b->changes[i];

			if (slice_eq(c->key, slice_str("/e"))) {
				seen_e = true;
				CHECK(c->leased == e);
			} else if (slice_eq(c->key, slice_str("/p"))) {
				seen_p = true;
				CHECK(c->leased == p);
			}
		}
		store_batch_free(b);
	}
}

/* Set by their owners while nobody watched, and then changing places. */
static void a_resume_tells_whose_they_are(void **state)
{
	static const char *const paths[] = {"/t/e", "/t/p"};

	(void)state;
	for (size_t r = 0; r < KV_COUNT(zw_readers); r++) {
		struct known known = {0};
		struct store_watch_params params = {.known = &known.base};
		struct store_watch *wa;
		struct store *st;
		uint64_t index;
		struct zw w;

		zw_open(&w, server, zw_readers[r]);
		st = zw_store_at(&w, NULL, "", STORE_LEASES);
		zk_hand_put_text(w.hand, "/t/p", "1");
		CHECK(zk_hand_make(w.hand, "/t/e", "1", 1, ZOO_EPHEMERAL));
		wa = ew_watch_now(&w.e, st, "", 0, &index);
		store_watch_close(wa);
		zk_hand_put_text(w.hand, "/t/p", "2");
		zk_hand_put_text(w.hand, "/t/e", "2");
		known.base.next = known_next;
		known.base.complete = true;
		known.loop = &w.e.loop;
		params.after = index;
		wa = store_watch_open(st, &params);
		CHECK(wa != NULL);
		expect_told(&w, wa, true, false);
		for (size_t i = 0; i < 2; i++) {
			CHECK(zk_hand_delete(w.hand, paths[i]));
			CHECK(zk_hand_make(w.hand, paths[i], "3", 1,
					   i == 0 ? 0 : ZOO_EPHEMERAL));
		}
		expect_told(&w, wa, false, true);
		store_watch_close(wa);
		ew_shut(&w.e, st);
		zw_close(&w);
	}
}

/* ---- a lease of its own -------------------------------------------------- */

struct lease {
	struct store_lease_req req;
	bool done;
	bool lost;
};

static void lease_cb(struct store_lease_req *req)
{
	((struct lease *)req->data)->done = true;
}

static void lease_lost(void *ctx, const struct kv_err *why KV_UNUSED)
{
	((struct lease *)ctx)->lost = true;
}

static void take_lease(struct zw *w, struct store *st, struct lease *l)
{
	memset(l, 0, sizeof *l);
	l->req.ttl_ms = 30000; /* longer than a busy ensemble takes to elect */
	l->req.lost = lease_lost;
	l->req.lost_ctx = l;
	l->req.cb = lease_cb;
	l->req.data = l;
	CHECK(store_lease(st, &l->req) == KV_OK);
	test_loop_until(&w->e.loop, &l->done);
	CHECK_STATUS(l->req.err, KV_OK);
}

/* What nobody knows is put again. */
static void put_leased(struct zw *w, struct store *st, const char *key,
		       const char *value)
{
	struct store_op op = {.kind = STORE_OP_PUT,
			      .key = slice_str(key),
			      .value = slice_str(value),
			      .leased = true};
	struct store_write req;

	do {
		req = (struct store_write){0};
		ew_write(&w->e, st, &req, &op, 1);
	} while (req.err.status == KV_UNKNOWN_OUTCOME ||
		 req.err.status == KV_NOT_REACHABLE ||
		 req.err.status == KV_TIMED_OUT);
	CHECK_STATUS(req.err, KV_OK);
}

static int64_t owner(struct zw *w, const char *path)
{
	struct Stat st;

	return zk_hand_stat(w->hand, path, &st) ? st.ephemeralOwner : -1;
}

/* Each server once: that one, too, that the lease's connection is to. */
static void a_lease_outlives_servers(void **state)
{
	struct zk_server *s =
	    zk_server_start(&(struct zk_options){.nodes = 3, .tick_ms = 1500});
	struct store *st;
	struct lease l;
	int64_t session;
	struct zw w;

	(void)state;
	zw_open(&w, s, "auto");
	st = zw_store_at(&w, NULL, "", STORE_LEASES);
	take_lease(&w, st, &l);
	put_leased(&w, st, "/a", "0");
	session = owner(&w, "/t/a");
	CHECK(session > 0 || session < -1);
	for (unsigned node = 0; node < 3; node++) {
		char value[4];

		zk_server_kill(s, node);
		(void)snprintf(value, sizeof value, "%u", node + 1);
		put_leased(&w, st, "/a", value);
		put_leased(&w, st, "/b", value);
		zk_server_restart(s, node);
		CHECK(!l.lost);
		CHECK(owner(&w, "/t/a") == session);
		CHECK(owner(&w, "/t/b") == session);
		CHECK(zk_hand_holds(w.hand, "/t/a", value));
	}
	ew_shut(&w.e, st);
	CHECK(owner(&w, "/t/a") == session);
	zw_close(&w);
	zk_server_free(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_resume_tells_whose_they_are),
	    cmocka_unit_test(a_lease_outlives_servers),
	};
	const char *why = zk_server_missing(false);
	const char *filter = getenv("KVTEST_FILTER");
	int failed;

	if (why != NULL) {
		print_message("SKIP: %s\n", why);
		return 77;
	}
	if (filter != NULL) {
		cmocka_set_test_filter(filter);
	}
	server = zk_server_start(&(struct zk_options){.nodes = 1});
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	zk_server_free(server);
	return failed;
}
