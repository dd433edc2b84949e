/* tcp_socket.c: listens at an address. */
#include "agent/admin/tcp_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "conf/listen.h"

#define BACKLOG 128

/* Returns a socket for *a, or -1. If there are no IPv6 sockets, it changes
 * [::] to 0.0.0.0. Any error counts, because kernels, seccomp filters and
 * security modules refuse a family with different ones. */
static int socket_for(struct sockaddr_storage *a, socklen_t *n)
{
	const int type = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;
	int fd = socket(a->ss_family, type, 0);

	if (fd < 0 && conf_is_dual_stack(a)) {
		struct sockaddr_in any = {
		    .sin_family = AF_INET,
		    .sin_port = ((struct sockaddr_in6 *)a)->sin6_port};

		memcpy(a, &any, sizeof any);
		*n = sizeof any;
		fd = socket(AF_INET, type, 0);
	}
	return fd;
}

int tcp_socket_open(const char *address, int *fd, struct kv_err *err)
{
	struct sockaddr_storage a;
	socklen_t n = 0;
	int on = 1, off = 0;

	if (!conf_address(address, &a, &n)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s is not a valid address", address);
	}
	*fd = socket_for(&a, &n);
	if (*fd >= 0) {
		(void)setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
		/* [::] takes IPv4 as well, even with net.ipv6.bindv6only. */
		(void)setsockopt(*fd, IPPROTO_IPV6, IPV6_V6ONLY, &off,
				 sizeof off);
	}
	if (*fd < 0 || bind(*fd, (struct sockaddr *)&a, n) != 0 ||
	    listen(*fd, BACKLOG) != 0) {
		(void)kv_fail(err, errno == EACCES ? KV_DENIED : KV_BROKEN,
			      "cannot listen on %s: %s%s", address,
			      strerror(errno), kv_files_advice(errno));
		if (*fd >= 0) {
			(void)close(*fd);
		}
		return err->status;
	}
	return KV_OK;
}

const char *tcp_socket_address(int fd, char buf[TCP_ADDRESS_MAX])
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} a = {.v6 = {0}};
	socklen_t n = sizeof a;
	char host[INET6_ADDRSTRLEN] = "";

	(void)getsockname(fd, &a.any, &n);
	if (a.any.sa_family == AF_INET6) {
		(void)inet_ntop(AF_INET6, &a.v6.sin6_addr, host, sizeof host);
		(void)snprintf(buf, TCP_ADDRESS_MAX, "[%s]:%u", host,
			       ntohs(a.v6.sin6_port));
	} else {
		(void)inet_ntop(AF_INET, &a.v4.sin_addr, host, sizeof host);
		(void)snprintf(buf, TCP_ADDRESS_MAX, "%s:%u", host,
			       ntohs(a.v4.sin_port));
	}
	return buf;
}
