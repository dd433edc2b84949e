/* zk_lasting.h: a ZooKeeper session that outlives its connections.
 *
 *   open --> dial --> up --> calls on session->conn
 *             ^        |
 *     next    |        v
 *     server  `------ down (the connection was lost, or could not be made)
 *             `------ gone: the server says that the session has expired
 *
 * Locks and leases are ephemeral znodes, which exist as long as the session
 * that created them. When the connection is lost, this module connects to the
 * next server that answers and continues the same session by its number and
 * password. It never replaces an expired session by itself, and it tries to
 * reconnect until the owner closes it.
 *
 * zk_conn sends the pings, from the loop. The session of a process that is
 * stopped therefore expires.
 */
#ifndef KV_ZK_LASTING_H
#define KV_ZK_LASTING_H

#include "store/zookeeper/client/zk_session.h"

struct zk_lasting_session_events {
	/* There is a connection: the first one, or a further one. */
	void (*up)(void *ctx);
	/* The connection was lost, or could not be made. Every active call has
	 * had its done() before. Another connection is tried. */
	void (*down)(void *ctx, const struct kv_err *why);
	/* The session has expired, and its ephemeral znodes are deleted. No
	 * event but `closed` follows, unless the owner restarts the session. */
	void (*gone)(void *ctx, const struct kv_err *why);
	/* A watch has fired. NULL: the owner sets none. */
	void (*event)(void *ctx, enum zk_event_type type, struct slice path);
	/* All connections are closed: the struct may be freed. */
	void (*closed)(void *ctx);
};

struct zk_lasting_session {
	/* Set by zk_lasting_session_init; pointers are borrowed until closed */
	struct sched *sched;
	struct zk_session *base; /* whose servers and credentials it uses */
	size_t cur;		 /* the server in use, or to be tried next */
	const struct zk_lasting_session_events *events;
	void *ctx;
	/* Set by the caller before it opens the session */
	uint32_t session_ms;   /* timeout to ask for; the server bounds it */
	struct zk_ident ident; /* the session to continue; zeros: a new one. It
				  is filled in at the first `up`. */

	/* May be read by the owner */
	bool up;
	struct zk_conn *conn; /* valid while up */
	uint32_t granted_ms;  /* the timeout that the server granted; 0 before
				 the first `up` */
	/* private */
	struct sched_timer retry;
	struct roster_watch roster;
	bool awaits_roster; /* it dials when there is a verdict */
	struct sched_task task;
	unsigned rounds;      /* how often all servers were tried since a
				 connection lasted */
	uint64_t up_ms;	      /* when the present connection came up */
	uint64_t lost_ms;     /* when the last one that was up was lost */
	unsigned connections; /* not yet closed */
	unsigned digest_n;    /* secret.n of the digest that the present
				 connection has sent */
	unsigned sasl_n;      /* zk_sasl_changes() when it was dialed */
	bool over;	      /* the session has expired */
	bool closing;
};

/* Takes the servers and the credentials of `s`, which must stay open until this
 * session is closed. */
void zk_lasting_session_init(struct zk_lasting_session *l, struct zk_session *s,
			     const struct zk_lasting_session_events *events,
			     void *ctx);

/* Begins to connect on a later turn. No event comes from inside a call of this
 * header. */
void zk_lasting_session_open(struct zk_lasting_session *l);

/* May calls be started? While the calls of a lost connection end, `up` is still
 * set, but none may be started. */
static inline bool zk_lasting_session_is_up(const struct zk_lasting_session *l)
{
	return l->up && zk_conn_is_up(l->conn);
}

/* A request was refused for want of rights. Is there another digest than the
 * one that this connection has sent? */
static inline bool
zk_lasting_session_has_new_digest(const struct zk_lasting_session *l)
{
	return secret_is_newer(&l->base->digest, l->digest_n);
}

/* Begins a new ZooKeeper session in place of the expired one. PRE: gone() was
 * called. */
void zk_lasting_session_restart(struct zk_lasting_session *l);

/* Leaves the server, because its answers show that it cannot serve, and tries
 * the next one. down() is not called for this. PRE: up, and no call is active
 * that was not forgotten. */
void zk_lasting_session_next_server(struct zk_lasting_session *l);

/* Closes the connection; `closed` follows. The caller must have forgotten its
 * calls. With `end`, and while a connection is up, the ZooKeeper session ends
 * at once and its ephemeral znodes go. Otherwise it lasts until its timeout. */
void zk_lasting_session_close(struct zk_lasting_session *l, bool end);

#endif /* KV_ZK_LASTING_H */
