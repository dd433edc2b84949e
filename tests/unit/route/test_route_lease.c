/* test_route_lease.c: `leases: keep` and `leases: skip`, where the test needs
 * the internals of the route, its state or a store. The other cases are in
 * stories/lease.story. */
#include "agent/route/route_lease.h"
#include "state/commit.h"
#include "tests/unit/route/test_route_world.h"

#define TTL_MS (CONF_LEASE_TTL * 1000)

static struct world *begin(void)
{
	struct world *w = world_init();

	w->store_flags = STORE_LEASES;
	w->conf.leases = CONF_LEASES_KEEP;
	put(&w->source, "/l1", "1^", FAKE_OWNER);
	put(&w->source, "/l2", "2^", FAKE_OWNER);
	put(&w->source, "/p", "3", FAKE_OWNER);
	return w;
}

static const struct state_counters *counters(const struct world *w)
{
	return &w->route->env.pos.cp.counters;
}

/* Neither a conflict nor a drift was seen in any of this. */
static void finish(struct world *w)
{
	assert_int_equal(counters(w)->conflicts, 0);
	assert_int_equal(counters(w)->repaired, 0);
	world_finish(w);
}

static bool hangs(const struct world *w, const char *key)
{
	const struct fake_rev *r = at(&w->target, slice_str(key));

	return r != NULL && fake_is_leased(r->value) && w->to->lease != NULL &&
	       r->lease == w->to->lease->lease;
}

static bool is_mirrored(const struct world *w)
{
	return has(&w->target, "/l1", "1^") && has(&w->target, "/l2", "2^") &&
	       has(&w->target, "/p", "3") && hangs(w, "/l1") && hangs(w, "/l2");
}

static struct state_lease saved_lease(struct world *w)
{
	struct state_lease lease;
	struct kv_err err;

	assert_int_equal(state_lease_load(w->state, 1, &lease, &err), KV_OK);
	return lease;
}

/* Time goes by, and the servers do what is due. */
static void pass(struct world *w, uint64_t ms)
{
	uint64_t until = w->sched.now_ms + ms;

	while (w->sched.now_ms < until) {
		step(w);
	}
}

/* Servers alone: nobody renews anything. */
static void sleep_until_gone(struct world *w)
{
	w->sched.now_ms += TTL_MS + 1;
	while (at(&w->target, slice_str("/l1")) != NULL) {
		step(w);
	}
	assert_null(at(&w->target, slice_str("/l2")));
	assert_non_null(at(&w->target, slice_str("/p")));
}

static void step_until(struct world *w, bool (*is)(const struct world *w))
{
	for (unsigned i = 0; i < STEPS_MAX && !is(w); i++) {
		step(w);
	}
	assert_true(is(w));
}

/* ... whatever the policies say of keys that are gone. That they are is no sign
 * of another target, also when a probe knows of no other keys. */
static void no_policy_minds(void **state)
{
	static const enum conf_conflict conflicts[] = {
	    CONF_SOURCE_WINS, CONF_TARGET_WINS, CONF_STOP};

	(void)state;
	for (size_t i = 0; i < 2 * KV_COUNT(conflicts); i++) {
		struct world *w = begin();

		w->conf.conflict = conflicts[i / 2];
		w->conf.drift =
		    i % 2 == 0 ? CONF_DRIFT_KEEP : CONF_DRIFT_REPAIR;
		for (int k = 0; k < 40; k++) {
			char key[24];

			(void)snprintf(key, sizeof key, "/many%d", k);
			put(&w->source, key, "x^", FAKE_OWNER);
		}
		start(w);
		settle(w);
		stop(w);
		sleep_until_gone(w);
		/* Gone at both sides is gone. */
		del(&w->source, "/many7", FAKE_OWNER);
		start(w);
		step_until(w, is_mirrored);
		assert_false(env_has_new_target(&w->route->env));
		settle(w);
		assert_true(is_mirrored(w));
		assert_true(has(&w->target, "/many8", "x^"));
		assert_true(has(&w->target, "/many7", NULL));
		finish(w);
	}
}

static bool has_lost(const struct world *w)
{
	return !w->route->env.leases.has_session;
}

/* Nothing proves that it stands; then it turns out that it does. */
static void silence_is_taken_for_a_loss(void **state)
{
	struct world *w = begin();

	(void)state;
	start(w);
	settle(w);
	w->target.leases->ttl_ms = 100 * TTL_MS;
	fake_lease_renew(w->target.leases);
	w->target.outage_until_ms = w->sched.now_ms + 3 * TTL_MS;
	step_until(w, has_lost);
	step_until(w, is_mirrored);
	settle(w);
	assert_string_equal(saved_lease(w).id, "1");
	finish(w);
}

/* One key alone went: guards fail in the stream. */
static void a_key_that_expired_in_the_stream(void **state)
{
	struct world *w = begin();

	(void)state;
	start(w);
	settle(w);
	del(&w->target, "/l1", FAKE_LEASE);
	del(&w->target, "/l2", FAKE_LEASE);
	put(&w->source, "/l1", "9^", FAKE_OWNER);
	del(&w->source, "/l2", FAKE_OWNER);
	settle(w);
	assert_true(has(&w->target, "/l1", "9^") && hangs(w, "/l1"));
	assert_true(has(&w->target, "/l2", NULL));
	finish(w);
}

/* ---- other settings ------------------------------------------------------ */

static void another_time_asks_for_another_lease(void **state)
{
	struct world *w = begin();

	(void)state;
	start(w);
	settle(w);
	stop(w);
	w->conf.lease_ttl = 300;
	start(w);
	settle(w);
	assert_true(is_mirrored(w));
	assert_string_equal(saved_lease(w).id, "2");
	assert_int_equal(w->to->lease->ttl_ms, 300000);
	/* The old one ends; nothing hangs on it any more. */
	pass(w, 2 * TTL_MS);
	assert_true(is_mirrored(w));
	finish(w);
}

/* An equal key on somebody's lease is theirs for as long as that stands. */
static void what_hangs_on_somebodys_lease_stays(void **state)
{
	struct world *w = begin();
	struct fake_lease *theirs = fake_lease_new(&w->target, 1000000);

	(void)state;
	fake_begin(&w->target);
	fake_put(&w->target, slice_str("/l1"), slice_str("1^"), FAKE_FOREIGN);
	fake_bind(&w->target, slice_str("/l1"), theirs->id);
	fake_end(&w->target);
	start(w);
	settle(w);
	assert_int_equal(at(&w->target, slice_str("/l1"))->lease, theirs->id);
	assert_true(hangs(w, "/l2"));
	assert_int_equal(status_of(w).foreign, 1);
	fake_lease_end(theirs);
	reconcile_now(w);
	assert_true(is_mirrored(w));
	assert_int_equal(status_of(w).foreign, 0);
	finish(w);
}

static void put_on_lease(struct world *w, const char *key,
			 const struct fake_lease *lease)
{
	fake_begin(&w->target);
	fake_put(&w->target, slice_str(key), slice_str("1^"), FAKE_FOREIGN);
	fake_bind(&w->target, slice_str(key), lease->id);
	fake_end(&w->target);
}

/* The lease of /l1 ends, perhaps while no agent runs. `staying` other keys come
 * before it in the ledger, and their client lives on. */
static void outlive_a_lease(enum conf_conflict conflict, bool restarts,
			    unsigned staying)
{
	struct world *w = begin();
	struct fake_lease *ends = fake_lease_new(&w->target, 10000000);
	struct fake_lease *stays = fake_lease_new(&w->target, 10000000);

	w->conf.conflict = conflict;
	put_on_lease(w, "/l1", ends);
	for (unsigned i = 0; i < staying; i++) {
		char key[16];

		(void)snprintf(key, sizeof key, "/a%u", i);
		put(&w->source, key, "1^", FAKE_OWNER);
		put_on_lease(w, key, stays);
	}
	start(w);
	settle(w);
	pass(w, 12000);
	assert_int_equal(at(&w->target, slice_str("/l1"))->lease, ends->id);
	if (restarts) {
		stop(w);
		fake_lease_end(ends);
		start(w);
	} else {
		fake_lease_end(ends);
	}
	pass(w, 12000);
	assert_true(is_mirrored(w));
	assert_int_equal(at(&w->target, slice_str("/a0"))->lease, stays->id);
	assert_int_equal(status_of(w).foreign, staying);
	assert_int_equal(status_of(w).conflicts_open, staying);
	assert_int_equal(counters(w)->reconciles, 1);
	finish(w);
}

static void a_clients_key_is_copied_once_it_is_gone(void **state)
{
	(void)state;
	outlive_a_lease(CONF_SOURCE_WINS, false, 260); /* two pages */
	outlive_a_lease(CONF_SOURCE_WINS, true, 1);
	outlive_a_lease(CONF_TARGET_WINS, false, 1);
	outlive_a_lease(CONF_STOP, true, 1);
}

/* An older kvmirror took an equal key for its own, whoever had it there. Its
 * ledger is compared once before a delete is believed. */
static void an_older_ledger_is_compared_once(void **state)
{
	struct world *w = begin();
	struct fake_lease *theirs = fake_lease_new(&w->target, 1000000);
	struct state_checkpoint cp;
	struct state_row row;
	struct state_commit c = {
	    .route = 1, .rows = &row, .n_rows = 1, .checkpoint = &cp};
	struct slice key = slice_str("/l1");
	struct kv_err err;

	(void)state;
	w->conf.leases = CONF_LEASES_DROP;
	w->store_flags = 0;
	start(w);
	settle(w);
	stop(w);
	fake_begin(&w->target);
	fake_put(&w->target, key, slice_str("1^"), FAKE_FOREIGN);
	fake_bind(&w->target, key, theirs->id);
	fake_end(&w->target);
	assert_int_equal(state_ledger_get(w->state, 1, &key, 1, &row, &err),
			 KV_OK);
	row.version_a = at(&w->target, key)->version.a;
	row.version_b = at(&w->target, key)->version.b;
	assert_int_equal(state_checkpoint_load(w->state, 1, &cp, &err), KV_OK);
	cp.complete = false; /* as state/upgrade/convert.c leaves it */
	cp.is_settings_pass = true;
	assert_int_equal(state_commit(w->state, &c, &err), KV_OK);
	del(&w->source, "/l1", FAKE_OWNER);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 1);
	assert_true(has(&w->target, "/l1", "1^"));
	stop(w);
	start(w);
	settle(w);
	assert_int_equal(w->reconciles, 0);
	finish(w);
}

/* ---- crashes ------------------------------------------------------------- */

static bool is_saved(const struct world *w)
{
	return w->route->env.leases.has_session;
}

/* The new lease is in the state, and nothing hangs on it yet. */
static void an_end_between_lease_and_reconcile(void **state)
{
	struct world *w = begin();

	(void)state;
	start(w);
	settle(w);
	stop(w);
	sleep_until_gone(w);
	start(w);
	step_until(w, is_saved);
	assert_null(at(&w->target, slice_str("/l1")));
	stop(w);
	assert_null(at(&w->target, slice_str("/l1")));
	start(w);
	settle(w);
	assert_true(is_mirrored(w));
	assert_string_equal(saved_lease(w).id, "2");
	finish(w);
}

/* An end in each step of a start. */
static void an_end_at_any_step(void **state)
{
	(void)state;
	for (unsigned n = 0;; n++) {
		struct world *w = begin();
		bool done = false;

		start(w);
		for (unsigned i = 0; i < n && !done; i++) {
			step(w);
			done = rests(w);
		}
		stop(w);
		if (n % 2 == 1) {
			w->sched.now_ms += TTL_MS + 1;
		}
		start(w);
		settle(w);
		assert_true(is_mirrored(w));
		finish(w);
		if (done) {
			return;
		}
	}
}

/* ---- leases: skip -------------------------------------------------------- */

/* Leased keys have been copied before. */
static struct world *begin_skip(bool relists)
{
	struct world *w = begin();

	if (relists) {
		source_relists(w);
	}
	w->conf.max_delete = (struct conf_max_delete){.kind = CONF_FUSE_COUNT};
	w->conf.leases = CONF_LEASES_DROP;
	w->store_flags = 0;
	start(w);
	settle(w);
	assert_true(has(&w->target, "/l1", "1") && has(&w->target, "/l2", "2"));
	stop(w);
	w->conf.leases = CONF_LEASES_SKIP;
	w->store_flags = STORE_LEASES;
	return w;
}

static bool is_skipped(const struct world *w)
{
	return has(&w->target, "/l1", NULL) && has(&w->target, "/l2", NULL) &&
	       has(&w->target, "/p", "3");
}

static void an_end_at_any_step_of_skip(void **state)
{
	bool done = false;

	(void)state;
	for (unsigned n = 0; !done; n++) {
		struct world *w = begin_skip(n % 2 == 1);

		start(w);
		for (unsigned i = 0; i < n / 2 && !done; i++) {
			step(w);
			done = rests(w);
		}
		stop(w);
		start(w);
		settle(w);
		assert_true(is_skipped(w));
		finish(w);
	}
}

/* ---- what cannot be ------------------------------------------------------ */

static void a_pair_cannot_skip(void **state KV_UNUSED)
{
	char name[] = "route";
	struct conf_route keeps = {.name = name};
	struct conf_route skips = {.name = name, .leases = CONF_LEASES_SKIP};
	struct kv_err err;

	assert_int_equal(leases_check_pair(&keeps, &keeps, &err), KV_OK);
	assert_int_equal(leases_check_pair(&keeps, &skips, &err),
			 KV_BAD_ARGUMENT);
	assert_non_null(strstr(err.text, "cannot skip leased keys"));
}

#define LEASE_CHECKS 200

/* Gives the source the leased keys /m<from> up to /m<to>, or takes them away.
 */
static void set_many(struct world *w, unsigned from, unsigned to, bool there)
{
	char key[16];

	fake_begin(&w->source);
	for (unsigned i = from; i < to; i++) {
		(void)snprintf(key, sizeof key, "/m%03u", i);
		if (there) {
			fake_put(&w->source, slice_str(key), slice_str("v^"),
				 FAKE_OWNER);
		} else {
			fake_delete(&w->source, slice_str(key), FAKE_OWNER);
		}
	}
	fake_end(&w->source);
}

static unsigned many_at_target(const struct world *w)
{
	unsigned n = 0;
	char key[16];

	for (unsigned i = 0; i < 100; i++) {
		(void)snprintf(key, sizeof key, "/m%03u", i);
		n += at(&w->target, slice_str(key)) != NULL ? 1 : 0;
	}
	return n;
}

/* Runs until the target has `want` of them, and checks the cost of each write.
 * Returns the size of the largest one. */
static unsigned copy_many(struct world *w, unsigned want)
{
	unsigned had = many_at_target(w);
	unsigned largest = 0;

	for (unsigned i = 0; i < STEPS_MAX && had < want; i++) {
		unsigned n;

		step(w);
		n = many_at_target(w) - had;
		/* Writes that are in flight together may overtake each other.
		 */
		assert_in_range(n * had, 0, LEASE_CHECKS * 3 / 2);
		largest = KV_MAX(largest, n);
		had += n;
	}
	assert_int_equal(had, want);
	settle(w);
	return largest;
}

/* As at an etcd that checks every key of the lease for each leased put. */
static void writes_shrink_as_the_lease_grows(void **state)
{
	struct world *w = begin();

	(void)state;
	w->target.kind.caps.named_leases = true;
	w->target.kind.caps.max_lease_checks = LEASE_CHECKS;
	set_many(w, 0, 60, true);
	start(w);
	assert_true(copy_many(w, 60) > 8);
	set_many(w, 60, 80, true);
	assert_in_range(copy_many(w, 80), 2, 3);
	stop(w);
	set_many(w, 80, 100, true);
	start(w);
	assert_int_equal(copy_many(w, 100), 2);
	/* They grow again when it shrinks, which a renewal notices. */
	set_many(w, 0, 100, false);
	pass(w, TTL_MS / 2);
	set_many(w, 0, 20, true);
	assert_true(copy_many(w, 20) > 8);
	finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_policy_minds),
	    cmocka_unit_test(silence_is_taken_for_a_loss),
	    cmocka_unit_test(a_key_that_expired_in_the_stream),
	    cmocka_unit_test(another_time_asks_for_another_lease),
	    cmocka_unit_test(what_hangs_on_somebodys_lease_stays),
	    cmocka_unit_test(a_clients_key_is_copied_once_it_is_gone),
	    cmocka_unit_test(an_older_ledger_is_compared_once),
	    cmocka_unit_test(an_end_between_lease_and_reconcile),
	    cmocka_unit_test(an_end_at_any_step),
	    cmocka_unit_test(an_end_at_any_step_of_skip),
	    cmocka_unit_test(a_pair_cannot_skip),
	    cmocka_unit_test(writes_shrink_as_the_lease_grows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
