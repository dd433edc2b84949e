/* zk_fetch.h: many reads over one connection. Their answers come in the order
 * in which the reads were added.
 *
 *   zk_fetch_add --> queue --> multiRead of some, several in flight --> done
 *                          `-> or single requests (watches, older servers)
 *
 * A fetcher belongs to one connection and repeats nothing. When the connection
 * is lost, all reads are lost with it. The owner learns that from the
 * connection, or from failed().
 */
#ifndef KV_ZK_FETCH_H
#define KV_ZK_FETCH_H

#include "store/zookeeper/client/zk_conn.h"

/* One read. The caller owns it and keeps it, and its path, until done(). */
struct zk_fetch {
	struct list link;
	enum zk_op op; /* GET_DATA, GET_CHILDREN, EXISTS, GET_ACL */
	bool watch;    /* leave a watch; such a read is a request of its own */
	struct slice path;
	/* What `r` points to is valid during the call. */
	void (*done)(struct zk_fetch *f, const struct zk_reply *r);
};

struct zk_fetcher {
	/* set before zk_fetcher_open */
	struct zk_conn *conn;
	bool multi;    /* the server knows multiRead */
	size_t values; /* most values to ask for in one multiRead */
	/* Called once, when the connection is lost, memory is out, or an answer
	 * cannot be understood. The fetcher is closed then: no done() comes any
	 * more. */
	void (*failed)(void *ctx, const struct kv_err *err);
	void *ctx;
	/* private */
	struct list queue;
	struct list calls; /* struct fetch_call */
	size_t in_flight;  /* requests */
	size_t multis;	   /* of them, multiReads */
	size_t bytes_each; /* size of an answer, from recent ones */
	bool open;
};

void zk_fetcher_open(struct zk_fetcher *f);
/* Drops all reads without done(). Does nothing when the fetcher is closed. */
void zk_fetcher_close(struct zk_fetcher *f);
/* Queues a read. Call zk_fetcher_pump after the last one, which sends them. */
void zk_fetch_add(struct zk_fetcher *f, struct zk_fetch *one);
void zk_fetcher_pump(struct zk_fetcher *f);
/* True when no read is queued or in flight. */
bool zk_fetcher_is_idle(const struct zk_fetcher *f);

#endif /* KV_ZK_FETCH_H */
