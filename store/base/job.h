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

/* When a job of a group starts. worker.h has the details. */
enum job_start {
	JOB_IN_TURN,
	JOB_PATIENT, /* it may wait some milliseconds for others of its group */
	JOB_QUICK,   /* it runs inside the call if the worker is idle */
};

/* Like job_submit(), for a job that may share a transaction with others of
 * `group`. Its `work` may be called twice. */
static inline void job_submit_grouped(struct worker *worker,
				      struct worker_job *job, job_fn work,
				      job_fn done, struct worker_group *group,
				      enum job_start start)
{
	*job = (struct worker_job){.work = work, .done = done};
	switch (start) {
	case JOB_IN_TURN:
		worker_submit_grouped(worker, job, group);
		break;
	case JOB_PATIENT:
		worker_submit_patient(worker, job, group);
		break;
	case JOB_QUICK:
		worker_submit_quick(worker, job, group);
		break;
	}
}

#endif /* KV_JOB_H */
