/* cmd_health.c: `kvmirror health`: does the agent answer? For the health check
 * of a container, which has neither a shell nor curl.
 *
 * It asks what a liveness probe asks. The answer says nothing about stores:
 * when one of them is down, a restart of the agent does not help.
 */
#include "agent/cli/admin_client.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"

/* Counts as `status` does: a switched route and its reverse route are one. */
static uint64_t count_needing_you(const json_t *routes)
{
	json_t *names = json_object();
	uint64_t n;

	for (size_t i = 0; i < json_array_size(routes); i++) {
		const json_t *route = json_array_get(routes, i);
		const json_t *overview = json_object_get(route, "overview");
		const char *reverse = text(overview, "reverse");

		if (strcmp(word(overview, "level"), "needs_you") == 0) {
			json_add_bool(names,
				      reverse != NULL ? reverse
						      : word(route, "name"),
				      true);
		}
	}
	n = json_object_size(names);
	json_decref(names);
	return n;
}

/* The listener for probes has no status, so the routes may be unknown. */
static void say_alive(struct admin_client *c, struct out *o)
{
	struct kv_err err = {0};
	json_t *agent = NULL;
	char count[SUMMARY_MAX];
	uint64_t n;

	if (admin_client_get(c, "/api/v1/status", &agent, &err) != KV_OK) {
		out_text(o,
			 "The agent answers; its routes were not checked.\n");
		return;
	}
	n = count_needing_you(json_object_get(agent, "routes"));
	if (n == 0) {
		out_text(o, "The agent answers.\n");
	} else {
		out_text(o, "The agent answers; %s you.\n",
			 summary_count(count, sizeof count, n, "route needs",
				       "routes need"));
	}
	json_decref(agent);
}

int cmd_health(const struct cli *cli, struct cli_args *args)
{
	const char *path = args->ready ? "/readyz" : "/livez";
	struct admin_client c = {0};
	struct kv_err err = {0};
	int code = CLI_OK;
	struct out o;

	out_init(&o);
	if (admin_client_find(&c, cli, args, &err) != KV_OK ||
	    admin_client_get(&c, path, NULL, &err) != KV_OK) {
		code = cli_error(&err);
		/* Only a wrong command line is no answer about the agent. */
		code = code == CLI_USAGE && c.code == 0 ? code : CLI_DIFFERENT;
	} else if (o.terminal) {
		say_alive(&c, &o);
	}
	admin_client_close(&c);
	return out_finish(&o, code);
}
