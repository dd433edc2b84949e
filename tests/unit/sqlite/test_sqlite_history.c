/* test_sqlite_history.c: the options `history` and `at`, and store_history().
 */
#include <inttypes.h>

#include "store/base/text/time_text.h"
#include "store/sqlite/moment.h"
#include "tests/lib/long_run.h"
#include "tests/unit/sqlite/test_sqlite_past.h"

struct listing {
	char text[16384];
	size_t n;
	bool done;
};

/* Adds "REVISION@WRITE+MS KEY=VALUE;" for each event, and reads on. */
static void listed(struct store_history *req)
{
	struct listing *l = req->data;

	for (size_t i = 0; i < req->n; i++) {
		const struct store_event *e = &req->events[i];

		l->n += (size_t)snprintf(
		    l->text + l->n, sizeof l->text - l->n,
		    "%" PRIu64 "@%" PRIu64 "+%" PRIu64 " %.*s%s%.*s;",
		    e->revision, e->write, e->time_ms - START_MS, (int)e->key.n,
		    e->key.p, e->deleted ? "" : "=", (int)e->value.n,
		    e->value.p);
		assert_true(l->n < sizeof l->text);
		req->after = e->revision;
	}
	l->done = !req->more;
	if (req->more) {
		assert_int_equal(store_history(req->req.store, req), KV_OK);
	}
}

static void assert_events(struct world *w, struct store_history req,
			  const char *expected)
{
	struct listing l = {0};

	req.limit = 2;
	req.cb = listed;
	req.data = &l;
	assert_int_equal(store_history(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &l.done);
	assert_string_equal(
	    req.err.status == KV_OK ? l.text : kv_status_name(req.err.status),
	    expected);
}

/* ---- the model ----------------------------------------------------------- */

#define KEYS 8
#define STEPS 90
#define REVISIONS (STEPS * KEYS + 2)
#define KEEP_MS 3000

/* What the file was at each revision. It comes from reading kv and kv_log after
 * each step, which changes no key twice. */
struct model {
	struct state {
		int64_t value[KEYS]; /* 0: the key does not exist */
		int64_t changed[KEYS];
		int64_t ms, write;
		int key; /* that this revision has changed */
	} at[REVISIONS];
	int64_t newest;
	int64_t highest_clock;
	uint32_t random;
};

static int pick(struct model *m, int n)
{
	m->random = m->random * 1664525U + 1013904223U;
	return (int)(m->random >> 16) % n;
}

static void observe(struct model *m, sqlite3 *h)
{
	int64_t newest = plain_int(h, "SELECT seq FROM sqlite_sequence");
	int64_t first = m->newest + 1;
	char sql[200];

	while (m->newest < newest) {
		struct state *s = &m->at[++m->newest];

		*s = s[-1];
		(void)snprintf(sql, sizeof sql,
			       "SELECT substr(key, 3) FROM kv_log WHERE "
			       "revision = %" PRId64,
			       m->newest);
		s->key = (int)plain_int(h, sql);
		(void)snprintf(sql, sizeof sql,
			       "SELECT total(value) FROM kv WHERE CAST(key AS "
			       "TEXT) = '/k%d'",
			       s->key);
		s->value[s->key] = plain_int(h, sql);
		s->changed[s->key] = m->newest;
		s->ms = KV_MAX(s->ms, clock_ms);
		s->write = first;
	}
}

static void change_by_store(struct world *w, struct model *m, int value)
{
	struct store_op ops[KEYS];
	struct store_write req = {.ops = ops};
	char keys[KEYS][16], text[16];

	(void)snprintf(text, sizeof text, "%d", value);
	for (int k = pick(m, KEYS); k < KEYS; k += 1 + pick(m, 4)) {
		(void)snprintf(keys[k], sizeof keys[k], "/k%d", k);
		ops[req.n_ops++] = pick(m, 3) == 0 ? op_delete(keys[k])
						   : op_put(keys[k], text);
	}
	ops[req.n_ops - 1].guard =
	    pick(m, 6) == 0 && ops[req.n_ops - 1].kind == STORE_OP_PUT
		? STORE_GUARD_ABSENT
		: STORE_GUARD_NONE;
	assert_true(world_write(w, &req) == KV_OK ||
		    w->err.status == KV_KEY_EXISTS);
}

static void change_by_sql(sqlite3 *h, struct model *m, int value)
{
	static const char *const statements[] = {
	    "REPLACE INTO kv VALUES(?1, ?3)",
	    "REPLACE INTO kv VALUES(CAST(?1 AS BLOB), CAST(?3 AS BLOB))",
	    "INSERT OR IGNORE INTO kv VALUES(?1, ?3), (?2, ?3)",
	    "INSERT OR FAIL INTO kv VALUES(?1, ?3), (?2, ?3)",
	    "INSERT INTO kv VALUES(?1, ?3), (?2, ?3)",
	    "INSERT INTO kv VALUES(?1, ?3) ON CONFLICT DO UPDATE SET value=?3",
	    "UPDATE OR REPLACE kv SET key = ?2 WHERE CAST(key AS TEXT) = ?1",
	    "UPDATE OR IGNORE kv SET key = ?2, value = ?3 WHERE key = ?1",
	    "UPDATE kv SET key = CAST(key AS BLOB) WHERE key = ?1",
	    "UPDATE kv SET value = ?3 WHERE key > ?1",
	    "DELETE FROM kv WHERE CAST(key AS TEXT) IN (?1, ?2)",
	    "DELETE FROM kv"};
	const char *sql = statements[pick(m, KV_COUNT(statements))];
	char key[16];
	sqlite3_stmt *s;
	int rc;

	assert_int_equal(sqlite3_prepare_v2(h, sql, -1, &s, NULL), SQLITE_OK);
	for (int i = 1; i <= 2; i++) {
		(void)snprintf(key, sizeof key, "/k%d", pick(m, KEYS));
		(void)sqlite3_bind_text(s, i, key, -1, SQLITE_TRANSIENT);
	}
	(void)sqlite3_bind_int(s, 3, value);
	rc = sqlite3_step(s);
	assert_true(rc == SQLITE_DONE ||
		    (rc == SQLITE_CONSTRAINT &&
		     strstr(sqlite3_errmsg(h), "kv_past") == NULL &&
		     strstr(sqlite3_errmsg(h), "kv_times") == NULL));
	(void)sqlite3_finalize(s);
}

/* Takes the pairs of a page, which is freed, into `seen`. */
static void take_page(struct store_page *page, int64_t revision,
		      struct state *seen)
{
	assert_non_null(page);
	assert_int_equal(page->at, revision);
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];
		int k = p->key.p[2] - '0';

		assert_int_equal(seen->changed[k], 0);
		seen->changed[k] = (int64_t)p->index;
		for (size_t j = 0; j < p->value.n; j++) {
			seen->value[k] =
			    seen->value[k] * 10 + p->value.p[j] - '0';
		}
	}
	store_page_free(page);
}

static void compare_view(struct world *w, const struct state *s, const char *at,
			 int64_t revision)
{
	static const char names[] = "/k0/k1/k2/k3/k4/k5/k6/k7";
	struct state paged = {0}, named = {0};
	struct store_scan req = {.limit = 3, .count = true};
	struct store *other = open_source(w, at);
	struct slice keys[KEYS];
	uint64_t n = 0;

	swap(w, &other);
	for (size_t k = 0; k < KEYS; k++) {
		keys[k] = slice_of(names + 3 * k, 3);
		n += s->value[k] != 0;
	}
	for (bool more = true; more;) {
		struct store_page *page = world_scan(w, &req);

		assert_non_null(page);
		assert_true(req.after.n > 0 || page->n + page->left == n);
		more = page->more;
		if (more) {
			req.after =
			    keys[page->pairs[page->n - 1].key.p[2] - '0'];
		}
		take_page(page, revision, &paged);
	}
	take_page(
	    world_scan(w, &(struct store_scan){.keys = keys, .n_keys = KEYS}),
	    revision, &named);
	assert_memory_equal(&paged, &named, sizeof paged);
	for (size_t k = 0; k < KEYS; k++) {
		assert_int_equal(paged.value[k], s->value[k]);
		assert_int_equal(paged.changed[k],
				 s->value[k] == 0 ? 0 : s->changed[k]);
	}
	assert_int_equal(store_past(w->st).revision, revision);
	assert_int_equal(store_past(w->st).time_ms, s->ms);
	leave(w, other);
}

/* Compares both at=MOMENT and at=MOMENT.. */
static void compare_moment(struct world *w, const struct model *m,
			   const char *at, int64_t revision)
{
	struct state undone = m->at[revision];
	char onward[80];

	compare_view(w, &m->at[revision], at, revision);
	for (int64_t r = revision + 1; r <= m->newest; r++) {
		const struct state *s = &m->at[r];

		if (s->value[s->key] != 0) {
			undone.value[s->key] = s->value[s->key];
			undone.changed[s->key] = r;
		}
		undone.ms = s->ms;
	}
	(void)snprintf(onward, sizeof onward, "%s..", at);
	compare_view(w, &undone, onward, m->newest);
}

/* `key`: "" for all. */
static void compare_events(struct world *w, const struct model *m,
			   int64_t oldest, const char *key)
{
	struct listing l = {0};

	for (int64_t r = oldest + 1; r <= m->newest; r++) {
		const struct state *s = &m->at[r];

		if (key[0] == '\0' || key[2] - '0' == s->key) {
			/* With this precision, 0 has no digits. */
			l.n += (size_t)snprintf(
			    l.text + l.n, sizeof l.text - l.n,
			    "%" PRId64 "@%" PRId64 "+%" PRId64
			    " /k%d%s%.0" PRId64 ";",
			    r, s->write, s->ms - START_MS, s->key,
			    s->value[s->key] == 0 ? "" : "=", s->value[s->key]);
		}
	}
	assert_events(w, (struct store_history){.key = slice_str(key)}, l.text);
}

static void compare_all(struct world *w, const struct model *m)
{
	int64_t oldest = query(w, "SELECT floor FROM kv_history");
	char at[64], time[TIME_TEXT_MAX];

	assert_true(oldest == 1 ||
		    m->at[oldest].ms + KEEP_MS < m->highest_clock);
	for (int64_t r = oldest; r <= m->newest; r++) {
		(void)snprintf(at, sizeof at, "?at=r%" PRId64, r);
		compare_moment(w, m, at, r);
		if (r == m->newest || m->at[r + 1].ms > m->at[r].ms) {
			(void)snprintf(
			    at, sizeof at, "?at=%s",
			    time_text_ms((uint64_t)m->at[r].ms, time));
			compare_moment(w, m, at, r);
		}
	}
	(void)snprintf(at, sizeof at, "?at=r%" PRId64, oldest - 1);
	assert_refused(w, at, KV_BAD_ARGUMENT,
		       time_text_ms((uint64_t)m->at[oldest].ms, time));
	compare_events(w, m, oldest, "");
	compare_events(w, m, oldest, "/k3");
	/* Pruning leaves at most one old version of a key. */
	assert_int_equal(
	    query(w, "SELECT count(*) - count(DISTINCT iif(value IS NULL, "
		     "NULL, key)) "
		     "FROM kv_past, kv_history WHERE revision <= floor"),
	    0);
}

/* Under ThreadSanitizer, further seeds use the threads in the same way, and
 * the_file_stops_growing works on one thread. */
static bool checks_only_threads(void)
{
#ifdef __SANITIZE_THREAD__
	return !is_long_run();
#else
	return false;
#endif
}

/* KVTEST_SEEDS=100 tries more. */
static void views_match_the_model(void **state KV_UNUSED)
{
	const char *text = getenv("KVTEST_SEEDS");
	unsigned long usual = is_long_run() ? 3 : 1;
	unsigned long seeds = text == NULL ? usual : strtoul(text, NULL, 10);

	for (uint32_t seed = 1; seed <= seeds; seed++) {
		static struct model m;
		struct world w;
		sqlite3 *h;

		print_message("seed %u\n", seed);
		m = (struct model){
		    .at[1].ms = START_MS, .newest = 1, .random = seed};
		begin(&w, "?history=3s&log=10");
		h = plain_open(w.path);
		for (int step = 1; step <= STEPS; step++) {
			int64_t last = clock_ms;

			/* Sometimes the clock goes back. */
			clock_ms =
			    last +
			    (pick(&m, 15) == 0 ? -701 : 2 + 2 * pick(&m, 200));
			m.highest_clock = KV_MAX(m.highest_clock, clock_ms);
			/* With every third seed, only SQL writes. */
			if (seed % 3 != 0 && pick(&m, 3) == 0) {
				change_by_store(&w, &m, step);
			} else {
				change_by_sql(h, &m, step);
			}
			observe(&m, h);
			if (step % 15 == 0) {
				compare_all(&w, &m);
			}
		}
		assert_true(query(&w, "SELECT floor FROM kv_history") >
			    m.newest / 3);
		(void)sqlite3_close(h);
		world_tear_down(&w);
	}
}

/* ---- single cases -------------------------------------------------------- */

static void times_are_parsed(void **state KV_UNUSED)
{
	static const struct {
		const char *text;
		int64_t ms; /* after START_MS */
	} good[] = {{"2020-01-01T00:00:00Z", 0},
		    {"2020-01-01t00:00:01.5z", 1500},
		    {"2020-01-01 00:00:00.123999999999Z", 123},
		    {"2020-01-01T05:30:00+05:30", 0},
		    {"2019-12-31T23:00:00-01:00", 0},
		    {"2019-12-31T23:59:60Z", 0},
		    {"1969-01-01T00:00:00Z", -START_MS},
		    {"0s", 0},
		    {"1h30m", -5400000},
		    {"2d", -172800000},
		    {"30000d", -START_MS}};
	static const char *const bad[] = {"",
					  "r",
					  "r-1",
					  "r1x",
					  "10",
					  "-10m",
					  "now",
					  "2020-01-01",
					  "2020-01-01T00:00:00",
					  "2020-02-30T00:00:00Z",
					  "2020-13-01T00:00:00Z",
					  "2020-01-00T00:00:00Z",
					  "2020-01-01T24:00:00Z",
					  "2020-01-01T00:00:00.Z",
					  "2020-01-01T00:00:00+01",
					  "2020-01-01T00:00:00Zx"};
	static const char *const bad_keep[] = {"",   "0",    "0s",
					       "30", "30ms", "no"};
	struct store_moment at;
	struct kv_err err = {0};
	bool by_revision;

	for (size_t i = 0; i < KV_COUNT(good); i++) {
		assert_int_equal(moment_parse(good[i].text, START_MS, &at,
					      &by_revision, &err),
				 KV_OK);
		assert_int_equal(at.time_ms, START_MS + good[i].ms);
	}
	for (size_t i = 0; i < KV_COUNT(bad); i++) {
		assert_int_equal(
		    moment_parse(bad[i], START_MS, &at, &by_revision, &err),
		    KV_BAD_ARGUMENT);
	}
	for (size_t i = 0; i < KV_COUNT(bad_keep); i++) {
		assert_int_equal(
		    moment_parse_keep(bad_keep[i], &at.time_ms, &err),
		    KV_BAD_ARGUMENT);
	}
}

static void reopen(struct world *w, const char *options)
{
	world_close(w);
	world_open(w, options);
	store_page_free(world_scan(w, &(struct store_scan){0}));
	assert_int_equal(w->err.status, KV_OK);
}

static void the_setting_stays_in_the_file(void **state KV_UNUSED)
{
	struct store *other;
	struct puller p;
	struct world w;

	begin(&w, "");
	(void)world_put(&w, "/a", "1");
	assert_refused(&w, "?at=r2", KV_BAD_ARGUMENT, "keeps no history");
	assert_events(&w, (struct store_history){0},
		      kv_status_name(KV_BAD_ARGUMENT));
	assert_view(&w, "?history=1d", "/a=1");
	assert_int_equal(query(&w, "SELECT version FROM kv_meta"), 1);

	/* A store that is open goes on, and its writes are recorded. */
	puller_start(&w, &p, "", 0);
	other = w.st;
	clock_ms += 1000;
	w.st = NULL;
	reopen(&w, "?history=30d");
	leave(&w, other);
	assert_int_equal(query(&w, "SELECT version FROM kv_meta"), 2);
	clock_ms += 1000;
	(void)world_put(&w, "/a", "2");
	assert_next(&w, &p, "/a=2");
	puller_close(&w, &p);
	assert_view(&w, "?at=2020-01-01T01:00:01+01:00", "/a=1");
	assert_refused(&w, "?at=2020-01-01T00:00:00.999Z", KV_BAD_ARGUMENT,
		       "at=2020-01-01T00:00:01.000Z (r2)");

	/* Only a writer that names the option changes it. */
	assert_view(&w, "?history=off", "/a=2");
	assert_view(&w, "?history=1s&log=1&at=r2", "/a=1");
	reopen(&w, "");
	assert_int_equal(query(&w, "SELECT keep FROM kv_meta"), 1000000);
	clock_ms += 86400000;
	(void)world_put(&w, "/a", "3");
	assert_view(&w, "?at=r2", "/a=1");
	reopen(&w, "?history=30m");
	clock_ms += 3600000; /* the longest pause does not count */
	(void)world_put(&w, "/a", "4");
	assert_refused(&w, "?at=r2", KV_BAD_ARGUMENT, "(r3)");
	reopen(&w, "?history=2d");
	clock_ms += 86400000;
	(void)world_put(&w, "/a", "5");
	assert_view(&w, "?at=r3", "/a=2");

	reopen(&w, "?history=off");
	(void)world_delete(&w, "/a");
	assert_int_equal(query(&w, "SELECT version FROM kv_meta"), 1);
	assert_int_equal(query(&w, "SELECT count(*) FROM sqlite_schema"), 11);
	world_tear_down(&w);
}

static void a_view_is_fixed(void **state KV_UNUSED)
{
	struct store_op op = op_put("/a", "3");
	struct store *other;
	struct puller p;
	struct world w;

	begin(&w, "?history=1h");
	(void)world_put(&w, "/a", "1");
	assert_refused(&w, "?at=r3", KV_BAD_ARGUMENT, "future");
	assert_refused(&w, "?at=r99999999999999999999", KV_BAD_ARGUMENT,
		       "future");
	assert_refused(&w, "?at=2999-01-01T00:00:00Z", KV_BAD_ARGUMENT,
		       "future");
	other = w.st;
	assert_int_equal(world_try_open(&w, "?at=r2", STORE_CREATE),
			 KV_BAD_ARGUMENT);
	assert_int_equal(world_try_open(&w, "?at=0s", 0), KV_OK);
	assert_true(store_is_past(w.st) && !store_is_past(other));
	assert_true(store_capabilities(w.st)->read_only);
	assert_tree(&w, "/a=1");
	assert_int_equal(world_op(&w, &op), KV_DENIED);

	swap(&w, &other);
	(void)world_put(&w, "/a", "2");
	swap(&w, &other);
	assert_tree(&w, "/a=1");
	assert_events(&w, (struct store_history){.names_only = true},
		      "2@2+0 /a=;");
	puller_open(&w, &p, "", "/a", 0);
	assert_next(&w, &p, "/a=1");
	puller_ask(&p, 2);
	assert_int_equal(puller_wait(&w, &p), KV_OK);
	assert_true(p.batch->n == 0 && p.batch->index == 2);
	puller_close(&w, &p);
	puller_open(&w, &p, "", "", 1);
	puller_ask(&p, 0);
	assert_int_equal(puller_wait(&w, &p), KV_HISTORY_LOST);
	puller_close(&w, &p);

	shell(&w, "UPDATE kv_meta SET identity = 'other' || identity");
	assert_scan_fails(&w, KV_HISTORY_LOST, "replaced");
	clock_ms += 7200000;
	swap(&w, &other);
	(void)world_put(&w, "/a", "3");
	swap(&w, &other);
	shell(&w, "UPDATE kv SET value = 4"); /* years later */
	assert_scan_fails(&w, KV_HISTORY_LOST, "pruned");
	leave(&w, other);
	assert_events(&w, (struct store_history){.after = 2},
		      kv_status_name(KV_HISTORY_LOST));
	world_tear_down(&w);
}

static void a_prefix_has_its_own_history(void **state KV_UNUSED)
{
	struct world w;
	sqlite3 *h;

	begin(&w, "?history=1h&prefix=/p");
	h = plain_open(w.path);
	/* REPLACE then fires the delete triggers, too. */
	plain_exec(h, "PRAGMA recursive_triggers = ON;"
		      "INSERT INTO kv VALUES('/p/a', ''), ('/p', 1), ('/pa', "
		      "1), ('', 1);");
	clock_ms += 5;
	plain_exec(h, "REPLACE INTO kv VALUES('/p/a', x'00ff'); DELETE FROM kv "
		      "WHERE key < '/p/'");
	(void)sqlite3_close(h);
	assert_events(&w, (struct store_history){.names_only = true},
		      "2@2+0 /a=;6@6+5 /a;7@6+5 /a=;");
	assert_events(&w, (struct store_history){.key = slice_str(".")},
		      "3@2+0 .=1;9@6+5 .;");
	assert_view(&w, "?prefix=/p&at=r5", "/a=");
	world_tear_down(&w);
}

static void page_listed(struct store_history *req)
{
	*(bool *)req->data = true;
}

static void assert_page(struct world *w, uint64_t after, size_t n, bool more)
{
	bool done = false;
	struct store_history req = {
	    .after = after, .cb = page_listed, .data = &done};

	assert_int_equal(store_history(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	assert_int_equal(req.err.status, KV_OK);
	assert_int_equal(req.n, n);
	assert_int_equal(req.more, more);
}

static void a_large_value_ends_a_page_of_events(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=1h");
	shell(&w, "INSERT INTO kv VALUES('/a', zeroblob(5000000)), ('/b', 1), "
		  "('/c', 1)");
	assert_page(&w, 0, 1, true);
	assert_page(&w, 2, 2, false);
	world_tear_down(&w);
}

static void the_file_stops_growing(void **state KV_UNUSED)
{
	int64_t pages = 0;
	struct world w;
	sqlite3 *h;

	begin(&w, "?history=10s&log=100");
	h = plain_open(w.path);
	plain_exec(h, "BEGIN");
	for (int i = 0; i < 3000; i++) {
		clock_ms += 50;
		plain_exec(h, "REPLACE INTO kv VALUES('/a', zeroblob(100)), "
			      "('/b' || hex(randomblob(8)), 1);"
			      "DELETE FROM kv WHERE key > '/b'");
		pages = i == 1000 ? plain_int(h, "PRAGMA page_count") : pages;
	}
	assert_in_range(plain_int(h, "PRAGMA page_count"), pages,
			pages + pages / 4);
	(void)sqlite3_close(h);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(times_are_parsed),
	    cmocka_unit_test(the_setting_stays_in_the_file),
	    cmocka_unit_test(a_view_is_fixed),
	    cmocka_unit_test(a_prefix_has_its_own_history),
	    cmocka_unit_test(a_large_value_ends_a_page_of_events),
	    cmocka_unit_test(the_file_stops_growing),
	    cmocka_unit_test(views_match_the_model)};

	sqlite3_vfs_find(NULL)->xCurrentTimeInt64 = tell_time;
	if (checks_only_threads()) {
		cmocka_set_skip_filter("the_file_stops_growing");
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
