/* test_route_identity.c: whether a store is the one that it was: identities
 * that are not known yet, become known, and are no more. */
#include "agent/rules/identity/identity.h"
#include "tests/unit/route/test_route_world.h"

static void the_table(void **state)
{
	(void)state;
	assert_int_equal(identity_judge("", ""), IDENTITY_SAME);
	assert_int_equal(identity_judge("", "x"), IDENTITY_SAME);
	assert_int_equal(identity_judge("x", "x"), IDENTITY_SAME);
	assert_int_equal(identity_judge("x", "y"), IDENTITY_OTHER);
	assert_int_equal(identity_judge("x", ""), IDENTITY_DOUBT);
	assert_int_equal(identity_judge(IDENTITY_UNSURE, "x"), IDENTITY_OTHER);
	assert_int_equal(identity_judge(IDENTITY_UNSURE, ""), IDENTITY_OTHER);
	assert_int_equal(identity_judge(IDENTITY_DOUBTED, "x"), IDENTITY_OTHER);
	assert_int_equal(identity_judge(IDENTITY_DOUBTED, ""), IDENTITY_OTHER);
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
	assert_string_equal(w->route->env.pos.cp.source_identity, "s");
	assert_string_equal(w->route->env.pos.cp.target_identity, "t");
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
	assert_string_equal(w->route->env.pos.cp.source_identity, "s");
	assert_string_equal(w->route->env.pos.cp.target_identity, "t");
	/* From now on another one is another one. */
	fake_cut(&w->target);
	say(&w->target, "u");
	put(&w->source, "/b", "2", FAKE_OWNER);
	settle(w);
	assert_true(w->reconciles > 0);
	world_finish(w);
}

static void known_after_a_restart(void **state)
{
	struct world *w = nameless_world();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	stop(w);
	say(&w->source, "s");
	say(&w->target, "t");
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	world_finish(w);
}

/* A store that says who it is for the first time, and has none of our keys as
 * we left them, is doubted. */
static void not_proven_by_any_key(void **state)
{
	struct world *w = nameless_world();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->source, "/b", "1", FAKE_OWNER);
	start(w);
	settle(w);
	stop(w);
	say(&w->target, "t");
	put(&w->target, "/a", "x", FAKE_FOREIGN);
	put(&w->target, "/b", "x", FAKE_FOREIGN);
	start(w);
	settle(w);
	assert_true(w->reconciles > 0);
	assert_true(has(&w->target, "/a", "1"));
	world_finish(w);
}

/* Unknown after it was known: all is gone there, or it is another one. */
static void unknown_again(void **state)
{
	struct world *w = world_init();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	w->reconciles = 0;
	fake_cut(&w->target);
	say(&w->target, "");
	del(&w->target, "/a", FAKE_FOREIGN);
	for (unsigned i = 0; i < 200; i++) {
		step(w);
	}
	put(&w->source, "/b", "1", FAKE_OWNER);
	settle(w);
	assert_true(w->reconciles > 0);
	assert_true(has(&w->target, "/a", "1"));
	world_finish(w);
}

static void an_unknown_source_holds(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->conf.max_delete.kind = CONF_FUSE_DEFAULT;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	fake_restore(&w->source, 0, false);
	say(&w->source, "");
	while (status_of(w).phase != ROUTE_HELD) {
		step(w);
	}
	assert_true(has(&w->target, "/a", "1"));
	/* What comes back releases it. */
	say(&w->source, "s2");
	put(&w->source, "/a", "1", FAKE_OWNER);
	settle(w);
	assert_true(has(&w->target, "/a", "1"));
	world_finish(w);
}

#define YOUNG 12

static const char *young(char *name, size_t cap, unsigned i)
{
	(void)snprintf(name, cap, "/young/%02u", i);
	return name;
}

/* One old key, and so many younger ones that a probe asks for no other. */
static void fill(struct world *w)
{
	char name[16];

	put(&w->source, "/old", "1", FAKE_OWNER);
	for (unsigned i = 0; i < YOUNG; i++) {
		put(&w->source, young(name, sizeof name, i), "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	stop(w);
}

/* An old key proves nothing of what came after it: a backup has it, too. */
static void not_proven_by_an_old_key(void **state)
{
	struct world *w = world_init();
	char name[16];

	(void)state;
	source_relists(w);
	fill(w);
	for (unsigned i = 0; i < YOUNG; i++) {
		del(&w->source, young(name, sizeof name, i), FAKE_OWNER);
	}
	start(w);
	settle(w);
	assert_true(w->reconciles > 0);
	assert_true(has(&w->target, young(name, sizeof name, 0), NULL));
	world_finish(w);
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

/* The change itself is compacted away, but not yet what the source had when it
 * was seen last. */
static void proven_by_the_last_state(void **state)
{
	struct world *w = world_init();
	uint64_t seen = 0;
	char name[16];

	(void)state;
	put(&w->source, "/old", "1", FAKE_OWNER);
	start(w);
	settle(w);
	fake_begin(&w->source); /* outside of the tree */
	fake_end(&w->source);
	settle(w);
	stop(w);
	seen = w->source.index;
	put(&w->source, "/old", "2", FAKE_OWNER);
	put(&w->source, young(name, sizeof name, 0), "1", FAKE_OWNER);
	fake_compact(&w->source, seen);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_true(has(&w->target, "/old", "2"));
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

/* The target is restored to an older state while it is written to, and no
 * connection breaks: a key of ours that is older than we left it tells. */
static void a_target_that_went_back(void **state)
{
	struct world *w = world_init();
	uint64_t old = 0;

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->source, "/b", "1", FAKE_OWNER);
	start(w);
	settle(w);
	old = w->target.index;
	put(&w->source, "/a", "2", FAKE_OWNER);
	put(&w->source, "/b", "2", FAKE_OWNER);
	put(&w->source, "/c", "1", FAKE_OWNER);
	settle(w);
	fake_rewind(&w->target, old);
	put(&w->source, "/a", "3", FAKE_OWNER);
	until_has(w, "/c", "1");
	settle(w);
	assert_true(has(&w->target, "/a", "3"));
	assert_true(has(&w->target, "/b", "2"));
	world_finish(w);
}

/* An empty server takes the target's place, and nothing happens at the source.
 */
static void a_target_that_is_replaced_at_rest(void **state)
{
	struct world *w = world_init();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	fake_restore(&w->target, 0, true);
	assert_false(has(&w->target, "/a", "1"));
	until_has(w, "/a", "1");
	world_finish(w);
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

/* Of a value that is there already some servers answer with its old index. */
static void what_is_there_is_no_way_back(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.keeps_equal = true;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	put(&w->source, "/b", "1", FAKE_OWNER);
	settle(w);
	w->reconciles = 0;
	put(&w->source, "/a", "1", FAKE_OWNER);
	settle(w);
	assert_int_equal(w->counts.kept_equal, 1);
	put(&w->source, "/a", "2", FAKE_OWNER);
	settle(w);
	assert_true(has(&w->target, "/a", "2"));
	assert_int_equal(w->reconciles, 0);
	world_finish(w);
}

/* Keys that were made since then are gone. */
static void a_target_that_lost_keys(void **state)
{
	struct world *w = world_init();
	uint64_t old = 0;

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	old = w->target.index;
	put(&w->source, "/b", "1", FAKE_OWNER);
	put(&w->source, "/c", "1", FAKE_OWNER);
	settle(w);
	fake_rewind(&w->target, old);
	put(&w->source, "/b", "2", FAKE_OWNER);
	until_has(w, "/c", "1");
	settle(w);
	assert_true(has(&w->target, "/b", "2"));
	world_finish(w);
}

/* One key that somebody deleted there is put back, and that is all. */
static void one_lost_key_is_no_doubt(void **state)
{
	struct world *w = world_init();

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->source, "/b", "1", FAKE_OWNER);
	start(w);
	settle(w);
	w->reconciles = 0;
	del(&w->target, "/b", FAKE_FOREIGN);
	put(&w->source, "/b", "2", FAKE_OWNER);
	settle(w);
	assert_true(has(&w->target, "/b", "2"));
	assert_int_equal(w->reconciles, 0);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_table),
	    cmocka_unit_test(it_is_learned_once),
	    cmocka_unit_test(both_start_as_nothing),
	    cmocka_unit_test(known_after_a_cut),
	    cmocka_unit_test(known_after_a_restart),
	    cmocka_unit_test(not_proven_by_any_key),
	    cmocka_unit_test(unknown_again),
	    cmocka_unit_test(an_unknown_source_holds),
	    cmocka_unit_test(not_proven_by_an_old_key),
	    cmocka_unit_test(told_by_a_hidden_key),
	    cmocka_unit_test(proven_by_the_last_state),
	    cmocka_unit_test(a_target_that_went_back),
	    cmocka_unit_test(a_target_that_is_replaced_at_rest),
	    cmocka_unit_test(a_target_that_went_back_in_a_reconcile),
	    cmocka_unit_test(what_is_there_is_no_way_back),
	    cmocka_unit_test(a_target_that_lost_keys),
	    cmocka_unit_test(one_lost_key_is_no_doubt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
