/* sqlite_idle.c: the checkpoint after the last write, so that a plain copy of
 * an idle file is complete. */
#include "store/sqlite/sqlite_impl.h"

/* So long after its last write, the file itself has all changes. */
#define IDLE_MS 1000

void sqlite_await_idle(struct sqlite_store *b)
{
	if (b->file.is_target && !b->store->closing) {
		sched_timer_start(b->store->sched, &b->idle, IDLE_MS);
	}
}

static void work_checkpoint(struct worker_job *job)
{
	struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, checkpoint);

	b->checkpoint_rc = kvfile_checkpoint(&b->file, true);
}

static void done_checkpoint(struct worker_job *job)
{
	struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, checkpoint);

	b->checkpoints = false;
	if (b->checkpoint_rc == SQLITE_BUSY) {
		sqlite_await_idle(b);
	}
}

void sqlite_idle_cb(struct sched_timer *timer)
{
	struct sqlite_store *b =
	    kv_container_of(timer, struct sqlite_store, idle);

	if (b->checkpoints) {
		sqlite_await_idle(b);
		return;
	}
	b->checkpoints = true;
	b->checkpoint.work = work_checkpoint;
	b->checkpoint.done = done_checkpoint;
	worker_submit(b->worker, &b->checkpoint);
}
