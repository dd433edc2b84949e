/* record_log.c: collects the changes of a route that has a recorder. The code
 * that makes a change calls this file, which therefore runs no statements. */
#include "state/record/record_log.h"

/* If more piles up because the target is slow, a base replaces it. */
#define LOG_BYTES_MAX ((size_t)32 * 1024 * 1024)

void record_detach(struct state *st, struct state_recorder *r)
{
	if (r->route != 0 && memory_of(st, r->route)->recorder == r) {
		memory_of(st, r->route)->recorder = NULL;
	}
	kv_free(r->log.out.p);
	r->log = (struct coder){0};
	r->committed = 0;
	r->has_news = false;
	r->route = 0;
}

static bool clears_a_list(const struct state_commit *c)
{
	return c->clear_held || c->end_held || c->clear_foreign ||
	       c->clear_quarantine;
}

/* Removals from the lists count as routine, as most of them find nothing. One
 * that does changes the size of its list, and that is news. */
static bool is_routine(const struct record_entry *e)
{
	const struct state_commit *c = &e->commit;

	if (e->kind != RECORD_COMMIT || clears_a_list(c) ||
	    c->n_conflicts + c->n_quarantine + c->n_foreign + c->n_hold > 0) {
		return false;
	}
	return c->n_rows == 0 || c->rows_are_noted;
}

static void append(struct state *st, int64_t route, struct record_entry *e)
{
	struct state_recorder *r = memory_of(st, route)->recorder;

	if (r != NULL && r->log.out.n > LOG_BYTES_MAX) {
		record_detach(st, r);
	} else if (r != NULL) {
		code_entry(&r->log, e);
		r->has_news = r->has_news || !is_routine(e);
		list_remove(&r->in_tx);
		list_push_back(&st->recorded, &r->in_tx);
	}
}

void record_commit(struct state *st, const struct state_commit *c)
{
	size_t n = c->n_rows + c->n_conflicts + c->n_deleted + c->n_quarantine +
		   c->n_unquarantine + c->n_foreign + c->n_unforeign +
		   c->n_hold + c->n_unhold;

	if (st->n_recorders > 0 && (n > 0 || clears_a_list(c))) {
		append(st, c->route,
		       &(struct record_entry){RECORD_COMMIT, .commit = *c});
	}
}

void record_release(struct state *st, int64_t route, bool released)
{
	append(st, route,
	       &(struct record_entry){RECORD_RELEASE, .released = released});
}

void record_verify(struct state *st, int64_t route,
		   const struct state_verified *part,
		   const struct state_verify *v)
{
	struct record_entry e = {
	    RECORD_VERIFY, .verify = {.has_part = part != NULL, .saved = *v}};

	if (part != NULL) {
		e.verify.part = *part;
	}
	append(st, route, &e);
}

void record_end_tx(struct state *st, bool committed)
{
	struct list *l;

	while ((l = list_pop_front(&st->recorded)) != NULL) {
		struct state_recorder *r =
		    kv_container_of(l, struct state_recorder, in_tx);

		r->committed = committed ? r->log.out.n : r->committed;
		r->log.out.n = r->committed;
	}
}
