/* test_duration.c: what counts as a duration, and how the errors read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "store/base/text/duration.h"

#define YEAR_MS 31536000000

static const struct duration_bounds any = {.min_ms = 1, .max_ms = UINT64_MAX};
static const struct duration_bounds year = {.min_ms = 1, .max_ms = YEAR_MS};
static const struct duration_bounds whole = {
    .min_ms = 5000, .max_ms = 86400000, .whole_s = true};
static const struct duration_bounds ms = {.max_ms = YEAR_MS, .is_ms = true};

static const struct {
	const char *text;
	const struct duration_bounds *bounds;
	uint64_t ms;
} good[] = {
    {"1d", &year, 86400000},
    {"1h30m", &year, 5400000},
    {"1m1.5s20ms", &year, 61520},
    {"30", &year, 30000},
    {"0.5", &year, 500},
    {".5", &year, 500},
    {"5.", &year, 5000},
    {"2.5", &year, 2500},
    {"0.29", &year, 290},
    {"0.0019", &year, 1},
    {"007", &year, 7000},
    {"500ms", &year, 500},
    {"10s", &year, 10000},
    {"10m", &year, 600000},
    {"24h", &year, 86400000},
    {"1.5h", &year, 5400000},
    {"0.0000003h", &year, 1},
    {"1.00000000000000000000000000000001s", &year, 1000},
    {"8760h", &year, YEAR_MS},
    {"31536000", &year, YEAR_MS},
    {"18446744073709551615ms", &any, UINT64_MAX},
    {"5", &whole, 5000},
    {"24h", &whole, 86400000},
    {"5000ms", &whole, 5000},
    {"250", &ms, 250},
    {"0", &ms, 0},
    {"2s", &ms, 2000},
};

static const struct {
	const char *text;
	const struct duration_bounds *bounds;
} bad[] = {
    {"", &year},
    {".", &year},
    {"s", &year},
    {".s", &year},
    {"soon", &year},
    {"0", &year},
    {"0.0009", &year},
    {"-1", &year},
    {"+1", &year},
    {" 1", &year},
    {"1 ", &year},
    {"1 s", &year},
    {"1e3", &year},
    {"0x10", &year},
    {"1..5", &year},
    {"1.5.5", &year},
    {"1,5", &year},
    {"1S", &year},
    {"1sec", &year},
    {"1h30", &year},
    {"30m1h", &year},
    {"1h1h", &year},
    {"inf", &year},
    {"nan", &year},
    {"1\xc2\xb5s", &year},
    {"8761h", &year},
    {"31536001", &year},
    /* More than 64 bits, in the number, by its unit, by its fraction. */
    {"18446744073709551616ms", &any},
    {"18446744073709552", &any},
    {"99999999999999999999999999h", &any},
    {"18446744073709551.9s", &any},
    {"4.9", &whole},
    {"4999ms", &whole},
    {"5500ms", &whole},
    {"5.5", &whole},
    {"86401", &whole},
    {"25h", &whole},
};

static void test_good(void **state)
{
	struct kv_err err = {0};
	uint64_t out;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(good); i++) {
		out = 42;
		if (duration_parse("x", good[i].text, good[i].bounds, &out,
				   &err) != KV_OK ||
		    out != good[i].ms) {
			fail_msg("%s: %llu %s", good[i].text,
				 (unsigned long long)out, err.text);
		}
	}
}

static void test_bad(void **state)
{
	struct kv_err err;
	uint64_t out = 42;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(bad); i++) {
		err = (struct kv_err){0};
		if (duration_parse("x", bad[i].text, bad[i].bounds, &out,
				   &err) != KV_BAD_ARGUMENT) {
			fail_msg("'%s' is taken", bad[i].text);
		}
		assert_ptr_equal(strstr(err.text, "x: "), err.text);
	}
	assert_int_equal(out, 42);
}

static void test_errors(void **state)
{
	struct kv_err err = {0};
	uint64_t out;

	(void)state;
	assert_int_equal(duration_parse("--timeout", "soon", &year, &out, &err),
			 KV_BAD_ARGUMENT);
	assert_string_equal(err.text,
			    "--timeout: 'soon', expected a time from 1ms to "
			    "8760h, such as 30 (seconds), 500ms, 10m or 1h");
	assert_int_equal(duration_parse("lease_ttl", "4", &whole, &out, &err),
			 KV_BAD_ARGUMENT);
	assert_string_equal(err.text,
			    "lease_ttl: '4', expected a time from 5s to 24h, "
			    "such as 30 (whole seconds), 10m or 1h");
	/* With mixed-up arguments a URI stands here: it is not repeated. */
	assert_int_equal(
	    duration_parse("--ttl", "etcd://u:secret@h/", &year, &out, &err),
	    KV_BAD_ARGUMENT);
	assert_null(strstr(err.text, "secret"));
}

static void test_text(void **state)
{
	char buf[DURATION_TEXT_MAX];

	(void)state;
	assert_string_equal(duration_text(0, buf), "0s");
	assert_string_equal(duration_text(1, buf), "1ms");
	assert_string_equal(duration_text(1500, buf), "1500ms");
	assert_string_equal(duration_text(90000, buf), "90s");
	assert_string_equal(duration_text(600000, buf), "10m");
	assert_string_equal(duration_text(86400000, buf), "24h");
	assert_string_equal(duration_text(UINT64_MAX, buf),
			    "18446744073709551615ms");
}

static void test_about(void **state)
{
	static const struct {
		uint64_t ms;
		const char *text;
	} rows[] = {
	    {0, "0.1 s"},
	    {149, "0.1 s"},
	    {150, "0.2 s"},
	    {949, "0.9 s"},
	    {950, "1 s"},
	    {4499, "4 s"},
	    {59499, "59 s"},
	    {59500, "1 min 0 s"},
	    {200000, "3 min 20 s"},
	    {3600000, "1 h 0 min"},
	    {UINT64_C(100) * 3600 * 1000 + 60000, "4 days 4 h"},
	};

	char buf[32];

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		assert_string_equal(duration_about(buf, sizeof buf, rows[i].ms),
				    rows[i].text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_good),   cmocka_unit_test(test_bad),
	    cmocka_unit_test(test_errors), cmocka_unit_test(test_text),
	    cmocka_unit_test(test_about),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
