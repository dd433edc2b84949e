/* etcd_events.h: the events that a watch has received and not returned yet. No
 * I/O.
 *
 *   events   --> etcd_events_add  --> messages --> etcd_events_take --> batch
 *   progress --> etcd_events_progress -----^
 *
 * A transaction (a revision) is returned as a whole. If its last fragment has
 * not come yet, it waits. Only with `force`, when the buffer is full, it is
 * returned in parts. Several small revisions are returned in one batch.
 */
#ifndef KV_ETCD_EVENTS_H
#define KV_ETCD_EVENTS_H

#include "store/etcd/client/etcd_keys.h"
#include "store/etcd/client/etcd_pb.h"
#include "store/store_ops.h"

#define ETCD_NO_LIMIT UINT64_MAX

struct etcd_events {
	const struct etcd_keys *keys;
	struct list messages;
	size_t bytes;	   /* size of the messages */
	uint64_t position; /* everything up to this revision was returned */
	uint64_t reported; /* `index` of the last batch */
	uint64_t open;	   /* more fragments of this revision follow; 0: none */
	uint64_t here; /* everything up to this revision has been received */
	/* Later revisions are not returned until the user raises this. */
	uint64_t limit;
	/* The number of keys in the range at `position`. The user sets it once,
	 * and it is updated with each event. */
	int64_t count;
	bool leases; /* changes say whether their keys are leased */
};

void etcd_events_init(struct etcd_events *e, const struct etcd_keys *keys,
		      uint64_t position);
void etcd_events_free(struct etcd_events *e);

/* Adds the events of m. Takes the memory of the arena that they are in, and
 * leaves it empty, also after an error. KV_NO_MEMORY. KV_BROKEN: events have no
 * keys or are out of order. */
int etcd_events_add(struct etcd_events *e, Etcdserverpb__WatchResponse *m,
		    struct arena *arena, struct kv_err *err) KV_MUSTCHECK;

/* Call this when the server has reported that all events up to `revision` were
 * sent. KV_NO_MEMORY. */
int etcd_events_progress(struct etcd_events *e, uint64_t revision) KV_MUSTCHECK;

/* Does `limit` keep back something that has been received? */
bool etcd_events_are_held(const struct etcd_events *e);

/* Makes the next batch, with its changes, index and `partial`. *out is NULL if
 * nothing can be returned yet. After KV_NO_MEMORY events are missing, and the
 * watch must end. */
int etcd_events_take(struct etcd_events *e, bool force,
		     struct store_batch **out) KV_MUSTCHECK;

#endif /* KV_ETCD_EVENTS_H */
