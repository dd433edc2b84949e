/* failover_alone.c: a failover when no agent answers. This process becomes an
 * agent that runs no route, and carries out the order as any agent would. An
 * agent elsewhere learns of the switch from the primary mark. */
#include <unistd.h>

#include "agent/cli/switch/failover.h"
#include "agent/cli/switch/many_results.h"
#include "agent/cli/switch/saved_values.h"
#include "agent/cli/waiting.h"
#include "agent/process/ha/journal_load.h"
#include "agent/process/host.h"
#include "agent/report/failovers.h"
#include "agent/report/no_route.h"
#include "agent/report/report.h"
#include "store/base/options.h"

#define POLL_MS 20
#define JOURNAL_MS 10000

struct alone {
	struct host host;
	const char *name; /* of a single route */
	struct sched_timer timer;
	json_t *report;		     /* once its order has ended */
	struct many_results results; /* of several routes */
	bool has_switched;
	bool has_ha;
	bool said_waiting;
	bool stateless; /* what it does is recorded in no state file */
};

static void stop_fire(struct sched_timer *t)
{
	agent_stop(kv_container_of(t, struct alone, timer)->host.agent);
}

static void poll_fire(struct sched_timer *t)
{
	struct alone *x = kv_container_of(t, struct alone, timer);
	const struct agent_route *r = agent_find(x->host.agent, x->name);
	const struct cutover_status *st =
	    cutover_status(x->host.agent, x->name);

	if (st->end == CUTOVER_RUNS) {
		waiting_say(cutover_retrying(x->host.agent, x->name),
			    &x->said_waiting);
		sched_timer_start(agent_sched(x->host.agent), t, POLL_MS);
		return;
	}
	x->report = r == NULL ? NULL : report_cutover(x->host.agent, x->name);
	/* An agent elsewhere may still rely on a look at the marks from before
	 * the switch. Meanwhile, the old store gets its notice. */
	t->fire = stop_fire;
	sched_timer_start(
	    agent_sched(x->host.agent), t,
	    st->end == CUTOVER_DONE && !st->order.dry_run ? MARKS_TRUST_MS : 0);
}

static void poll_many_fire(struct sched_timer *t)
{
	struct alone *x = kv_container_of(t, struct alone, timer);
	struct agent *a = x->host.agent;

	many_update(&x->results, report_failovers(a));
	if (many_is_running(&x->results)) {
		sched_timer_start(agent_sched(a), t, SWITCH_PAUSE_MS);
		return;
	}
	t->fire = stop_fire;
	sched_timer_start(agent_sched(a), t, many_trust_left_ms(&x->results));
}

static void stopping_cb(void *ctx)
{
	sched_timer_stop(&((struct alone *)ctx)->timer);
}

/* Uses as much of the state file as it can. A frozen agent may hold it, and it
 * may be missing or damaged. A command that compares both stores has to write
 * to a state, if only to one in memory. */
static int open_agent(struct alone *x, const struct cli *cli,
		      const struct conf *conf, const char *path,
		      const struct cutover_order *order, struct kv_err *err)
{
	struct agent_params p = {.hooks = &cutover_hooks,
				 .registry = cli->registry,
				 .state_path = path,
				 .follow = true,
				 .patient = true,
				 .reload = true,
				 .idle = true,
				 .stopping = stopping_cb,
				 .ctx = x};
	bool exists = access(path, F_OK) == 0;
	int status = exists && !order->dry_run ? host_open(&x->host, &p, err)
					       : KV_KEY_NOT_FOUND;

	x->has_ha = conf->n_routes > 0 && conf->routes[0].ha_ttl_ms != 0;
	/* That agent's cut row would bring the mark back. */
	if (status == KV_CANNOT_LOCK && order->kind == CUTOVER_FORGET) {
		return status;
	}
	/* That agent's ledger would lack the keys that the rejoin writes. */
	if (status == KV_CANNOT_LOCK && order->kind == CUTOVER_REJOIN) {
		return kv_wrap(err, "an agent is running, but does not answer; "
				    "try again, or stop it first");
	}
	if (status != KV_OK && exists && order->kind == CUTOVER_FAILOVER &&
	    !x->has_ha) {
		p.state_flags = STATE_READ;
		status = host_open(&x->host, &p, err);
	}
	if (status != KV_OK) {
		p.state_flags = STATE_MEMORY;
		x->stateless = true;
		status = host_open(&x->host, &p, err);
	}
	return status;
}

/* The journal knows best what the new primary has, but a failover must also
 * work without it. */
static void load_journals(struct alone *x, const struct failover_set *set)
{
	struct agent *a = x->host.agent;
	struct conf_route *confs = kv_calloc(set->n + 1, sizeof *confs);
	struct kv_err err = {0};
	size_t n = 0;

	for (size_t i = 0; x->has_ha && i < set->n; i++) {
		const struct failover_member *m = &set->members[i];

		if (m->err.status == KV_OK &&
		    m->order.kind == CUTOVER_FAILOVER) {
			(m->order.back ? conf_route_reverse : conf_route_copy)(
			    agent_conf(agent_find(a, m->name)), &confs[n++]);
		}
	}
	if (n > 0 &&
	    agent_load_journals(a, confs, n, JOURNAL_MS, &err) != KV_OK) {
		(void)cli_complain(CLI_OK,
				   "%s; what is reported about the new primary "
				   "may be out of date",
				   err.text);
	}
	for (size_t i = 0; i < n; i++) {
		conf_route_clear(&confs[i]);
	}
	kv_free(confs);
}

/* A failover needs only the secrets of the store that becomes primary. Others
 * may be lost, and a store without its secret counts as one that does not
 * answer. Among several routes, it fails only its own. */
static int load_conf(const struct cli *cli, const struct cli_args *args,
		     const struct cutover_order *order, struct conf **conf,
		     struct kv_err *err)
{
	const struct conf_route *r;
	struct store *needed = NULL;
	int status;

	if (order->kind != CUTOVER_FAILOVER) {
		return cli_load_conf(cli, args->conf, conf, err);
	}
	options_defer_reading(true);
	status = cli_load_conf(cli, args->conf, conf, err);
	if (status != KV_OK || !failover_is_single(args)) {
		return status;
	}
	r = conf_find_route(*conf, args->args[0]);
	if (r == NULL) {
		return status;
	}
	options_defer_reading(false);
	status = store_name(cli->registry, order->back ? r->source : r->target,
			    &needed, err);
	options_defer_reading(true);
	store_forget(needed);
	if (status != KV_OK) {
		conf_hide(*conf, err);
		return kv_wrap(err, "%s:%u: route '%s': %s", args->conf,
			       r->line, r->name,
			       order->back ? "source" : "target");
	}
	return KV_OK;
}

static int add_routes(struct agent *a, struct conf *conf, struct kv_err *err)
{
	struct agent_route *r;
	int status = KV_OK;

	agent_note_clashes(a, conf);
	agent_add_ways_back(a, conf);
	for (size_t i = 0; status == KV_OK && i < conf->n_routes; i++) {
		status = agent_add(a, &conf->routes[i], &r, err);
	}
	return status;
}

static void run_loop(struct alone *x, void (*poll)(struct sched_timer *t))
{
	x->timer.fire = poll;
	sched_timer_start(agent_sched(x->host.agent), &x->timer, 0);
	host_run(&x->host);
}

static int await_single(struct alone *x, const struct cli_args *args,
			struct failover_member *m, struct out *o)
{
	int code;

	if (agent_find(x->host.agent, x->name) == NULL) {
		(void)no_route_in_agent(x->host.agent, x->name, &m->err);
	}
	if (m->err.status != KV_OK) {
		return cli_error(&m->err);
	}
	run_loop(x, poll_fire);
	if (x->report == NULL) {
		return cli_complain(
		    CLI_FAILED,
		    "interrupted; repeat the command, which is safe");
	}
	code = failover_show(o, args, json_object_get(x->report, "cutover"));
	x->has_switched = code == CLI_OK && !args->dry_run;
	return code;
}

static int await_many(struct alone *x, const struct cli_args *args,
		      const struct failover_set *set, struct out *o)
{
	many_begin(&x->results, o, args,
		   report_failover_set(x->host.agent, set));
	run_loop(x, poll_many_fire);
	many_give_up(&x->results, "interrupted");
	x->has_switched = x->results.switched_ms != 0;
	return many_end(&x->results);
}

static int carry_out(struct alone *x, const struct cli_args *args,
		     const struct cutover_order *order, struct out *o)
{
	struct failover_set set = {0};
	int code;

	failover_set_choose(&set, x->host.agent, args->args, args->n_args,
			    order);
	load_journals(x, &set);
	failover_set_begin(&set, x->host.agent);
	if (failover_is_single(args)) {
		code = await_single(x, args, &set.members[0], o);
	} else {
		code = await_many(x, args, &set, o);
	}
	failover_set_clear(&set);
	return code;
}

static const char *record_of(const struct alone *x,
			     const struct cutover_order *order)
{
	const json_t *result = json_object_get(x->report, "cutover");

	if (order->kind == CUTOVER_FORGET) {
		return "the notices";
	}
	return json_text_of(result, "unmarked")[0] == '\0'
		   ? "the primary mark"
		   : "this state file alone";
}

int failover_alone(const struct cli *cli, const struct cli_args *args,
		   const struct cutover_order *order, struct out *o)
{
	struct alone x = {.name = args->args[0]};
	struct conf *conf = NULL;
	struct kv_err err = {0};
	char *path = NULL;
	int code;

	x.said_waiting = args->json;	/* only text has that line */
	log_set_level(LOG_LEVEL_ERROR); /* the result says it all */
	if (load_conf(cli, args, order, &conf, &err) != KV_OK ||
	    cli_state_path(cli, args, conf, &path, &err) != KV_OK ||
	    open_agent(&x, cli, conf, path, order, &err) != KV_OK ||
	    add_routes(x.host.agent, conf, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		code = carry_out(&x, args, order, o);
	}
	if (x.has_switched && !args->json) {
		out_text(o,
			 "no agent answered; an agent that runs or starts "
			 "later learns of this from %s\n",
			 record_of(&x, order));
		if (x.stateless && !x.has_ha && order->kind == CUTOVER_REJOIN) {
			out_text(
			    o, "start the agent soon: without a state file, "
			       "keys that are deleted at the primary until "
			       "then stay in the old store as foreign keys\n");
		}
	}
	if (code == CLI_OK && order->kind == CUTOVER_FORGET) {
		saved_values_print(o, json_object_get(x.report, "cutover"),
				   false);
	}
	log_set_level(LOG_LEVEL_WARN); /* a file may be left incomplete */
	host_close(&x.host);
	options_defer_reading(false);
	json_decref(x.report);
	conf_free(conf);
	kv_free(path);
	return code;
}
