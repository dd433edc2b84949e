/* record_replay.c: makes a route's rows from its records, see records.h. The
 * entries go through the same functions as the changes that they record. */
#include "state/record/record_merge.h"
#include "state/record/record_notes.h"
#include "state/upgrade/upgrade.h"

struct player {
	struct state *st;
	const struct state_replay *in;
	int64_t route;		       /* 0: the file has none yet */
	struct state_stamp was, stamp; /* the file's, before and after */
	struct coder settled;	       /* see notes_play() */
	struct arena arena;
	struct kv_err *err;
};

static int fail_unknown(struct player *p)
{
	return record_fail_unknown(p->in, p->err);
}

static int drop(struct player *p, enum sql_id rows)
{
	struct sql q = sql_open(p->st, rows);

	sql_int(&q, p->route);
	(void)sql_run(&q);
	return sql_close(&q, p->err);
}

/* A base begins: the route gets new, empty rows. */
static int play_route(struct player *p, struct route_row *row)
{
	struct state_fingerprint fp = {.name = p->in->name,
				       .stores = row->stores,
				       .filters = row->filters};
	struct state_lease lease;
	enum state_match match;

	if (state_lease_load(p->st, p->route, &lease, p->err) != KV_OK ||
	    routes_forget(p->st, fp.name, p->err) != KV_OK ||
	    state_route_open(p->st, &fp, &p->route, &match, p->err) != KV_OK) {
		return p->err->status;
	}
	row->id = p->route;
	row->name = fp.name;
	if (route_row_save(p->st, row, p->err) != KV_OK ||
	    lease.id[0] == '\0') {
		return p->err->status;
	}
	return state_lease_save(p->st, p->route, &lease, p->err);
}

static int add_intents(struct player *p, const struct state_intent *intents,
		       size_t n)
{
	int64_t id;

	return n == 0
		   ? KV_OK
		   : intents_add(p->st, p->route, intents, n, 0, &id, p->err);
}

static int play_head(struct player *p, struct record_head *h)
{
	struct state_orders own;
	struct row_tally t;

	if (state_orders_load(p->st, p->in->name, &own, p->err) != KV_OK ||
	    tally_get(p->st, p->route, &t, p->err) != KV_OK) {
		return p->err->status;
	}
	/* A switch orders a reconcile while nobody leads the route. */
	if (own.reconcile_ms > h->wall_ms) {
		h->orders.reconcile_ms = own.reconcile_ms;
	}
	p->stamp.unshared_pause = merge_orders(p->in, &own, &h->orders);
	/* The copies of leased keys outlast a hand-over only on their lease. */
	if (h->lease.id[0] != '\0' &&
	    state_lease_save(p->st, p->route, &h->lease, p->err) != KV_OK) {
		return p->err->status;
	}
	/* The target may have lost keys together with the segments that list
	 * them, so no index holds until a reconcile has ended. */
	if (p->in->has_gap) {
		h->cp.complete = false;
		h->cp.index = 0;
	}
	t = (struct row_tally){.hold = (int64_t)h->hold - t.hold};
	if (tally_add(p->st, p->route, &t, p->err) != KV_OK ||
	    checkpoint_save(p->st, p->route, &h->cp, p->err) != KV_OK ||
	    orders_save(p->st, p->in->name, &h->orders, p->err) != KV_OK ||
	    state_live_save(p->st, p->route, &h->live, p->err) != KV_OK ||
	    drop(p, SQL_INTENT_DROP) != KV_OK) {
		return p->err->status;
	}
	return add_intents(p, h->intents, h->n_intents);
}

/* Each head replaces the one before, so only the last one is played. */
static int play_entry(struct player *p, struct record_entry *e, bool last)
{
	int64_t n;

	if (e->kind != RECORD_ROUTE && p->route == 0) {
		return fail_unknown(p);
	}
	switch (e->kind) {
	case RECORD_ROUTE:
		return play_route(p, &e->route);
	case RECORD_COMMIT:
		e->commit.route = p->route;
		return state_commit(p->st, &e->commit, p->err);
	case RECORD_RELEASE:
		return held_set_released(p->st, p->route, e->released, &n,
					 p->err);
	case RECORD_VERIFY:
		return state_verify_save(p->st, p->route,
					 e->verify.has_part ? &e->verify.part
							    : NULL,
					 &e->verify.saved, p->err);
	case RECORD_HEAD:
	default:
		return last ? play_head(p, &e->head) : KV_OK;
	}
}

static int read_entry(struct player *p, struct coder *c, unsigned format,
		      struct record_entry *e)
{
	int status = KV_OK;

	memset(e, 0, sizeof *e);
	arena_reset(&p->arena);
	if (format == STATE_RECORD_FORMAT) {
		code_entry(c, e);
	} else {
		status = upgrade_entry(p->st, p->in, c, e, p->err);
	}
	return status == KV_OK && c->in.bad ? fail_unknown(p) : status;
}

static int play_segment(struct player *p, const struct state_found *segment,
			bool last)
{
	struct coder c = {.arena = &p->arena,
			  .in = {.p = segment->bytes.p, .n = segment->bytes.n}};
	struct record_entry e;
	int status;

	do {
		status = read_entry(p, &c, segment->format, &e);
		status = status == KV_OK ? play_entry(p, &e, last) : status;
	} while (status == KV_OK && e.kind != RECORD_HEAD);
	return status == KV_OK && c.in.n > 0 ? fail_unknown(p) : status;
}

static int play_notes(struct player *p)
{
	int status;

	if (p->route == 0) {
		return fail_unknown(p);
	}
	status = notes_play(p->st, p->route, p->in, &p->settled, p->err);
	p->stamp.exact = p->stamp.exact && p->settled.out.n == 0;
	return status;
}

/* The journal lacks these rows until a recorder takes them. */
static void keep_settled(struct player *p)
{
	struct memory *m = memory_of(p->st, p->route);

	kv_free(m->settled);
	m->settled = p->settled.out.p;
	m->n_settled = p->settled.out.n;
}

/* A new lease makes the file's checkpoint incomplete until its keys are written
 * again. The journal may not know of that yet: its complete checkpoint is then
 * about an earlier lease. */
static bool keeps_lease(const struct state_replay *in,
			const struct state_summary *own)
{
	if (in->n_segments == 0) {
		return true; /* the file keeps its head, and so its lease */
	}
	return in->keeps_lease && own != NULL && own->checkpoint.complete;
}

static int play(struct player *p, struct arena *arena)
{
	const struct state_replay *in = p->in;
	struct state_summary *s;
	/* This also begins the transaction of the group. */
	int status = state_summary_of(p->st, in->name, arena, &s, p->err);

	p->route = s == NULL ? 0 : s->route;
	if (status == KV_OK) {
		status = state_stamp_load(p->st, in->name, &p->was, p->err);
		p->stamp.unshared_pause = p->was.unshared_pause;
	}
	if (status == KV_OK && !keeps_lease(in, s)) {
		status = drop(p, SQL_LEASE_DROP);
	}
	for (size_t i = 0; status == KV_OK && i < in->n_segments; i++) {
		status =
		    play_segment(p, &in->segments[i], i + 1 == in->n_segments);
	}
	/* Without a new head, the intents of notes that are gone would stay
	 * done. */
	if (status == KV_OK && (in->n_notes > 0 || in->n_segments == 0)) {
		status = play_notes(p);
	}
	if (status == KV_OK) {
		status = merge_ledger(p->st, in, &p->was, s,
				      &p->stamp.unshared_claims, p->err);
	}
	return status == KV_OK
		   ? state_stamp_save(p->st, in->name, &p->stamp, p->err)
		   : status;
}

int state_replay(struct state *st, const struct state_replay *r,
		 struct kv_err *err)
{
	struct player p = {.st = st, .in = r, .stamp = r->stamp, .err = err};
	struct arena arena = {0};
	int status, ended;

	kv_err_clear(err);
	state_group_begin(st);
	status = play(&p, &arena);
	st->in_group.failed = st->in_group.failed || status != KV_OK;
	ended = state_group_end(st, status == KV_OK ? err : NULL);
	arena_free(&p.arena);
	arena_free(&arena);
	if (status != KV_OK || ended != KV_OK) {
		kv_free(p.settled.out.p);
		return status != KV_OK ? status : ended;
	}
	keep_settled(&p);
	return routes_sweep(st, err);
}
