/* line.c: one end far away, behind a line that delays, is thin, falls silent or
 * breaks. Nothing is lost, nothing counts as a conflict, and nothing is sent
 * again because it is slow.
 *
 *   agent --> line (tcp_proxy.h) --> the far end
 *       `---------------------------> the near end
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	FAR_MS = 50, /* each way */
	MANY = 300,
	/* A copy takes longer than a server may be silent. */
	LARGE = 8,
	BEHIND = 4, /* of them */
	LARGE_SIZE = 250000,
	THIN = 600000, /* bytes a second */
	NARROW = 50000,
};

/* A new route by a line that works, whatever was done to it before. */
static void route(struct suite *s, unsigned delay_ms, uint64_t rate)
{
	tcp_proxy_resume(&s->line);
	tcp_proxy_cut(&s->line);
	tcp_proxy_shape(&s->line, delay_ms, rate);
	suite_route(s);
}

static void mirrored(struct suite *s, unsigned n)
{
	suite_fill(s, SOURCE, 1, n, "old");
	suite_follow(s, NULL);
	suite_settled(s, 0);
}

/* Bytes that came through, to the agent from a far source, or from it to a far
 * target. */
static uint64_t moved(const struct suite *s)
{
	return s->far == SOURCE ? s->line.count->down : s->line.count->up;
}

/* /large/1 .. N: bytes that cannot be packed. */
static void put_large(struct suite *s, unsigned n, unsigned seed)
{
	static char value[LARGE_SIZE];

	for (unsigned i = 1; i <= n; i++) {
		char key[96];
		struct place_op op = {key, value, sizeof value};

		for (size_t b = 0; b < sizeof value; b++) {
			seed = seed * 1664525U + 1013904223U;
			value[b] = (char)(seed >> 24);
		}
		(void)snprintf(key, sizeof key, "%s/large/%u",
			       s->prefix[SOURCE], i);
		place_write(s->place[SOURCE], &op, 1);
	}
}

/* ---- slow -----------------------------------------------------------------*/

static void far_away(struct suite *s)
{
	route(s, FAR_MS, 0);
	mirrored(s, 200);
	suite_skip_log(s);
	suite_fill(s, SOURCE, 1, 150, "new");
	suite_clear(s, SOURCE, 151, 170);
	suite_fill(s, SOURCE, 301, 320, "late");
	suite_put(s, SOURCE, "/k160", "again");
	suite_settled(s, 0);
	CHECK(s, suite_is(s, TARGET, "/k160", "again"));
	CHECK(s, suite_count(s, TARGET) == 201);
	CHECK(s, !suite_logged(s, "\"msg\":\"reconcile"));
	suite_stop(s);
}

/* What LARGE values take, and less than one more; and nobody gave up waiting.
 * `once`: no value had to be sent twice. */
static void crossed(struct suite *s, uint64_t bytes, bool once)
{
	uint64_t one = LARGE_SIZE;

	if (s->kind[TARGET] == PLACE_CONSUL) {
		one = one * 4 / 3; /* base64 */
	}
	print_message("  %llu bytes for %llu\n", (unsigned long long)bytes,
		      (unsigned long long)one * LARGE);
	CHECK(s, !once || bytes < one * LARGE + one / 2);
	CHECK(s, !suite_logged(s, "\"msg\":\"trouble\""));
}

static void thin(struct suite *s)
{
	uint64_t before;

	route(s, 0, THIN);
	before = moved(s);
	put_large(s, LARGE, 1);
	suite_follow(s, NULL);
	AWAIT(s, suite_same(s, NULL));
	/* A source may be read more than once. */
	crossed(s, moved(s) - before, s->far == TARGET);
	before = moved(s);
	put_large(s, LARGE, 2);
	AWAIT(s, suite_same(s, NULL));
	/* What changes while a Consul is looked at is told once more. */
	crossed(s, moved(s) - before,
		s->far == TARGET && s->kind[SOURCE] != PLACE_CONSUL);
	tcp_proxy_shape(&s->line, 0, 0);
	suite_settled(s, 0);
	suite_stop(s);
}

/* ---- a small change behind large ones -------------------------------------*/

/* Puts a change while the first of the large ones is on a line that takes long
 * for it, and waits until the change is at the target. */
static void put_small_one(struct suite *s, uint64_t before)
{
	AWAIT(s, moved(s) - before > LARGE_SIZE / 10);
	suite_put(s, SOURCE, "/small", "1");
	tcp_proxy_shape(&s->line, 0, 0);
	AWAIT(s, suite_is(s, TARGET, "/small", "1"));
}

/* What was written in an order arrives in it. */
static void behind_large_ones(struct suite *s)
{
	uint64_t before;

	route(s, 0, 0);
	mirrored(s, 10);
	tcp_proxy_shape(&s->line, 0, NARROW);
	before = moved(s);
	put_large(s, BEHIND, 3);
	put_small_one(s, before);
	CHECK(s, suite_count(s, TARGET) == 10 + BEHIND + 1);
	suite_settled(s, 0);
	suite_stop(s);
}

/* A copy has no order: the change may go ahead of it. */
static void during_a_copy(struct suite *s)
{
	uint64_t before;

	route(s, 0, NARROW);
	suite_fill(s, SOURCE, 1, 10, "old");
	put_large(s, BEHIND, 4);
	before = moved(s);
	suite_start(s, NULL);
	put_small_one(s, before);
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == 10 + BEHIND + 1);
	suite_stop(s);
}

/* ---- silent, and broken ---------------------------------------------------*/

/* Longer than anybody waits for an answer. What was under way arrives when the
 * line is back: late, and from connections that the agent gave up. */
static void silent(struct suite *s)
{
	route(s, 0, 0);
	mirrored(s, 100);
	suite_skip_log(s);
	suite_fill(s, SOURCE, 1, 20, "before");
	tcp_proxy_stall(&s->line);
	suite_fill(s, SOURCE, 11, 30, "meanwhile");
	suite_clear(s, SOURCE, 31, 40);
	AWAIT(s, suite_trouble(s));
	tcp_proxy_resume(&s->line);
	suite_put(s, SOURCE, "/k2", "back");
	AWAIT(s, suite_is(s, TARGET, "/k2", "back"));
	suite_settled(s, 0);
	CHECK(s, !suite_logged(s, "is a different store"));
	suite_stop(s);
}

/* Every connection ends when so many bytes have come through; what was on the
 * way is lost, in both directions. */
static void cut_at(struct suite *s, uint64_t bytes)
{
	AWAIT(s, moved(s) >= bytes);
	tcp_proxy_cut(&s->line);
}

static void cut_in_first_copy(struct suite *s)
{
	struct program_status st;

	route(s, 10, 4 * THIN);
	suite_fill(s, SOURCE, 1, MANY, "v");
	put_large(s, LARGE, 5);
	suite_start(s, NULL);
	for (unsigned i = 0; i < 2; i++) {
		cut_at(s, moved(s) + LARGE_SIZE);
	}
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_settled(s, 0);
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.keys == MANY + LARGE && st.foreign == 0);
	suite_stop(s);
}

static void cut_in_stream(struct suite *s)
{
	char value[16];

	route(s, 10, 0);
	mirrored(s, 100);
	suite_skip_log(s);
	for (unsigned i = 0; i < 6; i++) {
		uint64_t before = moved(s);

		(void)snprintf(value, sizeof value, "w%u", i);
		if (i % 3 == 1) {
			tcp_proxy_mute(&s->line);
		} else if (i % 3 == 2) {
			tcp_proxy_deafen(&s->line);
		}
		suite_fill(s, SOURCE, 1, 100, value);
		suite_clear(s, SOURCE, 10 * i + 1, 10 * i + 5);
		suite_fill(s, SOURCE, 1001 + i, 1001 + i, value);
		if (i % 3 == 0) {
			cut_at(s, before + 500);
		} else {
			tcp_proxy_cut(&s->line);
		}
	}
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == 100 - 5 + 6);
	CHECK(s, !suite_logged(s, "is a different store"));
	suite_stop(s);
}

const struct scenario scenarios_line[] = {
    {"far_away", far_away, NULL},
    {"thin", thin, NULL},
    {"behind_large_ones", behind_large_ones, NULL},
    {"during_a_copy", during_a_copy, NULL},
    {"silent", silent, NULL},
    {"cut_in_first_copy", cut_in_first_copy, NULL},
    {"cut_in_stream", cut_in_stream, NULL},
    {NULL, NULL, NULL},
};
