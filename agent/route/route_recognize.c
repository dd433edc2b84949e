/* route_recognize.c: the stage RECOGNIZE finds out whether a store at a new
 * address is the one that the ledger was made with (agent/rules/sameness.h).
 *
 *   LOAD       finds a ledger whose stores differ only in their addresses. It
 *              changes nothing in the state, and takes a sample of the rows
 *   RECOGNIZE  reads these keys at each new address; if the newest ones
 *              prove nothing, it asks for the past of one
 *   LOAD       keeps the ledger under the new addresses, or starts a new one */
#include <sys/stat.h>

#include "agent/route/fingerprint.h"
#include "agent/route/route_int.h"
#include "store/base/log.h"

/* So many of the newest rows are sampled, and so many of the first ones. */
#define SAMPLE_ROWS 16

static const char *const side_names[] = {
    [MARK_SOURCE] = "source", [MARK_TARGET] = "target"};

bool route_has_same_store(const struct route *a, const struct route *b,
			  const char *side)
{
	return fingerprint_same_side(slice_str(a->load.stores),
				     slice_str(b->load.stores), side);
}

/* ---- in the job of LOAD ---- */

static bool is_sampled(const struct route_load *l, struct slice key)
{
	for (size_t i = 0; i < l->n_sample; i++) {
		if (slice_eq(l->sample[i].key, key)) {
			return true;
		}
	}
	return false;
}

static void add_to_sample(struct route_load *l, const struct state_row *rows,
			  size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (row_is_ours(&rows[i]) && !is_sampled(l, rows[i].key)) {
			l->sample[l->n_sample++] = rows[i];
		}
	}
}

static int take_sample(struct state *st, struct route_load *l)
{
	struct state_row *rows;
	size_t n;

	l->sample = arena_alloc(&l->arena, sizeof *l->sample * SAMPLE_ROWS * 2);
	if (state_ledger_newest(st, l->route, SAMPLE_ROWS, &l->arena, &rows, &n,
				&l->err) != KV_OK) {
		return l->err.status;
	}
	add_to_sample(l, rows, n);
	if (state_ledger_page(st, l->route, slice_str(""), SAMPLE_ROWS,
			      &l->arena, &rows, &n, &l->err) != KV_OK) {
		return l->err.status;
	}
	add_to_sample(l, rows, n);
	return KV_OK;
}

/* Is the folder no longer at its old path, or does that lead to it? */
static bool has_left_old_path(const struct route_load *l, const char *saved,
			      enum mark_side side)
{
	char *old_path = fingerprint_saved_path(saved, side_names[side]);
	char *new_path = fingerprint_saved_path(l->stores, side_names[side]);
	struct stat old, now;
	bool has_left = stat(old_path, &old) != 0;

	if (!has_left && stat(new_path, &now) == 0) {
		has_left = old.st_dev == now.st_dev && old.st_ino == now.st_ino;
	}
	kv_free(old_path);
	kv_free(new_path);
	return has_left;
}

static enum sameness first_impression(const struct route_load *l,
				      struct slice saved, enum mark_side side)
{
	struct slice ours = slice_str(l->stores);

	if (fingerprint_same_side(saved, ours, side_names[side])) {
		return SAMENESS_UNCHANGED;
	}
	if (!fingerprint_same_trees(saved, ours)) {
		return SAMENESS_NEW;
	}
	/* The ledger has come from that very store. */
	if (side == MARK_TARGET && l->is_from_journal) {
		return SAMENESS_SAME;
	}
	return SAMENESS_UNKNOWN;
}

int route_compare_addresses(struct state *st, struct route_load *l,
			    const struct state_summary *saved)
{
	struct slice text = slice_str(saved->stores);

	if (fingerprint_same(text, slice_str(l->stores))) {
		return KV_OK;
	}
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		if (l->sameness[s] == SAMENESS_UNCHANGED) {
			l->sameness[s] = first_impression(l, text, s);
		}
		if (l->sameness[s] == SAMENESS_UNKNOWN) {
			l->has_left_old_path[s] =
			    has_left_old_path(l, saved->stores, s);
		}
	}
	if (!sameness_of_either(l->sameness, SAMENESS_UNKNOWN)) {
		return KV_OK;
	}
	l->route = saved->route;
	return take_sample(st, l);
}

/* ---- the stage ---- */

static struct store *store_at(const struct route *r, enum mark_side side)
{
	return side == MARK_SOURCE ? r->env.source : r->env.target;
}

/* Empty: no source key maps to the row's. */
static struct slice key_at(struct route *r, const struct state_row *row)
{
	struct slice key = row->key;

	if (r->recognition.side == MARK_SOURCE &&
	    mapping_to_source(r->env.mapping, row->key, &r->load.arena, &key,
			      NULL) != KV_OK) {
		return slice_str("");
	}
	return key;
}

/* Reads the first `n` keys of the sample, as of the index `at` unless it is 0.
 */
static void read_sample(struct route *r, size_t n, uint64_t at,
			void (*cb)(struct named *read))
{
	struct route_recognition *x = &r->recognition;

	named_free(&x->read);
	x->read = (struct named){.store = store_at(r, x->side),
				 .needs_origin = true,
				 .at = at,
				 .cb = cb,
				 .data = r};
	for (size_t i = 0; i < n; i++) {
		named_add(&x->read, key_at(r, &r->load.sample[i]));
	}
	named_start(&x->read);
}

static void note_keys(struct route *r, size_t n)
{
	struct route_recognition *x = &r->recognition;

	for (size_t i = 0; i < n; i++) {
		const struct state_row *row = &r->load.sample[i];
		const struct store_pair *pair =
		    named_find(&x->read, key_at(r, row));

		if (x->side == MARK_SOURCE) {
			sameness_note_source(&x->evidence, row, pair);
		} else {
			sameness_note_target(&x->evidence, row, pair);
		}
	}
}

static void note_origin(struct route *r, const struct store_origin *origin)
{
	struct route_recognition *x = &r->recognition;
	const struct state_checkpoint *cp = &r->load.cp;
	const struct store *st = store_at(r, x->side);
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
	    .is_folder = fingerprint_is_folder(store_uri(st)),
	    .has_left_old_path = r->load.has_left_old_path[x->side]};
	memcpy(r->load.identity[x->side], origin->identity, STORE_IDENTITY_MAX);
}

static void end(struct route *r, struct kv_err *err)
{
	named_free(&r->recognition.read);
	if (scope_end(&r->recognition.work)) {
		route_end_work(r, err);
	}
}

static void fail(struct route *r)
{
	struct route_recognition *x = &r->recognition;
	struct kv_err err = x->read.err;

	count_blame(&err, x->side == MARK_SOURCE ? COUNT_SOURCE : COUNT_TARGET);
	end(r, &err);
}

static void ask_next_store(struct route *r);

static void conclude(struct route *r)
{
	struct route_recognition *x = &r->recognition;

	r->load.sameness[x->side] = sameness_judge(&x->evidence);
	if (r->load.sameness[x->side] == SAMENESS_SAME) {
		r->load.may_be_backup = r->load.may_be_backup ||
					sameness_may_be_backup(&x->evidence);
		r->load.has_moved_source =
		    r->load.has_moved_source || x->side == MARK_SOURCE;
		LOG_INFO("the same store has a new address",
			 LOG_S("route", r->p.conf->name),
			 LOG_S("side", side_names[x->side]));
	}
	ask_next_store(r);
}

static void past_cb(struct named *read)
{
	struct route *r = read->data;

	if (read->err.status == KV_OK) {
		note_keys(r, 1);
	} else if (read->err.status != KV_HISTORY_LOST) {
		fail(r);
		return;
	}
	conclude(r);
}

static void present_cb(struct named *read)
{
	struct route *r = read->data;
	struct route_recognition *x = &r->recognition;
	const struct state_row *newest = r->load.sample;

	if (read->err.status != KV_OK || r->run.canceled) {
		fail(r);
		return;
	}
	note_origin(r, &read->page->origin);
	note_keys(r, r->load.n_sample);
	if (!sameness_lacks_only_a_match(&x->evidence) &&
	    !sameness_may_be_backup(&x->evidence)) {
		conclude(r);
		return;
	}
	read_sample(r, 1,
		    x->side == MARK_SOURCE ? newest->source_index
					   : newest->version_a,
		    past_cb);
}

static void ask_next_store(struct route *r)
{
	struct kv_err none = {0};

	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		if (r->load.sameness[s] == SAMENESS_UNKNOWN &&
		    !r->run.canceled) {
			r->recognition.side = s;
			read_sample(r, r->load.n_sample, 0, present_cb);
			return;
		}
	}
	end(r, &none);
}

static void cancel(void *read)
{
	named_cancel(read);
}

void route_begin_recognize(struct route *r)
{
	scope_begin(&r->run, &r->recognition.work, cancel,
		    &r->recognition.read);
	ask_next_store(r);
}

/* ---- after the last LOAD ---- */

void route_prove_record(struct route *r, struct kv_err *err)
{
	struct marks *marks = r->env.marks;

	if (marks == NULL || !marks->record_needs_proof) {
		return;
	}
	/* A way back that has never run has nothing to recognize them by. */
	marks->proof =
	    route_has_run(&r->env.pos.cp) ? SAMENESS_SAME : SAMENESS_NEW;
	marks->found_news(marks);
	if (marks->proof == SAMENESS_NEW) {
		(void)kv_fail(
		    err, KV_NOT_REACHABLE,
		    "one of the stores was replaced after the cutover");
	}
}
