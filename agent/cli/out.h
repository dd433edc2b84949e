/* out.h: prints results on standard output, as text and as JSON.
 *
 * The first failed write is remembered, and out_finish reports it. A full disk
 * or a closed pipe therefore ends a command with an error, not with a result
 * that is cut short.
 */
#ifndef KV_OUT_H
#define KV_OUT_H

#include <stdio.h>

#include "agent/report/json.h"
#include "store/base/slice.h"

/* The size of the buffer in which a message is formatted. */
#define OUT_TEXT_MAX 4096

struct out {
	FILE *f;
	int error; /* errno of the first failure; 0: none */
	bool terminal;
};

/* Writes go to standard output. */
void out_init(struct out *o);
/* False after a write failed. Check it between the parts of a long result. */
bool out_ok(const struct out *o);
void out_text(struct out *o, const char *fmt, ...) KV_PRINTF(2, 3);
void out_bytes(struct out *o, struct slice bytes);
/* Prints a whole key. '%' and bytes that do not print appear as %XX. Letters
 * outside ASCII print only on a terminal. */
void out_key(struct out *o, struct slice key);
/* Prints a value unchanged, except that on a terminal, bytes that do not print
 * appear as %XX. */
void out_value(struct out *o, struct slice value);
/* Replaces control characters with blanks, for a line on standard error. */
void out_blank_controls(char *text);
/* Writes what is buffered. For a result that a reader waits for, such as a line
 * of `store watch`. */
void out_flush(struct out *o);
/* Call this at the end of a command. It flushes and returns `code`. When
 * something could not be written, it returns CLI_FAILED, and prints the reason
 * on standard error unless the reader has closed the pipe. */
int out_finish(struct out *o, int code) KV_MUSTCHECK;

/* Prints the object on one line and frees it. After an error nothing is
 * printed, and out_finish reports it. */
void out_json(struct out *o, json_t *object);
/* The same for an object whose member "value" is an empty text. These bytes are
 * printed there, in Base64. */
void out_json_value(struct out *o, json_t *object, struct slice value);

#endif /* KV_OUT_H */
