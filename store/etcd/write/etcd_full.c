/* etcd_full.c: finds out what "database space exceeded" means for a write.
 *
 * A server checks its quota when a request arrives, and again when it applies
 * it. If only the second check fails, it does the write and then answers with
 * the same error (quotaApplierV3, at least from 3.4 to 3.7). So the keys are
 * read after such an answer:
 *
 *   none of them shows the write   KV_NO_SPACE: nothing was done
 *   one of them may show it        KV_UNKNOWN_OUTCOME, and `settled`
 *   they cannot be read            KV_UNKNOWN_OUTCOME
 *
 * A read cannot prove that the write was done: another client may have written
 * the same. Of a large write, one transaction's worth of keys is read.
 */
#include "store/etcd/write/etcd_txn.h"

/* The op that read number `i` is for. The reads are spread over the write. */
static const struct store_op *op_of_read(const struct etcd_write *w, size_t i)
{
	return &w->req->ops[i * w->req->n_ops / w->n_reads];
}

/* Could the op have left its key like this? NULL: the key does not exist. */
static bool may_show(const struct etcd_write *w, const struct store_op *op,
		     const Etcdserverpb__KeyValue *kv)
{
	if (op->kind == STORE_OP_DELETE || kv == NULL) {
		return op->kind == STORE_OP_DELETE && kv == NULL;
	}
	if (w->call.epoch == w->before.epoch &&
	    (uint64_t)kv->mod_revision <= w->before.revision) {
		return false;
	}
	return op->guard == STORE_GUARD_NONE
		   ? slice_eq(op->value,
			      slice_of(kv->value.data, kv->value.len))
		   : !etcd_guard_is_met(op, kv);
}

/* Does the answer prove that nothing was done? For keys that were not read, it
 * takes an op that was not done although its guard holds. */
static bool is_undone(const struct etcd_write *w,
		      const Etcdserverpb__TxnResponse *m)
{
	bool proven = w->n_reads == w->req->n_ops;

	for (size_t i = 0; i < w->n_reads; i++) {
		const struct store_op *op = op_of_read(w, i);
		const Etcdserverpb__RangeResponse *r =
		    m->responses[i]->response_range;
		const Etcdserverpb__KeyValue *kv =
		    r->n_kvs > 0 ? r->kvs[0] : NULL;

		if (may_show(w, op, kv)) {
			return false;
		}
		proven = proven || etcd_guard_is_met(op, kv);
	}
	return proven;
}

/* The answer to the reads; NULL: there is none that matches them. */
static const Etcdserverpb__TxnResponse *take_reads(struct etcd_write *w)
{
	Etcdserverpb__TxnResponse *m;

	if (w->call.err.status != KV_OK ||
	    etcd_unpack(&etcdserverpb__txn_response__descriptor, &w->arena,
			w->call.reply, w->call.reply_n, &m, NULL) != KV_OK ||
	    m->n_responses != w->n_reads) {
		return NULL;
	}
	for (size_t i = 0; i < m->n_responses; i++) {
		if (m->responses[i]->response_case !=
		    ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
			return NULL;
		}
	}
	return m;
}

/* Ends the write. `m` has the reads of its keys, or is NULL. */
static void end_full(struct etcd_write *w, const Etcdserverpb__TxnResponse *m)
{
	struct store_write *req = w->req;

	if (m == NULL || !is_undone(w, m)) {
		(void)kv_wrap(&req->err,
			      "the write may have been applied anyway");
		req->err.status = KV_UNKNOWN_OUTCOME;
		req->settled = m != NULL;
	}
	etcd_fail_ops(w);
	etcd_write_end(w);
}

static void read_cb(struct etcd_call *c)
{
	struct etcd_write *w = kv_container_of(c, struct etcd_write, call);

	end_full(w, take_reads(w));
}

static uint8_t *pack_reads(struct etcd_write *w, size_t *n)
{
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	struct etcd_parts *parts =
	    arena_alloc(&w->arena, w->n_reads * sizeof *parts);

	m.success = arena_alloc(&w->arena, w->n_reads * sizeof *m.success);
	if (parts == NULL || m.success == NULL) {
		return NULL;
	}
	for (size_t i = 0; i < w->n_reads; i++) {
		const struct store_op *op = op_of_read(w, i);
		struct slice key =
		    etcd_keys_store(&w->e->keys, &w->arena, op->key);

		if (key.p == NULL) {
			return NULL;
		}
		etcd_fill_guard(&parts[i], op, etcd_bytes(key));
		parts[i].range.keys_only = op->guard != STORE_GUARD_NONE ||
					   op->kind == STORE_OP_DELETE;
		m.success[m.n_success++] = &parts[i].failure;
	}
	return etcd_pack(&m.base, n);
}

void etcd_full_check(struct etcd_write *w)
{
	struct etcd_call *c = &w->call;
	uint64_t epoch = c->epoch;

	w->req->err = c->err;
	w->n_reads = KV_MIN(w->req->n_ops, (size_t)w->e->st->caps.max_ops);
	memset(c, 0, sizeof *c);
	c->path = "/etcdserverpb.KV/Txn";
	c->frame = pack_reads(w, &c->frame_n);
	c->need_epoch = epoch; /* another server may have another history */
	c->done = read_cb;
	if (c->frame == NULL) {
		end_full(w, NULL);
	} else {
		etcd_call_start(w->e->client, c);
	}
}
