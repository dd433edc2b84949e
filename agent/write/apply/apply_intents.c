/* apply_intents.c: which intents end when a batch is saved. Usually all of the
 * batch's do. An intent stays open while its write may still land, or while
 * another batch needs it. */
#include <stdlib.h>

#include "agent/write/apply/apply_gather.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/unchecked.h"

/* How many older intents, kept open for a while, one save ends at most. */
#define GATHER_OLDER 64

/* How long intents stay open when another batch has taken over some of their
 * keys. That batch has to be saved by then. */
#define TAKEN_OVER_MS (60U * 1000)

/* Must the item's intents outlast the save? They must while a write may still
 * land. In a pair they must also where a conflict stopped the item after a
 * write without an answer: the reverse route could take that write for a user's
 * change. */
static bool needs_intents(const struct apply *a, const struct batch_item *it)
{
	if (it->tries.earlier == WRITES_OPEN) {
		return true;
	}
	return a->env->pair.active && it->stopped &&
	       it->tries.earlier != WRITES_ANSWERED && it->tries.n_intents > 0;
}

bool intents_are_kept(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		if (a->stopped && needs_intents(a, it)) {
			return true;
		}
		/* The park's intents came from other batches, which may not be
		 * saved yet. */
		if (apply_is_aborting(a) &&
		    (it->step != ITEM_DONE || a->park == a)) {
			return true;
		}
	}
	return false;
}

static bool is_kept(const struct apply *a, const struct batch_item *it,
		    bool has_stopped)
{
	if (has_stopped && (needs_intents(a, it) || it->tries.open_puts > 0)) {
		return true;
	}
	return unchecked_is_new(it);
}

/* Saves those intents of the batch again that are still needed. A write that
 * the target refused was not done. If its intent stayed, the same write by
 * somebody else would look like ours. */
static void keep_needed(struct apply *a, struct state_commit *c,
			bool has_stopped)
{
	const struct batch *b = a->batch;
	struct state_intent *keep;
	size_t n = 0;

	for (size_t i = 0; i < b->n; i++) {
		if (is_kept(a, &b->items[i], has_stopped)) {
			n += b->items[i].tries.n_intents;
		}
	}
	keep = arena_alloc(&a->save->arena, (n + 1) * sizeof *keep);
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];
		bool is_needed = is_kept(a, it, has_stopped);

		for (size_t k = 0; is_needed && k < it->tries.n_intents; k++) {
			keep[c->n_keep_intents++] = it->tries.intents[k];
		}
	}
	c->keep_intents = keep;
}

uint64_t intents_open_until(const struct apply *a, uint64_t now)
{
	uint64_t until = a->batch->lent ? now + TAKEN_OVER_MS : 0;

	for (size_t i = 0; i < a->batch->n; i++) {
		if (a->batch->items[i].tries.open_puts > 0) {
			return KV_MAX(until, a->env->open.lands_until_ms);
		}
	}
	return until;
}

static int by_key(const void *x, const void *y)
{
	const struct state_undone *a = x;
	const struct state_undone *b = y;

	return slice_cmp(a->key, b->key);
}

void gather_undone(struct apply *a, struct state_commit *c, bool closed)
{
	const struct batch *b = a->batch;
	struct state_undone *undone = NULL;

	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (it->tries.undone_from == 0 ||
		    (closed && batch_has_intent_id(b, it->tries.undone_from))) {
			continue;
		}
		if (undone == NULL) {
			undone = arena_alloc(&a->save->arena,
					     (b->n - i) * sizeof *undone);
		}
		undone[c->n_undone++] =
		    (struct state_undone){it->key, it->tries.undone_from};
	}
	if (undone != NULL) {
		qsort(undone, c->n_undone, sizeof *undone, by_key);
	}
	c->undone = undone;
}

/* Fills in the intents that end with this save: older ones whose time is over,
 * and the batch's own unless they are still needed. */
static void gather_closed(struct apply *a, struct state_commit *c)
{
	struct route_env *env = a->env;
	struct batch *b = a->batch;
	uint64_t now = sched_now(env->sched);
	bool has_stopped = intents_are_kept(a);
	uint64_t until = has_stopped ? 0 : intents_open_until(a, now);
	int64_t *ids = arena_alloc(
	    &a->save->arena, (b->n_intent_ids + GATHER_OLDER) * sizeof *ids);

	c->close_intents = ids;
	c->n_close_intents = env_open_intents_due(env, ids, GATHER_OLDER);
	a->save->n_older = c->n_close_intents;
	if (has_stopped &&
	    (a->role == ROLE_SETTLES || b->lent || apply_is_aborting(a))) {
		/* Other batches may need the intents of recovered keys, and of
		 * keys that they took over. Those of a batch that is given up
		 * are settled when the route loads its state again. But a
		 * refused delete loses its intent in gather_undone(), and needs
		 * one to wait with. */
		keep_needed(a, c, false);
		return;
	}
	keep_needed(a, c, has_stopped);
	for (size_t i = 0; i < b->n_intent_ids; i++) {
		if (until <= now) {
			ids[c->n_close_intents++] = b->intent_ids[i];
		}
	}
	a->save->open_until_ms = until <= now ? 0 : until;
}

void gather_intents(struct apply *a, struct state_commit *c)
{
	gather_closed(a, c);
	gather_undone(a, c,
		      c->n_close_intents ==
			  a->save->n_older + a->batch->n_intent_ids);
}

void intents_note_saved(struct apply *a)
{
	struct route_env *env = a->env;
	const struct apply_save *s = a->save;
	const struct batch *b = a->batch;

	env_open_intents_drop(env, s->commit.close_intents, s->n_older);
	/* Only now is it noted how long the batch's intents stay open.
	 * Otherwise another batch could end them too early, and after a crash
	 * nothing would show that the writes were ours. */
	for (size_t i = 0; s->open_until_ms > 0 && i < b->n_intent_ids; i++) {
		env_open_intent_add(env, b->intent_ids[i], s->open_until_ms);
	}
	if (!intents_are_kept(a)) {
		unchecked_note_saved(env, b, s->keep_id);
	}
}
