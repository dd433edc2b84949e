/* mapping.c: turns a source's key into the target's name of it, and back.
 *
 *   any bytes --encode--> znode path
 *   znode path --decode--> any bytes, encoded again to check the name */
#include "agent/rules/mapping.h"

#include <openssl/crypto.h>

#include "store/base/text/utf8.h"
#include "store/internal/znode_name.h"
#include "store/store.h"

static const char hex[] = "0123456789ABCDEF";

/* Collects the output. The first pass only counts the bytes; the second one
 * writes them. */
struct sink {
	uint8_t *p; /* NULL: only counts */
	size_t n;
};

static void put(struct sink *s, uint8_t byte)
{
	if (s->p != NULL) {
		s->p[s->n] = byte;
	}
	s->n++;
}

static void put_escaped(struct sink *s, struct slice bytes)
{
	size_t i;

	for (i = 0; i < bytes.n; i++) {
		put(s, '%');
		put(s, (uint8_t)hex[bytes.p[i] >> 4]);
		put(s, (uint8_t)hex[bytes.p[i] & 15]);
	}
}

/* One segment, without its slash. */
static void encode_segment(struct sink *s, struct slice seg, bool first)
{
	size_t i = 0, k;

	if (seg.n == 0) {
		put(s, '%');
		return;
	}
	if (slice_eq(seg, slice_str(".")) || slice_eq(seg, slice_str(".."))) {
		put_escaped(s, seg);
		return;
	}
	if (first && slice_eq(seg, slice_str("zookeeper"))) {
		put_escaped(s, slice_of(seg.p, 1));
		i = 1;
	}
	while (i < seg.n) {
		uint32_t c;
		size_t n = utf8_decode(slice_of(seg.p + i, seg.n - i), &c);

		if (n == 0 || c == '%' || !znode_name_allows(c)) {
			n = KV_MAX(n, 1);
			put_escaped(s, slice_of(seg.p + i, n));
		} else {
			for (k = 0; k < n; k++) {
				put(s, seg.p[i + k]);
			}
		}
		i += n;
	}
}

static void encode_into(struct sink *s, struct slice key)
{
	size_t from = 1, i;

	for (i = 1; i <= key.n; i++) {
		if (i < key.n && key.p[i] != '/') {
			continue;
		}
		put(s, '/');
		encode_segment(s, slice_of(key.p + from, i - from), from == 1);
		from = i + 1;
	}
}

static struct slice encode(struct slice key, struct arena *arena)
{
	struct sink s = {0};

	encode_into(&s, key);
	s.p = arena_alloc(arena, s.n);
	s.n = 0;
	encode_into(&s, key);
	return slice_of(s.p, s.n);
}

/* Decodes every well-formed escape. Mistakes are not reported here: the caller
 * encodes the result again and compares. */
static void decode_into(struct sink *s, struct slice key)
{
	size_t i = 0;

	while (i < key.n) {
		bool has_room = key.p[i] == '%' && i + 2 < key.n;
		int high = has_room ? OPENSSL_hexchar2int(key.p[i + 1]) : -1;
		int low = has_room ? OPENSSL_hexchar2int(key.p[i + 2]) : -1;

		if (key.p[i] != '%') {
			put(s, key.p[i]);
			i++;
		} else if (high >= 0 && low >= 0) {
			put(s, (uint8_t)(high * 16 + low));
			i += 3;
		} else {
			i++; /* an empty segment, or a mistake */
		}
	}
}

enum mapping_mode mapping_choose(bool percent, bool source_is_path,
				 bool target_is_path)
{
	if (!percent || source_is_path == target_is_path) {
		return MAPPING_NONE;
	}
	return target_is_path ? MAPPING_ENCODE : MAPPING_DECODE;
}

int mapping_to_target(enum mapping_mode mode, struct slice key,
		      struct arena *arena, struct slice *out,
		      struct kv_err *err)
{
	struct sink s = {0};

	if (mode == MAPPING_NONE ||
	    slice_eq(key, slice_str(STORE_PREFIX_KEY))) {
		*out = key;
		return KV_OK;
	}
	if (key.n == 0 || key.p[0] != '/') {
		return kv_fail(err, KV_INVALID_KEY,
			       "the key does not begin with '/'");
	}
	if (mode == MAPPING_ENCODE) {
		*out = encode(key, arena);
		return KV_OK;
	}
	s.p = arena_alloc(arena, key.n);
	POST(s.p != NULL);
	decode_into(&s, key);
	*out = slice_of(s.p, s.n);
	if (!slice_eq(encode(*out, arena), key)) {
		return kv_fail(err, KV_INVALID_KEY,
			       "the name is not in canonical percent form");
	}
	return KV_OK;
}

struct slice mapping_nameless(struct arena *arena, struct slice key)
{
	uint8_t *p = arena_alloc(arena, key.n + 1);

	p[0] = 0;
	if (key.n > 0) {
		memcpy(p + 1, key.p, key.n);
	}
	return slice_of(p, key.n + 1);
}

int mapping_to_source(enum mapping_mode mode, struct slice key,
		      struct arena *arena, struct slice *out,
		      struct kv_err *err)
{
	if (mode != MAPPING_NONE) {
		mode = mode == MAPPING_ENCODE ? MAPPING_DECODE : MAPPING_ENCODE;
	}
	return mapping_to_target(mode, key, arena, out, err);
}

bool mapping_keeps(struct slice key)
{
	struct arena arena;
	struct slice encoded = {0};
	bool is_kept;

	arena_init(&arena);
	is_kept = mapping_to_target(MAPPING_ENCODE, key, &arena, &encoded,
				    NULL) == KV_OK &&
		  slice_eq(encoded, key);
	arena_free(&arena);
	return is_kept;
}
