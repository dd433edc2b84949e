/* test_mark_format.c: which routes a primary mark or a notice applies to, and
 * that version 1 stays readable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/write/marks/mark_format.h"
#include "store/backends.h"

/* zk://z1/app has taken over from etcd://e1,e2/app. */
static const char version_1[] =
    "{\"version\":1,\"prefix\":\"/app/\",\"generation\":12,\"time_ms\":11,"
    "\"index\":161,\"way_back\":\"waiting\",\"by\":\"failover app on host1\","
    "\"from\":{\"backend\":\"etcd\",\"prefix\":\"/app/\","
    "\"servers\":[\"e1:2379\",\"e2:2379\"],\"identity\":\"cdf818194e3a8c32\"}}";

/* The same switch after the rejoin, as etcd://e1,e2/app has it. */
static const char notice_1[] =
    "{\"version\":1,\"prefix\":\"/app/\",\"generation\":12,\"time_ms\":11,"
    "\"index\":161,\"way_back\":\"running\",\"by\":\"failover app on host1\","
    "\"other\":{\"backend\":\"zookeeper\",\"prefix\":\"/app/\","
    "\"servers\":[\"z1:2181\"],\"identity\":\"alike\"}}";

#define OLD "etcd://e1:2379/app"
#define NEW "zk://z1:2181/app"

struct route_ends {
	struct store_registry registry;
	struct store *tree[2];
	struct marks marks;
};

static void name_route(struct route_ends *r, const char *source,
		       const char *target)
{
	*r = (struct route_ends){0};
	assert_int_equal(store_register_all(&r->registry, NULL), KV_OK);
	assert_int_equal(store_name(&r->registry, source, &r->tree[0], NULL),
			 KV_OK);
	assert_int_equal(store_name(&r->registry, target, &r->tree[1], NULL),
			 KV_OK);
	r->marks = (struct marks){.tree = {r->tree[0], r->tree[1]}};
}

static void forget_route(struct route_ends *r)
{
	store_forget(r->tree[0]);
	store_forget(r->tree[1]);
	store_registry_free(&r->registry);
}

/* What the last call of read_as or read_notice has found. */
static struct mark found;

/* What a route makes of a value at its target. */
static enum mark_relation read_as(const char *value, const char *source,
				  const char *target, const char *identity)
{
	struct route_ends r;
	enum mark_relation relation;

	name_route(&r, source, target);
	(void)snprintf(r.marks.identity[MARK_SOURCE], STORE_IDENTITY_MAX, "%s",
		       identity);
	relation = mark_parse(&r.marks, MARK_TARGET, MARK_PRIMARY,
			      slice_str(value), &found);
	forget_route(&r);
	return relation;
}

/* What a route makes of notice_1 at one side. Its other store has the identity
 * that the notice names. */
static enum mark_relation read_notice(enum mark_side side, const char *source,
				      const char *target)
{
	struct route_ends r;
	enum mark_relation relation;

	name_route(&r, source, target);
	(void)snprintf(r.marks.identity[mark_other(side)], STORE_IDENTITY_MAX,
		       "alike");
	relation = mark_parse(&r.marks, side, MARK_NOTICE, slice_str(notice_1),
			      &found);
	forget_route(&r);
	return relation;
}

/* The mark that a switch of the route writes, for kv_free. */
static char *written_by(const char *source, const char *target)
{
	struct mark mark = {.generation = 1};
	struct route_ends r;
	char *text;

	name_route(&r, source, target);
	text = mark_format(&r.marks, MARK_TARGET, &mark);
	assert_non_null(text);
	forget_route(&r);
	return text;
}

static void assert_found_version_1(enum way_back_state way)
{
	assert_int_equal(found.generation, 12);
	assert_int_equal(found.time_ms, 11);
	assert_int_equal(found.index, 161);
	assert_int_equal(found.way, way);
	assert_string_equal(found.by, "failover app on host1");
}

static void version_1_is_read(void **state)
{
	(void)state;
	assert_int_equal(read_as(version_1, OLD, NEW, ""), MARK_EXACT);
	assert_found_version_1(MARK_WAITING);
	assert_string_equal(found.from, OLD "/");
	assert_int_equal(read_notice(MARK_SOURCE, OLD, NEW), MARK_EXACT);
	assert_found_version_1(MARK_RUNNING);
}

static void it_applies_to_routes_from_the_old_store(void **state)
{
	static const struct {
		const char *source, *target, *identity;
		enum mark_relation relation;
	} cases[] = {
	    {"etcd://e3:2379,e2:2379/app", NEW, "", MARK_EXACT},
	    {"etcds://e1:2379/app", NEW, "", MARK_EXACT},
	    {OLD "/sub", NEW "/sub", "", MARK_NEAR},
	    {"etcd://e1:2379/", "zk://z1:2181/", "", MARK_NEAR},
	    {"etcd://moved:2379/app", NEW, "cdf818194e3a8c32", MARK_EXACT},
	    {"etcd://other:2379/app", NEW, "1111111111111111", MARK_STRANGER},
	    {"etcd://e1:2380/app/sub", NEW, "", MARK_STRANGER},
	    {"etcd://e1:2379/apple", NEW, "", MARK_UNRELATED},
	    {OLD, "zk://z1:2181/apple", "", MARK_UNRELATED},
	    {"consul://e1:2379/app", NEW, "", MARK_UNRELATED},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		if (read_as(version_1, cases[i].source, cases[i].target,
			    cases[i].identity) != cases[i].relation) {
			fail_msg("%s to %s", cases[i].source, cases[i].target);
		}
	}
}

static void a_notice_cuts_only_by_its_address(void **state)
{
	(void)state;
	assert_int_equal(read_notice(MARK_SOURCE, OLD, "zk://z2:2181/app"),
			 MARK_HANDED_OVER);
	assert_int_equal(read_notice(MARK_TARGET, "zk://z2:2181/app", OLD),
			 MARK_EXACT);
	assert_int_equal(read_notice(MARK_SOURCE, "etcd://e1:2379/", NEW),
			 MARK_UNRELATED);
}

static enum mark_relation read_excluding(const char *pattern)
{
	char *patterns[] = {(char *)pattern};
	struct conf_route conf = {.exclude = patterns, .n_exclude = 1};
	char *text = written_by(OLD "/a%20b", NEW "/a%20b");
	struct route_ends r;
	enum mark_relation relation;

	name_route(&r, OLD, NEW);
	r.marks.conf = &conf;
	relation = mark_parse(&r.marks, MARK_TARGET, MARK_PRIMARY,
			      slice_str(text), &found);
	forget_route(&r);
	kv_free(text);
	return relation;
}

static void a_tree_that_is_left_out_does_not_count(void **state)
{
	(void)state;
	assert_int_equal(read_excluding("/a b/**"), MARK_UNRELATED);
	assert_int_equal(read_excluding("/a b"), MARK_UNRELATED);
	assert_int_equal(read_excluding("/a b/c/**"), MARK_NEAR);
	assert_int_equal(read_excluding("/a b/c*"), MARK_NEAR);
}

/* What a route below /app makes of version_1 with this "exclude". */
static enum mark_relation read_listing(const char *list, const char *below,
				       const struct conf_route *conf)
{
	char *text = kv_asprintf("{\"exclude\":%s,%s", list, version_1 + 1);
	char *source = kv_asprintf(OLD "%s", below);
	char *target = kv_asprintf(NEW "%s", below);
	struct route_ends r;
	enum mark_relation relation;

	name_route(&r, source, target);
	r.marks.conf = conf;
	relation = mark_parse(&r.marks, MARK_TARGET, MARK_PRIMARY,
			      slice_str(text), &found);
	forget_route(&r);
	kv_free(text);
	kv_free(source);
	kv_free(target);
	return relation;
}

static void a_mark_leaves_out_the_subtrees_that_it_lists(void **state)
{
	static const struct conf_route plain;
	static const struct conf_route with_top = {.prefix_value =
						       CONF_PREFIX_VALUE_COPY};
	static const struct {
		const char *list, *below;
		const struct conf_route *conf;
		enum mark_relation relation;
	} cases[] = {
	    {"[\"/in/**\"]", "/in", &plain, MARK_UNRELATED},
	    {"[\"/in/**\"]", "/in/deep", &with_top, MARK_UNRELATED},
	    {"[\"/in/**\",\"/in\"]", "/in", &with_top, MARK_UNRELATED},
	    {"[\"/a b/**\"]", "/a%20b", &plain, MARK_UNRELATED},
	    {"[\"/in/**\"]", "/in", &with_top, MARK_NEAR},
	    {"[\"/in/**\"]", "/inn", &plain, MARK_NEAR},
	    {"[\"/in/*\"]", "/in", &plain, MARK_NEAR},
	    {"[\"/in/deep/**\"]", "/in", &plain, MARK_NEAR},
	    {"[\"/**\"]", "", &plain, MARK_EXACT},
	    /* These lists are not understood. */
	    {"\"/in/**\"", "/in", &plain, MARK_NEAR},
	    {"[\"/in/**\",1]", "/in", &plain, MARK_NEAR},
	    {"[\"/in/**\",\"/[\"]", "/in", &plain, MARK_NEAR},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		if (read_listing(cases[i].list, cases[i].below,
				 cases[i].conf) != cases[i].relation) {
			fail_msg("%s for %s", cases[i].list, cases[i].below);
		}
	}
}

static void assert_switch_lists(const struct conf_route *conf, const char *list)
{
	struct arena arena = {0};
	struct mark mark = {.generation = 1,
			    .excludes = excludes_of_switch(conf, &arena)};
	struct route_ends r;
	char *text;

	name_route(&r, OLD, NEW);
	r.marks.conf = conf;
	text = mark_format(&r.marks, MARK_TARGET, &mark);
	assert_non_null(strstr(text, list));
	arena_free(&arena);
	kv_free(text);
	forget_route(&r);
}

static void a_switch_lists_only_whole_subtrees(void **state)
{
	const char *globs[] = {"**/", "/in", "/in/**", "t", "/5%25/**"};
	struct conf_route conf = {.exclude = (char **)globs,
				  .n_exclude = KV_COUNT(globs)};

	(void)state;
	assert_switch_lists(
	    &conf, "[\"/in\",\"/in/**\",\"t\",\"**/t/**\",\"/5%25/**\"]");
	conf.escape = CONF_ESCAPE_PERCENT;
	assert_switch_lists(&conf, "[\"/in\",\"/in/**\",\"t\",\"**/t/**\"]");
}

static void datacenters_differ_and_secrets_stay_out(void **state)
{
	static const char two[] = "consul://c:8500/app?dc=two";
	char *text =
	    written_by("consul://c:8500/app?dc=one&token=env:SECRET", two);

	(void)state;
	assert_null(strstr(text, "SECRET"));
	assert_int_equal(read_as(text, "consul://c:8500/app?dc=one", two, ""),
			 MARK_EXACT);
	assert_int_equal(read_as(text, "consul://c:8500/app?dc=three", two, ""),
			 MARK_STRANGER);
	kv_free(text);
}

static void a_mark_does_not_cut_its_own_tree(void **state)
{
	char *text = written_by("etcd://e:2379/a", "etcd://e:2379/b");

	(void)state;
	assert_int_equal(
	    read_as(text, "etcd://e:2379/a", "etcd://e:2379/b", ""),
	    MARK_EXACT);
	assert_int_equal(
	    read_as(text, "etcd://e:2379/b", "etcd://e:2379/a", ""),
	    MARK_UNRELATED);
	kv_free(text);
}

static void what_is_not_understood_may_mean_the_route(void **state)
{
	static const struct {
		const char *value;
		enum mark_relation relation;
	} cases[] = {
	    {"{}", MARK_NOT_UNDERSTOOD},
	    {"[1]", MARK_NOT_UNDERSTOOD},
	    {"{\"version\":2,\"trees\":[]}", MARK_NOT_UNDERSTOOD},
	    {"{\"version\":2,\"prefix\":\"/app/x/\"}", MARK_NOT_UNDERSTOOD},
	    {"{\"version\":2,\"prefix\":\"/other/\"}", MARK_UNRELATED},
	    {"{\"version\":2,\"from\":{\"backend\":\"consul\"}}",
	     MARK_UNRELATED},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		if (read_as(cases[i].value, OLD, NEW, "") !=
		    cases[i].relation) {
			fail_msg("%s", cases[i].value);
		}
	}
}

/* A value that is cut short protects, and no damage makes one unprintable. */
static void damaged_values_are_harmless(void **state)
{
	static const char bytes[] = "\"{}[]:,\\-9\x1b\xff";
	char text[sizeof version_1];

	(void)state;
	for (size_t at = 0; at < sizeof version_1 - 1; at++) {
		memcpy(text, version_1, sizeof text);
		text[at] = bytes[at % (sizeof bytes - 1)];
		(void)read_as(text, OLD, NEW, "");
		assert_null(strpbrk(found.by, "\x1b\xff"));
		assert_null(strpbrk(found.from, "\x1b\xff"));
		text[at] = '\0';
		assert_int_equal(read_as(text, OLD, NEW, ""),
				 MARK_NOT_UNDERSTOOD);
	}
}

/* A second standby reads the new primary. The old store, the primary and the
 * standby's cluster all have one identity. */
static void a_mark_does_not_turn_a_route_to_a_third_store(void **state)
{
	struct mark mark = {.generation = 1};
	struct route_ends r;
	char *text;

	(void)state;
	name_route(&r, "etcd://a:2379/app", "etcd://b:2379/app");
	(void)identity_learn(r.marks.identity[MARK_SOURCE], "alike");
	text = mark_format(&r.marks, MARK_TARGET, &mark);
	forget_route(&r);

	name_route(&r, "etcd://b:2379/app", "etcd://c:2379/app");
	(void)identity_learn(r.marks.identity[MARK_TARGET], "alike");
	assert_int_equal(mark_parse(&r.marks, MARK_SOURCE, MARK_PRIMARY,
				    slice_str(text), &found),
			 MARK_EXACT);
	(void)identity_learn(r.marks.identity[MARK_SOURCE], "alike");
	assert_int_equal(mark_parse(&r.marks, MARK_SOURCE, MARK_PRIMARY,
				    slice_str(text), &found),
			 MARK_STRANGER);
	forget_route(&r);
	kv_free(text);
}

static bool reads_as_put_back(struct mark mark)
{
	struct route_ends r;
	char *text;

	mark.generation = 1;
	name_route(&r, OLD, NEW);
	text = mark_format(&r.marks, MARK_TARGET, &mark);
	forget_route(&r);
	(void)read_as(text, OLD, NEW, "");
	kv_free(text);
	return found.is_put_back;
}

static void a_mark_says_that_it_was_put_back(void **state KV_UNUSED)
{
	assert_true(reads_as_put_back(
	    (struct mark){.is_put_back = true, .by = "other words"}));
	assert_false(
	    reads_as_put_back((struct mark){.by = "cutover app on h"}));
	/* As 1.1 wrote it. */
	assert_true(reads_as_put_back(
	    (struct mark){.by = "the state file of app on h"}));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_mark_says_that_it_was_put_back),
	    cmocka_unit_test(version_1_is_read),
	    cmocka_unit_test(it_applies_to_routes_from_the_old_store),
	    cmocka_unit_test(a_notice_cuts_only_by_its_address),
	    cmocka_unit_test(a_mark_does_not_turn_a_route_to_a_third_store),
	    cmocka_unit_test(a_tree_that_is_left_out_does_not_count),
	    cmocka_unit_test(a_mark_leaves_out_the_subtrees_that_it_lists),
	    cmocka_unit_test(a_switch_lists_only_whole_subtrees),
	    cmocka_unit_test(what_is_not_understood_may_mean_the_route),
	    cmocka_unit_test(datacenters_differ_and_secrets_stay_out),
	    cmocka_unit_test(a_mark_does_not_cut_its_own_tree),
	    cmocka_unit_test(damaged_values_are_harmless),
	};

	(void)setenv("SECRET", "SECRET-value", 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
