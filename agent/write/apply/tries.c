/* tries.c: what an item of a batch knows about the attempts to write its
 * key. */
#include "agent/write/apply/tries.h"

#include "agent/write/apply/batch.h"
#include "agent/write/apply/open_writes.h"
#include "store/base/log.h"

/* An ordinary conflict fails the guard once. Each further attempt delays the
 * other keys by about three round trips. */
#define LOST_RACES_MAX 4

/* Is the item a put that is guarded by the key's absence? */
static bool is_absent_put(const struct batch_item *it)
{
	return it->step == ITEM_WRITE && !it->is_delete &&
	       it->guard == STORE_GUARD_ABSENT;
}

bool tries_need_intent(const struct batch_item *it)
{
	const struct state_intent *last;
	size_t absent = 0;

	if (it->tries.n_intents == 0) {
		return true;
	}
	last = &it->tries.intents[it->tries.n_intents - 1];
	if (last->is_delete != it->is_delete ||
	    last->source_index != it->source_index ||
	    (!it->is_delete && !kv_hash_eq(&last->hash, &it->hash))) {
		return true;
	}
	if (it->step == ITEM_WRITE && it->is_delete && !last->versioned) {
		/* That intent says that the delete is not on its way. */
		return it->guard == STORE_GUARD_VERSION;
	}
	if (it->step == ITEM_WRITE && it->tries.open_puts > 0 &&
	    !last->versioned && it->guard == STORE_GUARD_VERSION) {
		/* Else this write, if it is done, would show after a crash as
		 * the open put that has landed. */
		return !it->is_delete;
	}
	/* Each try of a put that is guarded by the key's absence gets an intent
	 * of its own. After a crash their number tells how many puts may still
	 * land. */
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		const struct state_intent *in = &it->tries.intents[i];

		absent += !in->is_delete && !in->versioned ? 1 : 0;
	}
	return is_absent_put(it) && absent <= it->tries.open_puts;
}

void tries_note_saved(struct batch_item *it, int64_t id)
{
	if (it->tries.undone_from == 0) {
		it->tries.undone_from = id;
	}
}

void tries_add_intent(struct batch *b, struct batch_item *it,
		      const struct state_intent *intent)
{
	struct tries *t = &it->tries;
	struct state_intent *all =
	    arena_alloc(&b->arena, (t->n_intents + 1) * sizeof *all);

	if (t->n_intents > 0) {
		memcpy(all, t->intents, t->n_intents * sizeof *all);
	}
	all[t->n_intents] = *intent;
	all[t->n_intents++].key = it->key;
	t->intents = all;
}

void tries_recover(struct batch *b, struct batch_item *it,
		   const struct state_intent *intent, bool settled)
{
	struct tries *t = &it->tries;

	t->recovered = true;
	if (!intent->is_delete && !intent->versioned) {
		t->open_puts++;
		t->recovered_unleased =
		    t->recovered_unleased || !intent->leased;
	}
	if (!settled) {
		tries_add_intent(b, it, intent);
		t->earlier = WRITES_OPEN;
		/* Without such a row, the delete had nothing to delete. */
		t->lost_delete =
		    t->lost_delete ||
		    (intent->is_delete && reconcile_row_is_at_both(&it->row));
	}
}

void tries_carry_over(struct batch_item *it)
{
	struct state_intent *last = &it->tries.intents[it->tries.n_intents - 1];

	it->tries = (struct tries){
	    .check = TRIES_CARRIED_OVER, .intents = last, .n_intents = 1};
}

void tries_unguard_deletes(struct batch_item *it)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		if (it->tries.intents[i].is_delete) {
			it->tries.intents[i].versioned = false;
		}
	}
}

void tries_recall(struct batch *b, struct batch_item *it,
		  const struct state_intent *intents, size_t n, bool may_land)
{
	for (size_t i = 0; i < n; i++) {
		tries_add_intent(b, it, &intents[i]);
	}
	tries_unguard_deletes(it);
	it->tries.earlier = may_land ? WRITES_OPEN : WRITES_UNKNOWN;
	it->tries.check = TRIES_RECALLED;
}

void tries_leave_unchecked(struct batch_item *it, enum tries_check check)
{
	it->tries.check = check;
}

bool tries_intent_is_over(const struct state_intent *intent,
			  const struct state_row *row)
{
	if (row->kind == STATE_ROW_NONE) {
		return false;
	}
	if (row->source_index != intent->source_index) {
		return row->source_index > intent->source_index;
	}
	/* The same change is put again to move its key to a new lease. */
	return row->kind == STATE_ROW_GONE
		   ? intent->is_delete
		   : row->kind == STATE_ROW_OWNED && !intent->leased;
}

/* Intents of another history have index 0, and are older than any row. */
void tries_forget_overtaken(struct batch_item *it)
{
	struct tries *t = &it->tries;
	size_t n = 0;

	for (size_t i = 0; i < t->n_intents; i++) {
		if (!tries_intent_is_over(&t->intents[i], &it->row)) {
			t->intents[n++] = t->intents[i];
		}
	}
	t->n_intents = n;
}

void tries_forget_indexes(struct batch_item *it)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		it->tries.intents[i].source_index = 0;
	}
}

void tries_raise_indexes(struct batch_item *it, uint64_t index)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		struct state_intent *in = &it->tries.intents[i];

		in->source_index = KV_MAX(in->source_index, index);
	}
}

void tries_forget_intents(struct batch_item *it)
{
	it->tries.n_intents = 0;
}

void tries_note_done(struct batch_item *it)
{
	it->tries.undone_from = 0;
}

bool tries_note_lost_race(const struct route_env *env, struct batch_item *it)
{
	it->tries.lost_races++;
	return it->tries.lost_races >= LOST_RACES_MAX ||
	       contested_has(&env->contested, it->source_key);
}

void tries_note_unanswered(struct batch_item *it, bool settled)
{
	struct tries *t = &it->tries;

	if (!settled) {
		t->open_puts += is_absent_put(it) ? 1 : 0;
		t->earlier = WRITES_OPEN;
	} else if (t->earlier == WRITES_ANSWERED) {
		t->earlier = WRITES_UNKNOWN;
	}
	t->lost_delete = t->lost_delete || it->is_delete;
	t->undone_from = 0;
}

void tries_close(struct batch_item *it)
{
	if (it->tries.earlier == WRITES_OPEN) {
		it->tries.earlier = WRITES_UNKNOWN;
	}
}

void tries_read_begins(struct route_env *env, struct batch_item *it)
{
	it->tries.open_put_until_ms = env_open_put_until(env, it->key);
}

/* The first decision of a key whose intents come from an earlier run. A put of
 * that run which is guarded by the key's absence may still land: it is noted,
 * so that later writes can wait for it. It has landed if there was only one,
 * and the target shows its value, which no other write of ours can have put
 * there.
 */
void tries_judge_puts(struct route_env *env, struct batch_item *it,
		      const struct reconcile_side *target)
{
	size_t absent = 0;
	size_t versioned = 0;
	bool landed;

	for (size_t i = 0; target->present && i < it->tries.n_intents; i++) {
		const struct state_intent *in = &it->tries.intents[i];

		if (!in->is_delete && kv_hash_eq(&in->hash, &target->hash)) {
			absent += in->versioned ? 0 : 1;
			versioned += in->versioned ? 1 : 0;
		}
	}
	landed = it->tries.open_puts == 1 && absent > 0 && versioned == 0;
	if (it->tries.recovered && it->tries.open_puts > 0 && !landed) {
		env_open_put_add(env, it->key, !it->tries.recovered_unleased);
		it->tries.open_put_until_ms = env->open.lands_until_ms;
	}
	it->tries.recovered = false;
}

void tries_note_read(struct batch_item *it, const struct reconcile_side *target)
{
	struct tries *t = &it->tries;

	if (!target->unreadable || t->earlier == WRITES_ANSWERED) {
		t->check = TRIES_CHECKED;
	} else if (t->check != TRIES_RECALLED) {
		t->check = TRIES_UNCHECKED;
	}
}

bool intents_have_delete(const struct state_intent *intents, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (intents[i].is_delete) {
			return true;
		}
	}
	return false;
}

void tries_count_delete(struct route_env *env, const struct batch_item *it,
			bool ours)
{
	if (ours && it->tries.is_exempt) {
		delete_count_exempt(env);
	} else {
		delete_count(env, it->why, ours);
	}
}

/* For the fuse, an open intent is enough. One for a foreign key has a version
 * as its guard if there was a key to delete. */
static bool may_have_deleted(const struct batch_item *it,
			     const struct state_row *row)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		const struct state_intent *in = &it->tries.intents[i];

		if (in->is_delete &&
		    (in->versioned || reconcile_row_is_at_both(row))) {
			return true;
		}
	}
	return false;
}

/* Was a delete of ours carried out although its answer was lost? READ takes
 * that for true if the target lacks the key. This does for such a delete what
 * count_written() does for one that is answered. */
void tries_judge_delete(struct route_env *env, struct batch_item *it,
			const struct state_row *row,
			const struct reconcile_side *target)
{
	bool gone_unanswered = !target->present && !it->wrote;
	bool deleted =
	    gone_unanswered && it->tries.lost_delete && it->is_delete;

	/* The log and the list of deleted keys need a delete that got no
	 * answer. The key may be read several times; it is logged once. */
	if (deleted && !it->tries.found_deleted) {
		LOG_DEBUG("deleted, but the response was lost",
			  LOG_S("route", env->conf->name),
			  LOG_B("key", it->key),
			  LOG_S("why", delete_why_text(it->why)));
	}
	it->tries.found_deleted = deleted;

	if (target->present) {
		/* If the key goes, it counts once more. */
		it->tries.counted_delete = false;
		it->tries.is_exempt =
		    target->directory && delete_may_be_exempt(env, row);
	}
	if (gone_unanswered && delete_is_inferred(it->why) &&
	    !it->tries.counted_delete && may_have_deleted(it, row)) {
		tries_count_delete(env, it, reconcile_row_is_at_both(row));
		it->tries.counted_delete = true;
	}
}

uint64_t tries_land_until(const struct route_env *env,
			  const struct batch_item *it,
			  const struct reconcile_side *target)
{
	const struct state_intent *last;

	if (!target->present) {
		return it->tries.open_put_until_ms;
	}
	if (it->tries.earlier != WRITES_OPEN || it->tries.n_intents == 0) {
		return 0;
	}
	last = &it->tries.intents[it->tries.n_intents - 1];
	return last->is_delete || !kv_hash_eq(&last->hash, &target->hash)
		   ? env->open.lands_until_ms
		   : 0;
}

void tries_take_over(struct batch *b, struct batch_item *it,
		     const struct tries *from)
{
	for (size_t i = 0; i < from->n_intents; i++) {
		tries_add_intent(b, it, &from->intents[i]);
	}
	it->tries.open_puts = from->open_puts;
	it->tries.earlier = from->earlier;
	it->tries.check = from->check;
	it->tries.undone_from = from->undone_from;
	it->tries.lost_delete = from->lost_delete;
}

void tries_drop(struct batch_item *it)
{
	tries_close(it);
	it->tries.lost_delete = false;
	it->tries.found_deleted = false;
	it->tries.undone_from = 0;
}
