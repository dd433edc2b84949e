/* store.h: one interface to any key-value store. This header is for code that
 * uses a store. To write a backend, read store_ops.h as well.
 *
 * The calls are those of the libkv family, made asynchronous and resumable:
 *
 *   libkv/lainlet call      here
 *   register, open          store_register, store_open (by URI scheme)
 *   create_endpoints        store_create_endpoints (uri.h)
 *   normalize               store_normalize        (uri.h)
 *   get                     store_get
 *   get_tree                store_get_tree (paged)
 *   put, delete             store_put, store_delete (one key or recursive)
 *   exists, list            store_exists, store_list
 *   watch, watch_tree       store_watch_open + store_watch_next (pull)
 *   atomic_put/_delete      store_atomic_put, store_atomic_delete
 *   lock, unlock            store_lock, store_unlock
 *   close                   store_close
 *   put with a TTL          store_lease, then store_put with `leased`
 *   (what a mirror needs)   store_scan, store_write, store_capabilities
 *
 * Requests. Every asynchronous call takes a request struct and follows the same
 * rules:
 *   - The caller owns the struct. Fill it with zeros, set the fields marked
 *     [in] and the callback `cb`, then make the call. Do not change the struct
 *     or anything it points to until the callback.
 *   - If the call returns an error (a KV_ code), the callback is never called,
 *     and req->err says why. If it returns KV_OK, the callback runs exactly
 *     once, on the loop thread, after the call has returned to the loop.
 *   - store_cancel() asks a request to end early. The callback still runs: with
 *     KV_CANCELED, or with the real result if the request finished first. A
 *     write that may have reached the server ends with KV_UNKNOWN_OUTCOME.
 *   - store_close() cancels all requests in this way, waits for their
 *     callbacks, then frees the store.
 *   - In the callback, the caller owns the struct again. It may be freed or
 *     used for another call.
 *
 * Keys are bytes. They are relative to the store's prefix and begin with '/'.
 * The key exactly at the prefix is not part of the tree (see STORE_PREFIX_KEY).
 * A directory is written like a key, `/a` or `/a/`; "" and "/" are the whole
 * tree. A directory holds whole segments: `/a` holds `/a/b`, but not `/ab`.
 *
 * An index is a position in the history of the whole store. The larger of two
 * indexes is the later one. Nothing else can be concluded from an index.
 *
 * Attrs are what a backend stores beside a value: Consul's Flags, ZooKeeper's
 * ACL and the difference between null and empty data. They are opaque bytes
 * that only the same kind of backend understands. Equal attrs have equal bytes,
 * and the backend's defaults are empty. A store that was opened with
 * STORE_ATTRS returns attrs with every value, and a put writes both. This
 * copies a pair completely between two stores of one kind. Without the flag,
 * attrs are not returned, and a put writes the defaults.
 *
 * Leases. A leased key is deleted by the server when its owner ends the lease
 * or stops renewing it: an etcd key with a lease, a ZooKeeper ephemeral
 * znode, a Consul key whose session deletes it. A store that was opened with
 * STORE_LEASES reports which keys are leased. A store with caps.leases can put
 * keys under a lease of its own (store_lease).
 */
#ifndef KV_STORE_H
#define KV_STORE_H

#include "store/base/sched.h"
#include "store/base/slice.h"
#include "store/base/status.h"
#include "store/uri.h"

struct store;
struct store_watch;
struct store_ops;

/* What happened to a key. Names and values are those of libkv/lainlet. */
enum store_action {
	STORE_ERROR = -1,
	STORE_GET = 0,	  /* only in a watch of one key: its initial pair */
	STORE_SET = 1,	  /* a put; the key may or may not have existed */
	STORE_UPDATE = 2, /* a put to a key that existed */
	STORE_DELETE = 3,
	STORE_INIT = 4 /* the start of a watch: the index it continues from */
};

/* "error", "get", "set", "update", "delete", "init". */
const char *store_action_name(enum store_action action);

/* The version of one key, for guarded writes. Compare two versions with
 * store_version_eq() only: they have no order. */
struct store_version {
	uint64_t a; /* etcd: mod revision; Consul: ModifyIndex; SQLite:
		       revision; ZooKeeper: data version + 1; 0: none */
	uint64_t b; /* ZooKeeper: czxid; else 0 */
};

static inline bool store_version_eq(struct store_version x,
				    struct store_version y)
{
	return x.a == y.a && x.b == y.b;
}

/* The name of the key that is exactly at the store's prefix, not below it. (In
 * ZooKeeper this is the prefix's own znode, if its data is not null.) Calls
 * that name keys accept it if the store has a prefix. Directories do not
 * contain it, with one exception: if the store was opened with
 * STORE_PREFIX_VALUE, a scan of the whole tree ("") begins with it. A watch of
 * a directory never reports it: to follow it, watch it as a single key. */
#define STORE_PREFIX_KEY "."

/* A key with its value. */
struct store_pair {
	struct slice key;
	struct slice value; /* empty if only names were requested */
	struct slice attrs; /* likewise, or without STORE_ATTRS */
	uint64_t index;	    /* of the key's last change */
	struct store_version version;
	/* The store refuses to show this key and the keys below it. Value,
	 * attrs and version are empty. Keys below it that are not returned may
	 * exist. If index is 0, it is unknown whether this key exists. */
	bool unreadable;
	/* Value and attrs were left out: see store_scan.spare_values. */
	bool bare;
	/* The key was deleted, and index is that of the delete. Only returned
	 * to a scan with `with_gone`. */
	bool gone;
	/* With STORE_LEASES, even if only names were requested: whether the key
	 * is leased, and whether it is on this store object's lease. */
	bool leased;
	bool own_lease;
	/* The key is bound to a lease or session other than this store
	 * object's. Set regardless of the flags of store_open. In Consul this
	 * is any session that holds the key, even if the key outlives it. May
	 * be missing if only names were requested. */
	bool other_lease;
	/* ZooKeeper: the znode has null data, and has or had children. It may
	 * exist only to hold them. */
	bool directory;
	/* Without STORE_HIDDEN, the store would not show the key. */
	bool hidden;
};

#define STORE_IDENTITY_MAX 64

/* Which server and which history an answer came from.
 *
 * To find out whether a store still has the history that was seen earlier,
 * compare `identity` with the saved one, `index` with the largest index seen,
 * and the versions of some known keys. */
struct store_origin {
	/* A NUL-terminated string chosen by the backend. It is "" while the
	 * store holds nothing to derive it from (for example, the prefix does
	 * not exist). With caps.hierarchical it comes from the prefix's node,
	 * and also changes when a client recreates that. */
	char identity[STORE_IDENTITY_MAX];
	uint64_t index; /* the store's latest index when it answered */
	/* Counts the connections of this store object, from 1. While it stays
	 * the same, all answers came from the same server or cluster without an
	 * interruption. */
	uint64_t epoch;
	/* A number that stays the same while the server runs uninterrupted;
	 * 0: the server has none. If a later answer confirms the same run (see
	 * store_scan.since), the history has continued from the earlier answer,
	 * and no backup was restored in between. */
	uint64_t run;
};

/* ---- capabilities -------------------------------------------------------- */

/* What a backend can do, and its limits. The values stay the same while the
 * store is open, with these exceptions: a limit may become smaller, and max_ops
 * and max_loose larger, when the server's real limit becomes known;
 * names_tell_versions may become true when the size of values becomes known;
 * write_timeout_ms may grow when the store gets a lease; store_fence() lowers
 * the limits. Call store_capabilities() again to see a change.
 */
struct store_caps {
	bool atomic;	/* a write is done completely or not at all */
	bool resumable; /* the server can report the changes since an old
			   index */
	/* The server reports deletes. If false, the backend infers them from
	 * keys that are missing when it reads the tree again. */
	bool told_deletes;
	bool asks_by_name; /* a watch then reads each of these keys by name */
	/* Several writes may be in flight at once. They are applied in order,
	 * and none is applied after one that fails. */
	bool ordered;
	bool has_times;	   /* pairs have modification times (no backend yet) */
	bool sorted_keys;  /* scans are cheap: nothing has to be collected and
			      sorted first */
	bool hierarchical; /* keys are paths in a tree of nodes (ZooKeeper) */
	bool utf8_keys;	   /* keys must be UTF-8 text */
	bool leases;	   /* store_lease and store_op.leased work */
	bool read_only;	   /* this URI can only be read */

	/* Limits; 0 means no limit. */
	uint32_t max_ops; /* operations in a write; one with a guard counts
			     once */
	/* Operations in a `loose` write; never less than max_ops. 0: as
	 * max_ops. */
	uint32_t max_loose;
	size_t max_bytes; /* keys, values and attrs of a write together */
	size_t max_value; /* one value; the server may have a lower limit */
	size_t max_key;	  /* one stored key, with the prefix */
	/* The limit for a write with a single put, if that may exceed
	 * max_bytes; otherwise 0. */
	size_t max_alone;

	/* KV_DENIED for an operation concerns only its key. If false, the
	 * credentials may be refused for everything. */
	bool denies_keys;
	/* When the answer to a write is lost, the server may still apply the
	 * write for this long. After that, it has been applied or never will
	 * be. */
	uint32_t write_timeout_ms;
	/* If a watch would resume from more than this many indexes back, a scan
	 * of the tree is cheaper for the server. (etcd's cost of catching up
	 * grows with the square of the distance.) 0: resuming is always
	 * cheaper. */
	uint64_t resume_max;
	uint32_t scan_page; /* the best number of keys for a page */
	/* A scan with names_only is cheaper than one with values, and returns
	 * each key's index and version. It returns the lease as well, unless a
	 * key's version changes whenever its lease changes. */
	bool names_tell_versions;
	/* A watch reads the whole tree when it starts, even if it only watches
	 * for future changes. May be known only after the first scan. */
	bool watch_reads_all;
	/* If not 0: for each leased put, the server may check every key of the
	 * lease, and its other clients wait meanwhile. Keep (leased puts in a
	 * write) x (keys on the lease) below this limit. It is not enforced.
	 */
	uint32_t max_lease_checks;
	/* The attrs of a znode with null data and the default ACL. */
	struct slice null_attrs;
	/* The store has no indexes of its own: each store object makes them up.
	 * Compare two indexes only if they have the same origin.run. */
	bool local_indexes;
	/* A key's attrs can change while its version stays, as ACLs do. */
	bool unversioned_attrs;
};

/* ---- opening ------------------------------------------------------------- */

/* The backends that a program knows. Fill it with zeros, then call
 * store_register() for each. store_registry_free() does not affect open
 * stores. */
struct store_registry {
	const struct store_ops **ops;
	size_t n;
	size_t cap;
	struct share_table *shares; /* connections that its stores share */
};

/* Adds a backend with all its URI schemes. KV_BAD_ARGUMENT: another backend has
 * one of the schemes. KV_NO_MEMORY. */
int store_register(struct store_registry *r, const struct store_ops *ops,
		   struct kv_err *err) KV_MUSTCHECK;
void store_registry_free(struct store_registry *r);

/* Flags of store_open. */
enum {
	STORE_CREATE = 1, /* create the file of an embedded store if it is
			     missing */
	/* Return and write attrs (see the top of this file). Ignored by a
	 * backend that has none. */
	STORE_ATTRS = 2,
	/* A scan of the whole tree includes STORE_PREFIX_KEY. */
	STORE_PREFIX_VALUE = 8,
	/* Report which keys are leased. Ignored by a backend without leases. */
	STORE_LEASES = 4,
	/* ZooKeeper: a znode with null data is a key even while it has
	 * children. */
	STORE_DIRECTORIES = 32,
	/* ZooKeeper: also show the keys that the options `data` and
	 * `ephemerals` leave out; see store_pair.hidden. */
	STORE_HIDDEN = 64,
	/* With STORE_LEASES: a key that any session holds is reported as
	 * leased, even if it outlives the session (Consul's `release`). */
	STORE_HELD_IS_LEASED = 16,
	/* The tree is an application's own, which is kept up to date
	 * while the application is at another store. New znodes inherit the ACL
	 * of their parent, unless ACLs are copied or the URI says acls=open.
	 * Without STORE_ATTRS, the application's znodes with null data remain
	 * keys (hidden ones) while they have children, and its Consul keys keep
	 * their Flags. */
	STORE_WAY_BACK = 128,
};

/* Opens the store that `uri` names. Free it with store_close(). This does not
 * wait for a server: if none can be reached, the first request fails.
 *
 * KV_BACKEND_NOT_SUPPORTED: unknown scheme (the text lists the known ones).
 * KV_BAD_ARGUMENT: the URI or one of its options is wrong. KV_KEY_NOT_FOUND:
 * the file of an embedded store is missing, and STORE_CREATE was not given.
 * KV_DENIED, KV_NO_MEMORY. */
int store_open(const struct store_registry *r, struct sched *s, const char *uri,
	       unsigned flags, struct store **out,
	       struct kv_err *err) KV_MUSTCHECK;

/* Decides whether a mirror between two stores copies attrs. Sets *flag to
 * STORE_ATTRS if both URIs name the same kind of backend and it has attrs, else
 * to 0. Open both ends with that flag.
 *
 * KV_BAD_ARGUMENT: a URI is wrong, or the two URIs have different values for an
 * option that chooses what attrs contain. KV_NO_MEMORY. */
int store_attrs_flag(const struct store_registry *r, const char *uri_a,
		     const char *uri_b, unsigned *flag,
		     struct kv_err *err) KV_MUSTCHECK;

/* Checks whether a mirror can copy leased keys as leased keys: the source must
 * report which keys are leased, and the target must have leases. If KV_OK, open
 * both with STORE_LEASES. KV_BAD_ARGUMENT: a URI is wrong, or one end cannot do
 * this (the text says which). KV_NO_MEMORY. */
int store_leases_check(const struct store_registry *r, const char *source,
		       const char *target, struct kv_err *err) KV_MUSTCHECK;

/* Cancels all requests, closes all watches, unlocks all locks and frees the
 * store. Then calls `closed`, which may be NULL. Call it once; the store
 * accepts no requests afterwards. */
void store_close(struct store *st, void (*closed)(void *ctx), void *ctx);

const struct store_caps *store_capabilities(const struct store *st);
const struct uri *store_uri(const struct store *st);
/* The options that choose which keys the store shows, if they differ from the
 * defaults, in a fixed order: "data=leaves&digest=env:ZK". The values are as
 * written in the URI, so they contain no secret. Returns a new string (free it
 * with kv_free), or NULL if out of memory. */
char *store_view(const struct store *st) KV_MUSTCHECK;
struct sched *store_sched(const struct store *st);
/* The name of its backend, such as "etcd". */
const char *store_backend(const struct store *st);
/* The number of requests that have ended, with or without success. While it
 * grows, the store is responding. */
uint64_t store_answers(const struct store *st);
/* Was the store opened with STORE_ATTRS, and does its backend have attrs? */
bool store_carries_attrs(const struct store *st);
/* Was it opened with STORE_PREFIX_VALUE, and does it have a prefix? */
bool store_carries_prefix_value(const struct store *st);
/* Does its backend have a URI option of this name? */
bool store_takes_option(const struct store *st, const char *name);
/* Is this URI option part of the tree's identity, like the servers and the
 * prefix? Other options control how the store is reached or read, and may
 * change from one start to the next. False for an unknown scheme. */
bool store_option_names_tree(const struct store_registry *r, const char *scheme,
			     const char *option);
/* The same question for the backend of an open store. */
bool store_is_named_by(const struct store *st, const char *option);
/* Was the store opened with STORE_LEASES, and does its backend have leased
 * keys? */
bool store_tells_leases(const struct store *st);
/* Can keys of this store be leased, or held by a session? */
bool store_has_leases(const struct store *st);

/* Checks, without any I/O, whether this store can hold a key of this name with
 * a value of this size. If not, returns KV_INVALID_KEY or KV_TOO_LARGE, and err
 * says why. */
int store_check(const struct store *st, struct slice key, size_t value_size,
		struct kv_err *err) KV_MUSTCHECK;
/* The same for a value with attrs of this size. */
int store_check_attrs(const struct store *st, struct slice key,
		      size_t value_size, size_t attrs_size,
		      struct kv_err *err) KV_MUSTCHECK;

/* Could the two stores contain the same keys? True if both have the same kind
 * of backend and a common endpoint or file, and one prefix is at or below the
 * other. If in doubt: true. */
bool store_overlap(const struct store *a, const struct store *b);
/* Do both use the same server or file, whatever their prefixes are? */
bool store_same_place(const struct store *a, const struct store *b);
/* Is the store a folder in which a file at this path would be a key? The file
 * need not exist. */
bool store_has_file(const struct store *st, const char *path);
/* Is "host:port" one of the servers in the store's URI? */
bool store_has_server(const struct store *st, const char *endpoint);
/* The bytes that all stored keys of the tree begin with, such as "/app/".
 * Returns *n bytes for kv_free(), or NULL if memory is out. */
char *store_tree_prefix(const struct store *st, size_t *n);
/* Calls `add` with each key under which an index should list the URI's tree.
 * Two trees can overlap only if a key of one begins with a key of the other,
 * and at most one of these two keys is weak. A URI that is not valid has no
 * keys. False: memory is out, or `add` has returned false. */
typedef bool (*store_key_fn)(void *ctx, struct slice key, bool weak);
bool store_index_keys(const struct store_registry *r, const char *uri,
		      store_key_fn add, void *ctx) KV_MUSTCHECK;

/* For two stores that overlap, returns the prefix of the inner tree's keys as
 * seen from the outer tree, for example "/app/", or "/" if both are the same
 * tree. The result has *n bytes; free it with kv_free(). Returns NULL if out of
 * memory, or if the prefix is unknown. */
char *store_inner_tree(const struct store *a, const struct store *b, size_t *n);

/* Are the two stores the same tree: the same place, and the same prefix? If in
 * doubt: false. */
bool store_same_tree(const struct store *a, const struct store *b);
/* Creates a store object without opening it. Use it only with store_overlap(),
 * store_same_tree() and store_uri(), then free it with store_forget(). On
 * KV_BAD_ARGUMENT, KV_BACKEND_NOT_SUPPORTED and KV_NO_MEMORY, *out is NULL. */
int store_name(const struct store_registry *r, const char *uri,
	       struct store **out, struct kv_err *err) KV_MUSTCHECK;
/* Frees an object from store_name(). NULL is allowed. */
void store_forget(struct store *st);

/* Does `uri` name the same tree as this store? */
bool store_is_named(const struct store *st, const char *uri);

/* ---- requests ------------------------------------------------------------ */

/* The first member of every request. It belongs to the store: do not touch it
 * after filling the request with zeros. */
struct store_req {
	struct list link;	/* in the store's list of open requests */
	struct sched_task task; /* calls back on a later turn of the loop */
	struct store *store;
	struct store_watch *watch;
	void (*deliver)(struct store_req *req);
	void *impl;	   /* for the backend; NULL when the request is made */
	uint64_t began_ms; /* see measure.h */
	uint8_t kind;
	uint8_t state;
	bool canceled;
};

/* An attribute that is worth a warning when a copy loses it. */
enum store_attr {
	STORE_ATTR_NONE = 0,
	STORE_ATTR_FLAGS = 1, /* Consul: Flags other than 0 */
	STORE_ATTR_ACL = 2    /* ZooKeeper: an ACL other than the open one */
};

/* A key, or a directory of ZooKeeper, with such an attribute that its `attrs`
 * do not contain. */
struct store_dropped {
	struct store_dropped *next;
	struct slice key;
	enum store_attr attr;
	bool leased; /* see store_pair */
};

/* Which ACLs a scan reads to fill store_page.dropped. Each ACL takes a request,
 * which costs the server as much as 20 small values. */
enum store_acls { STORE_ACLS_NONE, STORE_ACLS_SAMPLE, STORE_ACLS_ALL };

/* A page of pairs, in ascending bytewise order of their keys, without
 * duplicates. The callback that receives a page must free it with
 * store_page_free(). */
struct store_page {
	struct arena arena; /* the memory of the pairs and their bytes */
	struct store_pair *pairs;
	size_t n;
	bool more; /* there may be more keys after the last one */
	/* The page shows the tree as it was at this index. origin.index, the
	 * store's latest index, may be larger. */
	uint64_t at;
	struct store_origin origin;
	/* The server has run uninterrupted since the answer that
	 * store_scan.since came from. */
	bool unbroken;
	uint64_t
	    total; /* with store_scan.unslashed: how many names there are */
	/* With store_scan.count and `more`: about how many keys follow after
	 * this page; 0: not known. */
	uint64_t left;
	/* A list, or NULL. It may lack keys if only names were requested. */
	struct store_dropped *dropped, *dropped_last;
	bool acls_unread; /* STORE_ACLS_SAMPLE has left some out */
	/* With store_scan.lease_left: when the last lease of these keys ends
	 * unless it is renewed. 0: not known. */
	uint64_t lease_left_ms;
	/* Only for kvmirror itself: see page_nodes.h. */
	struct store_node *nodes, *nodes_last;
};

/* NULL is allowed. */
void store_page_free(struct store_page *page);

/* Reads a page of pairs. There are two ways to select them:
 *   - `dir`: the pairs below this directory. For the next page, set `after` to
 *     the last key of this one.
 *   - `keys`: the pairs of these keys, if they exist. The keys must be sorted
 *     and distinct, at most caps.max_ops of them. The answer is one page.
 *
 * If a named key is not in the page, it does not exist: the server was asked
 * for this key in a consistent read (unless `local` is set). A named key that
 * the credentials may not read is in the page, marked unreadable. This does not
 * hold for a scan of a directory: some servers silently leave out what may not
 * be read. */
struct store_scan;
typedef void (*store_scan_cb)(struct store_scan *req);
struct store_scan {
	struct store_req req;
	struct slice dir;	  /* [in] ignored if `keys` is set */
	struct slice after;	  /* [in] empty: from the start */
	const struct slice *keys; /* [in] or NULL */
	size_t n_keys;
	uint32_t limit; /* [in] most keys in the page; 0: as many as the backend
			   prefers */
	/* [in] desired size of the page; 0: 4 MiB. A page has at least one
	 * pair, whatever its size. */
	size_t max_bytes;
	/* [in] 0: read the current state. Otherwise read the state at this
	 * index, or fail with KV_HISTORY_LOST if the server no longer has it. A
	 * backend that cannot read old states returns the current one; page->at
	 * says which it is. */
	uint64_t at;
	bool names_only; /* [in] leave out the values. This is the cheapest way
			    to see which keys exist */
	/* [in] with `dir`: the backend may leave out values where that is
	 * cheaper, and marks those pairs as `bare`. */
	bool spare_values;
	bool local; /* [in] the answer may be out of date */
	/* [in] with `dir`: also report how many keys follow (store_page.left).
	 * For SQLite and ZooKeeper this takes some time with the first page. */
	bool count;
	bool with_gone; /* [in] with `keys`: also return deleted keys that the
			   backend remembers */
	/* [in] Only page->origin is needed, and the page may lack pairs. With
	 * names_only and limit 1, this is the cheapest way to learn the store's
	 * latest index. dir, after and keys must be empty. */
	bool origin_only;
	uint64_t since; /* [in] 0, or origin.run of an earlier answer: sets
			   page->unbroken */
	/* [in] Instead of the tree, find names that the URI leaves out only
	 * because a '/' is missing. Without a prefix, these are all names that
	 * do not begin with '/'. With the prefix "/a", they are the names that
	 * begin with "a/". The page has the first of them, as it is stored, and
	 * their number in `total`. dir, after, keys and limit are ignored.
	 * KV_CALL_NOT_SUPPORTED: this backend has no such names. */
	bool unslashed;
	store_scan_cb cb;
	void *data;	   /* the caller's */
	struct kv_err err; /* out */
	/* out: the callback must free it; NULL after an error */
	struct store_page *page;
	enum store_acls acls; /* [in] */
	/* [in] with `keys`: set page->lease_left_ms. Only etcd can, with a
	 * request for each leased key. */
	bool lease_left;
};
int store_scan(struct store *st, struct store_scan *req) KV_MUSTCHECK;

/* Like store_scan() of a directory, but the first page begins with the key
 * `dir` itself, if it exists. (libkv's get_tree.) KV_KEY_NOT_FOUND: there is
 * neither the key nor anything below it. The whole tree may be empty without an
 * error. */
int store_get_tree(struct store *st, struct store_scan *req) KV_MUSTCHECK;

/* The names of all keys below `dir`, at any depth, without `dir` itself.
 * (libkv's list.) If `dir` is a key with nothing below it, the page is empty.
 * KV_KEY_NOT_FOUND: there is neither the key nor anything below it. */
int store_list(struct store *st, struct store_scan *req) KV_MUSTCHECK;

enum store_op_kind { STORE_OP_PUT, STORE_OP_DELETE };

/* The condition of an operation. */
enum store_guard {
	STORE_GUARD_NONE,
	STORE_GUARD_ABSENT, /* the key does not exist */
	STORE_GUARD_VERSION /* the key has exactly the version `expect` */
};

/* One operation of a write, with its result. */
struct store_op {
	enum store_op_kind kind;     /* [in] */
	enum store_guard guard;	     /* [in] */
	struct store_version expect; /* [in] for STORE_GUARD_VERSION */
	struct slice key;	     /* [in] */
	struct slice value;	     /* [in] put */
	struct slice attrs;	     /* [in] put; empty: the defaults. Must be
					empty without STORE_ATTRS */
	/* [in] put: bind the key to the store's lease (see store_lease). A put
	 * without this makes a leased key a plain one. */
	bool leased;
	/* [in] put with STORE_GUARD_VERSION: the key has `other_lease`; unbind
	 * it from there. Only Consul needs this, and only if the store was
	 * opened without STORE_LEASES: there a put alone leaves the key with
	 * the session that holds it. */
	bool unbind;
	/* out: KV_OK if this operation was done. These mean that it was not:
	 *   KV_KEY_EXISTS     STORE_GUARD_ABSENT, and the key exists
	 *   KV_KEY_MODIFIED   STORE_GUARD_VERSION, and the key has another
	 *                     version (or, for a put, does not exist)
	 *   KV_KEY_NOT_FOUND  a delete, and the key does not exist
	 *   KV_TOO_LARGE, KV_INVALID_KEY, KV_DENIED
	 *                     the server refuses this key or value
	 *   KV_NO_SPACE       the server has no space for this put
	 *   KV_CANCELED       another operation of the write failed
	 * KV_UNKNOWN_OUTCOME: it may have been done or not. */
	int status;
	struct store_version version; /* out: after a put that was done */
	uint64_t index; /* out: the operation's index, if it was done */
	/* [in] delete, in a tree of nodes: 0, or the length of a key above this
	 * one. From that key down, parents without data are deleted with their
	 * last child, no matter who created them. */
	size_t purge_from;
};

/* Private to the store: a write's position in a pipeline; see store_turn.c. */
struct store_write_turn {
	struct store_write *ahead;    /* until that write has ended */
	struct store_write *follower; /* likewise */
	bool sent;
	bool lost; /* the write ahead has failed */
	struct sched_task task;
};

/* Private to the store: the lock that a write depends on. */
struct store_write_lock {
	struct slice key; /* empty: there is none */
	uint64_t token;
};

/* Writes a batch of operations on distinct keys. err.status of the request:
 *   KV_OK            All operations were done. A delete without a guard may
 *                    have found no key: its own status says so.
 *   KV_KEY_MODIFIED, KV_KEY_EXISTS, KV_KEY_NOT_FOUND, KV_TOO_LARGE,
 *   KV_INVALID_KEY   An operation failed. With caps.atomic nothing was done,
 *                    unless the write is `loose`; else the operations with
 *                    status KV_OK were done.
 *   KV_UNKNOWN_OUTCOME
 *                    The write was sent, and the answer is missing or does not
 *                    say whether it was done: an etcd that runs out of space
 *                    may apply a write and still return an error. See the
 *                    status of each operation, and `settled`.
 *   KV_CANNOT_LOCK   The lock that lock_key and lock_token name, or that of
 *                    store_fence(), is no longer held, or the store has no
 *                    lease for a leased operation. Nothing was done.
 *   KV_NOT_REACHABLE, KV_CANCELED, KV_DENIED, KV_NO_SPACE, KV_TIMED_OUT, ...
 *                    With caps.atomic nothing was done; else see the status of
 *                    each operation.
 * The call itself returns KV_TOO_LARGE if there are more operations or bytes
 * than caps allow, KV_BAD_ARGUMENT if a key occurs twice, and KV_CANNOT_LOCK if
 * an operation is leased and the store has no lease. */
struct store_write;
typedef void (*store_write_cb)(struct store_write *req);
struct store_write {
	struct store_req req;
	struct store_op *ops; /* [in], with their results */
	size_t n_ops;
	/* [in] 0, or the origin.epoch of the answers that the guards were made
	 * from. If the connection was lost since then, nothing is sent, and the
	 * call fails with KV_NOT_REACHABLE. The caller can then check whether
	 * the store still has the same history. */
	uint64_t epoch;
	/* [in] An operation whose guard fails need not stop the others: they
	 * may be applied without it. Those that are applied take effect in one
	 * step, so no reader sees only some of them. The limit is
	 * caps.max_loose operations. On a link with high latency, one such
	 * write saves many round trips. */
	bool loose;
	/* [in] A scan has shown that the store probably has no key in the range
	 * from the smallest to the largest key of the operations. A backend may
	 * then check this with one condition for all of them. The result is the
	 * same as with one for each. */
	bool in_gap;
	/* [in] Empty, or the key of a lock and its fencing token. Unless the
	 * lock is still held with this token, the write does nothing and fails
	 * with KV_CANNOT_LOCK. The lock may belong to another store object. The
	 * check counts as one operation toward the limit. */
	struct slice lock_key;
	uint64_t lock_token;
	/* [in] Another write may be sent behind this one. */
	bool leads;
	/* [in] NULL, or a write that is in flight, has none of these keys, and
	 * has room for this one: see store_room_behind(). */
	struct store_write *behind;
	/* out, with KV_CANCELED: nothing was done, because it could not follow
	 * the write that `behind` names. Send it again. */
	bool out_of_turn;
	/* out, with KV_UNKNOWN_OUTCOME: the server has finished with the write,
	 * and answers reads. A read shows the outcome without waiting for
	 * caps.write_timeout_ms. */
	bool settled;
	store_write_cb cb;
	void *data;		    /* the caller's */
	struct kv_err err;	    /* out */
	struct store_origin origin; /* out, if a server answered */
	struct slice record;	    /* private: the key that stores the lock */
	struct store_write_turn turn; /* private */
	/* [in] Only after store_fence(): empty, or a key that does not exist
	 * yet in the tree of `locks`. It is put in the same transaction: if any
	 * operation is done, the note is written. It may also be written if
	 * none is done. Its bytes count toward caps.max_bytes. If the server
	 * refuses the note, the write fails, and no operation is blamed. */
	struct slice note_key;
	struct slice note_value;
	struct store_write_lock lock; /* private */
};
int store_write(struct store *st, struct store_write *req) KV_MUSTCHECK;

/* Concurrent writes are applied in any order. To keep them in order without
 * waiting a round trip for each answer, send a write behind another one
 * (store_write.behind). The server does not apply it until it has applied or
 * refused the write ahead.
 *
 * If the write ahead fails, the one behind it ends with `out_of_turn`, with two
 * exceptions. Behind a loose write that was partly applied, etcd may apply a
 * write that has already been sent. And etcd and ZooKeeper check only one key
 * of the write ahead, so they are misled if another client makes the same
 * change to it.
 *
 * Returns how many operations a loose write may have behind `ahead` now.
 * `deletes`: there is a delete among them. 0: wait for the answer to `ahead`.
 * Neither write may have a lock_key. */
uint32_t store_room_behind(const struct store_write *ahead, bool deletes);

/* A request about one key. The result `pair` is valid until the request is used
 * again or freed. Call store_single_free() when the result is no longer needed.
 */
struct store_single;
typedef void (*store_single_cb)(struct store_single *req);
struct store_single {
	struct store_req req;
	struct slice key;   /* [in] */
	struct slice value; /* [in] put */
	struct slice attrs; /* [in] put; see store_op */
	bool leased;	    /* [in] put: see store_op */
	/* [in] atomic calls: the pair as it was last read, or NULL */
	const struct store_pair *previous;
	bool recursive; /* [in] delete: the key and everything below it */
	/* [in] put, delete of one key: the lock that must still be held; see
	 * store_write */
	struct slice lock_key;
	uint64_t lock_token;
	store_single_cb cb;
	void *data;		/* the caller's */
	struct kv_err err;	/* out */
	bool found;		/* out: exists */
	struct store_pair pair; /* out: get, put, atomic_put. After a put it
				   has no value */
	uint64_t deleted;	/* out: delete: the number of deleted keys */
	struct store_origin origin; /* out */
	struct store_page *page;    /* private: the memory of `pair` */
	struct store_scan scan;	    /* private */
	struct store_write write;   /* private */
	struct store_op op;	    /* private */
};
/* Reads a key. KV_KEY_NOT_FOUND: it does not exist. KV_DENIED: the credentials
 * may not read it. */
int store_get(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Sets req->found. A missing key is not an error. KV_DENIED: the store does not
 * say whether the key exists. */
int store_exists(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Creates or overwrites a key. Missing parents are created. */
int store_put(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Deletes a key, or with `recursive` the key and everything below it.
 * KV_KEY_NOT_FOUND: there was nothing to delete. A recursive delete is made of
 * several writes: keys that are written meanwhile may survive or be deleted. */
int store_delete(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Writes a key if it has not changed since `previous` was read.
 * KV_KEY_MODIFIED: it has changed or no longer exists. If `previous` is
 * NULL, creates the key; KV_KEY_EXISTS: it exists. */
int store_atomic_put(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Deletes a key if it has not changed since `previous` was read.
 * KV_PREVIOUS_NOT_SPECIFIED: `previous` is NULL. KV_KEY_NOT_FOUND: the key does
 * not exist. KV_KEY_MODIFIED: it has changed. */
int store_atomic_delete(struct store *st,
			struct store_single *req) KV_MUSTCHECK;
/* Frees the result of a request, but not the struct. The request must not be in
 * progress. */
void store_single_free(struct store_single *req);

/* Asks a request of any kind to end early (see "Requests" above). No
 * effect on a request that has ended. */
void store_cancel(struct store_req *req);

/* ---- watching ------------------------------------------------------------ */

struct store_change {
	enum store_action action; /* GET, SET, UPDATE, DELETE */
	bool unreadable;	  /* with a SET: see store_pair */
	/* With a DELETE: the server did not report it. The key was missing when
	 * the backend read the tree again. It may have been deleted or lost. */
	bool inferred;
	bool tx_end; /* the last change of a transaction of the source */
	struct slice key;
	struct slice value;
	struct slice attrs; /* empty after a delete and without STORE_ATTRS */
	bool leased;	    /* see store_pair; false after a delete */
	uint64_t index;
	struct store_version version; /* of the key after the change; 0 after
					 a delete */
	enum store_attr dropped; /* see store_dropped; ACLs are not reported */
	/* The key is bound to a lease or session, whoever owns it. Unlike
	 * `leased`, this is set regardless of the flags of store_open. */
	bool any_lease;
	/* Only from a store that can be restored while the watch runs: the key
	 * went missing, and no other key shows that the history went on. With a
	 * put, it has been created again since. */
	bool unwitnessed;
};

/* The changes that one call of store_watch_next() returns. They are in the
 * order of their indexes, and no change is returned twice. A key may have
 * several changes in a batch. Do not modify a batch: several watches may share
 * it. */
struct store_batch {
	struct arena arena;
	/* This is the first batch of the watch. It has an origin and an index,
	 * and no changes. Exception: for a watch of one key it holds the
	 * current pair, as a GET, if the key exists. */
	bool init;
	struct store_change *changes;
	size_t n; /* 0: no changes, only a larger index */
	/* With this batch, all changes up to this index have been returned. To
	 * resume later, open a watch with `after` set to it. */
	uint64_t index;
	/* The last transaction (or the comparison with a tree that was read
	 * again) continues in the next batch. `index` is still the one from
	 * before it. */
	bool partial;
	/* Only without caps.told_deletes: the backend has read the tree again.
	 * This batch comes before the first delete that was inferred from it.
	 * It says how many deletes will come, and how many keys were known. */
	bool relisted;
	/* Only from a store that can be restored while the watch runs: this
	 * batch begins a comparison in which all of at least ten known keys
	 * have changed or gone, and most or ten have changed. */
	bool rewritten;
	uint64_t inferred_deletes;
	uint64_t known_keys;
	struct store_origin origin;
	/* A caller that has applied all batches so far knows every key that
	 * existed at `index`. Such a caller may set store_known.complete when
	 * it resumes from here. If false, a key may have existed at `index`
	 * that a later batch reports, with the value that it had then.
	 * store_ops.h (changes) says when a backend sets this. */
	bool settled;
	/* private to the store: see hub.h */
	unsigned refs;		   /* references beyond the first */
	struct store_batch *whole; /* this batch shares the changes of that
				      one */
	struct store_batch *later; /* the next batch in a hub's log */
};

/* Frees a batch. Call it on the loop thread. NULL is allowed. */
void store_batch_free(struct store_batch *batch);

/* The keys that the caller already knows, for backends without
 * caps.told_deletes. These read the tree again and compare it with this list,
 * so that a watch can report what was deleted while no watch was open.
 *
 * The caller fills in the struct before it opens the watch, and does not change
 * it while the watch is open. */
struct store_known {
	/* The list has every key below the watch's directory that existed at
	 * the index `after` of the watch. It may also have keys that were
	 * deleted or created since. This is true for a list that was saved at a
	 * `settled` batch. The backend may then read only the listed keys
	 * again, and treat all others as new. */
	bool complete;
	/* 0, or the run (see store_origin) in which the store had every listed
	 * key whose index is known. If the server is still in that run, a
	 * missing key was certainly deleted, and its delete is not marked as
	 * inferred. */
	uint64_t run;
	/* About how many keys the list has; 0: unknown. A backend may use this
	 * to choose the cheapest way to compare. */
	uint64_t n;
	/* The list may have keys that were written after the watch was opened.
	 * If false, and a listed index is larger than the store's latest one,
	 * the store has a different history. */
	bool later;
	/* The backend calls this to get the next page of the list: the keys
	 * after `after`, in ascending order. Answer each call with exactly one
	 * call of `page`, on a later turn of the loop. Each pair has a key and
	 * an index, and `unreadable` if that is what was last reported of the
	 * key; its value and version are empty. The receiver frees the page.
	 *
	 * An index of 0 means that it is unknown. Such a key may have been gone
	 * before the watch's `after`, so its absence is no sign of a different
	 * history. */
	void (*next)(struct store_known *known, struct slice after,
		     void (*page)(void *ctx, int status,
				  struct store_page *page),
		     void *ctx);
	/* Optional. True for a key that the caller ignores, and that even a
	 * complete list therefore lacks. */
	bool (*omits)(struct store_known *known, struct slice key);
};

struct store_watch_params {
	struct slice dir; /* watch this directory; "" is the whole tree */
	struct slice key; /* if not empty: watch this one key, ignore `dir` */
	/* Return the changes after this index. 0: from now on. */
	uint64_t after;
	struct store_known *known; /* or NULL; must outlive the watch */
	/* Optional. Reports the store's progress even while the watch is
	 * silent. The store asks its server for the latest index every two
	 * seconds, once for all watches that set this, and less often if the
	 * answers are slow. Each answer is passed on: everything that had
	 * happened by `asked_ms`, in the time of sched_now(), has an index up
	 * to `index`. */
	void (*asked)(void *ctx, uint64_t index, uint64_t asked_ms);
	/* With `asked`: called when store_watch_reached() has advanced without
	 * a batch. Neither callback may call any other store function. */
	void (*confirmed)(void *ctx);
	void *asked_ctx;
};

/* Creates a watch of a key or a directory. (libkv's watch and watch_tree.)
 * Sends nothing until the first store_watch_next(). The slices are copied.
 * Close the watch with store_watch_close(). Returns NULL if out of memory.
 *
 * Several watches of the same directory work independently. Where possible they
 * share one watch at the server: see hub.h. */
struct store_watch *
store_watch_open(struct store *st,
		 const struct store_watch_params *p) KV_MUSTCHECK;

/* Gets the next batch: the callback runs when there are changes, or when the
 * index has advanced. Call it again when you are ready for more. Until then the
 * backend buffers only a limited amount. A watch has one such request at a
 * time.
 *
 * After an error the watch has ended. Close it and open another one:
 *   KV_HISTORY_LOST   The server cannot report the changes after `after`: they
 *                     are too old, or it has a different history.
 *   KV_NOT_REACHABLE  The connection was lost, or there were more changes
 *                     between two calls than the store could buffer. Compare
 *                     the store's origin before you continue from the last
 *                     index.
 *   KV_DENIED, KV_CANCELED, KV_NO_MEMORY, KV_BROKEN */
struct store_next;
typedef void (*store_next_cb)(struct store_next *req);
struct store_next {
	struct store_req req;
	/* [in] 0, or an index of this store. As soon as everything up to this
	 * index has been returned, the callback runs, even if nothing has
	 * changed. If 0, the callback might not run while only keys outside the
	 * watch change. */
	uint64_t want;
	store_next_cb cb;
	void *data;	   /* the caller's */
	struct kv_err err; /* out */
	/* out, with KV_NOT_REACHABLE: the watch has reported nothing for a long
	 * time, although the store had changed. Only with
	 * store_watch_params.asked. */
	bool stalled;
	struct store_batch *batch; /* out: the callback must free it; NULL after
				      an error */
};
int store_watch_next(struct store_watch *w,
		     struct store_next *req) KV_MUSTCHECK;

/* Raises `want` of the watch's request while it waits. No effect if the watch
 * has no request, or if its `want` is already at least as large. */
void store_watch_want(struct store_watch *w, uint64_t want);

/* The index up to which the watch has returned everything. While a request
 * waits, this may be later than the index of the last batch: with `asked`, the
 * store finds out whether the watch is silent because nothing has changed.
 * Returns 0 if no request is waiting; use the last batch's index then. */
uint64_t store_watch_reached(const struct store_watch *w);

/* Closes a watch. The caller must not use it afterwards. If a request is
 * waiting, its callback still runs, with KV_CANCELED.
 *
 * Watches end with their store: store_close() cancels their requests in the
 * same way, and frees the watches after the last callback. A watch may still be
 * closed in that callback, but not later. */
void store_watch_close(struct store_watch *w);

/* ---- locks --------------------------------------------------------------- */

/* A lock is named by a key, and has one holder at a time. The store renews a
 * lock until it is unlocked or lost, or until the store is closed, which
 * unlocks it. Without `at_key`, the key of that name is not touched, and may
 * hold data or not exist: the lock is stored below it (SQLite: in a separate
 * table). If another client deletes or overwrites the stored lock, it is lost,
 * and its holder is notified.
 *
 * A process may be paused for longer than its lock lasts, and continue without
 * knowing that it has lost the lock. Name the lock in each write that depends
 * on it (store_write.lock_key and lock_token). The server then refuses the
 * write if the lock is no longer held. */
struct store_lock_req;
struct lock_wait;
typedef void (*store_lock_cb)(struct store_lock_req *req);
struct store_lock_req {
	struct store_req req;
	struct slice key; /* [in] */
	/* [in] lock: describes the holder; others can read it */
	struct slice value;
	/* [in] lock: how long the lock lasts if it is not renewed; 0: 15 s. The
	 * minimum is 1 s. A backend may round it up. */
	uint32_t ttl_ms;
	bool try_only; /* [in] lock: if it is taken, fail immediately with
			  KV_CANNOT_LOCK */
	/* [in] lock: how long to wait while it is taken; 0: no limit. When the
	 * time is up, one last attempt is made. */
	uint32_t wait_ms;
	/* [in] lock; or NULL. Called once if the lock is lost, or can no longer
	 * be confirmed as held. It runs on the loop thread after `cb`, and
	 * never after store_unlock() or store_close(). */
	void (*lost)(void *ctx, const struct kv_err *why);
	/* [in] lock; or NULL. Called just before `cb` and after each renewal:
	 * the lock is held at least until `until_ms` (in the time of
	 * sched_now()), unless another client breaks it. It must not call the
	 * store. */
	void (*kept)(void *ctx, uint64_t until_ms);
	void *lost_ctx; /* for `lost` and `kept` */
	store_lock_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* The fencing token. store_lock sets it; store_unlock needs it. Each
	 * holder of a lock gets a larger token than the holders before. */
	uint64_t token;
	struct lock_wait *wait;	  /* private */
	struct store_hold *hold;  /* private */
	struct sched_timer limit; /* private: of wait_ms */
	bool late;		  /* private: wait_ms has passed */
	/* [in] lock: `value` can also be read at `key` while the lock is held,
	 * as in libkv. The key is created when the lock is taken, and deleted
	 * when it is released or expires. Do not write to it meanwhile. Holders
	 * with and without this flag exclude each other. */
	bool at_key;
	/* [in] lock: do not wait, but take the lock from its holder, ahead of
	 * those that wait for it. The holder loses it as if it had expired.
	 * Not with `at_key`; in ZooKeeper, not from such a holder either. */
	bool seize;
	/* [in] lock: all that depends on the lock is fenced, so it does no harm
	 * if it ends a little early. A server that ends locks late is then
	 * asked for less than ttl_ms: Consul for half, as it doubles the TTL,
	 * and ZooKeeper for a second less, as it rounds up to its tick. */
	bool fenced;
};

/* Acquires a lock. If another holder has it, waits until it is free, unless
 * `try_only` is set. `wait_ms` and store_cancel() end the wait.
 *
 * KV_CANNOT_LOCK: another holder has it (`try_only`, `wait_ms`), or this store
 * object does. KV_KEY_EXISTS, with `at_key`: the key holds data (ZooKeeper: or
 * has children), which is left as it is. KV_CALL_NOT_SUPPORTED: the backend has
 * no locks. Also the errors of a write. After KV_UNKNOWN_OUTCOME the lock may
 * stay taken, without a holder, for up to ttl_ms. */
int store_lock(struct store *st, struct store_lock_req *req) KV_MUSTCHECK;

/* Releases the lock that `key` and `token` name. KV_KEY_NOT_FOUND: this store
 * object does not hold it. After any other error the lock is no longer renewed,
 * and expires after its TTL. */
int store_unlock(struct store *st, struct store_lock_req *req) KV_MUSTCHECK;

/* The most that a note (store_write.note_key) may add to a write with a single
 * operation, beside the length of that operation's key. store_check() leaves
 * this much room. */
#define STORE_NOTE_ROOM 552

/* Makes every later write through `st` depend on a lock: unless it is still
 * held with this token, the write does nothing and fails with KV_CANNOT_LOCK.
 * `locks` is the store object that holds the lock. It uses the same servers,
 * may have another prefix, and may be closed before `st`.
 *
 * Unlike those with a lock_key, these writes may be sent behind each other, and
 * may carry a note. The limits of `st` leave room for the check and one note.
 * The fence stays until `st` is closed.
 *
 * KV_CANNOT_LOCK: `locks` does not hold the lock with this token.
 * KV_BAD_ARGUMENT: `st` has a fence already, or another backend. KV_NO_MEMORY.
 */
int store_fence(struct store *st, const struct store *locks, struct slice key,
		uint64_t token, struct kv_err *err) KV_MUSTCHECK;

/* ---- leases -------------------------------------------------------------- */

#define STORE_LEASE_MAX 128

/* A store object can have one lease. Writes with store_op.leased bind keys to
 * it, and the server deletes these keys when the lease ends. The store renews
 * the lease. Closing the store does not end it: the lease and its keys remain
 * for ttl_ms. During that time another store object, even in another process,
 * can take it over by its id. */
struct store_lease_req;
typedef void (*store_lease_cb)(struct store_lease_req *req);
struct store_lease_req {
	struct store_req req;
	/* [in] store_lease: "", or the id of a lease to take over.
	 * out: the id of the store's lease, as printable text. Save it as it
	 * is. Anyone who knows the id can take over the lease, so display only
	 * store_lease_name(). */
	char id[STORE_LEASE_MAX];
	/* [in] How long a new lease lasts if it is not renewed; 0: 60 s. The
	 * minimum is 1 s. A backend may round it up, and a server may have
	 * other limits. A lease that is taken over keeps its TTL. */
	uint32_t ttl_ms;
	uint32_t granted_ms; /* out: how long it really lasts */
	/* [in] or NULL. Called once if the lease is lost with its keys, or can
	 * no longer be confirmed to exist. It runs on the loop thread after
	 * `cb`, and never after store_lease_end() or store_close(). */
	void (*lost)(void *ctx, const struct kv_err *why);
	void *lost_ctx;
	store_lease_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* out: this is a new lease. If an id was given, that lease and its keys
	 * no longer exist. */
	bool fresh;
};

/* The part of a lease's id that is not secret. It points into `id`. */
static inline struct slice store_lease_name(const char *id)
{
	return slice_of(id, strcspn(id, "#"));
}

/* Gives the store a lease: the one that req->id names, if it still exists, else
 * a new one. KV_CANNOT_LOCK: the store has a lease already.
 * KV_CALL_NOT_SUPPORTED: caps.leases is false. Also the errors of a scan. */
int store_lease(struct store *st, struct store_lease_req *req) KV_MUSTCHECK;

/* Ends the store's lease; the server deletes its keys. KV_KEY_NOT_FOUND: the
 * store has no lease. After any other error the lease is no longer renewed, and
 * expires after its TTL. */
int store_lease_end(struct store *st, struct store_lease_req *req) KV_MUSTCHECK;

/* Disables the `lost` callback of the store's lease. The lease is still
 * renewed. Do not call this while a store_lease() is in progress. */
void store_lease_mute(struct store *st);

/* ---- counters of sequential names ---------------------------------------- */

/* A ZooKeeper client can ask the server to append the parent's next sequence
 * number to the name of a new znode ("/queue/n-0000000042"). A copy of the
 * parent has a counter of its own, which begins at 0: a client that moves to
 * the copy would get names that exist already, or that come before older ones.
 * store_raise_counters() raises the counters of the copy to those of the
 * original. Nothing can lower them. */
struct store_behind {
	struct slice key; /* of the parent; "/" is the prefix */
	uint64_t next;	  /* the number that its next child would get */
	uint64_t wanted;  /* the same at `from` */
	char *refused;	  /* the server's error; NULL: too far behind */
};
#define STORE_BEHIND_MAX 100

struct store_counters;
typedef void (*store_counters_cb)(struct store_counters *req);
struct store_counters {
	struct store_req req;
	/* [in] The original, a store of the same backend. It must stay open
	 * until `cb`. */
	struct store *from;
	/* [in] The server raises a counter one step at a time. A counter that
	 * is more than this behind is left as it is, and listed. */
	uint64_t most;
	/* [in] or NULL: is the key copied? A parent is left alone unless it, or
	 * a key below it, is copied. */
	bool (*carries)(void *ctx, struct slice key);
	void *ctx;
	store_counters_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* out, even after an error: how many counters were raised, and by how
	 * many steps in total. */
	uint64_t raised;
	uint64_t steps;
	uint64_t read; /* out: how many keys of `from` were looked at */
	/* out: counters that are still behind; the first STORE_BEHIND_MAX are
	 * in `behind`. Its memory is freed when the callback returns. */
	uint64_t n_behind;
	struct store_behind *behind;
	/* [in] Change nothing: only list the counters that would stay behind.
	 */
	bool dry_run;
	/* [in] Also raise each counter above the numbers in the names of the
	 * parent's children. `from` may then be the store itself. A number that
	 * is out of reach is listed only if store_name_number() is sure of it,
	 * and the child was created after the index `since`. */
	bool names;
	uint64_t since;
	/* [in] with `names`, or NULL: the lowest value for the counter of this
	 * parent ("/" is the prefix). It covers children that are gone. */
	uint64_t (*least)(void *ctx, struct slice parent);
	/* out, with `names`: the server is known to have no TTL znodes. */
	bool no_ttl;
};

/* Does the key end in a sequence number, which has ten digits? Sets *next to
 * the number after it. *sure is false if it could as well be a timestamp, or
 * the end of a longer number. */
bool store_name_number(struct slice key, uint64_t *next, bool *sure);

/* Can the counters of `st` be raised to those of `from`? */
bool store_has_counters(const struct store *st, const struct store *from);
/* KV_CALL_NOT_SUPPORTED: store_has_counters() is false. Also the errors of a
 * scan and of a write. */
int store_raise_counters(struct store *st,
			 struct store_counters *req) KV_MUSTCHECK;

#endif /* KV_STORE_H */
