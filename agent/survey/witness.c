/* witness.c: what one route knows of the store at one of its ends. A witness
 * has one of three questions:
 *
 *   the ledger has rows       the versions of the newest ones
 *   only the journal of `ha`  whether the server has it: a standby that has
 *   can know the store        never led the route finds its target in this way
 *   otherwise                 the store's identity, and its first key
 */
#include "agent/survey/witness.h"

#include <stdlib.h>

#include "agent/journal/piece.h"
#include "agent/rules/identity/identity.h"
#include "agent/rules/identity/row_compare.h"
#include "agent/write/marks/marks.h"

void witness_clear(struct witness *w)
{
	kv_free(w->route);
	kv_free(w->tree_uri);
	kv_free(w->journal_uri);
	kv_free(w->journal_dir);
	arena_free(&w->arena);
	*w = (struct witness){0};
}

void witness_choose(struct witness *w, const struct survey_claim *claim,
		    const struct store_registry *registry)
{
	const struct conf_route *conf = claim->conf;
	bool is_target = claim->side == SURVEY_TARGET;
	struct store *target = NULL;
	struct kv_err err;

	witness_clear(w);
	w->route = kv_strdup(conf->name);
	w->side = claim->side;
	w->escapes = conf->escape != CONF_ESCAPE_NONE;
	w->tree_uri = kv_strdup(is_target ? conf->target : conf->source);
	if (is_target && conf->ha_ttl_ms != 0 &&
	    store_name(registry, conf->target, &target, &err) == KV_OK) {
		w->journal_uri = marks_uri(target, conf->meta_prefix);
		w->journal_dir =
		    journal_dir(conf->meta_prefix, conf->name, target);
	}
	store_forget(target);
}

/* ---- the state ---- */

/* The ledger has the target's names. Those that `escape` may have changed are
 * not asked for at the source. */
static bool can_ask_for(const struct witness *w, struct slice key)
{
	return w->side == SURVEY_TARGET || !w->escapes ||
	       memchr(key.p, '%', key.n) == NULL;
}

static int row_order(const void *a, const void *b)
{
	return slice_cmp(((const struct state_row *)a)->key,
			 ((const struct state_row *)b)->key);
}

static void recall_rows(struct witness *w, struct state *state, int64_t route)
{
	struct state_row *rows;
	struct kv_err err;
	size_t n;

	if (state_ledger_newest(state, route, AGREEMENT_KEYS, &w->arena, &rows,
				&n, &err) != KV_OK) {
		return;
	}
	for (size_t i = 0; i < n; i++) {
		if (can_ask_for(w, rows[i].key)) {
			w->rows[w->n_rows++] = rows[i];
		}
	}
	qsort(w->rows, w->n_rows, sizeof w->rows[0], row_order);
}

void witness_recall(struct witness *w, struct state *state)
{
	bool is_target = w->side == SURVEY_TARGET;
	struct state_checkpoint cp;
	const char *identity;
	struct kv_err err;
	int64_t route = 0;

	if (state == NULL ||
	    state_route_find(state, w->route, &route, &err) != KV_OK ||
	    route == 0 ||
	    state_checkpoint_load(state, route, &cp, &err) != KV_OK) {
		return;
	}
	identity = is_target ? cp.target_identity : cp.source_identity;
	if (identity_history(identity) == HISTORY_REPLACED) {
		return; /* the ledger describes a store that was replaced */
	}
	if (identity_history(identity) == HISTORY_SAME) {
		memcpy(w->identity, identity, sizeof w->identity);
	}
	w->index = is_target ? cp.target_index : cp.source_index;
	recall_rows(w, state, route);
}

static bool knows_store(const struct witness *w)
{
	return w->identity[0] != '\0' || w->n_rows > 0;
}

static bool asks_for_journal(const struct witness *w)
{
	return !knows_store(w) && w->journal_uri != NULL;
}

struct agreement_basis witness_basis(const struct witness *w)
{
	return (struct agreement_basis){
	    .is_known = knows_store(w) || asks_for_journal(w),
	    .least = asks_for_journal(w) ? FIT_PROVEN : FIT_UNPROVEN};
}

/* ---- the question ---- */

const char *witness_uri(const struct witness *w)
{
	return asks_for_journal(w) ? w->journal_uri : w->tree_uri;
}

void witness_question(const struct witness *w, const struct store *st,
		      struct arena *arena, struct store_scan *scan)
{
	const struct store_caps *caps = store_capabilities(st);
	struct slice *keys;

	*scan = (struct store_scan){.names_only = true};
	if (asks_for_journal(w)) {
		scan->dir = slice_dup(arena, slice_str(w->journal_dir));
		scan->limit = 1;
		return;
	}
	if (w->n_rows == 0) {
		scan->origin_only = !caps->sorted_keys;
		scan->limit = 1;
		return;
	}
	scan->n_keys = w->n_rows;
	if (caps->max_ops != 0) {
		scan->n_keys = KV_MIN(scan->n_keys, (size_t)caps->max_ops);
	}
	keys = arena_alloc(arena, scan->n_keys * sizeof *keys);
	for (size_t i = 0; i < scan->n_keys; i++) {
		keys[i] = slice_dup(arena, w->rows[i].key);
	}
	scan->keys = keys;
}

/* ---- the answer ---- */

/* `pair` is NULL for a key that is missing. */
static uint64_t trait_of_key(const struct store_pair *pair)
{
	uint64_t parts[3] = {0};

	if (pair != NULL && pair->unreadable) {
		return 0;
	}
	if (pair != NULL) {
		parts[0] = identity_hash(pair->key);
		parts[1] = pair->version.a;
		parts[2] = pair->version.b;
	}
	return identity_hash(slice_of(parts, sizeof parts));
}

static enum agreement_fit fit_of_key(const struct witness *w,
				     const struct state_row *row,
				     const struct store_pair *pair)
{
	static const enum agreement_fit fits[] = {[ROW_UNKNOWN] = FIT_POSSIBLE,
						  [ROW_MISSING] = FIT_UNPROVEN,
						  [ROW_SAME] = FIT_PROVEN,
						  [ROW_NEWER] = FIT_POSSIBLE,
						  [ROW_OLDER] = FIT_OTHER};
	enum row_side side =
	    w->side == SURVEY_SOURCE ? ROW_AT_SOURCE : ROW_AT_TARGET;

	return fits[row_compare(side, row, pair)];
}

static const struct store_pair *find_pair(const struct store_page *page,
					  struct slice key)
{
	for (size_t i = 0; i < page->n; i++) {
		if (slice_eq(page->pairs[i].key, key)) {
			return &page->pairs[i];
		}
	}
	return NULL;
}

static void judge_keys(const struct witness *w, const struct store_scan *scan,
		       struct agreement_answer *answer)
{
	bool went_back = false;

	answer->fit = FIT_UNPROVEN;
	for (size_t i = 0; i < scan->n_keys; i++) {
		const struct store_pair *pair =
		    find_pair(scan->page, scan->keys[i]);
		enum agreement_fit fit = fit_of_key(w, &w->rows[i], pair);

		answer->traits[TRAIT_KEY + i] = trait_of_key(pair);
		answer->fit = KV_MAX(answer->fit, fit);
		went_back = went_back || fit == FIT_OTHER;
	}
	if (went_back) {
		answer->fit = FIT_OTHER;
	}
}

void witness_judge(const struct witness *w, const struct store_scan *scan,
		   struct agreement_answer *answer)
{
	const struct store_page *page = scan->page;
	const struct store_origin *origin = &page->origin;

	answer->traits[TRAIT_IDENTITY] =
	    identity_hash(slice_str(origin->identity));
	answer->fit = FIT_POSSIBLE;
	if (asks_for_journal(w)) {
		answer->fit = page->n > 0 ? FIT_PROVEN : FIT_UNPROVEN;
		answer->traits[TRAIT_KEY] = answer->fit;
	} else if (scan->n_keys > 0) {
		judge_keys(w, scan, answer);
	} else if (!scan->origin_only) {
		answer->traits[TRAIT_KEY] =
		    trait_of_key(page->n > 0 ? &page->pairs[0] : NULL);
	}
	if (identity_judge(w->identity, origin->identity) != HISTORY_SAME ||
	    (knows_store(w) && origin->index < w->index)) {
		answer->fit = FIT_OTHER;
	}
}
