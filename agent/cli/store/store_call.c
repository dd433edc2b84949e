/* store_call.c: starts, repeats and ends a call of `kvmirror store`. */
#include "agent/cli/store/store_call.h"

#include <curl/curl.h>
#include <signal.h>

#include "agent/route/login_hint.h"
#include "store/base/text/duration.h"
#include "store/internal/source.h"

/* ---- the end, and trying again ---- */

static void stop_progress(struct cli_call *c)
{
	progress_stop(&c->progress);
	waiting_probe_stop(&c->probe);
}

void call_end(struct cli_call *c, int code)
{
	PRE(!c->ended);
	c->ended = true;
	stop_progress(c);
	c->code = KV_MAX(c->code, code);
	sched_timer_stop(&c->retry);
	sched_timer_stop(&c->deadline);
	if (c->watch != NULL) {
		store_watch_close(c->watch);
		c->watch = NULL;
	}
	store_close(c->store, NULL, NULL);
}

void call_end_failed(struct cli_call *c, const struct kv_err *err)
{
	/* That the write may have been done matters most. */
	struct kv_err told =
	    c->unknown.err.status != KV_OK ? c->unknown.err : *err;

	stop_progress(c);
	(void)kv_wrap(&told, "store %s", c->row->name);
	if (told.status == KV_KEY_NOT_FOUND) {
		call_end(c, cli_complain(CLI_DIFFERENT, "%s", told.text));
	} else {
		login_hint_add(&told, c->args->args[1]);
		cli_advise(&told);
		call_end(c, cli_error(&told));
	}
}

static void end_timed_out(struct cli_call *c)
{
	char time[DURATION_TEXT_MAX];
	struct kv_err err = {0};

	(void)duration_text(c->args->timeout_ms, time);
	if (c->last.status != KV_OK) {
		(void)kv_fail_tagged(&err, KV_TIMED_OUT, c->last.tags,
				     "gave up after %s: %s", time,
				     c->last.text);
	} else {
		(void)kv_fail(&err, KV_TIMED_OUT, "no answer from %s for %s",
			      store_uri(c->store)->shown, time);
	}
	call_end_failed(c, &err);
}

/* Is it an error that may pass by itself? */
static bool is_passing(int status)
{
	return status == KV_NOT_REACHABLE || status == KV_TIMED_OUT;
}

static void retry_later(struct cli_call *c)
{
	uint64_t delay = backoff_next(&c->backoff, sched_random(c->loop.sched));

	if (c->watch != NULL) {
		store_watch_close(c->watch);
		c->watch = NULL;
	}
	sched_timer_start(c->loop.sched, &c->retry, delay);
}

bool call_try_other_name(struct cli_call *c)
{
	enum call_kind kind = c->row->kind;
	int n = 0;

	if (kind == CALL_PUT || kind == CALL_DELETE || kind == CALL_WATCH ||
	    c->key.n == 0 || c->timed_out) {
		return false;
	}
	if (c->decoded == NULL) {
		c->decoded = curl_easy_unescape(NULL, c->args->args[2], 0, &n);
		if (c->decoded == NULL || (size_t)n == c->key.n) {
			return false;
		}
		c->key = slice_of(c->decoded, (size_t)n);
	} else if (c->key.p == (const uint8_t *)c->decoded) {
		c->key = slice_str(c->args->args[2]);
	} else {
		return false;
	}
	sched_timer_start(c->loop.sched, &c->retry, 0);
	return true;
}

void call_failed(struct cli_call *c, const struct kv_err *err)
{
	if ((err->status == KV_KEY_NOT_FOUND ||
	     err->status == KV_BAD_ARGUMENT) &&
	    call_try_other_name(c)) {
		return;
	}
	if (c->stopped) {
		call_end(c, CLI_OK);
	} else if (c->timed_out &&
		   (is_passing(err->status) || err->status == KV_CANCELED)) {
		end_timed_out(c);
	} else if (!is_passing(err->status) || c->begun) {
		/* A watch that has printed changes would miss some. */
		call_end_failed(c, err);
	} else {
		struct kv_err hinted = *err;

		login_hint_add(&hinted, c->args->args[1]);
		waiting_log(&c->last, &hinted);
		c->last = hinted;
		retry_later(c);
	}
}

static void retry_fire(struct sched_timer *timer)
{
	struct cli_call *c = kv_container_of(timer, struct cli_call, retry);

	if (c->stopped) {
		call_end(c, CLI_OK);
	} else {
		call_submit(c);
	}
}

static void deadline_fire(struct sched_timer *timer)
{
	struct cli_call *c = kv_container_of(timer, struct cli_call, deadline);
	uint64_t now = sched_now(c->loop.sched);
	uint64_t progress_ms = backoff_keeps_failing(&c->backoff)
				   ? 0
				   : store_progress_ms(c->store);

	if (c->single.deleted > c->deleted) {
		/* A large tree is still being deleted. */
		c->deleted = c->single.deleted;
		progress_ms = now;
	}
	if (progress_ms != 0 && progress_ms + c->args->timeout_ms > now) {
		sched_timer_start(c->loop.sched, timer,
				  progress_ms + c->args->timeout_ms - now);
		return;
	}
	c->timed_out = true;
	if (c->outstanding != NULL) {
		store_cancel(c->outstanding);
	} else {
		end_timed_out(c);
	}
}

void call_submit(struct cli_call *c)
{
	struct kv_err err = {0};

	if (!c->submit(c, &err)) {
		call_failed(c, &err);
	}
}

void call_answered(struct cli_call *c, const struct kv_err *err)
{
	c->outstanding = NULL;
	if (!is_passing(err->status)) {
		stop_progress(c);
	}
}

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	const struct cli_call *c = ctx;

	return c->single.deleted == 0 &&
	       waiting_line(&c->last, progress_age_ms(&c->progress), c->store,
			    NULL, buf, cap);
}

/* ---- the start ---- */

static void die_of(int signum)
{
	(void)signal(signum, SIG_DFL);
	(void)raise(signum);
}

static void signal_cb(void *ctx, int signum)
{
	struct cli_call *c = ctx;

	if (c->row->use == CLI_WRITES) {
		if (c->stopped) {
			die_of(signum);
		}
		c->signum = signum;
	}
	c->stopped = true;
	if (!c->ended && c->outstanding != NULL) {
		store_cancel(c->outstanding);
	}
}

/* A store on this machine is closed before a signal takes effect, so that its
 * file is complete. A server's answer is not worth waiting for. */
static void defer_signals(struct cli_call *c)
{
	static const int signums[] = {SIGTERM, SIGINT};
	struct kv_err ignored = {0};
	struct sigaction old;
	/* A script's background jobs ignore SIGINT. */
	bool ignores_int =
	    sigaction(SIGINT, NULL, &old) == 0 && old.sa_handler == SIG_IGN;

	if (store_capabilities(c->store)->write_timeout_ms == 0) {
		(void)!loop_signals(&c->loop, signums, ignores_int ? 1 : 2,
				    signal_cb, c, &ignored);
	}
}

static int start(struct cli_call *c, const struct cli *cli, struct kv_err *err)
{
	static const int signums[] = {SIGTERM, SIGINT};
	int status = KV_OK;

	if (c->row->kind == CALL_WATCH) {
		status = loop_signals(&c->loop, signums, KV_COUNT(signums),
				      signal_cb, c, err);
	}
	if (status == KV_OK) {
		status =
		    store_open(cli->registry, c->loop.sched, c->args->args[1],
			       c->open_flags, &c->store, err);
	}
	if (status != KV_OK) {
		/* The file of an SQLite store does not exist. */
		err->status =
		    status == KV_KEY_NOT_FOUND ? KV_BAD_ARGUMENT : err->status;
		return kv_wrap(err, "store %s", c->row->name);
	}
	login_hint_warn(c->args->args[1]);
	progress_start(&c->progress, c->loop.sched, text_cb, c);
	if (c->row->use == CLI_WRITES) {
		defer_signals(c);
		waiting_probe_start(&c->probe, c->store, c->key, &c->last);
	}
	c->submit = c->row->submit;
	c->retry.fire = retry_fire;
	c->deadline.fire = deadline_fire;
	sched_timer_start(c->loop.sched, &c->deadline, c->args->timeout_ms);
	call_submit(c);
	return KV_OK;
}

int call_run(struct cli_call *c, const struct cli *cli, struct kv_err *err)
{
	int status = loop_open(&c->loop, err);

	if (status != KV_OK) {
		return status;
	}
	arena_init(&c->after);
	status = start(c, cli, err);
	loop_close(&c->loop);
	if (c->signum != 0) {
		die_of(c->signum);
	}
	store_single_free(&c->single);
	arena_free(&c->after);
	return status;
}
