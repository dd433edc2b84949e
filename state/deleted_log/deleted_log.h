/* deleted_log.h: the log of deleted values, the SQLite file
 * STATE-deleted.sqlite. An agent's routes append to it, and `undelete` reads
 * it. README.md has the format.
 *
 * It takes at most DELETED_LOG_MAX bytes, and a quarter of the space that would
 * be free without it. The oldest values go first.
 *
 * The log knows up to which time it lacks values of a route. It notes that when
 * it drops some, and when the route's checkpoint shows an append that it has
 * missed: that append has failed, or went to a lost file or to another agent.
 *
 * All functions block. Only one thread at a time may use a log. */
#ifndef KV_STATE_DELETED_LOG_H
#define KV_STATE_DELETED_LOG_H

#include "state/ledger/ledger.h"
#include "state/state.h"

#define DELETED_LOG_MAX (UINT64_C(1) << 30)

struct deleted_log;

struct deleted_value {
	struct slice key; /* as the route's source names it */
	struct slice value, attrs;
	unsigned kept; /* enum store_kept: what `attrs` has */
	bool leased;
	struct key_lease lease;
	/* False: the value was only replaced, or was that of a lock. */
	bool is_deleted;
};

/* For the state file at this path. The log's file is opened when it is first
 * needed, and only an append creates it. */
struct deleted_log *deleted_log_new(const char *state) KV_MUSTCHECK;
/* NULL is allowed. */
void deleted_log_free(struct deleted_log *log);
const char *deleted_log_path(const struct deleted_log *log);

/* ---- writing ---- */

struct deleted_append {
	const char *route;
	uint64_t keep_ms;
	struct state_logged before, now; /* its previous append, and this one */
	bool syncs; /* it waits until the values are on the disk */
	const struct deleted_value *values;
	size_t n;
	uint64_t displaced; /* [out] old values that had to make room */
};

/* Appends all values or none. A damaged file is replaced. */
int deleted_log_append(struct deleted_log *log, struct deleted_append *a,
		       struct kv_err *err) KV_MUSTCHECK;

/* For how long the route's values stay. A route that is no longer configured
 * keeps its last time. */
int deleted_log_set_keep(struct deleted_log *log, const char *route,
			 uint64_t keep_ms, struct kv_err *err) KV_MUSTCHECK;
/* Drops the values that have expired, or exceed the limit. */
int deleted_log_prune(struct deleted_log *log, uint64_t now_ms,
		      struct kv_err *err) KV_MUSTCHECK;

/* ---- reading; a missing file is an empty log ---- */

/* A key and all keys below it. An empty tree has every key. */
struct deleted_query {
	const char *route;
	const char *reverse; /* a second route, or NULL */
	struct slice tree;
	uint64_t since_ms;
};

/* So long a pause ends a burst of deletes. */
#define DELETED_QUIET_MS 10000

struct deleted_burst {
	uint64_t first_ms, last_ms;
	uint64_t keys;
};

/* Finds up to `most` bursts, the latest first. A surge among steady deletes,
 * such as those of a queue, begins a new one. */
int deleted_log_bursts(struct deleted_log *log, const struct deleted_query *q,
		       struct deleted_burst *bursts, size_t most, size_t *n,
		       struct kv_err *err) KV_MUSTCHECK;

/* Up to which time values of the route may be missing; 0: none are. `last` is
 * from its checkpoint. */
int deleted_log_lacks_until(struct deleted_log *log, const char *route,
			    struct state_logged last, uint64_t *ms,
			    struct kv_err *err) KV_MUSTCHECK;

/* The `kept` that all values of the query have; 0 if they differ. */
int deleted_log_common_kept(struct deleted_log *log,
			    const struct deleted_query *q, unsigned *kept,
			    struct kv_err *err) KV_MUSTCHECK;

/* The value is valid during the call. Any result but KV_OK ends the read. */
typedef int deleted_visit(void *ctx, const struct deleted_value *v,
			  bool is_of_reverse, struct kv_err *err);
/* Visits the query's values that have this `is_deleted`, in the order in which
 * they were appended. */
int deleted_log_read(struct deleted_log *log, const struct deleted_query *q,
		     bool is_deleted, deleted_visit *visit, void *ctx,
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_DELETED_LOG_H */
