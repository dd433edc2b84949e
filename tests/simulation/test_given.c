/* test_given.c: with a shared target, a route is given a key that waits in its
 * park. Its source lacks the key, so it must delete the value that the other
 * route has left, and no other value. The test plays the other route.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/route/route_int.h"
#include "agent/write/recheck.h"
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

/* A put gets no answer, so the key waits. Then the other route gives it up. */
static void give_parked_key(struct lab *l)
{
	struct kv_hash left =
	    content_hash((struct content){.value = slice_str("left")});
	struct batch *b;

	start_shared(l);
	lab_put(&l->target, KEY, "left", FAKE_FOREIGN);
	l->target.faults.lost_write = 1000;
	put_and_delete(l);
	l->target.faults.lost_write = 0;

	b = batch_new(l->sched.now_ms);
	shared_add_recheck(b, slice_str(KEY), slice_str(KEY), &left);
	recheck_hand_over(&l->route->env, b);
	run_for(l, 1000);
	b = l->route->follow.park.batch;
	assert_true(b != NULL && b->items[0].shared.given);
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
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

static void later_changes_do_not_strand_the_value(void **state KV_UNUSED)
{
	struct lab *l = new_lab(true);

	give_parked_key(l);
	lab_put(&l->source, KEY, "brief", FAKE_OWNER);
	l->target.screen = stall_writes;
	run_for(l, 1000);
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

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_later_put_arrives),
	    cmocka_unit_test(a_clients_value_stays),
	    cmocka_unit_test(later_changes_do_not_strand_the_value),
	    cmocka_unit_test(the_fuse_is_not_asked_again),
	};

	log_set_level(LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
