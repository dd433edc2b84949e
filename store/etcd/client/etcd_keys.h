/* etcd_keys.h: translates keys and directories to etcd's keys and ranges, and
 * back. No I/O.
 *
 *   prefix /app     key /x/y --> /app/x/y    dir /x --> [/app/x/ , /app/x0)
 *   raw_prefix app/ key /x/y --> app/x/y     dir /x --> [app/x/  , app/x0)
 *                   key /    --> app/
 */
#ifndef KV_ETCD_KEYS_H
#define KV_ETCD_KEYS_H

#include "store/base/slice.h"

struct etcd_keys {
	struct slice prefix; /* "" or "/app"; or the value of raw_prefix */
	bool raw;
};

/* A range of stored keys: `start` and all keys after it that are less than
 * `end`. If `end` is empty, only the key `start`. If `end` is "\0", there is no
 * upper limit. (These are etcd's rules.) */
struct etcd_range {
	struct slice start;
	struct slice end;
};

/* The stored form of a key, in the arena. p is NULL if memory is out. The key
 * must begin with '/' or be STORE_PREFIX_KEY. A NUL follows it in memory:
 * together they are the smallest key behind it. */
struct slice etcd_keys_store(const struct etcd_keys *k, struct arena *a,
			     struct slice key) KV_MUSTCHECK;

/* The reverse. The result points into p (the last byte of a raw prefix may be
 * overwritten with '/'), or is a copy in the arena. It is empty if the stored
 * key is not in the tree. If memory is out, p is NULL and n is not 0. */
struct slice etcd_keys_relative(const struct etcd_keys *k, struct arena *a,
				uint8_t *p, size_t n) KV_MUSTCHECK;

/* The range of all keys below dir ("" or "/a") after the key `after`, which may
 * be empty. False: memory is out. */
bool etcd_keys_range(const struct etcd_keys *k, struct arena *a,
		     struct slice dir, struct slice after,
		     struct etcd_range *out) KV_MUSTCHECK;

#endif /* KV_ETCD_KEYS_H */
