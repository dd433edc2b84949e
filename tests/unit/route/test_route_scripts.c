/* test_route_scripts.c: plays the scripts in stories/, or those that match its
 * argument. stories/README.md describes the words. */
#include <glob.h>
#include <signal.h>
#include <unistd.h>

#include "tests/unit/route/story_checks.h"
#include "tests/unit/route/story_stores.h"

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

static void set_leases(struct world *w, const char *value)
{
	w->store_flags = STORE_LEASES;
	if (is(value, "keep")) {
		w->conf.leases = CONF_LEASES_KEEP;
	} else if (is(value, "skip")) {
		w->conf.leases = CONF_LEASES_SKIP;
	} else if (is(value, "drop")) {
		w->conf.leases = CONF_LEASES_DROP;
		w->store_flags = 0;
	} else {
		script_fail("unknown setting 'leases %s'", value);
	}
}

static void clear_globs(char ***globs, size_t *n)
{
	while (*n > 0) {
		kv_free((*globs)[--*n]);
	}
	kv_free(*globs);
	*globs = NULL;
}

static void do_set(const char *name, const char *value)
{
	struct kv_err err = {0};

	SETTING("one_shot", the_world()->one_shot, bool)
	SETTING("dry_run", the_world()->dry_run, bool)
	SETTING("reconciled", the_world()->reconciles, unsigned)
	SETTING("hurry", PART(sched)->hurry, unsigned)
	SETTING("target_max_value", (*PART(to))->caps.max_value, unsigned)
	SETTING("source_logins", (*PART(from))->logins, uint8_t)
	SETTING("max_writes", PART(conf)->max_writes, unsigned)
	SETTING("verify_rate", PART(conf)->verify_rate, unsigned)
	SETTING("verify_every", PART(conf)->verify_every_ms, uint64_t)
	if (is(name, "relists")) {
		if (number(value) != 0) {
			source_relists(the_world());
		}
	} else if (is(name, "max_delete")) {
		PART(conf)->max_delete = max_delete_of(value);
	} else if (is(name, "exclude") && is(value, "nothing")) {
		clear_globs(&PART(conf)->exclude, &PART(conf)->n_exclude);
	} else if (is(name, "leases")) {
		set_leases(the_world(), value);
	} else if (conf_route_set(PART(conf), name, value, &err) != KV_OK) {
		script_fail("cannot set '%s %s': %s", name, value, err.text);
	}
}

static enum route_order order_of(const struct statement *st)
{
	if (says(st, "pause", 0) || says(st, "pause", 1)) {
		return ROUTE_ORDER_PAUSE;
	}
	if (says(st, "resume", 0)) {
		return ROUTE_ORDER_RESUME;
	}
	if (says(st, "reconcile", 0)) {
		return ROUTE_ORDER_RECONCILE;
	}
	if (says(st, "verify", 0)) {
		return ROUTE_ORDER_VERIFY;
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
	if (says(st, "pause", 1)) {
		c->until_ms = number(st->word[1]);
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
	} else {
		story.is_log_full = true;
	}
}

static void do_lab(const char *variant)
{
	struct lab_kind kind = {.told = true, .atomic = true, .at = true};

	if (is(variant, "relists") || is(variant, "relists_leases")) {
		kind.told = false;
		kind.at = false;
		kind.leases = is(variant, "relists_leases");
	} else if (is(variant, "leases")) {
		kind.leases = true;
	} else if (!is(variant, "")) {
		script_fail("unknown lab '%s'", variant);
	}
	world_finish(the_world());
	story.world = NULL;
	story.lab = test_calloc(1, sizeof *story.lab);
	log_set_level(LOG_LEVEL_INFO);
	log_set_format(LOG_FORMAT_TEXT);
	log_set_sink(log_cb, NULL);
	lab_init(story.lab, &kind);
}

static bool run_lab_word(struct lab *lab, const struct statement *st)
{
	if (says(st, "start", 0)) {
		story.log[0] = '\0';
		story.is_log_full = false;
		lab_start(lab);
	} else if (says(st, "settle", 0)) {
		assert_true(lab_rest(lab));
	} else if (says(st, "crash", 0)) {
		lab_crash(lab);
	} else if (says(st, "stop", 0)) {
		lab_finish(lab);
		story.lab_finished = true;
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
		do_lab("");
	} else if (says(st, "lab", 1)) {
		do_lab(st->word[1]);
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
	set_variable(name, decimal(r.first + story.run / story.runs % n));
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

/* "while VALUE OP TEXT STATEMENT" */
static void do_while(struct statement *st)
{
	struct statement condition = *st;

	condition.n = 4;
	for (unsigned i = 0; i < condition.n; i++) {
		drop_word(st);
	}
	for (unsigned i = 0; first_mismatch(&condition) == NULL; i++) {
		struct statement copy = *st;

		if (i == STEPS_MAX) {
			script_fail("the loop does not end");
		}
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
	} else if (is(word, "while")) {
		do_while(st);
	} else if (is(word, "try")) {
		do_try(st);
	} else if (is(word, "ctl")) {
		do_try(st);
		assert_string_equal(story.command.err.text, "");
		assert_int_equal(story.command.err.status, KV_OK);
	} else if (says(st, "set", 2)) {
		do_set(st->word[1], st->word[2]);
	} else if (says(st, "let", 3) && is(st->word[2], "=")) {
		set_variable(st->word[1], value_of(st->word[3]));
	} else if (says(st, "vary", 2)) {
		do_vary(st->word[1], st->word[2]);
	} else if (says(st, "reconcile", 0)) {
		route_reconcile(the_route());
	} else if (says(st, "reload", 0)) {
		route_take_settings(the_route());
	} else if (says(st, "jump", 1)) {
		PART(sched)->now_ms += number(st->word[1]);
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
	struct conf_route conf = *PART(conf);

	if (story.lab != NULL) {
		if (!story.lab_finished) {
			lab_finish(story.lab);
		}
		region_free(&story.lab->region);
		log_set_sink(NULL, NULL);
		test_free(story.lab);
	} else {
		world_finish(story.world);
	}
	clear_globs(&conf.include, &conf.n_include);
	clear_globs(&conf.exclude, &conf.n_exclude);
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
	    "expect /a < 1",
	    "expect size:/a = 1",
	    "expect leased:/b = 0",
	    "source forget /b",
	    "lab large",
	    "while /a = 1 step 0",
	    "while /a = 1 expect /a = 2",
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
