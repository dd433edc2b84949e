/* listing.c: decides when the backend lists its keys, and whether a listing can
 * be used or may show half a change. */
#include "store/relist/relist_int.h"

/* Changes put a rescan off, but for no more than this many intervals. */
#define RESCAN_INTERVALS 10

/* The directory that all waiting scans read, or an empty one. */
static struct slice dir_of_scans(const struct relist *r)
{
	struct slice dir = {};

	for (struct list *l = r->scans.next; l != &r->scans; l = l->next) {
		struct slice next =
		    kv_container_of(l, struct waiter, link)->dir;

		if (l != r->scans.next && !slice_eq(next, dir)) {
			return (struct slice){};
		}
		dir = next;
	}
	return dir;
}

/* Without memory for the copy, it is empty, which means all keys. */
static struct slice copy_scope(struct arena *arena, struct slice dir)
{
	arena_reset(arena);
	dir = dir.n == 0 ? dir : slice_dup(arena, dir);
	return dir.p == NULL ? (struct slice){} : dir;
}

static void begin_listing(struct relist *r, uint64_t now)
{
	struct listing_job *j = &r->listing;
	bool is_rescan_due = r->be.rescan_ms > 0 && now >= r->rescan_at_ms;

	PRE(!j->busy);
	j->busy = true;
	j->watched = !list_empty(&r->watches);
	j->wants_all = r->wants_all || is_rescan_due || !j->watched;
	j->wanted = r->wanted;
	j->scope = copy_scope(&j->arena,
			      j->watched ? (struct slice){} : dir_of_scans(r));
	r->begun++;
	r->dirty = false;
	r->wants_all = j->scope.n > 0; /* for the first listing of a watch */
	worker_submit(r->worker, &j->job);
}

void relist_plan(struct relist *r)
{
	struct sched *sched = r->st->sched;
	uint64_t now = sched_now(sched);
	uint64_t due = r->dirty ? KV_MIN(r->quiet_ms, r->overdue_ms) : now;
	bool watched = !list_empty(&r->watches);

	sched_timer_stop(&r->timer);
	if (r->listing.busy || (!watched && list_empty(&r->scans))) {
		return;
	}
	if (!r->dirty && r->asked <= r->ended) {
		if (r->be.rescan_ms > 0) {
			sched_timer_start(sched, &r->timer,
					  KV_MAX(r->rescan_at_ms, now) - now);
		}
	} else if (due > now) {
		sched_timer_start(sched, &r->timer, due - now);
	} else {
		begin_listing(r, now);
	}
}

uint64_t relist_ask(struct relist *r)
{
	return r->asked = r->begun + 1;
}

uint64_t relist_ask_all(struct relist *r)
{
	r->wants_all = true;
	return relist_ask(r);
}

void relist_set_unsure(struct relist *r, bool is_unsure)
{
	r->is_unsure = is_unsure;
}

static void on_timer(struct sched_timer *timer)
{
	struct relist *r = kv_container_of(timer, struct relist, timer);

	(void)relist_ask(r);
	relist_plan(r);
}

void relist_moved(struct relist *r)
{
	uint64_t now = sched_now(r->st->sched);

	r->dirty = true;
	r->rescan_at_ms = KV_MIN(now + r->be.rescan_ms, r->rescan_by_ms);
	r->quiet_ms = now + r->be.quiet_ms;
	if (r->overdue_ms == 0) {
		r->overdue_ms = now + r->be.patience_ms;
	}
	relist_plan(r);
}

static void list_work(struct worker_job *job)
{
	struct relist *r = kv_container_of(job, struct relist, listing.job);
	struct listing_job *j = &r->listing;
	struct relist_listing fresh = {.scope = j->scope,
				       .wants_all = j->wants_all};

	kv_err_clear(&j->err);
	j->err.status = r->be.list(r->st, &fresh, j->watched, &j->err);
	j->was_whole = !fresh.is_partial;
	j->was_disturbed = fresh.is_disturbed;
	if (j->err.status == KV_OK && !relist_overlay(&j->found, &fresh)) {
		(void)no_memory(&j->err);
	}
	if (j->err.status != KV_OK) {
		relist_clear_listing(&fresh);
		relist_clear_listing(&j->found);
	}
}

static void use_listing(struct relist *r)
{
	struct listing_job *j = &r->listing;
	bool ok = r->be.listed == NULL || r->be.listed(r->st);

	if (!ok || !relist_enter_listing(r, &j->found)) {
		relist_clear_listing(&j->found);
		(void)no_memory(&j->err);
		r->wants_all = true;
		return;
	}
	relist_drop_old_deletes(r);
	r->listed = r->origin.index = KV_MAX(r->origin.index, j->wanted);
	if (j->scope.n > 0 && !j->was_whole) {
		struct arena previous = r->scope_arena;

		r->scope = j->scope;
		r->scope_arena = j->arena;
		j->arena = previous;
	} else {
		r->scope = (struct slice){};
	}
	r->floor = r->floor == 0 ? r->listed : r->floor;
}

static void wake(struct relist *r, struct list *waiters)
{
	for (struct list *l = waiters->next, *next; l != waiters; l = next) {
		struct waiter *w = kv_container_of(l, struct waiter, link);

		next = l->next;
		if (w->listing <= r->ended) {
			w->listed(w, &r->listing.err);
		}
	}
}

static void list_done(struct worker_job *job)
{
	struct relist *r = kv_container_of(job, struct relist, listing.job);
	struct listing_job *j = &r->listing;
	uint64_t now = sched_now(r->st->sched);

	PRE(j->busy && r->ended < r->begun);
	if (j->was_whole) {
		r->rescan_at_ms = now + r->be.rescan_ms;
		r->rescan_by_ms =
		    now + (uint64_t)RESCAN_INTERVALS * r->be.rescan_ms;
	}
	if (j->was_disturbed) {
		relist_moved(r);
	}
	if (j->err.status != KV_OK) {
		r->wants_all = true;
	}
	/* It may show half a change. The next listing completes it. */
	if (r->dirty && now < r->overdue_ms) {
		j->busy = false;
		relist_plan(r);
		return;
	}
	r->overdue_ms = r->dirty ? now + r->be.patience_ms : 0;
	r->ended = r->begun;
	if (j->err.status == KV_OK) {
		use_listing(r);
	}
	wake(r, &r->scans);
	wake(r, &r->watches);
	j->busy = false;
	relist_plan(r);
}

struct relist *relist_open(struct store *st, struct worker *worker,
			   const struct relist_backend *backend)
{
	struct relist *r = kv_malloc(sizeof *r);

	if (r == NULL) {
		return NULL;
	}
	*r = (struct relist){
	    .st = st,
	    .worker = worker,
	    .be = *backend,
	    .origin = {.epoch = 1, .run = sched_random(st->sched) >> 2 | 1},
	    .wants_all = true,
	    .timer.fire = on_timer,
	    .listing.found.is_partial = true,
	    .listing.job = {.work = list_work, .done = list_done}};
	r->origin.index = relist_next_index(r);
	memcpy(r->origin.identity, backend->identity, STORE_IDENTITY_MAX);
	list_init(&r->by_index);
	list_init(&r->scans);
	list_init(&r->watches);
	st->caps.told_deletes = st->caps.resumable = false;
	st->caps.sorted_keys = st->caps.names_tell_versions = true;
	st->caps.watch_reads_all = st->caps.local_indexes = true;
	st->caps.scan_page = PAGE_KEYS;
	return r;
}

void relist_free(struct relist *r)
{
	if (r != NULL) {
		sched_timer_stop(&r->timer);
		entries_clear(&r->table);
		slice_map_clear(&r->hiding);
		arena_free(&r->scope_arena);
		arena_free(&r->listing.arena);
		relist_clear_listing(&r->listing.found);
		kv_free(r);
	}
}
