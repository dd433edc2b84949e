/* raising.c: lets the requests that raise counters take turns. */
#include "store/internal/raising.h"

#define ASK_AGAIN_MS 100

static void go_fire(struct sched_timer *timer)
{
	struct raising_turn *turn =
	    kv_container_of(timer, struct raising_turn, timer);

	turn->go(turn);
}

static void ask_fire(struct sched_timer *timer)
{
	struct raising_turn *turn =
	    kv_container_of(timer, struct raising_turn, timer);

	raising_turn_take(turn, turn->steps);
}

static void join_line(struct raising_turn *turn)
{
	struct list *line = &turn->raising->raiser->line;

	list_init(&turn->link);
	list_push_back(line, &turn->link);
	turn->is_in_line = true;
	turn->timer.fire = go_fire;
	if (list_first(line) == &turn->link) {
		turn->go(turn);
	}
}

void raising_turn_take(struct raising_turn *turn, size_t steps)
{
	struct store_raising *r = turn->raising;
	size_t allowed = steps;

	PRE(steps > 0 && !turn->is_in_line);
	if (r != NULL && r->allow != NULL) {
		allowed = r->allow(r, steps);
	}
	turn->steps = allowed > 0 ? allowed : steps;
	if (r == NULL) {
		turn->go(turn);
	} else if (allowed > 0) {
		join_line(turn);
	} else {
		turn->timer.fire = ask_fire;
		sched_timer_start(turn->sched, &turn->timer, ASK_AGAIN_MS);
	}
}

void raising_turn_end(struct raising_turn *turn)
{
	struct list *line, *first;
	bool was_first;

	sched_timer_stop(&turn->timer);
	if (!turn->is_in_line) {
		return;
	}
	line = &turn->raising->raiser->line;
	was_first = list_first(line) == &turn->link;
	list_remove(&turn->link);
	turn->is_in_line = false;
	first = list_first(line);
	if (was_first && first != NULL) {
		struct raising_turn *next =
		    kv_container_of(first, struct raising_turn, link);

		sched_timer_start(next->sched, &next->timer, 0);
	}
}
