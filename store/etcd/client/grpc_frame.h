/* grpc_frame.h: finds the messages in the bytes of a gRPC stream. No I/O.
 *
 *   bytes, in pieces of any size --> grpc_feed --> whole messages
 *
 * In the stream, each message has a prefix of 5 bytes: a 0 (1 would mean
 * compressed, which we never request), then the length in four bytes,
 * big-endian.
 *
 * A long message can be taken in *pieces*. Each ends after one of the message's
 * protobuf fields, so it can be decoded like a message with fewer fields.
 */
#ifndef KV_GRPC_FRAME_H
#define KV_GRPC_FRAME_H

#include "store/base/slice.h"

#define GRPC_PREFIX 5
/* The memory that is first allocated for a message. It grows with the bytes
 * that come. A wrong length in the prefix costs no memory. */
#define GRPC_ROOM ((size_t)64 * 1024)

/* The message that is being received. Fill it with zeros and set `max`. */
struct grpc_inbox {
	size_t max;	/* the largest message that is accepted; or field, with
			   pieces */
	size_t piece;	/* 0, or the size from which a piece is returned */
	size_t whole;	/* a message up to this size never comes in pieces */
	bool in_pieces; /* this message does */
	size_t cut;	/* the end of the last complete field in `body` */
	uint8_t *body;	/* the message */
	size_t body_n;	/* its length, less the pieces taken */
	uint8_t *spare; /* for what follows a piece */
	size_t room;	/* the allocated size of `body` */
	size_t have;	/* the bytes that have come */
	uint8_t prefix[GRPC_PREFIX];
	uint8_t prefix_n;
};

enum grpc_feed {
	GRPC_FEED_MORE, /* the message is not complete: more input is needed */
	GRPC_FEED_MESSAGE, /* a message or piece: call grpc_inbox_take() */
	GRPC_FEED_TOO_BIG, /* it is larger than max: body_n has its length */
	GRPC_FEED_BROKEN,  /* this is not gRPC, or it is compressed */
	GRPC_FEED_NO_MEMORY,
};

/* Takes bytes from the start of *in until a message is complete or there are no
 * more. After TOO_BIG, BROKEN and NO_MEMORY only grpc_inbox_free() is allowed.
 */
enum grpc_feed grpc_feed(struct grpc_inbox *b, struct slice *in) KV_MUSTCHECK;

/* The message or piece, of *n bytes. Free it with kv_free. Never NULL. If more
 * pieces follow, body_n is not 0 afterwards. */
uint8_t *grpc_inbox_take(struct grpc_inbox *b, size_t *n) KV_MUSTCHECK;

void grpc_inbox_free(struct grpc_inbox *b);

/* Writes the prefix of a message of n bytes. n must fit in 32 bits. */
void grpc_put_prefix(uint8_t prefix[GRPC_PREFIX], size_t n);

/* Decodes the percent-escapes of a grpc-message header into buf, and cuts it to
 * fit. A single % stays as it is, and control characters become spaces. */
void grpc_decode_text(struct slice in, char *buf, size_t cap);

#endif /* KV_GRPC_FRAME_H */
