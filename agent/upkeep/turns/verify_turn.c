/* verify_turn.c: the turn of a route's `verify`. */
#include "agent/upkeep/turns/verify_turn.h"

#define TURN_MS ((uint64_t)30000)
/* A verify may need longer to get anywhere, as when it sorts the source or has
 * a slow link. Its next turn is then twice as long, up to about an hour. */
#define DOUBLINGS_MAX 7
/* How often a verify that is past its time checks whether others wait. */
#define LOOK_AGAIN_MS 1000
/* Audits read only names, and delay their routes' writes. */
#define AUDITS_MAX 32

static uint64_t length_ms(const struct verify_turn *t)
{
	return TURN_MS << t->doublings;
}

static void timer_fire(void *ctx)
{
	struct verify_turn *t = ctx;

	if (!verify_turn_is_wanted(t)) {
		scope_timer_start(t->scope, &t->timer, LOOK_AGAIN_MS,
				  timer_fire, t);
		return;
	}
	if (!t->is_long_enough && t->doublings < DOUBLINGS_MAX) {
		t->doublings++;
	}
	t->expired(t->ctx);
}

static void turn_begins(struct turn *turn)
{
	struct verify_turn *t = kv_container_of(turn, struct verify_turn, turn);

	t->granted(t->ctx);
}

void verify_turns_init(struct verify_turns *all, struct sched *sched,
		       unsigned max)
{
	for (size_t i = 0; i < VERIFY_QUEUES; i++) {
		turns_init(&all->queues[i], sched, max);
	}
	turns_init(&all->audits, sched, AUDITS_MAX);
}

void verify_turns_clear(struct verify_turns *all)
{
	for (size_t i = 0; i < VERIFY_QUEUES; i++) {
		turns_clear(&all->queues[i]);
	}
	turns_clear(&all->audits);
}

bool verify_turn_take(struct verify_turn *t, enum verify_queue kind,
		      bool is_urgent)
{
	struct turns *queue;

	if (t->all == NULL) {
		return true;
	}
	queue = &t->all->queues[kind];
	if (queue != t->queue) {
		verify_turn_give_back(t);
		t->queue = queue;
	}
	t->turn.begin = turn_begins;
	if (!turns_take(queue, &t->turn)) {
		if (is_urgent) {
			turns_promote(queue, &t->turn);
		}
		return false;
	}
	t->began_ms = sched_now(t->scope->sched);
	t->is_long_enough = false;
	scope_timer_start(t->scope, &t->timer, length_ms(t), timer_fire, t);
	return true;
}

void verify_turn_give_back(struct verify_turn *t)
{
	if (t->queue != NULL) {
		scope_timer_stop(&t->timer);
		turns_give_back(t->queue, &t->turn);
	}
}

void verify_turn_note_progress(struct verify_turn *t, bool is_complete)
{
	if (sched_now(t->scope->sched) - t->began_ms <= length_ms(t) / 2) {
		t->is_long_enough = true;
	}
	if (is_complete) {
		t->doublings = 0;
	}
}

bool verify_turn_is_wanted(const struct verify_turn *t)
{
	return t->queue != NULL && turns_are_awaited(t->queue);
}
