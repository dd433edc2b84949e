/* consul_txn_build.c: turns the operations of a write into those of its
 * transaction. Pure, no I/O.
 *
 *   plain put             set or cas
 *   delete                check-index, delete
 *   the same, if checked  delete or delete-cas; a check when the key is missing
 *   delete of a subtree   delete-tree
 *   leased put, absent    cas 0, lock
 *   leased put, version   check-index, [unlock from another's], lock
 *   plain put of a leased key, or with `unbind`, version    check-index, unlock
 *   either without a guard, where leases count    delete, lock or set
 *
 * A plain `set` would leave the key with the session that holds it. */
#include "store/consul/write/consul_write.h"

#include "store/internal/backup.h"

static uint64_t flags_of(struct slice attrs)
{
	uint64_t x = 0;

	for (size_t i = 0; i < attrs.n; i++) {
		x = x << 8 | attrs.p[i];
	}
	return x;
}

/* Does a put leave the key's Flags as they are? */
static bool keeps_flags(const struct store *st)
{
	bool is_way_back = (st->flags & STORE_WAY_BACK) != 0;

	return store_leaves_attrs(st) ||
	       (is_way_back && !store_carries_attrs(st));
}

bool consul_needs_holder(const struct consul *c, const struct store_op *op)
{
	bool replaces = op->kind == STORE_OP_PUT &&
			op->guard == STORE_GUARD_VERSION && op->expect.a != 0;

	return replaces &&
	       (op->unbind || consul_tracks_leases(c) || keeps_flags(c->st));
}

bool consul_can_check_inside(const struct consul_writing *w)
{
	const struct store_write *req = w->req;
	bool leases = consul_tracks_leases(w->c);
	size_t n =
	    (w->lock_key.n > 0 ? 1U : 0U) + (w->note_key.n > 0 ? 1U : 0U);
	size_t bytes = req->note_value.n;

	for (size_t i = 0; i < req->n_ops; i++) {
		const struct store_op *op = &req->ops[i];

		bytes += w->items[i].key.n + op->value.n;
		if (op->kind == STORE_OP_PUT) {
			n += leases || op->leased || op->unbind
				 ? CONSUL_OPS_EACH
				 : 1;
		} else if (op->guard == STORE_GUARD_VERSION) {
			n += 2;
		} else {
			return false;
		}
	}
	return n <= w->c->txn_ops && bytes <= w->c->st->caps.max_bytes / 2;
}

struct txn_op consul_put_of(const struct consul_writing *w, size_t i)
{
	const struct store_op *op = &w->req->ops[i];
	struct txn_op t = {.verb = "set",
			   .key = w->items[i].key,
			   .has_value = true,
			   .value = op->value,
			   .flags = flags_of(op->attrs)};

	if (keeps_flags(w->c->st)) {
		t.flags = w->items[i].flags;
	}
	if (op->guard != STORE_GUARD_NONE) {
		t.verb = "cas";
		t.has_index = true;
		t.index = op->guard == STORE_GUARD_VERSION ? op->expect.a : 0;
	}
	if (op->guard == STORE_GUARD_VERSION && t.index == 0) {
		t.index = TXN_NO_INDEX; /* version 0 must not mean "absent" */
	}
	return t;
}

static struct txn_op delete_of(const struct store_op *op,
			       const struct consul_item *seen)
{
	struct txn_op t = {.verb = "delete", .key = seen->key};

	if (op->guard == STORE_GUARD_VERSION) {
		t.verb =
		    seen->state == ITEM_MISSING ? "check-index" : "delete-cas";
		t.has_index = true;
		t.index = op->expect.a != 0 ? op->expect.a : TXN_NO_INDEX;
	}
	return t;
}

static void add_op(struct consul_writing *w, size_t op, bool entry,
		   const struct txn_op *t)
{
	w->sent[w->n_sent++] = (struct consul_sent){.op = op, .entry = entry};
	txn_add(&w->call.body, t);
}

/* Checks the guard before further operations for the key. An unguarded put
 * deletes the key first. */
static void add_guard(struct consul_writing *w, size_t i, struct slice key)
{
	const struct store_op *op = &w->req->ops[i];
	struct txn_op t = {.verb = "cas", .key = key, .has_index = true};

	if (op->guard == STORE_GUARD_NONE) {
		t = (struct txn_op){.verb = "delete", .key = key};
	} else if (op->guard == STORE_GUARD_VERSION) {
		t.verb = "check-index";
		t.index = op->expect.a != 0 ? op->expect.a : TXN_NO_INDEX;
	} else {
		t.has_value = true;
	}
	add_op(w, i, op->guard != STORE_GUARD_NONE, &t);
}

/* Adds a put that sets which session holds the key. `session`: NULL for none.
 */
static void add_held(struct consul_writing *w, size_t i, const char *session)
{
	const struct consul_item *it = &w->items[i];
	struct txn_op t = consul_put_of(w, i);
	char other[CONSUL_SESSION + 1] = "";

	if (it->session.n > 0 && it->session.n < sizeof other) {
		memcpy(other, it->session.p, it->session.n);
	}
	add_guard(w, i, it->key);
	t.has_index = false;
	t.session = session;
	t.verb = session != NULL ? "lock" : "set";
	if (it->session.n > 0 && session == NULL) {
		t.verb = "unlock";
		t.session = other;
	} else if (it->session.n > 0 && !it->own) {
		add_op(w, i, true,
		       &(struct txn_op){
			   .verb = "unlock", .key = it->key, .session = other});
	}
	add_op(w, i, true, &t);
}

static void add_put(struct consul_writing *w, size_t i)
{
	const struct store_op *op = &w->req->ops[i];
	const struct consul_item *it = &w->items[i];
	const struct store_hold *lease = w->c->st->lease;
	struct txn_op t;
	bool leaves_session = it->leased || (op->unbind && it->session.n > 0);

	if (op->leased) {
		w->lease = lease->id;
		add_held(w, i, lease->session);
	} else if (leaves_session || (op->guard == STORE_GUARD_NONE &&
				      consul_tracks_leases(w->c))) {
		add_held(w, i, NULL);
	} else {
		t = consul_put_of(w, i);
		add_op(w, i, true, &t);
	}
}

static void add_delete(struct consul_writing *w, size_t i,
		       const struct consul_item *it)
{
	struct store_op *op = &w->req->ops[i];
	struct txn_op t = delete_of(op, it);

	if (w->req->subtree != NULL) {
		t.verb = "delete-tree";
		add_op(w, i, false, &t);
	} else if (w->checks_inside) {
		add_guard(w, i, it->key);
		add_op(w, i, false,
		       &(struct txn_op){.verb = "delete", .key = it->key});
	} else if (op->guard == STORE_GUARD_NONE && it->state == ITEM_MISSING) {
		op->status = KV_KEY_NOT_FOUND;
	} else {
		add_op(w, i, false, &t);
	}
}

struct txn_op consul_lock_check_of(const struct consul_writing *w)
{
	return (struct txn_op){.verb = "check-index",
			       .key = w->lock_key,
			       .has_index = true,
			       .index = w->req->lock.token};
}

void consul_compose(struct consul_writing *w)
{
	const struct store_write *req = w->req;
	size_t k = 0;

	txn_begin(&w->call.body);
	if (w->lock_key.n > 0) {
		struct txn_op check = consul_lock_check_of(w);

		add_op(w, CONSUL_LOCK_CHECK, true, &check);
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].kind == STORE_OP_PUT) {
			add_put(w, i);
		} else {
			add_delete(w, i, &w->deletes[k++]);
		}
	}
	if (w->note_key.n > 0) {
		add_op(w, CONSUL_NOTE, true,
		       &(struct txn_op){.verb = "set",
					.key = w->note_key,
					.has_value = true,
					.value = req->note_value});
	}
	txn_end(&w->call.body);
}
