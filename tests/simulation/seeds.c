/* seeds.c: parses a simulation's command line, and runs its seeds. */
#include "seeds.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "state/state.h"
#include "store/base/log.h"
#include "tests/lib/long_run.h"

#define HUNG_SECONDS 60

enum { EXIT_USAGE = 2, EXIT_BROKEN = 3 };

struct options {
	uint64_t from, to;
	uint64_t enough; /* 0: all seeds run */
	unsigned plant;
	bool verbose, coverage, keep_going, expect_found, repeat;
	char replay[256]; /* the options that change what a seed does */
};

struct seeds {
	const struct simulation *sim;
	struct options opt;
	FILE *out;
	struct sim_mem mem;
	struct region region;
	uint8_t *fresh_state;
	size_t fresh_state_n;
	uint64_t *counts; /* shared with the processes of seeds */
	uint64_t ran, failed;
};

/* ---- signals ------------------------------------------------------------- */

/* Prepared before each seed, for the signal handler. */
static char seed_line[32], replay_line[384];

/* The sanitizers end with SIGABRT, so that the handler names the seed. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
	return "abort_on_error=1:detect_leaks=0";
}

const char *__ubsan_default_options(void);
const char *__ubsan_default_options(void)
{
	return "abort_on_error=1:print_stacktrace=1";
}

static void write_error(const char *text)
{
	(void)!write(STDERR_FILENO, text, strlen(text));
}

static void on_signal(int sig)
{
	write_error(seed_line);
	if (sig == SIGALRM) {
		write_error("it does not end\n");
	} else if (sig == SIGABRT) {
		write_error("aborted\n");
	} else {
		write_error("crashed\n");
	}
	write_error(replay_line);
	_exit(128 + sig);
}

static void name_seed(const struct seeds *s, uint64_t number)
{
	(void)snprintf(seed_line, sizeof seed_line,
		       "seed %llu: ", (unsigned long long)number);
	(void)snprintf(replay_line, sizeof replay_line,
		       "  replay: %s%s --seed %llu --verbose\n", s->sim->name,
		       s->opt.replay, (unsigned long long)number);
}

/* ---- runs ---------------------------------------------------------------- */

uint64_t seeds_outcome(const struct sim_sched *sched)
{
	return sched->steps * 1000003 + sched->now_ms;
}

/* How a planted bug shows is of interest only in a trace. */
static bool reports_failures(const struct options *o)
{
	return o->plant == 0 || o->verbose;
}

static uint64_t run_once(struct seeds *s, uint64_t number)
{
	struct seeds_run seed = {
	    .number = number,
	    .plant = s->opt.plant,
	    .counts = s->counts,
	    .mem = &s->mem,
	    .region = &s->region,
	    .fresh_state = slice_of(s->fresh_state, s->fresh_state_n)};
	uint64_t outcome;

	trace_begin(s->opt.verbose ? s->out : NULL);
	sim_mem_apart(&s->mem, false);
	outcome = s->sim->run(&seed);
	trace_set_clock(NULL);
	sim_mem_drop(&s->mem);
	region_reset(&s->region);
	return outcome;
}

static bool run_here(struct seeds *s, uint64_t number)
{
	uint64_t outcome;

	name_seed(s, number);
	outcome = run_once(s, number);
	if (s->opt.repeat && !run_failed() && run_once(s, number) != outcome) {
		run_fail("two runs of it differ");
	}
	if (run_failed() && reports_failures(&s->opt)) {
		(void)fprintf(s->out, "%s%s\n%s", seed_line, run_failure(),
			      replay_line);
	}
	(void)fflush(s->out);
	return !run_failed();
}

static void silence_stderr(void)
{
	int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	if (null >= 0) {
		(void)dup2(null, STDERR_FILENO);
		(void)close(null);
	}
}

static bool run_in_child(struct seeds *s, uint64_t number)
{
	int status = 0;
	pid_t pid;

	(void)fflush(NULL);
	pid = fork();
	if (pid == 0) {
		if (!reports_failures(&s->opt)) {
			silence_stderr();
		}
		alarm(HUNG_SECONDS);
		_exit(run_here(s, number) ? EXIT_SUCCESS : EXIT_FAILURE);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid) {
		perror("fork");
		exit(EXIT_BROKEN);
	}
	return WIFEXITED(status) && WEXITSTATUS(status) == EXIT_SUCCESS;
}

/* A seed that fails anyway has not found the planted bug. */
static bool fails_without_plant(struct seeds *s, uint64_t number)
{
	unsigned plant = s->opt.plant;
	bool ok;

	s->opt.plant = 0;
	ok = run_in_child(s, number);
	s->opt.plant = plant;
	return !ok;
}

static bool counts_excuse(const char *counter)
{
	return slice_starts(slice_str(counter), slice_str("excused_"));
}

/* Does --coverage still wait for this counter? */
static bool is_missing(const struct seeds *s, size_t counter)
{
	const struct simulation *sim = s->sim;

	if (s->counts[counter] > 0 || counts_excuse(sim->counters[counter])) {
		return false;
	}
	return sim->must_happen == NULL ||
	       sim->must_happen(sim->counters[counter]);
}

static bool has_run_enough(const struct seeds *s)
{
	if (s->opt.enough == 0 || s->ran < s->opt.enough || is_long_run()) {
		return false;
	}
	for (size_t i = 0; s->opt.coverage && i < s->sim->n_counters; i++) {
		if (is_missing(s, i)) {
			return false;
		}
	}
	return true;
}

static void run_all(struct seeds *s)
{
	const struct options *o = &s->opt;
	bool survives = o->keep_going || o->plant != 0;
	/* A replay stays in this process, where a debugger sees it. */
	bool forks = survives && !(o->verbose && o->from == o->to);

	for (uint64_t number = o->from; number <= o->to; number++) {
		bool ok = forks ? run_in_child(s, number) : run_here(s, number);

		if (!ok && o->expect_found && o->plant != 0) {
			ok = fails_without_plant(s, number);
		}
		s->ran++;
		s->failed += !ok;
		if (!ok && (!survives || o->expect_found)) {
			return;
		}
		if (has_run_enough(s)) {
			return;
		}
	}
}

/* ---- the verdict --------------------------------------------------------- */

static void print_counts(const struct seeds *s)
{
	(void)fprintf(s->out, "%llu seeds, %llu failed\n",
		      (unsigned long long)s->ran,
		      (unsigned long long)s->failed);
	for (size_t i = 0; i < s->sim->n_counters; i++) {
		(void)fprintf(s->out, "  %-32s %llu\n", s->sim->counters[i],
			      (unsigned long long)s->counts[i]);
	}
}

static bool is_covered(const struct seeds *s)
{
	const struct simulation *sim = s->sim;
	bool covered = true;

	for (size_t i = 0; i < sim->n_counters; i++) {
		if (is_missing(s, i)) {
			(void)fprintf(s->out, "never happened: %s\n",
				      sim->counters[i]);
			covered = false;
		}
	}
	return covered;
}

static bool verdict(const struct seeds *s)
{
	const struct options *o = &s->opt;

	if (o->plant != 0) {
		(void)fprintf(s->out,
			      "planted bug %s: found by %llu of the seeds "
			      "%llu..%llu\n",
			      s->sim->plants[o->plant],
			      (unsigned long long)s->failed,
			      (unsigned long long)o->from,
			      (unsigned long long)(o->from + s->ran - 1));
	} else {
		print_counts(s);
	}
	if (o->expect_found) {
		return s->failed > 0;
	}
	return s->failed == 0 && (!o->coverage || is_covered(s));
}

/* ---- the command line ---------------------------------------------------- */

static bool parse_seeds(const char *text, struct options *o)
{
	char *end;

	o->from = strtoull(text, &end, 10);
	o->to = o->from;
	if (strncmp(end, "..", 2) == 0) {
		o->to = strtoull(end + 2, &end, 10);
	}
	return *end == '\0' && o->from > 0 && o->from <= o->to;
}

static bool parse_enough(const char *text, struct options *o)
{
	char *end;

	o->enough = strtoull(text, &end, 10);
	return *end == '\0' && o->enough > 0;
}

static bool parse_plant(struct seeds *s, const char *name)
{
	for (unsigned i = 0; i < s->sim->n_plants; i++) {
		if (strcmp(name, s->sim->plants[i]) == 0) {
			s->opt.plant = i;
			return true;
		}
	}
	return false;
}

static bool parse_flag(const char *arg, struct options *o)
{
	const struct {
		const char *name;
		bool *value;
	} flags[] = {{"--verbose", &o->verbose},
		     {"--coverage", &o->coverage},
		     {"--keep-going", &o->keep_going},
		     {"--expect-found", &o->expect_found},
		     {"--repeat", &o->repeat}};

	for (size_t i = 0; i < KV_COUNT(flags); i++) {
		if (strcmp(arg, flags[i].name) == 0) {
			*flags[i].value = true;
			return true;
		}
	}
	return false;
}

static void add_to_replay(struct options *o, const char *arg)
{
	size_t n = strlen(o->replay);

	(void)snprintf(o->replay + n, sizeof o->replay - n, " %s", arg);
}

/* Returns how many arguments the option has used; 0: it is wrong. */
static int parse_option(struct seeds *s, const char *arg, const char *next)
{
	int used = 0;

	if (parse_flag(arg, &s->opt)) {
		return 1;
	}
	if (strcmp(arg, "--seeds") == 0 || strcmp(arg, "--seed") == 0) {
		return parse_seeds(next, &s->opt) ? 2 : 0;
	}
	if (strcmp(arg, "--enough") == 0) {
		return parse_enough(next, &s->opt) ? 2 : 0;
	}
	if (strcmp(arg, "--plant") == 0) {
		used = parse_plant(s, next) ? 2 : 0;
	} else if (s->sim->option != NULL) {
		used = s->sim->option(arg, next);
	}
	add_to_replay(&s->opt, arg);
	if (used == 2) {
		add_to_replay(&s->opt, next);
	}
	return used;
}

static bool parse(struct seeds *s, int argc, char **argv)
{
	for (int i = 1; i < argc;) {
		const char *next = i + 1 < argc ? argv[i + 1] : "";
		int used = parse_option(s, argv[i], next);

		if (used == 0) {
			(void)fprintf(stderr, "%s: wrong option or value: %s\n",
				      s->sim->name, argv[i]);
			return false;
		}
		i += used;
	}
	return s->opt.from > 0;
}

static void print_usage(const struct simulation *sim)
{
	(void)fprintf(stderr,
		      "usage: %s --seeds A..B | --seed N  [--verbose] "
		      "[--coverage] [--keep-going]\n"
		      "       [--enough N] [--repeat] [--plant BUG] "
		      "[--expect-found] %s\n",
		      sim->name, sim->usage == NULL ? "" : sim->usage);
	for (size_t i = 1; i < sim->n_plants; i++) {
		(void)fprintf(stderr, "%s %s\n", i == 1 ? "bugs: " : "      ",
			      sim->plants[i]);
	}
}

/* ---- main ---------------------------------------------------------------- */

/* Loading a dump is much faster than creating the schema for each seed. */
static bool make_fresh_state(struct seeds *s)
{
	struct kv_err err = {0};
	struct state *st;
	uint8_t *bytes;

	if (state_open("", STATE_MEMORY, &st, &err) != KV_OK ||
	    state_dump(st, &bytes, &s->fresh_state_n, &err) != KV_OK) {
		(void)fprintf(stderr, "state: %s\n", err.text);
		return false;
	}
	s->fresh_state = malloc(s->fresh_state_n);
	if (s->fresh_state == NULL) {
		abort();
	}
	memcpy(s->fresh_state, bytes, s->fresh_state_n);
	kv_free(bytes);
	state_close(st);
	return true;
}

static bool set_up(struct seeds *s)
{
	size_t size = KV_MAX(s->sim->n_counters, 1) * sizeof *s->counts;

	s->counts = mmap(NULL, size, PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (s->counts == MAP_FAILED) {
		perror("mmap");
		return false;
	}
	(void)signal(SIGABRT, on_signal);
	(void)signal(SIGSEGV, on_signal);
	(void)signal(SIGALRM, on_signal);
	(void)setvbuf(s->out, NULL, _IOLBF, 0);
	log_set_level(s->opt.verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	log_set_format(LOG_FORMAT_TEXT);
	log_set_sink(trace_log, NULL);
	sim_mem_init(&s->mem, s->opt.verbose);
	return make_fresh_state(s);
}

int seeds_main(const struct simulation *sim, int argc, char **argv)
{
	struct seeds s = {.sim = sim, .out = stdout};
	int code = EXIT_BROKEN;

	if (!parse(&s, argc, argv)) {
		print_usage(sim);
		return EXIT_USAGE;
	}
	if (set_up(&s)) {
		run_all(&s);
		code = verdict(&s) ? EXIT_SUCCESS : EXIT_FAILURE;
	}
	kv_mem_set_hooks(NULL);
	region_free(&s.region);
	free(s.fresh_state);
	return code;
}
