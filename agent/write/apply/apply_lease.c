/* apply_lease.c: what the leases of its puts mean for one write: its cost at
 * the target, and its failure. */
#include "agent/write/apply/apply_int.h"
#include "agent/write/marks/marks.h"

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
