/* consul_write.h: a write in progress, shared by the files of this folder. */
#ifndef KV_CONSUL_WRITE_H
#define KV_CONSUL_WRITE_H

#include "store/consul/read/consul_fetch.h"

/* Values of consul_sent.op: the operation checks the lock that the write relies
 * on, or puts its note. */
#define CONSUL_LOCK_CHECK SIZE_MAX
#define CONSUL_NOTE (SIZE_MAX - 1)
/* One operation of a write becomes at most so many in the transaction. */
#define CONSUL_OPS_EACH 3

/* One operation of the transaction. */
struct consul_sent {
	size_t op;  /* number of the write's operation that it belongs to */
	bool entry; /* the answer has an entry for it */
};

struct consul_writing {
	struct consul *c;
	struct store_write *req;
	struct arena arena;
	struct fetch fetch;
	struct consul_item *items; /* one for each operation */
	struct consul_item *deletes;
	size_t n_deletes;
	bool checks_inside;	     /* see consul_can_check_inside() */
	struct consul_item *holders; /* puts whose holder must be known */
	bool leased_puts;
	struct slice lock_key, note_key; /* as stored */
	/* id of the lease that leased puts belong to; 0: none */
	uint64_t lease;
	struct consul_sent *sent;
	size_t n_sent;
	struct http_call call;
	struct name_search *search; /* if `call` was refused; else NULL */
	uint64_t index;
	uint64_t epoch;
};

int consul_write(struct store *st, struct store_write *req);
void consul_write_cancel(struct store_write *req);

/* Must we know which session holds the key before this put? Only for a put that
 * expects a version: a key that is absent has no holder, and a put without a
 * guard deletes the key first. */
bool consul_needs_holder(const struct consul *c, const struct store_op *op);

/* Can the transaction itself check that the keys to be deleted exist? They need
 * a guard for that, and there must be room for one more operation each. */
bool consul_can_check_inside(const struct consul_writing *w);

/* Writes the transaction into call.body and sent[]: first the check of the
 * lock, then the operations in their order, then the note. An unguarded delete
 * of a missing key is left out. */
void consul_compose(struct consul_writing *w);
/* The put as an operation that leaves the key's session as it is. */
struct txn_op consul_put_of(const struct consul_writing *w, size_t i);
/* The check of the lock that the write relies on. */
struct txn_op consul_lock_check_of(const struct consul_writing *w);

/* Ends a write whose transaction was refused. PRE: it has operations. */
void consul_write_refused(struct consul_writing *w);

/* Sends the write's only put by itself, because it is larger than a transaction
 * may be. PRE: consul_compose was called. */
void consul_put_large(struct consul_writing *w);

/* consul_withhold.c. The time is shorter than the hour after which a route
 * retries keys that were too large. */
#define CONSUL_WITHHOLD_MS ((uint64_t)30 * 60 * 1000)

/* The leader has stepped down during a large write. */
struct consul_election {
	uint64_t at_ms;
	bool is_blamed; /* the write counts as the cause, and is withheld */
};

/* KV_TOO_LARGE: the write must not be sent, because one like it has recently
 * made the leader step down. */
int consul_check_withheld(const struct consul_writing *w,
			  struct kv_err *err) KV_MUSTCHECK;
/* w->call has failed with *err. Records it if the leader has stepped down. If
 * the write has caused that, and was surely not done, replaces the error. */
void consul_blame_write(const struct consul_writing *w, struct kv_err *err);

/* Both end the write and free `w`. consul_write_fail: nothing was done, or with
 * KV_UNKNOWN_OUTCOME nobody knows. consul_write_succeed: each operation's
 * status is set already. */
void consul_write_fail(struct consul_writing *w, const struct kv_err *why);
void consul_write_succeed(struct consul_writing *w);
/* Likewise, when the request has all its results. */
void consul_write_end(struct consul_writing *w);

#endif /* KV_CONSUL_WRITE_H */
