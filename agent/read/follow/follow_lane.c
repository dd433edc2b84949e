/* follow_lane.c: writes the batches to the target, in their order; see
 * follow.h.
 *
 * When a lane has written its batch and begins to save the results, another one
 * starts with the next batch; follow_window.c may let it start sooner. Batches
 * are saved in their order. Keys that must wait for a write of unknown outcome
 * move to an apply of their own, the park, so that the lanes go on. */
#include "agent/read/follow/follow_int.h"

#include "agent/write/reread.h"

static void add_lane(struct follow *f);

bool follow_lanes_idle(const struct follow *f)
{
	return f->n_busy == 0 && apply_is_idle(&f->park);
}

bool follow_carries(const struct follow *f, uint64_t reread_id)
{
	for (size_t i = 0; i < f->n_busy; i++) {
		const struct batch *b = f->lane[i]->batch;

		if (b != NULL && b->reread_id == reread_id) {
			return true;
		}
	}
	return false;
}

/* Tells each busy lane which one is before it. Only the first two can save or
 * park keys, so the park needs to know no others. */
static void link_lanes(struct follow *f)
{
	for (size_t i = 0; i < f->n_busy; i++) {
		f->lane[i]->before = i == 0 ? NULL : f->lane[i - 1];
	}
	f->park.siblings[0] = f->lane[0];
	f->park.siblings[1] = f->lane[1];
}

/* The lane for the next batch. NULL: all are busy. */
static struct apply *idle_lane(struct follow *f)
{
	if (f->n_busy == f->n_lanes && f->n_lanes < FOLLOW_LANES) {
		add_lane(f);
	}
	return f->n_busy < f->n_lanes ? f->lane[f->n_busy] : NULL;
}

/* The apply has ended its batch. If it is a lane, it moves behind the busy
 * ones. */
static void retire_lane(struct follow *f, struct apply *a)
{
	size_t n = 0;

	if (a == &f->park) {
		return;
	}
	for (size_t i = 0; i < f->n_busy; i++) {
		if (f->lane[i] != a) {
			f->lane[n++] = f->lane[i];
		}
	}
	PRE(n + 1 == f->n_busy);
	f->lane[n] = a;
	f->n_busy = n;
	f->window_is_shut = false;
	link_lanes(f);
}

/* Have the lanes written all that they have? */
static bool target_is_free(const struct follow *f)
{
	return f->n_busy == 0 ||
	       (f->n_busy == 1 && f->lane[0]->progress == APPLY_SAVING &&
		!f->lane[0]->stopped);
}

/* Does the open batch lack the rest of a transaction, or of the last run's open
 * writes (agent/write/apply/replay.h)? */
static bool awaits_more(const struct follow *f)
{
	bool pulls = f->watch != NULL && !f->paused && !f->no_pulls;

	return f->in_transaction ||
	       (pulls && f->moved_to < f->env->open.replay_to);
}

/* Should the open batch be sealed although it has room? Yes if it has changes
 * and the lane is free. An empty one is sealed, too, when its only purpose is
 * to move the checkpoint. */
static bool open_is_due(const struct follow *f)
{
	uint64_t moved;

	if (awaits_more(f)) {
		return false;
	}
	if (f->open != NULL && f->open->n > 0) {
		return true;
	}
	/* While keys are parked or must be re-read first, the checkpoint cannot
	 * move beyond them. Then `reached` says how far the lane has come;
	 * otherwise empty batches would be sealed without end. */
	moved = f->env->pos.cp.index;
	if (!apply_is_idle(&f->park) ||
	    unreported_is_due(&f->env->unreported, f->env->pos.reached)) {
		moved = KV_MAX(moved, f->env->pos.reached);
	}
	return f->mode == FOLLOW_LIVE && f->moved_to > moved &&
	       list_empty(&f->sealed);
}

/* The next batch of keys that have to be re-read (agent/write/reread.h). NULL:
 * there is none, or it cannot start yet. */
static struct batch *next_reread(struct follow *f)
{
	uint64_t passed = follow_passed(f);
	struct batch *b;

	if (f->paused || !reread_is_pending(f->env, passed)) {
		return NULL;
	}
	b = reread_next(f->env, passed);
	if (!apply_unpark(&f->park, b)) {
		list_push_front(&f->env->rereads, &b->link);
		b = NULL;
	}
	return b;
}

/* The next sealed batch. NULL: there is none, or it cannot start yet. */
static struct batch *next_batch(struct follow *f)
{
	struct batch *b;

	if (list_empty(&f->sealed)) {
		return NULL;
	}
	b = kv_container_of(f->sealed.next, struct batch, link);
	if (!apply_unpark(&f->park, b)) {
		return NULL;
	}
	list_remove(&b->link);
	f->n_sealed--;
	return b;
}

static uint64_t first_born_ms(const struct list *batches)
{
	return kv_container_of(batches->next, struct batch, link)->born_ms;
}

/* Another route may hand keys over without a break, so rereads must not always
 * go first. */
static struct batch *next_by_age(struct follow *f)
{
	const struct list *rereads = &f->env->rereads;
	struct batch *b;

	if (!list_empty(rereads) && !list_empty(&f->sealed) &&
	    first_born_ms(&f->sealed) < first_born_ms(rereads)) {
		b = next_batch(f);
		return b != NULL ? b : next_reread(f);
	}
	b = next_reread(f);
	return b != NULL ? b : next_batch(f);
}

/* The batch that would start next, sealed or not; or NULL. */
static const struct batch *peek_batch(const struct follow *f)
{
	if (!list_empty(&f->sealed)) {
		return kv_container_of(f->sealed.next, struct batch, link);
	}
	return awaits_more(f) ? NULL : f->open;
}

void follow_maybe_write(struct follow *f)
{
	bool beside = !target_is_free(f);
	struct apply *a;
	struct batch *b;

	if (f->mode != FOLLOW_LIVE || f->aborting ||
	    (beside && !follow_may_go_beside(f, peek_batch(f)))) {
		return;
	}
	a = idle_lane(f);
	if (a == NULL) {
		return;
	}
	if (list_empty(&f->sealed) && open_is_due(f)) {
		(void)follow_open_batch(f);
		follow_seal(f);
	}
	b = next_by_age(f);
	if (b != NULL) {
		f->n_busy++;
		f->started_ms = sched_now(f->env->sched);
		link_lanes(f);
		if (beside) {
			a->role = ROLE_BESIDE;
		} else {
			a->role = follow_has_window(f) ? ROLE_OPENS_WINDOW
						       : ROLE_PLAIN;
		}
		apply_start(a, b);
	}
}

/* Of the lanes whose write waits for its turn, only the first can go on. */
static void wake_queued(struct follow *f)
{
	for (size_t i = 0; i < f->n_busy; i++) {
		if (f->lane[i]->awaits == AWAITS_TURN) {
			apply_wake(f->lane[i]);
			return;
		}
	}
}

static void on_advanced(struct apply *a)
{
	struct follow *f = a->ctx;

	wake_queued(f);
	sched_post(f->env->sched, &f->task);
}

static void on_written(struct apply *a)
{
	struct follow *f = a->ctx;

	PRE(f->lane[0] == a);
	if (a->n_writes > 0 && a->answered_ms >= a->sent_ms) {
		uint64_t took_ms = a->answered_ms - a->sent_ms;

		env_adapt_batches(f->env, a->write.n_ops, took_ms);
		follow_note_trip(f, took_ms, a->role != ROLE_BESIDE);
	}
	sched_post(f->env->sched, &f->task);
}

static void on_saved(struct apply *a)
{
	struct follow *f = a->ctx;

	retire_lane(f, a);
	if (f->aborting) {
		follow_step(f);
		return;
	}
	if (a->stopped) {
		f->conflict(f, a->stop_reason);
		return;
	}
	f->moved(f);
	follow_step(f);
	if (f->aborting) {
		return;
	}
	/* Another apply may have waited for the rows that were saved. */
	if (f->n_busy > 0) {
		apply_wake(f->lane[0]);
	}
	wake_queued(f);
	apply_wake(&f->park);
}

static void on_trouble(struct apply *a, const struct kv_err *err)
{
	struct follow *f = a->ctx;

	f->trouble(f, err);
}

static void on_aborted(struct apply *a)
{
	struct follow *f = a->ctx;

	retire_lane(f, a);
	follow_step(f);
}

static void on_only_waits(struct apply *a)
{
	struct follow *f = a->ctx;

	sched_post(f->env->sched, &f->task);
}

static const struct apply_events apply_events = {.written = on_written,
						 .saved = on_saved,
						 .trouble = on_trouble,
						 .aborted = on_aborted,
						 .advanced = on_advanced,
						 .only_waits = on_only_waits};

static void on_park_written(struct apply *a)
{
	(void)a;
}

static const struct apply_events park_events = {.written = on_park_written,
						.saved = on_saved,
						.trouble = on_trouble,
						.aborted = on_aborted,
						.only_waits = on_only_waits};

static void add_lane(struct follow *f)
{
	struct apply *a = kv_malloc(sizeof *a);

	apply_init(a, f->env, &apply_events, f);
	a->park = &f->park;
	f->lane[f->n_lanes++] = a;
}

void follow_lanes_init(struct follow *f)
{
	apply_init(&f->park, f->env, &park_events, f);
	f->park.park = &f->park;
	add_lane(f);
	add_lane(f);
	link_lanes(f);
}

void follow_lanes_clear(struct follow *f)
{
	sched_timer_stop(&f->gap_timer);
	apply_clear(&f->park);
	while (f->n_lanes > 0) {
		struct apply *a = f->lane[--f->n_lanes];

		apply_clear(a);
		kv_free(a);
	}
}
