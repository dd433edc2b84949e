/* backlog.h: keeps changes until they cannot get in the way of a reconcile's
 * scan: those that the source reported during the scan, and the deletes that
 * the scan found.
 *
 *   follow --\
 *             --> backlog_put --> table --> backlog_drain --> apply --> target
 *   seed ----/
 *
 * The table is a temporary one in the state file and keeps the newest change of
 * each key. Memory stays flat however long the scan takes. */
#ifndef KV_BACKLOG_H
#define KV_BACKLOG_H

#include "agent/write/apply/apply.h"
#include "state/scratch.h"

/* Collects rows and moves them into the table. */
struct backlog_put {
	struct route_env *env;
	struct worker_job job;
	struct arena arena;
	struct state_backlog *rows;
	size_t n;
	size_t cap;
	bool busy;
	struct kv_err err;
	/* The rows are in the table, and this is empty again. With err set it
	 * failed, and the rows are still here. */
	void (*done)(struct backlog_put *put);
	void *ctx;
};

void backlog_put_init(struct backlog_put *put, struct route_env *env,
		      void (*done)(struct backlog_put *put), void *ctx);
/* Frees its rows. It must not be busy. */
void backlog_put_clear(struct backlog_put *put);
/* Adds a row; its bytes are copied. It must not be busy. */
void backlog_put_add(struct backlog_put *put, const struct state_backlog *row);
/* The same for a change of the source. One that the filter leaves out is not
 * added. */
void backlog_put_change(struct backlog_put *put, const struct store_change *c);
/* Moves the rows into the table; `done` is called later. After an error, call
 * it again: the rows are still here. */
void backlog_put_send(struct backlog_put *put);

/* Brings the table's changes to the target, one batch after the other: all of
 * them after the scan, and during the scan those that it is not working on. */
struct backlog {
	struct route_env *env;
	struct apply apply;
	struct worker_job job;
	struct arena arena;
	struct state_backlog *rows; /* the page that is being applied */
	size_t n;
	uint32_t page_keys; /* the limits of a page */
	size_t page_bytes;
	bool busy;     /* `job` is outstanding */
	bool dropping; /* the next job removes the page's rows first */
	bool running;
	bool aborting;
	bool failed; /* see backlog_retry */
	struct kv_err err;
	struct arena below_arena; /* holds `below` */
	struct slice below;	  /* see backlog_drain_passed; n == 0: all */
	bool left_some; /* `may_write` has refused a key of the last page */
	/* For backlog_drain_passed: may this key be written now? It may set
	 * row->created. */
	bool (*may_write)(struct backlog *log, struct state_backlog *row);
	/* Everything that backlog_drain or backlog_drain_passed was to take is
	 * at the target, and not in the table any more. */
	void (*end)(struct backlog *log);
	/* A batch was saved. */
	void (*moved)(struct backlog *log);
	/* The target or the state failed. Call backlog_retry later. */
	void (*trouble)(struct backlog *log, const struct kv_err *err);
	/* A conflict under the policy `stop` ended the drain. */
	void (*conflict)(struct backlog *log, const char *reason);
	/* backlog_abort has finished. */
	void (*aborted)(struct backlog *log);
	void *ctx;
};

void backlog_init(struct backlog *log, struct route_env *env, void *ctx);
/* Frees what an idle backlog holds. */
void backlog_clear(struct backlog *log);
/* Starts. `end` is called when the table is empty. */
void backlog_drain(struct backlog *log);
/* The same during a scan: only for keys before `below` that `may_write` allows,
 * and without the deletes that the scan found, because the fuse has not checked
 * these yet.
 */
void backlog_drain_passed(struct backlog *log, struct slice below);
/* Is the key in the batch that is under way? */
bool backlog_is_writing(const struct backlog *log, struct slice key);
/* Repeats what failed before `trouble` was called. */
void backlog_retry(struct backlog *log);
/* Stops a drain that runs. `aborted` is called later. Changes that were not
 * applied stay in the table. */
void backlog_abort(struct backlog *log);

#endif /* KV_BACKLOG_H */
