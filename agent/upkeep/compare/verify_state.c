/* verify_state.c: what the state file has of a route's rounds. */
#include "agent/upkeep/compare/verify_state.h"

static int read_first(struct verify_state *s, int64_t route, struct kv_err *err)
{
	return state_difference_page(s->u->env->state, route, slice_of(NULL, 0),
				     VERIFY_FIRST, &s->next.arena,
				     &s->next.first, &s->next.n_first, err);
}

int verify_state_load(struct verify_state *s, int64_t route, struct kv_err *err)
{
	int rv;

	arena_reset(&s->next.arena);
	rv = state_verify_load(s->u->env->state, route, &s->next.arena,
			       &s->next.row, err);
	return rv == KV_OK ? read_first(s, route, err) : rv;
}

void verify_state_loaded(struct verify_state *s)
{
	struct verify_copy before = s->saved;

	s->saved = s->next;
	s->next = before;
}

static int end_order(struct verify_state *s)
{
	const struct route_env *env = s->u->env;
	struct state_orders o;
	int rv =
	    state_orders_load(env->state, env->conf->name, &o, &s->job_err);

	if (rv == KV_OK && o.verify_ms != 0) {
		o.verify_ms = 0;
		rv = state_orders_save(env->state, env->conf->name, &o,
				       &s->job_err);
	}
	return rv;
}

static void save_work(void *ctx)
{
	struct verify_state *s = ctx;
	const struct route_env *env = s->u->env;
	int rv = state_verify_save(env->state, env->route,
				   s->has_part ? &s->part : NULL, &s->next.row,
				   &s->job_err);

	if (rv == KV_OK && s->ends_order) {
		rv = end_order(s);
	}
	s->job_err.status =
	    rv == KV_OK ? read_first(s, env->route, &s->job_err) : rv;
}

static void save_done(void *ctx)
{
	struct verify_state *s = ctx;

	s->err = s->job_err;
	if (s->err.status != KV_OK) {
		return;
	}
	verify_state_loaded(s);
	if (s->ends_order) {
		s->u->orders.verify_ms = 0;
	}
	if (!s->part.is_routine) {
		upkeep_want(s->u)->status_changed = true;
	}
}

static struct state_verified copy_part(const struct state_verified *part,
				       struct arena *arena)
{
	struct state_difference *found =
	    arena_alloc(arena, (part->n + 1) * sizeof *found);
	struct state_verified copy = *part;

	for (size_t i = 0; i < part->n; i++) {
		found[i] = part->found[i];
		found[i].key = slice_dup(arena, found[i].key);
	}
	copy.after = slice_dup(arena, part->after);
	copy.upto = slice_dup(arena, part->upto);
	copy.found = found;
	return copy;
}

void verify_state_save(struct verify_state *s, const struct state_verify *row,
		       const struct state_verified *part, bool ends_order)
{
	struct arena *arena = &s->next.arena;

	PRE(!verify_state_is_busy(s));
	arena_reset(arena);
	s->next.row = *row;
	s->next.row.place = slice_dup(arena, row->place);
	s->has_part = part != NULL;
	s->part =
	    s->has_part ? copy_part(part, arena) : (struct state_verified){};
	s->ends_order = ends_order;
	kv_err_clear(&s->job_err);
	scope_submit(s->u->run, &s->job, s->u->env->worker, save_work,
		     save_done, s);
}

bool verify_state_is_emptying(const struct verify_state *s)
{
	const struct state_verified *part = &s->part;
	bool has_all_keys = part->after.n == 0 && part->upto.n == 0;

	return verify_state_is_busy(s) && s->has_part && has_all_keys &&
	       part->n == 0;
}

void verify_state_clear(struct verify_state *s)
{
	arena_free(&s->saved.arena);
	arena_free(&s->next.arena);
}
