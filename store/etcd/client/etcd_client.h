/* etcd_client.h: sends calls with one answer each (no streams) to one of the
 * URI's servers. Stores with the same servers and options share a client.
 *
 *   etcd_call_start --> waits for connection and token --> grpc --> done
 *
 * All calls use one connection. It is opened when there is something to send.
 * If it is lost, the next server is tried. `epoch` counts the connections.
 *
 * A call that certainly was not sent is repeated automatically. A call that
 * only reads is also repeated once after it was sent.
 *
 * For a write that failed, KV_NOT_REACHABLE and KV_TIMED_OUT mean that it
 * certainly was not done. If that is not certain, the error is
 * KV_UNKNOWN_OUTCOME.
 */
#ifndef KV_ETCD_CLIENT_H
#define KV_ETCD_CLIENT_H

#include "store/base/sched.h"
#include "store/etcd/client/etcd_error.h"
#include "store/etcd/client/etcd_pb.h"
#include "store/etcd/client/grpc.h"
#include "store/internal/space.h"
#include "store/net/secret.h"

/* The most watches that share a connection. */
#define ETCD_LINE_RIDERS 100

/* How often a call or a watch is repeated for ETCD_REMEDY_REFRESH. Each login
 * costs the server a bcrypt hash, so after that the caller must back off. */
#define ETCD_REFRESHES_MAX 10

#define ETCD_GRANT "/etcdserverpb.Lease/LeaseGrant"
#define ETCD_REVOKE "/etcdserverpb.Lease/LeaseRevoke"
#define ETCD_KEEP_ALIVE "/etcdserverpb.Lease/LeaseKeepAlive"

/* A revision that a server had reached, and the connection that showed it. */
struct etcd_position {
	uint64_t epoch;
	uint64_t revision;
};

/* Owner: etcd_space.c. */
struct etcd_space {
	struct store_use use; /* the last result */
	uint64_t known_ms;    /* when it came; 0: there is none */
	bool is_asking;
	/* The connections whose server has denied its status, and was asked for
	 * its metrics; or 0. */
	uint64_t denied_epoch, metrics_epoch;
	uint64_t metrics_ms; /* when it was last asked for them */
	uint64_t quota;	     /* which they have shown, or 0 */
};

struct etcd_client {
	/* Set these before etcd_client_init(). The client then owns them. */
	struct sched *sched;
	struct servers servers;
	struct secret user; /* its text is NULL: no authentication */
	struct secret password;

	struct share share;	   /* counts the stores that use the client */
	struct etcd_position seen; /* set by etcd_origin() */
	struct etcd_space space;
	bool is_proxy; /* the last watch has met `etcd grpc-proxy` */

	/* private */
	size_t cur; /* the server in use, or the next one to try */
	struct roster_watch roster;
	struct grpc *kv;
	bool kv_up;
	bool kv_retiring; /* close it when its calls have ended */
	uint64_t dials;	  /* attempts to connect */
	uint64_t dialed_ms;
	/* How long the last connection took to open: about two round trips. */
	uint64_t opened_in_ms;
	uint64_t epoch;
	char *token;
	uint64_t token_gen; /* counts the tokens */
	bool auth_off;	    /* the server has no authentication */
	struct grpc_call auth;
	uint8_t *auth_frame;
	size_t auth_frame_n;
	uint8_t *auth_reply;
	size_t auth_reply_n;
	struct sched_timer auth_deadline;
	/* The last refused login, which is not repeated before this time. */
	struct kv_err refusal;
	uint64_t refused_until_ms;
	unsigned retry_requests; /* at the refusal; see login_retry.h */
	struct list waiting;
	struct list active;
	struct list failed; /* `done` is called on a later turn */
	struct sched_task task;
	unsigned connections; /* open ones, including those for watches */
	uint64_t ping_ms;     /* see grpc_params */
	struct list lines;    /* etcd_line.c: connections for watches */
	unsigned line_room;   /* watches that fit on one, as far as known */
	bool closing;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

/* One call. The caller owns it, fills it with zeros, sets the first members and
 * calls etcd_call_start(). `done` is called once, from the loop. Do not touch
 * the struct before. */
struct etcd_call {
	const char *path;
	uint8_t *frame; /* from etcd_pack(); the client frees it */
	size_t frame_n;
	bool mutates;	     /* the call writes */
	bool stale_ok;	     /* a server without a leader may answer */
	size_t max_reply;    /* the largest answer; 0: GRPC_MESSAGE_MAX */
	uint64_t need_epoch; /* 0, or the only connection that may be used */
	void (*done)(struct etcd_call *c);
	/* May be NULL. The request has left; see grpc_call.left. */
	void (*left)(struct etcd_call *c);
	/* May be NULL. For ETCD_KEEP_ALIVE with several messages in `frame`:
	 * `reply` has the next answer. True: it is the last one. If the call is
	 * repeated, so are the answers. */
	bool (*answered)(struct etcd_call *c);
	/* out */
	struct kv_err err;
	enum etcd_remedy remedy;
	uint8_t *reply; /* if there was no error: free it with kv_free */
	size_t reply_n;
	uint64_t epoch; /* of the connection that answered */
	/* The answer was larger than max_reply (KV_TOO_LARGE): its size. */
	size_t announced;
	bool sent; /* the server may have received the request */
	/* private */
	struct list link;
	struct etcd_client *client;
	struct grpc_call grpc;
	/* Fires when nothing has moved for silence_ms. A slow transfer may take
	 * longer. */
	struct sched_timer deadline;
	uint64_t silence_ms;
	size_t attempts; /* so many more connections may fail */
	uint64_t born;	 /* the client's `dials` when the call started */
	uint64_t token_gen;
	unsigned refreshes;
	bool reauthenticated;
	bool repeated;
	bool has_all_answers;
};

void etcd_client_init(struct etcd_client *c);

/* Frees a client on which etcd_client_init() was not called. */
void etcd_client_free(struct etcd_client *c);

/* Closes all connections, frees what the client owns, then calls `closed`. All
 * calls must have ended. */
void etcd_client_close(struct etcd_client *c, void (*closed)(void *ctx),
		       void *ctx);

void etcd_call_start(struct etcd_client *c, struct etcd_call *call);
/* Fills in the call for the message and starts it. Free the reply of an earlier
 * use first. False: memory is out. */
bool etcd_call_send(struct etcd_client *c, struct etcd_call *call,
		    const char *path, const ProtobufCMessage *m, bool mutates,
		    void (*done)(struct etcd_call *call)) KV_MUSTCHECK;

/* Ends a call. `done` is not called. call->sent says whether the server may
 * have received the request. */
void etcd_call_cancel(struct etcd_call *call);

/* Server number `at`. Numbers after the last one start again with the first. */
struct net_server *etcd_client_server(const struct etcd_client *c, size_t at);

/* Opens a connection to server number `at`, for watches. After its `closed`
 * event, call etcd_client_hung_up(). */
int etcd_client_dial(struct etcd_client *c, size_t at, uint32_t window,
		     const struct grpc_events *events, void *ctx,
		     struct grpc **out, struct kv_err *err) KV_MUSTCHECK;
void etcd_client_hung_up(struct etcd_client *c);

/* Records why server `at` failed, for etcd_client_unreachable(). */
void etcd_client_note(struct etcd_client *c, size_t at,
		      const struct kv_err *why);
/* The cluster had an outage that has not broken the connection. Further calls
 * get a new one. */
void etcd_client_end_epoch(struct etcd_client *c);
/* Must the client log in before its next call? */
bool etcd_client_lacks_token(const struct etcd_client *c);
/* Call this when the server has refused the token number `gen`. Drops it,
 * unless there is another one already. */
void etcd_client_drop_token(struct etcd_client *c, uint64_t gen);

/* Sets err from the last errors of all servers: see servers_unreachable(). */
int etcd_client_unreachable(const struct etcd_client *c, struct kv_err *err);

/* ---- between etcd_client.c and etcd_auth.c ------------------------------- */

void etcd_auth_init(struct etcd_client *c);
/* Requests a token, unless that is under way. If the same login was just
 * refused, fails the waiting calls instead. The connection must be usable. */
void etcd_auth_maybe_start(struct etcd_client *c);
void etcd_auth_stop(struct etcd_client *c);
/* User and password were refused: reads their files again. True: one of them
 * has changed. */
bool etcd_auth_renew(struct etcd_client *c);

/* Sends further calls to the next server, and closes the connection when its
 * calls have ended. A single address is dialed again, because a balancer may
 * then choose another member. */
void etcd_client_retire(struct etcd_client *c, const struct kv_err *why);

/* Ends all waiting calls with this error, on a later turn of the loop. */
void etcd_client_fail_waiting(struct etcd_client *c, const struct kv_err *err);

#endif /* KV_ETCD_CLIENT_H */
