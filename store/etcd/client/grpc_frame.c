/* grpc_frame.c: finds the messages in a gRPC stream; see grpc_frame.h. */
#include "store/etcd/client/grpc_frame.h"

#include "store/base/protobuf.h"
#include "store/base/text/percent.h"

/* Moves up to `want` bytes from *in to `to`; returns how many. */
static size_t move_bytes(struct slice *in, uint8_t *to, size_t want)
{
	size_t n = KV_MIN(want, in->n);

	if (n > 0) {
		memcpy(to, in->p, n);
		in->p += n;
		in->n -= n;
	}
	return n;
}

static size_t announced(const uint8_t prefix[GRPC_PREFIX])
{
	return (size_t)prefix[1] << 24 | (size_t)prefix[2] << 16 |
	       (size_t)prefix[3] << 8 | (size_t)prefix[4];
}

/* The prefix is complete: checks it and allocates the body. */
static enum grpc_feed begin_body(struct grpc_inbox *b)
{
	PRE(b->prefix_n == GRPC_PREFIX && b->body == NULL);
	if (b->prefix[0] != 0) {
		return GRPC_FEED_BROKEN;
	}
	b->body_n = announced(b->prefix);
	b->have = 0;
	b->in_pieces = b->piece != 0 && b->body_n > b->whole;
	if (b->body_n > b->max && !b->in_pieces) {
		return GRPC_FEED_TOO_BIG;
	}
	b->room = KV_MIN(KV_MAX(b->body_n, (size_t)1), GRPC_ROOM);
	b->body = kv_malloc(b->room);
	return b->body == NULL ? GRPC_FEED_NO_MEMORY : GRPC_FEED_MORE;
}

/* Makes space for the next n bytes of the body. */
static bool make_room(struct grpc_inbox *b, size_t n)
{
	size_t room = KV_MIN(KV_MAX(b->have + n, 2 * b->room), b->body_n);
	uint8_t *p;

	if (b->have + n <= b->room) {
		return true;
	}
	p = kv_realloc(b->body, room);
	if (p == NULL) {
		return false;
	}
	b->body = p;
	b->room = room;
	return true;
}

/* ---- pieces -------------------------------------------------------------- */

/* Moves b->cut past the field that begins there. False: it is not complete, or
 * not understood. */
static bool pass_field(struct grpc_inbox *b)
{
	struct slice rest = slice_of(b->body + b->cut, b->have - b->cut);
	struct protobuf_field field;

	if (!protobuf_take_field(&rest, &field)) {
		return false;
	}
	b->cut = b->have - rest.n;
	return true;
}

/* The message is not complete yet. */
static enum grpc_feed find_piece(struct grpc_inbox *b)
{
	while (pass_field(b)) {
	}
	if (b->have - b->cut > b->max) {
		return GRPC_FEED_TOO_BIG;
	}
	if (b->cut < b->piece) {
		return GRPC_FEED_MORE;
	}
	b->spare = kv_malloc(b->have - b->cut + 1);
	return b->spare == NULL ? GRPC_FEED_NO_MEMORY : GRPC_FEED_MESSAGE;
}

static uint8_t *take_piece(struct grpc_inbox *b, size_t *n)
{
	uint8_t *piece = b->body;

	*n = b->cut;
	b->body_n -= b->cut;
	b->have -= b->cut;
	b->body = memcpy(b->spare, piece + b->cut, b->have);
	b->room = b->have + 1;
	b->spare = NULL;
	b->cut = 0;
	return piece;
}

/* ---- messages ------------------------------------------------------------ */

enum grpc_feed grpc_feed(struct grpc_inbox *b, struct slice *in)
{
	enum grpc_feed rv;

	if (b->body == NULL) {
		b->prefix_n = (uint8_t)(b->prefix_n +
					move_bytes(in, b->prefix + b->prefix_n,
						   GRPC_PREFIX - b->prefix_n));
		if (b->prefix_n < GRPC_PREFIX) {
			return GRPC_FEED_MORE;
		}
		rv = begin_body(b);
		if (rv != GRPC_FEED_MORE) {
			return rv;
		}
	}
	if (!make_room(b, KV_MIN(in->n, b->body_n - b->have))) {
		return GRPC_FEED_NO_MEMORY;
	}
	b->have += move_bytes(in, b->body + b->have, b->body_n - b->have);
	if (b->have == b->body_n) {
		return GRPC_FEED_MESSAGE;
	}
	return b->in_pieces ? find_piece(b) : GRPC_FEED_MORE;
}

uint8_t *grpc_inbox_take(struct grpc_inbox *b, size_t *n)
{
	uint8_t *body = b->body;

	if (b->spare != NULL) {
		return take_piece(b, n);
	}
	PRE(body != NULL && b->have == b->body_n);
	*n = b->body_n;
	b->body = NULL;
	b->prefix_n = 0;
	b->body_n = b->have = b->cut = 0;
	return body;
}

void grpc_inbox_free(struct grpc_inbox *b)
{
	kv_free(b->body);
	kv_free(b->spare);
	b->body = b->spare = NULL;
	b->prefix_n = 0;
	b->body_n = b->have = b->cut = 0;
}

void grpc_put_prefix(uint8_t prefix[GRPC_PREFIX], size_t n)
{
	PRE(n <= UINT32_MAX);
	prefix[0] = 0;
	prefix[1] = (uint8_t)(n >> 24);
	prefix[2] = (uint8_t)(n >> 16);
	prefix[3] = (uint8_t)(n >> 8);
	prefix[4] = (uint8_t)n;
}

void grpc_decode_text(struct slice in, char *buf, size_t cap)
{
	size_t n;

	PRE(cap > 0);
	(void)percent_decode(in, buf, cap, &n);
	for (size_t i = 0; i < n; i++) {
		if ((uint8_t)buf[i] < ' ' || buf[i] == 0x7f) {
			buf[i] = ' ';
		}
	}
}
