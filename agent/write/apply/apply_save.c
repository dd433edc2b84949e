/* apply_save.c: the step SAVE of a batch. One transaction of the state saves
 * the ledger's rows, the lists (conflicts, quarantine, foreign
 * keys, deletes that wait) and the checkpoint, and ends the batch's intents.
 *
 *   items --> gather_item(), ... --> state_commit --> worker: save_work()
 *                                                      `--> loop: save_done()
 *
 * The same code saves conflicts before their write is sent, and
 * what is known of a batch that is given up (apply_save_known).
 */
#include <stdlib.h>

#include "agent/context/position.h"
#include "agent/write/apply/apply_gather.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/reread.h"
#include "agent/write/reverse.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/internal/rights.h"

/* How long intents stay open when another batch has taken over some of their
 * keys. That batch has to be saved by then. */
#define TAKEN_OVER_MS (60U * 1000)

/* Takes the checkpoint's index from the state. Other saves may have moved it
 * since this one was prepared. */
static int keep_position(const struct apply *a, struct apply_save *s,
			 struct kv_err *err)
{
	struct state_checkpoint now;
	int rv = state_checkpoint_load(a->env->state, a->env->route, &now, err);

	s->cp.index = now.index;
	s->cp.complete = now.complete;
	s->cp.exact = now.exact && s->unnamed_to <= now.index;
	return rv;
}

/* Runs on the worker. Keeps those of s->revealed that the quarantine lists as
 * hidden, before the commit changes their entries. */
static int find_revealed(const struct apply *a, struct apply_save *s,
			 struct kv_err *err)
{
	size_t n = s->n_revealed;
	int rv = KV_OK;

	s->n_revealed = 0;
	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		struct state_quarantined *entry;

		rv = state_quarantine_get(a->env->state, a->env->route,
					  s->revealed[i].source_key, &s->arena,
					  &entry, err);
		if (rv == KV_OK && entry != NULL &&
		    entry->cause == STATE_CAUSE_SOURCE_HIDDEN) {
			s->revealed[s->n_revealed++] = s->revealed[i];
		}
	}
	return rv;
}

/* Runs on the worker. */
static void save_work(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, save_job);
	struct apply_save *s = a->save;

	kv_err_clear(&a->job_err);
	if (s->part && keep_position(a, s, &a->job_err) != KV_OK) {
		return;
	}
	if (find_revealed(a, s, &a->job_err) != KV_OK) {
		return;
	}
	POINT("apply.save");
	if (state_commit(a->env->state, &s->commit, &a->job_err) == KV_OK) {
		a->job_err.status = state_count_lists(
		    a->env->state, a->env->route, &s->counts, &a->job_err);
	}
}

/* Is it a conflict that a write decides, and that is not in the conflict list
 * yet? */
static bool is_unsaved_conflict(const struct batch_item *it)
{
	return it->step == ITEM_WRITE && it->conflict &&
	       it->report != CONFLICT_SAVED;
}

static void save_free(struct apply *a)
{
	arena_free(&a->save->arena);
	batch_free(a->save->rereads);
	kv_free(a->save);
	a->save = NULL;
}

/* The conflicts are in the conflict list: their writes may be sent. */
static void conflicts_saved(struct apply *a)
{
	save_free(a);
	if (a->job_err.status != KV_OK && !apply_is_aborting(a)) {
		apply_trouble(a, &a->job_err);
		return;
	}
	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (is_unsaved_conflict(it)) {
			it->report = CONFLICT_SAVED;
		}
	}
	journal_sync(a->env->journal);
	apply_step(a);
}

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

/* Do intents of the batch stay open after the save? */
static bool keeps_intents(const struct apply *a)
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

/* The rows are saved: notes that in the env, and hands keys to other routes. */
static void note_saved(struct apply *a)
{
	struct route_env *env = a->env;
	struct apply_save *s = a->save;
	const struct batch *b = a->batch;

	position_saved(env, s->cp.index);
	env_take_counts(env, &s->counts);
	contested_note_saved(&env->contested, &s->commit);
	env_open_intents_drop(env, s->commit.close_intents, s->n_older);
	/* Only now is it noted how long the batch's intents stay open.
	 * Otherwise another batch could end them too early, and after a crash
	 * nothing would show that the writes were ours. */
	for (size_t i = 0; s->open_until_ms > 0 && i < b->n_intent_ids; i++) {
		env_open_intent_add(env, b->intent_ids[i], s->open_until_ms);
	}
	if (!keeps_intents(a)) {
		unchecked_note_saved(env, b, s->keep_id);
	}
	if (s->rereads != NULL) {
		batch_add_intent_id(s->rereads, s->reread_id);
		reverse_hand_over(env, s->rereads);
		s->rereads = NULL;
	}
	apply_shared_saved(a, &s->commit);
	for (size_t i = 0; i < s->n_revealed; i++) {
		revealed_add(&env->revealed, s->revealed[i].source_key,
			     s->revealed[i].is_key);
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (it->step != ITEM_DONE || !it->has_row) {
			continue;
		}
		reverse_note_unreported(env, it);
		if (env->way_back.row_saved != NULL) {
			env->way_back.row_saved(env->way_back.row_saved_ctx,
						it->key);
		}
	}
}

/* Back on the loop, after any save. If all went well, ends the batch. */
static void save_done(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, save_job);
	bool was_conflicts = a->request == REQUEST_CONFLICTS;

	POINT("apply.saved");
	a->request = REQUEST_NONE;
	if (was_conflicts) {
		conflicts_saved(a);
		return;
	}
	if (a->save->only_undone) {
		save_free(a);
		apply_step(a);
		return;
	}
	if (a->job_err.status != KV_OK) {
		save_free(a);
		if (apply_is_aborting(a)) {
			a->halt = HALT_ABORTED;
		}
		apply_trouble(a, &a->job_err);
		return;
	}
	note_saved(a);
	save_free(a);
	if (!keeps_intents(a)) {
		a->batch->n_intent_ids = 0;
	}
	if (apply_is_aborting(a)) {
		a->halt = HALT_ABORTED;
		apply_step(a);
		return;
	}
	apply_end_batch(a);
	a->events->saved(a);
}

/* ---- filling the commit ---- */

/* Makes a->save, with room in `g` for all items of the batch. */
static void save_open(struct apply *a, struct gather *g)
{
	struct apply_save *s = kv_calloc(1, sizeof *s);
	struct state_commit *c = &s->commit;
	struct arena *arena = &s->arena;
	size_t n = a->batch->n + 1;
	size_t n_ids = a->batch->n_intent_ids + GATHER_OLDER;

	arena_init(arena);
	a->save = s;
	c->rows = g->rows = arena_alloc(arena, n * sizeof *g->rows);
	c->reverse_rows = g->reverse_rows =
	    arena_alloc(arena, n * sizeof *g->reverse_rows);
	c->conflicts = g->conflicts =
	    arena_alloc(arena, n * sizeof *g->conflicts);
	c->quarantine = g->quarantine =
	    arena_alloc(arena, n * sizeof *g->quarantine);
	c->unquarantine = g->unquarantine =
	    arena_alloc(arena, n * sizeof *g->unquarantine);
	c->foreign = g->foreign = arena_alloc(arena, n * sizeof *g->foreign);
	c->unforeign = g->unforeign =
	    arena_alloc(arena, n * sizeof *g->unforeign);
	c->hold = g->hold = arena_alloc(arena, n * sizeof *g->hold);
	c->unhold = g->unhold = arena_alloc(arena, n * sizeof *g->unhold);
	c->rereads = g->rereads = arena_alloc(arena, n * sizeof *g->rereads);
	c->deleted = g->deleted = arena_alloc(arena, n * sizeof *g->deleted);
	c->close_intents = g->intents =
	    arena_alloc(arena, n_ids * sizeof *g->intents);
	c->rows_are_noted = true; /* until one is gathered that is not */
	c->route = a->env->route;
	c->reverse = reverse_route(a->env);
	c->reread_id = &s->reread_id;
	c->keep_id = &s->keep_id;
	c->wall_ms = sched_wall(a->env->sched);
	c->checkpoint = &s->cp;
	s->cp = a->env->pos.cp;
	s->part = apply_is_aborting(a) || a->request == REQUEST_CONFLICTS;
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

/* Until when do the batch's intents stay open? As long as a put that is guarded
 * by the key's absence may land, and until another batch has settled the keys
 * that it took over. 0: they end now. */
static uint64_t open_until(const struct apply *a, uint64_t now)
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

/* Fills in the writes that were refused or never sent. Their intents end even
 * if others of the batch stay open: if somebody changes the key in the same way
 * before the next start, that must not look like our write. `closed`: all
 * intents of the batch end anyway. */
static void gather_undone(struct apply *a, struct state_commit *c, bool closed)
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
static void gather_intents(struct apply *a, struct state_commit *c,
			   int64_t *ids)
{
	struct route_env *env = a->env;
	struct batch *b = a->batch;
	uint64_t now = sched_now(env->sched);
	bool has_stopped = keeps_intents(a);
	uint64_t until = has_stopped ? 0 : open_until(a, now);

	c->n_close_intents = env_open_intents_due(env, ids, GATHER_OLDER);
	a->save->n_older = c->n_close_intents;
	if (has_stopped &&
	    (a->role == ROLE_SETTLES || b->lent || apply_is_aborting(a))) {
		/* Other batches may need the intents of recovered keys, and of
		 * keys that they took over. Those of a batch that is given up
		 * are settled when the route loads its state again. */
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

static bool is_for_reverse(const struct apply *a, const struct batch_item *it)
{
	if (reverse_has_contested(a->env, it->key)) {
		return false; /* it retries the key in any case */
	}
	return it->step == ITEM_DONE &&
	       (it->leave || reverse_must_reread(a, it));
}

/* Gathers the keys that the reverse route has to read: once for the state, and
 * once as a batch for the reverse route. */
static void gather_rereads(struct apply *a, struct slice *rereads)
{
	struct apply_save *s = a->save;
	struct batch *b = a->batch;

	for (size_t i = 0; i < b->n; i++) {
		struct batch_item *it = &b->items[i];

		if (s->commit.reverse == 0 || !is_for_reverse(a, it)) {
			continue;
		}
		if (s->rereads == NULL) {
			s->rereads = batch_new(sched_now(a->env->sched));
		}
		reread_add(s->rereads, it->source_key, it->key, it->asked + 1);
		rereads[s->commit.n_rereads++] = it->source_key;
	}
}

/* Does the item show that the source does not hide its key? */
static bool is_in_sight(const struct batch_item *it)
{
	bool is_hidden = it->listed == LISTED_QUARANTINED &&
			 it->cause == STATE_CAUSE_SOURCE_HIDDEN;

	return it->step == ITEM_DONE && it->relevance == ITEM_RELEVANT &&
	       it->source_key.n > 0 && !is_hidden;
}

/* Gathers the keys that may have been hidden until now: see revealed.h. */
static void gather_revealed(struct apply *a)
{
	struct apply_save *s = a->save;
	const struct batch *b = a->batch;

	if (a->env->lists.classes[STATE_CLASS_UNREADABLE] == 0 ||
	    !store_withholds_silently(a->env->source)) {
		return;
	}
	s->revealed = arena_alloc(&s->arena, (b->n + 1) * sizeof *s->revealed);
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];
		bool is_key =
		    it->read_index != 0 ? !it->read_absent : !it->is_delete;

		if (is_in_sight(it)) {
			s->revealed[s->n_revealed++] =
			    (struct apply_revealed){it->source_key, is_key};
		}
	}
}

static bool must_keep_tombstones(const struct apply *a)
{
	uint64_t now = sched_now(a->env->sched);

	if (a->save->part || reverse_needs_tombstones(a->env)) {
		return true;
	}
	/* The env learns of this batch's open intents only after the save. */
	return a->env->pair.active && open_until(a, now) > now;
}

void apply_save_start(struct apply *a)
{
	struct batch *b = a->batch;
	struct gather g;
	struct state_commit *c;

	save_open(a, &g);
	c = &a->save->commit;
	a->save->keeps_tombstones = must_keep_tombstones(a);
	for (size_t i = 0; i < b->n; i++) {
		if (b->items[i].step == ITEM_DONE) {
			unchecked_note_delete(a->env, b, &b->items[i]);
			apply_session_settle(a->env, &b->items[i]);
			gather_item(a, &b->items[i], &g, c);
		}
	}
	gather_rereads(a, g.rereads);
	gather_revealed(a);
	gather_intents(a, c, g.intents);
	gather_undone(a, c,
		      c->n_close_intents == a->save->n_older + b->n_intent_ids);
	apply_shared_save(a, &a->save->arena, c);
	a->save->cp = a->env->pos.cp; /* gathering has changed the counters */
	if (b->move && !a->stopped && !a->save->keeps_tombstones) {
		c->purge_tombstones = a->env->pos.cp.index;
	}
	a->request = REQUEST_SAVE;
	job_submit_grouped(a->env->worker, &a->save_job, save_work, save_done,
			   state_group(a->env->state), apply_job_start(a));
}

void apply_save_conflicts(struct apply *a)
{
	struct gather g;

	a->request = REQUEST_CONFLICTS; /* save_open() reads it */
	save_open(a, &g);
	for (size_t i = 0; i < a->batch->n; i++) {
		if (is_unsaved_conflict(&a->batch->items[i])) {
			gather_conflict(a, &a->batch->items[i], &g,
					&a->save->commit);
		}
	}
	a->save->cp = a->env->pos.cp;
	job_submit_grouped(a->env->worker, &a->save_job, save_work, save_done,
			   state_group(a->env->state), JOB_IN_TURN);
}

bool apply_has_unsaved_conflicts(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		if (is_unsaved_conflict(&a->batch->items[i])) {
			return true;
		}
	}
	return false;
}

static bool may_save_early(const struct apply *a, const struct batch_item *it)
{
	/* The other route would replace a value that is not saved yet. */
	if (it->step == ITEM_DONE && it->shared.left == LEFT_SUPERSEDED &&
	    it->rescue != SAVE_NOT) {
		return false;
	}
	return !it->look_again && (!it->needs_marks || a->env->marks == NULL);
}

/* A write that was answered has to be in the ledger. Otherwise the next start
 * would compare the target with an older value, and take our write for
 * somebody's change. */
bool apply_save_known(struct apply *a)
{
	/* Without an admission, another route may have settled the keys
	 * meanwhile. In a pair, the reverse route needs a row in the state. */
	bool can = a->admission.is_granted &&
		   (!a->env->pair.active || reverse_route(a->env) != 0);
	bool known = false;
	struct gather g;

	if (a->halt == HALT_ABORTED) {
		return false;
	}
	for (size_t i = 0; can && i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		known = known || (it->step == ITEM_DONE && it->has_row);
		can = may_save_early(a, it);
	}
	a->halt = HALT_ABORTED;
	if (can && known) {
		apply_save_start(a);
		return true;
	}
	/* Saves only which writes were not carried out, if there are any. */
	save_open(a, &g);
	a->save->only_undone = true;
	gather_undone(a, &a->save->commit, false);
	if (a->save->commit.n_undone == 0) {
		save_free(a);
		return false;
	}
	a->request = REQUEST_SAVE;
	job_submit_grouped(a->env->worker, &a->save_job, save_work, save_done,
			   state_group(a->env->state), apply_job_start(a));
	return true;
}
