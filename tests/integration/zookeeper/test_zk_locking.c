/* test_zk_locking.c: locks on real servers: over TLS, cut off from them, while
 * a leader dies. What the played server of tests/unit/zookeeper/test_zk_lock.c
 * does is not asked again.
 */
#include "tests/lib/integration/test_zk_calls.h"

struct lock {
	struct store_lock_req req;
	bool done;
	bool lost;
	unsigned losses;
};

static void lock_cb(struct store_lock_req *req)
{
	((struct lock *)req->data)->done = true;
}

static void lock_lost(void *ctx, const struct kv_err *why KV_UNUSED)
{
	struct lock *l = ctx;

	l->lost = true;
	l->losses++;
}

static void lock_start(struct store *st, struct lock *l, uint32_t ttl_ms)
{
	memset(l, 0, sizeof *l);
	l->req.key = slice_str("/a/l");
	l->req.value = slice_str("me");
	l->req.ttl_ms = ttl_ms;
	l->req.lost = lock_lost;
	l->req.lost_ctx = l;
	l->req.cb = lock_cb;
	l->req.data = l;
	CHECK(store_lock(st, &l->req) == KV_OK);
}

static void lock_got(struct zw *w, struct lock *l)
{
	test_loop_until(&w->e.loop, &l->done);
	CHECK_STATUS(l->req.err, KV_OK);
}

static void unlock(struct zw *w, struct store *st, struct lock *l)
{
	struct lock back = {0};

	back.req = (struct store_lock_req){.key = l->req.key,
					   .token = l->req.token,
					   .cb = lock_cb,
					   .data = &back};
	CHECK(store_unlock(st, &back.req) == KV_OK);
	test_loop_until(&w->e.loop, &back.done);
	CHECK_STATUS(back.req.err, KV_OK);
}

static void write_cb(struct store_write *req)
{
	*(bool *)req->data = true;
}

/* A put that relies on the hold. */
static struct kv_err fenced(struct zw *w, struct store *st,
			    const struct lock *l, const char *value)
{
	bool done = false;
	struct store_op op = {.kind = STORE_OP_PUT,
			      .key = slice_str("/data"),
			      .value = slice_str(value)};
	struct store_write req = {.ops = &op,
				  .n_ops = 1,
				  .lock_key = l->req.key,
				  .lock_token = l->req.token,
				  .cb = write_cb,
				  .data = &done};

	CHECK(store_write(st, &req) == KV_OK);
	test_loop_until(&w->e.loop, &done);
	return req.err;
}

static bool exists(struct zw *w, const char *path)
{
	struct Stat st;

	return zk_hand_stat(w->hand, path, &st);
}

static void a_lock_over_tls(void **state)
{
	struct zk_server *s = zk_server_start(
	    &(struct zk_options){.tls = true, .client_cert = true});
	const char *dir = zk_server_dir(s);
	struct kv_err err;
	struct store *st;
	struct lock l;
	struct zw w;
	char uri[2048];

	(void)state;
	zw_open(&w, s, "auto");
	(void)snprintf(uri, sizeof uri,
		       "zks://%s/t?ca=%s/certs/ca.pem&cert=%s/certs/client.pem"
		       "&key=%s/certs/client.key",
		       zk_server_tls_endpoints(s), dir, dir, dir);
	CHECK(ew_try_store(&w.e, &st, &err, uri) == KV_OK);
	lock_start(st, &l, 0);
	lock_got(&w, &l);
	CHECK(exists(&w, "/t/a/l"));
	unlock(&w, st, &l);
	CHECK(!exists(&w, "/t/a"));
	ew_shut(&w.e, st);
	zw_close(&w);
	zk_server_free(s);
}

/* The network swallows everything: the holder knows by its own clock, the next
 * one by the server's, and what the first one left goes. */
static void a_holder_that_is_cut_off(void **state)
{
	struct zk_server *s =
	    zk_server_start(&(struct zk_options){.tick_ms = 500});
	struct tcp_proxy proxy;
	struct store *cut, *other;
	struct lock a, b;
	char hosts[64];
	struct zw w;

	(void)state;
	tcp_proxy_start(&proxy, zk_server_port(s, 0));
	(void)snprintf(hosts, sizeof hosts, "127.0.0.1:%d", proxy.port);
	zw_open(&w, s, "auto");
	cut = zw_store_at(&w, hosts, "&timeout_ms=2000", 0);
	other = zw_store(&w, "");
	lock_start(cut, &a, 1000);
	lock_got(&w, &a);
	CHECK_STATUS(fenced(&w, other, &a, "first"), KV_OK);
	lock_start(other, &b, 10000);
	process_freeze(proxy.pid);
	test_loop_until(&w.e.loop, &a.lost);
	lock_got(&w, &b);
	CHECK(b.req.token > a.req.token);
	CHECK_STATUS(fenced(&w, other, &a, "late"), KV_CANNOT_LOCK);
	CHECK_STATUS(fenced(&w, other, &b, "second"), KV_OK);
	CHECK(zk_hand_holds(w.hand, "/t/data", "second"));
	process_thaw(proxy.pid);
	/* It may have it again. */
	lock_start(cut, &a, 1000);
	unlock(&w, other, &b);
	lock_got(&w, &a);
	unlock(&w, cut, &a);
	CHECK(a.losses == 0 && b.losses == 0);
	CHECK(!exists(&w, "/t/a"));
	ew_shut(&w.e, cut);
	ew_shut(&w.e, other);
	zw_close(&w);
	tcp_proxy_end(&proxy);
	zk_server_free(s);
}

/* The session is the ensemble's: another server goes on with it. */
static void servers_die_and_the_lock_stays(void **state)
{
	struct zk_server *s = zk_server_start(&(struct zk_options){.nodes = 3});
	struct store *holds, *waits;
	struct kv_err err;
	struct lock a, b;
	struct zw w;

	(void)state;
	zw_open(&w, s, "auto");
	holds = zw_store(&w, "");
	waits = zw_store(&w, "");
	lock_start(holds, &a, 10000);
	lock_got(&w, &a);
	lock_start(waits, &b, 10000);
	for (unsigned node = 0; node < 3; node++) {
		/* Each of them, so that of each store its own is met. */
		zk_server_kill(s, node);
		do { /* the write's own connection may be lost, too */
			err = fenced(&w, waits, &a, "still");
		} while (err.status == KV_UNKNOWN_OUTCOME ||
			 err.status == KV_NOT_REACHABLE);
		CHECK_STATUS(err, KV_OK);
		CHECK(!b.done && !a.lost);
		zk_server_restart(s, node);
	}
	unlock(&w, holds, &a);
	lock_got(&w, &b);
	unlock(&w, waits, &b);
	CHECK(!exists(&w, "/t/a"));
	ew_shut(&w.e, holds);
	ew_shut(&w.e, waits);
	zw_close(&w);
	zk_server_free(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_lock_over_tls),
	    cmocka_unit_test(a_holder_that_is_cut_off),
	    cmocka_unit_test(servers_die_and_the_lock_stays),
	};
	const char *why = zk_server_missing(false);
	const char *filter = getenv("KVTEST_FILTER");

	if (why != NULL) {
		print_message("SKIP: %s\n", why);
		return 77;
	}
	if (filter != NULL) {
		cmocka_set_test_filter(filter);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
