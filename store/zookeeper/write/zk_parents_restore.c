/* zk_parents_restore.c: creates, protects or checks a list of parents (see
 * backup.h). Several lanes work at once, each on one parent:
 *
 *   create    getACL, upwards until a znode exists --> create, downwards
 *   protect   getACL --> setACL, if the znode is open or new
 *   check     getACL, to read or to compare it
 *
 * Each may be repeated. A refusal concerns one parent; any other error ends the
 * request.
 */
#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/client/zk_login.h"
#include "store/zookeeper/tree/zk_impl.h"

#define LANES 64

struct lane {
	struct restoring *r;
	struct store_parent *parent;
	struct arena arena;
	struct slice path;   /* of the parent */
	struct slice at;     /* of the query: that path, or one above it */
	struct zk_attrs acl; /* to create znodes with, or to set */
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

/* Creates the child of l->at that leads to the parent. */
static void create_next(struct lane *l)
{
	do {
		l->at.n++;
	} while (l->at.n < l->path.n && l->path.p[l->at.n] != '/');
	zk_put_create(begin_query(l, ZK_OP_CREATE),
		      &(struct zk_create){.path = l->at,
					  .null = true,
					  .acls = l->acl.acls,
					  .n_acls = l->acl.n});
	send_query(l);
}

/* ---- answers ------------------------------------------------------------- */

static void note_refusal(struct lane *l, int error)
{
	struct store_backup *req = l->r->req;

	if (req->refused++ == 0) {
		(void)zk_fail(&req->refusal, error, l->at);
	}
}

/* Sets l->acl from the ACL of l->at. False: the request has failed. */
static bool inherit_acl(struct lane *l, struct slice vector)
{
	struct zk *zk = l->r->zk;
	struct zk_heir heir = {.has_login = zk_has_login(zk),
			       .keeps_access = zk->always_inherits};
	struct zk_attrs above;
	struct slice bytes;
	bool is_whole;

	if (zk_attrs_of(&l->arena, false, vector, &bytes, NULL) != KV_OK ||
	    zk_attrs_decode(&l->arena, bytes, &above, NULL) != KV_OK ||
	    zk_acl_inherit(&l->arena, vector.n == 0 ? NULL : &above, heir,
			   &l->acl, &is_whole) != KV_OK) {
		(void)no_memory(l->r->req);
		return false;
	}
	if (!is_whole && zk->needs_whole_acls) {
		zk_acl_refuse_hidden(l->at, &l->r->req->err);
		return false;
	}
	if (!is_whole) {
		zk_acl_warn_hidden(l->at, &zk->told_hidden_acl);
	}
	return true;
}

static void create_if_missing(struct lane *l, const struct zk_reply *reply)
{
	if (reply->error == ZK_NO_NODE && l->at.n > 1) {
		read_acl(l, zk_parent_of(l->at));
		return;
	}
	if (l->at.n == l->path.n) {
		return;
	}
	if (l->r->zk->inherits_acls && !inherit_acl(l, reply->raw)) {
		return;
	}
	create_next(l);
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

/* Has a write created the znode with l->acl, and perhaps added our login? */
static bool has_copy_of_acl(struct lane *l, const struct zk_reply *reply)
{
	struct zk_attrs now;

	return zk_is_own_parent(&reply->data.stat) &&
	       decode_acl(l, reply, &now) &&
	       zk_acl_is_copy(l->r->zk->session, &now, &l->acl);
}

static void maybe_protect(struct lane *l, const struct zk_reply *reply)
{
	const struct zk_stat *stat = &reply->data.stat;
	struct zk_attrs now;

	l->parent->fit = STORE_ACL_FITS;
	if (reply->error != ZK_OK || stat->ephemeral_owner != 0) {
		return;
	}
	if (l->parent->is_optional && !zk_is_made_here(stat)) {
		return;
	}
	if (zk_attrs_decode(&l->arena, l->parent->attrs, &l->acl,
			    &l->r->req->err) != KV_OK) {
		return;
	}
	if (!zk_acl_bytes_are_custom(reply->raw) || has_copy_of_acl(l, reply)) {
		zk_put_set_acl(begin_query(l, ZK_OP_SET_ACL), l->path,
			       l->acl.acls, l->acl.n, stat->aversion);
		send_query(l);
	} else if (decode_acl(l, reply, &now) &&
		   zk_acl_has_other_logins(l->r->zk->session, &now, &l->acl)) {
		l->parent->fit = STORE_ACL_DIFFERS;
	}
}

static enum store_acl_author author_of(const struct zk_stat *stat)
{
	if (zk_is_own_parent(stat)) {
		return STORE_ACL_COPIED;
	}
	return stat->aversion == 0 ? STORE_ACL_CREATED : STORE_ACL_CHANGED;
}

static void note_acl(struct lane *l, const struct zk_reply *reply)
{
	struct store_backup *req = l->r->req;

	l->parent->hides_acl = reply->error == ZK_NO_AUTH;
	if (reply->error == ZK_OK) {
		l->parent->author = author_of(&reply->data.stat);
		(void)!zk_attrs_of(&req->parents->arena, false, reply->raw,
				   &l->parent->attrs, &req->err);
	} else if (!l->parent->hides_acl) {
		l->parent->is_gone = true;
	}
}

/* For an ACL that a client has set. l->acl is the original's. */
static bool is_outdated(struct lane *l, const struct zk_reply *reply)
{
	const struct zk_session *session = l->r->zk->session;
	const struct store_parent *original = l->parent;
	struct zk_attrs now, former;

	if (l->acl.n == 0 || !decode_acl(l, reply, &now) ||
	    zk_acl_is_copy(session, &now, &l->acl)) {
		return false;
	}
	if (original->former_attrs.n > 0 &&
	    zk_attrs_decode(&l->arena, original->former_attrs, &former,
			    &l->r->req->err) == KV_OK &&
	    zk_acl_is_copy(session, &now, &former)) {
		return true;
	}
	return l->r->req->compares_logins &&
	       original->author == STORE_ACL_CHANGED &&
	       zk_acl_has_other_logins(session, &now, &l->acl);
}

static enum store_acl_fit compare_acl(struct lane *l,
				      const struct zk_reply *reply)
{
	const struct store_parent *original = l->parent;
	bool is_protected = original->hides_acl || original->attrs.n > 0;

	if (reply->error != ZK_OK) {
		return STORE_ACL_FITS;
	}
	if (!zk_acl_bytes_are_custom(reply->raw)) {
		return is_protected ? STORE_ACL_OPEN : STORE_ACL_FITS;
	}
	if (zk_attrs_decode(&l->arena, original->attrs, &l->acl,
			    &l->r->req->err) != KV_OK) {
		return STORE_ACL_FITS;
	}
	if (!zk_is_own_parent(&reply->data.stat)) {
		return is_outdated(l, reply) ? STORE_ACL_DIFFERS
					     : STORE_ACL_FITS;
	}
	return l->acl.n > 0 && has_copy_of_acl(l, reply) ? STORE_ACL_FITS
							 : STORE_ACL_DIFFERS;
}

static void take_acl(struct lane *l)
{
	struct store_backup *req = l->r->req;
	struct zk_reply reply = {.error = l->query.call.error};

	if (!zk_get_reply(&l->query.call.body, ZK_OP_GET_ACL, false, &reply)) {
		(void)kv_fail(&req->err, KV_BROKEN,
			      "zookeeper: an ACL was not understood");
	} else if (req->action == STORE_CREATE_PARENTS) {
		create_if_missing(l, &reply);
	} else if (req->action == STORE_PROTECT_PARENTS) {
		maybe_protect(l, &reply);
	} else if (req->action == STORE_READ_PARENTS) {
		note_acl(l, &reply);
	} else {
		l->parent->fit = compare_acl(l, &reply);
	}
}

/* Another lane may have created the znode on its way down. */
static void take_write(struct lane *l, int error)
{
	if (error != ZK_OK && error != ZK_NODE_EXISTS) {
		note_refusal(l, error);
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
		return parent->is_directory && !parent->is_optional;
	}
	if (req->action == STORE_PROTECT_PARENTS) {
		return parent->attrs.n > 0;
	}
	return !parent->is_gone;
}

static void begin_parent(struct lane *l, struct store_parent *parent)
{
	struct zk *zk = l->r->zk;

	arena_reset(&l->arena);
	l->parent = parent;
	l->acl = (struct zk_attrs){0};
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
	} else if (l->op == ZK_OP_GET_ACL) {
		take_acl(l);
	} else {
		take_write(l, q->call.error);
	}
	fill_lanes(l->r);
}

int zk_parents_restore(struct store *st, struct store_backup *req)
{
	struct restoring *r = kv_calloc(1, sizeof *r);

	PRE(st->fence == NULL || req->action == STORE_READ_PARENTS ||
	    req->action == STORE_COMPARE_PARENTS);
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
