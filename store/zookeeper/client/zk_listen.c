/* zk_listen.c: the listeners of a session, which get its events, and its roots,
 * the znodes at the prefixes of the stores.
 *
 *   event at /a/b/c --> the listeners at /a/b/c, /a/b, /a and /
 *   connected --> each root's Stat --> up
 *
 * Listeners are found by a hash of their path.
 */
#include <string.h>

#include "store/base/hash.h"
#include "store/base/log.h"
#include "store/zookeeper/client/zk_session_int.h"

/* ---- listeners ----------------------------------------------------------- */

/* Calls `one` for each listener once. Listeners may be added and removed in the
 * meantime. */
static void notify_all(struct zk_session *s,
		       void (*one)(struct zk_listener *l, const void *what),
		       const void *what)
{
	struct list now, *l;

	list_init(&now);
	list_splice_back(&now, &s->listeners);
	while ((l = list_pop_front(&now)) != NULL) {
		list_push_back(&s->listeners, l);
		one(kv_container_of(l, struct zk_listener, link), what);
	}
}

static void notify_one_up(struct zk_listener *l, const void *what KV_UNUSED)
{
	if (!l->notified) {
		l->notified = true;
		l->up(l);
	}
}

static void notify_one_down(struct zk_listener *l, const void *what)
{
	if (l->notified) {
		l->notified = false;
		l->down(l, what);
	}
}

void zk_notify_up(struct zk_session *s)
{
	notify_all(s, notify_one_up, NULL);
}

void zk_notify_down(struct zk_session *s, const struct kv_err *why)
{
	notify_all(s, notify_one_down, why);
}

/* The hash bucket with the listeners of this path, and of others. */
static struct list *listeners_at(struct zk_session *s, struct slice path)
{
	struct kv_hash h = kv_hash(path);

	return &s->paths[h.b[0]];
}

/* Calls event() of each listener whose path is `at`. Listeners may be added and
 * removed in the meantime. */
static void notify_at(struct zk_session *s, struct slice at,
		      enum zk_event_type type, struct slice path)
{
	struct list *home = listeners_at(s, at);
	struct list now, *elem;

	list_init(&now);
	list_splice_back(&now, home);
	while ((elem = list_pop_front(&now)) != NULL) {
		struct zk_listener *l =
		    kv_container_of(elem, struct zk_listener, by_path);

		list_push_back(home, elem);
		if (l->notified && slice_eq(l->path, at)) {
			l->event(l, type, path);
		}
	}
}

void zk_notify_event(struct zk_session *s, enum zk_event_type type,
		     struct slice path)
{
	struct slice at = path;

	while (at.n > 1) {
		notify_at(s, at, type, path);
		while (at.n > 1 && at.p[at.n - 1] != '/') {
			at.n--;
		}
		at.n -= at.n > 1; /* the slash, unless the path is "/" */
	}
	notify_at(s, at, type, path);
}

/* ---- roots --------------------------------------------------------------- */

/* The Stat of a root could not be read: another server may do better. Only when
 * memory was out, the same server is asked again. */
static void root_failed(struct zk_root *r, const struct kv_err *why)
{
	struct zk_session *s = r->session;

	if (!r->probe && why->status == KV_NO_MEMORY) {
		sched_post(s->sched, &s->task);
		return;
	}
	LOG_WARN("zookeeper: the znode at the prefix could not be read, "
		 "trying another server",
		 LOG_B("root", r->path), LOG_S("reason", why->text));
	zk_session_probe_failed(s, why);
}

static void root_cb(struct zk_call *c)
{
	struct zk_root *r = kv_container_of(c, struct zk_root, call);
	struct zk_session *s = r->session;
	struct kv_err err = c->err;

	r->reading = false;
	if (c->err.status != KV_OK && c->err.status != KV_NO_MEMORY) {
		return; /* down follows */
	}
	if (c->err.status == KV_OK) {
		r->there = c->error == ZK_OK;
		if (r->there) {
			zk_get_stat(&c->body, &r->stat);
		}
		/* Newer servers answer ZK_NO_AUTH for a znode that may not be
		 * read. The root then counts as missing. */
		if (c->body.failed ||
		    (c->error != ZK_OK && c->error != ZK_NO_NODE &&
		     c->error != ZK_NO_AUTH)) {
			(void)kv_fail(
			    &err, KV_BROKEN,
			    "%s:%s: an answer was not understood (error %d)",
			    zk_session_server(s)->host,
			    zk_session_server(s)->port, c->error);
		}
	}
	if (err.status != KV_OK) {
		root_failed(r, &err);
		return;
	}
	r->known = true;
	if (r->probe) {
		s->probing--;
		zk_session_probe_done(s);
	} else if (r->found != NULL) {
		r->found(r);
	}
}

static void read_root(struct zk_root *r, bool probe)
{
	struct zk_session *s = r->session;

	memset(&r->call, 0, sizeof r->call);
	zk_call_begin(&r->call, ZK_OP_EXISTS);
	zk_put_path_watch(&r->call.frame, r->path, false);
	r->call.done = root_cb;
	r->reading = true;
	r->probe = probe;
	s->probing += probe;
	zk_call_start(s->conn, &r->call);
}

static void each_root(struct zk_session *s, void (*one)(struct zk_root *r))
{
	struct list *l, *next;

	for (l = s->roots.next; l != &s->roots; l = next) {
		next = l->next;
		one(kv_container_of(l, struct zk_root, link));
	}
}

static void probe_root(struct zk_root *r)
{
	read_root(r, true);
}

static void forget_root(struct zk_root *r)
{
	r->known = r->reading = false;
	zk_call_forget(&r->call);
}

static void read_unknown_root(struct zk_root *r)
{
	if (!r->known && !r->reading) {
		read_root(r, false);
	}
}

void zk_roots_probe(struct zk_session *s)
{
	each_root(s, probe_root);
}

void zk_roots_read(struct zk_session *s)
{
	each_root(s, read_unknown_root);
}

void zk_roots_forget(struct zk_session *s)
{
	each_root(s, forget_root);
}

void zk_listeners_init(struct zk_session *s)
{
	list_init(&s->listeners);
	list_init(&s->roots);
	for (size_t i = 0; i < ZK_PATHS; i++) {
		list_init(&s->paths[i]);
	}
}

/* ---- what others call ---------------------------------------------------- */

void zk_session_listen(struct zk_session *s, struct zk_listener *l)
{
	PRE(!s->closing);
	l->notified = false;
	list_init(&l->link);
	list_init(&l->by_path);
	list_push_back(&s->listeners, &l->link);
	if (l->path.n > 0) {
		list_push_back(listeners_at(s, l->path), &l->by_path);
	}
	sched_post(s->sched, &s->task);
}

void zk_session_listen_now(struct zk_session *s, struct zk_listener *l)
{
	PRE(s->up);
	zk_session_listen(s, l);
	l->notified = true;
}

void zk_session_unlisten(struct zk_listener *l)
{
	list_remove(&l->link);
	list_remove(&l->by_path);
	l->notified = false;
}

bool zk_session_has_listener(struct zk_session *s, struct slice path)
{
	const struct list *home = listeners_at(s, path), *l;

	for (l = home->next; l != home; l = l->next) {
		if (slice_eq(
			kv_container_of(l, const struct zk_listener, by_path)
			    ->path,
			path)) {
			return true;
		}
	}
	return false;
}

void zk_root_add(struct zk_session *s, struct zk_root *r)
{
	PRE(!s->closing && r->path.n > 0);
	r->session = s;
	r->known = r->there = r->reading = false;
	r->call = (struct zk_call){0};
	list_init(&r->link);
	list_push_back(&s->roots, &r->link);
	if (s->phase == ZK_UP) {
		read_root(r, false);
	} else if (s->phase == ZK_PROBING && zk_session_may_probe(s)) {
		read_root(r, true);
	} /* else it is read when the phase changes */
}

void zk_root_refresh(struct zk_root *r)
{
	if (r->session->phase == ZK_UP && !r->reading) {
		read_root(r, false);
	}
}

void zk_root_note_read(struct zk_root *r, struct slice path,
		       const struct zk_stat *stat)
{
	if (slice_eq(path, r->path)) {
		r->stat = *stat;
		r->there = true;
	}
}

void zk_root_remove(struct zk_root *r)
{
	struct zk_session *s = r->session;

	list_remove(&r->link);
	if (!r->reading) {
		return;
	}
	r->reading = false;
	zk_call_forget(&r->call);
	if (r->probe && s->phase == ZK_PROBING) {
		/* This may have been the last probe that was unanswered. */
		s->probing--;
		s->probe_removed = s->probing == 0;
		sched_post(s->sched, &s->task);
	}
}
