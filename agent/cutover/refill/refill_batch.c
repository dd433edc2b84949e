/* refill_batch.c: takes some keys that differ to the source.
 *
 *   look up the lists --> DECIDE --> SAVE --> WRITE --> DONE
 *                           ^                   | a guard has failed
 *                           `------ READ <------'
 *
 * A batch always does the earliest step that one of its keys needs. */
#include "agent/cutover/refill/refill_batch.h"

#define TRIES_MAX 3
/* Rows that are read to find a key below a znode. Some may be tombstones. */
#define ROWS_BELOW 16

/* ---- filling it ---- */

struct refill_batch *refill_batch_new(struct refill *f)
{
	struct refill_batch *b = kv_calloc(1, sizeof *b);

	b->refill = f;
	b->most_ops = SAVING_KEYS;
	list_init(&b->link);
	list_push_back(&f->writer.batches, &b->link);
	f->writer.n_batches++;
	return b;
}

/* The copy has no key. NULL is allowed. */
static const struct store_pair *copy_pair(struct refill_batch *b,
					  const struct store_pair *pair)
{
	struct store_pair *copy;

	if (pair == NULL) {
		return NULL;
	}
	copy = arena_alloc(&b->arena, sizeof *copy);
	*copy = *pair;
	copy->key = slice_of(NULL, 0);
	copy->value = slice_dup(&b->arena, pair->value);
	copy->attrs = slice_dup(&b->arena, pair->attrs);
	b->bytes += content_size(content_of_pair(pair));
	return copy;
}

bool refill_batch_add(struct refill_batch *b, const struct merge_item *item)
{
	const struct refill *f = b->refill;
	struct refill_entry *e = &b->entries[b->n++];
	/* A key that the merge had to sort has lost its version. */
	bool is_sorted = f->mapping != MAPPING_NONE && item->source != NULL;
	bool lacks_acl = item->source != NULL && item->source->lacks_acl;

	e->key = slice_dup(&b->arena, item->key);
	e->source_key = slice_dup(&b->arena, item->source_key);
	e->step = is_sorted || lacks_acl ? KEY_READ : KEY_DECIDE;
	e->facts =
	    (struct refill_key){.source = copy_pair(b, item->source),
				.target = copy_pair(b, item->target),
				.is_skipped = item->skipped,
				.may_exist = item->may_exist,
				.shows_open_write = refill_shows_open_write(
				    f, item->key, item->target),
				.was_deleted = refill_was_deleted(f, item->key),
				.is_emptied = f->scan.only_emptied};
	if (item->row != NULL) {
		e->facts.row = *item->row;
		e->facts.row.key = e->key;
	}
	b->bytes += e->key.n + e->source_key.n;
	return b->n < SAVING_KEYS && b->bytes < SAVING_BYTES;
}

/* ---- the lists of the state; this runs on the worker ---- */

static int look_below(struct refill_batch *b, struct slice key, bool *has_rows)
{
	const struct refill *f = b->refill;
	struct arena arena = {0};
	uint8_t *dir = arena_alloc(&arena, key.n + 1);
	struct state_row *rows = NULL;
	size_t n = 0;
	int status;

	memcpy(dir, key.p, key.n);
	dir[key.n] = '/';
	status = state_ledger_page(agent_state(f->agent), f->ledger,
				   slice_of(dir, key.n + 1), ROWS_BELOW, &arena,
				   &rows, &n, &b->err);
	*has_rows = false;
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (rows[i].kind != STATE_ROW_GONE &&
		    slice_below(rows[i].key, key)) {
			*has_rows = true;
		}
	}
	arena_free(&arena);
	return status;
}

static int look_around_znode(struct refill_batch *b, struct refill_entry *e)
{
	struct slice parent = refill_parent_of(e->key);
	int status = look_below(b, e->key, &e->facts.is_parent);
	bool has_siblings;

	if (status == KV_OK && parent.n > 0) {
		status = look_below(b, parent, &has_siblings);
		e->may_be_last_child = !has_siblings;
	}
	return status;
}

static int look_up(struct refill_batch *b, struct refill_entry *e)
{
	const struct refill *f = b->refill;
	struct state *st = agent_state(f->agent);
	int status = KV_OK;

	if (f->known.counts.quarantine > 0) {
		status =
		    state_quarantine_has(st, f->ledger, e->source_key,
					 &e->facts.is_quarantined, &b->err);
	}
	if (status == KV_OK && f->known.counts.held > 0 && !f->holds_revived) {
		status = state_held_has(st, f->ledger, e->key,
					&e->facts.is_held, &b->err);
	}
	if (status == KV_OK && f->policy.only_newer) {
		struct state_difference d;
		bool is_listed;

		status = state_difference_get(st, f->ledger, e->key, &d,
					      &is_listed, &b->err);
		e->facts.is_newer = is_listed && d.kind == STATE_NEWER;
	}
	if (status == KV_OK && f->has_znodes && e->facts.target == NULL) {
		status = look_around_znode(b, e);
	}
	return status;
}

static void look_up_work(void *ctx)
{
	struct refill_batch *b = ctx;

	for (size_t i = 0; i < b->n && b->err.status == KV_OK; i++) {
		b->err.status = look_up(b, &b->entries[i]);
	}
}

static void look_up_done(void *ctx)
{
	struct refill_batch *b = ctx;

	b->has_lists = true;
	if (b->err.status != KV_OK) {
		refill_fail(b->refill, &b->err);
	}
}

void refill_batch_start(struct refill_batch *b)
{
	struct refill *f = b->refill;

	scope_submit(&f->scope, &b->job, f->agent->worker, look_up_work,
		     look_up_done, b);
}

/* ---- DECIDE ---- */

static bool loses_no_value(const struct refill_key *k)
{
	if (k->source == NULL || (k->is_emptied && k->source->directory)) {
		return true;
	}
	return k->target != NULL && content_eq(content_of_pair(k->source),
					       content_of_pair(k->target));
}

static void decide(struct refill_batch *b, struct refill_entry *e)
{
	struct refill *f = b->refill;
	bool is_after_deletes =
	    f->st.step == REFILL_STEP_WRITE && !f->st.order.dry_run;

	e->facts.lacks_acl = refill_restores_acl(f, &e->facts);
	e->verdict = refill_decide(&f->policy, &e->facts);
	if (e->verdict == REFILL_WRITE) {
		e->attrs = refill_attrs(&e->facts, &b->arena);
	}
	/* A client has written such a key since. */
	if (refill_deletes(e) && is_after_deletes) {
		e->verdict = REFILL_KEEP;
	}
	if (e->verdict != REFILL_WRITE && !refill_deletes(e)) {
		refill_count(f, e);
	} else if (f->st.order.dry_run || loses_no_value(&e->facts)) {
		e->step = KEY_WRITE;
	} else {
		e->step = KEY_SAVE;
	}
}

/* ---- READ ---- */

/* Our own writes below a znode also change whether it exists. */
static bool is_clients_change(const struct store_pair *before,
			      const struct store_pair *now)
{
	if (now == NULL) {
		return before != NULL && !before->directory;
	}
	if (now->directory) {
		return false;
	}
	return before == NULL ||
	       !store_version_eq(before->version, now->version);
}

/* What a client has written meanwhile stays, as if it had come just after the
 * refill. */
static void take_read(struct refill_batch *b, struct refill_entry *e)
{
	struct refill *f = b->refill;
	const struct store_pair *now = named_find(&b->read, e->source_key);
	bool has_changed =
	    e->tries > 0 && is_clients_change(e->facts.source, now);

	e->facts.source = copy_pair(b, now);
	e->step = KEY_DECIDE;
	if (has_changed &&
	    refill_decide(&f->policy, &e->facts) != REFILL_EQUAL) {
		cutover_add_key(&f->st.changed, e->source_key, NULL);
		e->step = KEY_DONE;
	} else if (e->tries >= TRIES_MAX) {
		refill_refuse(f, e,
			      "the source keeps reporting it as modified");
	}
}

static void read_cb(struct named *read)
{
	struct refill_batch *b = read->data;

	(void)scope_end(&b->busy);
	if (read->page == NULL) {
		refill_fail_at_source(b->refill, read->err);
	}
	for (size_t i = 0; read->page != NULL && i < b->n; i++) {
		if (b->entries[i].step == KEY_READ) {
			take_read(b, &b->entries[i]);
		}
	}
	named_free(read);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void begin_read(struct refill_batch *b)
{
	struct refill *f = b->refill;

	b->read = (struct named){.store = f->source,
				 .epoch = &f->origin.epoch,
				 .side = "source",
				 .with_acls = true,
				 .cb = read_cb,
				 .data = b};
	for (size_t i = 0; i < b->n; i++) {
		if (b->entries[i].step == KEY_READ) {
			named_add(&b->read, b->entries[i].source_key);
		}
	}
	scope_begin(&f->scope, &b->busy, cancel_read, &b->read);
	named_start(&b->read);
}

/* ---- the step ---- */

static void free_batch(struct refill_batch *b)
{
	list_remove(&b->link);
	b->refill->writer.n_batches--;
	arena_free(&b->arena);
	kv_free(b);
}

static void step_batch(struct refill_batch *b)
{
	struct refill *f = b->refill;
	enum key_step next = KEY_DONE;

	for (size_t i = 0; i < b->n; i++) {
		if (b->entries[i].step == KEY_DECIDE) {
			decide(b, &b->entries[i]);
		}
		next = KV_MIN(next, b->entries[i].step);
	}
	if (next == KEY_READ) {
		begin_read(b);
	} else if (next == KEY_SAVE && !f->writer.is_saving) {
		refill_begin_save(b);
	} else if (next == KEY_WRITE && f->st.order.dry_run) {
		refill_pretend_write(b);
	} else if (next == KEY_WRITE) {
		refill_begin_write(b);
	} else if (next == KEY_DONE) {
		free_batch(b);
	}
}

void refill_step_batches(struct refill *f)
{
	struct list *all = &f->writer.batches, *next;

	/* `ctl limit` applies at once. */
	budget_set(&f->writer.keys, f->live->conf.max_writes);
	budget_set(&f->writer.bytes, f->live->conf.max_bytes);
	for (struct list *l = all->next; l != all && !f->scope.canceled;
	     l = next) {
		struct refill_batch *b =
		    kv_container_of(l, struct refill_batch, link);

		next = l->next;
		if (b->has_lists && !scope_is_pending(&b->busy)) {
			step_batch(b);
		}
	}
}

void refill_free_batches(struct refill *f)
{
	struct list *first;

	while ((first = list_pop_front(&f->writer.batches)) != NULL) {
		free_batch(kv_container_of(first, struct refill_batch, link));
	}
}
