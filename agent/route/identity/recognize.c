/* recognize.c: gathers the evidence for agent/rules/identity/sameness.h. */
#include "agent/route/identity/recognize.h"

#include <sys/stat.h>

#include "agent/route/identity/fingerprint.h"
#include "agent/write/apply/batch.h"

/* So many of the newest rows are sampled, so many of the first ones, and up to
 * so many old ones: the others may all be heartbeats. */
#define SAMPLE_ROWS 16

/* ---- on the worker ---- */

static void add_to_sample(struct recognize_sample *s,
			  const struct state_row *rows, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (state_row_is_ours(&rows[i])) {
			s->rows[s->n++] = rows[i];
		}
	}
}

static int add_old_rows(struct state *st, int64_t route, struct arena *arena,
			struct recognize_sample *s, struct kv_err *err)
{
	struct state_row *rows;
	size_t n;
	int status = state_ledger_ages(st, route, s->rows[0].source_index,
				       arena, &rows, &n, err);
	size_t taken = KV_MIN(n, (size_t)SAMPLE_ROWS);

	if (status == KV_OK && taken > 0) {
		add_to_sample(s, rows + n - taken, taken);
	}
	return status;
}

int recognize_take_sample(struct state *st, int64_t route, struct arena *arena,
			  struct recognize_sample *out, struct kv_err *err)
{
	struct state_row *rows;
	size_t n;
	int status =
	    state_ledger_newest(st, route, SAMPLE_ROWS, arena, &rows, &n, err);

	out->rows = arena_alloc(arena, sizeof *out->rows * SAMPLE_ROWS * 3);
	out->n = 0;
	if (status != KV_OK) {
		return status;
	}
	add_to_sample(out, rows, n);
	status = state_ledger_page(st, route, slice_str(""), SAMPLE_ROWS, arena,
				   &rows, &n, err);
	if (status != KV_OK) {
		return status;
	}
	add_to_sample(out, rows, n);
	return out->n == 0 ? KV_OK : add_old_rows(st, route, arena, out, err);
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

static void note_keys(struct recognize *x)
{
	for (size_t i = 0; i < x->read.n; i++) {
		const struct sample_key *k = &x->read.keys[i];

		if (!k->is_skipped) {
			sameness_note(&x->evidence, k->finding, &k->row,
				      k->pair);
		}
		/* In the ledger's history, it was written at just that index.
		 */
		if (k->finding == ROW_MISSING && k->view == SAMPLE_PAST) {
			x->evidence.contradictions++;
		}
	}
}

static void note_origin(struct recognize *x, const struct store_origin *origin)
{
	const struct state_checkpoint *cp = x->cp;
	const struct store *st = x->store;
	bool is_source = x->side == MARK_SOURCE;
	const struct state_store *saved = is_source ? &cp->source : &cp->target;
	bool was_replaced = saved->history == HISTORY_REPLACED;
	/* A file and a znode get a new identity when they are created. */
	bool has_own_identity = store_uri(st)->path != NULL ||
				store_capabilities(st)->identifies_prefix;

	/* A doubted store has no identity, so its keys must decide. */
	x->evidence = (struct sameness_evidence){
	    .identity = was_replaced ? HISTORY_REPLACED
				     : identity_judge_across_uris(
					   saved->identity, origin->identity),
	    .identity_is_unique = has_own_identity &&
				  (was_replaced || saved->identity[0] != '\0'),
	    .went_back = origin->index <
			 (is_source ? cp->source_index : cp->target_index),
	    .is_folder = fingerprint_is_known_by_path(st),
	    .has_left_old_path = x->has_left_old_path};
	memcpy(x->identity, origin->identity, STORE_IDENTITY_MAX);
}

static void end(struct recognize *x)
{
	sample_free(&x->read);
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

static void past_cb(struct sample *read)
{
	struct recognize *x = read->data;

	if (goes_on(x)) {
		note_keys(x);
		end(x);
	}
}

/* Reads the newest key as it was when its row was saved. */
static void read_past(struct recognize *x)
{
	struct sample_key *newest = &x->read.keys[0];

	if (x->side == MARK_SOURCE) {
		newest->at = newest->row.source_index;
	} else if (newest->row.kind == STATE_ROW_REVIVED) {
		newest->at = newest->row.revived_index;
	} else {
		newest->at = newest->row.version_a;
	}
	for (size_t i = 1; i < x->read.n; i++) {
		x->read.keys[i].is_skipped = true;
	}
	x->read.cb = past_cb;
	sample_read(&x->read);
}

static void present_cb(struct sample *read)
{
	struct recognize *x = read->data;

	if (!goes_on(x)) {
		return;
	}
	note_origin(x, &read->origin);
	x->lacks_newest_key =
	    read->n > 0 && read->keys[0].finding == ROW_MISSING;
	note_keys(x);
	if (sameness_lacks_only_a_match(&x->evidence)) {
		read_past(x);
	} else {
		end(x);
	}
}

void recognize_start(struct recognize *x)
{
	bool is_source = x->side == MARK_SOURCE;

	x->read = (struct sample){
	    .store = x->store,
	    .side = is_source
			? ROW_AT_SOURCE
			: row_side_of_target(store_capabilities(x->store)),
	    .mapping = x->mapping,
	    .cb = present_cb,
	    .data = x};
	for (size_t i = 0; i < x->sample.n; i++) {
		/* The other rows do not describe the source's value. */
		if (!is_source || x->sample.rows[i].kind == STATE_ROW_OWNED) {
			sample_add(&x->read, &x->sample.rows[i], 1);
		}
	}
	for (size_t i = 0; i < x->read.n; i++) {
		x->read.keys[i].with_value = true;
	}
	sample_read(&x->read);
}

void recognize_cancel(struct recognize *x)
{
	x->is_canceled = true;
	sample_cancel(&x->read);
}
