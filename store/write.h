/* write.h: writes many keys at once, each with its own condition. libkv's puts
 * and deletes are built on this call. The rules for requests in store.h apply.
 */
#ifndef KV_STORE_WRITE_H
#define KV_STORE_WRITE_H

#include "store/pair.h"
#include "store/request.h"

enum store_op_kind { STORE_OP_PUT, STORE_OP_DELETE };

/* The condition of an operation. */
enum store_guard {
	STORE_GUARD_NONE,
	STORE_GUARD_ABSENT, /* the key does not exist */
	STORE_GUARD_VERSION /* the key has exactly the version `expect` */
};

/* One operation of a write, with its result. */
struct store_op {
	enum store_op_kind kind;     /* [in] */
	enum store_guard guard;	     /* [in] */
	struct store_version expect; /* [in] for STORE_GUARD_VERSION */
	struct slice key;	     /* [in] */
	struct slice value;	     /* [in] put */
	struct slice attrs;	     /* [in] put; empty: the defaults. Must be
					empty without STORE_ATTRS */
	/* [in] put: bind the key to the store's lease (see store_lease). A put
	 * without this makes a leased key a plain one. */
	bool leased;
	/* [in] with `leased`. With caps.named_leases, an ID other than 0 takes
	 * the place of the store's lease. See also caps.records_leases. */
	struct key_lease lease;
	/* [in] put with STORE_GUARD_VERSION: the key has `other_lease`; unbind
	 * it from there. Only Consul needs this, and only if the store was
	 * opened without STORE_LEASES: there a put alone leaves the key with
	 * the session that holds it. */
	bool unbind;
	/* [in] delete, in a tree of nodes: 0, or the length of a key above this
	 * one. From that key down, parents without data are deleted with their
	 * last child, no matter who created them. */
	size_t purge_from;
	/* [in] put with STORE_GUARD_VERSION: the key keeps its ACL, whichever
	 * `attrs` have. */
	bool keeps_acl;
	/* [in] put: the store may have had the key before, with an ACL that the
	 * writer does not know. */
	bool comes_back;
	/* [in] 0, or with STORE_GUARD_VERSION the store_pair.acl_stamp that the
	 * key must still have. out: its stamp, if the write has changed that.
	 */
	uint64_t acl_stamp;
	/* out: KV_OK if this operation was done. These mean that it was not:
	 *   KV_KEY_EXISTS     STORE_GUARD_ABSENT, and the key exists
	 *   KV_KEY_MODIFIED   STORE_GUARD_VERSION, and the key has another
	 *                     version (or, for a put, does not exist)
	 *   KV_KEY_NOT_FOUND  a delete, and the key does not exist
	 *   KV_TOO_LARGE, KV_INVALID_KEY, KV_DENIED
	 *                     the server refuses this key or value
	 *   KV_NO_SPACE       the server has no space for this put
	 *   KV_CANCELED       another operation of the write failed
	 * KV_UNKNOWN_OUTCOME: it may have been done or not. */
	int status;
	struct store_version version; /* out: after a put that was done */
	uint64_t index; /* out: the operation's index, if it was done */
};

/* Private to the store: a write's position in a pipeline; see store_turn.c. */
struct store_write_turn {
	struct store_write *ahead;    /* until that write has ended */
	struct store_write *follower; /* likewise */
	bool sent;
	bool lost; /* the write ahead has failed */
	struct sched_task task;
};

/* Private to the store: the lock that a write depends on. */
struct store_write_lock {
	struct slice key; /* empty: there is none */
	uint64_t token;
};

/* Writes a batch of operations on distinct keys. err.status of the request:
 *   KV_OK            All operations were done. A delete without a guard may
 *                    have found no key: its own status says so.
 *   KV_KEY_MODIFIED, KV_KEY_EXISTS, KV_KEY_NOT_FOUND, KV_TOO_LARGE,
 *   KV_INVALID_KEY   An operation failed. With caps.atomic nothing was done,
 *                    unless the write is `loose`; else the operations with
 *                    status KV_OK were done.
 *   KV_UNKNOWN_OUTCOME
 *                    The write was sent, and the answer is missing or does not
 *                    say whether it was done: an etcd that runs out of space
 *                    may apply a write and still return an error. See the
 *                    status of each operation, and `settled`.
 *   KV_CANNOT_LOCK   The lock that lock_key and lock_token name, or that of
 *                    store_fence(), is no longer held, or the lease of a
 *                    leased operation is gone. Nothing was done.
 *   KV_NOT_REACHABLE, KV_CANCELED, KV_DENIED, KV_NO_SPACE, KV_TIMED_OUT, ...
 *                    With caps.atomic nothing was done; else see the status of
 *                    each operation.
 * The call itself returns KV_TOO_LARGE if there are more operations or bytes
 * than caps allow, KV_BAD_ARGUMENT if a key occurs twice, and KV_CANNOT_LOCK if
 * an operation is leased and the store has no lease. */
struct store_write;
typedef void (*store_write_cb)(struct store_write *req);
struct store_write {
	struct store_req req;
	struct store_op *ops; /* [in], with their results */
	size_t n_ops;
	/* [in] 0, or the origin.epoch of the answers that the guards were made
	 * from. If the connection was lost since then, nothing is sent, and the
	 * call fails with KV_NOT_REACHABLE. The caller can then check whether
	 * the store still has the same history. */
	uint64_t epoch;
	/* [in] An operation whose guard fails need not stop the others: they
	 * may be applied without it. Those that are applied take effect in one
	 * step, so no reader sees only some of them. The limit is
	 * caps.max_loose operations. On a link with high latency, one such
	 * write saves many round trips. */
	bool loose;
	/* [in] A scan has shown that the store probably has no key in the range
	 * from the smallest to the largest key of the operations. A backend may
	 * then check this with one condition for all of them. The result is the
	 * same as with one for each. */
	bool in_gap;
	/* [in] Empty, or the key of a lock and its fencing token. Unless the
	 * lock is still held with this token, the write does nothing and fails
	 * with KV_CANNOT_LOCK. The lock may belong to another store object. The
	 * check counts as one operation toward the limit. */
	struct slice lock_key;
	uint64_t lock_token;
	/* [in] Only after store_fence(): empty, or a key that does not exist
	 * yet in the tree of `locks`. It is put in the same transaction: if any
	 * operation is done, the note is written. It may also be written if
	 * none is done. Its bytes count toward caps.max_bytes. If the server
	 * refuses the note, the write fails, and no operation is blamed. */
	struct slice note_key;
	struct slice note_value;
	/* [in] Another write may be sent behind this one. */
	bool leads;
	/* [in] NULL, or a write that is in flight, has none of these keys, and
	 * has room for this one: see store_room_behind(). */
	struct store_write *behind;
	/* out, with KV_CANCELED: nothing was done, because it could not follow
	 * the write that `behind` names. Send it again. */
	bool out_of_turn;
	/* out, with KV_UNKNOWN_OUTCOME: the server has finished with the write,
	 * and answers reads. A read shows the outcome without waiting for
	 * caps.write_timeout_ms. */
	bool settled;
	/* out, with KV_CANNOT_LOCK: a lease that an operation names is gone. */
	bool lacks_lease;
	store_write_cb cb;
	void *data;		    /* the caller's */
	struct kv_err err;	    /* out */
	struct store_origin origin; /* out, if a server answered */
	struct slice record;	    /* private: the key that stores the lock */
	struct store_write_turn turn;  /* private */
	struct store_write_lock lock;  /* private */
	struct store_subtree *subtree; /* private */
};
int store_write(struct store *st, struct store_write *req) KV_MUSTCHECK;

/* ---- several writes in flight -------------------------------------------- */

/* Concurrent writes are applied in any order. To keep them in order without
 * waiting a round trip for each answer, send a write behind another one
 * (store_write.behind). The server does not apply it until it has applied or
 * refused the write ahead.
 *
 * If the write ahead fails, the one behind it ends with `out_of_turn`, with two
 * exceptions. Behind a loose write that was partly applied, etcd may apply a
 * write that has already been sent. And etcd and ZooKeeper check only one key
 * of the write ahead, so they are misled if another client makes the same
 * change to it.
 *
 * Returns how many operations a loose write may have behind `ahead` now.
 * `deletes`: there is a delete among them. 0: wait for the answer to `ahead`.
 * Neither write may have a lock_key. */
uint32_t store_room_behind(const struct store_write *ahead, bool deletes);

/* ---- fences -------------------------------------------------------------- */

/* Makes every later write through `st` depend on a lock: unless it is still
 * held with this token, the write does nothing and fails with KV_CANNOT_LOCK.
 * `locks` is the store object that holds the lock. It uses the same servers,
 * may have another prefix, and may be closed before `st`.
 *
 * Unlike those with a lock_key, these writes may be sent behind each other, and
 * may carry a note. The limits of `st` leave room for the check and one note.
 * The fence stays until `st` is closed.
 *
 * KV_CANNOT_LOCK: `locks` does not hold the lock with this token.
 * KV_BAD_ARGUMENT: `st` has a fence already, or another backend. KV_NO_MEMORY.
 */
int store_fence(struct store *st, const struct store *locks, struct slice key,
		uint64_t token, struct kv_err *err) KV_MUSTCHECK;

/* The most that a note (store_write.note_key) may add to a write with a single
 * operation, beside the length of that operation's key. store_check() leaves
 * this much room. */
#define STORE_NOTE_ROOM 552

#endif /* KV_STORE_WRITE_H */
