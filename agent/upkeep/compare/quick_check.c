/* quick_check.c: a quick look at the target between two rounds. */
#include "agent/upkeep/compare/quick_check.h"

#include "agent/write/containers.h"
#include "agent/write/history.h"

/* Of the keys that were copied since the last check. The state finds so many
 * without reading the whole ledger. */
#define RECENT_MAX 24
#define AT_EACH_END 4

static void remember_newest(const struct quick_check *p)
{
	struct quick_memory *last = p->last;

	arena_reset(&last->arena);
	last->n = KV_MIN(p->n_newest, (size_t)QUICK_NEWEST);
	last->index = last->n == 0 ? 0 : p->newest[0].source_index;
	for (size_t i = 0; i < last->n; i++) {
		last->keys[i] = slice_dup(&last->arena, p->newest[i].key);
	}
}

static void finish(struct quick_check *p)
{
	if (p->last != NULL && !p->scope->canceled && p->err.status == KV_OK) {
		remember_newest(p);
	}
	sample_free(&p->read);
	arena_free(&p->arena);
	p->is_running = false;
	if (!p->scope->canceled) {
		p->done(p->ctx);
	}
}

/* Finishes after an error, or if the scope is canceled. */
static bool goes_on(struct quick_check *p)
{
	if (p->scope->canceled || p->err.status != KV_OK) {
		finish(p);
		return false;
	}
	return true;
}

/* ---- the second look at the ledger ---- */

static bool has_intent(const struct state_intent *intents, size_t n,
		       struct slice key)
{
	for (size_t i = 0; i < n; i++) {
		if (slice_eq(intents[i].key, key)) {
			return true;
		}
	}
	return false;
}

/* Has the route dealt with the key since its row was read? */
static int is_known(struct quick_check *p, const struct state_row *before,
		    bool *known)
{
	const struct route_env *env = p->env;
	struct state_difference listed;
	struct state_row now;
	int rv = state_ledger_get(env->state, env->route, &before->key, 1, &now,
				  &p->err);

	*known = rv != KV_OK || now.kind != before->kind ||
		 now.version_a != before->version_a ||
		 now.version_b != before->version_b;
	return *known
		   ? rv
		   : state_difference_get(env->state, env->route, before->key,
					  &listed, known, &p->err);
}

/* Runs on the worker. An intent is closed by the commit that changes the row,
 * so the intents are read first. */
static void confirm_work(void *ctx)
{
	struct quick_check *p = ctx;
	struct state_intent *intents = NULL;
	int64_t *ids = NULL;
	size_t n = 0;
	int rv = state_intents_load(p->env->state, p->env->route, &p->arena,
				    &intents, &ids, &n, &p->err);

	for (size_t i = 0; rv == KV_OK && i < p->read.n; i++) {
		const struct state_row *row = &p->read.keys[i].row;
		bool known = true;

		if (p->verdicts[i] != QUICK_INTACT &&
		    !has_intent(intents, n, row->key)) {
			rv = is_known(p, row, &known);
		}
		if (!known) {
			p->verdict = KV_MAX(p->verdict, p->verdicts[i]);
		}
	}
	p->err.status = rv;
}

static void confirm_done(void *ctx)
{
	finish(ctx);
}

void quick_check_go_on(struct quick_check *p, const struct kv_err *err)
{
	p->err = *err;
	if (goes_on(p)) {
		scope_submit(p->scope, &p->job, p->env->worker, confirm_work,
			     confirm_done, p);
	}
}

/* ---- the target ---- */

/* Is it normal that other clients delete such a key, or that it expires? */
static bool may_vanish(const struct route_env *env, const struct state_row *row)
{
	bool may_be_container =
	    containers_predates(containers_cut_index(env), row) &&
	    containers_was_empty(env, row);

	return history_expects_deletes(env) || may_be_container || row->leased;
}

/* Does the route expect other writers, and deal with them in its own way? */
static bool has_other_writers(const struct route_env *env)
{
	return env->pair.active || env->shared.n_others > 0 ||
	       env->conf->way_back;
}

static enum quick_check_verdict judge(const struct route_env *env,
				      const struct sample_key *k)
{
	switch (k->finding) {
	case ROW_MISSING:
		return may_vanish(env, &k->row) ? QUICK_INTACT : QUICK_DIFFERS;
	case ROW_NEWER:
		return has_other_writers(env) ? QUICK_INTACT : QUICK_DIFFERS;
	case ROW_OLDER:
		return QUICK_WENT_BACK;
	case ROW_SAME:
	case ROW_UNKNOWN:
	default:
		return QUICK_INTACT;
	}
}

static void read_cb(struct sample *read)
{
	struct quick_check *p = read->data;
	bool is_intact = true;

	(void)scope_end(&p->reading);
	p->err = read->err;
	if (!goes_on(p)) {
		return;
	}
	p->verdicts = arena_alloc(&p->arena, read->n * sizeof *p->verdicts);
	for (size_t i = 0; i < read->n; i++) {
		const struct sample_key *k = &read->keys[i];

		if (k->finding == ROW_MISSING && k->row.leased) {
			leases_doubt_copies(&p->env->leases);
		}
		p->verdicts[i] = judge(p->env, k);
		is_intact = is_intact && p->verdicts[i] == QUICK_INTACT;
	}
	if (is_intact) {
		finish(p);
	} else if (p->refresh != NULL) {
		p->refresh(p->ctx);
	} else {
		quick_check_go_on(p, &read->err);
	}
}

static void cancel_read(void *read)
{
	sample_cancel(read);
}

/* ---- the ledger ---- */

/* Runs on the worker. */
static void rows_work(void *ctx)
{
	struct quick_check *p = ctx;
	const struct route_env *env = p->env;

	p->err.status =
	    state_ledger_newest(env->state, env->route, RECENT_MAX, &p->arena,
				&p->newest, &p->n_newest, &p->err);
	if (p->err.status == KV_OK) {
		p->err.status =
		    state_ledger_ends(env->state, env->route, AT_EACH_END,
				      &p->arena, &p->ends, &p->n_ends, &p->err);
	}
	if (p->err.status == KV_OK && p->last != NULL) {
		p->err.status =
		    state_ledger_get(env->state, env->route, p->last->keys,
				     p->last->n, p->former, &p->err);
	}
}

static void add_newest(struct quick_check *p)
{
	uint64_t checked = p->last == NULL ? 0 : p->last->index;

	for (size_t i = 0; i < p->n_newest; i++) {
		if (i < QUICK_NEWEST || p->newest[i].source_index > checked) {
			sample_add(&p->read, &p->newest[i], 1);
		}
	}
	for (size_t i = 0; p->last != NULL && i < p->last->n; i++) {
		if (p->former[i].kind == STATE_ROW_OWNED) {
			sample_add(&p->read, &p->former[i], 1);
		}
	}
}

static void rows_done(void *ctx)
{
	struct quick_check *p = ctx;

	if (!goes_on(p)) {
		return;
	}
	if (p->n_newest + p->n_ends == 0) {
		finish(p);
		return;
	}
	p->read = (struct sample){
	    .store = p->env->target,
	    .side = row_side_of_target(store_capabilities(p->env->target)),
	    .epoch = p->epoch,
	    .cb = read_cb,
	    .data = p};
	add_newest(p);
	sample_add(&p->read, p->ends, p->n_ends);
	scope_begin(p->scope, &p->reading, cancel_read, &p->read);
	sample_read(&p->read);
}

void quick_check_start(struct quick_check *p)
{
	PRE(!p->is_running && p->env->state != NULL);
	p->is_running = true;
	kv_err_clear(&p->err);
	p->verdict = QUICK_INTACT;
	scope_submit(p->scope, &p->job, p->env->worker, rows_work, rows_done,
		     p);
}
