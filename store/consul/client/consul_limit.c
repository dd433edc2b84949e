/* consul_limit.c: finds out the server's kv_max_value_size, for
 * store_want_limits(). A put announces a huge value and does not send it. The
 * server refuses it before it checks the token's rights, and names its limit.
 *
 * The put cannot write anything: its body is incomplete, and it expects an
 * index that no key has. */
#include <stdio.h>
#include <stdlib.h>

#include "store/consul/client/consul_impl.h"

#define DEFAULT_LIMIT ((size_t)512 * 1024)

bool consul_needs_limit(const struct consul *c)
{
	return c->st->wants_limits && !c->has_limit;
}

void consul_ask_limit(struct consul *c, struct http_call *call)
{
	struct txn_op put = {.key = slice_str("kvmirror-no-such-key"),
			     .has_index = true,
			     .index = TXN_NO_INDEX};

	consul_put_path(c, &call->path, &put);
	buf_str(&call->body, "-");
	call->oversized = true;
	http_start(c->http, call);
}

static void set_limit(struct consul *c, size_t limit)
{
	c->st->caps.max_value = KV_MIN(c->st->caps.max_value, limit);
	c->has_limit = true;
}

/* The limit that a refusal names, or 0. The wording depends on the version. */
static size_t limit_in(const struct consul_buf *reply)
{
	static const char *const before[] = {"max size: ", "Value exceeds "};
	char text[256];

	(void)snprintf(text, sizeof text, "%.*s", (int)reply->n,
		       (const char *)reply->p);
	for (size_t i = 0; i < KV_COUNT(before); i++) {
		const char *at = strstr(text, before[i]);

		if (at != NULL) {
			return strtoul(at + strlen(before[i]), NULL, 10);
		}
	}
	return 0;
}

void consul_take_limit(struct consul *c, struct http_call *call)
{
	if (http_check(call, false) == KV_TOO_LARGE && call->reply.n > 0) {
		size_t limit = limit_in(&call->reply);

		if (limit > 0) {
			set_limit(c, limit);
		}
	}
	http_call_reset(call);
	call->oversized = false;
}

void consul_assume_default_limit(struct consul *c)
{
	if (consul_needs_limit(c)) {
		set_limit(c, DEFAULT_LIMIT);
	}
}
