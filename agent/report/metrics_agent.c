/* metrics_agent.c: the metrics of the agent as a whole: its version, its state
 * file, its loop, and requests to stores. */
#include <stdio.h>

#include "agent/report/build_info.h"
#include "agent/report/metrics_int.h"

static void print_build(struct metrics_out *o)
{
	static const char name[] = "kvmirror_build_info";
	char version[64];
	char revision[256];

	(void)snprintf(version, sizeof(version), "version=\"%s\"",
		       build_version());
	(void)snprintf(revision, sizeof(revision), "revision=\"%.240s\"",
		       build_revision());
	metrics_head(o, name, METRICS_GAUGE,
		     "Always 1; the labels give the program's version and "
		     "source revision.");
	metrics_sample(o, name, "", version, revision, 1, METRICS_PLAIN);
}

static void print_disk(struct metrics_out *o, const struct usage_disk *disk)
{
	if (!disk->known) {
		return; /* 0 bytes free would ring an alarm */
	}
	metrics_one(o, "kvmirror_state_size_bytes", METRICS_GAUGE,
		    "Size of the state file, including its write-ahead log.",
		    disk->state_bytes, METRICS_PLAIN);
	metrics_one(o, "kvmirror_state_disk_free_bytes", METRICS_GAUGE,
		    "Free space on the file system of the state file.",
		    disk->free_bytes, METRICS_PLAIN);
}

/* ---- requests to stores ---- */

#define LABELS_MAX 128

static void print_times(struct metrics_out *o, const struct usage_store *s)
{
	static const char *const les[] = {
#define X(ms, seconds) "le=\"" seconds "\"",
	    MEASURE_BUCKET_MAP(X)
#undef X
	};
	static const char *const calls[] = {
#define X(name, label) label,
	    MEASURE_CALL_MAP(X)
#undef X
	};
	char labels[LABELS_MAX];

	for (size_t i = 0; i < MEASURE_CALLS; i++) {
		const struct measure_times *t = &s->measure.calls[i];

		(void)snprintf(labels, sizeof labels,
			       "backend=\"%s\",side=\"%s\",call=\"%s\"",
			       s->backend, s->side, calls[i]);
		metrics_histogram(o, "kvmirror_store_request_duration_seconds",
				  labels, les, t->buckets, KV_COUNT(les),
				  t->sum_ms, METRICS_MS);
	}
}

static void print_stores(struct metrics_out *o, const struct usage *u)
{
	char labels[LABELS_MAX];

	metrics_head(o, "kvmirror_store_request_duration_seconds",
		     METRICS_HISTOGRAM,
		     "Time that stores took to respond. For a watch, the time "
		     "until it was established.");
	for (size_t i = 0; i < u->n_stores; i++) {
		print_times(o, &u->stores[i]);
	}
	metrics_head(o, "kvmirror_store_reconnects_total", METRICS_COUNTER,
		     "Reconnections to stores.");
	for (size_t i = 0; i < u->n_stores; i++) {
		(void)snprintf(labels, sizeof labels,
			       "backend=\"%s\",side=\"%s\"",
			       u->stores[i].backend, u->stores[i].side);
		metrics_sample(o, "kvmirror_store_reconnects_total", "", labels,
			       "", u->stores[i].measure.reconnects,
			       METRICS_PLAIN);
	}
}

void metrics_agent(struct metrics_out *o, struct agent *a)
{
	const struct usage *u = agent_usage(a);

	print_build(o);
	print_disk(o, &u->disk);
	metrics_one(o, "kvmirror_loop_busy_seconds_total", METRICS_COUNTER,
		    "Time that the event loop was busy. All routes share the "
		    "loop, which can use at most one core.",
		    agent_busy_us(a), METRICS_US);
	print_stores(o, u);
	metrics_process(o, u->started_ms);
}
