/* test_consul_handshakes.c: a client sets up few TLS connections at a time, so
 * that a slow machine finishes each within the server's limit. */
#include "tests/lib/integration/test_consul_world.h"

static size_t connections_of(const struct store *st)
{
	const struct list *all = &consul_of(st)->http->sockets;
	size_t n = 0;

	for (const struct list *l = all->next; l != all; l = l->next) {
		n++;
	}
	return n;
}

/* A frozen server completes no handshake, but its kernel accepts connections.
 */
static void few_handshakes_run_at_a_time(void **state)
{
	struct store_scan scans[HTTP_CONNECTIONS_MORE];
	bool done[KV_COUNT(scans)] = {false};
	char uri[3 * TEMP_PATH_MAX + 256];
	struct kv_err err;
	struct store *st;
	struct world w;
	const char *dir;

	(void)state;
	world_open(&w, &(struct consul_options){.tls = true});
	dir = consul_server_dir(w.server);
	(void)snprintf(uri, sizeof uri,
		       "consuls://127.0.0.1:%d/t?timeout_ms=120s"
		       "&ca=%s/certs/ca.pem&cert=%s/certs/client.pem"
		       "&key=%s/certs/client.key",
		       consul_server_tls_port(w.server), dir, dir, dir);
	CHECK(ew_try_store(&w.e, &st, &err, uri) == KV_OK);
	consul_server_freeze(w.server);
	for (size_t i = 0; i < KV_COUNT(scans); i++) {
		scans[i] =
		    (struct store_scan){.cb = ew_scan_cb, .data = &done[i]};
		CHECK(store_scan(st, &scans[i]) == KV_OK);
	}
	while (connections_of(st) < HTTP_HANDSHAKES) {
		(void)uv_run(&w.e.loop.uv, UV_RUN_ONCE);
	}
	test_loop_turns(&w.e.loop, 100);
	CHECK(connections_of(st) == HTTP_HANDSHAKES);

	consul_server_thaw(w.server);
	for (size_t i = 0; i < KV_COUNT(scans); i++) {
		test_loop_until(&w.e.loop, &done[i]);
		CHECK_STATUS(scans[i].err, KV_OK);
		store_page_free(scans[i].page);
	}
	CHECK(connections_of(st) > HTTP_HANDSHAKES);
	ew_shut(&w.e, st);
	world_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(few_handshakes_run_at_a_time),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
