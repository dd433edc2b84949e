/* slice.h: a slice points to bytes that belong to somebody else. Keys and
 * values are slices. They have no NUL at the end and no fixed encoding. In an
 * empty slice, p may be NULL. */
#ifndef KV_SLICE_H
#define KV_SLICE_H

#include <string.h>

#include "store/base/mem.h"

struct slice {
	const uint8_t *p;
	size_t n;
};

static inline struct slice slice_of(const void *p, size_t n)
{
	struct slice s = {(const uint8_t *)p, n};
	return s;
}

/* The bytes of a string, without its NUL. NULL gives an empty slice. */
static inline struct slice slice_str(const char *s)
{
	return slice_of(s, s == NULL ? 0 : strlen(s));
}

/* Compares like memcmp: below 0, 0, or above 0. If one slice begins with the
 * other, the shorter one is first. */
int slice_cmp(struct slice a, struct slice b);
/* The same for qsort, over an array of slices. */
int slice_order(const void *a, const void *b);
bool slice_eq(struct slice a, struct slice b);
bool slice_starts(struct slice s, struct slice prefix);
bool slice_ends(struct slice s, const char *tail);
/* If the text begins with this byte, removes it and returns true. */
bool slice_take_byte(struct slice *text, char byte);

/* Is `key` below the directory `dir`: does it begin with dir and a '/'? `/a/bc`
 * is not below `/a/b`. Every key is below the empty dir. */
bool slice_below(struct slice key, struct slice dir);
/* Is `key` equal to `dir`, or below it? */
bool slice_within(struct slice key, struct slice dir);

/* A copy in the arena. p is NULL only if memory is out, never for an empty
 * slice. */
struct slice slice_dup(struct arena *a, struct slice s) KV_MUSTCHECK;

/* Writes a readable form to buf and returns it: `%` and bytes that cannot be
 * printed become %XX. If it does not fit, it ends with "...". */
char *slice_print(struct slice s, char *buf, size_t cap);
#define SLICE_PRINT_MAX 256

/* The length, 1 to 4, of the UTF-8 character that s begins with. 0: it begins
 * with none. */
size_t slice_utf8_char(struct slice s);

/* Is all of it valid UTF-8? */
bool slice_is_utf8(struct slice s);

#endif /* KV_SLICE_H */
