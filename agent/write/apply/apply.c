/* apply.c: chooses the next step of a batch, and does the step WAIT. The other
 * steps are in files of their own:
 *
 *   LOOKUP   apply_lookup.c reads the ledger, by_row.c decides
 *   CONFIRM  apply_confirm.c
 *   ENDS     apply_ends.c
 *   RESCUE   apply_rescue.c, and so is FETCH
 *   WRITE    apply_write.c; apply_turn.c keeps the order of batches
 *   READ     apply_read.c reads both stores, apply_decide.c decides
 *   MARKS    here: after a READ or a scan that met another writer, and before
 *            a WRITE if the last look at the marks has expired (marks.h)
 *   WAIT     here; apply_defer.c moves keys that wait to the park
 *   SAVE     apply_save.c; apply_gather.c and apply_intents.c fill its commit
 *
 * A batch first waits for its admission (admission.h). apply_shared.c adds to
 * these steps if other routes write the same tree, and apply_lease.c and
 * apply_session.c if keys are leased.
 *
 * Each item of the batch says which step it needs. apply_step() starts the
 * first kind of step that any item needs, for all items that need it. When the
 * answer comes, the callback updates the items and calls apply_step() again.
 * Only one step is under way at a time.
 */
#include "agent/write/apply/apply.h"

#include "agent/context/position.h"
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/replay.h"
#include "agent/write/apply/splits.h"
#include "agent/write/new_mark.h"
#include "agent/write/shared.h"

static void run_step(struct sched_task *task)
{
	apply_step(kv_container_of(task, struct apply, task));
}

void apply_init(struct apply *a, struct route_env *env,
		const struct apply_events *events, void *ctx)
{
	memset(a, 0, sizeof *a);
	a->env = env;
	a->events = events;
	a->ctx = ctx;
	a->limit = UINT32_MAX;
	a->task.run = run_step;
	admission_init(&a->admission);
	arena_init(&a->scratch);
}

void apply_clear(struct apply *a)
{
	PRE(apply_is_idle(a));
	sched_timer_stop(&a->timer);
	sched_unpost(&a->task);
	arena_free(&a->scratch);
}

bool apply_is_idle(const struct apply *a)
{
	return a->batch == NULL;
}

void apply_trouble(struct apply *a, const struct kv_err *err)
{
	struct kv_err copy = *err;

	PRE(copy.status != KV_OK);
	if (apply_is_aborting(a)) {
		apply_step(a);
	} else {
		a->halt = HALT_TROUBLE;
		a->events->trouble(a, &copy);
	}
}

void apply_advanced(struct apply *a)
{
	if (apply_has_window(a)) {
		a->events->advanced(a);
	}
}

enum job_start apply_job_start(const struct apply *a)
{
	return a->role == ROLE_PATIENT ? JOB_PATIENT : JOB_IN_TURN;
}

/* How long a batch that is given up waits for the answer to its write. If the
 * write were canceled at once, nobody would know whether it was done. */
#define ABORT_MS 1000

/* ---- WAIT --------------------------------------------------------------- */

/* How often an apply checks whether the park can take its keys. */
#define PARK_RETRY_MS 50

/* Until when must the write wait for an earlier one that may still land? For
 * deletes and leased puts, see open_writes.h. */
static uint64_t write_waits_until(struct route_env *env,
				  const struct batch_item *it)
{
	if (it->is_delete) {
		return env_open_put_until(env, it->key);
	}
	/* A restored target gives out the same versions again, so the earlier
	 * write's guard could match the value that we write now. */
	if (it->tries.earlier != WRITES_ANSWERED && env_has_new_target(env)) {
		return env->open.lands_until_ms;
	}
	if (it->content.leased) {
		return env->leases.policy.holder == HOLDER_NAMED_LEASE
			   ? env_open_put_until(env, it->key)
			   : env_open_unleased_put_until(env, it->key);
	}
	return 0;
}

uint64_t apply_wait_until(const struct apply *a, const struct batch_item *it)
{
	uint64_t until = 0;

	if (it->step == ITEM_WAIT) {
		until = it->wait_until_ms;
	} else if (it->step == ITEM_WRITE) {
		until = write_waits_until(a->env, it);
	}
	/* Most items never wait, and the clock need not be read for them. */
	if (until == 0 || until <= sched_now(a->env->sched)) {
		return 0;
	}
	return until;
}

/* The timer has fired: items whose time is over are read again. */
static void wait_is_over(struct sched_timer *t)
{
	struct apply *a = kv_container_of(t, struct apply, timer);

	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_WAIT && apply_wait_until(a, it) == 0) {
			it->step = ITEM_READ;
			tries_close(it);
			/* The reverse route may have changed the key's row
			 * meanwhile: it is looked up again. */
			it->look_again = a->role == ROLE_SETTLES &&
					 a->env->pair.reverse != NULL;
			it->decided_by = it->row;
		}
	}
	apply_step(a);
}

/* Starts the timer for the first item that may go on, but for no longer than
 * `most_ms`. */
static void wait_start(struct apply *a, uint64_t most_ms)
{
	uint64_t now = sched_now(a->env->sched);
	uint64_t delay = most_ms;

	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];
		uint64_t until = apply_wait_until(a, it);

		if (until > 0) {
			delay = KV_MIN(delay, until - now);
		} else if (it->step != ITEM_DONE) {
			delay = 0;
		}
	}
	a->timer.fire = wait_is_over;
	sched_timer_start(a->env->sched, &a->timer, delay);
	if (a->events->only_waits != NULL) {
		a->events->only_waits(a);
	}
}

/* If a reported delete has to wait, so do the changes with it and after it.
 * Otherwise the target would go through states that the source never had. The
 * copy of a lock may stay for that long, because leases end at odd times
 * anyway. Returns until when, or 0. */
static uint64_t batch_waits_until(const struct apply *a)
{
	uint64_t until = 0;

	if (a->park == NULL || a->park == a || shared_is(a->env) ||
	    !replay_has_history(a->env)) {
		return 0;
	}
	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		if (it->step == ITEM_WRITE && it->is_delete &&
		    it->why == DELETE_REPORTED && !it->row.leased) {
			until = KV_MAX(until, apply_wait_until(a, it));
		}
	}
	return until;
}

bool apply_is_held(const struct apply *a)
{
	return apply_only_waits(a) && batch_waits_until(a) != 0;
}

static void hold_batch(struct apply *a, uint64_t until_ms)
{
	if (env_log_due(a->env, &a->env->logged.waits, 1) > 0) {
		LOG_INFO("changes wait, because an earlier write may still be "
			 "applied",
			 LOG_S("route", a->env->conf->name));
	}
	a->timer.fire = wait_is_over;
	sched_timer_start(a->env->sched, &a->timer,
			  until_ms -
			      KV_MIN(until_ms, sched_now(a->env->sched)));
	if (a->events->only_waits != NULL) {
		a->events->only_waits(a);
	}
}

/* All items that are left have to wait: in the park if there is one, else here.
 */
static void park_or_wait(struct apply *a)
{
	if (a->park == NULL || a->park == a) {
		wait_start(a, UINT64_MAX);
	} else if (apply_park(a)) {
		apply_step(a);
	} else {
		wait_start(a, PARK_RETRY_MS);
	}
}

/* ---- MARKS -------------------------------------------------------------- */

static bool needs_marks(const struct apply *a)
{
	for (size_t i = 0; a->env->marks != NULL && i < a->batch->n; i++) {
		if (a->batch->items[i].needs_marks) {
			return true;
		}
	}
	return false;
}

/* On a very slow link, even an answer that has just come is not fresh. It is
 * still newer than the changes of the batch. */
static bool marks_have_expired(const struct apply *a)
{
	if (env_meets_new_mark(a->env)) {
		return true; /* the route is about to stop */
	}
	return a->env->marks != NULL && !a->has_checked_marks &&
	       !marks_are_fresh(a->env->marks);
}

static void marks_checked(struct marks_check *c)
{
	struct apply *a = kv_container_of(c, struct apply, marks);

	a->request = REQUEST_NONE;
	if (c->err.status == KV_OK && env_meets_new_mark(a->env)) {
		(void)kv_fail(&c->err, KV_KEY_MODIFIED,
			      "the primary marks have changed");
	}
	if (c->err.status != KV_OK) {
		apply_trouble(a, &c->err);
		return;
	}
	for (size_t i = 0; i < a->batch->n; i++) {
		a->batch->items[i].needs_marks = false;
	}
	a->has_checked_marks = true;
	apply_step(a);
}

static void marks_start(struct apply *a)
{
	a->marks =
	    (struct marks_check){.marks = a->env->marks, .cb = marks_checked};
	if (marks_check_start(&a->marks)) {
		a->request = REQUEST_MARKS;
	} else {
		apply_trouble(a, &a->marks.err);
	}
}

/* ---- the next step ------------------------------------------------------ */

void apply_end_batch(struct apply *a)
{
	sched_timer_stop(&a->timer);
	admission_leave(a);
	journal_leave(&a->journal_wait);
	leases_leave(&a->lease_wait);
	kv_err_clear(&a->lease_wait.err);
	batch_free(a->batch);
	a->batch = NULL;
	a->progress = APPLY_WORKING;
	a->awaits = AWAITS_NOTHING;
	a->halt = HALT_NONE;
	a->has_checked_marks = false;
	a->parked = false;
}

/* The last part of apply_abort(): nothing is under way any more. */
static void end_abort(struct apply *a)
{
	apply_end_batch(a);
	a->stopped = false;
	a->events->aborted(a);
}

/* A checkpoint must not be saved before all rows of older changes are. Does the
 * save have to wait for another apply? */
static bool save_must_wait(const struct apply *a)
{
	if (a->before != NULL && !apply_is_idle(a->before)) {
		return true;
	}
	if (a->park == a) {
		for (size_t i = 0; i < KV_COUNT(a->siblings); i++) {
			if (a->siblings[i]->progress == APPLY_SAVING ||
			    a->siblings[i]->parked) {
				return true;
			}
		}
		return false;
	}
	return a->park != NULL && a->batch->move &&
	       a->park->progress == APPLY_SAVING;
}

/* Every item is done. Reports that and saves, unless another apply has to save
 * first. */
static void begin_save(struct apply *a)
{
	if (a->progress == APPLY_WORKING) {
		a->progress = APPLY_WRITTEN;
		splits_check_hand_overs(a);
		apply_advanced(a);
	}
	if (save_must_wait(a)) {
		a->awaits = AWAITS_SAVE;
		return;
	}
	a->awaits = AWAITS_NOTHING;
	a->progress = APPLY_SAVING;
	if (a->batch->move && !a->stopped) {
		position_advance(
		    a->env, a->batch->index, a->batch->run, a->batch->settled,
		    a->park != NULL && a->park != a && !apply_is_idle(a->park));
	}
	a->events->written(a);
	apply_save_start(a);
}

/* Should the keys that are ready to be written wait for those that must be
 * read? */
static bool reads_first(const struct apply *a, size_t to_read, size_t ready)
{
	bool has_transactions = splits_sees_transactions(a->env) &&
				(a->batch->move || a->role == ROLE_SETTLES);

	/* The commit that corrects a file has both kinds, and must stay whole.
	 */
	if (store_capabilities(a->env->source)->local_indexes) {
		return to_read > 0;
	}
	/* So must a transaction. But after a failed guard, the other keys go on
	 * at once. */
	if (has_transactions && (a->n_writes == 0 || !a->batch->is_split)) {
		return to_read > 0;
	}
	/* So many keys are read in several trips, as when the answer to a large
	 * write was lost. A write after each portion would take as many trips
	 * again. */
	return to_read > APPLY_READ_KEYS && to_read > ready;
}

/* Every item has been looked up: starts the first kind of step that any item
 * needs. No item is parked as long as another one can go on. */
static void start_step(struct apply *a)
{
	size_t n[ITEM_DONE + 1] = {0};
	size_t ready = 0;
	bool needs_look = marks_have_expired(a);
	uint64_t held_until = batch_waits_until(a);

	a->has_checked_marks = false;
	if (!apply_has_leases(a)) {
		return;
	}
	apply_session_reserve(a);
	for (size_t i = 0; i < a->batch->n; i++) {
		n[a->batch->items[i].step]++;
		ready += apply_is_ready(a, &a->batch->items[i]) ? 1 : 0;
	}
	if (n[ITEM_CONFIRM] > 0) {
		apply_confirm_start(a);
	} else if (apply_is_behind(a) && ready + n[ITEM_DONE] < a->batch->n) {
		a->awaits = AWAITS_SAVE;
	} else if (ready > 0 && !apply_ends_allow(a)) {
		apply_ends_start(a);
	} else if (apply_rescue_needed(a)) {
		apply_rescue_start(a);
	} else if (apply_fetch_needed(a)) {
		apply_fetch_start(a);
	} else if (n[ITEM_WRITE] > 0 && apply_has_unsaved_conflicts(a)) {
		apply_save_conflicts(a);
	} else if (reads_first(a, n[ITEM_READ], ready)) {
		apply_read_start(a);
	} else if (held_until != 0) {
		hold_batch(a, held_until);
	} else if (ready > 0 && needs_look) {
		marks_start(a);
	} else if (ready > 0) {
		apply_write_start(a);
	} else if (n[ITEM_READ] > 0) {
		apply_read_start(a);
	} else if (n[ITEM_WRITE] + n[ITEM_WAIT] > 0) {
		park_or_wait(a);
	} else {
		begin_save(a);
	}
}

static void assert_state(const struct apply *a)
{
	bool has_begun = a->progress != APPLY_WORKING || a->parked;

	ERGO(a->batch == NULL,
	     a->request == REQUEST_NONE && a->halt == HALT_NONE);
	ERGO(has_begun || a->request == REQUEST_WRITE, a->admission.is_granted);
	ERGO(a->request == REQUEST_SAVE,
	     a->progress == APPLY_SAVING || a->halt == HALT_ABORTED);
	ERGO(a->progress == APPLY_SAVING, a->awaits == AWAITS_NOTHING);
	ERGO(a->awaits == AWAITS_TURN, a->role == ROLE_BESIDE);
	ERGO(a->parked, a->park != NULL && a->park != a);
}

/* Nothing is written before its intent is in the state. */
void apply_step(struct apply *a)
{
	assert_state(a);
	if (a->request != REQUEST_NONE || a->batch == NULL) {
		return;
	}
	sched_timer_stop(&a->timer);
	if (a->awaits == AWAITS_TURN) {
		a->awaits = AWAITS_NOTHING;
	}
	if (apply_is_aborting(a)) {
		if (!apply_save_known(a)) {
			end_abort(a);
		}
	} else if (a->halt == HALT_TROUBLE || !admission_enter(a)) {
		return;
	} else if (a->progress == APPLY_SAVING) {
		apply_save_start(a);
	} else if (a->awaits == AWAITS_SAVE && a->before != NULL &&
		   !apply_is_idle(a->before)) {
		return;
	} else if (needs_marks(a)) {
		marks_start(a);
	} else if (a->stopped) {
		begin_save(a);
	} else if (apply_lookup_needed(a)) {
		apply_lookup_start(a);
	} else {
		start_step(a);
	}
}

void apply_step_later(struct apply *a)
{
	sched_post(a->env->sched, &a->task);
}

void apply_start(struct apply *a, struct batch *b)
{
	PRE(apply_is_idle(a) && a->request == REQUEST_NONE);
	a->batch = b;
	a->stopped = false;
	a->limit = UINT32_MAX;
	a->n_writes = 0;
	a->n_raced = 0;
	a->lease_doubts = a->env->leases.doubts;
	a->ends.is_trial = false;
	a->write.n_ops = 0;
	apply_step(a);
}

void apply_retry(struct apply *a)
{
	if (a->batch == NULL || a->halt != HALT_TROUBLE) {
		return;
	}
	a->halt = HALT_NONE;
	apply_step_later(a);
}

void apply_wake(struct apply *a)
{
	if (a->batch != NULL && a->awaits != AWAITS_NOTHING) {
		apply_step_later(a);
	}
}

/* The batch is given up, and the answer to its write has not come in time. */
static void cancel_write(struct sched_timer *t)
{
	struct apply *a = kv_container_of(t, struct apply, timer);

	if (a->env->open.awaits_answers && a->request == REQUEST_WRITE) {
		sched_timer_start(a->env->sched, t, ABORT_MS);
	} else {
		store_cancel(&a->write.req);
	}
}

void apply_abort(struct apply *a)
{
	PRE(a->batch != NULL);
	if (apply_is_aborting(a)) {
		return;
	}
	a->halt = HALT_ABORTING;
	sched_timer_stop(&a->timer);
	apply_write_withdraw(a);
	apply_ends_cancel(a);
	if (a->request == REQUEST_NONE) {
		apply_step_later(a);
		return;
	}
	apply_cancel_reads(a);
	marks_check_cancel(&a->marks);
	if (a->request == REQUEST_WRITE) {
		a->timer.fire = cancel_write;
		sched_timer_start(a->env->sched, &a->timer, ABORT_MS);
	}
}
