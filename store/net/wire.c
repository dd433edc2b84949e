/* wire.c: a connection to a server, on libuv; see wire.h.
 *
 * A host name can have several addresses. They are tried one after another,
 * each for a part of the time.
 *
 * After wire_close() the wire is freed as soon as its socket is closed.
 */
#include "store/net/wire.h"

#include <netinet/tcp.h>
#include <stdlib.h>
#include <uv.h>

#include "store/net/resolve.h"
#include "store/net/unsent.h"

/* How many unsent bytes may wait in the kernel. On a slow network, later
 * messages must wait for them. They may also still be sent after their sender
 * has given up. */
#define UNSENT_MAX (128 * 1024)
#define READ_BUFFER ((size_t)128 * 1024)
#define KEEPALIVE_S 25
/* The shortest time for one address. */
#define ADDRESS_MIN_MS 250

enum phase { RESOLVING, CONNECTING, HANDSHAKE, UP, DOWN };

struct wire {
	struct sched *sched;
	const struct wire_events *events;
	void *ctx;
	char *host;
	char *port;
	uint64_t timeout_ms;
	struct tls *tls; /* NULL: no TLS */
	enum phase phase;
	bool tcp_open;	    /* the loop uses the handle, until tcp_closed_cb */
	bool is_unanswered; /* it is connected, and has received nothing */
	bool has_data; /* TLS has delivered data, so the server accepts us */
	bool writing;
	bool closing;
	bool tcp_closing;
	struct sched_timer deadline; /* of the present phase or address */
	struct sched_task later;     /* reports `trouble`, or frees the wire */
	struct kv_err trouble;
	struct resolve *lookup; /* while RESOLVING */
	struct resolved resolved;
	size_t next; /* number of the next address to try */
	uv_connect_t connect_req;
	uv_write_t write_req;
	uv_tcp_t tcp;
	uint8_t *out; /* encrypted bytes that are being sent */
	size_t out_cap;
	uint8_t *in;	/* READ_BUFFER bytes from the socket */
	uint8_t *plain; /* READ_BUFFER decrypted bytes; NULL without TLS */
};

static void try_next(struct wire *w);

static void maybe_free(struct wire *w)
{
	if (w->closing && !w->tcp_open) {
		sched_post(w->sched, &w->later);
	}
}

static void destroy(struct wire *w)
{
	const struct wire_events *events = w->events;
	void *ctx = w->ctx;

	tls_free(w->tls);
	kv_free(w->out);
	kv_free(w->in);
	kv_free(w->plain);
	kv_free(w->host);
	kv_free(w->port);
	kv_free(w);
	events->closed(ctx);
}

static void close_tcp(struct wire *w);

/* Ends the connection and calls `down`. Only from the loop. */
static void go_down(struct wire *w, const struct kv_err *err)
{
	if (w->phase == DOWN || w->closing) {
		return;
	}
	w->phase = DOWN;
	sched_timer_stop(&w->deadline);
	close_tcp(w);
	w->events->down(w->ctx, err);
}

/* The same on a later turn of the loop. For functions that the owner may have
 * called. */
static void go_down_later(struct wire *w, const struct kv_err *err)
{
	if (w->trouble.status == KV_OK) {
		w->trouble = *err;
		sched_post(w->sched, &w->later);
	}
}

static void later_cb(struct sched_task *task)
{
	struct wire *w = kv_container_of(task, struct wire, later);
	struct kv_err err;

	if (w->closing) {
		if (!w->tcp_open) {
			destroy(w);
		}
		return;
	}
	err = w->trouble;
	go_down(w, &err);
}

static void tcp_closed_cb(uv_handle_t *handle)
{
	struct wire *w = handle->data;

	w->tcp_open = false;
	w->tcp_closing = false;
	if (!w->closing && w->phase == CONNECTING) {
		try_next(w);
		return;
	}
	maybe_free(w);
}

static void close_tcp(struct wire *w)
{
	if (w->is_unanswered) {
		w->is_unanswered = false;
		resolved_note_silent(&w->resolved, w->host, w->next - 1);
	}
	if (w->tcp_open && !w->tcp_closing) {
		w->tcp_closing = true;
		uv_close((uv_handle_t *)&w->tcp, tcp_closed_cb);
	}
}

/* ---- connecting ---------------------------------------------------------- */

static void note_address_failure(struct wire *w, const char *why)
{
	(void)kv_fail(&w->trouble, KV_NOT_REACHABLE, "connect %s:%s: %s",
		      w->host, w->port, why);
	resolved_explain(&w->resolved, w->trouble.text, sizeof w->trouble.text);
}

static void address_failed(struct wire *w, const char *why)
{
	struct kv_err err;

	sched_timer_stop(&w->deadline);
	note_address_failure(w, why);
	if (w->next < w->resolved.addresses.n) {
		close_tcp(w); /* its callback tries the next one */
		return;
	}
	err = w->trouble;
	go_down(w, &err);
}

static void address_error(struct wire *w, int rv)
{
	char why[256];

	(void)snprintf(why, sizeof why, "%s%s", uv_strerror(rv),
		       kv_files_advice(-rv));
	address_failed(w, why);
}

static void continue_handshake(struct wire *w);

static void deadline_cb(struct sched_timer *t)
{
	struct wire *w = kv_container_of(t, struct wire, deadline);
	struct kv_err err;

	if (w->phase == CONNECTING) {
		address_failed(w, "timed out");
		return;
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "connect %s:%s: the TLS handshake timed out", w->host,
		      w->port);
	go_down(w, &err);
}

static void alloc_cb(uv_handle_t *handle, size_t hint KV_UNUSED, uv_buf_t *buf)
{
	struct wire *w = handle->data;

	*buf = uv_buf_init((char *)w->in, (unsigned)READ_BUFFER);
}

/* Is the result of explain_failed_write() about to be reported? Reading on
 * would only replace it with a vaguer error. */
static bool has_failed_early(const struct wire *w)
{
	return w->tls != NULL && !w->has_data && w->trouble.status != KV_OK;
}

/* Decrypts bytes from the socket, and passes them on. */
static void read_tls(struct wire *w, const uint8_t *p, size_t n)
{
	struct kv_err err = {0};
	ptrdiff_t got;

	if (!tls_feed(w->tls, p, n)) {
		(void)kv_fail(&err, KV_NO_MEMORY, "no memory for TLS");
		go_down(w, &err);
		return;
	}
	if (w->phase == HANDSHAKE) {
		continue_handshake(w);
	}
	while (w->phase == UP && !w->closing && !has_failed_early(w)) {
		got = tls_read(w->tls, w->plain, READ_BUFFER, &err);
		if (got < 0) {
			(void)kv_wrap(&err, "%s:%s", w->host, w->port);
			go_down(w, &err);
		}
		if (got <= 0) {
			return;
		}
		w->has_data = true;
		w->events->data(w->ctx, w->plain, (size_t)got);
	}
}

static void end_of_stream(struct wire *w, ssize_t nread)
{
	struct kv_err err;

	if (w->phase == HANDSHAKE) {
		(void)kv_fail_tagged(
		    &err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
		    "%s:%s ended the TLS handshake; " TLS_CLEAR_TEXT_ADVICE,
		    w->host, w->port);
	} else {
		(void)kv_fail(
		    &err, KV_NOT_REACHABLE, "%s:%s: %s", w->host, w->port,
		    nread == UV_EOF ? "the server closed the connection"
				    : uv_strerror((int)nread));
	}
	go_down(w, &err);
}

static void read_cb(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	struct wire *w = stream->data;

	if (nread == 0 || w->closing || w->phase == DOWN ||
	    has_failed_early(w)) {
		return;
	}
	w->is_unanswered = w->is_unanswered && nread < 0;
	if (nread < 0) {
		end_of_stream(w, nread);
	} else if (w->tls != NULL) {
		read_tls(w, (const uint8_t *)buf->base, (size_t)nread);
	} else {
		w->events->data(w->ctx, (const uint8_t *)buf->base,
				(size_t)nread);
	}
}

static void set_unsent_max(struct wire *w)
{
	int most = UNSENT_MAX;
	uv_os_fd_t fd;

	if (uv_fileno((uv_handle_t *)&w->tcp, &fd) == 0) {
		(void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most,
				 sizeof most);
	}
}

static void connect_cb(uv_connect_t *req, int status)
{
	struct wire *w = req->data;
	int rv = status;

	if (status == UV_ECANCELED || w->closing || w->phase != CONNECTING) {
		return;
	}
	if (rv == 0) {
		rv = uv_read_start((uv_stream_t *)&w->tcp, alloc_cb, read_cb);
	}
	if (rv != 0) {
		address_failed(w, uv_strerror(rv));
		return;
	}
	(void)uv_tcp_nodelay(&w->tcp, 1);
	/* Firewalls and NAT drop connections that are silent for some minutes.
	 */
	(void)uv_tcp_keepalive(&w->tcp, 1, KEEPALIVE_S);
	set_unsent_max(w);
	w->is_unanswered = true;
	w->trouble.status = KV_OK;
	if (w->tls == NULL) {
		sched_timer_stop(&w->deadline);
		w->phase = UP;
		w->events->up(w->ctx);
		return;
	}
	w->phase = HANDSHAKE;
	sched_timer_start(w->sched, &w->deadline, w->timeout_ms);
	continue_handshake(w);
}

/* How long to try one address: an equal part of the time. */
static uint64_t address_ms(const struct wire *w)
{
	return KV_MAX(w->timeout_ms / w->resolved.addresses.n,
		      (uint64_t)ADDRESS_MIN_MS);
}

/* Connects to the next address. The handle must be closed. */
static void try_next(struct wire *w)
{
	union address to;
	int rv;

	PRE(!w->tcp_open && w->next < w->resolved.addresses.n);
	to = w->resolved.addresses.all[w->next++];
	address_set_port(&to, (uint16_t)strtoul(w->port, NULL, 10));
	rv = uv_tcp_init(sched_uv(w->sched), &w->tcp);
	if (rv != 0) {
		w->next = w->resolved.addresses.n;
		address_error(w, rv);
		return;
	}
	w->tcp_open = true;
	w->tcp.data = w;
	w->connect_req.data = w;
	sched_timer_start(w->sched, &w->deadline, address_ms(w));
	rv = uv_tcp_connect(&w->connect_req, &w->tcp, &to.any, connect_cb);
	if (rv != 0) {
		address_error(w, rv);
	}
}

static void resolved_cb(void *ctx, const struct resolved *r)
{
	struct wire *w = ctx;
	struct kv_err err;

	w->lookup = NULL;
	if (r->addresses.n == 0) {
		(void)kv_fail(&err, KV_NOT_REACHABLE, "connect %s:%s: %s",
			      w->host, w->port, r->trouble);
		go_down(w, &err);
		return;
	}
	w->resolved = *r;
	w->phase = CONNECTING;
	try_next(w);
}

/* ---- sending ------------------------------------------------------------- */

static void flush_tls(struct wire *w);

/* A server that refuses our certificate sends an alert and resets the
 * connection. A write can fail before the loop has read that alert. */
static void explain_failed_write(struct wire *w, int rv, struct kv_err *err)
{
	uint8_t rest[1024];
	ssize_t n = 0;
	uv_os_fd_t fd;

	if (w->tls != NULL && !w->has_data &&
	    uv_fileno((uv_handle_t *)&w->tcp, &fd) == 0) {
		n = recv(fd, rest, sizeof rest, MSG_DONTWAIT);
	}
	if (n <= 0 || !tls_feed(w->tls, rest, (size_t)n) ||
	    tls_read(w->tls, rest, sizeof rest, err) >= 0) {
		(void)kv_fail(err, KV_NOT_REACHABLE, "%s", uv_strerror(rv));
	}
	(void)kv_wrap(err, "%s:%s", w->host, w->port);
}

static void written_cb(uv_write_t *req, int status)
{
	struct wire *w = req->data;
	struct kv_err err;

	w->writing = false;
	if (w->closing || w->phase == DOWN) {
		return;
	}
	if (status != 0) {
		explain_failed_write(w, status, &err);
		go_down(w, &err);
		return;
	}
	if (w->tls != NULL) {
		flush_tls(w);
	}
	if (!w->writing && w->phase == UP) {
		w->events->drained(w->ctx);
	}
}

/* Sends bytes: at once as many as the socket takes, then the rest. */
static void send_bytes(struct wire *w, const uint8_t *p, size_t n)
{
	uv_buf_t buf;
	struct kv_err err;
	int rv;

	PRE(!w->writing && n <= UINT32_MAX);
	buf = uv_buf_init((char *)(uintptr_t)p, (unsigned)n);
	rv = uv_try_write((uv_stream_t *)&w->tcp, &buf, 1);
	if (rv == UV_EAGAIN) {
		rv = 0;
	}
	if (rv >= 0 && (size_t)rv == n) {
		return;
	}
	if (rv >= 0) {
		buf.base += rv;
		buf.len -= (size_t)rv;
		w->write_req.data = w;
		rv = uv_write(&w->write_req, (uv_stream_t *)&w->tcp, &buf, 1,
			      written_cb);
		w->writing = rv == 0;
	}
	if (rv < 0) {
		explain_failed_write(w, rv, &err);
		go_down_later(w, &err);
	}
}

/* Sends the encrypted bytes that are ready, unless a write is under way. */
static void flush_tls(struct wire *w)
{
	size_t n = tls_pending(w->tls);
	struct kv_err err;

	if (w->writing || n == 0 || w->tcp_closing) {
		return;
	}
	if (!kv_grow((void **)&w->out, &w->out_cap, n, 1)) {
		(void)kv_fail(&err, KV_NO_MEMORY, "no memory to send");
		go_down_later(w, &err);
		return;
	}
	send_bytes(w, w->out, tls_drain(w->tls, w->out, n));
}

static void continue_handshake(struct wire *w)
{
	struct kv_err err = {0};
	enum tls_progress now = tls_handshake(w->tls, &err);

	flush_tls(w); /* after a failure, this is the alert */
	if (now == TLS_FAILED) {
		(void)kv_wrap(&err, "%s:%s", w->host, w->port);
		go_down(w, &err);
	} else if (now == TLS_UP) {
		sched_timer_stop(&w->deadline);
		w->phase = UP;
		w->events->up(w->ctx);
	}
}

bool wire_is_busy(const struct wire *w)
{
	return w->writing || w->phase != UP || w->trouble.status != KV_OK;
}

void wire_send(struct wire *w, const uint8_t *p, size_t n)
{
	struct kv_err err = {0};

	PRE(!wire_is_busy(w));
	if (w->tls == NULL) {
		send_bytes(w, p, n);
		return;
	}
	if (tls_write(w->tls, p, n, &err) != KV_OK) {
		go_down_later(w, &err);
		return;
	}
	flush_tls(w);
}

/* ---- opening and closing ------------------------------------------------- */

int wire_open(const struct wire_params *p, struct wire **out,
	      struct kv_err *err)
{
	struct wire *w = kv_calloc(1, sizeof *w);
	int rv = KV_NO_MEMORY;

	PRE(sched_uv(p->sched) != NULL);
	if (w == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory to connect");
	}
	w->sched = p->sched;
	w->events = p->events;
	w->ctx = p->ctx;
	w->timeout_ms = p->timeout_ms;
	w->deadline.fire = deadline_cb;
	w->later.run = later_cb;
	w->host = kv_strdup(p->host);
	w->port = kv_strdup(p->port);
	w->in = kv_malloc(READ_BUFFER);
	if (w->host == NULL || w->port == NULL || w->in == NULL) {
		(void)kv_fail(err, KV_NO_MEMORY, "no memory to connect");
		goto err_free;
	}
	if (p->tls != NULL) {
		w->plain = kv_malloc(READ_BUFFER);
		if (w->plain == NULL) {
			(void)kv_fail(err, KV_NO_MEMORY,
				      "no memory to connect");
			goto err_free;
		}
		rv = tls_open(p->tls, p->host, &w->tls, err);
		if (rv != KV_OK) {
			goto err_free;
		}
	}
	w->lookup =
	    resolve_start(w->sched, w->host, w->timeout_ms, resolved_cb, w);
	if (w->lookup == NULL) {
		rv = kv_fail(err, KV_NO_MEMORY,
			     "no memory (or threads) to connect");
		goto err_free;
	}
	*out = w;
	return KV_OK;

err_free:
	assert(rv != KV_OK);
	tls_free(w->tls);
	kv_free(w->plain);
	kv_free(w->in);
	kv_free(w->port);
	kv_free(w->host);
	kv_free(w);
	return rv;
}

void wire_close(struct wire *w)
{
	PRE(!w->closing);
	w->closing = true;
	sched_timer_stop(&w->deadline);
	sched_unpost(&w->later);
	resolve_cancel(w->lookup);
	close_tcp(w);
	maybe_free(w);
}

void wire_abort(struct wire *w)
{
	uv_os_fd_t fd;

	if (w->tcp_open && uv_fileno((uv_handle_t *)&w->tcp, &fd) == 0) {
		unsent_discard(fd);
	}
	wire_close(w);
}
