/* test_etcd_thin.c: etcd behind a thin line. A call may take as long as the
 * line takes for it; what is late is one of which nothing moves.
 *
 *   store --> proxy, so many bytes a second --> etcd
 */
#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/test_etcd_world.h"

enum { WRITES = 8, SIZE = 250 * 1000, RATE = 300 * 1000, LATE_MS = 3000 };

struct one {
	struct store_write write;
	struct store_op op;
	char key[16];
	struct tcp_proxy *line;
	uint64_t sent; /* on the line when this one was answered */
	bool done;
};

static void on_written(struct store_write *req)
{
	struct one *o = req->data;

	o->sent = o->line->count->up;
	o->done = true;
}

static void start(struct store *st, struct one *o, struct tcp_proxy *line,
		  unsigned i, struct slice value)
{
	memset(o, 0, sizeof *o);
	(void)snprintf(o->key, sizeof o->key, "/k%u", i);
	o->line = line;
	o->op.kind = STORE_OP_PUT;
	o->op.key = slice_str(o->key);
	o->op.value = value;
	o->write.ops = &o->op;
	o->write.n_ops = 1;
	o->write.cb = on_written;
	o->write.data = o;
	CHECK(store_write(st, &o->write) == KV_OK);
}

static void a_thin_line_makes_nothing_late(void **state)
{
	static uint8_t bytes[SIZE];
	struct store_scan scan = {.limit = WRITES};
	struct one all[WRITES], small;
	struct tcp_proxy line;
	struct kv_err err;
	struct store *st;
	char uri[128];
	struct ew w;

	(void)state;
	ew_open(&w, &(struct etcd_options){.nodes = 1});
	tcp_proxy_start(&line, etcd_server_port(w.server, 0));
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%d/t?timeout_ms=%d",
		       line.port, LATE_MS);
	CHECK(ew_try_store(&w, &st, &err, uri) == KV_OK);
	CHECK_STATUS(ew_put(&w, st, "/first", slice_str("v")), KV_OK);
	tcp_proxy_shape(&line, 0, RATE);
	for (unsigned i = 0; i < WRITES; i++) {
		start(st, &all[i], &line, i, slice_of(bytes, sizeof bytes));
	}
	start(st, &small, &line, WRITES, slice_str("v"));
	for (unsigned i = 0; i < WRITES; i++) {
		test_loop_until(&w.loop, &all[i].done);
		CHECK_STATUS(all[i].write.err, KV_OK);
	}
	/* One after the other, and a small one passes them. */
	CHECK(all[0].sent < (uint64_t)WRITES * SIZE / 2);
	CHECK(small.done && small.sent < (uint64_t)WRITES * SIZE / 2);
	/* A page that takes longer than a call may be silent. */
	ew_scan(&w, st, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	CHECK(scan.page->n == WRITES);
	store_page_free(scan.page);
	ew_shut(&w, st);
	tcp_proxy_end(&line);
	ew_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_thin_line_makes_nothing_late),
	};

	if (!etcd_server_available()) {
		printf("SKIP: no etcd\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
