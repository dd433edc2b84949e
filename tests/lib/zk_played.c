/* zk_played.c: a fake ZooKeeper server that runs on the test's own loop. */
#include "tests/lib/zk_played_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/zookeeper/client/zk_frame.h"

struct session {
	struct list link;
	int64_t id;
	struct peer *peer; /* NULL: no connection */
	uint8_t *late;	   /* a request that is done late */
	size_t late_n;
	unsigned late_in;
};

struct peer {
	struct list link;
	struct played *server;
	struct session *session;
	uv_tcp_t tcp;
	uint8_t in[256 * 1024];
	size_t n;
	bool greeted;
	bool closing;
};

static void do_request(struct played *p, struct session *s, struct jute_in in,
		       struct peer *answer);
static void idle_cb(uv_idle_t *idle);

/* ---- connections --------------------------------------------------------- */

static void peer_closed_cb(uv_handle_t *h)
{
	struct peer *peer = h->data;

	played_unwatch(peer->server, peer, NULL);
	list_remove(&peer->link);
	free(peer);
}

static void peer_close(struct peer *peer)
{
	if (peer->session != NULL) {
		peer->session->peer = NULL;
		peer->session = NULL;
	}
	if (!peer->closing) {
		peer->closing = true;
		uv_close((uv_handle_t *)&peer->tcp, peer_closed_cb);
	}
}

/* The other side may be gone by now. Frees the bytes. */
static void send_frame(struct peer *peer, struct played_bytes *o)
{
	uint32_t be = htonl((uint32_t)o->n);
	uv_buf_t b[2] = {uv_buf_init((char *)&be, 4),
			 uv_buf_init((char *)o->p, (unsigned)o->n)};

	if (peer != NULL && !peer->closing && !peer->server->silent) {
		int rv = uv_try_write((uv_stream_t *)&peer->tcp, b, 2);

		assert_true(rv == (int)o->n + 4 || rv == UV_EPIPE ||
			    rv == UV_ECONNRESET);
	}
	free(o->p);
}

void played_tell(struct peer *peer, enum zk_event_type type, const char *path)
{
	struct played_bytes o = {0};

	put_int(&o, ZK_XID_EVENT);
	put_long(&o, -1);
	put_int(&o, 0);
	put_int(&o, (int32_t)type);
	put_int(&o, 3);
	put_bytes(&o, path, strlen(path));
	send_frame(peer, &o);
}

/* ---- writes -------------------------------------------------------------- */

static void skip_acls(struct jute_in *in)
{
	struct zk_acl acl;
	size_t n = jute_get_count(in, ZK_ACL_LEAST);

	while (n-- > 0) {
		zk_get_acl(in, &acl);
	}
}

/* One write, alone or of a multi; its answer's body goes to `o`. */
static int do_write(struct played *p, struct session *s, int op,
		    struct jute_in *in, struct played_bytes *o)
{
	char *path = played_text(jute_get_bytes(in, NULL)), *name;
	struct played_node *up;
	struct zk_stat stat;
	struct slice data;
	bool null = false;
	int error, mode;

	switch (op) {
	case ZK_OP_CREATE:
		data = jute_get_bytes(in, &null);
		skip_acls(in);
		mode = jute_get_int(in);
		name = malloc(strlen(path) + 16);
		assert_non_null(name);
		(void)sprintf(name, "%s", path);
		up = played_parent(p, path);
		if ((mode & 2) != 0 && up != NULL) {
			(void)sprintf(name + strlen(path), "%010d",
				      (int)up->number);
		}
		error = p->deny != 0 ? p->deny
				     : played_make(p, name, data, null,
						   (mode & 1) != 0 ? s->id : 0);
		if (error == ZK_OK) {
			put_bytes(o, name, strlen(name));
		}
		free(name);
		break;
	case ZK_OP_DELETE:
		error = played_remove(p, path, jute_get_int(in));
		break;
	case ZK_OP_SET_DATA:
		data = jute_get_bytes(in, &null);
		error =
		    played_set(p, path, data, null, jute_get_int(in), &stat);
		if (error == ZK_OK) {
			put_stat(o, &stat);
		}
		break;
	default:
		assert_int_equal(op, ZK_OP_CHECK);
		error = played_check(p, path, jute_get_int(in));
		break;
	}
	assert_false(in->failed);
	free(path);
	return error;
}

/* All or nothing: what it did is taken back by a copy. (Watches that fired
 * meanwhile did so for nothing: they only make the client look.) */
static void do_multi(struct played *p, struct session *s, struct jute_in *in,
		     struct played_bytes *o)
{
	struct played_node *before = played_copy_nodes(p->nodes);
	int op, error = ZK_OK, failed = -1, n = 0;
	struct played_bytes results = {0};
	bool end;

	for (;; n++) {
		op = jute_get_int(in);
		end = jute_get_bool(in);
		(void)jute_get_int(in);
		assert_false(in->failed);
		if (end) {
			break;
		}
		if (failed < 0) {
			put_multi_header(&results, op, false, 0);
			error = do_write(p, s, op, in, &results);
			failed = error == ZK_OK ? -1 : n;
		} else {
			struct played_bytes none = {0};

			(void)do_write(p, s, op, in, &none);
			free(none.p);
		}
	}
	if (failed >= 0) {
		played_free_nodes(p->nodes);
		p->nodes = before;
		for (int i = 0; i < n; i++) {
			int e = i == failed ? error
					    : (i < failed ? 0 : ZK_ROLLED_BACK);

			put_multi_header(o, -1, false, e);
			put_int(o, e);
		}
	} else {
		played_free_nodes(before);
		put_raw(o, results.p, results.n);
	}
	free(results.p);
	put_multi_header(o, -1, true, -1);
}

/* ---- sessions ------------------------------------------------------------ */

static void session_end(struct played *p, struct session *s)
{
	struct played_node *n;
	char *path;

	p->zxid++;
	for (n = p->nodes; n != NULL;) {
		if (n->stat.ephemeral_owner != s->id) {
			n = n->next;
			continue;
		}
		path = played_text(slice_str(n->path));
		assert_int_equal(played_remove(p, path, -1), ZK_OK);
		free(path);
		n = p->nodes;
	}
	if (s->peer != NULL) {
		peer_close(s->peer);
	}
	list_remove(&s->link);
	free(s->late);
	free(s);
}

static struct session *find_session(struct played *p, int64_t id)
{
	for (struct list *l = p->sessions.next; l != &p->sessions;
	     l = l->next) {
		struct session *s = kv_container_of(l, struct session, link);

		if (s->id == id) {
			return s;
		}
	}
	return NULL;
}

static struct session *new_session(struct played *p)
{
	struct session *s = calloc(1, sizeof *s);

	assert_non_null(s);
	s->id = ++p->next_session;
	list_init(&s->link);
	list_push_back(&p->sessions, &s->link);
	return s;
}

/* A session's password is its number, sixteen times. */
static void greet(struct peer *peer, struct jute_in *in)
{
	struct played *p = peer->server;
	struct session *s = NULL;
	struct played_bytes o = {0};
	uint8_t password[16];
	struct slice sent;
	int64_t id;

	(void)jute_get_int(in);
	(void)jute_get_long(in);
	(void)jute_get_int(in);
	id = jute_get_long(in);
	sent = jute_get_bytes(in, NULL);
	assert_int_equal(sent.n, sizeof password);
	assert_false(in->failed);
	memset(password, (uint8_t)id, sizeof password);
	if (id == 0) {
		s = new_session(p);
	} else if (memcmp(password, sent.p, sizeof password) == 0) {
		s = find_session(p, id);
	}
	if (s != NULL) {
		memset(password, (uint8_t)s->id, sizeof password);
		if (s->peer != NULL) {
			peer_close(s->peer);
		}
		s->peer = peer;
		peer->session = s;
	}
	peer->greeted = true;
	put_int(&o, 0);
	put_int(&o, s == NULL ? 0 : p->timeout_ms);
	put_long(&o, s == NULL ? 0 : s->id);
	put_bytes(&o, password, sizeof password);
	put_bool(&o, false);
	send_frame(peer, &o);
	if (s == NULL) {
		peer_close(peer);
	}
}

/* ---- requests ------------------------------------------------------------ */

static bool is_write(int op)
{
	return op == ZK_OP_CREATE || op == ZK_OP_DELETE ||
	       op == ZK_OP_SET_DATA || op == ZK_OP_CHECK || op == ZK_OP_MULTI;
}

static void do_request(struct played *p, struct session *s, struct jute_in in,
		       struct peer *answer)
{
	int32_t xid = jute_get_int(&in), op = jute_get_int(&in);
	struct played_bytes body = {0}, o = {0};
	int error = ZK_OK;

	if (is_write(op)) {
		p->zxid++;
	}
	if (op == ZK_OP_MULTI) {
		size_t had = played_count(p);

		do_multi(p, s, &in, &body);
		error = played_count(p) > had ? p->spoil : ZK_OK;
		body.n = error == ZK_OK ? body.n : 0;
	} else if (is_write(op)) {
		error = do_write(p, s, op, &in, &body);
	} else {
		error = played_answer(p, op, &in, &body, answer);
	}
	put_int(&o, xid);
	put_long(&o, p->zxid);
	put_int(&o, error);
	put_raw(&o, body.p, body.n);
	free(body.p);
	send_frame(answer, &o);
	if (op == ZK_OP_CLOSE_SESSION) {
		session_end(p, s);
	}
}

/* True: the request was dealt with, in another way than it hoped for. */
static bool go_wrong(struct peer *peer, struct slice frame)
{
	struct played *p = peer->server;
	struct session *s = peer->session;
	struct jute_in in = {.p = frame.p, .n = frame.n};

	if (p->fault_at == 0 || p->requests != p->fault_at) {
		return false;
	}
	p->lost++;
	if (p->fault == PLAYED_LATE) {
		free(s->late);
		s->late = (uint8_t *)played_text(frame);
		s->late_n = frame.n;
		s->late_in = 2;
	}
	peer_close(peer);
	if (p->fault == PLAYED_AFTER) {
		do_request(p, s, in, NULL);
	}
	return true;
}

static void do_late(struct played *p, struct session *s)
{
	uint8_t *late = s->late;

	if (late != NULL && s->late_in-- == 0) {
		s->late = NULL;
		do_request(p, s, (struct jute_in){.p = late, .n = s->late_n},
			   NULL);
		free(late);
	}
}

static void take(struct peer *peer, struct slice frame)
{
	struct jute_in in = {.p = frame.p, .n = frame.n};
	struct jute_in head = in;
	struct played *p = peer->server;

	if (!peer->greeted) {
		greet(peer, &in);
		return;
	}
	(void)jute_get_int(&head);
	if (jute_get_int(&head) != ZK_OP_PING) {
		p->requests++;
		if (go_wrong(peer, frame)) {
			return;
		}
	}
	/* Before the present one, which may end the session. */
	do_late(p, peer->session);
	do_request(p, peer->session, in, peer);
}

static void alloc_cb(uv_handle_t *h, size_t want KV_UNUSED, uv_buf_t *b)
{
	struct peer *peer = h->data;

	*b = uv_buf_init((char *)peer->in + peer->n,
			 (unsigned)(sizeof peer->in - peer->n));
}

/* The whole frame that stands there; p NULL: it has not come yet. */
static struct slice frame_at(const struct peer *peer, size_t at)
{
	struct jute_in head = {.p = peer->in + at, .n = 4};
	size_t n;

	if (peer->n - at < 4) {
		return slice_of(NULL, 0);
	}
	n = (size_t)jute_get_int(&head);
	assert_true(n + 4 <= sizeof peer->in);
	return slice_of(peer->n - at - 4 < n ? NULL : peer->in + at + 4, n);
}

/* Requests that came, until the server rests. */
static void serve(struct peer *peer)
{
	struct played *p = peer->server;
	struct slice frame;
	size_t at = 0;

	while (!peer->closing && (frame = frame_at(peer, at)).p != NULL) {
		if (peer->greeted && p->rests != NULL && p->rests(p)) {
			(void)uv_idle_start(&p->idle, idle_cb);
			break;
		}
		take(peer, frame);
		at += 4 + frame.n;
	}
	memmove(peer->in, peer->in + at, peer->n - at);
	peer->n -= at;
}

static void idle_cb(uv_idle_t *idle)
{
	struct played *p = idle->data;

	(void)uv_idle_stop(idle);
	for (struct list *l = p->peers.next; l != &p->peers; l = l->next) {
		serve(kv_container_of(l, struct peer, link));
	}
}

static void read_cb(uv_stream_t *stream, ssize_t got,
		    const uv_buf_t *b KV_UNUSED)
{
	struct peer *peer = stream->data;

	if (got < 0) {
		peer_close(peer);
		return;
	}
	peer->n += (size_t)got;
	serve(peer);
}

static void accept_cb(uv_stream_t *listener, int status)
{
	struct played *p = listener->data;
	struct peer *peer = calloc(1, sizeof *peer);

	assert_int_equal(status, 0);
	assert_non_null(peer);
	peer->server = p;
	peer->tcp.data = peer;
	list_init(&peer->link);
	list_push_back(&p->peers, &peer->link);
	(void)uv_tcp_init(&p->loop->uv, &peer->tcp);
	assert_int_equal(uv_accept(listener, (uv_stream_t *)&peer->tcp), 0);
	if (p->refuse) {
		peer_close(peer);
		return;
	}
	(void)uv_tcp_nodelay(&peer->tcp, 1);
	assert_int_equal(
	    uv_read_start((uv_stream_t *)&peer->tcp, alloc_cb, read_cb), 0);
}

/* ---- what tests call ----------------------------------------------------- */

void played_open(struct played *p, struct test_loop *loop)
{
	struct sockaddr_in a;
	int n = sizeof a;

	memset(p, 0, sizeof *p);
	p->loop = loop;
	p->zxid = 100;
	p->timeout_ms = 20000;
	p->next_session = 0x100;
	list_init(&p->peers);
	list_init(&p->sessions);
	p->nodes = calloc(1, sizeof *p->nodes);
	assert_non_null(p->nodes);
	p->nodes->path = played_text(slice_str("/"));
	played_set_data(p->nodes, slice_of(NULL, 0), false);
	p->tcp.data = p->idle.data = p;
	(void)uv_idle_init(&loop->uv, &p->idle);
	(void)uv_tcp_init(&loop->uv, &p->tcp);
	(void)uv_ip4_addr("127.0.0.1", 0, &a);
	assert_int_equal(uv_tcp_bind(&p->tcp, (struct sockaddr *)&a, 0), 0);
	assert_int_equal(uv_listen((uv_stream_t *)&p->tcp, 64, accept_cb), 0);
	(void)uv_tcp_getsockname(&p->tcp, (struct sockaddr *)&a, &n);
	(void)snprintf(p->endpoint, sizeof p->endpoint, "127.0.0.1:%d",
		       ntohs(a.sin_port));
}

void played_cut(struct played *p)
{
	for (struct list *l = p->peers.next; l != &p->peers; l = l->next) {
		peer_close(kv_container_of(l, struct peer, link));
	}
}

void played_expire(struct played *p)
{
	struct list *l;

	while ((l = list_first(&p->sessions)) != NULL) {
		session_end(p, kv_container_of(l, struct session, link));
	}
}

void played_expire_one(struct played *p, int64_t session)
{
	struct session *s = find_session(p, session);

	if (s != NULL) {
		session_end(p, s);
	}
}

void played_close(struct played *p)
{
	played_cut(p);
	uv_close((uv_handle_t *)&p->tcp, NULL);
	uv_close((uv_handle_t *)&p->idle, NULL);
	while (!list_empty(&p->peers)) {
		(void)uv_run(&p->loop->uv, UV_RUN_ONCE);
	}
	played_expire(p);
	played_free_nodes(p->nodes);
	p->nodes = NULL;
}

void played_put(struct played *p, const char *path, const char *data)
{
	struct zk_stat stat;

	p->zxid += !p->together;
	if (played_set(p, path, slice_str(data), data == NULL, -1, &stat) !=
	    ZK_OK) {
		assert_int_equal(
		    played_make(p, path, slice_str(data), data == NULL, 0),
		    ZK_OK);
	}
}

void played_delete(struct played *p, const char *path)
{
	p->zxid += !p->together;
	assert_int_equal(played_remove(p, path, -1), ZK_OK);
}

size_t played_count(const struct played *p)
{
	size_t n = 0;

	for (const struct played_node *c = p->nodes; c != NULL; c = c->next) {
		n++;
	}
	return n - 1;
}

size_t played_children(const struct played *p, const char *dir)
{
	size_t n = 0;

	for (const struct played_node *c = p->nodes; c != NULL; c = c->next) {
		n += slice_below(slice_str(c->path), slice_str(dir));
	}
	return n;
}

size_t played_waiting(const struct played *p)
{
	size_t n = 0;

	for (const struct list *l = p->peers.next; l != &p->peers;
	     l = l->next) {
		const struct peer *peer =
		    kv_container_of(l, const struct peer, link);
		struct slice frame;

		for (size_t at = 0; (frame = frame_at(peer, at)).p != NULL;
		     at += 4 + frame.n) {
			n++;
		}
	}
	return n;
}

size_t played_sessions(const struct played *p)
{
	size_t n = 0;

	for (const struct list *l = p->sessions.next; l != &p->sessions;
	     l = l->next) {
		n++;
	}
	return n;
}
