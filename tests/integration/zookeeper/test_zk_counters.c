/* test_zk_counters.c: raising the counters of sequential names to those of
 * another tree, on real servers: the names that clients get afterwards. The two
 * trees are /s and /t of one server.
 */
#include "store/internal/backup.h"
#include "tests/lib/integration/test_zk_calls.h"

static struct zk_server *servers[2]; /* 3.8, and 3.4 where it can be had */

/* What one call has done. `behind` is kept as text: "KEY NEXT WANTED WHY;". */
struct raised {
	bool done;
	struct kv_err err;
	uint64_t raised, steps, n_behind;
	char behind[512];
};

static void raised_cb(struct store_counters *req)
{
	struct raised *r = req->data;
	size_t n = 0;

	r->done = true;
	r->err = req->err;
	r->raised = req->raised;
	r->steps = req->steps;
	r->n_behind = req->n_behind;
	for (size_t i = 0; i < req->n_behind && n < sizeof r->behind; i++) {
		const struct store_behind *b = &req->behind[i];

		n += (size_t)snprintf(
		    r->behind + n, sizeof r->behind - n, "%.*s %llu %llu %s;",
		    (int)b->key.n, (const char *)b->key.p,
		    (unsigned long long)b->next, (unsigned long long)b->wanted,
		    b->refused == NULL ? "far" : b->refused);
	}
}

struct world {
	struct zw w;
	struct store *from, *to;
	struct store_counters req;
};

static void world_open(struct world *c, struct zk_server *s, const char *reader)
{
	char uri[256];

	memset(c, 0, sizeof *c);
	zw_open(&c->w, s, reader);
	zk_hand_delete_all(c->w.hand, "/s");
	(void)snprintf(uri, sizeof uri, "zk://%s/s?reader=%s",
		       zk_server_endpoints(s), reader);
	CHECK(store_open(&c->w.e.registry, c->w.e.loop.sched, uri, 0, &c->from,
			 NULL) == KV_OK);
	c->to = zw_store(&c->w, "");
}

static void world_close(struct world *c)
{
	ew_shut(&c->w.e, c->to);
	ew_shut(&c->w.e, c->from);
	zw_close(&c->w);
}

static void start(struct world *c, struct raised *r, uint64_t most)
{
	memset(r, 0, sizeof *r);
	c->req.from = c->from;
	c->req.most = most;
	c->req.cb = raised_cb;
	c->req.data = r;
	CHECK(store_raise_counters(c->to, &c->req) == KV_OK);
}

static struct raised raise_to(struct world *c, uint64_t most)
{
	struct raised r;

	start(c, &r, most);
	test_loop_until(&c->w.e.loop, &r.done);
	return r;
}

/* The number that the next sequential child gets. */
static long next_name(struct world *c, const char *dir)
{
	char path[256], made[256];

	(void)snprintf(path, sizeof path, "%s/n-", dir);
	CHECK(zoo_create(c->w.hand, path, "", 0, &ZOO_OPEN_ACL_UNSAFE,
			 ZOO_SEQUENCE, made, sizeof made) == ZOK);
	return strtol(made + strlen(path), NULL, 10);
}

/* So many children come and go, and `stay` remain. */
static void turn_over(struct world *c, const char *dir, unsigned n,
		      unsigned stay)
{
	zk_hand_fill(c->w.hand, dir, "c%u", n, 1);
	for (unsigned i = stay; i < n; i++) {
		char path[256];

		(void)snprintf(path, sizeof path, "%s/c%u", dir, i);
		CHECK(zk_hand_delete(c->w.hand, path));
	}
}

/* ---- the tests ----------------------------------------------------------- */

static void queues_go_on(struct zk_server *s, const char *reader)
{
	static const char *const dirs[] = {"",	   "/q",      "/q/deep",
					   "/q-x", "/q-x/in", "/r"};
	struct world c;
	struct raised r;

	world_open(&c, s, reader);
	turn_over(&c, "/s/q", 60, 3);
	turn_over(&c, "/s/q/deep", 1300, 0);
	turn_over(&c, "/s/q-x/in", 5, 5);
	turn_over(&c, "/s/r", 9, 0);
	turn_over(&c, "/s/gone", 9, 1);
	turn_over(&c, "/t/q", 3, 3);
	turn_over(&c, "/t/q/deep", 0, 0);
	turn_over(&c, "/t/q-x/in", 20, 1); /* further than the source */
	turn_over(&c, "/t/r", 0, 0);
	zk_hand_put_text(c.w.hand, "/t/q/deep", "");
	zk_hand_put_text(c.w.hand, "/t/r", "");
	r = raise_to(&c, 1000000);
	CHECK_STATUS(r.err, KV_OK);
	CHECK(r.steps > 1300 + 50 && r.raised >= 3 && r.n_behind == 0);
	for (size_t i = 0; i < KV_COUNT(dirs); i++) {
		char from[64], to[64];
		long wanted, next;

		(void)snprintf(from, sizeof from, "/s%s", dirs[i]);
		(void)snprintf(to, sizeof to, "/t%s", dirs[i]);
		wanted = next_name(&c, from);
		next = next_name(&c, to);
		if (strcmp(dirs[i], "/q-x/in") == 0) {
			CHECK(next == 20);
		} else if (next != wanted) {
			fail_msg("%s: %ld, not %ld", to, next, wanted);
		}
	}
	CHECK(!zk_hand_stat(c.w.hand, "/t/gone", &(struct Stat){0}));
	r = raise_to(&c, 1000000);
	CHECK_STATUS(r.err, KV_OK);
	CHECK(r.raised == 0 && r.steps == 0);
	world_close(&c);
}

static void a_copied_queue_goes_on(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		queues_go_on(servers[0], zw_readers[i]);
	}
}

static void so_it_does_on_an_old_server(void **state)
{
	(void)state;
	if (servers[1] == NULL) {
		print_message("SKIP: no ZooKeeper 3.4\n");
		skip();
	}
	queues_go_on(servers[1], "auto");
}

static bool not_hidden(void *ctx, struct slice key)
{
	return !slice_starts(key, slice_str(ctx));
}

/* What cannot be raised is listed, and stops nothing else. */
static void what_stays_behind_is_listed(void **state)
{
	struct world c;
	struct raised r;
	zhandle_t *other;

	(void)state;
	world_open(&c, servers[0], "auto");
	turn_over(&c, "/s/far", 400, 0);
	turn_over(&c, "/s/closed", 40, 1);
	turn_over(&c, "/s/near", 40, 1);
	turn_over(&c, "/s/hidden", 40, 1);
	zk_hand_put_text(c.w.hand, "/t/far", "");
	zk_hand_put_text(c.w.hand, "/t/near", "");
	zk_hand_put_text(c.w.hand, "/t/hidden", "");
	zk_hand_put_text(c.w.hand, "/t/closed", "");
	other = zk_hand_open(zk_server_endpoints(servers[0]), 4000);
	zk_hand_auth(other, "m:mpw");
	zk_hand_leave(other, "/t/closed", "r");
	c.req.carries = not_hidden;
	c.req.ctx = (void *)(uintptr_t)"/hidden";
	r = raise_to(&c, 300);
	CHECK_STATUS(r.err, KV_OK);
	assert_string_equal(r.behind,
			    "/far 0 400 far;/closed 0 40 no permission;");
	CHECK(next_name(&c, "/t/near") == 40);
	CHECK(next_name(&c, "/t/hidden") == 0);
	zk_hand_close(other);
	world_close(&c);
}

static void given_cb(struct store_backup *req)
{
	*(bool *)req->data = true;
}

/* The counters of a watch arrive while the whole source is being read. */
static void two_requests_share_the_steps(void **state)
{
	struct store_parent given[] = {
	    {.key = slice_str("/q"), .counter = 6000},
	    {.key = slice_str("/missing"), .counter = 5},
	    {.key = slice_str("/far"), .counter = 20000},
	    {.key = slice_str("/"), .counter = 30}};
	struct store_parents list = {.items = given, .n = KV_COUNT(given)};
	bool done = false;
	struct store_backup req = {.action = STORE_RAISE_COUNTERS,
				   .parents = &list,
				   .most_steps = 10000,
				   .cb = given_cb,
				   .data = &done};
	struct world c;
	long next;

	(void)state;
	world_open(&c, servers[0], "auto");
	turn_over(&c, "/s/q", 6000, 0);
	zk_hand_put_text(c.w.hand, "/t/q", "");
	zk_hand_put_text(c.w.hand, "/t/far", "");
	CHECK(store_backup(c.to, &req) == KV_OK);
	CHECK_STATUS(raise_to(&c, 1000000).err, KV_OK);
	test_loop_until(&c.w.e.loop, &done);
	CHECK_STATUS(req.err, KV_OK);
	next = next_name(&c, "/t/q");
	CHECK(next >= 6000 && next <= 7000); /* one multi may be sent twice */
	CHECK(!given[0].is_gone && given[1].is_gone);
	CHECK(next_name(&c, "/t/far") == 0);
	CHECK(next_name(&c, "/t") == 30);
	world_close(&c);
}

/* It ends at any time, with one callback. */
static void it_can_be_canceled(void **state)
{
	struct world c;
	struct raised r;

	(void)state;
	world_open(&c, servers[0], "auto");
	turn_over(&c, "/s/q", 2500, 0);
	zk_hand_put_text(c.w.hand, "/t/q", "");
	for (int turns = 0; turns < 60; turns += 3) {
		start(&c, &r, 1000000);
		test_loop_turns(&c.w.e.loop, (unsigned)turns);
		store_cancel(&c.req.req);
		test_loop_until(&c.w.e.loop, &r.done);
		CHECK(r.err.status == KV_CANCELED || r.err.status == KV_OK);
	}
	r = raise_to(&c, 1000000);
	CHECK_STATUS(r.err, KV_OK);
	CHECK(next_name(&c, "/t/q") >= 2500);
	start(&c, &r, 1000000); /* and closing the store ends it, too */
	ew_shut(&c.w.e, c.to);
	CHECK(r.done && r.err.status == KV_CANCELED);
	c.to = zw_store(&c.w, "");
	world_close(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_copied_queue_goes_on),
	    cmocka_unit_test(so_it_does_on_an_old_server),
	    cmocka_unit_test(what_stays_behind_is_listed),
	    cmocka_unit_test(two_requests_share_the_steps),
	    cmocka_unit_test(it_can_be_canceled),
	};
	static const struct zk_options plain = {.nodes = 1};
	static const struct zk_options old = {.nodes = 1, .old = true};
	const char *missing = zk_server_missing(false);
	int failed;

	if (missing != NULL) {
		fprintf(stderr, "SKIP: %s\n", missing);
		return 77;
	}
	servers[0] = zk_server_start(&plain);
	if (zk_server_missing(true) == NULL) {
		servers[1] = zk_server_start(&old);
	}
	cmocka_set_test_filter(getenv("KVTEST_ONLY"));
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	zk_server_free(servers[1]);
	zk_server_free(servers[0]);
	return failed;
}
