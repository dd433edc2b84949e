/* young.c: the keys whose creation the route has watched within the last
 * minute. */
#include "agent/context/keys/young.h"

#define YOUNG_MS 60000
/* A full table is emptied, which only costs those keys their exemption. */
#define KEYS_MAX 131072

static bool is_young(const void *until_ms, const void *now_ms)
{
	return until_ms != NULL &&
	       *(const uint64_t *)until_ms > *(const uint64_t *)now_ms;
}

static void maybe_clear(struct sched_timer *timer)
{
	struct young_keys *y = kv_container_of(timer, struct young_keys, timer);

	if (sched_now(y->sched) < y->last_until_ms) {
		sched_timer_start(y->sched, timer, YOUNG_MS);
	} else {
		young_clear(y);
	}
}

void young_add(struct young_keys *y, struct sched *sched, struct slice key,
	       uint64_t created_ms)
{
	if (y->until_ms.n >= KEYS_MAX) {
		key_table_clear(&y->until_ms);
	}
	y->last_until_ms = created_ms + YOUNG_MS;
	*(uint64_t *)key_table_add_pruning(&y->until_ms, key, is_young,
					   &created_ms) = y->last_until_ms;
	if (!sched_timer_running(&y->timer)) {
		y->sched = sched;
		y->timer.fire = maybe_clear;
		sched_timer_start(sched, &y->timer, YOUNG_MS);
	}
}

void young_drop(struct young_keys *y, struct slice key)
{
	if (key_table_has(&y->until_ms, key)) {
		*(uint64_t *)key_table_add(&y->until_ms, key) = 0;
	}
}

bool young_has(const struct young_keys *y, struct slice key, uint64_t now_ms)
{
	return is_young(key_table_find(&y->until_ms, key), &now_ms);
}

void young_clear(struct young_keys *y)
{
	sched_timer_stop(&y->timer);
	key_table_clear(&y->until_ms);
}
