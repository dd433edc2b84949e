/* sim_session.c: a target that, like ZooKeeper, bears only so many names on one
 * lease.
 *
 *   in the storm   the limit is low, and no write may exceed it
 *   at rest        it is high, so all keys must arrive. The route's sum must
 *                  then be the target's
 */
#include "agent/route/route_int.h"
#include "sim.h"
#include "store/store_ops.h"

void sim_session_init(struct sim *sim)
{
	const struct sim_plan *p = &sim->plan;
	struct sim_rand own;

	/* An older state, or an older target, can have copies on the lease that
	 * the ledger lacks. With `ha`, a damaged journal is such a state. The
	 * default limit leaves a margin for them. */
	if (!p->leases || sim->target.kind.caps.named_leases ||
	    p->older_state || p->target_eras || sim->ha != NULL) {
		return;
	}
	/* Only ZooKeeper has the limit. Unlike Consul, it lists the top of what
	 * it hides, so the route knows that its count is incomplete. */
	if (p->target_hides && !sim->target.kind.czxid) {
		return;
	}
	sim_rand_init(&own, sim->seed, 92);
	if (sim_chance(&own, 1, 2)) {
		sim->target.kind.session_limit =
		    (uint32_t)sim_range(&own, 10, 100);
	}
}

static uint64_t bytes_on(const struct sim *sim, uint64_t lease)
{
	const struct fake_world *w = &sim->target;
	uint64_t bytes = 0;

	for (size_t i = 0; lease != 0 && i < w->n_keys; i++) {
		const struct fake_rev *r = fake_now(w->keys[i]);

		if (r->present && r->lease == lease) {
			bytes += 4 + sim->target_prefix_n + w->keys[i]->key.n;
		}
	}
	return bytes;
}

void sim_session_check_write(const struct sim *sim, const struct fake_key *key)
{
	uint32_t limit = sim->target.kind.session_limit;

	if (limit > 0 && bytes_on(sim, fake_now(key)->lease) > limit) {
		run_fail("%.*s exceeds the session's limit of %u bytes",
			 (int)key->key.n, (const char *)key->key.p, limit);
	}
}

bool sim_session_may_refuse(const struct sim *sim, const struct fake_rev *r)
{
	uint32_t limit = sim->target.kind.session_limit;
	uint64_t bytes = 0;

	if (limit == 0 || !r->present || !fake_is_leased(r->value)) {
		return false;
	}
	for (size_t i = 0; i < sim->source.n_keys; i++) {
		const struct fake_key *k = sim->source.keys[i];

		if (check_was_ever_leased(k)) {
			bytes += 4 + sim->target_prefix_n + k->key.n;
		}
	}
	return bytes > limit;
}

void sim_session_raise_limit(struct sim *sim)
{
	if (sim->target.kind.session_limit == 0) {
		return;
	}
	sim->target.kind.session_limit = UINT32_MAX;
	if (sim->agent.life == LIFE_UP) {
		sim->agent.route->env.session.limit = UINT32_MAX;
	}
}

void sim_session_check_sum(const struct sim *sim)
{
	const struct route_env *env = &sim->agent.route->env;
	uint64_t counted = env->session.bytes_on + env->session.bytes_reserved;
	const struct store_hold *session = env->target->lease;
	uint64_t real;

	if (env->session.limit == 0) {
		return;
	}
	real = session == NULL ? 0 : bytes_on(sim, session->lease);
	if (counted != real) {
		run_fail(
		    "the session has %llu bytes, but the route counts %llu",
		    (unsigned long long)real, (unsigned long long)counted);
	}
}
