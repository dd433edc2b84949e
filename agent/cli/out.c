/* out.c: results as text on standard output. */
#include "agent/cli/out.h"

#include <errno.h>
#include <stdarg.h>
#include <unistd.h>

#include "agent/cli/errors.h"
#include "store/base/text/base64.h"
#include "store/base/text/utf8.h"

/* So much is encoded at a time. It is a multiple of 3, so it gets no padding.
 */
#define PIECE_BYTES ((size_t)48 * 1024)

void out_init(struct out *o)
{
	*o = (struct out){.f = stdout, .terminal = isatty(STDOUT_FILENO) == 1};
}

bool out_ok(const struct out *o)
{
	return o->error == 0;
}

static void note(struct out *o, bool failed)
{
	if (failed && o->error == 0) {
		o->error = errno == 0 ? EIO : errno;
	}
}

/* The length of what prints at the beginning of `s`, up to a byte `stop`. */
static size_t printable_span(struct slice s, int stop)
{
	size_t at = 0, n = 1;

	for (; at < s.n && s.p[at] != stop && n > 0; at += n) {
		n = utf8_printable(slice_of(s.p + at, s.n - at));
	}
	return at;
}

/* Prints `s` with %XX for `stop`, and for what does not print, unless it is in
 * `kept`. */
static void escape(struct out *o, struct slice s, int stop, const char *kept)
{
	while (s.n > 0) {
		size_t n = printable_span(s, stop);

		if (n == 0 && memchr(kept, s.p[0], strlen(kept)) == NULL) {
			note(o, fprintf(o->f, "%%%02X", s.p[0]) < 0);
		} else {
			out_bytes(o, slice_of(s.p, KV_MAX(n, 1)));
		}
		n = KV_MAX(n, 1);
		s = slice_of(s.p + n, s.n - n);
	}
}

void out_blank_controls(char *text)
{
	bool terminal = isatty(STDERR_FILENO) == 1;

	for (size_t i = 0, n = strlen(text); i < n; i++) {
		i += printable_span(slice_of(text + i, n - i), EOF);
		if (i < n && (terminal || (unsigned char)text[i] < 0x80)) {
			text[i] = ' ';
		}
	}
}

void out_text(struct out *o, const char *fmt, ...)
{
	char text[OUT_TEXT_MAX];
	va_list args;
	int n;

	va_start(args, fmt);
	n = vsnprintf(text, sizeof text, fmt, args);
	va_end(args);
	if (n < 0 || n >= OUT_TEXT_MAX) {
		va_start(args, fmt);
		errno = 0;
		note(o, vfprintf(o->f, fmt, args) < 0);
		va_end(args);
	} else if (o->terminal) {
		escape(o, slice_str(text), EOF, "\t\n");
	} else {
		out_bytes(o, slice_str(text));
	}
}

void out_value(struct out *o, struct slice value)
{
	if (o->terminal) {
		escape(o, value, EOF, "");
	} else {
		out_bytes(o, value);
	}
}

void out_bytes(struct out *o, struct slice bytes)
{
	errno = 0;
	note(o, bytes.n > 0 && fwrite(bytes.p, 1, bytes.n, o->f) != bytes.n);
}

void out_key(struct out *o, struct slice key)
{
	/* In pieces: three characters a byte, and room that nothing is cut. */
	char buf[3 * 256 + 8];
	size_t at;

	if (o->terminal) {
		escape(o, key, '%', "");
		return;
	}
	for (at = 0; at < key.n; at += 256) {
		struct slice piece =
		    slice_of(key.p + at, KV_MIN(key.n - at, 256));

		out_bytes(o, slice_str(slice_print(piece, buf, sizeof(buf))));
	}
}

void out_flush(struct out *o)
{
	errno = 0;
	note(o, fflush(o->f) != 0);
}

int out_finish(struct out *o, int code)
{
	out_flush(o);
	if (o->error == 0) {
		return code;
	}
	if (o->error == EPIPE) {
		return CLI_FAILED; /* the reader has enough, as `head` */
	}
	return cli_complain(CLI_FAILED,
			    "standard output: cannot write the result: %s",
			    strerror(o->error));
}

/* The object as a line for kv_free(), or NULL after an error. Frees it. */
static char *line_of(struct out *o, json_t *object)
{
	char *line = NULL;

	if (o->error == 0) {
		line = json_dumps(object, JSON_COMPACT | JSON_PRESERVE_ORDER);
		if (line != NULL && o->terminal &&
		    line[printable_span(slice_str(line), EOF)] != '\0') {
			kv_free(line);
			line = json_dumps(object,
					  JSON_COMPACT | JSON_ENSURE_ASCII);
		}
		if (line == NULL) {
			o->error = EILSEQ; /* json_pack has refused a text */
		}
	}
	json_decref(object);
	return line;
}

void out_json(struct out *o, json_t *object)
{
	char *line = line_of(o, object);

	if (line != NULL) {
		out_bytes(o, slice_str(line));
		out_bytes(o, slice_str("\n"));
	}
	kv_free(line);
}

static void out_base64(struct out *o, struct slice bytes)
{
	char text[BASE64_LENGTH(PIECE_BYTES)];

	for (size_t at = 0; at < bytes.n; at += PIECE_BYTES) {
		struct slice piece =
		    slice_of(bytes.p + at, KV_MIN(bytes.n - at, PIECE_BYTES));

		out_bytes(o, slice_of(text, base64_encode(
						piece, BASE64_STANDARD, text)));
	}
}

/* jansson checks a text character by character, which Base64 does not need. The
 * mark cannot be part of another text, where its quotes would be escaped. */
void out_json_value(struct out *o, json_t *object, struct slice value)
{
	static const char mark[] = "\"value\":\"";
	char *line = line_of(o, object);
	const char *rest = line == NULL ? NULL : strstr(line, mark);

	if (line == NULL) {
		return;
	}
	PRE(rest != NULL);
	rest += strlen(mark);
	out_bytes(o, slice_of(line, (size_t)(rest - line)));
	out_base64(o, value);
	out_bytes(o, slice_str(rest));
	out_bytes(o, slice_str("\n"));
	kv_free(line);
}
