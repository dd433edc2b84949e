/* reference.c: what one route knows of the store at one of its ends. A
 * reference has one of three questions:
 *
 *   the ledger has rows       the versions of the newest ones
 *   only the journal of `ha`  whether the server has it: a standby that has
 *   can know the store        never led the route finds its target in this way
 *   otherwise                 the store's identity, and its first key
 */
#include "agent/survey/reference.h"

#include <stdlib.h>

#include "agent/journal/piece.h"
#include "agent/rules/identity/identity.h"
#include "agent/rules/identity/row_compare.h"
#include "agent/write/marks/marks.h"

void reference_clear(struct reference *ref)
{
	kv_free(ref->route);
	kv_free(ref->tree_uri);
	kv_free(ref->journal_uri);
	kv_free(ref->journal_dir);
	arena_free(&ref->arena);
	*ref = (struct reference){0};
}

void reference_choose(struct reference *ref, const struct survey_end *end,
		      const struct store_registry *registry)
{
	const struct conf_route *conf = end->conf;
	bool is_target = end->side == SURVEY_TARGET;
	struct store *target = NULL;
	struct kv_err err;

	reference_clear(ref);
	ref->route = kv_strdup(conf->name);
	ref->side = end->side;
	ref->escapes = conf->escape != CONF_ESCAPE_NONE;
	ref->tree_uri = kv_strdup(is_target ? conf->target : conf->source);
	if (is_target && conf->ha_ttl_ms != 0 &&
	    store_name(registry, conf->target, &target, &err) == KV_OK) {
		ref->journal_uri = marks_uri(target, conf->meta_prefix);
		ref->journal_dir =
		    journal_dir(conf->meta_prefix, conf->name, target);
	}
	store_forget(target);
}

/* ---- the state ---- */

/* The ledger has the target's names. Those that `escape` may have changed are
 * not asked for at the source. */
static bool can_ask_for(const struct reference *ref, struct slice key)
{
	return ref->side == SURVEY_TARGET || !ref->escapes ||
	       memchr(key.p, '%', key.n) == NULL;
}

static int row_order(const void *a, const void *b)
{
	return slice_cmp(((const struct state_row *)a)->key,
			 ((const struct state_row *)b)->key);
}

static void recall_rows(struct reference *ref, struct state *state,
			int64_t route)
{
	struct state_row *rows;
	struct kv_err err;
	size_t n;

	if (state_ledger_newest(state, route, AGREEMENT_KEYS, &ref->arena,
				&rows, &n, &err) != KV_OK) {
		return;
	}
	for (size_t i = 0; i < n; i++) {
		if (can_ask_for(ref, rows[i].key)) {
			ref->rows[ref->n_rows++] = rows[i];
		}
	}
	qsort(ref->rows, ref->n_rows, sizeof ref->rows[0], row_order);
}

void reference_recall(struct reference *ref, struct state *state)
{
	bool is_target = ref->side == SURVEY_TARGET;
	struct state_checkpoint cp;
	const struct state_store *saved;
	struct kv_err err;
	int64_t route = 0;

	if (state == NULL ||
	    state_route_find(state, ref->route, &route, &err) != KV_OK ||
	    route == 0 ||
	    state_checkpoint_load(state, route, &cp, &err) != KV_OK) {
		return;
	}
	saved = is_target ? &cp.target : &cp.source;
	if (saved->history == HISTORY_REPLACED) {
		return; /* the ledger describes a store that was replaced */
	}
	memcpy(ref->identity, saved->identity, sizeof ref->identity);
	ref->index = is_target ? cp.target_index : cp.source_index;
	recall_rows(ref, state, route);
}

static bool knows_store(const struct reference *ref)
{
	return ref->identity[0] != '\0' || ref->n_rows > 0;
}

static bool asks_for_journal(const struct reference *ref)
{
	return !knows_store(ref) && ref->journal_uri != NULL;
}

struct agreement_basis reference_basis(const struct reference *ref)
{
	return (struct agreement_basis){
	    .is_known = knows_store(ref) || asks_for_journal(ref),
	    .least = asks_for_journal(ref) ? FIT_PROVEN : FIT_UNPROVEN};
}

/* ---- the question ---- */

const char *reference_uri(const struct reference *ref)
{
	return asks_for_journal(ref) ? ref->journal_uri : ref->tree_uri;
}

void reference_question(const struct reference *ref, const struct store *st,
			struct arena *arena, struct store_scan *scan)
{
	const struct store_caps *caps = store_capabilities(st);
	struct slice *keys;

	*scan = (struct store_scan){.names_only = true};
	if (asks_for_journal(ref)) {
		scan->dir = slice_dup(arena, slice_str(ref->journal_dir));
		scan->limit = 1;
		return;
	}
	if (ref->n_rows == 0) {
		scan->origin_only = !caps->sorted_keys;
		scan->limit = 1;
		return;
	}
	scan->n_keys = ref->n_rows;
	if (caps->max_ops != 0) {
		scan->n_keys = KV_MIN(scan->n_keys, (size_t)caps->max_ops);
	}
	keys = arena_alloc(arena, scan->n_keys * sizeof *keys);
	for (size_t i = 0; i < scan->n_keys; i++) {
		keys[i] = slice_dup(arena, ref->rows[i].key);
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

static enum agreement_fit fit_of_key(const struct reference *ref,
				     const struct state_row *row,
				     const struct store_pair *pair)
{
	static const enum agreement_fit fits[] = {[ROW_UNKNOWN] = FIT_POSSIBLE,
						  [ROW_MISSING] = FIT_UNPROVEN,
						  [ROW_SAME] = FIT_PROVEN,
						  [ROW_NEWER] = FIT_POSSIBLE,
						  [ROW_OLDER] = FIT_OTHER};
	enum row_side side =
	    ref->side == SURVEY_SOURCE ? ROW_AT_SOURCE : ROW_AT_TARGET;
	enum row_finding finding = row_compare(side, row, pair);

	/* A directory's index falls when its children cease to count for it. */
	if (finding == ROW_OLDER && side == ROW_AT_SOURCE && pair->directory) {
		return FIT_POSSIBLE;
	}
	return fits[finding];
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

static void judge_keys(const struct reference *ref,
		       const struct store_scan *scan,
		       struct agreement_answer *answer)
{
	bool went_back = false;

	answer->fit = FIT_UNPROVEN;
	for (size_t i = 0; i < scan->n_keys; i++) {
		const struct store_pair *pair =
		    find_pair(scan->page, scan->keys[i]);
		enum agreement_fit fit = fit_of_key(ref, &ref->rows[i], pair);

		answer->traits[TRAIT_KEY + i] = trait_of_key(pair);
		answer->fit = KV_MAX(answer->fit, fit);
		went_back = went_back || fit == FIT_OTHER;
	}
	if (went_back) {
		answer->fit = FIT_OTHER;
	}
}

void reference_judge(const struct reference *ref, const struct store_scan *scan,
		     struct agreement_answer *answer)
{
	const struct store_page *page = scan->page;
	const struct store_origin *origin = &page->origin;

	answer->traits[TRAIT_IDENTITY] =
	    identity_hash(slice_str(origin->identity));
	answer->fit = FIT_POSSIBLE;
	if (asks_for_journal(ref)) {
		answer->fit = page->n > 0 ? FIT_PROVEN : FIT_UNPROVEN;
		answer->traits[TRAIT_KEY] = answer->fit;
	} else if (scan->n_keys > 0) {
		judge_keys(ref, scan, answer);
	} else if (!scan->origin_only) {
		answer->traits[TRAIT_KEY] =
		    trait_of_key(page->n > 0 ? &page->pairs[0] : NULL);
	}
	if (identity_judge_across_uris(ref->identity, origin->identity) !=
		HISTORY_SAME ||
	    (knows_store(ref) && origin->index < ref->index)) {
		answer->fit = FIT_OTHER;
	}
}
