/* consul_head.c: reads the header lines of an answer. */
#include "store/consul/client/consul_head.h"

#include <strings.h>

/* The value of header `name`, without the spaces around it; p NULL: the line is
 * another one. */
static struct slice value_of(struct slice line, const char *name)
{
	size_t k = strlen(name);

	if (line.n <= k || line.p[k] != ':' ||
	    strncasecmp((const char *)line.p, name, k) != 0) {
		return (struct slice){0};
	}
	for (k++; k < line.n && line.p[k] <= ' '; k++) {
	}
	while (line.n > k && line.p[line.n - 1] <= ' ') {
		line.n--;
	}
	return slice_of(line.p + k, line.n - k);
}

static uint64_t number_of(struct slice s)
{
	uint64_t x = 0;

	for (size_t i = 0; i < s.n; i++) {
		if (!IN('0', s.p[i], '9') ||
		    __builtin_mul_overflow(x, (uint64_t)10, &x) ||
		    __builtin_add_overflow(x, (uint64_t)(s.p[i] - '0'), &x)) {
			return 0;
		}
	}
	return x;
}

void http_take_line(struct http_head *h, struct slice line)
{
	struct slice value;

	if (line.n <= 2) {
		h->whole = true;
	} else if (slice_starts(line, slice_str("HTTP/"))) {
		*h = (struct http_head){0}; /* there was an interim answer */
	}
	value = value_of(line, "X-Consul-Index");
	if (value.p != NULL) {
		h->index = number_of(value);
	}
	if (slice_eq(value_of(line, "Connection"), slice_str("close"))) {
		h->closes = true;
	}
	value = value_of(line, "X-Consul-Results-Filtered-By-ACLs");
	if (value.p != NULL) {
		h->filtered = slice_eq(value, slice_str("true"));
	}
	value = value_of(line, "X-Consul-KnownLeader");
	if (value.p != NULL) {
		h->no_leader = slice_eq(value, slice_str("false"));
	}
}
