/* lag.c: measures how far the target is behind the source. */
#include "agent/upkeep/status/lag.h"

#include "store/internal/backup.h"

/* How many of the moments the target has reached. */
static size_t count_reached(const struct lag *l)
{
	uint64_t reached;
	size_t n = 0;

	if (l->n == 0 || !upkeep_streams(l->u) ||
	    incidents_refused(l->incidents) > 0) {
		return 0;
	}
	reached = follow_reached(l->u->stream);
	while (n < l->n && l->moments[n].index <= reached) {
		n++;
	}
	return n;
}

static void drop(struct lag *l, size_t from, size_t n)
{
	memmove(l->moments + from, l->moments + from + n,
		(l->n - from - n) * sizeof *l->moments);
	l->n -= n;
}

void lag_update(struct lag *l)
{
	size_t n = count_reached(l);

	if (n > 0) {
		l->fresh_ms = l->moments[n - 1].asked_ms;
		l->proven_ms = l->fresh_ms;
		drop(l, 0, n);
	}
}

void lag_stop(struct lag *l)
{
	lag_update(l);
	l->n = 0; /* the next source may count in another way */
	l->proven_ms = 0;
}

/* Makes room for another moment. Half of them are dropped, but not the oldest
 * and the newest: the lag is then known less exactly, by a fraction of it. */
static void thin_out(struct lag *l)
{
	size_t kept = 0;

	for (size_t i = 0; i < l->n; i++) {
		if (i % 2 == 0 || i == l->n - 1) {
			l->moments[kept++] = l->moments[i];
		}
	}
	l->n = kept;
}

/* Had the watch reported a later index before the question was asked? */
static bool has_gone_back(const struct lag *l, uint64_t index,
			  uint64_t asked_ms)
{
	const struct follow *f = l->u->stream;

	return upkeep_streams(l->u) && f->pulled_ms < asked_ms &&
	       index < KV_MIN(f->position, l->u->env->pos.cp.source_index);
}

/* To reach a wanted index, the watch of an older etcd may skip a key that was
 * created and deleted again. A history needs that key, so its route waits for
 * the next confirmation instead. */
static bool may_hurry_watch(const struct route_env *env)
{
	return !store_keeps_history(env->target) ||
	       !store_capabilities(env->source)->told_deletes;
}

/* An older etcd only confirms that a watch is silent, and leaves its position
 * where it was. If other trees are busy, the next start would then compare both
 * stores instead of resuming. */
static void maybe_move_position(struct upkeep *u)
{
	uint64_t most = store_capabilities(u->env->source)->resume_max;
	uint64_t reached;

	if (most == 0 || !upkeep_streams(u) || !may_hurry_watch(u->env)) {
		return;
	}
	reached = follow_reached(u->stream);
	if (reached > u->stream->position + most / 2 &&
	    reached > KV_MAX(u->stream->want, u->wants.index)) {
		upkeep_want(u)->index = reached;
	}
}

void lag_asked(struct lag *l, uint64_t index, uint64_t asked_ms)
{
	lag_update(l);
	l->source_index = index;
	if (has_gone_back(l, index, asked_ms)) {
		upkeep_want(l->u)->check_history = true;
		return;
	}
	if (l->n == LAG_MOMENTS) {
		thin_out(l);
	}
	l->moments[l->n++] =
	    (struct lag_moment){.index = index, .asked_ms = asked_ms};
	maybe_move_position(l->u);
}

static void index_cb(struct store_scan *scan)
{
	struct lag *l = scan->data;

	if (scope_end(&l->asking) && scan->page != NULL &&
	    scan->page->origin.epoch == l->u->env->history.source_epoch) {
		lag_asked(l, scan->page->origin.index, l->scan_ms);
		if (may_hurry_watch(l->u->env)) {
			upkeep_want(l->u)->index = scan->page->origin.index;
		}
	}
	store_page_free(scan->page);
}

bool lag_has_as_of(struct lag *l, uint64_t when_ms)
{
	struct upkeep *u = l->u;

	if (!upkeep_streams(u) || u->trouble || u->life->canceled) {
		return false;
	}
	lag_update(l);
	if (l->proven_ms <= when_ms && !scope_is_pending(&l->asking)) {
		l->scan_ms = sched_now(u->env->sched);
		upkeep_ask_index(u, &l->asking, u->env->source, &l->scan,
				 index_cb, l);
	}
	return l->proven_ms > when_ms;
}

void lag_start(struct lag *l)
{
	l->started = true;
	l->fresh_ms = sched_now(l->u->env->sched);
}

/* The lag goes on from the last run, also where the first copy was not done.
 * This clock may have begun since then, and fresh_ms is below 0: only
 * differences to it are used. */
void lag_loaded(struct lag *l, const struct state_live *before)
{
	uint64_t wall = sched_wall(l->u->env->sched);

	if (!l->loaded && before->wall_ms != 0 && before->wall_ms <= wall) {
		l->fresh_ms = sched_now(l->u->env->sched) -
			      (wall - before->wall_ms + before->lag_ms);
	}
	l->loaded = true;
}

void lag_reconciled(struct lag *l)
{
	l->has_ended =
	    !l->u->env->follows && incidents_refused(l->incidents) == 0;
}

uint64_t lag_ms(const struct lag *l)
{
	uint64_t oldest = follow_oldest_ms(l->u->stream);
	uint64_t now = sched_now(l->u->env->sched);
	uint64_t fresh = l->fresh_ms;
	size_t n;

	if (l->has_ended || !l->started) {
		return oldest == 0 ? 0 : now - oldest;
	}
	n = count_reached(l);
	if (n > 0) {
		fresh = l->moments[n - 1].asked_ms;
	}
	return oldest == 0 ? now - fresh : KV_MAX(now - fresh, now - oldest);
}
