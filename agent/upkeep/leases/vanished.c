/* vanished.c: writes leased copies again that have vanished with their lease or
 * session. */
#include "agent/upkeep/leases/vanished.h"

#include "agent/write/reread.h"
#include "state/ledger/leased.h"
#include "store/base/log.h"

#define PAGE_KEYS 1024
#define RETRY_MS 1000

static void wake(void *ctx)
{
	scope_wake(((struct vanished *)ctx)->u->run);
}

/* Other parts report a target that does not answer, or a state that fails. */
static void begin_again_later(struct vanished *v)
{
	v->is_under_way = false;
	v->u->env->leases.doubts_copies = true;
	scope_timer_start(v->u->run, &v->retry, RETRY_MS, wake, v);
}

/* Has the copy vanished, or is it on a wrong or unknown lease? If another
 * client has changed it, that is drift, which a comparison finds. */
static bool needs_rewrite(const struct vanished *v, const struct state_row *row,
			  const struct store_pair *copy)
{
	struct store_version version = {row->version_a, row->version_b};

	if (copy == NULL) {
		return true;
	}
	if (!store_version_eq(copy->version, version)) {
		return false;
	}
	if (v->moves_all || lease_of_row(row).ttl_s == KEY_LEASE_UNKNOWN) {
		return true;
	}
	if (v->u->env->leases.policy.holder == HOLDER_SESSION) {
		return copy->other_lease;
	}
	return copy->lease.id != row->lease.id;
}

static void hand_over_vanished(struct vanished *v)
{
	struct route_env *env = v->u->env;
	struct batch *b = NULL;

	for (size_t i = 0; i < v->n; i++) {
		const struct state_row *row = &v->rows[i];
		struct slice source_key;

		if (row->kind != STATE_ROW_OWNED ||
		    !needs_rewrite(v, row, named_find(&v->read, row->key)) ||
		    mapping_to_source(env->mapping, row->key, &v->arena,
				      &source_key, NULL) != KV_OK) {
			continue;
		}
		b = reread_make_room(env, b);
		reread_add(b, row->key, source_key, 0);
		v->found++;
	}
	v->handed = reread_hand_over(env, b);
}

static void end_page(struct vanished *v)
{
	if (v->after.n > 0) {
		return;
	}
	v->is_under_way = v->moves_all = false;
	if (v->found > 0) {
		LOG_INFO("leased copies have vanished or need another lease, "
			 "and are written again",
			 LOG_S("route", v->u->env->conf->name),
			 LOG_U("keys", v->found));
	}
}

static void read_cb(struct named *read)
{
	struct vanished *v = read->data;

	if (scope_end(&v->reading) && upkeep_may_work(v->u) &&
	    read->page != NULL) {
		hand_over_vanished(v);
		end_page(v);
	} else {
		begin_again_later(v);
	}
	named_free(read);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void load_work(void *ctx)
{
	struct vanished *v = ctx;
	const struct route_env *env = v->u->env;
	struct arena previous = v->arena; /* it has `after` */

	v->arena = (struct arena){};
	kv_err_clear(&v->err);
	v->err.status =
	    state_leased_page(env->state, env->route, v->after, PAGE_KEYS,
			      &v->arena, &v->rows, &v->n, &v->err);
	v->after = v->n == PAGE_KEYS ? v->rows[v->n - 1].key : slice_str("");
	arena_free(&previous);
}

static void load_done(void *ctx)
{
	struct vanished *v = ctx;
	struct route_env *env = v->u->env;

	if (!upkeep_may_work(v->u) || v->err.status != KV_OK) {
		begin_again_later(v);
		return;
	}
	if (v->n == 0) {
		end_page(v);
		return;
	}
	/* Consul shows a key's session only with its value. */
	v->read = (struct named){.store = env->target,
				 .names_only = env->leases.policy.holder ==
					       HOLDER_NAMED_LEASE,
				 .cb = read_cb,
				 .data = v};
	for (size_t i = 0; i < v->n; i++) {
		named_add(&v->read, v->rows[i].key);
	}
	scope_begin(v->u->run, &v->reading, cancel_read, &v->read);
	named_start(&v->read);
}

static bool is_waiting(const struct vanished *v)
{
	if (scope_timer_running(&v->retry) || scope_job_is_pending(&v->job) ||
	    scope_is_pending(&v->reading)) {
		return true;
	}
	return v->u->trouble || !upkeep_is_reread(v->u, v->handed);
}

void vanished_step(struct vanished *v)
{
	struct route_leases *leases = &v->u->env->leases;

	if (!upkeep_may_work(v->u) || is_waiting(v)) {
		return;
	}
	v->handed = 0;
	if (!v->is_under_way && leases->doubts_copies) {
		v->moves_all = v->moves_all || leases->must_move;
		leases->doubts_copies = leases->must_move = false;
		v->is_under_way = true;
		v->after = slice_str("");
		v->found = 0;
	}
	if (v->is_under_way) {
		scope_submit(v->u->run, &v->job, v->u->env->worker, load_work,
			     load_done, v);
	}
}

void vanished_follow(struct vanished *v)
{
	v->is_under_way = false;
	v->handed = 0;
}

bool vanished_has_checked(const struct vanished *v)
{
	return !v->is_under_way && !v->u->env->leases.doubts_copies &&
	       v->handed == 0;
}

void vanished_clear(struct vanished *v)
{
	arena_free(&v->arena);
}
