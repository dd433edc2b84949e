/* base64.c: bytes as base64 text (RFC 4648), and back. OpenSSL's encoder is
 * slower and lacks BASE64_URL. Its decoder also accepts "Y=Q=", and counts the
 * padding as data. */
#include "store/base/text/base64.h"

#define COMMON "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
static const char *const digits[] = {[BASE64_STANDARD] = COMMON "+/",
				     [BASE64_URL] = COMMON "-_"};

size_t base64_encode(struct slice bytes, enum base64_form form, char *to)
{
	const char *digit = digits[form];
	size_t n = 0, pad = (3 - bytes.n % 3) % 3;

	for (size_t i = 0; i < bytes.n; i += 3) {
		uint32_t x = (uint32_t)bytes.p[i] << 16;

		x |= i + 1 < bytes.n ? (uint32_t)bytes.p[i + 1] << 8 : 0;
		x |= i + 2 < bytes.n ? (uint32_t)bytes.p[i + 2] : 0;
		to[n++] = digit[x >> 18];
		to[n++] = digit[x >> 12 & 63];
		to[n++] = digit[x >> 6 & 63];
		to[n++] = digit[x & 63];
	}
	for (size_t i = n - pad; i < n; i++) {
		to[i] = '=';
	}
	return form == BASE64_URL ? n - pad : n;
}

int base64_decode(struct slice text, enum base64_form form, struct arena *a,
		  struct slice *out)
{
	uint8_t values[256]; /* of each digit; 0xff: the byte is not a digit */
	size_t length = text.n, n = 0;
	uint32_t bits = 0, seen = 0;
	uint8_t *to = arena_alloc(a, text.n / 4 * 3 + 3);

	if (to == NULL) {
		return KV_NO_MEMORY;
	}
	memset(values, 0xff, sizeof values);
	for (uint8_t i = 0; i < 64; i++) {
		values[(uint8_t)digits[BASE64_STANDARD][i]] = i;
		values[(uint8_t)digits[form][i]] = i;
	}
	while (length > 0 && text.p[length - 1] == '=') {
		length--;
	}
	for (size_t i = 0; i < length; i++) {
		seen |= values[text.p[i]];
		bits = bits << 6 | values[text.p[i]];
		if (i % 4 != 0) {
			to[n++] = (uint8_t)(bits >> (6 - 2 * (i % 4)));
		}
	}
	if (seen > 63 || length % 4 == 1 ||
	    (form == BASE64_STANDARD && text.n != BASE64_LENGTH(n))) {
		return KV_BROKEN;
	}
	*out = slice_of(to, n);
	return KV_OK;
}
