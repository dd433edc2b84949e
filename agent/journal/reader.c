/* reader.c: brings a state file up to date with a route's journal. A
 * callback records that its work has ended, and wakes step(), which begins
 * the next stage. */
#include "agent/journal/reader.h"

#include "store/base/log.h"
#include "store/base/scope.h"
#include "store/internal/paging.h"

/* Segments or notes, whose bytes are from kv_malloc. */
struct records {
	struct state_found *items;
	size_t n, cap;
};

/* The records that were read so far. */
struct chain {
	bool tails;	/* they begin at the file's stamp, not at the start */
	bool anchored;	/* the segments continue a base, or the stamp */
	bool forks;	/* a piece skips the position of the file's stamp */
	uint64_t index; /* of the target, at the last record */
	struct records segments, notes;
	/* The segment whose last piece has not come yet. */
	struct piece first;
	struct state_position part_end;
	uint8_t *part;
	size_t part_n, part_cap;
};

enum stage {
	STAGE_LOOK,   /* at the state file */
	STAGE_SCAN,   /* one page of records */
	STAGE_REPLAY, /* the records into the file */
	STAGE_DONE
};

struct reader_work {
	struct reader *reader;
	enum stage stage;
	struct sched_task step;
	struct scope scope;
	struct scope_job job;
	struct scope_work scan_work;
	struct store_scan scan;
	struct slice after; /* the next page begins after this key */
	struct arena arena;
	bool has_route;	       /* the file has rows of it */
	uint64_t target_index; /* of their checkpoint */
	uint64_t saved_ms;     /* when their status was saved */
	bool is_paused;	       /* by the file */
	bool has_intents;      /* which may come from notes that are gone */
	uint64_t wall_ms;
	uint64_t dropped_keys; /* see state_replay */
	struct chain chain;
};

static void records_add(struct records *l, struct state_found record)
{
	mem_grow((void **)&l->items, &l->cap, l->n + 1, sizeof *l->items);
	l->items[l->n++] = record;
}

static void records_clear(struct records *l)
{
	for (size_t i = 0; i < l->n; i++) {
		kv_free((void *)(uintptr_t)l->items[i].bytes.p);
	}
	kv_free(l->items);
	*l = (struct records){0};
}

static void chain_clear(struct chain *c)
{
	records_clear(&c->segments);
	records_clear(&c->notes);
	kv_free(c->part);
	*c = (struct chain){0};
}

/* ---- replaying ---- */

/* Has a leader written the journal since the file last saw the target? */
static bool has_gone_on(const struct reader_work *w)
{
	return w->chain.index >= w->target_index;
}

/* Has a restore lost the file's term, and has another one begun since? Terms
 * come from clocks, so the new one can have a lower number. */
static bool has_lost_term(const struct reader_work *w)
{
	const struct journal_found *f = &w->reader->found;

	return !w->reader->takes_over && has_gone_on(w) &&
	       f->stamp.at.term > f->tip.end.term;
}

static void replay_work(void *ctx)
{
	struct reader_work *w = ctx;
	struct reader *r = w->reader;
	struct journal_found *f = &r->found;
	const struct chain *c = &w->chain;
	struct state_replay replay = {
	    .name = r->place->route,
	    .segments = c->segments.items,
	    .n_segments = c->segments.n,
	    .notes = c->notes.items,
	    .n_notes = c->notes.n,
	    .settles = r->takes_over && !f->has_gap,
	    /* Another leader has moved the keys to a lease of its own. */
	    .keeps_lease = f->stamp.at.term == f->tip.end.term,
	    .has_gap = f->has_gap,
	    .wall_ms = w->wall_ms,
	    .is_unrelated = c->forks || f->stamp.journal != f->tip.journal ||
			    has_lost_term(w),
	    .compare_stores = r->compare_stores,
	    .dropped_keys = &w->dropped_keys,
	    .stamp = {.journal = f->tip.journal,
		      .at = f->tip.end,
		      .exact = !f->has_gap}};

	r->err.status = state_replay(r->place->state, &replay, &r->err);
	if (r->err.status == KV_OK) {
		r->err.status = state_stamp_load(
		    r->place->state, r->place->route, &f->stamp, &r->err);
	}
}

/* A file without a stamp has run without `ha`, before or after the journal. If
 * another agent has begun a term since, the two are merged. */
static bool file_is_newer(const struct reader_work *w)
{
	const struct journal_found *f = &w->reader->found;

	if (w->reader->keeps_file || !w->chain.anchored) {
		return true;
	}
	if (f->stamp.journal == 0) {
		return !has_gone_on(w) &&
		       (w->reader->takes_over || f->tip.end.term < w->saved_ms);
	}
	if (!w->has_route || f->stamp.journal != f->tip.journal ||
	    has_lost_term(w)) {
		return false;
	}
	/* The file of the last leader also has what is missing in a gap. */
	return state_position_cmp(f->stamp.at, f->tip.end) > 0 ||
	       (f->has_gap && f->stamp.led &&
		f->stamp.at.term == f->tip.end.term);
}

/* ---- records ---- */

static void end_segment(struct reader_work *w, const struct piece *last)
{
	struct journal_found *f = &w->reader->found;
	struct chain *c = &w->chain;

	PRE(last->last && c->part != NULL);
	if (c->first.base) {
		records_clear(&c->segments);
		c->anchored = true;
		f->has_gap = false;
	} else if (state_position_cmp(c->first.after, f->tip.end) != 0) {
		f->has_gap = true;
	}
	records_add(&c->segments,
		    (struct state_found){.bytes = slice_of(c->part, c->part_n),
					 .format = last->format});
	c->part = NULL;
	f->tip = last->tip;
}

/* A segment counts only with all its pieces. A leader that has died may have
 * left the first ones of its last segment. */
static void add_piece(struct reader_work *w, const struct piece *p)
{
	struct journal_found *f = &w->reader->found;
	struct chain *c = &w->chain;
	int age = state_position_cmp(p->tip.end, f->stamp.at);

	if (c->tails && age <= 0) {
		c->anchored = age == 0 && p->tip.journal == f->stamp.journal;
		f->tip = p->tip;
		return;
	}
	if (age > 0 && state_position_cmp(p->after, f->stamp.at) < 0) {
		c->forks = true;
	}
	if (p->first) {
		kv_free(c->part);
		c->part = NULL;
		c->part_n = c->part_cap = 0;
		c->first = *p;
	} else if (c->part == NULL ||
		   state_position_cmp(p->after, c->part_end) != 0) {
		f->has_gap = true;
		return;
	}
	mem_grow((void **)&c->part, &c->part_cap, c->part_n + p->bytes.n + 1,
		 1);
	memcpy(c->part + c->part_n, p->bytes.p, p->bytes.n);
	c->part_n += p->bytes.n;
	c->part_end = p->tip.end;
	if (p->last) {
		end_segment(w, p);
	}
}

static enum record_verdict add_record(struct reader_work *w,
				      const struct store_pair *pair,
				      enum record_kind kind,
				      struct state_position at)
{
	struct journal_found *f = &w->reader->found;
	struct state_position covered = {f->tip.end.term, f->tip.covered};
	enum record_verdict verdict;
	struct state_found note;
	struct piece piece;

	f->term = KV_MAX(f->term, at.term);
	if (kind == KIND_PIECE) {
		verdict = piece_parse(pair, &piece);
		if (verdict == RECORD_INTACT) {
			piece.tip.end = at;
			add_piece(w, &piece);
			w->chain.index = pair->index;
		}
		return verdict;
	}
	f->notes++;
	if (state_position_cmp(at, covered) < 0) {
		return RECORD_INTACT;
	}
	verdict = note_parse(pair, &note);
	if (verdict == RECORD_INTACT) {
		note.bytes.p = kv_memdup(note.bytes.p, note.bytes.n);
		records_add(&w->chain.notes, note);
		w->chain.index = KV_MAX(w->chain.index, pair->index);
	}
	return verdict;
}

/* False: no later page is needed. */
static bool add_page(struct reader_work *w, const struct store_page *page)
{
	struct reader *r = w->reader;
	struct state_position at;
	enum record_kind kind;
	enum record_verdict verdict;

	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *pair = &page->pairs[i];

		if (pair->unreadable) {
			(void)kv_fail(&r->err, KV_DENIED,
				      "its records may not be read");
			return false;
		}
		if (!record_key_parse(r->place->dir, pair->key, &kind, &at)) {
			continue;
		}
		verdict = add_record(w, pair, kind, at);
		r->found.has_gap |= verdict == RECORD_DAMAGED;
		if (verdict == RECORD_NEWER) {
			(void)kv_fail(&r->err, KV_BROKEN,
				      "a newer kvmirror has written it; use "
				      "that version");
			return false;
		}
	}
	return paging_has_next(page);
}

/* ---- reading ---- */

static void look_work(void *ctx)
{
	struct reader_work *w = ctx;
	struct reader *r = w->reader;
	struct state_summary *s;

	if (state_stamp_load(r->place->state, r->place->route, &r->found.stamp,
			     &r->err) == KV_OK &&
	    state_summary_of(r->place->state, r->place->route, &w->arena, &s,
			     &r->err) == KV_OK &&
	    s != NULL) {
		w->has_route = true;
		w->target_index = s->checkpoint.target_index;
		w->saved_ms = s->live.wall_ms;
		w->is_paused = s->orders.paused_ms != 0;
		w->has_intents = s->intents > 0;
	}
}

/* Forgets what was read. With `tails`, the piece of the stamp is read, too: it
 * proves that the journal goes on from there. Pieces are numbered from 1. */
static void rewind_chain(struct reader_work *w, bool tails)
{
	struct journal_found *f = &w->reader->found;
	struct state_position before = {f->stamp.at.term, f->stamp.at.seq - 1};

	ERGO(tails, w->has_route && f->stamp.exact);
	chain_clear(&w->chain);
	w->chain.tails = tails;
	*f = (struct journal_found){.stamp = f->stamp, .term = before.term};
	w->after = slice_of(NULL, 0);
	if (tails) {
		w->after = record_key(w->reader->place->dir, KIND_PIECE, before,
				      &w->arena);
	}
}

static void scan_ended(struct store_scan *scan)
{
	struct reader_work *w = scan->data;

	w->reader->err = scan->err;
	(void)scope_end(&w->scan_work);
}

static void cancel_scan(void *ctx)
{
	struct reader_work *w = ctx;

	store_cancel(&w->scan.req);
}

static void begin_scan(struct reader_work *w)
{
	const struct journal_place *place = w->reader->place;

	w->scan = (struct store_scan){
	    .dir = journal_key(place->dir, "log", &w->arena),
	    .after = w->after,
	    .cb = scan_ended,
	    .data = w};
	scope_begin(&w->scope, &w->scan_work, cancel_scan, w);
	if (store_scan(place->store, &w->scan) != KV_OK) {
		scan_ended(&w->scan);
	}
}

/* True: another page follows. */
static bool take_page(struct reader_work *w)
{
	struct store_page *page = w->scan.page;
	bool more = add_page(w, page);

	if (more) {
		w->after = slice_dup(&w->arena, paging_after(page));
	}
	store_page_free(page);
	return more;
}

static enum stage conclude_scan(struct reader_work *w)
{
	struct reader *r = w->reader;
	const struct chain *c = &w->chain;
	bool may_change_file;

	if (take_page(w)) {
		return STAGE_SCAN;
	}
	if (r->err.status != KV_OK) {
		return STAGE_DONE;
	}
	if (c->tails && (!c->anchored || r->found.has_gap)) {
		rewind_chain(w, false);
		return STAGE_SCAN;
	}
	r->found.has_journal = c->anchored;
	r->found.had_ledger = w->has_route;
	r->found.was_paused = w->is_paused;
	r->found.loaded = !file_is_newer(w);
	may_change_file = c->segments.n + c->notes.n > 0 || w->has_intents;
	return r->found.loaded && may_change_file ? STAGE_REPLAY : STAGE_DONE;
}

/* ---- the step ---- */

/* Takes the result of the stage that has ended, and names the next one. */
static enum stage conclude_stage(struct reader_work *w)
{
	const struct reader *r = w->reader;

	PRE(w->stage != STAGE_DONE);
	if (r->err.status != KV_OK || w->stage == STAGE_REPLAY) {
		return STAGE_DONE;
	}
	if (w->stage == STAGE_LOOK) {
		rewind_chain(w, w->has_route && r->found.stamp.exact);
		return STAGE_SCAN;
	}
	return conclude_scan(w);
}

static void job_ended(void *ctx KV_UNUSED)
{
	/* The scope has woken the step. */
}

static void submit(struct reader_work *w, void (*work)(void *ctx))
{
	scope_submit(&w->scope, &w->job, w->reader->place->worker, work,
		     job_ended, w);
}

static void finish(struct reader_work *w)
{
	struct reader *r = w->reader;

	PRE(scope_is_empty(&w->scope) && !sched_posted(&w->step));
	if (w->dropped_keys > 0 && r->err.status == KV_OK) {
		LOG_WARN("the journal replaces the state file's ledger, which "
			 "may be of another source",
			 LOG_S("route", r->place->route),
			 LOG_U("keys", w->dropped_keys));
	}
	chain_clear(&w->chain);
	arena_free(&w->arena);
	kv_free(w);
	r->work = NULL;
	r->done(r);
}

static void step(struct sched_task *task)
{
	struct reader_work *w = kv_container_of(task, struct reader_work, step);

	if (!scope_is_empty(&w->scope)) {
		return;
	}
	w->stage = conclude_stage(w);
	if (w->stage == STAGE_SCAN && w->scope.canceled) {
		(void)kv_fail(&w->reader->err, KV_CANCELED, "canceled");
		w->stage = STAGE_DONE;
	}
	if (w->stage == STAGE_SCAN) {
		begin_scan(w);
	} else if (w->stage == STAGE_REPLAY) {
		PRE(w->chain.anchored);
		submit(w, replay_work);
	} else {
		finish(w);
	}
}

void reader_start(struct reader *r)
{
	struct reader_work *w = kv_calloc(1, sizeof *w);

	PRE(r->work == NULL);
	kv_err_clear(&r->err);
	r->work = w;
	w->reader = r;
	w->stage = STAGE_LOOK;
	w->wall_ms = sched_wall(r->place->sched);
	w->step.run = step;
	scope_init(&w->scope, r->place->sched, &w->step);
	submit(w, look_work);
}

void reader_cancel(struct reader *r)
{
	if (r->work != NULL) {
		scope_cancel(&r->work->scope);
	}
}
