/* test_consul_alone.c: a put that goes alone, at a server that says what it is
 * told to: what the outcome is when an answer is lost, or when another was
 * faster than the read that asks for the put's version. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "store/consul/client/consul_buf.h"
#include "store/consul/consul.h"
#include "tests/lib/loop.h"

enum { LARGE = 70000 }; /* than a transaction of 65536 bytes */

/* An answer; code 0: none, the server hangs up. -1: none, it waits. */
struct says {
	int code;
	const char *body;
};

struct world {
	struct test_loop loop;
	struct store_registry registry;
	uv_tcp_t listener;
	struct store *st;
	struct says put;
	struct says read;
	unsigned puts;
	bool reading;
	uint8_t value[LARGE];
	struct store_op op;
	struct store_write write;
	bool done;
};

/* ---- the server ---------------------------------------------------------- */

struct peer {
	uv_tcp_t tcp;
	uv_write_t write;
	struct world *world;
	struct consul_buf in;
	struct consul_buf out;
	char bytes[65536];
};

static void on_gone(uv_handle_t *h)
{
	struct peer *p = h->data;

	buf_free(&p->in);
	buf_free(&p->out);
	free(p);
}

static void hang_up(struct peer *p)
{
	if (!uv_is_closing((uv_handle_t *)&p->tcp)) {
		uv_close((uv_handle_t *)&p->tcp, on_gone);
	}
}

static void on_alloc(uv_handle_t *h, size_t size, uv_buf_t *buf)
{
	struct peer *p = h->data;

	(void)size;
	*buf = uv_buf_init(p->bytes, sizeof p->bytes);
}

static void answer(struct peer *p, struct says says)
{
	uv_buf_t out;

	if (says.code <= 0) {
		if (says.code == 0) {
			hang_up(p);
		}
		return;
	}
	p->out.n = 0;
	buf_str(&p->out, "HTTP/1.1 ");
	buf_num(&p->out, (uint64_t)says.code);
	buf_str(&p->out, " So\r\nX-Consul-Index: 9\r\nContent-Length: ");
	buf_num(&p->out, strlen(says.body));
	buf_str(&p->out, "\r\n\r\n");
	buf_str(&p->out, says.body);
	out = uv_buf_init((char *)p->out.p, (unsigned)p->out.n);
	assert_int_equal(
	    uv_write(&p->write, (uv_stream_t *)&p->tcp, &out, 1, NULL), 0);
}

static bool has(const struct consul_buf *b, const char *text)
{
	return memmem(b->p, b->n, text, strlen(text)) != NULL;
}

/* Has all of a request come? */
static bool is_whole(const struct consul_buf *in)
{
	static const char needle[] = "Content-Length: ";
	const uint8_t *end = memmem(in->p, in->n, "\r\n\r\n", 4);
	const char *length;

	if (end == NULL) {
		return false;
	}
	length =
	    memmem(in->p, (size_t)(end - in->p), needle, sizeof needle - 1);
	assert_non_null(length);
	return in->n == (size_t)(end + 4 - in->p) +
			    strtoul(length + sizeof needle - 1, NULL, 10);
}

static void on_bytes(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
	struct peer *p = s->data;
	struct world *w = p->world;

	if (n < 0) {
		hang_up(p);
		return;
	}
	buf_add(&p->in, buf->base, (size_t)n);
	if (!is_whole(&p->in)) {
		return;
	}
	if (has(&p->in, "PUT /v1/kv/x/a?flags=7&cas=0 ")) {
		w->puts++;
		answer(p, w->put);
	} else if (has(&p->in, "PUT /v1/kv/x/kvmirror-no-such-key?")) {
		answer(p, (struct says){200, "false"});
	} else if (has(&p->in, "\"get\"")) {
		w->reading = true;
		answer(p, w->read);
	} else {
		answer(p, (struct says){409, "{\"Errors\":[]}"});
	}
	p->in.n = 0;
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct peer *p = calloc(1, sizeof *p);

	assert_int_equal(status, 0);
	assert_non_null(p);
	p->world = listener->data;
	assert_int_equal(uv_tcp_init(listener->loop, &p->tcp), 0);
	p->tcp.data = p;
	assert_int_equal(uv_accept(listener, (uv_stream_t *)&p->tcp), 0);
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&p->tcp, on_alloc, on_bytes), 0);
}

/* ---- surroundings -------------------------------------------------------- */

static int set_up(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};
	struct sockaddr_in at;
	int n = sizeof at;
	char uri[128];

	assert_non_null(w);
	*state = w;
	memset(w->value, 'v', LARGE);
	test_loop_open(&w->loop);
	assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &at), 0);
	assert_int_equal(uv_tcp_init(&w->loop.uv, &w->listener), 0);
	w->listener.data = w;
	assert_int_equal(
	    uv_tcp_bind(&w->listener, (const struct sockaddr *)&at, 0), 0);
	assert_int_equal(
	    uv_listen((uv_stream_t *)&w->listener, 8, on_connection), 0);
	assert_int_equal(
	    uv_tcp_getsockname(&w->listener, (struct sockaddr *)&at, &n), 0);
	(void)snprintf(uri, sizeof uri,
		       "consul://127.0.0.1:%d/x?txn_max_bytes=65536",
		       ntohs(at.sin_port));
	assert_int_equal(store_register(&w->registry, &store_consul_ops, NULL),
			 KV_OK);
	assert_int_equal(store_open(&w->registry, w->loop.sched, uri,
				    STORE_ATTRS, &w->st, &err),
			 KV_OK);
	return 0;
}

static void on_closed(void *ctx)
{
	*(bool *)ctx = true;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	w->done = false;
	store_close(w->st, on_closed, &w->done);
	test_loop_until(&w->loop, &w->done);
	uv_close((uv_handle_t *)&w->listener, NULL);
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
	free(w);
	return 0;
}

static void on_write(struct store_write *req)
{
	*(bool *)req->data = true;
}

static void start(struct world *w, struct says put, struct says read)
{
	static const uint8_t flags[8] = {0, 0, 0, 0, 0, 0, 0, 7};

	w->put = put;
	w->read = read;
	w->puts = 0;
	w->done = w->reading = false;
	w->op = (struct store_op){.kind = STORE_OP_PUT,
				  .guard = STORE_GUARD_ABSENT,
				  .key = slice_str("/a"),
				  .value = slice_of(w->value, LARGE),
				  .attrs = slice_of(flags, sizeof flags)};
	w->write = (struct store_write){
	    .ops = &w->op, .n_ops = 1, .cb = on_write, .data = &w->done};
	assert_int_equal(store_write(w->st, &w->write), KV_OK);
}

/* It is sent once, whatever comes of it. */
static void expect(struct world *w, struct says put, struct says read,
		   int status)
{
	start(w, put, read);
	test_loop_until(&w->loop, &w->done);
	if (w->write.err.status != status || w->op.status != status) {
		fail_msg("%d %s, %d %s: %s (%s)", put.code, put.body, read.code,
			 read.body, kv_status_name(w->write.err.status),
			 w->write.err.text);
	}
	assert_int_equal(w->puts, 1);
}

/* What is read: the value's first `n` bytes, with those Flags. Free it. */
static char *pair(struct world *w, size_t n, unsigned flags)
{
	struct consul_buf b = {0};

	buf_str(&b, "{\"Results\":[{\"KV\":{\"Key\":\"x/a\",\"Value\":\"");
	buf_base64(&b, slice_of(w->value, n));
	buf_str(&b, "\",\"ModifyIndex\":12,\"Flags\":");
	buf_num(&b, flags);
	buf_str(&b, "}}],\"Errors\":null}");
	buf_end(&b);
	assert_false(b.failed);
	return (char *)b.p;
}

/* ---- tests --------------------------------------------------------------- */

static const struct says silence = {0, ""};
static const struct says yes = {200, "true"};

static void the_version_is_that_of_the_own_value(void **state)
{
	struct world *w = *state;
	char *ours = pair(w, LARGE, 7);
	char *shorter = pair(w, LARGE - 1, 7);
	char *flagged = pair(w, LARGE, 8);

	expect(w, yes, (struct says){200, ours}, KV_OK);
	assert_int_equal(w->op.version.a, 12);
	assert_int_equal(w->op.index, 12);
	assert_int_equal(w->write.origin.index, 12);
	expect(w, yes, (struct says){200, shorter}, KV_UNKNOWN_OUTCOME);
	expect(w, yes, (struct says){200, flagged}, KV_UNKNOWN_OUTCOME);
	expect(w, yes,
	       (struct says){409, "{\"Errors\":[{\"OpIndex\":0,\"What\":"
				  "\"key \\\"x/a\\\" doesn't exist\"}]}"},
	       KV_UNKNOWN_OUTCOME);
	assert_int_equal(w->op.version.a, 0);
	kv_free(ours);
	kv_free(shorter);
	kv_free(flagged);
}

static void a_lost_answer_is_an_unknown_outcome(void **state)
{
	struct world *w = *state;

	expect(w, silence, silence, KV_UNKNOWN_OUTCOME);
	assert_false(w->reading);
	expect(w, yes, silence, KV_UNKNOWN_OUTCOME);
	assert_true(w->reading);
	expect(w, (struct says){200, "?"}, silence, KV_UNKNOWN_OUTCOME);
	expect(w, (struct says){500, "oh"}, silence, KV_UNKNOWN_OUTCOME);
}

static void what_was_surely_not_done_is_told(void **state)
{
	struct world *w = *state;

	expect(w, (struct says){200, "false"}, silence, KV_KEY_EXISTS);
	expect(w, (struct says){413, "too large"}, silence, KV_TOO_LARGE);
	expect(w, (struct says){400, "Bad Request"}, silence, KV_TOO_LARGE);
	assert_false(w->reading);
}

/* The put was done, and its version is not known. */
static void canceled_before_the_version_came(void **state)
{
	struct world *w = *state;

	start(w, yes, (struct says){-1, ""});
	test_loop_until(&w->loop, &w->reading);
	store_cancel(&w->write.req);
	test_loop_until(&w->loop, &w->done);
	assert_int_equal(w->write.err.status, KV_UNKNOWN_OUTCOME);
	assert_int_equal(w->op.status, KV_UNKNOWN_OUTCOME);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(the_version_is_that_of_the_own_value),
	    TEST(a_lost_answer_is_an_unknown_outcome),
	    TEST(what_was_surely_not_done_is_told),
	    TEST(canceled_before_the_version_came),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
