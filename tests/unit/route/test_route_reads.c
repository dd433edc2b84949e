/* test_route_reads.c: reading keys by name (agent/context/named.h). */
#include "agent/context/named.h"
#include "tests/unit/route/test_route_world.h"

#define KEYS 40 /* three scans of the fake store */

static char keys[KEYS][8];

/* The source has the keys with an even number. */
static int set_up(void **state)
{
	struct world *w = world_init();

	for (unsigned i = 0; i < KEYS; i++) {
		(void)snprintf(keys[i], sizeof keys[i], "/k%02u", i);
		if (i % 2 == 0) {
			put(&w->source, keys[i], keys[i], FAKE_OWNER);
		}
	}
	start(w);
	settle(w);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	world_finish(*state);
	return 0;
}

static void count_call(struct named *n)
{
	(*(unsigned *)n->data)++;
}

static void read_keys(struct world *w, struct named *n)
{
	unsigned calls = 0;

	n->store = w->from;
	n->cb = count_call;
	n->data = &calls;
	named_start(n);
	for (unsigned i = 0; named_is_busy(n); i++) {
		assert_true(i < STEPS_MAX);
		step(w);
	}
	assert_int_equal(calls, 1);
	n->data = NULL;
}

static void keys_come_in_any_order(void **state)
{
	struct world *w = *state;
	uint64_t scans = w->counts.scans_of_keys;
	struct named n = {0};

	named_add(&n, slice_str(""));
	for (unsigned i = KEYS - 1; i > 0; i--) {
		named_add(&n, slice_str(keys[i]));
	}
	read_keys(w, &n);
	assert_int_equal(w->counts.scans_of_keys - scans, 3);
	for (unsigned i = 1; i < KEYS; i++) {
		struct slice key = slice_str(keys[i]);
		const struct store_pair *pair = named_find(&n, key);

		assert_true(named_has(&n, key));
		assert_true(i % 2 == 0
				? pair != NULL && slice_eq(pair->value, key)
				: pair == NULL);
	}
	assert_false(named_has(&n, slice_str(keys[0])));
	assert_null(named_find(&n, slice_str("")));
	named_free(&n);
}

static void without_keys_only_the_origin_is_read(void **state)
{
	struct named n = {0};

	read_keys(*state, &n);
	assert_int_equal(n.page->origin.index, 0);
	assert_null(named_find(&n, slice_str(keys[0])));
	named_free(&n);

	n.needs_origin = true;
	read_keys(*state, &n);
	assert_int_not_equal(n.page->origin.index, 0);
	assert_int_equal(n.page->n, 0);
	named_free(&n);
}

static void another_connection_is_an_error(void **state)
{
	const uint64_t epoch = UINT64_MAX;
	struct named n = {.epoch = &epoch, .side = "source"};

	named_add(&n, slice_str(keys[0]));
	read_keys(*state, &n);
	assert_null(n.page);
	named_free(&n);
	assert_int_equal(n.err.status, KV_NOT_REACHABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(keys_come_in_any_order, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(
		without_keys_only_the_origin_is_read, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(another_connection_is_an_error,
					    set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
