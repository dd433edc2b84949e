/* route_session.c: gets the session that holds the route's leased copies.
 *
 *   attach or create --> save its ID --> count its keys --> leases_answer
 */
#include "agent/upkeep/leases/route_session.h"

#include "store/base/log.h"

#define RETRY_MS 1000

static uint32_t wanted_ttl_ms(const struct route_session *s)
{
	return s->u->env->leases.policy.short_ttl_s * 1000;
}

static bool is_saved(const struct route_session *s)
{
	return strcmp(s->now.id, s->saved.id) == 0 &&
	       s->now.ttl_ms == s->saved.ttl_ms;
}

static void wake(void *ctx)
{
	scope_wake(((struct route_session *)ctx)->u->run);
}

static void end(struct route_session *s, const struct kv_err *err)
{
	struct route_leases *leases = &s->u->env->leases;
	bool is_refused = leases_are_refused(err);

	s->is_busy = false;
	leases->has_session = s->exists && err->status == KV_OK;
	if (leases->has_session || is_refused) {
		s->must_attach = false;
	} else {
		scope_timer_start(s->u->run, &s->retry, RETRY_MS, wake, s);
	}
	leases_answer(leases, err);
	if (s->is_stage) {
		s->is_stage = false;
		upkeep_end_stage(s->u, is_refused ? &(struct kv_err){} : err);
	}
}

static void proceed(struct route_session *s);

static void counted(struct session_count *c)
{
	struct route_session *s =
	    kv_container_of(c, struct route_session, count);

	if (c->err.status != KV_OK) {
		end(s, &c->err);
	} else {
		proceed(s);
	}
}

static void lost_cb(void *ctx, const struct kv_err *why)
{
	struct route_session *s = ctx;
	struct route_leases *leases = &s->u->env->leases;

	s->exists = leases->has_session = false;
	s->must_attach = leases->has_copies;
	LOG_WARN("the lease at the target is lost",
		 LOG_S("route", s->u->env->conf->name),
		 LOG_S("reason", why->text));
	leases_doubt_copies(leases);
	wake(s);
}

static void save_work(void *ctx)
{
	struct route_session *s = ctx;
	const struct route_env *env = s->u->env;

	kv_err_clear(&s->err);
	s->err.status =
	    state_lease_save(env->state, env->route, &s->now, &s->err);
}

static void save_done(void *ctx)
{
	struct route_session *s = ctx;

	if (s->err.status != KV_OK) {
		end(s, &s->err);
		return;
	}
	s->saved = s->now;
	proceed(s);
}

static void lease_cb(struct store_lease_req *req)
{
	struct route_session *s = req->data;

	(void)scope_end(&s->asking);
	if (req->err.status != KV_OK) {
		blame_store(&req->err, COUNT_TARGET);
		end(s, &req->err);
		return;
	}
	s->exists = true;
	memcpy(s->now.id, req->id, sizeof s->now.id);
	s->now.ttl_ms = wanted_ttl_ms(s);
	if (req->fresh) {
		session_count_none(&s->count);
		leases_doubt_copies(&s->u->env->leases);
	}
	LOG_INFO(req->fresh ? "new lease at the target"
			    : "attached to the lease at the target",
		 LOG_S("route", s->u->env->conf->name),
		 LOG_B("lease", store_lease_name(s->now.id)));
	proceed(s);
}

static void ask(struct route_session *s)
{
	s->req = (struct store_lease_req){.ttl_ms = wanted_ttl_ms(s),
					  .lost = lost_cb,
					  .lost_ctx = s,
					  .cb = lease_cb,
					  .data = s};
	/* If lease_ttl has changed, the old session is left to expire. */
	if (s->saved.ttl_ms == s->req.ttl_ms) {
		memcpy(s->req.id, s->saved.id, sizeof s->req.id);
	}
	upkeep_request(s->u, &s->asking, &s->req.req);
	if (store_lease(s->u->env->target, &s->req) != KV_OK) {
		lease_cb(&s->req);
	}
}

/* Takes the next step that is missing. */
static void proceed(struct route_session *s)
{
	struct kv_err err = {};

	s->is_busy = true;
	if (s->u->run->canceled) {
		(void)kv_fail(&err, KV_CANCELED, "the route starts over");
		end(s, &err);
	} else if (!s->exists) {
		ask(s);
	} else if (!is_saved(s)) {
		scope_submit(s->u->run, &s->job, s->u->env->worker, save_work,
			     save_done, s);
	} else if (session_count_is_needed(&s->count)) {
		session_count_start(&s->count);
	} else {
		end(s, &err);
	}
}

void route_session_init(struct route_session *s, struct upkeep *u)
{
	*s = (struct route_session){.u = u, .count = {.u = u, .done = counted}};
}

void route_session_loaded(struct route_session *s,
			  const struct state_lease *saved)
{
	struct route_env *env = s->u->env;
	bool may_have_copies = env->leases.has_copies && saved->id[0] != '\0';
	bool is_in_use = s->exists || may_have_copies;

	s->saved = *saved;
	s->count.is_done = false;
	env->leases.has_session = false;
	s->must_attach = env->leases.policy.holder == HOLDER_SESSION &&
			 env->follows && !s->u->dry_run && is_in_use;
}

void route_session_begin_stage(struct route_session *s)
{
	s->is_stage = true;
	if (!s->is_busy) {
		proceed(s);
	}
}

void route_session_step(struct route_session *s)
{
	bool is_owed = s->must_attach && !scope_timer_running(&s->retry);

	if (s->is_busy || s->u->run->canceled) {
		return;
	}
	if (s->u->env->leases.wants_session || is_owed) {
		proceed(s);
	}
}
