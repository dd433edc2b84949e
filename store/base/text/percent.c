/* percent.c: bytes as text with %XX, and back. */
#include "store/base/text/percent.h"

#include <openssl/crypto.h>
#include <stdio.h>

static bool is_plain(uint8_t c, const char *kept)
{
	if (IN('a', c, 'z') || IN('A', c, 'Z') || IN('0', c, '9')) {
		return true;
	}
	return c != '\0' && strchr(kept, c) != NULL;
}

size_t percent_encode(struct slice bytes, const char *kept, char *to)
{
	size_t n = 0;

	for (size_t i = 0; i < bytes.n; i++) {
		if (is_plain(bytes.p[i], kept)) {
			to[n++] = (char)bytes.p[i];
		} else {
			n += (size_t)snprintf(to + n, 4, "%%%02X", bytes.p[i]);
		}
	}
	to[n] = '\0';
	return n;
}

bool percent_decode(struct slice text, char *to, size_t cap, size_t *n)
{
	bool is_valid = true;

	*n = 0;
	for (size_t i = 0; i < text.n && *n + 1 < cap; i++) {
		uint8_t c = text.p[i];
		bool may_be_escape = c == '%' && i + 2 < text.n;
		int high =
		    may_be_escape ? OPENSSL_hexchar2int(text.p[i + 1]) : -1;
		int low =
		    may_be_escape ? OPENSSL_hexchar2int(text.p[i + 2]) : -1;

		if (high >= 0 && low >= 0) {
			c = (uint8_t)(high * 16 + low);
			i += 2;
		} else if (c == '%') {
			is_valid = false;
		}
		to[(*n)++] = (char)c;
	}
	to[*n] = '\0';
	return is_valid;
}
