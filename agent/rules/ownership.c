/* ownership.c: decides which route a key at a shared target belongs to. */
#include "agent/rules/ownership.h"

#include "agent/rules/content.h"

bool ownership_has_others(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		if (stakes.at[i].rank != RANK_SELF) {
			return true;
		}
	}
	return false;
}

bool ownership_is_outranked(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_EARLIER &&
		    (s->kind == STAKE_OWNS || s->kind == STAKE_HANDED)) {
			return true;
		}
	}
	return false;
}

bool ownership_is_responsible(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_SELF && s->kind != STAKE_WAITS) {
			return true;
		}
	}
	return false;
}

bool ownership_is_handed(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_SELF && s->kind == STAKE_HANDED) {
			return true;
		}
	}
	return false;
}

bool ownership_is_abandoned(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		if (!stakes.at[i].is_overridden) {
			return false;
		}
	}
	return stakes.n > 0;
}

/* The first stake of that kind with that hash, or with any hash for NULL. Our
 * own open writes are left out, because reconcile_in.intents is more recent. */
static const struct state_stake *find_stake(struct state_stakes stakes,
					    enum stake_kind kind,
					    const struct kv_hash *hash)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_SELF && stake_is_open_write(s)) {
			continue;
		}
		if (s->kind == kind &&
		    (hash == NULL || kv_hash_eq(&s->hash, hash))) {
			return s;
		}
	}
	return NULL;
}

static const struct state_stake *find_later(struct state_stakes stakes,
					    enum stake_kind kind,
					    const struct kv_hash *hash)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_LATER && s->kind == kind &&
		    kv_hash_eq(&s->hash, hash)) {
			return s;
		}
	}
	return NULL;
}

static bool is_leased_copy(const struct state_stake *s)
{
	return s->is_leased && (s->kind == STAKE_OWNS || s->kind == STAKE_PUTS);
}

bool ownership_explains_absence(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_SELF &&
		    (is_leased_copy(s) || s->kind == STAKE_DELETES)) {
			return true;
		}
	}
	return false;
}

/* The stake that explains why the target lacks the key, if no client has
 * deleted it. Another route's leased copy may have expired. */
static const struct state_stake *explain_absence(struct state_stakes stakes)
{
	const struct state_stake *s = find_stake(stakes, STAKE_HANDED, NULL);

	if (s == NULL) {
		s = find_stake(stakes, STAKE_DELETES, NULL);
	}
	for (size_t i = 0; s == NULL && i < stakes.n; i++) {
		const struct state_stake *at = &stakes.at[i];

		if (at->rank != RANK_SELF && is_leased_copy(at)) {
			s = at;
		}
	}
	return s;
}

/* The hand-over that left this value. If it went to a later route, that one may
 * have put an equal value of its own since, which is not superseded. */
static const struct state_stake *find_hand_over(struct state_stakes stakes,
						const struct kv_hash *hash)
{
	const struct state_stake *s = find_stake(stakes, STAKE_HANDED, hash);

	if (s != NULL && s->rank == RANK_LATER &&
	    find_later(stakes, STAKE_PUTS, hash) != NULL) {
		return NULL;
	}
	return s;
}

/* Sources may have equal values, so the better evidence comes first: a row says
 * that a route has the value, and an open put only that it may have. If our
 * open put and a later route's have the same value, it counts as that route's,
 * so that it is saved before we replace it. */
const struct state_stake *ownership_explain(struct state_stakes stakes,
					    const struct reconcile_in *in)
{
	const struct kv_hash *hash = &in->target.hash;
	const struct state_stake *s;

	if (!in->target.present) {
		return explain_absence(stakes);
	}
	/* A reorder can leave two owners. We must not delete the other's copy.
	 */
	s = in->source.present ? NULL : find_later(stakes, STAKE_OWNS, hash);
	if (s == NULL) {
		s = find_stake(stakes, STAKE_OWNS, hash);
	}
	if (s == NULL) {
		s = find_hand_over(stakes, hash);
	}
	if (s != NULL) {
		return s;
	}
	return reconcile_shows_open_put(in)
		   ? find_later(stakes, STAKE_PUTS, hash)
		   : find_stake(stakes, STAKE_PUTS, hash);
}

/* The target has the value of a hand-over to this route, or to a later one. */
static enum reconcile_share judge_handed(const struct state_stake *s,
					 const struct reconcile_in *in)
{
	bool has_replacement =
	    in->source.present && in->obstacle != OBSTACLE_UNFIT;

	if (s->is_excluded) {
		return SHARE_THEIRS;
	}
	return s->rank == RANK_SELF || has_replacement ? SHARE_GIVEN_UP
						       : SHARE_THEIRS;
}

/* Has this route yielded to a client's value, which is still there? It remains
 * the client's even if a later route has the same value, and has adopted it. */
static bool has_accepted_value(const struct reconcile_in *in)
{
	return in->target.present && state_row_is_yielded(in->row) &&
	       kv_hash_eq(&in->row->hash, &in->target.hash);
}

/* Does the stake show that another route has written the target's key, whose
 * hash would be `hash` there? A client may register itself with the same value,
 * so a row or a hand-over has to name the version too. An open put has none. */
static bool is_copy_of(const struct state_stake *s, const struct kv_hash *hash,
		       const struct reconcile_in *in)
{
	struct store_version owned = {s->version_a, s->version_b};
	/* A restored store gives out the same versions again. */
	bool is_handed = s->kind == STAKE_HANDED;
	bool version_is_enough = (is_handed || s->has_unread_attrs) &&
				 in->target_history == HISTORY_SAME;

	if (s->rank == RANK_SELF && !is_handed) {
		return false;
	}
	if (s->kind == STAKE_OWNS || is_handed) {
		return store_version_eq(owned, in->target.version) &&
		       (version_is_enough || kv_hash_eq(&s->hash, hash));
	}
	return s->kind == STAKE_PUTS && kv_hash_eq(&s->hash, hash);
}

void ownership_recognize_copy(struct state_stakes stakes,
			      struct reconcile_in *in)
{
	struct reconcile_side *target = &in->target;
	struct kv_hash hash = target->hash;

	if (!target->present || target->unreadable || has_accepted_value(in)) {
		return;
	}
	/* Only a route with `leases: keep` has the lease in its hashes. */
	if (target->other_lease && !target->leased) {
		hash = content_leased_hash(hash);
	}
	for (size_t i = 0; i < stakes.n; i++) {
		if (!is_copy_of(&stakes.at[i], &hash, in)) {
			continue;
		}
		target->hash = stakes.at[i].hash;
		if (target->other_lease) {
			target->leased = true;
			target->other_lease = false;
			target->wrong_lease = true;
		}
		return;
	}
}

enum reconcile_share ownership_judge(struct state_stakes stakes,
				     const struct reconcile_in *in)
{
	const struct state_stake *s = ownership_explain(stakes, in);
	bool has_our_value = reconcile_shows_open_put(in);

	if (s != NULL) {
		has_our_value = in->target.present && s->rank == RANK_SELF;
	}
	/* After a reorder, an earlier route may have a row although the target
	 * has our value. If we yielded, no ledger would name that value. */
	if (ownership_is_outranked(stakes) && !has_our_value) {
		return SHARE_OUTRANKED;
	}
	if (s == NULL || (s->rank == RANK_SELF && s->kind == STAKE_OWNS)) {
		return ownership_has_others(stakes) ? SHARE_WANTED : SHARE_NONE;
	}
	if (!in->target.present) {
		return SHARE_GIVEN_UP;
	}
	if (s->rank == RANK_EARLIER) {
		PRE(s->kind == STAKE_PUTS);
		return SHARE_OUTRANKED;
	}
	if (s->kind == STAKE_HANDED) {
		return judge_handed(s, in);
	}
	return has_accepted_value(in) ? SHARE_WANTED : SHARE_THEIRS;
}

int64_t ownership_earlier_owner(struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];

		if (s->rank == RANK_EARLIER && s->kind == STAKE_OWNS) {
			return s->route;
		}
	}
	return 0;
}

int64_t ownership_next(struct state_stakes stakes, bool keeps_waiting)
{
	for (size_t i = 0; i < stakes.n; i++) {
		const struct state_stake *s = &stakes.at[i];
		bool is_eligible = keeps_waiting ? s->rank == RANK_LATER
						 : s->rank != RANK_SELF;

		/* A route that still has a row of kind OWNED must find out
		 * whether an open write of ours has replaced its value. */
		if (is_eligible &&
		    (s->kind == STAKE_WAITS || s->kind == STAKE_OWNS)) {
			return s->route;
		}
	}
	return 0;
}
