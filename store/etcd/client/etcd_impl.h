/* etcd_impl.h: functions that the files of this backend share.
 *
 *   etcd.c --> etcd_scan.c, _write.c, _lock.c, _lease.c --> etcd_client.c
 *         `--> etcd_watch.c --> etcd_line.c (separate connections)
 *   etcd_client.c, etcd_line.c --> grpc.c
 */
#ifndef KV_ETCD_IMPL_H
#define KV_ETCD_IMPL_H

#include "store/base/slice_map.h"
#include "store/etcd/client/etcd_client.h"
#include "store/etcd/client/etcd_keys.h"
#include "store/etcd/client/etcd_near.h"
#include "store/internal/past.h"

/* The default limits of a server: operations in a transaction, and bytes in a
 * request. A request with several operations stays within them. */
#define ETCD_MAX_OPS 128
#define ETCD_MAX_REQUEST ((size_t)1536 * 1024)
/* The largest value of the option max_txn_ops. */
#define ETCD_MAX_LOOSE 4096
/* The part of a request that is not keys and values: lengths, and the keys of
 * the guards. */
#define ETCD_OVERHEAD ((size_t)32 * 1024)
#define ETCD_MAX_KEY ((size_t)8 * 1024)
/* Larger values are refused, whatever the server accepts. An answer with a
 * single pair is at most ETCD_MAX_PAIR. */
#define ETCD_MAX_VALUE ((size_t)64 * 1024 * 1024)
#define ETCD_MAX_PAIR (ETCD_MAX_VALUE + (size_t)1024 * 1024)
#define ETCD_PAGE 5000

/* An open store: st->impl. */
struct etcd {
	struct store *st;
	struct etcd_client *client;
	/* See etcd_member(). NULL, or an entry for each endpoint. */
	struct etcd_client **members;
	struct etcd_client *leaving; /* the client that is being closed */
	struct etcd_keys keys;
	char *raw_prefix;
	uint64_t at; /* the revision that a view shows; 0: it is no view */
	struct etcd_history *history; /* NULL: it has never been read */
	size_t pair_size; /* the recent average size of a pair; 0: unknown */
	/* The option max_txn_ops; less if the server has refused so many. */
	uint64_t txn_ops;
	struct etcd_scans scans;
	bool flat; /* the server has no nested transactions */
	/* The connection whose server has them, and conditions for ranges; 0:
	 * not known yet. */
	uint64_t nests_epoch;
	/* The connection whose server is known to list leases with keys_only,
	 * and the one whose server may not; or 0. */
	uint64_t lists_leases_epoch, omits_leases_epoch;
	/* Conditions for ranges were refused, or the user has no right to all
	 * that is between the keys of a write. */
	bool no_ranges;
	bool has_limit;	    /* see etcd_limit.c */
	struct list leases; /* lease calls that no request waits for */
	struct sched_timer leases_end;
	struct slice_map ttls; /* see etcd_ttls.c */
};

static inline struct etcd *etcd_of(const struct store *st)
{
	return st->impl;
}

/* A user is named by the options, or may be by a client certificate. */
static inline bool etcd_may_have_user(const struct etcd *e)
{
	return e->client->user.text != NULL ||
	       e->client->servers.tls.cert != NULL;
}

/* Is this the lease of the store object itself? */
static inline bool etcd_is_own_lease(const struct etcd *e, int64_t lease)
{
	return lease != 0 && e->st->lease != NULL &&
	       e->st->lease->lease == (uint64_t)lease;
}

/* Fills in an origin from the header of an answer. */
void etcd_origin(const struct etcd *e, const Etcdserverpb__ResponseHeader *h,
		 uint64_t epoch, struct store_origin *out);

/* A client that talks to endpoint `at` alone. It is made on first use, and
 * lasts as long as the store. NULL: it cannot be made now. */
struct etcd_client *etcd_member(struct etcd *e, size_t at);

/* KV_BROKEN: the answer has no header with a revision.
 * KV_BACKEND_NOT_SUPPORTED: it comes from kine. */
int etcd_check_header(const Etcdserverpb__ResponseHeader *h,
		      struct kv_err *err) KV_MUSTCHECK;

/* Decodes the answer of a call that has ended, as etcd_unpack() does. If the
 * call has failed, returns its error. The other two also check the header. */
int etcd_reply(const struct etcd_call *c,
	       const ProtobufCMessageDescriptor *type, struct arena *a,
	       void *out, struct kv_err *err) KV_MUSTCHECK;
int etcd_range_reply(const struct etcd_call *c, struct arena *a,
		     Etcdserverpb__RangeResponse **m,
		     struct kv_err *err) KV_MUSTCHECK;
int etcd_txn_reply(const struct etcd_call *c, struct arena *a,
		   Etcdserverpb__TxnResponse **m,
		   struct kv_err *err) KV_MUSTCHECK;

int etcd_scan(struct store *st, struct store_scan *req);
void etcd_scan_cancel(struct store_scan *req);
int etcd_revalidate(struct store *st, struct store_revalidate *req);
void etcd_revalidate_cancel(struct store_req *req);
int etcd_space(struct store *st, struct store_space *req);
void etcd_space_cancel(struct store_req *req);

/* Sets caps.max_loose from caps.max_ops. */
void etcd_loose_limit(struct etcd *e);
int etcd_write(struct store *st, struct store_write *req);
uint32_t etcd_room_behind(const struct store_write *ahead, bool deletes);
void etcd_write_turn(struct store_write *req);
void etcd_write_cancel(struct store_write *req);

int etcd_lock(struct store *st, struct store_lock_req *req);
int etcd_unlock(struct store *st, struct store_lock_req *req);
void etcd_renew(struct store *st, struct store_hold *held);
void etcd_overdue(struct store *st, struct store_hold *held);
void etcd_lock_cancel(struct store_lock_req *req);
void etcd_leases_init(struct etcd *e);
/* Releases all locks of the store, waits a short time for the answers, then
 * calls etcd_leases_closed(). */
void etcd_leases_close(struct etcd *e);
/* In etcd.c: continues to close the store. */
void etcd_leases_closed(struct etcd *e);

int etcd_lease(struct store *st, struct store_lease_req *req);
int etcd_lease_end(struct store *st, struct store_lease_req *req);
void etcd_lease_cancel(struct store_lease_req *req);

#define ETCD_WATCH_SIZE sizeof(struct etcd_watch *)
int etcd_changes(struct store_watch *w, struct store_next *req);
/* See store_ops.confirm. */
bool etcd_confirm(struct store_watch *w);
/* The waiting request's `want` was raised. */
void etcd_wanted(struct store_watch *w);
void etcd_changes_cancel(struct store_next *req);
void etcd_unwatch(struct store_watch *w);

/* ---- etcd_view.c ---- */

struct etcd_view_watch {
	struct etcd_watch *at_server; /* must be first; or NULL */
	struct past_watch past;
};
int etcd_view_changes(struct store_watch *w, struct store_next *req);
void etcd_view_wanted(struct store_watch *w);
bool etcd_view_confirm(struct store_watch *w);
void etcd_view_changes_cancel(struct store_next *req);

/* ---- etcd_history.c ---- */

int etcd_history(struct store *st, struct store_history *req);
void etcd_history_cancel(struct etcd *e);
/* Call it when the store's watches are closed. */
void etcd_history_free(struct etcd *e);

/* ---- etcd_limit.c ---- */

/* The server has refused a transaction of so many operations, at least two. */
void etcd_lower_max_ops(struct etcd *e, size_t refused);
/* Must a scan ask for the server's limit first? */
bool etcd_needs_limit(const struct etcd *e);
/* Starts the call that asks. False: memory is out. */
bool etcd_ask_limit(struct etcd *e, struct etcd_call *call,
		    void (*done)(struct etcd_call *call)) KV_MUSTCHECK;
/* Lowers the caps if the answer names a limit, and clears the call. */
void etcd_take_limit(struct etcd *e, struct etcd_call *call);
/* A scan has succeeded: assumes the default if the limit is still unknown. */
void etcd_assume_default_limit(struct etcd *e);

/* ---- etcd_identify.c ---- */

struct store_identify;
int etcd_identify(struct store *st, struct store_identify *req);
void etcd_identify_cancel(struct store_req *r);

#endif /* KV_ETCD_IMPL_H */
