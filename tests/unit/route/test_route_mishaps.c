/* test_route_mishaps.c: one eventful story for each kind of route, over the
 * stores of the simulation: first copy, following, a conflict, lost
 * connections, a crash, recovery and a reconcile. The target must end up with
 * what the source has, and the route must leak nothing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "store/base/log.h"
#include "tests/simulation/lab.h"

static const char *const keys[] = {"/a",  "/a-b", "/a/b", "/b",
				   "/c%", "/d/x", "/e",	  "/k"};

/* Where leases are kept, all keys of the source are leased. */
static void put(struct fake_world *w, const char *key, const char *value,
		enum fake_writer writer)
{
	char leased[64];

	(void)snprintf(leased, sizeof leased, "%s%c", value, FAKE_LEASED);
	fake_put(w, slice_str(key),
		 slice_str(w->kind.caps.leases && writer == FAKE_OWNER ? leased
								       : value),
		 writer);
}

static void put_one(struct fake_world *w, const char *key, const char *value,
		    enum fake_writer writer)
{
	fake_begin(w);
	put(w, key, value, writer);
	fake_end(w);
}

/* No key of the source is empty: a value is put as a whole, or not at all. */
static void check_put(struct fake_world *w, struct fake_key *key,
		      const struct store_op *op, void *ctx)
{
	(void)w;
	(void)key;
	(void)ctx;
	if (op != NULL && op->kind == STORE_OP_PUT) {
		assert_true(op->value.n > 0);
	}
}

static void init(struct lab *l, const struct lab_kind *kind)
{
	lab_init(l, kind);
	l->target.applied = check_put;
	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		put_one(&l->source, keys[i], "first", FAKE_OWNER);
	}
	put_one(&l->target, "/b", "first", FAKE_FOREIGN);
	put_one(&l->target, "/foreign", "theirs", FAKE_FOREIGN);
	put_one(&l->target, "/k", "theirs", FAKE_FOREIGN);
}

/* ---- what happens -------------------------------------------------------- */

static void unit(struct lab *l)
{
	fake_begin(&l->source);
	put(&l->source, "/a", "second", FAKE_OWNER);
	put(&l->source, "/n/1", "new", FAKE_OWNER);
	fake_delete(&l->source, slice_str("/e"), FAKE_OWNER);
	fake_end(&l->source);
}

static void act(struct lab *l, unsigned i)
{
	switch (i) {
	case 0: /* while the seed goes on */
		unit(l);
		break;
	case 1:
		put_one(&l->source, "/b", "much more than the target can take",
			FAKE_OWNER);
		break;
	case 2:
		put_one(&l->target, "/a/b", "drift", FAKE_FOREIGN);
		put_one(&l->source, "/a/b", "third", FAKE_OWNER);
		break;
	case 3:
		fake_cut(&l->target);
		if (l->target.leases != NULL) {
			fake_lease_end(l->target.leases);
		}
		put_one(&l->source, "/c%", "fourth", FAKE_OWNER);
		break;
	case 4:
		fake_cut(&l->source);
		fake_begin(&l->source);
		fake_delete(&l->source, slice_str("/d/x"), FAKE_OWNER);
		fake_end(&l->source);
		break;
	case 5:
		put_one(&l->source, "/a-b", "fifth", FAKE_OWNER);
		put_one(&l->source, "/e", "again", FAKE_OWNER);
		lab_steps(l, 9); /* a write is under way */
		lab_crash(l);
		lab_start(l);
		break;
	case 6:
		put_one(&l->source, "/b", "small", FAKE_OWNER);
		break;
	case 7:
		fake_cut(&l->source);
		put_one(&l->source, "/a", "sixth", FAKE_OWNER);
		fake_compact(&l->source, l->source.index);
		break;
	default:
		route_reconcile(l->route);
		break;
	}
}

/* ---- is it as it should be? ---------------------------------------------- */

/* The target's name of a source key. */
static struct slice mapped(const struct lab *l, struct slice key)
{
	if (l->kind.percent && slice_eq(key, slice_str("/c%"))) {
		return slice_str("/c%25");
	}
	return key;
}

/* Keys that the target won; "/b" when it was not adopted in time. */
static bool is_theirs(const struct lab *l, struct slice key)
{
	return l->kind.conflict == CONF_TARGET_WINS &&
	       (slice_eq(key, slice_str("/k")) ||
		slice_eq(key, slice_str("/b")) ||
		slice_eq(key, slice_str("/a/b")));
}

static bool is_equal(const struct lab *l, const char **why)
{
	for (size_t i = 0; i < l->source.n_keys; i++) {
		struct slice key = l->source.keys[i]->key;
		const struct fake_rev *s = lab_now(&l->source, key);
		const struct fake_rev *t = lab_now(&l->target, mapped(l, key));

		*why = (const char *)key.p;
		if (is_theirs(l, key)) {
			continue;
		}
		if ((s == NULL) != (t == NULL) ||
		    (s != NULL && !slice_eq(s->value, t->value))) {
			return false;
		}
	}
	return true;
}

static void wait_equal(struct lab *l)
{
	struct route_status st;
	const char *why = "";

	for (unsigned i = 0; i < LAB_STEPS_MAX; i++) {
		if (lab_rests(l) && is_equal(l, &why)) {
			return;
		}
		lab_step(l);
	}
	route_status(l->route, &st);
	fail_msg("no convergence: key %s, phase %s, "
		 "saved %llu of %llu: %s",
		 why, route_phase_name(st.phase), (unsigned long long)st.saved,
		 (unsigned long long)l->source.index, st.error.text);
}

static void check_foreign(const struct lab *l)
{
	const struct fake_rev *t = lab_now(&l->target, slice_str("/foreign"));

	assert_non_null(t);
	assert_true(slice_eq(t->value, slice_str("theirs")));
}

/* ---- the tests ----------------------------------------------------------- */

static void play(const struct lab_kind *kind)
{
	struct lab *l = test_calloc(1, sizeof *l);

	log_set_level(LOG_LEVEL_ERROR);
	init(l, kind);
	lab_start(l);
	for (unsigned i = 0; i < 9; i++) {
		lab_steps(l, 40);
		act(l, i);
	}
	wait_equal(l);
	lab_steps(l, 200);
	wait_equal(l);
	check_foreign(l);
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

static void told_atomic(void **state)
{
	(void)state;
	play(&(struct lab_kind){.told = true, .atomic = true, .at = true});
}

static void told_in_order(void **state)
{
	(void)state;
	play(&(struct lab_kind){.told = true, .conflict = CONF_TARGET_WINS});
}

static void told_leased(void **state)
{
	(void)state;
	play(&(struct lab_kind){
	    .told = true, .atomic = true, .at = true, .leases = true});
}

static void relisted(void **state)
{
	(void)state;
	play(&(struct lab_kind){.atomic = true});
}

static void told_escaped(void **state)
{
	(void)state;
	play(&(struct lab_kind){.told = true, .atomic = true, .percent = true});
}

static void relisted_escaped(void **state)
{
	(void)state;
	play(&(struct lab_kind){.percent = true});
}

/* More yielded keys than a page of known ones has: whoever asks for the known
 * keys gets to the end of them. */
static void many_yielded(void **state)
{
	const struct lab_kind kind = {.atomic = true,
				      .conflict = CONF_TARGET_WINS};
	struct lab *l = test_calloc(1, sizeof *l);
	char key[16];

	(void)state;
	log_set_level(LOG_LEVEL_ERROR);
	init(l, &kind);
	l->conf.has_delete = true;
	l->source.kind.caps.scan_page = 500;
	l->target.kind.caps.scan_page = 500;
	for (unsigned i = 0; i < 2500; i++) {
		(void)snprintf(key, sizeof key, "/d/%04u", i);
		put_one(&l->source, key, "ours", FAKE_OWNER);
		put_one(&l->target, key, "theirs", FAKE_FOREIGN);
	}
	lab_start(l);
	for (unsigned i = 0; i < LAB_STEPS_MAX && !lab_rests(l); i++) {
		lab_step(l);
	}
	assert_true(lab_rests(l));
	fake_cut(&l->source);
	put_one(&l->source, "/z", "last", FAKE_OWNER);
	for (unsigned i = 0; i < LAB_STEPS_MAX && !lab_rests(l); i++) {
		lab_step(l);
	}
	assert_true(lab_rests(l));
	assert_non_null(lab_now(&l->target, slice_str("/z")));
	check_foreign(l);
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(told_atomic),  cmocka_unit_test(told_in_order),
	    cmocka_unit_test(told_leased),  cmocka_unit_test(relisted),
	    cmocka_unit_test(told_escaped), cmocka_unit_test(relisted_escaped),
	    cmocka_unit_test(many_yielded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
