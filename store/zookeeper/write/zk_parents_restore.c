/* zk_parents_restore.c: creates, protects or reads a list of parents (see
 * backup.h). Several lanes work at once, each on one parent:
 *
 *   create    getACL, upwards until a znode exists --> create, downwards
 *   protect   getACL --> setACL, if the znode is open
 *   set       getACL --> setACL, repeated until a tag is back
 *   read      getACL --> getChildren, if they are wanted
 *
 * Each may be repeated. A refusal concerns one parent; any other error ends the
 * request.
 */
#include <stdlib.h>

#include "store/zookeeper/tree/zk_impl.h"

#define LANES 64

struct lane {
	struct restoring *r;
	struct store_parent *parent;
	struct arena arena;
	struct slice path;   /* of the parent */
	struct slice at;     /* of the query: that path, or one above it */
	struct zk_attrs acl; /* to create znodes with, or to set */
	int32_t aversion;    /* that the next setACL expects */
	bool keeps_tag;
	struct zk_query query;
	enum zk_op op;
	bool is_busy; /* the query is under way */
};

struct restoring {
	struct store_backup *req;
	struct zk *zk;
	size_t next; /* the first parent that no lane has taken */
	struct lane lanes[LANES];
};

static int no_memory(struct store_backup *req)
{
	return kv_fail(&req->err, KV_NO_MEMORY,
		       "zookeeper: no memory to restore parents");
}

/* ---- queries ------------------------------------------------------------- */

static void answered_cb(struct zk_query *q);

static struct jute_out *begin_query(struct lane *l, enum zk_op op)
{
	l->query = (struct zk_query){.done = answered_cb};
	l->op = op;
	zk_call_begin(&l->query.call, op);
	return &l->query.call.frame;
}

static void send_query(struct lane *l)
{
	l->is_busy = true;
	zk_query_start(l->r->zk->session, &l->query);
}

static void read_acl(struct lane *l, struct slice path)
{
	l->at = path;
	zk_put_path(begin_query(l, ZK_OP_GET_ACL), path);
	send_query(l);
}

/* ---- answers ------------------------------------------------------------- */

static void note_refusal(struct lane *l, int error)
{
	struct store_backup *req = l->r->req;
	struct kv_err why;

	(void)zk_fail(&why, error, l->at);
	l->parent->refusal =
	    arena_memdup(&req->parents->arena, why.text, strlen(why.text) + 1);
	if (l->parent->refusal == NULL) {
		(void)no_memory(req);
	}
	if (req->refused++ == 0) {
		req->refusal = why;
	}
}

/* False: the request has failed. */
static bool decode_acl(struct lane *l, const struct zk_reply *reply,
		       struct zk_attrs *acl)
{
	struct kv_err *err = &l->r->req->err;
	struct slice bytes;

	return zk_attrs_of(&l->arena, false, reply->raw, &bytes, err) ==
		   KV_OK &&
	       zk_attrs_decode(&l->arena, bytes, acl, err) == KV_OK;
}

/* Sets l->acl from the ACL of l->at. False: the request has failed. */
static bool inherit_acl(struct lane *l, const struct zk_reply *reply)
{
	struct zk_attrs above;
	const struct zk_attrs *read = reply->error == ZK_OK ? &above : NULL;
	bool is_whole;

	if (!decode_acl(l, reply, &above)) {
		return false;
	}
	if (zk_acl_inherit(&l->arena, read, zk_heir_of(l->r->zk, read, false),
			   &l->acl, &is_whole) != KV_OK) {
		(void)no_memory(l->r->req);
		return false;
	}
	if (!is_whole) {
		zk_acl_refuse_hidden(l->at, &l->r->req->err);
	}
	return is_whole;
}

/* Refuses the parent for a reason of ours, unless that is NULL. */
static bool refuses(struct lane *l, const char *why)
{
	struct store_backup *req = l->r->req;

	l->parent->refusal = why;
	if (why != NULL && req->refused++ == 0) {
		(void)kv_fail(&req->refusal, KV_DENIED, "%.*s: %s",
			      (int)l->path.n, (const char *)l->path.p, why);
	}
	return why != NULL;
}

/* Sets l->acl to that of the attrs, with our login if it needs that. False: the
 * request has failed, or the ACL is refused. */
static bool admit_acl(struct lane *l, struct slice attrs)
{
	const struct zk_session *s = l->r->zk->session;
	struct store_backup *req = l->r->req;
	struct zk_attrs wanted;

	if (zk_attrs_decode(&l->arena, attrs, &wanted, &req->err) != KV_OK) {
		return false;
	}
	if (refuses(l, zk_why_acl_is_unfit(s, &wanted))) {
		return false;
	}
	if (zk_acl_admit(s, &l->arena, &wanted, &l->acl) != KV_OK) {
		(void)no_memory(req);
	}
	return req->err.status == KV_OK;
}

/* For l->at. If the list lacks that znode, it gets the ACL of the parent below
 * it, unless it is above the prefix. */
static struct slice attrs_on_the_way(const struct lane *l)
{
	const struct zk *zk = l->r->zk;
	struct slice key = zk_key(zk->st, l->at);
	const struct store_parent *listed;

	if (l->at.n < strlen(zk->root)) {
		return slice_of(NULL, 0);
	}
	listed = store_parents_find(l->r->req->parents,
				    key.n > 1 ? key : slice_str("/"));
	return listed != NULL ? listed->attrs : l->parent->attrs;
}

/* Creates the child of l->at that leads to the parent. */
static void create_next(struct lane *l)
{
	do {
		l->at.n++;
	} while (l->at.n < l->path.n && l->path.p[l->at.n] != '/');
	if (l->r->zk->copy_acls && !admit_acl(l, attrs_on_the_way(l))) {
		return;
	}
	zk_put_create(begin_query(l, ZK_OP_CREATE),
		      &(struct zk_create){.path = l->at,
					  .null = true,
					  .acls = l->acl.acls,
					  .n_acls = l->acl.n});
	send_query(l);
}

/* Why the route's rules forbid the parent below that znode, or NULL. */
static const char *why_forbidden(struct lane *l, const struct zk_reply *reply)
{
	const struct store_acl_rules *rules = l->r->zk->st->acl_rules;
	struct zk_attrs above, wanted;

	if (rules == NULL || rules->no_creates != NULL) {
		return rules == NULL ? NULL : rules->no_creates;
	}
	if (reply->error != ZK_OK || !decode_acl(l, reply, &above) ||
	    zk_attrs_decode(&l->arena, l->parent->attrs, &wanted,
			    &l->r->req->err) != KV_OK) {
		return NULL;
	}
	if (rules->no_open_prefix != NULL && l->at.n < strlen(l->r->zk->root) &&
	    !zk_acl_is_custom(above.acls, above.n)) {
		return rules->no_open_prefix;
	}
	return zk_acl_has_other_logins(&wanted, &above) ? rules->no_other_logins
							: NULL;
}

static void create_if_missing(struct lane *l, const struct zk_reply *reply)
{
	if (reply->error == ZK_NO_NODE && l->at.n > 1) {
		read_acl(l, zk_parent_of(l->at));
		return;
	}
	if (l->at.n == l->path.n || refuses(l, why_forbidden(l, reply))) {
		return;
	}
	if (!l->r->zk->inherits_acls || inherit_acl(l, reply)) {
		create_next(l);
	}
}

/* An administrator may have created the prefix with its ACL. Below it, only a
 * setAcl counts as such a choice, as it does for keys. */
static bool has_own_acl(const struct lane *l, const struct zk_stat *stat)
{
	return l->parent->key.n == 1 ? zk_is_own_parent(stat)
				     : stat->aversion % ZK_TAG_MOD == 0;
}

static void send_acl(struct lane *l)
{
	zk_put_set_acl(begin_query(l, ZK_OP_SET_ACL), l->path, l->acl.acls,
		       l->acl.n, l->aversion);
	send_query(l);
}

static void maybe_protect(struct lane *l, const struct zk_reply *reply)
{
	const struct zk_stat *stat = &reply->data.stat;

	if (reply->error != ZK_OK || stat->ephemeral_owner != 0) {
		return;
	}
	if (l->parent->is_optional && !zk_is_made_here(stat)) {
		return;
	}
	if (zk_acl_bytes_are_custom(reply->raw) ||
	    !admit_acl(l, l->parent->attrs)) {
		return;
	}
	l->aversion = stat->aversion;
	send_acl(l);
}

static void maybe_set_acl(struct lane *l, const struct zk_reply *reply)
{
	const struct zk_stat *stat = &reply->data.stat;

	if (reply->error != ZK_OK) {
		note_refusal(l, reply->error);
	} else if (zk_acl_stamp(stat) != l->parent->acl_stamp) {
		note_refusal(l, ZK_BAD_VERSION);
	} else if (admit_acl(l, l->parent->attrs)) {
		l->aversion = stat->aversion;
		l->keeps_tag = has_own_acl(l, stat);
		send_acl(l);
	}
}

static void note_acl(struct lane *l, const struct zk_reply *reply)
{
	struct store_backup *req = l->r->req;
	struct store_parent *parent = l->parent;

	if (reply->error == ZK_NO_NODE && req->looks_above && l->at.n > 1) {
		read_acl(l, zk_parent_of(l->at));
		return;
	}
	parent->hides_acl = reply->error == ZK_NO_AUTH;
	if (reply->error != ZK_OK) {
		parent->is_gone = !parent->hides_acl;
		return;
	}
	parent->acl_stamp = zk_acl_stamp(&reply->data.stat);
	parent->index = (uint64_t)reply->data.stat.pzxid;
	parent->has_own_acl = has_own_acl(l, &reply->data.stat);
	parent->has_had_children = reply->data.stat.cversion > 0;
	if (req->with_counters) {
		parent->counter = zk_counter(l->r->zk, &reply->data.stat);
	}
	if (zk_attrs_of(&req->parents->arena, false, reply->raw, &parent->attrs,
			&req->err) == KV_OK &&
	    req->with_children) {
		zk_put_path_watch(begin_query(l, ZK_OP_GET_CHILDREN), l->path,
				  false);
		send_query(l);
	}
}

static void note_children(struct lane *l, const struct zk_reply *reply)
{
	struct store_parent *parent = l->parent;

	parent->hides_acl = reply->error == ZK_NO_AUTH;
	if (reply->error != ZK_OK || reply->n_names == 0) {
		return;
	}
	parent->children = zk_copy_names(reply, &l->r->req->parents->arena);
	if (parent->children == NULL) {
		(void)no_memory(l->r->req);
		return;
	}
	parent->n_children = reply->n_names;
	qsort(parent->children, parent->n_children, sizeof *parent->children,
	      slice_order);
}

static void take_read(struct lane *l)
{
	struct store_backup *req = l->r->req;
	struct zk_reply reply = {.error = l->query.call.error};

	if (!zk_get_reply(&l->query.call.body, l->op, false, &reply)) {
		(void)kv_fail(&req->err, KV_BROKEN,
			      "zookeeper: an answer was not understood");
	} else if (l->op == ZK_OP_GET_CHILDREN) {
		note_children(l, &reply);
	} else if (req->action == STORE_CREATE_PARENTS) {
		create_if_missing(l, &reply);
	} else if (req->action == STORE_PROTECT_PARENTS) {
		maybe_protect(l, &reply);
	} else if (req->action == STORE_SET_ACLS) {
		maybe_set_acl(l, &reply);
	} else {
		note_acl(l, &reply);
	}
}

static void note_new_acl(struct lane *l)
{
	l->parent->acl_stamp++;
	if (++l->aversion % ZK_TAG_MOD != 0 && l->keeps_tag) {
		send_acl(l);
	} else {
		l->r->req->changed++;
	}
}

/* Another lane may have created the znode on its way down. */
static void take_write(struct lane *l, int error)
{
	if (error != ZK_OK && error != ZK_NODE_EXISTS) {
		note_refusal(l, error);
	} else if (l->op == ZK_OP_SET_ACL) {
		note_new_acl(l);
	} else if (l->at.n < l->path.n) {
		create_next(l);
	} else {
		l->r->req->changed++;
	}
}

/* ---- lanes --------------------------------------------------------------- */

static bool concerns(const struct store_backup *req,
		     const struct store_parent *parent)
{
	if (req->action == STORE_CREATE_PARENTS) {
		return parent->is_bare ||
		       (parent->is_directory && !parent->is_optional);
	}
	if (req->action == STORE_PROTECT_PARENTS) {
		return parent->attrs.n > 0 && parent->refusal == NULL;
	}
	return !parent->is_gone && parent->refusal == NULL;
}

static void begin_parent(struct lane *l, struct store_parent *parent)
{
	struct zk *zk = l->r->zk;

	arena_reset(&l->arena);
	l->parent = parent;
	l->acl = (struct zk_attrs){0};
	l->keeps_tag = false;
	l->path = parent->key.n == 1 ? slice_str(zk->root)
				     : zk_path(zk->st, &l->arena, parent->key);
	if (l->path.p == NULL) {
		(void)no_memory(l->r->req);
	} else {
		read_acl(l, l->path);
	}
}

static void end_restoring(struct restoring *r)
{
	struct store_backup *req = r->req;

	for (size_t i = 0; i < LANES; i++) {
		if (r->lanes[i].is_busy) {
			zk_query_cancel(&r->lanes[i].query);
		}
		arena_free(&r->lanes[i].arena);
	}
	kv_free(r);
	store_done(&req->req);
}

static void fill_lanes(struct restoring *r)
{
	const struct store_parents *list = r->req->parents;
	bool is_busy = false;

	for (size_t i = 0; i < LANES && r->req->err.status == KV_OK; i++) {
		struct lane *l = &r->lanes[i];

		l->r = r;
		for (; !l->is_busy && r->next < list->n; r->next++) {
			if (concerns(r->req, &list->items[r->next])) {
				begin_parent(l, &list->items[r->next]);
			}
		}
		is_busy = is_busy || l->is_busy;
	}
	if (!is_busy || r->req->err.status != KV_OK) {
		end_restoring(r);
	}
}

static void answered_cb(struct zk_query *q)
{
	struct lane *l = kv_container_of(q, struct lane, query);
	struct store_backup *req = l->r->req;

	l->is_busy = false;
	req->read++;
	if (q->call.err.status != KV_OK) {
		req->err = q->call.err;
	} else if (zk_error_is_of_server(q->call.error)) {
		(void)zk_fail(&req->err, q->call.error, l->at);
	} else if (l->op == ZK_OP_GET_ACL || l->op == ZK_OP_GET_CHILDREN) {
		take_read(l);
	} else {
		take_write(l, q->call.error);
	}
	fill_lanes(l->r);
}

int zk_parents_restore(struct store *st, struct store_backup *req)
{
	struct restoring *r = kv_calloc(1, sizeof *r);

	if (r == NULL) {
		return no_memory(req);
	}
	req->req.impl = r;
	r->req = req;
	r->zk = zk_of(st);
	fill_lanes(r);
	return KV_OK;
}

void zk_parents_restore_cancel(struct store_backup *req)
{
	(void)kv_fail(&req->err, KV_CANCELED, "zookeeper: canceled");
	end_restoring(req->req.impl);
}
