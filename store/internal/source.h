/* source.h: what only some sources need: stores that can only be read, and
 * those whose parents have ACLs and counters. Except for the calls about
 * parents, these also work on an object from store_name(). */
#ifndef KV_SOURCE_H
#define KV_SOURCE_H

#include "store/store.h"

struct store_parent;

/* KV_BAD_ARGUMENT: the store can only be a source, and the text says why. */
int store_check_writable(const struct store *st,
			 struct kv_err *err) KV_MUSTCHECK;

/* `write` for the table of such a store. store_write() refuses before that. */
int source_refuse_write(struct store *st, struct store_write *req);

/* Do its keys come from standard input or a pipe? Then they never change. */
bool store_is_stream(const struct store *st);

/* Is it etcd's snapshot, or a member's database? */
bool store_is_snapshot(const struct store *st);

/* Is a request waiting for a large file to be read? That time must not count
 * against a timeout. `st` and `percent` may be NULL. */
bool store_is_loading(const struct store *st, unsigned *percent);

/* Where the keys come from that are written to a store. */
struct store_original {
	const struct store *store;
	/* NULL, or the parents of a backup that is being restored (backup.h).
	 * STORE_PROTECT_PARENTS then follows the writes. */
	const struct store_parents *restored;
};

/* If `copy` copies ACLs, each parent that its writes have to create gets the
 * ACL that it has in the original. That includes the prefix. The original's
 * store and parents must outlive those writes. If its store does not answer, a
 * write does nothing, and fails with that error and KV_TAG_SOURCE. If it has
 * deleted such a parent, the puts below that fail with KV_KEY_MODIFIED, so that
 * the caller reads those keys again. */
void store_take_acls_from(struct store *copy, struct store_original original);

/* A number that changes with the ACL of the prefix, or 0 if there is none. No
 * watch reports that, but each scan reads it, and so does each question for the
 * store's latest index. */
uint64_t store_prefix_acl_version(const struct store *st);

/* Is told the counter of each parent whose children change, as soon as any
 * watch of the store has read it. That is before the watch returns those
 * changes. A znode that is found missing is reported too, with `is_deleted`.
 * What happens while no watch is open is not reported. */
struct store_counter_listener {
	struct list link; /* list_remove() ends the reports */
	/* The parent is valid during the call. It has an `index`, but no ACL.
	 * If the store copies ACLs, `hides_acl` is set to say so. */
	void (*report)(struct store_counter_listener *l,
		       const struct store_parent *parent);
};

/* Does nothing for a store without counters. Remove the listener before the
 * store is closed. */
void store_listen_to_counters(struct store *st,
			      struct store_counter_listener *l);

#endif /* KV_SOURCE_H */
