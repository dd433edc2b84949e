/* sqlite_impl.h: functions that the files sqlite*.c share. They run on
 * the loop thread, and give jobs to the store's worker thread, which calls the
 * functions of kvfile.h.
 */
#ifndef KV_SQLITE_IMPL_H
#define KV_SQLITE_IMPL_H

#include "store/base/worker.h"
#include "store/sqlite/kvfile.h"
#include "store/sqlite/notice.h"
#include "store/store_ops.h"

/* An open store: st->impl. */
struct sqlite_store {
	struct store *store;
	char *path;
	struct kvfile file; /* after `open`, only for the worker thread */
	struct worker *worker;
	struct notice notice;
	unsigned n_watches;	  /* watches that have had a request */
	struct list waiting;	  /* the watches that wait for changes */
	bool locks;		  /* locks were used, and the store is open */
	struct list lockers;	  /* requests that wait for a lock */
	struct sched_timer check; /* checks the locks that are held */

	/* The job that checks whether the file has changed, and its result. */
	struct worker_job file_check;
	uint64_t file_check_ms; /* the wall time when it was submitted */
	bool changed;
	struct kv_err file_check_err;

	/* The checkpoint after the last write. */
	struct sched_timer idle;
	struct worker_job checkpoint;
	bool checkpoints;  /* the job is under way */
	int checkpoint_rc; /* its result */

	struct worker_job shut;
	int shut_rc; /* its result */
};

/* A watch: w->impl. */
struct sqlite_watch {
	struct kvfile_cursor
	    cursor;	  /* only for the worker while its job runs */
	uint8_t *bytes;	  /* the memory of the cursor's range */
	bool counted;	  /* in n_watches */
	struct list link; /* in backend->waiting */

	struct worker_job job;
	struct sqlite_store *backend;
	struct store_next *req;
	uint64_t want; /* the job's copy: req->want may be raised meanwhile */
	atomic_bool canceled;
	struct store_batch *batch;
	struct kv_err err;
};

extern const struct option_row sqlite_options[];
/* Sets the path and the options. Free b->path, even after an error. */
int sqlite_read_uri(struct sqlite_store *b, const struct uri *u,
		    uint64_t now_ms, struct kv_err *err) KV_MUSTCHECK;

/* Call this after a write. It starts the timer `idle`, which fires the other.
 */
void sqlite_await_idle(struct sqlite_store *b);
void sqlite_idle_cb(struct sched_timer *timer);

/* On the worker: frees the page cache if many stores are open. */
void sqlite_trim_cache(struct kvfile *f);
/* Call it after a read has succeeded: from then on, the worker does not change
 * the moment. */
void sqlite_publish_view(struct sqlite_store *b);

int sqlite_changes(struct store_watch *w, struct store_next *req);
void sqlite_wanted(struct store_watch *w);
bool sqlite_confirm(struct store_watch *w);
void sqlite_watch_cancel(struct store_req *req);
void sqlite_unwatch(struct store_watch *w);
/* Checks whether another program has changed the file. */
void sqlite_start_file_check(struct notice *n);
/* The file has changed: all waiting watches read it again. */
void sqlite_wake_all(struct sqlite_store *b);

/* Starts to watch the file for changes. This is needed to hold a lock or to
 * wait for one. */
int sqlite_notice_locks(struct sqlite_store *b,
			struct kv_err *err) KV_MUSTCHECK;

int sqlite_lock(struct store *st, struct store_lock_req *req);
void sqlite_lock_cancel(struct store_lock_req *req);
int sqlite_unlock(struct store *st, struct store_lock_req *req);
void sqlite_renew(struct store *st, struct store_hold *h);
/* Releases all locks of the store. Jobs are done in order, so this happens
 * before the file is closed. */
void sqlite_unlock_all(struct store *st);
/* All requests that wait for a lock try again. */
void sqlite_wake_lockers(struct sqlite_store *b);
/* Another program has changed the file: wakes them, and checks the locks that
 * are held. */
void sqlite_check_locks(struct sqlite_store *b);

#endif /* KV_SQLITE_IMPL_H */
