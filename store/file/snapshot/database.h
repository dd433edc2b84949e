/* database.h: etcd's database file, as a snapshot or as a member has it: checks
 * the file, and reads its changes in the order of their revisions.
 *
 * All calls block, and fail with KV_BROKEN, KV_NO_MEMORY or KV_CANCELED. */
#ifndef KV_DATABASE_H
#define KV_DATABASE_H

#include <stdatomic.h>
#include <sys/stat.h>

#include "store/file/snapshot/bolt.h"
#include "store/file/snapshot/record.h"

#define DATABASE_MAX_GIB 16

struct database {
	const atomic_bool *is_canceled; /* may be NULL; ends a long call */
	/* Other threads may read this. */
	atomic_uint_least64_t bytes_read; /* about how far loading is */

	bool has_checksum;  /* otherwise it is a member's file */
	uint64_t compacted; /* the revision of the last compaction, or 0 */
	struct stat seen;
	struct bolt bolt;
	struct bolt_bucket changes;
};

/* Checks the checksum, and the structure apart from the changes: a walk checks
 * those. `fd` remains the caller's. */
int database_open(struct database *d, int fd, struct kv_err *err) KV_MUSTCHECK;

struct change {
	struct record_place place;
	struct record record;
	uint64_t offset; /* of the record in the file */
	uint32_t size;
};
/* Returns KV_OK, an error or BOLT_STOP. */
typedef int (*database_visit)(void *ctx, const struct change *change,
			      struct kv_err *err);
/* Visits the changes after a place; NULL: all of them. */
int database_walk(struct database *d, const struct record_place *after,
		  database_visit visit, void *ctx,
		  struct kv_err *err) KV_MUSTCHECK;

/* Reads a record that a walk has shown into `buf`, which has `size` bytes. */
int database_read(const struct database *d, uint64_t offset, uint8_t *buf,
		  size_t size, struct record *out,
		  struct kv_err *err) KV_MUSTCHECK;
/* Call it after reading: fails if the file has been written since it was
 * opened.
 */
int database_check_unchanged(const struct database *d,
			     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_DATABASE_H */
