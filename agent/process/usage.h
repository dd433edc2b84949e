/* usage.h: what the agent's process uses, and what its stores take, for
 * metrics: the state file, the disk it is on, the loop, requests to stores.
 *
 *   usage_refresh, on the loop --> worker: usage_read_disk --> usage.disk
 */
#ifndef KV_USAGE_H
#define KV_USAGE_H

#include "store/base/worker.h"
#include "store/internal/measure.h"

struct usage_disk {
	uint64_t state_bytes; /* the state file and its write-ahead log */
	uint64_t free_bytes;  /* that the agent may still use there */
	bool known;
};

/* Requests to all sources, or all targets, of one backend. */
struct usage_store {
	const char *backend;
	const char *side; /* "source" or "target" */
	struct store_measure measure;
};

/* More kinds of stores than there are. */
#define USAGE_STORES_MAX 16

struct usage {
	uint64_t started_ms; /* wall clock */
	struct usage_disk disk;
	struct usage_store stores[USAGE_STORES_MAX];
	size_t n_stores;
	/* private */
	const char *path; /* of the state file */
	struct worker_job job;
	struct usage_disk read;
	uint64_t read_ms;
	bool reading;
};

/* `path` must stay valid. */
void usage_init(struct usage *u, const char *path, struct sched *s);

/* Reads the file system: call it on a worker. */
void usage_read_disk(const char *path, struct usage_disk *out);

/* Has the disk read again if the last time is long ago. `worker` may be NULL:
 * then it is not. */
void usage_refresh(struct usage *u, struct sched *s, struct worker *worker);

/* The measure for a store of this backend; NULL: there is no room for one. */
struct store_measure *usage_store(struct usage *u, const char *backend,
				  const char *side);

#endif /* KV_USAGE_H */
