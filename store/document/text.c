/* text.c: encodings and lines, and what git may leave in place of a file's
 * content. See reader.h. */
#include <stdlib.h>

#include "store/document/reader.h"

#define NO_CHARACTER UINT32_MAX
#define MARKER_LENGTH 7
#define BOM "\xef\xbb\xbf"

struct slice doc_take_line(struct slice *text)
{
	struct slice line;
	size_t n = 0;

	while (n < text->n && text->p[n] != '\n' && text->p[n] != '\r') {
		n++;
	}
	line = doc_take(text, n);
	if (doc_at(*text, 0, "\r")) {
		doc_take(text, 1);
	}
	if (doc_at(*text, 0, "\n")) {
		doc_take(text, 1);
	}
	return line;
}

uint32_t doc_line_at(struct slice text, size_t offset)
{
	uint32_t line = 1;

	for (size_t i = 0; i < KV_MIN(offset, text.n); i++) {
		bool lone_cr = text.p[i] == '\r' && !doc_at(text, i + 1, "\n");

		line += lone_cr || text.p[i] == '\n';
	}
	return line;
}

static bool is_high_surrogate(uint32_t unit)
{
	return IN(0xd800, unit, 0xdbff);
}

static uint32_t join_surrogates(uint32_t high, uint32_t low)
{
	if (!IN(0xdc00, low, 0xdfff)) {
		return NO_CHARACTER;
	}
	return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

/* False: there is no such character. */
static bool append_utf8(struct doc_reader *r, struct doc_buffer *to, uint32_t c)
{
	static const uint32_t largest[] = {0x7f, 0x7ff, 0xffff, 0x10ffff};
	static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
	uint8_t bytes[4];
	size_t last = 0;

	if (c > largest[3] || IN(0xd800, c, 0xdfff)) {
		return false;
	}
	while (last < 3 && c > largest[last]) {
		last++;
	}
	for (size_t i = last; i > 0; i--) {
		bytes[i] = (uint8_t)(0x80 | (c & 0x3f));
		c >>= 6;
	}
	bytes[0] = (uint8_t)(lead[last] | c);
	doc_append(r, to, slice_of(bytes, last + 1));
	return true;
}

static uint32_t take_escaped_unit(struct slice *s)
{
	char digits[5] = "";

	if (s->n < 6 || !slice_starts(*s, slice_str("\\u"))) {
		return NO_CHARACTER;
	}
	memcpy(digits, doc_take(s, 6).p + 2, 4);
	if (strspn(digits, "0123456789abcdefABCDEF") != 4) {
		return NO_CHARACTER;
	}
	return (uint32_t)strtoul(digits, NULL, 16);
}

void doc_unescape_unicode(struct doc_reader *r, struct slice *s,
			  struct doc_buffer *to)
{
	uint32_t c = take_escaped_unit(s);

	if (is_high_surrogate(c)) {
		c = join_surrogates(c, take_escaped_unit(s));
	}
	if (!append_utf8(r, to, c)) {
		doc_refuse(r, "a \\u escape is invalid or incomplete; write a "
			      "backslash as \\\\");
	}
}

static uint32_t take_unit(struct slice *s, bool big_endian)
{
	const uint8_t *p;

	if (s->n < 2) {
		return NO_CHARACTER;
	}
	p = doc_take(s, 2).p;
	return (uint32_t)(big_endian ? p[0] << 8 | p[1] : p[1] << 8 | p[0]);
}

/* Windows PowerShell saves the output of a command like this. */
static void convert_utf16(struct doc_reader *r)
{
	bool big_endian = doc_take(&r->rest, 2).p[0] == 0xfe;

	while (r->rest.n > 0 && doc_ok(r)) {
		uint32_t c = take_unit(&r->rest, big_endian);

		if (is_high_surrogate(c)) {
			c = join_surrogates(c, take_unit(&r->rest, big_endian));
		}
		if (!append_utf8(r, &r->converted, c)) {
			r->line =
			    doc_line_at(doc_bytes(&r->converted), SIZE_MAX);
			doc_refuse(
			    r,
			    "invalid UTF-16; the file is damaged or cut short");
		}
	}
	r->rest = doc_bytes(&r->converted);
}

/* A text that also has UTF-8 letters is damaged UTF-8, and one with the bytes
 * 0x80 to 0x9f is in some other code page. */
static bool is_latin1(struct slice s)
{
	bool ascii = true;

	for (; s.n > 0; doc_take(&s, 1)) {
		if (s.p[0] < 0x80) {
			continue;
		}
		if (s.p[0] < 0xa0 || slice_utf8_char(s) > 0) {
			return false;
		}
		ascii = false;
	}
	return !ascii;
}

static void convert_latin1(struct doc_reader *r)
{
	for (size_t i = 0; i < r->rest.n; i++) {
		(void)append_utf8(r, &r->converted, r->rest.p[i]);
	}
	r->rest = doc_bytes(&r->converted);
}

/* Markers would be valid properties, and sometimes valid YAML. A longer row of
 * '=' is more likely a decoration. */
static bool is_conflict_marker(struct slice line)
{
	if (doc_is(line, "=======")) {
		return true;
	}
	return doc_skip(&line, "<>|") >= MARKER_LENGTH &&
	       (line.n == 0 || line.p[0] == ' ');
}

static void check_line(struct doc_reader *r, struct slice line)
{
	if (memchr(line.p, '\0', line.n) != NULL) {
		doc_refuse(r, "a NUL byte: the file is binary, UTF-32, or "
			      "UTF-16 without a BOM; save it as UTF-8");
	} else if (!slice_is_utf8(line)) {
		doc_refuse(r, "invalid UTF-8; save the file as UTF-8");
	} else if (is_conflict_marker(line)) {
		doc_refuse(r, "a git conflict marker; finish the merge");
	} else if (slice_starts(line, slice_str(BOM))) {
		doc_refuse(r, "a BOM inside the file; remove it");
	}
}

bool doc_open(struct doc_reader *r, struct slice text, bool allow_latin1)
{
	r->rest = text;
	if (slice_starts(text, slice_str(BOM))) {
		doc_take(&r->rest, strlen(BOM));
	} else if (slice_starts(text, slice_str("\xff\xfe")) ||
		   slice_starts(text, slice_str("\xfe\xff"))) {
		convert_utf16(r);
	} else if (allow_latin1 && is_latin1(text)) {
		convert_latin1(r);
	}
	text = r->rest;
	for (r->line = 1; text.n > 0 && doc_ok(r); r->line++) {
		check_line(r, doc_take_line(&text));
	}
	r->line = 1;
	text = r->rest;
	if (slice_starts(text, slice_str("version https://git-lfs."))) {
		doc_refuse(r,
			   "the file is a Git LFS pointer; run git lfs pull");
	} else if (doc_skip(&text, " \t\r\n") == r->rest.n) {
		doc_refuse(r, "the file is empty");
	}
	return doc_ok(r);
}
