/* test_route_ghost.c: writes that may land after the agent that sent them was
 * killed: who waits for them, and who does not.
 *
 *   put under way --> kill --> its fate: never, done, later
 *                          --> delete at the source --> start --> how long?
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/route/route_int.h"
#include "store/base/log.h"
#include "tests/simulation/lab.h"

#define TIMEOUT_MS 10000
/* Whoever waits for no write of unknown outcome needs less. */
#define SOON_MS 1000

static void set_up_kind(struct lab *l, bool told)
{
	const struct lab_kind kind = {.told = told, .atomic = true, .at = told};

	log_set_level(LOG_LEVEL_ERROR);
	lab_init(l, &kind);
	l->target.kind.caps.write_timeout_ms = TIMEOUT_MS;
	lab_put(&l->source, "/k", "one", FAKE_OWNER);
	lab_put(&l->source, "/other", "one", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
}

static void set_up(struct lab *l)
{
	set_up_kind(l, true);
}

static void tear_down(struct lab *l)
{
	lab_finish(l);
	region_free(&l->region);
}

static uint64_t open_intents(struct lab *l)
{
	struct state_summary *all;
	struct kv_err err = {0};
	struct arena arena;
	uint64_t found;
	size_t n;

	arena_init(&arena);
	assert_int_equal(state_summaries(l->state, &arena, &all, &n, &err),
			 KV_OK);
	assert_int_equal(n, 1);
	found = all[0].intents;
	arena_free(&arena);
	return found;
}

/* Killed when the put's intent is saved and its write has left. */
static void kill_in_write(struct lab *l, enum fake_fate fate)
{
	l->target.fate = fate;
	l->target.holds_writes = true;
	l->target.held_writes = 0;
	for (unsigned i = 0; l->target.held_writes == 0; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	assert_true(open_intents(l) > 0);
	lab_crash(l);
	assert_true(fate != FATE_LATER || !list_empty(&l->target.late_writes));
	l->target.holds_writes = false;
	l->target.kind.latency = 2;
}

/* Steps until the target has the key no more; how long that took. */
static uint64_t until_gone(struct lab *l, const char *key)
{
	uint64_t start = l->sched.now_ms;

	for (unsigned i = 0; lab_now(&l->target, slice_str(key)) != NULL; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	return l->sched.now_ms - start;
}

static uint64_t until_has(struct lab *l, const char *key, const char *value)
{
	uint64_t start = l->sched.now_ms;

	for (unsigned i = 0; !lab_has(&l->target, key, value); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	return l->sched.now_ms - start;
}

static uint64_t saved(const struct lab *l)
{
	struct route_status st;

	route_status(l->route, &st);
	return st.saved;
}

/* How often the key has come into being at the target. */
static unsigned births(const struct lab *l, const char *key)
{
	const struct fake_key *k = fake_find(&l->target, slice_str(key));
	unsigned n = 0;

	for (size_t i = 0; k != NULL && i < k->n; i++) {
		n += k->revs[i].present && (i == 0 || !k->revs[i - 1].present);
	}
	return n;
}

/* A put that is guarded by the version of what it replaces cannot bring a
 * deleted key back: nobody waits for it. */
static void a_version_makes_no_ghost(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	lab_put(&l->source, "/k", "two", FAKE_OWNER);
	kill_in_write(l, FATE_LATER);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	lab_start(l);
	assert_true(until_gone(l, "/k") < SOON_MS);
	lab_steps(l, 2000);
	assert_true(lab_rest(l));
	assert_int_equal(births(l, "/k"), 1);
	tear_down(l);
	test_free(l);
}

/* The only put that was guarded by absence was done: it cannot be done again.
 */
static void what_landed_makes_no_ghost(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	kill_in_write(l, FATE_DONE);
	assert_true(lab_has(&l->target, "/new", "one"));
	lab_delete(&l->source, "/new", FAKE_OWNER);
	lab_start(l);
	assert_true(until_gone(l, "/new") < SOON_MS);
	assert_true(lab_rest(l));
	assert_int_equal(births(l, "/new"), 1);
	tear_down(l);
	test_free(l);
}

/* One that may land is waited for: the key does not come back; other keys do
 * not wait. */
static void a_ghost_is_waited_for(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	kill_in_write(l, FATE_LATER);
	assert_null(lab_now(&l->target, slice_str("/new")));
	lab_delete(&l->source, "/new", FAKE_OWNER);
	lab_put(&l->source, "/other", "two", FAKE_OWNER);
	lab_start(l);
	assert_true(until_has(l, "/other", "two") < SOON_MS);
	lab_put(&l->source, "/k", "two", FAKE_OWNER);
	assert_true(until_has(l, "/k", "two") < SOON_MS);
	assert_true(saved(l) < l->source.index); /* not all is settled */
	assert_true(lab_rest(l));
	while (!list_empty(&l->target.late_writes)) {
		lab_step(l);
	}
	assert_true(until_gone(l, "/new") <= 2 * TIMEOUT_MS);
	assert_true(lab_rest(l));
	assert_true(births(l, "/new") <= 1);
	tear_down(l);
	test_free(l);
}

/* What may have landed long ago is not waited for when the route starts over.
 */
static void an_old_ghost_is_dead(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	l->target.fate = FATE_DONE;
	l->target.faults.lost_write = 1000;
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	while (l->counts.unknown_done == 0) {
		lab_step(l);
	}
	l->target.faults.lost_write = 0;
	lab_put(&l->source, "/new", "two", FAKE_OWNER);
	assert_true(lab_rest(l));
	assert_true(open_intents(l) > 0);
	l->sched.now_ms += TIMEOUT_MS;
	route_reconcile(l->route);
	lab_delete(&l->source, "/new", FAKE_OWNER);
	assert_true(until_gone(l, "/new") < SOON_MS);
	assert_true(lab_rest(l));
	tear_down(l);
	test_free(l);
}

/* Such a put lands, and its key is gone at a source that reports no deletes.
 * The watch was opened while the ledger did not have the key: it will never
 * tell. */
static void a_ghost_of_a_silent_source_goes(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up_kind(l, false);
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	kill_in_write(l, FATE_LATER);
	lab_delete(&l->source, "/new", FAKE_OWNER);
	lab_put(&l->source, "/other", "two", FAKE_OWNER);
	lab_start(l);
	(void)until_has(l, "/other", "two");
	(void)until_has(l, "/new", "one");
	(void)until_gone(l, "/new");
	assert_true(lab_rest(l));
	assert_int_equal(births(l, "/new"), 1);
	tear_down(l);
	test_free(l);
}

/* The put was tried again, and done; the first one may still land. That is not
 * forgotten with the agent: the delete waits for it. */
static void a_saved_ghost_is_waited_for(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	l->target.fate = FATE_LATER;
	l->target.faults.lost_write = 1000;
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	while (l->counts.unknown_later == 0) {
		lab_step(l);
	}
	l->target.faults.lost_write = 0;
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->target, "/new", "one"));
	assert_false(list_empty(&l->target.late_writes));
	lab_crash(l);
	lab_delete(&l->source, "/new", FAKE_OWNER);
	lab_start(l);
	while (!list_empty(&l->target.late_writes)) {
		lab_step(l);
	}
	(void)until_gone(l, "/new");
	assert_true(lab_rest(l));
	assert_int_equal(births(l, "/new"), 1);
	tear_down(l);
	test_free(l);
}

/* A leased key went with its lease, and is put again, under way when the agent
 * is killed; then the source deletes it. Neither side has it, and the put lands
 * all the same: it is found and taken back. */
static void a_ghost_of_an_expired_key_goes(void **state)
{
	const struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .leases = true};
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	log_set_level(LOG_LEVEL_ERROR);
	lab_init(l, &kind);
	l->target.kind.caps.write_timeout_ms = TIMEOUT_MS;
	lab_put(&l->source, "/k", "one^", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	lab_crash(l);
	fake_lease_end(l->target.leases);
	assert_null(lab_now(&l->target, slice_str("/k")));
	lab_start(l);
	kill_in_write(l, FATE_LATER);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	lab_start(l);
	while (!list_empty(&l->target.late_writes)) {
		lab_step(l);
	}
	(void)until_gone(l, "/k");
	assert_true(lab_rest(l));
	assert_null(lab_now(&l->target, slice_str("/k")));
	tear_down(l);
	test_free(l);
}

/* Whoever ends the agent does not wait for such a write: its intent is saved.
 */
static void the_end_does_not_wait_for_a_ghost(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);
	uint64_t start;

	(void)state;
	set_up(l);
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	kill_in_write(l, FATE_LATER);
	lab_delete(&l->source, "/new", FAKE_OWNER);
	lab_put(&l->source, "/other", "two", FAKE_OWNER);
	lab_start(l);
	assert_true(until_has(l, "/other", "two") < SOON_MS);
	start = l->sched.now_ms;
	lab_finish(l);
	assert_true(l->sched.now_ms - start < SOON_MS);
	region_free(&l->region);
	test_free(l);
}

/* Killed twice: the second put of the key landed, the first one may. */
static void a_second_put_is_not_the_first(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);

	(void)state;
	set_up(l);
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	kill_in_write(l, FATE_LATER);
	lab_start(l);
	kill_in_write(l, FATE_DONE);
	lab_start(l);
	for (unsigned i = 0; !lab_rests(l); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	lab_delete(&l->source, "/new", FAKE_OWNER);
	assert_true(lab_rest(l));
	while (!list_empty(&l->target.late_writes)) {
		lab_step(l);
	}
	(void)until_gone(l, "/new");
	assert_true(lab_rest(l));
	assert_int_equal(births(l, "/new"), 1);
	tear_down(l);
	test_free(l);
}

/* A delete that was inferred waits for such a put, over the end of the agent:
 * it counts for the fuse all the while. */
static void a_waiting_delete_counts(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);
	uint64_t open;

	(void)state;
	set_up_kind(l, false);
	l->conf.max_delete.kind = CONF_FUSE_COUNT;
	l->conf.max_delete.n = 1;
	l->target.fate = FATE_LATER;
	l->target.faults.lost_write = 1000;
	lab_put(&l->source, "/new", "one", FAKE_OWNER);
	while (l->counts.unknown_later == 0) {
		lab_step(l);
	}
	l->target.faults.lost_write = 0;
	assert_true(lab_rest(l));
	open = open_intents(l);
	lab_delete(&l->source, "/new", FAKE_OWNER);
	while (open_intents(l) <= open) {
		lab_step(l);
	}
	assert_non_null(lab_now(&l->target, slice_str("/new")));
	lab_crash(l);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	lab_start(l);
	(void)until_gone(l, "/new");
	lab_steps(l, 2000);
	assert_non_null(lab_now(&l->target, slice_str("/k")));
	tear_down(l);
	test_free(l);
}

/* ---- deletes without an answer ---- */

/* Why /k was deleted at the target, as the state has it; NULL: it does not say.
 */
static const char *why_deleted(struct lab *l, struct arena *arena)
{
	struct state_deleted d = {.why = NULL};
	struct kv_err err = {0};
	bool found;

	assert_int_equal(state_deleted_get(l->state, l->route->env.route,
					   slice_str("/k"), arena, &d, &found,
					   &err),
			 KV_OK);
	return found ? d.why : NULL;
}

static void an_unheard_delete_has_its_reason(void **state)
{
	(void)state;
	for (unsigned killed = 0; killed < 2; killed++) {
		struct lab *l = test_calloc(1, sizeof *l);
		struct arena arena = {0};

		set_up(l);
		assert_null(why_deleted(l, &arena));
		lab_delete(&l->source, "/k", FAKE_OWNER);
		if (killed == 1) {
			kill_in_write(l, FATE_DONE);
			lab_start(l);
		} else {
			l->target.fate = FATE_DONE;
			l->target.faults.lost_write = 1000;
			while (l->counts.unknown_done == 0) {
				lab_step(l);
			}
			l->target.faults.lost_write = 0;
		}
		assert_null(lab_now(&l->target, slice_str("/k")));
		assert_true(lab_rest(l));
		assert_string_equal(why_deleted(l, &arena),
				    "reported by the source");
		arena_free(&arena);
		tear_down(l);
		test_free(l);
	}
}

/* The target's user was faster: the delete found nothing to delete. */
static void a_delete_by_somebody_is_not_ours(void **state)
{
	struct lab *l = test_calloc(1, sizeof *l);
	struct arena arena = {0};

	(void)state;
	set_up(l);
	lab_delete(&l->target, "/k", FAKE_FOREIGN);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	assert_true(lab_rest(l));
	assert_null(why_deleted(l, &arena));
	arena_free(&arena);
	tear_down(l);
	test_free(l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_version_makes_no_ghost),
	    cmocka_unit_test(what_landed_makes_no_ghost),
	    cmocka_unit_test(a_ghost_is_waited_for),
	    cmocka_unit_test(an_old_ghost_is_dead),
	    cmocka_unit_test(a_ghost_of_a_silent_source_goes),
	    cmocka_unit_test(a_saved_ghost_is_waited_for),
	    cmocka_unit_test(a_ghost_of_an_expired_key_goes),
	    cmocka_unit_test(the_end_does_not_wait_for_a_ghost),
	    cmocka_unit_test(a_second_put_is_not_the_first),
	    cmocka_unit_test(a_waiting_delete_counts),
	    cmocka_unit_test(an_unheard_delete_has_its_reason),
	    cmocka_unit_test(a_delete_by_somebody_is_not_ours),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
