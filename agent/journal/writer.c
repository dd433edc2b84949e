/* writer.c: writes a leader's journal, one segment after the other.
 *
 *   due --> worker: state_record_take --> piece, piece ... --> sweep, at times
 *
 * A piece that fails is written again under the same key, so the journal has no
 * gaps.
 */
#include "agent/journal/writer.h"

#include <jansson.h>

#include "store/base/log.h"

#define SOON_MS 250
/* A position that has only moved is written this long after the last news, and
 * then at the longer interval. The source's index also moves with changes that
 * the route does not carry, which may be the journal's own. */
#define MOVED_FIRST_MS 1000
#define MOVED_MS 60000
#define RETRY_MAX_MS 2000
#define PIECE_BYTES_MAX ((size_t)128 * 1024)
#define PIECE_FIXED 128 /* what a piece needs beside its bytes */
#define ROW_BYTES 48	/* of a base, for each row, as a guess */
/* ZooKeeper lists at most 1 MB of names in one directory. */
#define PIECES_MAX 10000
#define UNSWEPT_MIN 256
#define CHECK_MAX 128U /* pieces that one check asks for */

static void step(struct journal *j);

static uint64_t now_ms(const struct journal *j)
{
	return sched_now(j->place->sched);
}

static bool is_writing(const struct journal *j)
{
	return j->stage == JOURNAL_OPEN || j->stage == JOURNAL_ENDS;
}

static void set_error(struct journal *j, const struct kv_err *err)
{
	if (err->status != KV_OK || j->err.status != KV_OK) {
		j->err = *err;
		sched_post(j->place->sched, j->owner);
	}
}

static void fail(struct journal *j, const struct kv_err *err)
{
	if (!is_writing(j)) {
		return;
	}
	set_error(j, err);
	if (err->status == KV_CANNOT_LOCK && err == &j->write.err) {
		journal_lose(j);
		return;
	}
	sched_timer_start(
	    j->place->sched, &j->timer,
	    backoff_next(&j->backoff, sched_random(j->place->sched)));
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

/* ---- pieces ---- */

static size_t piece_bytes(const struct journal *j)
{
	const struct store_caps *caps = store_capabilities(j->place->store);
	size_t most = PIECE_BYTES_MAX;

	if (caps->max_bytes != 0) {
		most = KV_MIN(most, caps->max_bytes / 2);
	}
	if (caps->max_value > PIECE_FIXED) {
		most = KV_MIN(most, caps->max_value - PIECE_FIXED);
	}
	return most;
}

static void make_piece(struct journal *j)
{
	const struct state_segment *s = &j->job.segment;
	struct piece *p = &j->piece;
	size_t n = KV_MIN(s->n - j->sent, piece_bytes(j));

	p->first = j->sent == 0;
	p->last = j->sent + n == s->n;
	p->base = s->base;
	p->bytes = slice_of(s->p + j->sent, n);
	if (p->first) {
		p->mark = j->mark;
		p->mark.covered = j->job.notes;
	}
	if (p->first && p->base) {
		p->mark.base_bytes = s->n;
		p->mark.bytes = p->mark.pieces = 0;
	}
	p->after = p->mark.end;
	p->mark.end = (struct state_position){j->term, ++j->pieces};
	p->mark.bytes += n + PIECE_FIXED;
	p->mark.pieces++;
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

	j->mark = j->piece.mark;
	j->rows = s->rows;
	j->moved_after_ms = now_ms(j) + (s->news ? MOVED_FIRST_MS : MOVED_MS);
	if (s->base) {
		j->base = j->mark.end;
		j->base.seq -= j->mark.pieces - 1;
	}
	j->needs_sweep = j->needs_sweep || s->base ||
			 j->unswept >= KV_MAX(UNSWEPT_MIN, j->mark.pieces / 4);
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
	j->syncs++;
}

static void piece_written(struct store_write *w)
{
	struct journal *j = w->data;

	j->busy = false;
	if (w->err.status != KV_OK) {
		fail(j, &w->err);
	} else {
		j->sent += j->piece.bytes.n;
		j->piece.bytes.n = 0;
		if (j->piece.last) {
			segment_written(j);
		}
		if (IN(1, w->ops[0].index, j->index) &&
		    j->stage == JOURNAL_OPEN) {
			start_over(j);
		}
		j->index = w->ops[0].index;
	}
	step(j);
}

static void write_piece(struct journal *j)
{
	const char *dir = j->place->dir;
	struct store_op *op = j->ops;

	if (j->piece.bytes.n == 0) {
		make_piece(j);
	}
	arena_reset(&j->arena);
	op[0] = (struct store_op){
	    .key = record_key(dir, KIND_PIECE, j->piece.mark.end, &j->arena)};
	op[0].value = piece_value(&j->piece, op[0].key, &j->arena);
	op[1] = (struct store_op){.key = journal_key(dir, "head", &j->arena),
				  .value = head_value(j)};
	j->write = (struct store_write){
	    .ops = op,
	    .n_ops = j->piece.last && !slice_eq(op[1].value, slice_str(j->head))
			 ? 2
			 : 1,
	    .lock_key = j->lock.key,
	    .lock_token = j->lock.token,
	    .cb = piece_written,
	    .data = j};
	j->busy = store_write(j->place->store, &j->write) == KV_OK;
	if (!j->busy) {
		fail(j, &j->write.err);
	}
}

/* ---- jobs ---- */

static struct journal *journal_of(struct worker_job *job)
{
	return kv_container_of(job, struct journal, job.job);
}

static void submit(struct journal *j, void (*work)(struct worker_job *job),
		   void (*done)(struct worker_job *job))
{
	/* Until this term has a segment, the file is as old as it was. */
	if (j->mark.end.term == j->term) {
		j->job.stamp.journal = j->mark.journal;
		j->job.stamp.at = j->mark.end;
	}
	j->busy = true;
	j->job.job = (struct worker_job){.work = work, .done = done};
	worker_submit(j->place->worker, &j->job.job);
}

static int save_stamp(struct journal *j)
{
	struct journal_job *job = &j->job;
	const struct state_stamp *was = &job->saved_stamp;

	kv_err_clear(&job->err);
	if ((state_position_cmp(was->at, job->stamp.at) != 0 ||
	     was->exact != job->stamp.exact || was->led != job->stamp.led) &&
	    state_stamp_save(j->place->state, j->place->route, &job->stamp,
			     &job->err) == KV_OK) {
		job->saved_stamp = job->stamp;
	}
	return job->err.status;
}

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

static void take_done(struct worker_job *work)
{
	struct journal *j = journal_of(work);
	const struct state_segment *s = &j->job.segment;

	j->busy = false;
	j->sent = 0;
	if (j->job.what == STATE_TAKE_BASE && s->p == NULL) {
		j->needs_base = true;
	}
	if (j->job.err.status != KV_OK) {
		fail(j, &j->job.err);
	} else if (s->p == NULL) {
		caught_up(j);
	}
	if (s->p == NULL && s->moved && is_writing(j)) {
		sched_timer_start(j->place->sched, &j->moved_timer,
				  j->moved_after_ms -
				      KV_MIN(j->moved_after_ms, now_ms(j)));
	}
	step(j);
}

/* Has the journal grown to twice of what a base would need? */
static bool is_overgrown(const struct journal *j)
{
	uint64_t base = KV_MAX(j->mark.base_bytes, j->rows * ROW_BYTES);

	return j->mark.bytes > 2 * (base + piece_bytes(j)) ||
	       j->mark.pieces > PIECES_MAX + base / piece_bytes(j);
}

/* A base takes long, so it is not begun while the route waits. */
static void take(struct journal *j)
{
	bool awaited = j->syncs > j->synced;

	j->job.what =
	    j->needs_base || (!awaited && is_overgrown(j)) ? STATE_TAKE_BASE
	    : awaited || now_ms(j) >= j->moved_after_ms	   ? STATE_TAKE_ALL
							   : STATE_TAKE_NEWS;
	j->job.wall_ms = sched_wall(j->place->sched);
	j->job.syncs = j->syncs;
	/* The intents of these notes are saved, so the segment has them, or
	 * their results. */
	j->job.notes = j->notes;
	j->due = j->needs_base = false;
	submit(j, take_work, take_done);
}

static void stop_work(struct worker_job *work)
{
	struct journal *j = journal_of(work);

	if (j->job.recorder != NULL) {
		state_record_stop(j->place->state, j->job.recorder);
	}
	(void)save_stamp(j); /* else the next start loads the journal */
}

static void stop_done(struct worker_job *work)
{
	struct journal *j = journal_of(work);

	kv_free(j->job.segment.p);
	kv_free(j->head);
	arena_free(&j->arena);
	arena_free(&j->check.arena);
	j->stage = JOURNAL_CLOSED;
	sched_post(j->place->sched, j->owner);
}

/* ---- the step ---- */

static void swept(struct sweep *s)
{
	if (s->err.status != KV_OK) { /* the next sweep finds them again */
		LOG_DEBUG("old journal records not deleted",
			  LOG_S("reason", s->err.text));
	}
	step(kv_container_of(s, struct journal, sweep));
}

static void start_sweep(struct journal *j)
{
	j->needs_sweep = false;
	j->unswept = 0;
	j->sweep = (struct sweep){.place = j->place,
				  .lock = j->lock,
				  .piece = j->base,
				  .note = {j->term, j->mark.covered},
				  .done = swept};
	sweep_start(&j->sweep);
}

static void stop_writing(struct journal *j)
{
	j->stage = JOURNAL_LOST;
	sched_timer_stop(&j->timer);
	sched_timer_stop(&j->moved_timer);
	store_cancel(&j->write.req);
	store_cancel(&j->check.scan.req);
	sweep_cancel(&j->sweep);
	sched_post(j->place->sched, j->owner);
}

static void step(struct journal *j)
{
	bool waits = j->err.status != KV_OK && sched_timer_running(&j->timer);

	if (j->stage == JOURNAL_ENDS && j->synced == j->syncs && !j->busy) {
		j->job.stamp.exact = j->mark.end.term == j->term;
		stop_writing(j);
	}
	if (j->stage == JOURNAL_LOST && j->closes && !j->busy &&
	    !j->sweep.busy && !j->check.busy) {
		submit(j, stop_work, stop_done);
	}
	if (!is_writing(j) || j->busy || waits) {
		return;
	}
	if (j->job.segment.p != NULL) {
		write_piece(j);
	} else if (j->due || j->syncs > j->synced) {
		take(j);
	}
	if (j->stage == JOURNAL_OPEN && j->needs_sweep && !j->sweep.busy) {
		start_sweep(j);
	}
}

static void become_due(struct journal *j)
{
	j->due = true;
	step(j);
}

static void timer_fire(struct sched_timer *t)
{
	become_due(kv_container_of(t, struct journal, timer));
}

static void moved_fire(struct sched_timer *t)
{
	become_due(kv_container_of(t, struct journal, moved_timer));
}

/* ---- for the lead ---- */

void journal_init(struct journal *j, const struct journal_place *place,
		  const char *me, struct sched_task *owner)
{
	j->place = place;
	j->me = me;
	j->owner = owner;
	j->timer.fire = timer_fire;
	j->moved_timer.fire = moved_fire;
	j->backoff.max_ms = RETRY_MAX_MS;
	list_init(&j->waits);
}

/* A term is a time, so that it is also above those of a journal that was wiped.
 */
void journal_open(struct journal *j, struct journal_lock lock,
		  const struct journal_found *found)
{
	j->stage = JOURNAL_OPEN;
	j->lock = lock;
	j->was_loaded = found->loaded;
	j->term = KV_MAX(sched_wall(j->place->sched), found->term + 1);
	j->mark = found->mark;
	if (!found->loaded) {
		j->mark.journal =
		    found->stamp.journal != 0 ? found->stamp.journal : j->term;
	}
	j->unswept = found->notes;
	j->job.continues = found->loaded && !found->has_gap;
	j->job.saved_stamp = j->job.stamp = found->stamp;
	j->job.stamp.exact = false;
	j->job.stamp.led = true;
	journal_sync(j);
}

static void checked(struct store_scan *scan)
{
	struct journal *j = scan->data;
	struct journal_check *c = &j->check;

	c->busy = false;
	/* Pieces before a newer base may have been swept meanwhile. */
	if (scan->page != NULL && j->stage == JOURNAL_OPEN &&
	    state_position_cmp(c->at, j->base) >= 0) {
		c->at.seq += scan->n_keys - 1;
		if (scan->page->n < scan->n_keys) {
			start_over(j);
		}
	}
	store_page_free(scan->page);
	step(j);
}

/* A restore takes away the pieces from some point on, and later ones may have
 * been written since. So each piece is asked for, together with the last one
 * that was found before. */
void journal_check(struct journal *j)
{
	struct journal_check *c = &j->check;
	uint32_t most = store_capabilities(j->place->store)->max_ops;
	struct slice *keys;
	size_t n;

	if (j->stage != JOURNAL_OPEN || j->mark.end.term != j->term ||
	    c->busy) {
		return;
	}
	if (c->at.term == 0) {
		c->at = (struct state_position){j->term, 1};
	}
	if (state_position_cmp(c->at, j->base) < 0) {
		c->at = j->base;
	}
	n = KV_MIN(j->mark.end.seq - c->at.seq + 1,
		   IN(1, most, CHECK_MAX) ? most : CHECK_MAX);
	arena_reset(&c->arena);
	keys = arena_alloc(&c->arena, n * sizeof *keys);
	for (size_t i = 0; i < n; i++) {
		struct state_position at = {j->term, c->at.seq + i};

		keys[i] = record_key(j->place->dir, KIND_PIECE, at, &c->arena);
	}
	c->scan = (struct store_scan){.keys = keys,
				      .n_keys = n,
				      .names_only = true,
				      .cb = checked,
				      .data = j};
	c->busy = store_scan(j->place->store, &c->scan) == KV_OK;
}

void journal_lose(struct journal *j)
{
	if (is_writing(j)) {
		stop_writing(j);
		step(j);
	}
}

void journal_close(struct journal *j)
{
	j->closes = true;
	if (j->stage == JOURNAL_IDLE) {
		j->stage = JOURNAL_CLOSED;
	} else if (j->stage == JOURNAL_OPEN) {
		j->stage = JOURNAL_ENDS;
		j->syncs++;
	}
	step(j);
}

/* ---- for the route ---- */

bool journal_was_loaded(const struct journal *j)
{
	return j != NULL && j->was_loaded;
}

void journal_touch(struct journal *j)
{
	if (j != NULL && j->stage == JOURNAL_OPEN &&
	    !sched_timer_running(&j->timer)) {
		sched_timer_start(j->place->sched, &j->timer, SOON_MS);
	}
}

void journal_sync(struct journal *j)
{
	if (j != NULL) {
		j->syncs++;
		step(j);
	}
}

bool journal_is_behind(struct journal *j, struct journal_wait *w,
		       struct sched_task *task)
{
	if (j == NULL || (j->stage == JOURNAL_OPEN && j->synced == j->syncs)) {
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

void journal_note(struct journal *j, const struct state_intent *intents,
		  size_t n, struct arena *arena, struct store_write *w)
{
	struct state_position at = {j->term, j->notes++};

	j->unswept++;
	w->note_key = record_key(j->place->dir, KIND_NOTE, at, arena);
	w->note_value =
	    note_value(state_note(intents, n, arena), w->note_key, arena);
}
