/* zk_proto.h: the requests and replies of ZooKeeper's protocol that kvmirror
 * uses, in jute.
 *
 * The zk_put_* functions append the body of a request to a frame that
 * zk_call_begin began. The zk_get_* functions read the body of a reply. Check
 * in->failed after the last one.
 *
 * The formats are those of ZooKeeper's jute files, checked against server
 * 3.8.0.
 */
#ifndef KV_ZK_PROTO_H
#define KV_ZK_PROTO_H

#include "store/base/status.h"
#include "store/zookeeper/client/jute.h"

enum zk_op {
	ZK_OP_CREATE = 1,
	ZK_OP_DELETE = 2,
	ZK_OP_EXISTS = 3,
	ZK_OP_GET_DATA = 4,
	ZK_OP_SET_DATA = 5,
	ZK_OP_GET_ACL = 6,
	ZK_OP_SET_ACL = 7,
	ZK_OP_GET_CHILDREN = 8,
	ZK_OP_SYNC = 9,
	ZK_OP_PING = 11,
	ZK_OP_GET_CHILDREN2 = 12,
	ZK_OP_CHECK = 13,
	ZK_OP_MULTI = 14,
	ZK_OP_CREATE2 = 15,
	ZK_OP_REMOVE_WATCHES = 18,
	ZK_OP_CREATE_CONTAINER = 19,
	ZK_OP_CREATE_TTL = 21,
	ZK_OP_MULTI_READ = 22,
	ZK_OP_AUTH = 100,
	ZK_OP_SET_WATCHES = 101,
	ZK_OP_SASL = 102,
	ZK_OP_COUNT = 104, /* getAllChildrenNumber; since 3.6 */
	ZK_OP_ADD_WATCH = 106,
	ZK_OP_CLOSE_SESSION = -11
};

/* Error codes of the server. */
enum zk_error {
	ZK_OK = 0,
	ZK_ROLLED_BACK = -2, /* an earlier part of the same multi failed */
	ZK_MARSHALLING = -5,
	ZK_UNIMPLEMENTED = -6,
	ZK_OPERATION_TIMEOUT = -7,
	ZK_BAD_ARGUMENTS = -8,
	ZK_NO_NODE = -101,
	ZK_NO_AUTH = -102,
	ZK_BAD_VERSION = -103,
	ZK_NO_CHILDREN_FOR_EPHEMERALS = -108,
	ZK_NODE_EXISTS = -110,
	ZK_NOT_EMPTY = -111,
	ZK_SESSION_EXPIRED = -112,
	ZK_INVALID_ACL = -114,
	ZK_AUTH_FAILED = -115,
	ZK_SESSION_MOVED = -118,
	ZK_NOT_READONLY = -119,
	ZK_LOCAL_SESSION = -120, /* it may not create ephemeral znodes */
	ZK_SASL_REQUIRED = -124,
	ZK_QUOTA_EXCEEDED = -125,
	ZK_THROTTLED = -127
};

enum zk_event_type {
	ZK_EVENT_CREATED = 1,
	ZK_EVENT_DELETED = 2,
	ZK_EVENT_CHANGED = 3,
	ZK_EVENT_CHILD = 4
};

struct zk_stat {
	int64_t czxid;
	int64_t mzxid;
	int64_t ctime; /* ms since 1970 */
	int64_t mtime;
	int32_t version;
	int32_t cversion;
	int32_t aversion;
	int64_t ephemeral_owner; /* 0: not ephemeral (or a container, or TTL) */
	int32_t data_length;
	int32_t num_children;
	int64_t pzxid;
};

/* The two tags of a parent that is kvmirror's; see "The tags" in zk_plan.h.
 */
#define ZK_TAG 13
#define ZK_TAG_MOD 16

static inline bool zk_is_left_for_children(const struct zk_stat *s)
{
	return s->version % ZK_TAG_MOD == ZK_TAG;
}

static inline bool zk_is_made_here(const struct zk_stat *s)
{
	return s->version == 1 && s->mzxid == s->czxid;
}

/* For null data: it has a tag, and no client has set its ACL since. */
static inline bool zk_is_own_parent(const struct zk_stat *s)
{
	return (zk_is_left_for_children(s) || zk_is_made_here(s)) &&
	       s->aversion % ZK_TAG_MOD == 0;
}

/* See store_pair.acl_stamp. Each change of an ACL uses a zxid, so a znode that
 * is created later begins above all stamps of an earlier one. */
static inline uint64_t zk_acl_stamp(const struct zk_stat *s)
{
	return (uint64_t)s->czxid + (uint32_t)s->aversion + 1;
}

struct zk_data {
	struct slice data; /* points into the reply */
	bool null;	   /* the znode has null instead of data */
	struct zk_stat stat;
};

/* The body of GET_DATA, GET_CHILDREN, GET_CHILDREN2 and EXISTS. */
void zk_put_path_watch(struct jute_out *o, struct slice path, bool watch);
/* The body of SYNC, GET_ACL and COUNT. */
void zk_put_path(struct jute_out *o, struct slice path);
void zk_put_add_watch(struct jute_out *o, struct slice path, bool recursive);
/* REMOVE_WATCHES: removes the watches of every kind that this session has at
 * exactly this path. */
void zk_put_remove_watches(struct jute_out *o, struct slice path);

/* A multiRead: one call for each read (GET_DATA or GET_CHILDREN), then
 * zk_put_multi_end. */
void zk_put_multi_read(struct jute_out *o, enum zk_op op, struct slice path);
void zk_put_multi_end(struct jute_out *o);

void zk_get_stat(struct jute_in *in, struct zk_stat *out);
void zk_get_data(struct jute_in *in, struct zk_data *out); /* data, Stat */

/* The answer to one read. Its slices point into the bytes that were decoded. */
struct zk_reply {
	int error;     /* enum zk_error; `data` and `raw` are valid for ZK_OK */
	uint64_t zxid; /* it shows the state as of this zxid, or a later one */
	/* GET_DATA. For EXISTS, GET_CHILDREN2 and GET_ACL, only the Stat. */
	struct zk_data data;
	/* GET_CHILDREN: n_names names, to be read with jute_get_bytes. GET_ACL:
	 * the vector with its count. */
	struct slice raw;
	size_t n_names;
};

/* Decodes the answer to a read into `out`, which is zero-filled except for the
 * `error` and `zxid` of the reply's header. With `multi`, decodes the next part
 * of a multiRead. Answers to other operations are not looked at.
 * False: the bytes are no answer to `op`. */
bool zk_get_reply(struct jute_in *in, enum zk_op op, bool multi,
		  struct zk_reply *out) KV_MUSTCHECK;
/* Copies the names of a list of children into the arena. NULL: no memory. */
struct slice *zk_copy_names(const struct zk_reply *r,
			    struct arena *a) KV_MUSTCHECK;

/* Reads the header of the next result in the reply of a multiRead or a multi.
 * Returns false at the end, or when in->failed.
 *
 * When this part succeeded, *error is 0 and *op is the operation. Its result
 * follows, and the caller must read it:
 * - GET_DATA: zk_get_data;
 * - GET_CHILDREN: a vector of names (jute_get_count, then jute_get_bytes each);
 * - CREATE, CREATE2: zk_get_created. The server answers a CREATE2 as a CREATE,
 *   without a Stat, and a CREATE_CONTAINER as a CREATE2;
 * - SET_DATA: zk_get_stat;
 * - DELETE, CHECK: nothing.
 *
 * When this read failed, *op is -1 and *error says why. When a multi failed,
 * *op is -1 for each part; *error is 0 for the parts before the one that
 * failed, and ZK_ROLLED_BACK for those after it. */
bool zk_get_multi_result(struct jute_in *in, int *op, int *error);

/* Reads the whole reply to a multi of these n writes. Returns false when it is
 * no answer to them. When the multi was done, *failed is n, *error is ZK_OK,
 * and stats[i] is filled in for each SET_DATA. Otherwise *failed is the index
 * of the part that failed, and *error says why. */
bool zk_get_multi(struct jute_in *in, const enum zk_op *ops, size_t n,
		  struct zk_stat *stats, size_t *failed, int *error);

/* An entry of an ACL. The reply of GET_ACL is a vector (jute_get_count with
 * ZK_ACL_LEAST, then zk_get_acl for each entry), and then the Stat. */
struct zk_acl {
	int32_t perms;	     /* enum zk_perm */
	struct slice scheme; /* points into the reply */
	struct slice id;     /* likewise */
};
enum zk_perm {
	ZK_PERM_READ = 1,
	ZK_PERM_WRITE = 2,
	ZK_PERM_CREATE = 4,
	ZK_PERM_DELETE = 8,
	ZK_PERM_ADMIN = 16,
	ZK_PERM_ALL = 31
};
/* The smallest size of an encoded entry: perms and two empty strings. */
#define ZK_ACL_LEAST 12

void zk_get_acl(struct jute_in *in, struct zk_acl *out);
/* Does the entry lack its hash? A server shows "joe:x" in place of "joe:HASH"
 * to users who may not change the ACL. Such an ACL must not be copied: with it,
 * the password would not work any more. */
bool zk_acl_is_masked(const struct zk_acl *acl);

/* ---- writes ---- */

enum zk_create_mode {
	ZK_PERSISTENT = 0,
	ZK_EPHEMERAL = 1,
	ZK_EPHEMERAL_SEQUENTIAL = 3,
	ZK_CONTAINER = 4,     /* op CREATE_CONTAINER */
	ZK_PERSISTENT_TTL = 5 /* op CREATE_TTL */
};

struct zk_create {
	struct slice path;
	struct slice data;
	bool null; /* create it with null instead of data */
	const struct zk_acl *acls;
	size_t n_acls; /* 0: the open ACL */
	enum zk_create_mode mode;
	int64_t ttl_ms; /* for ZK_PERSISTENT_TTL */
};

#define ZK_ANY_VERSION (-1)

/* The bodies of writes. A single write is a body after zk_call_begin. A multi
 * is, for each write, zk_put_multi_op and then its body; zk_put_multi_end ends
 * it. `version` is the data version that the znode must have, or
 * ZK_ANY_VERSION. */
void zk_put_multi_op(struct jute_out *o, enum zk_op op);
void zk_put_create(struct jute_out *o, const struct zk_create *c);
void zk_put_delete(struct jute_out *o, struct slice path, int32_t version);
void zk_put_check(struct jute_out *o, struct slice path, int32_t version);
void zk_put_set_data(struct jute_out *o, struct slice path, struct slice data,
		     bool null, int32_t version);
/* Here `version` is that of the ACL (zk_stat.aversion). n == 0: the open ACL.
 */
void zk_put_set_acl(struct jute_out *o, struct slice path,
		    const struct zk_acl *acls, size_t n, int32_t version);

struct zk_created {
	struct slice path; /* points into the reply */
	bool has_stat;
	struct zk_stat stat;
};

/* Reads the reply of a create. `op` is the operation that was sent, or, in a
 * multi, the one that zk_get_multi_result returned. */
void zk_get_created(struct jute_in *in, int op, struct zk_created *out);

/* ---- errors ---- */

/* A text for people, such as "no node". For codes without a text it writes
 * "error -9" or the like into buf. */
const char *zk_error_text(int error, char *buf, size_t cap);

/* True when the error is this server's trouble (it lost its quorum, does not
 * know the session, or has too much to do), so that another server may accept
 * the same request. */
bool zk_error_is_of_server(int error);

/* The real reason why the create of an ephemeral znode has failed as a part of
 * a multi. There, a local session is reported as expired. A session that has
 * really expired loses its connection instead of getting such an answer. */
static inline int zk_error_of_ephemeral(int error)
{
	return error == ZK_SESSION_EXPIRED ? ZK_LOCAL_SESSION : error;
}

/* Fills in `err` with our status for the server's error and a text that names
 * the path; returns the status. PRE: error != ZK_OK. */
int zk_fail(struct kv_err *err, int error, struct slice path);
#define ZK_FAIL_START "znode " /* then its text has the path */

#endif /* KV_ZK_PROTO_H */
