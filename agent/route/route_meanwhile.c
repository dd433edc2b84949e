/* route_meanwhile.c: changes of the source need not wait for the end of a
 * reconcile.
 *
 * What is reported during the scan goes into the backlog, as the scan may be at
 * work on the same key. If it is not, the change goes on to the target:
 *
 *   watch, or scout --> backlog --> does the scan lend the key? (seed_lend.c)
 *                                     |--> yes: to the target
 *                                     `--> no: the timer, or the stage BACKLOG
 *
 * A watch that compares lists is opened only after the scan. Until then a scout
 * (scout.h) stands in for it.
 */
#include "agent/route/route_int.h"

/* How often a key that has to wait is tried. The scan's batches are then sent
 * although they have room, so it must not be too often. */
#define AGAIN_MS 100

/* After a store was replaced, the ledger has to be checked as a whole before it
 * can decide about a change. In a pair, the scans of both routes may have read
 * the key at different times. */
static bool ledger_decides(const struct route *r)
{
	return r->p.follow && !r->p.dry_run && r->env.pair.reverse == NULL &&
	       !env_doubts_source(&r->env) && !env_has_new_target(&r->env);
}

static void timer_fire(void *ctx)
{
	struct route *r = ctx;

	if (r->stage == STAGE_SEED) {
		seed_flush(&r->seed);
	}
	route_meanwhile_send(r);
}

static void try_later(struct route *r)
{
	if (!scope_timer_running(&r->scan.meanwhile_timer)) {
		scope_timer_start(&r->run, &r->scan.meanwhile_timer, AGAIN_MS,
				  timer_fire, r);
	}
}

void route_meanwhile_send(struct route *r)
{
	struct slice below;

	if (r->stage != STAGE_SEED || !ledger_decides(r) || r->u.trouble ||
	    r->run.canceled || r->backlog.running) {
		return;
	}
	below = seed_lends_below(&r->seed);
	if (below.n == 0) {
		try_later(r);
	} else {
		backlog_drain_passed(&r->backlog, below);
	}
}

void route_meanwhile_sent(struct route *r)
{
	if (r->stage == STAGE_SEED &&
	    (r->backlog.left_some ||
	     !slice_eq(r->backlog.below, slice_str("0")))) {
		try_later(r);
	}
}

void route_meanwhile_begin(struct route *r)
{
	scout_forget(&r->scout);
	if (ledger_decides(r) && !route_reports_deletes(r) &&
	    !store_capabilities(r->env.source)->watch_reads_all) {
		scout_start(&r->scout);
	}
}

static bool may_write(struct backlog *log, struct state_backlog *row)
{
	struct route *r = log->ctx;
	bool was_lent = seed_has_lent(&r->seed, row->key);

	if (!seed_lend(&r->seed, row->key)) {
		return false;
	}
	/* The change overtakes the scan, which would have shown whether the key
	 * was created again before the watch was opened. */
	if (!was_lent && seed_has_lent(&r->seed, row->key) &&
	    row->created == 0) {
		row->created = CREATED_UNKNOWN;
	}
	return true;
}

static bool is_borrowed(struct seed *s, struct slice key)
{
	const struct route *r = s->ctx;

	return backlog_is_writing(&r->backlog, key);
}

static void on_scout_moved(struct scout *s)
{
	struct route *r = kv_container_of(s, struct route, scout);

	route_wake(r);
	route_meanwhile_send(r);
}

void route_meanwhile_init(struct route *r)
{
	r->backlog.may_write = may_write;
	r->seed.is_borrowed = is_borrowed;
	scout_init(&r->scout, &r->env, on_scout_moved);
}
