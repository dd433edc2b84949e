/* apply_lookup.c: the step LOOKUP of a batch. One transaction reads the
 * ledger's rows of the keys, and saves an intent for each key that is about to
 * be written. Then the row alone decides what to do with the change. Only where
 * the row is not enough are both stores read.
 *
 *   items --> rows read, intents saved
 *      |--> WRITE    guarded by the version in the row
 *      |--> CONFIRM  an inferred delete
 *      |--> READ     the row does not decide
 *      `--> DONE     nothing to do at the target
 *
 * Start at decide_by_row(). Usually it calls apply_write_by_row(), directly or
 * through delete_by_row(). Skip the section "special cases" at first.
 *
 * `it->row` begins as the ledger's row. Setting `it->has_row` tells SAVE to
 * write it back.
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/reverse.h"
#include "agent/write/shared.h"
#include "agent/write/snapshot_day.h"
#include "store/base/point.h"
#include "store/internal/backup.h"

/* So few keys are looked up without waking the worker's thread. */
#define LOOKUP_FEW 16

static bool decide_special_case(const struct route_env *env,
				struct batch_item *it);
static void delete_by_row(struct apply *a, struct batch_item *it);

/* ---- the usual case: a write that the row guards ---- */

/* Must the target's value be read, in order to save it? */
static bool needs_old_value(const struct route_env *env,
			    const struct batch_item *it)
{
	struct superseded_change change = {
	    .is_delete = it->is_delete,
	    .created = it->created,
	    .has_lease = it->has_lease || it->content.leased,
	    .repeats_value = kv_hash_eq(&it->hash, &it->row.hash)};

	if (!state_row_is_ours(&it->row) ||
	    !replaced_is_on(env->disk.replaced)) {
		return false;
	}
	if (!it->is_delete && delete_came_with_loss(env, it->source_index)) {
		return true; /* the source may have lost the old value */
	}
	return it->may_be_lost || snapshot_day_saves_all(env) ||
	       !superseded_by_change(env_superseded(env), &it->row, change);
}

void apply_write_by_row(const struct apply *a, struct batch_item *it)
{
	if (needs_old_value(a->env, it)) {
		it->step = ITEM_READ;
		return;
	}
	it->step = ITEM_WRITE;
	it->rescue = SAVE_NOT;
	if (state_row_is_ours(&it->row)) {
		it->guard = STORE_GUARD_VERSION;
		it->expect.a = it->row.version_a;
		it->expect.b = it->row.version_b;
	} else {
		it->guard = STORE_GUARD_ABSENT;
	}
}

/* Decides a change from the source's stream by the ledger's row. */
static void decide_by_row(struct apply *a, struct batch_item *it)
{
	unreported_note_change(&a->env->unreported, it->source_key,
			       it->source_index);
	if (decide_special_case(a->env, it)) {
		return;
	}
	if (it->is_delete) {
		delete_by_row(a, it);
	} else {
		apply_write_by_row(a, it);
	}
}

/* ---- deletes ---- */

/* Has the watch read the key by name before it reported the delete, and is that
 * newer than anything the ledger knows? In a pair, the reverse route may have
 * written the key since. */
static bool watch_has_asked(const struct route_env *env,
			    const struct batch_item *it)
{
	return store_capabilities(env->source)->asks_by_name &&
	       it->reported_ms != 0 && it->tries.earlier == WRITES_ANSWERED &&
	       it->source_index > it->row.source_index &&
	       env_has_current_indexes(env) && !env->pair.active &&
	       env->pair.reverse == NULL;
}

/* Decides a delete by the ledger's row. */
static void delete_by_row(struct apply *a, struct batch_item *it)
{
	if (!state_row_is_ours(&it->row) &&
	    a->env->conf->delete_policy == CONF_DELETE_ALL) {
		/* The target's value may go, whoever wrote it. */
		it->step = ITEM_READ;
	} else if (!state_row_is_ours(&it->row)) {
		/* The target has nothing of ours. A tombstone gets the new
		 * index, so that an older change that is reported again does
		 * not bring the key back. */
		if (it->row.kind == STATE_ROW_GONE) {
			state_row_set_index(&it->row, it->source_index);
			it->has_row = true;
		}
		batch_item_done(it);
	} else if (a->env->conf->delete_policy == CONF_DELETE_NEVER) {
		batch_item_set_stale(it);
		batch_item_done(it);
	} else if (a->env->pair.active && store_has_leases(a->env->target)) {
		/* The key may be on another client's lease although it has the
		 * ledger's version: the rows of a pair record what both sides
		 * had, whoever wrote it. */
		it->step = ITEM_READ;
		/* No write was sent. If READ finds that the key is gone,
		 * somebody else has deleted it, so the intents say nothing. */
		if (it->tries.earlier == WRITES_ANSWERED) {
			tries_forget_intents(it);
		}
	} else if (it->why == DELETE_ABSENT && needs_old_value(a->env, it)) {
		it->step = ITEM_READ; /* that confirms the absence, too */
	} else if (delete_is_inferred(it->why) && watch_has_asked(a->env, it)) {
		apply_judge_absent(a, it);
	} else if (delete_is_inferred(it->why)) {
		it->step = ITEM_CONFIRM;
	} else {
		/* The usual case: the source has deleted a key of ours. */
		apply_write_by_row(a, it);
	}
}

/* ---- special cases ---- */

/* The row gets the index of the change, except where the source does not let
 * the key be read. There the index may be that of the list which showed the key
 * as unreadable. The row keeps its older index, which the key may still have
 * when it can be read again. */
void apply_quarantine_by_row(struct batch_item *it)
{
	it->listed = LISTED_QUARANTINED;
	if (state_row_is_ours(&it->row)) {
		state_row_set_base_kind(&it->row, STATE_ROW_STALE);
		if (!it->content.unreadable) {
			state_row_set_index(&it->row, it->source_index);
		}
		it->has_row = true;
	}
	batch_item_done(it);
}

/* Does the ledger have this change, or a newer one?
 *
 * Changes that the watch reported have an index of their own, so the same index
 * means the same change. Keys that a listing of the source lacks, that cannot
 * be read, or that are skipped, come with the index of the listing. That may
 * equal the row's index although the change is new.
 *
 * A delete that has waited for a person is never too old, although its index is
 * as old as its entry among the held deletes. */
static bool is_too_old(const struct route_env *env, const struct batch_item *it)
{
	bool from_list = it->content.unreadable ||
			 (it->why != DELETE_NOT && it->why != DELETE_REPORTED);
	uint64_t known = it->row.source_index;
	bool row_is_as_new = it->source_index < known ||
			     (it->source_index == known && !from_list);

	if (it->released) {
		return false;
	}
	if (it->row.kind != STATE_ROW_NONE && env_has_current_indexes(env) &&
	    row_is_as_new) {
		return true;
	}
	return env_is_overtaken(env, it->source_key, it->source_index,
				it->is_delete);
}

/* In a two-way pair: may the put be newer than its tombstone says? Consul and
 * ZooKeeper do not tell the index of a delete, so the reverse route reads one
 * afterwards. A client may have created the key again by then. */
static bool may_follow_delete(const struct route_env *env,
			      const struct batch_item *it)
{
	return env->pair.active &&
	       !store_capabilities(env->source)->told_deletes &&
	       !it->is_delete && it->row.kind == STATE_ROW_GONE &&
	       it->source_index <= it->row.source_index;
}

/* In a pair, a new empty key may be a directory whose last child the reverse
 * route has deleted. Only a read shows that. */
static bool may_be_directory(const struct route_env *env,
			     const struct batch_item *it)
{
	bool is_new = !it->is_delete && !state_row_is_ours(&it->row);
	/* If the other store is an `sqlite:` file that keeps attrs, even a mere
	 * directory has some. Then only the value counts. */
	size_t size = store_kept(env->source) == STORE_KEPT_NONE
			  ? content_size(it->content)
			  : it->content.value.n;

	return env->pair.active && is_new && size == 0 &&
	       store_capabilities(env->source)->hierarchical;
}

/* Does the put repeat the row's value, so that the target probably needs no
 * write? In a two-way pair, a change can bring back the value that both sides
 * had last. A source such as the `dir:` backend repeats a key when it becomes
 * readable again. */
static bool may_be_at_target(const struct route_env *env,
			     const struct batch_item *it)
{
	bool may_repeat = env->pair.reverse != NULL ||
			  store_capabilities(env->source)->local_indexes;

	return may_repeat && !it->is_delete && state_row_is_ours(&it->row) &&
	       kv_hash_eq(&it->row.hash, &it->hash);
}

/* Is it a row of ours without a version that could guard a write, such as a
 * claim? */
static bool lacks_version(const struct state_row *row)
{
	return state_row_is_ours(row) && row->version_a == 0 &&
	       row->version_b == 0;
}

/* Is it a put of a key that is already contested, such as a heartbeat that
 * clients write at both stores? The put is not sent. The key stays in
 * quarantine, and its next retry reads the newest value. */
static bool joins_contest(const struct route_env *env,
			  const struct batch_item *it)
{
	return !it->is_delete && it->tries.n_intents == 0 &&
	       contested_has(&env->contested, it->source_key);
}

/* In a two-way pair whose target wins conflicts: is the key contested for the
 * reverse route? Then this put comes from the client that makes that route's
 * writes fail. It is dropped, because its guard would fail after several round
 * trips. This route reads the key again when the contest ends. */
static bool loses_contest(const struct route_env *env,
			  const struct batch_item *it)
{
	return !it->is_delete && it->tries.n_intents == 0 &&
	       !env->pair.prefer_source && reverse_has_contested(env, it->key);
}

/* After a write without an answer, the target may have a newer value of ours
 * than the row says. A put that is sent need not care: its guard fails then. */
static bool depends_on_open_write(const struct batch_item *it)
{
	return it->tries.n_intents > 0 &&
	       (it->is_delete || it->refused != NULL);
}

/* Was the key left alone, or may a store have been restored or replaced? */
static bool row_proves_nothing(const struct route_env *env,
			       const struct state_row *row)
{
	return state_row_is_yielded(row) || row->kind == STATE_ROW_LEFT ||
	       env_doubts_source(env) || env_has_new_target(env);
}

/* Decides the item by the first special case that applies. False: none does. */
static bool decide_special_case(const struct route_env *env,
				struct batch_item *it)
{
	if (may_follow_delete(env, it)) {
		it->step = ITEM_READ;
	} else if (is_too_old(env, it) || unchecked_repeats_delete(env, it)) {
		it->relevance = ITEM_REPEATED;
		batch_item_done(it);
	} else if (lacks_version(&it->row) || unchecked_has(env, it->key) ||
		   depends_on_open_write(it)) {
		it->step = ITEM_READ;
	} else if (it->refused != NULL) {
		apply_quarantine_by_row(it);
	} else if (joins_contest(env, it)) {
		it->refused = CONTESTED_REASON;
		/* Contested keys share this cause, so that older versions of
		 * kvmirror retry them, too. */
		it->cause = STATE_CAUSE_NO_ROOM;
		apply_quarantine_by_row(it);
	} else if (loses_contest(env, it)) {
		batch_item_done(it);
	} else if (row_proves_nothing(env, &it->row) ||
		   may_be_at_target(env, it) || may_be_directory(env, it)) {
		it->step = ITEM_READ;
	} else {
		return false;
	}
	return true;
}

/* ---- the job that reads the rows and saves the intents ---- */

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
	       kv_hash_eq(&a->hash, &b->hash);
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

	if (is_change) {
		it->row = *row;
		it->row.key = it->key;
		decide_by_row(a, it);
	} else {
		compare_row(a, it, row);
	}
	it->decided_by = *row;
	if (a->stakes != NULL) {
		apply_shared_lookup(a, it, row, a->stakes[i], is_change);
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
