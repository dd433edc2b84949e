/* export.h: sources that may be another store's export or dump, and so have
 * that store's names. It is not installed. */
#ifndef KV_STORE_EXPORT_H
#define KV_STORE_EXPORT_H

#include "store/store.h"

enum export_share { EXPORT_NO_KEY, EXPORT_SOME_KEYS, EXPORT_ALL_KEYS };

/* The keys that a source's URI selects. */
struct export_keys {
	const struct uri *uri;
	/* How many of them would it select with another prefix? `start` is such
	 * a prefix with a slash after it or, if `is_raw`, a raw_prefix. */
	enum export_share (*share)(const struct export_keys *keys,
				   const char *start, bool is_raw);
	const void *ctx;
};

/* Judges an export for the target with this URI, on any thread. */
typedef int export_check_fn(const struct export_keys *keys, const char *target,
			    struct kv_err *err);

/* Can the store turn out to be an export? */
bool store_reads_exports(const struct store *st);

/* Makes all reads fail while the store is an export that fails the check. Call
 * it once, before the first request. False: memory is out. PRE:
 * store_reads_exports(). */
bool store_check_exports(struct store *st, export_check_fn *check,
			 const char *target) KV_MUSTCHECK;

/* Is the named store an export or a dump? It reads the
 * file, and blocks meanwhile. A file that cannot be read yet may be one, so it
 * counts. PRE: it is not a stream. */
bool store_is_export(const struct store *st);

#endif /* KV_STORE_EXPORT_H */
