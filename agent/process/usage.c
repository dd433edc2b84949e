/* usage.c: what the agent's process uses, and what its stores take, for
 * metrics. */
#include "agent/process/usage.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "store/base/job.h"

/* The disk is read at most so often. */
#define READ_AGAIN_MS 10000

void usage_init(struct usage *u, const char *path, struct sched *s)
{
	*u = (struct usage){.path = path, .started_ms = sched_wall(s)};
}

static uint64_t size_of(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

void usage_read_disk(const char *path, struct usage_disk *out)
{
	struct statvfs fs;
	char log[PATH_MAX];

	(void)snprintf(log, sizeof log, "%s-wal", path);
	*out = (struct usage_disk){.known = statvfs(path, &fs) == 0};
	if (out->known) {
		out->state_bytes = size_of(path) + size_of(log);
		out->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	}
}

static void read_work(struct worker_job *job)
{
	struct usage *u = kv_container_of(job, struct usage, job);

	usage_read_disk(u->path, &u->read);
}

static void read_done(struct worker_job *job)
{
	struct usage *u = kv_container_of(job, struct usage, job);

	u->disk = u->read;
	u->reading = false;
}

static bool is_fresh(const struct usage *u, uint64_t now)
{
	return u->read_ms > 0 && now - u->read_ms < READ_AGAIN_MS;
}

void usage_refresh(struct usage *u, struct sched *s, struct worker *worker)
{
	uint64_t now = sched_now(s);

	if (worker == NULL || u->path == NULL || u->reading ||
	    is_fresh(u, now)) {
		return;
	}
	u->reading = true;
	u->read_ms = now;
	job_submit(worker, &u->job, read_work, read_done);
}

struct store_measure *usage_store(struct usage *u, const char *backend,
				  const char *side)
{
	struct usage_store *s = u->stores;

	for (size_t i = 0; i < u->n_stores; i++, s++) {
		if (strcmp(s->backend, backend) == 0 &&
		    strcmp(s->side, side) == 0) {
			return &s->measure;
		}
	}
	if (u->n_stores == USAGE_STORES_MAX) {
		return NULL;
	}
	u->n_stores++;
	*s = (struct usage_store){.backend = backend, .side = side};
	return &s->measure;
}
