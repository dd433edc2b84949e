/* plan.h: what a dry run prints: for each key what a run would do.
 *
 *   scan --> plan_add --> report, at once if nothing has to be read first
 *                    `--> queue --(full, or the scan has ended)--> plan_flush:
 *                           reads keys by name --> report, in the scan's order
 *
 * Two kinds of keys need a read:
 *
 *   a delete   The key was missing in the source's list. A run deletes it only
 *              if the source lacks it when it is read by name (see deletes.h).
 *              Whether the fuse allows all these deletes is known at the end.
 *   a put      If keys are quarantined, the state is searched: the target may
 *              have refused just this value before.
 */
#ifndef KV_PLAN_H
#define KV_PLAN_H

#include "agent/read/seed.h"
#include "agent/route/route.h"

struct plan_line;

struct plan {
	struct route_env *env;
	/* The queue. Its keys are in `arena`. */
	struct plan_line *lines;
	size_t n;
	size_t cap;
	struct arena arena;
	size_t n_unread; /* lines whose key has to be read at the source */
	size_t puts;	 /* lines to be looked up in the quarantine */
	struct named read;
	struct worker_job job;
	struct kv_err job_err;
	struct sched_task task;
	bool flushing; /* plan_flush was called, and waits to start or resume */
	bool searching; /* job is outstanding */
	bool stopping;
	/* Deletes that a run would carry out: keys of the ledger, and others.
	 */
	uint64_t ours;
	uint64_t foreign;
	struct gone_directories directories; /* among `ours` */
	/* Keys that the ledger would have then, and delete_ignored_rows() of
	 * them.
	 */
	uint64_t keys;
	uint64_t ignored;
	/* Set these after plan_init. */
	void (*report)(struct plan *p, const struct route_plan *line);
	/* The queue is empty: the end of plan_flush. */
	void (*done)(struct plan *p);
	/* Something could not be read. plan_retry continues. */
	void (*trouble)(struct plan *p, const struct kv_err *err);
	/* After plan_cancel, if the plan was busy. */
	void (*canceled)(struct plan *p);
};

void plan_init(struct plan *p, struct route_env *env);
/* The plan must not be busy. */
void plan_free(struct plan *p);
/* Call this before a scan: empties the queue and resets the counts. */
void plan_begin(struct plan *p);
/* Adds the next decision of the scan; copies what it needs. */
void plan_add(struct plan *p, const struct seed_decision *d);
/* If the queue is full, call plan_flush and wait for `done` before the next
 * plan_add. */
bool plan_is_full(const struct plan *p);
/* Reports all lines of the queue; `done` or `trouble` is called later. */
void plan_flush(struct plan *p);
/* Continues after `trouble`; else without effect. */
void plan_retry(struct plan *p);
/* Is a job or a request outstanding? */
bool plan_is_busy(const struct plan *p);
void plan_cancel(struct plan *p);

#endif /* KV_PLAN_H */
