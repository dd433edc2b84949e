/* sample.c: reads the keys of some ledger rows at one store, and compares each
 * with its row. */
#include "agent/read/sample.h"

#include "agent/context/counts.h"

static bool has_key(const struct sample *s, struct slice key)
{
	for (size_t i = 0; i < s->n; i++) {
		if (slice_eq(s->keys[i].row.key, key)) {
			return true;
		}
	}
	return false;
}

static bool find_name(struct sample *s, struct sample_key *k)
{
	k->name = k->row.key;
	return s->side != ROW_AT_SOURCE ||
	       mapping_to_source(s->mapping, k->row.key, &s->arena, &k->name,
				 NULL) == KV_OK;
}

void sample_add(struct sample *s, const struct state_row *rows, size_t n)
{
	PRE(s->pending == 0);
	for (size_t i = 0; i < n; i++) {
		struct sample_key k = {.row = rows[i]};

		if (!has_key(s, k.row.key) && find_name(s, &k)) {
			mem_grow((void **)&s->keys, &s->cap, s->n + 1,
				 sizeof k);
			s->keys[s->n++] = k;
		}
	}
}

/* ---- the answers ---- */

static bool is_read_by(const struct sample_key *k, const struct named *read)
{
	return !k->is_skipped && k->at == read->at &&
	       k->with_value != read->names_only;
}

static void take_key(const struct sample *s, struct sample_key *k,
		     const struct named *read)
{
	if (read->page == NULL) {
		k->view = SAMPLE_COMPACTED;
		return;
	}
	if (k->at != 0 && read->page->at == k->at) {
		k->view = SAMPLE_PAST;
	}
	k->pair = named_find(read, k->name);
	k->created = named_created(read, k->name);
	k->finding = named_compare(read, k->name, s->side, &k->row);
	k->has_reused_version = k->finding == ROW_SAME && k->with_value &&
				!row_has_content(&k->row, k->pair);
}

static void take_answer(struct sample *s, const struct named *read)
{
	bool is_compacted =
	    read->at != 0 && read->err.status == KV_HISTORY_LOST;

	if (read->page == NULL && !is_compacted) {
		s->err = read->err;
		blame_store(&s->err, s->side == ROW_AT_SOURCE ? COUNT_SOURCE
							      : COUNT_TARGET);
		return;
	}
	if (read->at == 0) {
		s->origin = read->page->origin;
		s->unbroken = read->page->unbroken;
	}
	for (size_t i = 0; i < s->n; i++) {
		if (is_read_by(&s->keys[i], read)) {
			take_key(s, &s->keys[i], read);
		}
	}
}

static void end_one(struct sample *s)
{
	if (--s->pending == 0) {
		s->cb(s);
	}
}

static void read_cb(struct named *read)
{
	take_answer(read->data, read);
	end_one(read->data);
}

/* ---- the reads ---- */

/* The read that the key belongs to. It is added if there is none. */
static struct named *read_of(struct sample *s, const struct sample_key *k)
{
	bool is_source = s->side == ROW_AT_SOURCE;

	for (size_t i = 0; i < s->n_reads; i++) {
		if (is_read_by(k, &s->reads[i])) {
			return &s->reads[i];
		}
	}
	s->reads[s->n_reads] =
	    (struct named){.store = s->store,
			   .epoch = s->epoch,
			   .side = is_source ? "source" : "target",
			   .needs_origin = true,
			   .names_only = !k->with_value,
			   .with_gone = is_source,
			   .at = k->at,
			   .since = s->since,
			   .cb = read_cb,
			   .data = s};
	return &s->reads[s->n_reads++];
}

static void free_reads(struct sample *s)
{
	PRE(s->pending == 0);
	while (s->n_reads > 0) {
		named_free(&s->reads[--s->n_reads]);
	}
	kv_free(s->reads);
}

void sample_read(struct sample *s)
{
	free_reads(s);
	kv_err_clear(&s->err);
	s->reads = kv_calloc(s->n + 1, sizeof *s->reads);
	for (size_t i = 0; i < s->n; i++) {
		struct sample_key *k = &s->keys[i];

		k->view = SAMPLE_PRESENT;
		k->previous = k->finding;
		k->finding = ROW_UNKNOWN;
		k->previous_created = k->created;
		k->created = 0;
		k->pair = NULL;
		k->has_reused_version = false;
		if (!k->is_skipped) {
			named_add(read_of(s, k), k->name);
		}
	}
	if (s->n == 0) {
		(void)read_of(s, &(struct sample_key){0});
	}
	/* One more, so that `cb` cannot be called within the loop. */
	s->pending = s->n_reads + 1;
	for (size_t i = 0; i < s->n_reads; i++) {
		named_start(&s->reads[i]);
	}
	end_one(s);
}

void sample_drop_pairs(struct sample *s)
{
	free_reads(s);
	s->reads = NULL;
	for (size_t i = 0; i < s->n; i++) {
		s->keys[i].pair = NULL;
	}
}

void sample_cancel(struct sample *s)
{
	for (size_t i = 0; i < s->n_reads; i++) {
		named_cancel(&s->reads[i]);
	}
}

size_t sample_count(const struct sample *s, enum row_finding finding)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++) {
		n += s->keys[i].finding == finding ? 1 : 0;
	}
	return n;
}

void sample_free(struct sample *s)
{
	free_reads(s);
	kv_free(s->keys);
	arena_free(&s->arena);
	*s = (struct sample){0};
}
