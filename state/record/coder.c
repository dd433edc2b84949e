/* coder.c: writes or reads the values that records are made of. */
#include "state/record/coder.h"

#include <stdio.h>

#define SHARED_MAX 255

static void put(struct coder *c, const void *p, size_t n)
{
	if (c->out.n + n > c->cap) {
		mem_grow((void **)&c->out.p, &c->cap, c->out.n + n, 1);
	}
	pack_bytes(&c->out, p, n);
}

uint64_t code_number(struct coder *c, uint64_t value, uint64_t most)
{
	uint8_t bytes[10];
	uint64_t v = value;
	size_t n = 0;

	if (!coder_reads(c)) {
		for (; v > 0x7f; v >>= 7) {
			bytes[n++] = (uint8_t)(v | 0x80);
		}
		bytes[n++] = (uint8_t)v;
		put(c, bytes, n);
		return value;
	}
	for (v = 0; n < sizeof bytes; n++) {
		struct slice byte = unpack_bytes(&c->in, 1);

		if (byte.n == 0) {
			break;
		}
		v |= (uint64_t)(byte.p[0] & 0x7f) << (7 * n);
		if (byte.p[0] < 0x80) {
			c->in.bad = v > most;
			return c->in.bad ? 0 : v;
		}
	}
	c->in.bad = true;
	return 0;
}

void code_u64(struct coder *c, uint64_t *v)
{
	CODE(c, *v, UINT64_MAX);
}

void code_bool(struct coder *c, bool *v)
{
	CODE(c, *v, 1);
}

struct slice code_bytes(struct coder *c, struct slice s)
{
	size_t n = (size_t)code_number(c, s.n, c->in.n);

	if (coder_reads(c)) {
		return unpack_bytes(&c->in, n);
	}
	put(c, s.p, n);
	return s;
}

void code_key(struct coder *c, struct slice *key)
{
	size_t most = KV_MIN(c->key.n, SHARED_MAX);
	size_t n = 0;
	struct slice rest = *key;

	while (n < most && n < key->n && key->p[n] == c->key.p[n]) {
		n++;
	}
	if (n > 0) {
		rest = slice_of(key->p + n, key->n - n);
	}
	n = (size_t)code_number(c, n, most);
	rest = code_bytes(c, rest);
	if (coder_reads(c)) {
		struct pack b = {.p = arena_alloc(c->arena, n + rest.n + 1)};

		pack_bytes(&b, c->key.p, n);
		pack_bytes(&b, rest.p, rest.n);
		*key = slice_of(b.p, b.n);
	}
	c->key = *key;
}

const char *coder_text(struct coder *c, struct slice s)
{
	struct pack b = {.p = arena_alloc(c->arena, s.n + 1)};

	pack_bytes(&b, s.p, s.n);
	b.p[b.n] = '\0';
	return (const char *)b.p;
}

void code_text(struct coder *c, const char **text)
{
	struct slice s = code_bytes(c, slice_str(*text));

	if (coder_reads(c)) {
		*text = coder_text(c, s);
	}
}

void code_chars(struct coder *c, char *chars, size_t cap)
{
	const char *text = chars;

	code_text(c, &text);
	if (coder_reads(c)) {
		(void)snprintf(chars, cap, "%s", text);
	}
}

void code_hash(struct coder *c, struct kv_hash *hash)
{
	static const struct kv_hash none;
	struct slice s = code_bytes(
	    c, slice_of(hash->b, kv_hash_eq(hash, &none) ? 0 : sizeof hash->b));

	if (coder_reads(c) && s.n == sizeof hash->b) {
		memcpy(hash->b, s.p, s.n);
	} else if (coder_reads(c) && s.n > 0) {
		c->in.bad = true;
	}
}

void code_list(struct coder *c, void *list, size_t *n, size_t size,
	       code_element *each)
{
	size_t count = (size_t)code_number(c, *n, c->in.n);
	uint8_t *p;

	if (coder_reads(c) && count > 0) {
		p = memset(arena_alloc(c->arena, count * size), 0,
			   count * size);
		memcpy(list, &p, sizeof p);
		*n = count;
	}
	memcpy(&p, list, sizeof p);
	for (size_t i = 0; i < count && !c->in.bad; i++) {
		each(c, p + i * size);
	}
}
