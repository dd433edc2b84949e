/* fuzz_grpc_frame.c: gRPC messages out of any bytes, cut anywhere; texts of
 * trailers.
 *
 *   input: {length of a piece}, {limit}, stream
 *
 * Nothing is allocated that did not come, but for a little in advance.
 */
#include "store/etcd/client/grpc_frame.h"
#include "tests/fuzz/fuzz.h"

static size_t most;

struct sum {
	uint64_t hash;
	size_t messages;
	size_t bytes;
	enum grpc_feed end;
};

static void add_message(struct sum *s, struct grpc_inbox *b)
{
	size_t n;
	uint8_t *p = grpc_inbox_take(b, &n);

	FUZZ_CHECK(p != NULL && (b->max == 0 || n <= b->max));
	s->messages++;
	s->bytes += GRPC_PREFIX + n;
	s->hash = s->hash * 31 + n;
	for (size_t i = 0; i < n; i++) {
		s->hash = s->hash * 31 + p[i];
	}
	kv_free(p);
}

static struct sum feed(struct slice stream, size_t piece, size_t max)
{
	struct grpc_inbox b = {.max = max};
	struct sum s = {.end = GRPC_FEED_MORE};

	while (stream.n > 0 && s.end == GRPC_FEED_MORE) {
		struct slice part = fuzz_bytes(&stream, piece), in;
		uint8_t *copy = fuzz_copy(part, false);

		in = slice_of(copy, part.n);
		while (in.n > 0 &&
		       (s.end = grpc_feed(&b, &in)) == GRPC_FEED_MESSAGE) {
			add_message(&s, &b);
			s.end = GRPC_FEED_MORE;
		}
		free(copy);
	}
	FUZZ_CHECK(s.end != GRPC_FEED_NO_MEMORY);
	grpc_inbox_free(&b);
	return s;
}

/* What is returned in pieces is the start of what was sent. */
static void check_pieces(struct slice stream, size_t step)
{
	struct grpc_inbox b = {.max = 64, .piece = 8};
	enum grpc_feed fed = GRPC_FEED_MORE;
	size_t taken = GRPC_PREFIX, n;

	for (struct slice rest = stream;
	     rest.n > 0 && fed <= GRPC_FEED_MESSAGE;) {
		struct slice in = fuzz_bytes(&rest, step);
		uint8_t *p;

		fed = grpc_feed(&b, &in);
		if (fed != GRPC_FEED_MESSAGE) {
			continue;
		}
		p = grpc_inbox_take(&b, &n);
		FUZZ_CHECK(memcmp(p, stream.p + taken, n) == 0);
		kv_free(p);
		taken += n;
		if (b.body_n == 0) {
			break;
		}
	}
	grpc_inbox_free(&b);
}

static void check_text(struct slice in)
{
	uint8_t *copy = fuzz_copy(in, false);
	char text[32];

	grpc_decode_text(slice_of(copy, in.n), text, sizeof text);
	for (const char *c = text; *c != '\0'; c++) {
		FUZZ_CHECK((uint8_t)*c >= ' ' && *c != 0x7f);
	}
	free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static const size_t limits[] = {0, 16, 70000};
	struct slice in = slice_of(p, n);
	size_t piece = 1 + fuzz_byte(&in);
	size_t max = limits[fuzz_byte(&in) % KV_COUNT(limits)];
	struct sum whole, parts;

	most = 2 * n + GRPC_ROOM;
	fuzz_guard_memory(&most);
	whole = feed(in, SIZE_MAX, max);
	parts = feed(in, piece, max);
	FUZZ_CHECK(whole.hash == parts.hash && whole.end == parts.end);
	FUZZ_CHECK(whole.messages == parts.messages && whole.bytes <= in.n);
	check_pieces(in, piece);
	check_text(in);
	kv_mem_set_hooks(NULL);
	return 0;
}
