/* host.c: splits "host:port", and compares hosts. */
#include "store/base/text/host.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

struct host_port host_split(struct slice text)
{
	struct host_port e = {.host = text};
	const uint8_t *colon;

	if (text.n == 0) {
		return e;
	}
	colon = memrchr(text.p, ':', text.n);
	if (colon != NULL && text.p[text.n - 1] != ']') {
		e.host.n = (size_t)(colon - text.p);
		e.port = slice_of(colon + 1, text.n - e.host.n - 1);
	}
	if (text.p[0] == '[' && text.p[e.host.n - 1] == ']') {
		e.host = slice_of(text.p + 1, e.host.n - 2);
		e.in_brackets = true;
	}
	return e;
}

bool host_eq(struct slice a, struct slice b)
{
	return a.n == b.n &&
	       (a.n == 0 ||
		strncasecmp((const char *)a.p, (const char *)b.p, a.n) == 0);
}

bool host_is_loopback(struct slice host)
{
	char text[INET6_ADDRSTRLEN] = "";
	struct in_addr v4;
	struct in6_addr v6;

	if (host.n == 0 || host.n >= sizeof text) {
		return false;
	}
	memcpy(text, host.p, host.n);
	/* Like the resolver, inet_aton() reads short forms such as 127.1. */
	if (inet_aton(text, &v4) != 0) {
		return ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
	}
	if (inet_pton(AF_INET6, text, &v6) == 1) {
		return IN6_IS_ADDR_LOOPBACK(&v6);
	}
	return host_eq(host, slice_str("localhost"));
}

const char *host_as_numeric(const char *text, char *buf, size_t cap)
{
	static const char name[] = "localhost:";

	if (strncmp(text, name, strlen(name)) != 0) {
		return text;
	}
	(void)snprintf(buf, cap, "127.0.0.1:%s", text + strlen(name));
	return buf;
}
