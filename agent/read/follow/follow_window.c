/* follow_window.c: decides whether a batch may start while earlier ones are
 * still on their way to a distant target; see follow.h.
 *
 *   lane[0]  write ------------------> answer, save
 *   lane[1]      write ------------------> answer, save
 *   lane[2]          write ------------------> answer, save
 *
 * The target keeps the order of the writes (store_write.behind). The batches
 * have no key in common, as the guard of a write needs the answer to the key's
 * last one. A batch that is not full waits a fraction of a trip for more
 * changes, so that the lanes last until the first answer comes.
 */
#include "agent/read/follow/follow_int.h"

#include "agent/write/reread.h"
#include "agent/write/shared.h"

/* How many batches that are not full may start during one round trip. */
#define STARTS_A_TRIP 12
/* A batch that gathers more than BUSY_KEYS in that time waits up to BUSY_MS. A
 * busy server keeps up better with fewer and larger writes. */
#define BUSY_KEYS 48
#define BUSY_MS 25
/* The most that all lanes hold together. */
#define WINDOW_KEYS 12288
#define WINDOW_BYTES ((size_t)4 * 1024 * 1024)

/* One slow answer says little about the link, so the estimate of the round trip
 * rises slowly, and only after writes that were alone. Time beyond the round
 * trip was probably spent in a queue at the server; the gap then grows, so that
 * writes become fewer and larger. */
void follow_note_trip(struct follow *f, uint64_t took_ms, bool alone)
{
	took_ms = KV_MAX(took_ms, (uint64_t)1);
	if (f->trip_ms == 0 || took_ms <= f->trip_ms) {
		f->trip_ms = took_ms;
	} else if (alone) {
		f->trip_ms++;
	}
	f->gap_ms = f->trip_ms / STARTS_A_TRIP + (took_ms - f->trip_ms) / 2;
}

/* A conflict under `conflict: stop` has to block all later changes. Other
 * routes that write the same keys have to wait for every batch in the window
 * (admission.h), so beside them it only makes up for small writes, and only
 * while full batches are queued. */
bool follow_has_window(const struct follow *f)
{
	const struct route_env *env = f->env;

	if (f->trip_ms <= ENV_FAR_MS || env->conf->conflict == CONF_STOP) {
		return false;
	}
	if (env->pair.active || env->pair.reverse != NULL || shared_is(env)) {
		return store_capabilities(env->target)->retains_writes &&
		       f->n_sealed > 0;
	}
	return true;
}

static bool has_delete(const struct batch *b)
{
	for (size_t i = 0; i < b->n; i++) {
		if (b->items[i].is_delete) {
			return true;
		}
	}
	return false;
}

static bool shares_key(const struct batch *b, const struct batch *other)
{
	for (size_t i = 0; i < b->n; i++) {
		if (batch_find(other, b->items[i].key) != NULL) {
			return true;
		}
	}
	return false;
}

bool follow_open_goes_alone(const struct follow *f)
{
	const struct batch *before = NULL;

	if (!list_empty(&f->sealed)) {
		before = kv_container_of(f->sealed.prev, struct batch, link);
	} else if (f->n_busy > 0) {
		before = f->lane[f->n_busy - 1]->batch;
	}
	return f->trip_ms > ENV_FAR_MS && before != NULL &&
	       shares_key(f->open, before);
}

/* Is there room for the batch beside those in the lanes, and is none of its
 * keys among theirs? */
static bool fits_beside(const struct follow *f, const struct batch *b)
{
	size_t keys = b->n;
	size_t bytes = b->bytes;

	for (size_t i = 0; i < f->n_busy; i++) {
		const struct batch *other = f->lane[i]->batch;

		keys += other->n;
		bytes += other->bytes;
		if (keys > WINDOW_KEYS || bytes > WINDOW_BYTES ||
		    shares_key(b, other)) {
			return false;
		}
	}
	return true;
}

/* Are all lanes writing changes of the source for the first time? A write that
 * is queued after a failed one fails as well, so the window stays closed until
 * the failure is over. */
static bool runs_smoothly(const struct follow *f)
{
	for (size_t i = 0; i < f->n_busy; i++) {
		const struct apply *a = f->lane[i];

		if (!a->batch->move || a->n_writes > 1 ||
		    a->halt == HALT_TROUBLE) {
			return false;
		}
	}
	return apply_is_idle(&f->park) &&
	       !reread_is_pending(f->env, follow_passed(f));
}

/* How long after the start of the last batch may this one start, unless it is
 * full? */
static uint64_t gap_before(const struct follow *f, const struct batch *b)
{
	uint64_t busy_ms = KV_MIN(f->trip_ms / 4, (uint64_t)BUSY_MS);

	return b->n > BUSY_KEYS ? KV_MAX(f->gap_ms, busy_ms) : f->gap_ms;
}

static void gap_is_over(struct sched_timer *t)
{
	follow_step(kv_container_of(t, struct follow, gap_timer));
}

bool follow_may_go_beside(struct follow *f, const struct batch *b)
{
	uint64_t now = sched_now(f->env->sched);
	uint64_t due;

	PRE(f->n_busy > 0);
	if (b == NULL || b->n == 0 || f->window_is_shut ||
	    !follow_has_window(f) || !runs_smoothly(f)) {
		return false;
	}
	due = f->started_ms + gap_before(f, b);
	if (b == f->open && now < due) {
		f->gap_timer.fire = gap_is_over;
		sched_timer_start(f->env->sched, &f->gap_timer, due - now);
		return false;
	}
	if (!apply_may_start_behind(f->lane[f->n_busy - 1], b->n, b->bytes,
				    has_delete(b))) {
		return false;
	}
	f->window_is_shut = !fits_beside(f, b);
	return !f->window_is_shut;
}
