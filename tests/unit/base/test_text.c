/* test_text.c: hosts, decimal numbers, %XX and UTF-8. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/base/text/decimal.h"
#include "store/base/text/host.h"
#include "store/base/text/percent.h"
#include "store/base/text/utf8.h"

static void hosts_are_split(void **state KV_UNUSED)
{
	static const struct {
		const char *text, *host, *port;
	} rows[] = {{"a", "a", NULL},	     {"a:1", "a", "1"},
		    {"a:", "a", ""},	     {":1", "", "1"},
		    {"[::1]", "::1", NULL},  {"[::1]:2", "::1", "2"},
		    {"[a", "[a", NULL},	     {"[:", "[", ""},
		    {"[a]b:2", "[a]b", "2"}, {"", "", NULL}};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct host_port e = host_split(slice_str(rows[i].text));

		assert_true(slice_eq(e.host, slice_str(rows[i].host)));
		assert_true(slice_eq(e.port, slice_str(rows[i].port)));
		assert_int_equal(e.port.p == NULL, rows[i].port == NULL);
	}
}

static void only_loopback_hosts_are_local(void **state KV_UNUSED)
{
	static const char *const local[] = {
	    "localhost", "LocalHost", "127.0.0.1",	"127.9.8.7",
	    "127.1",	 "::1",	      "0:0:0:0:0:0:0:1"};
	static const char *const others[] = {"127.example.com",
					     "localhost.corp",
					     "127.0.0.1.example.com",
					     "localhost2",
					     "127.0.0.256",
					     "128.0.0.1",
					     "0.0.0.0",
					     "::",
					     "::10",
					     ""};

	for (size_t i = 0; i < KV_COUNT(local); i++) {
		assert_true(host_is_loopback(slice_str(local[i])));
	}
	for (size_t i = 0; i < KV_COUNT(others); i++) {
		assert_false(host_is_loopback(slice_str(others[i])));
	}
}

static void numbers_have_only_digits(void **state KV_UNUSED)
{
	static const char *const wrong[] = {
	    "", " 1", "1 ", "+1", "-1", "0x1", "18446744073709551616"};
	struct slice text = slice_str("007 keys");
	uint64_t n = 0;

	assert_true(decimal_parse(slice_str("18446744073709551615"), &n));
	assert_true(n == UINT64_MAX);
	assert_true(decimal_take(&text, &n));
	assert_true(slice_eq(text, slice_str(" keys")));
	for (size_t i = 0; i < KV_COUNT(wrong); i++) {
		assert_false(decimal_parse(slice_str(wrong[i]), &n));
	}
	assert_int_equal(n, 7);
}

static void bytes_are_percent_encoded(void **state KV_UNUSED)
{
	struct slice bytes = slice_of("/aZ9 %\0\xff", 8);
	char text[PERCENT_ROOM(8)];
	size_t n = percent_encode(bytes, "/", text);

	assert_string_equal(text, "/aZ9%20%25%00%FF");
	assert_true(percent_decode(slice_of(text, n), text, sizeof text, &n));
	assert_true(slice_eq(slice_of(text, n), bytes));
	assert_false(
	    percent_decode(slice_str("%g1%4a%4"), text, sizeof text, &n));
	assert_string_equal(text, "%g1J%4");
}

static void utf8_is_strict(void **state KV_UNUSED)
{
	/* Overlong, a surrogate, above U+10FFFF, cut short, and empty. */
	static const char *const wrong[] = {"\xc0\x80", "\xed\xa0\x80",
					    "\xf4\x90\x80\x80", "\xe2\x82", ""};
	uint8_t bytes[UTF8_LENGTH_MAX];
	uint32_t c;

	assert_int_equal(utf8_encode(0x1f600, bytes), 4);
	assert_memory_equal(bytes, "\xf0\x9f\x98\x80", 4);
	assert_int_equal(utf8_decode(slice_of(bytes, 4), &c), 4);
	assert_int_equal(c, 0x1f600);
	assert_int_equal(utf8_encode(0xdc00, bytes), 0);
	assert_int_equal(utf8_encode(0x110000, bytes), 0);
	for (size_t i = 0; i < KV_COUNT(wrong); i++) {
		assert_int_equal(utf8_decode(slice_str(wrong[i]), &c), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(hosts_are_split),
	    cmocka_unit_test(only_loopback_hosts_are_local),
	    cmocka_unit_test(numbers_have_only_digits),
	    cmocka_unit_test(bytes_are_percent_encoded),
	    cmocka_unit_test(utf8_is_strict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
