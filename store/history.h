/* history.h: the past of a store that keeps it: SQLite with `history=`, etcd
 * since its last compaction, and etcd's snapshots.
 *
 * store_history() lists the changes. A URI with the option `at` opens a view of
 * the past: a read-only store that never changes, and whose index is the
 * revision that it shows. A read of a view fails with KV_BAD_ARGUMENT if the
 * history does not have that moment, and with KV_HISTORY_LOST if it had it at
 * the first read and has lost it since (etcd: KV_BROKEN). A snapshot is a view
 * even without `at`. In SQLite, `at=MOMENT..` shows the revision that is the
 * newest at the first read, without the deletes after MOMENT.
 *
 * Times are milliseconds since 1970, and say when a change arrived in the
 * store. A later revision never has an earlier time. etcd keeps no times: they
 * are all 0.
 */
#ifndef KV_HISTORY_H
#define KV_HISTORY_H

#include "store/store.h"

struct store_moment {
	uint64_t revision;
	uint64_t time_ms;
};

/* Is the store a view of the past? Needs no I/O, and also works on an object
 * from store_name(). */
bool store_is_past(const struct store *st);

/* The moment that a view shows: its revision, and the time that `at` names or,
 * for `at=rN` and `at=MOMENT..`, the time of that revision. All zero until a
 * scan or a watch has had an answer, and for other stores. */
struct store_moment store_past(const struct store *st);

/* One change of a key. */
struct store_event {
	struct slice key;
	struct slice value; /* that was put; empty with names_only */
	bool deleted;
	uint64_t revision;
	uint64_t time_ms;
	/* The first revision of the write or SQL statement that made the
	 * change. Revision `write - 1` is the state just before it. */
	uint64_t write;
};

/* Reads a page of the changes of the tree or of one key, oldest first. A view
 * lists them up to its revision. */
struct store_history;
typedef void (*store_history_cb)(struct store_history *req);
struct store_history {
	struct store_req req;
	struct slice key; /* [in] empty: the whole tree */
	/* [in] 0: from the beginning. For the next page: the revision of the
	 * last event. KV_HISTORY_LOST: changes after it have been pruned.
	 * A revision of etcd can fill several pages. So there, a store object
	 * has one listing at a time, and continues where its last page ended.
	 */
	uint64_t after;
	uint32_t limit;	 /* [in] most events in the page; 0: the default */
	bool names_only; /* [in] leave out the values */
	store_history_cb cb;
	void *data;	   /* the caller's */
	struct kv_err err; /* out */
	/* out: valid until the callback returns, which may use the request
	 * again. With `more`, there is at least one. */
	struct store_event *events;
	size_t n;
	bool more;
	/* out: the oldest moment that `at` accepts. The events come after it.
	 */
	struct store_moment oldest;
	uint64_t keep_ms;   /* out: how long the store keeps its history */
	struct arena arena; /* private: the memory of `events` */
};
/* KV_CALL_NOT_SUPPORTED: this backend keeps no history. KV_BAD_ARGUMENT: this
 * file keeps none. Also the errors of a scan. */
int store_history(struct store *st, struct store_history *req) KV_MUSTCHECK;

#endif /* KV_HISTORY_H */
