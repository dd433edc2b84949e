/* note.c: builds the note that tells the next leader what a write does. */
#include "agent/write/note.h"

#include "state/record/records.h"

/* Does the write replace what the ledger says that the target has? */
static bool is_guarded_by_row(const struct batch_item *it)
{
	struct store_version version = {it->row.version_a, it->row.version_b};

	if (!state_row_is_ours(&it->row)) {
		return it->guard == STORE_GUARD_ABSENT;
	}
	return it->guard == STORE_GUARD_VERSION &&
	       store_version_eq(it->expect, version);
}

/* Do the ledger's row and the intent tell all that the write changes? */
static bool is_plain(const struct route_env *env, const struct batch_item *it)
{
	if (!is_guarded_by_row(it) || it->tries.earlier != WRITES_ANSWERED) {
		return false;
	}
	/* The quarantine has the source's names, and a note the target's. */
	if (env->lists.quarantine > 0 && !slice_eq(it->key, it->source_key)) {
		return false;
	}
	if (it->is_delete) {
		return it->why == DELETE_REPORTED; /* the fuse counts others */
	}
	if (it->acl.verdict != ACL_KEEP) {
		return false; /* an intent has no record of the ACL */
	}
	/* Only its exact version shows that a key on an old lease is ours, and
	 * a repeated value may or may not get a new one. */
	return !it->content.leased || !kv_hash_eq(&it->hash, &it->row.hash);
}

void note_add(struct apply *a)
{
	size_t n = a->write.n_ops;
	struct state_intent *intents =
	    arena_alloc(&a->scratch, n * sizeof *intents);
	/* Otherwise the note is also written if only some operations are. */
	bool is_conclusive =
	    store_capabilities(a->env->target)->atomic && !a->write.loose;

	for (size_t i = 0; i < n; i++) {
		const struct batch_item *it = &a->batch->items[a->op_items[i]];

		intents[i] = batch_item_intent(it);
		is_conclusive = is_conclusive && is_plain(a->env, it);
	}
	a->note_is_conclusive = is_conclusive;
	journal_note(a->env->journal,
		     state_note(intents, n, is_conclusive, &a->scratch),
		     &a->scratch, &a->write);
}

/* ZooKeeper may find a znode there already, or create one anew. */
bool note_tells_version(const struct store_op *op)
{
	struct store_version created = {1, op->index};
	struct store_version changed = {op->expect.a + 1, op->expect.b};

	if (op->kind == STORE_OP_DELETE) {
		return true;
	}
	if (op->version.b == 0) {
		return op->version.a == op->index;
	}
	return store_version_eq(
	    op->version, op->guard == STORE_GUARD_ABSENT ? created : changed);
}
