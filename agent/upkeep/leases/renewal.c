/* renewal.c: renews the etcd leases of the route's copies. */
#include "agent/upkeep/leases/renewal.h"

#include "agent/write/marks/marks.h"
#include "store/base/log.h"

#define PAGE_LEASES 4096
#define RETRY_MS 1000
/* A lease that is due within this part of its TTL is renewed early, so that
 * leases come to share their requests. */
#define EARLY_PART 24

static struct route_leases *leases_of(const struct renewal *r)
{
	return &r->u->env->leases;
}

static uint64_t now_ms(const struct renewal *r)
{
	return sched_now(r->u->env->sched);
}

static bool is_busy(const struct renewal *r)
{
	return scope_job_is_pending(&r->job) || scope_is_pending(&r->asking);
}

static void note_failure(struct renewal *r, const struct kv_err *err)
{
	bool may_heal = err->status == KV_DENIED &&
			marks_target_was_primary(r->u->env->marks) &&
			leases_try_others(leases_of(r));

	/* Other parts report a target that does not answer, or a state that
	 * fails. */
	if (leases_are_refused(err) && !r->is_refused && !may_heal) {
		LOG_WARN("the target refuses to renew leases, so their copies "
			 "expire",
			 LOG_S("route", r->u->env->conf->name),
			 LOG_S("reason", err->text));
	}
	r->is_refused = leases_are_refused(err) && !may_heal;
	r->retry_ms = now_ms(r) + RETRY_MS;
	leases_of(r)->due_ms = 0;
	if (r->is_stage) {
		r->is_stage = false;
		upkeep_end_stage(r->u, err);
	}
}

/* ---- loading ---- */

static void load_work(void *ctx)
{
	struct renewal *r = ctx;
	const struct route_env *env = r->u->env;

	r->err.status = state_leases_in_use(env->state, env->route, &r->arena,
					    &r->uses, &r->n, &r->err);
}

static void set_keys(struct route_lease *entry, uint64_t keys)
{
	entry->keys = (uint32_t)KV_MIN(keys, (uint64_t)UINT32_MAX);
}

static void load_done(void *ctx)
{
	struct renewal *r = ctx;

	if (r->err.status != KV_OK) {
		r->must_load = true;
		note_failure(r, &r->err);
	}
	for (size_t i = 0; r->err.status == KV_OK && i < r->n; i++) {
		set_keys(leases_add(leases_of(r), r->uses[i].lease),
			 r->uses[i].keys);
	}
	arena_free(&r->arena);
}

/* ---- renewing ---- */

static void note_answer(struct renewal *r, const struct store_named_lease *got)
{
	struct route_leases *leases = leases_of(r);
	struct route_lease *entry = leases_find(leases, got->id);
	uint32_t ttl_s = got->ttl_s;

	if (ttl_s == 0) {
		leases_note_lost(leases, got->id);
		ttl_s = lease_ttl_of_copy(&leases->policy, entry->lease);
	} else if (entry->state == LEASE_MISSING) {
		entry->state = LEASE_HELD;
	}
	leases_note_renewed(leases, entry, ttl_s, r->sent_ms);
}

static void renewed_cb(struct store_leases *req)
{
	struct renewal *r = req->data;

	(void)scope_end(&r->asking);
	if (req->err.status != KV_OK) {
		blame_store(&req->err, COUNT_TARGET);
		note_failure(r, &req->err);
	} else {
		r->is_refused = false;
	}
	for (size_t i = 0; req->err.status == KV_OK && i < req->n; i++) {
		note_answer(r, &req->leases[i]);
	}
	arena_free(&r->arena);
}

static void count_work(void *ctx)
{
	struct renewal *r = ctx;
	const struct route_env *env = r->u->env;

	r->err.status =
	    state_leases_count(env->state, env->route, r->uses, r->n, &r->err);
}

/* If the ledger cannot be read, all leases are renewed. */
static bool is_in_use(const struct renewal *r,
		      const struct state_lease_use *use,
		      const struct route_lease *entry)
{
	return r->err.status != KV_OK || use->keys > 0 || entry->is_saved ||
	       entry->state == LEASE_WANTED;
}

static void count_done(void *ctx)
{
	struct renewal *r = ctx;
	struct route_leases *leases = leases_of(r);

	r->req = (struct store_leases){
	    .action = STORE_RENEW_LEASES,
	    .leases = arena_alloc(&r->arena, r->n * sizeof *r->req.leases),
	    .cb = renewed_cb,
	    .data = r};
	for (size_t i = 0; i < r->n; i++) {
		uint64_t id = r->uses[i].lease.id;
		struct route_lease *entry = leases_find(leases, id);

		if (is_in_use(r, &r->uses[i], entry)) {
			set_keys(entry, r->uses[i].keys);
			r->req.leases[r->req.n++] =
			    (struct store_named_lease){.id = id};
		} else {
			leases_forget(leases, id);
		}
	}
	if (r->req.n == 0 || r->u->life->canceled) {
		arena_free(&r->arena);
		return;
	}
	r->sent_ms = now_ms(r);
	scope_begin(r->u->life, &r->asking, upkeep_cancel_request, &r->req.req);
	if (store_leases(r->u->env->target, &r->req) != KV_OK) {
		renewed_cb(&r->req);
	}
}

static bool is_due(const struct route_leases *leases,
		   const struct route_lease *entry, uint64_t now)
{
	uint64_t ttl_ms =
	    (uint64_t)lease_ttl_of_copy(&leases->policy, entry->lease) * 1000;

	return entry->due_ms <= now + ttl_ms / EARLY_PART;
}

/* Fills `uses` with leases that are due. If those are all, it also notes when
 * the next one will be. */
static void find_due(struct renewal *r)
{
	struct route_leases *leases = leases_of(r);
	size_t all = leases->table.n, seen = 0;
	uint64_t now = now_ms(r), next_ms = UINT64_MAX;

	r->uses =
	    arena_alloc(&r->arena, (KV_MIN(all, (size_t)PAGE_LEASES) + 1) *
				       sizeof *r->uses);
	for (r->n = 0; seen < all && r->n < PAGE_LEASES; seen++) {
		struct route_lease *entry =
		    leases->table.items[r->cursor++ % all]->value;

		if (is_due(leases, entry, now)) {
			entry->is_saved = false;
			r->uses[r->n++] =
			    (struct state_lease_use){.lease = entry->lease};
		} else {
			next_ms = KV_MIN(next_ms, entry->due_ms);
		}
	}
	if (seen == all) {
		leases->due_ms = next_ms;
	}
}

/* ---- what is next ---- */

static void submit(struct renewal *r, void (*work)(void *ctx),
		   void (*done)(void *ctx))
{
	kv_err_clear(&r->err);
	scope_submit(r->u->life, &r->job, r->u->env->worker, work, done, r);
}

static void wake(void *ctx)
{
	scope_wake(((struct renewal *)ctx)->u->life);
}

static bool is_on(const struct renewal *r)
{
	return leases_of(r)->policy.holder == HOLDER_NAMED_LEASE &&
	       !r->u->dry_run && r->u->env->adopt == NULL;
}

bool renewal_is_owed(const struct renewal *r)
{
	return is_on(r) && (r->must_load || is_busy(r) ||
			    leases_of(r)->due_ms <= now_ms(r));
}

/* False: there is nothing to do now. */
static bool begin_work(struct renewal *r)
{
	if (r->must_load) {
		r->must_load = false;
		submit(r, load_work, load_done);
		return true;
	}
	if (leases_of(r)->due_ms > now_ms(r)) {
		return false;
	}
	find_due(r);
	if (r->n == 0) {
		arena_free(&r->arena);
		return false;
	}
	submit(r, count_work, count_done);
	return true;
}

void renewal_step(struct renewal *r)
{
	uint64_t now, next_ms;

	if (!is_on(r) || is_busy(r) || r->u->life->canceled) {
		return;
	}
	now = now_ms(r);
	if (now >= r->retry_ms && begin_work(r)) {
		return;
	}
	next_ms = KV_MAX(leases_of(r)->due_ms, r->retry_ms);
	if (next_ms != UINT64_MAX) {
		scope_timer_start(r->u->life, &r->timer,
				  next_ms - KV_MIN(now, next_ms), wake, r);
	}
	if (r->is_stage && !renewal_is_owed(r)) {
		r->is_stage = false;
		upkeep_end_stage(r->u, &(struct kv_err){});
	}
}

void renewal_loaded(struct renewal *r)
{
	r->is_stage = false;
	r->must_load = leases_of(r)->has_copies;
}

void renewal_begin_stage(struct renewal *r)
{
	r->is_stage = true;
}

void renewal_clear(struct renewal *r)
{
	arena_free(&r->arena);
}
