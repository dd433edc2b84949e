/* zk_conn.h: one connection to one ZooKeeper server.
 *
 *   zk_conn_open --> wire --> handshake --> SASL --> auth --> up
 *   zk_call_start --> frame --> wire            wire --> reply --> call->done
 *                                               event --> events->event
 *
 * The connection either begins a session, or continues one that an earlier
 * connection began (zk_lasting.h). It sends pings while it is idle. It goes
 * down when the server is silent for two thirds of the session's timeout, when
 * the session has expired, and when the server sends something that is no
 * reply.
 *
 * Replies come in the order of the requests. Callbacks come from the loop,
 * never from inside a function of this header.
 */
#ifndef KV_ZK_CONN_H
#define KV_ZK_CONN_H

#include "store/net/tls.h"
#include "store/zookeeper/client/zk_frame.h"
#include "store/zookeeper/client/zk_sasl.h"

#include "store/base/sched.h"

struct zk_conn;

struct zk_conn_events {
	/* The handshake and the authentication have succeeded: calls may be
	 * started. */
	void (*up)(void *ctx);
	/* A watch fired. Events and replies come in the order in which the
	 * server sent them. `path` is valid during the call. */
	void (*event)(void *ctx, enum zk_event_type type, struct slice path);
	/* Have the credentials been replaced since the connection was opened?
	 * When this returns true, the connection goes down. It is called when a
	 * read was refused for want of rights, and before each ping, because a
	 * server silently withholds events from users without rights. May be
	 * NULL. */
	bool (*has_other_auth)(void *ctx);
	/* The connection is lost, or could not be made. Called once, after the
	 * done() of every active call. err->status is
	 * - KV_DENIED: the server refused the credentials;
	 * - KV_HISTORY_LOST: the server closed the connection during the
	 *   handshake. A server does this when it has not seen `last_zxid`, but
	 *   also when it has no quorum or no room for connections. To find out
	 *   which, connect with last_zxid 0. */
	void (*down)(void *ctx, const struct kv_err *err);
	/* The connection is freed. Comes after zk_conn_close or
	 * zk_conn_drop. */
	void (*closed)(void *ctx);
};

struct zk_conn_params {
	struct sched *sched;
	const char *host;
	const char *port;
	const struct tls_config *tls; /* borrowed until closed; NULL: no TLS */
	uint64_t timeout_ms;	      /* for everything until `up` */
	uint32_t session_ms;   /* session timeout to ask for; the server may
				  grant another one */
	struct zk_ident ident; /* the session to continue; zeros: a new one */
	int64_t last_zxid; /* a server that has not seen this zxid refuses the
			      connection; 0: any server will do */
	struct zk_sasl *sasl;	 /* NULL: no SASL. Borrowed until closed, and
				    `host` with it */
	const char *auth_scheme; /* "digest"; NULL: no credentials */
	struct slice auth;	 /* "user:password"; copied */
	struct slice more_auth;	 /* further credentials, whose rights are added
				    to those of `auth`; n == 0: none */
	size_t max_reply; /* bytes, > 0. A larger reply ends the connection, and
			     its call fails with KV_TOO_LARGE. */
	const struct zk_conn_events *events;
	void *ctx;
};

/* Begins to connect. On success (KV_OK) the caller owns *out and must close or
 * drop it, also after `down`. On failure no event comes. */
int zk_conn_open(const struct zk_conn_params *p, struct zk_conn **out,
		 struct kv_err *err) KV_MUSTCHECK;

/* Ends the session, if the connection is up, and closes the connection. Active
 * calls are dropped without done(). The only event that still comes is
 * `closed`. */
void zk_conn_close(struct zk_conn *c);

/* Closes the connection like zk_conn_close, but does not end the session: it
 * lasts until its timeout, and another connection can continue it. */
void zk_conn_drop(struct zk_conn *c);
/* The connection is lost: ends all calls with `err`, then calls the owner's
 * down(). May only be called from the loop. */
void zk_conn_down(struct zk_conn *c, const struct kv_err *err);

bool zk_conn_is_up(const struct zk_conn *c);
/* When a part of a reply last arrived, or 0. */
uint64_t zk_conn_answered_ms(const struct zk_conn *c);

/* These four may be called from up() on. */

/* When the server last sent anything. */
uint64_t zk_conn_received_ms(const struct zk_conn *c);
const struct zk_ident *zk_conn_ident(const struct zk_conn *c);
/* The session timeout that the server granted. */
uint32_t zk_conn_granted_ms(const struct zk_conn *c);
/* The greatest zxid in a reply on this connection. */
int64_t zk_conn_zxid(const struct zk_conn *c);

/* In down(): did the server say that the session has expired? */
bool zk_conn_is_expired(const struct zk_conn *c);

/* One request. The caller owns it: zero-fill it, call zk_call_begin, append the
 * body to `frame` with the zk_put_* functions, set `done`, start it. Then leave
 * it alone until done() or zk_call_forget. */
struct zk_call {
	struct jute_out frame; /* freed when the call ends */
	int op;
	void (*done)(struct zk_call *c);
	void *data; /* for the caller */
	/* out */
	struct kv_err err;   /* not KV_OK: no reply came, and why (no memory,
				connection lost) */
	int error;	     /* valid when err is KV_OK: the server's answer,
				enum zk_error */
	int64_t zxid;	     /* from the header of the reply */
	struct jute_in body; /* valid during done() */
	/* private */
	struct list link;
	struct zk_conn *conn;
	int32_t xid;
};

/* Begins the frame of a request. zk_call_start fills in its length and its
 * number. */
void zk_call_begin(struct zk_call *call, enum zk_op op);
/* Sends the request. PRE: the connection is up. When memory was out while the
 * frame was written, done() reports it later.
 *
 * For ZK_OP_SET_WATCHES the body is a zxid and three vectors of paths: data,
 * exist and child watches. The events of paths that changed since the zxid come
 * before done(). Only a few such requests are under way at a time. Another one
 * waits for a reply, and requests that are started later may overtake it. */
void zk_call_start(struct zk_conn *c, struct zk_call *call);
/* In done(): turns a lost reply or a server's error into a status of ours, with
 * the path in the text. KV_OK: the call succeeded. */
int zk_call_status(const struct zk_call *call, struct slice path,
		   struct kv_err *err) KV_MUSTCHECK;
/* Cancels the wait for the reply: no done() will come. Does nothing when the
 * call is not active. */
void zk_call_forget(struct zk_call *call);

#endif /* KV_ZK_CONN_H */
