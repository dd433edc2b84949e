/* test_route_scripts.c: plays the scripts in stories/, or those that match its
 * argument. stories/README.md describes the words. */
#include <ctype.h>
#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "tests/simulation/lab.h"
#include "tests/unit/route/script.h"
#include "tests/unit/route/test_route_world.h"

/* One run of a story. It has either a world or a lab. */
static struct {
	struct world *world;
	struct lab *lab;
	uint64_t run, runs; /* see do_vary() */
	struct fake_world *in_transaction;
	struct route_command command;
	unsigned commands, answers;
	char log[65536];
} story;

/* The address of a member that the world and the lab both have. */
#define PART(member) \
	(story.lab != NULL ? &story.lab->member : &story.world->member)

static struct world *the_world(void)
{
	if (story.world == NULL) {
		script_fail("this does not work after 'lab'");
	}
	return story.world;
}

static struct route *the_route(void)
{
	struct route *route = *PART(route);

	if (route == NULL) {
		script_fail("the route is not running");
	}
	return route;
}

static void one_step(void)
{
	if (story.lab != NULL) {
		lab_step(story.lab);
	} else {
		step(story.world);
	}
}

/* ---- values ---- */

static const char *decimal(uint64_t n)
{
	static char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, n);
	return text;
}

static const char *or_none(const char *text)
{
	return text == NULL ? "none" : text;
}

static const char *text_of(struct slice s)
{
	static char text[MAX_WIDTH];

	text[0] = '\0';
	append(text, (const char *)s.p, s.n);
	return text;
}

static const char *target_value(const char *key)
{
	const struct fake_rev *rev = at(PART(target), slice_str(key));

	return rev == NULL ? "none" : text_of(rev->value);
}

static unsigned target_count(const char *prefix)
{
	const struct fake_world *target = PART(target);
	unsigned n = 0;

	for (size_t i = 0; i < target->n_keys; i++) {
		const struct fake_key *key = target->keys[i];

		n += fake_now(key)->present &&
		     after(text_of(key->key), prefix) != NULL;
	}
	return n;
}

static unsigned times_logged(const char *text)
{
	unsigned n = 0;

	assert_non_null(story.lab);
	for (const char *p = story.log; (p = strstr(p, text)) != NULL; p++) {
		n++;
	}
	return n;
}

#define TEXT(word, value)     \
	if (is(name, word)) { \
		return value; \
	}
#define NUMBER(word, value) TEXT(word, decimal(value))
#define FIELD(member) NUMBER(#member, st.member)

static const char *status_value(const char *name)
{
	static struct route_status st;

	route_status(the_route(), &st);
	TEXT("phase", route_phase_name(st.phase))
	TEXT("held", or_none(st.held))
	TEXT("command", or_none(st.command))
	TEXT("error", kv_status_name(st.error.status))
	FIELD(saved)
	FIELD(end_index)
	FIELD(hold)
	FIELD(held_keys)
	FIELD(foreign)
	FIELD(quarantine)
	FIELD(paused)
	FIELD(paused_since_ms)
	FIELD(counters.conflicts)
	FIELD(counters.reconciles)
	FIELD(counters.unknown)
	script_fail("unknown value '%s'", name);
}

/* The result is valid until the next call. */
static const char *value_of(const char *name)
{
	if (name[0] == '/') {
		return target_value(name);
	}
	if (after(name, "count:") != NULL) {
		return decimal(target_count(after(name, "count:")));
	}
	if (after(name, "log:") != NULL) {
		return decimal(times_logged(after(name, "log:")));
	}
	TEXT("answer", kv_status_name(story.command.err.status))
	TEXT("answer.text", story.command.err.text)
	NUMBER("now", PART(sched)->now_ms)
	NUMBER("reconciled", the_world()->reconciles > 0)
	NUMBER("source.index", PART(source)->index)
	NUMBER("target.index", PART(target)->index)
	NUMBER("target.held_writes", PART(target)->held_writes)
	NUMBER("target.has_late_writes",
	       !list_empty(&PART(target)->late_writes))
	NUMBER("stores.scans", PART(counts)->scans)
	NUMBER("stores.pages_lost", PART(counts)->pages_lost)
	NUMBER("stores.refused", PART(counts)->refused)
	NUMBER("stores.kept_equal", PART(counts)->kept_equal)
	NUMBER("stores.guards_failed", PART(counts)->guards_failed)
	return status_value(name);
}

static bool compare(const char *actual, const char *op, const char *wanted)
{
	if (is(op, "=")) {
		return is(actual, wanted);
	}
	if (is(op, "!=")) {
		return !is(actual, wanted);
	}
	if (is(op, "contains")) {
		return strstr(actual, wanted) != NULL;
	}
	if (is(op, ">")) {
		return number(actual) > number(wanted);
	}
	if (is(op, ">=")) {
		return number(actual) >= number(wanted);
	}
	if (is(op, "<=")) {
		return number(actual) <= number(wanted);
	}
	script_fail("unknown comparison '%s'", op);
}

/* Of "VALUE OP TEXT and ...": the first value that is not as stated, or NULL.
 */
static const char *first_mismatch(const struct statement *st)
{
	if (st->n % 4 != 0) {
		script_fail("a condition is incomplete");
	}
	for (unsigned i = 0; i < st->n; i += 4) {
		if (i > 0 && !is(st->word[i], "and")) {
			script_fail("unknown word '%s'", st->word[i]);
		}
		if (!compare(value_of(st->word[i + 1]), st->word[i + 2],
			     st->word[i + 3])) {
			return st->word[i + 1];
		}
	}
	return NULL;
}

static void do_expect(const struct statement *st)
{
	const char *name = first_mismatch(st);

	if (name != NULL) {
		script_fail("%s is '%s'", name, value_of(name));
	}
}

static void do_until(const struct statement *st)
{
	for (unsigned i = 0; i < STEPS_MAX && first_mismatch(st) != NULL; i++) {
		one_step();
	}
	do_expect(st);
}

/* ---- the stores ---- */

/* "/k08..11" stands for /k08, /k09, /k10 and /k11. */
struct range {
	int prefix, digits; /* lengths */
	uint64_t first, last;
};

static struct range range_of(const char *text)
{
	const char *dots = strstr(text, "..");
	const char *first = dots;
	struct range r = {.prefix = (int)strlen(text)};

	if (dots == NULL) {
		return r;
	}
	while (first > text && isdigit((unsigned char)first[-1])) {
		first--;
	}
	r.prefix = (int)(first - text);
	r.digits = (int)(dots - first);
	r.first = strtoull(first, NULL, 10);
	r.last = number(dots + 2);
	if (r.digits == 0 || r.last < r.first) {
		script_fail("'%s' is not a range", text);
	}
	return r;
}

/* Puts the keys, or deletes them if the value is NULL. */
static void write_keys(struct fake_world *f, const char *keys,
		       const char *value)
{
	enum fake_writer writer = FAKE_FOREIGN;
	struct range r = range_of(keys);

	if (f == PART(source)) {
		writer = FAKE_OWNER;
	}
	for (uint64_t i = r.first; i <= r.last; i++) {
		char key[MAX_WIDTH];
		/* For a single key this prints a 0 with no digits: nothing. */
		int n = snprintf(key, sizeof key, "%.*s%.*" PRIu64, r.prefix,
				 keys, r.digits, i);

		assert_in_range(n, 1, sizeof key - 1);
		if (story.in_transaction != f) {
			fake_begin(f);
		}
		if (value != NULL) {
			fake_put(f, slice_str(key), slice_str(value), writer);
		} else {
			fake_delete(f, slice_str(key), writer);
		}
		if (story.in_transaction != f) {
			fake_end(f);
		}
	}
}

#define SETTING(word, place, type)             \
	if (is(name, word)) {                  \
		(place) = (type)number(value); \
		return;                        \
	}

static void set_store(struct fake_world *f, const char *name, const char *value)
{
	SETTING("runs", f->kind.runs, bool)
	SETTING("silent", f->kind.silent, bool)
	SETTING("keeps_equal", f->kind.keeps_equal, bool)
	SETTING("latency", f->kind.latency, unsigned)
	SETTING("shuffle", f->shuffle, bool)
	SETTING("holds_writes", f->holds_writes, bool)
	SETTING("refused", f->faults.refused, unsigned)
	SETTING("lost_write", f->faults.lost_write, unsigned)
	if (is(name, "identity")) {
		assert_true(strlen(value) < sizeof f->identity);
		memcpy(f->identity, value, strlen(value) + 1);
	} else if (is(name, "fate") && is(value, "later")) {
		f->fate = FATE_LATER;
	} else {
		script_fail("unknown setting '%s %s'", name, value);
	}
}

static bool says(const struct statement *st, const char *word,
		 unsigned arguments)
{
	return is(st->word[0], word) && st->n == 1 + arguments;
}

static void drop_word(struct statement *st)
{
	assert_true(st->n > 1);
	st->n--;
	memmove(st->word, st->word + 1, st->n * sizeof st->word[0]);
}

static void do_store(struct fake_world *f, struct statement *st)
{
	drop_word(st);
	if (says(st, "put", 2)) {
		write_keys(f, st->word[1], st->word[2]);
	} else if (says(st, "delete", 1)) {
		write_keys(f, st->word[1], NULL);
	} else if (says(st, "deny", 1)) {
		fake_close(f, slice_str(st->word[1]));
	} else if (says(st, "begin", 0)) {
		fake_begin(f);
		story.in_transaction = f;
	} else if (says(st, "commit", 0)) {
		fake_end(f);
		story.in_transaction = NULL;
	} else if (says(st, "disconnect", 0)) {
		fake_cut(f);
	} else if (says(st, "compact", 0)) {
		fake_compact(f, f->index);
	} else if (says(st, "compact", 1)) {
		fake_compact(f, number(st->word[1]));
	} else if (says(st, "restore", 1)) {
		fake_restore(f, number(st->word[1]), false);
	} else if (says(st, "rewind", 1)) {
		fake_rewind(f, number(st->word[1]));
	} else if (says(st, "replace", 0)) {
		fake_restore(f, 0, true);
	} else if (says(st, "set", 2)) {
		set_store(f, st->word[1], st->word[2]);
	} else {
		script_fail("unknown word '%s', or wrong number of arguments",
			    st->word[0]);
	}
}

/* ---- the route ---- */

static struct conf_max_delete max_delete_of(const char *text)
{
	if (is(text, "default")) {
		return (struct conf_max_delete){CONF_FUSE_DEFAULT, 0};
	}
	if (is(text, "100%")) {
		return (struct conf_max_delete){CONF_FUSE_PERCENT, 100};
	}
	return (struct conf_max_delete){CONF_FUSE_COUNT,
					(unsigned)number(text)};
}

static void do_set(const char *name, const char *value)
{
	SETTING("one_shot", the_world()->one_shot, bool)
	SETTING("reconciled", the_world()->reconciles, unsigned)
	SETTING("hurry", PART(sched)->hurry, unsigned)
	SETTING("target_max_value", (*PART(to))->caps.max_value, unsigned)
	if (is(name, "relists")) {
		if (number(value) != 0) {
			source_relists(the_world());
		}
	} else if (is(name, "max_delete")) {
		PART(conf)->max_delete = max_delete_of(value);
	} else if (is(name, "conflict") && is(value, "stop")) {
		PART(conf)->conflict = CONF_STOP;
	} else {
		script_fail("unknown setting '%s %s'", name, value);
	}
}

static enum route_order order_of(const struct statement *st)
{
	if (says(st, "pause", 0)) {
		return ROUTE_ORDER_PAUSE;
	}
	if (says(st, "resume", 0)) {
		return ROUTE_ORDER_RESUME;
	}
	if (says(st, "reconcile", 0)) {
		return ROUTE_ORDER_RECONCILE;
	}
	if (says(st, "cancel", 0)) {
		return ROUTE_ORDER_CANCEL;
	}
	if (says(st, "release", 0) || says(st, "release", 1)) {
		return ROUTE_ORDER_RELEASE;
	}
	script_fail("unknown command '%s'", st->word[0]);
}

static void answered_cb(struct route_command *c)
{
	(void)c;
	story.answers++;
}

/* A command is answered once, and never from within the call. */
static void do_try(struct statement *st)
{
	struct route_command *c = &story.command;

	drop_word(st);
	*c = (struct route_command){.order = order_of(st), .done = answered_cb};
	if (c->order == ROUTE_ORDER_RELEASE) {
		c->hold = number(st->n == 2 ? st->word[1] : value_of("hold"));
	}
	route_command(the_route(), c);
	assert_int_equal(story.answers, story.commands);
	story.commands++;
	for (unsigned i = 0; i < STEPS_MAX && story.answers < story.commands;
	     i++) {
		one_step();
	}
	assert_int_equal(story.answers, story.commands);
}

static void log_cb(void *ctx, const char *line, size_t n)
{
	size_t used = strlen(story.log);

	(void)ctx;
	if (used + n < sizeof story.log) {
		memcpy(story.log + used, line, n);
		story.log[used + n] = '\0';
	}
}

static void do_lab(void)
{
	world_finish(the_world());
	story.world = NULL;
	story.lab = test_calloc(1, sizeof *story.lab);
	log_set_level(LOG_LEVEL_INFO);
	log_set_format(LOG_FORMAT_TEXT);
	log_set_sink(log_cb, NULL);
	lab_init(story.lab,
		 &(struct lab_kind){.told = true, .atomic = true, .at = true});
}

static bool run_lab_word(struct lab *lab, const struct statement *st)
{
	if (says(st, "start", 0)) {
		story.log[0] = '\0';
		lab_start(lab);
	} else if (says(st, "settle", 0)) {
		assert_true(lab_rest(lab));
	} else if (says(st, "crash", 0)) {
		lab_crash(lab);
	} else {
		return false;
	}
	return true;
}

static bool run_world_word(struct world *world, const struct statement *st)
{
	if (says(st, "start", 0)) {
		start(world);
	} else if (says(st, "settle", 0)) {
		settle(world);
	} else if (says(st, "stop", 0)) {
		stop(world);
	} else if (says(st, "lab", 0)) {
		do_lab();
	} else {
		return false;
	}
	return true;
}

/* ---- stories ---- */

/* The number of the run is read like an odometer, with a wheel for each `vary`.
 */
static void do_vary(const char *name, const char *values)
{
	struct range r = range_of(values);
	uint64_t n = r.last - r.first + 1;

	assert_int_equal(r.prefix, 0);
	add_variable(name, decimal(r.first + story.run / story.runs % n));
	story.runs *= n;
}

static void do_repeat(struct statement *st)
{
	uint64_t times = number(st->word[1]);

	drop_word(st);
	drop_word(st);
	for (uint64_t i = 0; i < times; i++) {
		struct statement copy = *st;

		run_statement(&copy);
	}
}

static bool run_builtin(struct statement *st)
{
	const char *word = st->word[0];

	if (is(word, "source")) {
		do_store(PART(source), st);
	} else if (is(word, "target")) {
		do_store(PART(target), st);
	} else if (is(word, "expect")) {
		do_expect(st);
	} else if (is(word, "until")) {
		do_until(st);
	} else if (is(word, "repeat")) {
		do_repeat(st);
	} else if (is(word, "try")) {
		do_try(st);
	} else if (is(word, "ctl")) {
		do_try(st);
		assert_string_equal(story.command.err.text, "");
		assert_int_equal(story.command.err.status, KV_OK);
	} else if (says(st, "set", 2)) {
		do_set(st->word[1], st->word[2]);
	} else if (says(st, "let", 3) && is(st->word[2], "=")) {
		add_variable(st->word[1], value_of(st->word[3]));
	} else if (says(st, "vary", 2)) {
		do_vary(st->word[1], st->word[2]);
	} else if (says(st, "reconcile", 0)) {
		route_reconcile(the_route());
	} else if (says(st, "step", 1)) {
		for (uint64_t n = number(st->word[1]); n > 0; n--) {
			one_step();
		}
	} else if (says(st, "wait", 1)) {
		uint64_t end = PART(sched)->now_ms + number(st->word[1]);

		while (PART(sched)->now_ms < end) {
			one_step();
		}
	} else if (story.lab != NULL) {
		return run_lab_word(story.lab, st);
	} else {
		return run_world_word(story.world, st);
	}
	return true;
}

static void begin_run(uint64_t run)
{
	memset(&story, 0, sizeof story);
	story.run = run;
	story.runs = 1;
	story.world = world_init();
}

static void end_run(void)
{
	if (story.lab != NULL) {
		lab_finish(story.lab);
		region_free(&story.lab->region);
		log_set_sink(NULL, NULL);
		test_free(story.lab);
	} else {
		world_finish(story.world);
	}
	assert_int_equal(story.answers, story.commands);
	script.n_variables = 0;
}

static const struct statement no_call;
static glob_t paths;

static void play(unsigned heading)
{
	uint64_t run = 0;

	note_line(0, heading);
	print_message("%s", script.where);
	do {
		begin_run(run++);
		run_section(heading, &no_call);
		end_run();
	} while (run < story.runs);
}

static void every_story_holds(void **state)
{
	(void)state;
	for (size_t i = 0; i < paths.gl_pathc; i++) {
		unsigned played = 0;

		script_load(paths.gl_pathv[i]);
		for (unsigned line = 0; line < script.n_lines; line++) {
			if (after(script.lines[line], "== ") != NULL) {
				play(line);
				played++;
			}
		}
		assert_true(played > 0);
	}
	script.where[0] = '\0';
}

static void expect_failure(const char *line)
{
	expect_assert_failure(run_line(line, &no_call));
}

static void a_mistake_in_a_script_fails(void **state)
{
	static const char *const mistakes[] = {
	    "setle",
	    "settle now",
	    "source putt /a 1",
	    "source put /k5..3 1",
	    "source put /a 'open",
	    "set colour red",
	    "ctl paws",
	    "step $unset",
	    "wait 2x",
	    "expect",
	    "expect phaze != HELD",
	    "expect /a == 1",
	    "expect /a = 1 or /a = 1",
	    "expect /a = 1 and /a = 2",
	    "expect /a != 1",
	    "expect /a contains 2",
	    "expect /a > 1",
	    "expect /a >= 2",
	    "expect /a <= 0",
	    "until /a = none",
	};

	(void)state;
	begin_run(0);
	run_line("source put /a 1; start; settle; expect /a = 1", &no_call);
	for (size_t i = 0; i < KV_COUNT(mistakes); i++) {
		expect_failure(mistakes[i]);
	}
	end_run();
}

/* Also the handler for an assertion that fails in the product. */
static void print_place(int signal_number)
{
	ssize_t n = write(STDERR_FILENO, script.where, strlen(script.where));

	(void)n;
	(void)signal_number;
}

/* Runs at exit, since cmocka does not return after a story has failed. */
static void print_failure(void)
{
	print_place(0);
	for (unsigned i = 0; i < script.n_variables; i++) {
		print_error("$%s = %s\n", script.variables[i].name,
			    script.variables[i].value);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_mistake_in_a_script_fails),
	    cmocka_unit_test(every_story_holds),
	};
	const char *pattern = argc > 1 ? argv[1] : KVTEST_STORIES "/*.story";
	struct sigaction on_abort = {.sa_handler = print_place};
	int failed;

	if (glob(pattern, 0, NULL, &paths) != 0) {
		print_error("no script matches %s\n", pattern);
		return 1;
	}
	(void)atexit(print_failure);
	(void)sigaction(SIGABRT, &on_abort, NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	globfree(&paths);
	return failed;
}
