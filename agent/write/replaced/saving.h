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
 *
 * No value in the file is ever lost, except with `saves_space`. Each key may
 * then put only one more value aside, in its "last slot", whose HASH is zero.
 * Once that is taken, a new value overwrites the one before it. A key that
 * would add more than `room` to the file is skipped.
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
	size_t order; /* private */
};

/* Zero it, and set the members marked [in]. */
struct saving {
	struct store *file;	  /* [in] */
	const char *aside;	  /* [in] a prefix, or "" */
	bool newest_wins;	  /* [in] else a key keeps its first value */
	bool saves_space;	  /* [in] needs `newest_wins` */
	uint64_t room;		  /* [in] with `saves_space`; counts down */
	struct saved_pair *pairs; /* [in] oldest first; they get sorted */
	size_t n;		  /* [in] 1 to SAVING_KEYS */
	void (*cb)(struct saving *s); /* [in] called once, perhaps at once */
	struct kv_err err;
	size_t written;	  /* values that were added to the file */
	size_t rewritten; /* values that took the place of one in the file */
	size_t dropped;	  /* values that a newer one of their key displaced */
	size_t skipped;	  /* values that did not fit into `room` */

	/* private */
	struct arena arena;
	struct store_scan scan;
	struct slice *taken_slots; /* sorted */
	size_t n_taken_slots;
	struct store_op *ops; /* those that are not sent yet */
	size_t n_ops;
	struct store_write write;
	struct store_backup manifest;
};

/* Opens the store file at `path`, which the first write creates, for values
 * that are read from the store `from`. */
int saving_open(const struct store_registry *registry, const struct store *from,
		const char *path, struct store **file,
		struct kv_err *err) KV_MUSTCHECK;

/* About how much the pairs add to a file that lacks their keys. */
uint64_t saving_bytes(const struct saved_pair *pairs, size_t n);

void saving_start(struct saving *s);

#endif /* KV_SAVING_H */
