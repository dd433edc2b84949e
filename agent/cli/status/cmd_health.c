/* cmd_health.c: `kvmirror health`: does the agent answer? For the health check
 * of a container, which has neither a shell nor curl.
 *
 * It asks what a liveness probe asks. The answer says nothing about stores:
 * when one of them is down, a restart of the agent does not help.
 */
#include "agent/cli/admin_client.h"

int cmd_health(const struct cli *cli, struct cli_args *args)
{
	const char *path = args->ready ? "/readyz" : "/livez";
	struct admin_client c = {0};
	struct kv_err err = {0};
	int code = CLI_OK;

	if (admin_client_find(&c, cli, args, &err) != KV_OK ||
	    admin_client_get(&c, path, NULL, &err) != KV_OK) {
		code = cli_error(&err);
		/* Only a wrong command line is no answer about the agent. */
		code = code == CLI_USAGE && c.code == 0 ? code : CLI_DIFFERENT;
	}
	admin_client_close(&c);
	return code;
}
