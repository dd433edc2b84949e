/* source.h: stores that can only be read. These calls also work on an object
 * from store_name(). */
#ifndef KV_SOURCE_H
#define KV_SOURCE_H

#include "store/store.h"

/* KV_BAD_ARGUMENT: the store can only be a source, and the text says why. */
int store_check_writable(const struct store *st,
			 struct kv_err *err) KV_MUSTCHECK;

/* Do its keys come from standard input or a pipe? Then they never change. */
bool store_is_stream(const struct store *st);

#endif /* KV_SOURCE_H */
