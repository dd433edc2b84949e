/* conflict.c: a second writer at the target, under every policy; drift; foreign
 * keys.
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* k1 differs, k2 only at the source, k3 equal at both, f1 only at the target.
 * The source has more keys, so that the target is no earlier copy. */
static void disagreement(struct suite *s)
{
	suite_route(s);
	suite_fill(s, SOURCE, 4, 9, "source");
	suite_put(s, SOURCE, "/k1", "source");
	suite_put(s, SOURCE, "/k2", "source");
	suite_put(s, SOURCE, "/k3", "both");
	suite_put(s, TARGET, "/k1", "target");
	suite_put(s, TARGET, "/k3", "both");
	suite_put(s, TARGET, "/f1", "foreign");
}

/* k1 .. k3 mirrored, f1 only at the target; it follows. */
static void agreement(struct suite *s, const char *option, const char *value)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 3, "old");
	suite_put(s, TARGET, "/f1", "foreign");
	suite_follow(s, option, value, NULL);
	AWAIT(s, suite_same(s, "/f1"));
}

static int diff_owned(struct suite *s)
{
	return program_diff(&s->agent, true);
}

static void foreign_is_left(struct suite *s)
{
	struct program_status st;

	CHECK(s, suite_is(s, TARGET, "/f1", "foreign"));
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.foreign == 1);
	CHECK(s, suite_listed(s, "foreign", "/f1"));
}

/* Is a hash that is not empty behind `member` in this line? */
static bool has_hash(const char *line, const char *member)
{
	const char *end = strchr(line, '\n');
	const char *at = strstr(line, member);

	return at != NULL && (end == NULL || at < end) &&
	       strspn(at + strlen(member), "0123456789abcdef") > 8;
}

/* With the hashes of both values. */
static void expect_conflict(struct suite *s, const char *name)
{
	char *text = program_list(&s->agent, "conflicts", true);
	char member[64];
	const char *at;

	(void)snprintf(member, sizeof member, "\"key\":\"%s\"", name);
	at = strstr(text, member);
	CHECK(s, at != NULL);
	while (at > text && at[-1] != '\n') {
		at--;
	}
	CHECK(s, has_hash(at, "\"source_hash\":\""));
	CHECK(s, has_hash(at, "\"target_hash\":\""));
	free(text);
}

/* ---- the first copy -------------------------------------------------------*/

static void seed_source_wins(struct suite *s)
{
	disagreement(s);
	suite_once(s, 0, NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", "source"));
	CHECK(s, suite_is(s, TARGET, "/k2", "source"));
	CHECK(s, suite_conflicts(s) == 1);
	expect_conflict(s, "/k1");
	CHECK(s, !suite_listed(s, "conflicts", "/k3"));
	foreign_is_left(s);
	CHECK(s, program_diff(&s->agent, false) == 1);
	CHECK(s, diff_owned(s) == 0);
	suite_once(s, 0, NULL);
	CHECK(s, suite_conflicts(s) == 1);
}

static void seed_target_wins(struct suite *s)
{
	disagreement(s);
	suite_once(s, 0, "--conflict", "target-wins", NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", "target"));
	CHECK(s, suite_is(s, TARGET, "/k2", "source"));
	CHECK(s, suite_conflicts(s) == 1);
	expect_conflict(s, "/k1");
	suite_put(s, SOURCE, "/k1", "newer");
	suite_once(s, 0, "--conflict", "target-wins", NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", "target"));
	suite_follow(s, "--conflict", "target-wins", NULL);
	suite_put(s, SOURCE, "/k1", "newest");
	suite_put(s, SOURCE, "/k2", "newest");
	AWAIT(s, suite_is(s, TARGET, "/k2", "newest"));
	CHECK(s, suite_is(s, TARGET, "/k1", "target"));
	/* Once both are equal the key is carried again. That they are is seen
	 * by reading both, which may come behind the write of /k2; the next
	 * write of it comes behind that. */
	suite_put(s, SOURCE, "/k1", "target");
	suite_put(s, SOURCE, "/k2", "equal");
	AWAIT(s, suite_is(s, TARGET, "/k2", "equal"));
	suite_put(s, SOURCE, "/k2", "seen");
	AWAIT(s, suite_is(s, TARGET, "/k2", "seen"));
	suite_put(s, SOURCE, "/k1", "carried");
	AWAIT(s, suite_is(s, TARGET, "/k1", "carried"));
	CHECK(s, suite_conflicts(s) == 1);
	foreign_is_left(s);
	suite_stop(s);
}

static void seed_stop(struct suite *s)
{
	disagreement(s);
	suite_once(s, 1, "--conflict", "stop", NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", "target"));
	expect_conflict(s, "/k1");
	suite_start(s, "--conflict", "stop", NULL);
	AWAIT(s, suite_held(s));
	program_alive(&s->agent);
	CHECK(s, suite_is(s, TARGET, "/k1", "target"));
	/* Released when both are equal. */
	suite_put(s, TARGET, "/k1", "source");
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	CHECK(s, suite_is(s, TARGET, "/k2", "source"));
	suite_put(s, SOURCE, "/k1", "newer");
	AWAIT(s, suite_is(s, TARGET, "/k1", "newer"));
	foreign_is_left(s);
	suite_stop(s);
}

/* ---- the stream -----------------------------------------------------------*/

/* The three ways to differ: changed, deleted, created by somebody else. */
static void meddle(struct suite *s)
{
	suite_put(s, TARGET, "/k1", "meddled");
	suite_del(s, TARGET, "/k2");
	suite_put(s, TARGET, "/n1", "meddled");
}

static void change_all(struct suite *s)
{
	suite_put(s, SOURCE, "/k1", "new");
	suite_put(s, SOURCE, "/k2", "new");
	suite_put(s, SOURCE, "/n1", "new");
	suite_put(s, SOURCE, "/k3", "new");
	AWAIT(s, suite_is(s, TARGET, "/k3", "new"));
}

/* Meddling can look like a restore, which makes the route start over. It then
 * lists a conflict again if it had not yet sent the write. */
static bool has_won_conflicts(struct suite *s, long long n)
{
	long long listed = suite_conflicts(s);

	return suite_logged(s, "starting over") ? listed >= n : listed == n;
}

static void stream_source_wins(struct suite *s)
{
	agreement(s, NULL, NULL);
	meddle(s);
	change_all(s);
	AWAIT(s, suite_same(s, "/f1"));
	AWAIT(s, has_won_conflicts(s, 3));
	expect_conflict(s, "/k1");
	CHECK(s, suite_listed(s, "conflicts", "/k2"));
	expect_conflict(s, "/n1");
	suite_put(s, TARGET, "/k1", "meddled");
	suite_del(s, SOURCE, "/k1");
	suite_put(s, SOURCE, "/k3", "newer");
	AWAIT(s, suite_is(s, TARGET, "/k3", "newer"));
	/* A delete wins as well. */
	AWAIT(s, suite_is(s, TARGET, "/k1", NULL));
	AWAIT(s, has_won_conflicts(s, 4));
	AWAIT(s, suite_logged(s, "\"source\":\"absent\""));
	CHECK(s, !suite_listed(s, "conflicts", "/k3"));
	foreign_is_left(s);
	suite_stop(s);
}

static void stream_target_wins(struct suite *s)
{
	agreement(s, "--conflict", "target-wins");
	meddle(s);
	change_all(s);
	AWAIT(s, suite_conflicts(s) == 3);
	CHECK(s, suite_is(s, TARGET, "/k1", "meddled"));
	CHECK(s, suite_is(s, TARGET, "/k2", NULL));
	CHECK(s, suite_is(s, TARGET, "/n1", "meddled"));
	suite_del(s, SOURCE, "/k1");
	suite_put(s, SOURCE, "/k3", "newer");
	AWAIT(s, suite_is(s, TARGET, "/k3", "newer"));
	CHECK(s, suite_is(s, TARGET, "/k1", "meddled"));
	foreign_is_left(s);
	suite_stop(s);
}

static void stream_stop(struct suite *s)
{
	agreement(s, "--conflict", "stop");
	suite_put(s, TARGET, "/k1", "meddled");
	suite_put(s, SOURCE, "/k1", "new");
	AWAIT(s, suite_held(s));
	program_alive(&s->agent);
	CHECK(s, suite_is(s, TARGET, "/k1", "meddled"));
	expect_conflict(s, "/k1");
	suite_put(s, TARGET, "/k1", "new");
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
	suite_put(s, SOURCE, "/k1", "newer");
	AWAIT(s, suite_is(s, TARGET, "/k1", "newer"));
	foreign_is_left(s);
	suite_stop(s);
	suite_once(s, 0, "--conflict", "stop", NULL);
}

/* Both write the same keys at once; nothing may hang, and when both rest one
 * pass puts right what the second writer wrote last. */
static void two_writers(struct suite *s)
{
	char value[32];

	agreement(s, NULL, NULL);
	/* So often as it takes until they met. */
	for (unsigned i = 1; i <= 15 || suite_conflicts(s) == 0; i++) {
		(void)snprintf(value, sizeof value, "target%u", i);
		suite_fill(s, TARGET, 1, 10, value);
		(void)snprintf(value, sizeof value, "source%u", i);
		suite_fill(s, SOURCE, 1, 10, value);
		CHECK(s, i < 1000);
	}
	suite_stop(s);
	suite_once(s, 0, NULL);
	CHECK(s, suite_same(s, "/f1"));
	CHECK(s, diff_owned(s) == 0);
	foreign_is_left(s);
}

/* ---- drift ----------------------------------------------------------------*/

static void drift_repair(struct suite *s)
{
	const char *repair[] = {"--state", s->agent.state, "--repair", NULL};

	agreement(s, NULL, NULL);
	suite_stop(s);
	suite_put(s, TARGET, "/k1", "drifted");
	suite_del(s, TARGET, "/k2");
	suite_once(s, 0, NULL);
	CHECK(s, suite_same(s, "/f1"));
	CHECK(s, suite_conflicts(s) == 2);
	suite_put(s, TARGET, "/k3", "drifted");
	CHECK(s, diff_owned(s) == 1);
	(void)program_diff_with(&s->agent, repair);
	CHECK(s, diff_owned(s) == 0);
	CHECK(s, suite_is(s, TARGET, "/k3", "old-3"));
	foreign_is_left(s);
}

static bool when_source_has_indexes(const struct suite *s)
{
	return s->kind[SOURCE] != PLACE_DIR;
}

static void drift_keep(struct suite *s)
{
	agreement(s, "--drift", "keep");
	suite_stop(s);
	suite_put(s, TARGET, "/k1", "drifted");
	suite_del(s, TARGET, "/k2");
	for (int i = 0; i < 2; i++) {
		suite_once(s, 0, "--drift", "keep", NULL);
		CHECK(s, suite_is(s, TARGET, "/k1", "drifted"));
		CHECK(s, suite_is(s, TARGET, "/k2", NULL));
	}
	suite_put(s, SOURCE, "/k1", "moved");
	suite_once(s, 0, "--drift", "keep", NULL);
	CHECK(s, suite_is(s, TARGET, "/k1", "moved"));
	CHECK(s, suite_is(s, TARGET, "/k2", NULL));
	foreign_is_left(s);
}

const struct scenario scenarios_conflict[] = {
    {"seed_source_wins", seed_source_wins, NULL},
    {"seed_target_wins", seed_target_wins, NULL},
    {"seed_stop", seed_stop, NULL},
    {"stream_source_wins", stream_source_wins, NULL},
    {"stream_target_wins", stream_target_wins, NULL},
    {"stream_stop", stream_stop, NULL},
    {"two_writers", two_writers, NULL},
    {"drift_repair", drift_repair, NULL},
    {"drift_keep", drift_keep, when_source_has_indexes},
    {NULL, NULL, NULL},
};
