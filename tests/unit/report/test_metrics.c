/* test_metrics.c: what Prometheus reads of an agent that mirrors SQLite files.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <sqlite3.h>

#include "agent/cutover/cutover.h"
#include "agent/process/host.h"
#include "agent/report/metrics.h"
#include "agent/report/metrics_out.h"
#include "store/sqlite/sqlite.h"
#include "tests/lib/loop.h"

#define LOOK_MS 5

struct world {
	struct store_registry registry;
	char dir[64];
	char state[96];
	struct host host;
	struct sched_timer look;
	/* Are the routes where the test wants them? Then the metrics are taken
	 * and the agent stops. */
	bool (*is_there)(struct world *w);
	bool changed; /* the test has done what it waits for */
	struct agent_command command;
	char *text;
	size_t n;
};

/* ---- a file as the source ---- */

static void store_uri_of(const struct world *w, const char *name, char *uri,
			 size_t cap)
{
	(void)snprintf(uri, cap, "sqlite:%s/%s.db", w->dir, name);
}

static void set_flag(void *ctx)
{
	*(bool *)ctx = true;
}

static void put_done(struct store_single *req)
{
	assert_int_equal(req->err.status, KV_OK);
	*(bool *)req->data = true;
}

static void put(struct test_loop *loop, struct store *st, unsigned i,
		const char *value)
{
	char key[16];
	bool done = false;
	struct store_single req = {
	    .value = slice_str(value), .cb = put_done, .data = &done};

	(void)snprintf(key, sizeof key, "/k%u", i);
	req.key = slice_str(key);
	assert_int_equal(store_put(st, &req), KV_OK);
	test_loop_until(loop, &done);
}

/* Makes the file NAME.db with the keys /k0, /k1, ... */
static void make_store(struct world *w, const char *name, unsigned n,
		       const char *value)
{
	char uri[128];
	struct store *st;
	struct kv_err err = {0};
	struct test_loop loop;
	bool closed = false;

	test_loop_open(&loop);
	store_uri_of(w, name, uri, sizeof uri);
	assert_int_equal(
	    store_open(&w->registry, loop.sched, uri, STORE_CREATE, &st, &err),
	    KV_OK);
	for (unsigned i = 0; i < n; i++) {
		put(&loop, st, i, value);
	}
	store_close(st, set_flag, &closed);
	test_loop_until(&loop, &closed);
	test_loop_close(&loop);
}

static void make_source(struct world *w, const char *name, unsigned n)
{
	make_store(w, name, n, "value");
}

/* ---- an agent ---- */

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};

	assert_non_null(w);
	(void)snprintf(w->dir, sizeof w->dir, "/tmp/kvmirror-metrics-XXXXXX");
	assert_non_null(mkdtemp(w->dir));
	(void)snprintf(w->state, sizeof w->state, "%s/state.db", w->dir);
	assert_int_equal(store_register(&w->registry, &store_sqlite_ops, &err),
			 KV_OK);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;
	char command[128];

	store_registry_free(&w->registry);
	(void)snprintf(command, sizeof command, "rm -rf '%s'", w->dir);
	assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
	kv_free(w->text);
	free(w);
	return 0;
}

static void open_agent(struct world *w)
{
	struct kv_err err = {0};
	struct agent_params p = {.hooks = &cutover_hooks,
				 .registry = &w->registry,
				 .state_path = w->state,
				 .follow = true,
				 .patient = true};

	if (host_open(&w->host, &p, &err) != KV_OK) {
		fail_msg("%s", err.text);
	}
}

/* Adds a route called `name` from SOURCE.db to TARGET.db. */
static struct agent_route *add_filtered(struct world *w, const char *name,
					const char *source, const char *target,
					const char *exclude)
{
	char uri[128];
	struct conf_route conf;
	struct agent_route *r;
	struct kv_err err = {0};

	conf_route_init(&conf);
	assert_int_equal(conf_route_set(&conf, "name", name, &err), KV_OK);
	store_uri_of(w, source, uri, sizeof uri);
	assert_int_equal(conf_route_set(&conf, "source", uri, &err), KV_OK);
	store_uri_of(w, target, uri, sizeof uri);
	assert_int_equal(conf_route_set(&conf, "target", uri, &err), KV_OK);
	if (exclude != NULL) {
		assert_int_equal(
		    conf_route_set(&conf, "exclude", exclude, &err), KV_OK);
	}
	if (agent_add(w->host.agent, &conf, &r, &err) != KV_OK) {
		fail_msg("%s", err.text);
	}
	return r;
}

static struct agent_route *add_route(struct world *w, const char *name,
				     const char *source, const char *target)
{
	return add_filtered(w, name, source, target, NULL);
}

static void take(struct world *w)
{
	static const struct metrics_extra extra = {.config_ok = true,
						   .config_ms = 1500};

	kv_free(w->text);
	w->text = metrics_text(w->host.agent, &extra, &w->n);
	assert_int_equal(strlen(w->text), w->n);
}

static void look(struct sched_timer *t)
{
	struct world *w = kv_container_of(t, struct world, look);

	if (!w->is_there(w)) {
		sched_timer_start(agent_sched(w->host.agent), t, LOOK_MS);
		return;
	}
	take(w);
	agent_stop(w->host.agent);
}

static void run_until(struct world *w, bool (*is_there)(struct world *w))
{
	w->is_there = is_there;
	w->look.fire = look;
	sched_timer_start(agent_sched(w->host.agent), &w->look, 0);
	host_run(&w->host);
	host_close(&w->host);
}

static bool all_follow(struct world *w)
{
	struct agent_route *r = NULL;
	struct route_status st;

	while ((r = agent_next(w->host.agent, r)) != NULL) {
		agent_status(r, &st);
		if (st.phase != ROUTE_FOLLOWING) {
			return false;
		}
	}
	return true;
}

/* ---- reading the text ---- */

/* The value of a series, as text; NULL: there is none. */
static const char *value_of(const struct world *w, const char *series)
{
	static char value[64];
	size_t n = strlen(series);
	const char *line = w->text;

	while (line != NULL && *line != '\0') {
		if (strncmp(line, series, n) == 0 && line[n] == ' ') {
			(void)snprintf(value, sizeof value, "%.*s",
				       (int)strcspn(line + n + 1, "\n"),
				       line + n + 1);
			return value;
		}
		line = strchr(line, '\n');
		line = line == NULL ? NULL : line + 1;
	}
	return NULL;
}

static void expect(const struct world *w, const char *series, const char *want)
{
	const char *value = value_of(w, series);

	if (value == NULL || strcmp(value, want) != 0) {
		fail_msg("%s is %s, not %s", series,
			 value == NULL ? "missing" : value, want);
	}
}

static unsigned lines_with(const struct world *w, const char *what)
{
	const char *at = w->text;
	unsigned n = 0;

	while ((at = strstr(at, what)) != NULL) {
		at++;
		n++;
	}
	return n;
}

/* ---- the tests ---- */

#define ROUTE(name, labels) "kvmirror_route_" name "{route=\"app\"" labels "}"

#define STORE(side, call)                                \
	"kvmirror_store_request_duration_seconds_count{" \
	"backend=\"sqlite\",side=\"" side "\",call=\"" call "\"}"

static void test_all_there_from_the_start(void **state)
{
	struct world *w = *state;
	unsigned n;

	make_source(w, "a", 1);
	open_agent(w);
	(void)add_route(w, "app", "a", "b");
	take(w);
	n = lines_with(w, "{route=\"app\"");
	assert_in_range(n, 40, 90);
	expect(w, ROUTE("phase", ",phase=\"starting\""), "1");
	expect(w, ROUTE("phase", ",phase=\"following\""), "0");
	expect(w, ROUTE("errors_total", ",class=\"denied\""), "0");
	expect(w, ROUTE("reconciles_total", ",why=\"first_copy\""), "0");
	expect(w, ROUTE("change_duration_seconds_bucket", ",le=\"+Inf\""), "0");
	/* Two kinds of stores at 41 series each: 328 if all four were both. */
	n = lines_with(w, "{backend=\"sqlite\"");
	assert_int_equal(n, 82);
	expect(w, STORE("target", "write"), "0");
	assert_string_not_equal(value_of(w, "kvmirror_state_size_bytes"), "0");
	expect(w, "kvmirror_config_last_reload_successful", "1");
	expect(w, "kvmirror_config_last_reload_success_timestamp_seconds",
	       "1.5");
	host_close(&w->host);
}

static void test_counts_begin_with_the_process(void **state)
{
	struct world *w = *state;

	make_source(w, "a", 3);
	open_agent(w);
	agent_start(add_route(w, "app", "a", "b"));
	run_until(w, all_follow);
	expect(w, ROUTE("phase", ",phase=\"following\""), "1");
	expect(w, ROUTE("seeded", ""), "1");
	expect(w, ROUTE("keys", ""), "3");
	expect(w, ROUTE("changes_total", ",op=\"put\""), "3");
	expect(w, ROUTE("scanned_keys_total", ""), "3");
	expect(w, ROUTE("written_bytes_total", ""), "24");
	expect(w, ROUTE("reconciles_total", ",why=\"first_copy\""), "1");
	expect(w, ROUTE("batches_total", ""), "1");
	expect(w, STORE("target", "write"), "1");
	expect(w, STORE("source", "write"), "0");
	expect(w, STORE("source", "watch"), "1");

	/* The state file knows of the three puts for ever. */
	open_agent(w);
	agent_start(add_route(w, "app", "a", "b"));
	run_until(w, all_follow);
	expect(w, ROUTE("keys", ""), "3");
	expect(w, ROUTE("seeded", ""), "1");
	expect(w, ROUTE("changes_total", ",op=\"put\""), "0");
	expect(w, ROUTE("reconciles_total", ",why=\"first_copy\""), "0");
}

/* Puts a key at the source once the route follows; true when it has arrived. */
static bool has_carried_a_change(struct world *w)
{
	const struct agent_route *r = agent_next(w->host.agent, NULL);
	struct route_status st;
	sqlite3 *db;

	agent_status(r, &st);
	if (st.phase == ROUTE_FOLLOWING && !w->changed) {
		w->changed = true;
		assert_int_equal(
		    sqlite3_open(agent_conf(r)->source + strlen("sqlite:"),
				 &db),
		    SQLITE_OK);
		assert_int_equal(
		    sqlite3_exec(db,
				 "INSERT INTO kv(key, value) VALUES "
				 "('/new', '1')",
				 NULL, NULL, NULL),
		    SQLITE_OK);
		assert_int_equal(sqlite3_close(db), SQLITE_OK);
	}
	return st.keys == 4;
}

static void test_changes_conflicts(void **state)
{
	struct world *w = *state;

	make_source(w, "a", 3);
	make_store(w, "b", 1, "another");
	open_agent(w);
	agent_start(add_route(w, "app", "a", "b"));
	run_until(w, has_carried_a_change);
	expect(w, ROUTE("conflicts_total", ",decision=\"source_wins\""), "1");
	expect(w, ROUTE("conflicts_total", ",decision=\"target_wins\""), "0");
	expect(w, ROUTE("changes_total", ",op=\"put\""), "4");
	/* The three of the first copy were reported by nobody. */
	expect(w, ROUTE("change_duration_seconds_count", ""), "1");
}

static void command_done(struct agent_command *c)
{
	assert_int_equal(c->err.status, KV_OK);
}

/* Asks for a reconcile once the route follows; true when it has ended. */
static bool has_reconciled_again(struct world *w)
{
	struct agent_route *r = agent_next(w->host.agent, NULL);
	struct kv_err err = {0};
	struct route_counts c;

	if (!w->changed && all_follow(w)) {
		w->changed = true;
		w->command = (struct agent_command){
		    .order = ROUTE_ORDER_RECONCILE, .done = command_done};
		assert_int_equal(agent_command(r, &w->command, &err), KV_OK);
	}
	agent_counts(r, &c);
	return c.done.reconciles == 2 && all_follow(w);
}

static void test_why_it_reconciled(void **state)
{
	struct world *w = *state;

	make_source(w, "a", 3);
	open_agent(w);
	agent_start(add_route(w, "app", "a", "b"));
	run_until(w, all_follow);

	open_agent(w);
	agent_start(add_filtered(w, "app", "a", "b", "/k2"));
	run_until(w, has_reconciled_again);
	expect(w, ROUTE("reconciles_total", ",why=\"first_copy\""), "0");
	expect(w, ROUTE("reconciles_total", ",why=\"config\""), "1");
	expect(w, ROUTE("reconciles_total", ",why=\"asked\""), "1");
}

static void test_classes(void **state)
{
	static const struct {
		int status;
		enum count_error class;
	} cases[] = {{KV_NOT_REACHABLE, COUNT_ERROR_UNREACHABLE},
		     {KV_TIMED_OUT, COUNT_ERROR_TIMED_OUT},
		     {KV_UNKNOWN_OUTCOME, COUNT_ERROR_TIMED_OUT},
		     {KV_DENIED, COUNT_ERROR_DENIED},
		     {KV_NO_SPACE, COUNT_ERROR_NO_SPACE},
		     {KV_HISTORY_LOST, COUNT_ERROR_HISTORY_LOST},
		     {KV_BROKEN, COUNT_ERROR_OTHER}};
	struct route_counts c = {0};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		assert_int_equal(count_error_of(cases[i].status),
				 cases[i].class);
	}
	/* A bucket has what is not above its bound. */
	count_age(&c, 0);
	count_age(&c, 1);
	count_age(&c, 2);
	count_age(&c, 60000);
	count_age(&c, 60001);
	assert_int_equal(c.ages[0], 2);
	assert_int_equal(c.ages[1], 1);
	assert_int_equal(c.ages[COUNT_AGES - 2], 1);
	assert_int_equal(c.ages[COUNT_AGES - 1], 1);
	assert_int_equal(c.ages_ms, 120004);
}

/* ... and its lag grows. */
static bool has_failed(struct world *w)
{
	struct route_counts c;
	struct route_status st;

	agent_counts(agent_next(w->host.agent, NULL), &c);
	agent_status(agent_next(w->host.agent, NULL), &st);
	return c.error_ms != 0 && st.lag_ms > 0;
}

static void test_stores_that_cannot_be_opened(void **state)
{
	struct world *w = *state;

	open_agent(w);
	agent_start(add_route(w, "app", "missing", "b"));
	run_until(w, has_failed);
	expect(w, ROUTE("phase", ",phase=\"backoff\""), "1");
	expect(w, ROUTE("errors_total", ",class=\"other\""), "1");
	assert_string_not_equal(
	    value_of(w, ROUTE("last_error_timestamp_seconds", "")), "0");
}

static void test_names_are_escaped(void **state)
{
	static const struct {
		const char *name, *label;
	} cases[] = {{"plain", "route=\"plain\""},
		     {"a\"b\\c\nd", "route=\"a\\\"b\\\\c\\nd\""},
		     {"\xc3\xa9t\xc3\xa9", "route=\"\xc3\xa9t\xc3\xa9\""},
		     {"x\xff\xc3", "route=\"x%FF%C3\""},
		     {"", "route=\"\""}};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		char *label = metrics_label("route", cases[i].name);

		assert_string_equal(label, cases[i].label);
		kv_free(label);
	}
}

static void test_numbers(void **state)
{
	struct metrics_out o = {0};

	(void)state;
	metrics_sample(&o, "a", "", "", "", UINT64_MAX, METRICS_PLAIN);
	metrics_sample(&o, "b", "", "x=\"1\"", "", 1050, METRICS_MS);
	metrics_sample(&o, "c", "_sum", "", "y=\"2\"", 7, METRICS_US);
	metrics_sample(&o, "d", "", "x=\"1\"", "y=\"2\"", 60000, METRICS_MS);
	assert_string_equal(o.text, "a 18446744073709551615\n"
				    "b{x=\"1\"} 1.05\n"
				    "c_sum{y=\"2\"} 0.000007\n"
				    "d{x=\"1\",y=\"2\"} 60\n");
	kv_free(o.text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_all_there_from_the_start,
					    setup, teardown),
	    cmocka_unit_test_setup_teardown(test_counts_begin_with_the_process,
					    setup, teardown),
	    cmocka_unit_test_setup_teardown(test_changes_conflicts, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(test_why_it_reconciled, setup,
					    teardown),
	    cmocka_unit_test(test_classes),
	    cmocka_unit_test_setup_teardown(test_stores_that_cannot_be_opened,
					    setup, teardown),
	    cmocka_unit_test(test_names_are_escaped),
	    cmocka_unit_test(test_numbers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
