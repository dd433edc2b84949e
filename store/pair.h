/* pair.h: what a store holds for a key, and where an answer came from. store.h
 * explains keys and indexes.
 *
 * Attrs are what a backend stores beside a value: Consul's Flags, ZooKeeper's
 * ACL and the difference between null and empty data. They are opaque bytes
 * that only the same kind of backend understands. Equal attrs have equal bytes,
 * and the backend's defaults are empty. A store that was opened with
 * STORE_ATTRS returns attrs with every value, and a put writes both. This
 * copies a pair completely between two stores of one kind. Without the flag,
 * attrs are not returned, and a put writes the defaults.
 *
 * An ACL costs a request of its own, so attrs have it only with acls=copy in
 * the URI. With STORE_COPIES_ACLS, the caller says when it needs one: see
 * `acl_stamp` and `lacks_acl`.
 */
#ifndef KV_STORE_PAIR_H
#define KV_STORE_PAIR_H

#include "store/base/key_lease.h"
#include "store/base/slice.h"

/* The version of one key, for guarded writes. Compare two versions with
 * store_version_eq() only: they have no order. */
struct store_version {
	uint64_t a; /* etcd: mod revision; Consul: ModifyIndex; SQLite:
		       revision; ZooKeeper: data version + 1; 0: none */
	uint64_t b; /* ZooKeeper: czxid; else 0 */
};

static inline bool store_version_eq(struct store_version x,
				    struct store_version y)
{
	return x.a == y.a && x.b == y.b;
}

/* A key with its value. A backend leaves zero what it does not know. The
 * members from `version` on contain no pointers, so a copy needs no care for
 * them. */
struct store_pair {
	struct slice key;
	struct slice value; /* empty if only names were requested */
	struct slice attrs; /* likewise, or without STORE_ATTRS */
	uint64_t index;	    /* of the key's last change */
	struct store_version version;
	/* For a backend whose versions do not show it: the index at which the
	 * key was created. Read it with store_pair_created(). */
	uint64_t created;
	/* ZooKeeper: changes when the ACL is set, and when the znode is created
	 * again. 0: the attrs only change with the version. */
	uint64_t acl_stamp;
	/* If it is `leased`. etcd gives the TTL only with STORE_LEASE_TTLS. */
	struct key_lease lease;
	/* ZooKeeper: a sequential child would get at least this number. */
	uint32_t counter;
	/* The store refuses to show this key and the keys below it. Value,
	 * attrs and version are empty. Keys below it that are not returned may
	 * exist. If index is 0, it is unknown whether this key exists. */
	bool unreadable;
	/* Value and attrs were left out: see store_scan.spare_values. */
	bool bare;
	/* The key was deleted, and index is that of the delete. Only returned
	 * to a scan with `with_gone`. */
	bool gone;
	/* With STORE_LEASES, even if only names were requested: whether the key
	 * is leased, and whether it is on this store object's lease. */
	bool leased;
	bool own_lease;
	/* The key is bound to a lease or session other than this store
	 * object's. Set regardless of the flags of store_open. In Consul this
	 * is any session that holds the key, even if the key outlives it. May
	 * be missing if only names were requested. */
	bool other_lease;
	/* ZooKeeper: the znode has null data, and has or had children. It may
	 * exist only to hold them. */
	bool directory;
	/* Without STORE_HIDDEN, the store would not show the key. */
	bool hidden;
	/* Consul: a session has held the key, and none does now. May be missing
	 * if only names were requested. */
	bool is_released;
	/* ZooKeeper: the znode has children, and data that is empty but not
	 * null. */
	bool is_empty_parent;
	/* The store copies ACLs, but `attrs` were made without reading it. */
	bool lacks_acl;
};

/* The index at which the key was created; 0: not known. It tells an edit from a
 * key that was deleted and created again. Consul may know it only if values
 * were requested. */
static inline uint64_t store_pair_created(const struct store_pair *pair)
{
	if (pair->unreadable) {
		return 0;
	}
	return pair->version.b != 0 ? pair->version.b : pair->created;
}

/* The name of the key that is exactly at the store's prefix, not below it. (In
 * ZooKeeper this is the prefix's own znode, if its data is not null.) Calls
 * that name keys accept it if the store has a prefix, or is SQLite. Directories
 * do not contain it, with one exception: if the store was opened with
 * STORE_PREFIX_VALUE, a scan of the whole tree ("") begins with it. A watch of
 * a directory never reports it: to follow it, watch it as a single key. */
#define STORE_PREFIX_KEY "."

#define STORE_IDENTITY_MAX 64

/* Which server and which history an answer came from.
 *
 * To find out whether a store still has the history that was seen earlier,
 * compare `identity` with the saved one, `index` with the largest index seen,
 * and the versions of some known keys. */
struct store_origin {
	/* A NUL-terminated string chosen by the backend. It is "" while the
	 * store holds nothing to derive it from (for example, the prefix does
	 * not exist). With caps.hierarchical it comes from the prefix's node,
	 * and also changes when a client recreates that. */
	char identity[STORE_IDENTITY_MAX];
	uint64_t index; /* the store's latest index when it answered */
	/* Counts the connections of this store object, from 1. While it stays
	 * the same, all answers came from the same server or cluster without an
	 * interruption. */
	uint64_t epoch;
	/* A number that stays the same while the server runs uninterrupted;
	 * 0: the server has none. If a later answer confirms the same run (see
	 * store_scan.since), the history has continued from the earlier answer,
	 * and no backup was restored in between. */
	uint64_t run;
};

#endif /* KV_STORE_PAIR_H */
