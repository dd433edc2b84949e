/* http_relay.c: a relay that shows a test each HTTP request before the server
 * gets it. Requests are passed on whole, answers piece by piece. */
#include "tests/lib/http_relay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "store/base/base.h"

/* One client's connection, and ours to the server. */
struct relayed {
	struct http_relay *r;
	uv_tcp_t client;
	uv_tcp_t server;
	uv_connect_t connect;
	bool connected;
	unsigned open; /* of the two */
	char *in;      /* of the next request, NUL-terminated */
	size_t n;
	char bytes[65536];
};

struct piece {
	uv_write_t write;
	char bytes[];
};

static void on_closed(uv_handle_t *h)
{
	struct relayed *c = h->data;

	if (--c->open == 0) {
		free(c->in);
		free(c);
	}
}

static void hang_up(struct relayed *c)
{
	uv_tcp_t *both[] = {&c->client, &c->server};

	for (size_t i = 0; i < KV_COUNT(both); i++) {
		if (!uv_is_closing((uv_handle_t *)both[i])) {
			uv_close((uv_handle_t *)both[i], on_closed);
		}
	}
}

static void on_written(uv_write_t *w, int status KV_UNUSED)
{
	free(kv_container_of(w, struct piece, write));
}

static void pass_on(uv_tcp_t *to, const char *p, size_t n)
{
	struct piece *piece = malloc(sizeof *piece + n);
	uv_buf_t buf;

	assert_non_null(piece);
	memcpy(piece->bytes, p, n);
	buf = uv_buf_init(piece->bytes, (unsigned)n);
	if (uv_write(&piece->write, (uv_stream_t *)to, &buf, 1, on_written) !=
	    0) {
		free(piece);
	}
}

/* Bytes of the first request; 0: it has not come whole. */
static size_t whole(const struct relayed *c)
{
	static const char length[] = "\r\nContent-Length: ";
	const char *end = c->n == 0 ? NULL : strstr(c->in, "\r\n\r\n");
	const char *at = end == NULL ? NULL : strstr(c->in, length);
	size_t n;

	if (end == NULL) {
		return 0;
	}
	n = (size_t)(end + 4 - c->in);
	if (at != NULL && at < end) {
		n += strtoul(at + sizeof length - 1, NULL, 10);
	}
	return n <= c->n ? n : 0;
}

/* "404 Not Found\nbody" */
static void answer(struct relayed *c, const char *text)
{
	size_t line = strcspn(text, "\n");
	const char *body = text + line + (text[line] == '\n');
	char head[256];
	int n = snprintf(head, sizeof head,
			 "HTTP/1.1 %.*s\r\nContent-Length: %zu\r\n\r\n",
			 (int)line, text, strlen(body));

	assert_in_range(n, 1, sizeof head - 1);
	pass_on(&c->client, head, (size_t)n);
	pass_on(&c->client, body, strlen(body));
}

/* Of a proxy that asks for something; NULL: it lets the request through. */
static const char *proxy_says(const struct http_relay *r, const char *request)
{
	const char *path = strchr(request, ' ') + 1;

	if (r->base != NULL && strncmp(path, r->base, strlen(r->base)) != 0) {
		return "404 Not Found\n<html>\n<title>404 of a proxy</title>"
		       "<body>Go away, and do not come back.</body></html>";
	}
	if (r->login != NULL && strstr(request, r->login) == NULL) {
		return "401 Unauthorized\n<html><head><title>\n401 of a proxy "
		       "</title></head><body>Who are you?</body></html>";
	}
	return r->instead == NULL ? NULL : r->instead(r->ctx, request);
}

/* Without `base`. */
static void ask_server(struct relayed *c, size_t n)
{
	size_t method = (size_t)(strchr(c->in, ' ') + 1 - c->in);
	size_t base = c->r->base != NULL ? strlen(c->r->base) : 0;

	pass_on(&c->server, c->in, method);
	pass_on(&c->server, c->in + method + base, n - method - base);
}

static void pass_requests(struct relayed *c)
{
	const char *text;
	size_t n;

	while (c->connected && (n = whole(c)) > 0) {
		char kept = c->in[n];

		c->in[n] = '\0';
		if (c->r->before != NULL) {
			c->r->before(c->r->ctx, c->in);
		}
		text = proxy_says(c->r, c->in);
		if (text != NULL) {
			answer(c, text);
		} else {
			ask_server(c, n);
		}
		c->in[n] = kept;
		memmove(c->in, c->in + n, c->n - n + 1);
		c->n -= n;
	}
}

static void on_alloc(uv_handle_t *h, size_t size KV_UNUSED, uv_buf_t *buf)
{
	struct relayed *c = h->data;

	*buf = uv_buf_init(c->bytes, sizeof c->bytes);
}

static void on_asked(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
	struct relayed *c = s->data;

	if (n < 0) {
		hang_up(c);
		return;
	}
	c->in = realloc(c->in, c->n + (size_t)n + 1);
	assert_non_null(c->in);
	memcpy(c->in + c->n, buf->base, (size_t)n);
	c->n += (size_t)n;
	c->in[c->n] = '\0';
	pass_requests(c);
}

static void on_answered(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
	struct relayed *c = s->data;

	if (n < 0) {
		hang_up(c);
	} else if (n > 0) {
		pass_on(&c->client, buf->base, (size_t)n);
	}
}

static void on_connected(uv_connect_t *connect, int status)
{
	struct relayed *c = kv_container_of(connect, struct relayed, connect);

	if (status != 0) {
		hang_up(c);
		return;
	}
	c->connected = true;
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&c->server, on_alloc, on_answered), 0);
	pass_requests(c);
}

static void on_client(uv_stream_t *listener, int status)
{
	struct http_relay *r = listener->data;
	struct relayed *c = calloc(1, sizeof *c);
	struct sockaddr_in to;

	assert_int_equal(status, 0);
	assert_non_null(c);
	c->r = r;
	c->open = 2;
	assert_int_equal(uv_tcp_init(listener->loop, &c->client), 0);
	assert_int_equal(uv_tcp_init(listener->loop, &c->server), 0);
	c->client.data = c->server.data = c;
	assert_int_equal(uv_accept(listener, (uv_stream_t *)&c->client), 0);
	assert_int_equal(uv_ip4_addr("127.0.0.1", r->server, &to), 0);
	assert_int_equal(uv_tcp_connect(&c->connect, &c->server,
					(struct sockaddr *)&to, on_connected),
			 0);
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&c->client, on_alloc, on_asked), 0);
}

void http_relay_open(struct http_relay *r, uv_loop_t *loop, int server)
{
	struct sockaddr_in a;
	int n = sizeof a;

	memset(r, 0, sizeof *r);
	r->server = server;
	assert_int_equal(uv_tcp_init(loop, &r->listener), 0);
	r->listener.data = r;
	assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &a), 0);
	assert_int_equal(uv_tcp_bind(&r->listener, (struct sockaddr *)&a, 0),
			 0);
	assert_int_equal(uv_listen((uv_stream_t *)&r->listener, 16, on_client),
			 0);
	assert_int_equal(
	    uv_tcp_getsockname(&r->listener, (struct sockaddr *)&a, &n), 0);
	r->port = ntohs(a.sin_port);
}

void http_relay_close(struct http_relay *r)
{
	uv_close((uv_handle_t *)&r->listener, NULL);
}
