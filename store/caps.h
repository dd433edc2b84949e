/* caps.h: the capabilities of a store. In the comments of other headers,
 * caps.NAME is a member of struct store_caps. */
#ifndef KV_STORE_CAPS_H
#define KV_STORE_CAPS_H

#include "store/base/slice.h"
#include "store/base/status.h"

struct store;

/* What a backend can do, and its limits. The values stay the same while the
 * store is open, with these exceptions: a limit may become smaller, and max_ops
 * and max_loose larger, when the server's real limit becomes known;
 * names_tell_versions may become true when the size of values becomes known;
 * write_timeout_ms may grow when the store gets a lease; store_fence() lowers
 * the limits. Call store_capabilities() again to see a change.
 */
struct store_caps {
	bool atomic;	/* a write is done completely or not at all */
	bool resumable; /* the server can report the changes since an old
			   index */
	/* The server reports deletes. If false, the backend infers them from
	 * keys that are missing when it reads the tree again. */
	bool told_deletes;
	bool asks_by_name; /* a watch then reads each of these keys by name */
	/* Several writes may be in flight at once. They are applied in order,
	 * and none is applied after one that fails. */
	bool ordered;
	bool sorted_keys;  /* scans are cheap: nothing has to be collected and
			      sorted first */
	bool hierarchical; /* keys are paths in a tree of nodes (ZooKeeper) */
	bool utf8_keys;	   /* keys must be UTF-8 text */
	bool leases;	   /* store_lease and store_op.leased work */
	bool read_only;	   /* this URI can only be read */

	/* Limits; 0 means no limit. */
	uint32_t max_ops; /* operations in a write; one with a guard counts
			     once */
	/* Operations in a `loose` write; never less than max_ops. 0: as
	 * max_ops. */
	uint32_t max_loose;
	size_t max_bytes; /* keys, values and attrs of a write together */
	size_t max_value; /* one value; the server may have a lower limit */
	size_t max_key;	  /* one stored key, with the prefix */
	/* The limit for a write with a single put, if that may exceed
	 * max_bytes; otherwise 0. */
	size_t max_alone;

	/* KV_DENIED for an operation concerns only its key. If false, the
	 * credentials may be refused for everything. */
	bool denies_keys;
	/* When the answer to a write is lost, the server may still apply the
	 * write for this long. After that, it has been applied or never will
	 * be. */
	uint32_t write_timeout_ms;
	/* If a watch would resume from more than this many indexes back, a scan
	 * of the tree is cheaper for the server. (etcd's cost of catching up
	 * grows with the square of the distance.) 0: resuming is always
	 * cheaper. */
	uint64_t resume_max;
	uint32_t scan_page; /* the best number of keys for a page */
	/* A scan with names_only is cheaper than one with values, and returns
	 * each key's index and version. It returns the lease as well, unless a
	 * key's version changes whenever its lease changes. */
	bool names_tell_versions;
	/* A watch reads the whole tree when it starts, even if it only watches
	 * for future changes. May be known only after the first scan. */
	bool watch_reads_all;
	/* If not 0: for each leased put, the server may check every key of the
	 * lease, and its other clients wait meanwhile. Keep the checks of one
	 * write below this limit. It is not enforced.
	 */
	uint32_t max_lease_checks;
	/* The attrs of a znode with null data and the default ACL. */
	struct slice null_attrs;
	/* The store has no indexes of its own: each store object makes them up.
	 * Compare two indexes only if they have the same origin.run. */
	bool local_indexes;
	/* A key's attrs can change while its version stays, as ACLs do. */
	bool unversioned_attrs;

	/* Each of these four lets a mirror skip a check. None follows from
	 * another capability. */

	/* A listing fails rather than leave out a key that may not be read. */
	bool lists_all_or_fails;
	/* A watch that is given all known keys compares each of them with the
	 * store, and fails with KV_HISTORY_LOST if one went back. */
	bool watch_finds_restore;
	/* The origin's identity is that of the prefix's node, so it changes
	 * whenever that node is created again. */
	bool identifies_prefix;
	/* store_pair_created() works for pairs that are read with their values.
	 * A watch shows that a key was created again by reporting its delete,
	 * by version.b, or by store_change.recreated. */
	bool records_creation;

	/* The server keeps its last writes in memory by count, whatever their
	 * size, so many large ones would exhaust it. */
	bool retains_writes;
	/* It can bear somewhat larger ones, if each has a long round trip to
	 * itself. */
	bool bears_lone_writes;
	/* The server spends less on one loose write into a gap
	 * (store_write.in_gap) than on the same keys in several ordinary
	 * writes. */
	bool fills_gaps;

	/* A put may name any lease that was granted: see store_op.lease. */
	bool named_leases;
	/* The store saves store_op.lease with the key, which never expires. */
	bool records_leases;
};

const struct store_caps *store_capabilities(const struct store *st);

/* Does its backend have a URI option of this name? */
bool store_takes_option(const struct store *st, const char *name);

/* Checks, without any I/O, whether this store can hold a key of this name with
 * a value of this size. If not, returns KV_INVALID_KEY or KV_TOO_LARGE, and err
 * says why. */
int store_check(const struct store *st, struct slice key, size_t value_size,
		struct kv_err *err) KV_MUSTCHECK;
/* The same for a value with attrs of this size. */
int store_check_attrs(const struct store *st, struct slice key,
		      size_t value_size, size_t attrs_size,
		      struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STORE_CAPS_H */
