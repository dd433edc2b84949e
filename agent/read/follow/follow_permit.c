/* follow_permit.c: keeps a route within the process's memory budget
 * (permits.h).
 *
 * The route takes a permit when its watch asks for one, or when a pull does not
 * fit into its allowance. It returns the permit when it has written that
 * portion. While other routes wait, it must then queue again for the next one.
 */
#include "agent/read/follow/follow_int.h"

static size_t weight(const struct batch *b)
{
	return b == NULL ? 0 : b->arena.total + b->n * sizeof *b->items;
}

/* Parked keys do not count: they may be waiting for later changes. */
static size_t bytes_in_batches(const struct follow *f)
{
	size_t bytes = weight(f->open);

	for (struct list *l = f->sealed.next; l != &f->sealed; l = l->next) {
		bytes += weight(kv_container_of(l, struct batch, link));
	}
	for (size_t i = 0; i < f->n_busy; i++) {
		bytes += weight(f->lane[i]->batch);
	}
	return bytes;
}

static enum permit_state state_of_watch(const struct follow *f)
{
	return f->watch == NULL ? PERMIT_NONE
				: store_watch_permit_state(f->watch);
}

/* A route that is stopping must not wait: it has little time to drain. */
static bool pulled_needs_permit(const struct follow *f)
{
	const struct store_batch *b = f->pulled;

	if (b == NULL || b->n == 0 || f->mode != FOLLOW_LIVE || f->paused) {
		return false;
	}
	return bytes_in_batches(f) + b->arena.total +
		   b->n * sizeof(struct batch_item) >
	       f->permit.all->allowance;
}

/* The part of a transaction that is here cannot be written without the rest,
 * so one permit covers both. */
static bool begin_portion(struct follow *f)
{
	bool must_yield = f->has_used_permit && !f->in_transaction &&
			  permits_are_awaited(f->permit.all);

	if (must_yield || !permit_take(&f->permit)) {
		return false;
	}
	f->has_used_permit = true;
	return true;
}

static bool watch_uses_permit(const struct follow *f)
{
	return f->permit.state == PERMIT_HELD &&
	       state_of_watch(f) == PERMIT_HELD;
}

bool follow_has_room(struct follow *f)
{
	return f->permit.all == NULL || !pulled_needs_permit(f) ||
	       watch_uses_permit(f) || begin_portion(f);
}

static bool is_done_with_permit(const struct follow *f)
{
	if (f->permit.state == PERMIT_NONE || watch_uses_permit(f)) {
		return false;
	}
	if (bytes_in_batches(f) > f->permit.all->allowance) {
		return false;
	}
	return f->has_used_permit ||
	       (state_of_watch(f) != PERMIT_AWAITED && !pulled_needs_permit(f));
}

void follow_return_permit(struct follow *f)
{
	permit_return(&f->permit);
	f->has_used_permit = false;
}

void follow_update_permit(struct follow *f)
{
	if (is_done_with_permit(f)) {
		follow_return_permit(f);
		/* A pull that had to yield can queue now. */
		sched_post(f->env->sched, &f->task);
	}
	if (f->permit.all != NULL && state_of_watch(f) == PERMIT_AWAITED &&
	    begin_portion(f)) {
		store_watch_permit(f->watch);
	}
}

/* ---- the permit's events ------------------------------------------------- */

static bool shares_delay(const struct permit *holder,
			 const struct permit *other)
{
	const struct follow *f =
	    kv_container_of(holder, const struct follow, permit);
	const struct route_env *env =
	    kv_container_of(other, const struct follow, permit)->env;

	if (f->env->pace.throttled.waiting > 0) {
		return env_is_throttled(env);
	}
	if (f->n_busy > 0 || f->n_sealed > 0) {
		return permits_same_server(f->env->target, env->target);
	}
	return permits_same_server(f->env->source, env->source);
}

static void on_granted(struct permit *p)
{
	struct follow *f = kv_container_of(p, struct follow, permit);

	sched_post(f->env->sched, &f->task);
}

static void on_overdue(struct permit *p)
{
	struct follow *f = kv_container_of(p, struct follow, permit);

	f->delays_others(f);
}

void follow_share_memory(struct follow *f, struct permits *permits)
{
	static const struct permit_events events = {.granted = on_granted,
						    .shares_delay =
							shares_delay,
						    .overdue = on_overdue};

	permit_join(&f->permit, permits, &events);
}
