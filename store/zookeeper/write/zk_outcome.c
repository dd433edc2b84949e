/* zk_outcome.c: how a write ends: done, refused, failed, or unknown.
 *
 *   done --> zk_set_acl.c --> end
 *   no answer: LOST --up--> CHECKING: sync, reads --> done, or unknown
 *
 * Without an answer, the multi may or may not have been done. When there is a
 * connection again, a sync and reads show the present state of the znodes. The
 * multi was done if all of them have what it would have made: one zxid, the
 * next versions, and our data. Otherwise the outcome is unknown, as the server
 * may still do it.
 */
#include "store/zookeeper/write/zk_write.h"

#include "store/zookeeper/client/zk_login.h"

#include <zookeeper/zookeeper.h>

/* The installed library may be older than ZooKeeper's quotas. */
#define ERR_QUOTA_EXCEEDED (-125)

/* ---- codes of the library ------------------------------------------------ */

bool zk_rc_is_lost(int rc)
{
	return rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT ||
	       rc == ZSESSIONEXPIRED || rc == ZCLOSING || rc == ZINVALIDSTATE;
}

bool zk_rc_is_moved(int rc)
{
	return rc == ZSESSIONMOVED || rc == ZNOTREADONLY || rc == ZTHROTTLEDOP;
}

static int status_of(int rc)
{
	switch (rc) {
	case ZNOAUTH:
	case ZAUTHFAILED:
	case ZINVALIDACL:
		return KV_DENIED;
	case ZNOCHILDRENFOREPHEMERALS:
	case ZBADARGUMENTS:
	case ZK_LOCAL_SESSION:
		return KV_INVALID_KEY;
	case ERR_QUOTA_EXCEEDED:
		return KV_NO_SPACE;
	case ZSYSTEMERROR:
		return KV_NO_MEMORY;
	default:
		return KV_BROKEN;
	}
}

static const char *text_of(int rc)
{
	switch (rc) {
	case ERR_QUOTA_EXCEEDED:
		return "the quota of this znode, or of one above it, is "
		       "exceeded";
	case ZNOAUTH:
		return "the server refuses access to it (ACL)";
	case ZINVALIDACL:
		return "the server refuses its ACL: it may not know the scheme "
		       "of an entry";
	case ZNOCHILDRENFOREPHEMERALS:
		return "an ephemeral znode above it may not have children";
	case ZK_LOCAL_SESSION:
		return zk_error_text(rc, NULL, 0);
	default:
		return zerror(rc);
	}
}

/* `path` is that of a znode, or a text. */
static int fail_path(const struct zk_writing *x, struct kv_err *err,
		     struct slice path, int rc)
{
	struct slice key = zk_key(x->w->zk->st, path);
	char text[SLICE_PRINT_MAX];

	return kv_fail(err, status_of(rc), "zookeeper: %s%s: %s",
		       key.n > 0 ? "key " : "",
		       slice_print(key.n > 0 ? key : path, text, sizeof text),
		       text_of(rc));
}

/* ---- the end ------------------------------------------------------------- */

void zk_writing_end_all(struct zk_writing *x, int op_status)
{
	store_set_statuses(x->req, op_status);
	zk_writing_end(x);
}

void zk_writing_end_stale(struct zk_writing *x)
{
	(void)kv_fail(&x->req->err, KV_NOT_REACHABLE,
		      "zookeeper: " STORE_EPOCH_OVER);
	zk_writing_end_all(x, KV_CANCELED);
}

void zk_writing_end_unknown(struct zk_writing *x, const char *why)
{
	(void)kv_fail(&x->req->err, KV_UNKNOWN_OUTCOME,
		      "zookeeper: a write was sent, and %s", why);
	zk_writing_end_all(x, KV_UNKNOWN_OUTCOME);
}

void zk_writing_end_no_memory(struct zk_writing *x)
{
	if (x->phase >= ZK_WRITE_SENT) {
		zk_writing_end_unknown(
		    x, "there is no memory to find out whether it was applied");
		return;
	}
	(void)kv_fail(&x->req->err, KV_NO_MEMORY,
		      "zookeeper: no memory for a write");
	zk_writing_end_all(x, KV_CANCELED);
}

void zk_writing_end_done(struct zk_writing *x)
{
	struct zk_session *s = x->w->zk->session;

	kv_err_clear(&x->req->err);
	s->zxid = KV_MAX(s->zxid, (int64_t)x->zxid);
	zk_origin(x->w->zk, &x->req->origin);
	zk_writing_end(x);
}

void zk_writing_end_refused(struct zk_writing *x)
{
	const struct store_op *op = x->plan.refused->op;
	char key[SLICE_PRINT_MAX];

	zk_origin(x->w->zk, &x->req->origin);
	(void)kv_fail(&x->req->err, op->status, "zookeeper: %s: %s",
		      slice_print(op->key, key, sizeof key),
		      op->status == KV_INVALID_KEY
			  ? "a leased key is an ephemeral znode, which cannot "
			    "have children, but this znode has some"
			  : kv_status_text(op->status));
	zk_writing_end(x);
}

/* The op that a step belongs to: that of its node, or the first one below it.
 * NULL: unknown. */
static struct store_op *op_of_step(const struct zk_writing *x, size_t at)
{
	const struct zk_plan *p = &x->plan;
	const struct zk_plan_node *node;
	size_t i, up;

	if (at == ZK_NO_NODE) {
		return x->req->n_ops == 1 ? &x->req->ops[0] : NULL;
	}
	node = p->steps[at].node;
	for (i = 0; i < p->n_nodes; i++) {
		if (p->nodes[i].op == NULL) {
			continue;
		}
		for (up = i; up != ZK_NO_NODE; up = p->nodes[up].parent) {
			if (&p->nodes[up] == node) {
				return p->nodes[i].op;
			}
		}
	}
	return NULL;
}

/* Does the server check the step against the ACL of the znode's parent? */
static bool needs_parents_right(const struct zk_step *s)
{
	return s->kind == ZK_STEP_CREATE || s->kind == ZK_STEP_DELETE;
}

/* Does the failed step show that we have no rights to the store as a whole?
 * True when it creates or deletes in the znode at the prefix, or above. */
static bool is_of_store(const struct zk_writing *x, const struct zk_step *s)
{
	return needs_parents_right(s) &&
	       (s->node->parent == ZK_NO_NODE ||
		!x->plan.nodes[s->node->parent].below);
}

void zk_writing_end_outdated(struct zk_writing *x)
{
	struct zk_plan *p = &x->plan;

	store_set_statuses(x->req, KV_CANCELED);
	for (size_t i = 0; i < p->n_nodes; i++) {
		if (p->nodes[i].is_gone_at_original) {
			zk_plan_fail_puts_from(p, &p->nodes[i],
					       KV_KEY_MODIFIED);
		}
	}
	zk_origin(x->w->zk, &x->req->origin);
	(void)kv_fail(&x->req->err, KV_KEY_MODIFIED,
		      "zookeeper: a key has been deleted at the source");
	zk_writing_end(x);
}

/* The server stops at the first step that it denies. But the parent's ACL
 * denies the same step for all its children, so they need no multi each. The
 * error then names that parent. */
static void deny_siblings(struct zk_writing *x)
{
	struct zk_plan *p = &x->plan;
	const struct zk_step *failed = &p->steps[x->failed];
	size_t parent = failed->node->parent;

	for (size_t i = x->failed; i < p->n_steps; i++) {
		const struct zk_step *s = &p->steps[i];

		if (s->kind != failed->kind || s->node->parent != parent ||
		    zk_plan_failed_guess(p, i)) {
			continue;
		}
		if (s->kind == ZK_STEP_CREATE) {
			zk_plan_fail_puts_from(p, s->node, KV_DENIED);
		} else {
			struct store_op *op = op_of_step(x, i);

			if (op != NULL) {
				op->status = KV_DENIED;
			}
		}
		if (s != failed) {
			(void)fail_path(x, &x->req->err, p->nodes[parent].path,
					x->rc);
		}
	}
}

/* The keys count as denied, so that they are retried. */
void zk_writing_end_bad_acl(struct zk_writing *x,
			    const struct zk_plan_node *node, int rc)
{
	char path[SLICE_PRINT_MAX];

	store_set_statuses(x->req, KV_CANCELED);
	if (zk_plan_creates(node)) {
		zk_plan_fail_puts_from(&x->plan, node, KV_DENIED);
	} else {
		node->op->status = KV_DENIED;
	}
	(void)kv_fail_tagged(
	    &x->req->err, KV_DENIED, KV_TAG_REMEDY,
	    "zookeeper: the server refuses to give %s the original's ACL; %s",
	    slice_print(node->path, path, sizeof path),
	    rc == ZNOAUTH
		? "grant kvmirror the permission `a` (admin) on that znode"
		: "enable the schemes of its entries at the server, or accept "
		  "other ACLs with inherit_acls=yes or acls=open");
	zk_writing_end(x);
}

static bool lacks_login_for_copies(const struct zk *zk)
{
	return zk->copy_acls && !zk_has_login(zk->session);
}

void zk_writing_end_failed(struct zk_writing *x)
{
	struct store_op *op = op_of_step(x, x->failed);
	struct slice path = x->failed == ZK_NO_NODE
				? slice_str("a write")
				: x->plan.steps[x->failed].node->path;
	int status = fail_path(x, &x->req->err, path, x->rc);

	if (op == &x->note) {
		store_note_refused(x->req, status, text_of(x->rc));
		zk_writing_end(x);
		return;
	}
	if (x->rc == ZINVALIDACL && x->failed != ZK_NO_NODE) {
		zk_writing_end_bad_acl(x, x->plan.steps[x->failed].node, x->rc);
		return;
	}
	store_set_statuses(x->req, KV_CANCELED);
	if (status == KV_DENIED && x->failed != ZK_NO_NODE &&
	    is_of_store(x, &x->plan.steps[x->failed])) {
		zk_advise_on_prefix(x->w->zk, &x->req->err);
		op = NULL;
	} else if (x->rc == ZNOAUTH && lacks_login_for_copies(x->w->zk)) {
		kv_append(&x->req->err, "; add a login to the target's URI, "
					"such as digest=file:PATH");
		x->req->err.tags |= KV_TAG_REMEDY;
	}
	if (op != NULL && (status == KV_DENIED || status == KV_INVALID_KEY ||
			   status == KV_NO_SPACE)) {
		op->status = status;
	}
	if (op != NULL && x->rc == ZNOAUTH && x->failed != ZK_NO_NODE &&
	    needs_parents_right(&x->plan.steps[x->failed])) {
		deny_siblings(x);
	}
	zk_writing_end(x);
}

/* ---- calls --------------------------------------------------------------- */

struct zk_lib *zk_writing_call(struct zk_writing *x, enum zk_lib_kind kind,
			       struct slice path,
			       void (*done)(struct zk_lib *c), void *arg)
{
	struct zk_lib *c = zk_lib_new(kind, done, x);

	if (c == NULL) {
		return NULL;
	}
	c->arg = arg;
	c->path = (const char *)path.p;
	list_push_back(&x->calls, &c->mine);
	x->pending++;
	return c;
}

bool zk_writing_start(struct zk_writing *x, enum zk_lib_kind kind,
		      struct slice path, void (*done)(struct zk_lib *c),
		      void *arg)
{
	struct zk_lib *c = zk_writing_call(x, kind, path, done, arg);

	if (c == NULL) {
		return false;
	}
	zk_writing_send(x, c);
	return true;
}

void zk_writing_forget_calls(struct zk_writing *x)
{
	struct list *l;

	while ((l = list_first(&x->calls)) != NULL) {
		zk_lib_forget(kv_container_of(l, struct zk_lib, mine));
	}
	x->pending = 0;
}

bool zk_writing_read_ended(struct zk_writing *x, const struct zk_lib *c,
			   struct slice path)
{
	x->pending--;
	zk_writing_note_answer(x, c->rc);
	if (c->rc == ZOK && !c->memory) {
		return true;
	}
	if (c->rc == ZNONODE) {
		return true;
	}
	if (zk_rc_is_lost(c->rc) || zk_rc_is_moved(c->rc)) {
		x->again = true;
	} else if (x->err.status == KV_OK) {
		(void)fail_path(x, &x->err, path,
				c->rc == ZOK ? ZSYSTEMERROR : c->rc);
	}
	return false;
}

/* ---- was it done? -------------------------------------------------------- */

static void outcome_read(struct zk_writing *x)
{
	uint64_t zxid;

	if (x->err.status != KV_OK) {
		zk_writing_end_unknown(x, x->err.text);
		return;
	}
	if (x->again) {
		x->again = false;
		x->phase = ZK_WRITE_LOST;
		zk_writer_run_later(x->w);
		return;
	}
	if (!zk_plan_was_done(&x->plan, &zxid)) {
		zk_writing_end_unknown(x, "no answer came; the znodes do not "
					  "show whether it was applied");
		return;
	}
	x->zxid = zxid != 0 ? zxid : x->zxid;
	zk_writing_set_acls(x);
}

static bool same_data(const struct zk_plan_node *node, const struct zk_lib *c)
{
	bool put = node->op != NULL && node->op->kind == STORE_OP_PUT;

	if (!put || zk_plan_puts_null(node)) {
		return c->null;
	}
	return !c->null && slice_eq(c->out, node->op->value);
}

static void outcome_node_read(struct zk_lib *c)
{
	struct zk_writing *x = c->data;
	struct zk_plan_node *node = c->arg;

	if (zk_writing_read_ended(x, c, node->path)) {
		node->now_there = c->rc == ZOK;
		node->now = c->stat;
		node->now_same = c->rc == ZOK && same_data(node, c);
	}
	if (x->pending == 0) {
		outcome_read(x);
	}
}

static void sync_done(struct zk_lib *c)
{
	struct zk_writing *x = c->data;

	(void)zk_writing_read_ended(x, c, slice_str("/"));
	if (x->pending == 0) {
		outcome_read(x);
	}
}

static void outcome_probe_read(struct zk_lib *c)
{
	struct zk_writing *x = c->data;

	if (c->rc == ZNOAUTH) {
		x->pending--;
		x->zxid = (uint64_t)KV_MAX(x->w->zk->session->zxid, 1);
	} else if (zk_writing_read_ended(x, c, x->plan.probe)) {
		x->zxid = (uint64_t)KV_MAX(c->stat.pzxid, 1);
	}
	if (x->pending == 0) {
		outcome_read(x);
	}
}

void zk_writing_check_outcome(struct zk_writing *x)
{
	bool ok =
	    zk_writing_start(x, ZK_LIB_SYNC, slice_str("/"), sync_done, NULL);
	size_t i;

	x->phase = ZK_WRITE_CHECKING;
	for (i = 0; ok && i < x->plan.n_nodes; i++) {
		struct zk_plan_node *node = &x->plan.nodes[i];

		if (node->op != NULL) {
			ok = zk_writing_start(x, ZK_LIB_GET, node->path,
					      outcome_node_read, node);
		}
	}
	if (ok && x->plan.learn == ZK_NO_NODE) {
		ok = zk_writing_start(x, ZK_LIB_EXISTS, x->plan.probe,
				      outcome_probe_read, x);
	}
	if (!ok) {
		zk_writing_forget_calls(x);
		zk_writing_end_no_memory(x);
	}
}

/* ---- the deadline -------------------------------------------------------- */

/* Why the session that the write uses is not up. */
static const struct kv_err *conn_error(const struct zk_writing *x)
{
	const struct zk_writer *w = x->w;
	const struct zk_lease *lease =
	    x->phase == ZK_WRITE_WAITING ? w->zk->lease : x->lease;

	if (lease != NULL) {
		return zk_lease_error(lease);
	}
	return w->handle == NULL ? &x->err : &w->handle->err;
}

static void end_expired(struct zk_writing *x)
{
	struct kv_err *err = &x->req->err;
	const struct zk_session *s = x->w->zk->session;
	bool up = zk_writing_is_up(x);

	kv_err_clear(err);
	if (!up && conn_error(x)->status != KV_OK) {
		*err = *conn_error(x);
	} else if (!s->up) {
		(void)zk_session_unreachable(s, err);
	}
	if (err->status == KV_OK) {
		(void)kv_fail(err, up ? KV_TIMED_OUT : KV_NOT_REACHABLE,
			      "zookeeper: no answer to a write within %llu ms",
			      (unsigned long long)s->servers.timeout_ms);
	}
	zk_writing_end_all(x, KV_CANCELED);
}

void zk_writing_expire(struct zk_writing *x)
{
	switch (x->phase) {
	case ZK_WRITE_WAITING:
	case ZK_WRITE_CONNECTING:
	case ZK_WRITE_READING:
	case ZK_WRITE_BEHIND:
		end_expired(x);
		break;
	case ZK_WRITE_SENT:
	case ZK_WRITE_LOST:
	case ZK_WRITE_CHECKING:
		zk_writing_end_unknown(x, "no answer came in time");
		break;
	case ZK_WRITE_ACLS:
		zk_writing_end_acls(x);
		break;
	}
}
