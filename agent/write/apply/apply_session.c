/* apply_session.c: a leased put waits until the target has its lease or the
 * route's session, and needs room there. See leases.h and session.h in
 * agent/context/keys. */
#include "agent/write/apply/apply_int.h"

/* ---- waiting ---- */

static bool is_leased_put(const struct batch_item *it)
{
	return it->step == ITEM_WRITE && !it->is_delete && it->content.leased;
}

/* apply_refuse() for a put that was decided, but not sent. */
static void refuse_put(struct apply *a, struct batch_item *it,
		       enum state_cause cause, const char *reason)
{
	/* These are decided when the key is tried again. */
	it->conflict = false;
	it->rescue = SAVE_NOT;
	apply_refuse(a, it, cause, reason);
}

/* Quarantines the puts that lack their lease, so that the others go on. */
static void refuse_waiting(struct apply *a, const struct kv_err *err)
{
	bool is_refused = leases_are_refused(err);
	const char *what = is_refused ? ENV_NO_RIGHT : ENV_NO_ROOM;
	char *reason = kv_asprintf(
	    "%s: its copy needs a lease or session (%s); %s%s", what, err->text,
	    err->status == KV_DENIED ? "allow that (session:write in Consul), "
				     : "",
	    is_refused ? "or " LEASE_REMEDIES : "it is tried again");

	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (is_leased_put(it) &&
		    !leases_have(&a->env->leases, it->content.lease)) {
			env_count_no_room(a->env, err->status, what, err->text);
			refuse_put(a, it,
				   is_refused ? STATE_CAUSE_NO_RIGHT
					      : STATE_CAUSE_NO_ROOM,
				   reason);
		}
	}
	kv_free(reason);
}

bool apply_has_leases(struct apply *a)
{
	struct route_leases *leases = &a->env->leases;
	struct kv_err err = a->lease_wait.err;
	bool has_all = true;

	kv_err_clear(&a->lease_wait.err);
	if (leases_are_refused(&err) || err.status == KV_NO_SPACE) {
		refuse_waiting(a, &err);
	} else if (err.status != KV_OK) {
		apply_trouble(a, &err);
		return false;
	}
	for (size_t i = 0; i < a->batch->n; i++) {
		const struct batch_item *it = &a->batch->items[i];

		if (is_leased_put(it) &&
		    !leases_want(leases, it->content.lease)) {
			has_all = false;
		}
	}
	if (has_all) {
		leases_leave(&a->lease_wait);
	} else {
		leases_await(leases, &a->lease_wait, &a->task);
	}
	return has_all;
}

/* ---- room in the session ---- */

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
	refuse_put(a, it, STATE_CAUSE_NO_ROOM, ENV_NO_ROOM ": " SESSION_FULL);
}

void apply_session_reserve(struct apply *a)
{
	struct session *s = &a->env->session;

	for (size_t i = 0; s->limit > 0 && i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (!is_leased_put(it) || only_changes_value(s, it)) {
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
