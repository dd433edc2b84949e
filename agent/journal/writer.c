/* writer.c: writes a leader's journal, one segment after the other.
 *
 *   due --> TAKE --> WRITE, WRITE ... --> a sweep, at times
 *   closed, and nothing more can or must be written --> STOP
 *
 * A callback records that its work has ended, and wakes step(). That looks at
 * the results, and begins the task that next_task() names.
 *
 * A piece that fails is written again under the same key, so the journal has no
 * gaps.
 */
#include "agent/journal/writer.h"

#include <jansson.h>

#include "store/base/job.h"
#include "store/base/log.h"

#define TERM_STEPS 997
#define SOON_MS 250
#define RETRY_MAX_MS 2000
#define UNSWEPT_MIN 256

static uint64_t now_ms(const struct journal *j)
{
	return sched_now(j->place->sched);
}

static bool is_writing(const struct journal *j)
{
	return j->stage == JOURNAL_OPEN || j->stage == JOURNAL_ENDS;
}

static bool has_segment_of_term(const struct journal *j)
{
	return j->tip.end.term == j->term;
}

static void become_due(void *ctx)
{
	struct journal *j = ctx;

	j->due = true;
	scope_wake(&j->scope);
}

static void stop_writing(struct journal *j)
{
	PRE(is_writing(j));
	j->stage = JOURNAL_LOST;
	scope_cancel(&j->scope);
	sched_post(j->place->sched, j->owner);
}

static void set_error(struct journal *j, const struct kv_err *err)
{
	if (err->status != KV_OK || j->err.status != KV_OK) {
		j->err = *err;
		sched_post(j->place->sched, j->owner);
	}
}

static void retry_later(struct journal *j, const struct kv_err *err)
{
	if (!is_writing(j)) {
		return;
	}
	set_error(j, err);
	scope_timer_start(
	    &j->scope, &j->retry,
	    backoff_next(&j->backoff, sched_random(j->place->sched)),
	    become_due, j);
}

/* The target has all that the state had when the last job began. */
static void caught_up(struct journal *j)
{
	struct list *l;

	set_error(j, &(struct kv_err){0});
	backoff_reset(&j->backoff);
	j->synced = j->job.syncs;
	while ((l = list_pop_front(&j->waits)) != NULL) {
		sched_post(j->place->sched,
			   kv_container_of(l, struct journal_wait, link)->task);
	}
}

/* ---- JOURNAL_WRITE ---- */

static void make_piece(struct journal *j)
{
	const struct state_segment *s = &j->job.segment;
	struct piece *p = &j->piece;
	size_t n = KV_MIN(s->n - j->sent, journal_piece_bytes(j));

	PRE(j->sent < s->n);
	p->first = j->sent == 0;
	p->last = j->sent + n == s->n;
	p->base = s->base;
	p->bytes = slice_of(s->p + j->sent, n);
	if (p->first) {
		p->tip = j->tip;
		p->tip.covered = j->job.notes;
	}
	if (p->first && p->base) {
		p->tip.base_bytes = s->n;
		p->tip.bytes = p->tip.pieces = 0;
	}
	p->after = p->tip.end;
	p->tip.end = (struct state_position){j->term, ++j->pieces};
	p->tip.bytes += n + PIECE_FIXED;
	p->tip.pieces++;
}

/* A standby reads the journal again whenever this changes. */
static struct slice head_value(struct journal *j)
{
	const struct state_segment *s = &j->job.segment;
	json_t *head =
	    json_pack("{s:i,s:s,s:I,s:s,s:b}", "version", JOURNAL_VERSION,
		      "leader", j->me, "term", (json_int_t)j->term, "phase",
		      s->phase, "paused", s->paused);
	size_t n = json_dumpb(head, NULL, 0, JSON_COMPACT);
	char *text = arena_alloc(&j->arena, n + 1);

	n = json_dumpb(head, text, n, JSON_COMPACT);
	json_decref(head);
	return slice_of(text, n);
}

static void segment_written(struct journal *j)
{
	struct state_segment *s = &j->job.segment;

	PRE(j->sent == s->n);
	PRE(state_position_cmp(j->piece.tip.end, j->tip.end) > 0);
	j->tip = j->piece.tip;
	j->job.has_written = true;
	j->job.written_serial = s->serial;
	journal_pace_segment(j, s);
	if (s->base) {
		j->base = j->tip.end;
		j->base.seq -= j->tip.pieces - 1;
	}
	j->needs_sweep = j->needs_sweep || s->base ||
			 j->unswept >= KV_MAX(UNSWEPT_MIN, j->tip.pieces / 4);
	if (j->write.n_ops > 1) {
		kv_free(j->head);
		j->head = kv_memdup(j->ops[1].value.p, j->ops[1].value.n);
	}
	kv_free(s->p);
	s->p = NULL;
	caught_up(j);
}

/* The target was restored, or somebody has deleted records. */
static void start_over(struct journal *j)
{
	LOG_WARN("the journal has lost records: writing it again",
		 LOG_S("route", j->place->route));
	kv_free(j->head);
	j->head = NULL;
	j->needs_base = true;
	j->has_lost_records = true;
	j->syncs++;
}

static void write_ended(struct store_write *w)
{
	struct journal *j = w->data;

	(void)scope_end(&j->task_work);
}

static void begin_write(struct journal *j)
{
	const char *dir = j->place->dir;
	struct store_op *op = j->ops;

	if (j->piece.bytes.n == 0) {
		make_piece(j);
	}
	arena_reset(&j->arena);
	op[0] = (struct store_op){
	    .key = record_key(dir, KIND_PIECE, j->piece.tip.end, &j->arena)};
	op[0].value = piece_value(&j->piece, op[0].key, &j->arena);
	op[1] = (struct store_op){.key = journal_key(dir, "head", &j->arena),
				  .value = head_value(j)};
	j->write = (struct store_write){.ops = op,
					.n_ops = 1,
					.lock_key = j->lock.key,
					.lock_token = j->lock.token,
					.cb = write_ended,
					.data = j};
	if (j->piece.last && !slice_eq(op[1].value, slice_str(j->head))) {
		j->write.n_ops = 2;
	}
	if (store_write(j->place->store, &j->write) != KV_OK) {
		write_ended(&j->write);
	}
}

static void cancel_write(void *ctx)
{
	struct journal *j = ctx;

	store_cancel(&j->write.req);
}

static void piece_written(struct journal *j)
{
	uint64_t index = j->ops[0].index;
	bool target_went_back = IN(1, index, j->index);

	j->index = index;
	j->sent += j->piece.bytes.n;
	j->piece.bytes.n = 0;
	if (j->piece.last) {
		segment_written(j);
	}
	if (target_went_back && j->stage == JOURNAL_OPEN) {
		start_over(j);
	}
}

static void conclude_write(struct journal *j)
{
	const struct kv_err *err = &j->write.err;

	if (err->status == KV_OK) {
		piece_written(j);
	} else if (err->status == KV_CANNOT_LOCK && is_writing(j)) {
		set_error(j, err);
		stop_writing(j);
	} else if (err->status != KV_TOO_LARGE || !journal_halve_piece(j)) {
		retry_later(j, err);
	}
}

/* ---- jobs on the state's worker ---- */

static struct journal *journal_of(struct worker_job *job)
{
	return kv_container_of(job, struct journal, job.job);
}

static void job_ended(struct worker_job *job)
{
	(void)scope_end(&journal_of(job)->task_work);
}

static void submit(struct journal *j, job_fn work)
{
	/* Until this term has a segment, the file is as old as it was. */
	if (has_segment_of_term(j)) {
		j->job.stamp.journal = j->tip.journal;
		j->job.stamp.at = j->tip.end;
		j->job.stamp.unshared_claims = false;
	}
	job_submit(j->place->worker, &j->job.job, work, job_ended);
}

/* A pause may have been saved at any time, also after the last segment was
 * taken. */
static int note_unshared_pause(struct journal *j)
{
	struct journal_job *job = &j->job;
	struct state *st = j->place->state;
	struct state_stamp saved;
	struct state_orders o;

	if (state_stamp_load(st, j->place->route, &saved, &job->err) != KV_OK ||
	    state_orders_load(st, j->place->route, &o, &job->err) != KV_OK) {
		return job->err.status;
	}
	job->stamp.unshared_pause = saved.unshared_pause;
	if (job->has_written) {
		job->stamp.unshared_pause =
		    o.paused_ms != 0 && o.serial != job->written_serial;
	}
	return KV_OK;
}

static int save_stamp(struct journal *j)
{
	struct journal_job *job = &j->job;
	const struct state_stamp *was = &job->saved_stamp;
	bool has_changed = state_position_cmp(was->at, job->stamp.at) != 0 ||
			   was->exact != job->stamp.exact ||
			   was->led != job->stamp.led;

	kv_err_clear(&job->err);
	if (has_changed && note_unshared_pause(j) == KV_OK &&
	    state_stamp_save(j->place->state, j->place->route, &job->stamp,
			     &job->err) == KV_OK) {
		job->saved_stamp = job->stamp;
	}
	return job->err.status;
}

/* ---- JOURNAL_TAKE ---- */

static void take_work(struct worker_job *work)
{
	struct journal *j = journal_of(work);
	struct journal_job *job = &j->job;
	struct state *st = j->place->state;

	if ((job->recorder == NULL &&
	     state_record(st, j->place->route, job->continues, &job->recorder,
			  &job->err) != KV_OK) ||
	    save_stamp(j) != KV_OK) {
		return;
	}
	job->err.status =
	    state_record_take(st, job->recorder, job->what, job->wall_ms,
			      &job->segment, &job->err);
}

static void begin_take(struct journal *j)
{
	PRE(j->job.segment.p == NULL && j->piece.bytes.n == 0);
	j->job.what = journal_what_to_take(j);
	j->job.wall_ms = sched_wall(j->place->sched);
	j->job.syncs = j->syncs;
	j->job.position = j->pace.position;
	/* The intents of these notes are saved, so the segment has them, or
	 * their results. */
	j->job.notes = j->notes;
	j->due = false;
	j->needs_base = false;
	j->sent = 0;
	submit(j, take_work);
}

static void conclude_take(struct journal *j)
{
	const struct state_segment *s = &j->job.segment;

	if (j->job.err.status != KV_OK) {
		retry_later(j, &j->job.err);
	} else if (s->p == NULL) {
		caught_up(j);
	}
	if (s->p == NULL && j->job.what == STATE_TAKE_BASE) {
		j->needs_base = true;
	}
	if (s->p == NULL && s->changed) {
		uint64_t due_ms = KV_MAX(j->pace.all_after_ms, now_ms(j));

		scope_timer_start(&j->scope, &j->latest, due_ms - now_ms(j),
				  become_due, j);
	}
}

/* ---- JOURNAL_STOP ---- */

static void stop_work(struct worker_job *work)
{
	struct journal *j = journal_of(work);

	if (j->job.recorder != NULL) {
		state_record_stop(j->place->state, j->job.recorder);
	}
	(void)save_stamp(j); /* else the next start loads the journal */
}

static void begin_stop(struct journal *j)
{
	submit(j, stop_work);
}

/* The owner may free the journal from here on. */
static void become_closed(struct journal *j)
{
	PRE(j->closes && j->scope.canceled && scope_is_empty(&j->scope));
	kv_free(j->job.segment.p);
	kv_free(j->head);
	arena_free(&j->arena);
	arena_free(&j->check.arena);
	j->stage = JOURNAL_CLOSED;
	sched_unpost(&j->step);
	sched_post(j->place->sched, j->owner);
}

/* ---- the sweep ---- */

static void sweep_ended(struct sweep *s)
{
	struct journal *j = kv_container_of(s, struct journal, sweep);

	if (s->err.status != KV_OK) { /* the next sweep finds them again */
		LOG_DEBUG("old journal records not deleted",
			  LOG_S("reason", s->err.text));
	}
	(void)scope_end(&j->sweep_work);
}

static void cancel_sweep(void *ctx)
{
	sweep_cancel(ctx);
}

static bool is_sweep_due(const struct journal *j)
{
	return j->needs_sweep && !scope_is_pending(&j->sweep_work) &&
	       !scope_timer_running(&j->retry);
}

static void begin_sweep(struct journal *j)
{
	/* Otherwise `covered` counts the notes of another term. */
	PRE(has_segment_of_term(j));
	j->needs_sweep = false;
	j->unswept = 0;
	j->sweep = (struct sweep){.place = j->place,
				  .lock = j->lock,
				  .piece = j->base,
				  .note = {j->term, j->tip.covered},
				  .done = sweep_ended};
	scope_begin(&j->scope, &j->sweep_work, cancel_sweep, &j->sweep);
	sweep_start(&j->sweep);
}

/* ---- the step ---- */

/* clang-format off */
static const struct {
	void (*begin)(struct journal *j);
	void (*cancel)(void *ctx);
	void (*conclude)(struct journal *j);
} tasks[] = {
    [JOURNAL_TAKE]  = {begin_take,  NULL,         conclude_take},
    [JOURNAL_WRITE] = {begin_write, cancel_write, conclude_write},
    [JOURNAL_STOP]  = {begin_stop,  NULL,         become_closed},
};
/* clang-format on */

static enum journal_task next_task(const struct journal *j)
{
	if (j->stage == JOURNAL_LOST && j->closes &&
	    scope_is_empty(&j->scope)) {
		return JOURNAL_STOP;
	}
	if (!is_writing(j) || scope_timer_running(&j->retry)) {
		return JOURNAL_NO_TASK;
	}
	if (j->job.segment.p != NULL) {
		return JOURNAL_WRITE;
	}
	if (j->due || journal_is_awaited(j)) {
		return JOURNAL_TAKE;
	}
	return JOURNAL_NO_TASK;
}

static void take_results(struct journal *j)
{
	enum journal_task task = j->task;

	if (task != JOURNAL_NO_TASK && !scope_is_pending(&j->task_work)) {
		j->task = JOURNAL_NO_TASK;
		tasks[task].conclude(j);
	}
	if (j->check.begun && !scope_is_pending(&j->check.work) &&
	    !journal_conclude_check(j)) {
		start_over(j);
	}
}

static void begin_next_task(struct journal *j)
{
	PRE(j->task == JOURNAL_NO_TASK);
	if (j->stage == JOURNAL_ENDS && !journal_is_awaited(j)) {
		j->job.stamp.exact = has_segment_of_term(j);
		stop_writing(j);
	}
	j->task = next_task(j);
	if (j->task != JOURNAL_NO_TASK) {
		scope_begin(&j->scope, &j->task_work, tasks[j->task].cancel, j);
		tasks[j->task].begin(j);
	}
}

/* The members of `job` belong to the worker during a job, so none is read. */
static void check_invariants(const struct journal *j)
{
	POST(j->scope.canceled == (j->stage >= JOURNAL_LOST));
	POST(j->closes || j->stage != JOURNAL_ENDS);
	POST(j->synced <= j->syncs);
	POST(state_position_cmp(j->base, j->tip.end) <= 0);
	if (is_writing(j) && has_segment_of_term(j)) {
		POST(j->tip.end.seq <= j->pieces);
		POST(j->tip.covered <= j->notes);
	}
}

static void step(struct sched_task *task)
{
	struct journal *j = kv_container_of(task, struct journal, step);

	PRE(j->stage != JOURNAL_CLOSED);
	take_results(j);
	if (j->task == JOURNAL_NO_TASK) {
		begin_next_task(j);
	}
	if (j->stage == JOURNAL_OPEN && is_sweep_due(j)) {
		begin_sweep(j);
	}
	if (j->stage == JOURNAL_OPEN && j->check.due) {
		PRE(has_segment_of_term(j));
		journal_begin_check(j);
	}
	check_invariants(j);
}

/* ---- for the lead ---- */

void journal_init(struct journal *j, const struct journal_place *place,
		  const char *me, struct sched_task *owner)
{
	j->place = place;
	j->me = me;
	j->owner = owner;
	j->step.run = step;
	scope_init(&j->scope, place->sched, &j->step);
	j->backoff.max_ms = RETRY_MAX_MS;
	list_init(&j->waits);
}

/* A term is a time, so that it is also above those of a journal that was wiped.
 * After a clock that was ahead, the step varies: a restore may have lost the
 * next term, and an agent that has seen it must not take this one for it. */
static uint64_t next_term(uint64_t last, uint64_t wall_ms)
{
	return wall_ms > last ? wall_ms : last + 1 + wall_ms % TERM_STEPS;
}

void journal_open(struct journal *j, struct journal_lock lock,
		  const struct journal_found *found)
{
	PRE(j->stage == JOURNAL_IDLE && lock.token != 0);
	j->stage = JOURNAL_OPEN;
	j->lock = lock;
	j->was_loaded = found->loaded;
	j->term = next_term(found->term, sched_wall(j->place->sched));
	j->tip = found->tip;
	if (!found->loaded) {
		j->tip.journal =
		    found->stamp.journal != 0 ? found->stamp.journal : j->term;
	}
	j->unswept = found->notes;
	journal_pace_open(j);
	j->job.continues =
	    found->loaded && !found->has_gap && !found->stamp.unshared_claims;
	j->job.saved_stamp = j->job.stamp = found->stamp;
	j->job.stamp.exact = false;
	j->job.stamp.led = true;
	journal_sync(j);
	POST(j->term > j->tip.end.term);
}

void journal_check(struct journal *j)
{
	if (j->stage == JOURNAL_OPEN && has_segment_of_term(j) &&
	    !j->check.begun) {
		j->check.due = true;
		scope_wake(&j->scope);
	}
}

void journal_lose(struct journal *j)
{
	if (is_writing(j)) {
		stop_writing(j);
	}
}

void journal_close(struct journal *j)
{
	PRE(!j->closes);
	j->closes = true;
	if (j->stage == JOURNAL_IDLE) {
		scope_cancel(&j->scope);
		become_closed(j);
		return;
	}
	if (j->stage == JOURNAL_OPEN) {
		j->stage = JOURNAL_ENDS;
		j->syncs++;
	}
	scope_wake(&j->scope);
}

/* ---- for the route ---- */

bool journal_was_loaded(const struct journal *j)
{
	return j != NULL && j->was_loaded;
}

bool journal_has_state(const struct journal *j)
{
	return j != NULL && j->stage != JOURNAL_IDLE && has_segment_of_term(j);
}

bool journal_is_lost(const struct journal *j)
{
	return j != NULL && j->stage == JOURNAL_LOST;
}

const struct kv_err *journal_error(const struct journal *j)
{
	return j != NULL && j->err.status != KV_OK ? &j->err : NULL;
}

void journal_touch(struct journal *j)
{
	if (j != NULL && j->stage == JOURNAL_OPEN &&
	    !scope_timer_running(&j->soon)) {
		scope_timer_start(&j->scope, &j->soon, SOON_MS, become_due, j);
	}
}

void journal_sync(struct journal *j)
{
	if (j != NULL) {
		PRE(!j->closes); /* the route is closed before its lead */
		j->syncs++;
		scope_wake(&j->scope);
	}
}

bool journal_is_behind(struct journal *j, struct journal_wait *w,
		       struct sched_task *task)
{
	if (j == NULL || (j->stage == JOURNAL_OPEN && !journal_is_awaited(j))) {
		return false;
	}
	journal_leave(w);
	w->task = task;
	list_push_back(&j->waits, &w->link);
	return true;
}

void journal_leave(struct journal_wait *w)
{
	if (w->link.next != NULL) {
		list_remove(&w->link);
	}
	list_init(&w->link);
}

void journal_note(struct journal *j, struct slice note, struct arena *arena,
		  struct store_write *w)
{
	struct state_position at = {j->term, j->notes++};

	j->unswept++;
	journal_pace_write(j);
	w->note_key = record_key(j->place->dir, KIND_NOTE, at, arena);
	w->note_value = note_value(note, w->note_key, arena);
}
