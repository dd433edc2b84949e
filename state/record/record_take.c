/* record_take.c: makes bases and segments, see records.h. A base is made of the
 * commits that would rebuild the route's rows. */
#include "state/record/record_log.h"

#define PAGE_ROWS 4096
/* A lag below this is not worth a segment. */
#define LARGE_LAG_MS 10000
/* So much routine is worth a segment in any case. */
#define LARGE_LOG_BYTES ((size_t)96 * 1024)

/* ---- a base */

struct dump {
	struct state *st;
	int64_t route;
	struct coder *out;
	struct arena arena;
	struct kv_err *err;
};

static void dump_commit(struct dump *d, struct state_commit c)
{
	code_entry(d->out, &(struct record_entry){RECORD_COMMIT, .commit = c});
}

static int dump_ledger(struct dump *d)
{
	struct slice after = {0};
	struct arena page = {0};
	struct state_row *rows;
	size_t n = PAGE_ROWS;
	int status = KV_OK;

	while (status == KV_OK && n == PAGE_ROWS) {
		arena_reset(&page);
		status = state_ledger_page(d->st, d->route, after, PAGE_ROWS,
					   &page, &rows, &n, d->err);
		if (status == KV_OK && n > 0) {
			dump_commit(d, (struct state_commit){.rows = rows,
							     .n_rows = n});
			after = slice_dup(&d->arena, rows[n - 1].key);
		}
	}
	arena_free(&page);
	return status;
}

/* A release applies to all that is held, so the released deletes come first. */
static int dump_held(struct dump *d, enum sql_id table)
{
	struct state_held *rows;
	size_t n;
	int status = KV_OK;

	for (int released = 1; status == KV_OK && released >= 0; released--) {
		status = held_all(d->st, table, d->route, released, &d->arena,
				  &rows, &n, d->err);
		dump_commit(d,
			    (struct state_commit){.hold = rows, .n_hold = n});
		if (released) {
			code_entry(d->out,
				   &(struct record_entry){RECORD_RELEASE,
							  .released = true});
		}
	}
	return status;
}

static int dump_lists(struct dump *d)
{
	struct state_commit c = {.clear_held = true}; /* into held_before */
	struct state_conflict *conflicts;
	struct state_deleted *deleted;
	struct state_quarantined *quarantine;
	struct slice *foreign, start = {0};
	int64_t *seqs;

	if (dump_held(d, SQL_HELD_BEFORE_ALL) != KV_OK ||
	    state_conflict_page(d->st, d->route, 0, SIZE_MAX, &d->arena,
				&conflicts, &seqs, &c.n_conflicts,
				d->err) != KV_OK ||
	    state_deleted_all(d->st, d->route, &d->arena, &deleted,
			      &c.n_deleted, d->err) != KV_OK ||
	    state_quarantine_page(d->st, d->route, start, SIZE_MAX, &d->arena,
				  &quarantine, &c.n_quarantine,
				  d->err) != KV_OK ||
	    state_foreign_page(d->st, d->route, start, SIZE_MAX, &d->arena,
			       &foreign, &c.n_foreign, d->err) != KV_OK) {
		return d->err->status;
	}
	c.conflicts = conflicts;
	c.deleted = deleted;
	c.quarantine = quarantine;
	c.foreign = foreign;
	dump_commit(d, c);
	return dump_held(d, SQL_HELD_ALL);
}

static int dump_verify(struct dump *d)
{
	struct record_entry e = {RECORD_VERIFY, .verify.has_part = true};
	struct state_difference *found;

	if (state_verify_load(d->st, d->route, &d->arena, &e.verify.saved,
			      d->err) != KV_OK ||
	    state_difference_page(d->st, d->route, slice_of(NULL, 0), SIZE_MAX,
				  &d->arena, &found, &e.verify.part.n,
				  d->err) != KV_OK) {
		return d->err->status;
	}
	e.verify.part.found = found;
	memset(e.verify.saved.n, 0, sizeof e.verify.saved.n); /* counted anew */
	code_entry(d->out, &e);
	return KV_OK;
}

/* ---- the head */

/* What the file has of a route now. */
struct now {
	int64_t route; /* 0: nothing */
	struct record_entry settings, head;
	uint64_t rows;
	uint64_t lists[3]; /* their sizes */
};

static int read_now(struct state *st, const char *name, struct arena *arena,
		    struct now *now, struct kv_err *err)
{
	struct record_head *h = &now->head.head;
	struct row_tally t;
	int64_t *ids;

	memset(now, 0, sizeof *now);
	now->settings.kind = RECORD_ROUTE;
	now->head.kind = RECORD_HEAD;
	kv_err_clear(err);
	if (route_row_load(st, name, arena, &now->settings.route, err) !=
	    KV_OK) {
		return err->status;
	}
	now->route = now->settings.route.id;
	if (now->route == 0 ||
	    state_checkpoint_load(st, now->route, &h->cp, err) != KV_OK ||
	    state_orders_load(st, name, &h->orders, err) != KV_OK ||
	    state_live_load(st, now->route, &h->live, err) != KV_OK ||
	    state_lease_load(st, now->route, &h->lease, err) != KV_OK ||
	    tally_get(st, now->route, &t, err) != KV_OK) {
		return err->status;
	}
	h->hold = (uint64_t)t.hold;
	now->lists[0] = (uint64_t)t.quarantine;
	now->lists[1] = (uint64_t)t.foreign;
	now->lists[2] = (uint64_t)t.held;
	now->rows = (uint64_t)(t.quarantine + t.foreign + t.held);
	for (size_t i = 0; i < KV_COUNT(t.rows); i++) {
		now->rows += (uint64_t)t.rows[i];
	}
	return state_intents_load(st, now->route, arena, &h->intents, &ids,
				  &h->n_intents, err);
}

static uint64_t sum_of_entry(struct record_entry *e)
{
	struct coder c = {0};
	uint64_t sum;

	code_entry(&c, e);
	sum = sum_part(slice_of(c.out.p, c.out.n));
	kv_free(c.out.p);
	return sum;
}

/* The head without what changes while the route is idle. */
static struct record_entry without_position(struct record_entry e)
{
	struct record_head *h = &e.head;

	h->cp.index = h->cp.source_index = h->cp.target_index = 0;
	h->cp.exact = false;
	h->live.seen = h->live.applied = h->live.wall_ms = 0;
	h->live.lag_ms = h->live.lag_ms >= LARGE_LAG_MS;
	return e;
}

/* A checksum of what stays the same while the route only copies keys. */
static uint64_t sum_of_news(const struct now *now)
{
	struct record_entry e = without_position(now->head);
	struct state_checkpoint *cp = &e.head.cp;

	e.head.n_intents = 0;
	cp->counters.puts = cp->counters.deletes = 0;
	cp->counters.splits = cp->counters.torn = 0;
	cp->fuse = (struct state_fuse){0};
	cp->replaced.logged = (struct state_logged){};
	cp->hold.began_ms = 0; /* any listing that lacks a key sets it */
	cp->dropped = (struct state_dropped){.n = cp->dropped.n > 0};
	return sum_of_entry(&e) ^
	       sum_part(slice_of(now->lists, sizeof now->lists));
}

static uint64_t sum_of_position(const struct record_head *h)
{
	uint64_t parts[] = {h->cp.index, h->cp.exact,
			    h->live.lag_ms / LARGE_LAG_MS};

	return sum_part(slice_of(parts, sizeof parts));
}

/* ---- the recorder */

static void attach(struct state *st, struct state_recorder *r, struct now *now)
{
	record_detach(st, r);
	r->route = now->route;
	r->settings = sum_of_entry(&now->settings);
	memory_of(st, r->route)->recorder = r;
}

/* The log begins with what the replay has added to the journal's rows. */
static void log_settled(struct state *st, struct state_recorder *r)
{
	struct memory *m = memory_of(st, r->route);

	r->log.out.p = m->settled;
	r->log.out.n = r->log.cap = r->committed = m->n_settled;
	m->settled = NULL;
	m->n_settled = 0;
}

int state_record(struct state *st, const char *name, bool continues,
		 struct state_recorder **out, struct kv_err *err)
{
	struct state_recorder *r = kv_calloc(1, sizeof *r);
	struct arena arena = {0};
	struct now now;
	int status = read_now(st, name, &arena, &now, err);

	r->name = name;
	list_init(&r->in_tx);
	st->n_recorders++;
	if (status == KV_OK && continues && now.route != 0) {
		attach(st, r, &now);
		log_settled(st, r);
	}
	arena_free(&arena);
	*out = r;
	return status;
}

void state_record_stop(struct state *st, struct state_recorder *r)
{
	record_detach(st, r);
	st->n_recorders--;
	kv_free(r);
}

static int log_base(struct state *st, struct state_recorder *r, struct now *now,
		    struct kv_err *err)
{
	struct dump d = {
	    .st = st, .route = now->route, .out = &r->log, .err = err};

	attach(st, r, now);
	code_entry(&r->log, &now->settings);
	if (dump_ledger(&d) != KV_OK || dump_lists(&d) != KV_OK ||
	    dump_verify(&d) != KV_OK) {
		record_detach(st, r);
	}
	arena_free(&d.arena);
	return err->status;
}

static bool is_worth_taking(const struct state_recorder *r,
			    enum state_take what, const struct state_segment *s,
			    bool has_routine)
{
	if (what == STATE_TAKE_NEWS) {
		return s->news || r->log.out.n >= LARGE_LOG_BYTES;
	}
	if (what == STATE_TAKE_ROUTINE) {
		return s->news || has_routine;
	}
	return s->changed;
}

/* The last segment may cover the notes of its open intents. Only another one
 * can tell their results. */
static bool ends_taken_intents(const struct state_recorder *r,
			       const struct record_head *h)
{
	return r->took_intents && h->n_intents == 0;
}

static int take(struct state *st, struct state_recorder *r,
		enum state_take what, uint64_t wall_ms, struct now *now,
		struct state_segment *out, struct kv_err *err)
{
	struct record_head *h = &now->head.head;
	struct record_entry still = without_position(now->head);
	uint64_t news = sum_of_news(now);
	uint64_t routine = sum_of_entry(&still);
	uint64_t position = sum_of_position(h);
	bool has_routine;

	out->base = what == STATE_TAKE_BASE || r->route != now->route ||
		    r->settings != sum_of_entry(&now->settings);
	if (out->base && log_base(st, r, now, err) != KV_OK) {
		return err->status;
	}
	has_routine = r->log.out.n > 0 || routine != r->routine;
	out->news = out->base || r->has_news || news != r->news;
	out->changed = out->news || has_routine || position != r->position;
	if (!is_worth_taking(r, what, out, has_routine) &&
	    !ends_taken_intents(r, h)) {
		return KV_OK;
	}
	h->wall_ms = wall_ms;
	code_entry(&r->log, &now->head);
	out->p = r->log.out.p;
	out->n = r->log.out.n;
	out->rows = now->rows;
	out->paused = h->orders.paused_ms != 0;
	out->serial = h->orders.serial;
	memcpy(out->phase, h->live.phase, sizeof out->phase);
	r->log = (struct coder){0};
	r->committed = 0;
	r->has_news = false;
	r->took_intents = h->n_intents > 0;
	r->news = news;
	r->routine = routine;
	r->position = position;
	return KV_OK;
}

int state_record_take(struct state *st, struct state_recorder *r,
		      enum state_take what, uint64_t wall_ms,
		      struct state_segment *out, struct kv_err *err)
{
	struct arena arena = {0};
	struct now now;
	int status = read_now(st, r->name, &arena, &now, err);

	PRE(!st->in_group.on);
	*out = (struct state_segment){0};
	if (status == KV_OK && now.route != 0) {
		status = take(st, r, what, wall_ms, &now, out, err);
	}
	arena_free(&arena);
	return status;
}
