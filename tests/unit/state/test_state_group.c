/* test_state_group.c: saves that wait for the worker share a transaction. None
 * is reported before that is in the file, and one that fails fails alone. */
#include "tests/unit/state/test_state_world.h"

#include <semaphore.h>

#include "tests/lib/loop.h"

enum { SAVES = 5 };

struct scene {
	struct world w;
	struct test_loop loop;
	struct worker *worker;
	struct state *reader; /* as another process would see the file */
	sem_t go;
	int done;
	bool closed;
};

struct save {
	struct worker_job job;
	struct scene *scene;
	char key[16];
	struct state_row row;
	struct state_commit commit;
	int seen; /* saves that were in the file while this one worked */
	struct kv_err err;
};

static int saves_in_file(struct scene *s)
{
	struct kv_err err = {0};
	uint64_t n;

	assert_int_equal(state_ledger_count(s->reader, s->w.route, &n, &err),
			 KV_OK);
	return (int)n;
}

static void save_work(struct worker_job *job)
{
	struct save *save = kv_container_of(job, struct save, job);

	save->seen = saves_in_file(save->scene);
	kv_err_clear(&save->err);
	save->err.status =
	    state_commit(save->scene->w.st, &save->commit, &save->err);
}

/* What was reported as saved, another process can read. */
static void save_done(struct worker_job *job)
{
	struct save *save = kv_container_of(job, struct save, job);
	struct kv_err err = {0};
	struct state_row row;

	save->scene->done++;
	assert_int_equal(state_ledger_get(save->scene->reader,
					  save->scene->w.route, &save->row.key,
					  1, &row, &err),
			 KV_OK);
	assert_int_equal(row.kind, save->err.status == KV_OK ? STATE_ROW_OWNED
							     : STATE_ROW_NONE);
}

/* Holds the thread until all saves wait. */
static void gate_work(struct worker_job *job)
{
	struct save *gate = kv_container_of(job, struct save, job);

	assert_int_equal(sem_wait(&gate->scene->go), 0);
}

static void gate_done(struct worker_job *job)
{
	(void)job;
}

static void note_closed(void *ctx)
{
	*(bool *)ctx = true;
}

/* Runs all saves; number `bad` cannot be saved (-1: all can). */
static void run(struct scene *s, struct save saves[SAVES], int bad)
{
	struct save gate = {.scene = s};

	memset(s, 0, sizeof *s);
	world_begin(&s->w);
	assert_int_equal(
	    state_open(s->w.path, STATE_READ, &s->reader, &s->w.err), KV_OK);
	assert_int_equal(sem_init(&s->go, 0, 0), 0);
	test_loop_open(&s->loop);
	s->worker = worker_open(s->loop.sched, "state");
	gate.job.work = gate_work;
	gate.job.done = gate_done;
	worker_submit(s->worker, &gate.job);
	memset(saves, 0, SAVES * sizeof *saves);
	for (int i = 0; i < SAVES; i++) {
		struct save *save = &saves[i];

		save->scene = s;
		(void)snprintf(save->key, sizeof save->key, "/%d", i);
		save->row = world_row(save->key, STATE_ROW_OWNED,
				      i == bad ? UINT64_MAX : 7);
		save->commit = (struct state_commit){
		    .route = s->w.route, .rows = &save->row, .n_rows = 1};
		save->job.work = save_work;
		save->job.done = save_done;
		worker_submit_grouped(s->worker, &save->job,
				      state_group(s->w.st));
	}
	assert_int_equal(sem_post(&s->go), 0);
	worker_close(s->worker, note_closed, &s->closed);
	test_loop_until(&s->loop, &s->closed);
	assert_int_equal(s->done, SAVES);
}

static void end(struct scene *s)
{
	state_close(s->reader);
	test_loop_close(&s->loop);
	(void)sem_destroy(&s->go);
	world_tear_down(&s->w);
}

static void saves_share_a_transaction(void **state)
{
	struct save saves[SAVES];
	struct scene s;

	(void)state;
	run(&s, saves, -1);
	for (int i = 0; i < SAVES; i++) {
		assert_int_equal(saves[i].err.status, KV_OK);
		assert_int_equal(saves[i].seen, 0);
	}
	assert_int_equal(saves_in_file(&s), SAVES);
	end(&s);
}

static void one_that_fails_fails_alone(void **state)
{
	struct save saves[SAVES];
	struct scene s;

	(void)state;
	for (int bad = 0; bad < SAVES; bad++) {
		run(&s, saves, bad);
		for (int i = 0; i < SAVES; i++) {
			assert_int_equal(saves[i].err.status,
					 i == bad ? KV_BAD_ARGUMENT : KV_OK);
		}
		assert_int_equal(saves_in_file(&s), SAVES - 1);
		end(&s);
	}
}

/* A group that failed leaves no trace, also in what the state keeps in memory.
 */
static void a_failed_group_changes_nothing(void **state)
{
	struct state_row good = world_row("/a", STATE_ROW_OWNED, 1);
	struct state_row bad = world_row("/b", STATE_ROW_OWNED, UINT64_MAX);
	struct state_commit c = {.rows = &good, .n_rows = 1};
	struct world w;
	char *before, *after;

	(void)state;
	world_begin(&w);
	c.route = w.route;
	before = world_picture(&w);
	state_group_begin(w.st);
	OK(&w, state_commit(w.st, &c, &w.err));
	c.rows = &bad;
	FAILS(&w, KV_BAD_ARGUMENT, state_commit(w.st, &c, &w.err));
	FAILS(&w, KV_CANCELED, state_group_end(w.st, &w.err));
	after = world_picture(&w);
	assert_string_equal(before, after);
	free(after);
	c.rows = &good;
	state_group_begin(w.st);
	OK(&w, state_commit(w.st, &c, &w.err));
	OK(&w, state_group_end(w.st, &w.err));
	after = world_picture(&w);
	assert_string_not_equal(before, after);
	free(before);
	free(after);
	world_tear_down(&w);
}

/* ---- routes that write the same tree ---- */

static int64_t open_route(struct world *w, const char *name)
{
	struct state_fingerprint fp = {
	    .name = name, .stores = name, .filters = ""};
	enum state_match match;
	int64_t route;

	OK(w, state_route_open(w->st, &fp, &route, &match, &w->err));
	return route;
}

static void fail_group(struct world *w)
{
	struct state_row bad = world_row("/b", STATE_ROW_OWNED, UINT64_MAX);
	struct state_commit c = {.route = w->route, .rows = &bad, .n_rows = 1};

	FAILS(w, KV_BAD_ARGUMENT, state_commit(w->st, &c, &w->err));
	FAILS(w, KV_CANCELED, state_group_end(w->st, &w->err));
}

/* A commit runs again after its group has failed. The next route is handed the
 * key once. */
static void a_second_run_hands_a_key_over_once(void **state KV_UNUSED)
{
	struct state_shared key = {.key = slice_str("/k"),
				   .left = kv_hash(slice_str("ours")),
				   .is_excluded = true};
	struct state_other other = {0};
	struct state_others o = {.list = &other, .n = 1};
	struct state_commit c = {.others = &o, .shared = &key, .n_shared = 1};
	struct state_stakes stakes;
	struct world w;

	world_begin(&w);
	other.route = key.next = open_route(&w, "next");
	o.self = c.route = w.route;
	state_group_begin(w.st);
	OK(&w, state_commit(w.st, &c, &w.err));
	fail_group(&w);
	OK(&w, state_commit(w.st, &c, &w.err));
	OK(&w, state_stakes(w.st, &o, &key.key, 1, &w.arena, &stakes, &w.err));
	assert_int_equal(stakes.n, 1);
	assert_int_equal(stakes.at[0].kind, STAKE_HANDED);
	assert_int_equal(stakes.at[0].route, other.route);
	assert_true(stakes.at[0].is_excluded);
	assert_true(kv_hash_eq(&stakes.at[0].hash, &key.left));
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(saves_share_a_transaction),
	    cmocka_unit_test(one_that_fails_fails_alone),
	    cmocka_unit_test(a_failed_group_changes_nothing),
	    cmocka_unit_test(a_second_run_hands_a_key_over_once),
	};

	return cmocka_run_group_tests_name("state_group", tests, NULL, NULL);
}
