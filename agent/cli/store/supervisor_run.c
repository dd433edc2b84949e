/* supervisor_run.c: what the supervisor process does (see supervisor.h). It
 * waits for messages of the holder, for the end of the command, and for the
 * clock.
 *
 *   IDLE --RUN--> the command runs --it exits--> ENDED is sent; the holder goes
 *     |              |                   ^
 *     |              |--TELL--> ... ends when all that it started has, too
 *     |              |--STOP, the holder is gone, the time is nearly over:
 *     |              `--> SIGTERM to all --> SIGKILL to whoever is left
 *     `-- the holder is gone: exit
 *
 * When the holder ends for any reason, its socket closes, and the supervisor
 * sees that. A holder that was stopped (SIGSTOP) no longer extends the time.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/cli/clock.h"
#include "agent/cli/errors.h"
#include "agent/cli/store/descend.h"
#include "agent/cli/store/supervisor.h"
#include "store/base/mem.h"

/* SIGKILL is repeated, as a process may have started another one just before it
 * was killed. After KILLS_MAX times the user gets a message, and the pause is
 * longer.
 */
#define KILL_AGAIN_MS 100
#define KILLS_MAX 20
#define KILL_LATER_MS 5000
#define NEVER UINT64_MAX

struct life {
	int fd;	       /* socket to the holder; -1: the holder has ended */
	int signals;   /* signalfd for SIGCHLD */
	sigset_t mask; /* signal mask before ours, for the command */
	char *const *argv;
	pid_t command;	   /* 0: not started */
	bool runs;	   /* the command */
	bool is_alone;	   /* no descendant is left */
	bool has_group;	   /* the command leads a new session */
	bool is_told;	   /* all descendants got a signal */
	bool must_end;	   /* they got SIGTERM because the command must end */
	unsigned kills;	   /* how often SIGKILL was sent */
	uint64_t warn_ms;  /* when to send SIGTERM */
	uint64_t until_ms; /* when the command must be dead */
	uint64_t kill_ms;  /* when to send SIGKILL to what still runs */
	struct supervisor_end end;
};

/* ---- the command --------------------------------------------------------- */

static bool has_terminal(void)
{
	int fd = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);

	if (fd >= 0) {
		(void)close(fd);
	}
	return fd >= 0;
}

/* Resets all signals for the command. A shell makes background jobs ignore
 * SIGINT, but the holder passes SIGINT on, and the command must get it. SIGHUP
 * stays ignored under nohup. */
static void reset_signals(const struct life *l)
{
	for (int signum = 1; signum < SIGRTMIN; signum++) {
		if (signum != SIGHUP) {
			(void)signal(signum, SIG_DFL);
		}
	}
	(void)sigprocmask(SIG_SETMASK, &l->mask, NULL);
}

/* Runs in the new process and executes the command. On a terminal the command
 * stays in our process group, as Ctrl-C reaches only that group. The kernel
 * kills the command when the supervisor dies; if it died before prctl, the
 * command does not start. */
static void become_command(const struct life *l, pid_t parent, int report)
{
	if (l->has_group) {
		(void)setsid();
	}
	reset_signals(l);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent) {
		(void)execvp(l->argv[0], l->argv);
		(void)!write(report, &errno, sizeof errno);
	}
	_exit(127);
}

static void run(struct life *l, char *variable)
{
	pid_t self = getpid();
	int report[2];

	(void)putenv(variable);
	l->has_group = !has_terminal();
	if (pipe2(report, O_CLOEXEC) != 0) {
		l->end.error = errno;
		return;
	}
	l->command = fork();
	if (l->command == 0) {
		become_command(l, self, report[1]);
	}
	l->runs = l->command > 0;
	l->is_alone = !l->runs;
	if (!l->runs) {
		l->end.error = errno;
	}
	(void)close(report[1]);
	/* execvp closes the pipe. If it failed, the pipe has its errno. */
	(void)!read(report[0], &l->end.error, sizeof l->end.error);
	(void)close(report[0]);
}

static void reap(struct life *l)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid == l->command) {
			l->runs = false;
			l->end.code = WIFSIGNALED(status)
					  ? 128 + WTERMSIG(status)
					  : WEXITSTATUS(status);
			l->kill_ms = KV_MIN(l->kill_ms,
					    cli_now_ms() + SUPERVISOR_KILL_MS);
		}
	}
	l->is_alone = pid < 0 && errno == ECHILD;
}

/* ---- telling it to end --------------------------------------------------- */

static void tell(struct life *l, int signum)
{
	if (l->has_group) {
		l->is_told = true;
		(void)descend_signal(signum);
	} else {
		(void)kill(l->command, signum);
	}
}

/* Sends SIGTERM to all descendants, and SIGCONT, so that stopped ones get it.
 */
static void end_all(struct life *l, uint64_t kill_ms)
{
	if (l->must_end || l->command <= 0) {
		return;
	}
	l->must_end = l->is_told = true;
	l->kill_ms = KV_MIN(l->kill_ms, kill_ms);
	(void)descend_signal(SIGTERM);
	(void)descend_signal(SIGCONT);
}

static void kill_all(struct life *l)
{
	(void)descend_signal(SIGKILL);
	l->kills++;
	if (l->kills == KILLS_MAX) {
		(void)cli_complain(
		    CLI_FAILED,
		    "store lock: cannot stop the command: it runs as another "
		    "user or is blocked on disk I/O; stop it manually");
	}
	l->kill_ms = cli_now_ms() +
		     (l->kills < KILLS_MAX ? KILL_AGAIN_MS : KILL_LATER_MS);
}

/* ---- the holder ---------------------------------------------------------- */

static void lose_holder(struct life *l)
{
	(void)close(l->fd);
	l->fd = -1;
	end_all(l, KV_MIN(l->until_ms, cli_now_ms() + SUPERVISOR_KILL_MS));
}

static void take_message(struct life *l)
{
	static struct supervisor_message m; /* the environment keeps its text */
	ssize_t n = recv(l->fd, &m, sizeof m, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
		return;
	}
	if (n != (ssize_t)sizeof m) {
		lose_holder(l);
		return;
	}
	switch (m.verb) {
	case SUPERVISOR_RUN:
		run(l, m.text);
		break;
	case SUPERVISOR_UNTIL:
		l->warn_ms = m.warn_ms;
		l->until_ms = m.kill_ms;
		break;
	case SUPERVISOR_TELL:
		tell(l, m.number);
		break;
	case SUPERVISOR_STOP:
		end_all(l, cli_now_ms() + SUPERVISOR_KILL_MS);
		break;
	case SUPERVISOR_ENDED:
		break;
	}
}

/* Sends the result to the holder and waits until it closes the socket. */
static void report(struct life *l)
{
	struct supervisor_message m = {.verb = SUPERVISOR_ENDED, .end = l->end};
	char ignored;

	if (l->fd < 0) {
		return;
	}
	(void)!send(l->fd, &m, sizeof m, MSG_NOSIGNAL);
	while (recv(l->fd, &ignored, sizeof ignored, 0) > 0) {
	}
}

/* ---- the life ------------------------------------------------------------ */

static bool is_done(const struct life *l)
{
	bool never_starts = l->command == 0 && l->fd < 0;
	bool has_ended = l->command > 0 && !l->runs;
	bool awaits_descendants = l->is_told && !l->is_alone;

	return never_starts || l->end.error != 0 ||
	       (has_ended && !awaits_descendants);
}

/* Where the command line begins in memory. In the archive, the loader's words
 * come before the program's name. */
static char *start_of_command_line(void)
{
	enum { ARG_START_FIELD = 48, LOADER_BYTES_MAX = 8192 };
	char text[2048] = "", *at;
	FILE *f = fopen("/proc/self/stat", "re");
	uintptr_t before = 0;

	if (f != NULL) {
		(void)!fread(text, 1, sizeof text - 1, f);
		(void)fclose(f);
	}
	at = strrchr(text, ')'); /* the end of field 2 */
	for (int field = 2; at != NULL && field < ARG_START_FIELD; field++) {
		at = strchr(at + 1, ' ');
	}
	if (at != NULL) {
		before =
		    (uintptr_t)program_invocation_name - strtoul(at, NULL, 10);
	}
	return program_invocation_name -
	       (before <= LOADER_BYTES_MAX ? before : 0);
}

/* Gives the supervisor another name than "kvmirror", so that `pkill kvmirror`
 * ends only the holder. Overwrites the words of the command line, which lie one
 * behind the other in memory, those of the command last. */
static void change_name(char *const *argv)
{
	static const char name[] = "lock-supervisor";
	char *line = start_of_command_line();
	uintptr_t first = (uintptr_t)line, end = first;

	for (size_t i = 0; argv[i] != NULL; i++) {
		end = (uintptr_t)argv[i] + strlen(argv[i]) + 1;
	}
	(void)prctl(PR_SET_NAME, name);
	if (end > first + sizeof name) {
		memset(line, 0, end - first);
		memcpy(line, name, sizeof name);
	}
}

/* Copies the command, as change_name overwrites it. */
static char *const *copy_words(char *const *argv)
{
	size_t n = 0;
	char **copy;

	while (argv[n] != NULL) {
		n++;
	}
	copy = kv_calloc(n + 1, sizeof *copy);
	for (size_t i = 0; i < n; i++) {
		copy[i] = kv_strdup(argv[i]);
	}
	return copy;
}

static void begin(struct life *l, int fd, char *const *argv)
{
	sigset_t all, child;

	*l = (struct life){.fd = fd,
			   .argv = copy_words(argv),
			   .is_alone = true,
			   .warn_ms = NEVER,
			   .until_ms = NEVER,
			   .kill_ms = NEVER};
	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &l->mask);
	(void)sigemptyset(&child);
	(void)sigaddset(&child, SIGCHLD);
	l->signals = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	if (l->signals < 0) {
		_exit(CLI_FAILED); /* the holder finds it dead */
	}
	change_name(argv);
	descend_adopt();
}

/* Sends the signals that are due. Returns the milliseconds until the next one,
 * or -1 when there is none. */
static int send_due_signals(struct life *l)
{
	uint64_t now = cli_now_ms(), next;
	bool left = l->is_told && !l->is_alone;

	if (l->runs && !l->must_end && now >= l->warn_ms) {
		l->end.is_late = true;
		end_all(l, l->until_ms);
		left = true;
	}
	if (left && (l->must_end || !l->runs) && now >= l->kill_ms) {
		kill_all(l);
	}
	next = l->runs && !l->must_end ? l->warn_ms : NEVER;
	if (left && (l->must_end || !l->runs)) {
		next = KV_MIN(next, l->kill_ms);
	}
	if (next == NEVER) {
		return -1;
	}
	return next > now ? (int)KV_MIN(next - now, (uint64_t)60000) : 0;
}

void supervisor_live(int fd, char *const *argv)
{
	struct signalfd_siginfo info;
	struct life l;

	begin(&l, fd, argv);
	while (!is_done(&l)) {
		struct pollfd polls[] = {{.fd = l.signals, .events = POLLIN},
					 {.fd = l.fd, .events = POLLIN}};

		(void)poll(polls, KV_COUNT(polls), send_due_signals(&l));
		while (read(l.signals, &info, sizeof info) > 0) {
		}
		if (polls[1].revents != 0) {
			take_message(&l);
		}
		if (l.command > 0) {
			reap(&l);
		}
	}
	report(&l);
	_exit(0);
}
