/* test_summary.c: what the terminal says of a copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/cli/progress.h"
#include "agent/cli/summary.h"
#include "agent/context/text/size_text.h"

#define KB UINT64_C(1000)

static char buf[SUMMARY_MAX];

static void numbers(void **state)
{
	static const struct {
		uint64_t n;
		const char *text;
	} rows[] = {
	    {0, "0 keys"},
	    {1, "1 key"},
	    {999, "999 keys"},
	    {1000, "1,000 keys"},
	    {12034, "12,034 keys"},
	    {1000001, "1,000,001 keys"},
	    {UINT64_MAX, "18,446,744,073,709,551,615 keys"},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		assert_string_equal(
		    summary_count(buf, sizeof buf, rows[i].n, "key", "keys"),
		    rows[i].text);
	}
}

static void sizes(void **state)
{
	static const struct {
		uint64_t n;
		const char *text;
	} rows[] = {
	    {0, "0 B"},
	    {999, "999 B"},
	    {1000, "1.0 kB"},
	    {999949, "999.9 kB"},
	    {999950, "1.0 MB"},
	    {3100000, "3.1 MB"},
	    {KB * KB * KB * KB * 5000, "5000.0 TB"},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		assert_string_equal(size_text(buf, sizeof buf, rows[i].n),
				    rows[i].text);
	}
}

static void progress(void **state)
{
	struct copy_progress p = {.running = true};

	(void)state;
	summary_progress(&p, buf, sizeof buf);
	assert_string_equal(buf, "0 keys, 0 keys/s");
	p.keys = 1200;
	p.keys_per_s = 300;
	p.bytes = 1200000;
	summary_progress(&p, buf, sizeof buf);
	assert_string_equal(buf, "1,200 keys, 300 keys/s, 1.2 MB");
	p.total = 5000;
	p.left_s = 13;
	summary_progress(&p, buf, sizeof buf);
	assert_string_equal(buf, "1,200 of about 5,000 keys, 300 keys/s, 1.2 "
				 "MB, 13 s left");
	/* More than there should be: the number was an estimate. */
	p.keys = 5001;
	p.left_s = 0;
	summary_progress(&p, buf, sizeof buf);
	assert_string_equal(buf, "5,001 keys, 300 keys/s, 1.2 MB");
}

static void copies(void **state)
{
	static const struct {
		struct copy_result c;
		const char *text;
	} rows[] = {
	    {{.keys = 12034, .put = 12034, .bytes = 3100000, .took_ms = 4000},
	     "Copied 12,034 keys (3.1 MB) in 4 s"},
	    {{.keys = 1, .put = 1, .bytes = 7, .took_ms = 4},
	     "Copied 1 key (7 B) in 0.1 s"},
	    {{.keys = 300, .put = 5, .equal = 295, .took_ms = 1000},
	     "Copied 5 keys (0 B) in 1 s; 295 were already equal"},
	    {{.keys = 300,
	      .put = 5,
	      .refused = 295,
	      .bytes = 2000,
	      .took_ms = 1000},
	     "Copied 5 of 300 keys (2.0 kB) in 1 s"},
	    /* A key that changed meanwhile was copied twice. */
	    {{.keys = 300, .put = 301, .bytes = 2000, .took_ms = 1000},
	     "Copied 301 keys (2.0 kB) in 1 s"},
	    {{.keys = 3, .put = 3, .deleted = 1, .bytes = 9, .took_ms = 1000},
	     "Copied 3 keys (9 B) and deleted 1 key in 1 s"},
	    {{.keys = 3, .deleted = 2, .took_ms = 1000},
	     "Deleted 2 keys in 1 s"},
	    {{.keys = 300, .took_ms = 1000},
	     "Nothing to copy: compared 300 keys in 1 s"},
	    {{.keys = 50, .refused = 50, .took_ms = 1000},
	     "Copied 0 of 50 keys in 1 s"},
	    {{.filtered = 50},
	     "No key matches the filters: the source has 50 keys; include and "
	     "exclude globs are relative to its prefix"},
	    {{.took_ms = 1000}, "Nothing to copy: the source has no keys"},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		summary_copy(&rows[i].c, buf, sizeof buf);
		assert_string_equal(buf, rows[i].text);
	}
}

static void what_else_was_found(void **state)
{
	struct route_status st = {0};

	(void)state;
	assert_null(summary_rest(&st, true, buf, sizeof buf));
	assert_string_equal(buf, "");
	st.foreign = 1;
	assert_string_equal(summary_rest(&st, true, buf, sizeof buf),
			    "foreign");
	assert_string_equal(buf,
			    "1 key exists only at the target, and was kept");
	st.quarantine = 2;
	st.copied.conflicts = 1000;
	assert_string_equal(summary_rest(&st, true, buf, sizeof buf),
			    "quarantine");
	assert_string_equal(
	    buf, "2 keys could not be copied; 1,000 "
		 "conflicts; 1 key exists only at the target, and was kept");
	assert_string_equal(summary_rest(&st, false, buf, sizeof buf),
			    "conflicts");
}

/* Whatever the texts are, they end in their buffer. */
static void short_buffers(void **state)
{
	struct copy_result c = {.keys = 9999, .put = 5000, .deleted = 4000};
	struct copy_progress p = {.keys = 9999, .total = 99999, .left_s = 99};
	char text[20];

	(void)state;
	for (size_t cap = 1; cap <= sizeof text; cap++) {
		memset(text, '#', sizeof text);
		summary_copy(&c, text, cap);
		assert_true(strlen(text) < cap);
		summary_progress(&p, text, cap);
		assert_true(strlen(text) < cap);
	}
}

static void lines_fit_the_terminal(void **state)
{
	static const struct {
		const char *text;
		size_t columns;
		const char *fit;
	} rows[] = {
	    {"", 10, ""},
	    {"ten chars!", 10, "ten chars!"},
	    {"ten chars!", 9, "ten char."},
	    {"ten chars!", 1, "."},
	    {"ten chars!", 0, ""},
	    /* A character of two bytes takes one column, and is not cut. */
	    {"\xc3\xa4\xc3\xb6\xc3\xbc", 3, "\xc3\xa4\xc3\xb6\xc3\xbc"},
	    {"\xc3\xa4\xc3\xb6\xc3\xbc", 2, "\xc3\xa4."},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		(void)snprintf(buf, sizeof buf, "%s", rows[i].text);
		progress_fit(buf, rows[i].columns);
		assert_string_equal(buf, rows[i].fit);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(numbers),
	    cmocka_unit_test(sizes),
	    cmocka_unit_test(progress),
	    cmocka_unit_test(copies),
	    cmocka_unit_test(what_else_was_found),
	    cmocka_unit_test(short_buffers),
	    cmocka_unit_test(lines_fit_the_terminal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
