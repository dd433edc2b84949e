/* apply_lookup.c: the step LOOKUP of a batch. One transaction reads the
 * ledger's rows of the keys, and saves an intent for each key that is about to
 * be written.
 *
 *   loop     apply_lookup_start()   collects the keys and the intents
 *   worker   lookup_work()          runs the transaction
 *   loop     lookup_done()          has each change decided (by_row.c)
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/by_row.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/splits.h"
#include "agent/write/shared.h"
#include "store/base/point.h"

/* So few keys are looked up without waking the worker's thread. */
#define LOOKUP_FEW 16

/* Must an intent be saved for the item? This and wants_row() must give the same
 * answers before and after the job, because take_lookup() matches intents and
 * rows to the items by counting. */
static bool wants_intent(const struct batch_item *it)
{
	if (it->refused != NULL ||
	    (it->step != ITEM_LOOKUP && it->step != ITEM_WRITE)) {
		return false;
	}
	/* The intent of a delete says that the delete is allowed. An inferred
	 * one is not yet. */
	if (it->step == ITEM_LOOKUP && delete_is_inferred(it->why)) {
		return false;
	}
	return tries_need_intent(it);
}

static bool wants_row(const struct batch_item *it)
{
	return it->step == ITEM_LOOKUP || it->look_again;
}

static bool is_same_row(const struct state_row *a, const struct state_row *b)
{
	if (a->kind == STATE_ROW_NONE || a->kind != b->kind) {
		return a->kind == b->kind;
	}
	return a->source_index == b->source_index &&
	       a->version_a == b->version_a && a->version_b == b->version_b &&
	       a->revived_index == b->revived_index &&
	       state_acl_eq(a->acl, b->acl) && kv_hash_eq(&a->hash, &b->hash);
}

/* The item was decided by the row `decided_by`. `row` is the ledger's row as it
 * is. If they differ, or the state of the source that decided a write is
 * overtaken (see env_overtaken_add), the item is decided again, by READ. */
static void compare_row(const struct apply *a, struct batch_item *it,
			const struct state_row *row)
{
	bool overtaken = it->step == ITEM_WRITE && it->source_key.n > 0 &&
			 env_is_overtaken(a->env, it->source_key,
					  it->source_index, it->is_delete);

	it->look_again = false;
	if (!overtaken && is_same_row(row, &it->decided_by)) {
		return;
	}
	it->row = *row;
	it->row.key = it->key;
	tries_forget_overtaken(it);
	it->n_theirs = 0; /* the reverse route has settled them */
	it->has_row = false;
	it->conflict = false;
	it->listed = LISTED_NOT;
	it->step = ITEM_READ;
	it->reason = "what is known of the key may be outdated";
	if (it->relevance == ITEM_REPEATED) {
		it->relevance = ITEM_RELEVANT;
	}
}

bool apply_lookup_needed(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		if (wants_row(it) || wants_intent(it)) {
			return true;
		}
	}
	return false;
}

/* The job: reads the stakes and the rows, and saves the intents. */
static void lookup_work(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, lookup_job);

	kv_err_clear(&a->job_err);
	a->intent_id = 0;
	if (a->counts && state_ledger_count(a->env->state, a->env->route,
					    &a->n_keys, &a->job_err) != KV_OK) {
		return;
	}
	if (a->stakes != NULL &&
	    state_stakes(a->env->state, &a->others, a->lookup_keys, a->n_lookup,
			 &a->scratch, a->stakes, &a->job_err) != KV_OK) {
		return;
	}
	a->job_err.status =
	    state_begin(a->env->state, a->env->route, a->lookup_keys,
			a->n_lookup, a->lookup_rows, a->intents, a->n_intents,
			a->lookup_wall_ms, &a->intent_id, &a->job_err);
}

/* Decides the item whose key is lookup_keys[i]. */
static void take_row(struct apply *a, struct batch_item *it, size_t i)
{
	const struct state_row *row = &a->lookup_rows[i];
	bool is_change = it->step == ITEM_LOOKUP;

	it->reads_target_only = false;
	it->reason = NULL; /* stays so if an earlier decision still holds */
	if (is_change) {
		it->row = *row;
		it->row.key = it->key;
		unreported_note_change(&a->env->unreported, it->source_key,
				       it->source_index);
		splits_check_change(a, it);
		by_row_decide(a->env, it);
	} else {
		compare_row(a, it, row);
	}
	it->decided_by = *row;
	if (a->stakes != NULL) {
		apply_shared_lookup(a, it, row, a->stakes[i], is_change);
	}
	if (it->reason != NULL) {
		decision_log_item(a->env, it, it->reason);
	}
}

/* The transaction is done: decides the items by their rows, and notes the
 * intent of each that is written. */
static void take_lookup(struct apply *a)
{
	struct batch *b = a->batch;
	size_t row = 0;
	size_t intent = 0;

	if (a->counts) {
		env_take_keys(a->env, a->n_keys);
	}
	for (size_t i = 0; i < b->n; i++) {
		struct batch_item *it = &b->items[i];
		struct state_intent *in =
		    wants_intent(it) ? &a->intents[intent++] : NULL;

		if (wants_row(it)) {
			take_row(a, it, row++);
		}
		/* An item remembers its intent only if WRITE comes next. If
		 * READ comes first, we have sent nothing yet, and the intent
		 * would make another client's equal value look like ours. */
		if (in != NULL && it->step == ITEM_WRITE) {
			in->versioned = state_intent_is_versioned(in);
			in->by_row = NULL;
			tries_add_intent(b, it, in);
		}
	}
	POST(row == a->n_lookup);
}

static void lookup_done(struct worker_job *job)
{
	struct apply *a = kv_container_of(job, struct apply, lookup_job);

	if (a->intent_id != 0) {
		batch_add_intent_id(a->batch, a->intent_id);
	}
	for (size_t i = 0; a->intent_id != 0 && i < a->batch->n; i++) {
		if (wants_intent(&a->batch->items[i])) {
			tries_note_saved(&a->batch->items[i], a->intent_id);
		}
	}

	if (a->intent_id != 0 && a->job_err.status == KV_OK) {
		POINT("apply.intent_saved");
	}
	a->request = REQUEST_NONE;
	if (apply_is_aborting(a)) {
		apply_step(a);
	} else if (a->job_err.status != KV_OK) {
		apply_trouble(a, &a->job_err);
	} else if (a->role != ROLE_BESIDE && a->before != NULL &&
		   !apply_is_idle(a->before)) {
		/* Its save failed after we began: the rows that we read lack
		 * its changes. */
		a->awaits = AWAITS_SAVE;
	} else {
		take_lookup(a);
		apply_step(a);
	}
}

/* Adds the item's intent. If the item's row is looked up in the same
 * transaction, that row (the last of lookup_rows) will tell how the write is
 * guarded. */
static void lookup_intent(struct apply *a, const struct batch_item *it)
{
	struct state_intent *in = &a->intents[a->n_intents++];

	*in = batch_item_intent(it);
	if (it->step == ITEM_LOOKUP) {
		in->by_row = &a->lookup_rows[a->n_lookup - 1];
	}
}

/* A single change should not wait until a thread wakes. */
static bool is_small(const struct apply *a)
{
	return a->n_intents <= LOOKUP_FEW && a->n_lookup <= LOOKUP_FEW &&
	       a->stakes == NULL && !a->counts;
}

void apply_lookup_start(struct apply *a)
{
	struct batch *b = a->batch;

	arena_reset(&a->scratch);
	a->lookup_keys =
	    arena_alloc(&a->scratch, b->n * sizeof *a->lookup_keys);
	a->lookup_rows =
	    arena_alloc(&a->scratch, b->n * sizeof *a->lookup_rows);
	a->intents = arena_alloc(&a->scratch, b->n * sizeof *a->intents);
	a->lookup_wall_ms = sched_wall(a->env->sched);
	a->counts = false;
	a->n_lookup = 0;
	a->n_intents = 0;
	a->intent_id = 0;
	for (size_t i = 0; i < b->n; i++) {
		struct batch_item *it = &b->items[i];

		a->counts = a->counts || it->why == DELETE_FOUND;
		if (wants_row(it)) {
			a->lookup_rows[a->n_lookup] = (struct state_row){0};
			a->lookup_keys[a->n_lookup++] = it->key;
		}
		if (wants_intent(it)) {
			lookup_intent(a, it);
		}
	}
	a->stakes = NULL;
	if (shared_is(a->env) && a->n_lookup > 0) {
		a->stakes =
		    arena_alloc(&a->scratch, a->n_lookup * sizeof *a->stakes);
		shared_others(a->env, &a->scratch, &a->others);
	}
	a->request = REQUEST_LOOKUP;
	a->awaits = AWAITS_NOTHING;
	job_submit_grouped(a->env->worker, &a->lookup_job, lookup_work,
			   lookup_done, state_group(a->env->state),
			   is_small(a) ? JOB_QUICK : apply_job_start(a));
}
