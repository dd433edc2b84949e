/* refill_write.c: saves the source's values, and replaces them with guarded
 * writes. */
#include "agent/cutover/refill/refill_batch.h"
#include "store/base/point.h"
#include "store/internal/packing.h"

/* No key has this version. */
#define NO_VERSION ((struct store_version){.a = (uint64_t)1 << 52})

/* ---- SAVE ---- */

static void saved_cb(struct saving *s)
{
	struct refill_batch *b =
	    kv_container_of(s, struct refill_batch, saving);
	struct refill *f = b->refill;

	(void)scope_end(&b->busy);
	f->writer.is_saving = false;
	if (s->err.status != KV_OK) {
		(void)kv_wrap(&s->err, "cannot save the source's values");
		refill_fail(f, &s->err);
		return;
	}
	f->st.saved += s->written;
	for (size_t i = 0; i < b->n; i++) {
		if (b->entries[i].step == KEY_SAVE) {
			b->entries[i].step = KEY_WRITE;
		}
	}
	POINT("refill.saved");
}

void refill_begin_save(struct refill_batch *b)
{
	struct refill *f = b->refill;
	struct saving *s = &b->saving;

	PRE(f->file != NULL);
	*s = (struct saving){
	    .file = f->file,
	    .aside = REPLACED_EARLIER,
	    .newest_wins = true,
	    .pairs = arena_alloc(&b->arena, b->n * sizeof *s->pairs),
	    .cb = saved_cb};
	for (size_t i = 0; i < b->n; i++) {
		const struct refill_entry *e = &b->entries[i];

		if (e->step == KEY_SAVE) {
			s->pairs[s->n++] = (struct saved_pair){
			    .key = e->source_key,
			    .value = e->facts.source->value,
			    .attrs = e->facts.source->attrs};
		}
	}
	f->writer.is_saving = true;
	scope_begin(&f->scope, &b->busy, NULL, NULL);
	saving_start(s);
}

/* ---- WRITE ---- */

/* False: the result says nothing about this key. */
static bool take_result(struct refill_batch *b, struct refill_entry *e,
			int status)
{
	const struct kv_err *err = &b->write.err;

	switch (status) {
	case KV_OK:
		refill_count(b->refill, e);
		return true;
	case KV_KEY_MODIFIED:
	case KV_KEY_EXISTS:
	case KV_KEY_NOT_FOUND:
		if (b->refill->st.order.dry_run) {
			refill_count(b->refill, e);
		} else {
			e->tries++;
			e->step = KEY_READ;
		}
		return true;
	case KV_TOO_LARGE:
	case KV_INVALID_KEY:
	case KV_NO_SPACE:
	case KV_DENIED:
		refill_refuse(b->refill, e,
			      err->status == status ? err->text
						    : kv_status_text(status));
		return true;
	default:
		return false;
	}
}

static void written_cb(struct store_write *w)
{
	struct refill_batch *b = w->data;
	enum kv_class class = kv_status_class(w->err.status);
	size_t results = 0;

	(void)scope_end(&b->busy);
	POINT("refill.written");
	for (size_t i = 0; i < w->n_ops; i++) {
		results += take_result(b, b->written[i], w->ops[i].status);
	}
	if (results > 0 && class != KV_CLASS_RESYNC) {
		return;
	}
	if (class != KV_CLASS_KEY) {
		refill_fail_at_source(b->refill, w->err);
	} else if (w->n_ops > 1) { /* together they are too large */
		b->most_ops = w->n_ops / 2;
	} else {
		refill_refuse(b->refill, b->written[0], w->err.text);
	}
}

static void send_write(struct budget_turn *turn)
{
	struct refill_batch *b =
	    kv_container_of(turn, struct refill_batch, turn);

	if (store_write(b->refill->source, &b->write) != KV_OK) {
		written_cb(&b->write);
	}
}

static void await_budget(struct refill_batch *b, struct budget *budget,
			 size_t n, void (*go)(struct budget_turn *turn))
{
	b->budget = budget;
	b->turn.go = go;
	if (budget_take(budget, &b->turn, n)) {
		go(&b->turn);
	}
}

static void await_bytes(struct budget_turn *turn)
{
	struct refill_batch *b =
	    kv_container_of(turn, struct refill_batch, turn);

	await_budget(b, &b->refill->writer.bytes, b->write_bytes, send_write);
}

static void cancel_write(void *ctx)
{
	struct refill_batch *b = ctx;

	if (b->turn.waiting) {
		budget_leave(b->budget, &b->turn);
		(void)scope_end(&b->busy);
	} else {
		store_cancel(&b->grant.req);
		store_cancel(&b->write.req);
	}
}

/* The lease that the original of a leased copy had. */
static struct key_lease original_lease(const struct refill *f,
				       const struct refill_key *k)
{
	struct lease_policy policy =
	    lease_policy_of(&f->conf, f->source, f->target);
	struct key_lease copy = k->row.lease;

	copy.id = copy.id != 0 ? copy.id : k->target->lease.id;
	return lease_of_copy(&policy, copy);
}

static struct store_op op_of(const struct refill *f,
			     const struct refill_entry *e)
{
	/* The backend sets the status of each operation that it tries. */
	struct store_op op = {.kind = STORE_OP_DELETE,
			      .guard = STORE_GUARD_ABSENT,
			      .key = e->source_key,
			      .status = KV_CANCELED};

	if (e->facts.source != NULL) {
		op.guard = STORE_GUARD_VERSION;
		op.expect = e->facts.source->version;
	}
	if (!refill_deletes(e)) {
		op.kind = STORE_OP_PUT;
		op.value = e->facts.target->value;
		op.attrs = e->attrs;
		op.leased = e->facts.target->leased && !f->st.order.dry_run;
		if (op.leased) {
			op.lease = original_lease(f, &e->facts);
		}
		op.keeps_acl = e->facts.source != NULL && !e->facts.lacks_acl;
	}
	return op;
}

/* Fills b->write with at most `most` operations. */
static void plan_write(struct refill_batch *b, size_t most)
{
	struct refill *f = b->refill;
	const struct store_caps *caps = store_capabilities(f->source);
	size_t most_bytes = budget_most(&f->writer.bytes, caps->max_bytes);
	size_t n = 0;

	b->write_bytes = 0;
	for (size_t i = 0; i < b->n && n < most; i++) {
		struct store_op op;
		size_t bytes;

		if (b->entries[i].step != KEY_WRITE) {
			continue;
		}
		op = op_of(f, &b->entries[i]);
		bytes = b->write_bytes + op.key.n + op.value.n + op.attrs.n;
		if ((n > 0 && bytes > most_bytes) ||
		    !store_may_pack(f->source, n + 1, bytes)) {
			break;
		}
		b->write_bytes = bytes;
		b->written[n] = &b->entries[i];
		b->ops[n++] = op;
	}
	b->write = (struct store_write){.ops = b->ops,
					.n_ops = n,
					.epoch = f->origin.epoch,
					.loose = n > caps->max_ops,
					.cb = written_cb,
					.data = b};
	scope_begin(&f->scope, &b->busy, cancel_write, b);
}

static void await_keys(struct refill_batch *b)
{
	await_budget(b, &b->refill->writer.keys, b->write.n_ops, await_bytes);
}

static void granted_cb(struct store_leases *req)
{
	struct refill_batch *b = req->data;

	if (req->err.status == KV_OK && !b->refill->scope.canceled) {
		await_keys(b);
		return;
	}
	(void)scope_end(&b->busy);
	if (req->err.status != KV_OK) {
		refill_fail_at_source(b->refill, req->err);
	}
}

/* Fills b->grant with the leases of the write. */
static void plan_grant(struct refill_batch *b)
{
	struct store_named_lease *leases =
	    arena_alloc(&b->arena, b->write.n_ops * sizeof *leases);
	size_t n = 0;

	for (size_t i = 0; i < b->write.n_ops; i++) {
		if (b->ops[i].leased) {
			leases[n++] = (struct store_named_lease){
			    .id = b->ops[i].lease.id,
			    .ttl_s = b->ops[i].lease.ttl_s};
		}
	}
	b->grant = (struct store_leases){.action = STORE_GRANT_LEASES,
					 .leases = leases,
					 .n = store_distinct_leases(leases, n),
					 .cb = granted_cb,
					 .data = b};
}

void refill_begin_write(struct refill_batch *b)
{
	struct refill *f = b->refill;
	const struct store_caps *caps = store_capabilities(f->source);
	size_t most =
	    KV_MIN(KV_MAX(caps->max_ops, caps->max_loose), b->most_ops);

	plan_write(b, KV_MAX(budget_most(&f->writer.keys, most), 1));
	plan_grant(b);
	if (b->grant.n == 0) {
		await_keys(b);
	} else if (store_leases(f->source, &b->grant) != KV_OK) {
		granted_cb(&b->grant);
	}
}

/* A dry run tests our rights with one write whose guard must fail. ZooKeeper
 * would not get as far as the ACL. */
void refill_pretend_write(struct refill_batch *b)
{
	struct refill *f = b->refill;

	if (!f->writer.has_tried && !f->has_znodes) {
		f->writer.has_tried = true;
		plan_write(b, 1);
		b->ops[0].guard = STORE_GUARD_VERSION;
		b->ops[0].expect = NO_VERSION;
		send_write(&b->turn);
		return;
	}
	for (size_t i = 0; i < b->n; i++) {
		if (b->entries[i].step == KEY_WRITE) {
			refill_count(f, &b->entries[i]);
		}
	}
	scope_wake(&f->scope);
}
