/* two.c: mirrors two real stores to each other while clients write to both, and
 * checks the result. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include <cmocka.h>

#include "tests/lib/integration/two.h"

static const char *const prefixes[] = {"/left", "/right/side"};

static uint32_t chance(struct two *t, uint32_t below)
{
	uint64_t x = t->rng += 0x9e3779b97f4a7c15U;

	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9U;
	x = (x ^ (x >> 27)) * 0x94d049bb133111ebU;
	return (uint32_t)((x ^ (x >> 31)) >> 16) % below;
}

/* ---- users ---------------------------------------------------------------*/

void two_write_key(struct two *t, enum two_side side, char class, unsigned key,
		   const char *value)
{
	char name[TWO_NAME_MAX];
	struct place_op op = {.key = name,
			      .value = *value == '\0' ? NULL : value,
			      .n = strlen(value)};

	(void)snprintf(name, sizeof name, "%s/%c/%u", prefixes[side], class,
		       key);
	place_write(t->place[side], &op, 1);
	t->writes[side]++;
}

/* A new value, or a delete of what is there. */
static void change(struct two *t, enum two_side side, char class, unsigned key,
		   struct two_last *last)
{
	if (last->value[0] != '\0' && chance(t, 4) == 0) {
		last->value[0] = '\0';
	} else {
		(void)snprintf(last->value, sizeof last->value, "%c%u-%lu",
			       "lr"[side], key, ++t->serial);
	}
	two_write_key(t, side, class, key, last->value);
}

void two_write_some(struct two *t, bool clash)
{
	enum two_side side = chance(t, 2) == 0 ? LEFT : RIGHT;
	unsigned key = chance(t, TWO_KEYS);

	if (clash && chance(t, 3) == 0) {
		/* Always a put: whether a key of both ends is there is not
		 * known here, and a delete of nothing is no change. */
		struct two_last *last = &t->both[side][key];

		(void)snprintf(last->value, sizeof last->value, "%c%u-%lu",
			       "lr"[side], key, ++t->serial);
		two_write_key(t, side, 'x', key, last->value);
		return;
	}
	change(t, side, "lr"[side], key, &t->mine[side][key]);
}

void two_write_for(struct two *t, unsigned ms, bool clash)
{
	const struct timespec pause = {.tv_nsec = 2 * 1000 * 1000};
	unsigned long long end = process_clock() + ms;

	while (process_clock() < end) {
		two_write_some(t, clash);
		(void)nanosleep(&pause, NULL);
	}
}

/* ---- looking -------------------------------------------------------------*/

/* A missing key gives an empty value. */
static void read_key(struct two *t, enum two_side side, char class,
		     unsigned key, char value[TWO_VALUE_MAX])
{
	char name[TWO_NAME_MAX];
	size_t n = 0;
	char *found;

	(void)snprintf(name, sizeof name, "%s/%c/%u", prefixes[side], class,
		       key);
	found = place_get(t->place[side], name, &n);
	value[0] = '\0';
	if (found != NULL) {
		(void)snprintf(value, TWO_VALUE_MAX, "%.*s", (int)n, found);
	}
	free(found);
}

bool two_has(struct two *t, enum two_side side, char class, unsigned key,
	     const char *want)
{
	char value[TWO_VALUE_MAX];

	read_key(t, side, class, key, value);
	return strcmp(value, want) == 0;
}

static void await_value(struct two *t, enum two_side side, char class,
			unsigned key, const char *want)
{
	unsigned long long end = process_clock() + TWO_SETTLE_MS;

	while (!two_has(t, side, class, key, want)) {
		if (process_clock() > end) {
			program_tell(&t->agent);
			fail_msg("/%c/%u never became '%s' at the %s", class,
				 key, want, side == LEFT ? "left" : "right");
		}
		process_nap();
	}
}

/* Both ends equal, and stay so for a second look. */
void two_settle(struct two *t)
{
	unsigned long long end = process_clock() + TWO_SETTLE_MS;
	unsigned equal = 0;

	while (equal < 2) {
		equal = program_diff(&t->agent, false) == 0 ? equal + 1 : 0;
		if (process_clock() > end) {
			program_tell(&t->agent);
			fail_msg("the two ends do not become equal");
		}
		process_nap();
	}
}

void two_expect_last(struct two *t)
{
	char value[TWO_VALUE_MAX];

	for (unsigned key = 0; key < TWO_KEYS; key++) {
		for (unsigned side = LEFT; side <= RIGHT; side++) {
			char class = "lr"[side];
			const char *want = t->mine[side][key].value;

			if (!two_has(t, (enum two_side)side, class, key,
				     want)) {
				fail_msg("/%c/%u is not '%s': a change was "
					 "lost",
					 class, key, want);
			}
		}
		read_key(t, LEFT, 'x', key, value);
		if (strcmp(value, t->both[LEFT][key].value) != 0 &&
		    strcmp(value, t->both[RIGHT][key].value) != 0) {
			fail_msg("/x/%u is '%s', which neither end wrote last",
				 key, value);
		}
	}
}

/* ---- the agent -----------------------------------------------------------*/

void two_start(struct two *t)
{
	const char *argv[] = {t->agent.path, "run", "-c", t->conf, NULL};

	program_start(&t->agent, argv);
}

static void write_conf(const struct two *t, const char *left, const char *right,
		       const char *more)
{
	FILE *f = fopen(t->conf, "w");

	assert_non_null(f);
	assert_true(fprintf(f,
			    "state: %s\n"
			    "routes:\n"
			    "  - name: there\n"
			    "    source: \"%s\"\n"
			    "    target: \"%s\"\n"
			    "    max_delete: 100%%\n%s"
			    "  - name: back\n"
			    "    source: \"%s\"\n"
			    "    target: \"%s\"\n"
			    "    max_delete: 100%%\n",
			    t->agent.state, left, right, more, right,
			    left) > 0);
	assert_int_equal(fclose(f), 0);
}

struct two *two_open(enum place_kind left, enum place_kind right,
		     const char *more)
{
	static struct two t;
	const char *given = getenv("KVTEST_SEED");
	uint32_t seed = 0;

	if (place_missing(left) != NULL || place_missing(right) != NULL) {
		print_message("SKIP: a server is missing\n");
		skip();
	}
	memset(&t, 0, sizeof t);
	assert_int_equal(getrandom(&seed, sizeof seed, 0), sizeof seed);
	t.rng = given == NULL ? seed : strtoull(given, NULL, 10);
	print_message("KVTEST_SEED=%llu\n", (unsigned long long)t.rng);
	temp_dir(t.dir, "two");
	t.place[LEFT] = place_open(left, "left", false);
	t.place[RIGHT] = place_open(right, "right", false);
	for (int side = LEFT; side <= RIGHT; side++) {
		place_uri(t.place[side], prefixes[side], t.uri[side]);
	}
	place_accept_open(left, right, t.uri[RIGHT]);
	place_accept_open(right, left, t.uri[LEFT]);
	t.agent.path = program_path();
	t.agent.source = t.uri[LEFT];
	t.agent.target = t.uri[RIGHT];
	(void)snprintf(t.agent.state, sizeof t.agent.state, "%.200s/state.db",
		       t.dir);
	(void)snprintf(t.agent.log, sizeof t.agent.log, "%.200s/agent.log",
		       t.dir);
	(void)snprintf(t.conf, sizeof t.conf, "%s/conf.yaml", t.dir);
	write_conf(&t, t.uri[LEFT], t.uri[RIGHT], more);
	return &t;
}

void two_lay_line(struct two *t, enum two_side far, unsigned delay_ms)
{
	char by[PLACE_URI_MAX];

	tcp_proxy_start(&t->line, place_port(t->place[far]));
	tcp_proxy_shape(&t->line, delay_ms, 0);
	place_uri_by(t->place[far], t->line.port, prefixes[far], by);
	place_accept_open(place_kind(t->place[far == LEFT ? RIGHT : LEFT]),
			  place_kind(t->place[far]), by);
	write_conf(t, far == LEFT ? by : t->uri[LEFT],
		   far == RIGHT ? by : t->uri[RIGHT], "");
}

void two_close(struct two *t)
{
	if (t->line.port > 0) {
		tcp_proxy_end(&t->line);
	}
	place_free(t->place[LEFT]);
	place_free(t->place[RIGHT]);
	temp_remove(t->dir);
}

/* ---- whole tests ---------------------------------------------------------*/

static void count_change(void *ctx, const char *name, const char *value,
			 size_t n)
{
	(void)name;
	(void)value;
	(void)n;
	(*(unsigned long *)ctx)++;
}

void two_no_echo(enum place_kind left, enum place_kind right,
		 enum two_side looked_at)
{
	struct two *t = two_open(left, right, "");
	unsigned long users, seen = 0;

	place_capture(t->place[looked_at], prefixes[looked_at]);
	for (unsigned i = 0; i < 40; i++) {
		two_write_some(t, false);
	}
	two_start(t);
	two_settle(t);
	two_write_for(t, 1500, false);
	two_settle(t);
	assert_int_equal(program_stop(&t->agent), 0);
	place_replay(t->place[looked_at], count_change, &seen);
	users = t->writes[LEFT] + t->writes[RIGHT];
	print_message("%lu changes by users, %lu seen at one end\n", users,
		      seen);
	assert_true(seen > 0);
	assert_true(seen <= users);
	two_expect_last(t);
	two_close(t);
}

/* By the class of the key: whose users write it. */
struct seen {
	unsigned long by[2];
};

static void count_side(void *ctx, const char *name, const char *value, size_t n)
{
	struct seen *seen = ctx;

	(void)value;
	(void)n;
	seen->by[name[1] == 'l' ? LEFT : RIGHT]++;
}

void two_no_echo_far(enum place_kind left, enum place_kind right,
		     enum two_side far)
{
	struct two *t = two_open(left, right, "");

	two_lay_line(t, far, 50);
	place_capture(t->place[LEFT], prefixes[LEFT]);
	place_capture(t->place[RIGHT], prefixes[RIGHT]);
	for (unsigned i = 0; i < 40; i++) {
		two_write_some(t, false);
	}
	two_start(t);
	two_settle(t);
	two_write_for(t, 1500, false);
	two_settle(t);
	assert_int_equal(program_stop(&t->agent), 0);
	for (unsigned side = LEFT; side <= RIGHT; side++) {
		unsigned other = LEFT + RIGHT - side;
		struct seen seen = {{0, 0}};

		place_replay(t->place[side], count_side, &seen);
		print_message("%lu own changes, %lu carried of %lu\n",
			      seen.by[side], seen.by[other], t->writes[other]);
		assert_int_equal(seen.by[side], t->writes[side]);
		assert_true(seen.by[other] > 0);
		assert_true(seen.by[other] <= t->writes[other]);
	}
	two_expect_last(t);
	two_close(t);
}

void two_turns(enum place_kind left, enum place_kind right)
{
	struct two *t = two_open(left, right, "");
	char value[TWO_VALUE_MAX];

	two_start(t);
	for (unsigned turn = 0; turn < 12; turn++) {
		enum two_side side = turn % 2 == 0 ? LEFT : RIGHT;

		(void)snprintf(value, sizeof value, "turn %u", turn);
		if (turn % 5 == 4) {
			value[0] = '\0'; /* a delete takes its turn, too */
		}
		two_write_key(t, side, 't', 0, value);
		await_value(t, side == LEFT ? RIGHT : LEFT, 't', 0, value);
		assert_true(two_has(t, side, 't', 0, value));
	}
	two_settle(t);
	assert_int_equal(program_stop(&t->agent), 0);
	two_close(t);
}

/* One life ends at a point, the next one at any instant. */
static void live(struct two *t, unsigned life)
{
	static const char *const points[] = {
	    "apply.intent_saved", "apply.write_sent", "apply.write_answered",
	    "apply.save", "apply.saved"};
	unsigned long long end = process_clock() + TWO_SETTLE_MS;
	char text[64];

	if (life % 2 == 1) {
		two_start(t);
		two_write_for(t, 20 + chance(t, 600), true);
		program_kill(&t->agent);
		return;
	}
	(void)snprintf(text, sizeof text, "%s:%u=kill",
		       points[chance(t, KV_COUNT(points))], 1 + chance(t, 9));
	t->agent.points = text;
	two_start(t);
	while (!program_was_killed(&t->agent)) {
		assert_true(process_clock() < end);
		two_write_for(t, 10, true);
	}
	t->agent.points = NULL;
}

void two_under_kills(enum place_kind left, enum place_kind right,
		     unsigned lives)
{
	struct two *t = two_open(left, right, "");

	for (unsigned i = 0; i < 100; i++) {
		two_write_some(t, true);
	}
	for (unsigned life = 0; life < lives; life++) {
		live(t, life);
		two_write_for(t, chance(t, 40), true);
	}
	two_start(t);
	two_settle(t);
	assert_int_equal(program_stop(&t->agent), 0);
	two_expect_last(t);
	two_close(t);
}

static unsigned count_in(const char *text, const char *what)
{
	unsigned n = 0;

	while ((text = strstr(text, what)) != NULL) {
		text += strlen(what);
		n++;
	}
	return n;
}

/* The two of the start, and no other one. */
static void expect_no_reconcile(struct two *t)
{
	char *log = temp_read(t->agent.log);

	assert_non_null(log);
	if (count_in(log, "\"reconciled\"") > 2) {
		program_tell(&t->agent);
		fail_msg("a reconcile was needed");
	}
	free(log);
}

static bool is_there(struct place *p, const char *name)
{
	size_t n;
	char *value = place_get(p, name, &n);
	bool there = value != NULL;

	free(value);
	return there;
}

void two_gone_at_once(enum place_kind left, enum place_kind right)
{
	struct two *t = two_open(left, right, "");
	unsigned long long end;
	char name[TWO_NAME_MAX];

	two_start(t);
	two_write_key(t, LEFT, 'l', 0, "first");
	await_value(t, RIGHT, 'l', 0, "first");
	for (unsigned key = 0; key < 3 * TWO_KEYS; key++) {
		(void)snprintf(name, sizeof name, "%s/g/%u", prefixes[RIGHT],
			       key);
		two_write_key(t, LEFT, 'g', key, "soon gone");
		end = process_clock() + TWO_SETTLE_MS;
		while (!is_there(t->place[RIGHT], name)) {
			if (process_clock() > end) {
				program_tell(&t->agent);
				fail_msg("%s never arrived", name);
			}
		}
		two_write_key(t, RIGHT, 'g', key, "");
	}
	two_settle(t);
	for (unsigned key = 0; key < 3 * TWO_KEYS; key++) {
		assert_true(two_has(t, LEFT, 'g', key, ""));
		assert_true(two_has(t, RIGHT, 'g', key, ""));
	}
	assert_int_equal(program_stop(&t->agent), 0);
	expect_no_reconcile(t);
	two_close(t);
}
