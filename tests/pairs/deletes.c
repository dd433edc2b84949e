/* deletes.c: deletes that are told are carried out; deletes that are inferred
 * from absence pass a fuse.
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>

/* A new route with N keys mirrored, at rest. */
static void mirrored(struct suite *s, unsigned n)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, n, "v");
	suite_once(s, 0, NULL);
	CHECK(s, suite_count(s, TARGET) == n);
}

/* Keys of the source go, and nobody can tell of it. */
static void lose(struct suite *s, unsigned from, unsigned to)
{
	suite_clear(s, SOURCE, from, to);
	place_compact(s->place[SOURCE]);
}

static bool not_held(struct suite *s)
{
	struct program_status st;

	return program_status(&s->agent, &st) && !st.held;
}

/* A person empties the prefix while the agent runs. */
static void all_at_once(struct suite *s)
{
	mirrored(s, 200);
	suite_follow(s, NULL);
	/* ZooKeeper reports no deletes that come before the watch is set. */
	suite_put(s, SOURCE, "/k1", "watched");
	AWAIT(s, suite_is(s, TARGET, "/k1", "watched"));
	place_clear(s->place[SOURCE], s->prefix[SOURCE]);
	if (source_tells_deletes(s)) {
		AWAIT(s, suite_count(s, TARGET) == 0);
		CHECK(s, not_held(s));
	} else {
		AWAIT(s, suite_held(s));
		CHECK(s, suite_count(s, TARGET) == 200);
		suite_stop(s);
		suite_once(s, 1, NULL);
		CHECK(s, suite_count(s, TARGET) == 200);
		suite_once(s, 0, "--max-delete", "100%", NULL);
		CHECK(s, suite_count(s, TARGET) == 0);
		suite_follow(s, NULL);
	}
	suite_put(s, SOURCE, "/k1", "again");
	AWAIT(s, suite_is(s, TARGET, "/k1", "again"));
	suite_settled(s, 0);
	suite_stop(s);
}

/* Less than the fuse minds: 60 of 300, by any source. */
static void some_at_once(struct suite *s)
{
	mirrored(s, 300);
	suite_follow(s, NULL);
	suite_clear(s, SOURCE, 11, 70);
	AWAIT(s, suite_count(s, TARGET) == 240);
	CHECK(s, not_held(s));
	suite_settled(s, 0);
	suite_stop(s);
}

static void told_while_down(struct suite *s)
{
	mirrored(s, 200);
	place_clear(s->place[SOURCE], s->prefix[SOURCE]);
	suite_put(s, SOURCE, "/k1", "new");
	suite_follow(s, NULL);
	AWAIT(s, suite_count(s, TARGET) == 1);
	CHECK(s, not_held(s));
	suite_settled(s, 0);
	suite_stop(s);
}

/* One pass ends with CODE, and the keys went only when that is 0. */
static void threshold(struct suite *s, unsigned keys, unsigned lost, int code,
		      const char *max)
{
	unsigned left = code == 0 ? keys - lost : keys;

	mirrored(s, keys);
	lose(s, 1, lost);
	suite_once(s, code, max == NULL ? NULL : "--max-delete", max, NULL);
	CHECK(s, suite_count(s, TARGET) == left);
	if (code != 0) {
		CHECK(s, !not_held(s));
		suite_once(s, code, max == NULL ? NULL : "--max-delete", max,
			   NULL);
		CHECK(s, suite_count(s, TARGET) == left);
	}
}

static void absence_is_doubted(struct suite *s)
{
	threshold(s, 100, 50, 0, NULL);
	threshold(s, 100, 51, 1, NULL);
}

/* What does not depend on the other end. */
static bool when_same_kind(const struct suite *s)
{
	return s->kind[SOURCE] == s->kind[TARGET];
}

static void where_the_fuse_blows(struct suite *s)
{
	threshold(s, 300, 60, 0, NULL);
	threshold(s, 300, 61, 1, NULL);
	threshold(s, 10, 10, 1, NULL);
	threshold(s, 20, 5, 0, "5");
	threshold(s, 20, 6, 1, "5");
	threshold(s, 20, 2, 0, "10%");
	threshold(s, 20, 3, 1, "10%");
}

static void held_until_it_comes_back(struct suite *s)
{
	mirrored(s, 100);
	lose(s, 1, 100);
	suite_once(s, 1, NULL);
	CHECK(s, suite_count(s, TARGET) == 100);
	suite_fill(s, SOURCE, 1, 99, "v");
	/* The key that has not returned goes on waiting. */
	suite_once(s, 1, NULL);
	CHECK(s, suite_count(s, TARGET) == 100);
	suite_once(s, 0, "--max-delete", "1", NULL);
	CHECK(s, suite_count(s, TARGET) == 99);
	CHECK(s, not_held(s));
	suite_settled(s, 0);
	lose(s, 1, 99);
	suite_start(s, NULL);
	AWAIT(s, suite_held(s));
	CHECK(s, suite_count(s, TARGET) == 99);
	suite_fill(s, SOURCE, 1, 99, "v");
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_settled(s, 0);
	suite_stop(s);
	lose(s, 1, 99);
	suite_once(s, 0, "--max-delete", "100%", NULL);
	CHECK(s, suite_count(s, TARGET) == 0);
}

/* An application writes to the emptied source, after kvmirror has looked and
 * before. */
static void held_despite_new_keys(struct suite *s)
{
	mirrored(s, 4);
	lose(s, 1, 4);
	suite_once(s, 1, NULL);
	suite_put(s, SOURCE, "/new", "1");
	suite_once(s, 1, NULL);
	CHECK(s, suite_count(s, TARGET) == 5);

	mirrored(s, 10);
	lose(s, 1, 10);
	suite_fill(s, SOURCE, 101, 160, "v");
	suite_once(s, 1, NULL);
	CHECK(s, suite_count(s, TARGET) == 70);
}

/* While deletes wait for a person, everything else goes on. */
static void held_and_going_on(struct suite *s)
{
	mirrored(s, 200);
	lose(s, 1, 120);
	if (s->kind[SOURCE] == PLACE_ZK) {
		/* A server that ran on would prove that they were deleted. */
		place_kill(s->place[SOURCE]);
		place_restart(s->place[SOURCE]);
	}
	suite_start(s, NULL);
	AWAIT(s, suite_held(s));
	suite_put(s, SOURCE, "/k150", "changed");
	suite_put(s, SOURCE, "/more", "put");
	suite_del(s, SOURCE, "/k160");
	AWAIT(s, suite_is(s, TARGET, "/more", "put"));
	AWAIT(s, suite_is(s, TARGET, "/k150", "changed"));
	AWAIT(s, suite_is(s, TARGET, "/k160", NULL));
	CHECK(s, suite_count(s, TARGET) == 200);
	CHECK(s, suite_listed(s, "held", "/k1"));
	/* One that comes back waits no more. */
	suite_put(s, SOURCE, "/k1", "back");
	AWAIT(s, suite_is(s, TARGET, "/k1", "back"));
	AWAIT(s, !suite_listed(s, "held", "/k1"));
	CHECK(s, suite_held(s));
	suite_stop(s);
	suite_start(s, NULL);
	AWAIT(s, suite_held(s));
	CHECK(s, suite_count(s, TARGET) == 200);
	suite_stop(s);
	/* The person has looked. */
	suite_start(s, "--max-delete", "120", NULL);
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == 81);
	suite_stop(s);
}

/* A bound that was given holds for foreign keys, too; whatever it says, an
 * empty source takes nothing with it. */
static void bounds_hold_for_all(struct suite *s)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 23, "v");
	suite_put(s, TARGET, "/f1", "foreign");
	suite_put(s, TARGET, "/f2", "foreign");
	suite_once(s, 1, "--delete", "all", "--max-delete", "0", NULL);
	CHECK(s, suite_count(s, TARGET) == 25);
	CHECK(s, suite_listed(s, "held", "/f1"));
	suite_once(s, 1, "--delete", "all", "--max-delete", "1", NULL);
	CHECK(s, suite_count(s, TARGET) == 25);
	suite_once(s, 0, "--delete", "all", "--max-delete", "2", NULL);
	CHECK(s, suite_count(s, TARGET) == 23);
	lose(s, 1, 23);
	suite_once(s, 1, "--max-delete", "500", NULL);
	CHECK(s, suite_count(s, TARGET) == 23);
	suite_once(s, 0, "--max-delete", "100%", NULL);
	CHECK(s, suite_count(s, TARGET) == 0);
}

/* Neighbours that a filter leaves out do not make the loss a small one. */
static void neighbours_do_not_count(struct suite *s)
{
	char name[32];
	char in[64];

	suite_route(s);
	suite_fill(s, SOURCE, 1, 600, "neighbour");
	for (unsigned i = 1; i <= 60; i++) {
		(void)snprintf(name, sizeof name, "/in/%u", i);
		suite_put(s, SOURCE, name, "v");
	}
	suite_follow(s, "--include", "/in/**", NULL);
	AWAIT(s, suite_count(s, TARGET) == 60);
	(void)snprintf(in, sizeof in, "%s/in", s->prefix[SOURCE]);
	place_clear(s->place[SOURCE], in);
	if (source_tells_deletes(s)) {
		/* Between two ZooKeepers, /in stays, since it may be a queue.
		 */
		unsigned parents =
		    s->kind[SOURCE] == PLACE_ZK && s->kind[TARGET] == PLACE_ZK
			? 1
			: 0;

		AWAIT(s, suite_count(s, TARGET) == parents);
	} else {
		AWAIT(s, suite_held(s));
		CHECK(s, suite_count(s, TARGET) == 60);
	}
	/* Neighbours alone may go, as many as they are. */
	suite_clear(s, SOURCE, 1, 600);
	suite_put(s, SOURCE, "/in/more", "v");
	AWAIT(s, suite_is(s, TARGET, "/in/more", "v"));
	suite_stop(s);
}

/* Is the mirrored key there afterwards, and the foreign one? */
static void policy(struct suite *s, const char *delete, bool k, bool foreign)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 3, "old");
	suite_put(s, TARGET, "/f1", "foreign");
	suite_follow(s, "--delete", delete, NULL);
	AWAIT(s, suite_same(s, "/f1"));
	suite_del(s, SOURCE, "/k1");
	suite_put(s, SOURCE, "/k3", "seen");
	AWAIT(s, suite_is(s, TARGET, "/k3", "seen"));
	AWAIT(s, suite_is(s, TARGET, "/k1", k ? "old-1" : NULL));
	suite_stop(s);
	suite_del(s, SOURCE, "/k2");
	place_compact(s->place[SOURCE]);
	suite_once(s, 0, "--delete", delete, NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", k ? "old-1" : NULL));
	CHECK(s, suite_is(s, TARGET, "/k2", k ? "old-2" : NULL));
	CHECK(s, suite_is(s, TARGET, "/f1", foreign ? "foreign" : NULL));
	CHECK(s, suite_is(s, TARGET, "/k3", "seen"));
}

static void policies(struct suite *s)
{
	policy(s, "owned", false, true);
	policy(s, "never", true, true);
	policy(s, "all", false, false);
}

const struct scenario scenarios_deletes[] = {
    {"all_at_once", all_at_once, NULL},
    {"some_at_once", some_at_once, NULL},
    {"told_while_down", told_while_down, when_source_tells_past},
    {"absence_is_doubted", absence_is_doubted, NULL},
    {"where_the_fuse_blows", where_the_fuse_blows, when_same_kind},
    {"held_until_it_comes_back", held_until_it_comes_back, NULL},
    {"held_despite_new_keys", held_despite_new_keys, NULL},
    {"held_and_going_on", held_and_going_on, when_same_kind},
    {"bounds_hold_for_all", bounds_hold_for_all, when_same_kind},
    {"neighbours_do_not_count", neighbours_do_not_count, when_same_kind},
    {"policies", policies, NULL},
    {NULL, NULL, NULL},
};
