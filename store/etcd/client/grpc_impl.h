/* grpc_impl.h: a gRPC connection. Its two files:
 *
 *   grpc.c          opens and closes it, sends requests, detects a dead server
 *   grpc_receive.c  the callbacks of nghttp2 for what the server sends
 */
#ifndef KV_GRPC_IMPL_H
#define KV_GRPC_IMPL_H

#include <nghttp2/nghttp2.h>

#include "store/etcd/client/grpc.h"

#define SEND_BUFFER ((size_t)256 * 1024)
/* nghttp2 returns one frame at a time. The last one may exceed SEND_BUFFER by
 * its size: 16 KiB, or a block of headers. */
#define SEND_SLACK ((size_t)128 * 1024)

struct grpc {
	struct sched *sched;
	const struct grpc_events *events;
	void *ctx;
	struct wire *wire;
	nghttp2_session *session;
	char *authority;
	const char *scheme;
	const struct tls_config *tls; /* or NULL */
	bool has_worked;	      /* see grpc_params */
	bool wire_up;
	bool up;      /* the server's SETTINGS have come */
	bool down;    /* lost: `down` was called or is about to be */
	bool goaway;  /* the server accepts no more calls */
	bool inside;  /* a function of nghttp2 is running */
	bool sending; /* ... and it is the one that sends */
	bool closing;
	bool heard_any;	    /* the server has sent something */
	bool no_memory;	    /* an allocation of nghttp2 has failed */
	uint64_t heard;	    /* when the server last sent something */
	uint64_t moved;	    /* when a part of any request was last sent */
	uint64_t ping_sent; /* when; 0: no PING waits for its answer */
	/* A PING of the server that is not answered yet; see
	 * grpc_delay_answer(). */
	bool pinged;
	uint8_t ping[8];
	struct sched_timer answer;
	size_t sent_since; /* bytes sent since the last answer */
	struct list calls;
	struct list ended; /* calls whose `done` comes on a later turn */
	/* Limits the wait for SETTINGS. After that, checks whether the server
	 * is still alive. */
	struct sched_timer alive;
	uint64_t connect_ms;
	uint64_t *ping_ms;	 /* see grpc_params */
	uint64_t pinged_ms;	 /* its value when the last PING was sent */
	struct sched_task later; /* ends `ended` calls, reports `trouble` */
	struct kv_err
	    trouble; /* why the connection is lost; KV_OK: it is not */
	uint8_t out[SEND_BUFFER + SEND_SLACK];
};

/* Creates g->session, with the callbacks in grpc_receive.c. KV_NO_MEMORY. */
int grpc_session_new(struct grpc *g) KV_MUSTCHECK;

/* Ends a call and calls `done`. */
void grpc_end_call(struct grpc_call *call, enum grpc_end end);
/* The same. But if nghttp2 is sending, `done` comes on a later turn of the
 * loop. */
void grpc_finish_call(struct grpc_call *call, enum grpc_end end);

/* The server has sent a PING. It is answered soon, or at once if the connection
 * is busy. */
void grpc_delay_answer(struct grpc *g, const uint8_t ping[8]);

/* Records why the connection is lost. Only the first reason is kept. */
void grpc_note_trouble(struct grpc *g, const struct kv_err *err);

#endif /* KV_GRPC_IMPL_H */
