/* source.h: what only some sources need: stores that can only be read, and
 * those whose parents have counters. Except for the calls about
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

/* Is a request waiting for a large file to be read? `st` and `percent` may be
 * NULL. */
bool store_is_loading(const struct store *st, unsigned *percent);
/* When the store last got further with a request that may not have ended yet,
 * or 0. A timeout counts from then. `st` may be NULL. */
uint64_t store_progress_ms(const struct store *st);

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
