/* refused.h: keys whose names the server refuses, by rules that only it knows.
 * Reads return such a key as unreadable, and writes fail with KV_INVALID_KEY.
 * It is not installed. */
#ifndef KV_STORE_REFUSED_H
#define KV_STORE_REFUSED_H

#include "store/internal/unreadable.h"

#define STORE_REFUSED_REASON \
	"the server refuses this name; rename or exclude the key"

/* For a key that could not be read or written: is its name the reason? */
static inline bool store_has_refused_name(const struct store *st,
					  struct slice key)
{
	const char *why = store_why_unreadable(st, key);

	return why != NULL && strcmp(why, STORE_REFUSED_REASON) == 0;
}

#endif /* KV_STORE_REFUSED_H */
