/* test_two_way.c: pairs of files and etcd servers: see two.h; and what `run`
 * says of pairs that cannot be. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/integration/two.h"

/* Both ends have it, and differ: the named side wins, at both ends. */
static void prefers(const char *more, enum two_side winner)
{
	struct two *t = two_open(PLACE_SQLITE, PLACE_SQLITE, more);
	const char *const values[] = {"from the left", "from the right"};

	for (unsigned key = 0; key < 3; key++) {
		two_write_key(t, LEFT, 'x', key, values[LEFT]);
		two_write_key(t, RIGHT, 'x', key, values[RIGHT]);
	}
	two_start(t);
	two_settle(t);
	for (unsigned key = 0; key < 3; key++) {
		assert_true(two_has(t, LEFT, 'x', key, values[winner]));
	}
	/* Changed at both ends while nobody looked. */
	program_kill(&t->agent);
	two_write_key(t, LEFT, 'x', 0, "left again");
	two_write_key(t, RIGHT, 'x', 0, "right again");
	two_write_key(t, LEFT, 'x', 1, "");
	two_write_key(t, RIGHT, 'x', 2, "");
	two_start(t);
	two_settle(t);
	assert_true(two_has(t, RIGHT, 'x', 0,
			    winner == LEFT ? "left again" : "right again"));
	/* One end only: that one's change crosses, whoever is preferred. */
	assert_true(two_has(t, RIGHT, 'x', 1, ""));
	assert_true(two_has(t, LEFT, 'x', 2, ""));
	assert_int_equal(program_stop(&t->agent), 0);
	two_close(t);
}

static void no_echo_between_files(void **state)
{
	(void)state;
	two_no_echo(PLACE_SQLITE, PLACE_SQLITE, RIGHT);
}

static void no_echo_with_etcd(void **state)
{
	(void)state;
	two_no_echo(PLACE_ETCD, PLACE_ETCD, RIGHT);
	two_no_echo(PLACE_SQLITE, PLACE_ETCD, LEFT);
}

static void turns_are_taken(void **state)
{
	(void)state;
	two_turns(PLACE_SQLITE, PLACE_SQLITE);
	two_turns(PLACE_SQLITE, PLACE_ETCD);
	two_turns(PLACE_ETCD, PLACE_ETCD);
}

static void kills_lose_nothing(void **state)
{
	(void)state;
	two_under_kills(PLACE_SQLITE, PLACE_SQLITE, 12);
	two_under_kills(PLACE_ETCD, PLACE_SQLITE, 8);
	two_under_kills(PLACE_ETCD, PLACE_ETCD, 8);
}

static void the_preferred_side_wins(void **state)
{
	(void)state;
	prefers("", LEFT);
	prefers("    prefer: target\n", RIGHT);
}

/* Whatever was deleted at the other side while nobody looked, and be it all
 * that there was, is no other store: the deletes are newer, and win. */
static void all_deleted(enum place_kind left, enum place_kind right)
{
	struct two *t = two_open(left, right, "");

	for (unsigned key = 0; key < 20; key++) {
		two_write_key(t, LEFT, 'x', key, "a value");
	}
	two_start(t);
	two_settle(t);
	program_kill(&t->agent);
	for (unsigned key = 0; key < 20; key++) {
		two_write_key(t, RIGHT, 'x', key, "");
	}
	two_write_key(t, RIGHT, 'y', 0, "a new one");
	two_start(t);
	two_settle(t);
	for (unsigned key = 0; key < 20; key++) {
		assert_true(two_has(t, LEFT, 'x', key, ""));
	}
	assert_true(two_has(t, LEFT, 'y', 0, "a new one"));
	assert_int_equal(program_stop(&t->agent), 0);
	two_close(t);
}

static void deletes_of_all_win(void **state)
{
	(void)state;
	all_deleted(PLACE_SQLITE, PLACE_SQLITE);
	all_deleted(PLACE_ETCD, PLACE_ETCD);
}

/* The fuse as it is by default. */
static void write_plain_conf(const struct two *t)
{
	FILE *f = fopen(t->conf, "w");

	assert_non_null(f);
	(void)fprintf(f,
		      "state: %s\nroutes:\n"
		      "  - {name: there, source: \"%s\", target: \"%s\"}\n"
		      "  - {name: back, source: \"%s\", target: \"%s\"}\n",
		      t->agent.state, t->uri[LEFT], t->uri[RIGHT],
		      t->uri[RIGHT], t->uri[LEFT]);
	assert_int_equal(fclose(f), 0);
}

static bool is_held(const struct two *t)
{
	char *log = temp_read(t->agent.log);
	bool held = log != NULL && strstr(log, "held") != NULL;

	free(log);
	return held;
}

/* More keys than the fuse lets go one by one. */
static void a_wiped_side_takes_nothing(void **state)
{
	static const char classes[] = "lrxy";
	struct two *t = two_open(PLACE_SQLITE, PLACE_SQLITE, "");
	unsigned long long end;

	(void)state;
	write_plain_conf(t);
	for (unsigned i = 0; i < 4 * TWO_KEYS; i++) {
		two_write_key(t, LEFT, classes[i % 4], i / 4, "a value");
	}
	two_start(t);
	two_settle(t);
	program_kill(&t->agent);
	place_wipe(t->place[LEFT]);
	two_start(t);
	for (end = process_clock() + TWO_SETTLE_MS;
	     !is_held(t) && process_clock() < end;) {
		process_nap();
	}
	assert_true(is_held(t));
	assert_int_equal(program_stop(&t->agent), 0);
	for (unsigned i = 0; i < 4 * TWO_KEYS; i++) {
		assert_true(
		    two_has(t, RIGHT, classes[i % 4], i / 4, "a value"));
	}
	two_close(t);
}

/* run_refused: `run` ends with 2 and says TEXT. */
static void run_refused(struct two *t, const char *text)
{
	const char *argv[] = {t->agent.path, "run", "-c", t->conf, NULL};
	char *log;

	assert_int_equal(process_run(argv, t->agent.log, TWO_SETTLE_MS), 2);
	log = temp_read(t->agent.log);
	assert_non_null(log);
	assert_non_null(strstr(log, text));
	free(log);
}

static void rings_are_refused(void **state)
{
	struct two *t = two_open(PLACE_SQLITE, PLACE_SQLITE, "");
	FILE *f = fopen(t->conf, "w");

	(void)state;
	assert_non_null(f);
	(void)fprintf(f,
		      "state: %s\nroutes:\n"
		      "  - {name: a, source: \"%s\", target: \"%s\"}\n"
		      "  - {name: b, source: \"%s\", target: \"%s-3\"}\n"
		      "  - {name: c, source: \"%s-3\", target: \"%s\"}\n",
		      t->agent.state, t->uri[LEFT], t->uri[RIGHT],
		      t->uri[RIGHT], t->uri[LEFT], t->uri[LEFT], t->uri[LEFT]);
	assert_int_equal(fclose(f), 0);
	run_refused(t, "form a cycle");
	two_close(t);
}

/* The second direction cannot be opened yet, as its source is not there: the
 * first one waits, although it could run. */
static void both_begin_together(void **state)
{
	struct two *t = two_open(PLACE_SQLITE, PLACE_SQLITE, "");
	FILE *f = fopen(t->conf, "w");
	char *log;

	(void)state;
	assert_non_null(f);
	/* `there` makes the file that `back` reads, but a moment too late. */
	(void)fprintf(f,
		      "state: %s\nroutes:\n"
		      "  - {name: back, source: \"sqlite:%s/new?prefix=/n\", "
		      "target: \"%s\"}\n"
		      "  - {name: there, source: \"%s\", "
		      "target: \"sqlite:%s/new?prefix=/n\"}\n",
		      t->agent.state, t->dir, t->uri[LEFT], t->uri[LEFT],
		      t->dir);
	assert_int_equal(fclose(f), 0);
	(void)snprintf(t->uri[RIGHT], sizeof t->uri[RIGHT],
		       "sqlite:%.200s/new?prefix=/n", t->dir);
	two_write_key(t, LEFT, 'l', 0, "a value");
	two_start(t);
	two_settle(t); /* so the new file has what the left end has */
	assert_true(two_has(t, LEFT, 'l', 0, "a value"));
	assert_int_equal(program_stop(&t->agent), 0);
	log = temp_read(t->agent.log);
	assert_non_null(log);
	assert_non_null(strstr(log, "waiting for the other direction"));
	assert_null(strstr(log, "the other direction was added"));
	free(log);
	two_close(t);
}

static void two_preferred_sides_are_refused(void **state)
{
	struct two *t =
	    two_open(PLACE_SQLITE, PLACE_SQLITE, "    prefer: source\n");
	FILE *f = fopen(t->conf, "a");

	(void)state;
	assert_non_null(f);
	(void)fputs("    prefer: source\n", f);
	assert_int_equal(fclose(f), 0);
	run_refused(t, "different stores");
	two_close(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_preferred_side_wins),
	    cmocka_unit_test(a_wiped_side_takes_nothing),
	    cmocka_unit_test(deletes_of_all_win),
	    cmocka_unit_test(no_echo_between_files),
	    cmocka_unit_test(no_echo_with_etcd),
	    cmocka_unit_test(turns_are_taken),
	    cmocka_unit_test(kills_lose_nothing),
	    cmocka_unit_test(both_begin_together),
	    cmocka_unit_test(rings_are_refused),
	    cmocka_unit_test(two_preferred_sides_are_refused),
	};

	cmocka_set_test_filter(getenv("KVTEST_ONLY"));
	return cmocka_run_group_tests(tests, NULL, NULL);
}
