/* test_slips.c: which prefixes and patterns are refused, and which are not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/cli/copy/history_advice.h"
#include "agent/rules/slips.h"

#define SEVERAL "several patterns"
#define VARIABLE "not expanded"

/* `error` NULL: the route is accepted. A reverse route always is. */
static void expect(const char *setting, const char *value, const char *source,
		   const char *error)
{
	struct kv_err err = {0};
	struct conf_route r;

	conf_route_init(&r);
	assert_int_equal(conf_route_set(&r, "source", source, &err), KV_OK);
	assert_int_equal(conf_route_set(&r, setting, value, &err), KV_OK);
	if ((slips_check(&r, &err) == KV_OK) != (error == NULL) ||
	    (error != NULL && strstr(err.text, error) == NULL)) {
		fail_msg("%s '%s' from %s: '%s'", setting, value, source,
			 err.text);
	}
	r.way_back = true;
	assert_int_equal(slips_check(&r, &err), KV_OK);
	conf_route_clear(&r);
}

static void patterns(void **state KV_UNUSED)
{
	static const char *const rows[][2] = {
	    {"/secrets,/tmp", SEVERAL}, {"/a/**, /b/**", SEVERAL},
	    {"/a /b", SEVERAL},		{"/a\n/b", SEVERAL},
	    {"/a|/b", SEVERAL},		{"/secrets, tmp", SEVERAL},
	    {"secrets,tmp", SEVERAL},	{"*.key *.pem", SEVERAL},
	    {"*.{key,pem}", SEVERAL},	{"/{secrets,tmp}/**", SEVERAL},
	    {"/$ENV/**", VARIABLE},	{"/${env}/**", VARIABLE},
	    {"/a-$(SITE)", VARIABLE},	{"/my files/**", NULL},
	    {"My Documents", NULL},	{"* copy.txt", NULL},
	    {"/cn=a,dc=b/**", NULL},	{"/a\\,/b", NULL},
	    {"/[, ]/x", NULL},		{"/{id}/**", NULL},
	    {"/\\$SYS/**", NULL},	{"**/$schema", NULL},
	    {"/Outer$Inner", NULL},	{"*.key", NULL},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		expect("exclude", rows[i][0], "etcd://a", rows[i][1]);
	}
	expect("include", "/a/**,/b/**", "etcd://a", SEVERAL);
	expect("include", "*.key", "etcd://a", "write '**/*.key'");
	expect("include", "**/*.key", "etcd://a", NULL);
}

static void suggested_patterns_are_accepted(void **state KV_UNUSED)
{
	static const char *const names[] = {"/a,/b", "/Smith, J", "/a ",
					    "/$SYS/", "/{a,b}"};

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		char *pattern = history_pattern(slice_str(names[i]));

		expect("include", pattern, "etcd://a", NULL);
		kv_free(pattern);
	}
}

static void prefixes(void **state KV_UNUSED)
{
	static const char *const rows[][2] = {
	    {"etcd://b/app/*", "not a wildcard"},
	    {"etcd://b?raw_prefix=app/*", "not a wildcard"},
	    {"consul://b//app", "without a name"},
	    {"etcd://b/$ENV/app", VARIABLE},
	    {"sqlite:b?prefix=/${env}", VARIABLE},
	    {"sqlite:b?prefix=/app\n  &history=off", "white space"},
	    {"file:b?raw_prefix=app/ ", "white space"},
	    {"etcd://b/app/%2A", NULL},
	    {"consul://b/%2Fapp", NULL},
	    {"etcd://b?prefix=//app", NULL},
	    {"etcd://b/%24ENV/app", NULL},
	    {"etcd://b/app%20", NULL},
	    {"etcd://b/my app/", NULL},
	    {"sqlite:/tmp//b?prefix=/app", NULL},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		expect("target", rows[i][0], "etcd://a", rows[i][1]);
		expect("target", "sqlite:c", rows[i][0], rows[i][1]);
	}
}

static void raw_prefix_at_the_source_alone(void **state KV_UNUSED)
{
	const char *all = "etcd://a?raw_prefix=";

	expect("target", "etcd://b", all, "/x becomes //x");
	expect("target", "etcds://b/", "file:a?raw_prefix=", "/x becomes //x");
	expect("target", "etcd://b?raw_prefix=", all, NULL);
	expect("target", "etcd://b?prefix=/", all, NULL);
	expect("target", "etcd://b/copy", all, NULL);
	expect("target", "sqlite:b", all, NULL);
	expect("target", "etcd://b", "etcd://a?raw_prefix=app/", NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(patterns),
	    cmocka_unit_test(suggested_patterns_are_accepted),
	    cmocka_unit_test(prefixes),
	    cmocka_unit_test(raw_prefix_at_the_source_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
