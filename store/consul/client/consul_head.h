/* consul_head.h: reads the header lines of an answer. Pure, no I/O. */
#ifndef KV_CONSUL_HEAD_H
#define KV_CONSUL_HEAD_H

#include "store/base/slice.h"

/* All zeros before the first line. */
struct http_head {
	bool whole;	/* the empty line that ends the header has come */
	uint64_t index; /* X-Consul-Index; 0: missing, or not a number */
	bool no_leader; /* X-Consul-KnownLeader is false */
	bool closes;	/* "Connection: close" */
	bool filtered;	/* X-Consul-Results-Filtered-By-ACLs is true */
};

/* Takes the next header line, with the "\r\n" at its end. */
void http_take_line(struct http_head *h, struct slice line);

#endif /* KV_CONSUL_HEAD_H */
