/* supervisor.h: runs a command that must end when its lock is lost, even if the
 * kvmirror process that holds the lock is killed.
 *
 *   holder (an event loop) <--- a pair of sockets ---> supervisor ---> command
 *      RUN, TELL, STOP, UNTIL -->                          |--> its children
 *                           <-- ENDED                      `--> theirs ...
 *
 * The holder is the process that holds the lock. The supervisor is a separate
 * process that only waits. When the holder is killed, stopped or stuck, the
 * supervisor sends SIGTERM to the command and to all that it started, and later
 * SIGKILL to those that still run.
 */
#ifndef KV_SUPERVISOR_H
#define KV_SUPERVISOR_H

#include <sys/types.h>
#include <uv.h>

#include "store/base/status.h"

/* A command that got SIGTERM is killed after this time at the latest. */
#define SUPERVISOR_KILL_MS 5000

struct supervisor_end {
	int code;     /* of the command: its exit code, or 128 + signal */
	int error;    /* errno: the command could not be started */
	bool is_late; /* ended because the holder did not extend its time */
	bool is_dead; /* the supervisor was killed; so was the command */
};

struct supervisor {
	pid_t pid;
	int fd;
	uv_poll_t poll;
	bool polls;
	void (*ended)(void *ctx, const struct supervisor_end *end);
	void *ctx;
};

/* Starts the supervisor, which does not run the command yet. Call this before
 * the program starts threads or opens files: the supervisor and the command
 * inherit what is open. `argv` is the command with its arguments, then NULL. */
int supervisor_start(struct supervisor *s, char *const *argv,
		     struct kv_err *err) KV_MUSTCHECK;

/* Watches the supervisor on the loop. `ended` is called once, when the command
 * has ended or the supervisor is dead. */
int supervisor_listen(struct supervisor *s, uv_loop_t *loop,
		      void (*ended)(void *ctx,
				    const struct supervisor_end *end),
		      void *ctx, struct kv_err *err) KV_MUSTCHECK;

/* Runs the command, with the variable `name` added to its environment. */
void supervisor_run(struct supervisor *s, const char *name, const char *value);

/* Sets until when the command may run, in milliseconds of the monotonic clock.
 * Call it again to extend the time. The command gets SIGTERM before that
 * moment: by a quarter of the time left, at most by SUPERVISOR_KILL_MS. What
 * still runs at `until_ms` is killed. */
void supervisor_until(struct supervisor *s, uint64_t now_ms, uint64_t until_ms);

/* Sends a signal to the command. Without a terminal all that it started gets
 * the signal as well, and `ended` then waits for all of them. */
void supervisor_tell(struct supervisor *s, int signum);

/* Ends the command: SIGTERM, then SIGKILL after SUPERVISOR_KILL_MS. */
void supervisor_stop(struct supervisor *s);

/* Ends the supervisor. Its command must have ended, or never have run. `s` must
 * stay until the loop has run out. */
void supervisor_close(struct supervisor *s);

/* ---- between supervisor.c and supervisor_run.c --------------------------- */

enum supervisor_verb {
	SUPERVISOR_RUN,	  /* text: NAME=VALUE */
	SUPERVISOR_UNTIL, /* times */
	SUPERVISOR_TELL,  /* number: the signal */
	SUPERVISOR_STOP,
	SUPERVISOR_ENDED /* end */
};

struct supervisor_message {
	enum supervisor_verb verb;
	int number;
	uint64_t warn_ms; /* on the monotonic clock */
	uint64_t kill_ms;
	struct supervisor_end end;
	char text[128];
};

/* What the supervisor process does, until it exits. */
[[noreturn]] void supervisor_live(int fd, char *const *argv);

#endif /* KV_SUPERVISOR_H */
