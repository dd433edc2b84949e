/* zk_walk.h: reads the znodes below a directory and returns them in ascending
 * bytewise order of their paths.
 *
 *   directory --children--> names, sorted --> node, subtree, node, subtree ...
 *   "a", "a-x", "a/b": a node comes before its subtree. Names like "a-x" come
 *   between them, because '-' is less than '/'.
 *
 * The walk is a list of entries in that order: znodes to be read, directories
 * to be listed, and listings that are not used up. Requests for the entries
 * near the front are sent in batches. The front is returned once its znode was
 * read. zk_ahead.h says how many requests are under way.
 *
 * Memory: the listings on the way to the front, one struct for each znode that
 * may be under way and half as many more, and 8 MB of data. That may become 17
 * MB when values turn out larger than the ones before them.
 */
#ifndef KV_ZK_WALK_H
#define KV_ZK_WALK_H

#include "store/store.h"
#include "store/zookeeper/client/zk_read.h"

struct zk_walk;

/* Sends the walk's requests: to a session, or, in a test, to a tree in memory.
 */
struct zk_reader {
	void (*start)(struct zk_reader *r, struct zk_read *read);
	void (*cancel)(struct zk_reader *r, struct zk_read *read);
	bool fast;	  /* a batch is one request (multiRead) */
	size_t values;	  /* most values in a batch; 0: no limit */
	size_t node_size; /* bytes per znode in recent replies; 0: none yet */
};

/* The `cancel` of a reader that sends to a session. */
static inline void zk_reader_cancel(struct zk_reader *r KV_UNUSED,
				    struct zk_read *read)
{
	zk_read_cancel(read);
}

struct zk_walk_params {
	struct sched *sched;
	struct zk_reader *reader; /* must outlive the walk */
	struct slice dir;   /* absolute path, "/" or "/a"; it is not returned
			       itself */
	struct slice after; /* absolute path: only return what comes after it;
			       n == 0: everything */
	/* When n_paths > 0: read these paths in place of a directory. They must
	 * be sorted and distinct. */
	const struct slice *paths;
	size_t n_paths;
	bool acls; /* also read the ACLs */
	/* Only read names: the nodes have nothing but their path. A directory
	 * that may not be listed looks like a znode without children. */
	bool names_only;
	/* Where values are large, read the Stat of a znode in place of its
	 * data. */
	bool spare_values;
	/* List a directory only when its Stat shows how many children it has.
	 * Otherwise some are listed together with reading them. */
	bool careful;
	/* Only a few znodes will be needed, so read little ahead, until
	 * zk_walk_give passes the walk on. */
	bool few;
	/* The front is known, or the walk has failed. Called on a later turn.
	 */
	void (*moved)(struct zk_walk *w);
	void *data;
};

struct zk_walk_node {
	struct slice path;
	/* ZK_OK; ZK_NO_NODE: the znode does not exist (any more); ZK_NO_AUTH:
	 * it exists but may not be read, nor may anything below it. `data` then
	 * has the Stat alone. */
	int error;
	struct zk_data data;
	bool bare;	  /* it has data, which was not read */
	struct slice acl; /* the vector of GET_ACL, with params.acls */
};

/* Prepares a walk; zk_walk_go begins it. NULL: no memory. */
struct zk_walk *zk_walk_open(const struct zk_walk_params *p) KV_MUSTCHECK;
/* Cancels what is under way and frees the walk. w may be NULL. */
void zk_walk_free(struct zk_walk *w);

/* Sends the requests that are due. Does nothing after the walk has failed. */
void zk_walk_go(struct zk_walk *w);

/* The znode at the front, valid until the next call. NULL: it was not read yet
 * (call zk_walk_go and wait for moved()), the walk is at its end
 * (zk_walk_is_done), or it has failed (zk_walk_err). */
const struct zk_walk_node *zk_walk_front(struct zk_walk *w);
/* Removes the front. PRE: zk_walk_front returned it. */
void zk_walk_pop(struct zk_walk *w);
bool zk_walk_is_done(struct zk_walk *w);
const struct kv_err *zk_walk_err(const struct zk_walk *w);

/* Everything that the walk has returned since the last call, or has found
 * missing, was true at this zxid or later. 0: it has returned nothing since. */
int64_t zk_walk_low(struct zk_walk *w);

/* Passes the walk on to another user, by replacing `moved` and `data`. */
void zk_walk_give(struct zk_walk *w, void (*moved)(struct zk_walk *w),
		  void *data);
void *zk_walk_data(const struct zk_walk *w);
/* About how much memory the walk takes. */
size_t zk_walk_bytes(const struct zk_walk *w);

/* ---- walks that are kept for the next page (zk_scan.c) ------------------- */

struct zk_walks {
	struct list idle;
	size_t n;
	struct sched_timer timer;
};

#endif /* KV_ZK_WALK_H */
