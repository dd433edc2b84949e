/* zk_fast.c: finds changes with one persistent recursive watch, which servers
 * have from 3.6 on.
 *
 *   addWatch --> event (path) --> todo --(caller waits)--> multiRead --> change
 *
 * An event only says that a znode was created, changed or deleted. It contains
 * neither the value nor the index. Each such znode is therefore read, once for
 * any number of events that came before. Its parent is read as well when a
 * child that comes or goes may make it a key, or stop it from being one, or
 * when its counter is wanted.
 *
 * Why no change is missed: events and replies of one connection come in the
 * order of the states that they show. A reply with zxid R comes after the
 * events of all changes up to R. Therefore:
 * - without todos, all changes up to the zxid of the last reply were found;
 * - with todos, all changes were found up to the zxid that was the last one
 * when the first event of the oldest todo came.
 *
 * The server sends no events for znodes that the session may not read.
 *
 * ClickHouse Keeper puts the path of the watch into each event, whichever znode
 * has changed. A server need not say that it is one, so the events that name
 * the root are checked against the root's Stat. Until then the watch's index
 * does not pass them: the next watch can resume there in the general way.
 */
#include "store/zookeeper/watch/zk_table.h"
#include "store/zookeeper/watch/zk_watch.h"

/* How many znodes are read at a time. */
#define SENT_MOST ((size_t)1024)
/* The watch ends when there are more todos than this, or their paths take more
 * memory. This happens when the caller asks for no batch for a long time.
 * Another watch that resumes is cheaper then. */
#define TODOS_MOST ((size_t)512 * 1024)
#define TODOS_BYTES ((size_t)64 * 1024 * 1024)
/* That memory is for all watches of a session. It is added up after so many
 * todos. */
#define SUM_EVERY 256

/* ---- arming -------------------------------------------------------------- */

static void first_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct zk_todo *todo = kv_container_of(f, struct zk_todo, fetch);
	struct zk_watch *zw = todo->owner;
	bool is_key =
	    r->error == ZK_OK && zk_is_key_at(zw->zk, zw->root, &r->data);
	struct kv_err err;

	zk_todos_done(&zw->todos, todo);
	if (r->error == ZK_NO_AUTH) {
		(void)zk_fail(&err, r->error, zw->root);
		zk_watch_fail(zw, &err);
		return;
	}
	zk_watch_armed(zw, r->zxid, is_key ? &r->data : NULL);
}

static void read_data(struct zk_watch *zw, struct zk_todo *todo,
		      void (*done)(struct zk_fetch *f,
				   const struct zk_reply *r))
{
	todo->owner = zw;
	todo->fetch.op = ZK_OP_GET_DATA;
	todo->fetch.done = done;
	zk_fetch_add(&zw->fetcher, &todo->fetch);
}

/* The server's recursive watch is of no use. True: the session has switched to
 * the general way. False: the URI forbids that, and the watch has ended. */
static bool fall_back(struct zk_watch *zw, const char *why)
{
	struct zk_session *s = zw->zk->session;
	const struct net_server *e = &s->servers.all[s->cur];
	struct kv_err err;

	(void)kv_fail(&err, KV_BROKEN, "%s:%s %s", e->host, e->port, why);
	if (zk_session_fall_back(s, &err, zw->armed)) {
		return true;
	}
	(void)kv_fail(&err, KV_BROKEN,
		      "zookeeper: %s:%s %s: remove reader=fast from the URI",
		      e->host, e->port, why);
	zk_watch_fail(zw, &err);
	return false;
}

static void watching_cb(struct zk_call *c)
{
	struct zk_watch *zw = kv_container_of(c, struct zk_watch, call);
	struct kv_err err;

	zw->calling = false;
	if (zk_call_status(c, zw->root, &err) == KV_OK) {
		return; /* the root's Stat follows */
	}
	if (c->error != ZK_MARSHALLING && c->error != ZK_UNIMPLEMENTED) {
		zk_watch_fail(zw, &err);
		return;
	}
	zw->armed = false;
	if (fall_back(zw, "has no recursive watches, as when its "
			  "watchManagerName is WatchManagerOptimized")) {
		zk_watch_rearm(zw);
	}
}

/* The watch is set, and the root's Stat is known as of `zxid`. */
static void watching(struct zk_watch *zw, uint64_t zxid)
{
	if (!zw->single) {
		zk_watch_armed(zw, zxid, NULL);
		return;
	}
	if (zk_todos_get(&zw->todos, zw->root, 0) == NULL) {
		zk_watch_no_memory(zw);
		return;
	}
	read_data(zw, zk_todos_send(&zw->todos), first_cb);
	zk_fetcher_pump(&zw->fetcher);
}

/* Does the root's Stat, or NULL, account for the events that named the root? It
 * may show more changes: there are no events while an ACL hides the root. */
static bool explains_events(const struct zk_root_check *k,
			    const struct zk_stat *s)
{
	if (k->impossible || s == NULL) {
		return !k->impossible;
	}
	if (s->czxid != k->czxid) {
		return true; /* it was created, and had no children before */
	}
	return k->there && !k->created && s->version >= k->version;
}

static void root_read_cb(struct zk_call *c)
{
	struct zk_watch *zw = kv_container_of(c, struct zk_watch, check.call);
	struct zk_root_check *k = &zw->check;
	struct zk_stat stat = {0};
	bool first = !k->known;
	struct kv_err err;

	if (zk_call_status(c, zw->root, &err) == KV_OK) {
		zk_get_stat(&c->body, &stat);
		zk_root_note_read(&zw->zk->root_znode, zw->root, &stat);
	} else if (c->error != ZK_NO_NODE && c->error != ZK_NO_AUTH) {
		zk_watch_fail(zw, &err);
		return;
	}
	if (!first && !explains_events(k, c->error == ZK_OK ? &stat : NULL)) {
		(void)fall_back(zw, "does not report which znode has changed, "
				    "as with ClickHouse Keeper");
		return;
	}
	*k = (struct zk_root_check){.known = true,
				    .there = c->error != ZK_NO_NODE,
				    .czxid = stat.czxid,
				    .version = stat.version};
	if (first) {
		watching(zw, (uint64_t)zk_conn_zxid(zw->zk->session->conn));
	} else {
		zk_watch_step_later(zw);
	}
}

static void read_root(struct zk_watch *zw)
{
	struct zk_call *c = &zw->check.call;

	*c = (struct zk_call){.done = root_read_cb};
	zk_call_begin(c, ZK_OP_EXISTS);
	zk_put_path_watch(&c->frame, zw->root, false);
	zk_call_start(zw->zk->session->conn, c);
}

/* The watch is recursive even for a single key. A session has only one kind of
 * persistent watch at a znode, so another kind would replace the recursive
 * watch that another store may have there. */
static void arm(struct zk_watch *zw)
{
	memset(&zw->call, 0, sizeof zw->call);
	zk_call_begin(&zw->call, ZK_OP_ADD_WATCH);
	zk_put_add_watch(&zw->call.frame, zw->root, true);
	zw->call.done = watching_cb;
	zw->calling = true;
	zw->armed = true;
	zk_call_start(zw->zk->session->conn, &zw->call);
	read_root(zw);
}

static void removed_cb(struct zk_call *c KV_UNUSED)
{
}

/* Removes the recursive watch, as other stores may continue to use the
 * connection. When another watch sets the same one later, its request comes
 * behind this one.
 */
static void disarm(struct zk_watch *zw)
{
	struct zk_session *s = zw->zk->session;
	struct zk_call call = {.done = removed_cb};

	/* zk_conn_is_up is false as soon as the connection is being lost, s->up
	 * only after down(). */
	if (!zw->armed || !s->up || !zk_conn_is_up(s->conn) ||
	    s->epoch != zw->epoch || zk_session_has_listener(s, zw->root)) {
		return;
	}
	zk_call_begin(&call, ZK_OP_REMOVE_WATCHES);
	zk_put_remove_watches(&call.frame, zw->root);
	zk_call_start(s->conn, &call);
	/* When there was no memory to send this, the watch stays, and its
	 * events find no listener. */
	zk_call_forget(&call);
	jute_out_free(&call.frame);
}

/* ---- events -------------------------------------------------------------- */

static struct zk_todo *add_todo(struct zk_watch *zw, struct slice path)
{
	uint64_t now = (uint64_t)zk_conn_zxid(zw->zk->session->conn);

	return zk_todos_get(&zw->todos, path, now);
}

/* A child was created or deleted: adds a todo for the parent, if that can make
 * a difference. The todo also keeps the lowest number of children in between,
 * relative to the start. It shows whether the parent was a leaf at some time.
 */
static bool add_parent(struct zk_watch *zw, struct slice child, bool came)
{
	struct slice path = zk_table_above(child);
	bool may_change_key =
	    zw->zk->data != ZK_DATA_NONEMPTY && zk_watch_key(zw, path).n > 0;
	bool wants_counter = zk_watch_wants_counter(zw, path);
	struct zk_todo *todo;

	if (!may_change_key && !wants_counter) {
		return true;
	}
	todo = add_todo(zw, path);
	if (todo == NULL) {
		return false;
	}
	todo->wants_counter = wants_counter;
	if (may_change_key) {
		todo->children_changed = true;
		todo->children_sum += came ? 1 : -1;
		todo->children_low =
		    KV_MIN(todo->children_low, todo->children_sum);
	}
	return true;
}

static bool add_self(struct zk_watch *zw, enum zk_event_type type,
		     struct slice path)
{
	struct zk_todo *todo;

	if (zk_watch_key(zw, path).n == 0) {
		return true;
	}
	todo = add_todo(zw, path);
	if (todo == NULL) {
		return false;
	}
	switch (type) {
	case ZK_EVENT_CREATED:
		todo->created = true;
		break;
	case ZK_EVENT_DELETED:
		todo->deleted = true;
		/* A znode that is created there later has no children. */
		todo->children_sum = todo->children_low = 0;
		break;
	case ZK_EVENT_CHANGED:
	case ZK_EVENT_CHILD:
		todo->changed = true;
		break;
	}
	return true;
}

/* Notes what an event says about the root, and has that checked. One read
 * covers all events that come before its answer. */
static void check_root(struct zk_watch *zw, enum zk_event_type type)
{
	struct zk_root_check *k = &zw->check;
	bool created = type == ZK_EVENT_CREATED;

	k->impossible = k->impossible || created == k->there;
	k->there = type != ZK_EVENT_DELETED;
	k->created = k->created || created;
	k->version++;
	if (!k->pending) {
		k->pending = true;
		k->since = (uint64_t)zk_conn_zxid(zw->zk->session->conn);
		read_root(zw);
	}
}

static size_t todo_bytes_of_session(const struct zk_watch *zw)
{
	struct list *all = &zw->zk->session->listeners;
	size_t bytes = 0;

	for (struct list *l = all->next; l != all; l = l->next) {
		struct zk_listener *one =
		    kv_container_of(l, struct zk_listener, link);

		if (one->event == zw->listener.event) {
			bytes += kv_container_of(one, struct zk_watch, listener)
				     ->todos.bytes;
		}
	}
	return bytes;
}

static bool has_too_many_todos(const struct zk_watch *zw)
{
	if (zw->todos.n > TODOS_MOST || zw->todos.bytes > TODOS_BYTES) {
		return true;
	}
	/* An event adds up to two todos. */
	return zw->todos.n % SUM_EVERY < 2 &&
	       zw->todos.bytes > watch_room(zw->w) &&
	       todo_bytes_of_session(zw) > TODOS_BYTES;
}

static void event(struct zk_watch *zw, enum zk_event_type type,
		  struct slice path)
{
	bool children = type == ZK_EVENT_CREATED || type == ZK_EVENT_DELETED;

	if (zw->check.known && type != ZK_EVENT_CHILD &&
	    slice_eq(path, zw->root)) {
		check_root(zw, type);
	}
	if (zw->phase < ZK_WATCH_RESUMING || type == ZK_EVENT_CHILD) {
		return; /* included in `base`; or from another kind of watch */
	}
	if (!add_self(zw, type, path) ||
	    (children && !add_parent(zw, path, type == ZK_EVENT_CREATED))) {
		zk_watch_no_memory(zw);
		return;
	}
	if (has_too_many_todos(zw)) {
		zk_watch_fail_text(zw, KV_NOT_REACHABLE,
				   "more has changed than a watch can "
				   "remember: resume after the last index");
		return;
	}
	if (zw->next != NULL) {
		zk_watch_step_later(zw);
	}
}

/* ---- reading ------------------------------------------------------------- */

/* Was the znode a leaf, and so a key, at some time since the todo's first
 * event? `before` is the number of children at the first event. */
static bool was_leaf(const struct zk_watch *zw, const struct zk_todo *todo,
		     const struct zk_data *d)
{
	int32_t before = d->stat.num_children - todo->children_sum -
			 zk_todos_children_after(&zw->todos, todo);

	return before + todo->children_low <= 0 && !zk_watch_born_dir(&d->stat);
}

static void report_gone(struct zk_watch *zw, struct zk_todo *todo,
			struct slice key, uint64_t index)
{
	if (index > zw->base && !todo->reported_gone) {
		todo->reported_gone =
		    zk_watch_delete(zw, key, index, ZK_CHANGE_DELETE);
	}
}

static void report_present(struct zk_watch *zw, struct zk_todo *todo,
			   struct slice key, const struct zk_data *d)
{
	uint64_t index = zk_index(zw->zk, d);

	todo->reported_gone = false;
	if (index > zw->base && index != todo->reported &&
	    zk_watch_put(zw, key, d, zk_early_acl(zw, todo, &d->stat), index)) {
		todo->reported = index;
	}
}

static void report_znode(struct zk_watch *zw, struct zk_todo *todo,
			 struct slice key, const struct zk_data *d)
{
	bool self = todo->created || todo->changed || todo->deleted;
	bool by_children =
	    todo->children_changed && zk_is_key_by_children(zw->zk, d);

	if (zk_is_key_at(zw->zk, todo->fetch.path, d)) {
		if (self || by_children) {
			report_present(zw, todo, key, d);
		}
	} else if (todo->changed || todo->deleted ||
		   (by_children && was_leaf(zw, todo, d))) {
		report_gone(zw, todo, key,
			    (uint64_t)KV_MAX(d->stat.mzxid, d->stat.pzxid));
	}
}

/* The todo is done. The next todo with the same path gets to know what was
 * reported, so that the same change is not reported twice. */
static void finish_todo(struct zk_watch *zw, struct zk_todo *todo)
{
	struct zk_todo *later;

	if (zw->phase == ZK_WATCH_ENDED) {
		return; /* the todos are freed */
	}
	zk_early_acl_drop(zw, todo);
	later = zk_todos_next(&zw->todos, todo);
	if (later != NULL) {
		later->reported = todo->reported;
		/* If the znode was created again in between, its next delete is
		 * another one. */
		later->reported_gone = todo->reported_gone && !later->created;
	}
	zk_todos_done(&zw->todos, todo);
	zk_watch_step_later(zw);
}

/* Reports a znode that may not be read. s is NULL when the server does not
 * return its Stat either; the znode has then changed by the index `now`. */
static void report_unreadable(struct zk_watch *zw, struct zk_todo *todo,
			      struct slice key, const struct zk_stat *s,
			      uint64_t now)
{
	uint64_t index = s == NULL ? now : zk_unreadable_index(s);
	bool left_out =
	    s != NULL && zw->zk->skip_ephemerals && s->ephemeral_owner != 0;

	todo->reported_gone = false;
	if (index > zw->base && index != todo->reported && !left_out &&
	    zk_watch_unreadable(zw, key, index)) {
		todo->reported = index;
	}
}

/* The answer to EXISTS, for a znode that may not be read. Older servers return
 * its Stat. */
static void unreadable_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct zk_todo *todo = kv_container_of(f, struct zk_todo, fetch);
	struct zk_watch *zw = todo->owner;
	struct slice key = zk_watch_key(zw, f->path);
	struct kv_err err;

	if (r->error == ZK_OK || r->error == ZK_NO_AUTH) {
		report_unreadable(zw, todo, key,
				  r->error == ZK_OK ? &r->data.stat : NULL,
				  r->zxid);
	} else if (r->error == ZK_NO_NODE) {
		report_gone(zw, todo, key, r->zxid);
	} else {
		(void)zk_fail(&err, r->error, f->path);
		zk_watch_fail(zw, &err);
		return;
	}
	finish_todo(zw, todo);
}

static bool may_have_changed_key(const struct zk_todo *todo)
{
	return todo->created || todo->changed || todo->deleted ||
	       todo->children_changed;
}

static void read_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct zk_todo *todo = kv_container_of(f, struct zk_todo, fetch);
	struct zk_watch *zw = todo->owner;
	struct slice key = zk_watch_key(zw, f->path);
	struct kv_err err;

	if (r->error == ZK_OK && todo->wants_counter) {
		zk_watch_report_counter(zw, f->path, &r->data);
	} else if (r->error == ZK_NO_NODE) {
		zk_watch_report_deleted(zw, f->path, r->zxid);
	}
	if (!may_have_changed_key(todo)) {
		finish_todo(zw, todo);
		return;
	}
	PRE(key.n > 0);
	if (r->error == ZK_OK) {
		report_znode(zw, todo, key, &r->data);
	} else if (r->error == ZK_NO_NODE) {
		report_gone(zw, todo, key, r->zxid);
	} else if (r->error == ZK_NO_AUTH) {
		zk_early_acl_drop(zw, todo);
		f->op = ZK_OP_EXISTS;
		f->done = unreadable_cb;
		zk_fetch_add(&zw->fetcher, f);
		zk_watch_step_later(zw);
		return;
	} else {
		(void)zk_fail(&err, r->error, f->path);
		zk_watch_fail(zw, &err);
		return;
	}
	finish_todo(zw, todo);
}

/* All ACLs go first, so that they do not split the multiReads. */
static void pump(struct zk_watch *zw)
{
	struct zk_todo *due[SENT_MOST];
	size_t n = 0;

	while (zw->todos.n_sent < SENT_MOST &&
	       (due[n] = zk_todos_send(&zw->todos)) != NULL) {
		if (zw->zk->copy_acls && due[n]->created) {
			zk_early_acl_read(zw, due[n]);
		}
		n++;
	}
	for (size_t i = 0; i < n; i++) {
		read_data(zw, due[i], read_cb);
	}
	zk_fetcher_pump(&zw->fetcher);
}

static uint64_t limit(const struct zk_watch *zw, uint64_t none)
{
	uint64_t found = zk_todos_limit(&zw->todos, none);

	return zw->check.pending
		   ? KV_MIN(found, KV_MAX(zw->check.since, zw->base))
		   : found;
}

static void free_fast(struct zk_watch *zw)
{
	zk_call_forget(&zw->check.call);
	zk_resume_free(zw);
	zk_early_acls_free(zw);
	disarm(zw);
}

const struct zk_way_ops zk_fast_ops = {
    .arm = arm,
    .event = event,
    .pump = pump,
    .limit = limit,
    .resume = zk_resume_step,
    .free = free_fast,
};
