/* permits.c: divides the memory budget among the routes; see permits.h. */
#include "agent/read/follow/permits.h"

/* A route can fill its allowance several times over: in the watch, in the last
 * pull, in its batches, and in the request to the target. */
#define ALLOWANCES ((size_t)16 << 20)
#define ALLOWANCE_MIN ((size_t)64 << 10)
#define LOOK_MS (PERMIT_OVERDUE_MS / 4)

static struct permit *permit_at(struct list *l)
{
	return kv_container_of(l, struct permit, link);
}

static uint64_t age_ms(const struct permit *p)
{
	return sched_now(p->all->sched) - p->since_ms;
}

static bool is_overdue(const struct permit *p)
{
	return age_ms(p) >= PERMIT_OVERDUE_MS;
}

/* Holders may be stuck for reasons that nobody sees here, and may even wait for
 * `p`. So there is an extra permit if none was granted for long. That time
 * doubles with each extra one, so that a long outage costs little memory. */
static bool may_grant(const struct permit *p)
{
	struct list *held = &p->all->held;
	uint64_t newest_ms = 0;
	unsigned n = 0;

	for (struct list *l = held->next; l != held; l = l->next) {
		const struct permit *holder = permit_at(l);

		if (!is_overdue(holder) ||
		    holder->events->shares_delay(holder, p)) {
			newest_ms = age_ms(holder);
			n++;
		}
	}
	return n < p->all->max ||
	       newest_ms >= PERMIT_EXTRA_MS << KV_MIN(n - p->all->max, 32U);
}

static void grant(struct permit *p)
{
	list_remove(&p->link);
	list_push_back(&p->all->held, &p->link);
	p->state = PERMIT_HELD;
	p->since_ms = sched_now(p->all->sched);
}

static void serve_queue(struct sched_timer *timer)
{
	struct permits *all = kv_container_of(timer, struct permits, timer);
	struct list *l, *next;

	for (l = all->awaited.next; l != &all->awaited; l = next) {
		next = l->next;
		if (may_grant(permit_at(l))) {
			grant(permit_at(l));
			permit_at(l)->events->granted(permit_at(l));
		}
	}
	if (!permits_are_awaited(all)) {
		return;
	}
	for (l = all->held.next; l != &all->held; l = l->next) {
		struct permit *p = permit_at(l);

		if (is_overdue(p) && p->events->overdue != NULL) {
			p->events->overdue(p);
		}
	}
	sched_timer_start(all->sched, timer, LOOK_MS);
}

static void queue_changed(struct permits *all)
{
	if (permits_are_awaited(all)) {
		sched_timer_start(all->sched, &all->timer, 0);
	} else {
		sched_timer_stop(&all->timer);
	}
}

bool permits_are_scarce(const struct permits *all)
{
	return all->n_routes > all->max;
}

static void divide(struct permits *all)
{
	all->allowance = permits_are_scarce(all)
			     ? KV_MAX(ALLOWANCES / all->n_routes, ALLOWANCE_MIN)
			     : ALLOWANCE_UNLIMITED;
}

void permits_init(struct permits *all, struct sched *sched, unsigned max)
{
	*all = (struct permits){
	    .sched = sched, .max = max, .timer.fire = serve_queue};
	list_init(&all->held);
	list_init(&all->awaited);
}

void permit_join(struct permit *p, struct permits *all,
		 const struct permit_events *events)
{
	*p = (struct permit){.all = all, .events = events};
	list_init(&p->link);
	all->n_routes++;
	divide(all);
}

void permit_leave(struct permit *p)
{
	if (p->all != NULL) {
		permit_return(p);
		p->all->n_routes--;
		divide(p->all);
	}
}

bool permit_take(struct permit *p)
{
	if (p->state != PERMIT_NONE) {
		return p->state == PERMIT_HELD;
	}
	if (!permits_are_awaited(p->all) && may_grant(p)) {
		grant(p);
		return true;
	}
	p->state = PERMIT_AWAITED;
	list_push_back(&p->all->awaited, &p->link);
	queue_changed(p->all);
	return false;
}

void permit_return(struct permit *p)
{
	if (p->state != PERMIT_NONE) {
		p->state = PERMIT_NONE;
		list_remove(&p->link);
		queue_changed(p->all);
	}
}

bool permits_are_awaited(const struct permits *all)
{
	return !list_empty(&all->awaited);
}

/* All files count as one server: they probably share a disk. */
bool permits_same_server(const struct store *a, const struct store *b)
{
	const struct uri *x = store_uri(a), *y = store_uri(b);

	if (x->n_endpoints == 0 || y->n_endpoints == 0) {
		return x->n_endpoints == y->n_endpoints;
	}
	return strcmp(x->endpoints[0], y->endpoints[0]) == 0;
}
