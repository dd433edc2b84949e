/* sync_routes.c: `kvmirror sync -c`: one pass over the routes of a file.
 *
 * One agent has the state file and all routes, as in `run`, so that each route
 * knows of the others. But it opens only one at a time, in the order of the
 * file.
 *
 *   step --> start_route --> changed_cb --> gone_cb --> step --> end_pass
 *                                `--> looked_cb --^  (a reverse route)
 */
#include "agent/cli/copy/sync_routes.h"

#include "agent/cli/copy/earlier_sync.h"
#include "agent/cli/copy/sync_check.h"
#include "agent/cli/copy/sync_pass.h"
#include "agent/cli/copy/sync_switches.h"
#include "agent/cli/edits/ledgers.h"
#include "agent/cutover/cutover.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/keeper/keeper.h"
#include "agent/cutover/old_store.h"
#include "agent/process/check.h"
#include "agent/process/host.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

struct job {
	const struct cli *cli;
	struct cli_args *args;
	const char *only; /* ROUTE; NULL: all routes */
	struct conf *conf;
	char *state_path;
	struct out out;
	struct sync_switches switches;
	struct host host;
	struct sched_timer step;
	size_t at;	       /* the route whose turn it is */
	struct sync_pass pass; /* of that route; all zero before it begins */
	struct old_store_look look;
	bool is_stopping;
	int worst;
};

static bool is_chosen(const struct job *j, const struct conf_route *route)
{
	return j->only == NULL || strcmp(route->name, j->only) == 0;
}

static void note_code(struct job *j, int code)
{
	j->worst = KV_MAX(j->worst, code);
}

static void note_switch(struct job *j, const char *route, enum sameness proof)
{
	if (!j->args->dry_run) {
		enum sameness *noted =
		    key_table_add(&j->switches.routes, slice_str(route));

		*noted = proof;
	}
}

/* Gives the agent a route of the file, without opening it. */
static void add_route(struct job *j, size_t at)
{
	struct kv_err err = {0};
	struct conf_route copy;
	struct agent_route *r;
	int status;

	conf_route_copy(&j->conf->routes[at], &copy);
	copy.is_file_pass = true;
	status = agent_add(j->host.agent, &copy, &r, &err);
	POST(status == KV_OK);
	agent_rank(r, (unsigned)at);
}

/* ---- one route ---- */

/* Fails if the state file shows that the route must be left out. */
static int check_switch(struct agent *a, const struct agent_route *r,
			struct kv_err *err)
{
	const struct agent_route *back = agent_way_back(r);
	const char *name = agent_conf(r)->name;
	struct route_status st;

	if (back != NULL) {
		return kv_fail(err, KV_REFUSED,
			       "the route was cut over; to copy only in the "
			       "new direction, run kvmirror sync %s%s",
			       ROUTE_WORD(agent_conf(back)->name),
			       suggest_switch_options());
	}
	if (agent_awaits_rejoin(r)) {
		return cutover_refuse_before_rejoin(a, name, err);
	}
	agent_status(r, &st);
	if (st.phase == ROUTE_CUT) {
		return cutover_refuse(a, name, CUTOVER_FINISHED, err);
	}
	/* The file alone does not show where reverse routes write. */
	if (cutover_is_refused_for_sharing(r)) {
		return kv_fail(err, KV_REFUSED,
			       "since a cutover, it shares its target with "
			       "another route; use kvmirror run");
	}
	return KV_OK;
}

/* False: it cannot start, as pass->err says. */
static bool start_route(struct agent *a, struct sync_pass *pass)
{
	struct agent_route *r = agent_find(a, pass->route);

	/* A clash is a mistake in the file, and has the exit code of one. */
	if (agent_check_clash(a, pass->route, &pass->err) != KV_OK) {
		return false;
	}
	if (check_switch(a, r, &pass->err) != KV_OK) {
		pass->is_left_out = true;
		return false;
	}
	if (agent_open_route(r, &pass->err) != KV_OK) {
		pass->is_left_out = agent_is_barred_by_switch(r);
		return false;
	}
	agent_start(r);
	return true;
}

static void gone_cb(void *ctx)
{
	struct job *j = ctx;

	if (!j->is_stopping) {
		sched_timer_start(agent_sched(j->host.agent), &j->step, 0);
	}
}

static void close_route(struct job *j)
{
	if (!j->is_stopping) {
		agent_remove(agent_find(j->host.agent, j->pass.route), gone_cb,
			     j);
	}
}

static void looked_cb(struct old_store_look *look)
{
	close_route(kv_container_of(look, struct job, look));
}

/* After the pass of a reverse route, looks for other clients' changes at the
 * old store, as `run` does all the time. True: looked_cb follows. */
static bool look_at_old_store(struct job *j)
{
	const struct conf_route *route = &j->conf->routes[j->at];
	const struct conf_route *forward;
	struct kv_err err;

	if (!route->way_back || j->pass.is_left_out ||
	    oneshot_failed(&j->pass.shot, &err)) {
		return false;
	}
	if (agent_state_number(agent_find(j->host.agent, route->name)) == 0) {
		return false; /* a dry run without a ledger */
	}
	forward = conf_find_reversed(j->conf, route->name);
	j->look = (struct old_store_look){.result = &j->pass.old_store,
					  .done = looked_cb};
	return old_store_look(agent_find(j->host.agent, forward->name),
			      &j->look);
}

static void changed_cb(struct agent_route *r, void *ctx)
{
	struct job *j = ctx;
	struct sync_pass *pass = &j->pass;

	if (!oneshot_changed(&pass->shot, r) || j->is_stopping) {
		return;
	}
	if (pass->shot.last.held_for == WAIT_PAUSED) {
		(void)kv_fail(&pass->err, KV_REFUSED, "%s", pass->shot.held);
		pass->is_left_out = true;
	} else {
		pass->is_left_out = agent_is_barred_by_switch(r);
	}
	/* A paused route has not read the marks. */
	if (pass->is_left_out || agent_proof(r) != SAMENESS_UNCHANGED) {
		note_switch(j, pass->route, agent_proof(r));
	}
	if (!look_at_old_store(j)) {
		close_route(j);
	}
}

static void plan_cb(struct agent_route *r, const struct route_plan *p,
		    void *ctx)
{
	struct job *j = ctx;

	(void)r;
	sync_pass_note_key(&j->pass, p);
}

/* ---- one after the other ---- */

static bool has_pass(const struct job *j)
{
	return j->pass.route != NULL;
}

/* Begins the pass of the next chosen route. False: there is none. */
static bool begin_pass(struct job *j)
{
	PRE(!has_pass(j));
	while (j->at < j->conf->n_routes &&
	       !is_chosen(j, &j->conf->routes[j->at])) {
		j->at++;
	}
	if (j->at == j->conf->n_routes || !out_ok(&j->out)) {
		return false;
	}
	j->pass = (struct sync_pass){.args = j->args,
				     .state_path = j->state_path,
				     .out = &j->out,
				     .file = j->conf,
				     .route = j->conf->routes[j->at].name};
	sync_pass_begin(&j->pass, j->host.agent);
	return true;
}

static void end_pass(struct job *j)
{
	announce_stop(&j->pass.announce);
	note_code(j, sync_pass_report(&j->pass));
	sync_pass_free(&j->pass);
	j->at++;
}

static void step_fire(struct sched_timer *timer)
{
	struct job *j = kv_container_of(timer, struct job, step);

	if (has_pass(j)) {
		add_route(j, j->at); /* it was removed to close its stores */
		end_pass(j);
	}
	while (begin_pass(j)) {
		if (start_route(j->host.agent, &j->pass)) {
			return;
		}
		end_pass(j);
	}
	agent_stop(j->host.agent);
}

static void stopping_cb(void *ctx)
{
	struct job *j = ctx;

	j->is_stopping = true;
	sched_timer_stop(&j->step);
	announce_stop(&j->pass.announce);
}

static int open_agent(struct job *j, struct kv_err *err)
{
	struct agent_params p = {
	    .hooks = &cutover_hooks,
	    .registry = j->cli->registry,
	    .state_path = j->state_path,
	    .state_flags =
		j->args->dry_run ? sync_dry_run_flags(j->state_path) : 0,
	    .only_route = j->only,
	    .dry_run = j->args->dry_run,
	    .is_not_old_store = j->args->is_not_old_store,
	    .timeout_ms = j->args->timeout_ms,
	    .changed = changed_cb,
	    .plan = plan_cb,
	    .stopping = stopping_cb,
	    .ctx = j,
	};

	if (host_open(&j->host, &p, err) != KV_OK) {
		return err->status;
	}
	agent_note_clashes(j->host.agent, j->conf);
	agent_add_ways_back(j->host.agent, j->conf);
	if (j->only != NULL && conf_find_route(j->conf, j->only) == NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "sync: the state file knows of no switch that starts route "
		    "%s; run the command once without a route",
		    j->only);
	}
	for (size_t i = 0; i < j->conf->n_routes; i++) {
		add_route(j, i);
	}
	return KV_OK;
}

/* Fails only for what concerns all routes. */
static int run_passes(struct job *j, struct kv_err *err)
{
	int status = open_agent(j, err);

	if (status == KV_OK) {
		sched_timer_start(agent_sched(j->host.agent), &j->step, 0);
		host_run(&j->host);
		/* After a signal, the remaining routes report that. */
		while (has_pass(j) || begin_pass(j)) {
			end_pass(j);
		}
		if (agent_signal(j->host.agent) != 0) {
			key_table_clear(&j->switches.routes);
		}
		if (agent_state_lost(j->host.agent, err)) {
			status = err->status;
		}
	}
	host_close(&j->host);
	return status;
}

/* ---- the command ---- */

/* Notes the chosen routes of which the state file has a switch. */
static void find_switches(struct job *j, const struct ledgers *ledgers)
{
	const struct conf_route *reversed =
	    j->only == NULL ? NULL : conf_find_reversed(j->conf, j->only);

	j->switches = (struct sync_switches){.registry = j->cli->registry,
					     .conf = j->conf,
					     .state_path = j->state_path,
					     .timeout_ms = j->args->timeout_ms};
	for (size_t i = 0; i < j->conf->n_routes; i++) {
		const struct conf_route *r = &j->conf->routes[i];

		if ((is_chosen(j, r) || r == reversed) &&
		    ledgers_have_switch(ledgers, r->name)) {
			note_switch(j, r->name, SAMENESS_UNCHANGED);
		}
	}
}

/* Checks and warns as `run` does at its start. */
static int check_state(struct job *j, struct kv_err *err)
{
	const struct store_registry *registry = j->cli->registry;
	struct earlier_sync earlier = {
	    .registry = registry,
	    .args = j->args,
	    .conf = j->conf,
	    .state_path = j->state_path,
	    .is_pass = true,
	    .is_for_terminal = progress_has_terminal() &&
			       announce_replaces_log(j->args, j->conf)};
	struct ledgers ledgers;
	int status = check_state_outside(
	    registry, j->state_path, j->conf->routes, j->conf->n_routes, err);

	if (status != KV_OK) {
		return status;
	}
	earlier_sync_warn(&earlier);
	ledgers_load(&ledgers, registry, j->state_path);
	status = ledgers_check_at_start(&ledgers, j->conf, err);
	find_switches(j, &ledgers);
	ledgers_free(&ledgers);
	return status;
}

static int run_job(struct job *j)
{
	struct kv_err err = {0};
	int code;

	if (sync_check_options(j->args, &err) != KV_OK ||
	    cli_load_conf(j->cli, j->args->conf, &j->conf, &err) != KV_OK ||
	    cli_apply_log(j->args, j->conf, &err) != KV_OK ||
	    cli_state_path(j->cli, j->args, j->conf, &j->state_path, &err) !=
		KV_OK) {
		return cli_error(&err);
	}
	code = sync_check_routes(j->cli, j->conf, j->args->conf, j->only);
	if (code != CLI_OK) {
		return code;
	}
	/* A known switch may have been undone elsewhere, and a pass may come
	 * across a new one. */
	if (check_state(j, &err) != KV_OK ||
	    sync_switches_update(&j->switches, &err) != KV_OK ||
	    run_passes(j, &err) != KV_OK ||
	    sync_switches_update(&j->switches, &err) != KV_OK) {
		note_code(j, cli_error(&err));
	}
	return j->worst;
}

int sync_routes(const struct cli *cli, struct cli_args *args)
{
	struct job j = {.cli = cli,
			.args = args,
			.only = args->n_args > 0 ? args->args[0] : NULL,
			.step.fire = step_fire};
	int code;

	out_init(&j.out);
	code = run_job(&j);
	key_table_clear(&j.switches.routes);
	conf_free(j.conf);
	kv_free(j.state_path);
	return out_finish(&j.out, code);
}
