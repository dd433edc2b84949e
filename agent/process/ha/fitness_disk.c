/* fitness_disk.c: can the state file be written? One check serves all routes.
 * It makes a real write, as only that meets every limit and quota. */
#include "agent/context/text/topic.h"
#include "agent/process/ha/fitness_int.h"
#include "state/summary.h"
#include "store/base/job.h"
#include "store/base/log.h"

/* A small write may still fit into the space that the file already has. */
#define FREE_MIN ((uint64_t)64 * 1024)

struct fitness_disk {
	struct agent *agent;
	size_t users; /* 0: it is freed when its job has ended */
	uint32_t pause_ms;
	struct sched_timer timer; /* runs unless the job does */
	struct fitness_finding finding;

	struct worker_job job;
	uint64_t wall_ms;
	struct kv_err err;
};

static void write_work(struct worker_job *job)
{
	struct fitness_disk *d = kv_container_of(job, struct fitness_disk, job);
	const char *path = d->agent->usage.path;
	struct state_live live = {.wall_ms = d->wall_ms};
	struct usage_disk disk = {0};

	kv_err_clear(&d->err);
	/* No route has an empty name. */
	d->err.status = state_live_save(d->agent->state, state_live_number(""),
					&live, &d->err);
	if (d->err.status != KV_OK || path == NULL) {
		return;
	}
	usage_read_disk(path, &disk);
	if (disk.known && disk.free_bytes < FREE_MIN) {
		(void)kv_fail(
		    &d->err, KV_NO_SPACE,
		    "state file %s: the disk is full; free some space", path);
	}
}

static void log_change(const struct kv_err *err)
{
	if (err->status != KV_OK) {
		LOG_WARN("the state file fails its check",
			 LOG_S("reason", err->text));
	} else {
		LOG_INFO("the state file passes its check again");
		topic_say("The state file passes its check again.");
	}
}

static void write_done(struct worker_job *job)
{
	struct fitness_disk *d = kv_container_of(job, struct fitness_disk, job);

	if (d->users == 0) {
		kv_free(d);
		return;
	}
	if (finding_set(&d->finding, &d->err, d->agent->p.sched)) {
		log_change(&d->err);
	}
	sched_timer_start(d->agent->p.sched, &d->timer, d->pause_ms);
}

static void timer_fire(struct sched_timer *timer)
{
	struct fitness_disk *d =
	    kv_container_of(timer, struct fitness_disk, timer);

	d->wall_ms = sched_wall(d->agent->p.sched);
	job_submit(d->agent->worker, &d->job, write_work, write_done);
}

void fitness_disk_get(struct agent *a, uint32_t ttl_ms)
{
	struct fitness_disk *d = a->fitness_disk;

	if (d == NULL) {
		a->fitness_disk = d = kv_calloc(1, sizeof *d);
		d->agent = a;
		d->timer.fire = timer_fire;
		sched_timer_start(a->p.sched, &d->timer, 0);
	}
	d->users++;
	d->pause_ms = ttl_ms / FITNESS_CHECKS_PER_TTL;
}

void fitness_disk_put(struct agent *a)
{
	struct fitness_disk *d = a->fitness_disk;

	PRE(d != NULL && d->users > 0);
	if (--d->users > 0) {
		return;
	}
	a->fitness_disk = NULL;
	if (sched_timer_running(&d->timer)) {
		sched_timer_stop(&d->timer);
		kv_free(d);
	}
}

const struct fitness_finding *fitness_disk_finding(const struct agent *a)
{
	return &a->fitness_disk->finding;
}
