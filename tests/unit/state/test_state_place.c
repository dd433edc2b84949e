/* test_state_place.c: the state file is removed, renamed or replaced while it
 * is open, and what is beside it. */
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/state/test_state_world.h"

struct place_world {
	struct world w;
	char name[200];
	char away[220];
};

static void place_begin(struct place_world *p, const char *part)
{
	memset(p, 0, sizeof *p);
	world_begin(&p->w);
	(void)snprintf(p->name, sizeof p->name, "%s%s", p->w.path, part);
	(void)snprintf(p->away, sizeof p->away, "%s.away", p->name);
}

static int save(struct place_world *p)
{
	struct state_row row = world_row("/a", STATE_ROW_OWNED, 1);
	struct state_commit c = {
	    .route = p->w.route, .rows = &row, .n_rows = 1};

	kv_err_clear(&p->w.err);
	return state_commit(p->w.st, &c, &p->w.err);
}

/* Nothing is saved to a file that is lost, and others are told. */
static void expect_lost(struct place_world *p, const char *how)
{
	struct state_live live = {.phase = "FOLLOWING"};

	assert_int_equal(save(p), KV_BROKEN);
	assert_non_null(strstr(p->w.err.text, how));
	assert_int_equal(state_check_place(p->w.st, NULL), KV_BROKEN);
	assert_int_equal(state_live_save(p->w.st, p->w.route, &live, NULL),
			 KV_BROKEN);
}

static void expect_fine(struct place_world *p)
{
	struct state_live live = {.phase = "FOLLOWING"};

	OK(&p->w, save(p));
	OK(&p->w, state_live_save(p->w.st, p->w.route, &live, &p->w.err));
	assert_int_equal(state_holder_trouble(p->w.path), KV_OK);
}

static void test_moved_and_put_back(void **state)
{
	static const char *const parts[] = {"", "-wal", "-shm"};
	struct place_world p;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(parts); i++) {
		place_begin(&p, parts[i]);
		expect_fine(&p);
		assert_int_equal(rename(p.name, p.away), 0);
		expect_lost(&p, "removed");
		assert_int_equal(state_holder_trouble(p.w.path), KV_BROKEN);
		assert_int_equal(rename(p.away, p.name), 0);
		expect_fine(&p);
		world_tear_down(&p.w);
	}
}

static void test_replaced(void **state)
{
	static const char *const parts[] = {"", "-wal", "-shm", "-lock"};
	struct place_world p;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(parts); i++) {
		FILE *f;

		place_begin(&p, parts[i]);
		f = fopen(p.away, "w");
		assert_non_null(f);
		assert_int_equal(fclose(f), 0);
		assert_int_equal(rename(p.away, p.name), 0);
		expect_lost(&p, "replaced");
		/* What stands there is not ours to clean up. */
		world_close(&p.w);
		assert_int_equal(access(p.name, F_OK), 0);
		world_tear_down(&p.w);
	}
}

/* Who only reads sees one moment of the file; what becomes of it is no matter.
 */
static void test_reader(void **state)
{
	struct place_world p;

	(void)state;
	place_begin(&p, "");
	world_close(&p.w);
	OK(&p.w, state_open(p.w.path, STATE_READ, &p.w.st, &p.w.err));
	assert_int_equal(rename(p.name, p.away), 0);
	assert_int_equal(state_check_place(p.w.st, NULL), KV_OK);
	assert_int_equal(state_holder_trouble(p.w.path), KV_OK);
	world_tear_down(&p.w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_moved_and_put_back),
	    cmocka_unit_test(test_replaced),
	    cmocka_unit_test(test_reader),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
