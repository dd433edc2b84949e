/* slashes.h: finds names that gain or lose a slash, because the two URIs of a
 * route do not have the same raw_prefix. */
#ifndef KV_SLASHES_H
#define KV_SLASHES_H

#include "store/store.h"

/* What all stored names begin with, as a new string. */
char *slashes_start_of(const struct uri *u) KV_MUSTCHECK;

/* Do the stored prefixes of two etcds differ only in their slashes? Then every
 * key is renamed, and `text` says how. The stores need not be open. */
bool slashes_differ(const struct store *source, const struct store *target,
		    char *text, size_t cap);

/* Does the key get two slashes in a row where the source has one? */
bool slashes_are_doubled(const struct store *source, const struct store *target,
			 struct slice key);

#endif /* KV_SLASHES_H */
