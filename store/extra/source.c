/* source.c: returns what a backend has declared about a read-only store. */
#include "store/extra/source.h"

#include "store/store_ops.h"

int store_check_writable(const struct store *st, struct kv_err *err)
{
	if (st->only_source == NULL) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "%s can only be a source: %s",
		       st->uri->shown, st->only_source);
}

bool store_is_stream(const struct store *st)
{
	return st->is_stream;
}
