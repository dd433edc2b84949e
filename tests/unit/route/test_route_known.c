/* test_route_known.c: what a route tells a source that re-lists of the keys it
 * knows, and when these are all that there were. */
#include "state/commit.h"
#include "tests/unit/route/test_route_world.h"

static struct world *relisting_world(void)
{
	struct world *w = world_init();

	source_relists(w);
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->source, "/b", "2", FAKE_OWNER);
	return w;
}

/* Everything is applied, and the watch is opened anew. */
static bool is_complete(struct world *w)
{
	uint64_t relists = w->counts.relists;

	settle(w);
	w->reconciles = 0;
	fake_cut(&w->source);
	put(&w->source, "/again", "x", FAKE_OWNER);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_true(w->counts.relists > relists);
	return w->route->known.list.complete;
}

static void all_keys_are_named(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	start(w);
	assert_true(is_complete(w));
	del(&w->source, "/a", FAKE_OWNER);
	put(&w->source, "/c", "3", FAKE_OWNER);
	assert_true(is_complete(w));
	world_finish(w);
}

/* A change may hide an older one: of a key that was there by then. */
static void not_where_the_watch_is_unsure(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	start(w);
	assert_true(is_complete(w));
	w->source.kind.unsettled = true;
	put(&w->source, "/c", "3", FAKE_OWNER);
	assert_false(is_complete(w));
	w->source.kind.unsettled = false;
	put(&w->source, "/c", "4", FAKE_OWNER);
	assert_true(is_complete(w));
	world_finish(w);
}

static void so_after_a_restart(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	start(w);
	settle(w);
	stop(w);
	put(&w->source, "/c", "3", FAKE_OWNER);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_true(w->route->known.list.complete);
	world_finish(w);
}

static void with_a_mapping(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	w->target.kind.caps.hierarchical = true;
	w->conf.escape = CONF_ESCAPE_PERCENT;
	put(&w->source, "/x%", "1", FAKE_OWNER);
	start(w);
	assert_true(is_complete(w));
	world_finish(w);
}

static void not_with_a_filter(void **state)
{
	static char pattern[] = "/no/**";
	static char *exclude[] = {pattern};
	struct world *w = relisting_world();

	(void)state;
	w->conf.exclude = exclude;
	w->conf.n_exclude = 1;
	start(w);
	assert_false(is_complete(w));
	world_finish(w);
}

static void not_beside_quarantine(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	start(w);
	put(&w->source, "/bad!", "1", FAKE_OWNER);
	assert_false(is_complete(w));
	assert_int_equal(status_of(w).quarantine, 1);
	world_finish(w);
}

static void not_beside_yielded_keys(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	w->conf.conflict = CONF_TARGET_WINS;
	put(&w->target, "/a", "theirs", FAKE_FOREIGN);
	start(w);
	assert_false(is_complete(w));
	world_finish(w);
}

static void not_beside_kept_drift(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	w->conf.drift = CONF_DRIFT_KEEP;
	start(w);
	settle(w);
	put(&w->target, "/a", "drift", FAKE_FOREIGN);
	reconcile_now(w);
	assert_int_equal(status_of(w).conflicts_open, 1);
	assert_false(is_complete(w));
	world_finish(w);
}

static void not_after_a_scan_of_several_states(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	w->source.kind.caps.scan_page = 1;
	start(w);
	while (w->counts.scans < 4) {
		step(w);
	}
	put(&w->source, "/a", "3", FAKE_OWNER);
	while (w->route->stage != STAGE_FOLLOW) {
		step(w);
	}
	assert_true(w->route->env.pos.cp.complete);
	assert_false(w->route->env.pos.cp.exact);
	/* What a watch has told since is exact. */
	settle(w);
	assert_false(w->route->known.list.complete);
	assert_true(w->route->env.pos.cp.exact);
	assert_true(is_complete(w));
	world_finish(w);
}

/* The same of a key that the source does not let be read while it is there. It
 * is found so by who asks for it by name; or, where somebody has written it at
 * the target, by who reads both sides. */
static void closed_and_gone(bool touched)
{
	struct world *w = relisting_world();
	uint64_t gone;

	start(w);
	settle(w);
	put(&w->source, "/a", "2", FAKE_OWNER);
	settle(w);
	if (touched) {
		put(&w->target, "/b", "2", FAKE_FOREIGN);
	}
	del(&w->source, "/b", FAKE_OWNER);
	while (!w->route->follow.pulling || !w->route->follow.more) {
		step(w);
	}
	/* Its delete is on its way; the next look is a late one. */
	follow_pause(&w->route->follow);
	while (touched && w->counts.guards_failed == 0) {
		step(w);
	}
	fake_begin(&w->source);
	fake_put(&w->source, slice_str("/b"), slice_str("3"), FAKE_OWNER);
	fake_close(&w->source, slice_str("/b"));
	fake_end(&w->source);
	while (status_of(w).quarantine == 0) {
		step(w);
	}
	del(&w->source, "/b", FAKE_OWNER);
	gone = w->source.index;
	put(&w->source, "/a", "3", FAKE_OWNER);
	w->route->follow.paused = false;
	follow_want(&w->route->follow, gone);
	while (status_of(w).saved < gone) {
		step(w);
	}
	assert_true(has(&w->target, "/b", NULL));
	world_finish(w);
}

static void a_closed_key_goes_too(void **state)
{
	(void)state;
	closed_and_gone(true);
	closed_and_gone(false);
}

/* The connection is lost in the middle of a transaction, and nothing is to be
 * pulled until all is saved, as deletes that wait are judged anew: the rest of
 * the transaction comes all the same. */
static void the_rest_of_a_transaction_comes(void **state)
{
	struct world *w = world_init();
	char key[16];

	(void)state;
	start(w);
	settle(w);
	fake_begin(&w->source);
	for (unsigned i = 0; i < 40; i++) {
		(void)snprintf(key, sizeof key, "/k%02u", i);
		fake_put(&w->source, slice_str(key), slice_str("1"),
			 FAKE_OWNER);
	}
	fake_end(&w->source);
	while (!w->route->follow.in_transaction) {
		step(w);
	}
	fake_cut(&w->source);
	while (follow_is_open(&w->route->follow)) {
		step(w);
	}
	while (!follow_is_open(&w->route->follow)) {
		step(w);
	}
	held_judge_again(&w->route->held);
	settle(w);
	assert_true(has(&w->target, "/k39", "1"));
	world_finish(w);
}

/* ---- a scan whose pages stand for several states --------------------------*/

static void busy_source(struct world *w, unsigned n)
{
	while (n-- > 0) {
		put(&w->source, "/a", "busy", FAKE_OWNER);
	}
}

/* /k is changed and deleted behind that many requests of a scan, while the
 * watch is far behind. */
static void gone_amid_a_scan(uint64_t scans)
{
	struct world *w = world_init();
	const struct fake_key *k;

	w->source.kind.at = false;
	w->source.kind.caps.scan_page = 1;
	w->source.kind.latency = 20;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->source, "/b", "1", FAKE_OWNER);
	put(&w->source, "/k", "1", FAKE_OWNER);
	start(w);
	settle(w);
	route_reconcile(w->route);
	while (w->route->stage != STAGE_SEED) {
		step(w);
	}
	busy_source(w, 100);
	scans += w->counts.scans;
	while (w->counts.scans < scans && w->route->stage == STAGE_SEED) {
		step(w);
	}
	put(&w->source, "/k", "2", FAKE_OWNER);
	busy_source(w, 100);
	del(&w->source, "/k", FAKE_OWNER);
	settle(w);
	k = fake_find(&w->target, slice_str("/k"));
	assert_false(fake_now(k)->present);
	for (size_t i = 2; i < k->n; i++) {
		/* Gone once, it stays away. */
		assert_true(k->revs[i - 1].present || !k->revs[i].present);
	}
	world_finish(w);
}

/* What a scan lacked is deleted as of the answer that said so: changes between
 * the two are over, and do not bring the key back. */
static void a_delete_is_as_of_the_answer(void **state)
{
	(void)state;
	for (uint64_t scans = 0; scans < 8; scans++) {
		gone_amid_a_scan(scans);
	}
}

/* Both sides have /left, and differ; a cutover has left it alone. */
static void leave_alone(struct world *w, int64_t route)
{
	const struct fake_rev *source, *target;
	struct state_checkpoint cp;
	struct state_row row = {.key = slice_str("/left"),
				.kind = STATE_ROW_LEFT};
	struct state_commit c = {
	    .route = route, .rows = &row, .n_rows = 1, .checkpoint = &cp};
	struct kv_err err = {0};

	put(&w->source, "/left", "1", FAKE_OWNER);
	put(&w->target, "/left", "theirs", FAKE_FOREIGN);
	source = at(&w->source, row.key);
	target = at(&w->target, row.key);
	row.source_index = source->index;
	row.version_a = target->version.a;
	row.version_b = target->version.b;
	row.hash = kv_hash(source->value);
	assert_int_equal(state_checkpoint_load(w->state, route, &cp, &err),
			 KV_OK);
	cp.index = w->source.index;
	assert_int_equal(state_commit(w->state, &c, &err), KV_OK);
}

/* Its delete while nobody watched concerns the target, too. */
static void a_key_left_alone_goes_too(void **state)
{
	struct world *w = relisting_world();
	int64_t route;

	(void)state;
	start(w);
	settle(w);
	route = w->route->env.route;
	stop(w);
	leave_alone(w, route);
	start(w);
	assert_false(is_complete(w));
	assert_true(has(&w->target, "/left", "theirs"));
	stop(w);
	del(&w->source, "/left", FAKE_OWNER);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_true(has(&w->target, "/left", NULL));
	assert_true(is_complete(w));
	world_finish(w);
}

/* Puts or deletes every `stride`th of these keys. The target refuses a "!". */
static void change_series(struct world *w, const char *folder,
			  const char *suffix, unsigned stride,
			  const char *value)
{
	char key[32];

	for (unsigned i = 0; i < 1200; i += stride) {
		(void)snprintf(key, sizeof key, "%s/%04u%s", folder, i, suffix);
		if (value != NULL) {
			put(&w->source, key, value, FAKE_OWNER);
		} else {
			del(&w->source, key, FAKE_OWNER);
		}
	}
}

/* Either list may reach the end of its page first. */
static void long_lists_are_merged(void **state)
{
	struct world *w = relisting_world();

	(void)state;
	change_series(w, "/c", "!", 1, "1");
	change_series(w, "/d", "", 1, "1");
	change_series(w, "/d", "!", 4, "1");
	start(w);
	settle(w);
	assert_int_equal(status_of(w).quarantine, 1500);
	stop(w);
	change_series(w, "/c", "!", 2, NULL);
	change_series(w, "/d", "", 100, NULL);
	change_series(w, "/d", "!", 4, NULL);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	assert_int_equal(status_of(w).quarantine, 600);
	assert_int_equal(status_of(w).counters.deletes, 12);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(all_keys_are_named),
	    cmocka_unit_test(not_where_the_watch_is_unsure),
	    cmocka_unit_test(so_after_a_restart),
	    cmocka_unit_test(with_a_mapping),
	    cmocka_unit_test(not_with_a_filter),
	    cmocka_unit_test(not_beside_quarantine),
	    cmocka_unit_test(not_beside_yielded_keys),
	    cmocka_unit_test(not_beside_kept_drift),
	    cmocka_unit_test(not_after_a_scan_of_several_states),
	    cmocka_unit_test(a_closed_key_goes_too),
	    cmocka_unit_test(the_rest_of_a_transaction_comes),
	    cmocka_unit_test(a_delete_is_as_of_the_answer),
	    cmocka_unit_test(a_key_left_alone_goes_too),
	    cmocka_unit_test(long_lists_are_merged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
