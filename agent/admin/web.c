/* web.c: answers HTTP requests on the event loop. libmicrohttpd has an epoll
 * descriptor, which the loop watches, and says when it has to run even if
 * nothing comes.
 *
 *   epoll descriptor readable, timer --> run() --> access_cb
 *     first call     make the request, check()
 *     with a body    gather it
 *     whole request  suspend the connection; ask() runs on a turn of its own
 *     after resume   send the answer that web_answer has left
 *
 * A request is freed when both sides have let go of it: the connection
 * (request_done_cb) and whoever answers it (web_answer).
 */
#include "agent/admin/web.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <limits.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "store/base/log.h"

/* Seconds without a byte in either direction. Longer than the pause between
 * two scrapes, which then share a connection. */
#define IDLE_S 75
#define LINGER_MS 2000
/* Answers that are not read yet. One may be larger. */
#define UNREAD_MAX ((size_t)16 * 1024 * 1024)
/* So much of the body of a refused request is read and dropped. */
#define DRAIN_MAX ((size_t)16 * 1024 * 1024)

struct web {
	struct web_params p;
	struct MHD_Daemon *mhd;
	uv_poll_t poll;
	uv_timer_t timer;
	struct list conns; /* the one that was used last is the last */
	unsigned n_conns;
	size_t unread;
	bool asks_cert; /* clients may show a certificate */
	bool closing;
	uint64_t end_ms; /* if closing */
	unsigned open_handles;
};

struct conn {
	struct list link;
	struct web *web;
	int fd;
	size_t unread;		/* size of the answer that it is getting */
	struct web_request *in; /* suspended until this one is answered */
	bool shut;		/* it will be closed in the next run */
};

static void timer_cb(uv_timer_t *timer);

enum stage { READING, ASKED, ANSWERED };

struct web_request {
	struct web *web;
	struct MHD_Connection *mhd; /* NULL: the connection has ended */
	struct conn *conn;
	char *method;
	char *path;
	char *body;
	size_t n_body;
	size_t cap_body;
	bool too_large;
	size_t n_answer;
	enum stage stage;
	struct sched_task task; /* calls ask() */
	struct MHD_Response *response;
	unsigned status;
};

/* ---- answers ---- */

static struct MHD_Response *make_response(const struct web_reply *r)
{
	struct MHD_Response *m =
	    MHD_create_response_from_buffer_with_free_callback(r->n, r->text,
							       kv_free);

	if (m == NULL) {
		kv_free(r->text);
		return NULL;
	}
	(void)MHD_add_response_header(m, "Content-Type", r->type);
	(void)MHD_add_response_header(m, "Cache-Control", "no-store");
	(void)MHD_add_response_header(m, "X-Content-Type-Options", "nosniff");
	if (r->name != NULL) {
		(void)MHD_add_response_header(m, r->name, r->value);
	}
	return m;
}

static void free_request(struct web_request *q)
{
	if (q->response != NULL) {
		MHD_destroy_response(q->response);
	}
	sched_unpost(&q->task);
	kv_free(q->method);
	kv_free(q->path);
	kv_free(q->body);
	kv_free(q);
}

void web_answer(struct web_request *q, const struct web_reply *r)
{
	PRE(q->stage != ANSWERED);
	q->response = make_response(r);
	q->status = r->status;
	q->n_answer = r->n;
	if (q->mhd == NULL) {
		free_request(q); /* nobody waits for it */
		return;
	}
	if (q->stage == ASKED) {
		MHD_resume_connection(q->mhd);
		(void)uv_timer_start(&q->web->timer, timer_cb, 0, 0);
	}
	q->stage = ANSWERED;
}

static void refuse(struct web_request *q, unsigned status, const char *text)
{
	char *json = kv_asprintf("{\"error\":\"%s\"}\n", text);

	web_answer(q, &(struct web_reply){.status = status,
					  .type = WEB_JSON,
					  .text = json,
					  .n = strlen(json)});
}

/* ---- connections ---- */

static void forget_unread(struct conn *c)
{
	c->web->unread -= c->unread;
	c->unread = 0;
}

static void shut(struct conn *c)
{
	c->shut = true;
	forget_unread(c);
	(void)shutdown(c->fd, SHUT_RDWR);
}

/* Closes the connection that has been idle for longest or, with `unread`, that
 * has not read its answer for longest. False: there is none. */
static bool shut_oldest(struct web *h, bool unread)
{
	struct list *l;

	for (l = h->conns.next; l != &h->conns; l = l->next) {
		struct conn *c = kv_container_of(l, struct conn, link);

		if (!c->shut && c->in == NULL && (!unread || c->unread > 0)) {
			shut(c);
			return true;
		}
	}
	return false;
}

static void conn_cb(void *cls, struct MHD_Connection *mhd, void **ctx,
		    enum MHD_ConnectionNotificationCode code)
{
	struct web *h = cls;
	struct conn *c = *ctx;

	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		c = kv_calloc(1, sizeof *c);
		c->web = h;
		c->fd = MHD_get_connection_info(
			    mhd, MHD_CONNECTION_INFO_CONNECTION_FD)
			    ->connect_fd;
		list_init(&c->link);
		list_push_back(&h->conns, &c->link);
		h->n_conns++;
		*ctx = c;
	} else if (c != NULL) {
		forget_unread(c);
		list_remove(&c->link);
		h->n_conns--;
		kv_free(c);
		*ctx = NULL;
	}
}

static struct conn *conn_of(struct MHD_Connection *mhd)
{
	return MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
	    ->socket_context;
}

/* ---- requests ---- */

static void ask_run(struct sched_task *task)
{
	struct web_request *q = kv_container_of(task, struct web_request, task);

	q->web->p.ask(q, q->web->p.ctx);
}

/* The length of the body, as the header says; 0: it does not. */
static unsigned long long body_length(const struct web_request *q)
{
	const char *text = web_header(q, "Content-Length");

	return text == NULL ? 0 : strtoull(text, NULL, 10);
}

/* Does a refused request get its answer only after its body? A client that
 * sends the body without asking (Expect) reads nothing before, and would find
 * the connection closed. */
static bool reads_body_first(const struct web_request *q)
{
	unsigned long long n = body_length(q);

	return web_header(q, "Expect") == NULL &&
	       (n == 0 ? web_header(q, "Transfer-Encoding") != NULL
		       : n <= DRAIN_MAX);
}

static struct web_request *first_call(struct web *h, struct MHD_Connection *mhd,
				      const char *url, const char *method)
{
	struct conn *c = conn_of(mhd);
	struct web_request *q = kv_calloc(1, sizeof *q);

	q->web = h;
	q->mhd = mhd;
	q->conn = c;
	q->task.run = ask_run;
	q->method = kv_strdup(method);
	q->path = kv_strdup(url);
	list_remove(&c->link);
	list_push_back(&h->conns, &c->link);
	if (body_length(q) > h->p.max_body) {
		refuse(q, 413, "the body is too large");
	} else {
		h->p.check(q, h->p.ctx);
	}
	return q;
}

static enum MHD_Result take_body(struct web_request *q, const char *data,
				 size_t n)
{
	if (q->n_body + n > q->web->p.max_body) {
		q->too_large = true;
	}
	if (q->too_large || q->stage == ANSWERED) {
		q->n_body += n;
		return q->n_body > DRAIN_MAX ? MHD_NO : MHD_YES;
	}
	mem_grow((void **)&q->body, &q->cap_body, q->n_body + n, 1);
	memcpy(q->body + q->n_body, data, n);
	q->n_body += n;
	return MHD_YES;
}

/* Sends the answer. If libmicrohttpd could not make it, the connection ends. */
static enum MHD_Result send_answer(struct web_request *q)
{
	struct web *h = q->web;

	q->conn->in = NULL;
	if (q->response == NULL) {
		return MHD_NO;
	}
	if (h->closing) {
		(void)MHD_add_response_header(q->response, "Connection",
					      "close");
	}
	while (h->unread > 0 && h->unread + q->n_answer > UNREAD_MAX &&
	       shut_oldest(h, true)) {
	}
	q->conn->unread = q->n_answer;
	h->unread += q->n_answer;
	return MHD_queue_response(q->mhd, q->status, q->response);
}

/* libmicrohttpd calls this for each step of a request. */
static enum MHD_Result access_cb(void *cls, struct MHD_Connection *mhd,
				 const char *url, const char *method,
				 const char *version KV_UNUSED,
				 const char *data, size_t *n, void **ctx)
{
	struct web_request *q = *ctx;

	if (q == NULL) {
		*ctx = q = first_call(cls, mhd, url, method);
		return q->stage == ANSWERED && !reads_body_first(q)
			   ? send_answer(q)
			   : MHD_YES;
	}
	if (*n > 0) {
		size_t more = *n;

		*n = 0;
		return take_body(q, data, more);
	}
	if (q->stage == READING && q->too_large) {
		refuse(q, 413, "the body is too large");
	}
	if (q->stage == ANSWERED) {
		return send_answer(q);
	}
	if (q->stage == ASKED) {
		return MHD_NO; /* resumed by stop() */
	}
	q->stage = ASKED;
	q->conn->in = q;
	MHD_suspend_connection(mhd);
	sched_post(q->web->p.sched, &q->task);
	return MHD_YES;
}

static void request_done_cb(void *cls KV_UNUSED,
			    struct MHD_Connection *mhd KV_UNUSED, void **ctx,
			    enum MHD_RequestTerminationCode why KV_UNUSED)
{
	struct web_request *q = *ctx;

	if (q == NULL) {
		return;
	}
	*ctx = NULL;
	forget_unread(q->conn);
	q->conn->in = NULL;
	q->mhd = NULL;
	if (q->stage != ASKED || sched_posted(&q->task)) {
		free_request(q);
	}
}

/* ---- what was asked ---- */

const char *web_method(const struct web_request *q)
{
	return q->method;
}

const char *web_path(const struct web_request *q)
{
	return q->path;
}

const char *web_header(const struct web_request *q, const char *name)
{
	return MHD_lookup_connection_value(q->mhd, MHD_HEADER_KIND, name);
}

bool web_arg(const struct web_request *q, const char *name, struct slice *out)
{
	const char *text = NULL;
	size_t n = 0;

	if (MHD_lookup_connection_value_n(q->mhd, MHD_GET_ARGUMENT_KIND, name,
					  strlen(name), &text, &n) != MHD_YES) {
		return false;
	}
	*out = slice_of(text, n);
	return true;
}

struct slice web_body(const struct web_request *q)
{
	return slice_of(q->body, q->n_body);
}

bool web_has_client_cert(const struct web_request *q)
{
	gnutls_typed_vdata_st purpose = {
	    .type = GNUTLS_DT_KEY_PURPOSE_OID,
	    .data = (unsigned char *)GNUTLS_KP_TLS_WWW_CLIENT};
	const union MHD_ConnectionInfo *info;
	unsigned faults = 0;

	if (!q->web->asks_cert) {
		return false;
	}
	info =
	    MHD_get_connection_info(q->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION);
	return info != NULL &&
	       gnutls_certificate_verify_peers(info->tls_session, &purpose, 1,
					       &faults) == GNUTLS_E_SUCCESS &&
	       faults == 0;
}

/* libmicrohttpd would replace %XX in the path, where %2F must stay apart from
 * a slash. */
static size_t unescape_cb(void *cls KV_UNUSED,
			  struct MHD_Connection *mhd KV_UNUSED, char *s)
{
	return strlen(s);
}

/* ---- on the loop ---- */

static void closed_cb(uv_handle_t *handle)
{
	struct web *h = handle->data;

	h->open_handles--;
	if (h->open_handles == 0) {
		h->p.closed(h->p.ctx);
		kv_free(h);
	}
}

/* Closes what is left. Never call it from a callback of libmicrohttpd. */
static void stop(struct web *h)
{
	struct list *l;

	/* A suspended connection must be resumed before the end. */
	for (l = h->conns.next; l != &h->conns; l = l->next) {
		struct conn *c = kv_container_of(l, struct conn, link);

		if (c->in != NULL && c->in->stage == ASKED) {
			MHD_resume_connection(c->in->mhd);
		}
	}
	(void)uv_poll_stop(&h->poll);
	MHD_stop_daemon(h->mhd);
	h->mhd = NULL;
	POST(h->n_conns == 0 && h->unread == 0);
	uv_close((uv_handle_t *)&h->poll, closed_cb);
	uv_close((uv_handle_t *)&h->timer, closed_cb);
}

/* Lets libmicrohttpd do what is due, and asks when it has to run again. */
static void run(struct web *h)
{
	unsigned long long wait = ULLONG_MAX, due;

	(void)MHD_run(h->mhd);
	if (h->closing) {
		uint64_t now = sched_now(h->p.sched);

		if (h->n_conns == 0 || now >= h->end_ms) {
			stop(h);
			return;
		}
		wait = h->end_ms - now;
	}
	if (MHD_get_timeout(h->mhd, &due) == MHD_YES) {
		wait = KV_MIN(wait, due);
	}
	if (wait != ULLONG_MAX) {
		(void)uv_timer_start(&h->timer, timer_cb, wait, 0);
	} else {
		(void)uv_timer_stop(&h->timer);
	}
}

static void timer_cb(uv_timer_t *timer)
{
	run(timer->data);
}

static void poll_cb(uv_poll_t *poll, int status KV_UNUSED, int events KV_UNUSED)
{
	run(poll->data);
}

/* ---- open, take, close ---- */

static struct MHD_Daemon *start(struct web *h)
{
	const struct web_params *p = &h->p;
	static char versions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
	struct MHD_OptionItem tls[] = {
	    {MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)p->cert},
	    {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)p->key},
	    {MHD_OPTION_HTTPS_PRIORITIES, 0, versions},
	    {p->client_ca == NULL ? MHD_OPTION_END : MHD_OPTION_HTTPS_MEM_TRUST,
	     0, (void *)p->client_ca},
	    {MHD_OPTION_END, 0, NULL}};
	struct MHD_OptionItem none[] = {{MHD_OPTION_END, 0, NULL}};
	unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET |
			 MHD_ALLOW_SUSPEND_RESUME |
			 (p->cert == NULL ? 0 : MHD_USE_TLS);

	return MHD_start_daemon(
	    flags, 0, NULL, NULL, access_cb, h, MHD_OPTION_CONNECTION_LIMIT,
	    p->max_connections + 1, MHD_OPTION_CONNECTION_TIMEOUT,
	    (unsigned)IDLE_S, MHD_OPTION_NOTIFY_COMPLETED, request_done_cb, h,
	    MHD_OPTION_NOTIFY_CONNECTION, conn_cb, h,
	    MHD_OPTION_UNESCAPE_CALLBACK, unescape_cb, h, MHD_OPTION_ARRAY,
	    p->cert == NULL ? none : tls, MHD_OPTION_END);
}

int web_open(const struct web_params *p, struct web **out, struct kv_err *err)
{
	struct web *h = kv_calloc(1, sizeof *h);
	uv_loop_t *loop = sched_uv(p->sched);
	int fd;

	*out = NULL;
	h->p = *p;
	h->asks_cert = p->client_ca != NULL;
	list_init(&h->conns);
	h->mhd = start(h);
	h->p.cert = h->p.key = h->p.client_ca = NULL;
	if (h->mhd == NULL) {
		kv_free(h);
		return kv_fail(err, KV_NO_MEMORY,
			       "cannot start an HTTP server: no memory or too "
			       "many open files");
	}
	fd = MHD_get_daemon_info(h->mhd, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
	if (uv_poll_init(loop, &h->poll, fd) != 0) {
		MHD_stop_daemon(h->mhd);
		kv_free(h);
		return kv_fail(err, KV_NO_MEMORY, "cannot watch a socket");
	}
	(void)uv_timer_init(loop, &h->timer);
	h->poll.data = h;
	h->timer.data = h;
	h->open_handles = 2;
	/* Neither keeps the program from ending. */
	uv_unref((uv_handle_t *)&h->poll);
	uv_unref((uv_handle_t *)&h->timer);
	(void)uv_poll_start(&h->poll, UV_READABLE, poll_cb);
	*out = h;
	return KV_OK;
}

void web_take(struct web *h, int fd)
{
	/* libmicrohttpd copies the address, and nobody asks for it. */
	struct sockaddr_un nobody = {.sun_family = AF_UNIX};

	PRE(!h->closing);
	if (h->n_conns >= h->p.max_connections && shut_oldest(h, false)) {
		run(h);
	}
	if (h->n_conns >= h->p.max_connections) {
		(void)close(fd); /* all wait for an answer */
		return;
	}
	(void)MHD_add_connection(h->mhd, fd, (struct sockaddr *)&nobody,
				 sizeof nobody.sun_family);
	run(h);
}

static void shut_idle(struct web *h)
{
	struct list *l;

	for (l = h->conns.next; l != &h->conns; l = l->next) {
		struct conn *c = kv_container_of(l, struct conn, link);

		if (!c->shut && c->in == NULL && c->unread == 0) {
			shut(c);
		}
	}
}

void web_drop_idle(struct web *h)
{
	shut_idle(h);
	run(h);
}

void web_close(struct web *h, bool now)
{
	if (now) {
		stop(h);
		return;
	}
	h->closing = true;
	h->end_ms = sched_now(h->p.sched) + LINGER_MS;
	shut_idle(h);
	/* The program does not end before it. */
	uv_ref((uv_handle_t *)&h->timer);
	(void)uv_timer_start(&h->timer, timer_cb, 0, 0);
}
