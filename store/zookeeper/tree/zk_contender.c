/* zk_contender.c: reads and compares the names of contenders; see
 * zk_contender.h. */
#include "store/zookeeper/tree/zk_contender.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/base/text/decimal.h"

#define WORD "lock-"
#define DIGITS_LEAST 10

void zk_contender_stem(char out[ZK_CONTENDER_STEM + 1], uint64_t a, uint64_t b)
{
	int n = snprintf(out, ZK_CONTENDER_STEM + 1,
			 WORD "%016" PRIx64 "%016" PRIx64 "-", a, b);

	POST(n == ZK_CONTENDER_STEM);
}

struct slice zk_contender_witness(struct arena *a, struct slice path,
				  uint64_t token)
{
	char *p = arena_alloc(a, path.n + ZK_CONTENDER_MAX);

	if (p == NULL) {
		return slice_of(NULL, 0);
	}
	memcpy(p, path.p, path.n);
	(void)snprintf(p + path.n, ZK_CONTENDER_MAX, "." WORD "%" PRIu64,
		       token);
	return slice_str(p);
}

struct slice zk_contender_fence(struct arena *a, struct slice lock,
				const char *contender, uint64_t token)
{
	size_t size = lock.n + 1 + ZK_CONTENDER_MAX;
	char *text;

	if (contender[0] == '\0') {
		return zk_contender_witness(a, lock, token);
	}
	text = arena_alloc(a, size);
	if (text == NULL) {
		return slice_of(NULL, 0);
	}
	(void)snprintf(text, size, "%.*s/%s", (int)lock.n, lock.p, contender);
	return slice_str(text);
}

static bool is_hex(uint8_t c)
{
	return IN('0', c, '9') || IN('a', c, 'f');
}

static bool has_stem(struct slice name)
{
	size_t i, word = sizeof WORD - 1;

	if (name.n < ZK_CONTENDER_STEM ||
	    !slice_starts(name, slice_str(WORD)) ||
	    name.p[ZK_CONTENDER_STEM - 1] != '-') {
		return false;
	}
	for (i = word; i < ZK_CONTENDER_STEM - 1; i++) {
		if (!is_hex(name.p[i])) {
			return false;
		}
	}
	return true;
}

/* Reads the number of a contender. The server prints a signed 32-bit number
 * with %010d, and continues with negative numbers after the greatest one.
 * False: this is no such number. */
static bool read_number(struct slice s, uint32_t *out)
{
	bool minus = s.n > 0 && s.p[0] == '-';
	size_t i = minus ? 1 : 0;
	uint64_t v = 0;

	if (s.n < DIGITS_LEAST || s.n > DIGITS_LEAST + 1 ||
	    !decimal_parse(slice_of(s.p + i, s.n - i), &v)) {
		return false;
	}
	*out = minus ? (uint32_t)-v : (uint32_t)v;
	return v <= INT32_MAX || (minus && v == (uint64_t)INT32_MAX + 1);
}

/* Is this the name of a contender? *number: its number. */
static bool is_contender(struct slice name, uint32_t *number)
{
	return has_stem(name) &&
	       read_number(slice_of(name.p + ZK_CONTENDER_STEM,
				    name.n - ZK_CONTENDER_STEM),
			   number);
}

/* Compares two numbers that may have wrapped around. This works because the
 * contenders of one moment have numbers that are close together. */
static bool is_lower(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) < 0;
}

struct slice zk_contenders_lowest(const struct slice *names, size_t n,
				  struct slice bound)
{
	struct slice best = slice_of(NULL, 0);
	uint32_t number, lowest = 0, least = 0;
	size_t i;

	if (bound.n > 0) {
		(void)is_contender(bound, &least);
	}
	for (i = 0; i < n; i++) {
		bool above_bound = is_contender(names[i], &number) &&
				   (bound.n == 0 || is_lower(least, number));

		if (above_bound && (best.n == 0 || is_lower(number, lowest))) {
			best = names[i];
			lowest = number;
		}
	}
	return best;
}

/* Finds the lowest contender with the stem, and another one. */
static void find_mine(const struct slice *names, size_t n, struct slice stem,
		      struct zk_contenders *out)
{
	uint32_t number, lowest = 0;
	size_t i;

	for (i = 0; i < n; i++) {
		if (!slice_starts(names[i], stem) ||
		    !is_contender(names[i], &number)) {
			continue;
		}
		if (out->mine.n == 0 || is_lower(number, lowest)) {
			out->extra = out->mine;
			out->mine = names[i];
			lowest = number;
		} else {
			out->extra = names[i];
		}
	}
}

void zk_contenders_read(const struct slice *names, size_t n, struct slice stem,
			struct slice bound, struct zk_contenders *out)
{
	uint32_t number, greatest = 0, mine = 0, limit = 0;
	size_t i;

	*out = (struct zk_contenders){0};
	PRE(stem.n > 0);
	find_mine(names, n, stem, out);
	if (out->mine.n > 0) {
		(void)is_contender(out->mine, &mine);
	}
	if (bound.n > 0) {
		(void)is_contender(bound, &limit);
	}
	for (i = 0; i < n; i++) {
		bool before_mine, below_bound;

		if (!is_contender(names[i], &number) ||
		    slice_starts(names[i], stem)) {
			continue;
		}
		before_mine = out->mine.n == 0 || is_lower(number, mine);
		below_bound = bound.n == 0 || is_lower(number, limit);
		if (!before_mine || !below_bound) {
			continue;
		}
		if (out->before.n == 0 || is_lower(greatest, number)) {
			out->before = names[i];
			greatest = number;
		}
	}
}
