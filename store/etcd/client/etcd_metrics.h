/* etcd_metrics.h: reads a server's size and quota from /metrics at its client
 * port. Before 3.6, nothing else shows the quota, and some releases show their
 * status only to root. The page needs no login. */
#ifndef KV_ETCD_METRICS_H
#define KV_ETCD_METRICS_H

#include "store/etcd/client/etcd_client.h"
#include "store/net/wire.h"

/* The caller fills it with zeros, and sets `done`. */
struct etcd_metrics {
	void (*done)(struct etcd_metrics *m);
	uint64_t bytes, file_bytes,
	    quota; /* out; 0: the server has not shown it */

	/* private */
	struct wire *wire; /* NULL once it is being closed */
	struct tls_config tls;
	struct sched_timer deadline;
	char line[96]; /* the beginning of the one that is being received */
	size_t n;
};

/* Asks the server that the client uses. False: `done` is not called. */
bool etcd_metrics_start(struct etcd_metrics *m,
			const struct etcd_client *c) KV_MUSTCHECK;
/* `done` is called soon. */
void etcd_metrics_cancel(struct etcd_metrics *m);

#endif /* KV_ETCD_METRICS_H */
