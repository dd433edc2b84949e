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

#endif /* KV_HOST_H */
