/* batch.c: keys that go to the target together, with the newest change of
 * each. A hash table with open addressing finds a key's item, so that a
 * thousand changes of one key need one item. */
#include "agent/write/apply/batch.h"

#include <xxhash.h>

#include "store/internal/packing.h"

struct batch *batch_new(uint64_t now_ms)
{
	struct batch *b = kv_calloc(1, sizeof *b);

	list_init(&b->link);
	arena_init(&b->arena);
	b->born_ms = now_ms;
	return b;
}

void batch_free(struct batch *b)
{
	if (b == NULL) {
		return;
	}
	PRE(list_empty(&b->link));
	arena_free(&b->arena);
	arena_free(&b->replaced);
	kv_free(b->items);
	kv_free(b->slots);
	kv_free(b->intent_ids);
	kv_free(b);
}

static size_t find_slot(const struct batch *b, struct slice key)
{
	size_t i = (size_t)XXH3_64bits(key.p, key.n) & (b->n_slots - 1);

	while (b->slots[i] != 0 &&
	       !slice_eq(b->items[b->slots[i] - 1].key, key)) {
		i = (i + 1) & (b->n_slots - 1);
	}
	return i;
}

void batch_reserve(struct batch *b, size_t n)
{
	size_t want = KV_MAX(b->n_slots, (size_t)64);
	void *items = b->items;

	mem_grow(&items, &b->cap, n, sizeof *b->items);
	b->items = items;

	/* The items fill half of the hash table at most. */
	while (want < n * 2) {
		want *= 2;
	}
	if (want == b->n_slots) {
		return;
	}
	kv_free(b->slots);
	b->slots = kv_calloc(want, sizeof *b->slots);
	b->n_slots = want;
	for (size_t i = 0; i < b->n; i++) {
		b->slots[find_slot(b, b->items[i].key)] = (uint32_t)(i + 1);
	}
}

struct batch_item *batch_item(struct batch *b, struct slice key,
			      struct slice source_key, bool *found)
{
	struct batch_item *it;
	size_t slot;

	batch_reserve(b, b->n + 1);
	slot = find_slot(b, key);
	if (found != NULL) {
		*found = b->slots[slot] != 0;
	}
	if (b->slots[slot] != 0) {
		return &b->items[b->slots[slot] - 1];
	}
	it = &b->items[b->n];
	memset(it, 0, sizeof *it);
	it->key = slice_dup(&b->arena, key);
	/* Usually both names are equal, and share their bytes. */
	it->source_key = slice_eq(key, source_key)
			     ? it->key
			     : slice_dup(&b->arena, source_key);
	b->bytes += key.n;
	b->key_bytes += key.n;
	b->n++;
	b->slots[slot] = (uint32_t)b->n;
	return it;
}

void batch_set_hashed(struct batch *b, struct batch_item *it,
		      struct content content, const struct kv_hash *hash,
		      uint64_t source_index)
{
	if (hash != NULL) {
		it->hash = *hash;
	}
	content =
	    hash == NULL ? content_none() : content_dup(&b->arena, content);
	b->bytes += content_size(content);
	b->bytes -= content_size(it->content);
	it->content = content;
	it->is_delete = hash == NULL;
	it->source_index = source_index;
	it->source_version = (struct store_version){0};
	it->target_index = 0;
}

void batch_set(struct batch *b, struct batch_item *it, struct content content,
	       bool is_delete, uint64_t source_index)
{
	struct kv_hash hash = content_hash(content);

	batch_set_hashed(b, it, content, is_delete ? NULL : &hash,
			 source_index);
}

struct batch_item *batch_change(struct batch *b, struct slice key,
				struct slice source_key, struct content content,
				bool is_delete, uint64_t source_index,
				bool *found)
{
	struct batch_item *it = batch_item(b, key, source_key, found);

	batch_set(b, it, content, is_delete, source_index);
	return it;
}

struct batch_item *batch_find(const struct batch *b, struct slice key)
{
	uint32_t number = b->n_slots == 0 ? 0 : b->slots[find_slot(b, key)];

	return number == 0 ? NULL : &b->items[number - 1];
}

void batch_copy_item(struct batch *b, const struct batch_item *it)
{
	struct batch_item copy = *it;
	bool found;
	struct batch_item *to =
	    batch_change(b, it->key, it->source_key, it->content, it->is_delete,
			 it->source_index, &found);

	PRE(!found || to->relevance == ITEM_BLANK);
	PRE(it->step != ITEM_WRITE || it->rescue == SAVE_NOT);
	copy.key = to->key;
	copy.source_key = to->source_key;
	copy.content = to->content;
	copy.last_put = NULL;
	copy.row.key = to->key;
	if (it->n_theirs > 0) {
		copy.theirs = arena_memdup(&b->arena, it->theirs,
					   it->n_theirs * sizeof *it->theirs);
	}
	if (it->shared.stakes.n > 0) {
		copy.shared.stakes.at = arena_memdup(
		    &b->arena, it->shared.stakes.at,
		    it->shared.stakes.n * sizeof *it->shared.stakes.at);
	}
	if (it->refused != NULL) {
		copy.refused = arena_memdup(&b->arena, it->refused,
					    strlen(it->refused) + 1);
	}
	*to = copy;
	tries_forget_intents(to); /* they are in the other arena */
	tries_take_over(b, to, &it->tries);
}

void batch_item_set_row(struct batch_item *it, enum state_row_kind kind,
			uint64_t source_index,
			const struct reconcile_side *target)
{
	struct state_row before = it->row;

	it->has_row = true;
	it->is_noted = false;
	it->row = (struct state_row){.key = it->key, .kind = kind};
	if (state_row_is_ours(&before) && state_row_is_ours(&it->row)) {
		it->row.acl = before.acl;
	} else if (state_row_is_ours(&before)) {
		it->removed = state_removed_of(&before);
	}
	if (target != NULL) {
		it->row.version_a = target->version.a;
		it->row.version_b = target->version.b;
		it->row.hash = target->hash;
		it->row.leased = target->leased;
	}
	if (it->row.leased && state_row_is_ours(&it->row)) {
		it->row.lease = target->lease;
	}
	state_row_set_index(&it->row, source_index);
}

void batch_item_set_stale(struct batch_item *it)
{
	it->has_row = true;
	state_row_set_base_kind(&it->row, STATE_ROW_STALE);
	state_row_set_index(&it->row, it->source_index);
}

void batch_item_outlive_original(struct batch_item *it)
{
	batch_item_set_stale(it);
	it->row.lease.id = 0;
}

void batch_item_forget_version(struct batch_item *it)
{
	state_row_forget_version(&it->row);
	it->has_row = true;
}

void batch_item_done(struct batch_item *it)
{
	it->step = ITEM_DONE;
	tries_close(it);
}

void batch_item_blank(struct batch_item *it)
{
	it->step = ITEM_DONE;
	it->has_row = false;
	tries_drop(it);
	it->conflict = false;
	it->listed = LISTED_NOT;
	it->wrote = false;
	it->relevance = ITEM_BLANK;
	it->leave = false;
	it->released = false;
	it->look_again = false;
}

bool batch_item_was_deleted(const struct batch_item *it)
{
	return it->is_delete && (it->wrote || it->tries.found_deleted);
}

bool batch_has_intent_id(const struct batch *b, int64_t id)
{
	for (size_t i = 0; i < b->n_intent_ids; i++) {
		if (b->intent_ids[i] == id) {
			return true;
		}
	}
	return false;
}

void batch_add_intent_id(struct batch *b, int64_t id)
{
	void *ids = b->intent_ids;

	if (!batch_has_intent_id(b, id)) {
		mem_grow(&ids, &b->cap_intent_ids, b->n_intent_ids + 1,
			 sizeof *b->intent_ids);
		b->intent_ids = ids;
		b->intent_ids[b->n_intent_ids++] = id;
	}
}

static size_t note_bytes(const struct route_env *env, size_t n,
			 size_t key_bytes)
{
	if (env->journal == NULL) {
		return 0;
	}
	return JOURNAL_NOTE_FIXED + n * JOURNAL_NOTE_OP + key_bytes;
}

bool batch_fits(const struct batch *b, const struct route_env *env, size_t most,
		size_t n, size_t bytes)
{
	size_t most_bytes = KV_MIN(env->pace.batch_bytes,
				   store_capabilities(env->target)->max_bytes);
	/* In a small write, the limit of the bytes allows for the guards. */
	size_t guards = b->n + n > env->pace.batch_ops
			    ? (b->n + n) * STORE_GUARD_BYTES + 2 * b->key_bytes
			    : 0;

	guards += note_bytes(env, b->n + n, b->key_bytes);
	most = budget_most(&env->pace.keys_out, most);
	return b->n - b->idle + n <= most && b->n + n <= 2 * most + 64 &&
	       b->bytes + bytes + guards <=
		   budget_most(&env->pace.bytes_out, most_bytes) &&
	       b->arena.total + bytes <= 4 * env->pace.batch_bytes;
}

struct batch_size batch_size_of(const struct batch *b)
{
	return (struct batch_size){b->n, b->bytes, b->key_bytes};
}

void batch_size_add(struct batch_size *size, struct slice key,
		    struct content content)
{
	size->n++;
	size->bytes += key.n + content_size(content);
	size->key_bytes += key.n;
}

bool batch_may_pack(const struct route_env *env, struct batch_size size)
{
	size_t note = note_bytes(env, size.n, size.key_bytes);

	return store_may_pack(env->target, size.n, size.bytes + note);
}

bool batch_may_pack_alone(const struct route_env *env, struct batch_size size)
{
	size_t note = note_bytes(env, size.n, size.key_bytes);

	return store_may_pack_alone(env->target, size.n, size.bytes + note,
				    size.key_bytes);
}

bool batch_may_add(const struct batch *b, const struct route_env *env,
		   struct slice key, struct content content)
{
	struct batch_size size = batch_size_of(b);

	batch_size_add(&size, key, content);
	return batch_may_pack(env, size);
}
