/* doubt.c: decides whether a route must wait for a person before it writes. */
#include "agent/rules/switch/doubt.h"

/* Forgets what was counted for the previous cause. */
static void set_cause(struct state_doubt *d, enum state_doubt_cause cause)
{
	if (doubt_awaits_refill(d)) {
		d->accepted_source = 0;
	}
	d->cause = cause;
	d->hold = 0;
	d->overwrites = 0;
	d->deletes = 0;
	d->target_lacks = 0;
}

/* ---- a primary mark ---- */

/* A rejoin and --finish give a mark a new generation, but keep its time. */
static bool is_same_switch(const struct mark *mark, uint64_t generation,
			   uint64_t time_ms)
{
	return mark->generation == generation ||
	       (time_ms != 0 && mark->time_ms == time_ms);
}

bool doubt_is_new_mark(const struct state_doubt *d, const struct mark *mark)
{
	return mark->there && mark->generation > d->accepted_mark &&
	       !is_same_switch(mark, d->accepted_mark, d->accepted_mark_ms);
}

static void accept_mark(struct state_doubt *d, const struct mark *mark)
{
	if (doubt_is_new_mark(d, mark)) {
		d->accepted_mark = mark->generation;
		d->accepted_mark_ms = mark->time_ms;
	}
}

struct mark doubt_cut_row(const struct state_doubt *d)
{
	return (struct mark){.there = d->cause == STATE_DOUBT_MARK &&
				      d->mark_is_record != 0,
			     .generation = d->mark,
			     .time_ms = d->mark_ms,
			     .way = MARK_WAITING};
}

static void judge_mark(struct state_doubt *d, const struct mark *mark)
{
	if (d->cause != STATE_DOUBT_MARK ||
	    !is_same_switch(mark, d->mark, d->mark_ms)) {
		set_cause(d, STATE_DOUBT_MARK);
	}
	d->mark = mark->generation;
	d->mark_ms = mark->time_ms;
	d->mark_is_record = mark_is_cut_row(mark);
}

/* ---- a source that went back ---- */

static uint64_t hash_of(const char *identity)
{
	uint64_t hash = 0;

	if (identity[0] != '\0') {
		memcpy(&hash, kv_hash(slice_str(identity)).b, sizeof hash);
	}
	return hash;
}

/* A source that had no identity may get one. */
static bool went_back_again(const struct state_doubt *d,
			    const struct store_origin *source)
{
	return source->index < d->source_index ||
	       (d->source != 0 && d->source != hash_of(source->identity));
}

void doubt_note_source(struct state_doubt *d, const struct store_origin *source)
{
	d->source = hash_of(source->identity);
	d->source_index = source->index;
}

static void judge_source(struct state_doubt *d, const struct doubt_facts *f)
{
	enum state_doubt_cause cause =
	    f->has_run ? STATE_DOUBT_ROLLBACK : STATE_DOUBT_FIRST_COPY;
	bool is_new = went_back_again(d, f->source);

	doubt_note_source(d, f->source);
	if (is_new) {
		d->accepted_source = 0;
	}
	if (d->accepted_source == 0 && (is_new || !doubt_is_of_source(d))) {
		set_cause(d, cause);
	} else if (doubt_is_of_source(d)) {
		d->cause =
		    cause; /* it may have got a ledger from another file */
	}
}

/* ---- a first copy ---- */

void doubt_accept_first_copy(struct state_doubt *d)
{
	if (doubt_is_of_source(d)) {
		set_cause(d, STATE_DOUBT_NONE);
	}
	d->accepted_source = 1;
}

/* ---- the interface ---- */

void doubt_judge(struct state_doubt *d, const struct doubt_facts *f)
{
	const struct mark *mark = f->stranger;

	/* An older version has run the route beside the marks that are there.
	 */
	if (d->known == 0 && f->has_run) {
		d->forgotten = f->forgotten;
		accept_mark(d, mark);
	}
	/* A route that has run is no other route under a new name. */
	if (mark->is_of_other_route && f->has_run &&
	    d->cause != STATE_DOUBT_MARK) {
		accept_mark(d, mark);
	}
	d->known = 1;
	/* Accepting a first copy does not accept a rollback during it. */
	if (f->has_run && d->cause == STATE_DOUBT_NONE && d->released == 0) {
		d->accepted_source = 0;
	}
	if (f->forgotten > d->forgotten) {
		d->forgotten = f->forgotten;
		d->released = STATE_RELEASED_FORGET;
	}
	if (doubt_is_new_mark(d, mark)) {
		judge_mark(d, mark);
		if (!f->releases_mark) {
			return;
		}
		doubt_release(d);
	}
	if (d->cause == STATE_DOUBT_MARK ||
	    (doubt_is_of_source(d) && !f->doubts_rollback)) {
		set_cause(d, STATE_DOUBT_NONE);
		/* The source may have changed meanwhile. */
		d->released =
		    KV_MAX(d->released, (uint64_t)STATE_RELEASED_DOUBT);
	}
	if (f->doubts_rollback) {
		judge_source(d, f);
	}
}

void doubt_counted(struct state_doubt *d, uint64_t overwrites, uint64_t deletes,
		   uint64_t wall_ms)
{
	PRE(d->cause != STATE_DOUBT_NONE);
	/* A release must not allow more deletes than the person has seen. */
	if (d->hold == 0 || deletes > d->deletes) {
		d->hold = KV_MAX(wall_ms, d->hold + 1);
	}
	d->overwrites = overwrites;
	d->deletes = deletes;
}

void doubt_release(struct state_doubt *d)
{
	uint64_t cause = d->cause, deletes = d->deletes;

	PRE(cause != STATE_DOUBT_NONE);
	set_cause(d, STATE_DOUBT_NONE);
	if (cause == STATE_DOUBT_MARK) {
		d->accepted_mark = d->mark;
		d->accepted_mark_ms = d->mark_ms;
	} else {
		d->accepted_source = 1;
	}
	d->deletes = deletes;
	d->released = KV_MAX(d->released, (uint64_t)STATE_RELEASED_DOUBT);
}

void doubt_begin_refill(struct state_doubt *d)
{
	PRE(doubt_is_of_source(d));
	d->accepted_source = 1;
}

bool doubt_awaits_refill(const struct state_doubt *d)
{
	return doubt_is_of_source(d) && d->accepted_source != 0;
}

bool doubt_allows_deletes(const struct state_doubt *d, uint64_t n)
{
	return d->released != 0 && IN(1, n, d->deletes);
}

void doubt_reconciled(struct state_doubt *d)
{
	PRE(d->cause == STATE_DOUBT_NONE);
	*d = (struct state_doubt){.known = d->known,
				  .accepted_mark = d->accepted_mark,
				  .accepted_mark_ms = d->accepted_mark_ms,
				  .forgotten = d->forgotten};
}
