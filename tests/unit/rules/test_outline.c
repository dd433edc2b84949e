/* test_outline.c: the sums of random trees, against plain counting. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/rules/inventory.h"

enum { KEYS = 40, LENGTH = 7 };

struct tree {
	char keys[KEYS][LENGTH + 1];
	size_t n;
	uint64_t closed, children;
};

static void closed_cb(void *ctx, struct slice path,
		      const struct outline_node *node)
{
	struct tree *t = ctx;
	uint64_t keys = 0, depth = 0;

	path.n = node->length;
	for (size_t i = 0; i < t->n; i++) {
		struct slice key = slice_str(t->keys[i]);

		keys += slice_starts(key, path) &&
			(key.n == path.n || key.p[path.n] == '/');
	}
	for (size_t i = 0; i < path.n; i++) {
		depth += path.p[i] == '/';
	}
	assert_int_equal(node->keys, keys);
	assert_int_equal(node->bytes, 3 * keys);
	assert_int_equal(node->depth, depth);
	t->closed++;
	t->children += node->children;
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* '-' sorts before '/', and 'a' after it. */
static void fill(struct tree *t, unsigned seed)
{
	for (size_t i = 0; i < KEYS; i++) {
		t->keys[i][0] = '/';
		for (int at = rand_r(&seed) % LENGTH; at > 0; at--) {
			t->keys[i][at] = "-/a"[rand_r(&seed) % 3];
		}
	}
	qsort(t->keys, KEYS, sizeof t->keys[0], compare_keys);
	for (size_t i = 0; i < KEYS; i++) {
		if (t->n == 0 || strcmp(t->keys[t->n - 1], t->keys[i]) != 0) {
			memmove(t->keys[t->n++], t->keys[i], sizeof t->keys[0]);
		}
	}
}

static void sums_are_right(void **state KV_UNUSED)
{
	for (unsigned seed = 1; seed <= 300; seed++) {
		struct tree t = {0};
		struct outline o = {.closed = closed_cb, .ctx = &t};

		fill(&t, seed);
		for (size_t i = 0; i < t.n; i++) {
			outline_add_key(&o, slice_str(t.keys[i]), 3, false);
			assert_true(o.n <= LENGTH + 1);
		}
		outline_finish(&o);
		outline_free(&o);
		assert_true(t.closed > t.n);
		assert_int_equal(t.children, t.closed - 1);
	}
}

static void a_list_keeps_only_the_largest(void **state KV_UNUSED)
{
	struct inventory inv = {0};
	const struct inventory_rows *l = &inv.lists[INVENTORY_VALUES];

	for (uint64_t i = 0; i < 1000; i++) {
		inventory_add(&inv, INVENTORY_VALUES, slice_str("/k"),
			      i * 7 % 1000, 0);
	}
	assert_int_equal(l->total, 1000);
	assert_int_equal(l->n, INVENTORY_KEYS);
	for (size_t i = 0; i < l->n; i++) {
		assert_int_equal(l->rows[i]->rank, 999 - i);
	}
	inventory_free(&inv);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(sums_are_right),
	    cmocka_unit_test(a_list_keeps_only_the_largest)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
