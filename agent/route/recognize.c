/* recognize.c: gathers the evidence for agent/rules/identity/sameness.h. */
#include "agent/route/recognize.h"

#include <sys/stat.h>

#include "agent/route/fingerprint.h"
#include "agent/write/apply/batch.h"

/* So many of the newest rows are sampled, and so many of the first ones. */
#define SAMPLE_ROWS 16

/* ---- on the worker ---- */

static bool is_sampled(const struct recognize_sample *s, struct slice key)
{
	for (size_t i = 0; i < s->n; i++) {
		if (slice_eq(s->rows[i].key, key)) {
			return true;
		}
	}
	return false;
}

static void add_to_sample(struct recognize_sample *s,
			  const struct state_row *rows, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (row_is_ours(&rows[i]) && !is_sampled(s, rows[i].key)) {
			s->rows[s->n++] = rows[i];
		}
	}
}

int recognize_take_sample(struct state *st, int64_t route, struct arena *arena,
			  struct recognize_sample *out, struct kv_err *err)
{
	struct state_row *rows;
	size_t n;
	int status =
	    state_ledger_newest(st, route, SAMPLE_ROWS, arena, &rows, &n, err);

	out->rows = arena_alloc(arena, sizeof *out->rows * SAMPLE_ROWS * 2);
	out->n = 0;
	if (status != KV_OK) {
		return status;
	}
	add_to_sample(out, rows, n);
	status = state_ledger_page(st, route, slice_str(""), SAMPLE_ROWS, arena,
				   &rows, &n, err);
	if (status == KV_OK) {
		add_to_sample(out, rows, n);
	}
	return status;
}

bool recognize_has_left_old_path(const char *saved, const char *now,
				 enum mark_side side)
{
	const char *name = side == MARK_SOURCE ? "source" : "target";
	char *old_path = fingerprint_saved_path(saved, name);
	char *new_path = fingerprint_saved_path(now, name);
	struct stat was, is;
	bool has_left = stat(old_path, &was) != 0;

	if (!has_left && stat(new_path, &is) == 0) {
		has_left = was.st_dev == is.st_dev && was.st_ino == is.st_ino;
	}
	kv_free(old_path);
	kv_free(new_path);
	return has_left;
}

/* ---- at the store ---- */

/* Empty: no source key maps to the row's. */
static struct slice key_at(struct recognize *x, const struct state_row *row)
{
	struct slice key = row->key;

	if (x->side == MARK_SOURCE &&
	    mapping_to_source(x->mapping, row->key, x->arena, &key, NULL) !=
		KV_OK) {
		return slice_str("");
	}
	return key;
}

/* Reads the first `n` keys of the sample, as of the index `at` unless it is 0.
 */
static void read_sample(struct recognize *x, size_t n, uint64_t at,
			void (*cb)(struct named *read))
{
	named_free(&x->read);
	x->read = (struct named){.store = x->store,
				 .needs_origin = true,
				 .at = at,
				 .cb = cb,
				 .data = x};
	for (size_t i = 0; i < n; i++) {
		named_add(&x->read, key_at(x, &x->sample.rows[i]));
	}
	named_start(&x->read);
}

static void note_keys(struct recognize *x, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct state_row *row = &x->sample.rows[i];
		const struct store_pair *pair =
		    named_find(&x->read, key_at(x, row));

		if (x->side == MARK_SOURCE) {
			sameness_note_source(&x->evidence, row, pair);
		} else {
			sameness_note_target(&x->evidence, row, pair);
		}
	}
}

static void note_origin(struct recognize *x, const struct store_origin *origin)
{
	const struct state_checkpoint *cp = x->cp;
	const struct store *st = x->store;
	bool is_source = x->side == MARK_SOURCE;
	const char *saved =
	    is_source ? cp->source_identity : cp->target_identity;
	/* A file and a znode get a new identity when they are created. */
	bool has_own_identity =
	    store_uri(st)->path != NULL || store_capabilities(st)->hierarchical;

	x->evidence = (struct sameness_evidence){
	    .identity = identity_judge(saved, origin->identity),
	    .identity_is_unique = has_own_identity && saved[0] != '\0',
	    .went_back = origin->index <
			 (is_source ? cp->source_index : cp->target_index),
	    .is_folder = fingerprint_is_known_by_path(store_uri(st)),
	    .has_left_old_path = x->has_left_old_path};
	memcpy(x->identity, origin->identity, STORE_IDENTITY_MAX);
}

static void end(struct recognize *x)
{
	named_free(&x->read);
	x->done(x);
}

/* False: the read has failed or was canceled, and `done` has been called. */
static bool goes_on(struct recognize *x)
{
	x->err = x->read.err;
	if (x->err.status == KV_OK && x->is_canceled) {
		(void)kv_fail(&x->err, KV_CANCELED, "canceled");
	}
	if (x->err.status != KV_OK) {
		end(x);
		return false;
	}
	return true;
}

static void past_cb(struct named *read)
{
	struct recognize *x = read->data;

	if (read->err.status == KV_HISTORY_LOST) {
		end(x);
	} else if (goes_on(x)) {
		note_keys(x, 1);
		end(x);
	}
}

static void present_cb(struct named *read)
{
	struct recognize *x = read->data;
	const struct state_row *newest = x->sample.rows;

	if (!goes_on(x)) {
		return;
	}
	note_origin(x, &read->page->origin);
	note_keys(x, x->sample.n);
	if (!sameness_lacks_only_a_match(&x->evidence) &&
	    !sameness_may_be_backup(&x->evidence)) {
		end(x);
		return;
	}
	read_sample(x, 1,
		    x->side == MARK_SOURCE ? newest->source_index
					   : newest->version_a,
		    past_cb);
}

void recognize_start(struct recognize *x)
{
	read_sample(x, x->sample.n, 0, present_cb);
}

void recognize_cancel(struct recognize *x)
{
	x->is_canceled = true;
	named_cancel(&x->read);
}
