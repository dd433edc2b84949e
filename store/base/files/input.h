/* input.h: reads a whole file or pipe into memory. */
#ifndef KV_INPUT_H
#define KV_INPUT_H

#include "store/base/slice.h"
#include "store/base/status.h"

#define INPUT_MAX ((size_t)2 << 30)

struct input {
	void *p; /* for kv_free(), even after an error */
	size_t n, cap;
};

/* Reads to the end, into a struct that is filled with zeros. Returns 0 or an
 * errno: EFBIG above INPUT_MAX. */
int input_read(int fd, struct input *in) KV_MUSTCHECK;

/* Is the path "-", an inherited descriptor or a named pipe? Such a path does
 * not identify its content, and cannot be read twice. */
bool input_is_stream(const char *path);

/* The path as messages name it. */
const char *input_name(const char *path);

/* The first call for a path blocks until the stream has ended. Later calls
 * return the same text, which is kept until the process exits.
 * KV_BAD_ARGUMENT: it is a terminal, or cannot be read. KV_NO_MEMORY. */
int input_of_stream(const char *path, struct slice *text,
		    struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_INPUT_H */
