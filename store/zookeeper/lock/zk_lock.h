/* zk_lock.h: what the files of locks share.
 *
 *   zk_lock.c          the calls of store.h, lost connections, the end
 *   zk_lock_call.c     sends several requests together, collects the answers
 *   zk_lock_acquire.c  read the queue --> create a contender --> read the queue
 *                        ^                   |-- ours is the lowest: ours
 *                        |                   `-- else watch the one before it
 *                        `--- it is gone, or is no real contender ---'
 *   zk_lock_release.c  read the queue --> delete the contender, and the parents
 *                      that nobody needs any more
 *
 * Each lock has its own ZooKeeper session (zk_lasting.h) with the timeout of
 * the lock (ttl_ms, as the server grants it). The session is closed with the
 * lock. When the session expires, the lock is lost.
 */
#ifndef KV_ZK_LOCK_H
#define KV_ZK_LOCK_H

#include "store/zookeeper/client/zk_attrs.h"
#include "store/zookeeper/client/zk_lasting.h"
#include "store/zookeeper/tree/zk_contender.h"
#include "store/zookeeper/tree/zk_impl.h"

/* How often a request begins again because others changed the same znodes. */
#define ZK_LOCK_TRIES 20

enum zk_lock_stage {
	ZK_LOCK_TAKING,	   /* the lock was requested */
	ZK_LOCK_OURS,	   /* we have it */
	ZK_LOCK_RELEASING, /* its znodes are being deleted */
	ZK_LOCK_ENDED	   /* its session is being closed */
};

/* One request, and its answer. */
struct zk_lock_call {
	struct zk_call call;
	struct zk_locking *k;
	int error; /* the server's answer; for a multi: that of the part that
		      failed */
	struct zk_stat stat;
	struct slice data; /* GET_DATA: its first bytes; GET_ACL: the vector; in
			      k->scratch */
	bool null;
	struct slice *names; /* GET_CHILDREN; in k->scratch */
	size_t n_names;
};

/* One lock, from the request for it to its release. */
struct zk_locking {
	struct list link; /* in zk->locks */
	struct zk *zk;
	struct store_lock_req *req; /* the request to be answered, or NULL */
	bool unlocking;		    /* `req` is an unlock */
	enum zk_lock_stage stage;
	struct zk_lasting_session session;
	struct arena arena;
	struct slice parent;  /* path of the lock's key */
	bool at_key;	      /* the key is our znode, and `mine` stays empty */
	struct slice witness; /* with at_key, once the key is ours: its path */
	char stem[ZK_CONTENDER_STEM + 1];
	char mine[ZK_CONTENDER_MAX];   /* our contender; "": not known */
	char before[ZK_CONTENDER_MAX]; /* the one that we wait for; "": none */
	/* A znode with the name of a contender that is not ephemeral, so that
	 * it has no lock. All between it and ours are of this kind. "": none */
	char bound[ZK_CONTENDER_MAX];
	struct zk_attrs acl; /* of the znodes that it creates; in `arena` */
	size_t existing;     /* segments of the key that exist, for a create */
	bool sent;	     /* a create was sent: our contender may exist */
	bool waiting;	     /* for an event of `before` */
	bool fired;	 /* the event came before the answer to the request that
			    set the watch was handled */
	bool is_watched; /* a renewal has set a watch on our znode */
	unsigned tries;	 /* see ZK_LOCK_TRIES */
	uint64_t queue_read_ms; /* when the last read of the queue was sent */
	uint64_t lock_id;	/* of its store_hold */
	uint64_t token;

	/* RELEASING */
	bool deleting;	   /* a delete was sent */
	bool with_parents; /* ... that includes parents */
	bool swept; /* the contender was deleted without parents once, and
		       the parents were looked at again since */
	int32_t *versions; /* data versions of the parents */

	struct kv_err result;	/* the answer to `req` */
	struct kv_err conn_err; /* why there is no connection */
	struct sched_timer deadline;

	/* The requests under way, see zk_lock_begin */
	struct zk_lock_call *calls;
	size_t n_calls;
	size_t cap_calls;
	size_t pending;
	uint64_t asked_ms;   /* when they were sent */
	bool lost;	     /* the connection was lost; down() follows */
	bool server_unfit;   /* the server cannot serve; another one may */
	struct kv_err fault; /* no memory, or an answer that cannot be read */
	struct arena scratch;
	void (*answered)(struct zk_locking *k);
};

/* ---- zk_lock_call.c ---- */

/* Requests are sent in rounds: call zk_lock_begin, a zk_lock_add function for
 * each request, and zk_lock_send. answered() is called when all of them were
 * answered, and finds the answers in k->calls. When the connection is lost, the
 * stage begins again on the next one. */
void zk_lock_begin(struct zk_locking *k,
		   void (*answered)(struct zk_locking *k));
/* Adds a request. The caller appends its body to the result. */
struct jute_out *zk_lock_add(struct zk_locking *k, enum zk_op op);
/* Adds a request whose body is a path, or a path and whether to set a watch. */
void zk_lock_add_path(struct zk_locking *k, enum zk_op op, struct slice path);
void zk_lock_add_read(struct zk_locking *k, enum zk_op op, struct slice path,
		      bool watch);
/* Sends the round. Fails the lock when there was no memory for a path. PRE: the
 * connection is up. */
void zk_lock_send(struct zk_locking *k);
/* Cancels the round: answered() is not called. */
void zk_lock_forget(struct zk_locking *k);
/* The path of a contender, in scratch; for an empty name, the lock's key. */
struct slice zk_lock_path(struct zk_locking *k, struct slice name);
/* The first `n` segments of the path of the lock's key. */
struct slice zk_lock_ancestor(const struct zk_locking *k, size_t n);
/* The number of segments of that path. */
size_t zk_lock_depth(const struct zk_locking *k);
/* Finds contenders among the names in the answer to calls[i]. */
void zk_lock_contenders(const struct zk_locking *k, size_t i,
			struct zk_contenders *out);
/* Does this answer show an ephemeral znode of the lock's session? */
bool zk_lock_owns(const struct zk_locking *k, const struct zk_lock_call *c);
/* Copies the name of a contender. */
void zk_lock_copy_name(char to[ZK_CONTENDER_MAX], struct slice name);

/* ---- zk_lock_acquire.c ---- */

/* Reads the queue of contenders, and does what is necessary to get the lock.
 * PRE: the connection is up. */
void zk_lock_read_queue(struct zk_locking *k);

/* ---- zk_lock_release.c ---- */

/* Deletes our contender and parents that nobody needs. PRE: the connection is
 * up, and the stage is RELEASING. */
void zk_lock_release(struct zk_locking *k);

/* ---- zk_lock.c ---- */

/* The lock is ours, as of the last read of the queue. */
void zk_lock_acquired(struct zk_locking *k);
/* The lock cannot be had, and k->result says why. Deletes our contender, if
 * there may be one, and then answers the request. */
void zk_lock_refuse(struct zk_locking *k);
/* The connection is lost, and k->conn_err says why. */
void zk_lock_down(struct zk_locking *k);
/* Calls zk_lock_refuse with the server's error as the reason. */
void zk_lock_fail(struct zk_locking *k, int error, struct slice path);
/* Answers the request with k->result and closes the session. */
void zk_lock_end(struct zk_locking *k);

#endif /* KV_ZK_LOCK_H */
