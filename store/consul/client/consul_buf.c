/* consul_buf.c: growing bytes, and the three encodings that Consul's requests
 * need. Pure, no I/O. */
#include "store/consul/client/consul_buf.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/base/text/base64.h"
#include "store/base/text/percent.h"

/* Returns room for n more bytes; NULL: no memory. */
static uint8_t *room(struct consul_buf *b, size_t n)
{
	if (!b->failed && n > b->cap - b->n &&
	    !kv_grow((void **)&b->p, &b->cap, b->n + n, 1)) {
		b->failed = true;
	}
	return b->failed ? NULL : b->p + b->n;
}

void buf_add(struct consul_buf *b, const void *p, size_t n)
{
	uint8_t *to = n == 0 ? NULL : room(b, n);

	if (to != NULL) {
		memcpy(to, p, n);
		b->n += n;
	}
}

void buf_str(struct consul_buf *b, const char *text)
{
	buf_add(b, text, strlen(text));
}

void buf_num(struct consul_buf *b, uint64_t x)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, x);
	buf_str(b, text);
}

void buf_json(struct consul_buf *b, struct slice s)
{
	char code[8];
	size_t from = 0;

	for (size_t i = 0; i < s.n; i++) {
		uint8_t c = s.p[i];

		if (c >= 0x20 && c != '"' && c != '\\') {
			continue;
		}
		buf_add(b, s.p + from, i - from);
		(void)snprintf(code, sizeof code, "\\u%04x", c);
		buf_str(b, code);
		from = i + 1;
	}
	if (s.n > from) {
		buf_add(b, s.p + from, s.n - from);
	}
}

void buf_url(struct consul_buf *b, struct slice s)
{
	uint8_t *to = s.n == 0 ? NULL : room(b, PERCENT_ROOM(s.n));

	if (to != NULL) {
		b->n += percent_encode(s, "-_.~/", (char *)to);
	}
}

void buf_base64(struct consul_buf *b, struct slice s)
{
	uint8_t *to = s.n == 0 ? NULL : room(b, BASE64_LENGTH(s.n));

	if (to != NULL) {
		b->n += base64_encode(s, BASE64_STANDARD, (char *)to);
	}
}

void buf_end(struct consul_buf *b)
{
	uint8_t *to = room(b, 1);

	if (to != NULL) {
		*to = '\0';
	}
}

void buf_free(struct consul_buf *b)
{
	kv_free(b->p);
	*b = (struct consul_buf){0};
}
