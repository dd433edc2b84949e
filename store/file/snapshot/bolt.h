/* bolt.h: reads a bbolt file, the database of etcd.
 *
 * The file is an array of pages. The newer of the two meta pages at its start
 * names the root bucket. A bucket is a B+tree of branch and leaf pages, or, if
 * it is small, one leaf inside its parent's value.
 *
 * Nothing in the file is trusted. All calls block. */
#ifndef KV_BOLT_H
#define KV_BOLT_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* A page with its overflow. etcd's values are far smaller. */
#define BOLT_NODE_MAX ((size_t)256 << 20)
#define BOLT_DEPTH_MAX 32

struct bolt {
	int fd;
	uint32_t page_size;
	uint64_t pages; /* that are in use, or free */
	uint64_t root;
};

struct bolt_item {
	struct slice key, value; /* valid during the visit */
	uint64_t offset;	 /* of the value in the file */
	bool is_bucket;
};

/* Where a bucket's tree begins. */
struct bolt_bucket {
	uint64_t root;		/* a page; 0: the bucket is inline */
	uint64_t inline_offset; /* in the file */
	size_t inline_size;
};

/* Does the file have the signature of either meta page? */
bool bolt_is_file(int fd);

/* These fail with KV_BROKEN if the file is damaged or cannot be read, and with
 * KV_NO_MEMORY. */

/* `size` is the length of the database, without what may follow it. */
int bolt_open(struct bolt *b, int fd, uint64_t size,
	      struct kv_err *err) KV_MUSTCHECK;
int bolt_read(const struct bolt *b, uint64_t offset, void *to, size_t n,
	      struct kv_err *err) KV_MUSTCHECK;
/* PRE: item->is_bucket. */
int bolt_bucket_of(const struct bolt_item *item, struct bolt_bucket *out,
		   struct kv_err *err) KV_MUSTCHECK;

/* A visit returns KV_OK, an error, or this to end the walk without one. */
#define BOLT_STOP (-1)
typedef int (*bolt_visit)(void *ctx, const struct bolt_item *item,
			  struct kv_err *err);
/* Visits the items whose keys are greater than `after`, in ascending order. */
int bolt_walk(const struct bolt *b, const struct bolt_bucket *bucket,
	      struct slice after, bolt_visit visit, void *ctx,
	      struct kv_err *err) KV_MUSTCHECK;

/* Fails with KV_BROKEN and "the file is damaged: ...". */
int bolt_damaged(struct kv_err *err, const char *fmt, ...) KV_PRINTF(2, 3);

#endif /* KV_BOLT_H */
