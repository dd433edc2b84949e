/* file_encoding.c: checks that a file's text is UTF-8. */
#include "store/base/text/file_encoding.h"

struct slice encoding_skip_bom(struct slice text)
{
	struct slice bom = slice_str("\xef\xbb\xbf");

	if (!slice_starts(text, bom)) {
		return text;
	}
	return slice_of(text.p + bom.n, text.n - bom.n);
}

const char *encoding_fault(struct slice line)
{
	if (!slice_is_utf8(line)) {
		return "invalid UTF-8; " ENCODING_ADVICE;
	}
	if (memchr(line.p, '\0', line.n) != NULL) {
		return "a NUL byte; if this is text, " ENCODING_ADVICE;
	}
	return NULL;
}

int encoding_make_string(char *bytes, size_t n, struct kv_err *err)
{
	struct slice text = encoding_skip_bom(slice_of(bytes, n));

	for (size_t at = 0, line = 1; at < text.n; line++) {
		const uint8_t *lf = memchr(text.p + at, '\n', text.n - at);
		size_t end = lf == NULL ? text.n : (size_t)(lf - text.p);
		const char *fault =
		    encoding_fault(slice_of(text.p + at, end - at));

		if (fault != NULL) {
			return kv_fail(err, KV_BAD_ARGUMENT, "line %zu: %s",
				       line, fault);
		}
		at = end + 1;
	}
	memmove(bytes, text.p, text.n);
	bytes[text.n] = '\0';
	return KV_OK;
}
