/* failover_many.c: `kvmirror failover A B` and `failover --all`. One request
 * begins the commands of all routes, so their waits pass at the same time. */
#include "agent/cli/admin_client.h"
#include "agent/cli/clock.h"
#include "agent/cli/switch/failover.h"
#include "agent/cli/switch/interrupt.h"
#include "agent/cli/switch/many_results.h"
#include "agent/cli/switch/result_text.h"

#define PATH "/api/v1/failover"

struct remote {
	const struct cli *cli;
	const struct cli_args *args;
	struct admin_client client;
	struct many_results results;
};

static const char *find_mistake(const struct cli_args *a)
{
	if (!a->all && a->n_args == 0) {
		return "arguments are missing: name the routes, or use --all";
	}
	if (a->all && (a->force || a->rejoin)) {
		return "--force and --rejoin need the names of routes instead "
		       "of --all";
	}
	if (a->all && a->n_args > 0) {
		return "name the routes or use --all, but not both";
	}
	if (a->save != NULL) {
		return "--save needs --rejoin and a single route";
	}
	return NULL;
}

/* KV_NOT_REACHABLE: none answers. With -c, the command can do without one, and
 * does not wait long for a frozen one. */
static int find_agent(struct remote *x, struct kv_err *err)
{
	const struct cli_args *a = x->args;
	int status = admin_client_find(&x->client, x->cli, a, err);

	if (status != KV_OK) {
		return status;
	}
	if (a->conf != NULL && !a->timeout_given) {
		x->client.timeout_ms = SWITCH_PROBE_MS;
	}
	status = admin_client_get(&x->client, PATH, NULL, err);
	x->client.timeout_ms = a->timeout_ms;
	return status != KV_OK && x->client.code == 0 ? KV_NOT_REACHABLE
						      : status;
}

static json_t *body_of(const struct cli_args *a)
{
	json_t *names = a->all ? NULL : json_array();

	for (size_t i = 0; i < a->n_args; i++) {
		/* A name that is no text is null, which the agent refuses. */
		json_t *name = json_string(a->args[i]);

		(void)json_array_append_new(names,
					    name == NULL ? json_null() : name);
	}
	return json_pack("{s:b, s:b, s:b, s:b, s:b, s:o*}", "all", a->all,
			 "back", a->back, "dry_run", a->dry_run, "force",
			 a->force, "rejoin", a->rejoin, "routes", names);
}

/* The agent refuses for a route that is switching. */
static void cancel_running(struct remote *x)
{
	const json_t *c;
	size_t i;

	json_array_foreach(x->results.routes, i, c)
	{
		char *path =
		    admin_route_path(json_text_of(c, "route"), "cancel");
		struct kv_err err = {0};

		if (result_has(c, "result", "running") && x->client.code != 0) {
			(void)!admin_client_post(&x->client, path,
						 json_object(), NULL, &err);
		}
		kv_free(path);
	}
}

static bool refresh(struct remote *x)
{
	struct kv_err err = {0};
	json_t *report = NULL;
	int status = KV_OK;

	if (x->client.curl == NULL) {
		status = admin_client_find(&x->client, x->cli, x->args, &err);
	}
	if (status == KV_OK) {
		status = admin_client_get(&x->client, PATH, &report, &err);
	}
	if (status != KV_OK) {
		/* It may answer at another socket when it is back. */
		admin_client_close(&x->client);
		return false;
	}
	many_update(&x->results, report);
	return true;
}

static void await_results(struct remote *x)
{
	uint64_t heard_ms = cli_now_ms();

	while (many_is_running(&x->results)) {
		cli_sleep_ms(SWITCH_PAUSE_MS);
		if (refresh(x)) {
			heard_ms = cli_now_ms();
			if (is_interrupted()) {
				cancel_running(x);
			}
		} else if (cli_now_ms() - heard_ms > SWITCH_AWAY_MS) {
			many_give_up(&x->results,
				     "the agent no longer answers");
		}
	}
}

static int run_at_agent(struct remote *x, struct out *o)
{
	struct kv_err err = {0};
	json_t *report = NULL;
	int code;

	interrupt_catch("failover");
	if (admin_client_post(&x->client, PATH, body_of(x->args), &report,
			      &err) != KV_OK) {
		return cli_error(&err);
	}
	many_begin(&x->results, o, x->args, report);
	await_results(x);
	code = many_end(&x->results);
	while (!x->args->rejoin && many_trust_left_ms(&x->results) > 0) {
		cli_sleep_ms(many_trust_left_ms(&x->results));
	}
	return code;
}

static int run(struct remote *x, struct out *o)
{
	const struct cli_args *a = x->args;
	struct cutover_order order = {.kind = a->rejoin ? CUTOVER_REJOIN
							: CUTOVER_FAILOVER,
				      .is_for_all = a->all,
				      .back = a->back,
				      .dry_run = a->dry_run,
				      .force = a->force};
	struct kv_err err = {0};
	int status = find_agent(x, &err);

	if (status == KV_NOT_REACHABLE && a->conf != NULL) {
		return failover_alone(x->cli, a, &order, o);
	}
	if (status == KV_NOT_REACHABLE) {
		return cli_complain(
		    CLI_FAILED,
		    "%.400s; with -c FILE this command needs no agent",
		    err.text);
	}
	return status == KV_OK ? run_at_agent(x, o) : cli_error(&err);
}

int failover_many(const struct cli *cli, const struct cli_args *args)
{
	struct remote x = {.cli = cli, .args = args};
	const char *mistake = find_mistake(args);
	struct out o;
	int code;

	if (mistake != NULL) {
		return cli_complain(
		    CLI_USAGE, "failover: %s; see kvmirror failover --help",
		    mistake);
	}
	out_init(&o);
	code = run(&x, &o);
	admin_client_close(&x.client);
	return out_finish(&o, code);
}
