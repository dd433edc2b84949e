/* file_encoding.h: a file's text is UTF-8, with or without a byte order mark
 * (BOM). No other encoding is guessed, because a wrong guess changes values. */
#ifndef KV_FILE_ENCODING_H
#define KV_FILE_ENCODING_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* Only the file's owner knows its encoding. */
#define ENCODING_ADVICE                                                       \
	"convert the file with `iconv -f ENCODING -t UTF-8`, where ENCODING " \
	"is its own, such as UTF-16 or WINDOWS-1252"

/* The text without the BOM at its start, if it has one. */
struct slice encoding_skip_bom(struct slice text);
/* Why a line is not text, with the advice. NULL: it is UTF-8 without a NUL. */
const char *encoding_fault(struct slice line);
/* Turns the n bytes of a file into a string without the BOM, in place. `bytes`
 * has room for n + 1. KV_BAD_ARGUMENT: the error names the line, and quotes
 * nothing of it. */
int encoding_make_string(char *bytes, size_t n,
			 struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_FILE_ENCODING_H */
