/* history_judge.c: what the answers of both stores say about their histories.
 */
#include "agent/route/identity/history_int.h"
#include "agent/rules/identity/identity.h"
#include "agent/write/history.h"
#include "store/internal/rights.h"

/* ---- the target ---- */

/* Counts the keys that may have ended with their lease. */
static size_t count_expired(const struct history_check *c)
{
	const struct sample *s = &c->read[TARGET];
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++) {
		if (s->keys[i].finding == ROW_MISSING &&
		    s->keys[i].row.leased) {
			n++;
		}
	}
	return n;
}

/* Must a key with its row's version also have its row's hash? Not if its ACL
 * may have changed, or a setting for which no reconcile has ended yet. */
bool history_version_implies_hash(const struct route_env *env,
				  const struct store *st)
{
	return env->pos.cp.complete &&
	       !store_capabilities(st)->unversioned_attrs;
}

static enum history judge_target_keys(struct history_check *c,
				      bool has_identity)
{
	const struct sample *s = &c->read[TARGET];
	size_t expired = count_expired(c);
	size_t missing = sample_count(s, ROW_MISSING) - expired;
	size_t same = sample_count(s, ROW_SAME);
	size_t present = same + sample_count(s, ROW_NEWER);

	if (expired > 0) {
		leases_doubt_copies(&c->env->leases);
	}
	c->target_lacks = missing > 0;
	if (sample_count(s, ROW_OLDER) > 0) {
		return HISTORY_REPLACED;
	}
	/* In a pair users delete keys on both sides, so missing keys prove
	 * nothing. */
	if (present == 0 && missing >= HISTORY_EMPTIED_KEYS &&
	    !c->env->pair.active) {
		c->is_target_emptied = c->target_history != HISTORY_REPLACED;
		return HISTORY_REPLACED;
	}
	if (missing > 0 && present == 0) {
		return HISTORY_DOUBTED;
	}
	for (size_t i = 0; i < s->n; i++) {
		if (s->keys[i].has_reused_version) {
			return HISTORY_DOUBTED;
		}
	}
	/* If no identity was saved, only a key that matches proves that it is
	 * the same store. */
	return !has_identity && present > 0 && same == 0 ? HISTORY_DOUBTED
							 : HISTORY_SAME;
}

static enum history judge_identity(const struct history_check *c,
				   enum mark_side side)
{
	const struct store_origin *now =
	    side == MARK_SOURCE ? &c->source : &c->target;
	struct state_store known = history_known_store(c->env, side);

	/* The route may not have taken the batch with the new identity yet. */
	if (!c->has_gap && history_outlasts_identity(c->env, side, now)) {
		return HISTORY_SAME;
	}
	return identity_judge_saved(&known, now->identity);
}

static enum history judge_target_origin(const struct history_check *c)
{
	if (c->target.index < c->target_index) {
		return HISTORY_REPLACED;
	}
	return judge_identity(c, MARK_TARGET);
}

static void judge_target(struct history_check *c)
{
	struct state_store known = history_known_store(c->env, MARK_TARGET);

	c->target_history = judge_target_origin(c);
	c->is_target_emptied = false;
	if (!env_has_new_target(c->env)) {
		enum history by_keys =
		    judge_target_keys(c, !identity_is_unknown(&known));

		c->target_history = KV_MAX(c->target_history, by_keys);
	}
}

/* ---- the source ---- */

/* A doubt that the route has already is no reason to start over. */
static void doubt_source(struct history_check *c)
{
	if (!env_doubts_source(c->env)) {
		c->source_history = KV_MAX(c->source_history, HISTORY_DOUBTED);
	}
	c->is_unproven = true;
}

static bool has_index_gone_back(const struct history_check *c)
{
	/* With a later checkpoint, another leader has dealt with the loss. */
	if (c->lost_index != 0 && c->saved_to <= c->lost_index) {
		return true;
	}
	return c->source.index < c->source_index;
}

static void judge_source_origin(struct history_check *c)
{
	c->source_history = judge_identity(c, MARK_SOURCE);
	/* The ledger's indexes were made up by another store object. They are
	 * no sign of a replaced source, and no place to resume from. */
	if (store_capabilities(c->env->source)->local_indexes &&
	    c->source.run != c->env->history.source_run &&
	    (c->n > 0 || c->source_index > 0)) {
		c->source_history = KV_MAX(c->source_history, HISTORY_DOUBTED);
		c->source_forgot = true;
	} else if (has_index_gone_back(c)) {
		c->source_history = HISTORY_REPLACED;
	}
}

static void judge_source_keys(struct history_check *c)
{
	const struct sample *s = &c->read[SOURCE];

	for (size_t i = 0; i < s->n; i++) {
		const struct sample_key *k = &s->keys[i];
		/* The watch should have reported that change. What the reverse
		 * route of a pair writes may leave a row as it was. */
		bool was_missed = k->finding == ROW_NEWER &&
				  change_is_covered(k->pair, c->saved_to) &&
				  !c->env->pair.active;

		if (was_missed && store_may_withhold_changes(c->env->source)) {
			doubt_source(c);
		} else if (k->finding == ROW_OLDER || was_missed) {
			c->source_history = HISTORY_REPLACED;
		}
	}
	c->newest_matches = s->keys[0].finding == ROW_SAME;
	c->all_newest_differ =
	    sample_count(s, ROW_MISSING) + sample_count(s, ROW_NEWER) == s->n;
	c->looks_familiar =
	    sample_count(s, ROW_SAME) > 0 || sample_count(s, ROW_NEWER) == s->n;
}

/* Is the target still the store that the route has written, while the source is
 * no longer the one that it has read? If they look alike too, the source's name
 * has most likely moved. Comparing them would then adopt every key of the
 * target, and the real source would later replace those values unsaved. */
static bool has_only_source_changed(const struct history_check *c)
{
	/* Missing keys do not count: the applications may have moved first. */
	if (judge_target_origin(c) == HISTORY_REPLACED ||
	    sample_count(&c->read[TARGET], ROW_OLDER) > 0) {
		return false;
	}
	if (c->source_history == HISTORY_REPLACED) {
		return true;
	}
	/* Consul has no identity, and the target's index may be the higher. */
	return sample_count(&c->read[SOURCE], ROW_SAME) == 0 &&
	       sample_count(&c->read[TARGET], ROW_SAME) > 0;
}

/* If a wiped source gets its backup, the keys come back with higher indexes
 * than those that were written since the wipe. They look like ordinary changes.
 */
static bool awaits_restore(const struct route_env *env)
{
	return env->lists.held > 0 && env->pos.cp.hold.replaced != 0;
}

bool history_judge_present(struct history_check *c)
{
	const struct route_env *env = c->env;

	c->all_newest_differ = false;
	judge_target(c);
	judge_source_origin(c);
	if (!env_has_witnesses(env)) {
		return false;
	}
	if (c->read[SOURCE].n == 0) {
		/* All keys may have been deleted, and restored from a backup
		 * with indexes that no watch reports any more. */
		c->is_unproven = c->needs_proof && c->saved_to != 0;
		return false;
	}
	judge_source_keys(c);
	if (has_only_source_changed(c)) {
		c->servers.suspect_key = c->rows[0].key;
	}
	if (!c->needs_proof || c->source_history == HISTORY_REPLACED) {
		return false;
	}
	if (store_capabilities(env->source)->told_deletes) {
		return true;
	}
	c->is_unproven = true;
	if (!c->looks_familiar || awaits_restore(env)) {
		doubt_source(c);
	}
	return false;
}

void history_judge_past(struct history_check *c)
{
	const struct sample_key *newest = &c->read[SOURCE].keys[0];
	bool is_strange =
	    newest->view == SAMPLE_COMPACTED
		? !c->newest_matches
		: newest->view == SAMPLE_PRESENT && !c->looks_familiar;

	c->is_unproven = c->is_unproven || newest->view == SAMPLE_COMPACTED;
	if (newest->finding == ROW_OLDER) {
		c->source_history = HISTORY_REPLACED;
	} else if (is_strange || newest->has_reused_version) {
		doubt_source(c);
	}
}
