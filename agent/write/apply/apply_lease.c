/* apply_lease.c: a leased put waits until the target has its lease, or the
 * route's session. See agent/context/keys/leases.h. */
#include "agent/write/apply/apply_int.h"
#include "agent/write/marks/marks.h"

bool apply_is_leased_put(const struct batch_item *it)
{
	return it->step == ITEM_WRITE && !it->is_delete && it->content.leased;
}

void apply_refuse_put(struct apply *a, struct batch_item *it,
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

		if (apply_is_leased_put(it) &&
		    !leases_have(&a->env->leases, it->content.lease)) {
			env_count_no_room(a->env, err->status, what, err->text);
			apply_refuse_put(a, it,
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

		if (apply_is_leased_put(it) &&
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

bool apply_lease_has_room(const struct route_env *env,
			  const struct batch_item *it, struct lease_load *load)
{
	uint64_t most = store_capabilities(env->target)->max_lease_checks;
	uint64_t id = lease_of_copy(&env->leases.policy, it->content.lease).id;
	const struct route_lease *entry = leases_find(&env->leases, id);

	load->run = id == load->last_id ? load->run + 1 : 0;
	load->last_id = id;
	load->checks += (entry == NULL ? 0 : entry->keys) + load->run;
	return most == 0 || load->checks <= most;
}

void apply_count_lease_keys(struct apply *a)
{
	for (size_t i = 0; i < a->write.n_ops; i++) {
		const struct store_op *op = &a->ops[i];
		const struct state_row *row =
		    &a->batch->items[a->op_items[i]].row;
		struct route_lease *entry =
		    op->leased ? leases_find(&a->env->leases, op->lease.id)
			       : NULL;

		if (entry != NULL && (op->guard == STORE_GUARD_ABSENT ||
				      row->lease.id != op->lease.id)) {
			entry->keys++;
		}
	}
}

bool apply_needs_other_lease(struct apply *a)
{
	struct route_leases *leases = &a->env->leases;
	int status = a->write.err.status;
	bool is_lost = false;

	for (size_t i = 0; i < a->write.n_ops; i++) {
		const struct store_op *op = &a->ops[i];

		if (!op->leased) {
			continue;
		}
		if (status != KV_CANNOT_LOCK) {
			return status == KV_DENIED &&
			       marks_target_was_primary(a->env->marks) &&
			       leases_try_others(leases);
		}
		if (a->write.lacks_lease) {
			/* The server does not say which one it lacks. */
			leases_note_lost(leases, op->lease.id);
			is_lost = true;
		} else if (leases->policy.holder == HOLDER_SESSION) {
			is_lost = !leases->has_session;
		}
	}
	return is_lost;
}
