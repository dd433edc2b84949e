/* etcd_near.h: guesses how far a page of a scan will reach. No I/O.
 *
 * For each page, etcd looks at every key up to the end of the requested range,
 * whatever the limit. If all pages were requested up to the end of the
 * directory, the server's work would grow with the square of the tree. So a
 * page is requested with an end that is probably a little behind its last key.
 *
 * The guess is made from the page before: the distance between two keys is
 * likely to stay the same. Where it does not, the answer has fewer keys than
 * were requested, or none. The first does no harm. After the second, the same
 * page is requested again, with an end that is further away.
 */
#ifndef KV_ETCD_NEAR_H
#define KV_ETCD_NEAR_H

#include "store/base/hash.h"
#include "store/etcd/client/etcd_pb.h"

/* What the pages of a scan have shown. Fill it with zeros before the first one.
 *
 * To compute distances, a part of each key is read as a number. Its digits are
 * the bytes that occur there, in their order: "0" to "9" in decimal names. */
struct etcd_near {
	struct kv_hash last; /* of the last page's last key */
	/* The last page had all keys up to the guessed end. A gap between two
	 * directories is likely to follow. */
	bool ended;
	/* The last gap: the first byte in which the keys before and after it
	 * differ; 0: not known. */
	size_t gap;
	size_t wide_gap; /* the last one that was before the number, likewise */
	size_t common;	 /* bytes that all keys of the last page begin with */
	size_t at;	 /* the number begins at this byte of a key */
	unsigned n_digits;    /* its length */
	unsigned base;	      /* a digit is less than this; 0: no byte */
	uint64_t most;	      /* a number is less than this; 0: no page yet */
	uint64_t step;	      /* the average distance of two keys */
	uint64_t digits[4];   /* a set: the bytes that are digits */
	uint64_t in_names[4]; /* a set: the bytes that occur anywhere */
};

/* Learns from a page that begins behind the key `after` (empty: the first).
 * `tries` is the number of ends that were too near for it. */
void etcd_near_learn(struct etcd_near *near, struct slice after, unsigned tries,
		     const Etcdserverpb__RangeResponse *page);

/* The end of a range that begins behind `last`, the last key of the page before
 * it, and probably has `want` keys or more. `tries` is the number of ends that
 * have proved too near. The result is in the arena, or it is `all`, the end of
 * the directory. p is NULL if memory is out. */
struct slice etcd_near_end(const struct etcd_near *near, struct arena *a,
			   struct slice last, struct slice all, uint64_t want,
			   unsigned tries) KV_MUSTCHECK;

/* The latest pages of a store. Each page is a request of its own, and finds out
 * by its start which page came before it. Several scans may read the same keys:
 * so a page is not forgotten when the next one has come. */
struct etcd_scans {
	struct etcd_near all[32];
	size_t next; /* the one that is forgotten next */
};

/* What was known after the page that ended with this key; NULL: nothing. */
const struct etcd_near *etcd_scans_find(const struct etcd_scans *s,
					struct slice last);
void etcd_scans_keep(struct etcd_scans *s, const struct etcd_near *near);

#endif /* KV_ETCD_NEAR_H */
