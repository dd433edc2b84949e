/* slice.c: compares, copies and prints slices. */
#include "store/base/slice.h"

#include "store/base/text/utf8.h"

int slice_cmp(struct slice a, struct slice b)
{
	size_t n = KV_MIN(a.n, b.n);
	int d = n == 0 ? 0 : memcmp(a.p, b.p, n);

	if (d != 0) {
		return d;
	}
	return (a.n > b.n) - (a.n < b.n);
}

int slice_order(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

bool slice_eq(struct slice a, struct slice b)
{
	return a.n == b.n && (a.n == 0 || memcmp(a.p, b.p, a.n) == 0);
}

bool slice_starts(struct slice s, struct slice prefix)
{
	return s.n >= prefix.n &&
	       (prefix.n == 0 || memcmp(s.p, prefix.p, prefix.n) == 0);
}

bool slice_ends(struct slice s, const char *tail)
{
	size_t n = strlen(tail);

	return s.n >= n && memcmp(s.p + s.n - n, tail, n) == 0;
}

bool slice_take_byte(struct slice *text, char byte)
{
	if (text->n == 0 || text->p[0] != (uint8_t)byte) {
		return false;
	}
	*text = slice_of(text->p + 1, text->n - 1);
	return true;
}

bool slice_below(struct slice key, struct slice dir)
{
	if (dir.n == 0) {
		return true;
	}
	return key.n > dir.n && slice_starts(key, dir) && key.p[dir.n] == '/';
}

bool slice_within(struct slice key, struct slice dir)
{
	return slice_eq(key, dir) || slice_below(key, dir);
}

struct slice slice_dup(struct arena *a, struct slice s)
{
	return slice_of(arena_memdup(a, s.p, s.n), s.n);
}

static bool prints(uint8_t c)
{
	return IN(0x20, c, 0x7e) && c != '%';
}

/* Returns the length of the readable form of s. If buf is not NULL, also writes
 * as much of it as fits in `cap` bytes. */
static size_t print_into(struct slice s, char *buf, size_t cap)
{
	static const char hex[] = "0123456789ABCDEF";
	size_t i, n = 0;

	for (i = 0; i < s.n; i++) {
		size_t want = prints(s.p[i]) ? 1 : 3;

		if (buf != NULL) {
			if (n + want > cap) {
				break;
			}
			buf[n] = want == 1 ? (char)s.p[i] : '%';
			if (want == 3) {
				buf[n + 1] = hex[s.p[i] >> 4];
				buf[n + 2] = hex[s.p[i] & 15];
			}
		}
		n += want;
	}
	return n;
}

char *slice_print(struct slice s, char *buf, size_t cap)
{
	size_t n;

	PRE(cap >= 4);
	if (s.n < cap && print_into(s, NULL, 0) < cap) {
		n = print_into(s, buf, cap - 1);
	} else {
		n = print_into(s, buf, cap - 4);
		memcpy(buf + n, "...", 3);
		n += 3;
	}
	buf[n] = '\0';
	return buf;
}

size_t slice_utf8_char(struct slice s)
{
	uint32_t c;

	return utf8_decode(s, &c);
}

bool slice_is_utf8(struct slice s)
{
	while (s.n > 0) {
		uint32_t c;
		size_t n = utf8_decode(s, &c);

		if (n == 0) {
			return false;
		}
		s = slice_of(s.p + n, s.n - n);
	}
	return true;
}
