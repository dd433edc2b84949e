/* test_route_pair.c: two routes in opposite directions: who changed a key, when
 * a route has stopped for another one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/route/route_int.h"
#include "agent/write/reverse.h"
#include "store/base/log.h"
#include "tests/simulation/lab.h"

static enum route_phase phase_of(const struct route *r)
{
	struct route_status st;

	route_status(r, &st);
	return st.phase;
}

static void until(struct lab *l, enum route_phase phase)
{
	for (unsigned i = 0; phase_of(l->route) != phase; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
}

static struct lab *begin(const struct lab_kind *kind)
{
	struct lab *l = test_calloc(1, sizeof *l);

	log_set_level(LOG_LEVEL_ERROR);
	lab_init(l, kind);
	return l;
}

static void end(struct lab *l)
{
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

static struct lab *begin_equal(void)
{
	struct lab_kind kind = {.told = true,
				.atomic = true,
				.at = true,
				.pair = true,
				.conflict = CONF_STOP};
	struct lab *l = begin(&kind);

	lab_put(&l->source, "/a", "1", FAKE_OWNER);
	lab_put(&l->source, "/b", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->target, "/b", "1"));
	return l;
}

/* The source deletes /b, the target changes it: until the delete was refused.
 */
static void refuse_delete(struct lab *l, const char *source_a)
{
	fake_begin(&l->source);
	fake_delete(&l->source, slice_str("/b"), FAKE_OWNER);
	fake_put(&l->source, slice_str("/a"), slice_str(source_a), FAKE_OWNER);
	fake_end(&l->source);
	lab_put(&l->target, "/b", "2", FAKE_FOREIGN);
	while (l->target.guards_failed == 0) {
		lab_step(l);
	}
}

/* Both have changed /a, and are equal again; of /b the target deletes what it
 * had, and the source makes it anew: both have changed it. */
static void delete_there(struct lab *l)
{
	until(l, ROUTE_HELD);
	lab_put(&l->source, "/a", "9", FAKE_OWNER);
	lab_put(&l->target, "/a", "9", FAKE_FOREIGN);
	lab_put(&l->source, "/b", "3", FAKE_OWNER);
	lab_delete(&l->target, "/b", FAKE_FOREIGN);
	until(l, ROUTE_RECONCILING);
	while (phase_of(l->route) == ROUTE_RECONCILING) {
		lab_step(l);
	}
	assert_null(lab_now(&l->target, slice_str("/b")));
	assert_true(lab_has(&l->source, "/b", "3"));
}

/* A write that the target refused was not done, whoever does the same later:
 * also when it stood beside a conflict of which nothing was written. */
static void refused_is_not_done(void **state)
{
	struct lab *l = begin_equal();

	(void)state;
	refuse_delete(l, "1");
	lab_put(&l->source, "/a", "4", FAKE_OWNER);
	lab_put(&l->target, "/a", "5", FAKE_FOREIGN);
	delete_there(l);
	end(l);
}

/* ... and when no answer came to the write of another key. */
static void refused_beside_unheard(void **state)
{
	struct lab *l = begin_equal();

	(void)state;
	l->target.kind.caps.max_ops = 1;
	l->target.fate = FATE_DONE;
	refuse_delete(l, "4");
	l->target.faults.lost_write = 1000;
	while (l->counts.unknown_done == 0) {
		lab_step(l);
	}
	l->target.faults.lost_write = 0;
	lab_put(&l->source, "/a", "5", FAKE_OWNER);
	lab_put(&l->target, "/a", "6", FAKE_FOREIGN);
	delete_there(l);
	end(l);
}

/* ---- what an ended agent left --------------------------------------------*/

/* An open intent of that route, as an agent that was killed leaves it. */
static void leave_intent(struct lab *l, const char *route,
			 const struct state_intent *intent)
{
	struct state_summary *all;
	struct kv_err err = {0};
	struct arena arena;
	int64_t id = 0;
	size_t n;

	arena_init(&arena);
	assert_int_equal(state_summaries(l->state, &arena, &all, &n, &err),
			 KV_OK);
	for (size_t i = 0; i < n; i++) {
		if (strcmp(all[i].name, route) == 0) {
			assert_int_equal(state_begin(l->state, all[i].route,
						     NULL, 0, NULL, intent, 1,
						     1, &id, &err),
					 KV_OK);
		}
	}
	assert_true(id > 0);
	arena_free(&arena);
}

/* What a route was about to do is older than what the other one has done since,
 * also where the route does not trust its source's history: of a value that was
 * carried, and deleted by somebody, it must not take the delete for its own. */
static void an_old_intent_is_over(void **state)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};
	struct lab *l = begin(&kind);
	struct state_intent put = {.key = slice_str("/b"),
				   .source_index = UINT64_C(1) << 40,
				   .hash = kv_hash(slice_str("never"))};
	struct state_intent del = {
	    .key = slice_str("/b"), .is_delete = true, .source_index = 100};

	(void)state;
	lab_put(&l->source, "/b", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	lab_put(&l->target, "/z", "1", FAKE_FOREIGN);
	assert_true(lab_rest(l));
	lab_crash(l);
	leave_intent(l, "route", &put);
	leave_intent(l, "back", &del);
	lab_put(&l->source, "/b", "2", FAKE_OWNER);
	lab_put(&l->target, "/z", "2", FAKE_FOREIGN);
	lab_put(&l->target, "/z", "3", FAKE_FOREIGN);
	fake_compact(&l->target, l->target.index);
	lab_start(l);
	for (unsigned i = 0; !lab_has(&l->target, "/b", "2") ||
			     !env_doubts_source(&l->back.route->env);
	     i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	lab_delete(&l->source, "/b", FAKE_OWNER);
	assert_true(lab_rest(l));
	assert_null(lab_now(&l->source, slice_str("/b")));
	assert_null(lab_now(&l->target, slice_str("/b")));
	end(l);
}

/* ---- a write that was under way ------------------------------------------*/

static uint64_t open_intents(struct lab *l)
{
	struct state_summary *all;
	struct kv_err err = {0};
	struct arena arena;
	uint64_t found = 0;
	size_t n;

	arena_init(&arena);
	assert_int_equal(state_summaries(l->state, &arena, &all, &n, &err),
			 KV_OK);
	for (size_t i = 0; i < n; i++) {
		found += all[i].intents;
	}
	arena_free(&arena);
	return found;
}

/* A pair at rest; the target gets /k, and the agent is killed when the write of
 * that to the source has left, which lands later. */
static struct lab *begin_late(void)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};
	struct lab *l = begin(&kind);

	l->source.kind.caps.write_timeout_ms = 10000;
	lab_put(&l->source, "/other", "one", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	lab_put(&l->target, "/k", "one", FAKE_FOREIGN);
	l->source.fate = FATE_LATER;
	l->source.kind.latency = 0;
	for (unsigned i = 0; open_intents(l) == 0; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	l->source.kind.latency = 100;
	for (unsigned i = 0;
	     l->back.route->follow.lane[0]->request != REQUEST_WRITE; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	lab_crash(l);
	l->source.kind.latency = 2;
	assert_false(list_empty(&l->source.late_writes));
	return l;
}

static void rest_behind_late_writes(struct lab *l)
{
	while (!list_empty(&l->source.late_writes)) {
		lab_step(l);
	}
	assert_true(lab_rest(l));
}

/* The late put shows at the source, whose values win where both sides changed.
 * It must not undo what the target has done since: the route that reads it
 * there waits until the other one has settled what it had under way. */
static void a_late_put_is_waited_for(void **state)
{
	struct lab *l = begin_late();

	(void)state;
	lab_delete(&l->target, "/k", FAKE_FOREIGN);
	lab_start(l);
	rest_behind_late_writes(l);
	assert_null(lab_now(&l->source, slice_str("/k")));
	assert_null(lab_now(&l->target, slice_str("/k")));
	end(l);

	l = begin_late();
	lab_put(&l->target, "/k", "two", FAKE_FOREIGN);
	lab_start(l);
	rest_behind_late_writes(l);
	assert_true(lab_has(&l->source, "/k", "two"));
	assert_true(lab_has(&l->target, "/k", "two"));
	end(l);
}

/* ---- a route that starts over --------------------------------------------*/

/* Up to so many steps behind a write the answer, and the save, are over. */
#define STEPS_OF_A_WRITE 12

/* A pair at rest; then `from` gets /k, and the route that carries it starts
 * over `after` steps behind its write. */
static struct lab *begin_over(bool told, bool back, unsigned after)
{
	struct lab_kind kind = {
	    .told = told, .atomic = true, .at = told, .pair = true};
	struct lab *l = begin(&kind);
	struct fake_world *to = back ? &l->source : &l->target;

	lab_put(&l->source, "/other", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	lab_put(back ? &l->target : &l->source, "/k", "1", FAKE_OWNER);
	for (unsigned i = 0; !lab_has(to, "/k", "1"); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	lab_steps(l, after);
	route_reconcile(back ? l->back.route : l->route);
	return l;
}

/* It has not forgotten its last write: who changes what it wrote has changed
 * the key, and the other side has not, although that one is preferred. */
static void the_last_write_is_remembered(void **state)
{
	(void)state;
	for (unsigned after = 0; after < STEPS_OF_A_WRITE; after++) {
		struct lab *l = begin_over(true, false, after);

		lab_put(&l->target, "/k", "2", FAKE_FOREIGN);
		assert_true(lab_rest(l));
		assert_true(lab_has(&l->source, "/k", "2"));
		assert_true(lab_has(&l->target, "/k", "2"));
		end(l);
	}
}

/* Nor does the other route, which reads a side that reports no deletes: the key
 * may go before it was ever seen there. */
static void the_last_write_is_looked_at(void **state)
{
	(void)state;
	for (unsigned after = 0; after < STEPS_OF_A_WRITE; after++) {
		struct lab *l = begin_over(false, true, after);

		lab_delete(&l->source, "/k", FAKE_OWNER);
		assert_true(lab_rest(l));
		assert_null(lab_now(&l->source, slice_str("/k")));
		assert_null(lab_now(&l->target, slice_str("/k")));
		end(l);
	}
}

/* What the other route writes is looked at when this one has got that far. */
static void a_reconcile_says_how_far_it_got(void **state)
{
	struct lab *l = begin_equal();

	(void)state;
	assert_true(l->route->env.pos.reached > 0);
	assert_int_equal(l->route->env.pos.reached, l->route->env.pos.cp.index);
	end(l);
}

/* ---- one direction is paused ---- */

static void answered(struct route_command *c)
{
	*(bool *)c->ctx = true;
}

static void give(struct lab *l, enum route_order order)
{
	bool done = false;
	struct route_command c = {
	    .order = order, .done = answered, .ctx = &done};

	route_command(l->route, &c);
	while (!done) {
		lab_step(l);
	}
	assert_int_equal(c.err.status, KV_OK);
}

/* The source has more than the target, and gets what the target has. */
static void check_other(struct lab *l, const char *key)
{
	uint64_t index = l->target.index + 1;

	lab_put(&l->source, "/here", key, FAKE_OWNER);
	lab_put(&l->target, key, "1", FAKE_FOREIGN);
	for (unsigned i = 0; !lab_has(&l->source, key, "1"); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	lab_steps(l, 1000);
	assert_int_equal(phase_of(l->route), ROUTE_PAUSED);
	assert_int_equal(phase_of(l->back.route), ROUTE_FOLLOWING);
	assert_int_equal(l->target.index, index);
}

static void a_paused_direction_leaves_the_other(void **state)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};

	(void)state;
	for (unsigned told = 0; told < 2; told++) {
		struct lab *l;

		kind.told = told == 1;
		l = begin(&kind);
		lab_put(&l->source, "/a", "1", FAKE_OWNER);
		lab_start(l);
		assert_true(lab_rest(l));
		give(l, ROUTE_ORDER_PAUSE);
		check_other(l, "/x");
		lab_crash(l);
		lab_start(l);
		check_other(l, "/y");
		/* Both sides change a key: the source wins, when it may. */
		lab_put(&l->source, "/a", "2", FAKE_OWNER);
		lab_put(&l->target, "/a", "3", FAKE_FOREIGN);
		check_other(l, "/z");
		assert_true(lab_has(&l->source, "/a", "2"));
		assert_true(lab_has(&l->target, "/a", "3"));
		give(l, ROUTE_ORDER_RESUME);
		assert_true(lab_rest(l));
		assert_true(lab_has(&l->source, "/a", "2"));
		assert_true(lab_has(&l->target, "/a", "2"));
		assert_true(lab_has(&l->target, "/here", "/z"));
		end(l);
	}
}

/* What a route was about to do, and was stopped before it did, somebody else
 * does: that is his change. The back route is about to delete /b at the source;
 * it is stopped at any step, before the delete is sent or after it was refused.
 */
static void what_was_not_sent_is_not_done(void **state)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};

	(void)state;
	for (unsigned after = 0; after < 40; after++) {
		struct lab *l = begin(&kind);

		lab_put(&l->source, "/b", "1", FAKE_OWNER);
		lab_start(l);
		assert_true(lab_rest(l));
		give(l, ROUTE_ORDER_PAUSE);
		lab_delete(&l->target, "/b", FAKE_FOREIGN);
		lab_put(&l->source, "/b", "2", FAKE_OWNER);
		lab_steps(l, after);
		route_reconcile(l->back.route);
		lab_delete(&l->source, "/b", FAKE_OWNER);
		lab_put(&l->target, "/b", "3", FAKE_FOREIGN);
		lab_steps(l, 1000);
		assert_int_equal(phase_of(l->back.route), ROUTE_FOLLOWING);
		/* Both sides changed it, and the source is preferred. */
		assert_null(lab_now(&l->source, slice_str("/b")));
		give(l, ROUTE_ORDER_RESUME);
		assert_true(lab_rest(l));
		assert_null(lab_now(&l->source, slice_str("/b")));
		assert_null(lab_now(&l->target, slice_str("/b")));
		end(l);
	}
}

/* ---- a store goes back, and one direction has never asked it ---- */

/* The route from the source to the target is paused from its first start. The
 * back route deletes a key at the source. After that the paused route's ledger
 * has only a tombstone, with an index of the source. */
static struct lab *begin_never_asked(void)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};
	struct lab *l = begin(&kind);
	struct route_command pause = {.order = ROUTE_ORDER_PAUSE};
	struct state_orders orders;
	struct kv_err err = {0};

	assert_int_equal(
	    route_save_order(l->state, l->name, &pause, 1, &orders, &err),
	    KV_OK);
	lab_put(&l->target, "/k", "1", FAKE_FOREIGN);
	lab_start(l);
	for (unsigned i = 0; !lab_has(&l->source, "/k", "1"); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	/* More changes of the source, so that the delete has a late index. */
	for (unsigned i = 0; i < 20; i++) {
		lab_put(&l->source, "/other", i % 2 == 0 ? "a" : "b",
			FAKE_OWNER);
	}
	lab_delete(&l->source, "/other", FAKE_OWNER);
	lab_delete(&l->target, "/k", FAKE_FOREIGN);
	lab_steps(l, 1000);
	assert_null(lab_now(&l->source, slice_str("/k")));
	assert_int_equal(phase_of(l->route), ROUTE_PAUSED);
	assert_int_equal(phase_of(l->back.route), ROUTE_FOLLOWING);
	return l;
}

/* The source loses its data and gets the key anew, at an index below that of
 * the tombstone; then it goes on until `past` changes later. */
static void lose_source(struct lab *l, unsigned past, bool new_identity)
{
	fake_restore(&l->source, 0, new_identity);
	lab_put(&l->source, "/k", "2", FAKE_OWNER);
	for (unsigned i = 0; i < past; i++) {
		lab_put(&l->source, "/new", i % 2 == 0 ? "a" : "b", FAKE_OWNER);
	}
}

static void resume_and_compare(struct lab *l)
{
	give(l, ROUTE_ORDER_RESUME);
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->source, "/k", "2"));
	assert_true(lab_has(&l->target, "/k", "2"));
	end(l);
}

/* The back route finds it, and has compared everything when the paused one goes
 * on. Neither the source's identity nor its index tells it any more. */
static void what_one_direction_found_the_other_knows(void **state)
{
	(void)state;
	for (unsigned crash = 0; crash < 2; crash++) {
		struct lab *l = begin_never_asked();

		lose_source(l, 0, false);
		/* With its next write it looks at the source. */
		lab_put(&l->target, "/w", "1", FAKE_FOREIGN);
		lab_steps(l, 1000);
		assert_true(lab_has(&l->source, "/w", "1"));
		assert_int_equal(phase_of(l->back.route), ROUTE_FOLLOWING);
		assert_int_equal(l->back.route->env.pos.cp.counters.reconciles,
				 2);
		for (unsigned i = 0; i < 60; i++) {
			lab_put(&l->source, "/new", i % 2 == 0 ? "a" : "b",
				FAKE_OWNER);
		}
		if (crash == 1) {
			lab_crash(l);
			lab_start(l);
		}
		resume_and_compare(l);
	}
}

/* Nobody has found it yet: no agent ran, and now the back route is paused. What
 * it knew of the source has to be enough. */
static void what_one_direction_knew_the_other_checks(void **state)
{
	(void)state;
	for (unsigned new_identity = 0; new_identity < 2; new_identity++) {
		struct lab *l = begin_never_asked();
		struct route_command c = {.order = ROUTE_ORDER_PAUSE};
		struct state_orders orders;
		struct kv_err err = {0};

		lab_crash(l);
		lose_source(l, new_identity == 1 ? 60 : 0, new_identity == 1);
		assert_int_equal(route_save_order(l->state, l->back_name, &c, 1,
						  &orders, &err),
				 KV_OK);
		c.order = ROUTE_ORDER_RESUME;
		assert_int_equal(
		    route_save_order(l->state, l->name, &c, 1, &orders, &err),
		    KV_OK);
		lab_start(l);
		for (unsigned i = 0; !lab_has(&l->target, "/k", "2"); i++) {
			assert_true(i < LAB_STEPS_MAX);
			lab_step(l);
		}
		assert_int_equal(phase_of(l->back.route), ROUTE_PAUSED);
		end(l);
	}
}

/* The target goes back, and no connection breaks. The route finds that by an
 * older version; the back route, which reads there, starts over with it. */
static void both_start_over_at_once(void **state)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};
	struct lab *l = begin(&kind);
	uint64_t index;

	(void)state;
	lab_put(&l->source, "/b", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	index = l->target.index;
	lab_put(&l->source, "/b", "2", FAKE_OWNER);
	assert_true(lab_rest(l));
	fake_rewind(&l->target, index);
	assert_true(lab_has(&l->target, "/b", "1"));
	lab_put(&l->source, "/b", "3", FAKE_OWNER);
	for (unsigned i = 0; !env_has_replaced_store(&l->route->env); i++) {
		assert_true(i < LAB_STEPS_MAX);
		assert_false(env_has_replaced_store(&l->back.route->env));
		lab_step(l);
	}
	assert_true(env_has_replaced_store(&l->back.route->env));
	assert_true(env_doubts_source(&l->back.route->env));
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->source, "/b", "3"));
	assert_true(lab_has(&l->target, "/b", "3"));
	end(l);
}

/* The first start of a pair finds nothing replaced. */
static void a_first_start_doubts_nothing(void **state)
{
	struct lab *l = begin_never_asked();

	(void)state;
	assert_false(env_has_replaced_store(&l->back.route->env));
	give(l, ROUTE_ORDER_RESUME);
	for (unsigned i = 0; !lab_rests(l); i++) {
		assert_true(i < LAB_STEPS_MAX);
		assert_false(env_doubts_source(&l->route->env));
		assert_false(env_has_new_target(&l->route->env));
		lab_step(l);
	}
	end(l);
}

/* ---- what a route must not forget ---- */

#define STEP_UNTIL(l, condition)                          \
	for (unsigned steps = 0; !(condition); steps++) { \
		assert_true(steps < LAB_STEPS_MAX);       \
		lab_step(l);                              \
	}

/* If the write were not saved, both sides would seem to have changed. */
static void the_route_that_ends_last_saves_its_write(void **state KV_UNUSED)
{
	struct lab *l = begin_equal();
	struct harness *h = &l->harness;

	harness_close_route(h, 1, 0);
	STEP_UNTIL(l, h->routes[1].route == NULL);
	lab_put(&l->source, "/a", "2", FAKE_OWNER);
	STEP_UNTIL(l, lab_has(&l->target, "/a", "2"));
	harness_close(h, 0);
	STEP_UNTIL(l, harness_has_closed(h));
	harness_exit(h);

	lab_put(&l->target, "/a", "3", FAKE_FOREIGN);
	lab_start(l);
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->source, "/a", "3"));
	end(l);
}

/* The back route has read a key of the source at `index`, and saves its row
 * only now. Is the route asked to read that key again? */
static bool late_row_is_reread(struct lab *l, uint64_t index)
{
	struct apply late = {.env = &l->back.route->env};
	struct batch_item it = {.source_key = slice_str("/a"),
				.has_row = true,
				.row.kind = STATE_ROW_OWNED,
				.target_index = index,
				.target_at = index};

	return reverse_must_reread(&late, &it);
}

/* A row from before the scan or the checkpoint could hide a delete. */
static void a_pause_keeps_how_far_the_source_was_read(void **state KV_UNUSED)
{
	struct lab *l = begin_equal();
	uint64_t before = l->source.index;

	assert_false(late_row_is_reread(l, before));
	route_reconcile(l->route);
	lab_delete(&l->source, "/a", FAKE_OWNER);
	STEP_UNTIL(l, l->route->stage == STAGE_SEED);
	give(l, ROUTE_ORDER_PAUSE);
	give(l, ROUTE_ORDER_RESUME);
	STEP_UNTIL(l, l->route->stage == STAGE_CHECK);
	assert_true(late_row_is_reread(l, before));
	assert_true(lab_rest(l));

	before = l->source.index;
	lab_delete(&l->source, "/b", FAKE_OWNER);
	assert_true(lab_rest(l));
	give(l, ROUTE_ORDER_PAUSE);
	give(l, ROUTE_ORDER_RESUME);
	STEP_UNTIL(l, l->route->stage == STAGE_CHECK);
	assert_true(late_row_is_reread(l, before));
	end(l);
}

/* With too many keys to read again, the route replaces its watch. Both watches
 * use the same request, so no retry may begin while that is under way. */
static void a_new_watch_waits_for_the_last_pull(void **state KV_UNUSED)
{
	struct lab *l = begin(&(struct lab_kind){.atomic = true, .pair = true});
	struct route *r;

	lab_put(&l->source, "/a", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	r = l->route;
	STEP_UNTIL(l, r->follow.pulling);
	r->env.unreported.lost = true;
	sched_post(r->env.sched, r->env.watch.task);
	STEP_UNTIL(l, r->trouble.watch_lost);
	assert_false(r->follow.pulling);

	lab_put(&l->source, "/a", "2", FAKE_OWNER);
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->target, "/a", "2"));
	end(l);
}

static void run_for(struct lab *l, uint64_t ms)
{
	uint64_t until_ms = l->sched.now_ms + ms;

	while (l->sched.now_ms < until_ms) {
		lab_step(l);
	}
}

/* The source is like ZooKeeper. */
static void an_audit_finds_withheld_changes(void **state)
{
	struct lab_kind kind = {
	    .atomic = true, .pair = true, .conflict = CONF_STOP};
	struct lab *l = begin(&kind);
	struct fake_kind *source = &l->source.kind;

	(void)state;
	source->caps.resumable = source->caps.denies_keys = true;
	source->czxid = source->runs = source->only_newer = true;
	lab_put(&l->source, "/app/put", "1", FAKE_OWNER);
	lab_put(&l->source, "/app/deleted", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	lab_put(&l->target, "/theirs", "1", FAKE_FOREIGN);
	assert_true(lab_rest(l));

	l->source.hidden = slice_str("/app/");
	lab_put(&l->source, "/app/put", "2", FAKE_OWNER);
	lab_put(&l->source, "/app/new", "2", FAKE_OWNER);
	lab_delete(&l->source, "/app/deleted", FAKE_OWNER);
	run_for(l, 10000);
	assert_true(lab_has(&l->target, "/app/put", "1"));
	l->source.hidden = slice_of(NULL, 0);

	run_for(l, 60000);
	assert_true(lab_has(&l->target, "/app/put", "2"));
	assert_true(lab_has(&l->target, "/app/new", "2"));
	assert_null(lab_now(&l->target, slice_str("/app/deleted")));
	assert_true(lab_has(&l->source, "/theirs", "1"));
	assert_int_equal(phase_of(l->route), ROUTE_FOLLOWING);
	assert_int_equal(phase_of(l->back.route), ROUTE_FOLLOWING);
	end(l);
}

static void count_missed(void *count, const char *line, size_t n)
{
	static const char text[] = "did not report";

	*(unsigned *)count += memmem(line, n, text, strlen(text)) != NULL;
}

/* The route back drops the puts of the client that contests the key. */
static void a_round_passes_over_a_contested_key(void **state KV_UNUSED)
{
	struct lab *l = begin(&(struct lab_kind){.atomic = true, .pair = true});
	struct fake_kind *target = &l->target.kind;
	unsigned missed = 0;

	target->caps.told_deletes = false;
	target->caps.resumable = target->caps.denies_keys = true;
	target->czxid = target->runs = target->only_newer = true;
	lab_put(&l->source, "/hot", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));

	log_set_level(LOG_LEVEL_WARN);
	log_set_sink(count_missed, &missed);
	fake_contest_begin(&l->target, slice_str("/hot"), 300);
	lab_put(&l->source, "/hot", "2", FAKE_OWNER);
	run_for(l, 130000);
	log_set_sink(NULL, NULL);
	assert_true(contested_has(&l->route->env.contested, slice_str("/hot")));
	assert_true(l->back.route->verify.schedule.covered_ms > 50000);
	assert_int_equal(missed, 0);
	fake_contest_end(&l->target);
	end(l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_one_direction_found_the_other_knows),
	    cmocka_unit_test(what_one_direction_knew_the_other_checks),
	    cmocka_unit_test(both_start_over_at_once),
	    cmocka_unit_test(a_first_start_doubts_nothing),
	    cmocka_unit_test(refused_is_not_done),
	    cmocka_unit_test(a_reconcile_says_how_far_it_got),
	    cmocka_unit_test(refused_beside_unheard),
	    cmocka_unit_test(an_old_intent_is_over),
	    cmocka_unit_test(a_late_put_is_waited_for),
	    cmocka_unit_test(the_last_write_is_remembered),
	    cmocka_unit_test(the_last_write_is_looked_at),
	    cmocka_unit_test(a_paused_direction_leaves_the_other),
	    cmocka_unit_test(what_was_not_sent_is_not_done),
	    cmocka_unit_test(the_route_that_ends_last_saves_its_write),
	    cmocka_unit_test(a_pause_keeps_how_far_the_source_was_read),
	    cmocka_unit_test(a_new_watch_waits_for_the_last_pull),
	    cmocka_unit_test(an_audit_finds_withheld_changes),
	    cmocka_unit_test(a_round_passes_over_a_contested_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
