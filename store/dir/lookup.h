/* lookup.h: reads one key, without a listing. For the worker. */
#ifndef KV_DIR_LOOKUP_H
#define KV_DIR_LOOKUP_H

#include "store/dir/expanded.h"
#include "store/store_ops.h"

/* See relist_backend.read. The value is always read. */
int lookup_key(const struct store *st, struct folder *f,
	       struct expanded *expanded, struct store_pair *pair,
	       struct arena *a, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_DIR_LOOKUP_H */
