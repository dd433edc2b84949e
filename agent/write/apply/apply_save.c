/* apply_save.c: the step SAVE of a batch. One transaction of the state saves
 * the ledger's rows, the lists (conflicts, quarantine, foreign keys, deletes
 * that wait) and the checkpoint, and ends the batch's intents. So the saved
 * checkpoint is never ahead of the saved rows.
 *
 * The checkpoint advances to a batch's index when all changes up to that index
 * are dealt with: every key of the batch is done, the batches before it are
 * saved, and no key is parked or due to be read again (position.h). Only a
 * batch with `move` set has such an index; those of a scan do not.
 *
 *   loop     position_advance()   moves the checkpoint in memory (apply.c)
 *            apply_save_start()   fills a commit, and copies the checkpoint
 *   worker   save_work()          writes the commit to the state file
 *   loop     batch_saved()        notes what is saved, and ends the batch
 *
 * The last two sections save only a part of a batch. They leave the saved
 * checkpoint's index as it is.
 */
#include "agent/context/position.h"
#include "agent/write/apply/apply_gather.h"
#include "agent/write/reverse.h"
#include "store/base/point.h"

/* ---- on the worker ---- */

/* A save of part of a batch must not move the checkpoint. So it takes the index
 * from the state, where other saves may have moved it meanwhile, and also
 * `complete` (the last reconcile has finished). */
static int keep_position(const struct apply *a, struct apply_save *s,
			 struct kv_err *err)
{
	struct state_checkpoint now;
	int rv = state_checkpoint_load(a->env->state, a->env->route, &now, err);

	s->cp.index = now.index;
	s->cp.complete = now.complete;
	/* `exact` promises that the state names every key that the source had
	 * at the index. This save may leave out a key that existed until
	 * `unnamed_to`, which breaks the promise for any earlier index. */
	s->cp.exact = now.exact && s->unnamed_to <= now.index;
	return rv;
}

/* Finds the keys that the source has stopped hiding (struct env_revealed).
 * Only the quarantine shows that they were hidden, and the commit changes it.
 */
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

static void save_work(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, save_job);
	struct apply_save *s = a->save;

	kv_err_clear(&a->job_err);
	if (s->is_partial && keep_position(a, s, &a->job_err) != KV_OK) {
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

/* ---- the life of a save ---- */

/* Makes a->save, and returns its commit for the caller to fill. */
static struct state_commit *save_open(struct apply *a)
{
	struct apply_save *s = kv_calloc(1, sizeof *s);

	arena_init(&s->arena);
	s->commit = (struct state_commit){
	    .route = a->env->route,
	    .reverse = reverse_route(a->env),
	    .wall_ms = sched_wall(a->env->sched),
	    .checkpoint = &s->cp,
	    .reread_id = &s->reread_id,
	    .keep_id = &s->keep_id,
	    .rows_are_noted = true, /* until one is gathered that is not */
	};
	a->save = s;
	return &s->commit;
}

/* The worker gets a copy of the checkpoint. It is made last, because filling
 * the commit changes the checkpoint's counters. */
static void save_submit(struct apply *a, enum apply_request request,
			job_fn done, enum job_start start)
{
	a->save->cp = a->env->pos.cp;
	a->request = request;
	job_submit_grouped(a->env->worker, &a->save_job, save_work, done,
			   state_group(a->env->state), start);
}

/* Each `done` callback begins with this. */
static struct apply *save_returned(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, save_job);

	POINT("apply.saved");
	a->request = REQUEST_NONE;
	return a;
}

static void save_free(struct apply *a)
{
	arena_free(&a->save->arena);
	batch_free(a->save->rereads);
	kv_free(a->save);
	a->save = NULL;
}

/* ---- the usual case: a batch that is done ---- */

/* Does the item's row end the mirroring of a key that a setting leaves out? */
static bool lets_key_go(const struct batch_item *it)
{
	const struct state_row *before = &it->decided_by;
	bool was_mirrored =
	    state_row_is_ours(before) || state_row_is_yielded(before);
	bool is_left_out = it->relevance == ITEM_EXCLUDED ||
			   it->found_skipped || it->why == DELETE_SKIPPED;

	return was_mirrored && is_left_out &&
	       state_row_base_kind(&it->row) != state_row_base_kind(before);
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
	intents_note_saved(a);
	if (s->rereads != NULL) {
		batch_add_intent_id(s->rereads, s->reread_id);
		reverse_hand_over(env, s->rereads);
		s->rereads = NULL;
	}
	apply_shared_saved(a, &s->commit);
	for (size_t i = 0; i < s->n_revealed; i++) {
		env_reveal(env, s->revealed[i].is_key);
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (it->step != ITEM_DONE || !it->has_row) {
			continue;
		}
		leases_note_row(&env->leases, &it->row, a->lease_doubts);
		/* A changed setting takes effect in a reconcile. At other
		 * times, a lock may leave and return without end. */
		if (s->cp.hold.reconciling && lets_key_go(it)) {
			env->counts.let_go++;
		}
		reverse_note_unreported(a, it);
		if (env->way_back.row_saved != NULL) {
			env->way_back.row_saved(env->way_back.row_saved_ctx,
						it->key);
		}
	}
}

static void batch_saved(struct worker_job *job)
{
	struct apply *a = save_returned(job);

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
	if (!intents_are_kept(a)) {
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

void apply_save_start(struct apply *a)
{
	struct state_commit *c = save_open(a);

	a->save->is_partial = apply_is_aborting(a);
	gather_batch(a, c);
	gather_intents(a, c);
	apply_shared_save(a, &a->save->arena, c);
	if (a->batch->move && !a->stopped && !a->save->keeps_tombstones) {
		/* The batch may have moved the checkpoint. Changes up to there
		 * are not reported again, so their tombstones can go. */
		c->purge_tombstones = a->env->pos.cp.index;
	}
	save_submit(a, REQUEST_SAVE, batch_saved, apply_job_start(a));
}

/* ---- conflicts, before their writes are sent ---- */

bool apply_has_unsaved_conflicts(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		if (is_unsaved_conflict(&a->batch->items[i])) {
			return true;
		}
	}
	return false;
}

/* The conflicts are in the conflict list: their writes may be sent. */
static void conflicts_saved(struct worker_job *job)
{
	struct apply *a = save_returned(job);

	save_free(a);
	if (a->job_err.status != KV_OK && !apply_is_aborting(a)) {
		apply_trouble(a, &a->job_err);
		return;
	}
	/* During an abort, a failed save gets here, too. That is harmless:
	 * these items are then neither written nor saved. */
	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (is_unsaved_conflict(it)) {
			it->report = CONFLICT_SAVED;
		}
	}
	journal_sync(a->env->journal);
	apply_step(a);
}

void apply_save_conflicts(struct apply *a)
{
	struct state_commit *c = save_open(a);

	a->save->is_partial = true;
	gather_conflicts(a, c);
	save_submit(a, REQUEST_CONFLICTS, conflicts_saved, JOB_IN_TURN);
}

/* ---- a batch that is given up ---- */

static bool may_save_early(const struct apply *a, const struct batch_item *it)
{
	/* The other route would replace a value that is not saved yet. */
	if (it->step == ITEM_DONE && it->shared.left == LEFT_SUPERSEDED &&
	    it->rescue != SAVE_NOT) {
		return false;
	}
	return !it->look_again && (!it->needs_marks || a->env->marks == NULL);
}

static bool has_rows_to_save(const struct apply *a)
{
	bool has_rows = false;

	if (!a->admission.is_granted) {
		return false; /* another route may have settled the keys */
	}
	if (a->env->pair.active && reverse_route(a->env) == 0) {
		return false; /* the reverse route is not in the state yet */
	}
	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		if (!may_save_early(a, it)) {
			return false;
		}
		has_rows = has_rows || (it->step == ITEM_DONE && it->has_row);
	}
	return has_rows;
}

/* Ignores job_err, because the abort must end in any case. If the save has
 * failed, the intents stay open, as after a crash. */
static void undone_saved(struct worker_job *job)
{
	struct apply *a = save_returned(job);

	save_free(a);
	apply_step(a);
}

/* Saves only which writes were not carried out. False: there are none. */
static bool save_undone(struct apply *a)
{
	struct state_commit *c = save_open(a);

	a->save->is_partial = true;
	gather_undone(a, c, false);
	if (c->n_undone == 0) {
		save_free(a);
		return false;
	}
	save_submit(a, REQUEST_SAVE, undone_saved, apply_job_start(a));
	return true;
}

/* Saves what is known of a batch that is given up. Otherwise the ledger would
 * lack writes that were answered, and the next start could take them for
 * another client's changes. True: a save has begun, and calls apply_step() when
 * it ends. False: there is nothing to save, or that was already tried. */
bool apply_save_known(struct apply *a)
{
	if (a->halt == HALT_ABORTED) {
		return false;
	}
	a->halt = HALT_ABORTED;
	if (!has_rows_to_save(a)) {
		return save_undone(a);
	}
	apply_save_start(a);
	return true;
}
