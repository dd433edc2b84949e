/* host.h: splits "host:port", and compares hosts. It looks up no name. */
#ifndef KV_HOST_H
#define KV_HOST_H

#include "store/base/slice.h"

struct host_port {
	struct slice host; /* without brackets */
	struct slice port; /* p is NULL if no colon follows the host */
	bool in_brackets;
};

/* Splits "host", "host:port", "[v6]" or "[v6]:port". It checks neither part. */
struct host_port host_split(struct slice text);
/* Ignores case. */
bool host_eq(struct slice a, struct slice b);
/* Is it "localhost", ::1, or an address in 127.0.0.0/8? */
bool host_is_loopback(struct slice host);
/* Returns `text`, or `buf` with "127.0.0.1:" for a leading "localhost:". State
 * files store the results, so other spellings must stay as they are. */
const char *host_as_numeric(const char *text, char *buf, size_t cap);

#endif /* KV_HOST_H */
