/* sync_switches.c: lets the keepers of some routes work until they rest. */
#include "agent/cli/copy/sync_switches.h"

#include "agent/cutover/cutover.h"
#include "agent/cutover/keeper/keeper.h"
#include "agent/process/host.h"

#define POLL_MS 10

struct update {
	struct host host;
	struct sched_timer timer;
	uint64_t until_ms;
};

static void poll_fire(struct sched_timer *timer)
{
	struct update *u = kv_container_of(timer, struct update, timer);
	struct sched *sched = agent_sched(u->host.agent);

	if (keeper_any_is_busy(u->host.agent) &&
	    sched_now(sched) < u->until_ms) {
		sched_timer_start(sched, timer, POLL_MS);
	} else {
		agent_stop(u->host.agent);
	}
}

static void stopping_cb(void *ctx)
{
	struct update *u = ctx;

	sched_timer_stop(&u->timer);
}

/* A keeper needs the other routes to tell whose a cut row is. */
static int add_routes(struct agent *a, const struct conf *conf,
		      struct kv_err *err)
{
	int status = KV_OK;

	agent_note_clashes(a, conf);
	for (size_t i = 0; status == KV_OK && i < conf->n_routes; i++) {
		struct agent_route *r;
		struct conf_route copy;

		conf_route_copy(&conf->routes[i], &copy);
		status = agent_add(a, &copy, &r, err);
	}
	return status;
}

static int run_keepers(struct update *u, const struct sync_switches *s,
		       struct kv_err *err)
{
	struct agent *a = u->host.agent;

	for (struct agent_route *r = NULL; (r = agent_next(a, r)) != NULL;) {
		const enum sameness *proof =
		    key_table_find(&s->routes, slice_str(agent_conf(r)->name));

		if (proof != NULL) {
			agent_set_proof(r, *proof);
			keeper_read_marks(r);
		}
	}
	u->until_ms = sched_now(agent_sched(a)) + s->timeout_ms;
	sched_timer_start(agent_sched(a), &u->timer, 0);
	host_run(&u->host);
	if (agent_signal(a) != 0) {
		return kv_fail(err, KV_CANCELED,
			       "sync: interrupted by a signal (%s)",
			       strsignal(agent_signal(a)));
	}
	return KV_OK;
}

int sync_switches_update(struct sync_switches *s, struct kv_err *err)
{
	struct update u = {.timer.fire = poll_fire};
	struct agent_params p = {.hooks = &cutover_hooks,
				 .registry = s->registry,
				 .state_path = s->state_path,
				 .idle = true,
				 .stopping = stopping_cb,
				 .ctx = &u};
	int status;

	if (s->routes.n == 0) {
		return KV_OK;
	}
	status = host_open(&u.host, &p, err);
	if (status == KV_OK) {
		status = add_routes(u.host.agent, s->conf, err);
	}
	if (status == KV_OK) {
		status = run_keepers(&u, s, err);
	}
	host_close(&u.host);
	key_table_clear(&s->routes);
	return status;
}
