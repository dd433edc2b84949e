/* grpc.h: an HTTP/2 connection for gRPC calls.
 *
 *   grpc_start --> nghttp2 --> wire
 *   wire --> nghttp2 --> grpc_frame --> message, done
 *
 * A connection is `up` when the server's SETTINGS have come. So a server that
 * hangs, or that requires a client certificate, is noticed before the first
 * call. While a call is open and the server sends nothing, it gets a PING. If
 * it does not answer, the connection is lost.
 *
 * Large requests are sent one after another. On a slow network the first one
 * can then be answered while the others still wait. Small requests do not wait
 * for large ones.
 *
 * `message` and `done` of a call are called from the loop, never from inside
 * grpc_start() or grpc_cancel(). They may call every function of this header. A
 * call ends with one `done`, or with grpc_cancel().
 */
#ifndef KV_GRPC_H
#define KV_GRPC_H

#include "store/etcd/client/grpc_frame.h"
#include "store/net/wire.h"

struct grpc;

struct grpc_events {
	void (*up)(void *ctx);
	/* The connection could not be opened, or was lost. `done` of all its
	 * calls was called before. Close it with grpc_close(). */
	void (*down)(void *ctx, const struct kv_err *err);
	void (*closed)(void *ctx); /* grpc_close() has freed it */
};

struct grpc_params {
	struct sched *sched;
	const char *host;
	const char *port;
	const struct tls_config *tls; /* must outlive it; NULL: no TLS */
	uint64_t connect_ms;	      /* limit until `up` */
	/* An earlier connection has worked, so errors do not suggest another
	 * scheme or port. */
	bool has_worked;
	/* After this time without a sign of the server, it gets a PING. All
	 * connections to a server share the value, which must outlive them. It
	 * is doubled if the server complains about too many PINGs. */
	uint64_t *ping_ms;
	uint32_t stream_window; /* how many bytes the server may send on a call
				   before we have read them */
	const struct grpc_events *events;
	void *ctx;
};

#define GRPC_TEXT_MAX 256
/* The largest answer, if max_message is 0. */
#define GRPC_MESSAGE_MAX ((size_t)16 * 1024 * 1024)

/* How a call ended. */
enum grpc_end {
	GRPC_END_STATUS,  /* the server has answered: see code and text */
	GRPC_END_REFUSED, /* the server has certainly not handled the call */
	GRPC_END_LOST,	  /* connection or stream was lost: see text */
	GRPC_END_TOO_BIG, /* the answer is larger than max_message */
	GRPC_END_NO_MEMORY
};

/* A call. The caller owns it, fills it with zeros, sets the first members and
 * calls grpc_start(). Do not touch it until it has ended. */
struct grpc_call {
	const char *path;   /* "/etcdserverpb.KV/Range" */
	const char *token;  /* sent as `token`; or NULL. Only needed by
			       grpc_start() */
	bool needs_leader;  /* a server without a leader must refuse the call */
	bool stream;	    /* stays open for grpc_send() */
	size_t max_message; /* the largest answer; 0: GRPC_MESSAGE_MAX */
	/* 0, or `message` gets answers longer than `whole` in pieces
	 * (grpc_frame.h). While more follow, grpc_missing() is not 0. */
	size_t piece;
	size_t whole;
	const uint8_t *out; /* the request, with its prefix */
	size_t out_n;
	/* A message has come. The function must free p with kv_free. */
	void (*message)(struct grpc_call *call, uint8_t *p, size_t n);
	void (*done)(struct grpc_call *call);
	/* May be NULL. `sent` has become true. The function must not call
	 * anything of this header. */
	void (*left)(struct grpc_call *call);
	/* May be NULL. Bytes have come. A call that sets this must keep its
	 * window open itself, with grpc_open_window(). */
	void (*received)(struct grpc_call *call);

	/* out */
	bool sent; /* the whole request was given to the socket */
	enum grpc_end end;
	/* END_STATUS: the gRPC code; 0: success. If a proxy has answered
	 * without one, it is the HTTP status. */
	int code;
	char text[GRPC_TEXT_MAX]; /* from the server, or why it was lost */
	size_t announced;	  /* END_TOO_BIG: the size of the answer */

	/* private */
	struct list link;
	struct grpc *g;
	int32_t id;
	size_t out_pos;
	uint64_t moved; /* see grpc_moved */
	struct grpc_inbox in;
	bool ended;
	int http_status;
	bool has_status;
};

int grpc_open(const struct grpc_params *p, struct grpc **out,
	      struct kv_err *err) KV_MUSTCHECK;

/* Can calls be started? */
bool grpc_is_usable(const struct grpc *g);

/* Has the server announced that it closes the connection (GOAWAY)? It then only
 * answers the calls that it has. */
bool grpc_is_leaving(const struct grpc *g);

/* When the server last sent something, in the time of sched_now(). */
uint64_t grpc_last_heard(const struct grpc *g);

/* When the call last made progress: a part of its request was sent, or a part
 * of its answer came. While its request waits for others, their progress
 * counts. A call that makes progress is not late, however long it takes on a
 * slow network. The call must be open. */
uint64_t grpc_moved(const struct grpc_call *call);
/* When any of the open calls last made progress. */
uint64_t grpc_any_moved(const struct grpc *g);

/* Starts a call. The connection must be usable. KV_NO_MEMORY: it was not
 * started, and `done` is not called. */
int grpc_start(struct grpc *g, struct grpc_call *call) KV_MUSTCHECK;

/* Ends a call at once, also at the server. `done` is not called. Nothing
 * happens if the call has ended. */
void grpc_cancel(struct grpc_call *call);

/* Has it been started and not ended? */
bool grpc_call_is_open(const struct grpc_call *call);

/* Sends another message on a stream. The bytes, which begin with the message's
 * prefix, must stay until they are sent. False: the message before it is still
 * being sent. */
bool grpc_send(struct grpc_call *call, const uint8_t *p, size_t n) KV_MUSTCHECK;

/* Tells the server that no more messages follow on a stream. */
void grpc_end_requests(struct grpc_call *call);

/* How many calls the server allows at a time. Only when `up`. */
uint32_t grpc_max_streams(const struct grpc *g);

/* The size of the message that is being received, and how many of its bytes
 * have yet to come. Both are 0 between messages. */
size_t grpc_incoming(const struct grpc_call *call);
size_t grpc_missing(const struct grpc_call *call);
bool grpc_comes_in_pieces(const struct grpc_call *call);

/* How many more bytes the server may send on this call. Other calls of the
 * connection are not affected when that is 0. */
size_t grpc_window(const struct grpc_call *call);
/* Raises that to `bytes`, if it is less. */
void grpc_open_window(struct grpc_call *call, size_t bytes);

/* Ends the connection for this reason. `down` follows on a later turn of the
 * loop. */
void grpc_abort(struct grpc *g, const struct kv_err *err);

/* Closes the connection and frees it. All its calls must have ended. After
 * this, only `closed` is called. */
void grpc_close(struct grpc *g);

#endif /* KV_GRPC_H */
