/* metrics_out.c: writes Prometheus's text format. An agent with 200 routes
 * has some 12,000 samples, so they are written without printf. */
#include "agent/report/metrics_out.h"

#include <stdio.h>
#include <string.h>

#include "store/base/mem.h"

/* Digits of a uint64_t. */
#define DIGITS_MAX 20

/* Makes room for `n` more bytes and a NUL. */
static void reserve(struct metrics_out *o, size_t n)
{
	mem_grow((void **)&o->text, &o->cap, o->n + n + 1, 1);
}

/* There is room. */
static void add(struct metrics_out *o, const char *text, size_t n)
{
	memcpy(o->text + o->n, text, n);
	o->n += n;
}

static void add_number(struct metrics_out *o, uint64_t value)
{
	char digits[DIGITS_MAX];
	size_t at = sizeof digits;

	do {
		digits[--at] = (char)('0' + value % 10);
		value /= 10;
	} while (value > 0);
	add(o, digits + at, sizeof digits - at);
}

/* The fraction of a second, without trailing zeros. */
static void add_fraction(struct metrics_out *o, uint64_t part, uint64_t of)
{
	if (part == 0) {
		return;
	}
	add(o, ".", 1);
	while (part > 0) {
		of /= 10;
		o->text[o->n++] = (char)('0' + part / of);
		part %= of;
	}
}

static void add_value(struct metrics_out *o, uint64_t value,
		      enum metrics_unit unit)
{
	uint64_t second = unit == METRICS_MS ? 1000 : 1000000;

	if (unit == METRICS_PLAIN) {
		add_number(o, value);
		return;
	}
	add_number(o, value / second);
	add_fraction(o, value % second, second);
}

void metrics_head(struct metrics_out *o, const char *name,
		  enum metrics_type type, const char *help)
{
	static const char *const types[] = {"gauge", "counter", "histogram"};
	size_t most = 2 * strlen(name) + strlen(help) + 64;

	reserve(o, most);
	o->n += (size_t)snprintf(o->text + o->n, most,
				 "# HELP %s %s\n# TYPE %s %s\n", name, help,
				 name, types[type]);
}

void metrics_sample(struct metrics_out *o, const char *name, const char *suffix,
		    const char *labels, const char *more, uint64_t value,
		    enum metrics_unit unit)
{
	size_t name_n = strlen(name), suffix_n = strlen(suffix);
	size_t labels_n = strlen(labels), more_n = strlen(more);

	reserve(o, name_n + suffix_n + labels_n + more_n + 2 * DIGITS_MAX + 8);
	add(o, name, name_n);
	add(o, suffix, suffix_n);
	if (labels_n + more_n > 0) {
		add(o, "{", 1);
		add(o, labels, labels_n);
		add(o, ",", labels_n > 0 && more_n > 0 ? 1 : 0);
		add(o, more, more_n);
		add(o, "}", 1);
	}
	add(o, " ", 1);
	add_value(o, value, unit);
	add(o, "\n", 1);
	o->text[o->n] = '\0';
}

void metrics_one(struct metrics_out *o, const char *name,
		 enum metrics_type type, const char *help, uint64_t value,
		 enum metrics_unit unit)
{
	metrics_head(o, name, type, help);
	metrics_sample(o, name, "", "", "", value, unit);
}

void metrics_histogram(struct metrics_out *o, const char *name,
		       const char *labels, const char *const *les,
		       const uint64_t *buckets, size_t n, uint64_t sum,
		       enum metrics_unit unit)
{
	uint64_t count = 0;

	for (size_t i = 0; i < n; i++) {
		count += buckets[i];
		metrics_sample(o, name, "_bucket", labels, les[i], count,
			       METRICS_PLAIN);
	}
	metrics_sample(o, name, "_sum", labels, "", sum, unit);
	metrics_sample(o, name, "_count", labels, "", count, METRICS_PLAIN);
}

/* Writes the escaped form of the character that `s` begins with, `n` bytes
 * long; n 0: its first byte is none. Returns what was written. */
static size_t escape(char *to, struct slice s, size_t n)
{
	if (n == 0) {
		return (size_t)sprintf(to, "%%%02X", s.p[0]);
	}
	if (s.p[0] == '"' || s.p[0] == '\\' || s.p[0] == '\n') {
		to[0] = '\\';
		to[1] = s.p[0] == '\n' ? 'n' : (char)s.p[0];
		return 2;
	}
	memcpy(to, s.p, n);
	return n;
}

char *metrics_label(const char *name, const char *value)
{
	struct slice left = slice_str(value);
	char *text = kv_malloc(strlen(name) + 3 * left.n + 4);
	size_t at = (size_t)sprintf(text, "%s=\"", name);

	while (left.n > 0) {
		size_t n = slice_utf8_char(left);

		at += escape(text + at, left, n);
		left = slice_of(left.p + KV_MAX(n, 1), left.n - KV_MAX(n, 1));
	}
	text[at] = '"';
	text[at + 1] = '\0';
	return text;
}
