/* crash.c: the agent, or a server, is killed (-9) while a writer changes the
 * source; then both sides must be equal, no conflict may have been invented,
 * and no key may have gone back at the target.
 *
 *   round: a new prefix at the target, a new state file
 *     life: agent starts -> writer writes -> the agent ends at a point
 *     end: writer rests -> equal -> SIGTERM -> status, diff --owned,
 *          the target's capture against the source's history
 *
 * Each step between two saves has a point (store/base/point.h), and a life that
 * ends there: in the first copy, and in the stream. Some more lives end at any
 * instant. What is left to chance is seeded by $KVTEST_SEED; the seed is
 * printed.
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "tests/lib/integration/history.h"

enum {
	KEYS = 3000,
	TXN_MAX = 100,
	HOT_KEYS = 64,
	SPAN_MS = 150,	     /* before a kill at any instant */
	OUTAGE_SPAN_MS = 300 /* until a server is back */
};

struct crash {
	struct suite *s;
	struct source_history history;
	uint64_t rng;
	uint32_t stamp;
	uint32_t *stamps; /* per key: the transaction that has it */
	char source[32];  /* its prefix: one for all rounds */
	bool source_down;
	bool compacts; /* the source forgets its history now and then */
	unsigned at_points, at_instants, of_servers;
	unsigned long transactions;
};

/* ---- chance ---------------------------------------------------------------*/

static uint32_t chance(struct crash *c, uint32_t below)
{
	uint64_t x = c->rng += 0x9e3779b97f4a7c15U;

	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9U;
	x = (x ^ (x >> 27)) * 0x94d049bb133111ebU;
	return (uint32_t)((x ^ (x >> 31)) >> 16) % below;
}

static uint64_t choose_seed(void)
{
	const char *given = getenv("KVTEST_SEED");
	uint32_t seed = 0;

	if (given != NULL) {
		return strtoull(given, NULL, 10);
	}
	assert_int_equal(getrandom(&seed, sizeof seed, 0), sizeof seed);
	return seed;
}

/* ---- the writer -----------------------------------------------------------*/

struct txn {
	struct place_op ops[TXN_MAX];
	uint32_t keys[TXN_MAX];
	char names[TXN_MAX][HISTORY_KEY_MAX + 32];
	char values[TXN_MAX][HISTORY_VALUE_MAX];
	size_t n;
};

static void txn_add(struct crash *c, struct txn *t, uint32_t key, bool gone)
{
	char name[HISTORY_KEY_MAX];
	struct place_op *op = &t->ops[t->n];

	history_name(key, name);
	(void)snprintf(t->names[t->n], sizeof t->names[t->n], "%s%s", c->source,
		       name);
	op->key = t->names[t->n];
	op->value = gone ? NULL : t->values[t->n];
	op->n = gone ? 0 : history_next(&c->history, key, t->values[t->n]);
	t->keys[t->n++] = key;
}

static void txn_commit(struct crash *c, struct txn *t)
{
	place_write(c->s->place[SOURCE], t->ops, t->n);
	for (size_t i = 0; i < t->n; i++) {
		if (t->ops[i].value == NULL) {
			history_gone(&c->history, t->keys[i]);
		} else {
			history_put(&c->history, t->keys[i]);
		}
	}
	t->n = 0;
	c->transactions++;
}

static void write_all(struct crash *c)
{
	static struct txn t;

	for (uint32_t key = 0; key < KEYS; key++) {
		txn_add(c, &t, key, false);
		if (t.n == TXN_MAX || key + 1 == KEYS) {
			txn_commit(c, &t);
		}
	}
}

/* Some keys again and again. */
static void write_keys(struct crash *c, size_t want)
{
	static struct txn t;

	c->stamp++;
	for (size_t tries = 0; t.n < want && tries < 2 * want; tries++) {
		uint32_t key = chance(c, chance(c, 2) == 0 ? HOT_KEYS : KEYS);
		bool alive = history_alive(&c->history, key);

		if (c->stamps[key] != c->stamp) {
			c->stamps[key] = c->stamp;
			txn_add(c, &t, key, alive && chance(c, 4) == 0);
		}
	}
	txn_commit(c, &t);
}

static void pause_ms(long ms)
{
	const struct timespec pause = {.tv_nsec = ms * 1000 * 1000};

	(void)nanosleep(&pause, NULL);
}

/* Until the instant, and once at least; at a pace that leaves the agent some of
 * the machine. Mostly a few keys at a time, sometimes many. */
static void write_until(struct crash *c, unsigned long long instant)
{
	do {
		if (!c->source_down) {
			write_keys(c, chance(c, 40) == 0 ? TXN_MAX
							 : 1 + chance(c, 8));
		}
		pause_ms(2);
	} while (process_clock() < instant);
}

/* ---- kills ----------------------------------------------------------------*/

static const char *const until_saved[] = {
    "apply.intent_saved",
    "apply.write_sent",
    "apply.write_answered",
};
static const char *const at_save[] = {"apply.save", "apply.saved"};
static const char *const in_seed[] = {"apply.save", "apply.saved",
				      "seed.written", "seed.saved"};

static void start(struct crash *c)
{
	/* Deletes that fell into a kill may be inferred: not the fuse's
	 * business here. */
	suite_start(c->s, "--max-delete", "100%", NULL);
}

static void await_follow(struct crash *c)
{
	AWAIT(c->s, suite_phase_is(c->s, "FOLLOWING"));
}

/* The agent lives until it has come to that point for the N-th time; what the
 * writer does meanwhile brings it there. */
static void live_until(struct crash *c, const char *point, unsigned nth)
{
	unsigned long long end = process_clock() + AWAIT_MS;
	struct program *agent = &c->s->agent;
	char points[64];

	(void)snprintf(points, sizeof points, "%s:%u=kill", point, nth);
	agent->points = points;
	start(c);
	while (!program_was_killed(agent)) {
		if (process_clock() > end) {
			suite_fail(c->s, points, __FILE__, __LINE__);
		}
		write_until(c, 0);
	}
	print_message("  %s\n", points);
	agent->points = NULL;
	c->at_points++;
}

/* Something to write is there before the agent looks, so that it is killed
 * before the copy is complete. */
static void end_in_seed(struct crash *c, const char *point)
{
	struct program_status st;

	write_keys(c, TXN_MAX);
	live_until(c, point, 1);
	CHECK(c->s, program_status(&c->s->agent, &st));
	CHECK(c->s, !st.seeded);
}

/* What an ended life left open may keep a later one from any save for as long
 * as a write can be under way (15 s): the first life alone ends at one. */
static void lives_in_seed(struct crash *c)
{
	end_in_seed(c, in_seed[chance(c, KV_COUNT(in_seed))]);
	for (size_t i = 0; i < KV_COUNT(until_saved); i++) {
		end_in_seed(c, until_saved[i]);
	}
}

/* Each life at a point is followed by one that ends at any instant. */
static void live_twice(struct crash *c, const char *point)
{
	program_kill(&c->s->agent);
	live_until(c, point, 1 + chance(c, 8));
	start(c);
	if (c->compacts && chance(c, 2) == 0) {
		place_compact(c->s->place[SOURCE]);
	}
	write_until(c, process_clock() + chance(c, SPAN_MS));
	c->at_instants++;
}

static void lives_in_stream(struct crash *c)
{
	start(c);
	await_follow(c);
	for (size_t i = 0; i < KV_COUNT(at_save); i++) {
		live_twice(c, at_save[i]);
	}
	for (size_t i = 0; i < KV_COUNT(until_saved); i++) {
		live_twice(c, until_saved[i]);
	}
}

static void await_stop(struct crash *c)
{
	unsigned long long end = process_clock() + AWAIT_MS;

	while (!process_stopped(c->s->agent.pid, 0)) {
		program_alive(&c->s->agent);
		CHECK(c->s, process_clock() < end);
		write_until(c, 0);
	}
}

/* The agent still runs when its server goes, or stands at a point. */
static void kill_server(struct crash *c, enum end end)
{
	struct place *p = c->s->place[end];

	if (place_has_server(c->s->kind[end])) {
		place_kill(p);
		c->of_servers++;
		c->source_down = end == SOURCE;
	}
	process_thaw(c->s->agent.pid);
	write_until(c, process_clock() + chance(c, OUTAGE_SPAN_MS));
	if (place_has_server(c->s->kind[end])) {
		place_restart(p);
		c->source_down = false;
	}
	program_alive(&c->s->agent);
}

/* One with a write under way, in the first copy; the others at any instant, and
 * the agent in between, while it deals with that. */
static void lives_of_servers(struct crash *c)
{
	struct program *agent = &c->s->agent;

	agent->points = "apply.write_sent:2=stop";
	start(c);
	await_stop(c);
	agent->points = NULL;
	kill_server(c, TARGET);
	write_until(c, process_clock() + chance(c, SPAN_MS));
	kill_server(c, SOURCE);
	program_kill(agent);
	start(c);
	write_until(c, process_clock() + chance(c, SPAN_MS));
	kill_server(c, TARGET);
	write_until(c, process_clock() + chance(c, SPAN_MS));
	kill_server(c, SOURCE);
}

/* ---- the end of a round ---------------------------------------------------*/

static void check_status(struct crash *c)
{
	struct program_status st;
	struct suite *s = c->s;

	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.conflicts == 0);
	CHECK(s, st.quarantine == 0);
	CHECK(s, st.foreign == 0);
	CHECK(s, !st.held);
}

static void see(void *ctx, const char *name, const char *value, size_t n)
{
	struct history_view *v = ctx;

	if (strstr(name, "/.kvmirror-counter") != nullptr) {
		return; /* a step that raises a counter */
	}
	/* The first error stays in the view; what follows from it is noise. */
	if (value == NULL) {
		(void)(v->error[0] == '\0' && view_gone(v, name));
	} else {
		(void)(v->error[0] == '\0' && view_put(v, name, value, n));
	}
}

static void check_history(struct crash *c)
{
	struct history_view v;

	view_init(&v, &c->history);
	place_replay(c->s->place[TARGET], see, &v);
	if (v.error[0] != '\0' || !view_final(&v)) {
		print_error("the target's history: %s\n", v.error);
		suite_fail(c->s, "no key went back", __FILE__, __LINE__);
	}
	print_message("  %lu puts, %lu deletes, %lu repeated\n", v.puts,
		      v.deletes, v.repeats);
	view_free(&v);
}

static void run_round(struct crash *c, void (*lives)(struct crash *c))
{
	struct suite *s = c->s;

	suite_route(s);
	(void)snprintf(s->prefix[SOURCE], sizeof s->prefix[SOURCE], "%s",
		       c->source);
	suite_uri(s, SOURCE);
	/* A build for users: its instants are closer to each other. */
	s->agent.path = program_path();
	place_capture(s->place[TARGET], s->prefix[TARGET]);
	lives(c);
	if (s->agent.pid <= 0) {
		start(c);
	}
	await_follow(c); /* and so hears a SIGTERM */
	AWAIT(s, program_diff(&s->agent, false) == 0);
	suite_stop(s);
	check_status(c);
	/* What is left open for a later start does no harm then. */
	suite_once(s, 0, NULL);
	check_status(c);
	CHECK(s, program_diff(&s->agent, true) == 0);
	CHECK(s, suite_same(s, NULL));
	check_history(c);
	/* Nobody touched the stores but the writer and the agent: doubt of
	 * them is a false alarm (G4). */
	CHECK(s, c->compacts || !suite_logged(s, "is a different store"));
}

static void crash_open(struct crash *c, struct suite *s)
{
	*c = (struct crash){.s = s, .rng = choose_seed()};
	print_message("  KVTEST_SEED=%llu\n", (unsigned long long)c->rng);
	suite_route(s);
	memcpy(c->source, s->prefix[SOURCE], sizeof c->source);
	history_init(&c->history, KEYS);
	c->stamps = calloc(KEYS, sizeof *c->stamps);
	assert_non_null(c->stamps);
	write_all(c);
}

static void crash_close(struct crash *c)
{
	print_message("  kills of the agent: %u at points, %u at any instant; "
		      "%u of servers; %lu transactions\n",
		      c->at_points, c->at_instants, c->of_servers,
		      c->transactions);
	history_free(&c->history);
	free(c->stamps);
}

/* ---- scenarios ------------------------------------------------------------*/

static void one_round(struct suite *s, bool compacts,
		      void (*lives)(struct crash *c))
{
	struct crash c;

	crash_open(&c, s);
	c.compacts = compacts;
	run_round(&c, lives);
	crash_close(&c);
}

static void agent_killed_in_seed(struct suite *s)
{
	one_round(s, false, lives_in_seed);
}

static void agent_killed_in_stream(struct suite *s)
{
	one_round(s, when_source_tells_past(s), lives_in_stream);
}

/* The source gives its keys in pages, of 5000 keys or 2 MB at most, and the
 * first one has come. What changes then is found by the next life. */
static void agent_killed_between_pages(struct suite *s)
{
	enum { LARGE = 500000, MANY = 2500 };
	char *value = malloc(LARGE + 1);
	char name[16];

	assert_non_null(value);
	memset(value, 'v', LARGE);
	value[LARGE] = '\0';
	suite_route(s);
	suite_fill(s, SOURCE, 1, MANY, "old");
	for (unsigned i = 1; i <= 6; i++) {
		(void)snprintf(name, sizeof name, "/large%u", i);
		suite_put(s, SOURCE, name, value);
	}
	free(value);
	s->agent.points = "merge.page=kill";
	suite_start(s, NULL);
	program_await_kill(&s->agent);
	s->agent.points = NULL;
	suite_fill(s, SOURCE, 1, 20, "new");
	suite_clear(s, SOURCE, 31, 40);
	suite_put(s, SOURCE, "/large1", "small");
	suite_follow(s, NULL);
	suite_settled(s, 0);
	suite_stop(s);
}

static bool when_any_server(const struct suite *s)
{
	return when_source_is_server(s) || when_target_is_server(s);
}

static void servers_killed(struct suite *s)
{
	one_round(s, false, lives_of_servers);
}

const struct scenario scenarios_crash[] = {
    {"agent_killed_in_seed", agent_killed_in_seed, NULL},
    {"agent_killed_in_stream", agent_killed_in_stream, NULL},
    {"agent_killed_between_pages", agent_killed_between_pages, NULL},
    {"servers_killed", servers_killed, when_any_server},
    {NULL, NULL, NULL},
};
