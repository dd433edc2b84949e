/* percent.h: bytes as text with %XX, and back. curl_easy_escape() cannot keep a
 * '/', and curl_easy_unescape() does not report a wrong escape. */
#ifndef KV_PERCENT_H
#define KV_PERCENT_H

#include "store/base/slice.h"

/* The room that percent_encode() needs for n bytes. */
#define PERCENT_ROOM(n) (3 * (n) + 1)

/* Encodes all but ASCII letters, digits and the characters of `kept`. Writes
 * the text and a NUL to `to`, and returns the length of the text. */
size_t percent_encode(struct slice bytes, const char *kept, char *to);

/* Writes at most cap - 1 bytes and a NUL to `to`, which may be the text itself,
 * and their number to *n. False: a '%' is not followed by two hex digits, and
 * was copied as it is. */
bool percent_decode(struct slice text, char *to, size_t cap, size_t *n);

#endif /* KV_PERCENT_H */
