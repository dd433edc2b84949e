/* session_limit.h: a limit on the names of the keys on a store's lease. It is
 * not installed.
 *
 * When a session ends, ZooKeeper 3.6 and later writes the paths of all its
 * ephemeral znodes into one record of its log. If that exceeds twice
 * jute.maxbuffer, no server can read it: the ensemble stops serving, and its
 * members do not start again (ZOOKEEPER-4306). The server refuses no write for
 * this, so the caller has to count. */
#ifndef KV_STORE_SESSION_LIMIT_H
#define KV_STORE_SESSION_LIMIT_H

#include "store/store.h"

/* In bytes; 0: there is no limit. */
uint64_t store_session_limit(const struct store *st);

/* How much of the limit a key takes: its whole path, and a 32-bit length. */
static inline uint64_t store_session_bytes(const struct store *st,
					   struct slice key)
{
	return sizeof(int32_t) + store_uri(st)->prefix_n + key.n;
}

#endif /* KV_STORE_SESSION_LIMIT_H */
