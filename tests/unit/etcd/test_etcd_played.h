/* test_etcd_played.h: a scripted HTTP/2 server on the test's own loop, for
 * tests of what etcd's client does when a server misbehaves.
 *
 *   client --> socket on 127.0.0.1 --> played server
 */
#ifndef KV_TEST_ETCD_PLAYED_H
#define KV_TEST_ETCD_PLAYED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "store/etcd/client/etcd_client.h"
#include "store/etcd/client/etcd_pb.h"
#include "tests/lib/loop.h"

/* What the server does with one request; one step for each that it gets. */
enum etcd_act {
	ACT_OK,		 /* an answer */
	ACT_TWO,	 /* two messages: the last one counts */
	ACT_EMPTY,	 /* success without a message */
	ACT_STATUS,	 /* trailers only: grpc-status of the script */
	ACT_NO_STATUS,	 /* ends without grpc-status */
	ACT_HTTP,	 /* HTTP 404 */
	ACT_COMPRESSED,	 /* a message that is flagged as compressed */
	ACT_REFUSE,	 /* RST_STREAM REFUSED_STREAM */
	ACT_RESET,	 /* RST_STREAM INTERNAL_ERROR */
	ACT_GOAWAY,	 /* GOAWAY, this request not looked at */
	ACT_GOAWAY_LATE, /* GOAWAY, this request is still answered */
	ACT_CLOSE,	 /* end of file */
	ACT_SILENT	 /* nothing */
};

/* What has come of a request. */
struct heard {
	int32_t id;
	char path[48];
	uint8_t bytes[16384];
	size_t n;
};

struct conn {
	struct server *s;
	uv_tcp_t tcp;
	nghttp2_session *session;
	bool closing;
	unsigned open;
	struct list link;
	struct heard heard[16]; /* by the stream's id */
};

struct server {
	struct test_loop loop;
	/* Not NULL: it gets each message of a request, and answers in place of
	 * the script. */
	void (*asked)(struct conn *c, int32_t id, const char *path,
		      const uint8_t *p, size_t n);
	uv_tcp_t tcp;
	char port[8];
	struct list conns;
	const enum etcd_act *script;
	size_t n_script;
	unsigned requests;
	unsigned accepted;
	unsigned canceled;    /* RST_STREAM CANCEL that came */
	unsigned pongs;	      /* PINGs that were answered, */
	uint64_t pong_sum;    /* and the sum of what they carried */
	bool at_headers;      /* acts before the body is there */
	uint32_t window;      /* for request bodies */
	uint32_t max_streams; /* that it allows at a time; 0: not said */
	unsigned open;	      /* streams, of all connections */
	unsigned most;	      /* ... at once on one of them */
	const char *code, *message;
	struct etcd_client client;
	bool closed;
};

/* ---- the server ---------------------------------------------------------- */

static inline void conn_closed_cb(uv_handle_t *h)
{
	struct conn *c = h->data;

	nghttp2_session_del(c->session);
	list_remove(&c->link);
	free(c);
}

static inline void conn_close(struct conn *c)
{
	if (!c->closing) {
		c->closing = true;
		uv_close((uv_handle_t *)&c->tcp, conn_closed_cb);
	}
}

static inline void conn_flush(struct conn *c)
{
	const uint8_t *p;
	ssize_t n;

	while (!c->closing &&
	       (n = nghttp2_session_mem_send(c->session, &p)) > 0) {
		uv_buf_t b = uv_buf_init((char *)(uintptr_t)p, (unsigned)n);

		/* Small enough for any socket's buffer. */
		(void)uv_try_write((uv_stream_t *)&c->tcp, &b, 1);
	}
}

static inline nghttp2_nv nv(const char *name, const char *value)
{
	nghttp2_nv x = {(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value,
			strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE};

	return x;
}

/* Bodies of answers; `ptr` says which. */
static const uint8_t body_ok[] = {0, 0, 0, 0, 2, 'o', 'k'};
static const uint8_t body_two[] = {0, 0, 0, 0, 2, 'n', 'o',
				   0, 0, 0, 0, 2, 'o', 'k'};
static const uint8_t body_compressed[] = {1, 0, 0, 0, 2, 'o', 'k'};

static inline ssize_t read_body(nghttp2_session *session, int32_t id,
				uint8_t *buf, size_t cap, uint32_t *flags,
				nghttp2_data_source *source,
				void *user KV_UNUSED)
{
	const uint8_t *p = source->ptr;
	size_t n = p == body_two ? sizeof body_two : sizeof body_ok;
	nghttp2_nv trailer = nv("grpc-status", "0");

	assert_true(n <= cap);
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (p == NULL) {
		return 0; /* an end without trailers */
	}
	memcpy(buf, p, n);
	*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
	(void)nghttp2_submit_trailer(session, id, &trailer, 1);
	return (ssize_t)n;
}

static inline void respond(struct conn *c, int32_t id, const char *http,
			   const uint8_t *body)
{
	nghttp2_nv h[2] = {nv(":status", http),
			   nv("content-type", "application/grpc")};
	nghttp2_data_provider d = {{.ptr = (void *)(uintptr_t)body}, read_body};

	assert_int_equal(nghttp2_submit_response(c->session, id, h, 2, &d), 0);
}

static inline void respond_status(struct conn *c, int32_t id, const char *code,
				  const char *message)
{
	nghttp2_nv h[4] = {
	    nv(":status", "200"), nv("content-type", "application/grpc"),
	    nv("grpc-status", code), nv("grpc-message", message)};

	assert_int_equal(nghttp2_submit_response(c->session, id, h, 4, NULL),
			 0);
}

/* ---- answers of etcd ----------------------------------------------------- */

/* A message on its way to the client. */
struct reply {
	uint8_t *p;
	size_t n;
};

static inline struct reply *reply_new(const ProtobufCMessage *m)
{
	struct reply *r = calloc(1, sizeof *r);

	assert_non_null(r);
	r->p = etcd_pack(m, &r->n);
	assert_non_null(r->p);
	return r;
}

static inline ssize_t send_reply(struct reply *r, uint8_t *buf, size_t cap)
{
	size_t n = r->n;

	assert_true(n <= cap);
	memcpy(buf, r->p, n);
	kv_free(r->p);
	free(r);
	return (ssize_t)n;
}

static inline ssize_t send_last(nghttp2_session *session, int32_t id,
				uint8_t *buf, size_t cap, uint32_t *flags,
				nghttp2_data_source *source,
				void *user KV_UNUSED)
{
	nghttp2_nv trailer = nv("grpc-status", "0");

	*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
	(void)nghttp2_submit_trailer(session, id, &trailer, 1);
	return send_reply(source->ptr, buf, cap);
}

/* Sends one message, and leaves the stream open. */
static inline ssize_t send_only(nghttp2_session *session KV_UNUSED,
				int32_t id KV_UNUSED, uint8_t *buf, size_t cap,
				uint32_t *flags, nghttp2_data_source *source,
				void *user KV_UNUSED)
{
	*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
	return send_reply(source->ptr, buf, cap);
}

static inline void open_reply(struct conn *c, int32_t id,
			      nghttp2_data_provider d)
{
	nghttp2_nv h[2] = {nv(":status", "200"),
			   nv("content-type", "application/grpc")};

	assert_int_equal(nghttp2_submit_response(c->session, id, h, 2, &d), 0);
}

/* One message, and the end. */
static inline void answer_with(struct conn *c, int32_t id,
			       const ProtobufCMessage *m)
{
	open_reply(c, id,
		   (nghttp2_data_provider){{.ptr = reply_new(m)}, send_last});
}

static inline void goaway(struct conn *c, int32_t last)
{
	(void)nghttp2_submit_goaway(c->session, NGHTTP2_FLAG_NONE, last,
				    NGHTTP2_NO_ERROR, NULL, 0);
}

static inline void act(struct conn *c, int32_t id)
{
	struct server *s = c->s;
	unsigned n = s->requests++;

	switch (n < s->n_script ? s->script[n] : ACT_OK) {
	case ACT_OK:
		respond(c, id, "200", body_ok);
		break;
	case ACT_TWO:
		respond(c, id, "200", body_two);
		break;
	case ACT_EMPTY:
		respond_status(c, id, "0", "");
		break;
	case ACT_STATUS:
		respond_status(c, id, s->code, s->message);
		break;
	case ACT_NO_STATUS:
		respond(c, id, "200", NULL);
		break;
	case ACT_HTTP:
		respond(c, id, "404", NULL);
		break;
	case ACT_COMPRESSED:
		respond(c, id, "200", body_compressed);
		break;
	case ACT_REFUSE:
		(void)nghttp2_submit_rst_stream(c->session, 0, id,
						NGHTTP2_REFUSED_STREAM);
		break;
	case ACT_RESET:
		(void)nghttp2_submit_rst_stream(c->session, 0, id,
						NGHTTP2_INTERNAL_ERROR);
		break;
	case ACT_GOAWAY:
		goaway(c, id - 2 > 0 ? id - 2 : 0);
		break;
	case ACT_GOAWAY_LATE:
		goaway(c, id);
		respond(c, id, "200", body_ok);
		break;
	case ACT_CLOSE:
		conn_close(c);
		break;
	case ACT_SILENT:
		break;
	}
}

static inline int on_frame(nghttp2_session *session KV_UNUSED,
			   const nghttp2_frame *f, void *user)
{
	struct conn *c = user;
	bool ends = (f->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;

	if (f->hd.type == NGHTTP2_HEADERS) {
		c->open++;
		c->s->open++;
		c->s->most = KV_MAX(c->s->most, c->open);
	}
	if (f->hd.type == NGHTTP2_RST_STREAM &&
	    f->rst_stream.error_code == NGHTTP2_CANCEL) {
		c->s->canceled++;
	}
	if (f->hd.type == NGHTTP2_PING && f->hd.flags == NGHTTP2_FLAG_ACK) {
		c->s->pongs++;
		c->s->pong_sum += f->ping.opaque_data[7];
	}
	if (c->s->asked != NULL) {
		return 0;
	}
	if (c->s->at_headers ? f->hd.type == NGHTTP2_HEADERS
			     : f->hd.type == NGHTTP2_DATA && ends) {
		act(c, f->hd.stream_id);
	}
	return 0;
}

static inline struct heard *heard_of(struct conn *c, int32_t id)
{
	struct heard *h = &c->heard[(size_t)id / 2 % KV_COUNT(c->heard)];

	if (h->id != id) {
		h->id = id;
		h->n = 0;
	}
	return h;
}

static inline int on_header(nghttp2_session *session KV_UNUSED,
			    const nghttp2_frame *f, const uint8_t *name,
			    size_t name_n, const uint8_t *value, size_t value_n,
			    uint8_t flags KV_UNUSED, void *user)
{
	struct heard *h = heard_of(user, f->hd.stream_id);

	if (slice_eq(slice_of(name, name_n), slice_str(":path"))) {
		(void)snprintf(h->path, sizeof h->path, "%.*s", (int)value_n,
			       (const char *)value);
	}
	return 0;
}

/* Whole messages are handed on without their prefix of five bytes. */
static inline int on_chunk(nghttp2_session *session KV_UNUSED,
			   uint8_t flags KV_UNUSED, int32_t id,
			   const uint8_t *p, size_t n, void *user)
{
	struct conn *c = user;
	struct heard *h = heard_of(c, id);
	size_t size;

	assert_true(n <= sizeof h->bytes - h->n);
	memcpy(h->bytes + h->n, p, n);
	h->n += n;
	while (h->n >= 5 &&
	       h->n >= (size = 5 + (size_t)h->bytes[3] * 256 + h->bytes[4])) {
		c->s->asked(c, id, h->path, h->bytes + 5, size - 5);
		h->n -= size;
		memmove(h->bytes, h->bytes + size, h->n);
	}
	return 0;
}

static inline int on_stream_close(nghttp2_session *session KV_UNUSED,
				  int32_t id KV_UNUSED, uint32_t code KV_UNUSED,
				  void *user)
{
	struct conn *c = user;

	c->open--;
	c->s->open--;
	return 0;
}

static inline void alloc_cb(uv_handle_t *h KV_UNUSED, size_t hint KV_UNUSED,
			    uv_buf_t *buf)
{
	static char bytes[65536];

	*buf = uv_buf_init(bytes, sizeof bytes);
}

static inline void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
	struct conn *c = stream->data;

	if (n < 0) {
		conn_close(c);
		return;
	}
	assert_true(nghttp2_session_mem_recv(c->session, (uint8_t *)buf->base,
					     (size_t)n) >= 0);
	conn_flush(c);
}

static inline void accept_cb(uv_stream_t *listener, int status)
{
	struct server *s = listener->data;
	struct conn *c = calloc(1, sizeof *c);
	nghttp2_session_callbacks *cb;
	nghttp2_settings_entry iv[] = {
	    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, s->window},
	    {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, s->max_streams}};

	assert_int_equal(status, 0);
	assert_non_null(c);
	s->accepted++;
	c->s = s;
	c->tcp.data = c;
	list_init(&c->link);
	list_push_back(&s->conns, &c->link);
	assert_int_equal(uv_tcp_init(&s->loop.uv, &c->tcp), 0);
	assert_int_equal(uv_accept(listener, (uv_stream_t *)&c->tcp), 0);
	(void)uv_tcp_nodelay(&c->tcp, 1);
	assert_int_equal(nghttp2_session_callbacks_new(&cb), 0);
	nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(cb,
							       on_stream_close);
	if (s->asked != NULL) {
		nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
		nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
		    cb, on_chunk);
	}
	assert_int_equal(nghttp2_session_server_new(&c->session, cb, c), 0);
	nghttp2_session_callbacks_del(cb);
	assert_int_equal(nghttp2_submit_settings(c->session, 0, iv,
						 s->max_streams == 0 ? 1 : 2),
			 0);
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&c->tcp, alloc_cb, read_cb), 0);
	conn_flush(c);
}

/* ---- the client ---------------------------------------------------------- */

static inline void server_open(struct server *s, const enum etcd_act *script,
			       size_t n)
{
	struct sockaddr_in a;
	int len = sizeof a;

	memset(s, 0, sizeof *s);
	s->script = script;
	s->n_script = n;
	s->window = 65535;
	s->code = "14";
	s->message = "etcdserver: request timed out";
	list_init(&s->conns);
	test_loop_open(&s->loop);
	assert_int_equal(uv_tcp_init(&s->loop.uv, &s->tcp), 0);
	s->tcp.data = s;
	assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &a), 0);
	assert_int_equal(uv_tcp_bind(&s->tcp, (struct sockaddr *)&a, 0), 0);
	assert_int_equal(uv_listen((uv_stream_t *)&s->tcp, 8, accept_cb), 0);
	assert_int_equal(
	    uv_tcp_getsockname(&s->tcp, (struct sockaddr *)&a, &len), 0);
	(void)snprintf(s->port, sizeof s->port, "%u", ntohs(a.sin_port));
	s->client.sched = s->loop.sched;
	s->client.servers.all = kv_calloc(1, sizeof *s->client.servers.all);
	s->client.servers.n = 1;
	s->client.servers.all[0].host = kv_strdup("127.0.0.1");
	s->client.servers.all[0].port = kv_strdup(s->port);
	s->client.servers.timeout_ms = 5000;
	etcd_client_init(&s->client);
}

static inline void closed_cb(void *ctx)
{
	struct server *s = ctx;

	s->closed = true;
}

static inline void server_close(struct server *s)
{
	struct list *l;

	etcd_client_close(&s->client, closed_cb, s);
	test_loop_until(&s->loop, &s->closed);
	uv_close((uv_handle_t *)&s->tcp, NULL);
	for (l = s->conns.next; l != &s->conns; l = l->next) {
		conn_close(kv_container_of(l, struct conn, link));
	}
	test_loop_close(&s->loop);
}

#endif /* KV_TEST_ETCD_PLAYED_H */
