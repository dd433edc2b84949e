/* lease.c: with `leases: keep`, gets the lease at the target to which the
 * copies of leased keys are attached. */
#include "agent/upkeep/lease.h"

#include "agent/context/position.h"
#include "store/base/log.h"

uint32_t leases_ttl_ms(const struct conf_route *conf)
{
	unsigned seconds =
	    conf->lease_ttl == 0 ? CONF_LEASE_TTL : conf->lease_ttl;

	return (uint32_t)seconds * 1000;
}

void lease_loaded(struct lease *l, const struct state_lease *saved)
{
	l->saved = *saved;
	l->count.is_done = false;
}

bool lease_is_needed(const struct lease *l)
{
	const struct route_env *env = l->u->env;
	bool uses_lease = env->conf->leases == CONF_LEASES_KEEP &&
			  !l->u->dry_run && env->adopt == NULL;

	return uses_lease && (!env->leases.exists || !l->is_saved ||
			      session_count_is_needed(&l->count));
}

/* The lease is saved, unless `err` has an error. */
static void count_or_end(struct lease *l, const struct kv_err *err)
{
	if (err->status == KV_OK && !l->u->run->canceled &&
	    session_count_is_needed(&l->count)) {
		session_count_start(&l->count);
	} else {
		upkeep_end_stage(l->u, err);
	}
}

static void lost_cb(void *ctx, const struct kv_err *why)
{
	struct lease *l = ctx;

	l->u->env->leases.exists = false;
	l->is_saved = false;
	LOG_WARN("the lease at the target is lost",
		 LOG_S("route", l->u->env->conf->name),
		 LOG_S("reason", why->text));
	scope_wake(l->u->run);
}

static void save_work(void *ctx)
{
	struct lease *l = ctx;
	const struct route_env *env = l->u->env;

	l->err.status =
	    state_lease_save(env->state, env->route, &l->now, &l->err);
}

static void save_done(void *ctx)
{
	struct lease *l = ctx;
	struct route_env *env = l->u->env;

	if (l->err.status == KV_OK) {
		if (env->pos.cp.complete) { /* as state_lease_save does */
			position_set_settings_pass(env, l->saved.ttl_ms !=
							    l->now.ttl_ms);
		}
		l->saved = l->now;
		l->is_saved = env->leases.exists;
		position_set_incomplete(env);
	}
	count_or_end(l, &l->err);
}

static void save(struct lease *l)
{
	kv_err_clear(&l->err);
	scope_submit(l->u->run, &l->job, l->u->env->worker, save_work,
		     save_done, l);
}

/* Says why leased keys have to be put again; NULL: there were none. */
static const char *why_new(const struct lease *l)
{
	const struct state_lease *saved = &l->saved;

	if (saved->id[0] == '\0') {
		return NULL;
	}
	return saved->ttl_ms == leases_ttl_ms(l->u->env->conf)
		   ? "the lease at the target expired because it was not "
		     "renewed: its keys are written again"
		   : "lease_ttl was changed: leased keys get a new lease";
}

/* Notes the lease that the target gave, and whether it has to be saved. */
static void note_lease(struct lease *l)
{
	l->u->env->leases.exists = true;
	memcpy(l->now.id, l->req.id, sizeof l->now.id);
	l->now.ttl_ms = leases_ttl_ms(l->u->env->conf);
	l->is_saved = !l->req.fresh && strcmp(l->now.id, l->saved.id) == 0 &&
		      l->now.ttl_ms == l->saved.ttl_ms;
	if (l->req.fresh) {
		l->u->env->leases.fresh = true;
		l->why_new = why_new(l);
		session_count_none(&l->count);
	}
	LOG_INFO(l->req.fresh ? "new lease at the target"
			      : "attached to the lease at the target",
		 LOG_S("route", l->u->env->conf->name),
		 LOG_B("lease", store_lease_name(l->now.id)));
}

static void lease_cb(struct store_lease_req *req)
{
	struct lease *l = req->data;
	bool goes_on = scope_end(&l->asking);

	blame_store(&req->err, COUNT_TARGET);
	if (req->err.status == KV_OK) {
		note_lease(l);
	}
	if (req->err.status == KV_OK && !l->is_saved && goes_on) {
		save(l);
	} else {
		count_or_end(l, &req->err);
	}
}

void lease_get(struct lease *l)
{
	const struct route_env *env = l->u->env;

	if (env->leases.exists && l->is_saved) {
		count_or_end(l, &(struct kv_err){0});
		return;
	}
	if (env->leases.exists) {
		save(l);
		return;
	}
	l->req = (struct store_lease_req){.ttl_ms = leases_ttl_ms(env->conf),
					  .lost = lost_cb,
					  .lost_ctx = l,
					  .cb = lease_cb,
					  .data = l};
	/* If lease_ttl has changed, the old lease is left to expire. */
	if (l->saved.ttl_ms == l->req.ttl_ms) {
		memcpy(l->req.id, l->saved.id, sizeof l->req.id);
	}
	upkeep_request(l->u, &l->asking, &l->req.req);
	if (store_lease(env->target, &l->req) != KV_OK) {
		lease_cb(&l->req);
	}
}
