/* undone_check.c: checks that the source still has the last changes that its
 * watch has reported. undone_check.h says what counts as evidence. */
#include "agent/route/identity/undone_check.h"

static bool is_delete(const struct sample_key *k)
{
	return k->row.kind == STATE_ROW_GONE;
}

static bool exists(const struct sample_key *k)
{
	return k->pair != NULL && !k->pair->gone;
}

static bool contradicts_put(const struct sample_key *k)
{
	struct kv_hash value;

	if (k->finding == ROW_MISSING || k->finding == ROW_NEWER) {
		return k->view == SAMPLE_PAST;
	}
	if (k->finding != ROW_SAME) {
		return k->finding == ROW_OLDER;
	}
	/* A restored store gives out the same indexes again. */
	value = kv_hash(k->pair->value);
	return !kv_hash_eq(&value, &k->row.hash);
}

static bool contradicts_delete(const struct undone_check *c,
			       const struct sample_key *k)
{
	if (k->view == SAMPLE_PAST) {
		return c->read == UNDONE_AT_CHANGE ? exists(k) : !exists(k);
	}
	/* A znode that has become a mere directory is reported as deleted. */
	return exists(k) && !k->pair->unreadable && !k->pair->directory &&
	       k->pair->index < k->row.source_index;
}

static void finish(struct undone_check *c)
{
	c->err = c->sample.err;
	sample_free(&c->sample);
	arena_free(&c->arena);
	c->done(c);
}

static void read_past(struct undone_check *c, enum undone_read read)
{
	bool is_before = read == UNDONE_BEFORE_CHANGE;

	c->read = read;
	for (size_t i = 0; i < c->sample.n; i++) {
		struct sample_key *k = &c->sample.keys[i];

		k->at = k->row.source_index - (is_before ? 1 : 0);
		k->is_skipped = is_before && !is_delete(k);
	}
	sample_read(&c->sample);
}

static void read_cb(struct sample *s)
{
	struct undone_check *c = s->data;
	bool may_have_past = store_capabilities(s->store)->told_deletes;

	if (s->err.status != KV_OK || c->is_canceled) {
		finish(c);
		return;
	}
	for (size_t i = 0; i < s->n; i++) {
		const struct sample_key *k = &s->keys[i];

		c->is_undone |= is_delete(k) ? contradicts_delete(c, k)
					     : contradicts_put(k);
	}
	if (c->is_undone || !may_have_past || c->read == UNDONE_BEFORE_CHANGE) {
		finish(c);
	} else if (c->read == UNDONE_AT_PRESENT) {
		read_past(c, UNDONE_AT_CHANGE);
	} else {
		read_past(c, UNDONE_BEFORE_CHANGE);
	}
}

/* The sample gets a copy of the key, because the watch may go on meanwhile. */
static void add_change(struct undone_check *c,
		       const struct received_change *change)
{
	struct state_row row = {.key = slice_dup(&c->arena, change->key),
				.kind = change->is_delete ? STATE_ROW_GONE
							  : STATE_ROW_OWNED,
				.source_index = change->index,
				.hash = change->value};

	sample_add(&c->sample, &row, 1);
}

void undone_check_start(struct undone_check *c, struct store *source,
			uint64_t saved_to, uint64_t source_index)
{
	c->is_undone = false;
	c->is_canceled = false;
	c->read = UNDONE_AT_PRESENT;
	c->sample = (struct sample){.store = source,
				    .side = ROW_AT_SOURCE,
				    .mapping = MAPPING_NONE,
				    .cb = read_cb,
				    .data = c};
	/* A later change may have come in since that index was read. */
	for (size_t i = 0; i < c->received->n; i++) {
		const struct received_change *change = &c->received->changes[i];

		if (change->index > saved_to && change->index <= source_index) {
			add_change(c, change);
		}
	}
	for (size_t i = 0; i < c->sample.n; i++) {
		c->sample.keys[i].with_value = !is_delete(&c->sample.keys[i]);
	}
	if (c->sample.n == 0) {
		finish(c);
	} else {
		sample_read(&c->sample);
	}
}

void undone_check_cancel(struct undone_check *c)
{
	c->is_canceled = true;
	sample_cancel(&c->sample);
}
