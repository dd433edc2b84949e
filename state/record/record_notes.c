/* record_notes.c: what a replay makes of the notes that no segment covers.
 *
 *   a conclusive note, at a take-over --> the rows that its leader has saved
 *   any other note                    --> open intents
 */
#include "state/record/record_notes.h"

#include <stdlib.h>

#include "state/upgrade/upgrade.h"

struct intents {
	struct state_intent *items; /* from kv_malloc */
	size_t n, cap;
};

struct note_player {
	struct state *st;
	int64_t route;
	const struct state_replay *in;
	struct state_checkpoint cp;
	struct intents open, settled; /* of the notes */
	struct coder *log;
	struct arena arena;
	struct kv_err *err;
};

int record_fail_unknown(const struct state_replay *in, struct kv_err *err)
{
	return kv_fail(err, KV_BROKEN,
		       "the journal of route %s has a record that is not "
		       "understood",
		       in->name);
}

/* ---- lists of intents */

static void add(struct intents *l, const struct state_intent *intent)
{
	mem_grow((void **)&l->items, &l->cap, l->n + 1, sizeof *l->items);
	l->items[l->n++] = *intent;
}

static int compare_writes(const void *x, const void *y)
{
	const struct state_intent *a = x;
	const struct state_intent *b = y;

	if (a->source_index != b->source_index) {
		return a->source_index < b->source_index ? -1 : 1;
	}
	if (!slice_eq(a->key, b->key)) {
		return slice_cmp(a->key, b->key);
	}
	if (a->versioned != b->versioned) {
		return a->versioned ? 1 : -1;
	}
	return memcmp(a->hash.b, b->hash.b, sizeof a->hash.b);
}

static void sort(struct intents *l)
{
	if (l->n > 0) {
		qsort(l->items, l->n, sizeof *l->items, compare_writes);
	}
}

static bool has(const struct intents *sorted, const struct state_intent *intent)
{
	return sorted->n > 0 && bsearch(intent, sorted->items, sorted->n,
					sizeof *intent, compare_writes) != NULL;
}

/* ---- settling */

/* The note was created in the same transaction, so a new key has its version.
 * So has a changed key, unless the store counts the changes of each key. */
static void infer_version(struct state_row *row, const struct state_row *before,
			  const struct state_intent *put,
			  const struct state_found *note)
{
	bool counts_changes = note->version_b != 0;

	if (put->versioned && counts_changes) {
		row->version_a = before->version_a + 1;
		row->version_b = before->version_b;
	} else if (put->versioned && kv_hash_eq(&put->hash, &before->hash)) {
		/* Consul keeps the version of an equal value. Elsewhere, one
		 * that is too old only costs a read; one that is too new would
		 * look like a restore. */
		row->version_a = before->version_a;
	} else {
		row->version_a = note->version_a;
		row->version_b = note->version_b;
	}
}

static struct state_row row_after(const struct state_row *before,
				  const struct state_intent *intent,
				  const struct state_found *note)
{
	struct state_row row = {.key = intent->key,
				.kind = STATE_ROW_GONE,
				.source_index = intent->source_index};

	if (!intent->is_delete) {
		row.kind = STATE_ROW_OWNED;
		row.hash = intent->hash;
		row.leased = intent->leased;
		if (intent->versioned) {
			/* If they change, the row follows in a record. */
			row.acl = before->acl;
			row.lease =
			    row.leased ? before->lease : (struct key_lease){};
		}
		infer_version(&row, before, intent, note);
	}
	return row;
}

static int settle(struct note_player *p, const struct state_intent *intents,
		  size_t n, const struct state_found *note)
{
	struct slice *keys = arena_alloc(&p->arena, n * sizeof *keys);
	struct state_row *rows = arena_alloc(&p->arena, n * sizeof *rows);
	struct state_deleted *deleted =
	    arena_alloc(&p->arena, n * sizeof *deleted);
	struct state_commit c = {
	    .route = p->route, .rows = rows, .n_rows = n, .deleted = deleted};

	for (size_t i = 0; i < n; i++) {
		keys[i] = intents[i].key;
	}
	if (state_ledger_get(p->st, p->route, keys, n, rows, p->err) != KV_OK) {
		return p->err->status;
	}
	for (size_t i = 0; i < n; i++) {
		if (intents[i].is_delete) {
			deleted[c.n_deleted++] = (struct state_deleted){
			    .key = keys[i],
			    .wall_ms = p->in->wall_ms,
			    .source_index = intents[i].source_index,
			    .why = STATE_DELETE_REPORTED,
			    .kind = STATE_DELETION_REPORTED,
			    .copy = state_removed_of(&rows[i])};
		}
		rows[i] = row_after(&rows[i], &intents[i], note);
		add(&p->settled, &intents[i]);
	}
	c.unquarantine = c.unforeign = c.unhold = keys;
	c.n_unquarantine = c.n_unforeign = c.n_unhold = n;
	p->cp.counters.puts += n - c.n_deleted;
	p->cp.counters.deletes += c.n_deleted;
	p->cp.exact = p->cp.exact && c.n_deleted == 0;
	code_entry(p->log, &(struct record_entry){RECORD_COMMIT, .commit = c});
	return state_commit(p->st, &c, p->err);
}

/* ---- playing */

static int play_note(struct note_player *p, const struct state_found *note)
{
	struct coder c = {.arena = &p->arena,
			  .in = {.p = note->bytes.p, .n = note->bytes.n}};
	struct record_note x = {0};
	bool has_delete = false;

	if (note->format == STATE_RECORD_FORMAT) {
		code_note(&c, &x);
	} else {
		upgrade_note(&c, &x);
	}
	if (c.in.bad || c.in.n > 0) {
		return record_fail_unknown(p->in, p->err);
	}
	for (size_t i = 0; i < x.n; i++) {
		x.intents[i].is_done = x.is_conclusive;
		/* A source that is behind this index has been restored. */
		p->cp.source_index =
		    KV_MAX(p->cp.source_index, x.intents[i].source_index);
		has_delete = has_delete || x.intents[i].is_delete;
	}
	if (has_delete) { /* the leader has probably logged its value */
		p->cp.replaced.logged.serial++;
		p->cp.replaced.logged.time_ms = p->in->wall_ms;
	}
	if (p->in->settles && x.n > 0 && x.is_conclusive) {
		return settle(p, x.intents, x.n, note);
	}
	for (size_t i = 0; i < x.n; i++) {
		add(&p->open, &x.intents[i]);
	}
	return KV_OK;
}

/* The notes replace the file's intents of the same writes. Those are from the
 * last segment, or from an earlier read of the same notes. */
static int save_intents(struct note_player *p)
{
	struct intents noted = {0}, all = {0};
	struct state_intent *own;
	int64_t *ids, id;
	size_t n;
	int status = state_intents_load(p->st, p->route, &p->arena, &own, &ids,
					&n, p->err);

	for (size_t i = 0; i < p->open.n; i++) {
		add(&noted, &p->open.items[i]);
	}
	sort(&noted);
	sort(&p->settled);
	for (size_t i = 0; i < n; i++) {
		if (!has(&noted, &own[i]) && !has(&p->settled, &own[i])) {
			own[i].is_done = false; /* its note is gone */
			add(&all, &own[i]);
		}
	}
	for (size_t i = 0; i < p->open.n; i++) {
		add(&all, &p->open.items[i]);
	}
	if (status == KV_OK) {
		status = intents_close(p->st, p->route, ids, n, p->err);
	}
	if (status == KV_OK && all.n > 0) {
		status = intents_add(p->st, p->route, all.items, all.n, 0, &id,
				     p->err);
	}
	kv_free(noted.items);
	kv_free(all.items);
	return status;
}

int notes_play(struct state *st, int64_t route, const struct state_replay *in,
	       struct coder *settled, struct kv_err *err)
{
	struct note_player p = {
	    .st = st, .route = route, .in = in, .log = settled, .err = err};
	int status = state_checkpoint_load(st, route, &p.cp, err);

	for (size_t i = 0; status == KV_OK && i < in->n_notes; i++) {
		status = play_note(&p, &in->notes[i]);
	}
	if (status == KV_OK) {
		status = save_intents(&p);
	}
	if (status == KV_OK) {
		status = checkpoint_save(st, route, &p.cp, err);
	}
	kv_free(p.open.items);
	kv_free(p.settled.items);
	arena_free(&p.arena);
	return status;
}
