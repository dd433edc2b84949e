/* test_pair.c: which routes are a pair, and which go round in a ring. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/process/find_pairs.h"
#include "tests/lib/loop.h"
#include "tests/lib/mem_store.h"
#include "tests/lib/sweep.h"

#define MOST 8

struct world {
	struct test_loop loop;
	struct store_registry registry;
	struct store *stores[2 * MOST];
	struct pair_end ends[MOST];
	struct conf_route confs[MOST];
	struct trees trees;
	size_t n;
};

static void route(struct world *w, const char *name, const char *source,
		  const char *target)
{
	struct store **s = &w->stores[2 * w->n];
	struct kv_err err = {0};

	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, source, 0, &s[0], &err),
	    KV_OK);
	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, target, 0, &s[1], &err),
	    KV_OK);
	w->confs[w->n] = (struct conf_route){.source = (char *)source,
					     .target = (char *)target};
	w->ends[w->n] = (struct pair_end){.source = s[0],
					  .target = s[1],
					  .name = name,
					  .conf = &w->confs[w->n]};
	trees_add(&w->trees, &w->registry, &w->ends[w->n++]);
}

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};

	sweep_begin();
	test_loop_open(&w->loop);
	assert_int_equal(store_register(&w->registry, &mem_plain_ops, &err),
			 KV_OK);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;

	for (size_t i = 0; i < 2 * w->n; i++) {
		trees_remove(&w->trees, &w->ends[i / 2]);
		store_close(w->stores[i], NULL, NULL);
	}
	test_loop_turns(&w->loop, 20);
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
	sweep_end();
	free(w);
	return 0;
}

#define A "plain://a:1/x"
#define B "plain://b:1/y"
#define C "plain://c:1/z"

/* The partner's name, "" for none, NULL for a ring. */
static const char *partner(struct world *w, size_t at)
{
	struct kv_err err = {0};
	struct pair_end *p;
	int rv = pair_find(&w->ends[at], NULL, &p, &err);

	if (rv == KV_BAD_ARGUMENT) {
		assert_non_null(strstr(err.text, "cycle"));
		assert_non_null(strstr(err.text, w->ends[at].name));
		return NULL;
	}
	assert_int_equal(rv, KV_OK);
	return p == NULL ? "" : p->name;
}

static void opposite_directions_are_a_pair(void **state)
{
	struct world *w = *state;

	route(w, "ab", A, B);
	assert_string_equal(partner(w, 0), "");
	route(w, "ac", A, C);
	route(w, "ba", B, A);
	assert_string_equal(partner(w, 0), "ba");
	assert_string_equal(partner(w, 1), "");
	assert_string_equal(partner(w, 2), "ab");
}

static void other_prefixes_are_none(void **state)
{
	struct world *w = *state;

	route(w, "there", A, B);
	route(w, "elsewhere", "plain://b:1/other", "plain://a:1/too");
	assert_string_equal(partner(w, 0), "");
	assert_string_equal(partner(w, 1), "");
}

/* Both read one tree, and write below it, where neither reads. */
static void filters_keep_routes_apart(void **state)
{
	struct world *w = *state;
	char *exclude[] = {(char *)"/copy*", (char *)"/copy1/**",
			   (char *)"/copy2/**"};
	struct conf_route conf = {.exclude = exclude, .n_exclude = 3};

	route(w, "one", "plain://a:1", "plain://a:1/copy1");
	route(w, "two", "plain://a:1", "plain://a:1/copy2");
	assert_null(partner(w, 0));
	/* "two" reads the copies of "one", but nothing leads back. That it also
	 * reads its own is for route_check() to refuse. */
	w->ends[0].conf = &conf;
	assert_string_equal(partner(w, 0), "");
	w->ends[1].conf = &conf;
	assert_string_equal(partner(w, 0), "");
	assert_string_equal(partner(w, 1), "");
	/* Somebody who reads one copy is led on to. */
	route(w, "back", "plain://a:1/copy1/x", "plain://a:1/y");
	assert_null(partner(w, 0));
}

/* Only the outer route's filters can keep it apart from the inner one. */
static void nested_routes_may_run_in_opposite_directions(void **state)
{
	struct world *w = *state;
	char *exclude[] = {(char *)"/in/a*", (char *)"/in/**", (char *)"/in"};
	struct conf_route outer = {.exclude = exclude};
	struct conf_route inner = {.exclude = exclude, .n_exclude = 3};

	route(w, "outer", "plain://a:1/app", "plain://b:1/app");
	route(w, "inner", "plain://b:1/app/in", "plain://a:1/app/in");
	w->ends[0].conf = &outer;
	w->ends[1].conf = &inner;
	assert_null(partner(w, 0));
	outer.n_exclude = 1;
	assert_null(partner(w, 0));
	outer.n_exclude = 2;
	assert_string_equal(partner(w, 0), "");
	assert_string_equal(partner(w, 1), "");
	inner.prefix_value = CONF_PREFIX_VALUE_COPY;
	assert_null(partner(w, 0));
	assert_null(partner(w, 1));
	outer.n_exclude = 3;
	assert_string_equal(partner(w, 1), "");
	route(w, "beside", "plain://b:1/app/inn", "plain://a:1/app/inn");
	assert_null(partner(w, 0));
}

static void a_way_back_to_more_is_a_ring(void **state)
{
	struct world *w = *state;

	route(w, "ab", A, B);
	route(w, "ba", "plain://b:1", "plain://a:1");
	assert_null(partner(w, 0));
	assert_null(partner(w, 1));
}

static void a_longer_way_round_is_a_ring(void **state)
{
	struct world *w = *state;

	route(w, "ab", A, B);
	route(w, "bc", B, C);
	assert_string_equal(partner(w, 1), "");
	route(w, "ca", C, A);
	assert_null(partner(w, 0));
	assert_null(partner(w, 1));
	assert_null(partner(w, 2));
}

static void two_partners_are_too_many(void **state)
{
	struct world *w = *state;

	route(w, "ab", A, B);
	route(w, "ba", B, A);
	route(w, "ba2", B, A);
	assert_null(partner(w, 0));
	assert_string_equal(partner(w, 1), "ab");
}

/* A pair's ends may feed others. */
static void a_chain_behind_a_pair_is_fine(void **state)
{
	struct world *w = *state;

	route(w, "ab", A, B);
	route(w, "ba", B, A);
	route(w, "bc", B, C);
	assert_string_equal(partner(w, 0), "ba");
	assert_string_equal(partner(w, 1), "ab");
	assert_string_equal(partner(w, 2), "");
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
	const struct CMUnitTest tests[] = {
	    T(opposite_directions_are_a_pair),
	    T(other_prefixes_are_none),
	    T(a_way_back_to_more_is_a_ring),
	    T(a_longer_way_round_is_a_ring),
	    T(two_partners_are_too_many),
	    T(a_chain_behind_a_pair_is_fine),
	    T(filters_keep_routes_apart),
	    T(nested_routes_may_run_in_opposite_directions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
