/* consul_place.c: makes transactions use the namespace and partition in their
 * URL.
 *
 * Every other endpoint reads `ns` and `partition` from the URL. /v1/txn ignores
 * them there, and reads the fields Namespace and Partition of each operation.
 * They are copied from the URL here, on the way out, so that no caller can
 * forget them.
 *
 * A server that is not Enterprise ignores those fields, and would use its only
 * namespace. It does refuse `ns` on /v1/kv, so such a read goes first, once for
 * each epoch. */
#include "store/consul/client/consul_http.h"

static const char txn_path[] = "/v1/txn?";

/* The value of a parameter ("&ns=") of a transaction's URL; empty: none. */
static struct slice txn_param(const struct http_call *call, const char *name)
{
	struct slice path = slice_of(call->path.p, call->path.n);
	const uint8_t *from, *to;

	if (!slice_starts(path, slice_str(txn_path))) {
		return (struct slice){0};
	}
	from = memmem(path.p, path.n, name, strlen(name));
	if (from == NULL) {
		return (struct slice){0};
	}
	from += strlen(name);
	for (to = from; to < path.p + path.n && *to != '&'; to++) {
	}
	return slice_of(from, (size_t)(to - from));
}

/* The names were checked when the store was opened: they need no escapes.
 * "default" is implied, and servers before 1.11 refuse the field Partition. */
static void add_field(struct consul_buf *b, const char *name,
		      struct slice value)
{
	if (value.n > 0 && !slice_eq(value, slice_str("default"))) {
		buf_str(b, name);
		buf_add(b, value.p, value.n);
		buf_str(b, "\",");
	}
}

void place_operations(struct http_call *call)
{
	/* Keys and values cannot contain this, as their quotes are escaped. */
	static const char start[] = "{\"KV\":{";
	struct slice ns = txn_param(call, "&ns=");
	struct slice partition = txn_param(call, "&partition=");
	struct slice rest = slice_of(call->body.p, call->body.n);
	struct consul_buf body = {0};
	const uint8_t *op;

	if (ns.n + partition.n == 0 || call->body.failed) {
		return;
	}
	while ((op = memmem(rest.p, rest.n, start, strlen(start))) != NULL) {
		size_t n = (size_t)(op - rest.p) + strlen(start);

		buf_add(&body, rest.p, n);
		add_field(&body, "\"Namespace\":\"", ns);
		add_field(&body, "\"Partition\":\"", partition);
		rest = slice_of(rest.p + n, rest.n - n);
	}
	buf_add(&body, rest.p, rest.n);
	buf_free(&call->body);
	call->body = body;
}

bool place_needs_probe(const struct http_call *call)
{
	return call->client->enterprise_epoch != call->client->epoch &&
	       txn_param(call, "&ns=").n > 0;
}

void place_probe_path(const struct http_call *call, struct consul_buf *b)
{
	const char *query = strchr((const char *)call->path.p, '?');

	PRE(query != NULL);
	buf_str(b, "/v1/kv/kvmirror-no-such-key?keys&");
	buf_str(b, query + 1);
}
