/* test_route_state.c: what a route has to save is saved: all of it, though the
 * state cannot be written for a while, and in pieces that fit into memory. */
#include "state/state_int.h"
#include "tests/unit/route/test_route_world.h"

static void exec(struct world *w, const char *text)
{
	assert_int_equal(sqlite3_exec(w->state->db, text, NULL, NULL, NULL),
			 SQLITE_OK);
}

/* Whoever writes to the table fails. */
static void refuse(struct world *w, const char *table)
{
	char text[200];

	(void)snprintf(text, sizeof text,
		       "CREATE TEMP TRIGGER refuse BEFORE INSERT ON main.%s"
		       " BEGIN SELECT RAISE(ABORT, 'refused'); END",
		       table);
	exec(w, text);
}

static void allow(struct world *w)
{
	exec(w, "DROP TRIGGER temp.refuse");
}

static void until_failed(struct world *w)
{
	while (status_of(w).phase != ROUTE_FAILED) {
		step(w);
	}
}

static size_t count_conflicts(struct world *w)
{
	struct state_conflict *rows;
	struct kv_err err = {0};
	struct arena arena;
	int64_t *seqs;
	size_t n;

	arena_init(&arena);
	assert_int_equal(state_conflict_page(w->state, w->route->env.route, 0,
					     10, &arena, &rows, &seqs, &n,
					     &err),
			 KV_OK);
	arena_free(&arena);
	return n;
}

/* The conflict list has each conflict once, also where its first save
 * failed. */
static void conflicts_outlast_a_failed_save(void **state)
{
	static const enum conf_conflict policies[] = {CONF_TARGET_WINS,
						      CONF_SOURCE_WINS};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(policies); i++) {
		struct world *w = world_init();

		w->conf.conflict = policies[i];
		start(w);
		settle(w);
		put(&w->target, "/a", "theirs", FAKE_FOREIGN);
		refuse(w, "conflict");
		put(&w->source, "/a", "ours", FAKE_OWNER);
		until_failed(w);
		allow(w);
		settle(w);
		assert_int_equal(count_conflicts(w), 1);
		assert_int_equal(status_of(w).counters.conflicts, 1);
		world_finish(w);
	}
}

/* Rows that wait to be saved, or are being saved, at once. */
static size_t rows_held(const struct world *w)
{
	const struct seed *s = &w->route->seed;
	size_t n = s->rows == NULL ? 0 : s->rows->n;

	for (size_t i = 0; i < s->n_window; i++) {
		n = KV_MAX(n, s->window[i]->batch == NULL
				  ? 0
				  : s->window[i]->batch->n);
	}
	return n;
}

/* However many keys a filter lets go: they are not gathered in memory. */
static void released_rows_go_in_batches(void **state)
{
	struct world *w = world_init();
	char *exclude[] = {"/k*"};
	char key[16];

	(void)state;
	for (unsigned i = 0; i < 5000; i++) {
		(void)snprintf(key, sizeof key, "/k%u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	stop(w);
	w->conf.exclude = exclude;
	w->conf.n_exclude = 1;
	start(w);
	while (!rests(w)) {
		step(w);
		assert_true(rows_held(w) <= 2000);
	}
	assert_int_equal(status_of(w).counters.released, 5000);
	assert_true(has(&w->target, "/k1", "1"));
	world_finish(w);
}

static void catch_line(void *ctx, const char *line, size_t n)
{
	(void)snprintf(ctx, 1000, "%.*s", (int)n, line);
}

/* The log must not send anybody to a server when the agent's own disk is full.
 */
static void a_full_disk_is_told(void **state)
{
	struct world *w = world_init();
	char line[1000] = "", key[16];

	(void)state;
	start(w);
	settle(w);
	exec(w, "PRAGMA max_page_count = 1");
	log_set_level(LOG_LEVEL_WARN);
	log_set_sink(catch_line, line);
	for (unsigned i = 0; i < 2000; i++) {
		(void)snprintf(key, sizeof key, "/k%u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
	while (status_of(w).phase != ROUTE_BACKOFF) {
		step(w);
	}
	log_set_sink(NULL, NULL);
	assert_non_null(strstr(line, "no space for state file"));
	assert_null(strstr(line, "server"));
	exec(w, "PRAGMA max_page_count = 1000000");
	settle(w);
	assert_true(has(&w->target, "/k1999", "1"));
	world_finish(w);
}

/* Each quarantined key counts by the kind of its reason. */
static void reasons_have_a_class(void **state)
{
	static const char large[] =
	    "0123456789012345678901234567890123456789012345678901234567890123"
	    "456789";
	struct world *w = world_init();
	char name[300];
	struct route_status st;

	(void)state;
	(void)snprintf(name, sizeof name, "/%0250d", 1);
	put(&w->source, "/large", large, FAKE_OWNER);
	put(&w->source, name, "1", FAKE_OWNER);
	put(&w->source, "/closed", "1", FAKE_OWNER);
	fake_begin(&w->source);
	fake_close(&w->source, slice_str("/closed"));
	fake_end(&w->source);
	start(w);
	settle(w);
	put(&w->source, "/larger", large, FAKE_OWNER);
	settle(w);
	st = status_of(w);
	assert_int_equal(st.quarantine, 4);
	assert_int_equal(st.classes[STATE_CLASS_SIZE], 2);
	assert_int_equal(st.classes[STATE_CLASS_NAME], 1);
	assert_int_equal(st.classes[STATE_CLASS_UNREADABLE], 1);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(conflicts_outlast_a_failed_save),
	    cmocka_unit_test(released_rows_go_in_batches),
	    cmocka_unit_test(a_full_disk_is_told),
	    cmocka_unit_test(reasons_have_a_class),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
