/* address.c: the IP addresses of a host. The only caller of getaddrinfo(). */
#include "store/net/address.h"

#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <uv.h>

/* The UV_ error for a code of getaddrinfo(). */
static int error_of(int code)
{
	switch (code) {
	case EAI_NONAME:
		return UV_EAI_NONAME;
	case EAI_NODATA:
		return UV_EAI_NODATA;
	case EAI_AGAIN:
		return UV_EAI_AGAIN;
	case EAI_MEMORY:
		return UV_ENOMEM;
	case EAI_SYSTEM:
		return errno != 0 ? -errno : UV_EAI_FAIL;
	default:
		return UV_EAI_FAIL;
	}
}

static void add(struct addresses *list, const struct addrinfo *info)
{
	union address a;

	if (info->ai_family != AF_INET && info->ai_family != AF_INET6) {
		return;
	}
	PRE(info->ai_addrlen <= sizeof a);
	memset(&a, 0, sizeof a);
	memcpy(&a, info->ai_addr, info->ai_addrlen);
	if (list->n < ADDRESSES_MAX && !addresses_have(list, &a)) {
		list->all[list->n++] = a;
	}
}

static int ask_system(const char *host, int flags, struct addresses *out)
{
	struct addrinfo hints = {.ai_flags = flags,
				 .ai_family = AF_UNSPEC,
				 .ai_socktype = SOCK_STREAM};
	struct addrinfo *found;
	int code = getaddrinfo(host, NULL, &hints, &found);

	out->n = 0;
	if (code != 0) {
		return error_of(code);
	}
	for (const struct addrinfo *i = found; i != NULL; i = i->ai_next) {
		add(out, i);
	}
	freeaddrinfo(found);
	return out->n > 0 ? 0 : UV_EAI_NODATA;
}

bool addresses_parse(const char *host, struct addresses *out)
{
	return ask_system(host, AI_NUMERICHOST, out) == 0;
}

int addresses_look_up(const char *name, struct addresses *out)
{
	return ask_system(name, 0, out);
}

static bool is_same_host(const union address *a, const union address *b)
{
	if (a->any.sa_family != b->any.sa_family) {
		return false;
	}
	if (a->any.sa_family == AF_INET) {
		return a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr;
	}
	return memcmp(a->v6.sin6_addr.s6_addr, b->v6.sin6_addr.s6_addr,
		      sizeof a->v6.sin6_addr.s6_addr) == 0;
}

bool addresses_have(const struct addresses *list, const union address *a)
{
	for (size_t i = 0; i < list->n; i++) {
		if (is_same_host(&list->all[i], a)) {
			return true;
		}
	}
	return false;
}

char *address_text(const union address *a, char text[ADDRESS_TEXT_MAX])
{
	int code = getnameinfo(&a->any, sizeof *a, text, ADDRESS_TEXT_MAX, NULL,
			       0, NI_NUMERICHOST);

	POST(code == 0);
	return text;
}

void address_set_port(union address *a, uint16_t port)
{
	if (a->any.sa_family == AF_INET) {
		a->v4.sin_port = htons(port);
	} else {
		a->v6.sin6_port = htons(port);
	}
}
