/* program.h: the program under test as a child: following in the background,
 * or once, to its end; and what `status --json` says. */
#ifndef KV_TEST_PROGRAM_H
#define KV_TEST_PROGRAM_H

#include "tests/fixtures/process.h"
#include "tests/fixtures/temp.h"

/* A route that is mirrored. */
struct program {
	const char *path; /* program_path(), program_checked() */
	const char *source;
	const char *target;
	char state[TEMP_PATH_MAX];
	char log[TEMP_PATH_MAX]; /* what it writes goes here */
	pid_t pid;		 /* 0: does not run */
	/* KVMIRROR_POINTS (store/base/point.h) when it starts; NULL: none */
	const char *points;
};

/* A release build where there is one ($KVMIRROR_RELEASE, $KVMIRROR). */
const char *program_path(void);
/* As this build is, with its sanitizers ($KVMIRROR). */
const char *program_checked(void);

/* Runs argv in the background. */
void program_start(struct program *p, const char *const *argv);
/* `sync SOURCE TARGET --follow --state F` and the further options. */
void program_follow(struct program *p, const char *const *more);
/* It runs, and has not ended by itself: else the test ends. */
void program_alive(struct program *p);
void program_kill(struct program *p);
/* Has it ended at a point that kills it? True: yes, and it does not run. */
bool program_was_killed(struct program *p);
/* Wait until it has ended at a point, or stands still at one; process_thaw lets
 * it go on. */
void program_await_kill(struct program *p);
void program_await_stop(struct program *p);
/* SIGTERM; the exit code. */
int program_stop(struct program *p);

/* `sync SOURCE TARGET --state F`: the exit code. With further options, or NULL.
 */
int program_once(struct program *p);
int program_once_with(struct program *p, const char *const *more);

/* `diff SOURCE TARGET`, with --owned and the state when asked for: the exit
 * code, what it printed in the log. */
int program_diff(struct program *p, bool owned);
int program_diff_with(struct program *p, const char *const *more);

/* `wait` for the route of the agent that runs: the exit code. */
int program_wait(struct program *p);

struct program_status {
	char phase[32];
	long long conflicts, quarantine, foreign, keys, intents;
	bool held;
	bool seeded; /* the first copy is complete */
	long long reconciles;
};
/* False: there is nothing yet that could be read. */
bool program_status(struct program *p, struct program_status *st) KV_MUSTCHECK;

/* What `status --list WHAT` (with JSON) prints; free it. */
char *program_list(struct program *p, const char *what, bool json);

/* How long the log is; is this text in what came since? */
size_t program_log_size(const struct program *p);
bool program_logged(const struct program *p, size_t since, const char *text);

/* The end of the log, on standard error. */
void program_tell(const struct program *p);

#endif /* KV_TEST_PROGRAM_H */
