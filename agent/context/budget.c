/* budget.c: limits how many bytes, or keys, pass in a second. `credit`
 * counts thousandths of a byte, so that a millisecond adds exactly `rate` of
 * them. */
#include "agent/context/budget.h"

#define PARTS 1000

static int64_t full_credit(const struct budget *b)
{
	return (int64_t)(b->rate * PARTS);
}

static void refill(struct budget *b)
{
	uint64_t now = sched_now(b->sched);
	uint64_t passed = now - b->at_ms;
	uint64_t missing = (uint64_t)(full_credit(b) - b->credit);

	b->at_ms = now;
	if (b->rate == 0) {
		return;
	}
	if (passed > missing / b->rate) {
		b->credit = full_credit(b);
	} else {
		b->credit += (int64_t)(passed * b->rate);
	}
}

/* How long it takes until that many bytes may pass. */
static uint64_t wait_ms(const struct budget *b, size_t bytes)
{
	int64_t need = (int64_t)budget_most(b, bytes) * PARTS;

	if (b->rate == 0 || b->credit >= need) {
		return 0;
	}
	return ((uint64_t)(need - b->credit) + b->rate - 1) / b->rate;
}

static void pay(struct budget *b, size_t bytes)
{
	if (b->rate > 0) {
		b->credit -= (int64_t)bytes * PARTS;
	}
}

static void join_line(struct budget *b, struct budget_turn *turn)
{
	struct budget_clock *c = b->clock;

	if (c != NULL && list_empty(&b->line) && c->waiting++ == 0) {
		c->since_ms = sched_now(b->sched);
	}
	list_init(&turn->link);
	/* This puts it before the element that is given. */
	list_push_back(turn->urgent ? b->line.next->next : &b->line,
		       &turn->link);
	turn->waiting = true;
}

static void quit_line(struct budget *b, struct budget_turn *turn)
{
	struct budget_clock *c = b->clock;

	list_remove(&turn->link);
	turn->waiting = false;
	if (c != NULL && list_empty(&b->line) && --c->waiting == 0) {
		c->total_ms += sched_now(b->sched) - c->since_ms;
	}
}

uint64_t budget_waited_ms(const struct budget_clock *c, uint64_t now_ms)
{
	return c->total_ms + (c->waiting == 0 ? 0 : now_ms - c->since_ms);
}

/* Sets the timer for the first in line. */
static void start_timer(struct budget *b)
{
	struct list *first = list_first(&b->line);

	if (first == NULL) {
		sched_timer_stop(&b->timer);
		return;
	}
	sched_timer_start(
	    b->sched, &b->timer,
	    wait_ms(b,
		    kv_container_of(first, struct budget_turn, link)->bytes));
}

static void timer_fire(struct sched_timer *timer)
{
	struct budget *b = kv_container_of(timer, struct budget, timer);
	struct budget_turn *turn =
	    kv_container_of(list_first(&b->line), struct budget_turn, link);

	refill(b);
	if (wait_ms(b, turn->bytes) > 0) {
		start_timer(b);
		return;
	}
	quit_line(b, turn);
	pay(b, turn->bytes);
	start_timer(b);
	turn->go(turn);
}

void budget_init(struct budget *b, struct sched *sched,
		 struct budget_clock *clock, uint64_t rate)
{
	*b = (struct budget){
	    .sched = sched, .clock = clock, .at_ms = sched_now(sched)};
	list_init(&b->line);
	b->timer.fire = timer_fire;
	budget_set(b, rate);
}

void budget_clear(struct budget *b)
{
	PRE(!budget_is_awaited(b));
	sched_timer_stop(&b->timer);
}

void budget_set(struct budget *b, uint64_t rate)
{
	bool was_bounded = b->rate > 0;

	PRE(rate <= CONF_MAX_BYTES_MAX);
	refill(b);
	b->rate = rate;
	b->credit =
	    was_bounded ? KV_MIN(b->credit, full_credit(b)) : full_credit(b);
	start_timer(b);
}

bool budget_take(struct budget *b, struct budget_turn *turn, size_t bytes)
{
	PRE(!turn->waiting && turn->go != NULL);
	if (b->rate == 0) {
		return true;
	}
	refill(b);
	if (list_empty(&b->line) && wait_ms(b, bytes) == 0) {
		pay(b, bytes);
		return true;
	}
	turn->bytes = bytes;
	join_line(b, turn);
	start_timer(b);
	return false;
}

size_t budget_take_spare(struct budget *b, size_t bytes)
{
	if (b->rate == 0) {
		return bytes;
	}
	refill(b);
	if (!list_empty(&b->line) || b->credit < PARTS) {
		return 0;
	}
	bytes = KV_MIN(bytes, (size_t)(b->credit / PARTS));
	pay(b, bytes);
	return bytes;
}

void budget_leave(struct budget *b, struct budget_turn *turn)
{
	if (turn->waiting) {
		quit_line(b, turn);
		refill(b);
		start_timer(b);
	}
}

void budget_correct(struct budget *b, size_t taken, size_t used)
{
	if (b->rate == 0) {
		return;
	}
	refill(b);
	b->credit += ((int64_t)taken - (int64_t)used) * PARTS;
	b->credit = KV_MIN(b->credit, full_credit(b));
	start_timer(b);
}

size_t budget_most(const struct budget *b, size_t bytes)
{
	return b->rate == 0 ? bytes : (size_t)KV_MIN(bytes, b->rate);
}

bool budget_is_awaited(const struct budget *b)
{
	return b->line.next != NULL && !list_empty(&b->line);
}
