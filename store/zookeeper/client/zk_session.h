/* zk_session.h: the connection that reads and watches. It goes to whichever
 * server answers, and is made again when it is lost.
 *
 *   zk_query_start --> waiting --(up)--> zk_conn --> reply --> done
 *        deadline, all servers refused --^            ^-- lost: once more
 *   events --> listeners (watches), in the order of the connection
 *
 * The session connects when there is a query or a listener. `epoch` counts its
 * connections. Each connection has a ZooKeeper session of its own, so watches
 * end with the connection.
 *
 * Stores whose URIs name the same servers and options share one zk_session.
 * Each store has its own root in it. Each watch gets the events of its path and
 * of everything below.
 *
 * Each new connection sends three kinds of probes before it is up, without
 * waiting in between:
 * - a sync, so that nothing is read from a server that lags behind. It also
 *   answers the sync queries that were waiting for the connection;
 * - a read of the Stat of each root, which tells whether the store is still the
 *   same one;
 * - a multiRead, which tells whether the server knows it (`fast`). A server
 *   that does not know it answers with an error and closes the connection. The
 *   session connects to it again and reads in the general way. The znode that
 *   it reads identifies ClickHouse Keeper, which is read in the general way,
 *   too: its recursive watches do not say which znode has changed.
 *
 * When the file with the digest has been replaced, the session connects again
 * with both the old and the new digest. It may then see other znodes than
 * before, although nothing changed. Watches therefore end with KV_HISTORY_LOST.
 *
 * A server that has not seen `zxid` refuses the handshake. When all servers do
 * so for a while, the session connects without that condition and accepts what
 * the sync shows: the ensemble was restored from an older state. Callers notice
 * it by the index, which went back.
 */
#ifndef KV_ZK_SESSION_H
#define KV_ZK_SESSION_H

#include "store/net/secret.h"
#include "store/zookeeper/client/zk_conn.h"

/* What the session has learned about a server; beside servers.all[i]. */
struct zk_peer {
	bool general;  /* it lacks multiRead, or usable recursive watches */
	bool careful;  /* it closed the connection during the probes: next time
			  the multiRead is sent alone, after the others */
	unsigned mute; /* how often it closed when only that was unanswered */
	unsigned behind; /* how often it refused the handshake since the session
			    was last up */
};

/* Gets the events of a path. Zero-fill it, set path and functions, and call
 * zk_session_listen. */
struct zk_listener {
	struct slice path; /* events of this znode and of all below it; n == 0:
			      no events */
	/* There is a connection without any watch. When the session is already
	 * up as the listener is added, this is called on the next turn. */
	void (*up)(struct zk_listener *l);
	/* The connection is lost, and all its watches with it. */
	void (*down)(struct zk_listener *l, const struct kv_err *err);
	void (*event)(struct zk_listener *l, enum zk_event_type type,
		      struct slice path); /* absolute path */
	/* private */
	struct list link;
	struct list by_path;
	bool notified; /* up() was called, and down() was not called since */
};

/* The znode at a store's prefix. Its Stat tells whether the store is still the
 * same one. Zero-fill it, set path, and call zk_root_add. The session reads the
 * Stat on each connection before it is up. When the session is up already, the
 * read is sent at once, ahead of everything that is asked later. */
struct zk_root {
	struct slice path; /* "/a" or "/" */
	struct zk_stat stat;
	bool there; /* the znode exists */
	bool known; /* `there` and `stat` were read on this connection */
	/* Called when it became known while the session was up. May be NULL. */
	void (*found)(struct zk_root *r);
	/* private */
	struct list link;
	struct zk_session *session;
	struct zk_call call;
	bool reading; /* `call` is active */
	bool probe;   /* the session waits for the answer before it is up */
};

/* Number of hash buckets for the paths of listeners. */
#define ZK_PATHS 256

enum zk_phase { ZK_DOWN, ZK_DIALING, ZK_PROBING, ZK_UP };

enum zk_way { ZK_WAY_AUTO, ZK_WAY_GENERAL, ZK_WAY_FAST };

struct zk_session {
	/* Set before zk_session_init; zk_session_free frees them */
	struct sched *sched;
	struct servers servers;
	struct secret digest; /* "user:password" */
	struct zk_sasl sasl;
	uint32_t session_ms;
	enum zk_way way;
	size_t packet; /* largest request that the servers accept, in bytes
			  (jute.maxbuffer) */

	/* May be read by all */
	bool up;
	bool fast;	    /* the server knows multiRead and addWatch */
	bool is_clickhouse; /* the server has the znodes of ClickHouse Keeper */
	uint64_t epoch;
	int64_t zxid;	      /* the greatest one in any reply so far */
	struct zk_conn *conn; /* valid while up. Listeners may start calls on it
				 that only make sense on this connection. */
	/* The run of another server of the ensemble, found by zk_run.h during
	 * this connection; 0: none. */
	uint64_t other_run;

	/* private: see zk_session.c */
	struct zk_peer *peers;
	struct roster_watch roster;
	size_t cur; /* the server in use, or to be tried next */
	enum zk_phase phase;
	struct zk_call probes[4];
	unsigned probing;    /* probes not yet answered */
	bool probe_removed;  /* the last unanswered probe was taken back */
	bool any_zxid;	     /* connected without the condition on zxid */
	unsigned digest_n;   /* secret.n of the digest that was sent */
	unsigned sasl_n;     /* zk_sasl_changes() when it was dialed */
	struct list waiting; /* queries that wait for a connection */
	struct list active;  /* queries that were sent */
	struct list ended;   /* queries whose done() is due on a later turn */
	struct list by_due;  /* all queries, by deadline */
	struct list listeners;
	struct list paths[ZK_PATHS];
	struct list roots;
	struct sched_task task;
	struct sched_timer deadline; /* of the first query in by_due */
	struct sched_timer retry;    /* the next dial; while there is a
					connection: the deadline of its probes */
	uint64_t dials;
	uint64_t syncs;	      /* connections on which the sync was sent */
	unsigned rounds;      /* how often all servers were tried since the
				 session was last up */
	uint64_t behind_ms;   /* when a server first was behind; 0: none is */
	unsigned connections; /* not yet closed */
	bool closing;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

/* One request that only reads, to whichever server answers. It waits for a
 * connection. When the connection is lost before the reply, it is sent once
 * more. It fails when each server was tried in vain, or at the deadline
 * (timeout_ms), which is put off as long as the server sends anything. */
struct zk_query {
	struct zk_call call; /* begin it, put its body, set call.data */
	uint64_t need_epoch; /* send it on the connection with this epoch only;
				0: on any */
	/* The results are in `call`, as zk_conn.h describes them. */
	void (*done)(struct zk_query *a);
	uint64_t epoch; /* out: of the connection that answered */
	/* private */
	struct list link;
	struct list by_due;
	struct zk_session *session;
	struct jute_out kept; /* a copy of the frame, to send it again */
	uint64_t due_ms;
	uint64_t born;	 /* session->dials when it was started */
	uint64_t syncs;	 /* session->syncs when it was started */
	size_t attempts; /* how many more dials may fail */
	bool sent;
	bool repeated;
};

/* In down(): was the connection given up because the digest was replaced? */
static inline bool zk_session_has_new_digest(const struct zk_session *s)
{
	return s->digest.n != s->digest_n;
}

/* The parameters that all connections to servers.all[server] have in common:
 * address, TLS, credentials. */
struct zk_conn_params zk_session_conn_params(struct zk_session *s,
					     size_t server);

/* Must our own client do the writing? The C library has neither TLS nor SASL,
 * and it chooses among several servers without asking the roster. */
static inline bool zk_session_needs_own_client(const struct zk_session *s)
{
	return s->servers.use_tls || s->sasl.mech != ZK_SASL_NONE ||
	       s->servers.n > 1;
}

/* Prepares the session; it does not connect yet. After KV_NO_MEMORY, call
 * zk_session_free. */
int zk_session_init(struct zk_session *s, struct kv_err *err) KV_MUSTCHECK;
/* Frees what the caller had set, when zk_session_init was not called or has
 * failed. Otherwise use zk_session_close. */
void zk_session_free(struct zk_session *s);
/* Closes the connection, frees what the session holds, then calls `closed` on a
 * later turn. PRE: there are no queries, listeners or roots. */
void zk_session_close(struct zk_session *s, void (*closed)(void *ctx),
		      void *ctx);

/* Connects now, without waiting for the next retry, if there is no connection.
 */
void zk_session_wake(struct zk_session *s);
/* The server's recursive watches cannot be used, and `why` says so. From now on
 * the session reads in the general way. With `reconnect`, the connection goes
 * down on a later turn, which ends the watches that are set. False: the URI
 * insists on reader=fast, and nothing has changed. PRE: up. */
bool zk_session_fall_back(struct zk_session *s, const struct kv_err *why,
			  bool reconnect) KV_MUSTCHECK;
/* Always ends with done(), on a later turn, unless it is canceled. */
void zk_query_start(struct zk_session *s, struct zk_query *a);
/* No done() will come. */
void zk_query_cancel(struct zk_query *a);

void zk_session_listen(struct zk_session *s, struct zk_listener *l);
/* The listener gets events from now on, without a call of up(). PRE: up. */
void zk_session_listen_now(struct zk_session *s, struct zk_listener *l);
void zk_session_unlisten(struct zk_listener *l);
/* Does any listener have exactly this path? */
bool zk_session_has_listener(struct zk_session *s, struct slice path);

void zk_root_add(struct zk_session *s, struct zk_root *r);
void zk_root_remove(struct zk_root *r);
/* Reads the root again. Call this before other reads, as somebody may have
 * created or deleted it since. */
void zk_root_refresh(struct zk_root *r);
/* A watch has read the znode at `path`, which may be the root. */
void zk_root_note_read(struct zk_root *r, struct slice path,
		       const struct zk_stat *stat);

/* How many values may be asked for in one request, for its reply to be
 * accepted. */
size_t zk_session_values(const struct zk_session *s);

/* Fills in `err` with the reasons of all servers, and returns KV_NOT_REACHABLE,
 * or KV_DENIED when every server refused the credentials. */
int zk_session_unreachable(const struct zk_session *s, struct kv_err *err);

#endif /* KV_ZK_SESSION_H */
