/* metrics.h: all that Prometheus reads, in its text format.
 *
 * metrics.c has a table with a row for each series of a route.
 * deploy/docs/reference/metrics.md explains the metrics to users.
 */
#ifndef KV_METRICS_H
#define KV_METRICS_H

#include "agent/process/agent.h"

/* The content type of the text. */
#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* What the agent itself does not know. */
struct metrics_extra {
	/* The configuration file was accepted when it was read last. */
	bool config_ok;
	uint64_t config_ms; /* wall clock: when one was last accepted */
};

/* Makes the text, with a NUL after its *n bytes; free it with kv_free. Call it
 * on the loop. `x` NULL: there is no configuration file, and its metrics are
 * left out. */
char *metrics_text(struct agent *a, const struct metrics_extra *x,
		   size_t *n) KV_MUSTCHECK;

#endif /* KV_METRICS_H */
