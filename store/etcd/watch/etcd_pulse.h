/* etcd_pulse.h: notices an outage of the cluster behind `etcd grpc-proxy`.
 *
 * The proxy keeps its clients' connections, lets their calls wait, and resumes
 * their watches, even at a cluster that was restored meanwhile. Only Status
 * fails at once while it reaches no member. So that is called again and again.
 * After an outage, our connections end as direct ones would, and the store's
 * user checks the history.
 */
#ifndef KV_ETCD_PULSE_H
#define KV_ETCD_PULSE_H

#include "store/etcd/client/etcd_client.h"

/* Fill it with zeros before its first use. */
struct etcd_pulse {
	struct etcd_client *client;
	struct grpc *g; /* NULL: not started */
	struct sched_timer timer;
	struct grpc_call call;
	/* What the first member that has answered is known to have reached. */
	Etcdserverpb__ResponseHeader known;
	int64_t revision_at_call;
	/* The highest revision in any member's answer, and what that was when
	 * the last call started. Events before the latter should have come. */
	int64_t newest;
	int64_t due;
	unsigned misses; /* calls in a row that no member with a leader has
			    answered */
};

/* Call this with the header of each watch response that the proxy passes on
 * over `g`. The first call starts the pulse. */
void etcd_pulse_note(struct etcd_pulse *p, struct etcd_client *c,
		     struct grpc *g, const Etcdserverpb__ResponseHeader *h);
void etcd_pulse_stop(struct etcd_pulse *p);

#endif /* KV_ETCD_PULSE_H */
