/* text.c: characters and lines, and what git may leave in place of a file's
 * content. See reader.h. */
#include <stdlib.h>

#include "store/base/text/file_encoding.h"
#include "store/base/text/utf8.h"
#include "store/document/reader.h"

#define NO_CHARACTER UINT32_MAX
#define MARKER_LENGTH 7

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

static uint32_t join_surrogates(uint32_t high, uint32_t low)
{
	if (!IN(0xdc00, low, 0xdfff)) {
		return NO_CHARACTER;
	}
	return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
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
	uint8_t bytes[UTF8_LENGTH_MAX];
	size_t n;

	if (IN(0xd800, c, 0xdbff)) {
		c = join_surrogates(c, take_escaped_unit(s));
	}
	n = utf8_encode(c, bytes);
	if (n == 0) {
		doc_refuse(r, "a \\u escape is invalid or incomplete; write a "
			      "backslash as \\\\");
	}
	doc_append(r, to, slice_of(bytes, n));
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
	const char *fault = encoding_fault(line);

	if (fault != NULL) {
		doc_refuse(r, "%s", fault);
	} else if (is_conflict_marker(line)) {
		doc_refuse(r, "a git conflict marker; finish the merge");
	} else if (encoding_skip_bom(line).n < line.n) {
		doc_refuse(r, "a BOM inside the file; remove it");
	}
}

bool doc_open(struct doc_reader *r, struct slice text)
{
	text = encoding_skip_bom(text);
	r->rest = text;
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
