/* apply_session.c: keeps the leased puts of a batch within the limit of the
 * route's session; see agent/context/keys/session.h. */
#include "agent/write/apply/apply_int.h"

/* A copy that exists is kept up to date, however full the session is. */
static bool only_changes_value(const struct session *s,
			       const struct batch_item *it)
{
	return session_use_of(s, it->key) == SESSION_ON &&
	       it->guard == STORE_GUARD_VERSION && !it->unbind;
}

static void refuse(struct apply *a, struct batch_item *it)
{
	a->env->session.has_refused = true;
	env_count_no_room(a->env, KV_NO_SPACE, ENV_NO_ROOM, SESSION_FULL);
	apply_refuse_put(a, it, STATE_CAUSE_NO_ROOM,
			 ENV_NO_ROOM ": " SESSION_FULL);
}

void apply_session_reserve(struct apply *a)
{
	struct session *s = &a->env->session;

	for (size_t i = 0; s->limit > 0 && i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (!apply_is_leased_put(it) || only_changes_value(s, it)) {
			continue;
		}
		if (session_fits(s, it->key)) {
			session_set(s, it->key, SESSION_RESERVED);
		} else {
			refuse(a, it);
		}
	}
}

/* Is the key on the session, now that its item is done? */
static enum session_use use_after(const struct session *s,
				  const struct batch_item *it)
{
	const struct reconcile_side *target = &it->conflict_target;
	enum session_use before = session_use_of(s, it->key);
	bool was_seen = target->present || it->target_at != 0;

	if (it->wrote) {
		return it->row.leased ? SESSION_ON : SESSION_OFF;
	}
	if (target->unreadable) {
		return before;
	}
	if (was_seen) {
		bool is_others = target->other_lease || target->wrong_lease;

		return target->leased && !is_others ? SESSION_ON : SESSION_OFF;
	}
	/* A put without an answer would have been followed by a read. */
	return before == SESSION_RESERVED ? SESSION_OFF : before;
}

void apply_session_record_use(struct route_env *env,
			      const struct batch_item *it)
{
	struct session *s = &env->session;

	/* The copy of an excluded key stays on the session. */
	if (s->limit > 0 && it->relevance == ITEM_RELEVANT) {
		session_set(s, it->key, use_after(s, it));
	}
}
