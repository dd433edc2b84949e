/* hash.c: XXH3-128 of values. */
#include "store/base/hash.h"

#include <xxhash.h>

struct kv_hash kv_hash(struct slice value)
{
	XXH128_canonical_t canonical;
	struct kv_hash h;

	XXH128_canonicalFromHash(
	    &canonical,
	    XXH3_128bits(value.n == 0 ? "" : (const void *)value.p, value.n));
	static_assert(sizeof h.b == sizeof canonical.digest, "128 bits");
	memcpy(h.b, canonical.digest, sizeof h.b);
	return h;
}

bool kv_hash_eq(const struct kv_hash *a, const struct kv_hash *b)
{
	return memcmp(a->b, b->b, sizeof a->b) == 0;
}

static uint64_t rotate(uint64_t x, unsigned by)
{
	return x << by | x >> (64 - by);
}

static void sip_round(uint64_t v[4])
{
	v[0] += v[1];
	v[2] += v[3];
	v[1] = rotate(v[1], 13) ^ v[0];
	v[3] = rotate(v[3], 16) ^ v[2];
	v[0] = rotate(v[0], 32);
	v[2] += v[1];
	v[0] += v[3];
	v[1] = rotate(v[1], 17) ^ v[2];
	v[3] = rotate(v[3], 21) ^ v[0];
	v[2] = rotate(v[2], 32);
}

static void sip_word(uint64_t v[4], uint64_t word)
{
	v[3] ^= word;
	sip_round(v);
	sip_round(v);
	v[0] ^= word;
}

static uint64_t little_endian(const uint8_t *p)
{
	uint64_t x = 0;

	for (size_t i = 8; i > 0; i--) {
		x = x << 8 | p[i - 1];
	}
	return x;
}

uint64_t kv_hash_keyed(const struct kv_hash *h, const uint64_t key[2])
{
	uint64_t v[4] = {key[0] ^ UINT64_C(0x736f6d6570736575),
			 key[1] ^ UINT64_C(0x646f72616e646f6d),
			 key[0] ^ UINT64_C(0x6c7967656e657261),
			 key[1] ^ UINT64_C(0x7465646279746573)};

	sip_word(v, little_endian(h->b));
	sip_word(v, little_endian(h->b + 8));
	sip_word(v, (uint64_t)sizeof h->b << 56);
	v[2] ^= 0xff;
	for (int i = 0; i < 4; i++) {
		sip_round(v);
	}
	return v[0] ^ v[1] ^ v[2] ^ v[3];
}

char *kv_hash_hex(const struct kv_hash *h, char buf[KV_HASH_HEX_MAX])
{
	static const char hex[] = "0123456789abcdef";
	size_t i;

	for (i = 0; i < sizeof h->b; i++) {
		buf[2 * i] = hex[h->b[i] >> 4];
		buf[2 * i + 1] = hex[h->b[i] & 15];
	}
	buf[2 * i] = '\0';
	return buf;
}
