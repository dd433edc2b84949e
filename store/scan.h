/* scan.h: reads pairs page by page. libkv's reads are built on this call.
 * The rules for requests in store.h apply. */
#ifndef KV_STORE_SCAN_H
#define KV_STORE_SCAN_H

#include "store/pair.h"
#include "store/request.h"

/* ---- the result ---------------------------------------------------------- */

/* The znodes that a scan of a directory has read although they are no keys. */
struct store_skipped {
	uint64_t znodes;
	uint64_t bytes; /* of names and data */
};

/* A page of pairs, in ascending bytewise order of their keys, without
 * duplicates. The callback that receives a page must free it with
 * store_page_free(). */
struct store_page {
	struct arena arena; /* the memory of the pairs and their bytes */
	struct store_pair *pairs;
	size_t n;
	bool more; /* there may be more keys after the last one */
	/* The page shows the tree as it was at this index. origin.index, the
	 * store's latest index, may be larger. */
	uint64_t at;
	struct store_origin origin;
	/* The server has run uninterrupted since the answer that
	 * store_scan.since came from. */
	bool unbroken;
	uint64_t
	    total; /* with store_scan.unslashed: how many names there are */
	/* With store_scan.count and `more`: about how many keys follow after
	 * this page; 0: not known. */
	uint64_t left;
	/* A list, or NULL. It may lack keys if only names were requested. */
	struct store_dropped *dropped, *dropped_last;
	/* With store_scan.lease_left: when the last lease of these keys ends
	 * unless it is renewed. 0: not known. */
	uint64_t lease_left_ms;
	struct store_skipped skipped;
	/* Only for kvmirror itself: see internal/page_nodes.h. */
	struct store_node *nodes, *nodes_last;
};

/* NULL is allowed. */
void store_page_free(struct store_page *page);

/* An attribute that is worth a warning when a copy loses it. */
enum store_attr {
	STORE_ATTR_NONE = 0,
	STORE_ATTR_FLAGS = 1 /* Consul: Flags other than 0 */
};

/* A key with such an attribute that its `attrs` do not contain. */
struct store_dropped {
	struct store_dropped *next;
	struct slice key;
	enum store_attr attr;
	bool leased; /* see store_pair */
};

/* ---- the request --------------------------------------------------------- */

/* Reads a page of pairs. There are two ways to select them:
 *   - `dir`: the pairs below this directory. For the next page, set `after` to
 *     the last key of this one.
 *   - `keys`: the pairs of these keys, if they exist. The keys must be sorted
 *     and distinct, at most caps.max_ops of them. The answer is one page.
 *
 * If a named key is not in the page, it does not exist: the server was asked
 * for this key in a consistent read (unless `local` is set). A named key that
 * the credentials may not read is in the page, marked unreadable. This does not
 * hold for a scan of a directory: some servers silently leave out what may not
 * be read. */
struct store_scan;
typedef void (*store_scan_cb)(struct store_scan *req);
struct store_scan {
	struct store_req req;
	struct slice dir;	  /* [in] ignored if `keys` is set */
	struct slice after;	  /* [in] empty: from the start */
	const struct slice *keys; /* [in] or NULL */
	size_t n_keys;
	uint32_t limit; /* [in] most keys in the page; 0: as many as the backend
			   prefers */
	/* [in] desired size of the page; 0: 4 MiB. A page has at least one
	 * pair, whatever its size. */
	size_t max_bytes;
	/* [in] 0: read the current state. Otherwise read the state at this
	 * index, or fail with KV_HISTORY_LOST if the server no longer has it. A
	 * backend that cannot read old states returns the current one; page->at
	 * says which it is. */
	uint64_t at;
	bool names_only; /* [in] leave out the values. This is the cheapest way
			    to see which keys exist */
	/* [in] with `dir`: the backend may leave out values where that is
	 * cheaper, and marks those pairs as `bare`. */
	bool spare_values;
	/* [in] with names_only and `dir`: the backend may also leave each
	 * pair's index and version at 0. Consul then reads no key by itself. */
	bool spare_indexes;
	bool local; /* [in] the answer may be out of date */
	/* [in] with `dir`: also report how many keys follow (store_page.left).
	 * For SQLite and ZooKeeper this takes some time with the first page. */
	bool count;
	bool with_gone; /* [in] with `keys`: also return deleted keys that the
			   backend remembers */
	/* [in] Only page->origin is needed, and the page may lack pairs. With
	 * names_only and limit 1, this is the cheapest way to learn the store's
	 * latest index. dir, after and keys must be empty. */
	bool origin_only;
	uint64_t since; /* [in] 0, or origin.run of an earlier answer: sets
			   page->unbroken */
	/* [in] Instead of the tree, find names that the URI leaves out only
	 * because a '/' is missing. Without a prefix, these are all names that
	 * do not begin with '/'. With the prefix "/a", they are the names that
	 * begin with "a/". The page has the first of them, as it is stored, and
	 * their number in `total`. dir, after, keys and limit are ignored.
	 * KV_CALL_NOT_SUPPORTED: this backend has no such names. */
	bool unslashed;
	/* [in] with STORE_COPIES_ACLS: read the ACLs. Each one takes a request,
	 * which costs the server as much as 20 small values. */
	bool with_acls;
	/* [in] with `keys`: set page->lease_left_ms. Only etcd can, with a
	 * request for each leased key. */
	bool lease_left;
	store_scan_cb cb;
	void *data;	   /* the caller's */
	struct kv_err err; /* out */
	/* out: the callback must free it; NULL after an error */
	struct store_page *page;
};
int store_scan(struct store *st, struct store_scan *req) KV_MUSTCHECK;

#endif /* KV_STORE_SCAN_H */
