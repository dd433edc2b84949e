/* test_etcd_near_large.c: the guessed ends of pages, for trees and pages of
 * real sizes. How often the server looks at each key may not grow with the
 * tree. Names are computed from their numbers, in ascending order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "store/etcd/client/etcd_near.h"

enum { LIMIT_MAX = 10000, NAME_MAX_N = 64 };
/* For each key, and for each full page. */
#define VISITS_MAX 10.0
#define REQUESTS_MAX 2.5

struct tree {
	size_t n;
	size_t fan;    /* keys in a folder */
	bool restarts; /* the keys of each folder are counted from 0 */
};

static struct slice name_of(const struct tree *t, size_t i, char *buf)
{
	(void)snprintf(buf, NAME_MAX_N,
		       t->restarts ? "/k/service-%06zu/node%06zu"
				   : "/k/%06zu/%010zu",
		       i / t->fan, t->restarts ? i % t->fan : i);
	return slice_str(buf);
}

static size_t names_before(const struct tree *t, struct slice end)
{
	size_t low = 0, high = t->n;
	char buf[NAME_MAX_N];

	while (low < high) {
		size_t mid = (low + high) / 2;

		if (slice_cmp(name_of(t, mid, buf), end) < 0) {
			low = mid + 1;
		} else {
			high = mid;
		}
	}
	return low;
}

/* The server's answer for the names with the numbers [from, to). */
static Etcdserverpb__RangeResponse answer(const struct tree *t, size_t from,
					  size_t to, size_t limit)
{
	static Etcdserverpb__KeyValue kvs[LIMIT_MAX], *list[LIMIT_MAX];
	static char names[LIMIT_MAX][NAME_MAX_N];
	Etcdserverpb__RangeResponse m = {.kvs = list,
					 .n_kvs = KV_MIN(to - from, limit),
					 .count = (int64_t)(to - from),
					 .more = to - from > limit};

	for (size_t i = 0; i < m.n_kvs; i++) {
		kvs[i].key = etcd_bytes(name_of(t, from + i, names[i]));
		list[i] = &kvs[i];
	}
	return m;
}

static void expect_cheap(const struct tree *t, size_t limit)
{
	struct etcd_near near = {0};
	struct slice last = slice_str("/k/");
	double visits = 0, requests = 0;
	char buf[NAME_MAX_N];
	unsigned tries = 0;

	for (size_t at = 0; at < t->n;) {
		struct arena a = {0};
		size_t to = names_before(
		    t, etcd_near_end(&near, &a, last, slice_str("/k0"),
				     limit + limit / 2, tries));
		Etcdserverpb__RangeResponse m =
		    answer(t, at, KV_MAX(at, to), limit);

		arena_free(&a);
		visits += (double)m.count / (double)t->n;
		requests += (double)limit / (double)t->n;
		if (m.n_kvs == 0) {
			tries++;
			continue;
		}
		etcd_near_learn(&near, last, tries, &m);
		at += m.n_kvs;
		last = name_of(t, at - 1, buf);
		tries = 0;
	}
	if (visits > VISITS_MAX || requests > REQUESTS_MAX) {
		fail_msg("%zu keys in folders of %zu, pages of %zu: %.2f "
			 "requests a page, each key visited %.1f times",
			 t->n, t->fan, limit, requests, visits);
	}
}

static void large_trees_are_cheap(void **state)
{
	static const size_t fans[] = {10, 1000, 7000, 100000};

	(void)state;
	for (size_t i = 0; i < 2 * KV_COUNT(fans); i++) {
		struct tree t = {
		    .n = 1000000, .fan = fans[i / 2], .restarts = i % 2 == 1};

		expect_cheap(&t, 5000);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(large_trees_are_cheap),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
