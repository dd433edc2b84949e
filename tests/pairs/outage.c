/* outage.c: servers that are killed, stand still, come back as others, and a
 * history that is lost: nothing is lost at the target, nothing is wrongly
 * deleted there, and the agent lives through it.
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MANY = 3000 };

/* A new route with N keys, followed and equal. */
static void mirrored(struct suite *s, unsigned n)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, n, "old");
	suite_follow(s, NULL);
	suite_settled(s, 0);
}

/* It follows on: a change is carried. */
static void alive(struct suite *s, const char *value)
{
	program_alive(&s->agent);
	suite_put(s, SOURCE, "/k2", value);
	AWAIT(s, suite_is(s, TARGET, "/k2", value));
}

/* ---- servers that go and come back ----------------------------------------*/

static void source_killed(struct suite *s)
{
	mirrored(s, 200);
	suite_skip_log(s);
	for (int i = 0; i < 2; i++) {
		suite_fill(s, SOURCE, 1, 20, i == 0 ? "killed" : "again");
		place_kill(s->place[SOURCE]);
		AWAIT(s, suite_trouble(s));
		CHECK(s, suite_count(s, TARGET) == 200);
		place_restart(s->place[SOURCE]);
		alive(s, i == 0 ? "back" : "back again");
	}
	suite_clear(s, SOURCE, 31, 40);
	suite_settled(s, 0);
	/* The same store, and it knows what it knew. */
	CHECK(s, !suite_logged(s, "is a different store"));
	suite_stop(s);
}

static void target_killed(struct suite *s)
{
	mirrored(s, 200);
	suite_skip_log(s);
	for (int i = 0; i < 2; i++) {
		suite_fill(s, SOURCE, 1, 20, i == 0 ? "killed" : "again");
		place_kill(s->place[TARGET]);
		suite_fill(s, SOURCE, 1, 30, i == 0 ? "down" : "down again");
		suite_clear(s, SOURCE, i == 0 ? 31 : 41, i == 0 ? 40 : 50);
		suite_fill(s, SOURCE, 301, 310, i == 0 ? "late" : "later");
		AWAIT(s, suite_trouble(s));
		place_restart(s->place[TARGET]);
		alive(s, i == 0 ? "back" : "back again");
	}
	suite_settled(s, 0);
	CHECK(s, !suite_logged(s, "is a different store"));
	suite_stop(s);
}

/* A route whose agent stands still when a part of the keys is at the target and
 * the copy is not complete. */
static void stop_in_seed(struct suite *s, void (*prepare)(struct suite *s))
{
	suite_route(s);
	prepare(s);
	suite_fill(s, SOURCE, 1, MANY, "v");
	s->agent.points = "seed.written=stop";
	suite_start(s, NULL);
	program_await_stop(&s->agent);
	s->agent.points = NULL; /* the next start may have keys to write */
	CHECK(s, suite_count(s, TARGET) > 0);
}

static void as_it_is(struct suite *s)
{
	(void)s;
}

static void killed_in_seed(struct suite *s, enum end which)
{
	stop_in_seed(s, as_it_is);
	place_kill(s->place[which]);
	process_thaw(s->agent.pid);
	AWAIT(s, suite_trouble(s));
	place_restart(s->place[which]);
	alive(s, "back");
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == MANY);
	suite_stop(s);
}

static void source_killed_in_seed(struct suite *s)
{
	killed_in_seed(s, SOURCE);
}

static void target_killed_in_seed(struct suite *s)
{
	killed_in_seed(s, TARGET);
}

/* A server that stands still holds its connections and says nothing. */
static void frozen(struct suite *s, enum end which)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 100, "old");
	suite_follow(s, NULL);
	suite_settled(s, 0);
	suite_fill(s, SOURCE, 1, 20, "before");
	place_freeze(s->place[which]);
	if (which == TARGET) {
		suite_fill(s, SOURCE, 11, 30, "meanwhile");
		suite_clear(s, SOURCE, 31, 40);
	}
	AWAIT(s, suite_trouble(s));
	place_thaw(s->place[which]);
	alive(s, "thawed");
	suite_settled(s, 0);
	suite_stop(s);
}

static void source_frozen(struct suite *s)
{
	frozen(s, SOURCE);
}

static void target_frozen(struct suite *s)
{
	frozen(s, TARGET);
}

static bool when_target_is_sqlite(const struct suite *s)
{
	return s->kind[TARGET] == PLACE_SQLITE;
}

/* The disk fails in a commit, before it is done and after: in the first copy,
 * and in the stream. Nobody is taken for another writer. */
static void target_disk_fails(struct suite *s)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 300, "old");
	s->agent.points = "sqlite.commit=fail,sqlite.committed=fail,"
			  "sqlite.commit:4=fail,sqlite.committed:3=fail";
	suite_follow(s, NULL);
	for (int i = 0; i < 4; i++) {
		alive(s, i % 2 == 0 ? "even" : "odd");
		suite_clear(s, SOURCE, 100 + (unsigned)i, 100 + (unsigned)i);
	}
	suite_settled(s, 0);
	suite_stop(s);
}

/* ---- a source with another past -------------------------------------------*/

static void history_lost_while_down(struct suite *s)
{
	mirrored(s, 300);
	suite_stop(s);
	suite_fill(s, SOURCE, 1, 20, "new");
	suite_clear(s, SOURCE, 31, 50);
	suite_fill(s, SOURCE, 301, 310, "late");
	place_compact(s->place[SOURCE]);
	suite_skip_log(s);
	suite_follow(s, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_logged(s, "\"msg\":\"reconcile"));
	CHECK(s, suite_is(s, TARGET, "/k31", NULL));
	suite_stop(s);
}

/* Again and again, during the first copy as well. */
static void history_lost_while_running(struct suite *s)
{
	char value[16], name[16];

	suite_route(s);
	suite_fill(s, SOURCE, 1, MANY, "old");
	suite_start(s, NULL);
	for (unsigned i = 1; i <= 40; i++) {
		(void)snprintf(value, sizeof value, "new%u", i);
		suite_fill(s, SOURCE, i * 7, i * 7 + 10, value);
		(void)snprintf(name, sizeof name, "/k%u", i * 7 + 3);
		suite_del(s, SOURCE, name);
		place_compact(s->place[SOURCE]);
		program_alive(&s->agent);
	}
	suite_settled(s, 0);
	suite_stop(s);
}

/* An empty source is not believed: held, nothing deleted, until it is back.
 * That is so even for a route that follows a rollback. */
static void source_wiped(struct suite *s)
{
	struct program_status st;

	mirrored(s, 100);
	suite_stop(s);
	place_wipe(s->place[SOURCE]);
	for (int i = 0; i < 2; i++) {
		suite_once(s, 1, NULL);
		CHECK(s, suite_count(s, TARGET) == 100);
		CHECK(s, program_status(&s->agent, &st));
		CHECK(s, st.held);
	}
	suite_start(s, "--rollback", "follow", NULL);
	AWAIT(s, suite_held(s));
	CHECK(s, suite_count(s, TARGET) == 100);
	suite_fill(s, SOURCE, 1, 100, "old");
	suite_put(s, SOURCE, "/k7", "other");
	suite_put(s, SOURCE, "/k101", "more");
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_settled(s, 0);
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, !st.held);

	/* The same under a running agent. */
	place_wipe(s->place[SOURCE]);
	AWAIT(s, suite_held(s));
	program_alive(&s->agent);
	CHECK(s, suite_count(s, TARGET) == 101);
	suite_fill(s, SOURCE, 1, 101, "back");
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_settled(s, 0);
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.keys == 101);
	suite_stop(s);
}

enum since { NOTHING, OVERTAKEN, FORGOTTEN };

/* A source is restored from an older backup, and the route follows. What came
 * since: nothing, other writes, or these and the history of before is lost. */
static void restored(struct suite *s, bool down, enum since since)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 100, "old");
	suite_follow(s, "--rollback", "follow", NULL);
	suite_settled(s, 0);
	place_backup(s->place[SOURCE]);
	suite_fill(s, SOURCE, 1, 10, "lost");
	suite_clear(s, SOURCE, 11, 15);
	suite_fill(s, SOURCE, 101, 110, "lost");
	suite_settled(s, 0);
	CHECK(s, suite_is(s, TARGET, "/k1", "lost-1"));
	if (down) {
		suite_stop(s);
	}
	place_restore(s->place[SOURCE]);
	if (since != NOTHING) {
		suite_fill(s, SOURCE, 50, 99, "overtaken");
	}
	if (since == FORGOTTEN) {
		place_compact(s->place[SOURCE]);
	}
	if (down) {
		suite_follow(s, "--rollback", "follow", NULL);
	}
	suite_settled(s, 0);
	CHECK(s, suite_is(s, TARGET, "/k1", "old-1"));
	CHECK(s, suite_is(s, TARGET, "/k11", "old-11"));
	CHECK(s, suite_is(s, TARGET, "/k101", NULL));
	alive(s, "alive");
	suite_stop(s);
}

static void source_restored(struct suite *s)
{
	restored(s, true, NOTHING);
}

static void source_restored_and_overtaken(struct suite *s)
{
	restored(s, true, OVERTAKEN);
}

static void source_restored_and_forgotten(struct suite *s)
{
	restored(s, true, FORGOTTEN);
}

static void source_restored_while_running(struct suite *s)
{
	restored(s, false, NOTHING);
}

/* The source by a token that may read this route alone. */
static void use_token(struct suite *s)
{
	struct consul_server *server = place_consul(s->place[SOURCE]);
	char rules[96];
	char *at = strstr(s->uri[SOURCE], "KVTEST_");

	(void)snprintf(rules, sizeof rules,
		       "key_prefix \"%s/\" { policy = \"read\" }",
		       s->prefix[SOURCE] + 1);
	CHECK(s, at != NULL);
	memcpy(at, "KVTEST_LOST", strlen("KVTEST_LOST"));
	assert_int_equal(
	    setenv("KVTEST_LOST", consul_server_token(server, rules), 1), 0);
}

/* Something moves, so that it looks; what it sees before the server has
 * forgotten the token is carried. */
static void await_denied(struct suite *s)
{
	char value[16];

	for (unsigned i = 0; !suite_phase_is(s, "FAILED"); i++) {
		CHECK(s, i < 600);
		(void)snprintf(value, sizeof value, "moves-%u", i);
		suite_put(s, SOURCE, "/k1", value);
		process_nap();
	}
	program_alive(&s->agent);
}

/* A token that is lost: Consul says of all that it is not there. Nothing is
 * deleted; with a good token it goes on. */
static void token_lost(struct suite *s)
{
	struct consul_server *server = place_consul(s->place[SOURCE]);

	suite_route(s);
	use_token(s);
	suite_fill(s, SOURCE, 1, 100, "old");
	suite_follow(s, NULL);
	AWAIT(s, suite_same(s, NULL));
	consul_server_revoke(server);
	await_denied(s);
	CHECK(s, suite_count(s, TARGET) == 100);
	suite_stop(s);
	suite_once(s, 3, NULL);
	CHECK(s, suite_count(s, TARGET) == 100);
	use_token(s);
	suite_clear(s, SOURCE, 11, 20);
	suite_follow(s, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == 90);
	suite_stop(s);
	consul_server_revoke(server);
}

/* The same in the first copy: it stays, and tries again. */
static void token_lost_in_seed(struct suite *s)
{
	struct consul_server *server = place_consul(s->place[SOURCE]);

	stop_in_seed(s, use_token);
	consul_server_revoke(server);
	process_thaw(s->agent.pid);
	await_denied(s);
	suite_stop(s);
	use_token(s);
	suite_follow(s, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == MANY);
	suite_stop(s);
	consul_server_revoke(server);
}

/* ---- a target that is not what it was -------------------------------------*/

/* An older or an empty target takes the place of what was there, while the
 * agent is down and under a running one. Keys that were deleted since and that
 * an older one brings back wait for a person. */
static void target_replaced(struct suite *s, void (*replace)(struct place *p))
{
	const char *back = "/k1100";
	bool restored = replace == place_restore;

	mirrored(s, 100);
	suite_fill(s, SOURCE, 11001, 11005, "old");
	AWAIT(s, suite_same(s, NULL));
	place_backup(s->place[TARGET]);
	suite_fill(s, SOURCE, 1, 10, "new");
	suite_clear(s, SOURCE, 11001, 11005);
	suite_fill(s, SOURCE, 101, 110, "late");
	suite_settled(s, 0);
	suite_stop(s);
	replace(s->place[TARGET]);
	suite_start(s, NULL);
	AWAIT(s, suite_phase_is(s, restored ? "HELD" : "FOLLOWING"));
	AWAIT(s, suite_same(s, back));
	suite_put(s, SOURCE, "/k20", "alive");
	AWAIT(s, suite_is(s, TARGET, "/k20", "alive"));
	replace(s->place[TARGET]);
	if (restored && s->kind[TARGET] == PLACE_CONSUL) {
		/* Consul takes an older state in under living connections, and
		 * its index goes on. `wait` brings the next check forward, and
		 * fails for the held deletes. */
		CHECK(s, program_wait(&s->agent) == 1);
	}
	suite_put(s, SOURCE, "/k21", "alive");
	AWAIT(s, suite_same(s, back));
	suite_put(s, SOURCE, "/k22", "alive");
	AWAIT(s, suite_is(s, TARGET, "/k22", "alive"));
	suite_stop(s);
	if (restored) {
		/* Consul reports no deletes, so the first five were inferred,
		 * and count toward the hour's total. */
		bool inferred = s->kind[SOURCE] == PLACE_CONSUL;

		suite_once(s, 1, NULL);
		CHECK(s, suite_listed(s, "held", "/k11001"));
		suite_once(s, 0, "--max-delete", inferred ? "10" : "5", NULL);
	}
	CHECK(s, program_diff(&s->agent, false) == 0);
}

static void target_restored(struct suite *s)
{
	target_replaced(s, place_restore);
}

static void target_wiped(struct suite *s)
{
	target_replaced(s, place_wipe);
}

const struct scenario scenarios_outage[] = {
    {"source_killed", source_killed, when_source_is_server},
    {"target_killed", target_killed, when_target_is_server},
    {"source_killed_in_seed", source_killed_in_seed, when_source_is_server},
    {"target_killed_in_seed", target_killed_in_seed, when_target_is_server},
    {"source_frozen", source_frozen, when_source_is_server},
    {"target_frozen", target_frozen, NULL},
    {"target_disk_fails", target_disk_fails, when_target_is_sqlite},
    {"history_lost_while_down", history_lost_while_down,
     when_source_tells_past},
    {"history_lost_while_running", history_lost_while_running,
     when_source_tells_past},
    {"source_restored", source_restored, NULL},
    {"source_restored_and_overtaken", source_restored_and_overtaken, NULL},
    {"source_restored_and_forgotten", source_restored_and_forgotten,
     when_source_tells_past},
    {"source_restored_while_running", source_restored_while_running, NULL},
    {"token_lost", token_lost, when_source_is_consul},
    {"token_lost_in_seed", token_lost_in_seed, when_source_is_consul},
    {"target_restored", target_restored, NULL},
    {"target_wiped", target_wiped, NULL},
    {"source_wiped", source_wiped, NULL},
    {NULL, NULL, NULL},
};
