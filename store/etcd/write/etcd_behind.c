/* etcd_behind.c: keeps the order of writes that are under way together, see
 * store_write.behind.
 *
 * A server handles each request by itself, so that a write may overtake the one
 * before it. The later write therefore has a condition on one key of the write
 * ahead of it, the witness:
 *
 *   the witness is put       its revision is later than the one in its guard,
 *                            and it has the value of the put
 *   the witness is deleted   it does not exist
 *
 * If the write ahead has failed or comes later, the condition does not hold and
 * nothing is done. A loose write that is done in part stops those behind it
 * only if the witness is among the keys that failed.
 *
 * A write that overtakes costs a trip, for itself and all behind it. To make
 * that rare, each write gets a head start: the next one is sent when it has
 * left completely, and the server has had the time to read it.
 */
#include "store/etcd/write/etcd_txn.h"

/* A larger value is not sent a second time: the revision has to do. */
#define WITNESS_BYTES 1024

/* Returns the guarded put with the smallest value, else a guarded delete, or
 * NULL. */
static const struct store_op *find_witness(const struct store_write *ahead)
{
	const struct store_op *put = NULL;
	const struct store_op *del = NULL;

	for (size_t i = 0; i < ahead->n_ops; i++) {
		const struct store_op *op = &ahead->ops[i];

		if (op->kind == STORE_OP_DELETE) {
			del = op->guard == STORE_GUARD_VERSION ? op : del;
		} else if (op->guard != STORE_GUARD_NONE &&
			   (put == NULL || op->value.n < put->value.n)) {
			put = op;
		}
	}
	return put != NULL ? put : del;
}

/* In a plain transaction, the conditions take the room of two guards. */
uint32_t etcd_room_behind(const struct store_write *ahead,
			  bool deletes KV_UNUSED)
{
	const struct store *st = ahead->req.store;
	uint32_t most = KV_MAX(st->caps.max_ops, st->caps.max_loose);

	if (find_witness(ahead) == NULL) {
		return 0;
	}
	return etcd_loose_nests(etcd_of(st))
		   ? most
		   : most - KV_MIN(most, ETCD_BEHIND_COMPARES);
}

bool etcd_has_turn(const struct etcd_write *w)
{
	const struct store_write *req = w->req;

	if (store_turn(req) != STORE_TURN_BEHIND) {
		return store_turn(req) == STORE_TURN_FIRST;
	}
	return req->loose ||
	       req->n_ops + etcd_lock_compares(req) + ETCD_BEHIND_COMPARES <=
		   w->e->st->caps.max_ops;
}

/* 3 ms for one operation, 17 ms for 200, and 1 ms for each 100 more. Writes of
 * some hundred operations come when the server is busy, and slow to read. It
 * takes longer to do large ones than their head start lasts, so it does not run
 * out of work. */
static uint64_t head_start_ms(size_t n_ops)
{
	return 3 + KV_MIN(n_ops / 16, (size_t)12) + n_ops / 100;
}

static void head_start_is_over(struct sched_timer *t)
{
	store_turn_sent(kv_container_of(t, struct etcd_write, head_start)->req);
}

void etcd_behind_left(struct etcd_call *c)
{
	struct etcd_write *w = kv_container_of(c, struct etcd_write, call);

	if (c->mutates) { /* else it is the question of etcd_loose_ask() */
		w->head_start.fire = head_start_is_over;
		sched_timer_start(w->e->st->sched, &w->head_start,
				  head_start_ms(w->req->n_ops));
	}
}

bool etcd_behind_fill(struct etcd_write *w, Etcdserverpb__TxnRequest *m)
{
	const struct store_op *op;
	Etcdserverpb__Compare *c;
	struct slice key;

	if (w->req->turn.ahead == NULL) {
		return true;
	}
	op = find_witness(w->req->turn.ahead);
	PRE(op != NULL);
	c = arena_alloc(&w->arena, ETCD_BEHIND_COMPARES * sizeof *c);
	key = etcd_keys_store(&w->e->keys, &w->arena, op->key);
	if (c == NULL || key.p == NULL) {
		return false;
	}
	etcdserverpb__compare__init(&c[0]);
	c[0].key = etcd_bytes(key);
	c[0].result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	c[1] = c[0];
	c[0].target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
	c[0].target_union_case =
	    ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
	c[0].mod_revision = 0; /* that of a key which does not exist */
	m->compare[m->n_compare++] = &c[0];
	if (op->kind == STORE_OP_DELETE) {
		return true;
	}
	c[0].result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	if (op->guard == STORE_GUARD_VERSION) {
		c[0].mod_revision = (int64_t)op->expect.a;
	}
	if (op->value.n <= WITNESS_BYTES) {
		c[1].target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
		c[1].target_union_case =
		    ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE;
		c[1].value = etcd_bytes(op->value);
		m->compare[m->n_compare++] = &c[1];
	}
	return true;
}
