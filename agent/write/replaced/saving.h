/* saving.h: puts values into an SQLite store before they are destroyed
 * elsewhere. A rejoin (agent/read/switch/rescue.h) and a route (replaced.h)
 * both save in this way.
 *
 *   read the keys in the file --> write the values --> cb
 *
 * A value is saved with its ACL or Flags. A manifest (store/internal/backup.h)
 * says so, because a key without attrs could also be from a release that saved
 * none. Only an empty file gets that manifest.
 *
 * If the file has a key with another value, one of the two is put at ASIDE
 * KEY~HASH. When `cb` reports success, the values are on the disk.
 */
#ifndef KV_SAVING_H
#define KV_SAVING_H

#include "conf/conf.h"
#include "store/internal/backup.h"
#include "store/store.h"

/* The limits of one request. A single pair may have more bytes. */
#define SAVING_KEYS 1000
#define SAVING_BYTES ((size_t)512 * 1024)

struct saved_pair {
	struct slice key, value, attrs;
	bool leased;
	struct key_lease lease;
	/* For the log of deleted values. */
	struct slice source_key;
	bool is_deleted;
	bool is_from_source; /* so are its attrs */
	size_t order;	     /* private */
};

/* Zero it, and set the members marked [in]. */
struct saving {
	struct store *file;	  /* [in] */
	const char *aside;	  /* [in] a prefix, or "" */
	bool newest_wins;	  /* [in] else a key keeps its first value */
	struct saved_pair *pairs; /* [in] oldest first; they get sorted */
	size_t n;		  /* [in] 1 to SAVING_KEYS */
	void (*cb)(struct saving *s); /* [in] called once, perhaps at once */
	struct kv_err err;
	size_t written; /* values that were added to the file */

	/* private */
	struct arena arena;
	struct store_scan scan;
	struct store_op *ops; /* those that are not sent yet */
	size_t n_ops;
	struct store_write write;
	struct store_backup manifest;
};

/* Which attributes come with the values that are read from this store. */
enum store_kept saving_kept_of(const struct store *from);
/* Opens the store file at `path`, which the first write creates. */
int saving_open_as(const struct store_registry *registry, struct sched *sched,
		   enum store_kept kept, const char *path, struct store **file,
		   struct kv_err *err) KV_MUSTCHECK;
/* The same for values that are read from the store `from`. */
int saving_open(const struct store_registry *registry, const struct store *from,
		const char *path, struct store **file,
		struct kv_err *err) KV_MUSTCHECK;

/* About how much the pairs add to a file that lacks their keys. */
uint64_t saving_bytes(const struct saved_pair *pairs, size_t n);

void saving_start(struct saving *s);

#endif /* KV_SAVING_H */
