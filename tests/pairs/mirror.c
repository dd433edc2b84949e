/* mirror.c: the first copy, and what is carried change by change.
 *
 *   seed (values of all sizes, nested names) -> follow (puts, overwrites,
 *   deletes, many at once) -> stop -> changes -> resume
 */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEYS = 300, LARGEST = 200000 };

/* Bytes of every kind, others for each key. */
static void put_bytes(struct suite *s, const char *name, size_t n,
		      unsigned seed)
{
	char key[96];
	char *value = malloc(n + 1);
	struct place_op op = {key, value, n};

	assert_non_null(value);
	for (size_t i = 0; i < n; i++) {
		seed = seed * 1664525U + 1013904223U;
		value[i] = (char)(seed >> 24);
	}
	(void)snprintf(key, sizeof key, "%s%s", s->prefix[SOURCE], name);
	place_write(s->place[SOURCE], &op, 1);
	free(value);
}

/* A few hundred keys, some of them with keys below them; two others that the
 * route's prefix must not take for its own. */
static void plant(struct suite *s)
{
	static const size_t sizes[] = {0,   1,	  2,	255,   256,
				       511, 4096, 5000, 65536, LARGEST};
	char name[64];

	suite_fill(s, SOURCE, 1, KEYS, "v");
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		(void)snprintf(name, sizeof name, "/size/%zu", sizes[i]);
		put_bytes(s, name, sizes[i], (unsigned)i);
	}
	suite_put(s, SOURCE, "/k1/below", "a key below a key");
	suite_put(s, SOURCE, "/k1/below/again", "deeper");
	suite_put(s, SOURCE, "/k1-beside", "sorts before /k1/below");
	suite_put(s, SOURCE, "/a/b/c/d/e/f/g/h/i/j", "deep");
	suite_put(s, SOURCE, "/Straße/œuvre 1+1=2&%?#", "names");
	suite_put(s, SOURCE, "/empty", "");
	suite_put(s, SOURCE, "x/k1", "beside the prefix");
	suite_put(s, TARGET, "x/k1", "beside the prefix");
}

static void first_copy(struct suite *s)
{
	/* Between two ZooKeepers, the directories are keys too. */
	unsigned directories =
	    s->kind[SOURCE] == PLACE_ZK && s->kind[TARGET] == PLACE_ZK ? 11 : 0;
	struct program_status st;

	suite_route(s);
	plant(s);
	suite_once(s, 0, "--dry-run", NULL);
	CHECK(s, suite_count(s, TARGET) == 0);
	suite_once(s, 0, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == KEYS + 16);
	CHECK(s, suite_is(s, TARGET, "/empty", ""));
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.keys == KEYS + 16 + directories);
	CHECK(s, st.foreign == 0);
	/* Nothing is written twice. */
	suite_skip_log(s);
	suite_once(s, 0, NULL);
	CHECK(s, suite_logged(s, "\"written\":0"));
}

/* The target has it all already: it is taken as it is. */
static void equal_keys_are_adopted(struct suite *s)
{
	suite_route(s);
	suite_fill(s, SOURCE, 1, 50, "v");
	suite_fill(s, TARGET, 1, 50, "v");
	suite_once(s, 0, NULL);
	CHECK(s, suite_logged(s, "\"written\":0"));
	suite_settled(s, 0);
}

static void changes_are_carried(struct suite *s)
{
	suite_route(s);
	plant(s);
	suite_follow(s, NULL);
	suite_settled(s, 0);
	suite_put(s, SOURCE, "/new", "put");
	AWAIT(s, suite_is(s, TARGET, "/new", "put"));
	suite_put(s, SOURCE, "/new", "overwritten");
	AWAIT(s, suite_is(s, TARGET, "/new", "overwritten"));
	suite_put(s, SOURCE, "/new", "");
	AWAIT(s, suite_is(s, TARGET, "/new", ""));
	suite_del(s, SOURCE, "/new");
	AWAIT(s, suite_is(s, TARGET, "/new", NULL));
	suite_put(s, SOURCE, "/new", "again");
	AWAIT(s, suite_is(s, TARGET, "/new", "again"));
	put_bytes(s, "/size/4096", LARGEST, 77);
	put_bytes(s, "/size/200000", 10, 78);
	suite_put(s, SOURCE, "/dir/is/new", "1");
	suite_put(s, SOURCE, "/dir", "now a key as well");
	suite_settled(s, 0);
	suite_stop(s);
}

/* Many at once, again and again, while it follows: what counts is the end. */
static void many_at_once(struct suite *s)
{
	char value[16];

	suite_route(s);
	suite_fill(s, SOURCE, 1, KEYS, "v");
	suite_follow(s, NULL);
	for (unsigned i = 0; i < 10; i++) {
		(void)snprintf(value, sizeof value, "w%u", i);
		suite_fill(s, SOURCE, 1, KEYS, value);
		suite_fill(s, SOURCE, 1000 + i * 20, 1019 + i * 20, value);
		suite_clear(s, SOURCE, 1000 + i * 20, 1009 + i * 20);
	}
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == KEYS + 100);
	suite_stop(s);
	suite_once(s, 0, NULL);
	suite_settled(s, 0);
}

/* Stopped, changed meanwhile, started again: without a rescan. A source that
 * tells nothing of the past is asked what became of the keys that are known;
 * what it lacks then is absence, and passes the fuse. */
static void resumes_where_it_stopped(struct suite *s)
{
	unsigned last = when_source_tells_past(s) ? 220 : 145;
	bool resumes = s->kind[SOURCE] != PLACE_DIR; /* a folder is compared */

	suite_route(s);
	suite_fill(s, SOURCE, 1, KEYS, "old");
	suite_follow(s, NULL);
	suite_settled(s, 0);
	suite_stop(s);
	suite_fill(s, SOURCE, 1, 20, "new");
	suite_clear(s, SOURCE, 100, last);
	suite_fill(s, SOURCE, KEYS + 1, KEYS + 20, "late");
	suite_put(s, SOURCE, "/k100", "again");
	suite_skip_log(s);
	suite_follow(s, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_logged(s, "\"msg\":\"resume\"") == resumes);
	CHECK(s, suite_logged(s, "\"msg\":\"reconcile\"") == !resumes);
	CHECK(s, suite_is(s, TARGET, "/k100", "again"));
	CHECK(s, suite_is(s, TARGET, "/k101", NULL));
	suite_stop(s);
}

const struct scenario scenarios_mirror[] = {
    {"first_copy", first_copy, NULL},
    {"equal_keys_are_adopted", equal_keys_are_adopted, NULL},
    {"changes_are_carried", changes_are_carried, NULL},
    {"many_at_once", many_at_once, NULL},
    {"resumes_where_it_stopped", resumes_where_it_stopped, NULL},
    {NULL, NULL, NULL},
};
