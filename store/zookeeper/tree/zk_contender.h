/* zk_contender.h: the names of the znodes that contend for a lock. Pure: no
 * I/O.
 *
 *   /app/l                      the lock's key
 *   /app/l/lock-<id>-<number>   a contender: an ephemeral sequential znode
 *
 * The server gives out the numbers, in ascending order. The contender with the
 * lowest one has the lock. The id is random. By it a client finds its contender
 * when the reply to the create, which contains the number, was lost.
 *
 * Only an ephemeral znode ends with its holder, and it cannot have children. So
 * a lock with at_key has no contender, and excludes them:
 *
 *   /app/l               ephemeral, with the holder's value
 *   /app/l.lock-<token>  its witness, also ephemeral. Writes that rely on the
 *                        lock check this name, because it is never used again
 */
#ifndef KV_ZK_CONTENDER_H
#define KV_ZK_CONTENDER_H

#include "store/base/slice.h"

/* Length of the stem, the name without the number: "lock-", 32 hexadecimal
 * digits, "-". */
#define ZK_CONTENDER_STEM 38
/* Size of a buffer for a whole name: a number of up to 11 characters, and a
 * NUL.
 */
#define ZK_CONTENDER_MAX (ZK_CONTENDER_STEM + 12)

/* Writes the stem for a random id of 128 bits. */
void zk_contender_stem(char out[ZK_CONTENDER_STEM + 1], uint64_t a, uint64_t b);

/* The path of the witness of the lock at `path`, in the arena, with a NUL after
 * it. p is NULL if memory is out. */
struct slice zk_contender_witness(struct arena *a, struct slice path,
				  uint64_t token) KV_MUSTCHECK;

/* Likewise the znode that exists as long as the lock is held: the contender of
 * this name, or the witness if the name is "". */
struct slice zk_contender_fence(struct arena *a, struct slice lock,
				const char *contender,
				uint64_t token) KV_MUSTCHECK;

struct zk_contenders {
	/* The lowest contender with our stem, and another one with it. There
	 * are two when a create was repeated because its reply was lost.
	 * n == 0: there is none. */
	struct slice mine;
	struct slice extra;
	/* The contender that ours must wait for: the greatest one below `mine`,
	 * or the greatest of all when there is none of ours. n == 0: none. */
	struct slice before;
};

/* Finds our contenders, and the one before them, in the names of the children
 * of the lock's key. Other names are skipped. When bound.n > 0, `before` is the
 * greatest one below `bound`. The results are slices out of `names`. */
void zk_contenders_read(const struct slice *names, size_t n, struct slice stem,
			struct slice bound, struct zk_contenders *out);

/* The lowest contender above `bound`, or of all when bound.n == 0. The result
 * has n == 0 when there is none. */
struct slice zk_contenders_lowest(const struct slice *names, size_t n,
				  struct slice bound);

#endif /* KV_ZK_CONTENDER_H */
