/* test_route_identity.c: whether a store is the one that it was: identities
 * that are not known yet, become known, and are no more. */
#include "agent/rules/identity/identity.h"
#include "tests/unit/route/test_route_world.h"

static void the_table(void **state)
{
	(void)state;
	assert_int_equal(identity_judge("", ""), HISTORY_SAME);
	assert_int_equal(identity_judge("", "x"), HISTORY_SAME);
	assert_int_equal(identity_judge("x", "x"), HISTORY_SAME);
	assert_int_equal(identity_judge("x", "y"), HISTORY_REPLACED);
	assert_int_equal(identity_judge("x", ""), HISTORY_DOUBTED);
}

static void a_saved_verdict_holds(void **state KV_UNUSED)
{
	struct state_store saved = identity_store("x");

	assert_int_equal(identity_judge_saved(&saved, "x"), HISTORY_SAME);
	identity_set_history(&saved, HISTORY_DOUBTED);
	identity_learn_saved(&saved, "y");
	identity_update_saved(&saved, "y");
	assert_string_equal(saved.identity, "");
	assert_false(identity_is_unknown(&saved));
	assert_int_equal(identity_judge_saved(&saved, "x"), HISTORY_DOUBTED);
}

static void a_replaced_identity_is_remembered(void **state KV_UNUSED)
{
	struct state_store saved = identity_store("x");

	identity_set_history(&saved, HISTORY_REPLACED);
	identity_set_history(&saved, HISTORY_DOUBTED);
	assert_int_equal(identity_judge_saved(&saved, "x"), HISTORY_REPLACED);
	assert_string_equal(saved.identity, "x");
	assert_string_equal(identity_present(&saved), "");
}

static void an_address_is_that_of_the_first_server(void **state KV_UNUSED)
{
	uint32_t address = identity_address("consul://localhost:1,b:2/app");

	assert_int_equal(address,
			 identity_address("consuls://127.0.0.1:1?dc=x"));
	assert_int_not_equal(address, identity_address("consul://b:2"));
	assert_int_equal(identity_address("sqlite:file"), 0);
}

static void it_is_learned_once(void **state)
{
	char saved[STORE_IDENTITY_MAX] = "";

	(void)state;
	assert_false(identity_learn(saved, ""));
	assert_true(identity_learn(saved, "x"));
	assert_false(identity_learn(saved, "y"));
	assert_string_equal(saved, "x");
}

static void say(struct fake_world *f, const char *identity)
{
	(void)snprintf(f->identity, sizeof f->identity, "%s", identity);
}

static struct world *nameless_world(void)
{
	struct world *w = world_init();

	say(&w->source, "");
	say(&w->target, "");
	return w;
}

static void both_start_as_nothing(void **state)
{
	struct world *w = nameless_world();

	(void)state;
	start(w);
	settle(w);
	/* The first keys make the prefixes, on the same connections. */
	say(&w->source, "s");
	put(&w->source, "/a", "1", FAKE_OWNER);
	settle(w);
	say(&w->target, "t");
	put(&w->source, "/a", "2", FAKE_OWNER);
	settle(w);
	assert_string_equal(w->route->env.pos.cp.source.identity, "s");
	assert_string_equal(w->route->env.pos.cp.target.identity, "t");
	/* And when it is asked anew, it is the same. */
	w->reconciles = 0;
	fake_cut(&w->source);
	fake_cut(&w->target);
	put(&w->source, "/a", "3", FAKE_OWNER);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_true(has(&w->target, "/a", "3"));
	world_finish(w);
}

/* It becomes known while the connection is down. */
static void known_after_a_cut(void **state)
{
	struct world *w = nameless_world();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	fake_cut(&w->source);
	fake_cut(&w->target);
	say(&w->source, "s");
	say(&w->target, "t");
	w->reconciles = 0;
	put(&w->source, "/b", "1", FAKE_OWNER);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_string_equal(w->route->env.pos.cp.source.identity, "s");
	assert_string_equal(w->route->env.pos.cp.target.identity, "t");
	/* From now on another one is another one. */
	fake_cut(&w->target);
	say(&w->target, "u");
	put(&w->source, "/b", "2", FAKE_OWNER);
	settle(w);
	assert_true(w->reconciles > 0);
	world_finish(w);
}

#define YOUNG 12

static const char *young(char *name, size_t cap, unsigned i)
{
	(void)snprintf(name, cap, "/young/%02u", i);
	return name;
}

/* A restored source goes on until it is further than ever. The newest key that
 * is known cannot be read there, but the source says when it was changed. */
static void told_by_a_hidden_key(void **state)
{
	struct world *w = world_init();
	uint64_t old;

	(void)state;
	fake_begin(&w->source);
	fake_put(&w->source, slice_str("/k"), slice_str("1"), FAKE_OWNER);
	fake_close(&w->source, slice_str("/k"));
	fake_end(&w->source);
	old = w->source.index;
	put(&w->source, "/k", "2", FAKE_OWNER);
	start(w);
	settle(w);
	assert_true(has(&w->target, "/k", "2"));
	/* Where a reconcile was cut short, no other question is asked. */
	route_reconcile(w->route);
	while (w->route->stage != STAGE_SEED) {
		step(w);
	}
	stop(w);
	fake_rewind(&w->source, old);
	put(&w->source, "/other", "1", FAKE_OWNER);
	put(&w->source, "/other", "2", FAKE_OWNER);
	start(w);
	settle(w);
	assert_int_equal(status_of(w).quarantine, 1);
	world_finish(w);
}

static void until_has(struct world *w, const char *key, const char *value)
{
	for (unsigned i = 0; i < STEPS_MAX && !has(&w->target, key, value);
	     i++) {
		step(w);
	}
	assert_true(has(&w->target, key, value));
}

/* The same during a reconcile: another one begins right after it, whether or
 * not anything happens at the source. */
static void a_target_that_went_back_in_a_reconcile(void **state)
{
	struct world *w = world_init();
	uint64_t old = 0;
	char name[16];

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	for (unsigned i = 0; i < YOUNG; i++) {
		put(&w->source, young(name, sizeof name, i), "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	old = w->target.index;
	put(&w->source, "/a", "2", FAKE_OWNER);
	put(&w->source, young(name, sizeof name, YOUNG - 1), "2", FAKE_OWNER);
	settle(w);
	w->target.kind.caps.scan_page = 1;
	route_reconcile(w->route);
	while (w->route->stage != STAGE_SEED || w->route->seed.scanned == 0) {
		step(w);
	}
	/* The scan has passed /a, and found it right. Only the write of this
	 * change shows that the target has gone back since. */
	fake_rewind(&w->target, old);
	put(&w->source, name, "3", FAKE_OWNER);
	while (w->route->stage != STAGE_FOLLOW) {
		step(w);
	}
	assert_true(w->route->run.canceled);
	until_has(w, "/a", "2");
	assert_true(has(&w->target, name, "3"));
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_table),
	    cmocka_unit_test(it_is_learned_once),
	    cmocka_unit_test(a_replaced_identity_is_remembered),
	    cmocka_unit_test(a_saved_verdict_holds),
	    cmocka_unit_test(an_address_is_that_of_the_first_server),
	    cmocka_unit_test(both_start_as_nothing),
	    cmocka_unit_test(known_after_a_cut),
	    cmocka_unit_test(told_by_a_hidden_key),
	    cmocka_unit_test(a_target_that_went_back_in_a_reconcile),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
