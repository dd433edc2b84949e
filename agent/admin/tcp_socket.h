/* tcp_socket.h: listens at an address. */
#ifndef KV_TCP_SOCKET_H
#define KV_TCP_SOCKET_H

#include "store/base/status.h"

/* `address` as for conf_address. [::] means IPv4, and IPv6 if the system has
 * it. With port 0 the system chooses one. *fd does not block.
 * KV_BROKEN, KV_DENIED or KV_NO_MEMORY. */
int tcp_socket_open(const char *address, int *fd,
		    struct kv_err *err) KV_MUSTCHECK;

#define TCP_ADDRESS_MAX 64
/* The address with the port that a socket really listens at. Returns buf. */
const char *tcp_socket_address(int fd, char buf[TCP_ADDRESS_MAX]);

#endif /* KV_TCP_SOCKET_H */
