/* etcd_txn.h: functions that the files of writing share. */
#ifndef KV_ETCD_TXN_H
#define KV_ETCD_TXN_H

#include "store/etcd/client/etcd_impl.h"

/* A write that is under way. */
struct etcd_write {
	struct etcd_call call;
	struct etcd *e;
	struct store_write *req;
	struct arena arena; /* for the request, then for the answer */
	uint64_t lease;	    /* id of the store's lease, if an op is leased */
	bool names_lease;   /* an op has a lease of its own */
	size_t group; /* sent as nested transactions: ops in a group; else 0 */
	/* One condition guards all ops: there is no key from the first to the
	 * last one. */
	bool in_gap;
	bool each; /* this was refused: each op needs a guard of its own */
	/* The request, while its server is asked what it knows; else NULL. */
	uint8_t *frame;
	size_t frame_n;
	/* In the arena, after the write was denied; else NULL. */
	struct etcd_rights *rights;
	/* See etcd_full.c. */
	struct etcd_position before; /* seen before the write was sent */
	size_t n_reads;		     /* not 0: its keys are being read */
	/* See etcd_behind.c. */
	bool waits; /* for its turn: no call has been started */
	struct sched_timer head_start;
};

/* The parts of a Txn for one op. */
struct etcd_parts {
	Etcdserverpb__Compare compare;
	Etcdserverpb__RequestOp success;
	Etcdserverpb__RequestOp failure;
	union {
		Etcdserverpb__PutRequest put;
		Etcdserverpb__DeleteRangeRequest del;
	} u;
	Etcdserverpb__RangeRequest range;
};

static inline size_t etcd_lock_compares(const struct store_write *req)
{
	return req->lock.key.n > 0 ? 1 : 0;
}

static inline size_t etcd_ops_with_note(const struct store_write *req)
{
	return req->n_ops + (req->note_key.n > 0 ? 1 : 0);
}

/* ---- etcd_write.c */

/* Frees `w`, and gives its request back with the results that it has. */
void etcd_write_end(struct etcd_write *w);

/* Sets the status of all operations from the error of the write. */
void etcd_fail_ops(struct etcd_write *w);
/* Would the op be done if its key were `kv`? NULL: the key does not exist. */
bool etcd_guard_is_met(const struct store_op *op,
		       const Etcdserverpb__KeyValue *kv);

/* A compare has failed. Was it that of the write's lock? Then sets the results
 * of all operations. The lock's key is the first one that the answer has read.
 */
bool etcd_is_fenced(struct etcd_write *w, const Etcdserverpb__TxnResponse *m);

/* Sets the result of an operation from the answer to it. False: this is not an
 * answer to such an operation. */
bool etcd_op_done(struct store_op *op, const Etcdserverpb__ResponseOp *m,
		  uint64_t revision);
/* Sets the status of a guarded operation from the read of its key, after some
 * guard has failed. KV_CANCELED: it was not this one. Also sets the error of
 * the write, if it has none. False: this is not the answer to a read. */
bool etcd_guard_read(struct etcd_write *w, struct store_op *op,
		     const Etcdserverpb__ResponseOp *m);

/* ---- etcd_write_pack.c */

/* Sets the path and the frame of w->call. No frame: memory is out. */
void etcd_write_pack(struct etcd_write *w);
/* Fills in p->success: the put or delete. */
void etcd_fill_op(struct etcd_write *w, struct etcd_parts *p,
		  const struct store_op *op, ProtobufCBinaryData key);
/* Fills in p->compare, the guard, and p->failure, which reads the key. */
void etcd_fill_guard(struct etcd_parts *p, const struct store_op *op,
		     ProtobufCBinaryData key);
/* Adds the condition that the lock is still held. False: memory is out. */
bool etcd_fill_fence(struct etcd_write *w, Etcdserverpb__TxnRequest *m,
		     struct etcd_parts *p);
/* Fills in p->success: the put of the note. False: memory is out. */
bool etcd_fill_note(struct etcd_write *w, struct etcd_parts *p);

/* ---- etcd_full.c */

/* The server has answered the write with "database space exceeded". Finds out
 * whether it may have been done, and ends it. */
void etcd_full_check(struct etcd_write *w);

/* ---- etcd_gap.c */

/* The range of the stored keys of all ops, but for STORE_PREFIX_KEY: from
 * `low`, the smallest one, to just behind the largest one. In the arena. False:
 * memory is out. PRE: there is another key. */
bool etcd_span(struct etcd_write *w, ProtobufCBinaryData *low,
	       ProtobufCBinaryData *end);
/* Can one guard stand for those of all ops? */
bool etcd_gap_is(const struct etcd_write *w);
/* Adds the guard for all ops, whose keys are in the request already. `p` has
 * room for it. False: memory is out. */
bool etcd_gap_fill(struct etcd_write *w, struct etcd_parts *p,
		   Etcdserverpb__TxnRequest *m);

/* ---- etcd_rights.c */

/* The write has failed, as its request says. If the server has denied it, asks
 * for which keys, and then ends it. False: the caller has to end it. */
bool etcd_rights_ask(struct etcd_write *w) KV_MUSTCHECK;

/* ---- etcd_behind.c */

#define ETCD_BEHIND_COMPARES 2U
/* May the write be sent now? If not, ops->turn is called when that may have
 * changed. PRE: the write ahead has not failed. */
bool etcd_has_turn(const struct etcd_write *w);
/* For etcd_call.left of a write that leads. */
void etcd_behind_left(struct etcd_call *c);
/* Adds the conditions that the write ahead was done, if it is under way. `m`
 * has room for them. False: memory is out. */
bool etcd_behind_fill(struct etcd_write *w, Etcdserverpb__TxnRequest *m);

/* ---- etcd_loose.c */

/* Has the write more operations than others may have? */
bool etcd_loose_is(const struct store_write *req);
/* Are such writes sent as nested transactions? */
bool etcd_loose_nests(const struct etcd *e);
/* Is this one? */
bool etcd_loose_is_nested(const struct store_write *req);
/* How many operations of the request have counted towards --max-txn-ops. */
size_t etcd_counted_ops(const struct etcd_write *w);
/* The request as a message; NULL: memory is out. */
uint8_t *etcd_loose_pack(struct etcd_write *w, size_t *n) KV_MUSTCHECK;
/* Sets the results of all operations. False: the answer does not match. */
bool etcd_loose_take(struct etcd_write *w,
		     const Etcdserverpb__TxnResponse *m) KV_MUSTCHECK;

/* Does the server know nested transactions, and guards for ranges? If that is
 * not known yet, makes w->call ask for it first. Its answer then goes to
 * etcd_loose_send(). False: memory is out. */
bool etcd_loose_ask(struct etcd_write *w) KV_MUSTCHECK;
/* Sends the request. False: the server is too old, as w->call.err says. */
bool etcd_loose_send(struct etcd_write *w) KV_MUSTCHECK;
/* The server has refused the request. Was it because of the nested
 * transactions? Then it gets none any more. */
bool etcd_loose_is_refused(struct etcd_write *w);
/* No nested transactions any more. */
void etcd_loose_forbid(struct etcd *e);

#endif /* KV_ETCD_TXN_H */
