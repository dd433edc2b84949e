/* repairs.c: decides which findings of a round are repaired, and how. */
#include "agent/upkeep/compare/repairs.h"

#include "agent/write/history.h"
#include "agent/write/reread.h"
#include "store/internal/rights.h"

/* A key that is lost again after so many repairs in a row needs a person. */
#define TRIES_MAX 3

/* Does the route record a client's change, instead of undoing it? */
static bool keeps_drift(const struct conf_route *conf)
{
	return conf->drift == CONF_DRIFT_KEEP ||
	       conf->conflict == CONF_TARGET_WINS;
}

void repairs_begin(struct repairs *r, bool is_requested, bool has_differences)
{
	const struct route_env *env = r->u->env;

	r->only_looks =
	    is_requested && env->conf->verify_repair != CONF_REPAIR_YES;
	r->spares_target = env->lists.held > 0;
	/* cutover/old_store.c reports what clients write to the old store. */
	r->lists_edits =
	    !env->conf->way_back || is_requested || has_differences;
}

static unsigned tries_of(const struct repairs *r, struct slice key)
{
	const unsigned *tries = key_table_find(&r->before, key);

	return tries == NULL ? 0 : *tries;
}

static void set_tries(struct repairs *r, struct slice key, unsigned tries)
{
	*(unsigned *)key_table_add(&r->now, key) = tries;
}

static void keep(struct repairs *r, const struct round_finding *f)
{
	struct round_finding *kept;

	mem_grow((void **)&r->list, &r->cap, r->n + 1, sizeof *f);
	kept = &r->list[r->n++];
	*kept = *f;
	kept->key = slice_dup(&r->arena, f->key);
	kept->source_key = slice_dup(&r->arena, f->source_key);
	r->found[f->finding]++;
}

/* After a switch, ZooKeeper removes TTL znodes from the old store. A client's
 * delete looks the same, and a repair would hide it from cutover/old_store.c.
 * That check ignores empty znodes. */
static bool is_for_person(const struct route_env *env,
			  const struct round_finding *f)
{
	if (!env_spares_edits(env) || keeps_drift(env->conf)) {
		return false;
	}
	if (f->finding == FINDING_LOST) {
		return history_expects_deletes(env) && !f->was_empty;
	}
	return f->finding == FINDING_NEWER;
}

bool repairs_take(struct repairs *r, const struct round_finding *f)
{
	const struct route_env *env = r->u->env;
	bool is_at_target = f->finding != FINDING_MISSED;
	unsigned tries = is_at_target ? tries_of(r, f->key) : 0;

	if (is_for_person(env, f)) {
		return r->lists_edits;
	}
	if (tries == TRIES_MAX) {
		r->has_given_up = true;
		set_tries(r, f->key, tries);
		return true;
	}
	if (r->only_looks || (is_at_target && r->spares_target)) {
		r->has_deferred = r->only_looks;
		return true;
	}
	/* An interrupted round sees some keys twice. */
	if (!key_table_has(&r->now, f->key)) {
		set_tries(r, f->key, is_at_target ? tries + 1 : 0);
		keep(r, f);
	}
	return false;
}

bool repairs_are_many(const struct repairs *r, const struct round *round)
{
	if (r->only_looks || r->has_given_up) {
		return false;
	}
	return r->n + (r->spares_target ? 0 : round->n_upkeep) > REPAIRS_MAX;
}

/* Are all copies gone that the target had at its last check? Then no client's
 * deletes are to be respected. */
static bool is_emptied(const struct repairs *r, const struct round *round)
{
	return r->found[FINDING_LOST] >= HISTORY_EMPTIED_KEYS &&
	       round->is_whole && !round->has_old_copy &&
	       !history_expects_deletes(r->u->env);
}

static uint64_t count_changes(const struct repairs *r)
{
	uint64_t drift = r->found[FINDING_LOST] + r->found[FINDING_NEWER];

	return r->found[FINDING_MISSED] + r->found[FINDING_OLDER] +
	       (keeps_drift(r->u->env->conf) ? 0 : drift);
}

bool repairs_are_due(const struct repairs *r)
{
	return count_changes(r) + r->found[FINDING_REVIVED] > 0;
}

uint64_t repairs_count(const struct repairs *r, const struct round *round)
{
	uint64_t n = is_emptied(r, round) ? r->n : count_changes(r);

	return n == 0 ? 0 : n + round->n_unchecked;
}

/* In a pair, a key that a restored store has lost must not be deleted at the
 * other one. A reconcile that doubts that store lets `prefer` decide. */
static bool may_be_restored_in_pair(const struct repairs *r)
{
	const struct route_env *env = r->u->env;

	return env->pair.active && r->found[FINDING_MISSED] > 0 &&
	       !store_may_withhold_changes(env->source);
}

bool repairs_need_reconcile(const struct repairs *r, const struct round *round)
{
	return round->only_lists || is_emptied(r, round) ||
	       r->found[FINDING_OLDER] + r->found[FINDING_REVIVED] > 0 ||
	       may_be_restored_in_pair(r);
}

void repairs_reconcile(struct repairs *r, const struct round *round)
{
	struct route_env *env = r->u->env;
	/* The keys that were not checked may be missed changes. */
	bool doubts_source = r->found[FINDING_MISSED] > 0 || round->only_lists;

	if (doubts_source && env_has_witnesses(env)) {
		history_note(env, HISTORY_DOUBTED, HISTORY_SAME);
	}
	if (r->found[FINDING_OLDER] > 0) {
		history_note_sign(env, ENV_SIGN_BACK);
	} else if (is_emptied(r, round)) {
		history_note_sign(env, ENV_SIGN_EMPTIED);
	} else if (r->found[FINDING_REVIVED] > 0) {
		history_note_sign(env, ENV_SIGN_DOUBT);
	} else {
		upkeep_want(r->u)->reconcile = "the stores differ";
	}
	upkeep_want(r->u)->take_sign = true;
}

static bool is_delete(const struct round_finding *f)
{
	return f->kind == STATE_EXTRA;
}

/* The fuse judges all deletes together. */
static enum delete_why judge_deletes(const struct repairs *r)
{
	uint64_t n = 0;

	for (size_t i = 0; i < r->n; i++) {
		n += is_delete(&r->list[i]) ? 1 : 0;
	}
	return n == 0 ? DELETE_NOT : delete_judge_round(r->u->env, n);
}

void repairs_hand_over(struct repairs *r)
{
	struct route_env *env = r->u->env;
	enum delete_why why = judge_deletes(r);
	struct batch *b = NULL;

	for (size_t i = 0; i < r->n; i++) {
		const struct round_finding *f = &r->list[i];
		struct batch_item *it;

		b = reread_make_room(env, b);
		it = reread_add(b, f->key, f->source_key, 0);
		it->may_be_lost = f->finding == FINDING_MISSED;
		if (is_delete(f)) {
			it->why = why;
		}
	}
	r->handed = reread_hand_over(env, b);
}

void repairs_end(struct repairs *r, bool is_complete)
{
	struct key_table kept = r->before;

	if (is_complete && !r->only_looks) {
		kept = r->now;
		r->now = r->before;
	}
	key_table_clear(&r->now);
	arena_free(&r->arena);
	kv_free(r->list);
	*r = (struct repairs){.u = r->u, .before = kept};
}

void repairs_clear(struct repairs *r)
{
	repairs_end(r, false);
	key_table_clear(&r->before);
}
