/* utf8.h: single characters of UTF-8. OpenSSL refuses overlong forms, and from
 * 3.0 on also surrogates and anything above U+10FFFF. */
#ifndef KV_UTF8_H
#define KV_UTF8_H

#include <openssl/asn1.h>

#include "store/base/slice.h"

#define UTF8_LENGTH_MAX 4

/* Reads the character that s begins with, and returns its length. 0: s is
 * empty, or begins with bytes that are not UTF-8. */
static inline size_t utf8_decode(struct slice s, uint32_t *c)
{
	unsigned long value = 0;
	int n;

	/* Most text is ASCII, which this reads five times as fast. */
	if (s.n > 0 && s.p[0] < 0x80) {
		*c = s.p[0];
		return 1;
	}
	n = UTF8_getc(s.p, (int)KV_MIN(s.n, UTF8_LENGTH_MAX), &value);
	*c = (uint32_t)value;
	return n < 0 ? 0 : (size_t)n;
}

/* Writes a character, and returns its length. 0: c is a surrogate, or above
 * U+10FFFF. */
static inline size_t utf8_encode(uint32_t c, uint8_t to[UTF8_LENGTH_MAX])
{
	int n = UTF8_putc(to, UTF8_LENGTH_MAX, c);

	return n < 0 ? 0 : (size_t)n;
}

/* The length of the character that `s` begins with. 0: it is not UTF-8, or a
 * terminal would obey it: a control character or a bidirectional mark. */
static inline size_t utf8_printable(struct slice s)
{
	uint32_t c;
	size_t n = utf8_decode(s, &c);

	return c < 0x20 || IN(0x7f, c, 0x9f) || c == 0x61c ||
		       IN(0x200e, c, 0x200f) || IN(0x2028, c, 0x202e) ||
		       IN(0x2066, c, 0x2069)
		   ? 0
		   : n;
}

#endif /* KV_UTF8_H */
