/* measure.c: how long the requests of stores take, and how often they
 * connect again. */
#include "store/internal/measure.h"

#include "store/calls/store_impl.h"

void store_set_measure(struct store *st, struct store_measure *m)
{
	st->measure = m;
}

static void add(struct measure_times *t, uint64_t ms)
{
	static const uint64_t bounds[] = {
#define X(ms, seconds) ms,
	    MEASURE_BUCKET_MAP(X)
#undef X
	};
	size_t i = 0;

	while (ms > bounds[i]) {
		i++;
	}
	t->buckets[i]++;
	t->sum_ms += ms;
}

/* A later answer comes over a later connection, or over the same one. */
static void note_epoch(struct store *st, uint64_t epoch)
{
	if (epoch <= st->measured_epoch) {
		return;
	}
	if (st->measured_epoch > 0) {
		st->measure->reconnects += epoch - st->measured_epoch;
	}
	st->measured_epoch = epoch;
}

/* The kind of a request that has ended, and where its answer came from.
 * MEASURE_CALLS: it is not measured. */
static enum measure_call call_of(const struct store_req *r, uint64_t *epoch)
{
	const struct store_scan *scan;
	const struct store_write *write;
	const struct store_next *next;

	switch (r->kind) {
	case STORE_REQ_SCAN:
		scan = kv_container_of(r, const struct store_scan, req);
		*epoch = scan->page == NULL ? 0 : scan->page->origin.epoch;
		return scan->keys == NULL && !scan->origin_only ? MEASURE_SCAN
								: MEASURE_READ;
	case STORE_REQ_WRITE:
		write = kv_container_of(r, const struct store_write, req);
		*epoch = write->origin.epoch;
		return MEASURE_WRITE;
	case STORE_REQ_NEXT:
		next = kv_container_of(r, const struct store_next, req);
		*epoch = next->batch == NULL ? 0 : next->batch->origin.epoch;
		return next->batch != NULL && next->batch->init ? MEASURE_WATCH
								: MEASURE_CALLS;
	default:
		return MEASURE_CALLS;
	}
}

void measure_done(struct store_req *r)
{
	struct store *st = r->store;
	uint64_t epoch = 0;
	enum measure_call call = call_of(r, &epoch);

	note_epoch(st, epoch);
	/* A request that began before the measure was set has no time. */
	if (call != MEASURE_CALLS && !r->canceled && r->began_ms > 0) {
		add(&st->measure->calls[call],
		    sched_now(st->sched) - r->began_ms);
	}
}
