/* supervisor.c: the functions that the holder calls. It starts the supervisor
 * process, sends it messages over a pair of sockets, and waits for its answer.
 */
#include "agent/cli/store/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/cli/store/descend.h"

int supervisor_start(struct supervisor *s, char *const *argv,
		     struct kv_err *err)
{
	int pair[2];

	*s = (struct supervisor){.fd = -1};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
		return kv_fail(err, KV_NO_MEMORY,
			       "cannot create a socket pair: %s%s",
			       strerror(errno), kv_files_advice(errno));
	}
	s->pid = fork();
	if (s->pid == 0) {
		(void)close(pair[0]);
		supervisor_live(pair[1], argv);
	}
	(void)close(pair[1]);
	if (s->pid < 0) {
		(void)close(pair[0]);
		return kv_fail(err, KV_NO_MEMORY, "cannot start a process: %s",
			       strerror(errno));
	}
	s->fd = pair[0];
	/* If the supervisor is killed, its descendants become ours, and
	 * end_orphans can find them. */
	descend_adopt();
	return KV_OK;
}

/* ---- messages ------------------------------------------------------------ */

/* Errors are ignored: when the supervisor is dead, poll_cb finds out. */
static void send_message(const struct supervisor *s,
			 const struct supervisor_message *m)
{
	while (send(s->fd, m, sizeof *m, MSG_NOSIGNAL) < 0 && errno == EINTR) {
	}
}

void supervisor_run(struct supervisor *s, const char *name, const char *value)
{
	struct supervisor_message m = {.verb = SUPERVISOR_RUN};

	(void)snprintf(m.text, sizeof m.text, "%s=%s", name, value);
	send_message(s, &m);
}

void supervisor_until(struct supervisor *s, uint64_t now_ms, uint64_t until_ms)
{
	uint64_t left = until_ms > now_ms ? until_ms - now_ms : 0;
	struct supervisor_message m = {
	    .verb = SUPERVISOR_UNTIL,
	    .warn_ms = until_ms - KV_MIN(left / 4, SUPERVISOR_KILL_MS),
	    .kill_ms = until_ms};

	send_message(s, &m);
}

void supervisor_tell(struct supervisor *s, int signum)
{
	send_message(s, &(struct supervisor_message){.verb = SUPERVISOR_TELL,
						     .number = signum});
}

void supervisor_stop(struct supervisor *s)
{
	send_message(s, &(struct supervisor_message){.verb = SUPERVISOR_STOP});
}

/* ---- the end ------------------------------------------------------------- */

/* The supervisor was killed, and the kernel killed the command with it. Kills
 * what the command had started, which are our descendants now. */
static void end_orphans(void)
{
	int status;
	pid_t pid;

	do {
		if (!descend_signal(SIGKILL)) {
			break; /* it runs as another user: do not wait */
		}
		pid = waitpid(-1, &status, 0);
	} while (pid > 0 || errno == EINTR);
}

static void poll_cb(uv_poll_t *poll, int status KV_UNUSED, int events KV_UNUSED)
{
	struct supervisor *s = poll->data;
	struct supervisor_message m = {0};
	ssize_t n = recv(s->fd, &m, sizeof m, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
		return;
	}
	(void)uv_poll_stop(poll);
	if (n != (ssize_t)sizeof m) {
		end_orphans();
		m.end = (struct supervisor_end){.code = 128 + SIGKILL,
						.is_dead = true};
		s->pid = 0;
	}
	s->ended(s->ctx, &m.end);
}

int supervisor_listen(struct supervisor *s, uv_loop_t *loop,
		      void (*ended)(void *ctx,
				    const struct supervisor_end *end),
		      void *ctx, struct kv_err *err)
{
	int rc = uv_poll_init(loop, &s->poll, s->fd);

	if (rc == 0) {
		s->polls = true;
		s->poll.data = s;
		s->ended = ended;
		s->ctx = ctx;
		rc = uv_poll_start(&s->poll, UV_READABLE, poll_cb);
	}
	return rc == 0
		   ? KV_OK
		   : kv_fail(err, KV_NO_MEMORY, "cannot monitor a process: %s",
			     uv_strerror(rc));
}

/* Closes the socket, on which the supervisor exits, and waits for that. */
static void end_supervisor(struct supervisor *s)
{
	int status;

	(void)close(s->fd);
	s->fd = -1;
	while (s->pid > 0 && waitpid(s->pid, &status, 0) < 0 &&
	       errno == EINTR) {
	}
}

static void poll_closed(uv_handle_t *handle)
{
	end_supervisor(handle->data);
}

void supervisor_close(struct supervisor *s)
{
	if (s->polls) {
		uv_close((uv_handle_t *)&s->poll, poll_closed);
	} else {
		end_supervisor(s);
	}
}
