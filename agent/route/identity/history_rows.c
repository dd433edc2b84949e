/* history_rows.c: chooses the rows whose keys a check of the history reads. It
 * runs on the worker. */
#include "agent/route/identity/history_int.h"
#include "agent/rules/newest.h"

/* Makes sure that a key without a lease is read at the target, if the ledger
 * has one. It comes first, as a store may take only a few keys. */
static int add_unleased_row(struct history_check *c)
{
	struct state_row *rows, *unleased = NULL;
	size_t n = 0;
	int status = KV_OK;

	for (size_t i = 0; i < c->n_written && unleased == NULL; i++) {
		if (!c->written[i].leased) {
			unleased = &c->written[i];
		}
	}
	if (unleased == NULL) {
		status =
		    state_ledger_newest_unleased(c->env->state, c->env->route,
						 &c->arena, &unleased, &c->err);
	}
	if (status != KV_OK || unleased == NULL) {
		return status;
	}
	rows = arena_alloc(&c->arena, (c->n_written + 1) * sizeof *rows);
	rows[n++] = *unleased;
	for (size_t i = 0; i < c->n_written; i++) {
		if (&c->written[i] != unleased) {
			rows[n++] = c->written[i];
		}
	}
	c->written = rows;
	c->n_written = n;
	return KV_OK;
}

void history_load_rows(struct worker_job *job)
{
	struct history_check *c =
	    kv_container_of(job, struct history_check, job);
	const struct route_env *env = c->env;
	struct state_intent *intents = NULL;
	int64_t *ids = NULL;
	size_t n = 0;

	c->err.status =
	    state_ledger_newest(env->state, env->route, HISTORY_CHECK_KEYS,
				&c->arena, &c->written, &c->n_written, &c->err);
	if (c->err.status == KV_OK && c->is_from_journal) {
		c->err.status =
		    state_intents_load(env->state, env->route, &c->arena,
				       &intents, &ids, &n, &c->err);
	}
	if (c->err.status == KV_OK) {
		c->n = newest_at_source(c->written, c->n_written, intents, n,
					c->saved_to, &c->arena, &c->rows);
	}
	if (c->err.status == KV_OK && c->n_written > 0) {
		c->err.status = add_unleased_row(c);
	}
	if (c->err.status == KV_OK) {
		c->n_written = newest_without_deleted(c->written, c->n_written,
						      intents, n);
	}
}
