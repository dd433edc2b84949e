/* zk_proto.c: writes requests and reads replies; see zk_proto.h. */
#include "store/zookeeper/client/zk_proto.h"

#include <stdio.h>

/* ---- requests ------------------------------------------------------------ */

void zk_put_path_watch(struct jute_out *o, struct slice path, bool watch)
{
	jute_put_bytes(o, path);
	jute_put_bool(o, watch);
}

void zk_put_path(struct jute_out *o, struct slice path)
{
	jute_put_bytes(o, path);
}

void zk_put_add_watch(struct jute_out *o, struct slice path, bool recursive)
{
	jute_put_bytes(o, path);
	jute_put_int(o, recursive ? 1 : 0);
}

void zk_put_remove_watches(struct jute_out *o, struct slice path)
{
	jute_put_bytes(o, path);
	jute_put_int(o, 3); /* any */
}

/* The header in front of each part of a multi, and, with `end`, after the last
 * one. */
static void put_multi_header(struct jute_out *o, int op, bool end, int error)
{
	jute_put_int(o, op);
	jute_put_bool(o, end);
	jute_put_int(o, error);
}

void zk_put_multi_read(struct jute_out *o, enum zk_op op, struct slice path)
{
	PRE(op == ZK_OP_GET_DATA || op == ZK_OP_GET_CHILDREN);
	put_multi_header(o, op, false, -1);
	zk_put_path_watch(o, path, false);
}

void zk_put_multi_end(struct jute_out *o)
{
	put_multi_header(o, -1, true, -1);
}

/* ---- writes -------------------------------------------------------------- */

void zk_put_multi_op(struct jute_out *o, enum zk_op op)
{
	put_multi_header(o, op, false, -1);
}

static void put_data(struct jute_out *o, struct slice data, bool null)
{
	if (null) {
		jute_put_null(o);
	} else {
		jute_put_bytes(o, data);
	}
}

/* Servers refuse an empty ACL: no entries stand for the open one. */
static void put_acls(struct jute_out *o, const struct zk_acl *acls, size_t n)
{
	const struct zk_acl open = {
	    .perms = ZK_PERM_ALL,
	    .scheme = slice_str("world"),
	    .id = slice_str("anyone"),
	};
	size_t i;

	if (n == 0) {
		acls = &open;
		n = 1;
	}
	if (n > INT32_MAX) {
		o->failed = true;
		return;
	}
	jute_put_int(o, (int32_t)n);
	for (i = 0; i < n; i++) {
		jute_put_int(o, acls[i].perms);
		jute_put_bytes(o, acls[i].scheme);
		jute_put_bytes(o, acls[i].id);
	}
}

void zk_put_create(struct jute_out *o, const struct zk_create *c)
{
	jute_put_bytes(o, c->path);
	put_data(o, c->data, c->null);
	put_acls(o, c->acls, c->n_acls);
	jute_put_int(o, (int32_t)c->mode);
	if (c->mode == ZK_PERSISTENT_TTL) {
		jute_put_long(o, c->ttl_ms);
	}
}

void zk_put_delete(struct jute_out *o, struct slice path, int32_t version)
{
	jute_put_bytes(o, path);
	jute_put_int(o, version);
}

void zk_put_check(struct jute_out *o, struct slice path, int32_t version)
{
	jute_put_bytes(o, path);
	jute_put_int(o, version);
}

void zk_put_set_data(struct jute_out *o, struct slice path, struct slice data,
		     bool null, int32_t version)
{
	jute_put_bytes(o, path);
	put_data(o, data, null);
	jute_put_int(o, version);
}

void zk_put_set_acl(struct jute_out *o, struct slice path,
		    const struct zk_acl *acls, size_t n, int32_t version)
{
	jute_put_bytes(o, path);
	put_acls(o, acls, n);
	jute_put_int(o, version);
}

/* ---- replies ------------------------------------------------------------- */

void zk_get_stat(struct jute_in *in, struct zk_stat *out)
{
	out->czxid = jute_get_long(in);
	out->mzxid = jute_get_long(in);
	out->ctime = jute_get_long(in);
	out->mtime = jute_get_long(in);
	out->version = jute_get_int(in);
	out->cversion = jute_get_int(in);
	out->aversion = jute_get_int(in);
	out->ephemeral_owner = jute_get_long(in);
	out->data_length = jute_get_int(in);
	out->num_children = jute_get_int(in);
	out->pzxid = jute_get_long(in);
}

void zk_get_data(struct jute_in *in, struct zk_data *out)
{
	out->data = jute_get_bytes(in, &out->null);
	zk_get_stat(in, &out->stat);
}

bool zk_get_multi_result(struct jute_in *in, int *op, int *error)
{
	bool end;

	*op = jute_get_int(in);
	end = jute_get_bool(in);
	*error = jute_get_int(in);
	if (*op == -1 && !end) {
		*error = jute_get_int(in);
	}
	return !end && !in->failed;
}

static void get_names(struct jute_in *in, struct zk_reply *r)
{
	r->n_names = jute_get_count(in, 4);
	r->raw = slice_of(in->p, in->n);
	for (size_t i = 0; i < r->n_names && !in->failed; i++) {
		(void)jute_get_bytes(in, NULL);
	}
	r->raw.n -= in->n;
}

static void get_acls(struct jute_in *in, struct zk_reply *r)
{
	struct zk_acl acl;

	r->raw = slice_of(in->p, in->n);
	for (size_t n = jute_get_count(in, ZK_ACL_LEAST); n > 0; n--) {
		zk_get_acl(in, &acl);
	}
	r->raw.n -= in->n;
}

bool zk_get_reply(struct jute_in *in, enum zk_op op, bool multi,
		  struct zk_reply *out)
{
	int answered = (int)op;

	if (multi && !zk_get_multi_result(in, &answered, &out->error)) {
		return false;
	}
	if (out->error != ZK_OK) {
		return true;
	}
	switch (op) {
	case ZK_OP_GET_DATA:
		zk_get_data(in, &out->data);
		break;
	case ZK_OP_EXISTS:
		zk_get_stat(in, &out->data.stat);
		break;
	case ZK_OP_GET_CHILDREN:
		get_names(in, out);
		break;
	case ZK_OP_GET_CHILDREN2:
		get_names(in, out);
		zk_get_stat(in, &out->data.stat);
		break;
	case ZK_OP_GET_ACL:
		get_acls(in, out);
		zk_get_stat(in, &out->data.stat);
		break;
	default:
		break;
	}
	return !in->failed && answered == (int)op;
}

struct slice *zk_copy_names(const struct zk_reply *r, struct arena *a)
{
	struct jute_in in = {.p = r->raw.p, .n = r->raw.n};
	struct slice *names = arena_alloc(a, (r->n_names + 1) * sizeof *names);

	for (size_t i = 0; names != NULL && i < r->n_names; i++) {
		names[i] = slice_dup(a, jute_get_bytes(&in, NULL));
		if (names[i].p == NULL) {
			return NULL;
		}
	}
	return names;
}

/* Reads the result after the header of a part that was done. False: the header
 * is that of another operation than `want`. */
static bool get_done(struct jute_in *in, enum zk_op want, int op,
		     struct zk_stat *stat)
{
	struct zk_created made;

	switch (want) {
	case ZK_OP_CREATE:
		zk_get_created(in, op, &made);
		return op == ZK_OP_CREATE;
	case ZK_OP_SET_DATA:
		zk_get_stat(in, stat);
		return op == ZK_OP_SET_DATA;
	default:
		return op == (int)want;
	}
}

bool zk_get_multi(struct jute_in *in, const enum zk_op *ops, size_t n,
		  struct zk_stat *stats, size_t *failed, int *error)
{
	size_t i = 0, undone = 0;
	int op, e;

	*failed = n;
	*error = ZK_OK;
	while (zk_get_multi_result(in, &op, &e)) {
		if (i == n) {
			return false;
		}
		if (op == -1) {
			undone++;
		} else if (!get_done(in, ops[i], op, &stats[i])) {
			return false;
		}
		if (e != ZK_OK && e != ZK_ROLLED_BACK && *failed == n) {
			*failed = i;
			*error = e;
		}
		i++;
	}
	/* Either all parts were done, or none was. */
	return !in->failed && i == n && undone == (*failed == n ? 0 : n);
}

void zk_get_acl(struct jute_in *in, struct zk_acl *out)
{
	out->perms = jute_get_int(in);
	out->scheme = jute_get_bytes(in, NULL);
	out->id = jute_get_bytes(in, NULL);
}

bool zk_acl_is_masked(const struct zk_acl *acl)
{
	return slice_eq(acl->scheme, slice_str("digest")) && acl->id.n >= 2 &&
	       memcmp(acl->id.p + acl->id.n - 2, ":x", 2) == 0;
}

void zk_get_created(struct jute_in *in, int op, struct zk_created *out)
{
	*out = (struct zk_created){.path = jute_get_bytes(in, NULL)};
	if (op != ZK_OP_CREATE) {
		zk_get_stat(in, &out->stat);
		out->has_stat = !in->failed;
	}
}

/* ---- errors -------------------------------------------------------------- */

/* X(the server's error, our status, the text for people) */
#define ERROR_MAP(X)                                                       \
	X(ZK_ROLLED_BACK, KV_CANCELED,                                     \
	  "another part of the transaction failed")                        \
	X(ZK_MARSHALLING, KV_BROKEN, "the server did not understand")      \
	X(ZK_UNIMPLEMENTED, KV_CALL_NOT_SUPPORTED,                         \
	  "the server does not support the request")                       \
	X(ZK_OPERATION_TIMEOUT, KV_TIMED_OUT, "timed out at the server")   \
	X(ZK_BAD_ARGUMENTS, KV_INVALID_KEY, "the server rejects the path") \
	X(ZK_NO_NODE, KV_KEY_NOT_FOUND, "no node")                         \
	X(ZK_NO_AUTH, KV_DENIED, "no permission")                          \
	X(ZK_BAD_VERSION, KV_KEY_MODIFIED, "version mismatch")             \
	X(ZK_NO_CHILDREN_FOR_EPHEMERALS, KV_INVALID_KEY,                   \
	  "an ephemeral node cannot have children")                        \
	X(ZK_NODE_EXISTS, KV_KEY_EXISTS, "node exists")                    \
	X(ZK_NOT_EMPTY, KV_KEY_MODIFIED, "not empty")                      \
	X(ZK_SESSION_EXPIRED, KV_NOT_REACHABLE, "session expired")         \
	X(ZK_INVALID_ACL, KV_DENIED, "invalid ACL")                        \
	X(ZK_AUTH_FAILED, KV_DENIED, "the server refused the credentials") \
	X(ZK_SESSION_MOVED, KV_NOT_REACHABLE, "session moved")             \
	X(ZK_NOT_READONLY, KV_NOT_REACHABLE,                               \
	  "the server is in read-only mode: it has no quorum")             \
	X(ZK_LOCAL_SESSION, KV_DENIED,                                     \
	  "the server allows no ephemeral znodes in local sessions: set "  \
	  "localSessionsUpgradingEnabled=true in its zoo.cfg")             \
	X(ZK_SASL_REQUIRED, KV_DENIED,                                     \
	  "the server requires a different authentication scheme")         \
	X(ZK_QUOTA_EXCEEDED, KV_NO_SPACE, "quota exceeded")                \
	X(ZK_THROTTLED, KV_NOT_REACHABLE, "the server is overloaded")

const char *zk_error_text(int error, char *buf, size_t cap)
{
	switch (error) {
#define X(name, status, text) \
	case name:            \
		return text;
		ERROR_MAP(X)
#undef X
	default:
		(void)snprintf(buf, cap, "error %d", error);
		return buf;
	}
}

static int status_of(int error)
{
	switch (error) {
#define X(name, status, text) \
	case name:            \
		return status;
		ERROR_MAP(X)
#undef X
	default:
		return KV_BROKEN;
	}
}

int zk_fail(struct kv_err *err, int error, struct slice path)
{
	char text[32], shown[SLICE_PRINT_MAX];

	PRE(error != ZK_OK);
	return kv_fail_tagged(
	    err, status_of(error), error == ZK_NO_AUTH ? KV_TAG_RIGHTS : 0,
	    ZK_FAIL_START "%s: %s", slice_print(path, shown, sizeof shown),
	    zk_error_text(error, text, sizeof text));
}

bool zk_error_is_of_server(int error)
{
	return error == ZK_SESSION_EXPIRED || error == ZK_SESSION_MOVED ||
	       error == ZK_NOT_READONLY || error == ZK_THROTTLED ||
	       error == ZK_OPERATION_TIMEOUT;
}
