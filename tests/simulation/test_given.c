/* test_given.c: one route at a shared target is handed keys, or meets the open
 * writes of another route. The test plays that route through the state file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#include "agent/route/route_int.h"
#include "agent/write/reread.h"
#include "agent/write/shared.h"
#include "lab.h"
#include "store/base/log.h"

#define KEY "/k"
#define LATE_MS 60000

static void run_for(struct lab *l, uint64_t ms)
{
	uint64_t until = l->sched.now_ms + ms;

	while (l->sched.now_ms < until) {
		lab_step(l);
	}
}

static struct lab *new_lab(bool reports_deletes)
{
	struct lab_kind kind = {
	    .told = reports_deletes, .atomic = true, .at = true};
	struct lab *l = test_calloc(1, sizeof *l);

	lab_init(l, &kind);
	l->target.kind.caps.write_timeout_ms = LATE_MS;
	lab_put(&l->source, "/other", "1", FAKE_OWNER);
	return l;
}

static void start_shared(struct lab *l)
{
	struct shared_other first = {.name = "first"};

	lab_start(l);
	shared_link(&l->route->env, kv_memdup(&first, sizeof first), 1, 1,
		    (struct arena){0});
	assert_true(lab_rest(l));
}

static int stall_writes(struct fake_world *w KV_UNUSED, enum fake_access access,
			struct slice key KV_UNUSED)
{
	return access == FAKE_WRITES ? FAKE_STALLS : KV_OK;
}

static int stall_watches(struct fake_world *w KV_UNUSED,
			 enum fake_access access, struct slice key KV_UNUSED)
{
	return access == FAKE_WATCHES ? FAKE_STALLS : KV_OK;
}

/* The source has the key for a second, during which no write arrives. */
static void put_and_delete(struct lab *l)
{
	l->target.screen = stall_writes;
	lab_put(&l->source, KEY, "brief", FAKE_OWNER);
	run_for(l, 1000);
	lab_delete(&l->source, KEY, FAKE_OWNER);
	l->target.screen = NULL;
	run_for(l, 1000);
}

enum whose { OWN, HIGHER, LOWER };

static void open_ledger(struct lab *l, struct shared_other *other)
{
	struct state_fingerprint fp = {
	    .name = other->name, .stores = other->name, .filters = ""};
	enum state_match match;
	struct kv_err err = {0};

	assert_int_equal(
	    state_route_open(l->state, &fp, &other->route, &match, &err),
	    KV_OK);
}

/* Gives the other route a ledger, and returns its row in the state. */
static int64_t link_other(struct lab *l, enum whose rank)
{
	struct shared_other *other = kv_calloc(1, sizeof *other);

	other->name = "other";
	shared_link(&l->route->env, other, 1, rank == HIGHER ? 1 : 0,
		    (struct arena){0});
	open_ledger(l, other);
	return other->route;
}

static struct kv_hash hash_of(const char *value)
{
	return content_hash((struct content){.value = slice_str(value)});
}

static void open_intent(struct lab *l, int64_t route, struct state_intent in)
{
	struct kv_err err = {0};
	int64_t id;

	in.key = slice_str(KEY);
	assert_int_equal(
	    state_begin(l->state, route, NULL, 0, NULL, &in, 1, 0, &id, &err),
	    KV_OK);
}

/* The intent is the one that 0.4 saves, too. */
static void save_hand_over(struct lab *l)
{
	open_intent(
	    l, l->route->env.route,
	    (struct state_intent){.to_reread = true, .hash = hash_of("left")});
}

static void ask_to_reread(struct lab *l)
{
	struct batch *b = batch_new(l->sched.now_ms);

	shared_add_reread(&l->route->env, b, slice_str(KEY));
	reread_hand_over(&l->route->env, b);
}

static void give(struct lab *l)
{
	save_hand_over(l);
	ask_to_reread(l);
}

static void reread_parked_key(struct lab *l)
{
	struct batch *b;

	ask_to_reread(l);
	run_for(l, 10000);
	b = l->route->follow.park.batch;
	assert_true(b != NULL && b->items[0].relevance == ITEM_RELEVANT);
}

/* A change overtakes the reread of a key that was handed over. Its put gets no
 * answer, so the key waits. */
static void park_and_give(struct lab *l)
{
	save_hand_over(l);
	l->target.fate = FATE_NEVER;
	l->target.faults.lost_write = 1000;
	put_and_delete(l);
	l->target.faults.lost_write = 0;
	reread_parked_key(l);
}

/* The key waits for an open put of the other route. */
static void give_parked_key(struct lab *l)
{
	start_shared(l);
	lab_put(&l->target, KEY, "left", FAKE_FOREIGN);
	open_intent(l, link_other(l, HIGHER),
		    (struct state_intent){.hash = hash_of("lost")});
	save_hand_over(l);
	reread_parked_key(l);
}

static void free_lab(struct lab *l)
{
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

/* `value`: what the target must have in the end; NULL: nothing. */
static void finish(struct lab *l, const char *value)
{
	run_for(l, 3 * (uint64_t)LATE_MS);
	if (value == NULL) {
		assert_null(lab_now(&l->target, slice_str(KEY)));
	} else {
		assert_true(lab_has(&l->target, KEY, value));
	}
	assert_true(lab_rest(l));
	free_lab(l);
}

static void later_changes_do_not_strand_the_value(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	give_parked_key(l);
	lab_put(&l->source, KEY, "brief", FAKE_OWNER);
	l->target.screen = stall_writes;
	run_for(l, 1000);
	/* The change has left the key in the park. */
	assert_non_null(l->route->follow.park.batch);
	assert_int_not_equal(l->route->follow.park.batch->items[0].relevance,
			     ITEM_BLANK);
	/* The route finds the key absent long before its watch reports that. */
	l->source.screen = stall_watches;
	lab_put(&l->source, "/other", "2", FAKE_OWNER);
	run_for(l, 1000);
	lab_delete(&l->source, KEY, FAKE_OWNER);
	l->target.screen = NULL;
	run_for(l, 2 * (uint64_t)LATE_MS);
	l->source.screen = NULL;
	finish(l, NULL);
}

static void a_later_put_arrives(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	give_parked_key(l);
	lab_put(&l->source, KEY, "new", FAKE_OWNER);
	finish(l, "new");
}

static void a_clients_value_stays(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	give_parked_key(l);
	lab_put(&l->target, KEY, "theirs", FAKE_FOREIGN);
	put_and_delete(l);
	finish(l, "theirs");
}

/* The other route's fuse has allowed the delete. */
static void the_fuse_is_not_asked_again(void **state KV_UNUSED)
{
	struct lab *l = new_lab(false);

	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	give_parked_key(l);
	finish(l, NULL);
}

/* No fuse has allowed the delete of a key that is in the route's own ledger. */
static void the_fuse_holds_an_own_key(void **state KV_UNUSED)
{
	struct lab *l = new_lab(false);

	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	start_shared(l);
	park_and_give(l);
	run_for(l, 3 * (uint64_t)LATE_MS);
	assert_true(lab_has(&l->target, KEY, "ours"));
	assert_int_equal(l->route->env.lists.held, 1);
	free_lab(l);
}

/* The route's first put of the key lands late, so the ledger lacks the key. */
static void put_lands_late(bool is_given)
{
	struct lab *l = new_lab(false);

	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	start_shared(l);
	l->target.fate = FATE_LATER;
	l->target.faults.lost_write = 1000;
	put_and_delete(l);
	l->target.faults.lost_write = 0;
	if (is_given) {
		reread_parked_key(l);
	}
	run_for(l, 3 * (uint64_t)LATE_MS);
	assert_true(lab_has(&l->target, KEY, "brief"));
	assert_int_equal(l->route->env.lists.held, 1);
	free_lab(l);
}

static void the_fuse_holds_a_late_put(void **state KV_UNUSED)
{
	put_lands_late(false);
	put_lands_late(true);
}

/* The route finds its own key absent before the watch does. Only a delete that
 * the source reports may then pass the fuse. */
static void delete_before_the_watch(bool reports_deletes)
{
	struct lab *l = new_lab(reports_deletes);

	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	start_shared(l);
	lab_delete(&l->source, KEY, FAKE_OWNER);
	give(l);
	run_for(l, 3 * (uint64_t)LATE_MS);
	assert_int_equal(lab_has(&l->target, KEY, "ours"), !reports_deletes);
	free_lab(l);
}

static void an_own_delete_is_left_to_the_watch(void **state KV_UNUSED)
{
	delete_before_the_watch(true);
	delete_before_the_watch(false);
}

/* The same for a key that leaves the park before the watch reports. */
static void unpark_before_the_watch(bool in_ledger)
{
	struct lab *l = new_lab(true);

	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	if (in_ledger) {
		lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	} else {
		l->target.fate = FATE_LATER;
	}
	start_shared(l);
	l->target.faults.lost_write = 1000;
	l->target.screen = stall_writes;
	lab_put(&l->source, KEY, "brief", FAKE_OWNER);
	run_for(l, 1000);
	l->source.screen = stall_watches;
	lab_put(&l->source, "/other", "2", FAKE_OWNER);
	run_for(l, 1000);
	lab_delete(&l->source, KEY, FAKE_OWNER);
	l->target.screen = NULL;
	run_for(l, 1000);
	l->target.faults.lost_write = 0;
	reread_parked_key(l);
	reread_parked_key(l); /* a second time changes nothing */
	run_for(l, 2 * (uint64_t)LATE_MS);
	assert_int_equal(l->route->env.lists.held, 0);
	l->source.screen = NULL;
	finish(l, NULL);
}

static void a_parked_own_delete_is_left_to_the_watch(void **state KV_UNUSED)
{
	unpark_before_the_watch(true);
	unpark_before_the_watch(false);
}

/* The other route's fuse has not judged a value that a client wrote later. */
static void the_fuse_holds_a_clients_value(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	l->conf.delete_policy = CONF_DELETE_ALL;
	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 0;
	start_shared(l);
	lab_put(&l->target, KEY, "theirs", FAKE_FOREIGN);
	give(l);
	run_for(l, 3 * (uint64_t)LATE_MS);
	assert_true(lab_has(&l->target, KEY, "theirs"));
	assert_int_equal(l->route->env.lists.held, 1);
	free_lab(l);
}

/* ---- the target lacks a key of the route's ------------------------------- */

static struct lab *mirror_key(enum conf_conflict policy)
{
	struct lab *l = new_lab(true);

	l->conf.conflict = policy;
	lab_put(&l->source, KEY, "old", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	return l;
}

/* The key disappears while the intent is open. Then the source changes it. */
static void lose_key(enum whose whose, struct state_intent in, bool is_conflict)
{
	static const enum conf_conflict policies[] = {
	    CONF_SOURCE_WINS, CONF_TARGET_WINS, CONF_STOP};

	for (size_t i = 0; i < KV_COUNT(policies); i++) {
		struct lab *l = mirror_key(policies[i]);
		int64_t other = link_other(l, whose);
		struct route_status st;

		open_intent(l, whose == OWN ? l->route->env.route : other, in);
		lab_delete(&l->target, KEY, FAKE_FOREIGN);
		lab_put(&l->source, KEY, "new", FAKE_OWNER);
		run_for(l, LATE_MS + 5000);
		route_status(l->route, &st);
		assert_int_equal(st.counters.conflicts > 0, is_conflict);
		assert_int_equal(lab_has(&l->target, KEY, "new"),
				 !is_conflict ||
				     policies[i] == CONF_SOURCE_WINS);
		free_lab(l);
	}
}

static void another_routes_delete_is_no_conflict(void **state KV_UNUSED)
{
	struct state_intent sent = {.is_delete = true, .versioned = true};
	struct state_intent given = {.to_reread = true};

	lose_key(LOWER, sent, false);
	lose_key(HIGHER, sent, false);
	lose_key(OWN, given, false);
	lose_key(LOWER, given, false);
}

static void a_clients_delete_is_a_conflict(void **state KV_UNUSED)
{
	struct state_intent put = {.versioned = true};
	struct state_intent never_sent = {.is_delete = true};

	lose_key(LOWER, put, true);
	lose_key(LOWER, never_sent, true);
}

/* Has that route been given a key? */
static bool must_reread(struct lab *l, int64_t route)
{
	struct state_intent *intents;
	struct arena arena;
	struct kv_err err = {0};
	int64_t *ids;
	size_t n;
	bool must;

	arena_init(&arena);
	assert_int_equal(state_intents_load(l->state, route, &arena, &intents,
					    &ids, &n, &err),
			 KV_OK);
	must = n > 0 && intents[0].to_reread;
	arena_free(&arena);
	return must;
}

/* The other route was interrupted after it had sent a put, and stays down. */
static void meet_open_put(enum whose rank, bool lands, const char *result)
{
	struct lab *l = new_lab(true);
	struct route_status st;

	l->conf.conflict = CONF_STOP;
	start_shared(l);
	open_intent(l, link_other(l, rank),
		    (struct state_intent){.hash = hash_of("theirs")});
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	lab_put(&l->source, "/other", "2", FAKE_OWNER);
	run_for(l, LATE_MS / 2);
	assert_null(lab_now(&l->target, slice_str(KEY)));
	assert_true(lab_has(&l->target, "/other", "2"));
	if (lands) {
		lab_put(&l->target, KEY, "theirs", FAKE_FOREIGN);
	}
	run_for(l, LATE_MS);
	route_status(l->route, &st);
	assert_int_equal(st.counters.conflicts, 0);
	finish(l, result);
}

static void an_open_put_reserves_its_key(void **state KV_UNUSED)
{
	meet_open_put(HIGHER, true, "theirs");
	meet_open_put(HIGHER, false, "ours");
	meet_open_put(LOWER, true, "ours");
	meet_open_put(LOWER, false, "ours");
}

/* The earlier route was handed the key, and is paused. */
static void a_key_handed_to_an_earlier_route_is_yielded(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	start_shared(l);
	lab_put(&l->target, KEY, "left", FAKE_FOREIGN);
	open_intent(
	    l, link_other(l, HIGHER),
	    (struct state_intent){.to_reread = true, .hash = hash_of("left")});
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	run_for(l, 2000);
	assert_true(lab_rests(l));
	assert_int_equal(l->route->env.lists.yielded, 1);
	finish(l, "left");
}

static void a_saved_hand_over_is_loaded(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	start_shared(l);
	lab_put(&l->target, KEY, "left", FAKE_FOREIGN);
	save_hand_over(l);
	lab_crash(l);
	start_shared(l);
	run_for(l, 5000);
	assert_false(must_reread(l, l->route->env.route));
	finish(l, NULL);
}

#define MANY 3000

static void save_many_hand_overs(struct lab *l)
{
	struct state_intent *intents = test_calloc(MANY, sizeof *intents);
	char (*names)[8] = test_calloc(MANY, sizeof *names);
	struct kv_err err = {0};
	int64_t id;

	for (unsigned i = 0; i < MANY; i++) {
		(void)snprintf(names[i], sizeof names[i], "/k%04u", i);
		intents[i] = (struct state_intent){.key = slice_str(names[i]),
						   .to_reread = true};
	}
	assert_int_equal(state_begin(l->state, l->route->env.route, NULL, 0,
				     NULL, intents, MANY, 0, &id, &err),
			 KV_OK);
	test_free(names);
	test_free(intents);
}

/* A batch keeps other routes from all of its keys until it is saved. */
static void many_hand_overs_are_loaded_in_small_batches(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);
	struct list *rereads;

	start_shared(l);
	save_many_hand_overs(l);
	lab_crash(l);
	lab_start(l);
	(void)link_other(l, HIGHER);
	rereads = &l->route->env.rereads;
	for (unsigned i = 0; list_empty(rereads); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	for (struct list *b = rereads->next; b != rereads; b = b->next) {
		assert_in_range(kv_container_of(b, struct batch, link)->n, 1,
				MANY / 2);
	}
	finish(l, NULL);
}

static void yield_key(struct lab *l, int64_t route)
{
	struct state_row row = {.key = slice_str(KEY),
				.kind = STATE_ROW_YIELDED,
				.source_index = 1};
	struct state_commit yield = {.route = route, .rows = &row, .n_rows = 1};
	struct kv_err err = {0};

	assert_int_equal(state_commit(l->state, &yield, &err), KV_OK);
}

/* The route is given the key. Does it go on to one that has yielded it? */
static bool is_passed_on(struct lab *l, enum whose rank)
{
	int64_t other = link_other(l, rank);

	yield_key(l, other);
	give(l);
	run_for(l, 5000);
	return must_reread(l, other);
}

/* The route has yielded the key to a client. */
static struct lab *yield_to_client(void)
{
	struct lab *l = mirror_key(CONF_TARGET_WINS);

	lab_put(&l->target, KEY, "theirs", FAKE_FOREIGN);
	lab_put(&l->source, KEY, "new", FAKE_OWNER);
	assert_true(lab_rest(l));
	return l;
}

static void a_key_is_not_passed_back_and_forth(void **state KV_UNUSED)
{
	struct lab *l = yield_to_client();

	assert_true(is_passed_on(l, LOWER));
	finish(l, "theirs");

	l = yield_to_client();
	assert_false(is_passed_on(l, HIGHER));
	finish(l, "theirs");
}

/* The route keeps its row until the watch reports the delete. */
static void an_own_key_is_not_passed_back(void **state KV_UNUSED)
{
	struct lab *l = mirror_key(CONF_SOURCE_WINS);

	l->source.screen = stall_watches;
	lab_put(&l->source, "/other", "2", FAKE_OWNER);
	run_for(l, 1000);
	lab_put(&l->target, KEY, "theirs", FAKE_FOREIGN);
	lab_delete(&l->source, KEY, FAKE_OWNER);
	assert_false(is_passed_on(l, HIGHER));
	free_lab(l);
}

static void a_route_without_a_row_passes_to_any_rank(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	start_shared(l);
	assert_true(is_passed_on(l, HIGHER));
	finish(l, NULL);
}

/* A route that is skipped would never get the key. */
static void a_key_is_passed_to_the_next_rank(void **state KV_UNUSED)
{
	struct lab *l = yield_to_client();
	struct shared_other *others = kv_calloc(2, sizeof *others);

	others[0].name = "second";
	others[1].name = "third";
	shared_link(&l->route->env, others, 2, 0, (struct arena){0});
	for (size_t i = 0; i < 2; i++) {
		open_ledger(l, &others[i]);
		yield_key(l, others[i].route);
	}
	give(l);
	run_for(l, 5000);
	assert_true(must_reread(l, others[0].route));
	assert_false(must_reread(l, others[1].route));
	finish(l, "theirs");
}

/* The other route's source has lost the key, and its fuse holds the delete. */
static void hold_key(struct lab *l, int64_t route, const char *value)
{
	struct state_row row = {.key = slice_str(KEY),
				.kind = STATE_ROW_STALE,
				.source_index = 1,
				.hash = hash_of(value)};
	struct state_commit hold = {.route = route, .rows = &row, .n_rows = 1};
	struct kv_err err = {0};

	lab_put(&l->target, KEY, value, FAKE_FOREIGN);
	assert_int_equal(state_commit(l->state, &hold, &err), KV_OK);
}

/* While this route was down, the other one gave the key up and put it again. */
static void another_routes_held_value_stays(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);
	int64_t other;

	start_shared(l);
	other = link_other(l, LOWER);
	open_intent(l, l->route->env.route,
		    (struct state_intent){.to_reread = true});
	lab_crash(l);
	lab_start(l);
	hold_key(l, other, "held");
	(void)link_other(l, LOWER);
	finish(l, "held");
}

/* Our put from before a reorder has replaced the earlier route's value. */
static void a_late_put_is_reported_to_the_earlier_route(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);
	int64_t other;

	start_shared(l);
	other = link_other(l, HIGHER);
	hold_key(l, other, "theirs");
	open_intent(
	    l, l->route->env.route,
	    (struct state_intent){.source_index = 1, .hash = hash_of("ours")});
	lab_crash(l);
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	lab_put(&l->target, KEY, "ours", FAKE_FOREIGN);
	lab_start(l);
	(void)link_other(l, HIGHER);
	run_for(l, 2 * (uint64_t)LATE_MS);
	assert_true(must_reread(l, other));
	finish(l, "ours");
}

/* Our row is of the same change, so only time shows that the put is over. */
static void a_repeated_put_is_awaited_before_yielding(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);
	int64_t other;

	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	start_shared(l);
	other = link_other(l, HIGHER);
	open_intent(
	    l, l->route->env.route,
	    (struct state_intent){.source_index = l->route->env.pos.cp.index,
				  .versioned = true,
				  .hash = hash_of("ours")});
	lab_crash(l);
	lab_start(l);
	hold_key(l, other, "theirs");
	(void)link_other(l, HIGHER);
	run_for(l, LATE_MS / 2);
	lab_put(&l->target, KEY, "ours", FAKE_FOREIGN);
	run_for(l, LATE_MS);
	assert_true(must_reread(l, other));
	finish(l, "ours");
}

static void lose_handed_key_after(unsigned steps)
{
	struct lab *l = new_lab(false);

	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	start_shared(l);
	yield_key(l, l->route->env.route);
	save_hand_over(l);
	lab_crash(l);
	lab_put(&l->target, KEY, "client's", FAKE_FOREIGN);
	l->target.kind.latency = 500;
	lab_start(l);
	(void)link_other(l, HIGHER);
	for (unsigned i = 0; i < steps; i++) {
		lab_step(l);
	}
	lab_delete(&l->source, KEY, FAKE_OWNER);
	run_for(l, 2 * (uint64_t)LATE_MS);
	assert_false(lab_has(&l->target, KEY, "ours"));
	free_lab(l);
}

/* A watch that compares lists starts without the keys that were yielded. */
static void a_handed_key_that_the_watch_missed_goes(void **state KV_UNUSED)
{
	for (unsigned steps = 0; steps < 80; steps++) {
		lose_handed_key_after(steps);
	}
}

static void an_unfit_value_accepts_no_routes_value(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);
	char large[4096];

	memset(large, 'x', sizeof large - 1);
	large[sizeof large - 1] = '\0';
	l->conf.conflict = CONF_TARGET_WINS;
	l->target.kind.caps.max_value = 1000;
	start_shared(l);
	hold_key(l, link_other(l, LOWER), "theirs");
	yield_key(l, l->route->env.route);
	lab_put(&l->source, KEY, large, FAKE_OWNER);
	ask_to_reread(l);
	run_for(l, 2000);
	ask_to_reread(l);
	run_for(l, 2000);
	lab_put(&l->source, KEY, "ours", FAKE_OWNER);
	finish(l, "ours");
}

static void settle_put_of_held_key(bool reports_deletes, const char *value)
{
	struct lab *l = new_lab(reports_deletes);

	start_shared(l);
	hold_key(l, link_other(l, LOWER), value);
	open_intent(
	    l, l->route->env.route,
	    (struct state_intent){.source_index = 1, .hash = hash_of("brief")});
	lab_crash(l);
	lab_start(l);
	(void)link_other(l, LOWER);
	finish(l, value);
}

static void a_held_value_outlasts_our_open_put(void **state KV_UNUSED)
{
	settle_put_of_held_key(true, "held");
	settle_put_of_held_key(false, "held");
	/* The route's unanswered put had the same value. */
	settle_put_of_held_key(true, "brief");
	settle_put_of_held_key(false, "brief");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_later_put_arrives),
	    cmocka_unit_test(a_clients_value_stays),
	    cmocka_unit_test(later_changes_do_not_strand_the_value),
	    cmocka_unit_test(the_fuse_is_not_asked_again),
	    cmocka_unit_test(the_fuse_holds_an_own_key),
	    cmocka_unit_test(the_fuse_holds_a_late_put),
	    cmocka_unit_test(an_own_delete_is_left_to_the_watch),
	    cmocka_unit_test(another_routes_delete_is_no_conflict),
	    cmocka_unit_test(a_clients_delete_is_a_conflict),
	    cmocka_unit_test(an_open_put_reserves_its_key),
	    cmocka_unit_test(a_key_handed_to_an_earlier_route_is_yielded),
	    cmocka_unit_test(a_saved_hand_over_is_loaded),
	    cmocka_unit_test(many_hand_overs_are_loaded_in_small_batches),
	    cmocka_unit_test(a_parked_own_delete_is_left_to_the_watch),
	    cmocka_unit_test(the_fuse_holds_a_clients_value),
	    cmocka_unit_test(a_key_is_not_passed_back_and_forth),
	    cmocka_unit_test(an_own_key_is_not_passed_back),
	    cmocka_unit_test(a_route_without_a_row_passes_to_any_rank),
	    cmocka_unit_test(a_key_is_passed_to_the_next_rank),
	    cmocka_unit_test(another_routes_held_value_stays),
	    cmocka_unit_test(a_repeated_put_is_awaited_before_yielding),
	    cmocka_unit_test(a_handed_key_that_the_watch_missed_goes),
	    cmocka_unit_test(an_unfit_value_accepts_no_routes_value),
	    cmocka_unit_test(a_late_put_is_reported_to_the_earlier_route),
	    cmocka_unit_test(a_held_value_outlasts_our_open_put),
	};

	log_set_level(LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
