/* test_consul_http.c: an answer that ends early, wherever that is, is none; a
 * token that was replaced in its file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "store/consul/client/consul_http.h"
#include "tests/lib/loop.h"

static const char answer[] = "HTTP/1.1 100 Continue\r\n"
			     "X-Consul-Index: 7\r\n"
			     "\r\n"
			     "HTTP/1.1 200 OK\r\n"
			     "Content-Type: application/json\r\n"
			     "x-consul-INDEX:  12 \r\n"
			     "X-Consul-Results-Filtered-By-ACLs: true\r\n"
			     "X-Consul-KnownLeader: true\r\n"
			     "Content-Length: 4\r\n"
			     "\r\n"
			     "true";

static const char refusal[] = "HTTP/1.1 403 Forbidden\r\n"
			      "Content-Length: 13\r\n"
			      "\r\n"
			      "ACL not found";

/* A server that sends the first `n` bytes of the answer, and hangs up. */
struct world {
	struct test_loop loop;
	uv_tcp_t listener;
	uv_tcp_t peer;
	uv_write_t write;
	size_t n;
	const char *token; /* NULL: all are taken */
	unsigned refused;
	struct http_client http;
	struct http_call call;
	bool done;
	char port[8];
};

static void on_alloc(uv_handle_t *h, size_t size, uv_buf_t *buf)
{
	static char bytes[4096];

	(void)h;
	(void)size;
	*buf = uv_buf_init(bytes, sizeof bytes);
}

static void on_written(uv_write_t *req, int status)
{
	(void)status;
	uv_close((uv_handle_t *)req->handle, NULL);
}

static void on_request(uv_stream_t *peer, ssize_t n, const uv_buf_t *buf)
{
	struct world *w = peer->data;
	uv_buf_t part = uv_buf_init((char *)(uintptr_t)answer, (unsigned)w->n);

	(void)uv_read_stop(peer);
	if (n > 0 && w->token != NULL &&
	    memmem(buf->base, (size_t)n, w->token, strlen(w->token)) == NULL) {
		part =
		    uv_buf_init((char *)(uintptr_t)refusal, sizeof refusal - 1);
		w->refused++;
	}
	if (n > 0) {
		assert_int_equal(
		    uv_write(&w->write, peer, &part, 1, on_written), 0);
	} else {
		uv_close((uv_handle_t *)peer, NULL);
	}
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct world *w = listener->data;

	assert_int_equal(status, 0);
	assert_int_equal(uv_tcp_init(&w->loop.uv, &w->peer), 0);
	w->peer.data = w;
	assert_int_equal(uv_accept(listener, (uv_stream_t *)&w->peer), 0);
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&w->peer, on_alloc, on_request), 0);
}

static void listen_for(struct world *w, char *port, size_t size)
{
	struct sockaddr_in at;
	int n = sizeof at;

	assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &at), 0);
	assert_int_equal(uv_tcp_init(&w->loop.uv, &w->listener), 0);
	w->listener.data = w;
	assert_int_equal(
	    uv_tcp_bind(&w->listener, (const struct sockaddr *)&at, 0), 0);
	assert_int_equal(
	    uv_listen((uv_stream_t *)&w->listener, 8, on_connection), 0);
	assert_int_equal(
	    uv_tcp_getsockname(&w->listener, (struct sockaddr *)&at, &n), 0);
	(void)snprintf(port, size, "%d", ntohs(at.sin_port));
}

static void init_client(struct world *w, struct http_client *c,
			const char *port)
{
	struct kv_err err = {0};

	c->sched = w->loop.sched;
	c->servers.timeout_ms = 30000;
	c->servers.n = 1;
	c->servers.all = kv_calloc(1, sizeof *c->servers.all);
	assert_non_null(c->servers.all);
	c->servers.all[0].host = kv_strdup("127.0.0.1");
	c->servers.all[0].port = kv_strdup(port);
	assert_int_equal(http_init(c, &err), KV_OK);
}

static void set_up(struct world *w)
{
	memset(w, 0, sizeof *w);
	test_loop_open(&w->loop);
	listen_for(w, w->port, sizeof w->port);
	init_client(w, &w->http, w->port);
}

static void on_closed(void *ctx)
{
	*(bool *)ctx = true;
}

static void tear_down(struct world *w)
{
	w->done = false;
	http_close(&w->http, on_closed, &w->done);
	test_loop_until(&w->loop, &w->done);
	uv_close((uv_handle_t *)&w->listener, NULL);
	test_loop_close(&w->loop);
}

static void on_done(struct http_call *call)
{
	*(bool *)call->ctx = true;
}

/* The status of a call that gets n bytes of the answer. */
static int ask(struct world *w, size_t n, bool mutates)
{
	struct http_call *call = &w->call;
	int status;

	w->n = n;
	w->done = false;
	buf_str(&call->path, "/v1/txn");
	if (mutates) {
		buf_str(&call->body, "[]");
	}
	call->mutates = mutates;
	call->done = on_done;
	call->ctx = &w->done;
	http_start(&w->http, call);
	test_loop_until(&w->loop, &w->done);
	status = http_check(call, false);
	if (status == KV_OK) {
		assert_int_equal(call->head.index, 12);
		assert_true(call->head.filtered);
		assert_false(call->head.no_leader);
		assert_int_equal(call->reply.n, 4);
	}
	http_call_reset(call);
	return status;
}

static void an_answer_is_no_larger_than_asked_for(void **state)
{
	size_t whole = sizeof answer - 1;
	struct world w;

	(void)state;
	set_up(&w);
	w.call.max_reply = 4;
	assert_int_equal(ask(&w, whole, false), KV_OK);
	w.call.max_reply = 3;
	assert_int_equal(ask(&w, whole, false), KV_BROKEN);
	assert_non_null(
	    strstr(w.call.err.text, "larger than any valid response"));
	tear_down(&w);
}

static void a_part_of_an_answer_is_none(void **state)
{
	size_t whole = sizeof answer - 1;
	struct world w;

	(void)state;
	set_up(&w);
	for (size_t n = 0; n < whole; n++) {
		int read = ask(&w, n, false);
		int write = ask(&w, n, true);

		if (read != KV_NOT_REACHABLE || write != KV_UNKNOWN_OUTCOME) {
			fail_msg("%zu bytes: a read ends with %s, a write "
				 "with %s",
				 n, kv_status_text(read),
				 kv_status_text(write));
		}
	}
	assert_int_equal(ask(&w, whole, false), KV_OK);
	assert_int_equal(ask(&w, whole, true), KV_OK);
	tear_down(&w);
}

static void replace_token(int fd, const char *token)
{
	size_t n = strlen(token);

	assert_int_equal(ftruncate(fd, 0), 0);
	assert_int_equal(pwrite(fd, token, n, 0), n);
}

/* As a URI with NAME=file:PATH gives it. */
static void take_secret(struct secret *secret, const char *name,
			const char *path)
{
	const struct option_row rows[] = {
	    {name, OPTION_STR, NULL, NULL, true, ""},
	    {NULL, OPTION_STR, NULL, NULL, false, NULL}};
	struct option_value given = {(char *)(uintptr_t)name,
				     kv_asprintf("file:%s", path)};
	struct servers_text text = {
	    .who = "consul", .rows = rows, .given = &given, .n_given = 1};

	*secret = (struct secret){
	    .name = name, .fits = http_is_token, .expected = "a line"};
	assert_int_equal(secret_read(&text, secret, NULL), KV_OK);
	kv_free(given.value);
}

static void a_token_is_replaced_in_its_file(void **state)
{
	size_t whole = sizeof answer - 1;
	char path[] = "/tmp/kvtest-token-XXXXXX";
	int fd = mkstemp(path);
	struct world w;

	(void)state;
	assert_true(fd >= 0);
	set_up(&w);
	replace_token(fd, "first\n");
	take_secret(&w.http.token, "token", path);
	w.token = "X-Consul-Token: first\r\n";
	assert_int_equal(ask(&w, whole, false), KV_OK);
	/* Not before it is in the file. */
	w.token = "X-Consul-Token: second\r\n";
	assert_int_equal(ask(&w, whole, false), KV_DENIED);
	assert_int_equal(w.refused, 1);
	replace_token(fd, "second\n");
	assert_int_equal(ask(&w, whole, true), KV_OK);
	assert_int_equal(w.refused, 2);
	assert_int_equal(ask(&w, whole, false), KV_OK);
	assert_int_equal(w.refused, 2);
	/* One that cannot be read, or is none, replaces nothing. */
	w.token = "X-Consul-Token: third\r\n";
	replace_token(fd, "");
	assert_int_equal(ask(&w, whole, true), KV_DENIED);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(ask(&w, whole, false), KV_DENIED);
	w.token = "X-Consul-Token: second\r\n";
	assert_int_equal(ask(&w, whole, false), KV_OK);
	tear_down(&w);
	(void)close(fd);
}

/* A token that was good, right after the server was away. */
static void a_server_that_starts_refuses_nothing(void **state)
{
	size_t whole = sizeof answer - 1;
	struct world w;

	(void)state;
	set_up(&w);
	assert_int_equal(ask(&w, 0, false), KV_NOT_REACHABLE);
	w.token = "nobody";
	assert_int_equal(ask(&w, whole, false), KV_DENIED);
	w.token = NULL;
	assert_int_equal(ask(&w, whole, false), KV_OK);
	assert_int_equal(ask(&w, 0, false), KV_NOT_REACHABLE);
	w.token = "nobody";
	assert_int_equal(ask(&w, whole, false), KV_NOT_REACHABLE);
	assert_int_equal(ask(&w, whole, true), KV_NOT_REACHABLE);
	w.http.failed_ms -= HTTP_START_MS;
	assert_int_equal(ask(&w, whole, false), KV_DENIED);
	tear_down(&w);
}

static void so_is_the_password_of_a_proxy(void **state)
{
	size_t whole = sizeof answer - 1;
	char path[] = "/tmp/kvtest-password-XXXXXX";
	int fd = mkstemp(path);
	struct world w;

	(void)state;
	assert_true(fd >= 0);
	set_up(&w);
	w.http.user.text = kv_strdup("ann");
	replace_token(fd, "first\n");
	take_secret(&w.http.password, "password", path);
	replace_token(fd, "second\n");
	w.token = "Authorization: Basic YW5uOnNlY29uZA==\r\n"; /* ann:second */
	assert_int_equal(ask(&w, whole, true), KV_OK);
	assert_int_equal(w.refused, 1);
	assert_int_equal(unlink(path), 0);
	tear_down(&w);
	(void)close(fd);
}

/* A client whose owner frees it as soon as it is closed. */
struct brief {
	struct http_client client;
	struct http_call call;
	bool *closed;
};

static void free_brief(void *ctx)
{
	struct brief *b = ctx;

	*b->closed = true;
	kv_free(b);
}

static void close_brief(struct http_call *call)
{
	struct brief *b = kv_container_of(call, struct brief, call);

	assert_int_equal(call->err.status, KV_NOT_REACHABLE);
	http_call_reset(call);
	http_close(&b->client, free_brief, b);
	assert_false(*b->closed);
}

/* The last call ends, and its owner closes the client at once. */
static void closed_when_a_call_ends(void **state)
{
	struct brief *b = kv_calloc(1, sizeof *b);
	struct world w;
	bool closed = false;

	(void)state;
	assert_non_null(b);
	set_up(&w);
	init_client(&w, &b->client, w.port);
	b->closed = &closed;
	b->call.need_epoch = 99; /* it fails without a connection */
	b->call.done = close_brief;
	buf_str(&b->call.path, "/v1/txn");
	http_start(&b->client, &b->call);
	test_loop_until(&w.loop, &closed);
	tear_down(&w);
}

/* The client remembers an address at which nothing listens any more. */
static void a_call_follows_a_server_that_has_moved(void **state)
{
	struct http_host *host;
	struct world w;

	(void)state;
	set_up(&w);
	kv_free(w.http.servers.all[0].host);
	w.http.servers.all[0].host = kv_strdup("localhost");
	kv_free(w.http.bases[0]);
	w.http.bases[0] = kv_asprintf("http://localhost:%s", w.port);
	host = &w.http.hosts[0];
	*host = (struct http_host){.is_name = true, .known = true};
	assert_true(addresses_parse("127.0.0.2", &host->resolved.addresses));

	assert_int_equal(ask(&w, sizeof answer - 1, true), KV_OK);
	assert_int_equal(w.http.epoch, 2);
	tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_part_of_an_answer_is_none),
	    cmocka_unit_test(an_answer_is_no_larger_than_asked_for),
	    cmocka_unit_test(a_token_is_replaced_in_its_file),
	    cmocka_unit_test(a_server_that_starts_refuses_nothing),
	    cmocka_unit_test(so_is_the_password_of_a_proxy),
	    cmocka_unit_test(closed_when_a_call_ends),
	    cmocka_unit_test(a_call_follows_a_server_that_has_moved),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
