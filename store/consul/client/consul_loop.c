/* consul_loop.c: connects curl's multi interface with the loop: sockets, the
 * timer, and what the end of a connection says about the server.
 *
 *   curl --(watch this socket)--> uv_poll --(ready)--> curl_multi_socket_action
 *   curl --(in so many ms)------> sched_timer ----------^      |
 *                       finished transfers --> http_finished <-'
 */
#include "store/consul/client/consul_loop.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "store/consul/client/consul_failure.h"
#include "store/net/unsent.h"

/* Bytes that may wait in the kernel for a thin line (see wire.c). */
#define UNSENT_MAX (128 * 1024)

/* Watches a socket for curl. */
struct http_poll {
	uv_poll_t poll;
	struct http_client *client;
	curl_socket_t fd;
	bool live; /* `poll` was initialised, and must be closed */
};

/* A connection that curl has opened. Its poll is allocated with it: curl gives
 * a transfer up for good when its socket cannot be watched, and this way there
 * is no lack of memory at that moment. */
struct http_socket {
	struct list link;
	curl_socket_t fd;
	size_t server; /* its number */
	union address peer;
	ino_t inode;	 /* tells it from a later file with the same number */
	uint64_t opened; /* the epoch when it was opened */
	uint64_t epoch;	 /* the last epoch in which it was alive */
	bool ends_as_planned; /* we close it, or were given notice */
	bool answered;	      /* it has brought an answer */
	uint64_t answered_ms; /* the last time */
	struct http_poll *poll;
};

/* ---- connections */

static struct http_socket *find_socket(const struct http_client *c,
				       curl_socket_t fd)
{
	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		struct http_socket *s =
		    kv_container_of(l, struct http_socket, link);

		if (s->fd == fd) {
			return s;
		}
	}
	return NULL;
}

static void maybe_closed(struct http_client *c)
{
	if (c->multi == NULL && c->polls == 0 && c->closed != NULL) {
		void (*closed)(void *ctx) = c->closed;

		c->closed = NULL;
		closed(c->closed_ctx);
	}
}

static void on_poll_closed(uv_handle_t *handle)
{
	uv_poll_t *poll_handle = (uv_poll_t *)handle;
	struct http_poll *p =
	    kv_container_of(poll_handle, struct http_poll, poll);
	struct http_client *c = p->client;

	kv_free(p);
	c->polls--;
	maybe_closed(c);
}

static void close_poll(struct http_poll *p)
{
	if (p->live) {
		(void)uv_poll_stop(&p->poll);
		uv_close((uv_handle_t *)&p->poll, on_poll_closed);
	} else {
		kv_free(p);
	}
}

/* Frees what is kept of a connection. curl does not report the end of one that
 * was never established; that one is freed when its number is used again, or
 * with the client. */
static void drop_socket(struct http_socket *s)
{
	list_remove(&s->link);
	close_poll(s->poll);
	kv_free(s);
}

/* 0: the number is not in use. */
static ino_t inode_of(curl_socket_t fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 ? st.st_ino : 0;
}

/* Is it a connection to this server that curl has not closed without telling
 * us? */
static bool is_open_to(const struct http_socket *s, size_t server)
{
	return s->server == server && inode_of(s->fd) == s->inode;
}

/* curl replaces a connection that it finds dead, and would use the addresses
 * that the call was given before. Another server may have them by now. */
static bool has_outdated_addresses(const struct http_call *call)
{
	const struct http_host *host = &call->client->hosts[call->server];

	return host->is_name && !host->known && !call->looked_up;
}

static curl_socket_t on_open(void *ctx, curlsocktype purpose KV_UNUSED,
			     struct curl_sockaddr *address)
{
	struct http_call *call = ctx;
	struct http_client *c = call->client;
	struct http_socket *s = kv_calloc(1, sizeof *s);
	struct http_poll *p = kv_calloc(1, sizeof *p);
	struct http_socket *stale;
	int most = UNSENT_MAX;

	call->needs_lookup = has_outdated_addresses(call);
	if (call->needs_lookup || s == NULL || p == NULL) {
		goto err_free;
	}
	s->fd = socket(address->family, address->socktype | SOCK_CLOEXEC,
		       address->protocol);
	if (s->fd < 0) {
		goto err_free;
	}
	(void)setsockopt(s->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most,
			 sizeof most);
	stale = find_socket(c, s->fd);
	if (stale != NULL) {
		drop_socket(stale);
	}
	p->client = c;
	p->fd = s->fd;
	s->poll = p;
	s->server = call->server;
	s->ends_as_planned = call->oversized;
	s->inode = inode_of(s->fd);
	memcpy(&s->peer, &address->addr,
	       KV_MIN(address->addrlen, sizeof s->peer));
	s->opened = s->epoch = c->epoch;
	list_init(&s->link);
	list_push_back(&c->sockets, &s->link);
	return s->fd;

err_free:
	kv_free(s);
	kv_free(p);
	return CURL_SOCKET_BAD;
}

bool loop_peer_left(curl_socket_t fd)
{
	struct pollfd p = {.fd = fd, .events = POLLRDHUP};

	return poll(&p, 1, 0) > 0 &&
	       (p.revents & (POLLRDHUP | POLLHUP | POLLERR)) != 0;
}

static bool has_other_connection(const struct http_client *c,
				 const struct http_socket *s)
{
	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		const struct http_socket *other =
		    kv_container_of(l, struct http_socket, link);

		if (other != s && is_open_to(other, s->server)) {
			return true;
		}
	}
	return false;
}

void loop_drop_moved(struct http_client *c, size_t server)
{
	const struct addresses *now = &c->hosts[server].resolved.addresses;

	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		struct http_socket *s =
		    kv_container_of(l, struct http_socket, link);

		if (is_open_to(s, server) && !addresses_have(now, &s->peer)) {
			s->ends_as_planned = true;
			(void)shutdown(s->fd, SHUT_RDWR);
		}
	}
}

/* A connection without an answer does not count: curl may only be trying the
 * addresses of a name. If it had a call, the failure of that ends the epoch. */
static bool has_server_left(const struct http_client *c,
			    const struct http_socket *s)
{
	return s->answered && !c->we_close && !s->ends_as_planned &&
	       loop_peer_left(s->fd);
}

static int on_close(void *ctx, curl_socket_t fd)
{
	struct http_client *c = ctx;
	struct http_socket *s = find_socket(c, fd);

	if (s != NULL) {
		failure_note_close(c, s->server);
		if (s->epoch == c->epoch && has_server_left(c, s)) {
			c->hosts[s->server].known = false;
			http_raise(c);
		}
		if (s->answered && !has_other_connection(c, s)) {
			c->hosts[s->server].known = false;
		}
		drop_socket(s);
	}
	unsent_discard(fd);
	return close(fd);
}

void loop_watch_sockets(struct http_call *call)
{
	struct http_client *c = call->client;

	if (call->data_status != KV_OK) {
		return;
	}
	(void)curl_easy_setopt(call->easy, CURLOPT_OPENSOCKETFUNCTION, on_open);
	(void)curl_easy_setopt(call->easy, CURLOPT_OPENSOCKETDATA, call);
	(void)curl_easy_setopt(call->easy, CURLOPT_CLOSESOCKETFUNCTION,
			       on_close);
	(void)curl_easy_setopt(call->easy, CURLOPT_CLOSESOCKETDATA, c);
}

/* Connections that are still alive belong to the new epoch, too. When one of
 * them breaks later, that is another break. */
void http_raise(struct http_client *c)
{
	c->epoch++;
	roster_note_loss(c->servers.roster);
	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		struct http_socket *s =
		    kv_container_of(l, struct http_socket, link);

		if (!loop_peer_left(s->fd)) {
			s->epoch = c->epoch;
		}
	}
	sched_post(c->sched, &c->drain); /* ends reads of the old epoch */
}

/* The connection that the call uses; NULL: it has none, or an unknown one. */
static struct http_socket *socket_of(const struct http_call *call)
{
	curl_socket_t fd = CURL_SOCKET_BAD;

	if (call->easy != NULL) {
		(void)curl_easy_getinfo(call->easy, CURLINFO_ACTIVESOCKET, &fd);
	}
	return fd == CURL_SOCKET_BAD ? NULL : find_socket(call->client, fd);
}

uint64_t loop_epoch_of(const struct http_call *call)
{
	const struct http_socket *s = socket_of(call);

	if (call->born == call->client->epoch) {
		/* no connection broke since the call began */
		return call->born;
	}
	return s != NULL ? s->opened : call->born;
}

void loop_leave(const struct http_call *call)
{
	struct http_socket *s = socket_of(call);

	if (s != NULL) {
		s->ends_as_planned = true;
	}
}

void loop_note_answer(const struct http_call *call)
{
	struct http_socket *s = socket_of(call);

	if (s != NULL) {
		s->answered = true;
		s->answered_ms = sched_now(call->client->sched);
	}
}

/* -1: it is not known. */
static long local_port_of(const struct http_socket *s)
{
	union address a = {0};
	socklen_t n = sizeof a;

	if (getsockname(s->fd, &a.any, &n) != 0) {
		return -1;
	}
	return ntohs(a.any.sa_family == AF_INET6 ? a.v6.sin6_port
						 : a.v4.sin_port);
}

/* During a transfer, curl names the port of its connection, but not the socket.
 */
void loop_expect_close(const struct http_call *call)
{
	struct http_client *c = call->client;
	long port = 0;

	(void)curl_easy_getinfo(call->easy, CURLINFO_LOCAL_PORT, &port);
	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		struct http_socket *s =
		    kv_container_of(l, struct http_socket, link);

		if (s->server == call->server && local_port_of(s) == port) {
			s->ends_as_planned = true;
		}
	}
}

/* curl watches a connection only while a transfer uses it. */
static bool is_idle(const struct http_socket *s)
{
	return !s->poll->live ||
	       uv_is_active((const uv_handle_t *)&s->poll->poll) == 0;
}

void loop_drop_idle(const struct http_call *call)
{
	struct http_client *c = call->client;
	const struct http_socket *own = socket_of(call);

	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		struct http_socket *s =
		    kv_container_of(l, struct http_socket, link);
		bool works = s != own && s->answered_ms > call->sent_ms;

		if (!works && is_idle(s) && is_open_to(s, call->server)) {
			s->ends_as_planned = true;
			(void)shutdown(s->fd, SHUT_RDWR);
		}
	}
}

/* ---- finished transfers -------------------------------------------------- */

/* Lets the reads fail whose epoch has ended. */
static void end_bound(struct http_client *c, struct list *reads)
{
	struct list *l = reads->next;

	while (l != reads) {
		struct http_call *call =
		    kv_container_of(l, struct http_call, link);

		l = l->next;
		if (call->need_epoch != 0 && call->need_epoch != c->epoch) {
			list_remove(&call->link);
			list_push_back(&c->failed, &call->link);
		}
	}
}

static void drain(struct http_client *c)
{
	struct list *l;
	CURLMsg *m;
	int left;

	while ((m = curl_multi_info_read(c->multi, &left)) != NULL) {
		struct http_call *call = NULL;
		CURLcode rc = m->data.result;

		if (m->msg != CURLMSG_DONE) {
			continue;
		}
		(void)curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE,
					&call);
		http_finished(call, rc);
	}
	end_bound(c, &c->bound);
	end_bound(c, &c->queued);
	while ((l = list_first(&c->failed)) != NULL) {
		http_failed(kv_container_of(l, struct http_call, link));
	}
	admit_next(c);
}

static void run_drain(struct sched_task *task)
{
	drain(kv_container_of(task, struct http_client, drain));
}

static void run_curl(struct http_client *c, curl_socket_t fd, int what)
{
	int running;

	(void)curl_multi_socket_action(c->multi, fd, what, &running);
	drain(c);
}

/* ---- sockets ------------------------------------------------------------- */

static void on_ready(uv_poll_t *handle, int status, int events)
{
	struct http_poll *p = kv_container_of(handle, struct http_poll, poll);
	int what = 0;

	if (status < 0) {
		what = CURL_CSELECT_ERR;
	}
	what |= (events & UV_READABLE) != 0 ? CURL_CSELECT_IN : 0;
	what |= (events & UV_WRITABLE) != 0 ? CURL_CSELECT_OUT : 0;
	run_curl(p->client, p->fd, what);
}

/* The poll of a connection. A socket that curl opened for itself gets a new
 * one. */
static struct http_poll *poll_of(struct http_client *c, curl_socket_t fd)
{
	const struct http_socket *s = find_socket(c, fd);
	struct http_poll *p = s != NULL ? s->poll : kv_calloc(1, sizeof *p);

	if (p == NULL || p->live) {
		return p;
	}
	p->client = c;
	p->fd = fd;
	if (uv_poll_init_socket(sched_uv(c->sched), &p->poll, fd) != 0) {
		if (s == NULL) {
			kv_free(p);
		}
		return NULL;
	}
	p->live = true;
	c->polls++;
	return p;
}

/* When a socket cannot be watched, curl's timer still drives it. */
static int on_socket(CURL *easy, curl_socket_t fd, int what, void *ctx,
		     void *socket_ctx)
{
	struct http_client *c = ctx;
	struct http_poll *p = socket_ctx;
	struct http_call *call = NULL;
	int events = 0;

	if (what == CURL_POLL_REMOVE) {
		(void)curl_multi_assign(c->multi, fd, NULL);
		if (p != NULL && find_socket(c, fd) != NULL) {
			(void)uv_poll_stop(&p->poll);
		} else if (p != NULL) {
			close_poll(p);
		}
		return 0;
	}
	(void)curl_easy_getinfo(easy, CURLINFO_PRIVATE, &call);
	if (call != NULL && call->fd != fd) {
		call->moved_ms = sched_now(c->sched);
		call->fd = fd;
	}
	if (p == NULL) {
		p = poll_of(c, fd);
		if (p == NULL) {
			return 0;
		}
		(void)curl_multi_assign(c->multi, fd, p);
	}
	events |= what != CURL_POLL_OUT ? UV_READABLE : 0;
	events |= what != CURL_POLL_IN ? UV_WRITABLE : 0;
	(void)uv_poll_start(&p->poll, events, on_ready);
	return 0;
}

/* ---- timer --------------------------------------------------------------- */

static void on_fire(struct sched_timer *timer)
{
	run_curl(kv_container_of(timer, struct http_client, timer),
		 CURL_SOCKET_TIMEOUT, 0);
}

static void on_admit(struct sched_timer *timer)
{
	drain(kv_container_of(timer, struct http_client, admit));
}

static int on_timer(CURLM *multi KV_UNUSED, long ms, void *ctx)
{
	struct http_client *c = ctx;

	if (ms < 0) {
		sched_timer_stop(&c->timer);
	} else {
		sched_timer_start(c->sched, &c->timer, (uint64_t)ms);
	}
	return 0;
}

/* ---- opening and closing */

static long count_answered(const struct http_client *c)
{
	long n = 0;

	for (struct list *l = c->sockets.next; l != &c->sockets; l = l->next) {
		if (kv_container_of(l, struct http_socket, link)->answered) {
			n++;
		}
	}
	return n;
}

void loop_set_limit(struct http_client *c)
{
	long waits = (long)c->waits;
	long others = admit_waits(c) < HTTP_WAITS_LONG ? HTTP_CONNECTIONS_MORE
						       : HTTP_CONNECTIONS;
	long limit = waits + others;

	if (c->servers.use_tls) {
		long in_use = KV_MAX(count_answered(c), waits);

		limit = KV_MIN(limit, in_use + HTTP_HANDSHAKES);
	}
	(void)curl_multi_setopt(c->multi, CURLMOPT_MAX_HOST_CONNECTIONS, limit);
}

static bool make_bases(struct http_client *c)
{
	size_t i;

	c->bases = kv_calloc(c->servers.n, sizeof *c->bases);
	for (i = 0; c->bases != NULL && i < c->servers.n; i++) {
		const struct net_server *s = &c->servers.all[i];
		bool v6 = strchr(s->host, ':') != NULL;

		c->bases[i] = kv_asprintf(
		    "%s://%s%s%s:%s", c->servers.use_tls ? "https" : "http",
		    v6 ? "[" : "", s->host, v6 ? "]" : "", s->port);
		if (c->bases[i] == NULL) {
			return false;
		}
	}
	return c->bases != NULL;
}

int http_init(struct http_client *c, struct kv_err *err)
{
	list_init(&c->sockets);
	list_init(&c->failed);
	list_init(&c->bound);
	list_init(&c->queued);
	list_init(&c->undecided);
	list_init(&c->paces[0].calls);
	list_init(&c->paces[1].calls);
	c->opened_ms = sched_now(c->sched);
	c->admit.fire = on_admit;
	c->drain.run = run_drain;
	c->timer.fire = on_fire;
	c->epoch = 1;
	c->curl_up = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
	c->multi = c->curl_up ? curl_multi_init() : NULL;
	if (c->multi == NULL || !make_bases(c) || !address_init(c)) {
		return kv_fail(err, KV_NO_MEMORY, "consul: no memory to open");
	}
	(void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
	(void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
	(void)curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, on_timer);
	(void)curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
	/* More than are ever open: when curl closed one to make room, that
	 * would look like a break by the server. */
	(void)curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, 256L);
	loop_set_limit(c);
	(void)curl_multi_setopt(c->multi, CURLMOPT_PIPELINING,
				(long)CURLPIPE_NOTHING);
	c->roster.task.run = admit_roster_cb;
	roster_watch_start(c->servers.roster, &c->roster);
	return KV_OK;
}

void http_free(struct http_client *c)
{
	for (size_t i = 0; c->bases != NULL && i < c->servers.n; i++) {
		kv_free(c->bases[i]);
	}
	kv_free(c->bases);
	c->bases = NULL;
	servers_free(&c->servers);
	secret_free(&c->token);
	secret_free(&c->user);
	secret_free(&c->password);
	kv_free(c->base_path);
	c->base_path = NULL;
	slice_map_clear(&c->elections);
	if (c->multi != NULL) {
		/* This closes the sockets, with on_close. */
		(void)curl_multi_cleanup(c->multi);
		c->multi = NULL;
		while (!list_empty(&c->sockets)) {
			drop_socket(kv_container_of(list_first(&c->sockets),
						    struct http_socket, link));
		}
	}
	kv_free(c->hosts);
	c->hosts = NULL;
	if (c->curl_up) {
		curl_global_cleanup();
	}
	c->curl_up = false;
}

static void run_close(struct sched_task *task)
{
	struct http_client *c =
	    kv_container_of(task, struct http_client, drain);

	http_free(c);
	sched_timer_stop(&c->timer);
	sched_timer_stop(&c->admit);
	sched_unpost(&c->drain);
	maybe_closed(c);
}

/* The last call may have ended just now: drain() is on the stack then, and goes
 * on with the client and with curl. They are freed on a later turn. */
void http_close(struct http_client *c, void (*closed)(void *ctx), void *ctx)
{
	PRE(c->closed == NULL && list_empty(&c->failed) &&
	    list_empty(&c->queued));
	roster_watch_stop(&c->roster);
	c->closed = closed;
	c->closed_ctx = ctx;
	c->drain.run = run_close;
	sched_post(c->sched, &c->drain);
}
