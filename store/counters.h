/* counters.h: copies the counters of sequential names.
 *
 * A ZooKeeper client can ask the server to append the parent's next sequence
 * number to the name of a new znode ("/queue/n-0000000042"). A copy of the
 * parent has a counter of its own, which begins at 0: a client that moves to
 * the copy would get names that exist already, or that come before older ones.
 * store_raise_counters() raises the counters of the copy to those of the
 * original. Nothing can lower them.
 *
 * The rules for requests in store.h apply.
 */
#ifndef KV_STORE_COUNTERS_H
#define KV_STORE_COUNTERS_H

#include "store/base/slice.h"
#include "store/request.h"

/* A counter that was not raised. */
struct store_behind {
	struct slice key; /* of the parent; "/" is the prefix */
	uint64_t next;	  /* the number that its next child would get */
	uint64_t wanted;  /* the same at `from` */
	char *refused;	  /* the server's error; NULL: too far behind */
};
#define STORE_BEHIND_MAX 100

struct store_counters;
struct store_raising;
typedef void (*store_counters_cb)(struct store_counters *req);
struct store_counters {
	struct store_req req;
	/* [in] The original, a store of the same backend. It must stay open
	 * until `cb`. */
	struct store *from;
	/* [in] The server raises a counter one step at a time. A counter that
	 * is more than this behind is left as it is, and listed. */
	uint64_t most;
	struct store_raising *raising; /* internal; leave it NULL */
	/* [in] or NULL: is the key copied? A parent is left alone unless it or
	 * a child is copied, or a child of any name would be. */
	bool (*carries)(void *ctx, struct slice key);
	/* [in] Change nothing: only list the counters that would stay behind.
	 */
	bool dry_run;
	/* [in] Also raise each counter above the numbers in the names of the
	 * parent's children. `from` may then be the store itself. A number that
	 * is out of reach is listed only if store_name_number() is sure of it,
	 * and the child was created after the index `since`. */
	bool names;
	uint64_t since;
	/* [in] with `names`, or NULL: the lowest value for the counter of this
	 * parent ("/" is the prefix). It covers children that are gone. */
	uint64_t (*least)(void *ctx, struct slice parent);
	void *ctx; /* for `carries` and `least` */
	store_counters_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* out, even after an error: how many counters were raised, and by how
	 * many steps in total. */
	uint64_t raised;
	uint64_t steps;
	uint64_t read; /* out: how many keys of `from` were looked at */
	/* out: counters that are still behind; the first STORE_BEHIND_MAX are
	 * in `behind`. Its memory is freed when the callback returns. */
	uint64_t n_behind;
	struct store_behind *behind;
	/* out, with `names`: the server is known to have no TTL znodes. */
	bool no_ttl;
};

/* Does the key end in a sequence number, which has ten digits? Sets *next to
 * the number after it. *sure is false if it could as well be a timestamp, or
 * the end of a longer number. */
bool store_name_number(struct slice key, uint64_t *next, bool *sure);

/* Can the counters of `st` be raised to those of `from`? */
bool store_has_counters(const struct store *st, const struct store *from);
/* KV_CALL_NOT_SUPPORTED: store_has_counters() is false. Also the errors of a
 * scan and of a write. */
int store_raise_counters(struct store *st,
			 struct store_counters *req) KV_MUSTCHECK;

#endif /* KV_STORE_COUNTERS_H */
