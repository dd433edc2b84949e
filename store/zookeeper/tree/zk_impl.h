/* zk_impl.h: an open store, and the functions that the folders of the backend
 * share. */
#ifndef KV_ZK_IMPL_H
#define KV_ZK_IMPL_H

#include "store/internal/acls.h"
#include "store/internal/backup.h"
#include "store/internal/page_nodes.h"
#include "store/internal/source.h"
#include "store/store_ops.h"
#include "store/zookeeper/client/zk_attrs.h"
#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/client/zk_login.h"
#include "store/zookeeper/client/zk_session.h"
#include "store/zookeeper/tree/zk_client.h"
#include "store/zookeeper/tree/zk_walk.h"

/* The largest request with the default of jute.maxbuffer. */
#define ZK_MAX_PACKET 1048575
#define ZK_MAX_OPS 128
/* The same for a loose write. The server only limits the bytes. */
#define ZK_MAX_LOOSE 2048

enum zk_data_mode { ZK_DATA_ALL, ZK_DATA_LEAVES, ZK_DATA_NONEMPTY };

struct zk_writer;
struct zk_lease;

/* The locks of a store, from the request for them to their release (zk_lock.h).
 */
struct zk_locks {
	struct list all;
	struct sched_timer end;	   /* how long closing waits for releases */
	void (*closed)(void *ctx); /* set while closing */
	void *ctx;
};

/* One open store. */
struct zk {
	struct store *st;
	struct zk_client *client;   /* shared with other stores */
	struct zk_session *session; /* the client's */
	struct zk_root root_znode;  /* the znode at the prefix */
	struct zk_writer *writer;   /* NULL until something is written */
	struct zk_locks locks;
	enum zk_data_mode data;
	bool skip_ephemerals;
	/* What the URI says. With STORE_HIDDEN, the two members above are the
	 * defaults, and these only tell which keys are `hidden`. */
	enum zk_data_mode uri_data;
	bool uri_skips_ephemerals;
	bool all_dirs;	     /* opened with STORE_DIRECTORIES */
	bool attrs;	     /* opened with STORE_ATTRS */
	bool copy_acls;	     /* ... and attrs may have ACLs */
	bool reads_all_acls; /* ... whether or not the caller asks for them */
	bool keeps_dirs;     /* STORE_WAY_BACK: a directory is a key unless
				it has one of our tags (zk_plan.h) */
	bool inherits_acls;  /* new znodes of writes get the parent's */
	/* inherit_acls=yes: those of locks too, and kvmirror keeps access even
	 * without a login */
	bool always_inherits;
	bool told_hidden_acl;	/* see zk_acl_warn_hidden() */
	bool leases;		/* opened with STORE_LEASES */
	struct zk_lease *lease; /* the store's lease; NULL: it has none */
	int64_t lease_session;	/* number of the lease's session; 0: none */
	struct list leased;	/* all struct zk_lease, also those that begin
				   or close */
	void (*leases_closed)(void *ctx); /* set while closing */
	void *leases_ctx;
	/* See store_take_acls_from(). Without a store, no ACLs are taken. */
	struct store_original original;
	char *root;		       /* path of the prefix, or "/" */
	struct zk_walks walks;	       /* kept for the next pages of scans */
	struct list watched_dirs;      /* see zk_revalidate.c */
	struct list counter_listeners; /* of struct store_counter_listener */
	size_t node_size; /* bytes per znode in recent replies; 0: none yet */
};

/* How a new znode inherits this ACL, which is NULL if it may not be read.
 * `is_own`: it is one of kvmirror's records. */
static inline struct zk_heir zk_heir_of(const struct zk *zk,
					const struct zk_attrs *acl, bool is_own)
{
	bool has_login = zk_has_login(zk->session);
	bool is_at_risk =
	    acl == NULL || !zk_acl_surely_grants_all(zk->session, acl);

	return (struct zk_heir){
	    .login = has_login ? zk->session : NULL,
	    .keeps_access =
		is_at_risk && (has_login || is_own || zk->always_inherits)};
}

static inline struct zk *zk_of(const struct store *st)
{
	return st->impl;
}

/* ---- zk_keys.c ---- */

/* The absolute path of the znode for a key: the prefix, then the key; "/" when
 * both are empty. The result has p == NULL when there is no memory. */
struct slice zk_path(const struct store *st, struct arena *a,
		     struct slice key) KV_MUSTCHECK;
/* The key of an absolute path: a slice out of `path`. n == 0: the path is not
 * below the prefix. */
struct slice zk_key(const struct store *st, struct slice path);
/* Errors of our client name a znode by its path. Makes one below the prefix a
 * key: "znode /app/x: ..." becomes "zookeeper: key /x: ...". */
void zk_name_key(const struct store *st, struct kv_err *err);
/* The server denies access to the prefix, or to a znode above it. Adds advice
 * to the error if a route with another login may have created that znode. */
void zk_advise_on_prefix(const struct zk *zk, struct kv_err *err);
/* Is the znode a key, by the options data and ephemerals? */
bool zk_is_key(const struct zk *zk, const struct zk_data *d);
/* Does only STORE_HIDDEN or STORE_WAY_BACK make it one? PRE: it is a key. */
bool zk_is_hidden(const struct zk *zk, const struct zk_data *d);
/* zk_is_key for a path that may be the prefix itself, which is a key
 * (STORE_PREFIX_KEY) when its data is not null. */
bool zk_is_key_at(const struct zk *zk, struct slice path,
		  const struct zk_data *d);
/* Does the znode become a key, or stop being one, when it loses its last child
 * or gets its first? True for data=leaves, and for null data.
 */
bool zk_is_key_by_children(const struct zk *zk, const struct zk_data *d);
/* The index of the key: the znode's mzxid, or its pzxid when that is greater
 * and children decide whether the znode is a key. */
uint64_t zk_index(const struct zk *zk, const struct zk_data *d);
/* The index that an unreadable key would have. */
uint64_t zk_unreadable_index(const struct zk_stat *s);
struct store_version zk_version(const struct zk_stat *s);
/* The number in the next sequential name of a child; see zk_counters.c. Where
 * the Stat does not show it exactly, it is between these two. */
uint64_t zk_counter(const struct zk *zk, const struct zk_stat *s);
uint64_t zk_least_counter(const struct zk_stat *s);
struct store_node zk_node_from(const struct zk *zk, struct slice key,
			       const struct zk_stat *s);
/* The path or key above this one, which may be "/". */
struct slice zk_parent_of(struct slice path);
int zk_check_key(const struct store *st, struct slice key, struct kv_err *err);
/* Can a znode have this path? NULL: yes; else why not. */
const char *zk_path_fault(struct slice path);
/* Does the path belong to the server itself (/zookeeper and below)? */
bool zk_is_system(struct slice path);

/* Encodes the attributes of a znode into the arena. `acl` is the vector from
 * the reply of GET_ACL with its count; n == 0: the ACL was not read. Returns
 * KV_OK, KV_NO_MEMORY, or KV_BROKEN when the ACL cannot be understood. */
int zk_attrs_of(struct arena *a, bool null, struct slice acl, struct slice *out,
		struct kv_err *err) KV_MUSTCHECK;

/* ---- zk_write_acl.c ---- */

/* See store_why_acl_is_unfit(). */
const char *zk_why_acl_is_unfit(const struct zk_session *s,
				const struct zk_attrs *acl);

/* ---- zk_run.c ---- */

/* Describes the ensemble that the present connection reads from: its identity,
 * index, epoch and run. */
void zk_origin(const struct zk *zk, struct store_origin *out);
int zk_identify(struct store *st, struct store_identify *req);

/* ---- ops ---- */

int zk_scan(struct store *st, struct store_scan *req);
void zk_scan_cancel(struct store_scan *req);
int zk_revalidate(struct store *st, struct store_revalidate *req);
void zk_revalidate_cancel(struct store_req *req);
int zk_changes(struct store_watch *w, struct store_next *req);
bool zk_confirm(struct store_watch *w);
void zk_wanted(struct store_watch *w);
void zk_changes_cancel(struct store_next *req);
void zk_unwatch(struct store_watch *w);
int zk_write(struct store *st, struct store_write *req);
uint32_t zk_room_behind(const struct store_write *ahead, bool deletes);
void zk_write_turn(struct store_write *req);
void zk_write_cancel(struct store_write *req);
int zk_lock(struct store *st, struct store_lock_req *req);
int zk_unlock(struct store *st, struct store_lock_req *req);
void zk_renew(struct store *st, struct store_hold *held);
void zk_overdue(struct store *st, struct store_hold *held);
void zk_lock_cancel(struct store_lock_req *req);
int zk_lease(struct store *st, struct store_lease_req *req);
int zk_lease_end(struct store *st, struct store_lease_req *req);
void zk_lease_cancel(struct store_lease_req *req);
/* What zk_renew and zk_overdue do for the lease. */
void zk_lease_renew(struct zk *zk);
void zk_lease_overdue(struct zk *zk);
int zk_counters(struct store *st, struct store_counters *req);
int zk_counters_of_parents(struct store *st, struct store_backup *req);
void zk_counters_cancel(struct store_req *req);
/* What the znode's data and Stat say about it as a parent. */
struct store_parent zk_parent_from(const struct zk *zk, struct slice path,
				   const struct zk_data *d);
int zk_parents_list(struct store *st, struct store_backup *req);
void zk_parents_list_cancel(struct store_backup *req);
int zk_parents_restore(struct store *st, struct store_backup *req);
void zk_parents_restore_cancel(struct store_backup *req);
#define ZK_WATCH_SIZE sizeof(void *)

void zk_walks_init(struct zk *zk);
/* Frees the walks that are kept for the next pages. */
void zk_walks_clear(struct zk *zk);
void zk_watched_dirs_clear(struct zk *zk);

void zk_locks_init(struct zk *zk);
/* Releases all locks, then calls `closed`. When there is no lock, `closed` is
 * called inside this call. */
void zk_locks_close(struct zk *zk, void (*closed)(void *ctx), void *ctx);

/* Frees the store's writer, if it has one. PRE: no write is under way. */
void zk_write_close(struct zk *zk);

void zk_leases_init(struct zk *zk);
/* Closes the connection of the lease, but leaves its session, and so its keys,
 * to their timeout. Calls `closed` as zk_locks_close does. */
void zk_leases_close(struct zk *zk, void (*closed)(void *ctx), void *ctx);

#endif /* KV_ZK_IMPL_H */
