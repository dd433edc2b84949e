/* host.c: the event loop and the signals around an agent. */
#include "agent/process/host.h"

#include <signal.h>
#include <unistd.h>

struct waited_load {
	struct agent_load load;
	bool has_ended;
};

static void load_done(struct agent_load *load)
{
	kv_container_of(load, struct waited_load, load)->has_ended = true;
}

static int load_state(struct host *h, struct kv_err *err)
{
	struct waited_load w = {.load.done = load_done};

	agent_load(h->agent, &w.load);
	while (!w.has_ended) {
		loop_turn(&h->loop);
	}
	if (w.load.err.status != KV_OK) {
		*err = w.load.err;
	}
	return w.load.err.status;
}

static void signal_cb(void *ctx, int signum)
{
	struct host *h = ctx;
	bool asks_to_stop = signum == SIGTERM || signum == SIGINT;

	if (asks_to_stop && agent_signal(h->agent) != 0) {
		/* The user does not want to wait. The next start settles what
		 * was not saved. */
		_exit(128 + signum);
	}
	agent_take_signal(h->agent, signum);
}

/* SIGHUP ends a process that has no configuration file to read again. */
static int catch_signals(struct host *h, bool reloads, struct kv_err *err)
{
	static const int signums[] = {SIGTERM, SIGINT, SIGUSR1, SIGHUP};
	size_t n = reloads ? KV_COUNT(signums) : KV_COUNT(signums) - 1;

	return loop_signals(&h->loop, signums, n, signal_cb, h, err);
}

int host_open(struct host *h, const struct agent_params *p, struct kv_err *err)
{
	struct agent_params on_loop = *p;
	int status;

	PRE(h->agent == NULL);
	status = loop_open(&h->loop, err);
	if (status != KV_OK) {
		return status;
	}
	on_loop.sched = h->loop.sched;
	h->ctx = p->ctx;
	status = agent_open(&on_loop, &h->agent, err);
	if (status != KV_OK) {
		loop_close(&h->loop);
		return status;
	}
	if (h->listen != NULL) {
		status = h->listen(h->agent, h->ctx, err);
	}
	if (status == KV_OK) {
		status = load_state(h, err);
	}
	if (status == KV_OK) {
		status = catch_signals(h, p->reload, err);
	}
	if (status != KV_OK) {
		host_close(h);
	}
	return status;
}

void host_run(struct host *h)
{
	PRE(h->agent != NULL);
	loop_run(&h->loop);
}

void host_close(struct host *h)
{
	if (h->agent == NULL) {
		return;
	}
	agent_stop(h->agent);
	loop_run(&h->loop);
	if (h->unlisten != NULL) {
		h->unlisten(h->ctx);
	}
	loop_close(&h->loop);
	agent_free(h->agent);
	h->agent = NULL;
}
