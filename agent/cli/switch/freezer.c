/* freezer.c: runs the command of `cutover --freeze`. */
#include "agent/cli/switch/freezer.h"

#include <regex.h>
#include <signal.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "agent/cli/cli.h"
#include "agent/cli/clock.h"
#include "agent/cli/store/descend.h"

/* The command gets 2 s for each signal. */
#define PAUSE_MS 20
#define PAUSES 100
#define STRAY_BYTES_MAX 4

/* Does the command run the shell's `read`, as the manual's form for a person
 * does? */
static bool asks_person(const char *command)
{
	regex_t pattern;
	bool asks;

	if (regcomp(&pattern, "(^|[;&|({\"'\n]) *read([ ;]|$)",
		    REG_EXTENDED | REG_NOSUB) != 0) {
		return false;
	}
	asks = regexec(&pattern, command, 0, NULL, 0) == 0;
	regfree(&pattern);
	return asks;
}

/* Is the pending input too short for a command? Only its length is known
 * without consuming it. */
static bool has_stray_keys(void)
{
	int n = 0;

	return ioctl(STDIN_FILENO, FIONREAD, &n) == 0 &&
	       IN(1, n, STRAY_BYTES_MAX);
}

/* What was typed during the first comparison must not answer the question
 * whether the writers have stopped. A script may ask that too, so a stray Enter
 * is always discarded. Otherwise the input stays: it may be the shell's next
 * command, which starts the applications. A background job leaves the terminal
 * alone, because it would be stopped by SIGTTOU. */
static void discard_early_answer(const char *command)
{
	if (tcgetpgrp(STDIN_FILENO) == getpgrp() &&
	    (asks_person(command) || has_stray_keys())) {
		(void)tcflush(STDIN_FILENO, TCIFLUSH);
	}
}

static int start(struct freezer *f, const char *command, struct kv_err *err)
{
	char *const argv[] = {(char *)"sh", (char *)"-c", (char *)command,
			      NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t ignored;
	int rc;

	discard_early_answer(command);
	descend_adopt();
	/* What the command prints is not our result. */
	(void)posix_spawn_file_actions_init(&actions);
	(void)posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO,
					       STDOUT_FILENO);
	/* We ignore SIGPIPE, but the command's pipelines rely on it. */
	(void)sigemptyset(&ignored);
	(void)sigaddset(&ignored, SIGPIPE);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setsigdefault(&attributes, &ignored);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
	rc = posix_spawn(&f->pid, "/bin/sh", &actions, &attributes, argv,
			 environ);
	(void)posix_spawnattr_destroy(&attributes);
	(void)posix_spawn_file_actions_destroy(&actions);
	if (rc != 0) {
		return kv_fail(err, KV_NO_MEMORY,
			       "--freeze: cannot start the command: %s",
			       strerror(rc));
	}
	f->state = FREEZER_RUNS;
	return KV_OK;
}

int freezer_poll(struct freezer *f, const char *command, struct kv_err *err)
{
	int ended = 0;

	if (f->state == FREEZER_IDLE) {
		return start(f, command, err);
	}
	if (f->state != FREEZER_RUNS ||
	    waitpid(f->pid, &ended, WNOHANG) != f->pid) {
		return KV_OK;
	}
	if (WIFEXITED(ended) && WEXITSTATUS(ended) == 0) {
		f->state = FREEZER_DONE;
		return KV_OK;
	}
	f->state = FREEZER_FAILED;
	return kv_fail(err, KV_BROKEN, "--freeze: the command failed");
}

void freezer_end(struct freezer *f)
{
	pid_t ended;

	if (f->state != FREEZER_RUNS) {
		return;
	}
	f->state = FREEZER_FAILED;
	(void)descend_signal(SIGTERM);
	for (int i = 0; i < 2 * PAUSES; i++) {
		while ((ended = waitpid(-1, NULL, WNOHANG)) > 0) {
		}
		if (ended < 0) {
			return; /* no child is left */
		}
		if (i >= PAUSES) {
			(void)descend_signal(SIGKILL);
		}
		cli_sleep_ms(PAUSE_MS);
	}
	(void)cli_complain(CLI_FAILED,
			   "--freeze: the command cannot be ended, "
			   "and may still stop writers; end it yourself");
}
