/* follow_pack.c: keeps batches within what may be packed into one write to the
 * target (store/internal/packing.h). The step WRITE would divide a larger
 * batch, but it knows nothing of transactions, and needs a round trip for each
 * part.
 *
 * A change never replaces an older one in a sealed batch, although that would
 * save writes. Readers of the target could then see a pointer before the data
 * that the source wrote ahead of it. */
#include "agent/read/follow/follow_int.h"

#include "agent/read/change.h"
#include "store/internal/packing.h"

bool follow_may_pack(const struct follow *f, const struct store_change *changes,
		     size_t n)
{
	const struct route_env *env = f->env;
	struct batch_size size = batch_size_of(f->open);
	struct arena arena = {0};
	size_t n_passed = 0;

	if (!store_capabilities(env->target)->retains_writes) {
		return true;
	}
	for (const struct store_change *c = changes; c < changes + n; c++) {
		struct env_key mapped = {.item = c->key};
		const struct batch_item *older;

		if (!change_passes(env->conf, env->source, c)) {
			continue;
		}
		n_passed++;
		if (env->mapping != MAPPING_NONE) {
			env_map_and_check(env->conf, env->mapping, env->source,
					  NULL, c->key, content_none(), &arena,
					  &mapped);
		}
		older = batch_find(f->open, mapped.item);
		if (older == NULL) {
			batch_size_add(&size, mapped.item,
				       change_content(env->conf, c));
		} else {
			size.bytes +=
			    content_size(change_content(env->conf, c));
			size.bytes -= content_size(older->content);
		}
	}
	arena_free(&arena);
	/* Changes that replace all of the batch are packed with nothing. */
	if (n_passed == 0 || n_passed == size.n || batch_may_pack(env, size)) {
		return true;
	}
	/* With one write for each round trip, its size limits the route's rate.
	 */
	return batch_may_pack_alone(env, size) && follow_open_goes_alone(f);
}

/* After a gap, ZooKeeper's watch reports all that it finds as one transaction,
 * only because the checkpoint cannot move before the end. */
static bool joins_writes(const struct store *source)
{
	const struct store_caps *caps = store_capabilities(source);

	return !caps->told_deletes && !caps->local_indexes;
}

/* May the source's write that begins with the pulled change `c` join the open
 * batch? Its changes have one index. */
static bool write_fits(const struct follow *f, const struct store_change *c)
{
	const struct store_change *end = f->pulled->changes + f->pulled->n;
	const struct store_change *last = c;

	while (!last->tx_end && last + 1 < end && last[1].index == c->index) {
		last++;
	}
	if (!last->tx_end && last + 1 == end && f->pulled->partial) {
		return false; /* the next pull may have more of it */
	}
	return follow_may_pack(f, c, (size_t)(last - c) + 1);
}

/* For the places where a batch may end although the watch's transaction goes
 * on: would the batch become too large? */
static bool is_packed_full(const struct follow *f, const struct store_change *c)
{
	bool begins_write = !f->in_transaction || c->index != f->added_index;

	if (!store_capabilities(f->env->target)->retains_writes) {
		return false;
	}
	if (f->transaction_is_split) {
		return !follow_may_pack(f, c, 1);
	}
	return joins_writes(f->env->source) && begins_write &&
	       !write_fits(f, c);
}

/* The open batch has the start of a transaction that cannot stay whole, so it
 * has no reason to be large. Seals it in parts. */
static void seal_in_parts(struct follow *f)
{
	struct batch *large = f->open;

	f->open = batch_new(large->born_ms);
	for (size_t i = 0; i < large->n; i++) {
		const struct batch_item *it = &large->items[i];

		if (!batch_may_add(f->open, f->env, it->key, it->content)) {
			follow_seal(f);
			f->open = batch_new(large->born_ms);
		}
		batch_copy_item(f->open, it);
		f->open->idle += it->idle ? 1 : 0;
	}
	follow_seal(f);
	batch_free(large);
}

void follow_make_room(struct follow *f, const struct store_change *c)
{
	const struct route_env *env = f->env;
	size_t bytes = c->key.n + content_size(change_content(env->conf, c));
	const struct batch *b = f->open;

	if (b == NULL || b->n == 0) {
		return;
	}
	if (!batch_fits(b, env, env_most_ops(env), 1, bytes)) {
		/* The first part would move the checkpoint past any earlier
		 * transaction in the batch. */
		if (f->in_transaction && !b->has_earlier_transaction &&
		    !batch_may_pack(env, batch_size_of(b))) {
			seal_in_parts(f);
		} else {
			follow_seal(f);
		}
	} else if (is_packed_full(f, c)) {
		f->in_transaction = false; /* this seal tears nothing */
		follow_seal(f);
	} else if (!f->in_transaction) {
		f->open->has_earlier_transaction = true;
	}
}
