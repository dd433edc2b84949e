/* measure.h: how long the requests of stores take, and how often they connect
 * again. Several stores may share one `struct store_measure`.
 *
 * store_req.c notes when a request is given to the backend and when it is done.
 * A store without a measure skips that.
 */
#ifndef KV_MEASURE_H
#define KV_MEASURE_H

#include "store/store.h"

/* The kinds of requests: X(name, label).
 *   SCAN   a page of keys
 *   READ   some keys by name, or only the store's latest index
 *   WRITE
 *   WATCH  until a watch is established. Its later requests wait for changes,
 *          which says nothing about the server. */
#define MEASURE_CALL_MAP(X) \
	X(SCAN, "scan")     \
	X(READ, "read")     \
	X(WRITE, "write")   \
	X(WATCH, "watch")

enum measure_call {
#define X(name, label) MEASURE_##name,
	MEASURE_CALL_MAP(X)
#undef X
	    MEASURE_CALLS
};

/* Buckets of a histogram by their upper bounds: X(ms, seconds as text). */
#define MEASURE_BUCKET_MAP(X) \
	X(1, "0.001")         \
	X(5, "0.005")         \
	X(25, "0.025")        \
	X(100, "0.1")         \
	X(500, "0.5")         \
	X(2500, "2.5")        \
	X(10000, "10")        \
	X(UINT64_MAX, "+Inf")
#define MEASURE_BUCKETS 8

struct measure_times {
	uint64_t buckets[MEASURE_BUCKETS]; /* each without those before it */
	uint64_t sum_ms;
};

struct store_measure {
	struct measure_times calls[MEASURE_CALLS];
	uint64_t reconnects; /* connections after the first one of a store */
};

/* From now on the store adds to `m`, which must outlive it. */
void store_set_measure(struct store *st, struct store_measure *m);

#endif /* KV_MEASURE_H */
