/* grants.c: grants the etcd leases that puts are waiting for. One request takes
 * the leases of all batches. */
#include "agent/upkeep/leases/grants.h"

static void note_granted(struct grants *g, const struct store_named_lease *done)
{
	struct route_leases *leases = &g->u->env->leases;
	struct route_lease *entry = leases_find(leases, done->id);

	PRE(entry != NULL && entry->state == LEASE_WANTED);
	if (g->req.err.status != KV_OK) {
		leases_note_not_granted(leases, entry);
		return;
	}
	entry->state = LEASE_HELD;
	if (done->is_new) {
		leases_note_renewed(leases, entry, done->ttl_s, g->sent_ms);
	} else { /* it may be about to run out */
		entry->is_saved = true;
		leases_renew_soon(leases, entry);
	}
}

static void granted_cb(struct store_leases *req)
{
	struct grants *g = req->data;

	(void)scope_end(&g->asking);
	for (size_t i = 0; i < req->n; i++) {
		note_granted(g, &req->leases[i]);
	}
	kv_free(req->leases);
	blame_store(&req->err, COUNT_TARGET);
	leases_answer(&g->u->env->leases, &req->err);
}

void grants_step(struct grants *g)
{
	struct route_env *env = g->u->env;
	struct route_leases *leases = &env->leases;

	if (leases->n_wanted == 0 || scope_is_pending(&g->asking) ||
	    g->u->run->canceled) {
		return;
	}
	g->req = (struct store_leases){
	    .action = STORE_GRANT_LEASES,
	    .leases = kv_calloc(leases->n_wanted, sizeof *g->req.leases),
	    .n = leases->n_wanted,
	    .cb = granted_cb,
	    .data = g};
	for (size_t i = 0; i < g->req.n; i++) {
		struct key_lease lease =
		    leases_find(leases, leases->wanted[i])->lease;

		g->req.leases[i] = (struct store_named_lease){
		    .id = lease.id,
		    .ttl_s = lease_ttl_of_copy(&leases->policy, lease)};
	}
	leases->n_wanted = 0;
	g->sent_ms = sched_now(env->sched);
	upkeep_request(g->u, &g->asking, &g->req.req);
	if (store_leases(env->target, &g->req) != KV_OK) {
		granted_cb(&g->req);
	}
}
