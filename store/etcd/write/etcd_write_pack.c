/* etcd_write_pack.c: builds the Put, DeleteRange or Txn request of a write.
 * etcd_write.c describes these requests, and sends them. */
#include "store/etcd/write/etcd_txn.h"
#include "store/internal/subtree.h"

void etcd_fill_op(struct etcd_write *w, struct etcd_parts *p,
		  const struct store_op *op, ProtobufCBinaryData key)
{
	etcdserverpb__request_op__init(&p->success);
	if (op->kind == STORE_OP_PUT) {
		etcdserverpb__put_request__init(&p->u.put);
		p->u.put.key = key;
		p->u.put.value = etcd_bytes(op->value);
		if (op->leased && op->lease.id != 0) {
			p->u.put.lease = (int64_t)op->lease.id;
			w->names_lease = true;
		} else if (op->leased) {
			const struct store_hold *h = w->e->st->lease;

			p->u.put.lease = (int64_t)h->lease;
			w->lease = h->id;
		}
		p->success.request_case =
		    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
		p->success.request_put = &p->u.put;
		return;
	}
	etcdserverpb__delete_range_request__init(&p->u.del);
	p->u.del.key = key;
	p->success.request_case =
	    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	p->success.request_delete_range = &p->u.del;
}

void etcd_fill_guard(struct etcd_parts *p, const struct store_op *op,
		     ProtobufCBinaryData key)
{
	etcdserverpb__compare__init(&p->compare);
	p->compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	p->compare.key = key;
	if (op->guard == STORE_GUARD_ABSENT) {
		p->compare.target =
		    ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
		p->compare.target_union_case =
		    ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
		p->compare.create_revision = 0;
	} else {
		p->compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
		p->compare.target_union_case =
		    ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
		p->compare.mod_revision = (int64_t)op->expect.a;
	}
	etcdserverpb__range_request__init(&p->range);
	p->range.key = key;
	p->range.keys_only = 1;
	etcdserverpb__request_op__init(&p->failure);
	p->failure.request_case =
	    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	p->failure.request_range = &p->range;
}

bool etcd_fill_fence(struct etcd_write *w, Etcdserverpb__TxnRequest *m,
		     struct etcd_parts *p)
{
	const struct store_op hold = {.guard = STORE_GUARD_VERSION,
				      .expect.a = w->req->lock.token};
	struct slice key = store_record_key(w->req, &w->arena);

	if (key.p == NULL) {
		return false;
	}
	etcd_fill_guard(p, &hold, etcd_bytes(key));
	m->compare[m->n_compare++] = &p->compare;
	m->failure[m->n_failure++] = &p->failure;
	return true;
}

bool etcd_fill_note(struct etcd_write *w, struct etcd_parts *p)
{
	const struct store_op put = {.value = w->req->note_value};
	struct slice key = store_note_key(w->req, &w->arena);

	etcd_fill_op(w, p, &put, etcd_bytes(key));
	return key.p != NULL;
}

static uint8_t *pack_txn(struct etcd_write *w, size_t *n)
{
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	size_t i, n_ops = w->req->n_ops;
	struct etcd_parts *parts =
	    arena_alloc(&w->arena, n_ops * sizeof *parts);
	struct etcd_parts fence, note;

	m.compare = arena_alloc(&w->arena, (n_ops + 1 + ETCD_BEHIND_COMPARES) *
					       sizeof *m.compare);
	m.success = arena_alloc(&w->arena, (n_ops + 1) * sizeof *m.success);
	m.failure = arena_alloc(&w->arena, (n_ops + 1) * sizeof *m.failure);
	if (parts == NULL || m.compare == NULL || m.success == NULL ||
	    m.failure == NULL) {
		return NULL;
	}
	if (w->req->lock.key.n > 0 && !etcd_fill_fence(w, &m, &fence)) {
		return NULL;
	}
	if (!etcd_behind_fill(w, &m)) {
		return NULL;
	}
	for (i = 0; i < n_ops; i++) {
		const struct store_op *op = &w->req->ops[i];
		struct slice key =
		    etcd_keys_store(&w->e->keys, &w->arena, op->key);

		if (key.p == NULL) {
			return NULL;
		}
		etcd_fill_op(w, &parts[i], op, etcd_bytes(key));
		m.success[m.n_success++] = &parts[i].success;
		if (op->guard != STORE_GUARD_NONE && !w->in_gap) {
			etcd_fill_guard(&parts[i], op, etcd_bytes(key));
			m.compare[m.n_compare++] = &parts[i].compare;
			m.failure[m.n_failure++] = &parts[i].failure;
		}
	}
	if (w->in_gap && !etcd_gap_fill(w, &parts[0], &m)) {
		return NULL;
	}
	if (w->req->note_key.n > 0) {
		if (!etcd_fill_note(w, &note)) {
			return NULL;
		}
		m.success[m.n_success++] = &note.success;
	}
	return etcd_pack(&m.base, n);
}

static uint8_t *pack_single(struct etcd_write *w, size_t *n)
{
	const struct store_op *op = &w->req->ops[0];
	struct slice key = etcd_keys_store(&w->e->keys, &w->arena, op->key);
	struct etcd_parts p;

	if (key.p == NULL) {
		return NULL;
	}
	etcd_fill_op(w, &p, op, etcd_bytes(key));
	return op->kind == STORE_OP_PUT ? etcd_pack(&p.u.put.base, n)
					: etcd_pack(&p.u.del.base, n);
}

static uint8_t *pack_subtree(struct etcd_write *w, size_t *n)
{
	Etcdserverpb__DeleteRangeRequest m =
	    ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	const struct store_subtree *tree = w->req->subtree;
	struct etcd_range range;

	if (!etcd_keys_range(&w->e->keys, &w->arena, tree->dir,
			     slice_of(NULL, 0), &range)) {
		return NULL;
	}
	if (tree->last.n > 0) {
		range.end = etcd_keys_store(&w->e->keys, &w->arena, tree->last);
		range.end.n++; /* with its NUL, it is the next key */
	}
	m.key = etcd_bytes(range.start);
	m.range_end = etcd_bytes(range.end);
	return range.end.p == NULL ? NULL : etcd_pack(&m.base, n);
}

void etcd_write_pack(struct etcd_write *w)
{
	const struct store_write *req = w->req;
	struct etcd_call *c = &w->call;

	if (req->subtree != NULL) {
		c->path = "/etcdserverpb.KV/DeleteRange";
		c->frame = pack_subtree(w, &c->frame_n);
	} else if (req->n_ops > 1 || req->ops[0].guard != STORE_GUARD_NONE ||
		   req->lock.key.n > 0 || req->behind != NULL) {
		c->path = "/etcdserverpb.KV/Txn";
		c->frame = etcd_loose_is_nested(req)
			       ? etcd_loose_pack(w, &c->frame_n)
			       : pack_txn(w, &c->frame_n);
	} else {
		c->path = req->ops[0].kind == STORE_OP_PUT
			      ? "/etcdserverpb.KV/Put"
			      : "/etcdserverpb.KV/DeleteRange";
		c->frame = pack_single(w, &c->frame_n);
	}
}
