/* packed.c: lowers the limit of packing, and checks each write against it. The
 * linker hands over two calls for that (--wrap). */
#include "packed.h"

#include "agent/write/apply/apply.h"
#include "excuse.h"
#include "fake_impl.h"
#include "store/internal/packing.h"
#include "trace.h"

static bool chooses_all;

int packed_take_option(const char *option, const char *next KV_UNUSED)
{
	if (strcmp(option, "--packed") != 0) {
		return 0;
	}
	chooses_all = true;
	return 1;
}

bool packed_has_option(void)
{
	return chooses_all;
}

bool packed_is_chosen(uint64_t seed)
{
	return chooses_all || seed % 10 >= 8;
}

void packed_draw(struct fake_world *w, size_t least, size_t most)
{
	struct fake_kind *k = &w->kind;

	k->packed_bytes = (size_t)sim_range(&w->rand, least, most);
	k->has_room = true;
	k->goes_on = sim_chance(&w->rand, 1, 3);
	k->latency = (unsigned)sim_range(&w->rand, 100, 300);
	k->caps.ordered = false;
	trace("%s: at most %zu bytes are packed", w->name, k->packed_bytes);
}

static struct fake_world *world_of(const struct store *st)
{
	const struct fake_store *fs = st->impl;

	return fs->home;
}

bool __real_store_may_pack(const struct store *st, size_t n_ops, size_t bytes);
bool __wrap_store_may_pack(const struct store *st, size_t n_ops, size_t bytes);

bool __wrap_store_may_pack(const struct store *st, size_t n_ops, size_t bytes)
{
	if (store_capabilities(st)->retains_writes) {
		bytes += STORE_PACKED_BYTES - world_of(st)->kind.packed_bytes;
	}
	return __real_store_may_pack(st, n_ops, bytes);
}

/* ---- the check ----------------------------------------------------------- */

static const struct batch_item *item_of(const struct apply *a, size_t op)
{
	return &a->batch->items[a->op_items[op]];
}

static bool compares_lists(const struct apply *a)
{
	return !store_capabilities(a->env->source)->told_deletes;
}

static bool changes_key(const struct fake_tx *tx, struct slice key)
{
	for (size_t i = 0; i < tx->n; i++) {
		if (slice_eq(tx->events[i].key->key, key)) {
			return true;
		}
	}
	return false;
}

/* Values are not compared, as the key may have been read again. An inferred
 * delete can belong to any transaction, and such a read can turn it into a put.
 */
static bool may_belong_to(const struct fake_tx *tx, const struct apply *a,
			  size_t op)
{
	const struct batch_item *it = item_of(a, op);

	if (a->batch->stays_whole && compares_lists(a) &&
	    (it->is_delete || it->read_index != 0)) {
		return true;
	}
	return changes_key(tx, it->source_key);
}

/* The size of the write without the keys of `tx`, which may be NULL. A note
 * counts with the most that it can take. */
static struct batch_size size_without(const struct apply *a,
				      const struct fake_tx *tx)
{
	bool has_note = a->write.note_key.n > 0;
	struct batch_size size = {.bytes = has_note ? JOURNAL_NOTE_FIXED : 0};

	for (size_t i = 0; i < a->write.n_ops; i++) {
		const struct store_op *op = &a->write.ops[i];

		if (tx != NULL && may_belong_to(tx, a, i)) {
			continue;
		}
		size.n++;
		size.bytes += a->env->target->uri->prefix_n + op->key.n;
		size.bytes += op->value.n + op->attrs.n;
		size.bytes += has_note ? JOURNAL_NOTE_OP + op->key.n : 0;
	}
	return size;
}

static bool writes_one_transaction(const struct apply *a)
{
	const struct fake_world *source = world_of(a->env->source);

	for (size_t i = 0; i < source->n_txs; i++) {
		if (size_without(a, &source->txs[i]).n == 0) {
			return true;
		}
	}
	return false;
}

/* Writes whose outcome is unknown are repeated together if one of them may have
 * been a large transaction. */
static bool repeats_open_writes(const struct apply *a)
{
	return a->role == ROLE_SETTLES && a->batch->stays_whole;
}

static void trace_write(const struct apply *a)
{
	for (size_t i = 0; i < a->write.n_ops; i++) {
		const struct batch_item *it = item_of(a, i);

		trace("packed: %.*s of %llu", (int)it->key.n,
		      (const char *)it->key.p,
		      (unsigned long long)it->source_index);
	}
}

static void check_write(const struct apply *a)
{
	const struct fake_world *w = world_of(a->env->target);
	size_t limit = w->kind.packed_bytes;
	size_t bytes = size_without(a, NULL).bytes;

	if (bytes <= limit) {
		w->counts->packed_writes++;
	} else if (writes_one_transaction(a)) {
		w->counts->packed_whole++;
	} else if (!EXCUSED(w->counts, packed_repeat, repeats_open_writes(a))) {
		trace_write(a);
		run_fail("packing: %zu keys of several transactions take %zu "
			 "bytes, and the limit is %zu",
			 a->write.n_ops, bytes, limit);
	}
}

int __real_store_write(struct store *st, struct store_write *req);
int __wrap_store_write(struct store *st, struct store_write *req);

int __wrap_store_write(struct store *st, struct store_write *req)
{
	if (store_capabilities(st)->retains_writes) {
		world_of(st)->counts->packed_behind += req->behind != NULL;
		/* In these simulations, only a batch writes several such keys.
		 */
		if (req->n_ops > 1 && !fake_is_meta(req->ops[0].key)) {
			check_write(kv_container_of(req, struct apply, write));
		}
	}
	return __real_store_write(st, req);
}
