/* address.h: the IP addresses of a host. */
#ifndef KV_ADDRESS_H
#define KV_ADDRESS_H

#include <net/if.h>
#include <netinet/in.h>

#include "store/base/base.h"

/* Further addresses of a name are ignored. */
#define ADDRESSES_MAX 32
/* Room for an IPv6 address and its interface: "fe80::1%eth0". */
#define ADDRESS_TEXT_MAX (INET6_ADDRSTRLEN + IF_NAMESIZE)

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

/* In the order in which they should be tried. Their ports are 0. */
struct addresses {
	size_t n;
	union address all[ADDRESSES_MAX];
};

/* If `host` is an IP address, puts it into *out. False: it is a name. */
bool addresses_parse(const char *host, struct addresses *out);

/* Asks the system for the addresses of a name. This can block for a minute, so
 * a loop uses resolve.h instead. Returns 0, or a UV_ error. */
int addresses_look_up(const char *name, struct addresses *out);

/* Is `a` one of them, whatever its port? */
bool addresses_have(const struct addresses *list, const union address *a);

/* Writes the address without brackets and port, and returns `text`. */
char *address_text(const union address *a, char text[ADDRESS_TEXT_MAX]);

void address_set_port(union address *a, uint16_t port);

#endif /* KV_ADDRESS_H */
