/* test_filter.c: what globs match, which are refused, and that no glob makes
 * the matcher run away. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/coverage.h"
#include "agent/rules/filter.h"

struct row {
	const char *glob, *key;
	bool match;
};

static const struct row rows[] = {
    {"/a", "/a", true},
    {"/a", "/ab", false},
    {"/a", "/", false},
    {"/a/", "/a/", true},
    {"/a/", "/a", false},
    {"/?", "/a", true},
    {"/?", "/ab", false},
    {"/?", "/", false},
    {"/a?b", "/a/b", false},
    {"/*", "/abc", true},
    {"/*", "/", true},
    {"/*", "/a/b", false},
    {"/*/b", "/a/b", true},
    {"/*/b", "/a/c/b", false},
    {"/a*c", "/abbbc", true},
    {"/a*c", "/ac", true},
    {"/a*c", "/ab/c", false},
    {"/a*b*c", "/axbxbc", true},
    {"/a*b*c", "/axbxb", false},
    {"**", "/", true},
    {"**", "/a/b/c", true},
    {"/**", "/a/b/c", true},
    {"/a/**", "/a/b/c", true},
    {"/a/**", "/a/", true},
    {"/a/**", "/a", false},
    {"/a/**", "/ab/c", false},
    {"/**/z", "/a/b/z", true},
    {"/**/z", "/z", false},
    {"**/z", "/z", true},
    {"**/z", "/a/zz", false},
    {"/a**z", "/a/b/c/z", true},
    {"/a**z", "/az", true},
    {"/a***z", "/a/q/z", true},
    {"**/*.tmp", "/a/b/c.tmp", true},
    {"**/*.tmp", "/a/b.tmp/c", false},
    {"**/b/*", "/a/b/c/b/d", true},
    {"**/b/*/e", "/a/b/c/b/d/e", true},
    {"*/a", "/a", true},
    {"*/a", "x/a", true},
    {"/[abc]", "/b", true},
    {"/[abc]", "/d", false},
    {"/[a-c]x", "/cx", true},
    {"/[a-c]x", "/-x", false},
    {"/[!a-c]", "/d", true},
    {"/[!a-c]", "/b", false},
    {"/[]]", "/]", true},
    {"/[!]]", "/]", false},
    {"/[!]]", "/a", true},
    {"/[a-]", "/-", true},
    {"/[-a]", "/-", true},
    {"/[a\\]]", "/]", true},
    {"/[\\!a]", "/!", true},
    {"/[a!]", "/!", true},
    {"/a[!x]b", "/a/b", false},
    {"/a[/]b", "/a/b", false},
    {"/a[+-9]b", "/a/b", false},
    {"/\\*", "/*", true},
    {"/\\*", "/a", false},
    {"/\\a", "/a", true},
    {"/\\\\", "/\\", true},
    {"/\\[", "/[", true},
    {"/\xc3\xa9?", "/\xc3\xa9x", true},
    {"/[\x80-\xff]", "/\xc3", true},
    {"/?", "/\xff", true},
    {"/*", "/\xff\xfe", true},
};

static void test_rows(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < KV_COUNT(rows); i++) {
		bool got = glob_match(rows[i].glob, slice_str(rows[i].key));

		if (got != rows[i].match) {
			fail_msg("'%s' on '%s': %d", rows[i].glob, rows[i].key,
				 got);
		}
		assert_int_equal(glob_check(rows[i].glob, NULL), KV_OK);
	}
}

static void test_excludes(void **state KV_UNUSED)
{
	static const struct row excludes[] = {
	    {"/a", "/a/b/c", true},
	    {"/a", "/a/", true},
	    {"/a", "/ab/c", false},
	    {"/a/", "/a", true},
	    {"/a/", "/a/b", true},
	    {"/a/", "/ab", false},
	    {"/a/**", "/a", false},
	    {"/*/tmp", "/a/tmp/b", true},
	    {"/*/tmp", "/a/b/tmp", false},
	    {"/*/tmp/", "/a/tmp/b", true},
	    {"/*/tmp/", "/a/tmp", false},
	    {"**/t", "/tt/t/b", true},
	    {"*sec*", "/a/x-sec/b", true},
	    {"*sec*", "/se/c", false},
	    {"**/", "/a/", true},
	    {"**/", "/a/b", false},
	    {"**/", "/a//b", false},
	    {"/*/", "/a/b", false},
	    {"/", "/", true},
	    {"/", "/a", false},
	    {".*", "../b.yml", false}, /* see store_globs.match */
	};

	for (size_t i = 0; i < KV_COUNT(excludes); i++) {
		const struct row *row = &excludes[i];

		if (glob_excludes(row->glob, slice_str(row->key)) !=
		    row->match) {
			fail_msg("'%s' on '%s'", row->glob, row->key);
		}
	}
}

static void test_bytes(void **state)
{
	(void)state;
	assert_true(glob_match("/a?b", slice_of("/a\0b", 4)));
	assert_true(glob_match("/*b", slice_of("/a\0b", 4)));
	assert_false(glob_match("/a", slice_of("/a\0", 3)));
	assert_true(glob_match("**", slice_of(NULL, 0)));
	assert_false(glob_match("/", slice_of(NULL, 0)));
}

static void test_bad(void **state)
{
	static const struct {
		const char *glob, *says;
	} bad[] = {
	    {"", "begin with"},	    {"a", "begin with"},
	    {"?a", "begin with"},   {"[/]a", "begin with"},
	    {"/[", "not closed"},   {"/[a", "not closed"},
	    {"/[]", "not closed"},  {"/[!]", "not closed"},
	    {"/[a-", "not closed"}, {"/[\\", "not closed"},
	    {"/a\\", "backslash"},  {"/[z-a]", "backwards"},
	};
	struct kv_err err;
	size_t i;

	(void)state;
	for (i = 0; i < KV_COUNT(bad); i++) {
		assert_int_equal(glob_check(bad[i].glob, &err),
				 KV_BAD_ARGUMENT);
		if (strstr(err.text, bad[i].says) == NULL) {
			fail_msg("'%s': %s", bad[i].glob, err.text);
		}
		/* A bad glob matches nothing, and ends. */
		assert_false(glob_match(bad[i].glob, slice_str("/[")));
	}
}

/* A plain recursive matcher, to compare with. */
static bool slow_match(const char *glob, struct slice key)
{
	struct glob_token t;
	const char *next = glob_token(glob, &t);
	struct slice rest = key.n == 0 ? key : slice_of(key.p + 1, key.n - 1);
	bool slash = key.n > 0 && key.p[0] == '/';

	switch (t.kind) {
	case GLOB_END:
		return key.n == 0;
	case GLOB_STAR:
	case GLOB_STARS:
		return slow_match(next, key) ||
		       (key.n > 0 && (t.kind == GLOB_STARS || !slash) &&
			slow_match(glob, rest));
	case GLOB_BYTE:
		return key.n > 0 && key.p[0] == t.byte &&
		       slow_match(next, rest);
	case GLOB_ANY:
		return key.n > 0 && !slash && slow_match(next, rest);
	case GLOB_SET:
		return key.n > 0 && !slash && glob_set_has(t.set, key.p[0]) &&
		       slow_match(next, rest);
	default:
		return false;
	}
}

static uint64_t next_random(uint64_t *seed)
{
	*seed = *seed * 6364136223846793005u + 1442695040888963407u;
	return *seed >> 33;
}

static void test_against_slow(void **state)
{
	static const char *const parts[] = {"a", "b",	 "/",	 "*",
					    "?", "[ab]", "[!a]", "**"};
	uint64_t seed = 42;
	unsigned round;

	(void)state;
	for (round = 0; round < 40000; round++) {
		char glob[64] = "", key[16];
		size_t n = (size_t)(next_random(&seed) % 8), i;

		for (i = 0; i < n; i++) {
			(void)strcat(glob, parts[next_random(&seed) % 8]);
		}
		n = (size_t)(next_random(&seed) % 10);
		for (i = 0; i < n; i++) {
			key[i] = "ab/"[next_random(&seed) % 3];
		}
		key[n] = '\0';
		if (glob_match(glob, slice_str(key)) !=
		    slow_match(glob, slice_str(key))) {
			fail_msg("'%s' on '%s'", glob, key);
		}
	}
}

/* ---- is all that begins with some bytes left out? ---- */

struct left_out {
	const char *include, *exclude, *exclude2, *begin;
	bool out;
};

static const struct left_out left_out[] = {
    {NULL, "/m", "/m/**", "/m/", true},
    {NULL, "/m/**", NULL, "/m/", false}, /* "/m" itself is carried */
    {NULL, "/m**", NULL, "/m/", true},
    {NULL, "/m", NULL, "/m/", true},
    {NULL, "/m/", NULL, "/m/a/", true},
    {NULL, "m", NULL, "/a/m/", true},
    {NULL, "/m", NULL, "/m", false},
    {NULL, "**/", NULL, "/m/", false},
    {NULL, "/m/**/x", NULL, "/m/", false},
    {NULL, "/m/a/**", NULL, "/m/", false},
    {NULL, "/a", "/a/**", "/a/b/", true},
    {NULL, "/*/b", "/*/b/**", "/a/b/", true},
    {NULL, "/?", "/?/**", "/m/", true},
    {NULL, "/m", "/\\m/**", "/m/", true},
    {NULL, "/m\\**", NULL, "/m", false},
    {NULL, "/m", "/m/***", "/m/", true},
    {NULL, "/m/***/*", NULL, "/m/a", false},
    {NULL, "**", NULL, "/m/", true},
    {NULL, "/app**", NULL, "/app", true},
    {NULL, "/app/**", NULL, "/app", false},
    {"/app/**", NULL, NULL, "/m/", true},
    {"/m", NULL, NULL, "/m/", false},
    {"/mx", NULL, NULL, "/m/", true},
    {"/m/x", NULL, NULL, "/m/", false},
    {"/m/x", "/m/**", NULL, "/m/", true},
    {"/*", NULL, NULL, "/m/", false},
    {"**/x", NULL, NULL, "/m/", false},
    {"/", NULL, NULL, "/m/", true},
};

static struct conf_route carries(const char **include, size_t n_include,
				 const char **exclude, size_t n_exclude)
{
	return (struct conf_route){.include = (char **)include,
				   .n_include = n_include,
				   .exclude = (char **)exclude,
				   .n_exclude = n_exclude};
}

static void test_left_out(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(left_out); i++) {
		const struct left_out *row = &left_out[i];
		const char *in = row->include;
		const char *ex[2] = {row->exclude, row->exclude2};
		struct conf_route conf =
		    carries(&in, in != NULL, ex,
			    (size_t)(ex[0] != NULL) + (ex[1] != NULL));

		if (filter_leaves_out(&conf, slice_str(row->begin)) !=
		    row->out) {
			fail_msg("row %zu: %s", i, row->begin);
		}
	}
}

/* Whatever the globs are: of what is left out, no key is carried. */
static void test_left_out_is_certain(void **state)
{
	static const char *const parts[] = {"a", "b",	 "/",	 "*",
					    "?", "[ab]", "[!a]", "**"};
	uint64_t seed = 43;
	unsigned proved = 0;

	(void)state;
	for (unsigned round = 0; round < 40000; round++) {
		char globs[3][64] = {"/", "/", "/"}, key[24] = "/";
		const char *list[3] = {globs[0], globs[1], globs[2]};
		size_t n_include = (size_t)(next_random(&seed) % 2);
		struct conf_route conf =
		    carries(list, n_include, list + n_include, 3 - n_include);
		size_t begin = 1 + (size_t)(next_random(&seed) % 4);

		for (size_t i = 0; i < 3; i++) {
			for (size_t n = next_random(&seed) % 5; n > 0; n--) {
				(void)strcat(globs[i],
					     parts[next_random(&seed) % 8]);
			}
		}
		for (size_t i = 1; i < begin; i++) {
			key[i] = "ab/"[next_random(&seed) % 3];
		}
		if (!filter_leaves_out(&conf, slice_of(key, begin))) {
			continue;
		}
		proved++;
		for (unsigned more = 0; more < 40; more++) {
			size_t n = begin + (size_t)(next_random(&seed) % 7);

			for (size_t i = begin; i < n; i++) {
				key[i] = "ab/"[next_random(&seed) % 3];
			}
			if (filter_pass(&conf, slice_of(key, n))) {
				fail_msg("%.*s, of %.*s: %s %s %s, %zu", (int)n,
					 key, (int)begin, key, globs[0],
					 globs[1], globs[2], n_include);
			}
		}
	}
	assert_true(proved > 1000);
}

static void test_include_above(void **state KV_UNUSED)
{
	static const char *const keys[][2] = {
	    {"/a", NULL},	{"/a/c", "/a"},	    {"/ab/c", NULL},
	    {"/a/tmp/x", NULL}, {"/a/b", NULL},	    {"/a/b/d", "/a"},
	    {"/a/b/c", NULL},	{"/w1/x", NULL},    {"/a/b/c/d", "/a/b/c"},
	    {"/a/x", NULL},	{"/dir/k", "/dir/"}};
	const char *in[] = {"/a", "/a/b/c", "/w?", "**/x", "/dir/"};
	const char *ex = "tmp";
	struct conf_route conf = carries(in, KV_COUNT(in), &ex, 1);

	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		const char *got =
		    filter_include_above(&conf, slice_str(keys[i][0]));

		if (strcmp(got == NULL ? "" : got,
			   keys[i][1] == NULL ? "" : keys[i][1]) != 0) {
			fail_msg("%s", keys[i][0]);
		}
	}
}

static void test_old_backup_has_keys_below(void **state KV_UNUSED)
{
	static const char settings[] = "exclude=/a\0excludes_below=yes";
	struct store_manifest manifest = {
	    .settings = slice_of(settings, sizeof settings)};
	struct coverage c = {.manifests = &manifest, .n = 1};

	assert_false(coverage_has(&c, slice_str("/a/b")));
	manifest.settings.n = strlen(settings) + 1;
	assert_true(coverage_has(&c, slice_str("/a/b")));
	assert_false(coverage_has(&c, slice_str("/a")));
}

/* These take an exponential matcher longer than anybody would wait. */
static void test_no_blow_up(void **state)
{
	char key[4001];

	(void)state;
	memset(key, 'a', sizeof(key));
	key[0] = '/';
	assert_false(glob_match("/*a*a*a*a*a*a*a*a*a*a*a*a*a*a*b",
				slice_of(key, sizeof(key))));
	assert_false(glob_match("**a**a**a**a**a**a**a**a**a**a**a**b",
				slice_of(key, sizeof(key))));
	memset(key, '/', sizeof(key));
	assert_false(glob_match("**/*/**/*/**/*/**/*/**/*/**/*/**/b",
				slice_of(key, sizeof(key))));
}

static void test_pass(void **state)
{
	struct conf_route r;

	(void)state;
	conf_route_init(&r);
	assert_true(filter_pass(&r, slice_str("/x")));
	assert_int_equal(conf_route_set(&r, "exclude", "/tmp/**", NULL), KV_OK);
	assert_true(filter_pass(&r, slice_str("/x")));
	assert_false(filter_pass(&r, slice_str("/tmp/x")));
	assert_int_equal(conf_route_set(&r, "include", "/a/*", NULL), KV_OK);
	assert_int_equal(conf_route_set(&r, "include", "/tmp/*", NULL), KV_OK);
	assert_true(filter_pass(&r, slice_str("/a/x")));
	assert_false(filter_pass(&r, slice_str("/x")));
	/* exclude beats include */
	assert_false(filter_pass(&r, slice_str("/tmp/x")));
	conf_route_clear(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_rows),
	    cmocka_unit_test(test_excludes),
	    cmocka_unit_test(test_include_above),
	    cmocka_unit_test(test_old_backup_has_keys_below),
	    cmocka_unit_test(test_bytes),
	    cmocka_unit_test(test_bad),
	    cmocka_unit_test(test_against_slow),
	    cmocka_unit_test(test_left_out),
	    cmocka_unit_test(test_left_out_is_certain),
	    cmocka_unit_test(test_no_blow_up),
	    cmocka_unit_test(test_pass),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
