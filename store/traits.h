/* traits.h: what kvmirror's own backends promise beyond struct store_caps,
 * which cannot grow. This header is not installed.
 *
 * Each trait lets the agent skip a check, so a backend without any is safe.
 * Never conclude a trait from a capability: somebody else's backend may have
 * the one without the other. */
#ifndef KV_STORE_TRAITS_H
#define KV_STORE_TRAITS_H

#include "store/store_ops.h"

/* A backend adds these to st->flags in `open`. internal/README.md lists all
 * bits. */
enum store_trait {
	/* A listing fails rather than leave out a key that may not be read. */
	STORE_LISTS_ALL_OR_FAILS = 1 << 8,
	/* A watch that is given all known keys compares each of them with the
	 * store, and fails with KV_HISTORY_LOST if one went back. */
	STORE_WATCH_FINDS_RESTORE = 1 << 9,
	/* The origin's identity is that of the prefix's node, so it changes
	 * whenever that node is created again. */
	STORE_IDENTIFIES_PREFIX = 1 << 10,
	/* It shows when a key was created; see internal/creation.h. */
	STORE_RECORDS_CREATION = 1 << 11
};

static inline bool store_has_trait(const struct store *st,
				   enum store_trait trait)
{
	return (st->flags & (unsigned)trait) != 0;
}

#endif /* KV_STORE_TRAITS_H */
