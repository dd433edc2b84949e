/* record_merge.c: what a replay keeps of the file that it replaces, and what a
 * route inherits from another file. agent/journal/README.md has the rules. */
#include "state/record/record_merge.h"

#define PAGE_ROWS 4096

/* ---- a pause */

static bool is_paused(const struct state_orders *o, uint64_t wall_ms)
{
	return o->paused_ms != 0 && (o->until_ms == 0 || o->until_ms > wall_ms);
}

static bool lasts_as_long(const struct state_orders *a,
			  const struct state_orders *b)
{
	if (a->paused_ms == 0) {
		return false;
	}
	return a->until_ms == 0 || IN(1, b->until_ms, a->until_ms);
}

bool merge_orders(const struct state_replay *in, const struct state_orders *own,
		  struct state_orders *head)
{
	if (is_paused(own, in->wall_ms) && !lasts_as_long(head, own) &&
	    own->serial > head->serial) {
		head->paused_ms = own->paused_ms;
		head->until_ms = own->until_ms;
		head->serial = own->serial;
		return true;
	}
	return false;
}

/* ---- the ledger */

struct merger {
	struct state *st;
	struct state *from_file; /* has the route `from`; may be `st` */
	int64_t from, to;
	bool only_claims; /* the journal has seen the other rows */
	bool keeps_rows;  /* `to` has never run, so the rows are still true */
	uint64_t added;
	/* Keys that both ledgers have at the same index of the source. */
	uint64_t equal_values, other_values;
	uint64_t older_keys; /* at a lower index in `to` than in `from` */
	struct kv_err *err;
};

static bool is_worth_claiming(const struct merger *m,
			      const struct state_row *row)
{
	if (m->only_claims) {
		return row->kind == STATE_ROW_CLAIM;
	}
	return state_row_is_ours(row);
}

static struct state_row claim_of(const struct state_row *row)
{
	if (row->kind == STATE_ROW_CLAIM) {
		return *row;
	}
	return (struct state_row){
	    .key = row->key,
	    .kind = STATE_ROW_CLAIM,
	    .hash = state_claim_hash(row->hash, row->version_a, row->version_b),
	    .leased = row->leased,
	    .lease = row->lease};
}

/* Gets some rows of the file, which it may overwrite, and the journal's rows of
 * the same keys. */
typedef int (*page_fn)(struct merger *m, struct state_row *rows,
		       const struct state_row *theirs, size_t n);

static int claim_page(struct merger *m, struct state_row *rows,
		      const struct state_row *theirs, size_t n)
{
	struct state_commit c = {.route = m->to, .rows = rows};

	for (size_t i = 0; i < n; i++) {
		if (theirs[i].kind == STATE_ROW_NONE &&
		    is_worth_claiming(m, &rows[i])) {
			rows[c.n_rows++] =
			    m->keeps_rows ? rows[i] : claim_of(&rows[i]);
		}
	}
	m->added += c.n_rows;
	return c.n_rows == 0 ? KV_OK : state_commit(m->st, &c, m->err);
}

static bool describes_source(const struct state_row *row)
{
	return row->kind == STATE_ROW_OWNED && row->source_index != 0;
}

static int compare_page(struct merger *m, struct state_row *rows,
			const struct state_row *theirs, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (!describes_source(&rows[i]) ||
		    !describes_source(&theirs[i])) {
			continue;
		}
		if (rows[i].source_index != theirs[i].source_index) {
			m->older_keys +=
			    theirs[i].source_index < rows[i].source_index;
		} else if (kv_hash_eq(&rows[i].hash, &theirs[i].hash)) {
			m->equal_values++;
		} else {
			m->other_values++;
		}
	}
	return KV_OK;
}

static int visit_page(struct merger *m, page_fn visit, struct state_row *rows,
		      size_t n, struct arena *arena)
{
	struct slice *keys = arena_alloc(arena, n * sizeof *keys);
	struct state_row *theirs = arena_alloc(arena, n * sizeof *theirs);

	for (size_t i = 0; i < n; i++) {
		keys[i] = rows[i].key;
	}
	if (state_ledger_get(m->st, m->to, keys, n, theirs, m->err) != KV_OK) {
		return m->err->status;
	}
	return visit(m, rows, theirs, n);
}

static int visit_all(struct merger *m, page_fn visit)
{
	struct arena page = {0}, places = {0};
	struct slice after = {0};
	struct state_row *rows;
	size_t n = PAGE_ROWS;
	int status = KV_OK;

	while (status == KV_OK && n == PAGE_ROWS) {
		arena_reset(&page);
		status = state_ledger_page(m->from_file, m->from, after,
					   PAGE_ROWS, &page, &rows, &n, m->err);
		if (status == KV_OK && n > 0) {
			after = slice_dup(&places, rows[n - 1].key);
			status = visit_page(m, visit, rows, n, &page);
		}
	}
	arena_free(&page);
	arena_free(&places);
	return status;
}

/* Has the journal's leader seen a later target, and found no unknown key? */
static bool knows_every_key(const struct state_summary *journal,
			    const struct state_summary *own)
{
	return journal->checkpoint.complete && journal->foreign == 0 &&
	       journal->checkpoint.target_index > own->checkpoint.target_index;
}

/* A claim may end in a delete, so the source must be the same, and trusted. */
static int compare_sources(struct merger *m, state_compare_stores compare,
			   const struct state_summary *journal,
			   const struct state_summary *own, bool *is_same)
{
	enum state_stores stores = STATE_STORES_OTHER;
	int status = KV_OK;

	if (own->checkpoint.doubt.cause == STATE_DOUBT_NONE &&
	    compare != NULL) {
		stores = compare(own, journal);
	}
	*is_same = stores == STATE_STORES_SAME;
	if (stores == STATE_STORES_UNSURE) {
		status = visit_all(m, compare_page);
		*is_same = m->equal_values > 0 && m->other_values == 0;
	}
	return status;
}

/* Does the checkpoint's `hold` count? Otherwise it is left from a past one. */
static bool has_hold(const struct state_summary *s)
{
	return s->held > 0 || s->checkpoint.hold.reconciling != 0;
}

/* Deletes that waited in the file go on waiting when the reconcile finds them
 * again. It keeps the hold because it counts as begun. */
static void carry_hold(struct state_summary *journal,
		       const struct state_summary *own)
{
	const struct state_hold *from = &own->checkpoint.hold;
	struct state_hold *to = &journal->checkpoint.hold;

	if (!has_hold(own)) {
		return;
	}
	if (!has_hold(journal)) {
		*to = (struct state_hold){.began_ms = from->began_ms,
					  .saved = from->saved};
	}
	to->reconciling = 1;
	to->keys = KV_MAX(to->keys, from->keys);
	to->replaced |= from->replaced;
	to->cause = KV_MAX(to->cause, from->cause);
	to->needs_count = KV_MAX(to->needs_count, from->needs_count);
	to->needs_percent = KV_MAX(to->needs_percent, from->needs_percent);
}

static uint64_t counted_deletes(const struct state_checkpoint *cp)
{
	uint64_t n = cp->fuse.deletes;

	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		n += cp->fuse.older[i];
	}
	return n;
}

/* Deletes may also wait because of those of the last hour. */
static void carry_hour(struct state_checkpoint *to,
		       const struct state_checkpoint *from)
{
	if (counted_deletes(from) > counted_deletes(to)) {
		to->fuse = from->fuse;
	}
}

/* The reconcile settles the claims. Nobody has asked it to repair drift. */
static int order_reconcile(struct state *st, struct state_summary *journal,
			   const struct state_summary *own, struct kv_err *err)
{
	struct state_checkpoint *cp = &journal->checkpoint;

	cp->is_settings_pass = cp->is_settings_pass || cp->complete;
	cp->replaces_replay = false;
	cp->complete = false;
	/* If the source has gone back since, the route must notice. */
	cp->source_index =
	    KV_MAX(cp->source_index, own->checkpoint.source_index);
	carry_hold(journal, own);
	if (has_hold(own)) {
		carry_hour(cp, &own->checkpoint);
	}
	return checkpoint_save(st, journal->route, cp, err);
}

static int merge_into(struct state *st, const struct state_replay *in,
		      struct state_summary *journal,
		      const struct state_summary *own, bool *has_claims,
		      struct kv_err *err)
{
	struct merger m = {.st = st,
			   .from_file = st,
			   .from = own->route,
			   .to = journal->route,
			   .only_claims = !in->is_unrelated,
			   .err = err};
	bool is_same = false;

	if (m.from == m.to) {
		*has_claims = true; /* no base has replaced them */
	} else if (compare_sources(&m, in->compare_stores, journal, own,
				   &is_same) != KV_OK) {
		return err->status;
	} else if (!is_same) {
		*in->dropped_keys = own->keys;
	} else if (!knows_every_key(journal, own)) {
		if (visit_all(&m, claim_page) != KV_OK) {
			return err->status;
		}
		*has_claims = m.added > 0;
	}
	return *has_claims ? order_reconcile(st, journal, own, err) : KV_OK;
}

int merge_ledger(struct state *st, const struct state_replay *in,
		 const struct state_stamp *was, const struct state_summary *own,
		 bool *has_claims, struct kv_err *err)
{
	struct arena arena = {0};
	struct state_summary *journal;
	int status;

	*has_claims = false;
	if (own == NULL || !(in->is_unrelated || was->unshared_claims)) {
		return KV_OK;
	}
	PRE(in->dropped_keys != NULL);
	status = state_summary_of(st, in->name, &arena, &journal, err);
	if (status == KV_OK) {
		status = merge_into(st, in, journal, own, has_claims, err);
	}
	arena_free(&arena);
	return status;
}

/* ---- the ledger of another file */

/* A route that has never run takes over what is known of the stores, so that it
 * notices if one of them has been replaced since. */
static int add_heir(struct state *st, const struct state_inherit *in,
		    struct kv_err *err)
{
	const struct state_checkpoint *from = &in->from->checkpoint;
	struct state_checkpoint cp = {
	    .source = from->source, .target = from->target, .doubt.known = 1};
	struct state_commit c = {.checkpoint = &cp};
	enum state_match match;
	int status = state_route_find(st, in->route.name, &c.route, err);

	if (status != KV_OK || c.route != 0) {
		return status;
	}
	status = state_route_open(st, &in->route, &c.route, &match, err);
	return status == KV_OK ? state_commit(st, &c, err) : status;
}

/* With `ha`, the next replay of the journal must keep the claims. */
static int note_unshared_claims(struct state *st, const char *name,
				struct kv_err *err)
{
	struct state_stamp stamp;
	int status = state_stamp_load(st, name, &stamp, err);

	if (status != KV_OK || stamp.journal == 0) {
		return status;
	}
	stamp.unshared_claims = true;
	return state_stamp_save(st, name, &stamp, err);
}

static int inherit_into(struct state *st, const struct state_inherit *in,
			struct state_summary *heir, bool *is_trusted,
			struct kv_err *err)
{
	struct merger m = {.st = st,
			   .from_file = in->file,
			   .from = in->from->route,
			   .to = heir->route,
			   .keeps_rows =
			       heir->keys == 0 &&
			       heir->checkpoint.counters.reconciles == 0,
			   .err = err};
	int status =
	    compare_sources(&m, in->compare_stores, heir, in->from, is_trusted);

	if (status == KV_OK && *is_trusted) {
		/* A key that went back shows a restore in between. */
		status = visit_all(&m, compare_page);
		*is_trusted = m.older_keys == 0;
	}
	if (status == KV_OK && *is_trusted &&
	    !knows_every_key(heir, in->from)) {
		status = visit_all(&m, claim_page);
	}
	if (status != KV_OK || m.added == 0) {
		return status;
	}
	status = order_reconcile(st, heir, in->from, err);
	return status == KV_OK ? note_unshared_claims(st, heir->name, err)
			       : status;
}

int state_inherit(struct state *st, const struct state_inherit *in,
		  bool *is_trusted, struct kv_err *err)
{
	struct arena arena = {0};
	struct state_summary *heir = NULL;
	int status, ended;

	state_group_begin(st);
	status = add_heir(st, in, err);
	if (status == KV_OK) {
		status =
		    state_summary_of(st, in->route.name, &arena, &heir, err);
	}
	if (status == KV_OK) {
		status = inherit_into(st, in, heir, is_trusted, err);
	}
	arena_free(&arena);
	st->in_group.failed |= status != KV_OK;
	ended = state_group_end(st, status == KV_OK ? err : NULL);
	return status != KV_OK ? status : ended;
}
