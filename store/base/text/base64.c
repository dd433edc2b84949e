/* base64.c: bytes as base64 text (RFC 4648), and back. OpenSSL's encoder is
 * slower and lacks BASE64_URL. Its decoder also accepts "Y=Q=", and counts the
 * padding as data. */
#include "store/base/text/base64.h"

#define COMMON "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
static const char *const digits[] = {[BASE64_STANDARD] = COMMON "+/",
				     [BASE64_URL] = COMMON "-_"};

static void encode_group(const uint8_t from[3], const char *digit, char to[4])
{
	uint32_t x = (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2];
	const char group[] = {digit[x >> 18], digit[x >> 12 & 63],
			      digit[x >> 6 & 63], digit[x & 63]};

	memcpy(to, group, sizeof group);
}

size_t base64_encode(struct slice bytes, enum base64_form form, char *to)
{
	const char *digit = digits[form];
	size_t n = 0, left = bytes.n % 3, whole = bytes.n - left;
	uint8_t last[3] = {};

	for (size_t i = 0; i < whole; i += 3, n += 4) {
		encode_group(bytes.p + i, digit, to + n);
	}
	if (left == 0) {
		return n;
	}
	memcpy(last, bytes.p + whole, left);
	encode_group(last, digit, to + n);
	memset(to + n + 1 + left, '=', 3 - left);
	return form == BASE64_URL ? n + 1 + left : n + 4;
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
