/* merge_ledger.c: the stream of the ledger's rows. The worker reads one page
 * while the merge consumes another; the two buffers take turns. */
#include "agent/read/merge/merge_int.h"
#include "store/base/job.h"

#define MERGE_LEDGER_ROWS 2000

static void ledger_work(struct worker_job *job)
{
	struct ledger *l = kv_container_of(job, struct ledger, job);
	struct merge *m = kv_container_of(l, struct merge, ledger);

	l->err.status = state_ledger_page(
	    m->p.state, m->p.route, merge_key_get(&l->after), MERGE_LEDGER_ROWS,
	    &l->ahead.arena, &l->ahead.rows, &l->ahead.n, &l->err);
}

static void ledger_done(struct worker_job *job)
{
	struct ledger *l = kv_container_of(job, struct ledger, job);
	struct merge *m = kv_container_of(l, struct merge, ledger);

	l->busy = false;
	if (l->err.status == KV_OK) {
		if (l->ahead.n > 0) {
			merge_key_set(&l->after,
				      l->ahead.rows[l->ahead.n - 1].key);
		}
		l->has_ahead = true;
		l->last_fetched = l->ahead.n < MERGE_LEDGER_ROWS;
	}
	merge_step(m);
}

static bool reads_ledger(const struct merge *m)
{
	return m->p.worker != NULL && !m->p.sort_only;
}

static void ledger_fetch(struct merge *m)
{
	struct ledger *l = &m->ledger;

	if (!reads_ledger(m) || l->busy || l->has_ahead || l->last_fetched ||
	    l->err.status != KV_OK) {
		return;
	}
	arena_reset(&l->ahead.arena);
	l->busy = true;
	job_submit(m->p.worker, &l->job, ledger_work, ledger_done);
}

struct state_row *merge_ledger_head(struct merge *m)
{
	struct ledger *l = &m->ledger;

	return l->pos < l->page.n ? &l->page.rows[l->pos] : NULL;
}

bool merge_ledger_ready(struct merge *m)
{
	struct ledger *l = &m->ledger;

	if (!reads_ledger(m) || merge_ledger_head(m) != NULL) {
		return true;
	}
	if (l->has_ahead) {
		struct rows old = l->page;

		l->page = l->ahead;
		l->ahead = old;
		l->has_ahead = false;
		l->pos = 0;
		ledger_fetch(m);
		return l->page.n > 0 || l->last_fetched;
	}
	ledger_fetch(m);
	return l->last_fetched && !l->busy;
}
