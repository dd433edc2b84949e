/* test_echo.c: a pair ignores what it wrote itself, also where the answer to
 * that write was lost and the key has changed at both sides since. The story is
 * played with env_is_overtaken(), and without it: then the old value must come
 * back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/route/route_int.h"
#include "agent/write/history.h"
#include "lab.h"
#include "store/base/log.h"

static bool forgets;

bool __real_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete);
bool __wrap_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete);

bool __wrap_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete)
{
	return !forgets &&
	       __real_env_is_overtaken(env, source_key, index, is_delete);
}

/* How often did a user or the agent put that value there? */
static unsigned times(const struct fake_world *w, const char *key,
		      const char *value)
{
	const struct fake_key *k = fake_find(w, slice_str(key));
	unsigned n = 0;

	for (size_t i = 0; k != NULL && i < k->n; i++) {
		n += k->revs[i].present &&
		     slice_eq(k->revs[i].value, slice_str(value));
	}
	return n;
}

/* The source puts /k. The agent's write to the target will get no answer. */
static struct lab *begin(void)
{
	struct lab_kind kind = {
	    .told = true, .atomic = true, .at = true, .pair = true};
	struct lab *l = test_calloc(1, sizeof *l);

	lab_init(l, &kind);
	lab_put(&l->source, "/other", "1", FAKE_OWNER);
	lab_start(l);
	assert_true(lab_rest(l));
	l->target.fate = FATE_DONE;
	l->target.faults.lost_write = 1000;
	lab_put(&l->source, "/k", "old", FAKE_OWNER);
	return l;
}

static void until_echo_waits(struct lab *l)
{
	for (unsigned i = 0; !admission_blocks_others(&l->route->env); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
}

/* The target changes the key. Returns how often the source had the old value:
 * more than once, if the echo was copied back. */
static unsigned finish(struct lab *l)
{
	unsigned n;

	l->target.faults.lost_write = 0;
	lab_put(&l->target, "/k", "newer", FAKE_FOREIGN);
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->source, "/k", "newer"));
	assert_true(lab_has(&l->target, "/k", "newer"));
	n = times(&l->source, "/k", "old");
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
	return n;
}

/* The back route already has the echo when the source deletes the key. */
static unsigned play(void)
{
	struct lab *l = begin();

	until_echo_waits(l);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	return finish(l);
}

static void an_old_echo_is_ignored(void **state)
{
	(void)state;
	forgets = false;
	assert_int_equal(play(), 1);
}

/* Without env_is_overtaken() the story goes wrong: it does test that. */
static void without_it_the_old_value_returns(void **state)
{
	(void)state;
	forgets = true;
	assert_int_equal(play(), 2);
}

static int stall_key(struct fake_world *w KV_UNUSED, enum fake_access access,
		     struct slice key)
{
	if (access == FAKE_READS && slice_eq(key, slice_str("/k"))) {
		return FAKE_STALLS;
	}
	return KV_OK;
}

/* The back route doubts its source's history, and its scan finds the echo. */
static void a_scan_in_doubt_ignores_an_old_echo(void **state KV_UNUSED)
{
	struct lab *l = begin();
	struct route *back = l->back.route;

	forgets = false;
	l->target.screen = stall_key;
	until_echo_waits(l);
	lab_delete(&l->source, "/k", FAKE_OWNER);
	history_note(&back->env, HISTORY_DOUBTED, HISTORY_SAME);
	route_reconcile(back);
	for (unsigned i = 0; back->stage != STAGE_SEED; i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
	until_echo_waits(l);
	assert_true(env_doubts_source(&back->env));
	l->target.screen = NULL;
	assert_int_equal(finish(l), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_old_echo_is_ignored),
	    cmocka_unit_test(without_it_the_old_value_returns),
	    cmocka_unit_test(a_scan_in_doubt_ignores_an_old_echo),
	};

	log_set_level(LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
