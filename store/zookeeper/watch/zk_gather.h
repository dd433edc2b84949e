/* zk_gather.h: collects the changes that a watch has found, and returns them in
 * the order of their indexes.
 *
 *   found, in any order --> heap --(index <= limit)--> staged --> batch
 *                             `-- values beyond a memory limit are freed, and
 *                                 read again when they are staged
 *
 * The limit comes from the code that finds changes: all changes up to this
 * index have been found.
 *
 * The changes that a resume has found are one unit. The batches of a unit are
 * marked as partial, and the position stays in front of the unit until its end.
 */
#ifndef KV_ZK_GATHER_H
#define KV_ZK_GATHER_H

#include "store/store_ops.h"

enum zk_change_kind {
	ZK_CHANGE_PUT,
	ZK_CHANGE_UNREADABLE, /* a put of a key that may not be read */
	ZK_CHANGE_DELETE,
	ZK_CHANGE_INFERRED, /* a delete, inferred from a missing znode */
	/* The same for a key whose index is unknown. The server's present
	 * history may never have had it, so nothing can confirm its delete. */
	ZK_CHANGE_UNPROVABLE,
};

/* A change. Its key and its value stand in memory that it owns. */
struct zk_change {
	uint64_t index;
	uint64_t order; /* in which changes with the same index were found */
	struct store_version version;
	uint64_t acl_stamp;
	uint64_t owner; /* the session of an ephemeral znode; else 0 */
	enum zk_change_kind kind;
	bool dropped;	/* the value was freed and must be read again */
	bool wants_acl; /* the ACL must be read before it is returned */
	bool lacks_acl; /* see store_change */
	bool is_null;	/* the data is null */
	bool leased;
	bool unwitnessed; /* see store_change */
	bool skip; /* do not return it: the znode has changed since, and a later
		      change says how */
	struct slice key;
	uint8_t *value; /* value, then attrs; NULL: none, or dropped */
	size_t value_n; /* also valid when the value was dropped */
	size_t attrs_n;
	uint8_t bytes[];
};

struct zk_gather {
	struct zk_change **heap;
	size_t n;
	size_t cap;
	struct zk_change **staged; /* to be returned next, in order */
	size_t n_staged;
	size_t staged_cap;
	size_t staged_pos;
	uint64_t order;
	size_t value_bytes; /* memory for values */
	size_t bytes;	    /* memory for everything else */
	uint64_t position;  /* all changes up to this index were returned */
	uint64_t unit;	    /* index at which the present unit ends; 0: none */
	uint64_t inferred;  /* inferred deletes in the unit */
	uint64_t known;	    /* keys that they were inferred from */
	bool announced;	    /* a batch has reported the two numbers */
	bool has_only_parents; /* is reported with them: see store_batch */
};

/* Limits for value_bytes and bytes. */
#define ZK_GATHER_VALUES ((size_t)8 * 1024 * 1024)
#define ZK_GATHER_BYTES ((size_t)64 * 1024 * 1024)

void zk_gather_free(struct zk_gather *g);

/* These add a change that was found. NULL or false: no memory. */
struct zk_change *zk_gather_put(struct zk_gather *g, struct slice key,
				struct slice value, struct slice attrs,
				uint64_t index,
				struct store_version version) KV_MUSTCHECK;
bool zk_gather_unreadable(struct zk_gather *g, struct slice key,
			  uint64_t index) KV_MUSTCHECK;
bool zk_gather_delete(struct zk_gather *g, struct slice key, uint64_t index,
		      enum zk_change_kind kind) KV_MUSTCHECK;

/* Turns each ZK_CHANGE_INFERRED into a real delete. Call this when it is known
 * that clients deleted the missing znodes (zk_run.h). `unwitnessed`: no known
 * key is left. */
void zk_gather_confirm_deletes(struct zk_gather *g, bool unwitnessed);

/* True when the changes take more memory than a resume may use. */
bool zk_gather_is_full(const struct zk_gather *g);

/* Moves the next changes up to `limit` to `staged`, when that is empty. The
 * caller must then complete those with `dropped` or `wants_acl`, or set their
 * `skip`, before it calls zk_gather_take. False: no memory. */
bool zk_gather_stage(struct zk_gather *g, uint64_t limit) KV_MUSTCHECK;
/* The size of the staged values, including dropped ones. */
size_t zk_gather_staged_bytes(const struct zk_gather *g);
/* Frees the value of a put. It is read again when it is staged. */
void zk_gather_drop(struct zk_gather *g, struct zk_change *change);
/* Sets the value of a dropped change. False: no memory. */
bool zk_gather_fill(struct zk_gather *g, struct zk_change *change,
		    struct slice value, struct slice attrs) KV_MUSTCHECK;
/* Replaces the attrs of a put. False: no memory. */
bool zk_gather_set_attrs(struct zk_gather *g, struct zk_change *change,
			 struct slice attrs) KV_MUSTCHECK;
/* All changes up to the index `end` have been added, and form a unit. Call this
 * before the first of them is staged. `known`: how many keys were looked up to
 * infer deletes. */
void zk_gather_end_unit(struct zk_gather *g, uint64_t end, uint64_t known);

/* Returns the staged changes as a batch in *out, or NULL when there are none.
 * `limit` is the one that was given to zk_gather_stage. When no change up to it
 * is left, the position moves to it. Returns KV_OK or KV_NO_MEMORY. */
int zk_gather_take(struct zk_gather *g, uint64_t limit,
		   struct store_batch **out) KV_MUSTCHECK;

#endif /* KV_ZK_GATHER_H */
