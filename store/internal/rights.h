/* rights.h: what a store does with keys that the credentials may not read. It
 * is not installed.
 *
 *              a listing                       a watch
 *   etcd       is refused as a whole           reports every change
 *   Consul     leaves them out                 reports that they are hidden
 *   ZooKeeper  leaves out what is below them   reports nothing
 *   a folder   leaves out what is below them   reports that they are hidden
 *
 * Only a read by name shows them as unreadable at every store.
 */
#ifndef KV_STORE_RIGHTS_H
#define KV_STORE_RIGHTS_H

#include "store/store.h"

/* May a key exist although a listing lacks it? */
static inline bool store_listings_hide_keys(const struct store *st)
{
	return store_capabilities(st)->denies_keys &&
	       !store_capabilities(st)->lists_all_or_fails;
}

/* May a watch pass the index of a change without reporting it? */
static inline bool store_may_withhold_changes(const struct store *st)
{
	const struct store_caps *caps = store_capabilities(st);

	return !caps->told_deletes && !caps->local_indexes;
}

/* Does it do so without any sign, then or later? A watch that cannot resume
 * compares all keys, and so finds out by itself. */
static inline bool store_withholds_silently(const struct store *st)
{
	return store_may_withhold_changes(st) &&
	       store_capabilities(st)->resumable;
}

/* A number that changes when the store has logged in with other credentials. */
unsigned store_logins(const struct store *st);

/* The store's open watches may have stopped reporting some keys. They continue,
 * but watches that are opened later do not share them. */
void store_distrust_watches(struct store *st);

#endif /* KV_STORE_RIGHTS_H */
