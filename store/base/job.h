/* job.h: runs a job that belongs to no scope on a worker. If the job's owner
 * has a scope, use scope_submit(), which also tracks that the job is pending.
 */
#ifndef KV_JOB_H
#define KV_JOB_H

#include "store/base/worker.h"

typedef void (*job_fn)(struct worker_job *job);

/* Runs `work` on the worker, then `done` on the loop. `job` is a member of its
 * owner, and must not be freed or submitted again before `done`. */
static inline void job_submit(struct worker *worker, struct worker_job *job,
			      job_fn work, job_fn done)
{
	*job = (struct worker_job){.work = work, .done = done};
	worker_submit(worker, job);
}

#endif /* KV_JOB_H */
