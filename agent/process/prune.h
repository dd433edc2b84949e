/* prune.h: removes files of replaced values (state/saved_files.h) once they are
 * older than their route's `keep_replaced`. The files of a route that the agent
 * does not have, or that saves nothing, stay. It also prunes the log of deleted
 * values. */
#ifndef KV_PRUNE_H
#define KV_PRUNE_H

#include "agent/context/key_table.h"
#include "store/base/worker.h"

struct agent;

struct prune_route {
	char *route;
	uint64_t keep_ms;
};

struct prune {
	struct sched_timer timer;
	struct worker_job job;
	bool is_busy;
	bool is_due; /* again, as soon as the job has ended */

	/* For the job. */
	struct key_table routes;  /* keep_ms, by saved_file_route */
	struct prune_route *kept; /* the same by name, for the log */
	size_t n_kept, cap_kept;
	uint64_t wall_ms;
	uint64_t shortest_ms;
};

/* Prunes soon, and from then on regularly. */
void agent_prune_soon(struct agent *a);
void agent_prune_stop(struct agent *a);

#endif /* KV_PRUNE_H */
