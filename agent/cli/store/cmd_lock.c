/* cmd_lock.c: `kvmirror store lock URI KEY -- COMMAND...`: takes a lock, runs a
 * command, and gives the lock back.
 *
 *   store_lock --> supervisor runs COMMAND --> store_unlock --> exit code of
 *                                                               COMMAND
 *
 * - While no server answers, or the outcome is unknown, store_lock is repeated
 *   until --timeout.
 * - Each renewal of the lock gives the command more time. When the lock is lost
 *   or the time is over, the command is ended, and the exit code is 3.
 * - If this process is killed, the supervisor ends the command and all that it
 *   started before somebody else can get the lock (supervisor.h).
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/cli/cli.h"
#include "agent/cli/progress.h"
#include "agent/cli/store/supervisor.h"
#include "agent/cli/waiting.h"
#include "agent/process/loop.h"
#include "agent/route/login_hint.h"
#include "agent/rules/backoff.h"
#include "store/base/log.h"

/* After an unknown outcome, the store gives up that attempt in the background.
 * For so long, `--try` does not take it for another holder. */
#define ORPHAN_MS 2000

struct locker {
	struct cli_args *args;
	struct loop loop;
	struct store *store;
	struct supervisor supervisor;
	struct store_lock_req lock;
	struct store_lock_req unlock;
	char value[320]; /* of the lock's key: host name and process id */
	struct backoff backoff;
	struct sched_timer retry;
	/* When --timeout is over; 0: never. The store itself ends the wait for
	 * a lock that is taken, with a last try. The timer ends all else. */
	uint64_t deadline_ms;
	struct sched_timer limit;
	struct patience patience;
	struct progress progress; /* runs until the first answer */
	struct waiting_probe probe;
	struct kv_err last; /* why the last attempt failed */
	uint64_t asked_ms;  /* when the last attempt began */
	uint64_t orphan_until_ms;
	struct kv_err unknown; /* of the last attempt with an unknown outcome */
	bool waits;   /* the lock is taken: the next attempt waits for it */
	bool waiting; /* store_lock has not called back yet */
	bool running; /* the command runs */
	bool is_lost; /* the lock */
	bool stopped; /* by a signal, before the command ran */
	int code;
};

/* ---- the end -------------------------------------------------------------*/

static void stop_progress(struct locker *k)
{
	progress_stop(&k->progress);
	waiting_probe_stop(&k->probe);
}

static void end_command(struct locker *k, int code)
{
	k->code = code;
	stop_progress(k);
	sched_timer_stop(&k->retry);
	sched_timer_stop(&k->limit);
	supervisor_close(&k->supervisor);
	store_close(k->store, NULL, NULL);
}

static void end_error(struct locker *k, const struct kv_err *err)
{
	struct kv_err told = *err;

	stop_progress(k);
	(void)kv_wrap(&told, "store lock");
	if (err->status == KV_CANNOT_LOCK || err->status == KV_KEY_EXISTS) {
		end_command(k, cli_complain(CLI_DIFFERENT, "%s", told.text));
		return;
	}
	login_hint_add(&told, k->args->args[1]);
	cli_advise(&told);
	end_command(k, cli_error(&told));
}

/* --timeout is over. */
static void end_late(struct locker *k)
{
	double s = (double)k->args->timeout_ms / 1000;
	struct kv_err err = k->last;

	if (err.status == KV_OK) {
		(void)kv_fail(&err, KV_TIMED_OUT,
			      "no server answered within %g s", s);
	} else if (err.status == KV_CANNOT_LOCK) {
		(void)kv_fail(&err, KV_CANNOT_LOCK,
			      "%s; gave up after %g s (--timeout)",
			      k->last.text, s);
	}
	end_error(k, &err);
}

/* If the unlock failed, the lock ends by itself after --ttl. */
static void unlock_cb(struct store_lock_req *req)
{
	struct locker *k = kv_container_of(req, struct locker, unlock);

	if (req->err.status != KV_OK) {
		LOG_WARN("unlock", LOG_S("error", req->err.text));
	}
	end_command(k, k->code);
}

static void give_back(struct locker *k)
{
	k->unlock = (struct store_lock_req){
	    .key = k->lock.key, .token = k->lock.token, .cb = unlock_cb};
	if (k->is_lost || store_unlock(k->store, &k->unlock) != KV_OK) {
		end_command(k, k->code);
	}
}

/* ---- the command ---------------------------------------------------------*/

/* A signal came before the command ran: it will not run. */
static void stop_waiting(struct locker *k)
{
	k->stopped = true;
	stop_progress(k);
	if (k->waiting) {
		store_cancel(&k->lock.req);
	} else if (sched_timer_running(&k->retry)) {
		end_command(k, cli_complain(CLI_FAILED, "store lock: stopped"));
	}
}

static void ended_cb(void *ctx, const struct supervisor_end *e)
{
	struct locker *k = ctx;

	if (!k->running) {
		stop_waiting(k);
		return;
	}
	k->running = false;
	k->code = e->code;
	if (e->error != 0) {
		k->code = cli_complain(CLI_USAGE, "store lock: %s: %s",
				       k->args->tail[0], strerror(e->error));
	} else if (e->is_dead) {
		k->code = cli_complain(
		    CLI_FAILED, "store lock: the supervisor of the command was "
				"killed, so the command was killed too");
	} else if (e->is_late && !k->is_lost) {
		k->code = cli_complain(
		    CLI_FAILED,
		    "store lock: the lock is lost: no server confirmed it in "
		    "time, so the command was stopped");
	}
	if (k->is_lost) {
		k->code = CLI_FAILED;
	}
	give_back(k);
}

static void run_command(struct locker *k)
{
	char token[24];

	(void)snprintf(token, sizeof token, "%" PRIu64, k->lock.token);
	k->running = true;
	supervisor_run(&k->supervisor, "KVMIRROR_LOCK_TOKEN", token);
}

/* ---- the lock ------------------------------------------------------------*/

static void kept_cb(void *ctx, uint64_t until_ms)
{
	struct locker *k = ctx;

	supervisor_until(&k->supervisor, sched_now(k->loop.sched), until_ms);
}

static void lost_cb(void *ctx, const struct kv_err *why)
{
	struct locker *k = ctx;

	k->is_lost = true;
	(void)cli_complain(CLI_FAILED, "store lock: the lock is lost: %s",
			   why->text);
	if (k->running) {
		supervisor_stop(&k->supervisor);
	}
}

static void try_lock(struct locker *k);

/* How much of --timeout is left, or 0. */
static uint64_t time_left(const struct locker *k)
{
	uint64_t now = sched_now(k->loop.sched);

	return k->deadline_ms > now ? k->deadline_ms - now : 0;
}

static void start_limit(struct locker *k)
{
	if (k->deadline_ms != 0) {
		sched_timer_start(k->loop.sched, &k->limit, time_left(k));
	}
}

static bool may_pass(const struct locker *k, int status)
{
	if (status == KV_CANNOT_LOCK) {
		return sched_now(k->loop.sched) < k->orphan_until_ms;
	}
	return status == KV_NOT_REACHABLE || status == KV_TIMED_OUT ||
	       status == KV_UNKNOWN_OUTCOME;
}

static void failed(struct locker *k, const struct kv_err *err)
{
	struct kv_err previous = k->last;
	uint64_t now = sched_now(k->loop.sched);

	if (k->stopped) {
		end_command(k, cli_complain(CLI_FAILED, "store lock: stopped"));
		return;
	}
	if (err->status != KV_CANCELED) {
		k->last = *err;
		login_hint_add(&k->last, k->args->args[1]);
	}
	if (k->deadline_ms != 0 && time_left(k) == 0) {
		end_late(k);
		return;
	}
	if (err->status == KV_CANNOT_LOCK && !k->args->try_only) {
		stop_progress(k);
		if (!k->waits) {
			LOG_INFO("waiting for a lock",
				 LOG_S("reason", err->text));
		}
		k->waits = true;
		try_lock(k);
		return;
	}
	if (err->status == KV_UNKNOWN_OUTCOME) {
		k->orphan_until_ms = now + ORPHAN_MS;
		k->unknown = *err;
	}
	if (!may_pass(k, err->status)) {
		/* The holder may be that attempt, and no other client. */
		bool may_be_orphan =
		    err->status == KV_CANNOT_LOCK && k->unknown.status != KV_OK;

		end_error(k, may_be_orphan ? &k->unknown : err);
		return;
	}
	if (patience_ends(&k->patience, k->asked_ms, now,
			  k->args->timeout_ms)) {
		end_error(k, err);
		return;
	}
	waiting_log(&previous, &k->last);
	start_limit(k);
	sched_timer_start(
	    k->loop.sched, &k->retry,
	    backoff_next(&k->backoff, sched_random(k->loop.sched)));
}

static void lock_cb(struct store_lock_req *req)
{
	struct locker *k = kv_container_of(req, struct locker, lock);

	k->waiting = false;
	if (req->err.status != KV_OK) {
		failed(k, &req->err);
		return;
	}
	stop_progress(k);
	sched_timer_stop(&k->limit);
	if (k->stopped) {
		k->code = CLI_FAILED;
		give_back(k);
	} else {
		run_command(k);
	}
}

/* Asks for the lock. The first attempt does not wait for a lock that is taken,
 * so that the log can say who has it. */
static void try_lock(struct locker *k)
{
	uint32_t wait_ms = 0; /* no limit */

	if (k->waits && k->deadline_ms != 0) {
		sched_timer_stop(&k->limit);
		wait_ms = (uint32_t)KV_MIN(KV_MAX(time_left(k), 1), UINT32_MAX);
	}
	k->asked_ms = sched_now(k->loop.sched);
	k->lock = (struct store_lock_req){.key = slice_str(k->args->args[2]),
					  .value = slice_str(k->value),
					  .ttl_ms = (uint32_t)k->args->ttl_ms,
					  .try_only = !k->waits,
					  .at_key = k->args->at_key,
					  .wait_ms = wait_ms,
					  .lost = lost_cb,
					  .kept = kept_cb,
					  .lost_ctx = k,
					  .cb = lock_cb};
	if (store_lock(k->store, &k->lock) != KV_OK) {
		failed(k, &k->lock.err);
		return;
	}
	k->waiting = true;
}

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	const struct locker *k = ctx;

	return waiting_line(&k->last, progress_age_ms(&k->progress), k->store,
			    NULL, buf, cap);
}

static void retry_fire(struct sched_timer *t)
{
	try_lock(kv_container_of(t, struct locker, retry));
}

static void limit_fire(struct sched_timer *t)
{
	struct locker *k = kv_container_of(t, struct locker, limit);

	if (k->waiting) {
		store_cancel(&k->lock.req);
	} else {
		end_late(k);
	}
}

static void signal_cb(void *ctx, int signum)
{
	struct locker *k = ctx;

	if (k->running) {
		supervisor_tell(&k->supervisor, signum);
		return;
	}
	stop_waiting(k);
}

/* ---- start ---------------------------------------------------------------*/

static int check_args(const struct cli_args *a, struct kv_err *err)
{
	if (a->n_tail == 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "store lock: COMMAND is missing after '--'; usage: "
		    "kvmirror store lock URI KEY -- COMMAND...");
	}
	if (a->n_args != 3 || a->args[2][0] != '/') {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "store lock: expected URI and KEY before '--'; "
			       "KEY begins with '/'");
	}
	if (a->ttl_ms > UINT32_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "store lock: --ttl is too long");
	}
	return KV_OK;
}

/* How many of the signals below to handle. Under nohup SIGHUP is ignored, and
 * the command must not get it either. */
static size_t count_signals(void)
{
	struct sigaction hup;

	return sigaction(SIGHUP, NULL, &hup) == 0 && hup.sa_handler == SIG_IGN
		   ? 2
		   : 3;
}

static int start(struct locker *k, const struct cli *cli, struct kv_err *err)
{
	static const int signums[] = {SIGTERM, SIGINT, SIGHUP};
	char host[256] = "?";
	int status =
	    loop_signals(&k->loop, signums, count_signals(), signal_cb, k, err);

	if (status == KV_OK) {
		status = supervisor_listen(&k->supervisor, &k->loop.uv,
					   ended_cb, k, err);
	}
	if (status == KV_OK) {
		status =
		    store_open(cli->registry, k->loop.sched, k->args->args[1],
			       STORE_CREATE, &k->store, err);
	}
	if (status != KV_OK) {
		supervisor_close(&k->supervisor);
		return kv_wrap(err, "store lock");
	}
	login_hint_warn(k->args->args[1]);
	(void)gethostname(host, sizeof host - 1);
	(void)snprintf(k->value, sizeof k->value, "%s %ld", host,
		       (long)getpid());
	progress_start(&k->progress, k->loop.sched, text_cb, k);
	waiting_probe_start(&k->probe, k->store, slice_str(k->args->args[2]),
			    &k->last);
	k->retry.fire = retry_fire;
	k->limit.fire = limit_fire;
	if (k->args->timeout_given) {
		k->deadline_ms = sched_now(k->loop.sched) + k->args->timeout_ms;
		start_limit(k);
	}
	try_lock(k);
	return KV_OK;
}

int cmd_lock(const struct cli *cli, struct cli_args *args)
{
	struct locker k = {.args = args};
	struct kv_err err = {0};
	int status = cli_apply_log(args, NULL, &err);

	if (status == KV_OK) {
		status = check_args(args, &err);
	}
	if (status == KV_OK) {
		(void)setenv("KVMIRROR_LOCK_KEY", args->args[2], 1);
		status = supervisor_start(&k.supervisor, args->tail, &err);
	}
	if (status != KV_OK) {
		return cli_error(&err);
	}
	status = loop_open(&k.loop, &err);
	if (status != KV_OK) {
		supervisor_close(&k.supervisor);
		return cli_error(&err);
	}
	status = start(&k, cli, &err);
	loop_close(&k.loop);
	return status == KV_OK ? k.code : cli_error(&err);
}
