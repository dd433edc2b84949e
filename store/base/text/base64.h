/* base64.h: bytes as base64 text (RFC 4648), and back. */
#ifndef KV_BASE64_H
#define KV_BASE64_H

#include "store/base/slice.h"
#include "store/base/status.h"

enum base64_form {
	BASE64_STANDARD, /* with '+' and '/', padded with '=' */
	/* With '-' and '_', not padded. Decoding accepts the standard digits
	 * and padding, too. */
	BASE64_URL
};

/* The longest text for n bytes. */
#define BASE64_LENGTH(n) (((n) + 2) / 3 * 4)

/* Writes the text to `to`, without a NUL, and returns its length. `to` needs
 * room for BASE64_LENGTH(bytes.n). */
size_t base64_encode(struct slice bytes, enum base64_form form, char *to);

/* Decodes into the arena. KV_BROKEN: the text is not base64; KV_NO_MEMORY. */
int base64_decode(struct slice text, enum base64_form form, struct arena *a,
		  struct slice *out) KV_MUSTCHECK;

#endif /* KV_BASE64_H */
