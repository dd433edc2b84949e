/* loss.c: a target that has lost its data is compared in full, and `wait` does
 * not succeed before it is repaired. `wait` starts the same check as the
 * route's timer, which simulation/stories-loss tests. */
#include "tests/pairs/suite.h"

#include <stdio.h>

enum { KEYS = 20, LATER_KEYS = 12 };

enum activity {
	IDLE,
	BUSY, /* it copies other keys between the loss and the check */
	DOWN
};

static void delete_tree(struct suite *s)
{
	place_clear(s->place[TARGET], s->prefix[TARGET]);
}

static void wipe(struct suite *s)
{
	place_wipe(s->place[TARGET]);
}

static void restore(struct suite *s)
{
	place_restore(s->place[TARGET]);
}

static void await_repair(struct suite *s)
{
	CHECK(s, program_wait(&s->agent) == 0);
	CHECK(s, suite_same(s, NULL));
}

/* Keys that the route has never had, so no write meets a lost one. */
static void copy_new_keys(struct suite *s, unsigned from)
{
	char last[16], value[32];

	(void)snprintf(last, sizeof last, "/k%u", from + LATER_KEYS);
	(void)snprintf(value, sizeof value, "later-%u", from + LATER_KEYS);
	suite_fill(s, SOURCE, from, from + LATER_KEYS, "later");
	AWAIT(s, suite_is(s, TARGET, last, value));
}

/* A restored file looks like an edited one, which needs a person. */
static void overwrite_by_hand(struct suite *s)
{
	AWAIT(s, program_wait(&s->agent) == 1);
	suite_stop(s);
	suite_once(s, 0, NULL);
	suite_start(s, NULL);
}

static void loses(struct suite *s, void (*lose)(struct suite *s),
		  enum activity activity)
{
	static unsigned round;
	char value[32];

	(void)snprintf(value, sizeof value, "round%u", ++round);
	suite_fill(s, SOURCE, 3, 5, value);
	await_repair(s);
	if (activity == DOWN) {
		suite_stop(s);
	}
	lose(s);
	if (activity == DOWN) {
		suite_start(s, NULL);
	} else if (activity == BUSY) {
		copy_new_keys(s, round * 100);
	}
	if (lose == restore && s->kind[TARGET] == PLACE_DIR) {
		overwrite_by_hand(s);
	}
	await_repair(s);
}

static void target_loses_data(struct suite *s)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 2, "old");
	suite_follow(s, NULL);
	await_repair(s);
	delete_tree(s);
	await_repair(s);

	suite_fill(s, SOURCE, 1, KEYS, "old");
	await_repair(s);
	place_backup(s->place[TARGET]);
	loses(s, restore, BUSY);
	loses(s, delete_tree, IDLE);
	loses(s, restore, IDLE);
	loses(s, delete_tree, BUSY);
	loses(s, restore, DOWN);
	loses(s, wipe, IDLE);
	loses(s, delete_tree, DOWN);
	suite_stop(s);
}

const struct scenario scenarios_loss[] = {
    {"target_loses_data", target_loses_data, NULL},
    {NULL, NULL, NULL},
};
