/* garbled.h: keys whose real names a store does not reveal. It is not
 * installed.
 *
 * Consul stores names that are not UTF-8, but its JSON replaces each invalid
 * byte. Such a key cannot be read. Scans and watches return it as unreadable,
 * with STORE_GARBLED_BYTE in place of each of those bytes. */
#ifndef KV_STORE_GARBLED_H
#define KV_STORE_GARBLED_H

#include "store/base/slice.h"

#define STORE_REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */
/* The '?' sets the key apart from one whose name really has U+FFFD there. */
#define STORE_GARBLED_BYTE STORE_REPLACEMENT "?"

#define STORE_GARBLED_REASON                                                  \
	"its name is not valid UTF-8, so Consul does not list it correctly; " \
	"rename or delete the key"

/* How many bytes come before the first garbled one; key.n if there is none. */
static inline size_t store_ungarbled_length(struct slice key)
{
	const uint8_t *at = NULL;

	if (key.n > 0) {
		at = memmem(key.p, key.n, STORE_GARBLED_BYTE,
			    strlen(STORE_GARBLED_BYTE));
	}
	return at == NULL ? key.n : (size_t)(at - key.p);
}

/* For a key that cannot be read: is its name the reason? */
static inline bool store_is_garbled(struct slice key)
{
	return store_ungarbled_length(key) < key.n;
}

#endif /* KV_STORE_GARBLED_H */
