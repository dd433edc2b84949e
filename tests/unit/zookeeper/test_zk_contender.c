/* test_zk_contender.c: which of the children of a lock's key contend for it,
 * and in which order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/zookeeper/tree/zk_contender.h"

#define A "lock-00000000000000010000000000000002-"
#define B "lock-0123456789abcdef0123456789abcdef-"

struct found {
	struct zk_contenders c;
	struct slice lowest; /* above the bound */
};

static struct found read_names(const char *const *names, size_t n,
			       const char *stem, const char *bound)
{
	struct slice s[8];
	struct found f;

	assert_true(n <= KV_COUNT(s));
	for (size_t i = 0; i < n; i++) {
		s[i] = slice_str(names[i]);
	}
	zk_contenders_read(s, n, slice_str(stem), slice_str(bound), &f.c);
	f.lowest = zk_contenders_lowest(s, n, slice_str(bound));
	return f;
}
#define READ(stem, bound, ...)                                             \
	read_names((const char *const[]){__VA_ARGS__},                     \
		   KV_COUNT(((const char *const[]){__VA_ARGS__})), (stem), \
		   (bound))

static void expect(struct slice s, const char *text)
{
	assert_int_equal(s.n, strlen(text));
	assert_memory_equal(s.p == NULL ? "" : (const char *)s.p, text, s.n);
}

static void a_stem_is_what_it_is_drawn_from(void **state)
{
	char stem[ZK_CONTENDER_STEM + 1];

	(void)state;
	zk_contender_stem(stem, 1, 2);
	assert_string_equal(stem, A);
	zk_contender_stem(stem, 0x0123456789abcdef, 0x0123456789abcdef);
	assert_string_equal(stem, B);
}

static void the_lowest_number_is_first(void **state)
{
	struct found f;

	(void)state;
	f = READ(A, "", B "0000000009", A "0000000010", B "0000000003");
	expect(f.lowest, B "0000000003");
	expect(f.c.mine, A "0000000010");
	expect(f.c.before, B "0000000009");
	expect(f.c.extra, "");
	f = READ(A, "", B "0000000009", A "0000000002");
	expect(f.lowest, A "0000000002");
	expect(f.c.before, "");
}

static void without_ours_the_last_one_is_before(void **state)
{
	struct found f;

	(void)state;
	f = READ(A, "", B "0000000009", B "0000000011", B "0000000010");
	expect(f.c.mine, "");
	expect(f.c.before, B "0000000011");
	expect(f.lowest, B "0000000009");
}

/* Those that were found to be nobody's are passed over, from either end. */
static void a_bound_leaves_out_what_is_beyond(void **state)
{
	struct found f;

	(void)state;
	f = READ(A, B "0000000009", B "0000000009", A "0000000010",
		 B "0000000003");
	expect(f.c.mine, A "0000000010");
	expect(f.c.before, B "0000000003");
	expect(f.lowest, A "0000000010");
	f = READ(A, B "0000000003", B "0000000009", A "0000000010",
		 B "0000000003");
	expect(f.c.before, "");
	expect(f.lowest, B "0000000009");
	f = READ(A, B "0000000010", B "0000000009", B "0000000010");
	expect(f.c.before, B "0000000009");
	expect(f.lowest, "");
}

/* Made twice: the lower one is kept, the other one is no predecessor. */
static void a_second_one_of_ours_is_extra(void **state)
{
	struct found f;

	(void)state;
	f = READ(A, "", A "0000000012", B "0000000011", A "0000000010");
	expect(f.c.mine, A "0000000010");
	expect(f.c.extra, A "0000000012");
	expect(f.c.before, "");
	f = READ(A, "", A "0000000010", B "0000000009", A "0000000012");
	expect(f.c.mine, A "0000000010");
	expect(f.c.extra, A "0000000012");
	expect(f.c.before, B "0000000009");
}

static void numbers_go_round(void **state)
{
	struct found f;

	(void)state;
	f = READ(A, "", A "-2147483648", B "2147483647");
	expect(f.lowest, B "2147483647");
	expect(f.c.before, B "2147483647");
	f = READ(A, "", A "-000000001", B "0000000000");
	expect(f.lowest, A "-000000001");
}

static void other_names_do_not_count(void **state)
{
	struct found f;

	(void)state;
	f = READ(B, "", "lock", "lock-", "", A, A "000000001", A "00000000001x",
		 A "9999999999", A "-3147483648");
	expect(f.c.before, "");
	expect(f.lowest, "");
	f = READ(A, "", "lock-0123456789ABCDEF0123456789abcdef-0000000001",
		 "lock-0123456789abcdef0123456789abcdef_0000000001",
		 "_c_0123456789abcdef-lock-0000000001", B "0000000000001");
	expect(f.c.before, "");
	expect(f.lowest, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_stem_is_what_it_is_drawn_from),
	    cmocka_unit_test(the_lowest_number_is_first),
	    cmocka_unit_test(without_ours_the_last_one_is_before),
	    cmocka_unit_test(a_bound_leaves_out_what_is_beyond),
	    cmocka_unit_test(a_second_one_of_ours_is_extra),
	    cmocka_unit_test(numbers_go_round),
	    cmocka_unit_test(other_names_do_not_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
