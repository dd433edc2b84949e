/* zk_session_int.h: what the files of a session share.
 *
 *   zk_session.c  the connection: which server, probes, the step function
 *   zk_query.c    queries
 *   zk_listen.c   listeners and roots
 */
#ifndef KV_ZK_SESSION_INT_H
#define KV_ZK_SESSION_INT_H

#include "store/zookeeper/client/zk_session.h"

enum { ZK_PROBE_SYNC, ZK_PROBE_FAST, ZK_PROBE_EPOCH, ZK_PROBE_KEEPER };

static inline struct net_server *zk_session_server(const struct zk_session *s)
{
	return &s->servers.all[s->cur];
}

/* May one more probe be sent? Not while a careful server is asked for multiRead
 * alone. */
static inline bool zk_session_may_probe(const struct zk_session *s)
{
	return !s->peers[s->cur].careful || s->probes[ZK_PROBE_FAST].op == 0;
}

/* Did the call fail because its connection was lost? down() follows then. */
static inline bool zk_call_is_lost(const struct zk_call *c)
{
	return c->err.status != KV_OK && c->err.status != KV_NO_MEMORY;
}

/* ---- zk_session.c ---- */

/* The step function: starts whatever is due, from connecting to sending
 * queries. It calls no callback, so it may be called from anywhere. */
void zk_session_pump(struct zk_session *s);
/* A probe has failed, so this connection cannot be used. The server usually
 * closes it by itself; otherwise the timer `retry` does. `why` becomes the
 * server's last error. */
void zk_session_probe_failed(struct zk_session *s, const struct kv_err *why);
/* Call this when a probe was answered. After the last one, the session is up.
 */
void zk_session_probe_done(struct zk_session *s);

/* ---- zk_query.c ---- */

/* Sends a waiting query. When that is impossible, the query fails on a later
 * turn. PRE: up. */
void zk_query_send(struct zk_session *s, struct zk_query *a);
/* Removes the query from the session and calls its done(). May only be called
 * from the loop. */
void zk_query_finish(struct zk_query *a);
/* A connection could not be made, or was lost. Takes one attempt from each
 * waiting query that was started before that dial. */
void zk_queries_spend_attempt(struct zk_session *s);
/* The function of the timer `deadline`: ends the queries that are late. */
void zk_queries_expire(struct sched_timer *t);

/* ---- zk_listen.c ---- */

void zk_listeners_init(struct zk_session *s);
/* Calls up() of the listeners that were not notified yet. */
void zk_notify_up(struct zk_session *s);
/* Calls down() of the listeners whose up() was called. */
void zk_notify_down(struct zk_session *s, const struct kv_err *why);
/* Calls event() of the listeners at the path and at every znode above it. */
void zk_notify_event(struct zk_session *s, enum zk_event_type type,
		     struct slice path);
/* Reads the Stat of every root as a probe. */
void zk_roots_probe(struct zk_session *s);
/* Reads the Stat of the roots that are not known on this connection. */
void zk_roots_read(struct zk_session *s);
/* The connection is lost: nothing is known about the roots any more. */
void zk_roots_forget(struct zk_session *s);

#endif /* KV_ZK_SESSION_INT_H */
