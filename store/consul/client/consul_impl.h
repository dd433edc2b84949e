/* consul_impl.h: an open store, and the functions that the folders of the
 * backend share. Each folder uses only those above it:
 *
 *   client/   HTTP calls through libcurl, their paths, and transactions
 *   read/     scans, and reading many keys by name
 *   watch/    finding out what has changed; see consul_watch.h
 *   write/    a batch of operations as one transaction
 *   lock/     locks and the store's lease, which are sessions
 *   consul.c  the backend's table, opening and closing
 */
#ifndef KV_CONSUL_IMPL_H
#define KV_CONSUL_IMPL_H

#include "store/base/hash.h"
#include "store/base/slice_map.h"
#include "store/consul/client/consul_http.h"
#include "store/consul/client/consul_txn.h"
#include "store/store_ops.h"

/* Operations that a transaction takes: before Consul 1.14, and since. */
#define CONSUL_OPS_OLD 64
#define CONSUL_OPS_NEW 128
#define CONSUL_MAX_KEY ((size_t)32 * 1024)
/* Larger values are not copied, even where a server takes them; its own limit
 * is 512 KiB by default. CONSUL_MAX_PAIR: the longest answer with one such
 * value, in base64. */
#define CONSUL_MAX_VALUE ((size_t)64 * 1024 * 1024)
#define CONSUL_MAX_PAIR (CONSUL_MAX_VALUE / 3 * 4 + (size_t)1024 * 1024)
/* The JSON of an operation without its key and value. */
#define CONSUL_OP_BYTES ((size_t)112)
/* Keys of a page: what the lanes of a fetch read at a time from an older
 * server. */
#define CONSUL_PAGE 2048

/* Waits whose answer would be long are ended after this time (consul_quiet.c).
 */
#define CONSUL_QUIET_MS 24000
/* How long a watch remembers that its tree is not small (consul_small.c). */
#define CONSUL_UNFIT_MS 3600000

#define CONSUL_SESSION 36      /* length of a session's id */
#define CONSUL_TTL_MAX_S 86400 /* the longest TTL of a session */

/* What is known of sessions, sorted by id: whether one deletes its keys when it
 * ends, and its TTL. Neither ever changes. */
struct consul_sessions {
	struct consul_session {
		char id[CONSUL_SESSION];
		bool deletes;
		uint32_t ttl_s; /* 0: it has none */
	} *all;
	size_t n, cap;
	size_t listed; /* how many the last complete list had */
};

/* One open store: st->impl. */
struct consul {
	struct store *st;
	struct http_client *http;
	char *dc;
	char *ns;
	char *partition;
	size_t max_request; /* the server's txn_max_req_len */
	size_t max_read;    /* bytes of a transaction that reads */
	uint32_t txn_ops;   /* operations that a transaction takes */
	/* average value of the latest keys, in bytes; 0: not known */
	size_t pair_size;
	bool sizes_judged;   /* caps.names_tell_versions is final */
	uint64_t quiet_ms;   /* CONSUL_QUIET_MS; tests set less */
	uint64_t unfit_ms;   /* CONSUL_UNFIT_MS; likewise */
	uint64_t last_index; /* see consul_last_index */
	uint64_t last_index_epoch;
	struct list listings;
	unsigned n_listings;
	struct consul_sessions sessions;
	struct http_call ops_call; /* finds out txn_ops */
	bool ops_asked;
	bool has_limit;		  /* see consul_limit.c */
	struct slice_map refused; /* see consul_refused.c */
	/* Of the latest list of the whole tree that did not wait, and so had
	 * the token's present rights: see consul_list_hides_keys(). */
	bool hides_keys;
	/* The directory whose list was the latest to hide keys, or zeros. */
	struct kv_hash hiding_dir;
	/* session calls that no request waits for */
	struct list locks;
	struct sched_timer locks_end; /* how long closing waits for them */
	void (*locks_closed)(struct consul *c);
};

static inline struct consul *consul_of(const struct store *st)
{
	return st->impl;
}

/* How fresh a read must be. CONSUL_WRITE: the path is for a write. */
enum consul_read { CONSUL_WRITE, CONSUL_CONSISTENT, CONSUL_STALE };

/* The path of /v1/txn. */
void consul_txn_path(const struct consul *c, struct consul_buf *b,
		     enum consul_read how);
/* The path that puts one key. PRE: consul_has_path. */
void consul_put_path(const struct consul *c, struct consul_buf *b,
		     const struct txn_op *put);
/* Can a URL name this stored key? Paths are normalised on their way: a key with
 * "//" or "/../" would become another one. */
bool consul_has_path(struct slice key);
/* A request for the names below a stored prefix. Where a URL cannot carry the
 * whole prefix, a part of it is used, and the answer has names beside the
 * prefix, too. */
struct consul_list {
	struct slice prefix;
	enum consul_read how;
	/* > 0: wait until the tree has a later index ... */
	uint64_t wait_index;
	uint64_t wait_ms; /* ... or this time is over */
	bool folded;	  /* list a folder as one name */
	bool pairs;	  /* list values and indexes, too */
};
void consul_list_path(const struct consul *c, struct http_call *call,
		      const struct consul_list *l);
/* Does the answer to such a request say that ACLs have removed keys below the
 * prefix? Consul says that since 1.11, but not to a client without a token. If
 * the URL had only a part of the prefix, it may mean other keys. */
bool consul_list_hides_keys(const struct consul *c,
			    const struct http_call *call, struct slice prefix);
/* The path that reads all pairs below a stored prefix. False: a URL cannot
 * carry the prefix. */
bool consul_tree_path(const struct consul *c, struct consul_buf *b,
		      struct slice prefix, enum consul_read how);
/* The path that reads the index of the whole KV store, by asking for a key that
 * does not exist. The token must be allowed to read that key.
 *
 * `subject` is a key or directory that the caller's request is about, or empty.
 * The call asks below it, because the token may have rights to nothing else:
 * the primary mark, for example, is read through a store without a prefix. If
 * that is denied, the call asks below the prefix, so that one hidden key does
 * not make a whole request fail. */
void consul_index_path(const struct consul *c, struct http_call *call,
		       struct slice subject, enum consul_read how);

/* How many bytes of a stored prefix a URL can carry. Servers redirect paths
 * that are not normalised and refuse unprintable bytes; from 1.21.6 on they
 * refuse ".." and spaces at either end, too. `strict`: what 1.21.5 takes:
 * letters, digits and ,_./-?&= only. */
size_t consul_url_part(struct slice prefix, bool strict);

/* The stored name of a key (prefix + key), in the arena. p NULL: no memory. */
struct slice consul_stored(const struct consul *c, struct arena *a,
			   struct slice key) KV_MUSTCHECK;
/* A stored name that every server accepts if it accepts the prefix, likewise.
 */
struct slice consul_plain_name(const struct consul *c,
			       struct arena *a) KV_MUSTCHECK;
/* The beginning of all stored names below `dir` ("" or "/a"), likewise. */
struct slice consul_stored_dir(const struct consul *c, struct arena *a,
			       struct slice dir) KV_MUSTCHECK;
/* The key of a stored name, in the arena. n == 0: it is not in the tree; p
 * NULL: no memory. */
struct slice consul_relative(const struct consul *c, struct arena *a,
			     struct slice stored) KV_MUSTCHECK;

/* Notes from an answer that the whole store is at this index or a later one. */
void consul_note_index(struct consul *c, uint64_t index, uint64_t epoch);
/* The latest index that an answer of this epoch has shown: a consistent read
 * that begins now is at least as new. 0: there was none. */
uint64_t consul_last_index(const struct consul *c);

void consul_origin(struct consul *c, uint64_t index, uint64_t epoch,
		   struct store_origin *out);
/* Sets attrs from a key's Flags. */
bool consul_attrs(const struct consul *c, struct arena *a, struct slice *to,
		  uint64_t flags) KV_MUSTCHECK;

/* Finds out, once for each store, whether the server takes transactions of
 * CONSUL_OPS_NEW operations. */
void consul_maybe_find_ops(struct consul *c);

/* consul_limit.c. Must a scan ask for the server's limit first? */
bool consul_needs_limit(const struct consul *c);
/* Starts the call that asks. Its `done` is set. */
void consul_ask_limit(struct consul *c, struct http_call *call);
/* Lowers the caps if the answer names a limit, and resets the call. */
void consul_take_limit(struct consul *c, struct http_call *call);
/* The scan that asked has succeeded: assumes the default if the limit is still
 * unknown. */
void consul_assume_default_limit(struct consul *c);

/* consul_refused.c. Notes a stored name that the server has refused. */
void consul_note_refused(struct consul *c, struct slice name, bool in_read);
bool consul_was_refused(const struct consul *c, struct slice name);
/* Was a read refused so recently that another one is pointless? */
bool consul_refuses_read(const struct consul *c, struct slice name);
const char *consul_why_unreadable(const struct store *st, struct slice key);
const char *consul_why_hiding(const struct store *st);

int consul_identify(struct store *st, struct store_identify *req);
void consul_identify_cancel(struct store_req *req);

/* Sets how many operations a transaction takes. caps.max_ops follows; it is
 * half of that when sessions are tracked, as an operation may need two then. */
void consul_set_ops(struct consul *c, uint32_t ops);
/* Do reads and writes have to know which session holds a key? */
bool consul_tracks_leases(const struct consul *c);

/* The path /v1/session/WHAT followed by the session's id. */
void consul_session_path(const struct consul *c, struct consul_buf *b,
			 const char *what, struct slice session,
			 enum consul_read how);
/* Is it the session of the store's own lease? */
bool consul_is_own_session(const struct consul *c, struct slice session);
void consul_sessions_free(struct consul_sessions *x);

/* Reads a session from the answer to `create` or `renew`. KV_BROKEN: it is not
 * one. */
struct consul_grant {
	char id[CONSUL_SESSION + 1];
	uint32_t ttl_ms; /* 0: the answer does not say */
	bool deletes;
};
int consul_read_grant(struct slice reply, struct consul_grant *out,
		      struct kv_err *err) KV_MUSTCHECK;
/* Does the text have the form of a session's id? */
bool consul_is_session_id(const char *id);

#endif /* KV_CONSUL_IMPL_H */
