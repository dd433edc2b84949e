/* turns.c: limits how many routes of a process scan at once. A turn
 * that is given back passes to the next route in a task of its own, as the
 * caller may stand inside a callback of a route. */
#include "agent/upkeep/turns/turns.h"

static unsigned weight_of(const struct turn *turn)
{
	return KV_MAX(turn->weight, 1U);
}

/* Gives free turns to those who wait, in the order in which they asked. */
static void task_run(struct sched_task *task)
{
	struct turns *t = kv_container_of(task, struct turns, task);
	struct list *elem;

	while (t->n < t->max && (elem = list_pop_front(&t->waiting)) != NULL) {
		struct turn *turn = kv_container_of(elem, struct turn, link);

		t->n += weight_of(turn);
		turn->at = TURN_TAKEN;
		turn->begin(turn);
	}
}

void turns_init(struct turns *t, struct sched *sched, unsigned max)
{
	PRE(max > 0);
	*t = (struct turns){.sched = sched, .max = max};
	list_init(&t->waiting);
	t->task.run = task_run;
}

void turns_clear(struct turns *t)
{
	PRE(t->n == 0 && list_empty(&t->waiting));
	sched_unpost(&t->task);
}

bool turns_take(struct turns *t, struct turn *turn)
{
	if (turn->at == TURN_NONE && t->n < t->max && list_empty(&t->waiting)) {
		t->n += weight_of(turn);
		turn->at = TURN_TAKEN;
	} else if (turn->at == TURN_NONE) {
		turn->at = TURN_AWAITED;
		list_init(&turn->link);
		list_push_back(&t->waiting, &turn->link);
	}
	return turn->at == TURN_TAKEN;
}

void turns_promote(struct turns *t, struct turn *turn)
{
	PRE(turn->at == TURN_AWAITED);
	list_remove(&turn->link);
	list_push_front(&t->waiting, &turn->link);
}

void turns_force(struct turns *t, struct turn *turn)
{
	if (turn->at == TURN_AWAITED) {
		list_remove(&turn->link);
	}
	if (turn->at != TURN_TAKEN) {
		t->n += weight_of(turn);
		turn->at = TURN_TAKEN;
	}
}

void turns_give_back(struct turns *t, struct turn *turn)
{
	if (turn->at == TURN_AWAITED) {
		list_remove(&turn->link);
	} else if (turn->at == TURN_TAKEN) {
		PRE(t->n >= weight_of(turn));
		t->n -= weight_of(turn);
		if (!list_empty(&t->waiting)) {
			sched_post(t->sched, &t->task);
		}
	}
	turn->at = TURN_NONE;
}

bool turns_are_awaited(const struct turns *t)
{
	return !list_empty(&t->waiting);
}
