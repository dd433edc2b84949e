/* program.c: runs kvmirror as a child process, and reads its status. */
#include "tests/lib/integration/program.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ARGS_MAX = 24, ONCE_MS = 240000 };

/* Spares the programs that are started from here on the checks of leaks and of
 * global variables. Each takes as long as a short run: see fixtures/lib.sh. */
static void spare_checks(void)
{
	static const char off[] = ":detect_leaks=0:report_globals=0";
	const char *options = getenv("ASAN_OPTIONS");
	char *more;

	if (options == NULL || strstr(options, off) != NULL) {
		return;
	}
	if (asprintf(&more, "%s%s", options, off) < 0 ||
	    setenv("ASAN_OPTIONS", more, 1) != 0) {
		abort();
	}
	free(more);
}

const char *program_checked(void)
{
	const char *path = getenv("KVMIRROR");

	spare_checks();
	return path == NULL || *path == '\0' ? "kvmirror" : path;
}

const char *program_path(void)
{
	const char *path = getenv("KVMIRROR_RELEASE");

	return path == NULL || *path == '\0' ? program_checked() : path;
}

void program_tell(const struct program *p)
{
	char *log = temp_read(p->log);
	size_t n = log == NULL ? 0 : strlen(log);

	fprintf(stderr, "the end of %s:\n%s\n", p->log,
		n == 0	   ? "(empty)"
		: n > 4000 ? log + n - 4000
			   : log);
	free(log);
}

/* argv: what is there, and `more` behind it. */
static void add_more(const char **argv, const char *const *more)
{
	size_t n = 0;

	while (argv[n] != NULL) {
		n++;
	}
	for (; more != NULL && *more != NULL; more++) {
		PRE(n + 1 < ARGS_MAX);
		argv[n++] = *more;
	}
}

void program_start(struct program *p, const char *const *argv)
{
	PRE(p->pid <= 0);
	if (p->points != NULL && setenv("KVMIRROR_POINTS", p->points, 1) != 0) {
		abort();
	}
	p->pid = process_start(argv, p->log);
	(void)unsetenv("KVMIRROR_POINTS");
	if (p->pid <= 0) {
		fprintf(stderr, "%s cannot be started\n", p->path);
		abort();
	}
}

void program_follow(struct program *p, const char *const *more)
{
	const char *argv[ARGS_MAX] = {p->path,	 "sync",     p->source,
				      p->target, "--follow", "--state",
				      p->state};

	add_more(argv, more);
	program_start(p, argv);
}

static void ended_by_itself(const struct program *p, int code)
{
	program_tell(p);
	fprintf(stderr, "%s ended by itself with %d\n", p->path, code);
	abort();
}

void program_alive(struct program *p)
{
	int code;

	PRE(p->pid > 0);
	if (process_wait(p->pid, 0, &code)) {
		ended_by_itself(p, code);
	}
}

bool program_was_killed(struct program *p)
{
	int code;

	PRE(p->pid > 0 && p->points != NULL);
	if (!process_wait(p->pid, 0, &code)) {
		return false;
	}
	if (code != 128 + SIGKILL) {
		ended_by_itself(p, code);
	}
	p->pid = 0;
	return true;
}

static void never_reached(const struct program *p)
{
	program_tell(p);
	fprintf(stderr, "%s does not reach %s\n", p->path, p->points);
	abort();
}

void program_await_kill(struct program *p)
{
	unsigned long long end = process_clock() + ONCE_MS;

	while (!program_was_killed(p)) {
		if (process_clock() > end) {
			never_reached(p);
		}
		process_nap();
	}
}

void program_await_stop(struct program *p)
{
	PRE(p->pid > 0 && p->points != NULL);
	if (!process_stopped(p->pid, ONCE_MS)) {
		program_alive(p);
		never_reached(p);
	}
}

void program_kill(struct program *p)
{
	if (p->pid > 0) {
		program_alive(p);
		process_kill(p->pid);
		p->pid = 0;
	}
}

int program_stop(struct program *p)
{
	int code;

	program_alive(p);
	code = process_stop(p->pid);
	p->pid = 0;
	return code;
}

int program_once_with(struct program *p, const char *const *more)
{
	const char *argv[ARGS_MAX] = {p->path,	 "sync",    p->source,
				      p->target, "--state", p->state};

	add_more(argv, more);
	return process_run(argv, p->log, ONCE_MS);
}

int program_once(struct program *p)
{
	return program_once_with(p, NULL);
}

int program_diff_with(struct program *p, const char *const *more)
{
	const char *argv[ARGS_MAX] = {p->path, "diff", p->source, p->target};

	add_more(argv, more);
	return process_run(argv, p->log, ONCE_MS);
}

int program_diff(struct program *p, bool owned)
{
	const char *more[] = {"--owned", "--state", p->state, NULL};

	return program_diff_with(p, owned ? more : NULL);
}

int program_wait(struct program *p)
{
	const char *argv[] = {p->path,	 "wait",   "sync",
			      "--state", p->state, NULL};

	return process_run(argv, p->log, ONCE_MS);
}

static long long number(json_t *route, const char *name)
{
	json_t *v = json_object_get(route, name);

	return json_is_integer(v) ? json_integer_value(v) : -1;
}

static bool take_status(const char *text, struct program_status *st)
{
	json_t *all = json_loads(text, 0, NULL);
	json_t *route = json_array_get(json_object_get(all, "routes"), 0);
	const char *phase = json_string_value(json_object_get(route, "phase"));
	bool ok = phase != NULL;

	if (ok) {
		(void)snprintf(st->phase, sizeof st->phase, "%s", phase);
		st->conflicts = number(route, "conflicts");
		st->quarantine = number(route, "quarantine");
		st->foreign = number(route, "foreign");
		st->keys = number(route, "keys");
		st->intents = number(route, "intents");
		st->seeded = json_is_true(json_object_get(route, "seeded"));
		st->held = json_is_string(json_object_get(route, "held"));
		st->reconciles =
		    number(json_object_get(route, "counters"), "reconciles");
	}
	json_decref(all);
	return ok;
}

/* `status` and its arguments: what it prints, or NULL when it fails. The
 * release build does it in a tenth of the time. */
static char *ask_status(struct program *p, const char *const *more)
{
	char file[TEMP_PATH_MAX + 16];
	const char *argv[ARGS_MAX] = {program_path(), "status", "--state",
				      p->state};
	char *text;

	add_more(argv, more);
	(void)snprintf(file, sizeof file, "%s.status", p->state);
	(void)remove(file);
	if (process_run(argv, file, ONCE_MS) != 0) {
		return NULL;
	}
	text = temp_read(file);
	return text == NULL ? strdup("") : text;
}

bool program_status(struct program *p, struct program_status *st)
{
	const char *json[] = {"--json", NULL};
	char *text = ask_status(p, json);
	bool ok = text != NULL && take_status(text, st);

	free(text);
	return ok;
}

char *program_list(struct program *p, const char *what, bool json)
{
	const char *more[] = {"--list", what, json ? "--json" : NULL, NULL};
	char *text = ask_status(p, more);

	if (text == NULL) {
		program_tell(p);
		fprintf(stderr, "status --list %s fails\n", what);
		abort();
	}
	return text;
}

size_t program_log_size(const struct program *p)
{
	char *log = temp_read(p->log);
	size_t n = log == NULL ? 0 : strlen(log);

	free(log);
	return n;
}

bool program_logged(const struct program *p, size_t since, const char *text)
{
	char *log = temp_read(p->log);
	bool is = log != NULL && strlen(log) >= since &&
		  strstr(log + since, text) != NULL;

	free(log);
	return is;
}
