/* test_route_far.c: where a trip to the target takes long. The stream's batches
 * grow there, and only there; and a change need not wait for a scan's end. */
#include "tests/unit/route/test_route_world.h"

#define OPS 16
#define LOOSE 160
#define KEYS 960

/* Each change is a transaction of its own. */
static void change_some(struct world *w, const char *value, unsigned n)
{
	char key[16];

	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		put(&w->source, key, value, FAKE_OWNER);
	}
}

static void change_many(struct world *w, const char *value)
{
	change_some(w, value, KEYS);
}

/* How many writes does a large change take, after a first one? */
static uint64_t writes_for_a_change(struct world *w)
{
	uint64_t before;

	w->sched.hurry = 0; /* no time passes but that of the way */
	start(w);
	settle(w);
	change_many(w, "1");
	settle(w);
	before = w->counts.writes;
	change_many(w, "2");
	settle(w);
	assert_true(has(&w->target, "/k959", "2"));
	return w->counts.writes - before;
}

static void a_far_target_gets_few_writes(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	assert_in_range(writes_for_a_change(w), KEYS / LOOSE, KEYS / LOOSE + 4);
	assert_int_equal(w->route->env.pace.stream_ops, LOOSE);
	world_finish(w);
}

/* So that a large change which comes next need not find out. */
static void one_change_tells_that_the_target_is_far(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	w->sched.hurry = 0;
	start(w);
	settle(w);
	assert_int_equal(w->route->env.pace.stream_ops, OPS);
	put(&w->source, "/k", "1", FAKE_OWNER);
	settle(w);
	assert_int_equal(w->route->env.pace.stream_ops, LOOSE);
	world_finish(w);
}

static void a_near_target_gets_small_writes(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 0;
	assert_true(writes_for_a_change(w) >= KEYS / OPS);
	assert_int_equal(w->route->env.pace.stream_ops, OPS);
	assert_int_equal(w->counts.loose_writes, 0);
	world_finish(w);
}

/* A transaction that is larger than other writes may be stays whole. */
static void a_large_transaction_stays_whole(void **state)
{
	struct world *w = world_init();
	uint64_t before;
	char key[16];

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	start(w);
	settle(w);
	before = w->target.index;
	fake_begin(&w->source);
	for (unsigned i = 0; i < LOOSE; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		fake_put(&w->source, slice_str(key), slice_str("1"),
			 FAKE_OWNER);
	}
	fake_end(&w->source);
	settle(w);
	assert_true(has(&w->target, "/k000", "1"));
	assert_int_equal(w->target.index, before + 1);
	assert_int_equal(w->route->env.pos.cp.counters.torn, 0);
	world_finish(w);
}

/* Somebody has taken some of the keys: the others go on without them. */
static void what_fails_is_left_out(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	start(w);
	settle(w);
	change_many(w, "1");
	settle(w);
	put(&w->target, "/k007", "theirs", FAKE_FOREIGN);
	del(&w->target, "/k555", FAKE_FOREIGN);
	change_many(w, "2");
	settle(w);
	assert_true(w->counts.guards_failed > 0);
	for (unsigned i = 0; i < KEYS; i++) {
		char key[16];

		(void)snprintf(key, sizeof key, "/k%03u", i);
		assert_true(has(&w->target, key, "2"));
	}
	world_finish(w);
}

/* The target keeps a key that somebody has taken. The rest of the last write is
 * done: its index tells later whether the target was set back. */
static void a_write_that_is_done_in_part_counts(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	w->conf.conflict = CONF_TARGET_WINS;
	start(w);
	settle(w);
	change_many(w, "1");
	settle(w);
	put(&w->target, "/k959", "theirs", FAKE_FOREIGN);
	change_many(w, "2");
	settle(w);
	assert_true(has(&w->target, "/k959", "theirs"));
	assert_true(has(&w->target, "/k958", "2"));
	assert_int_equal(w->counts.loose_parts, 1);
	assert_int_equal(w->route->env.pos.cp.target_index, w->target.index);
	world_finish(w);
}

/* It turns out that the target has no loose writes: transactions that fit into
 * other writes still are whole. */
static void whole_where_the_target_takes_less(void **state)
{
	enum { PART = 3 };
	struct world *w = world_init();
	uint64_t index = 0;
	char key[16];

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	(void)writes_for_a_change(w);
	assert_int_equal(w->route->env.pace.stream_ops, LOOSE);
	w->to->caps.max_loose = 0;
	for (unsigned i = 0; i < KEYS; i++) {
		if (i % PART == 0) {
			fake_begin(&w->source);
		}
		(void)snprintf(key, sizeof key, "/k%03u", i);
		fake_put(&w->source, slice_str(key), slice_str("3"),
			 FAKE_OWNER);
		if (i % PART == PART - 1) {
			fake_end(&w->source);
		}
	}
	settle(w);
	for (unsigned i = 0; i < KEYS; i++) {
		const struct fake_rev *r;

		(void)snprintf(key, sizeof key, "/k%03u", i);
		r = at(&w->target, slice_str(key));
		assert_true(has(&w->target, key, "3"));
		assert_true(i % PART == 0 || r->index == index);
		index = r->index;
	}
	world_finish(w);
}

/* The answer to a large write is lost, and nothing was done: its keys are read,
 * and written again, in few trips. */
static void a_lost_answer_costs_few_trips(void **state)
{
	struct world *w = world_init();
	uint64_t writes;

	(void)state;
	w->source.kind.caps.max_ops = w->target.kind.caps.max_ops = 200;
	w->target.kind.caps.max_loose = KEYS;
	w->target.kind.latency = 200;
	(void)writes_for_a_change(w);
	w->route->env.pace.stream_ops = KEYS;
	w->target.fate = FATE_NEVER;
	writes = w->counts.writes;
	change_many(w, "3");
	while (w->counts.writes == writes) {
		step(w); /* the first one is small */
	}
	w->target.faults.lost_write = 1000;
	while (w->counts.unknown_never == 0) {
		step(w);
	}
	w->target.faults.lost_write = 0;
	writes = w->counts.writes;
	settle(w);
	assert_in_range(w->counts.writes - writes + w->counts.scans_of_keys, 1,
			20);
	assert_true(has(&w->target, "/k000", "3"));
	world_finish(w);
}

/* A route with 960 keys that follows, and has begun to reconcile. Somebody has
 * changed /k001 and /k957 at the target. */
static struct world *in_a_scan(bool relists)
{
	struct world *w = world_init();

	if (relists) {
		source_relists(w);
	}
	w->target.kind.latency = 200;
	start(w);
	settle(w);
	change_many(w, "1");
	settle(w);
	put(&w->target, "/k001", "theirs", FAKE_FOREIGN);
	put(&w->target, "/k957", "theirs", FAKE_FOREIGN);
	route_reconcile(w->route);
	while (w->route->stage != STAGE_SEED || w->route->seed.scanned < 100) {
		step(w);
	}
	return w;
}

/* Until the target has this value, which must be before the scan's end. */
static void arrives_during_scan(struct world *w, const char *key,
				const char *value)
{
	while (!has(&w->target, key, value)) {
		assert_int_equal(w->route->stage, STAGE_SEED);
		assert_int_not_equal(w->route->seed.merge_state,
				     SEED_MERGE_OVER);
		step(w);
	}
}

/* The scan has much to read still. What changes behind it or ahead of it goes
 * to the target at once. */
static void change_during_the_scan(bool relists)
{
	struct world *w = in_a_scan(relists);

	del(&w->source, "/k006", FAKE_OWNER);
	del(&w->source, "/k958", FAKE_OWNER);
	put(&w->source, "/k005", "2", FAKE_OWNER);
	put(&w->source, "/k959", "2", FAKE_OWNER);
	put(&w->source, "/new", "2", FAKE_OWNER);
	arrives_during_scan(w, "/k005", "2");
	arrives_during_scan(w, "/k959", "2");
	arrives_during_scan(w, "/new", "2");
	/* Deletes that are only inferred wait for the fuse. */
	assert_true(has(&w->target, "/k006", "1") == relists);
	assert_true(has(&w->target, "/k958", "1") == relists);
	settle(w);
	assert_true(has(&w->target, "/k001", "1"));
	assert_true(has(&w->target, "/k957", "1"));
	assert_true(has(&w->target, "/k959", "2"));
	assert_false(has(&w->target, "/k006", "1"));
	assert_false(has(&w->target, "/k958", "1"));
	world_finish(w);
}

static void a_change_does_not_wait_for_the_scan(void **state)
{
	(void)state;
	change_during_the_scan(false);
}

static void nor_where_the_watch_compares_lists(void **state)
{
	(void)state;
	change_during_the_scan(true);
}

/* The scan still checks a key that was written ahead of it. */
static void a_lent_key_is_repaired(void **state)
{
	struct world *w = in_a_scan(false);

	(void)state;
	put(&w->source, "/k959", "2", FAKE_OWNER);
	arrives_during_scan(w, "/k959", "2");
	put(&w->target, "/k959", "theirs", FAKE_FOREIGN);
	settle(w);
	assert_true(has(&w->target, "/k959", "2"));
	world_finish(w);
}

/* A second watch would read the whole source once more. */
static void no_scout_where_a_watch_is_expensive(void **state)
{
	struct world *w = world_init();

	(void)state;
	source_relists(w);
	w->source.kind.caps.watch_reads_all = true;
	put(&w->source, "/k", "1", FAKE_OWNER);
	start(w);
	while (!rests(w)) {
		assert_true(scout_is_idle(&w->route->scout));
		step(w);
	}
	world_finish(w);
}

/* What the scan finds, too, need not wait for its end: the first `n` keys. */
static void repair_during_the_scan(unsigned n)
{
	struct world *w = world_init();
	char key[16] = "";

	w->target.kind.latency = 200;
	start(w);
	settle(w);
	change_many(w, "1");
	settle(w);
	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		put(&w->target, key, "theirs", FAKE_FOREIGN);
	}
	route_reconcile(w->route);
	while (!has(&w->target, key, "1")) {
		step(w);
	}
	assert_int_equal(w->route->stage, STAGE_SEED);
	assert_int_not_equal(w->route->seed.merge_state, SEED_MERGE_OVER);
	settle(w);
	world_finish(w);
}

static void a_difference_leaves_during_the_scan(void **state)
{
	(void)state;
	repair_during_the_scan(1);
}

static void a_full_batch_leaves_during_the_scan(void **state)
{
	(void)state;
	repair_during_the_scan(OPS + 1);
}

/* Many changes behind it, too, take few writes. */
static void many_changes_behind_the_scan_take_few_writes(void **state)
{
	enum { PASSED = 5 * LOOSE };
	struct world *w = world_init();
	uint64_t writes;

	(void)state;
	w->target.kind.caps.max_loose = LOOSE;
	w->target.kind.latency = 200;
	(void)writes_for_a_change(w);
	route_reconcile(w->route);
	while (w->route->stage != STAGE_SEED ||
	       w->route->seed.scanned < PASSED + 50) {
		step(w);
	}
	writes = w->counts.writes;
	change_some(w, "3", PASSED);
	settle(w);
	assert_in_range(w->counts.writes - writes, PASSED / LOOSE,
			PASSED / LOOSE + 5);
	assert_true(has(&w->target, "/k000", "3"));
	assert_true(has(&w->target, "/k799", "3"));
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_far_target_gets_few_writes),
	    cmocka_unit_test(one_change_tells_that_the_target_is_far),
	    cmocka_unit_test(a_near_target_gets_small_writes),
	    cmocka_unit_test(a_large_transaction_stays_whole),
	    cmocka_unit_test(what_fails_is_left_out),
	    cmocka_unit_test(a_write_that_is_done_in_part_counts),
	    cmocka_unit_test(whole_where_the_target_takes_less),
	    cmocka_unit_test(a_lost_answer_costs_few_trips),
	    cmocka_unit_test(a_change_does_not_wait_for_the_scan),
	    cmocka_unit_test(nor_where_the_watch_compares_lists),
	    cmocka_unit_test(a_lent_key_is_repaired),
	    cmocka_unit_test(no_scout_where_a_watch_is_expensive),
	    cmocka_unit_test(a_difference_leaves_during_the_scan),
	    cmocka_unit_test(a_full_batch_leaves_during_the_scan),
	    cmocka_unit_test(many_changes_behind_the_scan_take_few_writes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
