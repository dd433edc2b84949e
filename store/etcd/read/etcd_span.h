/* etcd_span.h: finds the oldest and the newest revision that a server can read.
 *
 * No call returns the revision of the last compaction. A read below it fails,
 * so a binary search finds it, with no rights beyond those to the tree. */
#ifndef KV_ETCD_SPAN_H
#define KV_ETCD_SPAN_H

#include "store/etcd/client/etcd_impl.h"
#include "store/internal/past.h"

struct etcd_span {
	struct past_span found; /* out */
	struct kv_err err;	/* out */
	void *data;		/* the caller's */
	/* private */
	struct etcd *e;
	void (*done)(struct etcd_span *s); /* NULL: it is not under way */
	struct etcd_call call;
	uint64_t compacted; /* the highest revision that is known to be gone */
	uint64_t asked;
};

/* `done` is called later. False: memory is out. */
bool etcd_span_start(struct etcd_span *s, struct etcd *e,
		     void (*done)(struct etcd_span *s),
		     void *data) KV_MUSTCHECK;
/* `done` is not called. False: no search was under way. */
bool etcd_span_cancel(struct etcd_span *s);

#endif /* KV_ETCD_SPAN_H */
